//! The facts about a release that leeward needs to change it, besides its values.

use serde_json::Value;

use crate::model::finding::{Finding, ids};
use crate::model::helm::Installer;
use crate::model::json_fields::items;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;
use crate::model::yaml;

/// How a release is installed.
#[derive(Default)]
pub(super) struct Installation {
    /// The name of the release in Helm.
    pub(super) name: Option<String>,
    /// The namespace of the release, unless it is that of `object`.
    pub(super) namespace: Option<String>,
    /// The version of the chart, or a range.
    pub(super) version: Option<String>,
    /// For a release in `leeward.yaml`: the JSON pointer to the chart's part of the values.
    pub(super) declared_key: Option<String>,
    pub(super) installer: Option<Installer>,
    /// The object that has the inline values, as its build renders it.
    pub(super) object: Option<Object>,
    /// The root in which a kustomization can patch `object`.
    pub(super) root: Option<RepoPath>,
    /// The variables that Flux fills in after the build.
    pub(super) substitution: Option<Substitution>,
    /// Whether leeward must not change the release, because it knows of no edit that would affect
    /// this release and no other.
    pub(super) is_read_only: bool,
    /// Whether the build that contains `object` has failed.
    pub(super) is_unbuilt: bool,
    pub(super) findings: Vec<Finding>,
}

/// Where a layer of values can be edited.
#[derive(Clone)]
pub(super) enum Slot {
    /// In the object of the [`Installation`].
    Object { pointer: String, is_text: bool },
    /// In a file with one document.
    File { path: RepoPath, pointer: String },
}

/// Returns the refusal for a field that takes precedence over the values that leeward writes.
pub(super) fn overriding_field(field: &str, file: &RepoPath) -> Finding {
    let message =
        format!("{field} in `{file}` sets backup settings, and would override leeward's change");
    Finding::refuse(ids::HELM_VALUES_OVERRIDDEN, message)
        .hint("move these settings into the values of the release")
}

/// Returns whether a list of kustomize patches may change backup settings of a chart or a cluster.
pub(super) fn patches_backup(patches: &Value) -> bool {
    items(patches).iter().any(|entry| {
        let Some(text) = entry["patch"].as_str() else {
            // The older fields `patchesStrategicMerge` and `patchesJson6902` have no string.
            return names_backup(entry);
        };
        match yaml::parse_documents(text) {
            Ok(documents) => documents.iter().any(names_backup),
            Err(_) => text.contains("backup"),
        }
    })
}

/// Returns whether a patch has the key `backup`, or an operation on a path with that key.
fn names_backup(patch: &Value) -> bool {
    match patch {
        Value::Array(items) => items.iter().any(names_backup),
        Value::Object(fields) => fields
            .iter()
            .any(|(key, value)| match (key.as_str(), value) {
                ("backup", _) => true,
                ("path" | "from", Value::String(path)) => {
                    fields.contains_key("op") && path.split('/').any(|key| key == "backup")
                }
                // The values of an Application can be YAML in a string.
                (_, Value::String(text)) => text.contains("backup:"),
                _ => names_backup(value),
            }),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_patch_is_recognised_by_its_content_in_any_spelling() {
        for (patch, expected) in [
            (
                json!({"patch": "spec: {'backup' : {pitr: {enabled: true}}}"}),
                true,
            ),
            (
                json!({"patch": r#"[{"op": "remove", "path": "\/spec\u002fbackup"}]"#}),
                true,
            ),
            (
                json!({"patch": [{"op": "remove", "path": "/spec/backup/pitr"}]}),
                true,
            ),
            (json!({"spec": {"backup": {"schedule": []}}}), true),
            (json!({"patch": "spec: {values: 'backup: {}'}"}), true),
            (
                json!({"patch": "- {op: add, path: /metadata/labels/backup-team, value: a}"}),
                false,
            ),
            (json!({"patch": "spec: {mountPath: /backup}"}), false),
        ] {
            assert_eq!(patches_backup(&json!([patch])), expected, "{patch}");
        }
    }
}
