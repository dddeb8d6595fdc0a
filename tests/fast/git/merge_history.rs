//! Tests how the adapter reads from the history of the base whether a proposal was merged, squashed
//! or reverted.

use leeward_adapters::git::{ChangeStatus, Repository};

use crate::support::git_adapter::fixture::{
    BRANCH, INCIDENT, OVERLAY, TestRepoExt as _, propose, sample_changes, sample_repo,
};
use crate::support::repo::TestRepo;

/// Looks up the sample proposal in the history of `main`.
fn status_in_main(repo: &Repository) -> ChangeStatus {
    let base = repo.base(Some("main")).unwrap().commit;
    // The proposal counts as present while its file `OVERLAY` has this content.
    repo.change_status(&base, OVERLAY, INCIDENT, &|bytes| {
        bytes.starts_with(b"kind: Incident")
    })
    .unwrap()
}

/// Returns the commit that added the proposal to `main`, and its merge commit. Panics if it is not
/// merged.
fn commit_and_merge_ids(repo: &TestRepo) -> (Option<String>, Option<String>) {
    match status_in_main(&repo.open()) {
        ChangeStatus::Merged { commit, merge } => {
            (commit.map(|commit| commit.id), merge.map(|merge| merge.id))
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn finds_the_proposal_and_its_merge_below_later_commits() {
    let repo = sample_repo();
    assert_eq!(status_in_main(&repo.open()), ChangeStatus::NeverMerged);

    let (_, proposal) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.write("docs/between.md", "x\n");
    repo.commit("between");
    repo.git(&["merge", "-q", "--no-ff", "-m", "merge", BRANCH]);
    let merge = repo.rev_parse("main");
    repo.write("docs/later.md", "x\n");
    repo.commit("later");

    assert_eq!(
        commit_and_merge_ids(&repo),
        (Some(proposal.id.clone()), Some(merge))
    );

    let base = repo.open().base(Some("main")).unwrap().commit;
    assert_eq!(
        repo.open().latest_incident_commit(&base, INCIDENT).unwrap(),
        Some(proposal)
    );
    assert_eq!(
        repo.open().latest_incident_commit(&base, "other").unwrap(),
        None
    );
}

#[test]
fn a_fast_forward_a_squash_and_a_root_commit_have_no_merge_commit() {
    let fast_forwarded = sample_repo();
    let (_, proposal) = propose(&fast_forwarded.open(), "main", &sample_changes()).unwrap();
    fast_forwarded.git(&["merge", "-q", "--ff-only", BRANCH]);
    assert_eq!(
        commit_and_merge_ids(&fast_forwarded),
        (Some(proposal.id), None)
    );

    let squashed = sample_repo();
    propose(&squashed.open(), "main", &sample_changes()).unwrap();
    squashed.git(&["merge", "-q", "--squash", BRANCH]);
    let id = squashed.commit("squashed");
    assert_eq!(commit_and_merge_ids(&squashed), (Some(id), None));

    let root_only = TestRepo::empty();
    root_only.write(OVERLAY, "kind: Incident\n");
    let id = root_only.commit("first");
    assert_eq!(commit_and_merge_ids(&root_only), (Some(id), None));
}

#[test]
fn finds_a_revert_and_the_revert_of_that_revert() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["merge", "-q", "--no-ff", "-m", "merge", BRANCH]);
    repo.git(&["revert", "--no-edit", "-m", "1", "HEAD"]);
    let revert = repo.rev_parse("main");
    repo.write("docs/later.md", "x\n");
    repo.commit("later");

    match status_in_main(&repo.open()) {
        ChangeStatus::Reverted(commit) => {
            assert_eq!(
                (commit.id, commit.summary.as_str()),
                (revert, "Revert \"merge\"")
            );
        }
        other => panic!("{other:?}"),
    }

    // `HEAD~1` is the revert.
    repo.git(&["revert", "--no-edit", "HEAD~1"]);
    assert_eq!(
        commit_and_merge_ids(&repo),
        (Some(repo.rev_parse("main")), None)
    );
}

#[test]
fn the_oldest_commit_of_a_shallow_clone_is_not_mistaken_for_the_merge() {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["merge", "-q", "--no-ff", "-m", "merge", BRANCH]);
    for number in ["1", "2"] {
        repo.write("docs/later.md", number);
        repo.commit("later");
    }

    let shallow = repo
        .clone_to("shallow", &["--depth", "2"])
        .with_local_settings();
    // The proposal is merged, but both commits are beyond the clone's history.
    assert_eq!(commit_and_merge_ids(&shallow), (None, None));

    // Looking up a commit beyond the history, or an invalid id, finds nothing.
    assert_eq!(shallow.open().commit_by_id(&repo.rev_parse("main~3")), None);
    assert_eq!(repo.open().commit_by_id("no id"), None);
}
