//! Applies an overlay's patch to a file of Helm values in place, and takes it back.
//!
//! A revert takes the old values from the patch. `values-edit.yaml` records the lines that the edit
//! replaced, so that a revert also restores their formatting and comments.

use leeward_kustomize::encoding;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use similar::{DiffTag, TextDiff};

use super::yaml_edit::YamlFile;
use super::{json_patch, template, values_text};
use crate::failure::{Failure, refused};
use crate::model::helm::{FileDocument, ValuesLocation};
use crate::model::yaml;
use crate::redact::{MIN_SECRET_LENGTH, secret_values};

/// The file of an overlay that records an in-place edit.
pub const EDIT_FILE: &str = "values-edit.yaml";

/// The content of [`EDIT_FILE`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EditRecord {
    version: u32,
    file: String,
    /// The JSON pointer to the values at the time of the edit.
    values: String,
    lines: Vec<Replacement>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Replacement {
    /// The number of the first line of `now` in the edited file.
    at: usize,
    was: String,
    now: String,
}

/// An edited file of values, and the record of the edit.
pub struct ValuesEdit {
    pub file: Vec<u8>,
    pub record: Vec<u8>,
}

/// One document of a file, in which values are edited.
pub struct ValuesFile<'a> {
    pub bytes: &'a [u8],
    pub document: &'a FileDocument,
    pub location: &'a ValuesLocation,
}

impl ValuesFile<'_> {
    /// Applies `patch`, a `backup-patch.yaml`.
    ///
    /// # Errors
    /// Refuses a file whose lines cannot be edited, for example because of a YAML alias.
    pub fn apply(&self, patch: &[u8]) -> anyhow::Result<ValuesEdit> {
        let mut expanded = self.read(self.bytes).ok_or_else(|| self.cannot_edit())?;
        let mut secrets = secret_values(&expanded);
        // Search the raw text for secrets too. If a key is repeated, the parsed document has only
        // its last value.
        secrets.extend(secret_values(&encoding::lossy_text(self.bytes).into()));

        let file = json_patch::parse(patch)
            .and_then(|operations| json_patch::apply(&mut expanded, &operations))
            .and_then(|()| self.write(expanded))
            .ok_or_else(|| self.cannot_edit())?;

        // Record no lines if a replaced line has a secret, so that the record does not repeat it. A
        // revert can still restore the values from the patch alone.
        let mut lines = compare_lines(
            &encoding::lossy_text(self.bytes),
            &encoding::lossy_text(&file),
        );
        let has_secret = |Replacement { was, .. }: &Replacement| {
            (secrets
                .iter()
                .filter(|secret| secret.len() >= MIN_SECRET_LENGTH))
            .any(|secret| was.contains(secret))
        };
        if lines.iter().any(has_secret) {
            lines.clear();
        }

        let record = EditRecord {
            version: 1,
            file: self.document.path.to_string(),
            values: self.location.pointer.clone(),
            lines,
        };
        let record = template::render("values-edit.yaml.j2", &record)?;
        Ok(ValuesEdit { file, record })
    }

    /// Returns the file without the edit that `patch` and `record` describe.
    ///
    /// # Errors
    /// Refuses if somebody has changed a value that the patch wrote.
    pub fn revert(&self, patch: &[u8], record: &[u8]) -> Result<Vec<u8>, Failure> {
        let path = &self.document.path;
        let record: EditRecord = yaml::parse(&encoding::lossy_text(record))?;
        // The file may have been moved together with the overlay.
        let has_same_name = record.file.rsplit('/').next() == Some(path.name());
        if record.version != 1 || !has_same_name {
            return Err(refused(format!(
                "`{EDIT_FILE}` is not the record of an edit of `{path}`"
            )));
        }

        let mut operations = json_patch::parse(patch)
            .ok_or_else(|| refused("`backup-patch.yaml` is not a JSON patch"))?;
        for operation in &mut operations {
            let inside = operation["path"]
                .as_str()
                .and_then(|path| path.strip_prefix(&record.values));
            if let Some(inside) = inside {
                operation["path"] = format!("{}{inside}", self.location.pointer).into();
            }
        }

        let mut expected = self.read(self.bytes).ok_or_else(|| self.cannot_edit())?;
        let backup = self.location.backup_pointer();
        json_patch::revert(&mut expected, &operations, &backup).map_err(|field| {
            refused(format!("`{field}` in `{path}` was changed after leeward had written it"))
                .hint("restore the value in the incident's `backup-patch.yaml`, and change it after the cleanup")
        })?;

        let restored = restore_lines(self.bytes, &record.lines).filter(|restored| {
            let document = self.read(restored).map(|document| without_empty(&document));
            document == Some(without_empty(&expected))
                && self.others(restored) == self.others(self.bytes)
        });
        restored
            .or_else(|| self.write(expected))
            .ok_or_else(|| self.cannot_edit())
    }

    /// Returns the document, with a string of values parsed.
    pub(crate) fn read(&self, bytes: &[u8]) -> Option<Value> {
        let file = YamlFile::parse_helm_values(bytes)?;
        self.location
            .expand(file.documents().get(self.document.index)?)
            .ok()
    }

    /// Returns the other documents of the file.
    fn others(&self, bytes: &[u8]) -> Option<Vec<Value>> {
        let mut documents = YamlFile::parse_helm_values(bytes)?.documents().to_vec();
        documents.get_mut(self.document.index)?.take();
        Some(documents)
    }

    fn write(&self, expanded: Value) -> Option<Vec<u8>> {
        values_text::edit_file(self.bytes, self.document.index, self.location, expanded)
    }

    fn cannot_edit(&self) -> Failure {
        refused(format!(
            "the backup settings in `{}` cannot be edited line by line",
            self.document.path
        ))
        .hint("write them without YAML anchors, aliases and merge keys")
    }
}

/// Removes the fields that are null or empty mappings. A patch does not record which of the two a
/// parent was before it got its first field.
fn without_empty(value: &Value) -> Value {
    let Value::Object(fields) = value else {
        return value.clone();
    };

    let fields = fields
        .iter()
        .map(|(key, field)| (key.clone(), without_empty(field)));
    let fields: serde_json::Map<_, _> = fields.filter(|(_, field)| !field.is_null()).collect();
    if fields.is_empty() {
        Value::Null
    } else {
        fields.into()
    }
}

fn compare_lines(before: &str, after: &str) -> Vec<Replacement> {
    let old: Vec<&str> = before.split_inclusive('\n').collect();
    let new: Vec<&str> = after.split_inclusive('\n').collect();

    let diff = TextDiff::configure().diff_slices(&old, &new);
    let changes = diff
        .ops()
        .iter()
        .filter(|change| change.tag() != DiffTag::Equal);
    changes
        .map(|change| Replacement {
            at: change.new_range().start + 1,
            was: old[change.old_range()].concat(),
            now: new[change.new_range()].concat(),
        })
        .collect()
}

/// Puts the old lines back in place of the new ones. Later edits may have moved the new lines, so
/// this uses the match that is nearest to their recorded position.
fn restore_lines(bytes: &[u8], replacements: &[Replacement]) -> Option<Vec<u8>> {
    let text = encoding::text(bytes).ok()?;
    let lines: Vec<&str> = text.split_inclusive('\n').collect();

    let mut restored = String::new();
    let mut copied = 0;
    let mut shift = 0;
    for Replacement { at, was, now } in replacements {
        let new: Vec<&str> = now.split_inclusive('\n').collect();
        let recorded = at.checked_sub(1)?;
        let expected = recorded.saturating_add_signed(shift);

        let start = (copied..=lines.len())
            .filter(|start| lines[*start..].starts_with(&new))
            .min_by_key(|start| start.abs_diff(expected))?;
        shift = start.cast_signed().wrapping_sub_unsigned(recorded);

        restored.push_str(&lines[copied..start].concat());
        restored.push_str(was);
        copied = start + new.len();
    }
    restored.push_str(&lines[copied..].concat());

    Some(encoding::encode_like(bytes, &restored))
}
