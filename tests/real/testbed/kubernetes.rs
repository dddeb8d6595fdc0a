//! A Kubernetes control plane: etcd, the API server and the controller manager. It has no nodes, so
//! pods do not run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, RwLock, RwLockReadGuard};
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::git::output_with_input;
use crate::testbed::certificate::{CertificateAndKey, CertificateUsage, TestCa};
use crate::testbed::http_client::{check_health, request};
use crate::testbed::process::{ServerProcess, program_command};
use crate::testbed::program;
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

const START_TIMEOUT: Duration = Duration::from_secs(90);

pub(crate) struct ControlPlane {
    // Fields are dropped in this order, so clients stop before their servers.
    manager: Option<ServerProcess>,
    proxy: ServerProcess,
    server: RwLock<Option<ServerProcess>>,
    etcd: ServerProcess,
    kubeconfig: PathBuf,
    api_port: u16,
    etcd_url: String,
    server_flags: &'static [&'static str],
    /// The port of `kubectl proxy`.
    proxy_port: u16,
    /// The arguments of the calls of [`Self::install_crds`] that have succeeded.
    installed_crds: Mutex<Vec<Vec<String>>>,
    sandbox: Arc<Sandbox>,
}

impl ControlPlane {
    /// Starts the control plane and waits for the API server.
    ///
    /// The controller manager starts too if it is installed. Use [`Self::wait_for_controllers`] to
    /// wait for it.
    pub(crate) fn start(sandbox: &Arc<Sandbox>) -> Result<Self, String> {
        Self::start_with_flags(sandbox, &[])
    }

    /// Like [`Self::start`], with further flags for the API server.
    pub(crate) fn start_with_flags(
        sandbox: &Arc<Sandbox>,
        server_flags: &'static [&'static str],
    ) -> Result<Self, String> {
        let pki = sandbox.folder("pki");
        let authority = TestCa::new(&pki);
        authority.sign(
            "server",
            &CertificateUsage::Server(&[
                "127.0.0.1",
                "localhost",
                "kubernetes.default.svc",
                "10.96.0.1",
            ]),
        );

        let admin = authority.sign("admin", &CertificateUsage::Client(Some("system:masters")));

        let (etcd, etcd_url) = start_etcd(sandbox)?;
        let port = free_port();
        let kubeconfig = sandbox.path().join("admin.kubeconfig");
        write_kubeconfig(&kubeconfig, &pki, port, &admin);
        let server = start_api_server(sandbox, &kubeconfig, port, &etcd_url, server_flags)?;
        let (proxy, proxy_port) = start_proxy(sandbox, &kubeconfig)?;
        let manager = match program::path("kube-controller-manager") {
            Some(_) => {
                let certificate = authority.sign(
                    "system:kube-controller-manager",
                    &CertificateUsage::Client(None),
                );
                let config = sandbox.path().join("manager.kubeconfig");
                write_kubeconfig(&config, &pki, port, &certificate);

                Some(ServerProcess::start(
                    sandbox,
                    "kube-controller-manager",
                    controller_manager_command(sandbox, &pki, &config)?,
                )?)
            }
            None => None,
        };

        let server = RwLock::new(Some(server));
        let sandbox = Arc::clone(sandbox);
        Ok(Self {
            manager,
            proxy,
            server,
            etcd,
            kubeconfig,
            api_port: port,
            etcd_url,
            server_flags,
            proxy_port,
            installed_crds: Mutex::default(),
            sandbox,
        })
    }

    /// Waits until the controller manager has created the default service account.
    pub(crate) fn wait_for_controllers(&self) -> Result<(), String> {
        wait_until(START_TIMEOUT, || {
            self.kubectl(&["get", "serviceaccount", "default"])
        })
        .map(drop)
        .map_err(|error| {
            let log = self
                .manager
                .as_ref()
                .map_or_default(ServerProcess::log_tail);
            format!("{error}\n{log}")
        })
    }

    /// Returns the path of the administrator's kubeconfig.
    pub(crate) fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    pub(crate) fn api_port(&self) -> u16 {
        self.api_port
    }

    /// Returns the path of the CA certificate of the API server.
    pub(crate) fn ca_file(&self) -> PathBuf {
        self.sandbox.folder("pki").join("ca.crt")
    }

    /// Runs `kubectl` and returns its stdout, or its stderr as the error.
    pub(crate) fn kubectl(&self, args: &[&str]) -> Result<String, String> {
        let _no_restart = self.lock_server();
        run_kubectl(&self.sandbox, &self.kubeconfig, args, None)
    }

    /// Runs `kubectl get` and returns the object or list as JSON.
    pub(crate) fn get(&self, args: &[&str]) -> Result<Value, String> {
        let args = [&["get", "-o", "json", "--show-managed-fields"], args].concat();
        serde_json::from_str(&self.kubectl(&args)?).map_err(|error| error.to_string())
    }

    /// Sends a GET to an API path. This starts no process, so it is cheap enough for polling.
    pub(crate) fn read(&self, path: &str) -> Result<Value, String> {
        let _no_restart = self.lock_server();
        let response = request(self.proxy_port, "GET", path, None, None)?;
        if response.status != 200 {
            return Err(format!("{path}: {} {}", response.status, response.body));
        }
        serde_json::from_str(&response.body).map_err(|error| format!("{path}: {error}"))
    }

    /// Sends a request that changes objects, without starting a process.
    pub(crate) fn send(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(), String> {
        let _no_restart = self.lock_server();
        let response = request(self.proxy_port, method, path, None, body)?;
        if (200..300).contains(&response.status) {
            return Ok(());
        }
        Err(format!("{path}: {} {}", response.status, response.body))
    }

    /// Lists the objects with a label. `collection` has the form
    /// `GROUP/VERSION/namespaces/NAMESPACE/PLURAL`.
    pub(crate) fn list_by_label(
        &self,
        collection: &str,
        label: &str,
        value: &str,
    ) -> Result<Vec<Value>, String> {
        let label = label.replace('/', "%2F");
        let list = self.read(&format!(
            "/apis/{collection}?labelSelector={label}%3D{value}"
        ))?;
        list["items"]
            .as_array()
            .cloned()
            .ok_or(format!("no list: {list}"))
    }

    /// Like [`Self::kubectl`], with `input` on stdin.
    pub(crate) fn kubectl_with_input(&self, args: &[&str], input: &str) -> Result<String, String> {
        let _no_restart = self.lock_server();
        run_kubectl(&self.sandbox, &self.kubeconfig, args, Some(input))
    }

    /// Applies YAML or JSON documents with server-side apply.
    pub(crate) fn apply(&self, text: &str) -> Result<String, String> {
        self.kubectl_with_input(&["apply", "--server-side", "-f", "-"], text)
    }

    /// Applies the CRDs in the given files or folders, and waits until they are established.
    pub(crate) fn install_crds(&self, paths: &[&Path]) -> Result<(), String> {
        let paths: Vec<String> = paths
            .iter()
            .map(|path| format!("--filename={}", path.display()))
            .collect();

        // Many tests need the operator's CRDs, and the server takes seconds to apply them.
        let mut installed = self.installed_crds.lock().unwrap();
        if installed.contains(&paths) {
            return Ok(());
        }

        let mut args = vec!["apply", "--server-side", "-o", "name"];
        args.extend(paths.iter().map(String::as_str));
        let names = self.kubectl(&args)?;

        let mut wait = vec!["wait", "--for=condition=Established", "--timeout=30s"];
        wait.extend(names.lines());
        // `kubectl wait` fails at once if a new CRD has no conditions yet.
        wait_until(START_TIMEOUT, || self.kubectl(&wait))?;

        installed.push(paths);
        Ok(())
    }

    pub(crate) fn create_namespace(&self, name: &str) -> Result<(), String> {
        self.apply(
            &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
                .to_string(),
        )
        .map(drop)
    }

    /// Stops the API server and leaves the other processes running.
    pub(crate) fn stop_api_server(&mut self) {
        *self.server.get_mut().unwrap() = None;
    }

    /// Restarts the API server with the same port and data, which breaks all watches. Other methods
    /// block meanwhile.
    pub(crate) fn restart_api_server(&self) -> Result<(), String> {
        let mut server = self.server.write().unwrap();
        *server = None;
        *server = Some(start_api_server(
            &self.sandbox,
            &self.kubeconfig,
            self.api_port,
            &self.etcd_url,
            self.server_flags,
        )?);
        Ok(())
    }

    /// Returns a guard that delays a restart of the API server while it is held.
    fn lock_server(&self) -> RwLockReadGuard<'_, Option<ServerProcess>> {
        self.server.read().unwrap()
    }

    /// Returns the name and the memory in MiB of each process.
    pub(crate) fn memory_usage(&self) -> Vec<(&'static str, u64)> {
        let server = self.lock_server();
        self.manager
            .iter()
            .chain(server.iter())
            .chain([&self.proxy, &self.etcd])
            .map(ServerProcess::memory_usage)
            .collect()
    }
}

/// Starts etcd and returns it with its client URL.
fn start_etcd(sandbox: &Arc<Sandbox>) -> Result<(ServerProcess, String), String> {
    let client_port = free_port();
    let peer_port = free_port();
    let client_url = format!("http://127.0.0.1:{client_port}");
    let peer_url = format!("http://127.0.0.1:{peer_port}");

    let mut etcd = program_command(sandbox, "etcd")?;
    etcd.arg("--data-dir")
        .arg(sandbox.folder("etcd"))
        .args(["--unsafe-no-fsync", "--log-level=warn"]);
    etcd.args([
        "--listen-client-urls",
        &client_url,
        "--advertise-client-urls",
        &client_url,
    ]);

    etcd.args([
        "--listen-peer-urls",
        &peer_url,
        "--initial-advertise-peer-urls",
        &peer_url,
    ]);
    etcd.arg(format!("--initial-cluster=default={peer_url}"));

    let mut etcd = ServerProcess::start(sandbox, "etcd", etcd)?;
    etcd.wait_until_ready(START_TIMEOUT, || check_health(client_port, "/health"))?;
    Ok((etcd, client_url))
}

/// Starts `kubectl proxy`, which gives the access of `kubeconfig` over plain HTTP, and returns it
/// with its port.
pub(crate) fn start_proxy(
    sandbox: &Arc<Sandbox>,
    kubeconfig: &Path,
) -> Result<(ServerProcess, u16), String> {
    let port = free_port();
    let mut proxy = program_command(sandbox, "kubectl")?;
    proxy
        .env("KUBECONFIG", kubeconfig)
        .args(["proxy", &format!("--port={port}")]);
    let mut proxy = ServerProcess::start(sandbox, "kubectl-proxy", proxy)?;
    proxy.wait_until_ready(START_TIMEOUT, || check_health(port, "/readyz"))?;
    Ok((proxy, port))
}

fn start_api_server(
    sandbox: &Arc<Sandbox>,
    kubeconfig: &Path,
    port: u16,
    etcd_url: &str,
    flags: &[&str],
) -> Result<ServerProcess, String> {
    let mut command = api_server_command(sandbox, &sandbox.folder("pki"), etcd_url, port)?;
    command.args(flags);
    let mut server = ServerProcess::start(sandbox, "kube-apiserver", command)?;
    server.wait_until_ready(START_TIMEOUT, || {
        run_kubectl(sandbox, kubeconfig, &["get", "--raw", "/readyz"], None).map(drop)
    })?;
    Ok(server)
}

fn api_server_command(
    sandbox: &Arc<Sandbox>,
    pki: &Path,
    etcd_url: &str,
    port: u16,
) -> Result<Command, String> {
    let file = |name: &str| pki.join(name).display().to_string();
    let mut server = program_command(sandbox, "kube-apiserver")?;
    server.args([
        &format!("--etcd-servers={etcd_url}"),
        &format!("--secure-port={port}"),
        "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none",
        "--service-cluster-ip-range=10.96.0.0/16",
        "--authorization-mode=RBAC",
        "--allow-privileged=true",
        "--service-account-issuer=https://kubernetes.default.svc",
        &format!("--service-account-key-file={}", file("accounts.pub")),
        &format!(
            "--service-account-signing-key-file={}",
            file("accounts.key")
        ),
        &format!("--client-ca-file={}", file("ca.crt")),
        &format!("--tls-cert-file={}", file("server.crt")),
        &format!("--tls-private-key-file={}", file("server.key")),
        &format!("--cert-dir={}", sandbox.folder("server").display()),
    ]);

    Ok(server)
}

fn controller_manager_command(
    sandbox: &Arc<Sandbox>,
    pki: &Path,
    kubeconfig: &Path,
) -> Result<Command, String> {
    let file = |name: &str| pki.join(name).display().to_string();
    let config = kubeconfig.display();
    let mut manager = program_command(sandbox, "kube-controller-manager")?;
    manager.args([
        &format!("--kubeconfig={config}"),
        &format!("--authentication-kubeconfig={config}"),
        &format!("--authorization-kubeconfig={config}"),
        "--bind-address=127.0.0.1",
        &format!("--secure-port={}", free_port()),
        "--leader-elect=false",
        // On a busy machine, simulated nodes miss heartbeats and would be marked as not ready.
        "--node-monitor-grace-period=1h",
        "--use-service-account-credentials",
        &format!("--root-ca-file={}", file("ca.crt")),
        &format!(
            "--service-account-private-key-file={}",
            file("accounts.key")
        ),
        &format!("--cert-dir={}", sandbox.folder("manager").display()),
    ]);

    Ok(manager)
}

/// Writes a kubeconfig whose only context, `bed`, authenticates with a client certificate.
fn write_kubeconfig(path: &Path, pki: &Path, port: u16, identity: &CertificateAndKey) {
    let name = path
        .file_stem()
        .expect("a file has a name")
        .to_string_lossy()
        .into_owned();
    let certificate = pki.join(format!("{name}-client.crt"));
    let key = pki.join(format!("{name}-client.key"));
    std::fs::write(&certificate, &identity.certificate).unwrap();
    std::fs::write(&key, &identity.key).unwrap();
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "bed",
        "clusters": [
            {
                "name": "bed",
                "cluster": {
                    "server": format!("https://127.0.0.1:{port}"),
                    "certificate-authority": pki.join("ca.crt"),
                },
            },
        ],
        "users": [{"name": "bed", "user": {"client-certificate": certificate, "client-key": key}}],
        "contexts": [{"name": "bed", "context": {"cluster": "bed", "user": "bed"}}],
    });

    std::fs::write(path, config.to_string()).unwrap();
}

fn run_kubectl(
    sandbox: &Sandbox,
    kubeconfig: &Path,
    args: &[&str],
    input: Option<&str>,
) -> Result<String, String> {
    let mut kubectl = program_command(sandbox, "kubectl")?;
    kubectl
        .args(args)
        .env("KUBECONFIG", kubeconfig)
        .env("HOME", sandbox.folder("home"));
    let output = output_with_input(&mut kubectl, input.unwrap_or_default().as_bytes());

    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() {
        return Ok(text(&output.stdout));
    }
    Err(format!(
        "`kubectl {}`: {}",
        args.join(" "),
        text(&output.stderr).trim()
    ))
}
