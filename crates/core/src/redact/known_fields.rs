//! The fields whose text leeward shows even if only the live cluster has it.

use std::sync::LazyLock;

use regex::bytes::Regex;
use serde_json::Value;

use super::REDACTED;
use super::names::{compile, may_be_secret};
use crate::model::object::child_pointer;
use crate::model::storage_field::{Content, StorageField};

/// The known fields besides those of a storage, as patterns for the end of a
/// [field pointer](visit_scalars) below `/spec`. docs/reference/security.md lists them too.
const KNOWN_FIELDS: [&str; 11] = [
    "/(?:crVersion|image|initImage|imagePullPolicy)",
    "/resources/(?:requests|limits)/[^/]+",
    "/(?:storageClassName|accessModes)",
    "/schedule(?:/name|/schedule|/retention/type)?",
    "/(?:storageName|pxcCluster|backupName)",
    "/storages/[^/]+/type",
    "/(?:caBundle|secretKeyRef|configMapKeyRef)/(?:name|key)",
    "/(?:containers|initContainers|sidecars|env|ports|volumes)/name",
    "/ports/protocol",
    "/(?:terminationMessagePath|terminationMessagePolicy)",
    "/annotations/leeward~1[^/]+",
];
/// Maps whose keys the user chooses. A key such as `image` says nothing about its value there.
const FREE_MAPS: &str = "/(?:annotations|labels|nodeSelector|data|stringData|substitute)/[^/~]+$";

/// Returns whether the field at `pointer` is one of the known fields.
pub(crate) fn is_known_field(pointer: &str) -> bool {
    static KNOWN: LazyLock<Regex> = LazyLock::new(|| {
        let of_storage =
            StorageField::names_with(&[Content::Address, Content::PlainText]).join("|");
        let others = KNOWN_FIELDS.join("|");
        compile(&format!(
            "^/spec(?:/.*)?(?:/(?:s3|azure)/(?:{of_storage})|{others})$"
        ))
    });
    static FREE: LazyLock<Regex> = LazyLock::new(|| compile(FREE_MAPS));
    KNOWN.is_match(pointer.as_bytes()) && !FREE.is_match(pointer.as_bytes())
}

/// Returns whether `text` may be shown if only the live cluster has it, at `pointer`.
pub(crate) fn is_known_text(pointer: &str, text: &str) -> bool {
    text.is_empty()
        || is_known_field(pointer)
        || (pointer.contains("/containerOptions/") && has_only_plain_options(text))
}

/// Returns whether the arguments of a backup program have no other values than amounts, booleans,
/// keywords, paths and references, as in `--encrypt=AES256 --encrypt-key=$(KEY)`.
pub(crate) fn has_only_plain_options(arguments: &str) -> bool {
    static NAME: LazyLock<Regex> = LazyLock::new(|| compile("^(?:--[a-z][a-z0-9_-]*|-[a-z])$"));
    static VALUE: LazyLock<Regex> = LazyLock::new(|| {
        compile(r"^(?:\d{1,9}[KMG]?B?|(?i:AES\d{3}|auto|dns|path|lz4|quicklz|zstd))$")
    });
    let is_name = |text: &str| NAME.is_match(text.as_bytes());
    let is_value = |text: &str| VALUE.is_match(text.as_bytes()) || !may_be_secret(text);

    arguments
        .split_whitespace()
        .all(|word| match word.split_once('=') {
            Some((name, value)) => is_name(name) && is_value(value),
            None => is_name(word) || is_value(word),
        })
}

/// Calls `visit` for each string and number in `value`, which is at `pointer`.
///
/// `visit` gets a *field pointer*: a JSON pointer without the indices of lists.
pub(crate) fn visit_scalars(
    value: &mut Value,
    pointer: &str,
    visit: &mut impl FnMut(&str, &mut Value),
) {
    match value {
        Value::Object(fields) => {
            for (key, field) in fields {
                visit_scalars(field, &child_pointer(pointer, key), visit);
            }
        }
        Value::Array(items) => {
            for item in items {
                visit_scalars(item, pointer, visit);
            }
        }
        Value::String(_) | Value::Number(_) => visit(pointer, value),
        Value::Null | Value::Bool(_) => {}
    }
}

/// Returns whether a value of a live object has only text that may be shown.
pub(crate) fn has_only_known_text(value: &Value, pointer: &str) -> bool {
    let mut shown = value.clone();
    hide_unknown_text(&mut shown, pointer);
    shown == *value
}

/// Replaces the text in a value of a live object that may not be shown.
pub(crate) fn hide_unknown_text(value: &mut Value, pointer: &str) {
    visit_scalars(value, pointer, &mut |pointer, scalar| {
        if (scalar.as_str()).is_some_and(|text| !is_known_text(pointer, text)) {
            *scalar = REDACTED.into();
        }
    });
}

/// Returns a string without its quotes, or the JSON form of another value.
pub(crate) fn scalar_text(scalar: &Value) -> String {
    (scalar.as_str()).map_or_else(|| scalar.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_name_counts_only_in_its_place() {
        for pointer in [
            "/spec/pxc/image",
            "/spec/backup/storages/a/s3/endpointUrl",
            "/spec/backup/schedule/schedule",
            "/spec/template/spec/containers/resources/limits/memory",
            "/spec/backup/storages/a/annotations/leeward~1incident-a",
        ] {
            assert!(is_known_field(pointer), "{pointer}");
        }

        for pointer in [
            "/data/image",
            "/metadata/annotations/schedule",
            "/spec/pxc/annotations/image",
            "/spec/postBuild/substitute/image",
            "/spec/pxc/sidecars/env/value",
            "/spec/backup/storages/a/s3/credentialsSecretKey",
        ] {
            assert!(!is_known_field(pointer), "{pointer}");
        }
    }

    #[test]
    fn options_are_plain_unless_a_value_is_free_text() {
        for (arguments, is_plain) in [
            ("--encrypt=AES256 --encrypt-key=$(KEY)", true),
            ("--encrypt-key-file=/etc/backup/key --parallel 4", true),
            ("--encrypt-key=sesame", false),
            ("-k sesame", false),
            ("-psesame", false),
            ("sesame=1", false),
        ] {
            assert_eq!(has_only_plain_options(arguments), is_plain, "{arguments}");
        }
    }
}
