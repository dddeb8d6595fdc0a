//! `key` creates an access key on MinIO, writes it to a file and tests it. A rerun after a crash or
//! an error reuses the same key, and the key never appears outside its file.

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::http::{Request, Response};
use crate::support::repo::{Run, TestRepo, files_below};
use crate::support::s3::{
    ADMIN_VARIABLES, FakeS3, KEY_FILE, dead_endpoint, is_signed, minio_header_error,
    repo_with_storages, s3_error, starts_with, storage_spec, url_contains,
};
use crate::support::text::one_line;

const CREATE_KEY: &str = "PUT /minio/admin/v3/add-service-account";

/// A rule for a key whose policy is limited to the backup folders: it may not list the whole
/// bucket.
fn deny_bucket_listing(request: &Request) -> Option<Response> {
    (request.query == "list-type=2").then(|| s3_error(403, "AccessDenied"))
}

/// Returns the example repository and its MinIO server, which rejects every key until one has been
/// created. The first attempt to create a key fails with `first_error`, if there is one.
fn repo_with_minio(mut first_error: Option<Response>) -> (TestRepo, FakeS3) {
    let mut has_key = false;
    let storage = FakeS3::start().with_rule(move |request| {
        if starts_with(CREATE_KEY)(request) {
            has_key = first_error.is_none();
            first_error.take()
        } else if is_signed(request) && !has_key {
            Some(s3_error(403, "InvalidAccessKeyId"))
        } else {
            deny_bucket_listing(request)
        }
    });

    let repo = TestRepo::gitops();
    repo.replace(
        "base/pxc/cluster.yaml",
        "https://minio.a.example:9000",
        &storage.endpoint(),
    );
    repo.commit("on loopback");
    (repo, storage)
}

fn key_file(repo: &TestRepo) -> PathBuf {
    repo.temp_dir().join("new.env")
}

/// Runs `key` as an administrator.
fn run_key(repo: &TestRepo, flags: &[&str]) -> Run {
    let command = ["key", "--credentials", "../new.env", "--storage", "minio-a"];
    repo.leeward_with_env(&[&command, flags].concat(), &ADMIN_VARIABLES)
}

fn key_file_value(repo: &TestRepo, name: &str) -> String {
    let text = std::fs::read_to_string(key_file(repo)).unwrap();
    text.lines()
        .find_map(|line| line.strip_prefix(&format!("{name}=")))
        .unwrap()
        .to_owned()
}

#[test]
fn a_key_is_created_once_and_tested_on_each_run() {
    let (mut repo, storage) = repo_with_minio(None);
    repo.enable_details();
    let run = run_key(&repo, &[]);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

    let expected = "Made a key and wrote it to ../new.env. It works on minio-a, in 4 folders ";
    assert!(one_line(&run.stdout).starts_with(expected), "{run:?}");

    let next = run.stdout.lines().last().unwrap();
    assert!(
        next.starts_with("Next: leeward propose ")
            && next.ends_with(" --storage minio-a --action rotate"),
        "{run:?}"
    );
    assert_eq!(
        std::fs::metadata(key_file(&repo))
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );

    let keys =
        ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].map(|name| key_file_value(&repo, name));
    // These are the longest access key and secret key that MinIO accepts.
    assert_eq!(keys.each_ref().map(String::len), [20, 40]);

    let again = repo.leeward(&[
        "key",
        "--credentials",
        "../new.env",
        "--storage",
        "minio-a",
        "--format",
        "json",
    ]);

    let report = again.json();
    assert_eq!(report["operation"], "tested", "{again:?}");
    assert_eq!(report["works"], true, "{again:?}");

    // `places` lists the tested folders. `is_wider` means that the key reaches beyond them.
    let location = &report["places"][0];
    let allowed_calls = location["calls"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|call| call["answer"] == "allowed");
    assert_eq!(allowed_calls.count(), 9);
    assert_eq!(location["is_wider"], false);
    assert_eq!(storage.count_requests(starts_with(CREATE_KEY)), 1);

    // Neither the new key nor the admin credentials appear in the output or the repository.
    let files: Vec<u8> = files_below(&repo.path()).into_values().flatten().collect();
    let everything_else = format!("{run:?}{again:?}{}", String::from_utf8_lossy(&files));
    assert!(
        !keys.iter().any(|key| everything_else.contains(key))
            && !everything_else.contains("sesame"),
        "{everything_else}"
    );
}

#[test]
fn a_rerun_completes_an_interrupted_run() {
    // leeward was killed after it wrote the file, but before it created the key on the server.
    let (repo, storage) = repo_with_minio(None);
    let text = "AWS_ACCESS_KEY_ID=leeward0123456789abc\nAWS_SECRET_ACCESS_KEY=sesame-secret\n";
    std::fs::write(key_file(&repo), text).unwrap();
    let run = run_key(&repo, &[]);
    assert!(
        run.code == 0 && run.stdout.starts_with("Made a key"),
        "{run:?}"
    );
    assert_eq!(
        (
            std::fs::read_to_string(key_file(&repo)).unwrap(),
            storage.count_requests(starts_with(CREATE_KEY))
        ),
        (format!("{text}KEY_REGISTERED=true\n"), 1)
    );

    // leeward was killed while the file was still empty.
    std::fs::write(key_file(&repo), "").unwrap();
    assert_eq!(run_key(&repo, &[]).code, 0);

    // The server failed, so it may or may not have the key.
    let (repo, _) = repo_with_minio(Some(Response::new(503, "{\"Code\":\"SlowDown\"}")));
    let run = run_key(&repo, &[]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stderr
            .contains("(SlowDown); the storage may have the key of `../new.env`"),
        "{run:?}"
    );

    let key = key_file_value(&repo, "AWS_ACCESS_KEY_ID");
    let run = run_key(&repo, &[]);
    assert!(
        run.code == 0 && key_file_value(&repo, "AWS_ACCESS_KEY_ID") == key,
        "{run:?}"
    );
}

#[test]
fn a_deleted_key_is_not_created_again() {
    let (repo, _) = repo_with_minio(None);
    run_key(&repo, &[]).success();

    // This server does not know the key.
    let (other, storage) = repo_with_minio(None);
    std::fs::copy(key_file(&repo), key_file(&other)).unwrap();
    let run = run_key(&other, &[]);

    assert!(
        run.code == REFUSED && run.error_text().ends_with("hint: rm ../new.env\n"),
        "{run:?}"
    );
    assert_eq!(storage.count_requests(starts_with(CREATE_KEY)), 0);
}

#[test]
fn a_busy_server_gives_the_command_to_run_again() {
    let (repo, _storage) = repo_with_minio(Some(Response::new(503, "{\"Code\":\"SlowDown\"}")));

    let run = run_key(&repo, &[]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains("hint: leeward key "), "{run:?}");
}

#[test]
fn no_file_remains_if_the_key_was_not_created() {
    let (repo, _) = repo_with_minio(Some(Response::new(403, "{\"Code\":\"AccessDenied\"}")));
    let run = run_key(&repo, &[]);
    assert!(
        run.code == EXTERNAL
            && run
                .stderr
                .contains("the admin credentials lack a right (AccessDenied)"),
        "{run:?}"
    );
    assert!(!key_file(&repo).exists());

    // A server other than MinIO would store the admin request as an object, so leeward must not
    // send it.
    let storage = FakeS3::start()
        .on(url_contains("/minio/"), Response::new(404, ""))
        .with_rule(deny_bucket_listing);
    let repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    let run = run_key(&repo, &[]);
    assert!(
        run.code == REFUSED && run.stderr.contains("the storage is no MinIO"),
        "{run:?}"
    );
    assert!(!key_file(&repo).exists());
    assert_eq!(storage.count_requests(starts_with("PUT")), 0);
}

#[test]
fn a_key_file_in_the_work_tree_must_be_ignored_by_git() {
    let (repo, _) = repo_with_minio(None);
    let file_in_repo = ["key", "--credentials", "new.env", "--storage", "minio-a"];
    let run = repo.leeward_with_env(&file_in_repo, &ADMIN_VARIABLES);
    let hint = format!("hint: --credentials {}\n", key_file(&repo).display());
    assert!(
        run.code == REFUSED && run.error_text().ends_with(&hint),
        "{run:?}"
    );
    assert!(!repo.path().join("new.env").exists());

    repo.write(".gitignore", "*.env\n");
    assert_eq!(
        repo.leeward_with_env(&file_in_repo, &ADMIN_VARIABLES).code,
        0
    );
}

#[test]
fn creating_a_key_needs_admin_credentials() {
    let (repo, _) = repo_with_minio(None);
    let run = repo.leeward(&["key", "--credentials", "../new.env", "--storage", "minio-a"]);
    assert!(
        run.code == REFUSED
            && run
                .error_text()
                .ends_with("hint: --admin-credentials FILE\n"),
        "{run:?}"
    );
}

#[test]
fn a_folder_that_fails_to_build_only_adds_a_warning() {
    let (repo, _) = repo_with_minio(None);
    repo.write(
        "clusters/odd/kustomization.yaml",
        "resources: [cluster.yaml, missing.yaml]\n",
    );
    repo.write(
        "clusters/odd/cluster.yaml",
        "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n",
    );
    repo.commit("odd");
    let run = run_key(&repo, &[]);

    assert!(
        run.code == 0
            && run
                .stderr
                .contains("the key may miss a folder: `clusters/odd` cannot be read: "),
        "{run:?}"
    );
}

#[test]
fn the_report_names_failing_calls_and_excess_permissions() {
    let storage = FakeS3::start()
        .on(starts_with("PUT /pxc/c1/"), s3_error(403, "AccessDenied"))
        .on(starts_with("DELETE"), Response::new(503, ""));
    let mut repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.enable_details();
    std::fs::write(key_file(&repo), KEY_FILE).unwrap();
    let run = repo.leeward(&["key", "--credentials", "../new.env"]);
    let expected = "The key in ../new.env does not work on minio-a: PutObject is refused in pxc/c1 (AccessDenied) ";

    assert!(
        run.code == FOUND && one_line(&run.stdout).starts_with(expected),
        "{run:?}"
    );
    assert!(
        one_line(&run.stdout).contains("DeleteObject no clear answer: 503"),
        "{run:?}"
    );
    assert!(
        run.stdout
            .contains("the key can also list names outside these folders"),
        "{run:?}"
    );
    assert!(!run.stdout.contains("Next:"), "{run:?}");
}

#[test]
fn an_older_minio_gets_the_policy_that_it_needs() {
    let mut has_wider_policy = false;
    let storage = FakeS3::start().with_rule(move |request| {
        if starts_with("DELETE /minio/admin/v3/delete-service-account?accessKey=leeward")(request) {
            has_wider_policy = true;
            Some(Response::new(204, ""))
        } else if request.method == "HEAD" && !has_wider_policy {
            // Up to July 2025, MinIO refuses this request under the narrow policy.
            Some(minio_header_error(403, "AccessDenied"))
        } else {
            deny_bucket_listing(request)
        }
    });

    let repo = repo_with_storages(&json!({"minio-a": storage_spec(&dead_endpoint(), "a")}));
    let target = [
        "--to",
        "minio-b",
        "--endpoint",
        &storage.endpoint(),
        "--bucket",
        "dr",
    ];

    let run = repo.leeward_with_env(
        &[&["key", "--credentials", "../b.env"][..], &target].concat(),
        &ADMIN_VARIABLES,
    );
    assert!(
        run.code == 0 && run.stdout.starts_with("Made a key"),
        "{run:?}"
    );
}

#[test]
fn a_new_storage_gets_its_bucket() {
    let mut has_bucket = false;
    let storage = FakeS3::start().with_rule(move |request| {
        if request.method == "PUT" && request.target == "/dr/" {
            has_bucket = true;
        }

        if request.path.starts_with("/dr/") && !has_bucket {
            Some(s3_error(404, "NoSuchBucket"))
        } else {
            deny_bucket_listing(request)
        }
    });

    let repo = repo_with_storages(&json!({"minio-a": storage_spec(&dead_endpoint(), "a")}));
    let target = [
        "--to",
        "minio-b",
        "--endpoint",
        &storage.endpoint(),
        "--bucket",
        "dr",
        "--prefix",
        "pxc",
    ];

    let run = repo.leeward_with_env(
        &[&["key", "--credentials", "../b.env"][..], &target].concat(),
        &ADMIN_VARIABLES,
    );
    assert!(
        run.code == 0
            && run.stdout.starts_with(
                "Made a key and wrote it to ../b.env. It works on minio-b, in 1 folder\n"
            ),
        "{run:?}"
    );
}

#[test]
fn the_report_suggests_recording_the_expiry_date_and_storing_only_an_unquoted_key() {
    let (repo, _) = repo_with_minio(None);
    let run = run_key(&repo, &["--expires", "30"]);
    assert!(
        run.stdout
            .ends_with(" --action rotate --key-expires 2026-12-22\n"),
        "{run:?}"
    );
    assert!(
        run.stdout
            .contains("pxc-a/minio-a-credentials (not in Git)"),
        "{run:?}"
    );

    // kubectl would store quotes as a part of the key, so no command is printed for such a file.
    let text = format!(
        "AWS_ACCESS_KEY_ID='{}'\nAWS_SECRET_ACCESS_KEY='x'\n",
        key_file_value(&repo, "AWS_ACCESS_KEY_ID")
    );
    std::fs::write(key_file(&repo), text).unwrap();
    let run = run_key(&repo, &[]);
    assert!(
        !run.stdout.contains("kubectl") && run.stderr.contains("without quotes"),
        "{run:?}"
    );
}

#[test]
fn a_rotation_is_suggested_only_for_clusters_with_a_binlog_collector() {
    let (repo, _) = repo_with_minio(None);
    // Turn off point-in-time recovery in `pxc-b`, by extending the patch just above `resources`.
    let patch = "      - op: replace\n        path: /spec/backup/pitr/enabled\n        value: false\nresources:\n";
    repo.replace(
        "clusters/prod-b/pxc/kustomization.yaml",
        "resources:\n",
        patch,
    );
    repo.commit("no binlogs");
    let run = run_key(&repo, &[]);

    assert!(
        run.stdout
            .ends_with(" --action rotate --cluster pxc-a/cluster1\n"),
        "{run:?}"
    );

    let without_collector = run_key(&repo, &["--cluster", "pxc-b/cluster1"]);
    assert!(
        without_collector.code == 0 && !without_collector.stdout.contains("Next: "),
        "{without_collector:?}"
    );
}

#[test]
fn the_printed_kubectl_command_stores_nothing_once_the_key_file_is_gone() {
    let (repo, _) = repo_with_minio(None);
    let report: Value = run_key(&repo, &["--format", "json"]).json();
    let command = report["deliveries"][0]["commands"][0].as_str().unwrap();
    let script = format!("kubectl() {{ cat >/dev/null; echo called; }}; {command}");
    let calls_kubectl = || {
        !repo
            .command("sh")
            .args(["-c", &script])
            .output()
            .unwrap()
            .stdout
            .is_empty()
    };

    assert!(calls_kubectl());

    std::fs::remove_file(key_file(&repo)).unwrap();

    assert!(!calls_kubectl());
}
