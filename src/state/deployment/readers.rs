//! An index of the kustomizations that read each file. It finds the roots (deployed folders)
//! that a change affects, without building them.

use std::collections::{BTreeMap, BTreeSet};

use leeward_core::discovery::kustomization::{KUSTOMIZATION_FILE_NAMES, Kustomization};
use leeward_core::discovery::{PathKind, resolve};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Entry, Files};
use serde_json::Value;

/// The reverse dependencies of every path that a kustomization refers to.
#[derive(Debug, Default)]
pub(crate) struct ReaderIndex {
    /// For each path, the folders whose kustomizations refer to it directly.
    by_path: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// Components and included kustomizations. They are not roots, unless Flux or Argo CD deploys
    /// them directly.
    included: BTreeSet<RepoPath>,
}

impl ReaderIndex {
    /// Indexes all kustomizations. Skips those that cannot be parsed, since they cannot be built
    /// either.
    pub(crate) fn index(files: &dyn Files, paths: &[(String, Entry)]) -> anyhow::Result<Self> {
        let has_links = paths
            .iter()
            .any(|(_, entry)| matches!(entry, Entry::Link { .. }));
        let mut readers = Self::default();
        for (path, _) in paths {
            let Ok(file) = RepoPath::parse(path) else {
                continue;
            };
            if !KUSTOMIZATION_FILE_NAMES.contains(&file.name()) {
                continue;
            }
            let Ok(Some(resolved_file)) = resolve(files, &file) else {
                continue;
            };
            if resolved_file.kind != PathKind::File {
                continue;
            }

            let Ok(kustomization) =
                Kustomization::parse(&file, &files.read(resolved_file.real.as_str())?)
            else {
                continue;
            };

            let folder = file.parent();
            if kustomization.is_component() {
                readers.included.insert(folder.clone());
            }
            let included = kustomization
                .includes()
                .filter_map(|path| folder.join(path).ok());
            readers
                .included
                .extend(included.filter(|path| *path != folder));

            // The folder's build reads the kustomization file itself (`real` is its path with links
            // followed), and possibly any path that the file mentions.
            let mut referenced = BTreeSet::from([resolved_file.real]);
            for value in kustomization.fields.values() {
                collect_paths(value, &folder, &mut referenced);
            }
            for path in referenced {
                let resolved = if has_links {
                    resolve(files, &path)
                        .ok()
                        .flatten()
                        .map(|resolved| resolved.real)
                } else {
                    None
                };
                readers
                    .by_path
                    .entry(resolved.unwrap_or(path))
                    .or_default()
                    .insert(folder.clone());
            }
        }

        Ok(readers)
    }

    /// Returns the folders whose builds read any of `files`, directly or indirectly.
    pub(crate) fn find_readers<'a>(
        &self,
        files: impl IntoIterator<Item = &'a RepoPath>,
    ) -> BTreeSet<RepoPath> {
        let mut pending: Vec<RepoPath> = files.into_iter().cloned().collect();
        let mut folders = BTreeSet::new();
        while let Some(path) = pending.pop() {
            for folder in self.by_path.get(&path).into_iter().flatten() {
                let is_new = folders.insert(folder.clone());
                if is_new {
                    pending.push(folder.clone());
                }
            }
        }
        folders
    }

    /// Returns whether a folder is a component or part of another kustomization.
    pub(crate) fn is_included(&self, folder: &RepoPath) -> bool {
        self.included.contains(folder)
    }
}

/// Collects every string in `value` that could be a path, including the `key=path` form of
/// generators.
fn collect_paths(value: &Value, folder: &RepoPath, paths: &mut BTreeSet<RepoPath>) {
    match value {
        Value::String(text) => {
            paths.extend(folder.join(text).ok());
            if let Some((_key, path)) = text.split_once('=') {
                paths.extend(folder.join(path).ok());
            }
        }
        Value::Array(items) => items
            .iter()
            .for_each(|item| collect_paths(item, folder, paths)),
        Value::Object(fields) => fields
            .values()
            .for_each(|value| collect_paths(value, folder, paths)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
