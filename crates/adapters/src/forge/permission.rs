//! Finds out whether the token may open a pull request, with read-only requests.
//!
//! Opening one requires a project that accepts pull requests, a user with write access, and a token
//! whose scopes allow writing. Each forge reveals the scopes in its own way, and not for every kind
//! of token.

use jiff::Timestamp;
use leeward_core::failure::Failure;
use serde_json::Value;

use super::Forge;
use super::error::{ApiError, ApiErrorKind};
use super::find::TokenUser;
use super::kind::ForgeKind;

/// The lowest access level on GitLab that may push a branch.
const GITLAB_DEVELOPER: u64 = 30;
/// The users to which Gitea and Forgejo attribute the token of a job.
const GITEA_JOB_USERS: [&str; 2] = ["gitea-actions", "forgejo-actions"];
/// The branch name with which the search for pull requests is tested.
const SAMPLE_BRANCH: &str = "leeward/check";

pub enum PullRequestPermission {
    Granted,
    Denied(Failure),
    /// The token belongs to one job or app, so `advance` may have other rights.
    PerJob,
    /// Only a write request could show whether the token has the permission. The text says why.
    Unknown(&'static str),
}

impl Forge {
    /// # Errors
    /// Fails if a request gets no usable response.
    pub fn pull_request_permission(&self) -> Result<PullRequestPermission, Failure> {
        self.read_permission().or_else(|error| match error.kind {
            ApiErrorKind::Unauthorized
            | ApiErrorKind::Forbidden
            | ApiErrorKind::NotFound
            | ApiErrorKind::Gone => Ok(PullRequestPermission::Denied(self.to_failure(error))),
            _ => Err(self.to_failure(error)),
        })
    }

    /// Returns when the token expires, if the responses to [`Self::pull_request_permission`] said so.
    pub fn token_expiry(&self) -> Option<Timestamp> {
        self.token_expiry.get()
    }

    fn read_permission(&self) -> Result<PullRequestPermission, ApiError> {
        if self.has_job_token()? {
            return Ok(PullRequestPermission::PerJob);
        }

        let (project, headers) = self
            .client
            .http
            .get_with_token_headers(&self.client.api_path)?;
        self.token_expiry
            .set(headers.expiry.as_deref().and_then(parse_github_time));
        // Require the `id` of a project. Any other JSON would pass the checks below, as if it were
        // a project without restrictions.
        if !project["id"].is_u64() {
            let message = format!(
                "the response of `{}` for `{}` is not a repository",
                self.project.host(),
                self.project.path
            );
            return Err(ApiError::new(ApiErrorKind::InvalidResponse, message));
        }
        self.require_writable(&project)?;
        self.api().list_pulls(&self.client, SAMPLE_BRANCH, None)?;

        match self.project.kind {
            ForgeKind::GitHub => check_github_scopes(&project, headers.scopes.as_deref()),
            ForgeKind::GitLab => self.check_gitlab_scopes(&project),
            ForgeKind::Gitea => self.check_gitea_scopes(),
        }
    }

    fn has_job_token(&self) -> Result<bool, ApiError> {
        Ok(match self.token_user()? {
            TokenUser::Bot => true,
            TokenUser::Named(name) => GITEA_JOB_USERS.contains(&name.as_str()),
            TokenUser::Unknown => false,
        })
    }

    /// Checks the project's settings, and the role of the token's user.
    fn require_writable(&self, project: &Value) -> Result<(), ApiError> {
        let path = &self.project.path;
        if project["archived"] == true {
            return Err(denied(format!("`{path}` is archived")).hint("unarchive the repository"));
        }
        if project["has_pull_requests"] == false
            || project["merge_requests_access_level"] == "disabled"
        {
            return Err(denied(format!("`{path}` has pull requests turned off"))
                .hint("turn them on in the repository's settings"));
        }

        let is_read_only = project["permissions"]["push"] == false
            || gitlab_access_level(project).is_some_and(|level| level < GITLAB_DEVELOPER);
        if is_read_only {
            return Err(denied(format!(
                "the token's user may not write to `{path}`"
            )));
        }
        Ok(())
    }

    fn check_gitlab_scopes(&self, project: &Value) -> Result<PullRequestPermission, ApiError> {
        let unknown =
            PullRequestPermission::Unknown("GitLab does not show the rights of this token");
        let token = match self.client.get("/personal_access_tokens/self") {
            // The endpoint rejects OAuth tokens, and old versions lack it.
            Err(error) if !error.is_uncertain() && error.kind != ApiErrorKind::RateLimited => {
                return Ok(unknown);
            }
            response => response?,
        };

        self.token_expiry
            .set(token["expires_at"].as_str().and_then(parse_gitlab_date));

        let Some(scopes) = token["scopes"].as_array() else {
            return Ok(unknown);
        };
        let has_scope = |name: &str| scopes.iter().any(|scope| scope == name);
        if has_scope("read_api") && !has_scope("api") {
            return Err(denied("the token lacks the scope `api`"));
        }

        // Without a role in the project, the result is unknown and not a denial, because an
        // administrator has access anyway.
        if has_scope("api") && gitlab_access_level(project).is_some() {
            return Ok(PullRequestPermission::Granted);
        }
        Ok(unknown)
    }

    /// Tests whether the token may push over HTTP. Gitea's API does not list the scopes of a token,
    /// but a push needs the same scope as a pull request.
    fn check_gitea_scopes(&self) -> Result<PullRequestPermission, ApiError> {
        // The API root is `api/v1/` below the server's URL.
        let repository = format!("../../{}.git", self.project.path);
        let allows = |service| {
            self.client
                .http
                .allows_git_service(&repository, service, &self.token)
        };

        if allows("git-receive-pack")? {
            Ok(PullRequestPermission::Granted)
        } else if allows("git-upload-pack")? {
            Err(denied(
                "the token may read the repository, but not write to it",
            ))
        } else {
            Ok(PullRequestPermission::Unknown(
                "Gitea shows the scopes of a token only if it serves Git over HTTP",
            ))
        }
    }
}

fn check_github_scopes(
    project: &Value,
    scopes: Option<&str>,
) -> Result<PullRequestPermission, ApiError> {
    let Some(scopes) = scopes.filter(|scopes| !scopes.is_empty()) else {
        return Ok(PullRequestPermission::Unknown(
            "GitHub does not show whether a fine-grained token may write",
        ));
    };

    let is_sufficient =
        |scope| scope == "repo" || (scope == "public_repo" && project["private"] == false);
    if scopes.split(',').map(str::trim).any(is_sufficient) {
        return Ok(PullRequestPermission::Granted);
    }
    Err(denied("the token lacks the scope `repo`").hint("add that scope to the token"))
}

fn parse_github_time(text: &str) -> Option<Timestamp> {
    Timestamp::strptime("%F %T %z", text.replace("UTC", "+0000")).ok()
}

/// A GitLab token stops working at the start of its expiry date.
fn parse_gitlab_date(date: &str) -> Option<Timestamp> {
    format!("{date}T00:00:00Z").parse().ok()
}

fn gitlab_access_level(project: &Value) -> Option<u64> {
    ["project_access", "group_access"]
        .iter()
        .filter_map(|source| project["permissions"][source]["access_level"].as_u64())
        .max()
}

fn denied(message: impl Into<String>) -> ApiError {
    ApiError::new(ApiErrorKind::Forbidden, message)
}
