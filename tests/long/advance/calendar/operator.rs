//! A live cluster, and what the operator does with it in each minute.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::backup::{BackupJob, Gate, Mishap};
use super::collector::Collector;
use super::minutes;
use super::repository::{Manifest, RETENTION, Setup};
use super::storage::{BUCKET, OFFSITE, Storages};
use crate::advance::judge::truth::{BackupState, Creator, Phase, Schedule};
use crate::support::kube_api::FakeKubeApi;
use crate::support::stored_backup::{BackupFiles, binlog_between, gtid_cache};

/// The time in which a new or upgraded cluster becomes ready.
const ROLLOUT_MINUTES: i64 = 25;
const SCHEDULE_LABEL: &str = "percona.com/backup-ancestor";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The operator keeps this many entries in `status.conditions`.
const MAX_CONDITIONS: usize = 20;

pub(super) struct Restore {
    pub(super) period: Range<Timestamp>,
    /// Whether the replay of the binlogs fails, after the backup has replaced the data.
    pub(super) fails: bool,
}

pub(super) struct LiveCluster {
    pub(super) manifest: Manifest,
    pub(super) phase: Phase,
    pub(super) collector: Option<Collector>,
    pub(super) jobs: Vec<BackupJob>,
    pub(super) next_mishap: Option<Mishap>,
    pub(super) restores: Vec<Restore>,
    pub(super) is_operator_down: bool,
    /// The schedule whose next run creates no Backup.
    pub(super) skipped_schedule: Option<&'static str>,
    /// When each cron expression was last due. An incident renames a schedule, but keeps its expression.
    due_times: BTreeMap<String, Timestamp>,
    created_at: Timestamp,
    ready_at: Timestamp,
    /// Each value of `status.state`, and when it began.
    states: Vec<(&'static str, Timestamp)>,
}

impl LiveCluster {
    pub(super) fn create(manifest: Manifest, now: Timestamp) -> Self {
        Self {
            manifest,
            phase: Phase::Initializing,
            collector: None,
            jobs: Vec::new(),
            next_mishap: None,
            restores: Vec::new(),
            is_operator_down: false,
            skipped_schedule: None,
            due_times: BTreeMap::new(),
            created_at: now,
            ready_at: now + minutes(ROLLOUT_MINUTES),
            states: vec![("initializing", now)],
        }
    }

    pub(super) fn apply(&mut self, manifest: Manifest, now: Timestamp) {
        if manifest.object["spec"]["pxc"] != self.manifest.object["spec"]["pxc"] {
            self.ready_at = now + minutes(ROLLOUT_MINUTES);
        }
        self.manifest = manifest;
    }

    pub(super) fn restored_at(&self, now: Timestamp) -> Option<Timestamp> {
        self.restores
            .iter()
            .map(|restore| restore.period.end)
            .rfind(|end| *end <= now)
    }

    pub(super) fn list_schedules(&self, storages: &Storages) -> Vec<Schedule> {
        let describe = |schedule: &Value| Schedule {
            server: storages
                .locate(&self.manifest.object, &schedule["storageName"])
                .server,
            due_at: self
                .due_times
                .get(schedule["schedule"].as_str().unwrap())
                .copied(),
        };
        self.manifest.schedules().iter().map(describe).collect()
    }

    pub(super) fn work(
        &mut self,
        setup: Setup,
        storages: &Storages,
        backup_minutes: i64,
        now: Timestamp,
    ) {
        self.run_collector(storages, now);
        if !self.is_operator_down {
            self.update_state(now);
        }
        self.run_schedules(setup, storages, now);

        let (timeline, transaction) = self.position(now);
        let mut has_new_backup = false;
        for index in 0..self.jobs.len() {
            if self.jobs[index].backup.ended_at.is_some() {
                continue;
            }
            let gate = self.gate();
            let job = &mut self.jobs[index];
            let storage = storages.get(job.backup.server);
            job.work(storage, gate, backup_minutes, now);
            if job.backup.has_succeeded() {
                let files = BackupFiles::on_timeline(&timeline, transaction);
                storage.store.put(BUCKET, files.objects(&job.path));
                has_new_backup = true;
            }
        }
        if has_new_backup {
            self.apply_retention(storages);
        }
        // People delete the backups of a schedule that they have removed.
        if self
            .manifest
            .schedules()
            .iter()
            .all(|schedule| schedule["name"] != OFFSITE)
        {
            self.delete_backups(storages, |job| job.backup.server == OFFSITE);
        }
    }

    fn gate(&self) -> Gate {
        let is_serial = self.manifest.object["spec"]["backup"]["allowParallel"] == false;
        let mut jobs = self.jobs.iter();
        if self.is_operator_down {
            Gate::NoOperator
        } else if self.phase != Phase::Ready {
            Gate::NotReady
        } else if is_serial && jobs.any(|job| job.backup.state == BackupState::Running) {
            Gate::Locked
        } else {
            Gate::Open
        }
    }

    /// Returns the UUID and the number of the last transaction. There is one in each minute, and a
    /// restore starts a new UUID.
    fn position(&self, now: Timestamp) -> (String, u64) {
        let start = self.restored_at(now).unwrap_or(self.created_at);
        let timeline = format!("{:08x}-71ca-11e1-9e33-c80aa9429562", start.as_second());
        (
            timeline,
            now.duration_since(start).as_mins().unsigned_abs() + 2,
        )
    }

    fn run_collector(&mut self, storages: &Storages, now: Timestamp) {
        let current = self.collector.as_ref().map(|collector| &collector.location);
        match (&self.manifest.binlogs, self.phase) {
            (None, _) | (_, Phase::Restoring) => self.collector = None,
            (Some(location), Phase::Ready) if current != Some(location) => {
                self.collector = Some(Collector::start(location.clone(), now));
            }
            _ => {}
        }
        if let Some(collector) = &mut self.collector {
            collector.work(storages, now);
        }
    }

    fn update_state(&mut self, now: Timestamp) {
        let is_crashing = self
            .collector
            .as_ref()
            .is_some_and(|collector| collector.error.is_some());
        let has_backup = self.jobs.iter().any(|job| job.backup.has_succeeded());
        let (phase, state) = match self
            .restores
            .last()
            .map(|restore| restore_state(restore, now))
        {
            Some("Stopping Cluster") => (Phase::Restoring, "stopping"),
            Some("Restoring") => (Phase::Restoring, "paused"),
            Some("Starting Cluster") => (Phase::Restoring, "initializing"),
            _ if is_crashing && has_backup => (Phase::Error, "error"),
            _ if now < self.ready_at => (Phase::Initializing, "initializing"),
            _ => (Phase::Ready, "ready"),
        };

        self.phase = phase;
        if self.state() != state {
            self.states.push((state, now));
        }
        if self.states.len() > MAX_CONDITIONS {
            self.states.remove(0);
        }
    }

    pub(super) fn state(&self) -> &'static str {
        self.states.last().unwrap().0
    }

    /// Runs the schedules, which are all daily and on the hour.
    fn run_schedules(&mut self, setup: Setup, storages: &Storages, now: Timestamp) {
        let schedules = self.manifest.schedules();
        self.due_times.retain(|cron, _| {
            schedules
                .iter()
                .any(|schedule| schedule["schedule"] == *cron)
        });
        if now.as_second() % 3600 != 0 {
            return;
        }
        let local_time = now + minutes(setup.zone_hours * 60);
        let cron = local_time.strftime("0 %-H * * *").to_string();
        let Some(schedule) = schedules
            .iter()
            .find(|schedule| schedule["schedule"] == cron)
        else {
            return;
        };
        self.due_times.insert(cron, now);
        let is_skipped = self
            .skipped_schedule
            .take_if(|name| schedule["name"] == *name)
            .is_some();
        if self.phase != Phase::Ready || self.is_operator_down || is_skipped {
            return;
        }

        let mut job = self.new_job(&schedule["storageName"], Creator::Schedule, storages, now);
        job.object["metadata"]["finalizers"] = json!(["percona.com/delete-backup"]);
        job.object["metadata"]["labels"] = json!({
            SCHEDULE_LABEL: format!("1a2b3-{}", schedule["name"].as_str().unwrap()),
            "percona.com/backup-type": "cron",
        });
        job.mishap = self.next_mishap.take();
        self.jobs.push(job);
    }

    pub(super) fn new_job(
        &self,
        storage: &Value,
        creator: Creator,
        storages: &Storages,
        now: Timestamp,
    ) -> BackupJob {
        let cluster = self.manifest.name();
        let object = json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": format!("{cluster}-{}", now.strftime("%F-%H%M")), "namespace": "shop"},
            "spec": {"pxcCluster": cluster, "storageName": storage},
        });
        BackupJob::new(
            object,
            storages.locate(&self.manifest.object, storage),
            creator,
            now,
        )
    }

    fn apply_retention(&mut self, storages: &Storages) {
        let mut newer = Vec::new();
        let mut expired = Vec::new();
        for job in self
            .jobs
            .iter()
            .rev()
            .filter(|job| job.backup.has_succeeded())
        {
            if let Some(schedule) = job.object["metadata"]["labels"][SCHEDULE_LABEL].as_str() {
                if newer.iter().filter(|other| **other == schedule).count() >= RETENTION {
                    expired.push(job.backup.name.clone());
                }
                newer.push(schedule);
            }
        }
        self.delete_backups(storages, |job| expired.contains(&job.backup.name));
    }

    pub(super) fn delete_backups(
        &mut self,
        storages: &Storages,
        is_deleted: impl Fn(&BackupJob) -> bool,
    ) {
        for job in self.jobs.extract_if(.., |job| is_deleted(job)) {
            storages.get(job.backup.server).delete(&job.path);
        }
    }

    pub(super) fn spoil_newest_backup(&mut self, storages: &Storages) {
        let job = self
            .jobs
            .iter_mut()
            .rfind(|job| job.backup.has_succeeded())
            .unwrap();
        job.backup.state = BackupState::Unreadable;
        storages
            .get(job.backup.server)
            .unreadable
            .lock()
            .unwrap()
            .push(job.path.clone());
    }

    pub(super) fn repair_backups(&mut self, storages: &Storages) {
        for job in &mut self.jobs {
            if job.backup.state == BackupState::Unreadable {
                job.backup.state = BackupState::Stored;
                storages
                    .get(job.backup.server)
                    .unreadable
                    .lock()
                    .unwrap()
                    .clear();
            }
        }
    }

    /// Takes over the Backups that leeward has created or annotated.
    pub(super) fn read_backups(
        &mut self,
        objects: Vec<Value>,
        storages: &Storages,
        now: Timestamp,
    ) {
        for object in objects {
            let name = &object["metadata"]["name"];
            if let Some(job) = self.jobs.iter_mut().find(|job| *name == job.backup.name) {
                job.object = object;
            } else if object["spec"]["pxcCluster"] == self.manifest.name() {
                let location =
                    storages.locate(&self.manifest.object, &object["spec"]["storageName"]);
                self.jobs
                    .push(BackupJob::new(object, location, Creator::Leeward, now));
            }
        }
    }

    /// Uploads the present history as one binlog, because the nodes never purge theirs.
    pub(super) fn upload_binlogs(&mut self, storages: &Storages, now: Timestamp) {
        let Some(Collector {
            location,
            error: None,
            ..
        }) = &self.collector
        else {
            return;
        };
        let start = self.restored_at(now).unwrap_or(self.created_at);
        let (timeline, transaction) = self.position(now);
        let storage = storages.get(location.server);
        storage.delete(&format!("{}/binlog_{}", location.folder, start.as_second()));
        storage.store.put(
            BUCKET,
            binlog_between(
                &location.folder,
                start,
                now,
                &format!("{timeline}:1-{transaction}"),
            ),
        );
        storage.store.put(BUCKET, gtid_cache(&location.folder));

        for job in &mut self.jobs {
            if job.backup.ended_at > Some(start) && !storage.is_target() {
                job.backup.restores_until = Some(now);
            }
        }
    }

    /// Stores the cluster and everything that belongs to it.
    pub(super) fn publish(&self, api: &FakeKubeApi, now: Timestamp) {
        let name = self.manifest.name();
        let conditions: Vec<Value> = self
            .states
            .iter()
            .map(|(state, time)| json!({"type": state, "status": "True", "lastTransitionTime": time}))
            .collect();
        let mut object = self.manifest.object.clone();
        object["metadata"]["annotations"][LAST_APPLIED] = object.to_string().into();
        object["metadata"]["generation"] = 1.into();
        object["metadata"]["creationTimestamp"] = json!(self.created_at);
        object["status"] =
            json!({"state": self.state(), "observedGeneration": 1, "conditions": conditions});
        if matches!(self.state(), "stopping" | "paused") {
            object["spec"]["pause"] = true.into();
        }
        api.put(object);

        for (number, restore) in self.restores.iter().enumerate() {
            api.put(json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterRestore",
                "metadata": {
                    "name": format!("restore-{name}-{number}"),
                    "namespace": "shop",
                    "creationTimestamp": restore.period.start,
                },
                "spec": {"pxcCluster": name, "backupName": "earlier"},
                "status": {
                    "state": restore_state(restore, now),
                    "completed": (restore.period.end <= now && !restore.fails).then_some(restore.period.end),
                    "clusterSize": 3,
                },
            }));
        }
        if let Some(collector) = &self.collector {
            collector.publish(api, name);
        }
        for job in &self.jobs {
            job.publish(api);
        }
    }
}

fn restore_state(restore: &Restore, now: Timestamp) -> &'static str {
    let period = &restore.period;
    if now >= period.end {
        if restore.fails { "Failed" } else { "Succeeded" }
    } else if now >= period.end - minutes(ROLLOUT_MINUTES) {
        "Starting Cluster"
    } else if now >= period.start + minutes(5) {
        "Restoring"
    } else {
        "Stopping Cluster"
    }
}
