//! Previews an update: the object exists in the cluster, and is in Git after the merge.
//!
//! The predicted result is checked against the API server's dry run, if there is one, and against
//! the change in Git. Changes in Git are *intended*, and predicted changes to the live object are
//! *effective*.

use serde_json::Value;

use super::prediction::{ApplyInput, Prediction};
use crate::model::finding::{Finding, ids};
use crate::model::live::{ErrorReason, RequestError};
use crate::preview::api_server::refusal::{ApplyRefusal, RefusalCauses};
use crate::preview::api_server::{dry_run, immutable, refusal, undeclared};
use crate::preview::argocd::apply_method_for;
use crate::preview::context::RootContext;
use crate::preview::diff::crosscheck::Crosscheck;
use crate::preview::diff::field_path::{FieldPath, is_within};
use crate::preview::diff::normalize::normalized;
use crate::preview::diff::stored_differences;
use crate::preview::identity::is_built_in;
use crate::preview::origins::Origins;
use crate::preview::schema::KindSchema;
use crate::preview::{ApplyMethod, Basis, FieldChange, ObjectAction, ObjectPreview, argocd, flux};
use crate::suggestion::{Flag, Hint};

/// Fills in `preview` for an existing object that the controller applies.
pub(crate) fn preview_update(
    input: &ApplyInput<'_>,
    context: &RootContext<'_>,
    origins: &Origins,
    preview: &mut ObjectPreview,
) {
    let mut prediction = predict(input);
    preview.basis = Basis::Predicted;
    dry_run::correct_update(input, context.live, &mut prediction, preview);

    preview.unsure_fields.append(&mut prediction.unsure_fields);
    preview.findings.append(&mut prediction.findings);
    if input.before.is_none() {
        preview.findings.push(Finding::warn(
            ids::ADOPTS_OBJECT,
            format!("`{}` already exists: Git takes it over", input.id),
        ));
    }
    record_changes(input, prediction, context, origins, preview);
    preview.unsure_fields.dedup();
}

/// Sets the effective changes and the action, and warns where they differ from the intended
/// changes.
fn record_changes(
    input: &ApplyInput<'_>,
    prediction: Prediction,
    context: &RootContext<'_>,
    origins: &Origins,
    preview: &mut ObjectPreview,
) {
    let refusal = find_refusal(input, &prediction, context, preview);
    let prediction = refusal::adjust_update(input, prediction, refusal, preview);

    let predicted = normalized(&prediction.value);
    preview.effective_changes = stored_differences(
        input.id,
        &normalized(input.live),
        &predicted,
        &input.schema.root,
    );
    if is_built_in(input.id) {
        mark_possible_defaults(input.schema, prediction.dry_run.as_ref(), preview);
    }
    if apply_method_for(input.sent, input.controller.method) == ApplyMethod::ArgoCdSsa {
        mark_delayed_defaults(input, preview);
    }

    // A field with an unknown outcome must not also be listed as a certain change.
    preview.effective_changes.retain(|change| {
        !preview
            .unsure_fields
            .iter()
            .any(|unsure| unsure.pointer == change.pointer)
    });
    preview.action = if !preview.effective_changes.is_empty() {
        ObjectAction::Change
    } else if preview.error.is_some() && preview.basis == Basis::NoPrediction {
        // There were changes, but `mark_unsure` found none of them certain.
        ObjectAction::CannotTell
    } else {
        ObjectAction::Unchanged
    };

    compare_with_intended(input, &prediction, predicted, context, origins, preview);
}

/// Warns where the effective changes differ from the intended ones. `predicted` is the normalized
/// `prediction.value`.
fn compare_with_intended(
    input: &ApplyInput<'_>,
    prediction: &Prediction,
    predicted: Value,
    context: &RootContext<'_>,
    origins: &Origins,
    preview: &mut ObjectPreview,
) {
    let redactor = &context.shared.redactor;
    let skip_reason = prediction.skip_reason.as_deref();
    let findings = Crosscheck {
        input,
        preview,
        predicted,
        skip_reason,
        redactor,
        origins,
        tracking_pointers: input.controller.tracking_pointers(),
    }
    .findings();
    preview.findings.extend(findings);

    // A refusal already has its own finding.
    let has_no_effect = preview.effective_changes.is_empty()
        && !preview.intended_changes.is_empty()
        && !refusal::is_refused(preview);
    if has_no_effect && let Some(skip_reason) = skip_reason {
        preview
            .findings
            .push(Finding::note(ids::LEFT_ALONE, skip_reason));
    }
}

/// Returns why the API server would refuse the update, if it would.
fn find_refusal(
    input: &ApplyInput<'_>,
    prediction: &Prediction,
    context: &RootContext<'_>,
    preview: &ObjectPreview,
) -> Option<ApplyRefusal> {
    let immutable_fields =
        immutable::changed_fields(input.id, input.live, &prediction.value, input.schema);
    if prediction.skip_reason.is_some() {
        // The schema check and the dry run cover the whole manifest, but the controller does not
        // send all of it. So only the causes that follow from the prediction count.
        return RefusalCauses {
            immutable_fields: &immutable_fields,
            null_fields: &prediction.null_fields,
            ..RefusalCauses::default()
        }
        .into_refusal();
    }

    let undeclared_fields = undeclared::refused_fields(
        input.id,
        input.sent,
        Some(input.live),
        input.schema,
        context,
        preview,
    );

    let dry_run_error = if dry_run::is_representative(input, prediction) {
        dry_run::refusal_message(input.id, preview, context)
    } else {
        None
    };
    RefusalCauses {
        undeclared_fields: &undeclared_fields,
        immutable_fields: &immutable_fields,
        null_fields: &prediction.null_fields,
        dry_run_error,
    }
    .into_refusal()
}

/// Marks the removal of a scalar field as unsure, unless a dry run confirms it.
///
/// Built-in kinds have defaults that their schema does not list, so the API server may put the
/// field back. If the object is recreated, the same holds for maps and lists.
fn mark_possible_defaults(
    schema: &KindSchema,
    dry_run_result: Option<&Value>,
    preview: &mut ObjectPreview,
) {
    let is_recreated = preview
        .findings
        .iter()
        .any(|finding| finding.id == ids::RECREATES_OBJECT);
    let is_verified = preview.basis == Basis::ServerVerified;
    let is_confirmed = |path: &FieldPath| {
        is_verified
            && dry_run_result.is_some_and(|dry_run_result| path.get(dry_run_result).is_none())
    };
    let is_unsure = |change: &FieldChange| {
        let path = FieldPath::parse(&change.pointer);
        if is_confirmed(&path) {
            return false;
        }
        let Some((last, parent_steps)) = path.steps().split_last() else {
            return false;
        };

        let parent = schema.root.descendant(parent_steps);
        let is_scalar = change
            .before
            .as_ref()
            .is_some_and(|value| !value.is_object() && !value.is_array());
        let is_removed = change.after.is_none();
        // Only declared fields of `spec` get defaults. Arbitrary map keys, such as labels, do not.
        let may_have_default = is_within(&change.pointer, "/spec") && parent.declares(last);
        is_removed && may_have_default && (is_scalar || is_recreated)
    };

    let message = "the field is removed, and the API server may fill in a default that its \
                   schema does not name";
    mark_unsure(
        preview,
        is_unsure,
        RequestError::new(ErrorReason::NotModelled, message)
            .hint(Hint::switch(Flag::SERVER_DRY_RUN)),
    );
}

/// Marks a field as unsure if it was removed from Git and so returns to its default.
/// With server-side apply, Argo CD may not sync such a field until something else changes.
fn mark_delayed_defaults(input: &ApplyInput<'_>, preview: &mut ObjectPreview) {
    let is_reset_to_default = |change: &FieldChange| {
        let path = FieldPath::parse(&change.pointer);
        let is_removed_from_git = path.get(input.sent).is_none()
            && input.before.is_some_and(|git| path.get(git).is_some());
        is_removed_from_git && change.before.is_some() && change.after.is_some()
    };

    let message = "the field is removed and gets its default: Argo CD 3.6 and newer may do that \
                   only when something else changes";
    mark_unsure(
        preview,
        is_reset_to_default,
        RequestError::new(ErrorReason::NotModelled, message),
    );
}

/// Moves the matching changes from `effective_changes` to `unsure_fields`. Records `error` if that
/// leaves no certain change.
fn mark_unsure(
    preview: &mut ObjectPreview,
    is_unsure: impl Fn(&FieldChange) -> bool,
    error: RequestError,
) {
    let (unsure, known): (Vec<FieldChange>, Vec<FieldChange>) =
        preview.effective_changes.drain(..).partition(is_unsure);
    preview.effective_changes = known;
    preview.unsure_fields.extend(
        unsure
            .iter()
            .cloned()
            .map(|change| change.into_unsure(&error.message)),
    );

    if preview.effective_changes.is_empty() && !unsure.is_empty() {
        preview.error.get_or_insert(error);
        preview.basis = Basis::NoPrediction;
    }
}

/// Predicts the object after its controller has applied it.
pub(crate) fn predict(input: &ApplyInput<'_>) -> Prediction {
    if input.controller.method.is_flux() {
        flux::predict(input)
    } else {
        argocd::predict(input)
    }
}
