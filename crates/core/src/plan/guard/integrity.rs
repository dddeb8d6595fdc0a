//! Guards that a stage does not rely on a backup that cannot be restored.
//!
//! [`Restorability`] decides what damage is. Known damage refuses the stage, and a check that was
//! not possible is a warning.

use super::GuardContext;
use crate::integrity::{CheckedBackup, Continuity, Restorability, RestoreVersions};
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::plan::failback_proof::proof_command;
use crate::plan::hints::test_backup_command;
use crate::plan::request::BackupProof;
use crate::suggestion::{Arguments, Flag, Hint, placeholder};

pub(in crate::plan) fn check(context: &GuardContext) -> Vec<Finding> {
    match context.request.stage {
        Stage::Protect => Vec::new(),
        Stage::Resume | Stage::Failback => check_proof(context).into_iter().collect(),
        Stage::Cleanup => {
            let mut findings = check_remaining_backups(context);
            findings.extend(warn_unclosed_gap(context));
            findings
        }
    }
}

/// Warns that a restore would ignore the binlogs whose collection the incident pauses or moves.
pub(super) fn check_replay(context: &GuardContext) -> Option<Finding> {
    let subject = context.subject;
    // Skip this guard if a backup's binlogs were inspected. That inspection has asked the running
    // operator for its version.
    let is_inspected = subject
        .inspected_backups
        .iter()
        .any(|backup| !backup.restorability.binlogs.is_empty());
    if is_inspected
        || !(subject.without_overlay.backup.pitr.enabled || context.desired.backup.pitr.enabled)
    {
        return None;
    }

    let message = match RestoreVersions::from_rules(subject.rules).replay_restriction()? {
        // An inconclusive result matters only at stage `resume`, whose purpose is point-in-time
        // recovery.
        Continuity::NotChecked(_) if context.request.stage != Stage::Resume => return None,
        Continuity::NotChecked(unchecked) => unchecked.message,
        state => format!("the binlogs {state}"),
    };
    Some(Finding::warn(ids::BINLOGS_UNUSABLE, message))
}

/// Checks the backup that allows stage `resume` or `failback`.
fn check_proof(context: &GuardContext) -> Option<Finding> {
    let subject = context.subject;
    // Without a backup, the stage either needs none or is refused already.
    let name = context.desired.incident.confirmed_backup.as_ref()?;
    // The failback of a planned move needs no proof before stage `resume`, because the schedules
    // are still on the original storage.
    let merged = subject.incident_in_base.as_ref()?;
    let changes_nothing = context.request.stage == Stage::Failback
        && (merged.action, merged.stage) == (Action::Move, Stage::Protect);
    if changes_nothing || matches!(subject.proof, BackupProof::Refuted { .. }) {
        return None;
    }

    let mut inspected = subject.inspected_backups.iter();
    let Some(backup) = inspected.find(|backup| backup.name == *name) else {
        let message = format!("whether Backup `{name}` can be restored was not checked");
        return Some(Finding::warn(ids::INTEGRITY_NOT_CHECKED, message).hint(access_hint()));
    };

    find_defect(backup)
        .map(|defect| defect.hint(new_backup_hint(context)))
        .or_else(|| warn_unchecked(backup))
}

/// Checks that the cluster can still be restored after a cleanup. Only storages without Backups are
/// removed, but they may hold binlogs, or the data of Backups whose objects were deleted.
fn check_remaining_backups(context: &GuardContext) -> Vec<Finding> {
    let backups = &context.subject.inspected_backups;
    let removed: Vec<&str> = context
        .subject
        .current
        .backup
        .storages
        .keys()
        .filter(|name| !context.desired.backup.storages.contains_key(*name))
        .map(String::as_str)
        .collect();

    let Some(newest) = backups.first() else {
        let message = format!(
            "no successful Backup is known on the remaining storages, so `{}` may hold the only data to restore",
            removed.join("`, `")
        );
        let warning =
            Finding::warn(ids::INTEGRITY_NOT_CHECKED, message).hint(new_backup_hint(context));
        return Vec::from_iter((!removed.is_empty()).then_some(warning));
    };

    let mut findings = Vec::new();
    let mut usable = newest;
    if let Some(defect) = find_defect(newest) {
        let defect = defect.hint(new_backup_hint(context));
        // An older backup takes the place of the newest one only if it has passed every check.
        let is_verified = |backup: &&CheckedBackup| has_passed(&backup.restorability);
        let Some(older) = backups.iter().find(is_verified) else {
            return vec![defect];
        };

        usable = older;
        findings.push(Finding {
            level: Level::Warn,
            ..defect
        });
    }

    if !removed.is_empty() {
        let needed_binlogs = refuse_removing_binlogs(usable, &removed)
            .map(|refusal| refusal.hint(new_backup_hint(context)));
        findings.extend(
            needed_binlogs
                .or_else(|| warn_unchecked(usable))
                .or_else(|| warn_missing_binlogs(usable)),
        );
    }
    findings.extend(warn_stopped_collector(usable));
    findings
}

fn warn_stopped_collector(backup: &CheckedBackup) -> Option<Finding> {
    let binlogs = backup.restorability.active_binlogs()?;
    let message = binlogs.describe_stopped_collector()?;
    Some(
        Finding::warn(ids::COLLECTOR_STOPPED, message).hint("read the log of the binlog collector"),
    )
}

/// Warns about a possible gap in the binlogs that no backup is known to have closed. The cleanup
/// removes the incident's record of that gap, so this is the last chance to show it.
fn warn_unclosed_gap(context: &GuardContext) -> Option<Finding> {
    let subject = context.subject;
    let merged = subject.incident_in_base.as_ref()?;
    let mut inspected = subject.inspected_backups.iter();
    if !merged.needs_full_backup || inspected.any(|backup| has_passed(&backup.restorability)) {
        return None;
    }

    let message = "binlogs may have expired during the incident, and no backup is known to have closed that gap";
    Some(Finding::warn(ids::BINLOGS_EXPIRED, message).hint(new_backup_hint(context)))
}

fn has_passed(restorability: &Restorability) -> bool {
    restorability.is_complete()
        && !restorability.needs_replacement()
        && restorability.binlogs_needing_upgrade().is_none()
        && restorability.unchecked().is_none()
}

/// Refuses to remove the storage whose binlogs take a backup further than any others.
fn refuse_removing_binlogs(backup: &CheckedBackup, removed: &[&str]) -> Option<Finding> {
    let storage = &backup.restorability.pitr_source().ok()?.storage;
    let message = format!(
        "storage `{storage}` would be removed, but a point-in-time recovery of Backup `{}` needs its binlogs",
        backup.name
    );
    removed
        .contains(&storage.as_str())
        .then(|| Finding::refuse(ids::BINLOGS_NEEDED, message))
}

/// Warns if point-in-time recovery is on, but no binlogs are known to continue the backup yet.
fn warn_missing_binlogs(backup: &CheckedBackup) -> Option<Finding> {
    backup.restorability.active_binlogs()?;
    let reason = backup.restorability.pitr_source().err()?;
    let message = format!(
        "a point-in-time recovery of Backup `{}` may need the storages that are removed: {reason}",
        backup.name
    );
    Some(Finding::warn(ids::INTEGRITY_NOT_CHECKED, message))
}

fn find_defect(backup: &CheckedBackup) -> Option<Finding> {
    let name = &backup.name;
    if let Some(damage) = backup.restorability.damage() {
        let message = format!("Backup `{name}` cannot be restored: {damage}");
        return Some(Finding::refuse(ids::BACKUP_DAMAGED, message));
    }

    let reason = backup.restorability.binlog_break()?;
    let message = format!("Backup `{name}` cannot be restored up to the present: {reason}");
    Some(Finding::refuse(ids::BINLOG_GAP, message))
}

fn warn_unchecked(backup: &CheckedBackup) -> Option<Finding> {
    let restorability = &backup.restorability;
    let name = &backup.name;
    if let Some(binlogs) = restorability.binlogs_needing_upgrade()
        && restorability.is_complete()
    {
        return Some(Finding::warn(ids::BINLOGS_UNUSABLE, binlogs.describe()));
    }
    let Some(unchecked) = restorability.unchecked() else {
        let message = format!("Backup `{name}` was still uploading when it was checked");
        return (!restorability.is_complete())
            .then(|| Finding::warn(ids::INTEGRITY_NOT_CHECKED, message));
    };

    let question = if restorability.is_complete() {
        format!("the binlogs continue Backup `{name}`")
    } else {
        format!("Backup `{name}` can be restored")
    };
    let message = format!("whether {question} was not checked: {}", unchecked.message);
    Some(Finding::warn(ids::INTEGRITY_NOT_CHECKED, message).optional_hint(unchecked.hint.clone()))
}

/// Returns the flags with which leeward finds a Backup and the keys of its storage.
fn access_hint() -> Hint {
    Hint::Flags(
        Arguments::new()
            .flag(Flag::CONTEXT, placeholder("NAME"))
            .switch(Flag::READ_SECRETS),
    )
}

/// Returns the step that replaces a defective backup.
fn new_backup_hint(context: &GuardContext) -> Hint {
    let subject = context.subject;
    match (&subject.incident_in_base, context.request.stage) {
        (Some(merged), Stage::Failback) => proof_command(subject, merged).into(),
        (Some(merged), _) => test_backup_command(&merged.id, &merged.cluster).into(),
        // `verify` takes a backup only for an incident.
        (None, _) => {
            "create a PerconaXtraDBClusterBackup, or wait for the next scheduled one".into()
        }
    }
}
