//! Finds a bearer token by its form, in a message that has to stay readable otherwise.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::REDACTED;
use super::names::compile;

/// Matches the value of an `Authorization` header, a JSON Web Token, and the tokens of EKS and GKE.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r"(?<scheme>\b[Bb]earer\s+)[\w.~+/=:-]{16,}",
        r"|\b(?:eyJ[\w-]{8,}\.[\w-]+\.[\w-]*|k8s-aws-v1\.[\w=-]+|ya29\.[\w.-]+)",
    ))
});

/// Hides the bearer tokens in the message of a server.
pub fn redact_tokens(text: &str) -> String {
    let replacement = format!("${{scheme}}{REDACTED}");
    let redacted = TOKEN.replace_all(text.as_bytes(), replacement.as_bytes());
    String::from_utf8_lossy(&redacted).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_tokens_and_nothing_else() {
        for (text, expected) in [
            (
                "denied: Bearer kubeconfig-u-abc:9x8y7z6w5v",
                "denied: Bearer ***",
            ),
            (
                "token eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJhIn0.c2ln is bad",
                "token *** is bad",
            ),
            ("`k8s-aws-v1.aHR0cHM6Ly9zdHM` expired", "`***` expired"),
            ("invalid bearer token", "invalid bearer token"),
        ] {
            assert_eq!(redact_tokens(text), expected);
        }
    }
}
