//! Reads the listing, the manifests and the metadata of one backup, and in a deep check its chunks.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

use jiff::Timestamp;
use leeward_adapters::s3::{Bucket, ObjectSink};
use leeward_core::integrity::{
    Audit, BackupPosition, ChunkDownload, ChunkVerifier, Completeness, Continuity, Depth,
    DownloadResult, FormatError, MAX_METADATA_BYTES, MetadataFile, Recoverer, ReplayObstacle,
    RestoreVersions, StoredBackup, Unchecked, VerifiedChunk, backup_start_time,
};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::observed::BackupObject;

use super::CheckOptions;
use super::objects::{ObjectReader, name_object};

/// The result of reading one backup, before it is compared with binlogs.
#[derive(Debug, Clone)]
pub(crate) struct InspectedBackup {
    pub(crate) data: Completeness,
    /// Whether the bucket has neither its chunks nor its manifest.
    pub(crate) is_absent: bool,
    /// The backup's position among the transactions. `None` if the backup is damaged or still
    /// uploading, so that binlogs cannot continue it. If the position is unknown, the error is the
    /// result to report for every binlog folder.
    pub(super) position: Option<Result<BackupPosition, Continuity>>,
    pub(super) started_at: Option<Timestamp>,
    pub(super) finished_at: Option<Timestamp>,
    /// The upper bound for the end of the backup, if `finished_at` is only its lower bound.
    pub(super) finished_by: Option<Timestamp>,
    pub(super) has_gap_marker: bool,
    pub(super) needs_keyring: bool,
}

impl InspectedBackup {
    /// Reads the backup whose objects start with `path`.
    ///
    /// `succeeded` is its Backup object, if there is one. It shows that the upload has ended.
    pub(crate) fn read(
        bucket: &Bucket,
        path: &str,
        succeeded: Option<&BackupObject>,
        versions: RestoreVersions,
        options: CheckOptions,
    ) -> Self {
        let listing = match bucket.list_with_classes(path) {
            Ok(listing) => listing,
            Err(error) => {
                return Self::without_objects(
                    Completeness::from_listing_error(error),
                    path,
                    succeeded,
                );
            }
        };

        let stored = StoredBackup::from_listing(path, &listing.objects);
        let reader = ObjectReader::new(bucket);
        let mut data = if succeeded.is_none() && stored.may_be_uploading(options.now) {
            Completeness::Uploading
        } else {
            let name = succeeded.map_or(base_name(path), |backup| &backup.meta.name);
            audit(
                &reader,
                &stored,
                &listing.archived_keys,
                name,
                versions,
                options,
            )
            .unwrap_or_else(|error| Completeness::NotChecked(error.into()))
        };

        data.locate_missing_objects(|| bucket.find_deleted_objects(path));

        let started_at = start_time(path, succeeded);
        let mut known_end = succeeded.and_then(|backup| backup.completed_at);
        if known_end.is_none() {
            match (read_end_time(&reader, &stored, started_at), &data) {
                (Ok(time), _) => known_end = time,
                (Err(error), Completeness::Complete(_)) => {
                    data = Completeness::NotChecked(error.into());
                }
                // The result already says why this backup is not to be relied on.
                (Err(_), _) => {}
            }
        }

        let recoverer = versions.recoverer();
        let position = match &data {
            Completeness::Complete(_)
                if recoverer == Recoverer::ByGtid && stored.timeline_file().is_none() =>
            {
                Some(Err(Continuity::unusable(ReplayObstacle::NoClusterUuid)))
            }
            Completeness::Complete(_) => {
                Some(read_position(&reader, &stored, recoverer).map_err(Continuity::NotChecked))
            }
            Completeness::NotChecked(unchecked) => {
                Some(Err(Continuity::NotChecked(unchecked.clone())))
            }
            Completeness::Damaged { .. } | Completeness::Uploading => None,
        };
        // The manifest's modification time is only an upper bound for the end of the backup,
        // because in a copied backup it is the time of copying.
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
            needs_keyring: stored.needs_keyring(),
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
                Completeness::NotChecked(unchecked) => {
                    Some(Err(Continuity::NotChecked(unchecked.clone())))
                }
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
            needs_keyring: false,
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
        match self.position.as_ref()? {
            Ok(position) => Some(Ok(position)),
            Err(Continuity::NotChecked(unchecked)) => Some(Err(unchecked)),
            Err(_) => None,
        }
    }

    /// Returns whether reading the backup again would add nothing.
    pub(super) fn is_fully_read(&self) -> bool {
        !matches!(self.data, Completeness::NotChecked(_))
            && !matches!(self.position(), Some(Err(unchecked)) if unchecked.reason.is_failure())
    }

    /// Returns the start of the backup, or else its end.
    pub(crate) fn started_at(&self) -> Option<Timestamp> {
        self.started_at.or(self.finished_at)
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
    reader: &ObjectReader<'_>,
    stored: &StoredBackup<'_>,
    started_at: Option<Timestamp>,
) -> Result<Option<Timestamp>, RequestError> {
    let (Some(manifest), Some(info)) = (stored.manifest(), stored.info_file()) else {
        return Ok(None);
    };
    let uploaded_at = manifest.modified_at;
    let recorded = info.parse_end_time(&reader.read(info.object, MAX_METADATA_BYTES)?);

    // The recorded time has no time zone, so it counts only if it is plausible.
    let is_plausible = |time: &Timestamp| {
        started_at <= Some(*time) && uploaded_at.is_none_or(|uploaded| *time <= uploaded)
    };
    Ok(recorded.filter(is_plausible))
}

/// Checks whether the backup is complete, to the depth that `options` selects.
fn audit(
    reader: &ObjectReader<'_>,
    stored: &StoredBackup<'_>,
    archived_keys: &BTreeSet<String>,
    name: &str,
    versions: RestoreVersions,
    options: CheckOptions,
) -> Result<Completeness, RequestError> {
    let audit = Audit::new(stored, options.depth, versions, |object, limit| {
        reader.read(object, limit)
    })?;
    let results = verify_chunks(reader.bucket, &audit.downloads(), name, options);
    let data = audit.finish(results);

    // Only a request shows whether an archived chunk has been restored.
    if matches!(data, Completeness::Complete(contents) if !contents.deep) {
        let keys: Vec<&str> = stored
            .chunk_keys()
            .filter(|key| archived_keys.contains(*key))
            .collect();
        for (key, result) in keys.iter().zip(reader.bucket.read_tails(&keys, 1)) {
            result.map_err(|error| name_object(key, error))?;
        }
    }
    Ok(data)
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

fn read_position(
    reader: &ObjectReader<'_>,
    stored: &StoredBackup<'_>,
    recoverer: Recoverer,
) -> Result<BackupPosition, Unchecked> {
    let missing = |files: &str| {
        let message = format!("the backup has neither {files}, which point-in-time recovery needs");
        Unchecked::new(ErrorReason::NotModelled, message)
    };
    let gtid_file = stored
        .gtid_file()
        .ok_or_else(|| missing("`xtrabackup_binlog_info` nor `xtrabackup_info`"))?;
    let executed = read_metadata(reader, &gtid_file, MetadataFile::parse_gtid_set)?;
    let timeline = match (stored.timeline_file(), executed.only_uuid()) {
        (Some(file), _) => read_metadata(reader, &file, MetadataFile::parse_timeline)?,
        (None, Some(uuid)) if recoverer == Recoverer::ByNameFromFirstUuid => uuid.to_owned(),
        (None, _) => return Err(missing("`sst_info` nor `.meta.json`")),
    };
    let node = match stored.node_file() {
        Some(file) => read_metadata(reader, &file, MetadataFile::parse_node_uuid)?,
        None => None,
    };

    Ok(BackupPosition {
        executed: executed.executed_by(node),
        timeline,
    })
}

fn read_metadata<'a, T>(
    reader: &ObjectReader<'_>,
    file: &MetadataFile<'a>,
    parse: fn(&MetadataFile<'a>, &[u8]) -> Result<T, FormatError>,
) -> Result<T, Unchecked> {
    let object = reader.read(file.object, MAX_METADATA_BYTES)?;
    parse(file, &object).map_err(|error| {
        let message = format!("the backup's `{}` {error}", file.name);
        Unchecked::new(ErrorReason::NotModelled, message)
    })
}
