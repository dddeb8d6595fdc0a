//! The reasons why the operator cannot replay binlogs that are all there, and their remedies.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The reason why the cluster's version cannot replay the binlogs after a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayObstacle {
    /// Operator 1.20 skips the replay if `crVersion` is 1.17 or older.
    ReplaySkipped,
    /// The recoverer also selects binlogs that an earlier restore has discarded.
    DiscardedTransactions,
    /// The backup has no transaction with the cluster's UUID.
    NoOwnTransaction,
    /// The backup does not record the cluster's UUID.
    NoClusterUuid,
    /// The recoverer skips or reorders binlogs with tagged GTIDs.
    TaggedTransactions,
}

impl ReplayObstacle {
    /// Returns the change that the cluster needs, or `None` if a new full backup is the remedy.
    pub(crate) fn required_upgrade(self) -> Option<&'static str> {
        match self {
            Self::ReplaySkipped => Some("raise `spec.crVersion` to 1.18.0 or newer"),
            Self::DiscardedTransactions => {
                Some("raise the operator and `spec.crVersion` to 1.20.0 or newer")
            }
            Self::NoOwnTransaction | Self::NoClusterUuid | Self::TaggedTransactions => None,
        }
    }

    fn cause(self) -> &'static str {
        match self {
            Self::ReplaySkipped => {
                "operator 1.20 ignores `pitr` for a crVersion of 1.17 or older, and still reports success"
            }
            Self::DiscardedTransactions => {
                "a crVersion below 1.20 can also replay transactions that an earlier restore discarded"
            }
            Self::NoOwnTransaction => {
                "the backup has no transaction with the cluster's UUID, which a crVersion below 1.19 needs"
            }
            Self::NoClusterUuid => {
                "the backup has neither `sst_info` nor `.meta.json`, one of which crVersion 1.20 needs"
            }
            Self::TaggedTransactions => {
                "crVersion 1.20 skips or reorders the binlogs with tagged GTIDs"
            }
        }
    }
}

impl fmt::Display for ReplayObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.required_upgrade() {
            Some(upgrade) => write!(f, "{}; {upgrade}", self.cause()),
            None => f.write_str(self.cause()),
        }
    }
}
