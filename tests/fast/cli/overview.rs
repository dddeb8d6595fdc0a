//! `leeward` without a command prints an overview of the repository.

use crate::support::exit_code::USAGE;
use crate::support::repo::{Run, TestRepo};

#[test]
fn summarizes_the_clusters_that_have_backups() {
    let repo = TestRepo::gitops();
    let expected = "No open incident. 2 clusters back up to `minio-a`, `archive`.\nDo backups fail? Find the cause:\n  \
                    leeward diagnose --cluster pxc-a/cluster1\n  leeward diagnose FILE\n";

    let run = repo.leeward(&[]);
    run.assert_clean_exit();
    assert_eq!(run.stdout, expected);

    // A cluster without backups is not counted.
    let bare = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: bare}\nspec: {}\n";
    repo.write("clusters/prod-a/pxc/bare.yaml", bare);
    repo.append("clusters/prod-a/pxc/kustomization.yaml", "  - bare.yaml\n");
    repo.commit("a cluster without backups");
    assert_eq!(repo.leeward(&[]).stdout, expected);
}

#[test]
fn equals_status_as_json_and_during_an_incident() {
    let repo = TestRepo::gitops();
    assert_eq!(
        repo.leeward(&["--format", "json"]),
        repo.leeward(&["status", "--format", "json"])
    );

    repo.leeward(&["propose", "--storage", "minio-a"]).success();
    assert_eq!(
        repo.leeward(&["--details"]),
        repo.leeward(&["status", "--details"])
    );
}

#[test]
fn reports_an_empty_repository_as_not_read() {
    let run = TestRepo::empty().leeward(&[]).success();

    assert!(run.stdout.starts_with("not read: "), "{run:?}");
}

#[test]
fn reports_a_broken_root_as_not_read() {
    let repo = TestRepo::gitops();
    repo.write(
        "clusters/prod-b/pxc/kustomization.yaml",
        "resources: [../../../base/pxc\n",
    );
    repo.commit("a typing mistake");

    let run = repo.leeward(&[]).success();

    assert!(
        run.stdout
            .starts_with("No open incident. 1 cluster backs up to"),
        "{run:?}"
    );
    assert!(
        run.stdout
            .contains("\nnot read: `clusters/prod-b/pxc` is left out: "),
        "{run:?}"
    );
}

#[test]
fn prints_the_usage_outside_a_repository() {
    let repo = TestRepo::empty();

    let run = Run::from_command(
        repo.leeward_command(&[])
            .env_clear()
            .current_dir(repo.temp_dir()),
    );

    assert!(
        run.code == USAGE && run.stderr.contains("Usage: leeward"),
        "{run:?}"
    );
}
