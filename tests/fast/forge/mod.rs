//! Tests of the forge adapter, `leeward::forge`, and of the commands that use it. A forge is
//! GitHub, GitLab or Gitea. All tests run against fake servers on loopback.

mod ci_jobs;
mod ci_variables;
mod comment_flag;
mod comments;
mod description;
mod errors;
pub(crate) mod fake;
pub(crate) mod fixture;
mod follow_up;
mod gitea;
mod github;
mod gitlab;
pub(crate) mod hosted_repo;
mod known_pitfalls;
mod limits;
mod propose;
mod pull_requests;
mod races;
mod rate_limits;
mod reviews;
mod settings;
mod token_in_processes;
mod token_in_requests;
mod unknown_target;
mod verbose;
mod withdraw;
