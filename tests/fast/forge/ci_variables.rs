//! Tests how the client finds the pull request of a CI job in the variables of the runner.

use leeward_adapters::forge::{ForgeEnvironment, Project};

#[test]
fn reads_the_pull_request_number_from_ci_variables() {
    let github = "https://github.com/o/r";
    let gitlab = "https://gitlab.com/o/r";
    let pull_number = |url: &str, variables: [(&str, &str); 2]| {
        let project = Project::detect(url, None, &ForgeEnvironment::default()).unwrap();
        ForgeEnvironment::from_variables(variables.map(|(name, value)| (name, value.to_owned())))
            .pull_request(&project)
    };
    let merge_ref = ("GITHUB_REF", "refs/pull/12/merge");

    assert_eq!(
        pull_number(github, [merge_ref, ("GITHUB_REPOSITORY", "O/r")]),
        Some(12)
    );
    assert_eq!(
        pull_number(
            github,
            [
                ("GITHUB_REF", "refs/heads/main"),
                ("GITHUB_REPOSITORY", "o/r")
            ]
        ),
        None
    );

    // The number is ignored if it belongs to another project, another forge or an unknown project.
    assert_eq!(
        pull_number(github, [merge_ref, ("GITHUB_REPOSITORY", "o/other")]),
        None
    );
    assert_eq!(
        pull_number(gitlab, [merge_ref, ("GITHUB_REPOSITORY", "o/r")]),
        None
    );
    assert_eq!(
        pull_number(
            github,
            [merge_ref, ("CI_MERGE_REQUEST_PROJECT_PATH", "o/r")]
        ),
        None
    );

    let merge_request = ("CI_MERGE_REQUEST_IID", "13");
    assert_eq!(
        pull_number(
            gitlab,
            [merge_request, ("CI_MERGE_REQUEST_PROJECT_PATH", "o/r")]
        ),
        Some(13)
    );
    assert_eq!(
        pull_number(
            gitlab,
            [merge_request, ("CI_MERGE_REQUEST_PROJECT_PATH", "up/r")]
        ),
        None
    );
}
