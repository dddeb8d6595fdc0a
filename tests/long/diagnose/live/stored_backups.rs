//! With keys, `diagnose` checks the newest backups and their binlogs in the buckets.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::diagnose::live::{cause_and_confidence, cause_name, field};
use crate::support::http::Response;
use crate::support::kube_api::pxc_path;
use crate::support::repo::Run;
use crate::support::s3::{KEY_FILE, s3_error};
use crate::support::stored_backup::gtid_cache;
use crate::support::stored_sites::{StoredSites, unwrapped};

const JSON_WITH_SECRETS: [&str; 3] = ["--read-secrets", "--format", "json"];

fn diagnose(stored: &StoredSites, site: &str, flags: &[&str]) -> Run {
    let cluster = format!("{site}:shop/db");
    stored.leeward(&[&["diagnose", "--cluster", &cluster], flags].concat())
}

/// Gives both sites a backup for which the operator reports 09:41. Only `eu` has a gap.
fn add_gap(stored: &StoredSites) {
    for (name, last_binlog) in [("eu", "678-700"), ("us", "391-700")] {
        let site = stored.site(name);
        site.add_backup("nightly", "03:00", 100);
        site.set_backup_status("nightly", "latestRestorableTime", "2026-11-22T09:41:00Z");
        site.add_binlog("04:00", "90-390");
        site.add_binlog("09:40", last_binlog);
    }
}

fn sites_with_a_gap() -> StoredSites {
    let stored = StoredSites::start();
    add_gap(&stored);
    stored
}

#[test]
fn a_gap_after_the_newest_backup_is_not_healthy() {
    let stored = sites_with_a_gap();

    let us = diagnose(&stored, "us", &JSON_WITH_SECRETS);
    assert_eq!(cause_name(&us), "Healthy", "{us:?}");
    assert_eq!(field(&us, "/clock/0/restorable/at"), "2026-11-22T09:41:00Z");
    assert_eq!(field(&us, "/clock/0/restorable/checked"), true);

    let eu = diagnose(&stored, "eu", &JSON_WITH_SECRETS);
    assert_eq!(cause_and_confidence(&eu), "NotRestorable (certain)");
    assert_eq!(field(&eu, "/calls_for"), "take-backup");

    let run = diagnose(&stored, "eu", &["--read-secrets"]);
    insta::assert_snapshot!("gap", run.stdout);
}

#[test]
fn during_an_incident_the_next_step_is_a_test_backup() {
    let stored = StoredSites::resumed();
    add_gap(&stored);

    let run = diagnose(&stored, "eu", &JSON_WITH_SECRETS);

    assert_eq!(
        field(&run, "/next"),
        "leeward verify --incident outage --cluster eu:shop/db --test-backup --secrets values --kubeconfig ../kubeconfig --context eu"
    );
}

#[test]
fn a_gap_before_the_newest_backup_is_named_and_needs_no_action() {
    let stored = sites_with_a_gap();
    stored.fail_over();
    stored.resume();
    let eu = stored.site("eu");
    eu.add_backup("after", "09:50", 700);
    eu.add_binlog("09:55", "678-720");

    let run = diagnose(&stored, "eu", &["--read-secrets"]);

    let text = unwrapped(&run);
    assert!(
        text.starts_with("Healthy: ")
            && text.contains("lack 577 transactions between the end of `nightly` and")
            && text.contains("You can restore to 2026-11-22 09:56 UTC (binlogs after `after`)")
            && !text.contains("take a new full backup"),
        "{run:?}"
    );
}

#[test]
fn a_damaged_newest_backup_is_named_and_an_older_one_is_restored() {
    let stored = StoredSites::start();
    let eu = stored.site("eu");
    eu.add_backup("nightly", "03:00", 100);
    eu.add_backup("manual", "08:00", 300).lose_a_chunk();
    eu.add_binlog("09:00", "90-400");
    std::fs::write(stored.sites.repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();

    let run = diagnose(&stored, "eu", &["--credentials", "../keys.env"]);

    let text = unwrapped(&run);
    assert!(
        text.starts_with("NotRestorable: ")
            && text.contains("damaged do not restore `manual`: ")
            && text.contains("You can restore to 2026-11-22 09:01 UTC (binlogs after `nightly`)")
            && text.contains("a restore has to start from an older backup")
            && !text.contains("only a new full backup")
            && !text.contains("failover"),
        "{run:?}"
    );
    assert!(!eu.api.received("/secrets"));
}

#[test]
fn without_keys_or_probes_the_time_is_only_the_report_of_the_operator() {
    let stored = sites_with_a_gap();

    for flags in [&["--read-secrets", "--no-probe"][..], &[]] {
        let run = diagnose(&stored, "eu", flags);
        let text = unwrapped(&run);
        assert!(
            text.contains("The operator reports a restore point at 2026-11-22 09:41 UTC")
                && text.contains("`leeward backups --verify --read-secrets` checks it")
                && !text.contains("You can restore"),
            "{run:?}"
        );
    }
    let requests = stored.site("eu").old.s3.request_lines();
    assert!(!requests.concat().contains("binlog_"), "{requests:?}");
}

#[test]
fn a_gap_that_the_operator_reports_needs_no_keys() {
    let stored = sites_with_a_gap();
    let conditions = json!([{"type": "PITRReady", "status": "False"}]);
    (stored.site("eu")).set_backup_status("nightly", "conditions", conditions);

    let run = diagnose(&stored, "eu", &["--format", "json"]);

    assert_eq!(cause_name(&run), "NotRestorable", "{run:?}");
    assert_eq!(field(&run, "/clock/0/restorable/by_binlogs"), false);
}

#[test]
fn saved_evidence_and_saved_diagnoses_keep_the_result() {
    let stored = sites_with_a_gap();
    let repo = &stored.sites.repo;
    let flags = [&JSON_WITH_SECRETS[..], &["--save", "../bundle"]].concat();
    let first = diagnose(&stored, "eu", &flags);
    stored.site("eu").old.s3.server.clear_requests();

    let again = repo.leeward(&["diagnose", "--evidence", "../bundle", "--format", "json"]);

    // Only the next command differs, because the evidence has no kubeconfig.
    let without_next = |run: &Run| {
        let mut report = run.json();
        report["next"] = Value::Null;
        report
    };
    assert_eq!(cause_name(&again), "NotRestorable");
    assert_eq!(without_next(&again), without_next(&first));
    assert_eq!(
        stored.site("eu").old.s3.request_lines(),
        Vec::<String>::new()
    );
    let objects = std::fs::read_to_string(repo.temp_dir().join("bundle/objects.json")).unwrap();
    assert!(!objects.contains("sesame"), "{objects}");

    std::fs::write(repo.temp_dir().join("diagnosis.json"), &first.stdout).unwrap();
    let line = "plan --cluster eu:db --storage old --to new --diagnosis ../diagnosis.json";
    let plan = repo.leeward(&line.split(' ').collect::<Vec<_>>());
    let text = unwrapped(&plan);
    assert!(
        text.contains("lack 287 transactions") && text.contains("diagnosis-contradicts"),
        "{plan:?}"
    );
}

#[test]
fn a_storage_that_hangs_does_not_extend_the_time_limit() {
    let stored = sites_with_a_gap();
    stored.site("eu").old.s3.set_response(Response::Stall);

    let started = Instant::now();
    let flags = [&JSON_WITH_SECRETS[..], &["--timeout", "5"]].concat();
    let run = diagnose(&stored, "eu", &flags);

    assert!(started.elapsed() < Duration::from_secs(30), "{run:?}");
    let data = field(&run, "/clock/0/checked_backups/0/restorability/data");
    assert_eq!(data["reason"], "timed-out", "{run:?}");
    assert_eq!(field(&run, "/clock/0/restorable/checked"), false);
}

#[test]
fn overdue_binlogs_make_healthy_uncertain() {
    let stored = StoredSites::start();
    let eu = stored.site("eu");
    eu.add_backup("nightly", "08:00", 100);
    eu.set_backup_status("nightly", "latestRestorableTime", "2026-11-22T09:58:00Z");
    stored.site("us").add_backup("nightly", "09:59", 100);

    let run = diagnose(&stored, "eu", &JSON_WITH_SECRETS);
    assert_eq!(cause_and_confidence(&run), "Healthy (likely)", "{run:?}");
    let text = unwrapped(&diagnose(&stored, "eu", &["--read-secrets"]));
    assert!(
        text.contains("no binlog on `old-binlogs` reaches backup `nightly`")
            && !text.contains("found no problem"),
        "{text}"
    );

    // The first upload after the backup is not due yet.
    let run = diagnose(&stored, "us", &JSON_WITH_SECRETS);
    assert_eq!(cause_and_confidence(&run), "Healthy (certain)", "{run:?}");
    let text = unwrapped(&diagnose(&stored, "us", &["--read-secrets"]));
    assert!(text.contains("the changes of the last minute."), "{text}");
}

#[test]
fn a_stopped_collector_is_named_although_binlogs_continue_the_backup() {
    let stored = StoredSites::start();
    let eu = stored.site("eu");
    eu.add_backup("nightly", "08:00", 100);
    eu.add_binlog("09:00", "90-120");
    eu.old.put("pxc", gtid_cache("eu/binlogs"));

    let args = ["diagnose", "--cluster", "eu:shop/db", "--read-secrets"];
    let text = unwrapped(&stored.leeward_at("2026-11-22T10:10:00Z", &args));

    assert!(
        text.contains("has written nothing to `old-binlogs` since 2026-11-22 09:59 UTC")
            && text.contains("why it has stopped"),
        "{text}"
    );
}

#[test]
fn a_storage_that_backups_have_left_decides_the_cause_only_if_it_is_named() {
    let stored = StoredSites::start();
    let (eu, us) = (stored.site("eu"), stored.site("us"));
    eu.add_backup("before", "01:00", 50);
    eu.add_backup("failed", "02:00", 60);
    eu.set_backup_status("failed", "state", "Failed");
    us.add_backup("before", "01:00", 50);
    stored.fail_over();
    stored.resume();
    add_gap(&stored);
    eu.old.s3.set_response(s3_error(404, "NoSuchBucket"));

    for (site, cause) in [("eu", "NotRestorable"), ("us", "Healthy")] {
        let run = diagnose(&stored, site, &JSON_WITH_SECRETS);
        assert_eq!(cause_name(&run), cause, "{run:?}");
        assert_eq!(run.json()["site"]["last_good"]["name"], "nightly");
        assert!(
            run.stdout
                .contains("storage `old` has failed, but no schedule"),
            "{run:?}"
        );
        assert_eq!(run.stdout.contains("--test-backup"), site == "eu");
    }

    let flags = [&JSON_WITH_SECRETS[..], &["--storage", "old"]].concat();
    let run = diagnose(&stored, "us", &flags);
    assert_eq!(cause_name(&run), "BucketMissing", "{run:?}");
}

#[test]
fn a_refused_key_from_a_file_is_attributed_to_the_file() {
    let stored = StoredSites::start();
    let s3 = &stored.site("eu").old.s3;
    s3.set_response(s3_error(403, "SignatureDoesNotMatch"));
    std::fs::write(stored.sites.repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();

    let run = diagnose(&stored, "eu", &["--credentials", "../keys.env"]);
    assert!(run.stdout.starts_with("SecretKeyWrong"), "{run:?}");
    assert!(
        run.stderr.contains("from the file `../keys.env`"),
        "{run:?}"
    );

    let run = diagnose(&stored, "eu", &["--read-secrets"]);
    assert!(!run.stderr.contains("from the file"), "{run:?}");
}

#[test]
fn binlogs_count_if_only_git_names_their_paused_storage() {
    let stored = sites_with_a_gap();
    stored
        .sites
        .edit("us/db.yaml", "enabled: true", "enabled: false");
    stored.apply();
    // Percona's Helm chart renders this while point-in-time recovery is off.
    let path = pxc_path("shop", "perconaxtradbclusters", "db");
    stored.site("us").api.change(&path, |cluster| {
        cluster["spec"]["backup"]["pitr"] = json!({"enabled": false});
    });

    let run = diagnose(&stored, "us", &JSON_WITH_SECRETS);

    assert_eq!(
        field(&run, "/clock/0/restorable/at"),
        "2026-11-22T09:41:00Z"
    );
    assert_eq!(field(&run, "/clock/0/restorable/checked"), true, "{run:?}");
}
