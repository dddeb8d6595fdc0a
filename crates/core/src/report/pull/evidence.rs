//! Saves the findings from a diagnosis and from probes in a hidden comment of a pull request's
//! description. Only the run that proposed the change has these findings, so a later run that
//! refreshes the description reads them from there.
//!
//! People can edit that comment, so its texts are escaped like any other when they are shown again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::findings::LOCAL_FLAGS;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, Level, ids};
use crate::report::PlanReport;
use crate::report::phrases::group_by_ordered_key;
use crate::suggestion::Hint;

const PREFIX: &str = "<!-- leeward-evidence ";
const SUFFIX: &str = " -->";
const MAX_COMMENT_BYTES: usize = 16_000;

/// The findings that compare a plan with its diagnosis.
const ABOUT_THE_DIAGNOSIS: [&str; 3] = [
    ids::DIAGNOSIS_CONTRADICTS,
    ids::DIAGNOSIS_FOREIGN,
    ids::DIAGNOSIS_OPEN,
];

/// The input of a description that Git does not record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedEvidence {
    /// The storage that the title names.
    pub storage: String,
    /// Whether the plan read the target's bucket. It does not after a probe has timed out.
    pub reads_target: bool,
    diagnosis: Vec<SavedFinding>,
    probes: Vec<ProbeFindings>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct ProbeFindings {
    /// Empty if all clusters have these findings.
    clusters: Vec<String>,
    findings: Vec<SavedFinding>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct SavedFinding {
    id: String,
    is_warning: bool,
    message: String,
    hint: Option<String>,
}

impl SavedEvidence {
    /// `probes` has the redacted findings of the probes for each cluster of `report`.
    pub fn new(report: &PlanReport, probes: &[Vec<&Finding>], reads_target: bool) -> Self {
        let by_cluster = report
            .clusters
            .iter()
            .zip(probes)
            .map(|(cluster, findings)| {
                let saved: Vec<_> = findings.iter().copied().map(SavedFinding::new).collect();
                (saved, cluster.outcome.id.to_string())
            });
        let mut probes = Vec::new();
        for (findings, mut clusters) in group_by_ordered_key(by_cluster) {
            if clusters.len() == report.clusters.len() {
                clusters.clear();
            }
            if !findings.is_empty() {
                probes.push(ProbeFindings { clusters, findings });
            }
        }

        let of_run = report.findings.iter();
        Self {
            storage: report.storage.clone(),
            reads_target,
            diagnosis: of_run
                .filter(|finding| ABOUT_THE_DIAGNOSIS.contains(&finding.id))
                .map(SavedFinding::new)
                .collect(),
            probes,
        }
    }

    /// Returns `None` if the comment is missing, damaged or too long.
    pub fn from_description(description: &str) -> Option<Self> {
        let line = description.lines().find(|line| line.starts_with(PREFIX))?;
        if line.len() > MAX_COMMENT_BYTES {
            return None;
        }
        serde_json::from_str(line.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?).ok()
    }

    /// Returns the hidden comment, or `None` if it would take too much of the description.
    pub fn to_comment(&self) -> Option<String> {
        // No text may end the comment, mention a user or refer to an issue.
        let json = serde_json::to_string(self)
            .expect("strings and lists can be serialized")
            .replace("--", "-\\u002d")
            .replace('<', "\\u003c")
            .replace('>', "\\u003e")
            .replace('@', "\\u0040")
            .replace('#', "\\u0023");
        Some(format!("{PREFIX}{json}{SUFFIX}")).filter(|line| line.len() <= MAX_COMMENT_BYTES)
    }

    pub fn diagnosis_findings(&self) -> impl Iterator<Item = Finding> {
        self.diagnosis.iter().filter_map(SavedFinding::to_finding)
    }

    pub fn probe_findings<'a>(
        &self,
        clusters: impl Iterator<Item = &'a ClusterId>,
    ) -> BTreeMap<ClusterId, Vec<Finding>> {
        let with_findings = |id: &ClusterId| {
            let name = id.to_string();
            let mut probes = self.probes.iter();
            let own =
                probes.find(|probe| probe.clusters.is_empty() || probe.clusters.contains(&name))?;
            let findings = own.findings.iter().filter_map(SavedFinding::to_finding);
            Some((id.clone(), findings.collect()))
        };
        clusters.filter_map(with_findings).collect()
    }
}

impl SavedFinding {
    fn new(finding: &Finding) -> Self {
        // Save each hint as text, in the words that the description uses for it.
        let to_advice = |hint: &Hint| match hint {
            Hint::Command(command) => format!("`{}`", command.clone().without(&LOCAL_FLAGS)),
            Hint::Flags(_) => format!("propose again with `{hint}`"),
            Hint::Advice(text) | Hint::RepositoryScript(text) => text.clone(),
        };
        Self {
            id: finding.id.to_owned(),
            is_warning: finding.level != Level::Note,
            message: finding.message.clone(),
            hint: finding.hint.as_ref().map(to_advice),
        }
    }

    /// Returns `None` for an id that this version does not know.
    fn to_finding(&self) -> Option<Finding> {
        let mut entries = ids::CATALOG.iter().flat_map(|section| section.entries);
        let id = entries.find(|entry| entry.id == self.id)?.id;
        let level = if self.is_warning {
            Level::Warn
        } else {
            Level::Note
        };
        Some(Finding::new(id, level, &self.message).optional_hint(self.hint.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::describe_hint;
    use super::*;
    use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

    fn save(finding: &Finding) -> Option<String> {
        let evidence = SavedEvidence {
            storage: "old".to_owned(),
            reads_target: true,
            diagnosis: vec![SavedFinding::new(finding)],
            probes: Vec::new(),
        };
        evidence.to_comment()
    }

    #[test]
    fn a_restored_finding_reads_the_same() {
        let command = SuggestedCommand::leeward(Subcommand::Diagnose)
            .flag(Flag::REPO, "/home/a")
            .flag(Flag::STORAGE, "old");
        for hint in [
            command.into(),
            Hint::flag(Flag::TO, "nas"),
            "check `nas`".into(),
        ] {
            let finding =
                Finding::warn(ids::DIAGNOSIS_OPEN, "a ---> b\n@all #1").hint(hint.clone());
            let comment = save(&finding).unwrap();
            assert_eq!(comment.matches("-->").count(), 1);
            assert!(!comment.contains(['\n', '@', '#']) && !comment.contains("/home"));

            let evidence =
                SavedEvidence::from_description(&format!("Text\r\n{comment}\r\n")).unwrap();
            let restored = evidence.diagnosis_findings().next().unwrap();
            assert_eq!(restored.message, finding.message);
            assert_eq!(describe_hint(&restored.hint.unwrap()), describe_hint(&hint));
        }
    }

    #[test]
    fn evidence_that_is_too_long_is_not_saved() {
        let finding = Finding::warn(ids::DIAGNOSIS_OPEN, "a".repeat(MAX_COMMENT_BYTES));
        assert_eq!(save(&finding), None);
    }
}
