//! The report of `leeward verify` for several clusters.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NextAdvice, VerdictReport};
use crate::failure::Failure;
use crate::redact::{self, redact_lines};
use crate::report::next_step;
use crate::suggestion::Hint;
use crate::verify::Outcome;

/// The result of `leeward verify` for several clusters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerdictListReport {
    /// The id of the incident.
    pub incident: String,
    /// The worst verdict among the clusters.
    pub verdict: Outcome,
    /// The clusters, sorted by name.
    pub clusters: Vec<ClusterVerdict>,
    /// The next command for all clusters, if anything has to be done.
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

/// The result for one of several clusters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterVerdict {
    /// The cluster, as `ROOT:NAMESPACE/NAME`.
    pub(crate) cluster: String,
    /// The kubeconfig context of its site; null if it is unknown or a service account was used.
    pub(crate) context: Option<String>,
    /// The verdict of `report`, or `cannot-tell` if there is none.
    pub(crate) verdict: Outcome,
    /// The checks of this cluster, without a next command; null if `error` prevented them.
    pub(crate) report: Option<VerdictReport>,
    /// Why the cluster was not verified; null if it was.
    pub(crate) error: Option<String>,
    /// A command, flag or field that fixes `error`.
    pub(crate) hint: Option<Hint>,
}

impl ClusterVerdict {
    pub fn verified(context: Option<String>, report: VerdictReport) -> Self {
        Self {
            cluster: report.cluster.qualified_name(),
            context,
            verdict: report.verdict,
            report: Some(report),
            error: None,
            hint: None,
        }
    }

    pub fn not_verified(cluster: String, context: Option<String>, failure: Failure) -> Self {
        Self {
            cluster,
            context,
            verdict: Outcome::CannotTell,
            report: None,
            error: Some(redact_lines(&failure.message)),
            hint: failure
                .hint
                .map(|hint| hint.redacted(redact::redact_url_credentials)),
        }
    }
}

impl VerdictListReport {
    /// Returns a report without a next command.
    pub fn new(incident: String, clusters: Vec<ClusterVerdict>) -> Self {
        let worst = clusters.iter().map(|row| row.verdict).max();
        Self {
            incident,
            verdict: worst.unwrap_or(Outcome::CannotTell),
            clusters,
            next: None,
            next_advice: None,
        }
    }

    /// Returns the reports of the clusters that were verified.
    pub fn reports(&self) -> impl Iterator<Item = &VerdictReport> {
        self.clusters.iter().filter_map(|row| row.report.as_ref())
    }
}
