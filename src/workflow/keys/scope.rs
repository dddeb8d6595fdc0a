//! The scope of a key: the clusters that will use it and the S3 folders in which it has to work.
//!
//! A folder that is missing here is missing in the key's policy, which would break its backups. So
//! the scope covers every storage that shares a Secret with a selected one, and records each
//! cluster that could not be checked.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::s3::{S3Location, UnsupportedStorage};
use leeward_core::failure::{Failure, refused};
use leeward_core::keys::{
    OtherCluster, ScopedCluster, SecretRef, TargetSecret, find_groups, list_secrets,
};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::model::server_id::ServerId;
use leeward_core::model::target::S3Target;

use super::KeySettings;
use super::users::KeyUsers;

#[derive(Default)]
pub(super) struct KeyScope {
    /// The name of the storage or the target.
    pub(super) name: String,
    /// Whether backups have yet to move to the storage.
    pub(super) is_target: bool,
    /// The folders of the storages. There is at least one, and all are on the same server.
    pub(super) locations: Vec<S3Location>,
    pub(super) clusters: Vec<ScopedCluster>,
    /// A message for each Git folder or cluster that may use the key and cannot be checked.
    pub(super) unchecked_messages: Vec<String>,
    /// The host and port of the server according to Git.
    pub(super) endpoint: String,
    /// `None` only while the scope has no cluster.
    pub(super) server_id: Option<ServerId>,
    /// Whether `--context` chose between servers, so that later commands have to name the clusters.
    pub(super) is_chosen_by_context: bool,
    /// Whether Git has clusters for which `endpoint` may lead to another server.
    pub(super) is_endpoint_ambiguous: bool,
    /// The namespace in which a short Service name is resolved.
    pub(super) namespace: Option<String>,
    /// The site whose API server can forward a port to the Service.
    pub(super) site: Option<SiteAccess>,
    /// The clusters that were not selected, but get the key through a shared Secret.
    pub(super) added_clusters: Vec<String>,
    /// The Secrets of targets on the server that do not get the key, but may hold the old one.
    pub(super) target_secrets: Vec<TargetSecret>,
    /// The Secrets that must not get the key, with the reason.
    pub(super) conflicts: BTreeMap<SecretRef, String>,
}

impl KeyScope {
    /// Returns a location whose endpoint and TLS settings stand for all, as they share one server.
    pub(super) fn server(&self) -> &S3Location {
        &self.locations[0]
    }

    /// Returns whether a storage has one of the names of the server. Its site is not compared, because
    /// a policy with a spare folder breaks no backup.
    pub(super) fn may_be_on_server(&self, storage: &Storage) -> bool {
        storage.is_on_server_at(&self.endpoint, self.namespace.as_deref())
    }

    /// Returns the names of the Secrets that get the key, each with its cluster.
    pub(super) fn secrets(&self) -> impl Iterator<Item = (&Cluster, &str)> {
        list_secrets(&self.clusters)
    }

    /// Adds the storages that share a Secret with the selected ones. If one is on another server,
    /// the Secret has a conflict.
    pub(super) fn add_sharing_storages(&mut self, git: &KeyUsers) -> Result<(), Failure> {
        let selected = self.clusters.clone();
        // The index of each cluster in `self.clusters`.
        let mut positions: BTreeMap<_, _> = selected
            .iter()
            .map(|scoped| &scoped.cluster.id)
            .zip(0..)
            .collect();

        // All storages of a group read a shared Secret, so they always have the same key. The code
        // below calls each of them a `reader`.
        for group in find_groups(&git.sources, &git.declared.clusters, &selected) {
            let (on_same_server, on_other_servers): (Vec<_>, Vec<_>) =
                group.into_iter().partition(|reader| {
                    Some(reader.cluster.server_of(reader.storage)) == self.server_id
                });
            let conflict = on_other_servers.first().map(|reader| {
                format!(
                    "storage `{}` of {} would get the key too, but it is on {}, where the key was not tested: \
                     give it a Secret of its own",
                    reader.storage.name,
                    git.declared.display_name(&reader.cluster.id),
                    reader.cluster.display_endpoint(reader.storage)
                )
            });

            for reader in on_same_server {
                if let Some(reason) = &conflict {
                    self.conflicts.insert(reader.secret, reason.clone());
                }

                let next_position = self.clusters.len();
                let position = *positions.entry(&reader.cluster.id).or_insert(next_position);
                let is_new_cluster = position == next_position;
                if is_new_cluster {
                    let name = git.declared.display_name(&reader.cluster.id);
                    self.added_clusters.push(name.clone());
                    self.clusters.push(ScopedCluster {
                        cluster: reader.cluster.clone(),
                        name,
                        storages: Vec::new(),
                    });
                }

                let storages = &mut self.clusters[position].storages;
                if !storages.contains(reader.storage) {
                    storages.push(reader.storage.clone());
                    for location in storage_locations(reader.storage, &reader.cluster.backup)? {
                        self.add_location(location);
                    }
                }
            }
        }

        Ok(())
    }

    /// Records the targets of all clusters that may be on the server.
    pub(super) fn add_target_secrets(&mut self, git: &KeyUsers) {
        let Some(server) = &self.server_id else {
            return;
        };
        for cluster in &git.declared.clusters {
            for target in git.target_storages(cluster) {
                let secret = TargetSecret::new(cluster, &target, server, &self.clusters);
                self.target_secrets.extend(secret);
            }
        }
    }

    pub(super) fn find_target(&self, cluster: &ClusterId, secret: &str) -> Option<&TargetSecret> {
        (self.target_secrets.iter())
            .find(|entry| entry.cluster == *cluster && entry.secret == secret)
    }

    /// Takes account of a cluster that `--cluster` cannot select, such as one from Helm. Adds its
    /// folders if it may share a Secret, and adds to `unchecked_messages` if it may use the key
    /// unnoticed.
    pub(super) fn add_other_cluster(&mut self, other: &OtherCluster) {
        let reason = other.explain_unchecked(&self.endpoint, &self.clusters);
        self.unchecked_messages.extend(reason);
        let Some(backup) = &other.backup else { return };

        for storage in backup.storages.values() {
            if !self.may_be_on_server(storage) || !other.may_share_secret(storage, &self.clusters) {
                continue;
            }
            match storage_locations(storage, backup) {
                Ok(locations) => locations
                    .into_iter()
                    .for_each(|location| self.add_location(location)),
                Err(failure) => self
                    .unchecked_messages
                    .push(format!("{}: {}", other.description, failure.message)),
            }
        }
    }

    /// Sets the site of the clusters, or that of the flags if there are none. If several sites are
    /// possible, none is chosen, because the keys could go to another site's Service.
    pub(super) fn choose_site(&mut self, settings: &KeySettings, git: Option<&KeyUsers>) {
        let mut sites = BTreeSet::new();
        for flags in settings.site_flags() {
            let Some(git) = git else {
                sites.insert(flags.is_explicit().then(|| flags.site()));
                continue;
            };
            for scoped in &self.clusters {
                let access = settings.access_to(git.fleet.config(), &scoped.cluster.id, &flags);
                sites.insert(access.as_ref().map(KubeOptions::site));
            }
        }

        if let [Some(site)] = Vec::from_iter(sites).as_slice() {
            self.set_site(site.clone());
        }
    }

    pub(super) fn set_site(&mut self, site: SiteAccess) {
        for location in &mut self.locations {
            location.endpoint.set_site(Some(&site));
        }
        self.site = Some(site);
    }

    pub(super) fn add_location(&mut self, mut location: S3Location) {
        location.endpoint.set_namespace(self.namespace.as_deref());
        location.endpoint.set_site(self.site.as_ref());
        if !self.locations.contains(&location) {
            self.locations.push(location);
        }
    }
}

/// Returns the folders to which a storage writes. There can be two, because the binlog collector
/// ignores `s3.prefix` (docs/internals/operator.md 12.1).
pub(super) fn storage_locations(
    storage: &Storage,
    backup: &BackupSpec,
) -> Result<Vec<S3Location>, Failure> {
    let mut locations = vec![backup_location(storage)?];
    if backup.pitr.storage.as_ref() == Some(&storage.name)
        && storage.string_field("prefix").is_some()
    {
        let mut without_prefix = storage.clone();
        without_prefix.value["s3"]["prefix"] = "".into();
        locations.push(backup_location(&without_prefix)?);
    }
    Ok(locations)
}

/// Returns the folder of a storage's full backups.
pub(super) fn backup_location(storage: &Storage) -> Result<S3Location, Failure> {
    if let Some(variable) = storage.location_variable() {
        let message = format!(
            "storage `{}` uses `{variable}`, whose value was not read from a site",
            storage.name
        );
        return Err(refused(message).hint("add `--context NAME`; if several sites deploy the folder, or for a target, put the value into Git"));
    }

    S3Location::from_storage(storage).map_err(|error| match error {
        UnsupportedStorage::Kind(kind) => refused(format!(
            "storage `{}` is of type `{}`: only S3 has such keys",
            storage.name,
            kind.escape_debug()
        )),
        UnsupportedStorage::Setting(reason) => {
            refused(format!("storage `{}`: {reason}", storage.name))
        }
    })
}

/// Returns a folder of a target as a storage.
pub(super) fn target_storage(name: &str, target: &S3Target, folder: &str) -> Storage {
    let parts: Vec<&str> = [&target.bucket, &target.prefix, folder]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect();
    Storage {
        name: name.to_owned(),
        value: target.storage_entry(&parts.join("/")),
    }
}
