//! The risk clock for people: what is at risk, what was missed, until when; then what is not known or only assumed. Only says
//! what [`crate::diagnose::clock`] found.

use std::collections::BTreeSet;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::text::{Page, counted, names};
use crate::diagnose::clock::{ClockFrom, FirstLoss, Good, PitrState, Restorable, RiskClock, ScheduleClock};

const NO_BACKUP: &str = "all data: there is no usable backup";

/// The risk clock of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClockReport {
    /// The cluster.
    pub cluster: String,
    #[serde(flatten)]
    pub clock: RiskClock,
}

impl ClockReport {
    pub fn of(clock: &RiskClock, cluster: &str) -> Self {
        Self { cluster: cluster.to_owned(), clock: clock.clone() }
    }
}

/// Returns a time to the minute.
pub(super) fn minute(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M UTC").to_string()
}

/// Returns a duration in its two largest units: `3 d 7 h`, `7 h 12 min`, `41 min`.
pub fn lasting(seconds: i64) -> String {
    let minutes = seconds.max(0) / 60;
    match (minutes / 1440, minutes / 60 % 24, minutes % 60) {
        (0, 0, 0) => "less than a minute".to_owned(),
        (0, 0, minutes) => format!("{minutes} min"),
        (0, hours, 0) => format!("{hours} h"),
        (0, hours, minutes) => format!("{hours} h {minutes} min"),
        (days, 0, _) => format!("{days} d"),
        (days, hours, _) => format!("{days} d {hours} h"),
    }
}

/// Returns the clock in lines: what each is about, and a sentence.
pub(super) fn lines(report: &ClockReport) -> Vec<String> {
    let clock = &report.clock;
    let mut said: Vec<(&str, String)> = Vec::new();
    said.extend(act_before(clock).map(|text| ("act before", text)));
    said.extend(at_risk(clock).map(|text| ("at risk now", text)));
    said.extend(newest(clock).map(|text| ("newest backup", text)));
    said.push(("point in time", point_in_time(clock)));
    said.extend(clock.schedules.iter().filter_map(missed).map(|text| ("missed", text)));
    let due = |line: &ScheduleClock| Some(format!("`{}` {}", line.name, minute(line.next?)));
    let due: Vec<String> = clock.schedules.iter().filter_map(due).collect();
    said.extend((!due.is_empty()).then(|| ("due next", due.join(", "))));
    said.extend(clock.warnings.iter().map(|text| ("warning", text.clone())));
    if !clock.being_deleted.is_empty() {
        said.push((
            "being deleted",
            format!("{}: the data is lost once the storage answers", names(&clock.being_deleted)),
        ));
    }
    if clock.schedules.iter().any(|schedule| schedule.keeps.is_some()) {
        let retention = "deletes nothing while backups fail";
        said.push(("retention", retention.to_owned()));
    }
    said.extend(lifecycle(clock).map(|text| ("lifecycle", text)));
    said.extend(binlogs(clock).map(|text| ("binlogs", text)));
    said.extend(clock.unknown.iter().map(|text| ("not known", text.clone())));
    said.extend(clock.assumptions.iter().map(|text| ("assumed", text.clone())));
    said.into_iter().map(|(what, text)| format!("{what}: {text}")).collect()
}

/// Writes the clusters without a backup, the risk and deadline of the cluster with the least time, and every warning.
pub(super) fn urgent<'a>(page: &mut Page, clocks: impl IntoIterator<Item = &'a ClockReport>) {
    let clocks: Vec<&ClockReport> = clocks.into_iter().collect();
    let lacks_backup = |report: &&ClockReport| report.clock.from != ClockFrom::Git && report.clock.restorable.is_none();
    let unprotected: Vec<&str> =
        clocks.iter().copied().filter(lacks_backup).map(|report| report.cluster.as_str()).collect();
    let lists_unprotected = clocks.len() > 1 && !unprotected.is_empty();
    page.rows("at risk", lists_unprotected.then(|| format!("{}: {NO_BACKUP}", unprotected.join(", "))));

    let until = |report: &&&ClockReport| report.clock.act_before.as_ref().map_or(Timestamp::MAX, |act| act.at);
    if let Some(first) = clocks.iter().min_by_key(until) {
        let of = if clocks.len() > 1 { format!("{}: ", first.cluster) } else { String::new() };
        let risk = at_risk(&first.clock).filter(|_| !(lists_unprotected && lacks_backup(first)));
        page.rows("at risk", risk.map(|text| format!("{of}{text}")));
        page.rows("act by", act_before(&first.clock).map(|text| format!("{of}{text}")));
    }
    let warnings: BTreeSet<&String> = clocks.iter().flat_map(|report| &report.clock.warnings).collect();
    page.label = "";
    page.rows("warning", warnings);
}

/// Returns until when something has to be done.
fn act_before(clock: &RiskClock) -> Option<String> {
    let act = clock.act_before.as_ref()?;
    Some(format!("{}: {}", minute(act.at), because(act.reason, act.is_past)))
}

/// Returns why something has to be done before a moment.
fn because(reason: FirstLoss, is_past: bool) -> &'static str {
    match (reason, is_past) {
        (FirstLoss::BinlogsPurged, false) => {
            "after that, nodes may purge binlogs that no storage has; their changes are then lost until the next full backup"
        }
        (FirstLoss::BinlogsPurged, true) => {
            "nodes may have purged binlogs that no storage has: take a full backup, no point in between can be restored"
        }
        (FirstLoss::NewestExpires, false) => "after that, the bucket's lifecycle rule deletes the newest good backup",
        (FirstLoss::NewestExpires, true) => "the bucket's lifecycle rule may have deleted the newest good backup",
    }
}

/// Returns what would be lost now.
fn at_risk(clock: &RiskClock) -> Option<String> {
    if clock.from == ClockFrom::Git {
        return None;
    }
    let Some((seconds, point)) = clock.at_risk_seconds.zip(clock.restorable.as_ref()) else {
        return Some(NO_BACKUP.to_owned());
    };
    let of = |point: &Restorable| {
        let by = if point.by_binlogs { "binlogs after" } else { "end of" };
        format!("{} ({by} `{}`)", minute(point.at), point.backup)
    };
    let now = format!("the changes of the last {}. You can restore to {}", lasting(seconds), of(point));
    let Some(needs) = &point.needs else { return Some(now) };
    let without = clock.restorable_without_failed.as_ref();
    let otherwise =
        without.map_or_else(|| "nothing can be restored".to_owned(), |point| format!("only to {}", of(point)));
    Some(format!("{now} once `{needs}` is back. Until then {otherwise}"))
}

/// Returns the newest backup, and the newest that a failed storage does not hold.
fn newest(clock: &RiskClock) -> Option<String> {
    let shown = |line: &Good| {
        let schedule = line.schedule.as_deref().filter(|name| !name.is_empty());
        let schedule = schedule.map(|name| format!("`{name}` ")).unwrap_or_default();
        format!("{} ({schedule}on `{}`)", minute(line.at), line.storage)
    };
    let newest = shown(clock.newest_backup.as_ref()?);
    let is_on_failed = clock.restorable.as_ref().is_some_and(|point| point.needs.is_some());
    Some(match &clock.newest_elsewhere {
        Some(other) => format!("{newest}; the newest on another storage {}", shown(other)),
        None if is_on_failed && clock.restorable_without_failed.is_none() => {
            format!("{newest}; none on another storage")
        }
        None => newest,
    })
}

/// Returns how far point-in-time recovery reaches.
fn point_in_time(clock: &RiskClock) -> String {
    let pitr = &clock.point_in_time;
    let into = pitr.failed_storage.as_ref().map(|name| format!(", into `{name}`, which failed")).unwrap_or_default();
    let reach = match (pitr.state, pitr.until, &pitr.backup) {
        (PitrState::Off, ..) => "off".to_owned(),
        (PitrState::Until, Some(until), _) => format!("reaches to {}", minute(until)),
        (PitrState::Gap, _, Some(backup)) => {
            format!("binlogs after `{backup}` have a gap: it does not work until the next full backup")
        }
        (PitrState::Unknown, ..) => "on; no Backup shows how far it reaches".to_owned(),
        _ => "on".to_owned(),
    };
    reach + &into
}

fn missed(schedule: &ScheduleClock) -> Option<String> {
    let missed = schedule.missed.as_ref()?;
    let runs = |count: u32, one: &str, many: &str, first: Option<Timestamp>| {
        let since = first.map(|first| format!(" (first {})", minute(first))).unwrap_or_default();
        (count > 0).then(|| counted(count, one, many) + &since)
    };
    let failed = runs(missed.failed, "backup failed", "backups failed", missed.first_failed);
    let one = "run did not start";
    let many = "runs did not start";
    let without = runs(missed.without_backup, one, many, missed.first_without);
    let parts: Vec<String> = failed.into_iter().chain(without).collect();
    (!parts.is_empty()).then(|| format!("`{}`: {}", schedule.name, parts.join(", ")))
}

/// Returns what a lifecycle rule does.
fn lifecycle(clock: &RiskClock) -> Option<String> {
    let rule = clock.lifecycle.as_ref()?;
    let newest = rule.newest.map(|at| format!(": the newest good backup not before {}", minute(at)));
    Some(format!("after {} days{}", rule.days, newest.unwrap_or_default()))
}

/// Returns how long binlogs stay.
fn binlogs(clock: &RiskClock) -> Option<String> {
    let binlogs = clock.binlogs.as_ref()?;
    let Some(kept) = binlogs.expiry.seconds.and_then(|seconds| i64::try_from(seconds).ok()).map(lasting) else {
        return Some("the nodes never purge them by age".to_owned());
    };
    let safe = binlogs.safe_until.map(|at| format!(", the ones that are needed until {}", minute(at)));
    Some(format!("the nodes keep them for {kept}{}", safe.unwrap_or_default()))
}

#[cfg(test)]
mod tests;
