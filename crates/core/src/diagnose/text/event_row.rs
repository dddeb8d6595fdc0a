//! Reads a row of `kubectl get events`. The rows are about many objects, and need not be in order.

use std::sync::LazyLock;

use jiff::{SignedDuration, Span, SpanRelativeTo};
use regex::Regex;

use super::line_text::regex;

/// Only `--all-namespaces` adds the first column.
static ROW: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"^\s*(?<namespace>\S+\s+)?(?<age>\S+)\s+(?:Normal|Warning)\s+\w+\s+(?<object>[a-z]+/\S+)",
    )
});

/// Returns the object of an event, such as `shop pod/db-pxc-0`.
pub(crate) fn event_object(line: &str) -> Option<String> {
    let row = ROW.captures(line)?;
    Some(match row.name("namespace") {
        Some(namespace) => format!("{} {}", namespace.as_str().trim_end(), &row["object"]),
        None => row["object"].to_owned(),
    })
}

/// Returns how long ago an event was last seen.
pub(crate) fn event_age(line: &str) -> Option<SignedDuration> {
    let age: Span = ROW.captures(line)?["age"].parse().ok()?;
    age.to_duration(SpanRelativeTo::days_are_24_hours()).ok()
}
