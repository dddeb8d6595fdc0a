//! The permanent patch that the last stage of a recovery (`cleanup`) writes when it cannot edit the
//! cluster's manifest.
//!
//! leeward does not regenerate this patch, so it must survive later edits of the manifest. It
//! therefore uses no list index and tests no value. kustomize replaces a list of a custom resource
//! as a whole, so a patch that moves one schedule lists all of them.

use serde_json::{Value, json};

use super::values_text;
use super::yaml_edit::{KeyRename, YamlFile, write_document};
use crate::failure::{Failure, refused};
use crate::model::backup::Schedule;
use crate::model::backup_source::BackupSource;
use crate::model::json_merge::merge_values;
use crate::model::json_pointer;
use crate::model::object::child_pointer;
use crate::plan::BackupChange;

/// A schedule's `retention` replaces the older field `keep`.
pub const SCHEDULE_RENAMES: &[KeyRename] = &[KeyRename {
    from: "keep",
    to: "retention",
}];

/// The comment of a patch that sets `schedule`.
const SCHEDULES_COMMENT: &str =
    "# Edit its schedules here: this list replaces that of the manifest.\n";

/// A JSON merge patch (RFC 7386) of a backup spec.
pub struct MergePatch(Value);

impl MergePatch {
    /// Returns the patch that makes `changes` to `spec`.
    ///
    /// # Errors
    /// Refuses to move a schedule that `spec` does not have.
    pub fn new(spec: &Value, changes: &[BackupChange]) -> Result<Self, Failure> {
        let mut patch = json!({});

        for change in changes {
            match change {
                BackupChange::AddStorage { name, value, .. } => {
                    patch["storages"][name] = value.clone();
                }
                BackupChange::RemoveStorage { name } => {
                    if spec["storages"].get(name).is_some() {
                        patch["storages"][name] = Value::Null;
                    }
                }
                BackupChange::SetStorageField {
                    storage,
                    field,
                    now,
                    ..
                } => {
                    let mut nested = &mut patch["storages"][storage];
                    for key in field {
                        nested = &mut nested[key];
                    }
                    nested.clone_from(now);
                }
                BackupChange::SetPitr { field, now, .. } => patch["pitr"][field] = now.clone(),
                BackupChange::MoveSchedule { was, now } => {
                    if patch["schedule"].is_null() {
                        patch["schedule"] = spec["schedule"].clone();
                    }
                    move_schedule(&mut patch["schedule"], was, now)?;
                }
            }
        }

        Ok(Self(patch))
    }

    /// Returns `spec` with the patch applied.
    pub fn apply(&self, spec: &Value) -> Value {
        let mut spec = spec.clone();
        merge_values(&mut spec, &self.0);
        // A null in the patch deletes a storage, but `merge_values` only copied the null.
        if let Some(Value::Object(storages)) = spec.get_mut("storages") {
            storages.retain(|name, _| self.0["storages"].get(name) != Some(&Value::Null));
        }
        spec
    }

    /// Returns a file with a strategic merge patch.
    pub fn render(&self, backup_source: &BackupSource, cluster_name: &str) -> Vec<u8> {
        let object = &backup_source.object;
        let mut document = json!({
            "apiVersion": format!("{}/{}", object.group, object.version),
            "kind": object.kind,
            "metadata": {"name": object.name},
        });
        // This treats every step of the pointer as the key of a mapping. If the pointer leads
        // through a list, the patch would replace that list. The caller rejects such a patch when
        // it checks the build.
        let mut backup_spec = &mut document;
        for key in split_pointer(backup_source) {
            backup_spec = &mut backup_spec[key];
        }
        backup_spec.clone_from(&self.0);

        self.render_file(&document, cluster_name)
    }

    /// Returns a file with a JSON 6902 patch that has the same effect on `spec`.
    pub fn render_operations(
        &self,
        backup_source: &BackupSource,
        spec: &Value,
        cluster_name: &str,
    ) -> Result<Vec<u8>, Failure> {
        let mut operations = Vec::new();
        let Some((location, document)) = backup_source.location().zip(backup_source.document())
        else {
            collect_operations(&self.0, spec, &backup_source.json_pointer, &mut operations);
            return Ok(self.render_file(&operations.into(), cluster_name));
        };

        // Helm values may lack the parents of the backup settings.
        let mut patch = Value::Null;
        let mut expanded = location.expand(document)?;
        let (parent, rest) = split_at_existing(&expanded, &backup_source.json_pointer);
        if let Some(settings) = json_pointer::get_or_create(&mut patch, rest) {
            settings.clone_from(&self.0);
        }
        let target = expanded.pointer_mut(parent).map_or_default(Value::take);
        collect_operations(&patch, &target, parent, &mut operations);

        if location.is_text {
            operations = values_text::replace_operations(location, document, &operations)?.into();
        }
        Ok(self.render_file(&operations.into(), cluster_name))
    }

    /// Adds the patch to a file that [`Self::render`] wrote earlier. Returns `None` if its lines
    /// cannot be edited.
    pub fn extend_file(&self, file: &[u8], backup_source: &BackupSource) -> Option<Vec<u8>> {
        let mut file = YamlFile::parse(file)?;
        let [document] = file.documents() else {
            return None;
        };
        let mut document = document.clone();
        merge_values(document.pointer_mut(&backup_source.json_pointer)?, &self.0);

        file.set_document(0, document, SCHEDULE_RENAMES)?;
        file.to_bytes()
    }

    fn render_file(&self, document: &Value, cluster_name: &str) -> Vec<u8> {
        let title = format!(
            "# Where the backups of {} go, over what its manifest says.\n",
            cluster_name.escape_debug()
        );
        let note = if self.0["schedule"].is_null() {
            ""
        } else {
            SCHEDULES_COMMENT
        };

        [&title, note, &write_document(document)]
            .concat()
            .into_bytes()
    }
}

/// Splits `pointer` after its longest prefix that leads to a mapping in `document`.
fn split_at_existing<'a>(document: &Value, pointer: &'a str) -> (&'a str, &'a str) {
    let ends = pointer.match_indices('/').map(|(index, _)| index);
    let is_mapping = |end: &usize| {
        document
            .pointer(&pointer[..*end])
            .is_some_and(Value::is_object)
    };

    pointer.split_at(
        ends.chain([pointer.len()])
            .rfind(is_mapping)
            .unwrap_or_default(),
    )
}

/// Returns the keys that lead to the backup spec: `/spec/backup` gives `spec` and `backup`.
fn split_pointer(backup_source: &BackupSource) -> Vec<&str> {
    backup_source.json_pointer.split('/').skip(1).collect()
}

/// Changes the fields of a schedule that differ between `old` and `new`. Later build steps may set
/// the others.
fn move_schedule(schedules: &mut Value, old: &Schedule, new: &Schedule) -> Result<(), Failure> {
    let has_either_name =
        |schedule: &&mut Value| schedule["name"] == old.name || schedule["name"] == new.name;
    let schedule = schedules
        .as_array_mut()
        .into_iter()
        .flatten()
        .find(has_either_name)
        .and_then(Value::as_object_mut);

    let schedule = schedule.ok_or_else(|| {
        refused(format!(
            "schedule `{}` is not in the cluster as the patch sees it",
            old.name
        ))
    })?;

    schedule.retain(|field, _| {
        let is_removed = old.value.get(field).is_some() && new.value.get(field).is_none();
        !is_removed
    });
    for (field, value) in new.value.as_object().into_iter().flatten() {
        if old.value.get(field) != Some(value) {
            schedule.insert(field.clone(), value.clone());
        }
    }
    Ok(())
}

/// Appends the JSON 6902 operations that apply the merge `patch` to `target`, the value at
/// `pointer`.
fn collect_operations(patch: &Value, target: &Value, pointer: &str, operations: &mut Vec<Value>) {
    match patch {
        Value::Object(fields) if target.is_object() => {
            for (key, value) in fields {
                collect_operations(
                    value,
                    &target[key],
                    &child_pointer(pointer, key),
                    operations,
                );
            }
        }
        // Add the field first, because `remove` alone would fail once the manifest no longer has
        // it.
        Value::Null => {
            operations.extend([
                json!({"op": "add", "path": pointer, "value": {}}),
                json!({"op": "remove", "path": pointer}),
            ]);
        }
        _ => operations.push(json!({"op": "add", "path": pointer, "value": patch})),
    }
}
