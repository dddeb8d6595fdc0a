//! Writes the manifests of `--restore-manifest`, for the backups that a check shows to be the best.

use std::path::Path;

use leeward_adapters::kubernetes::KubeClient;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::deployer::Deployer;
use leeward_core::model::object::{Object, ObjectId};
use leeward_core::model::observed::{BackupObject, ClusterState};
use leeward_core::preview::restore::RestoreEvidence;
use leeward_core::readiness::RestoreRehearsal;
use leeward_core::render::restore::render_restores;
use leeward_core::render::restore_steps::restore_steps;
use leeward_core::verify::{DesiredCluster, ExpectedChange, RestoreCandidate, select_restores};

use super::poll::PollHistory;
use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::BackupChecker;
use crate::workflow::shared::output_files::{self, OutputKind};

/// Writes restores of the best backups that the polls have found, if there are any. Returns notes for the user.
pub(super) fn write(
    file: &Path,
    change: &ExpectedChange<'_>,
    history: &PollHistory,
    client: &KubeClient,
    checker: &mut BackupChecker,
) -> anyhow::Result<Vec<String>> {
    let path = file.display();
    let (Some(live), Some(backups)) = (&history.live, &history.backups) else {
        return Ok(vec![format!(
            "no restore was written to `{path}`: no backup was read"
        )]);
    };

    let candidates = check_newest_backups(change, backups, live.intended_storages(client), checker);
    let mut notes: Vec<String> = candidates
        .iter()
        .filter_map(|candidate| {
            let damage = candidate.restorability.damage()?;
            Some(format!(
                "do not restore `{}`: {damage}",
                candidate.backup.meta.name
            ))
        })
        .collect();

    let restores = select_restores(change.incident, &candidates);
    if restores.is_empty() {
        let reason = if candidates.is_empty() {
            "no successful backup is known"
        } else {
            "every backup is damaged"
        };
        notes.push(format!("no restore was written to `{path}`: {reason}"));
        return Ok(notes);
    }

    let desired = change.desired;
    let on_site = desired.cluster.on_site(Some(&live.state));
    let is_selected = |candidate: &&RestoreCandidate<'_>| {
        restores
            .iter()
            .any(|restore| restore.backup == candidate.backup.meta.name)
    };
    let mut comments: Vec<String> = candidates
        .iter()
        .filter(is_selected)
        .flat_map(|candidate| find_faults(&on_site, candidate))
        .collect();
    notes.extend_from_slice(&comments);

    let controller = find_controller(desired, &live.state);
    comments.extend(restore_steps(
        &desired.namespace,
        desired.name(),
        controller.as_ref(),
        client.context(),
    ));

    let manifests = render_restores(desired.name(), &desired.namespace, &restores, &comments)?;
    output_files::write(
        file,
        OutputKind::Restores,
        &String::from_utf8_lossy(&manifests),
    )?;

    let names: Vec<String> = restores
        .iter()
        .map(|restore| format!("`{}`", restore.backup))
        .collect();
    notes.push(format!(
        "a restore of {} is in `{path}`; it is not applied",
        names.join(" and of ")
    ));
    Ok(notes)
}

/// Returns the object that applies the cluster. The live cluster shows its name, but only Git shows
/// the namespace of Argo CD.
fn find_controller(desired: &DesiredCluster, state: &ClusterState) -> Option<ObjectId> {
    let live = Deployer::from_object(&state.value).controller_id();
    let owners = desired
        .root
        .owners()
        .map(|owner| Object::new(owner.manifest.clone()).id);

    let mut declared = desired.installer_id().into_iter().chain(owners);
    match live {
        Some(live) => declared
            .find(|id| id.kind == live.kind && id.name == live.name)
            .or(Some(live)),
        None => declared.next().filter(|id| id.kind != "ApplicationSet"),
    }
}

/// Describes the faults that the settings in Git and in the Backup show.
fn find_faults(cluster: &Cluster, candidate: &RestoreCandidate<'_>) -> Vec<String> {
    let rehearsal =
        RestoreRehearsal::from_git(cluster, Some((candidate.backup, &candidate.restorability)));
    let (results, warnings) = rehearsal.judge(&RestoreEvidence::from_git(None));

    let problems = results
        .into_iter()
        .filter(|result| result.state.is_problem());
    problems
        .map(|result| result.message)
        .chain(warnings.into_iter().map(|warning| warning.message))
        .map(|message| format!("warning for `{}`: {message}", candidate.backup.meta.name))
        .collect()
}

/// Returns the newest backups of the cluster on each server, with the results of their checks.
fn check_newest_backups<'a>(
    change: &ExpectedChange<'_>,
    backups: &'a [BackupObject],
    cluster: ClusterStorages<'_>,
    checker: &mut BackupChecker,
) -> Vec<RestoreCandidate<'a>> {
    let former_binlog_storages = [
        change.incident.pitr.original_storage.as_str(),
        change.incident.destination.binlog_storage.as_str(),
    ];

    let mut own_backups = backups.to_vec();
    own_backups.retain(|backup| backup.cluster == change.desired.name());
    let checked = checker.check_newest(cluster, &own_backups, &former_binlog_storages);

    let to_candidate = |backup: &'a BackupObject| {
        Some(RestoreCandidate {
            backup,
            endpoint: backup.recorded_storage(cluster.spec).endpoint(),
            restorability: checked.get(&backup.meta.name)?.clone(),
        })
    };
    backups.iter().filter_map(to_candidate).collect()
}
