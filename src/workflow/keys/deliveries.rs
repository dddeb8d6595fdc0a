//! Plans the deliveries of a new key: the shell commands that store it in each Secret.
//!
//! A Secret from Git gets one delivery for each source file. Any other Secret gets one for each
//! site. A *site* is a Kubernetes API server, and a *root* is a folder in Git that is deployed to
//! one.

use std::collections::{BTreeMap, BTreeSet};

use super::KeyContext;
use super::sharing::SecretRef;
use super::users::KeyUsers;
use crate::discovery::SecretLookup;
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::publish::{Delivery, DeliveryRequest, KubeContext, SecretManagement};
use crate::s3::S3Credentials;

impl KeyContext<'_> {
    /// Returns the commands or the advice for each Secret.
    pub(super) fn plan_deliveries(
        &self,
        git: &KeyUsers,
        keys: &S3Credentials,
    ) -> anyhow::Result<Vec<Delivery>> {
        // The commands run in the top folder of the repository.
        let key_file = self
            .request
            .key_file
            .canonicalize()
            .unwrap_or_else(|_| self.request.key_file.clone());
        let kubeconfig = self
            .request
            .kubeconfig
            .as_ref()
            .map(std::path::absolute)
            .transpose()?;
        let kubeconfig = kubeconfig.as_ref().map(|file| file.to_string_lossy());

        // Different roots may be on different sites, so one context cannot be assumed for all.
        let roots_without_context: BTreeSet<_> = self
            .scope
            .clusters
            .iter()
            .map(|scoped| &scoped.cluster.id)
            .filter(|id| git.fleet.config().own_context(id).is_none())
            .map(|id| &id.root)
            .collect();
        let has_several_unconfigured_roots = roots_without_context.len() > 1;

        let mut deliveries = Vec::new();
        for (cluster, secret) in self.scope.secrets() {
            let id = &cluster.id;
            // A new Secret is encrypted like an existing one of the same cluster.
            let mut secret_names = cluster
                .backup
                .storages
                .values()
                .filter_map(Storage::credentials_secret);
            let model_source = secret_names.find_map(|name| match git.sources.find(id, name) {
                SecretLookup::Found(source) => Some(source),
                SecretLookup::Absent | SecretLookup::Ambiguous(_) => None,
            });

            let secret_request = DeliveryRequest {
                root: &id.root,
                namespace: id.namespace.as_deref(),
                secret,
                key_file: &key_file.to_string_lossy(),
                has_token: keys.token.is_some(),
                context: self.choose_context(git, id, has_several_unconfigured_roots),
                kubeconfig: kubeconfig.as_deref(),
                sealing: &git.sources.find_sealing(id),
                model_source: model_source.as_deref(),
                file_exists: &|file| git.paths.contains(file.as_str()),
            };

            let mut delivery = secret_request.plan_delivery(&git.sources.find(id, secret));

            if let Some(conflict) = self.scope.conflicts.get(&SecretRef {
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
        Ok(deliveries)
    }

    /// Returns the kubeconfig context for a cluster's commands, or `Unknown` if a guess could send
    /// the key to the wrong site. A root is unconfigured if `leeward.yaml` gives it no
    /// context.
    fn choose_context<'a>(
        &'a self,
        git: &'a KeyUsers<'a>,
        id: &ClusterId,
        has_several_unconfigured_roots: bool,
    ) -> KubeContext<'a> {
        let config = git.fleet.config();
        if git.count_deployments(id) != Some(1) {
            return KubeContext::Unknown;
        }

        let deployments = self
            .live
            .found
            .get(id)
            .map(Vec::as_slice)
            .unwrap_or_default();
        if let [live] = deployments {
            return live
                .client
                .context()
                .map_or(KubeContext::Current, KubeContext::Named);
        }
        // The cluster was found on several sites, or a site has another cluster with its name.
        if deployments.len() > 1 || self.live.mismatched.contains(id) {
            return KubeContext::Unknown;
        }

        // The cluster was not found, so only the configuration and the flags can tell.
        match (config.own_context(id), self.request.contexts.as_slice()) {
            (Some(configured), _) => KubeContext::Named(configured),
            // Git shows signs of several sites, but not which one has this cluster.
            _ if git.fleet.has_name_clash(id) || config.has_own_contexts() => KubeContext::Unknown,
            (None, []) => KubeContext::Current,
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
