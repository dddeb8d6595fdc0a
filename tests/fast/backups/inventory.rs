//! `backups` on an API server that keeps objects: what still holds a storage, and the script that copies it, which runs here
//! with stand-ins for kubectl and rclone. The real ones are in `tests/real`.

use serde_json::{Value, json};

use crate::support::kube_api::Api;
use crate::support::repo::{Run, World};
use crate::verify::bytes::Storage;

/// What stands for both programs: it writes down how it was called, and knows every object and every Secret.
const STAND_IN: &str = r#"echo "$(basename "$0") $*" >>"$CALLS"
case "$*" in
    *.md5) [ "$1" = copyto ] ;;
    md5sum*) echo "d41d8cd98f00b204e9800998ecf8427e  $OBJECTS/part" ;;
    *" secret "*) echo sesame ;;
    *uid*) echo "${UID_SEEN-u-d1}" ;;
esac
"#;

/// Returns a Backup of a day that succeeded on `old`, made by a schedule or on demand.
fn backup(name: &str, day: u8, schedule: Option<&str>) -> Value {
    let labels = schedule.map_or(json!({}), |name| json!({"percona.com/backup-ancestor": format!("1a2b3-{name}")}));
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"namespace": "pxc", "name": name, "uid": format!("u-{name}"), "labels": labels,
            "creationTimestamp": format!("2026-11-{day}T03:00:00Z"), "finalizers": ["percona.com/delete-backup"]},
        "spec": {"pxcCluster": "c1", "storageName": "old"},
        "status": {"state": "Succeeded", "destination": format!("s3://pxc-a/c1/{name}-full"),
            "s3": {"bucket": "pxc-a/c1", "endpointUrl": "http://127.0.0.1:9", "credentialsSecret": "old-keys"}},
    })
}

/// Returns the cluster, which has left the storage `old`.
fn cluster() -> Value {
    let s3 = |bucket: &str, port: u8| {
        json!({"type": "s3", "s3": {"bucket": bucket, "region": "us-east-1",
        "endpointUrl": format!("http://127.0.0.1:{port}"), "credentialsSecret": "keys"}})
    };
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"namespace": "pxc", "name": "c1", "uid": "u-c1", "generation": 1},
        "spec": {"crVersion": "1.19.0", "backup": {
            "storages": {"old": s3("pxc-a/c1", 9), "new": s3("pxc-b/c1", 8), "volumes": {"type": "filesystem"}},
            "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "new",
                "retention": {"type": "count", "count": 2, "deleteFromStorage": true}}],
        }},
    })
}

/// Runs the verb on a cluster with these Backups.
fn run(world: &World, backups: &[Value], flags: &[&str]) -> (Run, Api) {
    let api = Api::start([&[cluster()], backups].concat());
    std::fs::write(world.top().join("kubeconfig"), api.kubeconfig()).unwrap();
    let named = if flags.contains(&"--cluster") { &[][..] } else { &["--cluster", "pxc/c1"] };
    let words = [&["backups", "--kubeconfig", "../kubeconfig"], named, flags].concat();
    let run = world.leeward_with(&words, &[("LEEWARD_DETAILS", "0")]);
    (run, api)
}

/// Returns two backups of a schedule, an older one on demand, and one that failed.
fn some() -> Vec<Value> {
    let mut failed = backup("d2", 21, Some("daily"));
    failed["status"] = json!({"state": "Failed"});
    vec![backup("d1", 20, Some("daily")), failed, backup("d3", 22, Some("daily")), backup("mine", 10, None)]
}

#[test]
fn says_first_what_keeps_a_storage_that_nothing_writes_to() {
    let world = World::gitops();
    let (run, api) = run(&world, &some(), &["--cluster", "pxc/c1"]);
    let want = "\
old: nothing writes there any more. 4 backups need it: 2 stay until you delete them, 2 go by
  themselves, the last about 2026-11-24
BACKUP  STORAGE  STATE      AGE       SIZE  STAYS UNTIL
mine    old      Succeeded  12 d 7 h  -     you delete it: on-demand
d1      old      Succeeded  2 d 7 h   -     about 2026-11-23, by retention of daily
d2      old      Failed     1 d 7 h   -     you delete it: failed
d3      old      Succeeded  7 h       -     about 2026-11-24, by retention of daily
Next: leeward backups --cluster pxc/c1 --storage old --copy-to new --kubeconfig ../kubeconfig
";
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (0, want, ""));
    assert_eq!(api.writes(), Vec::<String>::new());
    assert!(!api.was_asked("/secrets/"));
}

#[test]
fn sizes_come_from_the_storage_or_are_not_known() {
    let world = World::gitops();
    let listed = |key: &str| {
        format!("<ListBucketResult><Contents><Key>c1/{key}</Key><Size>2048</Size></Contents></ListBucketResult>")
    };
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "pxc", "name": "old-keys"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"}});
    for (code, exit, bytes) in [(200, 0, json!(2048)), (403, 4, Value::Null)] {
        let storage = Storage::start(code, listed("d1-full/part"));
        let mut backup = backup("d1", 20, None);
        backup["status"]["s3"]["endpointUrl"] = json!(format!("http://127.0.0.1:{}", storage.port));
        let (run, _) = run(&world, &[backup, secret.clone()], &["--read-secrets", "--format", "json"]);
        let answer: Value = serde_json::from_str(&run.stdout).unwrap();
        assert_eq!((run.code, &answer["backups"][0]["bytes"]), (exit, &bytes), "{run:?}");
        assert_eq!(answer["trouble"].as_array().unwrap().is_empty(), exit == 0, "{answer}");
        assert_eq!(answer["storages"][0]["secrets"], json!(["old-keys"]));
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
    }
}

#[test]
fn the_script_marks_a_copy_last_and_nothing_that_it_names_acts() {
    let world = World::gitops();
    let mut hostile = backup("d9", 21, None);
    hostile["status"]["destination"] = json!("s3://pxc-a/$(touch pwned)/*");
    let mut secret = backup("d8", 21, None);
    secret["status"]["s3"]["credentialsSecret"] = json!("--all; touch pwned");
    let (run, _) = run(&world, &[some(), vec![hostile, secret]].concat(), &["--copy-to", "new"]);
    assert_eq!(run.code, 0, "{run:?}");
    for what in ["`d2` is Failed", "`d9`: prefix `$(touch pwned)`", "`d8`: Secret `--all; touch pwned`"] {
        assert!(run.stderr.contains(&format!("not copied: Backup {what}")), "{run:?}");
    }
    for (uid, is_marked) in [("u-d1", true), ("u-d12026-11-22T10:00:00Z", false)] {
        let folder = tempfile::TempDir::new().unwrap();
        let at = |name: &str| folder.path().join(name);
        for name in ["kubectl", "rclone"] {
            crate::support::script::script(&at(name), STAND_IN);
        }
        std::fs::write(at("copy.sh"), &run.stdout).unwrap();
        let mut sh = world.command("sh");
        let path = format!("{}:{}", folder.path().display(), crate::support::repo::path().display());
        sh.arg("copy.sh").current_dir(folder.path()).env("PATH", path).env("OBJECTS", "d1-full").env("UID_SEEN", uid);
        let output = sh.env("CALLS", at("calls")).output().unwrap();
        let calls = std::fs::read_to_string(at("calls")).unwrap();
        assert!(!at("pwned").exists() && !format!("{output:?}{calls}").contains("sesame"), "{output:?}");
        // The stand-in has the objects and the identity of one backup alone.
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let position = |what: &str| calls.lines().position(|line| line.contains(what));
        let marker =
            position("copyto --checksum FROM_1:pxc-a/c1/d1-full.md5 TO:pxc-b/c1/copies/pxc/c1/u-c1/old/d1-full.md5");
        assert_eq!((marker.is_some(), at("restores/pxc/c1/u-c1/d1.yaml").exists()), (is_marked, is_marked), "{calls}");
        assert!(!is_marked || marker > position("copy --checksum FROM_1:pxc-a/c1/ "), "{calls}");
        assert!(!at("restores/pxc/c1/u-c1/d3.yaml").exists(), "{calls}");
    }
}

#[test]
fn refuses_what_cannot_take_copies_and_names_what_can() {
    let world = World::gitops();
    for (flags, code, says, hint) in [
        (&["--storage", "olt"][..], 3, "neither the cluster nor a Backup has storage `olt`", "--storage old"),
        (&["--copy-to", "newer"], 3, "neither the cluster nor leeward.yaml has a storage `newer`", "--copy-to new"),
        (&["--copy-to", "volumes"], 3, "`volumes` is not on S3", "--copy-to NAME"),
        (&["--copy-to", "nas"], 3, "`nas` is not on S3", "--copy-to NAME"),
        (&["--copy-to", "old", "--storage", "old"], 3, "there is nothing to copy to `old`", "--storage NAME"),
        (&["--cluster", "pxc/c2"], 3, "there is no PerconaXtraDBCluster `pxc/c2`", "--cluster NAMESPACE/NAME"),
    ] {
        let (run, _) = run(&world, &some(), flags);
        assert_eq!(run.code, code, "{run:?}");
        assert!(run.stderr.contains(says) && run.stderr.contains(&format!("hint: {hint}\n")), "{run:?}");
    }
    let unnamed = world.leeward(&["backups", "--copy-to", "new"]);
    assert_eq!(unnamed.code, 2, "{unnamed:?}");
    assert!(unnamed.stderr.contains("`--copy-to` needs `--context`"), "{unnamed:?}");
}

#[test]
fn copies_go_to_a_target_of_leeward_yaml_too() {
    let world = World::gitops();
    let (run, _) = run(&world, &some(), &["--copy-to", "minio-b"]);
    assert_eq!(run.code, 0, "{run:?}");
    for part in [
        "_TO_ENDPOINT=https://minio.b.example:9000",
        "\nkeys TO minio-b-credentials\n",
        "\"$TO\"pxc-dr/copies/pxc/c1/u-c1/old",
    ] {
        assert!(run.stdout.contains(part), "{part}: {}", run.stdout);
    }
}
