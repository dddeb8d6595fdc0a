//! Finds the data that would outlive a deleted Backup.

use super::BackupVolume;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::BackupObject;
use crate::model::port_forward::ServicePort;

/// What happens to the data of a Backup that a script deletes.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum BackupData {
    /// The operator deletes it with the Backup, or there is none.
    GoesWithBackup,
    /// The script deletes this volume claim. Whether the operator would depends on its version.
    Claim(String),
    /// The script deletes the objects in `folder` whose names start with `name`.
    Objects {
        storage: Storage,
        /// `BUCKET/PREFIX`.
        folder: String,
        name: String,
    },
    /// It stays, because the Backup's owner has chosen that, or because the script cannot reach it.
    Stays,
}

impl BackupData {
    pub(crate) fn locate(backup: &BackupObject, spec: &BackupSpec) -> Self {
        if let Some(volume) = BackupVolume::from_backup(backup, spec) {
            return if volume.has_generated_name() {
                Self::Claim(volume.claim)
            } else {
                Self::Stays
            };
        }
        if backup.destination.is_empty() || backup.data_finalizer(None).is_some() {
            return Self::GoesWithBackup;
        }
        let objects = || {
            backup
                .tested_change
                .as_ref()
                .and(locate_objects(backup, spec))
        };
        objects().unwrap_or(Self::Stays)
    }

    /// Returns whether a script can reach a storage. It cannot if the storage is a Service whose
    /// name is secret, because the `kubectl port-forward` command would show that name.
    pub(crate) fn is_reachable(storage: &Storage, namespace: &str) -> bool {
        let service = ServicePort::parse(&storage.endpoint(), Some(namespace));
        service.is_none() || !storage.resolved_endpoint().is_secret()
    }
}

/// Returns the S3 objects of a Backup, or `None` unless its destination is one that the operator
/// would choose. Any other destination could match more than this backup.
fn locate_objects(backup: &BackupObject, spec: &BackupSpec) -> Option<BackupData> {
    let (folder, name) = backup.destination.strip_prefix("s3://")?.rsplit_once('/')?;
    let recorded = backup.recorded_storage(spec);
    let is_in_storage = recorded.location()? == format!("{}/{folder}", recorded.endpoint());
    let is_literal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | ':' | '.');
    let is_exact = is_in_storage && name.ends_with("-full") && name.chars().all(is_literal);

    // After a rotation, only the current Secret has a key that works.
    let current = spec.storages.get(&backup.storage);
    let current = current.filter(|storage| storage.location() == recorded.location());
    let storage = current.cloned().unwrap_or(recorded);
    (is_exact && BackupData::is_reachable(&storage, &backup.meta.namespace)).then(|| {
        BackupData::Objects {
            storage,
            folder: folder.to_owned(),
            name: name.to_owned(),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backups::fixture::{Case, complete};

    fn locate(case: Case, destination: &str) -> BackupData {
        let case = case.edit_backup(|backup| backup.destination = destination.to_owned());
        BackupData::locate(&case.backups[0], &case.spec())
    }

    #[test]
    fn a_script_deletes_only_a_destination_that_the_operator_has_chosen() {
        for (destination, is_deleted) in [
            ("s3://new/db-2026-11-22-03:00:00-full", true),
            ("s3://new/us/db-2026-11-22-03:00:00-full", false),
            ("s3://new/*-full", false),
            ("s3://new/binlogs", false),
            ("s3://new/", false),
            ("azure://new/db-full", false),
            ("pvc/xb-test", true),
            ("pvc/datadir-db-pxc-0", false),
            ("pvc/--all", false),
        ] {
            let data = locate(Case::new().test_backup("new", 22, &complete()), destination);
            assert_eq!(data != BackupData::Stays, is_deleted, "{destination}");
        }
    }

    #[test]
    fn the_finalizer_decides_on_the_data_of_other_backups() {
        let scheduled = || Case::new().backup("new", 22, &complete());
        let without_finalizer = scheduled().edit_backup(|backup| backup.meta.finalizers.clear());

        assert_eq!(
            locate(scheduled(), "s3://new/db-full"),
            BackupData::GoesWithBackup
        );
        assert_eq!(
            locate(without_finalizer, "s3://new/db-full"),
            BackupData::Stays
        );
    }
}
