//! An API server with Flux and Argo CD, and a chart repository on loopback.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use crate::support::helm_chart;
use crate::support::http::{Server, closed_port};
use crate::support::repo::{copy_dir, search_path};
use crate::testbed::argocd_processes::ArgoCd;
use crate::testbed::flux::{FluxControllers, HelmController, wait_for_release};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::run_checked;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, chart_repository, program, pxc_objects};

const CLUSTERS: &str = "/apis/pxc.percona.com/v1/namespaces/db/perconaxtradbclusters";
const DEPLOY_TIMEOUT: Duration = Duration::from_mins(1);
/// The version of the chart that the cases pin.
const PINNED_VERSION: &str = "1.18.0";

pub(super) struct Site<'a> {
    pub(super) testbed: &'a Testbed,
    // These three are dropped first, because they are clients of the API server.
    _helm_controller: HelmController,
    pub(super) flux: FluxControllers,
    pub(super) argo: ArgoCd,
    pub(super) kubernetes: Arc<ControlPlane>,
    /// Serves the test chart as `percona/pxc-db`.
    pub(super) charts: Server,
    /// The addresses of the two storages. Nothing listens there.
    pub(super) old_endpoint: String,
    pub(super) new_endpoint: String,
    /// The home directory of Helm.
    home: PathBuf,
}

impl<'a> Site<'a> {
    pub(super) fn start(testbed: &'a Testbed) -> Self {
        let sandbox = Arc::new(Sandbox::new());
        let kubernetes = Arc::new(ControlPlane::start(&sandbox).unwrap());
        let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real");
        let everest = tests.join("deployers/everest-crds.yaml");
        pxc_objects::install_crds(&kubernetes);
        kubernetes.install_crds(&[&everest]).unwrap();
        kubernetes.create_namespace("db").unwrap();

        let site = Self {
            testbed,
            _helm_controller: HelmController::start(&kubernetes, "db").unwrap(),
            flux: FluxControllers::start(&sandbox, &kubernetes).unwrap(),
            argo: ArgoCd::start(&sandbox, &kubernetes).unwrap(),
            kubernetes,
            charts: publish_charts(testbed, sandbox.folder("charts")),
            old_endpoint: format!("http://127.0.0.1:{}", closed_port()),
            new_endpoint: format!("http://127.0.0.1:{}", closed_port()),
            home: sandbox.folder("helm"),
        };
        let add_repository = format!("helm repo add percona {}", site.charts.url());
        site.shell(&site.home, &add_repository);
        site
    }

    /// Prepares a command that has access to the site, and `helm` and `kubectl` in its `PATH`.
    pub(super) fn command(&self, name: &str, folder: &Path) -> Command {
        let tools = ["helm", "kubectl"].map(|tool| program::path(tool).unwrap().with_file_name(""));
        let path = std::env::join_paths(
            tools
                .into_iter()
                .chain(std::env::split_paths(&search_path())),
        )
        .unwrap();

        let mut command = self.testbed.command(name);
        command
            .current_dir(folder)
            .env("PATH", path)
            .env("HOME", &self.home)
            .env("KUBECONFIG", self.kubernetes.kubeconfig());
        command
    }

    #[track_caller]
    pub(super) fn shell(&self, folder: &Path, script: &str) {
        run_checked(self.command("sh", folder).args(["-ec", script]));
    }

    /// Waits until helm-controller has released the current spec of `db/shop`.
    pub(super) fn wait_for_helm_release(&self) {
        wait_for_release(&self.kubernetes, "db", "shop", "Ready").unwrap();
    }

    pub(super) fn clusters(&self) -> Vec<Value> {
        serde_json::from_value(self.kubernetes.read(CLUSTERS).unwrap()["items"].take()).unwrap()
    }

    /// Waits until the only schedule of the only cluster writes to `endpoint`, and returns the `s3`
    /// settings of its storage.
    #[track_caller]
    pub(super) fn wait_for_backups_on(&self, endpoint: &str) -> Value {
        wait_until(DEPLOY_TIMEOUT, || {
            let clusters = self.clusters();
            let [cluster] = clusters.as_slice() else {
                return Err(format!("{} clusters", clusters.len()));
            };
            let backup = &cluster["spec"]["backup"];
            assert_eq!(backup["schedule"].as_array().unwrap().len(), 1, "{backup}");

            let storage = backup["schedule"][0]["storageName"].as_str().unwrap();
            let s3 = &backup["storages"][storage]["s3"];
            if s3["endpointUrl"] == endpoint {
                Ok(s3.clone())
            } else {
                Err(backup.to_string())
            }
        })
        .unwrap()
    }

    /// Removes what a scenario has deployed. The Secrets include Helm's releases.
    pub(super) fn remove_deployments(&self) {
        let script = "
            kubectl delete kustomizations,applications --all --all-namespaces
            kubectl delete helmreleases --all -n db
            kubectl delete pxc,pxc-backup,secrets --all -n db
        ";
        self.shell(&self.home, script);
    }
}

/// Serves the test chart in its own version and in [`PINNED_VERSION`].
fn publish_charts(testbed: &Testbed, folder: PathBuf) -> Server {
    let pinned = folder.join("pinned");
    let newest = folder.join("newest");
    copy_dir(&helm_chart::folder(), &newest);

    // The test chart lacks Helm's conventional label, from which `init` takes the version.
    let template = newest.join("templates/cluster.yaml");
    let label = "\n  labels: {helm.sh/chart: 'pxc-db-{{ .Chart.Version }}'}\nspec:";
    let text = std::fs::read_to_string(&template).unwrap();
    std::fs::write(template, text.replace("\nspec:", label)).unwrap();

    copy_dir(&newest, &pinned);
    for file in ["Chart.yaml", "values.yaml"] {
        let text = std::fs::read_to_string(pinned.join(file)).unwrap();
        std::fs::write(
            pinned.join(file),
            text.replace(helm_chart::VERSION, PINNED_VERSION),
        )
        .unwrap();
    }

    chart_repository::serve(testbed, folder, &[newest, pinned])
}
