//! Resolves the variables in a Flux Kustomization's `postBuild.substituteFrom`.
//!
//! Values are read from `ConfigMap` objects in the repository, never from a Secret. All other
//! variables stay unknown. A `ConfigMap` is read as the owner's site applies it. If Git does not
//! show that the site applies one, the nearest file with that object is used.

use serde_json::{Value, json};

use super::Owner;
use super::config_objects::{ConfigObjects, ConfigReference};
use super::documents::FileObject;
use super::folder_sync::SyncSpec;
use super::site::Site;
use crate::model::flux::{FluxObject, INLINED_SOURCES};
use crate::model::substitution::remove_newlines;

/// Resolves `substituteFrom` in order: a later object overrides an earlier one, and `substitute`
/// overrides all. Afterwards, `substitution.sources` lists only the objects (`KIND/NAME`) whose
/// values are unknown.
///
/// `site` has the Kustomization, and applies the `ConfigMap` objects in `applied`.
pub(super) fn resolve_variables(
    sync_spec: &mut SyncSpec,
    site: &Site,
    applied: &[FileObject],
    objects: &mut ConfigObjects<'_>,
) -> anyhow::Result<()> {
    let owner = &mut sync_spec.owner;
    let Some(substitution) = &mut owner.substitution else {
        return Ok(());
    };
    let namespace = owner.manifest["metadata"]["namespace"].as_str();
    let inline = std::mem::take(&mut substitution.variables);

    for source in std::mem::take(&mut substitution.sources) {
        let (kind, name) = source.split_once('/').unwrap_or_default();
        let reference = ConfigReference {
            kind,
            name,
            namespace,
            file: &owner.file,
            entry_point: &site.entry_point,
        };

        let found = match find_applied(applied, &reference) {
            Some(FileObject { file, object }) => Some((file, object)),
            None => (objects.find(&reference)?).map(|(file, object)| (file, object)),
        };
        let (file, object) = found.unzip();
        let entries = object
            .into_iter()
            .flat_map(|object| ["data", "stringData"].map(|field| &object.value[field]))
            .filter_map(Value::as_object)
            .flatten();

        let is_readable_config_map = object.is_some_and(|object| {
            object.id.kind == "ConfigMap" && object.value.get("sops").is_none()
        });
        if is_readable_config_map {
            let variables = entries
                .filter_map(|(name, value)| Some((name.clone(), remove_newlines(value.as_str()?))));
            substitution.variables.extend(variables);
        } else {
            // The keys of a secret or encrypted source override earlier values with unknown ones.
            // A source that is not in Git has no known keys, so the earlier values stay.
            for (name, _) in entries {
                substitution.variables.remove(name);
            }
            sync_spec.secret_files.extend(file.cloned());
            substitution.add_source(&source, kind == "ConfigMap" && object.is_some());
        }
    }

    substitution.variables.extend(inline);
    Ok(())
}

impl Owner {
    /// Returns an equivalent manifest in which the variables that Git has for `substituteFrom` are
    /// in `substitute`.
    pub(crate) fn manifest_with_variables(&self) -> Value {
        let mut manifest = self.manifest.clone();
        let written = FluxObject(&self.manifest).substitution();
        let (Some(written), Some(resolved)) = (written, &self.substitution) else {
            return manifest;
        };

        let unknown: Vec<Value> = (resolved.sources.iter())
            .filter_map(|source| source.split_once('/'))
            .map(|(kind, name)| json!({"kind": kind, "name": name}))
            .collect();
        let mut inlined = written.sources;
        inlined.retain(|source| !resolved.has_source(source));

        let post_build = &mut manifest["spec"]["postBuild"];
        post_build["substitute"] = json!(resolved.variables);
        post_build["substituteFrom"] = json!(unknown);
        post_build["substituteStrategy"] = json!("Always");
        post_build[INLINED_SOURCES] = json!(inlined);
        manifest
    }
}

/// Returns the object that a reference names, unless several different ones match.
fn find_applied<'a>(
    applied: &'a [FileObject],
    reference: &ConfigReference<'_>,
) -> Option<&'a FileObject> {
    let mut matching = applied
        .iter()
        .filter(|candidate| reference.matches(&candidate.object));
    let first = matching.next()?;
    let data = &first.object.value["data"];
    matching
        .all(|other| other.object.value["data"] == *data)
        .then_some(first)
}
