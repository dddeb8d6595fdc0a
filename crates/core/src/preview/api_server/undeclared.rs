//! Handles manifest fields that the schema of their kind does not declare.
//!
//! They make a server-side apply fail. The outcome is unknown with a client-side apply, or with an embedded schema,
//! which may differ from the cluster's. A kind without any schema has no undeclared fields.

use serde_json::Value;

use super::refusal::quoted;
use crate::model::live::{Reason, Trouble};
use crate::model::object::ObjectId;
use crate::preview::argocd::method_of;
use crate::preview::context::RootContext;
use crate::preview::controller::RootController;
use crate::preview::schema::Schema;
use crate::preview::{Action, ApplyMethod, Basis, ObjectPreview};

/// Returns the undeclared fields. A field that the live object has counts as declared.
fn undeclared_fields(sent: &Value, live: Option<&Value>, schema: &Schema) -> Vec<String> {
    let in_live = live.map(|live| schema.undeclared(live)).unwrap_or_default();
    schema.undeclared(sent).into_iter().filter(|path| !in_live.contains(path)).collect()
}

/// Returns whether an undeclared field is certain to make the apply fail.
fn is_refused(sent: &Value, schema: &Schema, controller: &RootController) -> bool {
    method_of(sent, controller.method) != ApplyMethod::ArgoCd && !schema.is_embedded()
}

/// Returns the undeclared fields that make the apply fail.
/// There are none if a dry run succeeded, or if the root itself provides the object's CRD or namespace.
// RENAME: refused_fields
pub(crate) fn refused(
    id: &ObjectId,
    sent: &Value,
    live: Option<&Value>,
    schema: &Schema,
    context: &RootContext<'_>,
    preview: &ObjectPreview,
) -> Vec<String> {
    let is_exempt = preview.basis == Basis::ServerVerified || context.creates_prerequisite(id);
    if is_exempt || !is_refused(sent, schema, context.controller) {
        Vec::new()
    } else {
        undeclared_fields(sent, live, schema)
    }
}

/// Marks the outcome as unknown if the object has undeclared fields that the API server may either refuse or drop.
// RENAME: mark_unknown_outcome
pub(crate) fn doubt(
    sent: &Value,
    live: Option<&Value>,
    schema: &Schema,
    controller: &RootController,
    preview: &mut ObjectPreview,
) {
    let is_server_side = method_of(sent, controller.method) != ApplyMethod::ArgoCd;
    let is_verified = preview.basis == Basis::ServerVerified && is_server_side;
    let is_applied = matches!(preview.action, Action::Create | Action::Change);
    if !is_applied || is_verified || is_refused(sent, schema, controller) {
        return;
    }
    let fields = undeclared_fields(sent, live, schema);
    if fields.is_empty() {
        return;
    }
    let message = format!(
        "{} is not declared in the schema of its kind ({}): the API server may refuse the apply, or drop the field",
        quoted(&fields),
        schema.source
    );
    let error =
        Trouble::new(Reason::NotModelled, message).hint("kubectl apply --dry-run=server --validate=strict -f FILE");
    preview.trouble.get_or_insert(error);
    preview.action = Action::CannotTell;
    preview.basis = Basis::Nothing;
    preview.effective.clear();
}
