//! The text output of `leeward status`: a table of incidents, their problems and the next commands.
//!
//! The report has one entry for each incident and cluster.

use std::collections::BTreeSet;

use super::{Advice, IncidentGitState, IncidentStatus, LiveStatus, StatusReport};
use crate::report::StyledText;
use crate::report::clock::{self, format_duration};
use crate::report::finding::{FindingReport, WHOLE_RUN};
use crate::report::phrases::{abbreviate_list, group_by_ordered_key, pluralize};
use crate::report::revision::abbreviate_commit;
use crate::report::writer::{INDENT, TextWriter};

const HEADERS: [&str; 6] = [
    "INCIDENT",
    "CLUSTER",
    "FROM → TO",
    "STAGE",
    "AGE",
    "PULL REQUEST",
];
const CLUSTER_COLUMN: usize = 1;

/// The most commands that the short output lists.
const MAX_COMMANDS: usize = 3;
/// More clusters than this share a row of the table if they differ in nothing else.
const MAX_SEPARATE_ROWS: usize = 5;

const AHEAD_OF_GIT: &str = "the cluster has the change and Git does not: if it is merged, run `git fetch`; otherwise merge it before you resume the controller";

const NOT_FETCHED: &str = "`status` does not fetch, so it shows a merge only after `git fetch`";

pub(super) fn render(report: &StatusReport, with_details: bool) -> StyledText {
    let mut writer = TextWriter::default();
    if report.incidents.is_empty() {
        let base = &report.base;
        let commit = abbreviate_commit(&report.commit);
        writer.line(&match report.hidden_incident_count {
            0 => format!("No open incident in {base} {commit} or on a branch of leeward."),
            hidden_count => format!(
                "No open incident in {base} {commit} or on a branch of leeward matches. The flags hide {}.",
                pluralize(hidden_count, "incident", "incidents")
            ),
        });
    } else {
        write_table(&mut writer, &report.incidents);
    }

    if with_details {
        report
            .incidents
            .iter()
            .for_each(|entry| write_details(&mut writer, entry));
        writer.findings(report.findings.iter().cloned());

        // End with the commands that no entry above has shown: those that several clusters share.
        let entries = report.incidents.iter();
        let listed: BTreeSet<_> = entries.filter_map(|entry| entry.next.as_ref()).collect();
        let commands = report.next_commands.iter();
        writer.next_commands(commands.filter(|command| !listed.contains(command)));
    } else {
        write_summary(&mut writer, report);
    }

    writer.finish()
}

fn write_summary(writer: &mut TextWriter, report: &StatusReport) {
    let name = |entry: &IncidentStatus| entry.cluster_name().unwrap_or(&entry.incident).to_owned();
    let has_problem = |entry: &&IncidentStatus| {
        !matches!(
            entry.git_state,
            IncidentGitState::Proposed | IncidentGitState::InBase
        )
    };

    writer.grouped_messages(
        report
            .incidents
            .iter()
            .filter(has_problem)
            .map(|entry| (name(entry), entry.state_description.clone())),
    );
    let ahead_of_git = report
        .incidents
        .iter()
        .filter(|entry| entry.live.as_ref().is_some_and(|live| live.is_ahead_of_git));
    writer.grouped_messages(ahead_of_git.map(|entry| (name(entry), AHEAD_OF_GIT.to_owned())));
    clock::write_summary(
        writer,
        report
            .incidents
            .iter()
            .filter_map(|entry| entry.clock.as_ref()),
    );

    let read_errors = report.incidents.iter().flat_map(|entry| {
        let errors = entry.live.iter().flat_map(|live| &live.read_errors);
        errors.map(|message| {
            (
                entry.cluster_name().unwrap_or(WHOLE_RUN),
                FindingReport::read_error(message, None),
            )
        })
    });

    writer.important_findings(
        report.incidents.len(),
        report
            .findings
            .iter()
            .map(|finding| (WHOLE_RUN, finding.clone()))
            .chain(read_errors),
    );

    let old_backup_rows = report
        .incidents
        .iter()
        .filter_map(|entry| describe_old_backups(entry.live.as_ref()?));
    writer.unwrapped_rows("old", old_backup_rows.take(MAX_COMMANDS));

    if report
        .incidents
        .iter()
        .any(|entry| entry.proposed.is_some())
    {
        writer.rows("note", [NOT_FETCHED]);
    }
    write_advice(writer, "note", &report.incidents, |entry| &entry.notes);
    write_advice(writer, "waiting", &report.incidents, |entry| {
        entry.waiting_for.as_slice()
    });

    writer.first_commands(&report.next_commands, MAX_COMMANDS);
}

/// Writes each distinct message once, with the commands of its first clusters.
fn write_advice(
    writer: &mut TextWriter,
    label: &'static str,
    entries: &[IncidentStatus],
    select: impl Fn(&IncidentStatus) -> &[Advice],
) {
    let by_message = group_by_ordered_key(entries.iter().flat_map(|entry| {
        let name = entry.cluster_name().unwrap_or(&entry.incident);
        (select(entry).iter()).map(move |advice| (&advice.message, (name, &advice.hint)))
    }));

    for (message, clusters) in by_message {
        let names: Vec<&str> = clusters.iter().map(|(name, _)| *name).collect();
        if names.len() == entries.len() {
            writer.rows(label, [message]);
        } else {
            writer.rows(label, [format!("{}: {message}", abbreviate_list(&names))]);
        }

        let mut hints: Vec<_> = clusters
            .iter()
            .filter_map(|(_, hint)| hint.as_ref())
            .collect();
        hints.dedup();
        for hint in hints.iter().take(MAX_COMMANDS) {
            writer.hint(INDENT, Some(hint));
        }
        if hints.len() > MAX_COMMANDS {
            let omitted_count = hints.len() - MAX_COMMANDS;
            writer.rows(label, [format!("… and {omitted_count} more: --details")]);
        }
    }
}

fn write_table(writer: &mut TextWriter, entries: &[IncidentStatus]) {
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let shared_cells = |entry: &IncidentStatus| {
        let age = entry.age_seconds.map(|seconds| {
            if seconds < 60 {
                "0 min".to_owned()
            } else {
                format_duration(seconds)
            }
        });
        let pull = entry
            .latest_pull_request()
            .map(|pull| format!("#{} {}", pull.number, pull.state));

        vec![
            entry.incident.clone(),
            entry.describe_route(),
            entry.describe_stage(),
            or_dash(age),
            or_dash(pull),
        ]
    };
    let clusters_by_cells = group_by_ordered_key(
        entries
            .iter()
            .map(|entry| (shared_cells(entry), entry.cluster_name().unwrap_or("-"))),
    );

    let mut rows = Vec::new();
    for (cells, clusters) in clusters_by_cells {
        let cluster_cells = if clusters.len() > MAX_SEPARATE_ROWS {
            vec![format!("{} clusters", clusters.len())]
        } else {
            clusters.into_iter().map(str::to_owned).collect()
        };
        for cluster_cell in cluster_cells {
            let mut row = cells.clone();
            row.insert(CLUSTER_COLUMN, cluster_cell);
            rows.push(row);
        }
    }

    // Leave out the last column if no pull request is known. The forge may not have been asked, so
    // an empty column would wrongly say that there is no pull request.
    let has_pull_requests = (entries.iter()).any(|entry| entry.latest_pull_request().is_some());
    let column_count = HEADERS.len() - usize::from(!has_pull_requests);
    for row in &mut rows {
        row.truncate(column_count);
    }
    writer.table(&HEADERS[..column_count], rows);
}

fn write_details(writer: &mut TextWriter, entry: &IncidentStatus) {
    let cluster_suffix = entry
        .cluster_name()
        .map_or_default(|cluster| format!(" of {cluster}"));
    writer.line("");
    writer.line(&format!("{}{cluster_suffix}", entry.incident));
    writer.rows("state", [&entry.state_description]);
    writer.rows(
        "cause",
        Some(&entry.cause).filter(|cause| !cause.is_empty()),
    );
    if entry.failed_storages.len() > 1 {
        writer.rows("storages", [entry.failed_storages.join(", ")]);
    }
    let compare_url = entry
        .proposed
        .as_ref()
        .and_then(|proposed| proposed.compare_url.as_ref());
    writer.unwrapped_rows(
        "page",
        entry
            .latest_pull_request()
            .map(|pull| &pull.url)
            .or(compare_url),
    );
    writer.rows("live", entry.live.iter().flat_map(describe_live_state));
    writer.unwrapped_rows("old", entry.live.as_ref().and_then(describe_old_backups));
    writer.rows("clock", entry.clock.iter().flat_map(clock::detail_lines));

    let notes = entry.notes.iter().map(|note| ("note", note));
    for (label, advice) in notes.chain(entry.waiting_for.iter().map(|wait| ("waiting", wait))) {
        writer.rows(label, [&advice.message]);
        writer.hint(INDENT, advice.hint.as_ref());
    }

    writer.unwrapped_rows("next", entry.next.as_ref().map(ToString::to_string));
}

/// Lists the backups on the storages that an incident left, with the command that shows their
/// details.
fn describe_old_backups(live: &LiveStatus) -> Option<String> {
    let command = live.list_old_backups_command.as_ref()?;
    Some(format!(
        "backups left behind: {}: {command}",
        abbreviate_list(&live.old_backups)
    ))
}

fn describe_live_state(live: &LiveStatus) -> Vec<String> {
    let reconciliation_note = if live.is_observed {
        ""
    } else {
        ", not reconciled yet"
    };
    let state = live
        .state
        .as_ref()
        .map(|state| format!("cluster {state}{reconciliation_note}"));
    let backup = |backup: &super::LiveBackup| {
        let created = backup.created.map_or_default(clock::format_time);
        format!(
            "Backup {} on `{}`: {} {created}",
            backup.name, backup.storage, backup.state
        )
    };

    let errors = live
        .read_errors
        .iter()
        .map(|error| format!("not read: {error}"));
    let ahead_of_git = live.is_ahead_of_git.then(|| AHEAD_OF_GIT.to_owned());
    state
        .into_iter()
        .chain(ahead_of_git)
        .chain(live.backups.iter().map(backup))
        .chain(errors)
        .collect()
}
