//! Selects the clusters to recover: the named ones, else those of the incident, else all that use
//! the failed storage.
//!
//! Errors also mention "unmanaged" clusters, which leeward cannot change (such as those from
//! Terraform), because the user may have meant one of them.

use std::collections::BTreeSet;

use anyhow::Context as _;
use leeward_adapters::errors::to_failure;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Stage;
use leeward_core::plan::selection::{Outage, resolve_storage_name};
use leeward_core::suggestion::{Flag, Hint};

use super::outage::{find_named_outage, infer_outage};
use super::selected::{ClusterSelection, SelectedCluster};
use super::unmanaged::{live_plan_command, mention_unmanaged, refuse_unmanaged, unreadable_suffix};
use crate::state::deployment::select_one_cluster;
use crate::state::unread::UnreadSource;
use crate::workflow::recovery::base::PlanContext;

pub(crate) fn select_clusters(state: &PlanContext) -> anyhow::Result<ClusterSelection> {
    if state.clusters.is_empty() {
        let message = format!(
            "no `PerconaXtraDBCluster` in any root of `{}`{}{}",
            state.base.name,
            if state.unread.iter().any(UnreadSource::is_unbuilt) {
                " that builds"
            } else {
                ""
            },
            unreadable_suffix(state)
        );
        // An unreadable manifest is more likely to be the cluster than one outside Git.
        let mut sources = state.unread.iter();
        let hint = match sources.find_map(|source| Some((&source.name, source.failure()?))) {
            Some((name, failure)) => failure
                .hint
                .clone()
                .unwrap_or_else(|| Hint::from(format!("correct `{name}`"))),
            None => match state.deployment.checked_out_branch_with_clusters() {
                Some(branch) => Hint::flag(Flag::BASE, branch),
                None => live_plan_command(state).into(),
            },
        };
        return Err(refuse_unmanaged(state, |_| true)
            .unwrap_or_else(|| refused(message).hint(hint))
            .into());
    }

    let options = &state.request.selection;
    let named = find_named_clusters(state)?;
    let are_named = named.is_some();
    let mut clusters = named.unwrap_or_else(|| state.clusters.iter().collect());
    for name in &options.exclude {
        let excluded = find_by_name(state, name)?;
        clusters.retain(|cluster| cluster.id != excluded.id);
    }

    if clusters.is_empty() {
        return Err(all_excluded_error().into());
    }

    let (outage, question) = match options
        .storage
        .as_ref()
        .or(state.requested.storage.as_ref())
        .map(|name| resolve_storage_name(name, &state.clusters, state.incidents_in_base()))
    {
        // The planner reports any named cluster that lacks this storage.
        Some(storage) if are_named => (
            Outage {
                storage,
                servers: BTreeSet::new(),
            },
            None,
        ),
        Some(storage) => (find_named_outage(state, &clusters, &storage)?, None),
        None => infer_outage(state, &clusters, are_named)?,
    };

    let mut affected = Vec::new();
    for cluster in clusters {
        let failed_storage = outage.failed_storage_in(
            cluster,
            state.request.incident.stage,
            &state.incidents_of(&cluster.id),
            state.requested.id.as_deref(),
        );
        let storage = match failed_storage {
            Some(storage) => storage,
            None if are_named => outage.storage.clone(),
            None => continue,
        };
        affected.push(SelectedCluster {
            id: cluster.id.clone(),
            storage,
        });
    }

    if affected.is_empty() {
        let failure = if options.exclude.is_empty() {
            mention_unmanaged(
                state,
                refused(format!("no cluster backs up to `{}`", outage.storage)),
            )
        } else {
            all_excluded_error()
        };
        return Err(failure.into());
    }

    Ok(ClusterSelection {
        question,
        ..skip_clusters_without_kustomization(state, affected, are_named)?
    })
}

pub(crate) fn all_excluded_error() -> Failure {
    refused("no cluster is left").hint(Hint::omit(Flag::EXCLUDE))
}

/// Leaves out the clusters whose folder has no kustomization to include the recovery's patch.
/// Refuses instead if the user named them, or if no cluster would remain.
fn skip_clusters_without_kustomization(
    state: &PlanContext,
    clusters: Vec<SelectedCluster>,
    are_named: bool,
) -> anyhow::Result<ClusterSelection> {
    let can_skip = !are_named
        && clusters.iter().any(|cluster| {
            state
                .missing_kustomization_error(&cluster.id.root)
                .is_none()
        });

    let mut selection = ClusterSelection::default();
    for cluster in clusters {
        match state.missing_kustomization_error(&cluster.id.root) {
            None => selection.selected.push(cluster),
            Some(failure) if can_skip => {
                let message = format!("`{}` is left out: {}", cluster.id, failure.message);
                selection.findings.push(Finding {
                    hint: failure.hint,
                    ..Finding::warn(ids::CLUSTER_LEFT_OUT, message)
                });
                selection.left_out.push(cluster.id);
            }
            Some(failure) => {
                return Err(mention_unmanaged(state, failure)).with_context(|| {
                    format!("failed to read the clusters of {}", state.base.name)
                });
            }
        }
    }

    Ok(selection)
}

/// Returns the clusters that the request names directly or through an incident, or the repository's
/// only cluster. All of these count as "named". `None` selects every cluster on the failed storage.
fn find_named_clusters<'a>(state: &'a PlanContext) -> Result<Option<Vec<&'a Cluster>>, Failure> {
    let options = &state.request.selection;
    let mut named: Vec<&Cluster> = Vec::new();
    let mut seen_ids = BTreeSet::new();
    for name in &options.clusters {
        let cluster = find_by_name(state, name)?;
        let is_new = seen_ids.insert(&cluster.id);
        if is_new {
            named.push(cluster);
        }
    }

    // Every stage after protect continues an incident, and by default keeps its clusters.
    // `--all --storage` adds the other clusters on that storage instead.
    let incident = &state.request.incident;
    let selects_by_incident =
        incident.id.is_some() || (incident.stage != Stage::Protect && options.storage.is_none());
    let extends_incident = options.all && options.storage.is_some();
    if named.is_empty() && selects_by_incident && !extends_incident {
        let incident_clusters: BTreeSet<&ClusterId> = match &state.requested.clusters {
            Some(clusters) => clusters.iter().collect(),
            None => state
                .candidate_incidents()
                .into_iter()
                .filter_map(|incident| Some(&state.find_cluster(incident)?.id))
                .collect(),
        };
        named = state
            .clusters
            .iter()
            .filter(|cluster| incident_clusters.contains(&cluster.id))
            .collect();
    }

    if named.is_empty() && !options.all && state.clusters.len() == 1 {
        named = state.clusters.iter().collect();
    }

    Ok(if named.is_empty() { None } else { Some(named) })
}

/// Finds a cluster in the base. If it is missing, the error explains why it may not have been
/// discovered.
pub(crate) fn find_by_name<'a>(state: &'a PlanContext, name: &str) -> Result<&'a Cluster, Failure> {
    let result = select_one_cluster(&state.clusters, Some(name));
    // With one match this is the cluster, and with several the error needs no further explanation.
    if state
        .clusters
        .iter()
        .any(|cluster| cluster.id.matches_selector(name))
    {
        return result;
    }

    if let Some(refusal) = refuse_unmanaged(state, |cluster| cluster.matches_selector(name)) {
        return Err(refusal);
    }

    if let Some(broken) = state.find_broken_root(name) {
        let failure = to_failure(&state.explain_broken_root(broken));
        let message = format!(
            "cluster `{}` cannot be read: {}",
            name.escape_debug(),
            failure.message
        );
        return Err(Failure { message, ..failure });
    }

    if state.clusters.is_empty()
        && let Some(refusal) = refuse_unmanaged(state, |_| true)
    {
        return Err(refusal);
    }

    result.map_err(|failure| mention_unmanaged(state, failure))
}
