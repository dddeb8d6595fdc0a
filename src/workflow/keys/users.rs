//! The clusters that may use a key, with their sites and the sources of their Secrets.
//!
//! A *site* is a Kubernetes API server, and a *root* is a kustomization that is deployed to one.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use leeward_core::discovery::{Inventory, Root, SecretSources, SecretTree};
use leeward_core::failure::Failure;
use leeward_core::fleet::Fleet;
use leeward_core::keys::{OtherCluster, count_deployments};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::ids;
use leeward_core::model::location::canonical_aws_endpoint;
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::TargetSyntax;

use super::KeySettings;
use super::other_clusters::find_other_clusters;
use super::scope::target_storage;
use super::variables::{ResolvedClusters, resolve_clusters};
use crate::state::Workspace;
use crate::state::deployment::{ClusterSet, apply_flux_changes};

pub(crate) struct KeyUsers<'a> {
    /// The clusters in Git. Variables in a storage's location have the values from the cluster's
    /// site.
    pub(super) declared: Cow<'a, ClusterSet>,
    /// Why the site of a cluster with such variables was not read.
    unresolved: BTreeMap<ClusterId, Failure>,
    /// Tells clusters with the same name on different sites apart.
    pub(super) fleet: &'a Fleet,
    /// The files that define the Secrets.
    pub(super) sources: SecretSources,
    /// A message for each folder that cannot be read, and so may hold more clusters.
    pub(super) unread_folder_messages: Vec<String>,
    /// Every file of the repository.
    pub(super) paths: BTreeSet<&'a str>,
    /// Clusters that may use the key but cannot be selected, such as those from Terraform.
    pub(super) other_clusters: Vec<OtherCluster>,
    pub(super) inventory: &'a Inventory,
}

impl<'a> KeyUsers<'a> {
    pub(crate) fn read(workspace: &'a Workspace, settings: &KeySettings) -> anyhow::Result<Self> {
        let base = workspace.base()?;
        let ResolvedClusters { declared, unread } = resolve_clusters(workspace, settings)?;
        let inventory = base.inventory()?;
        let paths = base.paths()?;

        let unbuilt_roots = declared.broken_roots.iter().map(|broken| {
            format!(
                "`{}` cannot be read: {}",
                broken.root.path,
                broken.error.root_cause()
            )
        });
        let unparsed_kustomizations = inventory
            .discovery
            .findings
            .iter()
            .filter(|finding| finding.id == ids::KUSTOMIZATION_UNREADABLE);
        let unread_folder_messages: Vec<String> = unbuilt_roots
            .chain(unparsed_kustomizations.map(|finding| finding.message.clone()))
            .collect();

        let config = base.config()?;
        let ids = declared.clusters.iter().map(|cluster| &cluster.id);
        let contexts = ids
            .filter_map(|id| Some((id.clone(), config.own_context(id)?.to_owned())))
            .collect();

        let builder = workspace.builder();
        let build = |root: &Root| {
            let applied = apply_flux_changes(base.build_all_objects(root, &builder).ok()?, root);
            Some(
                applied
                    .objects
                    .iter()
                    .map(|built| built.object.clone())
                    .collect(),
            )
        };

        let sources = SecretSources::read(&SecretTree {
            files: &base.tree()?,
            paths,
            roots: base.deployed_roots()?,
            clusters: &declared.clusters,
            contexts: &contexts,
            build: &build,
        })?;

        let other_clusters = find_other_clusters(base, inventory, &builder);
        let fleet = base.fleet()?;
        let paths = paths.iter().map(|(path, _)| path.as_str()).collect();
        Ok(Self {
            declared,
            unresolved: unread,
            fleet,
            sources,
            unread_folder_messages,
            paths,
            other_clusters,
            inventory,
        })
    }

    /// Adds to an error in a cluster's storage why its variables have no values.
    pub(super) fn explain_unresolved(&self, cluster: &ClusterId, failure: Failure) -> Failure {
        let Some(reason) = self.unresolved.get(cluster) else {
            return failure;
        };
        let message = format!(
            "{}; failed to read `{cluster}`: {}",
            failure.message, reason.message
        );
        Failure { message, ..failure }
            .hint("restore the access to that site")
            .optional_hint(reason.hint.clone())
    }

    /// Returns the S3 targets of a cluster as storages. A failover uses the keys in their Secrets.
    pub(super) fn target_storages(&self, cluster: &Cluster) -> Vec<Storage> {
        let targets = self.declared.targets(cluster).into_iter();
        targets
            .filter_map(
                |(name, entry)| match entry.to_target(name, TargetSyntax::Fields) {
                    Ok(Target::S3(target)) => Some(target_storage(name, &target, "")),
                    _ => None,
                },
            )
            .collect()
    }

    /// Returns the Secrets of a cluster's targets that may be on a MinIO, under any of its addresses.
    pub(super) fn target_secrets(&self, cluster: &Cluster) -> BTreeSet<String> {
        let targets = self.target_storages(cluster);
        (targets.iter().filter(|target| may_be_minio(target)))
            .filter_map(Storage::credentials_secret)
            .map(str::to_owned)
            .collect()
    }

    /// See [`count_deployments`].
    pub(super) fn count_deployments(&self, cluster: &ClusterId) -> Option<usize> {
        count_deployments(self.inventory, cluster)
    }
}

pub(super) fn may_be_minio(storage: &Storage) -> bool {
    storage.kind() == "s3" && canonical_aws_endpoint(&storage.endpoint(), None).is_none()
}
