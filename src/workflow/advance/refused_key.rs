//! Replaces a refused key as `leeward key --pr` does.

use leeward_adapters::errors::to_failure;
use leeward_core::advance::Reason;
use leeward_core::advance::controller::{IncidentPlan, OpenIncident};
use leeward_core::lifecycle::Rollout;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::suggestion::{Flag, Subcommand};

use super::incident_ids::IncidentIds;
use super::new_incidents::Group;
use super::observer::Observer;
use super::outcome::Outcome;
use super::proposals::{record_all, record_outcome};
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::workflow::keys::{
    KeyAction, KeyHolders, KeyReplacement, KeySettings, RecentChange, RotationOptions,
};

impl Group<'_> {
    /// Adds all clusters with the refused key to the members, and proposes one new key for them.
    pub(super) fn replace_key(
        &mut self,
        observer: &Observer<'_>,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) {
        let failing = tasks[self.members[0]].cluster;
        let Err(error) = self.try_replace_key(failing, ids, tasks, log) else {
            return;
        };

        let storage = self.incident.storage.clone();
        let outcome = if let Some(change) = error.downcast_ref::<RecentChange>() {
            Outcome::KeyChangePending {
                storage,
                change: change.to_string(),
            }
        } else {
            let mut clusters = observer.clusters.iter();
            let command = clusters
                .find(|cluster| *cluster.id == failing.id)
                .expect("each task has an observed cluster")
                .new_key_command(&observer.clusters, &self.incident.storage);
            Outcome::KeyNotReplaced {
                storage,
                failure: to_failure(&error),
                command,
            }
        };
        record_all(tasks, &self.members, &outcome, None);
    }

    fn try_replace_key(
        &mut self,
        failing: &Cluster,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) -> anyhow::Result<()> {
        let snapshot = self.snapshot;
        let mut users = self.find_key_users(failing)?;
        // A person may already have proposed a new key for only some of these clusters. Leave those
        // out, unless the failing cluster is one of them.
        let is_served = |user: &ClusterId| {
            let mut own = tasks.iter().filter(|task| task.cluster.id == *user);
            own.any(has_proposed_key)
        };
        let has_other_rotation = !is_served(&failing.id) && users.iter().any(is_served);
        if has_other_rotation {
            users.retain(|user| !is_served(user));
        }

        for user in &users {
            let position = tasks
                .iter()
                .position(|task| task.cluster.id == *user && !is_being_rescued(task));
            if let Some(index) = position.filter(|index| !self.members.contains(index)) {
                tasks[index].backup = None;
                self.members.push(index);
            }
        }

        if let IncidentPlan::Declined { rejection, .. } = &self.incident.plan {
            // Suggest `key --pr` instead of `propose`, which cannot recreate the encrypted Secrets
            // of a deleted branch.
            let reopen = snapshot
                .command(Subcommand::Key)
                .flag(Flag::STORAGE, &self.incident.storage)
                .append(&Flag::CLUSTER.with_each(&users))
                .append(&snapshot.access_flags())
                .switch(Flag::PR);
            let outcome = Outcome::KeyDeclined {
                rejection: rejection.clone(),
                command: reopen,
            };
            record_all(
                tasks,
                &self.members,
                &outcome,
                rejection.pull_request.as_ref(),
            );
            return Ok(());
        }
        if snapshot.request.is_dry_run {
            let outcome = Outcome::Skipped("a new key is due".to_owned());
            record_all(tasks, &self.members, &outcome, None);
            return Ok(());
        }

        let needs_id = has_other_rotation || !self.incident.earlier_ids.is_empty();
        let id = needs_id.then(|| ids.reserve(&self.incident)).transpose()?;
        let replacement = self.to_key_replacement(id, &users);
        let result = replacement.run(snapshot.workspace, snapshot.now)?;
        let Some(rotation) = &result.rotation else {
            return Err(result.into_failure().into());
        };

        record_outcome(
            snapshot,
            &self.to_spec(),
            rotation,
            tasks,
            &self.members,
            log,
        );
        ids.record_all([rotation.report.incident.clone()]);
        Ok(())
    }

    /// Returns the clusters whose Secret holds the refused access key, even if they have not failed yet.
    fn find_key_users(&self, failing: &Cluster) -> anyhow::Result<Vec<ClusterId>> {
        let snapshot = self.snapshot;
        let holders = KeyHolders {
            workspace: snapshot.workspace,
            config: snapshot.config(),
            access: &snapshot.request.access,
            observations: &snapshot.observations,
        };
        let groups = holders.group_by_key(failing, &self.incident.storage)?;
        let own = groups.into_iter().find(|group| group.contains(&failing.id));
        Ok(own.expect("the cluster is in the base"))
    }

    fn to_key_replacement(&self, incident: Option<String>, users: &[ClusterId]) -> KeyReplacement {
        let snapshot = self.snapshot;
        let request = snapshot.request;
        KeyReplacement {
            storage: self.incident.storage.clone(),
            clusters: users.iter().map(ClusterId::to_string).collect(),
            rotation: RotationOptions {
                remote: request.remote.clone(),
                forge: snapshot.forge_kind,
                reviewers: request.reviewers.clone(),
                signing: request.signing,
                build: request.build,
                incident,
                diagnosis: self.diagnosis.cloned(),
            },
            settings: snapshot.key_settings(),
        }
    }
}

impl Snapshot<'_> {
    pub(super) fn key_settings(&self) -> KeySettings {
        let request = self.request;
        KeySettings {
            action: KeyAction::Provide,
            is_unattended: true,
            timeout: request.build.timeout,
            contexts: Vec::from_iter(request.access.context.clone()),
            kubeconfig: request.access.kubeconfig.clone(),
            reads_current_keys: self.reads_secrets(),
            repository: request.repository.clone(),
        }
    }
}

/// Returns whether a pull request with a new key for the cluster awaits its merge.
fn has_proposed_key(task: &Task<'_>) -> bool {
    let has_key = |open: &OpenIncident| {
        open.rollout == Rollout::Proposed && open.incident.cause.new_key.is_some()
    };
    task.incident.is_some_and(has_key) && task.reason() == Some(Reason::Approval)
}

/// Returns whether the cluster's rescue from an outage awaits its merge, or a change is being applied.
fn is_being_rescued(task: &Task<'_>) -> bool {
    let proposed = task
        .incident
        .filter(|open| open.rollout == Rollout::Proposed);
    proposed.is_some_and(|open| open.incident.action.is_outage())
        || task.reason() == Some(Reason::Rollout)
}
