//! Sorts the warnings of a preview by what they mean for backups and data.

use crate::model::finding::{Finding, Level, ids};
use crate::model::object::{BACKUP_KIND, ObjectId, PXC_KIND};

/// The effect of a finding on backups or data. The most severe effect sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BackupEffect {
    DatabaseDeleted,
    /// A Restore replaces the data of a database.
    DatabaseErased,
    /// A volume or a namespace is deleted.
    DataDeleted,
    Deleted,
    Overwritten,
    Stopped,
    RestoresWorse,
    MayFail,
    Unknown,
}

impl BackupEffect {
    /// Returns the effect that `finding` reports, or `None` if it is not about backups or data.
    /// `object` is `None` for a finding about a root or the whole change.
    pub(crate) fn of(finding: &Finding, object: Option<&ObjectId>) -> Option<Self> {
        if finding.id == ids::RESTORE_ERASES {
            return Some(Self::DatabaseErased);
        }
        if finding.level == Level::Note {
            return None;
        }

        match object {
            Some(id) if id.kind == PXC_KIND => Self::of_cluster(finding.id),
            Some(id) if id.kind == BACKUP_KIND => {
                (finding.id == ids::DELETES_DATA).then_some(Self::Deleted)
            }
            // Ignore a deleted Secret here. If backups need it, `backup_review` reports that on the
            // cluster.
            Some(id) => {
                (finding.id == ids::DELETES_DATA && !id.is_secret()).then_some(Self::DataDeleted)
            }
            None if finding.id == ids::DELETES_DATA => Some(Self::DatabaseDeleted),
            None if finding.id == ids::NOT_CHECKED => Some(Self::Unknown),
            None => [ids::FIELD_UNDECLARED, ids::STAGE_REVERTED]
                .contains(&finding.id)
                .then_some(Self::MayFail),
        }
    }

    fn of_cluster(id: &str) -> Option<Self> {
        Some(match id {
            ids::CLUSTER_RENAMED | ids::DELETES_DATA => Self::DatabaseDeleted,
            ids::RETENTION_CONTINUES | ids::RETENTION_SHRINKS => Self::Deleted,
            ids::PLACE_SHARED => Self::Overwritten,
            ids::BACKUP_NAME_SHARED
            | ids::BUCKET_EMPTY
            | ids::CLUSTER_PAUSED
            | ids::CRON_HAZARD
            | ids::IMAGE_MISMATCH
            | ids::PITR_FILESYSTEM
            | ids::PITR_RESOURCES
            | ids::PITR_WITHOUT_SECRET
            | ids::SCHEDULE_MISSING
            | ids::SCHEDULE_NAME_LONG
            | ids::SECRET_MISSING
            | ids::STORAGE_DANGLING
            | ids::VOLUME_UNUSABLE => Self::Stopped,
            ids::ADDRESS_EDITED
            | ids::BACKUPS_RARER
            | ids::OLD_SECRET
            | ids::PITR_GAP
            | ids::PITR_PREFIX_IGNORED
            | ids::PITR_STAYS
            | ids::PREFIX_SLASH
            | ids::RESTORE_FAILS
            | ids::STORAGE_REMOVED => Self::RestoresWorse,
            ids::CA_DROPPED
            | ids::ENDPOINT_UNUSABLE
            | ids::FIELD_DROPPED
            | ids::FILESYSTEM_BESIDE_PITR
            | ids::OPERATOR_FAULT
            | ids::PREFIX_DROPPED
            | ids::STORAGE_NAME
            | ids::VERSION_MISMATCH => Self::MayFail,
            ids::BACKUP_BLOCK | ids::NOT_CHECKED => Self::Unknown,
            _ => return None,
        })
    }

    pub(crate) fn describe(self) -> &'static str {
        match self {
            Self::DatabaseDeleted => "a database can be deleted",
            Self::DatabaseErased => "a Restore erases a database",
            Self::DataDeleted => "a volume or namespace can be deleted",
            Self::Deleted => "backups are deleted",
            Self::Overwritten => "backups or binlogs can be overwritten",
            Self::Stopped => "backups stop",
            Self::RestoresWorse => "restores get worse",
            Self::MayFail => "backups or restores may fail",
            Self::Unknown => "the effect on backups is not known",
        }
    }
}
