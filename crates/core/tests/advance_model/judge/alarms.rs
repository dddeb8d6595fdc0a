//! No false alarm: a failing run, a failover and a test backup each need a cause.

use jiff::SignedDuration;

use super::danger::{Danger, find_ignored_backup, list_dangers, list_missing_backups};
use super::run::{Purpose, Review, Run};
use super::score::Rule;
use super::silence::is_in_progress;
use super::truth::{BUFFER, BackupState, Cluster, Creator, ServerName, Truth};
use super::{Judge, limits};

const DAY: SignedDuration = SignedDuration::from_hours(24);
/// For one cluster and server. The attempts for all purposes add up to about this number.
const MAX_TEST_BACKUPS_PER_DAY: usize = 16;

impl Judge {
    pub(super) fn check_alarm(&mut self, truth: &Truth, run: &Run) {
        // Limit: a run that cannot read the forge or a site fails at once.
        if !run.has_failed || !truth.is_reachable || truth.is_token_expired {
            return;
        }

        let has_outage = self.last_outage_at == Some(self.now);
        let has_left_storage_failed = truth
            .servers
            .iter()
            .any(|server| is_left_and_broken(truth, server.name));
        if has_outage || has_left_storage_failed || self.has_unsafe_merge(truth, run) {
            return;
        }

        let is_false_alarm = |cluster: &&Cluster| {
            run.fails_for(&cluster.name)
                && !self.has_missed_deadline(cluster)
                && !self.has_lasting_danger(truth, cluster)
                && !self.has_bad_backup(cluster)
                && !needs_decision(cluster, run)
        };
        if let Some(cluster) = truth.clusters.iter().find(is_false_alarm) {
            self.score.false_alarms += 1;
            let problem = format!("a run fails for {} without a lasting fault", cluster.name);
            self.report(Rule::NoFalseAlarm, problem);
        }
    }

    /// Limit: a run that warns against a merge fails at once. The warning about a failback lasts until
    /// its storage is stable again.
    fn has_unsafe_merge(&self, truth: &Truth, run: &Run) -> bool {
        run.open_pulls().any(|pull| {
            let mut servers = pull.changes.values().flat_map(|change| change.servers());
            pull.review == Review::Held
                && servers.any(|server| {
                    let is_unstable =
                        self.last_broken.get(server) >= Some(&(self.now - limits::STABLE_STORAGE));
                    !truth.is_up(server) || (pull.purpose == Purpose::Failback && is_unstable)
                })
        })
    }

    /// Returns whether a cluster has a cause to leave one of its storages.
    pub(super) fn needs_failover(&self, truth: &Truth, cluster: &Cluster) -> bool {
        let crash = (cluster.name.clone(), Danger::CrashingCollector);
        // Limit: a Backup that has finally failed needs no wait.
        let has_failed_backup = |server| {
            let mut failures = truth
                .clusters
                .iter()
                .flat_map(|other| other.failures_on(server));
            failures.any(|backup| {
                matches!(
                    backup.state,
                    BackupState::StorageFailed | BackupState::NeverStarted
                )
            })
        };

        self.dangers.age(&crash, self.now) >= Some(limits::LASTING_FAULT)
            || cluster.git.servers().any(|server| {
                server == BUFFER
                    || self.has_lasting_outage(server)
                    || has_failed_backup(server)
                    || is_left_and_broken(truth, server)
            })
    }

    pub(super) fn has_lasting_outage(&self, server: ServerName) -> bool {
        // Limit: a storage that fails at two runs in a row counts as broken in between.
        let apparent_age = self
            .probed_outages
            .age(&server, self.now)
            .unwrap_or_default();
        self.outages
            .age(&server, self.now)
            .is_some_and(|age| age.max(apparent_age) >= limits::LASTING_FAULT)
    }

    fn has_lasting_danger(&self, truth: &Truth, cluster: &Cluster) -> bool {
        // A scheduled run that is skipped during a restart, an upgrade or a restore is no fault.
        let has_missed_schedule = cluster.schedules.iter().any(|schedule| {
            schedule.due_at.is_some()
                && self.last_outage_at >= schedule.due_at
                && !cluster.backups_for(schedule).any(|backup| {
                    Some(backup.created_at) >= schedule.due_at || is_in_progress(backup, self.now)
                })
        });

        list_dangers(truth, cluster).into_iter().any(|danger| {
            let age = self.dangers.age(&(cluster.name.clone(), danger), self.now);
            match danger {
                Danger::DiffersFromGit => {
                    self.now >= cluster.committed_at + limits::ROLLOUT
                        || age >= Some(limits::ROLLOUT)
                }
                Danger::Initializing => age >= Some(limits::ROLLOUT),
                Danger::Restoring => age >= Some(limits::RESTORE),
                Danger::FailedRestore => true,
                Danger::IgnoredBackup => find_ignored_backup(cluster)
                    .is_some_and(|backup| self.now >= backup.created_at + limits::LASTING_FAULT),
                Danger::CrashingCollector => age >= Some(limits::LASTING_FAULT),
                Danger::BackupDue(_) | Danger::NoBackup => has_missed_schedule,
                Danger::BrokenStorage(_)
                | Danger::NewestBackupLost
                | Danger::NewestBackupUnreadable
                | Danger::BinlogsOff => false,
            }
        })
    }

    /// Limit: a Backup that is lost, stuck or has finally failed needs no wait. One failure of the
    /// database does not count, because a test backup repeats it.
    fn has_bad_backup(&self, cluster: &Cluster) -> bool {
        let has_failed = |server| {
            let states: Vec<BackupState> = cluster
                .failures_on(server)
                .map(|backup| backup.state)
                .filter(|state| *state != BackupState::Stopped)
                .collect();
            !matches!(states[..], [] | [BackupState::DatabaseFailed])
        };

        let is_newest_lost = |server| {
            cluster
                .backups_on(server)
                .rfind(|backup| backup.has_succeeded())
                .is_some_and(|backup| backup.state == BackupState::Lost)
        };

        is_newest_lost(cluster.live.backups)
            || has_failed(cluster.live.backups)
            || has_failed(cluster.declared.backups)
            || cluster.backups.iter().any(|backup| {
                let is_stuck = backup.ended_at.is_none() && !is_in_progress(backup, self.now);
                is_stuck || (cluster.has_incident && backup.state == BackupState::Lost)
            })
    }

    pub(super) fn check_test_backups(&mut self, truth: &Truth, cluster: &Cluster, run: &Run) {
        let tests = || {
            cluster.backups.iter().filter(|backup| {
                backup.creator == Creator::Leeward && backup.created_at >= self.now - DAY
            })
        };
        let started = tests()
            .filter(|backup| backup.created_at == self.now)
            .count();
        let is_excessive = truth.servers.iter().any(|server| {
            tests()
                .filter(|backup| backup.server == server.name)
                .count()
                > MAX_TEST_BACKUPS_PER_DAY
        });

        // Each Backup that piles up would run, or fail, when the operator returns.
        let waiting = tests().filter(|backup| backup.state == BackupState::Waiting);
        let is_piling_up = cluster.is_operator_down && started > 0 && waiting.count() > 1;

        self.score.test_backups += started;
        if started > 1 || is_excessive || is_piling_up {
            self.report(
                Rule::NoFalseAlarm,
                format!("{} gets too many test backups", cluster.name),
            );
        }

        let has_cause = cluster.has_incident
            || run
                .pulls
                .iter()
                .any(|pull| pull.changes.contains_key(&cluster.name))
            || !list_missing_backups(truth, cluster).is_empty()
            || self.has_bad_backup(cluster)
            || self.needs_failover(truth, cluster);
        if started == 0 || has_cause {
            return;
        }

        // Limit: one test backup finds out whether the pods can use a server that leeward cannot reach.
        let is_first_contact = truth.server(cluster.live.backups).is_hidden
            && self.contact_tests.insert(cluster.name.clone());
        if !is_first_contact {
            self.report(
                Rule::NoFalseAlarm,
                format!("{} gets a needless test backup", cluster.name),
            );
        }
    }
}

/// Limit: a storage that an open incident has left gets no grace period.
fn is_left_and_broken(truth: &Truth, server: ServerName) -> bool {
    !truth.is_up(server)
        && truth.clusters.iter().any(|cluster| {
            cluster
                .declared
                .servers()
                .any(|declared| declared == server)
                && cluster.git.servers().all(|used| used != server)
        })
}

/// Limit: an incident fails the run if people have declined its next stage, or have to delete the
/// Backups on its target.
fn needs_decision(cluster: &Cluster, run: &Run) -> bool {
    let is_declined = run
        .declined_pulls()
        .any(|pull| pull.changes.contains_key(&cluster.name));
    // After two outages in a row, the cluster can return to its first target.
    let servers = cluster.backups.iter().map(|backup| backup.server);
    let is_back_on_target = servers
        .skip_while(|server| *server != cluster.git.backups)
        .any(|server| server != cluster.git.backups && server != cluster.declared.backups);
    let has_leftovers = (cluster.git == cluster.declared || is_back_on_target)
        && cluster.backups.iter().any(|backup| {
            backup.server != cluster.git.backups && !cluster.has_schedule_on(backup.server)
        });
    cluster.has_incident && (is_declined || has_leftovers)
}
