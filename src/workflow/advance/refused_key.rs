//! Replaces a refused key as `leeward key --pr` does.

use super::RunLog;
use super::declined::report_rejection;
use super::incident_ids::IncidentIds;
use super::new_incidents::Group;
use super::proposals::{finish_all, record_outcome};
use super::snapshot::{LiveObjects, NotRead, Snapshot};
use super::suggestions::has_same_key_source;
use super::task::{Task, report_error, request_failure};
use crate::advance::{Outage, Progress, Reason};
use crate::controller::{IncidentPlan, OpenIncident};
use crate::failure::{Failure, external, refused};
use crate::files::decode_secret_entry;
use crate::kubernetes::{ReadDetail, ReadRequest};
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::Stage;
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::suggestion::{Flag, Subcommand};
use crate::workflow::keys::{
    KeyAction, KeyReplacement, KeySettings, RecentChange, RotationOptions,
};

impl Group<'_> {
    /// Adds all clusters with the refused key to the members, and proposes one new key for them.
    pub(super) fn replace_key(
        &mut self,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) {
        let failing = tasks[self.members[0]].cluster;
        let Err(error) = self.try_replace_key(failing, ids, tasks, log) else {
            return;
        };

        let refusal = format!("{} refuses the key", self.incident.storage);
        let progress = if let Some(change) = error.downcast_ref::<RecentChange>() {
            Progress::new(Reason::Rollout, format!("{refusal}, but {change}"))
                .waiting_for("that change to reach its Secret")
        } else {
            let command = self
                .snapshot
                .new_key_command(failing, &self.incident.storage);
            let mut progress = report_error(&error, &command);
            progress.message = format!(
                "{refusal}, and no new key was proposed: {}",
                progress.message
            );
            progress
        };
        finish_all(tasks, &self.members, &progress, None);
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
        // A person may have proposed a key for some of them only.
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
            // `propose` could not restore the Secrets of a deleted branch.
            let reopen = snapshot
                .command(Subcommand::Key)
                .flag(Flag::STORAGE, &self.incident.storage)
                .append(&Flag::CLUSTER.with_each(&users))
                .append(&snapshot.access_flags())
                .switch(Flag::PR);
            let mut progress = report_rejection(rejection, Stage::Protect, &reopen);
            progress.hints = vec![reopen.into()];
            finish_all(
                tasks,
                &self.members,
                &progress,
                rejection.pull_request.as_ref(),
            );
            return Ok(());
        }
        if snapshot.request.is_dry_run {
            let progress = Progress::new(Reason::DryRun, "a new key is due")
                .waiting_for("a run without --dry-run");
            finish_all(tasks, &self.members, &progress, None);
            return Ok(());
        }

        let needs_id = has_other_rotation || !self.incident.earlier_ids.is_empty();
        let id = needs_id.then(|| ids.reserve(&self.incident)).transpose()?;
        let replacement = self.to_key_replacement(id, &users);
        let outcome = replacement.run(snapshot.workspace, snapshot.now)?;
        let Some(rotation) = &outcome.rotation else {
            let message = [vec![outcome.report.describe_verdict()], outcome.notes]
                .concat()
                .join("; ");
            let is_certain = outcome.report.works.is_some();
            let failure = if is_certain {
                refused(message)
            } else {
                external(message)
            };
            return Err(failure.into());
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
        let refused_key = self.read_access_key(failing)?;
        let server = Outage {
            endpoint: &self.incident.endpoint,
            seen_from: snapshot.location(&failing.id),
            started_at: None,
            is_confirmed_by_probe: true,
        };

        let mut users = Vec::new();
        for cluster in snapshot.clusters {
            if !has_same_key_source(failing, cluster, &self.incident.storage) {
                continue;
            }
            if !server.is_same_server_from(snapshot.location(&cluster.id)) {
                let message = format!(
                    "`{}` may be another server for {}",
                    self.incident.endpoint,
                    snapshot.display_name(cluster)
                );
                return Err(refused(message)
                    .hint(Flag::CLUSTER.with(&failing.id))
                    .into());
            }
            if self.read_access_key(cluster)? == refused_key {
                users.push(cluster.id.clone());
            }
        }
        if !users.contains(&failing.id) {
            return Err(external("the Secret changed during this run").into());
        }
        Ok(users)
    }

    /// Returns `None` if the Secret or its entry does not exist.
    fn read_access_key(&self, cluster: &Cluster) -> anyhow::Result<Option<Vec<u8>>> {
        let snapshot = self.snapshot;
        let namespace = &self.require_live(cluster)?.state.meta.namespace;
        let Some(name) = cluster
            .backup
            .storages
            .get(&self.incident.storage)
            .and_then(Storage::credentials_secret)
        else {
            return Ok(None);
        };

        let id = ObjectId::namespaced("", "v1", "Secret", namespace, name);
        let client = snapshot
            .workspace
            .sites()
            .connect(&snapshot.access(cluster))?;
        match client
            .read(&[ReadRequest {
                id,
                detail: ReadDetail::Whole,
            }])
            .into_iter()
            .next()
        {
            Some((_, ReadResult::Found(secret))) => {
                Ok(decode_secret_entry(&secret, "AWS_ACCESS_KEY_ID"))
            }
            Some((_, ReadResult::Unread(error))) => Err(request_failure(error).into()),
            Some((_, ReadResult::Absent(_))) | None => Ok(None),
        }
    }

    fn require_live(&self, cluster: &Cluster) -> Result<LiveObjects<'_>, Failure> {
        let snapshot = self.snapshot;
        snapshot.live(cluster).map_err(|reason| {
            let message = format!(
                "{} may use the key, and was not read",
                snapshot.display_name(cluster)
            );
            match reason {
                NotRead::OtherSite => refused(message),
                NotRead::Failed(_) => external(message),
            }
        })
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
