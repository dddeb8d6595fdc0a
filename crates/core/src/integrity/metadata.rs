//! Reads a backup's position in the history of its cluster from the files that the operator's
//! recoverer reads (`cmd/pitr/recoverer` in the operator's source).

use jiff::Timestamp;
use serde_json::Value;

use super::compression::{decompress_lz4, decompress_zstd};
use super::gtid::{GtidSet, parse_uuid, uuid_of};
use super::layout::parse_utc;
use super::{FormatError, chunk};
use crate::model::stored_object::StoredObject;

/// The sidecar always passes this to xtrabackup. A backup Job gets a temporary folder instead.
const SIDECAR_ARGUMENT: &str = "--target-dir=/backup/";
const TABLE_FILTERS: [&str; 6] = [
    "--tables",
    "--tables-exclude",
    "--tables-file",
    "--databases",
    "--databases-exclude",
    "--databases-file",
];

/// The point in the history of a cluster that a backup restores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupPosition {
    /// The transactions that the backup contains.
    pub executed: GtidSet,
    /// The Galera UUID of the cluster, which is the source of its GTIDs. A restore or a new
    /// bootstrap changes it, and so starts another *timeline*.
    pub timeline: String,
}

impl BackupPosition {
    /// Returns whether a source is the cluster or the node that was backed up, with any tag.
    pub(super) fn is_own_source(&self, source: &str) -> bool {
        uuid_of(source) == self.timeline || self.executed.is_node_local(source)
    }
}

/// The command line of xtrabackup that made a backup.
pub(super) struct BackupCommand(String);

impl BackupCommand {
    pub(super) fn is_from_sidecar(&self) -> bool {
        self.0.contains(SIDECAR_ARGUMENT)
    }

    /// Returns whether the command selects or excludes tables.
    pub(super) fn filters_tables(&self) -> bool {
        self.0.replace('_', "-").split_whitespace().any(|argument| {
            let (name, value) = argument.split_once('=').unwrap_or((argument, ""));
            // A filter for `lost+found` loses no table. That folder belongs to the volume's file
            // system, and is not a database.
            TABLE_FILTERS.contains(&name) && value != "lost+found"
        })
    }

    /// Returns whether the keys of encrypted tables were exported with a transition key.
    pub(super) fn has_transition_key(&self) -> bool {
        // Options can be spelled with underscores too.
        self.0.replace('_', "-").split_whitespace().any(|argument| {
            argument.starts_with("--transition-key") || argument == "--generate-transition-key"
        })
    }
}

/// A small file of a backup.
#[derive(Debug, Clone, Copy)]
pub struct MetadataFile<'a> {
    /// The name without the extensions for compression and encryption.
    pub name: &'static str,
    pub object: &'a StoredObject,
    pub(super) encoding: Encoding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoding {
    /// The object is the file. In all other cases, it is a chunk.
    BareObject,
    Plain,
    Lz4,
    Zstd,
    Qpress,
    Encrypted,
}

impl Encoding {
    pub(super) fn from_extension(extension: &str) -> Option<Self> {
        match extension {
            "" => Some(Self::Plain),
            ".lz4" => Some(Self::Lz4),
            ".zst" => Some(Self::Zstd),
            ".qp" => Some(Self::Qpress),
            _ => extension.ends_with(".xbcrypt").then_some(Self::Encrypted),
        }
    }
}

impl MetadataFile<'_> {
    /// Parses the GTID set in `xtrabackup_binlog_info` or `xtrabackup_info`.
    pub fn parse_gtid_set(&self, object: &[u8]) -> Result<GtidSet, FormatError> {
        let text = self.decode(object)?;
        let set = match text.split_once("GTID of the last change '") {
            Some((_, rest)) => rest.split_once('\'').map(|(set, _)| set),
            // The columns are the name of a binlog, a position and the set.
            None => text.splitn(3, '\t').nth(2),
        };

        let set = GtidSet::parse(set.unwrap_or_default())?;
        if set.is_empty() {
            return Err(FormatError::new("has no GTID set"));
        }
        Ok(set)
    }

    /// Parses the cluster's UUID in `sst_info` or `meta.json`.
    pub fn parse_timeline(&self, object: &[u8]) -> Result<String, FormatError> {
        let text = self.decode(object)?;
        let uuid = match serde_json::from_str::<Value>(&text) {
            Ok(meta) => meta["cluster_uuid"].as_str().and_then(parse_uuid),
            Err(_) => {
                setting(&text, "galera-gtid").and_then(|gtid| parse_uuid(gtid.split_once(':')?.0))
            }
        };

        uuid.ok_or_else(|| FormatError::new("has no cluster UUID"))
    }

    /// Parses `end_time` of `xtrabackup_info`, assuming that the container's time zone was UTC.
    pub fn parse_end_time(&self, object: &[u8]) -> Option<Timestamp> {
        parse_utc(
            "%Y-%m-%d %H:%M:%S",
            setting(&self.decode(object).ok()?, "end_time")?,
        )
    }

    /// Parses `server_version` of `xtrabackup_info`.
    pub fn parse_server_version(&self, object: &[u8]) -> Result<String, FormatError> {
        let text = self.decode(object)?;
        let version = setting(&text, "server_version")
            .ok_or_else(|| FormatError::new("has no server version"))?;
        Ok(version.to_owned())
    }

    /// Parses `server_uuid` of `backup-my.cnf`, which not every version of xtrabackup writes.
    pub fn parse_node_uuid(&self, object: &[u8]) -> Result<Option<String>, FormatError> {
        Ok(setting(&self.decode(object)?, "server_uuid").and_then(parse_uuid))
    }

    /// Parses `backup_type` of `xtrabackup_checkpoints`, if leeward can read that file. A missing
    /// type is empty.
    pub(super) fn parse_backup_type(&self, object: &[u8]) -> Option<String> {
        let text = self.decode(object).ok()?;
        Some(setting(&text, "backup_type").unwrap_or_default().to_owned())
    }

    /// Parses `tool_command` of `xtrabackup_info`. Returns `None` for an encoding that leeward does
    /// not read.
    pub(super) fn parse_command(
        &self,
        object: &[u8],
    ) -> Result<Option<BackupCommand>, FormatError> {
        if matches!(self.encoding, Encoding::Qpress | Encoding::Encrypted) {
            return Ok(None);
        }

        let text = self.decode(object)?;
        let command = setting(&text, "tool_command").unwrap_or_default();
        Ok(Some(BackupCommand(command.to_owned())))
    }

    fn decode(&self, object: &[u8]) -> Result<String, FormatError> {
        let bytes = match self.encoding {
            Encoding::BareObject => object.to_vec(),
            Encoding::Plain => chunk::payload(object)?.to_vec(),
            Encoding::Lz4 => decompress_lz4(chunk::payload(object)?)?,
            Encoding::Zstd => decompress_zstd(chunk::payload(object)?)?,
            Encoding::Qpress => {
                return Err(FormatError::new(
                    "is compressed with qpress, which leeward does not read",
                ));
            }
            Encoding::Encrypted => return Err(FormatError::new("is encrypted")),
        };

        String::from_utf8(bytes).map_err(|_| FormatError::new("is not text"))
    }
}

/// Returns the value of a line `NAME=VALUE`.
fn setting<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .filter_map(|line| line.split_once('='))
        .find_map(|(key, value)| (key.trim() == name).then_some(value.trim()))
}
