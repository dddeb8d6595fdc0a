//! The settings that Backups have recorded tell an outage from a mistake.
//!
//! The backup of 2026-11-21 has succeeded and that of 2026-11-22 has failed, both at 03:00.

use serde_json::{Value, json};

use crate::diagnose::git_history::{NEW_URL, OLD_URL, SITE_A, YESTERDAY, change_site_a, two_sites};
use crate::support::diagnose::live::{
    cause_name, diagnose_with_api, field, ready_cluster_with_failed_backup,
};
use crate::support::live_cluster::{BACKUPS_URL, LiveCluster, scheduled_backup};
use crate::support::repo::{Run, TestRepo};

/// Returns a cluster with the endpoints of the successful Backup, the failed one and the storage.
fn cluster_with(succeeded: &str, failed: &str, current: &str) -> LiveCluster {
    let mut live = ready_cluster_with_failed_backup();
    let s3 = &mut live.cluster["spec"]["backup"]["storages"]["minio-a"]["s3"];
    for (backup, url) in live.backups.iter_mut().zip([succeeded, failed]) {
        s3["endpointUrl"] = url.into();
        backup["status"]["s3"] = s3.clone();
    }
    s3["endpointUrl"] = current.into();
    for log in &mut live.logs {
        log.text = log.text.replace(OLD_URL, failed);
    }
    live
}

fn verdict(run: &Run) -> Value {
    json!(["/worked_before/answer", "/calls_for", "/repair/value"].map(|name| field(run, name)))
}

fn diagnose_site_a(live: &LiveCluster, repo: &TestRepo) -> Run {
    let path = repo.path().display().to_string();
    let flags = ["--cluster", SITE_A, "--repo", &path, "--format", "json"];
    diagnose_with_api(&live.start_api(), &flags)
}

#[test]
fn only_a_success_with_the_same_settings_shows_an_outage() {
    for (urls, expected) in [
        (
            [OLD_URL, OLD_URL, OLD_URL],
            json!(["yes", "failover", null]),
        ),
        (
            [OLD_URL, NEW_URL, NEW_URL],
            json!(["changed", "fix-wiring", OLD_URL]),
        ),
        // The typo is already corrected, and no backup has run since.
        (
            [OLD_URL, NEW_URL, OLD_URL],
            json!(["yes", "look-further", null]),
        ),
    ] {
        let run = cluster_with(urls[0], urls[1], urls[2]).diagnose_json();
        assert_eq!(verdict(&run), expected, "{urls:?}: {run:?}");
    }
}

#[test]
fn a_commit_is_undone_only_if_it_came_before_the_first_failure() {
    let live = cluster_with(OLD_URL, NEW_URL, NEW_URL);
    for (time, expected) in [
        (YESTERDAY, json!(["changed", "fix-wiring", OLD_URL])),
        ("2026-11-22T03:10:00Z", json!(["no", "fix-wiring", null])),
    ] {
        let repo = two_sites();
        let commit = change_site_a(&repo, "endpointUrl", NEW_URL, time);
        let run = diagnose_site_a(&live, &repo);
        assert_eq!(verdict(&run), expected, "{run:?}");
        assert_eq!(field(&run, "/worked_before/commit/id"), commit, "{run:?}");
    }
}

#[test]
fn a_change_outside_git_blames_no_commit() {
    let run = diagnose_site_a(&cluster_with(OLD_URL, NEW_URL, NEW_URL), &two_sites());
    assert_eq!(field(&run, "/worked_before/answer"), "changed");
    assert_eq!(field(&run, "/worked_before/commit"), Value::Null);
}

#[test]
fn missing_backups_do_not_show_that_a_storage_never_worked() {
    let mut live = cluster_with(OLD_URL, OLD_URL, OLD_URL);
    live.backups.remove(0);

    live.cluster["metadata"]["creationTimestamp"] = YESTERDAY.into();
    let run = live.diagnose_json();
    assert_eq!(verdict(&run), json!(["no", "fix-wiring", null]));
    assert_eq!(
        field(&run, "/next"),
        "kubectl describe networkpolicies -n pxc --context here"
    );

    let unknown = json!(["unknown", "failover", null]);
    let resource = "perconaxtradbclusterbackups.pxc.percona.com";
    let forbidden = live
        .clone()
        .forbid("list", resource, &[BACKUPS_URL.to_owned()]);
    assert_eq!(verdict(&forbidden.diagnose_json()), unknown);

    // Earlier runs were due, and their Backups may have been deleted.
    live.cluster["metadata"]["creationTimestamp"] = "2026-11-01T00:00:00Z".into();
    assert_eq!(verdict(&live.diagnose_json()), unknown);
}

#[test]
fn operator_errors_about_an_old_endpoint_do_not_decide_the_cause() {
    let mut live = ready_cluster_with_failed_backup();
    live.clear_jobs_and_logs();
    live.backups = vec![
        scheduled_backup("old", "minio-a", "2026-11-21T03:00:00Z", "Succeeded"),
        scheduled_backup("new", "minio-a", "2026-11-22T03:00:00Z", "Succeeded"),
    ];
    live.backups[0]["status"]["s3"] = json!({"endpointUrl": "https://old.example:9000"});
    let cause_with_error_at = |host: &str| {
        let mut live = live.clone();
        live.add_operator(&format!(
            "2026-11-22T09:59:00.000Z\tINFO\tfailed to delete backup\t{{\"namespace\": \"pxc\", \"name\": \"old\", \
             \"error\": \"new s3 storage: failed to check if bucket exists: Head \\\"https://{host}:9000/pxc-a/\\\": \
             dial tcp 10.2.0.14:9000: connect: connection refused\"}}\n"
        ));
        cause_name(&live.diagnose_json())
    };

    assert_eq!(cause_with_error_at("old.example"), "Healthy");
    assert_eq!(cause_with_error_at("minio.b.example"), "Healthy");
    assert_eq!(
        cause_with_error_at("minio.a.example"),
        "EndpointUnreachable"
    );
}
