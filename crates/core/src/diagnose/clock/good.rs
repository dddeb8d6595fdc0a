//! Backups that succeeded, and the newest point that a restore could reach: the end of a full backup, or what binlogs
//! behind it reach to where the operator says that they follow without a gap.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::facts::ClockFacts;
use crate::model::observed::{BackupObject, BackupState};

/// A backup that succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Good {
    /// The Backup.
    pub name: String,
    /// The schedule that made it.
    pub schedule: Option<String>,
    /// Its storage.
    pub storage: String,
    /// When it was complete.
    pub at: Timestamp,
    /// When it began: its oldest object in a bucket is not younger.
    #[serde(skip)]
    pub began: Timestamp,
}

/// A point that a restore could reach.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Restorable {
    /// The point.
    pub at: Timestamp,
    /// The Backup that it starts from.
    pub backup: String,
    /// Whether binlogs reach to it; else it is the end of the backup.
    pub by_binlogs: bool,
    /// The failed storage that has to be back for it.
    pub needs: Option<String>,
}

/// Point-in-time recovery.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pitr {
    /// Whether binlogs are collected.
    pub state: PitrState,
    /// How far it reaches.
    pub until: Option<Timestamp>,
    /// The Backup behind which binlogs have a gap.
    pub backup: Option<String>,
    /// The failed storage that binlogs are collected to.
    pub failed_storage: Option<String>,
}

/// Whether point-in-time recovery is on, and how far it reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PitrState {
    Off,
    /// It is on, and nobody looked how far it reaches.
    On,
    /// It is on, and no Backup says how far it reaches.
    Unknown,
    /// Binlogs behind the newest backup have a gap: it reaches nowhere until the next full backup.
    Gap,
    Until,
}

/// Returns the backups that succeeded and are not being deleted, the oldest first.
pub(super) fn goods(facts: &ClockFacts<'_>) -> Vec<Good> {
    let good = |(at, backup): (Timestamp, &BackupObject)| Good {
        at,
        began: backup.meta.created.map_or(at, |created| created.min(at)),
        name: backup.meta.name.clone(),
        schedule: backup.schedule.as_deref().map(str::to_owned),
        storage: backup.storage.clone(),
    };
    let mut goods: Vec<Good> = usable(facts).map(good).collect();
    goods.sort_by(|a, b| (a.at, &a.name).cmp(&(b.at, &b.name)));
    goods
}

/// Returns the newest backup on a storage that did not fail, where the newest of all lies on one that did.
pub(super) fn elsewhere(facts: &ClockFacts<'_>, goods: &[Good]) -> Option<Good> {
    let has_failed = |good: &&Good| facts.failed.contains(&good.storage);
    goods.last().filter(has_failed)?;
    goods.iter().rev().find(|good| !has_failed(good)).cloned()
}

/// Returns the newest point that a restore could reach, and where that needs a failed storage the newest that needs none.
pub(super) fn restorable(facts: &ClockFacts<'_>) -> (Option<Restorable>, Option<Restorable>) {
    let points = points(facts);
    // Of two that reach as far, the one that needs nothing.
    let order = |point: &&Restorable| (point.at, point.needs.is_none(), point.by_binlogs, point.backup.clone());
    let newest = points.iter().max_by_key(order).cloned();
    let needs_failed = newest.as_ref().is_some_and(|point| point.needs.is_some());
    let without = points.iter().filter(|point| needs_failed && point.needs.is_none()).max_by_key(order);
    (newest, without.cloned())
}

/// Returns the points that restores could reach, each with the failed storage that it needs: its backup's, else that of
/// the binlogs.
fn points(facts: &ClockFacts<'_>) -> Vec<Restorable> {
    let failed = |storage: &str| facts.failed.iter().find(|name| *name == storage).cloned();
    let binlogs = facts.backup.pitr.storage.as_deref().and_then(failed);
    let of = |(at, backup): (Timestamp, &BackupObject)| {
        let name = backup.meta.name.clone();
        let own = failed(&backup.storage);
        let full = Restorable { at, backup: name.clone(), by_binlogs: false, needs: own.clone() };
        let reach = backup.restorable.filter(|_| backup.pitr_ready != Some(false));
        let needs = own.or(binlogs.clone());
        let behind = reach.map(|at| Restorable { at, backup: name, by_binlogs: true, needs });
        std::iter::once(full).chain(behind)
    };
    usable(facts).flat_map(of).collect()
}

/// Returns how far point-in-time recovery reaches.
pub(super) fn pitr(facts: &ClockFacts<'_>) -> Pitr {
    let newest = usable(facts).max_by_key(|(at, backup)| (*at, &backup.meta.name)).map(|(_, newest)| newest);
    let gap = newest.filter(|newest| newest.pitr_ready == Some(false)).map(|newest| newest.meta.name.clone());
    let ready = usable(facts).map(|(_, backup)| backup).filter(|backup| backup.pitr_ready != Some(false));
    let reach = ready.filter_map(|backup| backup.restorable);
    let (state, until, backup) = match (gap, reach.max()) {
        _ if !facts.backup.pitr.enabled => (PitrState::Off, None, None),
        _ if facts.live.is_none() => (PitrState::On, None, None),
        (Some(backup), _) => (PitrState::Gap, None, Some(backup)),
        (None, Some(until)) => (PitrState::Until, Some(until), None),
        (None, None) => (PitrState::Unknown, None, None),
    };
    let failed = facts.failed.iter().find(|name| facts.backup.pitr_on() == Some(name.as_str()));
    Pitr { state, until, backup, failed_storage: failed.cloned() }
}

/// Returns the Backups that a restore could use, each with when it was complete, or where it does not say so, when it was made: never
/// later than the truth.
fn usable<'a>(facts: &ClockFacts<'a>) -> impl Iterator<Item = (Timestamp, &'a BackupObject)> + use<'a> {
    let backups = facts.backups().into_iter().flatten();
    let good = backups.filter(|backup| backup.state == BackupState::Succeeded && backup.meta.deleted.is_none());
    good.filter_map(|backup| Some((backup.completed.or(backup.meta.created)?, backup)))
}
