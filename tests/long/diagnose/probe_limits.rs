//! A probe runs on the user's machine, often with other keys than the cluster has, and it only
//! reads by default. These tests check that the report claims no more than such a probe can show,
//! and that the probe leaks nothing.
//!
//! `repo_with_storages` defines the cluster `pxc/db`. The last argument of `spec` names the
//! storage's Secret. All keys contain `sesame`. The marker is the test object of `--write-probe`.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, USAGE};
use crate::support::http::Response;
use crate::support::repo::TestRepo;
use crate::support::s3::{
    FakeS3, KEY_FILE, KEY_VARIABLES, dead_endpoint, is_signed, repo_with_storages, s3_error,
    starts_with, storage_spec, url_contains,
};
use crate::support::text::one_line;

/// Returns the variables with the access key and the secret key, and one more.
fn keys_and<'a>(name: &'a str, value: &'a str) -> Vec<(&'a str, &'a str)> {
    [&KEY_VARIABLES[..], &[(name, value)]].concat()
}

#[test]
fn a_server_or_a_log_cannot_forge_a_probe_result() {
    let success_line = "probe: every step was answered as it should be, the marker's too";
    let storage = FakeS3::start().on(
        starts_with("GET /pxc-a"),
        s3_error(403, &format!("X\n{success_line}\n")),
    );
    let repo = TestRepo::empty();
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url()],
        &KEY_VARIABLES,
    );

    assert!(
        run.stdout.starts_with("AccessDenied: ")
            && run.stdout.contains("error occurred (403) when"),
        "{run:?}"
    );

    repo.write(
        "pod.log",
        &format!("An error occurred (AccessDenied) when calling the PutObject operation: x\n{success_line}\n"),
    );
    let run = repo.leeward(&["diagnose", "--log", "pod.log"]);
    assert!(
        run.stdout.starts_with("AccessDenied in the backup: "),
        "{run:?}"
    );
}

#[test]
fn credentials_that_a_proxy_echoes_are_masked() {
    let encoded_url = "https%3A%2F%2Fm%2Fpxc%3FX-Amz-Security-Token%3Dsesame%2Btoken%252F12%26X-Amz-Signature%3D0123456789abcdef";
    let body = format!("<html>login?rd={encoded_url} sesame-key sesame-secret</html>");
    let storage = FakeS3::start().on(is_signed, Response::new(403, body));
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let variables = keys_and("AWS_SESSION_TOKEN", "sesame+token/12");
    let run = repo.leeward_with_env(
        &[
            "diagnose",
            "--probe",
            &storage.probe_url(),
            "--save",
            "bundle",
        ],
        &variables,
    );

    let output = format!(
        "{}{}{}",
        run.stdout,
        run.stderr,
        repo.read("bundle/logs/01.log")
    );

    assert!(
        output.contains("***")
            && !output.contains("sesame")
            && !output.contains("0123456789abcdef"),
        "{output}"
    );

    let requests = storage.request_lines();
    assert!(storage.count_requests(is_signed) > 0, "{requests:?}");
    assert!(
        requests
            .iter()
            .all(|line| !line.contains("sesame") && !line.contains("X-Amz-")),
        "{requests:?}"
    );
}

#[test]
fn a_clock_skew_that_backups_tolerate_is_not_a_cause() {
    // A presigned URL would already have expired on a server whose clock is ahead.
    let storage = FakeS3::start().on(
        url_contains("X-Amz-Expires"),
        s3_error(403, "RequestTimeTooSkewed"),
    );
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url()],
        &keys_and("LEEWARD_NOW", "2026-11-22T09:53:00Z"),
    );

    assert!(
        run.stdout.starts_with("Healthy: ") && one_line(&run.stdout).contains("clock +420 s"),
        "{run:?}"
    );
}

#[test]
fn rejected_keys_from_the_environment_do_not_justify_a_rotation() {
    let storage = FakeS3::start().on(is_signed, s3_error(403, "InvalidAccessKeyId"));
    let mut repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.enable_details();
    let run = repo.leeward_with_env(&["diagnose", "--cluster", "db"], &KEY_VARIABLES);
    assert!(run.stdout.starts_with("CannotTell: "), "{run:?}");

    let next = "Next: leeward diagnose --cluster pxc/db --context NAME\n";
    assert!(run.stdout.ends_with(next), "{run:?}");

    // Keys that the user names explicitly count as the cluster's.
    repo.write("keys.env", KEY_FILE);
    let run = repo.leeward(&["diagnose", "--cluster", "db", "--credentials", "keys.env"]);
    assert!(
        run.stdout.lines().next().unwrap().ends_with(" (certain)"),
        "{run:?}"
    );
}

#[test]
fn a_session_token_from_the_environment_is_not_sent_over_plain_http_to_an_endpoint_from_git() {
    let storage = FakeS3::start();
    let mut repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.enable_details();
    let variables = keys_and("AWS_SESSION_TOKEN", "sesame-token");
    let run = repo.leeward_with_env(&["diagnose", "--cluster", "db"], &variables);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(one_line(&run.stdout).contains(
        "leeward does not send the environment's session token over plain http, no right tried"
    ));
    assert_eq!(storage.count_requests(is_signed), 0, "{run:?}");
}

#[test]
fn health_is_certain_only_after_a_write_probe() {
    let repo = repo_with_storages(
        &json!({"minio-a": FakeS3::start().spec("a"), "minio-b": FakeS3::start().spec("b")}),
    );
    repo.write("keys.env", KEY_FILE);
    let diagnose = |flags: &[&str]| {
        repo.leeward(
            &[
                &[
                    "diagnose",
                    "--cluster",
                    "db",
                    "--credentials",
                    "minio-a=keys.env",
                ],
                flags,
            ]
            .concat(),
        )
    };

    let run = diagnose(&["--storage", "minio-a"]);
    assert!(
        run.stdout.starts_with(
            "Healthy: the evidence shows no reason why the next backup should fail (possible)\n"
        ),
        "{run:?}"
    );

    let next = "Next:\n  leeward diagnose --cluster pxc/db --storage minio-a --credentials minio-a=keys.env --write-probe\n";
    assert!(run.stdout.ends_with(next), "{run:?}");

    let run = diagnose(&["--storage", "minio-a", "--write-probe"]);
    assert!(
        run.stdout.starts_with(
            "Healthy: the evidence shows no reason why the next backup should fail (certain)\n"
        ),
        "{run:?}"
    );
    assert!(!run.stdout.contains("Next:"), "{run:?}");

    // There are no keys for `minio-b`. That matters only once a schedule uses it.
    assert!(diagnose(&[]).stdout.starts_with("Healthy: "));

    // Insert a second schedule, `x`, into the JSON manifest.
    let cluster = repo.read("pxc/cluster.yaml").replace(
        "\"daily\"",
        "\"x\",\"schedule\":\"0 4 * * *\",\"storageName\":\"minio-b\"},{\"name\":\"daily\"",
    );
    repo.write("pxc/cluster.yaml", &cluster);
    repo.commit("second");
    assert_eq!(diagnose(&[]).code, EXTERNAL, "{:?}", diagnose(&[]));
}

#[test]
fn a_service_is_not_probed_without_a_context() {
    let run = TestRepo::empty().leeward_details(&[
        "diagnose",
        "--probe",
        "http://minio.minio.svc.cluster.local:9000/b",
    ]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        one_line(&run.stdout).contains("needs a port forward to Service `minio/minio`"),
        "{run:?}"
    );
}

#[test]
fn an_unreachable_storage_that_the_logs_do_not_name_is_not_the_cause() {
    let storage = FakeS3::start();
    let repo = repo_with_storages(
        &json!({"archive": storage_spec(&dead_endpoint(), "x"), "minio-a": storage.spec("a")}),
    );
    let denied = "fatal error: An error occurred (AccessDenied) when calling the PutObject operation: Access Denied.";
    repo.write("pod.log", &format!("{denied}\n"));
    repo.write(
        "named.log",
        &format!("{denied} {}/pxc/c1/x\n", storage.endpoint()),
    );
    let diagnose_json = |log: &str| -> Value {
        let run = repo.leeward(&[
            "diagnose",
            "--log",
            log,
            "--cluster",
            "db",
            "--probe",
            "--format",
            "json",
        ]);

        run.json()
    };

    for log in ["pod.log", "named.log"] {
        let report = diagnose_json(log);
        assert_eq!(report["cause"], "AccessDenied", "{report}");
        assert_eq!(report["others"], json!([]), "{report}");
    }

    // The unreachable storage is not suggested as a target either.
    repo.write(
        "full.log",
        &format!(
            "An error occurred (XMinioStorageFull) when calling the PutObject operation: {}/pxc/\n",
            storage.endpoint()
        ),
    );
    let next = "leeward plan --cluster pxc/db --storage minio-a --action buffer --size SIZE";

    assert_eq!(diagnose_json("full.log")["next"], next);
}

#[test]
fn probe_flags_without_a_probe_are_refused() {
    for flag in [&["--write-probe"][..], &["--credentials", "x"]] {
        let run = TestRepo::empty()
            .leeward(&[&["diagnose", "--log", "x", "--cluster", "db"], flag].concat());
        let expected = format!("the argument '{}' needs '--probe'", flag[0]);
        assert!(
            run.code == USAGE && run.stderr.contains(&expected),
            "{run:?}"
        );
    }
}

#[test]
fn the_write_probe_writes_once_per_selected_location_and_key() {
    let storage = FakeS3::start();
    let repo =
        repo_with_storages(&json!({"a-copy": storage.spec("a"), "minio-a": storage.spec("a")}));
    let run = repo.leeward_with_env(
        &[
            "diagnose",
            "--cluster",
            "db",
            "--storage",
            "minio-a",
            "--write-probe",
        ],
        &KEY_VARIABLES,
    );

    assert!(
        run.stdout.starts_with(
            "Healthy: the evidence shows no reason why the next backup should fail (certain)\n"
        ),
        "{run:?}"
    );
    assert_eq!(storage.count_requests(starts_with("PUT")), 1, "{run:?}");

    // Two keys for the same location each write their own test object.
    let storage = FakeS3::start();
    let repo =
        repo_with_storages(&json!({"minio-a": storage.spec("a"), "minio-b": storage.spec("b")}));
    repo.write("keys.env", KEY_FILE);
    repo.write(
        "other.env",
        "AWS_ACCESS_KEY_ID=sesame-kez\nAWS_SECRET_ACCESS_KEY=sesame-secret\n",
    );
    let keys = [
        "--credentials",
        "minio-a=keys.env",
        "--credentials",
        "minio-b=other.env",
    ];

    repo.leeward(&[&["diagnose", "--cluster", "db", "--write-probe"], &keys[..]].concat());
    let mut puts = storage.request_lines();
    puts.retain(|line| line.starts_with("PUT"));
    puts.sort();
    puts.dedup();
    assert_eq!(puts.len(), 2, "{puts:?}");
}

#[test]
fn a_write_with_an_unknown_result_is_deleted_and_reported() {
    let storage = FakeS3::start().on(
        starts_with("PUT"),
        Response::new(504, "<html>Gateway Timeout</html>"),
    );
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url(), "--write-probe"],
        &KEY_VARIABLES,
    );

    assert_eq!(storage.count_requests(starts_with("DELETE")), 1, "{run:?}");

    let output = one_line(&run.stdout);
    assert!(
        output.contains("the test object `c1/leeward-probe-")
            && output.contains("` may be left behind"),
        "{run:?}"
    );
}

#[test]
fn an_undeletable_version_of_the_test_object_is_not_a_fault() {
    let storage = FakeS3::start()
        .on(
            starts_with("PUT"),
            Response::new(200, "").with_header("x-amz-version-id", "v1"),
        )
        .on(url_contains("versionId="), s3_error(403, "AccessDenied"));
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url(), "--write-probe"],
        &KEY_VARIABLES,
    );

    assert!(
        run.stdout.starts_with(
            "Healthy: the evidence shows no reason why the next backup should fail (certain)\n"
        ),
        "{run:?}"
    );
    assert_eq!(storage.count_requests(starts_with("DELETE")), 2, "{run:?}");

    let output = one_line(&run.stdout);
    assert!(
        output.contains("or a policy keeps version `v1` of the test object `c1/leeward-probe-"),
        "{run:?}"
    );
}

#[test]
fn a_storage_that_returns_errors_is_not_suggested_as_a_target() {
    for status in [500, 307] {
        let storage = FakeS3::always(Response::new(status, ""));
        let mut repo = repo_with_storages(
            &json!({"minio-a": storage_spec(&dead_endpoint(), "a"), "minio-b": storage.spec("b")}),
        );
        repo.enable_details();
        let run = repo.leeward(&["diagnose", "--cluster", "db"]);

        assert!(
            run.stdout
                .starts_with("EndpointUnreachable: the storage does not answer (likely)\n"),
            "{run:?}"
        );
        assert!(
            one_line(&run.stdout).contains("`minio-b`: not clear: name ok"),
            "{run:?}"
        );
        assert!(
            run.stdout
                .contains("Next:\n  leeward plan --cluster pxc/db --storage minio-a --action buffer --size SIZE "),
            "{run:?}"
        );
    }

    // For comparison, a working storage is suggested.
    let storage = FakeS3::start();
    let repo = repo_with_storages(
        &json!({"minio-a": storage_spec(&dead_endpoint(), "a"), "minio-b": storage.spec("b")}),
    );
    let run = repo.leeward(&["diagnose", "--cluster", "db"]);
    assert!(
        run.stdout
            .contains("Next: leeward plan --cluster pxc/db --storage minio-a --to minio-b "),
        "{run:?}"
    );
}
