//! Diagnoses every live cluster, and combines their recoveries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::diagnose::{DeclaredEndpoints, RecoveryNeed, group_recoveries};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::name::closest_name;
use leeward_core::model::server_id::ServerId;
use leeward_core::report::{DiagnosedCluster, DiagnosisList, SuggestedRecovery};
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, placeholder};

use super::shared_reads::SharedReads;
use super::summary::invocation;
use super::{DiagnoseOutcome, DiagnoseRequest, diagnose_subject, run_for_one};
use crate::state::deployment::ClusterSet;
use crate::state::sites::{AllClusters, Visited};
use crate::state::{ProbeCache, Workspace};

pub(crate) enum AllOutcome {
    /// There is only one cluster.
    One(Box<DiagnoseOutcome>),
    Several {
        report: DiagnosisList,
        notes: Vec<String>,
        /// Set if a cluster was not read, or no cause was found for it.
        failure: Option<Failure>,
    },
}

/// Diagnoses the clusters of the context in `access`, or else of every context in `leeward.yaml`.
pub(crate) fn run_all(
    workspace: &Workspace,
    request: &DiagnoseRequest,
    access: &KubeOptions,
    now: Timestamp,
) -> anyhow::Result<AllOutcome> {
    let mut clusters = AllClusters::find(workspace.sites(), workspace.survey_fleet(), access)?;
    if let Some(mut only) = clusters.connect_if_only()? {
        let outcome = run_for_one(workspace, request, Some(&mut only), now)?;
        return Ok(AllOutcome::One(Box::new(outcome)));
    }
    if !request.options.probe.credentials.is_empty() {
        let message = "`--credentials` has the keys of one cluster, and there are several: name it, or use `--read-secrets`";
        let hint = Hint::flag(Flag::CLUSTER, placeholder("NAMESPACE/NAME"));
        return Err(refused(message).hint(hint).into());
    }
    if let Some(storage) = &request.options.subject.storage {
        keep_clusters_with(&mut clusters, storage)?;
    }

    let shared =
        SharedReads::for_several(workspace, Arc::new(ProbeCache::new(workspace.forwards())));
    let results = clusters.visit(|live, selector, access| {
        let mut request = request.clone();
        request.options.access_flags = access.to_flags();
        request.options.live = Some(access.clone());
        request.options.subject.clusters = vec![selector.to_owned()];
        diagnose_subject(&request, &shared, Some(live), now)
    });

    let mut notes = std::mem::take(&mut clusters.notes);
    let recoveries = suggest_recoveries(request, &shared, &clusters, &results, &mut notes);
    let mut rows = Vec::new();
    for Visited { row, value, .. } in results {
        let own_notes = value.iter().flat_map(|outcome| &outcome.notes);
        notes.extend(own_notes.map(|note| format!("{}: {note}", row.label())));
        rows.push(DiagnosedCluster {
            row,
            diagnosis: value.map(|outcome| outcome.report),
        });
    }

    let report = DiagnosisList::new(rows, recoveries);
    let (count, total) = (report.inconclusive_count(), report.clusters.len());
    let failure =
        (count > 0).then(|| external(format!("no cause is known for {count} of {total} rows")));
    Ok(AllOutcome::Several {
        report,
        notes,
        failure,
    })
}

/// Leaves out the clusters that do not have `storage`. Refuses a name that no cluster has.
fn keep_clusters_with(clusters: &mut AllClusters, storage: &str) -> Result<(), Failure> {
    let names: BTreeSet<String> = clusters.storage_names().cloned().collect();
    if !names.is_empty() && !names.contains(storage) {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let message = format!(
            "no cluster has a storage `{}`; there are `{}`",
            storage.escape_debug(),
            names.join("`, `")
        );
        let suggestion = ArgumentValue::known_or(closest_name(storage, names), "NAME");
        return Err(refused(message).hint(Hint::flag(Flag::STORAGE, suggestion)));
    }
    clusters.retain_with_storage(storage);
    Ok(())
}

/// Returns one suggested command for each group of clusters that need the same recovery.
fn suggest_recoveries(
    request: &DiagnoseRequest,
    shared: &SharedReads<'_>,
    live: &AllClusters,
    results: &[Visited<DiagnoseOutcome>],
    notes: &mut Vec<String>,
) -> Vec<SuggestedRecovery> {
    // Errors from Git are ignored here. `AllClusters` has already identified each cluster, and has
    // added a note for the roots that do not build.
    let base = shared.workspace.base().ok();
    let declared = base
        .and_then(|base| base.clusters().ok())
        .filter(|declared| !declared.clusters.is_empty());
    let name_in_git = |id: &ClusterId| declared.map(|declared| declared.selector(id));

    let placed = live.place(declared.map_or(&[], |declared| &declared.clusters));
    let mut labels = ServerLabels::default();
    let mut needs = Vec::new();
    for Visited { row, id, value } in results {
        let Some(outcome) = value else { continue };
        let Some(action_flags) = outcome.action_flags.clone() else {
            continue;
        };
        if id.is_none() && declared.is_some() {
            notes.push(format!(
                "{}: no single cluster in Git matches it, so the suggested commands leave it out; `--manual` plans it from its live settings",
                row.label()
            ));
            continue;
        }
        let name = id.as_ref().and_then(name_in_git).or(row.cluster.clone());
        let in_git = id.as_ref().and_then(|id| placed.get(id));
        let server = outcome
            .report
            .failing_endpoint()
            .map(|endpoint| match in_git {
                Some(cluster) => labels.insert(cluster, endpoint),
                None => endpoint.to_owned(),
            });
        needs.extend(name.map(|cluster| RecoveryNeed {
            cluster,
            endpoint: server,
            storages: outcome.report.subject.storages.clone(),
            action_flags,
        }));
    }

    let invocation = invocation(&request.options, shared.is_on_forge);
    // If a root does not build, it is not known which other clusters use a server.
    let complete = declared.filter(|declared| declared.broken_roots.is_empty());
    let endpoints =
        complete.map_or_default(|declared| index_servers(declared, &placed, &mut labels));
    let groups = group_recoveries(&needs, &endpoints).into_iter();
    groups
        .map(|group| SuggestedRecovery {
            next: Some(invocation.recovery_command(&group.flags).into()),
            clusters: group.clusters,
            endpoint: group.endpoint.as_deref().map(ServerLabels::endpoint),
            left_out: group.left_out,
        })
        .collect()
}

/// Gives each server a label of the form `ENDPOINT#NUMBER`. One endpoint can be a different server on
/// each site, but [`group_recoveries`] takes only strings.
#[derive(Default)]
struct ServerLabels(BTreeMap<ServerId, String>);

impl ServerLabels {
    fn insert(&mut self, cluster: &Cluster, endpoint: &str) -> String {
        let number = self.0.len();
        let entry = self.0.entry(cluster.server_at(endpoint));
        entry
            .or_insert_with(|| format!("{endpoint}#{number}"))
            .clone()
    }

    fn endpoint(label: &str) -> String {
        label.split('#').next().unwrap_or_default().to_owned()
    }
}

fn index_servers(
    declared: &ClusterSet,
    placed: &BTreeMap<ClusterId, Cluster>,
    labels: &mut ServerLabels,
) -> DeclaredEndpoints {
    let mut endpoints = DeclaredEndpoints::default();
    for cluster in placed.values() {
        let name = declared.display_name(&cluster.id);
        for storage in cluster.backup.storages.values() {
            let is_in_use = cluster.backup.uses(&storage.name);
            let server = labels.insert(cluster, &storage.endpoint());
            endpoints.add(&name, &storage.name, &server, is_in_use);
        }
    }
    endpoints
}
