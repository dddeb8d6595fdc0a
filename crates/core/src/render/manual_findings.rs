//! The findings about a block that the user pastes by hand.

use super::manual::BlockForm;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};
use crate::plan::{BackupChange, ClusterPlan};

/// Refuses to rotate a key that is written in the Helm values of the `live` cluster.
pub fn refuse_inline_keys(plan: &ClusterPlan, form: &BlockForm, live: &Cluster) -> Option<Finding> {
    let storage = plan
        .incident
        .iter()
        .filter(|incident| incident.action == Action::Rotate && incident.stage == Stage::Protect)
        .flat_map(|incident| &incident.affected.storages)
        .find(|storage| form.has_inline_keys(&live.backup.value, &live.id.name, storage))?;

    let message = format!(
        "the chart creates the Secret of `{storage}` from a key in the values, and deletes it if that key is removed: \
             existing backups need it"
    );
    let hint = "replace the key in the values, or add a new storage";
    Some(Finding::refuse(ids::HELM_INLINE_KEYS, message).hint(hint))
}

/// Warns about the fields that the block leaves out. If it lacks the list of schedules, which would
/// then stay on their storage, the warning has the edits.
pub fn describe_omissions(plan: &ClusterPlan, mut paths: Vec<String>) -> Vec<Finding> {
    let edits: Vec<String> = plan
        .changes_on_merge
        .iter()
        .filter_map(describe_schedule_edit)
        .collect();

    let mut findings = Vec::new();
    if !edits.is_empty() && paths.iter().any(|path| path == "schedule") {
        paths.retain(|path| path != "schedule");
        let message = format!(
            "the block leaves out `schedule`, which may hold secrets, so edit that list yourself: {}",
            edits.join("; ")
        );
        findings.push(Finding::warn(ids::BLOCK_INCOMPLETE, message));
    }
    findings.extend(warn_about_omitted(&paths));
    findings
}

fn describe_schedule_edit(change: &BackupChange) -> Option<String> {
    let BackupChange::MoveSchedule { was, now } = change else {
        return None;
    };
    let (old_fields, new_fields) = (was.value.as_object()?, now.value.as_object()?);

    let changed = new_fields
        .iter()
        .filter(|&(field, value)| old_fields.get(field) != Some(value))
        .map(|(field, value)| format!("set `{field}: {value}`"));
    let removed = old_fields
        .keys()
        .filter(|field| !new_fields.contains_key(*field))
        .map(|field| format!("remove `{field}`"));
    let edits: Vec<String> = changed.chain(removed).collect();
    Some(format!("in `{}`, {}", was.name, edits.join(", ")))
}

/// Warns about the fields that the block leaves out.
pub(crate) fn warn_about_omitted(paths: &[String]) -> Option<Finding> {
    let message = format!(
        "the block leaves out `{}`, which may hold secrets",
        paths.join("`, `")
    );
    let hint = "keep these fields where they are; give a new storage those of the old one, such as its encryption, unless they select the server or the folder";
    (!paths.is_empty()).then(|| Finding::warn(ids::BLOCK_INCOMPLETE, message).hint(hint))
}

/// Returns the warning for a script that patches the cluster object instead.
pub fn warn_patch_undone() -> Finding {
    Finding::warn(
        ids::PATCH_UNDONE,
        "the tool that owns the cluster object undoes this patch the next time it runs: make \
             the same change in its input first, or keep it from running",
    )
}
