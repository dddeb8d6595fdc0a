//! Plays scenes minute by minute, runs `advance`, and shows each run to the judge.

use jiff::Timestamp;

use super::estate::Estate;
use super::minutes;
use super::operator::{LiveCluster, Restore};
use super::repository::{Setup, edit_backup, storage_entry};
use super::scene::{DAY, Event, HOUR, Script};
use super::storage::{OFFSITE, ORIGINAL};
use super::team::Team;
use crate::advance::judge::Judge;
use crate::advance::judge::run::Run;
use crate::advance::judge::truth::{BackupState, Creator, Truth};

/// The minutes between two runs of the job.
pub(super) const INTERVAL: i64 = 5;
/// The job runs this many minutes after each multiple of [`INTERVAL`].
pub(super) const OFFSET: i64 = 3;
const LONGEST_PAUSE: i64 = 12 * HOUR;
/// The cleanup may wait for the retention of the backups from the outage.
const MINUTES_TO_SETTLE: i64 = 6 * DAY;
const MAX_CLUSTERS: usize = 3;
/// The cluster that is upgraded and restored, and whose backups have mishaps.
const SUBJECT: &str = "us:shop/db";
const SUBJECT_FILE: &str = "us/db.yaml";

pub(super) struct Simulation {
    pub(super) judge: Judge,
    estate: Estate,
    team: Team,
    last_run: Run,
    last_run_at: Timestamp,
    last_summary: String,
    /// When an event, a run or the operator last changed something.
    changed_at: Timestamp,
}

impl Simulation {
    pub(super) fn start(setup: Setup) -> Self {
        let estate = Estate::start(setup);
        Self {
            judge: Judge::default(),
            team: Team::default(),
            last_run: Run::default(),
            last_run_at: estate.world.now,
            last_summary: String::new(),
            changed_at: estate.world.now - minutes(DAY),
            estate,
        }
    }

    pub(super) fn now(&self) -> Timestamp {
        self.estate.world.now
    }

    /// Plays a script, and goes on until its consequences are over. Returns whether they are.
    pub(super) fn play(&mut self, mut script: Script) -> bool {
        let start = self.now();
        script.sort_by_key(|(minute, _)| *minute);
        for (minute, event) in script {
            self.wait_until(start + minutes(minute));
            self.apply(event, start);
        }

        let deadline = self.now() + minutes(MINUTES_TO_SETTLE);
        loop {
            self.pass_minute();
            if self.last_run_at < self.now() {
                continue;
            }
            let truth = self.estate.truth();
            let is_settled = Judge::is_settled(&truth, &self.last_run);
            if is_settled || self.now() >= deadline {
                self.judge.check_end(&truth, &self.last_run);
                self.team.end_incident();
                return is_settled;
            }
        }
    }

    pub(super) fn wait_until(&mut self, time: Timestamp) {
        while self.now() < time {
            self.pass_minute();
        }
    }

    fn apply(&mut self, event: Event, scene_start: Timestamp) {
        let now = self.now();
        println!("{now} {event:?}");
        self.changed_at = now;

        let estate = &mut self.estate;
        let subject = estate.live.get_mut(SUBJECT).unwrap();
        match event {
            Event::Storage(server, condition) => {
                estate.storages.get(server).set_condition(condition);
            }
            Event::EraseBucket => {
                estate.storages.get(ORIGINAL).delete("");
                for job in estate
                    .live
                    .values_mut()
                    .flat_map(|cluster| &mut cluster.jobs)
                {
                    if job.backup.server == ORIGINAL && job.backup.has_succeeded() {
                        job.backup.state = BackupState::Lost;
                    }
                }
            }
            Event::Upgrade => {
                estate
                    .world
                    .person
                    .replace(SUBJECT_FILE, "pxc:8.0.", "pxc:8.0.1");
                estate.commit("Upgrade the database");
            }
            Event::Restore {
                minutes: length,
                fails,
            } => subject.restores.push(Restore {
                period: now..now + minutes(length),
                fails,
            }),
            Event::Address(server) => estate.move_home(server),
            Event::OperatorDown(is_down) => subject.is_operator_down = is_down,
            Event::SpoilBackup => subject.spoil_newest_backup(&estate.storages),
            Event::RepairBackups => subject.repair_backups(&estate.storages),
            Event::OffsiteSchedule(is_added) => set_offsite_schedule(estate, is_added),
            Event::SkipOffsiteRun => subject.skipped_schedule = Some(OFFSITE),
            Event::AllowParallel(is_allowed) => {
                edit_backup(&estate.world.person, SUBJECT_FILE, |backup| {
                    backup["allowParallel"] = is_allowed.into();
                });
                estate.commit("Set allowParallel");
            }
            Event::BackupByHand => {
                let storage = &subject.manifest.schedules()[0]["storageName"];
                let job = subject.new_job(storage, Creator::Person, &estate.storages, now);
                subject.jobs.push(job);
            }
            Event::AddCluster if estate.git.len() < MAX_CLUSTERS => {
                estate.setup.add_cluster(
                    &estate.world.person,
                    &estate.storages,
                    estate.home,
                    "eu",
                    "orders",
                );
                estate.commit("Add a cluster");
            }
            Event::AddCluster => {}
            Event::BackupsTake { minutes } => estate.backup_minutes = minutes,
            Event::FluxTakes { minutes } => estate.flux_minutes = minutes,
            Event::NextBackup(mishap) => subject.next_mishap = Some(mishap),
            Event::FreeStuckBackups => {
                subject.next_mishap = None;
                subject.delete_backups(&estate.storages, |job| {
                    job.mishap.is_some() && job.backup.ended_at.is_none()
                });
            }
            Event::Access(fault) => estate.access_fault = fault,
            Event::People(habit) => self.team.habit = habit,
            Event::ExpectRescue => {
                self.judge
                    .check_way_out(&estate.truth(), &self.last_run, scene_start);
            }
        }
        self.judge.watch(&self.estate.truth());
    }

    fn pass_minute(&mut self) {
        let states = self.list_states();
        self.estate.pass_minute();
        let truth = self.estate.truth();
        self.judge.watch(&truth);

        if states != self.list_states() || has_notable_backup(&truth) {
            self.changed_at = truth.now;
        }
        if self.is_run_due() {
            self.run();
        }
    }

    fn list_states(&self) -> Vec<&'static str> {
        self.estate.live.values().map(LiveCluster::state).collect()
    }

    /// The job runs at every interval while a danger has no response or a deadline is near. Otherwise, its pauses grow with
    /// the time since the last change.
    fn is_run_due(&self) -> bool {
        let calm = self.last_run_at.duration_since(self.changed_at);
        let pause = (calm * 3).min(minutes(LONGEST_PAUSE));
        self.now().as_second() / 60 % INTERVAL == OFFSET
            && (self.judge.awaits_response()
                || self.judge.is_deadline_near()
                || self.has_queue()
                || self.now() >= self.last_run_at + pause)
    }

    /// A Backup in the queue is no danger, but can cause a false alarm.
    fn has_queue(&self) -> bool {
        let mut jobs = self.estate.live.values().flat_map(|cluster| &cluster.jobs);
        jobs.any(|job| job.backup.state == BackupState::Queued)
    }

    fn run(&mut self) {
        let now = self.now();
        let output = self.estate.run_advance();
        let run = self.team.look(&self.estate, &output);
        self.judge.check_run(&self.estate.truth(), &run);

        println!("{now} exit code {}", output.code);
        if output.summary != self.last_summary {
            println!("{}", output.summary);
        }
        if let Some(action) = self.team.respond(&mut self.estate, &output, &run) {
            println!("{now} people {action}");
            self.changed_at = now;
        }
        self.last_run = run;
        self.last_run_at = now;
        self.last_summary = output.summary;
    }
}

fn set_offsite_schedule(estate: &mut Estate, is_added: bool) {
    edit_backup(&estate.world.person, SUBJECT_FILE, |backup| {
        backup["storages"][OFFSITE] = storage_entry(&estate.storages, OFFSITE, "us/db/full");
        let schedules = backup["schedule"].as_array_mut().unwrap();
        schedules.retain(|schedule| schedule["name"] != OFFSITE);
        schedules.extend(is_added.then(|| estate.setup.schedule(OFFSITE, 9, OFFSITE)));
    });
    estate.commit("Change the schedules");
}

/// Returns whether a test backup has just ended, or another backup has just failed.
fn has_notable_backup(truth: &Truth) -> bool {
    truth
        .clusters
        .iter()
        .flat_map(|cluster| &cluster.backups)
        .any(|backup| {
            backup.ended_at == Some(truth.now)
                && (backup.creator == Creator::Leeward || !backup.has_succeeded())
        })
}
