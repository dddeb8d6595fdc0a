//! Formats the risk clock: how much data a cluster could lose now, and when it gets worse.
//!
//! [`crate::diagnose::clock`] computes the values.

mod restorability;

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::phrases::{pluralize, quote_names};
use super::writer::{TextWriter, WARNING};
use crate::diagnose::clock::{
    ClockFrom, FirstLoss, PitrState, RestorePoint, RiskClock, ScheduleClock, SuccessfulBackup,
};
pub use crate::model::duration::format_duration;

const NO_BACKUP: &str = "all data: there is no usable backup";
/// Only `--details` shows a deadline that is further away.
const NEAR_DEADLINE: SignedDuration = SignedDuration::from_hours(7 * 24);

/// The risk clock of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClockReport {
    /// The cluster.
    pub cluster: String,
    #[serde(flatten)]
    pub clock: RiskClock,
}

impl ClockReport {
    pub fn new(clock: &RiskClock, cluster: &str) -> Self {
        Self {
            cluster: cluster.to_owned(),
            clock: clock.clone(),
        }
    }
}

pub(super) use crate::model::duration::format_time;

/// Returns every value of the clock as a `topic: sentence` line.
pub(super) fn detail_lines(report: &ClockReport) -> Vec<String> {
    let clock = &report.clock;
    let mut entries: Vec<(&str, String)> = Vec::new();
    entries.extend(restorability::describe_defects(clock));
    entries.extend(describe_deadline(clock).map(|text| ("deadline", text)));
    entries.extend(describe_risk(clock).map(|text| ("at risk now", text)));
    if let Some((text, hint)) = restorability::describe_unchecked(clock) {
        let hint = hint.map_or_default(|hint| format!(" ({hint})"));
        entries.push(("not checked", text + &hint));
    }
    entries.extend(describe_newest_backup(clock).map(|text| ("newest backup", text)));
    let results = restorability::describe_results(clock);
    entries.extend(results.into_iter().map(|text| ("in the bucket", text)));
    entries.push(("point in time", describe_pitr(clock)));
    entries.extend(
        clock
            .schedules
            .iter()
            .filter_map(describe_missed_runs)
            .map(|text| ("missed", text)),
    );

    let next_run = |schedule: &ScheduleClock| {
        Some(format!(
            "`{}` {}",
            schedule.name,
            format_time(schedule.next_run_at?)
        ))
    };
    let next_runs: Vec<String> = clock.schedules.iter().filter_map(next_run).collect();
    if !next_runs.is_empty() {
        entries.push(("due next", next_runs.join(", ")));
    }

    entries.extend(clock.warnings.iter().map(|text| ("warning", text.clone())));
    if !clock.being_deleted.is_empty() {
        entries.push((
            "being deleted",
            format!(
                "{}: the data is lost once the storage answers",
                quote_names(&clock.being_deleted)
            ),
        ));
    }

    if clock
        .schedules
        .iter()
        .any(|schedule| schedule.retention_count.is_some())
    {
        let retention = "deletes nothing while backups fail";
        entries.push(("retention", retention.to_owned()));
    }

    entries.extend(describe_bucket_lifecycle(clock).map(|text| ("lifecycle", text)));
    entries.extend(describe_binlog_expiry(clock).map(|text| ("binlogs", text)));
    entries.extend(
        clock
            .open_questions
            .iter()
            .map(|text| ("not known", text.clone())),
    );
    entries.extend(
        clock
            .assumptions
            .iter()
            .map(|text| ("assumed", text.clone())),
    );

    entries
        .into_iter()
        .map(|(topic, text)| format!("{topic}: {text}"))
        .collect()
}

/// Writes damage and gaps, the clusters without a backup, the risk and deadline of the cluster with
/// the least time, and every warning.
pub(super) fn write_summary<'a>(
    writer: &mut TextWriter,
    clocks: impl IntoIterator<Item = &'a ClockReport>,
) {
    let clocks: Vec<&ClockReport> = clocks.into_iter().collect();
    // A cluster with several incidents has a clock for each.
    let mut seen = BTreeSet::new();
    let mut distinct_clocks = clocks.clone();
    distinct_clocks.retain(|report| seen.insert(&report.cluster));
    restorability::write_defects(writer, &distinct_clocks);

    // A clock that was computed from Git alone knows no backups, which does not mean there are
    // none.
    let lacks_backup = |report: &&ClockReport| {
        report.clock.data_source != ClockFrom::Git && report.clock.restore_point.is_none()
    };
    let without_backup: Vec<&str> = clocks
        .iter()
        .copied()
        .filter(lacks_backup)
        .map(|report| report.cluster.as_str())
        .collect();

    let lists_clusters_without_backup = clocks.len() > 1 && !without_backup.is_empty();
    if lists_clusters_without_backup {
        writer.rows(
            "at risk",
            [format!("{}: {NO_BACKUP}", without_backup.join(", "))],
        );
    }

    let deadline = |report: &&&ClockReport| {
        report
            .clock
            .act_before
            .as_ref()
            .map_or(Timestamp::MAX, |deadline| deadline.at)
    };

    if let Some(most_urgent) = clocks.iter().min_by_key(deadline) {
        let prefix = if clocks.len() > 1 {
            format!("{}: ", most_urgent.cluster)
        } else {
            String::new()
        };
        let is_already_listed = lists_clusters_without_backup && lacks_backup(most_urgent);
        if !is_already_listed && let Some(risk) = describe_risk(&most_urgent.clock) {
            writer.rows("at risk", [format!("{prefix}{risk}")]);
        }

        let deadline = describe_deadline(&most_urgent.clock);
        let pressing = deadline.filter(|_| is_deadline_pressing(&most_urgent.clock));
        writer.rows("deadline", pressing.map(|text| format!("{prefix}{text}")));
    }

    restorability::write_unchecked(writer, &distinct_clocks);

    let warnings: BTreeSet<&String> = clocks
        .iter()
        .flat_map(|report| &report.clock.warnings)
        .collect();
    writer.repeat_label();
    writer.rows(WARNING, warnings);
}

/// Returns whether the deadline has passed, or is near and does not move. A distant date would suggest
/// that there is time, while the changes since the last backup are at risk now.
fn is_deadline_pressing(clock: &RiskClock) -> bool {
    let Some(deadline) = &clock.act_before else {
        return false;
    };

    // Each upload of binlogs postpones their purge.
    let pitr = &clock.point_in_time;
    let is_postponed = deadline.reason == FirstLoss::BinlogsPurged
        && pitr.state == PitrState::RestorableUntil
        && pitr.failed_storage.is_none()
        && clock.overdue_binlogs.is_none();
    let is_near = deadline.at.duration_since(clock.computed_at) <= NEAR_DEADLINE;
    deadline.is_past || (is_near && !is_postponed)
}

fn describe_deadline(clock: &RiskClock) -> Option<String> {
    let deadline = clock.act_before.as_ref()?;
    let time = format_time(deadline.at);
    Some(match (deadline.reason, deadline.is_past) {
        (FirstLoss::BinlogsPurged, false) => format!(
            "from {time}, the database may purge binlogs that were not uploaded. You could then not restore to the times that they cover"
        ),
        (FirstLoss::BinlogsPurged, true) => format!(
            "since {time}, the database may have purged binlogs that were not uploaded. Take a full backup, because you cannot restore to the times that they covered"
        ),
        (FirstLoss::NewestExpires, false) => format!(
            "from {time}, the bucket's lifecycle rule may delete the newest good backup or its binlogs"
        ),
        (FirstLoss::NewestExpires, true) => format!(
            "since {time}, the bucket's lifecycle rule may have deleted the newest good backup or its binlogs"
        ),
    })
}

/// Describes the data that would be lost if the database failed now. Git alone cannot tell.
fn describe_risk(clock: &RiskClock) -> Option<String> {
    if clock.data_source == ClockFrom::Git {
        return None;
    }
    let Some((seconds, point)) = clock.at_risk_seconds.zip(clock.restore_point.as_ref()) else {
        return Some(NO_BACKUP.to_owned());
    };

    let describe_point = |point: &RestorePoint| {
        let source = if point.replays_binlogs {
            "binlogs after"
        } else {
            "end of"
        };
        format!("{} ({source} `{}`)", format_time(point.at), point.backup)
    };

    let claim = if point.is_checked {
        "You can restore to"
    } else {
        "The operator reports a restore point at"
    };
    let period = match seconds {
        ..60 => "minute".to_owned(),
        _ => format_duration(seconds),
    };
    let risk = format!(
        "the changes of the last {period}. {claim} {}",
        describe_point(point)
    );
    let Some(failed_storage) = &point.required_failed_storage else {
        return Some(risk);
    };

    let fallback = clock.restore_point_on_working_storage.as_ref();
    let otherwise = fallback.map_or_else(
        || "nothing can be restored".to_owned(),
        |fallback| {
            let claim = if fallback.is_checked {
                "you can restore only to"
            } else {
                "the operator reports only"
            };
            format!("{claim} {}", describe_point(fallback))
        },
    );
    Some(format!(
        "{risk}, which needs `{failed_storage}`. Until that is back, {otherwise}"
    ))
}

/// Describes the newest backup, and the newest one outside the failed storage.
fn describe_newest_backup(clock: &RiskClock) -> Option<String> {
    let describe_backup = |backup: &SuccessfulBackup| {
        let schedule = backup.schedule.as_deref().filter(|name| !name.is_empty());
        let schedule = schedule.map_or_default(|name| format!("`{name}` "));
        format!(
            "{} ({schedule}on `{}`)",
            format_time(backup.completed_at),
            backup.storage
        )
    };

    let newest = describe_backup(clock.newest_backup.as_ref()?);
    let needs_failed_storage = clock
        .restore_point
        .as_ref()
        .is_some_and(|point| point.required_failed_storage.is_some());
    Some(match &clock.newest_on_working_storage {
        Some(other) => format!(
            "{newest}; the newest on another storage {}",
            describe_backup(other)
        ),
        None if needs_failed_storage && clock.restore_point_on_working_storage.is_none() => {
            format!("{newest}; none on another storage")
        }
        None => newest,
    })
}

fn describe_pitr(clock: &RiskClock) -> String {
    let pitr = &clock.point_in_time;
    let failed_storage_note = pitr
        .failed_storage
        .as_ref()
        .map_or_default(|name| format!(", into `{name}`, which failed"));
    let reach = match (pitr.state, pitr.restorable_until, &pitr.backup_before_gap) {
        (PitrState::Off, ..) => "off".to_owned(),
        (PitrState::RestorableUntil, Some(until), _) if pitr.is_checked => {
            format!("reaches to {}", format_time(until))
        }
        (PitrState::RestorableUntil, Some(until), _) => {
            format!("the operator reports binlogs until {}", format_time(until))
        }
        (PitrState::Gap, _, Some(backup)) => {
            format!(
                "binlogs after `{backup}` have a gap: it does not work until the next full backup"
            )
        }
        (PitrState::Unknown, ..) => "on; no Backup shows how far it reaches".to_owned(),
        _ => "on".to_owned(),
    };

    reach + &failed_storage_note
}

fn describe_missed_runs(schedule: &ScheduleClock) -> Option<String> {
    let missed = schedule.missed_runs.as_ref()?;
    let describe_runs = |count: u32, singular: &str, plural: &str, first: Option<Timestamp>| {
        let since = first.map_or_default(|first| format!(" (first {})", format_time(first)));
        (count > 0).then(|| pluralize(count, singular, plural) + &since)
    };
    let failed = describe_runs(
        missed.failed_count,
        "backup failed",
        "backups failed",
        missed.first_failed_at,
    );

    let not_started = describe_runs(
        missed.skipped_count,
        "run did not start",
        "runs did not start",
        missed.first_skipped_at,
    );
    let parts: Vec<String> = failed.into_iter().chain(not_started).collect();

    (!parts.is_empty()).then(|| format!("`{}`: {}", schedule.name, parts.join(", ")))
}

fn describe_bucket_lifecycle(clock: &RiskClock) -> Option<String> {
    let rule = clock.lifecycle.as_ref()?;
    let (backup, time) = match rule.newest {
        Some(_) => ("newest", rule.newest),
        None => ("oldest", rule.oldest),
    };
    let expiry = time.map(|time| {
        format!(
            ": the {backup} good backup not before {}",
            format_time(time)
        )
    });
    Some(format!(
        "after {} days{}",
        rule.days,
        expiry.unwrap_or_default()
    ))
}

fn describe_binlog_expiry(clock: &RiskClock) -> Option<String> {
    let binlogs = clock.binlogs.as_ref()?;
    let Some(retention) = binlogs
        .expiry
        .seconds
        .and_then(|seconds| i64::try_from(seconds).ok())
        .map(format_duration)
    else {
        return Some("the nodes never purge them by age".to_owned());
    };

    let safe_until = binlogs
        .safe_until
        .map(|time| format!(", the ones that are needed until {}", format_time(time)));
    Some(format!(
        "the nodes keep them for {retention}{}",
        safe_until.unwrap_or_default()
    ))
}

#[cfg(test)]
mod tests;
