//! A live cluster whose checks can run, because it was read and its site is connected.

use leeward_adapters::errors::to_external_failure;
use leeward_core::integrity::Unchecked;
use leeward_core::suggestion::SuggestedCommand;

use crate::state::Sites;
use crate::state::sites::{ClusterStorages, Connection, LiveCluster};

/// A cluster that was read, with a connection to its site.
pub(super) struct ReadCluster {
    pub(super) cluster: LiveCluster,
    pub(super) client: Connection,
}

impl ReadCluster {
    /// # Errors
    /// Fails if the cluster or its Backups were not read.
    pub(super) fn connect(sites: &Sites, mut cluster: LiveCluster) -> Result<Self, Unchecked> {
        if cluster.unchecked.is_empty() {
            match sites.connect(&cluster.access) {
                Ok(client) => return Ok(Self { cluster, client }),
                Err(error) => cluster.record(to_external_failure(&error)),
            }
        }

        let mut obstacle = cluster.unchecked.swap_remove(0);
        obstacle.hint.get_or_insert_with(|| {
            SuggestedCommand::kubectl("get")
                .operand("pxc,pxc-backup")
                .flag("--namespace", &cluster.namespace)
                .append(&cluster.access.to_flags())
                .into()
        });
        Err(obstacle)
    }

    /// Restarts the time limit of the client, which a slow storage may have used up.
    pub(super) fn storages(&mut self) -> ClusterStorages<'_> {
        self.client.restart_time_limit();
        self.cluster.storages(&self.client)
    }
}
