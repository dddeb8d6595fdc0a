//! The binlog collector's GTID cache, and the evidence that it is stale
//! (docs/internals/operator.md 9).
//!
//! Each binlog folder has a cache that maps a node and the name of a binlog to its GTID set. After a
//! restore or a state transfer, a node uses these names again for other transactions. The operator
//! then clears only the cache that is in use. With a stale cache, the collector stores binlogs under
//! the wrong sets, and a point-in-time recovery skips them without an error.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Deserialize;

use super::evidence::{CacheFile, ClusterHistory};
use crate::integrity::gtid_cache_key;
use crate::model::backup::Storage;

/// Returns the key of the cache in the bucket of a binlog storage.
pub fn cache_key(storage: &Storage) -> String {
    let (_, folder) = storage.binlog_folder();
    gtid_cache_key(&folder)
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct BinlogCache {
    /// The entries by the host name of the node.
    #[serde(default)]
    entries: BTreeMap<String, NodeEntry>,
    last_updated_at: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct NodeEntry {
    /// The GTID set of each binlog, by its file name.
    #[serde(default)]
    binlogs: BTreeMap<String, String>,
}

/// Whether a cache still describes the binlogs of the nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Freshness {
    Current,
    /// The text gives the evidence, as a clause that refers to the cache as "it".
    Stale(String),
    /// A state transfer, or a Restore whose object was deleted, leaves no evidence.
    Unknown,
}

impl CacheFile {
    pub fn parse(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).map_or(Self::Invalid, Self::Present)
    }
}

impl BinlogCache {
    /// Returns when the collector last wrote the cache. It does so whenever it sees a new binlog.
    pub(super) fn updated_at(&self) -> Option<Timestamp> {
        self.last_updated_at
    }

    /// Returns the names of the volume claims of the nodes that have an entry.
    pub fn claim_names(&self) -> impl Iterator<Item = String> {
        self.entries
            .keys()
            .map(|host| format!("datadir-{}", pod_name(host)))
    }

    /// Compares this cache with later events, and with the cache of the folder that is `in_use`.
    pub(super) fn freshness(&self, history: &ClusterHistory, in_use: Option<&Self>) -> Freshness {
        if self.entries.is_empty() {
            return Freshness::Current;
        }

        let in_use = in_use.filter(|other| other.last_updated_at > self.last_updated_at);
        let evidence = self
            .find_later_event(history)
            .or_else(|| self.find_contradiction(in_use?));

        match evidence {
            Some(evidence) => Freshness::Stale(evidence),
            None if in_use.is_some_and(|other| self.is_confirmed_by(other)) => Freshness::Current,
            None => Freshness::Unknown,
        }
    }

    fn find_later_event(&self, history: &ClusterHistory) -> Option<String> {
        let updated_at = self.last_updated_at?;
        if let Some(restore) = history.find_restore_after(updated_at) {
            return Some(format!(
                "Restore `{}` finished after it was last written",
                restore.name
            ));
        }

        let is_newer = |name: &String| {
            let created_at = history.claims.get(name);
            created_at.is_some_and(|created_at| *created_at > updated_at)
        };
        let claim = self.claim_names().find(is_newer)?;
        Some(format!(
            "volume claim `{claim}` was created after it was last written"
        ))
    }

    fn find_contradiction(&self, in_use: &Self) -> Option<String> {
        self.entries.iter().find_map(|(host, entry)| {
            let newer = in_use.entries.get(host)?;
            let pod = pod_name(host).escape_debug();

            let has_other_set = |(name, set): &(&String, &String)| {
                newer.binlogs.get(*name).is_some_and(|other| other != *set)
            };
            if let Some((name, _)) = entry.binlogs.iter().find(has_other_set) {
                return Some(format!(
                    "`{}` of `{pod}` has other transactions now",
                    name.escape_debug()
                ));
            }

            (newer.highest_number()? < entry.highest_number()?)
                .then(|| format!("`{pod}` has restarted the numbers of its binlogs"))
        })
    }

    /// Returns whether `in_use`, which does not contradict this cache, shares a binlog with
    /// transactions for every node. The operator would have cleared that entry after a restore.
    fn is_confirmed_by(&self, in_use: &Self) -> bool {
        self.entries.iter().all(|(host, entry)| {
            let newest = entry.binlogs.iter().rfind(|(_, set)| !set.is_empty());
            let newer = in_use.entries.get(host);
            newest
                .zip(newer)
                .is_some_and(|((name, _), newer)| newer.binlogs.contains_key(name))
        })
    }
}

impl NodeEntry {
    /// Returns the number of the newest binlog: 12 for `binlog.000012`.
    fn highest_number(&self) -> Option<u64> {
        self.binlogs
            .keys()
            .filter_map(|name| name.rsplit_once('.')?.1.parse().ok())
            .max()
    }
}

/// Returns `db-pxc-0` for `db-pxc-0.db-pxc.shop.svc.cluster.local`.
fn pod_name(host: &str) -> &str {
    host.split_once('.').map_or(host, |(pod, _)| pod)
}
