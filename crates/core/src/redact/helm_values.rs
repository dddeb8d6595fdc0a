//! Finds the secrets that are specific to Helm values: maps of passwords, values that an object
//! embeds as YAML text, and `ConfigMap` entries that a `HelmRelease` assigns to a password.

use std::collections::BTreeSet;

use serde_json::Value;

use super::REDACTED;
use super::fields::{field_secret, is_password_map};
use super::secrets::{collect_from_text, collect_from_value};
use crate::model::yaml;

/// The secret fields of the `pxc-db` chart. A text that has one holds Helm values, whatever its key.
const CHART_SECRET_FIELDS: [&str; 4] = [
    "passwords",
    "credentialsAccessKey",
    "credentialsSecretKey",
    "pmm:",
];

/// Returns whether the field `key` holds Helm values as YAML text, like `helm.values` of an Argo CD
/// Application or `values.yaml` in a `ConfigMap`.
pub(super) fn is_values_text(key: &str, text: &str) -> bool {
    (key.contains("values") && text.contains(':')) || has_chart_secret_field(text)
}

/// Returns whether `text` may be YAML with one of the chart's secret fields.
pub(super) fn has_chart_secret_field(text: &str) -> bool {
    text.contains(':') && CHART_SECRET_FIELDS.iter().any(|field| text.contains(field))
}

/// Collects the secrets in Helm values that are written as YAML text.
pub(super) fn collect_from_values_text(text: &str, secrets: &mut Vec<String>) {
    match yaml::parse_documents(text) {
        Ok(documents) if documents.iter().all(Value::is_object) => {
            for document in &documents {
                collect_from_value(document, secrets);
            }
        }
        _ => {
            collect_from_lines(text, secrets);
            collect_from_text(text, secrets);
        }
    }
}

/// Collects secrets line by line, from a template or another text that is not valid YAML.
fn collect_from_lines(text: &str, secrets: &mut Vec<String>) {
    let mut password_map_indent = None;
    for line in text.lines() {
        let Some((key, value)) = split_field(line) else {
            continue;
        };
        let indent = yaml::indent(line);
        password_map_indent = password_map_indent.filter(|parent| indent > *parent);
        if password_map_indent.is_none() && is_password_map(key) {
            password_map_indent = Some(indent);
        }

        let value = value.split(" #").next().unwrap_or_default();
        let value = value.trim().trim_matches(['"', '\'']);
        if value.starts_with("{{") || value.starts_with(['|', '>']) {
            continue;
        }
        let key = password_map_indent.map_or(key, |_| "password");
        if let Some(secret) = field_secret(key, &value.into()) {
            secrets.push(secret);
        } else if value.starts_with('{') {
            collect_from_flow_mapping(value, secrets);
        }
    }
}

fn collect_from_flow_mapping(text: &str, secrets: &mut Vec<String>) {
    for document in yaml::parse_documents(text).unwrap_or_default() {
        collect_from_value(&document, secrets);
    }
}

/// Splits `key: value` or `- key: value`.
fn split_field(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once(':')?;
    let key = key.trim_start_matches([' ', '-']).trim_matches(['"', '\'']);
    (!key.contains([' ', '#'])).then_some((key, value))
}

/// Redacts the settings that a YAML text has commented out, because a parser cannot tell whether
/// they are secrets.
pub(super) fn redact_commented_settings(text: &str) -> String {
    let redact_line = |line: &str| {
        let comment = line.trim_start().strip_prefix('#');
        match comment.and_then(|comment| split_field(comment.trim_start_matches('#'))) {
            Some((_, value)) if value.starts_with(' ') && !value.trim().is_empty() => {
                let newline = if line.ends_with('\n') { "\n" } else { "" };
                format!("{} {REDACTED}{newline}", &line[..line.len() - value.len()])
            }
            _ => line.to_owned(),
        }
    };
    text.split_inclusive('\n').map(redact_line).collect()
}

/// Returns the `ConfigMap` entries that a `HelmRelease` among `objects` assigns to a secret field
/// with `targetPath`.
pub(super) fn find_assigned_secrets(objects: &[&Value]) -> Vec<String> {
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    let is_secret_path = |path: &str| {
        let field = path.rsplit('.').next().unwrap_or(path);
        path.split('.').any(is_password_map) || field_secret(field, &path.into()).is_some()
    };

    let entries: BTreeSet<(&str, &str)> = of_kind("HelmRelease")
        .filter_map(|release| release["spec"]["valuesFrom"].as_array())
        .flatten()
        .filter(|reference| reference["targetPath"].as_str().is_some_and(is_secret_path))
        .filter_map(|reference| {
            let key = reference["valuesKey"].as_str().unwrap_or("values.yaml");
            Some((reference["name"].as_str()?, key))
        })
        .collect();

    let mut secrets = Vec::new();
    for config_map in of_kind("ConfigMap") {
        let name = config_map["metadata"]["name"].as_str().unwrap_or_default();
        for (key, value) in config_map["data"].as_object().into_iter().flatten() {
            if entries.contains(&(name, key.as_str())) {
                secrets.extend(value.as_str().map(|text| text.trim().to_owned()));
            }
        }
    }
    secrets
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::redact::{Redactor, secret_values};

    const VALUES: &str = "\
secrets:
  passwords:
    root: canary-root
    monitor: 73914682
  tls: {cluster: certificates}
pmm:
  serverUser: admin
  serverPassword: 'canary-pmm'
users:
  - name: app
    password: canary-user # rotated in May
    passwordSecretRef: {name: app, key: password}
backup:
  storages:
    old:
      s3: {credentialsAccessKey: canary-access, credentialsSecretKey: canary-secret}
    new:
      s3: {credentialsSecret: keys}
";

    #[test]
    fn finds_the_same_secrets_in_every_form_of_values() {
        let parsed: serde_json::Value = serde_yaml::from_str(VALUES).unwrap();
        let template = format!("{{{{- if .enabled }}}}\n{VALUES}{{{{- end }}}}\n");
        for object in [
            json!({"kind": "HelmRelease", "spec": {"values": parsed}}),
            json!({"spec": {"source": {"helm": {"valuesObject": {"db": parsed}}}}}),
            json!({"spec": {"source": {"helm": {"values": VALUES}}}}),
            json!({"kind": "ConfigMap", "data": {"production": VALUES}}),
            json!({"spec": {"source": {"helm": {"values": template}}}}),
            json!(VALUES),
        ] {
            let mut found = secret_values(&object);
            found.sort();
            assert_eq!(
                found.join(" "),
                "73914682 canary-access canary-pmm canary-root canary-secret canary-user",
                "{object}"
            );
        }
    }

    #[test]
    fn references_variables_and_comments_are_not_secrets() {
        let text = "secrets:\n  passwords:\n    root: ${ROOT}\n# credentialsSecretKey: REPLACE\npxc:\n  clusterSecretName: users\n";
        assert_eq!(secret_values(&json!({"values": text})), [""; 0]);
    }

    #[test]
    fn redacts_short_escaped_and_commented_secrets_in_a_values_text() {
        let text = "secrets:\n  passwords:\n    root: abc\n    # root: earlier\n    monitor: \"can\\x61ry\"\n# See https://wiki\nsize: 3\n";
        let object = json!({"helm": {"values": text}});
        let expected = "secrets:\n  passwords:\n    root: ***\n    # root: ***\n    monitor: ***\n# See https://wiki\nsize: 3\n";

        let redactor = Redactor::from_objects([&object]);

        assert_eq!(redactor.redact_json(&object)["helm"]["values"], expected);
        assert_eq!(redactor.redact_json(&json!(text)), expected);
    }

    #[test]
    fn finds_a_config_map_entry_that_is_assigned_to_a_password() {
        let reference = |key, path| json!({"kind": "ConfigMap", "name": "db", "valuesKey": key, "targetPath": path});
        let references = [
            reference("a", "secrets.passwords.root"),
            reference("b", "pxc.size"),
        ];
        let release = json!({"kind": "HelmRelease", "spec": {"valuesFrom": references}});
        let config_map = json!({"kind": "ConfigMap", "metadata": {"name": "db"}, "data": {"a": "canary", "b": "three"}});

        let redactor = Redactor::from_objects([&config_map, &release]);

        assert_eq!(redactor.redact("canary three"), "*** three");
    }
}
