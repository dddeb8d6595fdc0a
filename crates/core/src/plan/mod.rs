//! Plans a recovery: clusters, a target and what is known → what has to change in each cluster, and every guard.
//! Plans are for a set of clusters: one incident, one commit. Must never read files or look at a build's text: a plan is
//! about what the cluster is to become, not about which line says it.

mod affected;
mod binlogs;
mod changes;
mod cleanup;
mod desired;
mod draft;
mod drift;
mod failback;
mod failover;
mod guard;
mod incident;
mod locations;
mod name_shared;
mod place_shared;
mod protect;
mod quota;
mod request;
mod resume;
mod retention;
mod rotate;
mod schedule;
mod site_shared;
#[cfg(test)]
mod tests;

use serde::Serialize;

pub use affected::endpoint_of;
pub use changes::{Change, StorageRole};
pub use cleanup::keep_storages;
pub use drift::{check_added_schedules, find_returned_schedule};
pub(crate) use failover::POD_FIELDS;
pub use failover::kept_target;
pub use incident::{again, incident_id, open_incident, repair_command};
pub use request::{LeftStorage, Proof, Request, Returned, Scope, Subject};
pub use site_shared::{Instance, check_instances, describe_instances};

use cleanup::cleanup;
use desired::Desired;
use failback::failback;
use protect::protect;
use resume::resume;

use crate::lifecycle::IncidentState;
use crate::model::backup::Backup;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::name::IncidentId;
use crate::model::target::Target;
use crate::model::version::Rules;

/// The plan for one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterPlan {
    /// The cluster without this incident's overlay.
    pub cluster: Cluster,
    /// The rules it was planned by.
    pub rules: Rules,
    /// What `incident.yaml` will say; `None` where the plan is refused.
    pub incident: Option<Incident>,
    /// The state of the incident once the plan is merged; `None` if the plan is refused.
    #[serde(skip)]
    pub state: Option<IncidentState>,
    /// What the overlay changes, in the order it is written.
    pub changes: Vec<Change>,
    /// What merging this changes against the base, which may have an earlier stage already.
    pub effect: Vec<Change>,
    /// The backup block after the change.
    pub desired: Backup,
    /// What the guards saw.
    pub findings: Vec<Finding>,
}

/// The plan for a set of clusters.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Plan {
    /// What is done.
    pub action: Action,
    /// The stage.
    pub stage: Stage,
    /// The incident.
    pub incident: IncidentId,
    /// One plan a cluster, in the order of the set.
    pub clusters: Vec<ClusterPlan>,
}

impl ClusterPlan {
    /// Returns whether a guard refused.
    pub fn is_refused(&self) -> bool {
        self.findings.iter().any(|finding| finding.level == Level::Refuse)
    }
}

impl Plan {
    /// Returns whether any cluster was refused.
    pub fn is_refused(&self) -> bool {
        self.clusters.iter().any(ClusterPlan::is_refused)
    }
}

/// Plans a recovery for every cluster of the set; `others` are the clusters of the repository outside it.
pub fn plan(request: &Request, subjects: Vec<Subject>, others: &[Cluster]) -> Plan {
    let targets: Vec<Option<Target>> = subjects.iter().map(|subject| subject.target.clone()).collect();
    let mut clusters: Vec<ClusterPlan> = subjects.into_iter().map(|subject| plan_cluster(request, subject)).collect();
    let across = [
        place_shared::across(&clusters, others),
        name_shared::across(&clusters, others),
        quota::across(&clusters, &targets),
    ];
    // A cluster that is refused stays as it is, and the first stage of a planned move adds a storage that nothing writes to
    // yet. Warnings about the rest of the base do not belong to them.
    let is_apart = request.action == Action::Move && request.stage == Stage::Protect;
    for (index, finding) in across.concat().into_iter().filter(|_| request.stage < Stage::Failback) {
        if finding.level == Level::Refuse || !is_apart && clusters[index].incident.is_some() {
            clusters[index].findings.push(finding);
        }
    }
    for cluster in &mut clusters {
        cluster.findings.sort_by_key(|finding| finding.level);
    }
    Plan { action: request.action, stage: request.stage, incident: request.incident.clone(), clusters }
}

/// Plans a recovery for one cluster; a refusal becomes a finding, so that the others are still shown.
fn plan_cluster(request: &Request, subject: Subject) -> ClusterPlan {
    match desired(request, &subject) {
        Ok(desired) => {
            let mut findings = match request.stage {
                Stage::Cleanup => cleanup::findings(request, &subject, &desired),
                Stage::Failback => {
                    let again = retention::counted_again(&subject, &desired);
                    failback::findings(&subject, &desired).into_iter().chain(again).collect()
                }
                Stage::Protect | Stage::Resume => {
                    guard::check(&guard::Context { request, subject: &subject, desired: &desired })
                }
            };
            if subject.incident_in_base.is_some() && matches!(request.stage, Stage::Resume | Stage::Cleanup) {
                for incident in subject.below.iter().chain([&desired.incident]) {
                    let history: Vec<Incident> = subject.history.iter().chain([&desired.incident]).cloned().collect();
                    findings.extend(check_added_schedules(incident, &desired.backup, &history));
                }
            }
            locations::require_locations(&desired.backup, &mut findings);
            // Point-in-time recovery is not paused if the user's own manifests have turned it off since.
            let is_pitr_enabled = desired.backup.pitr.enabled || !subject.bare.backup.pitr.enabled;
            let state = IncidentState::at_stage(&desired.incident, request.stage, is_pitr_enabled);
            let incident = Some(desired.incident);
            let current = &subject.current.backup;
            let effect =
                incident.as_ref().and_then(|incident| changes::changes(current, &desired.backup, incident).ok());
            let changes = desired.changes;
            // What the overlay said already is no change of the cluster.
            let goes =
                |change: &Change| request.stage != Stage::Cleanup || matches!(change, Change::RemoveStorage { .. });
            let effect = effect.unwrap_or_else(|| changes.iter().filter(|change| goes(change)).cloned().collect());
            ClusterPlan {
                cluster: subject.bare,
                rules: subject.rules,
                incident,
                state: Some(state),
                changes,
                effect,
                desired: desired.backup,
                findings,
            }
        }
        Err(finding) => ClusterPlan {
            desired: subject.bare.backup.clone(),
            cluster: subject.bare,
            rules: subject.rules,
            incident: None,
            state: None,
            changes: Vec::new(),
            effect: Vec::new(),
            findings: vec![finding],
        },
    }
}

/// Returns what the asked stage wants.
fn desired(request: &Request, subject: &Subject) -> Result<Desired, Finding> {
    refuse_passed_stage(request, subject)?;
    match request.stage {
        Stage::Protect => protect(request, subject),
        Stage::Resume => resume(request, subject),
        Stage::Failback => failback(request, subject),
        Stage::Cleanup => cleanup(request, subject),
    }
}

/// Refuses a stage that the base is past: `protect` after `resume` would turn point-in-time recovery off again.
fn refuse_passed_stage(request: &Request, subject: &Subject) -> Result<(), Finding> {
    let Some(opened) = subject.incident_in_base.as_ref().filter(|opened| opened.stage > request.stage) else {
        return Ok(());
    };
    if drift::needs_protect_again(opened, &subject.current.backup, &subject.history) {
        return Ok(());
    }

    let id = &opened.id;
    let stage = opened.stage.word();
    Err(Finding::refuse("stage-passed", format!("incident `{id}` is already at stage {stage}"))
        .hint(format!("--stage {stage}")))
}
