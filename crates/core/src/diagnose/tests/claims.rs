//! A report claims no more than its evidence shows.

use crate::diagnose::Confidence::{Certain, Likely, Possible};
use crate::diagnose::*;
use crate::integrity::RestoreVersions;
use crate::report::DiagnosisReport;

const UPLOAD: &str = "261122 03:00:00 xbcloud: successfully uploaded chunk: full/a.ibd\n";
const SKEW: &str = "xbcloud: S3 error message: The difference between the request time and the server's time is too large.\n";

fn report_with(logs: &[&str], endpoint: Option<&str>, operator: Option<&str>) -> DiagnosisReport {
    let scan = |text: &&str| {
        let mut scanner = Scanner::new("log");
        scanner.feed(text.as_bytes());
        scanner.finish()
    };
    let evidence = Evidence {
        logs: logs.iter().map(scan).collect(),
        endpoints: endpoint.into_iter().map(str::to_owned).collect(),
        ..Evidence::default()
    };
    let diagnosis = diagnose(&evidence);
    let versions = RestoreVersions::parse(operator, "");
    let decision = decide_remedy(
        &diagnosis,
        &evidence,
        &SettingsEvidence::default(),
        Intent::default(),
        versions,
    );
    DiagnosisReport::new(&diagnosis, &decision, &evidence, None)
}

fn report(log: &str) -> DiagnosisReport {
    report_with(&[log], None, None)
}

fn verdict(report: &DiagnosisReport) -> (Confidence, Remedy) {
    (report.leading_suspect.confidence, report.remedy)
}

#[test]
fn only_a_recent_upload_of_the_same_pod_speaks_against_a_setting() {
    for (log, confidence) in [
        (format!("{UPLOAD}261122 03:00:02 {SKEW}"), Likely),
        (format!("{UPLOAD}{SKEW}"), Likely),
        (format!("{UPLOAD}261122 03:09:00 {SKEW}"), Certain),
        (
            format!("[pod/xb-a/x] {UPLOAD}[pod/xb-b/x] 261122 03:00:02 {SKEW}"),
            Certain,
        ),
    ] {
        let report = report(&log);
        assert_eq!(report.leading_suspect.confidence, confidence, "{log}");
        assert_eq!(
            report.advice.contains("accepted an earlier upload"),
            confidence == Likely
        );
    }
}

#[test]
fn a_retry_that_uploads_nothing_removes_the_doubt() {
    let report = report_with(&[&format!("{UPLOAD}{SKEW}"), SKEW], None, None);
    assert_eq!(report.leading_suspect.confidence, Certain);
}

#[test]
fn an_outage_during_an_upload_stays_certain() {
    for error in [
        "Operation failed. Error: Couldn't connect to server",
        "S3 error message: Storage backend has reached its minimum free drive threshold.",
        "S3 error message: Resource requested is unwritable, please reduce your request rate",
    ] {
        let report = report(&format!("{UPLOAD}261122 03:00:01 xbcloud: {error}"));
        assert_eq!(verdict(&report), (Certain, Remedy::Failover), "{error}");
    }
}

#[test]
fn a_key_is_certainly_unknown_only_on_the_intended_host() {
    for (host, storage, expected) in [
        ("minio.a.example", None, (Certain, Remedy::Rotate)),
        (
            "minio.a.example",
            Some("minio.a.example:443"),
            (Certain, Remedy::Rotate),
        ),
        (
            "minio.b.example",
            Some("minio.a.example:443"),
            (Likely, Remedy::FixWiring),
        ),
        ("s3.amazonaws.com", None, (Likely, Remedy::FixWiring)),
        (
            "s3.amazonaws.com",
            Some("s3.amazonaws.com:443"),
            (Likely, Remedy::Rotate),
        ),
    ] {
        let log = format!(
            "+ xbcloud put\n+ mc -C /tmp/mc config host add dest https://{host} A B\nmc: <ERROR> InvalidAccessKeyId"
        );
        assert_eq!(
            verdict(&report_with(&[&log], storage, None)),
            expected,
            "{host}, {storage:?}"
        );
    }
}

#[test]
fn a_denial_blames_the_policy_unless_its_message_has_another_reason() {
    for (message, expected) in [
        ("Access Denied.", (Certain, Remedy::FixPolicy)),
        (
            "Access Denied status code: 403, request id: 1, host id: a",
            (Certain, Remedy::FixPolicy),
        ),
        (
            "User a is not authorized to perform: s3:PutObject",
            (Certain, Remedy::FixPolicy),
        ),
        (
            "Access denied. The trial period has ended.",
            (Likely, Remedy::FixWiring),
        ),
        ("This tenant is in maintenance", (Likely, Remedy::FixWiring)),
    ] {
        let log = format!(
            "An error occurred (AccessDenied) when calling the PutObject operation: {message}"
        );
        assert_eq!(verdict(&report(&log)), expected, "{message}");
    }
    assert_eq!(
        verdict(&report("Open: Access Denied.")),
        (Likely, Remedy::LookFurther)
    );
}

#[test]
fn an_error_has_another_meaning_in_the_log_of_minio() {
    for (error, of_client, of_server) in [
        (
            "write /data/a: no space left on device",
            Cause::BufferFull,
            Cause::StorageFull,
        ),
        (
            r#"Get "https://minio-kes:7373/": x509: certificate has expired"#,
            Cause::TlsExpired,
            Cause::ClusterWiring,
        ),
        (
            r#"Get "https://minio-kes:7373/": connection refused"#,
            Cause::EndpointUnreachable,
            Cause::ClusterWiring,
        ),
    ] {
        for (log, cause) in [
            (format!("Error: {error}"), of_client),
            (format!("API: SYSTEM()\nError: {error}"), of_server),
            (format!("Error: {error} (*fmt.wrapError)"), of_server),
        ] {
            assert_eq!(report(&log).leading_suspect.cause, cause, "{log}");
        }
    }
}

#[test]
fn a_known_bug_explains_an_error_unless_the_version_rules_it_out() {
    let waiting = "INFO Waiting for cluster to start {\"controller\": \"pxcrestore-controller\"}\n";
    let failing = format!("{waiting}Readiness probe failed: Access denied for user 'monitor'");
    for (log, operator, expected) in [
        (failing.as_str(), None, (Cause::ClusterWiring, Possible)),
        (&failing, Some("1.19.0"), (Cause::ClusterWiring, Likely)),
        (&failing, Some("1.20.0"), (Cause::CannotTell, Possible)),
        (waiting, Some("1.19.0"), (Cause::CannotTell, Possible)),
    ] {
        let suspect = report_with(&[log], None, operator).leading_suspect;
        assert_eq!(
            (suspect.cause, suspect.confidence),
            expected,
            "{log}, {operator:?}"
        );
    }
}

#[test]
fn a_log_that_stops_within_a_step_may_be_a_hang() {
    let start = "starting to process binlog with name binlog.000002\n";
    for (log, may_hang) in [
        (start.to_owned(), true),
        (format!("{start}successfully wrote binlog file"), false),
        (format!("{start}Successfully written binlog file"), false),
        (UPLOAD.to_owned(), true),
        (
            format!("xbcloud: Upload failed: backup is incomplete.\n{UPLOAD}"),
            true,
        ),
        (
            format!("{UPLOAD}xbcloud: Upload completed.\nBackup was finished successfully"),
            false,
        ),
    ] {
        assert_eq!(report(&log).advice.contains(" hang"), may_hang, "{log}");
    }
}

#[test]
fn text_that_shows_no_job_is_at_most_likely() {
    let error = "An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: The specified bucket does not exist\n";

    assert_eq!(verdict(&report(error)).0, Likely);
    assert_eq!(
        verdict(&report(&format!("+ xbcloud put --storage=s3\n{error}"))).0,
        Certain
    );
}

#[test]
fn a_success_line_counts_only_after_a_finished_upload() {
    let finished = "261122 03:00:01 xbcloud: Upload completed.\n";
    let failed = "261122 03:00:01 xbcloud: Upload failed.\n";
    for (lines, is_healthy) in [
        (&[UPLOAD, finished][..], true),
        (&[UPLOAD], false),
        (&[UPLOAD, failed], false),
        (&[finished, failed], false),
        (
            &[
                UPLOAD,
                failed,
                "2026-11-22 03:00:01 [ERROR] Backup was finished unsuccessful\n",
            ],
            false,
        ),
    ] {
        let log = format!(
            "{}2026-11-22 03:00:02 [INFO] Backup was finished successfully\n",
            lines.concat()
        );

        assert_eq!(
            report(&log).leading_suspect.cause == Cause::Healthy,
            is_healthy,
            "{log}"
        );
    }
}

#[test]
fn without_a_cause_the_last_lines_are_quoted_and_masked() {
    let report =
        report("step one\nstep two\nexport AWS_SECRET_ACCESS_KEY=sesame\nsesame\nstep four\n\n");

    let cited = report.leading_suspect.evidence.iter();
    let lines: Vec<_> = cited.map(|citation| citation.line).collect();
    assert_eq!(report.leading_suspect.cause, Cause::CannotTell);
    assert_eq!(lines, [2, 3, 5].map(Some));
    assert!(!format!("{report:?}").contains("sesame"));
}

#[test]
fn a_success_is_certain_only_with_its_upload_and_does_not_cover_a_later_run() {
    let success = "Backup was finished successfully\n";
    let run = format!("{UPLOAD}xbcloud: Upload completed.\n{success}");
    for (log, expected) in [
        (run.clone(), (Cause::Healthy, Certain)),
        (success.to_owned(), (Cause::Healthy, Likely)),
        (format!("{run}{UPLOAD}"), (Cause::CannotTell, Possible)),
        (
            format!("{run}+ GARBD_OPTS=\n"),
            (Cause::CannotTell, Possible),
        ),
        (format!("{SKEW}{success}"), (Cause::ClockSkew, Likely)),
        (
            format!("{run}xbcloud: Successfully connected.\n"),
            (Cause::CannotTell, Possible),
        ),
    ] {
        let suspect = report(&log).leading_suspect;
        assert_eq!((suspect.cause, suspect.confidence), expected, "{log}");
    }

    let with_unfinished_run = report_with(&[&run, UPLOAD], None, None);
    assert_eq!(with_unfinished_run.leading_suspect.cause, Cause::CannotTell);
}
