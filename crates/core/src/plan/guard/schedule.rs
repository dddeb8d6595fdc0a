//! Guards on schedules: lost runs, frozen retention, expressions that the operator does not survive.

use serde_json::Value;

use super::Context;
use crate::model::backup::{Backup, Schedule};
use crate::model::cron::{Hazard, hazard};
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Stage};
use crate::model::version::{Quirk, Rules};

/// The characters of a name of a cluster or a storage that the operator puts into a backup's name (docs/operator.md 2).
const NAME_PART: usize = 16;

/// Returns what is wrong with schedules.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let mut findings = name_pairs(context);
    let crons = context.desired.backup.schedules.iter();
    findings.extend(crons.filter_map(|schedule| of_cron(schedule, context.subject.rules)));
    if context.request.stage == Stage::Protect {
        findings.extend(frozen(context));
        findings.extend(bucket_rules(context));
        findings.extend(moved(context).flat_map(|schedule| of_retention(context, schedule)));
    } else if context.request.action == Action::Move {
        findings.extend(pruned(context));
    }
    findings
}

/// Returns the schedules as they were before they moved.
fn moved<'a>(context: &'a Context) -> impl Iterator<Item = &'a Schedule> {
    let moves = |schedule: &&Schedule| context.desired.affected.covers(&schedule.storage);
    let incident = &context.desired.incident;
    let is_moving = incident.has_moved() && !incident.schedules.is_empty();
    context.subject.bare.backup.schedules.iter().filter(moves).filter(move |_| is_moving)
}

/// Refuses two schedules whose backups get one name: the operator drops one run in silence (docs/operator.md 12.5).
fn name_pairs(context: &Context) -> Vec<Finding> {
    let before = same_named(&context.subject.bare.backup);
    let after = same_named(&context.desired.backup);
    let level = if after.len() > before.len() { Level::Refuse } else { Level::Warn };
    let finding = |(a, b): &(&Schedule, &Schedule)| {
        let fact = format!(
            "schedules `{}` and `{}` run at the same time, and their storage names share the prefix `{}`: both backups get the same name, and one is lost",
            a.name,
            b.name,
            name_part(&a.storage)
        );
        Finding::of("backup-name-shared", level, fact).hint("give the target another name")
    };
    after.iter().map(finding).collect()
}

/// Returns the pairs of schedules with one cron and one start of the storage's name.
fn same_named(backup: &Backup) -> Vec<(&Schedule, &Schedule)> {
    let schedules = &backup.schedules;
    let same = |a: &Schedule, b: &Schedule| a.cron == b.cron && name_part(&a.storage) == name_part(&b.storage);
    let pairs = schedules.iter().enumerate().flat_map(|(index, a)| schedules[index + 1..].iter().map(move |b| (a, b)));
    pairs.filter(|(a, b)| same(a, b)).collect()
}

/// Returns the part of a cluster's or a storage's name that goes into a backup's name.
pub(in crate::plan) fn name_part(name: &str) -> String {
    name.chars().take(NAME_PART).collect()
}

/// Warns about an expression that the operator does not survive; leeward changes none.
fn of_cron(schedule: &Schedule, rules: Rules) -> Option<Finding> {
    let why = match hazard(&schedule.cron)? {
        Hazard::Every if !rules.has(Quirk::PanicsOnEvery) => return None,
        Hazard::Every => {
            "`@every` crashes the operator's reconcile: later schedules do not run and nothing is pruned, although the cluster shows ready"
        }
        Hazard::ShortChecksum => "its checksum is too short, which crashes the operator at the next run",
        Hazard::Unreadable => "the operator cannot parse it as five fields",
    };
    let fact = format!("cron `{}` of schedule `{}`: {why}", schedule.cron, schedule.name);
    Some(Finding::warn("cron-hazard", fact).hint("change a minute of the cron in the base"))
}

/// Says that backups under the old names are kept.
fn frozen(context: &Context) -> Option<Finding> {
    let names: Vec<&str> = moved(context).map(|schedule| schedule.name.as_str()).collect();
    let storages = context.desired.affected.storages.join("`, `");
    let but = if context.subject.rules.has(Quirk::LeavesData) {
        ", but not while the storage is down: their data would stay"
    } else {
        ""
    };
    let fact = format!(
        "existing backups of `{}` on `{storages}` are kept and no longer pruned: delete them by hand once you no longer need them{but}",
        names.join("`, `")
    );
    (!names.is_empty()).then(|| Finding::warn("retention-frozen", fact))
}

/// Says that retention goes on across the two storages, since the schedules keep their names.
fn pruned(context: &Context) -> Option<Finding> {
    let prunes = |schedule: &&Schedule| schedule.keeps().1;
    let names: Vec<&str> = moved(context).filter(prunes).map(|schedule| schedule.name.as_str()).collect();
    let mut storages: Vec<&str> = moved(context).filter(prunes).map(|schedule| schedule.storage.as_str()).collect();
    storages.sort_unstable();
    storages.dedup();
    let fact = format!(
        "each new backup of `{}` deletes the oldest one, first those on `{}`",
        names.join("`, `"),
        storages.join("`, `")
    );
    (!names.is_empty()).then(|| Finding::warn("retention-continues", fact))
}

/// Says what deletes old backups although the operator does not: it counts successes, a bucket's rules count days.
fn bucket_rules(context: &Context) -> Option<Finding> {
    let storages = &context.subject.bare.backup.storages;
    let is_bucket = |schedule: &&Schedule| storages[&schedule.storage].kind() != "filesystem";
    let mut names: Vec<&str> = moved(context).filter(is_bucket).map(|schedule| schedule.storage.as_str()).collect();
    names.dedup();
    let fact = format!(
        "not checked: lifecycle rules on the bucket of `{}` would go on deleting old backups while no new ones arrive",
        names.join("`, `")
    );
    (!names.is_empty()).then(|| Finding::note("bucket-lifecycle", fact))
}

/// Says what retention of one moved schedule means.
fn of_retention(context: &Context, schedule: &Schedule) -> Vec<Finding> {
    let rules = context.subject.rules;
    let retention = schedule.value.get("retention");
    let keep = schedule.value.get("keep");
    let deletes = retention.and_then(|retention| retention.get("deleteFromStorage")).and_then(Value::as_bool);
    let name = &schedule.name;
    let facts = [
        (
            keep.is_some() && retention.is_none() && rules.knows("retention"),
            format!("`keep` of schedule `{name}` becomes `retention`, which also deletes old backups from the storage"),
        ),
        (
            keep.is_some() && retention.is_some(),
            format!("schedule `{name}` has both `keep` and `retention`: the operator uses `retention`"),
        ),
        (
            retention.is_some() && !rules.knows("retention"),
            format!("`retention` of schedule `{name}` has no effect: operator {} only knows `keep`", rules.operator),
        ),
        (
            deletes == Some(false) && rules.honours("deleteFromStorage"),
            format!(
                "schedule `{name}` has `deleteFromStorage: false`: pruned backups stay in the bucket, but lose their Backup object"
            ),
        ),
        (
            deletes == Some(false) && rules.knows("retention") && !rules.honours("deleteFromStorage"),
            format!(
                "`deleteFromStorage: false` of schedule `{name}` has no effect with crVersion {}: pruning deletes the data",
                rules.cr
            ),
        ),
    ];
    facts.into_iter().filter(|(holds, _)| *holds).map(|(_, fact)| Finding::note("retention-meaning", fact)).collect()
}
