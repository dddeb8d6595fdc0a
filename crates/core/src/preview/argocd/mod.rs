//! Predicts how an Argo CD sync changes an object, whether the sync is automated or manual.
//!
//! Argo CD uses client-side apply by default. Sync options select a forced server-side apply or a
//! replacement instead. Hooks are skipped, and so are ignored fields if
//! `RespectIgnoreDifferences=true` is set.

pub(super) mod global_config;
pub(super) mod project;
pub(super) mod settings;
pub(super) mod tracking;

use serde_json::Value;

use self::settings::SYNC_OPTIONS;
use crate::model::finding::{Finding, ids};
use crate::preview::ApplyMethod;
use crate::preview::api_server::client_side_apply::three_way_merge;
use crate::preview::api_server::managed_fields::{Endpoint, FieldManager, field_managers};
use crate::preview::api_server::server_side_apply::FieldOwnership;
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize::{LAST_APPLIED, annotation, last_applied};
use crate::preview::identity::is_built_in;
use crate::preview::object::ignored_fields::{FilteredManifest, apply_ignore_rules};
use crate::preview::object::prediction::{
    ApplyInput, Prediction, predict_without_managers, simulate_server_side_apply,
};

const MANAGER: &str = ApplyMethod::ArgoCd.field_manager();
/// The manager of a client-side apply by kubectl.
const KUBECTL: &str = "kubectl-client-side-apply";

/// Returns the type of an Argo CD or Helm hook, or `None` for an ordinary object.
pub(crate) fn hook_type(value: &Value) -> Option<&str> {
    // Argo CD applies the objects of Helm 2's `crd-install` hook like ordinary ones.
    let helm_hook = || annotation(value, "helm.sh/hook").filter(|hook| *hook != "crd-install");
    annotation(value, "argocd.argoproj.io/hook").or_else(helm_hook)
}

/// Explains why the preview shows no change for a hook.
pub(crate) fn hook_skip_reason(hook: &str) -> String {
    format!("a hook (`{hook}`): Argo CD does not compare it with Git")
}

/// Returns whether the object's annotation sets a sync option, in Git or in the cluster.
fn has_object_option(input: &ApplyInput<'_>, option: &str) -> bool {
    let options = |object| annotation(object, SYNC_OPTIONS).unwrap_or_default();
    [input.sent, input.live].into_iter().any(|object| {
        options(object)
            .split(',')
            .any(|value| value.trim() == option)
    })
}

/// Returns whether the sync replaces an object instead of applying it.
fn is_replaced(input: &ApplyInput<'_>) -> bool {
    input.controller.argo.has_option("Replace=true") || has_object_option(input, "Replace=true")
}

/// Returns whether the sync deletes and recreates an object that it cannot update.
///
/// That takes `Force=true` in the object's annotation; on the Application, it has no effect. A
/// server-side apply ignores it, and so does the replacement of a kind whose deletion cascades.
pub(crate) fn is_forced(input: &ApplyInput<'_>) -> bool {
    let supports_force = if is_replaced(input) {
        !["CustomResourceDefinition", "Namespace"].contains(&input.id.kind.as_str())
    } else {
        !apply_method_for(input.sent, input.controller.method).is_server_side()
    };
    supports_force && has_object_option(input, "Force=true")
}

/// Returns the apply method for one object. Its sync options override the `method` of the
/// Application.
pub(crate) fn apply_method_for(sent: &Value, method: ApplyMethod) -> ApplyMethod {
    let options = annotation(sent, SYNC_OPTIONS).unwrap_or_default();
    let server_side_option = options
        .split(',')
        .map(str::trim)
        .find_map(|option| option.strip_prefix("ServerSideApply="));
    match (method, server_side_option) {
        (ApplyMethod::Flux, _) => ApplyMethod::Flux,
        (_, Some("true")) => ApplyMethod::ArgoCdSsa,
        (_, Some("false")) => ApplyMethod::ArgoCd,
        (method, _) => method,
    }
}

/// Predicts the object after the sync.
pub(crate) fn predict(input: &ApplyInput<'_>) -> Prediction {
    if let Some(hook) = hook_type(input.sent) {
        return Prediction::skipped(input.live, hook_skip_reason(hook));
    }

    let FilteredManifest {
        sent,
        skip_reason,
        findings,
    } = apply_ignore_rules(input);
    let mut prediction = if is_replaced(input) {
        predict_replacement(input, &sent)
    } else if apply_method_for(input.sent, input.controller.method).is_server_side() {
        predict_server_side(input, &sent)
    } else {
        predict_client_side(input, &sent)
    };

    prediction.skip_reason = skip_reason.or(prediction.skip_reason);
    prediction.findings.extend(findings);
    prediction
}

/// Returns whether `manager` is Argo CD's own server-side apply. leeward's dry run is always a
/// server-side apply as this manager. So the dry run owns only this manager's fields, whichever
/// method Argo CD uses to sync.
fn is_own_apply(manager: &FieldManager) -> bool {
    manager.is_apply && manager.name == MANAGER
}

fn predict_client_side(input: &ApplyInput<'_>, sent: &Value) -> Prediction {
    let value = client_apply(input, sent);
    let managers = field_managers(input.live).unwrap_or_default();
    let dry_run_ownership = FieldOwnership::from_managers(&managers, is_own_apply);
    let mut prediction = Prediction::with_defaults(
        input,
        value,
        simulate_server_side_apply(input, sent, &dry_run_ownership),
    );

    if last_applied(input.live).is_none() {
        let why = format!(
            "the live object has no `{LAST_APPLIED}`: a client-side apply removes no field"
        );
        prediction.skip_reason = Some(why);
    }

    prediction
}

fn predict_server_side(input: &ApplyInput<'_>, sent: &Value) -> Prediction {
    let Some(managers) = field_managers(input.live) else {
        return predict_without_managers(input, sent);
    };

    let dry_run_ownership = FieldOwnership::from_managers(&managers, is_own_apply);
    let migrates_kubectl = !input
        .controller
        .argo
        .has_option("ClientSideApplyMigration=false");
    let is_controller =
        |manager: &FieldManager| is_own_apply(manager) || is_migrated(manager, migrates_kubectl);
    let value = simulate_server_side_apply(
        input,
        sent,
        &FieldOwnership::from_managers(&managers, is_controller),
    );

    Prediction::with_defaults(
        input,
        value,
        simulate_server_side_apply(input, sent, &dry_run_ownership),
    )
}

/// Returns whether a server-side apply takes over the fields of `manager`.
///
/// It takes over from the manager of the last client-side apply, and from kubectl unless migration
/// is off.
fn is_migrated(manager: &FieldManager, migrates_kubectl: bool) -> bool {
    let last_applied_path = ["metadata", "annotations", LAST_APPLIED].map(str::to_owned);
    let is_client_side_manager = manager.fields.contains(&last_applied_path)
        || (migrates_kubectl && manager.name == KUBECTL);
    !manager.is_apply && manager.endpoint == Endpoint::MainResource && is_client_side_manager
}

fn client_apply(input: &ApplyInput<'_>, sent: &Value) -> Value {
    let last = last_applied(input.live).unwrap_or(Value::Null);
    // Only built-in kinds support strategic merge patch, which needs the schema.
    let schema = if is_built_in(input.id) {
        Some(&input.schema.root)
    } else {
        None
    };
    three_way_merge(&last, sent, input.live, schema)
}

/// Predicts `Replace=true`: only the manifest and the fields that the server generates remain.
fn predict_replacement(input: &ApplyInput<'_>, sent: &Value) -> Prediction {
    let mut value = sent.clone();
    for pointer in [
        "/status",
        "/metadata/uid",
        "/metadata/resourceVersion",
        "/metadata/creationTimestamp",
    ] {
        let path = FieldPath::parse(pointer);
        if let Some(generated) = path.get(input.live) {
            path.set(&mut value, generated.clone());
        }
    }

    // The dry run is an apply, so it cannot confirm a replacement.
    let mut prediction = Prediction {
        dry_run: None,
        ..Prediction::with_defaults(input, value.clone(), value)
    };
    let message = "`Replace=true`: the whole object is replaced, and changes by others are lost";
    prediction
        .findings
        .push(Finding::warn(ids::REPLACES_OBJECT, message));

    if is_forced(input) {
        let message = "`Force=true` with `Replace=true`: the object is deleted and recreated";
        prediction
            .findings
            .push(Finding::warn(ids::RECREATES_OBJECT, message));
    }

    prediction
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::preview::controller::find_controller;
    use crate::preview::fixtures::{
        application, applied, changed_root, cluster, default_options, live_state, owner, preview,
        run_preview,
    };
    use crate::preview::{ApplyMethod, ObjectAction};

    #[test]
    fn reports_an_ignored_field_without_a_last_applied_annotation() {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let mut owner = application(&["RespectIgnoreDifferences=true"]);
        owner["spec"]["ignoreDifferences"] =
            json!([{"group": "*", "kind": "*", "jsonPointers": ["/spec/pxc/size"]}]);
        let mut object = applied(&before, ApplyMethod::ArgoCd);
        object["metadata"]["annotations"]
            .as_object_mut()
            .unwrap()
            .remove(super::LAST_APPLIED);
        let live = live_state(&[object], owner.clone());
        let root_change = changed_root(&[&before], &[&after]);
        let preview = preview(
            &root_change,
            &find_controller(&[owner], &live, &root_change, None),
            &live,
            &default_options(),
        );

        let messages: Vec<String> = preview.objects[0]
            .findings
            .iter()
            .map(|finding| finding.message.clone())
            .collect();
        let why = "`spec.ignoreDifferences[0]` leaves `spec.pxc.size` alone";

        assert!(
            messages.iter().any(|message| message.contains(why)),
            "{messages:?}"
        );
    }

    #[test]
    fn reset_to_a_default_is_unsure_under_server_side_apply_without_another_change() {
        let deployment = |replicas: &Value, paused: bool| {
            let labels = json!({"app": "front"});
            let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "b:1"}]}});
            let spec = json!({"replicas": replicas, "paused": paused, "selector": {"matchLabels": labels}, "template": pod});
            let mut deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "front", "namespace": "pxc"}, "spec": spec});
            deployment["spec"]
                .as_object_mut()
                .unwrap()
                .retain(|_, value| !value.is_null());
            deployment
        };

        // Git drops `replicas`, which resets it to its default. `paused` is the optional other
        // change.
        let action = |method: ApplyMethod, has_other_change: bool| {
            let before = deployment(&json!(2), false);
            let after = deployment(&Value::Null, has_other_change);
            let live = live_state(&[applied(&before, method)], owner(method));

            run_preview(
                &changed_root(&[&before], &[&after]),
                &live,
                method,
                &default_options(),
            )
            .objects[0]
                .action
        };

        assert_eq!(
            action(ApplyMethod::ArgoCdSsa, false),
            ObjectAction::CannotTell
        );
        assert_eq!(action(ApplyMethod::ArgoCdSsa, true), ObjectAction::Change);
        assert_eq!(action(ApplyMethod::ArgoCd, false), ObjectAction::Change);
    }

    #[test]
    fn force_recreates_only_what_a_client_side_apply_or_a_replacement_cannot_change() {
        let claim = |class: &str| {
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "buffer", "namespace": "pxc"},
                "spec": {"storageClassName": class}})
        };
        let is_recreated = |application_options: &[&str], object_options: &str| {
            let before = claim("fast");
            let owner = application(application_options);
            let mut after = claim("slow");
            after["metadata"]["annotations"] = json!({super::SYNC_OPTIONS: object_options});
            let live = live_state(&[applied(&before, ApplyMethod::ArgoCd)], owner.clone());
            let root_change = changed_root(&[&before], &[&after]);
            let preview = preview(
                &root_change,
                &find_controller(&[owner], &live, &root_change, None),
                &live,
                &default_options(),
            );

            let ids: Vec<&str> = preview.objects[0]
                .findings
                .iter()
                .map(|finding| finding.id)
                .collect();
            // The object is either recreated or refused, never both.
            assert_ne!(
                ids.contains(&"recreates-object"),
                ids.contains(&"immutable-field"),
                "{ids:?}"
            );

            ids.contains(&"recreates-object")
        };

        assert!(is_recreated(&[], "Force=true"));
        assert!(is_recreated(
            &["ServerSideApply=true"],
            "Force=true, ServerSideApply=false"
        ));
        assert!(is_recreated(
            &["ServerSideApply=true"],
            "Force=true, Replace=true"
        ));
        assert!(!is_recreated(&["ServerSideApply=true"], "Force=true"));
        assert!(!is_recreated(&["Force=true"], "Prune=false"));
    }
}
