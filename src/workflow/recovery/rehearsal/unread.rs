//! Selects the unread folders, files and settings that belong in the result of a rehearsal.

use std::collections::BTreeSet;

use leeward_core::model::finding::ids;

use crate::state::unread::UnreadSource;
use crate::workflow::recovery::base::PlanContext;

/// The warnings of discovery that an [`UnreadSource`] replaces.
pub(super) const REPLACED_FINDINGS: [&str; 2] = [ids::KUSTOMIZATION_UNREADABLE, ids::ROOT_LEFT_OUT];

/// If the request names its clusters, returns only the failed reads of their roots and values.
pub(super) fn find(state: &PlanContext) -> Vec<UnreadSource> {
    let mut sources = state.unread.clone();
    let selectors = &state.request.selection.clusters;
    if selectors.is_empty() {
        return sources;
    }

    let mut inputs = BTreeSet::new();
    for cluster in &state.clusters {
        if selectors
            .iter()
            .any(|name| cluster.id.matches_selector(name))
        {
            inputs.insert(cluster.id.root.to_string());
            if let Some(release) = cluster.backup_source.release() {
                inputs.extend(release.other_layers.files.iter().map(ToString::to_string));
            }
        }
    }
    sources.retain(|source| source.failure().is_some() && inputs.contains(&source.name));
    sources
}
