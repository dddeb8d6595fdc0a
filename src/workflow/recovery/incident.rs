//! Which incident this run belongs to: named by a flag, open in the base or on a branch of leeward's, else new.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::base::BaseState;
use super::branches::Branches;
use super::clusters::Choice;
use super::diagnosis::{self, Diagnosis};
use super::ineffective_overlay::find_proposed_repairs;
use super::request::RecoveryRequest;
use crate::cli::IncidentArgs;
use crate::failure::{Failure, refused, usage};
use crate::lifecycle::has_resume_stage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::{Action, Cause, ClusterName, FoundIncident, Incident, Stage};
use crate::model::name::IncidentId;
use crate::model::shell::quoted;
use crate::model::target::Target;
use crate::model::target_entry::TargetType;
use crate::plan::{endpoint_of, incident_id, open_incident};
use crate::redact::masked_lines;
use crate::report::ClockReport;

/// The incident of this run.
#[derive(Debug, Clone)]
pub(super) struct Found {
    /// Its id.
    pub id: IncidentId,
    /// What it does.
    pub action: Action,
    /// The stage of this run.
    pub stage: Stage,
    /// When it was opened.
    pub opened_at: String,
    /// Why.
    pub cause: Cause,
    /// How much time there was when it was diagnosed.
    pub clock: Vec<ClockReport>,
    /// Findings about incidents that were open before this run.
    pub findings: Vec<Finding>,
    /// Every open incident, in the base or on a branch.
    pub known: Vec<Incident>,
}

impl BaseState<'_> {
    /// Returns the cluster of an incident, if the base still has it.
    pub(super) fn find_cluster(&self, incident: &Incident) -> Option<&Cluster> {
        self.clusters_of(&incident.cluster.id().root).iter().find(|cluster| incident.cluster.names(&cluster.id))
    }

    /// Returns the refusal for a merged incident whose root does not build, or no longer has the recorded cluster.
    pub(super) fn missing_cluster_error(&self) -> Option<Failure> {
        let asked = self.request.incident.incident.as_ref();
        let mut merged = self.incidents.iter().filter(|found| asked.is_none_or(|id| *id == found.incident.id));

        for FoundIncident { incident, .. } in merged.clone() {
            if let Some(broken) = self.broken.iter().find(|broken| broken.root.path.as_str() == incident.cluster.root) {
                let root = broken.root.path.to_string();
                let cause = broken.failure().fact;
                let fact = format!("incident `{}` cannot continue until `{root}` builds again: {cause}", incident.id);
                return Some(
                    refused(fact).hint("correct or revert the edit that broke the build, and keep the overlay"),
                );
            }
        }

        let found = merged.find(|found| {
            self.roots.contains_key(&found.incident.cluster.id().root) && self.find_cluster(&found.incident).is_none()
        })?;
        let Incident { id, cluster, .. } = &found.incident;
        let fact = format!("incident `{id}` is for `{}`, but its root no longer has this cluster", cluster.shown());
        let hint = format!("if its name or namespace changed, correct `cluster` in {}/incident.yaml", found.folder);
        Some(refused(fact).hint(hint))
    }

    /// Returns the incidents in the base.
    pub(super) fn incidents_in_base(&self) -> impl Iterator<Item = &Incident> {
        self.incidents.iter().map(|found| &found.incident)
    }

    /// Returns every open incident, in the base or on a branch.
    pub(super) fn known_incidents(&self) -> impl Iterator<Item = &Incident> {
        self.incidents_in_base().chain(self.branches.open.iter().map(|(_, incident)| incident))
    }

    /// Returns the open incidents that this run can be about, as far as flags tell. Stage resume needs one that was merged.
    pub(super) fn asked_incidents(&self) -> Vec<&Incident> {
        let IncidentArgs { incident: id, stage, .. } = &self.request.incident;
        if let Some(id) = id {
            return self.known_incidents().filter(|incident| incident.id == *id).collect();
        }
        if *stage == Stage::Protect {
            return self.known_incidents().filter(|incident| incident.stage == Stage::Protect).collect();
        }
        if *stage >= Stage::Failback {
            return self.incidents_in_base().collect();
        }
        let of = |wanted: Stage| self.incidents_in_base().filter(move |incident| incident.stage == wanted);
        let waiting: Vec<&Incident> = of(Stage::Protect).filter(|incident| has_resume_stage(incident)).collect();
        if waiting.is_empty() { of(Stage::Resume).collect() } else { waiting }
    }
}

/// Finds or makes the incident.
pub(super) fn find(state: &BaseState, chosen: &[Choice], now: Timestamp) -> anyhow::Result<Found> {
    let branches = &state.branches;
    let known: Vec<Incident> = state.known_incidents().cloned().collect();
    let of_target = || target_action(state, state.cluster(&chosen[0].cluster)?);
    let action = known_action(state, chosen)
        .or_else(of_target)
        .or_else(|| (state.request.incident.stage == Stage::Cleanup).then_some(Action::Move))
        .ok_or_else(|| match state.request.incident.stage {
            Stage::Failback | Stage::Cleanup => none_merged(),
            _ => usage("no open incident has point-in-time recovery to turn on again").hint("--stage protect"),
        })?;
    let endpoint = endpoint(state, chosen)?;
    let storages: BTreeSet<&String> = chosen.iter().map(|choice| &choice.storage).collect();
    // A storage that fails again after its backups came home is another incident.
    let is_over =
        |incident: &Incident| incident.stage == Stage::Failback && state.request.incident.stage == Stage::Protect;
    let is_meant = |incident: &&Incident| is_same(incident, &storages) && !is_over(incident);
    let open = match &state.request.incident.incident {
        Some(id) => known.iter().find(|incident| incident.id == *id),
        None => open_incident(known.iter().filter(is_meant), action, &endpoint),
    };
    let asked = state.request.incident.incident.as_deref().map(IncidentId::parse).transpose()?;
    let mut taken = branches.taken.clone();
    taken.extend(known.iter().map(|incident| incident.id.clone()));
    let id = match (asked, open) {
        (Some(id), _) => id,
        (None, Some(open)) => IncidentId::parse(&open.id)?,
        (None, None) => incident_id(&chosen[0].storage, now, &taken)?,
    };
    if let Some(open) = open.filter(|open| open.action != action) {
        let fact = format!("incident `{id}` is a {}, not a {}", open.action.word(), action.word());
        return Err(refused(fact).hint("leave out --incident").into());
    }
    refuse_partial(state, branches, &format!("leeward/{id}/{}", state.request.incident.stage.word()), chosen)?;
    let mut findings = findings(&known, open, &endpoint);
    findings.extend(branches.findings.iter().cloned());
    let opened_at = open.map_or_else(|| now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(), |open| open.opened_at.clone());
    let diagnosis = state.request.diagnosis.as_ref();
    findings.extend(diagnosis.and_then(|diagnosis| diagnosis.finding(action)));
    findings.extend(diagnosis.and_then(|diagnosis| diagnosis::foreign(diagnosis, state, chosen)));
    let cause = cause(state.request, open);
    let clock = diagnosis.map(Diagnosis::clock).unwrap_or_default();
    Ok(Found { id, action, stage: state.request.incident.stage, opened_at, cause, clock, findings, known })
}

/// The refusal of a stage that ends an incident, if there is none.
pub(super) fn none_merged() -> Failure {
    usage("no incident is merged, so nothing has to come home or to be cleaned up").hint("leeward status")
}

/// Returns why: what was diagnosed and what a person gave as a reason in this run, else what the open incident says.
fn cause(request: &RecoveryRequest, open: Option<&Incident>) -> Cause {
    let was = open.map(|open| open.cause.clone()).unwrap_or_default();
    let said = request.diagnosis.as_ref().map(|diagnosis| one_line(&diagnosis.sentence()));
    let given = request.incident.reason.as_deref().map(one_line);
    let is_said = given.is_some() || said.is_some();
    let reasons: Vec<String> = given.into_iter().chain(said).filter(|reason| !reason.is_empty()).collect();
    Cause {
        name: request.diagnosis.as_ref().map_or(was.name, |diagnosis| diagnosis.cause().to_owned()),
        reason: if is_said { reasons.join("; ") } else { was.reason },
    }
}

/// Returns whether an incident is about the same failure: for a rotation the same keys, else the same endpoint.
fn is_same(incident: &Incident, failed: &BTreeSet<&String>) -> bool {
    incident.action != Action::Rotate || incident.from.storages.iter().any(|storage| failed.contains(storage))
}

/// Refuses to leave out clusters that the branch recovers already: their overlays would go from it.
fn refuse_partial(state: &BaseState, branches: &Branches, branch: &str, chosen: &[Choice]) -> anyhow::Result<()> {
    let of_branch = branches.open.iter().filter(|(name, _)| name == branch).map(|(_, incident)| incident);
    let ids: BTreeSet<ClusterId> =
        chosen.iter().flat_map(|choice| ClusterName::matching_ids(&choice.cluster)).collect();
    // A cluster that is gone from a base that was read whole has nothing left to recover.
    let is_there = |incident: &&Incident| !state.is_whole || state.find_cluster(incident).is_some();
    let left: Vec<String> = of_branch
        .chain(find_proposed_repairs(state, branch)?)
        .filter(|incident| !ids.contains(&incident.cluster.id()))
        .filter(is_there)
        .map(|incident| incident.cluster.shown())
        .collect();
    if left.is_empty() {
        return Ok(());
    }
    if let (Some(_), Some(id)) = (&state.request.incident.confirmed_backup, branch.split('/').nth(1)) {
        // One name proves the backup of one cluster, so naming them all would be refused too.
        let fact = format!(
            "branch `{branch}` also has `{}`: merge it first, or prove each cluster with --verdict",
            left.join("`, `")
        );
        return Err(refused(fact).hint(format!("leeward status --incident {}", quoted(id))).into());
    }
    let all = chosen.iter().map(|choice| choice.cluster.to_string()).chain(left.iter().cloned());
    let flags: Vec<String> = all.map(|cluster| format!("--cluster {}", quoted(&cluster))).collect();
    let fact = format!("branch `{branch}` also recovers `{}`, which this run would remove", left.join("`, `"));
    Err(refused(fact).hint(flags.join(" ")).into())
}

/// Returns a text on one line and without what could be a secret: what has no shape of its own, or hides another,
/// becomes a space.
pub(super) fn one_line(text: &str) -> String {
    let hides = |c: char| {
        c.is_control()
            || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
    };
    masked_lines(text).replace(hides, " ").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Says which incident this run continues, and which others are open for the same endpoint.
fn findings(known: &[Incident], open: Option<&Incident>, endpoint: &str) -> Vec<Finding> {
    let continued = open.map(|open| {
        Finding::note("incident-continued", format!("incident `{}`, opened {}, is continued", open.id, open.opened_at))
    });
    let is_other = |incident: &&Incident| {
        let is_open = incident.stage < Stage::Failback && incident.from.endpoint == endpoint;
        is_open && open.is_none_or(|open| open.id != incident.id)
    };
    let mut ids: Vec<(&str, Action)> =
        known.iter().filter(is_other).map(|incident| (incident.id.as_str(), incident.action)).collect();
    ids.sort_by_key(|(id, _)| *id);
    ids.dedup_by_key(|(id, _)| *id);
    let other = |(id, other): (&str, Action)| {
        let fact = format!("incident `{id}` ({}) is open for the same endpoint too", other.word());
        Finding::warn("incident-open", fact)
    };
    continued.into_iter().chain(ids.into_iter().map(other)).collect()
}

/// Returns what to do, as the flag or the open incident says.
pub(super) fn known_action(state: &BaseState, chosen: &[Choice]) -> Option<Action> {
    let IncidentArgs { action, incident: id, stage, .. } = &state.request.incident;
    let is_meant =
        |incident: &&Incident| id.is_some() || *stage != Stage::Protect && incident.cluster.names(&chosen[0].cluster);
    let of_incident = || state.asked_incidents().into_iter().find(is_meant);
    action.or_else(|| of_incident().map(|incident| incident.action))
}

/// Returns the action that the target's type calls for.
pub(super) fn target_action(state: &BaseState, cluster: &Cluster) -> Option<Action> {
    if let Some(inline) = &state.request.inline_target {
        return Some(if matches!(inline, Target::Filesystem(_)) { Action::Buffer } else { Action::Failover });
    }
    let name = state.target.as_ref()?;
    let entries: BTreeMap<_, _> = state
        .config
        .targets
        .iter()
        .chain(state.config.clusters.values().flat_map(|cluster| &cluster.targets))
        .collect();
    if let Some(entry) = entries.get(name) {
        return Some(if entry.r#type == TargetType::S3 { Action::Failover } else { Action::Buffer });
    }
    let is_volume = cluster.backup.storages.get(name).is_some_and(|storage| storage.kind() == "filesystem");
    Some(if is_volume { Action::Buffer } else { Action::Failover })
}

/// Returns the endpoint that failed. Clusters without the storage are refused later, by name.
pub(super) fn endpoint(state: &BaseState, chosen: &[Choice]) -> anyhow::Result<String> {
    let of_choice = |choice: &Choice| endpoint_of(state.cluster(&choice.cluster)?, &choice.storage);
    let mut endpoints: Vec<String> = chosen.iter().filter_map(of_choice).collect();
    endpoints.sort();
    endpoints.dedup();
    match endpoints.as_slice() {
        [] => Ok(String::new()),
        [endpoint] => Ok(endpoint.clone()),
        several => Err(refused(format!("the clusters' storages have different endpoints: `{}`", several.join("`, `")))
            .hint("one run for each endpoint")
            .into()),
    }
}
