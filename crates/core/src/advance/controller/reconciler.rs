//! The state that the rules for one cluster share, and their access to its facts.

use jiff::Timestamp;

use super::decision::{Decision, Step};
use super::facts::{Diagnosed, Fact, Read, Rejection, TargetQuery, Targets, Verification};
use super::fleet::Fleet;
use super::grace_period::GracePeriod;
use super::observed::{ClusterObjects, ObservedCluster, Run};
use super::risk::Risk;
use crate::advance::Progress;
use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Stage;
use crate::model::symptoms::BackupClock;

/// Builds the decision for one cluster.
pub(super) struct Reconciler<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) fleet: &'a Fleet<'a>,
    /// The cluster's position in the fleet.
    pub(super) index: usize,
    pub(super) cluster: &'a ObservedCluster<'a>,
    pub(super) live: ClusterObjects<'a>,
    pub(super) clock: BackupClock,
    pub(super) risks: Vec<Risk<'a>>,
    /// Set while the cluster need not be able to take a backup.
    pub(super) cluster_grace: Option<GracePeriod>,
    pub(super) decision: Decision,
}

/// The reason why a rule ends early.
pub(super) enum Interrupt {
    Missing(Fact),
    /// A fact could not be read, which becomes the cluster's result.
    Unread(Progress),
}

impl From<Fact> for Interrupt {
    fn from(fact: Fact) -> Self {
        Self::Missing(fact)
    }
}

impl Interrupt {
    pub(super) fn into_step(self) -> Result<Step, Fact> {
        match self {
            Self::Missing(fact) => Err(fact),
            Self::Unread(progress) => Ok(Step::Report(progress)),
        }
    }
}

fn require<T>(known: Option<&Read<T>>, fact: impl FnOnce() -> Fact) -> Result<&T, Interrupt> {
    match known {
        Some(Ok(value)) => Ok(value),
        Some(Err(progress)) => Err(Interrupt::Unread(progress.clone())),
        None => Err(Interrupt::Missing(fact())),
    }
}

impl<'a> Reconciler<'a> {
    pub(super) fn verification(&self, incident: &str) -> Result<&'a Verification, Interrupt> {
        let known = self.cluster.facts.verifications.get(incident);
        require(known, || Fact::Verification(incident.to_owned()))
    }

    pub(super) fn diagnosis(&self, storage: Option<String>) -> Result<&'a Diagnosed, Interrupt> {
        let known = self.cluster.facts.diagnoses.get(&storage);
        require(known, || Fact::Diagnosis(storage))
    }

    /// Warns about the Jobs and the Deployment that a rule has asked for, and that could not be read.
    pub(super) fn name_unread_workloads(&mut self) {
        let facts = &self.cluster.facts;
        if let Some(Err(reason)) = &facts.backup_jobs {
            self.name_unchecked(Level::Warn, "the Jobs of the running Backups", reason);
        }
        if let Some(Err(reason)) = &facts.collector_endpoint {
            self.name_unchecked(Level::Warn, "the address of the binlog collector", reason);
        }
    }

    pub(super) fn settled_spec(&self) -> Result<Option<&'a BackupSpec>, Interrupt> {
        let known = self.cluster.facts.settled_spec.as_ref();
        require(known, || Fact::SettledSpec).map(Option::as_ref)
    }

    pub(super) fn closed_rescues(
        &self,
        storage: &str,
        since: Option<Timestamp>,
    ) -> Result<&'a Vec<Rejection>, Interrupt> {
        let storage = storage.to_owned();
        let known = &self.cluster.facts.closed_rescues;
        require(known.get(&(storage.clone(), since)), || {
            Fact::ClosedRescues { storage, since }
        })
    }

    pub(super) fn stage_rejection(
        &self,
        incident: &str,
        stage: Stage,
    ) -> Result<Option<&'a Rejection>, Interrupt> {
        let incident = incident.to_owned();
        let known = &self.cluster.facts.stage_rejections;
        let known = known.get(&(incident.clone(), stage.as_str()));
        require(known, || Fact::StageRejection { incident, stage }).map(Option::as_ref)
    }

    pub(super) fn destination(&self, incident: &str) -> Result<Option<&'a Finding>, Interrupt> {
        let known = self.cluster.facts.destinations.get(incident);
        known
            .map(Option::as_ref)
            .ok_or_else(|| Interrupt::Missing(Fact::Destination(incident.to_owned())))
    }

    pub(super) fn targets(&self, query: TargetQuery) -> Result<&'a Targets, Interrupt> {
        let known = self.cluster.facts.targets.get(&query);
        require(known, || Fact::Targets(query))
    }
}
