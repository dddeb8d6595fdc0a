//! What a prediction starts from and what it gives, whichever controller applies: one object that is live and in Git, and what
//! the API server holds afterwards. Used by `argocd` and `flux`. Must never claim a field that nobody can tell who owns.

use serde_json::Value;

use super::apply::{Ownership, apply};
use super::controller::RootController;
use super::difference::differences;
use super::identity::is_built_in;
use super::managers::FieldSet;
use super::schema::Schema;
use super::strip::comparable;
use super::{Change, Unsure, argocd, builtin, flux, nulls};
use crate::model::finding::Finding;
use crate::model::object::ObjectId;

/// One object that is live and in Git.
#[derive(Debug, Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) id: &'a ObjectId,
    /// What the controller sent for the base.
    pub(super) before: Option<&'a Value>,
    /// What it sends for the head.
    pub(super) sent: &'a Value,
    /// What the API server holds.
    pub(super) live: &'a Value,
    /// What is known of the kind.
    pub(super) schema: &'a Schema,
    /// Who applies it.
    pub(super) controller: &'a RootController,
}

/// What the API server holds afterwards.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Predicted {
    /// The object.
    pub(super) value: Value,
    /// What a server-side dry run with the controller's manager answers, which knows no takeover; `None` where it would
    /// be about something else.
    pub(super) dry_run: Option<Value>,
    /// What is not known.
    pub(super) unsure: Vec<Unsure>,
    /// Fields that become null, which the API server refuses.
    pub(super) nulls: Vec<String>,
    /// Why the controller leaves the object, or fields of it, alone.
    pub(super) left: Option<String>,
    /// What the approver has to know.
    pub(super) findings: Vec<Finding>,
}

impl Predicted {
    /// Returns that the object stays as it is.
    pub(super) fn left(live: &Value, why: impl Into<String>) -> Self {
        Self { value: live.clone(), left: Some(why.into()), ..Self::default() }
    }

    /// Returns what an apply gives, defaults filled in.
    pub(super) fn of(case: &Case<'_>, value: Value, dry_run: Value) -> Self {
        let nulls = if is_built_in(case.id) { Vec::new() } else { nulls::refused(&value, &case.schema.root) };
        let filled = |mut value: Value| {
            builtin::defaulted(case.id, case.schema, &mut value);
            value
        };
        Self { value: filled(value), dry_run: Some(filled(dry_run)), nulls, ..Self::default() }
    }
}

/// Returns what the API server holds after the controller applied.
pub(super) fn predict(case: &Case<'_>) -> Predicted {
    if case.controller.method.is_flux() { flux::predict(case) } else { argocd::predict(case) }
}

/// Returns what can be said if the reading names no managers: what the base sent is the controller's own.
pub(super) fn without_managers(case: &Case<'_>, sent: &Value) -> Predicted {
    let own = case.before.map(|before| FieldSet::of(before, &case.schema.root)).unwrap_or_default();
    let value = server_side(case, sent, &Ownership { own, others: FieldSet::default() });
    Predicted { unsure: unexplained(case), ..Predicted::of(case, value.clone(), value) }
}

/// Returns what a server-side apply gives.
pub(super) fn server_side(case: &Case<'_>, sent: &Value, ownership: &Ownership) -> Value {
    apply(case.live, sent, ownership, &case.schema.root)
}

/// Returns the fields of a live object that neither the base nor the head nor the schema's defaults explain: without
/// managers nobody can tell whether an apply keeps them.
fn unexplained(case: &Case<'_>) -> Vec<Unsure> {
    let live = comparable(case.live);
    let missing = |known: &Value| {
        let mut known = known.clone();
        case.schema.defaulted(&mut known);
        let changes = differences(&comparable(&known), &live, &case.schema.root);
        changes.into_iter().filter(|change| change.before.is_none()).collect::<Vec<_>>()
    };
    let in_base = case.before.map(missing);
    let is_new =
        |change: &Change| in_base.as_ref().is_none_or(|known| known.iter().any(|one| one.pointer == change.pointer));
    let why = "the live object was read without `metadata.managedFields`, so the owner of this field is not known";
    missing(case.sent).into_iter().filter(is_new).map(|change| change.unsure(why)).collect()
}
