//! Reads from the forge and from Git which proposals a person has closed or reverted.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::forge::{Marker, PullRequest, PullRequestState};
use leeward_core::advance::controller::Rejection;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::Stage;
use leeward_core::model::name::IncidentId;
use leeward_core::plan::generate_incident_id;
use leeward_core::report::PullRequestStatus;

use super::snapshot::Snapshot;
use crate::state::incidents::branch_name;
use crate::workflow::shared::forges::state_name;

/// How many days of an outage are searched for a closed pull request whose branch is gone.
const MAX_SEARCH_DAYS: usize = 31;
const DAY: SignedDuration = SignedDuration::from_hours(24);

pub(super) struct RejectionReader<'a> {
    snapshot: &'a Snapshot<'a>,
    /// The newest pull request of each branch that was looked up.
    pulls: BTreeMap<String, Option<PullRequest>>,
}

impl<'a> RejectionReader<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        Self {
            snapshot,
            pulls: BTreeMap::new(),
        }
    }

    /// Returns a person's decision against a later stage of the incident `id`.
    pub(super) fn find_stage(
        &mut self,
        cluster: &Cluster,
        id: &str,
        stage: Stage,
    ) -> anyhow::Result<Option<Rejection>> {
        let Snapshot {
            repository,
            base,
            incidents,
            ..
        } = self.snapshot;
        let Some(pull) = self.find_pull_request(&IncidentId::parse(id)?, stage)? else {
            return Ok(None);
        };
        let merge = match &pull.state {
            PullRequestState::Closed => return Ok(Some(to_rejection(id, pull))),
            PullRequestState::Merged { commit: Some(id) } => repository.commit_by_id(id),
            _ => None,
        };
        let Some(merge) = merge else {
            return Ok(None);
        };

        // The pull request was merged, but the cluster is at another stage. Treat that as a revert
        // only if the merge changed this cluster's incident file. The merge may have covered only
        // other clusters, and a failback can take two pull requests.
        for open in incidents.get(&cluster.id).into_iter().flatten() {
            if open.incident.id == id
                && open.incident.stage != stage
                && repository.is_ancestor(&merge, &base.commit)?
            {
                // The cluster's folder may have moved since.
                for path in repository.paths_of(&base.commit, &open.incident_file)? {
                    if repository.is_changed_by(&merge, &path)? {
                        return Ok(Some(to_rejection(id, pull)));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Returns the closed pull requests that proposed moving backups away from `storage`, and whose
    /// branches were deleted. Git no longer shows them. So this generates the incident ids that
    /// each day since `since` would have had, and asks the forge for their branches.
    pub(super) fn list_closed_rescues(
        &mut self,
        storage: &str,
        since: Option<Timestamp>,
    ) -> anyhow::Result<Vec<Rejection>> {
        let mut skipped_ids: BTreeSet<String> = self.snapshot.taken_incident_ids()?.clone();
        let mut closed = Vec::new();
        for day in days_since(since, self.snapshot.now) {
            loop {
                let id = generate_incident_id(storage, day, &skipped_ids)?;
                let Some(pull) = self.find_pull_request(&id, Stage::Protect)? else {
                    break;
                };
                if pull.state == PullRequestState::Closed {
                    closed.push(to_rejection(id.as_str(), pull));
                }
                skipped_ids.insert(id.to_string());
            }
        }
        Ok(closed)
    }

    /// Returns the newest pull request of a stage, even if its branch was deleted.
    fn find_pull_request(
        &mut self,
        incident: &IncidentId,
        stage: Stage,
    ) -> anyhow::Result<Option<&PullRequest>> {
        let Some(forge) = &self.snapshot.forge else {
            return Ok(None);
        };
        let branch = branch_name(incident.as_str(), stage);
        if !self.pulls.contains_key(&branch) {
            let marker = Marker::new(incident, stage);
            let pull = forge.find(&branch, &self.snapshot.base_branch, &marker)?;
            self.pulls.insert(branch.clone(), pull);
        }
        Ok(self.pulls[&branch].as_ref())
    }
}

fn to_rejection(incident: &str, pull: &PullRequest) -> Rejection {
    Rejection {
        incident: incident.to_owned(),
        proposed_at: pull.created_at,
        is_obsolete: pull.is_obsolete(),
        pull_request: Some(PullRequestStatus {
            number: pull.number,
            state: state_name(&pull.state).to_owned(),
            url: pull.url.clone(),
        }),
    }
}

/// Returns a time on each UTC day from `now` back to `start`.
fn days_since(start: Option<Timestamp>, now: Timestamp) -> impl Iterator<Item = Timestamp> {
    let day_number = |time: Timestamp| time.as_second().div_euclid(DAY.as_secs());
    let first_day = start.map(|start| day_number(start.min(now)));

    std::iter::successors(Some(now), |time| time.checked_sub(DAY).ok())
        .take_while(move |time| first_day.is_none_or(|first| day_number(*time) >= first))
        .take(MAX_SEARCH_DAYS)
}
