//! A [`World`] whose storages hold the objects of backups and binlogs, and whose keys leeward may
//! read.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;

use crate::advance::refused_key::refuse_first_key;
use crate::support::advance::site::Site;
use crate::support::advance::world::{Advance, World};
use crate::support::http::Response;
use crate::support::minio_keys::MinioKeys;
use crate::support::object_store::ObjectStore;
use crate::support::repo::{NOW, TestRepo};
use crate::support::restore_points;
use crate::support::s3::FakeS3;
use crate::support::stored_backup::{BackupFiles, Objects, binlog_until};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, MANIFEST, SITES};

/// The number of backups that the schedule `daily` keeps.
pub(super) const KEEP: usize = 3;

const MAX_ROUNDS: usize = 20;
const REFUSED_KEY_LOG: &str = "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 \
    operation: The Access Key Id you provided does not exist in our records.\n";

/// The faults of one storage, which a test can switch on and off.
#[derive(Default)]
pub(crate) struct Faults {
    is_down: AtomicBool,
    refuses_first_key: AtomicBool,
}

impl Faults {
    pub(crate) fn set_down(&self, is_down: bool) {
        self.is_down.store(is_down, Ordering::SeqCst);
    }

    pub(super) fn is_down(&self) -> bool {
        self.is_down.load(Ordering::SeqCst)
    }

    pub(crate) fn disable_first_key(&self) {
        self.refuses_first_key.store(true, Ordering::SeqCst);
    }
}

/// Starts a storage with one empty bucket.
fn start_store(bucket: &str) -> (ObjectStore, Arc<Faults>) {
    let faults = Arc::new(Faults::default());
    let shared = Arc::clone(&faults);
    let keys = MinioKeys::default();
    let s3 = FakeS3::start().with_rule(move |request| {
        if shared.is_down.load(Ordering::SeqCst) {
            return Some(Response::Disconnect);
        }
        if shared.refuses_first_key.load(Ordering::SeqCst)
            && let Some(refusal) = refuse_first_key(request)
        {
            return Some(refusal);
        }

        keys.respond(request)
    });

    let store = ObjectStore::behind(s3);
    store.put(bucket, Objects::new());
    (store, faults)
}

pub(crate) struct StoredWorld {
    pub(crate) world: World,
    pub(crate) old: ObjectStore,
    pub(crate) new: ObjectStore,
    pub(crate) old_faults: Arc<Faults>,
    pub(crate) new_faults: Arc<Faults>,
    /// The last transaction of the next backups.
    pub(super) last_transaction: u64,
    /// The transactions in the binlogs that the nodes still have.
    binlog_numbers: &'static str,
    /// Whether scheduled Backups get the operator's labels and finalizer, and are pruned.
    has_retention: bool,
}

impl StoredWorld {
    pub(super) fn with_s3_target() -> Self {
        Self::with_retention(CONFIG, |_| {})
    }

    pub(super) fn with_buffer() -> Self {
        Self::with_retention(
            "version: 1\ntargets:\n  buffer: {type: filesystem, size: 10Gi}\n",
            |_| {},
        )
    }

    /// Starts a world in which both clusters have just backed up. `edit` changes the first commit.
    pub(crate) fn start(config: &str, edit: impl FnOnce(&TestRepo)) -> Self {
        let mut stored = Self::without_backups(config, edit);
        stored.run_schedules();
        stored.last_transaction = 140;
        stored
    }

    /// Like [`Self::start`], with an operator that prunes, and servers that kubectl and rclone can use.
    /// Each backup has one more transaction than the one before.
    pub(super) fn with_retention(config: &str, edit: impl FnOnce(&TestRepo)) -> Self {
        let mut stored = Self::without_backups(config, edit);
        stored.has_retention = true;
        stored.old.accept_writes();
        stored.new.accept_writes();
        for site in &stored.world.sites {
            site.api.serve_api_groups();
        }
        stored.run_schedules();
        stored
    }

    fn without_backups(config: &str, edit: impl FnOnce(&TestRepo)) -> Self {
        let (old, old_faults) = start_store("pxc");
        let (new, new_faults) = start_store("dr");

        let world = World::without_backups(|repo| {
            let config = config.replace("http://127.0.0.1:2", &new.endpoint());
            let settings = "forge: gitea\nreadSecrets: true\nfailbackAfterMinutes: 0\n";
            repo.write("leeward.yaml", &format!("{config}{settings}{CONTEXTS}"));
            repo.write(
                MANIFEST,
                &CLUSTER.replace("http://127.0.0.1:1", &old.endpoint()),
            );
            edit(repo);

            for site in SITES {
                let manifest = repo
                    .read(MANIFEST)
                    .replace("bucket: pxc/", &format!("bucket: pxc/{site}/"));
                repo.write(&format!("{site}/db.yaml"), &manifest);
                repo.replace(&format!("{site}/kustomization.yaml"), "../base", "db.yaml");
            }
            std::fs::remove_dir_all(repo.path().join("base")).unwrap();
        });

        Self {
            world,
            old,
            new,
            old_faults,
            new_faults,
            last_transaction: 100,
            binlog_numbers: "1-150",
            has_retention: false,
        }
    }

    pub(super) fn play_outage(&mut self) -> Advance {
        self.play_outage_with(|_| {})
    }

    /// Takes both clusters through an outage and home again, and returns the first report about the
    /// Backups on the target. `on_target` is called just before the original storage returns.
    pub(super) fn play_outage_with(&mut self, mut on_target: impl FnMut(&mut Self)) -> Advance {
        self.old_faults.set_down(true);
        self.run_schedules();

        for round in 0.. {
            let report = self.world.advance();
            assert!(round < MAX_ROUNDS, "{:#}", report.0);
            let cluster = &report.clusters()[0];
            match report.reasons()[0] {
                "approval" => self.world.merge_and_apply(),
                "original-storage" if self.old_faults.is_down() => {
                    self.run_schedules();
                    on_target(self);
                    self.old_faults.set_down(false);
                }
                _ if cluster["waiting_for"] == "the next scheduled backup" => self.run_schedules(),
                "refused" => return report,
                _ if cluster["message"].to_string().contains("still need") => return report,
                _ => {}
            }
            self.run_pods(&SITES);
        }
        unreachable!("the loop returns or panics")
    }

    /// Runs `daily` until its retention would have deleted all earlier backups, and then `advance`.
    pub(super) fn outlast_retention(&mut self) -> Advance {
        for _ in 0..KEEP {
            self.run_schedules();
        }
        self.world.advance()
    }

    /// Lets the nodes purge their binlogs, so that the original folder gets a gap.
    pub(super) fn purge_binlogs(&mut self) {
        self.old.change("pxc", |objects| {
            objects.retain(|key, _| !key.contains("/binlogs/"));
        });
        self.binlog_numbers = "130-150";
        self.last_transaction = 130;
    }

    pub(crate) fn run_schedules(&mut self) {
        self.run_schedule(0);
    }

    /// Runs the schedule at this position on both sites.
    pub(super) fn run_schedule(&mut self, index: usize) {
        self.world.pass_minutes(1);
        for site in &self.world.sites {
            if self.has_retention {
                site.schedule_labelled_backup(index, self.world.now);
            } else {
                site.schedule_backup(self.world.now);
            }
        }
        self.run_pods(&SITES);

        for site in self.world.sites.iter().filter(|_| self.has_retention) {
            for backup in site.list_surplus_backups(index) {
                site.delete_backup(backup["metadata"]["name"].as_str().unwrap());
                self.delete_data(&backup);
            }
        }
    }

    /// Does the work of the operator's finalizer.
    pub(super) fn delete_data(&self, backup: &Value) {
        if let Some(((store, bucket, _), path)) = self
            .find_folder(&backup["status"]["s3"])
            .zip(restore_points::path(backup))
        {
            store.change(bucket, |objects| {
                objects.retain(|key, _| !key.starts_with(path));
            });
        }
    }

    /// Lets the new Backups and the collectors of some sites upload.
    pub(crate) fn run_pods(&mut self, names: &[&str]) {
        self.world.pass_minutes(1);
        self.last_transaction += u64::from(self.has_retention && self.last_transaction < 149);
        let now = self.world.now;
        let sites = self.world.sites.iter();
        for site in sites.filter(|site| names.contains(&site.name)) {
            site.run_backups(now, |s3| self.find_error(site, s3));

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
                && self.find_error(site, &storage["s3"]).is_none()
                && let Some((store, bucket, folder)) = self.find_folder(&storage["s3"])
            {
                store.put(bucket, binlog_until(folder, NOW, now, self.binlog_numbers));
            }
        }
        self.world.pass_minutes(1);
    }

    /// Returns the log of a pod of `site` that cannot upload to a storage.
    fn find_error(&self, site: &Site, s3: &Value) -> Option<String> {
        let url = s3["endpointUrl"].as_str()?;
        let faults = if url == self.new.endpoint() {
            &self.new_faults
        } else {
            &self.old_faults
        };
        if faults.is_down.load(Ordering::SeqCst) {
            return Some(format!(
                "Could not connect to the endpoint URL: \"{url}/pxc\"\n"
            ));
        }
        let is_refused = faults.refuses_first_key.load(Ordering::SeqCst) && site.has_first_key();
        is_refused.then(|| REFUSED_KEY_LOG.to_owned())
    }

    /// Returns the server, bucket and folder of a storage, unless it is not on S3.
    fn find_folder<'a>(&self, s3: &'a Value) -> Option<(&ObjectStore, &'a str, &'a str)> {
        let (bucket, folder) = s3["bucket"].as_str()?.split_once('/')?;
        if s3["endpointUrl"] == self.new.endpoint() {
            return Some((&self.new, bucket, folder));
        }
        Some((&self.old, bucket, folder))
    }

    /// Runs a line that starts with `leeward`, and returns its JSON report.
    pub(super) fn report(&mut self, line: &str) -> Value {
        self.world.follow(&format!("{line} --format json")).json()
    }

    /// Plans the cleanup, and returns the finding `id` of `eu` and of `us`.
    pub(super) fn cleanup_findings(&mut self, id: &str) -> [Value; 2] {
        self.cleanup_findings_of([id; 2])
    }

    /// Like [`Self::cleanup_findings`], with an id for each site.
    pub(super) fn cleanup_findings_of(&mut self, ids: [&str; 2]) -> [Value; 2] {
        let report = self.report("leeward plan --stage cleanup");
        [0, 1].map(|index| {
            let mut findings = report["clusters"][index]["findings"]
                .as_array()
                .into_iter()
                .flatten();
            let finding = findings.find(|finding| finding["id"] == ids[index]);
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
