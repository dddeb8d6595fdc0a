//! Lists the clusters of one API server, and finds each of them in Git.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use leeward_adapters::errors::{to_external_failure, with_hint};
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_core::failure::{Failure, external, hint_of, refused};
use leeward_core::fleet::{Fleet, IdentityMismatch, context_hint};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::live::ErrorReason;
use leeward_core::model::observed::ClusterState;
use leeward_core::report::ClusterRow;

use crate::state::sites::cluster_lookup;
use crate::state::unread::{UnreadReason, UnreadSource, live_cluster_keys};
use crate::state::{Sites, sites};

pub(super) struct Site {
    pub(super) access: KubeOptions,
    /// The kubeconfig context, also if it is the current one.
    pub(super) context: Option<String>,
    /// Sorted by namespace and name.
    pub(super) clusters: Vec<FoundCluster>,
    /// The reason why the site was not read. `clusters` then has those that Git places there.
    pub(super) error: Option<anyhow::Error>,
    /// Set if `error` is that of the list request.
    list_error: Option<ErrorReason>,
    /// A remark for the user, if the list may be incomplete.
    pub(super) note: Option<String>,
}

pub(super) struct FoundCluster {
    pub(super) namespace: String,
    pub(super) name: String,
    /// The value of `--cluster` that selects it.
    pub(super) selector: String,
    pub(super) id: Option<ClusterId>,
    /// The clusters of Git that it is or may be.
    pub(super) candidates: Vec<ClusterId>,
    /// `None` if its object was not read.
    pub(super) state: Option<ClusterState>,
    /// The names of its storages, if its object was read.
    pub(super) storages: Option<Vec<String>>,
    /// The reason why a cluster of Git was not found.
    pub(super) failure: Option<Failure>,
}

/// The clusters of Git by `NAMESPACE/NAME`.
pub(super) struct GitIndex<'a> {
    fleet: &'a Fleet,
    by_name: BTreeMap<String, Vec<&'a ClusterId>>,
}

impl<'a> GitIndex<'a> {
    pub(super) fn new(fleet: &'a Fleet) -> Self {
        let mut by_name: BTreeMap<String, Vec<&ClusterId>> = BTreeMap::new();
        for id in fleet.clusters() {
            by_name.entry(id.namespaced_name()).or_default().push(id);
        }
        Self { fleet, by_name }
    }

    /// Describes a live cluster, with the cluster of Git that it is.
    fn identify(&self, client: &KubeClient, live: &ClusterState) -> FoundCluster {
        let (namespace, name) = (&live.meta.namespace, &live.meta.name);
        // The namespace `-` means that Git does not specify one.
        let names = [format!("{namespace}/{name}"), format!("-/{name}")];
        let namesakes = names.iter().filter_map(|name| self.by_name.get(name));
        let mut matching = Vec::new();
        let mut candidates = BTreeSet::new();
        for &id in namesakes.flatten() {
            if self.fleet.check_context(id, client.context()).is_err() {
                continue;
            }
            let identity = sites::check_identity(self.fleet, id, client, live);
            if identity.is_ok() {
                matching.push(id);
            }
            candidates.insert(match identity {
                Err(IdentityMismatch::OtherCluster(other)) => other,
                _ => id.clone(),
            });
        }

        let id = (matching.len() == 1).then(|| matching[0]);
        let spec = live.backup().ok();
        FoundCluster {
            candidates: Vec::from_iter(candidates),
            state: Some(live.clone()),
            storages: spec.map(|spec| spec.storages.into_keys().collect()),
            ..self.describe(namespace, name, id)
        }
    }

    fn describe(&self, namespace: &str, name: &str, id: Option<&ClusterId>) -> FoundCluster {
        let needs_root = |id: &&ClusterId| id.namespace.is_none() || self.fleet.has_name_clash(id);
        FoundCluster {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            selector: (id.filter(needs_root))
                .map_or_else(|| format!("{namespace}/{name}"), ToString::to_string),
            id: id.cloned(),
            candidates: Vec::new(),
            state: None,
            storages: None,
            failure: None,
        }
    }

    /// Describes a cluster of Git that was not found.
    fn missing(&self, id: &ClusterId, failure: Failure) -> FoundCluster {
        let namespace = id.namespace.as_deref().unwrap_or("-");
        FoundCluster {
            failure: Some(failure),
            ..self.describe(namespace, &id.name, Some(id))
        }
    }

    /// Returns the namespaces in which Git may have a cluster on this site.
    fn namespaces(&self, context: Option<&str>) -> BTreeSet<&str> {
        let named = live_cluster_keys(self.fleet.config())
            .filter(|(_, own)| Some(*own) == context)
            .filter_map(|(key, _)| key.namespace);
        (self.fleet.clusters())
            .filter(|id| self.fleet.check_context(id, context).is_ok())
            .filter_map(|id| id.namespace.as_deref())
            .chain(named)
            .collect()
    }
}

impl Site {
    /// `expected` are the clusters that `leeward.yaml` places on this site.
    pub(super) fn read(
        connections: &Sites,
        index: &GitIndex<'_>,
        access: KubeOptions,
        expected: &[&ClusterId],
    ) -> Self {
        let mut site = Self {
            context: access.context.clone(),
            access,
            clusters: Vec::new(),
            error: None,
            list_error: None,
            note: None,
        };
        if let Err(error) = site.list(connections, index, expected) {
            let failure = to_external_failure(&error);
            let missing = expected.iter().map(|id| index.missing(id, failure.clone()));
            site.clusters = missing.collect();
            site.error = Some(error);
        }
        (site.clusters)
            .sort_by_cached_key(|cluster| (cluster.namespace.clone(), cluster.name.clone()));
        site
    }

    /// Returns whether `error` is a missing permission.
    pub(super) fn is_forbidden(&self) -> bool {
        self.list_error == Some(ErrorReason::Forbidden)
    }

    /// Takes `error`, for a command whose user can name a cluster instead of listing them. A named
    /// cluster can be read without the permission to list, and its storages are known from Git.
    pub(super) fn take_error(&mut self) -> Option<anyhow::Error> {
        let error = self.error.take()?;
        let lacks_hint = self.list_error.is_some() && hint_of(&error).is_none();
        if self.is_forbidden() || lacks_hint {
            Some(with_hint(&error, cluster_lookup::cluster_hint()))
        } else {
            Some(error)
        }
    }

    /// Returns `None` if the site was read.
    pub(super) fn to_unread(&self) -> Option<UnreadSource> {
        let mut failure = to_external_failure(self.error.as_ref()?);
        if self.is_forbidden() {
            failure = failure.hint("grant `list` on perconaxtradbclusters");
        }
        let name = match &self.context {
            Some(context) => format!("context {context}"),
            None => "the current context".to_owned(),
        };
        Some(UnreadSource {
            name,
            reason: UnreadReason::Site(failure),
        })
    }

    pub(super) fn row(&self, cluster: Option<&FoundCluster>, error: Option<Failure>) -> ClusterRow {
        ClusterRow {
            context: self.context.clone(),
            cluster: cluster.map(|cluster| cluster.selector.clone()),
            error: error.map(Into::into),
        }
    }

    fn list(
        &mut self,
        connections: &Sites,
        index: &GitIndex<'_>,
        expected: &[&ClusterId],
    ) -> anyhow::Result<()> {
        let mut client = connections.connect(&self.access)?;
        self.context = client.context().map(str::to_owned);
        for live in self.list_objects(index, &client)? {
            client.restart_time_limit();
            self.clusters.push(index.identify(&client, &live));
        }

        let found: BTreeSet<ClusterId> = (self
            .clusters
            .iter()
            .filter_map(|cluster| cluster.id.clone()))
        .collect();
        for id in expected.iter().filter(|id| !found.contains(**id)) {
            let message = format!("`{id}` was not found in {}", client.describe());
            let failure = refused(message).hint(context_hint(id));
            self.clusters.push(index.missing(id, failure));
        }
        Ok(())
    }

    /// Lists all namespaces at once. Without that right, lists the namespaces that Git names.
    fn list_objects(
        &mut self,
        index: &GitIndex<'_>,
        client: &KubeClient,
    ) -> anyhow::Result<Vec<ClusterState>> {
        let mut result = cluster_lookup::list_objects(client);
        if (result.as_ref()).is_err_and(|error| error.reason == ErrorReason::Forbidden) {
            let namespaces = index.namespaces(client.context());
            if !namespaces.is_empty() {
                result = cluster_lookup::list_in(client, namespaces.into_iter().map(Some));
            }
            if result.is_ok() {
                self.note = Some(format!(
                    "only the namespaces that Git names were searched in {}, because listing all is forbidden",
                    client.describe()
                ));
            }
        }

        let objects = result
            .map_err(|error| {
                self.list_error = Some(error.reason);
                external(error.message).optional_hint(error.hint)
            })
            .context("failed to find the cluster")?;
        Ok(objects.iter().map(ClusterState::from_value).collect())
    }
}
