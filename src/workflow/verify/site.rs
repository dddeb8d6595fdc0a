//! Polls the clusters of one site, which is one API server, once each.

use std::sync::Arc;

use jiff::Timestamp;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_adapters::s3::StalledServers;
use leeward_core::failure::{Failure, external};
use leeward_core::suggestion::Arguments;

use super::git_snapshot::GitSnapshot;
use super::poll::{Poll, PollHistory, PollResult};
use super::proposals::{ClusterInGit, ProposalState};
use super::shared_reads::SharedReads;
use super::wait::PollTimer;
use super::{PollOptions, stored_backup};
use crate::state::Workspace;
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

pub(super) struct Site<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) options: &'a PollOptions,
    pub(super) keys: &'a StorageKeys,
    /// How to check a stored backup. `check.now` is the start of the run.
    pub(super) check: CheckOptions,
    pub(super) access: &'a KubeOptions,
    pub(super) timer: PollTimer,
    pub(super) state: Arc<ProposalState>,
    pub(super) shared: SharedReads,
}

/// A cluster whose verdict can still change.
pub(super) struct PendingCluster {
    pub(super) index: usize,
    pub(super) history: PollHistory,
    pub(super) checker: Option<BackupChecker>,
    pub(super) latest: anyhow::Result<PolledCluster>,
    pub(super) is_final: bool,
}

impl PendingCluster {
    pub(super) fn new(index: usize) -> Self {
        Self {
            index,
            history: PollHistory::default(),
            checker: None,
            latest: Err(external("the cluster was not polled").into()),
            is_final: false,
        }
    }
}

impl Site<'_> {
    /// Polls each cluster once. `is_final` decides whether its result can still change.
    pub(super) fn poll_round(
        &mut self,
        client: &mut KubeClient,
        pending: &mut [PendingCluster],
        mut is_final: impl FnMut(&mut PollTimer, &mut PollResult) -> bool,
    ) {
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

            cluster.is_final = is_final(&mut self.timer, result);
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
                now: self.timer.now(),
                ..self.check
            };
            BackupChecker::new(self.keys.clone(), options)
        });
        checker.refresh(stored_backup::keys_for_change(keys, &git));
        client.set_time_limit(self.timer.poll_timeout());

        let poll = Poll {
            access: self.access,
            shared: &self.shared,
            options: self.options,
            git: &git,
            started_at: self.check.now,
            now: self.timer.now(),
        };
        let result = poll.run(client, &mut cluster.history, checker)?;

        Ok(PolledCluster {
            git: in_git,
            result,
            read_at: self.timer.report_time(),
            api_server: client.describe(),
            context: client.context().map(str::to_owned),
            access_flags: self.access.with_named_context().to_flags(),
            notes: cluster.history.sync_notes.clone(),
            restore_error: None,
        })
    }

    pub(super) fn snapshot<'s>(&'s self, cluster: &'s ClusterInGit) -> GitSnapshot<'s> {
        GitSnapshot {
            options: self.options,
            workspace: self.workspace,
            proposal: &cluster.proposal,
            desired: &cluster.desired,
            applied_commits: &self.state.applied_commits,
            fleet: &self.state.fleet,
        }
    }
}
