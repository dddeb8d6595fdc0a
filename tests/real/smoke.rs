//! Checks that the testbed itself works, with one basic use of the API server, Gitea and MinIO.

use std::time::Duration;

use serde_json::json;

use crate::controllers::config_map_files;
use crate::testbed::s3_server::{Drives, S3Options, wait_for_quorum_loss};
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

pub(crate) fn api_server_accepts_the_crds_and_a_cluster(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    kubernetes.create_namespace("takes-a-cluster").unwrap();
    let sample = pxc_objects::sample_cluster("takes-a-cluster");
    kubernetes.apply(&sample.to_string()).unwrap();

    let live = kubernetes
        .get(&["pxc", "db", "-n", "takes-a-cluster"])
        .unwrap();
    let mut defaulted = sample["spec"].clone();
    // This is the only CRD default that applies to the sample.
    defaulted["backup"]["runningDeadlineSeconds"] = json!(1200);
    assert_eq!(live["spec"], defaulted);
    assert_eq!(live["metadata"]["managedFields"][0]["manager"], "kubectl");

    // The binary under test starts in the testbed.
    let output = testbed
        .leeward(&testbed.folder("takes-a-cluster"))
        .arg("--version")
        .output()
        .unwrap();
    let version = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        version.starts_with(&format!("leeward {}\ncommit   ", env!("CARGO_PKG_VERSION"))),
        "{version}"
    );
}

/// `kwok` depends on such watches. With an old etcd they fail, and pods start up to a minute late.
pub(crate) fn api_server_serves_a_watch_without_a_resource_version(testbed: &Testbed) {
    let watch = "/api/v1/namespaces?watch=true&timeoutSeconds=2";
    let kubernetes = testbed.kubernetes();

    // A busy server may send no event before the watch ends.
    let result = wait_until(Duration::from_mins(1), || {
        let events = kubernetes.kubectl(&["get", "--raw", watch])?;
        if events.starts_with(r#"{"type":"ADDED""#) {
            Ok(())
        } else {
            Err(events)
        }
    });
    assert_eq!(result, Ok(()));
}

pub(crate) fn controller_manager_finishes_deleting_a_namespace(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    kubernetes.wait_for_controllers().unwrap();
    kubernetes.create_namespace("goes").unwrap();
    kubernetes
        .kubectl(&["create", "configmap", "inside", "-n", "goes"])
        .unwrap();

    kubernetes
        .kubectl(&["delete", "namespace", "goes", "--wait=false"])
        .unwrap();
    let gone = wait_until(Duration::from_secs(30), || {
        match kubernetes.get(&["namespace", "goes"]) {
            Err(error) if error.contains("NotFound") => Ok(error),
            other => Err(format!("{other:?}")),
        }
    });
    assert!(gone.is_ok(), "{gone:?}");
}

pub(crate) fn gitea_accepts_a_push_and_merges_a_pull_request(testbed: &Testbed) {
    let repository = testbed.gitea().create_repository("merges").unwrap();
    repository
        .push(&config_map_files("map", "x", "one"), "first")
        .unwrap();
    repository.git(&["checkout", "-q", "-b", "change"]).unwrap();
    let head = repository
        .push(&config_map_files("map", "x", "two"), "second")
        .unwrap();

    let number = repository.merge("change", "A change").unwrap();
    let pull = testbed
        .gitea()
        .api(
            "GET",
            &format!("{}/pulls/{number}", repository.api_path()),
            None,
        )
        .unwrap();

    assert_eq!(
        (&pull["merged"], &pull["head"]["sha"]),
        (&json!(true), &json!(head))
    );

    repository.git(&["fetch", "-q", "origin"]).unwrap();
    assert_eq!(
        repository
            .git(&["diff", "--stat", "origin/main", "HEAD"])
            .unwrap(),
        ""
    );
}

pub(crate) fn minio_enforces_policies_and_keeps_objects_across_a_restart(testbed: &Testbed) {
    let mut minio = testbed.start_s3("smoke-minio", S3Options::default());
    minio.create_bucket("pxc").unwrap();
    let statement = json!({
        "Effect": "Allow",
        "Action": ["s3:PutObject"],
        "Resource": ["arn:aws:s3:::pxc/c1/*"],
    });
    minio.set_policy("writes", &json!([statement])).unwrap();
    minio
        .create_user("writer", "writers-secret", "writes")
        .unwrap();
    minio.put("pxc", "c1/first", b"one").unwrap();
    let can_upload = |access_key: &str, object: &str| {
        let mut mc = minio.client(access_key, "writers-secret").unwrap();
        mc.args(["pipe", object])
            .stdin(std::process::Stdio::null())
            .output()
            .unwrap()
            .status
            .success()
    };

    // `it` is the alias under which `mc` knows the server.
    assert!(can_upload("writer", "it/pxc/c1/second"));
    assert!(!can_upload("writer", "it/pxc/c2/third"));
    assert!(!can_upload("nobody", "it/pxc/c1/x"));

    minio.restart().unwrap();
    let objects = minio.objects("pxc", "c1/").unwrap();
    assert_eq!(
        objects,
        [("c1/first".to_owned(), 3), ("c1/second".to_owned(), 0)]
    );

    minio.remove("pxc", "c1/first").unwrap();
    assert_eq!(
        minio.objects("pxc", "").unwrap(),
        [("c1/second".to_owned(), 0)]
    );
}

pub(crate) fn minio_rejects_writes_without_quorum_or_space(testbed: &Testbed) {
    let with_drives = |drives| S3Options {
        drives,
        ..S3Options::default()
    };
    let four_drives = testbed.start_s3("smoke-four", with_drives(Drives::Four));
    four_drives.create_bucket("pxc").unwrap();
    (1..=3).for_each(|number| std::fs::remove_dir_all(four_drives.drive(number)).unwrap());
    wait_for_quorum_loss(&four_drives).unwrap();
    assert!(four_drives.put("pxc", "x", b"one").is_err());

    let without_peer = testbed.start_s3("smoke-waiting", with_drives(Drives::Missing));
    assert!(
        wait_for_quorum_loss(&without_peer).is_ok() && without_peer.create_bucket("pxc").is_err()
    );

    // 96 MiB do not fit on the small drive of 64 MiB.
    let small_drive = testbed.start_s3("smoke-small", with_drives(Drives::Small));
    small_drive.create_bucket("pxc").unwrap();
    let error = small_drive
        .put("pxc", "large", &vec![0; 96 << 20])
        .unwrap_err();
    assert!(
        error.contains("free drive threshold") || error.contains("no space left"),
        "{error}"
    );
}
