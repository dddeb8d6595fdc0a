//! Reads the environment variables of forges and their CI systems: server URLs, tokens and the
//! current pull request.
//!
//! Tokens are stored apart from the other variables and never appear in `Debug` output.

use std::collections::BTreeMap;
use std::fmt;

use leeward_core::redact::FORGE_TOKENS;
use reqwest::Url;
use secrecy::SecretString;

use super::detect::Project;
use super::kind::ForgeKind;

const PLAIN_VARIABLES: [&str; 13] = [
    "GITHUB_SERVER_URL",
    "GITHUB_API_URL",
    "GITHUB_ACTIONS",
    "GITHUB_REF",
    "GITHUB_REPOSITORY",
    "CI_SERVER_URL",
    "CI_API_V4_URL",
    "CI_MERGE_REQUEST_IID",
    "CI_MERGE_REQUEST_PROJECT_PATH",
    "GITLAB_HOST",
    "GITEA_SERVER_URL",
    "GH_HOST",
    "GITEA_ACTIONS",
];

/// The variables that forges and their pipelines use.
#[derive(Clone, Default)]
pub struct ForgeEnvironment {
    tokens: BTreeMap<String, SecretString>,
    plain_variables: BTreeMap<String, String>,
}

impl ForgeEnvironment {
    #[expect(
        clippy::disallowed_methods,
        reason = "the forges' own variables; clap does not know them"
    )]
    pub fn read() -> Self {
        let names = FORGE_TOKENS.into_iter().chain(PLAIN_VARIABLES);
        Self::from_variables(names.filter_map(|name| Some((name, std::env::var(name).ok()?))))
    }

    /// Builds an environment from names and values. Blank values count as unset.
    pub fn from_variables<'a>(variables: impl IntoIterator<Item = (&'a str, String)>) -> Self {
        let mut environment = Self::default();
        let variables = variables
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value.trim().to_owned()));
        for (name, value) in variables.filter(|(_, value)| !value.is_empty()) {
            if FORGE_TOKENS.contains(&name.as_str()) {
                environment.tokens.insert(name, SecretString::from(value));
            } else {
                environment.plain_variables.insert(name, value);
            }
        }

        environment
    }

    /// Returns the number of the pull request that triggered the CI job, if it belongs to
    /// `project`.
    pub fn pull_request(&self, project: &Project) -> Option<u64> {
        let (project_variable, number) = if project.kind == ForgeKind::GitLab {
            (
                "CI_MERGE_REQUEST_PROJECT_PATH",
                self.plain("CI_MERGE_REQUEST_IID"),
            )
        } else {
            let pull = self
                .plain("GITHUB_REF")
                .and_then(|name| name.strip_prefix("refs/pull/"));
            (
                "GITHUB_REPOSITORY",
                pull.and_then(|rest| rest.split('/').next()),
            )
        };

        let is_same_project = self
            .plain(project_variable)
            .is_some_and(|path| path.eq_ignore_ascii_case(&project.path));
        if is_same_project {
            number?.parse().ok()
        } else {
            None
        }
    }

    /// Returns the URL in a variable, without credentials. A bare host name is taken as HTTPS.
    pub(super) fn url(&self, name: &str) -> Option<Url> {
        let text = self.plain(name)?;
        let url = if text.contains("://") {
            Url::parse(text)
        } else {
            Url::parse(&format!("https://{text}"))
        };
        let mut url = url
            .ok()
            .filter(|url| ["http", "https"].contains(&url.scheme()))?;
        url.set_username("")
            .and_then(|()| url.set_password(None))
            .ok()?;
        url.set_query(None);
        url.set_fragment(None);

        Some(url)
    }

    /// Returns whether a variable has a URL on `host`.
    pub(super) fn names_host(&self, name: &str, host: &str) -> bool {
        self.url(name)
            .is_some_and(|url| url.host_str() == Some(host))
    }

    pub(super) fn token(&self, name: &str) -> Option<&SecretString> {
        self.tokens.get(name)
    }

    pub(super) fn plain(&self, name: &str) -> Option<&str> {
        self.plain_variables.get(name).map(String::as_str)
    }
}

impl fmt::Debug for ForgeEnvironment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tokens: Vec<&String> = self.tokens.keys().collect();
        f.debug_struct("Environment")
            .field("tokens", &tokens)
            .field("plain", &self.plain_variables)
            .finish()
    }
}
