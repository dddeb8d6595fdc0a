//! What came later: of the Backups that failed, of logs that were given, of causes that lines with times name. Comes before
//! causes are ranked. Must never order what says no time, and says so where a zone was assumed.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use super::cause::Confidence;
use super::evidence::{Form, Heard, Log, Sighting};
use super::meaning::meaning;
use super::party::Places;
use super::probe::is_probe;
use super::remark::ended_well;
use super::signature::Says;
use super::stamp::Stamp;

/// How much later a cause has to be than another to stand in its place: pods that are tried again say both within that.
pub(super) const LATER: SignedDuration = SignedDuration::from_hours(1);

/// A line in the order of a log.
#[derive(Debug, Clone)]
pub(super) struct Moment {
    /// Its number.
    pub(super) number: u64,
    /// When it was written, where it says so.
    pub(super) at: Option<Stamp>,
    /// The pod that wrote it, where the log is of several.
    pub(super) writer: Option<String>,
}

impl Log {
    /// Puts what was found into the order of time: a log may begin with its newest line. Takes the first and the last upload of
    /// a binlog, and those of a backup.
    pub(super) fn order(&mut self, progress: [Option<(Moment, Moment)>; 2]) {
        let found = self.sightings.iter().flat_map(|seen| [(seen.first, seen.first_at), (seen.last, seen.at)]);
        let uploads =
            progress.iter().flatten().flat_map(|(first, last)| [(first.number, first.at), (last.number, last.at)]);
        let mut stamps: Vec<(u64, Stamp)> =
            found.chain(uploads).filter_map(|(number, at)| Some((number, at?))).collect();
        stamps.sort_by_key(|(number, _)| *number);
        let count = |is_so: fn(Timestamp, Timestamp) -> bool| {
            let pairs = stamps.windows(2).filter(|pair| pair[0].1.is_zoned == pair[1].1.is_zoned);
            pairs.filter(|pair| is_so(pair[0].1.at, pair[1].1.at)).count()
        };
        let is_newest_first = count(|one, next| one > next) > count(|one, next| one < next);
        let turned = |number: u64| self.lines + 1 - number;
        let last = |upload: Option<(Moment, Moment)>| match upload {
            Some((first, _)) if is_newest_first => (turned(first.number), first.writer),
            Some((_, last)) => (last.number, last.writer),
            None => (0, None),
        };
        let [(binlog_at, _), (progress_at, uploader)] = progress.map(last);
        if is_newest_first {
            let lines = self.lines;
            for seen in &mut self.sightings {
                (seen.first, seen.last) = (lines + 1 - seen.last, lines + 1 - seen.first);
                std::mem::swap(&mut seen.first_at, &mut seen.at);
            }
        }
        (self.binlog_at, self.progress_at, self.uploader) = (binlog_at, progress_at, uploader);
    }
}

/// Returns the logs, those as past after which it is known to have gone on, and what has to be known of that.
pub(super) fn superseded<'a>(heard: &[Heard<'a>], places: &Places) -> (Vec<Heard<'a>>, Vec<String>) {
    let is_earlier = earlier_backups(heard, places);
    let good = last_good(heard);
    let mut notes = Vec::new();
    let mut of = |heard: &Heard<'a>| {
        let mended = good.filter(|(log, stamp)| log.name != heard.log.name && is_before(heard.log, *stamp));
        if let Some((log, stamp)) = mended {
            notes.push(format!(
                "`{}` ends before the successful backup in `{}`{}",
                heard.log.name,
                log.name,
                assumed(stamp)
            ));
        }
        let is_of_collector = heard.log.sightings.iter().any(|sighting| sighting.is_of_collector);
        Heard {
            is_past: heard.is_past || (mended.is_some() && !is_of_collector) || is_earlier(heard.log),
            is_reached_since: heard.is_reached_since || mended.is_some(),
            ..*heard
        }
    };
    let heard = heard.iter().map(&mut of).collect();
    (heard, notes)
}

/// Returns what tells the logs of earlier Backups where a later one, which failed too, names a cause: what kept the earlier
/// ones from succeeding is mended, or is named again.
fn earlier_backups<'a>(heard: &[Heard<'a>], places: &Places) -> impl Fn(&'a Log) -> bool + use<'a> {
    let is_sure = |confidence| confidence >= Confidence::Likely;
    let names = |log: &Log| {
        let meanings = log.sightings.iter().filter_map(|sighting| meaning(log, sighting, places));
        meanings.into_iter().any(|meaning| is_sure(meaning.confidence))
    };
    let mut began: BTreeMap<&'a str, Timestamp> = BTreeMap::new();
    for log in heard.iter().map(|heard| heard.log) {
        if let (Some(backup), Some(at)) = (&log.about.backup, log.about.at) {
            began.entry(backup.as_str()).and_modify(|first| *first = at.min(*first)).or_insert(at);
        }
    }
    let of = move |log: &'a Log| log.about.backup.as_deref().and_then(|backup| Some((*began.get(backup)?, backup)));
    let naming: BTreeSet<(Timestamp, &str)> =
        heard.iter().filter(|heard| !heard.is_past && names(heard.log)).filter_map(|heard| of(heard.log)).collect();
    let newest = naming.last().copied();
    move |log| of(log).zip(newest).is_some_and(|(own, newest)| own < newest)
}

/// Returns the log that was given and tells last of a backup that succeeded, and when it did.
fn last_good<'a>(heard: &[Heard<'a>]) -> Option<(&'a Log, Stamp)> {
    let given = heard.iter().map(|heard| heard.log).filter(|log| is_given(log) && ended_well(log));
    let stamped = given.filter_map(|log| {
        let succeeded = log.sightings.iter().filter(|sighting| sighting.signature.says == Says::Succeeded);
        Some((log, succeeded.max_by_key(|sighting| sighting.last)?.at?))
    });
    stamped.max_by_key(|(_, stamp)| stamp.at)
}

/// Returns whether the last line of a log that says anything was written before a time.
fn is_before(log: &Log, good: Stamp) -> bool {
    let is_command = |sighting: &&Sighting| matches!(sighting.signature.says, Says::Typed | Says::Scripted);
    let last = log.sightings.iter().filter(|sighting| !is_command(sighting)).max_by_key(|sighting| sighting.last);
    is_given(log) && last.and_then(|last| last.at).is_some_and(|last| good.is_after(last, SignedDuration::ZERO))
}

/// Returns whether a person gave a log, which is of no probe.
fn is_given(log: &Log) -> bool {
    log.about.form == Form::Given && !is_probe(&log.name)
}

/// Returns what was assumed to tell that a time is later than others.
pub(super) fn assumed(stamp: Stamp) -> &'static str {
    if stamp.is_zoned { "" } else { " (assuming UTC for times without a time zone)" }
}
