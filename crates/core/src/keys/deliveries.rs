//! Plans the deliveries of a new key: the shell commands that store it in each Secret.
//!
//! A Secret from Git gets one delivery for each source file. Any other Secret gets one for each
//! site. A *site* is a Kubernetes API server, and a *root* is a folder in Git that is deployed to
//! one.

use std::collections::{BTreeMap, BTreeSet};

use super::scoped_cluster::{ScopedCluster, list_secrets};
use super::sharing::SecretRef;
use crate::discovery::{Inventory, SecretLookup, SecretSources};
use crate::fleet::Fleet;
use crate::keys::delivery::{Delivery, DeliveryRequest, KubeContext, SecretManagement};
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, ids};

/// Plans how a new key reaches its Secrets, based on Git, the API servers and the user's options.
pub struct DeliveryPlanner<'a> {
    pub clusters: &'a [ScopedCluster],
    /// The Secrets that must not get the key, with the reason.
    pub conflicts: &'a BTreeMap<SecretRef, String>,
    pub fleet: &'a Fleet,
    pub inventory: &'a Inventory,
    pub sources: &'a SecretSources,
    /// Every file of the repository.
    pub paths: &'a BTreeSet<&'a str>,
    /// The contexts in which each cluster was found. `None` is the current context.
    pub found_in: BTreeMap<&'a ClusterId, Vec<Option<&'a str>>>,
    /// The clusters whose name belongs to another cluster on an API server that was asked.
    pub mismatched: &'a BTreeSet<ClusterId>,
    /// The contexts that the user named.
    pub contexts: &'a [String],
    /// The current context of the kubeconfig, if there is one.
    pub current_context: Option<&'a str>,
    pub kubeconfig: Option<&'a str>,
    pub key_file: &'a str,
    /// Whether the key has a session token.
    pub has_token: bool,
}

impl DeliveryPlanner<'_> {
    /// Returns the commands or the advice for each Secret.
    pub fn plan(&self) -> Vec<Delivery> {
        // Different roots may be on different sites, so one context cannot be assumed for all.
        let roots_without_context: BTreeSet<_> = self
            .clusters
            .iter()
            .map(|scoped| &scoped.cluster.id)
            .filter(|id| self.fleet.config().own_context(id).is_none())
            .map(|id| &id.root)
            .collect();
        let has_several_unconfigured_roots = roots_without_context.len() > 1;

        let mut deliveries = Vec::new();
        for (cluster, secret) in list_secrets(self.clusters) {
            let id = &cluster.id;
            // A new Secret is encrypted like an existing one of the same cluster.
            let mut secret_names = cluster
                .backup
                .storages
                .values()
                .filter_map(Storage::credentials_secret);
            let model_source = secret_names.find_map(|name| match self.sources.find(id, name) {
                SecretLookup::Found(source) => Some(source),
                SecretLookup::Absent | SecretLookup::Ambiguous(_) => None,
            });

            let secret_request = DeliveryRequest {
                root: &id.root,
                namespace: id.namespace.as_deref(),
                secret,
                key_file: self.key_file,
                has_token: self.has_token,
                context: self.choose_context(id, has_several_unconfigured_roots),
                kubeconfig: self.kubeconfig,
                sealing: &self.sources.find_sealing(id),
                model_source: model_source.as_deref(),
                file_exists: &|file| self.paths.contains(file.as_str()),
            };

            let mut delivery = secret_request.plan_delivery(&self.sources.find(id, secret));

            if let Some(conflict) = self.conflicts.get(&SecretRef {
                cluster: id.clone(),
                name: secret.to_owned(),
            }) {
                delivery.withhold(conflict.clone());
            }

            // A command that changes the live Secret without `--context` could hit the wrong site.
            if has_several_unconfigured_roots
                && secret_request.context == KubeContext::Current
                && delivery.managed_by == SecretManagement::Cluster
            {
                delivery
                    .note
                    .get_or_insert_with(|| format!("run this in the context of {}", id.root));
            }

            deliveries.push(delivery);
        }

        withhold_competing_seals(&mut deliveries);

        // Storages that share a Secret produce the same delivery. Keep the first.
        let mut seen = BTreeSet::new();
        deliveries.retain(|delivery| seen.insert((delivery.summary(), delivery.commands.clone())));
        deliveries
    }

    /// Returns the kubeconfig context for a cluster's commands, or `Unknown` if a guess could send
    /// the key to the wrong site. A root is unconfigured if `leeward.yaml` gives it no
    /// context.
    fn choose_context(
        &self,
        id: &ClusterId,
        has_several_unconfigured_roots: bool,
    ) -> KubeContext<'_> {
        let config = self.fleet.config();
        if count_deployments(self.inventory, id) != Some(1) {
            return KubeContext::Unknown;
        }

        let deployments = self.found_in.get(id).map_or_default(Vec::as_slice);
        if let [context] = deployments {
            return context.map_or(KubeContext::Current, KubeContext::Named);
        }
        // The cluster was found on several sites, or a site has another cluster with its name.
        if deployments.len() > 1 || self.mismatched.contains(id) {
            return KubeContext::Unknown;
        }

        // The cluster was not found, so only the configuration and the flags can tell.
        match (config.own_context(id), self.contexts) {
            (Some(configured), _) => KubeContext::Named(configured),
            // Git shows signs of several sites, but not which one has this cluster.
            _ if self.fleet.has_name_clash(id) || config.has_own_contexts() => KubeContext::Unknown,
            (None, []) => match self.current_context {
                Some(current) if !has_several_unconfigured_roots => KubeContext::Named(current),
                _ => KubeContext::Current,
            },
            (None, [only]) if !has_several_unconfigured_roots => KubeContext::Named(only),
            (None, _) => KubeContext::Unknown,
        }
    }
}

/// Withholds commands that would seal one Secret of one file in different ways: only the last site
/// could decrypt it.
fn withhold_competing_seals(deliveries: &mut [Delivery]) {
    let mut by_file: BTreeMap<_, Vec<&mut Delivery>> = BTreeMap::new();
    for delivery in deliveries
        .iter_mut()
        .filter(|delivery| delivery.managed_by == SecretManagement::SealedSecrets)
    {
        by_file
            .entry((delivery.file.clone(), delivery.secret.clone()))
            .or_default()
            .push(delivery);
    }

    let competing = by_file.into_values().filter(|group| {
        group
            .iter()
            .any(|delivery| delivery.commands != group[0].commands)
    });
    for delivery in competing.flatten() {
        delivery.withhold(
            "several sites or namespaces deploy this file: seal it so that all can decrypt it"
                .to_owned(),
        );
    }
}

/// Returns a cluster's warnings for the pull request of a key: the Secrets among `manual` that a
/// person has to update, and the `caveats` of the key's test.
pub fn warn_approver(cluster: &ClusterId, manual: &[Delivery], caveats: &[String]) -> Vec<Finding> {
    manual
        .iter()
        .filter(|delivery| delivery.root == cluster.root)
        .map(|delivery| {
            format!(
                "this change does not update Secret {}; store the new key there",
                delivery.summary()
            )
        })
        .chain(caveats.iter().cloned())
        .map(|message| Finding::warn(ids::SECRET_CONTENT, message))
        .collect()
}

/// Returns how often a cluster in Git is deployed: several sites can deploy one folder.
/// Returns `None` if an `ApplicationSet` generates any number of them.
pub fn count_deployments(inventory: &Inventory, cluster: &ClusterId) -> Option<usize> {
    let installations = inventory.installations(&cluster.root);
    if installations
        .iter()
        .any(|installation| installation.is_template)
    {
        return None;
    }

    // The owner is the Argo CD Application or Flux Kustomization that deploys the folder.
    let deployments: BTreeSet<_> = installations
        .iter()
        .map(|installation| (&installation.site, &installation.owner.display_name))
        .collect();

    // A folder without a known owner counts as deployed once.
    Some(deployments.len().max(1))
}
