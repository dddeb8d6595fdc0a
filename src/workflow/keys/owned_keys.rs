//! Lists the keys of a MinIO admin, and deletes those that killed runs and abandoned pull requests
//! have left.
//!
//! A key is deleted only after Git and every live Secret on its server were read without finding it.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use leeward_adapters::git::Remote;
use leeward_adapters::kubernetes::PortForwards;
use leeward_adapters::s3::{MinioAdmin, S3Credentials, S3Location};
use leeward_core::failure::{Failure, external};
use leeward_core::keys::{ProposedKeyState, ScopedCluster, list_removable, rotation_digest};
use leeward_core::model::backup::Storage;
use leeward_core::model::git_address::GitAddress;
use leeward_core::model::live::RequestError;
use leeward_core::model::new_key::fingerprint;
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::model::server_id::ServerMatch;
use leeward_core::model::server_key::ServerKey;
use leeward_core::redact::Resolved;
use secrecy::{ExposeSecret as _, SecretString};

use super::live::DeployedClusters;
use super::scope::{KeyScope, backup_location};
use super::users::KeyUsers;
use super::{KeySettings, admins, secrets};
use crate::state::Workspace;

/// The keys that one admin user owns on one server.
pub(crate) struct OwnedKeys<'a> {
    settings: &'a KeySettings,
    server: S3Location,
    /// The host and port of the server according to Git.
    endpoint: String,
    admin: S3Credentials,
    /// In the same order as `keys`.
    access_keys: Vec<SecretString>,
    keys: Vec<ServerKey>,
    now: Timestamp,
}

impl<'a> OwnedKeys<'a> {
    /// Lists the keys with the credentials of an unattended run.
    ///
    /// # Errors
    /// Refuses a server for which the run has no usable credentials.
    pub(crate) fn of_storage(
        forwards: &PortForwards,
        storage: &Storage,
        namespace: Option<&str>,
        site: SiteAccess,
        settings: &'a KeySettings,
        now: Timestamp,
    ) -> Result<Self, Failure> {
        let mut scope = KeyScope {
            namespace: namespace.map(str::to_owned),
            endpoint: storage.endpoint(),
            ..KeyScope::default()
        };
        scope.add_location(backup_location(storage)?);
        scope.set_site(site);
        let admin = admins::find_listed(&mut scope)?;
        Self::list(forwards, &scope, &admin, settings, now).map_err(to_failure)
    }

    pub(super) fn list(
        forwards: &PortForwards,
        scope: &KeyScope,
        admin: &S3Credentials,
        settings: &'a KeySettings,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        let client = MinioAdmin::connect(forwards, scope.server(), admin, settings.timeout, now)?;
        let (access_keys, keys) = client.list_own_keys()?.into_iter().unzip();
        Ok(Self {
            settings,
            server: scope.server().clone(),
            endpoint: scope.endpoint.clone(),
            admin: admin.clone(),
            access_keys,
            keys,
            now,
        })
    }

    /// Returns whether `creator` is the [`creator_digest`] of this admin for a key.
    pub(crate) fn is_creator(&self, fingerprint: &str, creator: &str) -> bool {
        creator_digest(fingerprint, &self.admin) == creator
    }

    pub(crate) fn state(&self, fingerprint: &str, is_creator: bool) -> ProposedKeyState {
        ProposedKeyState::new(&self.keys, fingerprint, is_creator)
    }

    /// Deletes the keys that nothing uses. Returns a sentence for the user if there were any.
    ///
    /// # Errors
    /// Fails without deleting a key if something that could use it cannot be read.
    pub(crate) fn delete_unused(
        &self,
        workspace: &Workspace,
        remote: &Remote<'_>,
    ) -> anyhow::Result<Option<String>> {
        let digest = digest_of(workspace, remote, &self.endpoint)?;
        let mut unused = list_removable(&self.keys, &digest, self.now);

        // Search the local history first. That rules out the key in use and its predecessors
        // without a fetch.
        let repository = workspace.repository()?;
        let mut tips = vec![workspace.base()?.revision.commit.clone()];
        tips.extend((repository.leeward_branches()?.into_iter()).map(|(_, tip)| tip));
        repository.remove_committed(&tips, &mut unused)?;
        if !unused.is_empty() {
            repository.remove_committed(&remote.fetch_all_tips()?, &mut unused)?;
        }
        if !unused.is_empty() {
            self.remove_live(workspace, &mut unused)?;
        }
        if unused.is_empty() {
            return Ok(None);
        }

        for (access_key, _) in self.select(&unused) {
            MinioAdmin::connect(
                workspace.forwards(),
                &self.server,
                &self.admin,
                self.settings.timeout,
                self.now,
            )
            .and_then(|admin| admin.delete_key(access_key))
            .map_err(to_failure)?;
        }
        let noun = if unused.len() == 1 { "key" } else { "keys" };
        let times: Vec<String> = unused.values().map(Timestamp::to_string).collect();
        Ok(Some(format!(
            "deleted the unused {noun} that leeward created on {} at {}",
            Resolved::new(&self.endpoint),
            times.join(", ")
        )))
    }

    /// Removes from `fingerprints` those of the keys that a live Secret holds.
    fn remove_live(
        &self,
        workspace: &Workspace,
        fingerprints: &mut BTreeMap<String, Timestamp>,
    ) -> anyhow::Result<()> {
        let live = self.read_clusters(workspace)?;
        let candidates = fingerprints.clone();
        let neighbours = live.read_neighbour_secrets()?;
        let own = live.clusters().flat_map(|cluster| cluster.secrets.values());
        for secret in own.chain(&neighbours) {
            let secret = secret.as_ref().map_err(|error| to_failure(error.clone()))?;
            for (access_key, key) in self.select(&candidates) {
                if secrets::contains_key(secret, std::slice::from_ref(access_key)) {
                    fingerprints.remove(&key.fingerprint);
                }
            }
        }
        Ok(())
    }

    /// Reads every cluster that has a storage or a target on the server, with its Secrets.
    fn read_clusters(&self, workspace: &Workspace) -> anyhow::Result<DeployedClusters> {
        if !self.settings.reads_secrets() {
            bail!("the live Secrets were not read");
        }
        let git = KeyUsers::read(workspace, self.settings)?;
        let mut scope = KeyScope {
            endpoint: self.endpoint.clone(),
            unchecked_messages: git.unread_folder_messages.clone(),
            ..KeyScope::default()
        };
        // The `--context` of `advance` limits it to one site.
        let context = self.settings.contexts.first().map(String::as_str);
        let only_site = context.filter(|_| self.settings.is_unattended);
        for cluster in &git.declared.clusters {
            let mut storages: Vec<Storage> = cluster.backup.storages.values().cloned().collect();
            storages.extend(git.target_storages(cluster));
            // A key is deleted only if no cluster may use it, on any site and under any name.
            let servers = [&self.endpoint, &self.server.endpoint.server()]
                .map(|endpoint| cluster.server_at(endpoint));
            storages.retain(|storage| {
                let own = cluster.server_of(storage);
                servers
                    .iter()
                    .any(|server| own.compare(server) != ServerMatch::Different)
            });
            if storages.is_empty() {
                continue;
            }
            if let Some(context) = git
                .fleet
                .config()
                .conflicting_context(&cluster.id, only_site)
            {
                bail!("this run does not cover context `{context}`");
            }
            scope.clusters.push(ScopedCluster {
                cluster: cluster.clone(),
                name: git.declared.display_name(&cluster.id),
                storages,
            });
        }
        for other in &git.other_clusters {
            scope.add_other_cluster(other);
        }
        if let Some(reason) = scope.unchecked_messages.first() {
            bail!("{reason}");
        }

        let mut live = DeployedClusters::read(workspace, self.settings, &git, &scope)?;
        live.read_other_users(&git);
        if let Some((id, reason)) = live.unread.first_key_value() {
            bail!("`{id}` was not read: {}", reason.message);
        }
        Ok(live)
    }

    fn select(
        &self,
        fingerprints: &BTreeMap<String, Timestamp>,
    ) -> impl Iterator<Item = (&SecretString, &ServerKey)> {
        (self.access_keys.iter().zip(&self.keys))
            .filter(|(_, key)| fingerprints.contains_key(&key.fingerprint))
    }
}

/// Returns the [`rotation_digest`] for the base of `workspace`.
pub(super) fn digest_of(
    workspace: &Workspace,
    remote: &Remote<'_>,
    endpoint: &str,
) -> anyhow::Result<String> {
    // Unlike the URL, these parts have no password.
    let address = GitAddress::parse(remote.url()).context("the remote has no network address")?;
    let repository = format!("{}/{}", address.authority(), address.path);
    let branch = remote.short_branch_name(&workspace.base()?.revision.name);
    Ok(rotation_digest(&repository, branch, endpoint))
}

/// Identifies the admin that has created a key. The admin's password is no part of it.
pub(super) fn creator_digest(key_fingerprint: &str, admin: &S3Credentials) -> String {
    let user = admin.access_key.expose_secret();
    fingerprint(format!("{key_fingerprint}\n{user}").as_bytes())
}

fn to_failure(error: RequestError) -> Failure {
    external(error.message).optional_hint(error.hint)
}
