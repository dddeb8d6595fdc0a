//! Checks whether the patches, components and ignore rules of a Flux or Argo CD object could undo a
//! recovery.
//!
//! They take effect after leeward's overlay, so they could override a cluster's `spec.backup` or
//! rename objects. Anything that cannot be parsed is assumed to change `spec.backup`.
//!
//! [`TransformEffect`] sorts from most to least severe, so `min` picks the most severe effect.

use regex::Regex;
use serde_json::Value;

use super::resolve::read_build_input;
use super::{TransformEffect, list_build_inputs};
use crate::failure::Failure;
use crate::kustomize::encoding::likely_text;
use crate::kustomize::files::{Entry, Files};
use crate::model::object::{PXC_GROUP, PXC_KIND};
use crate::model::path::RepoPath;
use crate::model::yaml;

/// The field that a recovery changes.
const BACKUP_POINTER: &str = "/spec/backup";
/// The JSON pointer to the whole object.
const WHOLE_OBJECT_POINTER: &str = "";
/// The API group of Secrets.
const CORE_GROUP: &str = "";

/// Returns the most severe effect of a `patches` entry: `{patch, target, options}`.
pub(super) fn patch_entry_effect(entry: &Value) -> TransformEffect {
    let target = entry.get("target").filter(|target| !target.is_null());
    let allows_rename = entry.pointer("/options/allowNameChange") == Some(&Value::Bool(true));
    let option_effect = if allows_rename {
        TransformEffect::Names
    } else {
        TransformEffect::Other
    };
    let documents = match entry.get("patch") {
        Some(Value::String(text)) => yaml::parse_documents(text).unwrap_or_default(),
        Some(value) => vec![value.clone()],
        None => Vec::new(),
    };
    let effects = documents.iter().map(|patch| patch_effect(patch, target));

    match effects.min() {
        Some(most_severe) => most_severe.min(option_effect),
        // The patch is missing, empty or invalid, so assume the worst.
        None => TransformEffect::BackupBlock,
    }
}

/// Returns the effect of one patch. Without a `target`, the patch selects by its own `kind`.
pub(super) fn patch_effect(patch: &Value, target: Option<&Value>) -> TransformEffect {
    let selects = |group: &str, kind: &str| match target {
        Some(target) => {
            may_match(target.get("group"), group) && may_match(target.get("kind"), kind)
        }
        None => may_match(patch.get("kind"), kind),
    };
    let selects_cluster = selects(PXC_GROUP, PXC_KIND);
    if selects_cluster && may_change_backup_spec(patch) {
        return TransformEffect::BackupBlock;
    }
    if changes_name(patch) && (selects_cluster || selects(CORE_GROUP, "Secret")) {
        return TransformEffect::Names;
    }

    TransformEffect::Other
}

/// Estimates the effect of the component at `entry`, relative to `folder`, from keywords in its
/// files.
pub(super) fn component_effect(
    files: &dyn Files,
    folder: &RepoPath,
    entry: &str,
) -> anyhow::Result<TransformEffect> {
    let Ok(component) = folder.join(entry) else {
        return Ok(TransformEffect::BackupBlock);
    };

    let inputs = match list_build_inputs(files, &component) {
        Ok(inputs) => inputs,
        // A `Failure` means a missing or broken component. Any other error is a failed read.
        Err(error) if error.is::<Failure>() => return Ok(TransformEffect::BackupBlock),
        Err(error) => return Err(error),
    };
    let mut most_severe = TransformEffect::Other;

    for file in inputs {
        if let Some(Entry::File { .. }) = files.entry(file.as_str())? {
            let bytes = read_build_input(files, &file)?;
            most_severe = most_severe.min(keyword_effect(&likely_text(&bytes)));
        }
    }

    Ok(most_severe)
}

fn keyword_effect(text: &str) -> TransformEffect {
    let contains_any = |keywords: &[&str]| keywords.iter().any(|keyword| text.contains(keyword));
    if contains_any(&[PXC_KIND, "/spec", "backup"]) {
        TransformEffect::BackupBlock
    } else if contains_any(&["namePrefix", "nameSuffix", "/metadata/name"]) {
        TransformEffect::Names
    } else {
        TransformEffect::Other
    }
}

/// Returns the effect of an entry in Flux's `spec.ignore` or Argo CD's `spec.ignoreDifferences`.
pub(super) fn ignored_fields_effect(entry: &Value, target: Option<&Value>) -> TransformEffect {
    let target = target.unwrap_or(&Value::Null);
    let list = |name: &str| {
        entry
            .get(name)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
    };

    let by_pointer = list("paths")
        .chain(list("jsonPointers"))
        .any(overlaps_backup_spec);
    // jq is not evaluated. An expression that names no field below `.spec` may cover all of it.
    let by_jq = list("jqPathExpressions")
        .any(|jq| jq.contains("backup") || !jq.trim_start_matches(".spec").contains('.'));
    // Git does not show which fields a manager owns.
    let by_manager = list("managedFieldsManagers").next().is_some();
    let ignores_backup_spec = by_pointer || by_jq || by_manager;

    if ignores_backup_spec && may_select_cluster(target) {
        TransformEffect::BackupBlock
    } else {
        TransformEffect::Other
    }
}

/// Returns whether a selector with `group` and `kind` may select a cluster.
pub(super) fn may_select_cluster(selector: &Value) -> bool {
    may_match(selector.get("group"), PXC_GROUP) && may_match(selector.get("kind"), PXC_KIND)
}

/// Returns whether a patch entry can select neither a cluster nor a Secret.
pub(super) fn is_unrelated_patch(entry: &Value) -> bool {
    let is_unrelated = |selector: &Value| {
        let may_select_secret = may_match(selector.get("group"), CORE_GROUP)
            && may_match(selector.get("kind"), "Secret");
        !may_select_cluster(selector) && !may_select_secret
    };

    // Without a target, a patch selects by its own `kind`. The entry may be the patch itself.
    match (&entry["target"], &entry["patch"]) {
        (Value::Null, Value::String(text)) => {
            yaml::parse_documents(text).is_ok_and(|documents| documents.iter().all(is_unrelated))
        }
        (Value::Null, _) => is_unrelated(entry),
        (target, _) => is_unrelated(target),
    }
}

/// Returns whether `selector`, a literal or an anchored regular expression, may match `name`. An
/// empty one matches all.
fn may_match(selector: Option<&Value>, name: &str) -> bool {
    let is_literal = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '.' || c == '-')
    };

    match selector.and_then(Value::as_str) {
        None | Some("") => true,
        Some(text) if is_literal(text) => text == name,
        // Argo CD reads these as globs, and Flux may substitute a variable.
        Some(pattern) if pattern.contains(['$', '*', '?', '{']) => true,
        Some(pattern) => Regex::new(&format!("^(?:{pattern})$"))
            .ok()
            .is_none_or(|regex| regex.is_match(name)),
    }
}

/// Returns whether a JSON patch (array) or a strategic merge patch (object) may change
/// `spec.backup`.
fn may_change_backup_spec(patch: &Value) -> bool {
    match patch {
        Value::Array(operations) => {
            operations
                .iter()
                .any(|operation| match changed_paths(operation) {
                    Some(paths) => paths.into_iter().any(overlaps_backup_spec),
                    None => true,
                })
        }
        Value::Object(fields) => match fields.get("spec") {
            // A `$patch` directive can delete or replace the whole mapping.
            _ if fields.contains_key("$patch") => true,
            None => false,
            Some(Value::Object(spec)) => spec.contains_key("backup") || spec.contains_key("$patch"),
            Some(_) => true,
        },
        _ => true,
    }
}

/// Returns the paths that a JSON patch operation changes, or `None` if it is malformed.
fn changed_paths(operation: &Value) -> Option<Vec<&str>> {
    let path = operation.get("path")?.as_str()?;
    match operation.get("op")?.as_str()? {
        "test" => Some(Vec::new()),
        "move" => Some(vec![path, operation.get("from")?.as_str()?]),
        _ => Some(vec![path]),
    }
}

/// Returns whether a JSON pointer is `/spec/backup`, a field inside it, or one of its parents.
fn overlaps_backup_spec(pointer: &str) -> bool {
    let is_under = |path: &str, parent: &str| {
        path.strip_prefix(parent)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    is_under(pointer, BACKUP_POINTER) || is_under(BACKUP_POINTER, pointer)
}

/// Returns whether a JSON patch changes the name; a merge patch cannot, without `allowNameChange`.
fn changes_name(patch: &Value) -> bool {
    let operations = patch.as_array().into_iter().flatten();
    operations
        .filter_map(changed_paths)
        .flatten()
        .any(|path| [WHOLE_OBJECT_POINTER, "/metadata", "/metadata/name"].contains(&path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn effect(patch: &str, target: &Value) -> TransformEffect {
        patch_entry_effect(&json!({"patch": patch, "target": target}))
    }

    #[test]
    fn json_patches_are_judged_by_path_and_target() {
        use TransformEffect::{BackupBlock, Names, Other};
        let pxc = || json!({"kind": "PerconaXtraDBCluster"});
        for (patch, target, expected) in [
            (
                "- {op: replace, path: /spec/backup/pitr/enabled, value: true}",
                pxc(),
                BackupBlock,
            ),
            (
                "- {op: replace, path: /spec, value: {}}",
                pxc(),
                BackupBlock,
            ),
            ("- {op: add, path: /spec/backupX, value: 1}", pxc(), Other),
            (
                "- {op: move, path: /spec/x, from: /spec/backup/image}",
                pxc(),
                BackupBlock,
            ),
            (
                "- {op: test, path: /spec/backup/image, value: x}",
                pxc(),
                Other,
            ),
            (
                "- {op: replace, path: /spec/backup, value: {}}",
                json!({"kind": "Deployment"}),
                Other,
            ),
            (
                "- {op: replace, path: /spec/backup, value: {}}",
                json!({"kind": "Percona.*"}),
                BackupBlock,
            ),
            (
                "- {op: replace, path: /spec/backup, value: {}}",
                json!({"name": "x"}),
                BackupBlock,
            ),
            (
                "- {op: replace, path: /metadata/name, value: x}",
                json!({"kind": "Secret"}),
                Names,
            ),
            (
                "- {op: replace, path: /metadata/name, value: x}",
                json!({"kind": "Service"}),
                Other,
            ),
            ("- [", pxc(), BackupBlock),
            ("- just text", pxc(), BackupBlock),
        ] {
            assert_eq!(effect(patch, &target), expected, "{patch} on {target}");
        }
    }

    #[test]
    fn merge_patches_are_judged_by_kind_and_spec() {
        use TransformEffect::{BackupBlock, Names, Other};
        let merge = |patch: &str| patch_entry_effect(&json!({"patch": patch}));
        assert_eq!(
            merge("kind: PerconaXtraDBCluster\nspec: {backup: {}}"),
            BackupBlock
        );
        assert_eq!(
            merge("kind: PerconaXtraDBCluster\n$patch: delete"),
            BackupBlock
        );
        assert_eq!(merge("kind: PerconaXtraDBCluster\nspec: null"), BackupBlock);
        assert_eq!(
            merge("kind: PerconaXtraDBCluster\nspec: {pxc: {size: 3}}"),
            Other
        );
        assert_eq!(merge("kind: Deployment\nspec: {backup: {}}"), Other);
        assert_eq!(
            patch_entry_effect(
                &json!({"patch": "metadata: {name: x}", "target": {}, "options": {"allowNameChange": true}})
            ),
            Names
        );
        assert_eq!(
            patch_entry_effect(&json!({"path": "patch.yaml"})),
            BackupBlock
        );
    }

    #[test]
    fn ignore_rule_matters_only_if_it_covers_the_backup_spec() {
        let group = "pxc.percona.com";
        let rule = json!({"group": group, "kind": "PerconaXtraDBCluster", "jsonPointers": ["/spec/backup/schedule"]});
        assert_eq!(
            ignored_fields_effect(&rule, Some(&rule)),
            TransformEffect::BackupBlock
        );

        let rule = json!({"group": group, "kind": "PerconaXtraDBCluster", "jqPathExpressions": [".spec.pxc.size"]});
        assert_eq!(
            ignored_fields_effect(&rule, Some(&rule)),
            TransformEffect::Other
        );

        let rule = json!({"group": "apps", "kind": "Deployment", "jsonPointers": ["/spec"]});
        assert_eq!(
            ignored_fields_effect(&rule, Some(&rule)),
            TransformEffect::Other
        );
    }
}
