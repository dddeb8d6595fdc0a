//! The clusters of a plan, and how a pull request names them.

use super::inline::{self, code};
use crate::model::name::and_more;
use crate::preview::ObjectPreview;
use crate::report::ClusterReport;

/// The most clusters that are named in one place.
pub(super) const MAX_NAMED_CLUSTERS: usize = 3;

/// A cluster of the plan, with its live object.
pub(super) struct ClusterView<'a> {
    pub(super) report: &'a ClusterReport,
    /// The preview of its object, if it exists and the effect of the merge on it is known.
    pub(super) live: Option<&'a ObjectPreview>,
    pub(super) context: Option<&'a str>,
    /// A name that is unique together with `context`.
    pub(super) name: String,
}

impl ClusterView<'_> {
    /// Returns the context and the name as Markdown.
    pub(super) fn label(&self) -> String {
        match self.context {
            Some(context) => format!("{} {}", inline::literal(context), code(&self.name)),
            None => code(&self.name),
        }
    }

    /// Returns the context and the name for a code block.
    pub(super) fn plain_label(&self) -> String {
        match self.context {
            Some(context) => format!("{context} {}", self.name),
            None => self.name.clone(),
        }
    }
}

/// Joins the labels of some of the `total` clusters, or counts them if there are many.
pub(in crate::report) fn name_clusters(labels: &[String], total: usize) -> String {
    match labels.len() {
        count if count <= MAX_NAMED_CLUSTERS => labels.join(", "),
        count if count == total => format!("all {total} clusters"),
        count => {
            let listed = MAX_NAMED_CLUSTERS - 1;
            labels[..listed].join(", ") + &and_more(count - listed)
        }
    }
}
