//! Compiles the Go regular expressions in image names and patch targets with the `regex` crate.
//!
//! Only syntax that means the same in both languages is accepted. Anything else is `Unsupported`.

use std::sync::LazyLock;

use regex::{Regex, RegexBuilder};

use super::error::{Result, unsupported};

const MAX_COMPILED_BYTES: usize = 1 << 20;
const MAX_NESTING: u32 = 50;

/// Matches portable patterns: no counted repetition, no nested classes, and only `\d`, `\w` and
/// punctuation as escapes.
static PORTABLE_SYNTAX: LazyLock<Regex> = LazyLock::new(|| {
    // A backslash and any ASCII punctuation other than a backslash, such as `\.`.
    let escaped_punctuation = r"\\[!-/:-@\[\]-`{-~]";
    // A class such as `[^a-z_-]`. It must not contain `&&`, `~~` or `--`, which are operators in
    // Rust.
    let class_member = format!(r"(?:{escaped_punctuation}|[^\\\[\]&~-])");
    let class = format!(r"\[\^?-?(?:{class_member}-?)+\]");
    // Anything but a backslash, a square bracket or a brace.
    let ordinary_character = r"[^\\\[\]{}]";
    Regex::new(&format!(
        r"^(?:{ordinary_character}|\\[dw]|{escaped_punctuation}|{class})*$"
    ))
    .expect("the pattern is constant")
});

/// Compiles a Go pattern that may match anywhere in a string.
pub(super) fn compile(pattern: &str) -> Result<Regex> {
    compile_between("", pattern, "")
}

/// Compiles a Go pattern with a size limit. `before` and `after` are trusted Rust patterns that
/// surround it.
pub(super) fn compile_between(before: &str, pattern: &str, after: &str) -> Result<Regex> {
    let unsupported_error = || unsupported(format!("the regular expression `{pattern}`"));
    let has_flags_or_special_group = pattern.contains("(?");
    if has_flags_or_special_group || !PORTABLE_SYNTAX.is_match(pattern) {
        return Err(unsupported_error());
    }

    // In Go, these classes match only ASCII.
    let translated = pattern
        .replace(r"\d", "[0-9]")
        .replace(r"\w", "[0-9A-Za-z_]");
    RegexBuilder::new(&format!("{before}{translated}{after}"))
        .size_limit(MAX_COMPILED_BYTES)
        .dfa_size_limit(MAX_COMPILED_BYTES)
        .nest_limit(MAX_NESTING)
        .build()
        .map_err(|_| unsupported_error())
}

/// Returns the only string that [`full_matcher`] accepts for a pattern, if there is just one.
pub(super) fn as_literal(pattern: &str) -> Option<&str> {
    let pattern = strip_anchors(pattern);
    let is_literal = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    (!pattern.is_empty() && pattern.bytes().all(is_literal)).then_some(pattern)
}

/// Returns whether the only special character of a pattern is the dot.
fn is_plain(pattern: &str) -> bool {
    pattern
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
}

/// Turns `^name$` into `name`, which matches the same whole strings. Keeps any other pattern.
fn strip_anchors(pattern: &str) -> &str {
    let name = pattern
        .strip_prefix('^')
        .and_then(|rest| rest.strip_suffix('$'));
    name.filter(|name| !name.is_empty() && is_plain(name))
        .unwrap_or(pattern)
}

/// Returns a predicate that tests whether a Go pattern matches a whole string. An empty pattern
/// matches any single line.
pub(super) fn full_matcher(pattern: &str) -> Result<impl Fn(&str) -> bool + '_> {
    // Most patterns are plain names with dots. Compiling those would take longer than the rest of a
    // small build.
    let pattern = strip_anchors(pattern);
    let compiled = if is_plain(pattern) {
        None
    } else {
        Some(compile_between("^(?:", pattern, ")$")?)
    };
    // In a plain pattern, only the dot is special. It matches any character but a line break.
    let char_matches =
        |(wanted, actual): (char, char)| wanted == actual || (wanted == '.' && actual != '\n');

    Ok(move |text: &str| match &compiled {
        Some(compiled) => compiled.is_match(text),
        None if pattern.is_empty() => !text.contains('\n'),
        None => {
            text.chars().count() == pattern.len()
                && pattern.chars().zip(text.chars()).all(char_matches)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::{as_literal, compile, full_matcher};

    #[test]
    fn anchored_names_match_like_compiled_patterns() {
        for pattern in ["^db$", "^d.$", "^$", r"^db\$", "^a|db$"] {
            let compiled = compile(&format!("^({pattern})$")).unwrap();
            let is_match = full_matcher(pattern).unwrap();
            for text in ["", "a", "db", "db$", "db\n", "d\n", "db1", "adb"] {
                assert_eq!(
                    is_match(text),
                    compiled.is_match(text),
                    "{pattern} {text:?}"
                );
            }
        }

        assert_eq!(
            ["^db$", "^d.$", "^$"].map(as_literal),
            [Some("db"), None, None]
        );
    }

    #[test]
    fn accepts_only_syntax_that_means_the_same_in_go() {
        for (pattern, text) in [
            ("a.*", "abc"),
            (r"app-\d+", "app-12"),
            (r"a\.b|[^a-z_-]", "a.b"),
            ("[a-z0-9.-]+", "a-1.b"),
        ] {
            assert!(full_matcher(pattern).unwrap()(text), "{pattern}");
        }

        for pattern in [
            "(?i)a",
            "a{2}",
            r"\pL",
            r"\\d",
            "[a&&b]",
            "[[:alpha:]]",
            "[",
            "a--[b--c]",
        ] {
            assert!(compile(pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn plain_patterns_match_like_compiled_ones() {
        for (pattern, text, is_match) in [
            ("", "abc", true),
            ("a.c", "abc", true),
            ("a.c", "aöc", true),
            ("a.c", "abcd", false),
            ("a-c", "abc", false),
        ] {
            assert_eq!(
                full_matcher(pattern).unwrap()(text),
                is_match,
                "{pattern} {text}"
            );
        }
    }
}
