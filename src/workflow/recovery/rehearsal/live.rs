//! Applies `--cluster` and `--exclude` to the live clusters that leeward cannot change.

use leeward_core::failure::Failure;

use crate::state::unread::UnreadSource;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::manual::LiveSurvey;

/// Fails with the error of a site whose clusters could not be listed, if the run depends on that
/// list: a requested cluster was found nowhere else, or nothing at all was found.
pub(super) fn require_listing(
    state: &PlanContext,
    survey: &LiveSurvey,
    unread: &[UnreadSource],
) -> Result<(), Failure> {
    let is_unknown = |name: &String| {
        !survey.has_cluster(name) && state.count_clusters(|id| id.matches_selector(name)) == 0
    };
    let is_required = state.request.selection.clusters.iter().any(is_unknown)
        || (state.clusters.is_empty() && survey.clusters.is_empty() && unread.is_empty());

    let mut failed = survey
        .unlisted
        .iter()
        .filter(|site| !site.is_forbidden || state.clusters.is_empty());
    match failed.find_map(|site| site.source.failure()) {
        Some(failure) if is_required => Err(failure.clone()),
        _ => Ok(()),
    }
}

/// Removes the clusters that are not selected from `survey`. Also removes each source from `unread`
/// that needs no result of its own, such as one that may define a listed live cluster.
pub(super) fn select(state: &PlanContext, survey: &mut LiveSurvey, unread: &mut Vec<UnreadSource>) {
    if let Some(access) = &state.request.access {
        unread.retain(|source| !survey.covers(source, &state.config, access));
    }

    let options = &state.request.selection;
    survey.clusters.retain(|cluster| {
        let is_named = options
            .clusters
            .iter()
            .any(|name| cluster.matches_selector(name));
        (is_named || options.clusters.is_empty()) && !cluster.is_excluded(&options.exclude)
    });
}
