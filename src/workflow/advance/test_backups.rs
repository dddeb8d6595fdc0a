//! Creates the test backups that are due, and records probes on Backups.

use std::collections::BTreeMap;

use leeward_adapters::kubernetes::CreateOutcome;
use leeward_core::advance::Reason;
use leeward_core::advance::controller::{
    Commands as _, NewBackup, OpenIncident, ProbeRecord, Step,
};
use leeward_core::failure::external;
use leeward_core::model::incident::Stage;
use leeward_core::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP};
use leeward_core::report::{AdvanceStep, StepKind, VerdictReport, abbreviate_list};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};
use leeward_core::verify::{ProofCriteria, TestBackup};

use super::failures::{complete_hint, request_failure};
use super::outcome::Outcome;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::subject::Subject;
use super::task::Task;
use super::verification::run_verify;
use crate::workflow::verify::BackupSelection;

pub(super) fn start_all(snapshot: &Snapshot<'_>, tasks: &mut [Task<'_>], log: &mut RunLog) {
    let mut started: Vec<&Subject<'_>> = Vec::new();
    // The indices of the tasks, by incident id and storage.
    let mut stages: BTreeMap<(&str, Option<String>), Vec<usize>> = BTreeMap::new();

    for (index, task) in tasks.iter_mut().enumerate() {
        let backup = task.backup.take();
        if snapshot.request.is_dry_run {
            let is_awaited = backup.is_some() && task.reason() == Some(Reason::Backup);
            let is_stage_test = matches!(task.pending_step(), Some(Step::TestStage(_)));
            started.extend((backup.is_some() || is_stage_test).then_some(task.subject));
            if is_awaited || is_stage_test {
                task.record(Outcome::Skipped("a test backup is due".to_owned()));
            }
        } else if let Err(error) = write_records(snapshot, task.subject, &task.records) {
            task.record(Outcome::from_error(
                &error,
                snapshot.command(Subcommand::Advance),
            ));
            task.review = None;
        } else if let Some(backup) = backup {
            match create(snapshot, task.subject, &backup) {
                Ok(is_new) => started.extend(is_new.then_some(task.subject)),
                Err(error) => {
                    task.record(Outcome::from_error(&error, task.subject.diagnose()));
                }
            }
        } else if let (Some(Step::TestStage(storage)), Some(open)) =
            (task.pending_step(), task.incident)
        {
            let key = (open.incident.id.as_str(), storage.clone());
            stages.entry(key).or_default().push(index);
        }
    }

    for ((incident, storage), indices) in stages {
        let members: Vec<&OpenIncident> = indices
            .iter()
            .filter_map(|&index| tasks[index].incident)
            .collect();
        let storage = storage.as_deref();
        let reports = run_verify(snapshot, incident, &members, BackupSelection::Test, storage);

        for (index, report) in indices.into_iter().zip(reports) {
            let subject = tasks[index].subject;
            let command = subject
                .verify(incident)
                .switch(Flag::TEST_BACKUP)
                .optional_flag(Flag::TEST_STORAGE, storage);
            let outcome = match report {
                Ok(report) => to_outcome(subject, &report, &command),
                Err(failure) => Outcome::Failed { failure, command },
            };

            if matches!(outcome, Outcome::BackupStarted { .. }) {
                started.push(subject);
            }
            tasks[index].record(outcome);
        }
    }

    if !started.is_empty() {
        log.steps
            .push(describe_step(&started, snapshot.request.is_dry_run));
    }
}

fn describe_step(started: &[&Subject<'_>], is_dry_run: bool) -> AdvanceStep {
    let verb = if is_dry_run { "Would start" } else { "Started" };
    let names: Vec<&str> = started
        .iter()
        .map(|subject| subject.name.as_str())
        .collect();
    let ids = started.iter().map(|subject| subject.cluster.id.to_string());
    AdvanceStep {
        kind: StepKind::TestBackup,
        message: format!("{verb} a test backup of {}.", abbreviate_list(&names)),
        clusters: ids.collect(),
    }
}

/// Returns false if another run has created the Backup.
fn create(
    snapshot: &Snapshot<'_>,
    subject: &Subject<'_>,
    backup: &NewBackup,
) -> anyhow::Result<bool> {
    let cluster = subject.cluster;
    let test = TestBackup {
        stage: Stage::Protect,
        namespace: cluster.id.namespace.as_deref().unwrap_or_default(),
        criteria: ProofCriteria {
            incident: &backup.purpose,
            cluster: &cluster.id.name,
            storages: &[],
            merged_at: None,
            change_digest: &backup.digest,
            spec: &cluster.backup,
            settings: &[],
        },
        storage: &backup.storage,
        rules: snapshot
            .workspace
            .base()?
            .operator_rules(None, snapshot.config(), cluster)?,
    };

    let (id, manifest) = test.manifest(&backup.name, &subject.expect_live().backups);
    let client = snapshot.workspace.sites().connect(&subject.access)?;
    let outcome = client.create(&id, &manifest).map_err(request_failure)?;
    Ok(matches!(outcome, CreateOutcome::Created(_)))
}

pub(super) fn write_records(
    snapshot: &Snapshot<'_>,
    subject: &Subject<'_>,
    records: &[ProbeRecord],
) -> anyhow::Result<()> {
    let namespace = subject.cluster.id.namespace.as_deref().unwrap_or_default();
    for ProbeRecord {
        backup,
        annotation,
        times,
    } in records
    {
        let id = ObjectId::namespaced(PXC_GROUP, "v1", BACKUP_KIND, namespace, backup);
        let times: Vec<String> = times
            .iter()
            .map(|time| time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string())
            .collect();

        let client = snapshot.workspace.sites().connect(&subject.access)?;
        if let Err(error) = client.annotate(&id, annotation, &times.join(",")) {
            let message = format!(
                "the annotation `{annotation}` could not be written to Backup `{backup}`: {}",
                error.message
            );
            return Err(external(message).optional_hint(error.hint).into());
        }
    }
    Ok(())
}

/// Reads from a verdict whether `command` has started a backup.
fn to_outcome(
    subject: &Subject<'_>,
    report: &VerdictReport,
    command: &SuggestedCommand,
) -> Outcome {
    let existed = |name: &str| {
        let mut backups = subject.live.iter().flat_map(|live| &live.backups);
        backups.any(|backup| backup.meta.name == name)
    };
    if let Some(backup) = (report.backup.as_ref()).filter(|backup| !existed(&backup.name)) {
        return Outcome::BackupStarted {
            name: backup.name.clone(),
            storage: backup.storage.clone(),
        };
    }

    let worst = report.checks.iter().max_by_key(|check| check.outcome);
    Outcome::BackupNotStarted {
        verdict: report.verdict,
        message: worst.map_or_default(|check| check.message.clone()),
        hint: complete_hint(worst.and_then(|check| check.hint.as_ref()), command),
    }
}
