//! Polls the clusters of one site, which is one API server, until their verdicts are final or the
//! time is up.
//!
//! Each round polls every unfinished cluster before it waits, so their test backups run at the same
//! time.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jiff::Timestamp;

use super::git_snapshot::GitSnapshot;
use super::poll::{Poll, PollHistory, PollResult};
use super::proposals::{ClusterInGit, ProposalState, ProposalWatcher};
use super::wait::{self, PollTimer, STEP_TIMEOUT};
use super::{VerifyRequest, restores, stored_backup};
use crate::errors::to_failure;
use crate::failure::{Failure, external};
use crate::integrity::RestoreVersions;
use crate::kubernetes::{KubeClient, KubeOptions};
use crate::s3::StalledServers;
use crate::state::Workspace;
use crate::suggestion::Arguments;
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// The last poll of a cluster.
pub(super) struct PolledCluster {
    pub(super) git: ClusterInGit,
    pub(super) result: PollResult,
    pub(super) read_at: Timestamp,
    /// The context and the address of the API server.
    pub(super) api_server: String,
    pub(super) context: Option<String>,
    /// The flags with which `kubectl` reaches the same API server.
    pub(super) access_flags: Arguments,
    pub(super) notes: Vec<String>,
    /// The error from writing restore manifests.
    pub(super) restore_error: Option<anyhow::Error>,
}

/// The result for the cluster at an index of [`ProposalState::clusters`].
pub(super) type IndexedResult = (usize, anyhow::Result<PolledCluster>);

pub(super) struct SiteRun<'a, 'r> {
    pub(super) request: &'r VerifyRequest,
    pub(super) access: KubeOptions,
    pub(super) keys: &'a StorageKeys,
    pub(super) reader: &'a Mutex<ProposalWatcher<'r>>,
    pub(super) workspace: &'a Workspace,
    pub(super) timer: PollTimer,
    pub(super) started_at: Timestamp,
    pub(super) state: Arc<ProposalState>,
}

/// A cluster whose verdict can still change.
struct PendingCluster {
    index: usize,
    history: PollHistory,
    checker: Option<BackupChecker>,
    latest: anyhow::Result<PolledCluster>,
    is_final: bool,
}

impl<'r> SiteRun<'_, 'r> {
    pub(super) fn run(
        mut self,
        indices: &[usize],
        on_progress: &dyn Fn(&str),
    ) -> Vec<IndexedResult> {
        let mut client = match self.workspace.sites().connect(&self.access) {
            Ok(client) => client,
            Err(error) => return fail_all(indices.iter().copied(), error),
        };
        let mut pending: Vec<PendingCluster> = indices
            .iter()
            .map(|&index| PendingCluster {
                index,
                history: PollHistory::default(),
                checker: None,
                latest: Err(external("the cluster was not polled").into()),
                is_final: false,
            })
            .collect();
        let mut results = Vec::new();

        loop {
            self.poll_round(&mut client, &mut pending);
            let pause = self.timer.next_pause();
            let finished = pending.extract_if(.., |cluster| cluster.is_final || pause.is_none());
            results.extend(finished.map(|cluster| self.finish(cluster, &mut client)));

            let Some(pause) = pause.filter(|_| !pending.is_empty()) else {
                return results;
            };
            if let Some(message) = self.progress_message(&pending) {
                on_progress(&message);
            }
            // Several clusters rely on the pause alone, which keeps the number of watches small.
            let watched = match pending.as_slice() {
                [
                    PendingCluster {
                        latest: Ok(only), ..
                    },
                ] => only.result.watched.as_slice(),
                _ => &[],
            };
            wait::wait_for_change(&client, watched, pause);

            let refreshed = self
                .lock_reader()
                .refresh(&self.state, self.timer.fetch_timeout());
            match refreshed {
                Ok(state) => self.switch_to(state, &mut pending),
                Err(error) => {
                    results.extend(fail_all(pending.iter().map(|cluster| cluster.index), error));
                    return results;
                }
            }
        }
    }

    fn lock_reader(&self) -> MutexGuard<'_, ProposalWatcher<'r>> {
        self.reader.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn poll_round(&mut self, client: &mut KubeClient, pending: &mut [PendingCluster]) {
        let mut is_base_outdated = None;
        // Once the API server is silent, the other clusters would only wait for the same timeout.
        let mut outage: Option<(Failure, bool)> = None;
        // A storage server that hangs is tried once in each round.
        let keys = self
            .keys
            .clone()
            .with_stalled_servers(StalledServers::default());

        for cluster in pending {
            if let Some((failure, is_final)) = &outage {
                cluster.latest = Err(failure.clone().into());
                cluster.is_final = *is_final;
                continue;
            }

            cluster.latest = self.poll(client, &keys, cluster);
            let Ok(PolledCluster { result, .. }) = &mut cluster.latest else {
                cluster.is_final = true;
                continue;
            };

            let would_wait_in_vain = !self.request.fetch && !self.request.timeout.is_zero();
            if result.may_be_ahead_of_base && would_wait_in_vain {
                result.is_base_outdated = *is_base_outdated.get_or_insert_with(|| {
                    let timeout = self.timer.fetch_timeout();
                    self.lock_reader()
                        .is_behind_remote(&self.state.base, timeout)
                });
            }

            self.timer.record_poll(result);
            cluster.is_final = !self.timer.can_verdict_change(result, self.request.fetch);
            if let Some(error) = result
                .transient_error
                .as_ref()
                .filter(|_| !result.has_response)
            {
                let failure = external(format!("the cluster was not read: {}", error.message));
                outage = Some((failure.optional_hint(error.hint.clone()), cluster.is_final));
            }
        }
    }

    fn poll(
        &self,
        client: &mut KubeClient,
        keys: &StorageKeys,
        cluster: &mut PendingCluster,
    ) -> anyhow::Result<PolledCluster> {
        let in_git = self.state.clusters[cluster.index].clone()?;
        let git = self.snapshot(&in_git);
        let checker = cluster.checker.get_or_insert_with(|| {
            let options = CheckOptions {
                depth: self.request.depth,
                now: self.timer.now(),
                on_progress: self.request.on_download,
            };
            BackupChecker::new(self.keys.clone(), options)
                .with_versions(RestoreVersions::from_rules(git.desired.rules))
        });
        checker.refresh(stored_backup::keys_for_change(keys, &git));
        client.set_time_limit(self.timer.poll_timeout());

        let poll = Poll {
            request: self.request,
            git: &git,
            started_at: self.started_at,
            now: self.timer.now(),
        };
        let result = poll.run(client, &mut cluster.history, checker)?;

        Ok(PolledCluster {
            git: in_git,
            result,
            read_at: self.timer.now(),
            api_server: client.describe(),
            context: client.context().map(str::to_owned),
            access_flags: self.access.to_flags(),
            notes: cluster.history.sync_notes.clone(),
            restore_error: None,
        })
    }

    fn snapshot<'s>(&'s self, cluster: &'s ClusterInGit) -> GitSnapshot<'s> {
        GitSnapshot {
            request: self.request,
            workspace: self.workspace,
            proposal: &cluster.proposal,
            desired: &cluster.desired,
            applied_commits: &self.state.applied_commits,
            fleet: &self.state.fleet,
        }
    }

    fn switch_to(&mut self, state: Arc<ProposalState>, pending: &mut [PendingCluster]) {
        for cluster in pending {
            // `bounds` has the time of the merge and a digest of the change. A backup that ran with
            // the old settings does not prove the new ones, so one has to be chosen again.
            if let (Ok(old), Ok(new)) = (
                &self.state.clusters[cluster.index],
                &state.clusters[cluster.index],
            ) && old.proposal.bounds != new.proposal.bounds
            {
                cluster.history.followed_backup = None;
            }
        }

        if state.base.commit != self.state.base.commit {
            self.timer.reset_backoff();
        }
        self.state = state;
    }

    /// Describes what the first cluster is waiting for.
    fn progress_message(&self, pending: &[PendingCluster]) -> Option<String> {
        let first = pending.first()?.latest.as_ref().ok()?;
        let message = wait::progress_message(&first.result)?;
        if self.state.clusters.len() == 1 {
            return Some(message);
        }

        let cluster = &first.git.desired.cluster.id;
        Some(match pending.len() - 1 {
            0 => format!("{cluster}: {message}"),
            others => format!("{cluster} (and {others} more on its site): {message}"),
        })
    }

    /// Writes the restore manifests if they are requested, and returns the last poll.
    fn finish(&self, cluster: PendingCluster, client: &mut KubeClient) -> IndexedResult {
        let PendingCluster {
            index,
            history,
            checker,
            mut latest,
            ..
        } = cluster;

        if let (Some(file), Ok(polled), Some(mut checker)) =
            (&self.request.restore_file, &mut latest, checker)
        {
            client.set_time_limit(STEP_TIMEOUT);
            let git = self.snapshot(&polled.git);
            let backups = history.backups.as_deref();
            match restores::write(file, &git.expected_change(), backups, client, &mut checker) {
                Ok(notes) => polled.notes.extend(notes),
                Err(error) => polled.restore_error = Some(error),
            }
        }

        (index, latest)
    }
}

/// Gives all clusters the same error. The first one gets the original, with its causes.
fn fail_all(indices: impl Iterator<Item = usize>, error: anyhow::Error) -> Vec<IndexedResult> {
    let failure = to_failure(&error);
    let mut original = Some(error);
    indices
        .map(|index| {
            (
                index,
                Err(original.take().unwrap_or_else(|| failure.clone().into())),
            )
        })
        .collect()
}
