//! Decides whether a line reports a failure.

use std::sync::LazyLock;

use regex::Regex;

use crate::diagnose::text::line_text::regex;

/// Every line with [`Severity::Error`] contains one of these, in some case.
pub(in crate::diagnose) const ERROR_MARKERS: &str = "erro|fata|panic|failed|failure|exception|unable to|cannot |can't |could not|\
     couldn't|denied|refused|timed out|command not found|segmentation fault|no such file";

/// garbd logs the output of the backup script after this prefix, with a log level of its own. So
/// only the text after the prefix decides the severity.
const SCRIPT_PREFIX: &str = "[SST script]";

/// The log levels of zap, logrus, logfmt, MySQL, Galera, mc and the backup scripts.
static LOG_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#"(?<error>\b(?:ERROR|ERRO|FATAL|FATA|PANIC)\b|level"?[=:] ?"?(?:error|fatal|panic))"#,
        r#"|(?<routine>\b(?:INFO|INF|DEBUG|NOTICE)\b|\[(?:Note|System)\]|level"?[=:] ?"?(?:info|debug))"#,
        r#"|\b(?:WARN|WARNING)\b|\[Warning\]|Warning: |level"?[=:] ?"?warn"#,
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

/// The severity of a line. It comes from the log level, or from the wording if there is no level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::diagnose) enum Severity {
    Error,
    /// A warning, or a line with neither a level nor the wording of a failure.
    Unclear,
    /// The level is `INFO` or lower.
    Routine,
}

/// Returns the severity of `line`. `lowercase` is the same line in lower case.
pub(super) fn rate(line: &str, lowercase: &str) -> Severity {
    // The operator logs some errors at level `INFO`.
    if ERROR_FIELD.is_match(line) {
        return Severity::Error;
    }

    let start = message_start(line);
    match LOG_LEVEL.captures(&line[start..]) {
        Some(level) if level.name("error").is_some() => Severity::Error,
        Some(level) if level.name("routine").is_some() => Severity::Routine,
        None if FAILURE_WORDING.is_match(&lowercase[start..]) => Severity::Error,
        Some(_) | None => Severity::Unclear,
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
