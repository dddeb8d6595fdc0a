//! Tests `forge` and `reviewers` of `leeward.yaml`.

use leeward_adapters::forge::ForgeKind;

use crate::support::exit_code::EXTERNAL;
use crate::support::forge::hosted_repo::{HostedRepo, LIVE_OBJECTS_FILE, PROPOSE_PR};

/// Returns a repository on Gitea whose base branch has `settings`.
fn repo_with(settings: &str) -> HostedRepo {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.local.append("leeward.yaml", settings);
    repo.local.commit("Configure leeward");
    repo.local.git(&["push", "-q", "origin", "main"]);
    repo
}

#[test]
fn the_forge_and_the_reviewers_need_no_flags() {
    let repo = repo_with("forge: gitea\nreviewers: [ann]\n");

    repo.local.leeward(&PROPOSE_PR).success();
    assert_eq!(repo.forge.only_pull().reviewers, ["ann"]);

    let status = repo.local.leeward(&["status", "--show-pr"]);
    assert!(
        status
            .stdout
            .contains(&format!("#{} open", repo.forge.only_pull().number)),
        "{status:?}"
    );
    repo.local.leeward(&["withdraw", "minio-a-1122"]).success();
}

#[test]
fn flags_and_variables_override_the_file() {
    let repo = repo_with("forge: gitlab\nreviewers: [bob]\n");
    let args = [&PROPOSE_PR[..], &["--reviewer", "ann"]].concat();

    repo.local
        .leeward_with_env(&args, &[("LEEWARD_FORGE", "gitea")])
        .success();
    assert_eq!(repo.forge.only_pull().reviewers, ["ann"]);
}

#[test]
fn a_pull_request_cannot_choose_the_forge() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    // Pipelines check out the pull request without a branch.
    repo.local.git(&["switch", "-q", "--detach"]);
    repo.local.append("leeward.yaml", "forge: gitea\n");
    repo.local.commit("Choose the forge");

    let run = repo.local.leeward(&[
        "preview",
        "--live",
        LIVE_OBJECTS_FILE,
        "--comment",
        "--pull-request=1",
    ]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains("hint: --forge gitea"), "{run:?}");
    assert!(repo.forge.server.requests().is_empty());
}

#[test]
fn the_configured_forge_does_not_apply_to_a_remote_on_another_host() {
    let repo = repo_with("forge: gitea\n");
    let url = repo.local.git(&["remote", "get-url", "origin"]);
    let mirror = url.trim().replace("127.0.0.1", "localhost");
    repo.local.git(&["remote", "add", "mirror", &mirror]);
    repo.forge.server.clear_requests();

    let run = repo
        .local
        .leeward(&[&PROPOSE_PR[..], &["--remote", "mirror"]].concat());

    assert!(run.stderr.contains("`localhost` is not known"), "{run:?}");
    assert!(repo.forge.server.requests().is_empty());
}
