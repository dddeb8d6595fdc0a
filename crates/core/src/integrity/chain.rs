//! Follows the transaction numbers of one GTID source from a backup through a set of binlogs.

use std::ops::RangeInclusive;

use super::{Binlog, GtidSet, StoredBinlog};

pub(super) struct Chain<'a> {
    /// The last transaction before the first missing one.
    pub(super) end: ChainEnd<'a>,
    pub(super) missing: Vec<MissingRange<'a>>,
}

#[derive(Clone, Copy)]
pub(super) struct ChainEnd<'a> {
    pub(super) number: u64,
    /// The binlog that ends with this transaction. `None` if no binlog reaches the backup.
    pub(super) binlog: Option<&'a StoredBinlog>,
}

pub(super) struct MissingRange<'a> {
    pub(super) numbers: RangeInclusive<u64>,
    pub(super) previous: Option<&'a StoredBinlog>,
    pub(super) next: &'a StoredBinlog,
}

impl<'a> Chain<'a> {
    /// Starts after the last transaction of `source` in `executed`, the GTID set of the backup.
    pub(super) fn follow(
        source: &str,
        executed: &GtidSet,
        binlogs: impl IntoIterator<Item = &'a Binlog>,
    ) -> Self {
        let mut intervals: Vec<(&RangeInclusive<u64>, &StoredBinlog)> = Vec::new();
        for binlog in binlogs {
            let of_source = binlog.gtids.intervals(source).iter();
            intervals.extend(of_source.map(|interval| (interval, &binlog.stored)));
        }
        intervals.sort_by_key(|(interval, _)| *interval.start());

        let mut reached = ChainEnd {
            number: executed.last_number(source),
            binlog: None,
        };
        let mut continuous_end = None;
        let mut missing = Vec::new();
        for (interval, binlog) in intervals {
            if *interval.start() > reached.number + 1 {
                continuous_end.get_or_insert(reached);
                missing.push(MissingRange {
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
            end: continuous_end.unwrap_or(reached),
            missing,
        }
    }
}
