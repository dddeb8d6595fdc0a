//! The commands that `status` prints for two sites whose clusters have the same name.

use serde_json::json;

use crate::support::kube_api::pxc_path;
use crate::support::repo::Run;
use crate::support::stored_sites::{StoredSites, unwrapped};
use crate::support::two_sites::{NO_CONTEXTS, SITES, TwoSites};

const NOW: &str = "2026-11-22T12:00:00Z";

fn status(stored: &StoredSites) -> Run {
    stored.leeward_at(NOW, &["status"]).success()
}

fn next_commands(stored: &StoredSites) -> Vec<String> {
    let run = stored.leeward_at(NOW, &["status", "--format", "json"]);
    serde_json::from_value(run.json()["next_commands"].clone()).unwrap()
}

/// Runs a command that `status` has printed, and returns the sites that `branch` then changes.
fn run_and_list_sites(stored: &StoredSites, command: &str, branch: &str) -> Vec<&'static str> {
    let repo = &stored.sites.repo;
    let args: Vec<&str> = command.split(' ').skip(1).collect();
    repo.leeward_with_env(&args, &[("LEEWARD_NOW", NOW)])
        .success();

    let is_changed = |site: &&str| !repo.git(&["diff", "main", branch, "--", site]).is_empty();
    SITES.into_iter().filter(is_changed).collect()
}

#[test]
fn each_row_names_its_site() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --to new");

    let run = sites.repo.leeward(&["status"]).success();

    for site in SITES {
        let row = format!("\nold-1122  {site}:shop/db  old and 1 more → new");
        assert!(run.stdout.contains(&row), "{run:?}");
    }
}

#[test]
fn the_site_is_named_even_if_the_other_one_has_no_incident() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.propose_and_merge("--storage old --to new");

    let run = sites.repo.leeward(&["status"]).success();

    assert!(run.stdout.contains("\nold-1122  eu:shop/db  "), "{run:?}");
    assert_eq!(sites.read_status()["incidents"][0]["cluster"], "shop/db");
}

#[test]
fn one_command_verifies_all_clusters_unless_they_are_at_different_stages() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --to new");
    assert_eq!(
        sites.read_status()["next_commands"],
        json!(["leeward verify --incident old-1122 --test-backup"])
    );

    sites.propose_and_merge("--stage resume --confirmed-backup full-1");

    assert_eq!(
        sites.read_status()["next_commands"],
        json!([
            "leeward verify --incident old-1122 --cluster eu:shop/db",
            "leeward verify --incident old-1122 --cluster us:shop/db --test-backup"
        ])
    );
}

#[test]
fn clusters_that_are_ready_for_a_stage_share_one_command() {
    let stored = StoredSites::failed_over();
    for site in SITES {
        stored.site(site).add_backup("first", "10:30", 100);
    }

    let command = "leeward propose --incident outage --stage resume --kubeconfig ../kubeconfig";
    assert!(
        status(&stored)
            .stdout
            .ends_with(&format!("Next: {command}\n"))
    );
    assert_eq!(
        run_and_list_sites(&stored, command, "leeward/outage/resume"),
        SITES
    );
}

#[test]
fn the_command_keeps_a_cluster_that_is_on_the_branch_already() {
    let stored = StoredSites::failed_over();
    let branch = "leeward/outage/resume";
    stored.site("eu").add_backup("first", "10:30", 100);
    let commands = next_commands(&stored);
    assert_eq!(run_and_list_sites(&stored, &commands[0], branch), ["eu"]);

    stored.site("us").add_backup("first", "11:00", 100);

    let commands = next_commands(&stored);
    assert_eq!(run_and_list_sites(&stored, &commands[1], branch), SITES);
}

#[test]
fn a_failback_is_next_only_after_a_backup_on_the_original_storage() {
    let stored = StoredSites::start();
    stored.site("eu").add_backup("home", "03:00", 50);
    stored.fail_over();
    stored.resume();
    for site in SITES {
        stored.site(site).add_backup("first", "10:30", 100);
    }

    let run = status(&stored);
    let text = unwrapped(&run);
    assert!(
        text.contains("waiting a failback needs a new backup on `old`")
            && text.contains("--cluster us:shop/db --test-backup --test-storage old")
            && !text.contains("Next:"),
        "{run:?}"
    );

    let backup = pxc_path("shop", "perconaxtradbclusterbackups", "home");
    stored.site("eu").api.change(&backup, |backup| {
        backup["metadata"]["creationTimestamp"] = "2026-11-22T11:00:00Z".into();
    });

    assert_eq!(
        next_commands(&stored),
        [
            "leeward propose --incident outage --stage failback --cluster eu:shop/db --kubeconfig ../kubeconfig"
        ]
    );
    assert!(unwrapped(&status(&stored)).contains("waiting us:shop/db: a failback needs"));
}

#[test]
fn without_the_cluster_the_stage_after_verify_is_named() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --to new");

    let run = sites.repo.leeward(&[]).success();

    assert!(
        unwrapped(&run).contains("stage resume is next. It needs a verified backup"),
        "{run:?}"
    );
}

#[test]
fn a_superseded_incident_adds_no_command_if_its_successor_is_listed() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.propose_and_merge("--incident first --storage old --action buffer --size 1Gi");
    let args = "propose --cluster eu:db --incident second --storage buffer --to new";
    let args: Vec<&str> = args.split(' ').collect();
    (sites.repo.leeward_with_env(&args, &[("LEEWARD_NOW", NOW)])).success();
    sites.repo.fast_forward("leeward/second/protect");

    let all = sites.repo.leeward(&["status"]).success();
    let first = sites.repo.leeward(&["status", "--incident", "first"]);

    // The id of a buffer also selects the failover after it.
    for run in [all, first] {
        let next = "Next: leeward verify --incident second --test-backup\n";
        assert!(run.stdout.ends_with(next), "{run:?}");
    }
}

#[test]
fn a_merged_rotation_leads_to_the_revocation_and_the_cleanup() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --action rotate");

    let run = sites.repo.leeward(&[]).success();

    let revoke =
        "hint: leeward key --storage old --credentials FILE --admin-credentials FILE --revoke";
    assert_eq!(run.stdout.matches(revoke).count(), 1, "{run:?}");
    assert!(unwrapped(&run).contains("stage cleanup is next"), "{run:?}");
}
