//! Chooses the API token for a forge from the environment.
//!
//! The variables of another kind of forge are not used, even if no others are set. Variables such
//! as `GITLAB_HOST` and `GITHUB_SERVER_URL` tell which host a token is meant for.

use std::fmt;

use secrecy::SecretString;

use super::detect::{Project, is_github_cloud};
use super::environment::ForgeEnvironment;
use super::kind::ForgeKind;
use crate::failure::{Failure, external};

/// A token, and the variable that it came from.
#[derive(Clone)]
pub struct Token {
    pub(super) secret: SecretString,
    pub(super) variable: String,
}

impl Token {
    /// Returns the first token that is set among those allowed for the project's host.
    pub fn choose(project: &Project, environment: &ForgeEnvironment) -> Result<Self, Failure> {
        let names = token_variables(project, environment);
        let found = names
            .iter()
            .find_map(|name| Some((*name, environment.token(name)?)));
        match found {
            Some((name, secret)) => Ok(Self {
                secret: secret.clone(),
                variable: name.to_owned(),
            }),
            None => Err(missing_token_error(project, &names, environment)),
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
    let names_this_host = |name: &&str| {
        environment
            .url(name)
            .is_some_and(|url| url.host_str() == Some(&*host))
    };
    // Whether some of these URL variables are set, but none to this host. The token in the
    // environment is then meant for that other host.
    let point_to_other_host = |names: &[&str]| {
        names.iter().any(|name| environment.url(name).is_some())
            && !names.iter().any(names_this_host)
    };
    let is_ci_host = names_this_host(&"GITHUB_SERVER_URL");

    match project.kind {
        ForgeKind::GitHub if is_github_cloud(&host) => vec!["GH_TOKEN", "GITHUB_TOKEN"],
        // The general variables may hold a token for github.com, so a self-hosted server gets them
        // only if the environment names that server.
        ForgeKind::GitHub if is_ci_host || names_this_host(&"GH_HOST") => {
            vec![
                "GH_ENTERPRISE_TOKEN",
                "GITHUB_ENTERPRISE_TOKEN",
                "GH_TOKEN",
                "GITHUB_TOKEN",
            ]
        }
        ForgeKind::GitHub => vec!["GH_ENTERPRISE_TOKEN", "GITHUB_ENTERPRISE_TOKEN"],
        ForgeKind::GitLab
            if point_to_other_host(&["GITLAB_HOST", "CI_SERVER_URL", "CI_API_V4_URL"]) =>
        {
            vec![]
        }
        ForgeKind::GitLab => vec!["GITLAB_TOKEN"],
        ForgeKind::Gitea if point_to_other_host(&["GITEA_SERVER_URL"]) => vec![],
        // Gitea's runners put their job token in GitHub's variable.
        ForgeKind::Gitea if is_ci_host => vec!["GITEA_TOKEN", "FORGEJO_TOKEN", "GITHUB_TOKEN"],
        ForgeKind::Gitea => vec!["GITEA_TOKEN", "FORGEJO_TOKEN"],
    }
}

/// `names` are the variables that were tried. It is empty if the environment is for another host.
fn missing_token_error(
    project: &Project,
    names: &[&str],
    environment: &ForgeEnvironment,
) -> Failure {
    let host = project.web_host();
    let Some(first) = names.first() else {
        let name = project.kind.profile().name;
        let variable = if project.kind == ForgeKind::GitLab {
            "GITLAB_HOST"
        } else {
            "GITEA_SERVER_URL"
        };
        return external(format!(
            "the token in the environment is for another {name} than `{host}`, so it is not sent there"
        ))
        .hint(format!("export {variable}=https://{host}"));
    };

    let message =
        if project.kind == ForgeKind::GitLab && environment.token("CI_JOB_TOKEN").is_some() {
            "`CI_JOB_TOKEN` cannot open merge requests, and `GITLAB_TOKEN` is not set".to_owned()
        } else {
            format!("no token for `{host}`: `{}` not set", names.join("`, `"))
        };

    external(message).hint(project.export_token_command(first))
}

#[cfg(test)]
mod tests;
