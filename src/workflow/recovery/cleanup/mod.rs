//! Cleanup, the last stage of an incident: removes the overlay (the incident's temporary patch) and
//! makes its changes permanent.
//!
//! The changes go into the cluster's manifest, or into a patch of its root (deployed folder) if
//! other roots share that manifest.
//! The result is built to prove that the settings in use stay the same.

mod manifest;
mod patch;
mod storage_references;
mod values;
mod writer;

use std::collections::BTreeMap;

use anyhow::Context as _;
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::name::IncidentId;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{ClusterPlan, Plan, keep_storages};

use super::ProvenChanges;
use super::base::PlanContext;
use super::base::without_incident::BaseWithoutIncident;
use super::overlay::editor::{PlannedOverlay, PlannedRoot, RootEditor};
use super::overlay::removal::remove_overlays;
use super::plans_by_root::group_by_root;
use crate::state::changes::FileChanges;
use storage_references::explain_kept_storages;
use writer::{PermanentWriter, ProofFailed, WrittenCluster};

/// Edits and proves every root of the plan. Updates the plan with findings about the edited files,
/// and makes it keep any storage that a build still depends on.
pub(crate) fn prove_cleanup(
    state: &PlanContext,
    without_incident: &BaseWithoutIncident,
    plan: &mut Plan,
) -> anyhow::Result<ProvenChanges> {
    let mut changes = FileChanges::new();
    let mut clusters = BTreeMap::new();

    // Iterate over a copy, because the loop writes each cluster's plan back to its position.
    let original = plan.clone();
    for (path, plans) in group_by_root(&original) {
        let host = state.overlay_host(path)?;
        let (positions, mut plans): (Vec<usize>, Vec<ClusterPlan>) = plans
            .into_iter()
            .map(|(position, cluster)| (position, cluster.clone()))
            .unzip();

        let mut overlays = Vec::new();
        for ClusterPlan { cluster, .. } in &plans {
            overlays.extend(state.merged_overlay(&plan.incident, &cluster.id));
            overlays.extend(without_incident.prerequisites(&cluster.id));
        }
        remove_overlays(&overlays, &host, state.files, &mut changes)?;

        let written = match write_root(state, path, &plans, &mut changes) {
            // The files were written, but do not build as planned. A later build step may still
            // refer to a storage that the plan removes, so try again and keep the storages.
            Err(error) if error.is::<ProofFailed>() && kind_of(&error) == FailureKind::Refused => {
                write_root_keeping_storages(state, &plan.incident, &mut plans, &mut changes)?
            }
            result => result?,
        };

        for ((position, mut cluster), written) in positions.into_iter().zip(plans).zip(written) {
            cluster.findings.extend(written.findings);
            cluster.findings.sort_by_key(|finding| finding.level);
            plan.clusters[position] = cluster;
            clusters.insert(position, written.rebuilt);
        }
    }

    let original_files = state.drop_unchanged(&mut changes)?;
    Ok(ProvenChanges {
        changes,
        clusters: clusters.into_values().collect(),
        original_files,
    })
}

/// Writes the permanent files of one root, and checks them with a build.
fn write_root(
    state: &PlanContext,
    path: &RepoPath,
    plans: &[ClusterPlan],
    changes: &mut FileChanges,
) -> anyhow::Result<Vec<WrittenCluster>> {
    // The editor is used only to build and check. No overlay is activated, so `folder`,
    // `merged_overlay`, `reader_count` and `methods` are placeholders.
    let overlays = plans
        .iter()
        .map(|plan| PlannedOverlay {
            plan,
            folder: path.clone(),
            merged_overlay: None,
        })
        .collect();

    let root = PlannedRoot {
        in_base: state.root(path)?,
        host: state.overlay_host(path)?,
        reader_count: 1,
        overlays,
    };
    let editor = RootEditor {
        files: state.files,
        builder: state.builder,
        methods: &[],
        root: &root,
    };

    PermanentWriter {
        state,
        editor: &editor,
    }
    .write(changes)
}

/// Writes the root of `plans` without removing any storage. Refuses if that leaves nothing to do.
fn write_root_keeping_storages(
    state: &PlanContext,
    incident: &IncidentId,
    plans: &mut [ClusterPlan],
    changes: &mut FileChanges,
) -> anyhow::Result<Vec<WrittenCluster>> {
    let mut refusal = None;
    for plan in plans.iter_mut() {
        let Some(warning) = explain_kept_storages(state, plan)? else {
            continue;
        };

        let current = state
            .cluster(&plan.cluster.id)
            .context("the cluster is gone from the base")?;
        // Without an overlay to remove, removing the storage was the only purpose of this cleanup.
        if state.merged_overlay(incident, &current.id).is_none() {
            refusal = Some(
                refused(warning.message.clone())
                    .hint("merge that edit, then run this command again"),
            );
        }

        keep_storages(plan, &current.backup);
        plan.findings.push(warning);
    }

    // An error from writing takes precedence, since the storages were then not the problem.
    let written = write_root(state, &plans[0].cluster.id.root, plans, changes)?;
    match refusal {
        Some(refusal) => Err(refusal.into()),
        None => Ok(written),
    }
}
