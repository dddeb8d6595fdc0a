//! Lists every file that building a kustomization reads.
//!
//! The builder only gets to see these files, so the list errs on the side of too many: any string in a kustomization
//! that is the path of an existing file counts. Paths outside the repository and remote bases are refused.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::kustomization::{self, Kustomization};
use super::resolve::{PathKind, ResolvedPath, read_build_input, resolve};
use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::kustomize::files::{Entry, Files};
use crate::kustomize::is_remote;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Limits the nesting of kustomizations.
const MAX_DEPTH: usize = 200;
const VENDOR_HINT: &str = "vendor the base into the repository as a folder";
/// Longer strings are not tried as paths.
const MAX_PATH_LENGTH: usize = 4096;
/// Keys whose values are always file paths.
const FILE_KEYS: [&str; 6] = [
    "files",
    "envs",
    "env",
    "valuesfile",
    "additionalvaluesfiles",
    "paths",
];
/// Fields of a kustomization that list files.
const FILE_LIST_FIELDS: [&str; 3] = ["patchesstrategicmerge", "crds", "configurations"];
/// Fields whose entries have a `path`.
const FIELDS_WITH_PATH: [&str; 4] = ["patches", "patchesjson6902", "replacements", "openapi"];

/// Returns every file and link that a build of the kustomization in `root` reads.
///
/// # Errors
/// Refuses remote bases, paths that leave the tree, cycles, and broken or ambiguous kustomizations; fails when the tree
/// cannot be read.
pub fn list_build_inputs(files: &dyn Files, root: &RepoPath) -> anyhow::Result<BTreeSet<RepoPath>> {
    let mut collector = InputCollector {
        files,
        inputs: BTreeSet::new(),
        visited: BTreeSet::new(),
        ancestors: Vec::new(),
    };

    match resolve(files, root)? {
        Some(resolved) if resolved.kind == PathKind::Folder => {
            collector.visit_folder(&resolved, None)?;
        }
        _ => return Err(refused(format!("no folder `{root}` in the tree")).into()),
    }

    Ok(collector.inputs)
}

struct InputCollector<'a> {
    files: &'a dyn Files,
    /// The files and symbolic links found so far.
    inputs: BTreeSet<RepoPath>,
    /// Folders already entered.
    visited: BTreeSet<RepoPath>,
    /// The chain of kustomizations from the root to the current one, for detecting cycles.
    ancestors: Vec<RepoPath>,
}

impl InputCollector<'_> {
    /// Adds the inputs of a folder's kustomization. `referrer` is the file that includes the folder.
    fn visit_folder(
        &mut self,
        resolved: &ResolvedPath,
        referrer: Option<&RepoPath>,
    ) -> anyhow::Result<()> {
        let folder = &resolved.real;
        self.inputs.extend(resolved.links.iter().cloned());
        if self.ancestors.contains(folder) {
            return Err(kustomization::include_cycle_error(&self.ancestors, folder).into());
        }
        if !self.visited.insert(folder.clone()) {
            return Ok(());
        }

        if self.ancestors.len() > MAX_DEPTH {
            return Err(refused(format!(
                "`{folder}` is more than {MAX_DEPTH} kustomizations deep"
            ))
            .into());
        }

        let Some(file) = kustomization::find_in_folder(self.files, folder)? else {
            let referrer = referrer
                .map(|file| format!(" (in `{file}`)"))
                .unwrap_or_default();
            return Err(
                refused(format!("folder `{folder}` has no kustomization{referrer}")).into(),
            );
        };

        self.ancestors.push(folder.clone());
        let kustomization = Kustomization::parse(&file, &self.add_and_read(&file)?)?;
        for (key, value) in &kustomization.fields {
            self.visit_field(&file, &key.to_ascii_lowercase(), value)?;
        }

        self.ancestors.pop();
        Ok(())
    }

    /// Adds the files that one top-level field of the kustomization `file` refers to.
    fn visit_field(&mut self, file: &RepoPath, key: &str, value: &Value) -> anyhow::Result<()> {
        let is_plugin_config = matches!(key, "generators" | "transformers" | "validators");
        if !is_plugin_config && !matches!(key, "resources" | "bases" | "components") {
            if key.starts_with("helmchart") {
                self.add_folder(&file.parent().join("charts")?)?;
            }
            return self.visit_value(file, &mut vec![key.to_owned()], value);
        }

        for entry in value
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
        {
            self.visit_include(file, entry, is_plugin_config)?;
        }

        Ok(())
    }

    /// Follows an entry that is a manifest, a plugin configuration, another kustomization, or inline YAML.
    ///
    /// Only plugin configurations refer to further files. Their paths are relative to the kustomization that lists them.
    fn visit_include(
        &mut self,
        file: &RepoPath,
        entry: &str,
        is_plugin_config: bool,
    ) -> anyhow::Result<()> {
        if entry.contains('\n') {
            return if is_plugin_config {
                self.visit_plugin_config(file, entry)
            } else {
                Ok(())
            };
        }

        let Some(found) = self.resolve_entry(file, entry)? else {
            return Ok(());
        };

        match found.kind {
            PathKind::File => self.add_file(&found),
            PathKind::Folder => self.visit_folder(&found, Some(file))?,
        }

        if !is_plugin_config {
            return Ok(());
        }

        let configs = match found.kind {
            PathKind::File => BTreeSet::from([found.real]),
            PathKind::Folder => list_build_inputs(self.files, &found.real)?,
        };
        for config in configs {
            if let Ok(text) = encoding::text(&self.add_and_read(&config)?) {
                self.visit_plugin_config(file, &text)?;
            }
        }

        Ok(())
    }

    /// Adds the files that a plugin configuration refers to. Invalid YAML is left for the builder to report.
    fn visit_plugin_config(&mut self, file: &RepoPath, text: &str) -> anyhow::Result<()> {
        for document in yaml::parse_documents(text).unwrap_or_default() {
            self.visit_value(file, &mut Vec::new(), &document)?;
        }
        Ok(())
    }

    /// Visits every string in `value`. `keys` is the lower-case field path of `value`.
    fn visit_value(
        &mut self,
        file: &RepoPath,
        keys: &mut Vec<String>,
        value: &Value,
    ) -> anyhow::Result<()> {
        match value {
            Value::String(text) => self.visit_string(file, keys, text)?,
            Value::Array(list) => list
                .iter()
                .try_for_each(|value| self.visit_value(file, keys, value))?,
            Value::Object(fields) => {
                for (key, value) in fields {
                    keys.push(key.to_ascii_lowercase());
                    self.visit_value(file, keys, value)?;
                    keys.pop();
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }

        Ok(())
    }

    /// Adds the file that a string refers to, as `path` or `key=path`.
    /// An invalid path is only an error in a field that expects a file.
    fn visit_string(&mut self, file: &RepoPath, keys: &[String], text: &str) -> anyhow::Result<()> {
        if text.is_empty() || text.len() > MAX_PATH_LENGTH || text.contains('\n') {
            return Ok(());
        }

        for path in [text.split_once('=').map(|(_, path)| path), Some(text)]
            .into_iter()
            .flatten()
        {
            match self.resolve_entry(file, path) {
                Ok(Some(found)) if found.kind == PathKind::File => self.add_file(&found),
                Ok(Some(found)) if expects_folder(keys) => self.add_folder(&found.real)?,
                Err(error) if !error.is::<Failure>() || expects_file(keys) => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }

        Ok(())
    }

    /// Resolves `path` relative to `file`. Returns `None` for a missing file, which the builder reports later.
    fn resolve_entry(&self, file: &RepoPath, path: &str) -> anyhow::Result<Option<ResolvedPath>> {
        let joined = file.parent().join(path);
        if let Ok(joined) = &joined
            && let Some(found) = resolve(self.files, joined)?
        {
            return Ok(Some(found));
        }

        if is_remote(path) {
            let message = format!(
                "remote base `{path}` in `{file}` cannot be built: leeward does not download bases"
            );
            return Err(refused(message).hint(VENDOR_HINT).into());
        }

        match joined {
            Ok(_) => Ok(None),
            Err(failure) => Err(refused(format!("{} (in `{file}`)", failure.message)).into()),
        }
    }

    /// Adds a file and the symbolic links that lead to it.
    fn add_file(&mut self, found: &ResolvedPath) {
        self.inputs.extend(found.links.iter().cloned());
        self.inputs.insert(found.real.clone());
    }

    /// Adds all files below `folder`, if it exists.
    fn add_folder(&mut self, folder: &RepoPath) -> anyhow::Result<()> {
        if self.files.entry(folder.as_str())? != Some(Entry::Folder) {
            return Ok(());
        }

        for (name, entry) in self.files.list(folder.as_str())? {
            let Ok(path) = folder.join(&name) else {
                continue;
            };
            match entry {
                Entry::Folder => self.add_folder(&path)?,
                Entry::File { .. } => _ = self.inputs.insert(path),
                Entry::Link { .. } | Entry::Submodule => {}
            }
        }

        Ok(())
    }

    /// Adds a file and returns its content, following symbolic links. A missing file reads as empty.
    fn add_and_read(&mut self, file: &RepoPath) -> anyhow::Result<Arc<[u8]>> {
        match resolve(self.files, file)? {
            Some(found) if found.kind == PathKind::File => {
                self.add_file(&found);
                read_build_input(self.files, &found.real)
            }
            _ => Ok(Arc::from([])),
        }
    }
}

/// Returns whether the field at `keys` must hold a path, as opposed to a string that may happen to look like one.
fn expects_file(keys: &[String]) -> bool {
    match keys {
        [only] => {
            only == "path"
                || FILE_LIST_FIELDS.contains(&only.as_str())
                || FILE_KEYS.contains(&only.as_str())
        }
        [first, last] if last == "path" => FIELDS_WITH_PATH.contains(&first.as_str()),
        [.., last] => FILE_KEYS.contains(&last.as_str()) || expects_folder(keys),
        [] => false,
    }
}

/// Returns whether the field at `keys` holds the path of a folder whose files are all needed.
fn expects_folder(keys: &[String]) -> bool {
    keys.last()
        .is_some_and(|last| last == "charthome" || last == "confighome")
}
