//! Combines the matches from several logs into a ranked list of causes.
//!
//! An error that is followed by a success counts as resolved. Errors about a storage rank above
//! errors about other hosts, and an error about an unrelated host is never the leading cause.
//!
//! A sighting is a group of lines that match one known message (signature). Together with its
//! interpretation it is a clue, and all clues for one cause make a suspect.

use super::advice::Check;
use super::cause::Confidence;
use super::chronology::mark_outdated;
use super::evidence::{DatedLog, Log, LogOrigin, Sighting};
use super::line_subject::{Relevance, StorageHosts};
use super::meaning::{
    Meaning, Resolution, interpret, is_explained_closing_line, relevance, resolution,
};
use super::outcome::{
    has_start_of_backup, healthy_or_unknown, log_caveats, unexplained_error_note,
};
use super::ranking::{Clue, CluesByCause, Ranking};
use super::suspect::Suspect;

const MAX_OTHER_HOST_NOTES: usize = 3;

/// The causes found in a set of logs.
pub(super) struct Judgement {
    /// The most likely cause.
    pub(super) leading_suspect: Suspect,
    /// Other possible causes, most likely first.
    pub(super) other_suspects: Vec<Suspect>,
    /// Earlier problems that no longer occur.
    pub(super) resolved_suspects: Vec<Suspect>,
    /// Caveats to show with the result.
    pub(super) notes: Vec<String>,
}

/// Ranks the causes that `logs` point to. `hosts` tells the storages apart from other hosts.
pub(super) fn judge_logs(logs: &[DatedLog<'_>], hosts: &StorageHosts) -> Judgement {
    let (logs, chronology_notes) = mark_outdated(logs, hosts);

    let mut active_clues = CluesByCause::default();
    let mut resolved_clues = CluesByCause::default();
    // Whether an error could have come either before or after a success.
    let mut has_unordered_error = false;
    for (index, dated) in logs.iter().enumerate() {
        let DatedLog {
            log,
            is_outdated,
            has_later_success,
        } = dated;
        for sighting in &log.sightings {
            let Some(mut meaning) = interpret(log, sighting, hosts) else {
                continue;
            };

            // A later successful backup proves that the storage is reachable again.
            let is_refuted = *has_later_success && meaning.cause.is_connection_failure();
            let status = if *is_outdated || is_refuted {
                Resolution::Resolved
            } else {
                resolution(log, sighting, meaning.cause)
            };

            // An error that may already be resolved, or that only follows from another one, gets
            // the lowest rank, so that it cannot be the leading cause.
            has_unordered_error |= status == Resolution::Unknown;
            if status == Resolution::Unknown
                || is_explained_closing_line(log, sighting, meaning.cause, hosts)
            {
                meaning = Meaning {
                    confidence: Confidence::Possible,
                    relevance: Relevance::Unrelated,
                    ..meaning
                };
            }

            let clues = if status == Resolution::Resolved {
                &mut resolved_clues
            } else {
                &mut active_clues
            };
            clues.add(Clue {
                log_index: index,
                log,
                sighting,
                meaning,
            });
        }
    }

    // A cause is only resolved if none of its clues is still active.
    let mut resolved = resolved_clues.rank().suspects;
    resolved.retain(|suspect: &Suspect| !active_clues.has(suspect.cause));
    let Ranking {
        mut suspects,
        has_relevant_cause,
        notes: ranking_notes,
    } = active_clues.rank();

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

    Judgement {
        leading_suspect: leading,
        other_suspects: suspects,
        resolved_suspects: resolved,
        notes,
    }
}

/// Returns every sighting (group of matching lines) with its log.
fn sightings<'a>(logs: &[&'a Log]) -> impl Iterator<Item = (&'a Log, &'a Sighting)> {
    logs.iter()
        .flat_map(|log| log.sightings.iter().map(|sighting| (*log, sighting)))
}

/// Returns notes about errors that were ignored because they concern a host other than a storage.
fn other_host_notes(logs: &[&Log], hosts: &StorageHosts) -> Vec<String> {
    let mut notes: Vec<String> = Vec::new();
    for (log, sighting) in sightings(logs) {
        let host = sighting.subject.host();
        let subject = match relevance(log, sighting, hosts) {
            Relevance::Storage => continue,
            Relevance::Service(service) => {
                let host = host.map(|host| format!(" at `{host}`")).unwrap_or_default();
                format!("{}{host}, which is not a backup storage", service.name)
            }
            Relevance::Unrelated => format!(
                "`{}`, which is not a storage of the cluster",
                host.unwrap_or_default()
            ),
        };

        let has_line_numbers = log.context.source != LogOrigin::ObjectStatus;
        let line = if has_line_numbers {
            format!(", line {},", sighting.sample_lines[0].number)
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
