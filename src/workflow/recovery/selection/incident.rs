//! Decides which incident a run belongs to: the requested one, else an open one for the same
//! failure, else a new one.
//!
//! An incident has one action (failover, buffer on volumes, planned move, key rotation or repair)
//! and goes through stages: protect, resume, failback and cleanup.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{Action, Incident, IncidentCause, IncidentCluster, Stage};
use leeward_core::model::name::IncidentId;
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::server_id::ServerId;
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::TargetType;
use leeward_core::plan::selection::describe_open_incidents;
use leeward_core::plan::{generate_incident_id, needs_new_incident};
use leeward_core::redact::sanitize_line;
use leeward_core::report::ClockReport;
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

use super::diagnosed_clusters::check_diagnosis_subject;
use super::diagnosis::SavedDiagnosis;
use super::repair::{find_open_repair, resolve_settings};
use super::selected::SelectedCluster;
use crate::state::incidents::branch_name;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::overlay::ineffective::find_proposed_repairs;
use crate::workflow::recovery::request::{IncidentOptions, RecoveryRequest};

/// The incident of this run.
#[derive(Debug, Clone)]
pub(crate) struct ResolvedIncident {
    pub(crate) id: IncidentId,
    pub(crate) action: Action,
    pub(crate) stage: Stage,
    /// In RFC 3339 format.
    pub(crate) opened_at: String,
    pub(crate) cause: IncidentCause,
    /// For stage protect of a repair, the requested values.
    pub(crate) settings: RepairSettings,
    /// The deadlines from the diagnosis, if there is one.
    pub(crate) clock: Vec<ClockReport>,
    /// Findings about incidents that were open before this run.
    pub(crate) findings: Vec<Finding>,
    /// Every open incident, in the base or on a branch.
    pub(crate) open_incidents: Vec<Incident>,
}

/// Finds the open incident that this run continues, or starts a new one. `selected` is never empty.
///
/// `requested` has the same clusters with the storages that the request named. They differ if the
/// run starts at a buffer.
pub(crate) fn resolve_incident(
    state: &PlanContext,
    selected: &[SelectedCluster],
    requested: &[SelectedCluster],
    now: Timestamp,
) -> anyhow::Result<ResolvedIncident> {
    let branches = &state.branches;
    let open_incidents: Vec<Incident> = state.known_incidents().cloned().collect();
    let action = resolve_action(state, selected)?;
    let servers = find_failed_servers(state, selected)?;
    let is_same_server = |incident: &Incident| servers.contains(&state.failed_server(incident));

    let failed_storages: BTreeSet<&String> = selected
        .iter()
        .map(|selected_cluster| &selected_cluster.storage)
        .collect();

    // A storage that fails again after a failback starts a new incident, even if other clusters of
    // the old one have not failed back yet.
    let passed_ids = find_passed_ids(state, selected);
    let is_over = |incident: &Incident| {
        let has_passed =
            incident.stage == Stage::Failback || passed_ids.contains(incident.id.as_str());
        has_passed && state.request.incident.stage == Stage::Protect
    };
    let orphaned_ids = find_orphaned_ids(state, selected);
    let is_candidate = |incident: &&Incident| {
        may_be_same_failure(incident, &failed_storages)
            && !is_over(incident)
            && !orphaned_ids.contains(incident.id.as_str())
    };
    let continued = match &state.requested.id {
        Some(id) => open_incidents.iter().find(|incident| incident.id == *id),
        None if action == Action::Repair => find_open_repair(
            state,
            open_incidents.iter().filter(is_candidate),
            selected,
            &servers,
        ),
        None => open_incidents
            .iter()
            .filter(is_candidate)
            .filter(|incident| incident.action == action && is_same_server(incident))
            .max_by_key(|incident| &incident.opened_at),
    };
    let requested_id = state
        .requested
        .id
        .as_deref()
        .map(IncidentId::parse)
        .transpose()?;

    let id = match (requested_id, continued) {
        (Some(id), _) => id,
        (None, Some(incident)) => IncidentId::parse(&incident.id)?,
        (None, None) => state.unused_incident_id(&selected[0].storage, now)?,
    };

    if let Some(incident) = continued
        && incident.action != action
    {
        let message = format!(
            "incident `{id}` is a {}, not a {}",
            incident.action.as_str(),
            action.as_str()
        );
        return Err(refused(message).hint(Hint::omit(Flag::INCIDENT)).into());
    }

    refuse_dropping_clusters(state, &id, selected)?;

    let settings = resolve_settings(state, action, continued, selected)?;
    let mut findings = describe_open_incidents(&open_incidents, continued, is_same_server);
    findings.extend(branches.findings.iter().cloned());
    let diagnosis = state.request.diagnosis.as_ref();
    findings.extend(diagnosis.and_then(|diagnosis| diagnosis.check_action(action, &settings)));
    if let Some(foreign) =
        diagnosis.and_then(|diagnosis| check_diagnosis_subject(diagnosis, state, requested))
    {
        // The diagnosis is about something else. Refuse a repair that takes its new value from that
        // diagnosis, because a value for another storage would break this one.
        if state.request.repair.diagnosed.is_some() {
            return Err(Failure {
                hint: foreign.hint,
                ..refused(foreign.message)
            }
            .into());
        }
        findings.push(foreign);
    }

    let opened_at = match continued {
        Some(incident) => incident.opened_at.clone(),
        None => now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
    };
    let is_merged = is_stage_merged(state, &id, selected);
    let cause = resolve_cause(state.request, continued, is_merged);
    let clock = diagnosis.map_or_default(SavedDiagnosis::clock);

    Ok(ResolvedIncident {
        id,
        action,
        stage: state.request.incident.stage,
        opened_at,
        cause,
        settings,
        clock,
        findings,
        open_incidents,
    })
}

impl PlanContext<'_> {
    /// Returns an id that no open or recently ended incident has.
    pub(crate) fn unused_incident_id(
        &self,
        storage: &str,
        now: Timestamp,
    ) -> anyhow::Result<IncidentId> {
        let mut taken = self
            .branches
            .reserved_ids(self.repository, self.base, now)?;
        taken.extend(self.known_incidents().map(|incident| incident.id.clone()));
        Ok(generate_incident_id(storage, now, &taken)?)
    }
}

/// Returns the ids of the incidents that can no longer move the failed storage of a selected cluster:
/// their failback is merged, or the storage has a schedule that was added after their stage protect.
fn find_passed_ids<'a>(state: &'a PlanContext, selected: &[SelectedCluster]) -> BTreeSet<&'a str> {
    let mut ids = BTreeSet::new();
    for SelectedCluster { id, storage } in selected {
        let Some(cluster) = state.cluster(id) else {
            continue;
        };
        for merged in state.incidents_of(id) {
            let incident = &merged.incident;
            if incident.stage == Stage::Failback
                || needs_new_incident(incident, &cluster.backup, storage)
            {
                ids.insert(incident.id.as_str());
            }
        }
    }
    ids
}

/// Returns the ids of the incidents that a selected cluster cannot join, because its root still has
/// their overlay for a cluster that was renamed or removed.
fn find_orphaned_ids<'a>(
    state: &'a PlanContext,
    selected: &[SelectedCluster],
) -> BTreeSet<&'a str> {
    let joining = selected
        .iter()
        .filter(|cluster| state.incidents_of(&cluster.id).is_empty());
    let roots: BTreeSet<_> = joining.map(|cluster| &cluster.id.root).collect();
    state
        .incidents_in_base()
        .filter(|incident| {
            roots.contains(&incident.cluster.id().root) && state.find_cluster(incident).is_none()
        })
        .map(|incident| incident.id.as_str())
        .collect()
}

fn resolve_action(state: &PlanContext, selected: &[SelectedCluster]) -> Result<Action, Failure> {
    let action = known_action(state, selected)
        .or_else(|| target_action(state, state.cluster(&selected[0].id)?));

    match (action, state.request.incident.stage) {
        (Some(action), _) => Ok(action),
        // A cleanup can also remove an unused storage without an open incident.
        (None, Stage::Cleanup) => Ok(Action::Move),
        (None, Stage::Failback) => Err(no_merged_incident_error()),
        (None, Stage::Protect | Stage::Resume) => Err(usage(
            "no open incident has point-in-time recovery to turn on again",
        )
        .hint(Hint::flag(Flag::STAGE, "protect"))),
    }
}

/// Returns the error for a failback or cleanup without a merged incident.
pub(crate) fn no_merged_incident_error() -> Failure {
    usage("no incident is merged, so there is nothing to fail back or clean up")
        .hint(SuggestedCommand::leeward(Subcommand::Status))
}

/// Returns whether the base already has the requested stage of an incident for all selected clusters.
fn is_stage_merged(state: &PlanContext, id: &IncidentId, selected: &[SelectedCluster]) -> bool {
    let stage = state.request.incident.stage;
    selected.iter().all(|cluster| {
        (state.incidents_of(&cluster.id).into_iter())
            .any(|merged| merged.incident.id == id.as_str() && merged.incident.stage == stage)
    })
}

/// Returns the cause from the request's diagnosis and reason, or else the one that the continued
/// incident recorded.
fn resolve_cause(
    request: &RecoveryRequest,
    continued: Option<&Incident>,
    is_stage_merged: bool,
) -> IncidentCause {
    let recorded = continued.map_or_default(|incident| incident.cause.clone());
    let diagnosed = request
        .diagnosis
        .as_ref()
        .map(|diagnosis| sanitize_line(&diagnosis.summarize()));
    let given = request.incident.reason.as_deref().map(sanitize_line);
    // Keep the recorded reason if the cause is the same. A repeated diagnosis only quotes a newer
    // log line, which should not cause a new commit.
    let is_same_cause =
        (request.diagnosis.as_ref()).is_some_and(|diagnosis| diagnosis.cause() == recorded.name);
    // Ignore a new `--reason` once the stage is merged. Otherwise an alert that fires again would
    // open a pull request that changes only this text.
    let has_new_reason =
        (given.is_some() && !is_stage_merged) || (diagnosed.is_some() && !is_same_cause);
    let reasons: Vec<String> = given
        .into_iter()
        .chain(diagnosed)
        .filter(|reason| !reason.is_empty())
        .collect();

    IncidentCause {
        new_key: recorded.new_key,
        name: request
            .diagnosis
            .as_ref()
            .map_or(recorded.name, |diagnosis| diagnosis.cause().to_owned()),
        reason: if has_new_reason {
            reasons.join("; ")
        } else {
            recorded.reason
        },
    }
}

/// Returns whether `incident` may be about the current failure. A rotation or a repair has to cover
/// one of the `failed_storages`. Any other incident passes, because the caller matches it by its
/// endpoint.
fn may_be_same_failure(incident: &Incident, failed_storages: &BTreeSet<&String>) -> bool {
    !incident.action.is_in_place()
        || incident
            .affected
            .storages
            .iter()
            .any(|storage| failed_storages.contains(storage))
}

/// Refuses a selection that omits clusters of the existing proposal, because their patches would
/// be removed from its branch.
fn refuse_dropping_clusters(
    state: &PlanContext,
    id: &IncidentId,
    selected: &[SelectedCluster],
) -> anyhow::Result<()> {
    let branch = &branch_name(id.as_str(), state.request.incident.stage);
    let proposed = state
        .branches
        .open
        .iter()
        .filter(|(name, _)| name == branch)
        .map(|(_, incident)| incident);
    let ids: BTreeSet<ClusterId> = selected
        .iter()
        .flat_map(|selected_cluster| IncidentCluster::matching_ids(&selected_cluster.id))
        .collect();

    // A deleted cluster needs no recovery. Its absence is certain only if all roots were read.
    let still_exists =
        |incident: &&Incident| !state.has_all_roots || state.find_cluster(incident).is_some();
    let dropped: Vec<String> = proposed
        .chain(find_proposed_repairs(state, branch)?)
        .filter(|incident| !ids.contains(&incident.cluster.id()))
        .filter(still_exists)
        .map(|incident| incident.cluster.to_selector())
        .collect();

    if dropped.is_empty() {
        return Ok(());
    }

    if state.request.incident.confirmed_backup.is_some() {
        // `--confirmed-backup` covers one cluster, so selecting all of them would be refused too.
        let message = format!(
            "branch `{branch}` also has `{}`: merge it first, or prove each cluster with --verdict",
            dropped.join("`, `")
        );
        return Err(refused(message)
            .hint(SuggestedCommand::leeward(Subcommand::Status).flag(Flag::INCIDENT, id))
            .into());
    }

    let mut flags = Arguments::new();
    for cluster in selected
        .iter()
        .map(|selected_cluster| selected_cluster.id.to_string())
        .chain(dropped.iter().cloned())
    {
        flags = flags.flag(Flag::CLUSTER, cluster);
    }

    let message = format!(
        "branch `{branch}` also recovers `{}`, which this run would remove",
        dropped.join("`, `")
    );
    Err(refused(message).hint(flags).into())
}

/// Returns the requested action, or else that of the open incident.
pub(crate) fn known_action(state: &PlanContext, selected: &[SelectedCluster]) -> Option<Action> {
    let IncidentOptions { action, stage, .. } = &state.request.incident;
    let id = &state.requested.id;
    // Without `--incident`, stage protect may open a new incident, so it inherits no action.
    let is_later_stage = *stage != Stage::Protect;
    let is_candidate = |incident: &&Incident| {
        id.is_some() || (is_later_stage && incident.cluster.matches_id(&selected[0].id))
    };
    let find_incident = || state.candidate_incidents().into_iter().find(is_candidate);
    action.or_else(|| find_incident().map(|incident| incident.action))
}

/// Infers the action from the target: a buffer for volumes, a failover for S3.
pub(crate) fn target_action(state: &PlanContext, cluster: &Cluster) -> Option<Action> {
    if let Some(inline) = &state.request.target.inline {
        return Some(if matches!(inline, Target::Filesystem(_)) {
            Action::Buffer
        } else {
            Action::Failover
        });
    }

    let name = state.target.as_ref()?;
    if let Some(entry) = state.config.target(&cluster.id, name) {
        return Some(if entry.r#type == TargetType::S3 {
            Action::Failover
        } else {
            Action::Buffer
        });
    }

    let is_volume = cluster
        .backup
        .storages
        .get(name)
        .is_some_and(|storage| storage.kind() == "filesystem");
    Some(if is_volume {
        Action::Buffer
    } else {
        Action::Failover
    })
}

/// Returns the servers of the failed storage. Ignores clusters without that storage, which the planner
/// refuses later.
///
/// # Errors
/// Refuses several servers, unless they have one endpoint or already share an incident. A person
/// may know that such sites fail together.
pub(crate) fn find_failed_servers(
    state: &PlanContext,
    selected: &[SelectedCluster],
) -> anyhow::Result<BTreeSet<ServerId>> {
    let mut servers = BTreeSet::new();
    // The text to show for each endpoint.
    let mut endpoints = BTreeMap::new();
    for SelectedCluster { id, storage } in selected {
        if let Some(cluster) = state.cluster(id)
            && let Some(storage) = cluster.backup.storages.get(storage)
        {
            servers.insert(cluster.server_of(storage));
            endpoints.insert(storage.endpoint(), cluster.display_endpoint(storage));
        }
    }

    // Accept different endpoints in a later stage of one incident. When it was opened, the live
    // clusters may have shown that they are one server, which Git alone does not.
    let incidents: BTreeSet<&String> = state
        .candidate_incidents()
        .into_iter()
        .map(|incident| &incident.id)
        .collect();
    let shares_incident = state.request.incident.stage != Stage::Protect && incidents.len() == 1;
    if servers.len() > 1 && endpoints.len() > 1 && !shares_incident {
        let message = format!(
            "the clusters' storages have different endpoints: `{}`",
            endpoints.into_values().collect::<Vec<_>>().join("`, `")
        );
        return Err(refused(message).hint("one run for each endpoint").into());
    }
    Ok(servers)
}
