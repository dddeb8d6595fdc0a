//! Backups on a fake S3 server, which `backups --verify --url` reads without a cluster.

use serde_json::Value;

use crate::support::object_store::ObjectStore;
use crate::support::proxy::behind_proxy;
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::{FakeS3, KEY_FILE};
use crate::support::stored_backup::{BackupFiles, Objects, binlog, binlog_with_set};

pub(crate) const OTHER_UUID: &str = "99999999-71ca-11e1-9e33-c80aa9429562";
pub(crate) const OLD: &str = "full/db-2026-11-21-03:00:00-full";
pub(crate) const NEW: &str = "full/db-2026-11-22-03:00:00-full";

/// A bucket `pxc`, and a folder with a key file but no repository.
pub(crate) struct Fixture {
    pub(crate) store: ObjectStore,
    pub(crate) home: TestRepo,
    pub(crate) endpoint: String,
}

impl Fixture {
    pub(crate) fn empty(s3: FakeS3) -> Self {
        let home = TestRepo::empty();
        std::fs::remove_dir_all(home.path().join(".git")).unwrap();
        home.write("keys", KEY_FILE);

        let store = ObjectStore::behind(s3);
        store.put("pxc", Objects::new());
        Self {
            endpoint: store.endpoint(),
            store,
            home,
        }
    }

    /// Stores two backups, at the transactions 100 and 200, and the binlogs from 91 to 250.
    pub(crate) fn healthy() -> Self {
        Self::healthy_behind(FakeS3::start())
    }

    /// Like [`Self::healthy`], on a server with its own rules.
    pub(crate) fn healthy_behind(s3: FakeS3) -> Self {
        let fixture = Self::empty(s3);
        for (path, transactions, end) in [
            (OLD, 100, "2026-11-21 03:00:20"),
            (NEW, 200, "2026-11-22 03:00:20"),
        ] {
            fixture.put(BackupFiles::new(transactions).ending_at(end).objects(path));
        }
        for (start, numbers) in [
            ("2026-11-21T03:00:00Z", "91-120"),
            ("2026-11-21T12:00:00Z", "121-150"),
            ("2026-11-22T03:00:00Z", "151-210"),
            ("2026-11-22T06:00:00Z", "211-230"),
            ("2026-11-22T09:50:00Z", "231-250"),
        ] {
            fixture.put(binlog("binlogs", start, numbers));
        }
        fixture
    }

    pub(crate) fn put(&self, objects: Objects) {
        self.store.put("pxc", objects);
    }

    pub(crate) fn put_other_binlog(&self, folder: &str, start: &str, numbers: &str) {
        self.put(binlog_with_set(
            folder,
            start,
            &format!("{OTHER_UUID}:{numbers}"),
        ));
    }

    /// Deletes the objects whose keys start with `prefix`.
    pub(crate) fn delete(&self, prefix: &str) {
        self.store.change("pxc", |objects| {
            objects.retain(|key, _| !key.starts_with(prefix));
        });
    }

    pub(crate) fn delete_binlog(&self, start: &str) {
        let second = start.parse::<jiff::Timestamp>().unwrap().as_second();
        self.delete(&format!("binlogs/binlog_{second}_"));
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("{}/{path}", self.endpoint)
    }

    /// Sets a proxy variable, and gives the server a name that only a proxy reaches.
    pub(crate) fn use_proxy(&mut self, variable: &str, url: &str) {
        self.home.set_env(variable, url);
        self.endpoint = behind_proxy(&self.endpoint);
    }

    pub(crate) fn diagnose(&self, flags: &[&str]) -> Run {
        let url = self.url("pxc");
        let command = ["diagnose", "--probe", &url, "--credentials", "keys"];
        let run = self.home.leeward(&[&command, flags].concat());
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    /// Returns the JSON result of a probe of the bucket.
    pub(crate) fn probe(&self, flags: &[&str]) -> Value {
        let run = self.diagnose(&[flags, &["--format", "json"]].concat());
        run.json()["places"][0].take()
    }

    pub(crate) fn verify(&self, path: &str, flags: &[&str]) -> Run {
        let url = self.url(path);
        let command = [
            "backups",
            "--verify",
            "--url",
            &url,
            "--credentials",
            "keys",
        ];
        let run = self.home.leeward(&[&command, flags].concat());
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    #[track_caller]
    pub(crate) fn report(&self, path: &str, flags: &[&str], exit_code: i32) -> Value {
        let run = self.verify(path, &[flags, &["--format", "json"]].concat());
        assert_eq!(run.code, exit_code, "{}{}", run.stdout, run.stderr);
        run.json()
    }
}
