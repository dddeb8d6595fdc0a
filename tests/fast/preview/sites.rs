//! Tests the default output of `leeward preview` for two sites with clusters of the same name.

use crate::support::exit_code::FOUND;
use crate::support::stored_sites::StoredSites;

#[test]
fn previews_a_failover_on_both_sites() {
    let stored = StoredSites::start();
    stored
        .leeward(&["propose", "--all", "--storage", "old", "--incident", "x"])
        .success();

    let run = stored.leeward(&[
        "preview",
        "--head",
        "leeward/x/protect",
        "--controller",
        "flux",
    ]);

    assert_eq!(run.code, FOUND, "{run:?}");
    let endpoint = format!("+   s3.endpointUrl: {}\n", stored.new.endpoint());
    for expected in [
        "  eu:shop/db  eu       changes\n",
        "  us:shop/db  us       changes\n",
        "# PerconaXtraDBCluster eu:shop/db, us:shop/db\n",
        "~ spec.backup.pitr.enabled: true → false\n",
        "~ spec.backup.schedule[daily].storageName: old → ",
        &endpoint,
    ] {
        assert!(run.stdout.contains(expected), "{expected}\n{}", run.stdout);
    }
}

#[test]
fn the_heading_says_that_the_change_does_not_build() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    repo.git(&["switch", "-q", "--detach"]);
    repo.replace("eu/db.yaml", "image: backup", "image: newer");
    repo.append("us/kustomization.yaml", "  - missing.yaml\n");
    let broken = repo.commit("Break one site");

    let run = stored.leeward(&["preview", "--controller", "flux"]);
    let expected = "Does not build: 1 folder would fail after the merge\n  warning   root-unbuilt";
    assert!(run.stdout.starts_with(expected), "{run:?}");

    repo.git(&["revert", "--no-edit", "HEAD"]);
    let repair = stored.leeward(&["preview", "--base", &broken, "--controller", "flux"]);
    assert!(
        repair.stdout.starts_with("Git changes 1 object"),
        "{repair:?}"
    );
}

#[test]
fn a_feature_that_only_leeward_lacks_is_not_called_a_broken_build() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    repo.git(&["switch", "-q", "--detach"]);
    repo.append("us/kustomization.yaml", "helmCharts: [{name: web}]\n");
    repo.commit("Add a chart");

    let run = stored.leeward(&["preview", "--controller", "flux"]);

    assert!(run.stdout.contains("root-unbuilt"), "{run:?}");
    assert!(!run.stdout.contains("Does not build"), "{run:?}");
}
