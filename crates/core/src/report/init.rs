//! The report of `leeward init`: the clusters that it found, the files that it wrote, and the steps
//! that remain.

use serde::Serialize;

use super::finding::{FindingReport, WHOLE_RUN};
use super::phrases::pluralize;
use super::writer::TextWriter;
use super::{Report, StyledText};
use crate::model::config::ForgeName;
use crate::setup::{ContextChoice, ContextSource, FoundSource};
use crate::source_proof::Provenance;
use crate::suggestion::Hint;

/// The most clusters that are listed without `--details`.
const MAX_CLUSTERS: usize = 20;

/// The result of setting up a repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct InitReport {
    /// The type of the forge; null if it is not known.
    pub forge: Option<ForgeName>,
    pub clusters: Vec<ContextChoice>,
    /// The files and folders that may deploy a cluster.
    pub sources: Vec<SourceReport>,
    pub files: Vec<InitFile>,
    pub findings: Vec<FindingReport>,
    /// The secrets and service accounts that the written files need.
    pub requirements: Vec<Requirement>,
    /// The remaining steps, in order.
    pub steps: Vec<SetupStep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SourceReport {
    pub(crate) path: String,
    /// `ROOT:NAMESPACE/NAME`; null if leeward does not know the name, or cannot change the source.
    pub(crate) cluster: Option<String>,
    pub(crate) state: SourceState,
    pub(crate) evidence: String,
}

/// Ordered by how much attention a source needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SourceState {
    Contradicted,
    Assumed,
    /// Only a person can change the source.
    Manual,
    Proven,
}

impl SourceReport {
    pub fn new(source: &FoundSource) -> Self {
        Self {
            path: source.path.to_string(),
            cluster: source.cluster().map(ToString::to_string),
            state: match source.provenance() {
                Some(Provenance::Proven { .. }) => SourceState::Proven,
                Some(Provenance::Assumed(_)) => SourceState::Assumed,
                Some(Provenance::Contradicted(_)) => SourceState::Contradicted,
                None => SourceState::Manual,
            },
            evidence: match source.hint() {
                Some(hint) => format!("{}; {hint}", source.evidence()),
                None => source.evidence().to_owned(),
            },
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct InitFile {
    pub path: String,
    pub outcome: FileOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileOutcome {
    Written,
    /// The file existed, and was left as it is.
    Kept,
}

/// A secret or a service account that has to exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Requirement {
    pub kind: RequirementKind,
    pub name: String,
    pub description: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequirementKind {
    Secret,
    ServiceAccount,
}

/// Something that the user still has to do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SetupStep {
    pub description: String,
    pub commands: Vec<Hint>,
}

impl Report for InitReport {
    const KIND: &'static str = "Init";

    fn heading(&self) -> String {
        if self.clusters.is_empty() {
            return format!(
                "Found {} of a cluster",
                pluralize(self.sources.len(), "possible source", "possible sources")
            );
        }
        let clusters = pluralize(self.clusters.len(), "cluster", "clusters");
        format!("Found {clusters}")
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        writer.sentence(&self.heading());
        let limit = if with_details {
            usize::MAX
        } else {
            MAX_CLUSTERS
        };
        if !self.clusters.is_empty() {
            self.write_clusters(&mut writer, limit);
            writer.line("");
        }
        self.write_sources(&mut writer, limit);

        writer.line("");
        for (label, outcome) in [("wrote", FileOutcome::Written), ("kept", FileOutcome::Kept)] {
            let files = self.files.iter().filter(|file| file.outcome == outcome);
            writer.unwrapped_rows(label, files.map(|file| &file.path));
        }
        if with_details {
            writer.findings(self.findings.iter().cloned());
        } else {
            let findings = self.findings.iter().cloned();
            writer.important_findings(0, findings.map(|finding| (WHOLE_RUN, finding)));
        }

        self.write_requirements(&mut writer);
        self.write_steps(&mut writer);
        writer.finish()
    }
}

impl InitReport {
    fn write_sources(&self, writer: &mut TextWriter, limit: usize) {
        let mut rows: Vec<(SourceState, &String)> = self
            .sources
            .iter()
            .map(|source| (source.state, &source.evidence))
            .collect();
        rows.sort_by_key(|(state, _)| *state);
        rows.dedup();

        for (state, evidence) in rows.iter().take(limit) {
            let label = match state {
                SourceState::Contradicted => "problem",
                SourceState::Assumed => "assumed",
                SourceState::Manual => "manual",
                SourceState::Proven => "proven",
            };
            writer.rows(label, [evidence]);
        }
        writer.omitted_lines(rows.len().saturating_sub(limit));
    }

    fn write_clusters(&self, writer: &mut TextWriter, limit: usize) {
        let to_row = |choice: &ContextChoice| {
            let evidence = match choice.source {
                ContextSource::Configured => "from leeward.yaml",
                ContextSource::Live => "it runs there",
                ContextSource::Name => "guessed from the folder's name",
                ContextSource::Unknown => "not known",
            };
            let context = choice.context.as_deref().unwrap_or("?");
            vec![
                format!("  {}", choice.cluster),
                context.to_owned(),
                evidence.to_owned(),
            ]
        };

        let rows = self.clusters.iter().take(limit).map(to_row);
        writer.table(&["  CLUSTER", "CONTEXT", ""], rows);
        writer.omitted_lines(self.clusters.len().saturating_sub(limit));
    }

    fn write_requirements(&self, writer: &mut TextWriter) {
        if self.requirements.is_empty() {
            return;
        }

        writer.line("");
        writer.line("These files need:");
        for requirement in &self.requirements {
            let label = match requirement.kind {
                RequirementKind::Secret => "secret",
                RequirementKind::ServiceAccount => "account",
            };
            let Requirement {
                name, description, ..
            } = requirement;
            writer.rows(label, [format!("{name}: {description}")]);
        }
    }

    fn write_steps(&self, writer: &mut TextWriter) {
        writer.line("");
        writer.line("Next:");
        for (index, step) in self.steps.iter().enumerate() {
            writer.numbered_item(index + 1, &step.description);
            for command in &step.commands {
                writer.line(&format!("       {command}"));
            }
        }
    }
}
