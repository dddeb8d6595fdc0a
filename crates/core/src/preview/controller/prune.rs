//! Predicts whether the controller prunes (deletes) an object that was removed from Git.

use serde_json::Value;

use super::RootController;
use super::settings::{OwnerName, Pruning};
use crate::model::finding::{Finding, ids};
use crate::model::flux::{FLUX_GROUP, FluxObject};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP, PXC_KIND};
use crate::model::observed::BackupObject;
use crate::preview::ApplyMethod;
use crate::preview::argocd::settings::SYNC_OPTIONS;
use crate::preview::argocd::tracking::{INSTANCE_LABEL, TRACKING_ID, names_application};
use crate::preview::changed_roots::owners::deletes_its_objects;
use crate::preview::diff::normalize::{annotation, label};
use crate::preview::flux::has_policy;
use crate::preview::identity::is_same;

/// The outcome for an object that was removed from Git.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum PruneOutcome {
    Deleted,
    /// The object stays, for the given reason.
    Kept(String),
    /// The outcome is unknown, for example because the controller's settings were not read.
    Unsure(RequestError),
}

/// Checks the object for protection from pruning first, and then the controller's prune setting.
pub(crate) fn predict_pruning(
    id: &ObjectId,
    live: &Value,
    controller: &RootController,
) -> PruneOutcome {
    let protection = if controller.method.is_flux() {
        kept_by_flux(id, live, controller)
    } else {
        kept_by_argo(live, controller)
    };
    if let Some(why) = protection {
        return PruneOutcome::Kept(why);
    }

    let pruning = if controller.method.is_flux() {
        controller.flux.prune
    } else {
        controller.argo.prune
    };

    match pruning {
        Pruning::On => PruneOutcome::Deleted,
        Pruning::Off if controller.method.is_flux() => {
            PruneOutcome::Kept("`spec.prune` of the Kustomization is off".to_owned())
        }
        Pruning::Off => PruneOutcome::Kept(
            "automated pruning is off: it stays until somebody syncs with prune".to_owned(),
        ),
        Pruning::Unknown => PruneOutcome::Unsure(unknown_pruning_error(controller)),
    }
}

fn unknown_pruning_error(controller: &RootController) -> RequestError {
    let (reason, why) = match &controller.read_error {
        Some(error) => (error.reason, error.message.as_str()),
        None => (ErrorReason::NotRequested, "not known"),
    };

    RequestError::new(
        reason,
        format!("whether the controller prunes is not known: its object was not read ({why})"),
    )
    .hint("grant `get` on the controller's objects")
}

/// Returns why Flux keeps an object even if pruning is on.
fn kept_by_flux(id: &ObjectId, live: &Value, controller: &RootController) -> Option<String> {
    for name in ["prune", "reconcile"] {
        if has_policy(live, name, "disabled") {
            return Some(format!(
                "`{FLUX_GROUP}/{name}: disabled` is on the live object"
            ));
        }
    }

    if has_policy(live, "ssa", "Ignore") {
        let version_caveat = "kustomize-controller before 1.8.5 deletes it all the same";
        return Some(format!(
            "`{FLUX_GROUP}/ssa: Ignore` is on the live object; {version_caveat}"
        ));
    }

    if let Some(OwnerName { name, namespace }) = &controller.flux.identity {
        let name_label = label(live, &format!("{FLUX_GROUP}/name"));
        let namespace_label = label(live, &format!("{FLUX_GROUP}/namespace"));
        if name_label != Some(name.as_str()) || namespace_label != Some(namespace.as_str()) {
            return Some(format!(
                "the live object lacks the labels of `{namespace}/{name}`"
            ));
        }
    }

    // Without a usable inventory, assume that Flux applied the object.
    let inventory = controller.flux.inventory.objects()?;
    if inventory.iter().any(|other| is_same(other, id)) {
        return None;
    }
    Some("Flux did not apply it: it is not in Flux's inventory".into())
}

/// Returns why Argo CD keeps an object even if pruning is on.
fn kept_by_argo(live: &Value, controller: &RootController) -> Option<String> {
    let settings = &controller.argo;
    // Argo CD leaves an object with an owner reference to Kubernetes' garbage collector.
    if let Some(owner) = live.pointer("/metadata/ownerReferences/0") {
        let text = |name: &str| owner.get(name).and_then(Value::as_str).unwrap_or_default();
        return Some(format!(
            "`{} {}` owns it, and it goes only with that",
            text("kind"),
            text("name")
        ));
    }

    for (option, message) in [
        ("Prune=false", "`Prune=false` is set"),
        (
            "Prune=confirm",
            "`Prune=confirm` is set: kept until somebody confirms",
        ),
    ] {
        if settings.has_option_for(live, option) {
            let is_on_object =
                annotation(live, SYNC_OPTIONS).is_some_and(|options| options.contains(option));
            if is_on_object {
                return Some(message.to_owned());
            }
            return Some(format!(
                "{message} on the Application; Argo CD before 3.4 deletes it all the same"
            ));
        }
    }

    // If the Application is unknown, assume that it tracks the object.
    let name = settings.name()?;
    let by_annotation = annotation(live, TRACKING_ID)
        .is_some_and(|tracking_id| names_application(tracking_id, name));
    let key = settings
        .tracking
        .label_key
        .as_deref()
        .unwrap_or(INSTANCE_LABEL);
    let by_label = label(live, key) == Some(name);

    if by_annotation || by_label {
        return None;
    }
    Some(format!("the live object is not tracked by `{name}`"))
}

/// Returns why an object that is removed from Git stays in the cluster, judging only by `manifest`
/// and the owner's settings. `manifest` is the object's last version in Git.
pub(crate) fn kept_by_settings(
    manifest: &Value,
    controller: &RootController,
) -> Option<&'static str> {
    let owner = &controller.manifest;
    let is_owner_known = owner.get("spec").is_some();
    if is_owner_known && controller.target.is_leaving() {
        return survives_owner(manifest, owner)
            .then_some("the deletion of its owner leaves it there");
    }

    if !controller.method.is_flux() {
        return has_sync_option(manifest, "Prune=false").then_some("`Prune=false` is set");
    }
    if has_policy(manifest, "prune", "disabled") {
        return Some("it has the annotation that disables pruning");
    }
    (is_owner_known && !FluxObject(owner).prunes())
        .then_some("`spec.prune` of the Kustomization is off")
}

/// Returns whether an object stays in the cluster when its Kustomization or Application is deleted.
pub(crate) fn survives_owner(manifest: &Value, owner: &Value) -> bool {
    let is_protected = if owner["kind"] == "Kustomization" {
        has_policy(manifest, "prune", "disabled")
    } else {
        has_sync_option(manifest, "Delete=false")
    };
    is_protected || !deletes_its_objects(owner)
}

fn has_sync_option(manifest: &Value, option: &str) -> bool {
    annotation(manifest, SYNC_OPTIONS).is_some_and(|options| options.contains(option))
}

/// Returns a warning if deleting `object` can lose data. `method` is that of its controller.
pub(crate) fn data_loss_warning(
    id: &ObjectId,
    object: &Value,
    method: ApplyMethod,
) -> Option<Finding> {
    warn_about_data_loss(id, object, method, " is deleted: ")
}

/// Like [`data_loss_warning`], for an object that was not read from the cluster. `cause` says when it
/// would be deleted.
pub(crate) fn possible_data_loss_warning(
    id: &ObjectId,
    manifest: &Value,
    method: ApplyMethod,
    cause: &str,
) -> Option<Finding> {
    // Do not warn about a Secret. Secrets are read only on request, and a generated Secret is
    // replaced by a new one whenever its value changes.
    warn_about_data_loss(id, manifest, method, &format!(" {cause}, ")).filter(|_| !id.is_secret())
}

/// Says how to keep `object` in the cluster when it or its owner leaves Git.
pub(crate) fn keep_object_hint(method: ApplyMethod, object: &str) -> String {
    let annotation = if method.is_flux() {
        "kustomize.toolkit.fluxcd.io/prune: disabled"
    } else {
        "argocd.argoproj.io/sync-options: Prune=false,Delete=false"
    };
    format!("to keep it, first merge the annotation `{annotation}` on {object}")
}

fn warn_about_data_loss(
    id: &ObjectId,
    object: &Value,
    method: ApplyMethod,
    event: &str,
) -> Option<Finding> {
    let consequence = match (id.group.as_str(), id.kind.as_str()) {
        (PXC_GROUP, PXC_KIND) => {
            "the database cluster is deleted; its finalizers decide whether its volumes and \
             Secrets are deleted too"
        }
        (PXC_GROUP, BACKUP_KIND) => {
            BackupObject::from_value(object).data_finalizer(None)?;
            "its finalizer deletes the backup from the storage"
        }
        ("", "PersistentVolumeClaim") => {
            "its data is deleted unless the volume's reclaim policy keeps it"
        }
        ("", "Secret") => "everything that references it breaks, including restores",
        ("", "Namespace") => "everything in it is deleted",
        _ => return None,
    };

    let message = format!("`{id}`{event}{consequence}");
    Some(
        Finding::warn(ids::DELETES_DATA, message)
            .hint(keep_object_hint(method, "the object in Git")),
    )
}
