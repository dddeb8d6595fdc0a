//! Counts the scheduled runs that produced no backup.
//!
//! The operator creates a Backup object within the minute in which a run is due. While the cluster
//! is not ready it creates none (docs/internals/operator.md 12.14), so such runs can only be found
//! by comparing the cron with the Backups.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::facts::{ClockFacts, LiveBackupState};
use crate::model::backup::Schedule;
use crate::model::cron::Cron;
use crate::model::observed::{BackupObject, BackupState};

/// How long after its due time a run may take to create its Backup.
pub(crate) const BACKUP_CREATION_GRACE: SignedDuration = SignedDuration::from_mins(2);
/// Bounds the work for a frequent schedule with a long outage.
const MAX_RUNS: usize = 100_000;

/// The runs that a schedule missed since its last successful backup, or since its first Backup if
/// none succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct MissedRuns {
    /// The start of the counted period.
    pub(crate) since: Timestamp,
    /// Runs that were due and made no Backup object.
    #[serde(rename = "without_backup")]
    pub(crate) skipped_count: u32,
    /// The due time of the first run without a Backup.
    #[serde(rename = "first_without")]
    pub(crate) first_skipped_at: Option<Timestamp>,
    /// The due time of the last run without a Backup.
    #[serde(rename = "last_without")]
    pub(crate) last_skipped_at: Option<Timestamp>,
    /// Runs whose Backup failed.
    #[serde(rename = "failed")]
    pub(crate) failed_count: u32,
    /// The creation time of the first failed Backup.
    #[serde(rename = "first_failed")]
    pub(crate) first_failed_at: Option<Timestamp>,
    /// The creation time of the last failed Backup.
    #[serde(rename = "last_failed")]
    pub(crate) last_failed_at: Option<Timestamp>,
    /// Runs whose Backup has not finished.
    #[serde(rename = "unfinished")]
    pub(crate) unfinished_count: u32,
}

impl MissedRuns {
    /// Returns the number of runs that were skipped or failed.
    pub(crate) fn count(&self) -> u32 {
        self.skipped_count + self.failed_count
    }
}

/// Counts the missed runs that were due up to `until`.
/// Returns `None` if the cluster was not read or the start of the schedule is unknown.
pub(super) fn count_missed_runs(
    facts: &ClockFacts<'_>,
    schedule: &Schedule,
    cron: &Cron,
    until: Timestamp,
) -> Option<MissedRuns> {
    let live = facts.live.as_ref()?;
    let mut backups: Vec<(Timestamp, &BackupObject)> = facts
        .backups()?
        .filter(|backup| backup.schedule.as_deref() == Some(schedule.name.as_str()))
        .filter_map(|backup| Some((backup.meta.created_at?, backup)))
        .collect();
    backups.sort_by_key(|&(created, backup)| (created, &backup.meta.name));

    let since = period_start(live, schedule, &backups)?;
    // A run that is still within its grace period has not been missed yet.
    let until = facts
        .now
        .checked_sub(BACKUP_CREATION_GRACE)
        .ok()?
        .min(until);
    let skipped_runs = if live.is_paused {
        Vec::new()
    } else {
        runs_without_backup(cron, since, until, &backups)
    };

    let mut failure_times = Vec::new();
    let mut unfinished_count = 0;
    for (created, backup) in backups.iter().filter(|(created, _)| *created > since) {
        match backup.state {
            BackupState::Failed => failure_times.push(*created),
            BackupState::Succeeded => {}
            _ => unfinished_count += 1,
        }
    }

    let count = |runs: &[Timestamp]| u32::try_from(runs.len()).unwrap_or(u32::MAX);
    Some(MissedRuns {
        since,
        skipped_count: count(&skipped_runs),
        first_skipped_at: skipped_runs.first().copied(),
        last_skipped_at: skipped_runs.last().copied(),
        failed_count: count(&failure_times),
        first_failed_at: failure_times.first().copied(),
        last_failed_at: failure_times.last().copied(),
        unfinished_count,
    })
}

/// Returns the due times for which no Backup was created. `backups` must be sorted by creation
/// time.
fn runs_without_backup(
    cron: &Cron,
    since: Timestamp,
    until: Timestamp,
    backups: &[(Timestamp, &BackupObject)],
) -> Vec<Timestamp> {
    let mut runs = cron.runs_after(since).peekable();
    let mut creation_times = backups
        .iter()
        .map(|(created, _)| *created)
        .skip_while(|created| *created <= since)
        .peekable();

    let mut skipped_runs = Vec::new();
    for _ in 0..MAX_RUNS {
        let Some(due) = runs.next_if(|due| *due <= until) else {
            break;
        };
        // A Backup belongs to this run if it was created within the grace period and before the
        // next run.
        let grace_end = due
            .saturating_add(BACKUP_CREATION_GRACE)
            .unwrap_or(Timestamp::MAX);
        let window_end = runs.peek().map_or(grace_end, |next| grace_end.min(*next));

        // Skip the Backups from before this run, then take the one that belongs to it.
        while creation_times.next_if(|created| *created < due).is_some() {}
        let backup_of_run = creation_times.next_if(|created| *created < window_end);
        if backup_of_run.is_none() {
            skipped_runs.push(due);
        }
    }

    skipped_runs
}

/// Returns when the last successful backup started, or else a time just before the first Backup.
/// The result is never earlier than the start of the schedule.
fn period_start(
    live: &LiveBackupState<'_>,
    schedule: &Schedule,
    backups: &[(Timestamp, &BackupObject)],
) -> Option<Timestamp> {
    let last_success = backups
        .iter()
        .rev()
        .find(|(_, backup)| backup.state == BackupState::Succeeded)
        .map(|(created, _)| *created);
    // Go back far enough to include the run that created the first Backup.
    let before_first_backup = || {
        backups
            .first()
            .and_then(|(created, _)| created.checked_sub(BACKUP_CREATION_GRACE).ok())
    };
    let schedule_start = live.schedule_starts.get(&schedule.name).copied();

    // `None` sorts first, so `max` gives the later of the times that are known.
    last_success
        .or_else(before_first_backup)
        .max(schedule_start)
}
