//! Predicts how Flux changes an object.
//!
//! Flux takes over the fields that kubectl wrote, and then forces a server-side apply as
//! `kustomize-controller`. It skips objects that are excluded by a label or annotation, and those
//! in which it detects no change.

pub(super) mod inventory;
pub(super) mod release;
pub(super) mod settings;
pub(super) mod variables;

use serde_json::Value;

use crate::model::flux::FLUX_GROUP;
use crate::preview::ApplyMethod;
use crate::preview::api_server::managed_fields::{Endpoint, FieldManager, field_managers};
use crate::preview::api_server::server_side_apply::FieldOwnership;
use crate::preview::diff::field_path::is_within;
use crate::preview::diff::normalize::{LAST_APPLIED, annotation, label, normalized};
use crate::preview::diff::stored_differences;
use crate::preview::object::ignored_fields::{FilteredManifest, apply_ignore_rules};
use crate::preview::object::prediction::{
    ApplyInput, Prediction, predict_without_managers, simulate_server_side_apply,
};

const MANAGER: &str = ApplyMethod::Flux.field_manager();
/// Annotations that Flux removes from a live object before applying it.
const REMOVED_ANNOTATIONS: [&str; 3] = [
    LAST_APPLIED,
    "kustomize.toolkit.fluxcd.io/checksum",
    "fluxcd.io/sync-checksum",
];

/// Returns whether the label or annotation `kustomize.toolkit.fluxcd.io/<name>` is `wanted`,
/// ignoring case.
pub(crate) fn has_policy(value: &Value, name: &str, wanted: &str) -> bool {
    let key = format!("{FLUX_GROUP}/{name}");
    let matches = |text: Option<&str>| text.is_some_and(|text| text.eq_ignore_ascii_case(wanted));
    matches(label(value, &key)) || matches(annotation(value, &key))
}

/// Predicts the object after reconciliation.
pub(crate) fn predict(input: &ApplyInput<'_>) -> Prediction {
    if let Some(why) = exclusion_reason(input) {
        return Prediction::skipped(input.live, why);
    }

    let FilteredManifest {
        sent,
        skip_reason,
        findings,
    } = apply_ignore_rules(input);
    // Before the apply, Flux cleans up: it removes old annotations and takes over kubectl's fields.
    // The `Merge` policy turns both off.
    let cleans_up =
        !has_policy(input.sent, "ssa", "Merge") && !has_policy(input.live, "ssa", "Merge");
    let mut live = input.live.clone();
    let mut has_removed_annotations = false;
    if cleans_up {
        has_removed_annotations = remove_annotations(&mut live);
    }
    let input = &ApplyInput {
        live: &live,
        ..*input
    };

    let Some(managers) = field_managers(input.live) else {
        return Prediction {
            skip_reason,
            findings,
            ..predict_without_managers(input, &sent)
        };
    };

    // Simulate two applies. That of Flux first takes over the fields of kubectl. leeward's own
    // server-side dry run does not, so the second is the response to expect from the API server.
    let dry_run_ownership = FieldOwnership::from_managers(&managers, is_own_apply);
    let is_controller =
        |manager: &FieldManager| is_own_apply(manager) || (cleans_up && is_taken_over(manager));
    let value = simulate_server_side_apply(
        input,
        &sent,
        &FieldOwnership::from_managers(&managers, is_controller),
    );
    let mut predicted = Prediction::with_defaults(
        input,
        value,
        simulate_server_side_apply(input, &sent, &dry_run_ownership),
    );
    predicted.skip_reason = skip_reason;
    predicted.findings = findings;

    // Flux applies the manifest only if its cleanup or its own comparison found a change.
    let takes_over_fields = cleans_up && managers.iter().any(is_taken_over);
    let is_applied =
        has_removed_annotations || takes_over_fields || detects_change(input, &predicted.value);
    if !is_applied {
        predicted.value = input.live.clone();
        // If an ignore rule dropped a change, keep that rule as the reason.
        let has_ignored_change = sent != *input.sent;
        if !has_ignored_change {
            let why = "Flux finds nothing to apply, because it ignores most of `metadata`";
            predicted.skip_reason = Some(why.to_owned());
        }
    }

    predicted
}

/// Returns whether a label or annotation tells Flux not to apply the object.
pub(crate) fn is_excluded(value: &Value) -> bool {
    find_exclusion(value).is_some()
}

/// Returns the label or annotation that tells Flux not to apply the object, as `KEY: VALUE`.
pub(crate) fn find_exclusion(value: &Value) -> Option<String> {
    [("reconcile", "disabled"), ("ssa", "Ignore")]
        .into_iter()
        .find(|(name, wanted)| has_policy(value, name, wanted))
        .map(|(name, wanted)| format!("{FLUX_GROUP}/{name}: {wanted}"))
}

fn exclusion_reason(input: &ApplyInput<'_>) -> Option<String> {
    for (value, side) in [(input.sent, "in Git"), (input.live, "on the live object")] {
        if let Some(exclusion) = find_exclusion(value) {
            return Some(format!("`{exclusion}` {side}: Flux does not apply it"));
        }
    }

    let is_create_only = has_policy(input.sent, "ssa", "IfNotPresent");
    is_create_only.then(|| {
        format!("`{FLUX_GROUP}/ssa: IfNotPresent`: Flux does not apply it again once it exists")
    })
}

/// Returns whether `manager` is Flux's own server-side apply.
fn is_own_apply(manager: &FieldManager) -> bool {
    manager.is_apply && manager.name == MANAGER
}

/// Returns whether Flux takes over the fields of `manager`.
fn is_taken_over(manager: &FieldManager) -> bool {
    // The API server assigns fields without a recorded owner to `before-first-apply`.
    let is_leftover_update = !manager.is_apply
        && (manager.name.starts_with("before-first-apply") || manager.name.starts_with(MANAGER));
    manager.endpoint == Endpoint::MainResource
        && (manager.name.starts_with("kubectl") || is_leftover_update)
}

/// Removes [`REMOVED_ANNOTATIONS`], and returns whether the object had any.
fn remove_annotations(live: &mut Value) -> bool {
    let Some(annotations) = live
        .pointer_mut("/metadata/annotations")
        .and_then(Value::as_object_mut)
    else {
        return false;
    };
    let before = annotations.len();
    annotations.retain(|key, _| !REMOVED_ANNOTATIONS.contains(&key.as_str()));
    annotations.len() != before
}

/// Returns whether Flux detects a change. Within `metadata`, it only compares labels and
/// annotations.
fn detects_change(input: &ApplyInput<'_>, predicted: &Value) -> bool {
    let is_compared = |pointer: &str| {
        let is_label_or_annotation =
            is_within(pointer, "/metadata/labels") || is_within(pointer, "/metadata/annotations");
        is_label_or_annotation || !is_within(pointer, "/metadata")
    };
    let changes = stored_differences(
        input.id,
        &normalized(input.live),
        &normalized(predicted),
        &input.schema.root,
    );

    changes.iter().any(|change| is_compared(&change.pointer))
}
