//! The files of a recovery, after their build was compared with the plan.

use std::collections::BTreeMap;

use leeward_core::model::path::RepoPath;

use super::overlay::editor::RebuiltCluster;
use crate::state::changes::FileChanges;

/// File changes whose build matches the plan.
pub(crate) struct ProvenChanges {
    /// Every file that differs from the base.
    pub(crate) changes: FileChanges,
    /// The result for each cluster, in the order of the plan.
    pub(super) clusters: Vec<RebuiltCluster>,
    /// The original content of the changed files.
    pub(super) original_files: BTreeMap<RepoPath, Vec<u8>>,
}

impl ProvenChanges {
    /// Returns whether the base already has every file as planned, which leaves nothing to commit.
    pub(crate) fn is_already_merged(&self) -> bool {
        self.changes.is_empty()
    }
}
