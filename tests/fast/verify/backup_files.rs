//! The `objects` check compares the objects of a backup with its manifest.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::http::Response;
use crate::support::object_store::ObjectStore;
use crate::support::s3::{FakeS3, KEY_FILE, s3_error, url_contains};
use crate::support::stored_backup::{
    BackupFiles, Objects, chunk_key, chunk_prefix, payload_chunk, write_manifest,
};
use crate::support::verify::helpers::find_check;
use crate::support::verify::stored_incident::{NEW_BUCKET, StoredIncident};

const SIZE: &str = "20 chunks, 3.1 KiB";

fn with_backup() -> (StoredIncident, String) {
    let incident = StoredIncident::protected();
    let path = incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    (incident, path)
}

#[test]
fn a_complete_backup_passes_without_a_download_of_its_data() {
    let (incident, _) = with_backup();

    incident
        .check("objects", &[])
        .assert_outcome("passed", &format!("complete: {SIZE}, all checksums match"))
        .assert_exit_code(0);

    assert_eq!(incident.new.s3.count_requests(url_contains("/ibdata1.")), 0);
}

type Change = fn(&mut Objects, &str);

const DAMAGE: [(Change, &str); 11] = [
    (
        |objects, path| drop(objects.remove(&chunk_key(path, "ibdata1", 1))),
        "chunk `ibdata1.00000000000000000001` is missing",
    ),
    (
        |objects, _| objects.retain(|key, _| !key.contains("/shop/")),
        "chunk `shop/orders.ibd.00000000000000000000` is missing (and 1 more)",
    ),
    (
        |objects, _| objects.retain(|key, _| !key.contains(".sst_info/")),
        "chunk `sst_info.00000000000000000000` is missing (and 1 more)",
    ),
    (
        |objects, path| objects.retain(|key, _| !key.starts_with(&format!("{path}/"))),
        "its folder has no data: either the data was lost, or `xbcloud delete` removed the backup \
         and left its `.md5` manifest, which you can then delete too",
    ),
    (
        |objects, path| objects.get_mut(&chunk_key(path, "ibdata1", 0)).unwrap()[99] ^= 1,
        "chunk `ibdata1.00000000000000000000` does not match its checksum",
    ),
    (
        |objects, path| drop(objects.remove(&format!("{path}.md5"))),
        "the `.md5` manifest is missing: the upload did not finish, or a deletion has begun",
    ),
    (
        |objects, path| {
            objects
                .get_mut(&format!("{path}.md5"))
                .unwrap()
                .truncate(40);
        },
        "`.md5` ends in the middle of a line",
    ),
    (
        |objects, path| {
            objects.insert(chunk_key(path, "stray", 0), chunk_prefix(b'E', "stray"));
        },
        "chunk `stray.00000000000000000000` is not in the manifest",
    ),
    // xbcloud also writes a manifest if its input ends early.
    (
        |objects, path| {
            objects.remove(&chunk_key(path, "ibdata1", 3));
            write_manifest(objects, path);
        },
        "`ibdata1` has no end-of-file chunk",
    ),
    (
        |objects, path| {
            objects.retain(|key, _| !key.contains("xtrabackup_tablespaces"));
            write_manifest(objects, path);
        },
        "tables may be missing, because the upload lacks its last file, `xtrabackup_tablespaces`",
    ),
    (
        |objects, path| {
            objects.retain(|key, _| !key.contains("xtrabackup_logfile"));
            write_manifest(objects, path);
        },
        "`xtrabackup_logfile` is missing",
    ),
];

#[test]
fn damage_fails_and_the_next_step_is_a_new_backup() {
    let (incident, path) = with_backup();

    for (damage, expected) in DAMAGE {
        incident.new.change(NEW_BUCKET, |objects| {
            *objects = BackupFiles::new(100).objects(&path);
            damage(objects, &path);
        });

        let check = incident.check("objects", &[]);
        check
            .assert_outcome("failed", &format!("damaged: {expected}"))
            .assert_exit_code(FOUND);
        assert!(check.next_command.ends_with(" --test-backup"), "{check:?}");
    }
}

#[test]
fn a_good_test_backup_does_not_hide_a_damaged_later_one() {
    let incident = StoredIncident::protected();
    incident.add_test_backup("10:20");
    let path = incident.add_backup("nightly", "10:40", &BackupFiles::new(200));
    incident.check("objects", &[]).assert_exit_code(0);

    incident.new.change(NEW_BUCKET, |objects| {
        objects.remove(&chunk_key(&path, "ibdata1", 0));
    });

    incident.check("objects", &[]).assert_exit_code(FOUND);
    let run = incident.verify(&["--test-backup"]);
    assert_eq!(run.json()["backup"]["name"], "leeward-minio-a-1122-2");
}

#[test]
fn a_deleted_bucket_is_damage() {
    let missing = FakeS3::always(s3_error(404, "NoSuchBucket"));
    let incident = StoredIncident::protected_on(ObjectStore::behind(missing));
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));

    let check = incident.check("objects", &[]);

    check.assert_outcome("failed", "damaged: its bucket does not exist");
}

#[test]
fn only_a_deep_check_finds_a_change_that_left_the_etag() {
    let (incident, path) = with_backup();
    let complete = format!("complete: {SIZE}, all downloaded and verified");
    let run = incident.verify(&["--deep"]);
    find_check(&run, "objects").assert_outcome("passed", &complete);
    assert!(
        run.stderr.ends_with("reading `nightly`: 100% of 3.1 KiB\n"),
        "{run:?}"
    );

    incident
        .new
        .corrupt_silently(NEW_BUCKET, &chunk_key(&path, "ibdata1", 1));

    incident.check("objects", &[]).assert_exit_code(0);
    let damaged = "damaged: chunk `ibdata1.00000000000000000001` does not match its checksum";
    incident
        .check("objects", &["--deep"])
        .assert_outcome("failed", damaged);
}

#[test]
fn a_deep_check_finds_a_chunk_that_does_not_continue_its_file() {
    let (incident, path) = with_backup();
    incident.new.change(NEW_BUCKET, |objects| {
        objects.insert(
            chunk_key(&path, "ibdata1", 2),
            payload_chunk("ibdata1", 9, &[3]),
        );
        write_manifest(objects, &path);
    });

    let damaged = "damaged: chunk `ibdata1.00000000000000000002` has a wrong offset";
    incident
        .check("objects", &["--deep"])
        .assert_outcome("failed", damaged);
}

#[test]
fn the_quick_check_downloads_a_chunk_that_was_uploaded_in_parts() {
    let (incident, path) = with_backup();
    let key = chunk_key(&path, "ibdata1", 1);
    incident.new.mark_as_multipart(&key);
    incident.check("objects", &[]).assert_exit_code(0);

    incident.new.change(NEW_BUCKET, |objects| {
        objects.get_mut(&key).unwrap()[99] ^= 1;
    });

    let damaged = "damaged: chunk `ibdata1.00000000000000000001` does not match its checksum";
    incident
        .check("objects", &[])
        .assert_outcome("failed", damaged);
}

#[test]
fn server_side_encryption_is_no_damage_and_leaves_checksums_unchecked() {
    let (incident, path) = with_backup();
    let files = BackupFiles::new(100).with_chunks("shop/large.ibd", vec![vec![7]; 47]);
    incident.new.put(NEW_BUCKET, files.objects(&path));
    incident.new.encrypt();

    let size = "68 chunks, 5.3 KiB";
    let quick = format!("complete: {size}, 4 checksums not checked: the ETags are not MD5 sums");
    incident
        .check("objects", &[])
        .assert_outcome("passed", &quick);
    let deep = format!("complete: {size}, all downloaded and verified");
    incident
        .check("objects", &["--deep"])
        .assert_outcome("passed", &deep);
}

#[test]
fn other_kinds_of_backups_raise_no_false_alarm() {
    let (incident, path) = with_backup();
    let files = || BackupFiles::new(100);
    let without_sst_info = |files: BackupFiles| {
        let mut objects = files.objects(&path);
        objects.retain(|key, _| !key.contains(".sst_info"));
        objects
    };

    let mysql_5_7 = files()
        .without_file("mysql.ibd")
        .without_file("xtrabackup_tablespaces");
    let sidecar_info = "tool_command = --backup --target-dir=/backup/ --socket=/tmp/mysql.sock\n";
    let mut sidecar_1_20 = without_sst_info(files());
    sidecar_1_20.insert(format!("{path}.meta.json"), b"{}".to_vec());
    let mut sparse = files().objects(&path);
    let sparse_chunk = [chunk_prefix(b'S', "ibdata1"), vec![7; 90]].concat();
    sparse.insert(chunk_key(&path, "ibdata1", 1), sparse_chunk);
    write_manifest(&mut sparse, &path);

    for (kind, objects) in [
        ("MySQL 5.7", mysql_5_7.objects(&path)),
        (
            "qpress",
            files().encoded(".qp", <[u8]>::to_vec).objects(&path),
        ),
        (
            "encrypted",
            files()
                .encoded(".lz4.xbcrypt", <[u8]>::to_vec)
                .objects(&path),
        ),
        (
            "empty file",
            files()
                .with_chunks("general_log.CSV", Vec::new())
                .objects(&path),
        ),
        (
            "sidecar 1.19",
            without_sst_info(files().with_file("xtrabackup_info", sidecar_info)),
        ),
        ("sidecar 1.20", sidecar_1_20),
        ("sparse", sparse),
    ] {
        incident.new.change(NEW_BUCKET, |stored| *stored = objects);

        let check = incident.check("objects", &["--deep"]);
        assert_eq!(check.outcome, "passed", "{kind}: {check:?}");
    }
}

#[test]
fn keys_come_from_a_file_or_from_the_secret_if_the_flag_allows_values() {
    let (incident, _) = with_backup();
    incident.fixture.repo.write("../keys", KEY_FILE);
    let check = |flags| find_check(&incident.verify_without_secrets(flags), "objects");

    check(&["--credentials", "../keys"]).assert_exit_code(0);
    check(&["--secrets", "metadata"])
        .assert_outcome(
            "cannot-tell",
            "not checked: no key of the storage was given",
        )
        .assert_hint("--secrets values");
}

#[test]
fn a_failed_request_is_neither_damage_nor_success() {
    let denied = s3_error(403, "AccessDenied");
    for (target, response, reason) in [
        (
            "list-type",
            denied.clone(),
            "the storage refuses to list the objects (403 AccessDenied: m)",
        ),
        (
            "list-type",
            Response::new(200, "<html>"),
            "the answer is not the list of a bucket",
        ),
        (
            "full.md5",
            denied.clone(),
            "the storage does not return an object (403 AccessDenied: m)",
        ),
        (
            "/mysql.ibd",
            denied,
            "the storage does not return an object (403 AccessDenied: m)",
        ),
    ] {
        let store = ObjectStore::behind(FakeS3::start().on(url_contains(target), response));
        let incident = StoredIncident::protected_on(store);
        incident.add_backup("nightly", "10:20", &BackupFiles::new(100));

        incident
            .check("objects", &["--deep"])
            .assert_outcome("cannot-tell", &format!("not checked: {reason}"))
            .assert_exit_code(EXTERNAL);
    }
}

#[test]
fn a_download_is_repeated_after_a_server_error() {
    let has_failed = AtomicBool::new(false);
    let s3 = FakeS3::start().with_rule(move |request| {
        let is_first =
            request.path.contains("/mysql.ibd") && !has_failed.swap(true, Ordering::Relaxed);
        is_first.then(|| s3_error(503, "SlowDown"))
    });
    let incident = StoredIncident::protected_on(ObjectStore::behind(s3));
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));

    incident.check("objects", &["--deep"]).assert_exit_code(0);

    // The file has two chunks.
    assert_eq!(
        incident.new.s3.count_requests(url_contains("/mysql.ibd")),
        3
    );
}
