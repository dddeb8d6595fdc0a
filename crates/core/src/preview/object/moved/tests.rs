//! Tests of objects that move between roots, for each order in which the two controllers can run.
//!
//! A root is a deployed folder, and its owner is the Kustomization or Application that applies it.

use serde_json::{Value, json};

use crate::model::live::{ErrorReason, LiveData};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::preview::controller::find_controller;
use crate::preview::controller::target::DeployTarget;
use crate::preview::fixtures::{METHODS, applied, cluster, default_options, live_state};
use crate::preview::{
    ApplyMethod, ObjectAction, ObjectPreview, RootChange, RootController, RootPreview,
    SharedPreviewData, preview_root,
};

/// Returns an owner called `name` that deploys the folder of the same name. The live objects of the
/// fixtures belong to the owner `pxc`.
fn owner(method: ApplyMethod, name: &str) -> Value {
    let mut owner = crate::preview::fixtures::owner(method);
    owner["metadata"]["name"] = name.into();
    let source = if method.is_flux() {
        "/spec/path"
    } else {
        "/spec/source/path"
    };
    *owner.pointer_mut(source).unwrap() = format!("./{name}").into();
    owner
}

/// Moves an object from the root `pxc` to the root `new`, whose owners are `from` and `to`.
/// Returns its previews in the old and the new root.
fn preview_move(
    applied_with: ApplyMethod,
    from: &Value,
    to: &Value,
) -> (ObjectPreview, ObjectPreview) {
    let before = cluster(3, &json!({}));
    let after = cluster(4, &json!({}));
    let mut live = live_state(&[applied(&before, applied_with)], from.clone());
    live.objects.insert(
        Object::new(to.clone()).id,
        crate::model::live::ReadResult::Found(to.clone()),
    );
    let [old, new] = preview_roots(&before, &after, from, to, &live);

    (
        old.objects.into_iter().next().unwrap(),
        new.objects.into_iter().next().unwrap(),
    )
}

fn preview_roots(
    before: &Value,
    after: &Value,
    from: &Value,
    to: &Value,
    live: &LiveData,
) -> [RootPreview; 2] {
    let objects = |value: &Value| vec![Object::new(value.clone())];
    let path = |path: &str| RepoPath::parse(path).unwrap();
    let old = RootChange {
        path: path("pxc"),
        before: objects(before),
        after: Vec::new(),
        in_base: true,
        in_head: false,
    };

    let new = RootChange {
        path: path("new"),
        before: Vec::new(),
        after: objects(after),
        in_base: false,
        in_head: true,
    };
    let controller_for = |root_change: &RootChange, owner: &Value| -> RootController {
        find_controller(std::slice::from_ref(owner), live, root_change, None)
    };
    let old_controller = controller_for(&old, from);
    let new_controller = controller_for(&new, to);
    let options = default_options();
    let both = [(&old, &old_controller), (&new, &new_controller)];
    let shared = SharedPreviewData::new(&both, live, &options);
    let preview_root =
        |root_change, controller| preview_root(root_change, controller, live, &options, &shared);

    [
        preview_root(&old, &old_controller),
        preview_root(&new, &new_controller),
    ]
}

fn move_message(object: &ObjectPreview) -> &str {
    &object
        .findings
        .iter()
        .find(|finding| finding.id == "moves-root")
        .unwrap()
        .message
}

fn reports_deletion(object: &ObjectPreview) -> bool {
    object.action == ObjectAction::Delete
        || object
            .findings
            .iter()
            .any(|finding| finding.id == "deletes-data")
}

#[test]
fn outcome_is_unknown_if_the_controllers_can_run_in_either_order() {
    for method in METHODS {
        let (old, new) = preview_move(method, &owner(method, "pxc"), &owner(method, "new"));
        let reasons = [&old, &new].map(|object| object.error.as_ref().map(|error| error.reason));
        assert_eq!(
            (old.action, new.action),
            (ObjectAction::CannotTell, ObjectAction::CannotTell),
            "{method:?}"
        );
        assert_eq!(reasons, [Some(ErrorReason::Undecided); 2], "{method:?}");
        assert!(
            !reports_deletion(&old)
                && old.effective_changes.is_empty()
                && new.effective_changes.is_empty()
        );

        // The intended change is relative to the old root, so it is the size and not the whole
        // object.
        assert_eq!(
            new.intended_changes
                .iter()
                .map(|change| change.path.as_str())
                .collect::<Vec<_>>(),
            ["spec.pxc.size"]
        );
        assert_eq!(new.drift, [], "{method:?}");
    }

    let (old, new) = preview_move(
        ApplyMethod::Flux,
        &owner(ApplyMethod::Flux, "pxc"),
        &owner(ApplyMethod::Flux, "new"),
    );
    let message = "`Kustomization flux-system/pxc` may delete it before `Kustomization flux-system/new` takes it over, or after: which comes first is not known";

    assert_eq!(
        move_message(&old),
        format!("moves to the root `new`: {message}")
    );
    assert_eq!(
        move_message(&new),
        format!("comes from the root `pxc`: {message}")
    );

    let hint = "kubectl annotate perconaxtradbcluster.pxc.percona.com cluster1 -n pxc kustomize.toolkit.fluxcd.io/prune=disabled";
    assert_eq!(old.error.unwrap().hint_text().as_deref(), Some(hint));
}

#[test]
fn renaming_the_folder_of_an_owner_keeps_the_object() {
    for method in METHODS {
        let same = owner(method, "pxc");
        let (old, new) = preview_move(method, &same, &same);
        assert_eq!(
            (old.action, new.action, reports_deletion(&old)),
            (ObjectAction::Unchanged, ObjectAction::Change, false),
            "{method:?}"
        );
        assert_eq!(
            new.effective_changes
                .iter()
                .map(|change| change.path.as_str())
                .collect::<Vec<_>>(),
            ["spec.pxc.size"]
        );
    }
}

#[test]
fn a_controller_that_does_not_prune_hands_over() {
    for method in METHODS {
        let mut from = owner(method, "pxc");
        let prune = if method.is_flux() {
            "/spec/prune"
        } else {
            "/spec/syncPolicy/automated/prune"
        };
        *from.pointer_mut(prune).unwrap() = false.into();
        let (old, new) = preview_move(method, &from, &owner(method, "new"));

        assert_eq!(
            (old.action, new.action),
            (ObjectAction::Unchanged, ObjectAction::Change),
            "{method:?}"
        );
        assert!(
            !new.findings
                .iter()
                .any(|finding| finding.id == "adopts-object")
        );
        assert!(
            move_message(&new).contains("does not delete it"),
            "{}",
            move_message(&new)
        );
    }
}

#[test]
fn paused_controller_runs_second() {
    let suspended = |name: &str| {
        let mut owner = owner(ApplyMethod::Flux, name);
        owner["spec"]["suspend"] = true.into();
        owner
    };
    let (old, new) = preview_move(
        ApplyMethod::Flux,
        &suspended("pxc"),
        &owner(ApplyMethod::Flux, "new"),
    );

    assert_eq!(
        (old.action, new.action),
        (ObjectAction::Unchanged, ObjectAction::Change)
    );

    let (old, new) = preview_move(
        ApplyMethod::Flux,
        &owner(ApplyMethod::Flux, "pxc"),
        &suspended("new"),
    );
    assert_eq!(
        (old.action, new.action, reports_deletion(&old)),
        (ObjectAction::Delete, ObjectAction::Create, true)
    );

    let manual = {
        let mut owner = owner(ApplyMethod::ArgoCd, "new");
        owner["spec"]["syncPolicy"] = json!({});
        owner
    };
    let (old, new) = preview_move(
        ApplyMethod::ArgoCd,
        &owner(ApplyMethod::ArgoCd, "pxc"),
        &manual,
    );

    assert_eq!(
        (old.action, new.action, reports_deletion(&old)),
        (ObjectAction::Delete, ObjectAction::Create, true)
    );
}

#[test]
fn dependent_kustomization_runs_second() {
    let from_source = |name: &str, depends_on: Option<&str>| {
        let mut owner = owner(ApplyMethod::Flux, name);
        owner["spec"]["sourceRef"] = json!({"kind": "GitRepository", "name": "fleet"});
        owner["spec"]["dependsOn"] = depends_on.map_or_default(|name| json!([{"name": name}]));
        owner
    };

    let actions = |from: &Value, to: &Value| {
        let (old, new) = preview_move(ApplyMethod::Flux, from, to);
        (old.action, new.action)
    };
    let old = from_source("pxc", None);
    let new = from_source("new", None);
    let kept = actions(&from_source("pxc", Some("new")), &new);

    assert_eq!(kept, (ObjectAction::Unchanged, ObjectAction::Change));
    assert_eq!(
        actions(&old, &from_source("new", Some("pxc"))),
        (ObjectAction::Delete, ObjectAction::Create)
    );

    // With different sources, the dependency may be ready at an older revision.
    let mut elsewhere = from_source("new", Some("pxc"));
    elsewhere["spec"]["sourceRef"]["name"] = "other".into();
    assert_eq!(
        actions(&old, &elsewhere),
        (ObjectAction::CannotTell, ObjectAction::CannotTell)
    );
}

#[test]
fn move_between_flux_and_argo_cd_deletes_the_object() {
    let flux = owner(ApplyMethod::Flux, "pxc");
    let argo = owner(ApplyMethod::ArgoCd, "new");
    let (old, new) = preview_move(ApplyMethod::Flux, &flux, &argo);
    assert_eq!(
        (old.action, new.action),
        (ObjectAction::Delete, ObjectAction::CannotTell)
    );
    assert_eq!(new.error.unwrap().reason, ErrorReason::Undecided);

    // With self-heal, Argo CD restores the object whenever Flux deletes it.
    let mut healing = argo;
    healing["spec"]["syncPolicy"]["automated"]["selfHeal"] = true.into();
    let (old, new) = preview_move(ApplyMethod::Flux, &flux, &healing);
    assert_eq!(
        (old.action, new.action),
        (ObjectAction::Delete, ObjectAction::Create)
    );

    let (old, new) = preview_move(
        ApplyMethod::ArgoCd,
        &owner(ApplyMethod::ArgoCd, "pxc"),
        &owner(ApplyMethod::Flux, "new"),
    );
    assert_eq!(
        (old.action, new.action),
        (ObjectAction::Delete, ObjectAction::Create)
    );
}

#[test]
fn outcome_is_unknown_if_one_owner_switches_between_coexisting_folders() {
    let before = cluster(3, &json!({}));
    let after = cluster(4, &json!({}));
    for method in METHODS {
        let same = owner(method, "pxc");
        let live = live_state(&[applied(&before, method)], same.clone());
        let objects = |value: &Value| vec![Object::new(value.clone())];
        let path = |path: &str| RepoPath::parse(path).unwrap();
        for (old_stays, new_existed) in [(true, false), (false, true)] {
            let old = RootChange {
                path: path("pxc"),
                before: objects(&before),
                after: vec![],
                in_base: true,
                in_head: old_stays,
            };
            let new = RootChange {
                path: path("new"),
                before: vec![],
                after: objects(&after),
                in_base: new_existed,
                in_head: true,
            };

            let controller_for = |root_change: &RootChange| -> RootController {
                find_controller(std::slice::from_ref(&same), &live, root_change, None)
            };
            let old_controller = controller_for(&old);
            let new_controller = controller_for(&new);
            let options = default_options();
            let both = [(&old, &old_controller), (&new, &new_controller)];
            let shared = SharedPreviewData::new(&both, &live, &options);
            let preview_root = |root_change, controller| {
                preview_root(root_change, controller, &live, &options, &shared)
                    .objects
                    .remove(0)
            };
            let old = preview_root(&old, &old_controller);
            let new = preview_root(&new, &new_controller);

            assert_eq!(
                (old.action, new.action),
                (ObjectAction::CannotTell, ObjectAction::CannotTell),
                "{method:?}"
            );
            assert!(
                !reports_deletion(&old)
                    && move_message(&old).contains("which comes first is not known"),
                "{}",
                move_message(&old)
            );
        }
    }
}

/// What the preview knows about two owners, apart from their identical names.
#[derive(Clone, Copy, PartialEq)]
enum Evidence {
    Nothing,
    DifferentFolders,
    /// Only the new owner has a `kubeConfig`.
    DifferentKubeConfigs,
}

#[test]
fn roots_of_two_clusters_hand_nothing_over() {
    let method = ApplyMethod::Flux;
    let same = owner(method, "pxc");
    let other = owner(method, "new");
    let before = cluster(3, &json!({}));
    let after = cluster(4, &json!({}));
    let live = live_state(&[applied(&before, method)], same.clone());
    let old = RootChange {
        path: RepoPath::parse("pxc").unwrap(),
        before: vec![Object::new(before)],
        after: Vec::new(),
        in_base: true,
        in_head: true,
    };
    let new = RootChange {
        path: RepoPath::parse("new").unwrap(),
        before: Vec::new(),
        after: vec![Object::new(after)],
        in_base: true,
        in_head: true,
    };

    // Returns the action in the old root, and whether a move is reported.
    let outcome = |evidence: Evidence| {
        let controller_for = |root_change: &RootChange, git: &Value| {
            let controller = find_controller(std::slice::from_ref(&same), &live, root_change, None);
            if evidence == Evidence::DifferentFolders {
                controller.with_git_owners(Some(git), Some(git))
            } else {
                controller
            }
        };

        let old_controller = controller_for(&old, &same);
        let mut new_controller = controller_for(&new, &other);
        if evidence == Evidence::DifferentKubeConfigs {
            let mut remote = same.clone();
            remote["spec"]["kubeConfig"] = json!({"secretRef": {"name": "b"}});
            new_controller.target = DeployTarget::from_owner(&remote);
        }

        let options = default_options();
        let both = [(&old, &old_controller), (&new, &new_controller)];
        let shared = SharedPreviewData::new(&both, &live, &options);
        let preview = preview_root(&old, &old_controller, &live, &options, &shared);
        (
            preview.objects[0].action,
            preview.objects[0]
                .findings
                .iter()
                .any(|finding| finding.id == "moves-root"),
        )
    };

    // Nothing shows that the clusters differ, so this may be a move.
    assert_eq!(outcome(Evidence::Nothing), (ObjectAction::CannotTell, true));

    // Two owners with the same name and different folders in one commit must be on different
    // clusters.
    assert_eq!(
        outcome(Evidence::DifferentFolders),
        (ObjectAction::Delete, false)
    );

    // So must two owners of which only one has a `kubeConfig`.
    assert_eq!(
        outcome(Evidence::DifferentKubeConfigs),
        (ObjectAction::Delete, false)
    );
}
