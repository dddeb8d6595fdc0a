//! Lists the folders, files and settings whose clusters cannot be rehearsed, so that a check does not
//! pass by leaving them out.

use std::collections::BTreeSet;

use memchr::memmem;

use crate::builder::Extent;
use crate::discovery::{self, ClusterOrigin, Root, UnmanagedCluster};
use crate::failure::Failure;
use crate::kustomize::restrict::Restrictor;
use crate::model::object::PXC_KIND;
use crate::model::selector::Selector;
use crate::workflow::errors::to_failure;
use crate::workflow::recovery::base::BaseState;

/// The warnings of discovery that an [`UnreadSource`] replaces.
pub(super) const REPLACED_FINDINGS: [&str; 3] = [
    "context-ignored",
    "kustomization-unreadable",
    "root-left-out",
];

pub(crate) struct UnreadSource {
    /// A path, or a key under `clusters` in `leeward.yaml`.
    pub name: String,
    pub reason: UnreadReason,
}

pub(crate) enum UnreadReason {
    /// The root does not build.
    Unbuildable(Failure),
    /// The root uses `helmCharts`, which leeward does not render.
    HelmCharts,
    /// No Flux or Argo CD object of the repository deploys the root.
    Unowned,
    /// leeward cannot change the input of the tool that creates the cluster.
    Unmanaged(Box<UnmanagedCluster>),
    /// `leeward.yaml` has a context for a cluster that no root builds.
    Missing,
}

/// Returns nothing if the request names its clusters.
pub(super) fn find(state: &BaseState) -> Vec<UnreadSource> {
    let mut sources = Vec::new();
    if !state.request.selection.clusters.is_empty() {
        return sources;
    }
    let mut record = |name: String, reason| sources.push(UnreadSource { name, reason });

    for broken in &state.broken_roots {
        let reason = if state.uses_charts(broken) {
            UnreadReason::HelmCharts
        } else {
            UnreadReason::Unbuildable(broken.failure())
        };
        record(broken.root.path.to_string(), reason);
    }
    for (path, failure) in &state.unreadable_roots {
        record(path.to_string(), UnreadReason::Unbuildable(failure.clone()));
    }
    for root in &state.inventory.unowned_roots {
        record(root.path.to_string(), UnreadReason::Unowned);
    }
    for cluster in &state.inventory.unmanaged {
        // Nothing deploys an unreferenced manifest.
        if cluster.origin != ClusterOrigin::Manifest {
            record(
                cluster.file.to_string(),
                UnreadReason::Unmanaged(Box::new(cluster.clone())),
            );
        }
    }

    add_roots_with_unread_base(state, &mut sources);
    add_missing_clusters(state, &mut sources);
    sources
}

/// Discovery follows a cluster's manifest up to its roots, so it misses a root whose reference to
/// that manifest is mistyped or remote. Such a root can still be recognised by its patches.
fn add_roots_with_unread_base(state: &BaseState, sources: &mut Vec<UnreadSource>) {
    let listed = names(sources);
    let mentions_cluster = |root: &Root| {
        let file = root.kustomization.as_ref();
        file.and_then(|file| discovery::read_build_input(state.files, file).ok())
            .is_some_and(|text| memmem::find(&text, PXC_KIND.as_bytes()).is_some())
    };

    for root in &state.deployed_roots {
        let name = root.path.to_string();
        if !state.roots.contains_key(&root.path)
            && !listed.contains(&name)
            && mentions_cluster(root)
            && let Err(error) =
                state
                    .builder
                    .build(state.files, &root.path, Restrictor::None, Extent::Whole)
        {
            let reason = UnreadReason::Unbuildable(to_failure(&error));
            sources.push(UnreadSource { name, reason });
        }
    }
}

fn add_missing_clusters(state: &BaseState, sources: &mut Vec<UnreadSource>) {
    let listed = names(sources);
    let may_be_listed = |key: &str| match Selector::new(key).root {
        Some(root) => listed.contains(root),
        None => !listed.is_empty(),
    };

    let ids = state.clusters.iter().map(|cluster| &cluster.id);
    for key in state
        .config
        .unmatched_context_keys(ids)
        .filter(|key| !may_be_listed(key))
    {
        sources.push(UnreadSource {
            name: key.to_owned(),
            reason: UnreadReason::Missing,
        });
    }
}

fn names(sources: &[UnreadSource]) -> BTreeSet<String> {
    sources.iter().map(|source| source.name.clone()).collect()
}
