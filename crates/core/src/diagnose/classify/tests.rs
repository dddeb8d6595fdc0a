use super::*;
use crate::diagnose::classify::signature::LineMeaning;
use crate::model::cause::Cause;

fn signature_id(line: &str) -> Option<&'static str> {
    classify(&ParsedLine::parse(line)).map(|signature| signature.id)
}

#[test]
fn phrases_are_lower_case_and_advice_has_no_full_stop() {
    for signature in signatures() {
        let pattern = &signature.pattern;
        let phrases = [
            pattern.keywords,
            pattern.phrases,
            pattern.topics,
            pattern.required,
            pattern.excluded,
        ];
        for phrase in phrases.iter().flat_map(|list| list.split_terminator('|')) {
            assert!(
                !phrase.is_empty() && phrase == phrase.to_lowercase(),
                "`{phrase}` of {}",
                signature.id
            );
        }
        assert!(
            signature
                .advice
                .is_none_or(|advice| !advice.text.ends_with('.')),
            "{}",
            signature.id
        );
    }
}

#[test]
fn names_in_urls_are_ignored_except_for_the_kubernetes_api() {
    for (line, id) in [
        (
            r#"Head "https://mysql-gcomm.example:9000/accessdenied-webhook/": dial tcp 10.0.0.1:9000: connect: connection refused"#,
            "network-broken",
        ),
        (
            r#"Head "https://wsrep.x/": dial tcp: lookup wsrep.x on 10.96.0.10:53: no such host"#,
            "no-such-host",
        ),
        ("aws s3 ls s3://accessdenied/slowdown/", "typed"),
        (
            r#"Get "https://10.96.0.1:443/api/v1/namespaces": dial tcp 10.96.0.1:443: connect: connection refused"#,
            "kubernetes-api",
        ),
    ] {
        assert_eq!(signature_id(line), Some(id), "{line}");
    }
}

#[test]
fn an_unknown_error_gets_the_cause_of_its_class() {
    for (line, expected) in [
        (
            "An error occurred (FrobnicationRequired) when calling the PutObject operation: no",
            Cause::RequestRefused,
        ),
        (
            "xbcloud: S3 error message: The frobnicator is off",
            Cause::RequestRefused,
        ),
        (
            "2026/11/22 03:00:01 ERROR: put object x: The frobnicator is off",
            Cause::RequestRefused,
        ),
        (
            "operation error S3: PutObject, https response error StatusCode: 599, api error NewThing: no",
            Cause::ServerError,
        ),
        (
            "2026/11/22 03:00:01 ERROR: scan: Error 4242 (HY000): The frobnicator is off",
            Cause::DatabaseSide,
        ),
        (
            "2026/11/22 03:00:01 ERROR: get binlog list: frobnicator is off",
            Cause::DatabaseSide,
        ),
        (
            "2026/11/22 03:00:01 ERROR: frobnicate: context deadline exceeded",
            Cause::ClientTimeout,
        ),
    ] {
        let meaning = classify(&ParsedLine::parse(line)).map(|signature| signature.meaning);
        assert!(
            matches!(meaning, Some(LineMeaning::Cause(cause, _)) if cause == expected),
            "{line}: {meaning:?}"
        );
    }
}

#[test]
fn the_operators_waiting_states_are_named() {
    for (message, id) in [
        (
            "INFO\tAnother backup is holding the lock\t{\"holder\": \"nightly\"}",
            "waits-for-lock",
        ),
        (
            "INFO\tSuspending backup job\t{\"readyPXC\": 2}",
            "suspended",
        ),
        ("INFO\tCluster is not ready for backup", "not-ready"),
        (
            "error: unable to continue, concurrent restore job restore1 running now",
            "waits-for-restore",
        ),
        ("error: starting deadline seconds exceeded", "deadline"),
    ] {
        assert_eq!(signature_id(message), Some(id), "{message}");
    }
}

#[test]
fn the_names_of_buckets_objects_and_clusters_do_not_change_the_class() {
    let lines = [
        "2026/11/22 03:00:01 ERROR: new collector: new storage manager: bucket NAME does not exist",
        "2026/11/22 03:00:01 ERROR: collect binlog files: put object NAME/binlog_1: Access Denied.",
        r#"xbcloud: S3 error message: User: arn:aws:iam::1:user/NAME is not authorized to perform: s3:PutObject on resource: "arn:aws:s3:::NAME""#,
        "mc: <ERROR> Unable to list folder. Bucket `NAME` does not exist.",
        "<Error><Code>AccessDenied</Code><Message>Access Denied</Message><Key>NAME</Key></Error>",
        r#"ERROR Reconciler error {"name": "NAME", "error": "storage NAME doesn't exist"}"#,
    ];
    for line in lines {
        let expected = signature_id(&line.replace("NAME", "plain"));
        assert!(
            expected.is_some_and(|id| id != "unexplained" && id != "headline"),
            "{line}"
        );
        for name in [
            "quota-db",
            "galera",
            "webhook",
            "immutable",
            "kms",
            "object-key",
            "checksum",
            "mysqld",
        ] {
            assert_eq!(
                signature_id(&line.replace("NAME", name)),
                expected,
                "{name} in {line}"
            );
        }
    }
}

#[test]
fn an_event_is_about_the_cluster_even_if_it_quotes_an_http_error() {
    for (line, id) in [
        (
            r#"Failed to pull image "x": failed to resolve reference: 429 Too Many Requests"#,
            "image",
        ),
        (
            "ProvisioningFailed: UnauthorizedOperation, status code: 403, request id: 1",
            "unschedulable",
        ),
        (
            r#"Readiness probe failed: Get "http://10.0.0.5:8080/": dial tcp: connection refused"#,
            "kubernetes-api",
        ),
    ] {
        assert_eq!(signature_id(line), Some(id), "{line}");
    }
}
