//! Objects that affect an apply in addition to the Kustomization or Application: the Flux
//! `GitRepository`, the Argo CD `AppProject`, and `argocd-cm`.

use super::RootController;
use super::owner::find_live_object;
use crate::model::live::{LiveData, RequestError};
use crate::model::object::ObjectId;
use crate::preview::argocd::global_config::config_map_id;

/// Returns the `GitRepository` of a Kustomization, or the `AppProject` of an Application.
pub fn related_object_to_read(controller: &RootController) -> Option<ObjectId> {
    // Without a known Kustomization or Application, nothing refers to such an object.
    controller.owner.as_ref()?;
    if controller.method.is_flux() {
        controller.flux.git_source().cloned()
    } else {
        Some(controller.argo.project_id())
    }
}

/// Returns the first failure to read a related object that the prediction depends on.
pub(crate) fn find_read_failure(
    controller: &RootController,
    live: &LiveData,
) -> Option<RequestError> {
    let has_application = controller.method.is_argo_cd() && controller.owner.is_some();
    let mut required: Vec<ObjectId> = related_object_to_read(controller).into_iter().collect();
    // The ignore rules in `argocd-cm` affect a sync only with `RespectIgnoreDifferences=true`.
    if has_application && controller.argo.keeps_ignored_fields_on_sync() {
        let namespace = controller
            .argo
            .identity
            .as_ref()
            .map(|application| application.namespace.as_str());
        required.push(config_map_id(namespace));
    }

    required
        .iter()
        .filter_map(|id| find_live_object(live, id).err())
        .find(|error| error.reason.is_failure())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::finding::Level;
    use crate::model::live::{ErrorReason, ReadResult};
    use crate::model::object::Object;
    use crate::preview::controller::find_controller;
    use crate::preview::fixtures::{
        application, applied, changed_root, cluster, default_options, kustomization, live_state,
        preview,
    };
    use crate::preview::{ApplyMethod, RootPreview};

    /// The message and the hint of the simulated read error.
    const READ_ERROR: &str = "request failed";
    const READ_HINT: &str = "check your access";

    /// Previews a change of the cluster size while the object `unread` cannot be read.
    fn preview_with_unread(owner: &Value, unread: ObjectId, reason: ErrorReason) -> RootPreview {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let method = if owner["kind"] == "Kustomization" {
            ApplyMethod::Flux
        } else {
            ApplyMethod::ArgoCd
        };
        let mut live = live_state(&[applied(&before, method)], owner.clone());
        live.objects.insert(
            unread,
            ReadResult::Unread(RequestError::new(reason, READ_ERROR).hint(READ_HINT)),
        );
        let root_change = changed_root(&[&before], &[&after]);
        let controller = find_controller(std::slice::from_ref(owner), &live, &root_change, None);

        preview(&root_change, &controller, &live, &default_options())
    }

    fn level_and_hint(preview: &RootPreview, id: &str) -> Option<(Level, Option<String>)> {
        preview
            .findings
            .iter()
            .find(|finding| finding.id == id)
            .map(|finding| (finding.level, finding.hint_text()))
    }

    #[test]
    fn failed_read_of_a_related_object_fails_the_preview() {
        let mut flux_owner = kustomization();
        flux_owner["spec"]["sourceRef"] = json!({"kind": "GitRepository", "name": "fleet"});
        let source = json!({"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
            "metadata": {"name": "fleet", "namespace": "flux-system"}});
        let project = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject",
            "metadata": {"name": "default", "namespace": "argocd"}});
        let app_respecting_ignore_rules = application(&["RespectIgnoreDifferences=true"]);

        for (owner, unread, finding) in [
            (&flux_owner, Object::new(source).id, "source-not-read"),
            (
                &application(&[]),
                Object::new(project).id,
                "windows-not-read",
            ),
            (
                &app_respecting_ignore_rules,
                config_map_id(None),
                "ignored-not-read",
            ),
        ] {
            let hint = || Some(READ_HINT.to_owned());
            for reason in [
                ErrorReason::Forbidden,
                ErrorReason::TimedOut,
                ErrorReason::CannotTell,
            ] {
                let preview = preview_with_unread(owner, unread.clone(), reason);
                assert_eq!(
                    (preview.has_failure(), level_and_hint(&preview, finding)),
                    (true, Some((Level::Warn, hint())))
                );
            }

            // A read that was never requested is not a failure.
            let preview = preview_with_unread(owner, unread, ErrorReason::NotRequested);
            assert_eq!(
                (preview.has_failure(), level_and_hint(&preview, finding)),
                (false, Some((Level::Note, hint())))
            );
        }
    }

    #[test]
    fn reports_unread_ignore_rules_even_if_the_tracking_method_is_inferred() {
        let preview = preview_with_unread(
            &application(&[]),
            config_map_id(None),
            ErrorReason::Forbidden,
        );
        assert_eq!(
            (
                preview.has_failure(),
                level_and_hint(&preview, "tracking-assumed")
            ),
            (false, None)
        );

        let message = |preview: &RootPreview| {
            let mut findings = preview
                .findings
                .iter()
                .filter(|finding| finding.id == "ignored-not-read");
            let message = findings.next().unwrap().message.clone();
            assert_eq!(findings.count(), 0, "the finding is reported only once");
            message
        };
        let start = format!(
            "`argocd-cm` was not read ({READ_ERROR}), so the differences that it ignores for all \
             Applications are not known;"
        );

        assert_eq!(
            message(&preview),
            format!("{start} the sync resets those fields all the same")
        );

        let preview = preview_with_unread(
            &application(&["RespectIgnoreDifferences=true"]),
            config_map_id(None),
            ErrorReason::Forbidden,
        );
        assert_eq!(
            message(&preview),
            format!("{start} the sync leaves those fields alone")
        );
    }
}
