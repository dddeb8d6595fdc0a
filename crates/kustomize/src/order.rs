//! The order of the output.
//!
//! Kinds that others need come first, admission webhooks last, the rest by group, version and kind; then namespace and
//! name.

use std::collections::HashMap;
use std::sync::LazyLock;

use serde::Deserialize;

use super::collection::Collection;
use super::error::{Result, invalid};

/// The field `sortOptions`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct SortOptions {
    order: String,
    legacy_sort_options: Option<KindOrder>,
}

/// Kinds that come first and last.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct KindOrder {
    order_first: Vec<String>,
    order_last: Vec<String>,
}

impl SortOptions {
    pub(super) fn check(&self) -> Result<()> {
        match (self.order.as_str(), &self.legacy_sort_options) {
            ("fifo", Some(_)) => Err(invalid("`sortOptions.legacySortOptions` is set but the order is `fifo`")),
            ("fifo" | "legacy", _) => Ok(()),
            (other, _) => Err(invalid(format!("`sortOptions.order` is `{other}`, not `fifo` or `legacy`"))),
        }
    }
}

/// Kinds that come first by default.
const FIRST: &str = "Namespace ResourceQuota StorageClass CustomResourceDefinition ServiceAccount PodSecurityPolicy Role \
    ClusterRole RoleBinding ClusterRoleBinding ConfigMap Secret Endpoints Service LimitRange PriorityClass \
    PersistentVolume PersistentVolumeClaim Deployment StatefulSet CronJob PodDisruptionBudget";
/// Kinds that come last by default.
const LAST: [&str; 2] = ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"];
/// The ranks of the kinds listed above.
static RANKS: LazyLock<HashMap<String, i64>> =
    LazyLock::new(|| ranks(&FIRST.split_whitespace().collect::<Vec<_>>(), &LAST));

/// Sorts objects as the options say; without options the legacy order holds.
pub(super) fn sort(collection: &mut Collection, options: Option<&SortOptions>) {
    if options.is_some_and(|options| options.order == "fifo") {
        return;
    }
    let custom = options.and_then(|options| options.legacy_sort_options.as_ref());
    let custom = custom.map(|order| ranks(&order.order_first, &order.order_last));
    let ranks = custom.as_ref().unwrap_or(&RANKS);
    collection.objects.sort_by_cached_key(|object| {
        let name = format!("{}|{}", or(object.namespace(), "~X"), or(object.name(), "~N"));
        (key(ranks, object.gvk().parts()), name)
    });
}

/// Returns what orders kinds by default, given group, version and kind.
pub(super) fn default_key(kinds: [&str; 3]) -> (i64, String) {
    key(&RANKS, kinds)
}

/// The rank of each listed kind: negative for the first ones, positive for the last ones.
fn ranks<T: AsRef<str>>(first: &[T], last: &[T]) -> HashMap<String, i64> {
    let first = first.iter().rev().zip((1..).map(|place: i64| -place));
    let all = first.chain(last.iter().zip(1..));
    all.map(|(kind, rank)| (kind.as_ref().to_owned(), rank)).collect()
}

/// The rank of a kind and the text by which kinds of one rank are compared.
fn key(ranks: &HashMap<String, i64>, [group, version, kind]: [&str; 3]) -> (i64, String) {
    let rank = ranks.get(kind).copied().unwrap_or(0);
    // The core Namespace comes before namespaces of other groups.
    let core = if rank != 0 && kind == "Namespace" { " " } else { "~G" };
    (rank, format!("{}_{}_{}", or(group, core), or(version, "~V"), or(kind, "~K")))
}

/// `text`, or what stands for nothing.
fn or<'a>(text: &'a str, nothing: &'a str) -> &'a str {
    if text.is_empty() { nothing } else { text }
}
