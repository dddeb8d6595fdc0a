//! Tests that leeward keeps commits that people add to its proposal branch, and refuses to
//! overwrite their edits.
//!
//! `propose` commits changes to `BRANCH`, on top of a base revision. The sample changes add the
//! file `OVERLAY` and edit the kustomization. `assert_fails` takes the kind of error, its hint, and
//! parts of its message.

use leeward_adapters::git::BranchUpdate;
use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, Changes, KUSTOMIZATION, OVERLAY, TestRepoExt as _, assert_fails,
    changes_for_kustomization, changes_with_overlay, file_changes, propose, sample_changes,
    sample_repo,
};
use crate::support::repo::TestRepo;

/// Returns the sample changes with different content in the overlay file.
fn revised_changes() -> Changes {
    changes_with_overlay("kind: Incident\nstage: other\n")
}

fn repo_with_proposal() -> TestRepo {
    let repo = sample_repo();
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo
}

#[test]
fn builds_on_a_manual_commit_to_an_unrelated_file() {
    let repo = repo_with_proposal();
    let manual_commit = repo.commit_on(BRANCH, "docs/runbook.md", "call Pat\n");

    let (outcome, _) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert!(matches!(outcome, BranchUpdate::AlreadyProposed(commit) if commit.id == manual_commit));

    let (outcome, _) = propose(&repo.open(), "main", &revised_changes()).unwrap();
    assert!(matches!(outcome, BranchUpdate::FastForward { tip } if tip.id == manual_commit));
    assert_eq!(repo.show(BRANCH, "docs/runbook.md"), "call Pat\n");
    assert_eq!(repo.show(BRANCH, OVERLAY), "kind: Incident\nstage: other\n");
}

#[test]
fn carries_changes_over_to_a_new_base() {
    let repo = repo_with_proposal();
    // The branch edits the first line of the README, and the base edits the last one.
    repo.commit_on(
        BRANCH,
        "docs/README.md",
        "ONE\ntwo\nthree\nfour\nfive\nsix\nseven\n",
    );
    repo.commit_on(BRANCH, "docs/runbook.md", "call Pat\n");
    repo.git(&["switch", "-q", BRANCH]);
    repo.git(&["rm", "-q", "clusters/prod/cr.yaml"]);
    let manual_commit = repo.commit("remove");
    repo.git(&["switch", "-q", "main"]);
    repo.write(
        "docs/README.md",
        "one\ntwo\nthree\nfour\nfive\nsix\nSEVEN\n",
    );
    repo.commit("other end");

    let (outcome, merge) = propose(&repo.open(), "main", &revised_changes()).unwrap();
    assert!(matches!(outcome, BranchUpdate::Merge { tip, .. } if tip.id == manual_commit));
    assert_eq!(
        repo.show(BRANCH, "docs/README.md"),
        "ONE\ntwo\nthree\nfour\nfive\nsix\nSEVEN\n"
    );

    let paths = repo.git(&["diff", "--name-only", "main", BRANCH]);
    let expected = [
        "clusters/prod/cr.yaml",
        KUSTOMIZATION,
        OVERLAY,
        "docs/README.md",
        "docs/runbook.md",
    ];
    assert_eq!(paths.lines().collect::<Vec<_>>(), expected);

    // The manual changes also survive a second merge of the base.
    repo.write("docs/other.md", "the base moved again\n");
    repo.commit("again");
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert_eq!(
        repo.show(BRANCH, "docs/README.md"),
        "ONE\ntwo\nthree\nfour\nfive\nsix\nSEVEN\n"
    );
    assert_eq!(repo.show(BRANCH, "docs/runbook.md"), "call Pat\n");
    assert_eq!(repo.show(BRANCH, "docs/other.md"), "the base moved again\n");

    assert!(repo.is_ancestor(&merge.id, BRANCH));
    repo.assert_fsck_passes();
}

#[test]
fn refuses_to_overwrite_an_edited_overlay_until_the_edit_is_reverted() {
    let repo = repo_with_proposal();
    let manual_commit = repo.commit_on(BRANCH, OVERLAY, "kind: Incident\nby: hand\n");
    let hint = format!("git show {}", &manual_commit[..7]);
    let fragments = [&manual_commit[..7], OVERLAY, "until you revert it there"];
    assert_fails(
        propose(&repo.open(), "main", &revised_changes()),
        FailureKind::Refused,
        Some(&hint),
        &fragments,
    );
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some(&hint),
        &fragments,
    );
    assert_eq!(repo.rev_parse(BRANCH), manual_commit);

    repo.commit_on(BRANCH, OVERLAY, "kind: Incident\n");
    propose(&repo.open(), "main", &revised_changes()).unwrap();
}

#[test]
fn an_amended_leeward_commit_counts_as_manual() {
    let repo = repo_with_proposal();
    repo.git(&["switch", "-q", BRANCH]);
    repo.write("docs/runbook.md", "call Pat\n");
    repo.git(&["add", "-A"]);
    repo.git(&["commit", "-q", "--amend", "--no-edit"]);
    repo.git(&["switch", "-q", "main"]);
    let manual_commit = repo.rev_parse(BRANCH);

    let (outcome, _) = propose(&repo.open(), "main", &sample_changes()).unwrap();
    assert!(
        matches!(&outcome, BranchUpdate::AlreadyProposed(commit) if commit.id == manual_commit),
        "{outcome:?}"
    );

    // The base moves. The file that the amend added survives the merge.
    let kustomization = "namePrefix: x-\nresources:\n  - cr.yaml\n";
    repo.write(KUSTOMIZATION, kustomization);
    repo.commit("prefix");
    let mut updated = changes_for_kustomization(kustomization);
    let (outcome, _) = propose(&repo.open(), "main", &updated).unwrap();
    assert!(
        matches!(&outcome, BranchUpdate::Merge { tip, .. } if tip.id == manual_commit),
        "{outcome:?}"
    );
    assert_eq!(repo.show(BRANCH, "docs/runbook.md"), "call Pat\n");

    // After the amend, leeward cannot tell which lines of the overlay were edited by hand.
    updated.extend(file_changes(&[(
        OVERLAY,
        Some("kind: Incident\nstage: other\n"),
    )]));
    let hint = format!("git show {}", &manual_commit[..7]);
    assert_fails(
        propose(&repo.open(), "main", &updated),
        FailureKind::Refused,
        Some(&hint),
        &["does not overwrite it"],
    );

    // Reverting the amended commit, as the error advises, allows the update.
    repo.git(&["switch", "-q", BRANCH]);
    repo.git(&["revert", "--no-edit", &manual_commit]);
    repo.git(&["switch", "-q", "main"]);
    propose(&repo.open(), "main", &updated).unwrap();
}

#[test]
fn refuses_to_take_over_a_file_that_people_changed() {
    let repo = repo_with_proposal();
    let manual_commit = repo.commit_on(BRANCH, "docs/README.md", "theirs\n");
    propose(&repo.open(), "main", &revised_changes()).unwrap();
    let mut with_readme = revised_changes();
    with_readme.extend(file_changes(&[("docs/README.md", Some("ours\n"))]));
    let hint = format!("git show {}", &manual_commit[..7]);

    assert_fails(
        propose(&repo.open(), "main", &with_readme),
        FailureKind::Refused,
        Some(&hint),
        &["`docs/README.md`"],
    );
}

#[test]
fn a_conflict_with_the_base_is_refused_and_names_the_manual_commit() {
    let repo = repo_with_proposal();
    let manual_commit = repo.commit_on(BRANCH, "docs/README.md", "all new\n");
    repo.write("docs/README.md", "all different\n");
    repo.commit("meanwhile");
    let hint = format!("git show {}", &manual_commit[..7]);

    let result = propose(&repo.open(), "main", &revised_changes());
    let fragments = [
        &manual_commit[..7],
        "`docs/README.md`",
        "so does the base: merge it into the branch by hand",
    ];
    assert_fails(result, FailureKind::Refused, Some(&hint), &fragments);
    assert_eq!(repo.rev_parse(BRANCH), manual_commit);

    // Follow the advice, and resolve the conflict in favour of the branch.
    repo.git(&["switch", "-q", BRANCH]);
    repo.git(&["merge", "-q", "--no-edit", "-X", "ours", "main"]);
    repo.git(&["switch", "-q", "main"]);
    propose(&repo.open(), "main", &revised_changes()).unwrap();
    assert_eq!(repo.show(BRANCH, "docs/README.md"), "all new\n");
}

#[test]
fn refuses_a_folder_where_the_base_has_a_file_now() {
    let repo = repo_with_proposal();
    let manual_commit = repo.commit_on(BRANCH, "notes/today.md", "x\n");
    repo.write("notes", "a file\n");
    repo.commit("meanwhile");
    let hint = format!("git show {}", &manual_commit[..7]);
    assert_fails(
        propose(&repo.open(), "main", &revised_changes()),
        FailureKind::Refused,
        Some(&hint),
        &["`notes/today.md`"],
    );
}

#[test]
fn a_clean_merge_of_the_base_is_not_a_manual_edit() {
    let repo = repo_with_proposal();
    repo.write(KUSTOMIZATION, "namePrefix: x-\nresources:\n  - cr.yaml\n");
    repo.commit("prefix");
    repo.git(&["switch", "-q", BRANCH]);
    repo.git(&["merge", "-q", "--no-edit", "main"]);
    repo.git(&["switch", "-q", "main"]);
    let kustomization = "namePrefix: x-\nresources:\n  - cr.yaml\n";

    let (outcome, _) = propose(
        &repo.open(),
        "main",
        &changes_for_kustomization(kustomization),
    )
    .unwrap();
    assert!(
        matches!(outcome, BranchUpdate::AlreadyProposed(_)),
        "{outcome:?}"
    );

    let mut updated = changes_for_kustomization(kustomization);
    updated.extend(file_changes(&[(
        OVERLAY,
        Some("kind: Incident\nstage: other\n"),
    )]));
    let (outcome, _) = propose(&repo.open(), "main", &updated).unwrap();

    assert!(
        matches!(outcome, BranchUpdate::FastForward { .. }),
        "{outcome:?}"
    );
    assert_eq!(
        repo.show(BRANCH, KUSTOMIZATION),
        format!("{kustomization}components: [recovery/minio-a]\n")
    );

    repo.assert_fsck_passes();
}
