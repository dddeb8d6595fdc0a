//! Who includes whom: from a manifest upward through `resources`, `components` and `bases`, and what on the way down keeps a
//! kustomization from being built. What cannot be read includes whatever it seems to name: a base is no root because its
//! overlay is broken.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::kustomization::{Kustomization, ambiguous, circle};
use super::scan::{TextFile, TreeScan};
use crate::failure::{Failure, refused};
use crate::model::path::RepoPath;

/// The deepest chain of kustomizations followed.
const DEPTH_MAX: usize = 200;

/// The kustomization of a folder.
#[derive(Default)]
pub(super) struct FolderKustomization {
    /// Its files; more than one is an error.
    pub(super) files: Vec<RepoPath>,
    pub(super) is_component: bool,
    /// Whether it can modify the objects that it includes.
    pub(super) has_transformers: bool,
    /// The files and folders that it includes.
    includes: Vec<RepoPath>,
}

/// The kustomizations of a tree.
#[derive(Default)]
pub(super) struct IncludeGraph {
    pub(super) nodes: BTreeMap<RepoPath, FolderKustomization>,
    /// The folders whose kustomizations include a file or folder.
    parents: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// The files that kustomizations use as patches.
    patches: BTreeSet<RepoPath>,
    /// Manifests and folders of kustomizations that cannot be read, and why.
    pub(super) broken: BTreeMap<RepoPath, Failure>,
}

impl IncludeGraph {
    pub(super) fn of(scan: &TreeScan<'_>) -> anyhow::Result<Self> {
        let mut graph = Self::default();
        for blob in &scan.kustomizations {
            graph.add(scan, blob)?;
        }
        for (path, failure) in &scan.lost_links {
            graph.nodes.entry(path.parent()).or_default().files.push(path.clone());
            graph.broken.insert(path.parent(), failure.clone());
        }
        let several = graph.nodes.iter().filter(|(_, node)| node.files.len() > 1);
        let several: Vec<_> = several.map(|(folder, node)| (folder.clone(), ambiguous(folder, &node.files))).collect();
        graph.broken.extend(several);
        let clusters = scan.clusters.iter();
        graph.broken.extend(clusters.filter_map(|(path, why)| Some((path.clone(), unreadable(path, why.clone()?)))));
        Ok(graph)
    }

    fn add(&mut self, scan: &TreeScan<'_>, blob: &TextFile) -> anyhow::Result<()> {
        let folder = blob.path.parent();
        let read = blob.fault.clone().map_or_else(|| Kustomization::read(&blob.text), Err);
        let entries: Vec<String> = match &read {
            Ok(kustomization) => kustomization.includes().map(str::to_owned).collect(),
            Err(_) => words(&blob.text).map(str::to_owned).collect(),
        };
        let mut includes = Vec::new();
        for entry in entries {
            let Ok(target) = folder.join(&entry) else { continue };
            includes.push(scan.real(target)?);
        }
        for target in &includes {
            self.parents.entry(target.clone()).or_default().insert(folder.clone());
        }
        let node = self.nodes.entry(folder.clone()).or_default();
        node.files.push(blob.path.clone());
        node.includes.extend(includes);
        match read {
            Ok(kustomization) => {
                node.is_component = kustomization.is_component();
                node.has_transformers = kustomization.has_transformers();
                for patch in kustomization.patch_paths().flat_map(|path| folder.join(path)) {
                    self.patches.insert(scan.real(patch)?);
                }
            }
            Err(failure) => {
                self.broken.insert(folder, unreadable(&blob.path, failure));
            }
        }
        Ok(())
    }

    /// Returns whether a kustomization uses a file as a patch.
    pub(super) fn is_patch(&self, file: &RepoPath) -> bool {
        self.patches.contains(file)
    }

    /// Returns whether another kustomization includes this folder's.
    pub(super) fn is_included(&self, folder: &RepoPath) -> bool {
        self.parents.get(folder).is_some_and(|parents| parents.iter().any(|parent| parent != folder))
    }

    /// Returns the folders whose kustomizations include a file or folder, directly or through others.
    pub(super) fn above(&self, path: &RepoPath) -> BTreeSet<RepoPath> {
        let mut above = BTreeSet::new();
        let mut todo = VecDeque::from([path]);
        while let Some(included) = todo.pop_front() {
            for parent in self.parents.get(included).into_iter().flatten() {
                if above.insert(parent.clone()) {
                    todo.push_back(parent);
                }
            }
        }
        above
    }

    /// Returns what keeps a kustomization from being built: it or something that it includes cannot be read, or includes itself.
    pub(super) fn obstacle(&self, folder: &RepoPath) -> Option<Failure> {
        self.obstacle_below(folder, &mut Vec::new(), &mut BTreeSet::new())
    }

    /// Returns the first obstacle at a path or below it; `way` leads there.
    fn obstacle_below(&self, at: &RepoPath, way: &mut Vec<RepoPath>, done: &mut BTreeSet<RepoPath>) -> Option<Failure> {
        if let Some(failure) = self.broken.get(at) {
            return Some(failure.clone());
        }
        if way.contains(at) {
            return Some(circle(way, at));
        }
        if way.len() > DEPTH_MAX || !done.insert(at.clone()) {
            return None;
        }
        way.push(at.clone());
        let mut includes = self.nodes.get(at).into_iter().flat_map(|node| &node.includes);
        let found = includes.find_map(|included| self.obstacle_below(included, way, done));
        way.pop();
        found
    }
}

/// Returns what could be paths in a file that is no YAML.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || "\"'[]{},".contains(c)).filter(|word| !word.is_empty() && *word != "-")
}

/// Names a file that cannot be read.
fn unreadable(file: &RepoPath, failure: Failure) -> Failure {
    let hint = failure.hint;
    Failure { hint, ..refused(format!("`{file}` cannot be read: {}", failure.fact)) }
}
