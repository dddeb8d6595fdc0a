//! Guards for schedules: colliding backup names, cron expressions that break the operator, and
//! changes to retention.
//!
//! The operator prunes backups by schedule name. An outage moves and renames the schedules at stage
//! `protect`, so pruning of their old backups stops. A planned move keeps the names and switches at
//! stage `resume`, so pruning continues.

use serde_json::Value;

use super::GuardContext;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cron::{Cron, CronError, CronHazard, find_hazard};
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::model::version::{Quirk, VersionRules};
use crate::redact::Resolved;

/// The operator truncates cluster and storage names to this length in a backup's name
/// (docs/internals/operator.md 2).
const NAME_PREFIX_LENGTH: usize = 16;

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let mut findings = check_new_backup_names(context);
    findings.extend(check_unknown_types(context));
    let schedules = context.desired.backup.schedules.iter();
    findings.extend(schedules.filter_map(|schedule| check_cron(schedule, context.subject.rules)));
    if context.request.stage == Stage::Protect {
        findings.extend(warn_pruning_stops(context));
        findings.extend(note_lifecycle_rules(context));
        findings.extend(
            moved_schedules(context).flat_map(|schedule| explain_retention(context, schedule)),
        );
    } else if context.request.action == Action::Move {
        findings.extend(warn_pruning_continues(context));
    }

    findings
}

/// Returns the schedules as they were before leeward's overlay moved them. There are none at stage
/// `protect` of a planned move, or in a key rotation.
fn moved_schedules<'a>(context: &'a GuardContext) -> impl Iterator<Item = &'a Schedule> {
    let incident = &context.desired.incident;
    let is_moving = incident.writes_to_target() && !incident.schedules.is_empty();
    context
        .subject
        .without_overlay
        .backup
        .schedules
        .iter()
        .filter(move |schedule| is_moving && context.desired.affected.contains(&schedule.storage))
}

/// Refuses to move a schedule of an unknown type, unless all schedules of its storage move to one S3
/// storage. An incremental backup needs its base there, and not every type works on a volume.
fn check_unknown_types(context: &GuardContext) -> Vec<Finding> {
    let desired = &context.desired.backup;
    let before = &context.subject.without_overlay.backup.schedules;
    // A plan renames and moves schedules, but keeps their order.
    let moves = || before.iter().zip(&desired.schedules);

    let mut findings = Vec::new();
    for (old, new) in moves().filter(|(old, new)| old.storage != new.storage) {
        let Some(name) = old.unknown_type() else {
            continue;
        };
        let is_s3 = desired
            .storages
            .get(&new.storage)
            .is_some_and(|storage| storage.kind() == "s3");
        let stay_together = moves()
            .filter(|(other, _)| other.storage == old.storage)
            .all(|(_, other)| other.storage == new.storage);
        if is_s3 && stay_together {
            continue;
        }

        let message = format!(
            "schedule `{}` has the type `{}`, which leeward does not know, so it moves only to S3, and only with all \
             schedules of `{}`",
            old.name,
            name.escape_debug(),
            old.storage
        );
        let hint = "choose a target on S3, or make the schedule take full backups first";
        findings.push(Finding::refuse(ids::SCHEDULE_TYPE_UNKNOWN, message).hint(hint));
    }
    findings
}

/// Refuses a collision of backup names only if the plan adds one.
fn check_new_backup_names(context: &GuardContext) -> Vec<Finding> {
    let before = colliding_pairs(&context.subject.without_overlay.backup);
    let after = colliding_pairs(&context.desired.backup);
    let level = if after.len() > before.len() {
        Level::Refuse
    } else {
        Level::Warn
    };

    let findings = check_backup_names(&context.desired.backup, level).into_iter();
    findings
        .map(|finding| finding.hint("give the target another name"))
        .collect()
}

/// Reports schedules whose backups get the same name, because the operator silently drops one of
/// them (docs/internals/operator.md 12.5).
pub(super) fn check_backup_names(backup: &BackupSpec, level: Level) -> Vec<Finding> {
    let finding = |(first, second): &(&Schedule, &Schedule)| {
        let message = format!(
            "schedules `{}` and `{}` run at the same time, and their storage names share the prefix `{}`: both backups get the same name, and one is lost",
            first.name,
            second.name,
            backup_name_prefix(&first.storage)
        );
        Finding::new(ids::BACKUP_NAME_SHARED, level, message)
            .hint("run one of them in another minute")
    };

    colliding_pairs(backup).iter().map(finding).collect()
}

fn colliding_pairs(backup: &BackupSpec) -> Vec<(&Schedule, &Schedule)> {
    let schedules = &backup.schedules;
    let mut pairs = Vec::new();
    for (index, first) in schedules.iter().enumerate() {
        for second in &schedules[index + 1..] {
            if backup_names_collide(first, second) {
                pairs.push((first, second));
            }
        }
    }
    pairs
}

/// Returns whether two schedules produce the same backup names, given that their clusters have the
/// same name prefix.
pub(super) fn backup_names_collide(first: &Schedule, second: &Schedule) -> bool {
    first.cron == second.cron
        && backup_name_prefix(&first.storage) == backup_name_prefix(&second.storage)
}

/// Returns the part of a cluster's or a storage's name that goes into a backup's name.
pub(super) fn backup_name_prefix(name: &str) -> String {
    name.chars().take(NAME_PREFIX_LENGTH).collect()
}

/// Warns about a cron expression that the operator cannot run. leeward never changes these
/// expressions.
pub(crate) fn check_cron(schedule: &Schedule, rules: VersionRules) -> Option<Finding> {
    let (reason, hint) = match find_hazard(&schedule.cron)? {
        CronHazard::Every if !rules.has_quirk(Quirk::PanicsOnEvery) => return None,
        CronHazard::Every => (
            "`@every` crashes the operator's reconcile: later schedules do not run and nothing is pruned, although the cluster shows ready".to_owned(),
            CronError::FieldCount.hint(),
        ),
        // The operator puts the first characters of the cron's checksum into each backup's name.
        CronHazard::ShortChecksum => (
            "its checksum is too short, which crashes the operator at the next run".to_owned(),
            "change a minute of the cron",
        ),
        CronHazard::Unreadable => {
            let error = Cron::try_parse(&schedule.cron).err()?;
            (format!("{error}, so the schedule never runs"), error.hint())
        }
    };

    let message = format!(
        "cron `{}` of schedule `{}`: {reason}",
        Resolved::new(&schedule.cron),
        schedule.name
    );
    Some(Finding::warn(ids::CRON_HAZARD, message).hint(hint))
}

/// States that retention no longer applies to the existing backups of renamed schedules.
fn warn_pruning_stops(context: &GuardContext) -> Option<Finding> {
    let names: Vec<&str> = moved_schedules(context)
        .map(|schedule| schedule.name.as_str())
        .collect();
    let storages = context.desired.affected.storages.join("`, `");
    let caveat = if context.subject.rules.has_quirk(Quirk::OrphansDataOnDelete) {
        "; deleting one while the storage is down leaves its data behind"
    } else {
        ""
    };
    let message = format!(
        "existing backups of `{}` on `{storages}` are kept, and are not pruned unless the schedule returns there{caveat}",
        names.join("`, `")
    );

    (!names.is_empty()).then(|| Finding::warn(ids::RETENTION_FROZEN, message))
}

/// Warns that a planned move prunes backups on the old storage, since the schedules keep their
/// names.
fn warn_pruning_continues(context: &GuardContext) -> Option<Finding> {
    let prunes = |schedule: &&Schedule| schedule.prunes_data();
    let names: Vec<&str> = moved_schedules(context)
        .filter(prunes)
        .map(|schedule| schedule.name.as_str())
        .collect();
    let mut storages: Vec<&str> = moved_schedules(context)
        .filter(prunes)
        .map(|schedule| schedule.storage.as_str())
        .collect();
    storages.sort_unstable();
    storages.dedup();
    let message = format!(
        "each new backup of `{}` deletes the oldest one, first those on `{}`",
        names.join("`, `"),
        storages.join("`, `")
    );

    (!names.is_empty()).then(|| Finding::warn(ids::RETENTION_CONTINUES, message))
}

/// Notes that a bucket's lifecycle rules delete backups by age, even while no new ones arrive.
fn note_lifecycle_rules(context: &GuardContext) -> Option<Finding> {
    let storages = &context.subject.without_overlay.backup.storages;
    let is_bucket = |schedule: &&Schedule| storages[&schedule.storage].kind() != "filesystem";
    let mut names: Vec<&str> = moved_schedules(context)
        .filter(is_bucket)
        .map(|schedule| schedule.storage.as_str())
        .collect();
    names.sort_unstable();
    names.dedup();
    let message = format!(
        "not checked: lifecycle rules on the bucket of `{}` would go on deleting old backups while no new ones arrive",
        names.join("`, `")
    );

    (!names.is_empty()).then(|| Finding::note(ids::BUCKET_LIFECYCLE, message))
}

/// Explains retention settings of a moved schedule that may not do what the user expects.
fn explain_retention(context: &GuardContext, schedule: &Schedule) -> Vec<Finding> {
    let rules = context.subject.rules;
    let has_retention = schedule.value.get("retention").is_some();
    let has_keep = schedule.value.get("keep").is_some();
    let wants_to_keep_data = schedule.value["retention"]["deleteFromStorage"] == Value::Bool(false);
    let supports_retention = rules.crd_has_field("retention");
    let name = &schedule.name;

    let mut messages = Vec::new();
    if has_keep && has_retention {
        messages.push(format!(
            "schedule `{name}` has both `keep` and `retention`: the operator uses `retention`"
        ));
    } else if has_keep && supports_retention {
        messages.push(format!(
            "`keep` of schedule `{name}` becomes `retention`, which also deletes old backups from \
             the storage"
        ));
    }

    if has_retention && !supports_retention {
        messages.push(format!(
            "`retention` of schedule `{name}` has no effect: operator {} only knows `keep`",
            rules.operator
        ));
    }

    if wants_to_keep_data && rules.honours_field("deleteFromStorage") {
        messages.push(format!(
            "schedule `{name}` has `deleteFromStorage: false`: pruned backups stay in the bucket, \
             but lose their Backup object"
        ));
    } else if wants_to_keep_data && supports_retention {
        messages.push(format!(
            "`deleteFromStorage: false` of schedule `{name}` has no effect with crVersion {}: \
             pruning deletes the data",
            rules.cr_version
        ));
    }

    messages
        .into_iter()
        .map(|message| Finding::note(ids::RETENTION_MEANING, message))
        .collect()
}
