//! Activates the overlays of a file of Helm values, by applying their patches to the file.

use anyhow::Context as _;
use leeward_adapters::builder::Extent;
use leeward_core::failure::refused;
use leeward_core::render::overlay::{ActivationMethod, render_in_place_overlay};
use leeward_core::render::values_edit::{EDIT_FILE, ValuesFile};

use super::editor::{PlannedOverlay, RebuiltCluster, RootEditor};
use super::removal::remove_overlay;
use crate::state::changes::{FileChanges, read_with_changes};

impl RootEditor<'_> {
    /// Edits the file for each overlay, and returns their clusters and the changed files.
    pub(super) fn edit_in_place(&self) -> anyhow::Result<(Vec<RebuiltCluster>, FileChanges)> {
        let overlays = &self.root.overlays;

        let mut changes = FileChanges::new();
        for merged in overlays
            .iter()
            .rev()
            .filter_map(|overlay| overlay.merged_overlay)
        {
            remove_overlay(merged, &self.root.host, self.files, &mut changes)?;
        }
        for overlay in overlays {
            self.refuse_occupied(&overlay.folder, &changes)?;
            self.apply_overlay(overlay, &mut changes)?;
        }

        let built = self.build(&changes, Extent::Whole)?;
        self.prove_build(overlays, &built).map_err(|mismatch| {
            refused(format!(
                "after the edit, `{}` would differ from the plan at `{}` ({})",
                mismatch.object_name, mismatch.path, mismatch.condition
            ))
        })?;

        let rebuilt =
            (overlays.iter()).map(|overlay| self.record_activation(overlay.plan, None, &built));
        Ok((rebuilt.collect(), changes))
    }

    fn apply_overlay(
        &self,
        overlay: &PlannedOverlay,
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        let PlannedOverlay { plan, folder, .. } = overlay;
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let cluster = self.build_patch_input(ActivationMethod::Append, &plan.cluster, changes)?;
        let location = cluster
            .backup_source
            .location()
            .context("the cluster has no values")?;
        let document = location
            .file
            .as_ref()
            .context("the values are not in a file")?;

        let record = plan.cluster.to_stored_record(incident);
        let rendered = render_in_place_overlay(&record, &plan.changes, &cluster)?;
        let file = ValuesFile {
            bytes: &read_with_changes(self.files, &document.path, changes)?,
            document,
            location,
        };
        let edit = file.apply(&rendered.patch)?;

        changes.extend([
            (document.path.clone(), Some(edit.file)),
            (folder.join(EDIT_FILE)?, Some(edit.record)),
            (folder.join("backup-patch.yaml")?, Some(rendered.patch)),
            (folder.join("incident.yaml")?, Some(rendered.incident)),
        ]);
        Ok(())
    }
}
