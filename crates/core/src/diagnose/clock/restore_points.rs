//! Finds the points in time that a cluster can be restored to.
//!
//! A restore point is the end of a successful full backup, or a later time if binlogs follow the
//! backup without a gap. It comes from the check of the bucket, or else from the operator's report.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::facts::ClockFacts;
use crate::integrity::{BinlogCheck, Restorability};
use crate::model::observed::{BackupObject, BackupState};

/// A backup that succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Good")]
pub struct SuccessfulBackup {
    /// The name of the Backup.
    pub(crate) name: String,
    /// The schedule that made it.
    pub(crate) schedule: Option<String>,
    /// Its storage.
    pub(crate) storage: String,
    /// When the backup completed.
    #[serde(rename = "at")]
    pub(crate) completed_at: Timestamp,
    /// When the backup started. Lifecycle expiry is calculated from this time.
    #[serde(skip)]
    pub(crate) started_at: Timestamp,
}

/// A point in time that the cluster can be restored to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Restorable")]
pub struct RestorePoint {
    /// The time that the restore reaches.
    pub(crate) at: Timestamp,
    /// The Backup that the restore starts from.
    pub(crate) backup: String,
    /// Whether the restore replays binlogs. If not, it stops at the end of the backup.
    #[serde(rename = "by_binlogs")]
    pub(crate) replays_binlogs: bool,
    /// A failed storage that must be available again for this restore.
    #[serde(rename = "needs")]
    pub(crate) required_failed_storage: Option<String>,
    /// Whether the backup and the binlogs were checked in their buckets. If not, the time is only
    /// the operator's report.
    #[serde(default, rename = "checked")]
    pub(crate) is_checked: bool,
}

/// A backup that is damaged, or that the binlogs do not continue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnusableBackup {
    /// The name of the Backup.
    pub(crate) name: String,
    /// What is wrong.
    #[serde(rename = "fact")]
    pub(crate) reason: String,
}

/// An upload of binlogs that was due: none reaches the newest backup, or the collector has stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OverdueBinlogs {
    /// The name of the Backup.
    pub(crate) backup: String,
    /// The storage that the collector writes to.
    pub(crate) storage: String,
    /// When the upload was due.
    pub(crate) due_at: Timestamp,
    /// The collector's last write, if it is known to have stopped. Otherwise the database may just
    /// have had no writes.
    #[serde(default)]
    pub(crate) collector_stopped_at: Option<Timestamp>,
}

/// The status of point-in-time recovery.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Pitr")]
pub struct PitrCoverage {
    /// Whether binlogs are collected.
    pub(crate) state: PitrState,
    /// The latest restorable time.
    #[serde(rename = "until")]
    pub(crate) restorable_until: Option<Timestamp>,
    /// Whether that time was checked in the buckets. If not, it is only the operator's report.
    #[serde(default, rename = "checked")]
    pub(crate) is_checked: bool,
    /// The Backup after which the binlogs have a gap.
    #[serde(rename = "backup")]
    pub(crate) backup_before_gap: Option<String>,
    /// The binlog storage, if it has failed.
    pub(crate) failed_storage: Option<String>,
}

/// Whether point-in-time recovery is on, and how far it reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum PitrState {
    Off,
    /// Enabled. The cluster was not read, so the latest restorable time is unknown.
    On,
    /// Enabled, but no Backup reports a latest restorable time.
    Unknown,
    /// The binlogs after the newest backup have a gap. Recovery is unavailable until the next full
    /// backup.
    Gap,
    #[serde(rename = "until")]
    RestorableUntil,
}

/// Returns the backups that succeeded and are not being deleted, the oldest first.
pub(super) fn successful_backups(facts: &ClockFacts<'_>) -> Vec<SuccessfulBackup> {
    let summarize = |(time, backup): (Timestamp, &BackupObject)| SuccessfulBackup {
        completed_at: time,
        started_at: backup
            .meta
            .created_at
            .map_or(time, |created| created.min(time)),
        name: backup.meta.name.clone(),
        schedule: backup.schedule.as_deref().map(str::to_owned),
        storage: backup.storage.clone(),
    };

    let mut backups: Vec<SuccessfulBackup> = succeeded_backups(facts).map(summarize).collect();
    backups.sort_by(|a, b| (a.completed_at, &a.name).cmp(&(b.completed_at, &b.name)));
    backups
}

/// If the newest backup is on a failed storage, returns the newest one that is not.
pub(super) fn newest_on_working_storage(
    facts: &ClockFacts<'_>,
    backups: &[SuccessfulBackup],
) -> Option<SuccessfulBackup> {
    let has_failed = |backup: &&SuccessfulBackup| facts.failed_storages.contains(&backup.storage);
    if !has_failed(&backups.last()?) {
        return None;
    }
    backups
        .iter()
        .rev()
        .find(|backup| !has_failed(backup))
        .cloned()
}

/// Returns the newest restore point and, if that needs a failed storage, the newest one that does
/// not.
pub(super) fn newest_restore_points(
    facts: &ClockFacts<'_>,
) -> (Option<RestorePoint>, Option<RestorePoint>) {
    let points = all_restore_points(facts);
    // On a tie, prefer a checked point, then one that needs no failed storage.
    let sort_key = |point: &&RestorePoint| {
        (
            point.at,
            point.is_checked,
            point.required_failed_storage.is_none(),
            point.replays_binlogs,
            point.backup.clone(),
        )
    };

    let newest = points.iter().max_by_key(sort_key).cloned();
    let needs_failed_storage = newest
        .as_ref()
        .is_some_and(|point| point.required_failed_storage.is_some());
    if !needs_failed_storage {
        return (newest, None);
    }

    let available = points
        .iter()
        .filter(|point| point.required_failed_storage.is_none())
        .max_by_key(sort_key);

    (newest, available.cloned())
}

fn all_restore_points(facts: &ClockFacts<'_>) -> Vec<RestorePoint> {
    let find_failed = |storage: &str| facts.failed_storages.iter().find(|name| *name == storage);
    let failed_binlog_storage = facts.backup.pitr.storage.as_deref().and_then(find_failed);

    let mut points = Vec::new();
    for (completed, backup) in undamaged_backups(facts) {
        let result = facts.checked_backups.get(&backup.meta.name);
        let checked_until = result.and_then(Restorability::restorable_until);
        let is_complete = result.is_some_and(Restorability::is_complete);
        // If the check has just found the backup complete, its storage can serve a restore even
        // though it counts as failed.
        let failed_storage = find_failed(&backup.storage).filter(|_| !is_complete);

        let end = RestorePoint {
            at: completed,
            backup: backup.meta.name.clone(),
            replays_binlogs: false,
            required_failed_storage: failed_storage.cloned(),
            is_checked: is_complete,
        };
        if let Some(time) = checked_until.filter(|time| *time > completed) {
            points.push(RestorePoint {
                at: time,
                replays_binlogs: true,
                ..end.clone()
            });
        }
        if let Some(time) = facts.checked_backups.unchecked_restorable_time(backup) {
            points.push(RestorePoint {
                at: time,
                replays_binlogs: true,
                required_failed_storage: failed_storage.or(failed_binlog_storage).cloned(),
                is_checked: false,
                ..end.clone()
            });
        }
        points.push(end);
    }

    points
}

/// Returns the newest successful backup if a new full backup is needed in its place.
pub(super) fn unusable_backup(facts: &ClockFacts<'_>) -> Option<UnusableBackup> {
    let backup = newest(succeeded_backups(facts))?;
    Some(UnusableBackup {
        name: backup.meta.name.clone(),
        reason: (facts.checked_backups).replacement_reason(backup, facts.backup)?,
    })
}

/// Returns the overdue upload, if the collector has stopped or no binlog reaches `newest`.
pub(super) fn overdue_binlogs(
    facts: &ClockFacts<'_>,
    newest: &SuccessfulBackup,
) -> Option<OverdueBinlogs> {
    let result = facts.checked_backups.get(&newest.name)?;
    let binlogs = result.active_binlogs()?;
    let since = binlogs.collector_stopped_at.unwrap_or(newest.completed_at);
    let due_at = facts.backup.pitr.upload_deadline(since);

    (result.missing_upload().is_some() && facts.now > due_at).then(|| OverdueBinlogs {
        backup: newest.name.clone(),
        storage: binlogs.storage.clone(),
        due_at,
        collector_stopped_at: binlogs.collector_stopped_at,
    })
}

/// Returns how far point-in-time recovery reaches.
pub(super) fn pitr_coverage(facts: &ClockFacts<'_>) -> PitrCoverage {
    let has_gap = |backup: &&BackupObject| {
        let reason = facts
            .checked_backups
            .replacement_reason(backup, facts.backup);
        reason.is_some()
    };
    let backup_with_gap = newest(undamaged_backups(facts))
        .filter(has_gap)
        .map(|newest| newest.meta.name.clone());
    let latest = all_restore_points(facts)
        .into_iter()
        .filter(|point| point.replays_binlogs)
        .max_by_key(|point| (point.at, point.is_checked));

    let mut is_checked = false;
    let mut restorable_until = None;
    let mut backup_before_gap = None;
    let state = if !facts.backup.pitr.enabled {
        PitrState::Off
    } else if facts.live.is_none() {
        PitrState::On
    } else if backup_with_gap.is_some() {
        backup_before_gap = backup_with_gap;
        PitrState::Gap
    } else if let Some(latest) = latest {
        restorable_until = Some(latest.at);
        is_checked = latest.is_checked;
        PitrState::RestorableUntil
    } else {
        PitrState::Unknown
    };

    let failed_storage = facts
        .failed_storages
        .iter()
        .find(|name| facts.backup.active_pitr_storage() == Some(name.as_str()));
    PitrCoverage {
        state,
        restorable_until,
        is_checked,
        backup_before_gap,
        failed_storage: failed_storage.cloned(),
    }
}

fn newest<'a>(
    backups: impl Iterator<Item = (Timestamp, &'a BackupObject)>,
) -> Option<&'a BackupObject> {
    let (_, backup) = backups.max_by_key(|(time, backup)| (*time, &backup.meta.name))?;
    Some(backup)
}

fn undamaged_backups<'a>(
    facts: &ClockFacts<'a>,
) -> impl Iterator<Item = (Timestamp, &'a BackupObject)> {
    succeeded_backups(facts)
        .filter(|(_, backup)| !facts.checked_backups.is_damaged(&backup.meta.name))
}

/// Returns the successful Backups that are not being deleted, each with its completion time.
/// The fallback is the creation time, which never makes a backup look newer than it is.
fn succeeded_backups<'a>(
    facts: &ClockFacts<'a>,
) -> impl Iterator<Item = (Timestamp, &'a BackupObject)> + use<'a> {
    let backups = facts.backups().into_iter().flatten();
    let usable = backups.filter(|backup| {
        backup.state == BackupState::Succeeded && backup.meta.deletion_requested_at.is_none()
    });
    usable.filter_map(|backup| Some((backup.ended_at()?, backup)))
}

/// Describes the versions that prevent a replay, if a check of the backups has found any.
pub(super) fn find_checked_obstacle(facts: &ClockFacts<'_>) -> Option<String> {
    facts
        .checked_backups
        .iter()
        .find_map(|(_, result)| result.binlogs_needing_upgrade())
        .map(BinlogCheck::describe)
}
