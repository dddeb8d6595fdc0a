//! [`TwoSites`] with an API server for each site, and S3 servers that hold the objects of backups.
//!
//! Both clusters are `shop/db`, and their Backups and Secrets have the same names. Each site has its
//! own keys, and its own folders on the servers of the storage `old` and the target `new`.
//! leeward's clock is at 10:00 on 2026-11-22, and all times such as `08:00` are on that day.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::support::kube_api::FakeKubeApi;
use crate::support::object_store::ObjectStore;
use crate::support::repo::Run;
use crate::support::stored_backup::{BackupFiles, Objects, binlog, chunk_key};
use crate::support::two_sites::{CONTEXTS, SITES, TwoSites, merge_kubeconfigs};

const INCIDENT: &str = "outage";

pub(crate) struct StoredSites {
    pub(crate) sites: TwoSites,
    pub(crate) new: ObjectStore,
    old: ObjectStore,
    apis: [FakeKubeApi; 2],
}

/// One site of [`StoredSites`].
pub(crate) struct Site<'a> {
    pub(crate) api: &'a FakeKubeApi,
    pub(crate) old: &'a ObjectStore,
    new: &'a ObjectStore,
}

/// The objects of a backup.
pub(crate) struct UploadedBackup<'a> {
    store: &'a ObjectStore,
    bucket: String,
    path: String,
}

impl StoredSites {
    /// Returns the sites without an incident and without backups.
    pub(crate) fn start() -> Self {
        let sites = TwoSites::new(CONTEXTS);
        let new = ObjectStore::start();
        new.put("dr", Objects::new());
        sites.edit("leeward.yaml", "http://127.0.0.1:2", &new.endpoint());

        let old = ObjectStore::start();
        old.put("pxc", Objects::new());
        let apis = SITES.map(|site| {
            sites.unshare_base(site);
            let file = format!("{site}/db.yaml");
            let manifest = sites.repo.read(&file);
            let manifest = manifest
                .replace("http://127.0.0.1:1", &old.endpoint())
                .replace("bucket: pxc/", &format!("bucket: pxc/{site}/"));
            sites.repo.write(&file, &manifest);
            FakeKubeApi::start(vec![secret(site), collector()])
        });
        sites.repo.git(&["rm", "-q", "-r", "base"]);
        sites.repo.commit("Give each site its own folders");

        let kubeconfig = merge_kubeconfigs(apis.each_ref().map(FakeKubeApi::kubeconfig));
        std::fs::write(sites.repo.temp_dir().join("kubeconfig"), kubeconfig).unwrap();
        let stored = Self {
            sites,
            new,
            old,
            apis,
        };
        stored.apply();
        stored
    }

    /// Returns the sites after the first stage of a failover to `new`.
    pub(crate) fn failed_over() -> Self {
        let stored = Self::start();
        stored.fail_over();
        stored
    }

    /// Like [`Self::failed_over`], with point-in-time recovery on again.
    pub(crate) fn resumed() -> Self {
        let stored = Self::failed_over();
        stored.resume();
        stored
    }

    pub(crate) fn fail_over(&self) {
        self.propose("--all --storage old --to new");
    }

    pub(crate) fn resume(&self) {
        for site in SITES {
            self.propose(&format!(
                "--stage resume --cluster {site}:db --confirmed-backup b"
            ));
        }
    }

    fn propose(&self, flags: &str) {
        self.sites
            .run_and_merge(&format!("leeward propose --incident {INCIDENT} {flags}"));
        self.apply();
    }

    pub(crate) fn apply(&self) {
        for (site, api) in SITES.iter().zip(&self.apis) {
            api.put(json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBCluster",
                "metadata": {"name": "db", "namespace": "shop", "generation": 1},
                "spec": {"crVersion": "1.20.0", "backup": self.sites.build_spec(site)},
                "status": {"state": "ready", "observedGeneration": 1},
            }));
        }
    }

    pub(crate) fn site(&self, name: &str) -> Site<'_> {
        let index = SITES.iter().position(|site| *site == name).unwrap();
        Site {
            api: &self.apis[index],
            old: &self.old,
            new: &self.new,
        }
    }

    /// Runs leeward with the kubeconfig of both sites, and asserts that it shows no key.
    pub(crate) fn leeward(&self, args: &[&str]) -> Run {
        self.leeward_at("2026-11-22T10:00:00Z", args)
    }

    pub(crate) fn leeward_at(&self, now: &str, args: &[&str]) -> Run {
        let args = [args, &["--kubeconfig", "../kubeconfig"]].concat();
        let run = (self.sites.repo).leeward_with_env(&args, &[("LEEWARD_NOW", now)]);
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }
}

impl<'a> Site<'a> {
    /// Adds a scheduled Backup with the transactions 1 to `last_transaction`, which takes 30
    /// seconds.
    pub(crate) fn add_backup(
        &self,
        name: &str,
        time: &str,
        last_transaction: u64,
    ) -> UploadedBackup<'a> {
        let spec = self.backup_spec();
        let schedule = &spec["schedule"][0];
        let storage = schedule["storageName"].as_str().unwrap();
        let s3 = &spec["storages"][storage]["s3"];
        let (store, bucket, folder) = self.locate(s3);
        let path = format!("{folder}/db-2026-11-22-{time}:00-full");
        store.put(&bucket, BackupFiles::new(last_transaction).objects(&path));

        let label = format!("1a2b3-{}", schedule["name"].as_str().unwrap());
        self.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {
                "name": name,
                "namespace": "shop",
                "creationTimestamp": format!("2026-11-22T{time}:00Z"),
                "labels": {"percona.com/backup-ancestor": label},
            },
            "spec": {"pxcCluster": "db", "storageName": storage},
            "status": {
                "state": "Succeeded",
                "completed": format!("2026-11-22T{time}:30Z"),
                "destination": format!("s3://{bucket}/{path}"),
                "s3": s3,
            },
        }));
        UploadedBackup {
            store,
            bucket,
            path,
        }
    }

    /// Changes `crVersion` of the live cluster.
    pub(crate) fn set_cr_version(&self, version: &str) {
        let path = "/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db";
        self.api.change(path, |cluster| {
            cluster["spec"]["crVersion"] = version.into();
        });
    }

    /// Changes the status of a Backup, as the operator does.
    pub(crate) fn set_backup_status(&self, name: &str, field: &str, value: impl Into<Value>) {
        let path =
            format!("/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusterbackups/{name}");
        self.api
            .change(&path, |backup| backup["status"][field] = value.into());
    }

    /// Adds a binlog that spans one minute, in the folder that the collector writes to.
    pub(crate) fn add_binlog(&self, time: &str, transactions: &str) {
        let spec = self.backup_spec();
        let storage = spec["pitr"]["storageName"].as_str().unwrap();
        let (store, bucket, folder) = self.locate(&spec["storages"][storage]["s3"]);
        let start = format!("2026-11-22T{time}:00Z");
        store.put(&bucket, binlog(&folder, &start, transactions));
    }

    fn backup_spec(&self) -> Value {
        self.api.objects("perconaxtradbclusters")[0]["spec"]["backup"].clone()
    }

    /// Returns the server, the bucket and the folder of a storage.
    fn locate(&self, s3: &Value) -> (&'a ObjectStore, String, String) {
        let is_old = s3["endpointUrl"] == self.old.endpoint();
        let parts = ["bucket", "prefix"].map(|field| s3[field].as_str().unwrap_or_default());
        let location = parts.join("/");
        let (bucket, folder) = location.split_once('/').unwrap();

        let store = if is_old { self.old } else { self.new };
        (
            store,
            bucket.to_owned(),
            folder.trim_matches('/').to_owned(),
        )
    }
}

impl UploadedBackup<'_> {
    /// Deletes the second chunk of `ibdata1`.
    pub(crate) fn lose_a_chunk(&self) {
        self.store.change(&self.bucket, |objects| {
            let key = chunk_key(&self.path, "ibdata1", 1);
            objects.remove(&key).unwrap();
        });
    }
}

/// Returns the Secret `keys`, whose access key is `sesame-SITE`.
fn secret(site: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys", "namespace": "shop"},
        "data": {
            "AWS_ACCESS_KEY_ID": STANDARD.encode(format!("sesame-{site}")),
            "AWS_SECRET_ACCESS_KEY": STANDARD.encode("sesame-secret"),
        },
    })
}

pub(crate) fn operator_pod(version: &str) -> Value {
    let container = json!({
        "name": "operator",
        "image": format!("percona/percona-xtradb-cluster-operator:{version}"),
    });
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "operator",
            "namespace": "shop",
            "labels": {"app.kubernetes.io/component": "operator", "app.kubernetes.io/name": "pxc-operator"},
        },
        "spec": {"containers": [container]},
        "status": {"phase": "Running", "containerStatuses": [container]},
    })
}

fn collector() -> Value {
    let container = json!({"name": "pitr", "restartCount": 0, "state": {"running": {}}});
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "db-pitr-x",
            "namespace": "shop",
            "labels": {"app.kubernetes.io/component": "pitr", "app.kubernetes.io/instance": "db"},
        },
        "status": {"phase": "Running", "containerStatuses": [container]},
    })
}

/// Returns the output with each run of whitespace as one space, so that line breaks do not matter.
pub(crate) fn unwrapped(run: &Run) -> String {
    run.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}
