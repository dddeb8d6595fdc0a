//! The text that stands for a value from a Secret, such as `https://s3.${DOMAIN}`.
//!
//! A template is literal text with variables. Flux and a shell expand it alike, so it serves both
//! reports and commands. If Git has no variable for a value, leeward names one, which reports show as
//! [`REDACTED`].

use super::REDACTED;
use crate::model::substitution::may_have_reference;
use crate::suggestion::variables::{OWN_PREFIX, VARIABLE};

/// Returns whether `text` from Git has only references that a shell can fill in.
pub(super) fn is_valid(text: &str) -> bool {
    !may_have_reference(&VARIABLE.replace_all(text, ""))
}

/// Returns a variable for a value that has none in Git. `name` may contain any characters.
pub(super) fn own_variable(name: &str) -> String {
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    format!("${{{OWN_PREFIX}{}}}", name.to_ascii_uppercase())
}

/// Returns the template as a report shows it.
pub(super) fn display(template: &str) -> String {
    let shown = VARIABLE.replace_all(template, |found: &regex::Captures<'_>| {
        let is_own = found
            .get(1)
            .is_some_and(|name| name.as_str().starts_with(OWN_PREFIX));
        if is_own { REDACTED } else { &found[0] }.to_owned()
    });
    shown.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_variables_are_valid() {
        assert!(is_valid("a-${B}/${C:-d}/<path:kv/s3#e>"));
        for text in ["${A/b/c}", "${A:=${B}}", "ENC[AES256_GCM,data:AA==]"] {
            assert!(!is_valid(text), "{text}");
        }
    }

    #[test]
    fn a_report_shows_only_the_variables_of_git() {
        let template = format!("{}/${{SITE}}", own_variable("s3-a bucket"));

        assert_eq!(template, "${HIDDEN_S3_A_BUCKET}/${SITE}");
        assert_eq!(display(&template), "***/${SITE}");
    }
}
