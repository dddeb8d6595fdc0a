//! Determines which storage failed: the requested one, else that of the diagnosis or the open
//! incident, else the only one in use.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::incident::{no_merged_incident_error, target_action};
use super::undecided::{MissingOption, PossibleAnswer, Question};
use super::unmanaged::mention_unmanaged;
use crate::failure::{Failure, refused, usage};
use crate::lifecycle::has_resume_stage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::Stage;
use crate::model::name::closest_name;
use crate::plan::storage_endpoint;
use crate::report::abbreviate_list;
use crate::suggestion::{ArgumentValue, Arguments, Flag, Hint, Subcommand, SuggestedCommand};
use crate::workflow::recovery::base::PlanContext;

/// The storage that failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Outage {
    /// The storage's name. Other clusters may call it differently.
    pub storage: String,
    /// Every storage on this endpoint counts as failed. `None` restricts the outage to the name.
    pub endpoint: Option<String>,
}

/// The clusters and schedules that write to an endpoint.
#[derive(Default)]
struct EndpointUsage {
    endpoint: String,
    clusters: BTreeSet<ClusterId>,
    /// The number of schedules for each storage on the endpoint.
    schedule_counts: BTreeMap<String, usize>,
    has_binlogs: bool,
}

impl Outage {
    /// Looks up a storage by name. It has to have the same endpoint in all clusters.
    pub(crate) fn from_name(state: &PlanContext, storage: &str) -> Result<Self, Failure> {
        let mut by_endpoint: BTreeMap<String, Vec<&ClusterId>> = BTreeMap::new();
        for cluster in &state.clusters {
            if let Some(endpoint) = storage_endpoint(cluster, storage) {
                by_endpoint.entry(endpoint).or_default().push(&cluster.id);
            }
        }

        let Some((first_endpoint, first_clusters)) = by_endpoint.first_key_value() else {
            return Err(unknown_storage_error(state, storage));
        };
        if by_endpoint.len() == 1 {
            return Ok(Self {
                storage: storage.to_owned(),
                endpoint: Some(first_endpoint.clone()),
            });
        }

        let groups: Vec<String> = by_endpoint
            .iter()
            .map(|(endpoint, ids)| {
                format!("`{endpoint}` in {}", list_clusters(ids.iter().copied()))
            })
            .collect();
        let message = format!(
            "storage `{storage}` has different endpoints in different clusters: {}; \
             a run handles one endpoint, and the hint selects the first",
            groups.join("; ")
        );
        Err(refused(message).hint(cluster_flags(first_clusters.iter().copied())))
    }

    /// Infers the failed storage. If that is ambiguous, returns the most used one and a question
    /// for the user.
    pub(crate) fn find(
        state: &PlanContext,
        clusters: &[&Cluster],
    ) -> Result<(Self, Option<Question>), Failure> {
        if let Some(diagnosis) = &state.request.diagnosis
            && let Some(outage) = diagnosis.outage(clusters)?
        {
            return Ok((outage, None));
        }
        if let Some(outage) = outage_of_open_incident(state, clusters)? {
            return Ok((outage, None));
        }

        let mut usages = rank_endpoints(clusters);
        // The settings of the binlog collector concern only the endpoints of binlogs.
        if state.request.repair.settings.are_all_of_collector()
            && usages.iter().any(|usage| usage.has_binlogs)
        {
            usages.retain(|usage| usage.has_binlogs);
        }
        let Some(busiest) = usages.first() else {
            let name = clusters
                .first()
                .map(|cluster| cluster.id.namespaced_name())
                .unwrap_or_default();
            return Err(mention_unmanaged(
                state,
                refused(format!(
                    "`{name}` lists no storage: there are no backups to move"
                )),
            ));
        };

        let question = (usages.len() > 1).then(|| storage_question(&usages));

        Ok((busiest.to_outage(), question))
    }

    /// Returns this cluster's name for the failed storage, or `None` if the outage has no endpoint
    /// or does not affect the cluster.
    pub(crate) fn failed_storage_in(
        &self,
        state: &PlanContext,
        cluster: &Cluster,
    ) -> Option<String> {
        let backup = &cluster.backup;
        let endpoint = self.endpoint.as_ref()?;
        let is_on_endpoint = |name: &&String| backup.storages[*name].endpoint() == *endpoint;
        let used_storage = backup
            .storages
            .keys()
            .filter(is_on_endpoint)
            .find(|name| backup.uses(name));
        let named_storage = backup
            .storages
            .keys()
            .filter(is_on_endpoint)
            .find(|name| **name == self.storage);
        // Any storage in use on the endpoint makes the cluster affected. Prefer the outage's name.
        if let Some(used_storage) = used_storage {
            return Some(named_storage.unwrap_or(used_storage).clone());
        }

        // A cleanup removes a storage that is no longer in use.
        if named_storage.is_some() && state.request.incident.stage == Stage::Cleanup {
            return named_storage.cloned();
        }

        // A merged incident may already have moved the backups away from the endpoint.
        let requested_id = state.requested.id.as_deref();
        let incident = state
            .incidents_of(&cluster.id)
            .into_iter()
            .map(|overlay| &overlay.incident)
            .find(|incident| {
                requested_id == Some(&*incident.id) || incident.affected.endpoint == *endpoint
            })?;
        incident.original_storages().into_iter().next()
    }
}

impl EndpointUsage {
    /// Returns an outage of this endpoint, named after the storage with the most schedules.
    fn to_outage(&self) -> Outage {
        // `max_by_key` returns the last maximum, so `rev` makes the first name win a tie.
        let busiest = self
            .schedule_counts
            .iter()
            .rev()
            .max_by_key(|(_, count)| **count);
        Outage {
            storage: busiest.map(|(name, _)| name.clone()).unwrap_or_default(),
            endpoint: Some(self.endpoint.clone()),
        }
    }

    fn describe(&self) -> String {
        let count = self.clusters.len();
        let plural = if count == 1 { "" } else { "s" };
        format!("{}, {count} cluster{plural}", self.endpoint)
    }
}

/// Asks which of several endpoints failed. Sites can use one storage name for different endpoints,
/// and the example then selects the clusters of the first.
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
            .map(|usage| format!("`{}` in {}", usage.endpoint, list_clusters(&usage.clusters)))
            .collect();
        format!(
            "`{name}` ({}; a run handles one endpoint)",
            endpoints.join("; ")
        )
    };
    let names: Vec<String> = by_name.iter().map(describe_name).collect();

    let (busiest_name, busiest_group) = &by_name[0];
    let mut example = Arguments::new().flag(Flag::STORAGE, busiest_name);
    if let [first, _, ..] = busiest_group.as_slice() {
        example = example.append(&cluster_flags(&first.clusters));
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

fn list_clusters<'a>(ids: impl IntoIterator<Item = &'a ClusterId>) -> String {
    let names: Vec<String> = ids.into_iter().map(|id| format!("`{id}`")).collect();
    abbreviate_list(&names)
}

fn cluster_flags<'a>(ids: impl IntoIterator<Item = &'a ClusterId>) -> Arguments {
    ids.into_iter()
        .fold(Arguments::new(), |flags, id| flags.flag(Flag::CLUSTER, id))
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

    let Some(first) = incidents.first() else {
        // Only the first stage, protect, can do without an open incident.
        return match state.request.incident.stage {
            Stage::Protect => Ok(None),
            _ if let Some(failure) = state.missing_cluster_error() => Err(failure),
            Stage::Resume => Err(nothing_to_resume_error(state, &ids)),
            Stage::Failback | Stage::Cleanup => Err(no_merged_incident_error()),
        };
    };

    if state.request.incident.stage != Stage::Protect
        && incidents.iter().any(|incident| incident.id != first.id)
    {
        // Incidents form a chain if each moves the backups on from the target of the one before. A
        // failback undoes the chain from its start. Other stages continue at its end.
        let suggested = match state.request.incident.stage {
            Stage::Failback => incidents.iter().min_by_key(|incident| &incident.opened_at),
            _ => incidents.iter().find(|incident| {
                !state
                    .incidents_in_base()
                    .any(|later| later.supersedes(incident))
            }),
        };
        return Err(usage("several incidents are open")
            .hint(Hint::flag(Flag::INCIDENT, &suggested.unwrap_or(first).id)));
    }

    if incidents
        .iter()
        .any(|incident| incident.affected.endpoint != first.affected.endpoint)
    {
        return Ok(None);
    }

    let endpoint = Some(first.affected.endpoint.clone());
    Ok(first
        .original_storages()
        .into_iter()
        .next()
        .map(|storage| Outage { storage, endpoint }))
}

/// Returns the storages that clusters back up to, one for each endpoint, the one with the most
/// schedules first.
pub fn storages_in_use(clusters: &[&Cluster]) -> Vec<String> {
    rank_endpoints(clusters)
        .iter()
        .map(|endpoint| endpoint.to_outage().storage)
        .collect()
}

/// Returns the endpoints in use, the one with the most schedules first. If none is in use, returns
/// all of them.
fn rank_endpoints(clusters: &[&Cluster]) -> Vec<EndpointUsage> {
    let is_used = |cluster: &Cluster, name: &String| cluster.backup.uses(name);
    let is_any_used = clusters.iter().any(|cluster| {
        cluster
            .backup
            .storages
            .keys()
            .any(|name| is_used(cluster, name))
    });

    let mut usages: BTreeMap<String, EndpointUsage> = BTreeMap::new();
    for cluster in clusters {
        let counted = cluster
            .backup
            .storages
            .iter()
            .filter(|(name, _)| !is_any_used || is_used(cluster, name));
        for (name, storage) in counted {
            let endpoint_usage = usages.entry(storage.endpoint()).or_default();
            endpoint_usage.endpoint = storage.endpoint();
            *endpoint_usage
                .schedule_counts
                .entry(name.clone())
                .or_default() += cluster.backup.schedules_on(name).count();
            endpoint_usage.has_binlogs |= cluster.backup.active_pitr_storage() == Some(name);
            endpoint_usage.clusters.insert(cluster.id.clone());
        }
    }

    let mut usages: Vec<EndpointUsage> = usages.into_values().collect();
    usages.sort_by_key(|endpoint| Reverse(endpoint.schedule_counts.values().sum::<usize>()));
    usages
}

/// Resolves the value of `--storage`. It may also be the target of a merged incident, because
/// `status` shows that name.
pub(crate) fn resolve_storage_name(state: &PlanContext, name: &str) -> String {
    if state
        .clusters
        .iter()
        .any(|cluster| cluster.backup.storages.contains_key(name))
    {
        return name.to_owned();
    }

    let mut moved_to_target = state
        .incidents_in_base()
        .filter(|incident| incident.writes_to_target() && incident.destination.target == name);
    let storage = moved_to_target.find_map(|incident| incident.destination.storages.first());
    storage.map_or(name, String::as_str).to_owned()
}

fn unknown_storage_error(state: &PlanContext, storage: &str) -> Failure {
    let mut names: Vec<&str> = state
        .clusters
        .iter()
        .flat_map(|cluster| cluster.backup.storages.keys())
        .map(String::as_str)
        .collect();
    names.sort_unstable();
    names.dedup();
    if names.is_empty() {
        return refused("no cluster lists a storage: there are no backups to move");
    }

    let message = format!(
        "no storage `{}`; the clusters have `{}`",
        storage.escape_debug(),
        names.join("`, `")
    );
    refused(message).hint(Hint::flag(
        Flag::STORAGE,
        ArgumentValue::known_or(closest_name(storage, names), "NAME"),
    ))
}
