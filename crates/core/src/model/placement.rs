//! Where a cluster runs, which decides the [`ServerId`] of each of its endpoints.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use super::backup::{BackupSpec, Storage};
use super::cluster::Cluster;
use super::config::Config;
use super::location::is_recorded_endpoint;
use super::location_template::has_variable;
use super::observed::ClusterState;
use super::path::RepoPath;
use super::server_id::{ServerId, SiteId};
use super::substitution::find_variable;

/// The fields of an S3 storage that say where its objects are.
pub(crate) const LOCATION_FIELDS: [&str; 4] = ["endpointUrl", "region", "bucket", "prefix"];

/// The site of a cluster, and the addresses that only its live object shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placement {
    pub site: SiteId,
    /// By the endpoint in Git, which is also the one that an incident records.
    live_endpoints: BTreeMap<String, String>,
}

impl Placement {
    /// Returns the placement of a cluster that was not read.
    pub fn new(site: SiteId) -> Self {
        Self {
            site,
            live_endpoints: BTreeMap::new(),
        }
    }

    /// Returns the placement of a cluster that was found in `context` as the object `state`.
    pub fn from_live(context: Option<&str>, cluster: &Cluster, state: &ClusterState) -> Self {
        let resolved = cluster.on_site(Some(state)).backup;
        let mut placement = Self::new(SiteId::Context(context.map(str::to_owned)));
        for (name, storage) in &cluster.backup.storages {
            if let Some(live) = resolved.storages.get(name)
                && live.endpoint() != storage.endpoint()
            {
                placement
                    .live_endpoints
                    .insert(storage.endpoint(), live.endpoint());
            }
        }
        placement
    }

    /// Identifies the server that a pod in `namespace` reaches at a canonical `endpoint`.
    pub fn server_at(&self, endpoint: &str, namespace: Option<&str>) -> ServerId {
        let endpoint = self
            .live_endpoints
            .iter()
            .find(|(in_git, _)| is_recorded_endpoint(endpoint, in_git))
            .map_or(endpoint, |(_, live)| live);
        ServerId::new(endpoint, &self.site, namespace)
    }
}

/// Places each cluster in its context. `flag` is the value of `--context`.
///
/// One site cannot run two clusters with the same namespace and name. If two roots have them in one
/// context, that context identifies the site of neither.
pub fn assign_sites(clusters: &mut [Cluster], config: &Config, flag: Option<&str>) {
    let mut roots_by_name: BTreeMap<_, Vec<RepoPath>> = BTreeMap::new();
    for Cluster { id, .. } in clusters.iter() {
        let key = (config.resolve_context(id, flag), id.namespaced_name());
        roots_by_name.entry(key).or_default().push(id.root.clone());
    }
    let clashing_roots: BTreeSet<RepoPath> = roots_by_name
        .into_values()
        .filter(|roots| roots.len() > 1)
        .flatten()
        .collect();

    for cluster in clusters {
        let id = &cluster.id;
        let site = if clashing_roots.contains(&id.root) && config.own_context(id).is_none() {
            SiteId::Root(id.root.clone())
        } else {
            SiteId::Context(config.resolve_context(id, flag).map(str::to_owned))
        };
        cluster.set_placement(Placement::new(site));
    }
}

/// Returns those of `clusters` that run in one of the `contexts`, or all if none does.
pub fn prefer_contexts<'a>(
    clusters: &[&'a Cluster],
    contexts: &[impl AsRef<str>],
) -> Vec<&'a Cluster> {
    let mut selected = clusters.to_vec();
    selected.retain(|cluster| match &cluster.placement().site {
        SiteId::Context(Some(own)) => contexts.iter().any(|context| context.as_ref() == own),
        SiteId::Context(None) | SiteId::Root(_) => false,
    });

    if selected.is_empty() {
        clusters.to_vec()
    } else {
        selected
    }
}

impl Cluster {
    #[doc(hidden)]
    pub fn placement(&self) -> &Placement {
        &self.backup_source.placement
    }

    #[doc(hidden)]
    pub fn set_placement(&mut self, placement: Placement) {
        self.backup_source.placement = Arc::new(placement);
    }

    /// Identifies the server that the cluster's pods reach at a canonical `endpoint`.
    #[doc(hidden)]
    pub fn server_at(&self, endpoint: &str) -> ServerId {
        let completed = self.complete_placeholder(endpoint);
        let endpoint = completed.as_deref().unwrap_or(endpoint);
        self.placement()
            .server_at(endpoint, self.id.namespace.as_deref())
    }

    /// Returns the endpoint of a storage, if an incident has `recorded` only the start of its placeholder.
    fn complete_placeholder(&self, recorded: &str) -> Option<String> {
        if !recorded.contains('<') || recorded.contains('>') {
            return None;
        }
        let mut endpoints = self.backup.storages.values().map(Storage::endpoint);
        endpoints.find(|endpoint| is_recorded_endpoint(recorded, endpoint))
    }

    #[doc(hidden)]
    pub fn server_of(&self, storage: &Storage) -> ServerId {
        self.server_at(&storage.endpoint())
    }

    /// Identifies the server of the storage `name`, if the cluster has one.
    #[doc(hidden)]
    pub fn storage_server(&self, name: &str) -> Option<ServerId> {
        Some(self.server_of(self.backup.storages.get(name)?))
    }

    /// Returns whether a schedule or the binlog collector writes to `server`.
    #[doc(hidden)]
    pub fn writes_to(&self, server: &ServerId) -> bool {
        let mut storages = self.backup.storages.values();
        storages
            .any(|storage| self.backup.uses(&storage.name) && self.server_of(storage) == *server)
    }

    /// Returns whether only the live object shows the server or the folder of an S3 storage.
    #[doc(hidden)]
    pub fn has_unresolved_location(&self) -> bool {
        self.has_unresolved_endpoint()
            || self
                .backup
                .storages
                .values()
                .any(|storage| storage.location_variable().is_some())
    }

    /// Takes the unresolved locations of the S3 storages from the live object. The names of Secrets
    /// keep their spelling, by which their files are found.
    #[doc(hidden)]
    pub fn resolve_locations(&mut self, state: &ClusterState) {
        let resolved = self.on_site(Some(state)).backup;
        for (name, storage) in &mut self.backup.storages {
            let Some(live) = resolved.storages.get(name) else {
                continue;
            };
            if !matches!(storage.value["s3"], Value::Object(_) | Value::Null) {
                continue;
            }
            for field in LOCATION_FIELDS {
                if let Some(value) = live.value["s3"].get(field) {
                    storage.value["s3"][field] = value.clone();
                }
            }
        }
    }

    /// Returns whether only the live object shows the endpoint of one of the storages.
    #[doc(hidden)]
    pub fn has_unresolved_endpoint(&self) -> bool {
        let mut storages = self.backup.storages.values();
        storages
            .any(|storage| storage.has_unresolved_endpoint() || self.is_address_unknown(storage))
    }
}

impl Storage {
    /// Returns the first variable in the location of an S3 storage.
    #[doc(hidden)]
    pub fn location_variable(&self) -> Option<String> {
        LOCATION_FIELDS
            .into_iter()
            .find_map(|field| find_variable(&self.value["s3"][field]))
    }

    /// Returns the name of the storage's Secret. If that has a variable, the `live` settings decide.
    #[doc(hidden)]
    pub fn secret_on_site<'a>(&'a self, live: &'a BackupSpec) -> Option<&'a str> {
        let name = self.credentials_secret()?;
        if has_variable(name) {
            live.storages.get(&self.name)?.credentials_secret()
        } else {
            Some(name)
        }
    }

    /// Returns whether the storage and a canonical `endpoint` are one server for a pod in `namespace`.
    #[doc(hidden)]
    pub fn is_on_server_at(&self, endpoint: &str, namespace: Option<&str>) -> bool {
        let site = SiteId::default();
        ServerId::new(&self.endpoint(), &site, namespace)
            == ServerId::new(endpoint, &site, namespace)
    }
}
