//! `check` and `status` use the lifecycle rules of the buckets, for each site's own folders.

use serde_json::{Value, json};

use crate::support::check::{check, healthy_sites};
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::support::readiness::site_entry;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;

fn finding_levels(report: &Value, site: &str) -> Vec<Value> {
    let findings = site_entry(report, site)["findings"]
        .as_array()
        .unwrap()
        .iter();
    findings
        .filter(|finding| finding["id"] == "bucket-lifecycle")
        .map(|finding| finding["level"].clone())
        .collect()
}

#[test]
fn check_warns_about_binlogs_that_expire_before_their_backup() {
    let stored = healthy_sites();
    stored.site("us").old.expire_after("us/binlogs", 1);

    let report = check(&stored, &[], SUCCESS);

    assert_eq!(finding_levels(&report, "us"), ["warn"]);
    assert!(finding_levels(&report, "eu").is_empty());
}

#[test]
fn unreadable_rules_leave_the_result_open_and_name_the_right() {
    let stored = healthy_sites();
    stored.site("us").old.deny_lifecycle_rules();

    let report = check(&stored, &[], EXTERNAL);

    assert_eq!(site_entry(&report, "us")["restore"], "cannot-tell");
    assert!(report.to_string().contains("s3:GetLifecycleConfiguration"));
}

#[test]
fn status_takes_its_deadline_from_the_rules() {
    let stored = StoredSites::start();
    for name in SITES {
        stored.site(name).add_backup("daily", "03:00", 100);
    }
    stored.fail_over();
    let store = stored.site("us").old;
    let clocks = |flags: &[&str]| {
        let args = [&["status", "--read-secrets", "--format=json"], flags].concat();
        let mut report = stored.leeward(&args).success().json();
        [0, 1].map(|index| report["incidents"][index]["clock"].take())
    };
    let is_open = |clock: &Value| clock.to_string().contains("whether lifecycle rules");

    store.expire_after("us/full", 2);
    let [eu, us] = clocks(&[]);
    assert_eq!(us["act_before"]["at"], "2026-11-25T00:00:00Z", "{us:#}");
    assert_eq!(eu["lifecycle"], Value::Null, "{eu:#}");
    assert!(!is_open(&eu) && !is_open(&us));

    let [_, us] = clocks(&["--lifecycle-days", "5"]);
    assert_eq!(us["lifecycle"]["days"], json!(5));

    store.deny_lifecycle_rules();
    assert!(clocks(&[]).iter().all(is_open));
}
