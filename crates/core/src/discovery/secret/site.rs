//! Decides from Git whether two folders are deployed to the same site.

use std::collections::{BTreeMap, BTreeSet};

use super::manifests::Bundle;
use super::{SecretTree, ancestors};
use crate::discovery::Owner;
use crate::model::cluster::ClusterId;
use crate::model::path::RepoPath;

/// How the sites of two folders relate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    Same,
    Different,
    /// Different entry points deploy the folders, which usually means different sites.
    DeployedSeparately,
    Unknown,
}

/// The start of a chain of controller objects. Everything that it leads to runs on one site.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct EntryPoint {
    /// The folder of the topmost controller object.
    folder: RepoPath,
    /// The API server that the last controller object names.
    destination: String,
}

/// The evidence about the site of a root with clusters.
#[derive(Default)]
struct RootSite {
    context: Option<String>,
    /// `NAMESPACE/NAME` of each cluster.
    clusters: BTreeSet<String>,
    entry_points: BTreeSet<EntryPoint>,
}

#[derive(Default)]
pub(super) struct SiteMap {
    roots: BTreeMap<RepoPath, RootSite>,
    /// For the file of a controller object, the files of the controller objects that deploy it.
    parents: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// Entry points that lead to several sites, and so prove nothing.
    mixed: BTreeSet<EntryPoint>,
}

impl SiteMap {
    /// Collects the evidence. `inputs` holds the input files of each root.
    pub(super) fn new(tree: &SecretTree<'_>, inputs: &[BTreeSet<RepoPath>]) -> Self {
        let mut map = Self::default();
        for cluster in tree.clusters {
            let site = map.roots.entry(cluster.id.root.clone()).or_default();
            site.clusters.insert(cluster.id.short());
            site.context = site.context.take().or_else(|| tree.contexts.get(&cluster.id).cloned());
        }

        let owners = || tree.roots.iter().flat_map(|root| root.owners().map(move |owner| (root, owner)));
        let owner_files: BTreeSet<&RepoPath> = owners().map(|(_, owner)| &owner.file).collect();
        for (root, inputs) in tree.roots.iter().zip(inputs) {
            for file in inputs.iter().filter(|file| owner_files.contains(file)) {
                for parent in root.owners().filter(|owner| owner.file != *file) {
                    map.parents.entry(file.clone()).or_default().insert(parent.file.clone());
                }
            }
        }

        // One site has one context, one controller object of each name, and one cluster of each name.
        let mut seen = BTreeMap::new();
        for (root, owner) in owners() {
            let entry_points = map.find_entry_points(owner);
            let mut facts = vec![(owner.object.clone(), owner.file.to_string())];
            if let Some(site) = map.roots.get_mut(&root.path) {
                site.entry_points.extend(entry_points.iter().cloned());
                facts.extend(site.clusters.iter().map(|name| (name.clone(), root.path.to_string())));
                facts.extend(site.context.clone().map(|context| ("context".to_owned(), context)));
            }

            for entry_point in entry_points {
                for (name, value) in &facts {
                    if seen.entry((entry_point.clone(), name.clone())).or_insert_with(|| value.clone()) != value {
                        map.mixed.insert(entry_point.clone());
                    }
                }
            }
        }
        map
    }

    /// Relates a bundle to the site of a cluster.
    pub(super) fn relate(&self, cluster: &ClusterId, bundle: &Bundle) -> Relation {
        if bundle.is_built {
            let entry_points = bundle.owner.as_ref().map(|owner| self.find_entry_points(owner)).unwrap_or_default();
            return self.relate_root(cluster, &bundle.path, &entry_points);
        }

        // A file that no build reads belongs to the root beside it. In a subfolder, it may be meant for any site.
        let Some(root) = ancestors(&bundle.path).find(|folder| self.roots.contains_key(folder)) else {
            return Relation::Unknown;
        };
        match self.relate_root(cluster, &root, &self.roots[&root].entry_points) {
            Relation::Same if root != bundle.path => Relation::Unknown,
            relation => relation,
        }
    }

    pub(super) fn relate_clusters(&self, one: &ClusterId, other: &ClusterId) -> Relation {
        let site = self.roots.get(&other.root);
        site.map_or(Relation::Unknown, |site| self.relate_root(one, &other.root, &site.entry_points))
    }

    /// Returns whether a folder holds the root or entry point of this cluster, and none of another site's cluster.
    pub(super) fn is_exclusive_folder(&self, cluster: &ClusterId, folder: &RepoPath) -> bool {
        let holds = |root: &RepoPath, site: &RootSite| {
            root.is_in(folder) || site.entry_points.iter().any(|entry_point| entry_point.folder.is_in(folder))
        };
        let mut inside = self.roots.iter().filter(|(root, site)| holds(root, site));

        self.roots.get(&cluster.root).is_some_and(|site| holds(&cluster.root, site))
            && inside.all(|(root, site)| self.relate_root(cluster, root, &site.entry_points) == Relation::Same)
    }

    fn relate_root(&self, cluster: &ClusterId, root: &RepoPath, entry_points: &BTreeSet<EntryPoint>) -> Relation {
        if cluster.root == *root {
            return Relation::Same;
        }
        let Some(own) = self.roots.get(&cluster.root) else { return Relation::Unknown };

        if let Some(other) = self.roots.get(root) {
            match own.context.as_ref().zip(other.context.as_ref()) {
                _ if !own.clusters.is_disjoint(&other.clusters) => return Relation::Different,
                Some((own, other)) if own == other => return Relation::Same,
                Some(_) => return Relation::Different,
                None => {}
            }
        }

        if own.entry_points.intersection(entry_points).any(|common| !self.mixed.contains(common)) {
            Relation::Same
        } else if own.entry_points.is_empty() || entry_points.is_empty() || !own.entry_points.is_disjoint(entry_points)
        {
            Relation::Unknown
        } else {
            Relation::DeployedSeparately
        }
    }

    fn find_entry_points(&self, owner: &Owner) -> BTreeSet<EntryPoint> {
        let spec = &owner.manifest["spec"];
        let destination =
            format!("{} {} {}", spec["kubeConfig"], spec["destination"]["server"], spec["destination"]["name"]);

        let mut entry_points = BTreeSet::new();
        let mut visited = BTreeSet::from([&owner.file]);
        let mut pending = vec![&owner.file];
        while let Some(file) = pending.pop() {
            if let Some(parents) = self.parents.get(file) {
                pending.extend(parents.iter().filter(|parent| visited.insert(*parent)));
            } else {
                entry_points.insert(EntryPoint { folder: file.parent(), destination: destination.clone() });
            }
        }
        entry_points
    }
}
