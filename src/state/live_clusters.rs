//! Combines what a site shows about a cluster with what Git declares. Every command gets its
//! [`LiveCluster`] here, so that none lacks the operator's version or the intended settings.

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::integrity::RestoreVersions;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::observed::{BackupObject, ClusterState};
use leeward_core::model::version::VersionRules;

use super::Workspace;
use super::sites::{BackupCache, ConnectedCluster, LiveCluster, Observation};

/// What the caller knows about a live cluster from Git.
#[derive(Clone, Copy)]
pub(crate) enum Declared<'a> {
    /// Git does not have the cluster, or says nothing reliable about it.
    Unknown,
    /// Git has the cluster, but its root was not built.
    Named(&'a ClusterId),
    Built(&'a Cluster),
    /// The cluster was built, and a plan has resolved its versions.
    Planned(&'a Cluster, VersionRules),
}

impl<'a> From<Option<&'a ClusterId>> for Declared<'a> {
    fn from(id: Option<&'a ClusterId>) -> Self {
        id.map_or(Self::Unknown, Self::Named)
    }
}

impl Workspace {
    /// Reads a cluster and its Backups. `flags` are those that selected it.
    pub(crate) fn read_cluster(
        &self,
        connected: &ConnectedCluster,
        flags: &KubeOptions,
        lists: &BackupCache,
    ) -> anyhow::Result<LiveCluster> {
        let ConnectedCluster {
            client,
            namespace,
            name,
            id,
            ..
        } = connected;
        // Another site can have a cluster of this name, so never rely on the current context.
        let access = KubeOptions {
            context: client.context().map(str::to_owned),
            ..flags.clone()
        };

        let mut cluster = lists.read_cluster(client, access, namespace, name)?;
        cluster.selector = connected.qualified_name().unwrap_or(cluster.selector);
        Ok(self.complete(cluster, id.as_ref().into()))
    }

    /// Returns a cluster whose objects were read. `backups` may include those of other clusters.
    pub(crate) fn live_cluster(
        &self,
        declared: Declared<'_>,
        access: KubeOptions,
        state: &ClusterState,
        backups: &[BackupObject],
    ) -> LiveCluster {
        self.complete(LiveCluster::new(access, state, backups), declared)
    }

    /// Returns a cluster of Git as its site has shown it. A failed read is in `unchecked`.
    pub(crate) fn observed_cluster(
        &self,
        id: &ClusterId,
        declared: Declared<'_>,
        access: KubeOptions,
        observation: &Observation,
    ) -> LiveCluster {
        self.complete(
            LiveCluster::from_observation(id, observation, access),
            declared,
        )
    }

    fn complete(&self, mut live: LiveCluster, declared: Declared<'_>) -> LiveCluster {
        let (id, built, planned) = match declared {
            Declared::Unknown => return live,
            Declared::Named(id) => (id, None, RestoreVersions::default()),
            Declared::Built(cluster) => (&cluster.id, Some(cluster), RestoreVersions::default()),
            Declared::Planned(cluster, rules) => (
                &cluster.id,
                Some(cluster),
                RestoreVersions::from_rules(rules),
            ),
        };

        if let Some(cluster) = built {
            live.intended = cluster.backup_on_site(&live.spec);
        }
        live.versions = RestoreVersions {
            operator: planned.operator.or_else(|| self.operator_version(id)),
            cr_version: live.versions.cr_version.or(planned.cr_version),
        };
        live
    }
}
