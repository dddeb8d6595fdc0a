//! Makes the changes of an overlay (an incident's temporary patch) permanent, for a cluster whose
//! manifest cannot be edited. They become a patch file in the cluster's root (deployed folder).

use anyhow::Context as _;
use leeward_core::discovery::kustomization::Kustomization;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::object::ObjectId;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{BackupChange, ClusterPlan};
use leeward_core::render::merge_patch::MergePatch;
use leeward_core::render::overlay::{ActivationMethod, lenient_patch_target, patch_target};
use leeward_core::render::variables::find_replaced;
use leeward_core::render::yaml_edit::{self, KustomizationItem};
use serde::Deserialize as _;
use serde_json::Value;

use super::writer::{Edits, PermanentWriter, Strategy};
use crate::state::changes::{FileChanges, read_with_changes};
use crate::workflow::recovery::overlay::removal::{deactivate_overlay, is_removed};

/// The start of the name of a permanent patch.
const PATCH_PREFIX: &str = "backup-";

/// A cluster that needs a patch.
pub(super) struct PendingPatch<'a> {
    /// The cluster's plan, without the changes that are already in its manifest.
    pub(crate) plan: ClusterPlan,
    /// Receives the record of the patch.
    pub(crate) edits: &'a mut Edits,
}

impl PermanentWriter<'_> {
    /// Writes a patch for each cluster. The root is built once and the new entries are added in one
    /// edit, however many clusters it has.
    pub(super) fn write_patches(
        &self,
        pending: Vec<PendingPatch>,
        strategy: Strategy,
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        if pending.is_empty() {
            return Ok(());
        }

        let mut open_overlays = Vec::new();
        for PendingPatch { plan, .. } in &pending {
            open_overlays.push(self.deactivate_open_overlays(plan, changes)?);
        }

        // A patch input is a cluster as kustomize has it when it applies the new patch.
        let patch_inputs = self
            .editor
            .build_patch_inputs(ActivationMethod::Append, changes)?;

        let kustomization = self.editor.root.host.kustomization()?;
        let text = read_with_changes(self.state.files, kustomization, changes)?;
        let mut entries = list_patch_entries(&Kustomization::parse(kustomization, &text)?);
        let existing_count = entries.len();

        for (pending, open_overlays) in pending.into_iter().zip(open_overlays) {
            let patch_input = self
                .editor
                .find_patch_input(&patch_inputs, &pending.plan.cluster)?;

            self.write_patch(pending, &patch_input, strategy, &mut entries, changes)?;
            self.reactivate_overlays(&open_overlays, &patch_input, &mut entries, changes)?;
        }

        let edited = yaml_edit::insert_items(&text, &entries[existing_count..])
            .with_context(|| format!("failed to edit `{kustomization}`"))?;
        changes.insert(kustomization.clone(), Some(edited));
        Ok(())
    }

    /// Writes the permanent patch of one cluster. It extends the patch file of an earlier cleanup
    /// if `entries` lists one. Otherwise it writes a new file and appends its entry.
    fn write_patch(
        &self,
        pending: PendingPatch,
        patch_input: &Cluster,
        strategy: Strategy,
        entries: &mut Vec<KustomizationItem>,
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        let PendingPatch { plan, edits } = pending;
        let id = &plan.cluster.id;
        let spec = &patch_input.backup.value;
        let patch = MergePatch::new(spec, &self.editor.restore_variables(&plan, spec)?)?;

        let may_extend = !matches!(strategy, Strategy::NewPatch | Strategy::JsonPatch);
        let extended = if may_extend {
            self.extend_existing_patch(&patch, id, patch_input, entries, changes)?
        } else {
            None
        };
        let file = if let Some(file) = extended {
            file
        } else {
            let file = self.choose_patch_file(&plan, changes)?;
            let text = match strategy {
                Strategy::JsonPatch => patch.render_operations(
                    &patch_input.backup_source,
                    spec,
                    &id.namespaced_name(),
                )?,
                _ => patch.render(&patch_input.backup_source, &id.namespaced_name()),
            };
            changes.insert(file.clone(), Some(text));
            entries.push(self.patch_entry(file.name(), patch_input));
            file
        };

        edits.has_patch = true;
        edits.schedule_file = BackupChange::any_moves_schedule(&plan.changes).then_some(file);
        edits
            .replaced_variables
            .extend(find_replaced(spec, &patch.apply(spec)));
        Ok(())
    }

    /// Deactivates the overlays of other incidents that a patch for `plan` would override. Returns
    /// them, the oldest first.
    ///
    /// A patch that moves a schedule replaces the whole list of schedules. If that list included the
    /// schedules that another open incident has moved, that incident could never be undone.
    fn deactivate_open_overlays(
        &self,
        plan: &ClusterPlan,
        changes: &mut FileChanges,
    ) -> anyhow::Result<Vec<&FoundIncident>> {
        if !BackupChange::any_moves_schedule(&plan.changes) {
            return Ok(Vec::new());
        }

        let mut overlays = Vec::new();
        for overlay in self
            .state
            .incidents_of(&plan.cluster.id)
            .into_iter()
            .filter(|overlay| overlay.incident.writes_to_target())
        {
            let kustomization = self.editor.root.host.kustomization()?;
            let was_active = !is_removed(overlay, changes)
                && deactivate_overlay(overlay, kustomization, self.state.files, changes)?;
            if was_active {
                overlays.push(overlay);
            }
        }

        overlays.sort_by_key(|overlay| &overlay.incident.opened_at);
        Ok(overlays)
    }

    /// Activates overlays again, so that they apply after the new patch.
    fn reactivate_overlays(
        &self,
        overlays: &[&FoundIncident],
        patch_input: &Cluster,
        entries: &mut Vec<KustomizationItem>,
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        // Components run before `patches`, so each overlay comes back as an entry of `patches`. It
        // then no longer needs its component's kustomization, which is deleted.
        for overlay in overlays {
            let [_component_path, patch_path] = overlay.activation_entries();
            entries.push(self.patch_entry(&patch_path, patch_input));
            changes.insert(overlay.folder.join("kustomization.yaml")?, None);
        }

        Ok(())
    }

    /// Adds `patch` to the file that an earlier cleanup left for the cluster, and returns that
    /// file.
    fn extend_existing_patch(
        &self,
        patch: &MergePatch,
        id: &ClusterId,
        patch_input: &Cluster,
        entries: &[KustomizationItem],
        changes: &mut FileChanges,
    ) -> anyhow::Result<Option<RepoPath>> {
        // Recognize the earlier patch by the `target` of its entry. The namespace may have moved
        // into or out of the manifest since then, so accept every form that leeward could have
        // written.
        let object = &patch_input.backup_source.object;
        let objects =
            [object.namespace.clone(), id.namespace.clone(), None].map(|namespace| ObjectId {
                namespace,
                ..object.clone()
            });
        let mut targets = objects
            .iter()
            .map(|object| Some(lenient_patch_target(object)))
            .collect::<Vec<_>>();
        targets.push(Some(patch_target(object)));

        let Some(item) = entries
            .iter()
            .rfind(|item| targets.contains(&item.target) && item.path.starts_with(PATCH_PREFIX))
        else {
            return Ok(None);
        };

        let file = patch_input.id.root.join(&item.path)?;
        let extended = patch.extend_file(
            &read_with_changes(self.state.files, &file, changes)?,
            &patch_input.backup_source,
        );
        let Some(text) = extended else {
            return Ok(None);
        };

        // Editing a shared file would change other roots too.
        if self.has_other_reader(&file) {
            return Ok(None);
        }

        changes.insert(file.clone(), Some(text));
        Ok(Some(file))
    }

    /// Returns an unused path `backup-TARGET[-CLUSTER][-NUMBER].yaml` in the root.
    fn choose_patch_file(
        &self,
        plan: &ClusterPlan,
        changes: &FileChanges,
    ) -> anyhow::Result<RepoPath> {
        let id = &plan.cluster.id;
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let target = if incident.destination.target.is_empty() {
            &incident.id
        } else {
            &incident.destination.target
        };
        let cluster = if self.editor.root.overlays.len() > 1 {
            format!("-{}", id.name)
        } else {
            String::new()
        };
        let stem = format!("{PATCH_PREFIX}{target}{cluster}");

        let exists = |file: &RepoPath| match changes.get(file) {
            Some(content) => Ok(content.is_some()),
            None => self
                .state
                .files
                .entry(file.as_str())
                .map(|entry| entry.is_some()),
        };
        let mut file = id.root.join(&format!("{stem}.yaml"))?;
        let mut number = 1;
        while exists(&file)? {
            number += 1;
            file = id.root.join(&format!("{stem}-{number}.yaml"))?;
        }
        Ok(file)
    }

    fn patch_entry(&self, path: &str, patch_input: &Cluster) -> KustomizationItem {
        KustomizationItem {
            path: path.to_owned(),
            target: Some(self.editor.choose_target(patch_input)),
        }
    }
}

/// Returns the entries of `patches` that leeward could have written.
fn list_patch_entries(kustomization: &Kustomization) -> Vec<KustomizationItem> {
    let entries = kustomization.field("patches").and_then(Value::as_array);
    entries
        .into_iter()
        .flatten()
        .filter_map(|entry| KustomizationItem::deserialize(entry).ok())
        .collect()
}
