//! Tests each feature of the built-in builder against recorded output of kustomize 5.6.0.
//!
//! A fixture is a folder with `input/` and either `expected.yaml` or, if kustomize fails,
//! `expected-failure`. The root is `input/over` if that exists, otherwise `input`.
//! `tests/fixtures/kustomize/regenerate.sh` records the output again.
//!
//! The other tests cover what a recording cannot show: options, errors and differences between
//! versions.

use std::path::{Path, PathBuf};

use leeward_kustomize::{
    BuildError, Built, Cache, Extent, Memory, Options, Restrictor, Version, build, build_as,
};

use crate::support::kustomize_input::{load_tree, memory_tree};

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/kustomize")
}

fn build_case(case: &Path, options: &Options) -> Result<Built, BuildError> {
    let memory = load_tree(&case.join("input"));
    let root = if case.join("input/over").is_dir() {
        "over"
    } else {
        ""
    };
    build(&memory, root, options, &Cache::new())
}

#[test]
fn builds_every_fixture_as_kustomize_does() {
    let mut failures = Vec::new();
    let mut count = 0;
    for entry in std::fs::read_dir(fixtures())
        .expect("the fixtures are there")
        .flatten()
        .filter(|entry| entry.path().is_dir())
    {
        let case = entry.path();
        count += 1;
        let result = build_case(&case, &Options::default());
        let matches_kustomize = match (&result, std::fs::read_to_string(case.join("expected.yaml")))
        {
            (Ok(built), Ok(expected)) => built.text == expected,
            // An unsupported feature is never a match, even if kustomize fails too.
            (Err(BuildError::Unsupported { .. }), _) => false,
            (Err(_), Err(_)) => case.join("expected-failure").is_file(),
            _ => false,
        };

        if !matches_kustomize {
            failures.push(format!(
                "{}: {:?}",
                case.display(),
                result.map(|built| built.text)
            ));
        }
    }

    assert!(count >= 60, "only {count} fixtures");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn reads_outside_the_root_without_the_restrictor() {
    let options = Options {
        restrictor: Restrictor::None,
        ..Options::default()
    };
    let built =
        build_case(&fixtures().join("fails-outside"), &options).expect("the restrictor is off");

    assert!(built.text.contains("name: cfg"));
    assert_eq!(
        built.files_read.into_iter().collect::<Vec<_>>(),
        ["a.yaml", "over/kustomization.yaml"]
    );
}

#[test]
fn a_partial_build_stops_at_the_requested_extent() {
    let build_until = |extent| {
        let options = Options {
            extent,
            ..Options::default()
        };
        build_case(&fixtures().join("merge-rename"), &options)
            .expect("the case builds")
            .text
    };

    // The extents end before the root's patches, after them, and after all remaining steps.
    assert!(!build_until(Extent::Accumulated).contains("renamed"));
    assert_eq!(build_until(Extent::Patched).matches("renamed").count(), 1);
    assert_eq!(build_until(Extent::Whole).matches("renamed").count(), 2);
}

/// Returns a kustomization that labels a `StatefulSet` with a volume claim template. `settings` are
/// further fields of its `labels` entry.
fn labelled_stateful_set(settings: &str) -> Memory {
    let kustomization = format!("resources: [db.yaml]\nlabels: [{{pairs: {{a: b}}, {settings}}}]");
    let stateful_set = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\n\
                        spec: {volumeClaimTemplates: [{metadata: {name: data}}]}";
    memory_tree(&[
        ("kustomization.yaml", &kustomization),
        ("db.yaml", stateful_set),
    ])
}

#[test]
fn older_versions_reject_include_volume_claim_templates_whatever_its_value() {
    for settings in [
        "includeVolumeClaimTemplates: true",
        "includeVolumeClaimTemplates: false",
        "includeVolumeClaimTemplates: true, includeSelectors: true",
    ] {
        let files = labelled_stateful_set(settings);
        let build_error = |version| {
            let (result, _) = build_as(version, &files, "", &Options::default(), &Cache::new());
            result.err()
        };

        let unknown_field = BuildError::Invalid {
            file: "kustomization.yaml".to_owned(),
            reason: "unknown field `includeVolumeClaimTemplates` in `labels`".to_owned(),
        };
        assert_eq!(
            build_error(Version::V5_8_1),
            Some(unknown_field),
            "{settings}"
        );
        assert_eq!(build_error(Version::V5_8_3), None, "{settings}");
    }
}

#[test]
fn labels_depend_on_the_version_only_if_they_include_templates() {
    let version_dependent_features = |settings| {
        let files = labelled_stateful_set(settings);
        let (_, features) = build_as(
            Version::V5_8_1,
            &files,
            "",
            &Options::default(),
            &Cache::new(),
        );
        Vec::from_iter(features)
    };

    assert_eq!(
        version_dependent_features("includeTemplates: false"),
        Vec::<&str>::new()
    );
    assert_eq!(
        version_dependent_features("includeTemplates: true"),
        ["`includeTemplates` for claim templates"]
    );
}

#[test]
fn generator_errors_contain_no_secret_value() {
    for (text, env_file) in [
        ("secretGenerator: [{name: a, literals: [hunter2]}]", ""),
        (
            "secretGenerator: [{name: a, literals: [a=hunter2, a=hunter2]}]",
            "",
        ),
        (
            "secretGenerator: [{name: a, behavior: merge, literals: [a=hunter2]}]",
            "",
        ),
        (
            "secretGenerator: [{name: a, envs: [env]}]",
            "A=hunter2\nA=hunter2",
        ),
        (
            "secretGenerator: [{name: a, literals: [a=hunter2], type: [hunter2]}]",
            "",
        ),
        ("secretGenerator: [{name: a, files: [a=b=hunter2]}]", ""),
        ("secretGenerator: [{name: a, literals: {a: hunter2}}]", ""),
        (
            "configMapGenerator: [{name: a, literals: [\"a=hunter2\\x7F\"]}]",
            "",
        ),
        (
            "configMapGenerator: [{name: a, envs: [env]}]",
            "hunter2\nhunter2",
        ),
        (
            "configMapGenerator: [{name: a, envs: [env]}]",
            "A=hunter2\u{7F}",
        ),
    ] {
        let files = memory_tree(&[("kustomization.yaml", text), ("env", env_file)]);
        let error = build(&files, "", &Options::default(), &Cache::new())
            .unwrap_err()
            .to_string();
        assert!(!error.contains("hunter2"), "{error}");
    }
}

#[test]
fn an_unsupported_feature_is_reported_with_file_and_field() {
    for (field, text) in [
        ("validators", "validators: [a.yaml]"),
        ("helmCharts", "helmCharts: [{name: a}]"),
        ("the remote `github.com/a/b`", "resources: [github.com/a/b]"),
        (
            "the remote `gitlab.com/a/b//c?ref=v1`",
            "resources: [gitlab.com/a/b//c?ref=v1]",
        ),
        ("the remote `gh:a/b`", "resources: [gh:a/b]"),
        ("the remote `a/b?ref=v1`", "resources: [a/b?ref=v1]"),
        (
            "the remote `host.example/a/b.git//c`",
            "components: [host.example/a/b.git//c]",
        ),
        (
            "patches.options.other",
            "patches: [{path: p.yaml, options: {other: true}}]",
        ),
    ] {
        let memory = memory_tree(&[("kustomization.yaml", text)]);
        let error =
            build(&memory, "", &Options::default(), &Cache::new()).expect_err("it is not built");
        let expected = BuildError::Unsupported {
            file: "kustomization.yaml".to_owned(),
            field: field.to_owned(),
        };
        assert_eq!(error, expected);
    }
}
