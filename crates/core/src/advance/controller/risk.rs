//! The conditions of a protected cluster that can fail to hold, and their descriptions.

use std::fmt;

use crate::diagnose::Cause;
use crate::model::backup::Storage;
use crate::model::duration::format_time;
use crate::model::observed::{BackupObject, BackupState, RestoreObject};
use crate::readiness::{CheckResult, NextRun};
use crate::verify::FailingPod;

pub(super) enum Risk<'a> {
    /// The Restore has failed after it had stopped the cluster, and no person has dealt with that.
    RestoreFailed(&'a RestoreObject),
    /// No backup has succeeded since this Restore, which may still be running.
    NewHistory(&'a RestoreObject),
    /// The operator has given this Backup no status, although nothing holds it up.
    OperatorSilent(&'a BackupObject),
    /// The Job of this Backup has ended, but the operator has left the Backup running.
    ResultMissing(&'a BackupObject),
    /// The pod of this Backup cannot start.
    PodBlocked(&'a BackupObject, FailingPod),
    StorageFails(&'a Storage, Cause),
    /// The cluster is in state `error`.
    BackupsBlocked,
    /// The newest Backup on a storage in use has failed or is stuck.
    BackupFailed(&'a BackupObject),
    BackupHung(&'a BackupObject),
    BackupLost(&'a BackupObject),
    /// The bucket of the newest backup does not exist.
    BucketLost(&'a BackupObject),
    /// The storage lists the newest backup, but responds with this error to a download.
    BackupUnreadable(&'a BackupObject, &'a str),
    /// `verify` has found this damage in the backup of a merged stage.
    Damaged(String),
    /// Another cluster has written over the newest backup.
    BackupOverwritten(&'a CheckResult),
    NoSchedule,
    NoBackup,
    NoReachableBackup,
    /// No recent backup for the schedules of this storage is at an address that is known to work.
    NoBackupFor(&'a str),
    Overdue(NextRun<'a>),
    Drift(String),
    /// The binlogs do not continue this Backup, which is the newest.
    BinlogGap(&'a BackupObject),
    BinlogsMissing(String),
    /// An incident has turned point-in-time recovery off.
    BinlogsPaused(String),
}

impl fmt::Display for Risk<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::RestoreFailed(restore) => f.write_str(&restore.describe_interruption()),
            Self::NewHistory(restore) if restore.is_finished() => {
                write!(
                    f,
                    "no backup has succeeded since Restore `{}`",
                    restore.meta.name
                )
            }
            Self::NewHistory(restore) => {
                write!(f, "Restore `{}` has not finished", restore.meta.name)
            }
            Self::OperatorSilent(backup) => write!(
                f,
                "the operator has given Backup `{}` no status, although the cluster is ready",
                backup.meta.name
            ),
            Self::ResultMissing(backup) => write!(
                f,
                "the Job of Backup `{}` has ended, but the operator has not recorded its result",
                backup.meta.name
            ),
            Self::PodBlocked(backup, pod) => write!(
                f,
                "the pod of Backup `{}` cannot start ({})",
                backup.meta.name, pod.message
            ),
            Self::StorageFails(storage, cause) => {
                write!(
                    f,
                    "{} fails its probe ({})",
                    storage.name,
                    cause.description_for("it")
                )
            }
            Self::BackupsBlocked => {
                f.write_str("the cluster is in state `error`, which blocks backups")
            }
            Self::BackupFailed(backup) | Self::BackupHung(backup) => {
                write!(f, "Backup `{}` on {} ", backup.meta.name, backup.storage)?;
                match (backup.state, backup.meta.created_at.map(format_time)) {
                    (BackupState::Failed, _) | (_, None) => f.write_str("has failed"),
                    (BackupState::New, Some(time)) => write!(f, "has waited to start since {time}"),
                    (state, Some(time)) => write!(f, "was created at {time}, and is still {state}"),
                }
            }
            Self::BackupLost(backup) => write!(
                f,
                "the newest backup on {}, `{}`, is gone from its bucket",
                backup.storage, backup.meta.name
            ),
            Self::BucketLost(backup) => {
                write!(
                    f,
                    "the newest backup, `{}`, is gone with its bucket",
                    backup.meta.name
                )
            }
            Self::BackupUnreadable(backup, error) => write!(
                f,
                "the newest backup on {}, `{}`, cannot be read ({error})",
                backup.storage, backup.meta.name
            ),
            Self::Damaged(damage) => write!(f, "the newest backup is damaged: {damage}"),
            Self::BackupOverwritten(problem) => f.write_str(&problem.message),
            Self::NoSchedule => f.write_str("the cluster has no backup schedule"),
            Self::NoBackup => f.write_str("no backup has succeeded yet"),
            Self::NoReachableBackup => f.write_str("all backups are on a storage that fails"),
            Self::NoBackupFor(storage) => {
                write!(f, "{storage} has no recent backup at its present address")
            }
            Self::Overdue(run) => f.write_str(&run.describe_miss()),
            Self::BinlogGap(backup) => {
                write!(f, "the binlogs after `{}` have a gap", backup.meta.name)
            }
            Self::Drift(message) | Self::BinlogsMissing(message) | Self::BinlogsPaused(message) => {
                f.write_str(message)
            }
        }
    }
}
