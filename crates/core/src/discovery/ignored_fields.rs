//! Checks whether the ignore rules of a Flux or Argo CD object could undo a recovery.
//!
//! These rules keep fields from being applied, so no build shows their effect.

use regex::Regex;
use serde_json::Value;

use super::TransformEffect;
use crate::model::object::{PXC_GROUP, PXC_KIND};

/// The field that a recovery changes.
const BACKUP_POINTER: &str = "/spec/backup";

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

/// Returns whether a JSON pointer is `/spec/backup`, a field inside it, or one of its parents.
fn overlaps_backup_spec(pointer: &str) -> bool {
    let is_under = |path: &str, parent: &str| {
        path.strip_prefix(parent)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    is_under(pointer, BACKUP_POINTER) || is_under(BACKUP_POINTER, pointer)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
