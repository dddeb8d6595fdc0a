//! Connects workflows to the forge (such as GitHub or GitLab) that hosts a Git remote.
//!
//! The forge is detected from the remote's URL, and the token comes from the environment. If either
//! fails, no other forge or token is tried.

use std::time::Duration;

use leeward_adapters::forge::{
    Forge, ForgeEnvironment, ForgeKind, Project, PullRequest, PullRequestAction, PullRequestState,
    Token,
};
use leeward_adapters::git::{Remote, Repository};
use leeward_core::failure::Failure;
use leeward_core::report::PullRequestResult;
use leeward_core::suggestion::{Arguments, Flag};

use crate::state::settings::Settings;

/// Returns the remote's project on its forge. `kind` overrides the detected type of forge.
pub(crate) fn detect_project(
    remote: &Remote<'_>,
    kind: Option<ForgeKind>,
) -> Result<Project, Failure> {
    Project::detect(remote.url(), kind, &ForgeEnvironment::read())
}

/// Fails if the remote's type of forge is neither given nor detectable. Sends no request.
pub(crate) fn require_known_forge(
    remote: &Remote<'_>,
    kind: Option<ForgeKind>,
) -> Result<(), Failure> {
    match kind {
        Some(_) => Ok(()),
        None => Project::require_known_kind(remote.url(), &ForgeEnvironment::read()),
    }
}

/// Creates a client without sending a request. `timeout` applies to each request.
pub(crate) fn connect(project: Project, timeout: Duration) -> Result<Forge, Failure> {
    let token = Token::choose(&project, &ForgeEnvironment::read())?;
    Forge::connect(project, token, timeout)
}

/// Returns whether the URL of the default remote belongs to a known forge. Sends no request.
pub(crate) fn is_on_forge(repository: &Repository) -> bool {
    let url = repository.remote_url().ok().flatten();
    url.is_some_and(|url| {
        let kind = Settings::read(repository, None, None).forge;
        Project::detect(&url, kind, &ForgeEnvironment::read()).is_ok()
    })
}

/// Returns the flags that a suggested command needs to reach the forge of the default remote, or `None`
/// if nothing shows that the remote has one. Sends no request.
pub(crate) fn find_forge_flags(repository: &Repository) -> Option<Arguments> {
    if is_on_forge(repository) {
        return Some(Arguments::new());
    }

    let environment = ForgeEnvironment::read();
    let kind = Project::guess_kind(&environment)?;
    Project::detect(&repository.remote_url().ok()??, Some(kind), &environment).ok()?;
    Some(Flag::FORGE.with(kind.flag_value()))
}

/// Returns the name that reports use for the state of a pull request.
pub(crate) fn state_name(state: &PullRequestState) -> &'static str {
    match state {
        PullRequestState::Open => "open",
        PullRequestState::Draft => "draft",
        PullRequestState::Closed => "closed",
        PullRequestState::Merged { .. } => "merged",
    }
}

/// Converts a pull request into its entry in a report.
pub(crate) fn pull_request_result(
    pull: &PullRequest,
    operation: PullRequestAction,
) -> PullRequestResult {
    let merged_as = match &pull.state {
        PullRequestState::Merged { commit } => commit.clone(),
        _ => None,
    };
    PullRequestResult {
        number: pull.number,
        url: pull.url.clone(),
        operation: operation.as_str().to_owned(),
        state: state_name(&pull.state).to_owned(),
        merged_as,
    }
}
