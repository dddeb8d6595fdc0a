//! Probes the storages that the clusters use or may return to. All servers are probed at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::observer::Observer;
use super::subject::OnSite;
use crate::kubernetes::KubeOptions;
use crate::model::backup::Storage;
use crate::readiness::Health;
use crate::suggestion::{Flag, Hint};
use crate::workflow::shared::integrity::{ClusterStorages, StorageKeys};
use crate::workflow::shared::probes::{Prober, map_by_server};

struct StorageProbe<'a> {
    access: &'a KubeOptions,
    site: &'a OnSite<'a>,
    storage: &'a Storage,
    writes: bool,
    /// The position of each cluster that shares the result, and its name for the storage.
    users: Vec<(usize, &'a str)>,
}

impl Observer<'_> {
    pub(super) fn prober(&self) -> Prober {
        let reads_secrets = self.snapshot.reads_secrets();
        Prober::new(
            StorageKeys::from_secrets(reads_secrets, Hint::switch(Flag::READ_SECRETS)),
            self.snapshot.request.build.timeout,
            self.clock,
            Arc::clone(&self.probes),
        )
    }
}

/// Sets the health of the clusters from position `first` on.
pub(super) fn probe_storages(observer: &mut Observer<'_>, first: usize) {
    let snapshot = observer.snapshot;
    let reads_secrets = snapshot.reads_secrets();
    let may_write = reads_secrets && !snapshot.request.is_dry_run;

    let mut probes = BTreeMap::new();
    for (index, subject) in observer.subjects.iter().enumerate().skip(first) {
        let Some(site) = &subject.site else {
            continue;
        };
        for (name, needs_write) in observer.clusters[index].storages_to_probe() {
            let storage = site.intended.storages.get(name);
            let Some(storage) = storage.filter(|storage| storage.kind() == "s3") else {
                continue;
            };

            // A probe without a key gets the same response for every cluster and bucket.
            let secret = storage.credentials_secret();
            let has_key = reads_secrets || secret.is_none();
            let writes = needs_write && may_write;
            let key = (
                storage.url_and_bucket().0,
                storage.qualified_endpoint(Some(&site.state.meta.namespace)),
                storage.verifies_tls(),
                has_key.then(|| (index, secret, storage.bucket_and_prefix().0, writes)),
            );
            let probe = probes.entry(key).or_insert_with(|| StorageProbe {
                access: &subject.access,
                site,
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
        let client = sites.connect(probe.access).ok()?;
        let cluster = ClusterStorages {
            client: &client,
            namespace: &probe.site.state.meta.namespace,
            spec: &probe.site.intended,
            cr_version: probe.site.state.version(),
        };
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
