//! The risk clock, shown by `diagnose` and `status`: how much data would be lost now, which
//! scheduled runs were missed, and when backups and binlogs expire.
//!
//! The result lists everything that was not checked as an unknown or an assumption.

mod caveats;
mod deadlines;
mod facts;
mod lifecycle;
mod missed;
mod restore_points;
mod versions;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::integrity::CheckedBackups;
use crate::model::backup::Schedule;
use crate::redact::serialize_resolved;
pub(crate) use caveats::{assumptions, unknowns, warnings};
pub(crate) use deadlines::{ActBefore, BinlogClock, Expiries, FirstLoss};
use facts::infer_cron;
pub use facts::{BucketRules, ClockFacts, LiveBackupState, ReplacedSchedule};
pub(crate) use missed::{BACKUP_CREATION_GRACE, MissedRuns};
pub(crate) use restore_points::{
    OverdueBinlogs, PitrCoverage, PitrState, RestorePoint, SuccessfulBackup, UnusableBackup,
};
pub use versions::compute_for_versions;

/// How much data is at risk and how much time is left to act. The field names are part of the JSON
/// output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RiskClock {
    /// When the clock was computed.
    #[serde(rename = "at")]
    pub computed_at: Timestamp,
    /// The source of the data.
    #[serde(rename = "from")]
    pub data_source: ClockFrom,
    /// The newest successful backup that is neither known to be damaged nor being deleted. Null if
    /// there is none or the cluster was not read.
    pub newest_backup: Option<SuccessfulBackup>,
    /// The oldest such backup.
    pub oldest_backup: Option<SuccessfulBackup>,
    /// If the newest backup is on a failed storage, the newest one that is not.
    #[serde(rename = "newest_elsewhere")]
    pub newest_on_working_storage: Option<SuccessfulBackup>,
    /// The newest successful backup, if a new full backup is needed in its place.
    #[serde(default)]
    pub unusable_backup: Option<UnusableBackup>,
    /// Set if the collector has stopped, or no binlog reaches the newest backup although an upload
    /// was due.
    #[serde(default)]
    pub overdue_binlogs: Option<OverdueBinlogs>,
    /// The results for the backups that were checked in their buckets, newest first. Empty without
    /// keys.
    #[serde(default)]
    pub checked_backups: CheckedBackups,
    /// Point-in-time recovery.
    pub point_in_time: PitrCoverage,
    /// Present if the cluster's versions prevent point-in-time recovery, or may do so: the reason and
    /// the remedy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_obstacle: Option<String>,
    /// The newest point that a restore could reach.
    #[serde(rename = "restorable")]
    pub restore_point: Option<RestorePoint>,
    /// If `restorable` needs a failed storage, the newest restore point that does not.
    #[serde(rename = "restorable_without_failed")]
    pub restore_point_on_working_storage: Option<RestorePoint>,
    /// The seconds since the newest restore point. Changes in this period would be lost.
    pub at_risk_seconds: Option<i64>,
    /// The schedules in the order of `spec.backup`, followed by replaced schedules that missed
    /// runs.
    pub schedules: Vec<ScheduleClock>,
    /// The names of backups that are being deleted.
    pub being_deleted: Vec<String>,
    /// When the bucket's lifecycle rule deletes backups.
    pub lifecycle: Option<Expiries>,
    /// When the database nodes may purge binlogs. Null if no binlog storage is configured.
    pub binlogs: Option<BinlogClock>,
    /// The earliest known deadline.
    pub act_before: Option<ActBefore>,
    /// Settings that prevent scheduled backups or crash the operator.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// Questions that the available data cannot answer.
    #[serde(rename = "unknown")]
    pub open_questions: Vec<String>,
    /// Assumptions that were not checked.
    pub assumptions: Vec<String>,
}

/// The source of the data in a risk clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClockFrom {
    /// Only `spec.backup` in Git.
    Git,
    /// The cluster and its Backups.
    Cluster,
}

/// The status of one backup schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleClock {
    /// Its name.
    pub(crate) name: String,
    /// Its storage.
    pub(crate) storage: String,
    /// Its cron.
    #[serde(serialize_with = "serialize_resolved")]
    pub(crate) cron: String,
    /// The next due time. Null if the cron is invalid or never due, the cluster is paused, or the
    /// schedule was replaced.
    #[serde(rename = "next")]
    pub(crate) next_run_at: Option<Timestamp>,
    /// When its newest successful backup completed.
    #[serde(rename = "last_good")]
    pub(crate) last_success_at: Option<Timestamp>,
    /// The runs missed since then. Null if unknown.
    #[serde(rename = "missed")]
    pub(crate) missed_runs: Option<MissedRuns>,
    /// How many successful backups retention keeps. Null means all.
    #[serde(rename = "keeps")]
    pub(crate) retention_count: Option<u64>,
    /// Whether retention deletes the data with the Backup.
    pub(crate) deletes_data: bool,
    /// The backup that retention deletes after the next successful run.
    #[serde(rename = "evicts")]
    pub(crate) next_pruned_backup: Option<String>,
}

/// Computes the risk clock.
pub fn compute(facts: &ClockFacts<'_>) -> RiskClock {
    // Retention and schedules count a damaged backup like any other.
    let backups = restore_points::successful_backups(facts);
    let mut good_backups = backups.clone();
    good_backups.retain(|backup| !facts.checked_backups.is_damaged(&backup.name));
    let (restore_point, restore_point_on_working_storage) =
        restore_points::newest_restore_points(facts);
    let lifecycle = deadlines::backup_expiries(facts, &good_backups);
    let binlogs = deadlines::binlog_clock(facts, restore_point.as_ref());
    let schedules = facts
        .backup
        .schedules
        .iter()
        .map(|schedule| schedule_clock(facts, schedule, &backups));
    let replaced = facts
        .replaced_schedules
        .iter()
        .filter_map(|replaced| replaced_schedule_clock(facts, replaced, &backups));
    let age_in_seconds = |point: &RestorePoint| {
        facts
            .now
            .duration_since(point.at)
            .max(SignedDuration::ZERO)
            .as_secs()
    };

    RiskClock {
        computed_at: facts.now,
        data_source: if facts.live.is_some() {
            ClockFrom::Cluster
        } else {
            ClockFrom::Git
        },
        newest_backup: good_backups.last().cloned(),
        oldest_backup: good_backups.first().cloned(),
        newest_on_working_storage: restore_points::newest_on_working_storage(facts, &good_backups),
        unusable_backup: restore_points::unusable_backup(facts),
        overdue_binlogs: good_backups
            .last()
            .and_then(|newest| restore_points::overdue_binlogs(facts, newest)),
        checked_backups: facts.checked_backups.clone(),
        point_in_time: restore_points::pitr_coverage(facts),
        version_obstacle: restore_points::find_checked_obstacle(facts),
        at_risk_seconds: restore_point.as_ref().map(age_in_seconds),
        restore_point,
        restore_point_on_working_storage,
        schedules: schedules.chain(replaced).collect(),
        being_deleted: facts.terminating_backups(),
        lifecycle,
        binlogs,
        act_before: deadlines::earliest_deadline(
            facts.now,
            lifecycle.and_then(|expiries| expiries.newest),
            binlogs,
        ),
        warnings: warnings(facts),
        open_questions: unknowns(facts),
        assumptions: assumptions(facts),
    }
}

fn schedule_clock(
    facts: &ClockFacts<'_>,
    schedule: &Schedule,
    backups: &[SuccessfulBackup],
) -> ScheduleClock {
    let cron = infer_cron(facts, schedule);
    let own_backups: Vec<&SuccessfulBackup> = backups
        .iter()
        .filter(|backup| backup.schedule.as_ref() == Some(&schedule.name))
        .collect();
    let (retention_count, deletes_data) = schedule.retention();
    let next_run_at = match &cron {
        Some(cron) if !facts.is_paused() => cron.runs_after(facts.now).next(),
        _ => None,
    };

    ScheduleClock {
        name: schedule.name.clone(),
        storage: schedule.storage.clone(),
        cron: schedule.cron.clone(),
        next_run_at,
        last_success_at: own_backups.last().map(|backup| backup.completed_at),
        missed_runs: cron
            .as_ref()
            .and_then(|cron| missed::count_missed_runs(facts, schedule, cron, facts.now)),
        retention_count,
        deletes_data,
        next_pruned_backup: next_pruned_backup(retention_count, &own_backups),
    }
}

/// Returns the backup that retention deletes after one more successful run. `backups` is sorted
/// oldest first.
///
/// Retention counts only successful backups, so an outage alone deletes nothing
/// (docs/internals/operator.md 0).
fn next_pruned_backup(
    retention_count: Option<u64>,
    backups: &[&SuccessfulBackup],
) -> Option<String> {
    // Without a count, retention keeps everything.
    let retention_count = retention_count?;
    if (backups.len() as u64) < retention_count {
        return None;
    }
    backups.first().map(|oldest| oldest.name.clone())
}

/// Returns the status of a replaced schedule if it missed runs and its replacement has not yet made
/// a backup.
fn replaced_schedule_clock(
    facts: &ClockFacts<'_>,
    replaced: &ReplacedSchedule,
    backups: &[SuccessfulBackup],
) -> Option<ScheduleClock> {
    let original = &replaced.original;
    let cron = infer_cron(facts, original)?;
    let missed = missed::count_missed_runs(facts, original, &cron, replaced.replaced_at)?;
    let replacement_succeeded = backups
        .iter()
        .any(|backup| backup.schedule.as_ref() == Some(&replaced.replacement));
    if missed.count() == 0 || replacement_succeeded {
        return None;
    }

    Some(ScheduleClock {
        missed_runs: Some(missed),
        next_run_at: None,
        retention_count: None,
        deletes_data: false,
        next_pruned_backup: None,
        ..schedule_clock(facts, original, backups)
    })
}

#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;
