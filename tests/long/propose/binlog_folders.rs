//! Tests that each incident of a cluster gets its own binlog folder, and keeps it.

use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

const FAILOVER: &str = "--storage old --to new";

fn binlog_bucket(sites: &TwoSites, site: &str) -> String {
    let spec = sites.build_spec(site);
    let storage = spec["pitr"]["storageName"].as_str().unwrap();
    spec["storages"][storage]["s3"]["bucket"]
        .as_str()
        .unwrap()
        .to_owned()
}

/// Removes all overlays with a commit that has no trailer, like a squashed cleanup.
fn restore_files(sites: &TwoSites, commit: &str) {
    sites.repo.git(&["read-tree", "-u", "--reset", commit]);
    sites.repo.commit("End the incident");
}

#[test]
fn folders_are_numbered_for_each_cluster_and_target() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.add_targets(&["nas"]);
    let original = sites.repo.rev_parse("main");

    for (incident, target, expected) in [
        ("first", "new", "dr/eu/db/binlogs"),
        ("second", "new", "dr/eu/db/binlogs-2"),
        ("third", "nas", "backups/eu/db/binlogs"),
    ] {
        sites.propose_and_merge(&format!(
            "--incident {incident} --storage old --to {target}"
        ));
        assert_eq!(binlog_bucket(&sites, "eu"), expected);
        sites.propose_and_merge("--stage resume --confirmed-backup b");
        assert_eq!(binlog_bucket(&sites, "eu"), expected);
        restore_files(&sites, &original);
    }

    sites.run_and_merge(&format!("leeward propose --all {FAILOVER}"));
    assert_eq!(binlog_bucket(&sites, "eu"), "dr/eu/db/binlogs-3");
    assert_eq!(binlog_bucket(&sites, "us"), "dr/us/db/binlogs");
}

#[test]
fn an_incident_that_awaits_its_cleanup_counts() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.propose_and_merge(&format!("--incident first {FAILOVER}"));
    sites.propose_and_merge("--stage resume --confirmed-backup b");
    sites.propose_and_merge("--stage failback --confirmed-backup b");

    sites.propose_and_merge(&format!("--incident second {FAILOVER}"));
    assert_eq!(binlog_bucket(&sites, "eu"), "dr/eu/db/binlogs-2");
}

#[test]
fn an_open_incident_keeps_a_folder_that_was_used_before() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let original = sites.repo.rev_parse("main");
    let propose = format!("propose --cluster eu:db --incident second {FAILOVER}");
    let args: Vec<&str> = propose.split(' ').collect();
    let branch = "leeward/second/protect";
    sites.repo.leeward(&args).success();
    sites.repo.git(&["branch", "-m", branch, "set-aside"]);
    sites.propose_and_merge(&format!("--incident first {FAILOVER}"));
    restore_files(&sites, &original);
    sites.repo.git(&["branch", "-m", "set-aside", branch]);

    sites.repo.leeward(&args).success();
    sites.repo.git(&["merge", "-q", "--no-edit", branch]);
    sites.repo.git(&["branch", "-q", "-D", branch]);
    assert_eq!(binlog_bucket(&sites, "eu"), "dr/eu/db/binlogs");
    sites.propose_and_merge("--stage resume --confirmed-backup b");
    assert_eq!(binlog_bucket(&sites, "eu"), "dr/eu/db/binlogs");
}
