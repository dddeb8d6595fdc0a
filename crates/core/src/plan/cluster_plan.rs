//! The result of planning one stage for one cluster.

use serde::Serialize;

use super::changes::BackupChange;
use super::live_controller::LiveController;
use super::request::PlanSubject;
use crate::lifecycle::IncidentState;
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Incident;
use crate::model::version::VersionRules;

/// The plan for one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ClusterPlan {
    /// The cluster without this incident's overlay.
    pub cluster: Cluster,
    /// The operator version and `crVersion` that the plan is for.
    pub rules: VersionRules,
    /// The new content of `incident.yaml`, or `None` if the stage could not be planned.
    pub incident: Option<Incident>,
    /// The state of the incident after the merge, or `None` if the stage could not be planned.
    #[serde(skip)]
    pub state: Option<IncidentState>,
    /// The id of the incident whose failback undoes this stage, or `None` if the stage could not be
    /// planned.
    #[serde(skip)]
    pub incident_to_undo: Option<String>,
    /// All changes of the overlay, in the order of its patch.
    pub changes: Vec<BackupChange>,
    /// The changes that the merge causes. They differ from `changes` if the base has an earlier
    /// stage.
    #[serde(rename = "effect")]
    pub changes_on_merge: Vec<BackupChange>,
    /// The backup spec after the merge.
    #[serde(rename = "desired")]
    pub desired_spec: BackupSpec,
    pub findings: Vec<Finding>,
    #[serde(skip)]
    pub(crate) live_controller: LiveController,
}

impl ClusterPlan {
    /// Returns a plan that leaves the cluster unchanged.
    pub(super) fn refused(subject: PlanSubject, refusal: Finding) -> Self {
        Self {
            desired_spec: subject.without_overlay.backup.clone(),
            cluster: subject.without_overlay,
            rules: subject.rules,
            incident: None,
            state: None,
            incident_to_undo: None,
            changes: Vec::new(),
            changes_on_merge: Vec::new(),
            findings: vec![refusal],
            live_controller: LiveController::default(),
        }
    }

    pub fn is_refused(&self) -> bool {
        self.findings
            .iter()
            .any(|finding| finding.level == Level::Refuse)
    }
}
