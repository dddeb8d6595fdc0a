//! Probes the storages that the clusters use or may return to. All servers are probed at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_core::model::backup::Storage;
use leeward_core::readiness::Health;

use super::observer::Observer;
use crate::state::sites::LiveCluster;
use crate::workflow::shared::integrity::StorageKeys;
use crate::workflow::shared::probes::{Prober, map_by_server};

struct StorageProbe<'a> {
    live: &'a LiveCluster,
    storage: &'a Storage,
    writes: bool,
    /// The position of each cluster that shares the result, and its name for the storage.
    users: Vec<(usize, &'a str)>,
}

impl Observer<'_> {
    pub(super) fn prober(&self) -> Prober {
        let reads_secrets = self.snapshot.reads_secrets();
        Prober::new(
            StorageKeys::new(reads_secrets, self.snapshot.request.build.timeout),
            self.clock,
            Arc::clone(&self.probes),
        )
    }
}

/// Sets the health of the clusters from position `first` on.
pub(super) fn probe_storages(observer: &mut Observer<'_>, first: usize) {
    let snapshot = observer.snapshot;
    let reads_secrets = snapshot.reads_secrets();

    let mut probes = BTreeMap::new();
    for (index, subject) in observer.subjects.iter().enumerate().skip(first) {
        let Some(live) = &subject.live else {
            continue;
        };
        for (name, needs_write) in observer.clusters[index].storages_to_probe() {
            let storage = live.intended.storages.get(name);
            let Some(storage) = storage.filter(|storage| storage.kind() == "s3") else {
                continue;
            };

            // Clusters share a probe if it has no access key, because the server then gives the
            // same response for every cluster and bucket.
            let secret = storage.credentials_secret();
            let has_key = reads_secrets || secret.is_none();
            let writes = needs_write && snapshot.may_write_probe();
            let key = (
                storage.url_and_bucket().0,
                storage.qualified_endpoint(Some(&live.namespace)),
                storage.verifies_tls(),
                has_key.then(|| (index, secret, storage.bucket_and_prefix().0, writes)),
            );
            let probe = probes.entry(key).or_insert_with(|| StorageProbe {
                live,
                storage,
                writes,
                users: Vec::new(),
            });
            probe.users.push((index, name));
        }
    }

    let probes: Vec<StorageProbe<'_>> = probes.into_values().collect();
    let (prober, sites) = (observer.prober(), snapshot.workspace.sites());
    let run = |probe: &StorageProbe<'_>| {
        let client = sites.connect(&probe.live.access).ok()?;
        let cluster = probe.live.intended_storages(&client);
        let probed = prober.probe(cluster, probe.storage, probe.writes).ok()?;
        Some(probed.health())
    };

    let results = map_by_server(&probes, |probe| [probe.storage], run);
    for (probe, health) in probes.iter().zip(results) {
        for &(index, name) in &probe.users {
            let health = health.unwrap_or(Health::NotProbed);
            observer.clusters[index]
                .health
                .insert(name.to_owned(), health);
        }
    }
}
