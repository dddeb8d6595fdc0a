//! A repository in which the roots `eu` and `us` deploy a cluster `shop/db` from one base, with identical storages.

use std::collections::BTreeMap;

use serde_json::{Value, json};

pub(crate) const SITES: [&str; 2] = ["eu", "us"];

/// `leeward.yaml` without contexts.
pub(crate) const CONFIG: &str = "\
version: 1
targets:
  new: {type: s3, endpoint: 'http://127.0.0.1:2', bucket: dr, region: us-east-1, credentialsSecret: keys}
";

/// The lines of `leeward.yaml` that give each cluster the context named after its root.
pub(crate) const CONTEXTS: &str = "clusters:\n  'eu:shop/db': {context: eu}\n  'us:shop/db': {context: us}\n";

const CLUSTER: &str = "\
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata: {name: db, namespace: shop}
spec:
  crVersion: 1.20.0
  backup:
    image: backup
    pitr: {enabled: true, storageName: old-binlogs}
    schedule:
      - {name: daily, schedule: '0 3 * * *', keep: 3, storageName: old}
    storages:
      old:
        type: s3
        s3: {endpointUrl: 'http://127.0.0.1:1', bucket: pxc/full, region: us-east-1, credentialsSecret: keys}
      old-binlogs:
        type: s3
        s3: {endpointUrl: 'http://127.0.0.1:1', bucket: pxc/binlogs, region: us-east-1, credentialsSecret: keys}
";

/// Returns the files of the repository by path.
pub(crate) fn files(contexts: &str) -> BTreeMap<String, String> {
    let files = [
        ("leeward.yaml", format!("{CONFIG}{contexts}")),
        ("base/db.yaml", CLUSTER.to_owned()),
        ("base/kustomization.yaml", "resources:\n  - db.yaml\n".to_owned()),
        ("eu/kustomization.yaml", "resources:\n  - ../base\n".to_owned()),
        ("us/kustomization.yaml", "resources:\n  - ../base\n".to_owned()),
    ];
    files.map(|(path, text)| (path.to_owned(), text)).into()
}

/// Returns a Backup that succeeded on a storage of `cluster`, and is named after the storage.
pub(crate) fn succeeded_backup(cluster: &Value, storage: &str) -> Value {
    let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];
    let folder: Vec<&str> = ["bucket", "prefix"].iter().filter_map(|field| s3[field].as_str()).collect();
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": storage, "namespace": cluster["metadata"]["namespace"]},
        "spec": {"pxcCluster": "db", "storageName": storage},
        "status": {"state": "Succeeded", "destination": format!("s3://{}/db-1-full", folder.join("/")), "s3": s3},
    })
}

/// Merges one kubeconfig for each of [`SITES`] into one with a context for each site. The current context is `eu`.
pub(crate) fn merge_kubeconfigs(texts: [String; 2]) -> String {
    let configs = texts.map(|text| serde_yaml::from_str::<Value>(&text).unwrap());
    let entries = |list: &str, field: &str| -> Value {
        SITES.iter().zip(&configs).map(|(site, config)| json!({"name": site, field: config[list][0][field]})).collect()
    };

    let merged = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "eu",
        "clusters": entries("clusters", "cluster"), "users": entries("users", "user"),
        "contexts": SITES.map(|site| json!({"name": site, "context": {"cluster": site, "user": site}})),
    });
    merged.to_string()
}
