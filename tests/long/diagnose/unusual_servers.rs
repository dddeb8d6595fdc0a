//! Probes of endpoints that do not behave like S3: dropped connections, web pages, other protocols
//! and corrupted data. leeward must neither call them healthy nor mistake their responses for S3
//! errors.
//!
//! In the JSON report, `calls_for` is the recommended action, `others` lists further causes, and
//! `places` has the result for each storage.

use serde_json::{Value, json};

use crate::support::http::Response;
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::{
    FakeS3, KEY_VARIABLES, is_signed, reads_marker, repo_with_storages, s3_error, starts_with,
    url_contains,
};
use crate::support::text::one_line;

/// Starts a server that sends these bytes and closes the connection.
fn raw_server_url(bytes: &[u8]) -> String {
    FakeS3::always(Response::Raw(bytes.to_vec())).probe_url()
}

/// Probes a URL and returns the run and its parsed report.
fn probe_json(url: &str, flags: &[&str]) -> (Run, Value) {
    let args = [&["diagnose", "--probe", url, "--format", "json"], flags].concat();
    let run = TestRepo::empty().leeward_with_env(&args, &KEY_VARIABLES);
    let report = run.json();
    (run, report)
}

#[test]
fn a_dropped_connection_counts_as_unreachable() {
    for bytes in [
        &b""[..],
        b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\nshort",
    ] {
        let (run, report) = probe_json(&raw_server_url(bytes), &[]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

        let expected = ["EndpointUnreachable", "likely", "failover"];
        assert_eq!(
            ["cause", "confidence", "calls_for"].map(|field| report[field].as_str().unwrap()),
            expected,
            "{run:?}"
        );
        assert_eq!(report["places"][0]["has_errors"], true, "{run:?}");
    }
}

#[test]
fn a_server_that_is_not_s3_does_not_justify_a_failover() {
    let web_page_url =
        |status| FakeS3::always(Response::new(status, "<html>Please log in</html>")).probe_url();
    for url in [
        web_page_url(404),
        web_page_url(200),
        web_page_url(405),
        raw_server_url(b"SSH-2.0-OpenSSH_9.6\r\n"),
    ] {
        let (run, report) = probe_json(&url, &["--write-probe"]);
        let expected = ["EndpointUnreachable", "possible", "look-further"];
        assert_eq!(
            ["cause", "confidence", "calls_for"].map(|field| report[field].as_str().unwrap()),
            expected,
            "{run:?}"
        );
        assert_eq!(report["others"], json!([]), "{run:?}");
        assert_eq!(report["places"][0]["answers"], false, "{run:?}");
        assert_eq!(
            report["next"],
            "kubectl logs --all-containers --prefix POD | leeward diagnose --log -"
        );
        assert!(
            !report["places"][0]["summary"]
                .as_str()
                .unwrap()
                .contains("write"),
            "{run:?}"
        );
    }

    // leeward also recognizes the web page without credentials.
    let run = TestRepo::empty().leeward_details(&["diagnose", "--probe", &web_page_url(404)]);
    assert!(
        run.stdout
            .starts_with("EndpointUnreachable: the storage does not answer (possible)\n"),
        "{run:?}"
    );
    assert!(
        one_line(&run.stdout).contains("connection ok; what answers is no server of S3; "),
        "{run:?}"
    );
}

#[test]
fn one_s3_error_identifies_an_s3_server() {
    let storage = FakeS3::start()
        .on(
            url_contains("/minio/"),
            Response::new(404, "404 page not found"),
        )
        .on(starts_with("HEAD"), Response::new(404, ""))
        .on(|_| true, s3_error(404, "NoSuchBucket"));
    let (run, report) = probe_json(&storage.probe_url(), &[]);

    assert_eq!(
        ["cause", "confidence"].map(|field| report[field].as_str().unwrap()),
        ["BucketMissing", "certain"],
        "{run:?}"
    );
}

#[test]
fn the_list_error_explains_a_bare_404_and_prevents_the_write_probe() {
    for (code, cause) in [
        ("XAdminUserNotFound", "AccessKeyUnknown"),
        ("NoSuchBucket", "BucketMissing"),
    ] {
        // This server would accept a PUT, and create the bucket for it.
        let storage = FakeS3::start()
            .on(
                |request| is_signed(request) && request.method == "HEAD",
                Response::new(404, ""),
            )
            .on(
                |request| is_signed(request) && request.method != "PUT",
                s3_error(404, code),
            );

        let (run, report) = probe_json(&storage.probe_url(), &["--as-target"]);
        assert_eq!(report["cause"], json!(cause), "{run:?}");
        assert_eq!(report["others"], json!([]), "{run:?}");
        assert_eq!(storage.count_requests(starts_with("PUT")), 0, "{run:?}");
    }
}

fn probe_with_write(storage: &FakeS3) -> Run {
    let arguments = ["diagnose", "--probe", &storage.probe_url(), "--write-probe"];
    TestRepo::empty().leeward_with_env(&arguments, &KEY_VARIABLES)
}

#[test]
fn a_test_object_that_is_accepted_but_not_returned_is_a_fault_of_the_server() {
    for response in [s3_error(404, "NoSuchKey"), Response::Raw(Vec::new())] {
        let run = probe_with_write(&FakeS3::start().on(reads_marker, response));

        assert!(run.stdout.starts_with("ServerError: "), "{run:?}");
        assert!(
            one_line(&run.stdout).contains("accepts uploads, but does not return them"),
            "{run:?}"
        );
    }
}

#[test]
fn a_rejected_upload_suggests_a_proxy_only_if_the_reads_have_passed() {
    let rejection = || s3_error(403, "SignatureDoesNotMatch");

    let run = probe_with_write(&FakeS3::start().on(starts_with("PUT"), rejection()));
    assert!(run.stdout.starts_with("RequestRefused: "), "{run:?}");

    let run = probe_with_write(&FakeS3::start().on(is_signed, rejection()));
    assert!(run.stdout.starts_with("SecretKeyWrong: "), "{run:?}");
}

#[test]
fn a_test_object_that_is_read_back_corrupted_is_reported() {
    // The test object (the marker) has 1 MiB and starts with `Written by`.
    for (body, difference) in [
        (
            "corrupt!",
            "8 bytes instead of 1048576, the first 0 of them the same",
        ),
        (
            "Written by",
            "10 bytes instead of 1048576, the first 10 of them the same",
        ),
    ] {
        let storage = FakeS3::start().on(reads_marker, Response::new(200, body));
        let run = TestRepo::empty().leeward_with_env(
            &["diagnose", "--probe", &storage.probe_url(), "--write-probe"],
            &KEY_VARIABLES,
        );
        assert!(
            run.stdout.starts_with("S3Dialect: ")
                && run.stdout.lines().next().unwrap().ends_with(" (likely)"),
            "{run:?}"
        );
        assert!(
            one_line(&run.stdout).contains(&format!(
                "what was read is not what was written: {difference}"
            )),
            "{run:?}"
        );
        assert!(storage.count_requests(starts_with("DELETE")) > 0, "{run:?}");
    }
}

#[test]
fn a_web_page_is_not_suggested_as_a_target() {
    let web_page = FakeS3::always(Response::new(404, "<html>default backend</html>"));
    let bad_gateway = FakeS3::always(Response::new(502, "<html>Bad Gateway</html>"));
    let repo = repo_with_storages(
        &json!({"minio-a": bad_gateway.spec("a"), "minio-b": web_page.spec("b")}),
    );
    let run = repo.leeward(&["diagnose", "--cluster", "db"]);

    assert!(
        run.stdout.contains(
            "Next:\n  leeward plan --cluster pxc/db --storage minio-a --action buffer --size SIZE "
        ),
        "{run:?}"
    );
}

#[test]
fn a_completed_upload_is_deleted_even_if_list_objects_v1_fails() {
    // The only GET after the download of the marker is `ListObjects` (v1).
    let mut is_marker_read = false;
    let storage = FakeS3::start()
        .with_rule(move |request| {
            if is_marker_read && request.method == "GET" {
                return Some(s3_error(501, "NotImplemented"));
            }
            is_marker_read |= reads_marker(request);
            None
        })
        .on(
            starts_with("PUT"),
            Response::new(200, "").with_header("etag", "e"),
        );

    let (run, _) = probe_json(&storage.probe_url(), &["--as-target"]);

    let last = storage.request_lines().pop().unwrap();
    assert!(
        last.starts_with("DELETE") && last.contains("-parts"),
        "{last}: {run:?}"
    );
    assert!(!last.contains("uploadId"), "{last}");
}

#[test]
fn a_test_object_that_cannot_be_deleted_is_a_warning() {
    let storage = FakeS3::start().on(starts_with("DELETE"), s3_error(403, "AccessDenied"));
    let run = TestRepo::empty().leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url(), "--write-probe"],
        &KEY_VARIABLES,
    );

    assert!(
        one_line(&run.stdout).contains("warning the test object `c1/leeward-probe-"),
        "{run:?}"
    );
}
