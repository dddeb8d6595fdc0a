//! Finds out whether a failed storage has recovered before the pull request that leaves it is merged.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::RunLog;
use super::diagnosis::{Diagnoser, DiagnosisJob};
use super::holds::{self, find_open_pull};
use super::original_storage::{describe_fault, needs_write_probe};
use super::snapshot::Snapshot;
use super::task::{Step, Task};
use crate::advance::Reason;
use crate::diagnose::{Cause, ProbeSummary};
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::incident::Incident;
use crate::model::observed::BackupObject;
use crate::suggestion::Subcommand;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StorageState {
    /// Nothing shows that it has recovered.
    Failed,
    /// It passes a probe from this machine.
    Responds,
    /// Its newest backup has succeeded, after the proposal.
    HasNewBackup,
}

/// The states by the index of their task. A storage that could not be checked has no entry.
pub(super) type StorageStates = BTreeMap<usize, StorageState>;

/// Checks the storage of each unmerged failover or buffer, and mentions a recovery in its task.
pub(super) fn check_all(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) -> StorageStates {
    let watched: Vec<(usize, &Incident)> = tasks
        .iter()
        .enumerate()
        .filter(|(_, task)| task.is_read)
        .filter_map(|(index, task)| Some((index, find_proposed_outage(task)?)))
        .collect();
    let jobs: Vec<DiagnosisJob<'_>> = watched
        .iter()
        .map(|(index, incident)| DiagnosisJob {
            cluster: tasks[*index].cluster,
            storage: incident.original_storages().into_iter().next(),
            writes_test_object: false,
        })
        .collect();

    let mut states = StorageStates::new();
    for ((index, incident), report) in watched.into_iter().zip(diagnoser.diagnose(&jobs)) {
        let task = &mut tasks[index];
        let mut report = match report {
            Ok(report) => report,
            Err(error) => {
                holds::warn(
                    &error.context("failed to check whether the storage has recovered"),
                    log,
                );
                continue;
            }
        };
        let Ok(live) = snapshot.live(task.cluster) else {
            continue;
        };
        let affected = &incident.affected.storages;
        report.probes.retain(|probe| {
            probe
                .storage
                .as_ref()
                .is_some_and(|name| affected.contains(name))
        });

        let Some((state, evidence)) = find_recovery(incident, &report.probes, live.backups) else {
            states.insert(index, StorageState::Failed);
            continue;
        };
        states.insert(index, state);
        if let Step::Report(progress) = &mut task.step
            && progress.reason == Reason::Approval
        {
            progress.message = format!("{evidence}, so the proposal may not be needed");
            // Without a new backup, a withdrawal would also block the rescue if the storage fails again.
            if state == StorageState::HasNewBackup {
                let withdraw = snapshot.command(Subcommand::Withdraw).operand(&incident.id);
                progress.hints.push(withdraw.into());
            }
        }
    }
    states
}

/// Returns the task's incident if its open pull request moves backups away from a failed server.
pub(super) fn find_proposed_outage<'a>(task: &Task<'a>) -> Option<&'a Incident> {
    find_open_pull(task)?;
    let open = task.incident?;
    let incident = &open.incident;
    // A buffer is left although it works.
    let storages = &task.cluster.backup.storages;
    let is_volume = |name: &String| storages.get(name).is_some_and(Storage::is_volume);

    let is_watched = open.rollout == Rollout::Proposed
        && incident.action.is_outage()
        && task
            .new_incident
            .as_ref()
            .is_none_or(|id| *id == incident.id)
        && !incident.affected.storages.iter().any(is_volume);
    is_watched.then_some(incident)
}

/// Returns the state of a storage that has recovered, and the evidence in a few words.
fn find_recovery(
    incident: &Incident,
    probes: &[ProbeSummary],
    backups: &[BackupObject],
) -> Option<(StorageState, String)> {
    // A server that this machine cannot find may work for the pods.
    let shows_fault = |probe: &ProbeSummary| {
        ![Cause::Healthy, Cause::CannotTell, Cause::DnsFailure].contains(&probe.cause)
    };
    if probes.iter().any(shows_fault) {
        return None;
    }

    let opened_at = incident.opened_at.parse::<Timestamp>().ok();
    let newest = backups
        .iter()
        .filter(|backup| backup.state.is_finished() && backup.meta.created_at > opened_at)
        .filter(|backup| incident.affected.storages.contains(&backup.storage))
        .max_by_key(|backup| backup.meta.created_at);
    if let Some(backup) = newest.filter(|backup| backup.is_restorable()) {
        let evidence = format!(
            "`{}` has succeeded on {} since",
            backup.meta.name, backup.storage
        );
        return Some((StorageState::HasNewBackup, evidence));
    }

    let storage = probes.first()?.storage.as_ref()?;
    let has_passed =
        !needs_write_probe(incident) && probes.iter().all(|probe| describe_fault(probe).is_none());
    has_passed.then(|| {
        (
            StorageState::Responds,
            format!("{storage} responds to a probe"),
        )
    })
}
