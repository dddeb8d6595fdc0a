//! Reads the clusters that use a key, each from its own API server. Secrets are read by name, and only on request.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use serde_json::Value;

use super::git_state::GitState;
use super::places::Subject;
use crate::cli::KeyArgs;
use crate::failure::{Failure, refused};
use crate::kubernetes::{Access, Cluster as KubeClient, How, Wanted};
use crate::model::backup::{Backup, Storage};
use crate::model::cluster::ClusterId;
use crate::model::live::{Reading, Trouble};
use crate::model::object::ObjectId;
use crate::model::observed::{BackupObject, ClusterState};
use crate::workflow::cluster_lookup as subject;
use crate::workflow::sites::{access_for, check_identity};

/// How long an API server has for all answers.
const DEADLINE: Duration = Duration::from_mins(1);

/// A cluster of Git on one API server.
pub(super) struct LiveCluster {
    pub(super) client: Rc<KubeClient>,
    pub(super) state: ClusterState,
    pub(super) spec: Backup,
    /// All Backups of the namespace: those of other and of deleted clusters can name the same Secret.
    pub(super) backups: Vec<BackupObject>,
    /// The names of the Secrets that get the new key.
    pub(super) rotated: BTreeSet<String>,
    /// The existing Secrets that storages and Backups name.
    pub(super) secrets: BTreeMap<String, Result<Value, Trouble>>,
}

#[derive(Default)]
pub(super) struct LiveState {
    pub(super) found: BTreeMap<ClusterId, Vec<LiveCluster>>,
    /// The clusters that were not read on all their sites, with the reason.
    pub(super) unread: BTreeMap<ClusterId, Failure>,
    /// The clusters whose name belongs to another cluster on an API server that was asked.
    pub(super) mismatched: BTreeSet<ClusterId>,
}

impl LiveState {
    /// Reads the clusters that the flags or `leeward.yaml` lead to.
    ///
    /// # Errors
    /// Fails if Secrets are requested and an API server does not answer.
    pub(super) fn read(args: &KeyArgs, git: &GitState, subject: &Subject) -> anyhow::Result<Self> {
        let mut reader = Reader {
            args,
            git,
            endpoint: &subject.endpoint,
            clients: BTreeMap::new(),
            uids: BTreeSet::new(),
            live: Self::default(),
        };

        for (cluster, storages) in &subject.clusters {
            let rotated = storages.iter().filter_map(Storage::credentials_secret).map(str::to_owned).collect();
            match reader.read_cluster(&cluster.id, &rotated) {
                Ok(()) => {}
                Err(error) if reads_secrets(args) => {
                    return Err(error.context(format!("failed to find out which key `{}` uses", cluster.id)));
                }
                Err(error) => {
                    reader.live.unread.insert(cluster.id.clone(), refused(format!("{error:#}")));
                }
            }
        }
        Ok(reader.live)
    }

    pub(super) fn clusters(&self) -> impl Iterator<Item = &LiveCluster> {
        self.found.values().flatten()
    }
}

struct Reader<'a> {
    args: &'a KeyArgs,
    git: &'a GitState,
    endpoint: &'a str,
    clients: BTreeMap<Option<String>, Rc<KubeClient>>,
    /// The cluster objects that are assigned already. Two contexts can lead to one API server.
    uids: BTreeSet<String>,
    live: LiveState,
}

impl Reader<'_> {
    fn read_cluster(&mut self, id: &ClusterId, rotated: &BTreeSet<String>) -> anyhow::Result<()> {
        let accesses = self.list_accesses(id);
        let fact = if accesses.is_empty() { "no --context" } else { "it is in none of the clusters that were read" };
        let mut reason = refused(fact).hint("--context NAME,OTHER");
        let mut found = Vec::new();
        let mut unidentified = Vec::new();

        for access in accesses {
            let client = self.connect(&access)?;
            let Some(namespace) = &id.namespace else { break };
            let Some((state, backups)) = subject::read(&client, namespace, &id.name)? else { continue };

            let identity = check_identity(&self.git.fleet, id, &client, &state);
            let spec = state.backup()?;
            let cluster =
                LiveCluster { client, state, spec, backups, rotated: rotated.clone(), secrets: BTreeMap::new() };

            if let Err(mismatch) = identity {
                reason = mismatch.to_failure(id, &cluster.client.describe());
                self.live.mismatched.insert(id.clone());

                let uses_endpoint = cluster.spec.storages.values().any(|storage| storage.endpoint() == self.endpoint);
                unidentified.extend((uses_endpoint && !mismatch.is_certain()).then_some(cluster));
            } else if cluster.state.meta.uid.is_empty() || self.uids.insert(cluster.state.meta.uid.clone()) {
                found.push(cluster);
            }
        }

        let gap = if found.is_empty() { Some(reason) } else { self.check_count(id, found.len()).err() };
        if let Some(reason) = gap {
            self.live.unread.insert(id.clone(), reason);
        } else {
            // These do not stand in for the cluster, but may be further deployments of it that Git does not show.
            found.append(&mut unidentified);
        }

        if reads_secrets(self.args) {
            found.iter_mut().for_each(LiveCluster::read_secrets);
        }
        self.live.found.insert(id.clone(), found);
        Ok(())
    }

    /// Checks that a cluster was found as often as it is deployed.
    fn check_count(&self, id: &ClusterId, found: usize) -> Result<(), Failure> {
        let Some(expected) = self.git.count_deployments(id) else {
            let failure = refused(format!("Git does not show to how many sites `{}` is deployed", id.root));
            return Err(failure.hint("check each site yourself, and disable the key with mc"));
        };
        if found >= expected {
            return Ok(());
        }

        let fact = format!("`{}` is deployed {expected} times, and leeward found {found}", id.root);
        Err(refused(fact).hint(match self.git.fleet.config().context(id) {
            Some(_) => "remove the cluster's `context` from leeward.yaml, and name each site with --context",
            None => "--context NAME,OTHER",
        }))
    }

    /// Returns the API servers that may run a cluster. The current context counts only with `--kubeconfig`.
    fn list_accesses(&self, id: &ClusterId) -> Vec<Access> {
        let named = self.args.context.iter().map(Some).chain(self.args.context.is_empty().then_some(None));
        let flags = named.map(|context| Access::named(context, self.args.kubeconfig.as_ref(), DEADLINE));

        let mut seen = BTreeSet::new();
        flags
            .map(|flags| access_for(self.git.fleet.config(), id, &flags))
            .filter(|access| access.is_named() && seen.insert(access.context.clone()))
            .collect()
    }

    fn connect(&mut self, access: &Access) -> anyhow::Result<Rc<KubeClient>> {
        if !self.clients.contains_key(&access.context) {
            self.clients.insert(access.context.clone(), Rc::new(KubeClient::connect(access)?));
        }
        Ok(Rc::clone(&self.clients[&access.context]))
    }
}

impl LiveCluster {
    fn read_secrets(&mut self) {
        let of_storages = self.spec.storages.values().filter_map(Storage::credentials_secret);
        let of_backups = self.backups.iter().filter_map(|backup| backup.s3["credentialsSecret"].as_str());
        let names: BTreeSet<&str> =
            of_storages.chain(of_backups).chain(self.rotated.iter().map(String::as_str)).collect();

        let namespace = self.state.meta.namespace.as_str();
        let request = |name| Wanted { id: ObjectId::within(("", "v1", "Secret"), (namespace, name)), how: How::Whole };
        let requests: Vec<Wanted> = names.into_iter().filter(|name| !name.is_empty()).map(request).collect();

        for (id, reading) in self.client.read(&requests) {
            let secret = match reading {
                Reading::Found(secret) => Ok(secret),
                Reading::Unread(error) => Err(error),
                Reading::Absent(_) => continue,
            };
            self.secrets.insert(id.name, secret);
        }
    }
}

fn reads_secrets(args: &KeyArgs) -> bool {
    args.revoke || args.read_secrets
}
