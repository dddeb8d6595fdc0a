//! The folders that a key needs beyond the storages in Git. The operator restores and deletes a Backup at the location in
//! its status, with today's Secret, and copies are stored beside the storages of their target.

use std::collections::{BTreeMap, BTreeSet};

use secrecy::SecretString;
use serde_json::json;

use super::git_state::GitState;
use super::live::{LiveCluster, LiveState};
use super::places::{Subject, place, places, target_storage};
use super::secrets;
use crate::failure::Failure;
use crate::model::backup::Storage;
use crate::model::observed::BackupObject;
use crate::model::target::Target;
use crate::model::target_entry::WrittenAs;
use crate::s3::Place;
use crate::verify::Destination;

/// Why a key needs a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A storage in Git writes there.
    Storage,
    /// A Backup or a storage of a live cluster refers to it.
    Live,
    /// `leeward backups --copy-to` may have written there.
    Copies,
}

#[derive(Clone)]
pub(super) struct Folder {
    pub(super) place: Place,
    pub(super) purpose: Purpose,
}

#[derive(Default)]
pub(super) struct Archives {
    /// The folders by `BUCKET/PREFIX`.
    pub(super) folders: BTreeMap<String, Folder>,
    /// A message for each location that leeward cannot test.
    pub(super) invalid: BTreeSet<String>,
    /// Other endpoints at which Backups use a Secret that gets the new key.
    pub(super) other_endpoints: BTreeSet<String>,
}

impl Archives {
    /// Collects the folders. A Secret that holds one of `access_keys` counts like those that get the new key.
    pub(super) fn find(git: &GitState, subject: &Subject, live: &LiveState, access_keys: &[SecretString]) -> Self {
        let mut archives = Self::default();
        for cluster in live.clusters() {
            archives.add_live(subject, cluster, access_keys);
        }
        archives.add_copies(git, subject);

        let configured: BTreeSet<String> = subject.places.iter().map(Place::path).collect();
        archives.folders.retain(|path, _| {
            let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
            !parents.chain([path.as_str()]).any(|folder| configured.contains(folder))
        });
        archives
    }

    fn add_live(&mut self, subject: &Subject, cluster: &LiveCluster, access_keys: &[SecretString]) {
        let is_rotated =
            |storage: &Storage| storage.credentials_secret().is_some_and(|name| cluster.rotated.contains(name));
        let uses_key = |storage: &Storage| {
            let secret = storage.credentials_secret().and_then(|name| cluster.secrets.get(name)?.as_ref().ok());
            let holds_key = secret.is_some_and(|secret| secrets::has(secret, access_keys));
            storage.endpoint() == subject.endpoint && (holds_key || is_rotated(storage))
        };

        for storage in cluster.spec.storages.values().filter(|storage| uses_key(storage)) {
            self.add(subject, places(storage, &cluster.spec), Purpose::Live);
        }

        for backup in &cluster.backups {
            let Some(destination) = Destination::parse(&backup.destination) else { continue };
            let Some(storage) = recorded_storage(backup, cluster) else { continue };

            if uses_key(&storage) {
                let prefix = destination.path.rsplit_once('/').map_or("", |(folder, _)| folder);
                let s3 = json!({"bucket": destination.bucket, "prefix": prefix, "region": storage.text("region")});
                let folder = Storage { name: storage.name, value: json!({"type": "s3", "s3": s3}) };
                self.add(subject, place(&folder).map(|place| vec![place]), Purpose::Live);
            } else if is_rotated(&storage) {
                self.other_endpoints.insert(storage.endpoint());
            }
        }
    }

    fn add_copies(&mut self, git: &GitState, subject: &Subject) {
        for (cluster, storages) in &subject.clusters {
            let folder = match &cluster.id.namespace {
                Some(namespace) => format!("copies/{namespace}/{}", cluster.id.name),
                None => "copies".to_owned(),
            };

            for (name, entry) in git.known.targets(cluster) {
                let Ok(Target::S3(target)) = entry.target(name, WrittenAs::Fields) else { continue };
                let copies = target_storage(name, &target, &folder);
                let uses_key =
                    storages.iter().any(|storage| storage.credentials_secret() == copies.credentials_secret());

                if uses_key && copies.endpoint() == subject.endpoint {
                    self.add(subject, place(&copies).map(|place| vec![place]), Purpose::Copies);
                }
            }
        }
    }

    fn add(&mut self, subject: &Subject, places: Result<Vec<Place>, Failure>, purpose: Purpose) {
        let places = places.unwrap_or_else(|failure| {
            self.invalid.insert(failure.fact);
            Vec::new()
        });

        for Place { bucket, prefix, region, .. } in places {
            // The key goes only to the server that Git or the flags name.
            let place = Place { bucket, prefix, region, ..subject.places[0].clone() };
            self.folders.entry(place.path()).or_insert(Folder { place, purpose });
        }
    }
}

/// Returns the storage in a Backup's status, or else the cluster's storage of that name.
fn recorded_storage(backup: &BackupObject, cluster: &LiveCluster) -> Option<Storage> {
    if backup.s3.is_null() {
        return cluster
            .spec
            .storages
            .get(&backup.storage)
            .filter(|_| backup.cluster == cluster.state.meta.name)
            .cloned();
    }
    Some(Storage { name: backup.storage.clone(), value: json!({"type": "s3", "s3": backup.s3}) })
}
