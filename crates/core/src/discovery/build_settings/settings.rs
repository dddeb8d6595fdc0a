//! The list of an owner's settings, and the ways to select from it.

use serde_json::Value;

use super::edit::Edit;
use crate::model::path::RepoPath;

/// The build settings, such as patches, of a Flux Kustomization or of one source of an Argo CD
/// Application.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BuildSettings {
    /// The folder that the owner deploys. Components are relative to it.
    pub(super) folder: RepoPath,
    pub(super) settings: Vec<Setting>,
    /// The files that can override the owner's own fields, whether or not they exist.
    pub(super) override_files: Vec<RepoPath>,
}

/// One field of an owner, and its effect on the kustomization.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Setting {
    /// The path of the field, such as `spec.patches[0]`.
    pub(super) field: String,
    pub(super) edit: Edit,
}

impl BuildSettings {
    pub fn is_empty(&self) -> bool {
        self.settings.is_empty()
    }

    pub fn has_components(&self) -> bool {
        self.components().next().is_some()
    }

    /// Returns a text that is equal for two settings only if they build a root in the same way.
    pub fn cache_key(&self) -> String {
        let edits: Vec<&Edit> = self.settings.iter().map(|setting| &setting.edit).collect();
        format!("{}: {edits:?}", self.folder)
    }

    /// Returns the owner's fields that have a setting, such as `spec.patches[0]`.
    pub fn fields(&self) -> impl Iterator<Item = &str> {
        self.settings.iter().map(|setting| setting.field.as_str())
    }

    /// Returns the settings without those of one of [`Self::fields`].
    #[must_use]
    pub fn without(&self, field: &str) -> Self {
        self.filtered(|setting| setting.field != field)
    }

    /// Returns the settings of one of [`Self::fields`].
    #[must_use]
    pub(crate) fn only(&self, field: &str) -> Self {
        self.filtered(|setting| setting.field == field)
    }

    /// Returns the settings that kustomize applies before the `patches` of the kustomization in
    /// `root`.
    #[must_use]
    pub fn before_patches(&self, root: &RepoPath) -> Self {
        self.filtered(|setting| setting.edit.component().is_some() && self.folder == *root)
    }

    fn filtered(&self, is_kept: impl Fn(&Setting) -> bool) -> Self {
        let mut filtered = self.clone();
        filtered.settings.retain(is_kept);
        filtered
    }

    /// Returns whether `root` is only a part of the owner's build. In a folder without a
    /// kustomization, Flux includes each subfolder that has one.
    pub fn is_nested(&self, root: &RepoPath) -> bool {
        !self.is_empty() && self.folder != *root
    }

    /// Returns the text that the settings give to a field of the kustomization, such as
    /// `namePrefix`.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.settings
            .iter()
            .find_map(|setting| match &setting.edit {
                Edit::Set { field, text } if *field == name => Some(text.as_str()),
                _ => None,
            })
    }

    /// Returns the entries that the settings add to `patches`.
    pub(in crate::discovery) fn patches(&self) -> impl Iterator<Item = &Value> {
        self.settings
            .iter()
            .filter_map(|setting| match &setting.edit {
                Edit::Append {
                    field: "patches",
                    entry,
                } => Some(entry),
                _ => None,
            })
    }

    /// Returns the owner's field and the folder of each component.
    pub(in crate::discovery) fn components(&self) -> impl Iterator<Item = (&str, RepoPath)> {
        self.settings.iter().filter_map(|setting| {
            let folder = self.folder.join(setting.edit.component()?).ok()?;
            Some((setting.field.as_str(), folder))
        })
    }
}
