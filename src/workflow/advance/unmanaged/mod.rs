//! Watches the live clusters that leeward cannot change in Git. This module only reads, and runs
//! after all other steps, so that it cannot delay a rescue.

mod change;
mod listing;

use std::collections::BTreeMap;

use leeward_core::advance::controller::{Decision, Step};
use leeward_core::advance::{AdvanceState, Progress, Protection, Reason, has_symptoms};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::ErrorReason;
use leeward_core::model::observed::{BackupObject, BackupState};
use leeward_core::next_step::full_backup_command;
use leeward_core::plan::LiveRecords;
use leeward_core::report::{ClusterProgress, ClusterProtection, FindingReport};
use leeward_core::suggestion::Subcommand;

use super::facts::read_and_decide;
use super::failures::report_error;
use super::observer::Observer;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::subject::Subject;
use crate::workflow::recovery::WatchedCluster;
use change::ChangePlanner;
pub(super) use listing::UnmanagedClusters;

/// A cluster whose settings and Backups were read.
struct ParsedCluster<'a> {
    watched: &'a WatchedCluster,
    cluster: Cluster,
    records: LiveRecords,
    backups: &'a [BackupObject],
}

/// Returns an entry for each cluster, except for those whose Backups the run may not list. `observer`
/// knows the outages of the clusters in Git.
pub(super) fn watch(
    observer: Observer<'_>,
    clusters: &[WatchedCluster],
    log: &mut RunLog,
) -> Vec<ClusterProgress> {
    let snapshot = observer.snapshot;
    let mut entries = Vec::new();
    let mut parsed = Vec::new();
    let mut verdicts = BTreeMap::new();
    for watched in clusters {
        match (&watched.live.backups, watched.parse()) {
            (Ok(backups), Ok((cluster, records))) => {
                parsed.push(ParsedCluster {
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
                let diagnose = snapshot.command(Subcommand::Diagnose);
                let progress = report_error(&error, &diagnose.append(&watched.to_flags()));
                entries.push(to_entry(watched, progress));
            }
        }
    }

    let subjects: Vec<Subject<'_>> = parsed
        .iter()
        .map(|found| Subject::from_site(snapshot, found.watched, &found.cluster, found.backups))
        .collect();
    if !subjects.is_empty() {
        // Rebind `observer` to shorten its lifetime, so that it can borrow the local `subjects`.
        let mut observer = observer;
        let (decisions, _) = read_and_decide(&mut observer, &subjects);
        for ((found, subject), decision) in parsed.iter().zip(&subjects).zip(decisions) {
            verdicts.insert(
                (subject.access.context.clone(), subject.name.clone()),
                decision.protection.clone(),
            );
            entries.push(found.report(&observer, subject, decision, log));
        }
    }
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    for entry in &entries {
        let verdict = match verdicts.remove(&(entry.context.clone(), entry.name.clone())) {
            // The controller does not know about a recovery that was applied by hand, because only
            // the live object records it. So override its verdict if the entry shows that a person
            // has to act.
            Some(verdict)
                if verdict.state().is_good() && entry.state == AdvanceState::NeedsPerson =>
            {
                Protection::unprotected(&entry.progress.message)
            }
            Some(verdict) => verdict,
            None => Protection::unknown("the cluster was not read"),
        };
        log.protection.push(ClusterProtection {
            cluster: entry.cluster.clone(),
            name: entry.name.clone(),
            context: entry.context.clone(),
            verdict,
        });
    }
    entries
}

impl ParsedCluster<'_> {
    fn report(
        &self,
        observer: &Observer<'_>,
        subject: &Subject<'_>,
        mut decision: Decision,
        log: &mut RunLog,
    ) -> ClusterProgress {
        let Self {
            watched,
            cluster,
            backups,
            ..
        } = self;
        let snapshot = observer.snapshot;
        log.add_unchecked(&subject.name, decision.unchecked);

        // After a manual failover, ignore the decision until the new storage has a backup or shows
        // symptoms of its own. A diagnosis would only blame the old storage again.
        let awaits_first_backup = self.find_untested_change().is_some()
            && !has_symptoms(
                &watched.live.state,
                backups,
                &cluster.backup,
                None,
                snapshot.now,
            );

        let step = match (decision.entries.remove(0).step, decision.deadline.alarm) {
            (Step::Report(progress), Some(alarm))
                if progress.reason.state() <= AdvanceState::Waiting =>
            {
                Step::Report(alarm)
            }
            (step, _) => step,
        };
        match step {
            step if awaits_first_backup || step.reason() == Some(Reason::NoFailure) => {
                self.report_no_failure(snapshot)
            }
            Step::Report(progress) => to_entry(watched, progress),
            Step::OpenIncident(incident) => {
                let reference = incident
                    .diagnosis
                    .as_ref()
                    .expect("the cluster was diagnosed");
                let planner = ChangePlanner {
                    observer,
                    subject,
                    watched,
                    report: &observer.diagnoses[reference],
                    incident: &incident,
                };
                let (progress, manual) = planner.run(log);
                ClusterProgress {
                    manual,
                    ..to_entry(watched, progress)
                }
            }
            Step::TestStage(_) | Step::Propose(_) | Step::Declined(..) => {
                unreachable!("the cluster has no incident in Git")
            }
        }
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

/// If a person has to act, the entry also says which tool deploys the cluster.
fn to_entry(watched: &WatchedCluster, result: Progress) -> ClusterProgress {
    let state = result.reason.state();
    let progress = if state == AdvanceState::NeedsPerson {
        let problem = result.message.trim_end_matches('.');
        Progress {
            message: format!("{problem}; {}", watched.describe_source()),
            ..result
        }
    } else {
        result
    };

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
