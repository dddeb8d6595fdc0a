//! Reads the live clusters that leeward cannot change in Git, for `check` and `advance`.

use std::collections::BTreeSet;
use std::sync::Arc;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::threads::parallel;
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::live::RequestError;
use leeward_core::model::observed::{BackupObject, ClusterState, NamespaceBackups};

use super::site::{FoundCluster, Site};
use super::{AllClusters, group_by_context};
use crate::state::Sites;
use crate::state::sites::cluster_lookup::read_with_backups;
use crate::state::unread::{UnreadSource, live_cluster_keys};

/// The result of listing the sites.
#[derive(Default)]
pub(crate) struct SiteListing {
    pub(crate) clusters: Vec<ListedCluster>,
    pub(crate) unlisted: Vec<UnlistedSite>,
    /// The contexts whose API servers have answered, even if they forbid the list.
    pub(crate) reached_contexts: Vec<Option<String>>,
    /// Remarks about the namespaces that were not listed, and the named clusters that are absent.
    pub(crate) notes: Vec<String>,
    /// Whether all namespaces of all known sites were listed.
    pub(crate) is_complete: bool,
}

pub(crate) struct ListedCluster {
    pub(crate) access: KubeOptions,
    /// The kubeconfig context, also if it is the current one.
    pub(crate) context: Option<String>,
    pub(crate) state: ClusterState,
    pub(crate) backups: Result<Vec<BackupObject>, RequestError>,
    /// The clusters in Git that this live cluster may be. Either nothing deploys them, or leeward
    /// reads them from another site.
    pub(crate) candidates: Vec<ClusterId>,
}

pub(crate) struct UnlistedSite {
    pub(crate) context: Option<String>,
    pub(crate) source: UnreadSource,
    pub(crate) is_forbidden: bool,
    /// Whether Git has a cluster that is read from this site.
    pub(crate) has_managed_clusters: bool,
}

impl SiteListing {
    /// Lists each site except those in `skipped`, and leaves out the `managed` clusters.
    pub(crate) fn read(
        connections: &Sites,
        fleet: &Arc<Fleet>,
        managed: &BTreeSet<&ClusterId>,
        flags: &KubeOptions,
        skipped: &BTreeSet<Option<String>>,
    ) -> anyhow::Result<Self> {
        let config = fleet.config();
        let mut contexts = group_by_context(config, managed, flags);
        contexts.retain(|context, _| !skipped.contains(context));
        let own_contexts = config.clusters.values().map(|entry| &entry.context);
        let has_all_sites = skipped.is_empty()
            && own_contexts
                .filter(|context| context.is_some())
                .all(|context| contexts.contains_key(context));
        let all = AllClusters::list_contexts(connections, Arc::clone(fleet), contexts, flags);

        let current_context = flags.current_context();
        let is_managed = |site: &Site, cluster: &FoundCluster| {
            // A cluster with its own context in `leeward.yaml` always counts as read here. If that
            // context is wrong, the result for that cluster reports the error.
            let is_read_here = |id: &ClusterId| {
                let context = config.resolve_context(id, flags.context.as_deref());
                all.sites.len() == 1
                    || config.own_context(id).is_some()
                    || context.or(current_context.as_deref()) == site.context.as_deref()
            };
            let mut candidates = cluster.candidates.iter();
            candidates.any(|id| managed.contains(id) && is_read_here(id))
        };
        let mut selected = select_unmanaged(&all.sites, is_managed);
        for (_, clusters) in &mut selected {
            clusters.retain(|cluster| config.watches(&cluster.namespace, &cluster.name));
        }
        let by_site = parallel::map(&selected, |(site, clusters)| {
            read_backups(connections, site, clusters)
        });

        let mut listing = Self::default();
        for (site, clusters) in all.sites.iter().zip(by_site) {
            listing.clusters.extend(clusters?);
            if site.error.is_none() || site.is_forbidden() {
                listing.reached_contexts.push(site.access.context.clone());
            }
            listing
                .unlisted
                .extend(site.to_unread().map(|source| UnlistedSite {
                    context: site.access.context.clone(),
                    source,
                    is_forbidden: site.is_forbidden(),
                    has_managed_clusters: managed.iter().any(|id| {
                        config.resolve_context(id, flags.context.as_deref())
                            == site.access.context.as_deref()
                    }),
                }));
        }
        listing.is_complete = has_all_sites
            && config.not_watched.is_empty()
            && listing.unlisted.is_empty()
            && all.notes.is_empty();
        listing.notes = all.notes;
        listing.notes.extend(describe_absent(config, &all.sites));
        Ok(listing)
    }
}

/// Describes each cluster that `leeward.yaml` names and that its site does not list.
fn describe_absent(config: &Config, sites: &[Site]) -> Vec<String> {
    let mut notes = Vec::new();
    for (key, context) in live_cluster_keys(config) {
        let is_named = |cluster: &FoundCluster| {
            key.namespace == Some(cluster.namespace.as_str()) && key.name == cluster.name
        };
        let site = sites
            .iter()
            .find(|site| site.access.context.as_deref() == Some(context));
        if site.is_some_and(|site| site.error.is_none() && !site.clusters.iter().any(is_named)) {
            let (name, context) = (key.without_root.escape_debug(), context.escape_debug());
            notes.push(format!(
                "`{name}` in leeward.yaml was not found in context {context}"
            ));
        }
    }
    notes
}

/// Returns the unmanaged clusters of each site. Two contexts can lead to one API server, so each
/// object counts only once.
fn select_unmanaged(
    sites: &[Site],
    is_managed: impl Fn(&Site, &FoundCluster) -> bool,
) -> Vec<(&Site, Vec<&FoundCluster>)> {
    let mut seen = BTreeSet::new();
    let mut selected = Vec::new();
    for site in sites {
        let (managed, others): (Vec<_>, Vec<_>) = site
            .clusters
            .iter()
            .partition(|cluster| is_managed(site, cluster));
        seen.extend(managed.into_iter().filter_map(object_key));
        selected.push((site, others));
    }
    for (_, clusters) in &mut selected {
        clusters.retain(|cluster| object_key(cluster).is_none_or(|key| seen.insert(key)));
    }
    selected
}

fn object_key(cluster: &FoundCluster) -> Option<[&str; 3]> {
    let uid = cluster.state.as_ref()?.value["metadata"]["uid"].as_str()?;
    Some([&cluster.namespace, &cluster.name, uid])
}

/// Lists the Backups of `clusters`, with one request for each namespace.
fn read_backups(
    connections: &Sites,
    site: &Site,
    clusters: &[&FoundCluster],
) -> anyhow::Result<Vec<ListedCluster>> {
    let selected: Vec<(&FoundCluster, &ClusterState)> = clusters
        .iter()
        .copied()
        .filter_map(|cluster| Some((cluster, cluster.state.as_ref()?)))
        .collect();
    if selected.is_empty() {
        return Ok(Vec::new());
    }

    let client = connections.connect(&site.access)?;
    let namespaces = selected.iter().map(|(found, _)| found.namespace.as_str());
    let (_, by_namespace) = read_with_backups(&client, &[], namespaces, NamespaceBackups::parse);

    let clusters = selected.into_iter().map(|(found, state)| ListedCluster {
        access: site.access.clone(),
        context: site.context.clone(),
        state: state.clone(),
        backups: match &by_namespace[found.namespace.as_str()] {
            Ok(backups) => Ok(backups.of_cluster(&found.name, &state.cr_version)),
            Err(error) => Err(error.clone()),
        },
        candidates: found.candidates.clone(),
    });
    Ok(clusters.collect())
}
