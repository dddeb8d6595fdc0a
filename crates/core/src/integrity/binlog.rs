//! Recognizes the objects that the operator's binlog collector writes.
//!
//! A binlog is named `binlog_<Unix time of its first event>_...`. The collector then writes the
//! binlog's GTID set to an object with the same name and the suffix `-gtid-set`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jiff::Timestamp;

use super::GtidSet;
use crate::model::backup::PitrSpec;
use crate::model::stored_object::StoredObject;

pub const MAX_GTID_SET_BYTES: usize = 64 << 10;
/// How much of the end of a binlog [`last_event_time`] needs. The last event is a small one: the
/// rotation to the next binlog, or a commit.
pub const BINLOG_TAIL_BYTES: usize = 1024;

const GTID_CACHE_FILE: &str = "gtid-binlog-cache.json";
const GTID_SET_SUFFIX: &str = "-gtid-set";
/// An event starts with its time (4 bytes), type (1), server (4), size (4), end position (4) and
/// flags (2).
const EVENT_HEADER_BYTES: usize = 19;
const EVENT_SIZE_OFFSET: usize = 9;
const EVENT_END_OFFSET: usize = 13;

/// A binlog in a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredBinlog {
    pub key: String,
    pub size: u64,
    pub first_event_at: Timestamp,
}

/// A binlog whose GTID set was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Binlog {
    pub stored: StoredBinlog,
    pub gtids: GtidSet,
}

impl StoredBinlog {
    pub fn gtid_set_key(&self) -> String {
        format!("{}{GTID_SET_SUFFIX}", self.key)
    }
}

/// Returns the common start of the keys of all binlogs in a folder.
pub fn binlog_key_prefix(folder: &str) -> String {
    key_in_folder(folder, "binlog_")
}

/// Returns the time in the key of a binlog or of its GTID set. `key_prefix` is [`binlog_key_prefix`].
pub fn binlog_start_time(key_prefix: &str, key: &str) -> Option<Timestamp> {
    let (seconds, _) = key.strip_prefix(key_prefix)?.split_once('_')?;
    Timestamp::from_second(seconds.parse().ok()?).ok()
}

/// Returns the key of the collector's GTID cache, which exists from `crVersion` 1.17 on.
pub fn gtid_cache_key(folder: &str) -> String {
    key_in_folder(folder, GTID_CACHE_FILE)
}

fn key_in_folder(folder: &str, name: &str) -> String {
    if folder.is_empty() {
        name.to_owned()
    } else {
        format!("{folder}/{name}")
    }
}

/// The collector's newest write to a folder.
#[derive(Debug, Clone, Copy)]
pub struct CollectorWrite {
    written_at: Timestamp,
    has_cache: bool,
}

/// The state of the collector, as far as its folder shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CollectorState {
    Writing,
    /// It has written nothing since this time.
    Stopped(Timestamp),
    /// It has stopped, or the database is idle.
    Silent,
}

impl CollectorWrite {
    /// Finds the newest write among the binlogs and the GTID cache of a folder.
    pub fn find(folder: &str, objects: &[StoredObject]) -> Option<Self> {
        let cache_key = gtid_cache_key(folder);
        let times = objects.iter().filter_map(|object| object.modified_at);
        Some(Self {
            written_at: times.max()?,
            has_cache: objects.iter().any(|object| object.key == cache_key),
        })
    }

    /// The collector rewrites its cache in every cycle, even if the database is idle. Without a cache,
    /// an idle database looks like a stopped collector.
    pub fn state_at(self, now: Timestamp, pitr: &PitrSpec) -> CollectorState {
        if now <= pitr.upload_deadline(self.written_at) {
            CollectorState::Writing
        } else if self.has_cache {
            CollectorState::Stopped(self.written_at)
        } else {
            CollectorState::Silent
        }
    }
}

/// Returns the binlogs that a restore can use, newest first. The recoverer skips a binlog without
/// a GTID set, and an empty one has no transactions.
pub fn list_binlogs(folder: &str, objects: &[StoredObject]) -> Vec<StoredBinlog> {
    let prefix = binlog_key_prefix(folder);
    let with_gtid_set: BTreeSet<&str> = objects
        .iter()
        .filter_map(|object| object.key.strip_suffix(GTID_SET_SUFFIX))
        .collect();

    let mut binlogs: Vec<StoredBinlog> = objects
        .iter()
        .filter(|object| object.size > 0 && with_gtid_set.contains(object.key.as_str()))
        .filter_map(|object| {
            Some(StoredBinlog {
                key: object.key.clone(),
                size: object.size,
                first_event_at: binlog_start_time(&prefix, &object.key)?,
            })
        })
        .collect();
    binlogs.sort_by_key(|binlog| Reverse(binlog.first_event_at));
    binlogs
}

/// Returns the time of a binlog's last event, given the last bytes of the binlog.
///
/// Events can only be parsed forwards. The last one is recognized by its header, in which both the
/// size and the end position lead to the end of the binlog.
pub fn last_event_time(binlog: &StoredBinlog, tail: &[u8]) -> Option<Timestamp> {
    let number = |header: &[u8], offset: usize| {
        Some(u32::from_le_bytes(*header.get(offset..)?.first_chunk()?))
    };

    let mut headers = tail.windows(EVENT_HEADER_BYTES).enumerate().rev();
    let (_, header) = headers.find(|(start, header)| {
        number(header, EVENT_SIZE_OFFSET).map(u64::from) == Some((tail.len() - start) as u64)
            && number(header, EVENT_END_OFFSET).map(u64::from) == Some(binlog.size)
    })?;

    let time = Timestamp::from_second(number(header, 0)?.into()).ok()?;
    Some(time.max(binlog.first_event_at))
}
