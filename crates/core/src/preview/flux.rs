//! Flux: a forced server-side apply as `kustomize-controller`, after kubectl's managers were renamed to it.
//! One of the controllers that `predict` knows. Must know what Flux skips: excluded objects, and those it finds unchanged.

use serde_json::Value;

use super::ApplyMethod;
use super::apply::Ownership;
use super::case::{Case, Predicted, server_side, without_managers};
use super::difference::stored;
use super::field::within;
use super::ignored::without_ignored;
use super::managers::{Manager, managers};
use super::settings_flux::GROUP;
use super::strip::{LAST_APPLIED, annotation, comparable, label};

const MANAGER: &str = ApplyMethod::Flux.field_manager();
/// Annotations that the controller takes off a live object.
const CLEANED: [&str; 3] = [LAST_APPLIED, "kustomize.toolkit.fluxcd.io/checksum", "fluxcd.io/sync-checksum"];

/// Returns whether a label or an annotation of the controller has a value, whatever its case.
pub(super) fn says(value: &Value, name: &str, wanted: &str) -> bool {
    let key = format!("{GROUP}/{name}");
    let is = |text: Option<&str>| text.is_some_and(|text| text.eq_ignore_ascii_case(wanted));
    is(label(value, &key)) || is(annotation(value, &key))
}

/// Returns what the API server holds after the apply.
pub(super) fn predict(case: &Case<'_>) -> Predicted {
    if let Some(why) = excluded(case) {
        return Predicted::left(case.live, why);
    }
    let (sent, left, findings) = without_ignored(case);
    let is_merge = says(case.sent, "ssa", "Merge") || says(case.live, "ssa", "Merge");
    let mut live = case.live.clone();
    let is_cleaned = !is_merge && clean(&mut live);
    let case = &Case { live: &live, ..*case };
    let Some(managers) = managers(case.live) else { return without_managers(case, &sent) };
    let bare = Ownership::of(&managers, |one| one.applied && one.name == MANAGER);
    let own = |one: &Manager| (one.applied && one.name == MANAGER) || (!is_merge && is_taken_over(one));
    let taken = managers.iter().any(|one| !is_merge && is_taken_over(one));
    let value = server_side(case, &sent, &Ownership::of(&managers, own));
    let mut predicted = Predicted::of(case, value, server_side(case, &sent, &bare));
    (predicted.left, predicted.findings) = (left, findings);
    if !is_cleaned && !taken && !is_seen(case, &predicted.value) {
        let why = "Flux finds nothing to apply, because it ignores most of `metadata`";
        predicted.value = case.live.clone();
        predicted.left = Some(why.to_owned());
    }
    predicted
}

/// Returns whether an object says of itself that the controller does not apply it.
pub(super) fn is_excluded(value: &Value) -> bool {
    says(value, "reconcile", "disabled") || says(value, "ssa", "Ignore")
}

/// Returns why the controller does not apply an object at all.
fn excluded(case: &Case<'_>) -> Option<String> {
    for (name, wanted) in [("reconcile", "disabled"), ("ssa", "Ignore")] {
        for (value, side) in [(case.sent, "in Git"), (case.live, "on the live object")] {
            if says(value, name, wanted) {
                return Some(format!("`{GROUP}/{name}: {wanted}` {side}: Flux does not apply it"));
            }
        }
    }
    let is_once = says(case.sent, "ssa", "IfNotPresent");
    is_once.then(|| format!("`{GROUP}/ssa: IfNotPresent`: Flux does not apply it again once it exists"))
}

/// Returns whether the controller renames a manager to itself.
fn is_taken_over(one: &Manager) -> bool {
    let is_updater = !one.applied && (one.name.starts_with("before-first-apply") || one.name.starts_with(MANAGER));
    one.subresource.is_empty() && (one.name.starts_with("kubectl") || is_updater)
}

/// Takes off what the controller takes off before it applies; returns whether there was any.
fn clean(live: &mut Value) -> bool {
    let Some(annotations) = live.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut) else {
        return false;
    };
    let before = annotations.len();
    annotations.retain(|key, _| !CLEANED.contains(&key.as_str()));
    annotations.len() != before
}

/// Returns whether the controller sees that something would change.
fn is_seen(case: &Case<'_>, predicted: &Value) -> bool {
    let counts = |pointer: &str| {
        let is_marks = within(pointer, "/metadata/labels") || within(pointer, "/metadata/annotations");
        is_marks || !within(pointer, "/metadata")
    };
    let found = stored(case.id, &comparable(case.live), &comparable(predicted), &case.schema.root);
    found.iter().any(|change| counts(&change.pointer))
}
