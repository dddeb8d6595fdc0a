//! Connects workflows to the forge (such as GitHub or GitLab) that hosts a Git remote.
//!
//! The forge is detected from the remote's URL, and the token comes from the environment. If either fails, no other
//! forge or token is tried.

use std::path::Path;
use std::time::Duration;

use crate::failure::{Failure, usage};
use crate::forge::{Did, Environment, Forge, Kind, Project, PullRequest, State, Token};
use crate::git::{Remote, Repository};
use crate::report::PullLine;
use crate::suggestion::{Hint, placeholder};
use crate::workflow::recovery::config_in;

/// Returns the remote's project on its forge. `kind` overrides the detected type of forge.
// RENAME: detect_project
pub(crate) fn project(remote: &Remote<'_>, kind: Option<Kind>) -> Result<Project, Failure> {
    Project::detect(remote.url(), kind, &Environment::read())
}

/// Creates a client without sending a request. `timeout` applies to each request.
pub(crate) fn connect(project: Project, timeout: Duration) -> Result<Forge, Failure> {
    let token = Token::choose(&project, &Environment::read())?;
    Forge::connect(project, token, timeout)
}

/// Refuses a flag that must not fall back to the current context, unless `leeward.yaml` has contexts.
pub(crate) fn require_configured_context(flag: Option<&str>, repo: &Path, base: Option<&str>) -> anyhow::Result<()> {
    let Some(flag) = flag else { return Ok(()) };

    if Repository::is_around(repo) {
        let repository = Repository::open(repo)?;
        let tree = repository.tree(&repository.base(base)?.commit)?;
        if config_in(&tree)?.is_some_and(|config| config.has_contexts()) {
            return Ok(());
        }
    }

    let message = format!("`{flag}` needs `--context`, or a `context` in leeward.yaml");
    Err(usage(message).hint(Hint::flag("--context", placeholder("NAME"))).into())
}

/// Returns whether the URL of the default remote belongs to a known forge. Sends no request.
pub(crate) fn is_on_forge(repository: &Repository) -> bool {
    let url = repository.remote_url().ok().flatten();
    url.is_some_and(|url| Project::detect(&url, None, &Environment::read()).is_ok())
}

/// Returns the name that reports use for the state of a pull request.
// RENAME: state_name
pub(crate) fn state_word(state: &State) -> &'static str {
    match state {
        State::Open => "open",
        State::Draft => "draft",
        State::Closed => "closed",
        State::Merged { .. } => "merged",
    }
}

/// Converts a pull request into its entry in a report.
pub(crate) fn pull_line(pull: &PullRequest, operation: Did) -> PullLine {
    let merged_as = match &pull.state {
        State::Merged { commit } => commit.clone(),
        _ => None,
    };
    PullLine {
        number: pull.number,
        url: pull.url.clone(),
        operation: operation.as_str().to_owned(),
        state: state_word(&pull.state).to_owned(),
        merged_as,
    }
}
