//! What `leeward preview` says: the three differences of every object, for people, pull requests and programs.
//! Comes after [`crate::preview`], whose types it wraps. Must never mix intended, drift and effective, and must never
//! call what could not be read "no difference".

mod difference;
#[cfg(test)]
mod laws;
mod summary;
#[cfg(test)]
mod tests;
mod text;

pub use summary::Summary;

use serde::Serialize;

use super::revision::BaseLine;
use super::text::counted;
use super::{Report, json, next_step};
use crate::model::finding::Finding;
use crate::preview::{Action, ObjectPreview, RootPreview};
use crate::redact::{self, Redactor};
use crate::suggestion::Hint;

/// What `preview` says.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct PreviewReport {
    /// Git before.
    pub base: BaseLine,
    /// Git after.
    pub head: BaseLine,
    /// Where the live objects come from: `context prod-a (https://…)`, `files: live.yaml`.
    pub live: String,
    /// How many requests the API server answered; `None` if none was sent.
    pub requests: Option<usize>,
    /// The builder.
    pub builder: String,
    /// The roots that change.
    pub roots: Vec<RootPreview>,
    /// What the whole run found.
    pub findings: Vec<Finding>,
    /// What to type next.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
    /// Whether a root that changes could not be built, and so is not among the roots.
    #[serde(skip)]
    pub is_partial: bool,
}

/// The preview with its summary, as programs read it.
#[derive(Serialize)]
struct Body<'a> {
    /// Counts and what follows from them.
    summary: Summary,
    /// The rest.
    #[serde(flatten)]
    report: &'a PreviewReport,
}

impl Report for PreviewReport {
    const KIND: &'static str = "Preview";

    fn heading(&self) -> String {
        let refused = self.roots.iter().filter(|root| root.is_build_refused()).count();
        if refused > 0 {
            return format!("Flux would refuse to build {} after the merge", counted(refused, "folder", "folders"));
        }

        self.summary().headline()
    }

    fn text(&self, with_details: bool) -> String {
        redact::text(&text::preview(self, with_details))
    }

    /// Has the hidden marks of comments, since pipelines post it as one.
    fn markdown(&self, room: usize) -> String {
        self.comments("preview", room).join("\n")
    }

    fn json(&self) -> String {
        let body = Body { summary: self.summary(), report: self };
        let body = serde_json::to_value(body).expect("the report has text keys alone");
        json::answer(Self::KIND, &Redactor::default().value(&body))
    }
}

impl PreviewReport {
    /// Returns the counts over all objects and what follows from them for the exit code.
    pub fn summary(&self) -> Summary {
        let mut summary = Summary::of(&self.roots);
        summary.differs |= summary::has_warning(&self.findings);
        summary.failed |= self.is_partial;
        summary
    }
}

/// Returns whether there is nothing to report about an object.
fn is_quiet(object: &ObjectPreview) -> bool {
    object.action == Action::Unchanged
        && object.trouble.is_none()
        && [&object.intended, &object.drift, &object.effective].iter().all(|changes| changes.is_empty())
        && object.unsure.is_empty()
        && object.findings.is_empty()
}

/// Returns whether there is nothing to report about a root.
fn is_quiet_root(root: &RootPreview) -> bool {
    root.trouble.is_none() && root.findings.is_empty() && root.objects.iter().all(is_quiet)
}

/// Returns the objects with something to report, the urgent ones first.
fn loud(root: &RootPreview) -> Vec<&ObjectPreview> {
    let mut objects: Vec<_> = root.objects.iter().filter(|object| !is_quiet(object)).collect();
    objects.sort_by_key(|object| {
        let is_urgent = object.action == Action::Delete || summary::has_warning(&object.findings);
        (!is_urgent, object.action, &object.id)
    });
    objects
}
