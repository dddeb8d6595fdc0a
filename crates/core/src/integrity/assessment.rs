//! Decides whether the backups of a cluster, taken together, are in order.

use schemars::JsonSchema;
use serde::Serialize;

use super::{Completeness, Restorability, best_backup};
use crate::model::evidence::{Conclusion, Evidence, Trust};

/// The result of checking a set of backups. A greater value is worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IntegrityVerdict {
    /// Every finished backup is complete, and the binlogs of the best one are not broken.
    Passed,
    /// No damage is known, but something was not checked, or there is no backup.
    NotChecked,
    /// A backup is damaged, or the binlogs cannot bring the best one up to the present.
    Failed,
}

/// The conclusions from the results for all backups of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Assessment {
    pub(crate) verdict: IntegrityVerdict,
    /// The index of the backup to restore.
    pub(crate) best: Option<usize>,
    /// Whether only a new full backup makes the cluster's current data restorable.
    pub(crate) needs_full_backup: bool,
}

impl IntegrityVerdict {
    /// Returns the exit code, as listed in `docs/reference/command-line.md`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Passed => 0,
            Self::Failed => 1,
            Self::NotChecked => 4,
        }
    }
}

fn to_evidence(backup: &Restorability) -> Evidence {
    match (backup.unchecked(), &backup.data) {
        (Some(unchecked), _) => Evidence::Missing(unchecked.message.clone()),
        (None, Completeness::Uploading) => Evidence::Trusted(Trust::Uploading),
        (None, _) => Evidence::from_read("a backup", backup.is_complete()),
    }
}

impl Assessment {
    /// Takes the backups of one cluster, oldest first. If the cluster `has_newer_backup` than these,
    /// they say nothing about its current data.
    pub(crate) fn from_backups(backups: &[&Restorability], has_newer_backup: bool) -> Self {
        let best = best_backup(backups.iter().copied().enumerate(), |(_, backup)| backup);
        // Check only the binlogs of the best backup. A gap that only older backups have does not
        // keep the current data from being restored, so it is no failure.
        let has_open_break =
            !has_newer_backup && best.is_some_and(|(_, backup)| backup.binlog_break().is_some());
        let needs_upgrade =
            best.is_some_and(|(_, backup)| backup.binlogs_needing_upgrade().is_some());
        let has_damage = backups.iter().any(|backup| backup.damage().is_some());

        let verdict = if has_open_break || needs_upgrade || has_damage {
            IntegrityVerdict::Failed
        } else if best.is_none() {
            IntegrityVerdict::NotChecked
        } else {
            match backups.iter().map(|backup| to_evidence(backup)).collect() {
                Conclusion::Proven | Conclusion::Trusted(_) => IntegrityVerdict::Passed,
                Conclusion::Unknown(_) => IntegrityVerdict::NotChecked,
            }
        };

        let newest = (backups.iter()).rfind(|backup| backup.data != Completeness::Uploading);
        Self {
            verdict,
            best: best.map(|(index, _)| index),
            needs_full_backup: has_open_break
                || (!has_newer_backup && newest.is_some_and(|backup| backup.damage().is_some())),
        }
    }
}
