//! Finds the live clusters of every site, and runs a task for each, for `diagnose` and `backups`.
//!
//! A site is a kubeconfig context: the one in `--context`, or else those in `leeward.yaml`. Sites
//! are independent, so one that cannot be read does not stop the others.

mod site;
mod unmanaged;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::threads::parallel;
use leeward_core::failure::refused;
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::placement::Placement;
use leeward_core::report::ClusterRow;

use super::ConnectedCluster;
use super::cluster_lookup::{NamespacedName, cluster_hint};
use crate::state::Sites;
use crate::state::deployment::SurveyedFleet;
use crate::state::unread::{UnreadReason, UnreadSource, live_cluster_keys};
use site::{FoundCluster, GitIndex, Site};
pub(crate) use unmanaged::{ListedCluster, SiteListing, UnlistedSite};

/// The most connections to one API server.
const CONNECTIONS_PER_SITE: usize = 4;

pub(crate) struct AllClusters {
    connections: Sites,
    fleet: Arc<Fleet>,
    sites: Vec<Site>,
    /// Remarks for the user, such as that Git was not read.
    pub(crate) notes: Vec<String>,
}

/// The result of a task for one cluster.
pub(crate) struct Visited<T> {
    pub(crate) row: ClusterRow,
    /// The matching cluster of the repository, if there is exactly one.
    pub(crate) id: Option<ClusterId>,
    /// `None` if the row has an error.
    pub(crate) value: Option<T>,
}

impl AllClusters {
    /// Lists the clusters of each site.
    ///
    /// # Errors
    /// Fails if there is only one site, and nothing is known about its clusters.
    pub(crate) fn find(
        connections: &Sites,
        surveyed: SurveyedFleet,
        flags: &KubeOptions,
    ) -> anyhow::Result<Self> {
        let SurveyedFleet { fleet, mut unread } = surveyed;
        let mut all = Self::list(connections, &fleet, flags);
        unread.retain(|source| !all.resolves_key(source, flags));
        // A live cluster that Git lacks may come from a remote that was not fetched.
        let has_undeclared = all.undeclared().any(|(_, names)| !names.is_empty());
        let failed = unread.iter().filter(|source| match source.reason {
            UnreadReason::Remote(_) => has_undeclared,
            _ => source.failure().is_some(),
        });
        all.notes
            .extend(failed.map(|source| source.to_finding().message));

        if let [site] = all.sites.as_mut_slice() {
            if site.clusters.len() <= 1
                && let Some(error) = site.take_error()
            {
                return Err(error);
            }
            if site.clusters.is_empty() {
                return Err(refused("there is no cluster").hint(cluster_hint()).into());
            }
        }
        Ok(all)
    }

    /// Lists the clusters on the sites of `fleet`. [`Self::unread_sites`] has the errors.
    pub(crate) fn list(connections: &Sites, fleet: &Arc<Fleet>, flags: &KubeOptions) -> Self {
        let contexts = group_by_context(fleet.config(), &fleet.clusters().collect(), flags);
        Self::list_contexts(connections, Arc::clone(fleet), contexts, flags)
    }

    fn list_contexts(
        connections: &Sites,
        fleet: Arc<Fleet>,
        contexts: BTreeMap<Option<String>, Vec<&ClusterId>>,
        flags: &KubeOptions,
    ) -> Self {
        let index = GitIndex::new(&fleet);
        let contexts = Vec::from_iter(contexts);
        let mut sites = parallel::map(&contexts, |(context, expected)| {
            let access = KubeOptions {
                context: context.clone(),
                ..flags.clone()
            };
            Site::read(connections, &index, access, expected)
        });

        Self {
            connections: connections.clone(),
            fleet,
            notes: sites
                .iter_mut()
                .filter_map(|site| site.note.take())
                .collect(),
            sites,
        }
    }

    /// Returns whether `source` is a key of `leeward.yaml` that needs no report.
    pub(crate) fn resolves_key(&self, source: &UnreadSource, flags: &KubeOptions) -> bool {
        let live = self.undeclared().flat_map(|(access, names)| {
            let names = names.into_iter();
            names.map(move |found| (access, format!("{}/{}", found.namespace, found.name)))
        });
        source.is_resolved_key(self.fleet.config(), flags, live)
    }

    /// Returns the sites whose clusters could not be listed.
    pub(crate) fn unread_sites(&self) -> impl Iterator<Item = UnreadSource> {
        self.sites.iter().filter_map(Site::to_unread)
    }

    /// Returns the access to each site, with its live clusters that are not in Git.
    pub(crate) fn undeclared(&self) -> impl Iterator<Item = (&KubeOptions, Vec<NamespacedName>)> {
        self.sites.iter().map(|site| {
            let undeclared = site.clusters.iter().filter(|cluster| cluster.id.is_none());
            let names = undeclared.map(|cluster| NamespacedName {
                namespace: cluster.namespace.clone(),
                name: cluster.name.clone(),
            });
            (&site.access, names.collect())
        })
    }

    /// Connects to the cluster if there is only one site, and it runs only one.
    pub(crate) fn connect_if_only(&self) -> anyhow::Result<Option<ConnectedCluster>> {
        let [site] = self.sites.as_slice() else {
            return Ok(None);
        };
        let mut found = (site.clusters.iter()).filter(|cluster| cluster.failure.is_none());
        let cluster = match (found.next(), found.next(), site.clusters.as_slice()) {
            (Some(only), None, _) => only,
            (
                None,
                _,
                [
                    FoundCluster {
                        failure: Some(failure),
                        ..
                    },
                ],
            ) => {
                return Err(failure.clone().into());
            }
            _ => return Ok(None),
        };
        Ok(Some(self.connect(site, cluster)?))
    }

    /// Returns the `declared` clusters, each placed on the site where it was found.
    pub(crate) fn place(&self, declared: &[Cluster]) -> BTreeMap<ClusterId, Cluster> {
        let mut placed: BTreeMap<ClusterId, Cluster> = declared
            .iter()
            .map(|cluster| (cluster.id.clone(), cluster.clone()))
            .collect();

        for site in &self.sites {
            for found in &site.clusters {
                if let Some(state) = &found.state
                    && let Some(cluster) = found.id.as_ref().and_then(|id| placed.get_mut(id))
                {
                    let context = site.access.context.as_deref();
                    cluster.set_placement(Placement::from_live(context, cluster, state));
                }
            }
        }
        placed
    }

    /// Returns the storage names of all cluster objects that were read.
    pub(crate) fn storage_names(&self) -> impl Iterator<Item = &String> {
        let clusters = self.sites.iter().flat_map(|site| &site.clusters);
        clusters.flat_map(|cluster| cluster.storages.iter().flatten())
    }

    /// Leaves out the clusters that are known not to have `storage`.
    pub(crate) fn retain_with_storage(&mut self, storage: &str) {
        for site in &mut self.sites {
            site.clusters.retain(|cluster| {
                (cluster.storages.as_ref())
                    .is_none_or(|names| names.iter().any(|name| name == storage))
            });
        }
    }

    /// Runs `task` for each cluster, in parallel, and returns the results sorted by site and name.
    ///
    /// The task gets the cluster, its value of `--cluster`, and the access to its site. Each call
    /// has the full time limit of that access.
    pub(crate) fn visit<T: Send>(
        &self,
        task: impl Fn(&mut ConnectedCluster, &str, &KubeOptions) -> anyhow::Result<T> + Sync,
    ) -> Vec<Visited<T>> {
        let mut batches: Vec<(&Site, &[FoundCluster])> = Vec::new();
        for site in &self.sites {
            let size = site.clusters.len().div_ceil(CONNECTIONS_PER_SITE).max(1);
            batches.extend(site.clusters.chunks(size).map(|clusters| (site, clusters)));
            if site.clusters.is_empty() && site.error.is_some() {
                batches.push((site, &[]));
            }
        }

        let results = parallel::map(&batches, |&(site, clusters)| {
            if clusters.is_empty() {
                let row = site.row(None, site.error.as_ref().map(to_external_failure));
                return vec![Visited {
                    row,
                    id: None,
                    value: None,
                }];
            }

            let run = |cluster: &FoundCluster| {
                if let Some(failure) = &cluster.failure {
                    return Err(failure.clone().into());
                }
                task(
                    &mut self.connect(site, cluster)?,
                    &cluster.selector,
                    &site.access,
                )
            };
            let visit_one = |cluster: &FoundCluster| {
                let result = run(cluster);
                Visited {
                    row: site.row(
                        Some(cluster),
                        result.as_ref().err().map(to_external_failure),
                    ),
                    id: cluster.id.clone(),
                    value: result.ok(),
                }
            };
            clusters.iter().map(visit_one).collect()
        });
        results.into_iter().flatten().collect()
    }

    fn connect(&self, site: &Site, cluster: &FoundCluster) -> anyhow::Result<ConnectedCluster> {
        Ok(ConnectedCluster {
            client: self.connections.connect(&site.access)?,
            namespace: cluster.namespace.clone(),
            name: cluster.name.clone(),
            fleet: Arc::clone(&self.fleet),
            id: cluster.id.clone(),
            identity_note: None,
        })
    }
}

/// Returns the contexts to read, each with the clusters that `leeward.yaml` places there. `None` is
/// the current context, which is read if a cluster has no configured one.
fn group_by_context<'a>(
    config: &Config,
    ids: &BTreeSet<&'a ClusterId>,
    flags: &KubeOptions,
) -> BTreeMap<Option<String>, Vec<&'a ClusterId>> {
    let mut contexts: BTreeMap<Option<String>, Vec<&ClusterId>> = BTreeMap::new();
    for &id in ids {
        let context = config.context(id);
        let expected = contexts.entry(context.map(str::to_owned)).or_default();
        expected.extend(context.map(|_| id));
    }

    // A site may run only clusters that were not read from Git.
    for (_, context) in live_cluster_keys(config) {
        contexts.entry(Some(context.to_owned())).or_default();
    }
    for key in config.unmatched_context_keys(ids.iter().copied()) {
        contexts
            .entry(config.clusters[key].context.clone())
            .or_default();
    }
    if ids.is_empty() && config.context.is_some() {
        contexts.entry(config.context.clone()).or_default();
    }

    if flags.context.is_some() || contexts.is_empty() {
        let expected = contexts.remove(&flags.context).unwrap_or_default();
        return [(flags.context.clone(), expected)].into();
    }
    if contexts.len() > 1 && contexts.contains_key(&None) {
        let current = flags.current_context();
        if current.is_some() && contexts.contains_key(&current) {
            contexts.remove(&None);
        }
    }
    contexts
}
