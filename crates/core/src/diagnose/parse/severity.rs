//! Decides whether a line reports a failure.

use std::sync::LazyLock;

use regex::Regex;

use crate::diagnose::text::line_text::regex;

/// Every line for which [`is_error`] holds contains one of these, in some case.
pub(in crate::diagnose) const ERROR_MARKERS: &str = "erro|fata|panic|failed|failure|exception|unable to|cannot |can't |could not|\
     couldn't|denied|refused|timed out|command not found|segmentation fault|no such file";

/// garbd logs the output of the backup script at its own level.
const SCRIPT_PREFIX: &str = "[SST script]";

/// The log levels of zap, logrus, logfmt, MySQL, Galera, mc and the backup scripts. The first group
/// matches the levels that mean failure.
static LOG_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#"(\b(?:ERROR|ERRO|FATAL|FATA|PANIC)\b|level"?[=:] ?"?(?:error|fatal|panic))"#,
        r#"|\b(?:INFO|INF|DEBUG|WARN|WARNING|NOTICE)\b|\[(?:Note|Warning|System)\]|Warning: "#,
        r#"|level"?[=:] ?"?(?:info|debug|warn)"#,
    ))
});
static ERROR_FIELD: LazyLock<Regex> = LazyLock::new(|| regex(r#""error": ?"[^"]"#));
/// The wording of a failure, for lines without a level.
static FAILURE_WORDING: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"(?:error|exception|fatal|panic)(?::|\s\(|\s\d)|error (?:occurred|message:)|^error \w+ing |\bfailed\b|\bfailure\b|unable to |cannot |can't ",
        r"|could not |couldn't |\bdenied\b|\brefused\b|timed out|command not found|segmentation fault|no such file",
    ))
});

/// Returns whether a line reports a failure. `lowercase` is the same line in lower case.
pub(super) fn is_error(line: &str, lowercase: &str) -> bool {
    let start = message_start(line);
    // The operator logs some errors at level `INFO`.
    ERROR_FIELD.is_match(line)
        || match LOG_LEVEL.captures(&line[start..]) {
            Some(level) => level.get(1).is_some(),
            None => FAILURE_WORDING.is_match(&lowercase[start..]),
        }
}

/// Returns whether `set -x` printed the line.
pub(super) fn is_traced_command(line: &str) -> bool {
    line[message_start(line)..].trim_start().starts_with('+')
}

fn message_start(line: &str) -> usize {
    line.rfind(SCRIPT_PREFIX)
        .map_or(0, |start| start + SCRIPT_PREFIX.len())
}
