//! Checks the backup that a Restore starts from.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::PendingRestore;
use super::pending::{backup_spec, read_result};
use super::review::Review;
use crate::integrity::Completeness;
use crate::model::backup::Storage;
use crate::model::container_options::variables;
use crate::model::finding::ids;
use crate::model::live::{LiveData, ReadResult};
use crate::model::name::parse_object_name;
use crate::model::object::ObjectId;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::quantity::{Quantity, format_size};
use crate::model::server::ServerSettings;
use crate::redact::Resolved;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};
use crate::version_check::Series;

/// Where a Restore reads its data.
pub struct BackupLocation {
    /// The Backup, or the one that the operator derives from `backupSource`.
    pub backup: BackupObject,
    pub storage: Storage,
    pub binlogs: Option<Storage>,
    /// The storages of the live cluster and the live Backup. Unlike those above, they cannot come from
    /// an unmerged change.
    pub live_storages: Vec<Storage>,
}

impl PendingRestore {
    /// Returns `None` if the Backup or the live cluster was not read.
    pub fn locate(&self, live: &LiveData) -> Option<BackupLocation> {
        let backup = self.backup(live)?;
        let spec = backup_spec(self.live_cluster(live)?)?;
        let storage = backup.recorded_storage(&spec);

        let mut live_storages: Vec<Storage> = spec.storages.into_values().collect();
        if self.backup_id().is_some() {
            live_storages.push(storage.clone());
        }
        Some(BackupLocation {
            backup,
            storage,
            binlogs: self.binlog_storage(live),
            live_storages,
        })
    }

    pub(super) fn backup(&self, live: &LiveData) -> Option<BackupObject> {
        if let Some(id) = self.backup_id() {
            return read_result(live, &id).found().map(BackupObject::from_value);
        }

        let source = &self.spec()["backupSource"];
        let backup = BackupObject::from_value(&json!({
            "metadata": {"name": self.text("/backupSource/destination")?},
            "spec": {"pxcCluster": self.spec()["pxcCluster"], "storageName": source["storageName"]},
            "status": source,
        }));
        Some(BackupObject {
            state: BackupState::Succeeded,
            completed_at: None,
            ..backup
        })
    }

    /// Returns the status of the Backup, or `backupSource`, which has the same fields.
    fn backup_status<'a>(&'a self, live: &'a LiveData) -> &'a Value {
        match self
            .backup_id()
            .and_then(|id| read_result(live, &id).found())
        {
            Some(backup) => &backup["status"],
            None => &self.spec()["backupSource"],
        }
    }

    /// Returns the Secrets with the keys, the CA and the variables that the Jobs need.
    pub fn secret_ids(&self, live: &LiveData) -> Vec<ObjectId> {
        let binlogs = self
            .binlog_storage(live)
            .map_or_default(|storage| storage.value);
        let mut names = BTreeSet::new();
        for settings in [self.backup_status(live), &binlogs] {
            for pointer in [
                "/s3/credentialsSecret",
                "/s3/caBundle/name",
                "/azure/credentialsSecret",
            ] {
                let name = settings.pointer(pointer).and_then(Value::as_str);
                names.extend(name.filter(|name| !name.is_empty()).map(str::to_owned));
            }
        }

        let options = self.container_options(live);
        let references = variables(&options).map(|variable| &variable["valueFrom"]["secretKeyRef"]);
        names.extend(references.filter_map(|secret| secret["name"].as_str().map(str::to_owned)));
        names
            .into_iter()
            .map(|name| self.id_in_namespace("", "Secret", &name))
            .collect()
    }
}

impl Review<'_> {
    pub(super) fn check_source(&mut self) {
        let has_source = self.restore.spec()["backupSource"].is_object();
        let may_exist = match (self.restore.backup_id(), has_source) {
            (Some(id), false) => self.check_backup_object(&id),
            (None, true) => self.check_backup_source(),
            _ => {
                self.fail(
                    "a Restore needs exactly one of `backupName` and `backupSource`",
                    "use `backupName` if the Backup is in this namespace, else `backupSource`",
                );
                false
            }
        };
        if may_exist {
            self.check_secrets();
            self.check_data();
            self.check_series();
        }
    }

    /// Returns `false` if the Backup is known to be unusable.
    fn check_backup_object(&mut self, id: &ObjectId) -> bool {
        let problem = match read_result(self.live, id) {
            _ if parse_object_name("Backup", &id.name).is_err() => {
                "is not the name of an object".to_owned()
            }
            ReadResult::Unread(error) => {
                self.skip_unread("whether the Backup exists", error);
                return true;
            }
            ReadResult::Absent(_) => "does not exist in this namespace".to_owned(),
            ReadResult::Found(object) => match BackupObject::from_value(object) {
                backup if backup.is_restorable() => return true,
                backup if backup.state == BackupState::Succeeded => "is being deleted".to_owned(),
                backup => format!("is `{}`, not `Succeeded`", backup.state),
            },
        };
        self.fail(
            format!("Backup `{}` {problem}, so the Restore fails", id.name),
            "name a Backup that has succeeded, or use `backupSource` if only the data is left",
        );
        false
    }

    /// Returns whether `backupSource` is complete.
    fn check_backup_source(&mut self) -> bool {
        let destination = self
            .restore
            .text("/backupSource/destination")
            .unwrap_or_default();
        for suffix in [".sst_info", ".md5"] {
            if destination.trim_end_matches('/').ends_with(suffix) {
                self.fail(
                    "`backupSource.destination` names the metadata of a backup instead of its data",
                    format!("remove `{suffix}` from its end"),
                );
                return false;
            }
        }

        let (block, fields) = match destination.split_once('/') {
            Some(("s3:", _)) => (
                "s3",
                "`bucket`, `region`, `endpointUrl` and `credentialsSecret`",
            ),
            Some(("azure:", _)) => ("azure", "`container` and `credentialsSecret`"),
            Some(("pvc", _)) => return self.check_volume_source(),
            _ => {
                self.fail(
                    "`backupSource.destination` is not the address of a backup",
                    "write it as `s3://BUCKET/PATH`, `azure://CONTAINER/PATH` or `pvc/CLAIM`",
                );
                return false;
            }
        };

        let has_block = self.restore.spec()["backupSource"][block].is_object();
        if !has_block {
            self.fail(
                format!("`backupSource` has no `{block}` block, and the operator does not take it from the cluster"),
                format!("add `backupSource.{block}` with {fields}"),
            );
        }
        has_block
    }

    fn check_volume_source(&mut self) -> bool {
        let source = &self.restore.spec()["backupSource"];
        let has_type = ["storage_type", "storageName", "pvc"]
            .iter()
            .any(|field| !source[field].is_null());
        if !has_type {
            self.fail(
                "`backupSource` does not say that the backup is on a volume",
                "set `backupSource.storage_type: filesystem`",
            );
        }
        has_type
    }

    fn check_secrets(&mut self) {
        let restore = self.restore;
        for id in restore.secret_ids(self.live) {
            match read_result(self.live, &id) {
                _ if restore
                    .declared_secrets
                    .contains(&(id.namespace.clone(), id.name.clone())) => {}
                ReadResult::Found(_) => {}
                ReadResult::Absent(_) => self.fail(
                    format!(
                        "Secret `{}` does not exist, and the Jobs of a Restore need it",
                        Resolved::new(&id.name)
                    ),
                    "create it in the namespace of the Restore",
                ),
                // Leave out the error's hint. If not even the cluster was read, the flag that reads
                // Secrets does not help.
                ReadResult::Unread(_) if restore.live_cluster(self.live).is_none() => {
                    self.skip(
                        &format!("whether Secret `{}` exists", Resolved::new(&id.name)),
                        "it was not read",
                    );
                }
                ReadResult::Unread(error) => {
                    self.skip_unread(
                        &format!("whether Secret `{}` exists", Resolved::new(&id.name)),
                        error,
                    );
                }
            }
        }
    }

    fn check_data(&mut self) {
        const CONDITION: &str = "whether the backup is complete and fits on the volume";
        let restorability = match &self.evidence.bucket {
            Ok(bucket) => &bucket.restorability,
            Err(error) => return self.skip_unread(CONDITION, error),
        };

        if let Some(damage) = restorability.damage() {
            let verify = SuggestedCommand::leeward(Subcommand::Backups)
                .switch(Flag::VERIFY)
                .switch(Flag::READ_SECRETS);
            self.warn(
                ids::BACKUP_DAMAGED,
                format!("the backup cannot be restored: {damage}"),
                verify,
            );
        }
        match &restorability.data {
            Completeness::Complete(contents) => self.check_volume_size(contents.bytes),
            Completeness::NotChecked(unchecked) if unchecked.reason.is_failure() => self.fail(
                format!(
                    "the backup cannot be read from here, and may not be from the cluster: {}",
                    unchecked.message
                ),
                "make sure that the storage works and accepts the key before you merge",
            ),
            Completeness::NotChecked(unchecked) => self.skip(CONDITION, &unchecked.message),
            Completeness::Damaged { .. } | Completeness::Uploading => {}
        }
    }

    /// A compressed backup needs more space than it takes in the bucket, so this finds only a volume
    /// that is certainly too small.
    fn check_volume_size(&mut self, backup_bytes: u64) {
        let size = self
            .restore
            .cluster(self.live)
            .and_then(|cluster| {
                cluster.pointer(
                    "/spec/pxc/volumeSpec/persistentVolumeClaim/resources/requests/storage",
                )
            })
            .and_then(Value::as_str);
        if let Some(size) = size
            && Quantity::parse(size).is_ok_and(|size| size.bytes() < backup_bytes.into())
        {
            self.fail(
                format!(
                    "the backup has {}, but each node requests a volume of only {size}",
                    format_size(backup_bytes)
                ),
                "enlarge `pxc.volumeSpec` first",
            );
        }
    }

    fn check_series(&mut self) {
        const CONDITION: &str = "whether the backup is from the cluster's series of MySQL";
        let cluster = self
            .restore
            .cluster(self.live)
            .map(ServerSettings::from_cluster);
        let Some(server) = cluster.as_ref().and_then(Series::from_server) else {
            return self.skip(CONDITION, "the version of `pxc.image` is not known");
        };

        let from_image = self.restore.backup_status(self.live)["image"]
            .as_str()
            .and_then(Series::from_backup_image);
        let from_bucket = self
            .evidence
            .bucket
            .as_ref()
            .and_then(|bucket| bucket.format.series.as_ref());
        let backup = match (from_bucket, from_image) {
            (Ok(&series), _) | (Err(_), Some(series)) => series,
            (Err(error), None) => return self.skip_unread(CONDITION, error),
        };
        if backup != server {
            let (backup, server) = (backup.as_str(), server.as_str());
            self.refuse(
                ids::IMAGE_MISMATCH,
                format!("the backup is from MySQL {backup} and the cluster runs {server}, so the restore fails after the data is erased"),
                format!("restore into a cluster with the images of {backup}"),
            );
        }
    }
}
