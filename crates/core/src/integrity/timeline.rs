//! Combines the results for all backups of a cluster: which one to restore, and which times can be
//! restored at all.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::{Completeness, Continuity, Gap, Restorability};

/// The times that can be restored from the backups of one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Timeline {
    /// The ranges, oldest first. They do not overlap.
    pub ranges: Vec<RestorableRange>,
    /// The gaps in the binlogs that no other location fills, oldest first.
    pub gaps: Vec<Gap>,
}

/// A period in which a restore to any time has every transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RestorableRange {
    /// The end of the oldest backup of the range.
    pub from: Timestamp,
    /// The end of the range. It equals `from` if no binlogs follow the backup.
    pub until: Timestamp,
    /// The newest backup from which `until` can be reached.
    pub backup: String,
}

impl Timeline {
    /// Takes the backups of one cluster with their names.
    pub fn from_backups<'a>(
        backups: impl IntoIterator<Item = (&'a str, &'a Restorability)>,
    ) -> Self {
        let backups: Vec<(&str, &Restorability)> = backups.into_iter().collect();
        Self {
            ranges: merge_ranges(&backups),
            gaps: collect_gaps(&backups),
        }
    }

    /// Returns whether a restore can reach a time after the gap.
    pub fn is_closed(&self, gap: &Gap) -> bool {
        self.ranges.iter().any(|range| range.until >= gap.to)
    }
}

fn merge_ranges(backups: &[(&str, &Restorability)]) -> Vec<RestorableRange> {
    let mut ranges: Vec<RestorableRange> = backups
        .iter()
        .filter_map(|(name, backup)| {
            Some(RestorableRange {
                from: backup.finished_at?,
                until: backup.restorable_until()?,
                backup: (*name).to_owned(),
            })
        })
        .collect();
    ranges.sort_by_key(|range| range.from);

    let mut merged: Vec<RestorableRange> = Vec::new();
    for range in ranges {
        match merged.last_mut() {
            Some(last) if range.until < last.until => {}
            Some(last) if range.from <= last.until => {
                last.until = range.until;
                last.backup = range.backup;
            }
            _ => merged.push(range),
        }
    }
    merged
}

fn collect_gaps(backups: &[(&str, &Restorability)]) -> Vec<Gap> {
    // Several backups see the same gap. One that was taken during the gap sees only its end.
    let mut by_end: BTreeMap<Timestamp, Gap> = BTreeMap::new();
    for (_, backup) in backups {
        let replays = (backup.binlogs.iter()).filter_map(|check| check.continuity.replay());
        let Some(longest) = replays.max_by_key(|replay| replay.transactions) else {
            continue;
        };

        for check in &backup.binlogs {
            let Continuity::Gap { gaps, .. } = &check.continuity else {
                continue;
            };
            let is_open = |gap: &&Gap| backup.restorable_until() <= Some(gap.to);
            for gap in (gaps.iter().filter(is_open)).filter_map(|gap| gap.after(longest)) {
                let widest = by_end.get(&gap.to);
                if widest.is_none_or(|widest| gap.transactions > widest.transactions) {
                    by_end.insert(gap.to, gap);
                }
            }
        }
    }

    // Two locations can lack the same transactions.
    let mut seen = BTreeSet::new();
    let gaps = by_end.into_values();
    gaps.filter(|gap| seen.insert(gap.gtids.clone())).collect()
}

/// Returns the backup whose restore loses the least data, among those that may be restorable.
///
/// A backup whose storage could not be read gives way to any that is known to be complete. One that
/// leeward did not try to read, such as a backup on a volume, counts by its time.
pub fn best_backup<T>(
    backups: impl IntoIterator<Item = T>,
    restorability: impl Fn(&T) -> &Restorability,
) -> Option<T> {
    let mut candidates: Vec<T> = backups.into_iter().collect();
    let has_complete = candidates
        .iter()
        .any(|backup| restorability(backup).is_complete());
    candidates.retain(|backup| match &restorability(backup).data {
        Completeness::Complete(_) => true,
        Completeness::NotChecked(unchecked) => !(has_complete && unchecked.reason.is_failure()),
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
