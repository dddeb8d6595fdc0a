//! Applies `--cluster` and `--exclude` to the live clusters that leeward cannot change.

use crate::failure::Failure;
use crate::state::unread::UnreadSource;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::manual::LiveSurvey;

/// Returns the error of an unlisted site if only its list could show the requested clusters.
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

/// Keeps the selected clusters, and the sources that no live cluster stands for.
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
