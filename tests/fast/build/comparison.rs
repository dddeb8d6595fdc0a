//! Tests `--builder verify`, which runs both the built-in builder and kustomize, and fails if they
//! disagree.

use leeward_adapters::builder::{Builder, BuilderChoice, Extent};
use leeward_core::failure::{FailureKind, kind_of};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::restrict::Restrictor;

use crate::support::kustomize_input::memory_tree;
use crate::support::repo;

/// Builds `files` with `script` as a fake kustomize, and returns the error.
fn comparison_error(files: &[(&str, &str)], script: &str) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let program = folder.path().join("kustomize");
    crate::support::script::write_script(&program, script);
    let builder = Builder::new(BuilderChoice::Verify, Some(folder.path().as_os_str()));

    let error = builder
        .build(
            &memory_tree(files),
            &RepoPath::default(),
            Restrictor::RootOnly,
            Extent::Whole,
        )
        .expect_err("the builders differ");
    assert_eq!(kind_of(&error), FailureKind::Refused, "{error:#}");
    format!("{error:#}")
}

const OBJECT: &str = "apiVersion: v1\nkind: A\nmetadata:\n  name: x\n";

#[test]
fn the_error_says_how_the_builders_disagree() {
    let valid_files = [
        ("kustomization.yaml", "resources: [x.yaml]\n"),
        ("x.yaml", OBJECT),
    ];
    assert_eq!(
        comparison_error(&valid_files, "echo 'Error: not today' >&2; exit 1"),
        "failed to build `.`: the two builders differ: only the program fails, not today"
    );

    let duplicate_resource = [
        ("kustomization.yaml", "resources: [x.yaml, x.yaml]\n"),
        ("x.yaml", OBJECT),
    ];
    let text = comparison_error(
        &duplicate_resource,
        "printf 'kind: A\\nmetadata: {name: x}\\n'",
    );
    assert!(
        text.contains("the two builders differ: only the built-in builder fails, `"),
        "{text}"
    );

    // If both fail, the error of the built-in builder is reported.
    let text = comparison_error(&duplicate_resource, "echo 'Error: not today' >&2; exit 1");
    assert!(
        !text.contains("differ") && !text.contains("not today"),
        "{text}"
    );

    let text = comparison_error(
        &valid_files,
        "printf 'apiVersion: v1\\nkind: A\\nmetadata:\\n  name: y\\n'",
    );
    assert!(
        text.ends_with("the two builders differ: `A x` built in, `A y` by the program"),
        "{text}"
    );
}

#[test]
fn an_unsupported_feature_cannot_be_compared() {
    assert_eq!(
        comparison_error(
            &[("kustomization.yaml", "buildMetadata: [originAnnotations]\n")],
            "exit 0"
        ),
        "failed to build `.`: unsupported: `kustomization.yaml` uses `buildMetadata`, which the built-in builder does \
         not support, so there is nothing to compare"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn both_builders_agree_on_partial_builds() {
    let builder = Builder::new(BuilderChoice::Verify, Some(repo::search_path().as_os_str()));
    let cluster = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: c}\n\
              spec: {secretsName: s, b: 2, a: 1}\n";
    let files = memory_tree(&[
        ("base/cr.yaml", cluster),
        (
            "base/more.yaml",
            "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: n}\n\
             ---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: l, annotations: {config.kubernetes.io/local-config: 'true'}}\n\
             ---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec: {template: {spec: {containers: [{name: a, image: i, envFrom: [{secretRef: {name: s}}]}]}}}\n",
        ),
        (
            "base/kustomization.yaml",
            "namePrefix: p-\nresources: [more.yaml, cr.yaml]\nlabels: [{pairs: {a: b}}]\n",
        ),
        (
            "part/kustomization.yaml",
            "kind: Component\npatches: [{patch: \"- {op: add, path: /spec/part, value: 1}\", target: {kind: PerconaXtraDBCluster}}]\n",
        ),
        (
            "prod/kustomization.yaml",
            "resources: [../base]\ncomponents: [../part]\nnamespace: pxc\nnamePrefix: x-\nimages: [{name: i, newTag: t}]\n\
             patches: [{patch: \"- {op: add, path: /spec/own, value: 1}\", target: {kind: PerconaXtraDBCluster}}]\n",
        ),
    ]);

    let root = RepoPath::parse("prod").expect("a path");
    // A build can stop before the root's patches, after them, or at the end.
    for extent in [Extent::Accumulated, Extent::Patched, Extent::Whole] {
        let built = builder.build(&files, &root, Restrictor::RootOnly, extent);
        assert!(
            built.is_ok(),
            "{extent:?}: {:#}",
            built.expect_err("a difference")
        );
    }
}
