//! Describes the model and its runs to the judge.

use leeward_core::advance::AdvanceState;
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::BackupObject;

use super::act::Outcome;
use super::cluster::{Cluster, Fate, Settings};
use super::world::{Place, Pull, PullState, RETENTION, World};
use crate::judge::run::{PullRequest, Purpose, Review, Run};
use crate::judge::truth::{
    self, Backup, BackupState, Creator, Destinations, Phase, Schedule, Server, Truth,
};

impl World {
    pub(crate) fn truth(&self) -> Truth {
        let servers = Place::ALL.map(|place| Server {
            name: place.name(),
            condition: self.condition(place),
            is_hidden: self.is_hidden(place) || place == Place::Buffer,
            is_target: self.setup.targets.contains(&place),
        });
        Truth {
            now: self.now,
            reads_secrets: self.setup.reads_secrets,
            is_reachable: true,
            is_token_expired: false,
            servers: servers.into(),
            clusters: self.clusters.iter().map(Cluster::truth).collect(),
        }
    }

    pub(crate) fn describe_run(&self, outcomes: &[Outcome]) -> Run {
        let mut run = Run::default();
        for outcome in outcomes {
            // These states decide the exit code.
            if matches!(
                outcome.progress.reason.state(),
                AdvanceState::NeedsPerson | AdvanceState::CannotTell
            ) {
                run.has_failed = true;
                let alarm = run
                    .alarms
                    .entry(self.clusters[outcome.cluster].full_name())
                    .or_default();
                alarm.message.push_str(&outcome.progress.message);
                alarm
                    .advice
                    .extend(outcome.progress.hints.iter().map(ToString::to_string));
            }
            for backup in &outcome.deletions {
                run.deletions
                    .push((self.clusters[outcome.cluster].full_name(), backup.clone()));
            }
        }

        let requested = self.list_requested_merges(outcomes);
        for (number, pull) in self.pulls.iter().enumerate() {
            let review = match pull.state {
                PullState::Merged => continue,
                PullState::Open if requested.contains(&number) => Review::Requested,
                PullState::Open => Review::Held,
                PullState::Closed(_) | PullState::Reverted(_) => Review::Declined,
            };
            run.pulls.push(self.describe_pull(number, pull, review));
        }
        run
    }

    fn describe_pull(&self, number: usize, pull: &Pull, review: Review) -> PullRequest {
        let changes = pull.changes.iter().map(|(&index, change)| {
            let cluster = &self.clusters[index];
            let settings = if pull.stage == Stage::Cleanup {
                cluster.git()
            } else {
                change.settings
            };
            (cluster.full_name(), settings.destinations())
        });
        PullRequest {
            number: number as u64,
            incident: pull.incident.clone(),
            purpose: match pull.stage {
                Stage::Protect => Purpose::Failover,
                Stage::Resume => Purpose::Resume,
                Stage::Failback => Purpose::Failback,
                Stage::Cleanup => Purpose::Cleanup,
            },
            review,
            changes: changes.collect(),
        }
    }
}

impl Settings {
    fn destinations(self) -> Destinations {
        Destinations {
            backups: self.backups.name(),
            binlogs: self.binlogs.map(Place::name),
        }
    }
}

impl Cluster {
    fn full_name(&self) -> String {
        format!("{}:{}", self.site, self.id.name)
    }

    fn truth(&self) -> truth::Cluster {
        truth::Cluster {
            site: self.site,
            name: self.full_name(),
            declared: self.manifest.destinations(),
            git: self.git().destinations(),
            live: self.live.destinations(),
            committed_at: self.history.last().unwrap().0,
            is_applied: self.live == self.git(),
            has_incident: !self.overlays.is_empty(),
            former_server: None,
            phase: if self.is_in_error {
                Phase::Error
            } else {
                Phase::Ready
            },
            restored_at: self.restored_at,
            has_restore_failed: false,
            is_operator_down: false,
            schedules: vec![Schedule {
                server: self.live.backups.name(),
                due_at: self.due_at,
            }],
            retention: RETENTION,
            backups: self
                .backups
                .iter()
                .map(|backup| self.describe_backup(backup))
                .collect(),
        }
    }

    fn describe_backup(&self, backup: &BackupObject) -> Backup {
        let ended_at = self.end_times.get(&backup.meta.name).copied();
        Backup {
            name: backup.meta.name.clone(),
            server: Place::from_name(&backup.storage).name(),
            creator: match (&backup.schedule, &backup.tested_change) {
                (Some(_), _) => Creator::Schedule,
                (None, Some(_)) => Creator::Leeward,
                (None, None) => Creator::Person,
            },
            state: match self.fate(backup) {
                // The operator of the model works only between two runs, and ends each Backup at once.
                None if self.is_in_error => BackupState::Waiting,
                None => BackupState::Running,
                Some(Fate::Stored) => BackupState::Stored,
                Some(Fate::Lost) => BackupState::Lost,
                Some(Fate::NeverStarted) => BackupState::NeverStarted,
                Some(Fate::Failed(_)) => BackupState::StorageFailed,
            },
            failed_pods: 0,
            created_at: backup.meta.created_at.unwrap(),
            ended_at,
            restores_until: ended_at,
        }
    }
}
