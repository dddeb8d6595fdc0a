//! Reads everything that the key workflow needs from Git: the clusters, their sites and the sources
//! of their Secrets.
//!
//! A *site* is a Kubernetes API server, and a *root* is a kustomization that is deployed to one.

use std::collections::BTreeSet;

use super::other_clusters::{OtherCluster, find_other_clusters};
use crate::discovery::{IndexedTree, Inventory, Root, SecretSources, SecretTree};
use crate::fleet::Fleet;
use crate::git::Repository;
use crate::model::cluster::ClusterId;
use crate::workflow::declared_clusters::DeclaredClusters;
use crate::workflow::recovery::{load_fleet, read_committed_config};
use crate::workflow::roots::build_deployed_root;
use crate::workflow::{BuildOptions, RepositoryOptions};

pub(super) struct GitState {
    pub(super) declared: DeclaredClusters,
    /// Tells clusters with the same name on different sites apart.
    pub(super) fleet: Fleet,
    /// The files that define the Secrets.
    pub(super) sources: SecretSources,
    /// A message for each folder that cannot be read, and so may hold more clusters.
    pub(super) unread_folder_messages: Vec<String>,
    /// Every file of the repository.
    pub(super) paths: BTreeSet<String>,
    /// Clusters that may use the key but cannot be selected, such as those from Terraform.
    pub(super) other_clusters: Vec<OtherCluster>,
    inventory: Inventory,
}

impl GitState {
    pub(super) fn read(options: &RepositoryOptions) -> anyhow::Result<Self> {
        let declared = DeclaredClusters::read(&options.path, options.base.as_deref())?;
        let repository = Repository::open(&options.path)?;
        let tree = repository.tree(&repository.base(options.base.as_deref())?.commit)?;
        let paths = tree.walk()?;
        let indexed = IndexedTree::read(&tree, &paths, &tree.remote_addresses()?)?;
        let deployed_roots = indexed.deployed_roots()?;
        let inventory = indexed.inventory(&[])?;

        let unbuilt_roots = declared.unreadable_roots.iter().map(|broken| {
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
            .filter(|finding| finding.id == "kustomization-unreadable");
        let unread_folder_messages: Vec<String> = unbuilt_roots
            .chain(unparsed_kustomizations.map(|finding| finding.message.clone()))
            .collect();

        let config = read_committed_config(&tree)?.unwrap_or_default();
        let ids = declared.clusters.iter().map(|cluster| &cluster.id);
        let contexts = ids
            .filter_map(|id| Some((id.clone(), config.own_context(id)?.to_owned())))
            .collect();

        let builder = BuildOptions::default().create_builder();
        let build = |root: &Root| {
            let applied = build_deployed_root(&tree, root, &builder)
                .ok()?
                .with_flux_changes(root);
            Some(
                applied
                    .objects
                    .into_iter()
                    .map(|built| built.object)
                    .collect(),
            )
        };

        let sources = SecretSources::read(&SecretTree {
            files: &tree,
            paths: &paths,
            roots: &deployed_roots,
            clusters: &declared.clusters,
            contexts: &contexts,
            build: &build,
        })?;

        let other_clusters = find_other_clusters(&tree, &inventory, &builder);
        let fleet = load_fleet(&tree, &builder, config)?;
        let paths = paths.iter().map(|(path, _)| path.clone()).collect();
        Ok(Self {
            declared,
            fleet,
            sources,
            unread_folder_messages,
            paths,
            other_clusters,
            inventory,
        })
    }

    /// Returns how often a cluster in Git is deployed: several sites can deploy one folder.
    /// Returns `None` if an `ApplicationSet` generates any number of them.
    pub(super) fn count_deployments(&self, cluster: &ClusterId) -> Option<usize> {
        let installations = self.inventory.installations(&cluster.root);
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
}
