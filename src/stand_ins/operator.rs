//! Does the work of the Percona operator for one cluster: it runs Backups and collects binlogs.

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::api_server::{ApiServer, BACKUP, CLUSTER};
use super::backup_files::{binlog, full_backup};
use super::http::Server;
use super::storage::Storage;
use super::text_at;

const TRANSACTIONS_PER_BINLOG: u64 = 100;

#[derive(Default)]
pub(super) struct Operator {
    last_transaction: u64,
    /// The last transaction in each binlog folder.
    collected: BTreeMap<String, u64>,
}

impl Operator {
    /// Finishes every new Backup, and then uploads a binlog.
    pub(super) fn reconcile(
        &mut self,
        api: &mut ApiServer,
        storages: &[&Server<Storage>],
    ) -> anyhow::Result<()> {
        let mut cluster = api.list(CLUSTER).pop().context("no cluster is applied")?;

        for backup in api.list(BACKUP) {
            if backup["status"].is_null() {
                self.run_backup(api, storages, &cluster, backup)?;
            }
        }

        self.last_transaction += TRANSACTIONS_PER_BINLOG;
        self.collect_binlogs(api, storages, &cluster)?;

        cluster["status"] = json!({"state": "ready", "observedGeneration": 1});
        api.put(cluster);
        Ok(())
    }

    fn run_backup(
        &self,
        api: &mut ApiServer,
        storages: &[&Server<Storage>],
        cluster: &Value,
        mut backup: Value,
    ) -> anyhow::Result<()> {
        let s3 = s3_settings(cluster, &backup["spec"]);
        let path = format!(
            "{}/{}-{}-full",
            text_at(s3, "/bucket"),
            text_at(cluster, "/metadata/name"),
            api.now.strftime("%Y-%m-%d-%H:%M:%S"),
        );
        backup["status"] = json!({"destination": format!("s3://{path}"), "s3": s3});

        if let Some(storage) = connect(storages, s3) {
            let files = full_backup(&path, self.last_transaction)?;
            storage.state().upload(files, api.now);
            backup["status"]["state"] = json!("Succeeded");
            backup["status"]["completed"] = json!(api.now);
        } else {
            add_failed_pod(api, &backup, s3);
            backup["status"]["state"] = json!("Failed");
        }

        api.put(backup);
        Ok(())
    }

    fn collect_binlogs(
        &mut self,
        api: &mut ApiServer,
        storages: &[&Server<Storage>],
        cluster: &Value,
    ) -> anyhow::Result<()> {
        let name = format!("{}-pitr", text_at(cluster, "/metadata/name"));
        let pitr = &cluster["spec"]["backup"]["pitr"];
        if pitr["enabled"] != true {
            api.delete("Deployment", &name);
            api.delete("Pod", &name);
            return Ok(());
        }

        let s3 = s3_settings(cluster, pitr);
        add_collector(api, cluster, &name, s3);

        if let Some(storage) = connect(storages, s3) {
            let folder = text_at(s3, "/bucket");
            let collected = self.collected.entry(folder.to_owned()).or_default();
            let files = binlog(folder, *collected + 1..=self.last_transaction, api.now)?;
            storage.state().upload(files, api.now);
            *collected = self.last_transaction;
        }
        Ok(())
    }
}

/// Creates the Backup of the cluster's only schedule.
pub(super) fn trigger_schedule(api: &mut ApiServer) {
    for cluster in api.list(CLUSTER) {
        let cluster_name = text_at(&cluster, "/metadata/name");
        let storage_name = text_at(&cluster, "/spec/backup/schedule/0/storageName");
        let name = format!("cron-{cluster_name}-{}", api.now.strftime("%Y%m%d"));
        api.put(json!({
            "apiVersion": cluster["apiVersion"],
            "kind": BACKUP,
            "metadata": {"name": name, "namespace": cluster["metadata"]["namespace"]},
            "spec": {"pxcCluster": cluster_name, "storageName": storage_name},
        }));
    }
}

/// Returns the settings of the storage that `spec` names in its field `storageName`.
fn s3_settings<'a>(cluster: &'a Value, spec: &Value) -> &'a Value {
    &cluster["spec"]["backup"]["storages"][text_at(spec, "/storageName")]["s3"]
}

/// Returns the storage at the endpoint in `s3`, unless it is down.
fn connect<'a>(storages: &[&'a Server<Storage>], s3: &Value) -> Option<&'a Server<Storage>> {
    let mut storages = storages.iter().copied();
    storages.find(|storage| s3["endpointUrl"] == storage.url() && !storage.state().is_down)
}

fn add_failed_pod(api: &mut ApiServer, backup: &Value, s3: &Value) {
    let backup_name = text_at(backup, "/metadata/name");
    let name = format!("xb-{backup_name}");
    let state = json!({"terminated": {"exitCode": 1, "reason": "Error", "finishedAt": api.now}});
    api.put(json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": backup["metadata"]["namespace"],
            "labels": {
                "percona.com/backup-name": backup_name,
                "percona.com/cluster": backup["spec"]["pxcCluster"],
            },
        },
        "status": {
            "phase": "Failed",
            "containerStatuses": [{"name": "xtrabackup", "state": state}],
        },
    }));

    let log = format!(
        "Could not connect to the endpoint URL: \"{}/{}\"\n",
        text_at(s3, "/endpointUrl"),
        text_at(s3, "/bucket"),
    );
    api.logs.insert(name, log);
}

/// Adds the Deployment of the binlog collector, and its running pod.
fn add_collector(api: &mut ApiServer, cluster: &Value, name: &str, s3: &Value) {
    let labels = json!({"app.kubernetes.io/component": "pitr"});
    let namespace = &cluster["metadata"]["namespace"];
    let metadata = json!({"name": name, "namespace": namespace, "labels": labels});
    let env = json!([
        {"name": "ACCESS_KEY_ID", "valueFrom": {"secretKeyRef": {"name": s3["credentialsSecret"]}}},
        {"name": "ENDPOINT", "value": s3["endpointUrl"]},
        {"name": "S3_BUCKET_URL", "value": s3["bucket"]},
    ]);

    let deployment = api.put(json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": metadata,
        "spec": {
            "replicas": 1,
            "selector": {"matchLabels": labels},
            "template": {"spec": {"containers": [{"name": "pitr", "env": env}]}},
        },
        "status": {
            "observedGeneration": 1,
            "replicas": 1,
            "updatedReplicas": 1,
            "availableReplicas": 1,
        },
    }));

    let state = json!({"running": {"startedAt": deployment["metadata"]["creationTimestamp"]}});
    api.put(json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata,
        "status": {"phase": "Running", "containerStatuses": [{"name": "pitr", "state": state}]},
    }));
    api.logs
        .insert(name.to_owned(), "initializing collector\n".to_owned());
}
