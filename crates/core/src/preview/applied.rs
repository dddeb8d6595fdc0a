//! An object that is live and in Git: what the apply makes of it, held against the API server's own answer and against what was
//! intended. Comes where `create` does for an object that is not there. Must never show a change that the apply does not make.

use serde_json::Value;

use super::argocd::method_of;
use super::case::{Case, Predicted, predict};
use super::context::Context;
use super::crosscheck::Evidence;
use super::difference::stored;
use super::field::{FieldPath, within};
use super::identity::is_built_in;
use super::refusal::Refusal;
use super::schema::Schema;
use super::sentences::{MAY_BE_FILLED, MAY_BE_LATE, TAKEN_OVER};
use super::strip::comparable;
use super::{Action, ApplyMethod, Basis, Change, ObjectPreview, dry_run, immutable, refusal, undeclared};
use crate::model::finding::Finding;
use crate::model::live::{Reason, Trouble};

/// Previews an object that the controller applies.
pub(super) fn applied(case: &Case<'_>, context: &Context<'_>, preview: &mut ObjectPreview) {
    let mut predicted = predict(case);
    preview.basis = Basis::Predicted;
    dry_run::hold_against(case, context.live, &mut predicted, preview);
    preview.unsure.append(&mut predicted.unsure);
    preview.findings.append(&mut predicted.findings);
    if case.before.is_none() {
        preview.findings.push(Finding::warn("adopts-object", format!("`{}`{TAKEN_OVER}", case.id)));
    }
    settle(case, predicted, context, preview);
    preview.unsure.dedup();
}

/// Says what differs afterwards, and holds it against what was intended.
fn settle(case: &Case<'_>, predicted: Predicted, context: &Context<'_>, preview: &mut ObjectPreview) {
    let immutable = immutable::refused(case.id, case.live, &predicted.value, case.schema);
    // Where not all of what Git says is applied, the schema and the dry run are about something else.
    let (undeclared, dry_run) = if predicted.left.is_none() {
        let undeclared = undeclared::refused(case.id, (case.sent, Some(case.live)), case.schema, context, preview);
        let is_about = dry_run::is_about(case, &predicted);
        (undeclared, is_about.then(|| dry_run::refusal(case.id, preview, context)).flatten())
    } else {
        (Vec::new(), None)
    };
    let refusal = Refusal::of(&undeclared, &immutable, &predicted.nulls, dry_run);
    let bare = predicted.dry_run.clone();
    let (value, left) = refusal::settle(case, predicted, refusal, preview);
    let value = comparable(&value);
    preview.effective = stored(case.id, &comparable(case.live), &value, &case.schema.root);
    if is_built_in(case.id) {
        doubt_defaults(case.schema, bare.as_ref(), preview);
    }
    if method_of(case.sent, case.controller.method) == ApplyMethod::ArgoCdSsa {
        // The server fills in what Git gave up, and Argo CD compares with that.
        let is_filled = |change: &Change| {
            let path = FieldPath::parse(&change.pointer);
            let is_given_up = path.get(case.sent).is_none() && case.before.is_some_and(|git| path.get(git).is_some());
            is_given_up && change.before.is_some() && change.after.is_some()
        };
        doubt(preview, is_filled, Trouble::new(Reason::NotModelled, MAY_BE_LATE));
    }
    preview.effective.retain(|change| !preview.unsure.iter().any(|unsure| unsure.pointer == change.pointer));
    preview.action = match preview.effective.is_empty() {
        false => Action::Change,
        true if preview.trouble.is_some() && preview.basis == Basis::Nothing => Action::CannotTell,
        true => Action::Unchanged,
    };
    let mask = &context.shared.mask;
    let left = left.as_deref();
    let findings = Evidence { case, preview, predicted: value, left, mask, marks: case.controller.marks() }.findings();
    preview.findings.extend(findings);
    let is_silent = preview.effective.is_empty() && !preview.intended.is_empty() && !refusal::is_refused(preview);
    if let (Some(left), true) = (left, is_silent) {
        preview.findings.push(Finding::note("left-alone", left));
    }
}

/// Fields of built-in kinds that go may get a default that no schema of Kubernetes names: nobody can tell, unless the
/// API server's own answer, which `bare` stands for, has them gone too. In an object that is recreated every field
/// that Git leaves open may.
fn doubt_defaults(schema: &Schema, bare: Option<&Value>, preview: &mut ObjectPreview) {
    let is_new = preview.findings.iter().any(|finding| finding.id == refusal::RECREATES_ID);
    let is_verified = preview.basis == Basis::ServerVerified;
    let is_answered = |path: &FieldPath| is_verified && bare.is_some_and(|bare| path.get(bare).is_none());
    let is_doubtful = |change: &Change| {
        let path = FieldPath::parse(&change.pointer);
        if is_answered(&path) {
            return false;
        }
        let Some((last, way)) = path.steps().split_last() else { return false };
        let parent = schema.root.at(way);
        let is_scalar = change.before.as_ref().is_some_and(|value| !value.is_object() && !value.is_array());
        change.after.is_none() && (is_scalar || is_new) && within(&change.pointer, "/spec") && parent.names(last)
    };
    doubt(preview, is_doubtful, Trouble::new(Reason::NotModelled, MAY_BE_FILLED).hint("--dry-run server"));
}

/// Takes changes that may not come about out of what happens.
fn doubt(preview: &mut ObjectPreview, is_doubtful: impl Fn(&Change) -> bool, why: Trouble) {
    let (doubtful, known): (Vec<Change>, Vec<Change>) = preview.effective.drain(..).partition(is_doubtful);
    preview.effective = known;
    preview.unsure.extend(doubtful.iter().cloned().map(|change| change.unsure(&why.fact)));
    if preview.effective.is_empty() && !doubtful.is_empty() {
        preview.trouble.get_or_insert(why);
        preview.basis = Basis::Nothing;
    }
}
