//! Chooses the next cluster to drill on a site.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use crate::model::drill::{DrillAttempt, DrillRecords};

/// A restore is costly, so a failed one is not repeated before a newer backup is likely.
const RETRY_DELAY: SignedDuration = SignedDuration::from_hours(24);

/// The clusters that one run may drill on a site.
#[derive(Debug, Clone, Default)]
pub struct Queue {
    /// The clusters whose drill the run may start, as `NAMESPACE/NAME`.
    pub clusters: Vec<String>,
    /// The clusters whose drill it may continue.
    pub included: BTreeSet<String>,
    /// The clusters that `drill.exclude` names.
    pub excluded: BTreeSet<String>,
    /// Whether the user has named them, which makes each of them due once.
    pub is_requested: bool,
    /// The results when the run began.
    pub initial_records: DrillRecords,
}

impl Queue {
    /// Returns the due cluster whose last attempt is oldest. Unless the clusters were requested, a
    /// run ends with its first result.
    pub(super) fn next(
        &self,
        records: &DrillRecords,
        interval: SignedDuration,
        now: Timestamp,
    ) -> Option<&str> {
        let last_attempt = |cluster: &str| Some(&records.clusters.get(cluster)?.last_attempt);
        let has_any_result = self
            .clusters
            .iter()
            .any(|cluster| self.has_new_result(records, cluster));
        let may_start = |cluster: &&str| {
            if self.is_requested {
                return !self.has_new_result(records, cluster);
            }
            !has_any_result
                && last_attempt(cluster).is_none_or(|last| due_at(last, interval) <= now)
        };

        self.clusters
            .iter()
            .map(String::as_str)
            .filter(may_start)
            .min_by_key(|cluster| (last_attempt(cluster).map(|last| last.finished_at), *cluster))
    }

    /// Returns when the first of the clusters with a result is due again.
    pub fn next_due_at(
        &self,
        records: &DrillRecords,
        interval: SignedDuration,
    ) -> Option<Timestamp> {
        let recorded = self
            .clusters
            .iter()
            .filter_map(|cluster| records.clusters.get(cluster));
        recorded
            .map(|record| due_at(&record.last_attempt, interval))
            .min()
    }

    /// Returns whether a drill of the cluster has ended since the run began.
    pub fn has_new_result(&self, records: &DrillRecords, cluster: &str) -> bool {
        records.clusters.get(cluster) != self.initial_records.clusters.get(cluster)
    }
}

fn due_at(last: &DrillAttempt, interval: SignedDuration) -> Timestamp {
    let delay = match (&last.failure, &last.copy_uid) {
        (None, _) => interval,
        (Some(_), Some(_)) => interval.min(RETRY_DELAY),
        // Nothing was created, so another attempt costs only a few reads.
        (Some(_), None) => return Timestamp::MIN,
    };
    last.finished_at
        .checked_add(delay)
        .unwrap_or(Timestamp::MAX)
}
