//! Builds the `containerOptions` of a restore that reads a copy.
//!
//! Such a restore names no storage of the cluster, so the operator uses only the options in the
//! restore itself. Options for the data, such as a decryption key, come from the storage that the
//! backup was written to. Options for the connection come from the storage that holds the copy.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::backup::Storage;
use crate::model::container_options::{XBSTREAM, XTRABACKUP};
use crate::redact::known_fields::has_only_plain_options;
use crate::redact::{REDACTED, Redactor};

/// A secret or unknown string is written as the mapping `{FILL-IN: description}`. The API server
/// refuses a mapping in place of a string. So an incomplete manifest cannot start a restore, which
/// would erase the database first.
const FILL_IN: &str = "FILL-IN";

/// The variables that replace the arguments of the programs that process the data.
const DATA_VARIABLES: [&str; 2] = [XTRABACKUP.variable, XBSTREAM.variable];

/// The prefixes of the variables that select a server or its keys.
const CONNECTION_VARIABLES: [&str; 9] = [
    "BINLOG_",
    "PITR_",
    "ACCESS_KEY_ID",
    "AWS_",
    "DEFAULT_REGION",
    "ENDPOINT",
    "S3_",
    "SECRET_ACCESS_KEY",
    "VERIFY_TLS",
];

/// The options of xbcloud that select a server or its keys. Each takes a value.
const CONNECTION_OPTIONS: [&str; 7] = [
    "--cacert",
    "--s3-access-key",
    "--s3-bucket",
    "--s3-endpoint",
    "--s3-region",
    "--s3-secret-key",
    "--s3-session-token",
];

/// The `containerOptions` of a restore, without literal secrets.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreOptions {
    env: Vec<Value>,
    /// The arguments by program.
    args: BTreeMap<String, Vec<Value>>,
}

impl RestoreOptions {
    /// Returns the options for a backup that was copied from `source` to `target`, and the names of
    /// the source's settings that are left out because they select its server or keys.
    pub fn for_copy(source: &Storage, target: &Storage) -> (Self, Vec<String>) {
        let mut options = Self::from_storage(source);
        let mut target_options = Self::from_storage(target);
        let mut omitted = options.remove_connection_settings();

        if let Some(arguments) = target_options.args.remove("xbcloud") {
            options.args.insert("xbcloud".to_owned(), arguments);
        }
        for variable in target_options.env {
            let name = variable_name(&variable);
            let is_set = options.env.iter().any(|other| variable_name(other) == name);
            if !is_set && !DATA_VARIABLES.contains(&name) {
                omitted.retain(|setting| setting != name);
                options.env.push(variable);
            }
        }

        options.args.retain(|_, arguments| !arguments.is_empty());
        options.replace_secrets();
        (options, omitted)
    }

    /// Returns the options of a storage for a restore with another key.
    pub(crate) fn for_data(storage: &Storage) -> Self {
        let mut options = Self::from_storage(storage);
        options.remove_connection_settings();
        options.replace_secrets();
        options
    }

    /// Removes the settings that the user would have to fill in. If that applies to one argument of
    /// a program, removes all its arguments, because one argument can be the value of another.
    pub(crate) fn remove_fill_ins(&mut self) {
        self.env.retain(|variable| !is_fill_in(variable));
        self.args
            .retain(|_, arguments| !arguments.iter().any(is_fill_in));
    }

    /// Returns whether the user has to fill in a value.
    pub(crate) fn needs_secrets(&self) -> bool {
        self.env
            .iter()
            .map(|variable| &variable["value"])
            .chain(self.args.values().flatten())
            .any(is_fill_in)
    }

    fn from_storage(storage: &Storage) -> Self {
        // The API server has validated the types, so only an absent block fails to parse.
        Self::deserialize(&storage.value["containerOptions"]).unwrap_or_default()
    }

    /// Removes the settings that select a server or its keys, and returns their names.
    pub(super) fn remove_connection_settings(&mut self) -> Vec<String> {
        let mut removed = Vec::new();
        self.env.retain(|variable| {
            let name = variable_name(variable);
            let is_connection = CONNECTION_VARIABLES
                .iter()
                .any(|prefix| name.starts_with(prefix));
            if is_connection {
                removed.push(name.to_owned());
            }
            !is_connection
        });

        let mut arguments = self.args.remove("xbcloud").unwrap_or_default().into_iter();
        let mut kept = Vec::new();
        while let Some(argument) = arguments.next() {
            let text = argument.as_str().unwrap_or_default();
            let option = text.split(['=', ' ']).next().unwrap_or_default();
            if !CONNECTION_OPTIONS.contains(&option) {
                kept.push(argument);
                continue;
            }

            removed.push(option.to_owned());
            if option == text {
                // The value is the next argument.
                arguments.next();
            }
        }
        if !kept.is_empty() {
            self.args.insert("xbcloud".to_owned(), kept);
        }

        removed
    }

    fn replace_secrets(&mut self) {
        let redactor = Redactor::from_objects([&json!(self)]);
        let values = self
            .env
            .iter_mut()
            .filter_map(|variable| variable.get_mut("value"));

        for value in values.chain(self.args.values_mut().flatten()) {
            let text = value.as_str().unwrap_or_default();
            if redactor.redact(text) != text || !has_only_plain_options(text) {
                *value = fill_in(&hide_option_values(&redactor.redact(text)));
            }
        }
    }
}

/// Keeps the plain options and the names of the others, so that the user can find the values.
fn hide_option_values(arguments: &str) -> String {
    let words = arguments
        .split_whitespace()
        .map(|word| match word.split_once('=') {
            _ if has_only_plain_options(word) => word.to_owned(),
            Some((name, _)) if has_only_plain_options(name) => format!("{name}={REDACTED}"),
            _ => REDACTED.to_owned(),
        });
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the stand-in for a string that the user has to fill in.
pub fn fill_in(description: &str) -> Value {
    json!({FILL_IN: description})
}

/// Returns whether a value is the result of [`fill_in`], or a mapping that contains one.
pub(super) fn is_fill_in(value: &Value) -> bool {
    let mut fields = value.as_object().into_iter().flatten();
    fields.any(|(key, field)| key == FILL_IN || is_fill_in(field))
}

fn variable_name(variable: &Value) -> &str {
    variable["name"].as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn storage(options: &Value) -> Storage {
        Storage {
            name: "a".to_owned(),
            value: json!({"type": "s3", "containerOptions": options}),
        }
    }

    #[test]
    fn data_options_come_from_the_source_and_connection_options_from_the_target() {
        let key = |secret: &str| json!({"name": "KEY", "valueFrom": {"secretKeyRef": {"name": secret, "key": "k"}}});
        let verify_tls = |value: &str| json!({"name": "VERIFY_TLS", "value": value});
        let source = storage(&json!({
            "env": [key("old"), verify_tls("false"), {"name": "AWS_ENDPOINT", "value": "http://old"}],
            "args": {"xbstream": ["--encrypt-key=$(KEY)"], "xbcloud": ["--parallel=2"]},
        }));
        let target = storage(&json!({
            "env": [key("new"), verify_tls("true"), {"name": "XB_EXTRA_ARGS", "value": "--compress"}],
            "args": {"xbstream": ["--verbose"], "xbcloud": ["--s3-bucket-lookup=path"]},
        }));

        let (options, omitted) = RestoreOptions::for_copy(&source, &target);

        assert_eq!(
            json!(options),
            json!({
                "env": [key("old"), verify_tls("true")],
                "args": {"xbstream": ["--encrypt-key=$(KEY)"], "xbcloud": ["--s3-bucket-lookup=path"]},
            })
        );
        assert_eq!(omitted, ["AWS_ENDPOINT"]);
        assert!(!options.needs_secrets());
    }

    #[test]
    fn arguments_that_select_the_old_server_are_left_out() {
        let arguments = [
            "--s3-endpoint",
            "http://old",
            "--s3-bucket-lookup=path",
            "--s3-secret-key=sesame",
        ];
        let source = storage(&json!({"args": {"xbcloud": arguments}}));

        let (options, omitted) = RestoreOptions::for_copy(&source, &storage(&Value::Null));

        assert_eq!(options.args["xbcloud"], ["--s3-bucket-lookup=path"]);
        assert_eq!(omitted, ["--s3-endpoint", "--s3-secret-key"]);
    }

    #[test]
    fn a_literal_secret_has_to_be_filled_in() {
        let source = storage(&json!({
            "env": [{"name": "TOKEN", "value": "sesame-1"}],
            "args": {"xbstream": ["--decrypt=AES256", "--encrypt-key=sesame-2"]},
        }));

        let (options, _) = RestoreOptions::for_copy(&source, &storage(&Value::Null));

        assert_eq!(
            json!(options),
            json!({
                "env": [{"name": "TOKEN", "value": {"FILL-IN": "***"}}],
                "args": {"xbstream": ["--decrypt=AES256", {"FILL-IN": "--encrypt-key=***"}]},
            })
        );
        assert!(options.needs_secrets());
    }
}
