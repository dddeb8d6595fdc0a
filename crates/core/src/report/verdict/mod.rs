//! The report of `leeward verify`. `propose --verdict FILE` reads its JSON form as evidence that
//! backups work, which the next stage of the incident requires.

mod list;
mod text;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Report, StyledText, json, next_step};
use crate::failure::{Failure, refused};
use crate::integrity::Restorability;
use crate::model::incident::{Action, Stage};
use crate::model::name::parse_object_name;
use crate::redact::{self, redact_lines};
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
pub use crate::verify::claim::{CheckedBackup, VerifiedCluster};
use crate::verify::{Check, Outcome, Verdict, VerdictClaim};
pub use list::{ClusterVerdict, VerdictListReport};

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
    pub reason: String,
    /// A command for later; null if there is none.
    pub later: Option<LaterCommand>,
}

/// A command that follows the next one, or replaces it in another situation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LaterCommand {
    /// When to run it.
    pub when: String,
    /// The command, as one line for a shell.
    pub command: Hint,
}

impl VerdictReport {
    /// Returns what this report claims, given the `file` that it was read from.
    #[doc(hidden)]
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

impl Report for VerdictReport {
    const KIND: &'static str = "Verdict";

    fn heading(&self) -> String {
        format!(
            "{}: incident {}, stage {}",
            self.verdict.as_str(),
            self.incident,
            self.stage.as_str()
        )
    }

    fn subject(&self) -> Option<String> {
        let cluster = self.cluster.qualified_name();
        Some(format!("{cluster}, {}", self.live_source))
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, with_details)
    }
}

/// The fields that every saved report has.
#[derive(Deserialize)]
struct DocumentHeader {
    version: u32,
    kind: String,
}

/// Parses the saved verdict of one cluster.
///
/// # Errors
/// Refuses another kind or version of report. Also refuses an invalid backup name or time, because
/// both are written to Git.
pub fn parse_verdict(text: &str) -> Result<VerdictReport, Failure> {
    let report = parse_document(text)?;
    validate(&report)?;
    Ok(report)
}

/// Parses a saved `Verdict` or `VerdictList`, and returns the verdict of each cluster that has one.
///
/// # Errors
/// Refuses what [`parse_verdict`] refuses, and a list without any verdict.
pub fn parse_verdicts(text: &str) -> Result<Vec<VerdictReport>, Failure> {
    if parse_json::<DocumentHeader>(text)?.kind != VerdictListReport::KIND {
        return Ok(vec![parse_verdict(text)?]);
    }

    let list: VerdictListReport = parse_document(text)?;
    let rows = list.clusters.into_iter();
    let reports: Vec<VerdictReport> = rows.filter_map(|row| row.report).collect();
    if reports.is_empty() {
        return Err(refused("none of its clusters was verified").hint(source_command()));
    }

    reports.iter().try_for_each(validate)?;
    Ok(reports)
}

fn source_command() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Verify).flag(Flag::VERDICT_OUT, placeholder("FILE"))
}

fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T, Failure> {
    serde_json::from_str(text)
        .map_err(|error| refused(format!("it is no verdict: {error}")).hint(source_command()))
}

fn parse_document<T: Report + DeserializeOwned>(text: &str) -> Result<T, Failure> {
    let DocumentHeader { version, kind } = parse_json(text)?;
    if kind != T::KIND || version != json::VERSION {
        let message = format!(
            "it is `{}` of version `{version}`, not `{}` of version `{}`",
            kind.escape_debug(),
            T::KIND,
            json::VERSION
        );
        return Err(refused(message).hint(source_command()));
    }

    parse_json(text)
}

fn validate(report: &VerdictReport) -> Result<(), Failure> {
    let check_time = |field: &str, text: &str| {
        text.parse::<Timestamp>().map_err(|_| {
            let text = text.escape_debug();
            refused(format!("`{field}` `{text}` is not an RFC 3339 time")).hint(source_command())
        })
    };
    check_time("at", &report.read_at)?;

    if let Some(backup) = &report.backup {
        parse_object_name("`backup/name`", &backup.name)
            .map_err(|refusal| refusal.hint(source_command()))?;
        if let Some(completed) = &backup.completed {
            check_time("backup/completed", completed)?;
        }
    }

    Ok(())
}

#[cfg(test)]
mod tests;
