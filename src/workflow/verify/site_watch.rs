//! Repeats the polls of one site until the verdicts of its clusters are final or the time is up.
//!
//! Each round polls every unfinished cluster before it waits, so their test backups run at the same
//! time.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use leeward_adapters::kubernetes::KubeClient;

use super::proposals::{ProposalState, ProposalWatcher};
use super::site::{IndexedResult, PendingCluster, Site};
use super::verifier::fail_all;
use super::wait::{self, STEP_TIMEOUT};
use super::{VerifyRequest, restores};

pub(super) struct SiteWatch<'a, 'r> {
    pub(super) site: Site<'a>,
    pub(super) request: &'a VerifyRequest,
    pub(super) reader: &'a Mutex<ProposalWatcher<'r>>,
}

impl SiteWatch<'_, '_> {
    pub(super) fn run(
        mut self,
        client: &mut KubeClient,
        mut pending: Vec<PendingCluster>,
        on_progress: &dyn Fn(&str),
    ) -> Vec<IndexedResult> {
        let mut results = Vec::new();

        loop {
            self.poll_round(client, &mut pending);
            let pause = self.site.timer.next_pause();
            let finished = pending.extract_if(.., |cluster| cluster.is_final || pause.is_none());
            results.extend(finished.map(|cluster| self.finish(cluster, client)));

            let Some(pause) = pause.filter(|_| !pending.is_empty()) else {
                return results;
            };
            if let Some(message) = self.progress_message(&pending) {
                on_progress(&message);
            }
            // Watch objects only if a single cluster is pending. With several, wait for the whole
            // pause, which keeps the number of watches small.
            let watched = match pending.as_slice() {
                [
                    PendingCluster {
                        latest: Ok(only), ..
                    },
                ] => only.result.watched.as_slice(),
                _ => &[],
            };
            wait::wait_for_change(client, watched, pause);

            let refreshed =
                lock(self.reader).refresh(&self.site.state, self.site.timer.fetch_timeout());
            match refreshed {
                Ok(state) => self.switch_to(state, &mut pending),
                Err(error) => {
                    results.extend(fail_all(pending.iter().map(|cluster| cluster.index), error));
                    return results;
                }
            }
        }
    }

    fn poll_round(&mut self, client: &mut KubeClient, pending: &mut [PendingCluster]) {
        let (request, reader) = (self.request, self.reader);
        let state = Arc::clone(&self.site.state);
        // Without fetches, waiting is futile if the remote already has newer commits than the base.
        // Ask the remote about that at most once in each round.
        let would_wait_in_vain = !request.fetch && !request.timeout.is_zero();
        let mut is_base_outdated = None;

        self.site.poll_round(client, pending, |timer, result| {
            if result.may_be_ahead_of_base && would_wait_in_vain {
                result.is_base_outdated = *is_base_outdated.get_or_insert_with(|| {
                    let timeout = timer.fetch_timeout();
                    lock(reader).is_behind_remote(&state.base, timeout)
                });
            }

            timer.record_poll(result);
            !timer.can_verdict_change(result, request.fetch)
        });
    }

    fn switch_to(&mut self, state: Arc<ProposalState>, pending: &mut [PendingCluster]) {
        for cluster in pending {
            // `bounds` has the time of the merge and a digest of the change. A backup that ran with
            // the old settings does not prove the new ones, so one has to be chosen again.
            if let (Ok(old), Ok(new)) = (
                &self.site.state.clusters[cluster.index],
                &state.clusters[cluster.index],
            ) && old.proposal.bounds != new.proposal.bounds
            {
                cluster.history.followed_backup = None;
            }
        }

        if state.base.commit != self.site.state.base.commit {
            self.site.timer.reset_backoff();
        }
        self.site.state = state;
    }

    /// Describes what the first cluster is waiting for.
    fn progress_message(&self, pending: &[PendingCluster]) -> Option<String> {
        let first = pending.first()?.latest.as_ref().ok()?;
        let message = wait::progress_message(&first.result)?;
        if self.site.state.clusters.len() == 1 {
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
            let git = self.site.snapshot(&polled.git);

            match restores::write(file, &git.expected_change(), &history, client, &mut checker) {
                Ok(notes) => polled.notes.extend(notes),
                Err(error) => polled.restore_error = Some(error),
            }
        }

        (index, latest)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
