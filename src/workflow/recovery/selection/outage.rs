//! Determines which storage failed: the requested one, else that of the diagnosis or the open
//! incident, else the only one in use.

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, usage};
use leeward_core::lifecycle::has_resume_stage;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::placement::prefer_contexts;
use leeward_core::plan::selection::{
    EndpointUsage, Outage, candidate_endpoints, list_cluster_ids, no_storage_error,
};
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand, placeholder};

use super::incident::{no_merged_incident_error, target_action};
use super::undecided::{MissingOption, PossibleAnswer, Question};
use super::unmanaged::mention_unmanaged;
use crate::workflow::recovery::base::PlanContext;

/// Returns the outage of the storage that the user has named. If the name stands for several servers,
/// `--exclude` and `--context` can choose one.
pub(crate) fn find_named_outage(
    state: &PlanContext,
    clusters: &[&Cluster],
    storage: &str,
) -> Result<Outage, Failure> {
    let mut candidates = clusters.to_vec();
    candidates.retain(|cluster| cluster.backup.storages.contains_key(storage));
    let candidates = if candidates.is_empty() {
        state.clusters.iter().collect()
    } else {
        prefer_contexts(&candidates, state.request.context().as_slice())
    };

    Outage::from_name(&candidates, storage).map_err(|failure| mention_unmanaged(state, failure))
}

/// Infers the failed storage. If that is ambiguous, returns the most used one and a question
/// for the user.
pub(crate) fn infer_outage(
    state: &PlanContext,
    clusters: &[&Cluster],
    are_named: bool,
) -> Result<(Outage, Option<Question>), Failure> {
    // `--context` says whose storage has failed, unless the request or its diagnosis names clusters.
    let is_diagnosed = |cluster: &&Cluster| {
        let diagnosis = state.request.diagnosis.as_ref();
        diagnosis.is_some_and(|diagnosis| diagnosis.is_about(&cluster.id))
    };
    let on_site = prefer_contexts(clusters, state.request.context().as_slice());
    let is_other_site_diagnosed =
        clusters.iter().any(is_diagnosed) && !on_site.iter().any(is_diagnosed);
    let clusters = if are_named || is_other_site_diagnosed {
        clusters
    } else {
        &on_site
    };

    if let Some(diagnosis) = &state.request.diagnosis
        && let Some(outage) = diagnosis.outage(clusters)?
    {
        return Ok((outage, None));
    }
    if let Some(outage) = outage_of_open_incident(state, clusters)? {
        return Ok((outage, None));
    }

    let usages = candidate_endpoints(clusters, &state.request.repair.settings);
    let Some(busiest) = usages.first() else {
        return Err(mention_unmanaged(state, no_storage_error(clusters)));
    };

    let question = (usages.len() > 1).then(|| storage_question(&usages));

    Ok((busiest.to_outage(), question))
}

/// Asks which of several endpoints failed. Sites can use one storage name for different endpoints.
/// In that case, the example has a placeholder for `--cluster`, because any real cluster might be
/// on the healthy site.
fn storage_question(usages: &[EndpointUsage]) -> Question {
    let mut by_name: Vec<(String, Vec<&EndpointUsage>)> = Vec::new();
    for usage in usages {
        let name = usage.to_outage().storage;
        match by_name.iter_mut().find(|(other, _)| *other == name) {
            Some((_, group)) => group.push(usage),
            None => by_name.push((name, vec![usage])),
        }
    }

    let describe_name = |(name, group): &(String, Vec<&EndpointUsage>)| {
        if group.len() == 1 {
            return format!("`{name}`");
        }
        let endpoints: Vec<String> = group
            .iter()
            .map(|usage| {
                format!(
                    "`{}` in {}",
                    usage.endpoint,
                    list_cluster_ids(&usage.clusters)
                )
            })
            .collect();
        format!(
            "`{name}` ({}; a run handles one server)",
            endpoints.join("; ")
        )
    };
    let names: Vec<String> = by_name.iter().map(describe_name).collect();

    let (busiest_name, busiest_group) = &by_name[0];
    let mut example = Arguments::new().flag(Flag::STORAGE, busiest_name);
    if busiest_group.len() > 1 {
        example = example.flag(Flag::CLUSTER, placeholder("ROOT:NAMESPACE/NAME"));
    }

    let to_answer = |(name, group): (String, Vec<&EndpointUsage>)| {
        let descriptions: Vec<String> = group.iter().map(|usage| usage.describe()).collect();
        PossibleAnswer {
            value: name,
            description: descriptions.join("; "),
        }
    };
    Question {
        option: MissingOption::Storage,
        answers: by_name.into_iter().map(to_answer).collect(),
        reason: format!("backups go to {}", names.join(", ")),
        example,
    }
}

fn nothing_to_resume_error(state: &PlanContext, clusters: &BTreeSet<&ClusterId>) -> Failure {
    let merged = state.incidents_in_base().find(|incident| {
        incident.stage == Stage::Protect
            && !has_resume_stage(incident)
            && clusters.contains(&incident.cluster.id())
    });
    let message = match merged {
        Some(incident) => format!(
            "incident `{}` has no stage resume, because it did not pause point-in-time recovery",
            incident.id
        ),
        None => "no merged incident has point-in-time recovery to turn on again: \
                 merge stage protect first"
            .to_owned(),
    };

    let status = SuggestedCommand::leeward(Subcommand::Status);
    usage(message).hint(state.request.repository.apply_to(status))
}

/// Returns the outage that the clusters' open incidents record, or `None` if there are none or they
/// disagree.
fn outage_of_open_incident(
    state: &PlanContext,
    clusters: &[&Cluster],
) -> Result<Option<Outage>, Failure> {
    let action = state.request.incident.action;
    // An incident that the user names matches whatever its action is.
    let expected_action = if state.requested.id.is_some() {
        None
    } else {
        action.or_else(|| target_action(state, clusters.first()?))
    };

    let mut incidents = state.candidate_incidents();
    // A run with another action, such as a failover from volumes to S3, starts a new incident.
    incidents.retain(|incident| {
        expected_action.is_none_or(|expected_action| incident.action == expected_action)
    });
    let ids: BTreeSet<&ClusterId> = clusters.iter().map(|cluster| &cluster.id).collect();
    incidents.retain(|incident| {
        state
            .find_cluster(incident)
            .is_some_and(|cluster| ids.contains(&cluster.id))
    });

    if incidents.is_empty() {
        // Only the first stage, protect, can do without an open incident.
        return match state.request.incident.stage {
            Stage::Protect => Ok(None),
            _ if let Some(failure) = state.missing_cluster_error() => Err(failure),
            Stage::Resume => Err(nothing_to_resume_error(state, &ids)),
            Stage::Failback | Stage::Cleanup => Err(no_merged_incident_error()),
        };
    }

    let merged: Vec<&Incident> = state.incidents_in_base().collect();
    Outage::from_incidents(
        &incidents,
        &merged,
        state.request.incident.stage,
        |incident| state.failed_server(incident),
    )
}
