//! Argo CD: a client-side apply from what was applied last, or a forced server-side apply as `argocd-controller`.
//! One of the controllers that `predict` knows; models the sync of the commit, whoever starts it. Must know what a sync
//! leaves alone: hooks, ignored differences that are respected.

use serde_json::Value;

use super::ApplyMethod;
use super::apply::Ownership;
use super::case::{Case, Predicted, server_side, without_managers};
use super::field::FieldPath;
use super::identity::is_built_in;
use super::ignored::without_ignored;
use super::managers::{Manager, managers};
use super::merge::three_way;
use super::settings_argo::OPTIONS;
use super::strip::{LAST_APPLIED, annotation, last_applied};
use crate::model::finding::Finding;

const MANAGER: &str = ApplyMethod::ArgoCd.field_manager();
/// The manager of a client-side apply by kubectl.
const KUBECTL: &str = "kubectl-client-side-apply";

/// Returns what kind of hook an object is, of Argo CD or of a rendered chart; `None` if it is none.
pub(super) fn hook(value: &Value) -> Option<&str> {
    let of_chart = || annotation(value, "helm.sh/hook").filter(|hook| *hook != "crd-install");
    annotation(value, "argocd.argoproj.io/hook").or_else(of_chart)
}

/// Says that a hook is not compared with Git.
pub(super) fn left(hook: &str) -> String {
    format!("a hook (`{hook}`): Argo CD does not compare it with Git")
}

/// Returns whether an object asks for something itself, in Git or live.
fn asks(case: &Case<'_>, option: &str) -> bool {
    let own = |object| annotation(object, OPTIONS).unwrap_or_default();
    [case.sent, case.live].into_iter().any(|object| own(object).split(',').any(|said| said.trim() == option))
}

/// Returns whether the sync replaces an object instead of applying it.
fn is_replaced(case: &Case<'_>) -> bool {
    case.controller.argo.has(&Value::Null, "Replace=true") || asks(case, "Replace=true")
}

/// Returns whether the sync deletes and creates an object again if it cannot change it. A server-side apply never does, nor
/// does the replacement of a kind whose deletion would take more with it. `Force` on the Application has no effect.
pub(super) fn is_forced(case: &Case<'_>) -> bool {
    let can_be = if is_replaced(case) {
        !["CustomResourceDefinition", "Namespace"].contains(&case.id.kind.as_str())
    } else {
        method_of(case.sent, case.controller.method) == ApplyMethod::ArgoCd
    };
    can_be && asks(case, "Force=true")
}

/// Returns how one object is applied: its own option wins.
pub(super) fn method_of(sent: &Value, method: ApplyMethod) -> ApplyMethod {
    let own = annotation(sent, OPTIONS).unwrap_or_default();
    let said = own.split(',').map(str::trim).find_map(|option| option.strip_prefix("ServerSideApply="));
    match (method, said) {
        (ApplyMethod::Flux, _) => ApplyMethod::Flux,
        (_, Some("true")) => ApplyMethod::ArgoCdSsa,
        (_, Some("false")) => ApplyMethod::ArgoCd,
        (method, _) => method,
    }
}

/// Returns what the API server holds after the sync.
pub(super) fn predict(case: &Case<'_>) -> Predicted {
    if let Some(hook) = hook(case.sent) {
        return Predicted::left(case.live, left(hook));
    }
    let (sent, left, findings) = without_ignored(case);
    let mut predicted = if is_replaced(case) {
        replaced(case, &sent)
    } else if method_of(case.sent, case.controller.method) == ApplyMethod::ArgoCdSsa {
        on_server(case, &sent)
    } else {
        on_client(case, &sent)
    };
    predicted.left = left.or(predicted.left);
    predicted.findings.extend(findings);
    predicted
}

/// Returns what a client-side apply gives.
fn on_client(case: &Case<'_>, sent: &Value) -> Predicted {
    let value = client_apply(case, sent);
    let managers = managers(case.live).unwrap_or_default();
    let bare = Ownership::of(&managers, |one| one.applied && one.name == MANAGER);
    let mut predicted = Predicted::of(case, value, server_side(case, sent, &bare));
    if last_applied(case.live).is_none() {
        let why = format!("the live object has no `{LAST_APPLIED}`: a client-side apply removes no field");
        predicted.left = Some(why);
    }
    predicted
}

/// Returns what a server-side apply gives.
fn on_server(case: &Case<'_>, sent: &Value) -> Predicted {
    let Some(managers) = managers(case.live) else {
        return without_managers(case, sent);
    };
    let bare = Ownership::of(&managers, |one| one.applied && one.name == MANAGER);
    let is_off = case.controller.argo.has(&Value::Null, "ClientSideApplyMigration=false");
    let is_own = |one: &Manager| (one.applied && one.name == MANAGER) || is_migrated(one, !is_off);
    let value = server_side(case, sent, &Ownership::of(&managers, is_own));
    Predicted::of(case, value, server_side(case, sent, &bare))
}

/// Returns whether an apply on the server takes a manager over: kubectl, unless that is off, and the one that applied on the
/// client last.
fn is_migrated(one: &Manager, is_kubectl_migrated: bool) -> bool {
    let path = ["metadata", "annotations", LAST_APPLIED].map(str::to_owned);
    let is_last = one.fields.contains(&path) || (is_kubectl_migrated && one.name == KUBECTL);
    !one.applied && one.subresource.is_empty() && is_last
}

/// Returns what a client-side apply makes of the live object.
fn client_apply(case: &Case<'_>, sent: &Value) -> Value {
    let last = last_applied(case.live).unwrap_or(Value::Null);
    three_way(&last, sent, case.live, Some(&case.schema.root).filter(|_| is_built_in(case.id)))
}

/// Returns what a replacement gives: what is sent, beside what the server makes.
fn replaced(case: &Case<'_>, sent: &Value) -> Predicted {
    let mut value = sent.clone();
    for pointer in ["/status", "/metadata/uid", "/metadata/resourceVersion", "/metadata/creationTimestamp"] {
        let path = FieldPath::parse(pointer);
        if let Some(made) = path.get(case.live) {
            path.set(&mut value, made.clone());
        }
    }
    let mut predicted = Predicted { dry_run: None, ..Predicted::of(case, value.clone(), value) };
    let fact = "`Replace=true`: the whole object is replaced, and changes by others are lost";
    predicted.findings.push(Finding::warn("replaces-object", fact));
    if is_forced(case) {
        let fact = "`Force=true` with `Replace=true`: the object is deleted and recreated";
        predicted.findings.push(Finding::warn("recreates-object", fact));
    }
    predicted
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::preview::tests::{application, applied, cluster, live, options, previewed, root};
    use crate::preview::{Action, ApplyMethod, controller, preview};

    #[test]
    fn an_ignored_field_is_said_to_be_ignored_though_nothing_tells_what_was_applied_last() {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let mut owner = application(&["RespectIgnoreDifferences=true"]);
        owner["spec"]["ignoreDifferences"] = json!([{"group": "*", "kind": "*", "jsonPointers": ["/spec/pxc/size"]}]);
        let mut object = applied(&before, ApplyMethod::ArgoCd);
        object["metadata"]["annotations"].as_object_mut().unwrap().remove(super::LAST_APPLIED);
        let live = live(&[object], owner.clone());
        let deployed = root(&[&before], &[&after]);
        let preview = preview(&deployed, &controller(&[owner], &live, &deployed, None), &live, &options());
        let said: Vec<String> = preview.objects[0].findings.iter().map(|finding| finding.fact.clone()).collect();
        let why = "`spec.ignoreDifferences[0]` leaves `spec.pxc.size` alone";
        assert!(said.iter().any(|fact| fact.contains(why)), "{said:?}");
    }

    #[test]
    fn a_default_that_comes_back_may_wait_for_another_change() {
        let front = |replicas: &Value, paused: bool| {
            let labels = json!({"app": "front"});
            let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "b:1"}]}});
            let spec =
                json!({"replicas": replicas, "paused": paused, "selector": {"matchLabels": labels}, "template": pod});
            let mut front = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "front", "namespace": "pxc"}, "spec": spec});
            front["spec"].as_object_mut().unwrap().retain(|_, value| !value.is_null());
            front
        };
        let action = |method: ApplyMethod, paused: bool| {
            let before = front(&json!(2), false);
            let after = front(&Value::Null, paused);
            let options_of_sync: &[&str] = if method == ApplyMethod::ArgoCd { &[] } else { &["ServerSideApply=true"] };
            let live = live(&[applied(&before, method)], application(options_of_sync));
            previewed(&root(&[&before], &[&after]), &live, method, &options()).objects[0].action
        };
        assert_eq!(action(ApplyMethod::ArgoCdSsa, false), Action::CannotTell);
        assert_eq!(action(ApplyMethod::ArgoCdSsa, true), Action::Change);
        assert_eq!(action(ApplyMethod::ArgoCd, false), Action::Change);
    }

    #[test]
    fn force_recreates_only_what_a_client_side_apply_or_a_replacement_cannot_change() {
        let claim = |class: &str| {
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "buffer", "namespace": "pxc"},
                "spec": {"storageClassName": class}})
        };
        let is_recreated = |of_application: &[&str], own: &str| {
            let before = claim("fast");
            let owner = application(of_application);
            let mut after = claim("slow");
            after["metadata"]["annotations"] = json!({super::OPTIONS: own});
            let live = live(&[applied(&before, ApplyMethod::ArgoCd)], owner.clone());
            let deployed = root(&[&before], &[&after]);
            let preview = preview(&deployed, &controller(&[owner], &live, &deployed, None), &live, &options());
            let ids: Vec<&str> = preview.objects[0].findings.iter().map(|finding| finding.id).collect();
            assert_ne!(ids.contains(&"recreates-object"), ids.contains(&"immutable-field"), "{ids:?}");
            ids.contains(&"recreates-object")
        };
        assert!(is_recreated(&[], "Force=true"));
        assert!(is_recreated(&["ServerSideApply=true"], "Force=true, ServerSideApply=false"));
        assert!(is_recreated(&["ServerSideApply=true"], "Force=true, Replace=true"));
        assert!(!is_recreated(&["ServerSideApply=true"], "Force=true"));
        assert!(!is_recreated(&["Force=true"], "Prune=false"));
    }
}
