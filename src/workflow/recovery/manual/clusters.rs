//! Reads the live clusters that a change by hand can be about.

use std::collections::BTreeMap;

use anyhow::Context as _;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::fleet::Fleet;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::{Object, PXC_KIND};
use leeward_core::model::observed::ClusterState;
use leeward_core::model::path::RepoPath;
use leeward_core::model::selector::Selector;
use leeward_core::plan::LiveRecords;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use serde_json::Value;

use super::definition::Definition;
use crate::state::sites::{check_identity, cluster_lookup, cluster_request};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::evidence::provenance::has_other_source;

/// The number of characters of a cluster's UID in the name of its root.
const UID_PREFIX_LENGTH: usize = 8;

pub(super) type ManualClusters = BTreeMap<ClusterId, ManualCluster>;

pub(super) struct ManualCluster {
    /// The cluster without its incident records.
    pub(crate) cluster: Cluster,
    pub(crate) records: LiveRecords,
    /// The object as the API server returned it.
    pub(crate) object: Value,
    pub(crate) definition: Definition,
    /// The value of `--cluster` that selects it.
    pub(crate) selector: String,
}

/// Returns the clusters to select from, and the access with the context that they were read from.
/// Returns `None` if the request is about clusters that leeward can change in Git.
pub(super) fn find_live_clusters(
    state: &PlanContext,
    access: &KubeOptions,
    is_requested: bool,
) -> anyhow::Result<Option<(ManualClusters, KubeOptions)>> {
    if !is_requested && !may_mean_unmanaged(state) {
        return Ok(None);
    }

    let access = KubeOptions {
        context: (access.context.clone()).or_else(|| state.config.context.clone()),
        ..access.clone()
    };
    let client = state.workspace.sites().connect(&access)?;
    let selectors = &state.request.selection.clusters;
    let fleet = state.fleet()?;

    let mut unmanaged = Vec::new();
    let mut declared = Vec::new();
    let mut other_names = Vec::new();
    for object in read_objects(&client, selectors)? {
        let in_git = identify(state, &fleet, &client, &object);
        let id = live_id(&object, in_git, client.context())?;
        if !selectors.is_empty() && !selectors.iter().any(|name| id.matches_selector(name)) {
            other_names.push(id.namespaced_name());
        } else if in_git.is_some() {
            declared.push((id, object, in_git));
        } else if is_requested || !state.may_be_in_broken_root(&id.name) {
            unmanaged.push((id, object, in_git));
        } else {
            // The cluster may be in a root that does not build. Let the caller report the error of
            // that root, which is more useful.
            return Ok(None);
        }
    }

    // With `--manual`, also include the clusters that Git declares, but only if the user has named
    // them or no unmanaged cluster was found.
    if is_requested && (unmanaged.is_empty() || !selectors.is_empty()) {
        unmanaged.extend(declared);
    }
    if unmanaged.is_empty() {
        return Err(not_found_error(selectors, &other_names, &client).into());
    }

    let mut clusters = ManualClusters::new();
    for (id, object, in_git) in unmanaged {
        let checked = fleet.check_context(&id, client.context());
        checked.map_err(|mismatch| mismatch.to_failure(&id, &client.describe()))?;
        clusters.insert(id.clone(), load_cluster(state, &id, object, in_git)?);
    }

    let access = KubeOptions {
        context: client.context().map(str::to_owned),
        ..access
    };
    Ok(Some((clusters, access)))
}

/// Returns whether the request can be about a cluster that no root builds.
fn may_mean_unmanaged(state: &PlanContext) -> bool {
    let selectors = &state.request.selection.clusters;
    let has_unmanaged = !state.inventory.unmanaged.is_empty() || state.has_root_with_charts();
    if state.clusters.is_empty() {
        return has_unmanaged || state.broken_roots.is_empty();
    }

    let is_declared = |selector: &String| {
        (state.clusters.iter()).any(|cluster| cluster.id.matches_selector(selector))
    };
    has_unmanaged && !selectors.is_empty() && !selectors.iter().any(is_declared)
}

/// Reads the clusters that `selectors` name, which needs no permission to list. Lists all clusters
/// if a selector has no namespace or finds nothing.
fn read_objects(client: &KubeClient, selectors: &[String]) -> anyhow::Result<Vec<Object>> {
    let to_request = |selector: &String| {
        let selector = Selector::new(selector);
        Some(cluster_request(selector.namespace?, selector.name))
    };
    let requests: Option<Vec<_>> = selectors.iter().map(to_request).collect();

    let mut objects = Vec::new();
    for result in client.read(&requests.unwrap_or_default()).into_values() {
        match result {
            ReadResult::Found(value) => objects.push(Object::new(value)),
            ReadResult::Absent(_) => {}
            ReadResult::Unread(RequestError { message, hint, .. }) => {
                let failure = external(message).optional_hint(hint);
                return Err(failure).context("failed to read the cluster");
            }
        }
    }
    if !objects.is_empty() {
        return Ok(objects);
    }

    let values = cluster_lookup::list_candidates(client).context("failed to list the clusters")?;
    Ok(values.into_iter().map(Object::new).collect())
}

/// Returns the cluster in Git that a live object is known to be.
fn identify<'a>(
    state: &'a PlanContext,
    fleet: &Fleet,
    client: &KubeClient,
    object: &Object,
) -> Option<&'a Cluster> {
    let live = ClusterState::from_value(&object.value);
    state.clusters.iter().find(|cluster| {
        cluster.id.name == live.meta.name
            && cluster.id.may_be_in(&live.meta.namespace)
            && check_identity(fleet, &cluster.id, client, &live).is_ok()
    })
}

/// Returns the id of a live cluster.
///
/// The root is part of the folder on a new storage. Clusters with the same name on other sites must
/// not share that folder, so one without a root in Git gets its namespace and the start of its UID.
pub(super) fn live_id(
    object: &Object,
    in_git: Option<&Cluster>,
    context: Option<&str>,
) -> Result<ClusterId, Failure> {
    let namespace = object.id.namespace.clone();
    let root = if let Some(cluster) = in_git {
        cluster.id.root.clone()
    } else {
        let unique = (object.string_at("/metadata/uid")).or(context);
        let characters = unique.unwrap_or_default().chars();
        let suffix: String = (characters.filter(char::is_ascii_alphanumeric))
            .take(UID_PREFIX_LENGTH)
            .collect();
        RepoPath::parse(&format!(
            "{}-{suffix}",
            namespace.as_deref().unwrap_or_default()
        ))?
    };

    Ok(ClusterId {
        root,
        namespace,
        name: object.id.name.clone(),
    })
}

fn load_cluster(
    state: &PlanContext,
    id: &ClusterId,
    object: Object,
    in_git: Option<&Cluster>,
) -> anyhow::Result<ManualCluster> {
    if let Some(overlay) = state.incidents_of(id).first() {
        let message = format!(
            "`{id}` has the open incident `{}` in Git, whose overlay would conflict with a change by hand",
            overlay.incident.id
        );
        let status = SuggestedCommand::leeward(Subcommand::Status);
        let hint = state.request.repository.apply_to(status);
        return Err(refused(message).hint(hint).into());
    }

    let mut cluster = Cluster::from_partial_object(&id.root, &object, None)
        .with_context(|| format!("failed to read the live `{}`", id.namespaced_name()))?;
    let source = match in_git {
        Some(_) if has_other_source(state, id)? => None,
        other => other,
    };
    Ok(ManualCluster {
        records: LiveRecords::extract(&mut cluster)?,
        definition: Definition::find(state, &object, source),
        selector: in_git.map_or_else(|| id.namespaced_name(), |_| id.to_string()),
        object: object.value,
        cluster,
    })
}

fn not_found_error(selectors: &[String], other_names: &[String], client: &KubeClient) -> Failure {
    let server = client.describe();
    match other_names.first() {
        Some(first) => refused(format!(
            "no cluster `{}` in {server}: there are `{}`",
            selectors.join("`, `").escape_debug(),
            other_names.join("`, `")
        ))
        .hint(Hint::flag(Flag::CLUSTER, first)),
        None => refused(format!("no `{PXC_KIND}` in {server}"))
            .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME"))),
    }
}
