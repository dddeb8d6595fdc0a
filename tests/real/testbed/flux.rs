//! Runs Flux's source-controller and kustomize-controller, and makes them deploy folders of a Gitea
//! repository.
//!
//! Each folder has its own `Kustomization`. All those of a repository are reconciled together, to
//! save time. A test with a `HelmRelease` also starts a [`HelmController`].

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::testbed::gitea::{GiteaRepo, GiteaServer};
use crate::testbed::http_client::check_health;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::{ServerProcess, program_command};
use crate::testbed::program;
use crate::testbed::sandbox::{Sandbox, free_port, unique_number};
use crate::testbed::wait::wait_until;

const START_TIMEOUT: Duration = Duration::from_secs(90);
/// Allows for all scenarios of `fidelity` at once, beside other tests on two cores.
const SETTLE_TIMEOUT: Duration = Duration::from_mins(4);
const NAMESPACE: &str = "flux-system";
/// The API path of the `Kustomizations`.
const KUSTOMIZATIONS: &str = "kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations";
/// The label with the name of the repository that a `Kustomization` deploys.
const REPOSITORY_LABEL: &str = "testbed/follows";
/// The field manager of the Flux CLI. A parent `Kustomization` removes annotations that `kubectl`
/// sets under its default manager, which would cancel a reconcile request.
const FIELD_MANAGER: &str = "--field-manager=flux-client-side-apply";

pub(crate) struct FluxControllers {
    kustomize: ServerProcess,
    source: ServerProcess,
    /// The metrics port of kustomize-controller.
    metrics_port: u16,
    kubernetes: Arc<ControlPlane>,
}

/// The result of applying each folder, with the controller's message as the error.
pub(crate) type ApplyResults = BTreeMap<String, Result<(), String>>;

impl FluxControllers {
    /// Starts both controllers on a cluster.
    pub(crate) fn start(
        sandbox: &Arc<Sandbox>,
        kubernetes: &Arc<ControlPlane>,
    ) -> Result<Self, String> {
        kubernetes.install_crds(&[&crds("source-controller")?, &crds("kustomize-controller")?])?;
        kubernetes.create_namespace(NAMESPACE)?;

        let storage_address = format!("127.0.0.1:{}", free_port());
        let storage_path = sandbox.folder("flux").display().to_string();
        let storage_args = [
            "--storage-path",
            &storage_path,
            "--storage-addr",
            &storage_address,
            "--storage-adv-addr",
            &storage_address,
        ];

        let source = start_controller(
            sandbox,
            kubernetes,
            "source-controller",
            None,
            free_port(),
            &storage_args,
        )?;

        let metrics_port = free_port();
        let kustomize = start_controller(
            sandbox,
            kubernetes,
            "kustomize-controller",
            None,
            metrics_port,
            &["--concurrent=8"],
        )?;

        Ok(Self {
            kustomize,
            source,
            metrics_port,
            kubernetes: Arc::clone(kubernetes),
        })
    }

    /// Creates a `Kustomization` for each folder of branch `main`. The fields of `spec` override
    /// its defaults.
    pub(crate) fn deploy_folders(
        &self,
        repository: &GiteaRepo<'_>,
        folders: &[&str],
        spec: &Value,
    ) -> Result<(), String> {
        let mut kustomizations = Vec::new();
        for folder in folders {
            let mut object = kustomization(repository, folder);
            for (key, value) in spec.as_object().into_iter().flatten() {
                object["spec"][key] = value.clone();
            }
            kustomizations.push(object);
        }
        self.deploy(repository, &kustomizations)
    }

    /// Applies a `GitRepository` for branch `main`, and the given `Kustomizations`.
    pub(crate) fn deploy(
        &self,
        repository: &GiteaRepo<'_>,
        kustomizations: &[Value],
    ) -> Result<(), String> {
        let source = json!({
            "apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
            "metadata": {"name": repository.name, "namespace": NAMESPACE},
            "spec": {"interval": "1h", "url": repository.url(), "ref": {"branch": "main"}},
        });
        let mut stream = source.to_string();
        for kustomization in kustomizations {
            write!(stream, "\n---\n{kustomization}").unwrap();
        }
        self.kubernetes.apply(&stream).map(drop)
    }

    /// Makes a deployed repository private, and gives its `GitRepository` a token.
    pub(crate) fn make_private(
        &self,
        gitea: &GiteaServer,
        repository: &GiteaRepo<'_>,
    ) -> Result<(), String> {
        let name = &repository.name;
        let secret = json!({
            "apiVersion": "v1", "kind": "Secret",
            "metadata": {"name": name, "namespace": NAMESPACE},
            "stringData": {"username": "bot", "password": gitea.token()},
        });
        self.kubernetes.apply(&secret.to_string())?;
        let patch = json!({"spec": {"secretRef": {"name": name}}}).to_string();
        let args = [
            "patch",
            "gitrepository",
            name,
            "-n",
            NAMESPACE,
            "--type=merge",
            "-p",
            &patch,
        ];
        self.kubernetes.kubectl(&args)?;

        let settings = json!({"private": true});
        gitea
            .api("PATCH", &repository.api_path(), Some(&settings))
            .map(drop)
    }

    /// Requests a reconciliation of the repository's `Kustomizations`, and waits until each has
    /// tried `revision`. Flux may apply a new revision twice: once for the source, and once for the
    /// request.
    ///
    /// # Errors
    /// Fails on a timeout. A folder that Flux cannot apply is reported in the returned map instead.
    pub(crate) fn reconcile(
        &self,
        repository: &GiteaRepo<'_>,
        revision: &str,
    ) -> Result<ApplyResults, String> {
        let label = format!("{REPOSITORY_LABEL}={}", repository.name);
        // Annotates the selected objects and returns the annotation. Flux copies its unique value
        // to `status.lastHandledReconcileAt` when it has handled the request.
        let request_reconcile = |selector: &[&str]| {
            let request = format!(
                "reconcile.fluxcd.io/requestedAt={revision}-{}",
                unique_number()
            );
            self.kubernetes
                .kubectl(
                    &[
                        &["annotate", "--overwrite", FIELD_MANAGER, "-n", NAMESPACE],
                        selector,
                        &[&request],
                    ]
                    .concat(),
                )
                .map(|_| request)
        };

        // The source must have fetched the revision before the Kustomizations can apply it.
        let source = format!("gitrepository/{}", repository.name);
        request_reconcile(&[&source])?;
        let path = format!(
            "/apis/source.toolkit.fluxcd.io/v1/namespaces/{NAMESPACE}/gitrepositories/{}",
            repository.name
        );
        wait_until(SETTLE_TIMEOUT, || {
            let source = self.kubernetes.read(&path)?;
            let fetched = source["status"]["artifact"]["revision"]
                .as_str()
                .unwrap_or_default();
            if fetched.ends_with(revision) {
                Ok(())
            } else {
                Err(format!("the source: {}", source["status"]))
            }
        })?;

        let annotation = request_reconcile(&["kustomization", "-l", &label])?;
        let (_, request) = annotation.split_once('=').expect("it is an annotation");
        let applied = wait_until(SETTLE_TIMEOUT, || {
            let items = self.kubernetes.list_by_label(
                KUSTOMIZATIONS,
                REPOSITORY_LABEL,
                &repository.name,
            )?;
            items
                .iter()
                .map(|item| reconcile_result(item, &repository.name, request, revision))
                .collect()
        })?;

        wait_until(SETTLE_TIMEOUT, || self.check_idle())?;
        Ok(applied)
    }

    /// Checks that the work queue is empty. The new revision and the request each queue one
    /// reconciliation.
    fn check_idle(&self) -> Result<(), String> {
        let text =
            crate::testbed::http_client::request(self.metrics_port, "GET", "/metrics", None, None)?
                .body;
        let samples = text
            .lines()
            .filter(|line| !line.starts_with('#') && line.contains("\"kustomization\""));
        let mut busy = samples.filter(|line| {
            let is_work_gauge = line.starts_with("workqueue_depth{")
                || line.starts_with("controller_runtime_active_workers{");
            is_work_gauge && !line.ends_with(" 0")
        });

        busy.next().map_or(Ok(()), |line| Err(line.to_owned()))
    }

    /// Returns the name and the memory in MiB of each controller.
    pub(crate) fn memory_usage(&self) -> [(&'static str, u64); 2] {
        [self.kustomize.memory_usage(), self.source.memory_usage()]
    }
}

/// Flux's helm-controller for one namespace, so that a test can pause it.
pub(crate) struct HelmController {
    process: ServerProcess,
}

impl HelmController {
    /// Starts the controller. It gets its charts from the source-controller of [`FluxControllers`].
    pub(crate) fn start(kubernetes: &ControlPlane, namespace: &str) -> Result<Self, String> {
        kubernetes.install_crds(&[&crds("source-controller")?, &crds("helm-controller")?])?;
        // The controller exits if discovery does not list its kinds yet.
        let list = ["get", "helmreleases,helmcharts", "-n", namespace];
        wait_until(START_TIMEOUT, || kubernetes.kubectl(&list))?;

        let process = start_controller(
            &Arc::new(Sandbox::new()),
            kubernetes,
            "helm-controller",
            Some(namespace),
            free_port(),
            &[],
        )?;

        Ok(Self { process })
    }

    /// Runs `action` while the controller does nothing.
    pub(crate) fn while_paused(&self, action: impl FnOnce()) {
        self.process.signal(Signal::STOP).unwrap();
        action();
        self.process.signal(Signal::CONT).unwrap();
    }
}

/// Waits until a condition of a `HelmRelease` is true for its current spec, and returns the object.
pub(crate) fn wait_for_release(
    kubernetes: &ControlPlane,
    namespace: &str,
    name: &str,
    condition: &str,
) -> Result<Value, String> {
    let path =
        format!("/apis/helm.toolkit.fluxcd.io/v2/namespaces/{namespace}/helmreleases/{name}");
    wait_until(SETTLE_TIMEOUT, || {
        let release = kubernetes.read(&path)?;
        let generation = &release["metadata"]["generation"];
        let is_met = |found: &Value| {
            found["type"] == condition
                && found["status"] == "True"
                && found["observedGeneration"] == *generation
        };
        // The controller writes the conditions before the rest of the status.
        let is_complete = release["status"]["observedGeneration"] == *generation;
        let conditions = release["status"]["conditions"].as_array();
        if is_complete && conditions.is_some_and(|conditions| conditions.iter().any(is_met)) {
            Ok(release)
        } else {
            Err(release["status"].to_string())
        }
    })
}

/// Returns a `Kustomization` that deploys a folder of the repository.
pub(crate) fn kustomization(repository: &GiteaRepo<'_>, folder: &str) -> Value {
    let name = &repository.name;
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {
            "name": deployer_name(name, folder),
            "namespace": NAMESPACE,
            "labels": {REPOSITORY_LABEL: name},
        },
        "spec": {
            "interval": "1h",
            "timeout": "30s",
            "path": format!("./{folder}"),
            "prune": true,
            "sourceRef": {"kind": "GitRepository", "name": name},
        },
    })
}

/// Returns the name of the `Kustomization` or Argo CD `Application` that deploys a folder.
pub(crate) fn deployer_name(repository: &str, folder: &str) -> String {
    format!("{repository}.{}", folder.replace('/', "."))
}

/// Returns the folder of a `Kustomization` and its result. The outer error means that Flux has
/// not handled `request` yet, and the inner one that it could not apply the folder.
fn reconcile_result(
    kustomization: &Value,
    repository: &str,
    request: &str,
    revision: &str,
) -> Result<(String, Result<(), String>), String> {
    let name = kustomization["metadata"]["name"]
        .as_str()
        .unwrap_or_default();
    let status = &kustomization["status"];
    let has_revision = |field: &str| {
        status[field]
            .as_str()
            .is_some_and(|value| value.ends_with(revision))
    };
    let ready = status["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|condition| condition["type"] == "Ready");
    let ready = ready.unwrap_or(&Value::Null);

    let folder = name
        .strip_prefix(repository)
        .and_then(|name| name.strip_prefix('.'))
        .unwrap_or(name)
        .to_owned();
    if kustomization["spec"]["suspend"] == true {
        return Ok((folder, Err("suspended".to_owned())));
    }

    let is_handled =
        status["lastHandledReconcileAt"] == request && has_revision("lastAttemptedRevision");
    match (is_handled, ready["status"].as_str()) {
        (true, Some("True")) if has_revision("lastAppliedRevision") => Ok((folder, Ok(()))),
        (true, Some("False")) => Ok((
            folder,
            Err(ready["message"].as_str().unwrap_or_default().to_owned()),
        )),
        _ => Err(format!("{name}: {status}")),
    }
}

/// Returns the folder with the CRDs of a controller.
fn crds(name: &str) -> Result<PathBuf, String> {
    program::assets(name)
        .map(|path| path.join("config/crd/bases"))
        .ok_or(name.to_owned())
}

/// Starts a controller and waits until it is ready. Without `namespace`, it watches all of them.
fn start_controller(
    sandbox: &Arc<Sandbox>,
    kubernetes: &ControlPlane,
    name: &'static str,
    namespace: Option<&str>,
    metrics_port: u16,
    args: &[&str],
) -> Result<ServerProcess, String> {
    let health_port = free_port();
    let mut controller = program_command(sandbox, name)?;
    controller
        .env("KUBECONFIG", kubernetes.kubeconfig())
        .env("RUNTIME_NAMESPACE", namespace.unwrap_or(NAMESPACE))
        .env("TUF_ROOT", sandbox.folder("tuf"));
    controller.arg(format!("--watch-all-namespaces={}", namespace.is_none()));
    controller.args(["--enable-leader-election=false", "--events-addr="]);
    controller.args(["--kube-api-qps=500", "--kube-api-burst=1000"]);
    controller.arg(format!("--health-addr=127.0.0.1:{health_port}"));
    controller
        .arg(format!("--metrics-addr=127.0.0.1:{metrics_port}"))
        .args(args);
    let mut controller = ServerProcess::start(sandbox, name, controller)?;
    controller.wait_until_ready(START_TIMEOUT, || check_health(health_port, "/readyz"))?;

    Ok(controller)
}
