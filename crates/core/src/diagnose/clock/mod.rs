//! The risk clock: what is restorable, what would be lost now, which runs were missed, what expires when. Stands beside the
//! cause in a diagnosis and in `status`; `now` comes in. Must never be more precise than its facts: what was not looked at
//! is said to be unknown, what is believed is listed as an assumption.

mod assume;
mod facts;
mod good;
mod missed;
mod retention;
mod until;

pub use assume::{assumptions, unknowns, warnings};
pub use facts::{BucketRules, ClockFacts, Live, Replaced};
pub use good::{Good, Pitr, PitrState, Restorable};
pub use missed::MissedRuns;
pub use until::{ActBefore, BinlogClock, Expiries, FirstLoss};

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::backup::Schedule;
use crate::model::cron::Cron;

/// How much time there is. Reports hand it on as it is: the names of its fields are a contract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RiskClock {
    /// When this was read.
    pub at: Timestamp,
    /// What it was read from.
    pub from: ClockFrom,
    /// The newest backup that succeeded and is not being deleted; null where there is none, or nobody looked.
    pub newest_backup: Option<Good>,
    /// The oldest of them.
    pub oldest_backup: Option<Good>,
    /// The newest one that lies on no failed storage, where the newest of all lies on one.
    pub newest_elsewhere: Option<Good>,
    /// Point-in-time recovery.
    pub point_in_time: Pitr,
    /// The newest point that a restore could reach.
    pub restorable: Option<Restorable>,
    /// The newest point that needs no failed storage, where that one needs one; null where there is none.
    pub restorable_without_failed: Option<Restorable>,
    /// What would be lost now, in seconds since the newest point.
    pub at_risk_seconds: Option<i64>,
    /// The schedules, in the order of the backup block; then those that were replaced and missed runs before.
    pub schedules: Vec<ScheduleClock>,
    /// The names of backups that are being deleted.
    pub being_deleted: Vec<String>,
    /// When age deletes backups.
    pub lifecycle: Option<Expiries>,
    /// When the nodes may purge binlogs; null where none are collected.
    pub binlogs: Option<BinlogClock>,
    /// Until when something has to be done, where that is known.
    pub act_before: Option<ActBefore>,
    /// What keeps runs from being made, or the operator from running.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// What is not known.
    pub unknown: Vec<String>,
    /// What is believed.
    pub assumptions: Vec<String>,
}

/// What a clock was read from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClockFrom {
    /// The backup block in Git alone.
    Git,
    /// The cluster and its Backups.
    Cluster,
}

/// One schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleClock {
    /// Its name.
    pub name: String,
    /// Its storage.
    pub storage: String,
    /// Its cron.
    pub cron: String,
    /// When it is due again; null where it never is, its cron cannot be read, the cluster is paused, or another stands for it.
    pub next: Option<Timestamp>,
    /// When its newest good backup was complete.
    pub last_good: Option<Timestamp>,
    /// What it missed since; null where nobody can tell.
    pub missed: Option<MissedRuns>,
    /// How many good backups its retention keeps; null: all.
    pub keeps: Option<u64>,
    /// Whether retention deletes the data with the Backup.
    pub deletes_data: bool,
    /// The backup that goes after its next good run.
    pub evicts: Option<String>,
}

/// Reads the clock.
pub fn read(facts: &ClockFacts<'_>) -> RiskClock {
    let goods = good::goods(facts);
    let (restorable, restorable_without_failed) = good::restorable(facts);
    let lifecycle = until::expiries(facts, &goods);
    let binlogs = until::binlogs(facts, restorable.as_ref());
    let schedules = facts.backup.schedules.iter().map(|schedule| of_schedule(facts, schedule, &goods));
    let replaced = facts.replaced.iter().filter_map(|replaced| of_replaced(facts, replaced, &goods));
    let lost = |point: &Restorable| facts.now.duration_since(point.at).max(SignedDuration::ZERO).as_secs();
    RiskClock {
        at: facts.now,
        from: if facts.live.is_some() { ClockFrom::Cluster } else { ClockFrom::Git },
        newest_backup: goods.last().cloned(),
        oldest_backup: goods.first().cloned(),
        newest_elsewhere: good::elsewhere(facts, &goods),
        point_in_time: good::pitr(facts),
        at_risk_seconds: restorable.as_ref().map(lost),
        restorable,
        restorable_without_failed,
        schedules: schedules.chain(replaced).collect(),
        being_deleted: facts.terminating(),
        lifecycle,
        binlogs,
        act_before: until::act_before(facts.now, lifecycle, binlogs),
        warnings: warnings(facts),
        unknown: unknowns(facts),
        assumptions: assumptions(facts),
    }
}

/// Reads the clock of one schedule.
fn of_schedule(facts: &ClockFacts<'_>, schedule: &Schedule, goods: &[Good]) -> ScheduleClock {
    let cron = Cron::parse(&schedule.cron);
    let own = |good: &&Good| good.schedule.as_deref() == Some(schedule.name.as_str());
    let (keeps, deletes_data) = schedule.keeps();
    ScheduleClock {
        name: schedule.name.clone(),
        storage: schedule.storage.clone(),
        cron: schedule.cron.clone(),
        next: cron.as_ref().filter(|_| !facts.is_paused()).and_then(|cron| cron.runs_after(facts.now).next()),
        last_good: goods.iter().rfind(own).map(|good| good.at),
        missed: cron.as_ref().and_then(|cron| missed::missed(facts, schedule, cron, facts.now)),
        keeps,
        deletes_data,
        evicts: retention::evicted(keeps, goods.iter().filter(own)),
    }
}

/// Reads the clock of a schedule that another stands for, as long as that one gave no backup; `None` where it missed nothing.
fn of_replaced(facts: &ClockFacts<'_>, replaced: &Replaced, goods: &[Good]) -> Option<ScheduleClock> {
    let was = &replaced.was;
    let missed = missed::missed(facts, was, &Cron::parse(&was.cron)?, replaced.until);
    let missed = missed.filter(|missed| missed.count() > 0)?;
    let is_over = goods.iter().any(|good| good.schedule.as_deref() == Some(replaced.by.as_str()));
    let before =
        ScheduleClock { next: None, keeps: None, deletes_data: false, evicts: None, ..of_schedule(facts, was, goods) };
    (!is_over).then_some(ScheduleClock { missed: Some(missed), ..before })
}

#[cfg(test)]
mod laws;
#[cfg(test)]
mod tests;
