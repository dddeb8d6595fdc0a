use super::*;

/// Formats the parts of a line as `CLIENT STEP STATUS CODE PEER`, with `-` for a missing one.
fn parts(line: &str) -> String {
    let ParsedLine { fields, peer, .. } = ParsedLine::parse(line);
    let parts = [
        fields.client.map(|client| format!("{client:?}")),
        fields.step.map(|step| format!("{step:?}")),
        fields.status.map(|status| status.to_string()),
        fields.code,
        Some(format!("{peer:?}")),
    ];
    parts
        .map(|part| part.unwrap_or_else(|| "-".to_owned()))
        .join(" ")
}

#[test]
fn extracts_the_parts_from_the_format_of_each_client() {
    for (line, expected) in [
        (
            "261122 03:00:07 xbcloud: Failed to list objects. Error message: The specified bucket does not exist",
            "Xbcloud List 404 NoSuchBucket Storage",
        ),
        (
            "261122 03:00:07 xbcloud: Failed to upload object. Http error code: 503",
            "Xbcloud Upload 503 - Storage",
        ),
        (
            "An error occurred (NewCode) when calling the DeleteObject operation (reached max retries: 2): No",
            "AwsCli Delete - NewCode Storage",
        ),
        (
            "An error occurred (403) when calling the HeadBucket operation: Forbidden",
            "AwsCli CheckBucket 403 - Storage",
        ),
        (
            "mc: <ERROR> Unable to list folder. Access Denied.",
            "Mc List 403 AccessDenied Storage",
        ),
        (
            "operation error S3: PutObject, https response error StatusCode: 400, RequestID: 1, api error BadDigest: no",
            "AwsSdk Upload 400 BadDigest Storage",
        ),
        (
            "2026/11/22 03:00:01 ERROR: new collector: failed to check if bucket exists: 400 Bad Request",
            "Collector CheckBucket 400 - Storage",
        ),
        (
            r#"ERROR Reconciler error {"error": "delete backup: list objects: Please reduce your request rate."}"#,
            "Operator List 503 SlowDown Storage",
        ),
        (
            "2026/11/22 03:00:01 ERROR: get binlog list: Error 1045 (28000): Access denied for user 'xtrabackup'",
            "Mysql QueryDatabase - - Database",
        ),
        (
            "Error from server (InternalError): failed calling webhook",
            "- - - - Kubernetes",
        ),
    ] {
        assert_eq!(parts(line), expected, "{line}");
    }
}

#[test]
fn the_innermost_step_decides_the_peer() {
    let peer = |chain: &str| ParsedLine::parse(&format!("2026/11/22 03:00:01 ERROR: {chain}")).peer;
    assert_eq!(
        peer("get GTID sets: update binlog cache: put cache to s3: short write"),
        Peer::Storage
    );
    assert_eq!(
        peer("put binlog.000001 object: put object x: mysqlbinlog error: exit status 1"),
        Peer::Database
    );
}

#[test]
fn the_message_excludes_the_names_before_it() {
    let response = |line: &str| ParsedLine::parse(line).response;
    assert_eq!(
        response("ERROR: put object quota/kms: Not for Put Object requests").as_deref(),
        Some("not for put object requests")
    );
    // Go's transport errors also start with a capital letter.
    assert_eq!(
        response(r#"ERROR: put object x: Put "https://minio/x": EOF"#),
        None
    );
    assert_eq!(response("ERROR: put object x: EOF"), None);
}

#[test]
fn a_number_is_a_status_only_with_a_label_or_a_reason_phrase() {
    let status = |line: &str| ParsedLine::parse(line).fields.status;
    assert_eq!(
        status("upload failed, status code: 502, request id: 1"),
        Some(502)
    );
    assert_eq!(
        status("<title>413 Request Entity Too Large</title>"),
        Some(413)
    );
    assert_eq!(status("failed after 503 files"), None);
    assert_eq!(status("error: 500.25 MB missing"), None);
}

#[test]
fn a_truncated_code_is_completed_only_if_it_fits_one_error() {
    let code = |line: &str| {
        ParsedLine::parse(&format!("An error occurred ({line}"))
            .fields
            .code
            .unwrap()
    };
    assert_eq!(code("SignatureDoesN"), "SignatureDoesNotMatch");
    assert_eq!(code("InvalidAccess…"), "InvalidAccessKeyId");
    // `SlowDown` means throttling, but `SlowDownRead` a lost quorum.
    assert_eq!(code("SlowDo"), "SlowDo");
}

#[test]
fn the_log_level_outranks_the_wording() {
    for (line, is_error) in [
        ("2026-11-22 03:00:01 [ERROR] something new", true),
        (r#"{"level":"error","msg":"something new"}"#, true),
        ("tar: cannot open x", true),
        (
            "2026-11-22 03:00:01 INFO: [SST script] tar: cannot open x",
            true,
        ),
        (
            "2026-11-22 03:00:01 WARN: handshake failed, retrying",
            false,
        ),
        (
            "2026-11-22T03:00:01Z 0 [Note] [MY-000000] [Galera] error: none",
            false,
        ),
        (r#"INFO failed to delete {"error": "something new"}"#, true),
        ("0 errors", false),
    ] {
        assert_eq!(ParsedLine::parse(line).is_error(), is_error, "{line}");
    }
}

#[test]
fn a_traced_command_is_recognized_behind_the_prefix_of_garbd() {
    assert!(ParsedLine::parse("2026-11-22 03:00:01 INFO: [SST script] ++ FAILED=0").is_command);
    assert!(!ParsedLine::parse("2026-11-22 03:00:01 ERROR: a + b").is_command);
}
