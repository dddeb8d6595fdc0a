//! Explains a 403 response and suggests the RBAC rule that is missing.
//!
//! Admission policies also return 403. They are reported as a rejected object, because more
//! permissions would not help.

use std::sync::LazyLock;

use kube::core::Status;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};
use regex::Regex;

use super::request_label::RequestLabel;

/// The message of RBAC and most other authorizers. Captures the user, verb, resource, API group and
/// namespace.
static RBAC_DENIAL: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = concat!(
        r#"User "(?<user>[^"\s]+)" cannot (?<verb>[a-z]+) "#,
        r#"(?:resource|path) "(?<resource>[^"\s]+)""#,
        r#"(?: in API group "(?<group>[^"\s]*)")?"#,
        r#"(?: in the namespace "(?<namespace>[^"\s]+)")?"#,
    );
    Regex::new(pattern).expect("the pattern is a constant")
});
/// The user of a request without recognized credentials.
const ANONYMOUS_USER: &str = "system:anonymous";
const MAX_USER_BYTES: usize = 253;

/// Converts a 403 into an error. `message_suffix` is the server's message as `: MESSAGE`, or empty
/// if it must not be quoted.
pub(super) fn explain(status: &Status, message_suffix: &str, label: &RequestLabel) -> RequestError {
    let Some(captures) = RBAC_DENIAL.captures(&status.message) else {
        return explain_other_denial(status, message_suffix, label);
    };

    let capture = |name: &str| captures.name(name).map_or("", |capture| capture.as_str());
    let user = capture("user");
    let verb = capture("verb");
    let group = capture("group");
    if user == ANONYMOUS_USER {
        return RequestError::new(
            ErrorReason::Unauthorized,
            "the API server does not accept these credentials",
        )
        .hint("log in again, then: kubectl auth whoami");
    }

    let user = if is_plausible_user_name(user) {
        user
    } else {
        "***"
    };

    let resource = if !label.may_quote_server {
        // For a Secret, take the resource name from the request instead of the server's message.
        label.resource.clone()
    } else if group.is_empty() {
        capture("resource").to_owned()
    } else {
        format!("{}.{group}", capture("resource"))
    };
    let scope = match captures.name("namespace") {
        Some(namespace) => format!(" in namespace `{}`", namespace.as_str()),
        // A non-resource path such as `/apis` has no scope.
        None if resource.starts_with('/') => String::new(),
        None => " in the whole cluster".to_owned(),
    };
    let subject_kind = if user.starts_with("system:serviceaccount:") {
        "service account"
    } else {
        "user"
    };

    let mut hint = format!("grant verb `{verb}` on `{resource}`{scope}");
    if is_generated_account(user, "leeward-preview") && verb == "get" && resource != "secrets" {
        let script = SuggestedCommand::leeward(Subcommand::Rbac)
            .switch(Flag::SCRIPT)
            .flag(Flag::ACCOUNT, "preview")
            .flag(Flag::BASE, placeholder("BRANCH"));
        hint = format!(
            "if the object is new, review its branch and run `{script} | sh`; otherwise {hint}"
        );
    } else if is_generated_account(user, "leeward-advance") {
        let script = SuggestedCommand::leeward(Subcommand::Rbac).switch(Flag::SCRIPT);
        hint = format!("{script} | sh");
    }

    RequestError::new(
        ErrorReason::Forbidden,
        format!("{subject_kind} `{user}` may not `{verb}` `{resource}`{scope}"),
    )
    .hint(hint)
}

/// Returns whether `user` is the service account `name`, whose rights `leeward rbac` derives from Git.
fn is_generated_account(user: &str, name: &str) -> bool {
    user.starts_with("system:serviceaccount:leeward") && user.rsplit(':').next() == Some(name)
}

/// The name comes from the server, so it is shown only if it looks like one.
fn is_plausible_user_name(user: &str) -> bool {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || ":._@/+=-#|".contains(c);
    user.len() <= MAX_USER_BYTES && user.chars().all(is_name_char)
}

/// Handles a 403 from an admission policy, a quota, or an authorizer with another message format.
fn explain_other_denial(
    status: &Status,
    message_suffix: &str,
    label: &RequestLabel,
) -> RequestError {
    let RequestLabel { verb, resource, .. } = label;
    let admission_phrases = [
        "denied request",
        "denied the request",
        "exceeded quota",
        "is being terminated",
    ];

    // Admission control sees only writes.
    if ["create", "patch"].contains(verb)
        && admission_phrases
            .iter()
            .any(|phrase| status.message.contains(phrase))
    {
        return RequestError::new(
            ErrorReason::Rejected,
            format!("an admission rule rejects the object{message_suffix}"),
        );
    }

    let scope = label
        .namespace
        .as_ref()
        .map_or_default(|namespace| format!(" in namespace `{namespace}`"));
    RequestError::new(
        ErrorReason::Forbidden,
        format!("`{verb}` of `{resource}`{scope} is forbidden{message_suffix}"),
    )
    .hint(format!("grant verb `{verb}` on `{resource}`{scope}"))
}
