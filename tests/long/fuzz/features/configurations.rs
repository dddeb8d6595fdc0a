//! Generates a random `configurations` field for the fuzzer. Its *field specs* tell the built-in
//! transformers which further fields to change.
//!
//! The functions return YAML text. `folder` has the kustomization that gets this text, and `files`
//! collects the files that it refers to.

use crate::fuzz::case::CaseFiles;
use crate::support::random::Random;

/// Adds a file with custom field specs for the built-in transformers, and returns the field that
/// loads it.
pub(super) fn configurations(random: &mut Random, files: &mut CaseFiles, folder: &str) -> String {
    let mut out = String::new();
    for transformer in [
        "namePrefix",
        "nameSuffix",
        "namespace",
        "commonLabels",
        "labels",
        "templateLabels",
        "commonAnnotations",
        "images",
        "replicas",
        "varReference",
    ] {
        if !random.one_in(4) {
            continue;
        }

        out.push_str(&format!("{transformer}:\n"));
        for _ in 0..=random.below(2) {
            out.push_str(&field_spec(random, transformer));
        }
    }

    if random.one_in(2) {
        out.push_str(&name_references(random));
    }

    files.insert(format!("{folder}/config.yaml"), out);
    "configurations: [config.yaml]\n".to_owned()
}

/// Returns a list entry with a path that suits `transformer`.
fn field_spec(random: &mut Random, transformer: &str) -> String {
    let path = match transformer {
        "namePrefix" | "nameSuffix" => {
            random.pick(&["spec/name", "metadata/name", "spec/list/name"])
        }
        "namespace" => random.pick(&[
            "spec/namespace",
            "metadata/namespace",
            "subjects/namespace",
            "metadata/name",
        ]),
        "images" | "replicas" => random.pick(&["spec/image", "spec/replicas", "spec/list[]/image"]),
        "varReference" => random.pick(&[
            "spec",
            "data",
            "metadata/name",
            "spec/list",
            "spec/template/spec/containers/env",
        ]),
        _ => random.pick(&[
            "spec/labels",
            "metadata/labels",
            "metadata/annotations",
            "spec/template/metadata/labels",
            "spec/list/labels",
        ]),
    };

    let kind_filter = random.pick(&[
        "",
        "kind: Foo, ",
        "kind: Deployment, ",
        "group: example.com, kind: Foo, ",
        "kind: ConfigMap, ",
        "version: v1, ",
    ]);

    let create = if random.one_in(5) {
        ", create: true"
    } else {
        ""
    };
    format!("- {{{kind_filter}path: {path}{create}}}\n")
}

/// Returns a `nameReference` configuration, which declares fields that contain the name of another
/// object.
fn name_references(random: &mut Random) -> String {
    let mut out = "nameReference:\n".to_owned();
    for _ in 0..=random.below(2) {
        let target = random.pick(&[
            "kind: ConfigMap\n  version: v1",
            "kind: Secret",
            "kind: Foo",
            "kind: Deployment\n  group: apps",
            "version: v1",
        ]);
        let referrer = random.pick(&[
            "kind: Foo",
            "kind: Deployment",
            "kind: ConfigMap",
            "group: apps",
        ]);

        let path = random.pick(&[
            "spec/ref",
            "spec/list/name",
            "metadata/annotations/ref",
            "data/k0",
            "spec/template/spec/containers/name",
        ]);

        out.push_str(&format!(
            "- {target}\n  fieldSpecs: [{{{referrer}, path: {path}}}]\n"
        ));
    }

    out
}
