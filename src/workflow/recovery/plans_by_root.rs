//! Groups the plans of clusters by their root, which is edited and built as a whole.

use std::collections::BTreeMap;

use leeward_core::model::path::RepoPath;
use leeward_core::plan::{ClusterPlan, Plan};

/// Groups the cluster plans by root, each with its index in `plan.clusters`.
pub(super) fn group_by_root(plan: &Plan) -> BTreeMap<&RepoPath, Vec<(usize, &ClusterPlan)>> {
    let mut roots: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, plan) in plan.clusters.iter().enumerate() {
        roots
            .entry(&plan.cluster.id.root)
            .or_default()
            .push((index, plan));
    }
    roots
}
