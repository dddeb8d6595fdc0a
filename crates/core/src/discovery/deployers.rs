//! Lists everything that a tree deploys, whether or not it has a cluster: each root with its owners
//! on their sites, and the owners that could not be followed.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::application_set::{Applications, GeneratedSet};
use super::chart_inputs::ChartInput;
use super::folder_sync::FolderSync;
use super::owners::mentions_owner_kind;
use super::parents::Parents;
use super::{IndexedTree, Owner, Root, Site, UnsettledSet};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;

/// An owner on one site. Owners with one name on two sites are two owners.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteOwner {
    pub site: Site,
    pub owner: Owner,
    /// Why Git does not settle the name, the source or the destination of a generated owner.
    pub doubt: Option<String>,
}

/// Why an owner that is still in the tree has no root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stranding {
    /// No folder exists at this path of the owner.
    MissingFolder { path: String },
    /// The owner may deploy a folder, but leeward cannot tell which.
    Unknown { reason: String },
}

/// An owner whose path leads to no folder of the tree.
#[derive(Debug, Clone)]
struct UnlocatedOwner {
    site: Site,
    name: String,
    file: RepoPath,
    /// The start of its path, up to the first variable or template expression.
    known_prefix: String,
    cause: Stranding,
}

/// The roots of a tree, and who deploys them.
#[derive(Debug, Clone, Default)]
pub struct Deployers {
    /// Every root that a controller deploys or that contains a cluster, sorted by path.
    pub roots: Vec<Root>,
    /// The `ApplicationSet` objects with Applications that only an API server can show.
    pub unsettled_sets: Vec<UnsettledSet>,
    /// The Applications of each `ApplicationSet`, including those without a folder.
    pub(crate) generated: BTreeMap<ObjectId, Applications>,
    /// Those of `roots` that contain a cluster.
    pub(crate) with_cluster: BTreeSet<RepoPath>,
    by_root: BTreeMap<RepoPath, Vec<SiteOwner>>,
    parents: Parents,
    unlocated: Vec<UnlocatedOwner>,
    /// The folders in the artifact of each root that an `ArtifactGenerator` copies.
    copied_folders: BTreeMap<RepoPath, Vec<Vec<RepoPath>>>,
    /// The *dormant* roots, with the sites of their owners. A root is dormant if it has no cluster
    /// and all its owners are turned off, because no kustomization includes their files.
    dormant_roots: BTreeMap<RepoPath, BTreeSet<Site>>,
    /// The manifest of the owner that applies its own site's entry point.
    bootstrap_owners: BTreeMap<RepoPath, Value>,
    /// The owners that read variables from each Secret or encrypted file.
    secret_readers: BTreeMap<RepoPath, BTreeSet<String>>,
    pub(super) entry_points: BTreeSet<RepoPath>,
    pub(super) chart_inputs: Vec<ChartInput>,
    /// The files with an owner whose folder is not known, each with the reason.
    pub(super) unfollowed: BTreeMap<RepoPath, String>,
    /// The entry points of the owners of `dormant_roots`.
    pub(super) dormant_entry_points: BTreeSet<RepoPath>,
}

impl Deployers {
    /// Returns the owners of a root, including the generated ones that Git does not settle.
    pub fn owners(&self, root: &RepoPath) -> &[SiteOwner] {
        self.by_root.get(root).map_or(&[], Vec::as_slice)
    }

    /// Returns whether a root has owners, but the kustomizations of their sites leave them all out.
    pub fn is_dormant(&self, root: &RepoPath) -> bool {
        self.dormant_roots.contains_key(root)
    }

    /// Returns whether the root has owners here, and is dormant on all their sites in the revision
    /// `other`. The owners then count as turned off in both revisions, so the change between the
    /// two neither creates nor deletes the root's objects.
    pub fn is_dormant_in(&self, root: &RepoPath, other: &Self) -> bool {
        let mut owners = self.owners(root).iter();
        (other.dormant_roots.get(root))
            .is_some_and(|sites| owners.len() > 0 && owners.all(|own| sites.contains(&own.site)))
    }

    /// Returns whether no other owner applies `entry` in this revision, although one does in the
    /// revision `other`. The change between the two then deletes or creates `entry`.
    pub fn is_detached(&self, entry: &SiteOwner, other: &Self) -> bool {
        (self.parents).is_detached(&entry.site, &self.entry_points, &other.parents)
    }

    /// Returns whether an owner in `owner_file` has an unknown path that can lead to `file`.
    pub(super) fn may_deploy(&self, owner_file: &RepoPath, file: &RepoPath) -> bool {
        let mut owners = self.unlocated.iter();
        owners.any(|owner| {
            owner.file == *owner_file && file.as_str().starts_with(&owner.known_prefix)
        })
    }

    /// Returns the roots whose builds have to succeed before `entry` is applied or deleted.
    pub fn list_parent_roots(&self, entry: &SiteOwner) -> BTreeSet<RepoPath> {
        let file = &entry.owner.file;
        let folders = self.parents.folders(file);
        // In a folder without a kustomization, Flux has a root in each subfolder that has one.
        let is_part = |root: &RepoPath| folders.iter().any(|folder| root.is_in(folder));
        let parts = file.ancestors().filter(is_part);
        folders.iter().copied().cloned().chain(parts).collect()
    }

    /// Returns why `entry`, an owner in the revision `base`, has no root here although it was not
    /// removed. If the owner's file could not be followed in `base` too, that failure is not new
    /// and does not count as a reason.
    pub fn find_stranding(&self, entry: &SiteOwner, base: &Self) -> Option<Stranding> {
        let mut unlocated = self.unlocated.iter();
        if let Some(owner) = unlocated
            .find(|owner| owner.site == entry.site && owner.name == entry.owner.display_name)
        {
            return Some(owner.cause.clone());
        }

        let file = &entry.owner.file;
        let reason = self.unfollowed.get(file)?.clone();
        (!base.unfollowed.contains_key(file)).then_some(Stranding::Unknown { reason })
    }

    /// Returns the first of a root's `inputs` that the artifact of one of its owners lacks.
    pub fn find_uncopied<'a>(
        &self,
        root: &RepoPath,
        inputs: &'a BTreeSet<RepoPath>,
    ) -> Option<&'a RepoPath> {
        self.copied_folders.get(root)?.iter().find_map(|folders| {
            let mut inputs = inputs.iter();
            inputs.find(|input| !folders.iter().any(|folder| input.is_in(folder)))
        })
    }

    /// Returns the owner that identifies a site: the one that applies its own entry point.
    pub(crate) fn bootstrap_owner(&self, site: &Site) -> Option<&Value> {
        self.bootstrap_owners.get(&site.entry_point)
    }

    /// Returns the owners that read variables from `file`, if leeward does not read their values.
    pub fn secret_readers(&self, file: &RepoPath) -> Option<&BTreeSet<String>> {
        self.secret_readers.get(file)
    }

    fn add_sync(&mut self, sync: &FolderSync, root: RepoPath) {
        let spec = &sync.spec;
        let on_site = SiteOwner {
            site: spec.site.clone(),
            owner: spec.owner.clone(),
            doubt: spec.doubt.clone(),
        };
        if !spec.copied_folders.is_empty() {
            let artifacts = self.copied_folders.entry(root.clone()).or_default();
            artifacts.push(spec.copied_folders.clone());
        }
        let owners = self.by_root.entry(root).or_default();
        if !owners.contains(&on_site) {
            owners.push(on_site);
        }

        if spec.site.entry_point.is_in(&sync.folder) {
            let entry = self.bootstrap_owners.entry(spec.site.entry_point.clone());
            entry.or_insert_with(|| spec.owner.manifest.clone());
        }
        for file in &spec.secret_files {
            let readers = self.secret_readers.entry(file.clone()).or_default();
            readers.insert(spec.owner.display_name.clone());
        }
    }
}

impl IndexedTree<'_> {
    /// Lists what the tree deploys. Unreadable roots are included, so that they do not look deleted.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn deployers(&self) -> anyhow::Result<Deployers> {
        let (roots, with_cluster) = self.select_deployed_roots()?;
        let paths: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();
        let mut deployers = Deployers {
            roots,
            with_cluster,
            unsettled_sets: self.owners.unsettled_sets.clone(),
            generated: GeneratedSet::join(&self.owners.generated),
            parents: Parents::new(&self.owners.syncs),
            entry_points: self.owners.entry_points.clone(),
            chart_inputs: self.owners.chart_inputs.clone(),
            unfollowed: self.owners.unfollowed.clone(),
            ..Deployers::default()
        };
        for file in &self.scan.controller_candidates {
            if self.owners.unreadable_files.contains(&file.path) && mentions_owner_kind(&file.text)
            {
                let reason = "it cannot be parsed".to_owned();
                deployers.unfollowed.insert(file.path.clone(), reason);
            }
        }
        for spec in &self.owners.unlocated {
            let cause = match spec.explain_missing_folder() {
                Some(reason) => Stranding::Unknown { reason },
                None => Stranding::MissingFolder {
                    path: spec.path.clone(),
                },
            };
            deployers.unlocated.push(UnlocatedOwner {
                site: spec.site.clone(),
                name: spec.owner.display_name.clone(),
                file: spec.owner.file.clone(),
                known_prefix: spec.known_path_prefix().to_owned(),
                cause,
            });
        }

        for sync in &self.owners.syncs {
            for root in self.roots_deployed_by(sync, &paths) {
                // Treat a dormant owner as active if its root has a cluster. Somebody may apply the
                // owner by hand, and a cluster must not be overlooked.
                if sync.spec.is_dormant && !deployers.with_cluster.contains(&root) {
                    let file = sync.spec.site.entry_point.clone();
                    deployers.dormant_entry_points.insert(file);
                    let sites = deployers.dormant_roots.entry(root).or_default();
                    sites.insert(sync.spec.site.clone());
                } else {
                    deployers.add_sync(sync, root);
                }
            }
        }

        let by_root = &deployers.by_root;
        (deployers.dormant_roots).retain(|root, _| !by_root.contains_key(root));
        let usage = self.usage();
        let is_used = |path: &RepoPath| !self.sources.is_excluded(path) || usage.is_deployed(path);
        deployers.unfollowed.retain(|file, _| is_used(file));
        deployers.dormant_entry_points.retain(is_used);
        deployers.entry_points.retain(is_used);
        Ok(deployers)
    }

    /// Returns those of `roots` that the sync builds or applies directly.
    pub(super) fn roots_deployed_by(
        &self,
        sync: &FolderSync,
        roots: &BTreeSet<RepoPath>,
    ) -> BTreeSet<RepoPath> {
        let mut deployed = BTreeSet::from_iter(self.kustomizations_built_by(sync, roots));
        // The deployed folder can also be a root without a kustomization.
        deployed.extend(roots.get(&sync.folder).cloned());
        deployed
    }
}
