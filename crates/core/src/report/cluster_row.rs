//! The part of a row that names a cluster and its site, in reports about several clusters.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::phrases::abbreviate_list;
use super::writer::{INDENT, TextWriter};
use crate::failure::Failure;
use crate::model::selector::Selector;
use crate::suggestion::Hint;

/// A cluster on a site.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ClusterRow {
    /// The kubeconfig context of the site; null for the service account of a pod.
    pub context: Option<String>,
    /// The value of `--cluster` that selects the cluster; null if the site's clusters are unknown.
    pub cluster: Option<String>,
    /// Why the cluster or its site was not read.
    pub error: Option<ClusterReadError>,
}

/// The reason why a cluster or a site was not read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct ClusterReadError {
    /// The error message.
    pub(crate) message: String,
    /// The suggested fix.
    pub(crate) hint: Option<Hint>,
}

impl From<Failure> for ClusterReadError {
    fn from(Failure { message, hint, .. }: Failure) -> Self {
        Self { message, hint }
    }
}

impl ClusterRow {
    /// Returns the site and the cluster, such as `prod-eu shop/db`.
    pub fn label(&self) -> String {
        let parts = [self.context.as_deref(), self.name()];
        parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }

    /// Returns the cells `SITE` and `CLUSTER`.
    pub(super) fn cells(&self) -> Vec<String> {
        let cells = [self.context.as_deref(), self.name()];
        cells.map(|cell| cell.unwrap_or("-").to_owned()).into()
    }

    /// Returns `NAMESPACE/NAME`. The site makes the root unnecessary, unless it is unknown.
    fn name(&self) -> Option<&str> {
        let selector = self.cluster.as_deref()?;
        match self.context {
            Some(_) => Some(Selector::new(selector).without_root),
            None => Some(selector),
        }
    }
}

/// Writes each error once, with the clusters that have it.
pub(super) fn write_read_errors<'a>(
    writer: &mut TextWriter,
    rows: impl IntoIterator<Item = &'a ClusterRow>,
) {
    let mut groups: BTreeMap<&ClusterReadError, Vec<String>> = BTreeMap::new();
    for row in rows {
        if let Some(error) = &row.error {
            groups.entry(error).or_default().push(row.label());
        }
    }
    for (error, names) in groups {
        let text = format!("{}: {}", abbreviate_list(&names), error.message);
        writer.repeat_label();
        writer.rows("not read", [text]);
        writer.hint(INDENT + 2, error.hint.as_ref());
    }
}
