//! Flux variables that cannot be substituted, and their effect on a preview.
//!
//! Flux substitutes variables in all objects before it applies any, so one error blocks the whole
//! root (deployed folder).
//!
//! A variable is *unset* if it is known to have no value. It is *unknown* if leeward cannot
//! evaluate it.

use serde_json::Value;

use crate::model::finding::{Finding, ids};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location_template::variables;
use crate::model::substitution::{Substitution, UnresolvedField};
use crate::preview::diff::field_path::FieldPath;
use crate::preview::identity::ManifestPair;
use crate::preview::{Basis, ObjectAction, ObjectPreview, RootPreview};

impl RootPreview {
    /// Returns whether a current release of Flux refuses to build the root after the merge.
    pub fn is_build_refused(&self) -> bool {
        self.findings
            .iter()
            .any(|finding| [ids::VARIABLE_UNSET, ids::VARIABLE_INVALID].contains(&finding.id))
    }
}

/// Returns warnings about variables that fail the build or may fail it, and marks the affected
/// objects as `CannotTell` if they would otherwise count as unchanged.
///
/// Predicted changes and deletions stay visible: Flux before 2.9 applies them despite an unset
/// variable.
pub(crate) fn warn_and_mark_variable_errors(
    substitution: &Substitution,
    pairs: &[ManifestPair<'_>],
    objects: &mut [ObjectPreview],
) -> Vec<Finding> {
    let mut findings: Vec<Finding> = substitution
        .variables
        .keys()
        .filter_map(|name| check_name(name))
        .collect();

    for (pair, object) in pairs.iter().zip(objects) {
        let Some(finding) = check_object(substitution, *pair) else {
            continue;
        };
        findings.push(finding);

        if object.action == ObjectAction::Unchanged {
            object.action = ObjectAction::CannotTell;
            object.basis = Basis::NoPrediction;
            object.error.get_or_insert_with(|| {
                RequestError::new(ErrorReason::NotModelled, "a variable has no known value")
            });
        }
    }

    findings
}

fn check_name(name: &str) -> Option<Finding> {
    let is_valid = name.starts_with(|c: char| !c.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');

    if is_valid {
        return None;
    }
    let message = format!(
        "`{}` is not a valid variable name: Flux refuses the build",
        name.escape_debug()
    );
    Some(Finding::warn(ids::VARIABLE_INVALID, message).hint("spec.postBuild.substitute"))
}

/// Reports the first unset variable of an object, or else the first unknown one that the change
/// introduces.
fn check_object(substitution: &Substitution, pair: ManifestPair<'_>) -> Option<Finding> {
    let mut after = pair.after?.clone();
    let unresolved = substitution.apply(&mut after);
    let locate = |field: &UnresolvedField| {
        format!(
            "`{}` of `{}`",
            FieldPath::parse(&field.pointer).dotted(),
            pair.id
        )
    };

    if let Some(field) = unresolved.iter().find(|field| field.is_unset) {
        // In a Secret, text that looks like a variable may be part of a password.
        let reason = if pair.id.is_secret() {
            "a variable has neither a value nor a default: Flux 2.9 and newer refuse the build"
        } else {
            &field.reason
        };

        return Some(
            Finding::warn(ids::VARIABLE_UNSET, format!("{}: {reason}", locate(field)))
                .hint("spec.postBuild.substitute"),
        );
    }

    let mut before = pair.before.cloned().unwrap_or_default();
    substitution.apply(&mut before);

    // Flux has a value for a variable that the object already uses.
    let old_text = before.to_string();
    let field = unresolved.iter().find(|field| {
        let text = after.pointer(&field.pointer).and_then(Value::as_str);
        let mut names = variables(text.unwrap_or_default()).peekable();
        let are_in_use = names.peek().is_some() && names.all(|name| old_text.contains(name));
        before.pointer(&field.pointer) != after.pointer(&field.pointer) && !are_in_use
    })?;
    let message = format!(
        "{} changes to a variable that leeward cannot evaluate: if it is unset or malformed, Flux refuses the build",
        locate(field)
    );

    Some(Finding::warn(ids::VARIABLE_UNKNOWN, message))
}
