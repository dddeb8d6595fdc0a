//! The results for the newest Backups of a live cluster, as `status` and `diagnose` use them.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::restorability::PITR_REFUSED;
use super::{Completeness, Continuity, Gap, Restorability, Timeline};
use crate::model::backup::BackupSpec;
use crate::model::observed::BackupObject;

/// The Backups of one cluster that leeward tried to check in their buckets, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct CheckedBackups(Vec<CheckedBackup>);

/// The result of checking a Backup in its bucket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckedBackup {
    /// The name of the Backup.
    pub name: String,
    /// Whether it can be restored, and up to which time.
    pub restorability: Restorability,
}

/// A gap in the binlogs, with the place where it was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LocatedGap<'a> {
    /// The Backup that the gap follows.
    pub(crate) backup: &'a str,
    /// The storage with the binlogs.
    pub(crate) storage: &'a str,
    pub(crate) gap: &'a Gap,
}

impl FromIterator<CheckedBackup> for CheckedBackups {
    fn from_iter<T: IntoIterator<Item = CheckedBackup>>(backups: T) -> Self {
        Self(backups.into_iter().collect())
    }
}

impl CheckedBackups {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &Restorability)> {
        self.0
            .iter()
            .map(|backup| (backup.name.as_str(), &backup.restorability))
    }

    pub fn get(&self, name: &str) -> Option<&Restorability> {
        let backup = self.0.iter().find(|backup| backup.name == name)?;
        Some(&backup.restorability)
    }

    pub fn is_damaged(&self, name: &str) -> bool {
        self.get(name).and_then(Restorability::damage).is_some()
    }

    /// Explains why a new full backup is needed in place of `backup`. If it was not checked, only
    /// a gap that the operator has reported is known.
    pub fn replacement_reason(&self, backup: &BackupObject, spec: &BackupSpec) -> Option<String> {
        if let Some(result) = self.get(&backup.meta.name) {
            return result.damage().or_else(|| result.binlog_break());
        }

        let is_refused = backup.pitr_ready == Some(false) && spec.active_pitr_storage().is_some();
        is_refused.then(|| PITR_REFUSED.to_owned())
    }

    /// Returns the gaps that no other location fills, oldest first.
    pub(crate) fn gaps(&self) -> Vec<LocatedGap<'_>> {
        let gaps = Timeline::from_backups(self.iter()).gaps;
        gaps.iter().filter_map(|gap| self.locate(gap)).collect()
    }

    fn locate(&self, wanted: &Gap) -> Option<LocatedGap<'_>> {
        self.iter().find_map(|(backup, result)| {
            let (storage, gap) = gaps_after(result).find(|(_, gap)| *gap == wanted)?;
            Some(LocatedGap {
                backup,
                storage,
                gap,
            })
        })
    }

    /// Returns the `latestRestorableTime` that the operator reports for `backup`, if leeward has no
    /// better information. Returns `None` if the operator refuses point-in-time recovery from this
    /// backup, if leeward's own check of it gives the answer, or if the check of another backup
    /// shows that the reported time cannot be reached.
    ///
    /// The operator takes that time from the newest binlog, and does not look for gaps before it.
    pub(crate) fn unchecked_restorable_time(&self, backup: &BackupObject) -> Option<Timestamp> {
        let reported = backup.latest_restorable_time?;
        let own_result = self.get(&backup.meta.name);
        // The reported time does not apply if the operator refuses point-in-time recovery, or if
        // the backup was checked and the result lists no binlogs.
        let is_settled = own_result.is_some_and(|result| {
            result.pitr_refused || (result.unchecked().is_none() && result.binlogs.is_empty())
        });

        // The check of another backup can refute the reported time. A restore of `backup` needs the
        // binlogs that follow each later backup, and crosses each later gap. So it cannot reach
        // further than a check of those binlogs does.
        let refutes = |result: &Restorability| {
            let shares_binlogs = result.finished_at >= backup.completed_at
                || gaps_after(result).any(|(_, gap)| Some(gap.to) > backup.completed_at);
            shares_binlogs
                && has_compared_binlogs(result)
                && Some(reported) > result.restorable_until()
        };

        let uses_reported_time = backup.pitr_ready != Some(false)
            && !is_settled
            && !own_result.is_some_and(has_compared_binlogs)
            && !self.iter().any(|(_, result)| refutes(result));
        uses_reported_time.then_some(reported)
    }

    /// Returns the free text of all results, for redacting it in place.
    pub(crate) fn texts_mut(&mut self) -> Vec<&mut String> {
        let mut texts = Vec::new();
        for CheckedBackup { restorability, .. } in &mut self.0 {
            match &mut restorability.data {
                Completeness::Damaged { damage } => {
                    texts.extend(damage.iter_mut().map(|damage| &mut damage.example));
                }
                Completeness::NotChecked(unchecked) => texts.push(&mut unchecked.message),
                Completeness::Complete(_) | Completeness::Uploading => {}
            }
            for check in &mut restorability.binlogs {
                match &mut check.continuity {
                    Continuity::NotChecked(unchecked) => texts.push(&mut unchecked.message),
                    Continuity::Unusable { message, .. } => texts.push(message),
                    Continuity::Continuous(replay)
                    | Continuity::Gap { replay, .. }
                    | Continuity::Superseded { replay, .. } => texts.extend(&mut replay.obstacle),
                    Continuity::Pending => {}
                }
            }
        }
        texts
    }
}

/// Returns each gap after a backup with the name of its storage.
fn gaps_after(result: &Restorability) -> impl Iterator<Item = (&str, &Gap)> {
    result.binlogs.iter().flat_map(|check| {
        let gaps = check.continuity.gaps().iter();
        gaps.map(|gap| (check.storage.as_str(), gap))
    })
}

fn has_compared_binlogs(result: &Restorability) -> bool {
    let mut states = result.binlogs.iter().map(|check| &check.continuity);
    states.any(|state| !matches!(state, Continuity::NotChecked(_)))
}
