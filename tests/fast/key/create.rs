//! `key` against a scripted storage: a key is made once, whatever dies on the way; the answer names the call that fails; no key
//! stands anywhere but in its file.

mod secrets;

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::SeqCst};

use serde_json::{Value, json};

use crate::diagnose::probe::{Answer, plain, server, sound};
use crate::diagnose::storages::{one_line, origin, s3, world};
use crate::support::repo::{Run, World, files_below};

/// The variables by which an administrator is known.
const ADMIN: [(&str, &str); 2] = [("MINIO_ROOT_USER", "sesame-root"), ("MINIO_ROOT_PASSWORD", "sesame-password")];
/// The call that makes a key.
const MAKE: &str = "PUT /minio/admin/v3/add-service-account";

/// Returns the refusal of a request.
fn refusal(status: u16, code: &str) -> Answer {
    plain(status, &format!("<Error><Code>{code}</Code></Error>"))
}

/// Answers the calls of a key that a storage has.
fn taken(request: &str) -> Answer {
    match request {
        _ if request.contains("?uploads=") => plain(200, "<X><UploadId>u</UploadId></X>"),
        // All of the bucket, which the key must not list.
        _ if request.contains("?list-type=2 ") => refusal(403, "AccessDenied"),
        _ if request.contains("/leeward-probe-") && request.starts_with("GET") => plain(200, "x"),
        _ => sound(request),
    }
}

/// A storage that knows no key until one was made; the first calls that make one are answered with these.
fn minio(first: Vec<Answer>) -> (World, Arc<AtomicU16>) {
    let made = Arc::new(AtomicU16::new(0));
    let seen = Arc::clone(&made);
    let failures = u16::try_from(first.len()).unwrap();
    let mind = move |request: &str| {
        if request.starts_with(MAKE) {
            let before = seen.fetch_add(1, SeqCst);
            return first.get(usize::from(before)).cloned().unwrap_or_else(|| plain(200, "sealed"));
        }
        let is_known = seen.load(SeqCst) > failures;
        if is_known || !request.contains(" Authorization") {
            taken(request)
        } else {
            refusal(403, "InvalidAccessKeyId")
        }
    };
    let (url, _) = server(Box::new(mind));
    let world = World::gitops();
    world.replace("base/pxc/cluster.yaml", "https://minio.a.example:9000", origin(&url));
    world.commit("on loopback");
    (world, made)
}

/// Returns the file beside the repository that gets the key.
fn file(world: &World) -> PathBuf {
    world.top().join("new.env")
}

/// Runs `key` as an administrator.
fn made(world: &World, more: &[&str]) -> Run {
    let own = ["key", "--credentials", "../new.env", "--storage", "minio-a"];
    world.leeward_with(&[&own, more].concat(), &ADMIN)
}

/// Returns the value of a line of the file.
fn value(world: &World, name: &str) -> String {
    let text = std::fs::read_to_string(file(world)).unwrap();
    text.lines().find_map(|line| line.strip_prefix(&format!("{name}="))).unwrap().to_owned()
}

#[test]
fn a_key_is_made_once_and_proven_each_time() {
    let (world, calls) = minio(Vec::new());
    let run = made(&world, &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    let said = "Made a key and wrote it to ../new.env. It works on minio-a, in 4 folders ";
    assert!(one_line(&run.stdout).starts_with(said), "{run:?}");
    let next = run.stdout.lines().last().unwrap();
    assert!(
        next.starts_with("Next: leeward propose ") && next.ends_with(" --storage minio-a --action rotate"),
        "{run:?}"
    );
    assert_eq!(std::fs::metadata(file(&world)).unwrap().permissions().mode() & 0o777, 0o600);
    let keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].map(|name| value(&world, name));
    assert_eq!(keys.each_ref().map(String::len), [20, 40]);
    let again = world.leeward(&["key", "--credentials", "../new.env", "--storage", "minio-a", "--format", "json"]);
    let answer: Value = serde_json::from_str(&again.stdout).unwrap();
    assert_eq!((&answer["operation"], &answer["works"]), (&json!("tested"), &json!(true)), "{again:?}");
    let calls_of = |answer: &str, place: &Value| {
        place["calls"].as_array().unwrap().iter().filter(|call| call["answer"] == answer).count()
    };
    assert_eq!((calls_of("allowed", &answer["places"][0]), &answer["places"][0]["is_wider"]), (9, &json!(false)));
    assert_eq!(calls.load(SeqCst), 1);
    // No key is anywhere but in its file, those of the administrator nowhere.
    let files: Vec<u8> = files_below(&world.repo()).into_values().flatten().collect();
    let shown = format!("{run:?}{again:?}{}", String::from_utf8_lossy(&files));
    assert!(!keys.iter().any(|key| shown.contains(key)) && !shown.contains("sesame"), "{shown}");
}

#[test]
fn the_same_command_finishes_what_a_dead_server_left() {
    // leeward died between the file and the storage.
    let (world, calls) = minio(Vec::new());
    let text = "AWS_ACCESS_KEY_ID=leeward0123456789abc\nAWS_SECRET_ACCESS_KEY=sesame-secret\n";
    std::fs::write(file(&world), text).unwrap();
    let run = made(&world, &[]);
    assert!(run.code == 0 && run.stdout.starts_with("Made a key"), "{run:?}");
    assert_eq!((std::fs::read_to_string(file(&world)).unwrap().as_str(), calls.load(SeqCst)), (text, 1));
    // It died before it had written anything.
    std::fs::write(file(&world), "").unwrap();
    assert_eq!(made(&world, &[]).code, 0);
    // The server failed, and nobody knows whether it has the key.
    let (world, _) = minio(vec![plain(503, "{\"Code\":\"SlowDown\"}")]);
    let run = made(&world, &[]);
    assert_eq!(run.code, 4, "{run:?}");
    assert!(run.stderr.contains("(SlowDown); the storage may have the key of `../new.env`"), "{run:?}");
    let key = value(&world, "AWS_ACCESS_KEY_ID");
    let run = made(&world, &[]);
    assert!(run.code == 0 && value(&world, "AWS_ACCESS_KEY_ID") == key, "{run:?}");
}

#[test]
fn no_file_stays_where_no_key_was_made() {
    let (world, _) = minio(vec![plain(403, "{\"Code\":\"AccessDenied\"}")]);
    let run = made(&world, &[]);
    assert!(run.code == 4 && run.stderr.contains("the admin credentials lack a right (AccessDenied)"), "{run:?}");
    assert!(!file(&world).exists());
    // Another server than MinIO would take the call for an object that is written.
    let (url, asked) =
        server(Box::new(|request| if request.contains("/minio/") { plain(404, "") } else { taken(request) }));
    let world = self::world(&json!({"minio-a": s3(origin(&url), "a")}));
    let run = made(&world, &[]);
    assert!(run.code == 3 && run.stderr.contains("the storage is no MinIO"), "{run:?}");
    assert!(!file(&world).exists() && !asked.lock().unwrap().iter().any(|line| line.starts_with("PUT")));
}

#[test]
fn refuses_to_write_a_key_where_git_could_take_it_up() {
    let (world, _) = minio(Vec::new());
    let here = ["key", "--credentials", "new.env", "--storage", "minio-a"];
    let run = world.leeward_with(&here, &ADMIN);
    let hint = format!("hint: --credentials {}\n", file(&world).display());
    assert!(run.code == 3 && run.stderr.ends_with(&hint), "{run:?}");
    assert!(!world.repo().join("new.env").exists());
    world.write(".gitignore", "*.env\n");
    assert_eq!(world.leeward_with(&here, &ADMIN).code, 0);
    let run = world.leeward(&["key", "--credentials", "other.env", "--storage", "minio-a"]);
    assert!(run.code == 3 && run.stderr.ends_with("hint: --admin-credentials FILE\n"), "{run:?}");
}

#[test]
fn a_folder_that_cannot_be_built_keeps_nobody_from_a_key() {
    let (world, _) = minio(Vec::new());
    world.write("clusters/odd/kustomization.yaml", "resources: [cluster.yaml, missing.yaml]\n");
    world.write("clusters/odd/cluster.yaml", "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n");
    world.commit("odd");
    let run = made(&world, &[]);
    assert!(
        run.code == 0 && run.stderr.contains("the key may miss a folder: `clusters/odd` cannot be read: "),
        "{run:?}"
    );
}

#[test]
fn names_the_call_that_fails_and_what_a_key_may_do_too_much() {
    let (url, _) = server(Box::new(|request| match request {
        _ if request.starts_with("PUT /pxc/c1/") => refusal(403, "AccessDenied"),
        _ if request.starts_with("DELETE") => plain(503, ""),
        _ if request.contains("?list-type=2 ") => sound(request),
        _ => taken(request),
    }));
    let world = world(&json!({"minio-a": s3(origin(&url), "a")}));
    std::fs::write(file(&world), "AWS_ACCESS_KEY_ID=sesame-key\nAWS_SECRET_ACCESS_KEY=sesame-secret\n").unwrap();
    let run = world.leeward(&["key", "--credentials", "../new.env"]);
    let said = "The key in ../new.env does not work on minio-a: PutObject is refused in pxc/c1 (AccessDenied) ";
    assert!(run.code == 1 && one_line(&run.stdout).starts_with(said), "{run:?}");
    assert!(one_line(&run.stdout).contains("DeleteObject no clear answer: 503"), "{run:?}");
    assert!(run.stdout.contains("the key can also list names outside these folders"), "{run:?}");
    assert!(!run.stdout.contains("Next:"), "{run:?}");
}

#[test]
fn an_older_minio_gets_the_policy_that_it_needs() {
    let is_wide = Arc::new(AtomicU16::new(0));
    let (url, _) = server(Box::new(move |request| match request {
        _ if request.starts_with(MAKE) => plain(200, "sealed"),
        _ if request.starts_with("POST /minio/admin/v3/update-service-account?accessKey=leeward") => {
            is_wide.store(1, SeqCst);
            plain(204, "")
        }
        // MinIO up to July 2025.
        _ if request.starts_with("HEAD /") && is_wide.load(SeqCst) == 0 => {
            (403, "x-minio-error-code: AccessDenied\r\n".to_owned(), String::new())
        }
        _ => taken(request),
    }));
    let world = world(&json!({"minio-a": s3("http://127.0.0.1:1", "a")}));
    let place = ["--to", "minio-b", "--endpoint", origin(&url), "--bucket", "dr"];
    let run = world.leeward_with(&[&["key", "--credentials", "../b.env"][..], &place].concat(), &ADMIN);
    assert!(run.code == 0 && run.stdout.starts_with("Made a key"), "{run:?}");
}

#[test]
fn a_new_storage_gets_its_bucket() {
    let has_bucket = Arc::new(AtomicU16::new(0));
    let (url, _) = server(Box::new(move |request| match request {
        _ if request.starts_with("PUT /dr/ ") => {
            has_bucket.store(1, SeqCst);
            plain(200, "")
        }
        _ if request.starts_with(MAKE) => plain(200, "sealed"),
        _ if request.contains(" /dr/") && has_bucket.load(SeqCst) == 0 => refusal(404, "NoSuchBucket"),
        _ => taken(request),
    }));
    let world = world(&json!({"minio-a": s3("http://127.0.0.1:1", "a")}));
    let place = ["--to", "minio-b", "--endpoint", origin(&url), "--bucket", "dr", "--prefix", "pxc"];
    let run = world.leeward_with(&[&["key", "--credentials", "../b.env"][..], &place].concat(), &ADMIN);
    assert!(
        run.code == 0
            && run.stdout.starts_with("Made a key and wrote it to ../b.env. It works on minio-b, in 1 folder\n"),
        "{run:?}"
    );
}

#[test]
fn the_next_command_notes_the_end_of_the_key() {
    let (world, _) = minio(Vec::new());
    let run = made(&world, &["--expires", "30"]);
    assert!(run.stdout.ends_with(" --action rotate --key-expires 2026-12-22\n"), "{run:?}");
    assert!(run.stdout.contains("pxc-a/minio-a-credentials (not in Git)"), "{run:?}");
    // Other programs would take the quotes for a part of the key.
    let text = format!("AWS_ACCESS_KEY_ID='{}'\nAWS_SECRET_ACCESS_KEY='x'\n", value(&world, "AWS_ACCESS_KEY_ID"));
    std::fs::write(file(&world), text).unwrap();
    let run = made(&world, &[]);
    assert!(!run.stdout.contains("kubectl") && run.stderr.contains("without quotes"), "{run:?}");
}

#[test]
fn only_clusters_that_collect_binlogs_have_something_to_restart() {
    let (world, _) = minio(Vec::new());
    let off = "resources:\n";
    let patch = "      - op: replace\n        path: /spec/backup/pitr/enabled\n        value: false\nresources:\n";
    world.replace("clusters/prod-b/pxc/kustomization.yaml", off, patch);
    world.commit("no binlogs");
    let run = made(&world, &[]);
    assert!(run.stdout.ends_with(" --action rotate --cluster pxc-a/cluster1\n"), "{run:?}");
    let alone = made(&world, &["--cluster", "pxc-b/cluster1"]);
    assert!(alone.code == 0 && !alone.stdout.contains("Next: "), "{alone:?}");
}

#[test]
fn commands_store_nothing_once_the_key_file_is_gone() {
    let (world, _) = minio(Vec::new());
    let report: Value = serde_json::from_str(&made(&world, &["--format", "json"]).stdout).unwrap();
    let command = report["deliveries"][0]["commands"][0].as_str().unwrap();
    let script = format!("kubectl() {{ cat >/dev/null; echo called; }}; {command}");
    let calls_kubectl = || !world.command("sh").args(["-c", &script]).output().unwrap().stdout.is_empty();
    assert!(calls_kubectl());

    std::fs::remove_file(file(&world)).unwrap();

    assert!(!calls_kubectl());
}
