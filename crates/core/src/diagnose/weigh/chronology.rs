//! Puts evidence in chronological order, and marks the logs that later events have made outdated.
//!
//! Two logs are only compared if both have a time. If a time zone had to be assumed, a note says
//! so.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::meaning::interpret;
use super::outcome::ends_in_success;
use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{DatedLog, Log};
use crate::diagnose::probe::results::is_user_supplied;
use crate::diagnose::scan::line_subject::StorageHosts;
use crate::diagnose::text::log_time::LogTime;
use crate::model::cause::Confidence;

/// Marks the logs that a later Backup or a later successful log supersedes. Returns the logs and
/// notes for the user.
pub(super) fn mark_outdated<'a>(
    logs: &[DatedLog<'a>],
    hosts: &StorageHosts,
) -> (Vec<DatedLog<'a>>, Vec<String>) {
    let mut logs = logs.to_vec();
    mark_earlier_backups(&mut logs, hosts);

    let mut notes = Vec::new();
    if let Some((successful_log, time)) = last_success(&logs) {
        for dated in &mut logs {
            if dated.log.name == successful_log.name || !ends_before(dated.log, time) {
                continue;
            }

            notes.push(format!(
                "`{}` ends before the successful backup in `{}`{}",
                dated.log.name,
                successful_log.name,
                time_zone_caveat(time)
            ));
            dated.has_later_success = true;

            // A successful backup does not show that the binlog collector works.
            let has_collector_lines = dated
                .log
                .sightings
                .iter()
                .any(|matched| matched.is_from_collector);
            if !has_collector_lines {
                dated.is_outdated = true;
            }
        }
    }

    (logs, notes)
}

/// Finds the newest Backup whose logs show a likely cause, and marks the logs of all earlier
/// Backups as outdated. Their problem has either been fixed or appears again in the newer logs.
fn mark_earlier_backups<'a>(logs: &mut [DatedLog<'a>], hosts: &StorageHosts) {
    let mut start_times: BTreeMap<&'a str, Timestamp> = BTreeMap::new();
    for log in logs.iter().map(|dated| dated.log) {
        if let (Some(backup), Some(time)) = (&log.context.backup, log.context.time) {
            let start = start_times.entry(backup).or_insert(time);
            *start = time.min(*start);
        }
    }

    // Order Backups by the time of their earliest log, then by name.
    let sort_key = |log: &'a Log| {
        let backup = log.context.backup.as_deref()?;
        Some((*start_times.get(backup)?, backup))
    };
    let shows_cause = |log: &Log| {
        log.sightings
            .iter()
            .filter_map(|matched| interpret(log, matched, hosts))
            .any(|meaning| meaning.confidence >= Confidence::Likely)
    };

    let newest = logs
        .iter()
        .filter(|dated| !dated.is_outdated && shows_cause(dated.log))
        .filter_map(|dated| sort_key(dated.log))
        .max();
    let Some(newest) = newest else { return };
    for dated in logs {
        dated.is_outdated |= sort_key(dated.log).is_some_and(|key| key < newest);
    }
}

/// Returns the user-supplied log with the most recent successful backup, and the time of that
/// success.
fn last_success<'a>(logs: &[DatedLog<'a>]) -> Option<(&'a Log, LogTime)> {
    let successful = logs
        .iter()
        .map(|dated| dated.log)
        .filter(|log| is_user_supplied(log) && ends_in_success(log));
    let with_times = successful.filter_map(|log| {
        let succeeded = log
            .sightings
            .iter()
            .filter(|matched| matched.signature.meaning == LineMeaning::Succeeded);
        Some((
            log,
            succeeded
                .max_by_key(|matched| matched.last_position)?
                .last_time?,
        ))
    });

    with_times.max_by_key(|(_, time)| time.at)
}

/// Returns whether `log` is user-supplied and its last error or success is older
/// than `time`.
fn ends_before(log: &Log, time: LogTime) -> bool {
    let last = log
        .sightings
        .iter()
        .filter(|matched| {
            matched.signature.is_error() || matched.signature.meaning == LineMeaning::Succeeded
        })
        .max_by_key(|matched| matched.last_position);

    is_user_supplied(log)
        && last
            .and_then(|last| last.last_time)
            .is_some_and(|last| time.is_after(last, SignedDuration::ZERO))
}

/// Returns the suffix for a note that relies on `time`. Empty if the time has a zone.
pub(super) fn time_zone_caveat(time: LogTime) -> &'static str {
    if time.is_zoned {
        ""
    } else {
        " (assuming UTC for times without a time zone)"
    }
}
