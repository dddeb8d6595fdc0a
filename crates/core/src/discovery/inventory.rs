//! An overview of the whole repository: the sites (Kubernetes clusters) that each root folder is
//! deployed to, and the database clusters that are not part of any root.

use std::collections::{BTreeMap, BTreeSet};

use super::site::Site;
use super::unmanaged::UnmanagedCluster;
use super::{IndexedTree, Owner, RepoDiscovery, Root};
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// One deployment of a root on one site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Installation {
    pub site: Site,
    /// The Flux Kustomization or Argo CD Application that deploys the root.
    pub owner: Owner,
    /// The branch, tag or commit that the owner deploys, if known.
    pub revision: Option<Revision>,
    /// Whether the destination is an unresolved `ApplicationSet` template, which can mean any
    /// number of sites.
    pub is_template: bool,
    /// Whether an `ApplicationSet` generates the owner.
    pub is_generated: bool,
}

/// Facts about the whole repository, whichever clusters a command selects.
#[derive(Debug, Clone, PartialEq)]
pub struct Inventory {
    /// Every root that has a cluster.
    pub discovery: RepoDiscovery,
    /// Further kustomizations that have a cluster. No known owner deploys them, but something else
    /// may.
    pub unowned_roots: Vec<Root>,
    /// The clusters that leeward cannot change.
    pub unmanaged: Vec<UnmanagedCluster>,
    installations: BTreeMap<RepoPath, Vec<Installation>>,
}

impl Inventory {
    /// Returns the known installations of a root.
    pub fn installations(&self, root: &RepoPath) -> &[Installation] {
        self.installations
            .get(root)
            .map(Vec::as_slice)
            .unwrap_or_default()
    }
}

impl IndexedTree<'_> {
    /// Builds the inventory. `selected` adds roots that the user named and discovery may not have
    /// found.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn inventory(&self, selected: &[Root]) -> anyhow::Result<Inventory> {
        let discovery = self.discover()?;
        let unowned = self.unowned_roots(&discovery)?;
        let roots: Vec<&Root> = discovery
            .roots
            .iter()
            .chain(&unowned)
            .chain(selected)
            .collect();
        let paths: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();

        let mut installations: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for deployment in self.owners.all_deployments() {
            let mut deployed =
                BTreeSet::from_iter(self.kustomizations_built_by(deployment, &paths));
            // The deployed folder can also be a root without a kustomization.
            deployed.extend(paths.get(&deployment.folder).cloned());

            let claim = &deployment.claim;
            let mut destination = claim.site.remote.iter().chain(&claim.owner.namespace);
            let is_template = claim.is_generated && destination.any(|text| text.contains("{{"));
            for root in deployed {
                installations.entry(root).or_default().push(Installation {
                    site: claim.site.clone(),
                    owner: claim.owner.clone(),
                    revision: claim.revision.clone(),
                    is_template,
                    is_generated: claim.is_generated,
                });
            }
        }

        let unmanaged = self.unmanaged_clusters(&roots)?;
        Ok(Inventory {
            discovery,
            unowned_roots: unowned,
            unmanaged,
            installations,
        })
    }

    /// Returns the kustomizations with a cluster that `discovery` omits, if nothing includes them
    /// or an `ApplicationSet` deploys them.
    pub fn unowned_roots(&self, discovery: &RepoDiscovery) -> anyhow::Result<Vec<Root>> {
        let deployed: BTreeSet<&RepoPath> = self
            .owners
            .all_deployments()
            .map(|deployment| &deployment.folder)
            .collect();
        let mut folders: BTreeSet<RepoPath> = self
            .scan
            .clusters
            .iter()
            .flat_map(|(file, _)| self.graph.includers(file))
            .collect();

        for root in &discovery.roots {
            folders.remove(&root.path);
        }

        folders
            .iter()
            .filter(|folder| !self.graph.is_included(folder) || deployed.contains(folder))
            .filter(|folder| {
                !self.graph.nodes[*folder].is_component
                    && self.graph.find_build_error(folder).is_none()
            })
            .map(|folder| self.root_at(folder))
            .collect()
    }
}
