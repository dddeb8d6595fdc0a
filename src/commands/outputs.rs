//! Passes a command's results to a CI pipeline: step outputs, a job summary and annotations for
//! GitHub Actions, and a dotenv report for GitLab CI.
//!
//! Values can come from the repository or the cluster, so they are escaped to prevent injected
//! variables and commands.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::errors::error_messages;
use leeward_adapters::system::atomic_file;
use leeward_core::failure::{hint_of, kind_of};
use leeward_core::model::finding::{Finding, Level};
use leeward_core::report;
use leeward_core::report::FindingReport;

use super::CommandOutput;
use crate::cli::PipelineArgs;

/// The results that a command passes to the pipeline.
#[derive(Debug, Clone, Default)]
pub(super) struct StepOutputs {
    /// The outputs by name. If a name appears twice, the first value is used.
    pub(super) values: Vec<(&'static str, String)>,
    /// Markdown for the job summary.
    pub(super) summary: Option<String>,
    /// Warnings and errors among these become annotations.
    pub(super) findings: Vec<Finding>,
    /// The `exit-meaning` output for exit code 1. The default is `differences`.
    pub(super) exit_1_meaning: Option<&'static str>,
}

pub(super) type StepResult = anyhow::Result<(CommandOutput, StepOutputs)>;

/// Writes the pipeline's files, even if the command failed. Exactly the outputs in `names` are
/// written, and `exit-meaning`. One that the command did not set is empty.
///
/// # Errors
/// Returns the command's error, or else the error from writing a file.
pub(super) fn finish_step(
    args: &PipelineArgs,
    names: &[&'static str],
    result: StepResult,
) -> anyhow::Result<CommandOutput> {
    let write_result = write_files(args, names, &result);
    let (output, _) = result?;
    write_result?;
    Ok(output)
}

fn write_files(
    args: &PipelineArgs,
    names: &[&'static str],
    result: &StepResult,
) -> anyhow::Result<()> {
    let (exit_code, outputs) = match result {
        Ok((output, outputs)) => (output.exit_code, outputs.clone()),
        Err(error) => (kind_of(error).exit_code(), StepOutputs::default()),
    };
    let mut values = Vec::new();
    for name in names {
        let entry = outputs.values.iter().find(|(set_name, _)| set_name == name);
        values.push((*name, entry.map_or_default(|(_, value)| one_line(value))));
    }

    values.push(("exit-meaning", exit_meaning(exit_code, &outputs).to_owned()));
    if let Some(path) = &args.github_output {
        append(path, &format_github_outputs(&values, &random_delimiter()?))?;
    }
    if let Some(path) = &args.dotenv {
        append(path, &format_dotenv(&values))?;
    }
    if let (Some(path), Some(summary)) = (&args.github_step_summary, &outputs.summary) {
        append(path, summary)?;
    }
    if let Some(path) = &args.annotations {
        append(path, &format_annotations(result))?;
    }

    Ok(())
}

/// Names an exit code for later steps. `outside` means that an external system failed.
fn exit_meaning(exit_code: u8, outputs: &StepOutputs) -> &'static str {
    match exit_code {
        0 => "done",
        1 => outputs.exit_1_meaning.unwrap_or("differences"),
        2 => "usage",
        3 => "refused",
        _ => "outside",
    }
}

/// Formats the step outputs in GitHub's syntax for multiline values, which is like a here-document.
fn format_github_outputs(values: &[(&str, String)], delimiter: &str) -> String {
    let line =
        |(name, value): &(&str, String)| format!("{name}<<{delimiter}\n{value}\n{delimiter}\n");
    values.iter().map(line).collect()
}

/// Formats the outputs as variables with the prefix `PROPOSAL_`. With `LEEWARD_`, later jobs would
/// read them as flags.
fn format_dotenv(values: &[(&str, String)]) -> String {
    let line = |(name, value): &(&str, String)| {
        let variable = name.to_ascii_uppercase().replace('-', "_");
        format!("PROPOSAL_{variable}={value}\n")
    };
    values.iter().map(line).collect()
}

/// Returns the GitHub Actions workflow commands for errors, warnings and notes, without duplicates.
fn format_annotations(result: &StepResult) -> String {
    let (output, outputs) = match result {
        Ok(success) => success,
        Err(error) => {
            let message = error_messages(error).join(": ");
            let hint = hint_of(error).map(ToString::to_string);
            return format_annotation("error", "leeward", &message, hint.as_deref());
        }
    };

    let mut commands: Vec<String> = Vec::new();
    if let Some(failure) = &output.failure {
        commands.push(format_annotation(
            "error",
            "leeward",
            &failure.message,
            failure.hint_text().as_deref(),
        ));
    }

    for finding in &outputs.findings {
        let severity = match finding.level {
            Level::Refuse => "error",
            Level::Warn if FindingReport::new(finding).is_intended_effect() => "notice",
            Level::Warn => "warning",
            Level::Note => continue,
        };
        commands.push(format_annotation(
            severity,
            finding.id,
            &finding.message,
            finding.hint_text().as_deref(),
        ));
    }

    commands.extend(
        output
            .notes
            .iter()
            .map(|note| format_annotation("notice", "leeward", note, None)),
    );
    let mut seen = BTreeSet::new();
    commands.retain(|line| seen.insert(line.clone()));

    commands.concat()
}

fn format_annotation(severity: &str, title: &str, message: &str, hint: Option<&str>) -> String {
    let hint = hint.map_or_default(|hint| format!("\nhint: {}", report::escaped(hint)));
    let text = escape_command_data(&format!("{}{hint}", report::escaped(message)));
    format!(
        "::{severity} title={}::{text}\n",
        escape_command_data(title)
            .replace(':', "%3A")
            .replace(',', "%2C")
    )
}

/// Applies the escapes that GitHub Actions defines for workflow commands.
fn escape_command_data(text: &str) -> String {
    text.replace('%', "%25")
        .replace('\r', "%0D")
        .replace('\n', "%0A")
}

/// Replaces line breaks and other control characters with spaces.
fn one_line(value: &str) -> String {
    value.replace(char::is_control, " ")
}

/// Returns a delimiter that a value cannot guess or contain by chance.
fn random_delimiter() -> anyhow::Result<String> {
    let random = || {
        getrandom::u64()
            .map_err(|error| anyhow::anyhow!("failed to generate random bytes: {error}"))
    };
    Ok(format!("leeward-{:016x}{:016x}", random()?, random()?))
}

fn append(path: &Path, text: &str) -> anyhow::Result<()> {
    atomic_file::append(path, text)
        .with_context(|| format!("failed to write to `{}`", path.display()))
}

#[cfg(test)]
mod tests;
