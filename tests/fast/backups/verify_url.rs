//! `backups --verify --url` finds backups and binlogs in a bucket, without Git and Kubernetes.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, SUCCESS, USAGE};
use crate::support::http::{Request, Response};
use crate::support::object_store::ObjectStore;
use crate::support::repo::Run;
use crate::support::s3::{FakeS3, KEY_FILE, dead_endpoint, s3_error, url_contains};
use crate::support::stored_backup::{BackupFiles, CLUSTER_UUID, Objects, binlog, chunk_key};
use crate::support::text::one_line;
use crate::support::url_backups::{Fixture, NEW, OLD, OTHER_UUID};

/// Returns a field of each backup of a cluster, by a JSON pointer.
pub(super) fn column(cluster: &Value, pointer: &str) -> Value {
    let backups = cluster["backups"].as_array().unwrap().iter();
    backups
        .map(|backup| backup.pointer(pointer).cloned().unwrap_or_default())
        .collect()
}

pub(super) const DATA: &str = "/restorability/data/state";
pub(super) const BINLOGS: &str = "/restorability/binlogs/0/state";

#[test]
fn names_the_backup_to_restore_and_its_latest_time() {
    let fixture = Fixture::healthy();

    let run = fixture.verify("pxc", &[]);

    run.assert_clean_exit();
    let expected = "\
Passed: 2 of 2 backups complete

db: restore `db-2026-11-22-03:00:00-full`
  until     2026-11-22 09:51:00 UTC (9 min ago), with the binlogs on `pxc/binlogs`
  from      s3://pxc/full/db-2026-11-22-03:00:00-full
  ranges    2026-11-21 03:00:20 to 2026-11-22 09:51:00 UTC: `db-2026-11-21-03:00:00-full`,
            `db-2026-11-22-03:00:00-full` with the binlogs on `pxc/binlogs`
BACKUP                       DATA               BINLOGS     FINISHED (UTC)       RESTORES UNTIL
db-2026-11-21-03:00:00-full  complete, 3.1 KiB  continuous  2026-11-21 03:00:20  2026-11-22 09:51:00
db-2026-11-22-03:00:00-full  complete, 3.1 KiB  continuous  2026-11-22 03:00:20  2026-11-22 09:51:00
";
    assert_eq!(run.stdout, expected);
    assert_eq!(
        fixture
            .store
            .s3
            .count_requests(|request| request.method != "GET"),
        0
    );
}

#[test]
fn lists_chunks_only_for_one_backup_at_a_time() {
    let fixture = Fixture::healthy();

    fixture.verify("pxc", &[]).success();

    let lines = fixture.store.s3.request_lines();
    let listings = lines.iter().filter(|line| line.contains("list-type"));
    let (levels, recursive): (Vec<_>, Vec<_>) =
        listings.partition(|line| line.contains("delimiter"));
    assert!(
        levels.iter().all(|line| !line.ends_with("-full%2F")),
        "{levels:#?}"
    );
    assert!(
        recursive
            .iter()
            .all(|line| line.ends_with("-full") || line.ends_with("binlog_")),
        "{recursive:#?}"
    );
    assert!(!levels.is_empty() && !recursive.is_empty());
}

#[test]
fn damage_fails_and_the_older_backup_is_chosen() {
    let fixture = Fixture::healthy();
    fixture.delete(&chunk_key(NEW, "ibdata1", 1));

    let run = fixture.verify("pxc", &[]);

    assert_eq!(run.code, FOUND);
    for expected in [
        "Failed: 1 of 2 backups complete, 1 damaged; db needs a new full backup\n",
        "db: restore `db-2026-11-21-03:00:00-full`\n  until     2026-11-22 09:51:00 UTC",
        "`db-2026-11-22-03:00:00-full`: chunk `ibdata1.00000000000000000001` is missing\n",
        "Next: if `db` still runs, take a new full backup of it\n",
    ] {
        assert!(run.stdout.contains(expected), "{}", run.stdout);
    }
}

#[test]
fn a_gap_after_the_best_backup_fails_and_limits_the_restore() {
    let fixture = Fixture::healthy();
    fixture.delete_binlog("2026-11-22T06:00:00Z");

    let report = fixture.report("pxc", &[], FOUND);
    let text = one_line(&fixture.verify("pxc", &[]).stdout);

    let cluster = &report["clusters"][0];
    let gap = json!({
        "gtids": format!("{CLUSTER_UUID}:211-230"),
        "transactions": 20,
        "from": "2026-11-22T03:01:00Z",
        "to": "2026-11-22T09:50:00Z",
    });
    assert_eq!(cluster["gaps"], json!([gap]));
    assert_eq!(cluster["restorable_until"], "2026-11-22T03:01:00Z");
    assert_eq!(cluster["needs_full_backup"], true);
    assert!(text.contains("`latest` is not safe"), "{text}");
    assert!(text.contains("20 transactions are in no binlog"), "{text}");
}

#[test]
fn a_gap_that_a_newer_backup_has_closed_is_shown_and_passes() {
    let fixture = Fixture::healthy();
    fixture.delete_binlog("2026-11-21T12:00:00Z");

    let report = fixture.report("pxc", &[], SUCCESS);

    let cluster = &report["clusters"][0];
    assert_eq!(column(cluster, BINLOGS), json!(["gap", "continuous"]));
    assert_eq!(cluster["gaps"][0]["transactions"], 30);
    assert_eq!(cluster["ranges"][0]["until"], "2026-11-21T03:01:00Z");
    assert_eq!(cluster["ranges"][1]["from"], "2026-11-22T03:00:20Z");
    let text = one_line(&fixture.verify("pxc", &[]).stdout);
    assert!(text.contains("a newer backup does not need them"), "{text}");
    assert_eq!(report["next"], Value::Null);
}

#[test]
fn a_range_does_not_begin_before_the_backup_is_known_to_have_ended() {
    let fixture = Fixture::empty(FakeS3::start());
    // The store's objects were written at 09:59, and this backup records no end time.
    fixture.put(BackupFiles::new(200).objects(NEW));
    fixture.put(binlog("binlogs", "2026-11-22T03:00:00Z", "151-210"));
    fixture.put(binlog("binlogs", "2026-11-22T09:59:00Z", "211-220"));

    let text = one_line(&fixture.verify("pxc", &[]).success().stdout);

    assert!(
        text.contains("ranges 2026-11-22 09:59:00 to 2026-11-22 10:00:00 UTC")
            && text.contains("continuous after 2026-11-22 03:00:00"),
        "{text}"
    );

    fixture.delete("binlogs/");
    let report = fixture.report("pxc", &[], SUCCESS);
    assert_eq!(report["clusters"][0]["ranges"], json!([]));
}

#[test]
fn a_download_that_breaks_off_names_its_chunk_and_spares_the_other_backups() {
    let is_chunk =
        |request: &Request| request.path.contains("11-21") && request.path.contains("ibdata1");
    let cut_off = Response::new(200, vec![0; 100]).cut_in_body();
    let fixture = Fixture::empty(FakeS3::start().on(is_chunk, cut_off));
    fixture.put(BackupFiles::new(100).objects(OLD));
    fixture.put(BackupFiles::new(200).objects(NEW));

    let report = fixture.report("pxc", &["--deep"], EXTERNAL);

    let cluster = &report["clusters"][0];
    let fact = &cluster["backups"][0]["restorability"]["data"]["fact"];
    assert_eq!(column(cluster, DATA), json!(["not-checked", "complete"]));
    assert!(
        fact.as_str()
            .unwrap()
            .contains(&format!("pxc/{OLD}/ibdata1.")),
        "{fact}"
    );
}

#[test]
fn a_deep_check_says_that_it_did_not_read_the_binlogs() {
    let run = Fixture::healthy().verify("pxc", &["--deep"]).success();

    assert!(
        run.stdout.contains("unchecked the content of the binlogs"),
        "{run:?}"
    );
}

#[test]
fn only_a_deep_check_finds_a_silently_changed_byte() {
    let fixture = Fixture::healthy();
    fixture
        .store
        .corrupt_silently("pxc", &chunk_key(OLD, "ibdata1", 0));

    fixture.report("pxc", &[], SUCCESS);
    let report = fixture.report("pxc", &["--deep"], FOUND);

    let cluster = &report["clusters"][0];
    assert_eq!(column(cluster, DATA), json!(["damaged", "complete"]));
    assert_eq!(cluster["needs_full_backup"], false);
}

#[test]
fn checksums_behind_encrypted_etags_are_left_to_the_suggested_deep_check() {
    let fixture = Fixture::healthy();
    let many_chunks = BackupFiles::new(200).with_chunks("shop/large.ibd", vec![vec![7]; 50]);
    fixture.put(many_chunks.objects(NEW));
    fixture.store.encrypt();

    let quick = fixture.verify("pxc", &[]).success();
    let next = fixture.report("pxc", &[], SUCCESS)["next"].take();
    let deep = Run::from_command(&mut fixture.home.shell_command(next.as_str().unwrap())).success();

    assert!(
        quick.stdout.contains("unchecked checksums of"),
        "{}",
        quick.stdout
    );
    assert!(
        !deep.stdout.contains("unchecked checksums") && !deep.stdout.contains("Next"),
        "{deep:?}"
    );
    assert!(deep.stderr.contains("100% of"), "{deep:?}");
}

#[test]
fn the_url_can_name_a_folder_or_one_backup() {
    let fixture = Fixture::healthy();
    let binlogs = fixture.url("pxc/binlogs/");
    let encoded = format!("pxc/{}/", OLD.replace(':', "%3A"));

    let folder = fixture.verify("pxc/full", &[]).success();
    let one = fixture.report(&encoded, &["--binlogs-url", &binlogs], SUCCESS);

    assert!(
        folder.stdout.contains("without point-in-time recovery"),
        "{folder:?}"
    );
    assert!(folder.stderr.contains("--binlogs-url"), "{folder:?}");
    let cluster = &one["clusters"][0];
    assert_eq!(
        column(cluster, "/destination"),
        json!([format!("s3://pxc/{OLD}")])
    );
    assert_eq!(cluster["restorable_until"], "2026-11-22T09:51:00Z");
}

#[test]
fn uploads_and_leftovers_are_no_damage() {
    let fixture = Fixture::healthy();
    fixture.delete(&format!("{OLD}/"));
    fixture.delete(&format!("{OLD}.md5"));
    fixture.delete(&format!("{NEW}.md5"));
    fixture.put(BackupFiles::new(150).objects("deep/down/renamed"));
    fixture.put(Objects::from([(
        "other/photos.tar.md5".to_owned(),
        vec![1],
    )]));

    let report = fixture.report("pxc", &[], EXTERNAL);

    let [db, renamed] = report["clusters"].as_array().unwrap().as_slice() else {
        panic!("{report:#}");
    };
    assert_eq!(column(db, DATA), json!(["uploading"]));
    assert_eq!(column(renamed, DATA), json!(["complete"]));
    assert_eq!(column(renamed, BINLOGS), json!(["continuous"]));
}

#[test]
fn a_manifest_without_data_is_a_damaged_backup() {
    let fixture = Fixture::healthy();
    fixture.delete(&format!("{OLD}/"));

    let report = fixture.report("pxc", &[], FOUND);

    assert_eq!(
        column(&report["clusters"][0], DATA),
        json!(["damaged", "complete"])
    );
}

#[test]
fn clusters_with_the_same_name_get_their_own_binlogs() {
    // The other site has its own folders, shares the binlog folder, or shares both.
    for (backups, binlogs) in [
        ("us/full", "us/binlogs"),
        ("us/full", "binlogs"),
        ("full", "binlogs"),
    ] {
        let fixture = Fixture::healthy();
        let path = format!("{backups}/db-2026-11-22-04:00:00-full");
        fixture.put(BackupFiles::on_timeline(OTHER_UUID, 10).objects(&path));
        fixture.put_other_binlog(binlogs, "2026-11-22T04:00:00Z", "5-20");
        fixture.put_other_binlog(binlogs, "2026-11-22T09:55:00Z", "21-30");

        let is_shared = binlogs == "binlogs";
        let report = fixture.report("pxc", &[], if is_shared { EXTERNAL } else { SUCCESS });

        let clusters = report["clusters"].as_array().unwrap();
        let replayed = |cluster| column(cluster, "/restorability/binlogs/0/transactions");
        let replayed: Vec<Value> = clusters.iter().map(replayed).collect();
        // An operator before 1.20 would replay the other cluster's binlogs too.
        let expected = if is_shared {
            [json!([null, null]), json!([null])]
        } else {
            [json!([150, 50]), json!([20])]
        };
        assert_eq!(replayed, expected, "{path}");
        assert!(clusters.iter().all(|cluster| cluster["gaps"] == json!([])));
    }
}

#[test]
fn a_note_warns_that_two_timelines_may_be_two_clusters() {
    let fixture = Fixture::empty(FakeS3::start());
    fixture.put(BackupFiles::new(100).objects(OLD));
    assert!(!fixture.verify("pxc", &[]).stderr.contains("Galera UUIDs"));

    fixture.put(BackupFiles::on_timeline(OTHER_UUID, 5).objects(NEW));

    let run = fixture.verify("pxc", &[]);
    assert!(
        one_line(&run.stderr).contains("the backups have 2 Galera UUIDs"),
        "{run:?}"
    );
}

#[test]
fn a_later_timeline_supersedes_a_backup_unless_another_cluster_has_it() {
    let fixture = Fixture::healthy();
    fixture.put_other_binlog("binlogs", "2026-11-22T09:55:00Z", "1-9");
    let restored = fixture.report("pxc", &[], FOUND);

    let path = "full/crm-2026-11-22-09:56:00-full";
    fixture.put(BackupFiles::on_timeline(OTHER_UUID, 5).objects(path));
    let shared = fixture.report("pxc", &[], EXTERNAL);

    assert_eq!(
        column(&restored["clusters"][0], BINLOGS),
        json!(["superseded", "superseded"])
    );
    assert_eq!(shared["clusters"][0]["cluster"], "db");
    assert_eq!(
        column(&shared["clusters"][0], BINLOGS),
        json!(["not-checked", "not-checked"])
    );
}

#[test]
fn binlogs_of_another_cluster_are_not_compared() {
    let fixture = Fixture::healthy();
    fixture.put_other_binlog("crm", "2026-11-22T09:55:00Z", "500-600");

    let report = fixture.report(
        "pxc/full",
        &["--binlogs-url", &fixture.url("pxc/crm")],
        EXTERNAL,
    );

    let cluster = &report["clusters"][0];
    assert_eq!(column(cluster, "/restorability/binlogs"), json!([[], []]));
    assert_eq!(cluster["unchecked"][0]["reason"], "absent");
}

#[test]
fn copies_and_the_backups_after_a_failover_are_one_cluster() {
    let fixture = Fixture::empty(FakeS3::start());
    let copies = "copies/shop/db/u-1";
    let copy = format!("{copies}/old/db-2026-11-21-03:00:00-full");
    fixture.put(BackupFiles::new(100).objects(&copy));
    fixture.put(Objects::from([(
        format!("{copy}.restore.yaml"),
        vec![b'#'],
    )]));
    fixture.put(binlog(
        &format!("{copies}/old-binlogs"),
        "2026-11-21T12:00:00Z",
        "91-150",
    ));
    fixture.put(BackupFiles::new(200).objects(NEW));
    fixture.put(binlog("binlogs", "2026-11-22T03:00:00Z", "181-210"));

    let all = fixture.report("pxc", &[], SUCCESS);
    let only_copies = fixture.report("pxc/copies", &[], SUCCESS);

    let cluster = &all["clusters"][0];
    let gap = json!({
        "gtids": format!("{CLUSTER_UUID}:151-180"),
        "transactions": 30,
        "from": "2026-11-21T12:01:00Z",
        "to": "2026-11-22T03:00:00Z",
    });
    assert_eq!(column(cluster, DATA), json!(["complete", "complete"]));
    assert_eq!(cluster["gaps"], json!([gap]));
    assert_eq!(
        only_copies["clusters"][0]["restorable_until"],
        "2026-11-21T12:01:00Z"
    );
}

#[test]
fn a_folder_that_cannot_be_listed_does_not_hide_the_others() {
    let s3 = FakeS3::start().on(url_contains("prefix=secret"), s3_error(403, "AccessDenied"));
    let fixture = Fixture::empty(s3);
    fixture.put(BackupFiles::new(100).objects(OLD));
    fixture.put(BackupFiles::new(100).objects(&format!("secret/{OLD}")));

    let report = fixture.report("pxc", &[], EXTERNAL);

    assert_eq!(report["clusters"][0]["verdict"], "passed");
    assert_eq!(report["unchecked"][0]["reason"], "forbidden");
}

#[test]
fn the_key_is_not_sent_to_another_server_for_binlogs() {
    let fixture = Fixture::healthy();
    let other = ObjectStore::start();
    other.put("logs", binlog("", "2026-11-22T04:00:00Z", "91-300"));
    fixture
        .home
        .write("other-keys", &KEY_FILE.replace("sesame", "other"));
    let url = format!("{}/logs", other.endpoint());

    let refused = fixture.verify("pxc", &["--binlogs-url", &url]);
    assert_eq!((refused.code, other.s3.request_lines().len()), (REFUSED, 0));
    assert!(
        refused.stderr.contains("hint: --binlogs-credentials FILE"),
        "{refused:?}"
    );

    let flags = ["--binlogs-url", &url, "--binlogs-credentials", "other-keys"];
    let report = fixture.report("pxc", &flags, SUCCESS);
    assert_eq!(
        report["clusters"][0]["restorable_until"],
        "2026-11-22T04:01:00Z"
    );
    let with_first_key = (other.s3)
        .count_requests(|request| request.header("authorization").unwrap().contains("sesame"));
    assert_eq!(with_first_key, 0);
}

#[test]
fn mistakes_get_an_error_that_names_them() {
    let fixture = Fixture::healthy();
    let url = fixture.url("pxc");
    let with_user = url.replace("://", "://user:sesame@");
    let dead = format!("{}/pxc", dead_endpoint());

    for (url, flags, exit_code, expected) in [
        (
            &*url,
            &["--cluster", "crm"][..],
            REFUSED,
            "hint: --cluster db",
        ),
        (&url, &["--read-secrets"], USAGE, "cannot be used with"),
        (&url, &["--copy-to", "new"], USAGE, "cannot be used with"),
        (
            &fixture.url("pxc/none"),
            &[],
            REFUSED,
            "there is no backup in",
        ),
        (
            &fixture.url(&format!("pxc/a{OLD}")),
            &[],
            REFUSED,
            "there is no backup in",
        ),
        (&fixture.url("none"), &[], EXTERNAL, "NoSuchBucket"),
        (&fixture.url(""), &[], REFUSED, "has no valid bucket"),
        (&with_user, &[], REFUSED, "contains a key"),
        (
            &dead,
            &[],
            EXTERNAL,
            "hint: check the scheme, host and port",
        ),
        ("pxc/full", &[], REFUSED, "is not a URL"),
        (
            "http://127.0.0.1:1/pxc/a?X-Amz-Signature=1",
            &[],
            REFUSED,
            "cannot have a query",
        ),
    ] {
        let command = ["backups", "--verify", "--credentials", "keys", "--url", url];
        let run = fixture.home.leeward(&[&command, flags].concat());

        assert_eq!(run.code, exit_code, "{run:?}");
        assert!(
            run.stderr.contains(expected) && !run.stderr.contains("sesame"),
            "{run:?}"
        );
    }

    let without_keys = fixture
        .home
        .leeward(&["backups", "--verify", "--url", &url]);
    assert_eq!(without_keys.code, REFUSED);
    assert!(without_keys.stderr.contains("hint: --credentials FILE"));
}

#[test]
fn markdown_has_the_decision_and_the_details() {
    let run = Fixture::healthy()
        .verify("pxc", &["--format", "markdown"])
        .success();

    for expected in [
        "db: restore `db-2026-11-22-03:00:00-full`".to_owned(),
        format!("last transaction: {CLUSTER_UUID}:250"),
    ] {
        assert!(run.stdout.contains(&expected), "{}", run.stdout);
    }
}
