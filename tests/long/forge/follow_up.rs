//! Tests the commands that a pull request's body suggests for verifying its change and going back.

use leeward_adapters::forge::ForgeKind;

use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::HostedRepo;

#[test]
fn the_commands_for_a_later_stage_name_its_stage_cluster_and_forge() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--pr",
    ])
    .success();
    // Merge the first stage.
    repo.origin.git(&["update-ref", "refs/heads/main", BRANCH]);

    // Only one of the incident's two clusters resumes.
    let resume = "propose --stage resume --cluster pxc-a/cluster1 --confirmed-backup full-1 --pr";
    repo.leeward(&resume.split(' ').collect::<Vec<_>>())
        .success();

    let body = repo.forge.state().pulls.last().unwrap().body.clone();
    let cluster = "--cluster clusters/prod-a/pxc:pxc-a/cluster1";
    for command in [
        format!("leeward verify --incident minio-a-1122 --stage resume {cluster} --fetch"),
        "leeward withdraw minio-a-1122 --stage resume --forge gitea".to_owned(),
        format!(
            "leeward propose --incident minio-a-1122 --stage failback {cluster} --context NAME --pr --forge gitea"
        ),
    ] {
        assert!(
            body.lines().any(|line| line == command),
            "{command}\n{body}"
        );
    }
}

#[test]
fn a_failover_from_a_buffer_is_undone_by_the_failback_of_the_buffer() {
    let repo = HostedRepo::new(ForgeKind::Gitea);
    let run = |line: &str| repo.leeward(&line.split(' ').collect::<Vec<_>>());
    let merge = |branch: &str| {
        repo.origin.git(&["update-ref", "refs/heads/main", branch]);
    };
    run("propose --incident first --storage minio-a --to nas --pr").success();
    merge("leeward/first/protect");
    run("propose --incident second --storage nas --to minio-b --pr --now 2026-11-22T11:00:00Z")
        .success();
    merge("leeward/second/protect");

    let failback = "leeward propose --incident first --stage failback";
    let body = repo.forge.state().pulls.last().unwrap().body.clone();
    assert!(body.contains(failback), "{body}");

    let withdrawal = run("withdraw second");
    assert!(withdrawal.stderr.contains(failback), "{withdrawal:?}");
}
