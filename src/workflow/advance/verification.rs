//! Runs `verify` for the merged stages, once and without waiting: first only to read, and later to
//! start the test backups that are due. The clusters of an incident share one call.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::RunLog;
use super::incidents::ClusterIncident;
use super::snapshot::Snapshot;
use super::task::{Step, Task, complete_hint, report_failure};
use crate::advance::{MergedStage, Progress, Reason, StageStep};
use crate::failure::Failure;
use crate::lifecycle::Rollout;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::IncidentCluster;
use crate::report::{AdvanceStep, StepKind, VerdictReport, abbreviate_list};
use crate::state::incidents::{BackupBounds, find_backup_bounds};
use crate::suggestion::{Flag, SuggestedCommand};
use crate::verify::{Outcome, ProofCriteria, Verdict};
use crate::workflow::status::OpenIncident;
use crate::workflow::verify::{BackupSelection, MergedStageCheck};

/// The verdict of each merged stage on a cluster that was read, by incident id and cluster.
pub(super) struct Verdicts<'a>(BTreeMap<(&'a str, &'a ClusterId), Result<VerdictReport, Failure>>);

impl<'a> Verdicts<'a> {
    /// Judges the merged stages by the Backups that exist.
    pub(super) fn read(snapshot: &'a Snapshot<'_>) -> Self {
        let mut by_incident: BTreeMap<&str, Vec<&OpenIncident>> = BTreeMap::new();
        let merged = (snapshot.clusters.iter())
            .filter(|cluster| snapshot.live(cluster).is_ok())
            .filter_map(|cluster| snapshot.incidents.get(&cluster.id))
            .flatten()
            .filter(|open| matches!(open.rollout, Rollout::Merged(_)));
        for open in merged {
            by_incident.entry(&open.incident.id).or_default().push(open);
        }

        let mut verdicts = BTreeMap::new();
        for (id, members) in by_incident {
            let reports = run_verify(snapshot, id, &members, BackupSelection::NewestProof, None);
            let keys = members.iter().map(|open| (id, &open.cluster));
            verdicts.extend(keys.zip(reports));
        }
        Self(verdicts)
    }

    fn get<'b>(&'b self, open: &'b OpenIncident) -> Result<&'b VerdictReport, Failure> {
        let verdicts: &BTreeMap<(&str, &ClusterId), _> = &self.0;
        let verdict = &verdicts[&(open.incident.id.as_str(), &open.cluster)];
        verdict.as_ref().map_err(Failure::clone)
    }
}

pub(super) struct Verification {
    pub(super) step: StageStep,
    /// When the stage was merged.
    pub(super) merged_at: Option<Timestamp>,
    /// When the stage was merged or its first good backup ended, whichever is later.
    pub(super) proven_at: Option<Timestamp>,
    pub(super) bounds: BackupBounds,
}

/// Decides the next step of a merged stage from its verdict.
pub(super) fn check(
    subject: &ClusterIncident<'_>,
    verdicts: &Verdicts<'_>,
    merged_at: Option<Timestamp>,
) -> anyhow::Result<Verification> {
    let ClusterIncident {
        snapshot,
        cluster,
        live,
        open,
    } = *subject;
    let incident = &open.incident;
    let storages = incident.destination_storages();
    let bounds = find_backup_bounds(
        snapshot.repository,
        &snapshot.base.commit,
        &open.folder,
        incident,
    )?;

    let criteria = ProofCriteria {
        incident: &incident.id,
        cluster: &cluster.id.name,
        storages: &storages,
        merged_at: bounds.merged_at,
        change_digest: &bounds.change_digest,
        spec: &cluster.on_site(Some(live.state)).backup,
        settings: incident.settings_in_use(),
    };
    let first_proof_at = (criteria.proofs(live.backups))
        .filter_map(|backup| backup.completed_at)
        .min();

    let report = verdicts.get(open)?;
    let followed_name = report.backup.as_ref().map(|backup| &backup.name);
    let followed = (live.backups.iter()).find(|backup| Some(&backup.meta.name) == followed_name);
    let stage = MergedStage {
        state: open.state,
        merged_at,
        storages: &storages,
        has_schedule: (storages.iter()).any(|name| cluster.backup.schedules_on(name).count() > 0),
        change_digest: &bounds.change_digest,
        verdict: &Verdict {
            checks: report.checks.clone(),
        },
        backup: followed,
        restorability: report.restorability.as_ref(),
        backups: live.backups,
        verify: &snapshot.verify_command(cluster, &incident.id),
    };

    Ok(Verification {
        step: stage.decide(snapshot.now),
        merged_at,
        proven_at: merged_at.max(first_proof_at),
        bounds,
    })
}

/// Takes the step of each task that is due for a test backup.
pub(super) fn start_test_backups(
    snapshot: &Snapshot<'_>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    // The indices of the tasks, by incident id and storage.
    let mut due: BTreeMap<(&str, Option<String>), Vec<usize>> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate() {
        if let (Step::TakeTestBackup(storage), Some(open)) = (&task.step, task.incident) {
            let key = (open.incident.id.as_str(), storage.clone());
            due.entry(key).or_default().push(index);
        }
    }

    let mut started: Vec<&Cluster> = Vec::new();
    for ((incident, storage), indices) in due {
        let members: Vec<&Task<'_>> = indices.iter().map(|&index| &tasks[index]).collect();
        let results = start_in_incident(snapshot, incident, &members, storage.as_deref());

        for (index, result) in indices.into_iter().zip(results) {
            if result.is_ok() {
                started.push(tasks[index].cluster);
            }
            tasks[index].step = Step::Report(result.unwrap_or_else(|progress| progress));
        }
    }

    if !started.is_empty() {
        let verb = if snapshot.request.is_dry_run {
            "Would start"
        } else {
            "Started"
        };
        let names = started.iter().map(|cluster| snapshot.display_name(cluster));
        let names = abbreviate_list(&names.collect::<Vec<_>>());
        log.steps.push(AdvanceStep {
            kind: StepKind::TestBackup,
            message: format!("{verb} a test backup of {names}."),
            clusters: started
                .iter()
                .map(|cluster| cluster.id.to_string())
                .collect(),
        });
    }
}

/// Returns for each task the progress of its new backup, or as the error the reason why there is none.
fn start_in_incident(
    snapshot: &Snapshot<'_>,
    incident: &str,
    tasks: &[&Task<'_>],
    storage: Option<&str>,
) -> Vec<Result<Progress, Progress>> {
    if snapshot.request.is_dry_run {
        let progress = Progress::new(Reason::DryRun, "a test backup is due");
        return vec![Ok(progress.waiting_for("a run without --dry-run")); tasks.len()];
    }

    let members: Vec<&OpenIncident> = tasks.iter().filter_map(|task| task.incident).collect();
    let reports = run_verify(snapshot, incident, &members, BackupSelection::Test, storage);
    let interpret = |(task, report): (&&Task<'_>, Result<VerdictReport, Failure>)| {
        let command = (snapshot.verify_command(task.cluster, incident))
            .switch(Flag::TEST_BACKUP)
            .optional_flag(Flag::STORAGE, storage);
        let report = report.map_err(|failure| report_failure(&failure, &command))?;
        find_started_backup(snapshot, task.cluster, &report, &command)
    };
    tasks.iter().zip(reports).map(interpret).collect()
}

/// Reads from a verdict whether `command` has started a backup.
fn find_started_backup(
    snapshot: &Snapshot<'_>,
    cluster: &Cluster,
    report: &VerdictReport,
    command: &SuggestedCommand,
) -> Result<Progress, Progress> {
    let existed = |name: &str| {
        let live = snapshot.live(cluster);
        live.is_ok_and(|live| live.backups.iter().any(|backup| backup.meta.name == name))
    };
    if let Some(backup) = (report.backup.as_ref()).filter(|backup| !existed(&backup.name)) {
        let message = format!("`{}` is starting on {}", backup.name, backup.storage);
        return Ok(Progress::new(Reason::Backup, message).waiting_for("a backup"));
    }

    let worst = report.checks.iter().max_by_key(|check| check.outcome);
    let message = worst.map_or("", |check| &check.message);
    let hint = complete_hint(worst.and_then(|check| check.hint.as_ref()), command);
    Err(match report.verdict {
        Outcome::Waiting => Progress::new(Reason::Backup, message).waiting_for("a backup"),
        Outcome::CannotTell => Progress::new(Reason::RequestFailed, message).hint(hint),
        Outcome::Failed | Outcome::Passed => {
            let message = format!("no test backup was started: {message}");
            Progress::new(Reason::Verification, message).hint(hint)
        }
    })
}

/// Returns one verdict for each of `members`.
fn run_verify(
    snapshot: &Snapshot<'_>,
    incident: &str,
    members: &[&OpenIncident],
    backup: BackupSelection,
    storage: Option<&str>,
) -> Vec<Result<VerdictReport, Failure>> {
    let clusters: Vec<IncidentCluster> =
        (members.iter().map(|open| open.incident.cluster.clone())).collect();
    let check = MergedStageCheck {
        incident,
        clusters: &clusters,
        access: &snapshot.request.access,
        reads_secrets: snapshot.reads_secrets(),
        backup,
        storage,
        repository: &snapshot.fetched,
    };
    check.run(snapshot.workspace, snapshot.now)
}
