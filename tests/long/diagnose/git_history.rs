//! `diagnose` searches Git for the commit that changed the failing storage.
//!
//! The repository has two sites. Each deploys a cluster `pxc/cluster1` from the same base, and the
//! clock is at 10:00 on 2026-11-22.

use serde_json::{Value, json};

use crate::support::live_cluster::LiveCluster;
use crate::support::repo::{LONG_AGO, TestRepo};
use crate::support::s3::{FakeS3, KEY_FILE, is_signed, repo_with_storages, s3_error};
use crate::support::text::one_line;

pub(super) const OLD_URL: &str = "https://minio.a.example:9000";
pub(super) const NEW_URL: &str = "https://minio.a.example:9001";
pub(super) const YESTERDAY: &str = "2026-11-21T15:00:00Z";
pub(super) const SITE_A: &str = "sites/a:pxc/cluster1";
const SITE_B: &str = "sites/b:pxc/cluster1";

pub(super) fn two_sites() -> TestRepo {
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "cluster1", "namespace": "pxc"},
        "spec": LiveCluster::during_outage().cluster["spec"],
    });
    let repo = TestRepo::with_files([
        ("base/cluster.yaml", cluster.to_string().as_str()),
        ("base/kustomization.yaml", "resources: [cluster.yaml]\n"),
        ("sites/a/kustomization.yaml", "resources: [../../base]\n"),
        ("sites/b/kustomization.yaml", "resources: [../../base]\n"),
    ]);
    repo.backdate(LONG_AGO);
    repo
}

/// Commits a patch for a field of `minio-a` at site A, and returns the commit's id.
pub(super) fn change_site_a(repo: &TestRepo, field: &str, value: &str, time: &str) -> String {
    let path = format!("/spec/backup/storages/minio-a/s3/{field}");
    let patch = json!([{"op": "add", "path": path, "value": value}]);
    let kustomization = json!({
        "resources": ["../../base"],
        "patches": [{"target": {"kind": "PerconaXtraDBCluster"}, "patch": patch.to_string()}],
    });
    repo.write("sites/a/kustomization.yaml", &kustomization.to_string());
    repo.commit_at("Tidy up the storage", time)
}

fn unreachable(url: &str) -> String {
    format!("Could not connect to the endpoint URL: \"{url}/pxc-a?list-type=2\"\n")
}

#[track_caller]
fn diagnose(repo: &TestRepo, log: &str, flags: &[&str]) -> Value {
    std::fs::write(repo.temp_dir().join("pod.log"), log).unwrap();
    let command = ["diagnose", "../pod.log", "--format", "json"];
    repo.leeward(&[&command, flags].concat()).success().json()
}

fn verdict(report: &Value) -> Value {
    json!([report["worked_before"]["answer"], report["calls_for"]])
}

#[test]
fn the_commit_that_changed_the_port_is_named_and_undone() {
    let repo = two_sites();
    let commit = change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    // Later commits mention the URL and touch the build, but leave the endpoint as it is.
    repo.write("README.md", &format!("endpointUrl: {NEW_URL}\n"));
    repo.commit("Document the endpoint");
    repo.replace("base/cluster.yaml", "us-east-1", "eu-west-1");
    repo.commit("Change the region");

    let report = diagnose(&repo, &unreachable(NEW_URL), &[]);
    assert_eq!(verdict(&report), json!(["changed", "fix-wiring"]));
    assert_eq!(
        report["worked_before"]["commit"],
        json!({"id": commit, "at": YESTERDAY, "subject": "Tidy up the storage"})
    );
    assert_eq!(
        report["worked_before"]["changes"],
        json!([{"field": "s3.endpointUrl", "from": OLD_URL, "to": NEW_URL}])
    );
    // Only site A has the new port.
    assert_eq!(
        report["next"],
        format!(
            "leeward plan --cluster {SITE_A} --storage minio-a --action repair --endpoint {OLD_URL}"
        )
    );

    let text = one_line(&repo.leeward(&["diagnose", "../pod.log"]).stdout);
    let history = format!(
        "history commit {} (2026-11-21 15:00 UTC, `Tidy up the storage`) changed `s3.endpointUrl` `{OLD_URL}` → `{NEW_URL}`",
        &commit[..7]
    );
    assert!(text.contains(&history), "{text}");
}

fn break_site_b(repo: &TestRepo) {
    repo.write(
        "sites/b/kustomization.yaml",
        "resources: [../../base, missing.yaml]\n",
    );
    repo.commit("Break site B");
}

#[test]
fn a_broken_root_is_reported_and_does_not_hide_the_commit_of_another() {
    let repo = two_sites();
    let commit = change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    let flags = ["--storage", "minio-a"];
    let before = diagnose(&repo, &unreachable(NEW_URL), &flags);
    break_site_b(&repo);

    let report = diagnose(&repo, &unreachable(NEW_URL), &flags);

    assert_eq!(report["worked_before"]["commit"]["id"], commit);
    assert_eq!(report["next"], before["next"]);
    let next: Vec<&str> = report["next"].as_str().unwrap().split(' ').collect();
    repo.leeward(&next[1..]).success();
    let run = repo.leeward(&["diagnose", "../pod.log"]);
    assert!(
        one_line(&run.stderr).contains("`sites/b` cannot be built"),
        "{run:?}"
    );
}

#[test]
fn a_cluster_in_a_broken_root_is_not_replaced_by_its_namesake() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    break_site_b(&repo);

    for flags in [
        &[][..],
        &["--cluster", "pxc/cluster1"],
        &["--cluster", SITE_B],
    ] {
        let report = diagnose(&repo, &unreachable(OLD_URL), flags);
        assert!(report["worked_before"]["commit"].is_null(), "{report}");
        assert!(!report.to_string().contains("sites/a"), "{report}");
    }
}

#[test]
fn a_failover_after_a_changed_port_gets_a_warning() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    let report = diagnose(&repo, &unreachable(NEW_URL), &[]);
    std::fs::write(repo.temp_dir().join("diagnosis.json"), report.to_string()).unwrap();

    let flags = [
        "--action",
        "buffer",
        "--size",
        "1Gi",
        "--diagnosis",
        "../diagnosis.json",
    ];
    let run = repo.leeward(&[&["plan", "--cluster", SITE_A][..], &flags].concat());
    let warning = "which calls for fix wiring, not for a buffer: set `s3.endpointUrl` back";
    assert!(one_line(&run.stdout).contains(warning), "{run:?}");
}

#[test]
fn a_certificate_error_is_not_repaired_by_returning_to_plain_http() {
    let repo = two_sites();
    change_site_a(
        &repo,
        "endpointUrl",
        "http://minio.a.example:9000",
        "2026-10-02T09:00:00Z",
    );
    change_site_a(&repo, "endpointUrl", OLD_URL, YESTERDAY);
    let log = format!("Head \"{OLD_URL}/pxc-a/\": x509: certificate signed by unknown authority\n");

    let report = diagnose(&repo, &log, &["--cluster", SITE_A]);
    assert_eq!(verdict(&report), json!(["changed", "fix-wiring"]));
    assert_eq!(
        report["repair"],
        json!({"field": "s3.caBundle", "value": null})
    );
}

#[test]
fn sites_with_one_storage_name_on_two_servers_are_not_mixed_up() {
    let repo = two_sites();
    let (url_a, url_b) = ("https://minio.c.example:9000", OLD_URL);
    change_site_a(&repo, "endpointUrl", url_a, LONG_AGO);
    let plan_from = |report: &Value| {
        std::fs::write(repo.temp_dir().join("diagnosis.json"), report.to_string()).unwrap();
        repo.leeward(&[
            "plan",
            "--diagnosis",
            "../diagnosis.json",
            "--format",
            "json",
        ])
    };
    let region_error = "An error occurred (AuthorizationHeaderMalformed) when calling the ListObjectsV2 operation: \
        the region is wrong; expecting 'eu-lab'\n";

    // The host in the log selects the site.
    let outage = diagnose(&repo, &unreachable(url_b), &[]);
    assert_eq!(
        outage["next"],
        format!("leeward plan --cluster {SITE_B} --storage minio-a --to minio-b")
    );

    // Without a host, only the user knows the site.
    let ambiguous = diagnose(&repo, region_error, &["--storage", "minio-a"]);
    assert_eq!(
        ambiguous["next"],
        "leeward plan --cluster NAMESPACE/NAME --storage minio-a --action repair --region eu-lab"
    );
    let refusal = plan_from(&ambiguous);
    assert!(
        refusal.code != 0 && refusal.stderr.contains("--cluster ROOT:NAMESPACE/NAME"),
        "{refusal:?}"
    );

    // Site A comes first in the repository.
    let of_site_b = diagnose(
        &repo,
        region_error,
        &["--storage", "minio-a", "--cluster", SITE_B],
    );
    let plan = plan_from(&of_site_b).success().stdout;
    assert!(
        plan.contains("sites/b/recovery") && !plan.contains("minio.c.example"),
        "{plan}"
    );
}

#[test]
fn only_an_upload_of_the_failing_run_shows_that_the_new_port_works() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    let upload = "xbcloud: successfully uploaded chunk: a.00000000000000000000\n";
    let error = unreachable(NEW_URL);

    for (log, answer) in [
        (format!("{upload}{error}"), "yes"),
        (
            format!(
                "{upload}xbcloud: Upload completed.\n[INFO] Backup was finished successfully\n{error}"
            ),
            "changed",
        ),
        (
            format!("[pod/xb-1/xtrabackup] {upload}[pod/xb-2/xtrabackup] {error}"),
            "changed",
        ),
        (
            format!("2026/11/21 03:00:00 successfully wrote binlog file 1\n{error}"),
            "changed",
        ),
    ] {
        let report = diagnose(&repo, &log, &["--cluster", SITE_A]);
        assert_eq!(report["worked_before"]["answer"], answer, "{log}");
    }
}

#[test]
fn a_change_at_one_site_does_not_explain_a_failure_at_the_other() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);

    let report = diagnose(&repo, &unreachable(OLD_URL), &["--cluster", SITE_B]);
    assert_eq!(verdict(&report), json!(["unknown", "failover"]));
    assert_eq!(report["worked_before"]["unchanged_since"], LONG_AGO);
    assert_eq!(
        report["next"],
        format!("leeward plan --cluster {SITE_B} --storage minio-a --to minio-b")
    );
}

#[test]
fn no_commit_is_blamed_if_the_log_could_be_from_either_site() {
    let repo = two_sites();
    let commit = change_site_a(&repo, "bucket", "pxc-typo", YESTERDAY);
    let log = "An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: The specified bucket does not exist\n";

    let report = diagnose(&repo, log, &["--storage", "minio-a"]);
    assert_eq!(verdict(&report), json!(["unknown", "fix-wiring"]));
    let unchecked = report["worked_before"]["unchecked"].as_str().unwrap();
    assert!(unchecked.contains("--cluster"), "{unchecked}");

    // A repair cannot change the bucket.
    let report = diagnose(&repo, log, &["--storage", "minio-a", "--cluster", SITE_A]);
    assert_eq!(verdict(&report), json!(["changed", "fix-wiring"]));
    assert_eq!(report["next"], format!("git show {}", &commit[..7]));
}

#[test]
fn the_older_a_change_is_the_less_it_explains() {
    for (time, answer, next) in [
        (YESTERDAY, "changed", "--action repair"),
        (
            "2026-11-17T15:00:00Z",
            "unknown",
            "leeward diagnose --cluster",
        ),
        ("2026-11-01T15:00:00Z", "unknown", " --to "),
    ] {
        let repo = two_sites();
        change_site_a(&repo, "endpointUrl", NEW_URL, time);
        let report = diagnose(&repo, &unreachable(NEW_URL), &["--cluster", SITE_A]);
        assert_eq!(report["worked_before"]["answer"], answer, "{time}");
        assert!(report["next"].as_str().unwrap().contains(next), "{report}");
    }
}

#[test]
fn a_merged_change_has_the_date_of_its_merge() {
    let repo = two_sites();
    repo.git(&["switch", "-q", "-c", "port"]);
    change_site_a(&repo, "endpointUrl", NEW_URL, "2026-10-02T09:00:00Z");
    repo.git(&["switch", "-q", "main"]);
    repo.git(&["merge", "-q", "--no-ff", "--no-edit", "port"]);

    let record = &diagnose(&repo, &unreachable(NEW_URL), &[])["worked_before"];
    assert_eq!(record["answer"], "changed");
    assert_eq!(record["commit"]["id"], repo.rev_parse("main"));
}

#[test]
fn a_shallow_clone_does_not_pass_for_unchanged_settings() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    let url = format!("file://{}", repo.path().display());
    repo.git(&["clone", "-q", "--depth=1", &url, "../shallow"]);

    let report = diagnose(
        &repo.sibling("shallow"),
        &unreachable(NEW_URL),
        &["--cluster", SITE_A],
    );
    assert_eq!(verdict(&report), json!(["unknown", "failover"]));
    let unchecked = report["worked_before"]["unchecked"].as_str().unwrap();
    assert!(unchecked.contains("git fetch --unshallow"), "{unchecked}");
    assert_eq!(
        report["next"],
        format!("leeward plan --cluster {SITE_A} --storage minio-a --to TARGET")
    );
    assert!(
        report["advice"]
            .as_str()
            .unwrap()
            .starts_with("first find out"),
        "{report}"
    );
}

#[test]
fn saved_evidence_names_the_commit_without_the_repository() {
    let repo = two_sites();
    change_site_a(&repo, "endpointUrl", NEW_URL, YESTERDAY);
    let saved = repo.temp_dir().join("saved").display().to_string();
    let report = diagnose(&repo, &unreachable(NEW_URL), &["--save", &saved]);
    assert_eq!(report["repair"]["value"], OLD_URL);

    let later = [("LEEWARD_NOW", "2027-03-01T00:00:00Z")];
    let args = ["diagnose", "--evidence", &saved, "--format", "json"];
    assert_eq!(
        TestRepo::empty().leeward_with_env(&args, &later).json(),
        report
    );
}

#[test]
fn a_log_alone_leads_to_a_failover_only_with_a_target_or_an_earlier_upload() {
    let repo = TestRepo::empty();
    let log = unreachable(OLD_URL);
    let report = diagnose(&repo, &log, &[]);
    assert_eq!(verdict(&report), json!(["unknown", "failover"]));
    assert_eq!(report["next"], "leeward diagnose --context NAME");
    let text = repo.leeward(&["diagnose", "../pod.log"]).stdout;
    assert!(
        text.contains("to do     first find out whether a backup"),
        "{text}"
    );

    let report = diagnose(&repo, &log, &["--to", "minio-b"]);
    assert_eq!(
        report["next"],
        "leeward plan --storage STORAGE --to minio-b"
    );

    let upload = "xbcloud: successfully uploaded chunk: db-full/ibdata1.00000000000000000000, size: 10485760\n";
    let report = diagnose(&repo, &format!("{upload}{log}"), &[]);
    assert_eq!(verdict(&report), json!(["yes", "failover"]));
    assert_eq!(report["next"], "leeward plan --storage STORAGE --to TARGET");
}

#[test]
fn the_repair_for_mixed_up_schemes_swaps_the_scheme() {
    let log = format!(
        "2026/11/22 09:58:10 ERROR: new collector: Head \"{OLD_URL}/pxc-a/\": http: server gave HTTP response to HTTPS client\n"
    );
    let report = diagnose(&two_sites(), &log, &["--cluster", SITE_B]);
    assert_eq!(
        report["repair"],
        json!({"field": "s3.endpointUrl", "value": "http://minio.a.example:9000"})
    );
}

#[test]
fn the_repair_for_a_wrong_region_has_the_region_that_the_server_names() {
    let error =
        s3_error(400, "AuthorizationHeaderMalformed").with_header("x-amz-bucket-region", "eu-lab");
    let storage = FakeS3::start().on(is_signed, error);
    let repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.write("keys.env", KEY_FILE);

    let probe = [
        "--cluster",
        "db",
        "--credentials",
        "minio-a=keys.env",
        "--save",
        "../saved",
    ];
    for flags in [&probe[..], &["--evidence", "../saved"]] {
        let report = repo
            .leeward(&[&["diagnose", "--format", "json"], flags].concat())
            .json();
        assert_eq!(
            report["next"],
            "leeward plan --cluster pxc/db --storage minio-a --action repair --region eu-lab"
        );
    }
}
