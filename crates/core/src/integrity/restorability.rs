//! Everything that is known about restoring one backup, and the decisions that follow from it.
//! Every command that says whether a backup can be restored asks this type.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::completeness::describe_damage;
use super::unchecked::Unchecked;
use super::{Completeness, Continuity, ReplayObstacle};
use crate::model::live::ErrorReason;

/// Whether a backup can be restored, and up to which time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Restorability {
    /// When the backup ended; null if that is not known.
    pub finished_at: Option<Timestamp>,
    /// Present if the bucket does not show when the backup ended. It ended between `finished_at`
    /// and this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finished_by: Option<Timestamp>,
    /// Whether all its data is in the bucket.
    pub data: Completeness,
    /// One entry for each location of binlogs. Empty if there is none, or if the backup is damaged
    /// or still uploading.
    pub binlogs: Vec<BinlogCheck>,
    /// Whether the operator refuses point-in-time recovery from this backup, because it was the
    /// newest one when the collector reported a gap.
    pub pitr_refused: bool,
}

/// The comparison of a backup with the binlogs in one location.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BinlogCheck {
    /// The name of the storage with the binlogs.
    pub storage: String,
    /// Whether the collector writes there now.
    pub active: bool,
    /// Present if the collector has stopped: the time of its last write to this location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collector_stopped_at: Option<Timestamp>,
    /// Whether the collector is [silent](super::CollectorState::Silent).
    #[serde(skip)]
    pub is_collector_silent: bool,
    /// The result.
    #[serde(flatten)]
    pub continuity: Continuity,
}

impl Restorability {
    /// Removes the hints, which name the flags of the command that ran the check.
    #[must_use]
    pub fn without_hints(mut self) -> Self {
        if let Completeness::NotChecked(unchecked) = &mut self.data {
            unchecked.hint = None;
        }
        for binlogs in &mut self.binlogs {
            if let Continuity::NotChecked(unchecked) = &mut binlogs.continuity {
                unchecked.hint = None;
            }
        }
        self
    }

    pub fn is_complete(&self) -> bool {
        matches!(self.data, Completeness::Complete(_))
    }

    /// Returns the result for a Backup that is still running.
    pub fn uploading() -> Self {
        Self {
            finished_at: None,
            finished_by: None,
            data: Completeness::Uploading,
            binlogs: Vec::new(),
            pitr_refused: false,
        }
    }

    /// Drops the locations that the collector does not write to, and that have no transaction of
    /// the backup's timeline from the backup on. Their binlogs may be those of another cluster.
    #[must_use]
    pub fn without_unused_binlogs(mut self) -> Self {
        self.binlogs.retain(|check| match &check.continuity {
            Continuity::Pending => check.active,
            Continuity::Superseded { replay, .. } => {
                check.active || replay.until.is_some() || replay.obstacle.is_some()
            }
            Continuity::Continuous(_)
            | Continuity::Gap { .. }
            | Continuity::NotChecked(_)
            | Continuity::Unusable { .. } => true,
        });
        self
    }

    /// Returns whether the backup is complete, but only a deep check can verify all its checksums.
    pub fn has_unverified_checksums(&self) -> bool {
        matches!(self.data, Completeness::Complete(contents)
            if contents.checksums_verified < contents.chunks)
    }

    /// Describes the damage to the backup's data, if any is known.
    pub fn damage(&self) -> Option<String> {
        match &self.data {
            Completeness::Damaged { damage } => Some(describe_damage(damage)),
            _ => None,
        }
    }

    /// Returns the comparison with the location that the collector writes to.
    pub(crate) fn active_binlogs(&self) -> Option<&BinlogCheck> {
        self.binlogs.iter().find(|check| check.active)
    }

    /// Explains why the binlogs that are being collected cannot bring this backup up to the
    /// present. Only a new full backup fixes that.
    pub(crate) fn binlog_break(&self) -> Option<String> {
        let active = self.active_binlogs()?;
        if active.continuity.is_broken() {
            return Some(active.describe());
        }
        self.pitr_refused.then(|| PITR_REFUSED.to_owned())
    }

    /// Returns the binlogs that are being collected, if only an upgrade of the cluster lets a
    /// restore replay them.
    pub(crate) fn binlogs_needing_upgrade(&self) -> Option<&BinlogCheck> {
        self.active_binlogs()
            .filter(|check| check.continuity.required_upgrade().is_some())
    }

    /// Returns whether a new full backup is needed in place of this one.
    pub fn needs_replacement(&self) -> bool {
        self.damage().is_some() || self.binlog_break().is_some()
    }

    /// Returns whether an older backup of the cluster may restore more than this one. After a gap
    /// it cannot, because it has the same gap.
    pub fn may_be_worse_than_older_backups(&self) -> bool {
        let is_unreadable = matches!(&self.data, Completeness::NotChecked(unchecked) if unchecked.reason.is_failure());
        let lacks_uuid = self.binlogs.iter().any(|check| {
            matches!(
                check.continuity,
                Continuity::Unusable {
                    cause: ReplayObstacle::NoClusterUuid,
                    ..
                }
            )
        });
        self.damage().is_some() || is_unreadable || lacks_uuid || self.pitr_refused
    }

    /// Returns the first obstacle to checking the data or the binlogs that are being collected.
    pub fn unchecked(&self) -> Option<&Unchecked> {
        match (
            &self.data,
            self.active_binlogs().map(|check| &check.continuity),
        ) {
            (Completeness::NotChecked(unchecked), _)
            | (_, Some(Continuity::NotChecked(unchecked))) => Some(unchecked),
            _ => None,
        }
    }

    /// Explains why the latest transactions may be in no binlog: the collector has stopped, or the
    /// binlogs do not reach the backup, which is normal only until the next upload.
    pub(crate) fn missing_upload(&self) -> Option<Unchecked> {
        let active = self.active_binlogs()?;
        let message = match active.describe_stopped_collector() {
            Some(message) => message,
            None if active.continuity == Continuity::Pending => format!(
                "{}; if that lasts, the collector is not uploading",
                active.describe()
            ),
            None => return None,
        };
        Some(Unchecked::new(ErrorReason::Undecided, message))
    }

    /// Returns the binlogs that a restore can replay to their end.
    ///
    /// # Errors
    /// Explains why a restore of this backup must not use point-in-time recovery.
    pub fn pitr_source(&self) -> Result<&BinlogCheck, String> {
        if self.pitr_refused {
            return Err(PITR_REFUSED.to_owned());
        }

        let continuous = self
            .binlogs
            .iter()
            .filter_map(|check| match &check.continuity {
                Continuity::Continuous(replay) => Some((replay.transactions, check)),
                _ => None,
            });
        let longest = continuous.max_by_key(|(transactions, check)| (*transactions, check.active));
        longest.map(|(_, check)| check).ok_or_else(|| {
            let check = self.active_binlogs().or(self.binlogs.first());
            check.map_or_else(
                || "no binlogs are collected".to_owned(),
                BinlogCheck::describe,
            )
        })
    }

    /// Explains, for a comment in a restore manifest, what its `pitr` part does or why it has none.
    pub fn describe_pitr(&self) -> String {
        let reason = match self.pitr_source() {
            Ok(binlogs) => return binlogs.describe(),
            Err(reason) => format!("no point-in-time recovery, because {reason}"),
        };

        match self.longest_replay() {
            Some((binlogs, until)) => format!(
                "{reason}; a restore of type `date` with the binlogs on `{}` is safe until {until}",
                binlogs.storage
            ),
            None => reason,
        }
    }

    /// Returns the binlogs that take a restore furthest beyond the end of the backup, and the time
    /// that it reaches. Another location may have a gap before that time.
    pub fn longest_replay(&self) -> Option<(&BinlogCheck, Timestamp)> {
        if self.pitr_refused || !self.is_complete() {
            return None;
        }

        (self.binlogs.iter())
            .filter_map(|check| Some((check, check.continuity.replay()?.until?)))
            .filter(|(_, until)| Some(*until) > self.finished_at)
            .max_by_key(|(check, until)| (*until, !check.continuity.is_broken(), check.active))
    }

    /// Returns the latest time that a restore is known to reach. If the binlogs have a gap, the
    /// restore has to name this time instead of `latest`.
    pub(crate) fn restorable_until(&self) -> Option<Timestamp> {
        match self.longest_replay() {
            Some((_, until)) => Some(until),
            None => self.finished_at.filter(|_| self.is_complete()),
        }
    }
}

pub(super) const PITR_REFUSED: &str =
    "the operator has seen a gap in the binlogs and marked the backup as `pitr-not-ready`";

impl BinlogCheck {
    pub(crate) fn describe(&self) -> String {
        let text = format!("the binlogs on `{}` {}", self.storage, self.continuity);
        match self
            .continuity
            .replay()
            .and_then(|replay| replay.obstacle.as_ref())
        {
            Some(obstacle) => format!("{text}; {obstacle}"),
            None => text,
        }
    }

    pub(crate) fn describe_stopped_collector(&self) -> Option<String> {
        Some(format!(
            "the binlog collector has written nothing to `{}` since {}, so later transactions cannot be restored",
            self.storage, self.collector_stopped_at?
        ))
    }
}
