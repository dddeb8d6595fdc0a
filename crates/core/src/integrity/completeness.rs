//! The answer to the question whether all data of a backup is in the bucket.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Unchecked;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::quantity::format_size;

/// Whether all data of a backup is in the bucket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Completeness {
    /// Every chunk and every file that a restore needs is there.
    Complete(BackupContents),
    /// The backup must not be restored.
    Damaged {
        /// One entry for each kind of damage.
        damage: Vec<Damage>,
    },
    /// The upload has not finished yet.
    Uploading,
    /// The objects were not read.
    NotChecked(Unchecked),
}

/// The size of a complete backup, and the number of its checksums that were verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupContents {
    /// The number of chunks.
    pub chunks: u64,
    /// Their size.
    pub bytes: u64,
    /// The number of chunks whose checksum was compared, by `ETag` or by download.
    pub checksums_verified: u64,
    /// Whether every chunk was downloaded.
    pub deep: bool,
}

/// All damage of one kind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Damage {
    /// The kind of damage.
    pub(crate) kind: DamageKind,
    /// The number of chunks or files with this damage.
    pub(crate) count: u64,
    /// The first case, as a sentence.
    pub(crate) example: String,
}

/// A kind of damage to a backup.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DamageKind {
    /// The backup's folder has no chunks.
    NoData,
    /// The `.md5` manifest does not exist. The upload did not finish, or a deletion has begun.
    NoManifest,
    /// The `.md5` manifest cannot be parsed.
    InvalidManifest,
    /// A file that a restore needs does not exist.
    MissingFile,
    /// A chunk does not exist.
    MissingChunk,
    /// A file does not end with an end-of-file chunk.
    UnfinishedFile,
    /// The manifest does not list a chunk.
    UnlistedChunk,
    /// A chunk does not match its checksum, or does not continue the previous one.
    CorruptChunk,
}

/// Whether a bucket still has the deleted objects of a backup, as versions behind delete markers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeletedObjects {
    /// It has at least one.
    Kept,
    Gone,
    /// Its versions were not listed, or not all of them.
    Unknown,
}

impl DeletedObjects {
    pub const ADVICE: &str = "to get them back, remove their delete markers, as `mc undo` does";
}

/// Separates the example of a [`Damage`] from a remark on all damage of the backup.
const REMARK_SEPARATOR: &str = ". ";

impl Completeness {
    /// If objects are missing, calls `find` and adds where they may still be.
    pub fn locate_missing_objects(&mut self, find: impl FnOnce() -> DeletedObjects) {
        let Self::Damaged { damage } = self else {
            return;
        };
        let is_missing = |damage: &Damage| {
            !matches!(
                damage.kind,
                DamageKind::InvalidManifest | DamageKind::UnlistedChunk | DamageKind::CorruptChunk
            )
        };
        if !damage.iter().any(is_missing) {
            return;
        }

        let remark = match find() {
            DeletedObjects::Gone => return,
            DeletedObjects::Kept => {
                "The bucket has versioning, and still has deleted objects of this backup"
            }
            DeletedObjects::Unknown => {
                "If the bucket has versioning, it may still have the missing objects"
            }
        };
        if let Some(last) = damage.last_mut() {
            last.example = format!(
                "{}{REMARK_SEPARATOR}{remark}: {}",
                last.example,
                DeletedObjects::ADVICE
            );
        }
    }

    /// Returns the result for a backup whose objects could not be listed.
    pub fn from_listing_error(error: RequestError) -> Self {
        if error.reason != ErrorReason::Absent {
            return Self::NotChecked(error.into());
        }

        let damage = vec![Damage {
            kind: DamageKind::NoData,
            count: 1,
            example: "its bucket does not exist".to_owned(),
        }];
        Self::Damaged { damage }
    }
}

impl fmt::Display for Completeness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Complete(contents) => write!(f, "complete: {contents}"),
            Self::Damaged { damage } => write!(f, "damaged: {}", describe_damage(damage)),
            Self::Uploading => f.write_str("still uploading"),
            Self::NotChecked(unchecked) => write!(f, "not checked: {}", unchecked.message),
        }
    }
}

impl fmt::Display for BackupContents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} chunks, {}, ", self.chunks, format_size(self.bytes))?;
        match self.chunks.saturating_sub(self.checksums_verified) {
            0 if self.deep => f.write_str("all downloaded and verified"),
            0 => f.write_str("all checksums match"),
            1 => f.write_str("1 checksum not checked: the ETag is not an MD5 sum"),
            count => write!(
                f,
                "{count} checksums not checked: the ETags are not MD5 sums"
            ),
        }
    }
}

pub(super) fn describe_damage(damage: &[Damage]) -> String {
    let describe = |damage: &Damage| match damage.count.saturating_sub(1) {
        0 => damage.example.clone(),
        others => {
            let text = &damage.example;
            let (example, remark) =
                text.split_at(text.rfind(REMARK_SEPARATOR).unwrap_or(text.len()));
            format!("{example} (and {others} more){remark}")
        }
    };
    damage.iter().map(describe).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(kind: DamageKind, deleted: DeletedObjects) -> String {
        let damage = vec![Damage {
            kind,
            count: 3,
            example: "a chunk is bad".to_owned(),
        }];
        let mut data = Completeness::Damaged { damage };
        data.locate_missing_objects(|| deleted);
        data.to_string()
    }

    #[test]
    fn only_missing_objects_are_looked_for_among_the_versions() {
        let plain = "damaged: a chunk is bad (and 2 more)";
        assert_eq!(
            describe(DamageKind::CorruptChunk, DeletedObjects::Kept),
            plain
        );
        assert_eq!(
            describe(DamageKind::MissingChunk, DeletedObjects::Gone),
            plain
        );

        for (deleted, start) in [
            (DeletedObjects::Kept, "The bucket has"),
            (DeletedObjects::Unknown, "If the bucket has"),
        ] {
            let text = describe(DamageKind::MissingChunk, deleted);
            assert!(text.starts_with(&format!("{plain}. {start}")), "{text}");
        }
    }
}
