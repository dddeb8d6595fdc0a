//! The storage settings that may come from Helm values that leeward cannot read, such as a Secret
//! in `valuesFrom`. If a release has such values, a setting that Git lacks is unknown, not empty.

use serde_json::Value;

use super::backup::{BackupSpec, Storage};
use super::cluster::Cluster;
use super::incident::Incident;
use super::location_template::fill_from_live;
use super::observed::ClusterState;

impl Cluster {
    /// Returns a description of each layer of Helm values that leeward cannot read.
    pub fn unread_values(&self) -> &[String] {
        match self.backup_source.release() {
            Some(release) => &release.unread,
            None => &[],
        }
    }

    /// Returns whether Git has no bucket, container or claim for `storage`, but unread values may.
    pub(crate) fn is_location_unknown(&self, storage: &Storage) -> bool {
        !storage.has_location() && !self.unread_values().is_empty()
    }

    /// Returns whether `storage` is known to have no bucket, container or claim.
    pub(crate) fn is_location_missing(&self, storage: &Storage) -> bool {
        !storage.has_location() && self.unread_values().is_empty()
    }

    /// Returns whether Git has no endpoint for `storage`, but unread values may.
    pub(crate) fn is_endpoint_unknown(&self, storage: &Storage) -> bool {
        !storage.is_volume()
            && storage.string_field("endpointUrl").is_none()
            && !self.unread_values().is_empty()
    }

    /// Returns whether unread values may have the bucket or the endpoint of `storage`.
    pub(crate) fn is_address_unknown(&self, storage: &Storage) -> bool {
        self.is_location_unknown(storage) || self.is_endpoint_unknown(storage)
    }

    /// Returns whether Git has neither a Secret nor a key for an S3 `storage`, but unread values may.
    pub(crate) fn is_secret_unknown(&self, storage: &Storage) -> bool {
        storage.kind() == "s3"
            && storage.credentials_secret().is_none()
            && !self.backup_source.has_inline_keys(&storage.name)
            && !self.unread_values().is_empty()
    }

    /// Returns a setting that a new key for `storage` needs, if only unread values may have it.
    pub fn find_unread_key_setting(&self, storage: &Storage) -> Option<&'static str> {
        if self.is_secret_unknown(storage) {
            Some("credentialsSecret")
        } else {
            self.is_location_unknown(storage).then_some("bucket")
        }
    }

    /// Returns the endpoint that `incident` is about, for messages. Returns `None` if the incident
    /// has recorded the default, Amazon S3, although unread values may have another endpoint.
    pub fn known_endpoint<'a>(&self, incident: &'a Incident) -> Option<&'a str> {
        let names = incident.affected.storages.iter();
        let is_unknown = names
            .filter_map(|name| self.backup.storages.get(name))
            .any(|storage| self.is_endpoint_unknown(storage));
        (!is_unknown).then_some(&incident.affected.endpoint)
    }

    /// Returns the backup settings with what only the `live` cluster shows: the values of
    /// variables, and the settings from unread values.
    pub fn backup_on_site(&self, live: &BackupSpec) -> BackupSpec {
        self.fill_unread_settings(&fill_from_live(&self.backup, live), live)
    }

    /// Returns the cluster with [`Self::backup_on_site`], or unchanged without valid live settings.
    #[must_use]
    pub fn on_site(&self, live: Option<&ClusterState>) -> Self {
        let mut cluster = self.clone();
        if let Some(Ok(live_spec)) = live.map(ClusterState::backup) {
            cluster.backup = self.backup_on_site(&live_spec);
        }
        cluster
    }

    /// Completes the storages of `spec`, a version of this cluster's settings, from the `live` ones.
    /// A setting that Git has is never replaced.
    pub(crate) fn fill_unread_settings(&self, spec: &BackupSpec, live: &BackupSpec) -> BackupSpec {
        let mut filled = spec.clone();
        if self.unread_values().is_empty() {
            return filled;
        }

        for (name, storage) in &mut filled.storages {
            let Some(live_storage) = live.storages.get(name) else {
                continue;
            };
            // Skip the storage if Git has its location, and only the live storage has a `prefix`.
            // Backups are compared with the folder in Git, and adding the prefix would change that
            // folder.
            if storage.has_location()
                && storage.string_field("prefix").is_none()
                && live_storage.string_field("prefix").is_some()
            {
                continue;
            }

            add_missing_fields(&mut storage.value, &live_storage.value);
            filled.value["storages"][name] = storage.value.clone();
        }
        filled
    }
}

fn add_missing_fields(target: &mut Value, source: &Value) {
    if target.is_null() {
        target.clone_from(source);
    } else if let (Some(target), Some(source)) = (target.as_object_mut(), source.as_object()) {
        for (field, value) in source {
            add_missing_fields(target.entry(field).or_insert(Value::Null), value);
        }
    }
}
