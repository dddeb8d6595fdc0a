//! Lets Gitea judge what `advance` does to an open pull request, and to its branch after a squash.

use std::time::Duration;

use serde_json::{Value, json};

use super::environment::TwoSiteEnv;
use super::sites::fail_backup;
use crate::testbed::Testbed;
use crate::testbed::gitea::{FileTree, GiteaServer};
use crate::testbed::wait::wait_until;
use crate::verify_failures::recovery::GitOpsController;

/// Lets a collaborator approve a pull request.
fn approve(gitea: &GiteaServer, project: &str, number: &Value) {
    let token = gitea.create_token("alice", "approves", &["all"]).unwrap();
    let path = format!("{project}/collaborators/alice");
    gitea
        .api("PUT", &path, Some(&json!({"permission": "write"})))
        .unwrap();

    let path = format!("{project}/pulls/{number}/reviews");
    gitea
        .api_as(&token, "POST", &path, Some(&json!({"event": "APPROVED"})))
        .unwrap();
}

pub(crate) fn keeps_a_pull_request_mergeable_and_deletes_its_branch(testbed: &Testbed) {
    let storages = ["advance-pull-a", "advance-pull-b"];
    let mut env = TwoSiteEnv::start(testbed, GitOpsController::Flux, storages);
    env.grant_rights();
    env.run_schedules("before");
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);

    let number = env.advance()["clusters"][0]["pull_request"]["number"].take();
    let gitea = testbed.gitea();
    let project = env.repository.api_path();
    let get = |path: &str| {
        gitea
            .api("GET", &format!("{project}/{path}"), None)
            .unwrap()
    };
    let read_pull = || get(&format!("pulls/{number}"));
    let opened = read_pull();
    let branch = opened["head"]["ref"].as_str().unwrap();

    let report = env.advance();
    assert_eq!(read_pull()["body"], opened["body"]);
    assert_eq!(report["steps"], json!([]), "{report:#}");

    // A person adds a file to the branch, and the base gets a line where the branch has one.
    let push_file = |on: &str, path: &str, text: &str| {
        env.repository.git(&["fetch", "-q"]).unwrap();
        env.repository.git(&["switch", "-q", on]).unwrap();
        let files = FileTree::from([(path.to_owned(), text.to_owned())]);
        env.repository.push(&files, "Edit a file").unwrap();
    };
    push_file(branch, "NOTES.md", "Ticket 7\n");
    push_file(
        "main",
        "eu/kustomization.yaml",
        "resources:\n  - cluster.yaml\n# Owned by the shop\n",
    );
    let wait_for_mergeable = |expected: bool| {
        let check = || match read_pull() {
            pull if pull["mergeable"] == expected => Ok(()),
            pull => Err(pull.to_string()),
        };
        wait_until(Duration::from_mins(1), check).unwrap();
    };
    wait_for_mergeable(false);
    approve(gitea, &project, &number);
    let count_review_requests = || {
        let reviews = get(&format!("pulls/{number}/reviews")).to_string();
        reviews.matches("REQUEST_REVIEW").count()
    };
    assert_eq!(count_review_requests(), 0);
    let report = env.advance();
    assert_eq!(report["steps"][0]["kind"], "pull-request", "{report:#}");
    wait_for_mergeable(true);

    let comments_path = format!("issues/{number}/comments");
    let comments = get(&comments_path).to_string();
    assert_eq!(
        comments.matches("Review this pull request again").count(),
        1,
        "{report:#}"
    );
    assert_eq!(count_review_requests(), 1, "{report:#}");

    env.storage_a.restart().unwrap();
    let report = env.advance();
    let comments = get(&comments_path).to_string();
    assert_eq!(
        comments.matches("may no longer be needed").count(),
        2,
        "{report:#}"
    );

    let merge_path = format!("{project}/pulls/{number}/merge");
    let squash = || gitea.api("POST", &merge_path, Some(&json!({"Do": "squash"})));
    wait_until(Duration::from_mins(1), squash).unwrap();
    let list_branch = || {
        env.repository
            .git(&["ls-remote", "origin", branch])
            .unwrap()
    };
    assert_ne!(list_branch(), "");
    let report = env.advance();
    assert_eq!(list_branch(), "", "{report:#}");
    assert_eq!(read_pull()["merged"], Value::Bool(true));

    env.repository
        .git(&["pull", "-q", "origin", "main"])
        .unwrap();
    assert_eq!(env.read_file("NOTES.md"), "Ticket 7\n");
    let kustomization = env.read_file("eu/kustomization.yaml");
    assert!(
        kustomization.contains("# Owned by the shop") && kustomization.contains("recovery/"),
        "{kustomization}"
    );
}
