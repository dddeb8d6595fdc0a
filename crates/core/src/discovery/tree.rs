//! Indexes a Git tree once, and answers queries about its roots: the folders that are deployed as a
//! unit.
//!
//! An *owner* is a Flux Kustomization or an Argo CD Application. A *sync* ([`FolderSync`]) is one
//! owner applying one folder of this tree. The controller either builds that folder's
//! kustomization, or applies the manifests in it as they are, which makes it a *plain* folder.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::encoding;
use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::restrict::Restrictor;

use super::folder_sync::FolderSync;
use super::graph::IncludeGraph;
use super::helm::{self, AssumedNames, HelmErrors, HelmInputs, ManagedRelease};
use super::owner_search::find_owners;
use super::owners::Owners;
use super::plain::FolderLister;
use super::resolve::{PathKind, ResolvedPath, resolve};
use super::scan::{ClusterFile, TreeScan};
use super::source_ignore::SourceIgnore;
use super::usage::Usage;
use super::{
    Controller, IncidentFile, LiveApplications, Root, find_incident_files, kustomization, plain,
};
use crate::failure::{Failure, refused};
use crate::model::config::{CONFIG_FILE_NAMES, Config, HelmValuesEntry, LoadRestrictor};
use crate::model::declared_sources::DeclaredSources;
use crate::model::path::RepoPath;
use crate::model::selector::Selector;
use crate::suggestion::{Flag, Hint, placeholder};

/// A Git tree with its cluster manifests, include graph, and Flux and Argo CD objects (owners).
pub struct IndexedTree<'a> {
    pub(super) scan: TreeScan<'a>,
    pub(super) graph: IncludeGraph,
    pub(super) owners: Owners,
    ignore: SourceIgnore,
    /// The files that contain a cluster, or seem to.
    cluster_files: BTreeSet<RepoPath>,
    /// Whether Argo CD's settings or `leeward.yaml` let every root read files outside its folder.
    allows_outside_files: bool,
    /// `helmValues` of `leeward.yaml`.
    pub(super) declared_releases: Vec<HelmValuesEntry>,
    /// The Helm releases that leeward can change, by root.
    pub(super) releases: BTreeMap<RepoPath, Vec<ManagedRelease>>,
    pub(super) helm_errors: HelmErrors,
    /// The roots of the clusters to which `leeward.yaml` gives a context.
    pub(super) configured_roots: BTreeSet<RepoPath>,
    pub(super) sources: DeclaredSources,
    pub(super) incidents: Vec<IncidentFile>,
    incident_roots: BTreeSet<RepoPath>,
    pub(super) assumed_names: AssumedNames,
    /// The patches that nothing includes or deploys.
    pub(super) fragments: BTreeSet<RepoPath>,
    /// The cluster manifests that `notClusters` removes.
    excluded_manifests: BTreeSet<RepoPath>,
    /// The roots with a remote that could not be searched for clusters.
    pub(super) unread_remotes: BTreeMap<RepoPath, Failure>,
}

impl<'a> IndexedTree<'a> {
    /// Indexes a tree. `remotes` are the Git URLs of its repository.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn read(
        files: &'a dyn Files,
        paths: &'a [(String, Entry)],
        remotes: &[String],
    ) -> anyhow::Result<Self> {
        let config = read_config(files)?.unwrap_or_default();
        Self::read_with(files, paths, remotes, &config, &LiveApplications::default())
    }

    /// Like [`Self::read`], but uses `config` instead of the tree's own `leeward.yaml`, and takes
    /// the owners that Git does not settle from `live_applications`.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn read_with(
        files: &'a dyn Files,
        paths: &'a [(String, Entry)],
        remotes: &[String],
        config: &Config,
        live_applications: &LiveApplications,
    ) -> anyhow::Result<Self> {
        let scan = TreeScan::read(files, paths)?;
        let graph = IncludeGraph::build(&scan)?;
        let owners = find_owners(&scan, remotes, &graph, live_applications)?;
        let ignore = SourceIgnore::read(&scan)?;
        let incidents = find_incident_files(files, paths)?;

        let mut tree = Self {
            allows_outside_files: owners.allows_outside_files
                || config.load_restrictor == Some(LoadRestrictor::None),
            configured_roots: list_configured_roots(config),
            helm_errors: HelmErrors::default(),
            declared_releases: config.helm_values.clone(),
            releases: BTreeMap::new(),
            scan,
            graph,
            owners,
            ignore,
            cluster_files: BTreeSet::new(),
            sources: config.sources().clone(),
            incident_roots: incidents.iter().map(|file| file.root.clone()).collect(),
            incidents,
            assumed_names: AssumedNames::Files(BTreeSet::new()),
            fragments: BTreeSet::new(),
            excluded_manifests: BTreeSet::new(),
            unread_remotes: BTreeMap::new(),
        };
        tree.select_cluster_files();
        tree.add_releases(config)?;
        Ok(tree)
    }

    pub(super) fn usage(&self) -> Usage<'_> {
        Usage {
            scan: &self.scan,
            graph: &self.graph,
            owners: &self.owners,
            sources: &self.sources,
            incident_roots: &self.incident_roots,
        }
    }

    /// Removes the fragments and the excluded files from the cluster manifests.
    fn select_cluster_files(&mut self) {
        for file in std::mem::take(&mut self.scan.clusters) {
            let path = &file.path;
            let usage = self.usage();
            // Keep the template of a chart even if it is partial or excluded, unless it is a
            // fragment that does not parse. It counts as a cluster as long as a release uses it.
            let is_in_chart = helm::chart_of_template(&self.scan, path).is_some();
            let may_be_fragment = if is_in_chart {
                file.error.is_some()
            } else {
                !self.configured_roots.contains(&path.parent())
            };

            if !is_in_chart && !self.graph.is_included(path) && usage.is_excluded(path) {
                self.excluded_manifests.insert(file.path);
            } else if !may_be_fragment || !usage.is_loose_fragment(&file) {
                self.cluster_files.insert(path.clone());
                self.scan.clusters.push(file);
            } else if file.error.is_none() {
                self.fragments.insert(file.path);
            }
        }
    }

    /// Returns the selectors with which `leeward.yaml` and the open incidents refer to clusters.
    fn stored_selectors(&self, config: &Config) -> Vec<String> {
        let mut selectors: Vec<String> = config.clusters.keys().cloned().collect();
        for file in &self.incidents {
            // The workflows report a record that does not parse.
            if let Ok(incident) = file.parse() {
                let cluster = incident.cluster;
                let namespace = if cluster.namespace.is_empty() {
                    "-"
                } else {
                    &cluster.namespace
                };
                selectors.push(format!("{}:{namespace}/{}", file.root, cluster.name));
            }
        }
        selectors
    }

    /// Indexes the Helm releases. The file of a release that an overlay can patch then counts as
    /// the manifest of a cluster.
    fn add_releases(&mut self, config: &Config) -> anyhow::Result<()> {
        let mut errors = HelmErrors::default();
        let mut releases = helm::find_managed(&self.helm_inputs(), &mut errors)?;
        if self.scan.mentions_helm_cluster {
            let selectors = self.stored_selectors(config);
            let files =
                helm::find_files_with_assumed_names(&self.helm_inputs(), &releases, selectors)?;
            if !files.is_empty() {
                self.assumed_names = AssumedNames::Files(files);
                errors = HelmErrors::default();
                releases = helm::find_managed(&self.helm_inputs(), &mut errors)?;
            }
        }
        self.helm_errors = errors;

        for managed in releases {
            let file = &managed.key.file;
            if managed.release.location.file.is_none() && self.cluster_files.insert(file.clone()) {
                self.scan.clusters.push(ClusterFile {
                    path: file.clone(),
                    error: None,
                    is_partial: false,
                });
            }

            let root = managed.cluster.root.clone();
            self.releases.entry(root).or_default().push(managed);
        }
        Ok(())
    }

    /// Returns the parts of the index in which Helm releases are searched.
    pub(super) fn helm_inputs(&self) -> HelmInputs<'_> {
        HelmInputs {
            scan: &self.scan,
            graph: &self.graph,
            owners: &self.owners,
            declared_releases: &self.declared_releases,
            usage: self.usage(),
            assumed_names: &self.assumed_names,
        }
    }

    /// Returns the root for the file of Helm values at `path`, which lacks the file's extension.
    pub(super) fn values_root(&self, path: &RepoPath) -> Option<Root> {
        let mut root = Root::new(path.clone(), None);
        self.complete_root(&mut root);
        root.is_values_file().then_some(root)
    }

    /// Returns the files of the tree.
    pub fn files(&self) -> &'a dyn Files {
        self.scan.files
    }

    /// Lists the files that controllers would apply from `folder` if it had no kustomization.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn list_plain_root(&self, folder: &RepoPath) -> anyhow::Result<Root> {
        // Start with the syncs of this folder and of its parents. Keep those that apply the
        // folder as a root, and not as a part of another root.
        let no_includers = BTreeSet::new();
        let mut syncs = self.owners.syncs_reaching(folder, &no_includers);
        syncs.retain(|sync| sync.folder == *folder || self.builds_kustomization(sync, folder));
        // `forced_plain_by` is the Argo CD field that turns kustomize off. The error about that
        // field names the root's first owner, so sort the syncs that have it first.
        syncs.sort_by_key(|sync| sync.spec.forced_plain_by.is_none());

        let lister = FolderLister {
            scan: &self.scan,
            graph: &self.graph,
            ignore: &self.ignore,
            cluster_files: &self.cluster_files,
        };
        let mut root = lister.list_root(folder, &syncs)?;
        if syncs.is_empty() {
            root.manifests
                .retain(|file| !self.excluded_manifests.contains(file));
            let mut manifests = root.cluster_manifests.iter();
            root.applying_script = manifests
                .find_map(|file| self.usage().applying_script(file))
                .cloned();
        }
        for owner in syncs.into_iter().filter_map(FolderSync::owner) {
            root.add_owner(owner);
        }

        self.complete_root(&mut root);
        Ok(root)
    }

    /// Returns the root at `path` with its owners, even if it cannot be built.
    ///
    /// # Errors
    /// Fails if `path` is not a folder, has two kustomization files, or has neither a kustomization
    /// nor a cluster.
    pub fn root_at(&self, path: &RepoPath) -> anyhow::Result<Root> {
        if let Some(root) = self.values_root(path) {
            return Ok(root);
        }

        let mut broken_files = self.helm_errors.files.iter();
        if !self.graph.kustomizations.contains_key(path)
            && let Some(file) = broken_files.find(|file| file.values_root() == path.as_str())
        {
            return Err(file.failure.clone().into());
        }

        let files = self.scan.files;
        let Some(ResolvedPath {
            real,
            kind: PathKind::Folder,
            ..
        }) = resolve(files, path)?
        else {
            return Err(refused(format!("no folder `{path}` in the tree"))
                .hint(Hint::flag(
                    Flag::CLUSTER,
                    placeholder("ROOT:NAMESPACE/NAME"),
                ))
                .into());
        };

        if let Some(component) = self.usage().unused_component(&real) {
            let message = format!("nothing includes the Component `{component}`");
            let hint = "list it under `components` of the kustomization that deploys it";
            return Err(refused(message).hint(hint).into());
        }

        let kustomization = kustomization::find_in_folder(files, &real)?;
        let mut root = Root::new(real, kustomization);

        // Look for owners among the syncs of this folder and of its parents. One that only
        // includes the folder through another kustomization does not own it.
        let no_includers = BTreeSet::new();
        for sync in self.owners.syncs_reaching(&root.path, &no_includers) {
            if sync.folder == root.path && plain::is_plain(sync, &self.scan, &self.graph) {
                return self.list_plain_root(&root.path);
            }
            if self.builds_kustomization(sync, &root.path)
                && let Some(owner) = sync.owner()
            {
                root.add_owner(owner);
            }
        }

        // Nothing known deploys the folder. Accept it if it has a cluster that nothing includes.
        if root.kustomization.is_none() && root.owner.is_none() {
            root = self.list_plain_root(&root.path)?;
            let is_standalone =
                |file: &&RepoPath| file.is_in(&root.path) && self.graph.includers(file).is_empty();
            root.cluster_manifests = self
                .cluster_files
                .iter()
                .filter(is_standalone)
                .cloned()
                .collect();

            if root.cluster_manifests.is_empty() {
                let message = format!(
                    "`{}` has neither a kustomization nor a manifest of a cluster",
                    root.path
                );
                return Err(refused(message)
                    .hint(Hint::flag(
                        Flag::CLUSTER,
                        placeholder("ROOT:NAMESPACE/NAME"),
                    ))
                    .into());
            }
        }

        self.complete_root(&mut root);
        Ok(root)
    }

    /// Adds the root's Helm releases, and lets its build read files outside its folder if the
    /// repository allows that for all roots.
    pub(super) fn complete_root(&self, root: &mut Root) {
        if self.allows_outside_files {
            root.restrictor = Restrictor::None;
        }

        let releases = self.releases.get(&root.path).into_iter().flatten();
        root.releases = releases.map(|managed| managed.release.clone()).collect();
    }

    pub(super) fn builds_kustomization(&self, sync: &FolderSync, folder: &RepoPath) -> bool {
        let candidates = BTreeSet::from([folder.clone()]);
        !self.kustomizations_built_by(sync, &candidates).is_empty()
    }

    /// Returns those of `kustomizations` that the sync builds directly.
    pub(super) fn kustomizations_built_by(
        &self,
        sync: &FolderSync,
        kustomizations: &BTreeSet<RepoPath>,
    ) -> Vec<RepoPath> {
        let deployed_folder = &sync.folder;
        if sync.builds_own_kustomization(&self.graph) {
            return kustomizations
                .get(deployed_folder)
                .cloned()
                .into_iter()
                .collect();
        }
        if sync.spec.owner.controller != Controller::Flux {
            return Vec::new();
        }

        // In a plain folder, Flux builds the outermost kustomization of each subfolder.
        let is_outermost = |folder: &&RepoPath| {
            folder.is_in(deployed_folder)
                && self
                    .graph
                    .outermost_kustomization(folder, deployed_folder)
                    .as_ref()
                    == Some(*folder)
        };
        // The set is sorted, so all subfolders are in the range that starts with this path.
        let with_prefix = kustomizations
            .range::<RepoPath, _>(deployed_folder..)
            .take_while(|folder| folder.as_str().starts_with(deployed_folder.as_str()));

        with_prefix.filter(is_outermost).cloned().collect()
    }

    /// Returns whether a manifest is input to a chart or to a controller's component, so that its
    /// folder is not a root.
    pub(super) fn is_rendered_elsewhere(&self, file: &RepoPath) -> bool {
        helm::chart_of_template(&self.scan, file).is_some()
            || !self
                .graph
                .includers(file)
                .is_disjoint(&self.owners.components)
    }

    /// Returns whether `notClusters` removes a manifest from all kustomizations that include it.
    pub(super) fn is_excluded_manifest(&self, file: &RepoPath) -> bool {
        if self.sources.not_clusters.is_empty() {
            return false;
        }

        let usage = self.usage();
        let roots = self.top_level_kustomizations(&self.graph.includers(file));
        if roots.is_empty() {
            return usage.is_excluded(file);
        }
        roots.iter().all(|root| usage.is_excluded_from(file, root)) && !usage.is_deployed(file)
    }

    /// Returns whether a folder without a kustomization is in `deployedRoots`.
    pub(super) fn is_declared_plain(&self, folder: &RepoPath) -> bool {
        self.sources.deployed_roots.contains(folder)
            && !self.graph.kustomizations.contains_key(folder)
    }

    /// Returns those of `includers` that are not components and that no other kustomization
    /// includes.
    pub(super) fn top_level_kustomizations(&self, includers: &BTreeSet<RepoPath>) -> Vec<RepoPath> {
        let deployable = |folder: &&RepoPath| {
            self.graph
                .kustomizations
                .get(folder)
                .is_some_and(|kustomization| !kustomization.is_component)
        };

        includers
            .iter()
            .filter(|folder| !self.graph.is_included(folder))
            .filter(deployable)
            .cloned()
            .collect()
    }
}

fn list_configured_roots(config: &Config) -> BTreeSet<RepoPath> {
    config
        .clusters
        .iter()
        .filter(|(_, entry)| entry.context.is_some())
        .filter_map(|(key, _)| Selector::new(key).root)
        .flat_map(RepoPath::parse)
        .collect()
}

/// Reads `leeward.yaml`. An invalid file counts as missing, and the workflows report it.
fn read_config(files: &dyn Files) -> anyhow::Result<Option<Config>> {
    for name in CONFIG_FILE_NAMES {
        if let Some(Entry::File { .. }) = files.entry(name)? {
            let bytes = files.read(name)?;
            return Ok((encoding::text(&bytes).ok()).and_then(|text| Config::parse(&text).ok()));
        }
    }
    Ok(None)
}
