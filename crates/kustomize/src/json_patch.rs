//! JSON patches (RFC 6902) with the semantics of evanphx/json-patch v4.
//!
//! Negative indices count from the end, `replace` on a map may add, and the part of a path before
//! its first slash is ignored.

use serde_json::Value;

use super::budget::NodeBudget;
use super::error::{BuildError, Result, invalid, over_limit, unsupported};
use super::json::{self, RoundTrip, type_name};
use super::node::Node;
use super::parse::DuplicateKeys;

/// A decoded patch.
#[derive(Debug, Clone)]
pub(super) struct JsonPatch {
    /// The operations: maps, or null.
    operations: Vec<Value>,
    /// Whether the patch was written as JSON instead of YAML. kustomize's `test` then compares
    /// values by their spelling, so `1.0` differs from `1`. We refuse values for which that could
    /// matter.
    is_raw_json: bool,
}

impl JsonPatch {
    /// Reads a patch from JSON or YAML text.
    pub(super) fn read(text: &str, budget: &NodeBudget<'_>) -> Result<Self> {
        let is_raw_json = text.starts_with('[');
        let value = match text {
            "" => return Err(invalid("empty JSON patch operations")),
            text if is_raw_json => {
                // Every value but the first follows one of these characters, so this bounds the
                // nodes before parsing.
                budget.take(text.bytes().filter(|byte| b"[{,:".contains(byte)).count())?;
                check_depth(text, budget.limits.depth)?;
                serde_json::from_str(text).map_err(|error| {
                    // serde's own message could quote a secret from the patch.
                    invalid(format!(
                        "not JSON at line {} column {}",
                        error.line(),
                        error.column()
                    ))
                })?
            }
            text => json::read(text.as_bytes(), DuplicateKeys::Allow, budget)?,
        };

        let operations = match value {
            Value::Null => Vec::new(),
            Value::Array(items) => items,
            other => {
                return Err(invalid(format!(
                    "a JSON patch must be a list, not {}",
                    type_name(&other)
                )));
            }
        };

        if operations
            .iter()
            .any(|operation| !operation.is_object() && !operation.is_null())
        {
            return Err(invalid("an operation of a JSON patch must be a map"));
        }

        Ok(Self {
            operations,
            is_raw_json,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }

    /// Applies the operations in order.
    pub(super) fn apply(&self, node: &Node, budget: &NodeBudget<'_>) -> Result<Node> {
        let limits = budget.limits;
        let to_bounded_node = |document: &Value| {
            let node = json::to_patched_node(document);
            // `copy` multiplies nodes as YAML aliases do, so the same limit applies.
            let is_small = node.size() <= limits.alias_nodes && node.depth() <= limits.depth;
            if is_small {
                Ok(node)
            } else {
                Err(over_limit("the size of a patched object"))
            }
        };

        let mut document = json::from_node(node, RoundTrip::Block)?;
        for operation in &self.operations {
            self.apply_operation(&mut document, operation)?;
            // Check the size after each copy, because repeated copies can grow exponentially. Other
            // operations add no more than their own size.
            if operation["op"] == "copy" {
                to_bounded_node(&document)?;
            }
        }

        let patched = to_bounded_node(&document)?;
        budget.take_growth(node.size(), patched.size())?;
        Ok(patched)
    }

    fn apply_operation(&self, document: &mut Value, operation: &Value) -> Result<()> {
        let string_field = |field: &str| {
            let missing = || invalid(format!("an operation of a JSON patch has no `{field}`"));
            operation
                .get(field)
                .and_then(Value::as_str)
                .ok_or_else(missing)
        };
        let value = || operation.get("value").cloned().unwrap_or_default();

        match operation
            .get("op")
            .and_then(Value::as_str)
            .unwrap_or_default()
        {
            "add" => PointerTarget::find(document, string_field("path")?)?.add(value()),
            "remove" => PointerTarget::find(document, string_field("path")?)?
                .remove()
                .map(drop),
            "replace" => {
                let mut target = PointerTarget::find(document, string_field("path")?)?;
                if target.get()?.is_some() {
                    target.remove()?;
                }
                target.add(value())
            }
            "move" => {
                let moved = PointerTarget::find(document, string_field("from")?)?.remove()?;
                PointerTarget::find(document, string_field("path")?)?.add(moved)
            }
            "copy" => {
                let copied = PointerTarget::find(document, string_field("from")?)?
                    .get()?
                    .cloned()
                    .unwrap_or_default();
                PointerTarget::find(document, string_field("path")?)?.add(copied)
            }
            "test" => self.test(document, string_field("path")?, operation.get("value")),
            other => Err(invalid(format!(
                "unexpected operation `{other}` in a JSON patch"
            ))),
        }
    }

    fn test(&self, document: &mut Value, path: &str, wanted: Option<&Value>) -> Result<()> {
        if self.is_raw_json && wanted.is_some_and(has_several_json_spellings) {
            return Err(unsupported(
                "a JSON patch `test` on a value that JSON may write in several ways",
            ));
        }

        let actual = PointerTarget::find(document, path)?
            .get()?
            .cloned()
            .unwrap_or_default();
        if wanted == Some(&actual) {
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

    if depths.max() > Some(limit) {
        Err(over_limit("nested JSON levels"))
    } else {
        Ok(())
    }
}

/// Whether a value could be written in JSON in more than one way.
fn has_several_json_spellings(value: &Value) -> bool {
    match value {
        Value::String(text) => text
            .chars()
            .any(|character| !matches!(character, ' '..='~') || "<>&\"\\".contains(character)),
        Value::Null | Value::Bool(_) => false,
        other => !other.is_i64(),
    }
}

/// The target of a JSON pointer: the parent map or list, and the key or index in it.
struct PointerTarget<'a> {
    container: &'a mut Value,
    key: String,
}

impl<'a> PointerTarget<'a> {
    /// Follows a path to its container.
    fn find(document: &'a mut Value, path: &str) -> Result<Self> {
        let Some((parent, key)) = path.rsplit_once('/') else {
            return Err(unsupported("a JSON patch of a whole object"));
        };

        // Ignore anything before the first slash: `x/spec` means `/spec`.
        let pointer_start = parent.find('/').unwrap_or(parent.len());
        let container = document.pointer_mut(&parent[pointer_start..]);
        let missing = format!("a JSON patch names the missing path `{path}`");
        match container.filter(|container| container.is_object() || container.is_array()) {
            Some(container) => Ok(Self {
                container,
                // A JSON pointer escapes `/` as `~1` and `~` as `~0`.
                key: key.replace("~1", "/").replace("~0", "~"),
            }),
            // kustomize may accept this path, because it allows a negative index in any part.
            None if parent.contains("/-") => Err(unsupported(missing)),
            None => Err(invalid(missing)),
        }
    }

    fn index_error(&self) -> BuildError {
        invalid(format!(
            "a JSON patch names the invalid index `{}`",
            self.key
        ))
    }

    /// Returns the value; a missing key of a map is no error.
    fn get(&self) -> Result<Option<&Value>> {
        match &*self.container {
            Value::Array(items) => {
                let item = parse_index(&self.key, items.len()).and_then(|index| items.get(index));
                item.map(Some).ok_or_else(|| self.index_error())
            }
            container => Ok(container.get(&self.key)),
        }
    }

    /// Inserts the value into a list, or sets it in a map.
    fn add(&mut self, value: Value) -> Result<()> {
        match &mut *self.container {
            Value::Array(items) if self.key == "-" => items.push(value),
            Value::Array(items) => {
                // There is one more position to insert at than there are items, so -1 appends.
                match parse_index(&self.key, items.len() + 1).filter(|&index| index <= items.len())
                {
                    Some(index) => items.insert(index, value),
                    None => return Err(self.index_error()),
                }
            }
            container => container[self.key.as_str()] = value,
        }

        Ok(())
    }

    /// Removes the value and returns it.
    fn remove(&mut self) -> Result<Value> {
        // Fail on an index that is out of range, on which `Vec::remove` would panic.
        self.get()?;
        let missing = || {
            invalid(format!(
                "a JSON patch removes the missing key `{}`",
                self.key
            ))
        };

        match &mut *self.container {
            Value::Array(items) => {
                Ok(items.remove(parse_index(&self.key, items.len()).ok_or_else(missing)?))
            }
            container => container
                .as_object_mut()
                .and_then(|map| map.remove(&self.key))
                .ok_or_else(missing),
        }
    }
}

/// Reads an index; a negative one counts from `length`.
fn parse_index(text: &str, length: usize) -> Option<usize> {
    let number: isize = text.parse().ok()?;
    if number < 0 {
        length.checked_sub(number.unsigned_abs())
    } else {
        usize::try_from(number).ok()
    }
}
