//! The values that describe a cluster at the start of a run.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::Facts;
use super::facts::WRITE_FAULTS;
use crate::advance::{DEFAULT_STABLE_PERIOD, Progress};
use crate::diagnose::Cause;
use crate::lifecycle::{BackupEvidence, IncidentState, NextStep, Rollout, next_step};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::ClusterId;
use crate::model::config::Config;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::observed::{BackupObject, ClusterState, UnprotectedRecords};
use crate::model::path::RepoPath;
use crate::model::placement::Placement;
use crate::model::server_id::ServerId;
use crate::model::symptoms::BackupClock;
use crate::readiness::Health;
use crate::report::{ProposalStatus, PullRequestStatus};
use crate::suggestion::{Arguments, Subcommand, SuggestedCommand};

const DEFAULT_FAILOVER_MINUTES: u32 = 10;
const DEFAULT_ALARM_MINUTES: u32 = 180;

/// The settings of one run.
pub struct Run<'a> {
    pub now: Timestamp,
    pub config: &'a Config,
    pub reads_secrets: bool,
    /// The incidents whose cluster Git no longer builds, as after a rename.
    pub orphans: &'a [&'a OpenIncident],
}

impl Run<'_> {
    /// Returns for how long a symptom has to last.
    pub(super) fn failover_delay(&self) -> SignedDuration {
        let minutes = self.config.failover_after_minutes;
        SignedDuration::from_mins(minutes.unwrap_or(DEFAULT_FAILOVER_MINUTES).into())
    }

    /// Returns for how long a cluster may be without protection.
    pub(super) fn alarm_delay(&self) -> SignedDuration {
        let minutes = self.config.alarm_after_minutes;
        SignedDuration::from_mins(minutes.unwrap_or(DEFAULT_ALARM_MINUTES).into())
    }

    /// Returns for how long an original storage has to work before its failback.
    pub(super) fn stable_period(&self) -> SignedDuration {
        let minutes = self.config.failback_after_minutes;
        minutes.map_or(DEFAULT_STABLE_PERIOD, |minutes| {
            SignedDuration::from_mins(minutes.into())
        })
    }
}

pub struct ObservedCluster<'a> {
    pub id: &'a ClusterId,
    /// The name for people, with the site.
    pub name: &'a str,
    pub placement: Placement,
    /// False if another tool deploys the cluster. leeward creates nothing for it then.
    pub is_managed: bool,
    /// Whether its folder is deployed several times. The run reads one of these clusters.
    pub has_other_instances: bool,
    /// The backup settings in Git.
    pub declared: &'a BackupSpec,
    pub incidents: &'a [OpenIncident],
    /// `None` if its site was not read.
    pub live: Option<ClusterObjects<'a>>,
    /// Set if `live` is not.
    pub unread: Option<UnreadCluster>,
    /// The results for [`Self::storages_to_probe`].
    pub health: BTreeMap<String, Health>,
    pub facts: Facts,
    pub commands: &'a dyn Commands,
}

/// The reason why a cluster has no live objects.
pub struct UnreadCluster {
    pub progress: Progress,
    /// Whether its site has responded, and has no such cluster.
    pub is_absent: bool,
}

/// The parts of a live cluster that a decision reads.
#[derive(Clone, Copy)]
pub struct ClusterObjects<'a> {
    pub state: &'a ClusterState,
    pub backups: &'a [BackupObject],
    pub spec: &'a BackupSpec,
    /// The settings in Git with the site's variables. `None` if Git has only a part of them.
    pub intended: Option<&'a BackupSpec>,
    /// `None` if no run records anything for this cluster.
    pub records: Option<&'a UnprotectedRecords>,
}

impl<'a> ClusterObjects<'a> {
    pub(super) fn newest_backup(self) -> Option<&'a BackupObject> {
        let backups = self.backups.iter();
        backups
            .filter(|backup| backup.is_restorable())
            .max_by_key(|backup| backup.ended_at())
    }

    /// Returns the Backups that name a storage, without those at an address that it no longer has.
    pub(super) fn backups_on(
        self,
        storage: &str,
    ) -> impl Iterator<Item = &'a BackupObject> + Clone {
        let backups = self.backups.iter();
        backups.filter(move |backup| backup.storage == storage && !backup.has_moved(self.spec))
    }

    pub(super) fn clock(self, now: Timestamp) -> BackupClock {
        BackupClock::new(self.spec, self.backups, now)
    }
}

/// Builds the commands that a decision suggests for one cluster.
pub trait Commands {
    fn leeward(&self, subcommand: Subcommand) -> SuggestedCommand;
    fn diagnose(&self) -> SuggestedCommand;
    fn list_backups(&self) -> SuggestedCommand;
    fn verify(&self, incident: &str) -> SuggestedCommand;
    /// Opens the pull request for a stage of all clusters of an incident.
    fn propose(&self, incident: &str, stage: Stage) -> SuggestedCommand;
    /// Opens the pull request that moves the backups of `clusters` away from `storage`.
    fn fail_over(&self, storage: &str, clusters: &[&ClusterId]) -> SuggestedCommand;
    /// Creates or tests a new key for `storage`, and proposes it. The clusters in `excluded` keep theirs.
    fn replace_key(&self, storage: &str, excluded: &[&ClusterId]) -> SuggestedCommand;
    /// Returns the flags that select the cluster's API server.
    fn site_flags(&self) -> Arguments;
}

impl<'a> ObservedCluster<'a> {
    /// Identifies the server that the cluster's pods reach at an endpoint from Git.
    pub(crate) fn server_at(&self, endpoint: &str) -> ServerId {
        self.placement
            .server_at(endpoint, self.id.namespace.as_deref())
    }

    pub(crate) fn server_of(&self, storage: &Storage) -> ServerId {
        self.server_at(&storage.endpoint())
    }

    /// Returns the storages in use, that of the newest backup, and those that backups may return to, each
    /// with whether only a write can show that it works.
    pub fn storages_to_probe(&self) -> BTreeMap<&'a str, bool> {
        let mut storages: BTreeMap<&str, bool> = self
            .used_storages()
            .map(|storage| (storage.name.as_str(), false))
            .collect();

        for name in self
            .incidents
            .iter()
            .filter_map(OpenIncident::binlog_only_target)
        {
            storages.entry(name).or_default();
        }

        if let Some(live) = self.live
            && let Some(backup) = live.newest_backup()
            && let Some(storage) = backup.find_storage(live.spec)
        {
            storages.entry(&storage.name).or_default();
        }

        let is_watching = self
            .incidents
            .iter()
            .any(|open| open.is_on_target() || open.open_pull_request(Stage::Failback).is_some());
        for undone in self.possible_failbacks().filter(|_| is_watching) {
            let originals = undone.original_storages();
            for name in &undone.affected.storages {
                let writes = needs_write_probe(undone) && originals.first() == Some(name);
                *storages.entry(name).or_default() |= writes;
            }
        }
        storages
    }

    /// Returns the merged incidents whose failback would move the backups, oldest first. None of them
    /// leads back to a buffer.
    pub(super) fn possible_failbacks(&self) -> impl Iterator<Item = &'a Incident> + use<'a> {
        let leaves_volume = |incident: &Incident| {
            let mut storages = incident.affected.storages.iter();
            storages.any(|name| {
                self.declared
                    .storages
                    .get(name)
                    .is_some_and(Storage::is_volume)
            })
        };
        let mut incidents: Vec<&Incident> = self
            .incidents
            .iter()
            .filter(|open| open.is_merged() || open.rollout == Rollout::Superseded)
            .filter(|open| open.incident.writes_to_target())
            .filter(|open| {
                open.incident.id == open.first_in_chain.id || !leaves_volume(&open.incident)
            })
            .map(|open| &open.incident)
            .collect();
        incidents.sort_by_key(|incident| &incident.opened_at);
        incidents.into_iter()
    }

    pub(super) fn used_storages(&self) -> impl Iterator<Item = &'a Storage> + use<'a> {
        let spec = self.declared;
        spec.storages
            .values()
            .filter(|storage| spec.uses(&storage.name))
    }

    /// Returns the storages in use, without one that receives only binlogs.
    pub(super) fn scheduled_storages(&self) -> impl Iterator<Item = &'a Storage> + use<'a> {
        let spec = self.declared;
        spec.storages
            .values()
            .filter(|storage| spec.schedules_on(&storage.name).next().is_some())
    }

    pub(super) fn health(&self, storage: &str) -> Health {
        self.health
            .get(storage)
            .copied()
            .unwrap_or(Health::NotProbed)
    }

    /// Returns the command that replaces the key of `storage`, except in the `others` whose key works. A
    /// Secret with the same name can hold another key on each site.
    pub fn new_key_command<'b>(
        &self,
        others: impl IntoIterator<Item = &'b ObservedCluster<'b>>,
        storage: &str,
    ) -> SuggestedCommand {
        // A key that may read, but not write, passes the probe in every cluster.
        let is_refused = matches!(self.health(storage), Health::Fails(_));
        let excluded: Vec<&ClusterId> = others
            .into_iter()
            .filter(|other| is_refused && other.health(storage) == Health::Works)
            .map(|other| other.id)
            .collect();
        self.commands.replace_key(storage, &excluded)
    }

    /// Returns the incident that has sent backups or binlogs to `storage` after an outage.
    pub(super) fn incident_with_target(&self, storage: &str) -> Option<&'a OpenIncident> {
        self.incidents.iter().find(|open| {
            let destination = &open.incident.destination;
            open.is_on_target()
                && (destination.binlog_storage == storage
                    || destination.storages.iter().any(|name| name == storage))
        })
    }
}

/// Returns whether a new Backup would start, and show something about the settings in Git.
pub(super) fn can_take_backup(cluster: &ObservedCluster<'_>, now: Timestamp) -> bool {
    cluster.live.is_some_and(|live| {
        let clock = live.clock(now);
        let mut scheduled = cluster.scheduled_storages();
        let mut restores = cluster.facts.restores.iter().flatten().flatten();
        cluster.is_managed
            && live.state.is_ready()
            && !live.state.is_paused
            && !restores.any(|restore| !restore.is_finished())
            && scheduled.all(|storage| live.spec.uses(&storage.name))
            && !live
                .backups
                .iter()
                .any(|backup| clock.is_in_progress(backup))
    })
}

/// One incident of one cluster.
pub struct OpenIncident {
    pub cluster: ClusterId,
    pub incident: Incident,
    /// The incident whose failback returns the backups to their original storage.
    pub first_in_chain: Incident,
    /// The folder of the overlay.
    pub folder: RepoPath,
    pub incident_file: String,
    /// Where the incident is in its lifecycle: its action, its stage and the work left for binlogs.
    pub state: IncidentState,
    /// How far that stage has got in Git, such as proposed, merged or reverted. A proposal for the
    /// next stage does not affect it, and it carries no evidence of backups.
    pub rollout: Rollout,
    /// The rollout in a sentence.
    pub description: String,
    /// Whether a revert has taken the incident back to an earlier stage.
    pub is_stage_reverted: bool,
    /// The unmerged branch that continues the incident.
    pub proposal: Option<ProposalStatus>,
}

impl OpenIncident {
    /// Copies the failback proposal of an earlier incident to the incident in effect. That is
    /// needed because the failback of several outages in a row is proposed under the id of an
    /// earlier one. `incidents` must belong to one cluster.
    pub fn share_failback_proposals(incidents: &mut [Self]) {
        let failback = incidents
            .iter()
            .filter(|open| open.rollout == Rollout::Superseded && open.incident.writes_to_target())
            .filter_map(|open| {
                Some((
                    open.open_pull_request(Stage::Failback).is_some(),
                    open.proposal.clone()?,
                ))
            })
            .filter(|(_, proposal)| proposal.stage == Stage::Failback)
            .max_by_key(|(is_open, _)| *is_open);
        let Some((is_open, proposal)) = failback else {
            return;
        };

        for open in incidents {
            if open.is_merged()
                && open.incident.writes_to_target()
                && (is_open || open.proposal.is_none())
            {
                open.proposal = Some(proposal.clone());
            }
        }
    }

    /// Returns whether this is a rotation with only its cleanup left to do.
    ///
    /// This assumes that a backup has succeeded with the new key, and does not check it.
    pub fn may_revoke_old_key(&self) -> bool {
        self.is_merged()
            && self.incident.has_new_keys()
            && self.step_after_backup() == NextStep::Propose(Stage::Cleanup)
    }

    pub fn is_merged(&self) -> bool {
        matches!(
            self.rollout,
            Rollout::Merged(_) | Rollout::Drifted | Rollout::Unbuildable
        )
    }

    /// Returns whether the incident is merged, or still may be.
    pub(crate) fn is_active(&self) -> bool {
        self.is_merged() || (self.rollout == Rollout::Proposed && !self.is_declined())
    }

    /// Returns whether the first pull request of the incident was closed.
    pub(crate) fn is_declined(&self) -> bool {
        self.rollout == Rollout::Proposed
            && self
                .pull_request()
                .is_some_and(PullRequestStatus::is_closed)
    }

    /// Returns the pull request that is open or was closed. A branch without one was left by an
    /// interrupted run, and is proposed again when its stage is due.
    pub fn pull_request(&self) -> Option<&PullRequestStatus> {
        let pull = self.proposal.as_ref()?.pull_request.as_ref()?;
        (pull.is_open() || pull.is_closed()).then_some(pull)
    }

    pub(super) fn open_pull_request(&self, stage: Stage) -> Option<&PullRequestStatus> {
        self.pull_request()
            .filter(|pull| pull.is_open())
            .filter(|_| self.proposal.iter().any(|proposal| proposal.stage == stage))
    }

    /// Returns whether its open pull request changes where backups go, or how they get there.
    pub(super) fn proposes_new_storage(&self) -> bool {
        self.open_pull_request(Stage::Protect).is_some()
            || (self.incident.writes_to_target()
                && self.open_pull_request(Stage::Failback).is_some())
    }

    pub(super) fn step_after_backup(&self) -> NextStep {
        next_step(
            self.state,
            Rollout::Merged(BackupEvidence::OnCurrentStorage),
        )
    }

    /// Returns whether an outage has moved the backups, and they have not returned.
    pub(super) fn is_on_target(&self) -> bool {
        matches!(self.rollout, Rollout::Merged(_))
            && self.incident.action.is_outage()
            && self.incident.writes_to_target()
    }

    /// Returns the new storage if an outage has moved only the binlogs. Nothing uses it before stage
    /// `resume`, after which its failure would stop all backups.
    pub(super) fn binlog_only_target(&self) -> Option<&str> {
        let destination = &self.incident.destination;
        (self.is_on_target()
            && self.incident.redirects_binlogs()
            && destination.storages.is_empty())
        .then_some(&destination.binlog_storage)
    }

    /// Returns the incidents whose failback the cluster waits for, the preferred one first. A buffer
    /// can also return to the target that failed before it.
    pub(super) fn awaited_failbacks(&self) -> Vec<&Incident> {
        let mut incidents = vec![&self.first_in_chain];
        if self.incident.action == Action::Buffer && self.incident.id != self.first_in_chain.id {
            incidents.push(&self.incident);
        }
        incidents
    }
}

/// Returns whether only a write can show that the fault behind `incident` is over.
pub(super) fn needs_write_probe(incident: &Incident) -> bool {
    // A timeout leads to a failover only if uploads hang.
    let timeout = incident.action.is_outage().then_some(Cause::ClientTimeout);
    let mut causes = WRITE_FAULTS.into_iter().chain(timeout);
    causes.any(|cause| cause.name() == incident.cause.name)
}
