//! Guards for a cluster whose backup settings are Helm values.

use super::GuardContext;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Stage;
use crate::plan::changes::BackupChange;
use crate::plan::drift::check_inherited_schedules;

pub(in crate::plan) fn check(context: &GuardContext) -> Vec<Finding> {
    let Some(release) = context.subject.without_overlay.backup_source.release() else {
        return Vec::new();
    };

    // Once the incident is merged, drop the finding about an assumed release name. Changing the
    // name now would separate the cluster from its incident record.
    let mut findings = release.findings.clone();
    if context.subject.incident_in_base.is_some() {
        findings.retain(|finding| finding.id != ids::HELM_RELEASE_ASSUMED);
    }

    // Drop the findings about the incident's patch, because a cleanup removes that patch.
    if context.request.stage == Stage::Cleanup {
        findings.retain(|finding| {
            ![ids::HELM_VALUES_TEXT, ids::HELM_VALUES_CREATED].contains(&finding.id)
        });
    }

    findings.extend(check_copied_schedules(context));
    findings
}

/// Reports that the change hides the schedules of a lower layer, and refuses to keep a copy of
/// them that is out of date.
fn check_copied_schedules(context: &GuardContext) -> Option<Finding> {
    let source = &context.subject.without_overlay.backup_source;
    let stage = context.request.stage;

    if let Some(merged) = &context.subject.incident_in_base
        && matches!(stage, Stage::Resume | Stage::Cleanup)
        && let Some(outdated) = check_inherited_schedules(merged, source)
    {
        return Some(Finding {
            level: Level::Refuse,
            ..outdated
        });
    }

    if !source.inherits_schedules() || !BackupChange::any_moves_schedule(&context.desired.changes) {
        return None;
    }
    let lower_layer = (source.release()?.other_layers.backup_files.last())
        .map_or_else(|| "the chart".to_owned(), |file| format!("`{file}`"));
    let message = format!(
        "Helm replaces a list as a whole, so the change copies all schedules from {lower_layer}: \
         later edits of them there do not reach the cluster"
    );
    Some(Finding::warn(ids::SCHEDULES_OVERRIDDEN, message))
}
