//! Recognizes a failover that was applied without Git, as by `plan --direct`, and says how to finish it.

use super::reconciler::Reconciler;
use super::{Entry, ObservedCluster, Step};
use crate::advance::{Progress, Reason};
use crate::lifecycle::Rollout;
use crate::model::name::IncidentId;
use crate::model::observed::BackupObject;
use crate::model::schedule_name::find_incident_id;
use crate::model::server_id::ServerId;
use crate::readiness::Health;
use crate::suggestion::{Flag, SuggestedCommand};

/// A schedule that has another storage in the live cluster than in Git.
#[derive(PartialEq, Eq)]
pub(super) struct DirectFailover<'a> {
    original: &'a String,
    pub(super) destination: &'a String,
    /// The id in the live schedule's name. A pull request with another id would rename the schedule.
    pub(super) incident: Option<&'a str>,
}

impl<'a> DirectFailover<'a> {
    pub(super) fn detect(cluster: &ObservedCluster<'a>) -> Option<Self> {
        let objects = cluster.live?;
        let (live, git) = (objects.spec, objects.intended?);
        let original = git
            .schedules
            .iter()
            .find(|schedule| !live.uses(&schedule.storage))?;
        let moved = live
            .schedules
            .iter()
            .find(|schedule| !git.uses(&schedule.storage))?;

        // The live cluster may only lag behind a revert or a failback. So do not reuse the id of an
        // incident that was already merged.
        let is_available = |id: &&str| {
            let mut incidents = cluster.incidents.iter();
            IncidentId::parse(id).is_ok()
                && incidents
                    .all(|open| open.incident.id != *id || open.rollout == Rollout::Proposed)
        };
        Some(Self {
            original: &original.storage,
            destination: &moved.storage,
            incident: find_incident_id(&original.name, &moved.name).filter(is_available),
        })
    }
}

impl Reconciler<'_> {
    /// Asks for the first backup on the new storage, because test backups try only the settings in Git.
    pub(super) fn request_backup_after_direct_failover(&mut self) {
        let Some(DirectFailover {
            original,
            destination,
            ..
        }) = DirectFailover::detect(self.cluster)
        else {
            return;
        };
        let has_failed = matches!(self.trusted_health(original), Health::Fails(_))
            || self
                .failed_backups()
                .any(|backup| backup.storage == *original);
        // An incident that was merged has had its own backups there.
        let was_merged = self.cluster.incidents.iter().any(|open| {
            open.rollout != Rollout::Proposed
                && open.incident.destination.storages.contains(destination)
        });
        if !has_failed || was_merged || self.is_rolling_out() || !self.live.state.is_ready() {
            return;
        }

        let is_usable =
            |backup: &&BackupObject| backup.is_restorable() || self.clock.is_in_progress(backup);
        let backups = self.live.backups.iter().filter(is_usable);
        let newest = backups
            .filter(|backup| [original, destination].contains(&&backup.storage))
            .max_by_key(|backup| backup.meta.created_at);
        if newest.is_none_or(|backup| backup.storage != *destination) {
            let message =
                format!("the live cluster has moved to `{destination}`, and needs a backup there");
            let progress =
                Progress::new(Reason::Diagnosis, message).hint(self.backup_command(destination));
            self.decision
                .entries
                .insert(0, Entry::new(None, Step::Report(progress)));
        }
    }

    /// Returns the command that proposes a failover away from `storage`. If the cluster has a
    /// direct failover, the command selects every cluster on that server with the same one.
    pub(super) fn failover_command(&self, storage: &str) -> SuggestedCommand {
        let commands = self.cluster.commands;
        let Some(direct) = DirectFailover::detect(self.cluster) else {
            return commands.fail_over(storage, &[self.cluster.id]);
        };

        let clusters = self.fleet.clusters.iter();
        let server = find_server(self.cluster, storage);
        let ids: Vec<_> = clusters
            .filter(|other| find_server(other, storage) == server)
            .filter(|other| DirectFailover::detect(other).as_ref() == Some(&direct))
            .map(|other| other.id)
            .collect();
        let target =
            Some(direct.destination).filter(|name| self.run.config.targets.contains_key(*name));
        commands
            .fail_over(storage, &ids)
            .optional_flag(Flag::TO, target)
            .optional_flag(Flag::INCIDENT, direct.incident)
    }
}

fn find_server(cluster: &ObservedCluster<'_>, storage: &str) -> Option<ServerId> {
    Some(cluster.server_of(cluster.declared.storages.get(storage)?))
}
