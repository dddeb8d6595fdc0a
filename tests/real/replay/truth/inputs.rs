//! Finds the files that the build of a folder can read.
//!
//! A build gets only these files, and they are part of its key in the cache. So a file that this
//! module overlooks makes the build fail, and cannot make its result stale.

use std::collections::BTreeSet;

use serde_json::Value;

use super::repository::Repository;
use super::tree::{Tree, ancestors, has_extension, join, parent};
use crate::replay::object::{items, text};

/// The fields of a kustomization whose entries are files, folders or remote bases.
const RESOURCE_FIELDS: [&str; 3] = ["/resources", "/bases", "/components"];
/// The fields whose entries configure a plugin, which can name further files.
const PLUGIN_FIELDS: [&str; 3] = ["/generators", "/transformers", "/validators"];

#[derive(Default)]
pub(super) struct Inputs {
    pub(super) tree: Tree,
    /// What the build needs from outside the repository, such as `a chart`.
    pub(super) missing: Option<&'static str>,
}

impl Inputs {
    /// Returns the paths of the files in the repository.
    pub(super) fn origins(&self) -> impl Iterator<Item = &String> {
        self.tree.files.values().map(|file| &file.origin)
    }
}

pub(super) struct InputFinder<'a> {
    repository: &'a Repository,
    source: &'a Tree,
    visited: BTreeSet<String>,
    inputs: Inputs,
}

impl<'a> InputFinder<'a> {
    pub(super) fn new(repository: &'a Repository, source: &'a Tree) -> Self {
        Self {
            repository,
            source,
            visited: BTreeSet::new(),
            inputs: Inputs::default(),
        }
    }

    pub(super) fn finish(self) -> Inputs {
        self.inputs
    }

    pub(super) fn needs(&mut self, missing: &'static str) {
        self.inputs.missing = Some(missing);
    }

    pub(super) fn add_file(&mut self, path: &str) {
        if let Some(file) = self.source.files.get(path) {
            self.inputs.tree.files.insert(path.to_owned(), file.clone());
        }
    }

    pub(super) fn add_all_below(&mut self, folder: &str) {
        for (path, _) in self.source.below(folder) {
            self.add_file(path);
        }
    }

    /// Adds what Flux reads. Without a kustomization, it takes all manifests, and stops at each
    /// subfolder that has one.
    pub(super) fn add_flux_folder(&mut self, folder: &str) {
        if self.source.kustomization(folder).is_some() {
            self.add_kustomization(folder);
            return;
        }

        for (path, _) in self.source.below(folder) {
            let outermost = ancestors(path)
                .take_while(|ancestor| *ancestor != folder)
                .filter(|ancestor| self.source.kustomization(ancestor).is_some())
                .last();
            match outermost {
                Some(subfolder) => self.add_kustomization(subfolder),
                None if has_extension(path, &["yaml", "yml"]) => self.add_file(path),
                None => {}
            }
        }
    }

    /// Adds the kustomization of a folder, if it has one, and all that it refers to.
    pub(super) fn add_kustomization(&mut self, folder: &str) {
        let Some(path) = self.source.kustomization(folder) else {
            return;
        };
        if !self.visited.insert(path.clone()) {
            return;
        }
        self.add_file(&path);

        let documents = self.repository.documents(&self.source.files[&path]);
        for kustomization in documents.iter() {
            self.add_references(folder, kustomization);
        }
    }

    /// Adds what a kustomization refers to. The settings of an owner have the same form.
    pub(super) fn add_references(&mut self, folder: &str, kustomization: &Value) {
        self.add_named_files(folder, kustomization);

        if !items(kustomization, "/helmCharts").is_empty() {
            self.needs("a chart");
            let home = match text(kustomization, "/helmGlobals/chartHome") {
                "" => "charts",
                home => home,
            };
            self.add_all_below(&join(folder, home));
        }

        for entry in list_entries(kustomization, &RESOURCE_FIELDS) {
            if entry.contains("://") || entry.starts_with("git@") || entry.starts_with("github.com")
            {
                self.needs("a remote base");
            } else {
                self.add_kustomization(&join(folder, entry));
            }
        }

        for entry in list_entries(kustomization, &PLUGIN_FIELDS) {
            self.add_plugin(folder, &join(folder, entry));
        }
    }

    fn add_plugin(&mut self, folder: &str, path: &str) {
        self.add_kustomization(path);

        let source = self.source;
        for (path, file) in source.below(path).chain(source.files.get_key_value(path)) {
            for configuration in self.repository.documents(file).iter() {
                self.add_named_files(folder, configuration);
                // Another plugin can read any file, so assume that it reads those beside it.
                if text(configuration, "/apiVersion") != "builtin" {
                    self.add_all_below(parent(path));
                }
            }
        }
    }

    /// Adds each file that any string in `value` names, also in the form `KEY=FILE`.
    fn add_named_files(&mut self, folder: &str, value: &Value) {
        match value {
            Value::String(entry) => {
                let path = entry.split_once('=').map_or(&**entry, |(_, path)| path);
                self.add_file(&join(folder, path));
            }
            Value::Array(list) => {
                for item in list {
                    self.add_named_files(folder, item);
                }
            }
            Value::Object(map) => {
                for item in map.values() {
                    self.add_named_files(folder, item);
                }
            }
            _ => {}
        }
    }
}

fn list_entries<'a>(kustomization: &'a Value, fields: &'a [&str]) -> impl Iterator<Item = &'a str> {
    fields
        .iter()
        .flat_map(|field| items(kustomization, field))
        .filter_map(Value::as_str)
}
