//! Watches the live clusters that leeward cannot change in Git. This module only reads, and runs
//! after all other steps, so that it cannot delay a rescue.

mod change;
mod listing;

use std::collections::BTreeSet;

use super::RunLog;
use super::diagnosis::{ClusterFailure, Diagnoser, DiagnosisJob};
use super::silence::{QuietCluster, Silence, find_silences};
use super::snapshot::Snapshot;
use super::task::report_error;
use crate::advance::{AdvanceState, Progress, Reason, Rescue, has_symptoms};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Action;
use crate::model::live::ErrorReason;
use crate::model::observed::{BackupObject, BackupState};
use crate::next::full_backup_command;
use crate::plan::LiveRecords;
use crate::readiness::ExpectedActivity;
use crate::report::{ClusterProgress, FindingReport};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};
use crate::workflow::recovery::WatchedCluster;
use change::ChangePlanner;

pub(super) use listing::UnmanagedClusters;

/// A cluster whose settings and Backups were read.
struct Subject<'a> {
    watched: &'a WatchedCluster,
    cluster: Cluster,
    records: LiveRecords,
    backups: &'a [BackupObject],
}

/// Returns an entry for each cluster, except for those whose Backups the run may not list. `outages`
/// has the endpoints that have failed for the clusters of Git.
pub(super) fn watch(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    clusters: &[WatchedCluster],
    outages: &BTreeSet<String>,
    log: &mut RunLog,
) -> Vec<ClusterProgress> {
    let mut entries = Vec::new();
    let mut subjects = Vec::new();
    for watched in clusters {
        match (&watched.live.backups, watched.parse()) {
            (Ok(backups), Ok((cluster, records))) => {
                subjects.push(Subject {
                    watched,
                    cluster,
                    records,
                    backups,
                });
            }
            (Err(error), _) if error.reason == ErrorReason::Forbidden => {
                let name = watched.display_name();
                let message = format!("`advance` does not watch {name}: {}", error.message);
                let finding = Finding::warn(ids::CLUSTER_NOT_WATCHED, message)
                    .optional_hint(error.hint.as_ref());
                log.findings.push(FindingReport::new(&finding));
            }
            (Err(error), _) => {
                let progress = Progress::new(Reason::RequestFailed, &error.message);
                entries.push(to_entry(watched, progress.hints(error.hint.clone())));
            }
            (_, Err(error)) => {
                let progress = report_error(&error, &diagnose_command(snapshot, watched));
                entries.push(to_entry(watched, progress));
            }
        }
    }

    let (failing, quiet): (Vec<_>, Vec<_>) = subjects
        .iter()
        .partition(|subject| subject.shows_failure(snapshot));
    let mut failing: Vec<_> = failing.into_iter().map(|subject| (subject, None)).collect();
    let expected: Vec<_> = quiet
        .iter()
        .map(|subject| subject.to_quiet(snapshot))
        .collect();
    for (subject, silence) in quiet
        .into_iter()
        .zip(find_silences(snapshot, diagnoser, &expected, log))
    {
        match silence {
            // Until the new storage has a backup, a diagnosis would blame the old one again.
            Some(_) if subject.find_untested_change().is_none() => {
                failing.push((subject, silence));
            }
            _ => entries.push(subject.report_no_failure(snapshot)),
        }
    }

    entries.extend(diagnose(snapshot, diagnoser, &failing, outages, log));
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    entries
}

fn diagnose(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    failing: &[(&Subject<'_>, Option<Silence>)],
    outages: &BTreeSet<String>,
    log: &mut RunLog,
) -> Vec<ClusterProgress> {
    let reports = diagnoser.diagnose_on_sites(failing.iter().map(|(subject, _)| {
        let job = DiagnosisJob {
            cluster: &subject.cluster,
            storage: None,
            writes_test_object: false,
        };
        (job, subject.watched.live.access.clone())
    }));

    let mut entries = Vec::new();
    for ((subject, silence), report) in failing.iter().zip(reports) {
        let Subject {
            watched, cluster, ..
        } = subject;
        entries.push(match report {
            Ok(report) => {
                let failure = ClusterFailure {
                    snapshot,
                    cluster,
                    report,
                };
                report_failure(diagnoser, watched, &failure, silence.as_ref(), outages, log)
            }
            Err(error) => to_entry(
                watched,
                report_error(&error, &diagnose_command(snapshot, watched)),
            ),
        });
    }
    entries
}

fn report_failure(
    diagnoser: &Diagnoser<'_>,
    watched: &WatchedCluster,
    failure: &ClusterFailure<'_>,
    silence: Option<&Silence>,
    outages: &BTreeSet<String>,
    log: &mut RunLog,
) -> ClusterProgress {
    // Without a good backup of its own, a cluster cannot tell an outage from a wrong address.
    let is_known_outage = failure.report.worked_before.is_some()
        && failure
            .failing_storage()
            .is_some_and(|(_, endpoint)| outages.contains(&endpoint));
    let rescue = match failure.decide() {
        Rescue::AskPerson if is_known_outage => Rescue::Propose(Action::Failover),
        decided => decided,
    };
    if let (Rescue::Propose(action), Some((storage, endpoint))) =
        (rescue, failure.failing_storage())
    {
        let planner = ChangePlanner {
            diagnoser,
            watched,
            failure,
            action,
            storage,
            endpoint,
        };
        let (progress, manual) = planner.run(log);
        return ClusterProgress {
            manual,
            ..to_entry(watched, progress)
        };
    }

    // The commands that the diagnosis suggests need a cluster in Git.
    let diagnosed = Progress {
        hints: vec![diagnose_command(failure.snapshot, watched).into()],
        ..failure.to_progress()
    };
    let progress = match (silence, rescue) {
        (Some(silence), _) => silence.explain(failure, diagnosed),
        (None, Rescue::Wait) => failure.await_recovery(),
        (None, Rescue::NotNeeded) => Progress {
            message: ClusterFailure::NO_FAULT.to_owned(),
            ..diagnosed
        },
        (None, Rescue::Propose(_) | Rescue::AskPerson) => diagnosed,
    };
    to_entry(watched, progress)
}

impl Subject<'_> {
    fn shows_failure(&self, snapshot: &Snapshot<'_>) -> bool {
        let state = &self.watched.live.state;
        has_symptoms(
            state,
            self.backups,
            &self.cluster.backup,
            None,
            snapshot.now,
        )
    }

    fn to_quiet(&self, snapshot: &Snapshot<'_>) -> QuietCluster<'_> {
        let Self { watched, .. } = self;
        let activity = ExpectedActivity {
            cluster: &watched.live.state,
            spec: self.cluster.backup.clone(),
            backups: self.backups,
            // The cluster does not record when a change by hand was applied.
            merged_at: None,
            now: snapshot.now,
        };
        QuietCluster::new(
            snapshot,
            &watched.id,
            watched.display_name(),
            activity,
            watched.live.access.clone(),
        )
    }

    /// Asks for a backup if a change by hand has moved the schedules, and none has succeeded there.
    fn find_untested_change(&self) -> Option<Progress> {
        let incident = self
            .records
            .open
            .last()
            .filter(|incident| incident.writes_to_target())?;
        let storages = &incident.destination.storages;
        let is_proof = |backup: &BackupObject| {
            backup.state == BackupState::Succeeded && storages.contains(&backup.storage)
        };
        if self.backups.iter().any(is_proof) {
            return None;
        }

        let storage = storages.first()?;
        let live = &self.watched.live;
        let message = format!(
            "incident `{}` has moved the backups to `{storage}`, where none has succeeded yet",
            incident.id
        );
        let meta = &live.state.meta;
        let command = full_backup_command(
            &meta.namespace,
            &meta.name,
            Some(storage),
            &live.access.to_flags(),
        );
        Some(Progress::new(Reason::Diagnosis, message).hint(command))
    }

    fn report_no_failure(&self, snapshot: &Snapshot<'_>) -> ClusterProgress {
        let Self {
            watched,
            cluster,
            records,
            ..
        } = self;
        let progress =
            match watched.find_paused_binlogs(cluster, records, &snapshot.request.repository) {
                Some(paused) => {
                    Progress::new(Reason::Diagnosis, paused.message).hint(paused.next_stage)
                }
                None => self
                    .find_untested_change()
                    .unwrap_or_else(|| Progress::new(Reason::NoFailure, "no failed backup")),
            };
        let incident = records.open.last();
        ClusterProgress {
            incident: incident.map(|incident| incident.id.clone()),
            stage: incident.map(|incident| incident.stage),
            ..to_entry(watched, progress)
        }
    }
}

fn diagnose_command(snapshot: &Snapshot<'_>, watched: &WatchedCluster) -> SuggestedCommand {
    snapshot
        .command(Subcommand::Diagnose)
        .append(&watched.to_flags())
        .switch_if(Flag::READ_SECRETS, snapshot.needs_secrets_flag())
}

fn to_entry(watched: &WatchedCluster, mut progress: Progress) -> ClusterProgress {
    let state = progress.reason.state();
    if state == AdvanceState::NeedsPerson {
        let problem = progress.message.trim_end_matches('.');
        progress.message = format!("{problem}; {}", watched.describe_source());
    }
    ClusterProgress {
        cluster: watched.id.namespaced_name(),
        name: watched.display_name(),
        context: watched.live.access.context.clone(),
        incident: None,
        stage: None,
        state,
        progress,
        pull_request: None,
        manual: None,
    }
}
