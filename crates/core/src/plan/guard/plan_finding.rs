//! A finding about several clusters, together with the plan that reports it.

use crate::model::finding::Finding;

/// A finding from a check across clusters.
pub(in crate::plan) struct PlanFinding {
    /// The index of the plan that the finding belongs to.
    pub(crate) plan_index: usize,
    pub(crate) finding: Finding,
}
