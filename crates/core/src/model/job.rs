//! The kinds of work that the operator does with backups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The work that a log or a bug is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Job {
    /// Taking a full backup.
    Backup,
    /// Restoring a full backup.
    Restore,
    /// Replaying binlogs after a restore.
    PointInTimeRecovery,
    /// Uploading binlogs.
    Collector,
    /// Deleting an old backup.
    Deletion,
    /// Any other work of the operator.
    Operator,
}

impl_as_str! { pub Job:
    Backup "backup", Restore "restore", PointInTimeRecovery "point-in-time recovery",
    Collector "binlog collector", Deletion "deletion of a backup", Operator "operator"
}

impl Job {
    /// Returns whether the job is a step of a Restore.
    pub(crate) fn is_restore(self) -> bool {
        matches!(self, Self::Restore | Self::PointInTimeRecovery)
    }
}
