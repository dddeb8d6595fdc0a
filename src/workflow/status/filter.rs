//! Limits the status report to the requested incident and clusters.
//! An unknown name is an error, because a typo must not look like "no incident is open".

use std::collections::BTreeSet;

use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::BufferLinks;
use leeward_core::model::name::{closest_cluster_name, closest_name};
use leeward_core::model::selector::Selector;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use leeward_kustomize::restrict::Restrictor;

use super::incident_clusters::IncidentClusters;
use crate::state::Workspace;
use crate::state::incidents::IncidentRecord;

/// The default selects all incidents.
#[derive(Clone, Copy, Default)]
pub(crate) struct IncidentFilter<'a> {
    pub(super) incident: Option<&'a str>,
    /// Empty for all clusters.
    pub(super) clusters: &'a [String],
    /// Overrides the load restrictor when the clusters are looked up.
    pub(super) restrictor: Option<Restrictor>,
}

pub(super) struct FilterOutcome {
    pub(super) hidden_incident_count: usize,
    /// Set if a requested cluster was not found, but could be in a root that does not build.
    pub(super) failure: Option<Failure>,
}

/// Removes the records that the request does not ask for.
pub(super) fn retain_requested(
    records: &mut Vec<IncidentRecord>,
    workspace: &Workspace,
    filter: IncidentFilter<'_>,
) -> anyhow::Result<FilterOutcome> {
    let total_count = incident_ids(records).len();
    // Look the cluster names up before `--incident` removes records that may mention them.
    let mut names_without_incident = filter.clusters.to_vec();
    names_without_incident.retain(|name| !has_incident(records, name));

    if let Some(id) = filter.incident {
        ensure_incident_exists(records, id)?;
        let links = BufferLinks::new(records.iter().filter_map(|record| record.incident.as_ref()));
        let linked: BTreeSet<String> = links.linked_ids(id).into_iter().map(Into::into).collect();
        records.retain(|record| record.id == *id || linked.contains(&record.id));
    }

    let mut failure = None;
    if !filter.clusters.is_empty() {
        // Building every root (deployed folder) is slow, so it is done only if a name appears in
        // no incident file, or if an incident file is unreadable.
        let needs_roots = !names_without_incident.is_empty()
            || records.iter().any(|record| record.incident.is_none());
        let roots = if needs_roots {
            IncidentClusters::for_all_roots(workspace, filter.restrictor)?
        } else {
            IncidentClusters::default()
        };

        let exists = |name: &str| {
            roots
                .clusters
                .values()
                .flatten()
                .any(|cluster| cluster.id.matches_selector(name))
        };

        if let Some(name) = names_without_incident.iter().find(|name| !exists(name)) {
            let error = unknown_cluster_error(name, &roots, records);
            // A root that does not build could have the cluster, so the report is still shown then.
            if roots.errors.is_empty() {
                return Err(error.into());
            }
            failure = Some(error);
        }

        records.retain(|record| {
            filter
                .clusters
                .iter()
                .any(|name| may_belong_to(record, name, &roots))
        });
    }

    Ok(FilterOutcome {
        hidden_incident_count: total_count - incident_ids(records).len(),
        failure,
    })
}

fn has_incident(records: &[IncidentRecord], cluster_name: &str) -> bool {
    records
        .iter()
        .filter_map(|record| record.incident.as_ref())
        .any(|incident| incident.cluster.matches_selector(cluster_name))
}

/// Returns whether a record can be about this cluster. An unreadable file can be about any cluster
/// of its root.
fn may_belong_to(record: &IncidentRecord, cluster_name: &str, roots: &IncidentClusters) -> bool {
    if let Some(incident) = &record.incident {
        return incident.cluster.matches_selector(cluster_name);
    }

    if let Some(requested_root) = Selector::new(cluster_name).root {
        let root = if record.root().is_empty() {
            "."
        } else {
            record.root()
        };
        return requested_root.trim_end_matches('/') == root;
    }

    match roots.clusters.get(record.root()) {
        Some(clusters) => clusters
            .iter()
            .any(|cluster| cluster.id.matches_selector(cluster_name)),
        // The root was not built, so it can have any cluster.
        None => true,
    }
}

fn unknown_cluster_error(
    name: &str,
    roots: &IncidentClusters,
    records: &[IncidentRecord],
) -> Failure {
    let message = format!(
        "no cluster `{}` in the base or in an incident",
        name.escape_debug()
    );
    if let Some((root, error)) = roots.errors.first_key_value() {
        return refused(format!("{message}, but `{root}` does not build: {error}"))
            .hint(SuggestedCommand::leeward(Subcommand::Build).operand(root));
    }

    let mut known: BTreeSet<String> = roots
        .clusters
        .values()
        .flatten()
        .map(|cluster| cluster.id.to_string())
        .collect();
    known.extend(
        records
            .iter()
            .filter_map(|record| record.incident.as_ref())
            .map(|incident| incident.cluster.to_selector()),
    );

    let known: Vec<&str> = known.iter().map(String::as_str).collect();

    match closest_cluster_name(name, &known) {
        Some(similar) => refused(format!("{message} (known: `{}`)", known.join("`, `")))
            .hint(Hint::flag(Flag::CLUSTER, similar)),
        None => refused(message).hint(Hint::flag(Flag::BASE, placeholder("REV"))),
    }
}

fn ensure_incident_exists(records: &[IncidentRecord], id: &str) -> Result<(), Failure> {
    let known: Vec<&str> = incident_ids(records).into_iter().collect();
    if known.contains(&id) {
        return Ok(());
    }

    let message = format!(
        "no incident `{}` in the base or on a branch of leeward",
        id.escape_debug()
    );
    Err(
        match closest_name(id, known.iter().copied()).or(known.first().copied()) {
            Some(similar) => refused(format!("{message} (known: `{}`)", known.join("`, `")))
                .hint(Hint::flag(Flag::INCIDENT, similar)),
            None => refused(message).hint(Hint::omit(Flag::INCIDENT)),
        },
    )
}

fn incident_ids(records: &[IncidentRecord]) -> BTreeSet<&str> {
    records.iter().map(|record| record.id.as_str()).collect()
}
