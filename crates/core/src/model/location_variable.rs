//! Finds the variables in the text of a location, such as `${SITE}` in `backups/${SITE}/shop`.

use std::sync::LazyLock;

use regex::Regex;

use super::placeholder::has_placeholder;
use crate::suggestion::variables::PLACEHOLDER_PATTERN;

/// `${NAME}` of Flux, `$NAME` of `envsubst`, and `{{ name }}` of a template.
const VARIABLE_PATTERN: &str = r"\$\{(?:\$\{[^}]*\}|[^}])*\}|\$\w+|\{\{.*?\}\}";

/// Matches a variable, or the placeholder of a plugin.
pub(super) static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(&format!("{VARIABLE_PATTERN}|{PLACEHOLDER_PATTERN}")).expect("the pattern is valid")
});

pub(crate) fn has_variable(text: &str) -> bool {
    has_placeholder(text) || (text.contains(['$', '{']) && VARIABLE.is_match(text))
}

pub(crate) fn variables(text: &str) -> impl Iterator<Item = &str> {
    VARIABLE.find_iter(text).map(|found| found.as_str())
}

/// Converts the text around the variables to lower case.
pub(crate) fn lowercase_literals(text: &str) -> String {
    if !has_variable(text) {
        return text.to_ascii_lowercase();
    }

    let mut variables = variables(text);
    let mut lowercase = String::new();
    for literal in VARIABLE.split(text) {
        lowercase.push_str(&literal.to_ascii_lowercase());
        lowercase.extend(variables.next());
    }
    lowercase
}

/// Splits a path or a URL at each `/`, `:` and `@` that is not part of a variable.
pub(crate) fn segments(text: &str) -> impl Iterator<Item = &str> {
    static SEGMENT: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(&format!("(?:{}|[^/:@])+", VARIABLE.as_str())).expect("the pattern is valid")
    });
    SEGMENT.find_iter(text).map(|found| found.as_str())
}

/// Returns whether `path` matches `template`, in which each variable stands for a folder's name or
/// a part of it.
pub(crate) fn matches_template(template: &str, path: &str) -> bool {
    matches_with(template, path, "[^/${]*")
}

/// Returns whether `text` matches `template`, in which each variable stands for the regular
/// expression `value_pattern`.
pub(super) fn matches_with(template: &str, text: &str, value_pattern: &str) -> bool {
    if !has_variable(template) {
        return template == text;
    }
    let literals: Vec<String> = VARIABLE.split(template).map(regex::escape).collect();
    Regex::new(&format!("^{}$", literals.join(value_pattern)))
        .is_ok_and(|pattern| pattern.is_match(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_matches_neither_a_subfolder_nor_itself() {
        assert!(matches_template("b/${SITE}/", "b/eu/"));
        for path in ["b/eu/binlogs/", "b/${SITE}/", "other/eu/"] {
            assert!(!matches_template("b/${SITE}/", path), "{path}");
        }
    }
}
