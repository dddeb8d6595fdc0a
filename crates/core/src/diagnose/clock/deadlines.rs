//! Calculates when the backups and binlogs that a restore needs may expire.
//!
//! Each deadline is a lower bound: expiry often runs late, and does not run at all while a storage
//! is down.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::facts::ClockFacts;
use super::restore_points::{RestorePoint, SuccessfulBackup};
use crate::integrity::{Restorability, expiry_after_days};
use crate::model::binlog::BinlogExpiry;

/// When the bucket's lifecycle rule deletes backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Expiries {
    /// The age in days at which the rule deletes an object.
    pub(crate) days: u32,
    /// The earliest expiry of the oldest successful backup.
    pub(crate) oldest: Option<Timestamp>,
    /// The earliest expiry of the newest successful backup.
    pub(crate) newest: Option<Timestamp>,
}

/// When the database nodes may purge binlogs that have not been uploaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BinlogClock {
    /// How long the nodes keep binlogs.
    #[serde(flatten)]
    pub(crate) expiry: BinlogExpiry,
    /// The earliest time at which a binlog written after the newest restore point may be purged.
    pub(crate) safe_until: Option<Timestamp>,
}

/// The deadline for acting before data is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ActBefore {
    /// The time of the deadline.
    pub(crate) at: Timestamp,
    /// The data that is lost then.
    pub(crate) reason: FirstLoss,
    /// Whether the deadline has passed.
    pub(crate) is_past: bool,
}

/// The data that expires first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FirstLoss {
    /// Nodes purge binlogs that were not collected: changes between the newest restorable point and
    /// the next full backup.
    BinlogsPurged,
    /// A lifecycle rule deletes the newest good backup, or the binlogs that follow it.
    NewestExpires,
}

/// Returns when `backups` (oldest first) expire, or `None` if no lifecycle rule is known.
pub(super) fn backup_expiries(
    facts: &ClockFacts<'_>,
    backups: &[SuccessfulBackup],
) -> Option<Expiries> {
    let days = facts.bucket_rules.lifecycle_days?;
    let expiry = |backup: &SuccessfulBackup| earliest_expiry(facts, days, backup.started_at);
    Some(Expiries {
        days,
        oldest: backups.first().and_then(expiry),
        newest: backups.last().and_then(expiry),
    })
}

/// Returns the earliest expiry of an object. Object lock can delay it.
fn earliest_expiry(facts: &ClockFacts<'_>, days: u32, written: Timestamp) -> Option<Timestamp> {
    let by_rule = expiry_after_days(days, written)?;
    let lock_duration = facts
        .bucket_rules
        .lock_days
        .map(|days| SignedDuration::from_hours(24 * i64::from(days)));
    let by_lock = lock_duration.and_then(|lock_duration| written.checked_add(lock_duration).ok());

    Some(by_lock.map_or(by_rule, |by_lock| by_lock.max(by_rule)))
}

/// Returns when binlogs may be purged, or `None` if no binlog storage is configured.
pub(super) fn binlog_clock(
    facts: &ClockFacts<'_>,
    restore_point: Option<&RestorePoint>,
) -> Option<BinlogClock> {
    // Without a binlog storage, no binlogs are waiting to be uploaded.
    facts.backup.pitr.storage.as_ref()?;

    let expiry = facts.binlog_expiry;
    let retention = expiry
        .seconds
        .and_then(|seconds| i64::try_from(seconds).ok())
        .map(SignedDuration::from_secs);
    // If the binlogs after the restore point are known to be broken, as by a gap, the missing
    // transactions are already lost. There is then no deadline to report.
    let is_before_break = |point: &RestorePoint| {
        let result = facts.checked_backups.get(&point.backup);
        point.is_checked && result.and_then(Restorability::binlog_break).is_some()
    };
    let safe_until = match (restore_point, retention) {
        (Some(point), _) if is_before_break(point) => None,
        // A binlog with changes after the restore point was closed after it, so it cannot expire
        // sooner than this.
        (Some(point), Some(retention)) => point.at.checked_add(retention).ok(),
        _ => None,
    };

    Some(BinlogClock { expiry, safe_until })
}

/// Returns the earlier of the binlog purge and `expires_at`, the expiry of the newest restore point.
pub(super) fn earliest_deadline(
    now: Timestamp,
    expires_at: Option<Timestamp>,
    binlogs: Option<BinlogClock>,
) -> Option<ActBefore> {
    let purged = binlogs
        .and_then(|binlogs| binlogs.safe_until)
        .map(|time| (time, FirstLoss::BinlogsPurged));
    let expired = expires_at.map(|time| (time, FirstLoss::NewestExpires));
    let (time, reason) = [purged, expired].into_iter().flatten().min()?;

    Some(ActBefore {
        at: time,
        reason,
        is_past: time <= now,
    })
}
