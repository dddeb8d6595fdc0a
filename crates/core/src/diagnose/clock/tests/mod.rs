//! Builders for the tests of the risk clock (missed runs, data at risk and deadlines). All backups
//! and binlogs are on the storage `minio-a`.

mod caveats;
mod checked_backups;
mod deadlines;
mod missed_runs;
mod restore_points;

use serde_json::{Value, json};

use super::*;
use crate::model::backup::BackupSpec;
use crate::model::binlog::BinlogExpiry;
use crate::model::observed::BackupObject;

// Whether `backup_spec` enables point-in-time recovery.
pub(super) const PITR_ON: bool = true;
pub(super) const PITR_OFF: bool = false;

pub(super) fn time(text: &str) -> Timestamp {
    text.parse().unwrap()
}

/// Returns a `spec.backup` with the given `(name, cron)` schedules.
/// Each keeps two backups.
pub(super) fn backup_spec(schedules: &[(&str, &str)], pitr: bool) -> BackupSpec {
    let schedules: Vec<Value> = schedules
        .iter()
        .map(|(name, cron)| {
            let retention = json!({"type": "count", "count": 2, "deleteFromStorage": true});
            json!({"name": name, "schedule": cron, "storageName": "minio-a", "retention": retention})
        })
        .collect();
    let storage =
        json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": "https://minio.a.example:9000"}});
    let pitr = json!({"enabled": pitr, "storageName": "minio-a"});

    BackupSpec::from_value(
        &json!({"schedule": schedules, "storages": {"minio-a": storage}, "pitr": pitr}),
    )
    .unwrap()
}

/// Returns a Backup that `schedule` created at the given time.
pub(super) fn backup_with_status(schedule: &str, created: &str, status: &Value) -> BackupObject {
    BackupObject::from_value(&json!({
        "metadata": {"name": format!("cron-{schedule}-{created}"), "creationTimestamp": created,
            "labels": {"percona.com/backup-ancestor": format!("1a2b3-{schedule}")}},
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-a"},
        "status": status,
    }))
}

/// Returns a Backup that succeeded seven minutes after it was made.
pub(super) fn successful_backup(schedule: &str, created: &str) -> BackupObject {
    let completed = time(created)
        .checked_add(SignedDuration::from_mins(7))
        .unwrap()
        .to_string();
    backup_with_status(
        schedule,
        created,
        &json!({"state": "Succeeded", "completed": completed}),
    )
}

/// Returns the clock's input for a live cluster with these Backups.
pub(super) fn live_facts<'a>(
    now: &str,
    spec: &'a BackupSpec,
    backups: &'a [BackupObject],
) -> ClockFacts<'a> {
    let live = LiveBackupState {
        cluster: "cluster1",
        backups,
        schedule_starts: [].into(),
        is_paused: false,
    };
    ClockFacts {
        live: Some(live),
        ..ClockFacts::from_git(time(now), spec, BinlogExpiry::from_cluster(&Value::Null))
    }
}

impl RiskClock {
    /// Returns the schedules that missed runs, each with those runs.
    pub(super) fn missed_runs(&self) -> impl Iterator<Item = (&ScheduleClock, &MissedRuns)> {
        let schedules = self
            .schedules
            .iter()
            .filter_map(|schedule| Some((schedule, schedule.missed_runs.as_ref()?)));
        schedules.filter(|(_, missed)| missed.count() > 0)
    }
}

/// Returns the time of the first skipped or failed run.
pub(super) fn first_missed_run(clock: &RiskClock) -> Option<Timestamp> {
    clock
        .missed_runs()
        .flat_map(|(_, missed)| [missed.first_skipped_at, missed.first_failed_at])
        .flatten()
        .min()
}
