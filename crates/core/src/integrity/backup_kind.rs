//! Decides whether an upload is a full backup.

use super::layout::{DATA_DICTIONARY, TABLESPACE_MAP, Upload};
use super::metadata::BackupCommand;

/// The values of `backup_type` for a full backup, before and after `--prepare`.
const FULL_TYPES: [&str; 3] = ["full-backuped", "log-applied", "full-prepared"];
/// The default name of the system tablespace.
const SYSTEM_TABLESPACE: &str = "ibdata1";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BackupKind {
    Full,
    /// It has only the pages that have changed since another backup.
    Incremental,
    /// It has only some of the tables.
    Partial,
    /// It lacks this part of a full backup.
    Lacking(&'static str),
}

impl BackupKind {
    /// `recorded_type` and `command` are `None` if their files are encrypted. The names of the data
    /// files then decide alone.
    pub(super) fn identify(
        data: &Upload<'_>,
        recorded_type: Option<&str>,
        command: Option<&BackupCommand>,
    ) -> Self {
        let has_file = |name| data.metadata_file(name).is_some();
        if recorded_type == Some("incremental") || has_file("ibdata1.delta") {
            return Self::Incremental;
        }
        if command.is_some_and(BackupCommand::filters_tables) {
            return Self::Partial;
        }

        if recorded_type.is_some_and(|name| !FULL_TYPES.contains(&name)) {
            Self::Lacking("a known `backup_type`")
        } else if !has_file(SYSTEM_TABLESPACE) {
            Self::Lacking("`ibdata1`")
        } else if has_file(TABLESPACE_MAP) && !has_file(DATA_DICTIONARY) {
            Self::Lacking("`mysql.ibd`")
        } else {
            Self::Full
        }
    }
}
