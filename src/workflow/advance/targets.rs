//! Probes the targets of the failovers that a run is about to propose.

use std::sync::Arc;

use super::diagnosis::Diagnoser;
use super::snapshot::Snapshot;
use crate::errors::to_failure;
use crate::kubernetes::{KubeClient, KubeOptions};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::readiness::{judge_target, unchecked_target};
use crate::suggestion::{Flag, Hint};
use crate::workflow::recovery::{ClusterFindings, RehearsedCluster};
use crate::workflow::shared::integrity::{ClusterStorages, StorageKeys};
use crate::workflow::shared::probes::{Prober, map_by_server};

/// The buckets that one cluster would write to.
struct TargetProbe<'a> {
    cluster: &'a Cluster,
    access: KubeOptions,
    target: &'a str,
    storages: &'a [Storage],
}

/// Probes the target of each cluster that was read and has exactly one proven recovery.
pub(super) fn probe_all<'a>(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    clusters: impl Iterator<Item = &'a RehearsedCluster>,
) -> ClusterFindings {
    let mut probes = Vec::new();
    for RehearsedCluster {
        cluster, outages, ..
    } in clusters
    {
        if let [outage] = outages.as_slice()
            && let Ok(recovery) = &outage.outcome
            && snapshot.live(cluster).is_ok()
        {
            probes.push(TargetProbe {
                cluster,
                access: snapshot.access(cluster),
                target: &outage.target,
                storages: &recovery.storages,
            });
        }
    }

    let keys =
        StorageKeys::from_secrets(snapshot.reads_secrets(), Hint::switch(Flag::READ_SECRETS));
    let timeout = snapshot.request.build.timeout;
    let prober = Prober::new(
        keys,
        timeout,
        diagnoser.clock,
        Arc::clone(&diagnoser.probes),
    );
    let sites = snapshot.workspace.sites();
    let run = |probe: &TargetProbe<'_>| {
        let finding = match sites.connect(&probe.access) {
            Ok(mut client) => probe.run(&prober, &mut client),
            Err(error) => Some(unchecked_target(probe.target, &to_failure(&error).message)),
        };
        (probe.cluster.id.clone(), Vec::from_iter(finding))
    };
    map_by_server(&probes, |probe| probe.storages, run)
        .into_iter()
        .collect()
}

impl TargetProbe<'_> {
    /// Returns the most severe finding among the buckets.
    fn run(&self, prober: &Prober, client: &mut KubeClient) -> Option<Finding> {
        let buckets = self.storages.iter().filter(|storage| !storage.is_volume());
        let findings = buckets.filter_map(|storage| {
            // The previous probe may have used up the time for reading Secrets.
            client.restart_time_limit();
            let cluster = ClusterStorages {
                client,
                // Only clusters with a known namespace are read.
                namespace: self.cluster.id.namespace.as_deref().unwrap_or_default(),
                spec: &self.cluster.backup,
            };
            match prober.probe(cluster, storage, false) {
                Ok(probed) => judge_target(self.target, storage, &probed.log),
                Err(error) => Some(unchecked_target(self.target, &error.message)),
            }
        });
        findings.min_by_key(|finding| finding.level)
    }
}
