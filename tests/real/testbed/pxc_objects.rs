//! The PXC operator's CRDs and sample objects, for tests that do not run the operator itself.

use serde_json::{Value, json};

use crate::support::data;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::program;

/// Installs the CRDs from the source of the pinned operator.
pub(crate) fn install_crds(kubernetes: &ControlPlane) {
    let crds = program::assets("pxc-operator")
        .expect("the operator is installed")
        .join("deploy/crd.yaml");
    kubernetes
        .install_crds(&[&crds])
        .expect("the API server accepts the CRDs");
}

/// Reads a file of an operator release, such as `1.19.0/deploy/cr.yaml`.
pub(crate) fn read_release_file(path: &str) -> String {
    std::fs::read_to_string(data::operator_files().join(path)).unwrap()
}

/// Returns a minimal `PerconaXtraDBCluster` named `db`, with one storage named `minio`.
pub(crate) fn sample_cluster(namespace: &str) -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": namespace},
        "spec": {
            "crVersion": "1.20.0", "pxc": {"size": 3, "image": "pxc"},
            "backup": {"image": "backup", "storages": {"minio": storage("http://minio")}},
        },
    })
}

/// Creates a Backup and writes its status, as the operator would.
pub(crate) fn create_backup(kubernetes: &ControlPlane, backup: &Value) {
    let manifest = backup.to_string();
    kubernetes.apply(&manifest).unwrap();

    let status = json!({"status": backup["status"]}).to_string();
    kubernetes
        .kubectl_with_input(
            &[
                "patch",
                "-f",
                "-",
                "--subresource=status",
                "--type=merge",
                "-p",
                &status,
            ],
            &manifest,
        )
        .unwrap();
}

/// Returns an S3 entry for `spec.backup.storages`.
pub(crate) fn storage(endpoint: &str) -> Value {
    json!({
        "type": "s3",
        "s3": {"bucket": "b", "credentialsSecret": "keys", "endpointUrl": endpoint},
    })
}
