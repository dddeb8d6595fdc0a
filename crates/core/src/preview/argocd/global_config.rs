//! Fallbacks for when `argocd-cm`, the global configuration of Argo CD, was not read.
//!
//! That ConfigMap sets the resource tracking method and the differences that all Applications
//! ignore. An unread ConfigMap is not the same as an empty one, so the preview reports its
//! assumptions.

use serde_json::Value;

use super::settings::ArgoSettings;
use super::tracking::Tracking;
use crate::model::finding::{Finding, ids};
use crate::model::live::RequestError;
use crate::model::object::ObjectId;

/// Returns the ID of `argocd-cm`. The namespace defaults to `argocd`.
pub(crate) fn config_map_id(namespace: Option<&str>) -> ObjectId {
    ObjectId::namespaced(
        "",
        "v1",
        "ConfigMap",
        namespace.unwrap_or("argocd"),
        "argocd-cm",
    )
}

/// Infers the tracking method from live objects, and returns findings about the settings that
/// remain unknown. `error` is why `argocd-cm` was not read.
pub(crate) fn infer_global_settings<'a>(
    argo: &mut ArgoSettings,
    error: &RequestError,
    mut live: impl Iterator<Item = &'a Value>,
) -> Vec<Finding> {
    let Some(application) = &argo.identity else {
        return Vec::new();
    };
    let tracking = live.find_map(|value| Tracking::infer(value, &application.name));
    let mut findings = vec![unknown_ignore_rules_finding(argo, error)];
    match tracking {
        Some(tracking) => argo.tracking = tracking,
        None => findings.push(assumed_tracking_finding(error)),
    }
    findings
}

fn unknown_ignore_rules_finding(argo: &ArgoSettings, error: &RequestError) -> Finding {
    let consequence = if argo.keeps_ignored_fields_on_sync() {
        "the sync leaves those fields alone"
    } else {
        "the sync resets those fields all the same"
    };
    let message = format!(
        "`argocd-cm` was not read ({}), so the differences that it ignores for all Applications are not known; {consequence}",
        error.message
    );
    // The unknown rules can only change the outcome if the sync keeps ignored fields.
    let finding = if error.reason.is_failure() && argo.keeps_ignored_fields_on_sync() {
        Finding::warn
    } else {
        Finding::note
    };

    finding(ids::IGNORED_NOT_READ, message).optional_hint(error.hint.as_ref())
}

fn assumed_tracking_finding(error: &RequestError) -> Finding {
    let message = format!(
        "`argocd-cm` was not read ({}), and no live object shows how Argo CD tracks its objects: assuming annotations, the default since Argo CD 3.0",
        error.message
    );
    Finding::note(ids::TRACKING_ASSUMED, message).hint("grant `get` on the ConfigMap `argocd-cm`")
}
