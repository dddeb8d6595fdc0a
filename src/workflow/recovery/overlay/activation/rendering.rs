//! Renders an overlay and its entry in the kustomization as file changes. The parent module chooses
//! the activation method and checks the result.

use anyhow::Context as _;
use leeward_core::failure::refused;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml::has_same_values;
use leeward_core::render::overlay::{
    ActivationMethod, Overlay, OverlayPlacement, patch_target, render_overlay,
};
use leeward_core::render::yaml_edit::{self, PatchTarget};

use crate::state::changes::{FileChanges, read_with_changes};
use crate::workflow::recovery::overlay::editor::{PlannedOverlay, RootEditor};

impl RootEditor<'_> {
    /// Replaces a merged overlay and leaves its entry where it is. `without_overlay` is `changes`
    /// with the merged overlay removed. Refuses a kustomization that lacks the entry.
    pub(super) fn replace_overlay(
        &self,
        planned: &PlannedOverlay,
        patch_input: &Cluster,
        method: ActivationMethod,
        changes: &FileChanges,
        without_overlay: FileChanges,
    ) -> anyhow::Result<FileChanges> {
        let kustomization = self.root.host.kustomization()?;
        let bytes = read_with_changes(self.files, kustomization, changes)?;

        // A merged overlay may select its cluster with the exact namespace, where `choose_target`
        // would be more lenient. Keep that form, so that the `target` alone causes no change.
        let render_with = |target| self.render(planned, patch_input, method, target);
        let exact = render_with(patch_target(&patch_input.backup_source.object))?;
        let is_in_base = match method {
            ActivationMethod::Component => self.has_files(&exact),
            ActivationMethod::Append => {
                yaml_edit::insert_item(&bytes, &exact.item).is_ok_and(|edited| edited == bytes)
            }
        };
        let overlay = if is_in_base {
            exact
        } else {
            render_with(self.choose_target(patch_input))?
        };

        let edited = insert_entry(kustomization, &bytes, &overlay)?;
        // Inserting an entry that already exists changes nothing.
        let is_new_entry = edited != bytes;
        if is_new_entry {
            return Err(refused(format!("`{kustomization}` lacks the overlay's entry")).into());
        }

        // Rendering the same overlay again must not undo the work of a formatter.
        if self.has_files(&overlay) {
            return Ok(changes.clone());
        }

        let mut changes = with_overlay_files(without_overlay, overlay);
        changes.insert(kustomization.clone(), Some(edited));
        Ok(changes)
    }

    /// Adds an overlay to `without_overlay`, with its entry at the end of the list.
    pub(super) fn append_overlay(
        &self,
        planned: &PlannedOverlay,
        patch_input: &Cluster,
        method: ActivationMethod,
        without_overlay: FileChanges,
    ) -> anyhow::Result<FileChanges> {
        let kustomization = self.root.host.kustomization()?;
        let bytes = read_with_changes(self.files, kustomization, &without_overlay)?;

        let target = self.choose_target(patch_input);
        let overlay = self.render(planned, patch_input, method, target)?;
        let edited = insert_entry(kustomization, &bytes, &overlay)?;

        let mut changes = with_overlay_files(without_overlay, overlay);
        changes.insert(kustomization.clone(), Some(edited));
        Ok(changes)
    }

    pub(super) fn render(
        &self,
        planned: &PlannedOverlay,
        patch_input: &Cluster,
        method: ActivationMethod,
        target: PatchTarget,
    ) -> anyhow::Result<Overlay> {
        let PlannedOverlay { plan, folder, .. } = planned;
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let spec_changes = self.restore_variables(plan, &patch_input.backup.value)?;
        let placement = OverlayPlacement {
            root: &plan.cluster.id.root,
            folder,
            cluster_name: &plan.cluster.stored_id().namespaced_name(),
            target,
        };
        let record = plan.cluster.to_stored_record(incident);
        render_overlay(&placement, &record, &spec_changes, patch_input, method)
    }

    /// Returns whether the base has the files of an overlay, in any formatting.
    fn has_files(&self, overlay: &Overlay) -> bool {
        overlay.files.iter().all(|(path, rendered)| {
            self.files
                .read(path.as_str())
                .is_ok_and(|existing| has_same_values(&existing, rendered))
        })
    }
}

/// Returns `bytes`, the content of `kustomization`, with the overlay's entry.
fn insert_entry(
    kustomization: &RepoPath,
    bytes: &[u8],
    overlay: &Overlay,
) -> anyhow::Result<Vec<u8>> {
    yaml_edit::insert_item(bytes, &overlay.item)
        .with_context(|| format!("failed to edit `{kustomization}`"))
}

fn with_overlay_files(mut changes: FileChanges, overlay: Overlay) -> FileChanges {
    for (path, bytes) in overlay.files {
        changes.insert(path, Some(bytes));
    }
    changes
}
