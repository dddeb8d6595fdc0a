//! Plans a recovery and renders its files. The `plan` and `propose` workflows share this work.
//!
//! `plan_recovery` runs these steps, each in its own module:
//!
//! 1. `base` takes the roots (the deployed folders) from the base, the Git revision to start from.
//! 2. `selection` decides on the clusters, the failed storage, the target and the incident.
//! 3. `inputs` and `evidence` collect the data for the planner, [`leeward_core::plan`].
//!    `stage_planner` runs it, and checks its result against the live clusters.
//! 4. `overlay` or `cleanup` renders the files and *proves* them: it builds the result and compares
//!    it with the plan.
//! 5. `checks` looks for effects on other clusters.
//!
//! Nothing is written. Kubernetes is read only if a context is given or configured, and S3 only
//! then or with a file of keys.

mod base;
mod checks;
mod cleanup;
mod direct;
mod evidence;
mod follow_up;
mod inputs;
mod manual;
mod new_key;
mod overlay;
mod plain_folder;
mod planned;
mod plans_by_root;
mod proven_changes;
mod rehearsal;
mod report;
mod request;
mod rerun;
mod selection;
mod stage_planner;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::builder::BuildOutput;
use leeward_adapters::git::Tree;
use leeward_core::discovery::Root;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Stage;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::Plan;

use crate::state::Workspace;
use crate::state::changes::with_changes;
use crate::workflow::shared::forges::is_on_forge;
use base::without_incident::BaseWithoutIncident;
use base::{BuiltRoot, PlanContext};
use checks::assumptions::{note_unread_roots, warn_assumed_storage, warn_unset_variables};
use checks::branch::list_branch_heads;
use checks::charts::prove_with_charts;
use checks::left_behind::find_left_behind;
use checks::neighbours::Neighbours;
use checks::nested_roots::refuse_roots_in_plain_folders;
use cleanup::prove_cleanup;
pub(crate) use direct::DirectOptions;
use evidence::destination::DestinationEvidence;
use evidence::leftovers::review_leftovers;
use evidence::live_backups::LiveBackups;
use evidence::provenance::find_provenances;
pub(crate) use follow_up::{command_after_merge, pull_request_follow_up};
use inputs::collect_subjects;
pub(crate) use manual::{
    LiveSurvey, ManualOptions, WatchedCluster, plan_manual_change, rehearse_manual_change,
};
pub(crate) use new_key::{EncryptedFile, ProposedKey};
use overlay::ineffective::IneffectiveOverlays;
use overlay::owner_override::OwnerOverride;
use overlay::prove_overlays;
use plain_folder::cleanup::remove_created_kustomizations;
use plain_folder::describe_conversions;
pub(crate) use planned::{ClusterFindings, Recovery};
use plans_by_root::group_by_root;
pub(crate) use proven_changes::ProvenChanges;
pub(crate) use rehearsal::{
    Rehearsal, RehearsedCluster, ServerFailure, ServerFailures, rehearse, rehearse_failures,
};
pub(crate) use report::{RecoveryOutcome, build_report, failure_if_refused};
pub(crate) use request::{
    IncidentOptions, KeyOptions, RecoveryRequest, RepairOptions, SavedVerdict, SelectionOptions,
    TargetOptions,
};
pub(crate) use rerun::RecoveryFlags;
use selection::buffer::{resolve_requested_incident, start_at_buffer};
use selection::clusters::select_clusters;
pub(crate) use selection::diagnosis::SavedDiagnosis;
use selection::incident::resolve_incident;
use selection::repair::narrow_to_repairable;
use selection::target::choose_target;
pub(crate) use selection::undecided::{MissingOption, Undecided};
use stage_planner::StagePlanner;

/// Plans, renders and proves a recovery.
///
/// If the planner refuses a cluster, the result is still `Ok`, so that the report can show the
/// findings.
pub(crate) fn plan_recovery(
    workspace: &Workspace,
    request: &RecoveryRequest,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    plan_with_key(workspace, request, None, now)
}

/// Like [`plan_recovery`], for a rotation that also delivers `key`.
pub(crate) fn plan_with_key(
    workspace: &Workspace,
    request: &RecoveryRequest,
    key: Option<&ProposedKey>,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    let destination = match key {
        Some(_) => DestinationEvidence::NewKey,
        None => DestinationEvidence::Probe,
    };
    plan_stage(workspace, request, key, destination, now)
}

/// Like [`plan_recovery`], with options that were read from a branch. Anyone may push a branch, so
/// the destination of the plan is not probed.
pub(crate) fn replan_recovery(
    workspace: &Workspace,
    request: &RecoveryRequest,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    plan_stage(
        workspace,
        request,
        None,
        DestinationEvidence::FromCaller,
        now,
    )
}

fn plan_stage(
    workspace: &Workspace,
    request: &RecoveryRequest,
    key: Option<&ProposedKey>,
    destination: DestinationEvidence,
    now: Timestamp,
) -> anyhow::Result<Recovery> {
    let repository = workspace.repository()?;
    let deployment = workspace.base()?;
    let branch_heads = list_branch_heads(repository)?;
    let tree = deployment.tree()?;
    let builder = workspace.builder();
    let mut state = PlanContext::read(workspace, &tree, request, &builder)?;

    state.resolve_servers();
    state.requested = resolve_requested_incident(&state)?;
    let selection = narrow_to_repairable(&state, select_clusters(&state)?)?;
    let selected = &start_at_buffer(&state, &selection.selected);
    state.target = choose_target(&state, selected, selection.question)?;
    new_key::select_incident(&mut state, selected, key, now)?;
    let mut incident = resolve_incident(&state, selected, &selection.selected, now)?;
    new_key::record_key(&state, selected, key, &mut incident)?;

    let ids: BTreeSet<ClusterId> = selected
        .iter()
        .map(|selected_cluster| selected_cluster.id.clone())
        .collect();

    // A merged patch of this incident may have lost its effect. Plan as if it worked, so that the
    // result repairs it.
    let ineffective = IneffectiveOverlays::assume_in_effect(&mut state, &incident, &ids);
    // The new stage replaces the incident's merged patches, so it is planned without them.
    let without_incident = state.without_incident(&incident.id, incident.stage, &ids)?;
    let live = LiveBackups::new(&state, &ids);
    let subjects = collect_subjects(&state, &live, &without_incident, selected, &incident, now)?;
    let unread_roots_note = note_unread_roots(request, &subjects);
    let cleanup_subjects = (incident.stage == Stage::Cleanup).then(|| subjects.clone());

    let planner = StagePlanner {
        state: &state,
        live: &live,
        incident: &incident,
        ineffective: &ineffective,
        destination,
        now,
    };
    let (mut plan, last_backups) = planner.plan(subjects, &state.clusters_except(&ids))?;

    let mut findings = plan.check_sources(&find_provenances(&state, &live, &ids)?);
    findings.extend(state.findings.iter().cloned());
    let mut neighbours = Neighbours::default();
    let mut proven = None;
    if !plan.is_refused()
        && let Some(mut proof) = prove_or_refuse(&state, &tree, &without_incident, &mut plan)?
    {
        findings.extend(prove_with_charts(&state, &plan, &proof.changes.changes)?);
        new_key::add_files(&state, deployment, &incident, key, &mut proof.changes)?;
        findings.extend(proof.findings);
        neighbours = proof.neighbours;
        proven = Some(proof.changes);
    }
    if let Some(subjects) = &cleanup_subjects {
        review_leftovers(&state, &live, subjects, &mut plan, now)?;
    }

    findings.extend(state.describe_unread());
    findings.extend(state.warn_unread_history());
    findings.extend(find_left_behind(
        &state,
        selected,
        &selection.left_out,
        &plan,
    ));
    findings.extend(selection.findings);
    findings.extend(neighbours.findings.iter().cloned());
    findings.extend(incident.findings);
    findings.extend(unread_roots_note);
    findings.extend(warn_assumed_storage(&state, selected, proven.as_ref()));
    findings.extend(warn_unset_variables(&state, selected));

    let planned_incident = plan
        .clusters
        .iter()
        .find_map(|cluster| cluster.incident.as_ref());
    let target = planned_incident
        .map(|incident| incident.destination.target.clone())
        .or_else(|| state.target.clone());
    let cluster_names = selected
        .iter()
        .map(|selected_cluster| state.display_name(&selected_cluster.id))
        .collect();
    let live_clusters = live.list_metadata();
    let roots = keep_planned_roots(state.roots, &plan);

    Ok(Recovery {
        branch_heads,
        remote_urls: tree.remote_addresses()?,
        config: state.config,
        // The selection is never empty. Other clusters may have other names for this storage.
        storage: selected[0].storage.clone(),
        target: target.unwrap_or_default(),
        key_creator: key.and_then(|key| key.creator.clone()),
        clock: incident.clock,
        last_backups,
        live_clusters,
        is_on_forge: is_on_forge(repository),
        cluster_names,
        findings,
        roots,
        neighbours,
        proven,
        plan,
        base: deployment.revision.clone(),
        deployment: Arc::clone(deployment),
        builder,
    })
}

fn keep_planned_roots(
    roots: BTreeMap<RepoPath, BuiltRoot>,
    plan: &Plan,
) -> Vec<(Root, Arc<BuildOutput>)> {
    let planned = group_by_root(plan);
    roots
        .into_values()
        .filter(|built| planned.contains_key(&built.root.path))
        .map(|built| (built.root, built.built))
        .collect()
}

/// The result of [`prove_plan`].
struct PlanProof {
    changes: ProvenChanges,
    neighbours: Neighbours,
    findings: Vec<Finding>,
}

/// Like [`prove_plan`], but refuses the clusters whose owner would undo the overlay, and then
/// returns `None`.
fn prove_or_refuse(
    state: &PlanContext,
    tree: &Tree<'_>,
    without_incident: &BaseWithoutIncident,
    plan: &mut Plan,
) -> anyhow::Result<Option<PlanProof>> {
    match prove_plan(state, tree, without_incident, plan) {
        Ok(proof) => Ok(Some(proof)),
        Err(error) => {
            error.downcast::<OwnerOverride>()?.refuse(plan);
            Ok(None)
        }
    }
}

/// Proves that the plan changes its clusters as intended, and no others.
fn prove_plan(
    state: &PlanContext,
    tree: &Tree<'_>,
    without_incident: &BaseWithoutIncident,
    plan: &mut Plan,
) -> anyhow::Result<PlanProof> {
    refuse_roots_in_plain_folders(state, plan)?;
    let (proven, findings) = prove_stage(state, tree, without_incident, plan)?;

    let neighbours = Neighbours::find(state, plan, &proven.changes);
    neighbours.check_unchanged(
        &with_changes(state.files, &proven.changes),
        plan,
        state.request,
        state.builder,
    )?;
    Ok(PlanProof {
        changes: proven,
        neighbours,
        findings,
    })
}

/// Renders and proves the plan. The findings describe the kustomizations that are created for
/// folders of plain manifests, or removed from them again.
fn prove_stage(
    state: &PlanContext,
    tree: &Tree<'_>,
    without_incident: &BaseWithoutIncident,
    plan: &mut Plan,
) -> anyhow::Result<(ProvenChanges, Vec<Finding>)> {
    if plan.stage == Stage::Cleanup {
        let mut proven = prove_cleanup(state, without_incident, plan)?;
        let findings = remove_created_kustomizations(state, tree, plan, &mut proven)?;
        return Ok((proven, findings));
    }

    let proven = prove_overlays(state, without_incident, plan)?;
    let findings = describe_conversions(state, &proven.changes);
    Ok((proven, findings))
}
