//! Simulates Flux's post-build substitution of `${name}` (`kustomize_varsub.go` and `envsubst` in
//! fluxcd/pkg).
//!
//! A string stays unchanged if one of its variables is unknown, for example because it comes from a
//! Secret.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::object::child_pointer;
use crate::model::json_fields::items;

/// The label or annotation that turns off substitution with the value `disabled`, escaped for a
/// JSON pointer.
const OPT_OUT_KEY: &str = "kustomize.toolkit.fluxcd.io~1substitute";
/// The start of a value that SOPS has encrypted.
const CIPHERTEXT_PREFIX: &str = "ENC[";
/// Follows an entry of [`Substitution::sources`] that Git has only encrypted.
const ENCRYPTED_SUFFIX: &str = " (encrypted)";

/// The variables of a Flux Kustomization's `spec.postBuild`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Substitution {
    /// The variables whose values are known.
    pub variables: BTreeMap<String, String>,
    /// The objects that may define more variables, such as `Secret/keys`.
    pub sources: Vec<String>,
}

/// A field with a variable that cannot be substituted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnresolvedField {
    /// The JSON pointer to the field.
    pub pointer: String,
    pub reason: String,
    /// Whether Flux has no value either, which makes it reject the whole build.
    pub is_unset: bool,
}

/// The reason why a string cannot be expanded.
enum ExpansionError {
    /// leeward cannot predict the result.
    Unknown(String),
    /// The variable has no value, so Flux fails too.
    Unset(String),
}

impl ExpansionError {
    fn into_field(self, pointer: String) -> UnresolvedField {
        match self {
            Self::Unknown(reason) => UnresolvedField {
                pointer,
                reason,
                is_unset: false,
            },
            Self::Unset(reason) => UnresolvedField {
                pointer,
                reason,
                is_unset: true,
            },
        }
    }
}

impl Substitution {
    /// Parses `spec.postBuild`. Returns `None` if Flux would skip substitution.
    pub fn from_post_build(post_build: &Value) -> Option<Self> {
        let inline = post_build
            .get("substitute")
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        let source_entries = items(&post_build["substituteFrom"]).iter();
        let text = |entry: &Value, name: &str| {
            entry
                .get(name)
                .and_then(Value::as_str)
                .unwrap_or_default()
                .to_owned()
        };

        let substitution = Self {
            variables: inline
                .filter_map(|(name, value)| Some((name.clone(), remove_newlines(value.as_str()?))))
                .collect(),
            sources: source_entries
                .map(|entry| format!("{}/{}", text(entry, "kind"), text(entry, "name")))
                .collect(),
        };

        let is_always =
            post_build.get("substituteStrategy").and_then(Value::as_str) == Some("Always");
        let has_variables = !substitution.variables.is_empty() || !substitution.sources.is_empty();
        (is_always || has_variables).then_some(substitution)
    }

    /// Adds an object whose variables are unknown.
    pub(crate) fn add_source(&mut self, source: &str, is_encrypted: bool) {
        let suffix = if is_encrypted { ENCRYPTED_SUFFIX } else { "" };
        self.sources.push(format!("{source}{suffix}"));
    }

    /// Returns whether a variable may come from a Secret or from an encrypted file.
    pub(crate) fn may_have_secrets(&self) -> bool {
        let is_secret =
            |source: &String| source.starts_with("Secret/") || source.ends_with(ENCRYPTED_SUFFIX);
        // The Kustomization that applies this one fills in such a value.
        let is_inherited = |value: &String| may_have_reference(value);
        self.sources.iter().any(is_secret) || self.variables.values().any(is_inherited)
    }

    /// Substitutes the variables in an object, and returns the fields that remain unresolved.
    pub fn apply(&self, object: &mut Value) -> Vec<UnresolvedField> {
        let is_disabled_in = |section: &str| {
            object.pointer(&format!("/metadata/{section}/{OPT_OUT_KEY}"))
                == Some(&Value::from("disabled"))
        };
        let mut unresolved = Vec::new();
        if !is_disabled_in("annotations") && !is_disabled_in("labels") {
            self.substitute_recursively(object, "", &mut unresolved);
        }
        unresolved
    }

    /// Substitutes the variables in a string, or returns it unchanged if one of them is unknown.
    pub fn apply_to_str(&self, text: &str) -> String {
        self.expand(text).unwrap_or_else(|_| text.to_owned())
    }

    fn substitute_recursively(
        &self,
        value: &mut Value,
        pointer: &str,
        unresolved: &mut Vec<UnresolvedField>,
    ) {
        match value {
            Value::Object(fields) => {
                // Keys can have variables too. Report the unresolved ones, then rebuild the map.
                if fields.keys().any(|key| key.contains("${")) {
                    for key in fields.keys() {
                        if let Err(error) = self.expand(key) {
                            unresolved.push(error.into_field(child_pointer(pointer, key)));
                        }
                    }

                    let entries = std::mem::take(fields).into_iter();
                    *fields = entries
                        .map(|(key, child)| (self.expand(&key).unwrap_or(key), child))
                        .collect();
                }

                for (key, value) in fields {
                    self.substitute_recursively(value, &child_pointer(pointer, key), unresolved);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.substitute_recursively(item, &format!("{pointer}/{index}"), unresolved);
                }
            }
            Value::String(text) if text.contains('$') => match self.expand(text) {
                Ok(new) if new != *text => *value = reparse_scalar(text, new),
                Ok(_) => {}
                Err(error) => unresolved.push(error.into_field(pointer.to_owned())),
            },
            _ => {}
        }
    }

    fn expand(&self, text: &str) -> Result<String, ExpansionError> {
        let mut expanded = String::new();
        let mut rest = text;
        while let Some(dollar) = rest.find('$') {
            expanded.push_str(&rest[..dollar]);
            rest = &rest[dollar..];
            if rest.starts_with("$$") {
                // An escaped dollar sign.
                expanded.push('$');
                rest = &rest[2..];
            } else if let Some(expression) = rest.strip_prefix("${") {
                let end = expression
                    .find('}')
                    .ok_or_else(|| ExpansionError::Unknown("`${` without an end".to_owned()))?;
                expanded.push_str(&self.evaluate(&expression[..end])?);
                rest = &expression[end + 1..];
            } else {
                // Flux leaves `$name` without braces alone.
                expanded.push('$');
                rest = &rest[1..];
            }
        }

        expanded.push_str(rest);
        Ok(expanded)
    }

    /// Evaluates the text between `${` and `}`, such as `name`, `name:=default` or `name:-default`.
    fn evaluate(&self, expression: &str) -> Result<String, ExpansionError> {
        let end = expression
            .find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
            .unwrap_or(expression.len());
        let (name, rest) = expression.split_at(end);

        // Unlike in a shell, all four operators introduce a default, with or without the colon.
        let default = rest
            .strip_prefix(':')
            .unwrap_or(rest)
            .strip_prefix(['-', '=', '+', '?']);
        let is_supported = match default {
            // Nested variables are not evaluated.
            Some(default) => !default.contains(['$', '{']),
            // Neither are other operators, such as the replacement `${name/old/new}`.
            None => rest.is_empty(),
        };

        if name.is_empty() || !is_supported {
            let reason = format!(
                "Flux replaces `${{{expression}}}` after the build, in a way that leeward does not evaluate"
            );
            return Err(ExpansionError::Unknown(reason));
        }

        match (self.variables.get(name), default) {
            (Some(value), _) if may_have_reference(value) => Err(ExpansionError::Unknown(format!(
                "Flux replaces `${{{name}}}` after the build, with a value that Git does not show"
            ))),
            (Some(value), _) if !value.is_empty() => Ok(value.clone()),
            // A Secret or ConfigMap may define the variable, so even its default is uncertain.
            (None, _) if !self.sources.is_empty() => {
                let sources = self.sources.join(", ");
                Err(ExpansionError::Unknown(format!(
                    "Flux replaces `${{{name}}}` after the build, from {sources}"
                )))
            }
            (_, Some(default)) => Ok(default.to_owned()),
            (Some(_), None) => Ok(String::new()),
            (None, None) => Err(ExpansionError::Unset(format!(
                "`${{{name}}}` has neither a value nor a default: Flux 2.9 and newer refuse the build"
            ))),
        }
    }
}

/// Returns whether SOPS has encrypted a part of a value.
pub(crate) fn has_ciphertext(value: &Value) -> bool {
    value
        .to_string()
        .contains(&format!("\"{CIPHERTEXT_PREFIX}"))
}

/// Returns whether a text has a variable or ciphertext.
pub(crate) fn may_have_reference(text: &str) -> bool {
    text.contains("${") || text.contains(CIPHERTEXT_PREFIX)
}

/// Splits a text where the controller fills in a value that Git lacks: at ciphertext, and at unknown
/// variables. Substitutes the known variables. Without `variables`, `${NAME}` is ordinary text.
pub(crate) fn split_at_references(text: &str, variables: Option<&Substitution>) -> Vec<String> {
    static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"\$\$|\$\{(?:\$\{[^}]*\}|[^}])*\}|ENC\[AES256_GCM,[^\]]*\]")
            .expect("the pattern is valid")
    });
    if !may_have_reference(text) {
        return vec![text.to_owned()];
    }

    let mut parts = Vec::new();
    let mut part = String::new();
    let mut copied_to = 0;
    for found in REFERENCE.find_iter(text) {
        part.push_str(&text[copied_to..found.start()]);
        copied_to = found.end();

        let reference = found.as_str();
        let value = match variables {
            _ if reference.starts_with(CIPHERTEXT_PREFIX) => None,
            Some(known) => known.expand(reference).ok(),
            None => Some(reference.to_owned()),
        };
        match value {
            Some(value) => part.push_str(&value),
            None => parts.push(std::mem::take(&mut part)),
        }
    }
    parts.push(part + &text[copied_to..]);
    parts
}

/// Returns the first `${...}` in the keys and strings of a value, cut to 40 characters.
pub fn find_variable(value: &Value) -> Option<String> {
    let text = value.to_string();
    let from = text.find("${")?;
    let end = text[from..]
        .find('}')
        .map_or(text.len(), |end| from + end + 1);
    Some(text[from..end].chars().take(40).collect())
}

/// Removes line breaks, as Flux does in the value of a variable.
pub fn remove_newlines(value: &str) -> String {
    value.replace('\n', "")
}

/// Flux parses the YAML again after substitution, so a string that was one variable can become a
/// number, boolean or null.
fn reparse_scalar(old: &str, new: String) -> Value {
    let was_single_variable = old.starts_with("${") && old.find('}') == Some(old.len() - 1);
    match serde_json::from_str::<Value>(&new) {
        Ok(value)
            if was_single_variable
                && (value.is_number() || value.is_boolean() || value.is_null()) =>
        {
            value
        }
        _ => Value::String(new),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn substitutes_simple_expressions_and_reports_the_rest() {
        let post_build = json!({"substitute": {"n": "3", "host": "min\nio", "empty": ""}});
        let mut substitution = Substitution::from_post_build(&post_build).unwrap();
        let object = json!({
            "a": "${n}",
            "b": "http://${host}:9000/$${x}",
            "c": "${other}",
            "d": "${m:=5}",
            "e": "$1",
            "${host}": "${empty-x}${empty}",
            "f": ["${n/3/4}"],
        });
        let expected = json!({
            "a": 3,
            "b": "http://minio:9000/${x}",
            "c": "${other}", // Unset.
            "d": 5,
            "e": "$1",
            "minio": "x",
            "f": ["${n/3/4}"], // Not supported.
        });

        let mut value = object.clone();
        let unresolved = substitution.apply(&mut value);

        assert_eq!(value, expected);
        let fields: Vec<_> = unresolved
            .iter()
            .map(|field| (field.pointer.as_str(), field.is_unset))
            .collect();
        assert_eq!(fields, [("/c", true), ("/f/0", false)]);

        // The Secret could define any variable, including one that has a default.
        substitution.sources = vec!["Secret/keys".to_owned()];
        let unresolved = substitution.apply(&mut object.clone());
        assert!(
            unresolved.iter().any(|field| field.pointer == "/d")
                && unresolved.iter().all(|field| !field.is_unset)
        );
    }

    #[test]
    fn skips_substitution_when_flux_does() {
        assert_eq!(
            Substitution::from_post_build(&json!({"substitute": {}})),
            None
        );
        let always =
            Substitution::from_post_build(&json!({"substituteStrategy": "Always"})).unwrap();
        let labels = json!({"kustomize.toolkit.fluxcd.io/substitute": "disabled"});
        let mut object = json!({"metadata": {"labels": labels}, "a": "${b:-1}"});
        let before = object.clone();
        assert_eq!((always.apply(&mut object), &object), (Vec::new(), &before));
    }
}
