//! Checks a prediction against the API server's response to a dry run. Where they differ, the
//! response wins and a finding reports the difference.
//!
//! A controller first takes over the fields of some other managers, such as kubectl. A dry run does
//! not, so its response is compared with `Prediction::dry_run`, which is computed without that
//! step.

use serde_json::Value;

use crate::model::finding::Finding;
use crate::model::live::{ErrorReason, LiveData};
use crate::model::object::ObjectId;
use crate::preview::context::RootContext;
use crate::preview::diff::differences;
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize::normalized;
use crate::preview::identity::is_same;
use crate::preview::object::prediction::{ApplyInput, Prediction};
use crate::preview::schema::KindSchema;
use crate::preview::{ApplyMethod, Basis, FieldChange, ObjectPreview};

const MAX_LISTED_PATHS: usize = 5;

/// Corrects the prediction for an existing object, if a dry run was made.
pub(crate) fn correct_update(
    input: &ApplyInput<'_>,
    live: &LiveData,
    prediction: &mut Prediction,
    preview: &mut ObjectPreview,
) {
    let Some(response) = find_response(input.id, live, preview) else {
        return;
    };

    // The dry run sent the whole manifest, so it is not comparable if the controller skips a part.
    if prediction.skip_reason.is_some() {
        return;
    }
    let Some(expected) = &prediction.dry_run else {
        return;
    };

    preview.basis = Basis::ServerVerified;
    let differing = differences(
        &normalized(expected),
        &normalized(response),
        &input.schema.root,
    );

    correct_prediction(differing, &mut prediction.value, preview);
}

/// Corrects the predicted `value` of a new object, if a dry run was made.
pub(crate) fn correct_creation(
    id: &ObjectId,
    value: &mut Value,
    schema: &KindSchema,
    live: &LiveData,
    preview: &mut ObjectPreview,
) {
    let Some(response) = find_response(id, live, preview) else {
        return;
    };
    preview.basis = Basis::ServerVerified;
    let differing = differences(&normalized(value), &normalized(response), &schema.root);
    correct_prediction(differing, value, preview);
}

/// Returns the response to the object's dry run. If the dry run failed, records the error in
/// `preview`.
fn find_response<'a>(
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
/// A dry run is a server-side apply. A client-side apply can remove more, such as the old entry of
/// a renumbered port, and so succeed where the dry run fails.
pub(crate) fn is_representative(input: &ApplyInput<'_>, prediction: &Prediction) -> bool {
    let matches_prediction = |expected: &Value| {
        differences(
            &normalized(expected),
            &normalized(&prediction.value),
            &input.schema.root,
        )
        .is_empty()
    };
    let is_server_side = input.controller.method != ApplyMethod::ArgoCd;
    is_server_side || prediction.dry_run.as_ref().is_some_and(matches_prediction)
}

/// Returns the message of a rejected dry run, if the real apply will be rejected too.
pub(crate) fn rejection_message(
    id: &ObjectId,
    preview: &ObjectPreview,
    context: &RootContext<'_>,
) -> Option<String> {
    let error = preview
        .error
        .as_ref()
        .filter(|error| error.reason == ErrorReason::Rejected)?;

    // Both phrases are the API server's. It has no status reason for either case.
    let is_dry_run_only = error.message.contains("does not support dry run");
    let is_server_side_only = context.controller.method == ApplyMethod::ArgoCd
        && error.message.contains("not declared in schema");
    // The dry run may also have lacked a namespace or CRD that the real apply creates first.
    if is_dry_run_only || is_server_side_only || context.creates_prerequisite(id) {
        return None;
    }
    Some(error.message.clone())
}

/// Writes the server's values into the predicted `value`, and warns about the difference.
fn correct_prediction(differing: Vec<FieldChange>, value: &mut Value, preview: &mut ObjectPreview) {
    if differing.is_empty() {
        return;
    }

    let mut paths: Vec<String> = differing
        .iter()
        .take(MAX_LISTED_PATHS)
        .map(|change| format!("`{}`", change.path))
        .collect();
    if differing.len() > MAX_LISTED_PATHS {
        paths.push(format!("{} more", differing.len() - MAX_LISTED_PATHS));
    }

    let message = format!(
        "the API server's answer differs from the prediction in {}: its answer counts",
        paths.join(", ")
    );
    preview
        .findings
        .push(Finding::warn("prediction-differs", message));
    for change in differing {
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

    /// Previews `after[0]`, whose dry run the server rejects with the message `why`. The object is
    /// new if `before` is `None`. The other objects in `after` are always new.
    fn preview_rejected(
        method: ApplyMethod,
        before: Option<&Value>,
        after: &[&Value],
        why: &str,
    ) -> Outcome {
        let mut live = live_state(
            &before
                .map(|before| applied(before, method))
                .into_iter()
                .collect::<Vec<_>>(),
            owner(method),
        );
        let id = Object::new(after[0].clone()).id;
        if before.is_none() {
            live.objects
                .insert(id.clone(), ReadResult::Absent(Absence::Object));
        }

        for other in &after[1..] {
            live.objects.insert(
                Object::new((*other).clone()).id,
                ReadResult::Absent(Absence::Object),
            );
        }

        live.dry_runs
            .insert(id, Err(RequestError::new(ErrorReason::Rejected, why)));
        let preview = run_preview(
            &changed_root(&before.into_iter().collect::<Vec<_>>(), after),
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
        let why = "a webhook rejects the object: size";
        let changed = Outcome {
            action: ObjectAction::Unchanged,
            effective_changes: 0,
            finding_ids: vec!["dry-run-refused", "intended-vanishes"],
        };
        let created = Outcome {
            action: ObjectAction::Unchanged,
            effective_changes: 0,
            finding_ids: vec!["dry-run-refused"],
        };

        for method in METHODS {
            assert_eq!(
                preview_rejected(method, Some(&before), &[&after], why),
                changed,
                "{method:?}"
            );
            assert_eq!(
                preview_rejected(method, None, &[&after], why),
                created,
                "{method:?}"
            );
        }
    }

    #[test]
    fn client_side_apply_ignores_a_rejection_specific_to_server_side_apply() {
        let service = |port: u16| {
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "front", "namespace": "pxc"},
                "spec": {"ports": [{"name": "mysql", "port": port, "protocol": "TCP", "targetPort": 3306}]}})
        };
        let before = service(3306);
        let after = service(3307);
        let why = "`Service` is invalid: spec.ports[1].name: Duplicate value";

        assert_eq!(
            preview_rejected(ApplyMethod::ArgoCd, Some(&before), &[&after], why).action,
            ObjectAction::Change
        );
        assert_eq!(
            preview_rejected(ApplyMethod::Flux, Some(&before), &[&after], why).action,
            ObjectAction::Unchanged
        );
    }

    #[test]
    fn ignores_rejections_that_only_affect_the_dry_run() {
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "pxc"}});
        let after = cluster(5, &json!({}));
        let why = "namespace `pxc` does not exist";
        for method in METHODS {
            assert_eq!(
                preview_rejected(method, None, &[&after, &namespace], why).action,
                ObjectAction::Create,
                "{method:?}"
            );

            let unsupported = "a webhook rejects the object: webhook does not support dry run";
            assert_eq!(
                preview_rejected(method, None, &[&after], unsupported).action,
                ObjectAction::Create,
                "{method:?}"
            );
        }
    }
}
