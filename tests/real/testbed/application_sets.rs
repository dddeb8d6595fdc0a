//! Runs Argo CD's ApplicationSet controller, to learn which Applications it generates.
//!
//! It has a namespace of its own, which no application controller watches. So nothing is deployed,
//! and no repository or cluster that an Application names is contacted.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};

use crate::testbed::argocd_processes::{RepoServer, START_TIMEOUT, component_command, configure};
use crate::testbed::http_client::exchange;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::ServerProcess;
use crate::testbed::sandbox::{Sandbox, free_port, unique_number};
use crate::testbed::wait::wait_until;

const NAMESPACE: &str = "application-sets";
const SETS: &str = "/apis/argoproj.io/v1alpha1/namespaces/application-sets/applicationsets";
const APPLICATIONS: &str = "/apis/argoproj.io/v1alpha1/namespaces/application-sets/applications";
const SECRETS: &str = "/api/v1/namespaces/application-sets/secrets";
const CLUSTER_SELECTOR: &str = "labelSelector=argocd.argoproj.io%2Fsecret-type%3Dcluster";
const GENERATE_TIMEOUT: Duration = Duration::from_mins(3);
/// The controller reads clusters from a cache, and does not show when that has caught up.
const CACHE_DELAY: Duration = Duration::from_secs(1);

pub(crate) struct ApplicationSetController {
    controller: ServerProcess,
    repo_server: RepoServer,
    kubernetes: Arc<ControlPlane>,
    /// The registered clusters. Every ApplicationSet sees them, so the lock admits one at a time.
    clusters: Mutex<Vec<Value>>,
    /// Its own sandbox keeps the repo-server's files apart from those of another Argo CD.
    _sandbox: Arc<Sandbox>,
}

impl ApplicationSetController {
    pub(crate) fn start(kubernetes: &Arc<ControlPlane>) -> Result<Self, String> {
        let sandbox = Arc::new(Sandbox::new());
        configure(kubernetes, NAMESPACE)?;
        let repo_server = RepoServer::start(&sandbox, kubernetes)?;

        let probe_port = free_port();
        let name = "argocd-applicationset-controller";
        let mut command = component_command(&sandbox, kubernetes, name)?;
        command.env("ARGOCD_NAMESPACE", NAMESPACE).args([
            format!("--namespace={NAMESPACE}"),
            format!("--argocd-repo-server=127.0.0.1:{}", repo_server.port),
            "--repo-server-plaintext".to_owned(),
            format!("--probe-addr=127.0.0.1:{probe_port}"),
            format!("--metrics-addr=127.0.0.1:{}", free_port()),
            format!("--webhook-addr=127.0.0.1:{}", free_port()),
        ]);
        let mut controller = ServerProcess::start(&sandbox, name, command)?;
        // Not every version serves a health check, so any answer will do.
        controller.wait_until_ready(START_TIMEOUT, || {
            exchange(probe_port, "GET /healthz HTTP/1.0\r\n\r\n")
                .map(drop)
                .map_err(|error| error.to_string())
        })?;

        Ok(Self {
            controller,
            repo_server,
            kubernetes: Arc::clone(kubernetes),
            clusters: Mutex::default(),
            _sandbox: sandbox,
        })
    }

    /// Returns the Applications for the `spec` of an ApplicationSet, given the Secrets of `clusters`.
    ///
    /// # Errors
    /// Fails if the API server or the controller rejects the ApplicationSet. Panics if the testbed
    /// fails, so that a caller may keep the result.
    pub(crate) fn generate(&self, spec: &Value, clusters: &[Value]) -> Result<Vec<Value>, String> {
        let mut registered = self.clusters.lock().unwrap();
        if *registered != clusters {
            self.register(clusters);
            clusters.clone_into(&mut registered);
        }

        // Without an application controller, a finalizer would block the deletion forever.
        let mut spec = spec.clone();
        spec["syncPolicy"] = json!({"preserveResourcesOnDeletion": true});
        spec["template"]["metadata"]["finalizers"] = json!([]);
        spec["strategy"] = Value::Null;

        let name = format!("set-{}", unique_number());
        let set = json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "ApplicationSet",
            "metadata": {"name": name},
            "spec": spec,
        });
        self.kubernetes.send("POST", SETS, Some(&set))?;

        let result = self.wait_for_result(&name);
        let applications = self.kubernetes.read(APPLICATIONS).unwrap();
        for collection in [SETS, APPLICATIONS] {
            self.kubernetes.send("DELETE", collection, None).unwrap();
        }
        result?;

        let applications = applications["items"].as_array().unwrap().iter();
        Ok(applications
            .filter(|item| item["metadata"]["ownerReferences"][0]["name"] == name.as_str())
            .map(without_server_fields)
            .collect())
    }

    /// Returns the name and the memory in MiB of each process.
    pub(crate) fn memory_usage(&self) -> Vec<(&'static str, u64)> {
        let mut usage = vec![self.controller.memory_usage()];
        usage.extend(self.repo_server.memory_usage());
        usage
    }

    fn register(&self, clusters: &[Value]) {
        let registered = format!("{SECRETS}?{CLUSTER_SELECTOR}");
        self.kubernetes.send("DELETE", &registered, None).unwrap();

        for cluster in clusters {
            let mut secret = cluster.clone();
            secret["metadata"]["namespace"] = json!(NAMESPACE);
            // The API server rejects a Secret that Git holds in encrypted form.
            let _rejected = self.kubernetes.send("POST", SECRETS, Some(&secret));
        }
        std::thread::sleep(CACHE_DELAY);
    }

    /// Waits until the controller has created all Applications, or reports why it cannot.
    fn wait_for_result(&self, name: &str) -> Result<(), String> {
        let result = wait_until(GENERATE_TIMEOUT, || {
            let set = self.kubernetes.read(&format!("{SETS}/{name}"))?;
            let conditions = set["status"]["conditions"].as_array().into_iter().flatten();

            for condition in conditions.filter(|condition| condition["status"] == "True") {
                let message = condition["message"].as_str().unwrap_or_default();
                // The controller retries after an error of the repo-server or the API server.
                let is_temporary = ["rpc error", "already exists", "not found"]
                    .iter()
                    .any(|text| message.contains(text));
                match condition["type"].as_str() {
                    Some("ResourcesUpToDate") => return Ok(Ok(())),
                    Some("ErrorOccurred") if !is_temporary => return Ok(Err(message.to_owned())),
                    _ => {}
                }
            }
            Err(set["status"].to_string())
        });

        result.unwrap_or_else(|error| panic!("{error}\n{}", self.controller.log_tail()))
    }
}

fn without_server_fields(application: &Value) -> Value {
    let metadata = &application["metadata"];
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": metadata["name"],
            "labels": metadata["labels"],
            "annotations": metadata["annotations"],
        },
        "spec": application["spec"],
    })
}
