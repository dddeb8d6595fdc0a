//! Removes a merged overlay (an incident's patch folder) from its root (deployed folder).

use anyhow::Context as _;
use leeward_core::failure::refused;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::path::RepoPath;
use leeward_core::render::overlay::OVERLAY_FILES;
use leeward_core::render::values_edit::{EDIT_FILE, ValuesFile};
use leeward_core::render::yaml_edit;
use leeward_core::suggestion::SuggestedCommand;
use leeward_kustomize::files::{Entry, Files};

use crate::state::changes::{FileChanges, read_with_changes, with_changes};

/// The file in which the overlays of a root take effect.
pub(crate) enum OverlayHost {
    /// The root's kustomization has an entry for each overlay.
    Kustomization(RepoPath),
    /// leeward applies each patch to the file that has the Helm values of these clusters.
    Values(Vec<Cluster>),
}

impl OverlayHost {
    pub(crate) fn kustomization(&self) -> anyhow::Result<&RepoPath> {
        match self {
            Self::Kustomization(file) => Ok(file),
            Self::Values(_) => Err(refused(
                "the file of Helm values cannot be edited line by line",
            )
            .hint("write its backup settings without YAML anchors, aliases and merge keys")
            .into()),
        }
    }

    pub(crate) fn file(&self) -> anyhow::Result<&RepoPath> {
        match self {
            Self::Kustomization(file) => Ok(file),
            Self::Values(clusters) => (clusters.iter())
                .find_map(|cluster| cluster.backup_source.location()?.file.as_ref())
                .map(|document| &document.path)
                .context("the root has no file of Helm values"),
        }
    }
}

/// Deletes the files of an overlay, and its effect on `host`.
pub(crate) fn remove_overlay(
    merged: &FoundIncident,
    host: &OverlayHost,
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<()> {
    match host {
        OverlayHost::Kustomization(file) => {
            deactivate_overlay(merged, file, files, changes)?;
        }
        OverlayHost::Values(clusters) => revert_edit(merged, clusters, files, changes)
            .with_context(|| format!("failed to undo incident `{}`", merged.incident.id))?,
    }
    delete_files(merged, files, changes)
}

/// Like [`remove_overlay`] for each of `overlays`. It edits a kustomization only once if it can,
/// because each edit parses the whole file.
pub(crate) fn remove_overlays(
    overlays: &[&FoundIncident],
    host: &OverlayHost,
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<()> {
    if let OverlayHost::Kustomization(file) = host
        && !overlays.is_empty()
    {
        let entries: Vec<String> = overlays
            .iter()
            .flat_map(|overlay| overlay.activation_entries())
            .collect();
        let text = read_with_changes(files, file, changes)?;
        if let Some(edited) = yaml_edit::try_remove_items(&text, &entries) {
            changes.insert(file.clone(), Some(edited));
            return overlays
                .iter()
                .try_for_each(|overlay| delete_files(overlay, files, changes));
        }
    }

    overlays
        .iter()
        .try_for_each(|overlay| remove_overlay(overlay, host, files, changes))
}

/// Returns whether `changes` delete the patch of an overlay.
pub(crate) fn is_removed(overlay: &FoundIncident, changes: &FileChanges) -> bool {
    let [patch_name, ..] = OVERLAY_FILES;
    let patch = overlay.folder.join(patch_name);
    patch.is_ok_and(|patch| changes.get(&patch) == Some(&None))
}

fn delete_files(
    merged: &FoundIncident,
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<()> {
    for name in OVERLAY_FILES {
        let path = merged.folder.join(name)?;
        if let Some(Entry::File { .. }) = files.entry(path.as_str())? {
            changes.insert(path, None);
        }
    }
    Ok(())
}

/// Takes the patch of an overlay out of the file of Helm values.
fn revert_edit(
    merged: &FoundIncident,
    clusters: &[Cluster],
    files: &dyn Files,
    changes: &mut FileChanges,
) -> anyhow::Result<()> {
    let location = (clusters.iter())
        .find(|cluster| merged.incident.cluster.matches_id(&cluster.id))
        .and_then(|cluster| cluster.backup_source.location())
        .context("its cluster is gone")?;
    let document = location
        .file
        .as_ref()
        .context("the values are not in a file")?;

    let read = |name: &str| {
        let path = merged.folder.join(name)?;
        if with_changes(files, changes).entry(path.as_str())?.is_none() {
            let history = SuggestedCommand::git("log")
                .switch("--")
                .operand(path.as_str());
            return Err(refused(format!("`{path}` is missing")).hint(history).into());
        }
        read_with_changes(files, &path, changes)
    };
    let file = ValuesFile {
        bytes: &read_with_changes(files, &document.path, changes)?,
        document,
        location,
    };
    let reverted = file.revert(&read("backup-patch.yaml")?, &read(EDIT_FILE)?)?;

    changes.insert(document.path.clone(), Some(reverted));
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
