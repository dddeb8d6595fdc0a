//! Which kustomizations read a file, themselves or through others. Every kustomization of the base is parsed once, so that
//! the roots that a change reaches are known without building the repository.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::discovery::kustomization::{Kustomization, NAMES};
use crate::discovery::{PathKind, resolve};
use crate::kustomize::files::{Entry, Files};
use crate::model::path::RepoPath;

/// The readers of every path that a kustomization names.
#[derive(Debug, Default)]
pub(super) struct Readers {
    /// The folders whose kustomizations name a file or folder.
    by_path: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// Components and included kustomizations. They are not deployed by themselves unless an object says so.
    parts: BTreeSet<RepoPath>,
}

impl Readers {
    /// Reads the kustomizations of a tree; one that cannot be parsed builds nowhere and reads nothing.
    pub(super) fn of(files: &dyn Files, paths: &[(String, Entry)]) -> anyhow::Result<Self> {
        let has_links = paths.iter().any(|(_, entry)| matches!(entry, Entry::Link { .. }));
        let mut readers = Self::default();
        for (path, _) in paths {
            let Ok(file) = RepoPath::parse(path) else { continue };
            if !NAMES.contains(&file.name()) {
                continue;
            }
            let Ok(Some(found)) = resolve(files, &file) else { continue };
            let read = (found.kind == PathKind::File).then(|| files.read(found.real.as_str())).transpose()?;
            let Some(Ok(kustomization)) = read.map(|bytes| Kustomization::parse(&file, &bytes)) else { continue };
            let folder = file.parent();
            readers.parts.extend(kustomization.is_component().then(|| folder.clone()));
            let included = kustomization.includes().filter_map(|path| folder.join(path).ok());
            readers.parts.extend(included.filter(|path| *path != folder));
            let mut named = BTreeSet::from([found.real]);
            kustomization.fields.values().for_each(|value| paths_in(value, &folder, &mut named));
            for path in named {
                let resolved =
                    if has_links { resolve(files, &path).ok().flatten().map(|found| found.real) } else { None };
                readers.by_path.entry(resolved.unwrap_or(path)).or_default().insert(folder.clone());
            }
        }
        Ok(readers)
    }

    /// Returns the folders whose builds read one of some files.
    pub(super) fn above<'a>(&self, files: impl IntoIterator<Item = &'a RepoPath>) -> BTreeSet<RepoPath> {
        let mut todo: Vec<RepoPath> = files.into_iter().cloned().collect();
        let mut above = BTreeSet::new();
        while let Some(path) = todo.pop() {
            for folder in self.by_path.get(&path).into_iter().flatten() {
                if above.insert(folder.clone()) {
                    todo.push(folder.clone());
                }
            }
        }
        above
    }

    /// Returns whether a folder is a component or part of another kustomization.
    pub(super) fn is_part(&self, folder: &RepoPath) -> bool {
        self.parts.contains(folder)
    }
}

/// Adds every path that a text of a kustomization can name, as a whole or after `key=`.
fn paths_in(value: &Value, folder: &RepoPath, found: &mut BTreeSet<RepoPath>) {
    match value {
        Value::String(text) => {
            let named = [Some(text.as_str()), text.split_once('=').map(|(_, path)| path)];
            found.extend(named.into_iter().flatten().filter_map(|path| folder.join(path).ok()));
        }
        Value::Array(items) => items.iter().for_each(|item| paths_in(item, folder, found)),
        Value::Object(fields) => fields.values().for_each(|value| paths_in(value, folder, found)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
