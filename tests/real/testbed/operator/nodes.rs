//! Simulates three nodes with `kwok`, and runs the real scheduler for them.
//!
//! `kwok` marks pods as ready, binds volume claims and serves pod logs from files. A Job's pod runs
//! until a test ends it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::json;

use super::{START_TIMEOUT, require_assets};
use crate::support::script::write_script;
use crate::testbed::http_client::check_health;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::{ServerProcess, program_command};
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

/// The stages (`kwok`'s rules for status changes) to install, as paths in its source.
const STAGES: [&str; 5] = [
    "node/fast",
    "node/heartbeat-with-lease",
    "pod/fast/pod-ready.yaml",
    "pod/fast/pod-delete.yaml",
    "volume/fast",
];

/// Selects the Secrets that a pod's environment refers to.
const SECRET_NAMES_QUERY: &str = ".spec.containers[].env[]?.valueFrom.secretKeyRef.name";
/// A pod that refers to this Secret never starts.
pub(crate) const MISSING_SECRET: &str = "missing-keys";

const NODE_COUNT: usize = 3;

pub(super) struct SimulatedNodes {
    kwok: ServerProcess,
    scheduler: ServerProcess,
}

impl SimulatedNodes {
    pub(super) fn start(sandbox: &Arc<Sandbox>, kubernetes: &ControlPlane) -> Result<Self, String> {
        let manifests = require_assets("kwok")?.join("kustomize");
        kubernetes.install_crds(&[&manifests.join("crd/bases")])?;
        for stage in STAGES {
            let path = manifests.join("stage").join(stage);
            let mut manifest = if path.is_dir() {
                kustomize_build(kubernetes, &path)?
            } else {
                read_file(&path)?
            };
            if stage.ends_with("pod-ready.yaml") {
                manifest = exclude_missing_secret(&manifest);
            }
            kubernetes.apply(&manifest)?;
        }

        // The operator reads the database's log before it reports a cluster as ready.
        // The binlog collector logs its line after it has reached its storage.
        let database_log = write_log(sandbox, "database.log", "{}");
        let collector_log = write_log(sandbox, "collector.log", "initializing collector");
        kubernetes.apply(&default_logs(&database_log, &collector_log).to_string())?;
        kubernetes.apply(&missing_secret_stage().to_string())?;
        kubernetes.apply(&collector_exec(&write_collector_scripts(sandbox)).to_string())?;

        let default = "storageclass.kubernetes.io/is-default-class=true";
        kubernetes.kubectl(&["annotate", "storageclass", "kwok-volume", default])?;

        let scheduler = start_scheduler(sandbox, kubernetes)?;
        let kwok = start_kwok(sandbox, kubernetes)?;
        for number in 0..NODE_COUNT {
            kubernetes.kubectl_with_input(&["create", "-f", "-"], &node(number).to_string())?;
        }

        wait_until(START_TIMEOUT, || {
            let nodes = kubernetes.read("/api/v1/nodes")?;
            let ready = nodes["items"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|node| is_ready(node));

            if ready.count() == NODE_COUNT {
                Ok(())
            } else {
                Err(format!("the nodes: {nodes}"))
            }
        })?;

        Ok(Self { kwok, scheduler })
    }

    /// Returns the name and the memory in MiB of each process.
    pub(super) fn memory_usage(&self) -> [(&'static str, u64); 2] {
        [self.kwok.memory_usage(), self.scheduler.memory_usage()]
    }
}

fn is_ready(node: &serde_json::Value) -> bool {
    let mut conditions = node["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions.any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}

/// Writes a container log with one line, in the CRI format, and returns its path.
fn write_log(sandbox: &Sandbox, name: &str, line: &str) -> PathBuf {
    let path = sandbox.path().join(name);
    std::fs::write(
        &path,
        format!("2026-11-22T00:00:00.000000000Z stdout F {line}\n"),
    )
    .unwrap();
    path
}

fn kustomize_build(kubernetes: &ControlPlane, folder: &Path) -> Result<String, String> {
    let folder = folder.display().to_string();
    kubernetes.kubectl(&[
        "kustomize",
        "--load-restrictor=LoadRestrictionsNone",
        &folder,
    ])
}

fn read_file(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

/// Returns the `kwok` object that sets the log files of binlog collectors and of all other
/// containers.
fn default_logs(default: &Path, collector: &Path) -> serde_json::Value {
    let collector = json!({"containers": ["pitr"], "logsFile": collector, "follow": false});
    json!({
        "apiVersion": "kwok.x-k8s.io/v1alpha1", "kind": "ClusterLogs", "metadata": {"name": "all"},
        "spec": {"logs": [collector, {"logsFile": default, "follow": false}]},
    })
}

/// Makes the `pod-ready` stage skip pods that refer to [`MISSING_SECRET`]. Unlike a kubelet, `kwok`
/// reads no Secrets.
fn exclude_missing_secret(stage: &str) -> String {
    let condition = format!(
        "    - key: '{SECRET_NAMES_QUERY}'\n      operator: NotIn\n      values: [{MISSING_SECRET}]\n"
    );
    stage.replacen(
        "    matchExpressions:\n",
        &format!("    matchExpressions:\n{condition}"),
        1,
    )
}

/// Returns a stage that reports `CreateContainerConfigError` for pods that refer to
/// [`MISSING_SECRET`].
fn missing_secret_stage() -> serde_json::Value {
    let waiting = format!(
        "waiting: {{reason: CreateContainerConfigError, message: 'secret \"{MISSING_SECRET}\" not found'}}"
    );
    // The status is a Go template. In `format!`, `{{{{ .name }}}}` gives its `{{ .name }}`.
    let container = format!(
        "{{name: {{{{ .name }}}}, image: {{{{ .image }}}}, ready: false, restartCount: 0, state: {{{waiting}}}}}"
    );
    let statuses = format!("{{{{ range .spec.containers }}}}\n- {container}\n{{{{ end }}}}");
    let expressions = json!([
        {"key": SECRET_NAMES_QUERY, "operator": "In", "values": [MISSING_SECRET]},
        {"key": ".spec.nodeName", "operator": "Exists"},
        {"key": ".status.containerStatuses", "operator": "DoesNotExist"},
    ]);

    json!({
        "apiVersion": "kwok.x-k8s.io/v1alpha1",
        "kind": "Stage",
        "metadata": {"name": "pod-without-secret"},
        "spec": {
            "resourceRef": {"apiGroup": "v1", "kind": "Pod"},
            "selector": {"matchExpressions": expressions},
            "next": {"statusTemplate": format!("phase: Pending\ncontainerStatuses:\n{statuses}\n")},
        },
    })
}

/// Returns the `kwok` object that handles an `exec` in a binlog collector with the scripts in
/// `programs`.
fn collector_exec(programs: &Path) -> serde_json::Value {
    let local = json!({"envs": [{"name": "PATH", "value": programs}]});
    json!({
        "apiVersion": "kwok.x-k8s.io/v1alpha1",
        "kind": "ClusterExec",
        "metadata": {"name": "collector"},
        "spec": {"execs": [{"containers": ["pitr"], "local": local}]},
    })
}

/// Writes the `cat` and `rm` that the operator runs in a collector. They report that no gap or
/// timeline file exists.
fn write_collector_scripts(sandbox: &Sandbox) -> PathBuf {
    let folder = sandbox.folder("collector");
    for program in ["cat", "rm"] {
        write_script(
            &folder.join(program),
            "echo 'No such file or directory' >&2\nexit 1",
        );
    }
    folder
}

fn node(number: usize) -> serde_json::Value {
    let capacity = json!({"cpu": "32", "memory": "256Gi", "pods": "110"});
    // Unless a node has both types, kwok erases its addresses when it initializes the node a second
    // time. `kubectl logs` and `exec` then fail.
    let addresses =
        ["InternalIP", "Hostname"].map(|kind| json!({"type": kind, "address": "127.0.0.1"}));

    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {
            "name": format!("node-{number}"),
            "annotations": {"kwok.x-k8s.io/node": "fake"},
            "labels": {
                "kubernetes.io/hostname": format!("node-{number}"),
                "kubernetes.io/os": "linux",
            },
        },
        "status": {"allocatable": capacity, "capacity": capacity, "addresses": addresses},
    })
}

fn start_scheduler(
    sandbox: &Arc<Sandbox>,
    kubernetes: &ControlPlane,
) -> Result<ServerProcess, String> {
    let config = kubernetes.kubeconfig().display().to_string();
    let port = free_port();
    let mut scheduler = program_command(sandbox, "kube-scheduler")?;
    scheduler.args([
        &format!("--kubeconfig={config}"),
        &format!("--authentication-kubeconfig={config}"),
        &format!("--authorization-kubeconfig={config}"),
        "--bind-address=127.0.0.1",
        &format!("--secure-port={port}"),
        "--leader-elect=false",
        &format!("--cert-dir={}", sandbox.folder("scheduler").display()),
    ]);

    ServerProcess::start(sandbox, "kube-scheduler", scheduler)
}

fn start_kwok(sandbox: &Arc<Sandbox>, kubernetes: &ControlPlane) -> Result<ServerProcess, String> {
    let pki = sandbox.folder("pki");
    let port = free_port();
    let mut kwok = program_command(sandbox, "kwok")?;
    kwok.args([
        &format!("--kubeconfig={}", kubernetes.kubeconfig().display()),
        "--manage-all-nodes=true",
        "--enable-crds=Stage,Logs,ClusterLogs,Exec,ClusterExec",
        &format!("--server-address=127.0.0.1:{port}"),
        &format!("--node-port={port}"),
        &format!("--tls-cert-file={}", pki.join("server.crt").display()),
        &format!(
            "--tls-private-key-file={}",
            pki.join("server.key").display()
        ),
        "--node-lease-duration-seconds=40",
        "--cidr=10.244.0.0/16",
        "--node-ip=127.0.0.1",
    ]);

    let mut kwok = ServerProcess::start(sandbox, "kwok", kwok)?;
    kwok.wait_until_ready(START_TIMEOUT, || check_health(port, "/healthz"))?;
    Ok(kwok)
}
