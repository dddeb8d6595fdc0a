//! The answer to the question whether binlogs continue a backup without a gap.

use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ReplayObstacle, Unchecked};

/// Whether the binlogs in one location continue a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Continuity {
    /// No transaction is missing between the backup and the newest binlog.
    Continuous(Replay),
    /// Transactions are missing. A restore to a later time silently lacks them.
    Gap {
        /// The transactions before the first gap.
        #[serde(flatten)]
        replay: Replay,
        /// The gaps, oldest first.
        gaps: Vec<Gap>,
    },
    /// The newest binlogs belong to another timeline, so they do not apply to this backup.
    Superseded {
        /// The later transactions of the backup's own timeline.
        #[serde(flatten)]
        replay: Replay,
        /// When the first binlog of the other timeline begins.
        since: Timestamp,
    },
    /// No binlog reaches the backup yet.
    Pending,
    /// The GTID sets were not compared.
    NotChecked(Unchecked),
    /// The cluster's version cannot replay the binlogs after this backup.
    Unusable {
        /// The reason.
        cause: ReplayObstacle,
        /// The reason for people, with the remedy unless that is a new full backup.
        #[serde(rename = "fact")]
        message: String,
    },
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
    /// Present if not even the binlogs before a gap or another timeline can be promised: the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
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

impl Gap {
    /// Returns the part of the gap that remains after a replay from another location.
    pub(super) fn after(&self, replay: &Replay) -> Option<Self> {
        let last_number = |gtids: &str| gtids.rsplit([':', '-']).next()?.parse::<u64>().ok();
        let (timeline, _) = self.gtids.rsplit_once(':')?;
        let last = last_number(&self.gtids)?;
        // Use the last replayed transaction only if it has the same source as the gap. Each GTID
        // tag has its own numbers, so a tagged transaction says nothing about untagged ones.
        let replayed = replay
            .last_transaction
            .as_deref()
            .filter(|gtid| {
                gtid.rsplit_once(':')
                    .is_some_and(|(source, _)| source == timeline)
            })
            .and_then(last_number);

        match replayed.map(|replayed| (replayed + 1, last.saturating_sub(replayed))) {
            Some((_, 0)) => None,
            Some((first, transactions)) if transactions < self.transactions => Some(Self {
                gtids: format!("{timeline}:{first}-{last}"),
                transactions,
                from: replay.until,
                to: self.to,
            }),
            _ => Some(self.clone()),
        }
    }
}

impl Continuity {
    pub fn unusable(cause: ReplayObstacle) -> Self {
        Self::Unusable {
            cause,
            message: cause.to_string(),
        }
    }

    /// Returns the transactions that follow the backup without a gap. Returns `None` if the binlogs
    /// are unusable, were not checked or do not reach the backup yet.
    pub fn replay(&self) -> Option<&Replay> {
        match self {
            Self::Continuous(replay)
            | Self::Gap { replay, .. }
            | Self::Superseded { replay, .. } => Some(replay),
            Self::Pending | Self::NotChecked(_) | Self::Unusable { .. } => None,
        }
    }

    /// Returns the gaps, oldest first.
    pub fn gaps(&self) -> &[Gap] {
        match self {
            Self::Gap { gaps, .. } => gaps,
            _ => &[],
        }
    }

    /// Returns whether these binlogs can never bring the backup up to the present.
    pub fn is_broken(&self) -> bool {
        match self {
            Self::Gap { .. } | Self::Superseded { .. } => true,
            Self::Unusable { cause, .. } => cause.required_upgrade().is_none(),
            Self::Continuous(_) | Self::Pending | Self::NotChecked(_) => false,
        }
    }

    /// Returns the change to the cluster without which no backup can use these binlogs.
    pub fn required_upgrade(&self) -> Option<&'static str> {
        match self {
            Self::Unusable { cause, .. } => cause.required_upgrade(),
            _ => None,
        }
    }

    /// Returns this result without its claim that transactions can be replayed. The result is
    /// normally `reason`. A gap, another timeline, an existing obstacle and a failed read keep
    /// their state, so that the need for a new backup or the failure stays visible.
    #[must_use]
    pub fn without_replay(self, reason: Self) -> Self {
        let earlier_obstacle = self.replay().and_then(|replay| replay.obstacle.clone());
        let replay = Replay {
            obstacle: earlier_obstacle.or_else(|| Some(format!("the earlier binlogs {reason}"))),
            ..Replay::default()
        };
        match self {
            Self::Superseded { ref replay, .. } if replay.until.is_none() => self,
            Self::Gap { gaps, .. } => Self::Gap { replay, gaps },
            Self::Superseded { since, .. } => Self::Superseded { replay, since },
            Self::Unusable { .. } => self,
            Self::NotChecked(ref unchecked) if unchecked.reason.is_failure() => self,
            Self::Continuous(_) | Self::Pending | Self::NotChecked(_) => reason,
        }
    }
}

/// Formats the result as a phrase that follows "the binlogs".
impl fmt::Display for Continuity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Continuous(replay) if replay.transactions == 0 => {
                f.write_str("reach the backup, and have no later transaction yet")
            }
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
            Self::Unusable { cause, .. } => write!(f, "cannot be replayed: {cause}"),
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
