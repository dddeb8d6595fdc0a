//! The manifest of a copy has `pitr` only if the copied binlogs continue the copied backup.
//!
//! The binlogs lack the transactions 151 to 200. Each backup is named after its place in them.

use serde_json::{Value, json};

use crate::copy_site::{CLUSTER, CopySite, upload};
use crate::support::stored_backup::{BackupFiles, Objects, binlog, chunk_key, write_manifest};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};

/// Returns the binlog that the backup `after-gap` needs last.
fn newest_binlog() -> Objects {
    binlog("db", "2026-11-22T10:04:00Z", "301-400")
}

/// Returns the path of a backup, which has the cluster and a time in its name.
fn backup_path(name: &str) -> String {
    let time = if name == "before-gap" {
        "10:00:20"
    } else {
        "10:03:20"
    };
    format!("db/full/{CLUSTER}-2026-11-22-{time}-full")
}

fn start_site<'a>(
    testbed: &'a Testbed,
    namespace: &'static str,
    servers: [&'static str; 2],
) -> CopySite<'a> {
    let site = CopySite::start(testbed, namespace, servers, |storages| {
        storages["old"]["s3"]["prefix"] = "full".into();
        storages["old"]["containerOptions"] = json!({"args": {"xbstream": ["--parallel=2"]}});
    });

    let mut objects = newest_binlog();
    objects.extend(binlog("db", "2026-11-22T10:00:00Z", "1-150"));
    objects.extend(binlog("db", "2026-11-22T10:03:00Z", "201-300"));
    for (name, last_transaction) in [("before-gap", 50), ("after-gap", 250)] {
        let path = backup_path(name);
        objects.extend(BackupFiles::new(last_transaction).objects(&path));
        site.create_backup(name, &path, &Value::Null);
    }

    upload(&site.old, "old", objects);
    site
}

fn has_pitr(site: &CopySite, backup: &str) -> bool {
    !site.restore(backup)["spec"]["pitr"].is_null()
}

pub(crate) fn only_checked_and_continuous_binlogs_are_replayed(testbed: &Testbed) {
    let site = start_site(testbed, "copy-pitr", ["pitr-old", "pitr-new"]);

    site.write_script(&[]);
    let output = site.run_script(0);
    assert!(!has_pitr(&site, "before-gap"));
    assert!(output.contains("until 2026-11-22T10:05:00Z"), "{output}");

    // The recoverer reads `bucket`, and ignores `prefix`.
    let restore = site.restore("after-gap");
    let folder = &restore["spec"]["pitr"]["backupSource"]["s3"]["bucket"];
    for (key, content) in newest_binlog() {
        let copy = format!("it/{}/{}", folder.as_str().unwrap(), &key["db/".len()..]);
        assert_eq!(
            site.new.mc(&["cat", &copy]).unwrap(),
            String::from_utf8_lossy(&content)
        );
    }

    // The operator reports a gap after the script was made.
    site.old
        .put(
            "old",
            &format!("{}.pitr-not-ready", backup_path("after-gap")),
            b"",
        )
        .unwrap();
    site.run_script(0);
    assert!(!has_pitr(&site, "after-gap"));
}

pub(crate) fn a_check_counts_only_for_the_objects_that_it_saw(testbed: &Testbed) {
    let site = start_site(testbed, "copy-stale", ["stale-old", "stale-new"]);

    // xbcloud lists whatever it received, so this backup matches its manifest.
    let mut cut_off = BackupFiles::new(250).objects("db/full/cut-off");
    cut_off.remove(&chunk_key("db/full/cut-off", "ibdata1", 3));
    write_manifest(&mut cut_off, "db/full/cut-off");
    upload(&site.old, "old", cut_off);
    site.create_backup("cut-off", "db/full/cut-off", &Value::Null);

    site.write_script(&[]);
    upload(
        &site.old,
        "old",
        binlog("db", "2026-11-22T10:09:00Z", "501-600"),
    );
    let output = site.run_script(1);

    assert!(!has_pitr(&site, "after-gap"), "{output}");
    assert!(output.contains("no manifest uses them"), "{output}");
    assert!(!site.manifest_file("cut-off").exists(), "{output}");
    assert!(output.contains("has no end-of-file chunk"), "{output}");
}

pub(crate) fn the_printed_command_writes_a_restore_from_the_copy_alone(testbed: &Testbed) {
    let mut site = start_site(testbed, "copy-alone", ["alone-old", "alone-new"]);
    site.write_script(&[]);
    let output = site.run_script(0);
    site.old.stop();

    let keys = format!("AWS_ACCESS_KEY_ID={ROOT_USER}\nAWS_SECRET_ACCESS_KEY={ROOT_SECRET}\n");
    std::fs::write(site.folder.join("FILE"), keys).unwrap();
    let command = output
        .lines()
        .find_map(|line| line.strip_prefix("  leeward "))
        .unwrap();
    let checked = testbed
        .leeward(&site.folder)
        .env_remove("KUBECONFIG")
        .args(command.split(' '))
        .output()
        .unwrap();
    assert!(checked.status.success(), "{checked:?}");

    let manifest = std::fs::read_to_string(site.folder.join("restore.yaml")).unwrap();
    let mut spec = site.submit(&manifest).unwrap()["spec"].take();
    let pitr = spec.as_object_mut().unwrap().remove("pitr").unwrap();
    let mut from_script = site.restore("after-gap")["spec"].take();
    from_script.as_object_mut().unwrap().remove("pitr");
    assert_eq!(spec, from_script);
    assert_eq!(pitr["backupSource"]["s3"], spec["backupSource"]["s3"]);
}

pub(crate) fn a_later_run_takes_nothing_from_a_restore(testbed: &Testbed) {
    let mut site = start_site(testbed, "copy-again", ["again-old", "again-new"]);
    // Without this, each request to the stopped server is repeated for a minute.
    site.wrap_program(
        "rclone",
        r#"exec "$real" "$@" --retries 1 --low-level-retries 1"#,
    );
    let file = site.manifest_file("after-gap");
    let read = || std::fs::read_to_string(&file).unwrap();

    let checked_script = site.write_script(&[]);
    site.run_script(0);
    assert!(has_pitr(&site, "after-gap"));
    let first = read();

    // A script without a check of its own keeps the result of the earlier one.
    site.write_script_without_checks();
    site.run_script(0);
    assert_eq!(read(), first);
    std::fs::write(site.folder.join("copy.sh"), checked_script).unwrap();

    // The collector has returned to the source. `type: latest` would replay its binlogs too.
    upload(
        &site.old,
        "old",
        binlog("db", "2026-11-22T10:09:00Z", "501-600"),
    );
    let output = site.run_script(1);
    assert!(output.contains("print a new script"), "{output}");
    assert_eq!(read(), first);

    site.old
        .mc(&["rm", "--recursive", "--force", "it/old/db"])
        .unwrap();
    site.run_script(0);
    assert_eq!(read(), first);

    site.old.stop();
    site.run_script(1);
    assert_eq!(read(), first);

    // Another machine gets the same Restore from the copy alone.
    std::fs::remove_file(&file).unwrap();
    site.run_script(1);
    assert_eq!(read(), first);

    let (lost, _) = newest_binlog().pop_first().unwrap();
    let lost = format!("{}/{}", site.copy_path(), &lost["db/".len()..]);
    site.new.remove("new", &lost).unwrap();
    let output = site.run_script(1);
    assert!(
        output.contains("after-gap: its manifest loses pitr"),
        "{output}"
    );
    assert!(!has_pitr(&site, "after-gap"));
}
