//! Review requests are repeated on each forge, and no earlier decision merges a new plan.

use leeward_adapters::forge::{ForgeKind, PullRequestSpec};

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::{BRANCH, sample_spec};

#[test]
fn nothing_is_written_without_reviewers() {
    for forge in FakeForge::all() {
        forge.edit(|state| state.pulls.push(StoredPull::new(1, "bot", BRANCH, "")));

        forge.client().request_reviews_again(1).unwrap();

        forge.assert_no_writes();
    }
}

#[test]
fn approvers_are_asked_again_and_open_requests_stay() {
    for forge in FakeForge::all() {
        let pull = StoredPull {
            approvers: vec!["alice".to_owned()],
            reviewers: vec!["bob".to_owned()],
            ..StoredPull::new(1, "bot", BRANCH, "")
        };
        forge.edit(|state| state.pulls.push(pull));

        forge.client().request_reviews_again(1).unwrap();

        if forge.kind == ForgeKind::GitLab {
            assert_eq!(
                forge.state().comments[0].body,
                "/request_review @alice @bob"
            );
        } else {
            assert_eq!(forge.only_pull().reviewers, ["bob", "alice"]);
        }
    }
}

#[test]
fn an_automatic_merge_is_cancelled() {
    for forge in FakeForge::all() {
        let pull = StoredPull {
            has_auto_merge: true,
            ..StoredPull::new(1, "bot", BRANCH, "")
        };
        forge.edit(|state| state.pulls.push(pull));

        // The second call finds none.
        for _ in 0..2 {
            forge.client().cancel_auto_merge(1).unwrap();
            assert!(!forge.only_pull().has_auto_merge, "{:?}", forge.kind);
        }
    }
}

#[test]
fn a_team_that_cannot_be_asked_stops_no_other_request() {
    let forge = FakeForge::new(ForgeKind::GitHub);
    let spec = PullRequestSpec {
        reviewers: ["o/hidden", "nobody", "alice"].map(str::to_owned).into(),
        ..sample_spec()
    };

    let result = forge.open_or_update(&spec).unwrap();

    assert_eq!(forge.only_pull().reviewers, ["alice"]);
    assert_eq!(result.warnings.len(), 2);
    let hint = result.warnings[0].hint.as_ref().unwrap().to_string();
    assert!(hint.contains("Members: read"), "{hint}");
}
