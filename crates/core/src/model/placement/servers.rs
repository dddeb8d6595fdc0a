//! Identifies the servers of a cluster's storages, and the locations that only its site can resolve.

use std::sync::Arc;

use serde_json::Value;

use super::Placement;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::location::is_recorded_endpoint;
use crate::model::location_variable::has_variable;
use crate::model::observed::ClusterState;
use crate::model::server_id::{ServerId, SiteId};
use crate::model::substitution::find_variable;

/// The fields of an S3 storage that say where its objects are.
pub(crate) const LOCATION_FIELDS: [&str; 4] = ["endpointUrl", "region", "bucket", "prefix"];

impl Cluster {
    pub fn placement(&self) -> &Placement {
        &self.backup_source.placement
    }

    pub fn set_placement(&mut self, placement: Placement) {
        self.backup_source.placement = Arc::new(placement);
    }

    /// Identifies the server that the cluster's pods reach at a canonical `endpoint`.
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

    pub fn server_of(&self, storage: &Storage) -> ServerId {
        self.server_at(&storage.endpoint())
    }

    /// Identifies the server of the storage `name`, if the cluster has one.
    pub fn storage_server(&self, name: &str) -> Option<ServerId> {
        Some(self.server_of(self.backup.storages.get(name)?))
    }

    /// Returns whether a schedule or the binlog collector writes to `server`.
    pub fn writes_to(&self, server: &ServerId) -> bool {
        let mut storages = self.backup.storages.values();
        storages
            .any(|storage| self.backup.uses(&storage.name) && self.server_of(storage) == *server)
    }

    /// Returns whether only the live object shows the server or the folder of an S3 storage.
    pub fn has_unresolved_location(&self) -> bool {
        self.has_unresolved_endpoint()
            || self
                .backup
                .storages
                .values()
                .any(|storage| storage.location_variable().is_some())
    }

    /// Takes the unresolved locations of the S3 storages from the live object. The names of Secrets
    /// stay as Git has them, because leeward finds the files of the Secrets by these names.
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
    pub fn has_unresolved_endpoint(&self) -> bool {
        let mut storages = self.backup.storages.values();
        storages
            .any(|storage| storage.has_unresolved_endpoint() || self.is_address_unknown(storage))
    }
}

impl Storage {
    /// Returns the first variable in the location of an S3 storage.
    pub fn location_variable(&self) -> Option<String> {
        LOCATION_FIELDS
            .into_iter()
            .find_map(|field| find_variable(&self.value["s3"][field]))
    }

    /// Returns the name of the storage's Secret. If that has a variable, the `live` settings decide.
    pub fn secret_on_site<'a>(&'a self, live: &'a BackupSpec) -> Option<&'a str> {
        let name = self.credentials_secret()?;
        if has_variable(name) {
            live.storages.get(&self.name)?.credentials_secret()
        } else {
            Some(name)
        }
    }

    /// Returns whether the storage and a canonical `endpoint` are one server for a pod in `namespace`.
    pub fn is_on_server_at(&self, endpoint: &str, namespace: Option<&str>) -> bool {
        let site = SiteId::default();
        ServerId::new(&self.endpoint(), &site, namespace)
            == ServerId::new(endpoint, &site, namespace)
    }
}
