//! Finds the times that only certain Backups restore, and how long the cluster's retention would
//! keep those Backups.

use std::ops::RangeInclusive;

use jiff::Timestamp;

use super::time_after_runs;
use crate::integrity::{Continuity, Restorability, Timeline};
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::cron::Cron;
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;
use crate::model::schedule_name::is_name_during_incident;

/// A message names this many periods. Of a longer list, it names only the bounds.
const MAX_NAMED_PERIODS: usize = 4;
/// Of two schedules, the one that first completes this many runs is the more frequent one.
const COMPARED_RUNS: u64 = 10;

/// Consecutive times to which a cluster can be restored. A backup without binlogs has only one.
pub(super) type Period = RangeInclusive<Timestamp>;

/// Returns the periods that backups restore with the binlogs in use, oldest first. A backup that is
/// not known to be complete has none.
pub(super) fn proven_periods<'a>(results: impl Iterator<Item = &'a Restorability>) -> Vec<Period> {
    let mut results: Vec<Restorability> = results.cloned().collect();
    for result in &mut results {
        result.binlogs.retain(|check| check.active);
    }

    let timeline = Timeline::from_backups(results.iter().map(|result| ("", result)));
    let ranges = timeline.ranges.iter();
    ranges.map(|range| range.from..=range.until).collect()
}

/// Returns the period that a successful Backup may restore, or `None` if it is damaged.
///
/// Binlogs that were not read are assumed to continue it until `replaced_at`.
pub(super) fn possible_period(
    backup: &BackupObject,
    result: Option<&Restorability>,
    replaced_at: Timestamp,
) -> Option<Period> {
    let from = backup.ended_at().unwrap_or(replaced_at);
    let Some(result) = result.filter(|_| !backup.is_on_volume()) else {
        return Some(from..=from);
    };
    if result.damage().is_some() {
        return None;
    }

    let has_unread_binlogs = result
        .binlogs
        .iter()
        .any(|check| matches!(check.continuity, Continuity::NotChecked(_)));
    let assumed_until = if has_unread_binlogs {
        replaced_at
    } else {
        from
    };
    let proven_until = result.restorable_until().unwrap_or(from);
    Some(from..=assumed_until.max(proven_until))
}

/// Returns the parts of `period` outside `others`, which are sorted by their start.
pub(super) fn subtract(period: Period, others: &[Period]) -> Vec<Period> {
    let (mut from, until) = period.into_inner();
    let mut parts = Vec::new();
    for other in others {
        if *other.end() < from || *other.start() > until {
            continue;
        }
        if from < *other.start() {
            parts.push(from..=*other.start());
        }
        if *other.end() >= until {
            return parts;
        }
        from = *other.end();
    }

    parts.push(from..=until);
    parts
}

/// Sorts periods, and joins those that overlap.
pub(super) fn merge(mut periods: Vec<Period>) -> Vec<Period> {
    periods.sort_by_key(|period| *period.start());
    let mut merged: Vec<Period> = Vec::new();
    for period in periods {
        match merged.last_mut() {
            Some(last) if period.start() <= last.end() => {
                *last = *last.start()..=*last.end().max(period.end());
            }
            _ => merged.push(period),
        }
    }
    merged
}

/// Describes merged periods for a list in a message.
pub(super) fn describe_periods(periods: &[Period]) -> Vec<String> {
    if let [first, .., last] = periods
        && periods.len() > MAX_NAMED_PERIODS
    {
        let (from, until) = (format_time(*first.start()), format_time(*last.end()));
        return vec![format!("{} times from {from} to {until}", periods.len())];
    }

    let describe = |period: &Period| {
        let (from, until) = (format_time(*period.start()), format_time(*period.end()));
        if from == until {
            from
        } else {
            format!("{from} to {until}")
        }
    };
    periods.iter().map(describe).collect()
}

/// Returns when retention would delete a Backup if no incident had renamed its schedule. That is
/// `now` if it is due, and `None` if retention would never delete its data.
///
/// leeward's test backups follow the most frequent schedule.
pub(super) fn retention_end(
    backup: &BackupObject,
    backups: &[BackupObject],
    spec: &BackupSpec,
    now: Timestamp,
) -> Option<Timestamp> {
    let time_of_run = |schedule: &Schedule, runs| {
        time_after_runs(runs, Cron::parse(&schedule.cron).as_ref(), now)
    };
    let schedule = if backup.tested_change.is_some() {
        let schedules = spec.schedules.iter();
        schedules
            .min_by_key(|schedule| time_of_run(schedule, COMPARED_RUNS).unwrap_or(Timestamp::MAX))?
    } else {
        original_schedule(backup, spec)?
    };
    let (Some(keep_count), true) = schedule.retention() else {
        return None;
    };

    let newer_count = backups
        .iter()
        .filter(|other| other.is_restorable() && other.meta.created_at > backup.meta.created_at)
        .filter_map(|other| original_schedule(other, spec))
        .filter(|other| other.name == schedule.name)
        .count();
    time_of_run(schedule, keep_count.saturating_sub(newer_count as u64))
}

/// Returns the schedule that created a Backup, under its own name or under that of an incident.
fn original_schedule<'a>(backup: &BackupObject, spec: &'a BackupSpec) -> Option<&'a Schedule> {
    let name = backup.schedule.as_deref()?;
    spec.schedules
        .iter()
        .filter(|schedule| schedule.name == name || is_name_during_incident(name, &schedule.name))
        .max_by_key(|schedule| (schedule.name == name, schedule.name.len()))
}
