//! No healthy log has a cause, and its lines do not change the diagnosis of a failing log.
//!
//! `tests/fixtures/routine-lines` has lines of the code paths that the tests cannot run. The real
//! test `restore::healthy_logs` covers those that they can.

use std::path::Path;

use leeward_core::diagnose::{Cause, Confidence, Diagnosis, Evidence, Scanner, Side};
use regex::Regex;

use super::corpus::{all_excerpts, sorted_entries};
use crate::support::data;
use crate::support::random::Random;

const BINLOG_START: &str = "starting to process binlog with name binlog.000012\n";
const BINLOG_END: &str =
    "successfully wrote binlog file binlog.000012 to storage with name binlog_1_000012_0\n";

fn diagnose(log: &str) -> Diagnosis {
    let mut scanner = Scanner::new("log");
    scanner.feed(log.as_bytes());
    leeward_core::diagnose::diagnose(&Evidence {
        logs: vec![scanner.finish()],
        ..Evidence::default()
    })
}

fn read(path: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned()
}

fn routine_logs() -> Vec<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/routine-lines");
    sorted_entries(&folder)
        .iter()
        .map(|path| read(path))
        .collect()
}

#[track_caller]
fn assert_has_no_cause(log: &str) {
    let diagnosis = diagnose(log);
    let mut suspects = diagnosis
        .other_suspects
        .iter()
        .chain([&diagnosis.leading_suspect]);
    let cause = suspects.find(|suspect| suspect.cause.side() != Side::None);
    assert_eq!(cause, None);
}

/// Compares each excerpt that has a cause with the result of `mix`. More lines may show which job has
/// written an excerpt, so the confidence may rise.
fn assert_diagnoses_stay(mut mix: impl FnMut(&str) -> String) {
    let mut compared = 0;
    let mut changed = Vec::new();
    for path in all_excerpts() {
        let log = read(&path);
        let alone = diagnose(&log).leading_suspect;
        let is_utf_16 = log.contains('\0');
        if alone.cause.side() == Side::None || is_utf_16 {
            continue;
        }

        let mixed = diagnose(&mix(&log)).leading_suspect;
        compared += 1;
        if mixed.cause != alone.cause || mixed.confidence < alone.confidence {
            changed.push(format!(
                "{}: {:?} ({:?})",
                path.display(),
                mixed.cause,
                mixed.confidence
            ));
        }
    }
    assert!(compared > 100, "{compared}");
    assert!(changed.is_empty(), "{changed:#?}");
}

#[test]
fn no_routine_line_has_a_cause() {
    let logs = routine_logs();
    let with_cause: Vec<&str> = logs
        .iter()
        .flat_map(|log| log.lines())
        .filter(|line| diagnose(line).leading_suspect.cause.side() != Side::None)
        .collect();

    assert!(with_cause.is_empty(), "{with_cause:#?}");
    assert_has_no_cause(&logs.concat());
}

#[test]
fn routine_lines_do_not_change_the_diagnosis_of_a_failing_log() {
    let mut random = Random::new(0);
    for routine in routine_logs() {
        assert_diagnoses_stay(|failing| {
            // An error can span several lines, so the others go before and after it.
            let (before, after): (Vec<&str>, Vec<&str>) =
                routine.lines().partition(|_| random.one_in(2));
            [before.join("\n"), failing.to_owned(), after.join("\n")].join("\n")
        });
    }
}

#[test]
fn a_collector_is_healthy_if_its_log_ends_with_an_upload() {
    let outage =
        "2027/01/04 09:00:04 ERROR: collect binlog files: put object binlog_1: Access Denied.\n";
    for (lines, expected) in [
        (&[BINLOG_START, BINLOG_END][..], Cause::Healthy),
        (&[outage, BINLOG_START, BINLOG_END], Cause::Healthy),
        (&[BINLOG_END, BINLOG_START], Cause::CannotTell),
        (&[BINLOG_END, "ERROR: zzq\n"], Cause::CannotTell),
        (&[BINLOG_END, outage], Cause::AccessDenied),
    ] {
        let suspect = diagnose(&lines.concat()).leading_suspect;
        assert_eq!(suspect.cause, expected, "{lines:?}");
        if expected == Cause::Healthy {
            // The log says nothing about full backups.
            assert_eq!(suspect.confidence, Confidence::Likely);
            assert!(!suspect.citations.is_empty());
        }
    }
}

#[test]
fn an_error_of_the_operator_is_history_once_the_same_work_succeeds() {
    let line = |text: &str| format!("{text}\t{{\"controller\": \"pxc-controller\"}}\n");
    let exec = line(
        "ERROR\tReconciler error\t{\"error\": \"check binlog gaps in pod db-pitr-0: container not found\"}",
    );
    let gap = line("INFO\tGap detected in binary logs");
    let timelines = line("INFO\tUpdated PITR timelines");
    let backup = line("INFO\tBackup succeeded");

    for (error, end, other) in [(&exec, &timelines, &backup), (&gap, &backup, &timelines)] {
        assert_has_no_cause(&format!("{error}{end}"));
        for ongoing in [format!("{end}{error}"), format!("{error}{other}")] {
            assert_ne!(
                diagnose(&ongoing).leading_suspect.cause.side(),
                Side::None,
                "{ongoing}"
            );
        }
    }
}

#[test]
fn the_backup_of_another_cluster_does_not_end_a_wait() {
    let line = |time: &str, text: &str, cluster: &str| {
        format!(
            "2026-11-22T{time}:00.000Z\tINFO\t{text}\t{{\"controller\": \"pxcbackup-controller\", \
             \"namespace\": \"shop\", \"name\": \"cron-{cluster}-minio-2026112203000-1a2b3\"}}\n"
        )
    };
    let wait = line("03:01", "Cluster is not ready for backup", "orders");

    for (cluster, expected) in [("orders", Cause::Healthy), ("users", Cause::DatabaseSide)] {
        let start = line("03:02", "Created a new backup job", cluster);
        let end = line("03:03", "Backup succeeded", cluster);
        let cause = diagnose(&format!("{wait}{start}{end}"))
            .leading_suspect
            .cause;
        assert_eq!(cause, expected, "{cluster}");
    }
}

#[test]
fn the_operator_is_healthy_if_its_backups_have_succeeded() {
    let [start, success, failure] = [
        "Created a new backup job",
        "Backup succeeded",
        "Backup failed",
    ]
    .map(|text| format!("INFO\t{text}\t{{\"controller\": \"pxcbackup-controller\"}}\n"));

    for (log, expected) in [
        (format!("{start}{success}"), Cause::Healthy),
        (format!("{success}{start}"), Cause::CannotTell),
        // The success may be that of another cluster or storage.
        (format!("{failure}{start}{success}"), Cause::CannotTell),
    ] {
        assert_eq!(diagnose(&log).leading_suspect.cause, expected, "{log}");
    }
}

#[test]
fn an_event_is_history_once_the_same_pod_has_started() {
    let start = |pod| format!("11m  Normal  Started  pod/{pod}  Started container xtrabackup\n");
    for (reason, message) in [
        (
            "FailedScheduling",
            "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims",
        ),
        (
            "FailedMount",
            "MountVolume.SetUp failed for volume \"ssl\" : failed to sync secret cache",
        ),
        ("Failed", "Error: ErrImagePull"),
        ("Failed", "Error: secret \"keys\" not found"),
    ] {
        let warning = format!("12m  Warning  {reason}  pod/xb-db  {message}\n");
        assert_has_no_cause(&format!("{warning}{}", start("xb-db")));

        for ongoing in [
            format!("{warning}{}", start("xb-crm")),
            format!("{warning}{}", start("xb-db").replace("11m", "2d1h")),
            format!("shop  {warning}stage  {}", start("xb-db")),
        ] {
            let cause = diagnose(&ongoing).leading_suspect.cause;
            assert_ne!(cause.side(), Side::None, "{ongoing}");
        }
    }
}

#[test]
fn a_backup_that_has_cleared_its_folder_and_uploads_has_no_cause() {
    assert_has_no_cause(
        "xbcloud: error: backup named db-full doesn't exists!\n\
         xbcloud: successfully uploaded chunk: db-full/ibdata1.00000000000000000000, size: 31\n",
    );
}

#[test]
fn the_upload_of_another_pod_does_not_explain_a_missing_backup() {
    let log = "[pod/restore-job-r1-db-a/xtrabackup] xbcloud: error: backup named db-full doesn't exists!\n\
               [pod/xb-crm-b/xtrabackup] xbcloud: successfully uploaded chunk: crm-full/ibdata1.00000000000000000000\n";
    assert_eq!(diagnose(log).leading_suspect.cause, Cause::ClusterWiring);
}

#[test_with::path(../shared/data/latest-reports)]
#[test]
fn the_logs_of_a_real_cluster_have_no_cause_and_change_no_diagnosis() {
    let folder = data::folder("latest-reports");
    let collector = read(&folder.join("121-collector-through-restarts.log"));
    let operator = read(&folder.join("123-operator-healthy-noise.log"));

    // The excerpts have other dates. An upload just before an error is evidence about that error.
    let left_out = Regex::new(r"(?m)^.*successfully wrote.*\n|^\d{4}\S+\s(\d\d:\S+ )?").unwrap();
    for healthy in [collector, operator] {
        assert_has_no_cause(&healthy);
        assert_eq!(diagnose(&healthy).leading_suspect.cause, Cause::Healthy);

        let earlier = left_out.replace_all(&healthy, "");
        assert_diagnoses_stay(|failing| format!("{earlier}\n{failing}"));
    }
}
