//! Renders the overlays of a plan and proves that they take effect.
//!
//! An overlay is a folder `recovery/INCIDENT/` in a root (deployed folder), with a patch for the
//! backup settings of one cluster. The proof builds the root and compares the result with the plan.

mod activation;
pub(super) mod editor;
mod in_place;
pub(super) mod ineffective;
mod overriding_field;
pub(super) mod owner_override;
mod patch_input;
pub(super) mod proof;
pub(super) mod removal;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::threads::parallel;
use leeward_core::model::incident::Stage;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::Plan;

use super::ProvenChanges;
use super::base::PlanContext;
use super::base::without_incident::BaseWithoutIncident;
use super::plans_by_root::group_by_root;
use crate::state::changes::{FileChanges, with_changes};
use editor::{PlannedOverlay, PlannedRoot, RebuiltCluster, RootEditor};

/// Renders, activates and proves every root that has a cluster of the plan.
pub(crate) fn prove_overlays(
    state: &PlanContext,
    without_incident: &BaseWithoutIncident,
    plan: &Plan,
) -> anyhow::Result<ProvenChanges> {
    let roots = group_by_root(plan);
    // Start with the kustomizations that were generated for planned roots without one.
    let mut changes = state.created_kustomizations.clone();
    changes.retain(|path, _| roots.contains_key(&path.parent()));
    if plan.stage == Stage::Failback {
        let ids = plan
            .clusters
            .iter()
            .map(|plan| plan.cluster.id.clone())
            .collect();
        state.remove_later_overlays(&plan.incident, &ids, &mut changes)?;
    }

    let mut ordered = Vec::new();
    for (path, plans) in &roots {
        let mut overlays = Vec::new();
        for (_, cluster) in plans {
            let id = &cluster.cluster.id;
            let incident = &plan.incident;
            let folder = without_incident.folder(id, incident)?;
            overlays.push(PlannedOverlay {
                plan: cluster,
                folder,
                merged_overlay: state.merged_overlay(incident, id),
            });
        }

        let host = state.overlay_host(path)?;
        let reader_count = state.readers.find_readers([host.file()?]).len();
        ordered.push(PlannedRoot {
            in_base: state.root(path)?,
            host,
            reader_count,
            overlays,
        });
    }

    // A root's readers are itself and every kustomization that includes it. Sorting by their number
    // puts an included root before the roots that build on its result.
    ordered.sort_by_key(|root| Reverse(root.reader_count));
    let (included, independent) =
        ordered.split_at(ordered.partition_point(|root| root.reader_count > 1));
    let PlanContext {
        deployment,
        builder,
        ..
    } = *state;
    let methods = state.request.methods;

    // Included roots run one at a time. All others then run in parallel, as one batch.
    let batches = included.chunks(1).chain([independent]);
    let mut rebuilt = Vec::new();
    for batch in batches {
        // `with_changes` copies all changes. So split the batch into one chunk for each core, and
        // let the roots of a chunk share one copy.
        let chunks: Vec<_> = batch
            .chunks(batch.len().div_ceil(parallel::core_count()).max(1))
            .collect();
        let results = parallel::map_on_cores(&chunks, |chunk| {
            let tree = deployment.tree()?;
            let files = &with_changes(&tree, &changes);
            let editors = chunk.iter().map(|root| RootEditor {
                files,
                builder,
                methods,
                root,
            });
            editors
                .map(|editor| editor.activate())
                .collect::<anyhow::Result<Vec<_>>>()
        });

        for result in results {
            for (root_clusters, root_changes) in result? {
                rebuilt.extend(root_clusters);
                changes.extend(root_changes);
            }
        }
    }

    // `rebuilt` follows the order of `ordered`. Bring it back into the order of the plan.
    let positions = ordered.iter().flat_map(|root| {
        roots[&root.in_base.root.path]
            .iter()
            .map(|(position, _)| *position)
    });
    let clusters: BTreeMap<usize, RebuiltCluster> = positions.zip(rebuilt).collect();
    let original_files = state.drop_unchanged(&mut changes)?;
    check_changed_paths(state, plan, &changes)?;

    Ok(ProvenChanges {
        changes,
        clusters: clusters.into_values().collect(),
        original_files,
    })
}

/// Fails if a change is outside the overlay folders and the files that activate them. That would be a
/// bug in leeward.
fn check_changed_paths(
    state: &PlanContext,
    plan: &Plan,
    changes: &FileChanges,
) -> anyhow::Result<()> {
    let mut allowed: BTreeSet<RepoPath> = state.created_kustomizations.keys().cloned().collect();
    for cluster in &plan.clusters {
        let root = &cluster.cluster.id.root;
        allowed.insert(state.overlay_host(root)?.file()?.clone());
        allowed.insert(root.join("recovery")?.join(plan.incident.as_str())?);

        // A failback also removes the overlays of later incidents.
        if plan.stage == Stage::Failback {
            allowed.extend(
                state
                    .incidents_of(&cluster.cluster.id)
                    .iter()
                    .map(|merged| merged.folder.clone()),
            );
        }
    }

    let is_allowed = |path: &&RepoPath| {
        allowed.contains(path) || path.ancestors().any(|folder| allowed.contains(&folder))
    };
    match changes.keys().find(|path| !is_allowed(path)) {
        Some(path) => Err(anyhow::anyhow!(
            "internal error: `{path}` is outside of the overlay folders"
        )),
        None => Ok(()),
    }
}
