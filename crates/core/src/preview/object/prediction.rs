//! The input and result of predicting one apply, and the steps that Flux and Argo CD have in
//! common.

use serde_json::Value;

use crate::model::finding::Finding;
use crate::model::object::ObjectId;
use crate::preview::api_server::managed_fields::FieldSet;
use crate::preview::api_server::server_side_apply::{FieldOwnership, apply};
use crate::preview::api_server::{builtin, nulls};
use crate::preview::controller::RootController;
use crate::preview::diff::differences;
use crate::preview::diff::normalize::normalized;
use crate::preview::identity::is_built_in;
use crate::preview::schema::KindSchema;
use crate::preview::{FieldChange, UnsureField};

/// An object that exists both in the cluster and in Git, with everything needed to predict its
/// apply.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ApplyInput<'a> {
    pub(crate) id: &'a ObjectId,
    /// The manifest that the controller sent before the change (for the base commit).
    pub(crate) before: Option<&'a Value>,
    /// The manifest that the controller will send after the change.
    pub(crate) sent: &'a Value,
    pub(crate) live: &'a Value,
    pub(crate) schema: &'a KindSchema,
    pub(crate) controller: &'a RootController,
}

/// The predicted result of an apply.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Prediction {
    /// The object after the apply.
    pub(crate) value: Value,
    /// The expected response to leeward's server-side dry run. It can differ from `value`, because
    /// a controller first takes over the fields of managers such as kubectl, and a dry run does
    /// not. `None` if a dry run is not comparable with the controller's request.
    pub(crate) dry_run: Option<Value>,
    /// Fields whose outcome is unknown.
    pub(crate) unsure_fields: Vec<UnsureField>,
    /// Fields that become null, which the API server refuses.
    pub(crate) null_fields: Vec<String>,
    /// Why the controller skips the object or some of its fields.
    pub(crate) skip_reason: Option<String>,
    pub(crate) findings: Vec<Finding>,
}

impl Prediction {
    /// Predicts that the controller skips the object.
    pub(crate) fn skipped(live: &Value, why: impl Into<String>) -> Self {
        Self {
            value: live.clone(),
            skip_reason: Some(why.into()),
            ..Self::default()
        }
    }

    /// Completes the results of a simulated apply and dry run with the API server's defaults.
    pub(crate) fn with_defaults(input: &ApplyInput<'_>, value: Value, dry_run: Value) -> Self {
        // Built-in kinds are decoded into Go types, where a null is the same as a missing field.
        let null_fields = if is_built_in(input.id) {
            Vec::new()
        } else {
            nulls::refused_fields(&value, &input.schema.root)
        };
        let add_defaults = |mut value: Value| {
            builtin::apply_defaults(input.id, input.schema, &mut value);
            value
        };

        Self {
            value: add_defaults(value),
            dry_run: Some(add_defaults(dry_run)),
            null_fields,
            ..Self::default()
        }
    }
}

/// Predicts an apply without `managedFields`, assuming that the controller owns the fields of the
/// base commit.
pub(crate) fn predict_without_managers(input: &ApplyInput<'_>, sent: &Value) -> Prediction {
    let owned = input
        .before
        .map_or_default(|before| FieldSet::from_value(before, &input.schema.root));
    let value = simulate_server_side_apply(
        input,
        sent,
        &FieldOwnership {
            controller: owned,
            others: FieldSet::default(),
        },
    );

    Prediction {
        unsure_fields: fields_with_unknown_owner(input),
        ..Prediction::with_defaults(input, value.clone(), value)
    }
}

pub(crate) fn simulate_server_side_apply(
    input: &ApplyInput<'_>,
    sent: &Value,
    ownership: &FieldOwnership,
) -> Value {
    apply(input.live, sent, ownership, &input.schema.root)
}

/// Returns the live fields that come from neither commit and are not defaults.
/// Whether an apply keeps them depends on their owner.
fn fields_with_unknown_owner(input: &ApplyInput<'_>) -> Vec<UnsureField> {
    let live = normalized(input.live);
    let live_fields_missing_from = |manifest: &Value| {
        let mut manifest = manifest.clone();
        input.schema.apply_defaults(&mut manifest);
        let changes = differences(&normalized(&manifest), &live, &input.schema.root);
        changes
            .into_iter()
            .filter(|change| change.before.is_none())
            .collect::<Vec<_>>()
    };

    let missing_from_base = input.before.map(live_fields_missing_from);
    let is_missing_from_base = |change: &FieldChange| {
        missing_from_base
            .as_ref()
            .is_none_or(|missing| missing.iter().any(|field| field.pointer == change.pointer))
    };
    let why = "the live object was read without `metadata.managedFields`, so the owner of this field is not known";

    live_fields_missing_from(input.sent)
        .into_iter()
        .filter(is_missing_from_base)
        .map(|change| change.into_unsure(why))
        .collect()
}
