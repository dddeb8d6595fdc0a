//! Tests forge detection from remote URLs and CI variables.

use super::*;

/// Returns the detected project as `KIND WEB_URL API_URL PATH`, or an error as `! MESSAGE`.
fn detect(url: &str, requested_kind: Option<ForgeKind>, environment: &ForgeEnvironment) -> String {
    match Project::detect(url, requested_kind, environment) {
        Ok(project) => format!(
            "{} {} {} {}",
            project.kind.profile().name,
            project.web_url,
            project.api_url,
            project.path
        ),
        Err(failure) => format!("! {}", failure.message),
    }
}

#[test]
fn detects_the_project_from_the_remote_url() {
    let github = "GitHub https://github.com https://api.github.com o/r";
    let gitlab = "GitLab https://gitlab.com https://gitlab.com/api/v4 g/s/r";
    for (url, expected) in [
        ("git@github.com:o/r.git", github),
        ("git@github.com:/o/r.git", github),
        ("github.com:o/r", github),
        ("org-123@github.com:o/r.git", github),
        ("https://github.com/o/r", github),
        ("https://github.com/o/r/", github),
        ("https://github.com/o/r.git/", github),
        ("HTTPS://GitHub.com/o/r.git", github),
        ("https://user:p%40ss@github.com/o/r.git", github),
        ("https://user:p@ss/word@github.com/o/r.git", github),
        ("https://x-access-token:ghs_1@github.com/o/r.git", github),
        ("ssh://git@github.com/o/r.git", github),
        ("ssh://git@github.com:22/o/r.git", github),
        ("ssh://git@ssh.github.com:443/o/r.git", github),
        ("git+ssh://git@github.com/o/r.git", github),
        ("git://github.com/o/r.git", github),
        ("https://www.github.com/o/r", github),
        ("git@gitlab.com:g/s/r.git", gitlab),
        ("ssh://git@altssh.gitlab.com:443/g/s/r.git", gitlab),
        ("https://gitlab-ci-token:t0k@gitlab.com/g/s/r.git", gitlab),
        ("https://oauth2@gitlab.com/g/s/r.git?x=1#y", gitlab),
        (
            "git@codeberg.org:o/r.git",
            "Gitea https://codeberg.org https://codeberg.org/api/v1 o/r",
        ),
        (
            "https://gitea.com/o/r.git",
            "Gitea https://gitea.com https://gitea.com/api/v1 o/r",
        ),
        (
            "https://acme.ghe.com/o/r.git",
            "GitHub https://acme.ghe.com https://api.acme.ghe.com o/r",
        ),
        (
            "git@github.acme.example:o/r.git",
            "GitHub https://github.acme.example https://github.acme.example/api/v3 o/r",
        ),
        (
            "https://git-gitlab.acme.example:8443/a/b/c/d.git",
            "GitLab https://git-gitlab.acme.example:8443 https://git-gitlab.acme.example:8443/api/v4 a/b/c/d",
        ),
        (
            "ssh://git@gitea.acme.example:2222/o/r.git",
            "Gitea https://gitea.acme.example https://gitea.acme.example/api/v1 o/r",
        ),
        (
            "http://forgejo.lan:3000/o/r",
            "Gitea http://forgejo.lan:3000 http://forgejo.lan:3000/api/v1 o/r",
        ),
        (
            "http://[::1]:3000/o/r.git",
            "! the type of the forge `[::1]` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml",
        ),
        (
            "git@[fd00::1]:o/r.git",
            "! the type of the forge `[fd00::1]` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml",
        ),
        (
            "ssh://git@git.acme.example/o/r.git",
            "! the type of the forge `git.acme.example` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml",
        ),
        (
            "https://bitbucket.example/scm/p/r.git",
            "! the type of the forge `bitbucket.example` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml",
        ),
        (
            "https://dev.azure.com/o/p/_git/r",
            "! the type of the forge `dev.azure.com` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml",
        ),
        (
            "https://github.com/o",
            "! `o` on `github.com` is not a project of GitHub: it has to be OWNER/NAME",
        ),
        (
            "https://github.com/o/r/s",
            "! `o/r/s` on `github.com` is not a project of GitHub: it has to be OWNER/NAME",
        ),
    ] {
        assert_eq!(
            detect(url, None, &ForgeEnvironment::default()),
            expected,
            "{url}"
        );
    }
}

#[test]
fn rejects_local_paths_and_invalid_urls() {
    let message = "! the remote is a local folder or not an address, so it has no forge";
    for url in [
        "",
        "/srv/git/r.git",
        "../r.git",
        "file:///srv/git/r.git",
        "C:\\git\\r.git",
        "c:/git/r",
        "./a:b/c",
        "r.bundle",
        "https://github.com",
        "https://github.com/",
        "https:///o/r",
        "https://github.com/../o/r",
        "https://gith\u{fc}b.com/o/r",
        "git@github.com:",
        "https://git hub.com/o/r",
        "https://github.com:x/o/r",
        "ext::sh -c x",
    ] {
        assert_eq!(
            detect(url, None, &ForgeEnvironment::default()),
            message,
            "{url}"
        );
        assert_eq!(
            detect(url, Some(ForgeKind::GitHub), &ForgeEnvironment::default()),
            message,
            "{url}"
        );
    }
}

fn environment(variables: &[(&str, &str)]) -> ForgeEnvironment {
    ForgeEnvironment::from_variables(
        variables
            .iter()
            .map(|(name, value)| (*name, (*value).to_owned())),
    )
}

#[test]
fn ci_variables_identify_self_hosted_forges() {
    let github = [
        ("GITHUB_SERVER_URL", "https://code.acme.example"),
        ("GITHUB_API_URL", "https://code.acme.example/api/v3"),
    ];
    let gitea = [
        ("GITHUB_SERVER_URL", "https://code.acme.example"),
        ("GITHUB_API_URL", "https://code.acme.example/api/v1"),
    ];
    let gitlab = [
        ("CI_SERVER_URL", "https://code.acme.example:8443/lab"),
        ("CI_API_V4_URL", "https://code.acme.example:8443/lab/api/v4"),
    ];
    let gitea_with_port = [("GITEA_SERVER_URL", "https://code.acme.example:3000/git/")];
    let plain_http = [("GITEA_SERVER_URL", "http://code.acme.example")];
    let ssh = "git@code.acme.example:o/r.git";

    for (url, requested_kind, variables, expected) in [
        (
            ssh,
            None,
            &github[..],
            "GitHub https://code.acme.example https://code.acme.example/api/v3 o/r",
        ),
        (
            ssh,
            None,
            &gitea[..],
            "Gitea https://code.acme.example https://code.acme.example/api/v1 o/r",
        ),
        (
            ssh,
            None,
            &gitlab[..],
            "GitLab https://code.acme.example:8443/lab https://code.acme.example:8443/lab/api/v4 o/r",
        ),
        (
            "https://code.acme.example:8443/lab/g/s/r.git",
            None,
            &gitlab[..],
            "GitLab https://code.acme.example:8443/lab https://code.acme.example:8443/lab/api/v4 g/s/r",
        ),
        (
            ssh,
            None,
            &gitea_with_port[..],
            "Gitea https://code.acme.example:3000/git https://code.acme.example:3000/git/api/v1 o/r",
        ),
        (
            ssh,
            None,
            &plain_http[..],
            "! `http://code.acme.example` would receive the token unencrypted",
        ),
        (
            ssh,
            Some(ForgeKind::GitLab),
            &[][..],
            "GitLab https://code.acme.example https://code.acme.example/api/v4 o/r",
        ),
        // Only the server variable is set, without the API variable.
        (
            ssh,
            Some(ForgeKind::Gitea),
            &github[..1],
            "Gitea https://code.acme.example https://code.acme.example/api/v1 o/r",
        ),
        // Variables for another host are ignored.
        (
            "git@github.com:o/r.git",
            None,
            &github[..],
            "GitHub https://github.com https://api.github.com o/r",
        ),
        (
            "git@gitlab.com:o/r.git",
            None,
            &gitlab[..],
            "GitLab https://gitlab.com https://gitlab.com/api/v4 o/r",
        ),
        (
            "http://127.0.0.1:4711/o/r.git",
            Some(ForgeKind::GitHub),
            &github[..],
            "GitHub http://127.0.0.1:4711 http://127.0.0.1:4711/api/v3 o/r",
        ),
    ] {
        assert_eq!(
            detect(url, requested_kind, &environment(variables)),
            expected,
            "{url} {variables:?}"
        );
    }
}

#[test]
fn builds_the_compare_url_of_each_forge() {
    let compare_url = |url: &str| {
        let project = Project::detect(url, None, &ForgeEnvironment::default()).unwrap();
        project.compare_url("release/1", "leeward/a b/pro#tect")
    };
    assert_eq!(
        compare_url("git@github.com:o/r.git"),
        "https://github.com/o/r/compare/release/1...leeward/a%20b/pro%23tect?expand=1"
    );
    assert_eq!(
        compare_url("git@codeberg.org:o/r.git"),
        "https://codeberg.org/o/r/compare/release/1...leeward/a%20b/pro%23tect"
    );
    assert_eq!(
        compare_url("git@gitlab.com:g/s/r.git"),
        "https://gitlab.com/g/s/r/-/merge_requests/new?merge_request%5Bsource_branch%5D=leeward%2Fa%20b%2Fpro%23tect\
         &merge_request%5Btarget_branch%5D=release%2F1"
    );
}

proptest::proptest! {
    #[test]
    fn result_never_contains_the_password(
        scheme in "(https|http|ssh|git\\+ssh)",
        user in "[a-z%:@/.\\[\\]-]{0,8}",
        rest in "[a-z%:@/.\\[\\]0-9-]{0,20}",
    ) {
        let url = format!("{scheme}://{user}:c4nary-c4nary@{rest}");
        let output = detect(&url, Some(ForgeKind::GitLab), &ForgeEnvironment::default());
        assert!(!output.contains("c4nary"), "{url}: {output}");

        // The same secret in the user name of an scp-style address.
        let url = format!("{user}c4nary-c4nary@{rest}");
        let output = detect(&url, Some(ForgeKind::GitLab), &ForgeEnvironment::default());
        assert!(!output.contains("c4nary"), "{user} {rest}: {output}");
    }
}
