//! Finds a change after which the schedules take far fewer backups.
//!
//! Removing one of several schedules deletes no backup, so it is a warning only if backups become
//! rare.

use jiff::Timestamp;

use super::edit::Edit;
use crate::model::backup::Schedule;
use crate::model::cluster::Cluster;
use crate::model::cron::Cron;
use crate::model::finding::{Finding, ids};

/// The number of runs from which the average interval of a schedule is computed.
const SAMPLED_RUNS: usize = 400;
/// The number of backups may shrink by this factor without a warning.
const TOLERATED_FACTOR: i64 = 2;
const SECONDS_PER_YEAR: i64 = 365 * 24 * 3600;

pub(super) fn check(edit: &Edit<'_>) -> Option<Finding> {
    let crons = |cluster: &Cluster| -> Vec<String> {
        let schedules = cluster.backup.schedules.iter();
        schedules.map(|schedule| schedule.cron.clone()).collect()
    };
    let is_intended = |schedule: &Schedule| edit.intent.covers(&schedule.storage);
    if crons(edit.before) == crons(edit.after)
        || edit.before.backup.schedules.iter().any(is_intended)
    {
        return None;
    }

    let before = count_yearly_backups(edit.before)?;
    let after = count_yearly_backups(edit.after)?;
    if before <= after.saturating_mul(TOLERATED_FACTOR) {
        return None;
    }

    let message = format!(
        "the number of backups in a year drops from about {before} to {after}, so a restore starts from older data"
    );
    let hint = "keep the more frequent schedule; a merge patch replaces the whole list, so it has to repeat every schedule";
    Some(Finding::warn(ids::BACKUPS_RARER, message).hint(hint))
}

/// Returns the average number of seconds between two runs, or `None` if there are none.
pub(super) fn average_interval(cron: &Cron) -> Option<i64> {
    let mut runs = cron.runs_after(Timestamp::UNIX_EPOCH);
    let first = runs.next()?;
    let (intervals, last) = (1_i64..).zip(runs.take(SAMPLED_RUNS)).last()?;
    Some(last.duration_since(first).as_secs() / intervals)
}

/// Returns `None` if a cron is not known, or if no backup is ever due, which has its own warning.
fn count_yearly_backups(cluster: &Cluster) -> Option<i64> {
    let mut counts = Vec::new();
    for schedule in &cluster.backup.schedules {
        let interval = average_interval(&Cron::parse(&schedule.cron)?);
        counts.extend(interval.map(|interval| (SECONDS_PER_YEAR + interval / 2) / interval.max(1)));
    }
    (!counts.is_empty()).then(|| counts.iter().sum())
}
