//! Extends [`PxcCluster`] with methods that make backups fail and run `diagnose`.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::testbed::operator::{CLUSTER, PodExit};
use crate::testbed::pxc_cluster::PxcCluster;

#[derive(Debug)]
pub(super) struct DiagnoseOutput {
    pub(super) code: i32,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

impl DiagnoseOutput {
    /// Returns the value at a JSON pointer in the report, or null.
    pub(super) fn json(&self, pointer: &str) -> Value {
        let report: Value = serde_json::from_str(&self.stdout)
            .unwrap_or_else(|error| panic!("{error}: {} {}", self.stdout, self.stderr));
        report.pointer(pointer).cloned().unwrap_or_default()
    }
}

impl PxcCluster<'_> {
    /// Returns the running pod of a Backup.
    pub(super) fn backup_pod(&self, backup: &str) -> Value {
        self.operator
            .wait_for_backup_pod(&self.namespace, backup)
            .unwrap()
    }

    /// Gives a Backup's pod this log and makes it fail.
    pub(super) fn fail_backup(&self, backup: &str, log: &str) {
        let pod = self.backup_pod(backup);
        self.operator.set_pod_log(&pod, log).unwrap();
        self.operator.terminate_pod(&pod, PodExit::Failed).unwrap();
    }

    /// Puts a backup pod's container into state `waiting`.
    pub(super) fn set_container_waiting(&self, pod: &Value, reason: &str, message: &str) {
        let name = pod["metadata"]["name"].as_str().unwrap();
        let container = json!({
            "name": "xtrabackup", "image": "x", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": message}},
        });
        let patch =
            json!({"status": {"phase": "Pending", "containerStatuses": [container]}}).to_string();
        let args = [
            "patch",
            "pod",
            name,
            "-n",
            &self.namespace,
            "--subresource=status",
            "--type=merge",
            "-p",
            &patch,
        ];

        self.operator.kubernetes.kubectl(&args).unwrap();
    }

    /// Runs `diagnose` as the cluster's administrator.
    pub(super) fn diagnose(&self, args: &[&str]) -> DiagnoseOutput {
        self.diagnose_as(self.operator.kubernetes.kubeconfig(), args)
    }

    /// Runs `diagnose` with the given kubeconfig.
    pub(super) fn diagnose_as(&self, kubeconfig: &Path, args: &[&str]) -> DiagnoseOutput {
        let kubeconfig = kubeconfig.display().to_string();
        let cluster = format!("{}/{CLUSTER}", self.namespace);
        let base_args = [
            "diagnose",
            "--no-probe",
            "--kubeconfig",
            &kubeconfig,
            "--cluster",
            &cluster,
            "--format",
            "json",
        ];

        // The long timeout keeps a busy machine from failing these tests.
        self.run_leeward(&[&base_args[..], &["--timeout", "60"], args].concat())
    }

    pub(super) fn run_leeward(&self, args: &[&str]) -> DiagnoseOutput {
        let mut command = self.testbed.command(env!("CARGO_BIN_EXE_leeward"));
        let output = command
            .current_dir(self.testbed.folder("diagnose-cluster"))
            .args(args)
            .output()
            .unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();

        DiagnoseOutput {
            code: output.status.code().unwrap(),
            stdout: text(output.stdout),
            stderr: text(output.stderr),
        }
    }

    /// Writes a kubeconfig for a service account and returns its path.
    pub(super) fn service_account_kubeconfig(&self, namespace: &str, name: &str) -> PathBuf {
        let token = self
            .operator
            .kubernetes
            .kubectl(&["create", "token", name, "-n", namespace])
            .unwrap();
        let text = std::fs::read_to_string(self.operator.kubernetes.kubeconfig()).unwrap();
        let mut config: Value = serde_json::from_str(&text).unwrap();
        config["users"][0]["user"] = json!({"token": token.trim()});
        let path = self
            .testbed
            .folder(&format!("account-{}", self.namespace))
            .join("kubeconfig");
        std::fs::write(&path, config.to_string()).unwrap();

        path
    }
}

/// Returns an S3 storage at `HOST:PORT`.
pub(super) fn storage_at(address: &str) -> Value {
    let url = format!("http://{address}");
    json!({
        "type": "s3",
        "s3": {
            "bucket": "backups",
            "region": "us-east-1",
            "credentialsSecret": "keys",
            "endpointUrl": url,
        },
    })
}

/// Replaces the endpoint in a log fixture, because `diagnose` ranks errors about other hosts lower.
pub(super) fn with_endpoint(address: &str, log: &str) -> String {
    log.replace("https://minio.a.example:9000", &format!("http://{address}"))
}

/// Reads the log fixture `CAUSE/NAME.txt`.
pub(super) fn read_log_fixture(cause: &str, name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(format!("tests/fixtures/logs/seen/{cause}/{name}.txt"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
