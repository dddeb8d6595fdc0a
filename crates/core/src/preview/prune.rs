//! What happens to an object that leaves Git: deleted, kept, or nobody can tell. Must never call an object safe because
//! a setting was not read.

use serde_json::Value;

use super::controller::RootController;
use super::flux::says;
use super::identity::is_same;
use super::sentences::{ALL_GOES, CLUSTER_GOES, DATA_GOES, DELETED, NOT_PRUNED, PRUNE_OFF, REFERENCES_BREAK};
use super::settings_argo::OPTIONS;
use super::settings_flux::GROUP;
use super::strip::{annotation, label};
use super::tracking::{INSTANCE, TRACKING_ID, is_of};
use crate::model::finding::Finding;
use crate::model::live::{Reason, Trouble};
use crate::model::object::{ObjectId, PXC_GROUP, PXC_KIND};

/// What happens to an object that leaves Git.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Leaving {
    Deleted,
    /// It stays, and why.
    Kept(String),
    /// Nobody can tell.
    Unsure(Trouble),
}

/// Returns what happens to a live object that leaves Git.
pub(super) fn leaving(id: &ObjectId, live: &Value, controller: &RootController) -> Leaving {
    let kept =
        if controller.method.is_flux() { kept_by_flux(id, live, controller) } else { kept_by_argo(live, controller) };
    let prune = if controller.method.is_flux() { controller.flux.prune } else { controller.argo.prune };
    match (kept, prune) {
        (Some(why), _) => Leaving::Kept(why),
        (None, Some(true)) => Leaving::Deleted,
        (None, Some(false)) if controller.method.is_flux() => Leaving::Kept(format!("`spec.prune`{PRUNE_OFF}")),
        (None, Some(false)) => Leaving::Kept(NOT_PRUNED.to_owned()),
        (None, None) => Leaving::Unsure(unknown(controller)),
    }
}

/// Returns why nobody knows whether the controller prunes.
fn unknown(controller: &RootController) -> Trouble {
    let why = controller.trouble.as_ref().map_or("not known", |trouble| trouble.fact.as_str());
    let reason = controller.trouble.as_ref().map_or(Reason::NotAsked, |trouble| trouble.reason);
    Trouble::new(reason, format!("whether the controller prunes is not known: its object was not read ({why})"))
        .hint("grant `get` on the controller's objects")
}

/// Returns why Flux does not delete an object.
fn kept_by_flux(id: &ObjectId, live: &Value, controller: &RootController) -> Option<String> {
    for name in ["prune", "reconcile"] {
        if says(live, name, "disabled") {
            return Some(format!("`{GROUP}/{name}: disabled` is on the live object"));
        }
    }
    if says(live, "ssa", "Ignore") {
        let old = "kustomize-controller before 1.8.5 deletes it all the same";
        return Some(format!("`{GROUP}/ssa: Ignore` is on the live object; {old}"));
    }
    if let Some((name, namespace)) = &controller.flux.named {
        let own = label(live, &format!("{GROUP}/name"));
        let place = label(live, &format!("{GROUP}/namespace"));
        if own != Some(name.as_str()) || place != Some(namespace.as_str()) {
            return Some(format!("the live object lacks the labels of `{namespace}/{name}`"));
        }
    }
    let inventory = controller.flux.inventory.as_ref()?;
    (!inventory.iter().any(|other| is_same(other, id)))
        .then(|| "Flux did not apply it: it is not in Flux's inventory".into())
}

/// Returns why Argo CD does not delete an object.
fn kept_by_argo(live: &Value, controller: &RootController) -> Option<String> {
    let settings = &controller.argo;
    if let Some(owner) = live.pointer("/metadata/ownerReferences/0") {
        let text = |name: &str| owner.get(name).and_then(Value::as_str).unwrap_or_default();
        return Some(format!("`{} {}` owns it, and it goes only with that", text("kind"), text("name")));
    }
    for (option, effect) in [("Prune=false", ""), ("Prune=confirm", ": kept until somebody confirms")] {
        if settings.has(live, option) {
            let is_own = annotation(live, OPTIONS).is_some_and(|own| own.contains(option));
            let old = if is_own { "" } else { " on the Application; Argo CD before 3.4 deletes it all the same" };
            return Some(format!("`{option}` is set{effect}{old}"));
        }
    }
    let (name, _) = settings.named.as_ref()?;
    let by_annotation = annotation(live, TRACKING_ID).is_some_and(|said| is_of(said, name));
    let key = settings.tracking.by_label.as_deref().unwrap_or(INSTANCE);
    let by_label = label(live, key) == Some(name.as_str());
    (!by_annotation && !by_label).then(|| format!("the live object is not tracked by `{name}`"))
}

/// Returns what the approver has to know of an object that is deleted.
pub(super) fn loss(id: &ObjectId) -> Option<Finding> {
    let what = match (id.group.as_str(), id.kind.as_str()) {
        (PXC_GROUP, PXC_KIND) => CLUSTER_GOES,
        ("", "PersistentVolumeClaim") => DATA_GOES,
        ("", "Secret") => REFERENCES_BREAK,
        ("", "Namespace") => ALL_GOES,
        _ => return None,
    };
    Some(Finding::warn("deletes-data", format!("`{id}`{DELETED}{what}")))
}
