//! A listing is not enough: a restore needs objects that can be read, and the files that the
//! backup's metadata implies.

use super::two_clusters::{BACKUP, HEALTHY_BINLOGS, TwoClusters};
use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::http::Response;
use crate::support::s3::s3_error;
use crate::support::stored_backup::{BackupFiles, chunk_key};

fn with_arguments(arguments: &str) -> BackupFiles {
    BackupFiles::new(100).with_file(
        "xtrabackup_info",
        format!("tool_command = --backup {arguments}\n"),
    )
}

#[test]
fn an_archived_chunk_passes_only_while_it_is_restored() {
    for class in ["GLACIER", "DEEP_ARCHIVE"] {
        let clusters = TwoClusters::healthy();
        let key = chunk_key(BACKUP, "ibdata1", 1);
        clusters.store().set_storage_class(&key, class);
        assert_eq!(clusters.states(), ["continuous"; 4]);

        clusters
            .store()
            .set_download(&key, s3_error(403, "InvalidObjectState"));

        assert_eq!(clusters.states(), ["data-not-checked"; 4]);
        let deep = clusters.verify_url(&["--deep"]);
        assert!(
            deep.stdout.contains("restore the archived objects"),
            "{deep:?}"
        );
    }
}

#[test]
fn each_binlog_of_the_replay_has_to_be_readable() {
    for index in 0..HEALTHY_BINLOGS.len() {
        let clusters = TwoClusters::healthy();
        let key = &clusters.binlogs[index];
        for response in [
            s3_error(403, "AccessDenied"),
            s3_error(403, "InvalidObjectState"),
            Response::new(200, "<html>"),
        ] {
            clusters.store().set_download(key, response);

            assert_eq!(clusters.states(), ["not-checked"; 4]);
            assert!(clusters.verify_url(&[]).stdout.contains(key));
        }
    }
}

#[test]
fn an_archived_binlog_from_before_the_backup_raises_no_alarm() {
    let binlogs = [("01:00", "OWN:1-89"), ("07:59", "OWN:90-120")];
    let clusters = TwoClusters::new(&BackupFiles::new(100), &binlogs);

    clusters
        .store()
        .set_download(&clusters.binlogs[0], s3_error(403, "InvalidObjectState"));

    assert_eq!(clusters.states(), ["continuous"; 4]);
}

#[test]
fn a_gap_and_an_unreadable_binlog_are_both_reported() {
    let binlogs = [("07:59", "OWN:90-120"), ("09:00", "OWN:130-150")];
    let clusters = TwoClusters::new(&BackupFiles::new(100), &binlogs);
    let key = &clusters.binlogs[0];

    clusters
        .store()
        .set_download(key, s3_error(403, "AccessDenied"));

    assert_eq!(clusters.states(), ["gap"; 4]);
    assert!(clusters.verify_url(&[]).stdout.contains(key));
}

#[test]
fn a_server_that_ignores_ranges_raises_no_alarm() {
    let clusters = TwoClusters::healthy();
    let key = &clusters.binlogs[1];
    let content = vec![0; 100_000];
    clusters
        .store()
        .put("pxc", [(key.clone(), content.clone())].into());

    clusters
        .store()
        .set_download(key, Response::new(200, content));

    assert_eq!(clusters.states(), ["continuous"; 4]);
}

#[test]
fn no_failed_download_goes_unnoticed() {
    let clusters = TwoClusters::healthy();
    clusters.verify_url(&[]);
    let requests = clusters.store().s3.server.requests();
    let keys: Vec<String> = requests
        .iter()
        .filter(|request| request.path.starts_with("/pxc/us/"))
        .map(|request| request.path.replace("/pxc/", "").replace("%3A", ":"))
        .collect();
    assert_eq!(keys.len(), 12, "{keys:#?}");

    for key in keys {
        let clusters = TwoClusters::healthy();
        for response in [
            s3_error(403, "AccessDenied"),
            s3_error(404, "NoSuchKey"),
            Response::new(200, "<html>"),
        ] {
            clusters.store().set_download(&key, response);
            let run = clusters.verify_url(&[]);
            assert_eq!(run.code, EXTERNAL, "{key}: {run:?}");
        }
    }
}

#[test]
fn a_transition_key_needs_the_file_with_the_keys() {
    for argument in ["--transition-key=...", "--generate-transition-key"] {
        let cut_off = with_arguments(argument);
        assert_eq!(
            TwoClusters::new(&cut_off, &HEALTHY_BINLOGS).states(),
            ["damaged"; 4]
        );

        let whole = cut_off.with_file("xtrabackup_keys", "keys");
        assert_eq!(
            TwoClusters::new(&whole, &HEALTHY_BINLOGS).states(),
            ["continuous"; 4]
        );
    }
}

#[test]
fn corrupt_metadata_is_damage_with_or_without_a_manifest() {
    for key in [
        chunk_key(&format!("{BACKUP}.sst_info"), "sst_info", 0),
        chunk_key(BACKUP, "xtrabackup_info", 0),
        chunk_key(BACKUP, "xtrabackup_binlog_info", 0),
        chunk_key(BACKUP, "backup-my.cnf", 0),
    ] {
        let clusters = TwoClusters::healthy();
        clusters.store().corrupt_silently("pxc", &key);
        assert_eq!(clusters.states(), ["damaged"; 4], "{key}");

        clusters.delete(&format!("{BACKUP}.sst_info.md5"));
        assert_eq!(clusters.states(), ["damaged"; 4], "{key}");
    }
}

#[test]
fn a_leftover_manifest_fails_with_both_explanations() {
    let clusters = TwoClusters::healthy();
    let key = "us/full/db-2026-11-01-08:00:00-full.md5".to_owned();
    clusters.store().put("pxc", [(key, Vec::new())].into());

    let run = clusters.verify_url(&[]);

    assert_eq!(run.code, FOUND);
    assert!(
        run.stdout
            .contains("the data was lost, or `xbcloud delete`"),
        "{run:?}"
    );
}

#[test]
fn from_1_19_on_only_encrypted_data_needs_sst_info() {
    let states = |backup: &BackupFiles| {
        let clusters = TwoClusters::new(backup, &HEALTHY_BINLOGS);
        clusters.delete(&format!("{BACKUP}.sst_info"));
        clusters.states()
    };

    assert_eq!(
        states(&BackupFiles::new(100)),
        [
            "damaged",
            "continuous",
            "no-cluster-uuid",
            "data-not-checked"
        ]
    );
    let encrypted = with_arguments("--transition-key=...").with_file("xtrabackup_keys", "keys");
    assert_eq!(states(&encrypted), ["damaged"; 4]);
}
