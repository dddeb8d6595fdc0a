//! The report of `leeward verify`. `propose --verdict FILE` reads its JSON form as evidence that
//! backups work, which the next stage of the incident requires.

mod list;
mod saved;
mod text;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::next_step;
use crate::integrity::Restorability;
use crate::model::incident::{Action, Stage};
use crate::redact::{self, redact_lines};
use crate::suggestion::Hint;
pub use crate::verify::claim::{CheckedBackup, VerifiedCluster};
use crate::verify::{Check, Outcome, Verdict, VerdictClaim};
pub use list::{ClusterVerdict, VerdictListReport};
pub use saved::parse_verdicts;

/// The result of `leeward verify` for one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerdictReport {
    /// The id of the incident.
    pub incident: String,
    /// The kind of recovery.
    pub action: Action,
    /// The stage that was verified.
    pub stage: Stage,
    /// The cluster.
    pub cluster: VerifiedCluster,
    /// The worst outcome among the checks.
    pub verdict: Outcome,
    /// The checks in their order; those that depend on a failed or waiting one are left out.
    pub checks: Vec<Check>,
    /// The backup that was checked, if there was one.
    pub backup: Option<CheckedBackup>,
    /// Whether that backup can be restored; null if the checks did not get that far, for a backup
    /// on a volume, and from an older leeward.
    #[serde(default)]
    pub restorability: Option<Restorability>,
    /// The name of the base branch.
    pub base: String,
    /// The commit of the base.
    pub commit: String,
    /// The context and the API server.
    #[serde(rename = "live")]
    pub live_source: String,
    /// The digest of the backup locations in that base; null from an older leeward.
    #[serde(default)]
    #[serde(rename = "change")]
    pub change_digest: Option<String>,
    /// When this was read, RFC 3339, UTC.
    #[serde(rename = "at")]
    pub read_at: String,
    /// When the incident was opened, RFC 3339, UTC.
    pub opened_at: String,
    /// The next command, if anything has to be done.
    #[serde(
        flatten,
        serialize_with = "next_step::serialize",
        deserialize_with = "next_step::deserialize"
    )]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
    /// An explanation of the next command, if it needs one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_advice: Option<NextAdvice>,
}

/// The explanation of a next command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NextAdvice {
    /// Why the command is needed, or what has to be true before it can succeed.
    pub(crate) reason: String,
    /// A command for later; null if there is none.
    pub(crate) later: Option<LaterCommand>,
}

/// A command that follows the next one, or replaces it in another situation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct LaterCommand {
    /// When to run it.
    pub(crate) when: String,
    /// The command, as one line for a shell.
    pub(crate) command: Hint,
}

impl VerdictReport {
    /// Returns what this report claims, given the `file` that it was read from.
    pub fn to_claim<'a>(&'a self, file: &'a str) -> VerdictClaim<'a> {
        VerdictClaim {
            file,
            incident: &self.incident,
            opened_at: &self.opened_at,
            stage: self.stage,
            cluster: &self.cluster,
            outcome: self.verdict,
            checks: &self.checks,
            backup: self.backup.as_ref(),
            commit: &self.commit,
            change_digest: self.change_digest.as_deref(),
            read_at: &self.read_at,
        }
    }

    /// Adds the checks and redacts them, because their messages quote controllers, the operator and
    /// forges.
    #[must_use]
    pub fn with_checks(mut self, verdict: &Verdict) -> Self {
        self.verdict = verdict.outcome();
        self.checks.clone_from(&verdict.checks);
        for check in &mut self.checks {
            check.message = redact_lines(&check.message);
            check.hint = check
                .hint
                .take()
                .map(|hint| hint.redacted(redact::redact_url_credentials));
        }
        self
    }
}

#[cfg(test)]
mod tests;
