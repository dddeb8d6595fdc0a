//! Finds the proposals that a person has closed or reverted, which `advance` must not repeat.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use super::snapshot::Snapshot;
use crate::advance::{Progress, Reason};
use crate::forge::{Marker, PullRequest, PullRequestState};
use crate::lifecycle::Rollout;
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::model::name::IncidentId;
use crate::plan::generate_incident_id;
use crate::report::PullRequestStatus;
use crate::state::incidents::{branch_name, incident_id_of, read_removed_ids};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};
use crate::workflow::shared::forges::state_name;
use crate::workflow::status::OpenIncident;

/// How many days of an outage are searched for a closed pull request whose branch is gone.
const MAX_SEARCH_DAYS: usize = 31;
const DAY: SignedDuration = SignedDuration::from_hours(24);

/// A decision against a proposal.
pub(super) struct Declined {
    pub(super) progress: Progress,
    pub(super) pull_request: Option<PullRequestStatus>,
}

/// What earlier proposals mean for a new rescue.
pub(super) enum EarlierRescue {
    None,
    /// A person has declined a rescue from this outage.
    Declined(Box<Declined>),
    /// These incidents of an earlier outage have closed proposals, so the rescue needs another id.
    Outdated(BTreeSet<String>),
}

/// An outage for which `advance` is about to open a pull request.
pub(super) struct OutageHistory<'a> {
    pub(super) clusters: &'a [&'a Cluster],
    pub(super) storage: &'a str,
    pub(super) endpoint: &'a str,
    /// Proposals from before this time were about another outage.
    pub(super) last_good_backup: Option<Timestamp>,
}

impl Snapshot<'_> {
    /// Returns a person's decision against the next stage of `incidents`, which share the id `id`.
    /// `propose` is the command that proposes the stage.
    pub(super) fn find_declined_stage(
        &self,
        id: &str,
        stage: Stage,
        incidents: &[&OpenIncident],
        propose: &SuggestedCommand,
    ) -> anyhow::Result<Option<Declined>> {
        let Some(pull) = self.find_pull_request(&IncidentId::parse(id)?, stage)? else {
            return Ok(None);
        };
        let merge = match &pull.state {
            PullRequestState::Closed => {
                return Ok(Some(report_closed(to_status(pull), stage, propose)));
            }
            PullRequestState::Merged { commit: Some(id) } => self.repository.commit_by_id(id),
            _ => None,
        };
        let Some(merge) = merge else {
            return Ok(None);
        };

        // The merge may have covered other clusters only, and a failback can take two pull requests.
        for open in incidents.iter().filter(|open| open.incident.stage != stage) {
            if self.repository.is_ancestor(&merge, &self.base.commit)?
                && self.repository.is_changed_by(&merge, &open.incident_file)?
            {
                let message = format!(
                    "stage {} is due, but {} was reverted",
                    stage.as_str(),
                    pull.url
                );
                return Ok(Some(Declined {
                    progress: Progress::new(Reason::Declined, message).hint(propose.clone()),
                    pull_request: None,
                }));
            }
        }
        Ok(None)
    }

    /// Returns the newest pull request of a stage, even if its branch was deleted.
    fn find_pull_request(
        &self,
        incident: &IncidentId,
        stage: Stage,
    ) -> anyhow::Result<Option<PullRequest>> {
        let Some(forge) = &self.forge else {
            return Ok(None);
        };
        let branch = branch_name(incident.as_str(), stage);
        forge.find(&branch, &self.base_branch, &Marker::new(incident, stage))
    }

    /// Returns the closed rescues among those that were named after `storage` and `day`.
    fn list_closed_rescues(
        &self,
        storage: &str,
        day: Timestamp,
        mut skipped_ids: BTreeSet<String>,
    ) -> anyhow::Result<Vec<(IncidentId, PullRequest)>> {
        let mut closed = Vec::new();
        loop {
            let id = generate_incident_id(storage, day, &skipped_ids)?;
            let Some(pull) = self.find_pull_request(&id, Stage::Protect)? else {
                return Ok(closed);
            };
            skipped_ids.insert(id.to_string());
            if pull.state == PullRequestState::Closed {
                closed.push((id, pull));
            }
        }
    }

    /// `propose` is the command that proposes the rescue, without an incident id.
    pub(super) fn find_earlier_rescue(
        &self,
        outage: &OutageHistory<'_>,
        propose: &SuggestedCommand,
    ) -> anyhow::Result<EarlierRescue> {
        let of_clusters =
            (outage.clusters.iter()).filter_map(|cluster| self.incidents.get(&cluster.id));
        let mut outdated = BTreeSet::new();

        for open in of_clusters
            .flatten()
            .filter(|open| open.incident.affected.endpoint == outage.endpoint)
        {
            let Some(declined) = self.find_decision(open, propose) else {
                continue;
            };
            if open.incident.opened_at.parse().ok() > outage.last_good_backup {
                return Ok(EarlierRescue::Declined(Box::new(declined)));
            }
            if open.rollout == Rollout::Proposed {
                outdated.insert(open.incident.id.clone());
            }
        }

        // Without its branch, a proposal is known only to the forge, by the id of its day.
        let taken = self.taken_incident_ids()?;
        for day in days_since(outage.last_good_backup, self.now) {
            for (id, pull) in self.list_closed_rescues(outage.storage, day, taken.clone())? {
                if pull.created_at.is_some() && pull.created_at < outage.last_good_backup {
                    outdated.insert(id.to_string());
                    continue;
                }

                let propose = propose.clone().flag(Flag::INCIDENT, &id);
                let declined = report_closed(to_status(pull), Stage::Protect, &propose);
                return Ok(EarlierRescue::Declined(Box::new(declined)));
            }
        }

        Ok(if outdated.is_empty() {
            EarlierRescue::None
        } else {
            EarlierRescue::Outdated(outdated)
        })
    }

    /// Returns the ids of the incidents that are open, have a branch or have ended recently.
    pub(super) fn taken_incident_ids(&self) -> anyhow::Result<BTreeSet<String>> {
        let branches = self.repository.leeward_branches()?;
        let branch_ids = branches.iter().filter_map(|(name, _)| incident_id_of(name));
        let open_ids = (self.incidents.values().flatten()).map(|open| open.incident.id.as_str());
        let mut ids = read_removed_ids(self.repository, &self.base, self.now)?;
        ids.extend(branch_ids.chain(open_ids).map(str::to_owned));
        Ok(ids)
    }

    /// Returns a person's decision against an incident that Git still shows.
    fn find_decision(&self, open: &OpenIncident, propose: &SuggestedCommand) -> Option<Declined> {
        let id = &open.incident.id;
        match open.rollout {
            Rollout::Reverted => {
                let message = format!("backups fail, and incident `{id}` was reverted");
                let status = self.command(Subcommand::Status).flag(Flag::INCIDENT, id);
                Some(Declined {
                    progress: Progress::new(Reason::Declined, message).hint(status),
                    pull_request: None,
                })
            }
            Rollout::Proposed => {
                let pull = open.proposal.as_ref()?.pull_request.clone()?;
                let propose = propose.clone().flag(Flag::INCIDENT, id);
                (pull.is_closed()).then(|| report_closed(pull, Stage::Protect, &propose))
            }
            _ => None,
        }
    }
}

fn to_status(pull: PullRequest) -> PullRequestStatus {
    PullRequestStatus {
        number: pull.number,
        state: state_name(&pull.state).to_owned(),
        url: pull.url,
    }
}

/// Reports a closed pull request. `propose` is the command that proposes its stage.
pub(super) fn report_closed(
    pull: PullRequestStatus,
    stage: Stage,
    propose: &SuggestedCommand,
) -> Declined {
    let message = match stage {
        Stage::Protect => format!("backups fail, but {} for this outage was closed", pull.url),
        _ => format!(
            "stage {} is due, but {} was closed",
            stage.as_str(),
            pull.url
        ),
    };
    Declined {
        progress: Progress::new(Reason::Declined, message)
            .hint(propose.clone().switch(Flag::REOPEN)),
        pull_request: Some(pull),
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
