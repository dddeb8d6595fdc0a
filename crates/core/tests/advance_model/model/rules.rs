//! Judges the five rules by the true state of the model. Nothing here calls a decision of leeward.

use jiff::{SignedDuration, Timestamp};
use leeward_core::advance::{AdvanceState, Reason};
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::{BackupObject, BackupState};

use super::act::Outcome;
use super::cluster::{Cluster, Overlay};
use super::world::{Condition, INTERVAL, PERIOD, Place, PullState, RETENTION, World};

const STABLE_PERIOD: SignedDuration = SignedDuration::from_hours(1);
const DAY: SignedDuration = SignedDuration::from_hours(24);
/// Far more than an incident needs, and far fewer than one test backup in every run.
const MAX_TEST_BACKUPS_PER_DAY: usize = 16;
/// While nothing changes, a cluster needs two pull requests for each storage at most.
const MAX_PULLS_PER_CLUSTER: usize = 8;

impl World {
    #[track_caller]
    pub(crate) fn check(&self, holds: bool, problem: &str) {
        assert!(
            holds,
            "{}\n{:?}: {problem}",
            self.log.join("\n"),
            self.conditions
        );
    }

    fn has_recent_backup(&self, cluster: &Cluster) -> bool {
        let is_recent = |time: Option<Timestamp>| time >= Some(self.now - PERIOD - INTERVAL);
        let is_usable = |backup: &BackupObject| {
            cluster.is_stored(backup)
                && is_recent(backup.completed_at)
                && self
                    .condition(Place::from_name(&backup.storage))
                    .is_readable()
        };
        cluster.backups.iter().any(is_usable)
    }

    pub(crate) fn is_protected(&self, index: usize) -> bool {
        let cluster = &self.clusters[index];
        let live = cluster.live;
        let mut places = live.binlogs.into_iter().chain([live.backups]);

        self.has_recent_backup(cluster)
            && places.all(|place| self.condition(place) == Condition::Up)
            && live == cluster.git()
            && live.binlogs.is_some() == self.setup.has_pitr
    }

    /// Returns whether a probe that only reads can see the fault of a server.
    fn is_visibly_broken(&self, place: Place) -> bool {
        !self.is_hidden(place)
            && match self.condition(place) {
                Condition::Down => true,
                Condition::RefusesKey => self.setup.reads_secrets,
                Condition::Up | Condition::Full => false,
            }
    }

    /// Returns the danger that a run could have seen.
    fn find_visible_danger(&self, cluster: &Cluster) -> Option<&'static str> {
        let place = cluster.git().backups;
        let newest = cluster
            .backups_on(place)
            .rfind(|backup| backup.state.is_finished());
        let changed_at = cluster.history.last().unwrap().0;
        let has_failed = newest.is_some_and(|backup| {
            backup.state == BackupState::Failed && backup.meta.created_at >= Some(changed_at)
        });
        let is_lost =
            newest.is_some_and(|backup| backup.is_restorable() && !cluster.is_stored(backup));

        if self.is_visibly_broken(place) {
            Some("its storage is broken")
        } else if has_failed || cluster.is_in_error {
            Some("its backups fail")
        } else if is_lost && self.can_read(place) {
            Some("its newest backup is gone")
        } else if cluster.live != cluster.git() {
            Some("it differs from Git")
        } else {
            None
        }
    }

    pub(crate) fn check_run(&mut self, outcomes: &[Outcome]) {
        for index in 0..self.clusters.len() {
            let own: Vec<&Outcome> = outcomes
                .iter()
                .filter(|outcome| outcome.cluster == index)
                .collect();
            self.check_silence(index, &own);
            self.check_test_backups(&self.clusters[index]);
            for outcome in own {
                self.check_deletions(outcome);
            }
        }
        for number in self.list_requested_merges(outcomes) {
            self.check_merge(number);
        }
        for place in Place::SERVERS {
            if self.is_visibly_broken(place) {
                self.last_seen_down[place as usize] = Some(self.now);
            }
        }
    }

    /// No quiet danger.
    fn check_silence(&self, index: usize, outcomes: &[&Outcome]) {
        let cluster = &self.clusters[index];
        let state = outcomes
            .iter()
            .map(|outcome| outcome.progress.reason.state())
            .max()
            .unwrap();
        let has_unchecked = outcomes[0].has_unchecked;
        let danger = self.find_visible_danger(cluster);
        let has_reason = |reason| {
            outcomes
                .iter()
                .any(|outcome| outcome.progress.reason == reason)
        };

        let is_under_way = self.clusters.iter().any(Cluster::has_unfinished_backup)
            || self.pulls.iter().any(|pull| pull.state == PullState::Open)
            || has_reason(Reason::Retry)
            || (has_reason(Reason::Rollout)
                && cluster.history.last().unwrap().0 + STABLE_PERIOD >= self.now);
        // A server that has flapped gets no further test backup for a while.
        let has_recent_test = self
            .clusters
            .iter()
            .flat_map(|other| &other.backups)
            .any(|backup| {
                backup.tested_change.is_some() && backup.completed_at >= Some(self.now - PERIOD)
            });
        let is_named = has_unchecked && has_recent_test && danger == Some("its storage is broken");

        let is_acceptable = match state {
            AdvanceState::NeedsPerson | AdvanceState::CannotTell => {
                let mut alerts = outcomes
                    .iter()
                    .filter(|outcome| outcome.progress.reason.state() == state);
                alerts.all(|outcome| !outcome.progress.hints.is_empty())
            }
            // A new backup does not bring back the lost ones.
            AdvanceState::Waiting if danger == Some("its newest backup is gone") => {
                has_reason(Reason::Approval) || has_reason(Reason::Rollout)
            }
            AdvanceState::Waiting => danger.is_none() || is_under_way || is_named,
            AdvanceState::Idle => {
                let has_binlogs = cluster.live.binlogs.is_some() == self.setup.has_pitr;
                has_binlogs
                    && (self.is_protected(index) || (danger.is_none() && has_unchecked) || is_named)
            }
        };
        self.check(
            is_acceptable,
            &format!("quiet danger: cluster {index} is {state:?}, and {danger:?}"),
        );
    }

    fn check_test_backups(&self, cluster: &Cluster) {
        let tests = || {
            cluster
                .backups
                .iter()
                .filter(|backup| backup.tested_change.is_some())
        };
        let recent = tests().filter(|backup| backup.meta.created_at > Some(self.now - DAY));
        let starting = tests().filter(|backup| backup.meta.created_at == Some(self.now));
        self.check(
            recent.count() <= MAX_TEST_BACKUPS_PER_DAY && starting.count() <= 1,
            "too many test backups",
        );
    }

    /// No harmful deletion.
    fn check_deletions(&self, outcome: &Outcome) {
        let cluster = &self.clusters[outcome.cluster];
        let is_deleted = |backup: &&BackupObject| outcome.deletions.contains(&backup.meta.name);
        let stored = || {
            cluster
                .backups
                .iter()
                .filter(|backup| cluster.is_stored(backup))
        };

        for deleted in stored().filter(is_deleted) {
            let newer: Vec<&BackupObject> = cluster
                .backups
                .iter()
                .filter(|backup| !is_deleted(backup) && backup.is_restorable())
                .filter(|backup| backup.meta.created_at > deleted.meta.created_at)
                .collect();
            let has_replacement = newer.iter().any(|backup| {
                cluster.is_stored(backup) && self.can_read(Place::from_name(&backup.storage))
            });
            self.check(
                has_replacement,
                "harmful deletion: no newer backup was found",
            );

            let scheduled = cluster
                .backups
                .iter()
                .filter(|backup| backup.schedule.is_some());
            let successors = scheduled.filter(|backup| {
                backup.is_restorable() && backup.meta.created_at > deleted.meta.created_at
            });
            // Two backups that end in the same step of the model restore the same time.
            let has_twin = stored()
                .any(|other| !is_deleted(&other) && other.completed_at == deleted.completed_at);
            self.check(
                has_twin || successors.count() >= RETENTION,
                "harmful deletion: retention would keep it",
            );
        }
    }

    /// No useless merge.
    fn check_merge(&self, number: usize) {
        let pull = &self.pulls[number];
        for (&index, change) in &pull.changes {
            let cluster = &self.clusters[index];
            let settings = if pull.stage == Stage::Cleanup {
                cluster.git()
            } else {
                change.settings
            };
            let keeps_collector = cluster.is_in_error
                && settings
                    .binlogs
                    .is_some_and(|place| Some(place) != cluster.live.binlogs);
            self.check(
                !self.is_visibly_broken(settings.backups) && !keeps_collector,
                &format!("useless merge: #{number} cannot work for cluster {index}"),
            );
        }
    }

    /// Always a way out. `outcomes` are from the last run, and `first_pull` is the first of the phase.
    pub(crate) fn check_way_out(&self, outcomes: &[Outcome], first_pull: usize) {
        let places = self.setup.targets.iter().chain([&Place::Old]);
        let has_working_storage = places
            .into_iter()
            .any(|place| self.condition(*place) == Condition::Up);
        let has_declined = self
            .pulls
            .iter()
            .any(|pull| matches!(pull.state, PullState::Closed(_) | PullState::Reverted(_)));

        for (index, cluster) in self.clusters.iter().enumerate() {
            let condition = self.condition(cluster.live.backups);
            let is_running = condition == Condition::Up && self.has_recent_backup(cluster);
            let is_named = outcomes
                .iter()
                .any(|outcome| outcome.progress.reason.state() == AdvanceState::NeedsPerson);
            // Only a person can replace a key, or tell the outage of a storage that has never worked from a
            // wrong address.
            let has_worked = cluster.backups.iter().any(BackupObject::is_restorable);
            let has_witness = self.clusters.iter().any(|other| {
                other.has_left(Place::Old)
                    && (other.site == cluster.site || !self.is_hidden(Place::Old))
            });
            // The test backups on a storage that leeward cannot judge have long pauses by then.
            let tests = cluster
                .backups_on(Place::Old)
                .filter(|backup| backup.tested_change.is_some());
            let is_return_unnoticed = self.is_hidden(Place::Old)
                && tests.filter(|backup| !backup.is_restorable()).count() >= 3
                && self
                    .setup
                    .targets
                    .iter()
                    .all(|place| self.condition(*place) != Condition::Up);
            let needs_decision = !has_working_storage
                || is_return_unnoticed
                || has_declined
                || cluster.is_suspended
                || condition == Condition::RefusesKey
                || (!has_worked && !has_witness);
            self.check(
                is_running || (needs_decision && is_named),
                &format!("no way out for cluster {index}"),
            );

            let pulls = self.pulls[first_pull..]
                .iter()
                .filter(|pull| pull.changes.contains_key(&index));
            self.check(
                pulls.count() <= MAX_PULLS_PER_CLUSTER,
                "flapping: too many pull requests",
            );
        }
    }

    /// People decide: a new proposal repeats nothing that was declined, and follows no recent failure.
    pub(crate) fn check_proposal(&self, index: usize, stage: Stage, change: &Overlay) {
        let cluster = &self.clusters[index];
        for pull in self.pulls.iter().filter(|pull| pull.stage == stage) {
            let (PullState::Closed(_) | PullState::Reverted(_), Some(declined)) =
                (pull.state, pull.changes.get(&index))
            else {
                continue;
            };
            let is_repeated = if stage == Stage::Protect {
                let opened_at = declined.incident.opened_at.parse().ok();
                // A backup of any cluster shows that the server has worked in between.
                let clusters = self.clusters.iter();
                let mut backups = clusters.flat_map(|cluster| cluster.backups_on(change.from));
                let is_new_outage = change.from != Place::Buffer
                    && backups.any(|backup| {
                        backup.is_restorable() && backup.meta.created_at >= opened_at
                    });
                let is_new_buffer = change.from == Place::Buffer
                    && cluster
                        .overlays
                        .iter()
                        .any(|overlay| Some(overlay.left_at) > opened_at);
                declined.from == change.from && !is_new_outage && !is_new_buffer
            } else {
                pull.incident == change.incident.id
            };
            self.check(
                !is_repeated,
                "people decide: a declined change is proposed again",
            );
        }

        let is_returning = stage == Stage::Failback && cluster.git().backups != change.from;
        let has_working_target = self.condition(cluster.git().backups) == Condition::Up
            && self.find_visible_danger(cluster).is_none();
        let was_down = self.last_seen_down[change.from as usize] > Some(self.now - STABLE_PERIOD);
        self.check(
            !(is_returning && has_working_target && was_down),
            "flapping: the original storage was down within the last hour",
        );
    }
}
