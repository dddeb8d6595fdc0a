//! `propose --pr` merges a base into an existing branch only after the forge has shown that the
//! branch's pull request goes to that base.

use leeward_adapters::forge::ForgeKind;

use crate::support::exit_code::EXTERNAL;
use crate::support::forge::fake::endpoints;
use crate::support::forge::fake::responses::error_response;
use crate::support::forge::fixture::BRANCH;
use crate::support::forge::hosted_repo::HostedRepo;

#[test]
fn another_base_is_not_pushed_into_the_branch_if_the_forge_fails() {
    let repo = HostedRepo::new(ForgeKind::GitHub);
    repo.propose(&[]).success();
    let tip = repo.origin.rev_parse(BRANCH);

    repo.local.git(&["switch", "-q", "-c", "release"]);
    repo.local.write("RELEASE.md", "of the release\n");
    repo.local.commit("release");
    repo.local.git(&["push", "-q", "origin", "release"]);
    // leeward does not retry a request that fails with this status.
    repo.forge.fail_next(
        &endpoints::list_pulls(ForgeKind::GitHub),
        error_response(422, "Validation Failed"),
    );

    // The new reason changes the files, so the branch needs a commit.
    let run = repo.propose(&["--base", "origin/release", "--reason", "it burns"]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stderr.contains("because its target is not known"),
        "{run:?}"
    );
    assert_eq!(repo.origin.rev_parse(BRANCH), tip);
}
