//! Decides on which site each cluster runs.

use std::collections::{BTreeMap, BTreeSet};

use super::Placement;
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::observed::ClusterState;
use crate::model::path::RepoPath;
use crate::model::server_id::SiteId;

impl Placement {
    /// Returns the placement of a cluster that was found in `context` as the object `state`.
    pub fn from_live(context: Option<&str>, cluster: &Cluster, state: &ClusterState) -> Self {
        let resolved = cluster.on_site(Some(state)).backup;
        let mut placement = Self::new(SiteId::Context(context.map(str::to_owned)));
        for (name, storage) in &cluster.backup.storages {
            if let Some(live) = resolved.storages.get(name)
                && live.endpoint() != storage.endpoint()
            {
                placement
                    .live_endpoints
                    .insert(storage.endpoint(), live.endpoint());
            }
        }
        placement
    }
}

/// Places each cluster in its context. `flag` is the value of `--context`.
///
/// One site cannot run two clusters with the same namespace and name. If two roots have them in one
/// context, that context identifies the site of neither.
pub fn assign_sites(clusters: &mut [Cluster], config: &Config, flag: Option<&str>) {
    let mut roots_by_name: BTreeMap<_, Vec<RepoPath>> = BTreeMap::new();
    for Cluster { id, .. } in clusters.iter() {
        let key = (config.resolve_context(id, flag), id.namespaced_name());
        roots_by_name.entry(key).or_default().push(id.root.clone());
    }
    let clashing_roots: BTreeSet<RepoPath> = roots_by_name
        .into_values()
        .filter(|roots| roots.len() > 1)
        .flatten()
        .collect();

    for cluster in clusters {
        let id = &cluster.id;
        let site = if clashing_roots.contains(&id.root) && config.own_context(id).is_none() {
            SiteId::Root(id.root.clone())
        } else {
            SiteId::Context(config.resolve_context(id, flag).map(str::to_owned))
        };
        cluster.set_placement(Placement::new(site));
    }
}

/// Returns those of `clusters` that run in one of the `contexts`, or all if none does.
pub fn prefer_contexts<'a>(
    clusters: &[&'a Cluster],
    contexts: &[impl AsRef<str>],
) -> Vec<&'a Cluster> {
    let mut selected = clusters.to_vec();
    selected.retain(|cluster| match &cluster.placement().site {
        SiteId::Context(Some(own)) => contexts.iter().any(|context| context.as_ref() == own),
        SiteId::Context(None) | SiteId::Root(_) => false,
    });

    if selected.is_empty() {
        clusters.to_vec()
    } else {
        selected
    }
}
