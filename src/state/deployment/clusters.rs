//! Reads the [`ClusterSet`] of a commit from the builds of its roots.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context as _;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::Root;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::placement::assign_sites;
use leeward_core::redact::secret_filter;

use super::cluster_set::ClusterSet;
use super::{BrokenRoot, Deployment, RootResults, cached};
use crate::state::unread::UnreadSource;

impl Deployment {
    /// Returns the checked-out branch, if it is at another commit and declares a cluster. It only
    /// improves a hint, so a branch that cannot be read counts as one without clusters.
    pub(crate) fn checked_out_branch_with_clusters(&self) -> Option<String> {
        let head = self.repository().ok()?.head(None).ok()?;
        if head.commit == self.revision.commit {
            return None;
        }

        let name = head.name.clone();
        let checked_out = Self::new(Arc::clone(&self.repository), head, self.builder.fork());
        let has_clusters = !checked_out.clusters().ok()?.clusters.is_empty();
        has_clusters.then_some(name)
    }

    /// Returns the clusters of all roots. A root that does not build is no error, and is listed in
    /// [`ClusterSet::broken_roots`].
    pub(crate) fn clusters(&self) -> anyhow::Result<&ClusterSet> {
        cached(&self.clusters, || self.build_clusters())
    }

    /// Returns the result of an earlier call of [`Self::clusters`].
    pub(crate) fn requested_clusters(&self) -> Option<&anyhow::Result<ClusterSet>> {
        self.clusters.get()
    }

    /// Returns everything in the commit that [`Self::clusters`] does not cover.
    pub(crate) fn unread_sources(&self) -> anyhow::Result<Vec<UnreadSource>> {
        let declared = self.clusters()?;
        self.list_unread(RootResults {
            config: self.config()?,
            inventory: self.inventory()?,
            broken_roots: &declared.broken_roots,
            clusters: Some(
                declared
                    .clusters
                    .iter()
                    .map(|cluster| &cluster.id)
                    .collect(),
            ),
        })
    }

    /// Returns each root that has a cluster, with its clusters or its error.
    pub(crate) fn clusters_by_root(
        &self,
    ) -> anyhow::Result<impl Iterator<Item = (&Root, anyhow::Result<Vec<Cluster>>)>> {
        let roots = &self.inventory()?.discovery.roots;
        let results = parallel::map_on_cores(roots, |root| self.load_clusters(root, &self.builder));
        if self.inventory()?.unowned_roots.is_empty() {
            secret_filter().declare_all_roots();
        }
        Ok(roots.iter().zip(results))
    }

    fn build_clusters(&self) -> anyhow::Result<ClusterSet> {
        let mut clusters = Vec::new();
        let mut broken_roots = Vec::new();
        for (root, result) in self.clusters_by_root()? {
            match result
                .with_context(|| format!("failed to read the clusters of {}", self.revision.name))
            {
                Ok(found) => clusters.extend(found),
                Err(error) => broken_roots.push(BrokenRoot {
                    root: root.clone(),
                    error,
                }),
            }
        }

        assign_sites(&mut clusters, self.config()?, None);

        let mut by_name: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (index, cluster) in clusters.iter().enumerate() {
            by_name
                .entry(cluster.id.namespaced_name())
                .or_default()
                .push(index);
        }

        let incidents = self
            .parsed_incidents()?
            .iter()
            .map(|found| found.incident.clone())
            .collect();
        let ids = clusters.iter().map(|cluster| &cluster.id);
        Ok(ClusterSet {
            unbuilt_names: self.config()?.list_unbuilt_names(ids),
            clusters,
            by_name,
            config: self.config()?.clone(),
            incidents,
            broken_roots,
        })
    }
}
