//! Probes the targets of the failovers that a run is about to propose.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::diagnosis::Diagnoser;
use super::snapshot::Snapshot;
use crate::errors::to_failure;
use crate::kubernetes::{KubeClient, KubeOptions};
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::readiness::{
    OutageRehearsal, check_target_choice, judge_target, judge_volume_target, unchecked_target,
};
use crate::suggestion::{Flag, Hint};
use crate::workflow::recovery::RehearsedCluster;
use crate::workflow::shared::integrity::{ClusterStorages, StorageKeys};
use crate::workflow::shared::probes::{Prober, list_storage_classes, map_by_server};

/// The most severe finding of each probe, by cluster and target.
pub(super) type ProbeFindings = BTreeMap<(ClusterId, String), Finding>;

/// The storages that one cluster would write to.
struct TargetProbe<'a> {
    cluster: &'a Cluster,
    access: KubeOptions,
    target: &'a str,
    storages: &'a [Storage],
}

/// Probes the target of each proven recovery, unless the cluster was not read or a person has to
/// choose. All probes run at once, so that servers that hang cost only one timeout.
pub(super) fn probe_all<'a>(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    clusters: impl Iterator<Item = &'a RehearsedCluster>,
) -> ProbeFindings {
    let config = snapshot.config();
    let mut probes = Vec::new();
    for RehearsedCluster {
        cluster, outages, ..
    } in clusters
    {
        if snapshot.live(cluster).is_err() || check_target_choice(config, outages).is_some() {
            continue;
        }
        probes.extend(list_probes(cluster, &snapshot.access(cluster), outages));
    }
    run_probes(snapshot, diagnoser, &probes)
}

/// Probes the targets of a cluster whose site does not follow from Git.
pub(super) fn probe_one(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    cluster: &Cluster,
    access: &KubeOptions,
    outages: &[OutageRehearsal],
) -> ProbeFindings {
    run_probes(snapshot, diagnoser, &list_probes(cluster, access, outages))
}

fn list_probes<'a>(
    cluster: &'a Cluster,
    access: &KubeOptions,
    outages: &'a [OutageRehearsal],
) -> Vec<TargetProbe<'a>> {
    let mut probes = Vec::new();
    for outage in outages {
        let Ok(recovery) = &outage.outcome else {
            continue;
        };
        // A claim can also bind without a `StorageClass`, so the only target is worth a try.
        if outages.len() == 1 && recovery.storages.iter().any(Storage::is_volume) {
            continue;
        }

        probes.push(TargetProbe {
            cluster,
            access: access.clone(),
            target: &outage.target,
            storages: &recovery.storages,
        });
    }
    probes
}

fn run_probes(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    probes: &[TargetProbe<'_>],
) -> ProbeFindings {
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
        Some((
            (probe.cluster.id.clone(), probe.target.to_owned()),
            finding?,
        ))
    };
    map_by_server(probes, |probe| probe.storages, run)
        .into_iter()
        .flatten()
        .collect()
}

impl TargetProbe<'_> {
    /// Returns the most severe finding among the storages.
    fn run(&self, prober: &Prober, client: &mut KubeClient) -> Option<Finding> {
        let findings = self.storages.iter().filter_map(|storage| {
            // The previous probe may have used up the time for reading Secrets.
            client.restart_time_limit();
            if storage.is_volume() {
                return match list_storage_classes(client) {
                    Ok(classes) => judge_volume_target(self.target, storage, &classes),
                    Err(error) => Some(unchecked_target(self.target, &error.message)),
                };
            }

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
