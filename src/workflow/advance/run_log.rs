//! Collects the verdicts, steps and findings of a run for its report.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_core::advance::controller::Unchecked;
use leeward_core::model::finding::Finding;
use leeward_core::report::{AdvanceStep, ClusterProtection, FindingReport};

/// What a run has done and found so far.
#[derive(Default)]
pub(super) struct RunLog {
    pub(super) protection: Vec<ClusterProtection>,
    pub(super) steps: Vec<AdvanceStep>,
    pub(super) findings: Vec<FindingReport>,
    /// The names of the clusters for which something could not be checked.
    unchecked: BTreeMap<Unchecked, Vec<String>>,
}

impl RunLog {
    /// Reports an error that does not affect the backups, once.
    pub(super) fn warn(&mut self, id: &'static str, error: &anyhow::Error) {
        let failure = to_failure(error);
        let finding = Finding::warn(id, failure.message).optional_hint(failure.hint);
        let report = FindingReport::new(&finding);
        if !self.findings.contains(&report) {
            self.findings.push(report);
        }
    }

    pub(super) fn add_unchecked(&mut self, name: &str, parts: Vec<Unchecked>) {
        for part in parts {
            self.unchecked
                .entry(part)
                .or_default()
                .push(name.to_owned());
        }
    }

    pub(super) fn into_findings(mut self) -> Vec<FindingReport> {
        for (part, names) in self.unchecked {
            self.findings
                .push(FindingReport::new(&part.to_finding(&names)));
        }
        self.findings
    }
}
