//! Selects the clusters to rehearse, and reads them from their sites.

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::name::closest_name;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, placeholder};

use crate::state::sites::Observations;
use crate::state::unread::{UnreadReason, UnreadSource};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::manual::LiveSurvey;
use crate::workflow::recovery::selection::clusters::{all_excluded_error, find_by_name};
use crate::workflow::recovery::selection::unmanaged::refuse_unmanaged;

/// Applies `--cluster`, `--exclude` and `--context`. `--exclude` also removes paths from `unread`.
///
/// # Errors
/// Refuses an unknown name and an empty selection, which must not look like a passed check.
pub(super) fn select_and_observe(
    state: &PlanContext,
    survey: &LiveSurvey,
    unread: &mut Vec<UnreadSource>,
) -> anyhow::Result<(BTreeSet<ClusterId>, Observations)> {
    let mut ids = select_by_name(state, survey, unread)?;
    check_target_name(state)?;
    let Some(access) = &state.request.access else {
        return Ok((ids, Observations::default()));
    };

    let config = &state.config;
    unread.retain(|source| !config.is_root_elsewhere(&source.name, access.context.as_deref()));
    let configured = ids.iter().find_map(|id| config.context(id));
    ids.retain(|id| {
        config
            .conflicting_context(id, access.context.as_deref())
            .is_none()
    });
    let observations = state.observe(&ids, access)?;
    ids.retain(|id| match &observations.clusters[id].state {
        Ok(_) => true,
        Err(reason) => !reason.is_outside_selected_site(config, id, access),
    });

    let may_have_others = unread
        .iter()
        .any(|source| !matches!(source.reason, UnreadReason::Unowned));
    if ids.is_empty() && access.context.is_some() && !may_have_others && survey.clusters.is_empty()
    {
        let context = access.context.as_deref().unwrap_or_default().escape_debug();
        let hint = Hint::flag(Flag::CONTEXT, ArgumentValue::known_or(configured, "NAME"));
        let message = format!("none of the selected clusters runs in context `{context}`");
        return Err(refused(message).hint(hint).into());
    }
    Ok((ids, observations))
}

fn select_by_name(
    state: &PlanContext,
    survey: &LiveSurvey,
    unread: &mut Vec<UnreadSource>,
) -> Result<BTreeSet<ClusterId>, Failure> {
    let options = &state.request.selection;
    let mut ids = BTreeSet::new();
    let is_only_live = |name: &str| {
        survey.has_cluster(name) && state.count_clusters(|id| id.matches_selector(name)) == 0
    };
    for name in options.clusters.iter().filter(|name| !is_only_live(name)) {
        ids.insert(find_by_name(state, name)?.id.clone());
    }
    if options.clusters.is_empty() {
        ids.extend(state.clusters.iter().map(|cluster| cluster.id.clone()));
    }
    if ids.is_empty() && unread.is_empty() && survey.clusters.is_empty() {
        if let Some(refusal) = refuse_unmanaged(state, |_| true) {
            return Err(refusal);
        }
        let message = format!(
            "no root of `{}` has a `PerconaXtraDBCluster`",
            state.base.name
        );
        let setting = if state.config.sources().not_clusters.is_empty() {
            "`--base`"
        } else {
            "`notClusters` in leeward.yaml"
        };
        let hint = format!(
            "if another tool deploys the cluster, name its site with `--context`; otherwise check {setting}"
        );
        return Err(refused(message).hint(hint));
    }

    for name in &options.exclude {
        let excluded_paths = unread.extract_if(.., |source| source.name == *name);
        if excluded_paths.count() == 0 && !is_only_live(name) {
            let cluster = find_by_name(state, name).map_err(|failure| {
                failure.hint(Hint::flag(
                    Flag::EXCLUDE,
                    placeholder("ROOT:NAMESPACE/NAME"),
                ))
            })?;
            ids.remove(&cluster.id);
        }
    }
    if ids.is_empty() && unread.is_empty() && survey.clusters.is_empty() {
        return Err(all_excluded_error());
    }
    Ok(ids)
}

/// Refuses a `--to` that no cluster knows, which is a mistake in the command and not in a cluster.
fn check_target_name(state: &PlanContext) -> Result<(), Failure> {
    let Some(requested) = &state.request.target.name else {
        return Ok(());
    };

    let config = &state.config;
    let own_targets = config
        .clusters
        .values()
        .flat_map(|entry| entry.targets.keys());
    let storages = state
        .clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.keys());
    let names: BTreeSet<&str> = config
        .targets
        .keys()
        .chain(own_targets)
        .chain(storages)
        .map(String::as_str)
        .collect();
    if names.contains(requested.as_str()) {
        return Ok(());
    }

    let message = format!(
        "`{}` is neither a target in leeward.yaml nor a storage of a cluster",
        requested.escape_debug()
    );
    let closest = ArgumentValue::known_or(closest_name(requested, names), "TARGET");
    Err(refused(message).hint(Hint::flag(Flag::TO, closest)))
}
