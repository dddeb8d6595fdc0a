//! Helpers that run incidents on [`StoredSites`] and play the operator's part in them.

use serde_json::{Value, json};

use crate::support::kube_api::{FakeKubeApi, object_path};
use crate::support::repo::Run;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;
use crate::support::verify::helpers::BACKUP_RESOURCE;

/// leeward's clock, unless a test names another time.
pub(super) const NOW: &str = "2026-11-22T12:00:00Z";

/// Runs a command with the kubeconfig of both sites.
pub(super) fn run(stored: &StoredSites, line: &str) -> Run {
    stored.leeward_at(NOW, &line.split_whitespace().collect::<Vec<_>>())
}

/// Runs `verify` without waiting, and returns its JSON report.
pub(super) fn verify_once(stored: &StoredSites, flags: &str) -> Value {
    run(
        stored,
        &format!("verify --wait-timeout 0 --format json {flags}"),
    )
    .json()
}

/// Runs `propose` at a time of the test day, such as `10:30`, then merges and applies the result.
#[track_caller]
pub(super) fn merge_at(stored: &StoredSites, time: &str, flags: &str) {
    let line = format!("leeward propose {flags} --now 2026-11-22T{time}:00Z");
    stored.sites.run_and_merge(&line);
    apply(stored);
}

/// Applies the base to both sites, and removes the binlog collectors, which tests here have paused.
pub(super) fn apply(stored: &StoredSites) {
    stored.apply();
    for site in SITES {
        stored.site(site).api.before_request(|_, objects| {
            objects.retain(|_, object| object["kind"] != "Deployment");
        });
    }
}

/// Lets every unfinished Backup of a site succeed in the location of its storage.
pub(super) fn complete_backups(api: &FakeKubeApi) {
    let cluster = api.objects("perconaxtradbclusters").remove(0);
    for backup in api.objects(BACKUP_RESOURCE) {
        if backup["status"]["state"] != "Succeeded" {
            let status = succeeded_status(&cluster, &backup);
            api.change(&object_path(&backup), |backup| backup["status"] = status);
        }
    }
}

pub(super) fn succeeded_status(cluster: &Value, backup: &Value) -> Value {
    let storage = backup["spec"]["storageName"].as_str().unwrap();
    let s3 = &cluster["spec"]["backup"]["storages"][storage]["s3"];
    let folder: Vec<&str> = ["bucket", "prefix"]
        .iter()
        .filter_map(|field| s3[field].as_str())
        .collect();
    let destination = if s3.is_null() {
        "pvc/xb-1".to_owned()
    } else {
        format!("s3://{}/db-1-full", folder.join("/"))
    };

    json!({"state": "Succeeded", "completed": NOW, "destination": destination, "s3": s3})
}

/// Takes a test backup on both sites, and returns the report of `verify` once they have succeeded.
pub(super) fn verify_test_backups(stored: &StoredSites, flags: &str) -> Value {
    let flags = format!("--test-backup {flags}");
    verify_once(stored, &flags);
    for site in SITES {
        complete_backups(stored.site(site).api);
    }
    verify_once(stored, &flags)
}

/// Runs the next command of a report, and returns its JSON report.
#[track_caller]
pub(super) fn follow(stored: &StoredSites, report: &Value) -> Value {
    let line = report["next"]
        .as_str()
        .unwrap()
        .strip_prefix("leeward ")
        .unwrap();
    let line = line.replace(" --kubeconfig ../kubeconfig", "");
    run(stored, &format!("{line} --format json"))
        .success()
        .json()
}

/// Returns a field of the verdict of each cluster.
pub(super) fn per_cluster(list: &Value, pointer: &str) -> Value {
    let rows = list["clusters"]
        .as_array()
        .unwrap_or_else(|| panic!("{list:#}"));
    rows.iter()
        .map(|row| row.pointer(pointer).cloned().unwrap_or_default())
        .collect()
}
