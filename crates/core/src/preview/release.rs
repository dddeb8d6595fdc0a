//! Previews the cluster objects that Helm releases create, from the model of the chart.
//!
//! The model knows only some fields. A field that it lacks is never compared with the live object,
//! and a changed value that it does not evaluate makes the outcome uncertain.

use std::collections::BTreeMap;

use serde_json::Value;

use super::controller::prune::{data_loss_warning, keep_object_hint};
use super::diff::field_path::{FieldPath, is_within, pointers_overlap};
use super::diff::normalize::annotation;
use super::diff::{change_at, differences, existence_changes};
use super::identity::{find_read_result, is_same};
use super::origins::Origins;
use super::schema::KindSchema;
use super::{
    Basis, FieldChange, ObjectAction, ObjectPreview, RootChange, RootPreview, SharedPreviewData,
};
use crate::discovery::UnmanagedCluster;
use crate::model::argo::Application;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::helm::{Installer, Release, UnreadValues};
use crate::model::live::{ErrorReason, LiveData, ReadResult, RequestError};
use crate::model::name::abbreviate_list;
use crate::model::object::{Object, ObjectId};

/// The findings of a root whose controller does not apply the branch of the merge.
const UNREACHED_FINDINGS: [&str; 2] = [ids::OWNER_FOLLOWS_OTHER, ids::OWNER_OF_OTHER_REPOSITORY];

/// The cluster of a release in one revision.
#[derive(Debug, Clone)]
pub struct PredictedCluster {
    pub(super) object: Object,
    pub(crate) cluster: Cluster,
    release: Release,
    /// The values of all readable layers. They may contain secrets.
    values: Value,
    unread_values: UnreadValues,
    /// The rest of the document that holds the values, such as a `HelmRelease`. The chart's own
    /// values are set to null.
    surroundings: Value,
}

impl PredictedCluster {
    /// Returns `None` for a cluster that has a manifest.
    pub fn new(cluster: &Cluster) -> Option<Self> {
        let source = &cluster.backup_source;
        let release = source.release()?;
        let document = source.document()?;

        let mut surroundings = source.expand(document).ok()?;
        let pointer = format!("{}{}", release.location.pointer, release.location.key);
        if let Some(values) = surroundings.pointer_mut(&pointer) {
            values.take();
        }
        Some(Self {
            object: source.predicted_object()?.clone(),
            cluster: cluster.clone(),
            values: release.merged_values(document).ok()?,
            unread_values: UnreadValues::from_release(release, document),
            release: release.clone(),
            surroundings,
        })
    }

    /// Returns the values in the form of a cluster's `spec`, including those that the chart ignores,
    /// but not its defaults.
    pub(super) fn written_spec(&self) -> Value {
        let rendered = &self.object.value["spec"];
        let mut backup = self.values["backup"]
            .as_object()
            .cloned()
            .unwrap_or_default();

        // The chart converts `enabled`, `image` and `storages` instead of copying them. So leave
        // out the first two, and take the storages as the chart renders them.
        backup.retain(|name, _| name != "enabled" && name != "image");
        if let Some(storages) = backup.get_mut("storages") {
            storages.clone_from(&rendered["backup"]["storages"]);
        }

        let mut spec = Value::Object(self.values.as_object().cloned().unwrap_or_default());
        spec["crVersion"] = rendered["crVersion"].clone();
        spec["backup"] = if backup.is_empty() {
            Value::Null
        } else {
            backup.into()
        };
        spec
    }

    pub(super) fn installer(&self) -> Option<&ObjectId> {
        match &self.release.installer {
            Installer::Flux(id) | Installer::ArgoCd(id) => Some(id),
            Installer::Other => None,
        }
    }
}

/// One cluster of a release in the base and head revisions. At least one side is present.
#[derive(Debug, Clone)]
pub struct ReleaseChange {
    pub(crate) id: ObjectId,
    pub(crate) before: Option<PredictedCluster>,
    pub(crate) after: Option<PredictedCluster>,
}

impl ReleaseChange {
    /// Matches the clusters of both revisions by namespace and name.
    pub fn pair(before: Vec<PredictedCluster>, after: Vec<PredictedCluster>) -> Vec<Self> {
        let mut sides: BTreeMap<ObjectId, (Option<_>, Option<_>)> = BTreeMap::new();
        for cluster in before {
            let entry = sides.entry(cluster.object.id.clone()).or_default();
            entry.0 = Some(cluster);
        }
        for cluster in after {
            let entry = sides.entry(cluster.object.id.clone()).or_default();
            entry.1 = Some(cluster);
        }

        (sides.into_iter())
            .map(|(id, (before, after))| Self { id, before, after })
            .collect()
    }

    /// Returns whether `root` has the release in both revisions, but leeward can predict its cluster in
    /// only one. That is neither a deletion nor a creation.
    pub fn is_predicted_once(
        &self,
        root: &RootChange,
        unmanaged_before: &[UnmanagedCluster],
        unmanaged_after: &[UnmanagedCluster],
    ) -> bool {
        let (known, others) = match (&self.before, &self.after) {
            (Some(before), None) => (before, unmanaged_after),
            (None, Some(after)) => (after, unmanaged_before),
            _ => return false,
        };
        let name = known.installer().map_or(&known.release.name, |id| &id.name);
        let is_unmanaged = (others.iter())
            .any(|other| other.file == known.release.file && other.matches_selector(name));

        // A release also becomes unmanaged if its kustomization no longer lists its file, but then
        // it really is deleted. So its `HelmRelease` or Application has to be in both builds or in
        // neither.
        let has_installer = |objects: &[Object]| {
            (known.installer())
                .is_some_and(|id| objects.iter().any(|object| is_same(&object.id, id)))
        };
        is_unmanaged && has_installer(&root.before) == has_installer(&root.after)
    }

    fn sides(&self) -> impl Iterator<Item = &PredictedCluster> {
        self.after.iter().chain(&self.before)
    }

    fn origins(&self, live: &LiveData) -> Origins {
        let object = find_read_result(live, &self.id).and_then(ReadResult::found);
        let mut origins = object.map_or_default(Origins::for_release);
        for side in self.before.iter().chain(&self.after) {
            origins.add_prediction(&side.object.value, side.unread_values.clone());
        }
        origins
    }

    /// Returns the values of both revisions, whose secrets have to be redacted.
    pub fn values(&self) -> impl Iterator<Item = &Value> {
        self.sides().map(|side| &side.values)
    }

    /// Returns the cluster object, and the `HelmRelease` or Application if there is one.
    pub fn objects_to_read(&self) -> impl Iterator<Item = ObjectId> {
        let installers = self.sides().filter_map(PredictedCluster::installer);
        installers.chain([&self.id]).cloned()
    }

    fn intended_changes(&self) -> Vec<FieldChange> {
        match (&self.before, &self.after) {
            (Some(before), Some(after)) => compare(&before.object.value, &after.object.value),
            (before, after) => existence_changes(
                before.as_ref().map(|side| &side.object.value),
                after.as_ref().map(|side| &side.object.value),
                &KindSchema::unknown().root,
            ),
        }
    }

    /// Names the changed settings whose effect is not among `intended`. Their values are left out,
    /// because they may be secrets.
    fn unmodelled_settings(&self, intended: &[FieldChange]) -> Vec<String> {
        let (Some(before), Some(after)) = (&self.before, &self.after) else {
            return Vec::new();
        };
        let is_modelled = |change: &FieldChange| {
            let pointer = format!("/spec{}", change.pointer);
            // A change below `pitr` always counts as modelled. It may be missing from `intended`,
            // because the chart omits these settings while point-in-time recovery is off.
            is_within(&pointer, "/spec/backup/pitr")
                || intended.iter().any(|other| {
                    is_within(&pointer, &other.pointer)
                        || (is_within(&pointer, "/spec/backup")
                            && is_within(&other.pointer, &pointer))
                })
        };

        let mut changes = compare(&before.values, &after.values);
        changes.retain(|change| !is_modelled(change));
        // The preview of a `HelmRelease` or Application shows its values, but not their effect.
        let surroundings = compare(&before.surroundings, &after.surroundings);
        changes.extend(surroundings.into_iter().filter(|change| {
            !is_within(&after.release.location.backup_pointer(), &change.pointer)
        }));

        changes.extend(compare(
            &before.release.other_layers.outside_chart,
            &after.release.other_layers.outside_chart,
        ));

        let mut names: Vec<String> = (changes.iter())
            .map(|change| format!("`{}`", change.path))
            .collect();
        if before.release.chart_version != after.release.chart_version {
            names.push("the version of the chart".to_owned());
        }
        names
    }
}

/// Adds the cluster objects of `releases` to the preview of their root.
pub fn add_release_previews(
    root: &mut RootPreview,
    releases: &[ReleaseChange],
    live: &LiveData,
    shared: &SharedPreviewData<'_>,
) {
    if !releases.is_empty() && root.objects.is_empty() {
        // No controller applies a file of values as a folder of manifests.
        root.findings
            .retain(|finding| finding.id != ids::CONTROLLER_UNKNOWN);
        "not applicable to a file of Helm values".clone_into(&mut root.detection_reason);
    }

    let previews: Vec<ObjectPreview> = (releases.iter())
        .map(|change| {
            let mut origins = change.origins(live);
            let mut preview = preview_release(change, root, live, &mut origins);
            shared.redactor.redact_object(&mut preview, &origins);
            preview
        })
        .collect();
    root.objects.extend(previews);
}

fn preview_release(
    change: &ReleaseChange,
    root: &RootPreview,
    live: &LiveData,
    origins: &mut Origins,
) -> ObjectPreview {
    let mut preview = ObjectPreview {
        id: change.id.clone(),
        action: ObjectAction::CannotTell,
        error: None,
        basis: Basis::ChartModel,
        intended_changes: change.intended_changes(),
        drift: Vec::new(),
        effective_changes: Vec::new(),
        unsure_fields: Vec::new(),
        findings: Vec::new(),
    };

    let read_result = find_read_result(live, &change.id);
    match (read_result, &change.before, &change.after) {
        (Some(ReadResult::Unread(error)), ..) => preview.error = Some(error.clone()),
        (Some(ReadResult::Found(object)), before, Some(after)) => {
            let object = origins.restore_references(object);
            preview_upgrade(before.as_ref(), after, &object, &mut preview);
        }
        (Some(ReadResult::Absent(_)), None, Some(_)) => {
            preview.action = ObjectAction::Create;
            preview
                .effective_changes
                .clone_from(&preview.intended_changes);
        }
        (Some(ReadResult::Absent(_)), ..) => mark_unknown(
            &mut preview,
            "the cluster object is not there: the release is not installed, or it deploys to another API server or name",
        ),
        (Some(ReadResult::Found(_)), _, None) => {}
        (None, ..) => mark_unknown(&mut preview, "the cluster object was not read"),
    }

    if let (Some(before), None) = (&change.before, &change.after) {
        preview_removal(before, root, live, &mut preview);
    }
    warn_about_unmodelled_settings(change, &mut preview);

    if let Some(current) = change.sides().next() {
        preview
            .findings
            .extend(describe_release(current, live, &preview.intended_changes));
        if !preview.intended_changes.is_empty() && is_unreached(current, root) {
            mark_unknown(&mut preview, "the merge may not reach the Helm release");
        }
    }
    preview
}

/// Compares the fields that the model knows with the live object.
fn preview_upgrade(
    before: Option<&PredictedCluster>,
    after: &PredictedCluster,
    live: &Value,
    preview: &mut ObjectPreview,
) {
    let top = FieldPath::default().child("spec");
    let mut pending = Vec::new();
    compare_known(
        &after.object.value["spec"],
        &live["spec"],
        &top,
        &mut pending,
    );
    if let Some(before) = before {
        compare_known(
            &before.object.value["spec"],
            &live["spec"],
            &top,
            &mut preview.drift,
        );
        // A value that Helm may have taken from a Secret is no manual change.
        (preview.drift).retain(|change| !before.unread_values.may_set(&change.pointer));
    }

    // `compare_known` goes from Git to the live object, and the upgrade goes the other way.
    let intended = &preview.intended_changes;
    let (mut effective, manual): (Vec<_>, Vec<_>) = (pending.into_iter())
        .map(|change| {
            change_at(
                &FieldPath::parse(&change.pointer),
                change.after,
                change.before,
            )
        })
        .partition(|change| intended.iter().any(|other| overlap(change, other)));
    let removals = intended.iter().filter(|change| change.after.is_none());
    effective.extend(removals.filter_map(|change| {
        let value = live.pointer(&change.pointer)?.clone();
        Some(change_at(
            &FieldPath::parse(&change.pointer),
            Some(value),
            None,
        ))
    }));

    let is_pending = |drift: &&FieldChange| {
        effective
            .iter()
            .chain(&manual)
            .any(|other| overlap(drift, other))
    };
    let drifted: Vec<String> = (preview.drift.iter().filter(is_pending))
        .map(|change| format!("`{}`", change.path))
        .collect();
    if !drifted.is_empty() {
        let message = format!(
            "the live cluster differs from the values in Git in {}: the upgrade may revert a manual \
             change, or values that leeward cannot read may override this one",
            abbreviate_list(&drifted)
        );
        preview
            .findings
            .push(Finding::warn(ids::RELEASE_DRIFT, message));
    }

    preview.unsure_fields = (manual.into_iter())
        .map(|change| {
            let reason = if after.unread_values.may_set(&change.pointer) {
                "it may come from values that leeward cannot read"
            } else {
                "it differs from Git, and the upgrade may reset it"
            };
            change.into_unsure(reason)
        })
        .collect();
    preview.action = if effective.is_empty() {
        ObjectAction::Unchanged
    } else {
        ObjectAction::Change
    };
    preview.effective_changes = effective;
}

/// Warns that a cluster is no longer part of any release, unless it is known to stay.
fn preview_removal(
    before: &PredictedCluster,
    root: &RootPreview,
    live: &LiveData,
    preview: &mut ObjectPreview,
) {
    let read_result = find_read_result(live, &preview.id);
    let is_kept = |object| annotation(object, "helm.sh/resource-policy") == Some("keep");
    let is_flux = matches!(before.release.installer, Installer::Flux(_));
    let is_uninstalled = is_flux
        && !is_suspended(before, live)
        && find_installer(before, root).is_some_and(|source| source.action == ObjectAction::Delete);

    match read_result.and_then(ReadResult::found) {
        Some(object) if is_uninstalled && !is_kept(object) => {
            preview.action = ObjectAction::Delete;
            preview
                .effective_changes
                .clone_from(&preview.intended_changes);
            preview
                .findings
                .extend(data_loss_warning(&preview.id, object, root.method));
        }
        _ if find_installer(before, root).is_some_and(is_not_pruned) => {}
        _ => {
            let message = format!(
                "`{}` may be deleted: leeward no longer finds it in release `{}`. Its finalizers \
                 decide whether its volumes and Secrets are deleted too",
                preview.id, before.release.name
            );
            let leaving = find_installer(before, root)
                .filter(|installer| installer.action_in_git() == ObjectAction::Delete);
            let hint = leaving.map_or_else(
                || "keep the name of the release and of its cluster".to_owned(),
                |installer| keep_object_hint(root.method, &format!("`{}`", installer.id)),
            );
            (preview.findings).push(Finding::warn(ids::DELETES_DATA, message).hint(hint));
        }
    }
}

fn warn_about_unmodelled_settings(change: &ReleaseChange, preview: &mut ObjectPreview) {
    let names = change.unmodelled_settings(&preview.intended_changes);
    if names.is_empty() {
        return;
    }

    let message = format!(
        "leeward's model of the chart does not predict the full effect of changing {}",
        abbreviate_list(&names)
    );
    preview
        .findings
        .push(Finding::warn(ids::VALUES_UNMODELLED, message));
    if preview.action == ObjectAction::Unchanged {
        preview.action = ObjectAction::CannotTell;
    }
}

/// Returns a note that names the chart version and the unread values, and a warning if the upgrade
/// does not start by itself after the merge.
fn describe_release(
    cluster: &PredictedCluster,
    live: &LiveData,
    intended: &[FieldChange],
) -> Vec<Finding> {
    let release = &cluster.release;
    let mut message = format!(
        "predicted for release `{}` from leeward's model of the chart {}, which has the backup settings and few other fields",
        release.name, release.chart_version.version
    );
    if !release.unread.is_empty() {
        message = format!("{message}; not read: {}", abbreviate_list(&release.unread));
    }

    let mut findings = vec![Finding::note(ids::CHART_PREDICTED, message)];
    if intended.is_empty() {
        return findings;
    }

    let is_manual = |id| {
        let application = find_read_result(live, id).and_then(ReadResult::found);
        application.is_some_and(|application| Application(application).pause_reason().is_some())
    };
    findings.extend(match &release.installer {
        Installer::Flux(id) if is_suspended(cluster, live) => Some(Finding::warn(
            ids::SUSPENDED,
            format!("`{id}` is suspended: merging changes nothing until it is resumed"),
        )),
        Installer::ArgoCd(id) if is_manual(id) => Some(Finding::warn(
            ids::NOT_AUTOMATED,
            format!("automated sync is off: merging changes nothing until somebody syncs `{id}`"),
        )),
        Installer::Other => Some(Finding::warn(
            ids::NOT_AUTOMATED,
            format!(
                "Git does not show what installs release `{}`: the cluster changes only when it is upgraded",
                release.name
            ),
        )),
        Installer::Flux(_) | Installer::ArgoCd(_) => None,
    });
    findings
}

fn is_suspended(cluster: &PredictedCluster, live: &LiveData) -> bool {
    (cluster.installer())
        .and_then(|id| find_read_result(live, id)?.found())
        .is_some_and(|installer| FluxObject(installer).is_suspended())
}

fn is_not_pruned(installer: &ObjectPreview) -> bool {
    (installer.findings.iter()).any(|finding| finding.id == ids::NOT_PRUNED)
}

fn find_installer<'a>(
    cluster: &PredictedCluster,
    root: &'a RootPreview,
) -> Option<&'a ObjectPreview> {
    let id = cluster.installer()?;
    root.objects.iter().find(|object| is_same(&object.id, id))
}

/// Returns whether the controller may not apply the change to the `HelmRelease` or Application.
fn is_unreached(cluster: &PredictedCluster, root: &RootPreview) -> bool {
    let is_blocked = |installer: &ObjectPreview| {
        !installer.intended_changes.is_empty()
            && matches!(
                installer.action,
                ObjectAction::Unchanged | ObjectAction::CannotTell
            )
    };
    (root.findings.iter()).any(|finding| UNREACHED_FINDINGS.contains(&finding.id))
        || find_installer(cluster, root).is_some_and(is_blocked)
}

fn mark_unknown(preview: &mut ObjectPreview, reason: &str) {
    preview.action = ObjectAction::CannotTell;
    preview.effective_changes.clear();
    (preview.error).get_or_insert_with(|| RequestError::new(ErrorReason::NotModelled, reason));
}

fn compare(before: &Value, after: &Value) -> Vec<FieldChange> {
    differences(before, after, &KindSchema::unknown().root)
}

fn overlap(first: &FieldChange, second: &FieldChange) -> bool {
    pointers_overlap(&first.pointer, &second.pointer)
}

/// Appends a change from `predicted` to `live` for each field of `predicted` that differs.
fn compare_known(
    predicted: &Value,
    live: &Value,
    path: &FieldPath,
    changes: &mut Vec<FieldChange>,
) {
    match predicted {
        _ if is_subset(predicted, live) => {}
        Value::Object(fields) if live.is_object() => {
            for (key, field) in fields {
                compare_known(field, &live[key], &path.child(key), changes);
            }
        }
        _ => {
            let live = Some(live.clone()).filter(|value| !value.is_null());
            changes.push(change_at(path, Some(predicted.clone()), live));
        }
    }
}

/// Returns whether `live` has everything in `predicted`. The items of a list have to be equal,
/// because Helm replaces a list as a whole.
fn is_subset(predicted: &Value, live: &Value) -> bool {
    match (predicted, live) {
        (Value::Null, _) => true,
        (Value::Object(fields), _) => {
            (fields.iter()).all(|(key, field)| is_subset(field, &live[key]))
        }
        (Value::Array(items), Value::Null) => items.is_empty(),
        (Value::Number(left), Value::Number(right)) => left.as_f64() == right.as_f64(),
        (Value::String(left), Value::String(right)) => left.trim() == right.trim(),
        _ => predicted == live,
    }
}

#[cfg(test)]
mod tests;
