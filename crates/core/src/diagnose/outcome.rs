//! Reads the outcome of logs: chooses between `Healthy` and `CannotTell` if they show no specific
//! cause, and lists caveats such as an empty log.
//!
//! A log is either from a real backup or from a probe (test requests from this machine). Its
//! sightings are the groups of lines that match a known message.

use super::cause::{Cause, Confidence};
use super::evidence::{Log, LogOrigin};
use super::meaning::collector_fails;
use super::probe::{includes_write, is_probe, is_unused_storage_probe};
use super::signature::LineMeaning;
use super::suspect::{Citation, MAX_CITATIONS, Suspect};

/// The kinds of line that report a failure without giving its cause.
const FAILURES: [LineMeaning; 3] = [
    LineMeaning::Failed,
    LineMeaning::UploadAbandoned,
    LineMeaning::ConnectionBroke,
];

/// Returns `Healthy` or `CannotTell` for logs that show no current cause, with the supporting
/// lines.
///
/// `has_unordered_error` means that some error could have come either before or after a success.
pub(super) fn healthy_or_unknown(
    logs: &[&Log],
    resolved: &[Suspect],
    has_unordered_error: bool,
) -> Suspect {
    let successful_logs: Vec<&Log> = logs
        .iter()
        .copied()
        .filter(|log| ends_in_success(log))
        .collect();
    let has_real_backup = successful_logs.iter().any(|log| !is_probe(&log.name));

    // Without a real backup, every probe of a storage in use must have succeeded.
    let has_inconclusive_probe = logs
        .iter()
        .any(|log| is_probe(&log.name) && !is_unused_storage_probe(log) && !ends_in_success(log));
    let is_healthy = !has_unordered_error
        && !successful_logs.is_empty()
        && !logs.iter().any(|log| ends_in_failure(log))
        && (has_real_backup || !has_inconclusive_probe);

    // Reads alone prove little, because they also succeed on a full storage.
    let has_written = has_real_backup || successful_logs.iter().all(|log| includes_write(log));
    let confidence = if !is_healthy || !has_written {
        Confidence::Possible
    } else if resolved.is_empty() {
        Confidence::Certain
    } else {
        Confidence::Likely
    };

    let (cause, citations) = if is_healthy {
        (Cause::Healthy, cite_lines(logs, &[LineMeaning::Succeeded]))
    } else {
        (Cause::CannotTell, cite_lines(logs, &FAILURES))
    };
    let is_from_outside = citations.iter().all(|citation| is_probe(&citation.source));

    Suspect {
        cause,
        confidence,
        advice: cause.into(),
        has_earlier_success: false,
        operations: Vec::new(),
        endpoint: None,
        line_count: citations.len() as u64,
        citations,
        is_from_outside,
    }
}

/// Cites a few lines of the `wanted` kinds.
fn cite_lines(logs: &[&Log], wanted: &[LineMeaning]) -> Vec<Citation> {
    let mut citations = Vec::new();
    for log in logs {
        for sighting in &log.sightings {
            if wanted.contains(&sighting.signature.meaning)
                && let Some(line) = sighting.sample_lines.last()
            {
                citations.push(Citation::new(log, sighting, line));
            }
        }
    }

    // Logs from a cluster are sorted oldest first, but the newest matter most.
    if logs
        .iter()
        .any(|log| log.context.source != LogOrigin::Supplied)
    {
        citations.reverse();
    }

    citations.truncate(MAX_CITATIONS);
    citations
}

/// Returns whether a backup or the binlog collector is still failing at the end of `log`.
fn ends_in_failure(log: &Log) -> bool {
    let has_failure = FAILURES
        .iter()
        .any(|failure| log.has_line_meaning(*failure));
    (has_failure && !ends_in_success(log)) || collector_fails(log)
}

/// Returns whether `log` reports a success with no failure after it.
pub(super) fn ends_in_success(log: &Log) -> bool {
    let last_position = |wanted: &[LineMeaning]| {
        let matching = log
            .sightings
            .iter()
            .filter(|sighting| wanted.contains(&sighting.signature.meaning));
        matching.map(|sighting| sighting.last_position).max()
    };
    last_position(&[LineMeaning::Succeeded])
        .is_some_and(|succeeded| last_position(&FAILURES).is_none_or(|failed| failed < succeeded))
}

/// Returns notes about logs that are empty, are truncated, or show a success although others show a
/// failure.
pub(super) fn log_caveats(logs: &[&Log], suspects: &[Suspect]) -> Vec<String> {
    let mut notes = Vec::new();
    let supplied = || {
        logs.iter()
            .filter(|log| log.context.source == LogOrigin::Supplied)
    };
    let is_cited = |log: &Log| {
        suspects
            .iter()
            .flat_map(|suspect| &suspect.citations)
            .any(|citation| citation.source == log.name)
    };

    // A successful log that supports none of the suspected causes may be newer than the failure.
    let uncited_success = supplied().find(|log| {
        !is_probe(&log.name) && log.has_line_meaning(LineMeaning::Succeeded) && !is_cited(log)
    });
    if !suspects.is_empty()
        && let Some(log) = uncited_success
    {
        notes.push(format!(
            "`{}` shows a successful backup: if it is newer than the failed one, the problem is over",
            log.name
        ));
    }

    let empty = supplied().filter(|log| log.byte_count == 0);
    notes.extend(empty.map(|log| format!("`{}` is empty", log.name)));
    let truncated = logs.iter().filter(|log| log.has_overlong_line);
    notes.extend(truncated.map(|log| {
        format!(
            "`{}` has a very long line: only its start was read",
            log.name
        )
    }));

    notes
}
