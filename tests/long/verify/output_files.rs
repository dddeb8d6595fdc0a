//! The files that `verify` writes on request: `--verdict-out` and `--restore-manifest`.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::merged_incident::{IncidentFixture, TEST_BACKUP_PATH};

#[test]
fn the_verdict_file_equals_the_json_report() {
    let fixture = IncidentFixture::applied();
    let run = fixture.verify(&[
        "--wait-timeout",
        "0",
        "--verdict-out",
        "../verdict.json",
        "--format",
        "json",
    ]);

    let file = std::fs::read_to_string(fixture.repo.temp_dir().join("verdict.json")).unwrap();
    assert_eq!(
        file.replace(&format!("127.0.0.1:{}", fixture.api.port), "SERVER"),
        run.stdout
    );

    let saved: Value = serde_json::from_str(&file).unwrap();
    let expected = json!({"root": "clusters/prod-a/pxc", "namespace": "pxc-a", "name": "cluster1"});
    assert_eq!(saved["version"], 1);
    assert_eq!(saved["kind"], "Verdict");
    assert_eq!(saved["verdict"], "cannot-tell");
    assert_eq!(saved["incident"], "minio-a-1122");
    assert_eq!(saved["stage"], "protect");
    assert_eq!(saved["cluster"], expected);
}

#[test]
fn an_unusable_output_file_is_refused_before_any_request() {
    let fixture = IncidentFixture::applied();
    let folder = fixture.repo.temp_dir();
    let assert_refused = |flag: &str, file: &str, cause: &str| {
        let content = if flag == "--verdict-out" {
            "verdict"
        } else {
            "restores"
        };
        let run = fixture.verify(&["--test-backup", flag, file]);
        let expected = format!(
            "error: failed to write {content} `{file}`\ncaused by: {cause}\nhint: {flag} FILE\n"
        );
        assert_eq!((run.code, run.error_text()), (REFUSED, expected.as_str()));
    };

    std::fs::write(folder.join("keep.yaml"), "mine: true\n").unwrap();
    std::fs::write(folder.join("other.json"), "{\"kind\": \"Plan\"}").unwrap();
    std::os::unix::fs::symlink("keep.yaml", folder.join("link.yaml")).unwrap();
    for flag in ["--verdict-out", "--restore-manifest"] {
        assert_refused(flag, "../no/such/file", "no such folder");
        assert_refused(
            flag,
            "../keep.yaml",
            "it exists, and no earlier run wrote it",
        );
        assert_refused(
            flag,
            "../other.json",
            "it exists, and no earlier run wrote it",
        );
        assert_refused(flag, "../link.yaml", "it is a link");
        assert_refused(flag, "..", "it is a folder");
    }

    let both = fixture.verify(&["--verdict-out", "../one", "--restore-manifest", "../one"]);
    let expected = "error: failed to write restores `../one`\ncaused by: the verdict is written there too\nhint: --restore-manifest FILE\n";
    assert_eq!((both.code, both.error_text()), (REFUSED, expected));
    assert!(!fixture.api.received("GET"));
    assert_eq!(
        std::fs::read_to_string(folder.join("keep.yaml")).unwrap(),
        "mine: true\n"
    );
    assert!(!folder.join("one").exists());

    // No temporary file is left behind.
    let file_names = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    assert!(
        file_names
            .into_iter()
            .all(|name| !name.to_string_lossy().starts_with(".leeward-"))
    );
}

#[test]
fn a_rerun_replaces_the_files_of_an_earlier_run() {
    let fixture = IncidentFixture::applied();
    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({
            "state": "Succeeded",
            "completed": "2026-11-22T10:04:12Z",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-x-full",
        });
    });

    // An empty file, such as one from `mktemp`, may be replaced too.
    std::fs::write(fixture.repo.temp_dir().join("verdict.json"), "").unwrap();
    let files = [
        "--verdict-out",
        "../verdict.json",
        "--restore-manifest",
        "../restores.yaml",
    ];
    let read = |name: &str| std::fs::read_to_string(fixture.repo.temp_dir().join(name)).unwrap();
    let mut previous_verdict = String::new();

    for now in ["2026-11-22T10:10:00Z", "2026-11-22T10:20:00Z"] {
        let run = fixture.verify_at(now, &[&["--wait-timeout", "0"], &files[..]].concat());
        let note = "note: a restore of `leeward-minio-a-1122-1` is in `../restores.yaml`; it is not applied\n";
        assert_ne!(run.code, REFUSED, "{run:?}");
        assert!(run.stderr.ends_with(note), "{run:?}");

        let verdict = read("verdict.json");
        assert_ne!(verdict, previous_verdict);
        assert!(read("restores.yaml").starts_with("# Restores of cluster1"));

        previous_verdict = verdict;
    }
}

#[test]
fn restores_from_both_storages_are_written_but_not_applied() {
    let fixture = IncidentFixture::applied();
    let backup = |name: &str, storage: &str, completed: &str, extra_status: Value| {
        let mut status =
            json!({"state": "Succeeded", "completed": completed, "destination": "s3://x/y"});
        for (field, value) in extra_status.as_object().unwrap() {
            status[field.as_str()] = value.clone();
        }

        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterBackup",
            "metadata": {"name": name, "namespace": "pxc-a", "creationTimestamp": completed},
            "spec": {"pxcCluster": "cluster1", "storageName": storage},
            "status": status,
        })
    };

    fixture.api.put(backup(
        "cron-older",
        "minio-a",
        "2026-11-20T00:07:00Z",
        json!({}),
    ));
    fixture.api.put(backup(
        "cron-old",
        "minio-a",
        "2026-11-21T00:07:00Z",
        json!({"latestRestorableTime": "2026-11-22T03:00:00Z"}),
    ));

    fixture.verify(&["--test-backup", "--wait-timeout", "0"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({
            "state": "Succeeded",
            "completed": "2026-11-22T10:04:12Z",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-x-full",
        });
    });

    let run = fixture.verify(&[
        "--wait-timeout",
        "0",
        "--restore-manifest",
        "../restores.yaml",
    ]);
    let note = "note: a restore of `leeward-minio-a-1122-1` and of `cron-old` is in `../restores.yaml`; it is not applied\n";
    assert_eq!(run.stderr, note);

    let file = std::fs::read_to_string(fixture.repo.temp_dir().join("restores.yaml")).unwrap();
    let expected = "# Restores of cluster1, made by `leeward verify`. Nothing applies this file: read it first.
# Apply only one restore. A second one is commented out.
# A GitOps controller can restart the database during a restore. Apply the Restore with kubectl, not
# through Git. Run `before` first, and `after` once it has succeeded, in the cluster's context.
# With a Flux Kustomization:
#   before: kubectl annotate pxc cluster1 -n pxc-a --overwrite kustomize.toolkit.fluxcd.io/reconcile=disabled --context here
#   after:  kubectl annotate pxc cluster1 -n pxc-a kustomize.toolkit.fluxcd.io/reconcile- --context here
---
# The best backup: on minio-b-daily, finished at 2026-11-22T10:04:12Z
# Data: not checked: no key of the storage was given
# Binlogs: no point-in-time recovery, because the binlogs on `minio-a-binlogs` were not checked: no key of the storage was given
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBClusterRestore
metadata:
  name: \"restore-new-minio-a-11-aca3e\"
  namespace: \"pxc-a\"
spec:
  pxcCluster: \"cluster1\"
  backupName: \"leeward-minio-a-1122-1\"
# ---
# # The best backup on another server: on minio-a, finished at 2026-11-21T00:07:00Z
# # Data: not checked: no key of the storage was given
# # Binlogs: no point-in-time recovery, because the binlogs on `minio-a-binlogs` were not checked: no key of the storage was given
# apiVersion: pxc.percona.com/v1
# kind: PerconaXtraDBClusterRestore
# metadata:
#   name: \"restore-old-minio-a-11-c2fd5\"
#   namespace: \"pxc-a\"
# spec:
#   pxcCluster: \"cluster1\"
#   backupName: \"cron-old\"
";

    assert_eq!(file, expected);
    assert_eq!(
        fixture.api.objects("perconaxtradbclusterrestores"),
        Vec::<Value>::new()
    );
}
