//! Formats a report as pull request comments.

use super::escape::escaped;
use super::pull::inline::prose;
use super::{Report, markdown};
use crate::redact;

const MIN_COMMENT_BYTES: usize = 2_000;
const MAX_SUBJECT_BYTES: usize = 200;

pub(super) struct Comment {
    pub(super) heading: String,
    pub(super) subject: Option<String>,
    /// The language in which `short` is highlighted.
    pub(super) language: &'static str,
    pub(super) short: String,
    pub(super) details: String,
}

impl Comment {
    pub(super) fn new(report: &impl Report) -> Self {
        Self {
            heading: report.heading(),
            subject: report.subject(),
            language: "text",
            short: report.text(false),
            details: report.text(true),
        }
    }

    /// Returns comments of at most `max_bytes`. Each starts with a hidden marker that contains
    /// `name`, so that a later run can update it.
    pub(super) fn to_parts(&self, name: &str, max_bytes: usize) -> Vec<String> {
        let title = prose(&self.heading);
        let heading = match &self.subject {
            Some(subject) => format!("{title} · `{}`", format_subject(subject)),
            None => title,
        };
        let limit = max_bytes.max(MIN_COMMENT_BYTES) - heading.len();
        let parts = markdown::paginate(self.language, &self.short, &self.details, limit);

        let total = parts.len();
        (1..)
            .zip(&parts)
            .map(|(number, part)| {
                let marker = part_marker(name, number, total);
                format!("{marker}\n## {heading}\n\n{part}")
            })
            .collect()
    }
}

/// Returns text that cannot end a code span.
fn format_subject(subject: &str) -> String {
    let mut text = escaped(&redact::redact_url_credentials(subject)).replace('`', "");
    if text.len() > MAX_SUBJECT_BYTES {
        text.truncate(text.floor_char_boundary(MAX_SUBJECT_BYTES));
        text.push('…');
    }
    text
}

/// Returns the hidden first line by which leeward recognizes a comment of its own.
pub(super) fn part_marker(name: &str, number: usize, total: usize) -> String {
    format!("<!-- leeward:{name} part={number} of={total} -->")
}
