//! Guards for manual changes that were made after stage `protect` of the incident was merged.
//!
//! That first stage moves the schedules from the failed storages to a new one, the target. Only a
//! planned move leaves that to stage `resume`. `merged` is the incident's record on the deployed
//! branch.

use super::GuardContext;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Incident, Stage};
use crate::plan::hints::protect_command;
use crate::redact::Resolved;
use crate::suggestion::SuggestedCommand;

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let Some(merged) = &context.subject.incident_in_base else {
        return Vec::new();
    };
    let mut findings = check_failed_storages(context, merged);
    if context.request.stage == Stage::Resume {
        findings.extend(check_moved_schedules(context, merged));
    }
    findings
}

/// Warns if a failed storage was removed or given another endpoint, because its backups are still
/// on the old one.
fn check_failed_storages(context: &GuardContext, merged: &Incident) -> Vec<Finding> {
    let cluster = &context.subject.without_overlay;
    let mut findings = Vec::new();
    for name in &merged.affected.storages {
        let message = match cluster.backup.storages.get(name).map(Storage::endpoint) {
            None => format!(
                "the failed storage `{name}` is no longer in Git, but Backups may still use it"
            ),
            Some(endpoint)
                if cluster.server_at(&endpoint) != cluster.server_at(&merged.affected.endpoint) =>
            {
                format!(
                    "storage `{name}` failed on `{}` and is now on `{}`: its backups are still on the old one",
                    Resolved::new(&merged.affected.endpoint),
                    Resolved::new(endpoint)
                )
            }
            Some(_) => continue,
        };

        let show_history = SuggestedCommand::git("log")
            .switch("--")
            .operand(&cluster.id.root);
        findings.push(Finding::warn(ids::STORAGE_CHANGED, message).hint(show_history));
    }

    findings
}

/// Refuses to resume if a moved schedule is gone or no longer writes to the target.
fn check_moved_schedules(context: &GuardContext, merged: &Incident) -> Vec<Finding> {
    let current = &context.subject.current.backup;
    let changed_schedules = merged.schedules.iter().filter(|moved| {
        let Some(schedule) = current.schedule(&moved.new_name) else {
            return true;
        };

        // Until a planned move has switched its schedules, they only have to exist.
        let should_be_on_target = merged.writes_to_target();
        should_be_on_target && !merged.destination.storages.contains(&schedule.storage)
    });
    let finding = |name: &str| {
        let message = format!(
            "schedule `{name}` of stage protect is no longer in Git, or writes to another storage"
        );
        Finding::refuse(ids::SCHEDULE_CHANGED, message).hint(protect_command(merged))
    };

    changed_schedules
        .map(|moved| finding(&moved.new_name))
        .collect()
}
