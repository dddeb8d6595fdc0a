//! Flux' post-build substitution: `${name}` in the built objects (`kustomize_varsub.go` and `envsubst` of fluxcd/pkg).
//! Must never guess a variable that another object gives: what is not known stays as it is written.

use std::collections::BTreeMap;

use serde_json::Value;

use super::object::below;

/// Switches the substitution of one object off, as a label or an annotation with the value `disabled`.
const SWITCH: &str = "kustomize.toolkit.fluxcd.io~1substitute";

/// Variables that are filled in after the build.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Substitution {
    /// Those with a known value.
    pub variables: BTreeMap<String, String>,
    /// Objects that give more, such as `Secret/keys`.
    pub from: Vec<String>,
}

/// A text with a variable that cannot be filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unfilled {
    /// JSON pointer to it.
    pub pointer: String,
    pub why: String,
    /// Whether Flux has no value either: it then refuses the whole build.
    pub is_unset: bool,
}

/// Why a text cannot be filled in, and whether Flux cannot either.
type Fault = (String, bool);

impl Substitution {
    /// Returns what `spec.postBuild` substitutes; `None` if Flux leaves all texts as they are.
    pub fn of(post_build: &Value) -> Option<Self> {
        let given = post_build.get("substitute").and_then(Value::as_object).into_iter().flatten();
        let from = post_build.get("substituteFrom").and_then(Value::as_array).into_iter().flatten();
        let text = |entry: &Value, name: &str| entry.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
        let found = Self {
            variables: given.filter_map(|(name, value)| Some((name.clone(), one_line(value.as_str()?)))).collect(),
            from: from.map(|entry| format!("{}/{}", text(entry, "kind"), text(entry, "name"))).collect(),
        };
        let is_always = post_build.get("substituteStrategy").and_then(Value::as_str) == Some("Always");
        (is_always || !found.variables.is_empty() || !found.from.is_empty()).then_some(found)
    }

    /// Fills in the variables of an object; returns what could not be told.
    pub fn fill(&self, object: &mut Value) -> Vec<Unfilled> {
        let is_off = |of: &str| object.pointer(&format!("/metadata/{of}/{SWITCH}")) == Some(&Value::from("disabled"));
        let mut unfilled = Vec::new();
        if !is_off("annotations") && !is_off("labels") {
            self.walk(object, "", &mut unfilled);
        }
        unfilled
    }

    /// Returns a text with its variables filled in; one that cannot be told stays as it is.
    pub fn text(&self, text: &str) -> String {
        self.filled(text).unwrap_or_else(|_| text.to_owned())
    }

    /// Fills in every text below a place.
    fn walk(&self, value: &mut Value, pointer: &str, unfilled: &mut Vec<Unfilled>) {
        match value {
            Value::Object(fields) => {
                if fields.keys().any(|key| key.contains("${")) {
                    for key in fields.keys() {
                        if let Err((why, is_unset)) = self.filled(key) {
                            unfilled.push(Unfilled { pointer: below(pointer, key), why, is_unset });
                        }
                    }

                    let named = std::mem::take(fields).into_iter();
                    *fields = named.map(|(key, below)| (self.filled(&key).unwrap_or(key), below)).collect();
                }
                for (key, value) in fields {
                    self.walk(value, &below(pointer, key), unfilled);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.walk(item, &format!("{pointer}/{index}"), unfilled);
                }
            }
            Value::String(text) if text.contains('$') => match self.filled(text) {
                Ok(new) if new != *text => *value = retyped(text, new),
                Ok(_) => {}
                Err((why, is_unset)) => unfilled.push(Unfilled { pointer: pointer.to_owned(), why, is_unset }),
            },
            _ => {}
        }
    }

    /// Returns the text with its variables filled in.
    fn filled(&self, text: &str) -> Result<String, Fault> {
        let mut out = String::new();
        let mut rest = text;
        while let Some(at) = rest.find('$') {
            out.push_str(&rest[..at]);
            rest = &rest[at..];
            if rest.starts_with("$$") {
                out.push('$');
                rest = &rest[2..];
            } else if let Some(inner) = rest.strip_prefix("${") {
                let end = inner.find('}').ok_or_else(|| ("`${` without an end".to_owned(), false))?;
                out.push_str(&self.variable(&inner[..end])?);
                rest = &inner[end + 1..];
            } else {
                out.push('$');
                rest = &rest[1..];
            }
        }
        out.push_str(rest);
        Ok(out)
    }

    /// Returns the value of one variable: `name`, `name:=default`, `name:-default` and the like.
    fn variable(&self, inner: &str) -> Result<String, Fault> {
        let end = inner.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(inner.len());
        let (name, rest) = inner.split_at(end);
        let default = rest.strip_prefix(':').unwrap_or(rest).strip_prefix(['-', '=', '+', '?']);
        let is_plain = default.map_or(rest.is_empty(), |default| !default.contains(['$', '{']));
        if name.is_empty() || !is_plain {
            let why = format!("Flux replaces `${{{inner}}}` after the build, in a way that leeward does not evaluate");
            return Err((why, false));
        }
        match (self.variables.get(name), default) {
            (Some(value), _) if !value.is_empty() => Ok(value.clone()),
            (None, _) if !self.from.is_empty() => {
                Err((format!("Flux replaces `${{{name}}}` after the build, from {}", self.from.join(", ")), false))
            }
            (_, Some(default)) => Ok(default.to_owned()),
            (Some(_), None) => Ok(String::new()),
            (None, None) => Err((
                format!("`${{{name}}}` has neither a value nor a default: Flux 2.9 and newer refuse the build"),
                true,
            )),
        }
    }
}

/// Returns the first variable in a value, keys included: from `${` to its end.
pub fn variable_in(value: &Value) -> Option<String> {
    let text = value.to_string();
    let from = text.find("${")?;
    let end = text[from..].find('}').map_or(text.len(), |end| from + end + 1);
    Some(text[from..end].chars().take(40).collect())
}

/// Returns a value as Flux takes it: without line breaks.
pub fn one_line(value: &str) -> String {
    value.replace('\n', "")
}

/// Returns the new value of a text. What was a plain text in the built YAML is read again and may become a number.
fn retyped(old: &str, new: String) -> Value {
    let is_whole = old.starts_with("${") && old.find('}') == Some(old.len() - 1);
    match serde_json::from_str::<Value>(&new) {
        Ok(value) if is_whole && (value.is_number() || value.is_boolean() || value.is_null()) => value,
        _ => Value::String(new),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn fills_in_simple_forms_and_is_unsure_of_the_rest() {
        let post_build = json!({"substitute": {"n": "3", "host": "min\nio", "empty": ""}});
        let mut by = Substitution::of(&post_build).unwrap();
        let object = json!({"a": "${n}", "b": "http://${host}:9000/$${x}", "c": "${other}", "d": "${m:=5}", "e": "$1",
            "${host}": "${empty-x}${empty}", "f": ["${n/3/4}"]});
        let mut value = object.clone();
        let unfilled = by.fill(&mut value);
        let want = json!({"a": 3, "b": "http://minio:9000/${x}", "c": "${other}", "d": 5, "e": "$1", "minio": "x",
            "f": ["${n/3/4}"]});
        assert_eq!(value, want);
        let found: Vec<_> = unfilled.iter().map(|one| (one.pointer.as_str(), one.is_unset)).collect();
        assert_eq!(found, [("/c", true), ("/f/0", false)]);
        // Another object may give them, also those with a default.
        by.from = vec!["Secret/keys".to_owned()];
        let unfilled = by.fill(&mut object.clone());
        assert!(unfilled.iter().any(|one| one.pointer == "/d") && unfilled.iter().all(|one| !one.is_unset));
    }

    #[test]
    fn leaves_texts_alone_where_flux_does() {
        assert_eq!(Substitution::of(&json!({"substitute": {}})), None);
        let always = Substitution::of(&json!({"substituteStrategy": "Always"})).unwrap();
        let mut object =
            json!({"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/substitute": "disabled"}}, "a": "${b:-1}"});
        let before = object.clone();
        assert_eq!((always.fill(&mut object), &object), (Vec::new(), &before));
    }
}
