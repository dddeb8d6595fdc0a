//! Chooses the API token for a forge from the environment.
//!
//! The variables of another kind of forge are not used, even if no others are set. Variables such
//! as `GITLAB_HOST` and `GITHUB_SERVER_URL` tell which host a token is meant for.

use std::fmt;

use leeward_core::failure::{Failure, external};
use secrecy::SecretString;

use super::detect::{Project, is_github_cloud};
use super::environment::ForgeEnvironment;
use super::kind::ForgeKind;

const GITHUB_TOKENS: [&str; 2] = ["GH_TOKEN", "GITHUB_TOKEN"];
const ENTERPRISE_TOKENS: [&str; 2] = ["GH_ENTERPRISE_TOKEN", "GITHUB_ENTERPRISE_TOKEN"];

/// A token, and the variable that it came from.
#[derive(Clone)]
pub struct Token {
    pub(super) secret: SecretString,
    pub(super) variable: String,
}

impl Token {
    /// Returns the first token that is set among those allowed for the project's host.
    pub fn choose(project: &Project, environment: &ForgeEnvironment) -> Result<Self, Failure> {
        let host = project.web_host();
        let mut has_foreign_token = false;
        for name in token_variables(project, environment) {
            let Some(secret) = environment.token(name) else {
                continue;
            };
            if is_meant_for(name, &host, environment) {
                return Ok(Self {
                    secret: secret.clone(),
                    variable: name.to_owned(),
                });
            }
            has_foreign_token = true;
        }

        if has_foreign_token {
            Err(foreign_token_error(project))
        } else {
            Err(missing_token_error(project, environment))
        }
    }
}

impl Project {
    /// Returns a variable from which a run outside of a pipeline takes the token for this project.
    pub fn token_variable(&self) -> &'static str {
        token_variables(self, &ForgeEnvironment::default())[0]
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Token({})", self.variable)
    }
}

/// Returns the variables that can hold a token for the project's host, in order of precedence.
fn token_variables(project: &Project, environment: &ForgeEnvironment) -> Vec<&'static str> {
    let host = project.web_host();
    let is_ci_host = environment.names_host("GITHUB_SERVER_URL", &host);

    match project.kind {
        ForgeKind::GitHub if is_github_cloud(&host) => GITHUB_TOKENS.to_vec(),
        // The general variables may hold a token for github.com, so a self-hosted server gets them
        // only if the environment names that server.
        ForgeKind::GitHub if is_ci_host || environment.names_host("GH_HOST", &host) => {
            [ENTERPRISE_TOKENS, GITHUB_TOKENS].concat()
        }
        ForgeKind::GitHub => ENTERPRISE_TOKENS.to_vec(),
        ForgeKind::GitLab => vec!["GITLAB_TOKEN"],
        // Gitea's runners put their job token in GitHub's variable.
        ForgeKind::Gitea if is_ci_host => vec!["GITEA_TOKEN", "FORGEJO_TOKEN", "GITHUB_TOKEN"],
        ForgeKind::Gitea => vec!["GITEA_TOKEN", "FORGEJO_TOKEN"],
    }
}

/// Returns whether the token in `variable` may be sent to `host`. Each token has a list of
/// variables that can name its server, and the first one that is set has to name `host`. If none of
/// them is set, the token may be sent.
fn is_meant_for(variable: &str, host: &str, environment: &ForgeEnvironment) -> bool {
    let server_variables: &[&str] = match variable {
        "GITLAB_TOKEN" => &["GITLAB_HOST", "CI_SERVER_URL", "CI_API_V4_URL"],
        "GITEA_TOKEN" | "FORGEJO_TOKEN" => &["GITEA_SERVER_URL", "GITHUB_SERVER_URL"],
        "GH_TOKEN" | "GITHUB_TOKEN" if has_enterprise_login(environment) => &["GITHUB_SERVER_URL"],
        // A job's own token belongs to the server that runs the job.
        "GITHUB_TOKEN" => &["GITHUB_SERVER_URL", "GH_HOST"],
        _ => &["GH_HOST", "GITHUB_SERVER_URL"],
    };

    server_variables
        .iter()
        .find(|name| environment.plain(name).is_some())
        .is_none_or(|name| environment.names_host(name, host))
}

/// Returns whether `GH_HOST` names a self-hosted server and an enterprise token is set. As in the
/// `gh` CLI, `GH_HOST` then does not say which server `GH_TOKEN` and `GITHUB_TOKEN` are for.
fn has_enterprise_login(environment: &ForgeEnvironment) -> bool {
    let is_self_hosted = environment
        .url("GH_HOST")
        .is_some_and(|url| !url.host_str().is_some_and(is_github_cloud));
    is_self_hosted
        && ENTERPRISE_TOKENS
            .iter()
            .any(|name| environment.token(name).is_some())
}

/// Returns the error for a token that is meant for another server. The hint sets both the host and
/// a token. If the user changed only the host variable, this host would get the other server's
/// token.
fn foreign_token_error(project: &Project) -> Failure {
    let host = project.web_host();
    let server = match project.kind {
        ForgeKind::GitHub => format!("GH_HOST={host}"),
        ForgeKind::GitLab => format!("GITLAB_HOST={}", project.web_url),
        ForgeKind::Gitea => format!("GITEA_SERVER_URL={}", project.web_url),
    };

    external(format!(
        "the token in the environment is for another server than `{host}`, so it is not sent there"
    ))
    .hint(format!(
        "export {server} {}=TOKEN",
        project.token_variable()
    ))
}

fn missing_token_error(project: &Project, environment: &ForgeEnvironment) -> Failure {
    let host = project.web_host();
    let names = token_variables(project, environment);

    let message =
        if project.kind == ForgeKind::GitLab && environment.token("CI_JOB_TOKEN").is_some() {
            "`CI_JOB_TOKEN` cannot open merge requests, and `GITLAB_TOKEN` is not set".to_owned()
        } else {
            format!("no token for `{host}`: `{}` not set", names.join("`, `"))
        };

    external(message).hint(project.export_token_command(names[0]))
}

#[cfg(test)]
mod tests;
