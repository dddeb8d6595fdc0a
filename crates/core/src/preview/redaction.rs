//! Takes every secret out of what the preview hands on: values of Secrets are redacted whole, everything else by what any
//! object holds. The last step. Must never be left out for a field because of where it stands.

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::Value;
use sha2::Sha256;

use super::field::within;
use super::sentences;
use super::{Change, ObjectPreview, SecretReading};
use crate::model::finding::Finding;
use crate::model::object::ObjectId;
use crate::redact::{REDACTED, Redactor};

pub(super) struct Mask {
    redactor: Redactor,
    /// The key of this run's digests, if changed values may be told apart.
    key: Option<Vec<u8>>,
}

impl Mask {
    /// Returns the mask for everything that objects hold; all of them count for all texts.
    pub(super) fn of<'a>(objects: impl Iterator<Item = &'a Value>, secrets: &SecretReading) -> Self {
        let key = if let SecretReading::KeyedDigest(key) = secrets { Some(key.clone()) } else { None };
        Self { redactor: Redactor::of(objects), key }
    }

    /// Redacts what leeward says: its own words are no secrets.
    pub(super) fn texts<'a>(&self, texts: impl Iterator<Item = &'a mut String>) {
        texts.for_each(|text| *text = self.redactor.sentence(text, sentences::ALL));
    }

    pub(super) fn findings(&self, findings: &mut [Finding]) {
        self.texts(findings.iter_mut().flat_map(Finding::texts));
    }

    /// Redacts all that is said of one object.
    pub(super) fn object(&self, object: &mut ObjectPreview) {
        let id = object.id.clone();
        object.changes().for_each(|change| self.change(&id, change));
        self.texts(object.texts());
    }

    /// Redacts one change of an object; if that hides that anything changes, the two sides are told apart.
    pub(super) fn change(&self, id: &ObjectId, change: &mut Change) {
        let is_held = is_secret_field(id, &change.pointer);
        let is_changed = change.before != change.after;
        for value in [&mut change.before, &mut change.after].into_iter().flatten() {
            *value = if is_held { self.whole(value) } else { self.redactor.value(value) };
        }
        if is_changed && change.before.is_some() && change.before == change.after {
            tell_apart(&mut change.before, "before");
            tell_apart(&mut change.after, "after");
        }
        change.texts().for_each(|text| *text = self.redactor.text(text));
    }

    /// Redacts every text and number in a value of a Secret.
    fn whole(&self, value: &Value) -> Value {
        match value {
            Value::Null | Value::Bool(_) => value.clone(),
            Value::Array(items) => items.iter().map(|item| self.whole(item)).collect(),
            Value::Object(fields) => {
                Value::Object(fields.iter().map(|(key, value)| (key.clone(), self.whole(value))).collect())
            }
            Value::String(text) => self.stand_in(text).into(),
            Value::Number(number) => self.stand_in(&number.to_string()).into(),
        }
    }

    /// Returns what stands for one secret: with this run's digest, if that was asked for.
    fn stand_in(&self, text: &str) -> String {
        let Some(key) = &self.key else { return REDACTED.to_owned() };
        let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("any length is a key");
        mac.update(text.as_bytes());
        let digest = mac.finalize().into_bytes();
        let number = digest.iter().take(4).fold(0_u32, |number, byte| (number << 8) | u32::from(*byte));
        format!("{REDACTED} ({number:08x})")
    }
}

/// Marks what was redacted in a value, so that a change can be seen.
fn tell_apart(value: &mut Option<Value>, side: &str) {
    fn walk(value: &mut Value, side: &str) {
        match value {
            Value::String(text) if text.contains(REDACTED) => *text = format!("{text} ({side})"),
            Value::Array(items) => items.iter_mut().for_each(|item| walk(item, side)),
            Value::Object(fields) => fields.values_mut().for_each(|value| walk(value, side)),
            _ => {}
        }
    }
    if let Some(value) = value {
        walk(value, side);
    }
}

/// Returns whether a field holds values of a Secret, there or once it is made.
fn is_secret_field(id: &ObjectId, pointer: &str) -> bool {
    let any = |outer: &[&str]| outer.iter().any(|outer| within(pointer, outer) || within(outer, pointer));
    match (id.group.as_str(), id.kind.as_str()) {
        _ if id.is_secret() => any(&["/data", "/stringData"]) || pointer.is_empty(),
        ("external-secrets.io", _) => any(&["/spec/target/template/data"]) && within(pointer, "/spec/target/template"),
        ("bitnami.com", "SealedSecret") => {
            any(&["/spec/template/data", "/spec/template/stringData"]) && within(pointer, "/spec/template")
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_word_of_ours_stays_and_the_same_word_of_others_goes() {
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "stringData": {"a": "change", "b": "x moves"}});
        let mask = Mask::of([&secret].into_iter(), &SecretReading::NotRead);
        for (fact, shown) in [
            (
                "`spec.change` will not change: another field manager owns it",
                "`spec.***` will not change: another field manager owns it",
            ),
            ("change: change", "***: ***"),
            // A word that only ends in ours is somebody's.
            ("x moves to the root `a`", "*** to the root `a`"),
        ] {
            let mut findings = [Finding::note("x", fact)];
            mask.findings(&mut findings);
            assert_eq!(findings[0].fact, shown);
        }
    }
}
