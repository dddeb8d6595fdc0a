//! Predicts what the operator's recoverer does with the binlogs in a folder (`setBinlogs` in
//! `cmd/pitr/recoverer` of the operator).
//!
//! The recoverer never compares the GTID sets of binlogs with each other, so it skips missing
//! transactions without an error (docs/internals/operator.md 12.4).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::Timestamp;

use super::chain::{Chain, MissingRange};
use super::{
    BackupPosition, Binlog, Continuity, Gap, GtidSet, Replay, StoredBinlog, Unchecked, UploadTimes,
};
use crate::model::live::ErrorReason;
use crate::model::version::Version;

/// A search for missing transactions reads at least this many binlogs from before the backup.
const MIN_EARLIER_BINLOGS: usize = 1000;

const SKIPPED_BINLOGS: &str = "some binlogs have only transactions of another source: the cluster \
    is a replica, another cluster writes to the folder, or the collector's GTID cache is stale";
const REPEATED_SET: &str =
    "two binlogs have the same GTID set: the collector's GTID cache is stale";
const SHARED_FOLDER: &str = "another cluster writes to the same folder, and a cluster with a \
    crVersion below 1.20 replays its binlogs too";
const OTHER_SOURCE_GAP: &str = "transactions of another source than the cluster are missing";
const TAGGED_GAP: &str = "transactions with a tagged GTID are missing";
const DEPENDS_ON_VERSION: &str = "the collector has changed nodes, and only a cluster with \
    crVersion 1.20 or later replays these binlogs without a gap";

/// How a recoverer selects the binlogs to replay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Recoverer {
    /// Up to 1.18: from the newest name backwards, until a binlog overlaps the backup. That misses
    /// a binlog that another node began earlier and closed later.
    ByName,
    /// From 1.20 on: all binlogs of the backup's timeline that end after it.
    ByGtid,
    /// The version is unknown. A result claims only what holds for all the other variants.
    #[default]
    Unknown,
    /// 1.19: like [`Self::ByName`], but it does not find `sst_info`. It looks for an overlap with
    /// the first UUID of the backup's set, which can be that of an earlier timeline.
    ByNameFromFirstUuid,
}

impl Recoverer {
    /// The recoverer comes from the init image, which follows `crVersion`.
    pub(crate) fn of_version(cr_version: Version) -> Self {
        match cr_version.minor {
            ..=18 => Self::ByName,
            19 => Self::ByNameFromFirstUuid,
            20.. => Self::ByGtid,
        }
    }
}

/// A backup, and the binlogs of one folder that were read so far.
#[derive(Debug, Clone, Copy)]
pub struct BinlogComparison<'a> {
    pub position: &'a BackupPosition,
    pub backup_started_at: Option<Timestamp>,
    /// The newest binlogs of the folder, or all of them.
    pub binlogs: &'a [Binlog],
    /// The start of the newest binlog that was left out of `binlogs` as that of another cluster.
    pub shared_until: Option<Timestamp>,
    pub recoverer: Recoverer,
}

impl<'a> BinlogComparison<'a> {
    /// Returns whether the older binlogs need not be read: these reach back to the backup's
    /// position, no transaction after it is missing, and the recoverer stops among them.
    pub fn has_enough_binlogs(&self) -> bool {
        self.binlogs
            .iter()
            .any(|binlog| self.is_on_timeline(binlog))
            && self.follow(self.binlogs).missing.is_empty()
            && self
                .tagged_chains(self.binlogs.iter())
                .all(|(_, chain)| chain.missing.is_empty())
            && !self
                .for_each_version()
                .any(|version| version.may_select_older_binlogs())
    }

    /// Returns whether the unread, older binlogs can change the result only if one of them is a
    /// *late upload*. That is a binlog that began early but has transactions from after the backup,
    /// and so was uploaded after it. The caller then uses `includes_late_uploads` to decide whether
    /// to read on.
    pub fn lacks_only_late_uploads(&self) -> bool {
        let (later, earlier): (Vec<&Binlog>, Vec<&Binlog>) = self
            .binlogs
            .iter()
            .partition(|binlog| self.began_after_backup(binlog));
        if self.backup_started_at.is_none() || earlier.len() < MIN_EARLIER_BINLOGS {
            return false;
        }
        if !self
            .binlogs
            .iter()
            .any(|binlog| self.has_cluster_uuid(binlog))
        {
            // There is nothing to replay, so the recoverer's selection does not matter.
            return true;
        }

        // If a binlog from after the backup has lower numbers than all earlier ones, the
        // collector's stale cache may have given it the GTID set of an unread binlog. Older binlogs
        // then have to be read to find out.
        let lowest_number = |binlogs: &[&Binlog]| {
            let on_timeline = binlogs.iter().filter(|binlog| self.is_on_timeline(binlog));
            on_timeline
                .map(|binlog| binlog.gtids.last_number(&self.position.timeline))
                .min()
        };
        let may_repeat_a_set = lowest_number(&later)
            .zip(lowest_number(&earlier))
            .is_some_and(|(later, earlier)| later < earlier);
        !may_repeat_a_set
            && !self
                .for_each_version()
                .any(|version| version.may_select_older_binlogs())
    }

    /// Returns whether these binlogs reach back beyond all that were uploaded after the backup.
    pub fn includes_late_uploads(&self, upload_times: &UploadTimes) -> bool {
        let backup_start = self.backup_started_at.unwrap_or(Timestamp::MIN);
        upload_times
            .oldest_start_reaching(backup_start)
            .is_none_or(|start| {
                self.binlogs
                    .iter()
                    .any(|binlog| binlog.stored.first_event_at < start)
            })
    }

    /// Returns the binlogs that a restore downloads, newest first.
    pub fn downloaded_binlogs(&self) -> Vec<&'a StoredBinlog> {
        let by_key: BTreeMap<&str, &StoredBinlog> = self
            .for_each_version()
            .flat_map(|version| version.selected())
            .map(|binlog| (binlog.stored.key.as_str(), &binlog.stored))
            .collect();
        by_key.into_values().rev().collect()
    }

    /// Returns whether the binlogs continue the backup, for every recoverer that a restore may use.
    /// `end_time` returns the time of a binlog's last event. It is only called for the binlogs at
    /// the end of a continuous run.
    pub fn continuity(&self, mut end_time: impl FnMut(&StoredBinlog) -> Timestamp) -> Continuity {
        let predict = |version: Self| {
            let continuity = version.compare_sets(&mut end_time);
            match version.find_obstacle() {
                Some(cause) => continuity.without_replay(Continuity::unusable(cause)),
                None => continuity,
            }
        };
        self.for_each_version()
            .map(predict)
            .reduce(common_result)
            .expect("there is at least one version")
    }

    /// Returns the transactions that a database has after a replay, if that is continuous.
    pub fn restored_transactions(&self) -> GtidSet {
        let BackupPosition { executed, timeline } = self.position;
        let mut replayed = self.comparable_binlogs();
        replayed.retain(|binlog| self.has_cluster_uuid(binlog));

        let own = replayed
            .iter()
            .flat_map(|binlog| binlog.gtids.sources_of(timeline));
        let replicated = executed
            .sources()
            .filter(|source| !self.position.is_own_source(source));
        let mut restored = executed.clone();
        for source in own.chain(replicated).collect::<BTreeSet<_>>() {
            let chain = Chain::follow(source, executed, replayed.iter().copied());
            restored.extend_to(source, chain.end.number);
        }
        restored
    }

    /// Returns the binlogs whose transactions the recoverer can reach.
    fn comparable_binlogs(&self) -> Vec<&'a Binlog> {
        match self.recoverer {
            Recoverer::ByGtid => self.binlogs.iter().collect(),
            _ => self.selected(),
        }
    }

    /// Returns this comparison for each recoverer that a restore may use.
    fn for_each_version(&self) -> impl Iterator<Item = Self> {
        [
            Recoverer::ByName,
            Recoverer::ByNameFromFirstUuid,
            Recoverer::ByGtid,
        ]
        .into_iter()
        .filter(|known| [Recoverer::Unknown, *known].contains(&self.recoverer))
        .map(|recoverer| Self { recoverer, ..*self })
    }

    fn compare_sets(&self, mut end_time: impl FnMut(&StoredBinlog) -> Timestamp) -> Continuity {
        let binlogs = self.comparable_binlogs();
        let BackupPosition { executed, timeline } = self.position;
        let Chain { end, missing } = self.follow(binlogs.iter().copied());
        let mut transactions = end.number - executed.last_number(timeline);
        let mut last_transaction = (transactions > 0).then(|| format!("{timeline}:{}", end.number));
        let mut last_binlog = end.binlog;

        // Follow each GTID tag separately, because it has its own numbers. Count only the binlogs
        // before the first gap in the untagged transactions, because a safe replay ends there.
        let start_of = |binlog: Option<&StoredBinlog>| binlog.map(|binlog| binlog.first_event_at);
        let reachable = binlogs.iter().copied().filter(|binlog| {
            missing.is_empty() || Some(binlog.stored.first_event_at) <= start_of(end.binlog)
        });
        let mut doubt = None;
        for (source, chain) in self.tagged_chains(reachable) {
            let added = chain.end.number - executed.last_number(source);
            transactions = transactions.saturating_add(added);
            if added > 0 && start_of(chain.end.binlog) > start_of(last_binlog) {
                last_binlog = chain.end.binlog;
                last_transaction = Some(format!("{source}:{}", chain.end.number));
            }
            if !chain.missing.is_empty() {
                doubt = Some(TAGGED_GAP);
            }
        }

        let doubt = doubt.or_else(|| self.doubt_until(start_of(last_binlog)));
        let replay = match doubt {
            Some(_) => Replay::default(),
            None => Replay {
                transactions,
                last_transaction,
                until: last_binlog.map(&mut end_time),
                obstacle: None,
            },
        };

        if !missing.is_empty() {
            let to_gap = |range: MissingRange<'_>| {
                let (first, last) = range.numbers.into_inner();
                Gap {
                    gtids: format!("{timeline}:{first}-{last}"),
                    transactions: last - first + 1,
                    from: range.previous.map(&mut end_time),
                    to: range.next.first_event_at,
                }
            };
            let gaps = missing.into_iter().map(to_gap).collect();
            return Continuity::Gap { replay, gaps };
        }

        if let Some(reason) = doubt {
            return not_checked(reason);
        }
        // A new timeline has a UUID that the backup cannot contain. So a foreign binlog that shares
        // a source with the backup is not from a new timeline, and its meaning is unknown.
        let is_known_source =
            |binlog: &Binlog| binlog.gtids.shares_a_source_with(&self.position.executed);
        if self.foreign_binlogs().any(is_known_source) {
            return not_checked(SKIPPED_BINLOGS);
        }

        let foreign_starts = self
            .foreign_binlogs()
            .map(|binlog| binlog.stored.first_event_at);
        match (foreign_starts.min(), last_binlog) {
            (Some(since), _) => Continuity::Superseded { replay, since },
            (None, Some(_)) => Continuity::Continuous(replay),
            (None, None) => Continuity::Pending,
        }
    }

    fn follow(&self, binlogs: impl IntoIterator<Item = &'a Binlog>) -> Chain<'a> {
        Chain::follow(&self.position.timeline, &self.position.executed, binlogs)
    }

    /// Follows each tag of the cluster's UUID through `binlogs`.
    fn tagged_chains(
        &self,
        binlogs: impl Iterator<Item = &'a Binlog> + Clone,
    ) -> impl Iterator<Item = (&'a str, Chain<'a>)> {
        let BackupPosition { executed, timeline } = self.position;
        let sources: BTreeSet<&str> = binlogs
            .clone()
            .flat_map(|binlog| binlog.gtids.sources_of(timeline))
            .filter(|source| source != timeline)
            .collect();
        sources
            .into_iter()
            .map(move |source| (source, Chain::follow(source, executed, binlogs.clone())))
    }

    /// Returns a reason not to trust a replay that ends with the binlog that began at `chain_end`,
    /// although the numbers of the timeline are consecutive.
    fn doubt_until(&self, chain_end: Option<Timestamp>) -> Option<&'static str> {
        if self.has_repeated_set() {
            return Some(REPEATED_SET);
        }

        let replay_start = if self.start_uuid() == self.position.timeline {
            self.backup_started_at
        } else {
            self.selected()
                .last()
                .map(|binlog| binlog.stored.first_event_at)
        };
        if self.recoverer != Recoverer::ByGtid && self.shared_until > replay_start {
            return Some(SHARED_FOLDER);
        }

        let is_replayed = |binlog: &&Binlog| Some(binlog.stored.first_event_at) <= chain_end;
        let mut foreign = self
            .foreign_binlogs()
            .chain(self.selected_from_other_timelines());
        if foreign.any(|binlog| is_replayed(&binlog)) {
            return Some(SKIPPED_BINLOGS);
        }

        let executed = &self.position.executed;
        let replayed = self
            .binlogs
            .iter()
            .filter(is_replayed)
            .filter(|binlog| self.has_cluster_uuid(binlog));
        let has_gap = |source| {
            !Chain::follow(source, executed, replayed.clone())
                .missing
                .is_empty()
        };
        let mut other_sources = executed
            .sources()
            .filter(|source| !self.position.is_own_source(source));
        other_sources.any(has_gap).then_some(OTHER_SOURCE_GAP)
    }

    /// Returns whether a binlog that began after the backup has the set of an earlier one. The
    /// collector does that if the name of a binlog is still in its cache from an earlier life of
    /// the node. The transactions that the binlog really has are then unknown.
    fn has_repeated_set(&self) -> bool {
        let mut first_start: BTreeMap<Vec<(u64, u64)>, Timestamp> = BTreeMap::new();
        let of_timeline = self
            .binlogs
            .iter()
            .filter(|binlog| self.is_on_timeline(binlog));
        let numbers = |binlog: &Binlog| {
            let intervals = binlog
                .gtids
                .intervals(&self.position.timeline)
                .iter()
                .cloned();
            intervals.map(RangeInclusive::into_inner).collect()
        };

        for binlog in of_timeline.clone() {
            let start = binlog.stored.first_event_at;
            let first = first_start.entry(numbers(binlog)).or_insert(start);
            *first = start.min(*first);
        }
        of_timeline
            .filter(|binlog| self.began_after_backup(binlog))
            .any(|binlog| first_start[&numbers(binlog)] < binlog.stored.first_event_at)
    }

    /// Returns the binlogs that began after the backup and have no transaction of its timeline,
    /// except those that only the backup's node has executed.
    fn foreign_binlogs(&self) -> impl Iterator<Item = &'a Binlog> {
        self.binlogs.iter().filter(|binlog| {
            !self.has_cluster_uuid(binlog)
                && !binlog
                    .gtids
                    .sources()
                    .all(|source| self.position.is_own_source(source))
                && self.began_after_backup(binlog)
        })
    }

    /// Like [`Self::is_on_timeline`], but tagged transactions count too.
    pub(super) fn has_cluster_uuid(&self, binlog: &Binlog) -> bool {
        binlog
            .gtids
            .sources_of(&self.position.timeline)
            .next()
            .is_some()
    }

    fn is_on_timeline(&self, binlog: &Binlog) -> bool {
        !binlog.gtids.intervals(&self.position.timeline).is_empty()
    }

    pub(super) fn began_after_backup(&self, binlog: &Binlog) -> bool {
        (self.backup_started_at).is_some_and(|start| binlog.stored.first_event_at > start)
    }
}

/// Combines the results for two versions of the recoverer into one that claims only what holds for
/// both.
fn common_result(first: Continuity, second: Continuity) -> Continuity {
    match (&first, &second) {
        (Continuity::NotChecked(_), _) => first,
        (_, Continuity::NotChecked(_)) => second,
        (Continuity::Unusable { cause, .. }, _) | (_, Continuity::Unusable { cause, .. }) => {
            not_checked(&format!(
                "the cluster's crVersion is not known, and {cause}"
            ))
        }
        _ if first.gaps().is_empty() != second.gaps().is_empty() => not_checked(DEPENDS_ON_VERSION),
        _ => std::cmp::min_by_key(first, second, |result| {
            result
                .replay()
                .map(|replay| (replay.transactions, replay.until))
        }),
    }
}

fn not_checked(reason: &str) -> Continuity {
    Continuity::NotChecked(Unchecked::new(ErrorReason::NotModelled, reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expands `U` to the UUID of the backup's timeline, and `S` to that of another source.
    fn gtids(text: &str) -> GtidSet {
        let uuid = |digit: &str| format!("{}-0000-0000-0000-000000000000", digit.repeat(8));
        GtidSet::parse(&text.replace('U', &uuid("1")).replace('S', &uuid("2"))).unwrap()
    }

    /// Compares a backup that began in second 100 with binlogs, each given by its start and set.
    fn compare(recoverer: Recoverer, executed: &str, binlogs: &[(i64, &str)]) -> Continuity {
        inspect(recoverer, executed, binlogs, |comparison| {
            comparison.continuity(|binlog| binlog.first_event_at)
        })
    }

    fn inspect<T>(
        recoverer: Recoverer,
        executed: &str,
        binlogs: &[(i64, &str)],
        read: impl Fn(&BinlogComparison<'_>) -> T,
    ) -> T {
        let to_binlog = |&(second, set): &(i64, &str)| Binlog {
            stored: StoredBinlog {
                key: format!("binlog_{second:010}"),
                size: 1,
                first_event_at: Timestamp::from_second(second).unwrap(),
            },
            gtids: gtids(set),
        };
        let position = BackupPosition {
            executed: gtids(executed),
            timeline: gtids("U:1").sources().collect(),
        };

        let comparison = BinlogComparison {
            position: &position,
            backup_started_at: Timestamp::from_second(100).ok(),
            binlogs: &binlogs.iter().map(to_binlog).collect::<Vec<_>>(),
            shared_until: None,
            recoverer,
        };
        read(&comparison)
    }

    #[test]
    fn the_restored_set_has_every_tag_and_replicated_source() {
        let binlogs = [(90, "U:5-20"), (110, "U:21-30:batch:1-2,S:6-7")];

        let text = inspect(
            Recoverer::ByGtid,
            "U:1-3:5-10,S:1-5",
            &binlogs,
            |comparison| comparison.restored_transactions().to_text(),
        );

        assert_eq!(gtids(&text), gtids("U:1-3:5-10:11-30:batch:1-2,S:1-5:6-7"));
    }

    #[test]
    fn only_the_recoverer_of_1_20_finds_a_binlog_that_another_node_began_earlier() {
        let binlogs = [
            (10, "U:1-40"),
            (60, "U:11-20"),
            (120, "U:21-30"),
            (200, "U:41-50"),
        ];
        let with = |version| {
            let recoverer =
                Version::parse(version).map_or(Recoverer::Unknown, Recoverer::of_version);
            compare(recoverer, "U:1-15", &binlogs)
        };

        assert!(
            matches!(with("1.20.0"), Continuity::Continuous(replay) if replay.transactions == 35)
        );
        assert!(
            matches!(with("1.19.0"), Continuity::Gap { gaps, .. } if gaps[0].transactions == 10)
        );
        assert_eq!(with(""), not_checked(DEPENDS_ON_VERSION));
    }

    #[test]
    fn consecutive_numbers_prove_nothing_if_the_recoverer_skips_or_misplaces_binlogs() {
        for (executed, binlogs, reason) in [
            (
                "U:1-10",
                [(90, "U:5-20"), (110, "U:21-30"), (900, "U:5-20")],
                REPEATED_SET,
            ),
            (
                "U:1-10",
                [(90, "U:5-20"), (110, "S:1-9"), (120, "U:21")],
                SKIPPED_BINLOGS,
            ),
            (
                "U:1-10,S:1-5",
                [(90, "U:5-20"), (110, "U:21"), (120, "S:6")],
                SKIPPED_BINLOGS,
            ),
            (
                "U:1-10,S:1-5",
                [(90, "U:5-20"), (110, "U:21,S:9"), (120, "U:22")],
                OTHER_SOURCE_GAP,
            ),
        ] {
            let continuity = compare(Recoverer::ByGtid, executed, &binlogs);
            assert_eq!(continuity, not_checked(reason), "{binlogs:?}");
        }
    }

    #[test]
    fn a_gap_promises_no_replay_if_binlogs_before_it_are_skipped() {
        let binlogs = [(90, "U:5-20"), (110, "S:1-9"), (120, "U:21"), (130, "U:25")];

        let continuity = compare(Recoverer::ByGtid, "U:1-10", &binlogs);

        assert!(continuity.is_broken());
        assert_eq!(continuity.replay(), Some(&Replay::default()));
    }

    #[test]
    fn what_happened_before_the_backup_raises_no_alarm() {
        let binlogs = [(10, "S:1-9"), (20, "U:1-4"), (30, "U:1-4"), (90, "U:5-20")];

        let continuity = compare(Recoverer::Unknown, "U:1-10,S:1-3", &binlogs);

        assert!(
            matches!(continuity, Continuity::Continuous(_)),
            "{continuity}"
        );
    }
}
