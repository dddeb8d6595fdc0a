//! Commands and queries for the example repository that [`TestRepo::gitops`] creates.
//!
//! Flux deploys `pxc-a/cluster1` and `pxc-b/cluster1` from `clusters/prod-{a,b}/pxc`, which both
//! include `base/pxc`. The clusters have the storages `minio-a`, `minio-a-binlogs` and `archive`.
//! `leeward.yaml` defines the S3 target `minio-b` and the volume target `nas`.

use serde_json::Value;

use crate::support::repo::TestRepo;

/// Proposes a failover of `pxc-a/cluster1`. This opens the incident `minio-a-1122`.
pub(crate) const FAILOVER: [&str; 7] = [
    "propose",
    "--cluster",
    "pxc-a/cluster1",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];

/// Returns [`FAILOVER`] with additional flags.
pub(crate) fn failover_with<'a>(flags: &[&'a str]) -> Vec<&'a str> {
    [&FAILOVER[..], flags].concat()
}

/// Builds `pxc-a/cluster1` from the current branch.
pub(crate) fn build_cluster(repo: &TestRepo) -> Value {
    let manifests = repo
        .leeward(&["build", "clusters/prod-a/pxc"])
        .success()
        .stdout;
    let objects = leeward_core::model::yaml::parse_documents(&manifests).unwrap();
    objects
        .into_iter()
        .find(|object| object["kind"] == "PerconaXtraDBCluster")
        .unwrap()
}

/// Builds `pxc-a/cluster1` from the current branch and returns its `spec.backup`.
pub(crate) fn build_backup_spec(repo: &TestRepo) -> Value {
    build_cluster(repo)["spec"]["backup"].take()
}
