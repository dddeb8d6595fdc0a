//! The facts that the recovery workflow reads about the location that binlogs switch to.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;

use super::cache::BinlogCache;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::observed::RestoreObject;

/// The default value means that nothing was read.
#[derive(Debug, Clone, Default)]
pub struct BinlogEvidence {
    pub location: LocationState,
    /// The cache in the folder that receives the binlogs now.
    pub cache_in_use: Option<BinlogCache>,
    pub history: ClusterHistory,
    /// The time of planning.
    pub now: Option<Timestamp>,
    /// When the incident's current settings were merged.
    pub merged_at: Option<Timestamp>,
    /// When the backup that is the proof of the stage was taken.
    pub backup_taken_at: Option<Timestamp>,
}

/// The result of reading the collector's cache file, which is also the collector's first read.
#[derive(Debug, Clone, Default)]
pub enum LocationState {
    /// No read was attempted.
    #[default]
    NotRequested,
    /// There are no keys, or the read failed for a reason that need not affect the collector.
    Unread(RequestError),
    /// The storage's Secret does not exist.
    SecretMissing,
    /// The storage's Secret lacks a key, as the message explains.
    SecretIncomplete(String),
    /// The server refuses the keys of the storage's Secret, as the message explains.
    KeyRefused(String),
    BucketMissing,
    Read {
        cache: CacheFile,
        /// Whether the keys were those of the storage's Secret, which the collector uses.
        used_own_secret: bool,
    },
}

impl LocationState {
    /// Returns whether the user allowed a read, whatever its result.
    pub(super) fn was_attempted(&self) -> bool {
        match self {
            Self::NotRequested => false,
            Self::Unread(error) => error.reason != ErrorReason::NotRequested,
            _ => true,
        }
    }

    /// Returns the cache, if there is a valid one.
    pub fn cache(&self) -> Option<&BinlogCache> {
        match self {
            Self::Read {
                cache: CacheFile::Present(cache),
                ..
            } => Some(cache),
            _ => None,
        }
    }
}

/// The collector's cache file in a folder that could be read.
#[derive(Debug, Clone)]
pub enum CacheFile {
    Absent,
    /// The collector cannot parse the file, and exits.
    Invalid,
    Present(BinlogCache),
}

/// The events after which a database node uses the names of its binlogs again.
#[derive(Debug, Clone, Default)]
pub struct ClusterHistory {
    pub restores: Vec<FinishedRestore>,
    /// The creation time of each node's volume claim, by the name of the claim.
    pub claims: BTreeMap<String, Timestamp>,
}

/// A `PerconaXtraDBClusterRestore` that has replaced the data of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FinishedRestore {
    pub(crate) name: String,
    pub(crate) finished_at: Timestamp,
}

impl FinishedRestore {
    /// Returns `None` for a Restore of another cluster, or one that has not succeeded.
    pub fn from_value(object: &Value, cluster: &str) -> Option<Self> {
        let restore = RestoreObject::from_value(object);
        Some(Self {
            finished_at: restore
                .succeeded_at()
                .filter(|_| restore.cluster == cluster)?,
            name: restore.meta.name,
        })
    }
}

impl ClusterHistory {
    /// Returns the newest Restore that finished after `time`.
    pub(super) fn find_restore_after(&self, time: Timestamp) -> Option<&FinishedRestore> {
        self.restores
            .iter()
            .filter(|restore| restore.finished_at > time)
            .max_by_key(|restore| restore.finished_at)
    }
}
