//! Collects the input of the planner: its request, and a [`PlanSubject`] with everything that it
//! needs about each cluster.

mod secrets;
mod target;
mod written_storages;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_core::failure::usage;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::model::name::parse_object_name;
use leeward_core::model::object::Object;
use leeward_core::model::server_id::ServerMatch;
use leeward_core::model::target::Target;
use leeward_core::plan::{
    self, BackupProof, BinlogEvidence, PlanSubject, PriorStorageFailure, RepairFacts,
};
use leeward_core::render::proof::produced_secrets;
use leeward_core::suggestion::{Flag, Hint};

use super::base::without_incident::BaseWithoutIncident;
use super::base::{BuiltRoot, PlanContext};
use super::evidence::collect::attach_backup_proofs;
use super::evidence::failed_storages::{
    FailedStorage, find_failed_storages, find_recovery_evidence,
};
use super::evidence::live_backups::LiveBackups;
use super::evidence::repair::attach_repair_facts;
use super::evidence::storage_reader::attach_storage_evidence;
use super::request::RecoveryRequest;
use super::selection::incident::ResolvedIncident;
use super::selection::selected::SelectedCluster;
use crate::state::config::work_tree_config_with_target;
use secrets::{find_renamed_secrets, secrets_in_other_namespaces};
use target::resolve_target;
use written_storages::read_written_storages;

/// Returns a subject for each selected cluster, in the same order.
pub(crate) fn collect_subjects(
    state: &PlanContext,
    live: &LiveBackups,
    without_incident: &BaseWithoutIncident,
    selected: &[SelectedCluster],
    this_incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<Vec<PlanSubject>> {
    let failed_storages = find_failed_storages(state, this_incident);

    let mut subjects = Vec::new();
    for selected_cluster in selected {
        let subject = build_subject(
            state,
            live,
            without_incident,
            selected_cluster,
            this_incident,
            &failed_storages,
        )
        .with_context(|| {
            format!(
                "failed to plan for `{}`",
                selected_cluster.id.namespaced_name()
            )
        })?;

        subjects.push(subject);
    }

    attach_evidence(&mut subjects, state, live, this_incident, now)?;
    Ok(subjects)
}

/// Adds what the stage needs to know from sites and storages.
pub(super) fn attach_evidence(
    subjects: &mut [PlanSubject],
    state: &PlanContext,
    live: &LiveBackups,
    this_incident: &ResolvedIncident,
    now: Timestamp,
) -> anyhow::Result<()> {
    attach_repair_facts(subjects, state, live, this_incident, now)?;
    attach_backup_proofs(subjects, state, live, this_incident, now)?;
    live.name_sites(subjects);
    live.count_by_storage(subjects, this_incident.stage)?;
    attach_storage_evidence(subjects, state, live, this_incident.stage, now)
}

pub(super) fn build_subject(
    state: &PlanContext,
    live: &LiveBackups,
    without_incident: &BaseWithoutIncident,
    selected_cluster: &SelectedCluster,
    this_incident: &ResolvedIncident,
    failed_storages: &[FailedStorage],
) -> anyhow::Result<PlanSubject> {
    // The planner needs the cluster twice: as the base branch builds it, and without the overlay
    // (patch) that an earlier stage of this incident has merged.
    let current = state
        .cluster(&selected_cluster.id)
        .cloned()
        .context("the cluster is gone from the base")?;
    let mut without_overlay = without_incident
        .clusters_of(&current.id.root)
        .iter()
        .find(|cluster| cluster.id == selected_cluster.id)
        .cloned()
        .context("the cluster is gone without the overlay")?;
    let written = read_written_storages(state, &this_incident.id, &current)?;
    without_overlay.backup_source.set_written_storages(written);
    without_overlay.set_placement(current.placement().clone());

    let BuiltRoot { root, built, .. } = state.root(&selected_cluster.id.root)?;
    let objects: Vec<&Object> = built.objects.iter().map(|built| &built.object).collect();
    let cluster_config = state.config.cluster(&current.id);
    let overlays = state.incidents_of(&selected_cluster.id);
    let incidents = || overlays.iter().map(|overlay| &overlay.incident);
    let is_this_incident = |incident: &&Incident| incident.id == this_incident.id.as_str();
    let secrets = produced_secrets(&objects, current.id.namespace.as_deref());

    let has_name_clash = has_name_clash(state, &current);
    let target = resolve_target(state, this_incident, &without_overlay, has_name_clash)?;
    let work_tree_config = find_uncommitted_config(state, target.as_ref(), &without_overlay);

    let target_names = state.config.targets.keys().chain(
        cluster_config
            .into_iter()
            .flat_map(|entry| entry.targets.keys()),
    );
    let renamed_secrets = find_renamed_secrets(&secrets, target.as_ref(), &this_incident.settings);

    let mut prior_failures = Vec::new();
    for FailedStorage {
        storage,
        server,
        incident,
    } in failed_storages
    {
        if current.server_at(&storage.endpoint).compare(server) == ServerMatch::Different {
            continue;
        }
        prior_failures.push(PriorStorageFailure {
            recovery: find_recovery_evidence(state, live, storage, incident, &current)?,
            ..storage.clone()
        });
    }

    Ok(PlanSubject {
        storage: selected_cluster.storage.clone(),
        rules: state.deployment.operator_rules(
            state.request.operator_version,
            &state.config,
            &current,
        )?,
        owners: root.owners().cloned().collect(),
        renamed_secrets,
        foreign_secrets: secrets_in_other_namespaces(&objects, current.id.namespace.as_deref()),
        secrets,
        has_name_clash,
        is_binlog_location_empty: cluster_config.and_then(|entry| entry.binlogs_empty)
            == Some(true),
        used_binlog_storages: BTreeSet::new(),
        incident_in_base: incidents().find(is_this_incident).cloned(),
        other_incidents: incidents()
            .filter(|incident| !is_this_incident(incident))
            .cloned()
            .collect(),
        underlying_incidents: without_incident
            .prerequisites(&selected_cluster.id)
            .map(|overlay| overlay.incident.clone())
            .collect(),
        // `attach_evidence` fills in the next eight fields.
        repair: RepairFacts::default(),
        proof: BackupProof::Unchecked,
        binlogs: BinlogEvidence::default(),
        inspected_backups: Vec::new(),
        has_lost_old_backup: false,
        live_backups: None,
        access_flags: leeward_core::suggestion::Arguments::new(),
        backup_count_error: None,
        terminating_backups: Vec::new(),
        failed_storages: prior_failures,
        target_names: target_names.cloned().collect(),
        local_config_path: work_tree_config.map(|path| path.to_string_lossy().into_owned()),
        target,
        without_overlay,
        current,
    })
}

/// Returns whether the cluster's root has a cluster of the same name in another namespace.
fn has_name_clash(state: &PlanContext, cluster: &Cluster) -> bool {
    state
        .clusters_of(&cluster.id.root)
        .iter()
        .any(|other| other.id.name == cluster.id.name && other.id.namespace != cluster.id.namespace)
}

/// Returns the work tree's `leeward.yaml` if only that file defines the target, so that the planner
/// can point the user to it.
fn find_uncommitted_config(
    state: &PlanContext,
    target: Option<&Target>,
    cluster: &Cluster,
) -> Option<PathBuf> {
    // `Listed` means that `leeward.yaml` lacks the name, so it should be a storage of the cluster.
    let Some(Target::Listed(name)) = target else {
        return None;
    };

    let has_config_flag = state.request.config.is_some();
    if has_config_flag || cluster.backup.storages.contains_key(name) {
        return None;
    }
    work_tree_config_with_target(state.repository, name)
}

/// Returns the planner's settings that apply to all clusters.
pub(crate) fn planner_request(
    request: &RecoveryRequest,
    incident: &ResolvedIncident,
) -> anyhow::Result<plan::StageRequest> {
    // For a repair, the named Backup is the user's word that a new endpoint is the same server.
    let needs_backup = [Stage::Resume, Stage::Failback].contains(&incident.stage)
        || incident.action == Action::Repair;
    let is_rotation = incident.action == Action::Rotate;
    if incident.action == Action::Move && request.target.retention.is_some() {
        return Err(usage("a move keeps the retention of each schedule")
            .hint(Hint::omit(Flag::RETENTION))
            .into());
    }

    let confirmed_backup = request
        .incident
        .confirmed_backup
        .as_deref()
        .map(|name| parse_object_name("Backup", name))
        .transpose()?;

    Ok(plan::StageRequest {
        action: incident.action,
        stage: incident.stage,
        incident: incident.id.clone(),
        opened_at: incident.opened_at.clone(),
        cause: incident.cause.clone(),
        scope: request.selection.scope,
        retention: request.target.retention,
        confirmed_backup: confirmed_backup.filter(|_| needs_backup),
        new_secret: if is_rotation {
            request.target.credentials_secret.clone()
        } else {
            None
        },
        key_expires: request.target.key_expires,
    })
}
