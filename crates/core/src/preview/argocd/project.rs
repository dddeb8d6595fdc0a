//! Restrictions of an Argo CD `AppProject` that can block a sync: sync windows and required commit
//! signatures.
//!
//! The time of the merge is unknown, so windows are listed without checking whether they are open.

use serde_json::Value;

use super::settings::ArgoSettings;
use crate::discovery::argo::signature_requirement;
use crate::model::finding::{Finding, ids};
use crate::model::json_fields::{items, string_list};
use crate::model::live::LiveData;
use crate::preview::controller::RootController;
use crate::preview::controller::owner::{find_live_object, read_error_finding};
use crate::preview::controller::selector::{SelectorMatch, match_glob};

/// Returns warnings about the project's restrictions, or a finding that the project was not read.
pub(crate) fn findings(controller: &RootController, live: &LiveData) -> Vec<Finding> {
    if controller.method.is_flux() {
        return Vec::new();
    }
    let Some(owner) = &controller.owner else {
        return Vec::new();
    };

    let id = controller.argo.project_id();
    let unread_message = |why: &str| {
        format!("whether a sync window blocks the sync is not known: `{id}` was not read ({why})")
    };
    let project = match find_live_object(live, &id) {
        Ok(Some(project)) => project,
        Ok(None) => {
            return vec![Finding::note(
                ids::WINDOWS_NOT_READ,
                unread_message("it does not exist"),
            )];
        }
        Err(error) => {
            return vec![read_error_finding(
                ids::WINDOWS_NOT_READ,
                unread_message(&error.message),
                &error,
            )];
        }
    };

    let windows = items(&project["spec"]["syncWindows"]).iter();
    let descriptions: Vec<String> = windows
        .filter(|window| window_applies(window, &controller.argo))
        .map(describe_window)
        .collect();
    let message = format!(
        "sync windows of `{id}` apply to `{owner}`: {}; merging changes nothing while they block its sync",
        descriptions.join(", ")
    );
    let window_warning =
        (!descriptions.is_empty()).then(|| Finding::warn(ids::SYNC_WINDOWS, message));
    let signature_warning = signature_requirement(project).map(|field| {
        let message = format!("`{id}` asks for signed commits (`{field}`): `{owner}` syncs neither an unsigned commit nor an unsigned merge");
        Finding::warn(ids::SIGNATURE_REQUIRED, message)
    });

    window_warning
        .into_iter()
        .chain(signature_warning)
        .collect()
}

/// Returns whether a window selects the Application: by any of its non-empty lists, or by all with
/// `andOperator`.
fn window_applies(window: &Value, settings: &ArgoSettings) -> bool {
    let names: Vec<&str> = settings.name().into_iter().collect();
    let namespaces: Vec<&str> = settings.namespace.iter().map(String::as_str).collect();
    let clusters: Vec<&str> = settings
        .destination_clusters
        .iter()
        .map(String::as_str)
        .collect();
    let lists = [
        ("applications", names),
        ("namespaces", namespaces),
        ("clusters", clusters),
    ];
    let mut matches = lists.iter().filter_map(|(list, values)| {
        let patterns = string_list(&window[list]);
        (!patterns.is_empty()).then(|| {
            values
                .iter()
                .any(|text| patterns.iter().any(|pattern| may_match_glob(text, pattern)))
        })
    });

    let needs_all = window.get("andOperator") == Some(&Value::Bool(true));
    if needs_all {
        matches.all(|is_match| is_match)
    } else {
        matches.any(|is_match| is_match)
    }
}

/// Matches a glob. A glob with unsupported syntax counts as a match.
fn may_match_glob(text: &str, pattern: &str) -> bool {
    match_glob(pattern, text) != SelectorMatch::No
}

fn describe_window(window: &Value) -> String {
    let text = |name: &str| window.get(name).and_then(Value::as_str).unwrap_or_default();
    let effect = if text("kind") == "allow" {
        "allowed"
    } else {
        "denied"
    };
    let zone = if text("timeZone").is_empty() {
        "UTC"
    } else {
        text("timeZone")
    };

    format!(
        "{effect} for `{}` from `{}` ({zone})",
        text("duration"),
        text("schedule")
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::ReadResult;
    use crate::model::object::Object;
    use crate::preview::ApplyMethod;
    use crate::preview::controller::find_controller;
    use crate::preview::fixtures::{
        application, applied, changed_root, cluster, default_options, live_state, preview,
    };

    /// Returns the ID and message of each finding, given the project's `spec`. `None` leaves the
    /// project unread.
    fn findings_for_project(spec: Option<Value>) -> Vec<(&'static str, String)> {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let owner = application(&[]);
        let mut live = live_state(&[applied(&before, ApplyMethod::ArgoCd)], owner.clone());
        if let Some(spec) = spec {
            let project = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject",
                "metadata": {"name": "default", "namespace": "argocd"}, "spec": spec});
            live.objects
                .insert(Object::new(project.clone()).id, ReadResult::Found(project));
        }

        let root_change = changed_root(&[&before], &[&after]);
        let controller = find_controller(&[owner], &live, &root_change, None);
        let findings = preview(&root_change, &controller, &live, &default_options()).findings;
        // The fixture has no `argocd-cm`, which causes a note of its own.
        let is_relevant = |finding: &&Finding| finding.id != "ignored-not-read";
        findings
            .iter()
            .filter(is_relevant)
            .map(|finding| (finding.id, finding.message.clone()))
            .collect()
    }

    #[test]
    fn lists_only_windows_that_select_the_application() {
        let window = |kind: &str, lists: Value| {
            let mut window = json!({"kind": kind, "schedule": "0 22 * * *", "duration": "1h"});
            window
                .as_object_mut()
                .unwrap()
                .extend(lists.as_object().unwrap().clone());
            window
        };

        let findings = findings_for_project(Some(json!({"syncWindows": [
            window("deny", json!({"applications": ["p?c"], "timeZone": "Europe/Berlin"})),
            window("allow", json!({"namespaces": ["p*"]})),
            window("deny", json!({"applications": ["other"]})),
            window("deny", json!({"applications": ["*"], "namespaces": ["other"], "andOperator": true})),
        ]})));
        let message = "sync windows of `AppProject argocd/default` apply to `Application argocd/pxc`: denied for `1h` from `0 22 * * *` (Europe/Berlin), allowed for `1h` from `0 22 * * *` (UTC); merging changes nothing while they block its sync";

        assert_eq!(findings, [("sync-windows", message.to_owned())]);
        assert_eq!(findings_for_project(Some(json!({}))), []);
    }

    #[test]
    fn warns_about_required_signatures() {
        let policy = |mode: &str| json!({"sourceIntegrity": {"git": {"policies": [{"gpg": {"mode": mode}}]}}});
        let keys = json!({"signatureKeys": [{"keyID": "4AEE18F83AFDEB23"}]});
        for (spec, count) in [(policy("head"), 1), (policy("none"), 0), (keys, 1)] {
            let ids: Vec<&str> = findings_for_project(Some(spec))
                .into_iter()
                .map(|(id, _)| id)
                .collect();
            assert_eq!(ids, vec!["signature-required"; count]);
        }
    }

    #[test]
    fn reports_an_unread_project() {
        let message = "whether a sync window blocks the sync is not known: `AppProject argocd/default` was not read (not requested)";
        assert_eq!(
            findings_for_project(None),
            [("windows-not-read", message.to_owned())]
        );
    }
}
