//! `advance` tells the reviewers when it changes a pull request that they may have approved.

use crate::support::advance::world::World;
use crate::support::http::Response;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_push_is_announced_and_a_refused_request_is_a_warning() {
    for (approver, is_refused) in [("alice", false), ("nobody", true)] {
        let mut world = World::with_open_failover();
        world.hosted.forge.edit(|state| {
            state.pulls[0].approvers.push(approver.to_owned());
            state.pulls[0].has_auto_merge = true;
        });
        world
            .person
            .append("eu/kustomization.yaml", "# Owned by the shop\n");
        world.person.commit("Edit the base");
        world.push();

        let report = world.advance();

        report.assert_reasons(["approval"; 2]);
        let findings = report.0["findings"].to_string();
        assert_eq!(
            findings.contains("comment-failed"),
            is_refused,
            "{findings}"
        );
        assert_eq!(world.only_open_pull().reviewers.is_empty(), is_refused);
        assert!(!world.only_open_pull().has_auto_merge);
        let comments = world.hosted.forge.state().comments;
        assert_eq!(comments.len(), 1, "{comments:?}");
        assert!(comments[0].body.contains("it conflicted with the base"));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_plan_stays_if_its_automatic_merge_cannot_be_cancelled() {
    let mut world = World::with_open_failover();
    let pull = world.only_open_pull();
    let read_tip = |world: &World| world.hosted.origin.git(&["rev-parse", &pull.head]);
    let tip = read_tip(&world);
    let endpoint = format!("DELETE /api/v1/repos/o/r/pulls/{}/merge", pull.number);
    world
        .hosted
        .forge
        .fail_next(&endpoint, Response::new(403, "{}"));
    world
        .person
        .append("eu/kustomization.yaml", "# Owned by the shop\n");
    world.person.commit("Edit the base");
    world.push();

    let report = world.advance();

    report.assert_reasons(["request-failed"; 2]);
    assert!(
        report.hints()[0].contains("cancel the automatic merge"),
        "{:#}",
        report.0
    );
    assert_eq!(read_tip(&world), tip);
}
