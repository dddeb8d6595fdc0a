//! Ranks the causes found in logs. [`Rank`] lists the criteria.
//!
//! A cause is downgraded to `Possible` if another one appears much later, or if it may be a
//! consequence of another.
//!
//! The logs come from pods and from probes (test requests from this machine).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::cause::{Cause, Confidence, Side};
use super::chronology::{SUPERSEDE_AFTER, time_zone_caveat};
use super::clue_advice::advise;
use super::evidence::{Log, LogOrigin, Sighting, differ_only_in_digits};
use super::line_subject::Relevance;
use super::line_text::{endpoint, operation};
use super::log_time::LogTime;
use super::meaning::{Meaning, has_earlier_upload, is_from_outside};
use super::probe::is_probe;
use super::signature::Specificity;
use super::suspect::{Citation, MAX_CITATIONS, Suspect};

/// The maximum number of lines between the code and the message of one error.
const MAX_ERROR_LINE_DISTANCE: u64 = 2;

/// A sighting (a group of matching lines) with its log and its interpretation.
pub(super) struct Clue<'a> {
    /// The position of the log in the evidence.
    pub(super) log_index: usize,
    pub(super) log: &'a Log,
    pub(super) sighting: &'a Sighting,
    pub(super) meaning: Meaning,
}

/// The clues for each cause.
#[derive(Default)]
pub(super) struct CluesByCause<'a>(BTreeMap<Cause, Vec<Clue<'a>>>);

/// The sort key of a cause. Fields are compared in order, and the greater value ranks higher.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    priority: HostPriority,
    confidence: Confidence,
    /// A cause ranks lower if another one supersedes or explains it.
    is_independent: bool,
    /// Database errors rank lower, because they are often a consequence of another cause.
    is_outside_database: bool,
    log_count: usize,
    /// The log index and line position of the last occurrence.
    last_position: Option<(usize, u64)>,
    line_count: u64,
}

/// The kind of host that an error concerns, from least to most important.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum HostPriority {
    Unrelated,
    RequiredService,
    Storage,
}

impl Rank {
    fn new(cause: Cause, confidence: Confidence, is_independent: bool, clues: &[Clue<'_>]) -> Self {
        let mut logs: Vec<usize> = clues.iter().map(|clue| clue.log_index).collect();
        logs.dedup();
        Self {
            priority: host_priority(clues),
            confidence,
            is_independent,
            is_outside_database: cause.side() != Side::Database,
            log_count: logs.len(),
            last_position: clues
                .iter()
                .map(|clue| (clue.log_index, clue.sighting.last_position))
                .max(),
            line_count: clues.iter().map(|clue| clue.sighting.count).sum(),
        }
    }
}

/// The result of ranking.
pub(super) struct Ranking {
    /// The suspects, the likeliest first.
    pub(super) suspects: Vec<Suspect>,
    /// Whether any suspect concerns more than unrelated hosts.
    pub(super) has_relevant_cause: bool,
    /// Notes that explain the order.
    pub(super) notes: Vec<String>,
}

impl<'a> CluesByCause<'a> {
    pub(super) fn add(&mut self, clue: Clue<'a>) {
        self.0.entry(clue.meaning.cause).or_default().push(clue);
    }

    /// Returns whether there is a clue for `cause`.
    pub(super) fn has(&self, cause: Cause) -> bool {
        self.0.contains_key(&cause)
    }

    /// Ranks the causes and adjusts their confidence in view of each other.
    pub(super) fn rank(&self) -> Ranking {
        let mut notes = Vec::new();
        let mut ranked = Vec::new();
        for (cause, clues) in &self.0 {
            let superseding = self.superseding_cause(*cause, clues);
            if let Some((later_cause, time)) = superseding {
                notes.push(format!(
                    "{} appears for the last time long before {}{}",
                    cause.name(),
                    later_cause.name(),
                    time_zone_caveat(time)
                ));
            }

            let is_downgraded = superseding.is_some() || self.may_be_consequence(*cause, clues);
            let confidence = if is_downgraded {
                Confidence::Possible
            } else {
                combined_confidence(clues)
            };

            ranked.push((
                Rank::new(*cause, confidence, !is_downgraded, clues),
                build_suspect(*cause, confidence, clues),
            ));
        }

        ranked.sort_by_key(|(rank, _)| Reverse(*rank));
        let has_relevant_cause = ranked
            .first()
            .is_some_and(|(rank, _)| rank.priority > HostPriority::Unrelated);
        let mut suspects: Vec<Suspect> = ranked.into_iter().map(|(_, suspect)| suspect).collect();

        // Two causes with different remedies cannot both be certain.
        if let [first, second, ..] = &mut suspects[..]
            && first.cause.remedy() != second.cause.remedy()
            && [first.confidence, second.confidence] == [Confidence::Certain; 2]
        {
            (first.confidence, second.confidence) = (Confidence::Likely, Confidence::Likely);
        }

        Ranking {
            suspects,
            has_relevant_cause,
            notes,
        }
    }

    /// Returns a cause that appears long after the last occurrence of `cause`, with its time.
    /// Backups then fail for a new reason. A database error must be certain to count, because it
    /// may be a consequence of a storage error.
    fn superseding_cause(&self, cause: Cause, clues: &[Clue<'_>]) -> Option<(Cause, LogTime)> {
        let last = last_time(clues)?;
        let may_supersede = |(other, clues): &(&Cause, &Vec<Clue<'_>>)| {
            let needed = if other.side() == Side::Database {
                Confidence::Certain
            } else {
                Confidence::Likely
            };
            **other != cause
                && host_priority(clues) == HostPriority::Storage
                && combined_confidence(clues) >= needed
        };

        let others = self
            .0
            .iter()
            .filter(may_supersede)
            .filter_map(|(other, clues)| Some((*other, last_time(clues)?)));
        others
            .filter(|(_, time)| time.is_after(last, SUPERSEDE_AFTER))
            .max_by_key(|(_, time)| time.at)
    }

    /// Returns whether `cause` may be only a symptom of another cause that was found.
    fn may_be_consequence(&self, cause: Cause, clues: &[Clue<'_>]) -> bool {
        let has_likely_cause = |predicate: &dyn Fn(Cause) -> bool| {
            self.0.iter().any(|(other, clues)| {
                predicate(*other) && combined_confidence(clues) >= Confidence::Likely
            })
        };
        match cause {
            // Hanging uploads leave no database node free to serve a backup.
            _ if cause.side() == Side::Database => {
                combined_confidence(clues) < Confidence::Certain
                    && has_likely_cause(&|other| {
                        matches!(other.side(), Side::Storage | Side::Cluster)
                    })
            }
            // A server that has lost its drives reports every bucket as missing.
            Cause::BucketMissing => has_likely_cause(&|other| other == Cause::QuorumLost),
            // The AWS CLI reports a DNS failure as "could not connect".
            Cause::EndpointUnreachable
                if clues
                    .iter()
                    .all(|clue| clue.sighting.signature.id == "aws-connect") =>
            {
                has_likely_cause(&|other| other == Cause::DnsFailure)
            }
            // A specific message outranks the generic error code next to it.
            _ => clues.iter().all(|code| {
                self.0
                    .values()
                    .flatten()
                    .any(|message| is_explained_by(code, message))
            }),
        }
    }
}

/// Returns whether a generic error `code` and a specific `message` are parts of the same error.
fn is_explained_by(code: &Clue<'_>, message: &Clue<'_>) -> bool {
    let is_near = |left: u64, right: u64| left.abs_diff(right) <= MAX_ERROR_LINE_DISTANCE;
    let generic = code.sighting;
    let specific = message.sighting;
    let names_operation = |sighting: &Sighting| {
        sighting
            .sample_lines
            .iter()
            .all(|line| operation(&line.text).is_some())
    };

    generic.signature.specificity == Specificity::General
        && specific.signature.specificity == Specificity::Specific
        && message.meaning.cause.is_server_response()
        && code.log_index == message.log_index
        && is_near(generic.first_position, specific.first_position)
        && is_near(generic.last_position, specific.last_position)
        // If each names an S3 operation, they are separate errors.
        && !(names_operation(generic) && names_operation(specific))
}

/// Returns the most important kind of host that the clues concern.
fn host_priority(clues: &[Clue<'_>]) -> HostPriority {
    let priorities = clues.iter().map(|clue| match clue.meaning.relevance {
        Relevance::Storage => HostPriority::Storage,
        Relevance::Service(_) => HostPriority::RequiredService,
        Relevance::Unrelated => HostPriority::Unrelated,
    });
    priorities.max().unwrap_or(HostPriority::Unrelated)
}

/// Returns the time of the last clue, or `None` if any clue has no timestamp.
fn last_time(clues: &[Clue<'_>]) -> Option<LogTime> {
    let times: Option<Vec<LogTime>> = clues.iter().map(|clue| clue.sighting.last_time).collect();
    times?.into_iter().max_by_key(|time| time.at)
}

/// Returns the highest confidence of the clues. A cause that both a probe and the pods make likely
/// is certain.
fn combined_confidence(clues: &[Clue<'_>]) -> Confidence {
    let mut from_probes = Confidence::Possible;
    let mut from_pods = Confidence::Possible;
    for clue in clues {
        if is_probe(&clue.log.name) {
            from_probes = from_probes.max(clue.meaning.confidence);
        } else {
            from_pods = from_pods.max(clue.meaning.confidence);
        }
    }

    if from_probes.min(from_pods) >= Confidence::Likely {
        Confidence::Certain
    } else {
        from_probes.max(from_pods)
    }
}

/// Builds a suspect that cites the strongest distinct lines.
fn build_suspect(cause: Cause, confidence: Confidence, clues: &[Clue<'_>]) -> Suspect {
    let mut strongest_first: Vec<&Clue<'_>> = clues.iter().collect();
    strongest_first.sort_by_key(|clue| {
        (
            Reverse(clue.meaning.confidence),
            Reverse(clue.sighting.signature.specificity),
            clue.log_index,
            Reverse(clue.sighting.last_position),
        )
    });

    let lines = || {
        strongest_first.iter().flat_map(|clue| {
            clue.sighting
                .sample_lines
                .iter()
                .map(move |line| (clue, line))
        })
    };

    let mut operations: Vec<String> = lines()
        .filter_map(|(_, line)| operation(&line.text))
        .collect();
    operations.sort();
    operations.dedup();

    let mut citations: Vec<Citation> = Vec::new();
    for (clue, line) in lines() {
        let citation = Citation::new(clue.log, clue.sighting, line);
        // Retried pods repeat the same error, so cite it only once.
        let is_same = |existing: &Citation| {
            let is_identical = existing.source == citation.source
                && existing.line == citation.line
                && existing.text == citation.text;
            let is_from_cluster = clue.log.context.source != LogOrigin::Supplied;
            is_identical
                || (is_from_cluster && differ_only_in_digits(&existing.text, &citation.text))
        };

        if citations.len() < MAX_CITATIONS && !citations.iter().any(is_same) {
            citations.push(citation);
        }
    }

    let storage_endpoint = if cause.side() == Side::Storage {
        let relevance = strongest_first[0].meaning.relevance;
        lines()
            .filter(|(clue, _)| clue.meaning.relevance == relevance)
            .find_map(|(_, line)| endpoint(&line.text))
    } else {
        None
    };

    Suspect {
        cause,
        confidence,
        advice: advise(strongest_first[0], clues),
        has_earlier_upload: clues
            .iter()
            .any(|clue| has_earlier_upload(clue.log, clue.sighting)),
        operations,
        endpoint: storage_endpoint,
        citations,
        line_count: clues.iter().map(|clue| clue.sighting.count).sum(),
        is_from_outside: clues
            .iter()
            .all(|clue| is_from_outside(clue.log, clue.sighting)),
    }
}
