//! `advance` closes a failover that is no longer needed, unless a person has touched it.

use leeward_adapters::forge::ForgeKind;
use serde_json::json;

use crate::support::advance::world::World;
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::state::StoredPull;
use crate::support::http::Response;

/// Lets the storage return, and take the backups that `advance` starts there.
fn recover(world: &mut World) {
    world.old.set_down(false);
    world.advance().assert_reasons(["approval"; 2]);
    world.run_backups();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_closed_failover_is_proposed_again_and_an_approved_one_stays() {
    for kind in [ForgeKind::Gitea, ForgeKind::GitHub, ForgeKind::GitLab] {
        let mut world = World::on_forge(kind, |_| {});
        world.run_schedules();
        world.start_outage();
        world.advance();
        recover(&mut world);

        world.advance().assert_reasons(["no-failure"; 2]);
        let closed = world.hosted.forge.only_pull();
        assert!(
            !closed.is_open && closed.body.contains("the storage works again"),
            "{closed:?}"
        );
        assert_eq!(
            world.hosted.origin.git(&["branch", "--list", "leeward/*"]),
            ""
        );

        world.start_outage();
        world.advance().assert_reasons(["approval"; 2]);
        world
            .hosted
            .forge
            .edit(|state| state.pulls[1].approvers.push("reviewer".to_owned()));
        recover(&mut world);

        world.advance().assert_reasons(["approval"; 2]);
        assert_ne!(world.only_open_pull().head, closed.head);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_merge_request_stays_if_a_reviewer_has_asked_for_changes() {
    let mut world = World::on_forge(ForgeKind::GitLab, |_| {});
    world.run_schedules();
    world.start_outage();
    world.advance();
    recover(&mut world);
    let reviewers = format!(
        "{}/{}/reviewers",
        endpoints::list_pulls(ForgeKind::GitLab),
        world.only_open_pull().number
    );

    for (state, reason) in [
        ("requested_changes", "approval"),
        ("unreviewed", "no-failure"),
    ] {
        let body = json!([{"user": {"username": "reviewer"}, "state": state}]);
        let forge = &world.hosted.forge;
        forge.fail_next(&reviewers, Response::json(200, &body));

        world.advance().assert_reasons([reason; 2]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failover_stays_after_any_edit() {
    let edits: [fn(&mut StoredPull); 4] = [
        |pull| pull.title.push_str(" for good"),
        |pull| pull.body.push_str("\n\nMerge this on Monday."),
        |pull| pull.body = pull.body.replacen('\n', "\nMerge this on Monday.\n", 1),
        |pull| "operator".clone_into(&mut pull.author),
    ];
    let mut world = World::with_open_failover();
    recover(&mut world);
    let original = world.only_open_pull();

    for edit in edits {
        world.hosted.forge.edit(|state| edit(&mut state.pulls[0]));
        world.advance().assert_reasons(["approval"; 2]);
        world
            .hosted
            .forge
            .edit(|state| state.pulls[0] = original.clone());
    }

    world.person.git(&["fetch", "-q"]);
    world.person.git(&["checkout", "-q", &original.head]);
    world.person.write("notes.md", "Merge this on Monday.\n");
    world.person.commit("Add a note");
    world.person.git(&["push", "-q"]);
    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn neither_a_dry_run_nor_the_job_of_one_site_closes_a_shared_failover() {
    let mut world = World::with_open_failover();
    recover(&mut world);

    world
        .advance_with(&["--dry-run"])
        .assert_reasons(["no-failure"; 2]);
    world
        .advance_with(&["--context", "eu"])
        .assert_reasons(["approval", "other-site"]);

    assert_eq!(world.open_pulls().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failover_that_one_site_still_needs_gets_another_target_for_both() {
    let mut world = World::in_outage();
    world.order_targets(&["new", "spare"]);
    world.advance().assert_reasons(["approval"; 2]);
    world.old.set_down(false);
    world.advance();
    world.run_backups_of(&["eu"]);
    world.new.set_down(true);

    world.advance().assert_reasons(["approval"; 2]);

    world.merge_and_apply();
    assert_eq!(world.scheduled_storages(), ["spare"; 2]);
}
