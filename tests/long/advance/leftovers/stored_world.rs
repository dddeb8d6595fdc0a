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
use crate::support::s3::{FakeS3, reads_marker};
use crate::support::stored_backup::{BackupFiles, Objects, binlog_until};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, MANIFEST, SITES};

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

    pub(crate) fn disable_first_key(&self) {
        self.refuses_first_key.store(true, Ordering::SeqCst);
    }
}

/// Starts a storage with one empty bucket.
fn start_store(bucket: &str) -> (ObjectStore, Arc<Faults>) {
    let faults = Arc::new(Faults::default());
    let shared = Arc::clone(&faults);
    let mut last_upload = Vec::new();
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

        if let Some(response) = keys.respond(request) {
            return Some(response);
        }

        // An `ObjectStore` ignores uploads, but the test of a key reads its object back.
        if request.method == "PUT" {
            last_upload.clone_from(&request.body);
        }
        reads_marker(request).then(|| Response::new(200, last_upload.clone()))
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
    /// The last transaction of the next backups. The binlogs have the transactions 1 to 150.
    last_transaction: u64,
}

impl StoredWorld {
    pub(super) fn with_s3_target() -> Self {
        Self::start(CONFIG, |_| {})
    }

    pub(super) fn with_buffer() -> Self {
        Self::start(
            "version: 1\ntargets:\n  buffer: {type: filesystem, size: 10Gi}\n",
            |_| {},
        )
    }

    /// Starts a world in which both clusters have just backed up. `edit` changes the first commit.
    pub(crate) fn start(config: &str, edit: impl FnOnce(&TestRepo)) -> Self {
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

        let mut stored = Self {
            world,
            old,
            new,
            old_faults,
            new_faults,
            last_transaction: 100,
        };
        stored.run_schedules();
        stored.last_transaction = 140;
        stored
    }

    /// Takes both clusters through an outage and home again. Returns the first report that needs a
    /// person.
    pub(super) fn play_outage(&mut self) -> Advance {
        self.old_faults.set_down(true);
        self.run_schedules();

        for round in 0.. {
            let report = self.world.advance();
            assert!(round < MAX_ROUNDS, "{:#}", report.0);
            match report.reasons()[0] {
                "refused" => return report,
                "approval" => self.world.merge_and_apply(),
                "original-storage" => {
                    self.run_schedules();
                    self.old_faults.set_down(false);
                }
                _ if report.clusters()[0]["waiting_for"] == "the next scheduled backup" => {
                    self.run_schedules();
                }
                _ => {}
            }
            self.run_pods(&SITES);
        }
        unreachable!("the loop returns or panics")
    }

    pub(crate) fn run_schedules(&mut self) {
        self.world.pass_minutes(1);
        for site in &self.world.sites {
            site.schedule_backup(self.world.now);
        }
        self.run_pods(&SITES);
    }

    /// Lets the new Backups and the collectors of some sites upload.
    pub(crate) fn run_pods(&mut self, names: &[&str]) {
        self.world.pass_minutes(1);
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
                store.put(bucket, binlog_until(folder, NOW, now, "1-150"));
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
