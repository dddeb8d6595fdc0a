//! Runs `verify` for one cluster, once and without waiting: first only to read, and later to start
//! the test backups that are due.

use std::time::Duration;

use jiff::Timestamp;

use super::RunLog;
use super::incidents::ClusterIncident;
use super::snapshot::Snapshot;
use super::task::{Step, Task, complete_hint, report_error};
use crate::advance::{MergedStage, Progress, Reason, StageStep};
use crate::integrity::Depth;
use crate::kubernetes::ReadDetail;
use crate::model::cluster::Cluster;
use crate::report::{AdvanceStep, StepKind, VerdictReport, abbreviate_list};
use crate::suggestion::Arguments;
use crate::verify::{Outcome, ProofCriteria, Verdict};
use crate::workflow::incidents::ProposalQuery;
use crate::workflow::recovery::{BackupBounds, find_backup_bounds};
use crate::workflow::verify::{BackupSelection, VerifyRequest, verify_proposal};

pub(super) struct Verification {
    pub(super) step: StageStep,
    /// When the stage was merged.
    pub(super) merged_at: Option<Timestamp>,
    /// When the stage was merged or its first good backup ended, whichever is later.
    pub(super) proven_at: Option<Timestamp>,
    pub(super) bounds: BackupBounds,
}

/// Judges the merged stage by the Backups that exist.
pub(super) fn check(
    subject: &ClusterIncident<'_>,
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

    // By default, `verify` follows the stage's test backup, even if that failed and a scheduled
    // backup has succeeded since.
    let criteria = ProofCriteria {
        incident: &incident.id,
        cluster: &cluster.id.name,
        storages: &storages,
        merged_at: bounds.merged_at,
        change_digest: &bounds.change_digest,
        spec: &cluster.backup,
        settings: incident.settings_in_use(),
    };
    let proofs = (live.backups.iter())
        .filter(|backup| criteria.is_met_by(backup) || criteria.is_met_on_volume(backup));
    let first_proof_at = proofs
        .clone()
        .filter_map(|backup| backup.completed_at)
        .min();
    let newest_proof = proofs.max_by_key(|backup| backup.meta.created_at);
    let selection = match newest_proof {
        Some(backup) => BackupSelection::Named(backup.meta.name.clone()),
        None => BackupSelection::Existing,
    };

    let report = run_verify(snapshot, cluster, &incident.id, selection, None)?;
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
    let mut started: Vec<&Cluster> = Vec::new();
    for task in tasks {
        let (Step::TakeTestBackup(storage), Some(open)) = (&task.step, task.incident) else {
            continue;
        };

        let result = if snapshot.request.is_dry_run {
            let progress = Progress::new(Reason::DryRun, "a test backup is due");
            Ok(progress.waiting_for("a run without --dry-run"))
        } else {
            start_test_backup(snapshot, task.cluster, &open.incident.id, storage.clone())
        };
        if result.is_ok() {
            started.push(task.cluster);
        }
        task.step = Step::Report(result.unwrap_or_else(|progress| progress));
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

/// Returns the progress of the new backup, or as the error the reason why there is none.
fn start_test_backup(
    snapshot: &Snapshot<'_>,
    cluster: &Cluster,
    incident: &str,
    storage: Option<String>,
) -> Result<Progress, Progress> {
    let command = (snapshot.verify_command(cluster, incident))
        .switch("--test-backup")
        .optional_flag("--storage", storage.as_ref());
    let report = run_verify(snapshot, cluster, incident, BackupSelection::Test, storage)
        .map_err(|error| report_error(&error, &command))?;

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
    let hint = complete_hint(worst.and_then(|check| check.hint.as_ref()), &command);
    Err(match report.verdict {
        Outcome::Waiting => Progress::new(Reason::Backup, message).waiting_for("a backup"),
        Outcome::CannotTell => Progress::new(Reason::RequestFailed, message).hint(hint),
        Outcome::Failed | Outcome::Passed => {
            let message = format!("no test backup was started: {message}");
            Progress::new(Reason::Verification, message).hint(hint)
        }
    })
}

fn run_verify(
    snapshot: &Snapshot<'_>,
    cluster: &Cluster,
    incident: &str,
    backup: BackupSelection,
    storage: Option<String>,
) -> anyhow::Result<VerdictReport> {
    let access = snapshot.access(cluster);
    let request = VerifyRequest {
        proposal: ProposalQuery {
            repository: snapshot.fetched_repository(),
            incident: Some(incident.to_owned()),
            stage: None,
            cluster: Some(cluster.id.to_string()),
            build_flags: Arguments::new(),
        },
        fetch: false,
        remote: snapshot.request.remote.clone(),
        build: snapshot.request.build,
        restrictor: None,
        operator_version: None,
        access_flags: access.to_flags(),
        access,
        secrets: snapshot.reads_secrets().then_some(ReadDetail::Whole),
        reconcile: false,
        timeout: Duration::ZERO,
        backup,
        storage,
        depth: Depth::Quick,
        on_download: |_, _, _| {},
        credentials_file: None,
        ca_file: None,
        verdict_file: None,
        restore_file: None,
        rerun_flags: Arguments::new(),
    };

    Ok(verify_proposal(&request, snapshot.now, &|_| {})?.report)
}
