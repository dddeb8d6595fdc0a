//! Sorts the objects of a listing into the parts of one backup.
//!
//! | Key | Content |
//! | --- | --- |
//! | `NAME/FILE.<20 digits>` | one chunk of a file |
//! | `NAME.md5` | the manifest of these chunks |
//! | `NAME.sst_info/`, `NAME.sst_info.md5` | a second upload with the file `sst_info` |
//! | `NAME.meta.json` | replaces `sst_info` in backups by the sidecar of operator 1.20 |
//! | `NAME.pitr-not-ready` | the operator's marker for a gap in the binlogs |

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::metadata::{Encoding, MetadataFile};
use crate::model::stored_object::StoredObject;

/// Backups of `MySQL` 8 have this data dictionary, and those of 5.7 do not.
pub(super) const DATA_DICTIONARY: &str = "mysql.ibd";
/// The last file that xtrabackup 8 writes. xbcloud looks for it after an upload.
pub(super) const TABLESPACE_MAP: &str = "xtrabackup_tablespaces";
const CHUNK_INDEX_DIGITS: usize = 20;
/// An unfinished upload counts as abandoned once no object has arrived for this long.
const MAX_UPLOAD_PAUSE: SignedDuration = SignedDuration::from_hours(1);
const NAME_TIME_FORMAT: &str = "%Y-%m-%d-%H:%M:%S";
pub(super) const NAME_TIME_LENGTH: usize = "2026-11-22-10:00:00".len();

/// The objects of one backup.
#[derive(Debug)]
pub struct StoredBackup<'a> {
    pub(super) data: Upload<'a>,
    pub(super) sst_info: Upload<'a>,
    meta: Option<&'a StoredObject>,
    has_gap_marker: bool,
}

/// The objects of one `xbcloud put`.
#[derive(Debug, Default)]
pub(super) struct Upload<'a> {
    pub(super) manifest: Option<&'a StoredObject>,
    bytes: u64,
    /// The chunks of each file, in the order of their indices.
    pub(super) files: BTreeMap<&'a str, Vec<Chunk<'a>>>,
}

#[derive(Debug)]
pub(super) struct Chunk<'a> {
    /// The name in the manifest.
    pub(super) name: &'a str,
    pub(super) index: u64,
    pub(super) object: &'a StoredObject,
}

impl<'a> StoredBackup<'a> {
    /// Picks the objects of the backup at `path` from a listing. Other objects are ignored.
    pub fn from_listing(path: &str, objects: &'a [StoredObject]) -> Self {
        let mut backup = Self {
            data: Upload::default(),
            sst_info: Upload::default(),
            meta: None,
            has_gap_marker: false,
        };

        for object in objects {
            match object.key.strip_prefix(path) {
                Some(".meta.json") => backup.meta = Some(object),
                Some(".pitr-not-ready") => backup.has_gap_marker = true,
                Some(suffix) => match suffix.strip_prefix(".sst_info") {
                    Some(suffix) => backup.sst_info.add(suffix, object),
                    None => backup.data.add(suffix, object),
                },
                None => {}
            }
        }

        for upload in [&mut backup.data, &mut backup.sst_info] {
            for chunks in upload.files.values_mut() {
                chunks.sort_by_key(|chunk| chunk.index);
            }
        }
        backup
    }

    /// Returns whether there are neither chunks of data nor their manifest.
    pub fn is_absent(&self) -> bool {
        self.data.manifest.is_none() && self.data.files.is_empty()
    }

    /// Returns the size of all objects in the backup's folders.
    pub fn bytes(&self) -> u64 {
        self.data.bytes.saturating_add(self.sst_info.bytes)
    }

    /// Returns whether the operator has marked the backup as unfit for point-in-time recovery.
    pub fn has_gap_marker(&self) -> bool {
        self.has_gap_marker
    }

    /// Returns whether the manifest, which is written last, may be yet to come.
    pub fn may_be_uploading(&self, now: Timestamp) -> bool {
        let times = self.chunks().filter_map(|chunk| chunk.object.modified_at);
        let is_recent = |time| now.duration_since(time) < MAX_UPLOAD_PAUSE;
        self.data.manifest.is_none() && times.max().is_some_and(is_recent)
    }

    pub fn manifest(&self) -> Option<&'a StoredObject> {
        self.data.manifest
    }

    /// Returns the file from which the operator's recoverer takes the backup's GTID set.
    pub fn gtid_file(&self) -> Option<MetadataFile<'a>> {
        let binlog_info = self.data.metadata_file("xtrabackup_binlog_info");
        binlog_info.or_else(|| self.info_file())
    }

    /// Returns the file from which the operator's recoverer takes the UUID of the cluster.
    pub fn timeline_file(&self) -> Option<MetadataFile<'a>> {
        let meta = self.meta.map(|object| MetadataFile {
            name: "meta.json",
            object,
            encoding: Encoding::BareObject,
        });
        self.sst_info.metadata_file("sst_info").or(meta)
    }

    /// Returns `xtrabackup_info`, which has the time at which the backup ended.
    pub fn info_file(&self) -> Option<MetadataFile<'a>> {
        self.data.metadata_file("xtrabackup_info")
    }

    /// Returns `backup-my.cnf`, which has the UUID of the node that was backed up.
    pub fn node_file(&self) -> Option<MetadataFile<'a>> {
        self.data.metadata_file("backup-my.cnf")
    }

    /// Returns `xtrabackup_checkpoints`, which has the type of the backup.
    pub(super) fn checkpoints_file(&self) -> Option<MetadataFile<'a>> {
        self.data.metadata_file("xtrabackup_checkpoints")
    }

    /// Returns whether `xtrabackup --encrypt` has encrypted the files.
    pub fn is_encrypted(&self) -> bool {
        self.info_file()
            .is_some_and(|file| file.encoding == Encoding::Encrypted)
    }

    /// Returns whether the backup has the keys of encrypted tablespaces.
    pub fn needs_keyring(&self) -> bool {
        self.data.metadata_file("xtrabackup_keys").is_some()
    }

    /// Returns the keys of the objects that a restore downloads.
    pub fn chunk_keys(&self) -> impl Iterator<Item = &'a str> {
        self.chunks().map(|chunk| chunk.object.key.as_str())
    }

    fn chunks(&self) -> impl Iterator<Item = &Chunk<'a>> {
        self.data.chunks().chain(self.sst_info.chunks())
    }
}

impl<'a> Upload<'a> {
    /// Adds an object whose key is the name of the upload followed by `suffix`.
    fn add(&mut self, suffix: &'a str, object: &'a StoredObject) {
        if suffix == ".md5" {
            self.manifest = Some(object);
        }
        let Some(name) = suffix.strip_prefix('/').map(without_dot_slash) else {
            return;
        };

        self.bytes = self.bytes.saturating_add(object.size);
        if let Some((file, index)) = split_chunk_name(name) {
            let chunk = Chunk {
                name,
                index,
                object,
            };
            self.files.entry(file).or_default().push(chunk);
        }
    }

    /// Returns whether the folder has data, but no chunk.
    pub(super) fn has_unknown_layout(&self) -> bool {
        self.files.is_empty() && self.bytes > 0
    }

    pub(super) fn chunks(&self) -> impl Iterator<Item = &Chunk<'a>> {
        self.files.values().flatten()
    }

    /// Returns the first chunk of a file, which may be compressed or encrypted.
    pub(super) fn metadata_file(&self, name: &'static str) -> Option<MetadataFile<'a>> {
        self.files
            .range(name..)
            .map_while(|(file, chunks)| Some((file.strip_prefix(name)?, chunks)))
            .find_map(|(extension, chunks)| {
                Some(MetadataFile {
                    name,
                    object: chunks.first()?.object,
                    encoding: Encoding::from_extension(extension)?,
                })
            })
    }
}

/// Splits `FILE.<20 digits>`. xbcloud ignores objects with other names.
pub(super) fn split_chunk_name(name: &str) -> Option<(&str, u64)> {
    let (file, digits) = name.rsplit_once('.')?;
    (digits.len() == CHUNK_INDEX_DIGITS).then_some((file, digits.parse().ok()?))
}

/// Removes a leading `./`, which a path in a chunk can have and its object key need not.
pub(super) fn without_dot_slash(path: &str) -> &str {
    path.strip_prefix("./").unwrap_or(path)
}

/// Returns the time in a backup's name, `CLUSTER-2026-11-22-10:00:00-full`. The operator writes it
/// in UTC.
pub fn backup_start_time(name: &str) -> Option<Timestamp> {
    let stem = name.strip_suffix("-full")?;
    parse_utc(
        NAME_TIME_FORMAT,
        stem.get(stem.len().checked_sub(NAME_TIME_LENGTH)?..)?,
    )
}

pub(super) fn parse_utc(format: &str, text: &str) -> Option<Timestamp> {
    TimeZone::UTC
        .to_timestamp(DateTime::strptime(format, text).ok()?)
        .ok()
}
