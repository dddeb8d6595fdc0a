//! Formats a report as pull request comments.

use super::escape::escaped;
use super::pull::inline::prose;
use super::{Report, markdown};
use crate::redact;

const MIN_COMMENT_BYTES: usize = 2_000;
const MAX_SUBJECT_BYTES: usize = 200;

/// The heading of a report's comments.
pub(super) struct CommentFrame {
    pub(super) heading: String,
    pub(super) subject: Option<String>,
}

/// Returns the comments of a report whose short text is shown as it is.
pub(super) fn from_text(report: &impl Report, name: &str, max_bytes: usize) -> Vec<String> {
    let frame = CommentFrame {
        heading: report.heading(),
        subject: report.subject(),
    };
    frame.wrap(name, max_bytes, |limit| {
        markdown::paginate(&report.text(false), &report.text(true), limit)
    })
}

impl CommentFrame {
    /// Returns comments of at most `max_bytes`, one for each part that `paginate` returns for a limit.
    /// Each starts with a hidden marker that contains `name`, so that a later run can update it.
    pub(super) fn wrap(
        &self,
        name: &str,
        max_bytes: usize,
        paginate: impl FnOnce(usize) -> Vec<String>,
    ) -> Vec<String> {
        let title = prose(&self.heading);
        let heading = match &self.subject {
            Some(subject) => format!("{title} · `{}`", format_subject(subject)),
            None => title,
        };
        let limit = max_bytes.max(MIN_COMMENT_BYTES) - heading.len();
        let parts = paginate(limit);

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
