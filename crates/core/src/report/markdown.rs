//! Wraps reports in Markdown for pull requests and job summaries: the short text, then the details
//! in a collapsed section.
//!
//! Both are in code fences, so text from the repository cannot become a link, a mention or HTML.

use std::sync::LazyLock;

use regex::Regex;

use super::pull::inline::prose;

/// Matches a run of backticks that would need a longer fence than `MARKUP_BYTES` allows for.
static LONG_BACKTICK_RUN: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("`{65,}").expect("the pattern is constant"));
/// The bytes that are reserved in each part for the marker, the heading, the fences and the
/// `details` element.
const MARKUP_BYTES: usize = 400;
const MIN_FENCE_LENGTH: usize = 3;
const TRUNCATION_NOTICE: &str = "\nCut to fit.\n";

/// Wraps `text` in a code fence that is longer than any run of backticks in it.
pub(super) fn fenced(language: &str, text: &str) -> String {
    let longest = text
        .split(|c| c != '`')
        .map(str::len)
        .max()
        .unwrap_or_default();
    let fence = "`".repeat((longest + 1).max(MIN_FENCE_LENGTH));
    format!("{fence}{language}\n{}\n{fence}\n", text.trim_matches('\n'))
}

/// Returns a report in at most `limit` bytes, with a notice if it had to be truncated.
pub(super) fn page(heading: &str, short: &str, details: &str, limit: usize) -> String {
    let mut parts = paginate(short, details, limit);
    let notice = if parts.len() > 1 {
        TRUNCATION_NOTICE
    } else {
        ""
    };
    format!("## {}\n\n{}{notice}", prose(heading), parts.swap_remove(0))
}

/// Returns Markdown parts of at most `limit` bytes. The short text takes up to half of the first
/// one.
pub(super) fn paginate(short: &str, details: &str, limit: usize) -> Vec<String> {
    let short_parts = split(short, limit / 2);
    let mut first = fenced("text", &short_parts[0]);
    if short_parts.len() > 1 {
        first.push_str(TRUNCATION_NOTICE);
    }
    if short == details {
        return vec![first];
    }
    append_details(&first, details, limit)
}

/// Returns Markdown parts of at most `limit` bytes: `first`, followed by the collapsed `details`.
pub(super) fn append_details(first: &str, details: &str, limit: usize) -> Vec<String> {
    let collapse = |part: &String| {
        format!(
            "<details><summary>Details</summary>\n\n{}\n</details>\n",
            fenced("text", part)
        )
    };
    let mut parts: Vec<String> = split(details, limit.saturating_sub(first.len()))
        .iter()
        .map(collapse)
        .collect();
    parts[0].insert_str(0, &format!("{first}\n"));

    parts
}

/// Splits `text` between lines so that each part fits into `limit` bytes with its markup. Truncates
/// longer lines. Always returns at least one part.
fn split(text: &str, limit: usize) -> Vec<String> {
    let capacity = limit.saturating_sub(MARKUP_BYTES);
    let mut parts = vec![String::new()];
    for line in LONG_BACKTICK_RUN.replace_all(text, "…").lines() {
        let end = line.floor_char_boundary(capacity.saturating_sub("…\n".len()));
        let line = if end < line.len() {
            format!("{}…\n", &line[..end])
        } else {
            format!("{line}\n")
        };

        match parts
            .last_mut()
            .filter(|part| part.is_empty() || part.len() + line.len() <= capacity)
        {
            Some(part) => part.push_str(&line),
            None => parts.push(line),
        }
    }

    parts
}
