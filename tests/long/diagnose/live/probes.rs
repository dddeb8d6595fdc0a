//! `diagnose` also probes the storages of a live cluster from the user's machine, and compares the
//! result with the errors that the pods logged. It uses the keys from the cluster's Secrets only
//! with `--read-secrets`.
//!
//! In the JSON report, `places` has the result for each storage, `calls_for` the recommended
//! action, and `site.unseen` what could not be read.

use serde_json::{Value, json};

use crate::support::diagnose::live::{cause_and_confidence, cause_name, field, run_leeward};
use crate::support::http::{Request, Response};
use crate::support::kube_api::FakeKubeApi;
use crate::support::kube_api::responses::{failure, failure_with_details, page_not_found};
use crate::support::live_cluster::{LiveCluster, scheduled_backup};
use crate::support::repo::Run;
use crate::support::s3::{FakeS3, dead_endpoint, url_contains};

const SECRET_PATH: &str = "/api/v1/namespaces/pxc/secrets/keys";

/// Returns a ready cluster whose last backup could not reach this endpoint.
fn cluster_with_endpoint(endpoint: &str) -> LiveCluster {
    let mut live = LiveCluster::during_outage();
    live.set_endpoint(endpoint);
    live.set_ready();
    live.logs.retain(|log| log.container == "xtrabackup");
    for log in &mut live.logs {
        log.text = log.text.replace("https://minio.a.example:9000", endpoint);
    }
    live
}

fn diagnose_with_probes(api: &FakeKubeApi, args: &[&str]) -> Run {
    let kubeconfig = api.kubeconfig_path();
    let command = [
        "diagnose",
        "--cluster",
        "pxc/cluster1",
        "--format",
        "json",
        "--kubeconfig",
        kubeconfig.to_str().unwrap(),
    ];

    run_leeward(api, &[&command[..], args].concat())
}

#[test]
fn a_storage_that_only_the_pods_cannot_reach_is_a_contradiction() {
    // The header of the health check is the only sign that this is an S3 server.
    let health = Response::new(200, "").with_header("x-amz-request-id", "1");
    let storage = FakeS3::start()
        .on(url_contains("/minio/health/live"), health)
        .on(|_| true, page_not_found());
    let api = cluster_with_endpoint(&storage.endpoint()).start_api();
    let run = diagnose_with_probes(&api, &["--save", "bundle"]);

    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(
        cause_and_confidence(&run),
        "EndpointUnreachable (likely)",
        "{run:?}"
    );
    assert_eq!(field(&run, "/contradiction/kind"), "only-the-logs");
    assert_eq!(field(&run, "/calls_for"), "look-further");

    let next = field(&run, "/next");
    assert!(
        next.as_str()
            .unwrap()
            .starts_with("leeward diagnose --cluster pxc/cluster1 --storage minio-a"),
        "{next}"
    );

    let storages: Vec<Value> = field(&run, "/places")
        .as_array()
        .unwrap()
        .iter()
        .map(|location| location["storage"].clone())
        .collect();
    assert_eq!(storages, ["minio-a", "minio-a-binlogs", "minio-b"]);

    // The saved evidence includes the results of the probes.
    let again = run_leeward(
        &api,
        &["diagnose", "--evidence", "bundle", "--format", "json"],
    );

    // The reports differ only in the commands, which name the site if the run has read one.
    let site = format!(
        "--context here --kubeconfig {}",
        api.kubeconfig_path().display()
    );
    let without_next = |run: &Run| {
        let text = run.stdout.replace(&site, "--context CONTEXT");
        let mut report: Value = serde_json::from_str(&text).unwrap();
        report["next"] = Value::Null;
        report["next_step"] = Value::Null;
        report
    };
    assert_eq!(without_next(&again), without_next(&run));

    // `--no-probe` sends no request to the storage.
    storage.server.clear_requests();
    assert_eq!(
        field(&diagnose_with_probes(&api, &["--no-probe"]), "/confidence"),
        "likely"
    );
    assert_eq!(storage.request_lines(), Vec::<String>::new());
}

#[test]
fn a_web_page_at_the_endpoint_does_not_contradict_the_pods() {
    let storage = FakeS3::always(page_not_found());
    let run = diagnose_with_probes(&cluster_with_endpoint(&storage.endpoint()).start_api(), &[]);
    assert_eq!(
        (run.code, cause_name(&run).as_str()),
        (0, "EndpointUnreachable"),
        "{run:?}"
    );
    assert_eq!(field(&run, "/contradiction"), Value::Null, "{run:?}");
    assert_eq!(field(&run, "/calls_for"), "failover", "{run:?}");
}

#[test]
fn a_failed_probe_confirms_a_failed_backup_and_contradicts_a_successful_one() {
    let endpoint = dead_endpoint();
    let run = diagnose_with_probes(&cluster_with_endpoint(&endpoint).start_api(), &[]);
    assert_eq!(field(&run, "/confidence"), "certain", "{run:?}");
    assert_eq!(field(&run, "/contradiction"), Value::Null, "{run:?}");

    let mut recovered = cluster_with_endpoint(&endpoint);
    recovered.backups.push(scheduled_backup(
        "again",
        "minio-a",
        "2026-11-22T08:00:00Z",
        "Succeeded",
    ));
    let run = diagnose_with_probes(&recovered.start_api(), &[]);

    assert_eq!(
        field(&run, "/contradiction/kind"),
        "only-the-probe",
        "{run:?}"
    );
}

#[test]
fn keys_are_read_from_secrets_only_with_read_secrets() {
    let storage = FakeS3::always(page_not_found());

    // `sesame-id` and `sesame-street` in base64.
    let data = json!({
        "AWS_ACCESS_KEY_ID": "c2VzYW1lLWlk",
        "AWS_SECRET_ACCESS_KEY": "c2VzYW1lLXN0cmVldA==",
    });
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys", "namespace": "pxc"},
        "data": data,
    });
    let uses_key = |request: &Request| {
        request
            .headers
            .get("authorization")
            .is_some_and(|value| value.contains("Credential=sesame-id/"))
    };

    let live = cluster_with_endpoint(&storage.endpoint())
        .with_route(SECRET_PATH, Response::json(200, &secret));
    let api = live.start_api();
    diagnose_with_probes(&api, &[]);
    assert!(!api.received("/secrets"));
    assert_eq!(storage.count_requests(uses_key), 0);

    let run = diagnose_with_probes(&api, &["--read-secrets", "--save", "bundle"]);
    assert!(
        storage.count_requests(uses_key) > 0,
        "{:?}",
        storage.request_lines()
    );
    assert_eq!(
        api.sorted_requests()
            .iter()
            .filter(|line| line.contains("/secrets"))
            .count(),
        1
    );

    let objects = std::fs::read_to_string(api.folder().join("bundle/objects.json")).unwrap();
    assert!(
        !objects.contains("c2VzYW1l") && !run.stdout.contains("sesame"),
        "{run:?}"
    );
}

#[test]
fn a_missing_secret_is_distinguished_from_a_forbidden_one() {
    let storage = FakeS3::always(page_not_found());
    let not_found = failure_with_details(
        404,
        "NotFound",
        "secrets \"keys\" not found",
        json!({"name": "keys", "kind": "secrets"}),
    );
    let diagnose_with_secret = |response: Response| {
        diagnose_with_probes(
            &cluster_with_endpoint(&storage.endpoint())
                .with_route(SECRET_PATH, response)
                .start_api(),
            &["--read-secrets"],
        )
    };

    let run = diagnose_with_secret(not_found);
    assert_eq!(field(&run, "/places/0/cause"), "SecretMissing", "{run:?}");

    let message = "secrets \"keys\" is forbidden: User \"system:serviceaccount:ops:leeward\" cannot get resource \"secrets\" in API group \"\" in the namespace \"pxc\"";
    let run = diagnose_with_secret(failure(403, "Forbidden", message));
    let unseen = field(&run, "/site/unseen");
    let line = unseen
        .as_array()
        .unwrap()
        .iter()
        .find(|line| line["what"] == "Secret `keys`")
        .unwrap();

    assert_eq!(
        line["hint"],
        "grant verb `get` on `secrets` in namespace `pxc`"
    );
    assert_ne!(field(&run, "/places/0/cause"), "SecretMissing", "{run:?}");
}

#[test]
fn without_a_cause_the_next_command_adds_the_keys_instead_of_repeating_the_run() {
    let s3 = FakeS3::start();
    let mut live = cluster_with_endpoint(&s3.endpoint());
    live.logs.iter_mut().for_each(|log| log.text.clear());

    let run = diagnose_with_probes(&live.start_api(), &[]);
    assert_eq!(cause_name(&run), "CannotTell");
    let next = field(&run, "/next");
    assert!(
        next.as_str().unwrap().ends_with(" --read-secrets"),
        "{next}"
    );
}
