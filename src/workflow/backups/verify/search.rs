//! Finds the backups and the binlog folders below a path in a bucket.
//!
//! Each request lists only one level, so the search skips the chunks of the backups that it finds.

use std::collections::{BTreeSet, VecDeque};

use leeward_adapters::s3::Bucket;
use leeward_core::integrity::{FolderContents, UploadTimes, binlog_key_prefix, enclosing_backup};
use leeward_core::model::live::{ErrorReason, RequestError};

/// Limits the search in a bucket that has mostly other data.
const MAX_FOLDERS: usize = 2000;

#[derive(Default)]
pub(super) struct SearchResult {
    /// The paths of the backups.
    pub(super) backups: BTreeSet<String>,
    /// The folders that have binlogs.
    pub(super) binlog_folders: Vec<(String, UploadTimes)>,
    /// The folders that were not searched, each with the reason.
    pub(super) errors: Vec<(String, RequestError)>,
}

/// Searches below `root`, which may also be the path of one backup.
///
/// # Errors
/// Fails if `root` itself cannot be listed.
pub(super) fn search(bucket: &Bucket, root: &str) -> Result<SearchResult, RequestError> {
    let mut result = SearchResult::default();
    if let Some(backup) = enclosing_backup(root) {
        result.backups.insert(backup.to_owned());
        return Ok(result);
    }

    let mut queue = VecDeque::from(result.add_folder(bucket, root)?);
    for _ in 0..MAX_FOLDERS {
        let Some(folder) = queue.pop_front() else {
            return Ok(result);
        };

        match result.add_folder(bucket, &folder) {
            Ok(subfolders) => queue.extend(subfolders),
            Err(error) if error.reason.is_outage() => {
                result.errors.push((root.to_owned(), error));
                return Ok(result);
            }
            Err(error) => result.errors.push((folder, error)),
        }
    }

    if !queue.is_empty() {
        let message = format!("the search ended after {MAX_FOLDERS} folders");
        let error = RequestError::new(ErrorReason::CannotTell, message)
            .hint("add the folder of the backups to the URL");
        result.errors.push((root.to_owned(), error));
    }
    Ok(result)
}

impl SearchResult {
    /// Lists a folder, and returns the subfolders that remain to be searched.
    fn add_folder(&mut self, bucket: &Bucket, folder: &str) -> Result<Vec<String>, RequestError> {
        // A folder can have millions of binlogs, so only their times are kept.
        let prefix = binlog_key_prefix(folder);
        let mut binlogs = UploadTimes::default();
        let listing = bucket.list_folder(folder, |object| !binlogs.add(&prefix, object))?;
        let contents = FolderContents::from_listing(&listing.objects, &listing.subfolders);
        if contents.is_backup && !folder.is_empty() {
            self.backups.insert(folder.to_owned());
            return Ok(Vec::new());
        }

        if !binlogs.is_empty() {
            self.binlog_folders.push((folder.to_owned(), binlogs));
        }
        self.backups.extend(contents.backups);
        Ok(contents.other_folders)
    }
}
