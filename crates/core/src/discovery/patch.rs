//! What a patch of a controller can undo: the backup block of a cluster, names, or neither.
//! Errs on the grave side: what cannot be read may touch the backup block.

use regex::Regex;
use serde_json::Value;

use super::TransformEffect;
use crate::model::object::{PXC_GROUP, PXC_KIND};
use crate::model::yaml;

/// The block that a recovery changes, as a JSON pointer.
const BLOCK: &str = "/spec/backup";

/// Returns the effect of an entry `{patch, target, options}`.
pub(super) fn patch_entry_effect(entry: &Value) -> TransformEffect {
    let target = entry.get("target").filter(|target| !target.is_null());
    let renames = entry.pointer("/options/allowNameChange") == Some(&Value::Bool(true));
    let least = if renames { TransformEffect::Names } else { TransformEffect::Other };
    let documents = match entry.get("patch") {
        Some(Value::String(text)) => yaml::documents(text).unwrap_or_default(),
        Some(value) => vec![value.clone()],
        None => Vec::new(),
    };
    let effects = documents.iter().map(|patch| patch_effect(patch, target));
    effects.min().map_or(TransformEffect::BackupBlock, |effect| effect.min(least))
}

/// Returns the effect of one patch.
pub(super) fn patch_effect(patch: &Value, target: Option<&Value>) -> TransformEffect {
    let selects = |group: &str, kind: &str| match target {
        Some(target) => may_be(target.get("group"), group) && may_be(target.get("kind"), kind),
        None => may_be(patch.get("kind"), kind),
    };
    let selects_cluster = selects(PXC_GROUP, PXC_KIND);
    if selects_cluster && touches_block(patch) {
        return TransformEffect::BackupBlock;
    }
    if renames(patch) && (selects_cluster || selects("", "Secret")) {
        return TransformEffect::Names;
    }
    TransformEffect::Other
}

/// Returns the effect of fields that a controller leaves unapplied: pointers in `paths` or `jsonPointers`, or jq.
pub(super) fn ignored_fields_effect(entry: &Value, target: Option<&Value>) -> TransformEffect {
    let target = target.unwrap_or(&Value::Null);
    let list = |name: &str| entry.get(name).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str);
    let has_block = list("paths").chain(list("jsonPointers")).any(covers_block)
        || list("jqPathExpressions").any(|jq| jq.contains("backup") || !jq.trim_start_matches(".spec").contains('.'))
        || list("managedFieldsManagers").next().is_some();
    if has_block && may_select_cluster(target) { TransformEffect::BackupBlock } else { TransformEffect::Other }
}

/// Returns whether a selector with `group` and `kind` may select a cluster.
pub(super) fn may_select_cluster(selector: &Value) -> bool {
    may_be(selector.get("group"), PXC_GROUP) && may_be(selector.get("kind"), PXC_KIND)
}

/// Returns whether a patch entry can select neither a cluster nor a Secret.
pub(super) fn is_unrelated_patch(entry: &Value) -> bool {
    let is_unrelated = |selector: &Value| {
        let may_select_secret = may_be(selector.get("group"), "") && may_be(selector.get("kind"), "Secret");
        !may_select_cluster(selector) && !may_select_secret
    };

    match (&entry["target"], &entry["patch"]) {
        (Value::Null, Value::String(text)) => yaml::documents(text).is_ok_and(|all| all.iter().all(is_unrelated)),
        (Value::Null, _) => is_unrelated(entry),
        (target, _) => is_unrelated(target),
    }
}

/// Returns whether a selector, an anchored regular expression, may select a word; plain words select themselves.
fn may_be(selector: Option<&Value>, word: &str) -> bool {
    match selector.and_then(Value::as_str) {
        None | Some("") => true,
        Some(text) if text.chars().all(|c| c.is_ascii_alphanumeric() || c == '.' || c == '-') && text != ".*" => {
            text == word
        }
        // Argo CD reads these as globs, and Flux may substitute a variable.
        Some(pattern) if pattern.contains(['$', '*', '?', '{']) => true,
        Some(pattern) => Regex::new(&format!("^(?:{pattern})$")).ok().is_none_or(|regex| regex.is_match(word)),
    }
}

/// Returns whether a patch can change the backup block of the object it applies to.
fn touches_block(patch: &Value) -> bool {
    match patch {
        Value::Array(operations) => operations.iter().any(|operation| match paths(operation) {
            Some(paths) => paths.into_iter().any(covers_block),
            None => true,
        }),
        Value::Object(fields) => match fields.get("spec") {
            _ if fields.contains_key("$patch") => true,
            None => false,
            Some(Value::Object(spec)) => spec.contains_key("backup") || spec.contains_key("$patch"),
            Some(_) => true,
        },
        _ => true,
    }
}

/// Returns the paths an operation of a JSON patch changes; `None` when it is none.
fn paths(operation: &Value) -> Option<Vec<&str>> {
    let path = operation.get("path")?.as_str()?;
    match operation.get("op")?.as_str()? {
        "test" => Some(Vec::new()),
        "move" => Some(vec![path, operation.get("from")?.as_str()?]),
        _ => Some(vec![path]),
    }
}

/// Returns whether a JSON pointer names the block, something in it, or something it is part of.
fn covers_block(pointer: &str) -> bool {
    let is_under =
        |path: &str, top: &str| path.strip_prefix(top).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    is_under(pointer, BLOCK) || is_under(BLOCK, pointer)
}

/// Returns whether a JSON patch changes the name; a merge patch cannot, without `allowNameChange`.
fn renames(patch: &Value) -> bool {
    let operations = patch.as_array().into_iter().flatten();
    operations.filter_map(paths).flatten().any(|path| ["", "/metadata", "/metadata/name"].contains(&path))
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
        for (patch, target, want) in [
            ("- {op: replace, path: /spec/backup/pitr/enabled, value: true}", pxc(), BackupBlock),
            ("- {op: replace, path: /spec, value: {}}", pxc(), BackupBlock),
            ("- {op: add, path: /spec/backupX, value: 1}", pxc(), Other),
            ("- {op: move, path: /spec/x, from: /spec/backup/image}", pxc(), BackupBlock),
            ("- {op: test, path: /spec/backup/image, value: x}", pxc(), Other),
            ("- {op: replace, path: /spec/backup, value: {}}", json!({"kind": "Deployment"}), Other),
            ("- {op: replace, path: /spec/backup, value: {}}", json!({"kind": "Percona.*"}), BackupBlock),
            ("- {op: replace, path: /spec/backup, value: {}}", json!({"name": "x"}), BackupBlock),
            ("- {op: replace, path: /metadata/name, value: x}", json!({"kind": "Secret"}), Names),
            ("- {op: replace, path: /metadata/name, value: x}", json!({"kind": "Service"}), Other),
            ("- [", pxc(), BackupBlock),
            ("- just text", pxc(), BackupBlock),
        ] {
            assert_eq!(effect(patch, &target), want, "{patch} on {target}");
        }
    }

    #[test]
    fn merge_patches_are_judged_by_kind_and_spec() {
        use TransformEffect::{BackupBlock, Names, Other};
        let merge = |patch: &str| patch_entry_effect(&json!({"patch": patch}));
        assert_eq!(merge("kind: PerconaXtraDBCluster\nspec: {backup: {}}"), BackupBlock);
        assert_eq!(merge("kind: PerconaXtraDBCluster\n$patch: delete"), BackupBlock);
        assert_eq!(merge("kind: PerconaXtraDBCluster\nspec: null"), BackupBlock);
        assert_eq!(merge("kind: PerconaXtraDBCluster\nspec: {pxc: {size: 3}}"), Other);
        assert_eq!(merge("kind: Deployment\nspec: {backup: {}}"), Other);
        assert_eq!(
            patch_entry_effect(
                &json!({"patch": "metadata: {name: x}", "target": {}, "options": {"allowNameChange": true}})
            ),
            Names
        );
        assert_eq!(patch_entry_effect(&json!({"path": "patch.yaml"})), BackupBlock);
    }

    #[test]
    fn ignored_fields_never_reach_the_cluster() {
        let group = "pxc.percona.com";
        let rule = json!({"group": group, "kind": "PerconaXtraDBCluster", "jsonPointers": ["/spec/backup/schedule"]});
        assert_eq!(ignored_fields_effect(&rule, Some(&rule)), TransformEffect::BackupBlock);
        let rule = json!({"group": group, "kind": "PerconaXtraDBCluster", "jqPathExpressions": [".spec.pxc.size"]});
        assert_eq!(ignored_fields_effect(&rule, Some(&rule)), TransformEffect::Other);
        let rule = json!({"group": "apps", "kind": "Deployment", "jsonPointers": ["/spec"]});
        assert_eq!(ignored_fields_effect(&rule, Some(&rule)), TransformEffect::Other);
    }
}
