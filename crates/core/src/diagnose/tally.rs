//! Causes → suspects in order: what leads is about a storage rather than about somebody else, later where times tell, surer,
//! in more logs. What the database says after the storage failed is a consequence. Must never raise what others say.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::cause::{Cause, Confidence, Side};
use super::evidence::{Form, Log, Sighting, is_alike};
use super::line::{endpoint, operation};
use super::meaning::{Meaning, is_from_outside};
use super::order::{LATER, assumed};
use super::party::Bearing;
use super::probe::is_probe;
use super::stamp::Stamp;
use super::suspect::{CITED, Cite, Suspect};

/// How many lines apart the parts of one error stand at most.
const ONE_ERROR: u64 = 2;

/// A sighting in its log, and what it means there.
pub(super) struct Seen<'a> {
    /// Which log it is, in the order given.
    pub(super) index: usize,
    pub(super) log: &'a Log,
    pub(super) sighting: &'a Sighting,
    pub(super) meaning: Meaning,
}

/// What speaks for each cause.
#[derive(Default)]
pub(super) struct Tallies<'a>(BTreeMap<Cause, Vec<Seen<'a>>>);

/// Suspects in order.
pub(super) struct Ranked {
    /// The suspects, the likeliest first.
    pub(super) suspects: Vec<Suspect>,
    /// Whether the first is about a storage, the cluster or the database, and not about strangers alone.
    pub(super) has_own: bool,
    /// What has to be known of the order.
    pub(super) notes: Vec<String>,
}

impl<'a> Tallies<'a> {
    /// Takes in what a sighting means.
    pub(super) fn add(&mut self, seen: Seen<'a>) {
        self.0.entry(seen.meaning.cause).or_default().push(seen);
    }

    /// Returns whether something speaks for a cause.
    pub(super) fn has(&self, cause: Cause) -> bool {
        self.0.contains_key(&cause)
    }

    /// Returns suspects in order, each with the confidence that the others leave it.
    pub(super) fn ranked(&self) -> Ranked {
        let mut notes = Vec::new();
        let mut ranked = Vec::new();
        for (cause, seen) in &self.0 {
            let later = self.later(*cause, seen);
            notes.extend(later.map(|(later, stamp)| {
                let earlier = cause.name();
                let later = later.name();
                format!("{earlier} appears for the last time long before {later}{}", assumed(stamp))
            }));
            let follows = later.is_some() || self.follows(*cause, seen);
            let confidence = if follows { Confidence::Possible } else { confidence(seen) };
            // Whom it is about decides first; then confidence, side, how many logs, how late, how often.
            let mut logs: Vec<usize> = seen.iter().map(|seen| seen.index).collect();
            logs.dedup();
            let latest = seen.iter().map(|seen| (seen.index, seen.sighting.last)).max();
            let count: u64 = seen.iter().map(|seen| seen.sighting.count).sum();
            let is_other = cause.side() != Side::Database;
            let key = (relevance(seen), confidence, is_other, logs.len(), latest, count);
            ranked.push((key, suspect(*cause, confidence, seen)));
        }
        ranked.sort_by_key(|(key, _)| Reverse(*key));
        let has_own = ranked.first().is_some_and(|((relevance, ..), _)| *relevance > 0);
        let mut suspects: Vec<Suspect> = ranked.into_iter().map(|(_, suspect)| suspect).collect();
        // Two certain causes that call for different things are both only likely.
        if let [first, second, ..] = &mut suspects[..]
            && first.cause.remedy() != second.cause.remedy()
            && [first.confidence, second.confidence] == [Confidence::Certain; 2]
        {
            (first.confidence, second.confidence) = (Confidence::Likely, Confidence::Likely);
        }
        Ranked { suspects, has_own, notes }
    }

    /// Returns the cause that was said long after the last time that another was: what failed so later got further, or fails
    /// for another reason now. What the database says may only follow from a storage.
    fn later(&self, cause: Cause, seen: &[Seen<'_>]) -> Option<(Cause, Stamp)> {
        let last = last(seen)?;
        let may_lead = |(other, seen): &(&Cause, &Vec<Seen<'_>>)| {
            let needed = if other.side() == Side::Database { Confidence::Certain } else { Confidence::Likely };
            **other != cause && relevance(seen) > 1 && confidence(seen) >= needed
        };
        let others = self.0.iter().filter(may_lead).filter_map(|(other, seen)| Some((*other, self::last(seen)?)));
        others.filter(|(_, stamp)| stamp.is_after(last, LATER)).max_by_key(|(_, stamp)| stamp.at)
    }

    /// Returns whether a cause may only follow from another, or be another word for it.
    fn follows(&self, cause: Cause, seen: &[Seen<'_>]) -> bool {
        let is_likely = |is: &dyn Fn(Cause) -> bool| {
            self.0.iter().any(|(other, seen)| is(*other) && confidence(seen) >= Confidence::Likely)
        };
        match cause {
            // The database lacks donors where uploads hang.
            _ if cause.side() == Side::Database => {
                confidence(seen) < Confidence::Certain
                    && is_likely(&|other| matches!(other.side(), Side::Storage | Side::Cluster))
            }
            // A server that has lost its drives says of each bucket that there is none.
            Cause::BucketMissing => is_likely(&|other| other == Cause::QuorumLost),
            // The aws CLI says of a name without an address that it cannot connect.
            Cause::EndpointUnreachable if seen.iter().all(|seen| seen.sighting.signature.id == "aws-connect") => {
                is_likely(&|other| other == Cause::DnsFailure)
            }
            // A code that servers give for much else is outranked by the message beside it.
            _ => seen.iter().all(|code| self.0.values().flatten().any(|message| is_of_message(code, message))),
        }
    }
}

/// Returns whether a general code stands in the lines of one error with a message that names another cause.
fn is_of_message(code: &Seen<'_>, message: &Seen<'_>) -> bool {
    let is_near = |one: u64, other: u64| one.abs_diff(other) <= ONE_ERROR;
    let one = code.sighting;
    let other = message.sighting;
    let is_whole = |sighting: &Sighting| sighting.lines.iter().all(|line| operation(&line.text).is_some());
    one.signature.is_general
        && !other.signature.is_general
        && message.meaning.cause.is_answer()
        && code.index == message.index
        && is_near(one.first, other.first)
        && is_near(one.last, other.last)
        // Two that both say what was asked are two errors.
        && !(is_whole(one) && is_whole(other))
}

/// Returns whom it is about at best: 2 for a storage, 1 for a party that backups need, 0 for strangers.
fn relevance(seen: &[Seen<'_>]) -> u8 {
    let of = |seen: &Seen<'_>| match seen.meaning.bearing {
        Bearing::Storage => 2,
        Bearing::Party(_) => 1,
        Bearing::Stranger => 0,
    };
    seen.iter().map(of).max().unwrap_or_default()
}

/// Returns when it was said for the last time, where every line that could be the last tells.
fn last(seen: &[Seen<'_>]) -> Option<Stamp> {
    let stamps: Option<Vec<Stamp>> = seen.iter().map(|seen| seen.sighting.at).collect();
    stamps?.into_iter().max_by_key(|stamp| stamp.at)
}

/// Returns what the surest sighting is worth; what is likely from two vantage points is certain.
fn confidence(seen: &[Seen<'_>]) -> Confidence {
    let surest = |is_from_here: bool| {
        let seen = seen.iter().filter(|seen| is_probe(&seen.log.name) == is_from_here);
        seen.map(|seen| seen.meaning.confidence).max().unwrap_or(Confidence::Possible)
    };
    let here = surest(true);
    let there = surest(false);
    if here.min(there) >= Confidence::Likely { Confidence::Certain } else { here.max(there) }
}

/// Returns the suspect.
fn suspect(cause: Cause, confidence: Confidence, seen: &[Seen<'_>]) -> Suspect {
    let mut surest: Vec<&Seen<'_>> = seen.iter().collect();
    surest.sort_by_key(|seen| (Reverse(seen.meaning.confidence), seen.index, seen.sighting.first));
    let lines = || surest.iter().flat_map(|seen| seen.sighting.lines.iter().map(move |line| (seen, line)));
    let mut operations: Vec<String> = lines().filter_map(|(_, line)| operation(&line.text)).collect();
    operations.sort();
    operations.dedup();
    let mut cites: Vec<Cite> = Vec::new();
    for (seen, line) in lines() {
        let cite = Cite::of(seen.log, seen.sighting, line);
        // Pods that are tried again say the same again.
        let is_same = |known: &Cite| {
            let is_near = known.source == cite.source && known.line == cite.line && known.text == cite.text;
            is_near || seen.log.about.form != Form::Given && is_alike(&known.text, &cite.text)
        };
        if cites.len() < CITED && !cites.iter().any(is_same) {
            cites.push(cite);
        }
    }
    Suspect {
        cause,
        confidence,
        operations,
        endpoint: lines().find_map(|(_, line)| endpoint(&line.text)).filter(|_| cause.side() == Side::Storage),
        cites,
        count: seen.iter().map(|seen| seen.sighting.count).sum(),
        is_from_outside: seen.iter().all(|seen| is_from_outside(seen.log, seen.sighting)),
    }
}
