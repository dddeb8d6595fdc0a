//! Reads the outcome of logs: chooses between `Healthy` and `CannotTell` if they show no specific
//! cause, and lists caveats such as an empty log.
//!
//! A log is either from a real backup or from a probe (test requests from this machine). Its
//! matches are the groups of lines that match a known message.

use std::cmp::Reverse;

use super::meaning::{Resolution, collector_fails, has_earlier_upload, resolution};
use super::suspect::{Citation, MAX_CITATIONS, Suspect};
use crate::diagnose::classify::signature::{LineMeaning, Specificity};
use crate::diagnose::classify::{BACKUP_ENDED, BACKUP_STARTED};
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLines};
use crate::diagnose::parse::detect_job;
use crate::diagnose::probe::results::{
    includes_write, is_probe, is_unused_storage_probe, is_user_supplied,
};
use crate::diagnose::remedy::advice::{Advice, Check};
use crate::model::cause::{Cause, Confidence};
use crate::model::job::Job;
use crate::redact::redact_quoted;

/// Returns `Healthy` or `CannotTell` for logs that show no current cause, with the supporting
/// lines.
///
/// `has_unordered_error` means that some error could have come either before or after a success.
pub(super) fn healthy_or_unknown(
    logs: &[&Log],
    resolved: &[Suspect],
    has_unordered_error: bool,
) -> Suspect {
    let successful_logs: Vec<&Log> = logs.iter().copied().filter(|log| ends_well(log)).collect();
    let has_real_backup = successful_logs.iter().any(|log| !is_probe(&log.name));

    // Without a real backup, every probe of a storage in use must have succeeded.
    let has_inconclusive_probe = logs
        .iter()
        .any(|log| is_probe(&log.name) && !is_unused_storage_probe(log) && !ends_in_success(log));
    let is_healthy = !has_unordered_error
        && !successful_logs.is_empty()
        && !logs
            .iter()
            .any(|log| ends_in_failure(log) || (is_user_supplied(log) && stops_during_backup(log)))
        && (has_real_backup || !has_inconclusive_probe);

    // Reads alone prove little, because they also succeed on a full storage.
    let has_written = has_real_backup || successful_logs.iter().all(|log| includes_write(log));
    let confidence = if !is_healthy || !has_written {
        Confidence::Possible
    } else if resolved.is_empty() && !successful_logs.iter().all(|log| lacks_upload(log)) {
        Confidence::Certain
    } else {
        Confidence::Likely
    };

    let (cause, cited) = if is_healthy {
        let is_success = |matched: &MatchedLines| {
            matched.signature.meaning == LineMeaning::Succeeded
                || matched.signature.id == BACKUP_ENDED
        };
        (Cause::Healthy, newest_first(logs, is_success))
    } else {
        (Cause::CannotTell, failures_without_cause(logs))
    };
    let advice = cited
        .iter()
        .find_map(|(_, matched)| matched.signature.advice.map(Advice::from))
        .unwrap_or_else(|| {
            default_advice(cause, logs, cited.first().map(|(log, _)| *log), resolved)
        });
    let citations: Vec<Citation> = cited
        .iter()
        .take(MAX_CITATIONS)
        .map(|(log, matched)| Citation::new(log, matched, &matched.latest_line))
        .collect();
    let is_from_outside = citations.iter().all(|citation| is_probe(&citation.source));

    let mut suspect = Suspect {
        advice,
        is_from_outside,
        ..Suspect::new(cause, confidence, citations)
    };
    if let Some((log, matched)) = cited.first().filter(|_| !is_healthy) {
        suspect.job = matched.job;
        suspect.has_unknown_error = is_unknown_error(matched);
        suspect.peer = matched.peer;
        suspect.decisive_line.clone_from(&matched.latest_line.text);
        suspect.has_earlier_upload = has_earlier_upload(log, matched);
        suspect.status = cited
            .iter()
            .find_map(|(_, matched)| matched.status.clone())
            .unwrap_or_default();
    }
    let has_only_binlogs = is_healthy && cited.is_empty();
    if has_only_binlogs {
        suspect.job = Some(Job::Collector);
        suspect.is_from_outside = false;
        "the collector has no binlog left to upload. Its log says nothing about full backups"
            .clone_into(&mut suspect.advice.text);
    }
    if has_only_binlogs || (!is_healthy && !suspect.has_unknown_error) {
        quote_last_lines(&mut suspect, logs);
    }
    suspect
}

/// Returns whether a user-supplied log shows no uploaded chunk. Its success then rests only on the
/// message of the backup script.
fn lacks_upload(log: &Log) -> bool {
    is_user_supplied(log) && log.last_chunk_upload.is_none()
}

/// Adds the end of the newest log of a failed job, or of the user's text, to the evidence.
fn quote_last_lines(suspect: &mut Suspect, logs: &[&Log]) {
    let is_worth_quoting = |log: &&&Log| {
        let is_text = match log.context.source {
            LogOrigin::Supplied => is_user_supplied(log),
            LogOrigin::Container => log.context.backup.is_some(),
            LogOrigin::ObjectStatus => false,
        };
        // Do not quote the output of `kubectl get`. Its rows are not in chronological order, so its
        // last lines mean nothing.
        let is_table = log.sightings.iter().any(|matched| matched.status.is_some());
        is_text && !is_table && !ends_in_success(log)
    };
    let Some(log) = logs.iter().rfind(is_worth_quoting) else {
        return;
    };

    for line in &log.last_lines {
        let citation = Citation::from_last_line(log, line);
        if suspect
            .citations
            .iter()
            .all(|cited| cited.position() != citation.position())
        {
            suspect.citations.push(citation);
            suspect.line_count += 1;
        }
    }
}

/// Returns `CannotTell` for a failed call to a server that may or may not be the storage.
pub(super) fn unidentified_peer(log: &Log, matched: &MatchedLines) -> Suspect {
    let server = matched.subject.host().map_or_else(
        || "a server".to_owned(),
        |host| format!("`{}`", redact_quoted(&host)),
    );
    let citation = Citation::new(log, matched, &matched.latest_line);
    let mut suspect = Suspect::new(Cause::CannotTell, Confidence::Possible, vec![citation]);
    suspect.job = matched.job;
    suspect.advice.text = format!(
        "a call to {server} failed, and nothing shows that this is the storage. Compare it with the storage's \
         `endpointUrl`, and check that server and the network path to it; do not move backups or change keys yet"
    );
    suspect
}

/// Returns the advice if no cited line has any.
fn default_advice(
    cause: Cause,
    logs: &[&Log],
    failed_log: Option<&Log>,
    resolved: &[Suspect],
) -> Advice {
    match (cause, resolved.first()) {
        (Cause::CannotTell, _) if failed_log.is_some_and(has_start_of_backup) => Advice {
            text: "the log reports the failure, but no error of the storage. Read the donor node's log and its \
                   `/var/lib/mysql/innobackup.backup.log`, and check the pod's events".to_owned(),
            ..cause.into()
        },
        (Cause::CannotTell, _) if let Some(log) = failed_log => Advice {
            text: format!(
                "`{}` reports the failure, but not its reason. Look for that in the whole log of the pod that failed",
                log.name
            ),
            check: Some(Check::BackupLogs),
            ..cause.into()
        },
        (Cause::CannotTell, Some(earlier)) => Advice {
            text: format!(
                "the last error ({}) is over, but the log shows no completed backup. If that error \
                 returns: {}",
                earlier.cause.name(),
                earlier.advice.text
            ),
            ..cause.into()
        },
        (Cause::CannotTell, None) if logs.iter().any(|log| stops_during_backup(log)) => Advice {
            text: "the log stops without an error or a completed backup. The job may still run, hang or have been killed, \
                   or the text is cut short. The state of its pod shows which".to_owned(),
            ..cause.into()
        },
        _ => cause.into(),
    }
}

fn stops_during_backup(log: &Log) -> bool {
    (last_backup_step(log).is_some() || has_start_of_backup(log))
        && !ends_in_success(log)
        && !log.sightings.iter().any(MatchedLines::is_relevant_error)
}

/// Returns whether a log includes the start of a backup. It is then more than an excerpt, so asking
/// the user for the whole log would not help.
pub(super) fn has_start_of_backup(log: &Log) -> bool {
    log.sightings.iter().any(|matched| {
        matches!(
            matched.signature.meaning,
            LineMeaning::Connected | LineMeaning::ScriptCommand
        ) && !matched.job.is_some_and(Job::is_restore)
    })
}

/// Returns the matched lines that satisfy `predicate`, the newest first.
fn newest_first<'a>(
    logs: &[&'a Log],
    predicate: impl Fn(&MatchedLines) -> bool,
) -> Vec<(&'a Log, &'a MatchedLines)> {
    let mut logs = logs.to_vec();
    // Logs from a cluster are sorted oldest first. The order of supplied logs is the user's.
    if logs
        .iter()
        .any(|log| log.context.source != LogOrigin::Supplied)
    {
        logs.reverse();
    }

    let mut found = Vec::new();
    for log in logs {
        let mut groups: Vec<&MatchedLines> = log
            .sightings
            .iter()
            .filter(|matched| predicate(matched))
            .collect();
        groups.sort_by_key(|matched| Reverse(matched.last_position));
        found.extend(groups.into_iter().map(|matched| (log, matched)));
    }
    found
}

/// Returns the current failures that name no cause, the most informative first. Without any, returns
/// the false alarms and the unfinished steps that no upload follows.
fn failures_without_cause<'a>(logs: &[&'a Log]) -> Vec<(&'a Log, &'a MatchedLines)> {
    let mut failures = newest_first(logs, is_failure);
    failures.retain(|(log, matched)| {
        resolution(log, matched, Cause::CannotTell) != Resolution::Resolved
    });
    failures.sort_by_key(|(_, matched)| {
        // Among the rows of a table, the pod of a job matters more than one of the database.
        let is_job_status = matched.status.is_some() && matched.job.is_some();
        Reverse((
            matched.is_relevant_error(),
            matched.signature.specificity,
            is_job_status,
        ))
    });
    if failures.is_empty() {
        let mut lines = newest_first(logs, |matched| {
            matches!(
                matched.signature.meaning,
                LineMeaning::FalseAlarm | LineMeaning::BinlogStarted
            )
        });
        lines.retain(|(log, matched)| {
            log.last_binlog_upload.max(log.last_chunk_upload) < Some(matched.last_position)
        });
        return lines;
    }
    failures
}

/// Returns a note that quotes the latest error that no cause explains.
pub(super) fn unexplained_error_note(logs: &[&Log]) -> Option<String> {
    let (log, matched) = failures_without_cause(logs)
        .into_iter()
        .find(|(log, matched)| is_unknown_error(matched) && !is_probe(&log.name))?;
    let citation = Citation::new(log, matched, &matched.latest_line);
    Some(format!(
        "`{}` has an error that leeward does not know: {}",
        citation.position(),
        citation.text
    ))
}

fn is_unknown_error(failure: &MatchedLines) -> bool {
    failure.is_relevant_error() && failure.signature.specificity == Specificity::General
}

/// Returns whether the lines report a failure without giving its cause.
fn is_failure(matched: &MatchedLines) -> bool {
    matches!(
        matched.signature.meaning,
        LineMeaning::Failed | LineMeaning::UploadAbandoned
    )
}

/// Returns whether a backup or the binlog collector is still failing at the end of `log`.
fn ends_in_failure(log: &Log) -> bool {
    (last_failure(log).is_some() && !ends_well(log)) || collector_fails(log)
}

fn ends_well(log: &Log) -> bool {
    ends_in_success(log) || has_finished_its_work(log)
}

/// Returns whether the user's log of a collector or an operator has finished all work that it has
/// begun, and has overcome each failure. In a live cluster, the Backups show that instead.
///
/// Such a log is only likely healthy, because it shows only a part of the work.
fn has_finished_its_work(log: &Log) -> bool {
    let groups = log.sightings.iter();
    let last_binlog_start = groups
        .filter(|matched| matched.signature.meaning == LineMeaning::BinlogStarted)
        .map(|matched| matched.last_position)
        .max();
    let is_ongoing = |matched: &MatchedLines| {
        is_failure(matched)
            && matched.is_relevant_error()
            && resolution(log, matched, Cause::CannotTell) != Resolution::Resolved
    };
    let with_id = |id| {
        let groups = log.sightings.iter();
        groups.filter(move |matched| matched.signature.id == id)
    };
    let has_ended = |start: &MatchedLines| {
        with_id(BACKUP_ENDED).any(|end| {
            end.last_position >= start.last_position && start.has_same_cluster(end) != Some(false)
        })
    };
    let is_from_backup_pod = log.last_chunk_upload.is_some() || has_start_of_backup(log);

    is_user_supplied(log)
        && !is_from_backup_pod
        && log.partly_read_until.is_none()
        && (log.last_binlog_upload.is_some() || with_id(BACKUP_ENDED).next().is_some())
        && last_binlog_start <= log.last_binlog_upload
        && with_id(BACKUP_STARTED).all(has_ended)
        && !log.sightings.iter().any(is_ongoing)
}

/// Returns whether `log` reports a success with no failure after it.
pub(super) fn ends_in_success(log: &Log) -> bool {
    let successes = log
        .sightings
        .iter()
        .filter(|matched| matched.signature.meaning == LineMeaning::Succeeded);
    successes.map(|matched| matched.last_position).max()
        > last_failure(log).max(last_backup_step(log))
}

/// Returns the position of the last line that shows a backup at work. After a success, that is a new run.
fn last_backup_step(log: &Log) -> Option<u64> {
    let is_step = |matched: &&MatchedLines| match matched.signature.meaning {
        LineMeaning::Connected => true,
        LineMeaning::JobMarker => detect_job(&matched.latest_line.text) == Some(Job::Backup),
        _ => false,
    };
    let steps = log.sightings.iter().filter(is_step);
    let last_step = steps.map(|matched| matched.last_position).max();
    last_step.max(log.last_chunk_upload)
}

/// Returns the position of the last failure without a cause. The end of a part that was searched
/// only for known errors counts too, because that part may hide such a failure.
fn last_failure(log: &Log) -> Option<u64> {
    let failures = log
        .sightings
        .iter()
        .filter(|matched| is_failure(matched) && matched.is_relevant_error());
    failures
        .map(|matched| matched.last_position)
        .max()
        .max(log.partly_read_until)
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
    notes.extend(logs.iter().filter(|log| log.partly_read_until.is_some()).map(|log| {
        format!("`{}` has very many unknown errors: its middle was searched only for known ones", log.name)
    }));
    let truncated = logs.iter().filter(|log| log.has_overlong_line);
    notes.extend(truncated.map(|log| {
        format!(
            "`{}` has a very long line: only its start was read",
            log.name
        )
    }));

    notes
}
