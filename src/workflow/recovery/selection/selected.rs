//! The clusters that are selected for a recovery, each with its failed storage.

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::Finding;

use super::undecided::Question;

/// A cluster to recover.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SelectedCluster {
    pub(crate) id: ClusterId,
    /// The name of the failed storage in this cluster.
    pub(crate) storage: String,
}

/// The clusters to recover, and those that had to be skipped.
#[derive(Default)]
pub(crate) struct ClusterSelection {
    /// Never empty.
    pub(crate) selected: Vec<SelectedCluster>,
    /// Set if it is unclear which storage failed. `selected` is then based on the most likely one.
    pub(crate) question: Option<Question>,
    /// Warnings about the clusters that are left out because their folders have no kustomization.
    pub(crate) findings: Vec<Finding>,
    /// The clusters that `findings` name, and those that a repair does not concern.
    pub(crate) left_out: Vec<ClusterId>,
}
