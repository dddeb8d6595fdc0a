//! JSON patches (RFC 6902) with the semantics of evanphx/json-patch v4.
//!
//! Negative indices count from the end, `replace` on a map may add, and the part of a path before its first slash is
//! ignored.

use serde_json::Value;

use super::budget::Budget;
use super::error::{BuildError, Result, invalid, over_limit, unsupported};
use super::json::{self, Writing, kind_word};
use super::node::Node;

/// A decoded patch.
#[derive(Debug, Clone)]
pub(super) struct JsonPatch {
    /// The operations: maps, or null.
    operations: Vec<Value>,
    /// Whether the patch was written as JSON, so that its values may be written otherwise than Go would.
    is_raw: bool,
}

impl JsonPatch {
    /// Reads a patch from JSON or YAML text.
    pub(super) fn read(text: &str, budget: &Budget<'_>) -> Result<Self> {
        let is_raw = text.starts_with('[');
        let value = match text {
            "" => return Err(invalid("empty JSON patch operations")),
            text if is_raw => {
                // Each value but the first follows one of these letters: an upper bound, known before memory is taken.
                budget.take(text.bytes().filter(|byte| b"[{,:".contains(byte)).count())?;
                check_depth(text, budget.limits.depth)?;
                serde_json::from_str(text).map_err(|error| {
                    // The message may hold a part of the text.
                    invalid(format!("not JSON at line {} column {}", error.line(), error.column()))
                })?
            }
            text => json::read(text.as_bytes(), false, budget)?,
        };
        let operations = match value {
            Value::Null => Vec::new(),
            Value::Array(items) => items,
            other => {
                return Err(invalid(format!("a JSON patch must be a list, not {}", kind_word(&other))));
            }
        };
        if operations.iter().any(|operation| !operation.is_object() && !operation.is_null()) {
            return Err(invalid("an operation of a JSON patch must be a map"));
        }
        Ok(Self { operations, is_raw })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    /// Applies the operations in order.
    pub(super) fn apply(&self, node: &Node, budget: &Budget<'_>) -> Result<Node> {
        let limits = budget.limits;
        let measured = |document: &Value| {
            let node = json::to_patched_node(document);
            let is_small = node.size() <= limits.alias_nodes && node.depth() <= limits.depth;
            if is_small { Ok(node) } else { Err(over_limit("the size of a patched object")) }
        };
        let mut document = json::of_node(node, Writing::Block)?;
        for operation in &self.operations {
            self.step(&mut document, operation)?;
            // Copies of copies grow without bound; any other operation adds what it says at most.
            if operation["op"] == "copy" {
                measured(&document)?;
            }
        }
        let patched = measured(&document)?;
        budget.take_growth(node.size(), patched.size())?;
        Ok(patched)
    }

    /// Applies one operation.
    fn step(&self, document: &mut Value, operation: &Value) -> Result<()> {
        let text = |field: &str| {
            let missing = || invalid(format!("an operation of a JSON patch has no `{field}`"));
            operation.get(field).and_then(Value::as_str).ok_or_else(missing)
        };
        let value = || operation.get("value").cloned().unwrap_or_default();
        match operation.get("op").and_then(Value::as_str).unwrap_or_default() {
            "add" => Spot::find(document, text("path")?)?.add(value()),
            "remove" => Spot::find(document, text("path")?)?.remove().map(drop),
            "replace" => {
                let mut spot = Spot::find(document, text("path")?)?;
                if spot.get()?.is_some() {
                    spot.remove()?;
                }
                spot.add(value())
            }
            "move" => {
                let moved = Spot::find(document, text("from")?)?.remove()?;
                Spot::find(document, text("path")?)?.add(moved)
            }
            "copy" => {
                let copied = Spot::find(document, text("from")?)?.get()?.cloned().unwrap_or_default();
                Spot::find(document, text("path")?)?.add(copied)
            }
            "test" => self.test(document, text("path")?, operation.get("value")),
            other => Err(invalid(format!("unexpected operation `{other}` in a JSON patch"))),
        }
    }

    fn test(&self, document: &mut Value, path: &str, wanted: Option<&Value>) -> Result<()> {
        if self.is_raw && wanted.is_some_and(has_other_forms) {
            return Err(unsupported("a JSON patch `test` on a value that JSON may write in several ways"));
        }
        let is = Spot::find(document, path)?.get()?.cloned().unwrap_or_default();
        if wanted == Some(&is) {
            return Ok(());
        }
        Err(invalid(format!("the JSON patch test of `{path}` failed")))
    }
}

/// Refuses JSON that is nested too deeply, brackets in strings included.
fn check_depth(text: &str, limit: usize) -> Result<()> {
    let depths = text.bytes().scan(0_usize, |depth, byte| {
        match byte {
            b'[' | b'{' => *depth += 1,
            b']' | b'}' => *depth = depth.saturating_sub(1),
            _ => {}
        }
        Some(*depth)
    });
    if depths.max() > Some(limit) { Err(over_limit("nested JSON levels")) } else { Ok(()) }
}

/// Whether a value could be written in JSON in more than one way.
fn has_other_forms(value: &Value) -> bool {
    match value {
        Value::String(text) => text.chars().any(|letter| !matches!(letter, ' '..='~') || "<>&\"\\".contains(letter)),
        Value::Null | Value::Bool(_) => false,
        other => !other.is_i64(),
    }
}

/// A place in the document: a map or list, and the last part of a path.
struct Spot<'a> {
    container: &'a mut Value,
    key: String,
}

impl<'a> Spot<'a> {
    /// Follows a path to its container.
    fn find(document: &'a mut Value, path: &str) -> Result<Self> {
        let Some((above, key)) = path.rsplit_once('/') else {
            return Err(unsupported("a JSON patch of a whole object"));
        };
        let container = document.pointer_mut(&above[above.find('/').unwrap_or(above.len())..]);
        let missing = format!("a JSON patch names the missing path `{path}`");
        match container.filter(|container| container.is_object() || container.is_array()) {
            Some(container) => Ok(Self { container, key: key.replace("~1", "/").replace("~0", "~") }),
            // An index on the way may count from the end.
            None if above.contains("/-") => Err(unsupported(missing)),
            None => Err(invalid(missing)),
        }
    }

    /// The error for an index that is none.
    fn bad_index(&self) -> BuildError {
        invalid(format!("a JSON patch names the invalid index `{}`", self.key))
    }

    /// Returns the value; a missing key of a map is no error.
    fn get(&self) -> Result<Option<&Value>> {
        match &*self.container {
            Value::Array(items) => {
                let item = index(&self.key, items.len()).and_then(|at| items.get(at));
                item.map(Some).ok_or_else(|| self.bad_index())
            }
            container => Ok(container.get(&self.key)),
        }
    }

    /// Adds the value: into a list before the index, into a map in place of what is there.
    fn add(&mut self, value: Value) -> Result<()> {
        match &mut *self.container {
            Value::Array(items) if self.key == "-" => items.push(value),
            Value::Array(items) => match index(&self.key, items.len() + 1).filter(|&at| at <= items.len()) {
                Some(at) => items.insert(at, value),
                None => return Err(self.bad_index()),
            },
            container => container[self.key.as_str()] = value,
        }
        Ok(())
    }

    /// Removes the value and returns it.
    fn remove(&mut self) -> Result<Value> {
        self.get()?;
        let missing = || invalid(format!("a JSON patch removes the missing key `{}`", self.key));
        match &mut *self.container {
            Value::Array(items) => Ok(items.remove(index(&self.key, items.len()).ok_or_else(missing)?)),
            container => container.as_object_mut().and_then(|map| map.remove(&self.key)).ok_or_else(missing),
        }
    }
}

/// Reads an index; a negative one counts from `length`.
fn index(text: &str, length: usize) -> Option<usize> {
    let number: isize = text.parse().ok()?;
    if number < 0 { length.checked_sub(number.unsigned_abs()) } else { usize::try_from(number).ok() }
}
