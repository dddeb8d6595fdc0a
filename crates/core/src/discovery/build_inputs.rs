//! Lists every file that building a kustomization reads.
//!
//! The builder only gets to see these files, so the list errs on the side of too many: any string
//! in a kustomization that is the path of an existing file counts. Paths outside the repository are
//! refused.

use std::collections::BTreeSet;
use std::sync::Arc;

use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::{encoding, is_remote};
use serde_json::Value;

use super::kustomization::{self, Kustomization};
use super::resolve::{PathKind, ResolvedPath, read_build_input, resolve};
use crate::failure::{Failure, refused};
use crate::model::json_fields::strings;
use crate::model::path::RepoPath;
use crate::model::remote_address::{RemoteAddress, VENDOR_HINT};
use crate::model::yaml;

/// Limits the nesting of kustomizations.
const MAX_DEPTH: usize = 200;
/// Longer strings are not tried as paths.
const MAX_PATH_LENGTH: usize = 4096;
/// The fields whose entries can be folders with further kustomizations.
pub const FOLDER_FIELDS: [&str; 6] = [
    "resources",
    "bases",
    "components",
    "generators",
    "transformers",
    "validators",
];
/// Keys whose values are always file paths, at any depth. All field names in this file are in lower
/// case, because Kustomize ignores their case.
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
/// Refuses remote bases, paths that leave the tree, cycles, and broken or ambiguous kustomizations;
/// fails when the tree cannot be read.
pub fn list_build_inputs(files: &dyn Files, root: &RepoPath) -> anyhow::Result<BTreeSet<RepoPath>> {
    list_inputs(files, root, Remotes::Refuse)
}

/// Like [`list_build_inputs`], but skips remote bases and remote files.
pub fn list_local_inputs(files: &dyn Files, root: &RepoPath) -> anyhow::Result<BTreeSet<RepoPath>> {
    list_inputs(files, root, Remotes::Skip)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Remotes {
    Refuse,
    Skip,
}

fn list_inputs(
    files: &dyn Files,
    root: &RepoPath,
    remotes: Remotes,
) -> anyhow::Result<BTreeSet<RepoPath>> {
    let mut collector = InputCollector {
        files,
        remotes,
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
    remotes: Remotes,
    /// The files and symbolic links found so far.
    inputs: BTreeSet<RepoPath>,
    /// Folders already entered.
    visited: BTreeSet<RepoPath>,
    /// The chain of kustomizations from the root to the current one, for detecting cycles.
    ancestors: Vec<RepoPath>,
}

impl InputCollector<'_> {
    /// Adds the inputs of a folder's kustomization. `referrer` is the file that includes the
    /// folder.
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
        if self.visited.contains(folder) {
            return Ok(());
        }
        self.visited.insert(folder.clone());

        if self.ancestors.len() > MAX_DEPTH {
            return Err(refused(format!(
                "`{folder}` is more than {MAX_DEPTH} kustomizations deep"
            ))
            .into());
        }

        let Some(file) = kustomization::find_in_folder(self.files, folder)? else {
            let referrer = referrer.map_or_default(|file| format!(" (in `{file}`)"));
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

    /// Adds the files that the top-level field `key` of a kustomization refers to.
    fn visit_field(
        &mut self,
        kustomization: &RepoPath,
        key: &str,
        value: &Value,
    ) -> anyhow::Result<()> {
        match key {
            "resources" | "bases" | "components" => {
                for entry in strings(value).filter(|entry| !is_inline_yaml(entry)) {
                    self.add_include(kustomization, entry)?;
                }
            }
            "generators" | "transformers" | "validators" => {
                for entry in strings(value) {
                    self.visit_plugin_entry(kustomization, entry)?;
                }
            }
            _ => {
                // By default, Kustomize looks for Helm charts in `charts`, which no field names.
                if key.starts_with("helmchart") {
                    self.add_folder(&kustomization.parent().join("charts")?)?;
                }
                self.visit_value(kustomization, &mut vec![key.to_owned()], value)?;
            }
        }

        Ok(())
    }

    /// Adds the file at `entry`, or the inputs of the kustomization there. Returns the resolved
    /// path, or `None` if it does not exist.
    fn add_include(
        &mut self,
        kustomization: &RepoPath,
        entry: &str,
    ) -> anyhow::Result<Option<ResolvedPath>> {
        let Some(found) = self.resolve_entry(kustomization, entry)? else {
            return Ok(None);
        };

        match found.kind {
            PathKind::File => self.add_file(&found),
            PathKind::Folder => self.visit_folder(&found, Some(kustomization))?,
        }
        Ok(Some(found))
    }

    /// Adds the plugin configurations at `entry`: inline YAML, a file, or a folder that builds
    /// them.
    ///
    /// Unlike a manifest, a configuration can name further files, as in `path: patch.yaml`. Those
    /// paths are relative to `kustomization`, wherever the configuration is.
    fn visit_plugin_entry(&mut self, kustomization: &RepoPath, entry: &str) -> anyhow::Result<()> {
        if is_inline_yaml(entry) {
            return self.visit_plugin_config(kustomization, entry);
        }
        let Some(found) = self.add_include(kustomization, entry)? else {
            return Ok(());
        };

        let configs = match found.kind {
            PathKind::File => BTreeSet::from([found.real]),
            // Any input of the folder may be a configuration. List them again, because
            // `self.inputs` does not record which folder a file was added for.
            PathKind::Folder => list_inputs(self.files, &found.real, self.remotes)?,
        };
        for config in configs {
            if let Ok(text) = encoding::text(&self.add_and_read(&config)?) {
                self.visit_plugin_config(kustomization, &text)?;
            }
        }

        Ok(())
    }

    /// Adds the files that a plugin configuration refers to. Invalid YAML is left for the builder
    /// to report.
    fn visit_plugin_config(&mut self, kustomization: &RepoPath, text: &str) -> anyhow::Result<()> {
        for document in yaml::parse_documents(text).unwrap_or_default() {
            self.visit_value(kustomization, &mut Vec::new(), &document)?;
        }
        Ok(())
    }

    /// Visits every string in `value`. `field_path` holds the keys that lead to `value`, without
    /// list indices: `["patches", "path"]` for `patches[0].path`.
    fn visit_value(
        &mut self,
        kustomization: &RepoPath,
        field_path: &mut Vec<String>,
        value: &Value,
    ) -> anyhow::Result<()> {
        match value {
            Value::String(text) => self.visit_string(kustomization, field_path, text)?,
            Value::Array(list) => list
                .iter()
                .try_for_each(|value| self.visit_value(kustomization, field_path, value))?,
            // The values of a chart name no inputs, even under a key such as `paths`.
            Value::Object(_) if *field_path == ["helmcharts", "valuesinline"] => {}
            Value::Object(fields) => {
                for (key, value) in fields {
                    field_path.push(key.to_ascii_lowercase());
                    self.visit_value(kustomization, field_path, value)?;
                    field_path.pop();
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }

        Ok(())
    }

    /// Adds the file that a string refers to, as `path` or `key=path`.
    /// An invalid path is only an error in a field that expects a file.
    fn visit_string(
        &mut self,
        kustomization: &RepoPath,
        field_path: &[String],
        text: &str,
    ) -> anyhow::Result<()> {
        if text.is_empty() || text.len() > MAX_PATH_LENGTH || text.contains('\n') {
            return Ok(());
        }

        let path_after_key = text.split_once('=').map(|(_key, path)| path);
        if self.remotes == Remotes::Skip && path_after_key.is_some_and(is_valid_remote) {
            return Ok(());
        }
        for path in path_after_key.into_iter().chain([text]) {
            match self.resolve_entry(kustomization, path) {
                Ok(Some(found)) if found.kind == PathKind::File => self.add_file(&found),
                Ok(Some(found)) if expects_folder(field_path) => self.add_folder(&found.real)?,
                Ok(_) => {}
                Err(error) => {
                    // A `Failure` rejects the path. Any other error means that the tree is
                    // unreadable.
                    let is_read_error = !error.is::<Failure>();
                    if is_read_error || expects_file(field_path) {
                        return Err(error);
                    }
                }
            }
        }

        Ok(())
    }

    /// Resolves `path` relative to `kustomization`. Returns `None` for a missing file, which the
    /// builder reports later.
    fn resolve_entry(
        &self,
        kustomization: &RepoPath,
        path: &str,
    ) -> anyhow::Result<Option<ResolvedPath>> {
        let joined = kustomization.parent().join(path);
        if let Ok(joined) = &joined
            && let Some(found) = resolve(self.files, joined)?
        {
            return Ok(Some(found));
        }

        // Checked only now, because an existing local path may look like a remote address.
        if let Some(address) = RemoteAddress::parse(path) {
            if self.remotes == Remotes::Skip {
                return Ok(None);
            }
            let message = format!("remote base `{address}` in `{kustomization}` is not fetched");
            return Err(refused(message).hint(VENDOR_HINT).into());
        }
        if is_remote(path) {
            let message = format!(
                "`{path}` in `{kustomization}` is neither a local path nor the address of a remote base"
            );
            let hint = "write it as `https://HOST/OWNER/NAME.git//FOLDER?ref=REVISION`";
            return Err(refused(message).hint(hint).into());
        }

        match joined {
            Ok(_) => Ok(None),
            Err(failure) => {
                Err(refused(format!("{} (in `{kustomization}`)", failure.message)).into())
            }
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
                Entry::File { .. } => {
                    self.inputs.insert(path);
                }
                Entry::Link { .. } | Entry::Submodule => {}
            }
        }

        Ok(())
    }

    /// Adds a file and returns its content, following symbolic links. A missing file reads as
    /// empty.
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

fn is_valid_remote(entry: &str) -> bool {
    RemoteAddress::parse(entry).is_some()
}

fn is_inline_yaml(entry: &str) -> bool {
    entry.contains('\n')
}

/// Returns whether a field must hold a path, as opposed to a string that may look like one.
pub(super) fn expects_file(field_path: &[String]) -> bool {
    match field_path {
        // A top-level field. `path` occurs there in plugin configurations.
        [only] => {
            only == "path"
                || FILE_LIST_FIELDS.contains(&only.as_str())
                || FILE_KEYS.contains(&only.as_str())
        }
        // For example, `patches[].path`.
        [first, last] if last == "path" => FIELDS_WITH_PATH.contains(&first.as_str()),
        // For example, `configMapGenerator[].files`.
        [.., last] => FILE_KEYS.contains(&last.as_str()) || expects_folder(field_path),
        [] => false,
    }
}

/// Returns whether a field holds the path of a Helm folder, all of whose files are needed.
fn expects_folder(field_path: &[String]) -> bool {
    field_path
        .last()
        .is_some_and(|last| last == "charthome" || last == "confighome")
}
