//! Lists the binlogs of a folder from the newest one backwards, and only as far as they are needed.
//!
//! S3 lists only forwards, but the name of a binlog begins with its time. So a large folder is
//! listed in periods, from the newest to the oldest. Each period ends where the previously listed
//! one began.
//!
//! The operator never deletes binlogs, so a busy cluster has a million objects after a year. Time
//! and memory should grow only with the binlogs since the oldest checked backup.

use std::ops::ControlFlow;

use jiff::Timestamp;
use leeward_adapters::s3::{Bucket, ListQuery};
use leeward_core::integrity::{StoredBinlog, binlog_key_prefix, list_binlogs};
use leeward_core::model::live::RequestError;
use leeward_core::model::stored_object::StoredObject;

/// A folder with fewer objects is listed at once.
const LARGE_FOLDER_OBJECTS: usize = 1000;
const FIRST_PERIOD_SECONDS: i64 = 24 * 3600;
/// Each period is twice as long as the previous one, up to this length.
const MAX_PERIOD_SECONDS: i64 = 16 * FIRST_PERIOD_SECONDS;
/// Names sort by time only while the time has ten digits.
const FIRST_SORTED_SECOND: i64 = 1_000_000_000;

#[derive(Default)]
pub(super) struct BinlogListing {
    folder: String,
    /// The binlogs that were listed and not taken yet, newest first.
    listed: Vec<StoredBinlog>,
    /// `None` once the whole folder has been listed.
    next_period: Option<Period>,
    /// The listed object that was written last.
    pub(super) last_written: Option<StoredObject>,
}

struct Period {
    start_second: i64,
    length_seconds: i64,
    /// The first period has no end.
    end_key: Option<String>,
    /// A key near the start of the folder. The period that includes it takes all earlier keys too.
    early_key: String,
}

impl BinlogListing {
    /// Starts a listing. The binlogs from `needed_since` on are listed together.
    pub(super) fn start(
        bucket: &Bucket,
        folder: &str,
        needed_since: Option<Timestamp>,
    ) -> Result<Self, RequestError> {
        let mut objects = Vec::new();
        bucket.for_each_page(ListQuery::below(&binlog_key_prefix(folder)), |page| {
            objects.extend(page.objects);
            if objects.len() < LARGE_FOLDER_OBJECTS {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;

        let mut listing = Self {
            folder: folder.to_owned(),
            ..Self::default()
        };
        match objects.get(LARGE_FOLDER_OBJECTS - 1) {
            None => listing.add(objects),
            Some(object) => {
                listing.next_period = Some(Period {
                    start_second: needed_since.unwrap_or_default().as_second()
                        - FIRST_PERIOD_SECONDS,
                    length_seconds: FIRST_PERIOD_SECONDS,
                    end_key: None,
                    early_key: object.key.clone(),
                });
            }
        }
        listing.list_at_least(bucket, 1)?;
        Ok(listing)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.listed.is_empty() && self.next_period.is_none()
    }

    /// Returns the next `count` binlogs, or all that are left.
    pub(super) fn take(
        &mut self,
        bucket: &Bucket,
        count: usize,
    ) -> Result<Vec<StoredBinlog>, RequestError> {
        self.list_at_least(bucket, count)?;
        Ok(self.listed.drain(..count.min(self.listed.len())).collect())
    }

    fn list_at_least(&mut self, bucket: &Bucket, count: usize) -> Result<(), RequestError> {
        while self.listed.len() < count
            && let Some(period) = self.next_period.take()
        {
            self.list_period(bucket, period)?;
        }
        Ok(())
    }

    fn list_period(&mut self, bucket: &Bucket, period: Period) -> Result<(), RequestError> {
        let prefix = binlog_key_prefix(&self.folder);
        let start_key = format!("{prefix}{}", period.start_second);
        let is_last = period.start_second < FIRST_SORTED_SECOND || start_key <= period.early_key;
        let query = ListQuery {
            after: (!is_last).then_some(&start_key),
            before: period.end_key.as_deref(),
            ..ListQuery::below(&prefix)
        };
        self.add(bucket.list_matching(query, |_| true)?.objects);

        let length_seconds = MAX_PERIOD_SECONDS.min(2 * period.length_seconds);
        self.next_period = (!is_last).then_some(Period {
            start_second: period.start_second - length_seconds,
            length_seconds,
            end_key: Some(start_key),
            early_key: period.early_key,
        });
        Ok(())
    }

    fn add(&mut self, objects: Vec<StoredObject>) {
        self.listed.extend(list_binlogs(&self.folder, &objects));
        self.last_written = objects
            .into_iter()
            .chain(self.last_written.take())
            .max_by_key(|object| object.modified_at);
    }
}
