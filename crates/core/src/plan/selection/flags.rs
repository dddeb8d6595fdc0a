//! Compares the flags that the user has typed with the action, the stage and the stored incident.
//!
//! Variables do not count, because a pipeline sets them once for all its commands.

use crate::failure::{Failure, refused};
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, Stage};
use crate::suggestion::{Arguments, Flag, Hint};

/// The flags that choose or describe the destination of backups.
const DESTINATION_FLAGS: [&Flag; 11] = [
    Flag::TO,
    Flag::ENDPOINT,
    Flag::BUCKET,
    Flag::REGION,
    Flag::PREFIX,
    Flag::CA_SECRET,
    Flag::CREDENTIALS_SECRET,
    Flag::KEY_EXPIRES,
    Flag::SIZE,
    Flag::STORAGE_CLASS,
    Flag::RETENTION,
];

/// Warns about the typed flags that a plan has not used.
pub fn warn_unused_flags(typed: &Arguments, action: Action, stage: Stage) -> Option<Finding> {
    let (unused, reason): (&[&Flag], _) = match (stage, action) {
        (Stage::Protect, Action::Buffer) => (
            &[Flag::CREDENTIALS_SECRET, Flag::KEY_EXPIRES],
            "volumes need no key",
        ),
        (Stage::Protect, Action::Rotate) => (
            &[Flag::TO, Flag::RETENTION, Flag::CONFIRMED_BACKUP],
            "a key rotation leaves the backups where they are",
        ),
        (Stage::Protect, _) => return None,
        _ => (
            &DESTINATION_FLAGS,
            "only stage protect chooses where backups go",
        ),
    };

    let names = list_typed(typed, unused);
    let verb = match names.len() {
        0 => return None,
        1 => "has",
        _ => "have",
    };
    let message = format!(
        "`{}` {verb} no effect, because {reason}",
        names.join("`, `")
    );
    Some(Finding::warn(ids::FLAG_UNUSED, message))
}

/// Returns whether [`refuse_contradiction`] could refuse these flags, so that the incidents are needed.
pub fn may_contradict_incident(typed: &Arguments, stage: Stage) -> bool {
    let flags = [Flag::TO, Flag::SIZE, Flag::BUCKET, Flag::STORAGE];
    stage != Stage::Protect && flags.iter().any(|flag| typed.has_flag(flag))
}

/// Refuses a later stage whose flags describe another recovery than any of `incidents`.
pub fn refuse_contradiction(
    typed: &Arguments,
    stage: Stage,
    incidents: &[&Incident],
) -> Result<(), Failure> {
    // A buffer and the failover after it can be named by each other's id.
    let has_buffer = incidents
        .iter()
        .any(|incident| incident.action == Action::Buffer);
    let requested = typed.value_of(Flag::INCIDENT);
    let is_requested = |incident: &&&Incident| requested.is_none_or(|id| incident.id == id);
    let Some(first) = incidents.iter().find(is_requested) else {
        return Ok(());
    };

    let mut candidates = incidents
        .iter()
        .filter(|incident| has_buffer || is_requested(incident));
    if candidates.any(|incident| find_contradiction(typed, stage, incident).is_none()) {
        return Ok(());
    }

    let (flag, fact) = find_contradiction(typed, stage, first).expect("it is a candidate");
    let mut wrong = list_typed(typed, &DESTINATION_FLAGS);
    wrong.extend((flag == Flag::STORAGE).then_some(flag.name()));
    let correction = wrong.into_iter().fold(Arguments::new(), Arguments::omit);

    let message = format!("`{flag}` contradicts incident `{}`, which {fact}", first.id);
    Err(refused(message).hint(Hint::Flags(correction)))
}

/// Returns a flag that does not fit the incident, and what the incident does instead.
fn find_contradiction(
    typed: &Arguments,
    stage: Stage,
    incident: &Incident,
) -> Option<(&'static Flag, String)> {
    let target = &incident.destination.target;
    let effect = if incident.action.is_in_place() {
        "leaves the backups where they are".to_owned()
    } else {
        format!("moves the backups to `{target}`")
    };

    let is_other_target = |name: &str| !incident.action.is_in_place() && name != target;
    if typed.value_of(Flag::TO).is_some_and(is_other_target) {
        return Some((Flag::TO, effect));
    }
    if typed.has_flag(Flag::SIZE) && incident.action != Action::Buffer {
        return Some((Flag::SIZE, effect));
    }
    if typed.has_flag(Flag::BUCKET) && !matches!(incident.action, Action::Failover | Action::Move) {
        return Some((Flag::BUCKET, effect));
    }

    // A cleanup can also remove a storage that no incident has.
    let storage = typed
        .value_of(Flag::STORAGE)
        .filter(|_| stage != Stage::Cleanup)?;
    let affected = &incident.affected.storages;
    let mut known = affected.iter().chain(&incident.destination.storages);
    let fact = format!("is about `{}`", affected.join("`, `"));
    (!known.any(|name| name == storage)).then_some((Flag::STORAGE, fact))
}

fn list_typed(typed: &Arguments, flags: &[&Flag]) -> Vec<&'static str> {
    let names = flags.iter().map(|flag| flag.name());
    names.filter(|name| typed.has_flag(name)).collect()
}
