//! The result of a review: what goes, what stays, and the words for the reasons.

use std::fmt;

use jiff::Timestamp;

use crate::backups::restore_points::{Period, describe_periods};
use crate::model::backup::Storage;
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;

/// The reason why a Backup goes, or the reason why it stays.
pub(crate) type Verdict = Result<Release, Hold>;

/// What may be deleted of one cluster.
#[derive(Debug, Clone, Default)]
pub struct DeletionPlan {
    /// The candidates, oldest first.
    pub backups: Vec<(BackupObject, Verdict)>,
    /// The storages that may have leftover binlogs, each with the reason to keep them, if there is one.
    pub binlogs: Vec<(Storage, Option<String>)>,
    /// The selected storages that the cluster writes to. Only their test backups are candidates.
    pub used_storages: Vec<String>,
    /// The reason why the newest backup has not passed its check.
    pub failed_check: Option<String>,
    /// The times that only the released Backups restore, oldest first.
    pub(in crate::backups) lost_restore_points: Vec<Period>,
}

/// The reason why a Backup may be deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Release {
    Failed,
    /// Retention would have deleted it.
    Expired,
    /// It is a test backup that cannot be restored.
    Damaged,
    /// It is a test backup without restore points of its own.
    Covered,
    /// A person has named it, which lifts this hold.
    GivenUp(Hold),
}

/// The reason why a Backup stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hold {
    Unfinished,
    BeingDeleted,
    /// The Restore of this name is unfinished, or has failed.
    Restore(String),
    RestoresNotRead,
    /// A person has created it.
    OnDemand,
    /// The retention of this schedule still keeps it.
    Retention(String, Expiry),
    /// Its schedule had this name, and nothing shows its retention.
    UnknownSchedule(String),
    /// It is a test backup with restore points of its own.
    RestorePoints(Expiry),
    /// The incident with this id is open, and may still need its storage.
    Incident(String),
    /// It shows `advance` that the pods can use a server whose probe fails.
    ProbeRecord,
    /// The Backup of this name stays, and has the same objects.
    SharedData(String),
    /// It has this type, which leeward does not know, or may be the base of such a backup.
    UnknownType(String),
    NoNewerBackup,
    /// No newer backup is known to be complete in its bucket.
    NoCompleteBackup,
}

/// When retention would delete a Backup, if every scheduled backup succeeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Expiry {
    Due,
    At(Timestamp),
    Never,
}

impl DeletionPlan {
    pub fn released(&self) -> impl Iterator<Item = (&BackupObject, &Release)> {
        let backups = self.backups.iter();
        backups.filter_map(|(backup, verdict)| Some((backup, verdict.as_ref().ok()?)))
    }

    pub fn held(&self) -> impl Iterator<Item = (&BackupObject, &Hold)> {
        let backups = self.backups.iter();
        backups.filter_map(|(backup, verdict)| Some((backup, verdict.as_ref().err()?)))
    }

    pub fn verdict_of(&self, backup: &BackupObject) -> Option<&Verdict> {
        let mut backups = self.backups.iter();
        let (_, verdict) = backups.find(|(other, _)| other.meta.name == backup.meta.name)?;
        Some(verdict)
    }

    pub fn deletes(&self, backup: &BackupObject) -> bool {
        self.verdict_of(backup).is_some_and(Result::is_ok)
    }

    /// Returns the storages whose binlogs may be deleted.
    pub(crate) fn released_binlogs(&self) -> impl Iterator<Item = &Storage> {
        let binlogs = self.binlogs.iter();
        binlogs.filter_map(|(storage, hold)| hold.is_none().then_some(storage))
    }

    /// Returns whether a check of the Backups in their buckets could release more of them.
    pub fn needs_checks(&self) -> bool {
        self.held().any(|(_, hold)| *hold == Hold::NoCompleteBackup)
    }

    /// Names the times that no remaining backup is known to restore, if there are any.
    pub(crate) fn describe_lost_restore_points(&self) -> Option<String> {
        let mut periods = describe_periods(&self.lost_restore_points);
        // The words do not show seconds.
        periods.dedup();
        (!periods.is_empty()).then(|| periods.join(", "))
    }
}

impl Hold {
    /// Returns whether the hold is normal, so that nobody has to act on it.
    pub(crate) fn is_expected(&self) -> bool {
        !matches!(
            self,
            Self::BeingDeleted
                | Self::RestoresNotRead
                | Self::NoNewerBackup
                | Self::NoCompleteBackup
        )
    }

    /// Returns whether a person can lift the hold by naming the Backup.
    pub(crate) fn can_be_lifted(&self) -> bool {
        match self {
            Self::UnknownType(_) => false,
            Self::Incident(_) | Self::ProbeRecord => true,
            _ => self.expiry().is_some(),
        }
    }

    /// Returns the end of a hold that follows from a promise to keep backups.
    pub fn expiry(&self) -> Option<Expiry> {
        match self {
            Self::Retention(_, expiry) | Self::RestorePoints(expiry) => Some(*expiry),
            Self::OnDemand | Self::UnknownSchedule(_) | Self::UnknownType(_) => Some(Expiry::Never),
            _ => None,
        }
    }

    /// Returns the same words for all holds of one kind.
    pub(crate) fn summary(&self) -> &'static str {
        match self {
            Self::Unfinished => "a Backup is still running",
            Self::BeingDeleted => {
                "a Backup is being deleted, which needs the operator and its storage"
            }
            Self::Restore(_) => "a Restore is unfinished or has failed",
            Self::RestoresNotRead => "the Restores of the namespace could not be listed",
            Self::OnDemand => "a person has created a Backup",
            Self::Retention(..) | Self::RestorePoints(_) => {
                "your retention would still keep these restore points"
            }
            Self::UnknownSchedule(_) => "the retention of a former schedule is unknown",
            Self::Incident(_) => "an incident is still open",
            Self::ProbeRecord => "a test backup records that the pods can use its storage",
            Self::SharedData(_) => "a Backup that stays has the same objects",
            Self::UnknownType(_) => {
                "a backup of a type that leeward does not know may need the others"
            }
            Self::NoNewerBackup => {
                "the cluster has no newer successful backup on another storage, so take one first"
            }
            Self::NoCompleteBackup => {
                "the Backups stay until a check with `--read-secrets` finds a newer complete backup on S3"
            }
        }
    }
}

impl fmt::Display for Hold {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unfinished => write!(formatter, "it is still running"),
            Self::BeingDeleted => write!(
                formatter,
                "it is being deleted, which needs the operator and its storage"
            ),
            Self::Restore(name) => write!(
                formatter,
                "Restore `{name}` is unfinished or has failed, and may need it"
            ),
            Self::RestoresNotRead => formatter.write_str(self.summary()),
            Self::OnDemand => write!(formatter, "a person has created it"),
            Self::Retention(schedule, expiry) => {
                write!(formatter, "the retention of `{schedule}` keeps it {expiry}")
            }
            Self::UnknownSchedule(name) => write!(
                formatter,
                "its schedule `{name}` is neither in the cluster nor in an incident of the fetched base"
            ),
            Self::RestorePoints(expiry) => write!(
                formatter,
                "it is a test backup with restore points of its own, which your retention would keep {expiry}"
            ),
            Self::Incident(id) => write!(formatter, "incident `{id}` is still open"),
            Self::ProbeRecord => write!(
                formatter,
                "it records that the pods can use a server whose probe fails"
            ),
            Self::SharedData(name) => write!(formatter, "Backup `{name}` has the same objects"),
            Self::UnknownType(name) => write!(
                formatter,
                "its storage has backups of the type `{}`, and leeward does not know which others they need",
                name.escape_debug()
            ),
            Self::NoNewerBackup => write!(formatter, "no newer backup can replace it yet"),
            Self::NoCompleteBackup => write!(
                formatter,
                "no check with `--read-secrets` has found a newer complete backup on S3"
            ),
        }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Failed => "it has failed, and a newer backup has succeeded",
            Self::Expired => "your retention would have deleted it by now",
            Self::Damaged => "it is a test backup that cannot be restored",
            Self::Covered => {
                "it is a test backup, and other backups keep its restore points for as long as your retention would"
            }
            Self::GivenUp(hold) => {
                return write!(formatter, "you have given it up, although {hold}");
            }
        })
    }
}

impl fmt::Display for Expiry {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Due => formatter.write_str("no longer"),
            Self::At(time) => write!(formatter, "until about {}", format_time(*time)),
            Self::Never => formatter.write_str("without a limit"),
        }
    }
}
