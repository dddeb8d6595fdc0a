//! Tests `withdraw`, which closes the pull request and deletes its branch unless a user has
//! committed to it.

use super::user_edits::commit_as_user;
use super::{
    BRANCH, create_repository, leeward, list_pulls, operation_and_state, parse_output, propose,
};
use crate::support::exit_code::REFUSED;
use crate::testbed::Testbed;
use crate::testbed::gitea::GiteaRepo;

/// Returns the commit of the remote branch, if the branch exists.
fn remote_tip(repository: &GiteaRepo<'_>) -> Option<String> {
    let listed = repository
        .git(&["ls-remote", "origin", &format!("refs/heads/{BRANCH}")])
        .unwrap();
    listed.split_once('\t').map(|(commit, _)| commit.to_owned())
}

pub(crate) fn closes_the_pull_request_unless_a_user_committed(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-withdrawn");
    let withdraw = || {
        let args = ["withdraw", "minio-a-1122", "--forge=gitea", "--format=json"];
        parse_output(
            &leeward(testbed, repository.folder(), testbed.gitea().token(), &args)
                .output()
                .unwrap(),
        )
    };

    propose(testbed, &repository, &[]);
    let commit = remote_tip(&repository).unwrap();

    // The first run closes the pull request, and deletes the remote and the local branch.
    let first = withdraw();
    assert_eq!(
        (first.code, first.stderr.as_str(), &first.report["commit"]),
        (Some(0), "", &commit.into()),
        "{first:?}"
    );
    assert_eq!(first.report["pull_request"]["state"], "closed", "{first:?}");
    assert_eq!(
        (
            list_pulls(testbed, &repository)[0]["state"].as_str(),
            remote_tip(&repository)
        ),
        (Some("closed"), None)
    );
    assert_eq!(
        repository
            .git(&["branch", "--list", "--all", "*leeward/*"])
            .unwrap(),
        ""
    );

    // A second run finds nothing to do.
    let before = list_pulls(testbed, &repository);
    let again = withdraw();
    assert_eq!(
        (again.code, again.stderr.as_str(), &again.report["commit"]),
        (Some(0), "", &serde_json::Value::Null),
        "{again:?}"
    );
    assert_eq!(list_pulls(testbed, &repository), before);

    // Once a user has committed to the branch, leeward refuses and changes nothing.
    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &["--reopen"])),
        ("reopened", "open")
    );

    let user_commit = commit_as_user(&repository, BRANCH, "NOTE.md", "by a person\n");
    let before = list_pulls(testbed, &repository);
    let refused = withdraw();
    assert_eq!(refused.code, Some(REFUSED), "{refused:?}");
    assert!(
        refused
            .stderr
            .contains(&format!("somebody else made commit {} ", &user_commit[..7])),
        "{refused:?}"
    );
    assert_eq!(
        (list_pulls(testbed, &repository), remote_tip(&repository)),
        (before, Some(user_commit))
    );
}
