//! An object that is not there yet: what the API server makes of it, and what may stop that.
//! Must never call something created whose namespace or kind nobody makes.

use super::context::Context;
use super::desired::sent;
use super::difference::{bare, differences};
use super::identity::Pair;
use super::refusal::Refusal;
use super::schema::Schema;
use super::sentences::RECREATED;
use super::strip::comparable;
use super::{Action, Basis, ObjectPreview, argocd, dry_run, flux, refusal, undeclared};
use crate::model::finding::Finding;
use crate::model::live::Absence;
use crate::model::object::ObjectId;
use crate::model::shell::kubectl;

/// Previews an object that is not live.
pub(super) fn absent(pair: Pair<'_>, absence: Absence, with: (&Schema, &Context<'_>), preview: &mut ObjectPreview) {
    let (schema, context) = with;
    preview.basis = Basis::Predicted;
    let Some(after) = pair.after else {
        preview.action = Action::Unchanged;
        return;
    };
    let left = if context.controller.method.is_flux() {
        flux::is_excluded(after).then(|| "an annotation tells Flux not to apply it".to_owned())
    } else {
        argocd::hook(after).map(argocd::left)
    };
    if let Some(why) = left {
        preview.action = Action::Unchanged;
        preview.findings.push(Finding::note("left-alone", why));
        return;
    }
    let new = sent(after, pair.id, context.controller, None);
    let mut value = new.value;
    schema.defaulted(&mut value);
    preview.action = Action::Create;
    preview.unsure = new.unsure;
    dry_run::hold_new(pair.id, &mut value, (schema, context.live), preview);
    preview.effective = differences(&bare(&value), &comparable(&value), &schema.root);
    if pair.before.is_some() {
        preview.findings.push(Finding::warn("gone-from-cluster", RECREATED));
    }
    preview.findings.extend(unverified(pair.id, absence, context));
    let undeclared = undeclared::refused(pair.id, (after, None), schema, context, preview);
    let dry_run = dry_run::refusal(pair.id, preview, context);
    refusal::unmade(Refusal::of(&undeclared, &[], &[], dry_run), preview);
}

/// Returns what could still stop the creation.
fn unverified(id: &ObjectId, absence: Absence, context: &Context<'_>) -> Option<Finding> {
    let namespace = id.namespace.as_deref().unwrap_or_default();
    let (what, is_made) = match absence {
        Absence::Object => return None,
        Absence::Namespace => (format!("namespace `{namespace}`"), context.makes_namespace(id)),
        Absence::Kind => (format!("kind `{}` of `{}`", id.kind, id.group), context.makes_kind(id)),
    };
    if is_made {
        return Some(Finding::note("made-in-order", format!("{what} is created first, by the same root")));
    }
    let fact = format!("unverified: {what} does not exist, and this root does not create it");
    if absence == Absence::Kind {
        return Some(Finding::warn("kind-missing", fact));
    }
    let hint = kubectl("create", ("namespace", namespace, None));
    Some(hint.into_iter().fold(Finding::warn("namespace-missing", fact), Finding::hint))
}
