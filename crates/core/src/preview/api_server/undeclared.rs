//! Handles manifest fields that the schema of their kind does not declare.
//!
//! Such fields make a server-side apply fail, unless an enclosing object preserves unknown fields,
//! as the root of a `PerconaXtraDBCluster` does. They are then dropped. The outcome is unknown in
//! two cases:
//!
//! - The apply is client-side, which is Argo CD's default.
//! - The schema is *embedded*: it is a copy that ships with leeward, so the API server's own schema
//!   may still declare the field.
//!
//! A kind without any schema has no undeclared fields.

use serde_json::Value;

use super::refusal::quote_paths;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::ObjectId;
use crate::preview::argocd::apply_method_for;
use crate::preview::context::RootContext;
use crate::preview::controller::RootController;
use crate::preview::schema::KindSchema;
use crate::preview::{Basis, ObjectAction, ObjectPreview};
use crate::suggestion::{SuggestedCommand, placeholder};

/// Returns the undeclared fields of `sent`, the manifest that the controller sends to the API
/// server. A field that the live object has counts as declared.
fn undeclared_fields(sent: &Value, live: Option<&Value>, schema: &KindSchema) -> Vec<String> {
    let in_live = live.map_or_default(|live| schema.undeclared_fields(live));
    schema
        .undeclared_fields(sent)
        .into_iter()
        .filter(|path| !in_live.contains(path))
        .collect()
}

/// Returns whether it is known what the API server does with an undeclared field.
fn is_outcome_certain(sent: &Value, schema: &KindSchema, controller: &RootController) -> bool {
    apply_method_for(sent, controller.method).is_server_side() && !schema.is_embedded()
}

/// Removes the undeclared fields that the API server is certain to drop without an error.
pub(crate) fn remove_dropped_fields(
    sent: &mut Value,
    schema: &KindSchema,
    controller: &RootController,
) {
    if is_outcome_certain(sent, schema, controller) {
        schema.remove_tolerated_fields(sent);
    }
}

/// Returns the undeclared fields that are certain to make the apply fail.
pub(crate) fn refused_fields(
    id: &ObjectId,
    sent: &Value,
    live: Option<&Value>,
    schema: &KindSchema,
    context: &RootContext<'_>,
    preview: &ObjectPreview,
) -> Vec<String> {
    // A dry run has shown that the API server accepts the manifest.
    if preview.basis == Basis::ServerVerified {
        return Vec::new();
    }
    // Report nothing if the root also has the object's CRD, because the schema may be about to
    // change. The same applies if the root creates the object's namespace, as in
    // `dry_run::refusal_message`.
    if context.creates_prerequisite(id) {
        return Vec::new();
    }
    if !is_outcome_certain(sent, schema, context.controller) {
        return Vec::new();
    }

    undeclared_fields(sent, live, schema)
}

/// Marks the outcome as unknown if the object has undeclared fields that the API server may either
/// refuse or drop.
pub(crate) fn mark_unknown_outcome(
    sent: &Value,
    live: Option<&Value>,
    schema: &KindSchema,
    controller: &RootController,
    preview: &mut ObjectPreview,
) {
    if !matches!(preview.action, ObjectAction::Create | ObjectAction::Change) {
        return;
    }
    // The dry run is server-side, so its success settles the outcome only for such an apply.
    if preview.basis == Basis::ServerVerified
        && apply_method_for(sent, controller.method).is_server_side()
    {
        return;
    }
    // `remove_dropped_fields` and `refused_fields` cover this case.
    if is_outcome_certain(sent, schema, controller) {
        return;
    }

    let fields = undeclared_fields(sent, live, schema);
    if fields.is_empty() {
        return;
    }

    let message = format!(
        "{} is not declared in the schema of its kind ({}): the API server may refuse the apply, or drop the field",
        quote_paths(&fields),
        schema.source
    );
    let error = RequestError::new(ErrorReason::NotModelled, message).hint(
        SuggestedCommand::kubectl("apply")
            .switch("--dry-run=server")
            .switch("--validate=strict")
            .flag("-f", placeholder("FILE")),
    );
    preview.error.get_or_insert(error);
    preview.action = ObjectAction::CannotTell;
    preview.basis = Basis::NoPrediction;

    preview.effective_changes.clear();
}
