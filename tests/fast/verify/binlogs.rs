//! The `binlogs` check compares the GTID sets of the collected binlogs with that of the backup.

use std::io::Write as _;

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::s3::url_contains;
use crate::support::stored_backup::{BackupFiles, CLUSTER_UUID, binlog_with_set, gtid_cache};
use crate::support::verify::helpers::{BACKUP_RESOURCE, find_check};
use crate::support::verify::stored_incident::{BINLOG_FOLDER, NEW_BUCKET, StoredIncident};

const OTHER_UUID: &str = "aaaaaaaa-71ca-11e1-9e33-c80aa9429562";
const BINLOGS: &str = "the binlogs on `minio-b-binlogs`";
const NEW_BACKUP: &str = "point-in-time recovery needs a new full backup";

/// Returns the incident with a backup of 10:20 that ends with transaction 100, and its path.
fn with_backup() -> (StoredIncident, String) {
    let incident = StoredIncident::resumed();
    let path = incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    (incident, path)
}

#[test]
fn overlapping_binlogs_continue_the_backup_until_their_last_event() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:01", "5-20");
    incident.add_binlog("10:19", "90-120");
    incident.add_binlog("10:21", "110-150");

    let expected = "continue the backup by 50 transactions, until 2026-11-22T10:22:00Z";
    incident
        .check("binlogs", &[])
        .assert_outcome("passed", &format!("{BINLOGS} {expected}"))
        .assert_exit_code(0);
}

#[test]
fn a_running_collector_that_has_stopped_writing_does_not_pass() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:19", "90-120");
    incident.new.put(NEW_BUCKET, gtid_cache(BINLOG_FOLDER));

    let expected = "the binlog collector has written nothing to `minio-b-binlogs` since \
                    2026-11-22T09:59:00Z, so later transactions cannot be restored";
    incident
        .check("binlogs", &[])
        .assert_outcome("cannot-tell", expected)
        .assert_exit_code(EXTERNAL);
}

#[test]
fn a_gap_fails_with_its_number_of_transactions() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:19", "90-120");
    incident.add_binlog("10:40", "408-500");

    let run = incident.verify(&[]);

    let gap = "287 transactions between 2026-11-22T10:20:00Z and 2026-11-22T10:40:00Z";
    let check = find_check(&run, "binlogs");
    check
        .assert_outcome(
            "failed",
            &format!("{BINLOGS} have a gap of {gap}; {NEW_BACKUP}"),
        )
        .assert_exit_code(FOUND);
    assert!(check.next_command.ends_with(" --test-backup"), "{check:?}");

    let reported = &run.json()["restorability"]["binlogs"][0];
    assert_eq!(reported["last_transaction"], format!("{CLUSTER_UUID}:120"));
    assert_eq!(
        reported["gaps"][0]["gtids"],
        format!("{CLUSTER_UUID}:121-407")
    );
}

#[test]
fn a_binlog_counts_only_together_with_its_gtid_set() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:21", "101-110");
    incident.new.change(NEW_BUCKET, |objects| {
        objects.retain(|key, _| !key.ends_with("-gtid-set"));
    });
    incident.add_binlog("10:22", "111-120");

    let gap = "10 transactions between the backup and 2026-11-22T10:22:00Z";
    incident.check("binlogs", &[]).assert_outcome(
        "failed",
        &format!("{BINLOGS} have a gap of {gap}; {NEW_BACKUP}"),
    );
}

#[test]
fn binlogs_of_a_later_timeline_do_not_continue_the_backup() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:19", "90-120");
    let after_restore = format!("{OTHER_UUID}:1-9");
    let binlog = binlog_with_set(BINLOG_FOLDER, "2026-11-22T10:30:00Z", &after_restore);
    incident.new.put(NEW_BUCKET, binlog);

    let run = incident.verify(&[]);
    assert_eq!(find_check(&run, "binlogs").outcome, "failed");
    assert_eq!(
        run.json()["restorability"]["binlogs"][0]["state"],
        "superseded"
    );

    // The older timeline does not disturb a backup of the new one.
    incident.add_backup("later", "10:40", &BackupFiles::on_timeline(OTHER_UUID, 5));
    incident.check("binlogs", &[]).assert_exit_code(0);
}

#[test]
fn the_operators_marker_fails_although_the_binlogs_are_continuous() {
    let (incident, path) = with_backup();
    incident.add_binlog("10:19", "90-120");
    incident.new.put(
        NEW_BUCKET,
        [(format!("{path}.pitr-not-ready"), Vec::new())].into(),
    );

    let check = incident.check("binlogs", &[]);

    check.assert_exit_code(FOUND);
    assert!(check.message.contains("`pitr-not-ready`"), "{check:?}");
}

#[test]
fn binlogs_that_end_before_the_backup_are_awaited_but_never_pass() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:01", "5-20");
    let message = format!("{BINLOGS} do not reach the backup yet");

    // The backup ended 40 minutes ago, so the collector has had its time.
    incident
        .check("binlogs", &[])
        .assert_outcome("cannot-tell", &message);

    incident.add_backup("recent", "10:58", &BackupFiles::new(200));
    let check = incident.check("binlogs", &[]);
    check.assert_outcome("waiting", &message);
    assert!(
        check.next_command.ends_with(" --backup recent"),
        "{check:?}"
    );
}

#[test]
fn compressed_metadata_is_read_and_encrypted_metadata_is_not_checked() {
    let (incident, path) = with_backup();
    incident.add_binlog("10:19", "90-120");
    let binlogs_with = |extension: &str, encode: fn(&[u8]) -> Vec<u8>| {
        incident.new.change(NEW_BUCKET, |objects| {
            objects.retain(|key, _| !key.starts_with(&path));
            objects.extend(
                BackupFiles::new(100)
                    .encoded(extension, encode)
                    .objects(&path),
            );
        });
        incident.check("binlogs", &[])
    };

    // xtrabackup writes one frame for each write.
    let lz4 = |data: &[u8]| data.chunks(20).flat_map(lz4_frame).collect();
    let zstd = |data: &[u8]| data.chunks(20).flat_map(zstd_frame).collect();
    binlogs_with(".lz4", lz4).assert_exit_code(0);
    binlogs_with(".zst", zstd).assert_exit_code(0);

    let reason = "the backup's `xtrabackup_binlog_info` is encrypted";
    binlogs_with(".xbcrypt", <[u8]>::to_vec).assert_outcome(
        "cannot-tell",
        &format!("{BINLOGS} were not checked: {reason}"),
    );
}

fn lz4_frame(data: &[u8]) -> Vec<u8> {
    let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

fn zstd_frame(data: &[u8]) -> Vec<u8> {
    ruzstd::encoding::compress_to_vec(data, ruzstd::encoding::CompressionLevel::Fastest)
}

#[test]
fn a_truncated_or_oversized_gtid_set_is_named() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:19", "90-120");

    for (content, reason) in [
        (
            format!("{CLUSTER_UUID}:90-"),
            "-gtid-set` is not a GTID set: an interval is invalid",
        ),
        (
            " ".repeat(70_000),
            "-gtid-set` is larger than the limit of 64.0 KiB",
        ),
    ] {
        incident.new.change(NEW_BUCKET, |objects| {
            let (_, set) = objects
                .iter_mut()
                .find(|(key, _)| key.ends_with("-gtid-set"))
                .unwrap();
            *set = content.into_bytes();
        });

        let check = incident.check("binlogs", &[]);
        check.assert_exit_code(EXTERNAL);
        assert!(check.message.ends_with(reason), "{check:?}");
    }
}

#[test]
fn binlogs_from_long_before_the_backup_are_not_read() {
    let (incident, _) = with_backup();
    for number in 0..90 {
        let time = format!("{:02}:{:02}", number / 60, number % 60);
        incident.add_binlog(&time, &(number + 1).to_string());
    }
    incident.add_binlog("10:19", "91-120");

    incident.check("binlogs", &[]).assert_exit_code(0);

    let is_set_download =
        |request: &_| url_contains("-gtid-set")(request) && !url_contains("?")(request);
    assert_eq!(incident.new.s3.count_requests(is_set_download), 64);
}

#[test]
fn a_test_backup_with_a_gap_is_replaced_once() {
    let incident = StoredIncident::resumed();
    let api = &incident.fixture.api;
    incident.add_test_backup("10:20");
    incident.add_binlog("10:40", "408-500");

    // Without the flag, nothing is created.
    incident.check("binlogs", &[]).assert_exit_code(FOUND);
    assert_eq!(api.objects(BACKUP_RESOURCE).len(), 1);

    for _ in 0..2 {
        let run = incident.verify(&["--test-backup"]);
        assert_eq!(
            run.json()["backup"]["name"],
            json!("leeward-minio-a-1122-2")
        );
        assert_eq!(api.objects(BACKUP_RESOURCE).len(), 2);
    }
}

#[test]
fn an_empty_binlog_folder_does_not_pass() {
    let incident = StoredIncident::resumed();
    incident.add_backup("recent", "10:58", &BackupFiles::new(100));

    let check = incident.check("binlogs", &[]);

    assert_eq!(
        (check.outcome.as_str(), check.exit_code),
        ("waiting", FOUND)
    );
}

#[test]
fn a_test_backup_is_taken_if_the_binlogs_begin_after_the_scheduled_backup() {
    let (incident, _) = with_backup();
    incident.add_binlog("10:40", "408-500");

    let run = incident.verify(&["--test-backup"]);

    assert_eq!(run.json()["backup"]["name"], "leeward-minio-a-1122-1");
}
