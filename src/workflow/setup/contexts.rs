//! Looks for the clusters of a repository in the contexts of a kubeconfig.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_adapters::threads::parallel;
use leeward_core::failure::{Failure, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::ReadResult;
use leeward_core::model::name::closest_name;
use leeward_core::model::observed::ClusterState;
use leeward_core::report::abbreviate_list;
use leeward_core::setup::{ContextChoice, ContextSource, Sighting, choose_contexts};
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::subject::SetupSubject;
use crate::state::sites::{SiteListing, check_identity, cluster_request};

/// The most contexts that are read without being named. Each may start a credential plugin.
const MAX_UNNAMED_CONTEXTS: usize = 32;

/// Selects the contexts in which to look.
#[derive(Debug, Clone)]
pub(crate) struct ContextSearch {
    pub(crate) access: KubeOptions,
    /// If empty, all contexts of the kubeconfig are read.
    pub(crate) contexts: Vec<String>,
    /// Whether to contact no API server, and compare only names.
    pub(crate) is_offline: bool,
}

/// The results of looking for all clusters in one context.
#[derive(Default)]
struct ContextReading<'a> {
    sightings: Vec<(&'a ClusterId, Sighting)>,
    /// The reason why some clusters were not read.
    error: Option<String>,
}

/// Returns a context for each cluster, and a note for each context that could not be read.
pub(super) fn find_contexts(
    repository: &SetupSubject,
    search: &ContextSearch,
) -> anyhow::Result<(Vec<ContextChoice>, Vec<Finding>)> {
    let SetupSubject { fleet, sites, .. } = repository;
    let contexts = select_contexts(search)?;
    let readings = parallel::map(&contexts, |context| {
        if search.is_offline {
            return ContextReading::unread(fleet, None);
        }
        let access = KubeOptions {
            context: Some(context.clone()),
            ..search.access.clone()
        };
        match sites.connect(&access) {
            Ok(client) => ContextReading::read(fleet, &client),
            Err(error) => ContextReading::unread(fleet, Some(to_external_failure(&error).message)),
        }
    });

    let mut sightings: BTreeMap<&ClusterId, Vec<(&str, Sighting)>> =
        fleet.clusters().map(|id| (id, Vec::new())).collect();
    let mut findings = Vec::new();
    for (context, reading) in contexts.iter().zip(readings) {
        for (id, sighting) in reading.sightings {
            sightings.entry(id).or_default().push((context, sighting));
        }
        findings.extend(reading.error.map(|error| {
            let message = format!("context `{context}` was not read: {error}");
            Finding::warn(ids::CONTEXT_UNREAD, message)
        }));
    }

    Ok((choose_contexts(&sightings), findings))
}

/// Returns the live clusters in those contexts that the user has named, but that no entry of
/// `choices` uses. Without an entry in `leeward.yaml`, nothing would watch these sites.
///
/// If Git has only clusters that leeward cannot change, all contexts are searched.
pub(super) fn find_other_sites(
    repository: &SetupSubject,
    search: &ContextSearch,
    choices: &[ContextChoice],
) -> anyhow::Result<(Vec<ContextChoice>, Vec<Finding>)> {
    // A live cluster gets the key `NAMESPACE/NAME` in `leeward.yaml`. Reserve the names of the
    // clusters in Git, because such a key would match them too.
    let mut taken: BTreeSet<String> = repository
        .fleet
        .clusters()
        .map(ClusterId::namespaced_name)
        .collect();
    let mut found = Vec::new();
    let mut findings = Vec::new();
    let has_only_unmanaged = choices.is_empty() && !repository.findings.is_empty();
    let contexts = if has_only_unmanaged {
        select_contexts(search)?
    } else {
        search.contexts.clone()
    };
    for context in &contexts {
        if search.is_offline
            || choices
                .iter()
                .any(|choice| choice.context.as_ref() == Some(context))
        {
            continue;
        }

        let access = KubeOptions {
            context: Some(context.clone()),
            ..search.access.clone()
        };
        let listing = match SiteListing::read(
            repository.sites,
            &Arc::default(),
            &BTreeSet::new(),
            &access,
            &BTreeSet::new(),
        ) {
            Ok(listing) => listing,
            // Skip an unreadable context that the user has not named. `find_contexts` reports it.
            Err(_) if search.contexts.is_empty() => continue,
            Err(error) => return Err(error),
        };
        findings.extend(listing.unlisted.iter().map(|site| site.source.to_finding()));
        for live in listing.clusters {
            let cluster = format!("{}/{}", live.state.meta.namespace, live.state.meta.name);
            if taken.insert(cluster.clone()) {
                found.push(ContextChoice {
                    cluster,
                    context: Some(context.clone()),
                    source: ContextSource::Live,
                });
            } else {
                let message = format!(
                    "`{cluster}` in context `{context}` gets no entry, because another cluster has its name"
                );
                findings.push(
                    Finding::warn(ids::CLUSTER_NOT_WATCHED, message)
                        .hint("run `check` and `advance` with that `--context` too"),
                );
            }
        }
    }
    Ok((found, findings))
}

pub(super) fn select_contexts(search: &ContextSearch) -> anyhow::Result<Vec<String>> {
    let all = search.access.context_names()?;
    if search.contexts.is_empty() {
        if all.len() > MAX_UNNAMED_CONTEXTS && !search.is_offline {
            let count = all.len();
            let message = format!(
                "the kubeconfig has {count} contexts, and at most {MAX_UNNAMED_CONTEXTS} are read without being named"
            );
            let hint = Hint::flag(Flag::CONTEXT, placeholder("NAME,NAME"));
            return Err(refused(message).hint(hint).into());
        }
        return Ok(all);
    }

    // Offline, the contexts may be those of another machine.
    let is_missing = |name: &&String| !search.is_offline && !all.contains(name);
    if let Some(missing) = search.contexts.iter().find(is_missing) {
        return Err(missing_context_error(missing, &all).into());
    }
    let mut seen = BTreeSet::new();
    let unique = search.contexts.iter().filter(|name| seen.insert(*name));
    Ok(unique.cloned().collect())
}

fn missing_context_error(name: &str, known: &[String]) -> Failure {
    let message = format!("the kubeconfig has no context `{name}`");
    let Some(first) = known.first() else {
        return refused(message).hint(Hint::switch(Flag::OFFLINE));
    };

    let closest = closest_name(name, known.iter().map(String::as_str)).unwrap_or(first);
    refused(format!("{message}; it has {}", abbreviate_list(known)))
        .hint(Hint::flag(Flag::CONTEXT, closest))
}

impl<'a> ContextReading<'a> {
    fn unread(fleet: &'a Fleet, error: Option<String>) -> Self {
        let sightings = fleet.clusters().map(|id| (id, Sighting::Possible));
        Self {
            sightings: sightings.collect(),
            error,
        }
    }

    fn read(fleet: &'a Fleet, client: &KubeClient) -> Self {
        let request = |id: &ClusterId| Some(cluster_request(id.namespace.as_deref()?, &id.name));
        let requests: BTreeMap<_, _> = (fleet.clusters().filter_map(request))
            .map(|request| (request.id.clone(), request))
            .collect();
        let results = client.read(&requests.into_values().collect::<Vec<_>>());

        let mut reading = Self::default();
        for id in fleet.clusters() {
            let sighting = match request(id).map(|request| &results[&request.id]) {
                Some(ReadResult::Absent(_)) => continue,
                Some(ReadResult::Found(object)) => {
                    let live = ClusterState::from_value(object);
                    match check_identity(fleet, id, client, &live) {
                        Ok(()) => Sighting::Confirmed { uid: live.meta.uid },
                        Err(mismatch) if mismatch.is_certain() => continue,
                        Err(_) => Sighting::Possible,
                    }
                }
                Some(ReadResult::Unread(error)) => {
                    reading.error.get_or_insert_with(|| error.message.clone());
                    Sighting::Possible
                }
                None => Sighting::Possible,
            };
            reading.sightings.push((id, sighting));
        }
        reading
    }
}
