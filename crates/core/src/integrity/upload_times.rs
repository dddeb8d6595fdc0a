//! Tells from a listing alone which old binlogs can have transactions that a backup lacks.
//!
//! The name of a binlog says only when it began. After the collector has changed nodes, it can upload
//! one that began weeks ago and ends now. But no binlog has a transaction from after its upload.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::binlog::binlog_start_time;
use crate::model::stored_object::StoredObject;

/// Allows for the storage's clock, and for a backup whose name has a local time.
const CLOCK_MARGIN: SignedDuration = SignedDuration::from_hours(24);
const SECONDS_PER_HOUR: i64 = 3600;

/// For each hour, the start of the oldest binlog that was uploaded in it.
#[derive(Debug, Default)]
pub struct UploadTimes(BTreeMap<i64, Timestamp>);

impl UploadTimes {
    /// Records a binlog or its GTID set. Returns `false` for any other object.
    pub fn add(&mut self, key_prefix: &str, object: &StoredObject) -> bool {
        let Some(start) = binlog_start_time(key_prefix, &object.key) else {
            return false;
        };
        let uploaded_at = object.modified_at.unwrap_or(Timestamp::MAX);
        let oldest = self
            .0
            .entry(uploaded_at.as_second() / SECONDS_PER_HOUR)
            .or_insert(start);
        *oldest = start.min(*oldest);
        true
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the start of the oldest binlog that can have a transaction from after `time`.
    pub(crate) fn oldest_start_reaching(&self, time: Timestamp) -> Option<Timestamp> {
        let first_hour = (time.as_second() - CLOCK_MARGIN.as_secs()) / SECONDS_PER_HOUR;
        self.0.range(first_hour..).map(|(_, start)| *start).min()
    }
}
