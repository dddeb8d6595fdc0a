//! Fields of Git that the schema of their kind does not declare: a server-side apply is refused for them, what a
//! client-side apply makes of them nobody knows. Must claim nothing of a kind that nobody describes.

use serde_json::Value;

use super::argocd::method_of;
use super::context::Context;
use super::controller::RootController;
use super::refusal::quoted;
use super::schema::Schema;
use super::{Action, ApplyMethod, Basis, ObjectPreview};
use crate::model::live::{Reason, Trouble};
use crate::model::object::ObjectId;

/// Returns the fields that the schema does not declare; what the live object has is declared, whatever the schema says.
fn fields(sent: &Value, live: Option<&Value>, schema: &Schema) -> Vec<String> {
    let there = live.map(|live| schema.undeclared(live)).unwrap_or_default();
    schema.undeclared(sent).into_iter().filter(|path| !there.contains(path)).collect()
}

/// Returns whether the API server answers such a field with a refusal.
fn is_refused(sent: &Value, schema: &Schema, controller: &RootController) -> bool {
    method_of(sent, controller.method) != ApplyMethod::ArgoCd && schema.is_of_cluster()
}

/// Returns the fields that an apply is refused for; none where a dry run was answered, or where what declares them comes with
/// the same root.
pub(super) fn refused(
    id: &ObjectId,
    (sent, live): (&Value, Option<&Value>),
    schema: &Schema,
    context: &Context<'_>,
    preview: &ObjectPreview,
) -> Vec<String> {
    let is_answered = preview.basis == Basis::ServerVerified || context.is_made_first(id);
    if is_answered || !is_refused(sent, schema, context.controller) { Vec::new() } else { fields(sent, live, schema) }
}

/// Takes back what is said of an object with such fields where nobody knows what the API server does with them.
pub(super) fn doubt(
    sent: &Value,
    live: Option<&Value>,
    (schema, controller): (&Schema, &RootController),
    preview: &mut ObjectPreview,
) {
    let is_on_server = method_of(sent, controller.method) != ApplyMethod::ArgoCd;
    let is_answered = preview.basis == Basis::ServerVerified && is_on_server;
    let acts = matches!(preview.action, Action::Create | Action::Change);
    if !acts || is_answered || is_refused(sent, schema, controller) {
        return;
    }
    let fields = fields(sent, live, schema);
    if fields.is_empty() {
        return;
    }
    let fact = format!(
        "{} is not declared in the schema of its kind ({}): the API server may refuse the apply, or drop the field",
        quoted(&fields),
        schema.source
    );
    let trouble =
        Trouble::new(Reason::NotModelled, fact).hint("kubectl apply --dry-run=server --validate=strict -f FILE");
    preview.trouble.get_or_insert(trouble);
    (preview.action, preview.basis) = (Action::CannotTell, Basis::Nothing);
    preview.effective.clear();
}
