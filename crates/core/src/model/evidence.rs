//! The rule for good news, which `advance`, `check`, `diagnose` and `backups --verify` share.
//!
//! A command lists one piece of [`Evidence`] for each read that its claim needs, and collects them
//! into a [`Conclusion`]. The absence of a problem is no evidence: an empty list proves nothing.

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A reason to leave out a read without raising an alarm. A report has to name it.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Trust {
    /// The run may read only Git.
    GitOnly,
    /// The run may not read the keys of the storages.
    NoKeys,
    /// leeward has no way to read the data, as for a backup on a volume.
    Unsupported,
    /// Another tool deploys the cluster.
    OtherTool,
    /// The cluster is paused, so no backup is due.
    Paused,
    /// An upload has not finished, and is not overdue.
    Uploading,
    /// No binlog has arrived lately, and the bucket has no cache that shows whether the collector runs.
    IdleDatabase,
    /// The cluster's folder is deployed several times, and the run reads one of these clusters.
    OtherInstances,
}

impl fmt::Display for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::GitOnly => "the sites and the storages (`--git-only`)",
            Self::NoKeys => "the keys and the stored data (`readSecrets` is off)",
            Self::Unsupported => "what leeward cannot read",
            Self::OtherTool => "what another tool deploys",
            Self::Paused => "the schedule of a paused cluster",
            Self::Uploading => "an upload that is not due yet",
            Self::IdleDatabase => "that the database has had no write since its last binlog",
            Self::OtherInstances => "the other clusters from the same folder",
        })
    }
}

/// The outcome of one read that a claim needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// The read has succeeded, and supports the claim.
    Read,
    Trusted(Trust),
    /// The read has failed or was skipped, for this reason.
    Missing(String),
}

impl Evidence {
    /// Returns the evidence of a read of `subject` that has succeeded if `is_read`.
    pub(crate) fn from_read(subject: &str, is_read: bool) -> Self {
        if is_read {
            Self::Read
        } else {
            Self::Missing(format!("{subject} could not be checked"))
        }
    }
}

/// The strongest claim that a command may make if it has found no problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Conclusion {
    Proven,
    /// The claim holds only if these parts are in order too.
    Trusted(BTreeSet<Trust>),
    /// The claim may be false. The value is the reason of the first missing read.
    Unknown(String),
}

impl FromIterator<Evidence> for Conclusion {
    fn from_iter<I: IntoIterator<Item = Evidence>>(evidence: I) -> Self {
        let mut has_read = false;
        let mut trusted = BTreeSet::new();
        for piece in evidence {
            match piece {
                Evidence::Read => has_read = true,
                Evidence::Trusted(trust) => {
                    trusted.insert(trust);
                }
                Evidence::Missing(reason) => return Self::Unknown(reason),
            }
        }

        if !trusted.is_empty() {
            Self::Trusted(trusted)
        } else if has_read {
            Self::Proven
        } else {
            Self::Unknown("nothing was read".to_owned())
        }
    }
}

/// Returns the phrase with which a report names what it has taken on trust.
pub(crate) fn describe_trust(trusted: &BTreeSet<Trust>) -> String {
    let parts: Vec<String> = trusted.iter().map(Trust::to_string).collect();
    format!("taken on trust: {}", parts.join(", and "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_is_only_as_good_as_its_weakest_evidence() {
        let trusted = Evidence::Trusted(Trust::NoKeys);
        let missing = Evidence::from_read("the Restores", false);
        let unknown = |reason: &str| Conclusion::Unknown(reason.to_owned());

        for (evidence, expected) in [
            (vec![], unknown("nothing was read")),
            (vec![Evidence::Read], Conclusion::Proven),
            (
                vec![Evidence::Read, trusted.clone()],
                Conclusion::Trusted([Trust::NoKeys].into()),
            ),
            (
                vec![Evidence::Read, trusted, missing],
                unknown("the Restores could not be checked"),
            ),
        ] {
            assert_eq!(Conclusion::from_iter(evidence), expected);
        }
    }
}
