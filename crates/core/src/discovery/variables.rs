//! Resolves the variables in a Flux Kustomization's `postBuild.substituteFrom`.
//!
//! Values are read from `ConfigMap` objects in the repository, never from a Secret. All other
//! variables stay unknown.

use serde_json::Value;

use super::Owner;
use super::config_objects::{ConfigObjects, ConfigReference};
use crate::model::path::RepoPath;
use crate::model::substitution::remove_newlines;

/// Resolves `substituteFrom` in order: a later object overrides an earlier one, and `substitute`
/// overrides all. Afterwards, `substitution.sources` lists only the objects (`KIND/NAME`) whose
/// values are unknown.
///
/// `owner` is the Kustomization. `entry_point` is the top-level file or folder through which it is
/// applied, and helps to choose among objects of the same name.
pub(super) fn resolve_variables(
    owner: &mut Owner,
    entry_point: &RepoPath,
    objects: &mut ConfigObjects<'_>,
) -> anyhow::Result<()> {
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
            entry_point,
        };

        let object = objects.find(&reference)?.map(|(_, object)| object);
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
            substitution.add_source(&source, kind == "ConfigMap" && object.is_some());
        }
    }

    substitution.variables.extend(inline);
    Ok(())
}
