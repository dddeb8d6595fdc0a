//! An incident of the site `eu`, with two object stores and an API server for each site. The site
//! `us` has a cluster of the same name.

use serde_json::{Value, json};

use crate::support::kube_api::FakeKubeApi;
use crate::support::merged_incident::{collector_deployment, collector_pod, running_since};
use crate::support::object_store::ObjectStore;
use crate::support::repo::{Run, kustomize_build};
use crate::support::stored_backup::{BackupFiles, binlog};
use crate::support::two_sites::{
    CONTEXTS, MANIFEST, TwoSites, merge_kubeconfigs, succeeded_backup,
};

pub(super) const KUBECONFIG: &str = "--kubeconfig ../kubeconfig";
pub(super) const WITH_KEYS: &str = "--kubeconfig ../kubeconfig --read-secrets";
/// The time of all runs, commits and Backups.
const NOW: &str = "2026-11-22T12:00:00Z";

pub(super) struct StoredIncident {
    pub(super) sites: TwoSites,
    /// The original server. Backups are in bucket `pxc`, and binlogs in bucket `logs`, with the
    /// Secret `log-keys`.
    pub(super) home: ObjectStore,
    /// The server of the target `new`.
    pub(super) away: ObjectStore,
    pub(super) eu: FakeKubeApi,
    pub(super) us: FakeKubeApi,
}

impl StoredIncident {
    /// Merges stage protect of an action.
    pub(super) fn protected(action: &str) -> Self {
        let sites = TwoSites::new(CONTEXTS);
        let (home, away) = (ObjectStore::start(), ObjectStore::start());
        let manifest = sites
            .repo
            .read(MANIFEST)
            .replace("http://127.0.0.1:1", &home.endpoint())
            .replace(
                "pxc/binlogs, region: us-east-1, credentialsSecret: keys",
                "logs/db, region: us-east-1, credentialsSecret: log-keys",
            );
        sites.repo.write(MANIFEST, &manifest);
        sites.edit("leeward.yaml", "http://127.0.0.1:2", &away.endpoint());
        sites.propose_and_merge(&format!(
            "--incident down --storage old --to new --action {action}"
        ));

        let incident = Self {
            sites,
            home,
            away,
            eu: FakeKubeApi::start(vec![secret("keys")]),
            us: FakeKubeApi::start(vec![secret("keys"), secret("log-keys")]),
        };
        let kubeconfig = merge_kubeconfigs([incident.eu.kubeconfig(), incident.us.kubeconfig()]);
        std::fs::write(
            incident.sites.repo.temp_dir().join("kubeconfig"),
            kubeconfig,
        )
        .unwrap();
        incident.apply();
        incident
    }

    /// Merges both stages, and stores a backup at home that the binlogs on the target continue.
    pub(super) fn ready_for_failback(action: &str) -> Self {
        let incident = Self::protected(action);
        incident
            .merge("resume", "--confirmed-backup full-1")
            .success();
        incident.back_up("at-home", "old");
        incident.add_binlog("new-binlogs", "90-120");
        incident
    }

    /// Gives the original binlog location its Secret and its bucket.
    pub(super) fn repair_home(&self) {
        self.eu.put(secret("log-keys"));
        self.home.put("logs", [].into());
    }

    fn cluster(&self, site: &str) -> Value {
        serde_yaml::from_str(&kustomize_build(&self.sites.repo.path().join(site))).unwrap()
    }

    /// Simulates that the controller and the operator apply the base branch.
    fn apply(&self) {
        let mut cluster = self.cluster("eu");
        let spec = &cluster["spec"]["backup"];
        let binlog_storage = &spec["storages"][spec["pitr"]["storageName"].as_str().unwrap()];
        let mut collector = collector_deployment(&binlog_storage["s3"], 1);
        collector["metadata"]["name"] = json!("db-pitr");
        collector["metadata"]["namespace"] = json!("shop");
        let mut pod = collector_pod("db-pitr-1", 0, &running_since("2026-11-22T10:00:00Z"));
        pod["metadata"]["namespace"] = json!("shop");
        self.eu.put(collector);
        self.eu.put(pod);
        self.eu.set_pod_log("db-pitr-1", "initializing collector\n");

        cluster["metadata"]["generation"] = json!(1);
        cluster["status"] = json!({"state": "ready", "observedGeneration": 1});
        self.eu.put(cluster);
        self.us.put(self.cluster("us"));
    }

    /// Returns the server, the bucket and the folder of a storage.
    pub(super) fn locate(&self, storage: &str) -> (&ObjectStore, String, String) {
        let spec = self.sites.build_spec("eu");
        let s3 = &spec["storages"][storage]["s3"];
        let (bucket, folder) = s3["bucket"].as_str().unwrap().split_once('/').unwrap();
        let is_home = s3["endpointUrl"] == self.home.endpoint();

        let store = if is_home { &self.home } else { &self.away };
        (store, bucket.to_owned(), folder.to_owned())
    }

    /// Creates a Backup with the transactions up to 100, and its objects in `FOLDER/NAME`.
    pub(super) fn back_up(&self, name: &str, storage: &str) {
        let (store, bucket, folder) = self.locate(storage);
        let path = format!("{folder}/{name}");
        store.put(&bucket, BackupFiles::new(100).objects(&path));

        let mut backup = succeeded_backup(&self.cluster("eu"), storage);
        backup["metadata"]["name"] = json!(name);
        backup["metadata"]["creationTimestamp"] = json!(NOW);
        backup["status"]["completed"] = json!(NOW);
        backup["status"]["destination"] = json!(format!("s3://{bucket}/{path}"));
        self.eu.put(backup);
    }

    /// Deletes the first chunk of each file of a Backup.
    pub(super) fn damage(&self, name: &str, storage: &str) {
        let (store, bucket, folder) = self.locate(storage);
        let prefix = format!("{folder}/{name}/");
        store.change(&bucket, |objects| {
            objects.retain(|key, _| !(key.starts_with(&prefix) && key.ends_with("00000")));
        });
    }

    pub(super) fn add_binlog(&self, storage: &str, transactions: &str) {
        let (store, bucket, folder) = self.locate(storage);
        let objects = binlog(&folder, NOW, transactions);
        store.put(&bucket, objects);
    }

    /// Runs a command line without the program's name.
    pub(super) fn run(&self, line: &str) -> Run {
        self.run_at(NOW, line)
    }

    pub(super) fn run_at(&self, now: &str, line: &str) -> Run {
        let args: Vec<&str> = line.split_whitespace().collect();
        let repo = &self.sites.repo;
        let run = repo.leeward_with_env(&args, &[("LEEWARD_NOW", now)]);
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    /// Proposes a stage. If that succeeds, merges and applies it.
    pub(super) fn merge(&self, stage: &str, flags: &str) -> Run {
        self.merge_at(NOW, stage, flags)
    }

    pub(super) fn merge_at(&self, now: &str, stage: &str, flags: &str) -> Run {
        let line = format!("propose --incident down --stage {stage} {flags}");
        let run = self.run_at(now, &line);
        if run.code == 0 {
            let branch = format!("leeward/down/{stage}");
            self.sites.repo.fast_forward(&branch);
            self.sites.repo.git(&["branch", "-q", "-d", &branch]);
            self.apply();
        }
        run
    }

    /// Plans a stage, and returns the findings for the cluster.
    pub(super) fn findings(&self, stage: &str, flags: &str) -> Findings {
        let line = format!("plan --incident down --stage {stage} {flags} --format json");
        let run = self.run(&line);
        let report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}"));
        Findings(
            report["clusters"][0]["findings"]
                .as_array()
                .unwrap()
                .clone(),
        )
    }
}

#[derive(Debug)]
pub(super) struct Findings(Vec<Value>);

impl Findings {
    /// Asserts that there is a finding with this id, level and text, and returns its hint.
    #[track_caller]
    pub(super) fn assert_has(&self, level: &str, id: &str, text: &str) -> &str {
        let finding = self.0.iter().find(|finding| {
            finding["id"] == id
                && finding["level"] == level
                && finding["fact"].as_str().unwrap().contains(text)
        });
        let finding = finding.unwrap_or_else(|| panic!("no {level} {id}: {text}\n{self:#?}"));
        finding["hint"].as_str().unwrap_or_default()
    }

    #[track_caller]
    pub(super) fn assert_lacks(&self, id: &str) {
        assert!(
            self.0.iter().all(|finding| finding["id"] != id),
            "{self:#?}"
        );
    }
}

fn secret(name: &str) -> Value {
    // Both values are `sesame`.
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": "shop"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
    })
}
