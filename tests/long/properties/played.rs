//! The cluster beside a repository: Flux applies what is merged, and the operator makes the backups that it is asked for.
//! Those on a storage that is down fail.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use crate::support::kube_api::{Api, Objects, path_of};
use crate::support::merged_incident::{CLUSTER, collector, kustomization, live, pod, running, source};
use crate::support::repo::{Run, World};

/// The kind of backups, as it stands in paths.
const BACKUPS: &str = "/perconaxtradbclusterbackups/";

/// What the cluster and the test both know.
#[derive(Default)]
struct Shared {
    /// The time.
    now: String,
    /// The endpoints that are down.
    down: BTreeSet<String>,
    /// The storages whose backups somebody deletes.
    emptied: BTreeSet<String>,
}

/// A repository with its cluster.
pub(crate) struct Played {
    pub(crate) world: World,
    api: Api,
    shared: Arc<Mutex<Shared>>,
    hour: u8,
}

impl Played {
    /// Starts the cluster of a repository.
    pub(crate) fn start(world: World) -> Self {
        let binlogs = pod("cluster1-pitr-x", 0, &running("2026-11-21T00:00:00Z"));
        let api = Api::start(vec![binlogs]);
        let shared = Arc::new(Mutex::new(Shared::default()));
        api.log("cluster1-pitr-x", "initializing collector\n");
        let known = Arc::clone(&shared);
        api.play(move |_, objects| operate(objects, &mut known.lock().unwrap()));
        std::fs::write(world.top().join("kubeconfig"), api.kubeconfig()).unwrap();
        let mut played = Self { world, api, shared, hour: 0 };
        played.pass();
        played.apply();
        played
    }

    /// Lets an hour pass.
    fn pass(&mut self) {
        self.hour += 1;
        self.shared.lock().unwrap().now = format!("2026-11-{:02}T{:02}:00:00Z", 22 + self.hour / 24, self.hour % 24);
    }

    /// Takes an endpoint down, or up again.
    pub(crate) fn outage(&self, endpoint: &str, is_down: bool) {
        let down = &mut self.shared.lock().unwrap().down;
        if is_down {
            down.insert(endpoint.to_owned())
        } else {
            down.remove(endpoint)
        };
    }

    /// Deletes every backup of a storage.
    pub(crate) fn empty(&self, storage: &str) {
        self.shared.lock().unwrap().emptied.insert(storage.to_owned());
    }

    /// Types a line an hour after the last one.
    pub(crate) fn typed(&mut self, line: &str) -> Run {
        self.pass();
        let script = format!("leeward() {{ {} \"$@\"; }}; {line}", env!("CARGO_BIN_EXE_leeward"));
        let mut shell = self.world.command("sh");
        shell.args(["-c", &script]).current_dir(self.world.repo()).stdin(Stdio::null()).env_remove("LEEWARD_DETAILS");
        shell
            .env("KUBECONFIG", self.world.top().join("kubeconfig"))
            .env("LEEWARD_NOW", &self.shared.lock().unwrap().now);
        let output = shell.output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        Run { code: output.status.code().unwrap_or(-1), stdout: text(output.stdout), stderr: text(output.stderr) }
    }

    /// Merges a branch, which a forge then deletes; Flux applies it.
    pub(crate) fn merge(&mut self, branch: &str) {
        self.pass();
        let now = self.shared.lock().unwrap().now.clone();
        let mut git = self.world.command("git");
        git.args(["merge", "-q", "--no-ff", "--no-edit", branch]).current_dir(self.world.repo());
        let merged = git.env("GIT_COMMITTER_DATE", &now).env("GIT_AUTHOR_DATE", &now).output().unwrap();
        assert!(merged.status.success(), "{branch}: {merged:?}");
        self.world.git(&["branch", "-q", "-D", branch]);
        self.apply();
    }

    /// Plays Flux.
    fn apply(&self) {
        let revision = self.world.git(&["rev-parse", "main"]);
        for object in [source(&revision), kustomization(&revision), live(&self.world, &revision)] {
            self.api.put(object);
        }
    }
}

/// Plays the operator: each new backup ends at once, and the collector runs where point-in-time recovery is on.
fn operate(objects: &mut Objects, shared: &mut Shared) {
    let Some(backup) = objects.get(CLUSTER).map(|cluster| cluster["spec"]["backup"].clone()) else { return };
    let pitr = &backup["pitr"];
    let deployment = collector(&backup["storages"][pitr["storageName"].as_str().unwrap()]["s3"], 1);
    let path = path_of(&deployment);
    if pitr["enabled"] == true {
        objects.insert(path, deployment)
    } else {
        objects.remove(&path)
    };
    objects.retain(|path, object| {
        !path.contains(BACKUPS) || !shared.emptied.contains(object["spec"]["storageName"].as_str().unwrap_or_default())
    });
    shared.emptied.clear();
    for (path, object) in objects.iter_mut().filter(|(path, _)| path.contains(BACKUPS)) {
        if object["status"].is_null() {
            let name = path.rsplit('/').next().unwrap();
            object["metadata"]["creationTimestamp"] = shared.now.clone().into();
            object["status"] =
                ended(name, &backup["storages"][object["spec"]["storageName"].as_str().unwrap()], shared);
        }
    }
}

/// Returns the status of a backup on a storage.
fn ended(name: &str, storage: &Value, shared: &Shared) -> Value {
    let s3 = &storage["s3"];
    let endpoint = s3["endpointUrl"].as_str().unwrap_or_default();
    if shared.down.contains(endpoint) {
        return json!({"state": "Failed"});
    }
    let destination = match s3["bucket"].as_str() {
        Some(bucket) => format!("s3://{bucket}/{name}-full"),
        None => format!("pvc/xb-{name}"),
    };
    json!({"state": "Succeeded", "completed": shared.now, "destination": destination, "s3": s3})
}
