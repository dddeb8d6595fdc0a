//! What objects say, as logs: how a Backup ended, why a pod is not placed, what an event warns of. A state is known by its row of
//! the table; the messages of programs are read by the table as any other log.

use jiff::Timestamp;

use super::cause::Confidence;
use super::evidence::{About, Form, Log, Role};
use super::history::{History, has_collector_trouble, is_failing, is_stuck, lacks_collector, places};
use super::observed::{Observed, Unseen};
use super::scan::Scanner;
use crate::model::observed::{BackupObject, BackupState, ContainerState, EventLine, PodState};

/// A line of an object, with the row of the table that it is known by; `None` for the words of others, which the table reads.
type Line = (Option<&'static str>, String);

impl Observed {
    /// Returns what the objects say, the oldest first.
    pub(super) fn said(&self) -> Vec<Log> {
        let good: Vec<&BackupObject> =
            places(self).iter().filter_map(|place| History::of(self, place).last_good).collect();
        let is_told = |backup: &&BackupObject| {
            backup.state != BackupState::Succeeded || good.iter().any(|good| good.meta.name == backup.meta.name)
        };
        let backups = self.backups.iter().filter(is_told).map(|backup| self.of_backup(backup));
        let pods = self.pods.iter().map(|pod| self.of_pod(pod, self.about_backup(&pod.backup, pod.meta.created)));
        let jobs = self.jobs.iter().filter_map(|job| {
            let failure = job.failure.as_ref()?;
            let about = self.about_backup(&job.backup, job.meta.created);
            Some(log(format!("Job {}", job.meta.name), about, vec![(None, format!("Failed: {failure}"))]))
        });
        let collectors = self.collectors.iter().map(|pod| self.of_pod(pod, self.about_collector(pod)));
        let events = self.events.iter().filter_map(|event| self.of_event(event));
        let claims = self.of_claims();
        let all = backups.chain(pods).chain(jobs).chain(collectors).chain(events).chain(claims);
        let all = all.chain(self.of_cluster()).chain(self.of_missed());
        let mut all: Vec<Log> = all.filter(|log| log.lines > 0).collect();
        all.sort_by_key(|log| log.about.at);
        all
    }

    /// Returns what is known of a Backup's objects.
    pub(super) fn about_backup(&self, backup: &str, at: Option<Timestamp>) -> About {
        let storage = self.backup(backup).map(|backup| backup.storage.clone());
        About { form: Form::State, backup: Some(backup.to_owned()), storage, at, ..About::default() }
    }

    /// Returns what is known of a collector's pod: the storage that it writes to. One that does not run still says what it
    /// said: a backup that succeeded since may have gone to another bucket.
    pub(super) fn about_collector(&self, pod: &PodState) -> About {
        let ended = pod.containers.iter().filter_map(|container| container.ended_at).max();
        self.about_binlogs(if is_stuck(pod, self.at) { Some(self.at) } else { ended.or(pod.meta.created) })
    }

    /// Returns what is known of what collects binlogs.
    fn about_binlogs(&self, at: Option<Timestamp>) -> About {
        let storage = self.block.as_ref().and_then(|block| block.pitr_on()).map(str::to_owned);
        About { form: Form::State, storage, at, is_of_collector: true, ..About::default() }
    }

    /// Returns what a Backup says of itself.
    fn of_backup(&self, backup: &BackupObject) -> Log {
        let mut about = self.about_backup(&backup.meta.name, backup.completed.or(backup.meta.created));
        let error = Some(backup.error.clone()).filter(|error| !error.is_empty());
        let state = if backup.state == BackupState::Succeeded {
            // Of its place, not of itself: what its own pods said is past.
            about.backup = None;
            ("backup-succeeded", "status.state: Succeeded".to_owned())
        } else {
            ("backup-fails", format!("does not succeed, status.state: {}", backup.state))
        };
        let is_told = backup.state == BackupState::Succeeded || is_failing(self, backup);
        let state = is_told.then_some(state).map(|(row, line)| (Some(row), line));
        let lines = error.map(|error| (None, error)).into_iter().chain(state).collect();
        log(format!("Backup {}", backup.meta.name), about, lines)
    }

    /// Returns why a pod does not run, or how it ended.
    fn of_pod(&self, pod: &PodState, about: About) -> Log {
        let placed = Some(&pod.unscheduled)
            .filter(|why| !why.is_empty())
            .map(|why| (Some("unschedulable"), format!("FailedScheduling: {why}")));
        let of_container = |container: &ContainerState| {
            let waits = container.waiting.as_ref().map(|(reason, message)| {
                let message = if message.is_empty() { String::new() } else { format!(": {message}") };
                format!("container {} waits: {reason}{message}", container.name)
            });
            let ended = container.ended.as_ref().filter(|(code, _)| *code != 0);
            let ended = ended.map(|(code, reason)| format!("container {} ended with {code}: {reason}", container.name));
            [waits, ended]
        };
        let containers = pod.containers.iter().flat_map(of_container).flatten().map(|line| (None, line));
        let lines = if is_stuck(pod, self.at) || pod.containers.iter().any(|container| container.restarts > 0) {
            placed.into_iter().chain(containers).collect()
        } else {
            Vec::new()
        };
        log(format!("pod {}", pod.meta.name), about, lines)
    }

    /// Returns what an event warns of, where it is about a backup or what belongs to it.
    fn of_event(&self, event: &EventLine) -> Option<Log> {
        let named = |pods: &[PodState]| pods.iter().any(|pod| pod.meta.name == event.name);
        let backup = match event.kind.as_str() {
            "Pod" => self.pods.iter().find(|pod| pod.meta.name == event.name).map(|pod| pod.backup.clone()),
            "Job" => self.jobs.iter().find(|job| job.meta.name == event.name).map(|job| job.backup.clone()),
            "PersistentVolumeClaim" => self.backup_of_claim(&event.name),
            "PerconaXtraDBClusterBackup" => self.backup(&event.name).map(|backup| backup.meta.name.clone()),
            _ => None,
        };
        let collector = format!("{}-pitr", self.name);
        let is_collector = named(&self.collectors)
            || ["Deployment", "ReplicaSet"].contains(&event.kind.as_str()) && event.name.starts_with(&collector);
        let about = match backup {
            Some(backup) => self.about_backup(&backup, event.last),
            None if is_collector => self.about_binlogs(event.last),
            None => return None,
        };
        let times = if event.count > 1 { format!(" ({} times)", event.count) } else { String::new() };
        let name = format!("event of {} {}", event.kind, event.name);
        Some(log(name, about, vec![(None, format!("{}: {}{times}", event.reason, event.message))]))
    }

    /// Returns the Backup whose volume a claim is for: its name begins with that of its Job.
    fn backup_of_claim(&self, claim: &str) -> Option<String> {
        let of = |backup: &&BackupObject| claim.starts_with(&format!("xb-{}", backup.meta.name));
        let backup = self.backups.iter().filter(of).max_by_key(|backup| backup.meta.name.len())?;
        Some(backup.meta.name.clone())
    }

    /// Returns the claims that keep a pod waiting.
    fn of_claims(&self) -> impl Iterator<Item = Log> {
        self.claims.iter().filter(|claim| claim.phase != "Bound").filter_map(|claim| {
            let backup = self.backup_of_claim(&claim.meta.name)?;
            self.pods_of(&backup).find(|pod| pod.phase == "Pending" && is_stuck(pod, self.at))?;
            let class = if claim.storage_class.is_empty() { "default" } else { &claim.storage_class };
            let line =
                format!("persistentvolumeclaim \"{}\" is {}, StorageClass {class}", claim.meta.name, claim.phase);
            let about = self.about_backup(&backup, claim.meta.created);
            let name = format!("PersistentVolumeClaim {}", claim.meta.name);
            Some(log(name, about, vec![(Some("no-volume-claim"), line)]))
        })
    }

    /// Returns what the cluster says of itself while it is not ready; what it said before may be about another trouble.
    fn of_cluster(&self) -> Option<Log> {
        let cluster = self.cluster.as_ref().filter(|cluster| !cluster.is_paused && !cluster.state.is_empty())?;
        if cluster.is_ready() {
            return None;
        }
        let state = if self.can_only_be_the_database() {
            (Some("not-ready"), format!("cluster is not ready for backup: status.state: {}", cluster.state))
        } else {
            (Some("backup-fails"), format!("does not succeed, status.state: {}", cluster.state))
        };
        let messages = cluster.messages.iter().filter(|_| cluster.state == "error");
        let at_most = Some(Confidence::Likely);
        let about = About { form: Form::State, at: Some(self.at), at_most, ..About::default() };
        let name = format!("PerconaXtraDBCluster {}", self.name);
        Some(log(name, about, messages.map(|message| (None, message.clone())).chain([state]).collect()))
    }

    /// Returns whether nothing but the database is left to explain a cluster that is not ready: a collector that crashes makes
    /// its state an error although the database is well (docs/operator.md 9), and what cannot be seen may be just that.
    fn can_only_be_the_database(&self) -> bool {
        let speaks_of_collector = |message: &String| message.contains("binlog collector") || message.contains("-pitr");
        let is_blamed = self.cluster.iter().flat_map(|cluster| &cluster.messages).any(speaks_of_collector);
        let is_dark = |unseen: &Unseen| unseen.what != Role::Operator.pods();
        let has_failed = places(self).iter().any(|place| !History::of(self, place).failing.is_empty());
        let is_of_collector = has_collector_trouble(self) || lacks_collector(self);
        !is_blamed && !has_failed && !is_of_collector && !self.unseen.iter().any(is_dark)
    }

    /// Returns the runs that made no Backup.
    fn of_missed(&self) -> impl Iterator<Item = Log> {
        self.missed_runs.iter().filter_map(|schedule| {
            let runs = schedule.missed.as_ref()?;
            let more = runs.without_backup - 1;
            let more = if more > 0 { format!(", and for {more} more") } else { String::new() };
            let line = format!("no Backup object for the run due {}{more}", runs.first_without?);
            let storage = Some(schedule.storage.clone());
            let about = About { form: Form::State, storage, at: runs.last_without, ..About::default() };
            Some(log(format!("schedule {}", schedule.name), about, vec![(Some("no-run"), line)]))
        })
    }
}

/// Returns what an object says as a log.
fn log(name: String, about: About, lines: Vec<Line>) -> Log {
    let mut scanner = Scanner::about(name, about);
    for (row, line) in lines {
        let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
        match row {
            Some(row) => scanner.state(&[row], &line),
            None => scanner.feed((line + "\n").as_bytes()),
        }
    }
    scanner.finish()
}
