//! Predicts which binlogs each version of the recoverer replays (`getStartGTIDSet` and `setBinlogs`
//! in `cmd/pitr/recoverer` of the operator), and recognizes the selections that break a restore.

use std::cmp::Reverse;

use super::gtid::uuid_of;
use super::{Binlog, BinlogComparison, GtidSet, Recoverer, ReplayObstacle};

impl<'a> BinlogComparison<'a> {
    /// Returns the binlogs that the recoverer replays, the last one first.
    pub(super) fn selected(&self) -> Vec<&'a Binlog> {
        let mut binlogs: Vec<&Binlog> = self.binlogs.iter().collect();
        binlogs.sort_by_key(|binlog| Reverse(&binlog.stored.key));
        if self.recoverer == Recoverer::ByGtid {
            binlogs.retain(|binlog| self.has_cluster_uuid(binlog));
            binlogs.sort_by_cached_key(|binlog| Reverse(self.sort_number(&binlog.gtids)));
        }

        if let Some(index) = binlogs
            .iter()
            .position(|binlog| self.ends_selection(binlog))
        {
            binlogs.truncate(index + 1);
        }
        binlogs
    }

    /// Returns whether the recoverer may also select binlogs that are older than all of these.
    pub(super) fn may_select_older_binlogs(&self) -> bool {
        if self.recoverer == Recoverer::ByGtid {
            return self.is_sorted_by_tag(&self.position.executed);
        }
        !self
            .binlogs
            .iter()
            .any(|binlog| self.ends_selection(binlog))
    }

    pub(super) fn find_obstacle(&self) -> Option<ReplayObstacle> {
        if self.recoverer == Recoverer::ByGtid {
            return self
                .misplaces_tagged_binlogs()
                .then_some(ReplayObstacle::TaggedTransactions);
        }

        // Without a binlog of the cluster there is nothing to replay.
        let own = self
            .binlogs
            .iter()
            .filter(|binlog| self.has_cluster_uuid(binlog));
        let timeline_start = own.map(|binlog| &binlog.stored.key).min()?;
        if self
            .position
            .executed
            .intervals(self.start_uuid())
            .is_empty()
        {
            return Some(ReplayObstacle::NoOwnTransaction);
        }

        let is_discarded = |binlog: &Binlog| {
            binlog.stored.key < *timeline_start
                && binlog.gtids.shares_a_source_with(&self.position.executed)
        };
        self.selected_from_other_timelines()
            .any(is_discarded)
            .then_some(ReplayObstacle::DiscardedTransactions)
    }

    /// Returns the selected binlogs that began before the backup, and add transactions that are not
    /// the cluster's.
    pub(super) fn selected_from_other_timelines(&self) -> impl Iterator<Item = &'a Binlog> {
        self.selected().into_iter().filter(|binlog| {
            let mut added = binlog.gtids.sources_beyond(&self.position.executed);
            !self.has_cluster_uuid(binlog)
                && !self.began_after_backup(binlog)
                && added.any(|source| !self.position.is_own_source(source))
        })
    }

    /// Returns the UUID by which a recoverer up to 1.19 recognizes the backup's transactions.
    pub(super) fn start_uuid(&self) -> &'a str {
        match (self.recoverer, self.position.executed.sources().next()) {
            (Recoverer::ByNameFromFirstUuid, Some(first)) => uuid_of(first),
            _ => &self.position.timeline,
        }
    }

    /// Returns whether the recoverer, which walks from the newest binlog backwards, stops at
    /// `binlog` because it overlaps the backup.
    fn ends_selection(&self, binlog: &Binlog) -> bool {
        let executed = &self.position.executed;
        if self.recoverer == Recoverer::ByGtid {
            return binlog.gtids.overlaps(executed);
        }

        // Recoverers up to 1.19 compare only the first interval of the backup's GTID set.
        let uuid = self.start_uuid();
        let first_interval = executed.intervals(uuid).first();
        first_interval.is_some_and(|numbers| binlog.gtids.has_any_of(uuid, numbers))
    }

    /// Returns whether tags make the recoverer leave out or reorder binlogs with new transactions.
    fn misplaces_tagged_binlogs(&self) -> bool {
        if !self
            .binlogs
            .iter()
            .any(|binlog| self.is_sorted_by_tag(&binlog.gtids))
        {
            return false;
        }

        let is_needed = |binlog: &&Binlog| {
            let mut added = binlog.gtids.sources_beyond(&self.position.executed);
            added.any(|source| uuid_of(source) == self.position.timeline)
        };
        let mut needed: Vec<&Binlog> = self.binlogs.iter().filter(is_needed).collect();
        needed.sort_by_key(|binlog| Reverse(&binlog.stored.key));
        !self.selected().into_iter().filter(is_needed).eq(needed)
    }

    /// Returns the number by which 1.20 sorts a set. It ignores that each tag counts separately.
    fn sort_number(&self, gtids: &GtidSet) -> u64 {
        let sources = gtids.sources_of(&self.position.timeline);
        sources
            .map(|source| gtids.last_number(source))
            .max()
            .unwrap_or(0)
    }

    fn is_sorted_by_tag(&self, gtids: &GtidSet) -> bool {
        self.sort_number(gtids) > gtids.last_number(&self.position.timeline)
    }
}
