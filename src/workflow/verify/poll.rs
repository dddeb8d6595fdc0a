//! One poll of `verify`. This file sets the order of the checks: Git, the GitOps controller, the
//! operator, the backup.
//!
//! The sibling modules read the data for each check, and `leeward_core::verify` judges it. The
//! cluster is not read all at once, because later steps, above all creating a test backup, must not
//! run while a check fails or is waiting.

use std::collections::BTreeMap;

use jiff::Timestamp;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions, WatchedObject};
use leeward_core::integrity::Restorability;
use leeward_core::model::live::{ReadResult, RequestError};
use leeward_core::model::object::BACKUP_KIND;
use leeward_core::model::observed::{BackupObject, ClusterState};
use leeward_core::report::CheckedBackup;
use leeward_core::verify::{
    self, ApplyStatus, BackupCreation, BackupPods, Check, CollectorDeployment, CollectorPod,
    ExpectedCollector, FollowedBackup, ObservedCheckInput, Outcome, ReleaseRollout, SpecComparison,
    Verdict,
};

use super::backup::{self, BackupTracker};
use super::collector::{self, ObservedRun};
use super::git_snapshot::GitSnapshot;
use super::reader::PollReader;
use super::shared_reads::SharedReads;
use super::stored_backup::StoredBackupCheck;
use super::{BackupSelection, PollOptions, controller, lock, operator};
use crate::state::Declared;
use crate::state::sites::{LiveCluster, check_identity};
use crate::workflow::shared::integrity::BackupChecker;

/// The state that is carried from one poll to the next.
#[derive(Default)]
pub(super) struct PollHistory {
    /// The first sync time that the controller reported. Later syncs must not restart the
    /// collector's grace period.
    applied_at: Option<Timestamp>,
    collector_run: Option<ObservedRun>,
    /// The name of the Backup that this run waits for.
    pub(super) followed_backup: Option<String>,
    /// Whether this run has seen a Backup before it finished. From then on, it creates no
    /// replacement for one that cannot be restored, so that a lasting fault ends the run.
    has_awaited_backup: bool,
    /// The last successful listing of the namespace's Backups.
    pub(super) backups: Option<Vec<BackupObject>>,
    /// The cluster as the last poll that reached the operator has found it.
    pub(super) live: Option<LiveCluster>,
    /// The results of asking the controller to sync, which happens only once.
    pub(super) sync_notes: Vec<String>,
}

#[derive(Default)]
pub(super) struct PollResult {
    pub(super) verdict: Verdict,
    pub(super) backup: Option<CheckedBackup>,
    pub(super) restorability: Option<Restorability>,
    /// A progress message for a backup that is still running.
    pub(super) backup_progress: Option<String>,
    /// The objects whose change should start the next poll.
    pub(super) watched: Vec<WatchedObject>,
    pub(super) transient_error: Option<RequestError>,
    /// Whether the API server responded to any request.
    pub(super) has_response: bool,
    /// Whether the rollout is waiting, although the controller may be ahead of the base.
    pub(super) may_be_ahead_of_base: bool,
    /// Whether the remote has confirmed that it has newer commits than the base. Only a fetch can
    /// then end the wait.
    pub(super) is_base_outdated: bool,
}

pub(super) struct Poll<'a> {
    pub(super) options: &'a PollOptions,
    pub(super) access: &'a KubeOptions,
    pub(super) shared: &'a SharedReads,
    pub(super) git: &'a GitSnapshot<'a>,
    /// The start of the whole run.
    pub(super) started_at: Timestamp,
    /// The start of this poll.
    pub(super) now: Timestamp,
}

impl Poll<'_> {
    /// # Errors
    /// Fails if Git is unreadable, or if the live cluster is another site's cluster with the same
    /// name.
    pub(super) fn run(
        &self,
        client: &KubeClient,
        history: &mut PollHistory,
        checker: &mut BackupChecker,
    ) -> anyhow::Result<PollResult> {
        let mut result = PollResult::default();
        result.verdict.add(self.git.check_merged());
        if !result.verdict.can_continue() {
            return Ok(result);
        }

        let desired = self.git.desired;
        let mut reader = PollReader::new(client, &desired.namespace);
        reader.prefetched = Some(&self.shared.objects);
        let live_cluster = controller::read_controller_and_cluster(&mut reader, desired);
        let applied_at = self.check_rollout(&reader, live_cluster.as_ref(), &mut result.verdict)?;

        if result.verdict.outcome() == Outcome::Waiting {
            result.may_be_ahead_of_base = !self.is_controller_within_base(&reader)?;
        }

        let is_rolled_out = result.verdict.outcome() == Outcome::Passed;
        let has_requested_sync = !history.sync_notes.is_empty();
        if self.options.reconcile && !is_rolled_out && !has_requested_sync {
            history.sync_notes = controller::request_sync(&reader, desired, self.now);
        }

        if result.verdict.can_continue()
            && let Some(live_cluster) = &live_cluster
        {
            let applied_at = *history
                .applied_at
                .get_or_insert(applied_at.unwrap_or(self.started_at));

            // Only the live cluster shows the variables and Helm values that are not in Git.
            let live = self.to_live_cluster(live_cluster);
            let mut on_site = desired.clone();
            on_site.cluster.backup = live.intended.clone();
            let git = GitSnapshot {
                desired: &on_site,
                ..*self.git
            };
            let poll = Poll { git: &git, ..*self };

            let followed = poll.check_operator(
                &mut reader,
                &live,
                applied_at,
                history,
                checker,
                &mut result,
            );
            if let Some(backup) =
                followed.and_then(|followed| poll.check_backup(followed, history, &mut result))
            {
                poll.stored_backup_check(&live, client).run(
                    &backup,
                    checker,
                    applied_at,
                    self.now,
                    &mut result,
                );
            }
            history.live = Some(live);
        }

        result.transient_error = reader.first_transient_error().cloned();
        result.has_response = reader.has_response();
        result.watched = reader.watched;
        Ok(result)
    }

    /// Leaves out the Backups, which have to be read after the backup lock.
    fn to_live_cluster(&self, state: &ClusterState) -> LiveCluster {
        let desired = self.git.desired;
        let declared = Declared::Planned(&desired.cluster, desired.rules);
        self.git
            .workspace
            .live_cluster(declared, self.access.clone(), state, &[])
    }

    /// Returns whether Flux or Argo CD reports only commits that the base contains.
    fn is_controller_within_base(&self, reader: &PollReader<'_>) -> anyhow::Result<bool> {
        let commits = verify::find_controller(&reader.cache, self.git.desired).commits();
        for id in &commits {
            let base = &self.git.proposal.base.commit;
            if !self.git.workspace.repository()?.has_ancestor_id(base, id)? {
                return Ok(false);
            }
        }

        Ok(!commits.is_empty())
    }

    /// Checks that Flux or Argo CD has applied the change and that the live cluster has it. Returns
    /// the sync time.
    fn check_rollout(
        &self,
        reader: &PollReader<'_>,
        live_cluster: Option<&ClusterState>,
        verdict: &mut Verdict,
    ) -> anyhow::Result<Option<Timestamp>> {
        let GitSnapshot {
            workspace,
            proposal,
            desired,
            fleet,
            ..
        } = self.git;
        let controller = verify::find_controller(&reader.cache, desired);

        let mut commits = BTreeMap::new();
        for id in controller.commits() {
            let has_change = proposal.check_commit(workspace.repository()?, &id)?;
            commits.insert(id, has_change);
        }

        let mut applied = verify::check_applied(&controller, &commits);
        let mut applied_at = controller.applied_at();
        let release = ReleaseRollout::new(&self.git.expected_change(), &reader.cache);
        if let Some(release) = &release {
            applied = release.check_applied(&controller, applied);
            applied_at = applied_at.max(release.applied_at());
        } else if let Some(remote) =
            verify::RemoteRollout::new(&controller, &self.git.expected_change(), &reader.cache)
        {
            applied = remote.applied;
            applied_at = remote.applied_at;
        }

        let objects = reader.cache.objects.values().filter_map(ReadResult::found);
        let applied = verify::check_dependencies(applied, objects, self.now);
        let is_applied = applied.outcome == Outcome::Passed;
        verdict.add(applied);
        if !verdict.can_continue() {
            return Ok(applied_at);
        }

        let schemas = self.shared.schemas(reader.client);
        let comparison = desired.compare_with_live(&reader.cache, schemas)?;
        let has_drift = match &comparison {
            SpecComparison::Compared { drifted, .. } => !drifted.is_empty(),
            SpecComparison::Absent(_) | SpecComparison::Unread(_) => false,
        };

        // The controller can have applied the change and still be behind the base branch. Drift may
        // then disappear with the next sync. This takes builds, so it is only checked if necessary.
        let is_up_to_date =
            || !commits.is_empty() && commits.keys().all(|id| self.git.builds_like_base(id));
        let apply_status = if is_applied && (!has_drift || is_up_to_date()) {
            ApplyStatus::Applied
        } else {
            ApplyStatus::Unknown
        };
        let intended = verify::check_intended(&comparison, apply_status);
        verdict.add(match &release {
            Some(release) => release.adjust_intended(intended),
            None => intended,
        });

        // Fail if the live object is another cluster with the same name. While the rollout checks
        // fail or wait, a mere doubt is tolerated, because applying the change may resolve it.
        if let Some(live_cluster) = live_cluster
            && let Err(mismatch) =
                check_identity(fleet, &desired.cluster.id, reader.client, live_cluster)
            && (verdict.can_continue() || mismatch.is_certain())
        {
            return Err(mismatch
                .to_failure(&desired.cluster.id, &reader.client.describe())
                .into());
        }

        Ok(applied_at)
    }

    /// Checks the cluster's status, the Secrets, the backup lock and the binlog collector. Returns
    /// the backup to check next, and creates it if necessary.
    fn check_operator(
        &self,
        reader: &mut PollReader<'_>,
        live: &LiveCluster,
        applied_at: Timestamp,
        history: &mut PollHistory,
        checker: &mut BackupChecker,
        result: &mut PollResult,
    ) -> Option<FollowedBackup> {
        let change = self.git.expected_change();
        let live_cluster = &live.state;
        let grace_end = change.collector_grace_end(applied_at);

        let restores = operator::read_unfinished_restores(reader, change.desired.name());
        // The lock is read before the Backups, so that the list includes its holder.
        let backup_lock = lock::read_lock(reader, change.desired, live_cluster);
        let backup_objects = reader.list_custom_resources(BACKUP_KIND);
        let secrets = operator::read_secrets(reader, &change, self.options.secrets);

        let parsed_backups = backup_objects
            .as_ref()
            .map(|objects| BackupObject::from_namespace_list(objects, &live_cluster.cr_version));
        let backups: Result<&[BackupObject], &RequestError> =
            parsed_backups.as_deref().map_err(|error| *error);
        if let Ok(backups) = backups {
            history.backups = Some(backups.to_vec());
        }

        let criteria = change.proof_criteria();
        let newest_proof = (criteria.proofs(backups.unwrap_or_default()))
            .filter(|_| self.options.backup == BackupSelection::NewestProof)
            .max_by_key(|backup| backup.meta.created_at)
            .map(|backup| backup.meta.name.as_str());
        let tracker = backup_objects.as_deref().map(|objects| {
            BackupTracker::new(
                &change,
                live_cluster,
                objects,
                &self.options.backup,
                newest_proof.or(history.followed_backup.as_deref()),
            )
        });

        let own_backup = tracker.as_ref().ok().and_then(BackupTracker::existing_name);
        // A successful backup with the new settings shows that their Secrets work.
        let proving_backup = backups
            .unwrap_or_default()
            .iter()
            .find(|backup| criteria.is_met_by(backup));

        let observed_input = ObservedCheckInput {
            cluster: live_cluster,
            restores: restores.as_deref(),
            merged_at: change.merged_at,
            grace_until: grace_end,
            now: self.now,
        };
        let checks = &mut result.verdict.checks;
        checks.push(verify::check_observed(&observed_input));
        checks.extend(verify::check_secrets(
            &secrets,
            proving_backup.map(|backup| backup.meta.name.as_str()),
        ));
        checks.extend(lock::read_holder_and_check_lock(
            reader,
            &change,
            &backup_lock,
            backups,
            own_backup,
        ));
        checks.extend(self.check_collector(reader, grace_end, history));

        let may_create_backup = result.verdict.can_continue();
        match tracker {
            Ok(tracker) => {
                let followed = tracker.follow_or_create(reader, may_create_backup)?;
                if !may_create_backup {
                    return Some(followed);
                }
                Some(self.replace_unusable(reader, live, &tracker, followed, history, checker))
            }
            Err(error) => Some(FollowedBackup::Unread {
                subject: format!("the list of Backups in `{}`", reader.namespace),
                error: error.clone(),
            }),
        }
    }

    /// While the followed backup is damaged, or the binlogs after it have a gap, switches to a
    /// newer backup or creates one.
    fn replace_unusable(
        &self,
        reader: &mut PollReader<'_>,
        live: &LiveCluster,
        tracker: &BackupTracker<'_>,
        mut followed: FollowedBackup,
        history: &PollHistory,
        checker: &mut BackupChecker,
    ) -> FollowedBackup {
        let creation = match self.options.backup {
            BackupSelection::Named(_) | BackupSelection::NewestProof => return followed,
            BackupSelection::Test if !history.has_awaited_backup => BackupCreation::Allowed,
            BackupSelection::Test | BackupSelection::Existing => BackupCreation::NotAllowed,
        };

        let change = self.git.expected_change();
        let check = self.stored_backup_check(live, reader.client);

        // A good test backup must not hide that a later scheduled one is damaged.
        let criteria = change.proof_criteria();
        let proving = history
            .backups
            .iter()
            .flatten()
            .filter(|backup| criteria.is_met_by(backup));
        if let FollowedBackup::Found(backup, _) = &followed
            && let Some(newest) = proving.max_by_key(|backup| backup.meta.created_at)
            && criteria.is_met_by(backup)
            && newest.meta.created_at > backup.meta.created_at
            && check.restorability(newest, checker).needs_replacement()
        {
            followed = FollowedBackup::Found(Box::new(newest.clone()), BackupPods::default());
        }

        while let FollowedBackup::Found(backup, _) = &followed
            && criteria.is_met_by(backup)
            && check.restorability(backup, checker).needs_replacement()
            && let Some(replacement) = tracker.replace(reader, backup, creation)
        {
            followed = replacement;
        }
        followed
    }

    fn stored_backup_check<'a>(
        &'a self,
        live: &'a LiveCluster,
        client: &'a KubeClient,
    ) -> StoredBackupCheck<'a> {
        StoredBackupCheck {
            options: self.options,
            git: self.git,
            cluster: live.intended_storages(client),
        }
    }

    /// Checks that the binlog collector runs if point-in-time recovery is on, and that it is gone
    /// otherwise.
    fn check_collector(
        &self,
        reader: &mut PollReader<'_>,
        grace_end: Option<Timestamp>,
        history: &mut PollHistory,
    ) -> Option<Check> {
        let change = self.git.expected_change();
        let expected = match change.backup_spec().active_pitr_storage() {
            // If the storage is not defined, `?` skips this check. The operator reports that
            // mistake in the cluster's status, which has its own check.
            Some(name) => ExpectedCollector::UploadsTo(change.backup_spec().storages.get(name)?),
            None => ExpectedCollector::Disabled,
        };

        let name = format!("{}-pitr", change.desired.name());
        let id = reader.object_id("apps", "Deployment", &name);
        let read_result = reader.get(&id);
        reader.watch_cached(&id);

        if let (ReadResult::Found(deployment), ExpectedCollector::UploadsTo(storage)) =
            (&read_result, expected)
            && let Some(outdated) =
                verify::check_collector_settings(&name, change.incident, storage, deployment)
        {
            return Some(outdated);
        }

        let actual = match (&read_result, expected) {
            (ReadResult::Found(deployment), ExpectedCollector::UploadsTo(_)) => {
                let run = &mut history.collector_run;
                let pod = collector::read_newest_pod(
                    reader,
                    change.desired,
                    deployment,
                    run,
                    grace_end,
                    self.now,
                );
                CollectorDeployment::Found { deployment, pod }
            }
            (ReadResult::Found(deployment), ExpectedCollector::Disabled) => {
                CollectorDeployment::Found {
                    deployment,
                    pod: CollectorPod::None,
                }
            }
            (ReadResult::Absent(_), _) => CollectorDeployment::Absent,
            (ReadResult::Unread(error), _) => CollectorDeployment::Unread(error),
        };

        Some(verify::check_collector(&name, expected, &actual))
    }

    /// Adds the `backup` check. Returns the backup if its stored data can be checked next.
    fn check_backup(
        &self,
        followed: FollowedBackup,
        history: &mut PollHistory,
        result: &mut PollResult,
    ) -> Option<Box<BackupObject>> {
        result
            .verdict
            .add(verify::check_backup(&followed, self.now));
        result.backup_progress = backup::progress_message(&followed);

        let FollowedBackup::Found(backup, _) = followed else {
            return None;
        };
        history.followed_backup = Some(backup.meta.name.clone());
        history.has_awaited_backup |= !backup.state.is_finished();
        result.backup = Some(backup::backup_report(&backup));

        (result.verdict.can_continue() && backup.state.is_finished()).then_some(backup)
    }
}
