//! Finds the secrets in `containerOptions` that have no sensitive name next to them: the values of
//! short options, and the variables that a sensitive option refers to.

use std::collections::BTreeSet;

use serde_json::Value;

use super::names::{is_sensitive_variable, may_be_secret};
use crate::model::container_options::{
    XBCLOUD, XBSTREAM, XTRABACKUP, referenced_variable, variables,
};

/// Collects the secrets of an object that has `args` or `env`.
pub(super) fn collect(options: &Value, secrets: &mut Vec<String>) {
    let mut values: Vec<&str> = [XTRABACKUP, XBSTREAM, XBCLOUD]
        .iter()
        .flat_map(|program| program.declared_arguments(options))
        .flat_map(|arguments| arguments.options)
        .filter(|(name, _)| is_sensitive_variable(name))
        .map(|(_, value)| value)
        .collect();

    let referenced: BTreeSet<&str> = values
        .iter()
        .copied()
        .filter_map(referenced_variable)
        .collect();
    for variable in variables(options) {
        if variable["name"]
            .as_str()
            .is_some_and(|name| referenced.contains(name))
        {
            values.extend(variable["value"].as_str());
        }
    }

    // The API server rejects a mapping in `env`, but a preview shows it first.
    for (name, value) in options["env"].as_object().into_iter().flatten() {
        if is_sensitive_variable(name) || referenced.contains(name.as_str()) {
            values.extend(value.as_str());
        }
    }

    secrets.extend(
        values
            .into_iter()
            .filter(|value| may_be_secret(value))
            .map(str::to_owned),
    );
}
