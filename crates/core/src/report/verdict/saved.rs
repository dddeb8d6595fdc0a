//! Parses and validates the verdicts that `verify` has saved as JSON.

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{VerdictListReport, VerdictReport};
use crate::failure::{Failure, refused};
use crate::model::name::parse_object_name;
use crate::report::{Report, json};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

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
pub(crate) fn parse_verdict(text: &str) -> Result<VerdictReport, Failure> {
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
