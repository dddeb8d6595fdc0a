//! The volume claim that the operator creates for each Backup on a filesystem storage
//! (docs/internals/operator.md 3).

use std::fmt;

use serde::Serialize;

use crate::model::backup::BackupSpec;
use crate::model::name::parse_object_name;
use crate::model::observed::BackupObject;
use crate::model::quantity::{Quantity, format_size};

/// The volume that holds one backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BackupVolume {
    /// The name of the `PersistentVolumeClaim`.
    pub(crate) claim: String,
    /// The size that the claim requests; null if it is unknown.
    pub(crate) bytes: Option<u64>,
}

impl BackupVolume {
    /// Returns `None` if the Backup has no volume.
    pub(crate) fn from_backup(backup: &BackupObject, spec: &BackupSpec) -> Option<Self> {
        let claim = backup.destination.strip_prefix("pvc/")?;
        let size_of_storage = || {
            let storage = spec.storages.get(&backup.storage)?;
            storage.value["volume"]["persistentVolumeClaim"]["resources"]["requests"]["storage"]
                .as_str()
        };
        let size = backup.volume_size.as_deref().or_else(size_of_storage);
        let bytes = size
            .and_then(|size| Quantity::parse(size).ok())
            .and_then(|size| u64::try_from(size.bytes()).ok());

        Some(Self {
            claim: claim.to_owned(),
            bytes,
        })
    }

    /// Returns whether the operator can have chosen the name. Another claim may hold a database.
    pub(super) fn has_generated_name(&self) -> bool {
        self.claim.starts_with("xb-") && parse_object_name("volume claim", &self.claim).is_ok()
    }
}

impl fmt::Display for BackupVolume {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = self.bytes.map_or("size unknown".to_owned(), format_size);
        write!(formatter, "`{}` ({size})", self.claim.escape_debug())
    }
}

/// Names the volumes with their sizes. Returns `None` if there is no volume.
pub(crate) fn describe_volumes(volumes: &[BackupVolume]) -> Option<String> {
    let names: Vec<String> = volumes.iter().map(ToString::to_string).collect();
    let names = names.join(", ");
    let total = volumes
        .iter()
        .try_fold(0_u64, |sum, volume| sum.checked_add(volume.bytes?));

    match (volumes.len(), total) {
        (0, _) => None,
        (1, _) => Some(format!("the volume {names}")),
        (_, None) => Some(format!("the volumes {names}")),
        (_, Some(total)) => Some(format!(
            "the volumes {names}, {} in total",
            format_size(total)
        )),
    }
}
