//! Removes the roots that are applied to a different Kubernetes cluster than the one being read.
//!
//! A repository can deploy to many clusters, often through Flux Kustomizations or Argo CD
//! Applications with the same name. Without this check, the objects of another cluster would be
//! reported as missing.
//!
//! A root is a deployed folder, and its owner is the Kustomization or Application that applies it.

use serde_json::Value;

use super::{ChangedRoot, SiteMarks};
use crate::discovery::{Controller, Owner};
use crate::failure::{Failure, external};
use crate::model::argo::Application;
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::Object;
use crate::preview::argocd::tracking::names_application;
use crate::preview::is_different_owner;
use crate::suggestion::{Flag, Hint, placeholder};

/// Returns a warning for each removed root. `source_name` describes where `live` was read from.
///
/// Owners with the same name and folder are told apart by their site.
///
/// # Errors
/// Fails if every root is removed, which means that the user selected the wrong cluster.
pub fn remove_roots_of_other_sites(
    changed: &mut Vec<ChangedRoot>,
    marks: &[SiteMarks],
    live: &LiveData,
    source_name: &str,
) -> Result<Vec<Finding>, Failure> {
    let hint = Hint::flag(Flag::CONTEXT, placeholder("NAME"));

    let mut findings = Vec::new();
    for change in std::mem::take(changed) {
        match &change.root.owner {
            Some(owner)
                if marks
                    .iter()
                    .any(|mark| mark.is_for_other_site(&change, live)) =>
            {
                let message = format!(
                    "`{}` is not previewed for `{}` in `{}`: this cluster has the one of another site",
                    change.built.path, owner.display_name, owner.file
                );
                findings.push(Finding::note(ids::ROOT_ELSEWHERE, message).hint(&hint));
            }
            // A new owner is in no cluster yet, so its absence from this one proves nothing.
            Some(owner)
                if change.was_deployed && is_applied_to_other_cluster(&change, owner, live) =>
            {
                let message = format!(
                    "`{}` is not previewed: `{}` does not apply it to this cluster",
                    change.built.path, owner.display_name
                );
                findings.push(Finding::warn(ids::ROOT_ELSEWHERE, message).hint(&hint));
            }
            _ => changed.push(change),
        }
    }

    if changed.is_empty()
        && let Some(first) = findings.first()
    {
        let message = format!(
            "nothing that changes is applied to {source_name}: {}",
            first.message
        );
        return Err(external(message).hint(hint));
    }
    Ok(findings)
}

fn is_applied_to_other_cluster(changed: &ChangedRoot, owner: &Owner, live: &LiveData) -> bool {
    let owner_in_base = changed.owner_before.as_ref().unwrap_or(&owner.manifest);
    match live.objects.get(&Object::new(owner.manifest.clone()).id) {
        Some(ReadResult::Found(live_owner)) => {
            is_different_owner(owner_in_base, live_owner)
                || has_remote_destination(changed, owner, live)
        }
        Some(ReadResult::Absent(_)) => match owner.controller {
            // Without `spec.kubeConfig`, a Kustomization applies to the cluster that it is stored
            // in. It is absent here, so that is another cluster.
            Controller::Flux => FluxObject(&owner.manifest).kube_config().is_none(),
            // Argo CD may run in another cluster and still deploy to this one.
            Controller::ArgoCd => has_no_live_objects(changed, owner, live),
        },
        Some(ReadResult::Unread(_)) | None => has_remote_destination(changed, owner, live),
    }
}

/// Returns whether an Application deploys outside of Argo CD's own cluster, and has no objects in
/// this one.
fn has_remote_destination(changed: &ChangedRoot, owner: &Owner, live: &LiveData) -> bool {
    let is_remote = Application(&owner.manifest).remote_destination().is_some();
    owner.controller == Controller::ArgoCd && is_remote && has_no_live_objects(changed, owner, live)
}

/// Returns whether each object of the base revision is known to be absent or to belong to another
/// Application.
fn has_no_live_objects(changed: &ChangedRoot, owner: &Owner, live: &LiveData) -> bool {
    // Secrets are read only on request, so one that was not read proves nothing either way.
    let is_unread_secret = |object: &&Object| {
        let result = live.objects.get(&object.id);
        object.id.is_secret() && matches!(result, Some(ReadResult::Unread(_)) | None)
    };
    let objects = changed.built.before.iter();
    let before: Vec<&Object> = objects.filter(|object| !is_unread_secret(object)).collect();
    let is_absent_or_foreign = |object: &Object| match live.objects.get(&object.id) {
        Some(ReadResult::Absent(_)) => true,
        Some(ReadResult::Found(live_object)) => is_tracked_by_other_application(live_object, owner),
        Some(ReadResult::Unread(_)) | None => false,
    };
    !before.is_empty() && before.into_iter().all(is_absent_or_foreign)
}

fn is_tracked_by_other_application(live_object: &Value, owner: &Owner) -> bool {
    let tracking_id = live_object
        .pointer("/metadata/annotations/argocd.argoproj.io~1tracking-id")
        .and_then(Value::as_str);
    let name = owner
        .manifest
        .pointer("/metadata/name")
        .and_then(Value::as_str)
        .unwrap_or_default();

    tracking_id.is_some_and(|tracking_id| !names_application(tracking_id, name))
}

#[cfg(test)]
mod tests {
    use leeward_kustomize::restrict::Restrictor;
    use serde_json::json;

    use super::*;
    use crate::discovery::Root;
    use crate::model::live::{Absence, ErrorReason, RequestError};
    use crate::model::path::RepoPath;
    use crate::preview::RootChange;

    /// Returns a root that contains one `ConfigMap` and is owned by `manifest`.
    fn changed_root(controller: Controller, manifest: Value) -> ChangedRoot {
        let path = RepoPath::parse("clusters/b").unwrap();
        let object = Object::new(
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x", "namespace": "n"}}),
        );
        let owner = Owner {
            controller,
            display_name: "Owner ns/b".to_owned(),
            file: path.clone(),
            manifest,
            namespace: None,
            substitution: None,
            transforms: Vec::new(),
            suspension_reason: None,
        };

        let root = Root {
            path: path.clone(),
            owner: Some(owner),
            restrictor: Restrictor::None,
            ..Root::default()
        };

        ChangedRoot {
            root,
            built: RootChange {
                path,
                before: vec![object],
                after: Vec::new(),
                in_base: true,
                in_head: true,
            },
            releases: Vec::new(),
            was_deployed: true,
            is_deployed: true,
            owner_before: None,
        }
    }

    /// Runs the check with these read results for the owner and the `ConfigMap`. This is the only
    /// root, so its removal is an error.
    fn finding_ids(
        change: ChangedRoot,
        owner: ReadResult,
        object: ReadResult,
    ) -> Result<Vec<&'static str>, String> {
        let id = Object::new(change.root.owner.as_ref().unwrap().manifest.clone()).id;
        let live = LiveData {
            objects: [(id, owner), (change.built.before[0].id.clone(), object)].into(),
            ..LiveData::default()
        };
        let findings = remove_roots_of_other_sites(&mut vec![change], &[], &live, "context a")
            .map_err(|failure| failure.message)?;
        Ok(findings.iter().map(|finding| finding.id).collect())
    }

    #[test]
    fn removes_only_roots_that_are_known_to_run_on_another_cluster() {
        let absent = || ReadResult::Absent(Absence::Object);
        let unread = || ReadResult::Unread(RequestError::new(ErrorReason::Forbidden, "no"));
        let flux = |spec: Value| {
            let manifest = json!({
                "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
                "metadata": {"name": "b", "namespace": "flux-system"}, "spec": spec,
            });
            changed_root(Controller::Flux, manifest)
        };

        let argo = |destination: Value| {
            let manifest = json!({
                "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
                "metadata": {"name": "b", "namespace": "argocd"}, "spec": {"destination": destination},
            });
            changed_root(Controller::ArgoCd, manifest)
        };
        let removed = Err("nothing that changes is applied to context a: `clusters/b` is not previewed: `Owner ns/b` does not apply it to this cluster".to_owned());

        // Flux: an absent Kustomization decides, unless it targets a remote cluster.
        assert_eq!(finding_ids(flux(json!({})), absent(), absent()), removed);
        assert_eq!(finding_ids(flux(json!({})), unread(), absent()), Ok(vec![]));
        assert_eq!(
            finding_ids(
                flux(json!({"kubeConfig": {"secretRef": {"name": "b"}}})),
                absent(),
                absent()
            ),
            Ok(vec![])
        );

        // Argo CD: the objects must be absent, and the Application must be absent or remote.
        let local = json!({"server": "https://kubernetes.default.svc"});
        let remote = json!({"server": "https://b.example"});
        assert_eq!(
            finding_ids(argo(local.clone()), absent(), absent()),
            removed
        );
        assert_eq!(
            finding_ids(argo(local), ReadResult::Found(json!({})), absent()),
            Ok(vec![])
        );
        assert_eq!(
            finding_ids(argo(remote.clone()), ReadResult::Found(json!({})), absent()),
            removed
        );
        assert_eq!(
            finding_ids(
                argo(remote.clone()),
                ReadResult::Found(json!({})),
                ReadResult::Found(json!({}))
            ),
            Ok(vec![])
        );

        // An object counts as absent if an Application other than `b` tracks it.
        let tracked_by = |app: &str| {
            let tracking_id = format!("{app}:/ConfigMap:n/x");
            ReadResult::Found(
                json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": tracking_id}}}),
            )
        };

        assert_eq!(
            finding_ids(
                argo(remote.clone()),
                ReadResult::Found(json!({})),
                tracked_by("a")
            ),
            removed
        );
        assert_eq!(
            finding_ids(
                argo(remote),
                ReadResult::Found(json!({})),
                tracked_by("argocd_b")
            ),
            Ok(vec![])
        );
    }

    #[test]
    fn a_live_owner_with_another_path_or_destination_is_a_different_owner() {
        let flux = |path: &str| {
            json!({
                "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
                "metadata": {"name": "apps", "namespace": "flux-system"}, "spec": {"path": path},
            })
        };
        let present = || ReadResult::Found(json!({}));
        let is_removed = |git: &Value, live: &Value, controller| {
            finding_ids(
                changed_root(controller, git.clone()),
                ReadResult::Found(live.clone()),
                present(),
            )
            .is_err()
        };

        assert!(is_removed(
            &flux("./apps/b"),
            &flux("./apps/a"),
            Controller::Flux
        ));
        assert!(!is_removed(
            &flux("./apps/b"),
            &flux("/apps/b/"),
            Controller::Flux
        ));

        // If the change edits the path, the live owner is compared with the base revision.
        let mut moving = changed_root(Controller::Flux, flux("./apps/b"));
        moving.owner_before = Some(flux("./apps/a"));
        assert_eq!(
            finding_ids(moving, ReadResult::Found(flux("apps/a")), present()),
            Ok(vec![])
        );

        let argo = |path: &str, server: &str| {
            json!({
                "apiVersion": "argoproj.io/v1alpha1", "kind": "Application",
                "metadata": {"name": "apps", "namespace": "argocd"},
                "spec": {"source": {"path": path}, "destination": {"server": server}},
            })
        };
        let server_a = "https://a.example";
        let server_b = "https://b.example";

        assert!(is_removed(
            &argo("apps/b", server_a),
            &argo("apps/a", server_a),
            Controller::ArgoCd
        ));
        assert!(is_removed(
            &argo("apps/a", server_b),
            &argo("apps/a", server_a),
            Controller::ArgoCd
        ));
        assert!(!is_removed(
            &argo("apps/a", server_a),
            &argo("./apps/a", server_a),
            Controller::ArgoCd
        ));
    }
}
