//! Decides whether a file or folder is in use, and applies `notClusters` of `leeward.yaml`.

use std::collections::BTreeSet;

use super::graph::IncludeGraph;
use super::owners::Owners;
use super::plain;
use super::scan::{ClusterFile, TreeScan};
use crate::model::declared_sources::DeclaredSources;
use crate::model::path::RepoPath;

/// The evidence of a tree for what is deployed.
#[derive(Clone, Copy)]
pub(super) struct Usage<'a> {
    pub(super) scan: &'a TreeScan<'a>,
    pub(super) graph: &'a IncludeGraph,
    pub(super) owners: &'a Owners,
    pub(super) sources: &'a DeclaredSources,
    pub(super) incident_roots: &'a BTreeSet<RepoPath>,
}

impl<'a> Usage<'a> {
    /// Returns whether `notClusters` names a path, and nothing shows that it is deployed.
    pub(super) fn is_excluded(self, path: &RepoPath) -> bool {
        self.sources.is_excluded(path) && !self.is_deployed(path)
    }

    /// Returns whether `notClusters` removes the cluster that `root` builds from `file`. Excluding a
    /// base does not exclude its overlays.
    pub(super) fn is_excluded_from(self, file: &RepoPath, root: &RepoPath) -> bool {
        self.is_excluded(root) || (file.is_in(root) && self.is_excluded(file))
    }

    /// Returns whether a folder or a values file has an open incident.
    pub(super) fn has_incident(self, path: &RepoPath) -> bool {
        let values_root = path
            .as_str()
            .rsplit_once('.')
            .map(|(stem, _)| RepoPath::parse(stem));
        self.incident_roots.contains(path)
            || matches!(values_root, Some(Ok(root)) if self.incident_roots.contains(&root))
    }

    /// Returns a script that applies a manifest without kustomize.
    pub(super) fn applying_script(self, file: &RepoPath) -> Option<&'a RepoPath> {
        let mut scripts = self.scan.scripts.applying(file).into_iter();
        scripts.find(|script| !self.sources.is_excluded(script))
    }

    /// Returns whether a file has no whole cluster, and nothing uses it as a manifest.
    pub(super) fn is_loose_fragment(self, file: &ClusterFile) -> bool {
        let path = &file.path;
        (file.is_partial || self.scan.scripts.patch_files.contains(path))
            && !self.graph.is_included(path)
            && !self.graph.is_patch(path)
            && !self.sources.deployed_roots.contains(&path.parent())
            && (file.error.is_some() || self.applying_script(path).is_none())
            && !self.is_deployed(path)
    }

    /// Returns the outermost Component around a path, if only unused Components include it.
    pub(super) fn unused_component(self, path: &RepoPath) -> Option<RepoPath> {
        let folders = self.kustomizations_with(path);
        let are_components = folders
            .iter()
            .all(|folder| self.graph.kustomizations[folder].is_component);
        let outermost = folders
            .into_iter()
            .find(|folder| !self.graph.is_included(folder))?;
        (are_components && !self.is_deployed(path)).then_some(outermost)
    }

    /// Returns the kustomizations that are or include `path`.
    fn kustomizations_with(self, path: &RepoPath) -> BTreeSet<RepoPath> {
        let mut folders = self.graph.includers(path);
        if self.graph.kustomizations.contains_key(path) {
            folders.insert(path.clone());
        }
        folders
    }

    /// Returns whether a controller, an open incident or `deployedRoots` shows that a path is
    /// deployed.
    pub(super) fn is_deployed(self, path: &RepoPath) -> bool {
        let folders = self.kustomizations_with(path);
        self.has_incident(path)
            || !folders.is_disjoint(self.incident_roots)
            || !folders.is_disjoint(&self.sources.deployed_roots)
            || !folders.is_disjoint(&self.owners.components)
            || self.owners.syncs.iter().any(|sync| {
                sync.folder == *path
                    || plain::applies_plain_file(sync, path, self.scan, self.graph)
                    || folders
                        .iter()
                        .any(|folder| sync.covers(folder, &folders, self.graph))
            })
    }
}
