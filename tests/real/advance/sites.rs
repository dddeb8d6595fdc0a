//! The work of the backup pods on both sites, and of the operator on site `us`.

use serde_json::{Value, json};

use crate::support::stored_backup::BackupFiles;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::operator::{CLUSTER, PodExit, START_TIMEOUT};
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::s3_server::S3Server;
use crate::testbed::wait::wait_until;

/// The bucket of each storage.
pub(super) const BUCKET: &str = "pxc";
/// Each backup has the transactions from 1 to this number.
const LAST_TRANSACTION: u64 = 100;

/// The site with the real operator.
pub(super) struct OperatorSite<'a> {
    pub(super) pxc: PxcCluster<'a>,
}

impl OperatorSite<'_> {
    /// Lets each unfinished Backup and the binlog collector upload to the server that the operator
    /// has configured for them. A Backup fails if its server is stopped.
    pub(super) fn run_pods(&self, servers: [&S3Server; 2]) {
        let PxcCluster {
            operator,
            namespace,
            ..
        } = &self.pxc;

        for backup in self
            .pxc
            .backups()
            .iter()
            .filter(|backup| !is_finished(backup))
        {
            let name = object_name(backup);
            operator.wait_for_backup_pod(namespace, name).unwrap();
            let status = self.pxc.poll_backups(START_TIMEOUT, |backups| {
                let started = backups.iter().find(|other| object_name(other) == name)?;
                started["status"]["destination"]
                    .is_string()
                    .then(|| started["status"].clone())
            });

            if status["s3"].is_null() {
                self.pxc.complete_backup(name);
                continue;
            }

            let server = find_server(&status["s3"], servers);
            if server.is_running() {
                upload_backup(&status, server);
                self.pxc.complete_backup(name);
            } else {
                fail_pods(&self.pxc, name, &connection_error(server));
            }
        }

        let cluster = self.pxc.wait_until_reconciled();
        let spec = &cluster["spec"]["backup"];
        if spec["pitr"]["enabled"] == true {
            let storage = spec["pitr"]["storageName"].as_str().unwrap();
            let server = find_server(&spec["storages"][storage]["s3"], servers);
            let pod = operator.wait_for_collector(namespace).unwrap();
            operator
                .set_pod_log(&pod, "initializing collector")
                .unwrap();
            if server.is_running() {
                self.pxc.upload_binlog(server, storage, "1-150");
            }
        }
    }
}

/// Runs a backup whose pods cannot connect to `server`.
pub(crate) fn fail_backup(pxc: &PxcCluster<'_>, name: &str, server: &S3Server) {
    fail_backup_with_log(pxc, name, &connection_error(server));
}

fn connection_error(server: &S3Server) -> String {
    format!(
        "Could not connect to the endpoint URL: \"{}/{BUCKET}?list-type=2\"",
        server.pod_endpoint()
    )
}

pub(super) fn fail_backup_with_log(pxc: &PxcCluster<'_>, name: &str, log: &str) {
    pxc.create_backup(name, "minio-a");
    fail_pods(pxc, name, log);
}

fn fail_pods(pxc: &PxcCluster<'_>, name: &str, log: &str) {
    let PxcCluster {
        operator,
        namespace,
        ..
    } = pxc;

    // The Job retries once.
    for _ in 0..2 {
        let pod = operator.wait_for_backup_pod(namespace, name).unwrap();
        operator.set_pod_log(&pod, log).unwrap();
        let read_log =
            || (operator.kubernetes).kubectl(&["logs", "-n", namespace, object_name(&pod)]);
        wait_until(START_TIMEOUT, || {
            read_log().and_then(|text| text.contains(log).then_some(()).ok_or(text))
        })
        .unwrap();
        operator.terminate_pod(&pod, PodExit::Failed).unwrap();
    }
    operator.wait_for_backup(namespace, name, "Failed").unwrap();
}

/// The site without an operator.
pub(crate) struct PlainSite<'a> {
    pub(crate) kubernetes: &'a ControlPlane,
    pub(crate) namespace: String,
}

impl PlainSite<'_> {
    pub(crate) fn cluster(&self) -> Value {
        let get = ["pxc", CLUSTER, "-n", &self.namespace];
        self.kubernetes.get(&get).unwrap()
    }

    pub(crate) fn backups(&self) -> Vec<Value> {
        let list = self.kubernetes.get(&["pxc-backup", "-n", &self.namespace]);
        list.unwrap()["items"].as_array().unwrap().clone()
    }

    /// Creates a Backup of the schedule `daily`.
    pub(crate) fn create_backup(&self, name: &str) {
        let schedule = json!({"name": "daily", "storageName": "minio-a"});
        let backup = scheduled_backup(&self.namespace, name, &schedule);
        self.kubernetes.apply(&backup.to_string()).unwrap();
    }

    /// Marks the cluster as reconciled, and ends each unfinished Backup. A Backup fails if its
    /// server is stopped.
    pub(crate) fn run_operator(&self, servers: [&S3Server; 2]) {
        let cluster = self.cluster();
        let generation = &cluster["metadata"]["generation"];
        // Argo CD's health check of this kind reads `ready` and `size`.
        let ready =
            json!({"state": "ready", "ready": 1, "size": 1, "observedGeneration": generation});
        self.set_status("pxc", CLUSTER, &ready);

        for backup in self.backups().iter().filter(|backup| !is_finished(backup)) {
            let name = object_name(backup);
            let storage = backup["spec"]["storageName"].as_str().unwrap();
            let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];
            if s3.is_null() {
                let status = json!({
                    "state": "Succeeded",
                    "completed": backup["metadata"]["creationTimestamp"],
                    "destination": format!("pvc/xb-{name}"),
                });
                self.set_status("pxc-backup", name, &status);
                continue;
            }

            let server = find_server(s3, servers);
            if !server.is_running() {
                // This site has no pods, so the status has the error in place of their logs.
                let status =
                    json!({"state": "Failed", "error": connection_error(server), "s3": s3});
                self.set_status("pxc-backup", name, &status);
                continue;
            }

            let status = json!({
                "state": "Succeeded",
                "completed": backup["metadata"]["creationTimestamp"],
                "destination": format!("s3://{}/{name}-full", s3["bucket"].as_str().unwrap()),
                "s3": s3,
            });

            upload_backup(&status, server);
            self.set_status("pxc-backup", name, &status);
        }
    }

    fn set_status(&self, kind: &str, name: &str, status: &Value) {
        let patch = json!({"status": status}).to_string();
        let flags = ["--subresource=status", "--type=merge", "-p", &patch];
        let args = [&["patch", kind, name, "-n", &self.namespace], &flags[..]].concat();
        self.kubernetes.kubectl(&args).unwrap();
    }
}

/// Returns a Backup with the labels that the operator sets for an entry of `spec.backup.schedule`.
pub(super) fn scheduled_backup(namespace: &str, name: &str, schedule: &Value) -> Value {
    let labels = json!({
        "percona.com/backup-ancestor": format!("1a2b3-{}", schedule["name"].as_str().unwrap()),
        "percona.com/backup-type": "cron",
    });
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": name, "namespace": namespace, "labels": labels},
        "spec": {"pxcCluster": CLUSTER, "storageName": schedule["storageName"]},
    })
}

fn is_finished(backup: &Value) -> bool {
    matches!(
        backup["status"]["state"].as_str(),
        Some("Succeeded" | "Failed")
    )
}

fn find_server<'a>(s3: &Value, servers: [&'a S3Server; 2]) -> &'a S3Server {
    let is_configured = |server: &&S3Server| s3["endpointUrl"] == server.pod_endpoint();
    servers.into_iter().find(is_configured).unwrap()
}

/// Uploads a backup to the location in a Backup's `status`.
fn upload_backup(status: &Value, server: &S3Server) {
    let destination = status["destination"].as_str().unwrap();
    let path = destination
        .strip_prefix(&format!("s3://{BUCKET}/"))
        .unwrap();
    let objects = BackupFiles::new(LAST_TRANSACTION).objects(path);
    server.put_all(BUCKET, &objects).unwrap();
}
