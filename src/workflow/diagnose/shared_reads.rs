//! The reads of Git and of storages that the diagnoses of one run have in common.

use std::sync::Arc;

use super::git_history::HistoryCache;
use crate::state::{ProbeCache, Workspace};
use crate::workflow::shared::forges::is_on_forge;

pub(crate) struct SharedReads<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) history: HistoryCache,
    /// `None` for a single cluster, whose probe logs may be saved and must all be its own.
    pub(super) probes: Option<Arc<ProbeCache>>,
    /// Whether a pull request can be opened. Always false unless the run reads a live cluster.
    pub(super) is_on_forge: bool,
}

impl<'a> SharedReads<'a> {
    pub(super) fn for_one(workspace: &'a Workspace, is_live: bool) -> Self {
        Self {
            workspace,
            history: HistoryCache::default(),
            probes: None,
            is_on_forge: is_live && workspace.repository().is_ok_and(is_on_forge),
        }
    }

    /// Prepares the diagnoses of several live clusters.
    pub(crate) fn for_several(workspace: &'a Workspace, probes: Arc<ProbeCache>) -> Self {
        Self {
            probes: Some(probes),
            ..Self::for_one(workspace, true)
        }
    }
}
