//! Chooses the roots (folders that are deployed as a unit) for each cluster manifest.
//!
//! A folder that Flux or Argo CD deploys is preferred. If there is none, the top-level
//! kustomizations that include the manifest are used. An unreadable root produces a warning and
//! does not block the others.
//!
//! A [`FolderSync`] is one Flux Kustomization or Argo CD Application ("owner") applying one folder.

use std::collections::{BTreeMap, BTreeSet};

use super::classify::helm_markers::may_pass_values;
use super::folder_sync::FolderSync;
use super::scan::ClusterFile;
use super::{CreatedKustomization, IncidentFile, IndexedTree, Owner, Root, plain};
use crate::failure::Failure;
use crate::model::finding::{Finding, ids};
use crate::model::path::RepoPath;
use crate::suggestion::{Flag, Hint, placeholder};

/// The roots and incidents found in a tree.
#[derive(Debug, Clone, PartialEq)]
pub struct RepoDiscovery {
    /// The roots that contain a cluster, sorted by path.
    pub roots: Vec<Root>,
    /// The folders that may contain a cluster, but cannot be read. Each also has a finding.
    pub unreadable_roots: BTreeMap<RepoPath, Failure>,
    /// Assumptions and warnings for the reviewer of a change.
    pub findings: Vec<Finding>,
    /// The incidents recorded in the tree.
    pub incidents: Vec<IncidentFile>,
}

impl IndexedTree<'_> {
    /// Finds the roots that contain a cluster, and the recorded incidents.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub(crate) fn discover(&self) -> anyhow::Result<RepoDiscovery> {
        let RepoDiscovery {
            roots,
            unreadable_roots,
            mut findings,
            ..
        } = RootSelection::for_clusters(self, UnreadableRoots::Skip)?.finish()?;
        // Owners that could not be followed only matter if they may explain a gap in the result.
        if roots.is_empty() || roots.iter().any(|root| root.owner.is_none()) {
            findings.extend(self.owners.findings(|file| self.usage().is_excluded(file)));
        }

        Ok(RepoDiscovery {
            roots,
            unreadable_roots,
            findings,
            incidents: self.incidents.clone(),
        })
    }

    /// Returns every root that a controller deploys or that contains a cluster, and the paths of the
    /// latter. Unreadable roots are included, so that they do not look deleted.
    pub(super) fn select_deployed_roots(&self) -> anyhow::Result<(Vec<Root>, BTreeSet<RepoPath>)> {
        let mut selection = RootSelection::for_clusters(self, UnreadableRoots::Keep)?;
        let with_cluster = selection.roots.keys().cloned().collect();
        for folder in self.unread_remotes.keys() {
            selection.get_or_add_root(folder);
        }
        let kustomizations = self.graph.kustomizations.keys().cloned().collect();
        for sync in &self.owners.syncs {
            for folder in self.kustomizations_built_by(sync, &kustomizations) {
                selection.add_kustomization(&folder, sync);
            }
            if plain::is_plain(sync, &self.scan, &self.graph) {
                selection.add_plain(sync)?;
            }
        }

        Ok((selection.finish()?.roots, with_cluster))
    }
}

/// Whether a selection includes roots with unreadable files.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UnreadableRoots {
    Keep,
    Skip,
}

/// What leads to a cluster manifest.
enum ManifestUse {
    /// A controller deploys it, and these top-level kustomizations include it.
    Deployed(Vec<RepoPath>),
    /// Only these top-level kustomizations include it.
    Included(Vec<RepoPath>),
    /// This member of an include cycle includes it. A cycle has no top-level kustomization.
    Cycle(RepoPath),
    UnusedComponent(RepoPath),
    Unreached,
    /// It is broken, rendered by another tool, or only in a declared plain folder.
    CoveredElsewhere,
}

impl ManifestUse {
    fn classify(
        tree: &IndexedTree<'_>,
        manifest: &ClusterFile,
        includers: &BTreeSet<RepoPath>,
        is_deployed: bool,
    ) -> Self {
        let file = &manifest.path;
        let usage = tree.usage();
        let mut top_level = tree.top_level_kustomizations(includers);
        top_level.retain(|folder| !usage.is_excluded_from(file, folder));
        for folder in includers.intersection(&tree.sources.deployed_roots) {
            // A kustomization around a declared root would build the same cluster again.
            let outer = tree.graph.includers(folder);
            top_level.retain(|other| !outer.contains(other) || usage.has_incident(other));
            top_level.push(folder.clone());
        }

        let is_in_cycle = |folder: &&RepoPath| tree.graph.includers(folder).contains(*folder);
        if is_deployed {
            Self::Deployed(top_level)
        } else if !top_level.is_empty() {
            Self::Included(top_level)
        } else if manifest.error.is_none() && tree.is_declared_plain(&file.parent()) {
            Self::CoveredElsewhere
        } else if let Some(folder) = includers.iter().find(is_in_cycle) {
            Self::Cycle(folder.clone())
        } else if let Some(component) = usage.unused_component(file) {
            Self::UnusedComponent(component)
        } else if manifest.error.is_none() && !tree.is_rendered_elsewhere(file) {
            Self::Unreached
        } else {
            Self::CoveredElsewhere
        }
    }
}

/// The roots chosen so far, and the problems to report about them.
struct RootSelection<'a> {
    tree: &'a IndexedTree<'a>,
    policy: UnreadableRoots,
    roots: BTreeMap<RepoPath, Root>,
    /// The error of each unreadable root.
    unreadable_roots: BTreeMap<RepoPath, Failure>,
    /// Cluster manifests that nothing includes or deploys.
    unreached_manifests: Vec<RepoPath>,
    /// Components with a cluster that nothing includes.
    unused_components: BTreeSet<RepoPath>,
    /// Top-level kustomizations that were passed over because a controller deploys their cluster
    /// from another folder.
    skipped_kustomizations: BTreeSet<RepoPath>,

    /// The folders without a kustomization that have already been listed.
    plain_folders: BTreeSet<RepoPath>,
}

impl<'a> RootSelection<'a> {
    /// Selects the roots of every cluster in `tree`.
    fn for_clusters(tree: &'a IndexedTree<'a>, policy: UnreadableRoots) -> anyhow::Result<Self> {
        let mut selection = Self {
            tree,
            policy,
            roots: BTreeMap::new(),
            unreadable_roots: BTreeMap::new(),
            unreached_manifests: Vec::new(),
            unused_components: BTreeSet::new(),
            skipped_kustomizations: BTreeSet::new(),
            plain_folders: BTreeSet::new(),
        };

        for cluster_file in &tree.scan.clusters {
            selection.add_cluster_file(cluster_file)?;
        }

        Ok(selection)
    }

    /// Adds the roots that contain a cluster manifest.
    fn add_cluster_file(&mut self, cluster_file: &ClusterFile) -> anyhow::Result<()> {
        let file = &cluster_file.path;
        let includers = self.tree.graph.includers(file);
        let is_deployed = self.add_deployed_roots(file, &includers)?;
        if !is_deployed && self.tree.is_excluded_manifest(file) {
            return Ok(());
        }

        for folder in includers.intersection(&self.tree.sources.deployed_roots) {
            self.get_or_add_root(folder);
        }
        let parent = file.parent();
        let is_plain = cluster_file.error.is_none() && self.tree.is_declared_plain(&parent);
        if is_plain && !is_deployed && self.plain_folders.insert(parent.clone()) {
            self.roots
                .insert(parent.clone(), self.tree.list_plain_root(&parent)?);
        }

        let manifest_use = ManifestUse::classify(self.tree, cluster_file, &includers, is_deployed);
        self.record(file, manifest_use);
        Ok(())
    }

    fn record(&mut self, file: &RepoPath, manifest_use: ManifestUse) {
        match manifest_use {
            ManifestUse::Deployed(top_level) => {
                for folder in top_level {
                    self.add_or_report(folder);
                }
            }
            ManifestUse::Included(top_level) => {
                let script = self.tree.usage().applying_script(file);
                for folder in top_level {
                    if let Some(root) = self.get_or_add_root(&folder)
                        && script.is_some()
                        && file.is_in(&folder)
                    {
                        root.applying_script = script.cloned();
                    }
                }
            }
            // Adding any kustomization of the cycle as a root makes discovery report the cycle.
            ManifestUse::Cycle(folder) => {
                self.get_or_add_root(&folder);
            }
            ManifestUse::UnusedComponent(folder) => {
                self.unused_components.insert(folder);
            }
            ManifestUse::Unreached => self.unreached_manifests.push(file.clone()),
            ManifestUse::CoveredElsewhere => {}
        }
    }

    /// Handles a kustomization whose cluster a controller deploys, possibly from another folder.
    fn add_or_report(&mut self, folder: RepoPath) {
        // A context in `leeward.yaml` shows that a cluster runs, even if its owner is not found.
        if self.roots.contains_key(&folder) || self.tree.configured_roots.contains(&folder) {
            self.get_or_add_root(&folder);
        } else if let Some(failure) = self.tree.graph.find_build_error(&folder) {
            self.unreadable_roots.insert(folder, failure);
        } else {
            self.skipped_kustomizations.insert(folder);
        }
    }

    /// Adds the roots through which a controller deploys `file`. Returns whether there are any.
    fn add_deployed_roots(
        &mut self,
        file: &RepoPath,
        includers: &BTreeSet<RepoPath>,
    ) -> anyhow::Result<bool> {
        let tree = self.tree;
        let mut is_deployed = false;
        for sync in tree.owners.syncs_reaching(file, includers) {
            for folder in tree.kustomizations_built_by(sync, includers) {
                self.add_kustomization(&folder, sync);
                is_deployed = true;
            }
            if plain::applies_plain_file(sync, file, &tree.scan, &tree.graph) {
                self.add_plain(sync)?;
                is_deployed = true;
            }
        }

        Ok(is_deployed)
    }

    /// Adds a kustomization that a controller deploys.
    fn add_kustomization(&mut self, folder: &RepoPath, sync: &FolderSync) {
        if let (Some(root), Some(owner)) = (self.get_or_add_root(folder), sync.owner()) {
            root.add_owner(owner);
        }
    }

    /// Adds a folder of plain manifests that a controller deploys.
    fn add_plain(&mut self, sync: &FolderSync) -> anyhow::Result<()> {
        let folder = &sync.folder;
        let is_new = self.plain_folders.insert(folder.clone());
        if is_new {
            let root = self.tree.list_plain_root(folder)?;
            let error = root
                .manifests
                .iter()
                .find_map(|file| Some((file, self.tree.graph.read_errors.get(file)?)));
            if self.policy == UnreadableRoots::Skip
                && let Some((file, failure)) = error
            {
                // Without a hint, commands suggest `leeward build`, which needs a kustomization.
                let mut failure = failure.clone();
                if failure.hint.is_none() {
                    failure = failure.hint(format!("correct `{file}`"));
                }
                self.unreadable_roots.insert(folder.clone(), failure);
            } else {
                self.roots.insert(folder.clone(), root);
            }
        }

        Ok(())
    }

    /// Falls back to the folders of `unreached_manifests` if no other roots were found.
    ///
    /// Two kinds of root do not prevent the fallback. One is a plain folder in `deployedRoots`. The
    /// other is a root without an owner whose kustomization leeward created: it was a fallback
    /// folder itself, and an incident there must not hide the other folders.
    fn add_unreached_folders(&mut self) -> anyhow::Result<()> {
        for root in self.roots.values() {
            let is_created_by_leeward = root.owner.is_none()
                && CreatedKustomization::read(self.tree.files(), &root.path)?.is_some();
            if !is_created_by_leeward && !self.tree.is_declared_plain(&root.path) {
                return Ok(());
            }
        }

        // If a script applies one manifest, the others may be only examples.
        let usage = self.tree.usage();
        let is_applied = |file: &RepoPath| usage.applying_script(file).is_some();
        let has_applied = self.unreached_manifests.iter().any(is_applied);

        let folders: BTreeSet<RepoPath> = self
            .unreached_manifests
            .iter()
            .filter(|file| !has_applied || is_applied(file))
            .map(RepoPath::parent)
            .collect();
        for folder in folders {
            if self.tree.graph.kustomizations.contains_key(&folder) {
                self.get_or_add_root(&folder);
            } else {
                self.roots
                    .insert(folder.clone(), self.tree.list_plain_root(&folder)?);
            }
        }
        Ok(())
    }

    /// Adds the files of Helm values. One without a known release may be only an example, so it
    /// counts only if nothing else creates a cluster, or if it has an incident.
    fn add_values_files(&mut self) -> anyhow::Result<()> {
        let tree = self.tree;
        let (assumed, named): (Vec<Root>, Vec<Root>) = (tree.releases.keys())
            .filter_map(|path| tree.values_root(path))
            .partition(|root| root.releases.iter().all(|release| release.is_name_assumed));

        let is_manifest = |file: &ClusterFile| {
            !tree.is_rendered_elsewhere(&file.path)
                && !tree.is_excluded_manifest(&file.path)
                && tree.usage().unused_component(&file.path).is_none()
        };
        let has_other_clusters = !named.is_empty() || tree.scan.clusters.iter().any(is_manifest);
        let has_incident = |root: &Root| {
            let folder = format!("{}/recovery/", root.path);
            let mut later_paths = tree.scan.entries.range::<&str, _>(folder.as_str()..);
            later_paths
                .next()
                .is_some_and(|(path, _)| path.starts_with(&folder))
        };

        let is_name_in_use = |root: &Root| {
            let mut files = root
                .releases
                .iter()
                .flat_map(|release| &release.location.file);
            files.any(|file| tree.assumed_names.covers(&file.path))
        };

        let installers = if assumed.is_empty() {
            Vec::new()
        } else {
            tree.read_chart_installers()?
        };
        let may_be_installed = |root: &Root| {
            let name = format!("{}.", root.path.name());
            installers.is_empty() || installers.iter().any(|text| may_pass_values(text, &name))
        };

        let assumed = assumed.into_iter().filter(|root| {
            (!has_other_clusters && may_be_installed(root))
                || has_incident(root)
                || is_name_in_use(root)
        });
        for root in named.into_iter().chain(assumed) {
            self.roots.insert(root.path.clone(), root);
        }
        Ok(())
    }

    /// Returns the root at `folder`, adding it if necessary. Returns `None` if it is skipped as
    /// unreadable.
    fn get_or_add_root(&mut self, folder: &RepoPath) -> Option<&mut Root> {
        if !self.roots.contains_key(folder) {
            if self.policy == UnreadableRoots::Skip
                && let Some(failure) = self.tree.graph.find_build_error(folder)
            {
                self.unreadable_roots.insert(folder.clone(), failure);
                return None;
            }

            let kustomization = self
                .tree
                .graph
                .kustomizations
                .get(folder)
                .and_then(|kustomization| kustomization.files.first())
                .cloned();

            self.roots
                .insert(folder.clone(), Root::new(folder.clone(), kustomization));
        }

        self.roots.get_mut(folder)
    }

    /// Returns the roots, sorted by path, and the findings about them. The result has no incidents.
    fn finish(mut self) -> anyhow::Result<RepoDiscovery> {
        let graph = &self.tree.graph;
        // A broken kustomization might include a cluster. Report it if it is deployed, or if it is
        // next to a cluster manifest that nothing seems to include.
        let deployed = self
            .tree
            .owners
            .syncs
            .iter()
            .map(|sync| sync.folder.clone());
        for folder in deployed.chain(self.unreached_manifests.iter().map(RepoPath::parent)) {
            if let Some(failure) = graph.read_errors.get(&folder) {
                self.unreadable_roots
                    .entry(folder)
                    .or_insert_with(|| failure.clone());
            }
        }

        self.unreached_manifests
            .retain(|file| !self.unreadable_roots.contains_key(&file.parent()));
        self.add_unreached_folders()?;
        self.add_values_files()?;
        for root in self.roots.values_mut() {
            self.tree.complete_root(root);
        }

        let findings = self.findings();
        Ok(RepoDiscovery {
            roots: self.roots.into_values().collect(),
            unreadable_roots: self.unreadable_roots,
            findings,
            incidents: Vec::new(),
        })
    }

    fn findings(&self) -> Vec<Finding> {
        let mut findings: Vec<Finding> = self
            .roots
            .values()
            .filter_map(warn_several_owners)
            .collect();

        findings.extend(self.unreadable_roots.iter().map(|(folder, failure)| {
            let message = format!("`{folder}` is left out: {}", failure.message);
            let finding = Finding::warn(ids::KUSTOMIZATION_UNREADABLE, message);
            match &failure.hint {
                Some(hint) => finding.hint(hint.clone()),
                None => finding,
            }
        }));

        let is_root = |folder: &&RepoPath| {
            self.roots.contains_key(*folder) || self.unreadable_roots.contains_key(*folder)
        };
        for folder in self
            .skipped_kustomizations
            .iter()
            .filter(|folder| !is_root(folder))
        {
            let message = format!(
                "`{folder}` has a cluster, but is left out: no Flux Kustomization or Argo CD \
                 Application in this repository deploys it"
            );
            let hint = Hint::flag(
                Flag::CLUSTER,
                placeholder(format!("{folder}:NAMESPACE/NAME")),
            );
            findings.push(Finding::warn(ids::ROOT_LEFT_OUT, message).hint(hint));
        }

        findings.extend(self.unused_components.iter().map(|folder| {
            let message =
                format!("the Component `{folder}` has a cluster, but nothing in Git includes it");
            Finding::note(ids::CLUSTER_UNREACHED, message)
        }));

        // A strategic merge patch looks like a manifest, but is in use without being included.
        let is_used = |file: &RepoPath| {
            self.tree.graph.is_patch(file)
                || self.roots.get(&file.parent()).is_some_and(Root::is_plain)
        };
        let unused_files = self
            .unreached_manifests
            .iter()
            .filter(|file| !is_used(file));
        findings.extend(unused_files.map(|file| {
            let message = format!("`{file}` has a cluster, but nothing in Git includes the file");
            Finding::note(ids::CLUSTER_UNREACHED, message)
        }));
        findings
    }
}

fn warn_several_owners(root: &Root) -> Option<Finding> {
    let path = &root.path;
    if root.other_owners.is_empty() {
        return None;
    }

    // Sites often give their objects the same name, so that only the file tells them apart.
    let describe = |owner: &Owner| {
        let (controller, name, file) = (owner.controller, &owner.display_name, &owner.file);
        format!("{controller} `{name}` in `{file}`")
    };
    let names: Vec<String> = root.owners().map(describe).collect();
    let message = format!(
        "`{path}` is deployed by several objects, so a change affects all of them: {}",
        names.join(", ")
    );

    Some(Finding::warn(ids::ROOT_SHARED, message))
}
