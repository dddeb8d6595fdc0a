//! Finds out whether binlogs continue a backup without a gap.
//!
//! The operator's recoverer replays the binlogs of the backup's timeline and never compares their
//! GTID sets with each other. It skips a gap without an error (docs/operator.md 12.4).

use std::fmt;
use std::ops::RangeInclusive;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{BackupPosition, Binlog, StoredBinlog, Unchecked};
use crate::model::live::ErrorReason;

/// Whether the binlogs in one location continue a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Continuity {
    /// No transaction is missing between the backup and the newest binlog.
    Continuous(Replay),
    /// Transactions are missing. A restore to a later time silently lacks them.
    Gap {
        /// What can be replayed before the first gap.
        #[serde(flatten)]
        replay: Replay,
        /// The gaps, oldest first.
        gaps: Vec<Gap>,
    },
    /// The newest binlogs belong to another timeline, so they do not apply to this backup.
    Superseded {
        /// What can be replayed on the backup's timeline.
        #[serde(flatten)]
        replay: Replay,
        /// When the first binlog of the other timeline begins.
        since: Timestamp,
    },
    /// No binlog reaches the backup yet.
    Pending,
    /// The GTID sets were not compared.
    NotChecked(Unchecked),
}

/// The transactions that follow a backup without a gap.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Replay {
    /// Their number.
    pub transactions: u64,
    /// The GTID of the last one; null if there is none.
    pub last_transaction: Option<String>,
    /// A restore up to this time has every transaction; null if no binlog reaches the backup.
    pub until: Option<Timestamp>,
}

/// Consecutive transactions that no binlog has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Gap {
    /// Their GTID set.
    pub gtids: String,
    /// Their number.
    pub transactions: u64,
    /// When the binlog before the gap ends; null if the gap begins at the backup.
    pub from: Option<Timestamp>,
    /// When the binlog after the gap begins.
    pub to: Timestamp,
}

/// The binlogs of a timeline, followed from the last transaction of a backup.
struct Chain<'a> {
    /// The last transaction before the first gap, and the binlog that ends with it.
    end: ChainEnd<'a>,
    holes: Vec<Hole<'a>>,
}

#[derive(Clone, Copy)]
struct ChainEnd<'a> {
    number: u64,
    /// `None` if no binlog reaches the backup.
    binlog: Option<&'a StoredBinlog>,
}

struct Hole<'a> {
    numbers: RangeInclusive<u64>,
    previous: Option<&'a StoredBinlog>,
    next: &'a StoredBinlog,
}

impl<'a> Chain<'a> {
    fn follow(position: &BackupPosition, binlogs: &'a [Binlog]) -> Self {
        let mut intervals: Vec<(&RangeInclusive<u64>, &StoredBinlog)> = Vec::new();
        for binlog in binlogs {
            let own = binlog.gtids.intervals(&position.timeline).iter();
            intervals.extend(own.map(|interval| (interval, &binlog.stored)));
        }
        intervals.sort_by_key(|(interval, _)| *interval.start());

        let mut reached = ChainEnd {
            number: position.executed.last_number(&position.timeline),
            binlog: None,
        };
        let mut end_before_holes = None;
        let mut holes = Vec::new();
        for (interval, binlog) in intervals {
            if *interval.start() > reached.number + 1 {
                end_before_holes.get_or_insert(reached);
                holes.push(Hole {
                    numbers: reached.number + 1..=interval.start() - 1,
                    previous: reached.binlog,
                    next: binlog,
                });
            }
            // Binlogs overlap if the collector has read from several nodes.
            if *interval.end() >= reached.number {
                reached = ChainEnd {
                    number: *interval.end(),
                    binlog: Some(binlog),
                };
            }
        }

        Self {
            end: end_before_holes.unwrap_or(reached),
            holes,
        }
    }
}

/// Returns whether older binlogs than these cannot change the result of [`compare_binlogs`].
pub fn is_conclusive(position: &BackupPosition, newest_binlogs: &[Binlog]) -> bool {
    let chain = Chain::follow(position, newest_binlogs);
    chain.end.binlog.is_some() && chain.holes.is_empty()
}

/// Compares the GTID sets of binlogs with that of a backup that began at `started_at`.
///
/// `end_time` returns the time of a binlog's last event. It is only called for the binlogs at the
/// end of a continuous run.
pub fn compare_binlogs(
    position: &BackupPosition,
    started_at: Option<Timestamp>,
    binlogs: &[Binlog],
    mut end_time: impl FnMut(&StoredBinlog) -> Timestamp,
) -> Continuity {
    let timeline = &position.timeline;
    let Chain { end, holes } = Chain::follow(position, binlogs);
    let transactions = end.number - position.executed.last_number(timeline);
    let replay = Replay {
        transactions,
        last_transaction: (transactions > 0).then(|| format!("{timeline}:{}", end.number)),
        until: end.binlog.map(&mut end_time),
    };

    if !holes.is_empty() {
        let to_gap = |hole: Hole<'_>| {
            let (first, last) = hole.numbers.into_inner();
            Gap {
                gtids: format!("{timeline}:{first}-{last}"),
                transactions: last - first + 1,
                from: hole.previous.map(&mut end_time),
                to: hole.next.first_event_at,
            }
        };
        let gaps = holes.into_iter().map(to_gap).collect();
        return Continuity::Gap { replay, gaps };
    }

    // These binlogs began after the backup, and the recoverer leaves them out.
    let mut skipped = binlogs.iter().filter(|binlog| {
        binlog.gtids.intervals(timeline).is_empty()
            && !binlog.gtids.is_empty()
            && started_at.is_some_and(|start| binlog.stored.first_event_at > start)
    });
    if (skipped.clone()).any(|binlog| binlog.gtids.shares_a_source_with(&position.executed)) {
        return Continuity::NotChecked(Unchecked::new(
            ErrorReason::NotModelled,
            "binlogs after the backup have only transactions of another source, which operator \
             1.20 does not replay: the cluster is a replica, or the collector's GTID cache is stale",
        ));
    }

    let chain_end = end.binlog.map(|binlog| binlog.first_event_at);
    let other_timeline_start = (&mut skipped)
        .map(|binlog| binlog.stored.first_event_at)
        .filter(|start| Some(*start) > chain_end)
        .min();
    match (other_timeline_start, end.binlog) {
        (Some(since), _) => Continuity::Superseded { replay, since },
        (None, Some(_)) => Continuity::Continuous(replay),
        (None, None) => Continuity::Pending,
    }
}

impl Continuity {
    /// Returns what can be replayed, if the sets were compared and a binlog reaches the backup.
    pub fn replay(&self) -> Option<&Replay> {
        match self {
            Self::Continuous(replay)
            | Self::Gap { replay, .. }
            | Self::Superseded { replay, .. } => Some(replay),
            Self::Pending | Self::NotChecked(_) => None,
        }
    }

    /// Returns whether these binlogs can never bring the backup up to the present.
    pub fn is_broken(&self) -> bool {
        matches!(self, Self::Gap { .. } | Self::Superseded { .. })
    }
}

/// Formats the result as a phrase that follows "the binlogs".
impl fmt::Display for Continuity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Continuous(replay) => {
                write!(f, "continue the backup by {}", count(replay.transactions))?;
                (replay.until).map_or(Ok(()), |time| write!(f, ", until {time}"))
            }
            Self::Gap { gaps, .. } => {
                let Some((first, later)) = gaps.split_first() else {
                    return f.write_str("have a gap");
                };
                write!(f, "have a gap of {first}")?;
                match later.len() {
                    0 => Ok(()),
                    more => write!(f, ", and {more} more"),
                }
            }
            Self::Superseded { since, .. } => write!(
                f,
                "belong to another timeline since {since}: the cluster was restored or created \
                 again after the backup"
            ),
            Self::Pending => f.write_str("do not reach the backup yet"),
            Self::NotChecked(unchecked) => write!(f, "were not checked: {}", unchecked.message),
        }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} between ", count(self.transactions))?;
        match self.from {
            Some(from) => write!(f, "{from} and {}", self.to),
            None => write!(f, "the backup and {}", self.to),
        }
    }
}

fn count(transactions: u64) -> String {
    let plural = if transactions == 1 { "" } else { "s" };
    format!("{transactions} transaction{plural}")
}
