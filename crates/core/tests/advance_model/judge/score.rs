//! The violations and figures that the judge collects.

use std::collections::BTreeMap;
use std::fmt;

use jiff::{SignedDuration, Timestamp};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    NoQuietDanger,
    NoHarmfulDeletion,
    NoUselessMerge,
    AlwaysAWayOut,
    PeopleDecide,
    NoFalseAlarm,
    NoLastingSilence,
    OneDeadline,
}

#[derive(Default)]
pub(crate) struct Score {
    /// The times of each violation, by its rule and description.
    pub(crate) violations: BTreeMap<(Rule, String), Vec<Timestamp>>,
    pub(crate) runs: usize,
    pub(super) false_alarms: usize,
    pub(super) pulls: usize,
    pub(super) needless_pulls: usize,
    pub(super) test_backups: usize,
    pub(super) longest_silence: SignedDuration,
    /// The longest time for which a cluster had a danger, and no run failed for it.
    pub(super) longest_without_alarm: SignedDuration,
    /// Like `longest_without_alarm`, but without the exceptions of the deadline.
    pub(super) longest_counted_without_alarm: SignedDuration,
    /// The time from the beginning of an outage to its failover, if a probe can see it.
    pub(super) slowest_failover: SignedDuration,
}

impl Score {
    pub(crate) fn add(&mut self, other: Self) {
        for (violation, times) in other.violations {
            self.violations.entry(violation).or_default().extend(times);
        }
        self.runs += other.runs;
        self.false_alarms += other.false_alarms;
        self.pulls += other.pulls;
        self.needless_pulls += other.needless_pulls;
        self.test_backups += other.test_backups;
        self.longest_silence = self.longest_silence.max(other.longest_silence);
        self.longest_without_alarm = self.longest_without_alarm.max(other.longest_without_alarm);
        self.longest_counted_without_alarm = self
            .longest_counted_without_alarm
            .max(other.longest_counted_without_alarm);
        self.slowest_failover = self.slowest_failover.max(other.slowest_failover);
    }
}

impl fmt::Display for Score {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} runs, {} false alarms, {} pull requests ({} needless), {} test backups, \
             longest silent danger {:#}, longest danger without a failing run {:#} ({:#} without exceptions), \
             slowest failover {:#}",
            self.runs,
            self.false_alarms,
            self.pulls,
            self.needless_pulls,
            self.test_backups,
            self.longest_silence,
            self.longest_without_alarm,
            self.longest_counted_without_alarm,
            self.slowest_failover
        )?;
        for ((rule, problem), times) in &self.violations {
            write!(
                formatter,
                "\n{rule:?}: {problem} ({} times, first at {})",
                times.len(),
                times[0]
            )?;
        }
        Ok(())
    }
}
