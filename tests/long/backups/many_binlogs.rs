//! In a folder with very many binlogs, only those that can change the result are read.

use serde_json::Value;

use crate::support::binlog_history::BinlogHistory;
use crate::support::s3::{KEY_VARIABLES, url_contains};
use crate::support::stored_sites::{StoredSites, operator_pod};

/// Returns sites on which `eu` has `count` binlogs, of which 58 follow its backup.
fn sites_with_history(count: i64) -> (StoredSites, BinlogHistory) {
    let stored = StoredSites::start();
    stored
        .sites
        .edit("eu/db.yaml", "pxc/eu/binlogs", "pxc/binlogs");
    stored.apply();
    stored
        .site("eu")
        .add_backup("daily", "09:00", (count - 58).unsigned_abs());

    let history = BinlogHistory::new(count, "2026-11-22T09:58:00Z");
    history.serve(stored.site("eu").old);
    stored.site("eu").api.put(operator_pod("1.20.0"));
    (stored, history)
}

fn binlog_result(report: &Value) -> Value {
    report["clusters"][0]["backups"][0]["restorability"]["binlogs"][0].clone()
}

fn verify_live(stored: &StoredSites) -> Value {
    let args = [
        "backups",
        "--verify",
        "--read-secrets",
        "--cluster=eu:db",
        "--format=json",
    ];
    binlog_result(&stored.leeward(&args).json())
}

fn verify_url(stored: &StoredSites) -> Value {
    let url = format!("{}/pxc", stored.site("eu").old.endpoint());
    let args = ["backups", "--verify", "--url", &url, "--format=json"];
    binlog_result(
        &stored
            .sites
            .repo
            .leeward_with_env(&args, &KEY_VARIABLES)
            .json(),
    )
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_years_of_binlogs_take_a_few_pages() {
    let (stored, _) = sites_with_history(1_000_000);

    let result = verify_live(&stored);
    let check = stored
        .leeward(&[
            "check",
            "--read-secrets",
            "--cluster=eu:db",
            "--format=json",
        ])
        .json();

    assert_eq!(result["state"], "continuous", "{result}");
    assert_eq!(check["clusters"][0]["restore"], "ready", "{check}");
    assert!(
        stored
            .site("eu")
            .old
            .s3
            .count_requests(url_contains("%2Fbinlog_"))
            < 20
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_gap_is_found_without_reading_every_set_and_a_late_upload_fills_it() {
    let (stored, mut history) = sites_with_history(6000);
    let store = stored.site("eu").old;
    history.transactions.insert(5990, "5988-5989".to_owned());
    history.serve(store);

    for verify in [verify_live, verify_url] {
        store.s3.server.clear_requests();
        assert_eq!(verify(&stored)["state"], "gap");
        assert!(store.s3.count_requests(url_contains("-gtid-set")) < 2100);
    }

    history.transactions.insert(3, "3-5990".to_owned());
    history.late_upload = Some(3);
    history.serve(store);
    store.s3.server.clear_requests();
    assert_eq!(verify_live(&stored)["state"], "continuous");
    // The periods of the listing neither overlap nor leave a binlog out.
    assert_eq!(
        store
            .s3
            .count_requests(|request| request.path.ends_with("-gtid-set")),
        6000
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_set_that_repeats_a_much_older_one_is_noticed() {
    let (stored, mut history) = sites_with_history(3000);
    assert_eq!(verify_url(&stored)["state"], "continuous");

    history.transactions.insert(3000, "7".to_owned());
    history.serve(stored.site("eu").old);

    let result = verify_url(&stored);
    assert!(result.to_string().contains("the same GTID set"), "{result}");
}
