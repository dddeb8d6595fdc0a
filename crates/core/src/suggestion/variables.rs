//! Lets a command take a value from shell variables, so that its text does not have the value.
//!
//! A *template* is literal text with variables in the syntax of Flux, such as
//! `https://s3.${DOMAIN}`. A placeholder of argocd-vault-plugin, such as `<path:kv/s3#url>`, counts
//! as a variable too.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::quoted;

/// The start of the variables that leeward names.
pub(crate) const OWN_PREFIX: &str = "HIDDEN_";
/// The variable names that get `OWN_PREFIX` in a command. A shell or the copy script already sets
/// them, so a command could not detect that the user has not provided a value. The script's other
/// variables are in lower case, or start with `FROM_`.
const RESERVED_NAMES: [&str; 12] = [
    "HOME", "HOST", "HOSTNAME", "IFS", "LANG", "PATH", "PWD", "SHELL", "TERM", "TO", "UID", "USER",
];

/// Matches `<path:PATH#KEY>` of argocd-vault-plugin, but not a route such as `/files/<path:name>`.
pub(crate) const PLACEHOLDER_PATTERN: &str = r#"<path:[^#<>"\n]+#[^<>"\n]+>"#;

/// Matches `${NAME}`, also with a default, or a placeholder. The group is the name of a variable.
pub(crate) static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    let variable = r"\$\{([A-Za-z_][A-Za-z0-9_]*)(?::?[-=+?][^${}]*)?\}";
    Regex::new(&format!("{variable}|{PLACEHOLDER_PATTERN}")).expect("the pattern is valid")
});

/// Returns the shell variables that [`to_shell_word`] reads.
pub(super) fn shell_variables(template: &str) -> impl Iterator<Item = String> {
    VARIABLE
        .captures_iter(template)
        .map(|found| match found.get(1) {
            Some(name) => shell_name(name.as_str()),
            None => placeholder_name(&found[0]),
        })
}

/// Quotes a template as one word, in which the shell expands only the variables. A command with
/// this word does not start unless they are set.
pub(super) fn to_shell_word(template: &str) -> String {
    let mut word = String::new();
    let mut names = shell_variables(template);
    for literal in VARIABLE.split(template) {
        if !literal.is_empty() {
            word.push_str(&quoted(literal));
        }
        word.extend(names.next().as_deref().map(expansion));
    }
    word
}

/// Returns a command that ends a script or a list of commands unless all `variables` are set.
pub(crate) fn require_variables(variables: impl IntoIterator<Item = String>) -> Option<String> {
    let names = BTreeSet::from_iter(variables);
    let checks: Vec<String> = names.iter().map(|name| expansion(name)).collect();
    (!checks.is_empty()).then(|| format!(": {}", checks.join(" ")))
}

fn expansion(name: &str) -> String {
    format!("\"${{{name}:?}}\"")
}

fn shell_name(name: &str) -> String {
    let is_reserved = RESERVED_NAMES.contains(&name)
        || name.starts_with("FROM_")
        || name.contains(char::is_lowercase);
    if is_reserved {
        format!("{OWN_PREFIX}{name}")
    } else {
        name.to_owned()
    }
}

/// Returns `HIDDEN_KV_S3_URL` for `<path:kv/s3#url>`.
fn placeholder_name(placeholder: &str) -> String {
    let words = placeholder
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty());
    let words: Vec<&str> = words.skip(1).collect();
    format!("{OWN_PREFIX}{}", words.join("_").to_ascii_uppercase())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suggestion::{ArgumentValue, SuggestedCommand};

    #[test]
    fn a_shell_expands_only_the_variables() {
        for (template, expected) in [
            ("https://s3.${DOMAIN}", r#"https://s3."${DOMAIN:?}""#),
            ("<path:kv/s3#url>/db", r#""${HIDDEN_KV_S3_URL:?}"/db"#),
            ("${A:=x}/it's $(id)", r#""${A:?}"'/it'\''s $(id)'"#),
            (
                "${HOST}:${port}",
                r#""${HIDDEN_HOST:?}":"${HIDDEN_port:?}""#,
            ),
        ] {
            assert_eq!(to_shell_word(template), expected);
        }
    }

    #[test]
    fn several_commands_check_their_variables_first() {
        let first = SuggestedCommand::program("a").operand("${LITERAL}");
        let second = SuggestedCommand::program("b").operand(ArgumentValue::from_template("${B}"));

        assert_eq!(second.to_string(), r#"b "${B:?}""#);
        assert_eq!(
            SuggestedCommand::chain(&[&first, &second]),
            r#": "${B:?}" && a '${LITERAL}' && b "${B:?}""#
        );
        assert_eq!(
            second.piped_from(first).to_string(),
            r#": "${B:?}" && a '${LITERAL}' | b "${B:?}""#
        );
    }
}
