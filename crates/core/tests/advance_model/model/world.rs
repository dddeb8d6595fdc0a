//! The state of the model, and the work of Flux and of the operator.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jiff::{SignedDuration, Timestamp};
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::config::Config;
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::{BackupObject, BackupState};
use serde_json::{Value, json};

use super::cluster::{Cluster, Fate, Overlay, Settings};
use crate::judge::Judge;
use crate::judge::truth::Condition;

/// The time between two runs of `advance`.
pub(crate) const INTERVAL: SignedDuration = SignedDuration::from_mins(30);
/// Flux works this long after a run, and backups end this long before the next.
const MARGIN: SignedDuration = SignedDuration::from_mins(5);
/// The time between two scheduled backups.
pub(crate) const PERIOD: SignedDuration = SignedDuration::from_hours(6);
/// The number of backups that each schedule keeps.
pub(crate) const RETENTION: usize = 2;
/// The first run, five minutes after a scheduled backup.
const START: &str = "2026-11-22T12:05:00Z";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Old,
    New,
    Spare,
    Buffer,
}

impl Place {
    pub(crate) const SERVERS: [Self; 3] = [Self::Old, Self::New, Self::Spare];
    pub(crate) const ALL: [Self; 4] = [Self::Old, Self::New, Self::Spare, Self::Buffer];

    pub(crate) fn name(self) -> &'static str {
        ["old", "new", "spare", "buffer"][self as usize]
    }

    pub(crate) fn binlog_name(self) -> String {
        format!("{}-binlogs", self.name())
    }

    /// Accepts the name of a storage for backups or for binlogs.
    pub(crate) fn from_name(name: &str) -> Self {
        let mut places = Self::ALL.into_iter();
        places.find(|place| name.starts_with(place.name())).unwrap()
    }

    pub(crate) fn endpoint(self) -> String {
        match self {
            Self::Buffer => "filesystem:buffer".to_owned(),
            server => format!("{}.example:9000", server.name()),
        }
    }

    fn storage(self, folder: &str) -> Value {
        let url = format!("http://{}", self.endpoint());
        match self {
            Self::Buffer => json!({"type": "filesystem"}),
            _ => {
                json!({"type": "s3", "s3": {"endpointUrl": url, "bucket": format!("pxc/{folder}"), "credentialsSecret": "keys"}})
            }
        }
    }
}

/// The configuration of a team. It does not change during a history.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Setup {
    pub(crate) targets: &'static [Place],
    pub(crate) has_pitr: bool,
    pub(crate) reads_secrets: bool,
    /// Whether only the pods can resolve the name of the original server.
    pub(crate) is_original_hidden: bool,
}

impl Setup {
    pub(crate) fn all() -> Vec<Self> {
        let target_lists: [&[Place]; 3] = [
            &[Place::New],
            &[Place::New, Place::Spare, Place::Buffer],
            &[Place::Buffer],
        ];
        let mut setups = Vec::new();
        for targets in target_lists {
            setups.extend((0..8).map(|bits| Self {
                targets,
                has_pitr: bits & 1 == 0,
                reads_secrets: bits & 2 == 0,
                is_original_hidden: bits & 4 != 0,
            }));
        }
        setups
    }

    pub(crate) fn original_settings(self) -> Settings {
        Settings {
            backups: Place::Old,
            binlogs: self.has_pitr.then_some(Place::Old),
        }
    }

    fn to_config(self) -> Config {
        let target = |place: &Place| match place {
            Place::Buffer => json!({"type": "filesystem", "size": "10Gi"}),
            server => json!({
                "type": "s3",
                "endpoint": format!("http://{}", server.endpoint()),
                "bucket": "pxc",
                "region": "us-east-1",
                "credentialsSecret": "keys",
            }),
        };
        let targets: BTreeMap<_, _> = self
            .targets
            .iter()
            .map(|place| (place.name(), target(place)))
            .collect();
        let order: Vec<&str> = self.targets.iter().map(|place| place.name()).collect();
        let config = json!({"version": 1, "targets": targets, "targetOrder": order});
        Config::parse(&config.to_string()).unwrap()
    }
}

impl Settings {
    /// Every spec defines all storages, which changes no decision.
    pub(crate) fn spec(self) -> &'static BackupSpec {
        static SPECS: LazyLock<BTreeMap<Settings, BackupSpec>> = LazyLock::new(|| {
            let mut specs = BTreeMap::new();
            for backups in Place::ALL {
                for binlogs in Place::SERVERS.map(Some).into_iter().chain([None]) {
                    let settings = Settings { backups, binlogs };
                    specs.insert(settings, settings.build_spec());
                }
            }
            specs
        });
        &SPECS[&self]
    }

    fn build_spec(self) -> BackupSpec {
        let mut storages = BTreeMap::new();
        for place in Place::ALL {
            storages.insert(place.name().to_owned(), place.storage("full"));
        }
        for place in Place::SERVERS {
            storages.insert(place.binlog_name(), place.storage("binlogs"));
        }

        let spec = json!({
            "storages": storages,
            "pitr": {"enabled": self.binlogs.is_some(), "storageName": self.binlogs.map(Place::binlog_name)},
            "schedule": [{
                "name": self.schedule(),
                "schedule": "0 */6 * * *",
                "keep": RETENTION,
                "storageName": self.backups.name(),
            }],
        });
        BackupSpec::from_value(&spec).unwrap()
    }

    /// An incident renames the schedule, so that its retention spares the earlier backups.
    pub(crate) fn schedule(self) -> String {
        format!("to-{}", self.backups.name())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PullState {
    Open,
    Merged,
    Closed(Timestamp),
    Reverted(Timestamp),
}

pub(crate) struct Pull {
    pub(crate) incident: String,
    pub(crate) stage: Stage,
    pub(crate) state: PullState,
    /// The new overlay of each cluster, by its position. A cleanup removes that overlay instead.
    pub(crate) changes: BTreeMap<usize, Overlay>,
}

pub(crate) struct World {
    pub(crate) setup: Setup,
    pub(crate) config: Config,
    pub(crate) now: Timestamp,
    pub(crate) conditions: [Condition; 4],
    pub(crate) clusters: Vec<Cluster>,
    /// A pull request's position is its number.
    pub(crate) pulls: Vec<Pull>,
    pub(crate) judge: Judge,
    /// The events and results so far, for the message of a failed check.
    pub(crate) log: Vec<String>,
}

impl World {
    /// Starts with two clusters of the same name, which have just backed up.
    pub(crate) fn new(setup: Setup) -> Self {
        let start: Timestamp = START.parse().unwrap();
        let created_at = start - INTERVAL * 6;
        let new_cluster = |site| Cluster::new(site, "db", setup.original_settings(), created_at);
        let mut world = Self {
            setup,
            config: setup.to_config(),
            now: start - INTERVAL,
            conditions: [Condition::Up; 4],
            clusters: ["eu", "us"].map(new_cluster).into(),
            pulls: Vec::new(),
            judge: Judge::default(),
            log: vec![format!("{setup:?}")],
        };
        world.pass_time();
        world
    }

    pub(crate) fn condition(&self, place: Place) -> Condition {
        self.conditions[place as usize]
    }

    pub(crate) fn is_hidden(&self, place: Place) -> bool {
        place == Place::Old && self.setup.is_original_hidden
    }

    /// Returns whether leeward can look into the buckets of a server.
    pub(crate) fn can_read(&self, place: Place) -> bool {
        self.setup.reads_secrets
            && place != Place::Buffer
            && !self.is_hidden(place)
            && self.condition(place).is_readable()
    }

    /// Lets Flux and the operator work until the next run.
    pub(crate) fn pass_time(&mut self) {
        let period = |time: Timestamp| time.as_second() / PERIOD.as_secs();
        let next_run = self.now + INTERVAL;
        let is_due = period(self.now) != period(next_run);
        self.judge.watch(&self.truth());

        self.now += MARGIN;
        self.reconcile();
        self.judge.watch(&self.truth());

        let time = next_run - MARGIN;
        for cluster in &mut self.clusters {
            if is_due {
                cluster.due_at = Some(time);
            }
            if cluster.is_in_error {
                fail_test_backups(cluster, time);
                continue;
            }
            if is_due {
                let (name, live) = (format!("cron-{}", time.as_second()), cluster.live);
                let backup = cluster.create_backup(name, live.backups.name(), None, time);
                backup.schedule = Some(live.schedule());
                backup.meta.finalizers = vec!["percona.com/delete-backup".to_owned()];
            }
            run_backups(cluster, self.conditions, time);
        }
        for Cluster {
            records, backups, ..
        } in &mut self.clusters
        {
            records.retain(|name, _| backups.iter().any(|backup| backup.meta.name == *name));
        }
        self.now = next_run;
        self.judge.watch(&self.truth());
    }

    /// Applies Git, and updates the state of each cluster.
    pub(crate) fn reconcile(&mut self) {
        let is_broken = |binlogs: Option<Place>| {
            binlogs.is_some_and(|place| self.conditions[place as usize] != Condition::Up)
        };
        for cluster in &mut self.clusters {
            // The operator removes a failing collector, but does not update it.
            let is_stuck = is_broken(cluster.live.binlogs) && cluster.git().binlogs.is_some();
            if !cluster.is_suspended {
                let collector = cluster
                    .live
                    .binlogs
                    .filter(|_| is_stuck && cluster.is_in_error);
                cluster.live = cluster.git();
                cluster.live.binlogs = collector.or(cluster.live.binlogs);
            }

            let mut backups = cluster.backups.iter();
            let is_in_error = is_broken(cluster.live.binlogs)
                && backups.any(|backup| backup.state == BackupState::Succeeded);
            if is_in_error != cluster.is_in_error {
                cluster.is_in_error = is_in_error;
                cluster.transitions.push(self.now);
            }
        }
    }
}

/// Only leeward's Backups have a deadline for their start.
fn fail_test_backups(cluster: &mut Cluster, now: Timestamp) {
    for backup in &mut cluster.backups {
        if backup.tested_change.is_some() && !backup.state.is_finished() {
            backup.state = BackupState::Failed;
            cluster
                .fates
                .insert(backup.meta.name.clone(), Fate::NeverStarted);
            cluster.end_times.insert(backup.meta.name.clone(), now);
        }
    }
}

fn run_backups(cluster: &mut Cluster, conditions: [Condition; 4], now: Timestamp) {
    for backup in &mut cluster.backups {
        if backup.state.is_finished() {
            continue;
        }
        let place = Place::from_name(&backup.storage);
        let name = backup.meta.name.clone();
        let fate = match conditions[place as usize] {
            Condition::Up => {
                backup.state = BackupState::Succeeded;
                backup.completed_at = Some(now);
                Fate::Stored
            }
            fault => {
                backup.state = BackupState::Failed;
                Fate::Failed(fault)
            }
        };
        backup.destination = match place {
            Place::Buffer => format!("pvc/xb-{name}"),
            _ => format!("s3://pxc/{}/{}-{name}-full", cluster.site, cluster.id.name),
        };
        cluster.end_times.insert(name.clone(), now);
        cluster.fates.insert(name, fate);
    }

    let schedule = Some(cluster.live.schedule());
    let is_counted = |backup: &BackupObject| {
        backup.schedule == schedule && backup.state == BackupState::Succeeded
    };
    let count = cluster
        .backups
        .iter()
        .filter(|backup| is_counted(backup))
        .count();
    let mut surplus = count.saturating_sub(RETENTION);
    cluster.backups.retain(|backup| {
        let is_deleted = surplus > 0 && is_counted(backup);
        surplus -= usize::from(is_deleted);
        !is_deleted
    });
}
