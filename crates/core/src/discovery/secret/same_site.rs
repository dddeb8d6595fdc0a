//! Decides whether two folders are deployed to the same site (Kubernetes cluster), to match a
//! Secret to its database.
//!
//! Comparing [`Site`](crate::discovery::Site) values is not enough for this: separate files in one
//! bootstrap folder can be different `Site`s, and a folder without a Flux or Argo CD object has
//! none. This module groups entry points by folder, also uses kubeconfig contexts and cluster
//! names, and can answer "unknown".

use std::collections::{BTreeMap, BTreeSet};

use super::manifests::DeployUnit;
use super::tree::SecretTree;
use crate::discovery::Owner;
use crate::model::cluster::ClusterId;
use crate::model::path::RepoPath;

/// How the sites of two folders relate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SiteRelation {
    Same,
    Different,
    /// Different entry points deploy the folders, which usually means different sites.
    DeployedSeparately,
    Unknown,
}

/// The start of a chain of Flux or Argo CD objects. Everything that it deploys is expected to run
/// on one site.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct EntryPoint {
    /// The folder of the topmost controller object.
    folder: RepoPath,
    /// The API server that the last controller object names.
    destination: DestinationFields,
}

/// The fields that select an API server. Each is kept as JSON text, because it is only compared.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct DestinationFields {
    flux_kubeconfig: String,
    argo_server: String,
    argo_name: String,
}

/// The evidence about the site of a root (a deployed folder) with database clusters.
#[derive(Default)]
struct SiteEvidence {
    context: Option<String>,
    /// `NAMESPACE/NAME` of each cluster.
    clusters: BTreeSet<String>,
    entry_points: BTreeSet<EntryPoint>,
}

/// Something that can have only one value on a site.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum UniquePerSite {
    /// The file of the Flux or Argo CD object (owner) with this kind and name.
    OwnerFile(String),
    /// The root of the database cluster with this namespace and name.
    ClusterRoot(String),
    /// The kubeconfig context.
    Context,
}

/// The evidence about the sites of all roots.
#[derive(Default)]
pub(super) struct SiteMap {
    roots: BTreeMap<RepoPath, SiteEvidence>,
    /// For the file of a controller object, the files of the controller objects that deploy it.
    parents: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// Entry points that lead to several sites, and so prove nothing.
    multi_site_entry_points: BTreeSet<EntryPoint>,
}

impl SiteMap {
    /// Collects the evidence. `inputs` holds the input files of each root.
    pub(super) fn new(tree: &SecretTree<'_>, inputs: &[BTreeSet<RepoPath>]) -> Self {
        let mut map = Self::default();
        map.add_clusters(tree);
        map.add_parents(tree, inputs);
        map.add_entry_points(tree);
        map
    }

    fn add_clusters(&mut self, tree: &SecretTree<'_>) {
        for cluster in tree.clusters {
            let site = self.roots.entry(cluster.id.root.clone()).or_default();
            site.clusters.insert(cluster.id.namespaced_name());
            if site.context.is_none() {
                site.context = tree.contexts.get(&cluster.id).cloned();
            }
        }
    }

    fn add_parents(&mut self, tree: &SecretTree<'_>, inputs: &[BTreeSet<RepoPath>]) {
        let owner_files: BTreeSet<&RepoPath> = tree
            .roots
            .iter()
            .flat_map(|root| root.owners().map(|owner| &owner.file))
            .collect();

        for (root, inputs) in tree.roots.iter().zip(inputs) {
            for file in inputs.iter().filter(|file| owner_files.contains(file)) {
                for parent in root.owners().filter(|owner| owner.file != *file) {
                    self.parents
                        .entry(file.clone())
                        .or_default()
                        .insert(parent.file.clone());
                }
            }
        }
    }

    /// Records the entry points of each root, and those that serve several sites.
    ///
    /// A site has one context, and its owners and clusters have unique names. An entry point that
    /// leads to two different values for one of these must serve several sites.
    fn add_entry_points(&mut self, tree: &SecretTree<'_>) {
        let roots_and_owners = tree
            .roots
            .iter()
            .flat_map(|root| root.owners().map(move |owner| (root, owner)));

        let mut first_values = BTreeMap::new();
        for (root, owner) in roots_and_owners {
            let entry_points = self.find_entry_points(owner);
            if let Some(site) = self.roots.get_mut(&root.path) {
                site.entry_points.extend(entry_points.iter().cloned());
            }

            for (key, value) in self.list_unique_values(&root.path, owner) {
                for entry_point in &entry_points {
                    let first_value = first_values
                        .entry((entry_point.clone(), key.clone()))
                        .or_insert_with(|| value.clone());
                    if *first_value != value {
                        self.multi_site_entry_points.insert(entry_point.clone());
                    }
                }
            }
        }
    }

    /// Returns the values that hold on the site to which `owner` deploys `root`.
    fn list_unique_values(&self, root: &RepoPath, owner: &Owner) -> Vec<(UniquePerSite, String)> {
        let owner_key = UniquePerSite::OwnerFile(owner.display_name.clone());
        let mut values = vec![(owner_key, owner.file.to_string())];
        if let Some(site) = self.roots.get(root) {
            for name in &site.clusters {
                values.push((UniquePerSite::ClusterRoot(name.clone()), root.to_string()));
            }
            if let Some(context) = &site.context {
                values.push((UniquePerSite::Context, context.clone()));
            }
        }
        values
    }

    /// Compares the site of `unit`, a built root or a single file, with the site of `cluster`.
    pub(super) fn relate(&self, cluster: &ClusterId, unit: &DeployUnit) -> SiteRelation {
        if unit.is_built {
            let entry_points = unit
                .owner
                .as_ref()
                .map_or_default(|owner| self.find_entry_points(owner));
            return self.relate_root(cluster, &unit.path, &entry_points);
        }

        // A file that no build reads belongs to the root beside it. In a subfolder, it may be meant
        // for any site.
        let Some(root) = ancestors(&unit.path).find(|folder| self.roots.contains_key(folder))
        else {
            return SiteRelation::Unknown;
        };
        match self.relate_root(cluster, &root, &self.roots[&root].entry_points) {
            SiteRelation::Same if root != unit.path => SiteRelation::Unknown,
            relation => relation,
        }
    }

    pub(super) fn relate_clusters(&self, cluster: &ClusterId, other: &ClusterId) -> SiteRelation {
        let site = self.roots.get(&other.root);
        site.map_or(SiteRelation::Unknown, |site| {
            self.relate_root(cluster, &other.root, &site.entry_points)
        })
    }

    /// Returns whether a folder holds the root or entry point of this cluster, and none of another
    /// site's cluster.
    pub(super) fn is_exclusive_folder(&self, cluster: &ClusterId, folder: &RepoPath) -> bool {
        let is_inside = |root: &RepoPath, site: &SiteEvidence| {
            root.is_in(folder)
                || site
                    .entry_points
                    .iter()
                    .any(|entry_point| entry_point.folder.is_in(folder))
        };
        let mut inside = self
            .roots
            .iter()
            .filter(|(root, site)| is_inside(root, site));

        self.roots
            .get(&cluster.root)
            .is_some_and(|site| is_inside(&cluster.root, site))
            && inside.all(|(root, site)| {
                self.relate_root(cluster, root, &site.entry_points) == SiteRelation::Same
            })
    }

    fn relate_root(
        &self,
        cluster: &ClusterId,
        root: &RepoPath,
        entry_points: &BTreeSet<EntryPoint>,
    ) -> SiteRelation {
        if cluster.root == *root {
            return SiteRelation::Same;
        }
        let Some(site) = self.roots.get(&cluster.root) else {
            return SiteRelation::Unknown;
        };

        if let Some(other) = self.roots.get(root) {
            // Two clusters with the same namespace and name cannot run on one site.
            if !site.clusters.is_disjoint(&other.clusters) {
                return SiteRelation::Different;
            }
            if let (Some(context), Some(other_context)) = (&site.context, &other.context) {
                return if context == other_context {
                    SiteRelation::Same
                } else {
                    SiteRelation::Different
                };
            }
        }

        let common_entry_points: Vec<_> = site.entry_points.intersection(entry_points).collect();
        let shares_single_site_entry_point = common_entry_points
            .iter()
            .any(|entry_point| !self.multi_site_entry_points.contains(*entry_point));
        let lacks_entry_points = site.entry_points.is_empty() || entry_points.is_empty();

        if shares_single_site_entry_point {
            SiteRelation::Same
        } else if lacks_entry_points || !common_entry_points.is_empty() {
            // Any common entry point serves several sites here, so it proves nothing.
            SiteRelation::Unknown
        } else {
            SiteRelation::DeployedSeparately
        }
    }

    /// Walks up from `owner` to the objects that nothing else deploys.
    fn find_entry_points(&self, owner: &Owner) -> BTreeSet<EntryPoint> {
        let spec = &owner.manifest["spec"];
        let destination = DestinationFields {
            flux_kubeconfig: spec["kubeConfig"].to_string(),
            argo_server: spec["destination"]["server"].to_string(),
            argo_name: spec["destination"]["name"].to_string(),
        };

        let mut entry_points = BTreeSet::new();
        let mut visited = BTreeSet::from([&owner.file]);
        let mut pending = vec![&owner.file];
        while let Some(file) = pending.pop() {
            if let Some(parents) = self.parents.get(file) {
                for parent in parents {
                    let is_new = visited.insert(parent);
                    if is_new {
                        pending.push(parent);
                    }
                }
            } else {
                entry_points.insert(EntryPoint {
                    folder: file.parent(),
                    destination: destination.clone(),
                });
            }
        }

        entry_points
    }
}

/// Returns a folder and its parents, up to the top of the repository.
pub(super) fn ancestors(folder: &RepoPath) -> impl Iterator<Item = RepoPath> + use<> {
    std::iter::successors(Some(folder.clone()), |folder| {
        (!folder.as_str().is_empty()).then(|| folder.parent())
    })
}
