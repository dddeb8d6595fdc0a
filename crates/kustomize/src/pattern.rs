//! Go regular expressions as Rust ones, for the part of the language that means the same in both.
//!
//! Used for image names and patch targets. A form outside that part is `Unsupported`, never a guess.

use std::sync::LazyLock;

use regex::{Regex, RegexBuilder};

use super::error::{Result, unsupported};

/// Patterns that mean the same in both: no counts, no escapes but of marks, no classes inside classes.
static SAME: LazyLock<Regex> = LazyLock::new(|| {
    let mark = r"\\[!-/:-@\[\]-`{-~]";
    let class = format!(r"\[\^?-?(?:(?:{mark}|[^\\\[\]&~-])-?)+\]");
    Regex::new(&format!(r"^(?:[^\\\[\]{{}}]|\\[dw]|{mark}|{class})*$")).expect("the pattern is constant")
});

/// Compiles a Go pattern between two Rust ones, within bounds of memory.
pub(super) fn compile(before: &str, pattern: &str, after: &str) -> Result<Regex> {
    let is_same = SAME.is_match(pattern) && !pattern.contains("(?");
    // In Go these are ASCII alone.
    let rust = pattern.replace(r"\d", "[0-9]").replace(r"\w", "[0-9A-Za-z_]");
    let mut builder = RegexBuilder::new(&format!("{before}{rust}{after}"));
    let built = builder.size_limit(1 << 20).dfa_size_limit(1 << 20).nest_limit(50).build();
    let odd = || unsupported(format!("the regular expression `{pattern}`"));
    built.ok().filter(|_| is_same).ok_or_else(odd)
}

/// Returns what tells whether a Go pattern matches a whole text; an empty pattern matches any line.
pub(super) fn whole(pattern: &str) -> Result<impl Fn(&str) -> bool + '_> {
    // Most are words and dots. To compile them would take longer than the rest of a small build.
    let is_plain = pattern.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
    let compiled = if is_plain { None } else { Some(compile("^(?:", pattern, ")$")?) };
    let fits = |(pattern, c): (char, char)| pattern == c || pattern == '.' && c != '\n';
    Ok(move |text: &str| match &compiled {
        Some(compiled) => compiled.is_match(text),
        None if pattern.is_empty() => !text.contains('\n'),
        None => text.chars().count() == pattern.len() && pattern.chars().zip(text.chars()).all(fits),
    })
}

#[cfg(test)]
mod tests {
    use super::{compile, whole};

    #[test]
    fn takes_what_means_the_same_in_go() {
        for (pattern, text) in
            [("a.*", "abc"), (r"app-\d+", "app-12"), (r"a\.b|[^a-z_-]", "a.b"), ("[a-z0-9.-]+", "a-1.b")]
        {
            assert!(whole(pattern).unwrap()(text), "{pattern}");
        }
        for (pattern, text, is_match) in [
            ("", "abc", true),
            ("a.c", "abc", true),
            ("a.c", "aöc", true),
            ("a.c", "abcd", false),
            ("a-c", "abc", false),
        ] {
            assert_eq!(whole(pattern).unwrap()(text), is_match, "{pattern} {text}");
        }
        for odd in ["(?i)a", "a{2}", r"\pL", r"\\d", "[a&&b]", "[[:alpha:]]", "[", "a--[b--c]"] {
            assert!(compile("", odd, "").is_err(), "{odd}");
        }
    }
}
