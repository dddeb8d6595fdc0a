//! Compares backups with the binlogs in one folder.
//!
//! Besides the GTID sets, the end of each binlog that a restore needs is read, which shows that the
//! storage returns it.

use std::collections::BTreeMap;
use std::rc::Rc;

use jiff::Timestamp;
use leeward_adapters::s3::Bucket;
use leeward_core::integrity::{
    BINLOG_TAIL_BYTES, BackupPosition, BinlogCheck, BinlogComparison, CollectorWrite, Continuity,
    GtidSet, PairedBinlogs, Recoverer, Restorability, StoredBinlog, Unchecked, gtid_cache_key,
    last_event_time,
};
use leeward_core::model::live::RequestError;

use super::backup::InspectedBackup;
use super::gtid_sets::GtidSetReader;
use super::objects::{name_object, unexpected_size};

/// The binlogs of one storage. Nothing is read before the first comparison.
pub(crate) struct BinlogFolder {
    storage: String,
    is_active: bool,
    /// The result to report in place of a possible replay, if the operator's version may not replay
    /// binlogs.
    restriction: Option<Continuity>,
    /// After an error, that error is the result of all later comparisons.
    reader: Result<FolderReader, Unchecked>,
}

struct FolderReader {
    bucket: Rc<Bucket>,
    folder: String,
    recoverer: Recoverer,
    /// The start of the newest binlog that another cluster has written to this folder.
    shared_until: Option<Timestamp>,
    /// `None` before the first comparison.
    sets: Option<GtidSetReader>,
    last_collector_write: Option<CollectorWrite>,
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
            sets: None,
            last_collector_write: None,
            end_times: BTreeMap::new(),
        });

        Self {
            storage: storage.to_owned(),
            is_active,
            restriction: None,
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

    pub(super) fn with_restriction(self, restriction: Option<Continuity>) -> Self {
        Self {
            restriction,
            ..self
        }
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
            reader.sets = Some(GtidSetReader::from_binlogs(paired.binlogs));
            reader.shared_until = paired.shared_until;
        }
        folder
    }

    /// Returns the collector's newest write to the folder, if a comparison has shown one.
    pub(super) fn last_collector_write(&self) -> Option<CollectorWrite> {
        match &self.reader {
            Ok(reader) => reader.last_collector_write,
            // The comparison has reported the error.
            Err(_) => None,
        }
    }

    /// Returns the transactions after a replay, if the backup at `position` has been compared.
    pub(super) fn restored_transactions(&self, position: &BackupPosition) -> Option<GtidSet> {
        let Ok(reader) = &self.reader else {
            // The comparison has reported the error.
            return None;
        };
        let comparison = BinlogComparison {
            position,
            backup_started_at: None,
            binlogs: &reader.sets.as_ref()?.binlogs,
            shared_until: reader.shared_until,
            recoverer: reader.recoverer,
        };
        Some(comparison.restored_transactions())
    }

    /// Compares a backup with the binlogs. If the backup's position is unknown, `position` is the
    /// result to report instead.
    pub(super) fn compare(
        &mut self,
        position: Result<&BackupPosition, &Continuity>,
        backup_started_at: Option<Timestamp>,
    ) -> BinlogCheck {
        let mut continuity = match position {
            Ok(position) => self
                .read_and_compare(position, backup_started_at)
                .unwrap_or_else(Continuity::NotChecked),
            Err(state) => state.clone(),
        };
        if let Some(restriction) = &self.restriction {
            continuity = self.restrict(continuity, restriction);
        }

        BinlogCheck {
            storage: self.storage.clone(),
            active: self.is_active,
            collector_stopped_at: None,
            is_collector_silent: false,
            continuity,
        }
    }

    /// Applies the restriction from the operator's version. If that version is only unknown, the
    /// restriction affects only a result that promises a replay. If the operator certainly cannot
    /// replay, it affects any result of the active folder too, because future binlogs there are
    /// just as unusable.
    fn restrict(&self, continuity: Continuity, restriction: &Continuity) -> Continuity {
        let is_certain = matches!(restriction, Continuity::Unusable { .. });
        if continuity.replay().is_some() || (self.is_active && is_certain) {
            continuity.without_replay(restriction.clone())
        } else {
            continuity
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
    fn compare(
        &mut self,
        position: &BackupPosition,
        backup_started_at: Option<Timestamp>,
    ) -> Result<Continuity, Unchecked> {
        let sets = match &mut self.sets {
            Some(sets) => sets,
            unread @ None => {
                let sets = GtidSetReader::start(&self.bucket, &self.folder, backup_started_at)?;
                let mut objects = self.bucket.list(&gtid_cache_key(&self.folder))?;
                objects.extend(sets.listing.last_written.clone());
                self.last_collector_write = CollectorWrite::find(&self.folder, &objects);
                unread.insert(sets)
            }
        };
        let empty = BinlogComparison {
            position,
            backup_started_at,
            binlogs: &[],
            shared_until: self.shared_until,
            recoverer: self.recoverer,
        };
        sets.read_until(&self.bucket, empty, |current| current.has_enough_binlogs())?;

        let comparison = BinlogComparison {
            binlogs: &sets.binlogs,
            ..empty
        };
        let predicted = comparison.continuity(|binlog| binlog.first_event_at);
        let Some(replay) = predicted.replay() else {
            return Ok(predicted);
        };

        // A restore that has to stop at a break does not reach the later binlogs.
        let mut needed = comparison.downloaded_binlogs();
        if predicted.is_broken() {
            needed.retain(|binlog| {
                let start = Some(binlog.first_event_at);
                start <= replay.until || predicted.gaps().iter().any(|gap| gap.from == start)
            });
        }
        needed.retain(|binlog| !self.end_times.contains_key(&binlog.key));

        match read_end_times(&self.bucket, &needed, &mut self.end_times) {
            Ok(()) => Ok(comparison.continuity(|binlog| {
                let end_time = self.end_times.get(&binlog.key).copied();
                end_time.unwrap_or(binlog.first_event_at)
            })),
            Err(error) if error.reason.is_outage() && !predicted.is_broken() => Err(error.into()),
            // Report the error for this backup only. Returning it would fail all later comparisons,
            // although other backups may not need this binlog.
            Err(error) => Ok(predicted.without_replay(Continuity::NotChecked(error.into()))),
        }
    }
}

/// Adds the time of each binlog's last event to `end_times`.
fn read_end_times(
    bucket: &Bucket,
    binlogs: &[&StoredBinlog],
    end_times: &mut BTreeMap<String, Timestamp>,
) -> Result<(), RequestError> {
    let keys: Vec<&str> = binlogs.iter().map(|binlog| binlog.key.as_str()).collect();
    for (binlog, tail) in binlogs
        .iter()
        .zip(bucket.read_tails(&keys, BINLOG_TAIL_BYTES))
    {
        let tail = tail.map_err(|error| name_object(&binlog.key, error))?;
        let possible_sizes = binlog.size.min(BINLOG_TAIL_BYTES as u64)..=binlog.size;
        if !possible_sizes.contains(&(tail.len() as u64)) {
            return Err(unexpected_size(&binlog.key));
        }

        // If the last event is not among these bytes, the binlog's start is a safe lower bound.
        let end_time = last_event_time(binlog, &tail).unwrap_or(binlog.first_event_at);
        end_times.insert(binlog.key.clone(), end_time);
    }
    Ok(())
}

impl InspectedBackup {
    /// Compares the backup with the binlogs in each folder.
    pub(crate) fn restorability<'a>(
        &self,
        folders: impl IntoIterator<Item = &'a mut BinlogFolder>,
    ) -> Restorability {
        let binlogs: Vec<BinlogCheck> = match &self.position {
            Some(position) => folders
                .into_iter()
                .map(|folder| folder.compare(position.as_ref(), self.started_at))
                .collect(),
            None => Vec::new(),
        };

        Restorability {
            finished_at: self.finished_at,
            finished_by: self.finished_by,
            data: self.data.clone(),
            binlogs,
            pitr_refused: self.has_gap_marker,
        }
    }
}
