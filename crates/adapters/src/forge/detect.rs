//! Derives the kind of forge, its API URL and the project path from a remote URL and the CI
//! variables.
//!
//! Nothing here uses the network. Credentials in the remote URL appear in no result or error.

use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::git_address::GitAddress;
use leeward_core::model::percent;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, SuggestedCommand, placeholder};
use reqwest::Url;

use super::environment::ForgeEnvironment;
use super::kind::ForgeKind;
use crate::net::http_client::is_loopback;

/// A project on a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Project {
    pub kind: ForgeKind,
    /// The base URL of the web interface.
    pub web_url: String,
    /// The base URL of the API.
    pub api_url: String,
    /// The owner and the name, such as `shop/gitops`. On GitLab, it includes all subgroups.
    pub path: String,
}

impl Project {
    /// Returns the project at a remote URL. `requested_kind` overrides the detected kind of forge.
    pub fn detect(
        remote: &str,
        requested_kind: Option<ForgeKind>,
        environment: &ForgeEnvironment,
    ) -> Result<Self, Failure> {
        let Some((remote_origin, path)) = split_remote_url(remote) else {
            return Err(external(
                "the remote is a local folder or not an address, so it has no forge",
            )
            .hint(set_url_hint()));
        };

        let host = remote_origin.host_str().unwrap_or_default();
        let Some(kind) = requested_kind.or_else(|| detect_kind(host, environment)) else {
            return Err(unknown_kind_error(host, environment));
        };

        let BaseUrls { web, api } = base_urls(kind, &remote_origin, environment);

        // A forge can be served under a path prefix, which is not part of the project path.
        let prefix = format!("{}/", web.path().trim_matches('/'));
        let path = match path.strip_prefix(&prefix) {
            Some(rest) if prefix != "/" => rest,
            _ => path.as_str(),
        };

        // Only GitLab has subgroups between the owner and the name.
        let depth = path.split('/').count();
        let is_project_path = if kind == ForgeKind::GitLab {
            depth >= 2
        } else {
            depth == 2
        };
        if !is_project_path {
            let name = kind.profile().name;
            return Err(external(format!(
                "`{path}` on `{host}` is not a project of {name}: it has to be OWNER/NAME"
            ))
            .hint(set_url_hint()));
        }

        // Plain HTTP is allowed only on loopback, or if the Git remote itself uses it.
        if api.scheme() == "http"
            && remote_origin.scheme() == "https"
            && !api.host_str().is_some_and(is_loopback)
        {
            return Err(refused(format!(
                "`{}` would receive the token unencrypted",
                api.origin().ascii_serialization()
            ))
            .hint("set the forge's API address in the environment with https://"));
        }

        let without_slash = |url: &Url| url.as_str().trim_end_matches('/').to_owned();
        Ok(Self {
            kind,
            web_url: without_slash(&web),
            api_url: without_slash(&api),
            path: path.to_owned(),
        })
    }

    /// Fails if the remote is on a server whose kind of forge can only be told by the user.
    pub fn require_known_kind(remote: &str, environment: &ForgeEnvironment) -> Result<(), Failure> {
        match remote_host(remote) {
            Some(host) if detect_kind(&host, environment).is_none() => {
                Err(unknown_kind_error(&host, environment))
            }
            _ => Ok(()),
        }
    }

    /// Returns the type of a self-hosted forge whose token is set, for a suggested `--forge`.
    ///
    /// A variable does not say which host it is for. Using this type without the flag would send the
    /// token to the host of any repository that the user has cloned.
    pub fn guess_kind(environment: &ForgeEnvironment) -> Option<ForgeKind> {
        let variables = [
            ("GITEA_TOKEN", ForgeKind::Gitea),
            ("FORGEJO_TOKEN", ForgeKind::Gitea),
            ("GITLAB_TOKEN", ForgeKind::GitLab),
        ];
        variables
            .into_iter()
            .find(|(variable, _)| environment.token(variable).is_some())
            .map(|(_, kind)| kind)
    }

    /// Returns whether the `forge` of `leeward.yaml` describes the host of `remote`.
    ///
    /// Every clone has this setting, including a clone of a mirror on another forge, which must not
    /// receive the token. So the setting applies only to the host of the default remote, and never
    /// to a public forge.
    pub fn accepts_configured_kind(remote: &str, default_remote: &str) -> bool {
        let Some(host) = remote_host(remote) else {
            return false;
        };
        let is_public = is_github_cloud(&host)
            || (ForgeKind::ALL.iter()).any(|kind| kind.profile().hosts.contains(&host.as_str()));
        !is_public && remote_host(default_remote) == Some(host)
    }

    /// Returns host and port of the API.
    pub(crate) fn host(&self) -> String {
        Url::parse(&self.api_url).map_or_default(|url| url.authority().to_owned())
    }

    /// Returns the host of the web interface.
    pub fn web_host(&self) -> String {
        Url::parse(&self.web_url)
            .ok()
            .and_then(|url| url.host_str().map(str::to_owned))
            .unwrap_or_default()
    }

    /// Returns the URL for cloning the project over HTTP.
    pub fn clone_url(&self) -> String {
        format!("{}/{}.git", self.web_url, percent::encode_path(&self.path))
    }

    /// Returns the URL of the page on which a user can open the pull request manually.
    pub fn compare_url(&self, base: &str, head: &str) -> String {
        let web = &self.web_url;
        let path = percent::encode_path(&self.path);
        if self.kind == ForgeKind::GitLab {
            return format!(
                "{web}/{path}/-/merge_requests/new?merge_request%5Bsource_branch%5D={}&merge_request%5Btarget_branch%5D={}",
                percent::encode_segment(head),
                percent::encode_segment(base)
            );
        }

        let query = if self.kind == ForgeKind::GitHub {
            "?expand=1"
        } else {
            ""
        };
        format!(
            "{web}/{path}/compare/{}...{}{query}",
            percent::encode_path(base),
            percent::encode_path(head)
        )
    }

    /// Returns a shell command that sets `variable` to a token for this host.
    pub(super) fn export_token_command(&self, variable: &str) -> String {
        match self.kind {
            ForgeKind::GitHub => format!(
                "export {variable}=\"$(gh auth token --hostname {})\"",
                self.web_host()
            ),
            kind => format!("export {variable}=TOKEN # {}", kind.profile().permissions),
        }
    }
}

/// Splits a remote URL into the origin of the web server and the path. An SSH remote counts as
/// HTTPS on the default port.
fn split_remote_url(remote: &str) -> Option<(Url, String)> {
    let address = GitAddress::parse(remote)?;
    let origin = Url::parse(&format!("{}://{}", address.scheme, address.authority())).ok()?;
    Some((origin, address.path))
}

fn remote_host(remote: &str) -> Option<String> {
    let (origin, _) = split_remote_url(remote)?;
    origin.host_str().map(str::to_owned)
}

fn unknown_kind_error(host: &str, environment: &ForgeEnvironment) -> Failure {
    let likely_kind = Project::guess_kind(environment).map(ForgeKind::flag_value);
    external(format!(
        "the type of the forge `{host}` is not known: name github, gitlab or gitea, with a flag or as `forge` in leeward.yaml"
    ))
    .hint(Hint::flag(Flag::FORGE, ArgumentValue::known_or(likely_kind, "FORGE")))
}

fn set_url_hint() -> SuggestedCommand {
    SuggestedCommand::git("remote")
        .operand("set-url")
        .operand("origin")
        .operand(placeholder("https://HOST/OWNER/NAME.git"))
}

/// Tries the well-known hosts, then the CI variables, and then keywords in the host name.
fn detect_kind(host: &str, environment: &ForgeEnvironment) -> Option<ForgeKind> {
    let find = |predicate: &dyn Fn(ForgeKind) -> bool| {
        ForgeKind::ALL.into_iter().find(|kind| predicate(*kind))
    };
    if let Some(kind) = find(&|kind| kind.profile().hosts.contains(&host)) {
        return Some(kind);
    }

    let names_this_host = |name: &str| environment.names_host(name, host);
    if names_this_host("GITHUB_SERVER_URL") {
        // Gitea and Forgejo runners set GitHub's variables, but their API path ends in `/v1`.
        let is_gitea = environment
            .url("GITHUB_API_URL")
            .is_some_and(|url| url.path().trim_end_matches('/').ends_with("/v1"));
        return Some(if is_gitea {
            ForgeKind::Gitea
        } else {
            ForgeKind::GitHub
        });
    }

    let by_variable = find(&|kind| {
        let profile = kind.profile();
        names_this_host(profile.web_url_variable)
            || profile.api_url_variable.is_some_and(names_this_host)
    });
    let by_name = || {
        find(&|kind| {
            kind.profile()
                .host_keywords
                .iter()
                .any(|word| host.contains(word))
        })
    };

    by_variable
        .or_else(by_name)
        .or(is_github_cloud(host).then_some(ForgeKind::GitHub))
}

/// Returns whether a host is github.com or GitHub Enterprise Cloud, whose API is at `api.HOST`.
pub(super) fn is_github_cloud(host: &str) -> bool {
    host == "github.com" || host.ends_with(".ghe.com")
}

struct BaseUrls {
    web: Url,
    api: Url,
}

/// Returns the web URL and the API URL. CI variables for the same host take precedence over the
/// defaults.
fn base_urls(kind: ForgeKind, remote_origin: &Url, environment: &ForgeEnvironment) -> BaseUrls {
    let host = remote_origin.host_str().unwrap_or_default();
    let mut ci_profile = kind.profile();
    if kind == ForgeKind::Gitea && environment.url(ci_profile.web_url_variable).is_none() {
        // Gitea's runners set GitHub's variables.
        ci_profile = ForgeKind::GitHub.profile();
    }

    let api_host = if is_github_cloud(host) {
        format!("api.{host}")
    } else {
        host.to_owned()
    };
    let configured_web = environment
        .url(ci_profile.web_url_variable)
        .filter(|url| url.host_str() == Some(host));
    let configured_api = ci_profile
        .api_url_variable
        .and_then(|variable| environment.url(variable))
        .filter(|url| [Some(host), Some(&*api_host)].contains(&url.host_str()));

    // A remote without a web port, such as an SSH remote, takes both URLs from the CI variables.
    // A remote with a port keeps it, and takes only the path prefix from the web variable. The API
    // variable then counts only if the web variable names this host too.
    let use_configured_api = remote_origin.port().is_none() || configured_web.is_some();
    let web = match configured_web {
        Some(configured_web) if remote_origin.port().is_none() => configured_web,
        configured_web => {
            let mut web = remote_origin.clone();
            web.set_path(configured_web.as_ref().map_or("", Url::path));
            web
        }
    };

    let default_api = || match kind {
        ForgeKind::GitHub if is_github_cloud(host) => format!("https://{api_host}"),
        _ => format!(
            "{}/{}",
            web.as_str().trim_end_matches('/'),
            kind.profile().api_path
        ),
    };

    let api = match configured_api {
        Some(api) if use_configured_api => api,
        _ => Url::parse(&default_api()).unwrap_or_else(|_| web.clone()),
    };
    BaseUrls { web, api }
}

#[cfg(test)]
mod tests;
