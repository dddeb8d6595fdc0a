//! Review requests are repeated on each forge.

use leeward::forge::ForgeKind;

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::BRANCH;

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
