//! What the cluster's objects say around the cause: where it fails and since when, what is about to be lost, what keeps
//! backups waiting beside the storage, and what is not at fault. Must never state what could not be seen.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cause::{Cause, Side};
use super::history::{History, has_collector_trouble, places};
use super::observed::{Observed, Unseen};
use super::obstacle::obstacles;
use super::suspect::Suspect;
use crate::model::finding::Finding;
use crate::model::observed::{BackupObject, BackupState};

/// How long a Backup whose storage is well may take to go.
const GOING: SignedDuration = SignedDuration::from_mins(2);

/// What surrounds the cause.
#[derive(Debug, Clone, PartialEq)]
pub struct Site {
    /// The cluster: `namespace/name`.
    pub cluster: String,
    /// Its namespace.
    pub namespace: String,
    /// The storages of the place, the one that fails first.
    pub storages: Vec<String>,
    /// The endpoint that they share, where it is known.
    pub endpoint: Option<String>,
    /// Since when backups fail there.
    pub since: Option<Since>,
    /// The last good backup there.
    pub last_good: Option<Good>,
    /// The Backups there that are being deleted, with their data.
    pub going: Vec<Going>,
    /// What else keeps backups from succeeding, and what has to be known when reading this.
    pub findings: Vec<Finding>,
    /// What is not at fault, as far as the objects tell.
    pub cleared: Vec<String>,
    /// What could not be seen.
    pub unseen: Vec<Unseen>,
}

/// Since when backups fail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Since {
    /// The first failure after the last success.
    pub at: Timestamp,
    /// How many Backups failed.
    pub failed: usize,
    /// How many do not get on.
    pub unfinished: usize,
    /// How many runs were due and made no Backup.
    pub missed: u32,
}

/// A good backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GoodBackup")]
pub struct Good {
    /// The Backup.
    pub name: String,
    /// When it was whole.
    pub at: Timestamp,
    /// The schedule that made it; a person did, where it is `None`.
    pub schedule: Option<String>,
}

/// A Backup that is being deleted (docs/operator.md 12.6).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Going {
    /// The Backup.
    pub name: String,
    /// Its storage.
    pub storage: String,
    /// Where its data lies.
    pub destination: String,
    /// The finalizer that deletes the data.
    #[serde(skip)]
    pub finalizer: String,
    /// Which of its finalizers that is, from 0.
    #[serde(skip)]
    pub index: usize,
}

impl Site {
    /// Returns what surrounds a cause at a place.
    pub(super) fn of(observed: &Observed, place: &str, storages: Vec<String>, leading: &Suspect) -> Self {
        let history = History::of(observed, place);
        // A volume has none, and of a storage that nobody describes none is known.
        let has_endpoint = history.place.contains(':')
            && !["storage ", "filesystem:"].iter().any(|word| history.place.starts_with(word));
        let since = since(observed, &history);
        let is_healthy = leading.cause == Cause::Healthy;
        Self {
            cluster: observed.short(),
            namespace: observed.namespace.clone(),
            endpoint: has_endpoint.then(|| history.place.clone()),
            last_good: last_good(observed, place),
            going: going(observed, place, since.is_some() && !is_healthy),
            findings: obstacles(observed, &history, leading),
            cleared: cleared(observed, place, (leading, since.as_ref())),
            unseen: observed.unseen.clone(),
            since,
            storages,
        }
    }
}

/// Returns since when backups fail.
fn since(observed: &Observed, history: &History<'_>) -> Option<Since> {
    let there = observed.missed_runs.iter().filter(|schedule| observed.place(&schedule.storage) == history.place);
    let missed: Vec<_> = there.filter_map(|schedule| schedule.missed.as_ref()).collect();
    let began = history.failing.iter().filter_map(|backup| backup.meta.created);
    let failed = history.failing.iter().filter(|backup| backup.state == BackupState::Failed).count();
    Some(Since {
        at: began.chain(missed.iter().filter_map(|runs| runs.first_without)).min()?,
        failed,
        unfinished: history.failing.len() - failed,
        missed: missed.iter().map(|runs| runs.without_backup).sum(),
    })
}

/// Returns the last good backup of a place that is not being deleted.
fn last_good(observed: &Observed, place: &str) -> Option<Good> {
    let is_good = |backup: &&BackupObject| backup.state == BackupState::Succeeded && backup.meta.deleted.is_none();
    let good =
        observed.backups_at(place).filter(is_good).max_by_key(|backup| backup.completed.or(backup.meta.created))?;
    let schedule = good.schedule.as_deref().map(str::to_owned);
    Some(Good { name: good.meta.name.clone(), at: good.completed.or(good.meta.created)?, schedule })
}

/// Returns the Backups of a place whose data goes when the storage answers again.
fn going(observed: &Observed, place: &str, is_failing: bool) -> Vec<Going> {
    let lasts = |backup: &&BackupObject| {
        backup.meta.deleted.is_some_and(|deleted| is_failing || observed.at.duration_since(deleted) > GOING)
    };
    let going = |backup: &BackupObject| {
        let index = backup.data_finalizer(None)?;
        Some(Going {
            name: backup.meta.name.clone(),
            storage: backup.storage.clone(),
            destination: backup.destination.clone(),
            finalizer: backup.meta.finalizers[index].clone(),
            index,
        })
    };
    let lasting = observed.backups_at(place).filter(lasts).filter(|backup| !backup.destination.is_empty());
    lasting.filter_map(going).collect()
}

/// Returns what is not at fault.
fn cleared(observed: &Observed, place: &str, (leading, since): (&Suspect, Option<&Since>)) -> Vec<String> {
    if !matches!(leading.cause.side(), Side::Storage | Side::Cluster) {
        return Vec::new();
    }
    let is_ready = observed.cluster.as_ref().is_some_and(crate::model::observed::ClusterState::is_ready);
    let database = is_ready.then(|| "the database: the cluster is ready, according to the operator".to_owned());
    let other = |other: &String| {
        let good = last_good(observed, other)?;
        let since = since?.at;
        let storage = observed.backup(&good.name)?.storage.clone();
        (good.at > since).then(|| format!("storage `{storage}`: a backup succeeded there at {}", good.at))
    };
    let others = places(observed).into_iter().filter(|other| other != place);
    let collector = (!observed.collectors.is_empty() && !has_collector_trouble(observed))
        .then(|| "the binlog collector: it runs".to_owned());
    database.into_iter().chain(others.filter_map(|place| other(&place))).chain(collector).collect()
}
