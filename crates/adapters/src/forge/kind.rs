//! The supported forges and their constants.
//!
//! To add a forge, add a variant, its profile, and an implementation of [`Api`](super::api::Api)
//! in a new file. `api_for` in `mod.rs` selects it.

use leeward_core::model::config::ForgeName;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    /// GitHub, Enterprise included.
    #[value(name = "github")]
    GitHub,
    /// GitLab.
    #[value(name = "gitlab")]
    GitLab,
    /// Gitea or Forgejo.
    #[value(alias = "forgejo")]
    Gitea,
}

impl From<ForgeName> for ForgeKind {
    fn from(name: ForgeName) -> Self {
        match name {
            ForgeName::GitHub => Self::GitHub,
            ForgeName::GitLab => Self::GitLab,
            ForgeName::Gitea | ForgeName::Forgejo => Self::Gitea,
        }
    }
}

impl From<ForgeKind> for ForgeName {
    fn from(kind: ForgeKind) -> Self {
        match kind {
            ForgeKind::GitHub => Self::GitHub,
            ForgeKind::GitLab => Self::GitLab,
            ForgeKind::Gitea => Self::Gitea,
        }
    }
}

pub(super) struct ForgeProfile {
    pub(super) name: &'static str,
    /// The hosts of the well-known public instances.
    pub(super) hosts: &'static [&'static str],
    /// Keywords that identify a self-hosted instance by its host name.
    pub(super) host_keywords: &'static [&'static str],
    /// The CI variable that holds the web URL.
    pub(super) web_url_variable: &'static str,
    /// The CI variable that holds the API URL.
    pub(super) api_url_variable: Option<&'static str>,
    /// The path of the API, relative to the web URL.
    pub(super) api_path: &'static str,
    /// The maximum size of a description or a comment, in bytes.
    pub(super) text_limit: usize,
    pub(super) page_size: QueryParameter,
    /// The name of the authentication header.
    pub(super) token_header: &'static str,
    /// The text before the token in that header.
    pub(super) token_prefix: &'static str,
    pub(super) headers: &'static [(&'static str, &'static str)],
    /// The permissions that the token needs, as shown in hints.
    pub(super) permissions: &'static str,
    /// The permissions of a token that also pulls an image from the forge's registry.
    pub(super) pull_permissions: &'static str,
    /// Instructions that let the token pull a new image, if its permissions are not enough.
    pub(super) image_access: Option<&'static str>,
    /// Title prefixes that mark a draft. leeward writes the first one. Empty if the API has a draft
    /// field instead.
    pub(super) draft_prefixes: &'static [&'static str],
}

#[derive(Debug, Clone, Copy)]
pub(super) struct QueryParameter {
    pub(super) name: &'static str,
    pub(super) value: &'static str,
}

static GITHUB: ForgeProfile = ForgeProfile {
    name: "GitHub",
    hosts: &["github.com"],
    host_keywords: &["github"],
    web_url_variable: "GITHUB_SERVER_URL",
    api_url_variable: Some("GITHUB_API_URL"),
    api_path: "api/v3",
    text_limit: 65_536,
    page_size: QueryParameter {
        name: "per_page",
        value: "100",
    },
    token_header: "authorization",
    token_prefix: "Bearer ",
    headers: &[
        ("accept", "application/vnd.github+json"),
        ("x-github-api-version", "2022-11-28"),
    ],
    permissions: "permissions: {contents: write, pull-requests: write}",
    // GitHub's registries accept no fine-grained token.
    pull_permissions: "a classic token with the scopes `repo` and `read:packages`",
    image_access: Some(
        "Log in with a classic token that has the scope `write:packages`. A new package is private, so in its settings, give the user of LEEWARD_TOKEN the role Read.",
    ),
    draft_prefixes: &[],
};

static GITLAB: ForgeProfile = ForgeProfile {
    name: "GitLab",
    hosts: &["gitlab.com"],
    host_keywords: &["gitlab"],
    web_url_variable: "CI_SERVER_URL",
    api_url_variable: Some("CI_API_V4_URL"),
    api_path: "api/v4",
    text_limit: 1_000_000,
    page_size: QueryParameter {
        name: "per_page",
        value: "100",
    },
    token_header: "private-token",
    token_prefix: "",
    headers: &[("accept", "application/json")],
    permissions: "scope `api`, role Developer",
    pull_permissions: "scopes `api` and `read_registry`, role Developer",
    image_access: None,
    draft_prefixes: &["Draft: ", "[Draft] ", "(Draft) "],
};

static GITEA: ForgeProfile = ForgeProfile {
    name: "Gitea",
    hosts: &["codeberg.org", "gitea.com"],
    host_keywords: &["gitea", "forgejo"],
    web_url_variable: "GITEA_SERVER_URL",
    api_url_variable: None,
    api_path: "api/v1",
    text_limit: 1_000_000,
    page_size: QueryParameter {
        name: "limit",
        value: "50",
    },
    token_header: "authorization",
    token_prefix: "token ",
    headers: &[("accept", "application/json")],
    permissions: "scopes `write:repository`, `write:issue`, `read:user`, and write access for its user",
    pull_permissions: "scopes `write:repository`, `write:issue`, `read:user`, `read:package`, and write access for its user",
    image_access: Some(
        "If an organization owns the repository, add the user of LEEWARD_TOKEN to a team that may read its packages: a collaborator cannot pull the image.",
    ),
    draft_prefixes: &["WIP: ", "WIP:", "[WIP] ", "[WIP]"],
};

impl ForgeKind {
    /// Returns the value of `--forge`.
    pub fn name(self) -> &'static str {
        match self {
            Self::GitHub => "github",
            Self::GitLab => "gitlab",
            Self::Gitea => "gitea",
        }
    }

    /// Describes the permissions that a token needs.
    pub fn token_permissions(self) -> &'static str {
        self.profile().permissions
    }

    /// Describes the permissions that a token needs to pull from the forge's registry as well.
    pub fn token_permissions_with_pull(self) -> &'static str {
        self.profile().pull_permissions
    }

    /// Says how to let the token pull a new image, unless its permissions are enough.
    pub fn describe_image_access(self) -> Option<&'static str> {
        self.profile().image_access
    }

    /// Returns the value of `--forge` that selects this forge.
    pub fn flag_value(self) -> String {
        clap::ValueEnum::to_possible_value(&self)
            .expect("no variant is skipped")
            .get_name()
            .to_owned()
    }

    pub(super) const ALL: [Self; 3] = [Self::GitHub, Self::GitLab, Self::Gitea];

    pub(super) fn profile(self) -> &'static ForgeProfile {
        match self {
            Self::GitHub => &GITHUB,
            Self::GitLab => &GITLAB,
            Self::Gitea => &GITEA,
        }
    }

    /// Returns the maximum size of a description or a comment, in bytes.
    pub fn max_text_bytes(self) -> usize {
        self.profile().text_limit
    }
}
