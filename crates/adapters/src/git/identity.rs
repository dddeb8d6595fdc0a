//! Finds the author and the committer of a commit.
//!
//! The precedence is Git's: `GIT_AUTHOR_*`, then `author.*`, then `user.*`, and likewise for the
//! committer. Unlike Git, leeward does not guess an identity from the login and host names.

use anyhow::Context as _;
use git2::{Signature, Time};
use leeward_core::failure::refused;

use super::config::{GitConfig, env_variable};
use super::error::git_error;
use super::hints;

/// Returns the signature for `role`, which is `author` or `committer`, dated `now` in UTC.
///
/// # Errors
/// Refuses if the name or the email address is not configured.
pub(super) fn configured_identity(
    config: &GitConfig,
    role: &str,
    now: jiff::Timestamp,
) -> anyhow::Result<Signature<'static>> {
    let name = read_field(config, role, "name")?;
    // Git also falls back to the variable `EMAIL`.
    let email = read_field(config, role, "email")?.or_else(|| env_variable("EMAIL"));
    let (name, email) = match (name, email) {
        (Some(name), Some(email)) => (name, email),
        (None, _) => return Err(missing_field_error("name", "Jane Doe")),
        (_, None) => return Err(missing_field_error("email", "jane@example.org")),
    };
    let time = Time::new(now.as_second(), 0);

    Signature::new(&sanitize(&name), &sanitize(&email), &time)
        .map_err(git_error)
        .with_context(|| format!("failed to use `{name} <{email}>` as the {role}"))
}

fn read_field(config: &GitConfig, role: &str, field: &str) -> anyhow::Result<Option<String>> {
    if let Some(value) = env_variable(&format!(
        "GIT_{}_{}",
        role.to_uppercase(),
        field.to_uppercase()
    )) {
        return Ok(Some(value));
    }

    let role_value = config
        .get_string(&format!("{role}.{field}"))?
        .filter(|value| !value.is_empty());
    match role_value {
        None => Ok(config
            .get_string(&format!("user.{field}"))?
            .filter(|value| !value.trim().is_empty())),
        role_value => Ok(role_value),
    }
}

/// Removes the characters that a signature cannot contain, as Git does.
fn sanitize(text: &str) -> String {
    text.chars()
        .filter(|c| !matches!(c, '<' | '>' | '\n' | '\0'))
        .collect()
}

fn missing_field_error(field: &str, example: &str) -> anyhow::Error {
    let hint = hints::global_config()
        .operand(format!("user.{field}"))
        .operand(example);
    refused(format!(
        "git does not know who commits: `user.{field}` is not set"
    ))
    .hint(hint)
    .into()
}
