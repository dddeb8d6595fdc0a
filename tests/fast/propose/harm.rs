//! `propose` stops if it knows that its own commit or push would do harm.

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::dead_endpoint;
use crate::support::stored_sites::StoredSites;
use crate::support::text::one_line;
use crate::support::two_sites::{CONTEXTS, TwoSites};

const FAILOVER: [&str; 5] = [
    "propose",
    "--storage=old",
    "--to=new",
    "--incident=outage",
    "--all",
];
const BRANCH: &str = "leeward/outage/protect";

fn propose(stored: &StoredSites, flags: &[&str]) -> Run {
    stored.leeward(&[&FAILOVER, flags].concat())
}

/// Returns the sites, and the remote of their repository.
fn sites_with_dead_target() -> (StoredSites, TestRepo) {
    let stored = StoredSites::start();
    stored
        .sites
        .edit("leeward.yaml", &stored.new.endpoint(), &dead_endpoint());
    let remote = stored.sites.repo.add_remote("origin");
    (stored, remote)
}

#[test]
fn a_push_to_the_base_needs_a_working_target_or_an_accepted_risk() {
    let (stored, remote) = sites_with_dead_target();
    let before = remote.rev_parse("main");

    let refused = propose(&stored, &["--push-to", "main"]);

    assert_eq!(refused.code, REFUSED, "{refused:?}");
    assert!(one_line(&refused.stdout).contains("`--accept-risk target-unusable`"));
    assert_eq!(remote.rev_parse("main"), before);

    let another_risk = ["--push-to", "main", "--accept-risk", "secret-missing"];
    assert_eq!(propose(&stored, &another_risk).code, REFUSED);
    propose(
        &stored,
        &["--push-to", "main", "--accept-risk", "target-unusable"],
    )
    .success();
    assert_ne!(remote.rev_parse("main"), before);
}

#[test]
fn a_branch_for_a_dead_target_is_pushed_and_later_views_repeat_the_warning() {
    let (stored, _remote) = sites_with_dead_target();
    let repo = &stored.sites.repo;

    propose(&stored, &["--push"]).success();

    for args in [
        &["status"][..],
        &["preview", "--head", BRANCH, "--git-only"],
    ] {
        let text = one_line(
            &repo
                .leeward_with_env(args, &[("LEEWARD_FORGE", "gitea")])
                .stdout,
        );
        let warning = format!("To do: `{BRANCH}` was proposed with the warning `target-unusable`");
        assert!(text.starts_with(&warning), "{text}");
    }
}

#[test]
fn a_failover_that_would_store_backups_unencrypted_is_not_committed() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    let encrypted = "containerOptions: {args: {xtrabackup: [--encrypt=AES256]}}";
    repo.replace(
        "us/db.yaml",
        "      old:\n",
        &format!("      old:\n        {encrypted}\n"),
    );
    let plain = "{type: s3, s3: {endpointUrl: 'http://127.0.0.1:3', bucket: b, region: r, credentialsSecret: keys}}";
    repo.replace(
        "us/db.yaml",
        "    storages:\n",
        &format!("    storages:\n      plain: {plain}\n"),
    );
    repo.commit("Encrypt the backups of one storage");
    let failover = [
        "propose",
        "--cluster=us:db",
        "--storage=old",
        "--to=plain",
        "--incident=outage",
    ];

    let refused = repo.leeward(&failover);

    assert!(
        refused.code == REFUSED && refused.stdout.contains("encryption-dropped"),
        "{refused:?}"
    );
    assert_eq!(repo.git(&["branch", "--list", BRANCH]), "");
    repo.leeward(&[&failover[..], &["--accept-risk=encryption-dropped"]].concat())
        .success();
}

#[test]
fn a_shallow_clone_cannot_choose_a_folder_for_binlogs_without_the_bucket() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    let url = format!("file://{}", repo.path().display());
    repo.git(&["clone", "-q", "--depth=1", &url, "../shallow"]);

    let refused = propose(&stored, &["--repo=../shallow"]);

    assert!(
        refused.code == REFUSED && refused.stdout.contains("clone-incomplete"),
        "{refused:?}"
    );
    propose(&stored, &["--repo=../shallow", "--read-secrets"]).success();
}

#[test]
fn the_variable_for_a_dry_run_stops_a_command_that_has_none() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    let remote = repo.add_remote("origin");
    let before = remote.rev_parse("main");
    let push = [&FAILOVER[..], &["--push-to", "main"]].concat();

    let run = repo.leeward_with_env(&push, &[("LEEWARD_DRY_RUN", "true")]);

    assert_eq!(run.code, USAGE, "{run:?}");
    assert_eq!(remote.rev_parse("main"), before);
}

#[test]
fn a_merged_buffer_keeps_its_retention_if_it_is_proposed_again() {
    let sites = TwoSites::new(CONTEXTS);
    sites.propose_and_merge("--incident outage --storage old --size 1Gi --retention 1");
    let merged = sites.build_spec("eu");
    assert_eq!(merged["schedule"][0]["retention"]["count"], 1);

    sites.propose_and_merge("--incident outage --stage protect --size 2Gi");

    let spec = sites.build_spec("eu");
    assert_ne!(spec["storages"], merged["storages"]);
    assert_eq!(spec["schedule"], merged["schedule"]);
}
