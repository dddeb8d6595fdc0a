//! `advance` tells the reviewers when it changes a pull request that they may have approved.

use crate::support::advance::world::World;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_push_is_announced_and_a_refused_request_is_a_warning() {
    for (approver, is_refused) in [("alice", false), ("nobody", true)] {
        let mut world = World::with_open_failover();
        world
            .hosted
            .forge
            .edit(|state| state.pulls[0].approvers.push(approver.to_owned()));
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
        let comments = world.hosted.forge.state().comments;
        assert_eq!(comments.len(), 1, "{comments:?}");
        assert!(comments[0].body.contains("it conflicted with the base"));
    }
}
