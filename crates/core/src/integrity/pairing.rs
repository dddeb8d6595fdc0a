//! Decides which backups and binlogs of a bucket belong to the same cluster, without Kubernetes.
//!
//! Names do not suffice: several sites can have a cluster `db`, and the name of a binlog has no
//! cluster at all. Timelines do. A timeline belongs to one cluster, and a cluster has only one
//! timeline at a time.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::gtid::uuid_of;
use super::{BackupPosition, Binlog};

/// A backup in a bucket.
#[derive(Debug, Clone, Copy)]
pub struct FoundBackup<'a> {
    pub folder: &'a str,
    /// The cluster in its name.
    pub cluster: &'a str,
    pub started_at: Option<Timestamp>,
    /// `None` if the backup is damaged, or its metadata cannot be read.
    pub position: Option<&'a BackupPosition>,
}

/// The backups and binlogs of one cluster.
#[derive(Debug, PartialEq, Eq)]
pub struct FoundCluster {
    /// The indices of its backups, in ascending order.
    pub backups: Vec<usize>,
    /// The folders with its binlogs. The one with the newest binlog comes first.
    pub binlogs: Vec<PairedBinlogs>,
    /// More than one means that the cluster was restored, or that two clusters were mistaken for one.
    pub timeline_count: usize,
}

/// The binlogs of one folder, without those that are known to belong to other clusters.
#[derive(Debug, PartialEq, Eq)]
pub struct PairedBinlogs {
    /// The index of the folder.
    pub folder: usize,
    pub binlogs: Vec<Binlog>,
    /// When the newest binlog of another cluster in the folder begins.
    pub shared_until: Option<Timestamp>,
}

struct Group<'a> {
    cluster: &'a str,
    backups: Vec<usize>,
    timelines: BTreeSet<&'a str>,
}

/// The times between which each timeline is known to have been in use.
struct Periods<'a>(BTreeMap<&'a str, (Timestamp, Timestamp)>);

/// Groups backups by cluster, and pairs each cluster with the folders that have its binlogs.
pub fn pair_with_binlogs(backups: &[FoundBackup<'_>], folders: &[&[Binlog]]) -> Vec<FoundCluster> {
    let periods = Periods::new(backups, folders);
    let groups = merge_by_timeline(group_by_folder(backups, &periods));

    let pair = |group: &Group<'_>| {
        let is_foreign = |source: &str| {
            let has_other_name =
                |other: &Group<'_>| other.cluster != group.cluster && other.has(source);
            groups.iter().any(has_other_name) || periods.overlaps_any(source, &group.timelines)
        };
        let positions = || (group.backups.iter()).filter_map(|index| backups[*index].position);
        let may_be_own = |binlog: &&Binlog| {
            let has_known_source = |position: &BackupPosition| {
                binlog.gtids.shares_a_source_with(&position.executed)
                    || binlog
                        .gtids
                        .sources()
                        .any(|source| position.is_own_source(source))
            };
            positions().any(has_known_source) || !binlog.gtids.sources().any(is_foreign)
        };
        let is_own = |binlog: &Binlog| binlog.gtids.sources().any(|source| group.has(source));

        let mut binlogs: Vec<PairedBinlogs> = (folders.iter().enumerate())
            .filter(|(_, binlogs)| binlogs.iter().any(is_own))
            .map(|(folder, binlogs)| PairedBinlogs {
                folder,
                binlogs: binlogs.iter().filter(may_be_own).cloned().collect(),
                shared_until: (binlogs.iter().filter(|binlog| !may_be_own(binlog)))
                    .map(|binlog| binlog.stored.first_event_at)
                    .max(),
            })
            .collect();
        binlogs.sort_by_cached_key(|paired| {
            let starts = (paired.binlogs.iter()).map(|binlog| binlog.stored.first_event_at);
            std::cmp::Reverse(starts.max())
        });

        let mut backups = group.backups.clone();
        backups.sort_unstable();
        FoundCluster {
            backups,
            binlogs,
            timeline_count: group.timelines.len(),
        }
    };
    groups.iter().map(pair).collect()
}

/// Groups backups by folder and cluster name. Timelines that were in use at the same time are kept
/// apart.
fn group_by_folder<'a>(backups: &[FoundBackup<'a>], periods: &Periods<'_>) -> Vec<Group<'a>> {
    let mut by_folder: BTreeMap<(&str, &str), Vec<Group<'a>>> = BTreeMap::new();
    for (index, backup) in backups.iter().enumerate() {
        let groups = by_folder
            .entry((backup.cluster, backup.folder))
            .or_default();
        let timeline = backup.position.map(|position| position.timeline.as_str());
        let fits = |group: &Group<'_>| {
            timeline.is_none_or(|timeline| !periods.overlaps_any(timeline, &group.timelines))
        };

        let with_timeline = timeline.and_then(|id| groups.iter().position(|group| group.has(id)));
        match with_timeline.or_else(|| groups.iter().position(fits)) {
            Some(position) => {
                groups[position].backups.push(index);
                groups[position].timelines.extend(timeline);
            }
            None => groups.push(Group {
                cluster: backup.cluster,
                backups: vec![index],
                timelines: timeline.into_iter().collect(),
            }),
        }
    }
    by_folder.into_values().flatten().collect()
}

/// Joins the folders of a cluster, such as those from before and after a failover.
fn merge_by_timeline(groups: Vec<Group<'_>>) -> Vec<Group<'_>> {
    let mut merged: Vec<Group<'_>> = Vec::new();
    for mut group in groups {
        while let Some(position) = merged.iter().position(|other| {
            other.cluster == group.cluster && !other.timelines.is_disjoint(&group.timelines)
        }) {
            let other = merged.remove(position);
            group.backups.extend(other.backups);
            group.timelines.extend(other.timelines);
        }
        merged.push(group);
    }
    merged
}

impl Group<'_> {
    fn has(&self, source: &str) -> bool {
        self.timelines.contains(uuid_of(source))
    }
}

impl<'a> Periods<'a> {
    fn new(backups: &[FoundBackup<'a>], folders: &[&'a [Binlog]]) -> Self {
        let mut periods = Self(BTreeMap::new());
        for backup in backups {
            if let (Some(position), Some(time)) = (backup.position, backup.started_at) {
                periods.extend(&position.timeline, time);
            }
        }

        // With a stale cache, the collector gives old GTID sets to new binlogs. So a binlog extends
        // a period only if it has new transactions.
        let mut binlogs: Vec<&Binlog> = folders.iter().copied().flatten().collect();
        binlogs.sort_by_key(|binlog| binlog.stored.first_event_at);
        let mut last_numbers: BTreeMap<&str, u64> = BTreeMap::new();
        for binlog in binlogs {
            for source in binlog.gtids.sources() {
                let last_number = last_numbers.entry(source).or_default();
                if binlog.gtids.last_number(source) > *last_number {
                    *last_number = binlog.gtids.last_number(source);
                    periods.extend(source, binlog.stored.first_event_at);
                }
            }
        }
        periods
    }

    fn extend(&mut self, timeline: &'a str, time: Timestamp) {
        let (start, end) = self.0.entry(timeline).or_insert((time, time));
        *start = time.min(*start);
        *end = time.max(*end);
    }

    fn overlaps_any(&self, timeline: &str, others: &BTreeSet<&str>) -> bool {
        let Some((start, end)) = self.0.get(timeline) else {
            return false;
        };
        let mut periods = others.iter().filter_map(|other| self.0.get(other));
        periods.any(|(other_start, other_end)| start <= other_end && other_start <= end)
    }
}
