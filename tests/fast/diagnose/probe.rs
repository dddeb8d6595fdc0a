//! `diagnose --probe URL` sends requests to an S3 storage and derives a cause from the responses.
//!
//! `KEY_VARIABLES` sets the access key and the secret key. Both contain `sesame`.

use std::time::{Duration, Instant};

use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::http::Response;
use crate::support::repo::{NOW, Run, TestRepo};
use crate::support::s3::{
    FakeS3, KEY_VARIABLES, dead_endpoint, is_signed, minio_header_error, url_contains,
};
use crate::support::text::one_line;

fn probe(url: &str, flags: &[&str]) -> Run {
    let args = [&["diagnose", "--probe", url], flags].concat();
    TestRepo::empty().leeward_with_env(&args, &KEY_VARIABLES)
}

/// Probes a storage, checks that no key is printed, and returns the cause.
fn probed_cause(storage: &FakeS3) -> String {
    let run = probe(&storage.probe_url(), &["--format", "json"]);
    assert!(
        !run.stdout.contains("sesame") && !run.stderr.contains("sesame"),
        "{run:?}"
    );
    let report = run.json();
    report["cause"].as_str().unwrap().to_owned()
}

#[test]
fn a_working_storage_is_healthy_and_is_only_read() {
    let storage = FakeS3::start();
    let run = probe(&storage.probe_url(), &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(
        run.stdout.starts_with(
            "Healthy: the evidence shows no reason why the next backup should fail (possible)\n"
        ),
        "{run:?}"
    );

    let requests = storage.request_lines();
    assert_eq!(requests.len(), 5, "{requests:?}");
    assert!(
        requests
            .iter()
            .all(|line| line.starts_with("GET ") || line.starts_with("HEAD ")),
        "{requests:?}"
    );
    assert!(
        requests.iter().all(|line| !line.contains("sesame-secret")),
        "{requests:?}"
    );
    assert!(
        requests
            .iter()
            .any(|line| line.contains("prefix=c1%2F") && line.contains("max-keys=1")),
        "{requests:?}"
    );
}

#[test]
fn each_s3_error_maps_to_its_cause() {
    for (code, status, message, expected) in [
        (
            "InvalidAccessKeyId",
            403,
            "The Access Key Id you provided does not exist in our records.",
            "AccessKeyUnknown",
        ),
        (
            "InvalidAccessKeyId",
            403,
            "Your account is disabled; please contact your administrator.",
            "AccessKeyUnknown",
        ),
        (
            "SignatureDoesNotMatch",
            403,
            "The request signature we calculated does not match",
            "SecretKeyWrong",
        ),
        ("AccessDenied", 403, "Access Denied.", "AccessDenied"),
        (
            "InvalidTokenId",
            403,
            "The security token included in the request is invalid",
            "TokenExpired",
        ),
        (
            "NoSuchBucket",
            404,
            "The specified bucket does not exist",
            "BucketMissing",
        ),
        (
            "RequestTimeTooSkewed",
            403,
            "The difference between the request time and the server's time is too large.",
            "ClockSkew",
        ),
        (
            "AuthorizationHeaderMalformed",
            400,
            "The authorization header is malformed; the region is wrong; expecting 'x'.",
            "RegionMismatch",
        ),
        (
            "SlowDownRead",
            503,
            "Resource requested is unreadable, please reduce your request rate",
            "QuorumLost",
        ),
        (
            "XMinioServerNotInitialized",
            503,
            "Server not initialized yet, please try again.",
            "ServerStarting",
        ),
        (
            "SlowDown",
            503,
            "Please reduce your request rate.",
            "Throttled",
        ),
    ] {
        // A response to HEAD has no body, so MinIO puts the error in headers.
        let head_error = minio_header_error(status, code)
            .with_header("x-minio-error-desc", &format!("\"{message}\""));
        let body = format!(
            "<Error><Code>{code}</Code><Message>{message}</Message><AWSAccessKeyId>sesame-key</AWSAccessKeyId></Error>"
        );
        let storage = FakeS3::start()
            .on(
                |request| is_signed(request) && request.method == "HEAD",
                head_error,
            )
            .on(is_signed, Response::new(status, body));

        assert_eq!(probed_cause(&storage), expected, "{code}: {message}");
    }
}

#[test]
fn health_checks_and_proxy_responses_map_to_causes() {
    for (url_part, response, expected) in [
        ("/health/cluster", Response::new(503, ""), "QuorumLost"),
        (
            "/health/live",
            Response::new(503, "").with_header("x-minio-server-status", "offline"),
            "ServerStarting",
        ),
        (
            "list-type=2",
            Response::new(200, "<ListBucketResult/>"),
            "S3Dialect",
        ),
        (
            "/",
            Response::new(502, "<html>Bad Gateway</html>"),
            "EndpointUnreachable",
        ),
        (
            "/",
            Response::new(400, "Client sent an HTTP request to an HTTPS server.\n"),
            "TlsPlainHttp",
        ),
        // S3 servers other than MinIO refuse its health checks.
        ("/minio/", Response::new(403, ""), "Healthy"),
    ] {
        assert_eq!(
            probed_cause(&FakeS3::start().on(url_contains(url_part), response)),
            expected
        );
    }
}

#[test]
fn clock_skew_is_the_cause_only_if_no_signed_request_succeeded() {
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let storage = FakeS3::start();
    // The fake server's clock is at `NOW`.
    assert_eq!(NOW, "2026-11-22T10:00:00Z");
    let twenty_minutes_behind = [("LEEWARD_NOW", "2026-11-22T09:40:00Z")];

    // An accepted signature outweighs the server's `Date` header.
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url()],
        &[&KEY_VARIABLES[..], &twenty_minutes_behind].concat(),
    );
    assert!(run.stdout.starts_with("Healthy: "), "{run:?}");
    assert!(
        one_line(&run.stdout).contains("clock +1200 s, signatures taken all the same; "),
        "{run:?}"
    );

    let note = "note the server's clock is 1200 s ahead of this machine's, and it takes signatures of this time all the same";
    assert!(one_line(&run.stdout).contains(note), "{run:?}");

    // Without keys, the header is the only evidence.
    let run = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url()],
        &twenty_minutes_behind,
    );
    assert!(
        run.stdout.starts_with(
            "ClockSkew: the clocks of the client and the storage differ too much (likely)\n"
        ),
        "{run:?}"
    );
}

#[test]
fn a_closed_port_and_a_hanging_server_are_unreachable() {
    let run = probe(&format!("{}/pxc-a", dead_endpoint()), &[]);
    assert!(
        run.code == 0
            && run
                .stdout
                .starts_with("EndpointUnreachable: the storage does not answer (likely)\n"),
        "{run:?}"
    );

    let started = Instant::now();
    let run = probe(
        &FakeS3::always(Response::Stall).probe_url(),
        &["--timeout", "1"],
    );
    assert!(run.stdout.starts_with("EndpointUnreachable: "), "{run:?}");
    assert!(
        started.elapsed() < Duration::from_secs(30),
        "{:?}",
        started.elapsed()
    );
}

#[test]
fn an_unresolvable_host_is_a_dns_failure() {
    let run = probe("https://no-such-host.invalid/pxc-a", &[]);
    assert!(run.stdout.starts_with("DnsFailure: "), "{run:?}");
}

#[test]
fn a_disagreement_between_logs_and_probe_is_reported() {
    let mut repo = TestRepo::empty();
    repo.enable_details();
    repo.write(
        "pod.log",
        "Connect timeout on endpoint URL: \"http://minio/pxc-a\"\n",
    );
    let storage = FakeS3::start();
    let run = repo.leeward_with_env(
        &[
            "diagnose",
            "--log",
            "pod.log",
            "--probe",
            &storage.probe_url(),
            "--save",
            "bundle",
        ],
        &KEY_VARIABLES,
    );

    assert!(
        run.code == 0 && run.stdout.starts_with("EndpointUnreachable: "),
        "{run:?}"
    );

    let contradiction = "  but       the logs show EndpointUnreachable, but the probe from this machine does not: it is over, or only the cluster has it\n  from here nothing wrong: name ok (127.0.0.1); connection ok; MinIO ok; ";
    assert!(
        run.stdout
            .replace("\n            ", " ")
            .contains(contradiction),
        "{run:?}"
    );
    assert!(
        run.stdout
            .starts_with("EndpointUnreachable: the storage does not answer (likely)\n"),
        "{run:?}"
    );
    assert!(
        run.stdout
            .ends_with("Next: leeward diagnose --context NAME\n"),
        "{run:?}"
    );
    assert_eq!(repo.leeward(&["diagnose", "--evidence", "bundle"]), run);

    // Both the log and the probe show an error, but not the same one.
    repo.write("pod.log", "(InvalidAccessKeyId)\n");
    let run = repo.leeward(&[
        "diagnose",
        "--log",
        "pod.log",
        "--probe",
        &format!("{}/pxc-a", dead_endpoint()),
    ]);

    assert!(
        run.stdout.replace("\n            ", " ").contains(
            "the logs show AccessKeyUnknown, the probe from this machine shows EndpointUnreachable: one followed the other"
        ),
        "{run:?}"
    );
}

#[test]
fn a_probe_needs_a_key_and_a_valid_url() {
    let repo = TestRepo::empty();
    let storage = FakeS3::start();
    let run = repo.leeward(&["diagnose", "--probe", &storage.probe_url()]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");

    let run = repo.leeward(&["diagnose", "--probe", "minio:9000/pxc-a"]);
    let expected = "error: the place to probe has no scheme, such as `https://`\nhint: --probe https://HOST:PORT/BUCKET\n";
    assert_eq!((run.code, run.error_text()), (REFUSED, expected));

    let run = repo.leeward(&["diagnose", "--log", "x", "--region", "r"]);
    assert!(
        run.code == USAGE
            && run
                .stderr
                .contains("the argument '--region' needs '--probe'"),
        "{run:?}"
    );
}
