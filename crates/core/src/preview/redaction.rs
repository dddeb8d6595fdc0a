//! Removes secrets from a preview, as its last step.
//!
//! The values of Secrets are replaced entirely. In other objects, [`Origins`] decides what is shown.
//! Finally, every secret found in any object is removed from the remaining values and from messages.

use std::collections::BTreeMap;

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::Value;
use sha2::Sha256;

use super::diff::field_path::is_within;
use super::origins::Origins;
use super::schema::is_field_name;
use super::{FieldChange, ObjectPreview, SecretReading};
use crate::model::finding::Finding;
use crate::model::live::RequestError;
use crate::model::object::ObjectId;
use crate::redact::{REDACTED, Redactor, is_valid_secret_key};

pub(crate) struct PreviewRedactor {
    redactor: Redactor,
    /// The HMAC key of this run, if secret values are shown as digests.
    digest_key: Option<Vec<u8>>,
    /// Each text of a server that contains a secret, and its redacted form.
    quotations: BTreeMap<String, String>,
}

impl PreviewRedactor {
    /// Collects the secrets in `objects`.
    pub(crate) fn from_objects<'a>(
        objects: impl Iterator<Item = &'a Value>,
        secrets: &SecretReading,
    ) -> Self {
        let digest_key = if let SecretReading::KeyedDigest(key) = secrets {
            Some(key.clone())
        } else {
            None
        };
        Self {
            redactor: Redactor::from_objects(objects).with_field_names(is_field_name),
            digest_key,
            quotations: BTreeMap::new(),
        }
    }

    /// Records what the server has written in `errors`. Messages repeat these texts, and an
    /// ordinary word in them may be a password.
    pub(crate) fn with_quotations<'a>(
        mut self,
        errors: impl Iterator<Item = &'a RequestError>,
    ) -> Self {
        for RequestError { quotation, .. } in errors {
            let redacted = self.redactor.redact(quotation);
            if redacted != *quotation {
                self.quotations.insert(quotation.clone(), redacted);
            }
        }
        self
    }

    /// Redacts messages, but keeps leeward's own words readable.
    pub(crate) fn redact_messages<'a>(&self, texts: impl Iterator<Item = &'a mut String>) {
        for text in texts {
            // In reverse order, a quotation comes before any other that it starts with.
            for (quotation, redacted) in self.quotations.iter().rev() {
                *text = text.replace(quotation, redacted);
            }
            *text = self.redactor.redact_sentence(text);
        }
    }

    pub(crate) fn redact_findings(&self, findings: &mut [Finding]) {
        self.redact_messages(findings.iter_mut().flat_map(Finding::texts_mut));
    }

    pub(crate) fn redact_object(&self, object: &mut ObjectPreview, origins: &Origins) {
        let id = object.id.clone();
        object
            .changes_mut()
            .for_each(|change| self.redact_change(&id, change, origins));
        for field in &mut object.unsure_fields {
            field.pointer = self.redactor.redact_field_name(&field.pointer);
            field.path = self.redactor.redact_field_name(&field.path);
        }
        self.redact_messages(object.texts_mut());
    }

    /// Redacts a change. If both sides then look the same, they are labelled `(before)` and
    /// `(after)`.
    pub(crate) fn redact_change(&self, id: &ObjectId, change: &mut FieldChange, origins: &Origins) {
        let is_secret = is_secret_field(id, &change.pointer);
        let is_changed = change.before != change.after;
        for value in [&mut change.before, &mut change.after]
            .into_iter()
            .flatten()
        {
            *value = if is_secret {
                self.redact_entirely(value)
            } else {
                origins.hide(value, &change.pointer);
                self.redactor.redact_json(value)
            };
        }

        if is_changed && change.before.is_some() && change.before == change.after {
            label_redacted(&mut change.before, "before");
            label_redacted(&mut change.after, "after");
        }

        change
            .texts_mut()
            .for_each(|text| *text = self.redactor.redact_field_name(text));
    }

    /// Redacts every text and number in a value of a Secret.
    fn redact_entirely(&self, value: &Value) -> Value {
        match value {
            Value::Null | Value::Bool(_) => value.clone(),
            Value::Array(items) => items
                .iter()
                .map(|item| self.redact_entirely(item))
                .collect(),
            Value::Object(fields) => Value::Object(
                fields
                    .iter()
                    .map(|(key, value)| (self.redact_key(key), self.redact_entirely(value)))
                    .collect(),
            ),
            Value::String(text) => self.placeholder(text).into(),
            Value::Number(number) => self.placeholder(&number.to_string()).into(),
        }
    }

    /// Keeps the key of a Secret, unless it is a whole line that was meant to be `KEY=VALUE`.
    fn redact_key(&self, key: &str) -> String {
        if is_valid_secret_key(key) {
            key.to_owned()
        } else {
            self.redactor.redact(key)
        }
    }

    /// Returns `***`, followed by a short digest of `text` if digests are enabled.
    fn placeholder(&self, text: &str) -> String {
        let Some(key) = &self.digest_key else {
            return REDACTED.to_owned();
        };

        let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("any length is a key");
        mac.update(text.as_bytes());
        let digest = mac.finalize().into_bytes();
        let prefix = u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]);

        format!("{REDACTED} ({prefix:08x})")
    }
}

/// Appends `side` to every redacted string in a value.
fn label_redacted(value: &mut Option<Value>, side: &str) {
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

/// Returns whether a field holds the data of a Secret, or of a template for one.
fn is_secret_field(id: &ObjectId, pointer: &str) -> bool {
    let is_within_any = |paths: &[&str]| paths.iter().any(|path| is_within(pointer, path));
    if id.is_secret() {
        let is_whole_object = pointer.is_empty();
        return is_whole_object || is_within_any(&["/data", "/stringData"]);
    }

    match (id.group.as_str(), id.kind.as_str()) {
        // A change above the template, such as a whole new `spec`, also holds ordinary settings.
        // It is only searched for known secrets.
        ("external-secrets.io", _) => {
            is_within_any(&["/spec/target/template/data"]) || pointer == "/spec/target/template"
        }
        ("bitnami.com", "SealedSecret") => {
            is_within_any(&["/spec/template/data", "/spec/template/stringData"])
                || pointer == "/spec/template"
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::ErrorReason;
    use crate::model::object::Object;

    #[test]
    fn redacts_an_ordinary_word_only_where_a_message_quotes_it() {
        let passwords =
            json!({"a": "change", "b": "name", "c": "hunter2", "d": "correcthorsebattery"});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "stringData": passwords});
        let redactor =
            PreviewRedactor::from_objects([&secret].into_iter(), &SecretReading::NotRead);
        for (message, expected) in [
            (
                "`spec.change` will not change: another field manager owns it",
                "`spec.***` will not change: another field manager owns it",
            ),
            ("a new name keeps them", "a new name keeps them"),
            ("the schedules get new names", "the schedules get new names"),
            ("invalid value: \"change\"", "invalid value: \"***\""),
            ("it has no user=name", "it has no user=***"),
            ("change", "***"),
            ("it rejects hunter2", "it rejects ***"),
            ("it rejects correcthorsebattery", "it rejects ***"),
        ] {
            let mut findings = [Finding::note("x", message)];
            redactor.redact_findings(&mut findings);
            assert_eq!(findings[0].message, expected);
        }
    }

    #[test]
    fn redacts_an_ordinary_word_that_a_server_has_written() {
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "stringData": {"a": "object"}});
        let error = RequestError {
            quotation: ": object is too weak".to_owned(),
            ..RequestError::new(ErrorReason::Rejected, "")
        };
        let redactor =
            PreviewRedactor::from_objects([&secret].into_iter(), &SecretReading::NotRead)
                .with_quotations([&error].into_iter());
        let message = "a webhook rejects the object: object is too weak";
        let mut findings = [Finding::note("x", message)];

        redactor.redact_findings(&mut findings);

        assert_eq!(
            findings[0].message,
            "a webhook rejects the object: *** is too weak"
        );
    }

    #[test]
    fn keeps_a_password_in_a_key_only_if_a_schema_has_that_field() {
        let passwords = json!({"a": "backup", "b": "storage", "c": "sunshine"});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "stringData": passwords});
        let redactor =
            PreviewRedactor::from_objects([&secret].into_iter(), &SecretReading::NotRead);
        let object = Object::new(json!({"apiVersion": "v1", "kind": "ConfigMap"}));
        let value = json!({"backup": true, "storageName": "storage", "sunshine": true});
        let mut origins = Origins::default();
        origins.add_prediction(&value, crate::model::helm::UnreadValues::default());
        let mut change = FieldChange {
            pointer: "/spec/backup/storages".to_owned(),
            path: "spec.backup.sunshine".to_owned(),
            before: None,
            after: Some(value),
            changed_by: None,
        };

        redactor.redact_change(&object.id, &mut change, &origins);

        assert_eq!(change.pointer, "/spec/backup/storages");
        assert_eq!(change.path, "spec.backup.***");
        let expected = json!({"backup": true, "storageName": "***", "***": true});
        assert_eq!(change.after, Some(expected));
    }

    #[test]
    fn redacts_the_data_of_a_secret_without_knowing_its_value() {
        let redactor = PreviewRedactor::from_objects(std::iter::empty(), &SecretReading::NotRead);
        for (api_version, kind, pointer, expected) in [
            ("v1", "Secret", "/data/pin", REDACTED),
            ("v1", "Secret", "/stringData/pin", REDACTED),
            (
                "external-secrets.io/v1",
                "ExternalSecret",
                "/spec/target/template/data/pin",
                REDACTED,
            ),
            (
                "bitnami.com/v1alpha1",
                "SealedSecret",
                "/spec/template/data/pin",
                REDACTED,
            ),
            ("v1", "Secret", "/metadata/labels/pin", "42"),
            ("v1", "ConfigMap", "/data/pin", "42"),
        ] {
            let object = Object::new(json!({"apiVersion": api_version, "kind": kind}));
            let mut change = FieldChange {
                pointer: pointer.to_owned(),
                path: String::new(),
                before: None,
                after: Some(json!("42")),
                changed_by: None,
            };

            let mut origins = Origins::default();
            origins.add_prediction(&json!("42"), crate::model::helm::UnreadValues::default());
            redactor.redact_change(&object.id, &mut change, &origins);

            assert_eq!(change.after, Some(json!(expected)), "{kind} {pointer}");
        }
    }
}
