//! Flux variables that cannot be substituted, and their effect on a preview.
//!
//! Flux substitutes variables in all objects before it applies any, so one error blocks the whole
//! root (deployed folder).
//!
//! A variable is *unset* if it is known to have no value. It is *unknown* if leeward cannot
//! evaluate it.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location_template::variables;
use crate::model::substitution::{Substitution, UnresolvedField};
use crate::preview::diff::field_path::FieldPath;
use crate::preview::identity::ManifestPair;
use crate::preview::{Basis, ObjectAction, ObjectPreview, RootPreview};

impl RootPreview {
    /// Returns whether the change makes Flux refuse to build the root.
    pub fn is_build_refused(&self) -> bool {
        self.findings.iter().any(|finding| {
            finding.level == Level::Warn
                && [ids::VARIABLE_UNSET, ids::VARIABLE_INVALID].contains(&finding.id)
        })
    }

    /// Turns the warnings about unset variables into notes, for a Flux that accepts them.
    pub fn accept_unset_variables(&mut self) {
        for finding in &mut self.findings {
            if finding.id == ids::VARIABLE_UNSET {
                finding.level = Level::Note;
            }
        }
    }
}

/// Returns warnings about variables that fail the build or may fail it, and marks the affected
/// objects as `CannotTell` if they would otherwise count as unchanged.
///
/// Predicted changes and deletions stay visible: Flux before 2.9 applies them despite an unset
/// variable. A variable that was also unset with the `previous` ones is only a note.
pub(crate) fn warn_and_mark_variable_errors(
    previous: Option<&Substitution>,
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
        let Some(finding) = check_object(previous, substitution, *pair) else {
            continue;
        };
        let is_new = finding.level == Level::Warn;
        findings.push(finding);

        if is_new && object.action == ObjectAction::Unchanged {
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

/// Reports an unset variable of an object, or else the first unknown one that the change introduces.
fn check_object(
    previous: Option<&Substitution>,
    substitution: &Substitution,
    pair: ManifestPair<'_>,
) -> Option<Finding> {
    let mut after = pair.after?.clone();
    let unresolved = substitution.apply(&mut after);
    let locate = |field: &UnresolvedField| {
        format!(
            "`{}` of `{}`",
            FieldPath::parse(&field.pointer).dotted(),
            pair.id
        )
    };

    let unset: Vec<&UnresolvedField> = unresolved.iter().filter(|field| field.is_unset).collect();
    if let Some(first) = unset.first() {
        let old = (previous.zip(pair.before))
            .map_or_default(|(previous, before)| previous.apply(&mut before.clone()));
        let old_reasons: BTreeSet<&String> = old.iter().map(|field| &field.reason).collect();
        let (field, level) = match unset
            .iter()
            .find(|field| !old_reasons.contains(&field.reason))
        {
            Some(new) => (new, Level::Warn),
            None => (first, Level::Note),
        };

        // In a Secret, text that looks like a variable may be part of a password.
        let reason = if pair.id.is_secret() {
            "a variable has neither a value nor a default: Flux 2.9 and newer refuse the build"
        } else {
            &field.reason
        };

        return Some(
            Finding::new(
                ids::VARIABLE_UNSET,
                level,
                format!("{}: {reason}", locate(field)),
            )
            .hint("spec.postBuild.substitute"),
        );
    }

    let mut before = pair.before.cloned().unwrap_or_default();
    substitution.apply(&mut before);

    // Find an unresolved field that the change edits. Skip it if the object already uses all of its
    // variables in the base, because Flux must then have values for them.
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
