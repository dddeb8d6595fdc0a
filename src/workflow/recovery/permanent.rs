//! Writes the changes of a removed overlay into files that stay: the cluster's manifest, or a patch of its root.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::Context as _;
use serde::Deserialize as _;
use serde_json::Value;

use super::activation::{Activated, RootRecovery};
use super::base::{BaseState, Changes, bytes, patched};
use super::without_incident::deactivate_overlay;
use crate::builder::Extent;
use crate::discovery::kustomization::Kustomization;
use crate::failure::{Kind, kind_of, refused};
use crate::kustomize::files::Files as _;
use crate::kustomize::{Cache, Options, build};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::FoundIncident;
use crate::model::object::{ObjectId, PXC_KIND};
use crate::model::path::RepoPath;
use crate::plan::{Change, ClusterPlan};
use crate::render::merge_patch::{MergePatch, SCHEDULE_RENAMES};
use crate::render::overlay::{ActivationMethod, lenient_patch_target, patch_target};
use crate::render::variables::find_replaced;
use crate::render::yaml_edit::{self, Item, YamlFile, apply_difference};

/// The start of the name of a permanent patch.
const PATCH_PREFIX: &str = "backup-";

/// Where the changes are written. A strategy that does not apply to a cluster falls back to a patch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Strategy {
    Manifest,
    /// The manifest, but a patch removes storages, because other patches of the root still set their fields.
    ManifestAndPatch,
    /// The patch of an earlier cleanup, so that the root has only one list of schedules.
    ExistingPatch,
    NewPatch,
    /// A JSON 6902 patch, because a strategic merge also drops empty fields elsewhere in the cluster.
    JsonPatch,
}

impl Strategy {
    /// Returns whether a change is written to the manifest, provided that the manifest can be edited.
    fn writes_to_manifest(self, change: &Change) -> bool {
        match self {
            Self::Manifest => true,
            Self::ManifestAndPatch => !matches!(change, Change::RemoveStorage { .. }),
            Self::ExistingPatch | Self::NewPatch | Self::JsonPatch => false,
        }
    }
}

/// The context of an error in the build of the written files, as opposed to one in writing them.
#[derive(Debug)]
pub(super) struct ProofFailed;

impl fmt::Display for ProofFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("failed to check the result of the cleanup")
    }
}

/// A cluster whose permanent files passed the proof.
pub(super) struct WrittenCluster {
    pub activated: Activated,
    pub findings: Vec<Finding>,
}

/// The edits that were made for one cluster.
#[derive(Default)]
struct Edits {
    has_edited_manifest: bool,
    has_patch: bool,
    /// The patch that lists all schedules.
    schedule_file: Option<RepoPath>,
    replaced_variables: BTreeSet<String>,
}

/// Writes the permanent files of one root.
pub(super) struct PermanentWriter<'a> {
    pub state: &'a BaseState<'a>,
    pub recovery: &'a RootRecovery<'a>,
}

impl PermanentWriter<'_> {
    /// Applies the first strategy that passes the proof. `changes` has the overlays removed, and is untouched on failure.
    pub(super) fn write(&self, changes: &mut Changes) -> anyhow::Result<Vec<WrittenCluster>> {
        for strategy in [Strategy::Manifest, Strategy::ManifestAndPatch, Strategy::ExistingPatch, Strategy::NewPatch] {
            match self.try_strategy(strategy, changes) {
                Err(error) if kind_of(&error) == Kind::Refused => {}
                result => return result,
            }
        }
        self.try_strategy(Strategy::JsonPatch, changes)
    }

    fn try_strategy(&self, strategy: Strategy, changes: &mut Changes) -> anyhow::Result<Vec<WrittenCluster>> {
        let overlays = &self.recovery.root.overlays;
        let mut candidate = changes.clone();
        let edits = self.write_clusters(strategy, &mut candidate)?;

        let built = self.recovery.build(&candidate, Extent::Whole).context(ProofFailed)?;
        self.recovery
            .proved(overlays, &built)
            .map_err(|mismatch| {
                refused(format!("without the overlay, `{}` would differ at `{}`", mismatch.object, mismatch.path))
                    .hint("leeward status")
            })
            .context(ProofFailed)?;

        *changes = candidate;
        let written = overlays.iter().zip(edits).map(|(overlay, edits)| WrittenCluster {
            activated: self.recovery.activated(
                overlay.plan,
                edits.has_patch.then_some(ActivationMethod::Append),
                &built,
            ),
            findings: edits.warnings(),
        });
        Ok(written.collect())
    }

    /// Writes the changes of all clusters. Returns their edits in the order of the root's overlays.
    fn write_clusters(&self, strategy: Strategy, changes: &mut Changes) -> anyhow::Result<Vec<Edits>> {
        let overlays = &self.recovery.root.overlays;
        let mut all_edits: Vec<Edits> = overlays.iter().map(|_| Edits::default()).collect();
        if matches!(strategy, Strategy::Manifest | Strategy::ManifestAndPatch) {
            self.edit_manifests(strategy, changes, &mut all_edits)?;
        }

        for (overlay, edits) in overlays.iter().zip(&mut all_edits) {
            let mut remaining = overlay.plan.clone();
            if edits.has_edited_manifest {
                remaining.changes.retain(|change| !strategy.writes_to_manifest(change));
            }
            if changes_backup_spec(overlay.plan) && !remaining.changes.is_empty() {
                self.write_patch(&remaining, strategy, changes, edits)?;
            }
        }
        Ok(all_edits)
    }

    /// Edits the manifest of each cluster, unless other roots read it or its lines cannot be edited.
    ///
    /// The root is built once and each file is opened once, however many clusters they have.
    fn edit_manifests(&self, strategy: Strategy, changes: &mut Changes, all_edits: &mut [Edits]) -> anyhow::Result<()> {
        let root = &self.recovery.root.built.root;
        let options = Options { restrictor: root.restrictor, ..Options::default() };
        let Ok(built) = build(&patched(self.state.files, changes), root.path.as_str(), &options, &Cache::new()) else {
            return Ok(());
        };
        let objects: Vec<Value> = built.objects.iter().map(crate::kustomize::Object::to_json).collect();

        let mut manifests: BTreeMap<RepoPath, Option<YamlFile>> = BTreeMap::new();
        for (overlay, edits) in self.recovery.root.overlays.iter().zip(all_edits) {
            let id = &overlay.plan.cluster.id;
            let Some(index) = find_cluster(&objects, id) else { continue };
            let path = RepoPath::parse(&built.objects[index].origin)?;
            if !changes_backup_spec(overlay.plan) || self.has_other_reader(&path) {
                continue;
            }

            let mut plan = overlay.plan.clone();
            plan.changes.retain(|change| strategy.writes_to_manifest(change));
            let before = &objects[index]["spec"]["backup"];
            let after = MergePatch::new(before, &self.recovery.restore_variables(&plan, before)?)?.apply(before);

            if !manifests.contains_key(&path) {
                manifests.insert(path.clone(), YamlFile::parse(&bytes(self.state.files, &path, changes)?));
            }
            let Some(Some(manifest)) = manifests.get_mut(&path) else { continue };
            if edit_backup_spec(manifest, id, before, &after).is_some() {
                edits.has_edited_manifest = true;
                edits.replaced_variables = find_replaced(before, &after);
            }
        }

        for (path, manifest) in manifests {
            let Some(manifest) = manifest else { continue };
            let edited = manifest.to_bytes().ok_or_else(|| refused(format!("failed to edit `{path}`")))?;
            changes.insert(path, Some(edited));
        }
        Ok(())
    }

    /// Returns whether another root reads a file. A kustomization that nothing includes counts too: its controller may be
    /// configured elsewhere.
    fn has_other_reader(&self, file: &RepoPath) -> bool {
        let BaseState { readers, roots, deployed, .. } = self.state;
        let is_root = |folder: &RepoPath| {
            !readers.is_part(folder) || roots.contains_key(folder) || deployed.iter().any(|root| root.path == *folder)
        };
        readers.above([file]).iter().any(|folder| *folder != self.recovery.root.built.root.path && is_root(folder))
    }

    fn write_patch(
        &self,
        plan: &ClusterPlan,
        strategy: Strategy,
        changes: &mut Changes,
        edits: &mut Edits,
    ) -> anyhow::Result<()> {
        let id = &plan.cluster.id;

        // The list of schedules must not contain or override the changes of another open incident, which could then never
        // be taken back. Its overlay is left out here, and applied after the patch.
        let sets_schedules = plan.changes.iter().any(|change| matches!(change, Change::MoveSchedule { .. }));
        let open_overlays = if sets_schedules { self.deactivate_open_overlays(id, changes)? } else { Vec::new() };

        let seen = self.recovery.seen(ActivationMethod::Append, id, changes)?.map_err(refused)?;
        let spec = &seen.backup.value;
        let patch = MergePatch::new(spec, &self.recovery.restore_variables(plan, spec)?)?;

        let may_extend = !matches!(strategy, Strategy::NewPatch | Strategy::JsonPatch);
        let extended = if may_extend { self.extend_existing_patch(&patch, id, &seen, changes)? } else { None };
        let file = if let Some(file) = extended {
            file
        } else {
            let file = self.choose_patch_file(plan, changes)?;
            let text = match strategy {
                Strategy::JsonPatch => patch.render_operations(&seen.carrier, spec, &id.short()),
                _ => patch.render(&seen.carrier, &id.short()),
            };
            changes.insert(file.clone(), Some(text));
            self.append_patch(file.name(), &seen, changes)?;
            file
        };

        for overlay in open_overlays {
            let [_, patch_path] = overlay.items();
            self.append_patch(&patch_path, &seen, changes)?;
            changes.insert(overlay.folder.join("kustomization.yaml")?, None);
        }

        edits.has_patch = true;
        edits.schedule_file = sets_schedules.then_some(file);
        edits.replaced_variables.extend(find_replaced(spec, &patch.apply(spec)));
        Ok(())
    }

    /// Deactivates the remaining overlays that move schedules of a cluster, and returns them, the oldest first.
    fn deactivate_open_overlays(&self, id: &ClusterId, changes: &mut Changes) -> anyhow::Result<Vec<&FoundIncident>> {
        let mut overlays = Vec::new();
        for overlay in self.state.incidents_of(id).into_iter().filter(|overlay| overlay.incident.has_moved()) {
            if deactivate_overlay(overlay, &self.recovery.root.kustomization, self.state.files, changes)? {
                overlays.push(overlay);
            }
        }

        overlays.sort_by_key(|overlay| &overlay.incident.opened_at);
        Ok(overlays)
    }

    /// Adds `patch` to the file that an earlier cleanup left for the cluster, and returns that file.
    fn extend_existing_patch(
        &self,
        patch: &MergePatch,
        id: &ClusterId,
        seen: &Cluster,
        changes: &mut Changes,
    ) -> anyhow::Result<Option<RepoPath>> {
        let kustomization_file = &self.recovery.root.kustomization;
        let kustomization =
            Kustomization::parse(kustomization_file, &bytes(self.state.files, kustomization_file, changes)?)?;

        // The entry may be from before the namespace moved into or out of the manifest.
        let object = &seen.carrier.object;
        let objects = [object.namespace.clone(), id.namespace.clone(), None]
            .map(|namespace| ObjectId { namespace, ..object.clone() });
        let mut targets = objects.iter().map(|object| Some(lenient_patch_target(object))).collect::<Vec<_>>();
        targets.push(Some(patch_target(object)));

        let entries = kustomization.field("patches").and_then(Value::as_array).into_iter().flatten();
        let mut items = entries.filter_map(|entry| Item::deserialize(entry).ok());
        let Some(item) = items.rfind(|item| targets.contains(&item.target) && item.path.starts_with(PATCH_PREFIX))
        else {
            return Ok(None);
        };

        let file = seen.id.root.join(&item.path)?;
        let extended = patch.extend_file(&bytes(self.state.files, &file, changes)?, &seen.carrier);
        let Some(text) = extended.filter(|_| !self.has_other_reader(&file)) else { return Ok(None) };

        changes.insert(file.clone(), Some(text));
        Ok(Some(file))
    }

    /// Returns an unused path `backup-TARGET[-CLUSTER][-NUMBER].yaml` in the root.
    fn choose_patch_file(&self, plan: &ClusterPlan, changes: &Changes) -> anyhow::Result<RepoPath> {
        let id = &plan.cluster.id;
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let target = if incident.to.target.is_empty() { &incident.id } else { &incident.to.target };
        let cluster = if self.recovery.root.overlays.len() > 1 { format!("-{}", id.name) } else { String::new() };
        let stem = format!("{PATCH_PREFIX}{target}{cluster}");

        let files = patched(self.state.files, changes);
        let mut file = id.root.join(&format!("{stem}.yaml"))?;
        let mut number = 1;
        while files.entry(file.as_str())?.is_some() {
            number += 1;
            file = id.root.join(&format!("{stem}-{number}.yaml"))?;
        }
        Ok(file)
    }

    /// Adds an entry to the end of the root's `patches`.
    fn append_patch(&self, path: &str, seen: &Cluster, changes: &mut Changes) -> anyhow::Result<()> {
        let kustomization = &self.recovery.root.kustomization;
        let item = Item { path: path.to_owned(), target: Some(self.recovery.choose_target(seen)) };
        let edited = yaml_edit::insert(&bytes(self.state.files, kustomization, changes)?, &item)
            .with_context(|| format!("failed to edit `{kustomization}`"))?;

        changes.insert(kustomization.clone(), Some(edited));
        Ok(())
    }
}

fn changes_backup_spec(plan: &ClusterPlan) -> bool {
    plan.cluster.backup.value != plan.desired.value
}

/// Changes the backup spec of a cluster in its manifest. `before` and `after` are that spec in the build.
fn edit_backup_spec(manifest: &mut YamlFile, id: &ClusterId, before: &Value, after: &Value) -> Option<()> {
    let index = find_cluster(manifest.documents(), id)?;
    // JSON is often generated, and the next run of its generator would undo an edit.
    if manifest.is_flow_document(index) {
        return None;
    }

    let mut document = manifest.documents()[index].clone();
    apply_difference(document.pointer_mut("/spec/backup")?, before, after)?;
    manifest.set_document(index, document, SCHEDULE_RENAMES)
}

/// Returns the index of the object that becomes the cluster `id`, or `None` if there is no single best match.
///
/// A later step may add a prefix or suffix to the name and change the namespace. So the longest name that is part of
/// the final name wins, and the namespace only breaks ties.
fn find_cluster(objects: &[Value], id: &ClusterId) -> Option<usize> {
    let mut ranked = Vec::new();
    for (index, object) in objects.iter().enumerate().filter(|(_, object)| object["kind"] == PXC_KIND) {
        let metadata = &object["metadata"];
        if let Some(name) = metadata["name"].as_str().filter(|name| id.name.contains(name)) {
            let rank = (name.len(), metadata["namespace"].as_str() == id.namespace.as_deref());
            ranked.push((rank, index));
        }
    }

    ranked.sort_unstable();
    let (best_rank, index) = ranked.pop()?;
    ranked.iter().all(|(rank, _)| *rank < best_rank).then_some(index)
}

impl Edits {
    /// Returns a warning for each kind of later edit that will no longer reach the cluster.
    fn warnings(&self) -> Vec<Finding> {
        let schedules = self.schedule_file.iter().map(|file| {
            let fact = format!("`{file}` now lists all schedules of this cluster: edit them there, since changes to the schedules of its manifest no longer reach it");
            Finding::warn("schedules-overridden", fact)
        });
        let variables = self.replaced_variables.iter().map(|name| {
            let fact = format!("a fixed value replaces the variable `{name}`: changing the variable no longer changes that backup setting");
            Finding::warn("variable-replaced", fact)
        });
        schedules.chain(variables).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn finds_a_cluster_by_longest_name_then_namespace_unless_ambiguous() {
        let objects = [("db1", "a"), ("db10", "a"), ("db10", "b")]
            .map(|(name, namespace)| json!({"kind": PXC_KIND, "metadata": {"name": name, "namespace": namespace}}));
        let find = |name: &str, namespace: &str| {
            let root = RepoPath::parse("prod").unwrap();
            find_cluster(&objects, &ClusterId { root, name: name.to_owned(), namespace: Some(namespace.to_owned()) })
        };

        assert_eq!(find("prod-db1", "other"), Some(0));
        assert_eq!(find("db10", "a"), Some(1));
        assert_eq!(find("db10", "b"), Some(2));
        assert_eq!(find("db10", "other"), None);
    }
}
