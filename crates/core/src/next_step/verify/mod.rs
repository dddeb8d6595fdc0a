//! Chooses one step after `verify`, for all clusters: either `verify` again, or the next stage of
//! the incident.

mod cluster;
mod steps;

use std::path::Path;

pub use cluster::ClusterResult;
use cluster::{NextStage, Rerun};

use super::{BackupChoice, Invocation, Keys};
use crate::fleet::Fleet;
use crate::model::incident::{Action, Incident, Stage};

/// The choices of the user for a run of `verify`, and its results.
pub struct VerifyRun<'a> {
    pub invocation: Invocation<'a>,
    /// The id that selects all clusters of the run.
    pub incident: &'a str,
    pub stage: Option<Stage>,
    pub cluster: Option<&'a str>,
    pub backup: BackupChoice<'a>,
    pub storage: Option<&'a str>,
    pub keys: Keys<'a>,
    pub verdict_file: Option<&'a Path>,

    pub base_name: &'a str,
    pub fleet: &'a Fleet,
    /// Never empty.
    pub results: Vec<ClusterResult<'a>>,
    /// Whether an error left a selected cluster without a verdict.
    pub has_unverified: bool,
    /// The incidents of the clusters that the run left out.
    pub unselected: &'a [Incident],
}

/// The next step after a run of `verify`.
pub(crate) enum AfterVerify<'a> {
    Rerun(Rerun<'a>),
    /// Verify these clusters too. They share a branch, so one proposal has to cover all of them.
    VerifyOthers(Vec<&'a Incident>),
    Propose(ReadyClusters<'a>),
    /// Propose the failback once the original storage works.
    AwaitOriginalStorage(ReadyClusters<'a>),
    /// Move the backups from volumes to S3 while the failback has to wait.
    LeaveBuffer(ReadyClusters<'a>),
    /// Revoke the old key before the cleanup of a rotation.
    RevokeOldKey(ReadyClusters<'a>),
}

/// The clusters that can take the same stage next.
pub(crate) struct ReadyClusters<'a> {
    pub(crate) next: NextStage<'a>,
    /// Never empty.
    pub(crate) clusters: Vec<&'a ClusterResult<'a>>,
    /// Whether these are all the clusters that the run selected.
    pub(crate) is_whole_run: bool,
    is_whole_incident: bool,
}

impl VerifyRun<'_> {
    /// Returns the id of the verified incident. If only some clusters have left a buffer, this is
    /// the id that selects all of them.
    pub fn incident_id(&self) -> &str {
        let first = &self.results[0].incident.id;
        let is_shared = |result: &ClusterResult<'_>| result.incident.id == *first;
        if !self.has_unverified && self.results.iter().all(is_shared) {
            first
        } else {
            self.incident
        }
    }

    /// Returns `None` if nothing is left to do or the user has to fix something first.
    pub(crate) fn decide(&self) -> Option<AfterVerify<'_>> {
        // Suggest another `verify` while any cluster only needs more time, so that one proposal can
        // cover all clusters. A cluster that has failed or cannot be read does not hold up the
        // others.
        let pending = self.results.iter().filter(|result| !result.has_passed());
        let reruns = pending.filter_map(|result| result.rerun(self.backup, self.storage));
        if let Some(rerun) = reruns.min() {
            return Some(AfterVerify::Rerun(rerun));
        }

        let ready = self.find_ready_clusters()?;
        if ready.next.awaits_original_storage {
            let is_on_buffer =
                |result: &&ClusterResult<'_>| result.incident.action == Action::Buffer;
            return Some(if ready.clusters.iter().all(is_on_buffer) {
                AfterVerify::LeaveBuffer(ready)
            } else {
                AfterVerify::AwaitOriginalStorage(ready)
            });
        }

        let incident = ready.clusters[0].incident;
        if ready.is_whole_run
            && let Some(others) = self.find_others_to_verify(incident)
        {
            return Some(AfterVerify::VerifyOthers(others));
        }

        let ends_rotation = ready.next.stage == Stage::Cleanup && incident.has_new_keys();
        Some(if ends_rotation && ready.is_whole_incident {
            AfterVerify::RevokeOldKey(ready)
        } else {
            AfterVerify::Propose(ready)
        })
    }

    /// Returns the clusters for the earliest stage that any of them can take.
    fn find_ready_clusters(&self) -> Option<ReadyClusters<'_>> {
        let passed = || self.results.iter().filter(|result| result.has_passed());
        let next = passed()
            .filter_map(ClusterResult::next_stage)
            .min_by_key(|next| (next.awaits_original_storage, next.stage.position()))?;
        let clusters: Vec<_> = passed()
            .filter(|result| result.next_stage() == Some(next))
            .collect();

        let is_whole_run = clusters.len() == self.results.len() && !self.has_unverified;
        Some(ReadyClusters {
            next,
            clusters,
            is_whole_run,
            is_whole_incident: is_whole_run && self.unselected.is_empty(),
        })
    }

    /// Returns the clusters at the stage of `verified` that this run left out, if there are any and
    /// one run can reach them all.
    fn find_others_to_verify(&self, verified: &Incident) -> Option<Vec<&Incident>> {
        let mut others = Vec::from_iter(self.unselected);
        others.retain(|other| other.id == verified.id && other.stage == verified.stage);

        let is_reachable = |other: &&Incident| {
            self.has_context(other) || !self.fleet.has_name_clash(&other.cluster.id())
        };
        (!others.is_empty() && others.iter().all(is_reachable)).then_some(others)
    }

    fn has_context(&self, incident: &Incident) -> bool {
        let cluster = incident.cluster.id();
        self.fleet.config().context(&cluster).is_some()
    }
}
