//! Tests for *plain* folders, whose manifests Flux or Argo CD applies without a kustomization.
//!
//! A root is a folder that is deployed as a unit. `root_paths` shows a plain one in brackets.

use super::*;

#[test]
fn a_plain_folder_lists_what_flux_applies_there() {
    let tree = TestRepo::new(&[
        (
            "flux.yaml",
            &flux_with_spec("pxc", "./apps", "  suspend: true\n"),
        ),
        ("apps/pxc/cr.yaml", CLUSTER),
        ("apps/pxc/secret.yml", "kind: Secret"),
        ("apps/pxc/notes.txt", "x"),
        ("apps/pxc/values.json", "{}"),
        ("apps/web/kustomization.yaml", "resources: [a.yaml]"),
        ("apps/web/a.yaml", "kind: Service"),
        ("apps/.sops.yaml", "x: 1"),
    ]);

    let discovery = tree.discover();
    assert_eq!(root_paths(&discovery), "[apps]");
    let root = &discovery.roots[0];
    assert_eq!(
        root.manifests,
        [
            path("apps/pxc/cr.yaml"),
            path("apps/pxc/secret.yml"),
            path("apps/web")
        ]
    );
    assert_eq!(
        root.owner.as_ref().unwrap().suspension_reason.as_deref(),
        Some("spec.suspend: true")
    );
    assert_eq!(
        root.missing_kustomization_error()
            .unwrap()
            .hint_text()
            .as_deref(),
        Some("--create-kustomization")
    );
}

#[test]
fn a_kustomization_inside_a_folder_that_flux_generates_is_the_root() {
    let tree = TestRepo::new(&[
        ("flux.yaml", &flux("all", "./")),
        ("apps/pxc/cr.yaml", CLUSTER),
        ("apps/pxc/kustomization.yaml", "resources: [cr.yaml]"),
        (
            "apps/pxc/inner/kustomization.yaml",
            "resources: [../cr.yaml]",
        ),
    ]);

    let discovery = tree.discover();
    assert_eq!(root_paths(&discovery), "apps/pxc");
    assert_eq!(discovery.roots[0].restrictor, Restrictor::None);
    assert_eq!(tree.root_at("apps/pxc").unwrap(), discovery.roots[0]);
}

#[test]
fn argo_reads_subfolders_only_with_recurse() {
    let discover_with_recurse = |recurse: &str| {
        TestRepo::new(&[
            (
                "app.yaml",
                &argo(
                    "pxc",
                    &format!("{{path: apps, directory: {{recurse: {recurse}}}}}"),
                ),
            ),
            (
                "apps/cr.json",
                "{\"apiVersion\": \"pxc.percona.com/v1\", \"kind\": \"PerconaXtraDBCluster\"}",
            ),
            ("apps/skip.yaml", "# +argocd:skip-file-rendering\n"),
            ("apps/below/secret.yaml", "kind: Secret"),
        ])
        .discover()
    };

    assert_eq!(
        discover_with_recurse("false").roots[0].manifests,
        [path("apps/cr.json")]
    );
    assert_eq!(
        discover_with_recurse("true").roots[0].manifests,
        [path("apps/below/secret.yaml"), path("apps/cr.json")]
    );
    assert!(!unowned_root_paths(&discover_with_recurse("true")).contains("apps"));
}

#[test]
fn a_patch_is_reported_only_if_no_kustomization_uses_it() {
    let is_reported = |patches: &str| {
        let kustomization = format!("resources: [cr.yaml]\n{patches}");
        let tree = TestRepo::new(&[
            ("pxc/cr.yaml", CLUSTER),
            ("pxc/patch.yaml", CLUSTER),
            ("pxc/kustomization.yaml", &kustomization),
        ]);
        finding_ids(&tree.discover()).contains(&"cluster-unreached")
    };

    assert!(is_reported(""));
    assert!(!is_reported("patches: [{path: patch.yaml}]"));
    assert!(!is_reported("patchesStrategicMerge: [patch.yaml]"));
}

#[test]
fn a_cluster_that_nothing_includes_is_a_plain_root_only_when_there_is_no_other() {
    let mut files = vec![("deploy/cr.yaml", CLUSTER)];
    let discovery = TestRepo::new(&files).discover();
    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("[deploy]", vec![])
    );

    files.extend([
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ]);
    assert_eq!(root_paths(&TestRepo::new(&files).discover()), "pxc");
}

#[test]
fn argo_directory_settings_override_a_kustomization() {
    let root_for = |source: &str| {
        let app = argo("pxc", source);
        let tree = [
            ("app.yaml", app.as_str()),
            ("a/cr.yaml", CLUSTER),
            ("a/kustomization.yaml", "resources: [cr.yaml]"),
        ];
        TestRepo::new(&tree).discover().roots.remove(0)
    };

    // `recurse` makes Argo CD ignore the kustomization. The hint lists the applied files.
    let forced_plain = root_for("{path: a, directory: {recurse: true}}");
    assert_eq!(
        (
            forced_plain.kustomization.clone(),
            forced_plain.forced_plain_by.as_deref()
        ),
        (None, Some("spec.source.directory"))
    );

    let hint = |root: &Root| {
        root.missing_kustomization_error()
            .unwrap()
            .hint_text()
            .unwrap()
    };

    assert!(
        hint(&forced_plain).ends_with(r#"in `a` that says only `resources: ["cr.yaml"]`"#),
        "{}",
        hint(&forced_plain)
    );

    // With Jsonnet, the applied files are not known, so the hint cannot list them.
    let app = argo("pxc", "{path: a, directory: {recurse: true}}");
    let with_jsonnet = TestRepo::new(&[
        ("app.yaml", &app),
        ("a/cr.yaml", CLUSTER),
        ("a/b/dashboards.jsonnet", "{}"),
    ])
    .discover()
    .roots
    .remove(0);

    for ambiguous in [
        root_for("{path: a, directory: {jsonnet: {libs: [lib]}}}"),
        with_jsonnet,
    ] {
        assert!(
            hint(&ambiguous).ends_with("lists all that is applied from there today"),
            "{}",
            hint(&ambiguous)
        );
    }

    // The default value has no effect.
    let built = root_for("{path: a, directory: {recurse: false}}");
    assert!(built.missing_kustomization_error().is_none() && built.owner.is_some());
}

#[test]
fn a_named_folder_without_a_kustomization_has_its_manifests() {
    let secret = ("prod/mysql/secret.yaml", "kind: Secret");
    let mut files = vec![
        ("prod/mysql/cr.yaml", CLUSTER),
        ("dev/mysql/cr.yaml", CLUSTER),
        secret,
        ("docs/a.yaml", "a: 1"),
    ];

    assert_eq!(
        TestRepo::new(&files)
            .root_at("prod/mysql")
            .unwrap()
            .manifests,
        [path("prod/mysql/cr.yaml"), path("prod/mysql/secret.yaml")]
    );
    assert_eq!(
        kind_of(&TestRepo::new(&files).root_at("docs").unwrap_err()),
        FailureKind::Refused
    );

    let owner = flux("pxc", "prod/mysql");
    files.push(("flux.yaml", &owner));
    let root = TestRepo::new(&files).root_at("prod/mysql").unwrap();
    assert_eq!(
        root.manifests,
        [path("prod/mysql/cr.yaml"), path("prod/mysql/secret.yaml")]
    );
    assert!(root.owner.is_some());
}
