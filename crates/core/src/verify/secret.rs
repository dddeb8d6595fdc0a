//! The `secret` check: do the Secrets of the new storages exist, with the entries (keys of `data`)
//! that backup pods need?
//!
//! Secrets are only read on request, and their values never reach this module. A successful backup
//! also passes the check.

use super::verdict::{Check, CheckName};
use crate::model::live::RequestError;
use crate::model::shell::is_safe_operand;
use crate::redact::Resolved;
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

/// The keys that the operator reads (docs/internals/operator.md 8).
pub(crate) const REQUIRED_SECRET_KEYS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

/// A Secret that a storage refers to.
#[derive(Debug, Clone, PartialEq)]
pub struct ObservedSecret {
    /// `namespace/name`.
    pub name: String,
    /// The keys of `data` that the storages read.
    pub required_keys: Vec<String>,
    pub state: SecretState,
}

#[derive(Debug, Clone, PartialEq)]
pub enum SecretState {
    /// The user did not allow reading Secrets.
    NotChecked,
    Absent,
    Unread(RequestError),
    /// The Secret exists. Only its metadata was read.
    Exists,
    /// The Secret was read in full and has every required key.
    Complete,
    /// The Secret was read in full, and these required keys are missing or empty.
    MissingKeys(Vec<String>),
    /// The Secret was read in full, and does not have the access key of the rotation.
    AwaitsNewKey,
}

/// Runs the check. Returns `None` if there are no Secrets. `successful_backup` names a backup that
/// used them.
pub fn check_secrets(secrets: &[ObservedSecret], successful_backup: Option<&str>) -> Option<Check> {
    if secrets.is_empty() {
        return None;
    }
    if let Some(failure) = find_failure(secrets) {
        return Some(failure);
    }
    // A backup proves nothing here, because the old key may still work.
    if let Some(secret) = secrets
        .iter()
        .find(|secret| secret.state == SecretState::AwaitsNewKey)
    {
        let message = format!(
            "Secret `{}` does not have the new key yet",
            shown_name(secret)
        );
        return Some(
            Check::waiting(CheckName::Secret, message).optional_hint(describe_command(secret)),
        );
    }

    let names = secrets
        .iter()
        .map(|secret| format!("`{}`", shown_name(secret)))
        .collect::<Vec<_>>()
        .join(", ");
    let is_unread = |secret: &ObservedSecret| {
        matches!(
            secret.state,
            SecretState::NotChecked | SecretState::Unread(_)
        )
    };
    if secrets.iter().any(is_unread) {
        return Some(check_unread(secrets, &names, successful_backup));
    }

    let were_keys_checked = secrets
        .iter()
        .all(|secret| secret.state == SecretState::Complete);
    let detail = if were_keys_checked {
        " with every key"
    } else {
        ""
    };
    let verb = if secrets.len() == 1 { "is" } else { "are" };

    Some(Check::passed(
        CheckName::Secret,
        format!("{names} {verb} there{detail}"),
    ))
}

/// Reports the first missing Secret, or else the first one that lacks a key.
fn find_failure(secrets: &[ObservedSecret]) -> Option<Check> {
    let failed = |secret: &ObservedSecret, problem: &str| {
        let message = format!("Secret `{}` {problem}", shown_name(secret));
        Check::failed(CheckName::Secret, message)
    };

    if let Some(secret) = (secrets.iter()).find(|secret| secret.state == SecretState::Absent) {
        let check = failed(secret, "does not exist, so pods that need it do not start");
        return Some(check.optional_hint(create_command(secret)));
    }

    for secret in secrets {
        if let SecretState::MissingKeys(keys) = &secret.state {
            let check = failed(secret, &format!("lacks `{}`", keys.join("`, `")));
            return Some(check.optional_hint(describe_command(secret)));
        }
    }

    None
}

/// Handles Secrets of which at least one was not read. Only a successful backup can pass the check
/// then.
fn check_unread(secrets: &[ObservedSecret], names: &str, successful_backup: Option<&str>) -> Check {
    if let Some(backup) = successful_backup {
        return Check::passed(
            CheckName::Secret,
            format!("backup `{backup}` succeeded with {names}"),
        );
    }

    for secret in secrets {
        if let SecretState::Unread(error) = &secret.state {
            return Check::unread(
                CheckName::Secret,
                &format!("Secret `{}`", shown_name(secret)),
                error,
            );
        }
    }

    Check::cannot_tell(CheckName::Secret, format!("not checked: {names}"))
        .hint(Hint::flag(Flag::SECRETS, "metadata"))
}

fn shown_name(secret: &ObservedSecret) -> String {
    match secret.name.split_once('/') {
        Some((namespace, name)) => format!("{namespace}/{}", Resolved::new(name)),
        None => Resolved::new(&secret.name).to_string(),
    }
}

/// Returns a command that shows the keys of a Secret and its owner, but no value.
fn describe_command(secret: &ObservedSecret) -> Option<SuggestedCommand> {
    let (namespace, name) = secret.name.split_once('/')?;
    let command = SuggestedCommand::kubectl("describe")
        .operand("secret")
        .operand(Resolved::new(name).to_argument())
        .flag("-n", namespace);
    (is_safe_operand(name) && is_safe_operand(namespace)).then_some(command)
}

fn create_command(secret: &ObservedSecret) -> Option<SuggestedCommand> {
    let (namespace, name) = secret.name.split_once('/')?;
    if !is_safe_operand(name) || !is_safe_operand(namespace) {
        return None;
    }

    let create = (SuggestedCommand::kubectl("create")
        .operand("secret")
        .operand("generic"))
    .operand(Resolved::new(name).to_argument())
    .flag("-n", namespace);
    if secret.required_keys == REQUIRED_SECRET_KEYS {
        return Some(create.flag("--from-env-file", placeholder("FILE")));
    }
    Some(secret.required_keys.iter().fold(create, |command, key| {
        command.flag("--from-file", placeholder(format!("{key}=FILE")))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::live::ErrorReason;
    use crate::verify::Outcome;

    fn run_check(states: [SecretState; 2], successful_backup: Option<&str>) -> (Outcome, String) {
        let names = ["pxc/keys", "pxc/ca"];
        let observed = names
            .into_iter()
            .zip(states)
            .map(|(name, state)| ObservedSecret {
                required_keys: REQUIRED_SECRET_KEYS.map(str::to_owned).into(),
                name: name.to_owned(),
                state,
            });
        let check = check_secrets(&observed.collect::<Vec<_>>(), successful_backup).unwrap();
        (check.outcome, check.message)
    }

    #[test]
    fn unread_secrets_pass_only_after_a_successful_backup() {
        use SecretState::{Absent, Complete, Exists, MissingKeys, NotChecked};
        let unchecked = "not checked: `pxc/keys`, `pxc/ca`".to_owned();
        assert_eq!(
            run_check([NotChecked, NotChecked], None),
            (Outcome::CannotTell, unchecked)
        );

        let proven = "backup `b1` succeeded with `pxc/keys`, `pxc/ca`".to_owned();
        assert_eq!(
            run_check([NotChecked, NotChecked], Some("b1")),
            (Outcome::Passed, proven)
        );

        let absent = "Secret `pxc/ca` does not exist, so pods that need it do not start".to_owned();
        assert_eq!(
            run_check([Exists, Absent], Some("b1")),
            (Outcome::Failed, absent)
        );

        let lacks = "Secret `pxc/keys` lacks `AWS_SECRET_ACCESS_KEY`".to_owned();
        assert_eq!(
            run_check(
                [
                    MissingKeys(vec![REQUIRED_SECRET_KEYS[1].to_owned()]),
                    Exists
                ],
                None
            ),
            (Outcome::Failed, lacks)
        );
        assert_eq!(
            run_check([Exists, Exists], None),
            (Outcome::Passed, "`pxc/keys`, `pxc/ca` are there".to_owned())
        );

        let complete = "`pxc/keys`, `pxc/ca` are there with every key".to_owned();
        assert_eq!(
            run_check([Complete, Complete], None),
            (Outcome::Passed, complete)
        );
        assert_eq!(check_secrets(&[], None), None);
    }

    #[test]
    fn names_the_missing_permission() {
        let error = RequestError::new(
            ErrorReason::Forbidden,
            "user `ci` may not `get` `secrets` in namespace `pxc`",
        )
        .hint("grant verb `get` on `secrets` in namespace `pxc`");
        let observed = ObservedSecret {
            required_keys: REQUIRED_SECRET_KEYS.map(str::to_owned).into(),
            name: "pxc/keys".to_owned(),
            state: SecretState::Unread(error),
        };
        let check = check_secrets(&[observed], None).unwrap();
        let message =
            "Secret `pxc/keys` was not read: user `ci` may not `get` `secrets` in namespace `pxc`";

        assert_eq!(
            (check.outcome, check.message.as_str()),
            (Outcome::CannotTell, message)
        );
        assert_eq!(
            check.hint.as_ref().map(ToString::to_string).as_deref(),
            Some("grant verb `get` on `secrets` in namespace `pxc`")
        );
    }
}
