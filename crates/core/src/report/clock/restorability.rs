//! Formats what the check of the backups in their buckets adds to the risk clock: damage, gaps in
//! the binlogs, and what was not checked.

use super::{ClockReport, format_time};
use crate::diagnose::clock::{OverdueBinlogs, RiskClock};
use crate::integrity::{BinlogCheck, LocatedGap, Restorability};
use crate::report::phrases::{abbreviate_list, group_by_key, pluralize};
use crate::report::writer::{INDENT, TextWriter};
use crate::suggestion::Hint;

const NEEDS_KEYS: &str =
    "whether that restore works: `leeward backups --verify --read-secrets` checks it";
const TAKE_BACKUP: &str = "; take a new full backup";

/// Writes the damage and the gaps of every cluster.
pub(super) fn write_defects(writer: &mut TextWriter, clocks: &[&ClockReport]) {
    for report in clocks {
        for (label, text) in describe_defects(&report.clock) {
            writer.repeat_label();
            match clocks {
                [_] => writer.rows(label, [text]),
                _ => writer.rows(label, [format!("{}: {text}", report.cluster)]),
            }
        }
    }
}

/// Writes why restore points were not checked. Clusters with the same reason share a row.
pub(super) fn write_unchecked(writer: &mut TextWriter, clocks: &[&ClockReport]) {
    let reasons = clocks
        .iter()
        .filter_map(|report| Some((describe_unchecked(&report.clock)?, report.cluster.clone())));
    for ((text, hint), clusters) in group_by_key(reasons) {
        writer.repeat_label();
        if clusters.len() == clocks.len() {
            writer.rows("unchecked", [text]);
        } else {
            let clusters = abbreviate_list(&clusters);
            writer.rows("unchecked", [format!("{clusters}: {text}")]);
        }
        writer.hint(INDENT, hint);
    }
}

/// Returns a label and a sentence for each damaged backup, each gap and overdue binlogs.
pub(super) fn describe_defects(clock: &RiskClock) -> Vec<(&'static str, String)> {
    let checked = &clock.checked_backups;
    let unusable = clock.unusable_backup.as_ref();
    let mut rows = Vec::new();
    for (name, result) in checked.iter() {
        if let Some(damage) = result.damage() {
            let is_newest = unusable.is_some_and(|backup| backup.name == name);
            let step = if is_newest { TAKE_BACKUP } else { "" };
            rows.push((
                "damaged",
                format!("do not restore `{name}`: {damage}{step}"),
            ));
        }
    }

    let broken = unusable.filter(|backup| !checked.is_damaged(&backup.name));
    let mut is_break_described = false;
    for located in checked.gaps() {
        // A gap is open if no backup has finished since it ended. It then also breaks the replay
        // after the newest backup, so the row asks for a new full backup.
        let is_open = broken.is_some()
            && (clock.newest_backup.as_ref())
                .is_some_and(|newest| newest.completed_at < located.gap.to);
        is_break_described |= is_open;
        let step = if is_open { TAKE_BACKUP } else { "" };
        rows.push(("gap", describe_gap(&located) + step));
    }

    if let Some(backup) = broken.filter(|_| !is_break_described) {
        let text = format!("after `{}`, {}{TAKE_BACKUP}", backup.name, backup.reason);
        rows.push(("gap", text));
    }

    if let Some(obstacle) = &clock.version_obstacle {
        rows.push(("binlogs", obstacle.clone()));
    }
    if let Some(overdue) = &clock.overdue_binlogs {
        rows.push(("binlogs", describe_overdue(overdue)));
    }
    rows
}

fn describe_overdue(overdue: &OverdueBinlogs) -> String {
    let OverdueBinlogs {
        backup, storage, ..
    } = overdue;
    match overdue.collector_stopped_at {
        Some(time) => format!(
            "the collector has written nothing to `{storage}` since {}, so later transactions cannot be restored",
            format_time(time)
        ),
        None => format!(
            "no binlog on `{storage}` reaches backup `{backup}`, although an upload was due by {}: the collector is not uploading, or the database has had no writes",
            format_time(overdue.due_at)
        ),
    }
}

fn describe_gap(located: &LocatedGap<'_>) -> String {
    let LocatedGap {
        backup,
        storage,
        gap,
    } = located;
    let transactions = pluralize(gap.transactions, "transaction", "transactions");
    let start = gap
        .from
        .map_or_else(|| format!("the end of `{backup}`"), format_time);

    format!(
        "the binlogs on `{storage}` lack {transactions} between {start} and {}, which a restore of `{backup}` skips without an error",
        format_time(gap.to)
    )
}

/// Returns the obstacle to checking the newest backup or the newest restore point, with its hint.
pub(super) fn describe_unchecked(clock: &RiskClock) -> Option<(String, Option<&Hint>)> {
    let point = clock.restore_point.as_ref()?;
    let checked = &clock.checked_backups;
    if checked.is_empty() {
        return Some((NEEDS_KEYS.to_owned(), None));
    }

    let newest = clock.newest_backup.iter().map(|backup| &backup.name);
    newest.chain([&point.backup]).find_map(|name| {
        let result = checked.get(name)?;
        let obstacle = result.unchecked()?;
        let part = if result.is_complete() {
            "the binlogs after"
        } else {
            "backup"
        };
        let text = format!("{part} `{name}`: {}", obstacle.message);
        Some((text, obstacle.hint.as_ref()))
    })
}

/// Returns the result for each backup that is not damaged.
pub(super) fn describe_results(clock: &RiskClock) -> Vec<String> {
    let describe = |(name, result): (&str, &Restorability)| {
        let binlogs = result.binlogs.iter().filter(|_| result.is_complete());
        let mut parts = vec![format!("`{name}` is {}", result.data)];
        parts.extend(binlogs.map(BinlogCheck::describe));
        parts.join("; ")
    };

    let results = clock.checked_backups.iter();
    results
        .filter(|(_, result)| result.damage().is_none())
        .map(describe)
        .collect()
}
