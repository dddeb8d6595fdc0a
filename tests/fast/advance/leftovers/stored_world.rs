//! A [`World`] whose storages hold the objects of backups and binlogs, and whose keys leeward may
//! read.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;

use crate::advance::world::{Advance, World};
use crate::support::http::Response;
use crate::support::object_store::ObjectStore;
use crate::support::repo::NOW;
use crate::support::s3::FakeS3;
use crate::support::stored_backup::{BackupFiles, Objects, binlog};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, SITES};

const MAX_ROUNDS: usize = 20;

pub(super) struct StoredWorld {
    pub(super) world: World,
    pub(super) old: ObjectStore,
    pub(super) new: ObjectStore,
    is_old_down: Arc<AtomicBool>,
    /// The last transaction of the next backups. The binlogs have the transactions 1 to 150.
    last_transaction: u64,
}

impl StoredWorld {
    pub(super) fn with_s3_target() -> Self {
        Self::start(CONFIG)
    }

    pub(super) fn with_buffer() -> Self {
        Self::start("version: 1\ntargets:\n  buffer: {type: filesystem, size: 10Gi}\n")
    }

    fn start(config: &str) -> Self {
        let is_old_down = Arc::new(AtomicBool::new(false));
        let is_down = Arc::clone(&is_old_down);
        let old = ObjectStore::behind(FakeS3::start().with_rule(move |_| {
            is_down
                .load(Ordering::SeqCst)
                .then_some(Response::Disconnect)
        }));
        let new = ObjectStore::start();
        old.put("pxc", Objects::new());
        new.put("dr", Objects::new());

        let world = World::without_backups(|repo| {
            let config = config.replace("http://127.0.0.1:2", &new.endpoint());
            let settings = "forge: gitea\nreadSecrets: true\nfailbackAfterMinutes: 0\n";
            repo.write("leeward.yaml", &format!("{config}{settings}{CONTEXTS}"));
            for site in SITES {
                let manifest = CLUSTER
                    .replace("http://127.0.0.1:1", &old.endpoint())
                    .replace("bucket: pxc/", &format!("bucket: pxc/{site}/"));
                repo.write(&format!("{site}/db.yaml"), &manifest);
                repo.replace(&format!("{site}/kustomization.yaml"), "../base", "db.yaml");
            }
            std::fs::remove_dir_all(repo.path().join("base")).unwrap();
        });

        let mut stored = Self {
            world,
            old,
            new,
            is_old_down,
            last_transaction: 100,
        };
        stored.run_schedules();
        stored.last_transaction = 140;
        stored
    }

    /// Takes both clusters through an outage and home again. Returns the first report that needs a
    /// person.
    pub(super) fn play_outage(&mut self) -> Advance {
        self.is_old_down.store(true, Ordering::SeqCst);
        self.run_schedules();

        for round in 0.. {
            let report = self.world.advance();
            assert!(round < MAX_ROUNDS, "{:#}", report.0);
            match report.reasons()[0] {
                "refused" => return report,
                "approval" => self.world.merge_and_apply(),
                "original-storage" => {
                    self.run_schedules();
                    self.is_old_down.store(false, Ordering::SeqCst);
                }
                _ if report.clusters()[0]["waiting_for"] == "the next scheduled backup" => {
                    self.run_schedules();
                }
                _ => {}
            }
            self.run_pods();
        }
        unreachable!("the loop returns or panics")
    }

    fn run_schedules(&mut self) {
        self.world.pass_minutes(1);
        for site in &self.world.sites {
            site.schedule_backup(self.world.now);
        }
        self.run_pods();
    }

    /// Lets the new Backups and the collectors upload.
    fn run_pods(&mut self) {
        self.world.pass_minutes(1);
        let now = self.world.now;
        for site in &self.world.sites {
            site.run_backups(now, |s3| {
                let url = s3["endpointUrl"].as_str()?;
                let log = format!("Could not connect to the endpoint URL: \"{url}/pxc\"\n");
                self.find_folder(s3).is_none().then_some(log)
            });

            for mut backup in site.backups() {
                if backup["status"]["completed"] == now.to_string()
                    && let Some((store, bucket, folder)) = self.find_folder(&backup["status"]["s3"])
                {
                    let path = format!("{folder}/db-{}-full", now.strftime("%F-%T"));
                    store.put(
                        bucket,
                        BackupFiles::new(self.last_transaction).objects(&path),
                    );
                    backup["status"]["destination"] = format!("s3://{bucket}/{path}").into();
                    site.api.put(backup);
                }
            }

            let spec = site.backup_spec();
            let storage = &spec["storages"][spec["pitr"]["storageName"].as_str().unwrap()];
            if spec["pitr"]["enabled"] == true
                && let Some((store, bucket, folder)) = self.find_folder(&storage["s3"])
            {
                store.put(bucket, binlog(folder, NOW, "1-150"));
            }
        }
        self.world.pass_minutes(1);
    }

    /// Returns the server, bucket and folder of a storage, unless it is down or not on S3.
    fn find_folder<'a>(&self, s3: &'a Value) -> Option<(&ObjectStore, &'a str, &'a str)> {
        let (bucket, folder) = s3["bucket"].as_str()?.split_once('/')?;
        if s3["endpointUrl"] == self.new.endpoint() {
            return Some((&self.new, bucket, folder));
        }
        (!self.is_old_down.load(Ordering::SeqCst)).then_some((&self.old, bucket, folder))
    }

    /// Runs a line that starts with `leeward`, and returns its JSON report.
    pub(super) fn report(&mut self, line: &str) -> Value {
        self.world.follow(&format!("{line} --format json")).json()
    }

    /// Plans the cleanup, and returns the finding `id` of `eu` and of `us`.
    pub(super) fn cleanup_findings(&mut self, id: &str) -> [Value; 2] {
        let report = self.report("leeward plan --stage cleanup");
        [0, 1].map(|index| {
            let mut findings = report["clusters"][index]["findings"]
                .as_array()
                .into_iter()
                .flatten();
            let finding = findings.find(|finding| finding["id"] == id);
            finding.unwrap_or_else(|| panic!("{report:#}")).clone()
        })
    }
}

#[track_caller]
pub(super) fn assert_mentions(text: &Value, expected: &str) {
    assert!(
        text.as_str().is_some_and(|text| text.contains(expected)),
        "{text}"
    );
}
