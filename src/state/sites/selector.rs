//! Connects `diagnose` and `backups` to the one live cluster that the user selects.
//!
//! Both also work outside a repository. Inside one, Git supplies the kubeconfig context and
//! distinguishes clusters that have the same name on different sites (API servers). In Git, such
//! clusters differ in their root, the folder that deploys them.

use std::collections::BTreeSet;
use std::sync::Arc;

use leeward_adapters::errors::clone_error;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_core::failure::{Failure, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::name::closest_cluster_name;
use leeward_core::model::observed::ClusterState;
use leeward_core::model::selector::Selector;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint};

use super::Connection;
use super::cluster_lookup::{self, NamespacedName};
use crate::state::unread::live_cluster_keys;
use crate::state::{Sites, sites};

pub(crate) struct ClusterSelector<'a> {
    pub(crate) sites: &'a Sites,
    /// The clusters of the repository, or `None` outside of one.
    pub(crate) fleet: Option<anyhow::Result<Arc<Fleet>>>,
    /// The values of `--cluster`, as `[ROOT:][NAMESPACE/]NAME`.
    pub(crate) names: &'a [String],
    pub(crate) access: KubeOptions,
}

/// A cluster on an API server.
pub(crate) struct ConnectedCluster {
    pub(crate) client: Connection,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The clusters of the repository; empty outside of one.
    pub(crate) fleet: Arc<Fleet>,
    /// The matching cluster of the repository, if there is exactly one.
    pub(crate) id: Option<ClusterId>,
    /// A note for the user, if the live object may belong to another root than the named one.
    pub(crate) identity_note: Option<String>,
}

impl ConnectedCluster {
    /// Returns `ROOT:NAMESPACE/NAME` if later commands need the root to select this cluster.
    pub(crate) fn qualified_name(&self) -> Option<String> {
        self.id
            .as_ref()
            .filter(|id| self.fleet.has_name_clash(id))
            .map(ToString::to_string)
    }
}

impl ClusterSelector<'_> {
    /// Connects to the cluster's API server.
    ///
    /// # Errors
    /// Refuses an ambiguous selection, and an API server that is known to run a different cluster.
    pub(crate) fn connect(&self) -> anyhow::Result<ConnectedCluster> {
        let has_root_prefix = self
            .names
            .iter()
            .any(|name| Selector::new(name).root.is_some());
        let fleet = match &self.fleet {
            Some(Ok(fleet)) => Arc::clone(fleet),
            Some(Err(error)) if has_root_prefix => return Err(clone_error(error)),
            // Without a root, the flags select a live object and make no claim about Git.
            Some(Err(_)) | None => Arc::default(),
        };

        let is_selected = |id: &&ClusterId| self.names.iter().all(|name| id.matches_selector(name));
        let mut candidates: Vec<&ClusterId> = fleet.clusters().filter(is_selected).collect();
        if has_root_prefix && candidates.is_empty() && fleet.config().has_contexts() {
            return Err(self.unknown_cluster(&fleet).into());
        }

        let client = self
            .sites
            .connect(&self.choose_access(&fleet, &candidates)?)?;
        let NamespacedName { namespace, name } = cluster_lookup::find(&client, self.names)?;

        // Determine which cluster in Git the live object is.
        candidates.retain(|id| id.name == name && id.may_be_in(&namespace));
        candidates.retain(|id| fleet.check_context(id, client.context()).is_ok());
        let mut identity_note = None;
        // If several roots declare this name, the live object has to be compared with them.
        if candidates.iter().any(|id| fleet.has_name_clash(id))
            && let Some(live) = sites::find_live(&client, &namespace, &name)
        {
            if has_root_prefix {
                // The user named the root, so there is one candidate, and a mismatch is reported.
                identity_note = check_named_root(&fleet, candidates[0], &client, &live)?;
            } else {
                candidates.retain(|id| sites::check_identity(&fleet, id, &client, &live).is_ok());
            }
        }

        let id = (candidates.len() == 1).then(|| candidates[0].clone());
        Ok(ConnectedCluster {
            client,
            namespace,
            name,
            fleet,
            id,
            identity_note,
        })
    }

    /// Returns the refusal of a mistyped or unbuildable root, which must not fall back to the
    /// current context. `self.names` must not be empty.
    fn unknown_cluster(&self, fleet: &Fleet) -> Failure {
        let name = &self.names[0];
        let known: Vec<String> = fleet.clusters().map(ToString::to_string).collect();
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        let suggestion =
            ArgumentValue::known_or(closest_cluster_name(name, &known), "NAMESPACE/NAME");

        refused(format!(
            "the base builds no cluster `{}`",
            name.escape_debug()
        ))
        .hint(Hint::flag(Flag::CLUSTER, suggestion))
    }

    /// Chooses the API server: the requested context if a candidate may run there, or else the
    /// configured one.
    fn choose_access(
        &self,
        fleet: &Fleet,
        candidates: &[&ClusterId],
    ) -> Result<KubeOptions, Failure> {
        let Some(first) = candidates.first() else {
            let context = self.access.context.as_ref();
            return Ok(KubeOptions {
                context: context.or(fleet.config().context.as_ref()).cloned(),
                ..self.access.clone()
            });
        };

        if let Some(context) = &self.access.context {
            let allows_context = |id: &&ClusterId| fleet.check_context(id, Some(context)).is_ok();
            // `leeward.yaml` may name a cluster outside Git that has the same name.
            let is_named_there = live_cluster_keys(fleet.config())
                .any(|(key, own)| own == context && self.names == [key.without_root]);
            if self.names.is_empty() || is_named_there || candidates.iter().any(allows_context) {
                return Ok(self.access.clone());
            }
        } else if has_several_contexts(fleet, candidates) {
            let names: Vec<String> = candidates.iter().map(ToString::to_string).collect();
            let message = format!(
                "clusters in several contexts match: `{}`",
                names.join("`, `")
            );
            return Err(refused(message).hint(Hint::flag(Flag::CLUSTER, &names[0])));
        }

        // This uses the configured context, and refuses a `--context` that contradicts it.
        sites::access_for_single(fleet, first, &self.access)
    }
}

/// Refuses a live object that is known to be another cluster than `id`. Returns a note for the user
/// if that is only possible.
fn check_named_root(
    fleet: &Fleet,
    id: &ClusterId,
    client: &KubeClient,
    live: &ClusterState,
) -> Result<Option<String>, Failure> {
    let Err(mismatch) = sites::check_identity(fleet, id, client, live) else {
        return Ok(None);
    };

    let failure = mismatch.to_failure(id, &client.describe());
    if mismatch.is_certain() {
        return Err(failure);
    }
    let advice = failure.hint_text().unwrap_or_default();
    Ok(Some(format!("{}; {advice}", failure.message)))
}

fn has_several_contexts(fleet: &Fleet, clusters: &[&ClusterId]) -> bool {
    let contexts: BTreeSet<_> = clusters
        .iter()
        .map(|id| fleet.config().context(id))
        .collect();
    contexts.len() > 1
}
