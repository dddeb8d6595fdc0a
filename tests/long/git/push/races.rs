//! Tests pushes while another clone moves the remote branch. No commit may be lost or overwritten.
//!
//! `publish(text)` fetches, commits a proposal whose overlay file contains `text`, and pushes it to
//! `BRANCH`.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Receiver};
use std::thread;

use leeward_adapters::git::{Publication, PushCandidate, PushDestination, PushOutcome};
use leeward_core::failure::FailureKind;

use crate::support::colleague::commit_and_push;
use crate::support::git_adapter::fixture::{
    BRANCH, OVERLAY, TestRepoExt as _, assert_fails, changes_with_overlay, now,
};
use crate::support::git_adapter::push_server::ServerAction;
use crate::support::git_adapter::push_setup::{
    GIT_TIMEOUT, PushError, PushSetup, assert_push, assert_push_with_attempts,
    candidate_without_inputs, commit_at, install_hook, proposal_destination, publish_at,
    push_error,
};
use crate::support::git_http::{is_push, is_push_handshake};
use crate::support::repo::{TestRepo, env_var};

fn round_count() -> usize {
    env_var("LEEWARD_PUSH_ROUNDS").map_or(10, |rounds| rounds.to_str().unwrap().parse().unwrap())
}

/// What a colleague does after leeward has read the remote branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Race {
    /// Commits to the branch just before `git push` starts.
    CommitBeforePush,
    /// Commits to the branch after `git push` has compared it, but before the server accepts the
    /// update.
    CommitDuringPush,
    DeleteBranch,
    CommitToBase,
}

/// The races of consecutive rounds.
const RACES: [Race; 5] = [
    Race::CommitBeforePush,
    Race::CommitDuringPush,
    Race::CommitToBase,
    Race::CommitBeforePush,
    Race::DeleteBranch,
];

/// Makes the race happen once, during the next push. The channel then receives the colleague's
/// commit, if any.
fn schedule_race(setup: &PushSetup, race: Race, round: usize) -> Receiver<Option<String>> {
    let (sender, receiver) = mpsc::channel();
    let colleague = setup.colleague_handle();
    let trigger = if race == Race::CommitDuringPush {
        is_push
    } else {
        is_push_handshake
    };

    setup.server().once_before(trigger, move || {
        let commit_to = |branch| {
            commit_and_push(
                &colleague,
                branch,
                &format!("docs/person-{round}.md"),
                "by a person\n",
            )
        };

        let commit = match race {
            Race::CommitBeforePush | Race::CommitDuringPush => Some(commit_to(BRANCH)),
            Race::CommitToBase => Some(commit_to("main")),
            Race::DeleteBranch => {
                colleague.git(&["push", "-q", "origin", "--delete", BRANCH]);
                None
            }
        };

        sender.send(commit).unwrap();
    });

    receiver
}

/// Publishes the same change from all `clones` at once. Each run has its own time, and so its own
/// commit id.
fn publish_concurrently<'a>(clones: impl IntoIterator<Item = &'a TestRepo>) -> Vec<Publication> {
    thread::scope(|scope| {
        let mut runs = Vec::new();
        for (second, clone) in clones.into_iter().enumerate() {
            let time = format!("2026-11-22T10:00:{second:02}Z").parse().unwrap();
            runs.push(
                scope.spawn(move || publish_at(&clone.open(), "one\n", time, GIT_TIMEOUT).unwrap()),
            );
        }
        runs.into_iter().map(|run| run.join().unwrap()).collect()
    })
}

#[test]
fn no_race_loses_or_overwrites_a_commit() {
    let setup = PushSetup::with_http_remote();
    // The hook logs `OLD_ID NEW_ID REF` for each update. An id of zeros means a missing ref.
    let log = setup.local.temp_dir().join("pushes");
    install_hook(
        &setup.origin,
        "post-receive",
        &format!("cat >> '{}'", log.display()),
    );

    assert_push(
        &setup.publish("round none\n").unwrap(),
        &PushOutcome::Pushed,
    );

    let mut commits = Vec::new();
    for round in 0..round_count() {
        let race = RACES[round % RACES.len()];
        let race_result = schedule_race(&setup, race, round);
        let text = format!("round {round}\n");

        let publication = setup.publish(&text).unwrap();
        // A commit to the base does not move the proposal branch, so it causes no retry.
        let expected_attempts = if race == Race::CommitToBase { 1 } else { 2 };
        assert_push_with_attempts(&publication, &PushOutcome::Pushed, expected_attempts);
        assert_eq!(setup.remote_tip(), publication.commit.id);
        assert_eq!(setup.origin.show(BRANCH, OVERLAY), text);

        commits.extend(race_result.try_recv().expect("the race took place"));
        commits.push(publication.commit.id);
    }

    let history = setup.origin.git(&["rev-list", BRANCH, "main"]);
    for id in &commits {
        assert!(history.contains(id), "commit {id} is lost");
    }

    let pushes = std::fs::read_to_string(log).unwrap();
    for line in pushes.lines() {
        let [old, new, _] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let creates_or_deletes =
            old.bytes().all(|digit| digit == b'0') || new.bytes().all(|digit| digit == b'0');
        assert!(
            creates_or_deletes || setup.origin.is_ancestor(old, new),
            "{line} overwrites commits"
        );
    }

    assert!(pushes.lines().count() > round_count());
    setup.origin.assert_fsck_passes();
    setup.local.assert_fsck_passes();
}

#[test]
fn gives_up_after_the_last_attempt_and_names_the_new_tip() {
    let setup = PushSetup::with_http_remote();
    setup.publish("one\n").unwrap();
    let colleague = setup.colleague_handle();
    let mut edits = 0;
    setup.server().set_rule(move |request| {
        if is_push_handshake(request) {
            edits += 1;
            commit_and_push(
                &colleague,
                BRANCH,
                "docs/README.md",
                &format!("edit {edits}\n"),
            );
        }
        ServerAction::Serve
    });

    let repo = setup.local.open();
    let remote = repo.open_remote(None, GIT_TIMEOUT).unwrap();
    let destination = PushDestination {
        max_attempts: 3,
        ..proposal_destination()
    };

    let result = remote.publish(&destination, |_| {
        Ok(Some(candidate_without_inputs(commit_at(
            &repo,
            &changes_with_overlay("two\n"),
            now(),
        )?)))
    });
    let publication = result.unwrap().unwrap();
    let tip = setup.remote_tip();

    assert_push_with_attempts(
        &publication,
        &PushOutcome::Moved {
            to: Some(tip.clone()),
        },
        3,
    );

    let PushError { hint, message } = push_error(&publication);
    assert_eq!(hint, "run the command again");
    assert!(
        message.contains(&format!("now at `{}`", &tip[..7])),
        "{message}"
    );
    assert_eq!(setup.origin.show(BRANCH, "docs/README.md"), "edit 3\n");
}

#[test]
fn does_not_retry_if_an_input_file_changed_on_the_base() {
    let setup = PushSetup::with_http_remote();
    let colleague = setup.colleague_handle();
    setup.publish("one\n").unwrap();
    setup.server().once_before(is_push_handshake, move || {
        commit_and_push(
            &colleague,
            "main",
            "clusters/prod/cr.yaml",
            "kind: PerconaXtraDBCluster\nspec: {}\n",
        );
        commit_and_push(&colleague, BRANCH, "docs/README.md", "meanwhile\n");
    });

    let repo = setup.local.open();
    let remote = repo.open_remote(None, GIT_TIMEOUT).unwrap();
    let before = setup.remote_tip();

    let result = remote.publish(&proposal_destination(), |_| {
        let base = repo.base(None)?.commit;
        let file = "clusters/prod/cr.yaml";
        // The callback runs for each attempt. `inputs` identifies the versions of the files it
        // used.
        let inputs = BTreeMap::from([(
            file.to_owned(),
            setup.local.git(&["ls-tree", &base.id, file]),
        )]);
        Ok(Some(PushCandidate {
            commit: commit_at(&repo, &changes_with_overlay("two\n"), now())?,
            inputs,
        }))
    });

    let fragments = [
        "`clusters/prod/cr.yaml` changed at `origin` while leeward was running; nothing was pushed",
    ];
    assert_fails(
        result,
        FailureKind::Refused,
        Some("run the command again"),
        &fragments,
    );
    assert_ne!(setup.remote_tip(), before);
    assert_eq!(setup.origin.show(BRANCH, OVERLAY), "one\n");
}

#[test]
fn concurrent_runs_in_separate_clones_publish_one_commit() {
    let setup = PushSetup::with_http_remote();
    let clones: Vec<TestRepo> = (0..8)
        .map(|n| {
            let clone = setup
                .origin
                .clone_to(&format!("clone-{n}"), &[])
                .with_local_settings();
            clone.git(&[
                "remote",
                "set-url",
                "origin",
                &setup.server().url("bare.git"),
            ]);

            clone
        })
        .collect();

    let results = publish_concurrently(&clones);
    assert!(
        results.iter().all(|result| result.push.is_success()),
        "{results:?}"
    );
    assert_eq!(
        results
            .iter()
            .filter(|result| result.push == PushOutcome::Pushed)
            .count(),
        1
    );
    assert_eq!(
        setup
            .origin
            .git(&["rev-list", "--count", &format!("main..{BRANCH}")]),
        "1"
    );
    assert!(
        results
            .iter()
            .all(|result| result.commit.id == setup.remote_tip())
    );

    for clone in clones {
        // A run that found the proposal already published has created no local branch.
        let local = clone.git(&[
            "for-each-ref",
            "--format=%(objectname)",
            &format!("refs/heads/{BRANCH}"),
        ]);
        assert!(
            local.is_empty() || local == setup.remote_tip(),
            "the local branch follows the remote one"
        );
    }
}

#[test]
fn concurrent_runs_in_one_clone_publish_one_commit() {
    let setup = PushSetup::with_file_remote();
    let results = publish_concurrently([&setup.local; 8]);
    assert!(
        results.iter().all(|result| result.push.is_success()),
        "{results:?}"
    );
    assert_eq!(
        setup
            .origin
            .git(&["rev-list", "--count", &format!("main..{BRANCH}")]),
        "1"
    );

    setup.local.assert_fsck_passes();
}
