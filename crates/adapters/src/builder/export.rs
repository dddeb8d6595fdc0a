//! Copies the files that a build reads to a temporary folder, so that an external program
//! (`kustomize` or `kubectl`) can run it. The *root* is the folder with the kustomization to build.
//!
//! Paths and symbolic links are preserved, so the program's load restrictor behaves as it would in
//! a checkout.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_core::discovery::kustomization::{self, Kustomization};
use leeward_core::discovery::{list_build_inputs, read_build_input, resolve};
use leeward_core::failure::{external, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml;
use leeward_kustomize::encoding;
use leeward_kustomize::files::{Entry, Files};
use serde_json::Value;
use tempfile::TempDir;

use crate::system::atomic_file::{self, WriteMode};

/// The temporary copy of a root. It is deleted on drop.
pub(super) struct ExportedRoot {
    folder: TempDir,
    /// The path of `folder` without symbolic links, as it appears in the program's messages.
    canonical_path: PathBuf,
    root: RepoPath,
    inputs: BTreeSet<RepoPath>,
    kustomization_file: RepoPath,
    kustomization: Kustomization,
}

impl ExportedRoot {
    pub(super) fn create(files: &dyn Files, root: &RepoPath) -> anyhow::Result<Self> {
        let inputs = list_build_inputs(files, root)?;
        // Both the folder and its kustomization file may be symbolic links.
        let root = resolve(files, root)?.map_or_else(|| root.clone(), |resolved| resolved.real);
        let Some(file) = kustomization::find_in_folder(files, &root)? else {
            return Err(refused(format!("folder `{root}` has no kustomization")).into());
        };
        let real_file =
            resolve(files, &file)?.map_or_else(|| file.clone(), |resolved| resolved.real);
        let kustomization = Kustomization::parse(&file, &read_build_input(files, &real_file)?)?;

        let folder = with_write_context(tempfile::tempdir())?;
        let canonical_path = with_write_context(folder.path().canonicalize())?;
        let export = Self {
            folder,
            canonical_path,
            root,
            inputs,
            kustomization_file: file,
            kustomization,
        };

        for path in &export.inputs {
            export
                .write(files, path)
                .with_context(|| format!("failed to export `{path}`"))?;
        }

        for dir in [export.repository_folder(), export.home_folder().to_owned()] {
            with_write_context(fs::create_dir_all(dir))?;
        }

        Ok(export)
    }

    /// Returns the folder that corresponds to the top of the repository.
    pub(super) fn repository_folder(&self) -> PathBuf {
        self.canonical_path.join("tree")
    }

    /// Returns the files and links that were copied.
    pub(super) fn inputs(&self) -> &BTreeSet<RepoPath> {
        &self.inputs
    }

    /// Returns the folder to build.
    pub(super) fn root(&self) -> PathBuf {
        self.repository_folder().join(self.root.as_str())
    }

    /// Returns a home folder for the program that contains no configuration.
    pub(super) fn home_folder(&self) -> &Path {
        self.folder.path()
    }

    /// Replaces the root's kustomization. It is written as JSON, which is valid YAML.
    pub(super) fn rewrite(
        &self,
        change: impl FnOnce(&Kustomization) -> Value,
    ) -> anyhow::Result<()> {
        self.replace(&self.kustomization_file, &change(&self.kustomization))
    }

    /// Replaces one of the copied files with JSON.
    pub(super) fn replace(&self, file: &RepoPath, content: &Value) -> anyhow::Result<()> {
        let path = self.repository_folder().join(file.as_str());
        let text = content.to_string();

        // If the file is a link to another kustomization, that one stays unchanged.
        with_write_context(atomic_file::write(&path, text, WriteMode::Scratch))
    }

    /// Makes the paths in a message from the program relative to the repository.
    pub(super) fn strip_temporary_paths(&self, message: &str) -> String {
        let top = self.repository_folder();
        let top = top.to_string_lossy();
        message
            .replace(&format!("{top}/"), "")
            .replace(top.as_ref(), ".")
    }

    /// Writes one file or link.
    fn write(&self, files: &dyn Files, path: &RepoPath) -> anyhow::Result<()> {
        let destination = self.repository_folder().join(path.as_str());
        if let Some(parent) = destination.parent() {
            with_write_context(fs::create_dir_all(parent))?;
        }
        if let Some(Entry::Link { target }) = files.entry(path.as_str())? {
            return with_write_context(symlink(&target, &destination));
        }

        let bytes = read_build_input(files, path)?;
        // Refuse excessive YAML aliases, which kubectl 1.32 expands until it runs out of time or
        // memory.
        yaml::check_aliases(&encoding::lossy_text(&bytes))?;

        with_write_context(atomic_file::write(&destination, bytes, WriteMode::Scratch))
    }
}

fn with_write_context<T>(result: std::io::Result<T>) -> anyhow::Result<T> {
    result
        .map_err(|error| external(error.to_string()))
        .context("failed to write a temporary copy of the root")
}
