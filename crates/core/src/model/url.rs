//! Removes credentials from URLs.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

/// Matches `scheme://user:password@`, but not an `@` in the path.
static USER_INFO: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?i)\b(?<scheme>[a-z][a-z0-9+.-]*://)[^/\s?#]*@")
        .expect("the pattern is fixed and tested")
});

/// Removes the user and password from every URL in `text`.
pub fn without_user(text: &str) -> Cow<'_, str> {
    USER_INFO.replace_all(text, "$scheme")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_only_user_and_password() {
        for (text, expected) in [
            (
                "https://user:p@ss@h.example/a.git",
                "https://h.example/a.git",
            ),
            ("https://user@h.example", "https://h.example"),
            ("https://h.example/a@v1", "https://h.example/a@v1"),
            ("git@h.example:a/b.git", "git@h.example:a/b.git"),
            (
                "from ssh://git@a/b to HTTPS://x:y@c",
                "from ssh://a/b to HTTPS://c",
            ),
        ] {
            assert_eq!(without_user(text), expected);
        }
    }
}
