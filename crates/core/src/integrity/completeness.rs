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
    pub kind: DamageKind,
    /// The number of chunks or files with this damage.
    pub count: u64,
    /// The first case, as a sentence.
    pub example: String,
}

/// A kind of damage to a backup.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum DamageKind {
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

impl Completeness {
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
        others => format!("{} (and {others} more)", damage.example),
    };
    damage.iter().map(describe).collect::<Vec<_>>().join("; ")
}
