//! One site of a [`crate::support::advance::world::World`]: a fake API server, and the work of its operator.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::support::kube_api::FakeKubeApi;
use crate::support::live_cluster::{backup_pod, failed_container};
use crate::support::merged_incident::{collector_deployment, collector_pod, running_since};
use crate::support::two_sites::{SITES, succeeded_backup};

/// The access key with which every site starts.
pub(crate) const FIRST_KEY: &str = "sesame";

const CLUSTERS: &str = "perconaxtradbclusters";
const BACKUPS: &str = "perconaxtradbclusterbackups";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
const ANCESTOR: &str = "percona.com/backup-ancestor";
const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/shop/deployments";

pub(crate) struct Site {
    pub(crate) name: &'static str,
    pub(crate) api: FakeKubeApi,
}

impl Site {
    pub(crate) fn start(name: &'static str) -> Self {
        let api = FakeKubeApi::start(Vec::new());
        let site = Self { name, api };
        site.store_key(FIRST_KEY);
        site
    }

    /// Writes the Secret that all storages use.
    pub(crate) fn store_key(&self, access_key: &str) {
        self.api.put(json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "keys", "namespace": "shop"},
            "data": {"AWS_ACCESS_KEY_ID": STANDARD.encode(access_key), "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
        }));
    }

    pub(crate) fn has_first_key(&self) -> bool {
        let secrets = self.api.objects("secrets");
        secrets
            .iter()
            .any(|secret| secret["data"]["AWS_ACCESS_KEY_ID"] == STANDARD.encode(FIRST_KEY))
    }

    /// Returns the cluster `db`, which every site has.
    pub(crate) fn cluster(&self) -> Value {
        self.cluster_named("db")
    }

    fn cluster_named(&self, name: &str) -> Value {
        let mut clusters = self.api.objects(CLUSTERS).into_iter();
        (clusters.find(|cluster| cluster["metadata"]["name"] == name)).unwrap()
    }

    pub(crate) fn backup_spec(&self) -> Value {
        self.cluster()["spec"]["backup"].take()
    }

    pub(crate) fn scheduled_storage(&self) -> String {
        let spec = self.backup_spec();
        let storage = &spec["schedule"][0]["storageName"];
        storage.as_str().unwrap().to_owned()
    }

    /// Returns whether a schedule of the Backup's cluster writes to its storage.
    pub(crate) fn writes_to(&self, backup: &Value) -> bool {
        let cluster = self.cluster_named(backup["spec"]["pxcCluster"].as_str().unwrap());
        let mut schedules = cluster["spec"]["backup"]["schedule"]
            .as_array()
            .unwrap()
            .iter();
        schedules.any(|schedule| schedule["storageName"] == backup["spec"]["storageName"])
    }

    pub(crate) fn backups(&self) -> Vec<Value> {
        self.api.objects(BACKUPS)
    }

    pub(crate) fn test_backups(&self) -> Vec<Value> {
        let mut backups = self.backups();
        backups.retain(|backup| backup["metadata"]["labels"]["leeward/incident"].is_string());
        backups
    }

    /// Stores the cluster as ready, and starts or removes its binlog collector. Only `db` may have one.
    pub(crate) fn apply(&self, mut cluster: Value) {
        cluster["metadata"]["annotations"][LAST_APPLIED] = cluster.to_string().into();
        cluster["metadata"]["uid"] = format!("uid-{}", self.name).into();
        cluster["metadata"]["generation"] = 1.into();
        cluster["metadata"]["creationTimestamp"] = "2026-09-01T09:00:00Z".into();
        cluster["status"] = json!({"state": "ready", "observedGeneration": 1});

        let spec = &cluster["spec"]["backup"];
        match spec["pitr"]["storageName"].as_str() {
            Some(storage) if spec["pitr"]["enabled"] == true => {
                self.start_collector(&spec["storages"][storage]["s3"]);
            }
            _ => {
                let name = cluster["metadata"]["name"].as_str().unwrap();
                self.api.remove(&format!("{DEPLOYMENTS}/{name}-pitr"));
            }
        }
        self.api.put(cluster);
    }

    /// Stores a `HelmRelease` whose upgrade has succeeded.
    pub(crate) fn apply_release(&self, mut release: Value) {
        let ready = json!({"type": "Ready", "status": "True", "observedGeneration": 1});
        release["metadata"]["generation"] = 1.into();
        release["status"] = json!({"observedGeneration": 1, "conditions": [ready]});
        self.api.put(release);
    }

    fn start_collector(&self, s3: &Value) {
        let mut deployment = collector_deployment(s3, 1);
        deployment["metadata"]["name"] = "db-pitr".into();
        let pod = collector_pod("db-pitr-1", 0, &running_since("2026-11-01T00:00:00Z"));

        for mut object in [deployment, pod] {
            object["metadata"]["namespace"] = "shop".into();
            self.api.put(object);
        }
        self.api
            .set_pod_log("db-pitr-1", "initializing collector\n");
    }

    /// Puts `db` into state `error`, in which its test backups miss their deadline to start.
    pub(crate) fn crash_collector(&self, url: &str, now: Timestamp) {
        let mut pod = collector_pod(
            "db-pitr-1",
            5,
            &json!({"waiting": {"reason": "CrashLoopBackOff"}}),
        );
        pod["metadata"]["namespace"] = "shop".into();
        pod["metadata"]["labels"]["app.kubernetes.io/instance"] = "db".into();
        self.api.put(pod);
        let log = format!(
            "{} ERROR: new collector: new storage manager: failed to check if bucket exists: Head \"{url}/pxc/\": dial tcp {}: connect: connection refused\n",
            now.strftime("%Y/%m/%d %T"),
            url.trim_start_matches("http://")
        );
        self.api.set_pod_log("db-pitr-1", &log);

        let mut cluster = self.cluster();
        cluster["status"]["state"] = "error".into();
        self.api.put(cluster);
        for mut backup in self.backups() {
            if backup["metadata"]["creationTimestamp"].is_null() {
                backup["metadata"]["creationTimestamp"] = now.to_string().into();
            } else if backup["status"].is_null()
                && backup["spec"]["startingDeadlineSeconds"].is_number()
            {
                backup["status"] =
                    json!({"state": "Failed", "error": "starting deadline seconds exceeded"});
            }
            self.api.put(backup);
        }
    }

    /// Creates the Backup of each cluster's schedule, without running it.
    pub(crate) fn schedule_backup(&self, now: Timestamp) {
        for cluster in self.api.objects(CLUSTERS) {
            let name = cluster["metadata"]["name"].as_str().unwrap();
            let storage = &cluster["spec"]["backup"]["schedule"][0]["storageName"];
            self.api.put(json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterBackup",
                "metadata": {"name": format!("cron-{name}-{}", now.as_second()), "namespace": "shop"},
                "spec": {"pxcCluster": name, "storageName": storage},
            }));
        }
    }

    /// Creates a Backup of `db` for the schedule at this position, with the operator's labels and finalizer.
    pub(crate) fn schedule_labelled_backup(&self, index: usize, now: Timestamp) {
        let schedule = &self.backup_spec()["schedule"][index];
        self.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {
                "name": format!("cron-db-{}", now.as_second()),
                "namespace": "shop",
                "labels": {ANCESTOR: ancestor(schedule), "percona.com/backup-type": "cron"},
                "finalizers": ["percona.com/delete-backup"],
            },
            "spec": {"pxcCluster": "db", "storageName": schedule["storageName"]},
        }));
    }

    /// Returns the Backups that the retention of the schedule at this position deletes now.
    pub(crate) fn list_surplus_backups(&self, index: usize) -> Vec<Value> {
        let schedule = &self.backup_spec()["schedule"][index];
        let keep = schedule["keep"]
            .as_u64()
            .or(schedule["retention"]["count"].as_u64());

        // The names sort by time.
        let mut backups = self.backups();
        backups.retain(|backup| {
            backup["metadata"]["labels"][ANCESTOR] == ancestor(schedule)
                && backup["status"]["state"] == "Succeeded"
        });
        let keep = keep.map_or(usize::MAX, |count| count.try_into().unwrap());
        backups.truncate(backups.len().saturating_sub(keep));
        backups
    }

    /// Lets each new Backup run, without ending it.
    pub(crate) fn start_backups(&self) {
        for mut backup in self.backups() {
            if backup["status"].is_null() {
                backup["status"] = json!({"state": "Running"});
                self.api.put(backup);
            }
        }
    }

    /// Ends each unfinished Backup. `find_error` returns the log of a backup to an S3 storage that fails.
    pub(crate) fn run_backups(
        &self,
        now: Timestamp,
        find_error: impl Fn(&Value) -> Option<String>,
    ) {
        for mut backup in self.backups() {
            if matches!(
                backup["status"]["state"].as_str(),
                Some("Succeeded" | "Failed")
            ) {
                continue;
            }
            let cluster = self.cluster_named(backup["spec"]["pxcCluster"].as_str().unwrap());
            let name = backup["metadata"]["name"].as_str().unwrap().to_owned();
            let storage = backup["spec"]["storageName"].as_str().unwrap().to_owned();
            let s3 = &cluster["spec"]["backup"]["storages"][&storage]["s3"];

            backup["metadata"]["creationTimestamp"] = now.to_string().into();
            backup["status"] = if s3.is_null() {
                json!({"state": "Succeeded", "destination": format!("pvc/xb-{name}")})
            } else {
                let mut status = succeeded_backup(&cluster, &storage)["status"].take();
                // The sites share a folder, so only the time in the name keeps their backups apart.
                if self.name != SITES[0] {
                    let destination = status["destination"].as_str().unwrap();
                    status["destination"] = destination.replace("db-1-", "db-2-").into();
                }
                status
            };
            match find_error(s3) {
                Some(log) => {
                    backup["status"]["state"] = "Failed".into();
                    self.add_failed_pod(&cluster, &name, now, &log);
                }
                None => backup["status"]["completed"] = now.to_string().into(),
            }
            self.api.put(backup);
        }
    }

    fn add_failed_pod(&self, cluster: &Value, backup: &str, now: Timestamp, log: &str) {
        let name = format!("xb-{backup}");
        let time = now.to_string();
        let mut pod = backup_pod(&name, backup, &time, "Failed", &failed_container(&time));
        pod["metadata"]["namespace"] = "shop".into();
        pod["metadata"]["labels"]["percona.com/cluster"] = cluster["metadata"]["name"].clone();

        self.api.put(pod);
        self.api.set_pod_log(&name, log);
    }

    pub(crate) fn delete_backup(&self, name: &str) {
        let path = format!("/apis/pxc.percona.com/v1/namespaces/shop/{BACKUPS}/{name}");
        self.api.remove(&path);
    }
}

fn ancestor(schedule: &Value) -> String {
    format!("1a2b3-{}", schedule["name"].as_str().unwrap())
}
