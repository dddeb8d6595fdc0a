//! Compares the objects of a backup with its manifests, and with what a restore needs.
//!
//! An `ETag` that differs from the manifest is only a suspicion, because server-side encryption
//! and multipart uploads change `ETag`s. Only a download shows that a chunk is corrupt.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::backup_kind::BackupKind;
use super::chunk::{ChunkVerifier, PREFIX_BYTES, VerifiedChunk, is_well_formed};
use super::layout::{
    Chunk, DATA_DICTIONARY, StoredBackup, TABLESPACE_MAP, Upload, split_chunk_name,
};
use super::manifest::{MAX_MANIFEST_BYTES, Manifest};
use super::metadata::BackupCommand;
use super::{
    BackupContents, Completeness, Damage, DamageKind, MAX_METADATA_BYTES, Recoverer,
    RestoreVersions, Unchecked,
};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::stored_object::{Md5Digest, StoredObject};

/// The file that xbcloud 2.4, for `MySQL` 5.7, looks for after an upload. Later versions look for
/// `TABLESPACE_MAP`.
const INFO_FILE: &str = "xtrabackup_info";
/// `xtrabackup --prepare` fails without these.
const PREPARE_FILES: [&str; 2] = ["xtrabackup_checkpoints", "xtrabackup_logfile"];
/// With a transition key, xtrabackup writes the keys of the tables after [`TABLESPACE_MAP`].
const KEYS_FILE: &str = "xtrabackup_keys";
/// A quick check downloads at most this many of the chunks that no `ETag` confirms.
const MAX_SAMPLE_CHUNKS: usize = 64;
/// The limit for the size of that sample, unless its first chunk is larger.
const MAX_SAMPLE_BYTES: u64 = 16 << 20;

/// How much of a backup is downloaded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Depth {
    /// The manifests, the metadata, and a sample of the chunks that no `ETag` confirms.
    #[default]
    Quick,
    /// Every chunk.
    Deep,
}

/// A chunk to download and pass through its [`verifier`](Self::verifier).
#[derive(Debug, Clone, Copy)]
pub struct ChunkDownload<'a> {
    pub object: &'a StoredObject,
    name: &'a str,
    index: u64,
    digest: Md5Digest,
}

/// The result of [`ChunkVerifier::finish`], or the reason why the download failed.
pub type DownloadResult = Result<Option<VerifiedChunk>, RequestError>;

/// The check of one backup. [`Audit::new`] does what a listing allows. The caller then fetches the
/// [`downloads`](Audit::downloads) and passes the results to [`Audit::finish`].
#[derive(Debug)]
pub struct Audit<'a> {
    depth: Depth,
    bytes: u64,
    /// The chunks that a manifest lists and that exist, file by file.
    chunks: Vec<ChunkDownload<'a>>,
    damage: BTreeMap<DamageKind, Damage>,
    /// The reason why a backup without damage is still not known to be complete.
    doubt: Option<Unchecked>,
}

impl ChunkDownload<'_> {
    pub fn verifier(&self) -> ChunkVerifier {
        let file = split_chunk_name(self.name).map_or(self.name, |(file, _)| file);
        ChunkVerifier::new(file, self.digest, self.has_matching_etag())
    }

    fn has_matching_etag(&self) -> bool {
        self.object.etag == Some(self.digest)
    }
}

impl<'a> Audit<'a> {
    /// Checks everything except the content of the chunks. `read` returns a small object, given the
    /// limit for its size.
    ///
    /// `versions` are those of the cluster that would restore the backup.
    pub fn new(
        backup: &StoredBackup<'a>,
        depth: Depth,
        versions: RestoreVersions,
        read: impl Fn(&StoredObject, usize) -> Result<Vec<u8>, RequestError>,
    ) -> Result<Self, RequestError> {
        let mut audit = Self {
            depth,
            bytes: backup.bytes(),
            chunks: Vec::new(),
            damage: BTreeMap::new(),
            doubt: None,
        };

        if backup.data.has_unknown_layout() {
            let message =
                "its objects are not chunks of xbcloud, and leeward knows no other layout";
            audit.doubt = Some(Unchecked::new(ErrorReason::NotModelled, message));
            return Ok(audit);
        }
        if backup.data.files.is_empty() {
            let message = if backup.data.manifest.is_some() {
                "its folder has no data: either the data was lost, or `xbcloud delete` removed the \
                 backup and left its `.md5` manifest, which you can then delete too"
            } else {
                "its folder has no data"
            };
            audit.record(DamageKind::NoData, || message.to_owned());
            return Ok(audit);
        }

        audit.check_required_files(&backup.data);
        if backup.data.manifest.is_none() {
            audit.record(DamageKind::NoManifest, || {
                "the `.md5` manifest is missing: the upload did not finish, or a deletion has begun".to_owned()
            });
        }

        for (upload, name) in [(&backup.data, ".md5"), (&backup.sst_info, ".sst_info.md5")] {
            let manifest = upload
                .manifest
                .map(|object| read(object, MAX_MANIFEST_BYTES));
            audit.check_upload(upload, name, manifest.transpose()?.as_deref());
        }

        // Read the metadata only if no damage is known, so that a failed read cannot hide damage.
        if audit.damage.is_empty()
            && let Err(error) =
                audit.check_metadata(backup, versions, |object| read(object, MAX_METADATA_BYTES))
        {
            audit.doubt = Some(error.into());
        }
        Ok(audit)
    }

    /// Returns the chunks to download. There are none if the backup is known to be damaged, or if
    /// its server has stopped answering.
    pub fn downloads(&self) -> Vec<ChunkDownload<'a>> {
        let is_outage = self
            .doubt
            .as_ref()
            .is_some_and(|doubt| doubt.reason.is_outage());
        if !self.damage.is_empty() || is_outage {
            return Vec::new();
        }

        match self.depth {
            Depth::Quick => self.sample(),
            Depth::Deep => self.chunks.clone(),
        }
    }

    /// Chooses among the chunks that no `ETag` confirms. The largest come first, because the small
    /// ones are mostly end-of-file markers.
    fn sample(&self) -> Vec<ChunkDownload<'a>> {
        let mut suspects = self.chunks.clone();
        suspects.retain(|chunk| !chunk.has_matching_etag());
        suspects.sort_by_key(|chunk| Reverse(chunk.object.size));

        let mut sample = Vec::new();
        let mut bytes_left = MAX_SAMPLE_BYTES;
        for chunk in suspects {
            let fits = sample.len() < MAX_SAMPLE_CHUNKS && chunk.object.size <= bytes_left;
            if fits || sample.is_empty() {
                bytes_left = bytes_left.saturating_sub(chunk.object.size);
                sample.push(chunk);
            }
        }
        sample
    }

    /// `results` belong to the [`downloads`](Self::downloads), in the same order.
    pub fn finish(mut self, results: Vec<DownloadResult>) -> Completeness {
        let matching_etags = self.chunks.iter().filter(|chunk| chunk.has_matching_etag());
        let mut checksums_verified = matching_etags.count() as u64;
        let mut first_error = None;
        // Where the previous chunk ended in its file, if that is known.
        let mut previous_end = None;

        for (chunk, result) in self.downloads().into_iter().zip(results) {
            let expected_offset = match self.depth {
                Depth::Deep if chunk.index == 0 => Some(0),
                Depth::Deep => previous_end,
                Depth::Quick => None,
            };
            previous_end = None;

            match result {
                Ok(Some(VerifiedChunk { extent })) => {
                    checksums_verified += u64::from(!chunk.has_matching_etag());
                    let Some(extent) = extent else { continue };
                    previous_end = Some(extent.end);
                    if expected_offset.is_some_and(|offset| offset != extent.start) {
                        self.record_chunk(
                            DamageKind::CorruptChunk,
                            chunk.name,
                            "has a wrong offset",
                        );
                    }
                }
                Ok(None) => self.record_chunk(
                    DamageKind::CorruptChunk,
                    chunk.name,
                    "does not match its checksum",
                ),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }

        if !self.damage.is_empty() {
            let damage = self.damage.into_values().collect();
            return Completeness::Damaged { damage };
        }
        if let Some(unchecked) = first_error.map(Unchecked::from).or(self.doubt) {
            return Completeness::NotChecked(unchecked);
        }
        Completeness::Complete(BackupContents {
            chunks: self.chunks.len() as u64,
            bytes: self.bytes,
            checksums_verified,
            deep: self.depth == Depth::Deep,
        })
    }

    /// Verifies the small files that describe the backup, and requires the files that they imply.
    fn check_metadata(
        &mut self,
        backup: &StoredBackup<'a>,
        versions: RestoreVersions,
        read: impl Fn(&StoredObject) -> Result<Vec<u8>, RequestError>,
    ) -> Result<(), RequestError> {
        let files = [
            backup.info_file(),
            backup.gtid_file(),
            backup.node_file(),
            backup.checkpoints_file(),
        ];
        let is_metadata = |chunk: &&Chunk<'_>| {
            files
                .iter()
                .flatten()
                .any(|file| file.object == chunk.object)
        };
        for chunk in backup
            .data
            .chunks()
            .filter(is_metadata)
            .chain(backup.sst_info.chunks())
        {
            self.check_content(chunk, &read(chunk.object)?);
        }

        let command = match backup.info_file() {
            Some(info) => info.parse_command(&read(info.object)?).map_err(|error| {
                let message = format!("the backup's `{INFO_FILE}` {error}");
                RequestError::new(ErrorReason::CannotTell, message)
            })?,
            None => None,
        };
        if command
            .as_ref()
            .is_some_and(BackupCommand::has_transition_key)
            && backup.data.metadata_file(KEYS_FILE).is_none()
        {
            self.record_missing_file(KEYS_FILE);
        }
        if backup.timeline_file().is_none() {
            self.judge_missing_sst_info(backup, command.as_ref(), versions.recoverer());
        }

        let recorded_type = match backup.checkpoints_file() {
            Some(file) => file.parse_backup_type(&read(file.object)?),
            None => None,
        };
        let kind = BackupKind::identify(&backup.data, recorded_type.as_deref(), command.as_ref());
        self.judge_kind(kind, versions);
        Ok(())
    }

    /// Records damage or a doubt unless `kind` is a full backup, because only a full backup can
    /// count as complete.
    fn judge_kind(&mut self, kind: BackupKind, versions: RestoreVersions) {
        let doubt = match kind {
            BackupKind::Full => return,
            BackupKind::Incremental if !versions.is_newer_than_known() => {
                return self.record(DamageKind::MissingFile, || {
                    "it is incremental, so it lacks the data of its base backup".to_owned()
                });
            }
            BackupKind::Incremental => {
                "the backup is incremental, and its base was not looked for".to_owned()
            }
            BackupKind::Partial => {
                "the backup was made with `--tables` or `--databases` options, so it may lack tables".to_owned()
            }
            BackupKind::Lacking(part) => format!("the backup may not be a full one, because it lacks {part}"),
        };
        self.doubt = Some(Unchecked::new(ErrorReason::Undecided, doubt));
    }

    fn check_content(&mut self, chunk: &Chunk<'_>, content: &[u8]) {
        let listed = self
            .chunks
            .iter()
            .find(|listed| listed.object == chunk.object);
        let is_intact = match listed {
            Some(listed) => {
                let mut verifier = listed.verifier();
                verifier.update(content);
                verifier.finish().is_some()
            }
            None => is_well_formed(content),
        };
        if !is_intact {
            self.record_chunk(
                DamageKind::CorruptChunk,
                chunk.name,
                "does not match its checksum",
            );
        }
    }

    /// Records damage or a doubt if a restore may need the missing `sst_info`. Up to `crVersion`
    /// 1.18, every restore reads that file. Later versions need it only to find the transition key
    /// of a backup that a Job has made.
    fn judge_missing_sst_info(
        &mut self,
        backup: &StoredBackup<'_>,
        command: Option<&BackupCommand>,
        recoverer: Recoverer,
    ) {
        // The sidecar exists from 1.19 on, and never writes the file.
        if recoverer != Recoverer::ByName && command.is_some_and(BackupCommand::is_from_sidecar) {
            return;
        }

        let doubt = |message| Some(Unchecked::new(ErrorReason::NotModelled, message));
        if recoverer == Recoverer::ByName || command.is_some_and(BackupCommand::has_transition_key)
        {
            self.record_missing_file("sst_info");
        } else if backup.data.metadata_file(KEYS_FILE).is_some() {
            self.doubt = doubt(
                "`sst_info` is missing, which encrypted tables need unless the sidecar made the backup",
            );
        } else if recoverer == Recoverer::Unknown {
            self.doubt = doubt(
                "`sst_info` is missing, so only a cluster with crVersion 1.19 or later can restore it",
            );
        }
    }

    fn check_required_files(&mut self, data: &Upload<'_>) {
        let has_file = |name| data.metadata_file(name).is_some();
        let is_mysql_8 = has_file(DATA_DICTIONARY) || has_file(TABLESPACE_MAP);
        let last_file = if is_mysql_8 {
            TABLESPACE_MAP
        } else {
            INFO_FILE
        };
        if !has_file(last_file) {
            return self.record(DamageKind::MissingFile, || {
                format!(
                    "tables may be missing, because the upload lacks its last file, `{last_file}`"
                )
            });
        }

        for name in PREPARE_FILES {
            if !has_file(name) {
                self.record_missing_file(name);
            }
        }
    }

    fn check_upload(&mut self, upload: &Upload<'a>, manifest_name: &str, manifest: Option<&[u8]>) {
        let missing_before = self.count(DamageKind::MissingChunk);
        match manifest.map(Manifest::parse) {
            Some(Ok(manifest)) => self.compare_with_manifest(upload, &manifest),
            Some(Err(error)) => self.record(DamageKind::InvalidManifest, || {
                format!("`{manifest_name}` {error}")
            }),
            None => {}
        }

        // The manifest lists whatever xbcloud received, even if the stream was cut off. So the
        // files are checked too, unless that would report the missing chunks a second time.
        if self.count(DamageKind::MissingChunk) == missing_before {
            for (file, chunks) in &upload.files {
                self.check_file(file, chunks);
            }
        }
    }

    fn compare_with_manifest(&mut self, upload: &Upload<'a>, manifest: &Manifest<'_>) {
        let stored: BTreeSet<&str> = upload.chunks().map(|chunk| chunk.name).collect();
        for name in manifest.names().filter(|name| !stored.contains(name)) {
            self.record_chunk(DamageKind::MissingChunk, name, "is missing");
        }

        for &Chunk {
            name,
            index,
            object,
        } in upload.chunks()
        {
            match manifest.digest(name) {
                Some(digest) => self.chunks.push(ChunkDownload {
                    object,
                    name,
                    index,
                    digest,
                }),
                None => {
                    self.record_chunk(DamageKind::UnlistedChunk, name, "is not in the manifest");
                }
            }
        }
    }

    fn check_file(&mut self, file: &str, chunks: &[Chunk<'_>]) {
        let file_name = || file.escape_debug();
        if let Some((index, _)) = (0..)
            .zip(chunks)
            .find(|(index, chunk)| chunk.index != *index)
        {
            self.record(DamageKind::MissingChunk, || {
                format!("chunk {index} of `{}` is missing", file_name())
            });
        }

        // An end-of-file chunk holds only the path, which may start with `./`.
        let end_size = (PREFIX_BYTES + file.len()) as u64;
        let is_end = |chunk: &Chunk<'_>| [end_size, end_size + 2].contains(&chunk.object.size);
        if !chunks.last().is_some_and(is_end) {
            self.record(DamageKind::UnfinishedFile, || {
                format!("`{}` has no end-of-file chunk", file_name())
            });
        }

        for chunk in chunks.iter().filter(|chunk| chunk.object.size < end_size) {
            self.record_chunk(
                DamageKind::CorruptChunk,
                chunk.name,
                "is shorter than its header",
            );
        }
    }

    fn count(&self, kind: DamageKind) -> u64 {
        self.damage.get(&kind).map_or(0, |damage| damage.count)
    }

    fn record_missing_file(&mut self, name: &str) {
        self.record(DamageKind::MissingFile, || format!("`{name}` is missing"));
    }

    fn record_chunk(&mut self, kind: DamageKind, name: &str, problem: &str) {
        self.record(kind, || {
            format!("chunk `{}` {problem}", name.escape_debug())
        });
    }

    fn record(&mut self, kind: DamageKind, example: impl FnOnce() -> String) {
        let damage = self.damage.entry(kind).or_insert_with(|| Damage {
            kind,
            count: 0,
            example: example(),
        });
        damage.count += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Audits a backup of one file with a matching manifest, given the size of each chunk.
    fn audit_chunks(sizes: &[u64]) -> Completeness {
        let digest = "0".repeat(32);
        let object = |key: String, size| StoredObject {
            key,
            size,
            etag: None,
            modified_at: None,
        };

        let mut objects = vec![object("full.md5".to_owned(), 1)];
        let mut manifest_lines = Vec::new();
        for (index, &size) in sizes.iter().enumerate() {
            let name = format!("{INFO_FILE}.{index:020}");
            manifest_lines.push(format!("{digest}  {name}\n"));
            objects.push(object(format!("full/{name}"), size));
        }

        let backup = StoredBackup::from_listing("full", &objects);
        let read = |_: &StoredObject, _| Ok(manifest_lines.concat().into_bytes());
        let audit = Audit::new(&backup, Depth::Quick, RestoreVersions::default(), read).unwrap();
        audit.finish(Vec::new())
    }

    fn has_damage(completeness: &Completeness, kind: DamageKind) -> bool {
        matches!(completeness, Completeness::Damaged { damage }
            if damage.iter().any(|entry| entry.kind == kind))
    }

    #[test]
    fn a_file_without_an_end_of_file_chunk_is_damaged_although_the_manifest_matches() {
        let payload_size = 1000;
        let end_size = (PREFIX_BYTES + INFO_FILE.len()) as u64;

        let cut_off = audit_chunks(&[payload_size]);
        assert!(has_damage(&cut_off, DamageKind::UnfinishedFile));
        assert!(!has_damage(&cut_off, DamageKind::InvalidManifest));
        assert!(!has_damage(&cut_off, DamageKind::UnlistedChunk));

        let finished = audit_chunks(&[payload_size, end_size]);
        assert!(!has_damage(&finished, DamageKind::UnfinishedFile));
    }

    #[test]
    fn data_without_chunks_is_not_checked_and_an_empty_folder_is_damaged() {
        let audit_object = |key: &str, size| {
            let objects = [StoredObject {
                key: key.to_owned(),
                size,
                etag: None,
                modified_at: None,
            }];
            let backup = StoredBackup::from_listing("full", &objects);
            let audit = Audit::new(&backup, Depth::Deep, RestoreVersions::default(), |_, _| {
                Ok(Vec::new())
            });
            audit.unwrap().finish(Vec::new())
        };

        assert!(matches!(
            audit_object("full/ibdata1", 100),
            Completeness::NotChecked(_)
        ));
        assert!(has_damage(&audit_object("full/", 0), DamageKind::NoData));
    }
}
