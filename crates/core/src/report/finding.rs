//! Findings in reports, and their text form. A finding is a refusal, a warning or a note. Its
//! subject is the cluster or object that it is about.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::phrases::abbreviate_list;
use super::writer::{INDENT, Label, REFUSED, TextWriter, WARNING};
use crate::model::finding::{Finding, Level, ids};
use crate::suggestion::Hint;

/// A finding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FindingLine")]
pub struct FindingReport {
    /// Stable id.
    pub id: String,
    /// `refuse`, `warn` or `note`.
    pub level: String,
    /// The message.
    #[serde(rename = "fact")]
    pub message: String,
    /// The suggested fix.
    pub hint: Option<Hint>,
}

/// If more warnings than this share an id, the short output shows only a sample.
const MAX_WARNINGS_PER_ID: usize = 6;
const SAMPLE_SIZE: usize = 2;
/// The most commands after the first that the short output shows for one finding.
const MAX_OTHER_COMMANDS: usize = 2;
/// These warnings are never sampled, because each may name a cluster without working backups.
const ALWAYS_LISTED: [&str; 3] = [
    ids::CLUSTER_LEFT_OUT,
    ids::KUSTOMIZATION_UNREADABLE,
    ids::ROOT_UNBUILDABLE,
];
/// These describe what a stage is meant to do.
const INTENDED_EFFECTS: [&str; 3] = [
    ids::INCIDENT_ENDS_TOO,
    ids::RETENTION_CONTINUES,
    ids::RETENTION_FROZEN,
];
/// The level of a failed read. It appears only in text output.
const UNREAD: &str = "unread";
/// The subject of a finding that belongs to no single cluster or object.
pub(super) const WHOLE_RUN: &str = "";

impl FindingReport {
    pub(super) fn read_error(message: &str, hint: Option<&Hint>) -> Self {
        Self {
            id: String::new(),
            level: UNREAD.to_owned(),
            message: message.to_owned(),
            hint: hint.cloned(),
        }
    }

    pub fn new(finding: &Finding) -> Self {
        let Finding {
            id,
            level,
            message,
            hint,
        } = finding.clone();

        Self {
            id: id.to_owned(),
            level: level.as_str().to_owned(),
            message,
            hint,
        }
    }

    /// Returns the parsed `level`, or `None` for a failed read.
    pub(super) fn severity(&self) -> Option<Level> {
        [Level::Refuse, Level::Warn, Level::Note]
            .into_iter()
            .find(|level| level.as_str() == self.level)
    }

    /// Returns whether the approver should read the finding, but has nothing to do about it.
    pub fn is_intended_effect(&self) -> bool {
        INTENDED_EFFECTS.contains(&self.id.as_str()) && self.hint.is_none()
    }

    fn label(&self) -> Label {
        match self.severity() {
            Some(Level::Refuse) => REFUSED,
            Some(Level::Warn) if self.is_intended_effect() => "effect".into(),
            Some(Level::Warn) => WARNING,
            Some(Level::Note) => "note".into(),
            None => "unchecked".into(),
        }
    }

    /// Returns the sort key that puts refusals first and warnings second.
    fn rank(&self) -> Level {
        self.severity().unwrap_or(Level::Note)
    }
}

/// A finding with the names of all clusters or objects that have it.
struct SharedFinding<'a> {
    finding: FindingReport,
    subjects: Vec<&'a str>,
    /// The commands that differ from the hint of `finding`, such as those for other sites.
    other_commands: BTreeSet<Hint>,
}

impl SharedFinding<'_> {
    /// Appends the subjects to the message: their names, or `(all)` if each of the report's
    /// `subject_count` subjects has the finding. A report's only subject is not named.
    fn to_report(&self, subject_count: usize) -> FindingReport {
        let mut line = self.finding.clone();
        if self.subjects.len() == subject_count {
            if subject_count > 1 {
                line.message.push_str(" (all)");
            }
        } else if !self.subjects.is_empty() {
            line.message = format!("{} ({})", line.message, abbreviate_list(&self.subjects));
        }

        line
    }
}

impl TextWriter {
    /// Writes each finding with its level and its hint.
    pub(super) fn findings(&mut self, findings: impl IntoIterator<Item = FindingReport>) {
        for finding in findings {
            let separator = if finding.id.is_empty() { "" } else { ": " };

            self.repeat_label();
            self.rows(
                finding.label(),
                [format!("{}{separator}{}", finding.id, finding.message)],
            );
            self.hint(INDENT, finding.hint.as_ref());
        }
    }

    fn other_commands(&mut self, commands: &BTreeSet<Hint>) {
        for command in commands.iter().take(MAX_OTHER_COMMANDS) {
            self.hint(INDENT, Some(command));
        }
        if commands.len() > MAX_OTHER_COMMANDS {
            let count = commands.len() - MAX_OTHER_COMMANDS;
            self.hint(
                INDENT,
                Some(&format!("… and {count} more: --details").into()),
            );
        }
    }

    /// Writes all findings except notes, and merges equal ones.
    ///
    /// Each finding comes with the name of its cluster or object, or with [`WHOLE_RUN`].
    /// `subject_count` is the number of clusters or objects in the report.
    pub(super) fn important_findings<'a>(
        &mut self,
        subject_count: usize,
        findings: impl IntoIterator<Item = (&'a str, FindingReport)>,
    ) {
        let mut merged = BTreeMap::new();
        for (subject, finding) in findings
            .into_iter()
            .filter(|(_, finding)| finding.severity() != Some(Level::Note))
        {
            let key = (finding.rank(), finding.id.clone(), finding.message.clone());
            let is_command = |hint: &Hint| matches!(hint, Hint::Command(_));
            let command = finding.hint.clone().filter(is_command);
            let shared = merged.entry(key).or_insert(SharedFinding {
                finding,
                subjects: Vec::new(),
                other_commands: BTreeSet::new(),
            });
            if command != shared.finding.hint {
                shared.other_commands.extend(command);
            }
            if subject != WHOLE_RUN {
                shared.subjects.push(subject);
            }
        }

        let merged: Vec<SharedFinding<'_>> = merged.into_values().collect();
        for same_id in merged.chunk_by(|left, right| left.finding.id == right.finding.id) {
            let first = &same_id[0].finding;
            let is_sampled = same_id.len() > MAX_WARNINGS_PER_ID
                && first.severity() != Some(Level::Refuse)
                && !ALWAYS_LISTED.contains(&first.id.as_str());
            let (listed, omitted) = same_id.split_at(if is_sampled {
                SAMPLE_SIZE
            } else {
                same_id.len()
            });

            for shared in listed {
                self.findings([shared.to_report(subject_count)]);
                self.other_commands(&shared.other_commands);
            }
            if !omitted.is_empty() {
                self.rows(
                    WARNING,
                    [format!("… and {} more like this: --details", omitted.len())],
                );
            }
        }
    }
}
