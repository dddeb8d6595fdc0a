//! Which field of the root's kustomization overrides a change, found by building without it.

use serde_json::Value;

use super::activation::{Planned, RootRecovery};
use super::base::{Changes, bytes};
use crate::builder::Extent;
use crate::discovery::kustomization::Kustomization;
use crate::failure::{Failure, refused};
use crate::model::shell::quoted;
use crate::render::overlay::ActivationMethod;
use crate::render::proof::Mismatch;

/// The fields that run after the root's own patches, in the order of a build (docs/kustomize.md 1.1).
const LATE: [&str; 14] = [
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

/// Returns the refusal that names object, path, wanted, found, and who wins.
pub(super) fn refusal(
    root: &RootRecovery,
    done: &[Planned],
    changes: &Changes,
    mismatch: &Mismatch,
) -> anyhow::Result<Failure> {
    // Mappings and the options of containers may hold keys.
    let value = |value: &Option<Value>| match value {
        None => "nothing".to_owned(),
        Some(Value::Object(_)) => "a mapping".to_owned(),
        Some(Value::Array(_)) => "a list".to_owned(),
        Some(_) if mismatch.path.contains("containerOptions") => "a value".to_owned(),
        Some(value) => format!("`{value}`"),
    };
    let fact = format!(
        "`{}` would have {} at `{}`, but the plan wants {} ({})",
        mismatch.object,
        value(&mismatch.found),
        mismatch.path,
        value(&mismatch.wanted),
        mismatch.condition
    );
    let file = &root.root.kustomization;
    let bytes = bytes(root.files, file, changes)?;
    Ok(match overriding_field(root, done, changes, mismatch)? {
        Some(field) => {
            let line = line_of(&bytes, &field).map(|line| format!(":{line}")).unwrap_or_default();
            refused(format!("{fact}: `{field}` ({file}{line}) overrides the patch, because kustomize applies it later"))
                .hint(format!("remove `{}` from `{field}` in {file}", mismatch.path))
        }
        None => refused(format!("{fact}: a later build step of `{}` overrides the patch", root.root.built.root.path))
            .hint(format!("leeward build {}", quoted(root.root.built.root.path.as_str()))),
    })
}

/// Returns the field without which the change takes effect.
fn overriding_field(
    root: &RootRecovery,
    done: &[Planned],
    changes: &Changes,
    mismatch: &Mismatch,
) -> anyhow::Result<Option<String>> {
    let file = &root.root.kustomization;
    let kustomization = Kustomization::parse(file, &bytes(root.files, file, changes)?)?;
    // If the overlay is one of the patches, a build without them proves nothing about the others.
    let is_ours = |field: &str| field == "patches" && root.methods != [ActivationMethod::Component];
    for field in LATE.into_iter().filter(|field| !is_ours(field)) {
        let Some(without) = without(&kustomization, field)? else { continue };
        let mut changes = changes.clone();
        changes.insert(file.clone(), Some(without));
        let Ok(built) = root.build(&changes, Extent::Whole) else { continue };
        if root.proved(done, &built).map_or_else(|next| is_further(&next, mismatch), |()| true) {
            return Ok(Some(field.to_owned()));
        }
    }
    Ok(None)
}

/// Returns whether a proof got further in the same object: the mismatch before is mended, another one follows.
fn is_further(next: &Mismatch, before: &Mismatch) -> bool {
    next.object == before.object
        && !next.path.is_empty()
        && (next.condition != before.condition || next.path != before.path)
}

/// Returns the kustomization without a field, as JSON, which is YAML; `None` if it lacks the field. It is only built, never
/// written.
fn without(kustomization: &Kustomization, field: &str) -> anyhow::Result<Option<Vec<u8>>> {
    let mut fields = kustomization.fields.clone();
    fields.retain(|name, _| !name.eq_ignore_ascii_case(field));
    let is_shorter = fields.len() < kustomization.fields.len();
    Ok(if is_shorter { Some(serde_json::to_vec(&fields)?) } else { None })
}

/// Returns the line, from 1, on which a field of the kustomization starts.
fn line_of(bytes: &[u8], field: &str) -> Option<usize> {
    let text = String::from_utf8_lossy(bytes);
    let starts = |line: &str| {
        line.get(..field.len()).is_some_and(|start| start.eq_ignore_ascii_case(field))
            && line[field.len()..].starts_with(':')
    };
    text.lines().position(starts).map(|index| index + 1)
}
