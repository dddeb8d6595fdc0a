//! The database clusters of a repository, and the rules that match a live object to one of them.
//!
//! Two roots (deployed kustomizations), such as `eu` and `us`, can both build a cluster `shop/db`.
//! Finding `shop/db` on an API server therefore does not show which of the two it is.

mod evidence;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use evidence::{BetterMatch, ClusterFingerprint, IdentityEvidence};

use crate::discovery::Root;
use crate::failure::{Failure, refused};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::deployer::Deployer;
use crate::model::live::ReadResult;
use crate::model::object::{Object, ObjectId};
use crate::model::observed::ClusterState;
use crate::suggestion::{Flag, Hint};

/// All clusters that one revision of a repository deploys.
#[derive(Debug, Default)]
pub struct Fleet {
    config: Config,
    /// The clusters, grouped by `metadata.name`.
    by_name: BTreeMap<String, BTreeMap<ClusterId, ClusterFingerprint>>,
    /// The ids of the clusters, by name and namespace.
    by_namespaced_name: BTreeMap<(String, Option<String>), BTreeSet<ClusterId>>,
    /// Whether a root could not be built. It may hold a cluster of any name.
    is_incomplete: bool,
}

/// The facts that one API server returned about a cluster object.
#[derive(Clone, Copy)]
pub struct ServerFacts<'a> {
    /// The kubeconfig context, or `None` for the service account of a pod.
    pub context: Option<&'a str>,
    pub cluster: &'a ClusterState,
    /// The objects named by [`Fleet::controller_objects`].
    pub controllers: &'a BTreeMap<ObjectId, ReadResult>,
}

/// The reason why a live object does not count for a cluster of the repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IdentityMismatch {
    /// `leeward.yaml` gives the cluster this other context.
    OtherContext(String),
    /// The live object is this other cluster of the repository.
    OtherCluster(ClusterId),
    /// The live object could equally be this other cluster of the repository.
    Ambiguous(ClusterId),
    /// The live object lacks the cluster's storages, so it may come from a root that does not
    /// build.
    OtherStorages,
}

impl IdentityMismatch {
    /// Returns whether the live object is known to be a different cluster.
    pub fn is_certain(&self) -> bool {
        matches!(self, Self::OtherContext(_) | Self::OtherCluster(_))
    }

    /// Returns the refusal to use `server` for the cluster `id`.
    pub fn to_failure(&self, id: &ClusterId, server: &str) -> Failure {
        let name = id.namespaced_name();
        let message = match self {
            Self::OtherContext(context) => {
                let message = format!(
                    "leeward.yaml says that `{id}` runs in context `{context}`, not in {server}"
                );
                return refused(message).hint(Hint::flag(Flag::CONTEXT, context));
            }
            Self::OtherCluster(other) => format!("`{name}` in {server} is `{other}`, not `{id}`"),
            Self::Ambiguous(other) => {
                format!("cannot tell whether `{name}` in {server} is `{id}` or `{other}`")
            }
            Self::OtherStorages => {
                format!(
                    "cannot tell whether `{name}` in {server} is `{id}`: its storages differ from those in Git"
                )
            }
        };

        refused(message).hint(context_hint(id))
    }
}

/// Returns the advice to configure the context of a cluster.
pub fn context_hint(id: &ClusterId) -> String {
    // A JSON string is also a quoted YAML key.
    let key = serde_json::Value::from(id.to_string());
    format!("in leeward.yaml, set `clusters: {{{key}: {{context: NAME}}}}`")
}

impl Fleet {
    /// Returns a fleet without clusters.
    pub fn new(config: Config) -> Self {
        Self {
            config,
            ..Self::default()
        }
    }

    /// Adds the clusters that a root builds.
    pub fn add_root(&mut self, root: &Root, clusters: &[Cluster]) {
        for cluster in clusters {
            let group = self.by_name.entry(cluster.id.name.clone()).or_default();
            group.insert(cluster.id.clone(), ClusterFingerprint::new(root, cluster));

            let key = (cluster.id.name.clone(), cluster.id.namespace.clone());
            let ids = self.by_namespaced_name.entry(key).or_default();
            ids.insert(cluster.id.clone());
        }
    }

    /// Records that a root could not be built.
    pub fn mark_incomplete(&mut self) {
        self.is_incomplete = true;
    }

    /// Returns the servers of a cluster's storages, as `host:port`.
    pub fn storage_endpoints(&self, id: &ClusterId) -> BTreeSet<String> {
        let locations = self
            .fingerprint(id)
            .into_iter()
            .flat_map(|own| &own.locations);
        let endpoints = locations.filter_map(|location| location.split('/').next());
        endpoints.map(str::to_owned).collect()
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    pub fn clusters(&self) -> impl Iterator<Item = &ClusterId> {
        self.by_name.values().flat_map(BTreeMap::keys)
    }

    /// Returns whether another cluster of the repository has, or may have, the same namespace and
    /// name.
    pub fn has_name_clash(&self, id: &ClusterId) -> bool {
        self.is_incomplete || self.clusters_with_same_name(id).next().is_some()
    }

    /// Returns the known clusters of other roots that have, or may have, the same namespace and
    /// name.
    pub(crate) fn name_clashes<'a>(
        &'a self,
        id: &'a ClusterId,
    ) -> impl Iterator<Item = &'a ClusterId> {
        self.clusters_with_same_name(id).map(|(other, _)| other)
    }

    /// Returns the Flux and Argo CD objects that help to tell `id` from clusters with the same
    /// name.
    pub fn controller_objects(&self, id: &ClusterId) -> BTreeSet<ObjectId> {
        let Some(fingerprint) = self.fingerprint(id) else {
            return BTreeSet::new();
        };
        if !self.has_name_clash(id) {
            return BTreeSet::new();
        }

        let owners = fingerprint.owners.iter();
        let installer = fingerprint.installer.iter();
        owners
            .map(|owner| Object::new(owner.manifest.clone()).id)
            .chain(installer.map(|installer| installer.id.clone()))
            .collect()
    }

    /// Returns the owner that the live object names in its metadata, so that the caller can read
    /// it. Returns `None` unless `id` may clash with another cluster and has no owner in Git that
    /// could tell them apart.
    pub fn live_owner(&self, id: &ClusterId, live: &ClusterState) -> Option<ObjectId> {
        if !self.fingerprint(id)?.owners.is_empty() || !self.has_name_clash(id) {
            return None;
        }
        Deployer::from_object(&live.value).controller_id()
    }

    /// Checks that `leeward.yaml` does not give the cluster a context other than `context`.
    pub fn check_context(
        &self,
        id: &ClusterId,
        context: Option<&str>,
    ) -> Result<(), IdentityMismatch> {
        match self.config.conflicting_context(id, context) {
            Some(configured) => Err(IdentityMismatch::OtherContext(configured.to_owned())),
            None => Ok(()),
        }
    }

    /// Checks that a live object with the cluster's namespace and name is that cluster.
    ///
    /// Evidence from the live object outranks a configured context, which may be a mistake.
    pub fn check_identity(
        &self,
        id: &ClusterId,
        facts: ServerFacts<'_>,
    ) -> Result<(), IdentityMismatch> {
        self.check_context(id, facts.context)?;

        // If the cluster's own root does not build, nothing is known about it.
        let empty_fingerprint = ClusterFingerprint::default();
        let fingerprint = self.fingerprint(id).unwrap_or(&empty_fingerprint);
        let evidence = IdentityEvidence::new(facts);
        let is_assigned_to_this_context =
            |id| facts.context.is_some() && self.config.context(id) == facts.context;
        let is_assigned_here = is_assigned_to_this_context(id);

        let mut ambiguous_with = None;
        for (other_id, other) in self.clusters_with_same_name(id) {
            match evidence.compare(fingerprint, other) {
                BetterMatch::First => continue,
                BetterMatch::Second => {
                    return Err(IdentityMismatch::OtherCluster(other_id.clone()));
                }
                BetterMatch::Tie => {}
            }

            // The live object could be either, so the contexts in `leeward.yaml` have to decide.
            let is_other_assigned_here = is_assigned_to_this_context(other_id);
            if is_other_assigned_here && !is_assigned_here {
                return Err(IdentityMismatch::OtherCluster(other_id.clone()));
            }

            let is_other_assigned_elsewhere = self.check_context(other_id, facts.context).is_err();
            let is_other_ruled_out = if is_assigned_here {
                !is_other_assigned_here
            } else {
                is_other_assigned_elsewhere
            };
            if !is_other_ruled_out {
                // Keep looking, because a later cluster may be a definite match.
                ambiguous_with.get_or_insert(other_id);
            }
        }

        if let Some(other) = ambiguous_with {
            return Err(IdentityMismatch::Ambiguous(other.clone()));
        }

        // A root that does not build may hide another cluster of this name. Ruling out the known
        // ones is then not enough.
        let is_confirmed = is_assigned_here
            || evidence.has_all_locations(fingerprint)
            || evidence.is_applied_from(fingerprint);
        if self.is_incomplete && !is_confirmed {
            return Err(IdentityMismatch::OtherStorages);
        }

        Ok(())
    }

    fn fingerprint(&self, id: &ClusterId) -> Option<&ClusterFingerprint> {
        self.by_name.get(&id.name)?.get(id)
    }

    /// Returns the clusters of other roots that share the name and may share the namespace.
    fn clusters_with_same_name<'a>(
        &'a self,
        id: &'a ClusterId,
    ) -> impl Iterator<Item = (&'a ClusterId, &'a ClusterFingerprint)> {
        // An unknown namespace may be any. The entries of one name are adjacent, and the one with
        // an unknown namespace is first.
        let key = |namespace: &Option<String>| (id.name.clone(), namespace.clone());
        let index = &self.by_namespaced_name;
        let groups: Vec<&BTreeSet<ClusterId>> = if id.namespace.is_some() {
            let keys = [key(&None), key(&id.namespace)];
            keys.iter().filter_map(|key| index.get(key)).collect()
        } else {
            let from_name = index.range(key(&None)..);
            let with_name = from_name.take_while(|((name, _), _)| *name == id.name);
            with_name.map(|(_, ids)| ids).collect()
        };

        (groups.into_iter().flatten())
            .filter(move |other| other.root != id.root)
            .filter_map(|other| Some((other, self.fingerprint(other)?)))
    }
}
