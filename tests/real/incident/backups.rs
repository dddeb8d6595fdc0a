//! Simulates the backups of an incident (uploads, pod logs, exit codes), and runs `diagnose` and
//! `verify` on them.
//!
//! A is the original storage, and B is the one that the backups move to.

use std::process::Stdio;

use serde_json::{Value, json};

use super::environment::{BUCKET, IncidentEnv};
use crate::support::exit_code::SUCCESS;
use crate::support::stored_backup::BackupFiles;
use crate::testbed::operator::{CLUSTER, PodExit, START_TIMEOUT};
use crate::testbed::s3_server::S3Server;
use crate::testbed::wait::wait_until;

/// The number of objects of a simulated backup.
pub(super) const OBJECTS_PER_BACKUP: usize = 22;
/// Each simulated backup has the transactions from 1 to this number.
const LAST_TRANSACTION: u64 = 100;

impl IncidentEnv<'_> {
    /// Simulates a successful backup on A and returns its name.
    pub(super) fn simulate_good_backup(&self, name: &str) -> String {
        self.pxc.create_backup(name, "minio-a");
        self.upload_backup(&self.storage_a, name);
        self.pxc.complete_backup(name);
        name.to_owned()
    }

    /// Simulates a backup whose pods both fail because A is unreachable.
    pub(super) fn simulate_failed_backup(&self, name: &str) {
        let operator = self.pxc.operator;
        let namespace = &self.pxc.namespace;
        self.pxc.create_backup(name, "minio-a");
        let endpoint = self.storage_a.endpoint();
        let lines = format!(
            "+ aws s3 ls s3://{BUCKET}/\nCould not connect to the endpoint URL: \"{endpoint}/{BUCKET}?list-type=2\"\n\
             xbcloud: Probe failed. Please check your credentials and endpoint settings.\n"
        );

        // The Job retries once, so two pods must fail.
        for _ in 0..2 {
            let pod = operator.wait_for_backup_pod(namespace, name).unwrap();
            operator.set_pod_log(&pod, &lines).unwrap();
            let log = wait_until(START_TIMEOUT, || {
                let log = operator.kubernetes.kubectl(&[
                    "logs",
                    "-n",
                    namespace,
                    pod["metadata"]["name"].as_str().unwrap(),
                ])?;

                if log.contains("Probe failed") {
                    Ok(())
                } else {
                    Err(log)
                }
            });

            log.unwrap();
            operator.terminate_pod(&pod, PodExit::Failed).unwrap();
        }

        operator.wait_for_backup(namespace, name, "Failed").unwrap();
    }

    /// Runs `diagnose`, and saves the report for [`Self::open_pull_request`].
    pub(super) fn diagnose(&self) -> Value {
        let report = self.run_json(
            &[
                "diagnose",
                "--cluster",
                &self.cluster_id(),
                "--read-secrets",
            ],
            SUCCESS,
        );

        std::fs::write(self.temp_file("diagnosis.json"), report.to_string()).unwrap();
        report
    }

    /// Runs [`Self::verify_with_backup`] for B.
    pub(super) fn verify_new_storage(&self) -> (Value, String) {
        self.verify_with_backup(&self.storage_b, &[])
    }

    /// Runs `verify --test-backup` and simulates that backup on `storage`. Returns the verdict and
    /// the Backup's name.
    ///
    /// The verdict is also saved at [`Self::verdict_path`], for the next stage.
    pub(super) fn verify_with_backup(
        &self,
        storage: &S3Server,
        extra_args: &[&str],
    ) -> (Value, String) {
        let verdict_path = self.verdict_path();
        let restores = self.temp_file("restores.yaml").display().to_string();
        let args = [
            "verify",
            "--test-backup",
            "--secrets",
            "values",
            "--wait-timeout",
            "240",
            "--format",
            "json",
            "--verdict-out",
            &verdict_path,
            "--restore-manifest",
            &restores,
        ];

        let earlier_backups = self.pxc.backups();
        let verify = self
            .leeward(&[&args[..], extra_args].concat())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();

        // `verify` creates a Backup named `leeward-…` and waits for it. Do the work of its pod.
        let name = self.pxc.poll_backups(START_TIMEOUT, |backups| {
            let is_new = |backup: &&Value| {
                !earlier_backups
                    .iter()
                    .any(|known| known["metadata"]["name"] == backup["metadata"]["name"])
            };
            let mut names = backups
                .iter()
                .filter(is_new)
                .filter_map(|backup| backup["metadata"]["name"].as_str());

            names
                .find(|name| name.starts_with("leeward-"))
                .map(str::to_owned)
        });

        let destination = self.upload_backup(storage, &name);
        self.pxc.complete_backup(&name);

        let output = verify.wait_with_output().unwrap();
        let printed = format!(
            "{}{}",
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );

        assert_eq!(output.status.code(), Some(0), "{printed}");
        // "sesame" is part of the secret key.
        assert!(!printed.contains("sesame"), "{printed}");
        assert!(
            std::fs::read_to_string(restores).unwrap().contains(&name),
            "the Restore names the new backup"
        );
        assert!(printed.contains(&destination), "{printed}");

        (serde_json::from_slice(&output.stdout).unwrap(), name)
    }

    pub(super) fn verdict_path(&self) -> String {
        self.temp_file("verdict.json").display().to_string()
    }

    /// Checks that a Backup's pod is configured for `storage`, uploads its objects there, and
    /// returns the destination.
    pub(super) fn upload_backup(&self, storage: &S3Server, name: &str) -> String {
        let operator = self.pxc.operator;
        let namespace = &self.pxc.namespace;
        let pod = operator.wait_for_backup_pod(namespace, name).unwrap();
        self.assert_pod_uses(storage, &pod);

        let destination = wait_until(START_TIMEOUT, || {
            let backup = operator
                .wait_for_backup(namespace, name, "Running")
                .or_else(|_| operator.wait_for_backup(namespace, name, "Starting"))?;
            backup["status"]["destination"]
                .as_str()
                .map(str::to_owned)
                .ok_or(backup["status"].to_string())
        });

        let destination = destination.unwrap();
        let path = destination
            .strip_prefix(&format!("s3://{BUCKET}/"))
            .unwrap();
        assert!(path.contains(&format!("{CLUSTER}-")), "{destination}");

        let objects = BackupFiles::new(LAST_TRANSACTION).objects(path);
        storage.put_all(BUCKET, &objects).unwrap();
        assert_eq!(
            storage.objects(BUCKET, path).unwrap().len(),
            OBJECTS_PER_BACKUP
        );

        destination
    }

    /// Asserts that a backup pod has the endpoint and the Secret of `storage`.
    fn assert_pod_uses(&self, storage: &S3Server, pod: &Value) {
        let variables = pod["spec"]["containers"][0]["env"].as_array().unwrap();
        let env_value = |name: &str| {
            let found = variables.iter().find(|variable| variable["name"] == name);
            found
                .and_then(|variable| variable["value"].as_str())
                .unwrap_or_default()
                .to_owned()
        };

        assert_eq!(
            env_value("ENDPOINT"),
            storage.endpoint(),
            "the Job goes where the test uploads"
        );

        let expected_secret = if env_value("ENDPOINT") == self.storage_b.endpoint() {
            "minio-b-keys"
        } else {
            "minio-a-keys"
        };
        for name in ["ACCESS_KEY_ID", "SECRET_ACCESS_KEY"] {
            let variable = variables
                .iter()
                .find(|variable| variable["name"] == name)
                .unwrap();
            assert_eq!(
                variable["valueFrom"]["secretKeyRef"]["name"],
                json!(expected_secret),
                "{name}"
            );
        }
    }
}
