//! Simulates Flux's post-build substitution of `${name}` (`kustomize_varsub.go` and `envsubst` in
//! fluxcd/pkg).
//!
//! Flux substitutes in the YAML text of an object and parses it again. So `${port}` can become a
//! number, and `${name:-'db'}` loses its quotes.
//!
//! A string stays unchanged if one of its variables is unknown, for example because it comes from a
//! Secret.

mod expression;
mod operator;
mod position;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value};

use super::object::child_pointer;
use super::placeholder::{find_placeholder, has_placeholder};
use crate::model::json_fields::items;
use crate::suggestion::variables::PLACEHOLDER_PATTERN;
use expression::{Expression, Part, expression_length};
use operator::Operator;
use position::Position;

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
    pub(crate) variables: BTreeMap<String, String>,
    /// The objects that may define more variables, such as `Secret/keys`.
    pub(crate) sources: Vec<String>,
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
    pub(crate) fn from_post_build(post_build: &Value) -> Option<Self> {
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

    /// Returns the substitution of an owner that was not read, and so may define any variable.
    pub(crate) fn unknown() -> Self {
        Self {
            sources: vec!["an unknown source".to_owned()],
            ..Self::default()
        }
    }

    /// Adds an object whose variables are unknown.
    pub(crate) fn add_source(&mut self, source: &str, is_encrypted: bool) {
        let suffix = if is_encrypted { ENCRYPTED_SUFFIX } else { "" };
        self.sources.push(format!("{source}{suffix}"));
    }

    /// Returns whether the variables of an object, such as `ConfigMap/settings`, are unknown.
    pub(crate) fn has_source(&self, source: &str) -> bool {
        let mut sources = self.sources.iter();
        sources.any(|known| known.trim_end_matches(ENCRYPTED_SUFFIX) == source)
    }

    /// Returns whether a variable may come from a Secret or from an encrypted file.
    pub(crate) fn may_have_secrets(&self) -> bool {
        let is_secret =
            |source: &String| source.starts_with("Secret/") || source.ends_with(ENCRYPTED_SUFFIX);
        // A variable's value can itself be a reference. The Kustomization that applies this one
        // fills it in, possibly from a Secret.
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
            self.substitute_recursively(object, Position::Value, "", &mut unresolved);
        }
        unresolved
    }

    /// Substitutes the variables in a string, or returns it unchanged if one of them is unknown.
    pub fn apply_to_str(&self, text: &str) -> String {
        match self.substitute_string(text, Position::Value) {
            Ok(Value::String(result)) => result,
            // The caller needs text, even if it reads as a number or is only a part of a field.
            _ => self.expand(text).unwrap_or_else(|_| text.to_owned()),
        }
    }

    /// Substitutes the known variables in a string, and leaves the others as they are.
    pub(crate) fn apply_known(&self, text: &str) -> String {
        static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(r"\$\$|\$\{(?:\$\{[^}]*\}|[^}])*\}").expect("the pattern is valid")
        });
        let substitute = |found: &regex::Captures<'_>| self.apply_to_str(&found[0]);
        REFERENCE.replace_all(text, substitute).into_owned()
    }

    fn substitute_recursively(
        &self,
        value: &mut Value,
        position: Position,
        pointer: &str,
        unresolved: &mut Vec<UnresolvedField>,
    ) {
        match value {
            Value::Object(fields) => {
                self.substitute_keys(fields, pointer, unresolved);
                for (key, value) in fields {
                    let pointer = child_pointer(pointer, key);
                    self.substitute_recursively(value, Position::Value, &pointer, unresolved);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    let pointer = format!("{pointer}/{index}");
                    self.substitute_recursively(item, Position::ListItem, &pointer, unresolved);
                }
            }
            Value::String(text) if is_changed_by_flux(text) => {
                match self.substitute_string(text, position) {
                    Ok(result) => *value = result,
                    Err(error) => unresolved.push(error.into_field(pointer.to_owned())),
                }
            }
            _ => {}
        }
    }

    fn substitute_keys(
        &self,
        fields: &mut Map<String, Value>,
        pointer: &str,
        unresolved: &mut Vec<UnresolvedField>,
    ) {
        if !fields.keys().any(|key| is_changed_by_flux(key)) {
            return;
        }

        for (mut key, value) in std::mem::take(fields) {
            match self.substitute_string(&key, Position::Key) {
                Ok(result) => result.as_str().unwrap_or_default().clone_into(&mut key),
                Err(error) => unresolved.push(error.into_field(child_pointer(pointer, &key))),
            }
            fields.insert(key, value);
        }
    }

    /// Substitutes in the YAML of a string, and parses the result.
    fn substitute_string(&self, text: &str, position: Position) -> Result<Value, ExpansionError> {
        if !is_changed_by_flux(text) {
            return Ok(text.into());
        }

        let document = position.write(text).ok_or_else(|| {
            let reason =
                "Flux replaces a variable after the build, in text that leeward cannot write";
            ExpansionError::Unknown(reason.to_owned())
        })?;
        position.read(&self.expand(&document)?).ok_or_else(|| {
            let reason = "the YAML is not valid after Flux has replaced the variables";
            ExpansionError::Unknown(reason.to_owned())
        })
    }

    /// Substitutes in plain text.
    fn expand(&self, text: &str) -> Result<String, ExpansionError> {
        let parts = expression::parse(text).ok_or_else(|| {
            ExpansionError::Unknown("`${` starts no expression that Flux can parse".to_owned())
        })?;
        Ok(self.evaluate_parts(&parts)?.concat())
    }

    fn evaluate_parts(&self, parts: &[Part<'_>]) -> Result<Vec<String>, ExpansionError> {
        let evaluate = |part: &Part<'_>| match part {
            Part::Text(text) => Ok(text.clone()),
            Part::Expression(expression) => self.evaluate(expression),
        };
        parts.iter().map(evaluate).collect()
    }

    fn evaluate(&self, expression: &Expression<'_>) -> Result<String, ExpansionError> {
        let name = expression.name;
        let has_default = expression.operator == Operator::Default;
        let value = self.look_up(name, has_default)?;

        let operands = match self.evaluate_parts(&expression.operands) {
            // An unused default does not matter, unless it fails the build.
            Err(ExpansionError::Unknown(_)) if has_default && !value.is_empty() => Vec::new(),
            operands => operands?,
        };
        expression.operator.apply(value, &operands).ok_or_else(|| {
            ExpansionError::Unknown(format!(
                "Flux replaces `${{{name}}}` after the build, in a way that leeward does not evaluate"
            ))
        })
    }

    /// Returns the value of a variable. An unset variable is empty if its expression has a default.
    fn look_up(&self, name: &str, has_default: bool) -> Result<&str, ExpansionError> {
        match self.variables.get(name) {
            Some(value) if may_have_reference(value) => Err(ExpansionError::Unknown(format!(
                "Flux replaces `${{{name}}}` after the build, with a value that Git does not show"
            ))),
            Some(value) => Ok(value),
            // A Secret or ConfigMap may define the variable, so even its default is uncertain.
            None if !self.sources.is_empty() => {
                let sources = self.sources.join(", ");
                Err(ExpansionError::Unknown(format!(
                    "Flux replaces `${{{name}}}` after the build, from {sources}"
                )))
            }
            None if has_default => Ok(""),
            None => Err(ExpansionError::Unset(format!(
                "`${{{name}}}` has neither a value nor a default: Flux 2.9 and newer refuse the build"
            ))),
        }
    }
}

/// Returns whether a text has a variable or an escaped dollar sign. Flux leaves `$name` alone.
fn is_changed_by_flux(text: &str) -> bool {
    text.contains("${") || text.contains("$$")
}

/// Returns whether SOPS has encrypted a part of a value.
pub(crate) fn has_ciphertext(value: &Value) -> bool {
    value
        .to_string()
        .contains(&format!("\"{CIPHERTEXT_PREFIX}"))
}

/// Returns whether a text has a Flux variable or the placeholder of a plugin.
pub(crate) fn has_variable_or_placeholder(text: &str) -> bool {
    text.contains("${") || has_placeholder(text)
}

/// Returns whether a text has a variable, a placeholder or ciphertext.
pub(crate) fn may_have_reference(text: &str) -> bool {
    has_variable_or_placeholder(text) || text.contains(CIPHERTEXT_PREFIX)
}

/// Splits a text where the controller fills in a value that Git lacks: at ciphertext, placeholders
/// and unknown variables. Substitutes the known variables. Without `variables`, `${NAME}` is ordinary
/// text.
pub(crate) fn split_at_references(text: &str, variables: Option<&Substitution>) -> Vec<String> {
    static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r"\$\$|\$\{[^}]*\}|ENC\[AES256_GCM,[^\]]*\]";
        Regex::new(&format!("{pattern}|{PLACEHOLDER_PATTERN}")).expect("the pattern is valid")
    });
    if !may_have_reference(text) {
        return vec![text.to_owned()];
    }

    let mut parts = Vec::new();
    let mut part = String::new();
    let mut copied_to = 0;
    while let Some(found) = REFERENCE.find_at(text, copied_to) {
        part.push_str(&text[copied_to..found.start()]);

        // The pattern ends at the first closing brace, but expressions can be nested.
        let rest = &text[found.start()..];
        let reference = &rest[..expression_length(rest).unwrap_or(found.len())];
        copied_to = found.start() + reference.len();

        let value = match variables {
            _ if !reference.starts_with('$') => None,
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

/// Returns the first `${...}` in the keys and strings of a value, cut to 40 characters, or else the
/// first placeholder of a plugin.
pub fn find_variable(value: &Value) -> Option<String> {
    let text = value.to_string();
    let Some(from) = text.find("${") else {
        return find_placeholder(&text).map(str::to_owned);
    };
    let end = text[from..]
        .find('}')
        .map_or(text.len(), |end| from + end + 1);
    Some(text[from..end].chars().take(40).collect())
}

/// Removes line breaks, as Flux does in the value of a variable.
pub(crate) fn remove_newlines(value: &str) -> String {
    value.replace('\n', "")
}

#[cfg(test)]
mod tests;
