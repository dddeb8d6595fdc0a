//! Removes a merged overlay (an incident's patch folder) from its root (deployed folder).

use anyhow::Context as _;

use crate::kustomize::files::{Entry, Files};
use crate::model::incident::FoundIncident;
use crate::model::path::RepoPath;
use crate::render::overlay::OVERLAY_FILES;
use crate::render::yaml_edit;
use crate::workflow::recovery::changes::{FileChanges, read_with_changes};

/// Deletes the files of an overlay, and its entry in the kustomization of its root.
pub(crate) fn remove_overlay(
    merged: &FoundIncident,
    kustomization: &RepoPath,
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<()> {
    deactivate_overlay(merged, kustomization, files, changes)?;
    for name in OVERLAY_FILES {
        let path = merged.folder.join(name)?;
        if let Some(Entry::File { .. }) = files.entry(path.as_str())? {
            changes.insert(path, None);
        }
    }
    Ok(())
}

/// Removes the entry of an overlay from the kustomization of its root. Returns whether there was
/// one.
pub(crate) fn deactivate_overlay(
    overlay: &FoundIncident,
    kustomization: &RepoPath,
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<bool> {
    let mut text = read_with_changes(files, kustomization, changes)?;
    let mut was_active = false;
    // The entry is in either `components` or `patches`.
    for item in overlay.activation_entries() {
        let edited = yaml_edit::remove_item(&text, &item)
            .with_context(|| format!("failed to take `{item}` out of `{kustomization}`"))?;
        was_active |= edited.is_some();
        text = edited.unwrap_or(text);
    }

    changes.insert(kustomization.clone(), Some(text));
    Ok(was_active)
}
