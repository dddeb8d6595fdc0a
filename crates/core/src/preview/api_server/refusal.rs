//! Handles an apply that the API server refuses.
//!
//! The object then stays unchanged, unless a force option makes the controller delete and recreate
//! it.

use super::builtin;
use crate::model::finding::{Finding, ids};
use crate::preview::controller::prune::data_loss_warning;
use crate::preview::object::prediction::{ApplyInput, Prediction};
use crate::preview::{ApplyMethod, Basis, ObjectAction, ObjectPreview, argocd, flux};

const REFUSAL_IDS: [&str; 4] = [
    ids::IMMUTABLE_FIELD,
    ids::NULL_REFUSED,
    ids::FIELD_UNDECLARED,
    ids::DRY_RUN_REFUSED,
];

/// Why the API server refuses an apply.
pub(crate) struct ApplyRefusal {
    /// The ID of the finding that reports it.
    id: &'static str,
    reason: String,
    /// A force option only recreates objects that fail validation, not those that are refused for
    /// another reason, such as an admission webhook.
    fails_validation: bool,
}

/// Everything that may make the API server refuse an apply. The slices hold field paths.
#[derive(Default)]
pub(crate) struct RefusalCauses<'a> {
    pub(crate) undeclared_fields: &'a [String],
    pub(crate) immutable_fields: &'a [String],
    pub(crate) null_fields: &'a [String],
    pub(crate) dry_run_error: Option<String>,
}

impl RefusalCauses<'_> {
    /// Returns the refusal for the first cause that is present, in the order of the fields above.
    pub(crate) fn into_refusal(self) -> Option<ApplyRefusal> {
        if !self.undeclared_fields.is_empty() {
            let fields = quote_paths(self.undeclared_fields);
            return Some(ApplyRefusal {
                id: ids::FIELD_UNDECLARED,
                reason: format!("{fields} is not declared in the schema of its kind"),
                fails_validation: false,
            });
        }
        if !self.immutable_fields.is_empty() {
            let fields = quote_paths(self.immutable_fields);
            return Some(ApplyRefusal {
                id: ids::IMMUTABLE_FIELD,
                reason: format!("{fields} cannot be changed"),
                fails_validation: true,
            });
        }
        if !self.null_fields.is_empty() {
            let fields = quote_paths(self.null_fields);
            return Some(ApplyRefusal {
                id: ids::NULL_REFUSED,
                reason: format!("{fields} becomes null, which the API server rejects"),
                fails_validation: true,
            });
        }

        let reason = self.dry_run_error?;
        // Both phrases come from the API server's validation errors.
        let fails_validation = reason.contains("immutable") || reason.contains("is invalid");
        Some(ApplyRefusal {
            id: ids::DRY_RUN_REFUSED,
            reason,
            fails_validation,
        })
    }
}

/// Returns whether the apply of an object is refused.
pub(crate) fn is_refused(preview: &ObjectPreview) -> bool {
    preview
        .findings
        .iter()
        .any(|finding| REFUSAL_IDS.contains(&finding.id))
}

/// Reports a refused update in `preview`, and returns the prediction adjusted for it.
pub(crate) fn adjust_update(
    input: &ApplyInput<'_>,
    prediction: Prediction,
    refusal: Option<ApplyRefusal>,
    preview: &mut ObjectPreview,
) -> Prediction {
    let Some(ApplyRefusal {
        id,
        reason,
        fails_validation,
    }) = refusal
    else {
        return prediction;
    };

    if is_forced(input) && fails_validation {
        let message = format!("{reason}: the object is deleted and recreated (force)");
        preview
            .findings
            .push(Finding::warn(ids::RECREATES_OBJECT, message));
        // Deleting a Secret only breaks the references to it, and recreating it repairs them.
        if !input.id.is_secret() {
            let warning = data_loss_warning(input.id, input.live, input.controller.method);
            let hint = "keep the field as it is, or save the data first";
            (preview.findings).extend(warning.map(|warning| warning.hint(hint)));
        }
        let mut value = input.sent.clone();
        builtin::apply_defaults(input.id, input.schema, &mut value);

        return Prediction {
            value,
            ..prediction
        };
    }

    if id == ids::DRY_RUN_REFUSED {
        preview.basis = Basis::ServerVerified;
    }

    let message = format!("{reason}: the apply fails, and nothing in this object changes");
    let finding = Finding::warn(id, message);
    preview.findings.push(if id == ids::NULL_REFUSED {
        finding.hint("leave the empty field out of Git")
    } else {
        finding
    });

    Prediction {
        value: input.live.clone(),
        skip_reason: Some(format!("the API server rejects the apply: {reason}")),
        ..prediction
    }
}

/// Reports a refused creation in `preview`, and discards its effective changes.
pub(crate) fn adjust_creation(refusal: Option<ApplyRefusal>, preview: &mut ObjectPreview) {
    let Some(ApplyRefusal { id, reason, .. }) = refusal else {
        return;
    };
    let message = format!("{reason}: the apply fails, and the object is not created");
    preview.findings.push(Finding::warn(id, message));
    preview.effective_changes.clear();
    preview.action = ObjectAction::Unchanged;
    if id == ids::DRY_RUN_REFUSED {
        preview.basis = Basis::ServerVerified;
    }
}

/// Joins paths with commas, each in backticks.
pub(crate) fn quote_paths(paths: &[String]) -> String {
    format!("`{}`", paths.join("`, `"))
}

/// Returns whether the controller deletes and recreates an object whose update fails validation.
fn is_forced(input: &ApplyInput<'_>) -> bool {
    match input.controller.method {
        ApplyMethod::Flux => {
            let by_annotation = flux::has_policy(input.sent, "force", "enabled")
                || flux::has_policy(input.live, "force", "enabled");
            input.controller.flux.force || by_annotation
        }
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => argocd::is_forced(input),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undeclared_field_named_immutable_is_no_reason_to_recreate() {
        let fields = ["spec.immutable".to_owned()];

        let undeclared = RefusalCauses {
            undeclared_fields: &fields,
            ..RefusalCauses::default()
        };
        let immutable = RefusalCauses {
            immutable_fields: &fields,
            ..RefusalCauses::default()
        };

        assert!(!undeclared.into_refusal().unwrap().fails_validation);
        assert!(immutable.into_refusal().unwrap().fails_validation);
    }
}
