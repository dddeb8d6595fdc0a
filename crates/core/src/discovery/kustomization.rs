//! Finds and parses the kustomization file of a folder. As in Kustomize, field names are
//! case-insensitive.

use anyhow::Context as _;
use leeward_kustomize::encoding;
use leeward_kustomize::files::Files;
use serde_json::{Map, Value};

use super::resolve::{PathKind, resolve};
use crate::failure::{Failure, refused};
use crate::model::path::RepoPath;
use crate::model::yaml;
use crate::suggestion::SuggestedCommand;

/// The usual name of a kustomization file, and the one that leeward creates.
pub(super) const DEFAULT_FILE_NAME: &str = "kustomization.yaml";
/// The names Kustomize looks for; two in one folder are an error.
pub const KUSTOMIZATION_FILE_NAMES: [&str; 3] =
    [DEFAULT_FILE_NAME, "kustomization.yml", "Kustomization"];
/// The fields that include other kustomizations and manifests.
pub(super) const INCLUDE_FIELDS: [&str; 3] = ["resources", "bases", "components"];

#[derive(Debug, Clone, PartialEq)]
pub struct Kustomization {
    pub fields: Map<String, Value>,
}

impl Kustomization {
    /// Parses the bytes of `file`.
    ///
    /// # Errors
    /// Fails if the content is not a YAML mapping. The error names the file and line.
    pub fn parse(file: &RepoPath, bytes: &[u8]) -> anyhow::Result<Self> {
        let text = encoding::text(bytes).map_err(refused);
        text.and_then(|text| Self::read(&text))
            .with_context(|| format!("failed to read kustomization `{file}`"))
    }

    /// Like [`Self::parse`], for decoded text. The error does not name the file.
    pub(super) fn read(text: &str) -> Result<Self, Failure> {
        match yaml::parse_documents(text)?.into_iter().next() {
            Some(Value::Object(fields)) => Ok(Self { fields }),
            None => Err(refused("it is empty")),
            Some(_) => Err(refused("line 1: not a mapping of fields")),
        }
    }

    /// Looks up a field, ignoring case.
    pub fn field(&self, name: &str) -> Option<&Value> {
        self.fields
            .iter()
            .find(|(key, _)| key.eq_ignore_ascii_case(name))
            .map(|(_, value)| value)
    }

    pub fn is_component(&self) -> bool {
        self.field("kind").and_then(Value::as_str) == Some("Component")
    }

    /// Returns whether the kustomization does more than include resources.
    pub(super) fn has_transformers(&self) -> bool {
        self.fields.keys().any(|key| {
            !["apiVersion", "kind", "metadata", "resources", "bases"].contains(&key.as_str())
        })
    }

    /// Returns the entries that may be paths of patch files.
    pub(super) fn patch_paths(&self) -> impl Iterator<Item = &str> {
        let lists = ["patches", "patchesStrategicMerge", "patchesJson6902"].into_iter();
        let entries = lists
            .filter_map(|name| self.field(name)?.as_array())
            .flatten();
        entries.filter_map(|entry| entry.as_str().or(entry["path"].as_str()))
    }

    /// Returns the entries that include manifests and other kustomizations.
    pub fn includes(&self) -> impl Iterator<Item = &str> {
        INCLUDE_FIELDS
            .iter()
            .filter_map(|name| self.field(name)?.as_array())
            .flatten()
            .filter_map(Value::as_str)
    }
}

/// Returns the kustomization file of a folder.
///
/// # Errors
/// Fails if the folder has several kustomization files or cannot be read.
pub fn find_in_folder(files: &dyn Files, folder: &RepoPath) -> anyhow::Result<Option<RepoPath>> {
    let mut kustomizations = Vec::new();
    for name in KUSTOMIZATION_FILE_NAMES {
        let file = folder.join(name)?;
        if resolve(files, &file)?.is_some_and(|resolved| resolved.kind == PathKind::File) {
            kustomizations.push(file);
        }
    }

    if kustomizations.len() > 1 {
        return Err(multiple_files_error(folder, &kustomizations).into());
    }

    Ok(kustomizations.pop())
}

/// Returns the error for a folder with several kustomization files. Its hint removes the file with
/// the least usual name.
pub(super) fn multiple_files_error(folder: &RepoPath, kustomizations: &[RepoPath]) -> Failure {
    let mut kustomizations = kustomizations.to_vec();
    kustomizations.sort_by_key(|file| {
        KUSTOMIZATION_FILE_NAMES
            .iter()
            .position(|name| *name == file.name())
    });
    let names: Vec<String> = kustomizations
        .iter()
        .map(|file| format!("`{}`", file.name()))
        .collect();

    let error = refused(format!(
        "folder `{folder}` holds more than one kustomization: {}",
        names.join(", ")
    ));
    match kustomizations.last() {
        Some(file) => error.hint(SuggestedCommand::git("rm").operand(file.as_str())),
        None => error,
    }
}

/// Returns the error for an include cycle. `ancestors` is the chain of kustomizations that leads
/// back to `folder`.
pub(super) fn include_cycle_error(ancestors: &[RepoPath], folder: &RepoPath) -> Failure {
    let start = ancestors
        .iter()
        .position(|ancestor| ancestor == folder)
        .unwrap_or_default();
    let names: Vec<String> = ancestors[start..]
        .iter()
        .chain([folder])
        .map(|folder| format!("`{folder}`"))
        .collect();

    refused(format!(
        "kustomizations include each other: {}",
        names.join(" → ")
    ))
}
