//! `--restore-manifest` names the best backup, and has `pitr` only if the binlogs have no gap.

use serde_json::Value;

use crate::support::repo::Run;
use crate::support::s3::{KEY_FILE, s3_error};
use crate::support::stored_backup::{BackupFiles, binlog, chunk_key};
use crate::support::verify::stored_incident::{NEW_BUCKET, StoredIncident};

const FLAGS: [&str; 2] = ["--restore-manifest", "../restores.yaml"];

struct Written {
    run: Run,
    text: String,
    /// The `spec` of the restore that applying the file would create.
    spec: Value,
}

fn write_restores(incident: &StoredIncident) -> Written {
    let run = incident.verify(&FLAGS);
    let text = incident.fixture.repo.read("../restores.yaml");
    let restore: Value = serde_yaml::from_str(&text).unwrap();
    Written {
        run,
        text,
        spec: restore["spec"].clone(),
    }
}

#[test]
fn continuous_binlogs_are_replayed() {
    let incident = StoredIncident::resumed();
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.add_binlog("10:21", "90-120");

    let Written { spec, .. } = write_restores(&incident);

    assert_eq!(spec["backupName"], "nightly");
    assert_eq!(
        spec["pitr"]["backupSource"]["storageName"],
        "minio-b-binlogs"
    );
}

#[test]
fn a_gap_leaves_out_pitr_and_names_the_last_safe_time() {
    let incident = StoredIncident::resumed();
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.add_binlog("10:21", "90-120");
    incident.add_binlog("10:40", "122-130");

    let Written { spec, text, .. } = write_restores(&incident);

    assert_eq!(spec["pitr"], Value::Null);
    assert!(
        text.contains(
            "`date` with the binlogs on `minio-b-binlogs` is safe until 2026-11-22T10:22:00Z"
        ),
        "{text}"
    );
}

#[test]
fn a_damaged_backup_gives_way_to_one_with_the_binlogs_of_the_old_storage() {
    let incident = StoredIncident::protected();
    incident.add_old_backup("before", "03:00", &BackupFiles::new(10));
    incident.old.put(
        "pxc-a",
        binlog("cluster1-binlogs", "2026-11-22T09:00:00Z", "5-50"),
    );
    let path = incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    assert_eq!(write_restores(&incident).spec["backupName"], "nightly");

    incident.new.change(NEW_BUCKET, |objects| {
        objects.remove(&chunk_key(&path, "ibdata1", 0));
    });
    let Written { spec, text, run } = write_restores(&incident);

    assert_eq!(spec["backupName"], "before");
    assert_eq!(
        spec["pitr"]["backupSource"]["storageName"],
        "minio-a-binlogs"
    );
    assert!(!text.contains("nightly"), "{text}");
    assert!(run.stderr.contains("do not restore `nightly`"), "{run:?}");
}

#[test]
fn the_newest_backup_wins_on_either_storage_unless_it_cannot_be_read() {
    let incident = StoredIncident::protected();
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.add_old_backup("at-home", "10:40", &BackupFiles::new(200));
    assert_eq!(write_restores(&incident).spec["backupName"], "at-home");

    incident.old.s3.set_response(s3_error(503, "SlowDown"));
    let Written { spec, text, .. } = write_restores(&incident);

    assert_eq!(spec["backupName"], "nightly");
    assert!(text.contains("#   backupName: \"at-home\""), "{text}");
}

#[test]
fn a_backup_that_was_not_read_does_not_win_over_a_newer_one_that_could_not_be() {
    let incident = StoredIncident::protected();
    incident.add_old_backup("before", "03:00", &BackupFiles::new(10));
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.fixture.repo.write("../keys", KEY_FILE);
    incident.new.s3.set_response(s3_error(403, "AccessDenied"));

    let run =
        incident.verify_without_secrets(&[&["--credentials", "../keys"], &FLAGS[..]].concat());

    assert!(
        run.stderr
            .contains("a restore of `nightly` and of `before`"),
        "{run:?}"
    );
}

#[test]
fn the_key_of_the_new_storage_is_not_sent_to_the_old_one() {
    let incident = StoredIncident::protected();
    incident.add_old_backup("before", "03:00", &BackupFiles::new(10));
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.fixture.repo.write("../keys", KEY_FILE);

    let run =
        incident.verify_without_secrets(&[&["--credentials", "../keys"], &FLAGS[..]].concat());

    assert_eq!(run.code, 0, "{run:?}");
    assert_eq!(incident.old.s3.request_lines(), Vec::<String>::new());
}
