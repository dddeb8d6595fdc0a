//! Sorts the objects of the output.
//!
//! By default, kinds that others depend on come first and admission webhooks last. Ties are broken
//! by group, version, kind, namespace and name. Empty parts sort last, through placeholders such as
//! `~G`, as in kustomize.

use std::collections::HashMap;
use std::sync::LazyLock;

use serde::Deserialize;

use super::collection::ObjectCollection;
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
            ("fifo", Some(_)) => Err(invalid(
                "`sortOptions.legacySortOptions` is set but the order is `fifo`",
            )),
            ("fifo" | "legacy", _) => Ok(()),
            (other, _) => Err(invalid(format!(
                "`sortOptions.order` is `{other}`, not `fifo` or `legacy`"
            ))),
        }
    }
}

/// Kinds that come first by default.
const FIRST_KINDS: &str = "Namespace ResourceQuota StorageClass CustomResourceDefinition ServiceAccount PodSecurityPolicy Role \
    ClusterRole RoleBinding ClusterRoleBinding ConfigMap Secret Endpoints Service LimitRange PriorityClass \
    PersistentVolume PersistentVolumeClaim Deployment StatefulSet CronJob PodDisruptionBudget";
/// Kinds that come last by default.
const LAST_KINDS: [&str; 2] = [
    "MutatingWebhookConfiguration",
    "ValidatingWebhookConfiguration",
];
/// The ranks of the kinds listed above.
static RANKS: LazyLock<HashMap<String, i64>> = LazyLock::new(|| {
    rank_kinds(
        &FIRST_KINDS.split_whitespace().collect::<Vec<_>>(),
        &LAST_KINDS,
    )
});

/// Sorts the objects. Without options, this uses kustomize's `legacy` order.
pub(super) fn sort(collection: &mut ObjectCollection, options: Option<&SortOptions>) {
    if options.is_some_and(|options| options.order == "fifo") {
        return;
    }

    let custom = options.and_then(|options| options.legacy_sort_options.as_ref());
    let custom = custom.map(|order| rank_kinds(&order.order_first, &order.order_last));
    let ranks = custom.as_ref().unwrap_or(&RANKS);
    collection.objects_mut().sort_by_cached_key(|object| {
        let name = format!(
            "{}|{}",
            or_placeholder(object.namespace(), "~X"),
            or_placeholder(object.name(), "~N")
        );
        (sort_key(ranks, object.gvk().parts()), name)
    });
}

/// Returns the sort key of a group, version and kind in the default order.
pub(super) fn default_sort_key(gvk: [&str; 3]) -> (i64, String) {
    sort_key(&RANKS, gvk)
}

/// The rank of each listed kind: negative for the first ones, positive for the last ones.
/// For example, first `[A, B]` and last `[C]` give A = -2, B = -1 and C = 1. Other kinds rank 0.
fn rank_kinds<T: AsRef<str>>(first: &[T], last: &[T]) -> HashMap<String, i64> {
    let first_ranks = first.iter().rev().zip((1..).map(|position: i64| -position));
    let last_ranks = last.iter().zip(1..);
    first_ranks
        .chain(last_ranks)
        .map(|(kind, rank)| (kind.as_ref().to_owned(), rank))
        .collect()
}

/// Returns the rank of a kind, and a string that orders kinds of equal rank.
fn sort_key(ranks: &HashMap<String, i64>, gvk: [&str; 3]) -> (i64, String) {
    let [group, version, kind] = gvk;
    let rank = ranks.get(kind).copied().unwrap_or(0);
    // The core group has an empty name and normally sorts last, because `~` follows all letters.
    // The core `Namespace` is the exception: a space sorts it before that kind in other groups.
    let is_listed = ranks.contains_key(kind);
    let core_group_placeholder = if is_listed && kind == "Namespace" {
        " "
    } else {
        "~G"
    };

    (
        rank,
        format!(
            "{}_{}_{}",
            or_placeholder(group, core_group_placeholder),
            or_placeholder(version, "~V"),
            or_placeholder(kind, "~K")
        ),
    )
}

fn or_placeholder<'a>(text: &'a str, placeholder: &'a str) -> &'a str {
    if text.is_empty() { placeholder } else { text }
}
