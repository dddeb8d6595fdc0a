//! A `PerconaXtraDBCluster` for one test, managed by the real operator. Its methods panic on errors
//! and timeouts.

use std::sync::RwLockWriteGuard;
use std::time::Duration;

use leeward_core::model::yaml;
use serde_json::{Value, json};

use crate::support::json::merge_patch;
use crate::support::stored_backup;
use crate::testbed::operator::{
    CLUSTER, PodExit, RunningOperator, START_TIMEOUT, SharedAccess, cluster_manifest,
};
use crate::testbed::process::{run_checked, search_path};
use crate::testbed::s3_server::S3Server;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program};

/// How long to wait for a run of a schedule that fires every minute.
pub(crate) const SCHEDULE_TIMEOUT: Duration = Duration::from_mins(3);

/// A cluster in its own namespace. Dropping it deletes the cluster.
pub(crate) struct PxcCluster<'a> {
    pub(crate) testbed: &'a Testbed,
    pub(crate) operator: &'a RunningOperator,
    pub(crate) namespace: String,
    pub(crate) manifest: Value,
    /// Keeps other tests from restarting the API server. `None` after [`Self::lock_exclusively`].
    access: Option<SharedAccess<'a>>,
}

impl<'a> PxcCluster<'a> {
    /// Creates a namespace with the Secrets `keys` and `other-keys`, and prepares the manifest
    /// without applying it.
    pub(crate) fn new(testbed: &'a Testbed, spec_patch: &Value) -> Self {
        let operator = testbed.operator();
        let (access, namespace) = operator.create_namespace().unwrap();
        for name in ["keys", "other-keys"] {
            let secret = ["create", "secret", "generic", name, "-n", &namespace];
            let keys = [
                "--from-literal=AWS_ACCESS_KEY_ID=a",
                "--from-literal=AWS_SECRET_ACCESS_KEY=b",
            ];
            operator
                .kubernetes
                .kubectl(&[&secret[..], &keys].concat())
                .unwrap();
        }

        let mut manifest = yaml::parse_documents(&cluster_manifest(&namespace))
            .unwrap()
            .remove(0);
        merge_patch(&mut manifest["spec"], spec_patch);
        Self {
            testbed,
            operator,
            namespace,
            manifest,
            access: Some(access),
        }
    }

    /// Creates a one-node cluster with `backup_patch` merged into `spec.backup`, and waits until it
    /// is ready.
    pub(crate) fn create_ready(testbed: &'a Testbed, backup_patch: &Value) -> Self {
        let single_node = json!({"size": 1});
        let pxc = Self::new(
            testbed,
            &json!({
                "pxc": single_node,
                "haproxy": single_node,
                "unsafeFlags": {"pxcSize": true, "proxySize": true},
                "backup": backup_patch,
            }),
        );
        pxc.operator
            .kubernetes
            .apply(&pxc.manifest.to_string())
            .unwrap();
        pxc.operator
            .wait_for_cluster(&pxc.namespace, "ready")
            .unwrap();

        pxc
    }

    /// Waits until no other test uses the operator, and blocks new ones while the guard is held.
    pub(crate) fn lock_exclusively(&mut self) -> RwLockWriteGuard<'a, ()> {
        // Release our own shared lock first, or the exclusive one would wait for it forever.
        self.access = None;
        self.operator.lock_exclusively()
    }

    /// Merges a patch into `spec.backup` of the live cluster.
    pub(crate) fn patch_backup_spec(&self, backup_patch: &Value) {
        let patch = json!({"spec": {"backup": backup_patch}}).to_string();
        let args = [
            "patch",
            "pxc",
            CLUSTER,
            "-n",
            &self.namespace,
            "--type=merge",
            "-p",
            &patch,
        ];

        self.operator.kubernetes.kubectl(&args).unwrap();
    }

    /// Waits until the cluster has this `status.state`, and returns it.
    pub(crate) fn wait_for_state(&self, state: &str) -> Value {
        self.operator
            .wait_for_cluster(&self.namespace, state)
            .unwrap()
    }

    /// Waits until the cluster is ready and the operator has observed its latest generation.
    /// Returns the cluster.
    pub(crate) fn wait_until_reconciled(&self) -> Value {
        let result = wait_until(START_TIMEOUT, || {
            let live = self.operator.wait_for_cluster(&self.namespace, "ready")?;
            let is_observed =
                live["status"]["observedGeneration"] == live["metadata"]["generation"];
            if is_observed {
                Ok(live)
            } else {
                Err(live["status"].to_string())
            }
        });

        result.unwrap()
    }

    pub(crate) fn wait_until_deployment_deleted(&self, name: &str) {
        let result = wait_until(START_TIMEOUT, || {
            let deployments = self.list("/apis/apps/v1", "deployments")?;
            if deployments
                .iter()
                .any(|deployment| deployment["metadata"]["name"] == name)
            {
                Err(format!("`{name}` is there"))
            } else {
                Ok(())
            }
        });

        result.unwrap();
    }

    /// Lists the namespace's objects of one resource. `group` is an API path such as
    /// `/apis/apps/v1`.
    pub(crate) fn list(&self, group: &str, plural: &str) -> Result<Vec<Value>, String> {
        let list = self
            .operator
            .kubernetes
            .read(&format!("{group}/namespaces/{}/{plural}", self.namespace))?;
        list["items"]
            .as_array()
            .cloned()
            .ok_or(format!("no list: {list}"))
    }

    pub(crate) fn backups(&self) -> Vec<Value> {
        self.list("/apis/pxc.percona.com/v1", "perconaxtradbclusterbackups")
            .unwrap()
    }

    /// Polls the list of Backups until `find` returns a value.
    pub(crate) fn poll_backups<T>(
        &self,
        timeout: Duration,
        find: impl Fn(&[Value]) -> Option<T>,
    ) -> T {
        let found = wait_until(timeout, || {
            let backups = self.backups();
            find(&backups).ok_or_else(|| format!("Backups: {}", json!(backups)))
        });
        found
            .map_err(|error| {
                format!(
                    "{error}\n--- the operator's log ---\n{}",
                    self.operator.log_tail()
                )
            })
            .unwrap()
    }

    /// Waits until a schedule has created a Backup on `storage`, and returns it.
    pub(crate) fn wait_for_scheduled_backup(&self, schedule: &str, storage: &str) -> Value {
        self.poll_backups(SCHEDULE_TIMEOUT, |backups| {
            let is_wanted = |backup: &&Value| {
                is_from_schedule(backup, schedule) && backup["spec"]["storageName"] == storage
            };
            backups.iter().find(is_wanted).cloned()
        })
    }

    /// Ends a Backup's pod successfully, and returns the Backup once it has succeeded. Nothing is
    /// uploaded.
    pub(crate) fn complete_backup(&self, name: &str) -> Value {
        let pod = self
            .operator
            .wait_for_backup_pod(&self.namespace, name)
            .unwrap();
        self.operator
            .terminate_pod(&pod, PodExit::Succeeded)
            .unwrap();
        self.operator
            .wait_for_backup(&self.namespace, name, "Succeeded")
            .unwrap()
    }

    /// Uploads a binlog with the transactions `numbers`, such as `1-150`, to the storage that the
    /// live cluster has as `storage_name`. It spans the life of the cluster.
    pub(crate) fn upload_binlog(&self, server: &S3Server, storage_name: &str, numbers: &str) {
        let cluster = self.wait_until_reconciled();
        let s3 = &cluster["spec"]["backup"]["storages"][storage_name]["s3"];
        let (bucket, folder) = s3["bucket"].as_str().unwrap().split_once('/').unwrap();
        let start = cluster["metadata"]["creationTimestamp"].as_str().unwrap();

        #[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
        let now = jiff::Timestamp::now();
        let objects = stored_backup::binlog_until(folder, start, now, numbers);
        server.put_all(bucket, &objects).unwrap();
    }

    /// Creates an on-demand Backup.
    pub(crate) fn create_backup(&self, name: &str, storage: &str) {
        self.operator
            .create_backup(&self.namespace, name, storage)
            .unwrap();
    }

    /// Deletes a Backup, and does not wait until it is gone.
    pub(crate) fn delete_backup(&self, backup: &str) {
        let args = [
            "delete",
            "pxc-backup",
            backup,
            "-n",
            &self.namespace,
            "--wait=false",
        ];
        self.operator.kubernetes.kubectl(&args).unwrap();
    }

    /// Returns the text that identifies this namespace in the operator's JSON log.
    pub(crate) fn log_marker(&self) -> String {
        format!("\"namespace\":\"{}\"", self.namespace)
    }

    /// Runs a shell command in which `kubectl` reaches this cluster.
    pub(crate) fn run_shell(&self, command: &str) {
        let kubectl = program::path("kubectl").unwrap();
        let path = format!("{}:{}", kubectl.parent().unwrap().display(), search_path());
        let mut shell = self.testbed.command("sh");
        shell
            .args(["-c", command])
            .env("PATH", path)
            .env("KUBECONFIG", self.operator.kubernetes.kubeconfig());
        run_checked(&mut shell);
    }

    /// Waits until the operator has logged a line that contains all `parts`.
    pub(crate) fn wait_for_log(&self, parts: &[&str]) {
        let mut offset = 0;
        let logged = wait_until(SCHEDULE_TIMEOUT, || {
            let lines = self.operator.read_log_from(&mut offset)?;
            let is_logged = lines
                .lines()
                .any(|line| parts.iter().all(|part| line.contains(part)));
            if is_logged {
                Ok(())
            } else {
                Err(format!("{parts:?} is not in\n{}", self.operator.log_tail()))
            }
        });

        logged.unwrap();
    }
}

impl Drop for PxcCluster<'_> {
    fn drop(&mut self) {
        // The operator reconciles one cluster at a time, so leftover clusters would slow down other
        // tests.
        let _ignored = self.operator.kubernetes.kubectl(&[
            "delete",
            "pxc",
            CLUSTER,
            "-n",
            &self.namespace,
            "--wait=false",
        ]);
    }
}

/// Returns whether `schedule` created the Backup. The label is a five-character hash, a dash and
/// the schedule's name.
pub(crate) fn is_from_schedule(backup: &Value, schedule: &str) -> bool {
    let ancestor = backup["metadata"]["labels"]["percona.com/backup-ancestor"].as_str();
    ancestor.and_then(|ancestor| ancestor.get(6..)) == Some(schedule)
}

pub(crate) fn object_name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}
