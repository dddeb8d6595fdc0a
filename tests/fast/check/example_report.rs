//! Records the example report in `overlays/live`, from a week of backups on fake servers.
//!
//! `LEEWARD_UPDATE=1 cargo test --test fast check::example_report` rewrites it.

use std::path::Path;

use serde_json::{Value, json};

use crate::support::kube_api::FakeKubeApi;
use crate::support::object_store::ObjectStore;
use crate::support::repo::{TestRepo, env_var};
use crate::support::stored_backup::{BackupFiles, Objects, binlog, chunk_key};
use crate::support::stored_sites::operator_pod;

struct ExampleFleet {
    repo: TestRepo,
    api: FakeKubeApi,
    storage: ObjectStore,
}

impl ExampleFleet {
    /// Points all storages of the example repository at fakes.
    fn start() -> Self {
        let repo = TestRepo::gitops();
        let storage = ObjectStore::start();
        let target = ObjectStore::start();
        target.put("pxc-dr", Objects::new());

        let manifest = repo
            .read("base/pxc/cluster.yaml")
            .replace("https://minio.a.example:9000", &storage.endpoint())
            .replace(
                "region: eu-central-1",
                &format!("endpointUrl: {}", storage.endpoint()),
            );
        repo.write("base/pxc/cluster.yaml", &manifest);
        let settings = format!("{}\n    keyExpires: 2027-06-01", target.endpoint());
        repo.replace("leeward.yaml", "https://minio.b.example:9000", &settings);
        repo.append("leeward.yaml", "readSecrets: true\n");
        repo.commit("Use the fakes");

        Self {
            repo,
            api: FakeKubeApi::start(Vec::new()),
            storage,
        }
    }

    /// Applies a root with its Secrets, and returns its cluster.
    fn deploy(&self, root: &str) -> Value {
        let built = self.repo.leeward(&["build", root]).success();
        let mut cluster: Value = serde_yaml::from_str(&built.stdout).unwrap();
        cluster["status"] = json!({"state": "ready"});
        self.api.put(cluster.clone());

        let mut operator = operator_pod("1.19.0");
        operator["metadata"]["namespace"] = cluster["metadata"]["namespace"].clone();
        self.api.put(operator);

        for storage in ["minio-a", "minio-b", "archive"] {
            self.api.put(json!({
                "apiVersion": "v1",
                "kind": "Secret",
                "metadata": {
                    "name": format!("{storage}-credentials"),
                    "namespace": cluster["metadata"]["namespace"],
                },
                "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
            }));
        }
        cluster
    }

    /// Adds a backup that ends with transaction `100 * day`, and returns its path in the bucket.
    fn back_up(&self, cluster: &Value, storage: &str, day: u64) -> String {
        let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];
        let (bucket, folder) = s3["bucket"].as_str().unwrap().split_once('/').unwrap();
        let path = format!("{folder}/cluster1-2026-11-{day}-00:00:00-full");
        self.storage
            .put(bucket, BackupFiles::new(100 * day).objects(&path));

        self.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {
                "name": format!("{storage}-nov-{day}"),
                "namespace": cluster["metadata"]["namespace"],
                "creationTimestamp": format!("2026-11-{day}T00:00:00Z"),
            },
            "spec": {"pxcCluster": "cluster1", "storageName": storage},
            "status": {
                "state": "Succeeded",
                "completed": format!("2026-11-{day}T00:20:00Z"),
                "destination": format!("s3://{bucket}/{path}"),
                "s3": s3,
            },
        }));
        path
    }

    fn add_binlog(&self, folder: &str, start: &str, transactions: &str) {
        let start = format!("2026-11-{start}:00Z");
        self.storage
            .put("pxc-a", binlog(folder, &start, transactions));
    }
}

#[test]
fn the_recording_is_the_output_of_check() {
    let fleet = ExampleFleet::start();
    let healthy = fleet.deploy("clusters/prod-a/pxc");
    for day in 16..=22 {
        fleet.back_up(&healthy, "minio-a", day);
    }
    fleet.back_up(&healthy, "archive", 15);
    fleet.add_binlog("cluster1-binlogs", "22T09:58", "1401-2250");

    let failing = fleet.deploy("clusters/prod-b/pxc");
    let paths = [16, 17, 18, 19, 20].map(|day| fleet.back_up(&failing, "minio-a", day));
    fleet.back_up(&failing, "archive", 15);
    fleet.storage.change("pxc-a", |objects| {
        objects.remove(&chunk_key(&paths[1], "ibdata1", 1));
    });
    fleet.add_binlog("cluster2-binlogs", "18T09:00", "1401-1840");
    fleet.add_binlog("cluster2-binlogs", "18T23:00", "1891-1950");
    fleet.add_binlog("cluster2-binlogs", "22T09:58", "1951-2250");
    let propose = [
        "propose",
        "--cluster",
        "pxc-b/cluster1",
        "--storage",
        "minio-a",
    ];
    fleet
        .repo
        .leeward_with_env(&propose, &[("LEEWARD_NOW", "2026-11-21T01:00:00Z")])
        .success();

    fleet.repo.write(
        "../kubeconfig",
        &fleet.api.kubeconfig().replace("here", "prod"),
    );
    let run = fleet.repo.leeward_with_env(
        &["check", "--format", "json", "--context", "prod"],
        &[("KUBECONFIG", "../kubeconfig")],
    );

    // The commit depends on the ports of the fakes.
    let report = run
        .stdout
        .replace(&fleet.repo.rev_parse("main"), &"1a2b3c4d".repeat(5));
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/live/readiness.json");
    if env_var("LEEWARD_UPDATE").is_some() {
        std::fs::write(&file, &report).unwrap();
    }
    assert_eq!(std::fs::read_to_string(file).unwrap(), report);
}
