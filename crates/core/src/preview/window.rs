//! What an Argo CD project keeps from syncing: by its sync windows, and commits without a signature. Asked once a root. Knows
//! no clock, so it names the windows that hold for an Application and never says that one is open.

use serde_json::Value;

use super::controller::RootController;
use super::owner::{read, remark};
use super::selector::{Match, fits, of_glob};
use super::settings::strings;
use super::settings_argo::ArgoSettings;
use crate::discovery::argo::asks_for_signatures;
use crate::model::finding::Finding;
use crate::model::live::Live;

/// Returns what the Argo CD project of a root prevents from syncing, or that this is not known.
pub(super) fn findings(controller: &RootController, live: &Live) -> Vec<Finding> {
    let Some(owner) = controller.owner.as_ref().filter(|_| !controller.method.is_flux()) else { return Vec::new() };
    let id = controller.argo.project_id();
    let unread = |why: &str| format!("whether a sync window blocks the sync is not known: `{id}` was not read ({why})");
    let project = match read(live, &id) {
        Ok(Some(project)) => project,
        Ok(None) => return vec![Finding::note("windows-not-read", unread("it does not exist"))],
        Err(trouble) => return vec![remark("windows-not-read", unread(&trouble.fact), &trouble)],
    };
    let windows = project.pointer("/spec/syncWindows").and_then(Value::as_array).into_iter().flatten();
    let shown: Vec<String> = windows.filter(|window| holds(window, &controller.argo)).map(words).collect();
    let fact = format!(
        "sync windows of `{id}` apply to `{owner}`: {}; merging changes nothing while they block its sync",
        shown.join(", ")
    );
    let windows = (!shown.is_empty()).then(|| Finding::warn("sync-windows", fact));
    let signatures = asks_for_signatures(project).map(|field| {
        let fact = format!("`{id}` asks for signed commits (`{field}`): `{owner}` syncs neither an unsigned commit nor an unsigned merge");
        Finding::warn("signature-required", fact)
    });
    windows.into_iter().chain(signatures).collect()
}

/// Returns whether a window is about an Application: one of its three lists names it, or all three where it asks for that.
fn holds(window: &Value, settings: &ArgoSettings) -> bool {
    let named: Vec<&str> = settings.named.iter().map(|(name, _)| name.as_str()).collect();
    let places: Vec<&str> = settings.namespace.iter().map(String::as_str).collect();
    let clusters: Vec<&str> = settings.clusters.iter().map(String::as_str).collect();
    let lists = [("applications", named), ("namespaces", places), ("clusters", clusters)];
    let mut told = lists.iter().filter_map(|(list, is)| {
        let patterns = strings(window.get(list));
        (!patterns.is_empty()).then(|| is.iter().any(|text| patterns.iter().any(|one| is_like(text, one))))
    });
    let needs_all = window.get("andOperator") == Some(&Value::Bool(true));
    if needs_all { told.all(|fits| fits) } else { told.any(|fits| fits) }
}

/// Returns whether a text is like a pattern; one that is not understood may be like anything.
fn is_like(text: &str, pattern: &str) -> bool {
    of_glob(pattern).is_none_or(|pattern| fits(&pattern, text) != Match::No)
}

/// Returns a window for people.
fn words(window: &Value) -> String {
    let text = |name: &str| window.get(name).and_then(Value::as_str).unwrap_or_default();
    let verb = if text("kind") == "allow" { "allowed" } else { "denied" };
    let zone = if text("timeZone").is_empty() { "UTC" } else { text("timeZone") };
    format!("{verb} for `{}` from `{}` ({zone})", text("duration"), text("schedule"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::Reading;
    use crate::model::object::Object;
    use crate::preview::tests::{application, applied, cluster, live, options, root};
    use crate::preview::{ApplyMethod, controller, preview};

    /// What is said beside a change, if the specification of the project is this.
    fn said(spec: Option<Value>) -> Vec<(&'static str, String)> {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let owner = application(&[]);
        let mut live = live(&[applied(&before, ApplyMethod::ArgoCd)], owner.clone());
        if let Some(spec) = spec {
            let project = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject",
                "metadata": {"name": "default", "namespace": "argocd"}, "spec": spec});
            live.objects.insert(Object::new(project.clone()).id, Reading::Found(project));
        }
        let deployed = root(&[&before], &[&after]);
        let controller = controller(&[owner], &live, &deployed, None);
        let findings = preview(&deployed, &controller, &live, &options()).findings;
        let is_about = |finding: &&Finding| finding.id != "ignored-not-read";
        findings.iter().filter(is_about).map(|finding| (finding.id, finding.fact.clone())).collect()
    }

    #[test]
    fn windows_that_hold_are_named_and_others_are_not() {
        let window = |kind: &str, lists: Value| {
            let mut window = json!({"kind": kind, "schedule": "0 22 * * *", "duration": "1h"});
            window.as_object_mut().unwrap().extend(lists.as_object().unwrap().clone());
            window
        };
        let shown = said(Some(json!({"syncWindows": [
            window("deny", json!({"applications": ["p?c"], "timeZone": "Europe/Berlin"})),
            window("allow", json!({"namespaces": ["p*"]})),
            window("deny", json!({"applications": ["other"]})),
            window("deny", json!({"applications": ["*"], "namespaces": ["other"], "andOperator": true})),
        ]})));
        let fact = "sync windows of `AppProject argocd/default` apply to `Application argocd/pxc`: denied for `1h` from `0 22 * * *` (Europe/Berlin), allowed for `1h` from `0 22 * * *` (UTC); merging changes nothing while they block its sync";
        assert_eq!(shown, [("sync-windows", fact.to_owned())]);
        assert_eq!(said(Some(json!({}))), []);
    }

    #[test]
    fn a_project_that_asks_for_signatures_is_named() {
        let policy = |mode: &str| json!({"sourceIntegrity": {"git": {"policies": [{"gpg": {"mode": mode}}]}}});
        let keys = json!({"signatureKeys": [{"keyID": "4AEE18F83AFDEB23"}]});
        for (spec, count) in [(policy("head"), 1), (policy("none"), 0), (keys, 1)] {
            let ids: Vec<&str> = said(Some(spec)).into_iter().map(|(id, _)| id).collect();
            assert_eq!(ids, vec!["signature-required"; count]);
        }
    }

    #[test]
    fn a_project_that_was_not_read_is_said() {
        let fact = "whether a sync window blocks the sync is not known: `AppProject argocd/default` was not read (not requested)";
        assert_eq!(said(None), [("windows-not-read", fact.to_owned())]);
    }
}
