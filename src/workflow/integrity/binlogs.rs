//! Reads the GTID sets of the binlogs in one folder.
//!
//! Each set takes one request, so they are read from the newest binlog backwards, and only until
//! older ones can no longer change the result.

use std::collections::BTreeMap;
use std::rc::Rc;

use jiff::Timestamp;

use crate::integrity::{
    BINLOG_TAIL_BYTES, BackupPosition, Binlog, BinlogCheck, BinlogComparison, Continuity, GtidSet,
    MAX_GTID_SET_BYTES, PairedBinlogs, Recoverer, StoredBinlog, Unchecked, binlog_key_prefix,
    gtid_cache_key, last_collector_write, last_event_time, list_binlogs,
};
use crate::model::live::{ErrorReason, RequestError};
use crate::s3::Bucket;

/// Each further batch is as large as all earlier ones together, which keeps the total work linear.
const FIRST_BATCH: usize = 64;

/// The binlogs of one storage. Nothing is read before the first comparison.
pub(crate) struct BinlogFolder {
    storage: String,
    is_active: bool,
    /// After an error, that error is the result of all later comparisons.
    reader: Result<FolderReader, Unchecked>,
}

struct FolderReader {
    bucket: Rc<Bucket>,
    folder: String,
    recoverer: Recoverer,
    shared_until: Option<Timestamp>,
    /// The binlogs whose sets were not read yet, newest first. `None` before the listing.
    unread: Option<Vec<StoredBinlog>>,
    binlogs: Vec<Binlog>,
    last_collector_write: Option<Timestamp>,
    /// The time of the last event by the key of the binlog.
    end_times: BTreeMap<String, Timestamp>,
}

impl BinlogFolder {
    /// `storage` names the folder in results. `is_active` says whether the collector writes to it.
    pub(crate) fn new(
        storage: &str,
        is_active: bool,
        bucket: Result<Rc<Bucket>, RequestError>,
        folder: &str,
    ) -> Self {
        let reader = bucket.map(|bucket| FolderReader {
            bucket,
            folder: folder.to_owned(),
            recoverer: Recoverer::Unknown,
            shared_until: None,
            unread: None,
            binlogs: Vec::new(),
            last_collector_write: None,
            end_times: BTreeMap::new(),
        });

        Self {
            storage: storage.to_owned(),
            is_active,
            reader: reader.map_err(Unchecked::from),
        }
    }

    /// Sets the recoverer that a restore would use, if the cluster's version is known.
    pub(crate) fn with_recoverer(mut self, recoverer: Recoverer) -> Self {
        if let Ok(reader) = &mut self.reader {
            reader.recoverer = recoverer;
        }
        self
    }

    /// Like [`Self::new`], for binlogs whose GTID sets were already read.
    pub(crate) fn from_binlogs(
        storage: &str,
        is_active: bool,
        bucket: Rc<Bucket>,
        paired: PairedBinlogs,
    ) -> Self {
        let mut folder = Self::new(storage, is_active, Ok(bucket), "");
        if let Ok(reader) = &mut folder.reader {
            reader.unread = Some(Vec::new());
            reader.binlogs = paired.binlogs;
            reader.shared_until = paired.shared_until;
        }
        folder
    }

    /// Returns when the collector last wrote to the folder, if a comparison has shown that.
    pub(super) fn last_collector_write(&self) -> Option<Timestamp> {
        self.reader.as_ref().ok()?.last_collector_write
    }

    pub(super) fn compare(
        &mut self,
        position: Result<&BackupPosition, &Unchecked>,
        backup_started_at: Option<Timestamp>,
    ) -> BinlogCheck {
        let result = position
            .map_err(Unchecked::clone)
            .and_then(|position| self.read_and_compare(position, backup_started_at));

        BinlogCheck {
            storage: self.storage.clone(),
            active: self.is_active,
            collector_stopped_at: None,
            continuity: result.unwrap_or_else(Continuity::NotChecked),
        }
    }

    fn read_and_compare(
        &mut self,
        position: &BackupPosition,
        backup_started_at: Option<Timestamp>,
    ) -> Result<Continuity, Unchecked> {
        let reader = self.reader.as_mut().map_err(|error| error.clone())?;
        let result = reader.compare(position, backup_started_at);
        if let Err(error) = &result {
            self.reader = Err(error.clone());
        }
        result
    }
}

impl FolderReader {
    fn list(&mut self) -> Result<Vec<StoredBinlog>, RequestError> {
        let mut objects = self.bucket.list(&binlog_key_prefix(&self.folder))?;
        objects.extend(self.bucket.list(&gtid_cache_key(&self.folder))?);
        self.last_collector_write = last_collector_write(&self.folder, &objects);
        Ok(list_binlogs(&self.folder, &objects))
    }

    fn compare(
        &mut self,
        position: &BackupPosition,
        backup_started_at: Option<Timestamp>,
    ) -> Result<Continuity, Unchecked> {
        let mut unread = match self.unread.take() {
            Some(unread) => unread,
            None => self.list()?,
        };
        let empty = BinlogComparison {
            position,
            backup_started_at,
            binlogs: &[],
            shared_until: self.shared_until,
            recoverer: self.recoverer,
        };
        let has_enough =
            |binlogs: &[Binlog]| BinlogComparison { binlogs, ..empty }.has_enough_binlogs();
        while !unread.is_empty() && !has_enough(&self.binlogs) {
            let batch_size = self.binlogs.len().max(FIRST_BATCH).min(unread.len());
            let batch = unread.drain(..batch_size).collect();
            self.binlogs.extend(read_gtid_sets(&self.bucket, batch)?);
        }
        self.unread = Some(unread);

        // If the end of a binlog cannot be read, its start is a safe lower bound.
        let read_end_time = |binlog: &StoredBinlog| {
            let tail = self.bucket.read_tail(&binlog.key, BINLOG_TAIL_BYTES).ok();
            let end_time = tail.and_then(|tail| last_event_time(binlog, &tail));
            end_time.unwrap_or(binlog.first_event_at)
        };
        let end_time = |binlog: &StoredBinlog| {
            let entry = self.end_times.entry(binlog.key.clone());
            *entry.or_insert_with(|| read_end_time(binlog))
        };
        let binlogs = &self.binlogs;
        Ok(BinlogComparison { binlogs, ..empty }.continuity(end_time))
    }
}

/// Reads the GTID set of each binlog.
pub(crate) fn read_gtid_sets(
    bucket: &Bucket,
    batch: Vec<StoredBinlog>,
) -> Result<Vec<Binlog>, Unchecked> {
    let keys: Vec<String> = batch.iter().map(StoredBinlog::gtid_set_key).collect();
    let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
    let contents = bucket.read_all(&keys, MAX_GTID_SET_BYTES);

    let mut binlogs = Vec::new();
    for ((stored, key), content) in batch.into_iter().zip(keys).zip(contents) {
        let content = match content {
            // The set was deleted since the listing, so a restore would skip the binlog too.
            Err(error) if error.reason == ErrorReason::Absent => continue,
            other => other?,
        };

        let gtids = GtidSet::parse(&String::from_utf8_lossy(&content)).map_err(|error| {
            let message = format!("`{}` {error}", key.escape_debug());
            Unchecked::new(ErrorReason::Rejected, message)
        })?;
        binlogs.push(Binlog { stored, gtids });
    }
    Ok(binlogs)
}
