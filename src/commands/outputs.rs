//! What the steps of a pipeline tell each other and the page of the run: names with values, a summary, annotations, in the
//! files that the pipeline names. Must never let a value end itself and begin another name or another command.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;

use anyhow::Context as _;

use super::Answer;
use crate::cli::PipelineArgs;
use crate::failure::{hint_of, kind_of};
use crate::model::finding::{Finding, Level};
use crate::report;
use crate::workflow::errors::causes;

/// What a run came to, for a pipeline.
#[derive(Debug, Clone, Default)]
pub(super) struct StepOutputs {
    /// Names and values; a value that is not known is empty.
    pub(super) values: Vec<(&'static str, String)>,
    /// Markdown for the page of the run.
    pub(super) summary: Option<String>,
    /// What the run found.
    pub(super) findings: Vec<Finding>,
    /// What exit code 1 means, where it means something else than differences.
    pub(super) found: Option<&'static str>,
}

/// What a run came to: its answer, and what a pipeline is told.
pub(super) type Ended = anyhow::Result<(Answer, StepOutputs)>;

/// Writes what a run came to where the pipeline reads it, and returns the answer.
///
/// # Errors
/// Fails as the run did, and where a file cannot be written.
pub(super) fn written(args: &PipelineArgs, names: &[&'static str], ended: Ended) -> anyhow::Result<Answer> {
    let result = write(args, names, &ended);
    let (answer, _) = ended?;
    result?;
    Ok(answer)
}

/// Writes the files.
fn write(args: &PipelineArgs, names: &[&'static str], ended: &Ended) -> anyhow::Result<()> {
    let (code, told) = match ended {
        Ok((answer, told)) => (answer.code, told.clone()),
        Err(error) => (kind_of(error).exit_code(), StepOutputs::default()),
    };
    let value = |name: &&'static str| {
        let known = told.values.iter().find(|(known, _)| known == name);
        (*name, known.map(|(_, value)| one_line(value)).unwrap_or_default())
    };
    let values = names.iter().map(value).chain([("exit-meaning", meaning(code, &told).to_owned())]);
    let values: Vec<(&str, String)> = values.collect();
    if let Some(path) = &args.github_output {
        append(path, &lines(&values, &delimiter()?))?;
    }
    if let Some(path) = &args.dotenv {
        append(path, &dotenv(&values))?;
    }
    if let (Some(path), Some(summary)) = (&args.github_step_summary, &told.summary) {
        append(path, summary)?;
    }
    if let Some(path) = &args.annotations {
        append(path, &annotations(ended))?;
    }
    Ok(())
}

/// Returns the word for an exit code.
fn meaning(code: u8, told: &StepOutputs) -> &'static str {
    match code {
        0 => "done",
        1 => told.found.unwrap_or("differences"),
        2 => "usage",
        3 => "refused",
        _ => "outside",
    }
}

/// Returns names and values as GitHub reads them.
fn lines(values: &[(&str, String)], delimiter: &str) -> String {
    let line = |(name, value): &(&str, String)| format!("{name}<<{delimiter}\n{value}\n{delimiter}\n");
    values.iter().map(line).collect()
}

/// Returns names and values as GitLab reads them: `PROPOSAL_` before them, since jobs that follow must not take them for
/// flags of leeward.
fn dotenv(values: &[(&str, String)]) -> String {
    let name = |name: &str| name.to_ascii_uppercase().replace('-', "_");
    let line = |(key, value): &(&str, String)| format!("PROPOSAL_{}={value}\n", name(key));
    values.iter().map(line).collect()
}

/// Returns the commands that annotate the page of the run.
fn annotations(ended: &Ended) -> String {
    let (findings, notes, failure) = match ended {
        Ok((answer, told)) => {
            let failure = answer.failure.as_ref().map(|failure| (failure.fact.clone(), failure.hint.clone()));
            (told.findings.clone(), answer.notes.clone(), failure)
        }
        Err(error) => (Vec::new(), Vec::new(), Some((causes(error).join(": "), hint_of(error).cloned()))),
    };
    let mut all: Vec<String> = Vec::new();
    if let Some((fact, hint)) = failure {
        all.push(annotation("error", "leeward", &fact, hint.map(|hint| hint.to_string()).as_deref()));
    }
    for finding in &findings {
        let weight = match finding.level {
            Level::Refuse => "error",
            Level::Warn => "warning",
            Level::Note => continue,
        };
        all.push(annotation(weight, finding.id, &finding.fact, finding.hint_text().as_deref()));
    }
    all.extend(notes.iter().map(|note| annotation("notice", "leeward", note, None)));
    let mut said = BTreeSet::new();
    all.retain(|line| said.insert(line.clone()));
    all.concat()
}

fn annotation(weight: &str, title: &str, fact: &str, hint: Option<&str>) -> String {
    let hint = hint.map(|hint| format!("\nhint: {}", report::escaped(hint))).unwrap_or_default();
    let text = data(&format!("{}{hint}", report::escaped(fact)));
    format!("::{weight} title={}::{text}\n", data(title).replace(':', "%3A").replace(',', "%2C"))
}

/// Returns a text as the data of a command of the runner.
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Returns a value without what would end it.
fn one_line(value: &str) -> String {
    value.replace(char::is_control, " ")
}

/// Returns a word that no value can hold by chance.
fn delimiter() -> anyhow::Result<String> {
    let one = getrandom::u64();
    let other = getrandom::u64();
    let fault = |error| anyhow::anyhow!("failed to generate random bytes: {error}");
    Ok(format!("leeward-{:016x}{:016x}", one.map_err(fault)?, other.map_err(fault)?))
}

/// Adds a text to a file.
fn append(path: &Path, text: &str) -> anyhow::Result<()> {
    let context = || format!("failed to write to `{}`", path.display());
    let mut file = std::fs::OpenOptions::new().append(true).create(true).open(path).with_context(context)?;
    file.write_all(text.as_bytes()).with_context(context)
}

#[cfg(test)]
mod tests;
