//! Checks a prediction against the API server's response to a dry run. Where they differ, the
//! response wins and a finding reports the difference.
//!
//! leeward's dry run is always a server-side apply, whichever method the controller uses. And
//! unlike a controller, it does not first take over the fields of managers such as kubectl. So its
//! response is compared with `Prediction::dry_run`, which is computed without that step.

use serde_json::Value;

use crate::model::finding::{Finding, ids};
use crate::model::live::{ErrorReason, LiveData};
use crate::model::object::ObjectId;
use crate::preview::context::RootContext;
use crate::preview::diff::differences;
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize::normalized;
use crate::preview::identity::is_same;
use crate::preview::object::prediction::{ApplyInput, Prediction};
use crate::preview::schema::KindSchema;
use crate::preview::{Basis, FieldChange, ObjectPreview};

const MAX_LISTED_PATHS: usize = 5;

/// Corrects the prediction for an existing object, if a dry run was made.
pub(crate) fn correct_update(
    input: &ApplyInput<'_>,
    live: &LiveData,
    prediction: &mut Prediction,
    preview: &mut ObjectPreview,
) {
    let Some(response) = response_or_record_error(input.id, live, preview) else {
        return;
    };

    // The dry run sent the whole manifest, so it is not comparable if the controller skips a part.
    if prediction.skip_reason.is_some() {
        return;
    }
    // Nor is it comparable if the controller replaces the object instead of applying it.
    let Some(expected) = &prediction.dry_run else {
        return;
    };

    preview.basis = Basis::ServerVerified;
    let mispredictions = differences(
        &normalized(expected),
        &normalized(response),
        &input.schema.root,
    );

    correct_prediction(mispredictions, &mut prediction.value, preview);
}

/// Corrects the predicted `value` of a new object, if a dry run was made.
pub(crate) fn correct_creation(
    id: &ObjectId,
    value: &mut Value,
    schema: &KindSchema,
    live: &LiveData,
    preview: &mut ObjectPreview,
) {
    let Some(response) = response_or_record_error(id, live, preview) else {
        return;
    };
    preview.basis = Basis::ServerVerified;
    let mispredictions = differences(&normalized(value), &normalized(response), &schema.root);
    correct_prediction(mispredictions, value, preview);
}

/// Returns the response to the object's dry run. If the dry run failed, records the error in
/// `preview`.
fn response_or_record_error<'a>(
    id: &ObjectId,
    live: &'a LiveData,
    preview: &mut ObjectPreview,
) -> Option<&'a Value> {
    let in_other_api_version = || {
        live.dry_runs
            .iter()
            .find(|(other, _)| is_same(other, id))
            .map(|(_, response)| response)
    };

    match live.dry_runs.get(id).or_else(in_other_api_version)? {
        Ok(response) => Some(response),
        Err(error) => {
            preview.error = Some(error.clone());
            None
        }
    }
}

/// Returns whether the dry run produces the same object as the controller's request.
///
/// A client-side apply can remove more than the dry run, such as the old entry of a renumbered
/// port, and so succeed where the dry run fails.
pub(crate) fn is_representative(input: &ApplyInput<'_>, prediction: &Prediction) -> bool {
    if input.controller.method.is_server_side() {
        return true;
    }

    prediction.dry_run.as_ref().is_some_and(|dry_run_result| {
        differences(
            &normalized(dry_run_result),
            &normalized(&prediction.value),
            &input.schema.root,
        )
        .is_empty()
    })
}

/// Returns why the API server refused the dry run, if it will refuse the real apply too.
pub(crate) fn refusal_message(
    id: &ObjectId,
    preview: &ObjectPreview,
    context: &RootContext<'_>,
) -> Option<String> {
    // `Rejected` is status 400 or 422. Other errors, such as a timeout, are not about the object.
    let error = preview
        .error
        .as_ref()
        .filter(|error| error.reason == ErrorReason::Rejected)?;

    // The API server has no status reasons for the next two cases, so match its messages.
    // An admission webhook with side effects refuses every dry run, but may accept the real apply.
    if error.message.contains("does not support dry run") {
        return None;
    }
    // An undeclared field fails a server-side apply, but not necessarily a client-side one.
    if error.message.contains("not declared in schema")
        && !context.controller.method.is_server_side()
    {
        return None;
    }
    // The dry run may have lacked a namespace or CRD that the real apply creates first.
    if context.creates_prerequisite(id) {
        return None;
    }

    Some(error.message.clone())
}

/// Writes the server's values into the predicted `value`, and warns about the difference.
fn correct_prediction(
    mispredictions: Vec<FieldChange>,
    value: &mut Value,
    preview: &mut ObjectPreview,
) {
    if mispredictions.is_empty() {
        return;
    }

    let mut paths: Vec<String> = mispredictions
        .iter()
        .take(MAX_LISTED_PATHS)
        .map(|change| format!("`{}`", change.path))
        .collect();
    if mispredictions.len() > MAX_LISTED_PATHS {
        paths.push(format!("{} more", mispredictions.len() - MAX_LISTED_PATHS));
    }

    let message = format!(
        "the API server's answer differs from the prediction in {}: its answer counts",
        paths.join(", ")
    );
    preview
        .findings
        .push(Finding::warn(ids::PREDICTION_DIFFERS, message));
    for change in mispredictions {
        let path = FieldPath::parse(&change.pointer);
        match change.after {
            Some(new) => path.set(value, new),
            None => path.remove(value),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::model::live::{Absence, ErrorReason, ReadResult, RequestError};
    use crate::model::object::Object;
    use crate::preview::fixtures::{
        METHODS, applied, changed_root, cluster, default_options, live_state, owner, run_preview,
    };
    use crate::preview::{ApplyMethod, ObjectAction};

    #[derive(Debug, PartialEq)]
    struct Outcome {
        action: ObjectAction,
        effective_changes: usize,
        finding_ids: Vec<&'static str>,
    }

    /// Previews the change of one object from `before` to `after`, whose dry run the API server
    /// refuses with `message`. The same root also creates `other_new_objects`.
    fn preview_refused(
        method: ApplyMethod,
        before: Option<&Value>,
        after: &Value,
        other_new_objects: &[&Value],
        message: &str,
    ) -> Outcome {
        let in_base: Vec<&Value> = before.into_iter().collect();
        let in_head = [&[after][..], other_new_objects].concat();

        let live_objects: Vec<Value> = in_base
            .iter()
            .map(|manifest| applied(manifest, method))
            .collect();
        let mut live = live_state(&live_objects, owner(method));
        for manifest in &in_head {
            live.objects
                .entry(Object::new((*manifest).clone()).id)
                .or_insert(ReadResult::Absent(Absence::Object));
        }

        let id = Object::new(after.clone()).id;
        live.dry_runs
            .insert(id, Err(RequestError::new(ErrorReason::Rejected, message)));
        let preview = run_preview(
            &changed_root(&in_base, &in_head),
            &live,
            method,
            &default_options(),
        );

        let object = &preview.objects[0];
        Outcome {
            action: object.action,
            effective_changes: object.effective_changes.len(),
            finding_ids: object.findings.iter().map(|finding| finding.id).collect(),
        }
    }

    #[test]
    fn a_refused_dry_run_shows_no_change() {
        let before = cluster(3, &json!({}));
        let after = cluster(5, &json!({}));
        let message = "a webhook rejects the object: size";
        let refused_update = Outcome {
            action: ObjectAction::Unchanged,
            effective_changes: 0,
            finding_ids: vec!["dry-run-refused", "intended-vanishes"],
        };
        let refused_creation = Outcome {
            action: ObjectAction::Unchanged,
            effective_changes: 0,
            finding_ids: vec!["dry-run-refused"],
        };

        for method in METHODS {
            assert_eq!(
                preview_refused(method, Some(&before), &after, &[], message),
                refused_update,
                "{method:?}"
            );
            assert_eq!(
                preview_refused(method, None, &after, &[], message),
                refused_creation,
                "{method:?}"
            );
        }
    }

    #[test]
    fn client_side_apply_ignores_a_refusal_specific_to_server_side_apply() {
        let service = |port: u16| {
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "front", "namespace": "pxc"},
                "spec": {"ports": [{"name": "mysql", "port": port, "protocol": "TCP", "targetPort": 3306}]}})
        };
        let before = service(3306);
        let after = service(3307);
        let message = "`Service` is invalid: spec.ports[1].name: Duplicate value";

        assert_eq!(
            preview_refused(ApplyMethod::ArgoCd, Some(&before), &after, &[], message).action,
            ObjectAction::Change
        );
        assert_eq!(
            preview_refused(ApplyMethod::Flux, Some(&before), &after, &[], message).action,
            ObjectAction::Unchanged
        );
    }

    #[test]
    fn ignores_refusals_that_only_affect_the_dry_run() {
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "pxc"}});
        let after = cluster(5, &json!({}));
        let message = "namespace `pxc` does not exist";
        for method in METHODS {
            assert_eq!(
                preview_refused(method, None, &after, &[&namespace], message).action,
                ObjectAction::Create,
                "{method:?}"
            );

            let unsupported = "a webhook rejects the object: webhook does not support dry run";
            assert_eq!(
                preview_refused(method, None, &after, &[], unsupported).action,
                ObjectAction::Create,
                "{method:?}"
            );
        }
    }
}
