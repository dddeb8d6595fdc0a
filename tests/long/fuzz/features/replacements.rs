//! Generates a random `replacements` field for the fuzzer, which copies values between `objects`.
//!
//! The functions return YAML text. `folder` has the kustomization that gets this text, and `files`
//! collects the files that it refers to.

use super::selectors::{field_path, selector};
use crate::fuzz::case::CaseFiles;
use crate::fuzz::objects::GeneratedObject;
use crate::support::random::Random;

/// Returns the field, with one or two replacements either inline or in a file.
pub(super) fn replacements(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let entries: String = (0..=random.below(2))
        .map(|_| replacement(random, objects))
        .collect();
    if random.one_in(4) {
        files.insert(format!("{folder}/replace.yaml"), entries);
        return "replacements: [{path: replace.yaml}]\n".to_owned();
    }

    format!("replacements:\n{entries}")
}

fn replacement(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let source = source_fields(random, objects);
    let mut targets = String::new();
    for _ in 0..=random.below(2) {
        targets.push_str(&format!("  - {{{}}}\n", target_fields(random, objects)));
    }

    if random.one_in(10) {
        format!("- sourceValue: given\n  targets:\n{targets}")
    } else {
        format!("- source: {{{source}}}\n  targets:\n{targets}")
    }
}

/// Returns the content of a flow mapping that selects the value to copy.
fn source_fields(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let object = &objects[random.below(objects.len())];
    let mut out = format!("kind: {}, name: {}", object.kind, object.name);
    if let Some(namespace) = object.namespace {
        out.push_str(&format!(", namespace: {namespace}"));
    }
    if random.one_in(2) {
        let path = field_path(random, object.kind);
        out.push_str(&format!(", fieldPath: '{path}'"));
    }

    out.push_str(random.pick(&[
        "",
        "",
        "",
        ", options: {delimiter: \"-\"}",
        ", options: {delimiter: \":\", index: 1}",
    ]));
    out
}

/// Returns the content of a flow mapping that selects the fields to overwrite.
fn target_fields(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let kind = objects[random.below(objects.len())].kind;
    let mut select = if random.one_in(2) {
        format!("kind: {kind}")
    } else {
        selector(random, objects)
    };
    if random.one_in(5) {
        select.push_str(", labelSelector: app=l1");
    }

    let mut out = format!("select: {{{select}}}");
    if random.one_in(4) {
        out.push_str(&format!(", reject: [{{{}}}]", selector(random, objects)));
    }
    if !random.one_in(6) {
        out.push_str(&format!(", fieldPaths: ['{}']", field_path(random, kind)));
    }

    out.push_str(random.pick(&[
        "",
        ", options: {create: true}",
        ", options: {delimiter: \"-\", index: 1}",
        ", options: {delimiter: \"/\", index: -1, create: true}",
    ]));
    out
}
