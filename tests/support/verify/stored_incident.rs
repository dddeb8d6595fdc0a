//! A failover of `pxc-a/cluster1` between two fake S3 servers that hold real backup objects.

use serde_json::{Value, json};

use crate::support::merged_incident::{
    IncidentFixture, TEST_BACKUP_PATH, collector_deployment, collector_pod, running_since,
};
use crate::support::object_store::ObjectStore;
use crate::support::repo::Run;
use crate::support::stored_backup::{BackupFiles, Objects, binlog};
use crate::support::verify::helpers::{BACKUP_RESOURCE, ReportedCheck, find_check};

pub(crate) const NEW_BUCKET: &str = "pxc-dr";
pub(crate) const BINLOG_FOLDER: &str = "clusters/prod-a/pxc/cluster1/binlogs";
/// leeward's clock in these tests: an hour after the merge.
const NOW: &str = "2026-11-22T11:00:00Z";

pub(crate) struct StoredIncident {
    pub(crate) fixture: IncidentFixture,
    pub(crate) old: ObjectStore,
    pub(crate) new: ObjectStore,
}

impl StoredIncident {
    /// Returns the incident after stage `protect`, without a backup.
    pub(crate) fn protected() -> Self {
        Self::protected_on(ObjectStore::start())
    }

    pub(crate) fn protected_on(new: ObjectStore) -> Self {
        let old = ObjectStore::start();
        let fixture = IncidentFixture::proposed_after(|repo| {
            let cluster = repo.read("base/pxc/cluster.yaml");
            let cluster = cluster.replace("https://minio.a.example:9000", &old.endpoint());
            repo.write("base/pxc/cluster.yaml", &cluster);
            repo.replace(
                "leeward.yaml",
                "https://minio.b.example:9000",
                &new.endpoint(),
            );
            repo.commit("Use storages that answer");
        });
        fixture.merge_and_apply();

        for name in ["minio-a-credentials", "minio-b-credentials"] {
            fixture.api.put(json!({
                "apiVersion": "v1",
                "kind": "Secret",
                "metadata": {"name": name, "namespace": "pxc-a"},
                "data": {
                    "AWS_ACCESS_KEY_ID": "c2VzYW1lLWtleQ==",
                    "AWS_SECRET_ACCESS_KEY": "c2VzYW1lLXNlY3JldA==",
                },
            }));
        }
        new.put(NEW_BUCKET, Objects::new());
        Self { fixture, old, new }
    }

    /// Returns the incident after stage `resume`, with a running collector and without a backup.
    pub(crate) fn resumed() -> Self {
        let incident = Self::protected();
        let IncidentFixture { repo, api } = &incident.fixture;
        let stage = ["--incident", "minio-a-1122", "--stage", "resume"];
        repo.leeward(&[&["propose", "--confirmed-backup", "b"], &stage[..]].concat())
            .success();
        repo.git(&["merge", "-q", "leeward/minio-a-1122/resume"]);
        incident.fixture.apply(&repo.rev_parse("main"));

        let s3 = json!({
            "credentialsSecret": "minio-b-credentials",
            "endpointUrl": incident.new.endpoint(),
            "bucket": format!("{NEW_BUCKET}/{BINLOG_FOLDER}"),
        });
        api.put(collector_deployment(&s3, 1));
        api.put(collector_pod(
            "cluster1-pitr-x",
            0,
            &running_since("2026-11-22T10:15:00Z"),
        ));
        api.set_pod_log("cluster1-pitr-x", "initializing collector\n");
        incident
    }

    /// Adds a Backup that succeeded on the new storage at `time`, such as `10:20`, and its objects.
    /// Returns the path of these in the bucket.
    pub(crate) fn add_backup(&self, name: &str, time: &str, files: &BackupFiles) -> String {
        let folder = "clusters/prod-a/pxc/cluster1/daily";
        let path = format!("{folder}/cluster1-2026-11-22-{time}:00-full");
        self.new.put(NEW_BUCKET, files.objects(&path));

        let s3 = json!({
            "bucket": format!("{NEW_BUCKET}/{folder}"),
            "endpointUrl": self.new.endpoint(),
            "credentialsSecret": "minio-b-credentials",
        });
        let destination = format!("s3://{NEW_BUCKET}/{path}");
        self.put_backup_object(name, "minio-b-daily", time, &destination, &s3);
        path
    }

    /// Lets `verify` create the first test backup, and completes it with the transactions 1 to 100.
    pub(crate) fn add_test_backup(&self, time: &str) {
        self.verify(&["--test-backup"]);
        let api = &self.fixture.api;
        let labels = api.objects(BACKUP_RESOURCE)[0]["metadata"]["labels"].clone();

        self.add_backup("leeward-minio-a-1122-1", time, &BackupFiles::new(100));
        api.change(TEST_BACKUP_PATH, |backup| {
            backup["metadata"]["labels"] = labels;
        });
    }

    /// Like [`Self::add_backup`], on the storage that failed.
    pub(crate) fn add_old_backup(&self, name: &str, time: &str, files: &BackupFiles) {
        let path = format!("cluster1/cluster1-2026-11-22-{time}:00-full");
        self.old.put("pxc-a", files.objects(&path));

        let s3 = json!({
            "bucket": "pxc-a/cluster1",
            "endpointUrl": self.old.endpoint(),
            "credentialsSecret": "minio-a-credentials",
        });
        self.put_backup_object(name, "minio-a", time, &format!("s3://pxc-a/{path}"), &s3);
    }

    fn put_backup_object(&self, name: &str, storage: &str, time: &str, url: &str, s3: &Value) {
        self.fixture.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {
                "name": name,
                "namespace": "pxc-a",
                "creationTimestamp": format!("2026-11-22T{time}:00Z"),
            },
            "spec": {"pxcCluster": "cluster1", "storageName": storage},
            "status": {
                "state": "Succeeded",
                "completed": format!("2026-11-22T{time}:30Z"),
                "destination": url,
                "s3": s3,
            },
        }));
    }

    /// Adds a binlog on the new storage that spans one minute from `time`.
    pub(crate) fn add_binlog(&self, time: &str, transactions: &str) {
        let start = format!("2026-11-22T{time}:00Z");
        self.new
            .put(NEW_BUCKET, binlog(BINLOG_FOLDER, &start, transactions));
    }

    /// Runs `verify` once with JSON output, and with permission to read Secrets.
    pub(crate) fn verify(&self, flags: &[&str]) -> Run {
        self.verify_without_secrets(&[&["--secrets", "values"], flags].concat())
    }

    pub(crate) fn verify_without_secrets(&self, flags: &[&str]) -> Run {
        let flags = [&["--wait-timeout", "0", "--format", "json"], flags].concat();
        let run = self.fixture.verify_at(NOW, &flags);
        // Both the access key and the secret key contain `sesame`.
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    #[track_caller]
    pub(crate) fn check(&self, name: &str, flags: &[&str]) -> ReportedCheck {
        find_check(&self.verify(flags), name)
    }
}
