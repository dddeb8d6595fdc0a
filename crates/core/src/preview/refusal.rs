//! An apply that the API server refuses: nothing of the object changes, unless the controller deletes and recreates it. Comes
//! between the prediction and what is said of it. Must never show changes of an apply that is refused.

use serde_json::Value;

use super::case::{Case, Predicted};
use super::prune::loss;
use super::{Action, ApplyMethod, Basis, ObjectPreview, argocd, builtin, flux};
use crate::model::finding::Finding;

/// The finding of an apply that is refused for a null.
const NULL_ID: &str = "null-refused";
/// The finding of an apply that is refused for a field that the schema does not declare.
const UNDECLARED_ID: &str = "field-undeclared";
/// The finding of an apply whose dry run the API server refuses.
const DRY_RUN_ID: &str = "dry-run-refused";
/// The finding of an apply that changes a field which cannot change.
const IMMUTABLE_ID: &str = "immutable-field";
/// The findings of an apply that is refused.
const IDS: [&str; 4] = [IMMUTABLE_ID, NULL_ID, UNDECLARED_ID, DRY_RUN_ID];
/// The finding of an object that is deleted and recreated.
pub(super) const RECREATES_ID: &str = "recreates-object";

/// Why the API server refuses an apply.
pub(super) struct Refusal {
    /// The finding.
    id: &'static str,
    why: String,
}

impl Refusal {
    /// Returns the first reason there is: undeclared fields, those that cannot change, those that become null, then what the
    /// API server said to a dry run.
    pub(super) fn of(
        undeclared: &[String],
        immutable: &[String],
        nulls: &[String],
        dry_run: Option<String>,
    ) -> Option<Self> {
        let reasons = [
            (UNDECLARED_ID, undeclared, "is not declared in the schema of its kind"),
            (IMMUTABLE_ID, immutable, "cannot be changed"),
            (NULL_ID, nulls, "becomes null, which the API server rejects"),
        ];
        let found = reasons.into_iter().find(|(_, paths, _)| !paths.is_empty());
        let found = found.map(|(id, paths, what)| Self { id, why: format!("{} {what}", quoted(paths)) });
        found.or_else(|| dry_run.map(|why| Self { id: DRY_RUN_ID, why }))
    }
}

/// Returns whether the apply of an object is refused.
pub(super) fn is_refused(preview: &ObjectPreview) -> bool {
    preview.findings.iter().any(|finding| IDS.contains(&finding.id))
}

/// Returns what is left of a prediction that the API server may refuse, and why.
pub(super) fn settle(
    case: &Case<'_>,
    predicted: Predicted,
    refusal: Option<Refusal>,
    preview: &mut ObjectPreview,
) -> (Value, Option<String>) {
    let Some(Refusal { id, why }) = refusal else { return (predicted.value, predicted.left) };
    // A controller recreates what is invalid, not what a webhook or a rule of admission refuses.
    let is_invalid =
        ![DRY_RUN_ID, UNDECLARED_ID].contains(&id) || why.contains("immutable") || why.contains("is invalid");
    if is_forced(case) && is_invalid {
        let fact = format!("{why}: the object is deleted and recreated (force)");
        preview.findings.push(Finding::warn(RECREATES_ID, fact));
        preview.findings.extend(loss(case.id).filter(|_| !case.id.is_secret()));
        let mut value = case.sent.clone();
        builtin::defaulted(case.id, case.schema, &mut value);
        return (value, predicted.left);
    }
    if id == DRY_RUN_ID {
        preview.basis = Basis::ServerVerified;
    }
    let fact = format!("{why}: the apply fails, and nothing in this object changes");
    let finding = Finding::warn(id, fact);
    preview.findings.push(if id == NULL_ID { finding.hint("leave the empty field out of Git") } else { finding });
    (case.live.clone(), Some(format!("the API server rejects the apply: {why}")))
}

/// Says that an object is not made, where the API server refuses it.
pub(super) fn unmade(refusal: Option<Refusal>, preview: &mut ObjectPreview) {
    let Some(Refusal { id, why }) = refusal else { return };
    let fact = format!("{why}: the apply fails, and the object is not created");
    preview.findings.push(Finding::warn(id, fact));
    preview.effective.clear();
    preview.action = Action::Unchanged;
    if id == DRY_RUN_ID {
        preview.basis = Basis::ServerVerified;
    }
}

/// Returns paths as people write them.
pub(super) fn quoted(paths: &[String]) -> String {
    format!("`{}`", paths.join("`, `"))
}

/// Returns whether the controller deletes and recreates what the API server refuses.
fn is_forced(case: &Case<'_>) -> bool {
    match case.controller.method {
        ApplyMethod::Flux => {
            let by_mark = flux::says(case.sent, "force", "enabled") || flux::says(case.live, "force", "enabled");
            case.controller.flux.force || by_mark
        }
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => argocd::is_forced(case),
    }
}
