//! Findings about inputs that the run had to assume or could not check.

use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::Stage;
use crate::model::path::RepoPath;
use crate::model::target::Target;
use crate::plan::PlanSubject;
use crate::suggestion::Hint;
use crate::workflow::recovery::Proven;
use crate::workflow::recovery::base::BaseState;
use crate::workflow::recovery::request::RecoveryRequest;
use crate::workflow::recovery::selection::clusters::SelectedCluster;
use crate::workflow::recovery::selection::outage::storages_in_use;

pub(crate) fn warn_unset_variables(
    state: &BaseState,
    selected: &[SelectedCluster],
) -> Vec<Finding> {
    let is_selected = |root: &RepoPath| {
        selected
            .iter()
            .any(|selected_cluster| selected_cluster.id.root == *root)
    };
    state
        .unset_variables
        .iter()
        .filter(|(root, _)| is_selected(root))
        .map(|(_, warning)| warning.clone())
        .collect()
}

/// Notes that only the named roots were read, if clusters in other roots could write to the target too.
pub(crate) fn note_unread_roots(
    request: &RecoveryRequest,
    subjects: &[PlanSubject],
) -> Option<Finding> {
    let targets_existing_storage = subjects
        .iter()
        .any(|subject| matches!(subject.target, Some(Target::Listed(_))));
    let is_unread = targets_existing_storage
        && request
            .selection
            .clusters
            .iter()
            .any(|text| text.contains(':'));

    let message = "not checked: whether clusters in other roots write to this storage";
    is_unread.then(|| {
        Finding::note("clusters-unread", message).hint("name the cluster without its root")
    })
}

/// Warns if the storage was inferred from an incident that is already merged. The user may mean a new failure.
pub(crate) fn warn_assumed_storage(
    state: &BaseState,
    selected: &[SelectedCluster],
    proven: Option<&Proven>,
) -> Option<Finding> {
    let request = state.request;
    let is_named = request.selection.storage.is_some() || request.incident.id.is_some();
    let is_done = proven.is_some_and(|proven| proven.changes.is_empty())
        && request.incident.stage == Stage::Protect;
    if is_named || !is_done {
        return None;
    }

    let clusters: Vec<&Cluster> = selected
        .iter()
        .filter_map(|selected_cluster| state.cluster(&selected_cluster.id))
        .collect();
    let in_use = storages_in_use(&clusters).into_iter().next()?;
    let storage = &selected[0].storage;
    let message = format!(
        "the base already has this recovery of `{storage}`; if another storage failed, name it"
    );
    Some(Finding::warn("storage-assumed", message).hint(Hint::flag("--storage", in_use)))
}
