//! Lists the folders and files whose clusters cannot be rehearsed, so that a check does not pass by
//! leaving them out.

use crate::discovery::ClusterOrigin;
use crate::failure::Failure;
use crate::model::path::RepoPath;
use crate::workflow::recovery::base::BaseState;

pub(crate) struct UnreadSource {
    pub path: RepoPath,
    pub reason: UnreadReason,
}

pub(crate) enum UnreadReason {
    /// The root does not build.
    Unbuildable(Failure),
    /// A tool that leeward cannot evaluate creates the clusters. The text describes them.
    Unmanaged(String),
}

/// Returns nothing if the request names its clusters.
pub(super) fn find(state: &BaseState) -> Vec<UnreadSource> {
    if !state.request.selection.clusters.is_empty() {
        return Vec::new();
    }

    let roots = state.broken_roots.iter().map(|broken| UnreadSource {
        path: broken.root.path.clone(),
        reason: if state.uses_charts(broken) {
            UnreadReason::Unmanaged(format!("the `helmCharts` of `{}`", broken.root.path))
        } else {
            UnreadReason::Unbuildable(broken.failure())
        },
    });
    let folders = state
        .unreadable_roots
        .iter()
        .map(|(path, failure)| UnreadSource {
            path: path.clone(),
            reason: UnreadReason::Unbuildable(failure.clone()),
        });
    // Nothing deploys an unreferenced manifest.
    let unmanaged = state.inventory.unmanaged.iter();
    let files = unmanaged
        .filter(|cluster| cluster.origin != ClusterOrigin::Manifest)
        .map(|cluster| UnreadSource {
            path: cluster.file.clone(),
            reason: UnreadReason::Unmanaged(cluster.to_string()),
        });

    roots.chain(folders).chain(files).collect()
}
