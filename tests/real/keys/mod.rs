//! Tests `leeward key` on a real MinIO: creating a key, checking it, and revoking the old one once
//! no Secret has it.
//!
//! A key is an S3 access key with its secret key. Every run also checks that leeward prints no
//! secret key. In the arguments of MinIO's client `mc`, `it` is the alias of the server.

mod environment;

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, REFUSED, SUCCESS};
use crate::support::git;
use crate::testbed::crashing_proxy::{CrashPlan, CrashingProxy};
use crate::testbed::s3_server::{ROOT_USER, S3Server};
use crate::testbed::{Testbed, pxc_objects};
use environment::{KeyEnv, NAMESPACE, OLD_ACCESS_KEY, OLD_SECRET_KEY};

const OLD_KEY: [&str; 2] = [OLD_ACCESS_KEY, OLD_SECRET_KEY];

/// Returns the files under `folder` that contain `text`.
fn files_containing(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut folders = vec![folder.to_owned()];
    let mut found = Vec::new();
    while let Some(next) = folders.pop() {
        for entry in std::fs::read_dir(&next).unwrap().flatten() {
            let path = entry.path();
            if path.is_dir() && !path.is_symlink() {
                folders.push(path);
            } else if std::fs::read(&path)
                .is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
            {
                found.push(path);
            }
        }
    }

    found
}

/// Asserts that a key can upload, read and delete a backup in its own folder, and cannot access
/// another folder.
fn assert_key_can_back_up(minio: &S3Server, access_key: &str, secret_key: &str) {
    let succeeds = |args: &str| {
        let mut client = minio.client(access_key, secret_key).unwrap();
        client
            .args(args.split(' '))
            .stdin(Stdio::null())
            .output()
            .unwrap()
            .status
            .success()
    };

    for object in ["db-full/ibdata1.00000000000000000000", "db-full.md5"] {
        assert!(
            succeeds(&format!("pipe it/pxc-a/c1/{object}"))
                && succeeds(&format!("cat it/pxc-a/c1/{object}"))
        );
    }

    assert!(!succeeds("pipe it/pxc-a/c2/x") && !succeeds("ls it/pxc-a/c2/"));
    assert!(
        succeeds("rm --recursive --force it/pxc-a/c1/")
            && minio.objects("pxc-a", "").unwrap().is_empty()
    );
}

/// Puts a key into the Secret that the cluster backs up with.
fn apply_secret(testbed: &Testbed, access_key: &str, secret_key: &str) {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys", "namespace": NAMESPACE},
        "stringData": {"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key},
    });
    testbed.kubernetes().apply(&secret.to_string()).unwrap();
}

pub(crate) fn replaces_a_key_and_revokes_it_once_no_secret_has_it(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    let env = KeyEnv::new(testbed, "keys");
    let minio = &env.minio;
    minio
        .create_user(OLD_ACCESS_KEY, OLD_SECRET_KEY, "readwrite")
        .unwrap();
    kubernetes.create_namespace(NAMESPACE).unwrap();
    apply_secret(testbed, OLD_ACCESS_KEY, OLD_SECRET_KEY);
    kubernetes
        .apply(&env.cluster_manifest().to_string())
        .unwrap();

    assert_diagnose_suggests_a_new_key(testbed, &env);
    create_and_check_new_key(testbed, &env);
    let new_access_key = env.created_keys().pop_first().unwrap();
    let new_secret_key = env.read_secret_key("../new.env").unwrap();

    // The old key cannot be revoked until the Secret has the new one.
    let (code, printed) = env.run_key_live(testbed, "../new.env", "--revoke");
    assert!(
        code == Some(REFUSED) && printed.contains("Secret `keyed/keys` still has the old key"),
        "{printed}"
    );
    apply_secret(testbed, &new_access_key, &new_secret_key);
    assert_key_can_back_up(minio, &new_access_key, &new_secret_key);
    revoke_old_key_twice(testbed, &env);

    let next_access_key = replace_created_key(testbed, &env, &new_access_key);
    replace_with_manual_key(testbed, &env, &next_access_key);
    assert_secret_is_only_in_its_file(testbed, &env, &new_secret_key);
}

/// Disables the old key for one run of `diagnose`, which must suggest `leeward key`.
fn assert_diagnose_suggests_a_new_key(testbed: &Testbed, env: &KeyEnv) {
    let minio = &env.minio;
    let kubeconfig = testbed.kubernetes().kubeconfig().display().to_string();

    minio
        .mc(&["admin", "user", "disable", "it", OLD_ACCESS_KEY])
        .unwrap();
    let diagnose = [
        "diagnose",
        "--cluster",
        "keyed/db",
        "--read-secrets",
        "--kubeconfig",
        &kubeconfig,
    ];

    let output = testbed
        .leeward(&env.folder)
        .args(diagnose)
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();

    assert!(
        printed.contains("AccessKeyUnknown") && printed.contains("`leeward key`"),
        "{output:?}"
    );

    minio
        .mc(&["admin", "user", "enable", "it", OLD_ACCESS_KEY])
        .unwrap();
}

/// Creates a key in `new.env`. A second run only checks that key.
fn create_and_check_new_key(testbed: &Testbed, env: &KeyEnv) {
    let (code, printed) = env.run_key_live(testbed, "../new.env", "--read-secrets");
    assert!(
        code == Some(0) && printed.contains("Made a key and wrote it to ../new.env"),
        "{printed}"
    );

    let (code, printed) = env.run_key(
        testbed.command(env!("CARGO_BIN_EXE_leeward")),
        "../new.env",
        &["--details"],
    );
    assert!(
        code == Some(0) && printed.contains("The key in ../new.env works"),
        "{printed}"
    );

    // `--details` lists each request that leeward tried with the key.
    let allowed_requests = printed
        .lines()
        .filter(|line| line.ends_with("  allowed"))
        .count();
    assert!(
        allowed_requests == 9
            && printed.contains("ListObjectsV2 elsewhere  refused, as it should be"),
        "{printed}"
    );
    assert_eq!(env.created_keys().len(), 1);
    assert_eq!(
        env.minio.objects("pxc-a", "").unwrap(),
        [],
        "the test removes what it writes"
    );
}

/// Revokes the old key. The second run finds nothing left to do.
fn revoke_old_key_twice(testbed: &Testbed, env: &KeyEnv) {
    let revoke = || env.run_key_live(testbed, "../new.env", "--revoke");
    let old_key_works = || {
        env.minio
            .client(OLD_ACCESS_KEY, OLD_SECRET_KEY)
            .unwrap()
            .args(["ls", "it/pxc-a"])
            .output()
            .unwrap()
            .status
            .success()
    };

    assert!(old_key_works(), "nothing was disabled yet");
    let (code, printed) = revoke();
    assert!(
        code == Some(0)
            && printed.contains("Disabled the old key: minio-a, the storage of 1 cluster"),
        "{printed}"
    );
    assert!(!old_key_works());

    let (code, printed) = revoke();
    assert!(
        code == Some(0)
            && printed.contains("The key that the current one replaced was disabled already"),
        "{printed}"
    );
}

/// Replaces a key that leeward created, and returns the access key of the replacement. The
/// replaced key is disabled and keeps its policy.
fn replace_created_key(testbed: &Testbed, env: &KeyEnv, replaced: &str) -> String {
    let (code, printed) = env.run_key_live(testbed, "../next.env", "--read-secrets");
    assert_eq!(code, Some(0), "{printed}");
    let next_access_key = env
        .created_keys()
        .into_iter()
        .find(|key| key != replaced)
        .unwrap();
    apply_secret(
        testbed,
        &next_access_key,
        &env.read_secret_key("../next.env").unwrap(),
    );

    let (code, printed) = env.run_key_live(testbed, "../next.env", "--revoke");
    assert!(
        code == Some(0) && printed.contains("Disabled the old key"),
        "{printed}"
    );

    let account = env
        .minio
        .mc(&["admin", "user", "svcacct", "info", "it", replaced, "--json"])
        .unwrap();
    assert!(
        account.contains("\"off\"") && account.contains("pxc-a/c1/*"),
        "{account}"
    );

    next_access_key
}

/// Switches to a key that a user created, then tries to revoke leeward's key, another user's key
/// and the root user's key.
fn replace_with_manual_key(testbed: &Testbed, env: &KeyEnv, created_key: &str) {
    let minio = &env.minio;
    minio
        .create_user("by-hand", "made-by-hand-1", "readwrite")
        .unwrap();
    apply_secret(testbed, "by-hand", "made-by-hand-1");
    let revoke_with_manual_key = |old: &str| {
        let text = format!(
            "AWS_ACCESS_KEY_ID=by-hand\nAWS_SECRET_ACCESS_KEY=made-by-hand-1\nOLD_ACCESS_KEY_ID={old}\n"
        );
        std::fs::write(env.sibling_path("by-hand.env"), text).unwrap();
        env.run_key_live(testbed, "../by-hand.env", "--revoke")
    };

    minio
        .create_user("older", "made-by-hand-2", "readwrite")
        .unwrap();
    for old in [created_key, "older"] {
        let (code, printed) = revoke_with_manual_key(old);
        assert!(
            code == Some(0) && printed.contains("Disabled the old key"),
            "{printed}"
        );
    }

    // The root user cannot be disabled.
    let (code, printed) = revoke_with_manual_key(ROOT_USER);
    assert!(
        code == Some(EXTERNAL)
            && printed.contains("the old key is that of the storage's root user"),
        "{printed}"
    );
}

/// Asserts that a secret key is in `new.env`, and not in a temporary file or a Git object.
fn assert_secret_is_only_in_its_file(testbed: &Testbed, env: &KeyEnv, secret: &str) {
    assert_eq!(
        files_containing(env.folder.parent().unwrap(), secret),
        [env.sibling_path("new.env")]
    );
    assert!(files_containing(&testbed.folder("tmp"), secret).is_empty());
    assert!(
        !git::run(&env.folder, &["cat-file", "--batch-all-objects", "--batch"]).contains(secret)
    );
}

fn add_key_to_old_user(minio: &S3Server, [access_key, secret_key]: [&str; 2]) {
    minio
        .mc(&[
            "admin",
            "user",
            "svcacct",
            "add",
            "it",
            OLD_ACCESS_KEY,
            "--access-key",
            access_key,
            "--secret-key",
            secret_key,
        ])
        .unwrap();
}

/// Returns a Backup of a deleted cluster. Restoring it still needs the Secret.
fn orphaned_backup(namespace: &str, minio: &S3Server) -> Value {
    let s3 = json!({
        "bucket": "earlier/2025",
        "endpointUrl": minio.endpoint(),
        "credentialsSecret": "keys",
        "region": "us-east-1",
    });
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "earlier", "namespace": namespace},
        "spec": {"pxcCluster": "gone", "storageName": "minio-a"},
        "status": {"state": "Succeeded", "destination": "s3://earlier/2025/db-full", "s3": s3},
    })
}

/// Moves the cluster to `namespace`, adds two targets to Git, and creates the cluster and an
/// [`orphaned_backup`] on the API server.
fn deploy_with_orphaned_backup(testbed: &Testbed, env: &KeyEnv, namespace: &str) {
    let kubernetes = testbed.kubernetes();
    let minio = &env.minio;
    let manifest = env
        .cluster_manifest()
        .to_string()
        .replace(NAMESPACE, namespace);
    let target = |bucket| {
        json!({
            "type": "s3",
            "endpoint": minio.endpoint(),
            "bucket": bucket,
            "credentialsSecret": "keys",
        })
    };
    let config = json!({
        "version": 1,
        "targets": {"dr": target("pxc-a"), "unused": target("never-created")},
    });
    std::fs::write(env.folder.join("cluster.yaml"), &manifest).unwrap();
    std::fs::write(env.folder.join("leeward.yaml"), config.to_string()).unwrap();
    env.commit_all();

    kubernetes.create_namespace(namespace).unwrap();
    kubernetes.apply(&manifest).unwrap();
    pxc_objects::create_backup(kubernetes, &orphaned_backup(namespace, minio));
}

pub(crate) fn revoking_spares_earlier_backups_copies_and_other_keys_of_the_user(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    let namespace = "spared";
    let env = KeyEnv::new(testbed, "keys-spared");
    let minio = &env.minio;
    let succeeds = |[access_key, secret_key]: [&str; 2], args: &[&str]| {
        minio
            .client(access_key, secret_key)
            .unwrap()
            .args(args)
            .stdin(Stdio::null())
            .output()
            .unwrap()
            .status
            .success()
    };

    // A second key of the old key's user. It stops working when that user is disabled.
    let child_access_key = "child";
    let child_key = [child_access_key, "child-on-loopback"];
    // Objects outside the cluster's folders: one of a deleted cluster, and one from `--copy-to`.
    let earlier_backup = "it/earlier/2025/db-full.md5";
    let copied_backup = "it/pxc-a/copies/spared/db/eu/old/db-full.md5";
    minio.create_bucket("earlier").unwrap();
    minio
        .create_user(OLD_ACCESS_KEY, OLD_SECRET_KEY, "readwrite")
        .unwrap();
    add_key_to_old_user(minio, child_key);

    assert!(
        succeeds(OLD_KEY, &["pipe", earlier_backup]) && succeeds(OLD_KEY, &["pipe", copied_backup])
    );

    deploy_with_orphaned_backup(testbed, &env, namespace);

    let expect_run = |flag: &str, code: i32, message: &str| {
        let (actual, output) = env.run_key_live(testbed, "../new.env", flag);
        assert!(actual == Some(code) && output.contains(message), "{output}");
    };

    // Without the cluster, leeward knows only the folders in Git.
    let (code, output) = env.run_key(testbed.leeward(&env.folder), "../new.env", &[]);
    assert!(
        code == Some(0) && output.contains("the key may miss earlier folders"),
        "{output}"
    );
    let access_key = env.created_keys().pop_first().unwrap();
    let secret_key = env.read_secret_key("../new.env").unwrap();
    let new_key = [access_key.as_str(), secret_key.as_str()];
    assert!(
        succeeds(new_key, &["cat", copied_backup]) && !succeeds(new_key, &["cat", earlier_backup])
    );

    // Switch to the new key. That run could not read the old key from the Secret, so name it.
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": namespace},
        "stringData": {"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key},
    });
    kubernetes.apply(&secret.to_string()).unwrap();
    let mut file = std::fs::OpenOptions::new()
        .append(true)
        .open(env.sibling_path("new.env"))
        .unwrap();
    writeln!(file, "OLD_ACCESS_KEY_ID={OLD_ACCESS_KEY}").unwrap();

    // Revoking is refused until the new key can read the earlier backup. Its cluster is gone, so
    // nothing shows that its folder is public.
    expect_run("--revoke", REFUSED, "is not known to work in `***`");
    expect_run("--read-secrets", SUCCESS, "added `***` to the policy");
    assert!(
        succeeds(new_key, &["cat", earlier_backup]) && succeeds(new_key, &["cat", copied_backup])
    );
    assert!(!succeeds(new_key, &["pipe", "it/earlier/other/object"]));

    // It is also refused while the old key's user has another active key.
    expect_run(
        "--revoke",
        REFUSED,
        "1 of its access keys would stop with it",
    );
    assert!(
        succeeds(child_key, &["cat", earlier_backup])
            && succeeds(OLD_KEY, &["cat", earlier_backup])
    );

    minio
        .mc(&[
            "admin",
            "user",
            "svcacct",
            "disable",
            "it",
            child_access_key,
        ])
        .unwrap();
    expect_run("--revoke", SUCCESS, "the whole user is disabled");
    assert!(
        !succeeds(OLD_KEY, &["cat", earlier_backup]) && succeeds(new_key, &["rm", earlier_backup])
    );
}

pub(crate) fn a_key_creates_no_key_and_stays_deleted(testbed: &Testbed) {
    let env = KeyEnv::new(testbed, "keys-confined");
    let run_key = || {
        env.run_key(
            testbed.command(env!("CARGO_BIN_EXE_leeward")),
            "../new.env",
            &[],
        )
    };
    let svcacct = |args: &[&str]| {
        let command = [&["admin", "user", "svcacct"], args].concat();
        env.minio.mc(&command).unwrap()
    };

    let (code, printed) = run_key();
    assert!(
        code == Some(SUCCESS) && printed.contains("root user"),
        "{printed}"
    );
    let access_key = env.created_keys().pop_first().unwrap();
    let secret_key = env.read_secret_key("../new.env").unwrap();
    let run_as_key = |args: &[&str]| {
        let mut client = env.minio.client(&access_key, &secret_key).unwrap();
        client.args(args).output().unwrap()
    };
    let create_key = || run_as_key(&["admin", "user", "svcacct", "add", "it", ROOT_USER]);
    let assert_confined = || {
        let output = create_key();
        assert!(
            String::from_utf8_lossy(&output.stderr).contains("Access Denied"),
            "{output:?}"
        );
    };
    assert_confined();

    // This MinIO has the fix for CVE-2025-62506, so an `Allow` statement simulates an older release.
    let info: Value =
        serde_json::from_str(&svcacct(&["info", "--json", "it", &access_key])).unwrap();
    let policy = info["policy"].to_string();
    assert!(policy.contains("Deny"), "{policy}");
    let file = env.sibling_path("policy.json");
    std::fs::write(&file, policy.replace("Deny", "Allow")).unwrap();
    svcacct(&[
        "edit",
        "it",
        &access_key,
        "--policy",
        file.to_str().unwrap(),
    ]);
    assert!(create_key().status.success());

    for is_changed in [true, false] {
        let (code, printed) = run_key();
        assert_eq!(
            (code, printed.contains("now forbids")),
            (Some(SUCCESS), is_changed),
            "{printed}"
        );
        assert_confined();
    }
    assert_key_can_back_up(&env.minio, &access_key, &secret_key);

    svcacct(&["rm", "it", &access_key]);
    let (code, printed) = run_key();
    assert_eq!(code, Some(REFUSED), "{printed}");
    assert!(!run_as_key(&["ls", "it/pxc-a/c1/"]).status.success());
}

pub(crate) fn a_rerun_after_a_server_crash_creates_no_second_key(testbed: &Testbed) {
    let env = KeyEnv::new(testbed, "keys-dying");
    let proxy = CrashingProxy::start(env.minio.port());
    let endpoint = format!("http://127.0.0.1:{}", proxy.port);
    let leeward = || testbed.command(env!("CARGO_BIN_EXE_leeward"));
    let mut file_count = 0;
    let mut crashed_output = String::new();

    // Crash the server one connection later each time, until leeward finishes before the crash.
    for delivers_last_request in [false, true] {
        for connections in 1.. {
            *proxy.plan.lock().unwrap() = CrashPlan {
                connections_left: connections,
                delivers_last_request,
            };
            let file = format!("../{delivers_last_request}-{connections}.env");
            let (code, printed) = env.run_key(
                leeward(),
                &file,
                &["--local-endpoint", &endpoint, "--timeout", "5"],
            );
            crashed_output += &printed;

            let (rerun_code, printed) = env.run_key(leeward(), &file, &[]);
            assert_eq!(rerun_code, Some(0), "{file}: {printed}");
            file_count += 1;
            assert_eq!(
                env.created_keys().len(),
                file_count,
                "{file}: one key for each file"
            );

            if code == Some(0) {
                break;
            }
        }
    }

    assert!(
        file_count > 8,
        "too few crash points were tried: {file_count}"
    );

    // leeward must have reported each probe object that it left behind.
    for (key, _) in env.minio.objects("pxc-a", "").unwrap() {
        assert!(
            crashed_output.contains(&format!("pxc-a/{key}")),
            "{key}: {crashed_output}"
        );
    }
}
