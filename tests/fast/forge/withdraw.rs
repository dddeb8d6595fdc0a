//! `withdraw` of the built program, in each dialect: the pull request is closed, the branch is gone, and what somebody else
//! did stays.

use leeward::forge::Kind;
use serde_json::json;

use crate::forge::model::{Acts, pull};
use crate::forge::server::json;
use crate::forge::setting::HEAD;
use crate::forge::site::{Run, Site};

/// Returns what the remote has of leeward's branch.
fn there(site: &Site) -> String {
    site.there(&["branch", "--list", HEAD])
}

fn withdraw(site: &Site) -> Run {
    site.leeward(&["withdraw", "minio-a-1122"], &[])
}

#[test]
fn closes_the_pull_request_and_writes_nothing_the_second_time() {
    for site in Site::each("closes_the_pull_request_and_writes_nothing_the_second_time") {
        site.propose(&[]);
        let number = site.world.pull().number;
        // Another's pull request from the same branch cannot be merged either; one from another branch can.
        site.world.change(|shop| {
            shop.pulls.push(pull(number + 1, "ann", HEAD, "to a release"));
            shop.pulls.push(pull(number + 2, "ann", "another", ""));
        });
        site.world.writes();
        let run = withdraw(&site);
        assert_eq!((run.code, run.stderr.as_str()), (Some(0), ""), "{run:?}");
        assert!(run.line("removed").starts_with(&format!("removed   {HEAD} here and on origin, was ")), "{run:?}");
        assert!(run.line("closed").starts_with("closed    https://forge/"), "{run:?}");
        let open: Vec<u64> =
            site.world.shop().pulls.iter().filter(|pull| pull.is_open).map(|pull| pull.number).collect();
        assert_eq!((open, there(&site)), (vec![number + 2], String::new()));
        assert_eq!(site.world.writes().len(), 2);
        let again = withdraw(&site);
        assert_eq!((again.code, again.stderr.as_str()), (Some(0), ""), "{again:?}");
        assert!(again.line("nothing").starts_with("nothing to withdraw: "), "{again:?}");
        assert_eq!(site.world.writes(), [""; 0]);
        site.assert_no_token();
    }
}

#[test]
fn changes_nothing_where_somebody_else_committed() {
    for site in Site::each("changes_nothing_where_somebody_else_committed") {
        site.propose(&[]);
        site.git(&["switch", "-q", "--detach", HEAD]);
        std::fs::write(site.repo().join("NOTE.md"), "by a person\n").unwrap();
        let theirs = site.commit("a note");
        site.git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{HEAD}")]);
        site.git(&["switch", "-q", "main"]);
        site.world.writes();
        let run = withdraw(&site);
        let fact = format!("error: somebody else made commit {} `a note` on `{HEAD}`\nhint: git push ", &theirs[..7]);
        assert_eq!((run.code, run.stdout.as_str(), run.stderr.starts_with(&fact)), (Some(3), "", true), "{run:?}");
        assert_eq!((site.there(&["rev-parse", HEAD]), site.world.pull().is_open), (theirs, true));
        assert_eq!(site.world.writes(), [""; 0]);
    }
}

#[test]
fn says_what_is_left_and_the_next_run_does_the_rest() {
    for site in Site::each("says_what_is_left_and_the_next_run_does_the_rest") {
        site.propose(&[]);
        let list = match site.world.kind {
            Kind::GitHub => "GET /api/v3/repos/o/r/pulls",
            Kind::GitLab => "GET /api/v4/projects/g%2Fs%2Fr/merge_requests",
            Kind::Gitea => "GET /api/v1/repos/o/r/pulls",
        };
        site.world.instead(list, Acts::No, json(403, &json!({"message": "not for you"})));
        let run = withdraw(&site);
        assert_eq!((run.code, there(&site), site.world.pull().is_open), (Some(4), String::new(), true), "{run:?}");
        assert!(run.line("removed").contains(" here and on origin, was "), "{run:?}");
        assert!(run.stderr.starts_with(&format!("error: failed to close the pull request of `{HEAD}`: ")), "{run:?}");
        let rest = withdraw(&site);
        assert_eq!((rest.code, site.world.pull().is_open), (Some(0), false), "{rest:?}");
        assert!(rest.stdout.starts_with("closed    https://forge/"), "{rest:?}");
        // A branch that the remote does not let go is left, and its pull request is closed all the same.
        site.propose(&["--reopen"]);
        site.refuse_once("protected branch hook declined");
        let tip = site.git(&["rev-parse", HEAD]);
        let run = withdraw(&site);
        assert_eq!((run.code, there(&site).trim(), site.world.pull().is_open), (Some(4), HEAD, false), "{run:?}");
        assert!(run.stderr.starts_with(&format!("error: `{HEAD}` may still be on `origin`: ")), "{run:?}");
        let said = format!(
            "protected branch hook declined\nhint: git push --force-with-lease={HEAD}:{tip} origin :refs/heads/{HEAD}\n"
        );
        assert!(run.stderr.ends_with(&said), "{run:?}");
    }
}

#[test]
fn a_proposal_that_is_merged_at_this_moment_is_said_to_be() {
    for site in Site::each("a_proposal_that_is_merged_at_this_moment_is_said_to_be") {
        site.propose(&[]);
        // The base was read before.
        site.world.change(|shop| {
            shop.pulls[0].is_open = false;
            shop.pulls[0].merged = Some("1234567890123456789012345678901234567890".to_owned());
        });
        let run = withdraw(&site);
        let fact = format!("error: the pull request of `{HEAD}` was merged in the meantime\n");
        assert_eq!((run.code, run.stderr), (Some(4), format!("{fact}hint: leeward status --incident minio-a-1122\n")));
    }
}

#[test]
fn a_pull_request_that_cannot_be_reopened_is_replaced_once() {
    for site in Site::each("a_pull_request_that_cannot_be_reopened_is_replaced_once") {
        site.propose(&[]);
        let number = site.world.pull().number;
        withdraw(&site);

        let reopen = match site.world.kind {
            Kind::GitHub => format!("PATCH /api/v3/repos/o/r/pulls/{number}"),
            Kind::GitLab => format!("PUT /api/v4/projects/g%2Fs%2Fr/merge_requests/{number}"),
            Kind::Gitea => format!("PATCH /api/v1/repos/o/r/pulls/{number}"),
        };
        let open_states = || site.world.shop().pulls.iter().map(|pull| pull.is_open).collect::<Vec<_>>();

        // A missing permission is no reason for a second pull request.
        site.world.instead(&reopen, Acts::No, json(403, &json!({"message": "Forbidden"})));
        assert_eq!(site.propose(&["--reopen"]).code, Some(4));
        assert_eq!(open_states(), [false]);

        site.world.instead(&reopen, Acts::No, json(422, &json!({"message": "Validation Failed"})));
        for _ in 0..2 {
            let run = site.propose(&["--reopen"]);
            assert_eq!(run.code, Some(0), "{run:?}");
            assert_eq!(open_states(), [false, true]);
        }
    }
}
