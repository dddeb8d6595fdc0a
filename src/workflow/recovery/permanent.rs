//! Writes the changes of a removed overlay into files that stay: the cluster's manifest, or a patch of its root.

use std::collections::BTreeSet;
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
use crate::render::edit::{self, Item};
use crate::render::manifest;
use crate::render::merge_patch::MergePatch;
use crate::render::overlay::{ActivationMethod, lenient_patch_target, patch_target};
use crate::render::variables::find_replaced;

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
        let edits = overlays.iter().map(|overlay| self.write_cluster(overlay.plan, strategy, &mut candidate));
        let edits = edits.collect::<anyhow::Result<Vec<_>>>()?;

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

    fn write_cluster(&self, plan: &ClusterPlan, strategy: Strategy, changes: &mut Changes) -> anyhow::Result<Edits> {
        let mut edits = Edits::default();
        if plan.cluster.backup.value == plan.desired.value {
            return Ok(edits);
        }

        let mut remaining = plan.clone();
        if matches!(strategy, Strategy::Manifest | Strategy::ManifestAndPatch) {
            let needs_patch = |change: &Change| {
                strategy == Strategy::ManifestAndPatch && matches!(change, Change::RemoveStorage { .. })
            };
            let mut in_manifest = plan.clone();
            in_manifest.changes.retain(|change| !needs_patch(change));

            if let Some(replaced_variables) = self.edit_manifest(&in_manifest, changes)? {
                edits.replaced_variables = replaced_variables;
                remaining.changes.retain(needs_patch);
            }
        }

        if !remaining.changes.is_empty() {
            self.write_patch(&remaining, strategy, changes, &mut edits)?;
        }
        Ok(edits)
    }

    /// Edits the cluster's manifest and returns the variables that were replaced. Returns `None` if other roots read the
    /// manifest, or if its lines cannot be edited.
    fn edit_manifest(&self, plan: &ClusterPlan, changes: &mut Changes) -> anyhow::Result<Option<BTreeSet<String>>> {
        let id = &plan.cluster.id;
        let root = &self.recovery.root.built.root;
        let options = Options { restrictor: root.restrictor, ..Options::default() };
        let Ok(built) = build(&patched(self.state.files, changes), id.root.as_str(), &options, &Cache::new()) else {
            return Ok(None);
        };

        // Clusters of one name differ by namespace. If Flux changes the namespace after the build, there is only one.
        let objects = built.objects.iter().map(|object| (&object.origin, object.to_json()));
        let named = objects.filter(|(_, value)| value["kind"] == PXC_KIND && value["metadata"]["name"] == id.name);
        let found = named.max_by_key(|(_, value)| value["metadata"]["namespace"].as_str() == id.namespace.as_deref());
        let Some((origin, object)) = found else { return Ok(None) };
        let file = RepoPath::parse(origin)?;
        if self.has_other_reader(&file) {
            return Ok(None);
        }

        let before = &object["spec"]["backup"];
        let after = MergePatch::new(before, &self.recovery.restore_variables(plan, before)?)?.apply(before);

        // The build may have added a prefix or suffix to the name.
        let is_cluster = |value: &Value| {
            value["kind"] == PXC_KIND && value["metadata"]["name"].as_str().is_some_and(|name| id.name.contains(name))
        };
        let text = bytes(self.state.files, &file, changes)?;
        let Some(edited) = manifest::changed(&text, is_cluster, &["spec", "backup"], (before, &after)) else {
            return Ok(None);
        };

        changes.insert(file, Some(edited));
        Ok(Some(find_replaced(before, &after)))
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
        let edited = edit::insert(&bytes(self.state.files, kustomization, changes)?, &item)
            .with_context(|| format!("failed to edit `{kustomization}`"))?;

        changes.insert(kustomization.clone(), Some(edited));
        Ok(())
    }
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
