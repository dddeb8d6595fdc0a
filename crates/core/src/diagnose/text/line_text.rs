//! Text helpers for a single log line: unescaping, shortening, and extracting the S3 operation and
//! endpoint.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::model::location::canonical_endpoint;

/// The maximum number of bytes around a match that are examined.
pub(crate) const EXCERPT_BYTES: usize = 4096;
/// The maximum number of characters of a line in a report.
const MAX_DISPLAY_CHARS: usize = 240;

/// `when calling the PutObject operation`.
static OPERATION: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(?:when calling the |operation error S3: )([A-Za-z0-9]{2,40})\b"));
/// A URL up to its path.
static URL_ORIGIN: LazyLock<Regex> = LazyLock::new(|| regex(r#"(?i)https?://[^\s"'/\\<>,;)]+"#));
/// A whole HTTP or S3 URL. The group is its scheme.
static WHOLE_URL: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"(?i)\b((?:https?|s3)://)[^\s"'\\<>,;)]+"#));
/// `lookup HOST` in a DNS error of Go. The group is the text before the host.
static DNS_LOOKUP: LazyLock<Regex> = LazyLock::new(|| regex(r"(\blookup )\S+"));
/// Maps phrases of Go clients, `mc` and xbcloud to S3 operations.
const OPERATION_PHRASES: [(&str, &str); 7] = [
    ("failed to upload object", "PutObject"),
    ("put object", "PutObject"),
    ("unable to list", "ListObjectsV2"),
    ("list objects", "ListObjectsV2"),
    ("failed to delete", "DeleteObject"),
    ("unable to remove", "DeleteObject"),
    ("bucket exists", "HeadBucket"),
];

/// Returns whether `text` contains one of the `|`-separated `phrases`.
pub(crate) fn contains_any(text: &str, phrases: &str) -> bool {
    phrases
        .split_terminator('|')
        .any(|phrase| text.contains(phrase))
}

/// Removes one level of escaping from double quotes.
pub(crate) fn unescape_quotes(line: &str) -> String {
    // JSON logs and shell traces escape quotes this way.
    line.replace("\\\"", "\"")
}

/// Returns the part of a redacted line around an offset.
pub(crate) fn excerpt_around(line: &str, offset: usize) -> &str {
    let (start, end) = window(line.len(), offset);
    line[line.ceil_char_boundary(start)..line.floor_char_boundary(end)].trim()
}

/// Replaces URLs and hosts with placeholders, because user-chosen names could match a signature by
/// accident. Kubernetes API URLs are kept, because they identify the server.
pub(crate) fn without_names(line: &str) -> String {
    let without_urls = WHOLE_URL.replace_all(line, |found: &Captures<'_>| {
        let is_kubernetes = ["/api/v1", "/apis/"]
            .iter()
            .any(|path| found[0].contains(path));
        if is_kubernetes {
            found[0].to_owned()
        } else {
            format!("{}url", &found[1])
        }
    });

    // If a URL was replaced, a DNS error in the same line repeats its host. Replace that too.
    if without_urls.contains("://url") {
        DNS_LOOKUP
            .replace_all(&without_urls, "${1}host")
            .into_owned()
    } else {
        without_urls.into_owned()
    }
}

/// Returns the start and end of a range of at most `EXCERPT_BYTES` bytes around an offset.
fn window(length: usize, offset: usize) -> (usize, usize) {
    if length <= EXCERPT_BYTES {
        return (0, length);
    }
    let start = offset
        .saturating_sub(EXCERPT_BYTES / 2)
        .min(length - EXCERPT_BYTES);
    (start, start + EXCERPT_BYTES)
}

/// Returns the S3 operation that a line mentions.
pub(crate) fn operation(line: &str) -> Option<String> {
    if let Some(found) = OPERATION.captures(line) {
        return Some(found[1].to_owned());
    }
    let lower = line.to_ascii_lowercase();
    OPERATION_PHRASES
        .iter()
        .find(|(phrase, _)| lower.contains(phrase))
        .map(|(_, operation)| (*operation).to_owned())
}

/// Returns the host and port of the first URL in a line.
pub(crate) fn endpoint(line: &str) -> Option<String> {
    authorities(line)
        .next()
        .filter(|authority| !authority.is_empty())
}

/// Returns the hosts and ports of the URLs in a line.
pub(crate) fn authorities(line: &str) -> impl Iterator<Item = String> {
    URL_ORIGIN
        .find_iter(line)
        .map(|found| canonical_endpoint(found.as_str().trim_end_matches([':', '.'])))
}

/// Trims a line and truncates it for display.
pub(crate) fn truncate_for_display(line: &str) -> String {
    let line = line.trim();
    if line.chars().count() <= MAX_DISPLAY_CHARS {
        return line.to_owned();
    }
    let kept: String = line.chars().take(MAX_DISPLAY_CHARS).collect();
    format!("{kept}…")
}

/// Compiles a constant pattern with ASCII-only `\d` and `\w`. The Unicode classes take several
/// times as long to compile.
pub(crate) fn regex(pattern: &str) -> Regex {
    let pattern = pattern
        .replace(r"\d", "[0-9]")
        .replace(r"\w", "[0-9A-Za-z_]");
    Regex::new(&pattern).expect("the pattern is a constant that the tests compile")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redact::line::decode_log_line;

    #[test]
    fn strips_colours_and_json_escapes_and_replaces_invalid_utf_8() {
        let line = decode_log_line(b"\x1b[31merror\x1b[0m: secret \\\"x\\\" not found\r");
        assert_eq!(unescape_quotes(&line), "error: secret \"x\" not found");
        assert_eq!(decode_log_line(b"caf\xe9 \xff"), "caf\u{fffd} \u{fffd}");
    }

    #[test]
    fn excerpt_of_a_long_line_contains_the_match() {
        let long = format!(
            "{}AccessDenied{}",
            "\u{e4}".repeat(5_000),
            "b".repeat(10_000)
        );
        let excerpt = excerpt_around(&long, 10_000);

        assert!(
            excerpt.contains("AccessDenied") && excerpt.len() <= EXCERPT_BYTES,
            "{}",
            excerpt.len()
        );
    }

    #[test]
    fn reads_operation_and_endpoint() {
        assert_eq!(
            operation("when calling the PutObject operation: x").as_deref(),
            Some("PutObject")
        );
        assert_eq!(
            operation("mc: <ERROR> Unable to list folder. Access Denied.").as_deref(),
            Some("ListObjectsV2")
        );
        assert_eq!(operation("nothing"), None);

        let line = r#"Head "https://u:p@MinIO.a.example:9000/pxc/": dial tcp"#;
        assert_eq!(endpoint(line).as_deref(), Some("minio.a.example:9000"));
        assert_eq!(
            endpoint("list: https://minio:9000: no answer").as_deref(),
            Some("minio:9000")
        );
        assert_eq!(endpoint("no url"), None);
    }
}
