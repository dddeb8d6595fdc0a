//! Tests builds by an external `kustomize` or `kubectl`: partial builds, errors, limits and
//! isolation.

use std::time::{Duration, Instant};

use leeward_adapters::builder::{BuildOutput, Builder, BuilderChoice, Extent};
use leeward_core::failure::{FailureKind, hint_of, kind_of};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::Memory;
use leeward_kustomize::restrict::Restrictor;

use crate::build::external_builder;
use crate::support::kustomize_input::memory_tree;

fn path(text: &str) -> RepoPath {
    RepoPath::parse(text).expect("a path")
}

/// Returns the root `prod`, which has a component, a generator, a patch, a namespace and a name
/// prefix.
fn layered_tree() -> Memory {
    memory_tree(&[
        (
            "base/cr.yaml",
            "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: c}\nspec: {}\n",
        ),
        ("base/kustomization.yaml", "resources: [cr.yaml]\n"),
        (
            "part/kustomization.yaml",
            "kind: Component\npatches: [{patch: \"- {op: add, path: /spec/part, value: 1}\", target: {kind: PerconaXtraDBCluster}}]\n",
        ),
        (
            "prod/kustomization.yaml",
            "resources: [../base]\ncomponents: [../part]\nnamespace: pxc\nnamePrefix: x-\n\
          configMapGenerator: [{name: m, literals: [a=b]}]\n\
          patches: [{patch: \"- {op: add, path: /spec/own, value: 1}\", target: {kind: PerconaXtraDBCluster}}]\n",
        ),
    ])
}

/// Returns the id of each object, followed by the field names of its `spec`.
fn summarize(built: &BuildOutput) -> Vec<String> {
    let fields = |value: &serde_json::Value| {
        value["spec"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(key, _)| key.clone())
            .collect::<Vec<_>>()
            .join(",")
    };

    built
        .objects
        .iter()
        .map(|built| format!("{} {}", built.object.id, fields(&built.object.value)))
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn partial_builds_stop_before_the_transformers_of_the_root() {
    let builder = external_builder();
    let build = |extent| {
        builder
            .build(&layered_tree(), &path("prod"), Restrictor::RootOnly, extent)
            .unwrap()
    };

    // `Accumulated` includes the component, which adds `part`. `Patched` also includes the root's
    // patch, which adds `own`. Only `Whole` sets the namespace and the prefix.
    let accumulated = build(Extent::Accumulated);
    assert_eq!(
        summarize(&accumulated),
        ["PerconaXtraDBCluster c part", "ConfigMap m "]
    );
    assert_eq!(
        summarize(&build(Extent::Patched)),
        ["PerconaXtraDBCluster c own,part", "ConfigMap m "]
    );

    let whole = build(Extent::Whole);
    assert_eq!(
        whole.objects[1].object.id.to_string(),
        "PerconaXtraDBCluster pxc/x-c"
    );
    assert!(
        whole.objects[0].object.id.name.starts_with("x-m-"),
        "{:?}",
        whole.objects[0].object.id
    );
    assert!(
        whole.objects[1]
            .text
            .starts_with("apiVersion: pxc.percona.com/v1\n")
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn files_outside_the_root_load_only_without_the_restrictor() {
    let builder = external_builder();
    let files = memory_tree(&[
        ("a/kustomization.yaml", "resources: [../b/x.yaml]"),
        ("b/x.yaml", "kind: A\napiVersion: v1\nmetadata: {name: x}\n"),
    ]);

    // Flux builds without the load restrictor.
    assert_eq!(
        builder
            .build(&files, &path("a"), Restrictor::None, Extent::Whole)
            .unwrap()
            .objects
            .len(),
        1
    );

    let error = builder
        .build(&files, &path("a"), Restrictor::RootOnly, Extent::Whole)
        .unwrap_err();
    assert_eq!(kind_of(&error), FailureKind::Refused);

    let text = format!("{error:#}");
    assert!(
        text.starts_with("failed to build `a`: ") && text.contains("b/x.yaml"),
        "{text}"
    );
    assert!(!text.contains("/tmp"), "{text}");

    // The files exist only in memory, so there is no `kustomize build` command to suggest.
    assert_eq!(hint_of(&error), None);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_root_at_the_top_of_the_tree_builds() {
    let builder = external_builder();
    let files = memory_tree(&[
        ("kustomization.yaml", "namePrefix: a-\nresources: [x.yaml]"),
        ("x.yaml", "kind: A\napiVersion: v1\nmetadata: {name: x}\n"),
    ]);

    let built = builder
        .build(
            &files,
            &RepoPath::default(),
            Restrictor::RootOnly,
            Extent::Whole,
        )
        .unwrap();

    assert_eq!(
        built.text,
        "apiVersion: v1\nkind: A\nmetadata:\n  name: a-x\n"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn invalid_or_unsafe_input_is_refused_with_a_clear_error() {
    let builder = external_builder();
    // Each level has nine aliases of the previous one, so the document grows exponentially.
    let level = |level: usize| {
        format!(
            "a{level}: &a{level} [{}]\n",
            vec![format!("*a{}", level - 1); 9].join(", ")
        )
    };
    let bomb = format!(
        "a0: &a0 [x, x, x]\n{}",
        (1..12).map(level).collect::<String>()
    );

    for (files, expected) in [
        (
            memory_tree(&[("kustomization.yaml", "resources: [\n")]),
            "`kustomization.yaml`",
        ),
        (
            memory_tree(&[("kustomization.yaml", &bomb)]),
            "`kustomization.yaml`",
        ),
        (
            memory_tree(&[
                ("kustomization.yaml", "resources: [x.yaml]"),
                ("x.yaml", &bomb),
            ]),
            "x.yaml",
        ),
        (
            memory_tree(&[
                ("kustomization.yaml", "resources: [x.yaml]"),
                ("x.yaml", "a: ["),
            ]),
            "x.yaml",
        ),
        (
            memory_tree(&[("kustomization.yaml", "resources: [a]\nresources: [b]")]),
            "resources",
        ),
        (
            memory_tree(&[(
                "kustomization.yaml",
                "resources: [https://127.0.0.1:9/x.yaml]",
            )]),
            "remote base",
        ),
        // A generator that would run a program.
        (
            memory_tree(&[
                ("kustomization.yaml", "generators: [x.yaml]"),
                (
                    "x.yaml",
                    "apiVersion: v1\nkind: X\nmetadata:\n  name: x\n  annotations: {config.kubernetes.io/function: 'exec: {path: ./x.sh}'}\n",
                ),
            ]),
            "x",
        ),
    ] {
        let started = Instant::now();
        let error = builder
            .build(
                &files,
                &RepoPath::default(),
                Restrictor::None,
                Extent::Whole,
            )
            .unwrap_err();

        let text = format!("{error:#}");
        assert!(text.contains(expected), "{expected}: {text}");
        assert_eq!(kind_of(&error), FailureKind::Refused, "{text}");
        assert!(started.elapsed() < Duration::from_secs(10), "{text}");
    }
}

#[test]
fn a_program_that_hangs_or_prints_too_much_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    for (script, timeout, expected) in [
        (
            "exec sleep 600",
            Duration::from_millis(300),
            "did not finish within 0.3 s",
        ),
        (
            "exec cat /dev/zero",
            Duration::from_secs(20),
            "printed more than 256 MiB",
        ),
    ] {
        let program = folder.path().join("kustomize");
        crate::support::script::write_script(&program, script);
        let builder = Builder::new(BuilderChoice::Binary, Some(folder.path().as_os_str()))
            .with_timeout(timeout);
        let files = memory_tree(&[("kustomization.yaml", "resources: []")]);

        let error = builder
            .build(
                &files,
                &RepoPath::default(),
                Restrictor::None,
                Extent::Whole,
            )
            .unwrap_err();

        assert!(format!("{error:#}").contains(expected), "{error:#}");
        assert_eq!(kind_of(&error), FailureKind::External);
    }
}

#[test]
fn the_program_sees_no_configuration_and_no_network() {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("kustomize");
    // The fake kustomize prints its environment as a YAML object.
    crate::support::script::write_script(
        &program,
        "printf 'kind: Env\\nvars: |\\n'; env | sed 's/^/  /'",
    );
    let builder = Builder::new(BuilderChoice::Binary, Some(folder.path().as_os_str()));
    let files = memory_tree(&[("kustomization.yaml", "resources: []")]);

    let built = builder
        .build(
            &files,
            &RepoPath::default(),
            Restrictor::None,
            Extent::Whole,
        )
        .unwrap();

    let names: Vec<&str> = built
        .text
        .lines()
        .filter_map(|line| line.trim().split_once('='))
        .map(|(name, _)| name)
        .collect();

    assert!(
        names.contains(&"GIT_ALLOW_PROTOCOL") && !names.contains(&"CARGO_MANIFEST_DIR"),
        "{names:?}"
    );
    assert!(
        !built.text.contains("HOME=/root") && built.text.contains("GIT_ALLOW_PROTOCOL=none"),
        "{}",
        built.text
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_description_includes_the_kustomize_version() {
    let builder = external_builder();
    let files = memory_tree(&[("r/kustomization.yaml", "namePrefix: x-\nresources: []\n")]);
    // The description names the programs that have run, so build something first.
    drop(builder.build(
        &files,
        &RepoPath::parse("r").unwrap(),
        Restrictor::RootOnly,
        Extent::Whole,
    ));

    let text = builder.describe();
    assert!(
        text.contains("kustomize v") && text == builder.describe(),
        "{text}"
    );
}
