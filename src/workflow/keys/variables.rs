//! Resolves the variables in the locations of storages, so that a key is for the server and the
//! folders that the pods use.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use leeward_core::failure::Failure;
use leeward_core::keys::count_deployments;
use leeward_core::model::cluster::{Cluster, ClusterId};

use super::KeySettings;
use crate::state::Workspace;
use crate::state::deployment::ClusterSet;

pub(super) struct ResolvedClusters<'a> {
    pub(super) declared: Cow<'a, ClusterSet>,
    /// Why the site of a cluster with variables was not read.
    pub(super) unread: BTreeMap<ClusterId, Failure>,
}

/// Returns the clusters of the base, with the locations that only their sites show. A cluster that is
/// not read keeps its variables. So does one on several sites, because each has its own values.
pub(super) fn resolve_clusters<'a>(
    workspace: &'a Workspace,
    settings: &KeySettings,
) -> anyhow::Result<ResolvedClusters<'a>> {
    let base = workspace.base()?;
    let fleet = base.fleet()?;
    let inventory = base.inventory()?;
    let mut declared = Cow::Borrowed(base.clusters()?);
    let mut unread = BTreeMap::new();

    for flags in settings.site_flags() {
        let needs_site = |cluster: &&Cluster| {
            cluster.has_unresolved_location()
                && count_deployments(inventory, &cluster.id) == Some(1)
                && settings
                    .access_to(fleet.config(), &cluster.id, &flags)
                    .is_some()
        };
        let ids: BTreeSet<_> = declared
            .clusters
            .iter()
            .filter(needs_site)
            .map(|cluster| cluster.id.clone())
            .collect();
        if ids.is_empty() {
            continue;
        }

        let observations = workspace.sites().observe(fleet, &ids, &flags)?;
        for cluster in &mut declared.to_mut().clusters {
            match observations
                .clusters
                .get(&cluster.id)
                .map(|found| &found.state)
            {
                Some(Ok(state)) => {
                    cluster.resolve_locations(state);
                    unread.remove(&cluster.id);
                }
                Some(Err(reason)) => {
                    unread.insert(cluster.id.clone(), reason.failure.clone());
                }
                None => {}
            }
        }
    }
    Ok(ResolvedClusters { declared, unread })
}
