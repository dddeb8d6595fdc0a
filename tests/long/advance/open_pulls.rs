//! `advance` keeps an open pull request true. `git` judges each conflict, and `kustomize` each merge.

use super::branches::push_to_branch;
use crate::support::advance::world::{Advance, World};
use crate::support::two_sites::MANIFEST;

const KUSTOMIZATION: &str = "eu/kustomization.yaml";

fn tip(world: &World) -> String {
    world.hosted.origin.rev_parse(&world.only_open_pull().head)
}

/// Returns the comments that hold the merge back.
fn comments(world: &World) -> Vec<String> {
    let mut comments = world.hosted.forge.state().comments;
    comments.retain(|comment| !comment.body.contains("leeward:new-plan"));
    comments.into_iter().map(|comment| comment.body).collect()
}

fn push_base(world: &World) {
    world.person.commit("Edit the base");
    world.push();
    world.apply();
}

fn has_conflict(world: &World) -> bool {
    let merge = ["merge-tree", "--write-tree", "main", &tip(world)];
    !world.hosted.origin.try_git(&merge).status.success()
}

fn create_conflict(world: &World) {
    world.person.append(KUSTOMIZATION, "# Owned by the shop\n");
    push_base(world);
    assert!(has_conflict(world));
}

#[track_caller]
fn advance_without_writes(world: &mut World, flags: &[&str]) -> Advance {
    let contents = world.contents();
    world.hosted.forge.take_writes();
    world.pass_minutes(7);
    let report = world.advance_with(flags);
    assert_eq!(world.contents(), contents, "{:#}", report.0);
    world.hosted.forge.assert_no_writes();
    report
}

#[track_caller]
fn assert_is_current(world: &mut World) {
    let report = advance_without_writes(world, &[]);
    report.assert_reasons(["approval"; 2]);
    assert!(
        !report.0.to_string().contains("pull-request-stale"),
        "{:#}",
        report.0
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_stage_is_written_again_after_an_unrelated_commit() {
    let mut world = World::in_outage();
    for round in 0.. {
        let report = world.advance();
        assert!(round < 30, "{:#}", report.0);
        if report.state() == "idle" {
            break;
        } else if !world.open_pulls().is_empty() {
            assert_is_current(&mut world);
            world
                .person
                .replace(KUSTOMIZATION, "resources:", "# A comment\nresources:");
            push_base(&world);
            assert_is_current(&mut world);
            world.merge_and_apply();
            world.old.set_down(false);
        } else if !world.run_deletions(&report) {
            world.run_schedules();
            world.pass_minutes(31);
        }
    }
    assert_eq!(world.pulls().len(), 4);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_new_backup_is_no_reason_for_a_push() {
    let mut world = World::with_open_failover();
    world.merge_and_apply();
    world.advance();
    world.run_backups();
    world.advance();
    let before = tip(&world);

    world.run_schedules();
    world.advance();
    assert_eq!(tip(&world), before);
    assert_is_current(&mut world);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_refresh_keeps_the_evidence_and_the_edits_of_people() {
    // The target denies the probe, which gives a warning.
    let mut world = World::healthy_with(|repo| repo.append("leeward.yaml", "readSecrets: true\n"));
    world.start_outage();
    world.advance_with(&["--reviewer", "alice"]);
    world.hosted.forge.edit(|state| {
        let pull = &mut state.pulls[0];
        pull.body.insert_str(0, "See ticket 7.\n\n");
        pull.labels.clear();
        pull.reviewers.clear();
    });
    assert_is_current(&mut world);
    let (before, commit) = (world.only_open_pull(), tip(&world));

    world.sites[0].schedule_backup(world.now);
    world.sites[0].start_backups();
    assert!(world.advance_text().contains("Updated the description"));

    let after = world.only_open_pull();
    assert!(after.body.contains("has not finished"), "{}", after.body);
    for text in [
        "See ticket 7.",
        "- Diagnosis: ",
        "It is not known whether target",
    ] {
        assert!(before.body.contains(text), "{text}: {}", before.body);
        assert_eq!(
            after.body.matches(text).count(),
            1,
            "{text}: {}",
            after.body
        );
    }
    assert!(after.labels.is_empty() && after.reviewers.is_empty());
    assert_eq!(tip(&world), commit);
    assert_is_current(&mut world);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_description_without_its_saved_evidence_is_not_replaced() {
    let mut world = World::with_open_failover();
    world.hosted.forge.edit(|state| {
        let body = &mut state.pulls[0].body;
        *body = body.replace("leeward-evidence {", "leeward-evidence [");
    });
    let body = world.only_open_pull().body;
    assert_is_current(&mut world);

    create_conflict(&world);
    assert!(world.advance().0.to_string().contains("pull-request-stale"));
    assert!(!has_conflict(&world));
    assert_eq!(world.only_open_pull().body, body);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_conflict_is_resolved_on_top_of_the_commits_of_people() {
    let mut world = World::with_open_failover();
    let commit = push_to_branch(&world, &world.only_open_pull(), "NOTES.md", "Ticket 7\n");
    create_conflict(&world);

    let report = advance_without_writes(&mut world, &["--dry-run"]);
    assert!(
        report.0["steps"].to_string().contains("Would plan"),
        "{:#}",
        report.0
    );
    world.hosted.reject_next_push("the branch is frozen");
    world.advance().assert_reasons(["request-failed"; 2]);
    world.advance().assert_reasons(["approval"; 2]);
    assert_is_current(&mut world);

    world.merge_and_apply();
    world
        .person
        .git(&["merge-base", "--is-ancestor", &commit, "main"]);
    assert_eq!(world.person.read("NOTES.md"), "Ticket 7\n");
    assert!(
        world
            .person
            .read(KUSTOMIZATION)
            .contains("# Owned by the shop")
    );
    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_schedule_that_the_base_adds_is_moved_too() {
    let mut world = World::with_open_failover();
    let weekly = "    - {name: weekly, schedule: 0 5 * * 0, keep: 2, storageName: old}\n";
    world.person.replace(
        MANIFEST,
        "    - name: daily\n",
        &format!("{weekly}    - name: daily\n"),
    );
    push_base(&world);
    assert!(!has_conflict(&world));

    let report = world.advance();
    assert!(
        world.only_open_pull().body.contains("weekly"),
        "{:#}",
        report.0
    );
    assert_is_current(&mut world);
    world.merge_and_apply();
    for site in &world.sites {
        for index in 0..2 {
            let storage = site.backup_spec()["schedule"][index]["storageName"].take();
            assert!(storage.as_str().unwrap().starts_with("new"), "{storage}");
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_conflict_with_a_persons_commit_needs_that_person() {
    let mut world = World::with_open_failover();
    let pull = world.only_open_pull();
    let commit = push_to_branch(&world, &pull, "NOTES.md", "Ticket 7\n");
    world.person.write("NOTES.md", "Ticket 8\n");
    push_base(&world);

    world.advance().assert_reasons(["refused"; 2]);
    assert_eq!(tip(&world), commit);
    assert!(comments(&world)[0].contains("`NOTES.md` conflicts"));
    advance_without_writes(&mut world, &[]);

    push_to_branch(&world, &pull, "NOTES.md", "Ticket 8\n");
    world.advance().assert_reasons(["approval"; 2]);
    assert!(comments(&world).is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_patch_that_a_person_has_edited_is_never_overwritten() {
    let mut world = World::with_open_failover();
    let pull = world.only_open_pull();
    let path = format!(
        "us/recovery/{}/backup-patch.yaml",
        pull.head.split('/').nth(1).unwrap()
    );
    let patch = world
        .hosted
        .origin
        .show(&pull.head, &path)
        .replace("us-east-1", "us-west-2");
    let commit = push_to_branch(&world, &pull, &path, &patch);

    let report = advance_without_writes(&mut world, &[]);
    report.assert_reasons(["approval"; 2]);
    assert!(report.0.to_string().contains("pull-request-stale"));

    create_conflict(&world);
    world.advance().assert_reasons(["refused"; 2]);
    assert_eq!(tip(&world), commit);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_proposal_made_by_hand_keeps_its_options() {
    for flags in [
        "--to new --retention 9 --reason ticket-7",
        "--to new --activation append",
        "--action move --to new --only-storage",
        "--action buffer --size 7Gi --storage-class slow --retention 1",
        "--to nas --endpoint http://127.0.0.1:3 --bucket other --prefix a/b --credentials-secret keys",
        "--action repair --region eu-west-1",
    ] {
        let mut world = World::healthy_with(|repo| {
            // A schedule may stay on the other storage of the server, but the binlogs may not.
            if flags.contains("--only-storage") {
                repo.replace(MANIFEST, "enabled: true", "enabled: false");
                repo.append(
                    MANIFEST,
                    "    - {name: weekly, schedule: 0 5 * * 0, storageName: old-binlogs}\n",
                );
            }
        });
        world.add_default_class("slow");
        world
            .follow(&format!("leeward propose --all --storage old --pr {flags}"))
            .success();
        let proposed = tip(&world);
        world.advance();
        assert_eq!(tip(&world), proposed, "{flags}");

        create_conflict(&world);
        let report = world.advance();
        assert!(!has_conflict(&world), "{flags}: {:#}", report.0);
        let changed = world
            .hosted
            .origin
            .git(&["diff", "--name-only", &proposed, &tip(&world)]);
        assert_eq!(changed, KUSTOMIZATION, "{flags}");
        assert_is_current(&mut world);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cleanup_that_deletes_an_edited_file_becomes_mergeable() {
    let mut world = World::failed_over();
    world
        .follow("leeward propose --stage cleanup --pr")
        .success();
    let head = world.only_open_pull().head;
    let path = format!(
        "eu/recovery/{}/kustomization.yaml",
        head.split('/').nth(1).unwrap()
    );
    world.person.append(&path, "# A comment\n");
    push_base(&world);
    assert!(has_conflict(&world));

    let report = world.advance();
    assert!(!has_conflict(&world), "{:#}", report.0);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_rotation_is_never_planned_again() {
    let mut world = World::healthy();
    world
        .follow("leeward propose --all --storage old --action rotate --pr")
        .success();
    assert_is_current(&mut world);
    let (commit, body) = (tip(&world), world.only_open_pull().body);

    create_conflict(&world);
    world.advance().assert_reasons(["refused"; 2]);
    assert_eq!((tip(&world), world.only_open_pull().body), (commit, body));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_site_that_was_not_read_stays_in_the_pull_request() {
    for (flags, reason) in [
        (&["--context", "eu"][..], "other-site"),
        (&[], "request-failed"),
    ] {
        let mut world = World::with_open_failover();
        world.sites[1].api.set_down(flags.is_empty());
        advance_without_writes(&mut world, flags);

        create_conflict(&world);
        world
            .advance_with(flags)
            .assert_reasons(["approval", reason]);
        advance_without_writes(&mut world, flags);
        world.merge_and_apply();
        assert_eq!(world.sites[1].scheduled_storage(), "new");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_approver_learns_that_a_guard_refuses_the_change_now() {
    let mut world = World::with_open_failover();
    world.merge_and_apply();
    world.advance();
    world.run_backups();
    world.advance();
    let proof = world.sites[0].test_backups().remove(0);
    world.sites[0].delete_backup(proof["metadata"]["name"].as_str().unwrap());

    let report = world.advance();
    assert!(
        comments(&world).concat().contains("is refused"),
        "{:#}",
        report.0
    );
    advance_without_writes(&mut world, &[]);

    // The first run has started a replacement.
    world.run_backups();
    world.advance();
    assert!(comments(&world).is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_approver_learns_that_the_storage_has_recovered() {
    let mut world = World::with_open_failover();
    world
        .hosted
        .forge
        .edit(|state| state.pulls[0].approvers.push("reviewer".to_owned()));

    let commit = tip(&world);
    let count = |world: &World, text: &str| comments(world).concat().matches(text).count();

    world.old.set_down(false);
    advance_without_writes(&mut world, &["--dry-run"]);
    let report = world.advance();
    assert_eq!(count(&world, "no new backup confirms"), 2, "{:#}", report.0);
    assert!(report.hints().is_empty());
    assert_is_current(&mut world);

    world.run_schedules();
    world.advance();
    assert_eq!(count(&world, "has received a backup"), 2);
    assert_eq!(comments(&world).len(), 2);

    world.old.set_down(true);
    world.advance_with(&["--context", "eu"]);
    assert_eq!(
        (count(&world, "eu shop/db"), count(&world, "us shop/db")),
        (0, 1)
    );
    world.advance();
    assert!(comments(&world).is_empty());
    assert_eq!(tip(&world), commit);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_person_decides_on_a_target_that_was_redefined() {
    let mut world = World::with_open_failover();
    let commit = tip(&world);
    world
        .person
        .replace("leeward.yaml", "bucket: dr", "bucket: other");
    push_base(&world);

    let report = world.advance();
    assert_eq!(tip(&world), commit);
    assert!(
        comments(&world).concat().contains("has changed in"),
        "{:#}",
        report.0
    );

    world
        .follow(report.0["findings"][0]["hint"].as_str().unwrap())
        .success();
    world.advance();
    assert!(world.only_open_pull().body.contains("other/eu/db"));
    assert!(comments(&world).is_empty());
}
