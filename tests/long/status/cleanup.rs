//! `status` during and after a cleanup, the last stage of an incident. A cleanup deletes the
//! incident file, whereas other stages change that file.
//!
//! `TwoSites` has a cluster `db` in each of the folders `eu` and `us`.

use serde_json::json;

use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

#[test]
fn an_open_cleanup_is_shown_only_for_its_cluster() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --to new");
    sites.propose_and_merge("--stage resume --confirmed-backup full-1");
    sites
        .repo
        .leeward(&["propose", "--cluster", "eu:db", "--stage", "cleanup"])
        .success();

    let status = sites.read_status();
    let [eu, us] = status["incidents"].as_array().unwrap().as_slice() else {
        panic!("{status}")
    };

    assert_eq!(eu["proposed"]["stage"], "cleanup");
    assert_eq!(
        eu["next"],
        "leeward preview --head leeward/old-1122/cleanup"
    );
    assert!(us["proposed"].is_null(), "{us}");
}

#[test]
fn a_merged_cleanup_is_no_revert_when_backups_return_to_the_old_storage() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let repo = &sites.repo;
    sites.unshare_base("eu");
    repo.commit("Give eu its own manifest");
    sites.propose_and_merge("--storage old --to new");
    sites.propose_and_merge("--stage resume --confirmed-backup full-1");
    repo.leeward(&["propose", "--cluster", "eu:db", "--stage", "cleanup"])
        .success();
    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "--no-edit",
        "leeward/old-1122/cleanup",
    ]);

    sites.edit("eu/db.yaml", "storageName: new\n", "storageName: old\n");

    let status = sites.read_status();
    assert_eq!(status["incidents"], json!([]), "{status}");
    assert_eq!(status["findings"], json!([]), "{status}");
}

#[test]
fn a_revert_is_reported_even_if_it_is_merged_together_with_a_cleanup() {
    let sites = TwoSites::new(NO_CONTEXTS);
    let repo = &sites.repo;
    sites.run_and_merge("leeward propose --incident other --cluster us:db --storage old --to new");
    let reverted_commit = repo.rev_parse("HEAD");
    sites.propose_and_merge("--incident own --storage old --to new");
    sites.propose_and_merge("--incident own --stage resume --confirmed-backup full-1");

    // The branch ends with leeward's cleanup of `eu`, on top of the revert for `us`.
    repo.git(&["switch", "-q", "-c", "both"]);
    repo.git(&["revert", "--no-edit", &reverted_commit]);
    sites.propose_and_merge("--incident own --stage cleanup");
    repo.git(&["switch", "-q", "main"]);
    repo.git(&["merge", "-q", "--no-ff", "--no-edit", "both"]);

    let status = sites.read_status();
    assert_eq!(status["findings"][0]["id"], "stage-reverted", "{status}");
    assert_eq!(status["incidents"][0]["incident"], "other", "{status}");
}
