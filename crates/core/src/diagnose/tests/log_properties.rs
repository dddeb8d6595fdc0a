//! Rules that hold for every log, tested with generated errors that leeward cannot know.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use crate::diagnose::*;

/// The lines of a healthy backup pod, in order.
const NORMAL_LINES: [&str; 10] = [
    "+ set -o errexit",
    "+ grep 'State transfer request failed' /tmp/garbd.log",
    "2026-11-22 03:00:09 [INFO] Garbd was started",
    "2026-11-22 03:00:10 WARN: (a1b2, 'tcp://0.0.0.0:4567') connection to peer timed out, no messages seen",
    "error: http request failed: Couldn't resolve host name",
    "error: http request failed: SSL peer certificate or SSH remote key was not OK\nxbcloud: Successfully connected.",
    "xbcloud: successfully uploaded chunk: full.sst_info/sst_info.00000000000000000000, size: 217",
    "xbcloud: Upload failed: backup is incomplete.",
    "Backup doesn't contain last file with prefix xtrabackup_tablespaces in the cloud storage",
    "xbcloud: successfully uploaded chunk: full/app/events_errors.ibd.00000000000000000000, size: 31",
];
/// The lines that follow an error, from the clients, garbd and the scripts of operators 1.10 to 1.20.
const CLOSING_LINES: [&str; 12] = [
    "xbcloud: Upload failed.",
    "2026/11/22 03:10:00 socat[212] E write(1, 0x55, 8192): Broken pipe",
    "[ERROR] Socat(1) failed",
    "[ERROR] Socat(2) failed",
    "[ERROR] Cannot find node for backup",
    "[ERROR] Upload is incomplete, maybe the donor interrupted the connection?",
    "[ERROR] Backup is empty",
    "ERROR: Process completed with error: /usr/bin/run_backup.sh: 1 (Operation not permitted)",
    "[ERROR] Backup was unsuccessful: Donor disappeared",
    "[ERROR] Backup was unsuccessful: Generic failure",
    "[ERROR] Backup was unsuccessful: garbd exited with 1",
    "[ERROR] Backup was finished unsuccessfully",
];
const SUCCESS: &str = "[INFO] Backup was finished successfully";

fn diagnose_lines<'a>(lines: impl IntoIterator<Item = &'a str>) -> Diagnosis {
    let mut scanner = Scanner::new("log");
    for line in lines {
        scanner.feed(format!("{line}\n").as_bytes());
    }
    diagnose(&Evidence {
        logs: vec![scanner.finish()],
        ..Evidence::default()
    })
}

/// Generates words that no table can contain.
fn made_up_words() -> impl Strategy<Value = String> {
    "zz[qxz]{3,6}( zz[qxz]{3,6}){0,3}"
}

/// Generates an error response in the format of some client.
fn storage_error() -> impl Strategy<Value = String> {
    let known = select(vec![
        (403, "AccessDenied", "Access Denied."),
        (
            403,
            "InvalidAccessKeyId",
            "The Access Key Id you provided does not exist in our records.",
        ),
        (
            400,
            "EntityTooLarge",
            "Your proposed upload exceeds the maximum allowed object size.",
        ),
        (
            500,
            "InternalError",
            "We encountered an internal error, please try again.",
        ),
        (503, "SlowDown", "Please reduce your request rate."),
    ])
    .prop_map(|(status, code, message)| (status, code.to_owned(), message.to_owned()));
    let unknown = (
        select(vec![400, 402, 403, 409, 422, 500, 599]),
        "Zz[qxz]{3}Zz[qxz]{3}",
        made_up_words(),
    )
        .prop_map(|(status, code, words)| (status, code, format!("The {words}")));

    (prop_oneof![known, unknown], 0..6_usize).prop_map(|((status, code, message), format)| match format {
        0 => format!("xbcloud: S3 error message: {message}"),
        1 => format!("xbcloud: Failed to upload object. Http error code: {status}"),
        2 => format!("An error occurred ({code}) when calling the ListObjectsV2 operation: {message}"),
        3 => format!("mc: <ERROR> Unable to list folder. {message}"),
        4 => format!("2026/11/22 03:09:00 ERROR: collect binlog files: put object binlog_1: {message}"),
        _ => format!("operation error S3: PutObject, https response error StatusCode: {status}, api error {code}: {message}"),
    })
}

/// Generates an error that belongs to no class.
fn unexplained_error() -> impl Strategy<Value = String> {
    let prefixes = vec![
        "ERROR: ",
        "[ERROR] ",
        "2026/11/22 03:09:00 ERROR: ",
        "fatal error: ",
        "level=error msg=",
        "failed to ",
    ];
    (select(prefixes), made_up_words()).prop_map(|(prefix, words)| format!("{prefix}{words}"))
}

fn normal_lines() -> impl Strategy<Value = Vec<&'static str>> {
    subsequence(NORMAL_LINES.to_vec(), 0..=NORMAL_LINES.len())
}

fn closing_lines() -> impl Strategy<Value = Vec<&'static str>> {
    subsequence(CLOSING_LINES.to_vec(), 1..=CLOSING_LINES.len())
}

proptest! {
    #[test]
    fn a_closing_line_never_outranks_the_error_before_it(
        error in prop_oneof![storage_error(), unexplained_error()],
        closing in closing_lines(),
    ) {
        let leading = diagnose_lines([error.as_str()].into_iter().chain(closing)).leading_suspect;

        prop_assert_eq!(&leading.citations[0].text, &error);
        prop_assert_ne!(leading.cause.side(), Side::Database);
    }

    #[test]
    fn an_error_gives_the_same_cause_alone_and_in_a_whole_log(
        normal in normal_lines(),
        error in prop_oneof![storage_error(), unexplained_error()],
        closing in closing_lines(),
        prefix in select(vec!["", "INFO: [SST script] ", "[pod/xb-nightly-x7k2p/xtrabackup] "]),
    ) {
        let lines = normal.into_iter().flat_map(str::lines).chain([error.as_str()]).chain(closing);
        let log: Vec<String> = lines.map(|line| format!("{prefix}{line}")).collect();

        let alone = diagnose_lines([error.as_str()]).leading_suspect;
        let in_log = diagnose_lines(log.iter().map(String::as_str)).leading_suspect;
        prop_assert_eq!((in_log.cause, in_log.advice), (alone.cause, alone.advice));
    }

    #[test]
    fn an_unexplained_error_after_the_last_success_is_quoted_and_rules_out_healthy(
        earlier_errors in proptest::collection::vec(unexplained_error(), 0..8),
        normal in normal_lines(),
        error in unexplained_error(),
    ) {
        let successful_run = || normal.iter().copied().chain(["xbcloud: Upload completed.", SUCCESS]);
        prop_assert_eq!(diagnose_lines(successful_run()).leading_suspect.cause, Cause::Healthy);

        // Timestamps outrank the order of lines.
        let earlier_errors: Vec<String> = earlier_errors.iter().map(|line| line.replace("03:09", "02:09")).collect();
        let lines = earlier_errors.iter().map(String::as_str).chain(successful_run());
        let leading = diagnose_lines(lines.chain([error.as_str()])).leading_suspect;
        prop_assert_eq!(leading.cause, Cause::CannotTell);
        prop_assert_eq!(&leading.citations[0].text, &error);
    }

    #[test]
    fn a_403_without_a_body_does_not_prove_that_the_key_is_valid(
        normal in normal_lines(),
        error in select(vec![
            "An error occurred (403) when calling the HeadBucket operation: Forbidden",
            "fatal error: An error occurred (403) when calling the HeadObject operation: Forbidden",
            "xbcloud: Failed to upload object. Http error code: 403",
            "operation error S3: HeadBucket, https response error StatusCode: 403, api error Forbidden: Forbidden",
            "2026/11/22 03:09:00 ERROR: new collector: failed to check if bucket exists: Access Denied.",
        ]),
        closing in closing_lines(),
    ) {
        let leading = diagnose_lines(normal.into_iter().chain([error]).chain(closing)).leading_suspect;

        prop_assert_eq!(leading.cause, Cause::AccessDenied);
        prop_assert!(leading.confidence < Confidence::Certain);
        prop_assert_eq!(leading.advice.check, Some(Check::ProbeWithKey));
    }
}
