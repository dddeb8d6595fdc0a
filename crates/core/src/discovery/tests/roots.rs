//! Tests for choosing the roots of a repository, and for finding the incident records in them.
//!
//! A root is a folder that is deployed as a unit, and its owner is the Flux or Argo CD object that
//! deploys it.

use super::*;

#[test]
fn an_app_of_apps_is_followed_to_the_folder_that_holds_the_cluster() {
    let discovery = TestRepo::new(&[
        ("bootstrap/root.yaml", &argo("root", "{path: apps}")),
        ("apps/pxc.yaml", &argo("pxc", "{path: pxc}")),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "pxc");
    assert_eq!(
        discovery.roots[0].owner.as_ref().unwrap().display_name,
        "Application argocd/pxc"
    );
}

#[test]
fn top_level_kustomization_is_the_root_if_there_is_no_owner() {
    let discovery = TestRepo::new(&[
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("prod/kustomization.yaml", "resources: [../mid]"),
        ("mid/kustomization.yaml", "components: [../part]"),
        (
            "part/kustomization.yaml",
            "kind: Component\nresources: [../base]",
        ),
        (
            "unused/kustomization.yaml",
            "kind: Component\nresources: [../base]",
        ),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "prod");
    assert_eq!(unowned_root_paths(&discovery), "prod");
    assert!(discovery.findings.is_empty());
}

#[test]
fn generated_paths_are_reported_only_if_a_root_has_no_owner() {
    let set = "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nspec: {generators: [{scmProvider: {}}], \
               template: {spec: {source: {path: '{{path}}'}}}}\n";
    let template =
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\n{{- if x }}\nspec:\n{{ end }}\n";
    let rest = [
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let mut files = vec![("set.yaml", set), ("chart/app.yaml", template)];
    files.extend(rest);
    let discovery = TestRepo::new(&files).discover();

    assert_eq!(finding_ids(&discovery), ["owner-generated"]);
    assert!(
        discovery.findings[0]
            .message
            .contains("`chart/app.yaml`, `set.yaml`"),
        "{}",
        discovery.findings[0].message
    );

    let owner = argo("pxc", "{path: pxc}");
    files.push(("owner.yaml", &owner));
    assert!(TestRepo::new(&files).discover().findings.is_empty());
}

#[test]
fn two_objects_on_one_folder_are_one_root_and_a_warning() {
    let discovery = TestRepo::new(&[
        ("one.yaml", &argo("one", "{path: pxc}")),
        ("two.yaml", &flux("two", "pxc")),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "pxc");
    assert_eq!(finding_ids(&discovery), ["root-shared"]);
    assert_eq!(discovery.roots[0].owners().count(), 2);
    assert_eq!(discovery.roots[0].restrictor, Restrictor::None);
}

#[test]
fn owners_of_one_name_are_told_apart_by_their_files() {
    let discovery = TestRepo::new(&[
        ("eu.yaml", &flux("db", "pxc")),
        ("us.yaml", &flux("db", "pxc")),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .discover();

    assert_eq!(finding_ids(&discovery), ["root-shared"]);
    let message = &discovery.findings[0].message;
    assert!(message.contains("`eu.yaml`"), "{message}");
    assert!(message.contains("`us.yaml`"), "{message}");
}

#[test]
fn incidents_are_found_by_name_and_marker() {
    let discovery = TestRepo::new(&[
        (
            "pxc/recovery/minio-a-1122/incident.yaml",
            "apiVersion: leeward/v1\nkind: Incident\n",
        ),
        ("pxc/recovery/other/incident.yaml", "apiVersion: other/v1\n"),
        ("docs/incident.yaml", "apiVersion: leeward/v1\n"),
    ])
    .discover();

    assert_eq!(discovery.incidents.len(), 1);
    assert_eq!(discovery.incidents[0].root, path("pxc"));
}
