//! `advance` deepens a shallow clone, and deletes merged branches.

use crate::support::advance::world::World;
use crate::support::exit_code::REFUSED;
use crate::support::forge::fake::state::StoredPull;

#[derive(Clone, Copy, Debug)]
enum Method {
    Merge,
    Squash,
    Rebase,
}

/// Merges the open pull request into a base that has moved, and leaves its branch.
fn merge_and_keep_branch(world: &mut World, method: Method) -> StoredPull {
    let pull = world.only_open_pull();
    world.pass_minutes(1);
    let person = &world.person;
    person.write("README.md", &pull.head);
    person.commit("Edit the README");
    world.push();

    person.git(&["fetch", "-q"]);
    let branch = format!("origin/{}", pull.head);
    match method {
        Method::Merge => person.git(&["merge", "-q", "--no-ff", "-m", "Merge", &branch]),
        Method::Rebase => person.git(&["cherry-pick", &format!("..{branch}")]),
        Method::Squash => {
            person.git(&["merge", "-q", "--squash", &branch]);
            person.commit(&pull.title)
        }
    };
    world.hosted.forge.merge_latest_pull(&world.push());
    world.apply();
    world.pass_minutes(1);
    pull
}

fn after_first_merge(method: Method) -> (World, StoredPull) {
    let mut world = World::with_open_failover();
    let pull = merge_and_keep_branch(&mut world, method);
    (world, pull)
}

fn branches(world: &World) -> String {
    world.hosted.origin.git(&[
        "for-each-ref",
        "--format=%(refname:short)",
        "refs/heads/leeward",
    ])
}

/// Pushes a person's commit to the branch of a pull request, and returns its id.
pub(super) fn push_to_branch(world: &World, pull: &StoredPull, path: &str, text: &str) -> String {
    world.person.git(&["fetch", "-q"]);
    let commit = world.person.commit_on(&pull.head, path, text);
    world.person.git(&["push", "-q", "origin", &pull.head]);
    commit
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_shallow_clone_gives_the_same_report_as_a_full_one() {
    let (mut world, _) = after_first_merge(Method::Merge);
    world.advance();
    world.run_backups();
    world.advance();
    world.person.commit("A later commit");
    world.push();
    let expected = world.advance();
    expected.assert_reasons(["approval"; 2]);

    let local = &world.hosted.local;
    let url = local.git(&["remote", "get-url", "origin"]);
    for option in ["--single-branch", "--no-single-branch"] {
        let clone = local.sibling(&format!("shallow{option}"));
        local.git(&[
            "clone",
            "-q",
            "--depth=1",
            option,
            &url,
            clone.path().to_str().unwrap(),
        ]);
        let is_shallow = || clone.git(&["rev-parse", "--is-shallow-repository"]);
        assert_eq!(is_shallow(), "true");

        let now = world.now.to_string();
        let run =
            clone.leeward_with_env(&["advance", "--format", "json"], &[("LEEWARD_NOW", &now)]);
        assert_eq!(run.success().json(), expected.0);
        assert_eq!(is_shallow(), "false");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_remote_without_the_history_is_refused() {
    let world = World::healthy();
    world.person.commit("A second commit");
    world.push();
    let mirror = world.hosted.origin.clone_to("mirror", &["--depth=1"]);

    let run = mirror.clone_to("shallow", &[]).leeward(&["advance"]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("still shallow"), "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_leaves_no_branch_and_its_id_is_not_used_again() {
    for method in [Method::Merge, Method::Squash, Method::Rebase] {
        let (mut world, first) = after_first_merge(method);
        world.advance_with(&["--dry-run"]);
        assert_eq!(branches(&world), first.head);

        world.old.set_down(false);
        for round in 0.. {
            let report = world.advance();
            assert!(round < 30, "{method:?}: {:#}", report.0);
            let open: Vec<String> = world
                .open_pulls()
                .into_iter()
                .map(|pull| pull.head)
                .collect();
            assert_eq!(branches(&world), open.join("\n"), "{method:?}");
            if report.state() == "idle" {
                break;
            } else if !open.is_empty() {
                merge_and_keep_branch(&mut world, method);
            } else if !world.run_deletions(&report) {
                world.run_schedules();
                world.pass_minutes(31);
            }
        }

        world.start_outage();
        world.advance().assert_reasons(["approval"; 2]);
        assert_eq!(
            world.only_open_pull().head,
            first.head.replace("/protect", "-2/protect")
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_branch_with_commits_after_the_merge_stays() {
    for method in [Method::Merge, Method::Squash] {
        let (mut world, pull) = after_first_merge(method);
        let original = world.person.read("leeward.yaml");
        // The second commit undoes the first.
        for text in [format!("{original}# A note\n"), original] {
            let commit = push_to_branch(&world, &pull, "leeward.yaml", &text);
            world.advance();
            assert_eq!(world.hosted.origin.rev_parse(&pull.head), commit);
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_commit_that_is_pushed_during_the_run_is_not_deleted() {
    let (mut world, pull) = after_first_merge(Method::Squash);
    let commit = world.person.commit_on(&pull.head, "NOTES.md", "A note\n");
    let mut push = world.person.command_in_repo("git");
    push.args(["push", "-q", "origin", &pull.head]);
    // The sites are read after the fetch.
    world.sites[0]
        .api
        .before_request(move |_, _| assert!(push.status().unwrap().success()));

    world.advance().assert_reasons(["backup"; 2]);
    assert_eq!(world.hosted.origin.rev_parse(&pull.head), commit);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_refused_deletion_is_only_a_warning() {
    let (mut world, pull) = after_first_merge(Method::Merge);
    world
        .hosted
        .origin
        .git(&["config", "receive.denyDeletes", "true"]);

    let report = world.advance();
    report.assert_reasons(["backup"; 2]);
    assert!(
        report.0["findings"]
            .to_string()
            .contains("branch-not-deleted"),
        "{:#}",
        report.0
    );
    assert_eq!(branches(&world), pull.head);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn closed_and_reverted_changes_stay_declined() {
    let mut world = World::with_open_failover();
    let pull = world.only_open_pull();
    world.close(&pull);
    world.advance().assert_reasons(["declined"; 2]);
    assert_eq!(branches(&world), pull.head);
    drop(world);

    for is_deleted_first in [false, true] {
        let (mut world, _) = after_first_merge(Method::Squash);
        if is_deleted_first {
            world.advance();
            world.run_backups();
        }
        world.person.git(&["revert", "--no-edit", "HEAD"]);
        world.push();
        world.apply();
        world.run_schedules();
        world.advance().assert_reasons(["declined"; 2]);
        assert_eq!(branches(&world).is_empty(), is_deleted_first);
    }
}
