//! What a saved verdict claims about a cluster. The file is untrusted, and may be outdated.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{BlockingCheck, Check, CheckName, Outcome, find_blocking_check};
use crate::model::incident::Stage;
use crate::redact::sanitize_line;

/// The parts of a saved report of `verify` that can prove a backup.
pub struct VerdictClaim<'a> {
    /// The name of the file, for messages.
    pub file: &'a str,
    /// The id of the incident.
    pub incident: &'a str,
    /// When the incident was opened, in RFC 3339.
    pub opened_at: &'a str,
    pub stage: Stage,
    pub cluster: &'a VerifiedCluster,
    /// The overall result.
    pub outcome: Outcome,
    pub checks: &'a [Check],
    pub backup: Option<&'a CheckedBackup>,
    /// The commit of the base that was verified.
    pub commit: &'a str,
    /// The digest of the overlay at that commit. Older releases did not record it.
    pub change_digest: Option<&'a str>,
    /// When the cluster was read, in RFC 3339.
    pub read_at: &'a str,
}

impl VerdictClaim<'_> {
    /// Rejects a verdict in which a required check did not pass, or whose overall result contradicts
    /// its checks.
    pub(super) fn find_check_problem(&self) -> Option<String> {
        let checks: Vec<(CheckName, Outcome)> = self
            .checks
            .iter()
            .map(|check| (check.name, check.outcome))
            .collect();
        let check_message = |name: CheckName| {
            let check = self
                .checks
                .iter()
                .find(|check| check.name == name && check.outcome != Outcome::Passed);
            check.map_or_default(|check| sanitize_line(&check.message))
        };

        match find_blocking_check(&checks) {
            Some(BlockingCheck::Missing(name)) => {
                Some(format!("does not have check `{}`", name.as_str()))
            }
            Some(BlockingCheck::NotPassed(name, outcome)) => {
                let check = name.as_str();
                let message = check_message(name);
                Some(match outcome {
                    Outcome::Failed => format!("says that check `{check}` failed: {message}"),
                    Outcome::Waiting => {
                        format!("says that check `{check}` was still waiting: {message}")
                    }
                    Outcome::CannotTell | Outcome::Passed => {
                        format!("could not tell check `{check}`: {message}")
                    }
                })
            }
            None => {
                let worst = checks.iter().map(|(_, outcome)| *outcome).max()?;
                let overall = self.outcome;
                (overall != worst).then(|| {
                    format!(
                        "says `{}`, but its checks say `{}`",
                        overall.as_str(),
                        worst.as_str()
                    )
                })
            }
        }
    }
}

/// What happened to an overlay's storages and keys since the commit of a verdict.
pub enum OverlayHistory {
    Unchanged,
    Changed {
        commit: String,
    },
    /// The verdict has no digest, and the repository lacks its commit.
    UnknownCommit {
        commit: String,
    },
    /// The verdict has no digest, and its commit is no ancestor of the base.
    NotInBase {
        commit: String,
        base: String,
    },
}

impl OverlayHistory {
    /// Rejects a verdict unless the overlay is known to be unchanged.
    pub(super) fn find_mismatch(&self) -> Option<String> {
        match self {
            Self::Unchanged => None,
            Self::Changed { commit } => Some(format!(
                "is for commit `{commit}`: the storages or their keys changed since then"
            )),
            Self::UnknownCommit { commit } => Some(format!(
                "is for commit `{commit}`, which this repository does not have"
            )),
            Self::NotInBase { commit, base } => Some(format!(
                "is for commit `{commit}`, which is not in `{base}`"
            )),
        }
    }
}

/// The cluster of a verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ClusterLine")]
pub struct VerifiedCluster {
    /// The root that deploys it.
    pub root: String,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

impl VerifiedCluster {
    /// Returns `ROOT:NAMESPACE/NAME`.
    pub fn qualified_name(&self) -> String {
        let root = if self.root.is_empty() {
            "."
        } else {
            &self.root
        };
        format!("{root}:{}/{}", self.namespace, self.name)
    }
}

/// The backup that was checked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BackupLine")]
pub struct CheckedBackup {
    /// The Backup object.
    pub name: String,
    /// The storage that it writes to.
    pub storage: String,
    /// `status.state`: `Succeeded`, `Failed`, `Running`, `Starting`, `Suspended`, `new`.
    pub state: String,
    /// Its location, such as `s3://bucket/prefix/name`; empty until it is known.
    pub destination: String,
    /// When it ended, RFC 3339; null until then.
    pub completed: Option<String>,
}

impl CheckedBackup {
    pub fn completed_at(&self) -> Option<Timestamp> {
        self.completed.as_ref()?.parse().ok()
    }
}
