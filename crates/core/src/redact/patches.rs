//! Finds secrets at their source: in the patches and the template parameters that put them into a Secret
//! or into a field for a password.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fields::{collect_all_words, collect_passwords, field_secret, is_password_map};
use crate::model::yaml;

/// Collects the secrets in the text of a Kustomize patch. `target` selects the objects that it changes.
///
/// The patch need not apply, or be valid: a typo must not reveal the value beside it. Returns its
/// documents, to which the other heuristics apply too.
pub(super) fn collect_from_patch(
    text: &str,
    target: &Value,
    secrets: &mut Vec<String>,
) -> Vec<Value> {
    let targets_secret = target["kind"] == "Secret";
    let Ok(documents) = yaml::parse_documents(text) else {
        if targets_secret {
            let values = text.lines().filter_map(|line| line.split_once(':'));
            values.for_each(|(_, value)| collect_all_words(&value.into(), secrets));
        }
        return Vec::new();
    };

    for document in &documents {
        match document {
            Value::Array(operations) => {
                for operation in operations {
                    let path = operation["path"].as_str().unwrap_or_default();
                    let is_secret_content =
                        targets_secret && !is_public_part(path.split('/').nth(1));
                    if is_secret_content || names_password(path) {
                        collect_passwords(&operation["value"], secrets);
                    }
                }
            }
            Value::Object(fields) if targets_secret || document["kind"] == "Secret" => {
                let content = fields
                    .iter()
                    .filter(|(name, _)| !is_public_part(Some(name)));
                content.for_each(|(_, value)| collect_passwords(value, secrets));
            }
            _ => {}
        }
    }
    documents
}

/// Returns whether a top-level field of a Secret is known to hold none of its content.
fn is_public_part(field: Option<&str>) -> bool {
    matches!(
        field,
        Some("apiVersion" | "kind" | "metadata" | "type" | "$patch")
    )
}

fn names_password(pointer: &str) -> bool {
    let field = pointer.rsplit('/').next().unwrap_or(pointer);
    pointer.split('/').any(is_password_map) || field_secret(field, &"value".into()).is_some()
}

/// Collects the parameters of an `ApplicationSet`'s `generators` that occur in `expressions`, which its
/// template has in the place of a secret.
pub(super) fn collect_from_generators(
    generators: &Value,
    expressions: &[String],
    secrets: &mut Vec<String>,
) {
    let is_name = |character: char| character.is_alphanumeric() || "_-".contains(character);
    let names: BTreeSet<&str> = expressions
        .iter()
        .flat_map(|text| text.split("{{").skip(1))
        .filter_map(|rest| rest.split("}}").next())
        .flat_map(|action| action.split_whitespace())
        // In `.values.pw`, the last name is that of the value.
        .filter_map(|word| {
            word.rsplit(|character| !is_name(character))
                .find(|name| !name.is_empty())
        })
        .collect();
    collect_fields(generators, &names, secrets);
}

/// Collects the values of all fields below `value` that have one of the `names`.
fn collect_fields(value: &Value, names: &BTreeSet<&str>, secrets: &mut Vec<String>) {
    match value {
        Value::Array(items) => {
            for item in items {
                collect_fields(item, names, secrets);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                if names.contains(name.as_str()) {
                    collect_passwords(field, secrets);
                } else {
                    collect_fields(field, names, secrets);
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::redact::secret_values;

    #[test]
    fn finds_what_a_patch_puts_into_a_secret_or_a_password() {
        let operation = |path: &str| format!("- op: replace\n  path: {path}\n  value: canary\n");

        for (kind, patch, expected) in [
            ("Secret", operation("/stringData/pin"), true),
            ("Secret", operation("/stringDate/pin"), true),
            ("Secret", operation("/metadata/labels/team"), false),
            ("Secret", "data: {pin: canary}\n".to_owned(), true),
            (
                "Secret",
                "- op: [replace\n  value: canary\n".to_owned(),
                true,
            ),
            ("HelmRelease", operation("/spec/values/auth/password"), true),
            ("HelmRelease", operation("/spec/values/image"), false),
        ] {
            let object = json!({"patches": [{"target": {"kind": kind}, "patch": patch}]});
            let is_found = secret_values(&object).contains(&"canary".to_owned());
            assert_eq!(is_found, expected, "{object}");
        }
    }

    #[test]
    fn finds_the_parameter_that_a_template_uses_as_a_password() {
        for expression in ["{{pw}}", "{{ .pw | quote }}", "x-{{ index . \"pw\" }}"] {
            let set = json!({"kind": "ApplicationSet", "spec": {
                "generators": [{"list": {"elements": [{"site": "east", "pw": "canary"}]}}],
                "template": {"name": "{{site}}", "password": expression},
            }});

            let found = secret_values(&set);

            assert!(found.contains(&"canary".to_owned()), "{expression}");
            assert!(!found.contains(&"east".to_owned()), "{expression}");
        }
    }
}
