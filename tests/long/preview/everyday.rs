//! Tests what a reviewer reads first about everyday edits.

use super::cases::{commit_case, commit_edit, preview};
use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::preview::warning_ids;
use crate::support::repo::{TestRepo, run_kustomize};

fn heading(repo: &TestRepo) -> String {
    let run = repo.leeward(&["preview", "--base", "main", "--git-only"]);
    run.stdout.lines().next().unwrap().to_owned()
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_schedule_that_moves_under_its_name_gets_both_warnings() {
    let repo = commit_edit("preview-of-harmful-edit");

    let run = preview(&repo, &["--git-only"]);

    assert_eq!(run.code, FOUND);
    assert_eq!(warning_ids(&run), ["retention-continues", "pitr-stays"]);
    assert!(heading(&repo).contains("backups are deleted"));
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_clean_merge_that_breaks_the_build_fails() {
    let repo = commit_case("preview-of-stale-branch");
    let propose = "propose --storage minio-a --to minio-b --endpoint http://127.0.0.1:9302 --bucket pxc-dr \
        --region us-east-1 --credentials-secret minio-b --incident outage";
    repo.leeward(&propose.split_whitespace().collect::<Vec<_>>())
        .success();
    let weekly =
        "    schedule:\n      - {name: weekly, schedule: '0 5 * * 0', storageName: minio-a}\n";
    repo.replace("db/cluster.yaml", "    schedule:\n", weekly);
    repo.commit("Add a schedule");

    let branch = "leeward/outage/protect";
    let run = repo.leeward(&["preview", "--head", branch, "--git-only"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stdout.starts_with("Does not build"), "{run:?}");

    repo.merge(branch);
    assert_ne!(run_kustomize(&repo.path().join("db")).code, 0);
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn an_object_that_leaves_git_is_deleted_and_one_that_enters_it_is_created() {
    for name in ["namespace-deleted", "deletion-in-git-only"] {
        let repo = commit_edit(name);

        let run = preview(&repo, &["--git-only"]);
        assert_eq!(run.code, FOUND, "{name}");
        assert_eq!(warning_ids(&run), ["deletes-data"], "{name}");
        assert_eq!(
            run.json()["roots"][0]["objects"][0]["in_git"],
            "delete",
            "{name}"
        );
        assert!(heading(&repo).starts_with("Git deletes 1 object"), "{name}");

        repo.git(&["branch", "--force", "main"]);
        repo.git(&["revert", "--no-edit", "HEAD"]);
        let run = preview(&repo, &["--git-only"]);
        assert_eq!(warning_ids(&run), [""; 0], "{name}");
        assert_eq!(
            run.json()["roots"][0]["objects"][0]["in_git"],
            "create",
            "{name}"
        );
    }
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_variable_is_a_warning_only_if_the_change_unsets_it_and_flux_may_refuse_that() {
    let repo = commit_edit("old-variable-heads-the-report");
    let warnings = || warning_ids(&preview(&repo, &["--git-only"]));
    assert_eq!(warnings(), [""; 0]);
    assert!(heading(&repo).starts_with("Git changes 1 object"));

    repo.replace("apps/shop/configmap.yaml", "${datasource}", "${source}");
    repo.commit("Use another variable");
    assert_eq!(warnings(), [""; 0]);

    repo.replace("cluster/controller.yaml", ":v1.8.", ":v1.9.");
    repo.commit("Upgrade Flux");
    assert_eq!(warnings(), ["variable-unset"]);
}
