//! Assembles the text, Markdown and JSON forms of a preview.

use std::collections::BTreeSet;

use serde::Serialize;

use super::{PreviewReport, PreviewSummary, comment, overview, text};
use crate::redact::Redactor;
use crate::report::comment::CommentFrame;
use crate::report::phrases::abbreviate_list;
use crate::report::{Report, StyledText, json, markdown};

#[derive(Serialize)]
struct ReportWithSummary<'a> {
    summary: PreviewSummary,
    #[serde(flatten)]
    report: &'a PreviewReport,
}

impl Report for PreviewReport {
    const KIND: &'static str = "Preview";

    fn heading(&self) -> String {
        let mut summary = self.summary();
        summary.unknown_count -= self.untouched_secret_count();
        self.heading_with(summary)
    }

    fn subject(&self) -> Option<String> {
        let clusters: Vec<String> = self
            .clusters()
            .map(|(root, object)| self.object_name(root, object))
            .collect();
        let contexts: BTreeSet<&String> = self
            .roots
            .iter()
            .filter_map(|root| root.context.as_ref())
            .collect();
        let site = match Vec::from_iter(contexts).as_slice() {
            // Name no site. The heading already says that the cluster was not read, or that nothing
            // changes.
            [] if self.roots.iter().all(|root| root.is_git_only) => String::new(),
            [] => self.live_source.clone(),
            [only] => format!("context {only}"),
            several => format!("contexts {}", abbreviate_list(several)),
        };

        let clusters = match clusters.len() {
            0..=3 => clusters.join(", "),
            count => format!("{count} clusters"),
        };
        let mut parts = vec![clusters, site];
        parts.retain(|part| !part.is_empty());
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        if with_details {
            text::render(self)
        } else {
            overview::render(self)
        }
    }

    fn comments(&self, command: &str, max_bytes: usize) -> Vec<String> {
        let frame = CommentFrame {
            heading: self.heading(),
            subject: self.subject(),
        };
        frame.wrap(command, max_bytes, |limit| {
            markdown::append_details(&comment::render(self, limit / 2), &self.text(true), limit)
        })
    }

    /// Includes the comment markers, because pipelines post this output as a comment.
    fn markdown(&self, max_bytes: usize) -> String {
        self.comments("preview", max_bytes).join("\n")
    }

    fn json(&self) -> String {
        let body = ReportWithSummary {
            summary: self.summary(),
            report: self,
        };
        let body = serde_json::to_value(body).expect("the report has only string keys");
        json::to_document(Self::KIND, &Redactor::default().redact_json(&body))
    }
}
