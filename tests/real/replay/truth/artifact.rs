//! Reconstructs the Flux artifacts that hold a part of the repository.

use std::collections::BTreeSet;

use serde_json::Value;

use super::snapshot::Snapshot;
use super::tree::{Tree, ancestors, file_name, fixed_folder, glob, join, parent, relative};
use crate::replay::object::{items, text, unquoted};

/// Runs one `copy` of an `ArtifactGenerator`. `pattern` is its `from` without the alias.
pub(super) fn copy(source: &Tree, pattern: &str, operation: &Value, artifact: &mut Tree) {
    let destination = text(operation, "/to").trim_start_matches("@artifact");
    let excluded: Vec<_> = items(operation, "/exclude")
        .iter()
        .map(|pattern| glob(&format!("**/{}", unquoted(pattern))))
        .collect();

    let literal = join("", pattern);
    if let Some(file) = source.files.get(&literal) {
        let is_folder = destination.is_empty() || destination.ends_with('/');
        let name = if is_folder { file_name(&literal) } else { "" };
        artifact.files.insert(join(destination, name), file.clone());
        return;
    }

    // As with `cp`, `DIR/**` copies the content of a folder, and `DIR/` the folder itself. The
    // matches of another pattern keep their whole path.
    let is_folder = source.has_folder(&literal);
    let dropped_prefix = match pattern.strip_suffix("/**") {
        _ if is_folder => parent(&literal),
        Some(folder) if source.has_folder(folder) => folder,
        _ => "",
    };
    let matcher = glob(&join(&literal, if is_folder { "**" } else { "" }));

    for (path, file) in source.below(&fixed_folder(&literal)) {
        if matcher.is_match(path) && !excluded.iter().any(|pattern| pattern.is_match(path)) {
            let path = join(destination, relative(path, dropped_prefix));
            artifact.files.insert(path, file.clone());
        }
    }
}

/// Returns the folder that a pipeline pushes to an `OCIRepository` or `Bucket`.
///
/// Git does not record it. It is the folder around the source's Kustomizations in which most of
/// their paths exist.
pub(super) fn pushed_folder(snapshot: &Snapshot<'_>, reference: &Value) -> Option<Tree> {
    let mut candidates = BTreeSet::new();
    let mut paths = BTreeSet::new();
    for (file, objects) in &snapshot.written {
        for object in objects.iter() {
            let other = &object["spec"]["sourceRef"];
            let path = join("", text(object, "/spec/path"));
            let is_user = other["kind"] == reference["kind"] && other["name"] == reference["name"];
            if is_user && !path.is_empty() {
                candidates.extend(ancestors(file));
                paths.insert(path);
            }
        }
    }

    let existing_paths = |folder: &&str| {
        let exists = |path: &&String| snapshot.tree.has_folder(&join(folder, path));
        paths.iter().filter(exists).count()
    };
    let best = candidates.into_iter().rev().max_by_key(existing_paths)?;
    (existing_paths(&best) > 0).then(|| snapshot.tree.subtree(best))
}
