//! What people do with pull requests and with the advice of a run.

use leeward_core::advance::Reason;
use leeward_core::model::incident::Stage;
use leeward_core::suggestion::Hint;

use super::act::Outcome;
use super::cluster::Overlay;
use super::deletion::CHECK_HINT;
use super::world::{Place, PullState, World};

impl World {
    /// Returns the open pull requests for which every cluster that names them awaits approval.
    pub(crate) fn list_requested_merges(&self, outcomes: &[Outcome]) -> Vec<usize> {
        let is_requested = |number: &usize| {
            let event = format!("approval of #{number}");
            let mut own = outcomes
                .iter()
                .filter(|outcome| outcome.pull == Some(*number))
                .peekable();
            self.pulls[*number].state == PullState::Open
                && own.peek().is_some()
                && own.all(|outcome| outcome.progress.waiting_for.as_ref() == Some(&event))
        };
        (0..self.pulls.len()).filter(is_requested).collect()
    }

    pub(crate) fn merge(&mut self, number: usize) {
        // Two merges cannot have the same time.
        let now = self.now + jiff::SignedDuration::from_secs(60 + i64::try_from(number).unwrap());
        let pull = &mut self.pulls[number];
        pull.state = PullState::Merged;

        for (&index, change) in &pull.changes {
            let cluster = &mut self.clusters[index];
            let mut change = change.clone();
            let merged = &change.incident;
            let mut overlays = cluster.overlays.clone();
            overlays.retain(|other| {
                let has_ended = match pull.stage {
                    Stage::Failback => other.incident.opened_at > merged.opened_at,
                    Stage::Cleanup => merged.supersedes(&other.incident),
                    Stage::Protect | Stage::Resume => false,
                };
                other.incident.id != merged.id && !has_ended
            });

            change.merged_at = now;
            if pull.stage == Stage::Protect {
                change.left_at = now;
            }
            overlays.extend((pull.stage != Stage::Cleanup).then_some(change));
            cluster.before_merge =
                (pull.stage != Stage::Cleanup).then(|| (cluster.overlays.clone(), number));
            cluster.commit(overlays, now);
        }
        self.close_outdated_pulls();
    }

    /// A pull request conflicts once the overlay that it edits or builds on is gone, or has passed its
    /// stage.
    pub(crate) fn close_outdated_pulls(&mut self) {
        for pull in &mut self.pulls {
            if pull.state != PullState::Open {
                continue;
            }
            pull.changes.retain(|&index, change| {
                let cluster = &self.clusters[index];
                if pull.stage == Stage::Protect {
                    let is_base = |overlay: &Overlay| overlay.to == change.from;
                    return cluster.manifest.backups == change.from
                        || cluster.overlays.iter().any(is_base);
                }
                let overlay = cluster.overlay(&pull.incident);
                overlay.is_some_and(|overlay| pull.stage.has_reached(overlay.incident.stage))
            });
            if pull.changes.is_empty() {
                pull.state = PullState::Merged;
            }
        }
    }

    /// Does what the hints say, apart from repairing a storage.
    pub(crate) fn follow_advice(&mut self, outcomes: &[Outcome]) {
        for outcome in outcomes {
            let cluster = &mut self.clusters[outcome.cluster];
            cluster
                .backups
                .retain(|backup| !outcome.deletions.contains(&backup.meta.name));
            let hints: Vec<String> = outcome.progress.hints.iter().map(Hint::to_string).collect();

            match (outcome.progress.reason, outcome.pull) {
                (Reason::Declined, Some(number)) => {
                    let pull = &mut self.pulls[number];
                    match pull.state {
                        PullState::Closed(_) | PullState::Reverted(_) => {
                            pull.state = PullState::Open;
                        }
                        PullState::Open | PullState::Merged => {}
                    }
                    self.close_outdated_pulls();
                }
                (Reason::Overlay, Some(number)) => {
                    self.pulls[number].state = PullState::Closed(self.now);
                }
                (Reason::Diagnosis | Reason::Verification, _) if cluster.is_suspended => {
                    cluster.is_suspended = false;
                }
                // The person makes sure of a newer backup, and then deletes the others by hand.
                (Reason::Refused, _) if hints == [CHECK_HINT] => {
                    let vacated = cluster.list_vacated();
                    let newest = cluster
                        .backups
                        .iter()
                        .rfind(|backup| cluster.is_stored(backup));
                    if newest.is_some_and(|backup| !vacated.contains(&backup.storage)) {
                        cluster
                            .backups
                            .retain(|backup| !vacated.contains(&backup.storage));
                    }
                }
                (Reason::TooManyAttempts, _) if !cluster.has_unfinished_backup() => {
                    let storage = hints[0].split_once("--test-storage ").map(|(_, name)| name);
                    let place = storage.map_or(cluster.git().backups, Place::from_name);
                    let name = format!("by-hand-{}", self.now.as_second());
                    cluster.create_backup(name, place.name(), None, self.now);
                }
                _ => {}
            }
        }
    }
}
