//! The graph of which kustomizations include which files and folders, through `resources`,
//! `components` and `bases`.
//!
//! A kustomization that cannot be parsed is assumed to include every path in its text. Otherwise
//! the base of a broken overlay would look like a top-level kustomization.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::kustomization::{Kustomization, include_cycle_error, multiple_files_error};
use super::read_error::UnreadableFile;
use super::scan::{ClusterFile, TextFile, TreeScan};
use crate::failure::Failure;
use crate::model::path::RepoPath;

/// Limits the nesting of kustomizations.
const MAX_DEPTH: usize = 200;

/// The kustomization of a folder.
#[derive(Default)]
pub(super) struct FolderKustomization {
    /// The kustomization files in the folder. More than one is an error.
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
    /// The kustomization of each folder that has one.
    pub(super) kustomizations: BTreeMap<RepoPath, FolderKustomization>,
    /// The folders whose kustomizations include a file or folder.
    parents: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// The files that kustomizations use as patches.
    patches: BTreeSet<RepoPath>,
    /// The error for each unreadable cluster manifest (by file) and kustomization (by folder).
    pub(super) read_errors: BTreeMap<RepoPath, Failure>,
}

impl IncludeGraph {
    pub(super) fn build(scan: &TreeScan<'_>) -> anyhow::Result<Self> {
        let mut graph = Self::default();
        for file in &scan.kustomizations {
            graph.add(scan, file)?;
        }

        for (path, failure) in &scan.invalid_links {
            graph
                .kustomizations
                .entry(path.parent())
                .or_default()
                .files
                .push(path.clone());
            graph.read_errors.insert(path.parent(), failure.clone());
        }

        for (folder, recorded) in &graph.kustomizations {
            if recorded.files.len() > 1 {
                graph.read_errors.insert(
                    folder.clone(),
                    multiple_files_error(folder, &recorded.files),
                );
            }
        }

        for ClusterFile { path, error, .. } in &scan.clusters {
            if let Some(error) = error {
                graph.read_errors.insert(
                    path.clone(),
                    UnreadableFile::new(path, error.clone()).failure,
                );
            }
        }

        Ok(graph)
    }

    fn add(&mut self, scan: &TreeScan<'_>, file: &TextFile) -> anyhow::Result<()> {
        let folder = file.path.parent();
        let parsed = match &file.encoding_error {
            Some(error) => Err(error.clone()),
            None => Kustomization::read(&file.text),
        };
        let entries: Vec<String> = match &parsed {
            Ok(kustomization) => kustomization.includes().map(str::to_owned).collect(),
            Err(_) => possible_paths(&file.text).map(str::to_owned).collect(),
        };
        let mut includes = Vec::new();

        for entry in entries {
            let Ok(target) = folder.join(&entry) else {
                continue;
            };
            includes.push(scan.resolve_links(target)?);
        }

        for target in &includes {
            self.add_include(&folder, target);
        }

        let recorded = self.kustomizations.entry(folder.clone()).or_default();
        recorded.files.push(file.path.clone());
        recorded.includes.extend(includes);
        match parsed {
            Ok(kustomization) => {
                recorded.is_component = kustomization.is_component();
                recorded.has_transformers = kustomization.has_transformers();
                for patch in kustomization
                    .patch_paths()
                    .flat_map(|path| folder.join(path))
                {
                    self.patches.insert(scan.resolve_links(patch)?);
                }
            }
            Err(failure) => {
                self.read_errors
                    .insert(folder, UnreadableFile::new(&file.path, failure).failure);
            }
        }

        Ok(())
    }

    /// Records that the kustomization in `folder` includes `file`.
    pub(super) fn add_include(&mut self, folder: &RepoPath, file: &RepoPath) {
        let parents = self.parents.entry(file.clone()).or_default();
        parents.insert(folder.clone());
    }

    /// Returns whether a kustomization uses a file as a patch.
    pub(super) fn is_patch(&self, file: &RepoPath) -> bool {
        self.patches.contains(file)
    }

    /// Returns the outermost folder with a kustomization on the path from `top` (exclusive) to `folder`
    /// (inclusive).
    pub(super) fn outermost_kustomization(
        &self,
        folder: &RepoPath,
        top: &RepoPath,
    ) -> Option<RepoPath> {
        let mut folder = folder.clone();
        let mut outermost = None;
        while folder != *top && !folder.as_str().is_empty() {
            if self.kustomizations.contains_key(&folder) {
                outermost = Some(folder.clone());
            }
            folder = folder.parent();
        }
        outermost
    }

    /// Returns whether a kustomization includes a file or folder. Including itself does not count.
    pub(super) fn is_included(&self, path: &RepoPath) -> bool {
        self.parents
            .get(path)
            .is_some_and(|parents| parents.iter().any(|parent| parent != path))
    }

    /// Returns the folders whose kustomizations include a file or folder, directly or through
    /// others.
    pub(super) fn includers(&self, path: &RepoPath) -> BTreeSet<RepoPath> {
        let mut includers = BTreeSet::new();
        let mut pending = VecDeque::from([path]);
        while let Some(included) = pending.pop_front() {
            for parent in self.parents.get(included).into_iter().flatten() {
                if includers.insert(parent.clone()) {
                    pending.push_back(parent);
                }
            }
        }
        includers
    }

    /// Returns why a kustomization cannot be built: an unreadable file or an include cycle.
    pub(super) fn find_build_error(&self, folder: &RepoPath) -> Option<Failure> {
        self.find_error_below(folder, &mut Vec::new(), &mut BTreeSet::new())
    }

    /// Searches depth-first from `path`. `ancestors` is the chain of kustomizations that leads to
    /// it.
    fn find_error_below(
        &self,
        path: &RepoPath,
        ancestors: &mut Vec<RepoPath>,
        visited: &mut BTreeSet<RepoPath>,
    ) -> Option<Failure> {
        if let Some(failure) = self.read_errors.get(path) {
            return Some(failure.clone());
        }
        if ancestors.contains(path) {
            return Some(include_cycle_error(ancestors, path));
        }
        if ancestors.len() > MAX_DEPTH || visited.contains(path) {
            return None;
        }

        visited.insert(path.clone());
        ancestors.push(path.clone());
        let mut includes = self
            .kustomizations
            .get(path)
            .into_iter()
            .flat_map(|recorded| &recorded.includes);
        let found =
            includes.find_map(|included| self.find_error_below(included, ancestors, visited));
        ancestors.pop();

        found
    }
}

/// Splits invalid YAML into words that could be paths.
fn possible_paths(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || "\"'[]{},".contains(c))
        .filter(|word| !word.is_empty() && *word != "-")
}
