//! `backups` lists the Backups that still depend on a storage, and `--copy-to` prints a script that
//! copies them. These tests run the script with stubs for kubectl and rclone. `tests/real` uses the
//! real programs.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, USAGE};
use crate::support::http::Response;
use crate::support::kube_api::FakeKubeApi;
use crate::support::object_store::ObjectStore;
use crate::support::repo::{Run, TestRepo, env_var};
use crate::support::s3::FakeS3;
use crate::support::script::write_script;
use crate::support::stored_backup::BackupFiles;
use crate::support::stored_sites::StoredSites;

/// A stub for kubectl and rclone. It appends its arguments to the file `$CALLS`, and prints the
/// checksum of one file in the folder `$OBJECTS`, a Secret value, or the UID `$UID_SEEN`.
///
/// Only the source has an `.md5` manifest, so no backup appears to be copied already.
const STUB_PROGRAM: &str = r#"echo "$(basename "$0") $*" >>"$CALLS"
case "$*" in
    "cat FROM"*) echo "d41d8cd98f00b204e9800998ecf8427e  part" ;;
    md5sum*) echo "d41d8cd98f00b204e9800998ecf8427e  $OBJECTS/part" ;;
    rcat*) cat >/dev/null ;;
    *" secret "*) echo sesame ;;
    *" perconaxtradbclusters."*uid*) echo u-c1 ;;
    *uid*) echo "${UID_SEEN-u-d1}" ;;
esac
"#;

/// Returns a Backup that succeeded on the storage `old` on this day of November. Without a schedule
/// it is on-demand.
fn backup(name: &str, day: u8, schedule: Option<&str>) -> Value {
    let labels = schedule.map_or(
        json!({}),
        |name| json!({"percona.com/backup-ancestor": format!("1a2b3-{name}")}),
    );
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "namespace": "pxc",
            "name": name,
            "uid": format!("u-{name}"),
            "labels": labels,
            "creationTimestamp": format!("2026-11-{day}T03:00:00Z"),
            "finalizers": ["percona.com/delete-backup"],
        },
        "spec": {"pxcCluster": "c1", "storageName": "old"},
        "status": {
            "state": "Succeeded",
            "destination": format!("s3://pxc-a/c1/{name}-full"),
            "s3": {
                "bucket": "pxc-a/c1",
                "endpointUrl": "http://127.0.0.1:9",
                "credentialsSecret": "old-keys",
            },
        },
    })
}

/// Returns a cluster whose schedule has moved from the storage `old` to `new`.
fn cluster() -> Value {
    let s3 = |bucket: &str, port: u8| {
        json!({
            "type": "s3",
            "s3": {
                "bucket": bucket,
                "region": "us-east-1",
                "endpointUrl": format!("http://127.0.0.1:{port}"),
                "credentialsSecret": "keys",
            },
        })
    };

    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"namespace": "pxc", "name": "c1", "uid": "u-c1", "generation": 1},
        "spec": {
            "crVersion": "1.19.0",
            "backup": {
                "storages": {
                    "old": s3("pxc-a/c1", 9),
                    "new": s3("pxc-b/c1", 8),
                    "volumes": {"type": "filesystem"},
                },
                "schedule": [{
                    "name": "daily",
                    "schedule": "0 3 * * *",
                    "storageName": "new",
                    "retention": {"type": "count", "count": 2, "deleteFromStorage": true},
                }],
            },
        },
    })
}

/// Runs `backups` against an API server with the cluster and these objects.
fn run_backups(repo: &TestRepo, objects: &[Value], flags: &[&str]) -> (Run, FakeKubeApi) {
    let api = FakeKubeApi::start([&[cluster()], objects].concat());
    std::fs::write(repo.temp_dir().join("kubeconfig"), api.kubeconfig()).unwrap();
    let default_cluster = if flags.contains(&"--cluster") {
        &[][..]
    } else {
        &["--cluster", "pxc/c1"]
    };
    let args = [
        &["backups", "--kubeconfig", "../kubeconfig"],
        default_cluster,
        flags,
    ]
    .concat();

    let run = repo.leeward(&args);
    (run, api)
}

/// Runs a copy script in a new folder, which then has the file `calls`.
fn run_with_stubs(repo: &TestRepo, script: &str, variables: &[(&str, &str)]) -> (Run, TempDir) {
    let folder = TempDir::new().unwrap();
    let file = |name: &str| folder.path().join(name);
    for name in ["kubectl", "rclone"] {
        write_script(&file(name), STUB_PROGRAM);
    }
    std::fs::write(file("copy.sh"), script).unwrap();

    let search_path = env_var("PATH").unwrap();
    let path = format!("{}:{}", folder.path().display(), search_path.display());
    let mut sh = repo.command("sh");
    sh.arg("copy.sh")
        .current_dir(folder.path())
        .env("PATH", path)
        .env("CALLS", file("calls"))
        .envs(variables.iter().copied());
    (Run::from_command(&mut sh), folder)
}

fn old_keys() -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": "pxc", "name": "old-keys"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
    })
}

/// Returns two backups of a schedule, an older one on demand, and one that failed.
fn sample_backups() -> Vec<Value> {
    let mut failed = backup("d2", 21, Some("daily"));
    failed["status"] = json!({"state": "Failed"});
    vec![
        backup("d1", 20, Some("daily")),
        failed,
        backup("d3", 22, Some("daily")),
        backup("mine", 10, None),
    ]
}

#[test]
fn the_report_starts_with_the_backups_that_need_an_unused_storage() {
    let repo = TestRepo::gitops();
    let (run, api) = run_backups(&repo, &sample_backups(), &["--cluster", "pxc/c1"]);
    let expected = "\
Storage `old` is no longer written to. 4 backups need it: 2 stay until you delete them, 2 expire,
  the last about 2026-11-24
BACKUP  STORAGE  STATE      AGE       SIZE  STAYS UNTIL
mine    old      Succeeded  12 d 7 h  -     you delete it: on-demand
d1      old      Succeeded  2 d 7 h   -     about 2026-11-23, by retention of daily
d2      old      Failed     1 d 7 h   -     you delete it: failed
d3      old      Succeeded  7 h       -     about 2026-11-24, by retention of daily
  keep      delete nothing yet: the cluster has no newer successful backup on another storage, so
            take one first. `--delete-script` lists what stays and why
Next: leeward backups --cluster pxc/c1 --storage old --copy-to new --kubeconfig ../kubeconfig
";

    assert_eq!(
        (run.code, run.stdout.as_str(), run.stderr.as_str()),
        (0, expected, "")
    );
    assert_eq!(api.writes(), Vec::<String>::new());
    assert!(!api.received("/secrets/"));
}

#[test]
fn sizes_come_from_the_storage_or_are_not_known() {
    let repo = TestRepo::gitops();
    let bucket_listing = |key: &str| {
        format!(
            "<ListBucketResult><Contents><Key>c1/{key}</Key><Size>2048</Size></Contents></ListBucketResult>"
        )
    };
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"namespace": "pxc", "name": "old-keys"},
        "data": {"AWS_ACCESS_KEY_ID": "c2VzYW1l", "AWS_SECRET_ACCESS_KEY": "c2VzYW1l"},
    });

    for (http_status, exit_code, bytes) in [(200, 0, json!(2048)), (403, EXTERNAL, Value::Null)] {
        let storage = FakeS3::always(Response::new(http_status, bucket_listing("d1-full/part")));
        let mut backup = backup("d1", 20, None);
        backup["status"]["s3"]["endpointUrl"] = storage.endpoint().into();
        let (run, _) = run_backups(
            &repo,
            &[backup, secret.clone()],
            &["--read-secrets", "--format", "json"],
        );
        let report = run.json();

        assert_eq!(run.code, exit_code, "{run:?}");
        assert_eq!(report["backups"][0]["bytes"], bytes, "{run:?}");
        assert_eq!(
            report["trouble"].as_array().unwrap().is_empty(),
            exit_code == 0,
            "{report}"
        );
        assert_eq!(report["storages"][0]["secrets"], json!(["old-keys"]));
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
    }
}

#[test]
fn the_script_copies_the_md5_file_last_and_resists_shell_injection() {
    let repo = TestRepo::gitops();
    let mut hostile_destination = backup("d9", 21, None);
    hostile_destination["status"]["destination"] = json!("s3://pxc-a/$(touch pwned)/*");
    let mut hostile_secret_name = backup("d8", 21, None);
    hostile_secret_name["status"]["s3"]["credentialsSecret"] = json!("--all; touch pwned");
    let store = ObjectStore::start();
    store.put("pxc-a", BackupFiles::new(100).objects("c1/d1-full"));
    let mut objects = sample_backups();
    objects[0]["status"]["s3"]["endpointUrl"] = store.endpoint().into();
    objects.extend([hostile_destination, hostile_secret_name, old_keys()]);
    let (run, _) = run_backups(&repo, &objects, &["--copy-to", "new"]);

    assert_eq!(run.code, 0, "{run:?}");

    for text in [
        "`d2` is Failed",
        "`d9`: prefix `$(touch pwned)`",
        "`d8`: Secret `--all; touch pwned`",
    ] {
        assert!(
            run.stderr.contains(&format!("not copied: Backup {text}")),
            "{run:?}"
        );
    }

    // In the second case, kubectl prints a deletion timestamp after the UID, so the copy must stay
    // incomplete.
    for (uid, is_complete) in [("u-d1", true), ("u-d12026-11-22T10:00:00Z", false)] {
        let variables = [("OBJECTS", "d1-full"), ("UID_SEEN", uid)];
        let (output, folder) = run_with_stubs(&repo, &run.stdout, &variables);
        let file = |name: &str| folder.path().join(name);
        let calls = std::fs::read_to_string(file("calls")).unwrap();

        assert!(
            !file("pwned").exists() && !format!("{output:?}{calls}").contains("sesame"),
            "{output:?}"
        );

        // The stub has the files and the UID of `d1` only, so the other copies fail.
        assert_eq!(output.code, FOUND, "{output:?}");

        let position_of_copy = |filter: &str| {
            let is_copy = |line: &str| line.starts_with("rclone copy ") && line.contains(filter);
            calls.lines().position(is_copy)
        };
        let md5_copy =
            position_of_copy("TO:pxc-b/c1/copies/pxc/c1/u-c1/old/ --include /d1-full.md5");
        assert_eq!(md5_copy.is_some(), is_complete, "{calls}");
        assert_eq!(
            file("restores/pxc/c1/u-c1/d1.yaml").exists(),
            is_complete,
            "{calls}"
        );
        if is_complete {
            // The `.md5` file marks a backup as complete, so it must follow the data.
            let data_copy = position_of_copy("+ /d1-full.*");
            assert!(data_copy.is_some() && md5_copy > data_copy, "{calls}");
        }
        assert!(!file("restores/pxc/c1/u-c1/d3.yaml").exists(), "{calls}");
    }
}

#[test]
fn a_copy_of_a_backup_that_was_not_verified_gets_no_restore() {
    let repo = TestRepo::gitops();
    let (printed, _) = run_backups(&repo, &[backup("d1", 20, None)], &["--copy-to", "new"]);

    let (run, folder) = run_with_stubs(&repo, &printed.stdout, &[("OBJECTS", "d1-full")]);

    assert!(
        run.code == FOUND && run.stderr.contains("1 not verified"),
        "{run:?}"
    );
    assert!(!folder.path().join("restores/pxc/c1/u-c1/d1.yaml").exists());

    // Earlier releases wrote a manifest without a verification.
    let leave_manifest =
        "mkdir -p restores/pxc/c1/u-c1; echo 'kind: x' >restores/pxc/c1/u-c1/d1.yaml";
    let script = format!("{leave_manifest}\n{}", printed.stdout);
    let (run, _) = run_with_stubs(&repo, &script, &[("OBJECTS", "d1-full")]);

    assert!(
        run.code == FOUND && run.stderr.contains("do not rely on"),
        "{run:?}"
    );
}

#[test]
fn the_script_refuses_a_variable_that_could_leave_objects_out() {
    let repo = TestRepo::gitops();
    let (printed, _) = run_backups(&repo, &[backup("d1", 20, None)], &["--copy-to", "new"]);

    for (variable, is_refused) in [("RCLONE_MAX_SIZE", true), ("RCLONE_BWLIMIT", false)] {
        let (run, folder) = run_with_stubs(&repo, &printed.stdout, &[(variable, "1M")]);

        assert_eq!(
            run.stderr.contains(&format!("unset {variable}")),
            is_refused,
            "{run:?}"
        );
        assert_eq!(folder.path().join("calls").exists(), !is_refused);
    }
}

#[test]
fn an_unusable_source_or_target_is_refused_with_a_hint() {
    let repo = TestRepo::gitops();
    for (flags, code, message, hint) in [
        (
            &["--storage", "olt"][..],
            REFUSED,
            "neither the cluster nor a Backup has storage `olt`",
            "--storage old",
        ),
        (
            &["--copy-to", "newer"],
            REFUSED,
            "neither the cluster nor leeward.yaml has a storage `newer`",
            "--copy-to new",
        ),
        (
            &["--copy-to", "volumes"],
            REFUSED,
            "`volumes` is not on S3",
            "--copy-to NAME",
        ),
        (
            &["--copy-to", "nas"],
            REFUSED,
            "`nas` is not on S3",
            "--copy-to NAME",
        ),
        (
            &["--copy-to", "old", "--storage", "old"],
            REFUSED,
            "there is nothing to copy to `old`",
            "--storage NAME",
        ),
        (
            &["--cluster", "pxc/c2"],
            REFUSED,
            "there is no PerconaXtraDBCluster `pxc/c2`",
            "--cluster NAMESPACE/NAME",
        ),
    ] {
        let (run, _) = run_backups(&repo, &sample_backups(), flags);
        assert_eq!(run.code, code, "{run:?}");
        assert!(
            run.stderr.contains(message) && run.stderr.contains(&format!("hint: {hint}\n")),
            "{run:?}"
        );
    }

    let without_context = repo.leeward(&["backups", "--copy-to", "new"]);
    assert_eq!(without_context.code, USAGE, "{without_context:?}");
    assert!(
        without_context
            .stderr
            .contains("`--copy-to` needs `--context`"),
        "{without_context:?}"
    );
}

#[test]
fn copies_go_to_a_target_of_leeward_yaml_too() {
    let repo = TestRepo::gitops();
    let (run, _) = run_backups(&repo, &sample_backups(), &["--copy-to", "minio-b"]);
    assert_eq!(run.code, 0, "{run:?}");
    for part in [
        "_TO_ENDPOINT=https://minio.b.example:9000",
        "\nexport_keys TO minio-b-credentials\n",
        "\"$TO\"pxc-dr/copies/pxc/c1/u-c1/old",
    ] {
        assert!(run.stdout.contains(part), "{part}: {}", run.stdout);
    }
}

#[test]
fn binlogs_that_are_not_copied_are_named() {
    let repo = TestRepo::gitops();
    let mut cluster = cluster();
    let backup_spec = &mut cluster["spec"]["backup"];
    for name in ["earlier", "logs"] {
        let mut storage = backup_spec["storages"]["old"].clone();
        storage["s3"]["bucket"] = format!("pxc-a/{name}").into();
        backup_spec["storages"][name] = storage;
    }

    // The collector ignores the prefix, so it writes to the folder of `old`.
    backup_spec["storages"]["logs"]["s3"]["bucket"] = "pxc-a/c1".into();
    backup_spec["storages"]["logs"]["s3"]["prefix"] = "binlogs".into();
    backup_spec["pitr"] = json!({"enabled": true, "storageName": "logs"});
    let api = FakeKubeApi::start(vec![cluster, backup("d1", 20, None)]);
    std::fs::write(repo.temp_dir().join("kubeconfig"), api.kubeconfig()).unwrap();

    let line = "backups --kubeconfig ../kubeconfig --cluster pxc/c1 --storage old --copy-to new";
    let run = repo.leeward(&line.split(' ').collect::<Vec<_>>());

    assert_eq!(run.code, 0, "{run:?}");
    assert!(!run.stdout.contains("\ncopy_binlogs\n"), "{run:?}");
    for note in [
        "binlogs on `old`: they are still collected there",
        "binlogs on `earlier`: `--storage` does not name it",
        "any binlogs, so the copies restore only",
    ] {
        assert!(
            run.stderr.contains(&format!("not copied: {note}")),
            "{run:?}"
        );
    }
}

#[test]
fn a_copy_reads_no_secret_if_the_team_has_forbidden_that() {
    let stored = StoredSites::failed_over();
    let site = stored.site("eu");
    site.add_backup("daily", "03:00", 100);
    let count_secret_reads = || {
        site.api.server.clear_requests();
        stored
            .leeward(&[
                "backups",
                "--cluster=eu:shop/db",
                "--storage=new",
                "--copy-to=old",
            ])
            .success();
        let requests = site.api.server.requests();
        requests
            .iter()
            .filter(|request| request.path.contains("/secrets/"))
            .count()
    };
    assert_ne!(count_secret_reads(), 0);

    stored
        .sites
        .edit("leeward.yaml", "targets:", "readSecrets: false\ntargets:");

    assert_eq!(count_secret_reads(), 0);
}
