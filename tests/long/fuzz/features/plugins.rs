//! Generates a random `transformers` field for the fuzzer, which runs built-in plugins directly.
//!
//! The functions return YAML text. `folder` has the kustomization that gets this text, and `files`
//! collects the files that it refers to.

use super::selectors::selector;
use crate::fuzz::case::CaseFiles;
use crate::fuzz::objects::GeneratedObject;
use crate::support::random::Random;

/// Lists of the fields that a plugin changes.
const FIELD_SPECS: [&str; 5] = [
    "[{path: metadata/name}]",
    "[{path: metadata/labels, create: true}]",
    "[{path: spec/labels, kind: Foo, create: true}, {path: metadata/annotations, create: true}]",
    "[{path: spec/image}, {path: spec/name, kind: Foo}]",
    "[{path: spec/replicas, create: true}, {path: spec/namespace, kind: Deployment, create: true}]",
];

/// Adds a file with configurations of built-in transformer plugins, and returns the field that
/// loads it.
pub(super) fn plugins(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut text = String::new();

    for index in 0..=random.below(2) {
        let body = plugin_body(random, objects);

        // A plugin selects what it changes either with a target or with field specs.
        let needs_field_specs = !body.contains("target");
        // The namespace transformer takes its value from its own `metadata.namespace`.
        let metadata = if body.contains("Namespace") {
            format!("name: t, namespace: ns{index}")
        } else {
            format!("name: t{index}")
        };
        text.push_str(&format!(
            "---\napiVersion: builtin\n{body}\nmetadata: {{{metadata}}}\n"
        ));

        if needs_field_specs {
            text.push_str(&format!("fieldSpecs: {}\n", random.pick(&FIELD_SPECS)));
        }
    }

    files.insert(format!("{folder}/plugins.yaml"), text);
    "transformers: [plugins.yaml]\n".to_owned()
}

/// Returns the `kind` and the settings of one plugin.
fn plugin_body(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let target = selector(random, objects);
    match random.below(9) {
        0 => "kind: PrefixTransformer\nprefix: t-".to_owned(),
        1 => "kind: PrefixSuffixTransformer\nprefix: t-\nsuffix: \"\"".to_owned(),
        2 => "kind: LabelTransformer\nlabels: {t: \"1\", app: l1}".to_owned(),
        3 => "kind: AnnotationsTransformer\nannotations: {t: x, last: \"2\"}".to_owned(),
        4 => "kind: ImageTagTransformer\nimageTag: {name: nginx, newTag: t}".to_owned(),
        5 => "kind: SuffixTransformer\nsuffix: -t".to_owned(),
        6 => format!(
            "kind: PatchTransformer\npatch: '[{{\"op\": \"add\", \"path\": \"/t\", \"value\": 1}}]'\ntarget: {{{target}}}"
        ),
        7 => format!(
            "kind: ReplacementTransformer\nreplacements: [{{source: {{{target}}}, targets: [{{select: {{kind: Foo}}, fieldPaths: [spec.t], options: {{create: true}}}}]}}]"
        ),
        _ => "kind: NamespaceTransformer".to_owned(),
    }
}
