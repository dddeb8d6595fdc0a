//! Tests of the forge adapter, `leeward_adapters::forge`. A forge is GitHub, GitLab or Gitea. All tests
//! run against fake servers on loopback.

mod ci_variables;
mod comments;
mod errors;
mod gitea;
mod github;
mod gitlab;
mod limits;
mod pull_requests;
mod rate_limits;
mod reviews;
mod token_in_processes;
mod token_in_requests;
mod unknown_target;
