//! Decides whether a storage without a Secret gets the cloud credentials of this machine.
//!
//! The settings of a storage can come from an unmerged branch. They count only if a live Backup or
//! cluster in the same namespace connects in the same way.

use leeward_adapters::kubernetes::ListRequest;
use leeward_adapters::s3::{S3Credentials, S3Location, cloud_credentials};
use leeward_core::model::backup::Storage;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::object::{BACKUP_KIND, PXC_GROUP, PXC_KIND};
use leeward_core::model::observed::BackupObject;
use serde_json::{Value, json};

use crate::state::sites::ClusterStorages;

/// Returns whether the backup pods get their access to a storage from a role.
pub(crate) fn uses_role(storage: &Storage) -> bool {
    storage.kind() == "s3" && storage.credentials_secret().is_none_or(str::is_empty)
}

/// Returns the credentials for a storage that [uses a role](uses_role).
pub(super) fn load_credentials(
    cluster: ClusterStorages<'_>,
    storage: &Storage,
    location: &S3Location,
) -> Result<S3Credentials, RequestError> {
    let unavailable = |reason: &str| {
        let message = format!("storage `{}` has no Secret, and {reason}", storage.name);
        RequestError::new(ErrorReason::NotRequested, message)
    };
    if !location.uses_tls() && !location.is_loopback() {
        return Err(
            unavailable("leeward does not send cloud credentials over plain HTTP")
                .hint("give the storage an HTTPS endpoint or a `credentialsSecret`"),
        );
    }
    if !is_live(cluster, storage)? {
        return Err(unavailable(
            "cloud credentials go only to an endpoint that the live cluster uses without one",
        ));
    }

    let credentials = cloud_credentials::load(&location.region).map_err(|failure| {
        RequestError::new(ErrorReason::CannotTell, failure.message).optional_hint(failure.hint)
    })?;
    credentials.ok_or_else(|| {
        unavailable("this machine has no cloud credentials").hint(cloud_credentials::SETUP_HINT)
    })
}

fn is_live(cluster: ClusterStorages<'_>, storage: &Storage) -> Result<bool, RequestError> {
    let list = |kind| {
        let request = ListRequest::in_namespace(PXC_GROUP, "v1", kind, cluster.namespace);
        match cluster.client.list(&request) {
            // Older RBAC roles may list only Backups, so treat a forbidden list of clusters as
            // empty.
            Err(error) if kind == PXC_KIND && error.reason == ErrorReason::Forbidden => {
                Ok(Vec::new())
            }
            result => result,
        }
    };
    let matches = |live: Storage| uses_role(&live) && live.has_same_connection(storage);

    if list(PXC_KIND)?
        .iter()
        .flat_map(declared_storages)
        .any(matches)
    {
        return Ok(true);
    }
    Ok(list(BACKUP_KIND)?
        .iter()
        .filter_map(recorded_storage)
        .any(matches))
}

fn recorded_storage(backup: &Value) -> Option<Storage> {
    let backup = BackupObject::from_value(backup);
    backup.s3.is_object().then(|| Storage {
        value: json!({"type": "s3", "s3": backup.s3, "verifyTLS": backup.verifies_tls}),
        name: backup.storage,
    })
}

fn declared_storages(cluster: &Value) -> impl Iterator<Item = Storage> {
    let storages = cluster["spec"]["backup"]["storages"].as_object();
    storages.into_iter().flatten().map(|(name, value)| Storage {
        name: name.clone(),
        value: value.clone(),
    })
}
