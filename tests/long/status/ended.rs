//! An incident that has ended leaves no row and no warning behind.

use serde_json::{Value, json};

use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

#[track_caller]
fn assert_is_empty(status: &Value) {
    assert_eq!(status["incidents"], json!([]), "{status:#}");
    assert_eq!(status["findings"], json!([]), "{status:#}");
}

fn resumed() -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.propose_and_merge("--storage old --to new");
    sites.propose_and_merge("--stage resume --confirmed-backup full-1");
    sites
}

fn reverted() -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.propose_and_merge("--storage old --to new");
    sites.repo.git(&["revert", "--no-edit", "HEAD"]);
    assert_eq!(sites.read_status()["findings"][0]["id"], "stage-reverted");
    sites
}

#[test]
fn a_revert_stays_settled_after_the_next_incident() {
    let sites = reverted();
    sites.unshare_base("eu");
    sites.repo.commit("Give eu its own manifest");
    sites.propose_and_merge("--storage old --to new");
    sites.propose_and_merge("--stage resume --confirmed-backup full-1");
    sites.propose_and_merge("--stage cleanup");
    sites.edit("eu/db.yaml", "storageName: new\n", "storageName: old\n");

    assert_is_empty(&sites.read_status());
}

#[test]
fn a_removed_cluster_takes_its_incidents_along() {
    for sites in [reverted(), resumed()] {
        sites.repo.git(&["rm", "-q", "-r", "eu"]);
        sites.repo.commit("Remove a site");

        assert_is_empty(&sites.read_status());
    }
}

#[test]
fn a_merged_branch_does_not_show_a_revert_for_ever() {
    let sites = reverted();
    sites
        .repo
        .git(&["branch", "leeward/old-1122/protect", "HEAD~"]);

    let next_year = [("LEEWARD_NOW", "2027-11-22T10:00:00Z")];
    let run = sites
        .repo
        .leeward_with_env(&["status", "--format", "json"], &next_year);

    assert_is_empty(&run.json());
}

#[test]
fn a_declined_failback_ends_with_the_cleanup() {
    let sites = resumed();
    let repo = &sites.repo;
    let propose = "propose --cluster eu:db --stage failback --confirmed-backup full-2";
    repo.leeward(&propose.split(' ').collect::<Vec<_>>())
        .success();
    let branch = "leeward/old-1122/failback";
    repo.git(&["branch", "-m", branch, "declined"]);
    sites.propose_and_merge("--stage cleanup");
    repo.git(&["branch", "-m", "declined", branch]);

    assert_is_empty(&sites.read_status());
}

#[test]
fn deleting_a_copied_overlay_is_no_revert() {
    let sites = resumed();
    let repo = &sites.repo;
    for file in repo.git(&["ls-files", "eu"]).lines() {
        repo.write(&file.replacen("eu", "ap", 1), &repo.read(file));
    }
    repo.commit("Copy a site");
    repo.git(&["rm", "-q", "-r", "ap/recovery"]);
    repo.write("ap/kustomization.yaml", "resources:\n  - ../base\n");
    repo.commit("Delete the copied overlay");

    let status = sites.read_status();
    assert_eq!(
        status["incidents"].as_array().unwrap().len(),
        1,
        "{status:#}"
    );
    assert!(!status.to_string().contains("stage-reverted"), "{status:#}");
}
