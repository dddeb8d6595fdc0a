//! Starts the processes of Argo CD: repo-server, application-controller, its API server and a Redis
//! substitute.

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;

use crate::testbed::http_client::{check_health, exchange};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::{ServerProcess, program_command, search_path};
use crate::testbed::program;
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

pub(super) const START_TIMEOUT: Duration = Duration::from_secs(90);
const SCHEMA_TIMEOUT: Duration = Duration::from_mins(5);
pub(super) const NAMESPACE: &str = "argocd";

pub(crate) struct ArgoCd {
    server: ServerProcess,
    controller: ServerProcess,
    repo_server: RepoServer,
    /// The port of `argocd-server`.
    pub(super) port: u16,
    /// The cluster that Argo CD runs on and deploys to.
    pub(super) kubernetes: Arc<ControlPlane>,
    pub(super) sandbox: Arc<Sandbox>,
}

impl ArgoCd {
    /// Starts Argo CD on a cluster.
    pub(crate) fn start(
        sandbox: &Arc<Sandbox>,
        kubernetes: &Arc<ControlPlane>,
    ) -> Result<Self, String> {
        configure(kubernetes, NAMESPACE)?;
        // The API server builds this document on the first request. Under load, that takes longer
        // than Argo CD waits for it.
        wait_until(SCHEMA_TIMEOUT, || {
            kubernetes.kubectl(&["get", "--raw", "/openapi/v2"])
        })?;

        let controller_metrics_port = free_port();
        let port = free_port();

        let repo_server = RepoServer::start(sandbox, kubernetes)?;
        let client_args = [
            format!("--redis=127.0.0.1:{}", repo_server.cache_port),
            format!("--repo-server=127.0.0.1:{}", repo_server.port),
            "--repo-server-plaintext".to_owned(),
        ];
        let cluster_args = [
            &format!("--kubeconfig={}", kubernetes.kubeconfig().display()),
            "--namespace=argocd",
        ];
        let mut controller =
            component_command(sandbox, kubernetes, "argocd-application-controller")?;
        controller.args(cluster_args).args(&client_args).args([
            "--app-resync=0",
            "--self-heal-timeout-seconds=1",
            "--loglevel=info",
        ]);
        controller.arg(format!("--metrics-port={controller_metrics_port}"));
        let mut controller =
            ServerProcess::start(sandbox, "argocd-application-controller", controller)?;

        let mut server = component_command(sandbox, kubernetes, "argocd-server")?;
        server.args(cluster_args).args(&client_args).args([
            "--insecure",
            "--disable-auth",
            "--address=127.0.0.1",
            "--loglevel=warn",
        ]);
        server.args([
            "--metrics-address=127.0.0.1",
            &format!("--metrics-port={}", free_port()),
            &format!("--port={port}"),
        ]);
        let mut server = ServerProcess::start(sandbox, "argocd-server", server)?;

        controller.wait_until_ready(START_TIMEOUT, || {
            check_health(controller_metrics_port, "/healthz")
        })?;
        server.wait_until_ready(START_TIMEOUT, || check_health(port, "/healthz"))?;
        Ok(Self {
            server,
            controller,
            repo_server,
            port,
            kubernetes: Arc::clone(kubernetes),
            sandbox: Arc::clone(sandbox),
        })
    }

    /// Starts the ApplicationSet controller for one test. This Argo CD deploys its `Applications`.
    pub(crate) fn start_application_set_controller(&self) -> Result<ServerProcess, String> {
        let name = "argocd-applicationset-controller";
        let probe_port = free_port();
        let mut command = component_command(&self.sandbox, &self.kubernetes, name)?;
        command.args([
            format!("--namespace={NAMESPACE}"),
            format!("--argocd-repo-server=127.0.0.1:{}", self.repo_server.port),
            "--repo-server-plaintext".to_owned(),
            format!("--probe-addr=127.0.0.1:{probe_port}"),
            format!("--metrics-addr=127.0.0.1:{}", free_port()),
            format!("--webhook-addr=127.0.0.1:{}", free_port()),
        ]);

        let mut controller = ServerProcess::start(&self.sandbox, name, command)?;
        // Not every version serves a health check, so any answer will do.
        controller.wait_until_ready(START_TIMEOUT, || {
            exchange(probe_port, "GET /healthz HTTP/1.0\r\n\r\n")
                .map(drop)
                .map_err(|error| error.to_string())
        })?;
        Ok(controller)
    }

    /// Returns the name and the memory in MiB of each process.
    pub(crate) fn memory_usage(&self) -> Vec<(&'static str, u64)> {
        let mut usage = vec![self.server.memory_usage(), self.controller.memory_usage()];
        usage.extend(self.repo_server.memory_usage());
        usage
    }
}

/// The repo-server and the Redis substitute that it needs.
pub(super) struct RepoServer {
    server: ServerProcess,
    cache: ServerProcess,
    pub(super) port: u16,
    cache_port: u16,
}

impl RepoServer {
    /// Starts both processes. A sandbox can have only one such pair.
    pub(super) fn start(sandbox: &Arc<Sandbox>, kubernetes: &ControlPlane) -> Result<Self, String> {
        let cache_port = free_port();
        let port = free_port();
        let metrics_port = free_port();

        let mut cache = program_command(sandbox, "redis")?;
        cache.arg(format!("127.0.0.1:{cache_port}"));
        let cache = ServerProcess::start(sandbox, "redis", cache)?;

        let mut server = component_command(sandbox, kubernetes, "argocd-repo-server")?;
        server.args([
            "--address=127.0.0.1",
            "--metrics-address=127.0.0.1",
            "--disable-tls",
            // The default path works only with TLS.
            "--client-ca-path=",
            "--loglevel=warn",
        ]);
        server.args([
            format!("--redis=127.0.0.1:{cache_port}"),
            format!("--port={port}"),
            format!("--metrics-port={metrics_port}"),
        ]);
        let mut server = ServerProcess::start(sandbox, "argocd-repo-server", server)?;
        // The repo-server and the controller serve their health checks on the metrics port.
        server.wait_until_ready(START_TIMEOUT, || {
            check_health(metrics_port, "/healthz?full=true")
        })?;

        Ok(Self {
            server,
            cache,
            port,
            cache_port,
        })
    }

    pub(super) fn memory_usage(&self) -> [(&'static str, u64); 2] {
        [self.server.memory_usage(), self.cache.memory_usage()]
    }
}

/// Creates Argo CD's CRDs, its settings, and a project `default` that allows everything.
pub(super) fn configure(kubernetes: &ControlPlane, namespace: &str) -> Result<(), String> {
    let manifests = program::assets("argocd")
        .ok_or("no manifests of `argocd`: `tests/real/run` puts them beside it")?;
    let crds = ["application", "appproject", "applicationset"];
    let crds = crds.map(|name| manifests.join(format!("manifests/crds/{name}-crd.yaml")));
    kubernetes.install_crds(&[&crds[0], &crds[1], &crds[2]])?;
    kubernetes.create_namespace(namespace)?;

    let names = [
        "cm",
        "cmd-params-cm",
        "gpg-keys-cm",
        "rbac-cm",
        "ssh-known-hosts-cm",
        "tls-certs-cm",
    ];

    let file = |name: &str| {
        format!(
            "--filename={}/manifests/base/config/argocd-{name}.yaml",
            manifests.display()
        )
    };
    let files: Vec<String> = names.into_iter().map(file).collect();
    let mut args = vec!["apply", "--server-side", "-n", namespace];
    args.extend(files.iter().map(String::as_str));
    kubernetes.kubectl(&args)?;
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {
            "name": "argocd-secret",
            "namespace": namespace,
            "labels": {"app.kubernetes.io/part-of": "argocd"},
        },
        "stringData": {"server.secretkey": "only-on-loopback"},
    });
    let project = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "AppProject",
        "metadata": {"name": "default", "namespace": namespace},
        "spec": {
            "sourceRepos": ["*"],
            "destinations": [{"namespace": "*", "server": "*"}],
            "clusterResourceWhitelist": [{"group": "*", "kind": "*"}],
        },
    });

    kubernetes
        .apply(&format!("{secret}\n---\n{project}"))
        .map(drop)
}

/// Returns the command for one component. All components are one binary, which selects by
/// `argv[0]`.
pub(super) fn component_command(
    sandbox: &Arc<Sandbox>,
    kubernetes: &ControlPlane,
    name: &str,
) -> Result<Command, String> {
    let mut command = program_command(sandbox, "argocd")?;
    command
        .arg0(name)
        .env("PATH", argocd_search_path())
        .env("KUBECONFIG", kubernetes.kubeconfig());
    command
        .env("ARGOCD_NAMESPACE", NAMESPACE)
        .env("ARGOCD_FAKE_IN_CLUSTER", "true")
        .env("ARGOCD_GPG_ENABLED", "false");

    command
        .env("ARGOCD_SYNC_WAVE_DELAY", "0")
        .env("ARGOCD_K8S_CLIENT_QPS", "500");
    for (variable, folder) in [
        ("ARGOCD_TLS_DATA_PATH", "argocd/tls"),
        ("ARGOCD_SSH_DATA_PATH", "argocd/ssh"),
        ("ARGOCD_GNUPGHOME", "argocd/gpg"),
        ("ARGOCD_PLUGINSOCKFILEPATH", "argocd/plugins"),
    ] {
        command.env(variable, sandbox.folder(folder));
    }

    Ok(command)
}

/// Returns a `PATH` with `kustomize`, `helm`, `argocd` and Argo CD's script that verifies Git
/// signatures.
pub(super) fn argocd_search_path() -> String {
    let folders = ["kustomize", "helm", "argocd"]
        .into_iter()
        .filter_map(program::path);
    let folders = folders.filter_map(|path| Some(path.parent()?.to_owned()));
    let scripts = program::assets("argocd").map(|folder| folder.join("hack"));
    let folders = folders
        .chain(scripts)
        .map(|folder| folder.display().to_string());
    folders.chain([search_path()]).collect::<Vec<_>>().join(":")
}
