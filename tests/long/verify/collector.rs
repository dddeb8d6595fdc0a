//! The checks after stage `resume`, which turns point-in-time recovery on again and so starts the
//! binlog collector.
//!
//! The operator may report an error while the collector starts. `verify` tolerates that for five
//! minutes. `collector_pod` takes a name, a restart count and the state of the container.

use serde_json::{Value, json};

use crate::support::exit_code::EXTERNAL;
use crate::support::merged_incident::{
    CLUSTER_PATH, IncidentFixture, KUSTOMIZATION_PATH, collector_deployment, collector_pod,
    running_since,
};
use crate::support::verify::helpers::{ReportedCheck, find_check};

/// The binlog location according to Git.
const BUCKET: &str = "pxc-dr/clusters/prod-a/pxc/cluster1/binlogs";
const UNKNOWN_KEY_LOG: &str = "ERROR: new binlog collector: get last uploaded binlog name: The Access Key Id you provided does not exist \
                   in our records.\n";
/// The collector logs this line once the storage has responded.
const CONNECTED_LOG: &str = "2026/11/22 09:58:02 initializing collector\n";

/// Returns a fixture in which Flux applied stage `resume` at 10:14:07. leeward's clock is at 10:00,
/// so the five minutes of grace are not over.
fn resumed_fixture() -> IncidentFixture {
    let fixture = IncidentFixture::applied();
    let flags = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--confirmed-backup",
        "leeward-minio-a-1122-1",
    ];

    let proposed = fixture.repo.leeward(&flags);
    assert_eq!(proposed.code, 0, "{}", proposed.stderr);

    fixture.repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "resume",
        "leeward/minio-a-1122/resume",
    ]);

    let merge = fixture.repo.rev_parse("main");
    fixture.apply(&merge);
    fixture
}

/// Moves the time of the apply to ten minutes before leeward's clock.
fn end_grace_period(fixture: &IncidentFixture) {
    fixture.api.change(KUSTOMIZATION_PATH, |object| {
        object["status"]["conditions"][0]["lastTransitionTime"] = "2026-11-22T09:50:00Z".into();
    });
}

fn resume_check(fixture: &IncidentFixture, name: &str) -> ReportedCheck {
    let run = fixture.verify_once(&[]);
    assert_eq!(run.json()["stage"], "resume");
    find_check(&run, name)
}

/// Returns the collector's Deployment, with the name of its Secret and the number of ready pods.
fn deployment(secret: &str, ready: u32) -> Value {
    collector_deployment(
        &json!({
            "credentialsSecret": secret,
            "endpointUrl": "https://minio.b.example:9000",
            "bucket": BUCKET,
        }),
        ready,
    )
}

#[test]
fn a_cluster_error_fails_only_after_the_grace_period() {
    let fixture = resumed_fixture();
    let status = json!({
        "state": "error",
        "observedGeneration": 1,
        "message": ["Error: exec binlog collector pod"],
    });
    fixture
        .api
        .change(CLUSTER_PATH, |object| object["status"] = status);
    let message = "the cluster is in error while the binlog collector starts, which may take until 10:19:07, observedGeneration 1, generation 2: Error: exec binlog collector pod";
    resume_check(&fixture, "observed").assert_outcome("waiting", message);

    end_grace_period(&fixture);
    let message = "the cluster is in error, observedGeneration 1, generation 2: Error: exec binlog collector pod";
    resume_check(&fixture, "observed").assert_outcome("failed", message);
}

#[test]
fn the_collector_must_run_with_the_settings_from_git() {
    let fixture = resumed_fixture();
    let expected =
        "`cluster1-pitr` does not exist yet: the operator creates it once the cluster is ready";
    resume_check(&fixture, "collector").assert_outcome("waiting", expected);

    fixture.api.put(deployment("minio-a-credentials", 1));
    let expected =
        "`cluster1-pitr` still reads Secret `minio-a-credentials`, not `minio-b-credentials`";
    resume_check(&fixture, "collector").assert_outcome("waiting", expected);

    let mut with_other_bucket = deployment("minio-b-credentials", 1);
    // The third variable of the container is `S3_BUCKET_URL`.
    with_other_bucket["spec"]["template"]["spec"]["containers"][0]["env"][2]["value"] =
        "pxc-a/other/binlogs".into();
    fixture.api.put(with_other_bucket);
    let expected =
        format!("`cluster1-pitr` still uploads to `pxc-a/other/binlogs`, not to `{BUCKET}`");
    resume_check(&fixture, "collector").assert_outcome("waiting", &expected);

    fixture.api.put(deployment("minio-b-credentials", 1));
    let expected = "`cluster1-pitr` is available, but none of its pods is listed";
    resume_check(&fixture, "collector").assert_outcome("waiting", expected);

    // The pod has never restarted, but its log does not show a connection yet.
    fixture.api.put(collector_pod(
        "cluster1-pitr-x",
        0,
        &running_since("2026-11-22T09:58:00Z"),
    ));
    fixture.api.set_pod_log("cluster1-pitr-x", "");
    let ReportedCheck {
        outcome, message, ..
    } = resume_check(&fixture, "collector");

    assert!(
        outcome == "waiting" && message.ends_with("but `minio-b-binlogs` has not answered it yet"),
        "{message}"
    );

    fixture.api.set_pod_log("cluster1-pitr-x", CONNECTED_LOG);
    let expected = "`cluster1-pitr` runs and uploads to `minio-b-binlogs`";
    resume_check(&fixture, "collector").assert_outcome("passed", expected);
}

#[test]
fn a_crashing_collector_is_diagnosed_and_fails_after_the_grace_period() {
    let fixture = resumed_fixture();
    fixture.api.put(deployment("minio-b-credentials", 0));
    fixture.api.put(collector_pod(
        "cluster1-pitr-x",
        3,
        &json!({"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}}),
    ));
    fixture.api.set_pod_log("cluster1-pitr-x", UNKNOWN_KEY_LOG);
    let ReportedCheck {
        outcome, message, ..
    } = resume_check(&fixture, "collector");

    assert_eq!(outcome, "waiting", "it may still start: {message}");
    assert!(
        message.starts_with("`cluster1-pitr`: pod cluster1-pitr-x: AccessKeyUnknown: "),
        "{message}"
    );

    end_grace_period(&fixture);
    assert_eq!(resume_check(&fixture, "collector").outcome, "failed");
}

#[test]
fn only_the_current_container_of_the_collector_counts() {
    let fixture = resumed_fixture();
    end_grace_period(&fixture);
    fixture.api.put(deployment("minio-b-credentials", 1));
    fixture.api.set_pod_log(
        "cluster1-pitr-x",
        &format!("{CONNECTED_LOG}{UNKNOWN_KEY_LOG}"),
    );
    let healthy = "`cluster1-pitr` runs and uploads to `minio-b-binlogs`";

    // The last crash was an hour ago.
    fixture.api.put(collector_pod(
        "cluster1-pitr-x",
        4,
        &running_since("2026-11-22T08:50:00Z"),
    ));
    resume_check(&fixture, "collector").assert_outcome("passed", healthy);

    // A terminating pod is ignored.
    let mut terminating_pod = collector_pod(
        "cluster1-pitr-old",
        4,
        &json!({"waiting": {"reason": "CrashLoopBackOff"}}),
    );
    terminating_pod["metadata"]["creationTimestamp"] = "2026-11-22T08:55:00Z".into();
    terminating_pod["metadata"]["deletionTimestamp"] = "2026-11-22T09:55:00Z".into();
    fixture.api.put(terminating_pod);
    resume_check(&fixture, "collector").assert_outcome("passed", healthy);

    // The node's clock is ahead, so leeward has to measure the container's uptime itself.
    fixture.api.put(collector_pod(
        "cluster1-pitr-x",
        5,
        &running_since("2026-11-22T11:00:00Z"),
    ));
    let ReportedCheck {
        outcome, message, ..
    } = resume_check(&fixture, "collector");
    assert_eq!(outcome, "waiting");

    let suffix = "it has been running again for 0 s; it has to run for 10 s, because it stops if its storage refuses it";
    assert!(
        message.starts_with("`cluster1-pitr`: pod cluster1-pitr-x: AccessKeyUnknown: ")
            && message.ends_with(suffix),
        "{message}"
    );

    // A run that keeps polling sees the container stay up for long enough.
    let run = fixture.verify(&["--format", "json"]);
    assert!(run.stdout.contains(healthy), "{run:?}");
}

#[test]
fn the_collector_does_not_pass_if_its_pods_cannot_be_listed() {
    let fixture = resumed_fixture();
    fixture.api.put(deployment("minio-b-credentials", 1));
    fixture.api.deny("list", "pods");
    let run = fixture.verify_once(&[]);
    assert_eq!(run.code, EXTERNAL);

    let expected = "`cluster1-pitr` is available; its pod was not read: user `ci` may not `list` `pods` in namespace `pxc-a`";
    assert!(run.stdout.contains(expected), "{}", run.stdout);
    assert!(
        run.stdout
            .contains("grant verb `list` on `pods` in namespace `pxc-a`"),
        "{}",
        run.stdout
    );
}
