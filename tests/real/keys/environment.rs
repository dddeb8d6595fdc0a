//! The MinIO server and the repository of the `leeward key` tests, and methods to run the command.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::git;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::{Testbed, pxc_objects};

/// The namespace of the cluster.
pub(super) const NAMESPACE: &str = "keyed";
/// The access key and secret key of the MinIO user that the cluster starts with.
pub(super) const OLD_ACCESS_KEY: &str = "old-backups";
pub(super) const OLD_SECRET_KEY: &str = "sesame-only-on-loopback";

/// A MinIO server, a repository with one cluster that backs up to it, and a file with the
/// administrator's credentials.
pub(super) struct KeyEnv {
    pub(super) minio: S3Server,
    pub(super) folder: PathBuf,
}

impl KeyEnv {
    pub(super) fn new(testbed: &Testbed, name: &'static str) -> Self {
        let minio = testbed.start_s3(name, S3Options::default());
        let folder = testbed.folder(&format!("{name}-git/repo"));
        minio.create_bucket("pxc-a").unwrap();

        let env = Self { minio, folder };
        std::fs::write(
            env.folder.join("cluster.yaml"),
            env.cluster_manifest().to_string(),
        )
        .unwrap();
        std::fs::write(
            env.folder.join("kustomization.yaml"),
            "resources: [cluster.yaml]\n",
        )
        .unwrap();
        let admin = format!("MINIO_ROOT_USER={ROOT_USER}\nMINIO_ROOT_PASSWORD={ROOT_SECRET}\n");
        std::fs::write(env.sibling_path("admin.env"), admin).unwrap();

        git::run(&env.folder, &["init", "-q", "-b", "main"]);
        env.commit_all();
        env
    }

    pub(super) fn cluster_manifest(&self) -> Value {
        let storage = |bucket: &str| {
            let mut storage = pxc_objects::storage(&self.minio.endpoint());
            storage["s3"]["bucket"] = bucket.into();
            storage["s3"]["region"] = "us-east-1".into();
            storage
        };
        let mut cluster = pxc_objects::sample_cluster(NAMESPACE);
        cluster["spec"]["backup"] = json!({
            "image": "backup",
            "storages": {
                "minio-a": storage("pxc-a/c1"),
                "minio-a-binlogs": storage("pxc-a/c1-binlogs"),
            },
            "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio-a"}],
            "pitr": {"enabled": true, "storageName": "minio-a-binlogs"},
        });

        cluster
    }

    /// Returns a path in the parent folder of the repository.
    pub(super) fn sibling_path(&self, name: &str) -> PathBuf {
        self.folder.parent().unwrap().join(name)
    }

    pub(super) fn commit_all(&self) {
        git::run(&self.folder, &["add", "-A"]);
        git::run(&self.folder, &["commit", "-q", "-m", "update"]);
    }

    /// Runs `leeward key`, asserts that it prints no secret key, and returns its exit code and all
    /// its output.
    pub(super) fn run_key(
        &self,
        mut command: Command,
        credentials_file: &str,
        extra_args: &[&str],
    ) -> (Option<i32>, String) {
        let base_args = [
            "key",
            "-v",
            "--storage",
            "minio-a",
            "--credentials",
            credentials_file,
            "--admin-credentials",
            "../admin.env",
        ];

        let output = command
            .current_dir(&self.folder)
            .args(base_args)
            .args(extra_args)
            .output()
            .unwrap();
        let printed = [output.stdout, output.stderr]
            .map(|text| String::from_utf8(text).unwrap())
            .concat();

        for secret in [ROOT_SECRET, OLD_SECRET_KEY]
            .map(str::to_owned)
            .into_iter()
            .chain(self.read_secret_key(credentials_file))
        {
            assert!(!printed.contains(&secret), "{printed}");
        }

        (output.status.code(), printed)
    }

    /// Like [`Self::run_key`], with access to the Kubernetes cluster.
    pub(super) fn run_key_live(
        &self,
        testbed: &Testbed,
        credentials_file: &str,
        flag: &str,
    ) -> (Option<i32>, String) {
        let kubeconfig = testbed.kubernetes().kubeconfig().display().to_string();
        self.run_key(
            testbed.leeward(&self.folder),
            credentials_file,
            &[flag, "--kubeconfig", &kubeconfig],
        )
    }

    /// Reads the secret key from a credentials file.
    pub(super) fn read_secret_key(&self, credentials_file: &str) -> Option<String> {
        let text = std::fs::read_to_string(self.folder.join(credentials_file)).ok()?;
        text.lines()
            .find_map(|line| line.strip_prefix("AWS_SECRET_ACCESS_KEY="))
            .map(str::to_owned)
    }

    /// Lists the access keys that leeward created on the server.
    pub(super) fn created_keys(&self) -> BTreeSet<String> {
        // `it` is the alias under which `mc` knows the server.
        let printed = self
            .minio
            .mc(&["admin", "accesskey", "ls", "it", "--all", "--json"])
            .unwrap();
        let users = printed
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap());
        let keys = users.flat_map(|user| user["svcaccs"].as_array().cloned().unwrap_or_default());

        keys.map(|key| key["accessKey"].as_str().unwrap().to_owned())
            .filter(|key| key.starts_with("leeward"))
            .collect()
    }
}
