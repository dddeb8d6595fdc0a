//! Finds the S3 folders that a key needs in addition to those of the storages in Git.
//!
//! The operator restores and deletes a Backup at the location in its status, but with the current
//! Secret. So the key needs the folders of earlier Backups. It also needs those to which
//! `leeward backups --copy-to` writes.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::s3::S3Location;
use leeward_core::failure::Failure;
use leeward_core::keys::ScopedCluster;
use leeward_core::model::backup::Storage;
use leeward_core::model::observed::BackupObject;
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::TargetSyntax;
use leeward_core::verify::BackupDestination;
use secrecy::SecretString;
use serde_json::json;

use super::live::{DeployedCluster, DeployedClusters};
use super::scope::{KeyScope, backup_location, storage_locations, target_storage};
use super::secrets;
use super::users::KeyUsers;

/// Why a key needs a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FolderPurpose {
    /// A storage in Git writes there.
    Storage,
    /// A Backup or a storage of a live cluster refers to it.
    Live,
    /// `leeward backups --copy-to` may have written there.
    Copies,
}

#[derive(Clone)]
pub(super) struct RequiredFolder {
    pub(super) location: S3Location,
    pub(super) purpose: FolderPurpose,
}

#[derive(Default)]
pub(super) struct ExtraFolders {
    /// The folders by `BUCKET/PREFIX`.
    pub(super) folders: BTreeMap<String, RequiredFolder>,
    /// A message for each location that leeward cannot test.
    pub(super) untestable: BTreeSet<String>,
    /// Other endpoints at which Backups use a Secret that gets the new key.
    pub(super) other_endpoints: BTreeSet<String>,
}

impl ExtraFolders {
    /// Collects the folders of every storage whose Secret gets the new key, or already holds one of
    /// `access_keys`.
    pub(super) fn find(
        git: &KeyUsers,
        scope: &KeyScope,
        live: &DeployedClusters,
        access_keys: &[SecretString],
    ) -> Self {
        let mut extra_folders = Self::default();
        for cluster in live.clusters() {
            extra_folders.add_live(scope, cluster, access_keys);
        }
        extra_folders.add_copies(git, scope);

        // Access to a storage's folder includes its subfolders.
        let configured: BTreeSet<String> = scope.locations.iter().map(S3Location::path).collect();
        extra_folders.folders.retain(|path, _| {
            let mut parents = path.match_indices('/').map(|(end, _)| &path[..end]);
            let is_covered =
                configured.contains(path) || parents.any(|parent| configured.contains(parent));
            !is_covered
        });
        extra_folders
    }

    /// Adds the folders of a live cluster's storages and Backups that use the key.
    fn add_live(
        &mut self,
        scope: &KeyScope,
        cluster: &DeployedCluster,
        access_keys: &[SecretString],
    ) {
        let gets_new_key = |storage: &Storage| {
            storage
                .credentials_secret()
                .is_some_and(|name| cluster.rotated_secrets.contains(name))
        };
        let uses_key = |storage: &Storage| {
            let secret = storage
                .credentials_secret()
                .and_then(|name| cluster.secrets.get(name)?.as_ref().ok());
            let holds_key = secret.is_some_and(|secret| secrets::contains_key(secret, access_keys));
            scope.may_be_on_server(storage) && (holds_key || gets_new_key(storage))
        };

        for storage in cluster
            .live
            .spec
            .storages
            .values()
            .filter(|storage| uses_key(storage))
        {
            self.add(
                scope,
                storage_locations(storage, &cluster.live.spec),
                FolderPurpose::Live,
            );
        }

        for backup in &cluster.namespace_backups {
            let Some(destination) = BackupDestination::parse(&backup.destination) else {
                continue;
            };
            let Some(storage) = recorded_storage(backup, cluster) else {
                continue;
            };

            if uses_key(&storage) {
                let prefix = destination
                    .path
                    .rsplit_once('/')
                    .map_or("", |(folder, _)| folder);
                // Describe the Backup's folder as a storage, so that it is validated like one.
                let region = storage.string_field("region");
                let s3 = json!({"bucket": destination.bucket, "prefix": prefix, "region": region});
                let folder = Storage {
                    name: storage.name,
                    value: json!({"type": "s3", "s3": s3}),
                };

                self.add(
                    scope,
                    backup_location(&folder).map(|location| vec![location]),
                    FolderPurpose::Live,
                );
            } else if gets_new_key(&storage) {
                self.other_endpoints.insert(storage.endpoint());
            }
        }
    }

    /// Adds the folder for copies on each target in `leeward.yaml` that uses the key.
    fn add_copies(&mut self, git: &KeyUsers, scope: &KeyScope) {
        for ScopedCluster {
            cluster, storages, ..
        } in &scope.clusters
        {
            let folder = match &cluster.id.namespace {
                Some(namespace) => format!("copies/{namespace}/{}", cluster.id.name),
                None => "copies".to_owned(),
            };

            for (name, entry) in git.declared.targets(cluster) {
                let Ok(Target::S3(target)) = entry.to_target(name, TargetSyntax::Fields) else {
                    continue;
                };
                let copies = target_storage(name, &target, &folder);
                let uses_key = storages
                    .iter()
                    .any(|storage| storage.credentials_secret() == copies.credentials_secret());

                if uses_key && scope.may_be_on_server(&copies) {
                    self.add(
                        scope,
                        backup_location(&copies).map(|location| vec![location]),
                        FolderPurpose::Copies,
                    );
                }
            }
        }
    }

    /// Adds `locations`, or records why they cannot be tested.
    fn add(
        &mut self,
        scope: &KeyScope,
        locations: Result<Vec<S3Location>, Failure>,
        purpose: FolderPurpose,
    ) {
        let locations = locations.unwrap_or_else(|failure| {
            self.untestable.insert(failure.message);
            Vec::new()
        });

        for S3Location {
            bucket,
            prefix,
            region,
            ..
        } in locations
        {
            // Take the endpoint and TLS settings from the scope, whose locations share one server.
            // That way a live object cannot direct the key to another server.
            let location = S3Location {
                bucket,
                prefix,
                region,
                ..scope.server().clone()
            };
            self.folders
                .entry(location.path())
                .or_insert(RequiredFolder { location, purpose });
        }
    }
}

/// Returns the storage in a Backup's status, or else the cluster's storage of that name.
fn recorded_storage(backup: &BackupObject, cluster: &DeployedCluster) -> Option<Storage> {
    if backup.s3.is_null() {
        // The Backup may belong to another cluster in the namespace, which has its own storages.
        if backup.cluster != cluster.live.name {
            return None;
        }
        return cluster.live.spec.storages.get(&backup.storage).cloned();
    }

    Some(Storage {
        name: backup.storage.clone(),
        value: json!({"type": "s3", "s3": backup.s3}),
    })
}
