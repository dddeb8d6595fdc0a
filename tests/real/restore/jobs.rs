//! Carries out a `PerconaXtraDBClusterRestore`, and returns the restored rows.
//!
//! [`RestoreEnv::restore_in_place`] lets the real operator drive the restore, which replaces the
//! cluster's data. [`RestoreEnv::restore_elsewhere`] runs the same two Jobs for a second server, so
//! that a test can try several restores.

use std::path::Path;

use jiff::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::container::{PitrContainer, Variables};
use super::environment::RestoreEnv;
use super::kubelet::label;
use super::mysql::{MysqlServer, unique_address};
use super::workload::Rows;
use super::xbcloud;
use crate::support::restore::restore_findings;
use crate::testbed::operator::{CLUSTER, PodExit};
use crate::testbed::process::{clean_command, run_checked};
use crate::testbed::pxc_cluster::object_name;

/// The label of the pods of a restore. Its value starts with the kind of the Job.
const JOB_LABEL: &str = "percona.com/restore-job-name";

impl RestoreEnv<'_> {
    /// Returns a Restore of a Backup, without point-in-time recovery.
    pub(super) fn manifest_for(&self, backup: &str) -> Value {
        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterRestore",
            "metadata": {"name": backup, "namespace": self.incident.pxc.namespace},
            "spec": {"pxcCluster": CLUSTER, "backupName": backup},
        })
    }

    /// Applies a Restore, runs the pods that the operator creates for it, and waits until it has
    /// succeeded. This stops the writer.
    pub(super) fn restore_in_place(&mut self, manifest: &Value) -> Rows {
        self.writer = None;
        // Flux reconciles only on request here, so it does not reset the sizes.
        let mut warnings = restore_findings(&self.incident.preview_restore(manifest).1, "warn");
        warnings.retain(|warning| !warning.starts_with("restore-interrupted"));
        assert_eq!(warnings, [""; 0]);

        let kubernetes = &self.incident.pxc.operator.kubernetes;
        kubernetes.apply(&manifest.to_string()).unwrap();
        let path = format!(
            "/apis/pxc.percona.com/v1/namespaces/{}/perconaxtradbclusterrestores/{}",
            self.incident.pxc.namespace,
            object_name(manifest)
        );

        self.run_pods_until(|env| {
            for pod in env.running_pods() {
                if let Some(job) = label(&pod, JOB_LABEL) {
                    env.run_restore_pod(&pod, job);
                }
            }

            let status = &kubernetes.read(&path)?["status"];
            assert_ne!(status["state"], "Failed", "{status}");
            if status["state"] == "Succeeded" {
                Ok(())
            } else {
                Err(format!("the Restore: {status}"))
            }
        });

        let rows = Rows::read(self.database()).unwrap();
        self.print_result(manifest, &rows);
        rows
    }

    /// Restores to a second server. The API server has to accept the manifest.
    ///
    /// Unlike the operator, this also recovers from a Backup that has `PITRReady=False`.
    pub(super) fn restore_elsewhere(&self, manifest: &Value) -> Result<Rows, String> {
        let dry_run = ["create", "--dry-run=server", "--validate=strict", "-f", "-"];
        let kubernetes = &self.incident.pxc.operator.kubernetes;
        kubernetes
            .kubectl_with_input(&dry_run, &manifest.to_string())
            .unwrap();

        // The default name starts with a dot, and MySQL finds no tablespaces in a hidden folder.
        let data_dir = TempDir::with_prefix_in("restored-", self.sandbox.path()).unwrap();
        let spec = &manifest["spec"];
        let source = self.backup_source(spec);
        match source["destination"].as_str().unwrap().strip_prefix("pvc/") {
            Some(claim) => {
                let mut copy = clean_command(&self.sandbox, "cp");
                run_checked(copy.arg("-aT").arg(self.volume(claim)).arg(data_dir.path()));
            }
            None => self.download_backup(&self.job_variables(spec), data_dir.path())?,
        }

        let address = unique_address();
        let server = MysqlServer::start(&self.sandbox, "restored", data_dir.path(), &address)?;
        if !spec["pitr"].is_null() {
            self.recover(&server, self.job_variables(spec))?;
        }
        Rows::read(&server)
    }

    fn run_restore_pod(&mut self, pod: &Value, job: &str) {
        if job.starts_with("restore-job-") {
            self.database = None;
            std::fs::remove_dir_all(self.data_dir()).unwrap();
            self.download_backup(&self.pod_variables(pod), &self.data_dir())
                .unwrap();
            self.start_database();
        } else if job.starts_with("pitr-job-") {
            self.recover(self.database(), self.pod_variables(pod))
                .unwrap();
        } else {
            // This Job resets the passwords of the system users, which no test changes.
            assert!(job.starts_with("prepare-job-"), "unknown Job `{job}`");
        }

        let operator = self.incident.pxc.operator;
        operator.terminate_pod(pod, PodExit::Succeeded).unwrap();
    }

    /// Downloads a backup as the operator's `recovery-cloud.sh` does.
    pub(super) fn download_backup(
        &self,
        variables: &Variables,
        data_dir: &Path,
    ) -> Result<(), String> {
        let storage = self.storage_at(&variables["ENDPOINT"]);
        let destination = &variables["S3_BUCKET_URL"];
        let key = ["ACCESS_KEY_ID", "SECRET_ACCESS_KEY"].map(|name| variables[name].as_str());
        for source in [&format!("{destination}.sst_info"), destination] {
            xbcloud::get(&self.sandbox, storage, key, source, data_dir)?;
        }
        Ok(())
    }

    /// Runs the real recoverer.
    pub(super) fn recover(&self, server: &MysqlServer, variables: Variables) -> Result<(), String> {
        let container = PitrContainer::new(&self.sandbox, &server.address, variables);
        container.recover(&self.sandbox)
    }

    /// Returns the location of the backup that a Restore names or describes.
    fn backup_source(&self, spec: &Value) -> Value {
        match spec["backupName"].as_str() {
            Some(name) => self.backup_status(name),
            None => spec["backupSource"].clone(),
        }
    }

    /// Returns the environment that the operator's `s3Envs` gives the Jobs of a Restore.
    fn job_variables(&self, spec: &Value) -> Variables {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let key = |s3: &Value, name: &str| {
            self.read_secret(&text(&s3["credentialsSecret"]), name)
                .unwrap()
        };

        let backup = self.backup_source(spec);
        let s3 = &backup["s3"];
        let destination = text(&backup["destination"]).replacen("s3://", "", 1);
        let mut variables = vec![
            ("STORAGE_TYPE", "s3".to_owned()),
            ("S3_BUCKET_URL", destination),
            ("ENDPOINT", text(&s3["endpointUrl"])),
            ("DEFAULT_REGION", text(&s3["region"])),
            ("ACCESS_KEY_ID", key(s3, "AWS_ACCESS_KEY_ID")),
            ("SECRET_ACCESS_KEY", key(s3, "AWS_SECRET_ACCESS_KEY")),
        ];

        let pitr = &spec["pitr"];
        if !pitr.is_null() {
            let s3 = &self.binlog_storage(&pitr["backupSource"]);
            variables.extend([
                ("PXC_SERVICE", format!("{CLUSTER}-pxc")),
                ("PXC_USER", "xtrabackup".to_owned()),
                ("PXC_PASS", self.database_password()),
                ("PITR_RECOVERY_TYPE", text(&pitr["type"])),
                ("PITR_DATE", text(&pitr["date"])),
                ("PITR_GTID", text(&pitr["gtid"])),
                ("BINLOG_S3_BUCKET_URL", text(&s3["bucket"])),
                ("BINLOG_S3_ENDPOINT", text(&s3["endpointUrl"])),
                ("BINLOG_S3_REGION", text(&s3["region"])),
                ("BINLOG_ACCESS_KEY_ID", key(s3, "AWS_ACCESS_KEY_ID")),
                ("BINLOG_SECRET_ACCESS_KEY", key(s3, "AWS_SECRET_ACCESS_KEY")),
            ]);
        }

        variables
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }

    /// Returns the `s3` settings that `pitr.backupSource` has or names.
    fn binlog_storage(&self, source: &Value) -> Value {
        if source["s3"].is_object() {
            return source["s3"].clone();
        }
        let cluster = self.incident.pxc.wait_for_state("ready");
        let name = source["storageName"].as_str().unwrap();
        cluster["spec"]["backup"]["storages"][name]["s3"].clone()
    }
}

/// Returns `manifest` with a recovery to the newest binlog on `storage`.
pub(super) fn with_binlogs(mut manifest: Value, storage: &str) -> Value {
    manifest["spec"]["pitr"] = json!({"type": "latest", "backupSource": {"storageName": storage}});
    manifest
}

/// Returns `manifest` with a recovery that stops at `time`.
pub(super) fn stopping_at(manifest: &Value, time: Timestamp) -> Value {
    let mut manifest = manifest.clone();
    let pitr = &mut manifest["spec"]["pitr"];
    assert!(pitr.is_object(), "the Restore has no `pitr`");
    pitr["type"] = json!("date");
    pitr["date"] = json!(time.strftime("%Y-%m-%d %H:%M:%S").to_string());
    manifest
}
