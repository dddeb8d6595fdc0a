//! Everything around `advance` in a calendar, and the work of Flux.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::backup::USUAL_MINUTES;
use super::minutes;
use super::operator::LiveCluster;
use super::repository::{Manifest, RETENTION, Setup, build};
use super::storage::{ORIGINAL, REBUILT, Storages};
use crate::advance::judge::truth::{
    Cluster, Destinations, Phase, Schedule, Server, ServerName, Truth,
};
use crate::support::advance::world::World;

/// The clusters are created shortly before their first nightly backup.
const START: &str = "2026-11-23T02:00:00Z";
pub(super) const USUAL_FLUX_MINUTES: i64 = 2;

/// A fault that keeps leeward from reading something.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum AccessFault {
    ForgeDown,
    TokenExpired,
    SiteDown,
}

/// A cluster in Git.
pub(super) struct Commit {
    pub(super) manifest: Manifest,
    time: Timestamp,
    is_applied: bool,
}

pub(super) struct Estate {
    pub(super) setup: Setup,
    /// The forge, the API servers and the clock.
    pub(super) world: World,
    pub(super) storages: Storages,
    pub(super) git: BTreeMap<String, Commit>,
    pub(super) live: BTreeMap<String, LiveCluster>,
    /// The server that the manifests name, apart from any incident.
    pub(super) home: ServerName,
    pub(super) flux_minutes: i64,
    pub(super) backup_minutes: i64,
    pub(super) access_fault: Option<AccessFault>,
}

impl Estate {
    /// Starts with two clusters of the same name, which have just backed up.
    pub(super) fn start(setup: Setup) -> Self {
        let storages = Storages::start();
        let mut world = World::without_backups(|repo| setup.write_files(repo, &storages));
        world.now = START.parse().unwrap();
        let authority = world.person.temp_dir().join("ca.pem");
        std::fs::write(&authority, storages.authority.pem()).unwrap();
        world
            .hosted
            .local
            .set_env("SSL_CERT_FILE", authority.to_str().unwrap());

        let mut estate = Self {
            setup,
            world,
            storages,
            git: BTreeMap::new(),
            live: BTreeMap::new(),
            home: ORIGINAL,
            flux_minutes: USUAL_FLUX_MINUTES,
            backup_minutes: USUAL_MINUTES,
            access_fault: None,
        };
        estate.read_git();
        for _ in 0..120 {
            estate.pass_minute();
        }
        estate
    }

    /// Commits and pushes the edits in the person's clone.
    pub(super) fn commit(&mut self, message: &str) {
        self.world.person.commit(message);
        self.world.push();
        self.read_git();
    }

    /// Points the storages of every cluster from their present server to another one.
    pub(super) fn move_home(&mut self, server: ServerName) {
        let [from, to] = [self.home, server].map(|name| &self.storages.get(name).endpoint);
        for commit in self.git.values() {
            let file = format!("{}/{}.yaml", commit.manifest.site, commit.manifest.name());
            let person = &self.world.person;
            person.write(&file, &person.read(&file).replace(from, to));
        }
        self.home = server;
        self.commit("Change the address of the storage");
    }

    pub(super) fn read_git(&mut self) {
        for (name, manifest) in build(&self.world.person, &self.storages) {
            if self
                .git
                .get(&name)
                .is_none_or(|commit| commit.manifest != manifest)
            {
                self.git.insert(
                    name,
                    Commit {
                        manifest,
                        time: self.world.now,
                        is_applied: false,
                    },
                );
            }
        }
    }

    pub(super) fn pass_minute(&mut self) {
        self.world.pass_minutes(1);
        let now = self.world.now;

        for (name, commit) in &mut self.git {
            if !commit.is_applied && now >= commit.time + minutes(self.flux_minutes) {
                commit.is_applied = true;
                self.live
                    .entry(name.clone())
                    .and_modify(|cluster| cluster.apply(commit.manifest.clone(), now))
                    .or_insert_with(|| LiveCluster::create(commit.manifest.clone(), now));
            }
        }
        for cluster in self.live.values_mut() {
            cluster.work(self.setup, &self.storages, self.backup_minutes, now);
        }
    }

    pub(super) fn truth(&self) -> Truth {
        let servers = self.storages.all.iter().map(|storage| Server {
            name: storage.name,
            condition: storage.condition(),
            is_hidden: false,
            is_target: storage.is_target(),
        });
        Truth {
            now: self.world.now,
            reads_secrets: self.setup.reads_secrets,
            is_reachable: matches!(self.access_fault, None | Some(AccessFault::TokenExpired)),
            is_token_expired: self.access_fault == Some(AccessFault::TokenExpired),
            servers: servers.collect(),
            clusters: self
                .git
                .iter()
                .map(|(name, commit)| self.describe(name, commit))
                .collect(),
        }
    }

    fn describe(&self, name: &str, commit: &Commit) -> Cluster {
        let mut cluster = Cluster {
            site: commit.manifest.site,
            name: name.to_owned(),
            declared: Destinations {
                backups: self.home,
                binlogs: (self.setup.binlogs).map(|server| {
                    if server == ORIGINAL {
                        self.home
                    } else {
                        server
                    }
                }),
            },
            git: commit.manifest.destinations,
            live: commit.manifest.destinations,
            committed_at: commit.time,
            is_applied: commit.is_applied,
            has_incident: commit.manifest.has_incident,
            former_server: [ORIGINAL, REBUILT]
                .into_iter()
                .find(|server| *server != self.home),
            phase: Phase::Initializing,
            restored_at: None,
            has_restore_failed: false,
            is_operator_down: false,
            schedules: vec![Schedule {
                server: commit.manifest.destinations.backups,
                due_at: None,
            }],
            retention: RETENTION,
            backups: Vec::new(),
        };
        if let Some(live) = self.live.get(name) {
            cluster.live = live.manifest.destinations;
            if let Some(collector) = &live.collector {
                cluster.live.binlogs = Some(collector.location.server);
            }
            cluster.phase = live.phase;
            cluster.restored_at = live.restored_at(self.world.now);
            cluster.has_restore_failed = live.restores.last().is_some_and(|restore| restore.fails);
            cluster.is_operator_down = live.is_operator_down;
            cluster.schedules = live.list_schedules(&self.storages);
            cluster.backups = live.jobs.iter().map(|job| job.backup.clone()).collect();
        }
        cluster
    }
}
