//! The settings with which an owner builds its folder.
//!
//! Flux and Argo CD do not change objects after the build. They write their settings into the
//! folder's kustomization, and then run kustomize. leeward does the same in memory, so the builder
//! decides what a patch or a component does.

mod argo;
mod edit;
mod flux;
mod settings;
#[cfg(test)]
mod tests;
mod whole_folder;

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::{Files, Patched};
use serde_json::{Map, Value, json};

use super::kustomization::{self, DEFAULT_FILE_NAME, Kustomization};
use super::{Controller, Owner, Root, list_local_inputs, read_build_input};
use crate::model::path::RepoPath;
pub(crate) use argo::is_evaluated as is_evaluated_argo_option;
pub(crate) use flux::BUILD_FIELDS as FLUX_BUILD_FIELDS;
pub use settings::BuildSettings;

/// A tree in which a kustomization has the settings of an owner.
pub struct PreparedBuild<'a> {
    pub files: Patched<'a>,
    /// The folder to build.
    pub folder: RepoPath,
}

impl BuildSettings {
    /// Returns the settings of the root's first owner. A file of Helm values has none.
    ///
    /// # Errors
    /// Fails if a file that overrides the settings cannot be read.
    pub fn of_root(files: &dyn Files, root: &Root) -> anyhow::Result<Self> {
        match &root.owner {
            Some(owner) if !root.is_values_file() => Self::read(files, owner, &root.path),
            _ => Ok(Self {
                folder: root.path.clone(),
                ..Self::default()
            }),
        }
    }

    /// Returns the settings with which `owner` builds the folder `root`.
    ///
    /// # Errors
    /// Fails if a file that overrides the settings cannot be read.
    pub fn read(files: &dyn Files, owner: &Owner, root: &RepoPath) -> anyhow::Result<Self> {
        let mut settings = match owner.controller {
            Controller::Flux => flux::read(&owner.manifest, root),
            Controller::ArgoCd => argo::read(files, &owner.manifest, root)?,
        };

        let mut present = Vec::new();
        for setting in std::mem::take(&mut settings.settings) {
            if !setting.edit.is_skipped(files, &settings.folder)? {
                present.push(setting);
            }
        }
        settings.settings = present;
        Ok(settings)
    }

    /// Returns the files that a build reads because of these settings.
    pub fn list_inputs(&self, files: &dyn Files) -> BTreeSet<RepoPath> {
        let mut inputs: BTreeSet<RepoPath> = self.override_files.iter().cloned().collect();
        for (_, component) in self.components() {
            // If the inputs of a component cannot be listed, use its whole folder as the input,
            // because a change to any file in it may repair it. The build reports the error.
            let listed = list_local_inputs(files, &component);
            inputs.extend(listed.unwrap_or_else(|_| BTreeSet::from([component])));
        }

        let patch_files = self.patches().filter_map(|entry| entry["path"].as_str());
        inputs.extend(patch_files.filter_map(|path| self.folder.join(path).ok()));
        inputs
    }

    /// Prepares the build of the kustomization in `root`.
    ///
    /// # Errors
    /// Fails if the kustomization cannot be read.
    pub fn prepare_kustomization<'a>(
        &self,
        files: &'a dyn Files,
        root: &RepoPath,
    ) -> anyhow::Result<PreparedBuild<'a>> {
        let own_file = kustomization::find_in_folder(files, root)?;
        let Some(file) = own_file.filter(|_| !self.is_nested(root)) else {
            return self.prepare_resources(files, std::slice::from_ref(root));
        };

        let mut fields = Kustomization::parse(&file, &read_build_input(files, &file)?)?.fields;
        for setting in &self.settings {
            setting.edit.apply(&mut fields);
        }
        Ok(self.with_kustomization(files, &file, fields))
    }

    /// Prepares the build of some files and subfolders of a folder without a kustomization.
    ///
    /// # Errors
    /// Fails if the path of the generated kustomization is invalid.
    pub fn prepare_resources<'a>(
        &self,
        files: &'a dyn Files,
        resources: &[RepoPath],
    ) -> anyhow::Result<PreparedBuild<'a>> {
        let entries = Root::new(self.folder.clone(), None).to_resource_entries(resources);
        let mut fields = Map::from_iter([("resources".to_owned(), json!(entries))]);
        for setting in &self.settings {
            // Give each patch an explicit target, so that the build does not fail if the patched
            // object is in a resource that this build leaves out.
            for edit in setting.edit.with_explicit_targets() {
                edit.apply(&mut fields);
            }
        }

        let own_file = kustomization::find_in_folder(files, &self.folder)?;
        let file = own_file.map_or_else(|| self.folder.join(DEFAULT_FILE_NAME), Ok)?;
        Ok(self.with_kustomization(files, &file, fields))
    }

    /// Like [`Self::prepare_resources`], for a YAML stream that is not in the tree.
    pub(super) fn prepare_text<'a>(
        &self,
        files: &'a dyn Files,
        manifests: String,
    ) -> anyhow::Result<PreparedBuild<'a>> {
        let file = self.folder.join(".leeward-objects.yaml")?;
        let mut prepared = self.prepare_resources(files, std::slice::from_ref(&file))?;
        let changes = &mut prepared.files.changes;
        changes.insert(file.as_str().to_owned(), Some(manifests.into_bytes()));
        Ok(prepared)
    }

    fn with_kustomization<'a>(
        &self,
        base: &'a dyn Files,
        file: &RepoPath,
        fields: Map<String, Value>,
    ) -> PreparedBuild<'a> {
        let content = Value::Object(fields).to_string().into_bytes();
        let changes = BTreeMap::from([(file.as_str().to_owned(), Some(content))]);
        PreparedBuild {
            files: Patched { base, changes },
            folder: self.folder.clone(),
        }
    }
}
