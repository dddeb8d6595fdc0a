//! The script of `leeward backups --copy-to`, run as a person runs it: from MinIO with a CA of its own to `VersityGW`, with the
//! real rclone and kubectl. What breaks off has no `.md5`; what is complete has every byte.

use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use crate::bed::Bed;
use crate::certificate::{Authority, Period};
use crate::kubernetes::Kubernetes;
use crate::minio::{Minio, ROOT, ROOT_SECRET, Setup};
use crate::process::search_path;
use crate::software::Software;
use crate::{operator, program};

/// The namespace of the cluster.
const NAMESPACE: &str = "copied";
/// The user of the old storage, who may not read everything at first.
const READER: [&str; 2] = ["reader", "sesame-only-on-loopback"];

/// A part of one backup alone.
const SECOND: &str = "ibdata1.00000000000000000001";

/// Returns the name of the objects of a backup.
fn objects_of(backup: &str) -> String {
    format!("c1-2026-11-{backup}-03:00:00-full")
}

/// Returns a Backup of a day that succeeded on the old storage. The first one was made while nobody checked the certificate.
fn backup(day: &str, old: &Minio) -> Value {
    let is_checked = day != "20";
    let mut s3 = storage(old, "pxc-a/c1", "old-keys")["s3"].take();
    if !is_checked {
        s3["caBundle"].take();
    }
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": format!("b{day}"), "namespace": NAMESPACE, "finalizers": ["percona.com/delete-backup"]},
        "spec": {"pxcCluster": "c1", "storageName": "old"},
        "status": {"state": "Succeeded", "completed": "2026-11-22T03:07:00Z", "storageName": "old",
            "destination": format!("s3://pxc-a/c1/{}", objects_of(day)), "s3": s3, "verifyTLS": is_checked},
    })
}

/// Returns an entry of `storages`.
pub(crate) fn storage(server: &Minio, bucket: &str, secret: &str) -> Value {
    let mut s3 =
        json!({"bucket": bucket, "endpointUrl": server.endpoint(), "region": "us-east-1", "credentialsSecret": secret});
    if server.endpoint().starts_with("https") {
        s3["caBundle"] = json!({"name": "old-ca", "key": "ca.crt"});
    }
    json!({"type": "s3", "verifyTLS": true, "s3": s3})
}

/// Puts the objects of backups where xbcloud puts them, and binlogs beside them. Most have their checksum; the server knows none
/// of the parts that it got as a stream.
fn fill(old: &Minio) {
    let part = |text: &str| text.repeat(4000).into_bytes();
    let folder = old.folder("filled");
    let write = |key: &str, bytes: &[u8]| {
        let file = folder.join(key);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, bytes).unwrap();
    };
    for day in ["20", "21", "22"] {
        let name = objects_of(day);
        for (end, bytes) in [
            ("/ibdata1.00000000000000000000", part("one")),
            ("/mysql/events_errors#p0 ö.sdi.00000000000000000000", b"{}".to_vec()),
            (".sst_info/sst_info.00000000000000000000", b"[sst]".to_vec()),
            (".pitr-not-ready", b"x".to_vec()),
            (".md5", part("0123456789abcdef")),
            ("er/not-of-it", b"other".to_vec()),
        ] {
            write(&format!("{name}{end}"), &bytes);
        }
    }
    for key in ["binlog_1763800000_a", "binlog_1763800000_a-gtid-set", "last-binlog-set-a"] {
        write(key, key.as_bytes());
    }
    old.bucket("pxc-a").unwrap();
    old.mc(&["mirror", &folder.display().to_string(), "it/pxc-a/c1"]).unwrap();
    old.put("pxc-a", &format!("c1/{}/{SECOND}", objects_of("21")), &part("two")).unwrap();
}

/// Sets what a key may read on the old storage.
fn allow(old: &Minio, but: &str) {
    let all = json!({"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]});
    let not = json!({"Effect": "Deny", "Action": ["s3:GetObject"], "Resource": [format!("arn:aws:s3:::pxc-a/{but}")]});
    old.policy("reads", &json!([all, not])).unwrap();
}

/// Makes the cluster with its Secrets and Backups.
fn make(cluster: &Kubernetes, old: &Minio, new: &Minio, ca: &str) {
    let secret = |name: &str, data: Value| {
        let metadata = json!({"name": name, "namespace": NAMESPACE});
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data}).to_string()
    };
    let keys = |[access, secret]: [&str; 2]| json!({"AWS_ACCESS_KEY_ID": access, "AWS_SECRET_ACCESS_KEY": secret});
    let mut sample = operator::sample(NAMESPACE);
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
    cluster.namespace(NAMESPACE).unwrap();
    let own = [secret("old-keys", keys(READER)), secret("new-keys", keys([ROOT, ROOT_SECRET]))];
    for object in own.into_iter().chain([secret("old-ca", json!({"ca.crt": ca})), sample.to_string()]) {
        cluster.apply(&object).unwrap();
    }
    for day in ["20", "21", "22"] {
        operator::create_backup(cluster, &backup(day, old));
    }
}

/// Runs the script in a folder; nothing that it prints is a key.
pub(crate) fn copy(bed: &Bed, folder: &Path) -> Output {
    let own = ["rclone", "kubectl"].map(|name| program::path(name).unwrap().parent().unwrap().display().to_string());
    let path = [own.join(":"), search_path()].join(":");
    let mut sh = bed.tool("sh");
    sh.args(["-x", "copy.sh"]).current_dir(folder).env("PATH", path).env("KUBECONFIG", bed.kubernetes().kubeconfig());
    let output = sh.output().unwrap();
    let said = format!("{output:?}");
    assert!([ROOT_SECRET, READER[1]].iter().all(|key| !said.contains(key)), "{said}");
    output
}

/// Returns the keys of the copies that begin so, without what all have in common.
fn copied(new: &Minio, copies: &str, start: &str) -> Vec<String> {
    let objects = new.objects("pxc-b", &format!("{copies}/{start}")).unwrap();
    objects.into_iter().map(|(key, _)| key[copies.len() + 1..].to_owned()).collect()
}

/// Compares the objects of a backup with their copies byte for byte, and returns how many there are.
fn compared(old: &Minio, new: &Minio, copies: &str, name: &str) -> usize {
    let before = old.objects("pxc-a", &format!("c1/{name}")).unwrap();
    let own = before.into_iter().map(|(key, _)| key["c1/".len()..].to_owned()).filter(|key| !key.contains("fuller"));
    let own: Vec<String> = own.collect();
    assert_eq!(own, copied(new, copies, name));
    for key in &own {
        let from = format!("it/pxc-a/c1/{key}");
        let to = format!("it/pxc-b/{copies}/{key}");
        assert_eq!(old.mc(&["cat", &from]).unwrap(), new.mc(&["cat", &to]).unwrap(), "{key}");
    }
    own.len()
}

pub(crate) fn copies_are_whole_before_they_are_marked_and_a_second_run_continues(bed: &Bed) {
    let cluster = bed.kubernetes();
    if !operator::defined(cluster, "copies_are_whole_before_they_are_marked_and_a_second_run_continues") {
        return;
    }
    let folder = bed.folder("copied");
    let authority = Authority::new(&bed.folder("copied-pki"));
    let certificate = Some(authority.serving(&["127.0.0.1"], Period::Now));
    let old = bed.minio("copied-old", Setup { certificate, ..Setup::default() });
    let new = bed.minio("copied-new", Setup { software: Software::Versity, ..Setup::default() });
    fill(&old);
    new.bucket("pxc-b").unwrap();
    let unreadable = format!("c1/{}/{SECOND}", objects_of("21"));
    allow(&old, &unreadable);
    old.user(READER[0], READER[1], "reads").unwrap();
    make(cluster, &old, &new, &std::fs::read_to_string(bed.folder("copied-pki").join("ca.crt")).unwrap());

    let uid = cluster.kubectl(&["get", "pxc/c1", "-n", NAMESPACE, "-o=jsonpath={.metadata.uid}"]).unwrap();
    let copies = format!("c1/copies/copied/c1/{uid}/old");
    let kubeconfig = cluster.kubeconfig().display().to_string();
    let flags = ["backups", "--cluster", "copied/c1", "--kubeconfig", &kubeconfig, "--copy-to", "new"];
    let printed = bed.leeward(&folder).args(flags).output().unwrap();
    assert_eq!(printed.status.code(), Some(0), "{printed:?}");
    std::fs::write(folder.join("copy.sh"), &printed.stdout).unwrap();

    // One cannot be read whole, one is deleted meanwhile: neither gets what marks it complete.
    cluster.kubectl(&["delete", "pxc-backup", "b22", "-n", NAMESPACE, "--wait=false"]).unwrap();
    let first = copy(bed, &folder);
    assert_eq!(first.status.code(), Some(1), "{first:?}");
    for (day, is_complete) in [("20", true), ("21", false), ("22", false)] {
        let name = objects_of(day);
        let restore = folder.join(format!("restores/copied/c1/{uid}/b{day}.yaml"));
        let keys = copied(&new, &copies, &name);
        assert_eq!(keys.contains(&format!("{name}.md5")), is_complete, "{keys:?} {first:?}");
        assert!(keys.contains(&format!("{name}/ibdata1.00000000000000000000")), "{keys:?} {first:?}");
        assert_eq!(restore.exists(), is_complete, "{first:?}");
    }

    allow(&old, "no-such-object");
    let second = copy(bed, &folder);
    let said = String::from_utf8_lossy(&second.stderr).into_owned();
    assert!(said.contains("b22 is being deleted") && said.contains("\n1 not copied"), "{second:?}");
    for (day, count) in [("20", 5), ("21", 6)] {
        assert_eq!(compared(&old, &new, &copies, &objects_of(day)), count);
        let restore = folder.join(format!("restores/copied/c1/{uid}/b{day}.yaml")).display().to_string();
        cluster.kubectl(&["create", "--dry-run=server", "--validate=strict", "-f", &restore]).unwrap();
    }
    assert_eq!(copied(&new, &copies, "binlog_"), ["binlog_1763800000_a", "binlog_1763800000_a-gtid-set"]);
    assert_eq!(new.objects("pxc-b", "c1/binlogs").unwrap(), [], "the collector's location");
    cluster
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
