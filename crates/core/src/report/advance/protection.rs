//! Adds the verdict on each cluster to the report of a run.

use schemars::JsonSchema;
use serde::Serialize;

use super::AdvanceReport;
use crate::model::progress::Protection;
use crate::redact::redact_lines;

/// Whether each cluster is protected, the steps that a run has taken, and the situation afterwards.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "AdvanceReport")]
pub struct AdvanceOutcome {
    #[serde(flatten)]
    pub report: AdvanceReport,
    /// One verdict for each cluster of the sites that the run covers.
    #[serde(default)]
    pub protection: Vec<ClusterProtection>,
}

/// Whether a cluster was protected when the run began.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClusterProtection {
    /// The cluster, as in `clusters`.
    pub cluster: String,
    /// The name for people, with the site.
    pub name: String,
    /// The kubeconfig context; null for the current one.
    pub context: Option<String>,
    #[serde(flatten)]
    pub verdict: Protection,
}

impl AdvanceOutcome {
    /// Removes secrets from the messages.
    #[must_use]
    pub fn redacted(mut self) -> Self {
        for ClusterProtection { verdict, .. } in &mut self.protection {
            verdict.message = redact_lines(&verdict.message);
        }
        self.report = self.report.redacted();
        self
    }
}
