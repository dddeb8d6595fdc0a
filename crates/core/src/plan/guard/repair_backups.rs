//! Guards for the Backups of a repaired storage. Each has a copy of the storage's settings in its
//! status, which restores and deletions use (docs/internals/operator.md 5).

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::GuardContext;
use super::context::changed_storages;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::setting::Setting;
use crate::suggestion::{ArgumentValue, Flag, Subcommand, SuggestedCommand, placeholder};

/// A storage whose recorded settings the repair changes.
struct RepairedStorage<'a> {
    storage: &'a Storage,
    fields: Vec<Setting>,
    /// Its successful Backups, or `None` if they were not read.
    backups: Option<Vec<&'a BackupObject>>,
}

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let repaired = find_repaired_storages(context);
    let mut findings = warn_about_old_settings(context, &repaired);
    if context.request.stage == Stage::Cleanup {
        findings.extend(warn_if_unproven(context, &repaired));
    }
    findings
}

fn find_repaired_storages<'a>(context: &'a GuardContext) -> Vec<RepairedStorage<'a>> {
    let subject = context.subject;
    // At a cleanup, the overlay has already made the change.
    let changes: Vec<(&Storage, &Storage)> = if context.request.stage == Stage::Cleanup {
        let original = subject.without_overlay.backup.storages.values();
        original
            .filter_map(|before| Some((before, subject.current.backup.storages.get(&before.name)?)))
            .collect()
    } else {
        changed_storages(context).collect()
    };

    let describe = |(before, after): (&Storage, &'a Storage)| {
        let is_successful = |backup: &&BackupObject| {
            backup.storage == after.name && backup.state == BackupState::Succeeded
        };
        RepairedStorage {
            storage: after,
            fields: Setting::all()
                .filter(|field| field.definition().is_read_from_backup)
                .filter(|field| field.value_in(before) != field.value_in(after))
                .collect(),
            backups: (subject.repair.backups.as_ref())
                .map(|backups| backups.iter().filter(is_successful).collect()),
        }
    };
    changes
        .into_iter()
        .map(describe)
        .filter(|repaired| !repaired.fields.is_empty())
        .collect()
}

impl RepairedStorage<'_> {
    fn has_new_settings(&self, context: &GuardContext, backup: &BackupObject) -> bool {
        let recorded = backup.recorded_storage(&context.subject.without_overlay.backup);
        self.fields
            .iter()
            .all(|field| field.value_in(&recorded) == field.value_in(self.storage))
    }

    fn has_schedule(&self, context: &GuardContext) -> bool {
        context
            .subject
            .current
            .backup
            .schedules_on(&self.storage.name)
            .next()
            .is_some()
    }
}

fn warn_about_old_settings(context: &GuardContext, repaired: &[RepairedStorage]) -> Vec<Finding> {
    // Storages with the same new values share a finding.
    let mut by_patch: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for entry in repaired {
        let may_have_old_backups = match &entry.backups {
            Some(backups) => backups
                .iter()
                .any(|backup| !entry.has_new_settings(context, backup)),
            None => entry.has_schedule(context),
        };
        if may_have_old_backups {
            let s3 = &entry.storage.value["s3"];
            let fields: Map<String, Value> = (entry.fields.iter())
                .map(|field| (field.key().to_owned(), s3[field.key()].clone()))
                .collect();
            let patch = json!({"status": {"s3": fields}}).to_string();
            by_patch.entry(patch).or_default().push(&entry.storage.name);
        }
    }

    let subject = context.subject;
    let to_finding = |(patch, names): (String, Vec<&str>)| {
        let message = format!(
            "existing Backups on `{}` keep the old settings in their status, and restores and deletions use those: once a backup has succeeded with the new ones, update each older Backup",
            names.join("`, `")
        );
        // Always include `--context`, because another site may have a Backup of the same name.
        let command = SuggestedCommand::kubectl("patch")
            .operand("pxc-backup")
            .operand(placeholder("BACKUP"))
            .flag(
                "--context",
                ArgumentValue::known_or(subject.repair.context.as_ref(), "NAME"),
            )
            .flag(
                "-n",
                ArgumentValue::known_or(subject.current.id.namespace.as_ref(), "NAMESPACE"),
            )
            .flag("--subresource", "status")
            .flag("--type", "merge")
            .flag("-p", patch);
        Finding::warn(ids::BACKUPS_KEEP_SETTINGS, message).hint(command)
    };
    by_patch.into_iter().map(to_finding).collect()
}

/// Warns if the Backups were read, and none has succeeded with the new settings.
fn warn_if_unproven(context: &GuardContext, repaired: &[RepairedStorage]) -> Option<Finding> {
    let is_unproven = |entry: &&RepairedStorage| {
        let lacks_success = |backups: &Vec<&BackupObject>| {
            !backups
                .iter()
                .any(|backup| entry.has_new_settings(context, backup))
        };
        entry.has_schedule(context) && entry.backups.as_ref().is_some_and(lacks_success)
    };
    let message = format!(
        "no Backup on `{}` has succeeded with the new settings, and a cleanup makes them permanent",
        repaired.iter().find(is_unproven)?.storage.name
    );
    let verify = SuggestedCommand::leeward(Subcommand::Verify)
        .flag(Flag::CLUSTER, &context.subject.current.id)
        .optional_flag(Flag::CONTEXT, context.subject.repair.context.as_ref())
        .switch(Flag::TEST_BACKUP);
    Some(Finding::warn(ids::REPAIR_UNPROVEN, message).hint(verify))
}
