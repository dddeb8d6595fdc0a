//! Tests of controllers that follow another revision or repository than the target of the merge,
//! and of sources that are unread, suspended or need a second merge.

use serde_json::{Value, json};

use crate::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use crate::model::object::Object;
use crate::preview::controller::find_controller;
use crate::preview::fixtures::{
    application, applied, changed_root, cluster, default_options, kustomization, live_state,
    preview,
};
use crate::preview::{ApplyMethod, MergeTarget, ObjectAction, PreviewOptions, RootPreview};

/// Options for a merge into the default branch, `main`.
fn merge_into_main() -> PreviewOptions {
    let remote_urls = vec!["ssh://git.example.org:2222/dba/fleet.git".to_owned()];
    PreviewOptions {
        merge_target: MergeTarget {
            branch: Some("main".into()),
            is_default: Some(true),
            remote_urls,
        },
        ..default_options()
    }
}

/// A Kustomization whose source is the `GitRepository` named `fleet`.
fn owner() -> Value {
    let mut owner = kustomization();
    owner["spec"]["sourceRef"] = json!({"kind": "GitRepository", "name": "fleet"});
    owner
}

/// Previews a change of the cluster size. `source` is a Flux source and the result of reading it.
fn preview_resize(
    method: ApplyMethod,
    owner: &Value,
    source: Option<(Value, ReadResult)>,
    options: &PreviewOptions,
) -> RootPreview {
    let before = cluster(3, &json!({}));
    let after = cluster(4, &json!({}));
    let mut live = live_state(&[applied(&before, method)], owner.clone());
    live.objects
        .extend(source.map(|(value, reading)| (Object::new(value).id, reading)));
    let root_change = changed_root(&[&before], &[&after]);
    let controller = find_controller(std::slice::from_ref(owner), &live, &root_change, None);
    preview(&root_change, &controller, &live, options)
}

fn repository(spec: &Value) -> Value {
    json!({"apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
        "metadata": {"name": "fleet", "namespace": "flux-system"}, "spec": spec})
}

/// Returns the [`outcome`] for a `GitRepository` with the given `spec`.
fn flux_outcome(spec: &Value, options: &PreviewOptions) -> (ObjectAction, Option<String>) {
    let source = repository(spec);
    let preview = preview_resize(
        ApplyMethod::Flux,
        &owner(),
        Some((source.clone(), ReadResult::Found(source))),
        options,
    );
    outcome(&preview)
}

/// Returns the action for the root's object, and the message about its source, if any.
fn outcome(preview: &RootPreview) -> (ObjectAction, Option<String>) {
    let object = &preview.objects[0];
    assert_eq!(object.intended_changes.len(), 1);
    // Git always changes the size. That has an effect only if the action is `Change`.
    assert_eq!(
        object.effective_changes.is_empty(),
        object.action != ObjectAction::Change
    );

    let ids = [
        "owner-follows-other",
        "owner-of-other-repository",
        "source-not-read",
        "source-absent",
        "source-not-git",
    ];
    let reported = preview
        .findings
        .iter()
        .find(|finding| ids.contains(&finding.id));

    (
        object.action,
        reported.map(|finding| finding.message.clone()),
    )
}

/// Returns the expected [`outcome`] when `owner` follows another revision.
fn follows_other(owner: &str, revision: &str) -> (ObjectAction, Option<String>) {
    let message = format!(
        "`{owner}` follows {revision}: merging into `main` changes nothing there until it follows that"
    );
    (ObjectAction::Unchanged, Some(message))
}

#[test]
fn flux_follows_the_first_of_the_fields_that_is_set() {
    let name = "Kustomization flux-system/pxc";
    let commit = "0123456789012345678901234567890123456789";
    let follows_main = (ObjectAction::Change, None);
    let outcome_for = |reference: Value| {
        flux_outcome(
            &json!({"url": "https://git.example.org/dba/fleet", "ref": reference}),
            &merge_into_main(),
        )
    };

    // The order of precedence is `commit`, `name`, `semver`, `tag`, `branch`.
    assert_eq!(outcome_for(json!({"branch": "main"})), follows_main);
    assert_eq!(
        outcome_for(json!({"name": "refs/heads/main", "branch": "old"})),
        follows_main
    );
    assert_eq!(
        outcome_for(json!({"branch": "release"})),
        follows_other(name, "the branch `release`")
    );
    assert_eq!(
        outcome_for(Value::Null),
        follows_other(name, "the branch `master`")
    );
    assert_eq!(
        outcome_for(json!({"branch": "main", "tag": "v1"})),
        follows_other(name, "the tag `v1`")
    );
    assert_eq!(
        outcome_for(json!({"semver": ">=1.0", "tag": "v1"})),
        follows_other(name, "the tags of `>=1.0`")
    );
    assert_eq!(
        outcome_for(json!({"branch": "main", "commit": commit})),
        follows_other(name, &format!("the commit `{commit}`"))
    );
    assert_eq!(
        outcome_for(json!({"name": "refs/pull/1/head"})),
        follows_other(name, "the reference `refs/pull/1/head`")
    );
}

#[test]
fn argo_cd_follows_the_target_of_the_source_of_the_root() {
    let outcome_for = |target: Value, options: &PreviewOptions| {
        let mut owner = application(&[]);
        owner["spec"]["source"]["targetRevision"] = target;
        outcome(&preview_resize(ApplyMethod::ArgoCd, &owner, None, options))
    };
    let name = "Application argocd/pxc";

    for followed in [
        json!("main"),
        json!("HEAD"),
        Value::Null,
        json!("refs/heads/main"),
    ] {
        assert_eq!(
            outcome_for(followed, &merge_into_main()),
            (ObjectAction::Change, None)
        );
    }

    assert_eq!(
        outcome_for(json!("v1.2.3"), &merge_into_main()),
        follows_other(name, "`v1.2.3`")
    );

    let with_default = |is_default| {
        let mut options = merge_into_main();
        options.merge_target.is_default = is_default;
        options
    };
    assert_eq!(
        outcome_for(json!("HEAD"), &with_default(Some(false))),
        follows_other(name, "the default branch of its repository")
    );
    assert_eq!(
        outcome_for(json!("HEAD"), &with_default(None)),
        (ObjectAction::Change, None)
    );

    let mut owner = application(&[]);
    owner["spec"]["source"] = Value::Null;
    owner["spec"]["sources"] = json!([{"path": "values", "targetRevision": "v1"}, {"path": "./pxc", "targetRevision": "main"}]);
    assert_eq!(
        outcome(&preview_resize(
            ApplyMethod::ArgoCd,
            &owner,
            None,
            &merge_into_main()
        )),
        (ObjectAction::Change, None)
    );
}

#[test]
fn base_without_a_branch_name_only_rules_out_pinned_revisions() {
    let unnamed = PreviewOptions {
        merge_target: MergeTarget {
            branch: None,
            ..merge_into_main().merge_target
        },
        ..merge_into_main()
    };

    assert_eq!(
        flux_outcome(&json!({"ref": {"branch": "release"}}), &unnamed),
        (ObjectAction::Change, None)
    );

    let message = "`Kustomization flux-system/pxc` follows the tag `v1`: merging into a branch changes nothing there until it follows that";
    assert_eq!(
        flux_outcome(&json!({"ref": {"tag": "v1"}}), &unnamed),
        (ObjectAction::Unchanged, Some(message.to_owned()))
    );
}

#[test]
fn detects_another_repository_by_path_and_hides_its_credentials() {
    let outcome_for = |url: &str| {
        flux_outcome(
            &json!({"url": url, "ref": {"branch": "main"}}),
            &merge_into_main(),
        )
    };

    for same in [
        "https://user:pw@git.internal/dba/fleet",
        "git@git.example.org:dba/fleet.git",
        "ssh://git@h/scm/DBA/fleet",
    ] {
        assert_eq!(outcome_for(same), (ObjectAction::Change, None), "{same}");
    }

    let (action, reported) = outcome_for("https://user:geheim@git.example.org/dba/other.git");
    let message = "`Kustomization flux-system/pxc` applies `https://git.example.org/dba/other.git`, which is not a remote of this repository: unless both are the same, merging changes nothing there";
    assert_eq!(
        (action, reported.as_deref()),
        (ObjectAction::CannotTell, Some(message))
    );

    // A local path cannot be compared with a URL.
    let local_only = PreviewOptions {
        merge_target: MergeTarget {
            remote_urls: vec!["/srv/fleet.git".into()],
            ..merge_into_main().merge_target
        },
        ..merge_into_main()
    };

    assert_eq!(
        flux_outcome(
            &json!({"url": "https://h/a/b", "ref": {"branch": "main"}}),
            &local_only
        ),
        (ObjectAction::Change, None)
    );
}

#[test]
fn reports_an_unread_absent_or_non_git_source() {
    let outcome_for = |reading: ReadResult| {
        outcome(&preview_resize(
            ApplyMethod::Flux,
            &owner(),
            Some((repository(&json!({})), reading)),
            &merge_into_main(),
        ))
    };

    let unread = |why: &str| {
        let message = format!(
            "the revision that it follows is not known: `GitRepository flux-system/fleet` was not read ({why})"
        );
        (ObjectAction::Change, Some(message))
    };

    assert_eq!(
        outcome_for(ReadResult::Unread(RequestError::new(
            ErrorReason::Forbidden,
            "no"
        ))),
        unread("no")
    );
    assert_eq!(
        outcome_for(ReadResult::Absent(Absence::Kind)),
        unread("the API server does not know this kind")
    );

    let absent =
        "`GitRepository flux-system/fleet` is not in the cluster: nothing is applied without it";
    assert_eq!(
        outcome_for(ReadResult::Absent(Absence::Object)),
        (ObjectAction::Change, Some(absent.to_owned()))
    );

    let mut with_oci_source = owner();
    with_oci_source["spec"]["sourceRef"] = json!({"kind": "OCIRepository", "name": "fleet"});
    let (_, reported) = outcome(&preview_resize(
        ApplyMethod::Flux,
        &with_oci_source,
        None,
        &merge_into_main(),
    ));

    let message = "it is built from `OCIRepository flux-system/fleet`: a merge takes effect only once that is updated from Git";
    assert_eq!(reported.as_deref(), Some(message));
}

#[test]
fn other_revision_suppresses_drift_and_other_findings() {
    let source = repository(&json!({"ref": {"tag": "v1"}}));
    let mut owner = owner();
    owner["status"] = json!({"inventory": {"entries": [{"id": "pxc_old__ConfigMap", "v": "v1"}]}});
    let preview = preview_resize(
        ApplyMethod::Flux,
        &owner,
        Some((source.clone(), ReadResult::Found(source))),
        &merge_into_main(),
    );

    assert!(
        preview
            .objects
            .iter()
            .all(|object| object.drift.is_empty() && object.findings.is_empty())
    );
    assert_eq!(
        preview
            .findings
            .iter()
            .map(|finding| finding.id)
            .collect::<Vec<_>>(),
        ["owner-follows-other"]
    );
}

#[test]
fn reports_a_suspended_source() {
    let source = repository(&json!({"ref": {"branch": "main"}, "suspend": true}));
    let preview = preview_resize(
        ApplyMethod::Flux,
        &owner(),
        Some((source.clone(), ReadResult::Found(source))),
        &merge_into_main(),
    );
    let reported = preview
        .findings
        .iter()
        .find(|finding| finding.id == "suspended")
        .unwrap();
    let message = "`GitRepository flux-system/fleet` is suspended: merging changes nothing until it is resumed";
    let hint = "flux resume source git fleet --namespace flux-system";

    assert_eq!(
        (reported.message.as_str(), reported.hint_text().as_deref()),
        (message, Some(hint))
    );
}

#[test]
fn matches_azure_devops_urls_and_keeps_drift_for_another_repository() {
    let remote_urls = vec!["git@ssh.dev.azure.com:v3/org/proj/repo".to_owned()];
    let azure = PreviewOptions {
        merge_target: MergeTarget {
            remote_urls,
            ..merge_into_main().merge_target
        },
        ..merge_into_main()
    };

    let source = |name: &str| {
        repository(
            &json!({"url": format!("https://org@dev.azure.com/org/proj/_git/{name}"), "ref": {"branch": "main"}}),
        )
    };
    assert_eq!(
        flux_outcome(&source("repo")["spec"], &azure),
        (ObjectAction::Change, None)
    );

    // With another repository, a live size of 5 instead of Git's 3 is still reported as drift.
    let before = cluster(3, &json!({}));
    let mut live = live_state(
        &[applied(&cluster(5, &json!({})), ApplyMethod::Flux)],
        owner(),
    );
    live.objects.insert(
        Object::new(source("other")).id,
        ReadResult::Found(source("other")),
    );
    let root_change = changed_root(&[&before], &[&before]);
    let controller = find_controller(&[owner()], &live, &root_change, None);
    let object = preview(&root_change, &controller, &live, &azure)
        .objects
        .remove(0);
    let drift: Vec<&str> = object
        .drift
        .iter()
        .map(|change| change.path.as_str())
        .collect();

    assert_eq!(
        (object.action, drift),
        (ObjectAction::CannotTell, vec!["spec.pxc.size"])
    );
}

#[test]
fn manifests_of_a_hydrator_may_need_a_second_merge() {
    let mut owner = application(&[]);
    owner["spec"]["source"] = Value::Null;
    owner["spec"]["sourceHydrator"] = json!({"drySource": {"path": "pxc", "targetRevision": "main"},
        "syncSource": {"path": "pxc", "targetBranch": "live"}, "hydrateTo": {"targetBranch": "next"}});
    let preview = preview_resize(ApplyMethod::ArgoCd, &owner, None, &merge_into_main());
    assert_eq!(outcome(&preview), (ObjectAction::Change, None));

    let reported = preview
        .findings
        .iter()
        .find(|finding| finding.id == "not-automated")
        .unwrap();
    let message = "Argo CD writes the manifests to the branch `next`: merging changes nothing until somebody merges that into `live`";

    assert_eq!(reported.message, message);
}
