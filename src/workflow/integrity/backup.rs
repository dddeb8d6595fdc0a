//! Reads the listing, the manifests and the metadata of one backup, and in a deep check its chunks.

use std::sync::atomic::{AtomicU64, Ordering};

use jiff::Timestamp;

use super::{BinlogFolder, CheckOptions};
use crate::integrity::{
    Audit, BackupPosition, BinlogCheck, ChunkDownload, ChunkVerifier, Completeness, Depth,
    DownloadResult, FormatError, MAX_METADATA_BYTES, MetadataFile, Restorability, StoredBackup,
    Unchecked, VerifiedChunk, backup_start_time,
};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::observed::BackupObject;
use crate::model::stored_object::StoredObject;
use crate::s3::{Bucket, ObjectSink, object_too_large};

/// The result of reading one backup, before it is compared with binlogs.
#[derive(Debug, Clone)]
pub(crate) struct InspectedBackup {
    pub(crate) data: Completeness,
    /// Whether the bucket has neither its chunks nor its manifest.
    pub(crate) is_absent: bool,
    /// `None` if there is no backup for binlogs to continue: it is damaged or still uploading.
    position: Option<Result<BackupPosition, Unchecked>>,
    started_at: Option<Timestamp>,
    finished_at: Option<Timestamp>,
    /// The upper bound for the end of the backup, if `finished_at` is only its lower bound.
    finished_by: Option<Timestamp>,
    has_gap_marker: bool,
}

impl InspectedBackup {
    /// Reads the backup whose objects start with `path`.
    ///
    /// `succeeded` is its Backup object, if there is one. It shows that the upload has ended.
    pub(crate) fn read(
        bucket: &Bucket,
        path: &str,
        succeeded: Option<&BackupObject>,
        options: CheckOptions,
    ) -> Self {
        let objects = match bucket.list(path) {
            Ok(objects) => objects,
            Err(error) => {
                return Self::without_objects(
                    Completeness::from_listing_error(error),
                    path,
                    succeeded,
                );
            }
        };

        let stored = StoredBackup::from_listing(path, &objects);
        let data = if succeeded.is_none() && stored.may_be_uploading(options.now) {
            Completeness::Uploading
        } else {
            let name = succeeded.map_or(base_name(path), |backup| &backup.meta.name);
            audit(bucket, &stored, name, options)
                .unwrap_or_else(|error| Completeness::NotChecked(error.into()))
        };

        let position = match &data {
            Completeness::Complete(_) => Some(read_position(bucket, &stored)),
            Completeness::NotChecked(unchecked) => Some(Err(unchecked.clone())),
            Completeness::Damaged { .. } | Completeness::Uploading => None,
        };
        let started_at = start_time(path, succeeded);
        let known_end = succeeded
            .and_then(|backup| backup.completed_at)
            .or_else(|| read_end_time(bucket, &stored, started_at));
        // The time of the manifest is only an upper bound, because a copy has the time of copying.
        let uploaded_at = stored.manifest().and_then(|manifest| manifest.modified_at);
        let earliest_end = stored.manifest().and(started_at);
        Self {
            data,
            is_absent: stored.is_absent(),
            position,
            started_at,
            finished_at: known_end.or(earliest_end).or(uploaded_at),
            finished_by: uploaded_at.filter(|_| known_end.is_none() && earliest_end.is_some()),
            has_gap_marker: stored.has_gap_marker(),
        }
    }

    /// Describes a backup whose objects cannot be read.
    pub(crate) fn unchecked(
        unchecked: Unchecked,
        path: &str,
        succeeded: Option<&BackupObject>,
    ) -> Self {
        Self::without_objects(Completeness::NotChecked(unchecked), path, succeeded)
    }

    fn without_objects(data: Completeness, path: &str, succeeded: Option<&BackupObject>) -> Self {
        let started_at = start_time(path, succeeded);
        Self {
            position: match &data {
                Completeness::NotChecked(unchecked) => Some(Err(unchecked.clone())),
                _ => None,
            },
            data,
            is_absent: false,
            started_at,
            finished_at: succeeded
                .and_then(|backup| backup.completed_at)
                .or(started_at),
            finished_by: None,
            has_gap_marker: false,
        }
    }

    pub(crate) fn is_complete(&self) -> bool {
        matches!(self.data, Completeness::Complete(_))
    }

    /// Returns the error if the backup was not checked because its server did not answer.
    pub(crate) fn outage(&self) -> Option<&Unchecked> {
        match &self.data {
            Completeness::NotChecked(unchecked) if unchecked.reason.is_outage() => Some(unchecked),
            _ => None,
        }
    }

    pub(crate) fn position(&self) -> Option<Result<&BackupPosition, &Unchecked>> {
        self.position.as_ref().map(Result::as_ref)
    }

    /// Returns the start of the backup, or else its end.
    pub(crate) fn started_at(&self) -> Option<Timestamp> {
        self.started_at.or(self.finished_at)
    }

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

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn start_time(path: &str, succeeded: Option<&BackupObject>) -> Option<Timestamp> {
    backup_start_time(path).or_else(|| succeeded?.meta.created_at)
}

/// Returns the end time that xtrabackup has recorded in the backup.
fn read_end_time(
    bucket: &Bucket,
    stored: &StoredBackup<'_>,
    started_at: Option<Timestamp>,
) -> Option<Timestamp> {
    let uploaded_at = stored.manifest()?.modified_at;
    let recorded = stored.info_file().and_then(|info| {
        info.parse_end_time(&read_object(bucket, info.object, MAX_METADATA_BYTES).ok()?)
    });

    // The recorded time has no time zone, so it counts only if it is plausible.
    let is_plausible = |time: &Timestamp| {
        started_at <= Some(*time) && uploaded_at.is_none_or(|uploaded| *time <= uploaded)
    };
    recorded.filter(is_plausible)
}

fn audit(
    bucket: &Bucket,
    stored: &StoredBackup<'_>,
    name: &str,
    options: CheckOptions,
) -> Result<Completeness, RequestError> {
    let audit = Audit::new(stored, options.depth, |object, limit| {
        read_object(bucket, object, limit)
    })?;
    let results = verify_chunks(bucket, &audit.downloads(), name, options);
    Ok(audit.finish(results))
}

fn verify_chunks(
    bucket: &Bucket,
    chunks: &[ChunkDownload<'_>],
    name: &str,
    options: CheckOptions,
) -> Vec<DownloadResult> {
    let sizes = chunks.iter().map(|chunk| chunk.object.size);
    let total = sizes.fold(0, u64::saturating_add);
    let received = AtomicU64::new(0);
    let on_bytes = |count: u64| {
        if options.depth == Depth::Deep {
            // A repeated download counts twice.
            let done = received.fetch_add(count, Ordering::Relaxed) + count;
            (options.on_progress)(name, done.min(total), total);
        }
    };

    let keys: Vec<&str> = chunks
        .iter()
        .map(|chunk| chunk.object.key.as_str())
        .collect();
    bucket.download_all(&keys, |index| ChunkSink {
        verifier: chunks[index].verifier(),
        remaining: chunks[index].object.size,
        on_bytes: &on_bytes,
    })
}

struct ChunkSink<'a> {
    verifier: ChunkVerifier,
    /// The bytes that the listing announced and that have not arrived yet.
    remaining: u64,
    on_bytes: &'a dyn Fn(u64),
}

impl ObjectSink for ChunkSink<'_> {
    type Output = Option<VerifiedChunk>;

    fn write(&mut self, bytes: &[u8]) -> Result<(), RequestError> {
        let count = bytes.len() as u64;
        self.remaining = self.remaining.checked_sub(count).ok_or_else(|| {
            let message = "a chunk is larger than its listing says, so it changed during the check";
            RequestError::new(ErrorReason::CannotTell, message)
        })?;

        self.verifier.update(bytes);
        (self.on_bytes)(count);
        Ok(())
    }

    fn finish(self) -> Self::Output {
        self.verifier.finish()
    }
}

fn read_position(bucket: &Bucket, stored: &StoredBackup<'_>) -> Result<BackupPosition, Unchecked> {
    let missing = |files: &str| {
        let message = format!("the backup has neither {files}, which point-in-time recovery needs");
        Unchecked::new(ErrorReason::NotModelled, message)
    };
    let gtid_file = stored
        .gtid_file()
        .ok_or_else(|| missing("`xtrabackup_binlog_info` nor `xtrabackup_info`"))?;
    let timeline_file = stored
        .timeline_file()
        .ok_or_else(|| missing("`sst_info` nor `.meta.json`"))?;

    Ok(BackupPosition {
        executed: read_metadata(bucket, &gtid_file, MetadataFile::parse_gtid_set)?,
        timeline: read_metadata(bucket, &timeline_file, MetadataFile::parse_timeline)?,
    })
}

fn read_metadata<'a, T>(
    bucket: &Bucket,
    file: &MetadataFile<'a>,
    parse: fn(&MetadataFile<'a>, &[u8]) -> Result<T, FormatError>,
) -> Result<T, Unchecked> {
    let object = read_object(bucket, file.object, MAX_METADATA_BYTES)?;
    parse(file, &object).map_err(|error| {
        let message = format!("the backup's `{}` {error}", file.name);
        Unchecked::new(ErrorReason::NotModelled, message)
    })
}

/// Reads an object, unless the listing already shows that it is too large.
fn read_object(
    bucket: &Bucket,
    object: &StoredObject,
    limit: usize,
) -> Result<Vec<u8>, RequestError> {
    if object.size > limit as u64 {
        return Err(object_too_large(&object.key, limit));
    }
    bucket.read(&object.key, limit)
}
