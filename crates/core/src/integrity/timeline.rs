//! Combines the results for all backups of a cluster: which one to restore, and which times can be
//! restored at all.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Completeness, Gap, Restorability};
use crate::model::live::ErrorReason;

/// The times that can be restored from the backups of one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Timeline {
    /// The ranges, oldest first. They can overlap, but none contains another.
    pub(crate) ranges: Vec<RestorableRange>,
    /// The gaps in the binlogs that no other location fills, oldest first.
    pub(crate) gaps: Vec<Gap>,
}

/// A period in which a restore to any time has every transaction. That holds only for these
/// backups together with these binlogs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct RestorableRange {
    /// The end of the oldest backup of the range.
    pub(crate) from: Timestamp,
    /// The end of the range. It equals `from` if no binlogs follow the backup.
    pub(crate) until: Timestamp,
    /// The backups that reach `until`. A restore needs one that finished before its target time.
    pub(crate) backups: Vec<String>,
    /// The storage with the binlogs to replay; null if there are none.
    pub(crate) binlog_storage: Option<String>,
}

impl Timeline {
    /// Takes the backups of one cluster with their names.
    pub(crate) fn from_backups<'a>(
        backups: impl IntoIterator<Item = (&'a str, &'a Restorability)>,
    ) -> Self {
        let backups: Vec<(&str, &Restorability)> = backups.into_iter().collect();
        Self {
            ranges: collect_ranges(&backups),
            gaps: collect_gaps(&backups),
        }
    }
}

fn collect_ranges(backups: &[(&str, &Restorability)]) -> Vec<RestorableRange> {
    let mut by_end = BTreeMap::new();
    for (name, backup) in backups {
        let end = backup.finished_by.or(backup.finished_at);
        let Some((end, until)) = end.zip(backup.restorable_until()) else {
            continue;
        };

        let storage = backup.longest_replay().map(|(check, _)| &check.storage);
        // Without binlogs, a backup restores only the moment at which it ended. Skip it if that
        // moment is not known exactly, which `finished_by` indicates.
        if storage.is_none() && backup.finished_by.is_some() {
            continue;
        }

        let range = by_end
            .entry((until, storage))
            .or_insert_with(|| RestorableRange {
                from: until,
                until,
                backups: Vec::new(),
                binlog_storage: storage.cloned(),
            });
        range.from = range.from.min(end);
        range.backups.push((*name).to_owned());
    }

    let mut ranges: Vec<RestorableRange> = by_end.into_values().collect();
    ranges.sort_by_key(|range| (range.from, Reverse(range.until)));
    ranges.dedup_by(|later, earlier| later.until <= earlier.until);
    ranges
}

fn collect_gaps(backups: &[(&str, &Restorability)]) -> Vec<Gap> {
    // Several backups see the same gap. One that was taken during the gap sees only its end.
    let mut by_end: BTreeMap<Timestamp, Gap> = BTreeMap::new();
    for gap in backups.iter().flat_map(|(_, backup)| backup.open_gaps()) {
        let widest = by_end.get(&gap.to);
        if widest.is_none_or(|widest| gap.transactions > widest.transactions) {
            by_end.insert(gap.to, gap);
        }
    }

    // Two locations can lack the same transactions.
    let mut seen = BTreeSet::new();
    let gaps = by_end.into_values();
    gaps.filter(|gap| seen.insert(gap.gtids.clone())).collect()
}

impl Restorability {
    /// Returns whether this backup restores a time after `gap` without crossing it.
    pub(crate) fn closes(&self, gap: &Gap) -> bool {
        // Also require that the gap does not follow this backup. Comparing the times is not enough,
        // because a backup finishes some time after its last transaction.
        self.restorable_until() >= Some(gap.to)
            && self.open_gaps().iter().all(|own| own.to != gap.to)
    }

    /// Returns the parts of the gaps after this backup that no other location fills.
    fn open_gaps(&self) -> Vec<Gap> {
        let replays = (self.binlogs.iter()).filter_map(|check| check.continuity.replay());
        let Some(longest) = replays.max_by_key(|replay| replay.transactions) else {
            return Vec::new();
        };

        (self.binlogs.iter())
            .flat_map(|check| check.continuity.gaps())
            .filter_map(|gap| gap.after(longest))
            .collect()
    }
}

/// Returns the backup whose restore loses the least data, among those that may be restorable.
///
/// A backup whose storage could not be read, or that is not known to be full, gives way to any that is
/// known to be complete. One that leeward did not try to read, such as a backup on a volume, counts by
/// its time.
pub(crate) fn best_backup<T>(
    backups: impl IntoIterator<Item = T>,
    restorability: impl Fn(&T) -> &Restorability,
) -> Option<T> {
    let mut candidates: Vec<T> = backups.into_iter().collect();
    let has_complete = candidates
        .iter()
        .any(|backup| restorability(backup).is_complete());
    candidates.retain(|backup| match &restorability(backup).data {
        Completeness::Complete(_) => true,
        Completeness::NotChecked(unchecked) => {
            let was_tried =
                unchecked.reason.is_failure() || unchecked.reason == ErrorReason::Undecided;
            !(has_complete && was_tried)
        }
        Completeness::Damaged { .. } | Completeness::Uploading => false,
    });

    candidates.into_iter().max_by_key(|backup| {
        let backup = restorability(backup);
        let binlogs = backup.pitr_source().ok();
        let replayed_until = binlogs.and_then(|binlogs| binlogs.continuity.replay()?.until);
        (
            replayed_until.max(backup.finished_at),
            backup.is_complete(),
            backup.finished_at,
        )
    })
}
