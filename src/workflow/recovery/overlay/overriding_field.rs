//! Explains why an overlay (an incident's patch) has no effect. It builds the root (deployed
//! folder) without each field of its kustomization in turn, to find the one that overrides the
//! patch.

use leeward_adapters::builder::Extent;
use leeward_core::discovery::kustomization::Kustomization;
use leeward_core::failure::{Failure, refused};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::render::proof::ProofMismatch;
use leeward_core::suggestion::{Subcommand, SuggestedCommand};
use serde_json::Value;

use super::editor::{PlannedOverlay, RootEditor};
use crate::state::changes::{FileChanges, read_with_changes};

/// The fields that can override an overlay: those that run after `patches`, in the order of a build
/// (docs/internals/conventions.md 6.1), and finally `patches` itself, which runs after components.
const LATE_FIELDS: [&str; 14] = [
    "namespace",
    "namePrefix",
    "nameSuffix",
    "labels",
    "commonLabels",
    "commonAnnotations",
    "patchesJson6902",
    "replicas",
    "images",
    "replacements",
    "transformers",
    "vars",
    "configurations",
    "patches",
];

/// Returns a refusal with the expected and actual values, and the field that overrides the patch.
pub(crate) fn explain_mismatch(
    editor: &RootEditor,
    overlays: &[PlannedOverlay],
    changes: &FileChanges,
    mismatch: &ProofMismatch,
) -> anyhow::Result<Failure> {
    // Collections and container options may contain credentials, so their values are not shown.
    let describe = |value: &Option<Value>| match value {
        None => "nothing".to_owned(),
        Some(Value::Object(_)) => "a mapping".to_owned(),
        Some(Value::Array(_)) => "a list".to_owned(),
        Some(_) if mismatch.path.contains("containerOptions") => "a value".to_owned(),
        Some(value) => format!("`{value}`"),
    };
    let message = format!(
        "`{}` would have {} at `{}`, but the plan wants {} ({})",
        mismatch.object_name,
        describe(&mismatch.found),
        mismatch.path,
        describe(&mismatch.wanted),
        mismatch.condition
    );

    let Some(field) = find_overriding_field(editor, overlays, changes, mismatch)? else {
        if let Some(failure) = explain_unquoted_value(mismatch) {
            return Ok(failure);
        }
        let root = &editor.root.in_base.root.path;
        let build = SuggestedCommand::leeward(Subcommand::Build).operand(root.as_str());
        let message = format!("{message}: a later build step of `{root}` overrides the patch");
        return Ok(refused(message).hint(build));
    };

    let file = editor.root.host.kustomization()?;
    let position = match find_line(&read_with_changes(editor.files, file, changes)?, &field) {
        Some(line) => format!("{file}:{line}"),
        None => file.to_string(),
    };
    let message = format!(
        "{message}: `{field}` ({position}) overrides the patch, because kustomize applies it later"
    );
    let hint = format!("remove `{}` from `{field}` in {file}", mismatch.path);
    Ok(refused(message).hint(hint))
}

/// Explains a label or an annotation that has changed although no patch names it. kustomize converts an
/// object to JSON for a JSON patch, and reads an unquoted `2026-01-01` or `1.10` as a date or a number.
fn explain_unquoted_value(mismatch: &ProofMismatch) -> Option<Failure> {
    let (field, key) = mismatch.path.strip_prefix("/metadata/")?.split_once('/')?;
    if !["annotations", "labels"].contains(&field) || mismatch.wanted.is_none() {
        return None;
    }

    let key = key.replace("~1", "/").replace("~0", "~");
    let object = &mismatch.object_name;
    let message = format!(
        "the value of `{key}` in the {field} of `{object}` has no quotes, so kustomize would change it when it applies the recovery's patch"
    );
    let hint = format!("put the value of `{key}` in quotes, and merge that change first");
    Some(refused(message).hint(hint))
}

/// Returns the field without which the change takes effect.
fn find_overriding_field(
    editor: &RootEditor,
    overlays: &[PlannedOverlay],
    changes: &FileChanges,
    mismatch: &ProofMismatch,
) -> anyhow::Result<Option<String>> {
    let file = editor.root.host.kustomization()?;
    let kustomization =
        Kustomization::parse(file, &read_with_changes(editor.files, file, changes)?)?;

    let is_component = editor.methods == [ActivationMethod::Component];
    for field in LATE_FIELDS {
        // Unless the overlay is a component, removing `patches` would remove the overlay too.
        if field == "patches" && !is_component {
            continue;
        }
        let Some(edited) = remove_field(&kustomization, field)? else {
            continue;
        };

        let mut changes = changes.clone();
        changes.insert(file.clone(), Some(edited));
        let Ok(built) = editor.build(&changes, Extent::Whole) else {
            continue;
        };

        let is_fixed = match editor.prove_build(overlays, &built) {
            Ok(()) => true,
            Err(next) => is_next_mismatch(&next, mismatch),
        };
        if is_fixed {
            return Ok(Some(field.to_owned()));
        }
    }

    Ok(None)
}

/// Returns whether `next` is at another field or condition of the same object. The proof stops at
/// its first mismatch, so `before` then counts as fixed.
fn is_next_mismatch(next: &ProofMismatch, before: &ProofMismatch) -> bool {
    next.object_name == before.object_name
        && !next.path.is_empty()
        && (next.condition != before.condition || next.path != before.path)
}

/// Returns the kustomization without `field`, or `None` if it has no such field. The result is
/// JSON, for a trial build.
fn remove_field(kustomization: &Kustomization, field: &str) -> anyhow::Result<Option<Vec<u8>>> {
    let mut fields = kustomization.fields.clone();
    fields.retain(|name, _| !name.eq_ignore_ascii_case(field));
    let had_field = fields.len() < kustomization.fields.len();
    Ok(if had_field {
        Some(serde_json::to_vec(&fields)?)
    } else {
        None
    })
}

/// Returns the line, from 1, on which a field of the kustomization starts.
fn find_line(bytes: &[u8], field: &str) -> Option<usize> {
    let text = String::from_utf8_lossy(bytes);
    let starts_field = |line: &str| {
        line.get(..field.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(field))
            && line[field.len()..].starts_with(':')
    };
    text.lines().position(starts_field).map(|index| index + 1)
}
