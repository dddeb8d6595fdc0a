//! Checks the kustomizations that `--create-kustomization` added to folders of plain manifests.
//!
//! Once a folder has a kustomization, its controller deploys only the listed files. A manifest that
//! is added later without being listed would silently not be deployed.

use std::collections::BTreeSet;

use leeward_kustomize::files::{Entry, Files};
use memchr::memmem;

use super::kustomization::{DEFAULT_FILE_NAME, Kustomization, find_in_folder};
use super::manifest_file::{Content, ManifestFile};
use super::{IndexedTree, Root, list_local_inputs};
use crate::failure::Failure;
use crate::model::finding::{Finding, ids};
use crate::model::name::and_more;
use crate::model::path::RepoPath;

/// The start of the comment that every release writes into a created kustomization.
const MARKER: &str = "# Made by leeward: lists what the controller applied";
/// Limits the names in the warning's message. Its hint lists all of them.
const MAX_MANIFESTS_IN_WARNING: usize = 3;

/// A kustomization that `--create-kustomization` wrote.
pub struct CreatedKustomization {
    pub file: RepoPath,
    /// The files and folders that it includes.
    pub includes: BTreeSet<RepoPath>,
}

impl CreatedKustomization {
    /// Reads the kustomization of a folder. Returns `None` unless it has leeward's comment and can
    /// be parsed.
    ///
    /// # Errors
    /// Fails if the tree cannot be read.
    pub fn read(files: &dyn Files, folder: &RepoPath) -> anyhow::Result<Option<Self>> {
        let file = folder.join(DEFAULT_FILE_NAME)?;
        let Some(Entry::File { .. }) = files.entry(file.as_str())? else {
            return Ok(None);
        };

        let bytes = files.read(file.as_str())?;
        if memmem::find(&bytes, MARKER.as_bytes()).is_none() {
            return Ok(None);
        }

        let Ok(kustomization) = Kustomization::parse(&file, &bytes) else {
            return Ok(None);
        };
        let includes = kustomization
            .includes()
            .filter_map(|entry| folder.join(entry).ok())
            .collect();
        Ok(Some(Self { file, includes }))
    }

    /// Returns every created kustomization of a tree.
    ///
    /// # Errors
    /// Fails if the tree cannot be read.
    pub fn find_all(files: &dyn Files, paths: &[(String, Entry)]) -> anyhow::Result<Vec<Self>> {
        paths
            .iter()
            .filter(|(path, _)| path.rsplit('/').next() == Some(DEFAULT_FILE_NAME))
            .filter_map(|(path, _)| RepoPath::parse(path).ok())
            .filter_map(|file| Self::read(files, &file.parent()).transpose())
            .collect()
    }

    /// Warns if the folder has manifests in `tree` that this kustomization leaves out.
    ///
    /// # Errors
    /// Fails if the tree cannot be read.
    pub fn check_complete(&self, tree: &IndexedTree<'_>) -> anyhow::Result<Option<Finding>> {
        let root = tree
            .list_plain_root(&self.file.parent())?
            .without_restores(tree.files());
        let unlisted = self.find_unlisted(tree.files(), &root)?;
        if unlisted.is_empty() {
            return Ok(None);
        }

        let entries = root.to_resource_entries(&unlisted);
        let names = entries[..entries.len().min(MAX_MANIFESTS_IN_WARNING)].join("`, `");
        let more = and_more(entries.len().saturating_sub(MAX_MANIFESTS_IN_WARNING));

        let file = &self.file;
        let message = format!(
            "`{file}`, which leeward created, does not list `{names}`{more}: \
             unlisted objects are not deployed, and a controller that prunes deletes them"
        );
        let hint = format!(
            "add {} to `resources` in `{file}`",
            serde_json::json!(entries)
        );

        Ok(Some(
            Finding::warn(ids::KUSTOMIZATION_INCOMPLETE, message).hint(hint),
        ))
    }

    /// Warns if this kustomization, from a proposed commit, lists a manifest that the target branch
    /// (`base`) no longer has.
    ///
    /// # Errors
    /// Fails if the tree cannot be read.
    pub fn check_entries_exist(&self, base: &dyn Files) -> anyhow::Result<Option<Finding>> {
        // The proposed commit adds the files in `recovery` itself, so `base` need not have them.
        let recovery_folder = self.file.parent().join("recovery")?;
        for path in self
            .includes
            .iter()
            .filter(|path| !path.is_in(&recovery_folder))
        {
            if base.entry(path.as_str())?.is_none() {
                let message = format!(
                    "`{}` lists `{path}`, which no longer exists, so it would not build",
                    self.file
                );
                return Ok(Some(Finding::warn(ids::KUSTOMIZATION_INCOMPLETE, message)));
            }
        }

        Ok(None)
    }

    /// Returns the manifests of the folder `root` that the kustomization does not use. What leeward
    /// writes into `recovery` does not count: an `incident.yaml`, or a folder (overlay) with one.
    fn find_unlisted(&self, files: &dyn Files, root: &Root) -> anyhow::Result<Vec<RepoPath>> {
        // Patches and indirectly included files are in use too. A folder that does not build has
        // only its direct entries.
        let build_inputs = match list_local_inputs(files, &root.path) {
            Ok(inputs) => inputs,
            // A `Failure` means a broken kustomization. Any other error is a failed read.
            Err(error) if error.is::<Failure>() => BTreeSet::new(),
            Err(error) => return Err(error),
        };
        let recovery_folder = root.path.join("recovery")?;

        let mut unlisted = Vec::new();
        for path in root.manifests.iter().chain(&root.possible_manifests) {
            let is_incident = path.is_in(&recovery_folder) && path.name() == "incident.yaml";
            if is_incident || self.includes.contains(path) || build_inputs.contains(path) {
                continue;
            }

            let is_unlisted = if files.entry(path.as_str())? == Some(Entry::Folder) {
                let is_overlay = path.is_in(&recovery_folder)
                    && files.entry(path.join("incident.yaml")?.as_str())?.is_some();
                let is_included = || {
                    find_in_folder(files, path)
                        .ok()
                        .flatten()
                        .is_some_and(|file| build_inputs.contains(&file))
                };
                !is_overlay && !is_included()
            } else {
                ManifestFile::inspect(files, path)?.content == Content::Objects
            };

            if is_unlisted {
                unlisted.push(path.clone());
            }
        }

        Ok(unlisted)
    }
}
