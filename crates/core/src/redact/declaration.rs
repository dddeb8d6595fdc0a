//! Finds the values of a live object that its controller has filled in, by comparing it with Git.
//!
//! In the place of such a value, Git has a *reference*: a Flux variable that it does not define, the
//! placeholder of a plugin, or the ciphertext of SOPS. If Helm reads the value from a Secret, Git has
//! nothing.

use serde_json::{Map, Value};

use super::known_fields::{scalar_text, visit_scalars};
use crate::model::helm::UnreadValues;
use crate::model::substitution::{Substitution, split_at_references};

/// An object as Git declares it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Declaration {
    manifest: Value,
    /// `None` if `${NAME}` is ordinary text.
    substitution: Option<Substitution>,
    unread_values: UnreadValues,
    /// The [field pointers](visit_scalars) of the references.
    references: Vec<String>,
}

impl Declaration {
    pub(crate) fn new(
        mut manifest: Value,
        substitution: Option<Substitution>,
        unread_values: UnreadValues,
    ) -> Self {
        let variables = substitution.as_ref();
        let mut references = Vec::new();
        visit_scalars(&mut manifest, "", &mut |pointer, scalar| {
            if (scalar.as_str()).is_some_and(|text| has_reference(text, variables)) {
                references.push(substitute(pointer, variables));
            }
        });

        Self {
            manifest,
            substitution,
            unread_values,
            references,
        }
    }

    /// Returns whether any value of the live object may come from a Secret.
    pub(crate) fn has_secret_fields(&self) -> bool {
        !self.references.is_empty() || !self.unread_values.is_empty()
    }

    /// Returns whether the live value at a [field pointer](visit_scalars) may come from a Secret.
    pub(crate) fn is_secret_field(&self, pointer: &str) -> bool {
        self.references.iter().any(|field| field == pointer) || self.unread_values.may_set(pointer)
    }

    /// Replaces each value in `live` that the controller has filled in with its reference, so that
    /// both objects can be compared. Returns the values of the references.
    pub(crate) fn restore_references(&self, live: &mut Value) -> Vec<String> {
        let mut values = Vec::new();
        self.restore(&self.manifest, live, &mut values);
        values
    }

    fn restore(&self, declared: &Value, live: &mut Value, values: &mut Vec<String>) {
        match (declared, live) {
            (Value::Object(declared), Value::Object(live)) => {
                for (key, field) in declared {
                    let key = self.restore_key(key, declared, live, values);
                    if let Some(live_field) = live.get_mut(&key) {
                        self.restore(field, live_field, values);
                    }
                }
            }
            (Value::Array(declared), Value::Array(live)) => {
                for (index, item) in live.iter_mut().enumerate() {
                    if let Some(counterpart) = find_counterpart(declared, item, index) {
                        self.restore(counterpart, item, values);
                    }
                }
            }
            (Value::String(text), live) if live != text && !live.is_null() => {
                if let Some(found) = self.match_references(text, &scalar_text(live)) {
                    values.extend(found);
                    *live = text.as_str().into();
                }
            }
            _ => {}
        }
    }

    /// Returns the key under which `live` has the declared `key`, after restoring a reference in it.
    fn restore_key(
        &self,
        key: &str,
        declared: &Map<String, Value>,
        live: &mut Map<String, Value>,
        values: &mut Vec<String>,
    ) -> String {
        let variables = self.substitution.as_ref();
        if !has_reference(key, variables) {
            return substitute(key, variables);
        }

        let filled_key = (live.keys())
            .filter(|other| !declared.contains_key(*other))
            .find_map(|other| Some((other.clone(), self.match_references(key, other)?)));
        if let Some((filled_key, found)) = filled_key {
            values.extend(found);
            let field = live.remove(&filled_key).unwrap_or_default();
            live.insert(key.to_owned(), field);
        }
        key.to_owned()
    }

    /// Returns the value of each reference in `declared`, if it has any and `live` agrees with the
    /// text around them.
    fn match_references(&self, declared: &str, live: &str) -> Option<Vec<String>> {
        let literals = split_at_references(declared, self.substitution.as_ref());
        let [first, middle @ .., last] = literals.as_slice() else {
            return None;
        };

        let mut rest = live.strip_prefix(first)?.strip_suffix(last)?;
        let mut values = Vec::new();
        for literal in middle {
            let (value, tail) = rest.split_once(literal)?;
            values.push(value.to_owned());
            rest = tail;
        }
        values.push(rest.to_owned());
        Some(values)
    }
}

fn has_reference(text: &str, variables: Option<&Substitution>) -> bool {
    split_at_references(text, variables).len() > 1
}

fn substitute(text: &str, variables: Option<&Substitution>) -> String {
    variables.map_or_else(|| text.to_owned(), |known| known.apply_to_str(text))
}

/// Returns the declared item with the name of the live `item`, or else the one at its position.
fn find_counterpart<'a>(declared: &'a [Value], item: &Value, index: usize) -> Option<&'a Value> {
    let at_position = declared.get(index);
    let has_same_name = |other: &&Value| item["name"].is_string() && other["name"] == item["name"];
    (at_position.filter(has_same_name))
        .or_else(|| declared.iter().find(has_same_name))
        .or(at_position)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const CIPHERTEXT: &str = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";

    fn with_variables(manifest: &Value) -> Declaration {
        let post_build = json!({"substitute": {"SITE": "eu"},
            "substituteFrom": [{"kind": "Secret", "name": "vars"}]});
        let substitution = Substitution::from_post_build(&post_build);
        Declaration::new(manifest.clone(), substitution, UnreadValues::default())
    }

    #[test]
    fn restores_variables_and_ciphertext_and_returns_their_values() {
        let manifest = json!({"url": "${SITE}://${USER}:${PW}@db", "pin": "${PIN}",
            "license": CIPHERTEXT, "${TEAM}-owner": "a"});
        let mut live = json!({"url": "eu://ann:sesame@db", "pin": 7391, "license": "open",
            "dba-owner": "a"});

        let mut values = with_variables(&manifest).restore_references(&mut live);

        values.sort();
        assert_eq!(values, ["7391", "ann", "dba", "open", "sesame"]);
        assert_eq!(live, manifest);
    }

    #[test]
    fn restores_a_placeholder_without_flux() {
        let manifest = json!({"url": "https://<path:kv/data/s3#host>:9000"});
        let declaration = Declaration::new(manifest.clone(), None, UnreadValues::default());
        let mut live = json!({"url": "https://minio:9000"});

        assert_eq!(declaration.restore_references(&mut live), ["minio"]);
        assert_eq!(live, manifest);
    }

    #[test]
    fn finds_a_list_item_after_a_manual_insertion() {
        let variable = |name: &str, value: &str| json!({"name": name, "value": value});
        let declaration = with_variables(&json!({"env": [variable("A", "a:${PW}")]}));
        let mut live = json!({"env": [variable("B", "b"), variable("A", "a:sesame")]});

        assert_eq!(declaration.restore_references(&mut live), ["sesame"]);
        assert_eq!(live["env"][0], variable("B", "b"));
        assert!(declaration.is_secret_field("/env/value"));
    }

    #[test]
    fn keeps_a_value_that_no_reference_explains() {
        for (declared, text) in [
            ("a:${PW}", "b:sesame"),
            ("echo $${HOME}", "echo /root"),
            ("${SITE}", "us"),
        ] {
            let mut live = json!({"a": text});
            let values = with_variables(&json!({"a": declared})).restore_references(&mut live);
            assert_eq!((values, live), (Vec::new(), json!({"a": text})));
        }
    }
}
