//! Holds intended and effective against each other: what was intended and does not happen, what happens and was not
//! intended. The last step before masking. Must never stay silent on either.

use serde_json::Value;

use super::case::Case;
use super::field::{FieldPath, related, within};
use super::managers::item_step;
use super::redaction::Mask;
use super::schema::{ListMerge, Node};
use super::sentences::{CHANGES_MORE, LACKS_MARKS, OWNED_BY_ANOTHER, REVERTS, WILL_NOT_CHANGE};
use super::strip::comparable;
use super::{Change, ObjectPreview, builtin};
use crate::model::finding::Finding;

/// The most characters of a value in a finding.
const SHOWN: usize = 60;

/// What is held against each other.
pub(super) struct Evidence<'a> {
    pub(super) case: &'a Case<'a>,
    /// The three differences of the object.
    pub(super) preview: &'a ObjectPreview,
    /// What the API server holds afterwards.
    pub(super) predicted: Value,
    /// Why the controller leaves something alone.
    pub(super) left: Option<&'a str>,
    pub(super) mask: &'a Mask,
    /// Pointers of the controller's own marks.
    pub(super) marks: Vec<String>,
}

impl Evidence<'_> {
    pub(super) fn findings(&self) -> Vec<Finding> {
        let vanished = self.preview.intended.iter().filter(|change| !self.happens(change));
        let why = self.left.unwrap_or(OWNED_BY_ANOTHER);
        let finding =
            |change: &Change| Finding::warn("intended-vanishes", format!("`{}`{WILL_NOT_CHANGE}{why}", change.path));
        vanished.map(finding).chain(self.beyond()).chain(self.unmarked()).collect()
    }

    /// Returns whether an intended change holds afterwards.
    fn happens(&self, change: &Change) -> bool {
        let path = FieldPath::parse(&change.pointer);
        let found = path.get(&self.predicted).filter(|value| !value.is_null());
        let mut sent = comparable(self.case.sent);
        builtin::defaulted(self.case.id, self.case.schema, &mut sent);
        let wanted = path.get(&sent).filter(|value| !value.is_null());
        match (wanted, found) {
            (None, None) => true,
            (Some(wanted), Some(found)) => {
                let node = self.case.schema.root.at(path.steps());
                let dropped = change.before.as_ref().map(|before| dropped(before, wanted, node)).unwrap_or_default();
                holds(wanted, found, node) && !dropped.iter().any(|item| has(found, item, node))
            }
            (Some(_), None) => false,
            (None, Some(found)) => !change.before.as_ref().is_some_and(|before| remains(before, found)),
        }
    }

    /// Returns whether what somebody did is still there afterwards.
    fn survives(&self, drift: &Change) -> bool {
        let path = FieldPath::parse(&drift.pointer);
        match (&drift.after, path.get(&self.predicted)) {
            (Some(made), Some(found)) => holds(made, found, self.case.schema.root.at(path.steps())),
            (made, found) => made.is_none() && found.is_none(),
        }
    }

    /// Returns what happens and was not intended.
    fn beyond(&self) -> Vec<Finding> {
        let ObjectPreview { intended, drift, effective, .. } = self.preview;
        let lost: Vec<&Change> = drift.iter().filter(|drift| !self.survives(drift)).collect();
        let mut findings = Vec::new();
        for change in effective.iter().filter(|change| !is_mark(change, &self.marks)) {
            let drifted = lost.iter().find(|drift| related(&drift.pointer, &change.pointer));
            let is_intended = intended.iter().any(|intended| related(&intended.pointer, &change.pointer));
            let mut masked = change.clone();
            self.mask.change(self.case.id, &mut masked);
            let step = format!("{} {} → {}", change.path, shown(masked.before.as_ref()), shown(masked.after.as_ref()));
            let fact = match drifted {
                Some(Change { by: Some(by), .. }) => format!("{REVERTS}{step} ({by})"),
                Some(_) => format!("{REVERTS}{step}"),
                None if is_intended => continue,
                None => format!("{CHANGES_MORE}{step}"),
            };
            findings.push(Finding::warn("effective-beyond-intended", fact));
        }
        findings
    }

    /// Returns that the live object lost the controller's marks, or never had them.
    fn unmarked(&self) -> Option<Finding> {
        let is_missing = |change: &&Change| is_mark(change, &self.marks) && change.before.is_none();
        let missing = self.preview.effective.iter().filter(is_missing).map(|change| format!("`{}`", change.path));
        let missing: Vec<String> = missing.collect();
        (!missing.is_empty()).then(|| Finding::note("marks-missing", format!("{LACKS_MARKS}{}", missing.join(", "))))
    }
}

/// Returns whether a part of what was to go is still there; other keys of the same map belong to others.
fn remains(before: &Value, found: &Value) -> bool {
    match (before, found) {
        (Value::Object(before), Value::Object(found)) => {
            before.iter().any(|(key, value)| found.get(key).is_some_and(|found| remains(value, found)))
        }
        _ => true,
    }
}

/// Returns whether all that is wanted is there; a map and a list that merges may hold more, which belongs to others.
pub(super) fn holds(wanted: &Value, found: &Value, node: &Node) -> bool {
    match (wanted, found) {
        (Value::Object(wanted), Value::Object(fields)) => wanted.iter().all(|(key, value)| {
            value.is_null() || fields.get(key).is_some_and(|found| holds(value, found, node.field(key)))
        }),
        (Value::Array(wanted), Value::Array(_)) if node.list != ListMerge::Atomic => {
            wanted.iter().all(|item| item_in(found, item, node).is_some_and(|found| holds(item, found, node.element())))
        }
        _ => node.same(wanted, found),
    }
}

/// Returns the items of a list that merges which are no longer wanted.
fn dropped(before: &Value, wanted: &Value, node: &Node) -> Vec<Value> {
    let items = before.as_array().filter(|_| node.list != ListMerge::Atomic).into_iter().flatten();
    items.filter(|item| !has(wanted, item, node)).cloned().collect()
}

/// Returns whether a list that merges has an item.
fn has(list: &Value, item: &Value, node: &Node) -> bool {
    item_in(list, item, node).is_some()
}

/// Returns the same item in a list that merges.
fn item_in<'a>(list: &'a Value, item: &Value, node: &Node) -> Option<&'a Value> {
    let step = item_step(item, &node.list)?;
    list.as_array()?.iter().find(|other| item_step(other, &node.list).as_ref() == Some(&step))
}

/// Returns whether a change only says which controller an object belongs to: a mark, or a map of nothing but marks.
fn is_mark(change: &Change, marks: &[String]) -> bool {
    let is_one = |pointer: &str| marks.iter().any(|mark| within(pointer, mark));
    let path = FieldPath::parse(&change.pointer);
    let are_marks = |value: &Option<Value>| match value {
        Some(Value::Object(fields)) => fields.keys().all(|key| is_one(&path.child(key).pointer())),
        Some(_) => false,
        None => true,
    };
    is_one(&change.pointer) || (are_marks(&change.before) && are_marks(&change.after))
}

/// Returns a value in a line of text.
pub(super) fn shown(value: Option<&Value>) -> String {
    let text = match value {
        None => return "none".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(value) => value.to_string(),
    };
    if text.chars().count() <= SHOWN {
        return text;
    }
    format!("{}…", text.chars().take(SHOWN).collect::<String>())
}

#[cfg(test)]
mod laws;
