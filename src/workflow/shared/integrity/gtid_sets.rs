//! Reads the GTID sets of the binlogs in one folder.
//!
//! Each set takes one request, so they are read from the newest binlog backwards, and only until
//! older ones can no longer change the result.

use std::ops::ControlFlow;

use jiff::Timestamp;
use leeward_adapters::s3::{Bucket, ListQuery};
use leeward_core::integrity::{
    Binlog, BinlogComparison, GtidSet, MAX_GTID_SET_BYTES, Recoverer, StoredBinlog, Unchecked,
    UploadTimes, binlog_key_prefix,
};
use leeward_core::model::live::{ErrorReason, RequestError};

use super::InspectedBackup;
use super::binlog_listing::BinlogListing;
use super::objects::name_object;

/// The number of GTID sets in the first batch. Each further batch is as large as all earlier ones
/// together, which keeps the total work linear.
const FIRST_BATCH: usize = 64;

#[derive(Default)]
pub(super) struct GtidSetReader {
    folder: String,
    pub(super) listing: BinlogListing,
    /// The upload times of all binlogs. Reading them lists the whole folder, so this is `None`
    /// until they are needed.
    upload_times: Option<UploadTimes>,
    /// The newest binlogs of the folder, newest first.
    pub(super) binlogs: Vec<Binlog>,
}

/// Reads all binlogs of a folder that can concern one of `backups`, whichever cluster wrote them.
pub(crate) fn read_binlogs_for(
    bucket: &Bucket,
    folder: &str,
    upload_times: UploadTimes,
    backups: &[&InspectedBackup],
) -> Result<Vec<Binlog>, Unchecked> {
    let oldest_start = backups
        .iter()
        .filter_map(|backup| backup.started_at())
        .min();
    let mut reader = GtidSetReader::start(bucket, folder, oldest_start)?;
    reader.upload_times = Some(upload_times);
    reader.read_batch(bucket)?;

    for backup in backups {
        // A backup without a position is not compared, and its own result says why.
        if let Some(Ok(position)) = backup.position() {
            let comparison = BinlogComparison {
                position,
                backup_started_at: backup.started_at(),
                binlogs: &[],
                shared_until: None,
                recoverer: Recoverer::Unknown,
            };
            // Binlogs from before the backup help to tell clusters apart, so there is no early stop.
            reader.read_until(bucket, comparison, |_| false)?;
        }
    }
    Ok(reader.binlogs)
}

impl GtidSetReader {
    pub(super) fn start(
        bucket: &Bucket,
        folder: &str,
        needed_since: Option<Timestamp>,
    ) -> Result<Self, RequestError> {
        Ok(Self {
            folder: folder.to_owned(),
            listing: BinlogListing::start(bucket, folder, needed_since)?,
            ..Self::default()
        })
    }

    /// Returns a reader that has nothing left to read.
    pub(super) fn from_binlogs(binlogs: Vec<Binlog>) -> Self {
        Self {
            binlogs,
            ..Self::default()
        }
    }

    /// Reads until `has_enough` accepts the binlogs, or no older one can concern the backup. The
    /// binlogs in `comparison` are ignored.
    pub(super) fn read_until(
        &mut self,
        bucket: &Bucket,
        comparison: BinlogComparison<'_>,
        has_enough: impl Fn(BinlogComparison<'_>) -> bool,
    ) -> Result<(), Unchecked> {
        while !self.listing.is_exhausted() {
            let current = BinlogComparison {
                binlogs: &self.binlogs,
                ..comparison
            };
            if has_enough(current) {
                break;
            }
            if current.lacks_only_late_uploads() {
                let upload_times = match &mut self.upload_times {
                    Some(times) => times,
                    unread @ None => unread.insert(list_upload_times(bucket, &self.folder)?),
                };
                if current.includes_late_uploads(upload_times) {
                    break;
                }
            }
            self.read_batch(bucket)?;
        }
        Ok(())
    }

    fn read_batch(&mut self, bucket: &Bucket) -> Result<(), Unchecked> {
        let batch = self
            .listing
            .take(bucket, self.binlogs.len().max(FIRST_BATCH))?;
        self.binlogs.extend(read_gtid_sets(bucket, batch)?);
        Ok(())
    }
}

fn list_upload_times(bucket: &Bucket, folder: &str) -> Result<UploadTimes, RequestError> {
    let prefix = binlog_key_prefix(folder);
    let mut times = UploadTimes::default();
    bucket.for_each_page(ListQuery::below(&prefix), |page| {
        for object in &page.objects {
            times.add(&prefix, object);
        }
        ControlFlow::Continue(())
    })?;
    Ok(times)
}

fn read_gtid_sets(bucket: &Bucket, batch: Vec<StoredBinlog>) -> Result<Vec<Binlog>, Unchecked> {
    let keys: Vec<String> = batch.iter().map(StoredBinlog::gtid_set_key).collect();
    let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
    let contents = bucket.read_all(&keys, MAX_GTID_SET_BYTES);

    let mut binlogs = Vec::new();
    for ((stored, key), content) in batch.into_iter().zip(keys).zip(contents) {
        let content = content.map_err(|error| name_object(key, error))?;
        let gtids = GtidSet::parse(&String::from_utf8_lossy(&content)).map_err(|error| {
            let message = format!("`{}` {error}", key.escape_debug());
            Unchecked::new(ErrorReason::Rejected, message)
        })?;
        binlogs.push(Binlog { stored, gtids });
    }
    Ok(binlogs)
}
