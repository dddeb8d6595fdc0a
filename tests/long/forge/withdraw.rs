//! Runs `leeward withdraw` against each fake forge. It closes the pull request and deletes the
//! proposal branch, unless that would lose another person's commit.

use leeward_adapters::forge::ForgeKind;

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::responses::error_response;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::{HostedRepo, last_line_with_prefix};
use crate::support::repo::Run;

fn remote_has_branch(repo: &HostedRepo) -> bool {
    !repo.origin.git(&["branch", "--list", BRANCH]).is_empty()
}

fn withdraw(repo: &HostedRepo) -> Run {
    repo.leeward(&["withdraw", "minio-a-1122"])
}

#[test]
fn closes_the_pull_request_and_writes_nothing_the_second_time() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number;

        // Every pull request from the deleted branch is closed, whoever opened it. Those from other
        // branches stay open.
        repo.forge.edit(|state| {
            state
                .pulls
                .push(StoredPull::new(number + 1, "ann", BRANCH, "to a release"));
            state
                .pulls
                .push(StoredPull::new(number + 2, "ann", "another", ""));
        });

        repo.forge.server.clear_requests();
        let run = withdraw(&repo);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert!(
            last_line_with_prefix(&run, "removed")
                .starts_with(&format!("removed   {BRANCH} here and on origin, was ")),
            "{run:?}"
        );
        assert!(
            last_line_with_prefix(&run, "closed").starts_with("closed    https://forge/"),
            "{run:?}"
        );

        let open_numbers: Vec<u64> = repo
            .forge
            .state()
            .pulls
            .iter()
            .filter(|pull| pull.is_open)
            .map(|pull| pull.number)
            .collect();

        assert_eq!(open_numbers, vec![number + 2]);
        assert!(!remote_has_branch(&repo));
        assert_eq!(repo.forge.take_writes().len(), 2);

        let rerun = withdraw(&repo);
        assert_eq!((rerun.code, rerun.stderr.as_str()), (0, ""), "{rerun:?}");
        assert!(
            last_line_with_prefix(&rerun, "nothing").starts_with("nothing to withdraw: "),
            "{rerun:?}"
        );
        repo.forge.assert_no_writes();
        repo.assert_no_file_contains_token();
    }
}

#[test]
fn changes_nothing_if_the_branch_has_a_manual_commit() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        repo.local.git(&["switch", "-q", "--detach", BRANCH]);
        repo.local.write("NOTE.md", "by a person\n");
        let manual_commit = repo.local.commit("a note");
        repo.local
            .git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{BRANCH}")]);
        repo.local.git(&["switch", "-q", "main"]);
        repo.forge.server.clear_requests();

        let run = withdraw(&repo);
        let message = format!(
            "error: somebody else made commit {} `a note` on `{BRANCH}`\nhint: git push ",
            &manual_commit[..7]
        );
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert_eq!(run.stdout.as_str(), "", "{run:?}");
        assert!(run.stderr.starts_with(&message), "{run:?}");
        assert_eq!(repo.origin.rev_parse(BRANCH), manual_commit);
        assert!(repo.forge.only_pull().is_open);

        repo.forge.assert_no_writes();
    }
}

#[test]
fn does_what_it_can_if_the_forge_or_the_remote_refuses() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();

        // The branch is deleted even if the forge refuses. The next run closes the pull request.
        repo.forge.fail_next(
            &endpoints::list_pulls(repo.forge.kind),
            error_response(403, "not for you"),
        );

        let run = withdraw(&repo);
        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(!remote_has_branch(&repo), "{run:?}");
        assert!(repo.forge.only_pull().is_open, "{run:?}");
        assert!(
            last_line_with_prefix(&run, "removed").contains(" here and on origin, was "),
            "{run:?}"
        );
        assert!(
            run.stderr.starts_with(&format!(
                "error: failed to close the pull request of `{BRANCH}`: "
            )),
            "{run:?}"
        );

        let retry = withdraw(&repo);
        assert_eq!(retry.code, 0, "{retry:?}");
        assert!(!repo.forge.only_pull().is_open, "{retry:?}");
        assert!(
            retry.stdout.starts_with("closed    https://forge/"),
            "{retry:?}"
        );

        // The pull request is closed even if the remote refuses to delete the branch.
        repo.propose(&["--reopen"]).success();
        repo.reject_next_push("protected branch hook declined");
        let tip = repo.local.rev_parse(BRANCH);
        let run = withdraw(&repo);
        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(remote_has_branch(&repo), "{run:?}");
        assert!(!repo.forge.only_pull().is_open, "{run:?}");
        assert!(
            run.stderr
                .starts_with(&format!("error: `{BRANCH}` may still be on `origin`: ")),
            "{run:?}"
        );

        let expected = format!(
            "protected branch hook declined\nhint: git push --force-with-lease={BRANCH}:{tip} origin :refs/heads/{BRANCH}\n"
        );
        assert!(run.stderr.ends_with(&expected), "{run:?}");
    }
}

#[test]
fn reports_a_pull_request_that_was_merged_during_the_run() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();

        // The forge reports a merge that the fetched base does not contain yet.
        repo.forge
            .merge_latest_pull("1234567890123456789012345678901234567890");
        let run = withdraw(&repo);
        let message = format!("error: the pull request of `{BRANCH}` was merged in the meantime\n");
        let expected = format!("{message}hint: leeward status --incident minio-a-1122");
        assert!(
            run.code == EXTERNAL && run.stderr.starts_with(&expected),
            "{run:?}"
        );
    }
}

#[test]
fn a_pull_request_that_cannot_be_reopened_is_replaced_once() {
    for repo in HostedRepo::on_each_forge() {
        repo.propose(&[]).success();
        let number = repo.forge.only_pull().number;
        withdraw(&repo);

        let reopen_request = match repo.forge.kind {
            ForgeKind::GitHub => format!("PATCH /api/v3/repos/o/r/pulls/{number}"),
            ForgeKind::GitLab => format!("PUT /api/v4/projects/g%2Fs%2Fr/merge_requests/{number}"),
            ForgeKind::Gitea => format!("PATCH /api/v1/repos/o/r/pulls/{number}"),
        };
        let open_states = || {
            repo.forge
                .state()
                .pulls
                .iter()
                .map(|pull| pull.is_open)
                .collect::<Vec<_>>()
        };

        // A missing permission is no reason for a second pull request.
        repo.forge
            .fail_next(&reopen_request, error_response(403, "Forbidden"));
        assert_eq!(repo.propose(&["--reopen"]).code, EXTERNAL);
        assert_eq!(open_states(), [false]);

        // Status 422 means that it cannot be reopened. The first run replaces it, and the second
        // run reuses the replacement.
        repo.forge
            .fail_next(&reopen_request, error_response(422, "Validation Failed"));
        for _ in 0..2 {
            let run = repo.propose(&["--reopen"]);
            assert_eq!(run.code, 0, "{run:?}");
            assert_eq!(open_states(), [false, true]);
        }
    }
}
