//! The actions and the result that a run has decided on for one cluster.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;

use super::Rejection;
use crate::advance::{Progress, Protection, Reason};
use crate::model::backup::Storage;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::model::name::abbreviate_list;
use crate::model::server_id::ServerId;
use crate::readiness::TargetObstacle;

#[derive(Default)]
pub struct Decision {
    pub protection: Protection,
    /// One entry for each incident that needs attention, or a single one without an incident. A problem
    /// that a pull request does not solve adds another.
    pub entries: Vec<Entry>,
    /// A test backup that belongs to no stage.
    pub backup: Option<NewBackup>,
    pub records: Vec<ProbeRecord>,
    pub unchecked: Vec<Unchecked>,
    pub deadline: Deadline,
}

/// The result of the deadline for one cluster. It leaves the cluster's steps as they are.
#[derive(Default)]
pub struct Deadline {
    /// Whether the cluster has been without protection for too long, even if an exception applies.
    pub has_passed: bool,
    /// The result that fails the run, unless a step of the cluster does.
    pub alarm: Option<Progress>,
    pub records: Vec<ProbeRecord>,
}

pub struct Entry {
    /// The position among the cluster's incidents.
    pub incident: Option<usize>,
    pub step: Step,
    /// The state that selects the comment on the incident's pull request. `None` if no pull request is
    /// open, or if an earlier comment has to stay.
    pub review: Option<Review>,
    /// Whether the incident's first stage can be proposed again with more clusters.
    pub is_extendable: bool,
    /// Whether the incident is an unmerged failover that the cluster no longer needs.
    pub is_obsolete: bool,
}

impl Entry {
    pub(crate) fn new(incident: Option<usize>, step: Step) -> Self {
        Self {
            incident,
            step,
            review: None,
            is_extendable: false,
            is_obsolete: false,
        }
    }
}

pub enum Step {
    /// This run has nothing more to do.
    Report(Progress),
    /// Take a test backup for the incident's stage. `None` selects a storage of that stage.
    TestStage(Option<String>),
    Propose(NextStage),
    /// This stage is due, but a person has closed or reverted it.
    Declined(Stage, Rejection),
    OpenIncident(Box<NewIncident>),
}

impl Step {
    /// Returns `None` for a step that is still to be taken.
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Report(progress) => Some(progress.reason),
            Self::Declined(..) => Some(Reason::Declined),
            Self::TestStage(_) | Self::Propose(_) | Self::OpenIncident(_) => None,
        }
    }

    pub(super) fn opens_pull_request(&self) -> bool {
        match self {
            Self::Propose(_) => true,
            Self::OpenIncident(new) => !matches!(
                new.plan,
                IncidentPlan::Declined { .. } | IncidentPlan::Blocked(_)
            ),
            Self::Report(_) | Self::TestStage(_) | Self::Declined(..) => false,
        }
    }
}

/// A stage whose precondition is met.
pub struct NextStage {
    /// The incident to continue. A failback continues the first of several outages in a row.
    pub incident: String,
    pub stage: Stage,
    /// `None` if the stage cannot wait for other clusters.
    pub ready_at: Option<Timestamp>,
    /// The evidence in a few words.
    pub summary: String,
    /// Whether it replaces the plan of the cluster's open pull request.
    pub replaces_plan: bool,
}

/// The response to a failed storage.
#[derive(Clone)]
pub struct NewIncident {
    pub action: Action,
    pub storage: String,
    pub server: ServerId,
    /// `None` if no diagnosis shows the failure, or if backups leave a storage that works.
    pub diagnosis: Option<DiagnosisRef>,
    /// If there are any, the incident needs an id that is none of these.
    pub earlier_ids: BTreeSet<String>,
    /// The incident whose open pull request gets this plan, because its target has failed.
    pub replaces: Option<String>,
    pub plan: IncidentPlan,
}

/// Names an entry of [`super::Facts::diagnoses`], which may be that of another cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct DiagnosisRef {
    pub cluster: usize,
    pub storage: Option<String>,
}

#[derive(Clone)]
pub enum IncidentPlan {
    Move(ChosenTarget),
    /// A repair, or the rotation of a key that the Secret already has.
    InPlace,
    NewKey,
    /// Another tool deploys the cluster, so a person has to make the change.
    Manual,
    Declined {
        rejection: Rejection,
        needs_new_key: bool,
        /// The target that works now, if a person has to propose the move again.
        target: Option<String>,
    },
    Blocked(Arc<TargetObstacle>),
}

#[derive(Clone)]
pub struct ChosenTarget {
    pub name: String,
    /// The storages that would receive backups and binlogs.
    pub storages: Vec<Storage>,
    /// Why other targets were skipped, and what the probe has found.
    pub findings: Vec<Finding>,
}

impl ChosenTarget {
    /// The target decides between a failover and a buffer.
    pub fn action(&self) -> Action {
        // A buffer adds no storage if it only pauses the binlogs.
        if self.storages.iter().all(Storage::is_volume) {
            Action::Buffer
        } else {
            Action::Failover
        }
    }
}

/// The state of the storages that an open pull request affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Review {
    Unchanged,
    /// The merge would send backups or binlogs to a storage that fails.
    DestinationFails,
    /// The storage that it leaves passes a probe.
    StorageResponds,
    /// The storage that it leaves has a new backup.
    StorageHasBackup,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewBackup {
    /// The name is deterministic, so that two concurrent runs cannot create two Backups.
    pub name: String,
    pub storage: String,
    /// The value of the label for the incident.
    pub purpose: String,
    /// The value of the label for the change.
    pub digest: String,
}

/// An annotation that records probes on a Backup, for later runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeRecord {
    pub backup: String,
    pub annotation: &'static str,
    /// Empty to clear the record.
    pub times: Vec<Timestamp>,
}

/// A part of a cluster's protection that this run could not check.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unchecked {
    pub(crate) level: Level,
    /// A noun phrase, such as "the binlogs".
    pub(crate) subject: String,
    pub(crate) reason: String,
}

impl Unchecked {
    pub fn to_finding(&self, clusters: &[String]) -> Finding {
        let names = abbreviate_list(clusters);
        let message = format!(
            "not checked for {names}: {} ({})",
            self.subject, self.reason
        );
        Finding::new(ids::INTEGRITY_NOT_CHECKED, self.level, message)
    }
}
