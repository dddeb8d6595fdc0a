//! Names every cluster that still writes to the old endpoint after the plan is merged.
//!
//! Such a cluster either was not selected, or is "unmanaged": leeward cannot change it, for example
//! because Terraform creates it. The search covers all roots (deployed folders).

use std::collections::BTreeSet;

use leeward_adapters::errors::to_failure;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::Inventory;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::plan::Plan;
use leeward_core::plan::selection::{OldStorage, UnselectedCluster};

use crate::state::unread::{UnreadReason, UnreadSource};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::base::instances::find_multiple_instances;
use crate::workflow::recovery::base::root::LoadedRoot;
use crate::workflow::recovery::selection::selected::SelectedCluster;
use crate::workflow::recovery::selection::unmanaged::manual_change_advice;

/// Returns the warnings about clusters that the plan does not cover. The clusters in `left_out` get
/// none: the selection has already warned about them, or a repair does not concern them.
pub(crate) fn find_left_behind(
    state: &PlanContext,
    selected: &[SelectedCluster],
    left_out: &[ClusterId],
    plan: &Plan,
) -> Vec<Finding> {
    let storages = selected.iter().map(|cluster| cluster.storage.as_str());
    let Some(old) = OldStorage::of_plan(plan, storages) else {
        return Vec::new();
    };

    let mut findings = Vec::new();
    let mut other_roots = read_other_roots(state, &mut findings);
    let other_clusters = other_roots.iter_mut().flat_map(|root| &mut root.clusters);
    state.resolve_other_servers(other_clusters.collect());
    let loaded_roots = state
        .roots
        .iter()
        .map(|(path, root)| (state.clusters_of(path), &root.root, &root.built));
    let roots = loaded_roots.chain(
        other_roots
            .iter()
            .map(|root| (root.clusters.as_slice(), &root.root, &root.built)),
    );

    let selected_ids = selected.iter().map(|selected_cluster| &selected_cluster.id);
    let reported: BTreeSet<&ClusterId> = selected_ids.chain(left_out).collect();
    // No Flux or Argo CD object in Git deploys these roots, so their clusters may not be running.
    let unowned: BTreeSet<_> = state
        .inventory
        .unowned_roots
        .iter()
        .map(|root| &root.path)
        .collect();

    let mut unselected = Vec::new();
    for (clusters, root, built) in roots {
        for cluster in clusters
            .iter()
            .filter(|cluster| !reported.contains(&cluster.id))
        {
            // A cluster that has the new key or settings keeps its endpoint, but is not left behind.
            let is_done = plan.action.is_in_place()
                && state.merged_overlay(&plan.incident, &cluster.id).is_some();
            if is_done || old.needs_no_repair(cluster, &state.request.repair.settings) {
                continue;
            }

            let installations = state.inventory.installations(&cluster.id.root);
            unselected.push(UnselectedCluster {
                cluster,
                instances: find_multiple_instances(cluster, root, built, installations),
                is_deployed: !unowned.contains(&cluster.id.root),
            });
        }
    }

    findings.extend(old.check_unselected(&unselected));
    findings.extend(old.check_unmanaged(&state.inventory.unmanaged, |clusters| {
        manual_change_advice(state, clusters)
    }));
    findings
}

/// Builds the roots that the run has not read, and adds findings for those that cannot be read.
fn read_other_roots(state: &PlanContext, findings: &mut Vec<Finding>) -> Vec<LoadedRoot> {
    let Inventory {
        discovery,
        unowned_roots: unowned,
        ..
    } = &*state.inventory;
    let mut roots = unowned.clone();

    if !state.has_all_roots {
        roots.extend(discovery.roots.iter().cloned());
        findings.extend(
            discovery
                .findings
                .iter()
                .filter(|finding| finding.id == ids::KUSTOMIZATION_UNREADABLE)
                .cloned(),
        );
    }

    let root_paths: BTreeSet<_> = discovery.roots.iter().map(|root| &root.path).collect();
    // A kustomization that is created for a plain folder includes the roots inside it.
    let mut loaded: BTreeSet<_> = state
        .roots
        .values()
        .flat_map(|built| &built.root.manifests)
        .collect();
    loaded.extend(state.roots.keys());

    roots.retain(|root| !loaded.contains(&root.path));
    for root in &mut roots {
        root.restrictor = state
            .request
            .restrictor_override()
            .unwrap_or(root.restrictor);
        // Leave out nested roots, whose clusters would otherwise be counted twice.
        root.manifests.retain(|path| !root_paths.contains(path));
    }

    // A builder of its own keeps these builds out of the report's `builder` field.
    let builder = state.builder.fork();
    let deployment = state.deployment;
    let results = parallel::map_on_cores(&roots, |root| {
        LoadedRoot::load(deployment, &builder, root.clone())
    });

    let mut built = Vec::new();
    for (root, result) in roots.into_iter().zip(results) {
        match result {
            Ok(root) => built.push(root),
            Err(error) => {
                let source = UnreadSource {
                    name: root.path.to_string(),
                    reason: UnreadReason::Unbuildable(to_failure(&error)),
                };
                findings.push(source.to_finding());
            }
        }
    }
    built
}
