//! Simulates the logs and exit status of backup pods and binlog collectors, which do not really
//! run.
//!
//! The real operator and the real Job controller react to these changes.
//! `kwok` stands in for the kubelet. Its `Logs` and `Exec` objects say how to respond for a pod.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::{CLUSTER, RunningOperator, START_TIMEOUT};
use crate::support::script::write_script;
use crate::testbed::wait::wait_until;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PodExit {
    /// Exit code 0.
    Succeeded,
    /// Exit code 1.
    Failed,
}

impl RunningOperator {
    /// Creates an on-demand Backup.
    pub(crate) fn create_backup(
        &self,
        namespace: &str,
        name: &str,
        storage: &str,
    ) -> Result<(), String> {
        let backup = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"pxcCluster": CLUSTER, "storageName": storage},
        });
        self.kubernetes.apply(&backup.to_string()).map(drop)
    }

    /// Waits until a Backup has this `status.state`, and returns it.
    pub(crate) fn wait_for_backup(
        &self,
        namespace: &str,
        name: &str,
        state: &str,
    ) -> Result<Value, String> {
        let path = format!(
            "/apis/pxc.percona.com/v1/namespaces/{namespace}/perconaxtradbclusterbackups/{name}"
        );
        wait_until(START_TIMEOUT, || {
            let backup = self.kubernetes.read(&path)?;
            if backup["status"]["state"] == state {
                Ok(backup)
            } else {
                Err(backup["status"].to_string())
            }
        })
    }

    /// Waits until a Backup's Job has a running pod, and returns the pod.
    pub(crate) fn wait_for_backup_pod(
        &self,
        namespace: &str,
        backup: &str,
    ) -> Result<Value, String> {
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods?labelSelector=percona.com%2Fbackup-name%3D{backup}"
        );
        wait_until(START_TIMEOUT, || {
            let pods = self.kubernetes.read(&path)?;
            let mut items = pods["items"].as_array().into_iter().flatten();
            items
                .find(|pod| pod["status"]["phase"] == "Running")
                .cloned()
                .ok_or(format!("pods of {backup}: {pods}"))
        })
    }

    /// Waits until the binlog collector has a running pod, and returns the pod.
    pub(crate) fn wait_for_collector(&self, namespace: &str) -> Result<Value, String> {
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods?labelSelector=app.kubernetes.io%2Fcomponent%3Dpitr"
        );
        wait_until(START_TIMEOUT, || {
            let pods = self.kubernetes.read(&path)?;
            let mut items = pods["items"].as_array().into_iter().flatten();
            items
                .find(|pod| pod["status"]["phase"] == "Running")
                .cloned()
                .ok_or(format!("collectors: {pods}"))
        })
    }

    /// Sets the output of `kubectl logs` for a pod.
    pub(crate) fn set_pod_log(&self, pod: &Value, lines: &str) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        let file = self.pod_log_file(pod);
        File::create(&file).map_err(|error| error.to_string())?;
        self.append_pod_log(pod, lines)?;

        let logs = json!({
            "apiVersion": "kwok.x-k8s.io/v1alpha1", "kind": "Logs",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"logs": [{"logsFile": file, "follow": false}]},
        });

        self.kubernetes.apply(&logs.to_string()).map(drop)
    }

    /// Adds lines to a log that [`Self::set_pod_log`] has set.
    pub(crate) fn append_pod_log(&self, pod: &Value, lines: &str) -> Result<(), String> {
        let mut file = File::options()
            .append(true)
            .open(self.pod_log_file(pod))
            .map_err(|error| error.to_string())?;

        for line in lines.lines() {
            // The CRI log format: time, stream, `F` for a full line, text.
            let entry = format!("2026-11-22T00:00:00.000000000Z stdout F {line}\n");
            file.write_all(entry.as_bytes())
                .map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn pod_log_file(&self, pod: &Value) -> PathBuf {
        let (namespace, name) = namespace_and_name(pod);
        self.folder("logs").join(format!("{namespace}-{name}.log"))
    }

    /// Puts a collector pod into `CrashLoopBackOff`, in which `exec` fails.
    pub(crate) fn crash_collector(&self, pod: &Value) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        // An entry without a `local` target makes every `exec` fail.
        let exec = json!({
            "apiVersion": "kwok.x-k8s.io/v1alpha1",
            "kind": "Exec",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"execs": [{"containers": ["pitr"]}]},
        });
        self.kubernetes.apply(&exec.to_string())?;
        let container = json!({
            "name": "pitr",
            "image": pod["spec"]["containers"][0]["image"],
            "imageID": "",
            "ready": false,
            "restartCount": 5,
            "state": {
                "waiting": {
                    "reason": "CrashLoopBackOff",
                    "message": "back-off 5m0s restarting failed container=pitr",
                },
            },
            "lastState": {"terminated": {"exitCode": 1, "reason": "Error"}},
        });
        self.set_container_status(pod, &container)
    }

    /// Ends the crash loop of a collector. `pod` has its state from before the crash.
    pub(crate) fn restart_collector(&self, pod: &Value) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        self.kubernetes
            .kubectl(&["delete", "execs.kwok.x-k8s.io", &name, "-n", &namespace])?;

        let mut container = pod["status"]["containerStatuses"][0].clone();
        container["restartCount"] = 6.into();
        self.set_container_status(pod, &container)
    }

    fn set_container_status(&self, pod: &Value, container: &Value) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        let patch = json!({"status": {"containerStatuses": [container]}}).to_string();
        let args = [
            "patch",
            "pod",
            &name,
            "-n",
            &namespace,
            "--subresource=status",
            "--type=merge",
            "-p",
            &patch,
        ];

        self.kubernetes.kubectl(&args).map(drop)
    }

    /// Makes a collector pod report a gap in the binlogs.
    pub(crate) fn report_binlog_gap(&self, pod: &Value) -> Result<(), String> {
        let (namespace, _) = namespace_and_name(pod);
        // The operator reads the collector's gap file with `cat`. This `cat` prints a GTID range
        // for it.
        let programs = self.folder(&format!("gap-{namespace}"));
        let program = programs.join("cat");
        let text =
            "case $1 in *gap*) echo 00000000-0000-0000-0000-000000000000:1-9 ;; *) exit 1 ;; esac";
        write_script(&program, text);
        self.set_collector_programs(pod, &programs)
    }

    /// Makes an `exec` in a collector pod find its programs in this folder.
    pub(crate) fn set_collector_programs(
        &self,
        pod: &Value,
        programs: &Path,
    ) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        let local = json!({"envs": [{"name": "PATH", "value": programs}]});
        let exec = json!({
            "apiVersion": "kwok.x-k8s.io/v1alpha1",
            "kind": "Exec",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"execs": [{"containers": ["pitr"], "local": local}]},
        });

        self.kubernetes.apply(&exec.to_string()).map(drop)
    }

    /// Marks a pod and its containers as terminated.
    pub(crate) fn terminate_pod(&self, pod: &Value, exit: PodExit) -> Result<(), String> {
        self.terminate_pod_with_message(pod, exit, "")
    }

    /// Like [`Self::terminate_pod`], with a termination message.
    pub(crate) fn terminate_pod_with_message(
        &self,
        pod: &Value,
        exit: PodExit,
        message: &str,
    ) -> Result<(), String> {
        let (namespace, name) = namespace_and_name(pod);
        let (phase, code, reason) = match exit {
            PodExit::Succeeded => ("Succeeded", 0, "Completed"),
            PodExit::Failed => ("Failed", 1, "Error"),
        };
        let terminated_status = |container: &Value| {
            json!({
                "name": container["name"],
                "image": container["image"],
                "imageID": "",
                "ready": false,
                "restartCount": 0,
                "state": {"terminated": {"exitCode": code, "reason": reason, "message": message}},
            })
        };

        let containers: Vec<Value> = pod["spec"]["containers"]
            .as_array()
            .into_iter()
            .flatten()
            .map(terminated_status)
            .collect();
        let patch =
            json!({"status": {"phase": phase, "containerStatuses": containers}}).to_string();
        let args = [
            "patch",
            "pod",
            &name,
            "-n",
            &namespace,
            "--subresource=status",
            "--type=merge",
            "-p",
            &patch,
        ];

        self.kubernetes.kubectl(&args).map(drop)
    }
}

fn namespace_and_name(object: &Value) -> (String, String) {
    let field_text = |field: &str| {
        object["metadata"][field]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    };
    (field_text("namespace"), field_text("name"))
}
