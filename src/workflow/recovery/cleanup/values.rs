//! Makes the changes of an overlay permanent in the Helm values that it has patched.

use leeward_core::model::cluster::Cluster;
use leeward_core::model::json_pointer;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::ClusterPlan;
use leeward_core::render::merge_patch::MergePatch;
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::render::values_text;
use leeward_core::render::variables::find_replaced;
use leeward_core::render::yaml_edit::{YamlFile, apply_difference};
use serde_json::{Value, json};

use super::writer::{Edits, PermanentWriter, Strategy, changes_backup_spec};
use crate::state::changes::{FileChanges, read_with_changes};

impl PermanentWriter<'_> {
    /// Writes the changes of `plan` into the cluster's Helm values in the file at `path`, and adds
    /// the edited file to `changes`.
    ///
    /// If the file cannot be edited, this method changes nothing. The caller sees that in `edits`,
    /// and writes a patch instead.
    pub(super) fn edit_values(
        &self,
        plan: &ClusterPlan,
        path: &RepoPath,
        strategy: Strategy,
        changes: &mut FileChanges,
        edits: &mut Edits,
    ) -> anyhow::Result<()> {
        if !changes_backup_spec(plan) {
            return Ok(());
        }

        let mut plan = plan.clone();
        plan.changes
            .retain(|change| strategy.writes_to_manifest(change));
        let built =
            (self.editor).build_patch_input(ActivationMethod::Append, &plan.cluster, changes)?;
        let settings = &built.backup.value;
        let patch = MergePatch::new(settings, &self.editor.restore_variables(&plan, settings)?)?;

        let bytes = read_with_changes(self.state.files, path, changes)?;
        if let Some(edited) = edit_document(&bytes, &built, &patch) {
            changes.insert(path.clone(), Some(edited));
            edits.has_edited_manifest = true;
            edits.replaced_variables = find_replaced(settings, &patch.apply(settings));
        }
        Ok(())
    }
}

/// Applies `patch` to the Helm values of the `built` cluster, and makes the same changes in
/// `bytes`, the content of their source file. Returns `None` if the file cannot be edited.
fn edit_document(bytes: &[u8], built: &Cluster, patch: &MergePatch) -> Option<Vec<u8>> {
    let source = &built.backup_source;
    let location = source.location()?;
    let file = YamlFile::parse_for(bytes, location)?;
    let index = match &location.file {
        Some(document) => document.index,
        None => super::manifest::find_object(file.documents(), &source.object)?,
    };

    let mut built_document = location.expand(source.document()?).ok()?;
    let before = get_or_create_mapping(&mut built_document, &source.json_pointer)?;

    let mut document = location.expand(file.documents().get(index)?).ok()?;
    let target = get_or_create_mapping(&mut document, &source.json_pointer)?;
    apply_difference(target, before, &patch.apply(before))?;

    values_text::edit_file(bytes, index, location, document)
}

/// Returns the value at `pointer`. If it is missing or null, an empty mapping is inserted first.
fn get_or_create_mapping<'a>(document: &'a mut Value, pointer: &str) -> Option<&'a mut Value> {
    let value = json_pointer::get_or_create(document, pointer)?;
    if value.is_null() {
        *value = json!({});
    }
    Some(value)
}
