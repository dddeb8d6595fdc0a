//! Runs the script of `leeward backups --copy-to` with the real rclone and kubectl, from MinIO
//! (with a private CA) to `VersityGW`. The `.md5` object marks a backup as complete, so an
//! incomplete copy must not have one.
//!
//! There are three backups, named after their day. Day 20 can be copied, day 21 has a chunk that
//! is unreadable at first, and day 22 is being deleted.

use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use crate::copy_site::{backup_with, upload};
use crate::support::stored_backup::payload_chunk;
use crate::testbed::certificate::{TestCa, Validity};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::search_path;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::s3_software::S3Software;
use crate::testbed::{Testbed, program, pxc_objects};

/// The namespace of the cluster.
const NAMESPACE: &str = "copied";
/// The user that reads the old storage. For a while, it cannot read every object.
const READER_ACCESS_KEY: &str = "reader";
const READER_SECRET_KEY: &str = "sesame-only-on-loopback";

/// A chunk that only the backup of day 21 has.
const SECOND_CHUNK: &str = "undo_001.00000000000000000000";

/// Returns the key prefix of the backup of a day.
fn backup_prefix(day: &str) -> String {
    format!("c1-2026-11-{day}-03:00:00-full")
}

/// Returns a successful Backup on the old storage. That of day 20 was made with `verifyTLS: false`.
fn backup(day: &str, old: &S3Server) -> Value {
    let verifies_tls = day != "20";
    let mut s3 = storage(old, "pxc-a/c1", "old-keys")["s3"].take();
    if !verifies_tls {
        s3["caBundle"] = Value::Null;
    }

    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": format!("b{day}"),
            "namespace": NAMESPACE,
            "finalizers": ["percona.com/delete-backup"],
        },
        "spec": {"pxcCluster": "c1", "storageName": "old"},
        "status": {
            "state": "Succeeded",
            "completed": "2026-11-22T03:07:00Z",
            "storageName": "old",
            "destination": format!("s3://pxc-a/c1/{}", backup_prefix(day)),
            "s3": s3,
            "verifyTLS": verifies_tls,
        },
    })
}

/// Returns an entry of `storages`.
pub(crate) fn storage(server: &S3Server, bucket: &str, secret: &str) -> Value {
    let mut s3 = json!({
        "bucket": bucket,
        "endpointUrl": server.endpoint(),
        "region": "us-east-1",
        "credentialsSecret": secret,
    });
    if server.endpoint().starts_with("https") {
        s3["caBundle"] = json!({"name": "old-ca", "key": "ca.crt"});
    }
    json!({"type": "s3", "verifyTLS": true, "s3": s3})
}

/// Uploads three backups in xbcloud's layout, and some binlogs. One chunk is streamed, so the
/// server has no MD5 for it.
fn upload_backups(old: &S3Server) {
    let mut objects = Vec::new();
    for day in ["20", "21", "22"] {
        let name = backup_prefix(day);
        let mut files = vec![("ibdata1", "one"), ("mysql/events_errors#p0 ö.sdi", "{}")];
        files.extend((day == "21").then_some(("undo_001", "two")));

        objects.extend(backup_with(&name, &files));
        objects.push((format!("{name}.pitr-not-ready"), Vec::new()));
        // This key starts with the backup's prefix (`-fuller`), but is not part of the backup.
        objects.push((format!("{name}er/not-of-it"), b"other".to_vec()));
    }

    for key in [
        "binlog_1763800000_a",
        "binlog_1763800000_a-gtid-set",
        "last-binlog-set-a",
    ] {
        objects.push((key.to_owned(), key.into()));
    }

    old.create_bucket("pxc-a").unwrap();
    upload(old, "pxc-a/c1", objects);
    let streamed = format!("c1/{}/{SECOND_CHUNK}", backup_prefix("21"));
    old.put("pxc-a", &streamed, &payload_chunk("undo_001", 0, b"two"))
        .unwrap();
}

/// Sets the policy `reads`, which lets its user read every object except `denied_key`.
fn allow_all_except(old: &S3Server, denied_key: &str) {
    let allow = json!({"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]});
    let deny = json!({
        "Effect": "Deny",
        "Action": ["s3:GetObject"],
        "Resource": [format!("arn:aws:s3:::pxc-a/{denied_key}")],
    });
    old.set_policy("reads", &json!([allow, deny])).unwrap();
}

/// Creates the cluster with its Secrets and Backups.
fn create_cluster(kubernetes: &ControlPlane, old: &S3Server, new: &S3Server, ca: &str) {
    let secret = |name: &str, data: Value| {
        let metadata = json!({"name": name, "namespace": NAMESPACE});
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data})
            .to_string()
    };
    let credentials = |access_key: &str, secret_key: &str| {
        json!({
            "AWS_ACCESS_KEY_ID": access_key,
            "AWS_SECRET_ACCESS_KEY": secret_key,
        })
    };
    let mut sample = pxc_objects::sample_cluster(NAMESPACE);
    sample["metadata"]["name"] = "c1".into();
    sample["spec"]["backup"] = json!({
        "image": "backup",
        "storages": {
            "old": storage(old, "pxc-a/c1", "old-keys"),
            "old-empty": storage(old, "pxc-a/nothing", "old-keys"),
            "new": storage(new, "pxc-b/c1", "new-keys"),
            "new-binlogs": storage(new, "pxc-b/c1/binlogs", "new-keys"),
        },
        "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "new"}],
        "pitr": {"enabled": true, "storageName": "new-binlogs"},
    });

    kubernetes.create_namespace(NAMESPACE).unwrap();
    let secrets = [
        secret(
            "old-keys",
            credentials(READER_ACCESS_KEY, READER_SECRET_KEY),
        ),
        secret("new-keys", credentials(ROOT_USER, ROOT_SECRET)),
    ];
    for object in secrets
        .into_iter()
        .chain([secret("old-ca", json!({"ca.crt": ca})), sample.to_string()])
    {
        kubernetes.apply(&object).unwrap();
    }

    for day in ["20", "21", "22"] {
        pxc_objects::create_backup(kubernetes, &backup(day, old));
    }
}

/// Runs `copy.sh` with tracing, and asserts that it prints no secret key.
pub(crate) fn run_copy_script(testbed: &Testbed, folder: &Path) -> Output {
    let program_folders = ["rclone", "kubectl"].map(|name| {
        program::path(name)
            .unwrap()
            .parent()
            .unwrap()
            .display()
            .to_string()
    });

    // A test can wrap a program with a script in `bin`.
    let wrappers = folder.join("bin").display().to_string();
    let path = [wrappers, program_folders.join(":"), search_path()].join(":");
    let mut sh = testbed.command("sh");
    sh.args(["-x", "copy.sh"])
        .current_dir(folder)
        .env("PATH", path)
        .env("KUBECONFIG", testbed.kubernetes().kubeconfig());
    let output = sh.output().unwrap();
    let printed = format!("{output:?}");

    assert!(
        [ROOT_SECRET, READER_SECRET_KEY]
            .iter()
            .all(|secret_key| !printed.contains(secret_key)),
        "{printed}"
    );

    output
}

/// Lists the copied objects that start with `prefix`, relative to `copy_folder`.
fn list_copies(new: &S3Server, copy_folder: &str, prefix: &str) -> Vec<String> {
    let objects = new
        .objects("pxc-b", &format!("{copy_folder}/{prefix}"))
        .unwrap();
    objects
        .into_iter()
        .map(|(key, _)| key[copy_folder.len() + 1..].to_owned())
        .collect()
}

/// Compares the objects of a backup with their copies byte for byte, and returns how many there
/// are.
fn assert_copies_match(old: &S3Server, new: &S3Server, copy_folder: &str, name: &str) -> usize {
    let originals = old.objects("pxc-a", &format!("c1/{name}")).unwrap();
    let keys: Vec<String> = originals
        .into_iter()
        .map(|(key, _)| key["c1/".len()..].to_owned())
        // Skip the unrelated object that shares the backup's prefix.
        .filter(|key| !key.contains("fuller"))
        .collect();

    let mut copies = list_copies(new, copy_folder, name);
    copies.retain(|key| *key != format!("{name}.restore.yaml"));

    assert_eq!(keys, copies);
    for key in &keys {
        let from = format!("it/pxc-a/c1/{key}");
        let to = format!("it/pxc-b/{copy_folder}/{key}");
        assert_eq!(
            old.mc(&["cat", &from]).unwrap(),
            new.mc(&["cat", &to]).unwrap(),
            "{key}"
        );
    }

    keys.len()
}

/// Starts the old storage, with the backups, and the empty new one.
fn start_storages(testbed: &Testbed) -> (S3Server, S3Server) {
    let authority = TestCa::new(&testbed.folder("copied-pki"));
    let certificate = Some(authority.issue_server_certificate(&["127.0.0.1"], Validity::Current));
    let old = testbed.start_s3(
        "copied-old",
        S3Options {
            certificate,
            ..S3Options::default()
        },
    );

    let new = testbed.start_s3(
        "copied-new",
        S3Options {
            software: S3Software::Versity,
            ..S3Options::default()
        },
    );
    upload_backups(&old);
    new.create_bucket("pxc-b").unwrap();
    (old, new)
}

/// Saves the script that leeward prints as `copy.sh` in `folder`.
fn write_copy_script(testbed: &Testbed, folder: &Path) {
    let kubeconfig = testbed.kubernetes().kubeconfig().display().to_string();
    let printed = testbed
        .leeward(folder)
        .args(["backups", "--cluster", "copied/c1"])
        .args(["--kubeconfig", &kubeconfig])
        .args(["--copy-to", "new"])
        .output()
        .unwrap();
    assert_eq!(printed.status.code(), Some(0), "{printed:?}");
    std::fs::write(folder.join("copy.sh"), &printed.stdout).unwrap();
}

pub(crate) fn marks_only_complete_copies_and_resumes_on_a_rerun(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);
    let folder = testbed.folder("copied");
    let (old, new) = start_storages(testbed);

    allow_all_except(&old, "no-such-object");
    old.create_user(READER_ACCESS_KEY, READER_SECRET_KEY, "reads")
        .unwrap();
    create_cluster(
        kubernetes,
        &old,
        &new,
        &std::fs::read_to_string(testbed.folder("copied-pki").join("ca.crt")).unwrap(),
    );

    let uid = kubernetes
        .kubectl(&[
            "get",
            "pxc/c1",
            "-n",
            NAMESPACE,
            "-o=jsonpath={.metadata.uid}",
        ])
        .unwrap();

    // The script copies to `PREFIX/copies/NAMESPACE/CLUSTER/UID/STORAGE` in the new bucket.
    let copy_folder = format!("c1/copies/copied/c1/{uid}/old");
    write_copy_script(testbed, &folder);

    // The backup of day 21 has an unreadable chunk, and that of day 22 is being deleted. Neither
    // may get its `.md5`.
    let unreadable = format!("c1/{}/{SECOND_CHUNK}", backup_prefix("21"));
    allow_all_except(&old, &unreadable);
    kubernetes
        .kubectl(&[
            "delete",
            "pxc-backup",
            "b22",
            "-n",
            NAMESPACE,
            "--wait=false",
        ])
        .unwrap();

    let first_run = run_copy_script(testbed, &folder);
    assert_eq!(first_run.status.code(), Some(1), "{first_run:?}");
    for (day, is_complete) in [("20", true), ("21", false), ("22", false)] {
        let name = backup_prefix(day);
        let restore = folder.join(format!("restores/copied/c1/{uid}/b{day}.yaml"));
        let keys = list_copies(&new, &copy_folder, &name);
        assert_eq!(
            keys.contains(&format!("{name}.md5")),
            is_complete,
            "{keys:?} {first_run:?}"
        );
        assert!(
            keys.contains(&format!("{name}/ibdata1.00000000000000000000")),
            "{keys:?} {first_run:?}"
        );
        assert_eq!(restore.exists(), is_complete, "{first_run:?}");
    }

    // With full read access, a second run completes the backup of day 21.
    allow_all_except(&old, "no-such-object");
    let second_run = run_copy_script(testbed, &folder);
    let stderr = String::from_utf8_lossy(&second_run.stderr).into_owned();
    assert!(
        stderr.contains("b22 is being deleted") && stderr.contains("\n1 not copied"),
        "{second_run:?}"
    );

    for (day, object_count) in [("20", 23), ("21", 25)] {
        assert_eq!(
            assert_copies_match(&old, &new, &copy_folder, &backup_prefix(day)),
            object_count
        );

        let restore = folder
            .join(format!("restores/copied/c1/{uid}/b{day}.yaml"))
            .display()
            .to_string();
        kubernetes
            .kubectl(&[
                "create",
                "--dry-run=server",
                "--validate=strict",
                "-f",
                &restore,
            ])
            .unwrap();
    }

    assert_eq!(
        list_copies(&new, &copy_folder, "binlog_"),
        ["binlog_1763800000_a", "binlog_1763800000_a-gtid-set"]
    );
    assert_eq!(
        new.objects("pxc-b", "c1/binlogs").unwrap(),
        [],
        "the copied binlogs must stay out of the folder that the collector writes to"
    );

    finish_deleting_day_22(kubernetes);
}

/// Removes the Backup's finalizer, because no operator runs here to do so.
fn finish_deleting_day_22(kubernetes: &ControlPlane) {
    kubernetes
        .kubectl(&[
            "patch",
            "pxc-backup",
            "b22",
            "-n",
            NAMESPACE,
            "--type=merge",
            "-p",
            r#"{"metadata":{"finalizers":[]}}"#,
        ])
        .unwrap();
}
