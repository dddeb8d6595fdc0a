//! The verdict of the check, the diagnosis of a failed Restore, and the stored result.

use serde_json::json;

use super::fixture::*;
use crate::drill::*;
use crate::integrity::CheckedBackup;
use crate::model::drill::{DrillFailure, DrillRecords, Fault};

fn diagnose(backup: &BackupAfterFailure, log: &str) -> DrillFailure {
    let site = Site::with_restore("Failed");
    diagnose_restore(
        site.result(30).unwrap_err(),
        &site.objects,
        backup,
        &[Ok(log.to_owned())],
    )
}

#[test]
fn the_duration_does_not_depend_on_when_leeward_runs() {
    let proven = proven();
    assert_eq!(
        (proven.duration_seconds, proven.restored_at),
        (12 * 60, minute(17))
    );
    assert_eq!(
        (proven.restored_until, proven.sql_checks),
        (Some(minute(-1)), 1)
    );
}

#[test]
fn only_a_complete_verdict_passes() {
    for (verdict, expected) in [
        ("", ("check-incomplete", Fault::Setup)),
        ("passed\npassed", ("check-incomplete", Fault::Setup)),
        ("missing:", ("check-incomplete", Fault::Setup)),
        ("error 1045\nerror 1045", ("check-incomplete", Fault::Setup)),
        (
            "error 2003\nerror 2003",
            ("check-incomplete", Fault::Unknown),
        ),
        (
            &format!("missing:{GTIDS}\npassed"),
            ("transactions-missing", Fault::Backup),
        ),
        ("missing:\nfalse", ("sql-check-failed", Fault::Backup)),
        ("missing:\nerror 1064", ("sql-check-failed", Fault::Setup)),
        ("missing:\nerror 1146", ("sql-check-failed", Fault::Unknown)),
        ("missing:\nother", ("sql-check-failed", Fault::Setup)),
    ] {
        let failure = Site::with_verdict(verdict).result(30).unwrap_err();
        assert_eq!(summarize(&failure), expected, "{verdict}");
    }
}

#[test]
fn the_pod_of_an_earlier_job_gives_no_verdict() {
    let mut site = Site::with_verdict("missing:\npassed");
    site.objects.pods[0]["metadata"]["ownerReferences"][0]["uid"] = json!("earlier");
    assert_eq!(site.result(30).unwrap_err().cause, "check-incomplete");
}

#[test]
fn a_skipped_replay_is_not_the_fault_of_the_backup() {
    let mut site = Site::with_verdict(&format!("missing:{GTIDS}\npassed"));
    site.objects.jobs.remove(2);
    let failure = site.result(30).unwrap_err();
    assert_eq!(summarize(&failure), ("transactions-missing", Fault::Setup));
    assert!(failure.message.contains(GTIDS));
}

#[test]
fn logs_choose_the_fault_and_are_never_quoted() {
    for (log, fault) in [
        (
            "ERROR 1062 (23000) at line 9: Duplicate entry 'private' for key 'email'",
            Fault::Backup,
        ),
        (
            "xb_stream_read_chunk(): invalid checksum at offset 0x2a: private",
            Fault::Backup,
        ),
        ("xbcloud: S3 error message: Access Denied.", Fault::Setup),
        (
            "ERROR 1045 (28000): Access denied for user 'private'@'host'",
            Fault::Setup,
        ),
        (
            "xbstream: Error writing file 'private.ibd' (OS errno 28 - No space left on device)",
            Fault::Setup,
        ),
        (
            "ERROR 1366 (HY000) at line 9: Incorrect string value: 'private'",
            Fault::Unknown,
        ),
    ] {
        let failure = diagnose(&BackupAfterFailure::Unread, log);
        assert_eq!(summarize(&failure), ("restore-failed", fault), "{log}");
        assert!(
            !json!(failure).to_string().contains("private"),
            "{failure:?}"
        );
    }
}

#[test]
fn the_state_of_the_backup_outweighs_the_logs() {
    let log = "xb_stream_read_chunk(): wrong chunk magic at offset 0x0.";
    let mut restorability = evidence().restorability;
    restorability.pitr_refused = true;
    let broken = BackupAfterFailure::Checked(CheckedBackup {
        name: "nightly".to_owned(),
        restorability,
    });

    assert_eq!(diagnose(&broken, log).cause, "binlogs-broken");
    assert_eq!(
        diagnose(&BackupAfterFailure::Deleted, log).fault,
        Fault::Setup
    );
}

#[test]
fn a_stored_failure_keeps_the_last_success() {
    let mut site = Site::empty();
    site.record("shop/db.v2", Some("first"), Ok(proven()), 30);
    site.record("shop/db.v2", None, Err(DrillFailure::rejected("quota")), 60);
    let records = site.objects.records;

    let stored = DrillRecords::from_config_map(
        &records.to_patch("shop/db.v2", &records.clusters["shop/db.v2"]),
    )
    .unwrap();

    assert_eq!(stored, records);
    assert_eq!(stored.clusters["shop/db.v2"].last_success, Some(proven()));
}
