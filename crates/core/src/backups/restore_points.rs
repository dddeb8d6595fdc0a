//! Finds the times that only certain Backups restore.

use std::ops::RangeInclusive;

use jiff::Timestamp;

use crate::integrity::{Continuity, Restorability, Timeline};
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;

/// A message names this many periods. Of a longer list, it names only the bounds.
const MAX_NAMED_PERIODS: usize = 4;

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
