//! The clusters that are selected for a recovery, each with its failed storage.

use super::undecided::Question;
use crate::model::cluster::ClusterId;
use crate::model::finding::Finding;

/// A cluster to recover.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SelectedCluster {
    pub id: ClusterId,
    /// The name of the failed storage in this cluster.
    pub storage: String,
}

/// The clusters to recover, and those that had to be skipped.
#[derive(Default)]
pub(crate) struct ClusterSelection {
    /// Never empty.
    pub selected: Vec<SelectedCluster>,
    /// Set if it is unclear which storage failed. `selected` is then based on the most likely one.
    pub question: Option<Question>,
    /// Warnings about the clusters that are left out because their folders have no kustomization.
    pub findings: Vec<Finding>,
    /// The clusters that `findings` name, and those that a repair does not concern.
    pub left_out: Vec<ClusterId>,
}
