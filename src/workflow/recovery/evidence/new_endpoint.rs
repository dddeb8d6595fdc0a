//! Checks in the buckets whether the new endpoint of a repair leads to the existing backups.

use jiff::Timestamp;
use leeward_adapters::s3::Bucket;
use leeward_core::integrity::{
    FolderContents, binlog_key_prefix, binlog_start_time, cluster_in_name,
};
use leeward_core::model::backup::Storage;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::observed::BackupState;
use leeward_core::model::setting::Setting;
use leeward_core::plan::{
    AddressEvidence, PlanSubject, StorageScope, find_other_server, has_same_host, shares_setting,
};
use leeward_core::verify::BackupDestination;

use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::StorageKeys;

/// Compares the old and the new endpoint for one cluster.
pub(super) struct EndpointCheck<'a> {
    pub(super) subject: &'a PlanSubject,
    pub(super) scope: StorageScope,
    /// Whether the user typed the endpoint. Otherwise it is from a diagnosis or a branch, which may
    /// come from anyone, so a new host is not contacted.
    pub(super) is_endpoint_trusted: bool,
    pub(super) keys: &'a StorageKeys,
    pub(super) cluster: Option<ClusterStorages<'a>>,
    pub(super) now: Timestamp,
}

impl EndpointCheck<'_> {
    /// Checks every storage in use that gets the new endpoint. Returns the first result that shows
    /// a missing bucket or backup, or else the result of the first storage.
    pub(super) fn run(&self) -> AddressEvidence {
        let mut results = self.storages().into_iter().map(|old| self.compare(old));
        let first = results.next().unwrap_or_default();
        let is_missing = |result: &AddressEvidence| {
            matches!(
                result,
                AddressEvidence::BucketMissing(_) | AddressEvidence::BackupMissing(_)
            )
        };
        if is_missing(&first) {
            return first;
        }
        results.find(is_missing).unwrap_or(first)
    }

    /// Returns the storages to check. Those with schedules come first, because only they have
    /// backups to look for.
    fn storages(&self) -> Vec<&Storage> {
        let cluster = &self.subject.current;
        let spec = &cluster.backup;
        let Some(selected) = spec.storages.get(&self.subject.storage) else {
            return Vec::new();
        };
        let moves_too = |other: &Storage| {
            self.scope == StorageScope::Endpoint
                && cluster.server_of(other) == cluster.server_of(selected)
                && shares_setting(selected, other, Setting::Endpoint)
                && spec.uses(&other.name)
        };

        let mut storages: Vec<&Storage> = (spec.storages.values())
            .filter(|other| other.name == selected.name || moves_too(other))
            .collect();
        storages.sort_by_key(|storage| {
            (
                spec.schedules_on(&storage.name).next().is_none(),
                storage.name != selected.name,
            )
        });
        storages
    }

    /// Looks for the newest backup of `old` at the new endpoint.
    fn compare(&self, old: &Storage) -> AddressEvidence {
        let new = self.subject.repair.settings.apply_to(old);
        // Skip the check if the new endpoint is known to be another server, because a key is sent
        // only to the server that it belongs to.
        if find_other_server(self.subject, old, &new).is_some() {
            return AddressEvidence::NotRequested;
        }
        if !self.is_endpoint_trusted && !has_same_host(old, &new) {
            return AddressEvidence::UntrustedHost;
        }

        let (bucket, folder) = old.bucket_and_prefix();
        let keys = self.keys.clone().for_storages([old, &new]);

        let open = |storage: &Storage| keys.open(self.cluster, storage, &bucket, self.now);
        let list_backups = |bucket: Bucket| -> Result<Vec<String>, RequestError> {
            let binlogs = binlog_key_prefix(&folder);
            let listing = bucket.list_folder(&folder, |object| {
                binlog_start_time(&binlogs, &object.key).is_none()
            })?;
            let contents = FolderContents::from_listing(&listing.objects, &listing.subfolders);
            let is_own = |path: &String| {
                cluster_in_name(path.rsplit('/').next().unwrap_or(path))
                    == self.subject.current.id.name
            };
            Ok(contents.backups.into_iter().filter(is_own).collect())
        };

        let at_new = match open(&new).map(list_backups) {
            Ok(Ok(paths)) => paths,
            Ok(Err(error)) if error.reason == ErrorReason::Absent => {
                return AddressEvidence::BucketMissing(bucket);
            }
            Ok(Err(error)) | Err(error) => return AddressEvidence::Unread(error),
        };

        // The old address is asked last, because it often does not answer.
        let expected = match self.newest_recorded_backup(&old.name, &bucket, &folder) {
            Some(path) => Ok(Some(path)),
            None => open(old)
                .and_then(list_backups)
                .map(|mut paths| paths.pop()),
        };
        match expected {
            Ok(Some(path)) if at_new.contains(&path) => AddressEvidence::BackupFound(path),
            Ok(Some(path)) => AddressEvidence::BackupMissing(path),
            Ok(None) => AddressEvidence::NoBackups,
            Err(_) if self.subject.repair.backups.is_some() => AddressEvidence::NoBackups,
            // A backup at the new address proves nothing: it may be a stale copy, or another site's.
            Err(error) => AddressEvidence::Unread(RequestError {
                message: format!(
                    "the old address does not show which backups exist: {}",
                    error.message
                ),
                ..error
            }),
        }
    }

    /// Returns the path of the newest successful Backup that a storage has in a folder.
    fn newest_recorded_backup(&self, storage: &str, bucket: &str, folder: &str) -> Option<String> {
        let backups = self.subject.repair.backups.iter().flatten();
        backups
            .filter(|backup| backup.storage == storage && backup.state == BackupState::Succeeded)
            .filter(|backup| backup.meta.deletion_requested_at.is_none())
            .filter_map(|backup| BackupDestination::parse(&backup.destination))
            .filter(|destination| {
                let (parent, _) = destination.path.rsplit_once('/').unwrap_or_default();
                destination.bucket == bucket && parent == folder
            })
            .map(|destination| destination.path)
            .max()
    }
}
