//! The checks of the live cluster after a failover: `observed` (the operator's status), `secret`
//! and `collector`.
//!
//! The fixture's cluster is at generation 2, which Flux applied at 10:14:07 on 2026-11-22. The
//! collector is the Deployment that uploads binlogs.

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::kube_api::object_path;
use crate::support::merged_incident::{CLUSTER_PATH, IncidentFixture};

#[test]
fn observed_needs_a_ready_cluster_at_the_current_generation() {
    let fixture = IncidentFixture::applied();
    for (status, expected) in [
        (
            json!({"state": "ready", "observedGeneration": 1}),
            "waiting: the cluster is ready, observedGeneration 1, generation 2",
        ),
        (
            json!({"state": "initializing", "observedGeneration": 2}),
            "waiting: the cluster is initializing, observedGeneration 2 = generation",
        ),
        (
            json!({}),
            "waiting: the cluster is without a state, observedGeneration 0, generation 2",
        ),
        // An error without a time may be older than the change.
        (
            json!({
                "state": "error",
                "observedGeneration": 1,
                "message": ["Error: validate cr: storage x doesn't exist"],
            }),
            "waiting: the cluster is in error, observedGeneration 1, generation 2: Error: validate cr: storage x doesn't exist",
        ),
        // This error began after the change was applied.
        (
            json!({
                "state": "error",
                "observedGeneration": 1,
                "message": ["Error: validate cr: x"],
                "conditions": [{
                    "type": "error",
                    "status": "True",
                    "lastTransitionTime": "2026-11-22T10:14:09Z",
                }],
            }),
            "failed: the cluster is in error, observedGeneration 1, generation 2: Error: validate cr: x",
        ),
        // This error began the day before.
        (
            json!({
                "state": "error",
                "observedGeneration": 1,
                "message": ["Error: validate cr: x"],
                "conditions": [{
                    "type": "error",
                    "status": "True",
                    "lastTransitionTime": "2026-11-21T10:00:00Z",
                }],
            }),
            "waiting: the cluster is in error, observedGeneration 1, generation 2: Error: validate cr: x",
        ),
    ] {
        fixture
            .api
            .change(CLUSTER_PATH, |object| object["status"] = status);

        let check = fixture.check("observed", &[]);
        check.assert_summary(expected).assert_exit_code(FOUND);
        if check.outcome == "failed" {
            check.assert_kubectl_hint("kubectl describe pxc cluster1 -n pxc-a");
        } else {
            check.assert_no_hint();
        }
    }
}

#[test]
fn a_paused_cluster_or_a_running_restore_blocks_backups() {
    let fixture = IncidentFixture::applied();
    let restore = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "r1", "namespace": "pxc-a"},
        "spec": {"pxcCluster": "cluster1"},
        "status": {"state": "Restoring"},
    });

    fixture.api.put(restore.clone());
    fixture
        .check("observed", &[])
        .assert_summary("waiting: restore `r1` of the cluster is Restoring");

    fixture.api.change(&object_path(&restore), |restore| {
        restore["status"]["state"] = "Succeeded".into();
    });
    assert_eq!(fixture.check("observed", &[]).outcome, "passed");

    fixture
        .api
        .change(CLUSTER_PATH, |object| object["spec"]["pause"] = true.into());
    let expected = "failed: the cluster is paused (`spec.pause`), so no backup runs";
    fixture
        .check("observed", &[])
        .assert_summary(expected)
        .assert_hint("if a Restore has failed, diagnose it first, because the data may be gone; otherwise set `spec.pause: false`")
        .assert_exit_code(FOUND);
}

#[test]
fn observed_cannot_tell_if_restores_cannot_be_listed() {
    let fixture = IncidentFixture::applied();
    fixture.api.deny("list", "perconaxtradbclusterrestores");
    let expected = "cannot-tell: whether a restore runs was not read: user `ci` may not `list` \
                `perconaxtradbclusterrestores.pxc.percona.com` in namespace `pxc-a`";
    fixture.check("observed", &[]).assert_summary(expected);
}

#[test]
fn the_secret_check_reads_as_much_as_the_flag_allows_and_prints_no_value() {
    let mut fixture = IncidentFixture::applied();
    fixture.repo.enable_details();

    let absent = "failed: Secret `pxc-a/minio-b-credentials` does not exist, so pods that need it do not start";
    fixture
        .check("secret", &["--secrets", "metadata"])
        .assert_summary(absent);

    let mut secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "minio-b-credentials", "namespace": "pxc-a"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l"},
    });
    fixture.api.put(secret.clone());
    fixture
        .check("secret", &["--secrets", "metadata"])
        .assert_summary("passed: `pxc-a/minio-b-credentials` is there");

    let expected = "failed: Secret `pxc-a/minio-b-credentials` lacks `AWS_SECRET_ACCESS_KEY`";
    let hint = "kubectl describe secret minio-b-credentials -n pxc-a";
    fixture
        .check("secret", &["--secrets", "values"])
        .assert_summary(expected)
        .assert_kubectl_hint(hint)
        .assert_exit_code(FOUND);

    secret["data"]["AWS_SECRET_ACCESS_KEY"] = "c2VzYW1lLXR3bw==".into();
    fixture.api.put(secret);
    let run = fixture.verify(&["--wait-timeout", "0", "--secrets", "values"]);
    assert!(
        run.stdout
            .contains("`pxc-a/minio-b-credentials` is there with every key"),
        "{}",
        run.stdout
    );
    // Both values start with `sesame`, and their base64 form starts with `c2Vz`.
    assert!(
        !format!("{run:?}").contains("sesame") && !format!("{run:?}").contains("c2Vz"),
        "{run:?}"
    );

    fixture.api.deny("get", "secrets");
    let expected = "cannot-tell: Secret `pxc-a/minio-b-credentials` was not read: user `ci` may not `get` `secrets` in namespace `pxc-a`";
    let hint = "grant verb `get` on `secrets` in namespace `pxc-a`";
    fixture
        .check("secret", &["--secrets", "metadata"])
        .assert_summary(expected)
        .assert_hint(hint)
        .assert_exit_code(EXTERNAL);
}

#[test]
fn a_collector_that_git_turns_off_must_disappear() {
    let fixture = IncidentFixture::applied();
    let deployment = json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "cluster1-pitr", "namespace": "pxc-a"},
    });
    fixture.api.put(deployment);
    let expected = "waiting: `cluster1-pitr` still runs, although Git turns it off";

    fixture
        .check("collector", &[])
        .assert_summary(expected)
        .assert_no_hint()
        .assert_exit_code(FOUND);
}
