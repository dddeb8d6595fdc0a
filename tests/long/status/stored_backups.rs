//! With keys, `status` checks the newest backups and their binlogs in the buckets.
//!
//! The failover of both sites is merged at 10:00, and `status` runs at 12:00.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::http::{Request, Response};
use crate::support::kube_api::pxc_path;
use crate::support::repo::Run;
use crate::support::s3::{KEY_FILE, dead_endpoint};
use crate::support::stored_sites::{StoredSites, unwrapped};
use crate::support::two_sites::SITES;

const JSON_WITH_SECRETS: [&str; 3] = ["--read-secrets", "--format", "json"];

fn status(stored: &StoredSites, flags: &[&str]) -> Run {
    stored.leeward_at("2026-11-22T12:00:00Z", &[&["status"], flags].concat())
}

#[track_caller]
fn entry_of(run: &Run, site: &str) -> Value {
    assert_eq!(run.code, 0, "{run:?}");
    let report = run.json();
    let mut entries = report["incidents"].as_array().unwrap().iter();
    let entry = entries.find(|entry| entry["cluster"] == format!("{site}:shop/db"));
    entry.unwrap().clone()
}

fn next_command(entry: &Value) -> &str {
    entry["next"].as_str().unwrap()
}

/// Returns two resumed sites whose operators both report 11:41. Only `eu` has a gap.
fn sites_with_a_gap() -> StoredSites {
    let stored = StoredSites::resumed();
    for (name, last_binlog) in [("eu", "678-700"), ("us", "391-700")] {
        let site = stored.site(name);
        site.add_backup("first", "10:30", 100);
        site.set_backup_status("first", "latestRestorableTime", "2026-11-22T11:41:00Z");
        site.add_binlog("10:40", "90-390");
        site.add_binlog("11:40", last_binlog);
    }
    stored
}

#[test]
fn a_gap_ends_the_restorable_time_and_calls_for_a_new_backup() {
    let stored = sites_with_a_gap();

    let run = status(&stored, &JSON_WITH_SECRETS);
    let (eu, us) = (entry_of(&run, "eu"), entry_of(&run, "us"));
    let point = |at| json!({"at": at, "backup": "first", "by_binlogs": true, "needs": null, "checked": true});
    assert_eq!(eu["clock"]["restorable"], point("2026-11-22T10:41:00Z"));
    assert_eq!(us["clock"]["restorable"], point("2026-11-22T11:41:00Z"));
    assert_eq!(eu["clock"]["point_in_time"]["state"], "gap");
    assert_eq!(eu["live"]["confirmed_backup"], Value::Null);
    assert_eq!(
        next_command(&eu),
        "leeward verify --incident outage --cluster eu:shop/db --test-backup --kubeconfig ../kubeconfig --secrets values"
    );
    assert!(
        next_command(&us).contains(
            "--stage failback --cluster us:shop/db --kubeconfig ../kubeconfig --read-secrets"
        ),
        "{us}"
    );

    let run = status(&stored, &["--read-secrets"]);
    let gap = "gap eu:shop/db: the binlogs on `new-binlogs` lack 287 transactions between \
               2026-11-22 10:41 UTC and 2026-11-22 11:40 UTC";
    assert!(unwrapped(&run).contains(gap), "{run:?}");
    assert_eq!(run.stdout.matches("  gap  ").count(), 1, "{run:?}");

    // A backup after the gap closes it.
    stored.site("eu").add_backup("second", "11:50", 700);
    let eu = entry_of(&status(&stored, &JSON_WITH_SECRETS), "eu");
    assert_eq!(eu["live"]["confirmed_backup"], "second");
    assert_eq!(eu["clock"]["unusable_backup"], Value::Null);
}

#[test]
fn without_keys_the_time_is_only_the_report_of_the_operator() {
    let stored = sites_with_a_gap();

    let run = status(&stored, &["--cluster", "eu:db"]);

    let text = unwrapped(&run);
    assert!(
        text.contains("The operator reports a restore point at 2026-11-22 11:41 UTC")
            && text.contains("`leeward backups --verify --read-secrets` checks it")
            && !text.contains("You can restore"),
        "{run:?}"
    );
    assert_eq!(stored.new.s3.request_lines(), Vec::<String>::new());
    assert!(!stored.site("eu").api.received("/secrets"));
}

#[test]
fn a_damaged_backup_confirms_nothing_and_is_not_the_newest_good_one() {
    let stored = StoredSites::failed_over();
    for name in SITES {
        stored.site(name).add_backup("first", "10:30", 100);
    }
    stored.site("us").add_backup("second", "11:00", 200);
    let damaged = stored.site("eu").add_backup("second", "11:00", 200);
    damaged.lose_a_chunk();

    let run = status(&stored, &JSON_WITH_SECRETS);
    let (eu, us) = (entry_of(&run, "eu"), entry_of(&run, "us"));
    assert_eq!(eu["clock"]["newest_backup"]["name"], "first");
    assert_eq!(eu["clock"]["restorable"]["at"], "2026-11-22T10:30:30Z");
    assert!(next_command(&eu).contains("--test-backup"), "{eu}");
    assert!(
        next_command(&us).contains("--stage resume --cluster us:shop/db --confirmed-backup second --kubeconfig ../kubeconfig --read-secrets"),
        "{us}"
    );

    // The first backup is read only where the second one is damaged.
    let lists_first = |site: &'static str| {
        stored.new.s3.count_requests(|request: &Request| {
            let key = request.header("authorization").unwrap_or_default();
            key.contains(&format!("sesame-{site}/")) && request.query.contains("10%3A30")
        })
    };
    assert!(lists_first("eu") > 0 && lists_first("us") == 0);

    let run = status(&stored, &["--read-secrets"]);
    let text = unwrapped(&run);
    assert!(
        text.contains("damaged eu:shop/db: do not restore `second`: ") && text.contains("ibdata1"),
        "{run:?}"
    );
}

#[test]
fn a_damaged_backup_on_the_original_storage_is_replaced_before_a_failback() {
    let stored = StoredSites::start();
    stored
        .site("eu")
        .add_backup("home", "03:00", 50)
        .lose_a_chunk();
    stored.fail_over();
    stored.resume();
    stored.site("eu").add_backup("first", "10:30", 100);

    let eu = entry_of(&status(&stored, &JSON_WITH_SECRETS), "eu");

    assert_eq!(eu["live"]["confirmed_backup"], "first");
    assert!(
        next_command(&eu).contains(
            "--test-backup --test-storage old --kubeconfig ../kubeconfig --secrets values"
        ),
        "{eu}"
    );
}

#[test]
fn a_key_file_goes_only_to_the_storage_that_backups_have_moved_to() {
    let stored = StoredSites::start();
    stored.site("eu").add_backup("before", "03:00", 50);
    stored.fail_over();
    stored
        .site("eu")
        .add_backup("first", "10:30", 100)
        .lose_a_chunk();
    std::fs::write(stored.sites.repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();

    let flags = ["--credentials", "../keys.env", "--format", "json"];
    let eu = entry_of(&status(&stored, &flags), "eu");

    assert_eq!(eu["clock"]["unusable_backup"]["name"], "first");
    assert_eq!(eu["clock"]["restorable"]["checked"], false);
    assert!(
        next_command(&eu).contains("--credentials ../keys.env"),
        "{eu}"
    );
    assert_eq!(
        stored.site("eu").old.s3.request_lines(),
        Vec::<String>::new()
    );

    let flags = ["--credentials", "old=../keys.env", "--format", "json"];
    let eu = entry_of(&status(&stored, &flags), "eu");
    assert_eq!(
        eu["clock"]["checked_backups"][1]["restorability"]["data"]["state"],
        "complete"
    );
}

#[test]
fn a_key_file_is_refused_if_the_sites_use_different_servers() {
    let stored = StoredSites::failed_over();
    stored.site("eu").add_backup("first", "10:30", 100);
    std::fs::write(stored.sites.repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();
    let cluster = pxc_path("shop", "perconaxtradbclusters", "db");
    stored.site("us").api.change(&cluster, |object| {
        object["spec"]["backup"]["storages"]["new"]["s3"]["endpointUrl"] = dead_endpoint().into();
    });

    let run = status(&stored, &["--credentials", "../keys.env"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.error_text().ends_with("hint: --cluster CLUSTER\n"),
        "{run:?}"
    );
    assert_eq!(stored.new.s3.request_lines(), Vec::<String>::new());
    status(
        &stored,
        &["--credentials", "../keys.env", "--cluster", "eu:shop/db"],
    )
    .success();
    assert!(!stored.new.s3.request_lines().is_empty());
}

#[test]
fn a_key_file_in_the_variable_is_used_only_if_it_names_its_storage() {
    let stored = StoredSites::failed_over();
    stored.site("eu").add_backup("first", "10:30", 100);
    std::fs::write(stored.sites.repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();
    let sends_requests = |value| {
        let args = ["status", "--kubeconfig", "../kubeconfig"];
        let repo = &stored.sites.repo;
        repo.leeward_with_env(&args, &[("LEEWARD_CREDENTIALS", value)])
            .success();
        !stored.new.s3.request_lines().is_empty()
    };

    assert!(!sends_requests("../keys.env"));
    assert!(sends_requests("new=../keys.env"));
}

#[test]
fn a_missing_key_file_is_refused_only_if_it_was_typed() {
    let stored = StoredSites::failed_over();
    assert_eq!(status(&stored, &["--credentials", "nope"]).code, REFUSED);

    let args = ["status", "--kubeconfig", "../kubeconfig"];
    let variables = [("LEEWARD_CREDENTIALS", "nope"), ("LEEWARD_CA_FILE", "nope")];
    let run = stored.sites.repo.leeward_with_env(&args, &variables);
    run.assert_clean_exit();
}

#[test]
fn a_storage_that_hangs_is_reported_as_not_checked_in_time() {
    let stored = sites_with_a_gap();
    stored.new.s3.set_response(Response::Stall);

    let started = Instant::now();
    let run = status(&stored, &["--read-secrets", "--timeout", "4"]);

    assert!(started.elapsed() < Duration::from_secs(30), "{run:?}");
    let text = unwrapped(&run);
    assert!(
        run.code == 0
            && text.contains("unchecked backup `first`: the storage did not")
            && !text.contains("You can restore"),
        "{run:?}"
    );
}

#[test]
fn binlogs_that_do_not_reach_an_old_backup_are_named() {
    let stored = StoredSites::resumed();
    stored.site("eu").add_backup("first", "10:30", 100);
    stored.site("us").add_backup("first", "11:58", 100);

    let run = status(&stored, &["--read-secrets"]);

    let text = unwrapped(&run);
    assert!(
        run.code == 0
            && text.contains("eu:shop/db: no binlog on `new-binlogs` reaches backup `first`")
            && !text.contains("us:shop/db: no binlog"),
        "{run:?}"
    );
}
