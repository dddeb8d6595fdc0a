//! One sighting in its log → the cause that it names, what it is worth there, and whom it is about. Comes before causes are
//! weighed. A line about who is no storage must never be worth as much as one about a storage.

use std::sync::LazyLock;

use jiff::SignedDuration;
use regex::Regex;

use super::cause::{Cause, Confidence, Side};
use super::evidence::{Form, Line, Log, Sighting};
use super::line::regex;
use super::order::LATER;
use super::party::{Bearing, Places};
use super::probe::{at_most, is_probe};
use super::signature::Says;

/// The number of a part of an upload, as URLs and xbcloud write it; the end of an upload.
static PART: LazyLock<Regex> = LazyLock::new(|| regex(r"(?i)partNumber=(\d+)|\.(\d{20})\b|CompleteMultipartUpload"));

/// The row of an upload that came to next to nothing.
const EMPTY: &str = "empty-backup";
/// Words of clients that the pods of backups do not run, but for `mc` in old versions; the last are those of restic.
const TYPED: &str = "mc: <|curl: (|* connect to|* Failed to connect|s3cmd|rclone|s5cmd|unable to open config file";
/// How many lines behind a typed command its error stands.
const ANSWER: u64 = 4;

/// What a sighting names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Meaning {
    /// The cause.
    pub(super) cause: Cause,
    /// What it is worth.
    pub(super) confidence: Confidence,
    /// Whom it is about.
    pub(super) bearing: Bearing,
}

/// Returns what a sighting names in its log; `None` where it names no cause, or is about who is not needed for a backup.
pub(super) fn meaning(log: &Log, sighting: &Sighting, places: &Places) -> Option<Meaning> {
    let (cause, confidence) = match sighting.signature.says {
        Says::Cause(cause, confidence) => in_log(log, sighting, (cause, confidence)),
        // xbcloud asks for the bucket's own host first; only where the other way fails too has the endpoint no address.
        Says::BucketHost if is_nameless(log) => (Cause::DnsFailure, Confidence::Likely),
        Says::HungUp if !took_parts(log, sighting) => (Cause::EndpointUnreachable, Confidence::Likely),
        _ => return None,
    };
    // A person may have another way to the storage than the pods, and another key.
    let is_own = (cause.is_of_the_way() || cause.is_of_keys()) && is_typed(log, sighting);
    let most = if is_own { Confidence::Possible } else { at_most(log, cause) };
    let most = log.about.at_most.unwrap_or(Confidence::Certain).min(most);
    let confidence = most.min(confidence);
    match bearing(log, sighting, places) {
        bearing @ Bearing::Stranger => Some(Meaning { cause, confidence: Confidence::Possible, bearing }),
        bearing @ Bearing::Party(party) => {
            party.means.map(|cause| Meaning { cause, confidence: Confidence::Likely.min(confidence), bearing })
        }
        bearing @ Bearing::Storage => Some(Meaning { cause, confidence, bearing }),
    }
}

/// Returns whom a sighting is about, where it blames a storage: what a probe says is about the place that it asked, and what
/// blames the cluster or the database is about these.
pub(super) fn bearing(log: &Log, sighting: &Sighting, places: &Places) -> Bearing {
    let blames_storage = match sighting.signature.says {
        Says::Cause(cause, _) => cause.side() == Side::Storage,
        says => says == Says::HungUp,
    };
    if blames_storage && !is_probe(&log.name) { places.bearing(&sighting.whose) } else { Bearing::Storage }
}

/// Returns whether pods do not say it, which may have another way to the storage: a probe does, or whoever typed a command.
pub(super) fn is_from_outside(log: &Log, sighting: &Sighting) -> bool {
    is_probe(&log.name) || is_typed(log, sighting)
}

/// Returns whether a client says it that a person started: the command before it tells, else the client.
fn is_typed(log: &Log, sighting: &Sighting) -> bool {
    let commands = log.sightings.iter().filter(|other| matches!(other.signature.says, Says::Typed | Says::Scripted));
    let commands: Vec<(u64, Says)> =
        commands.flat_map(|other| other.lines.iter().map(|line| (line.number, other.signature.says))).collect();
    let is_of_person = |line: &Line| {
        let apart = |at: u64| line.number.abs_diff(at);
        match commands.iter().filter(|(at, _)| apart(*at) <= ANSWER).min_by_key(|(at, _)| apart(*at)) {
            Some((_, says)) => *says == Says::Typed && sighting.at.is_none(),
            None => TYPED.split('|').any(|words| line.text.contains(words)),
        }
    };
    log.about.form == Form::Given && sighting.lines.iter().all(is_of_person)
}

/// Returns what a row says in the log where it was seen: of a full disk a probe hears from the server alone, what was uploaded to
/// S3 was no longer on its way to a volume (docs/operator.md 12.23), and a key that signed before may sign now, past a proxy or by
/// another clock.
fn in_log(log: &Log, sighting: &Sighting, (cause, confidence): (Cause, Confidence)) -> (Cause, Confidence) {
    let is_before = |at: u64| (1..=sighting.last).contains(&at);
    match cause {
        Cause::BufferFull if is_probe(&log.name) => (Cause::StorageFull, confidence.min(Confidence::Likely)),
        Cause::BufferFull if sighting.signature.id == EMPTY && log.progress_at > 0 => {
            (Cause::DatabaseSide, Confidence::Possible)
        }
        Cause::SecretKeyWrong if is_before(log.progress_at) || is_before(log.binlog_at) => {
            (cause, Confidence::Possible)
        }
        _ => (cause, confidence),
    }
}

/// Returns whether a log in which the bucket's own host has no address says of no other way that it went further.
fn is_nameless(log: &Log) -> bool {
    let is_probe_failed = log.sightings.iter().any(|sighting| sighting.signature.id == "xbcloud-probe");
    let further = |sighting: &Sighting| match sighting.signature.says {
        Says::Cause(cause, _) => {
            cause.side() == Side::Storage && sighting.signature.id != "aws-connect" && cause != Cause::DnsFailure
        }
        Says::Succeeded => true,
        _ => false,
    };
    is_probe_failed && log.progress_at == 0 && !log.sightings.iter().any(further)
}

/// Returns whether the storage took parts of an upload before a connection broke: then it is not dead.
fn took_parts(log: &Log, sighting: &Sighting) -> bool {
    let uploaded = if sighting.is_of_collector { log.binlog_at } else { log.progress_at };
    let is_later_part = |found: regex::Captures<'_>| match (found.get(1), found.get(2)) {
        (Some(number), _) => number.as_str() != "1",
        (None, Some(number)) => number.as_str().bytes().any(|digit| digit != b'0'),
        (None, None) => true,
    };
    let mut lines = log.sightings.iter().flat_map(|sighting| &sighting.lines);
    (1..=sighting.last).contains(&uploaded) || lines.any(|line| PART.captures(&line.text).is_some_and(is_later_part))
}

/// Returns whether the collector of binlogs fails at the end of a log.
pub(super) fn collector_fails(log: &Log) -> bool {
    let is_trouble = |says: Says| matches!(says, Says::Cause(..) | Says::Failed | Says::GaveUp | Says::HungUp);
    let mut own = log.sightings.iter().filter(|sighting| sighting.is_of_collector);
    own.any(|sighting| is_trouble(sighting.signature.says) && sighting.last > log.binlog_at)
}

/// Returns whether what a log says of a cause is over at its end; `None` where another pod succeeded and no times tell when.
pub(super) fn is_over(log: &Log, sighting: &Sighting, cause: Cause) -> Option<bool> {
    let of = |says: Says| log.sightings.iter().filter(move |other| other.signature.says == says);
    let later: Vec<Option<bool>> = of(Says::Succeeded).map(|other| is_later(other, sighting)).collect();
    let has_succeeded = later.contains(&Some(true));
    let is_of_storage = cause.side() == Side::Storage;
    if sighting.is_of_collector {
        let went_on = log.binlog_at > sighting.last && is_of_storage;
        return Some(went_on || (cause.is_of_the_way() && has_succeeded));
    }
    let gave_up = of(Says::GaveUp).map(|other| other.last).max();
    let went_on = is_of_storage && log.progress_at > sighting.last && gave_up.is_none_or(|at| at < sighting.last);
    let is_own = log.uploader == sighting.writer;
    let is_untold = later.contains(&None) || (went_on && !is_own);
    if has_succeeded || (went_on && is_own) { Some(true) } else { (!is_untold).then_some(false) }
}

/// Returns whether the last line of a sighting is later than that of another in the same log: by their times, where both
/// have one and these differ, since logs are sorted and put together in any order; else as they stand there. Lines of several pods
/// stand in no order, and those that run side by side may go different ways.
fn is_later(one: &Sighting, other: &Sighting) -> Option<bool> {
    let is_own = one.writer == other.writer;
    let times = one.at.zip(other.at).filter(|(one, other)| one.is_zoned == other.is_zoned && one.at != other.at);
    let Some((at, before)) = times else { return is_own.then_some(one.last > other.last) };
    let is_later = at.is_after(before, SignedDuration::ZERO);
    (is_own || !is_later || at.is_after(before, LATER)).then_some(is_later)
}
