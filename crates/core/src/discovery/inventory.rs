//! An overview of the whole repository: the sites (Kubernetes clusters) that each root folder is
//! deployed to, and the database clusters that are not part of any root.

use std::collections::{BTreeMap, BTreeSet};

use super::folder_sync::SyncSpec;
use super::site::{Destination, Site};
use super::unmanaged::UnmanagedCluster;
use super::{Gaps, IndexedTree, Owner, RepoDiscovery, Root};
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// A root as it is deployed to one site.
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
    pub gaps: Gaps,
    installations: BTreeMap<RepoPath, Vec<Installation>>,
    address_assumptions: BTreeMap<RepoPath, String>,
}

impl Inventory {
    /// Returns a note if the source of one of the root's owners is only assumed to be this
    /// repository.
    pub(crate) fn address_assumption(&self, root: &RepoPath) -> Option<&String> {
        self.address_assumptions.get(root)
    }

    /// Returns the known installations of a root.
    pub fn installations(&self, root: &RepoPath) -> &[Installation] {
        self.installations.get(root).map_or_default(Vec::as_slice)
    }

    /// Returns whether a root is, or may be, deployed to several sites or namespaces.
    pub fn is_deployed_repeatedly(&self, root: &RepoPath) -> bool {
        let installations = self.installations(root);
        installations.iter().any(|installation| {
            let first = &installations[0];
            installation.is_template
                || installation.site != first.site
                || installation.owner.namespace != first.owner.namespace
        })
    }

    /// Returns whether two roots are known to be deployed to a common site.
    pub fn share_site(&self, root: &RepoPath, other: &RepoPath) -> bool {
        let has_site = |site: &Site| {
            self.installations(other)
                .iter()
                .any(|installation| installation.site.is_same_cluster(site))
        };
        root == other
            || self
                .installations(root)
                .iter()
                .any(|installation| has_site(&installation.site))
    }
}

/// Returns whether the target cluster or namespace still contains a `{{...}}` expression.
fn has_template_destination(sync_spec: &SyncSpec) -> bool {
    let is_template = |text: &str| text.contains("{{");
    matches!(&sync_spec.site.destination, Destination::Remote(name) if is_template(name))
        || sync_spec
            .owner
            .namespace
            .as_deref()
            .is_some_and(is_template)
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
        let mut address_assumptions = BTreeMap::new();
        for sync in &self.owners.syncs {
            let deployed = self.roots_deployed_by(sync, &paths);
            let sync_spec = &sync.spec;
            let is_template = sync_spec.is_generated && has_template_destination(sync_spec);
            for root in deployed {
                if self.owners.reports_assumptions
                    && let Some(assumption) = sync.assumption()
                {
                    address_assumptions.insert(root.clone(), assumption);
                }
                installations.entry(root).or_default().push(Installation {
                    site: sync_spec.site.clone(),
                    owner: sync_spec.owner.clone(),
                    revision: sync_spec.revision.clone(),
                    is_template,
                    is_generated: sync_spec.is_generated,
                });
            }
        }

        let unreadable = self.find_unreadable_files(&roots)?;
        let mut unmanaged = self.unmanaged_clusters(&roots)?;
        for cluster in &mut unmanaged {
            // Mark only clusters without a name as unreadable. A file can have several releases,
            // and an error in one of them does not affect those that were read.
            if cluster.name.is_none()
                && let Some(file) = unreadable.get(&cluster.file)
            {
                cluster.mark_unreadable(file);
            }
        }
        let gaps = self.find_gaps(&roots, unreadable);

        Ok(Inventory {
            discovery,
            unowned_roots: unowned,
            unmanaged,
            gaps,
            installations,
            address_assumptions,
        })
    }

    /// Returns the kustomizations with a cluster that `discovery` omits, if nothing includes them.
    pub(crate) fn unowned_roots(&self, discovery: &RepoDiscovery) -> anyhow::Result<Vec<Root>> {
        let mut folders: BTreeSet<RepoPath> = self
            .scan
            .clusters
            .iter()
            .flat_map(|file| {
                let includers = self.graph.includers(&file.path).into_iter();
                includers.filter(|folder| !self.usage().is_excluded_from(&file.path, folder))
            })
            .collect();

        for root in &discovery.roots {
            folders.remove(&root.path);
        }

        folders
            .iter()
            .filter(|folder| !self.graph.is_included(folder))
            .filter(|folder| {
                !self.graph.kustomizations[*folder].is_component
                    && self.graph.find_build_error(folder).is_none()
            })
            .map(|folder| self.root_at(folder))
            .collect()
    }
}
