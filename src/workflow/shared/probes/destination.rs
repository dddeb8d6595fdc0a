//! Tests a destination: its server, bucket and key, or its `StorageClass`.

use leeward_adapters::errors::to_failure;
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::Finding;
use leeward_core::model::live::ErrorReason;
use leeward_core::plan::destination::Destination;
use leeward_core::readiness::{
    judge_target, judge_volume_target, unchecked_target, untested_target, worst_target_result,
};

use super::Prober;
use crate::state::Sites;
use crate::state::sites::LiveCluster;

/// The storages that one cluster would write to.
pub(crate) struct DestinationTest<'a> {
    pub(crate) cluster: &'a Cluster,
    /// The live cluster, whose Secrets have the keys. With `None`, only keys from a file are used.
    pub(crate) live: Option<&'a LiveCluster>,
    pub(crate) destinations: Vec<Destination<'a>>,
    /// Whether a test object is written. Only that finds a full storage or a key that can only read.
    pub(crate) writes: bool,
}

impl DestinationTest<'_> {
    pub(crate) fn storages(&self) -> impl Iterator<Item = &Storage> {
        self.destinations
            .iter()
            .map(|destination| destination.storage)
    }

    /// Returns the worst result among the storages, or `None` if there are none.
    pub(crate) fn run(&self, prober: &Prober, sites: &Sites) -> Option<Finding> {
        worst_target_result(
            self.destinations
                .iter()
                .map(|destination| self.test(destination, prober, sites)),
        )
    }

    fn test(&self, destination: &Destination<'_>, prober: &Prober, sites: &Sites) -> Finding {
        let name = destination.name;
        let Some(storage) = destination.resolve(self.cluster, self.live.map(|live| &live.spec))
        else {
            return untested_target(name, "one of its settings has an unknown value");
        };
        // Each storage gets the full time limit for reading its Secret.
        let client = match self
            .live
            .map(|live| sites.connect(&live.access))
            .transpose()
        {
            Ok(client) => client,
            Err(error) => return unchecked_target(name, &to_failure(&error).message),
        };

        if storage.is_volume() {
            return match client
                .map(|client| prober.storage_classes(&client))
                .as_deref()
            {
                Some(Ok(classes)) => judge_volume_target(name, &storage, classes),
                Some(Err(error)) => unchecked_target(name, &error.message),
                None => untested_target(name, "no site was read"),
            };
        }

        let cluster = self
            .live
            .zip(client.as_deref())
            .map(|(live, client)| live.storages(client));
        match prober.probe(cluster, &storage, self.writes) {
            // Pass the storage as Git has it, because messages quote it and a resolved setting may
            // come from a Secret.
            Ok(probed) => judge_target(
                name,
                destination.storage,
                &probed.log,
                probed.describe_key(prober.keys.reads_secrets),
            ),
            Err(error) if error.reason == ErrorReason::NotModelled => {
                untested_target(name, &error.message)
            }
            Err(error) => unchecked_target(name, &error.message),
        }
    }
}
