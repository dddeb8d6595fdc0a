//! Operator 1.20 replays no binlogs for a `crVersion` of 1.17. No command may promise that it does.

use serde_json::Value;

use super::two_clusters::find_cluster;
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::repo::Run;
use crate::support::s3::KEY_VARIABLES;
use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::two_sites::{MANIFEST, SITES, TwoSites};

const REMEDY: &str = "raise `spec.crVersion` to 1.18.0 or newer";
const BINLOG_END: &str = "2026-11-22T09:01:00Z";
const VERIFY_BACKUPS: &str = "backups --verify --read-secrets";

/// Gives both clusters `crVersion` 1.17, a backup and binlogs. `eu` runs operator 1.19.
fn with_old_clusters(stored: StoredSites) -> StoredSites {
    for name in SITES {
        stored
            .sites
            .edit(&format!("{name}/db.yaml"), "1.20.0", "1.17.0");
        let site = stored.site(name);
        site.set_cr_version("1.17.0");
        site.add_backup("daily", "08:00", 100);
        site.add_binlog("09:00", "90-150");
        site.set_backup_status("daily", "latestRestorableTime", BINLOG_END);
    }
    stored.site("eu").api.put(operator_pod("1.19.0"));
    stored
}

fn configure_operator(stored: &StoredSites, site: &str, version: &str) {
    let context = format!("context: {site}");
    let with_version = format!("{context}, operatorVersion: {version}");
    stored.sites.edit("leeward.yaml", &context, &with_version);
}

fn run(stored: &StoredSites, command: &str) -> Run {
    let args: Vec<&str> = command.split(' ').chain(["--format", "json"]).collect();
    stored.leeward(&args)
}

/// Asserts that a command promises the binlogs of `eu`, and names the remedy for those of `us`.
fn assert_only_eu_replays(stored: &StoredSites, command: &str) {
    for site in SITES {
        let run = run(stored, &format!("{command} --cluster {site}:shop/db"));
        assert_eq!(
            run.stdout.contains(BINLOG_END),
            site == "eu",
            "{command}: {run:?}"
        );
        assert_eq!(
            run.stdout.contains(REMEDY),
            site == "us",
            "{command}: {run:?}"
        );
    }
}

fn assert_checks_agree(stored: &StoredSites) {
    for command in [
        VERIFY_BACKUPS,
        "check --read-secrets",
        "status --read-secrets",
        "diagnose --read-secrets",
        "diagnose",
    ] {
        assert_only_eu_replays(stored, command);
    }

    for site in SITES {
        let flags = "--wait-timeout 0 --secrets values --restore-manifest ../restore.yaml";
        run(stored, &format!("verify --cluster {site}:shop/db {flags}"));
        let text = stored.sites.repo.read("../restore.yaml");
        let manifest: Value = serde_yaml::from_str(&text).unwrap();
        assert_eq!(manifest["spec"]["pitr"].is_object(), site == "eu", "{text}");
        assert_eq!(text.contains(REMEDY), site == "us", "{text}");
    }
}

#[test]
fn all_commands_follow_the_running_operator() {
    let stored = with_old_clusters(StoredSites::resumed());
    stored.site("us").api.put(operator_pod("1.20.0"));
    configure_operator(&stored, "us", "1.17.0");

    assert_checks_agree(&stored);
}

#[test]
fn all_commands_follow_the_configured_operator_if_its_pods_are_hidden() {
    let stored = with_old_clusters(StoredSites::resumed());
    for (site, version) in [("eu", "1.19.0"), ("us", "1.20.0")] {
        stored.site(site).api.deny("list", "pods");
        configure_operator(&stored, site, version);
    }

    assert_checks_agree(&stored);
    assert_only_eu_replays(&stored, "status");
}

#[test]
fn a_cr_version_that_git_lacks_comes_from_the_live_cluster() {
    let stored = with_old_clusters(StoredSites::resumed());
    stored.site("us").api.put(operator_pod("1.20.0"));
    stored.sites.edit("us/db.yaml", "  crVersion: 1.17.0\n", "");

    assert_checks_agree(&stored);
}

#[test]
fn a_check_of_git_alone_uses_the_configured_operator() {
    let sites = TwoSites::new("clusters:\n  'us:shop/db': {operatorVersion: 1.20.0}\n");
    sites.edit(MANIFEST, "1.20.0", "1.17.0");

    for site in SITES {
        let cluster = format!("{site}:shop/db");
        let run = sites
            .repo
            .leeward(&["check", "--cluster", &cluster, "--format", "json"]);
        assert_eq!(run.stdout.contains(REMEDY), site == "us", "{run:?}");
    }
}

#[test]
fn an_unknown_operator_promises_nothing() {
    let stored = with_old_clusters(StoredSites::resumed());

    assert_checks_agree(&stored);
    assert_eq!(run(&stored, VERIFY_BACKUPS).code, EXTERNAL);
}

#[test]
fn the_remedy_is_a_newer_cr_version_and_no_new_backup() {
    let stored = with_old_clusters(StoredSites::start());
    stored.site("us").api.put(operator_pod("1.20.0"));

    let failed = run(&stored, VERIFY_BACKUPS);
    assert_eq!(failed.code, FOUND);
    assert_eq!(
        find_cluster(&failed, "us:shop/db")["needs_full_backup"],
        false
    );
    let without_keys = run(&stored, "check");
    assert_eq!(without_keys.code, FOUND);
    assert!(
        without_keys.stdout.contains("binlogs-unusable"),
        "{without_keys:?}"
    );

    stored.site("us").set_cr_version("1.18.0");
    assert_eq!(run(&stored, VERIFY_BACKUPS).code, SUCCESS);
}

#[test]
fn the_manifest_of_a_copy_gets_no_pitr() {
    let stored = with_old_clusters(StoredSites::start());
    stored.site("us").api.put(operator_pod("1.20.0"));
    stored.fail_over();

    for site in SITES {
        stored.site(site).set_cr_version("1.17.0");
        let copy = run(
            &stored,
            &format!("backups --cluster {site}:shop/db --copy-to new --read-secrets"),
        );
        assert_eq!(copy.stdout.contains(BINLOG_END), site == "eu", "{copy:?}");
        assert_eq!(copy.stderr.contains(REMEDY), site == "us", "{copy:?}");
    }
}

#[test]
fn a_manifest_from_a_bucket_alone_names_the_condition() {
    let stored = with_old_clusters(StoredSites::start());
    let endpoint = stored.site("us").old.endpoint();
    let command = format!(
        "backups --verify --url {endpoint}/pxc/us --cluster shop/db --restore-manifest ../restore.yaml"
    );

    let repo = &stored.sites.repo;
    repo.leeward_with_env(&command.split(' ').collect::<Vec<_>>(), &KEY_VARIABLES);

    assert!(repo.read("../restore.yaml").contains(REMEDY));
}
