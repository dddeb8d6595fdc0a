//! Findings: problems that `diagnose` reports beside the cause, each with a hint that fixes it.
//!
//! In these tests, the cause is that the storage `minio-a` is unreachable.

use serde_json::{Value, json};

use crate::support::diagnose::live::{cause_name, field, ready_cluster_with_failed_backup};
use crate::support::http::Response;
use crate::support::live_cluster::{
    BACKUP_LOG, ContainerLog, LiveCluster, backup_job, backup_lease, backup_pod, failed_container,
    scheduled_backup,
};

#[test]
fn a_held_or_leaked_lease_is_reported_with_a_fix() {
    let mut live = ready_cluster_with_failed_backup();
    live.cluster["spec"]["backup"]["allowParallel"] = false.into();
    live.backups = vec![scheduled_backup(
        "one",
        "minio-a",
        "2026-11-22T03:00:00Z",
        "Running",
    )];

    live.jobs = vec![backup_job("one", None)];
    live.backup_pods = vec![backup_pod(
        "xb-one-1",
        "one",
        "2026-11-22T03:00:02Z",
        "Failed",
        &failed_container("2026-11-22T03:01:00Z"),
    )];

    live.logs = vec![ContainerLog::new("xb-one-1", "xtrabackup", BACKUP_LOG)];
    live.lease = Some(backup_lease("one-uid-one"));
    let finding = |live: &LiveCluster| {
        let run = live.diagnose_json();
        assert_eq!(cause_name(&run), "EndpointUnreachable", "{run:?}");
        (
            field(&run, "/site/findings/0/id"),
            field(&run, "/site/findings/0/hint"),
        )
    };

    let end_job = "kubectl patch job xb-one -n pxc --type merge -p '{\"spec\":{\"activeDeadlineSeconds\":1}}' --context here --kubeconfig kubeconfig";
    assert_eq!(finding(&live), ("lease-held".into(), end_job.into()));

    live.lease = Some(backup_lease("gone-uid"));
    assert_eq!(
        finding(&live),
        (
            "lease-leaked".into(),
            "kubectl delete lease pxc-cluster1-backup-lock -n pxc --context here --kubeconfig kubeconfig".into()
        )
    );

    live.lease = None;
    let (id, _hint) = finding(&live);
    assert_eq!(id, Value::Null);
}

#[test]
fn a_minio_image_that_is_no_longer_public_needs_another_registry() {
    let mut live = LiveCluster::during_outage();
    live.cluster["spec"]["backup"]["storages"]["minio-a"]["s3"]["endpointUrl"] =
        "http://minio.storage.svc.cluster.local:9000".into();
    let hint_for = |image: &str, reason: &str| {
        let waiting =
            json!({"name": "minio", "image": image, "state": {"waiting": {"reason": reason}}});
        let pod = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "minio-0", "namespace": "storage"},
            "status": {"phase": "Pending", "containerStatuses": [waiting]},
        });

        let list = json!({"apiVersion": "v1", "kind": "PodList", "metadata": {}, "items": [pod]});
        let path = "/api/v1/namespaces/storage/pods?limit=500";
        let run = live
            .clone()
            .with_route(path, Response::json(200, &list))
            .diagnose_json();
        let findings = field(&run, "/site/findings");
        let hint = findings
            .as_array()
            .unwrap()
            .iter()
            .find(|finding| finding["id"] == "server-image-gone")
            .cloned();

        hint.map(|finding| finding["hint"].as_str().unwrap().to_owned())
    };

    let image = "minio/minio:RELEASE.2025-09-07T16-13-09Z";
    let hint = Some(format!("image: REGISTRY/{image}"));
    assert_eq!(
        hint_for(&format!("docker.io/{image}"), "ImagePullBackOff"),
        hint
    );
    assert_eq!(hint_for(image, "ErrImagePull"), hint);
    assert_eq!(hint_for(image, "ContainerCreating"), None);
    assert_eq!(
        hint_for(&format!("quay.io/{image}"), "ImagePullBackOff"),
        hint
    );
    assert_eq!(
        hint_for(&format!("registry.example/{image}"), "ImagePullBackOff"),
        None
    );
}
