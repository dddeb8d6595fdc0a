//! Tests how live Applications settle the owners of an `ApplicationSet`.

use serde_json::{Value, json};

use super::deployers::{WEB, application_set};
use super::*;
use crate::model::config::Config;

const SET_FILE: &str = "argocd/apps.yaml";

/// Returns a repository with two folders, and a set that deploys `folder` for each cluster.
fn repository(folder: &str) -> TestRepo {
    TestRepo::new(&[
        (SET_FILE, &application_set("clusters: {}", folder)),
        ("apps/east/kustomization.yaml", "resources: [web.yaml]"),
        ("apps/east/web.yaml", WEB),
        ("apps/west/kustomization.yaml", "resources: [web.yaml]"),
        ("apps/west/web.yaml", WEB),
    ])
}

fn live_application(set: &str, folder: &str, cluster: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": "east",
            "namespace": "argocd",
            "ownerReferences": [{"kind": "ApplicationSet", "name": set}],
        },
        "spec": {
            "source": {"path": folder},
            "destination": {"name": cluster, "namespace": "team-east"},
        },
    })
}

fn settle(repo: &TestRepo, application: &Value) -> Deployers {
    let mut live = LiveApplications::default();
    live.add(
        &repo.deployers().unsettled_sets[0],
        [application].into_iter(),
    );

    let paths = repo.paths();
    let tree = IndexedTree::read_with(repo, &paths, &[], &Config::default(), &live).unwrap();
    tree.deployers().unwrap()
}

/// Returns the namespace of each owner of `apps/east`, and whether that owner is settled.
fn east_owners(deployers: &Deployers) -> Vec<(Option<&str>, bool)> {
    let owners = deployers.owners(&path("apps/east")).iter();
    owners
        .map(|entry| (entry.owner.namespace.as_deref(), entry.doubt.is_none()))
        .collect()
}

#[test]
fn a_live_application_replaces_the_prediction_with_its_path() {
    let application = live_application("apps", "apps/east", "in-cluster");

    let deployers = settle(&repository("apps/east"), &application);

    assert_eq!(east_owners(&deployers), [(Some("team-east"), true)]);
}

#[test]
fn an_unknown_path_may_still_lead_to_the_folder_of_another_site() {
    let repo = repository("apps/{{name}}");
    let application = live_application("apps", "apps/east", "in-cluster");

    let deployers = settle(&repo, &application);

    assert_eq!(east_owners(&deployers), [(Some("team-east"), true)]);
    let readers = [path("apps/west")].into();
    let west = deployers.classify_unowned(&repo, &path("apps/west/web.yaml"), &readers);
    assert!(matches!(west, Ok(Some(UnownedFile::Unsure { .. }))));
}

#[test]
fn an_application_for_another_cluster_gives_only_its_settings() {
    let application = live_application("apps", "apps/east", "east");

    let deployers = settle(&repository("apps/{{name}}"), &application);

    assert_eq!(east_owners(&deployers), [(Some("team-east"), false)]);
}

#[test]
fn an_application_of_another_set_settles_nothing() {
    let application = live_application("others", "apps/east", "in-cluster");

    let deployers = settle(&repository("apps/{{name}}"), &application);

    assert_eq!(east_owners(&deployers), []);
}

#[test]
fn only_a_live_set_with_the_same_paths_names_applications() {
    let sets = repository("apps/{{name}}").deployers().unsettled_sets;
    let count_applications = |folder: &str| {
        let live_set = json!({
            "spec": {"template": {"spec": {"source": {"path": folder}}}},
            "status": {"resources": [{"name": "east"}]},
        });
        sets[0].list_applications(&live_set).len()
    };

    assert_eq!(count_applications("apps/{{name}}"), 1);
    assert_eq!(count_applications("staging/{{name}}"), 0);
}

#[test]
fn a_set_differs_if_a_parameter_does_that_only_a_function_reads() {
    let unsettled_sets = |name: &str| {
        let set = application_set("git: {files: [{path: site.yaml}]}", "apps/{{name}}")
            .replace(
                "spec:\n  generators",
                "spec:\n  goTemplate: true\n  generators",
            )
            .replace("{{name}}", "{{.name | lower}}");
        let parameters = format!("name: {name}");
        let repo = TestRepo::new(&[(SET_FILE, &set), ("site.yaml", &parameters)]);
        repo.deployers().unsettled_sets
    };

    assert_eq!(unsettled_sets("East"), unsettled_sets("East"));
    assert_ne!(unsettled_sets("East"), unsettled_sets("West"));
}
