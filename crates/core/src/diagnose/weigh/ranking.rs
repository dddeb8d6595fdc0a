//! Ranks the causes found in logs. [`Rank`] lists the criteria.
//!
//! A cause is downgraded to `Possible` if another one appears much later, or if it may be a
//! consequence of another.
//!
//! The logs come from pods and from probes (test requests from this machine).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::chronology::time_zone_caveat;
use super::doubt::Doubt;
use super::meaning::{Meaning, SUPERSEDE_AFTER, has_earlier_upload, is_from_outside};
use super::peer::conclude_peer;
use super::server_log::is_from_server;
use super::suspect::{Citation, MAX_CITATIONS, Suspect};
use crate::diagnose::classify::signature::Specificity;
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLines, differ_only_in_digits};
use crate::diagnose::probe::results::is_probe;
use crate::diagnose::remedy::match_advice::advise;
use crate::diagnose::scan::line_subject::Relevance;
use crate::diagnose::text::line_text::{endpoint, operation};
use crate::diagnose::text::log_time::LogTime;
use crate::model::cause::{Cause, Confidence, Side};
use crate::model::job::Job;

/// The maximum number of lines between the code and the message of one error.
const MAX_ERROR_LINE_DISTANCE: u64 = 2;

/// A group of matched lines with its log and its interpretation.
pub(crate) struct ClassifiedMatch<'a> {
    /// The position of the log in the evidence.
    pub(crate) log_index: usize,
    pub(crate) log: &'a Log,
    pub(crate) matched: &'a MatchedLines,
    pub(crate) meaning: Meaning,
    pub(super) doubt: Option<Doubt>,
}

/// The matches for each cause.
#[derive(Default)]
pub(crate) struct MatchesByCause<'a>(BTreeMap<Cause, Vec<ClassifiedMatch<'a>>>);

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
    fn new(
        cause: Cause,
        confidence: Confidence,
        is_independent: bool,
        matches: &[ClassifiedMatch<'_>],
    ) -> Self {
        let mut logs: Vec<usize> = matches
            .iter()
            .map(|classified| classified.log_index)
            .collect();
        logs.dedup();
        Self {
            priority: host_priority(matches),
            confidence,
            is_independent,
            is_outside_database: cause.side() != Side::Database,
            log_count: logs.len(),
            last_position: matches
                .iter()
                .map(|classified| (classified.log_index, classified.matched.last_position))
                .max(),
            line_count: matches
                .iter()
                .map(|classified| classified.matched.count)
                .sum(),
        }
    }
}

/// The result of ranking.
pub(crate) struct Ranking {
    /// The suspects, the likeliest first.
    pub(crate) suspects: Vec<Suspect>,
    /// Whether any suspect concerns more than unrelated hosts.
    pub(crate) has_relevant_cause: bool,
    /// Notes that explain the order.
    pub(crate) notes: Vec<String>,
}

impl<'a> MatchesByCause<'a> {
    pub(crate) fn add(&mut self, classified: ClassifiedMatch<'a>) {
        self.0
            .entry(classified.meaning.cause)
            .or_default()
            .push(classified);
    }

    /// Returns whether there is a match for `cause`.
    pub(crate) fn has(&self, cause: Cause) -> bool {
        self.0.contains_key(&cause)
    }

    /// Ranks the causes and adjusts their confidence in view of each other.
    pub(crate) fn rank(&self) -> Ranking {
        let mut notes = Vec::new();
        let mut ranked = Vec::new();
        for (cause, matches) in &self.0 {
            let superseding = self.superseding_cause(*cause, matches);
            if let Some((later_cause, time)) = superseding {
                notes.push(format!(
                    "{} appears for the last time long before {}{}",
                    cause.name(),
                    later_cause.name(),
                    time_zone_caveat(time)
                ));
            }

            let is_downgraded = superseding.is_some() || self.may_be_consequence(*cause, matches);
            let confidence = if is_downgraded {
                Confidence::Possible
            } else {
                combined_confidence(matches)
            };

            ranked.push((
                Rank::new(*cause, confidence, !is_downgraded, matches),
                build_suspect(*cause, confidence, matches),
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

        // Apply doubts only after sorting. A doubt lowers the confidence of one suspect but is no
        // evidence for another, so it must not change the order.
        for suspect in suspects
            .iter_mut()
            .filter(|suspect| suspect.doubt.is_some())
        {
            suspect.confidence = suspect.confidence.min(Confidence::Likely);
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
    fn superseding_cause(
        &self,
        cause: Cause,
        matches: &[ClassifiedMatch<'_>],
    ) -> Option<(Cause, LogTime)> {
        let last = last_time(matches)?;
        let may_supersede = |(other, matches): &(&Cause, &Vec<ClassifiedMatch<'_>>)| {
            let needed = if other.side() == Side::Database {
                Confidence::Certain
            } else {
                Confidence::Likely
            };
            **other != cause
                && host_priority(matches) == HostPriority::Storage
                && combined_confidence(matches) >= needed
        };

        let others = self
            .0
            .iter()
            .filter(may_supersede)
            .filter_map(|(other, matches)| Some((*other, last_time(matches)?)));
        others
            .filter(|(_, time)| time.is_after(last, SUPERSEDE_AFTER))
            .max_by_key(|(_, time)| time.at)
    }

    /// Returns whether `cause` may be only a symptom of another cause that was found.
    fn may_be_consequence(&self, cause: Cause, matches: &[ClassifiedMatch<'_>]) -> bool {
        let has_likely_cause = |predicate: &dyn Fn(Cause) -> bool| {
            self.0.iter().any(|(other, matches)| {
                predicate(*other) && combined_confidence(matches) >= Confidence::Likely
            })
        };
        match cause {
            // Hanging uploads leave no database node free to serve a backup.
            _ if cause.side() == Side::Database => {
                combined_confidence(matches) < Confidence::Certain
                    && has_likely_cause(&|other| {
                        matches!(other.side(), Side::Storage | Side::Cluster)
                    })
            }
            // A server that has lost its drives reports every bucket as missing.
            Cause::BucketMissing => has_likely_cause(&|other| other == Cause::QuorumLost),
            // MinIO's nodes log full drives as offline.
            Cause::QuorumLost
                if matches
                    .iter()
                    .all(|found| is_from_server(found.log, found.matched)) =>
            {
                has_likely_cause(&|other| other == Cause::StorageFull)
            }
            // The AWS CLI reports a DNS failure as "could not connect".
            Cause::EndpointUnreachable
                if matches
                    .iter()
                    .all(|classified| classified.matched.signature.id == "aws-connect") =>
            {
                has_likely_cause(&|other| other == Cause::DnsFailure)
            }
            // A specific message outranks the generic error code next to it.
            _ => matches.iter().all(|code| {
                self.0
                    .values()
                    .flatten()
                    .any(|message| is_explained_by(code, message))
            }),
        }
    }
}

/// Returns whether a generic error `code` and a specific `message` are parts of the same error.
fn is_explained_by(code: &ClassifiedMatch<'_>, message: &ClassifiedMatch<'_>) -> bool {
    let is_near = |left: u64, right: u64| left.abs_diff(right) <= MAX_ERROR_LINE_DISTANCE;
    let generic = code.matched;
    let specific = message.matched;
    let names_operation = |matched: &MatchedLines| {
        matched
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

/// Returns the most important kind of host that the matches concern.
fn host_priority(matches: &[ClassifiedMatch<'_>]) -> HostPriority {
    let priorities = matches
        .iter()
        .map(|classified| match classified.meaning.relevance {
            Relevance::Storage => HostPriority::Storage,
            Relevance::Service(_) => HostPriority::RequiredService,
            Relevance::Unrelated | Relevance::Unidentified => HostPriority::Unrelated,
        });
    priorities.max().unwrap_or(HostPriority::Unrelated)
}

/// Returns the time of the last match, or `None` if any match has no timestamp.
fn last_time(matches: &[ClassifiedMatch<'_>]) -> Option<LogTime> {
    let times: Option<Vec<LogTime>> = matches
        .iter()
        .map(|classified| classified.matched.last_time)
        .collect();
    times?.into_iter().max_by_key(|time| time.at)
}

/// Returns the highest confidence of the matches. A cause that both a probe and the pods make likely
/// is certain.
fn combined_confidence(matches: &[ClassifiedMatch<'_>]) -> Confidence {
    let mut from_probes = Confidence::Possible;
    let mut from_pods = Confidence::Possible;
    for classified in matches {
        if is_probe(&classified.log.name) {
            from_probes = from_probes.max(classified.meaning.confidence);
        } else {
            from_pods = from_pods.max(classified.meaning.confidence);
        }
    }

    if from_probes.min(from_pods) >= Confidence::Likely {
        Confidence::Certain
    } else {
        from_probes.max(from_pods)
    }
}

/// Builds a suspect that cites the strongest distinct lines.
fn build_suspect(cause: Cause, confidence: Confidence, matches: &[ClassifiedMatch<'_>]) -> Suspect {
    let mut strongest_first: Vec<&ClassifiedMatch<'_>> = matches.iter().collect();
    strongest_first.sort_by_key(|classified| {
        (
            Reverse(classified.meaning.confidence),
            Reverse(classified.matched.signature.specificity),
            classified.log_index,
            Reverse(classified.matched.last_position),
        )
    });

    let lines = || {
        strongest_first.iter().flat_map(|classified| {
            classified
                .matched
                .sample_lines
                .iter()
                .map(move |line| (classified, line))
        })
    };

    let mut operations: Vec<String> = lines()
        .filter_map(|(_, line)| operation(&line.text))
        .collect();
    operations.sort();
    operations.dedup();

    let mut citations: Vec<Citation> = Vec::new();
    for (classified, line) in lines() {
        let citation = Citation::new(classified.log, classified.matched, line);
        // Retried pods repeat the same error, so cite it only once.
        let is_same = |existing: &Citation| {
            let is_identical = existing.source == citation.source
                && existing.line == citation.line
                && existing.text == citation.text;
            let is_from_cluster = classified.log.context.source != LogOrigin::Supplied;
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
            .filter(|(classified, _)| classified.meaning.relevance == relevance)
            .find_map(|(_, line)| endpoint(&line.text))
    } else {
        None
    };

    let strongest = strongest_first[0];
    let mut jobs = strongest_first
        .iter()
        .filter_map(|classified| classified.matched.job);
    // If the storage fails several jobs, report the backup or the binlog collector, because
    // protecting those comes first.
    let writer = jobs
        .clone()
        .find(|job| cause.side() == Side::Storage && matches!(job, Job::Backup | Job::Collector));

    // An equally strong error without a doubt, as from a probe or a retry, confirms the cause.
    let is_confirmed = matches.iter().any(|other| {
        other.doubt.is_none() && other.meaning.confidence == strongest.meaning.confidence
    });
    let doubt = strongest.doubt.as_ref().filter(|_| !is_confirmed);

    Suspect {
        doubt: doubt.map(|doubt| doubt.fact.clone()),
        has_unknown_error: false,
        job: writer.or_else(|| jobs.next()),
        peer: conclude_peer(strongest.matched, strongest.meaning),
        decisive_line: strongest.matched.latest_line.text.clone(),
        status: strongest.matched.status.clone().unwrap_or_default(),
        cause,
        confidence,
        advice: doubt
            .and_then(|doubt| doubt.advice.clone())
            .unwrap_or_else(|| advise(strongest, matches)),
        has_earlier_upload: matches
            .iter()
            .any(|classified| has_earlier_upload(classified.log, classified.matched)),
        operations,
        endpoint: storage_endpoint,
        citations,
        line_count: matches
            .iter()
            .map(|classified| classified.matched.count)
            .sum(),
        is_from_outside: matches
            .iter()
            .all(|classified| is_from_outside(classified.log, classified.matched)),
    }
}
