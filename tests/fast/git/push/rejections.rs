//! Tests pushes that the server rejects. leeward quotes the server, classifies the reason and gives
//! a matching hint. A push from a shallow clone is rejected only if the server lacks its history.

use leeward_adapters::git::{PushDestination, PushOutcome, PushRejection};

use crate::support::git_adapter::fixture::{BRANCH, TestRepoExt as _, changes_with_overlay, now};
use crate::support::git_adapter::push_setup::{
    GIT_TIMEOUT, PushError, PushSetup, assert_push, candidate_without_inputs, commit_at,
    install_hook, proposal_destination, publish, push_error,
};

struct Rejection {
    reason: PushRejection,
    hint: String,
    message: String,
}

/// Publishes to a remote whose pre-receive hook runs `hook_script` and then fails.
fn publish_rejected(setup: &PushSetup, hook_script: &str) -> Rejection {
    install_hook(
        &setup.origin,
        "pre-receive",
        &format!("{hook_script}\nexit 1"),
    );
    let publication = setup.publish("one\n").unwrap();
    let PushOutcome::Refused { reason, .. } = publication.push else {
        panic!("{publication:?}")
    };

    assert!(!setup.is_published());
    assert_eq!(
        setup.local.rev_parse(BRANCH),
        publication.commit.id,
        "the local commit is kept"
    );

    let PushError { hint, message } = push_error(&publication);
    Rejection {
        reason,
        hint,
        message,
    }
}

#[test]
fn quotes_the_server_and_gives_a_hint_for_each_reason() {
    let setup = PushSetup::with_file_remote();
    let github = "echo 'error: GH006: Protected branch update failed for refs/heads/leeward/minio-a/protect.' >&2\necho 'error: Changes must be made through a pull request.' >&2";
    let message = format!(
        "`origin` rejected branch `{BRANCH}`: error: GH006: Protected branch update failed for refs/heads/{BRANCH}.; error: Changes must be made through a pull request.; pre-receive hook declined"
    );

    let protected = publish_rejected(&setup, github);
    assert_eq!(protected.reason, PushRejection::Protected);
    assert_eq!(protected.hint, "--push-to BRANCH");
    assert_eq!(protected.message, message);

    let gitlab = "echo 'GitLab: You are not allowed to push code to protected branches on this project.' >&2";
    assert_eq!(
        publish_rejected(&setup, gitlab).reason,
        PushRejection::Protected
    );

    let unsigned = publish_rejected(&setup, "echo 'Commits must have verified signatures.' >&2");
    assert_eq!(
        (unsigned.reason, unsigned.hint.as_str()),
        (PushRejection::Unsigned, "--sign")
    );

    let custom = publish_rejected(&setup, "echo 'no deploys on Friday' >&2");
    let commit = setup.local.rev_parse(BRANCH);
    assert_eq!(custom.reason, PushRejection::Other);
    assert_eq!(
        custom.hint,
        format!(
            "git -C {} push origin {commit}:refs/heads/{BRANCH}",
            setup.local.path().display()
        )
    );
}

#[test]
fn removes_credentials_and_control_characters_from_server_messages() {
    let setup = PushSetup::with_file_remote();
    // The octal escapes clear the screen and reverse the text direction (U+202E).
    let hook_script = r"printf 'denied for https://pat:canary-secret@h.example/a.git \033[2J\342\200\256 Authorization: Bearer canary-secret\n' >&2";

    let message = publish_rejected(&setup, hook_script).message;
    assert!(
        !message.contains("canary") && !message.contains('\u{1b}') && !message.contains('\u{202e}'),
        "{message}"
    );
    assert!(
        message.contains("denied for https://***@h.example/a.git [2J Authorization: Bearer ***"),
        "{message}"
    );
}

#[test]
fn a_rejected_shallow_update_suggests_unshallowing() {
    let setup = PushSetup::with_file_remote();
    setup.push_as_colleague("main", "docs/README.md", "second\n");
    let shallow = setup
        .origin
        .clone_to("shallow", &["--depth=1"])
        .with_local_settings();
    // The push target has only the first commit, and the shallow clone has only the second.
    let push_target = setup.local.temp_dir().join("other.git");
    let first = setup.colleague.rev_parse("main");
    setup
        .colleague
        .git(&["init", "-q", "--bare", push_target.to_str().unwrap()]);
    setup.colleague.git(&[
        "push",
        "-q",
        push_target.to_str().unwrap(),
        &format!("{first}:refs/heads/main"),
    ]);

    shallow.git(&[
        "remote",
        "set-url",
        "--push",
        "origin",
        push_target.to_str().unwrap(),
    ]);

    let publication = publish(&shallow, "one\n").unwrap();
    assert!(
        matches!(
            publication.push,
            PushOutcome::Refused {
                reason: PushRejection::Shallow,
                ..
            }
        ),
        "{publication:?}"
    );
    assert_eq!(push_error(&publication).hint, "git fetch --unshallow");
}

#[test]
fn a_shallow_clone_publishes_to_a_remote_that_has_its_history() {
    let setup = PushSetup::with_http_remote();
    setup.push_as_colleague("main", "docs/README.md", "second\n");
    let shallow = setup
        .origin
        .clone_to("shallow", &["--depth=1"])
        .with_local_settings();
    shallow.git(&[
        "remote",
        "set-url",
        "origin",
        &setup.server().url("bare.git"),
    ]);

    let publication = publish(&shallow, "one\n").unwrap();
    assert_push(&publication, &PushOutcome::Pushed);
    setup.origin.assert_fsck_passes();

    let publication = publish(&shallow, "two\n").unwrap();
    assert_push(&publication, &PushOutcome::Pushed);
}

#[test]
fn a_branch_name_conflict_is_not_retried() {
    let setup = PushSetup::with_file_remote();
    setup.origin.git(&["branch", "leeward", "main"]);

    let publication = setup.publish("one\n").unwrap();
    let PushOutcome::Refused {
        reason: PushRejection::BranchName,
        ..
    } = publication.push
    else {
        panic!("{publication:?}")
    };

    assert_eq!(publication.attempts, 1);
    let PushError { hint, message } = push_error(&publication);
    assert_eq!(hint, "--push-to BRANCH");
    assert!(
        message.contains("'refs/heads/leeward' exists; cannot create"),
        "{message}"
    );
}

#[test]
fn a_stale_lock_on_the_server_is_retried_and_then_reported() {
    let setup = PushSetup::with_file_remote();
    setup.publish("one\n").unwrap();
    let tip = setup.remote_tip();
    std::fs::write(
        setup
            .origin
            .path()
            .join(format!("refs/heads/{BRANCH}.lock")),
        "",
    )
    .unwrap();

    let repository = setup.local.open();
    let remote = repository.open_remote(None, GIT_TIMEOUT).unwrap();
    let destination = PushDestination {
        max_attempts: 2,
        ..proposal_destination()
    };

    let result = remote.publish(&destination, |_| {
        Ok(Some(candidate_without_inputs(commit_at(
            &repository,
            &changes_with_overlay("two\n"),
            now(),
        )?)))
    });
    let publication = result.unwrap().unwrap();

    assert!(
        matches!(publication.push, PushOutcome::Refused { .. }),
        "{publication:?}"
    );
    assert_eq!(publication.attempts, 2);
    assert_eq!(setup.remote_tip(), tip);

    let PushError { hint, message } = push_error(&publication);
    assert!(
        hint.contains(" push origin ") && message.contains("File exists"),
        "{hint} {message}"
    );
}
