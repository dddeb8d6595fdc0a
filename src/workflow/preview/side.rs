//! The roots (deployed folders) of one revision, and their *inputs*: the files that each of them
//! reads. A preview compares two revisions, so each is aligned with the other.
//!
//! A root is "plain" if it has no kustomization. Its owners are the Flux or Argo CD objects that
//! deploy it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leeward_adapters::builder::{BuildOutput, Builder};
use leeward_adapters::git::Tree;
use leeward_core::discovery::kustomization::find_in_folder;
use leeward_core::discovery::{
    self, BuildSettings, Deployers, Root, SiteOwner, UnmanagedCluster, UnownedFile,
};
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::object::{Object, PXC_KIND};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Entry, Files as _};
use leeward_kustomize::restrict::Restrictor;
use memchr::memmem;

use crate::state::Deployment;
use crate::state::deployment::{apply_flux_changes, build_manifests, read_clusters};

/// The files that a root reads, or why that is not known.
type RootInputs = anyhow::Result<BTreeSet<RepoPath>>;

/// The result of building a root.
#[derive(Default)]
pub(super) struct RootBuild {
    pub(super) objects: Vec<Object>,
    /// The clusters that the root's Helm releases create.
    pub(super) helm_clusters: Vec<Cluster>,
}

impl RootBuild {
    fn new(root: &Root, built: Arc<BuildOutput>) -> anyhow::Result<Self> {
        let mut build = Self::default();
        // A file of values is not an object that a controller applies.
        if !root.is_values_file() {
            build.objects = (built.objects.iter())
                .map(|built| built.object.clone())
                .collect();
        }
        if root.releases.is_empty() {
            return Ok(build);
        }

        let mut clusters = read_clusters(root, &apply_flux_changes(built, root))?;
        clusters.retain(|cluster| cluster.backup_source.release().is_some());
        build.helm_clusters = clusters;
        Ok(build)
    }
}

/// The base or the head of a preview.
pub(super) struct Side {
    deployment: Arc<Deployment>,
    pub(super) deployers: Deployers,
    pub(super) roots: BTreeMap<RepoPath, Root>,
    /// The clusters that no root builds.
    pub(super) unmanaged: Vec<UnmanagedCluster>,
    /// The load restrictor that the user or `leeward.yaml` has chosen.
    restrictor: Option<Restrictor>,
    inputs: BTreeMap<RepoPath, RootInputs>,
    /// Every file in the revision, sorted bytewise as in Git.
    files: Vec<String>,
    /// The folders of plain manifests that have a kustomization in the other revision.
    converted_folders: BTreeSet<RepoPath>,
}

impl Side {
    pub(super) fn discover(
        deployment: Arc<Deployment>,
        restrictor: Option<Restrictor>,
    ) -> anyhow::Result<Self> {
        let tree = deployment.tree()?;
        let mut roots = BTreeMap::new();
        let mut inputs = BTreeMap::new();
        // Read the inventory first, because building it also finds the deployers.
        let unmanaged = deployment.inventory()?.unmanaged.clone();
        let mut deployers = deployment.deployers()?.clone();
        for mut root in std::mem::take(&mut deployers.roots) {
            if deployers.is_dormant(&root.path) {
                continue;
            }
            root.restrictor = restrictor.unwrap_or(root.restrictor);
            inputs.insert(root.path.clone(), find_inputs(&tree, &root));
            roots.insert(root.path.clone(), root);
        }

        let files = deployment
            .paths()?
            .iter()
            .map(|(path, _)| path.clone())
            .collect();
        Ok(Self {
            deployment,
            deployers,
            roots,
            unmanaged,
            restrictor,
            inputs,
            files,
            converted_folders: BTreeSet::new(),
        })
    }

    /// Removes the roots that the other revision shows to be dormant. A root is dormant if it has
    /// owners, but the kustomizations of their sites leave them all out.
    pub(super) fn align_dormant_roots(&mut self, other: &Self) {
        let is_kept = |path: &RepoPath| !self.deployers.is_dormant_in(path, &other.deployers);
        self.roots.retain(|path, _| is_kept(path));
        self.inputs.retain(|path, _| is_kept(path));
    }

    /// Makes the plain folders of this revision comparable with the roots of the other one.
    ///
    /// Adding or removing a kustomization changes which folders are roots. That must not look like
    /// objects that come or go.
    pub(super) fn align_plain_roots(&mut self, other: &Self) -> anyhow::Result<()> {
        self.add_unowned_plain_roots(other)?;

        let kustomized_in_other = other
            .roots
            .values()
            .filter(|root| root.kustomization.is_some());
        for path in kustomized_in_other.map(|root| &root.path) {
            let Some(plain) = self
                .roots
                .get(path)
                .filter(|root| root.kustomization.is_none())
                .cloned()
            else {
                continue;
            };

            self.absorb_nested_roots(&plain);

            // The kustomization deploys only the files that it lists, so any file that is added
            // to the plain folder makes a difference. Count the whole folder as an input.
            if let Some(Ok(inputs)) = self.inputs.get_mut(path) {
                inputs.insert(path.clone());
            }
            self.converted_folders.insert(path.clone());
        }

        Ok(())
    }

    /// Stops treating the kustomizations in subfolders of `plain` as separate roots, because the
    /// other revision builds them as part of `plain`. A subfolder stays a root only for owners that
    /// deploy it independently of `plain`.
    fn absorb_nested_roots(&mut self, plain: &Root) {
        for subfolder in &plain.manifests {
            let Some(nested) = self.roots.remove(subfolder) else {
                continue;
            };

            let mut independent_owners = nested
                .owners()
                .filter(|owner| !plain.owners().any(|plain_owner| plain_owner == *owner))
                .cloned();
            if let Some(owner) = independent_owners.next() {
                let root = Root {
                    owner: Some(owner),
                    other_owners: independent_owners.collect(),
                    ..nested.clone()
                };
                self.roots.insert(subfolder.clone(), root);
            }
        }
    }

    /// Adds the plain folders without a known controller that are roots only in the other
    /// revision, if they contain a database cluster.
    fn add_unowned_plain_roots(&mut self, other: &Self) -> anyhow::Result<()> {
        let tree = &self.deployment.tree()?;
        let is_missing = |root: &&Root| {
            root.owner.is_none()
                && !self.roots.contains_key(&root.path)
                && self.has_folder(&root.path)
                && matches!(find_in_folder(tree, &root.path), Ok(None))
        };
        let missing: Vec<&Root> = other.roots.values().filter(is_missing).collect();
        if missing.is_empty() {
            return Ok(());
        }

        self.deployment.with_index(|index| {
            for counterpart in missing {
                let root = Root {
                    restrictor: counterpart.restrictor,
                    ..index.list_plain_root(&counterpart.path)?
                };
                if !root.cluster_manifests.is_empty() {
                    self.inputs
                        .insert(root.path.clone(), find_inputs(tree, &root));
                    self.roots.insert(root.path.clone(), root);
                }
            }
            Ok(())
        })
    }

    /// Returns whether the folder exists in this revision, even if nothing deploys it.
    pub(super) fn has_folder(&self, path: &RepoPath) -> bool {
        let is_repository_top = path.as_str().is_empty();
        let prefix = format!("{path}/");
        // The files are sorted, so only the first one at or after the prefix has to be checked.
        let next = self.files.partition_point(|file| *file < prefix);
        is_repository_top
            || self
                .files
                .get(next)
                .is_some_and(|file| file.starts_with(&prefix))
    }

    /// Returns the files that a root reads, or none if `path` is not a root in this revision.
    pub(super) fn inputs(&self, path: &RepoPath) -> Result<&BTreeSet<RepoPath>, &anyhow::Error> {
        static NO_INPUTS: BTreeSet<RepoPath> = BTreeSet::new();
        self.inputs.get(path).map_or(Ok(&NO_INPUTS), Result::as_ref)
    }

    /// Returns the files that the settings of the root's owner add to its build.
    pub(super) fn list_added_inputs(&self, root: &Root) -> anyhow::Result<BTreeSet<RepoPath>> {
        let tree = self.deployment.tree()?;
        // If a file of overrides is invalid, count the whole folder as an input. The build then
        // reports the error.
        Ok(BuildSettings::of_root(&tree, root).map_or_else(
            |_| BTreeSet::from([root.path.clone()]),
            |settings| settings.list_inputs(&tree),
        ))
    }

    /// Returns the owners of the root at `path` on each site.
    pub(super) fn owners(&self, path: &RepoPath) -> Vec<&SiteOwner> {
        let Some(root) = self.roots.get(path) else {
            return Vec::new();
        };
        // `absorb_nested_roots` may have removed an owner.
        let is_kept = |entry: &&SiteOwner| {
            entry.doubt.is_some() || root.owners().any(|owner| *owner == entry.owner)
        };
        self.deployers.owners(path).iter().filter(is_kept).collect()
    }

    /// Returns the content of a file, or `None` if this revision lacks it.
    pub(super) fn read_file(&self, file: &RepoPath) -> anyhow::Result<Option<Vec<u8>>> {
        if !self.has_file(file) {
            return Ok(None);
        }
        let bytes = discovery::read_build_input(&self.deployment.tree()?, file)?;
        Ok(Some(bytes.to_vec()))
    }

    fn has_file(&self, file: &RepoPath) -> bool {
        let found = self
            .files
            .binary_search_by(|path| path.as_str().cmp(file.as_str()));
        found.is_ok()
    }

    /// Returns how a file that no root reads may be deployed in this revision.
    pub(super) fn classify_unowned(&self, file: &RepoPath) -> anyhow::Result<Option<UnownedFile>> {
        if !self.has_file(file) {
            return Ok(None);
        }
        let readers = self.deployment.readers()?.find_readers([file]);
        (self.deployers).classify_unowned(&self.deployment.tree()?, file, &readers)
    }

    /// Returns a root without an owner for a kustomization or a single manifest, if this revision
    /// has `source`.
    pub(super) fn unowned_root(&self, source: &RepoPath) -> anyhow::Result<Option<Root>> {
        let tree = self.deployment.tree()?;
        // Whoever applies the folder may let it read outside files.
        let unowned = Root {
            restrictor: self.restrictor.unwrap_or(Restrictor::None),
            ..Root::default()
        };

        Ok(match tree.entry(source.as_str())? {
            None => None,
            Some(Entry::Folder) => find_in_folder(&tree, source)?.map(|file| Root {
                path: source.clone(),
                kustomization: Some(file),
                ..unowned
            }),
            Some(_) => Some(Root {
                path: source.parent(),
                manifests: vec![source.clone()],
                ..unowned
            }),
        })
    }

    /// Returns whether an input of the roots at `paths` contains the word `PerconaXtraDBCluster`.
    pub(super) fn mentions_cluster_kind(&self, paths: &BTreeSet<&RepoPath>) -> bool {
        let Ok(tree) = self.deployment.tree() else {
            return false;
        };

        let mentions_kind = |file: &RepoPath| {
            let bytes = tree.read(file.as_str()).unwrap_or_default();
            memmem::find(&bytes, PXC_KIND.as_bytes()).is_some()
        };
        paths
            .iter()
            .filter_map(|path| self.inputs(path).ok())
            .flatten()
            .any(mentions_kind)
    }

    /// Returns whether `error`, from the build of the root at `path`, shows a mistake in its files. A
    /// timeout or a feature that the builder lacks does not.
    pub(super) fn is_mistake(
        &self,
        path: &RepoPath,
        error: &anyhow::Error,
        builder: &Builder,
    ) -> bool {
        let is_unsupported = match (self.roots.get(path), self.deployment.tree()) {
            (Some(root), Ok(tree)) => builder.lacks_feature(&tree, path, root.restrictor),
            _ => false,
        };
        kind_of(error) != FailureKind::External && !is_unsupported
    }

    /// Returns the error of each root among `paths` that does not build.
    pub(super) fn list_build_errors(
        &self,
        paths: BTreeSet<RepoPath>,
        builder: &Builder,
    ) -> impl Iterator<Item = (RepoPath, anyhow::Error)> {
        paths.into_iter().filter_map(move |path| {
            let error = self.build_root(self.roots.get(&path)?, builder).err()?;
            Some((path, error))
        })
    }

    /// Returns one build result for each root. One that is missing from this revision has no objects.
    pub(super) fn build<'a>(
        &self,
        roots: impl Iterator<Item = Option<&'a Root>>,
        builder: &Builder,
    ) -> Vec<anyhow::Result<RootBuild>> {
        let build_root = |root: Option<&Root>| match root {
            Some(root) => self.build_root(root, builder),
            None => Ok(RootBuild::default()),
        };
        roots.map(build_root).collect()
    }

    fn build_root(&self, root: &Root, builder: &Builder) -> anyhow::Result<RootBuild> {
        let tree = self.deployment.tree()?;
        if self.converted_folders.contains(&root.path) {
            let root = &root.without_restores(&tree);
            let manifests = [&root.manifests[..], &root.possible_manifests[..]].concat();
            let built = build_manifests(&tree, root, &manifests, builder)?;
            return RootBuild::new(root, Arc::new(built));
        }

        require_kustomization(&tree, root)?;
        RootBuild::new(root, self.deployment.build_all_objects(root, builder)?)
    }
}

/// Fails for a folder without a kustomization if its owner makes Argo CD run kustomize there.
fn require_kustomization(tree: &Tree<'_>, root: &Root) -> anyhow::Result<()> {
    let Some(owner) = root.find_owner_requiring_kustomization() else {
        return Ok(());
    };
    // The Application's `kustomize` settings may belong to another of its sources, so fail only if
    // this root has settings of its own.
    if !root.is_plain() || BuildSettings::of_root(tree, root)?.is_empty() {
        return Ok(());
    }

    let message = format!(
        "`{}` has `kustomize` settings, but the folder has no kustomization",
        owner.display_name
    );
    let hint = "add a kustomization.yaml that lists the manifests";
    Err(refused(message).hint(hint).into())
}

/// Returns the files that the root's build reads without the settings of an owner.
fn find_inputs(tree: &Tree<'_>, root: &Root) -> RootInputs {
    let files = match &root.kustomization {
        Some(_) => discovery::list_local_inputs(tree, &root.path)?,
        None => root.manifests.iter().cloned().collect(),
    };
    let values_files = root.releases.iter().flat_map(|release| {
        let edited = release.location.file.iter().map(|file| &file.path);
        edited.chain(&release.other_layers.files).cloned()
    });
    Ok(files.into_iter().chain(values_files).collect())
}
