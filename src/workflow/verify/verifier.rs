//! Assigns clusters to their sites, and polls all sites at the same time.

use std::collections::BTreeMap;
use std::sync::{Arc, mpsc};

use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions};
use leeward_adapters::threads::parallel;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::incident::Stage;
use leeward_core::model::name::closest_name;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint};

use super::PollOptions;
use super::options::BackupSelection;
use super::proposals::ProposalState;
use super::shared_reads::SharedReads;
use super::site::{IndexedResult, PendingCluster, PolledCluster, Site};
use super::wait::PollTimer;
use crate::state::Workspace;
use crate::state::incidents::Proposal;
use crate::state::sites::access_for_single;
use crate::workflow::shared::integrity::{CheckOptions, StorageKeys};

/// What the polls of all sites have in common.
pub(super) struct Verifier<'a> {
    pub(super) workspace: &'a Workspace,
    pub(super) options: &'a PollOptions,
    pub(super) keys: StorageKeys,
    /// How to check a stored backup. Its time is the start of the run.
    pub(super) check: CheckOptions,
    /// Each site gets a copy.
    pub(super) timer: PollTimer,
}

impl Verifier<'_> {
    /// Polls every cluster of `state` once, and returns the results in their order.
    pub(super) fn poll_once(
        &self,
        state: &Arc<ProposalState>,
    ) -> Vec<anyhow::Result<PolledCluster>> {
        self.visit_sites(state, &|_| {}, |mut site, client, mut pending, _| {
            if self.options.backup == BackupSelection::NewestProof {
                let in_git = pending
                    .iter()
                    .flat_map(|cluster| &state.clusters[cluster.index]);
                site.shared
                    .prefetch(client, in_git.map(|cluster| &*cluster.desired).collect());
            }
            site.poll_round(client, &mut pending, |_, _| true);
            let polled = pending.into_iter();
            polled
                .map(|cluster| (cluster.index, cluster.latest))
                .collect()
        })
    }

    /// Connects to each site, and lets `visit` poll its clusters. Returns the results in the order of
    /// the clusters of `state`.
    pub(super) fn visit_sites<F>(
        &self,
        state: &Arc<ProposalState>,
        on_progress: &dyn Fn(&str),
        visit: F,
    ) -> Vec<anyhow::Result<PolledCluster>>
    where
        F: Fn(Site<'_>, &mut KubeClient, Vec<PendingCluster>, &dyn Fn(&str)) -> Vec<IndexedResult>
            + Sync,
    {
        let mut results: Vec<IndexedResult> = Vec::new();
        let mut by_context: BTreeMap<Option<String>, (KubeOptions, Vec<usize>)> = BTreeMap::new();
        for index in 0..state.clusters.len() {
            match choose_access(self.options, state, index) {
                Ok(access) => {
                    let site = by_context.entry(access.context.clone());
                    site.or_insert((access, Vec::new())).1.push(index);
                }
                Err(failure) => results.push((index, Err(failure.into()))),
            }
        }

        let sites: Vec<_> = by_context.into_values().collect();
        let visit_site = |(access, indices): &(KubeOptions, Vec<usize>),
                          on_progress: &dyn Fn(&str)| {
            let indices = indices.iter().copied();
            let mut client = match self.workspace.sites().connect(access) {
                Ok(client) => client,
                Err(error) => return fail_all(indices, error),
            };
            let site = Site {
                workspace: self.workspace,
                options: self.options,
                keys: &self.keys,
                check: self.check,
                access,
                timer: self.timer.clone(),
                state: Arc::clone(state),
                shared: SharedReads::default(),
            };
            let pending = indices.map(PendingCluster::new).collect();
            visit(site, &mut client, pending, on_progress)
        };
        let visited = map_with_progress(&sites, visit_site, on_progress);
        results.extend(visited.into_iter().flatten());

        results.sort_by_key(|(index, _)| *index);
        results.into_iter().map(|(_, result)| result).collect()
    }
}

/// Gives all clusters the same error. The first one gets the original, with its causes.
pub(super) fn fail_all(
    indices: impl Iterator<Item = usize>,
    error: anyhow::Error,
) -> Vec<IndexedResult> {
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

/// Runs `task` for all sites at once, and passes their progress to `on_progress` on this thread.
fn map_with_progress<T: Sync, R: Send>(
    sites: &[T],
    task: impl Fn(&T, &dyn Fn(&str)) -> R + Send + Sync,
    on_progress: &dyn Fn(&str),
) -> Vec<R> {
    let (sender, messages) = mpsc::channel::<String>();
    // This closure owns the sender, so the channel closes when the last site has finished.
    let run_all = move || {
        // Sending fails only if the receiving thread has panicked.
        let send = |message: &str| drop(sender.send(message.to_owned()));
        parallel::map_on_threads(sites.len(), sites, |site| task(site, &send))
    };
    let (results, ()) = parallel::join(run_all, || {
        for message in messages {
            on_progress(&message);
        }
    });
    results
}

fn choose_access(
    options: &PollOptions,
    state: &ProposalState,
    index: usize,
) -> Result<KubeOptions, Failure> {
    let cluster = state.clusters[index].clone()?;
    ensure_relevant_storage(options, &cluster.proposal)?;
    access_for_single(&state.fleet, &cluster.desired.cluster.id, &options.access)
}

/// Refuses a test backup on a storage that has nothing to do with the incident.
fn ensure_relevant_storage(options: &PollOptions, proposal: &Proposal) -> Result<(), Failure> {
    let Some(name) = options.storage.as_deref() else {
        return Ok(());
    };

    // A backup on an original storage is useful too: it proves that a failback is safe.
    let relevant: Vec<&str> = proposal
        .target_storages
        .iter()
        .chain(proposal.original_storages.keys())
        .map(String::as_str)
        .collect();
    // If the schedules have returned to volumes, the binlogs wait for a backup on their own storage.
    let incident = proposal.incident();
    let is_original_binlog_storage =
        incident.stage == Stage::Failback && incident.pitr.original_storage == name;
    if relevant.contains(&name) || is_original_binlog_storage {
        return Ok(());
    }

    let message = format!(
        "a backup on `{}` proves nothing here, only one on `{}`",
        name.escape_debug(),
        relevant.join("`, `")
    );
    let similar = closest_name(name, relevant.iter().copied()).or(relevant.first().copied());
    Err(refused(message).hint(Hint::flag(
        Flag::TEST_STORAGE,
        ArgumentValue::known_or(similar, "NAME"),
    )))
}
