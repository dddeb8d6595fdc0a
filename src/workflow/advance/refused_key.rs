//! Replaces a refused key as `leeward key --pr` does, or tries a key that somebody else has replaced.

use std::path::PathBuf;

use super::RunLog;
use super::diagnosis::ClusterFailure;
use super::proposals::{finish_all, record_outcome};
use super::rescue::{RescueGroup, is_being_rescued};
use super::snapshot::{NotRead, ObservedCluster};
use super::suggestions::has_same_key_source;
use super::task::{Step, Task, report_error};
use crate::advance::{KeyTest, Outage, Progress, Reason};
use crate::failure::{Failure, external, refused};
use crate::files::decode_secret_entry;
use crate::kubernetes::{CreateOutcome, ReadDetail, ReadRequest};
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::live::{ReadResult, RequestError};
use crate::model::object::ObjectId;
use crate::report::{AdvanceStep, StepKind};
use crate::state::deployment::resolve_operator_rules;
use crate::suggestion::{Arguments, Flag, Subcommand};
use crate::workflow::keys::{
    self, KeyAction, KeyRequest, KeyStorage, RecentChange, RotationOptions,
};

impl RescueGroup<'_> {
    /// Adds all clusters with the refused key to the members, and proposes one new key for them.
    pub(super) fn replace_key(
        &mut self,
        failure: &ClusterFailure<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) {
        let Err(error) = self.try_replace_key(failure, tasks, log) else {
            return;
        };

        let cause = failure.describe_cause();
        let progress = if let Some(change) = error.downcast_ref::<RecentChange>() {
            Progress::new(Reason::Rollout, format!("{cause}, but {change}"))
                .waiting_for("that change to reach its Secret")
        } else {
            let command = self
                .snapshot
                .new_key_command(failure.cluster, &self.storage);
            let mut progress = report_error(&error, &command);
            progress.message =
                format!("{cause}, and no new key was proposed: {}", progress.message);
            progress
        };
        finish_all(tasks, &self.members, &progress, None);
    }

    fn try_replace_key(
        &mut self,
        failure: &ClusterFailure<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) -> anyhow::Result<()> {
        let snapshot = self.snapshot;
        let users = self.find_key_users(failure.cluster)?;
        for user in users.iter().filter(|user| **user != failure.cluster.id) {
            self.members.extend(
                tasks
                    .iter()
                    .position(|task| task.cluster.id == *user && !is_being_rescued(task)),
            );
        }

        if self.apply_earlier_decision(tasks)?.is_break() {
            // `propose` could not restore the Secrets of a deleted branch.
            let reopen = snapshot
                .command(Subcommand::Key)
                .flag(Flag::STORAGE, &self.storage)
                .append(&Flag::CLUSTER.with_each(&users))
                .append(&snapshot.access_flags())
                .switch(Flag::PR);
            for &index in &self.members {
                if let Step::Report(progress) = &mut tasks[index].step {
                    progress.hints = vec![reopen.clone().into()];
                }
            }
            return Ok(());
        }
        if snapshot.request.is_dry_run {
            let progress = Progress::new(Reason::DryRun, "a new key is due")
                .waiting_for("a run without --dry-run");
            finish_all(tasks, &self.members, &progress, None);
            return Ok(());
        }

        let outcome = keys::run(
            snapshot.workspace,
            &self.to_key_request(failure, &users)?,
            snapshot.now,
        )?;
        let Some(rotation) = &outcome.rotation else {
            let message = [vec![outcome.report.describe_verdict()], outcome.notes]
                .concat()
                .join("; ");
            let is_certain = outcome.report.works.is_some();
            return Err(if is_certain {
                refused(message)
            } else {
                external(message)
            }
            .into());
        };
        record_outcome(
            snapshot,
            &self.to_spec(),
            rotation,
            tasks,
            &self.members,
            log,
        );
        Ok(())
    }

    /// Returns the clusters whose Secret holds the refused access key, even if they have not failed yet.
    fn find_key_users(&self, failing: &Cluster) -> anyhow::Result<Vec<ClusterId>> {
        let snapshot = self.snapshot;
        let refused_key = self.read_access_key(failing)?;
        let server = Outage {
            endpoint: &self.endpoint,
            seen_from: snapshot.location(&failing.id),
            started_at: None,
            is_confirmed_by_probe: true,
        };

        let mut users = Vec::new();
        for cluster in snapshot.clusters {
            if !has_same_key_source(failing, cluster, &self.storage) {
                continue;
            }
            if !server.is_same_server_from(snapshot.location(&cluster.id)) {
                let message = format!(
                    "`{}` may be another server for {}",
                    self.endpoint,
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
            .get(&self.storage)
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

    fn require_live(&self, cluster: &Cluster) -> Result<ObservedCluster<'_>, Failure> {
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

    fn to_key_request(
        &self,
        failure: &ClusterFailure<'_>,
        users: &[ClusterId],
    ) -> anyhow::Result<KeyRequest> {
        let snapshot = self.snapshot;
        let request = snapshot.request;
        Ok(KeyRequest {
            action: KeyAction::Provide,
            storage: KeyStorage::Existing(Some(self.storage.clone())),
            clusters: users.iter().map(ClusterId::to_string).collect(),
            key_file: PathBuf::new(),
            admin_key_file: None,
            rotation: Some(RotationOptions {
                remote: request.remote.clone(),
                forge: snapshot.forge_kind,
                reviewers: request.reviewers.clone(),
                signing: request.signing,
                build: request.build,
                incident: self
                    .needs_new_incident()
                    .then(|| self.unused_incident_id())
                    .transpose()?,
                diagnosis: Some(failure.report.clone()),
            }),
            lifetime_days: None,
            endpoint: None,
            ca_file: None,
            timeout: request.build.timeout,
            contexts: Vec::from_iter(request.access.context.clone()),
            kubeconfig: request.access.kubeconfig.clone(),
            reads_current_keys: true,
            repository: request.repository.clone(),
            provide_flags: Arguments::new(),
            propose_flags: Arguments::new(),
        })
    }

    /// Takes a backup of a cluster whose Secret has a working key again.
    pub(super) fn test_replaced_key(
        &self,
        cluster: &Cluster,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) {
        let diagnose = self.snapshot.diagnose_command(cluster);
        let progress = self
            .start_backup(cluster, log)
            .unwrap_or_else(|error| report_error(&error, &diagnose));
        finish_all(tasks, &self.members, &progress, None);
    }

    fn start_backup(&self, cluster: &Cluster, log: &mut RunLog) -> anyhow::Result<Progress> {
        let snapshot = self.snapshot;
        let live = self.require_live(cluster)?;
        let test = KeyTest {
            cluster,
            state: live.state,
            backups: live.backups,
            storage: &self.storage,
            rules: resolve_operator_rules(None, snapshot.config(), cluster)?,
            diagnose: &snapshot.diagnose_command(cluster),
        };
        let (id, manifest) = match test.next_backup(snapshot.now) {
            Ok(backup) => backup,
            Err(progress) => return Ok(progress),
        };
        if snapshot.request.is_dry_run {
            return Ok(Progress::new(Reason::DryRun, "a test backup is due")
                .waiting_for("a run without --dry-run"));
        }

        let client = snapshot
            .workspace
            .sites()
            .connect(&snapshot.access(cluster))?;
        if let CreateOutcome::Created(_) = client.create(&id, &manifest).map_err(request_failure)? {
            log.steps.push(AdvanceStep {
                kind: StepKind::TestBackup,
                message: format!(
                    "Started a test backup of {}.",
                    snapshot.display_name(cluster)
                ),
                clusters: vec![cluster.id.to_string()],
            });
        }
        let message = format!("`{}` is starting on {}", id.name, self.storage);
        Ok(Progress::new(Reason::Backup, message).waiting_for("a backup"))
    }
}

fn request_failure(error: RequestError) -> Failure {
    Failure {
        hint: error.hint,
        ..external(error.message)
    }
}
