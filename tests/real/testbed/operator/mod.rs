//! Runs the real PXC operator on its own API server, with nodes and pods that `kwok` simulates.
//!
//! A simulated pod becomes ready but runs nothing. Tests set its log and its exit status with the
//! methods in `simulate`, and `fake_mysql` responds to the operator's SQL queries.

mod fake_mysql;
mod nodes;
mod simulate;

use std::fmt::Write as _;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::testbed::http_client::check_health;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::{ServerProcess, program_command};
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;
use crate::testbed::{domain, program};
pub(crate) use nodes::MISSING_SECRET;
use nodes::SimulatedNodes;
pub(crate) use simulate::PodExit;

/// How long the operator may take to start, or to bring a cluster to `ready`.
pub(crate) const START_TIMEOUT: Duration = Duration::from_mins(5);
/// The number of namespaces whose database host names resolve to the fake MySQL server.
const MAX_NAMESPACES: u16 = 96;
const OPERATOR_NAMESPACE: &str = "pxc-operator";
/// The operator also listens on all interfaces on other ports, so it runs only in a private network
/// namespace.
const HEALTH_PORT: u16 = 8081;
const UTC: &str = "UTC";
/// The name of the `PerconaXtraDBCluster` in each namespace.
pub(crate) const CLUSTER: &str = "db";
/// The image in the operator's own Pod object.
const IMAGE: &str = "percona/percona-xtradb-cluster-operator:1.20.0";
/// Sets up the fixed paths that the operator uses, in a private mount namespace: `/etc/hosts` with
/// the database host names, the namespace file of its service account, and an empty `/tmp` for its
/// certificates.
///
/// The new `/tmp` would hide the sandbox, so the script parks it under `/var/run` and mounts it
/// back.
const MOUNT_WRAPPER: &str = r#"
set -e
mount --bind "$SANDBOX/hosts" /etc/hosts
mount -t tmpfs none /var/run
mkdir -p /var/run/secrets/kubernetes.io/serviceaccount /var/run/sandbox
printf %s "$OWN_NAMESPACE" >/var/run/secrets/kubernetes.io/serviceaccount/namespace
mount --bind "$SANDBOX" /var/run/sandbox
mount -t tmpfs none /tmp
mkdir -p "$SANDBOX"
mount --bind /var/run/sandbox "$SANDBOX"
cd "$SANDBOX"
exec "$@""#;

/// While this guard is held, no other test restarts the API server.
pub(crate) type SharedAccess<'a> = RwLockReadGuard<'a, ()>;

pub(crate) struct RunningOperator {
    // Fields are dropped in this order, so clients stop before their servers.
    process: Mutex<ServerProcess>,
    nodes: SimulatedNodes,
    pub(crate) kubernetes: Arc<ControlPlane>,
    namespace_count: AtomicU16,
    /// Each test holds this for reading. A test that restarts the API server holds it for writing.
    access: RwLock<()>,
    sandbox: Arc<Sandbox>,
}

impl RunningOperator {
    /// Starts a cluster with nodes, and the operator on it.
    pub(crate) fn start() -> Result<Self, String> {
        let sandbox = Arc::new(Sandbox::new());
        let kubernetes = Arc::new(ControlPlane::start(&sandbox)?);
        kubernetes.install_crds(&[&require_assets("pxc-operator")?.join("deploy/crd.yaml")])?;
        let nodes = SimulatedNodes::start(&sandbox, &kubernetes)?;
        for listener in bind_mysql_ports().as_ref().map_err(String::clone)? {
            fake_mysql::serve_in_background(
                listener.try_clone().map_err(|error| error.to_string())?,
            );
        }

        create_operator_pod(&kubernetes)?;
        let operator = Mutex::new(start_operator(&sandbox, &kubernetes, "pxc-operator", UTC)?);
        Ok(Self {
            process: operator,
            nodes,
            kubernetes,
            namespace_count: AtomicU16::new(0),
            access: RwLock::default(),
            sandbox,
        })
    }

    /// Creates a namespace for one test.
    ///
    /// The guard blocks [`Self::lock_exclusively`]. A thread that holds two guards can deadlock.
    pub(crate) fn create_namespace(&self) -> Result<(SharedAccess<'_>, String), String> {
        let access = self.access.read().unwrap_or_else(PoisonError::into_inner);
        let number = self.namespace_count.fetch_add(1, Ordering::Relaxed);
        let name = test_namespaces()
            .nth(usize::from(number))
            .ok_or("too many namespaces: raise MAX_NAMESPACES")?;
        self.kubernetes.create_namespace(&name)?;
        Ok((access, name))
    }

    /// Waits until the namespace's cluster has this `status.state`, and returns the cluster.
    pub(crate) fn wait_for_cluster(&self, namespace: &str, state: &str) -> Result<Value, String> {
        let path = format!(
            "/apis/pxc.percona.com/v1/namespaces/{namespace}/perconaxtradbclusters/{CLUSTER}"
        );
        let result = wait_until(START_TIMEOUT, || {
            let cluster = self.kubernetes.read(&path)?;
            if cluster["status"]["state"] == state {
                Ok(cluster)
            } else {
                Err(cluster["status"].to_string())
            }
        });

        result.map_err(|error| format!("{error}\n--- the operator's log ---\n{}", self.log_tail()))
    }

    /// Waits until no other test uses this API server, and blocks new ones while the guard is held.
    pub(crate) fn lock_exclusively(&self) -> RwLockWriteGuard<'_, ()> {
        self.access.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn sandbox(&self) -> &Arc<Sandbox> {
        &self.sandbox
    }

    pub(crate) fn log_tail(&self) -> String {
        self.process.lock().unwrap().log_tail()
    }

    /// Returns the operator's complete log lines from byte `offset` on, and advances `offset` past
    /// them.
    pub(crate) fn read_log_from(&self, offset: &mut u64) -> Result<String, String> {
        self.process.lock().unwrap().read_log_from(offset)
    }

    /// Waits until the operator exits, and returns the end of its log.
    pub(crate) fn wait_for_exit(&self, timeout: Duration) -> Result<String, String> {
        wait_until(timeout, || {
            let mut operator = self.process.lock().unwrap();
            if operator.has_exited() {
                Ok(operator.log_tail())
            } else {
                Err("the operator is still running".to_owned())
            }
        })
    }

    /// Kills the operator. The caller has to hold [`Self::lock_exclusively`].
    pub(crate) fn stop(&self) -> Result<(), String> {
        self.process.lock().unwrap().signal(Signal::KILL)?;
        self.wait_for_exit(START_TIMEOUT).map(drop)
    }

    /// Restarts the operator after a crash.
    pub(crate) fn restart(&self) -> Result<(), String> {
        self.restart_in_zone(UTC)
    }

    /// Like [`Self::restart`], with a value for `TZ`.
    pub(crate) fn restart_in_zone(&self, zone: &str) -> Result<(), String> {
        *self.process.lock().unwrap() = start_operator(
            &self.sandbox,
            &self.kubernetes,
            "pxc-operator-restarted",
            zone,
        )?;
        Ok(())
    }

    /// Creates a temporary folder, unless it exists, and returns its path.
    pub(crate) fn folder(&self, name: &str) -> PathBuf {
        self.sandbox.folder(name)
    }

    /// Returns the name and the memory in MiB of each process.
    pub(crate) fn memory_usage(&self) -> Vec<(&'static str, u64)> {
        let mut usage = self.kubernetes.memory_usage();
        usage.extend(self.nodes.memory_usage());
        usage.push(self.process.lock().unwrap().memory_usage());
        usage
    }

    /// Sends SIGTERM to all processes, without waiting.
    pub(crate) fn terminate_all(&self) {
        self.sandbox.terminate_all();
    }
}

/// Binds the ports of the fake MySQL server on the first call.
///
/// Port 33062 is in the kernel's ephemeral range, so call this before any test opens a connection.
pub(crate) fn bind_mysql_ports() -> &'static Result<Vec<TcpListener>, String> {
    static PORTS: OnceLock<Result<Vec<TcpListener>, String>> = OnceLock::new();
    let bind = |port| {
        TcpListener::bind(("127.0.0.1", port)).map_err(|error| format!("port {port}: {error}"))
    };
    PORTS.get_or_init(|| fake_mysql::PORTS.into_iter().map(bind).collect())
}

/// Returns the namespaces that [`hosts_file`] covers.
fn test_namespaces() -> impl Iterator<Item = String> {
    (0..MAX_NAMESPACES).map(|number| format!("pxc-{number}"))
}

/// Returns the namespace for the drills of a test's cluster. [`hosts_file`] covers it too.
pub(crate) fn drill_namespace(namespace: &str) -> String {
    format!("{namespace}-drill")
}

/// Creates the Pod object in which the operator looks itself up.
fn create_operator_pod(kubernetes: &ControlPlane) -> Result<(), String> {
    kubernetes.create_namespace(OPERATOR_NAMESPACE)?;
    kubernetes.wait_for_controllers()?;
    wait_until(START_TIMEOUT, || {
        kubernetes.kubectl(&["get", "serviceaccount", "default", "-n", OPERATOR_NAMESPACE])
    })?;
    let container = json!({"name": "percona-xtradb-cluster-operator", "image": IMAGE});
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "operator", "namespace": OPERATOR_NAMESPACE},
        "spec": {"containers": [container]},
    });

    kubernetes.apply(&pod.to_string()).map(drop)
}

/// Starts the operator and waits until it is ready.
fn start_operator(
    sandbox: &Arc<Sandbox>,
    kubernetes: &ControlPlane,
    log_name: &'static str,
    zone: &str,
) -> Result<ServerProcess, String> {
    let mut command = operator_command(sandbox, kubernetes)?;
    command.env("TZ", zone);
    let mut operator = ServerProcess::start(sandbox, log_name, command)?;
    operator.wait_until_ready(START_TIMEOUT, || check_health(HEALTH_PORT, "/readyz"))?;
    Ok(operator)
}

fn operator_command(
    sandbox: &Sandbox,
    kubernetes: &ControlPlane,
) -> Result<std::process::Command, String> {
    std::fs::write(sandbox.path().join("hosts"), hosts_file())
        .map_err(|error| error.to_string())?;
    let inner = program_command(sandbox, "pxc-operator")?;
    let mut operator = crate::testbed::process::clean_command(sandbox, "unshare");
    operator
        .args(["-m", "sh", "-c", MOUNT_WRAPPER, "sh"])
        .arg(inner.get_program());
    operator.args([
        "--metrics-bind-address=127.0.0.1:8080",
        &format!("--health-probe-bind-address=127.0.0.1:{HEALTH_PORT}"),
    ]);
    operator
        .env("SANDBOX", sandbox.path())
        .env_remove("TMPDIR")
        .env("OWN_NAMESPACE", OPERATOR_NAMESPACE)
        .env("KUBECONFIG", kubernetes.kubeconfig());

    // Watch all namespaces. With one cache per namespace, the operator times out while it fills
    // them.
    operator
        .env("WATCH_NAMESPACE", "")
        .env("HOSTNAME", "operator");
    operator
        .env("OPERATOR_NAME", "percona-xtradb-cluster-operator")
        .env("DISABLE_TELEMETRY", "true");
    operator
        .env("LOG_STRUCTURED", "true")
        .env("PXCO_LEADER_ELECTION_ENABLED", "false");

    Ok(operator)
}

/// Returns an `/etc/hosts` that resolves the database services and pods of every test namespace,
/// and the hosts of [`domain`], to 127.0.0.1.
fn hosts_file() -> String {
    let mut hosts = domain::hosts_file();
    for namespace in test_namespaces() {
        let services = ["pxc", "pxc-unready", "haproxy"]
            .map(|service| format!("{CLUSTER}-{service}.{namespace}"));
        let pods = [0, 1, 2].map(|pod| format!("{CLUSTER}-pxc-{pod}.{CLUSTER}-pxc.{namespace}"));
        let copy = ["pxc", "pxc-unready", "pxc-0.leeward-drill-pxc"]
            .map(|host| format!("leeward-drill-{host}.{}", drill_namespace(&namespace)));

        for name in [services, pods, copy].concat() {
            writeln!(
                hosts,
                "127.0.0.1 {name} {name}.svc {name}.svc.cluster.local"
            )
            .unwrap();
        }
    }

    hosts
}

/// Returns the YAML of a three-node cluster with a daily backup and point-in-time recovery.
pub(crate) fn cluster_manifest(namespace: &str) -> String {
    include_str!("cluster.yaml").replace("NAMESPACE", namespace)
}

/// Returns the folder with a program's manifests.
fn require_assets(program: &str) -> Result<PathBuf, String> {
    program::assets(program).ok_or(format!("the manifests of `{program}` are missing"))
}
