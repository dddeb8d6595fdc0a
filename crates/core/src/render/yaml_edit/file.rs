//! Changes values in a YAML file that may have many documents.
//!
//! An edit reads and checks only its own document, so editing all documents takes time linear in
//! the size of the file.

#[cfg(test)]
mod tests;

use leeward_kustomize::encoding;
use serde_json::{Value, json};

use super::diff::{KeyRename, edit_document};
use super::lines;
use super::outline::{Collection, CollectionStyle};
use crate::failure::Failure;
use crate::model::helm::ValuesLocation;
use crate::model::yaml;

type Parser = fn(&str) -> Result<Vec<Value>, Failure>;

/// A YAML file that is being edited.
pub struct YamlFile {
    original: Vec<u8>,
    parser: Parser,
    /// The value of each document that is not empty.
    values: Vec<Value>,
    /// The text of each of `values`. Together they are the whole file.
    texts: Vec<String>,
}

impl YamlFile {
    /// Returns `None` if the file is not valid YAML, or if its documents cannot be told apart.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        Self::parse_with(bytes, yaml::parse_documents)
    }

    /// Like [`Self::parse`], with Helm's rules.
    pub(crate) fn parse_helm_values(bytes: &[u8]) -> Option<Self> {
        Self::parse_with(bytes, yaml::parse_helm_values)
    }

    /// Parses the file that has the values at `location`. Helm's rules apply unless it is part of a
    /// kustomization.
    pub fn parse_for(bytes: &[u8], location: &ValuesLocation) -> Option<Self> {
        match location.file {
            Some(_) => Self::parse_helm_values(bytes),
            None => Self::parse(bytes),
        }
    }

    fn parse_with(bytes: &[u8], parser: Parser) -> Option<Self> {
        let text = encoding::text(bytes).ok()?;
        let values = parser(&text).ok()?;
        let texts = split_documents(&text);
        (texts.len() == values.len()).then(|| Self {
            original: bytes.to_vec(),
            parser,
            values,
            texts,
        })
    }

    /// Returns the current value of each document that is not empty.
    pub fn documents(&self) -> &[Value] {
        &self.values
    }

    /// Returns whether the whole document at `index` is in flow style, as JSON is.
    pub fn is_flow_document(&self, index: usize) -> bool {
        let root = self
            .texts
            .get(index)
            .and_then(|text| Collection::parse_root(text));
        root.is_some_and(|root| root.style == CollectionStyle::Flow)
    }

    /// Gives the document at `index` a new value by editing only the entries that differ.
    ///
    /// Returns `None` and changes nothing if that is not possible, for example because an alias
    /// would change too.
    #[must_use]
    pub fn set_document(
        &mut self,
        index: usize,
        value: Value,
        renames: &[KeyRename],
    ) -> Option<()> {
        let edited = edit_document(self.texts.get(index)?, &self.values[index], &value, renames)?;
        if (self.parser)(&edited).ok()? != std::slice::from_ref(&value) {
            return None;
        }

        self.texts[index] = edited;
        self.values[index] = value;
        Some(())
    }

    /// Returns the edited file in its original encoding. As a last check, it parses the whole text,
    /// and returns `None` if the values differ from [`Self::documents`].
    pub fn to_bytes(&self) -> Option<Vec<u8>> {
        let text = self.texts.concat();
        ((self.parser)(&text).ok()? == self.values)
            .then(|| encoding::encode_like(&self.original, &text))
    }
}

/// Splits a file at `---`. The text of an empty document is joined to that of a neighbour.
/// A document with only `null` or `~` counts as empty.
fn split_documents(text: &str) -> Vec<String> {
    let mut documents = Vec::new();
    let mut current = String::new();
    let mut has_content = false;

    for line in text.split_inclusive('\n') {
        if lines::is_document_start(line) {
            if has_content {
                documents.push(std::mem::take(&mut current));
            }
            // The content can begin on the line of the marker, as in `--- {a: b}`.
            has_content = lines::is_content(&line["---".len()..]);
        } else if !lines::is_document_marker(line) && !matches!(line.trim(), "null" | "~") {
            has_content |= lines::is_content(line);
        }
        current.push_str(line);
    }

    match documents.last_mut() {
        Some(last) if !has_content => last.push_str(&current),
        _ => documents.push(current),
    }
    documents
}

/// Makes the same changes to `target` that turn `before` into `after`, and leaves its other values
/// alone.
///
/// This carries a change of a built object back to its source file, which lacks the values that
/// patches add. A list whose length changes is replaced as a whole. Returns `None` if `target` has
/// an incompatible structure.
#[must_use]
pub fn apply_difference(target: &mut Value, before: &Value, after: &Value) -> Option<()> {
    match (before, after) {
        _ if before == after => {}
        (Value::Object(before), Value::Object(after)) => {
            let fields = target.as_object_mut()?;
            for removed_key in before.keys().filter(|key| !after.contains_key(*key)) {
                fields.remove(removed_key);
            }
            for (key, new) in after {
                match before.get(key) {
                    Some(old) if old == new => {}
                    Some(old) => {
                        apply_difference(fields.entry(key).or_insert_with(|| json!({})), old, new)?;
                    }
                    None => {
                        fields.insert(key.clone(), new.clone());
                    }
                }
            }
        }
        (Value::Array(before), Value::Array(after)) if before.len() == after.len() => {
            for (index, (old, new)) in before.iter().zip(after).enumerate() {
                if old != new {
                    apply_difference(target.get_mut(index)?, old, new)?;
                }
            }
        }
        _ => target.clone_from(after),
    }

    Some(())
}
