//! Tests of which token goes to which host.

use super::*;

/// Returns the name of the chosen variable, or an error as `! MESSAGE > HINT`.
fn chosen_variable(
    url: &str,
    requested_kind: Option<ForgeKind>,
    variables: &[(&str, &str)],
) -> String {
    let environment = ForgeEnvironment::from_variables(
        variables
            .iter()
            .map(|(name, value)| (*name, (*value).to_owned())),
    );
    let project = Project::detect(url, requested_kind, &environment).unwrap();

    match Token::choose(&project, &environment) {
        Ok(token) => token.variable,
        Err(failure) => format!(
            "! {} > {}",
            failure.message,
            failure.hint_text().unwrap_or_default()
        ),
    }
}

const ALL_TOKENS: [(&str, &str); 8] = [
    ("GH_TOKEN", "a"),
    ("GITHUB_TOKEN", "b"),
    ("GH_ENTERPRISE_TOKEN", "c"),
    ("GITHUB_ENTERPRISE_TOKEN", "d"),
    ("GITLAB_TOKEN", "e"),
    ("GITEA_TOKEN", "f"),
    ("FORGEJO_TOKEN", "g"),
    ("CI_JOB_TOKEN", "h"),
];

/// Returns the entries of [`ALL_TOKENS`] from `name` on, which unsets those that take precedence.
fn tokens_from(name: &str) -> Vec<(&'static str, &'static str)> {
    ALL_TOKENS
        .into_iter()
        .skip_while(|(variable, _)| *variable != name)
        .collect()
}

#[test]
fn each_host_gets_the_token_of_its_own_forge() {
    let github = "git@github.com:o/r";
    let enterprise = "git@github.acme.example:o/r";
    let gitlab = "git@gitlab.acme.example:o/r";
    let gitea = "git@codeberg.org:o/r";
    assert_eq!(chosen_variable(github, None, &ALL_TOKENS), "GH_TOKEN");
    assert_eq!(
        chosen_variable(github, None, &tokens_from("GITHUB_TOKEN")),
        "GITHUB_TOKEN"
    );
    assert_eq!(
        chosen_variable("git@acme.ghe.com:o/r", None, &ALL_TOKENS),
        "GH_TOKEN"
    );
    assert_eq!(
        chosen_variable(enterprise, None, &ALL_TOKENS),
        "GH_ENTERPRISE_TOKEN"
    );
    assert_eq!(
        chosen_variable(enterprise, None, &tokens_from("GITHUB_ENTERPRISE_TOKEN")),
        "GITHUB_ENTERPRISE_TOKEN"
    );
    assert_eq!(chosen_variable(gitlab, None, &ALL_TOKENS), "GITLAB_TOKEN");
    assert_eq!(chosen_variable(gitea, None, &ALL_TOKENS), "GITEA_TOKEN");
    assert_eq!(
        chosen_variable(gitea, None, &tokens_from("FORGEJO_TOKEN")),
        "FORGEJO_TOKEN"
    );

    // A blank variable counts as unset.
    assert_eq!(
        chosen_variable(github, None, &[("GH_TOKEN", " "), ("GITHUB_TOKEN", "b\n")]),
        "GITHUB_TOKEN"
    );
}

#[test]
fn ci_token_is_used_only_for_the_ci_host() {
    let server = ("GITHUB_SERVER_URL", "https://code.acme.example:8443");
    let api = ("GITHUB_API_URL", "https://code.acme.example:8443/api/v3");
    let gitea = ("GITHUB_API_URL", "https://code.acme.example/api/v1");
    let remote = "https://code.acme.example:8443/o/r.git";
    assert_eq!(
        chosen_variable(remote, None, &[server, api, ("GITHUB_TOKEN", "a")]),
        "GITHUB_TOKEN"
    );
    assert_eq!(
        chosen_variable(remote, None, &[server, gitea, ("GITHUB_TOKEN", "a")]),
        "GITHUB_TOKEN"
    );
    assert_eq!(
        chosen_variable(
            "git@github.evil.example:o/r",
            None,
            &[server, api, ("GITHUB_TOKEN", "a"), ("GH_TOKEN", "a")]
        ),
        "! no token for `github.evil.example`: `GH_ENTERPRISE_TOKEN`, `GITHUB_ENTERPRISE_TOKEN` not set > \
         export GH_ENTERPRISE_TOKEN=\"$(gh auth token --hostname github.evil.example)\""
    );
}

#[test]
fn token_for_a_configured_host_is_not_used_for_another() {
    for (name, value) in [
        ("GITLAB_HOST", "gitlab.acme.example"),
        ("CI_SERVER_URL", "https://gitlab.acme.example"),
        ("CI_API_V4_URL", "https://gitlab.acme.example/api/v4"),
    ] {
        let variables = [(name, value), ("GITLAB_TOKEN", "e")];
        assert_eq!(
            chosen_variable("git@gitlab.acme.example:o/r", None, &variables),
            "GITLAB_TOKEN",
            "{name}"
        );
        assert_eq!(
            chosen_variable("git@gitlab.evil.example:o/r", None, &variables),
            "! the token in the environment is for another server than `gitlab.evil.example`, so it is not sent there > export GITLAB_HOST=https://gitlab.evil.example GITLAB_TOKEN=TOKEN",
            "{name}"
        );
    }

    let variables = [
        ("GITEA_SERVER_URL", "https://git.acme.example"),
        ("GITEA_TOKEN", "f"),
    ];
    assert_eq!(
        chosen_variable("git@git.acme.example:o/r", None, &variables),
        "GITEA_TOKEN"
    );
    assert!(
        chosen_variable("git@gitea.evil.example:o/r", None, &variables)
            .starts_with("! the token in the environment is for another server")
    );
}

const HOSTS: [&str; 7] = [
    "github.com",
    "acme.ghe.com",
    "other.ghe.com",
    "github.acme.example",
    "github.other.example",
    "gitea.acme.example",
    "codeberg.org",
];

/// Returns those of [`HOSTS`] that get the token in `variable`.
fn recipients(variable: &str, others: &[(&str, &str)]) -> Vec<&'static str> {
    let variables = [&[(variable, "a")], others].concat();
    HOSTS
        .into_iter()
        .filter(|host| {
            let kind = host.starts_with("gitea").then_some(ForgeKind::Gitea);
            chosen_variable(&format!("git@{host}:o/r"), kind, &variables) == variable
        })
        .collect()
}

#[test]
fn no_token_leaves_the_server_that_runs_the_job() {
    for server in HOSTS {
        let job = [("GITHUB_SERVER_URL", server)];
        assert_eq!(recipients("GITHUB_TOKEN", &job), [server]);

        for (variable, _) in ALL_TOKENS {
            let hosts = recipients(variable, &job);
            assert!(
                hosts.iter().all(|host| *host == server),
                "{variable} of {server}: {hosts:?}"
            );
        }
    }
}

#[test]
fn naming_a_server_redirects_its_token_but_not_that_of_the_job() {
    for (variable, server) in [
        ("GH_TOKEN", ("GH_HOST", "github.com")),
        ("GH_TOKEN", ("GH_HOST", "acme.ghe.com")),
        ("GH_TOKEN", ("GH_HOST", "github.acme.example")),
        ("GH_ENTERPRISE_TOKEN", ("GH_HOST", "github.acme.example")),
        ("GITEA_TOKEN", ("GITEA_SERVER_URL", "gitea.acme.example")),
    ] {
        let (_, host) = server;
        let in_job = [server, ("GITHUB_SERVER_URL", "other.ghe.com")];

        assert_eq!(recipients(variable, &[server]), [host]);
        assert_eq!(recipients(variable, &in_job), [host]);
        assert_eq!(recipients("GITHUB_TOKEN", &in_job), ["other.ghe.com"]);
    }
}

#[test]
fn an_enterprise_login_leaves_the_general_token_to_the_cloud() {
    let login = [
        ("GH_HOST", "github.acme.example"),
        ("GH_ENTERPRISE_TOKEN", "b"),
    ];

    assert_eq!(
        recipients("GH_TOKEN", &login),
        ["github.com", "acme.ghe.com", "other.ghe.com"]
    );
}

#[test]
fn a_malformed_server_matches_no_host() {
    assert!(recipients("GH_TOKEN", &[("GH_HOST", "not a host")]).is_empty());
}

#[test]
fn missing_token_error_suggests_the_export_command() {
    assert_eq!(
        chosen_variable("git@github.com:o/r", None, &[("GITLAB_TOKEN", "x")]),
        "! no token for `github.com`: `GH_TOKEN`, `GITHUB_TOKEN` not set > export GH_TOKEN=\"$(gh auth token --hostname github.com)\""
    );
    assert_eq!(
        chosen_variable("git@gitlab.com:o/r", None, &[("CI_JOB_TOKEN", "x")]),
        "! `CI_JOB_TOKEN` cannot open merge requests, and `GITLAB_TOKEN` is not set > \
         export GITLAB_TOKEN=TOKEN # scope `api`, role Developer"
    );
}

#[test]
fn debug_output_hides_tokens() {
    let environment = ForgeEnvironment::from_variables([
        ("GH_TOKEN", "c4nary-c4nary".to_owned()),
        ("GH_HOST", "h".to_owned()),
    ]);
    let project = Project::detect("git@h:o/r", Some(ForgeKind::GitHub), &environment).unwrap();
    let token = Token::choose(&project, &environment).unwrap();

    assert_eq!(format!("{token:?}"), "Token(GH_TOKEN)");
    assert_eq!(
        format!("{environment:?}"),
        "Environment { tokens: [\"GH_TOKEN\"], plain: {\"GH_HOST\": \"h\"} }"
    );
}
