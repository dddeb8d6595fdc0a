//! Combines the matches from several logs into a ranked list of causes.
//!
//! An error that is followed by a success counts as resolved. Errors about a storage rank above
//! errors about other hosts, and an error about an unrelated host is never the leading cause.
//!
//! Lines that match one known message (signature) are interpreted as a group. All groups that
//! show the same cause make a suspect.

use super::chronology::mark_outdated;
use super::doubt::find_doubt;
use super::meaning::{Meaning, Resolution, interpret, is_explained_closing_line, resolution};
use super::outcome::{
    has_start_of_backup, healthy_or_unknown, log_caveats, unexplained_error_note, unidentified_peer,
};
use super::peer::relevance;
use super::ranking::{ClassifiedMatch, MatchesByCause, Ranking};
use super::suspect::Suspect;
use crate::diagnose::evidence::{DatedLog, Log, LogOrigin, MatchedLines};
use crate::diagnose::probe::results::is_user_supplied;
use crate::diagnose::remedy::advice::Check;
use crate::diagnose::scan::line_subject::{MINIO_DEPENDENCY, Relevance, StorageHosts};
use crate::model::cause::Confidence;
use crate::redact::redact_quoted;

const MAX_OTHER_HOST_NOTES: usize = 3;

/// The causes found in a set of logs.
pub(crate) struct Judgement {
    /// The most likely cause.
    pub(crate) leading_suspect: Suspect,
    /// Other possible causes, most likely first.
    pub(crate) other_suspects: Vec<Suspect>,
    /// Earlier problems that no longer occur.
    pub(crate) resolved_suspects: Vec<Suspect>,
    /// Caveats to show with the result.
    pub(crate) notes: Vec<String>,
}

/// Ranks the causes that `logs` point to. `hosts` tells the storages apart from other hosts.
pub(crate) fn judge_logs(logs: &[DatedLog<'_>], hosts: &StorageHosts) -> Judgement {
    let (logs, chronology_notes) = mark_outdated(logs, hosts);

    let mut active_matches = MatchesByCause::default();
    let mut resolved_matches = MatchesByCause::default();
    // Whether an error could have come either before or after a success.
    let mut has_unordered_error = false;
    let mut last_unidentified = None;
    for (index, dated) in logs.iter().enumerate() {
        let DatedLog {
            log,
            is_outdated,
            has_later_success,
        } = dated;
        for matched in &log.sightings {
            let Some(mut meaning) = interpret(log, matched, hosts) else {
                continue;
            };

            // A later successful backup proves that the storage is reachable again.
            let is_refuted = *has_later_success && meaning.cause.is_connection_failure();
            let status = if *is_outdated || is_refuted {
                Resolution::Resolved
            } else {
                resolution(log, matched, meaning.cause)
            };

            // An error that may already be resolved, or that only follows from another one, gets
            // the lowest rank, so that it cannot be the leading cause.
            has_unordered_error |= status == Resolution::Unknown;
            if status == Resolution::Unknown
                || is_explained_closing_line(log, matched, meaning.cause, hosts)
            {
                meaning = Meaning {
                    confidence: Confidence::Possible,
                    relevance: Relevance::Unrelated,
                    ..meaning
                };
            }

            if status == Resolution::Ongoing && meaning.relevance == Relevance::Unidentified {
                last_unidentified = Some((*log, matched));
                continue;
            }

            let matches = if status == Resolution::Resolved {
                &mut resolved_matches
            } else {
                &mut active_matches
            };
            matches.add(ClassifiedMatch {
                log_index: index,
                log,
                matched,
                meaning,
                doubt: find_doubt(log, matched, meaning.cause, hosts),
            });
        }
    }

    // A cause is only resolved if none of its matches is still active.
    let mut resolved = resolved_matches.rank().suspects;
    resolved.retain(|suspect: &Suspect| !active_matches.has(suspect.cause));
    let Ranking {
        mut suspects,
        has_relevant_cause,
        notes: ranking_notes,
    } = active_matches.rank();

    let current_logs: Vec<&Log> = logs
        .iter()
        .filter(|dated| !dated.is_outdated)
        .map(|dated| dated.log)
        .collect();
    let mut notes = log_caveats(&current_logs, &suspects);
    notes.extend(
        chronology_notes
            .into_iter()
            .chain(ranking_notes)
            .chain(other_host_notes(&current_logs, hosts)),
    );

    let mut leading = if has_relevant_cause {
        suspects.remove(0)
    } else if let Some((log, matched)) = last_unidentified {
        unidentified_peer(log, matched)
    } else {
        healthy_or_unknown(&current_logs, &resolved, has_unordered_error)
    };
    if leading.advice.check == Some(Check::BackupLogs)
        && current_logs.iter().any(|log| has_start_of_backup(log))
    {
        leading.advice.check = Some(Check::Cluster);
    }
    if has_relevant_cause {
        notes.extend(unexplained_error_note(&current_logs));
    }
    for suspect in suspects.iter_mut().chain([&mut leading]) {
        if rests_on_unattributed_text(suspect, &current_logs) {
            suspect.confidence = suspect.confidence.min(Confidence::Likely);
        }
    }

    Judgement {
        leading_suspect: leading,
        other_suspects: suspects,
        resolved_suspects: resolved,
        notes,
    }
}

/// Returns whether a suspect cites only pasted text that shows no job. Any program may have written that.
fn rests_on_unattributed_text(suspect: &Suspect, logs: &[&Log]) -> bool {
    let is_cited = |log: &&&Log| {
        suspect
            .citations
            .iter()
            .any(|citation| citation.source == log.name)
    };
    let is_unattributed = |log: &&Log| {
        is_user_supplied(log) && log.sightings.iter().all(|matched| matched.job.is_none())
    };
    logs.iter().filter(is_cited).all(is_unattributed) && suspect.job.is_none()
}

/// Returns every group of matched lines with its log.
fn groups<'a>(logs: &[&'a Log]) -> impl Iterator<Item = (&'a Log, &'a MatchedLines)> {
    logs.iter()
        .flat_map(|log| log.sightings.iter().map(|matched| (*log, matched)))
}

/// Returns notes about errors that were ignored because they concern a host other than a storage.
fn other_host_notes(logs: &[&Log], hosts: &StorageHosts) -> Vec<String> {
    let mut notes: Vec<String> = Vec::new();
    for (log, matched) in groups(logs) {
        let host = matched.subject.host().as_deref().map(redact_quoted);
        let subject = match relevance(log, matched, hosts) {
            Relevance::Storage => continue,
            Relevance::Service(service) if service == &MINIO_DEPENDENCY => continue,
            Relevance::Service(service) => {
                let host = host.map_or_default(|host| format!(" at `{host}`"));
                format!("{}{host}, which is not a backup storage", service.name)
            }
            Relevance::Unidentified => "a server that is not known to be a storage".to_owned(),
            Relevance::Unrelated => format!(
                "`{}`, which is not a storage of the cluster",
                host.unwrap_or_default()
            ),
        };

        let has_line_numbers = log.context.source != LogOrigin::ObjectStatus;
        let line = if has_line_numbers {
            format!(", line {},", matched.sample_lines[0].number)
        } else {
            String::new()
        };
        let note = format!("`{}`{line} is about {subject}: ignored", log.name);

        if notes.len() < MAX_OTHER_HOST_NOTES && !notes.contains(&note) {
            notes.push(note);
        }
    }

    notes
}
