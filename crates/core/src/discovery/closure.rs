//! The way down: every file a build of a root reads. Includes too much rather than too little: every text of a
//! kustomization that names a file counts. What it hands on is the whole of what the builder gets to see, so nothing
//! here may lead out of the tree, and nothing may need the network.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::kustomization::{self, Kustomization};
use super::resolve::{PathKind, Resolved, read, resolve};
use crate::failure::{Failure, refused};
use crate::kustomize::encoding;
use crate::kustomize::files::{Entry, Files};
use crate::kustomize::is_remote;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// The deepest chain of kustomizations followed.
const DEPTH_MAX: usize = 200;
/// What a person does about a base that nobody fetches.
const VENDOR: &str = "vendor the base into the repository as a folder";
/// The longest text taken for a path.
const PATH_MAX: usize = 4096;
/// Keys below which every text is the path of a file.
const FILES: [&str; 6] = ["files", "envs", "env", "valuesfile", "additionalvaluesfiles", "paths"];
/// Fields of a kustomization that list files.
const LISTS: [&str; 3] = ["patchesstrategicmerge", "crds", "configurations"];
/// Fields whose entries have a `path`.
const WITH_PATH: [&str; 4] = ["patches", "patchesjson6902", "replacements", "openapi"];

/// Returns every file and link that a build of the kustomization in `root` reads.
///
/// # Errors
/// Refuses remote bases, paths that leave the tree, cycles, and broken or ambiguous kustomizations; fails when the tree
/// cannot be read.
pub fn closure(files: &dyn Files, root: &RepoPath) -> anyhow::Result<BTreeSet<RepoPath>> {
    let mut walk = ClosureWalk { files, needed: BTreeSet::new(), done: BTreeSet::new(), way: Vec::new() };
    match resolve(files, root)? {
        Some(resolved) if resolved.kind == PathKind::Folder => walk.enter(&resolved, None)?,
        _ => return Err(refused(format!("no folder `{root}` in the tree")).into()),
    }
    Ok(walk.needed)
}

struct ClosureWalk<'a> {
    files: &'a dyn Files,
    /// What is needed so far.
    needed: BTreeSet<RepoPath>,
    /// Folders already entered.
    done: BTreeSet<RepoPath>,
    /// The folders between the root and here.
    way: Vec<RepoPath>,
}

impl ClosureWalk<'_> {
    /// Reads the kustomization of a folder that a file names.
    fn enter(&mut self, at: &Resolved, named_in: Option<&RepoPath>) -> anyhow::Result<()> {
        let folder = &at.real;
        self.needed.extend(at.links.iter().cloned());
        if self.way.contains(folder) {
            return Err(kustomization::circle(&self.way, folder).into());
        }
        if !self.done.insert(folder.clone()) {
            return Ok(());
        }
        if self.way.len() > DEPTH_MAX {
            return Err(refused(format!("`{folder}` is more than {DEPTH_MAX} kustomizations deep")).into());
        }
        let Some(file) = kustomization::in_folder(self.files, folder)? else {
            let named_in = named_in.map(|file| format!(" (in `{file}`)")).unwrap_or_default();
            return Err(refused(format!("folder `{folder}` has no kustomization{named_in}")).into());
        };
        self.way.push(folder.clone());
        let kustomization = Kustomization::parse(&file, &self.read(&file)?)?;
        for (key, value) in &kustomization.fields {
            self.field(&file, &key.to_ascii_lowercase(), value)?;
        }
        self.way.pop();
        Ok(())
    }

    /// Takes what a field of the kustomization in `file` names.
    fn field(&mut self, file: &RepoPath, key: &str, value: &Value) -> anyhow::Result<()> {
        let is_config = matches!(key, "generators" | "transformers" | "validators");
        if !is_config && !matches!(key, "resources" | "bases" | "components") {
            if key.starts_with("helmchart") {
                self.take_folder(&file.parent().join("charts")?)?;
            }
            return self.texts(file, &mut vec![key.to_owned()], value);
        }
        for entry in value.as_array().into_iter().flatten().filter_map(Value::as_str) {
            self.include(file, entry, is_config)?;
        }
        Ok(())
    }

    /// Follows an entry that names a manifest, a configuration or another kustomization, or holds one inline. Manifests name
    /// no further files, configurations do: seen from the kustomization that lists them.
    fn include(&mut self, file: &RepoPath, entry: &str, is_config: bool) -> anyhow::Result<()> {
        if entry.contains('\n') {
            return if is_config { self.config(file, entry) } else { Ok(()) };
        }
        let Some(found) = self.find(file, entry)? else { return Ok(()) };
        match found.kind {
            PathKind::File => self.take(&found),
            PathKind::Folder => self.enter(&found, Some(file))?,
        }
        let configs = match found.kind {
            _ if !is_config => BTreeSet::new(),
            PathKind::File => BTreeSet::from([found.real]),
            PathKind::Folder => closure(self.files, &found.real)?,
        };
        for config in configs {
            if let Ok(text) = encoding::text(&self.read(&config)?) {
                self.config(file, &text)?;
            }
        }
        Ok(())
    }

    /// Follows the texts of a configuration; one that is no YAML is left to the builder.
    fn config(&mut self, file: &RepoPath, text: &str) -> anyhow::Result<()> {
        for document in yaml::documents(text).unwrap_or_default() {
            self.texts(file, &mut Vec::new(), &document)?;
        }
        Ok(())
    }

    /// Takes every file that a text of a value names; `trail` holds the keys that lead to it.
    fn texts(&mut self, file: &RepoPath, trail: &mut Vec<String>, value: &Value) -> anyhow::Result<()> {
        match value {
            Value::String(text) => self.text(file, trail, text)?,
            Value::Array(list) => list.iter().try_for_each(|value| self.texts(file, trail, value))?,
            Value::Object(fields) => {
                for (key, value) in fields {
                    trail.push(key.to_ascii_lowercase());
                    self.texts(file, trail, value)?;
                    trail.pop();
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
        Ok(())
    }

    /// Takes the file that a text names, as a whole or after `key=`. Only where a file is meant, a path that cannot be
    /// followed is an error.
    fn text(&mut self, file: &RepoPath, trail: &[String], text: &str) -> anyhow::Result<()> {
        if text.is_empty() || text.len() > PATH_MAX || text.contains('\n') {
            return Ok(());
        }
        for path in [text.split_once('=').map(|(_, path)| path), Some(text)].into_iter().flatten() {
            match self.find(file, path) {
                Ok(Some(found)) if found.kind == PathKind::File => self.take(&found),
                Ok(Some(found)) if names_a_folder(trail) => self.take_folder(&found.real)?,
                Err(error) if !error.is::<Failure>() || names_a_file(trail) => return Err(error),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Returns what a path leads to; a missing file is left to the builder, which names it.
    fn find(&self, file: &RepoPath, path: &str) -> anyhow::Result<Option<Resolved>> {
        let joined = file.parent().join(path);
        if let Ok(joined) = &joined
            && let Some(found) = resolve(self.files, joined)?
        {
            return Ok(Some(found));
        }
        if is_remote(path) {
            let fact = format!("remote base `{path}` in `{file}` cannot be built: leeward does not download bases");
            return Err(refused(fact).hint(VENDOR).into());
        }
        joined.map(|_| None).map_err(|failure| refused(format!("{} (in `{file}`)", failure.fact)).into())
    }

    /// Takes a file with the links that lead to it.
    fn take(&mut self, found: &Resolved) {
        self.needed.extend(found.links.iter().cloned());
        self.needed.insert(found.real.clone());
    }

    /// Takes every file of a folder, where there is one.
    fn take_folder(&mut self, folder: &RepoPath) -> anyhow::Result<()> {
        if self.files.entry(folder.as_str())? != Some(Entry::Folder) {
            return Ok(());
        }
        for (name, entry) in self.files.list(folder.as_str())? {
            let Ok(path) = folder.join(&name) else { continue };
            match entry {
                Entry::Folder => self.take_folder(&path)?,
                Entry::File { .. } => _ = self.needed.insert(path),
                Entry::Link { .. } | Entry::Submodule => {}
            }
        }
        Ok(())
    }

    /// Takes and reads a file, through links.
    fn read(&mut self, file: &RepoPath) -> anyhow::Result<Arc<[u8]>> {
        match resolve(self.files, file)? {
            Some(found) if found.kind == PathKind::File => {
                self.take(&found);
                read(self.files, &found.real)
            }
            _ => Ok(Arc::from([])),
        }
    }
}

/// Returns whether a text at these lower-case keys is the path of a file: one that leads out of the tree is then an
/// error, not a text that happens to look like a path.
fn names_a_file(trail: &[String]) -> bool {
    match trail {
        [only] => only == "path" || LISTS.contains(&only.as_str()) || FILES.contains(&only.as_str()),
        [first, last] if last == "path" => WITH_PATH.contains(&first.as_str()),
        [.., last] => FILES.contains(&last.as_str()) || names_a_folder(trail),
        [] => false,
    }
}

/// Returns whether a text at these keys is the path of a folder whose files are all needed.
fn names_a_folder(trail: &[String]) -> bool {
    trail.last().is_some_and(|last| last == "charthome" || last == "confighome")
}
