//! Makes the changes of an overlay (an incident's temporary patch) permanent by editing the
//! cluster's own manifest. A cluster that is skipped here gets a permanent patch instead.

use std::collections::BTreeMap;

use leeward_core::failure::refused;
use leeward_core::model::object::ObjectId;
use leeward_core::model::path::RepoPath;
use leeward_core::render::merge_patch::{MergePatch, SCHEDULE_RENAMES};
use leeward_core::render::variables::find_replaced;
use leeward_core::render::yaml_edit::{YamlFile, apply_difference};
use leeward_kustomize::{Cache, Options, build};
use serde_json::Value;

use super::writer::{Edits, PermanentWriter, Strategy, changes_backup_spec};
use crate::state::changes::{FileChanges, read_with_changes, with_changes};

impl PermanentWriter<'_> {
    /// Edits the manifest of each cluster, unless other roots read it or its lines cannot be
    /// edited. Returns the edits in the order of the root's overlays.
    ///
    /// The root is built once and each file is opened once, however many clusters they have.
    pub(super) fn edit_manifests(
        &self,
        strategy: Strategy,
        changes: &mut FileChanges,
    ) -> anyhow::Result<Vec<Edits>> {
        let mut all_edits = self.no_edits();
        let root = &self.editor.root.in_base.root;
        if root.is_values_file() {
            let path = self.editor.root.host.file()?;
            for (overlay, edits) in self.editor.root.overlays.iter().zip(&mut all_edits) {
                self.edit_values(overlay.plan, path, strategy, changes, edits)?;
            }
            return Ok(all_edits);
        }

        let options = Options {
            restrictor: root.restrictor,
            ..Options::default()
        };

        // Call the built-in kustomize directly, because it reports the source file of each object.
        // If only the external program builds this root, the caller writes patches instead.
        let Ok(built) = build(
            &with_changes(self.state.files, changes),
            root.path.as_str(),
            &options,
            &Cache::new(),
        ) else {
            return Ok(all_edits);
        };

        let objects: Vec<Value> = built
            .objects
            .iter()
            .map(leeward_kustomize::Object::to_json)
            .collect();

        let mut releases = Vec::new();
        let mut is_shared_by_path = BTreeMap::new();
        // `None` marks a file that could not be parsed for editing.
        let mut manifests: BTreeMap<RepoPath, Option<YamlFile>> = BTreeMap::new();
        for (overlay, edits) in self.editor.root.overlays.iter().zip(&mut all_edits) {
            let source = &overlay.plan.cluster.backup_source;
            let id = &source.object;
            let Some(index) = find_object(&objects, id) else {
                continue;
            };
            let path = RepoPath::parse(&built.objects[index].origin)?;
            let is_shared = *is_shared_by_path
                .entry(path.clone())
                .or_insert_with(|| self.has_other_reader(&path));
            if !changes_backup_spec(overlay.plan) || is_shared {
                continue;
            }

            if source.location().is_some() {
                releases.push((overlay.plan, path, edits));
                continue;
            }

            let mut plan = overlay.plan.clone();
            plan.changes
                .retain(|change| strategy.writes_to_manifest(change));
            let before = &objects[index]["spec"]["backup"];
            let after = MergePatch::new(before, &self.editor.restore_variables(&plan, before)?)?
                .apply(before);

            if !manifests.contains_key(&path) {
                manifests.insert(
                    path.clone(),
                    YamlFile::parse(&read_with_changes(self.state.files, &path, changes)?),
                );
            }

            let Some(Some(manifest)) = manifests.get_mut(&path) else {
                continue;
            };

            let was_edited = edit_backup_spec(manifest, id, before, &after).is_some();
            if was_edited {
                edits.has_edited_manifest = true;
                edits.replaced_variables = find_replaced(before, &after);
            }
        }

        for (path, manifest) in manifests {
            let Some(manifest) = manifest else { continue };
            let edited = manifest
                .to_bytes()
                .ok_or_else(|| refused(format!("failed to edit `{path}`")))?;
            changes.insert(path, Some(edited));
        }
        for (plan, path, edits) in releases {
            self.edit_values(plan, &path, strategy, changes, edits)?;
        }
        Ok(all_edits)
    }
}

/// Changes the backup spec of a cluster in its manifest. `before` and `after` are that spec in the
/// build. Returns `None` if the manifest cannot be edited.
fn edit_backup_spec(
    manifest: &mut YamlFile,
    id: &ObjectId,
    before: &Value,
    after: &Value,
) -> Option<()> {
    let index = find_object(manifest.documents(), id)?;
    // JSON is often generated, and the next run of its generator would undo an edit.
    if manifest.is_flow_document(index) {
        return None;
    }

    let mut document = manifest.documents()[index].clone();
    apply_difference(document.pointer_mut("/spec/backup")?, before, after)?;
    manifest.set_document(index, document, SCHEDULE_RENAMES)
}

/// Returns the index of the object that becomes `id`, or `None` if there is no single
/// best match.
///
/// A later step may add a prefix or suffix to the name and change the namespace. So the longest
/// name that is part of the final name wins, and the namespace only breaks ties.
pub(super) fn find_object(objects: &[Value], id: &ObjectId) -> Option<usize> {
    let mut ranked = Vec::new();
    for (index, object) in objects
        .iter()
        .enumerate()
        .filter(|(_, object)| object["kind"] == id.kind.as_str())
    {
        let metadata = &object["metadata"];
        if let Some(name) = metadata["name"]
            .as_str()
            .filter(|name| id.name.contains(name))
        {
            let has_same_namespace = metadata["namespace"].as_str() == id.namespace.as_deref();
            let rank = (name.len(), has_same_namespace);
            ranked.push((rank, index));
        }
    }

    ranked.sort_unstable();
    let (best_rank, index) = ranked.pop()?;
    let is_tied = ranked.iter().any(|(rank, _)| *rank == best_rank);
    if is_tied { None } else { Some(index) }
}

#[cfg(test)]
mod tests {
    use leeward_core::model::object::{PXC_GROUP, PXC_KIND};
    use serde_json::json;

    use super::*;

    #[test]
    fn finds_a_cluster_by_longest_name_then_namespace_unless_ambiguous() {
        let cluster = |name: &str, namespace: &str| {
            let metadata = json!({"name": name, "namespace": namespace});
            json!({"kind": PXC_KIND, "metadata": metadata})
        };
        let objects = [
            cluster("db1", "a"),
            cluster("db10", "a"),
            cluster("db10", "b"),
        ];
        let find = |name: &str, namespace: &str| {
            let id = ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, namespace, name);
            find_object(&objects, &id)
        };

        assert_eq!(find("prod-db1", "other"), Some(0));
        assert_eq!(find("db10", "a"), Some(1));
        assert_eq!(find("db10", "b"), Some(2));
        assert_eq!(find("db10", "other"), None);
    }
}
