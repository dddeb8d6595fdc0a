//! The input of the risk clock: backup settings from Git, Backup objects from the cluster, and
//! bucket rules from the user.
//!
//! The risk clock estimates how much data would be lost now, and how much time is left to act.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::integrity::CheckedBackups;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::binlog::BinlogExpiry;
use crate::model::cron::{Cron, Timetable};
use crate::model::observed::BackupObject;

/// Everything needed to compute a [`RiskClock`](super::RiskClock).
#[derive(Debug, Clone)]
pub struct ClockFacts<'a> {
    /// The current time.
    pub now: Timestamp,
    /// `spec.backup` from the live cluster if it was read, otherwise from Git.
    pub backup: &'a BackupSpec,
    /// How long the nodes keep binlogs.
    pub binlog_expiry: BinlogExpiry,
    /// The names of the storages that are known to have failed.
    pub failed_storages: &'a [String],
    /// The bucket's lifecycle and object lock rules.
    pub bucket_rules: BucketRules,
    /// The schedules that a recovery has replaced.
    pub replaced_schedules: Vec<ReplacedSchedule>,
    /// Whether `spec.pause` is set in Git.
    pub is_paused: bool,
    /// The live state, or `None` if the cluster was not read.
    pub live: Option<LiveBackupState<'a>>,
    /// The results for the Backups that were checked in their buckets.
    pub checked_backups: CheckedBackups,
    /// Whether reading the cluster was attempted and failed.
    pub read_failed: bool,
}

/// The age-based rules of a bucket, as stated by the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BucketRules {
    /// The number of days after which a lifecycle rule deletes an object.
    pub lifecycle_days: Option<u32>,
    /// The number of days for which object lock protects an object.
    pub lock_days: Option<u32>,
}

/// A schedule that another has replaced. The runs that it missed before then still count.
#[derive(Debug, Clone)]
pub struct ReplacedSchedule {
    /// The original schedule.
    pub original: Schedule,
    /// The name of the new schedule.
    pub replacement: String,
    /// When the schedule was replaced.
    pub replaced_at: Timestamp,
}

/// The state read from the live cluster.
#[derive(Debug, Clone)]
pub struct LiveBackupState<'a> {
    /// The name of the cluster. Backups of other clusters are ignored.
    pub cluster: &'a str,
    /// The Backups of its namespace, in any order.
    pub backups: &'a [BackupObject],
    /// The start time by schedule name, for schedules whose Backups do not show it.
    pub schedule_starts: BTreeMap<String, Timestamp>,
    /// Whether the cluster is paused, in which case the operator makes no backups.
    pub is_paused: bool,
}

impl<'a> ClockFacts<'a> {
    /// Creates the input from Git alone, without live state.
    pub fn from_git(now: Timestamp, backup: &'a BackupSpec, binlog_expiry: BinlogExpiry) -> Self {
        Self {
            now,
            backup,
            binlog_expiry,
            failed_storages: &[],
            bucket_rules: BucketRules::default(),
            replaced_schedules: Vec::new(),
            is_paused: false,
            live: None,
            checked_backups: CheckedBackups::default(),
            read_failed: false,
        }
    }

    /// Returns whether the cluster is paused. The live state takes precedence over Git.
    pub(super) fn is_paused(&self) -> bool {
        self.live
            .as_ref()
            .map_or(self.is_paused, |live| live.is_paused)
    }

    /// Returns the cluster's Backups, or `None` if the cluster was not read.
    pub(super) fn backups(
        &self,
    ) -> Option<impl Iterator<Item = &'a BackupObject> + Clone + use<'a>> {
        let live = self.live.as_ref()?;
        let backups = live.backups;
        let cluster = live.cluster;
        Some(
            backups
                .iter()
                .filter(move |backup| backup.cluster == cluster),
        )
    }

    /// Returns the sorted names of the Backups that are being deleted.
    pub(super) fn terminating_backups(&self) -> Vec<String> {
        let terminating = self
            .backups()
            .into_iter()
            .flatten()
            .filter(|backup| backup.meta.deletion_requested_at.is_some());
        let mut names: Vec<String> = terminating.map(|backup| backup.meta.name.clone()).collect();
        names.sort();
        names
    }
}

/// Returns the expression of a schedule in the time zone of the operator.
pub(super) fn infer_cron(facts: &ClockFacts<'_>, schedule: &Schedule) -> Option<Cron> {
    let backups = facts.backups().into_iter().flatten();
    Timetable::infer(schedule, facts.backup, backups).map(|timetable| timetable.cron)
}
