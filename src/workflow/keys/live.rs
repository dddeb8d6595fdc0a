//! Reads the clusters that use a key, each from its own API server. Secrets are read by name, and
//! only on request.
//!
//! One cluster in Git can be deployed to several API servers, called sites. It counts as read only
//! if all its deployments were found, because a missed one may still use the old key.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{KubeOptions, ReadDetail, ReadRequest};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::keys::{ScopedCluster, list_restore_secrets};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::ObjectId;
use leeward_core::model::observed::{BackupObject, ClusterState, RestoreObject};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

use super::KeySettings;
use super::scope::KeyScope;
use super::users::KeyUsers;
use crate::state::sites::{Connection, LiveCluster, check_identity, cluster_lookup};
use crate::state::{Declared, Workspace};

/// One deployment of a cluster that Git declares.
pub(super) struct DeployedCluster {
    pub(super) client: Rc<Connection>,
    pub(super) live: LiveCluster,
    /// All Backups of the namespace: those of other and of deleted clusters can name the same
    /// Secret.
    pub(super) namespace_backups: Vec<BackupObject>,
    /// The names of the Secrets that get the new key.
    pub(super) rotated_secrets: BTreeSet<String>,
    /// The Restores of the namespace. Only [`DeployedClusters::read_other_users`] reads them.
    pub(super) restores: Vec<RestoreObject>,
    /// The existing Secrets that storages and Backups name, and after
    /// [`DeployedClusters::read_other_users`] those of targets and pending Restores.
    pub(super) secrets: BTreeMap<String, Result<Value, RequestError>>,
}

#[derive(Default)]
pub(super) struct DeployedClusters {
    /// The deployments of each cluster that were read.
    pub(super) found: BTreeMap<ClusterId, Vec<DeployedCluster>>,
    /// The clusters that were not read on all their sites, with the reason.
    pub(super) unread: BTreeMap<ClusterId, Failure>,
    /// The clusters whose name belongs to another cluster on an API server that was asked.
    pub(super) mismatched: BTreeSet<ClusterId>,
}

impl DeployedClusters {
    /// Reads the clusters in scope, from the contexts of `settings` or of `leeward.yaml`.
    ///
    /// # Errors
    /// Fails if Secrets are requested and an API server does not answer.
    pub(super) fn read(
        workspace: &Workspace,
        settings: &KeySettings,
        git: &KeyUsers,
        scope: &KeyScope,
    ) -> anyhow::Result<Self> {
        let mut reader = ClusterReader::new(workspace, settings, git, scope);

        for ScopedCluster {
            cluster, storages, ..
        } in &scope.clusters
        {
            match reader.read_cluster(&cluster.id, storages) {
                Ok(()) => {}
                Err(error) if settings.reads_secrets() => {
                    return Err(error.context(format!(
                        "failed to find out which key `{}` uses",
                        cluster.id
                    )));
                }
                Err(error) => {
                    reader
                        .live
                        .unread
                        .insert(cluster.id.clone(), refused(format!("{error:#}")));
                }
            }
        }

        Ok(reader.live)
    }

    /// Reads `clusters` that are not in scope. One that cannot be read is no error.
    pub(super) fn read_others(
        workspace: &Workspace,
        settings: &KeySettings,
        git: &KeyUsers,
        scope: &KeyScope,
        clusters: &[&Cluster],
    ) -> Self {
        let mut reader = ClusterReader::new(workspace, settings, git, scope);
        for Cluster { id, .. } in clusters {
            if let Err(error) = reader.read_cluster(id, &[]) {
                reader.live.unread.insert(id.clone(), to_failure(&error));
            }
        }
        reader.live.read_other_users(git);
        reader.live
    }

    /// Reads what else may need a key that is about to be disabled or deleted: the Restores, and the
    /// Secrets that they and the targets name. A cluster whose Restores cannot be listed is unread.
    pub(super) fn read_other_users(&mut self, git: &KeyUsers) {
        for cluster in &git.declared.clusters {
            for deployed in self.found.get_mut(&cluster.id).into_iter().flatten() {
                match deployed.live.list_restores(&deployed.client) {
                    Ok(objects) => {
                        deployed.restores = objects.iter().map(RestoreObject::from_value).collect();
                    }
                    Err(error) => {
                        let message = format!("failed to list the Restores: {}", error.message);
                        let failure = refused(message).optional_hint(error.hint);
                        self.unread.entry(cluster.id.clone()).or_insert(failure);
                    }
                }

                let mut names = git.target_secrets(cluster);
                names.extend(list_restore_secrets(&deployed.restores).map(str::to_owned));
                deployed.read_named_secrets(&names);
            }
        }
    }

    pub(super) fn clusters(&self) -> impl Iterator<Item = &DeployedCluster> {
        self.found.values().flatten()
    }

    /// Reads the storage Secrets of all clusters on the API servers that were read, even of those
    /// outside Git. Another host name can lead to the same server, so every endpoint counts.
    ///
    /// # Errors
    /// Fails if the clusters cannot be listed.
    pub(super) fn read_neighbour_secrets(
        &self,
    ) -> anyhow::Result<Vec<Result<Value, RequestError>>> {
        let clients: BTreeMap<_, _> = (self.clusters())
            .map(|cluster| (cluster.client.context(), &cluster.client))
            .collect();

        let mut secrets = Vec::new();
        for client in clients.into_values() {
            let objects = cluster_lookup::list_objects(client)
                .map_err(|error| external(error.message).optional_hint(error.hint))?;

            let mut ids = BTreeSet::new();
            for cluster in objects.iter().map(ClusterState::from_value) {
                let namespace = &cluster.meta.namespace;
                let spec = cluster.backup()?;
                let names = spec
                    .storages
                    .values()
                    .filter_map(Storage::credentials_secret);
                ids.extend(
                    names.map(|name| ObjectId::namespaced("", "v1", "Secret", namespace, name)),
                );
            }

            let to_request = |id| ReadRequest {
                id,
                detail: ReadDetail::Whole,
            };
            let requests: Vec<ReadRequest> = ids.into_iter().map(to_request).collect();
            for reading in client.read(&requests).into_values() {
                match reading {
                    ReadResult::Found(secret) => secrets.push(Ok(secret)),
                    ReadResult::Unread(error) => secrets.push(Err(error)),
                    ReadResult::Absent(_) => {}
                }
            }
        }
        Ok(secrets)
    }
}

struct ClusterReader<'a> {
    workspace: &'a Workspace,
    settings: &'a KeySettings,
    git: &'a KeyUsers<'a>,
    /// The host and port of the S3 server that the key is for.
    endpoint: &'a str,
    /// The connections, by kubeconfig context.
    clients: BTreeMap<Option<String>, Rc<Connection>>,
    /// The UIDs of the cluster objects that were counted already. Two contexts can lead to one API
    /// server.
    seen_uids: BTreeSet<String>,
    live: DeployedClusters,
}

impl<'a> ClusterReader<'a> {
    fn new(
        workspace: &'a Workspace,
        settings: &'a KeySettings,
        git: &'a KeyUsers<'a>,
        scope: &'a KeyScope,
    ) -> Self {
        Self {
            workspace,
            settings,
            git,
            endpoint: &scope.endpoint,
            clients: BTreeMap::new(),
            seen_uids: BTreeSet::new(),
            live: DeployedClusters::default(),
        }
    }

    /// Looks for a cluster on each API server that may run it, and records the result in
    /// `self.live`.
    fn read_cluster(&mut self, id: &ClusterId, rotated_storages: &[Storage]) -> anyhow::Result<()> {
        let servers = self.candidate_servers(id);
        let message = if servers.is_empty() {
            "no --context"
        } else {
            "it is in none of the clusters that were read"
        };
        let mut not_found_reason =
            refused(message).hint(Hint::flag(Flag::CONTEXT, placeholder("NAME,OTHER")));

        let mut deployments = Vec::new();
        // Clusters with the right name and storage endpoint that may or may not be the one in Git.
        let mut unidentified = Vec::new();

        for access in servers {
            let client = self.connect(&access)?;
            // Without a namespace in Git, the cluster cannot be looked up on any server.
            let Some(namespace) = &id.namespace else {
                break;
            };
            let Some((state, backups)) = cluster_lookup::read(&client, namespace, &id.name)? else {
                continue;
            };

            let identity = check_identity(self.git.fleet, id, &client, &state);
            // Invalid settings could hide a storage that uses the key.
            state.backup()?;
            let access = KubeOptions {
                context: client.context().map(str::to_owned),
                ..access
            };
            let live = self
                .workspace
                .live_cluster(Declared::Named(id), access, &state, &backups);
            let rotated_secrets = rotated_storages
                .iter()
                .filter_map(|storage| storage.secret_on_site(&live.spec))
                .map(str::to_owned)
                .collect();
            let cluster = DeployedCluster {
                client,
                live,
                namespace_backups: backups,
                rotated_secrets,
                restores: Vec::new(),
                secrets: BTreeMap::new(),
            };

            if let Err(mismatch) = identity {
                not_found_reason = mismatch.to_failure(id, &cluster.client.describe());
                self.live.mismatched.insert(id.clone());

                let uses_endpoint = cluster
                    .live
                    .spec
                    .storages
                    .values()
                    .any(|storage| storage.is_on_server_at(self.endpoint, Some(namespace)));
                if uses_endpoint && !mismatch.is_certain() {
                    unidentified.push(cluster);
                }
                continue;
            }

            let uid = &cluster.live.state.meta.uid;
            let is_counted_already = !uid.is_empty() && self.seen_uids.contains(uid);
            if !is_counted_already {
                self.seen_uids.insert(uid.clone());
                deployments.push(cluster);
            }
        }

        let completeness = if deployments.is_empty() {
            Err(not_found_reason)
        } else {
            self.check_count(id, deployments.len())
        };
        if let Err(reason) = completeness {
            self.live.unread.insert(id.clone(), reason);
        } else {
            // Unidentified clusters were not counted, but may be further deployments that Git does
            // not show.
            deployments.append(&mut unidentified);
        }

        if self.settings.reads_secrets() {
            deployments
                .iter_mut()
                .for_each(DeployedCluster::read_secrets);
        }
        self.live.found.insert(id.clone(), deployments);
        Ok(())
    }

    /// Checks that a cluster was found as often as it is deployed.
    fn check_count(&self, id: &ClusterId, found: usize) -> Result<(), Failure> {
        let Some(expected) = self.git.count_deployments(id) else {
            let failure = refused(format!(
                "Git does not show to how many sites `{}` is deployed",
                id.root
            ));
            return Err(failure.hint("check each site yourself, and disable the key with mc"));
        };
        if found >= expected {
            return Ok(());
        }

        let message = format!(
            "`{}` is deployed {expected} times, and leeward found {found}",
            id.root
        );
        Err(refused(message).hint(match self.git.fleet.config().context(id) {
            Some(_) => "remove the cluster's `context` from leeward.yaml, and name each site with --context".into(),
            None => Hint::flag(Flag::CONTEXT, placeholder("NAME,OTHER")),
        }))
    }

    /// Returns the API servers that may run a cluster.
    fn candidate_servers(&self, id: &ClusterId) -> Vec<KubeOptions> {
        let mut servers: Vec<KubeOptions> = Vec::new();
        for flags in self.settings.site_flags() {
            if let Some(server) = self.settings.access_to(self.git.fleet.config(), id, &flags)
                && servers
                    .iter()
                    .all(|listed| listed.context != server.context)
            {
                servers.push(server);
            }
        }
        servers
    }

    fn connect(&mut self, access: &KubeOptions) -> anyhow::Result<Rc<Connection>> {
        if !self.clients.contains_key(&access.context) {
            self.clients.insert(
                access.context.clone(),
                Rc::new(self.workspace.sites().connect(access)?),
            );
        }
        Ok(Rc::clone(&self.clients[&access.context]))
    }
}

impl DeployedCluster {
    fn read_secrets(&mut self) {
        let storage_secrets = self
            .live
            .spec
            .storages
            .values()
            .filter_map(Storage::credentials_secret);
        let backup_secrets = self
            .namespace_backups
            .iter()
            .filter_map(|backup| backup.s3["credentialsSecret"].as_str());
        let names = storage_secrets
            .chain(backup_secrets)
            .chain(self.rotated_secrets.iter().map(String::as_str))
            .map(str::to_owned)
            .collect();
        self.read_named_secrets(&names);
    }

    fn read_named_secrets(&mut self, names: &BTreeSet<String>) {
        let namespace = self.live.namespace.as_str();
        let request = |name: &String| ReadRequest {
            id: ObjectId::namespaced("", "v1", "Secret", namespace, name),
            detail: ReadDetail::Whole,
        };
        let requests: Vec<ReadRequest> = names
            .iter()
            .filter(|name| !name.is_empty() && !self.secrets.contains_key(*name))
            .map(request)
            .collect();

        for (id, reading) in self.client.read(&requests) {
            let secret = match reading {
                ReadResult::Found(secret) => Ok(secret),
                ReadResult::Unread(error) => Err(error),
                ReadResult::Absent(_) => continue,
            };
            self.secrets.insert(id.name, secret);
        }
    }
}
