//! Finds the failures that leave no failed object behind: a schedule that creates no Backup, and
//! binlogs that stop arriving.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::schedule::{NextRun, ScheduleHistory};
use crate::integrity::{CollectorState, CollectorWrite, binlog_key_prefix, gtid_cache_key};
use crate::model::backup::{BackupSpec, PitrSpec, Storage};
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::stored_object::StoredObject;
use crate::model::symptoms::{BackupClock, MAX_ROLLOUT_TIME};

/// The name of a binlog starts with its time in seconds. Without the last four digits, it is the
/// prefix of all binlogs in a period of this length.
const SECONDS_PER_PREFIX: i64 = 10_000;

/// The facts that decide which backups and binlogs a live cluster should have produced.
pub struct ExpectedActivity<'a> {
    pub cluster: &'a ClusterState,
    /// The live settings.
    pub spec: &'a BackupSpec,
    pub backups: &'a [BackupObject],
    /// When the newest stage of an incident was merged. Runs that were missed before then are
    /// ignored, because that stage has already responded to them.
    pub merged_at: Option<Timestamp>,
    pub now: Timestamp,
}

impl<'a> ExpectedActivity<'a> {
    /// Returns the first scheduled run that has produced no backup, unless one is in progress.
    pub(crate) fn first_missed_run(&self) -> Option<NextRun<'a>> {
        let clock = BackupClock::new(self.spec, self.backups, self.now);
        let is_busy = self
            .backups
            .iter()
            .any(|backup| clock.is_in_progress(backup));
        if self.cluster.is_paused || is_busy {
            return None;
        }

        let has_backup = self.backups.iter().any(BackupObject::is_restorable);
        let created_at = self.cluster.meta.created_at.filter(|_| !has_backup);
        ScheduleHistory::new(self.spec, self.backups, self.now)
            .after(created_at.max(self.merged_at))
            .find_missed_run()
    }

    /// Returns the S3 storage that should be receiving binlogs, and the Backup that they continue.
    pub fn binlog_source(&self) -> Option<(&Storage, &BackupObject)> {
        // Expect no binlogs shortly after a merge. While the change rolls out, `verify` watches the
        // new collector.
        let is_rolling_out = self
            .merged_at
            .is_some_and(|time| self.now.duration_since(time) <= MAX_ROLLOUT_TIME);
        if self.cluster.is_paused || is_rolling_out {
            return None;
        }

        let storage = self.spec.storages.get(self.spec.active_pitr_storage()?)?;
        let newest = self
            .backups
            .iter()
            .filter(|backup| backup.is_restorable() && !backup.has_moved(self.spec))
            .max_by_key(|backup| backup.ended_at())?;
        (storage.kind() == "s3").then_some((storage, newest))
    }
}

/// The state of the uploads to a binlog folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Uploads {
    /// Binlogs arrive, or none is due.
    InOrder,
    /// The collector is [silent](CollectorState::Silent).
    Silent,
    /// Binlogs are due and do not arrive. The value describes the problem.
    Missing(String),
}

/// A part of a binlog folder that is small enough to list in every run.
pub struct UploadSample<'a> {
    pub folder: &'a str,
    pub pitr: &'a PitrSpec,
    /// When the newest backup ended.
    pub backup_ended_at: Timestamp,
    pub now: Timestamp,
}

impl UploadSample<'_> {
    /// Returns the prefixes of the GTID cache, and of the binlogs around the backup and the present.
    pub fn prefixes(&self) -> BTreeSet<String> {
        let binlogs = binlog_key_prefix(self.folder);
        [self.backup_ended_at, self.now]
            .into_iter()
            .map(|time| format!("{binlogs}{}", time.as_second() / SECONDS_PER_PREFIX))
            .chain([gtid_cache_key(self.folder)])
            .collect()
    }

    /// Judges the listed `objects`. Returns `None` if only the whole folder can show the state.
    pub fn judge(&self, objects: &[StoredObject]) -> Option<Uploads> {
        let binlogs = binlog_key_prefix(self.folder);
        let follows_backup = objects.iter().any(|object| {
            object.key.starts_with(&binlogs) && object.modified_at >= Some(self.backup_ended_at)
        });
        let last_write = CollectorWrite::find(self.folder, objects).filter(|_| follows_backup)?;
        match last_write.state_at(self.now, self.pitr) {
            CollectorState::Writing => Some(Uploads::InOrder),
            CollectorState::Silent => Some(Uploads::Silent),
            CollectorState::Stopped(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_recent_write_shows_that_the_collector_runs() {
        let at = |time: &str| {
            format!("2026-11-22T{time}:00Z")
                .parse::<Timestamp>()
                .unwrap()
        };
        let spec = BackupSpec::from_value(&json!({"pitr": {"enabled": true}})).unwrap();
        let sample = UploadSample {
            folder: "db",
            pitr: &spec.pitr,
            backup_ended_at: at("03:00"),
            now: at("10:00"),
        };

        let (binlog, cache) = ("db/binlog_1_a", "db/gtid-binlog-cache.json");
        for (writes, expected) in [
            (vec![(binlog, "09:59")], Some(Uploads::InOrder)),
            (
                vec![(binlog, "04:00"), (cache, "09:59")],
                Some(Uploads::InOrder),
            ),
            (vec![(binlog, "04:00")], Some(Uploads::Silent)),
            (vec![(binlog, "04:00"), (cache, "04:00")], None),
            (vec![(binlog, "02:00"), (cache, "09:59")], None),
        ] {
            let to_object = |&(key, time): &(&str, &str)| StoredObject {
                key: key.to_owned(),
                modified_at: Some(at(time)),
                size: 1,
                etag: None,
            };
            let objects: Vec<StoredObject> = writes.iter().map(to_object).collect();
            assert_eq!(sample.judge(&objects), expected, "{writes:?}");
        }
    }
}
