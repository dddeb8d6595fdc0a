//! The text output of `leeward backups --verify`. Each cluster starts with the backup to restore,
//! followed by its problems and one row for each backup.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::{BackupVerificationReport, ClusterVerification, VerifiedBackup};
use crate::integrity::{
    BinlogCheck, Completeness, Continuity, Gap, IntegrityVerdict, Restorability, RestorableRange,
    Unchecked, best_backup,
};
use crate::model::quantity::format_size;
use crate::report::clock::format_duration;
use crate::report::phrases::{abbreviate_list, group_by_key, pluralize};
use crate::report::writer::{INDENT, Label, TextWriter, WARNING};
use crate::report::{Style, StyledText};

const HEADERS: [&str; 7] = [
    "BACKUP",
    "STORAGE",
    "DATA",
    "BINLOGS",
    "FINISHED (UTC)",
    "RESTORES UNTIL",
    "WITH BINLOGS ON",
];
const STORAGE_COLUMN: usize = 1;
const BINLOG_STORAGE_COLUMN: usize = 6;
const DAMAGED: Label = Label::new("damaged", Style::Error);
const FAILED: Label = Label::new("failed", Style::Warning);
const GAP: Label = Label::new("gap", Style::Warning);
const UNCHECKED: Label = Label::new("unchecked", Style::Warning);

pub(super) fn render(report: &BackupVerificationReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    let style = match report.verdict {
        IntegrityVerdict::Passed => Style::Plain,
        IntegrityVerdict::NotChecked => Style::Warning,
        IntegrityVerdict::Failed => Style::Error,
    };
    write_failed_backups(&mut writer, report);
    writer.styled_sentence(style, &headline(report));
    for unchecked in &report.unchecked {
        write_unchecked(&mut writer, "", unchecked);
    }

    for cluster in &report.clusters {
        writer.line("");
        write_decision(
            &mut writer,
            &report.label(cluster),
            cluster,
            report.checked_at,
        );
        if with_details {
            writer.rows("source", &cluster.source);
        }
        write_problems(&mut writer, cluster);
        write_ranges(&mut writer, cluster);
        write_all_unchecked(&mut writer, cluster);
        write_table(&mut writer, &cluster.backups);
        if with_details {
            write_details(&mut writer, cluster);
        }
    }

    if report.next.is_some() {
        writer.line("");
    }
    writer.next_commands(report.next_steps());
    writer.finish()
}

/// Warns about the clusters whose latest backup has failed. The verdict covers only stored data, so
/// it can pass despite such a failure.
fn write_failed_backups(writer: &mut TextWriter, report: &BackupVerificationReport) {
    let clusters: Vec<String> = report
        .clusters
        .iter()
        .filter(|cluster| cluster.failed_backup.is_some())
        .map(|cluster| report.label(cluster))
        .collect();
    if !clusters.is_empty() {
        let names = abbreviate_list(&clusters);
        let text =
            format!("The latest backup of {names} failed. This result is for the other backups:");
        writer.styled_sentence(Style::Warning, &text);
    }
}

/// Returns, for example, `Failed: 2 of 3 backups complete, 1 damaged`.
fn headline(report: &BackupVerificationReport) -> String {
    let count = |state: &str| {
        let states = (report.backups()).map(|backup| data_state(&backup.restorability));
        states.filter(|other| *other == state).count()
    };
    let total = pluralize(report.backups().count(), "backup", "backups");
    let mut parts = vec![format!("{} of {total} complete", count("complete"))];
    for state in ["damaged", "unchecked", "uploading"] {
        if count(state) > 0 {
            parts.push(format!("{} {state}", count(state)));
        }
    }

    if report.verdict == IntegrityVerdict::Failed && count("damaged") == 0 {
        parts.push("but the binlogs of the best one cannot all be replayed".to_owned());
    }

    let verdict = match report.verdict {
        IntegrityVerdict::Passed => "Passed",
        IntegrityVerdict::NotChecked => "Not fully checked",
        IntegrityVerdict::Failed => "Failed",
    };
    let counts = format!("{verdict}: {}", parts.join(", "));
    let in_need: Vec<String> = (report.clusters.iter())
        .filter(|cluster| cluster.needs_full_backup)
        .map(|cluster| report.label(cluster))
        .collect();
    match in_need.as_slice() {
        [] => counts,
        [only] => format!("{counts}; {only} needs a new full backup"),
        several => format!(
            "{counts}; {} need a new full backup",
            abbreviate_list(several)
        ),
    }
}

fn write_decision(
    writer: &mut TextWriter,
    name: &str,
    cluster: &ClusterVerification,
    now: Timestamp,
) {
    let Some(best) = cluster.best() else {
        let decision = if !cluster.backups.is_empty() {
            "none of these backups can be restored"
        } else if cluster.unchecked.is_empty() {
            "there is no backup to check"
        } else {
            "not checked"
        };
        writer.styled_sentence(Style::Error, &format!("{name}: {decision}"));
        return;
    };

    if best.restorability.is_complete() {
        writer.sentence(&format!("{name}: restore `{}`", best.name));
        write_restore(writer, best, now);
        return;
    }

    let complete = (cluster.backups.iter()).filter(|backup| backup.restorability.is_complete());
    let unchecked = format!(
        "`{}` may be the best backup, but was not checked",
        best.name
    );
    match best_backup(complete, |backup| &backup.restorability) {
        Some(checked) => {
            writer.sentence(&format!("{name}: restore `{}`; {unchecked}", checked.name));
            write_restore(writer, checked, now);
        }
        None => writer.sentence(&format!("{name}: {unchecked}")),
    }
}

fn write_restore(writer: &mut TextWriter, backup: &VerifiedBackup, now: Timestamp) {
    let result = &backup.restorability;
    if let Some(until) = result.restorable_until() {
        let age = format_duration(now.duration_since(until).as_secs().max(0));
        let binlogs = (result.longest_replay().map(|(binlogs, _)| binlogs))
            .or_else(|| result.pitr_source().ok());
        let method = match binlogs {
            Some(binlogs) if binlogs.continuity.is_broken() => format!(
                "with the binlogs on `{}` and `pitr.type: date`; `latest` is not safe",
                binlogs.storage
            ),
            Some(binlogs) => format!("with the binlogs on `{}`", binlogs.storage),
            None => "without point-in-time recovery".to_owned(),
        };
        let time = format_time(until);
        writer.rows("until", [format!("{time} UTC ({age} ago), {method}")]);
    }
    writer.unwrapped_rows("from", [&backup.destination]);
}

fn write_problems(writer: &mut TextWriter, cluster: &ClusterVerification) {
    if let Some(name) = &cluster.failed_backup {
        let text = format!("the latest Backup, `{name}`; `leeward diagnose` finds the cause");
        writer.rows(FAILED, [text]);
    }

    for backup in &cluster.backups {
        let damage = backup.restorability.damage();
        let text = damage.map(|damage| format!("`{}`: {damage}", backup.name));
        writer.rows(DAMAGED, text);
    }

    let describe = |gap| describe_gap(gap, cluster);
    writer.rows(GAP, cluster.timeline.gaps.iter().map(describe));

    // The gaps are listed above. Other reasons against point-in-time recovery are not.
    if let Some(best) = cluster.best().map(|backup| &backup.restorability) {
        let continuity = best.active_binlogs().map(|check| &check.continuity);
        let warning = match continuity {
            Some(Continuity::Gap { replay, .. }) => replay.obstacle.clone(),
            _ => best.binlog_break(),
        };
        writer.rows(WARNING, warning);
        writer.rows(
            WARNING,
            best.binlogs_needing_upgrade().map(BinlogCheck::describe),
        );
    }
}

fn describe_gap(gap: &Gap, cluster: &ClusterVerification) -> String {
    let transactions = pluralize(gap.transactions, "transaction is", "transactions are");
    let mut checks = cluster
        .backups
        .iter()
        .flat_map(|backup| &backup.restorability.binlogs);
    let has_unread = checks.any(|check| matches!(check.continuity, Continuity::NotChecked(_)));
    let scope = if has_unread { " that was checked" } else { "" };
    let is_closed = (cluster.backups.iter()).any(|backup| backup.restorability.closes(gap));
    let status = if is_closed {
        "; a newer backup does not need them"
    } else {
        ""
    };
    let to = format_time(gap.to);
    let period = match gap.from {
        Some(from) => format!("between {} and {to}", format_time(from)),
        None => format!("before {to}"),
    };
    format!("{transactions} in no binlog{scope}, {period} UTC{status}")
}

fn write_ranges(writer: &mut TextWriter, cluster: &ClusterVerification) {
    let ranges = &cluster.timeline.ranges;
    // Without binlogs, the ranges are only the times in the table.
    if ranges.iter().all(|range| range.from == range.until) {
        return;
    }

    writer.rows("ranges", ranges.iter().map(describe_range));
}

fn describe_range(range: &RestorableRange) -> String {
    let from = format_time(range.from);
    let period = if range.from == range.until {
        format!("only {from}")
    } else {
        format!("{from} to {}", format_time(range.until))
    };
    let names: Vec<String> = (range.backups.iter())
        .map(|name| format!("`{name}`"))
        .collect();
    let binlogs = (range.binlog_storage.as_ref())
        .map_or_default(|storage| format!(" with the binlogs on `{storage}`"));

    format!("{period} UTC: {}{binlogs}", abbreviate_list(&names))
}

fn write_all_unchecked(writer: &mut TextWriter, cluster: &ClusterVerification) {
    for unchecked in &cluster.unchecked {
        write_unchecked(writer, "", unchecked);
    }

    let mut obstacles: Vec<(&Unchecked, String)> = Vec::new();
    let mut without_checksums = Vec::new();
    for backup in &cluster.backups {
        let result = &backup.restorability;
        if let Completeness::NotChecked(unchecked) = &result.data {
            obstacles.push((unchecked, format!("`{}`", backup.name)));
            continue;
        }

        for check in &result.binlogs {
            if let Continuity::NotChecked(unchecked) = &check.continuity {
                let obstacle = (unchecked, format!("binlogs on `{}`", check.storage));
                if !obstacles.contains(&obstacle) {
                    obstacles.push(obstacle);
                }
            }
        }
        if result.has_unverified_checksums() {
            without_checksums.push(format!("`{}`", backup.name));
        }
    }

    for (unchecked, subjects) in group_by_key(obstacles) {
        let subjects = format!("{}: ", abbreviate_list(&subjects));
        write_unchecked(writer, &subjects, unchecked);
    }
    // A deep check reads every chunk, so a reader might assume the same of the binlogs.
    let is_deep_with_replay = |backup: &VerifiedBackup| {
        let result = &backup.restorability;
        matches!(result.data, Completeness::Complete(contents) if contents.deep)
            && result.longest_replay().is_some()
    };
    if cluster.backups.iter().any(is_deep_with_replay) {
        let text = "the content of the binlogs: only their GTID sets were compared";
        writer.rows(UNCHECKED, [text]);
    }
    if !without_checksums.is_empty() {
        let names = abbreviate_list(&without_checksums);
        let text = format!("checksums of {names}: the ETags are not MD5 sums");
        writer.rows(UNCHECKED, [text]);
    }
}

fn write_unchecked(writer: &mut TextWriter, prefix: &str, unchecked: &Unchecked) {
    writer.rows(UNCHECKED, [format!("{prefix}{}", unchecked.message)]);
    writer.hint(INDENT, unchecked.hint.as_ref());
}

fn write_table(writer: &mut TextWriter, backups: &[VerifiedBackup]) {
    if backups.is_empty() {
        return;
    }
    let mut headers = HEADERS.to_vec();
    let mut rows: Vec<Vec<String>> = backups.iter().map(table_row).collect();

    // A column of storages is shown only if there are several.
    let storages: BTreeSet<_> = backups.iter().map(|backup| &backup.storage).collect();
    let binlog_storages: BTreeSet<_> = (backups.iter())
        .flat_map(|backup| &backup.restorability.binlogs)
        .map(|check| &check.storage)
        .collect();
    for (column, names) in [
        (BINLOG_STORAGE_COLUMN, binlog_storages),
        (STORAGE_COLUMN, storages),
    ] {
        if names.len() <= 1 {
            headers.remove(column);
            for row in &mut rows {
                row.remove(column);
            }
        }
    }
    writer.table(&headers, rows);
}

fn table_row(backup: &VerifiedBackup) -> Vec<String> {
    let result = &backup.restorability;
    let or_dash = |time: Option<Timestamp>| time.map_or("-".to_owned(), format_time);
    let data = match &result.data {
        Completeness::Complete(contents) => format!("complete, {}", format_size(contents.bytes)),
        _ => data_state(result).to_owned(),
    };
    let qualifier = result.finished_by.map_or("", |_| "after ");
    let binlog_storage = (result.longest_replay()).map_or("-", |(binlogs, _)| &binlogs.storage);

    vec![
        backup.name.clone(),
        backup.storage.clone(),
        data,
        binlog_state(result).to_owned(),
        format!("{qualifier}{}", or_dash(result.finished_at)),
        or_dash(result.restorable_until()),
        binlog_storage.to_owned(),
    ]
}

fn data_state(result: &Restorability) -> &'static str {
    match result.data {
        Completeness::Complete(_) => "complete",
        Completeness::Damaged { .. } => "damaged",
        Completeness::Uploading => "uploading",
        Completeness::NotChecked(_) => "unchecked",
    }
}

fn binlog_state(result: &Restorability) -> &'static str {
    let check = result.active_binlogs().or(result.binlogs.first());
    match check.map(|check| &check.continuity) {
        None => "-",
        Some(Continuity::Gap { .. }) => "gap",
        Some(_) if result.pitr_refused => "refused",
        Some(Continuity::Continuous(_)) => "continuous",
        Some(Continuity::Superseded { .. }) => "superseded",
        Some(Continuity::Unusable { .. }) => "unusable",
        Some(Continuity::Pending) if result.pitr_source().is_ok() => "continuous",
        Some(Continuity::Pending) => "pending",
        Some(Continuity::NotChecked(_)) => "unchecked",
    }
}

fn write_details(writer: &mut TextWriter, cluster: &ClusterVerification) {
    let skipped =
        (cluster.skipped.iter()).map(|backup| format!("`{}` is {}", backup.name, backup.state));
    writer.rows("skipped", skipped);
    writer.unwrapped_rows(
        "missing",
        cluster.timeline.gaps.iter().map(|gap| &gap.gtids),
    );

    for backup in &cluster.backups {
        let result = &backup.restorability;
        writer.line(&backup.name);
        writer.unwrapped_rows("from", [&backup.destination]);
        writer.rows("data", [result.data.to_string()]);
        for check in &result.binlogs {
            writer.rows("binlogs", [check.describe()]);
            let last =
                (check.continuity.replay()).and_then(|replay| replay.last_transaction.as_ref());
            writer.rows(
                "binlogs",
                last.map(|gtid| format!("last transaction: {gtid}")),
            );
        }
    }
}

/// Formats a time in UTC as `spec.pitr.date` of a restore takes it.
fn format_time(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M:%S").to_string()
}
