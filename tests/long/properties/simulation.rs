//! Simulates the Kubernetes cluster that belongs to a test repository, on top of the fake API
//! server.
//!
//! A simulated Flux applies each merge. A simulated operator finishes each Backup at once, and
//! fails it if its endpoint is down. Every command and every merge advances the clock by one hour.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::support::kube_api::{FakeKubeApi, Objects, object_path};
use crate::support::merged_incident::{
    CLUSTER_PATH, applied_cluster, collector_deployment, collector_pod, flux_kustomization,
    flux_source, running_since,
};
use crate::support::repo::{Run, TestRepo};

/// The part of an API path that identifies a Backup.
const BACKUP_PATH: &str = "/perconaxtradbclusterbackups/";

/// The state that the test shares with the simulated operator.
#[derive(Default)]
struct OperatorState {
    /// The simulated time, in RFC 3339.
    now: String,
    failed_endpoints: BTreeSet<String>,
    /// Storages whose Backups are deleted at the next API request.
    storages_to_empty: BTreeSet<String>,
}

pub(crate) struct Simulation {
    pub(crate) repo: TestRepo,
    api: FakeKubeApi,
    state: Arc<Mutex<OperatorState>>,
    hour: u8,
}

impl Simulation {
    pub(crate) fn start(repo: TestRepo) -> Self {
        let collector_pod =
            collector_pod("cluster1-pitr-x", 0, &running_since("2026-11-21T00:00:00Z"));
        let api = FakeKubeApi::start(vec![collector_pod]);
        let state = Arc::new(Mutex::new(OperatorState::default()));

        api.set_pod_log("cluster1-pitr-x", "initializing collector\n");
        let operator_state = Arc::clone(&state);
        api.before_request(move |_, objects| {
            simulate_operator(objects, &mut operator_state.lock().unwrap());
        });
        std::fs::write(repo.temp_dir().join("kubeconfig"), api.kubeconfig()).unwrap();

        let mut simulation = Self {
            repo,
            api,
            state,
            hour: 0,
        };
        simulation.advance_clock();
        simulation.simulate_flux();
        simulation
    }

    fn advance_clock(&mut self) {
        self.hour += 1;
        self.state.lock().unwrap().now = format!(
            "2026-11-{:02}T{:02}:00:00Z",
            22 + self.hour / 24,
            self.hour % 24
        );
    }

    pub(crate) fn stop_endpoint(&self, endpoint: &str) {
        self.state
            .lock()
            .unwrap()
            .failed_endpoints
            .insert(endpoint.to_owned());
    }

    pub(crate) fn start_endpoint(&self, endpoint: &str) {
        self.state.lock().unwrap().failed_endpoints.remove(endpoint);
    }

    pub(crate) fn delete_backups(&self, storage: &str) {
        self.state
            .lock()
            .unwrap()
            .storages_to_empty
            .insert(storage.to_owned());
    }

    /// Empties the storages that have Backups, but no schedule.
    pub(crate) fn empty_unused_storages(&self) {
        let cluster = self.api.objects("perconaxtradbclusters").remove(0);
        let schedules = cluster["spec"]["backup"]["schedule"].as_array().unwrap();
        for backup in self.api.objects("perconaxtradbclusterbackups") {
            let storage = &backup["spec"]["storageName"];
            if !schedules
                .iter()
                .any(|schedule| schedule["storageName"] == *storage)
            {
                self.delete_backups(storage.as_str().unwrap());
            }
        }
    }

    /// Runs a command line in a shell that has access to the simulated cluster.
    pub(crate) fn run_shell(&mut self, line: &str) -> Run {
        self.advance_clock();
        let mut shell = self.repo.shell_command(line);
        shell
            .env("KUBECONFIG", self.repo.temp_dir().join("kubeconfig"))
            .env("LEEWARD_NOW", &self.state.lock().unwrap().now);
        Run::from_command(&mut shell)
    }

    /// Merges a branch, deletes it as a forge would, and deploys the result.
    pub(crate) fn merge(&mut self, branch: &str) {
        self.advance_clock();
        let now = self.state.lock().unwrap().now.clone();
        let mut git = self.repo.command_in_repo("git");
        git.args(["merge", "-q", "--no-ff", "--no-edit", branch]);
        let merged = git
            .env("GIT_COMMITTER_DATE", &now)
            .env("GIT_AUTHOR_DATE", &now)
            .output()
            .unwrap();
        assert!(merged.status.success(), "{branch}: {merged:?}");

        self.repo.git(&["branch", "-q", "-D", branch]);
        self.simulate_flux();
    }

    /// Updates the live objects to the state of `main`.
    fn simulate_flux(&self) {
        let revision = self.repo.git(&["rev-parse", "main"]);
        for object in [
            flux_source(&revision),
            flux_kustomization(&revision),
            applied_cluster(&self.repo, &revision),
        ] {
            self.api.put(object);
        }
    }
}

/// Finishes new Backups, and runs the binlog collector if point-in-time recovery is on.
fn simulate_operator(objects: &mut Objects, state: &mut OperatorState) {
    let Some(backup_spec) = objects
        .get(CLUSTER_PATH)
        .map(|cluster| cluster["spec"]["backup"].clone())
    else {
        return;
    };

    let pitr = &backup_spec["pitr"];
    let available_replicas = 1;
    let s3 = &backup_spec["storages"][pitr["storageName"].as_str().unwrap()]["s3"];
    let mut deployment = collector_deployment(s3, available_replicas);
    let variables = &mut deployment["spec"]["template"]["spec"]["containers"][0]["env"];
    let region = json!({"name": "DEFAULT_REGION", "value": s3["region"]});
    variables.as_array_mut().unwrap().push(region);
    let path = object_path(&deployment);
    if pitr["enabled"] == true {
        objects.insert(path, deployment);
    } else {
        objects.remove(&path);
    }

    objects.retain(|path, object| {
        let storage = object["spec"]["storageName"].as_str().unwrap_or_default();
        let is_deleted = path.contains(BACKUP_PATH) && state.storages_to_empty.contains(storage);
        !is_deleted
    });
    state.storages_to_empty.clear();

    // A Backup without a status is new.
    for (path, object) in objects
        .iter_mut()
        .filter(|(path, _)| path.contains(BACKUP_PATH))
    {
        if object["status"].is_null() {
            let name = path.rsplit('/').next().unwrap();
            object["metadata"]["creationTimestamp"] = state.now.clone().into();
            object["status"] = final_backup_status(
                name,
                &backup_spec["storages"][object["spec"]["storageName"].as_str().unwrap()],
                state,
            );
        }
    }
}

fn final_backup_status(name: &str, storage: &Value, state: &OperatorState) -> Value {
    let s3 = &storage["s3"];
    let endpoint = s3["endpointUrl"].as_str().unwrap_or_default();
    if state.failed_endpoints.contains(endpoint) {
        return json!({"state": "Failed"});
    }
    let destination = match s3["bucket"].as_str() {
        Some(bucket) => format!("s3://{bucket}/{name}-full"),
        None => format!("pvc/xb-{name}"),
    };
    json!({"state": "Succeeded", "completed": state.now, "destination": destination, "s3": s3})
}
