//! No quiet danger, and no lasting silence: a danger fails the run, or its remedy is under way.

use jiff::Timestamp;

use super::danger::{Danger, list_dangers};
use super::pulls::can_work;
use super::run::Run;
use super::score::Rule;
use super::truth::{Backup, BackupState, Cluster, Creator, Destinations, Phase, ServerName, Truth};
use super::{Judge, limits};

impl Judge {
    /// Returns whether a danger without a response is less than an hour old.
    pub(crate) fn awaits_response(&self) -> bool {
        self.silences
            .has_started_after(self.now - limits::SILENCE * 2)
    }

    /// Starts a timer for each danger without a remedy, unless the last run has failed over it.
    pub(super) fn watch_silences(&mut self, truth: &Truth) {
        self.alerted
            .retain(|key| self.dangers.age(key, self.now).is_some());
        let mut silences = Vec::new();
        for cluster in &truth.clusters {
            for danger in list_dangers(truth, cluster) {
                let key = (cluster.name.clone(), danger);
                if let Some(silence) = self.silences.age(&key, self.now) {
                    self.score.longest_silence = self.score.longest_silence.max(silence);
                }
                if !self.alerted.contains(&key) && !self.is_remedy_under_way(truth, cluster, danger)
                {
                    silences.push(key);
                }
            }
        }
        self.silences.update(silences, self.now);
    }

    pub(super) fn check_silence(&mut self, truth: &Truth, run: &Run) {
        if run.has_failed && run.alarms.is_empty() {
            self.report(Rule::NoQuietDanger, "a failing run names no cluster");
        }
        if run.alarms.values().any(|alarm| alarm.advice.is_empty()) {
            self.report(Rule::NoQuietDanger, "a failing run gives no advice");
        }
        // Limit: only a run that needs the API of the forge notices an expired token.
        if !run.has_failed && !truth.is_reachable {
            self.report(
                Rule::NoQuietDanger,
                "a run passes without reading the forge or a site",
            );
        }

        for cluster in &truth.clusters {
            for danger in list_dangers(truth, cluster) {
                let key = (cluster.name.clone(), danger);
                let silence = self.silences.age(&key, self.now);
                let problem = format!("{} has {danger:?}", cluster.name);
                if run.fails_for(&cluster.name) && names_cause(truth, cluster, danger, run) {
                    self.alerted.push(key);
                } else if silence >= Some(limits::SILENCE) {
                    self.report(Rule::NoLastingSilence, problem);
                } else if silence.is_some()
                    && matches!(danger, Danger::BackupDue(_))
                    && has_schedule_failed(cluster)
                {
                    self.report(Rule::NoQuietDanger, problem);
                }
            }
        }
        self.watch_silences(truth);
    }

    fn is_remedy_under_way(&self, truth: &Truth, cluster: &Cluster, danger: Danger) -> bool {
        // Limit: a rollout, an upgrade, a creation and a restore are normal for a while.
        let is_rolling_out =
            !cluster.is_applied && self.now <= cluster.committed_at + limits::ROLLOUT;
        let age = self.dangers.age(&(cluster.name.clone(), danger), self.now);

        if is_rolling_out && cluster.git != cluster.live {
            return true;
        }
        let mut changes = self
            .open_pulls
            .iter()
            .filter_map(|pull| pull.changes.get(&cluster.name).copied());
        if changes.any(|change| {
            can_work(truth, cluster, change) && removes(truth, cluster, change, danger)
        }) {
            return true;
        }

        match danger {
            Danger::DiffersFromGit => is_rolling_out,
            Danger::Initializing => age <= Some(limits::ROLLOUT),
            Danger::Restoring => age <= Some(limits::RESTORE),
            Danger::CrashingCollector | Danger::FailedRestore | Danger::IgnoredBackup => false,
            // Limit: no test backup can confirm a fault or prove a stage during a restore or an upgrade.
            Danger::BrokenStorage(_) | Danger::BinlogsOff
                if matches!(cluster.phase, Phase::Initializing | Phase::Restoring) =>
            {
                true
            }
            Danger::BrokenStorage(server) => is_being_tested(truth, cluster, server),
            Danger::NoBackup if cluster.backups.is_empty() => {
                self.now <= cluster.committed_at + limits::ROLLOUT
            }
            Danger::BinlogsOff => {
                self.expects_backup(cluster) || self.waits_for_others(truth, cluster)
            }
            Danger::BackupDue(server) => self.expects_backup_on(cluster, server),
            Danger::NewestBackupLost | Danger::NewestBackupUnreadable | Danger::NoBackup => {
                self.expects_backup(cluster)
            }
        }
    }

    fn expects_backup(&self, cluster: &Cluster) -> bool {
        let mut schedules = cluster.schedules.iter();
        schedules.any(|schedule| self.expects_backup_on(cluster, schedule.server))
    }

    /// A backup that runs on another server counts too, because the next one has to wait for it.
    fn expects_backup_on(&self, cluster: &Cluster, server: ServerName) -> bool {
        // Limit: a failed test backup is repeated after a pause.
        let is_pausing = cluster.failures_on(server).any(|backup| {
            backup.creator == Creator::Leeward
                && backup.ended_at >= Some(self.now - limits::RETRY_PAUSE)
        });
        is_pausing
            || cluster
                .backups
                .iter()
                .any(|backup| is_in_progress(backup, self.now))
    }

    /// Limit: clusters wait for each other, to resume their binlogs in one pull request.
    fn waits_for_others(&self, truth: &Truth, cluster: &Cluster) -> bool {
        // If only the storage of the binlogs has failed, the proof is on its target.
        let is_proof = |backup: &&Backup| {
            backup.server == cluster.live.backups || truth.server(backup.server).is_target
        };
        let mut backups = cluster.backups.iter().filter(is_proof);
        let proof = backups
            .find(|backup| backup.has_succeeded() && backup.created_at >= cluster.committed_at);
        proof.is_some_and(|backup| backup.ended_at >= Some(self.now - limits::SHARED_RESUME))
            && truth
                .clusters
                .iter()
                .any(|other| other.name != cluster.name && other.has_incident)
    }
}

/// Limit: a Backup has some time to start and to end.
pub(super) fn is_in_progress(backup: &Backup, now: Timestamp) -> bool {
    match backup.state {
        BackupState::Waiting => now < backup.created_at + limits::BACKUP_START,
        BackupState::Queued | BackupState::Running => now < backup.created_at + limits::BACKUP,
        _ => false,
    }
}

/// Limit: a failover may wait for a backup that confirms the fault on that site, or that tries a
/// storage which the cluster has left.
fn is_being_tested(truth: &Truth, cluster: &Cluster, broken: ServerName) -> bool {
    let mut own = cluster.backups.iter();
    let will_succeed =
        own.any(|backup| is_in_progress(backup, truth.now) && truth.is_up(backup.server));

    will_succeed
        || truth
            .clusters
            .iter()
            .filter(|other| other.site == cluster.site && other.phase == Phase::Ready)
            .flat_map(|other| &other.backups)
            .filter(|backup| backup.server == broken || backup.server == cluster.declared.backups)
            .filter(|backup| {
                backup.failed_pods < limits::CONFIRMING_PODS || !truth.is_visibly_broken(broken)
            })
            .any(|backup| is_in_progress(backup, truth.now))
}

/// Returns whether the alarm of a cluster leads people to a cause that only they can remove.
fn names_cause(truth: &Truth, cluster: &Cluster, danger: Danger, run: &Run) -> bool {
    let alarm = &run.alarms[&cluster.name];
    match danger {
        _ if !truth.is_reachable || truth.is_token_expired => true,
        Danger::FailedRestore => alarm.message.contains("Restore"),
        Danger::IgnoredBackup if cluster.is_operator_down => alarm.advice.contains("operator"),
        _ => true,
    }
}

fn has_schedule_failed(cluster: &Cluster) -> bool {
    cluster.failures_on(cluster.live.backups).any(|backup| {
        backup.creator == Creator::Schedule && backup.created_at >= cluster.committed_at
    })
}

/// Returns whether a change removes the cause of a danger.
fn removes(truth: &Truth, cluster: &Cluster, change: Destinations, danger: Danger) -> bool {
    let live = cluster.live;
    let is_failing = !truth.is_up(cluster.git.backups)
        || cluster
            .failures_on(live.backups)
            .any(|backup| backup.state == BackupState::StorageFailed);
    let rescues_backups = is_failing && change.backups != cluster.git.backups;

    match danger {
        Danger::BrokenStorage(broken) => change.servers().all(|server| server != broken),
        Danger::CrashingCollector => change.binlogs.is_none(),
        Danger::BinlogsOff => change.binlogs.is_some() || change.backups != cluster.git.backups,
        Danger::NewestBackupLost
        | Danger::NewestBackupUnreadable
        | Danger::BackupDue(_)
        | Danger::NoBackup => rescues_backups,
        Danger::Initializing
        | Danger::Restoring
        | Danger::FailedRestore
        | Danger::IgnoredBackup => false,
        // Limit: a patch by hand may bridge the time until a failover is merged.
        Danger::DiffersFromGit => change.backups != cluster.git.backups,
    }
}
