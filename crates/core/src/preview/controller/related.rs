//! Objects that affect an apply in addition to the Kustomization or Application: the Flux `GitRepository`, the
//! Argo CD `AppProject`, and `argocd-cm`.

use super::RootController;
use super::owner::read;
use crate::model::live::{Live, Trouble};
use crate::model::object::ObjectId;
use crate::preview::argocd::global_config::config_map;

/// Returns the `GitRepository` of a Kustomization, or the `AppProject` of an Application.
// RENAME: related_object_to_read
pub fn beside_wanted(controller: &RootController) -> Option<ObjectId> {
    controller.owner.as_ref()?;
    if controller.method.is_flux() { controller.flux.git_source().cloned() } else { Some(controller.argo.project_id()) }
}

/// Returns the first failure to read a related object that the prediction depends on.
// RENAME: find_read_failure
pub(crate) fn failure(controller: &RootController, live: &Live) -> Option<Trouble> {
    let is_argo = !controller.method.is_flux() && controller.owner.is_some();
    let mut required: Vec<ObjectId> = beside_wanted(controller).into_iter().collect();
    if is_argo && controller.argo.respects_ignored() {
        let namespace = controller.argo.identity.as_ref().map(|application| application.namespace.as_str());
        required.push(config_map(namespace));
    }
    required.iter().filter_map(|id| read(live, id).err()).find(|error| error.reason.is_failure())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::finding::Level;
    use crate::model::live::{Reading, Reason};
    use crate::model::object::Object;
    use crate::preview::controller::controller;
    use crate::preview::fixtures::{application, applied, cluster, kustomization, live, options, root};
    use crate::preview::{ApplyMethod, RootPreview, preview};

    /// Previews a change of the cluster size while the object `unread` cannot be read.
    fn preview_with_unread(owner: &Value, unread: ObjectId, reason: Reason) -> RootPreview {
        let before = cluster(3, &json!({}));
        let after = cluster(4, &json!({}));
        let method = if owner["kind"] == "Kustomization" { ApplyMethod::Flux } else { ApplyMethod::ArgoCd };
        let mut live = live(&[applied(&before, method)], owner.clone());
        live.objects.insert(unread, Reading::Unread(Trouble::new(reason, "no").hint("mend")));
        let root_change = root(&[&before], &[&after]);
        let controller = controller(std::slice::from_ref(owner), &live, &root_change, None);
        preview(&root_change, &controller, &live, &options())
    }

    fn level_and_hint(preview: &RootPreview, id: &str) -> Option<(Level, Option<String>)> {
        preview.findings.iter().find(|finding| finding.id == id).map(|finding| (finding.level, finding.hint_text()))
    }

    #[test]
    fn failed_read_of_a_related_object_fails_the_preview() {
        let mut flux_owner = kustomization();
        flux_owner["spec"]["sourceRef"] = json!({"kind": "GitRepository", "name": "fleet"});
        let source = json!({"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
            "metadata": {"name": "fleet", "namespace": "flux-system"}});
        let project = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "AppProject",
            "metadata": {"name": "default", "namespace": "argocd"}});
        let respecting = application(&["RespectIgnoreDifferences=true"]);
        for (owner, unread, finding) in [
            (&flux_owner, Object::new(source).id, "source-not-read"),
            (&application(&[]), Object::new(project).id, "windows-not-read"),
            (&respecting, config_map(None), "ignored-not-read"),
        ] {
            let hint = || Some("mend".to_owned());
            for reason in [Reason::Forbidden, Reason::TimedOut, Reason::CannotTell] {
                let preview = preview_with_unread(owner, unread.clone(), reason);
                assert_eq!(
                    (preview.has_failure(), level_and_hint(&preview, finding)),
                    (true, Some((Level::Warn, hint())))
                );
            }
            let preview = preview_with_unread(owner, unread, Reason::NotAsked);
            assert_eq!(
                (preview.has_failure(), level_and_hint(&preview, finding)),
                (false, Some((Level::Note, hint())))
            );
        }
    }

    #[test]
    fn reports_unread_ignore_rules_even_if_the_tracking_method_is_inferred() {
        let preview = preview_with_unread(&application(&[]), config_map(None), Reason::Forbidden);
        assert_eq!((preview.has_failure(), level_and_hint(&preview, "tracking-assumed")), (false, None));
        let message = |preview: &RootPreview| {
            let mut findings = preview.findings.iter().filter(|finding| finding.id == "ignored-not-read");
            (findings.next().unwrap().fact.clone(), findings.count())
        };
        let start =
            "`argocd-cm` was not read (no), so the differences that it ignores for all Applications are not known;";
        assert_eq!(message(&preview), (format!("{start} the sync resets those fields all the same"), 0));
        let preview =
            preview_with_unread(&application(&["RespectIgnoreDifferences=true"]), config_map(None), Reason::Forbidden);
        assert_eq!(message(&preview), (format!("{start} the sync leaves those fields alone"), 0));
    }
}
