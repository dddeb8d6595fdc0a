//! Lines → causes: weighs what logs say together. What succeeded later is over, what is about who is no storage never leads
//! over what is about one. Must never blame a storage for what nobody but a stranger suffers from.

use super::cause::{Cause, Confidence};
use super::evidence::{Form, Heard, Log, Sighting};
use super::meaning::{Meaning, bearing, is_over, meaning};
use super::order::superseded;
use super::party::{Bearing, Places};
use super::remark::{notes, unnamed};
use super::suspect::Suspect;
use super::tally::{Ranked, Seen, Tallies};

/// The most notes on who else is spoken of.
const ELSE: usize = 3;

/// What logs say.
pub(super) struct Judgement {
    /// The cause that leads.
    pub(super) leading: Suspect,
    /// What else speaks from them, the likeliest first.
    pub(super) others: Vec<Suspect>,
    /// What was wrong and no longer is.
    pub(super) over: Vec<Suspect>,
    /// What does not fit together.
    pub(super) notes: Vec<String>,
}

/// Returns what logs say, where storages are at known places.
pub(super) fn judged(heard: &[Heard<'_>], places: &Places) -> Judgement {
    let (heard, of_order) = superseded(heard, places);
    let mut standing = Tallies::default();
    let mut over = Tallies::default();
    let mut is_open = false;
    for (index, Heard { log, is_past, is_reached_since }) in heard.iter().enumerate() {
        for sighting in &log.sightings {
            let Some(mut meaning) = meaning(log, sighting, places) else { continue };
            let is_refuted = *is_reached_since && meaning.cause.is_of_the_way();
            let is_over = if *is_past || is_refuted { Some(true) } else { is_over(log, sighting, meaning.cause) };
            if is_over.is_none() {
                // It may be over, so it must not lead.
                is_open = true;
                meaning = Meaning { confidence: Confidence::Possible, bearing: Bearing::Stranger, ..meaning };
            }
            let side = if is_over == Some(true) { &mut over } else { &mut standing };
            side.add(Seen { index, log, sighting, meaning });
        }
    }
    let mut over = over.ranked().suspects;
    over.retain(|suspect: &Suspect| !standing.has(suspect.cause));
    let Ranked { mut suspects, has_own, notes: of_rank } = standing.ranked();
    let present: Vec<&Log> = heard.iter().filter(|heard| !heard.is_past).map(|heard| heard.log).collect();
    let mut notes = notes(&present, &suspects);
    notes.extend(of_order.into_iter().chain(of_rank).chain(strangers(&present, places)));
    let leading = if has_own { suspects.remove(0) } else { unnamed(&present, &over, is_open) };
    if leading.cause == Cause::CannotTell {
        notes.extend(looks(&present));
    }
    Judgement { leading, others: suspects, over, notes }
}

/// Returns every sighting with its log.
fn sightings<'a>(logs: &[&'a Log]) -> impl Iterator<Item = (&'a Log, &'a Sighting)> {
    logs.iter().flat_map(|log| log.sightings.iter().map(|sighting| (*log, sighting)))
}

/// Says where to look, line by line, when nothing tells the cause.
fn looks(logs: &[&Log]) -> Vec<String> {
    let mut told: Vec<&str> = Vec::new();
    let mut notes = Vec::new();
    for (log, sighting) in sightings(logs) {
        if let Some(look) = sighting.signature.look.filter(|look| !told.contains(look)) {
            told.push(look);
            notes.push(format!("`{}`, line {}: {look}", log.name, sighting.lines[0].number));
        }
    }
    notes
}

/// Says of whom lines speak that are no storage, and do not count against one.
fn strangers(logs: &[&Log], places: &Places) -> Vec<String> {
    let mut notes: Vec<String> = Vec::new();
    for (log, sighting) in sightings(logs) {
        let host = sighting.whose.host();
        let whose = match bearing(log, sighting, places) {
            Bearing::Storage => continue,
            Bearing::Party(party) => {
                let host = host.map(|host| format!(" at `{host}`")).unwrap_or_default();
                format!("{}{host}, which is not a backup storage", party.name)
            }
            Bearing::Stranger => format!("`{}`, which is not a storage of the cluster", host.unwrap_or_default()),
        };
        let has_numbers = log.about.form != Form::State;
        let line = if has_numbers { format!(", line {},", sighting.lines[0].number) } else { String::new() };
        let note = format!("`{}`{line} is about {whose}: ignored", log.name);
        if notes.len() < ELSE && !notes.contains(&note) {
            notes.push(note);
        }
    }
    notes
}
