//! Findings about inputs that the run had to assume or could not check.

use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Stage;
use leeward_core::model::path::RepoPath;
use leeward_core::model::selector::Selector;
use leeward_core::model::target::Target;
use leeward_core::plan::{PlanSubject, selection};

use crate::workflow::recovery::ProvenChanges;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::request::RecoveryRequest;
use crate::workflow::recovery::selection::selected::SelectedCluster;

/// Returns the warnings about Flux variables without a value in the selected clusters' folders.
pub(crate) fn warn_unset_variables(
    state: &PlanContext,
    selected: &[SelectedCluster],
) -> Vec<Finding> {
    let is_selected = |root: &RepoPath| {
        selected
            .iter()
            .any(|selected_cluster| selected_cluster.id.root == *root)
    };
    state
        .unset_variable_warnings
        .iter()
        .filter(|(root, _)| is_selected(root))
        .map(|(_, warning)| warning.clone())
        .collect()
}

/// Notes that `--cluster ROOT:NAME` limited the run to some roots (deployed folders). That matters
/// if backups move to an existing storage, which clusters in other roots could write to as well.
pub(crate) fn note_unread_roots(
    request: &RecoveryRequest,
    subjects: &[PlanSubject],
) -> Option<Finding> {
    let targets_existing_storage = subjects
        .iter()
        .any(|subject| matches!(subject.target, Some(Target::Listed(_))));
    let selectors = &request.selection.clusters;
    let names_root = selectors
        .iter()
        .any(|selector| Selector::new(selector).root.is_some());
    if !targets_existing_storage || !names_root {
        return None;
    }

    let message = "not checked: whether clusters in other roots write to this storage";
    Some(Finding::note(ids::CLUSTERS_UNREAD, message).hint("name the cluster without its root"))
}

/// Warns if the storage was inferred from an incident that is already merged. The user may mean a
/// new failure.
pub(crate) fn warn_assumed_storage(
    state: &PlanContext,
    selected: &[SelectedCluster],
    proven: Option<&ProvenChanges>,
) -> Option<Finding> {
    let request = state.request;
    let user_named_failure = request.selection.storage.is_some() || request.incident.id.is_some();
    let is_already_merged = proven.is_some_and(ProvenChanges::is_already_merged)
        && request.incident.stage == Stage::Protect;
    if user_named_failure || !is_already_merged {
        return None;
    }

    let clusters: Vec<&Cluster> = selected
        .iter()
        .filter_map(|selected_cluster| state.cluster(&selected_cluster.id))
        .collect();
    selection::warn_assumed_storage(&selected.first()?.storage, &clusters)
}
