//! Reads from S3 what `leeward_core::integrity` needs to decide whether a backup can be restored.
//!
//! [`BackupChecker`] does this for the Backups of a live cluster. Without a cluster,
//! [`InspectedBackup`] and [`BinlogFolder`] work on a [`Bucket`](leeward_adapters::s3::Bucket) directly.

mod backup;
mod binlog_listing;
mod binlogs;
mod checker;
mod cloud_access;
mod expirations;
mod gtid_sets;
mod keys;
mod newest;
mod objects;
mod versions;

use jiff::Timestamp;
use leeward_core::integrity::Depth;

pub(crate) use backup::InspectedBackup;
pub(crate) use binlogs::BinlogFolder;
pub(crate) use checker::BackupChecker;
pub(crate) use cloud_access::uses_role;
pub(crate) use gtid_sets::read_binlogs_for;
pub(crate) use keys::{StorageKeys, StorageSecrets, read_secrets};
pub(crate) use versions::list_operator_pods;

/// Reports the download of a backup: its name, the bytes so far, and the bytes in total.
pub(crate) type DownloadProgress = fn(&str, u64, u64);

#[derive(Clone, Copy)]
pub(crate) struct CheckOptions {
    pub(crate) depth: Depth,
    /// The time at which the check starts.
    pub(crate) now: Timestamp,
    /// Only called in a deep check.
    pub(crate) on_progress: DownloadProgress,
}

impl CheckOptions {
    pub(crate) fn quick(now: Timestamp) -> Self {
        Self {
            depth: Depth::Quick,
            now,
            on_progress: |_, _, _| {},
        }
    }
}
