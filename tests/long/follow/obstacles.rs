//! Only a real obstacle blocks a rescue, and its refusal says how to remove it. The cases are in
//! `../shared/data/everyday`.

use crate::support::data;
use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::repo::{Run, TestRepo, copy_dir};

fn commit_case(path: &str) -> TestRepo {
    let repo = TestRepo::empty();
    copy_dir(&data::folder("everyday").join(path), &repo.path());
    repo.commit("Add the manifests");
    repo
}

fn run(repo: &TestRepo, line: &str) -> Run {
    repo.leeward(&line.split(' ').collect::<Vec<_>>())
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn the_word_backup_in_a_label_is_no_backup_setting() {
    for tool in ["flux", "helmfile"] {
        let repo = commit_case(&format!("word-backup/{tool}"));
        let line = "plan --storage main --to second --format json";
        let with_word = run(&repo, line).success().json();

        let file = if tool == "flux" {
            "db/release.yaml"
        } else {
            "helmfile.yaml"
        };
        repo.replace(file, "exclude-from-backup", "exclude");
        repo.commit("Rename the label");
        let without_word = run(&repo, line).success().json();

        assert_eq!(
            with_word["clusters"][0]["findings"].as_array().unwrap(),
            without_word["clusters"][0]["findings"].as_array().unwrap(),
        );
    }
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn an_encryption_header_is_no_secret() {
    let run = run(&commit_case("encryption-header"), "propose --storage main").success();
    assert!(!run.stdout.contains("secret-in-git"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_value_that_kustomize_would_change_has_to_be_quoted() {
    let repo = commit_case("annotation-without-quotes");
    let refusal = run(&repo, "propose --storage main");
    assert!(
        refusal.code == REFUSED && refusal.stderr.contains("in quotes"),
        "{refusal:?}"
    );

    repo.replace("site/db.yaml", "2026-01-01", "'2026-01-01'");
    repo.commit("Quote the date");
    run(&repo, "propose --storage main").success();
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_plan_uses_the_version_of_the_operator_in_git() {
    let repo = commit_case("operator-version/repo");
    run(
        &repo,
        "plan --action repair --storage main --path-style true",
    )
    .success();
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_buffer_does_not_hide_a_target_on_the_failing_server() {
    let repo = commit_case("own-server-hidden-by-buffer");
    let run = run(&repo, "check --git-only").success();
    assert!(run.stdout.contains("target-is-failed-place"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_new_cluster_on_the_only_site_gets_its_rights() {
    let run = run(&commit_case("new-cluster-gets-no-rights"), "rbac").success();
    assert!(run.stdout.contains("namespace: \"crm\"\n"), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_service_without_a_site_is_not_tested() {
    let line =
        "diagnose --probe http://minio-b.storage.svc:9000/pxc-dr --as-target --credentials key.env";
    let run = run(&commit_case("probe-of-a-service"), line);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stdout.contains("  target    not tested"), "{run:?}");
    assert!(run.stdout.contains(" --context NAME "), "{run:?}");
}

#[test_with::path(../shared/data/everyday)]
#[test]
fn a_withdrawal_finds_the_base_of_a_proposal() {
    let repo = TestRepo::empty();
    repo.write("README.md", "The platform has no cluster.\n");
    repo.commit("Start the platform");
    repo.add_remote("origin");
    repo.git(&["push", "-q", "origin", "main"]);
    repo.git(&["remote", "set-head", "origin", "main"]);
    repo.git(&["switch", "-q", "--orphan", "team"]);
    let case = data::folder("everyday").join("tenant-branch/repo");
    copy_dir(&case, &repo.path());
    repo.commit("Add the cluster");
    repo.git(&["push", "-q", "origin", "team"]);

    let line = "propose --storage minio-a --size 100Gi --incident trial --base origin/team";
    run(&repo, line).success();
    run(&repo, "withdraw trial").success();

    assert_eq!(repo.git(&["branch", "--list", "leeward/*"]), "");
}
