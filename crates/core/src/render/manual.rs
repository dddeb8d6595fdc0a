//! Renders backup settings for a change that the user makes: as a block to paste into a file, or as
//! a JSON patch for the live cluster.

use serde_json::{Map, Value, json};

use super::yaml_edit::write_document;
use crate::model::finding::ids;
use crate::model::object::child_pointer;
use crate::plan::{BackupChange, ClusterPlan};
use crate::redact::known_fields::{has_only_known_text, hide_unknown_text};
use crate::redact::{Redactor, Resolved, hide_in_object};

const BACKUP_POINTER: &str = "/spec/backup";

/// The fields that have the same form in the chart's values as in `spec.backup`.
const VALUES_FIELDS: [&str; 3] = ["storages", "schedule", "pitr"];

/// The form in which a file has the backup settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockForm {
    /// `spec.backup` of the cluster object.
    Spec,
    /// Helm values. The JSON pointer leads to `backup` in them.
    Values(String),
}

/// Backup settings to paste.
#[derive(Debug, Clone, PartialEq)]
pub struct PastedBlock {
    /// The settings below their parent keys.
    pub value: Value,
    pub yaml: String,
    /// The paths of the fields that are left out because they may hold a secret.
    pub omitted: Vec<String>,
}

impl BlockForm {
    /// Returns whether Percona's chart creates the Secret of a storage from a key in the values.
    /// `settings` are those of the live cluster called `cluster`.
    pub(crate) fn has_inline_keys(&self, settings: &Value, cluster: &str, storage: &str) -> bool {
        let secret = &settings["storages"][storage]["s3"]["credentialsSecret"];
        *self != Self::Spec && *secret == format!("{cluster}-s3-{storage}")
    }

    /// Renders the backup settings of the cluster called `cluster`.
    ///
    /// A field that may hold a secret is left out, since a placeholder could be pasted over it.
    pub fn render(&self, settings: &Value, cluster: &str, redactor: &Redactor) -> PastedBlock {
        let mut fields = settings.as_object().cloned().unwrap_or_default();
        let mut omitted = Vec::new();

        let pointer = match self {
            Self::Spec => BACKUP_POINTER,
            Self::Values(pointer) => {
                fields.retain(|field, _| VALUES_FIELDS.contains(&field.as_str()));
                pointer
            }
        };

        // The chart does not render a storage that has both a key and the name of a Secret.
        let storages = fields.get_mut("storages").and_then(Value::as_object_mut);
        for (name, storage) in storages.into_iter().flatten() {
            if self.has_inline_keys(settings, cluster, name)
                && let Some(s3) = storage["s3"].as_object_mut()
            {
                s3.remove("credentialsSecret");
                omitted.push(format!("storages.{name}.s3.credentials*"));
            }
        }
        remove_secrets(&mut fields, "", redactor, &mut omitted);

        let keys = pointer.rsplit('/').filter(|key| !key.is_empty());
        let value = keys.fold(
            Value::Object(fields),
            |child, key| json!({unescape(key): child}),
        );
        PastedBlock {
            yaml: write_document(&value),
            value,
            omitted,
        }
    }
}

/// Removes each scalar or list from `settings` that has free text or a value from a Secret. Free
/// text is text in a live object that leeward does not know to be safe to show.
///
/// Returns the paths of the removed values that `live` does not already have. The user has to fill
/// those in.
pub fn omit_free_text(settings: &mut Value, live: &Value) -> Vec<String> {
    let shown = without_secrets(settings);
    let mut missing = Vec::new();
    retain_fields(settings, BACKUP_POINTER, &mut |pointer, value| {
        let is_secret = shown.pointer(&pointer[BACKUP_POINTER.len()..]) != Some(value);
        let is_shown = has_only_known_text(value, pointer) && !is_secret;
        if !is_shown && live.pointer(pointer) != Some(value) {
            let keys = pointer[BACKUP_POINTER.len() + 1..].split('/');
            missing.push(keys.map(unescape).collect::<Vec<_>>().join("."));
        }
        is_shown
    });
    missing
}

/// Returns whether the result of [`render_live_patch`] has a value from a Secret.
pub fn has_secret_in_patch(live: &Value, settings: &Value) -> bool {
    let shown_patch = render_live_patch(&without_secrets(live), &without_secrets(settings));
    shown_patch != render_live_patch(live, settings)
}

fn without_secrets(object: &Value) -> Value {
    let mut shown = object.clone();
    hide_in_object(&mut shown);
    shown
}

impl ClusterPlan {
    /// Hides the free text and the values from Secrets that a plan has taken from a live cluster.
    pub fn hide_live_text(&mut self) {
        for change in &mut self.changes_on_merge {
            match change {
                BackupChange::AddStorage { name, value, .. } => {
                    let storages = format!("{BACKUP_POINTER}/storages");
                    hide_unknown_text(value, &child_pointer(&storages, name));
                    hide_in_object(value);
                }
                BackupChange::SetStorageField {
                    was: Some(Value::String(text)),
                    ..
                } => *text = Resolved::new(&text).to_string(),
                BackupChange::MoveSchedule { was, now } => {
                    for schedule in [was, now] {
                        schedule.cron = Resolved::new(&schedule.cron).to_string();
                        hide_in_object(&mut schedule.value);
                    }
                }
                _ => {}
            }
        }
        if let Some(incident) = &mut self.incident {
            let endpoint = &mut incident.affected.endpoint;
            *endpoint = Resolved::new(&endpoint).to_string();
        }
        // Drop the finding about a secret in Git. The block to paste has no secret, and names the
        // fields that it leaves out.
        self.findings
            .retain(|finding| finding.id != ids::SECRET_IN_GIT);
    }
}

/// Keeps the scalars and lists that `keep` accepts. Removes a mapping that loses all its fields.
fn retain_fields(
    value: &mut Value,
    pointer: &str,
    keep: &mut dyn FnMut(&str, &Value) -> bool,
) -> bool {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            fields.retain(|key, field| retain_fields(field, &child_pointer(pointer, key), keep));
            !fields.is_empty()
        }
        _ => keep(pointer, value),
    }
}

fn unescape(key: &str) -> String {
    key.replace("~1", "/").replace("~0", "~")
}

/// Removes each scalar or list in which `redactor` finds a secret. `parent` ends in a dot unless it
/// is empty.
fn remove_secrets(
    fields: &mut Map<String, Value>,
    parent: &str,
    redactor: &Redactor,
    omitted: &mut Vec<String>,
) {
    fields.retain(|key, value| {
        let shown_key = redactor.redact(key);
        let path = format!("{parent}{shown_key}");
        let has_secret = match value {
            _ if shown_key != *key => true,
            Value::Object(children) => {
                remove_secrets(children, &format!("{path}."), redactor, omitted);
                false
            }
            _ => redactor.redact_json(value) != *value,
        };

        if has_secret {
            omitted.push(path);
        }
        !has_secret
    });
}

/// Returns the JSON patch that gives the `live` cluster these backup settings. It removes no field,
/// and tests the object's UID and each value that it replaces. It is empty if nothing changes.
///
/// The API server copies the free text of a new storage from the old one, so the patch lacks it.
pub fn render_live_patch(live: &Value, settings: &Value) -> Vec<Value> {
    let mut operations = Vec::new();
    push_operations(
        live.pointer(BACKUP_POINTER),
        settings,
        BACKUP_POINTER,
        &mut operations,
    );

    let mut copies = Vec::new();
    for operation in &mut operations {
        if operation["op"] == "add" {
            let path = operation["path"].as_str().unwrap_or_default().to_owned();
            replace_with_copies(&mut operation["value"], &path, live, &mut copies);
        }
    }
    operations.extend(copies);

    let uid = &live["metadata"]["uid"];
    if !operations.is_empty() && uid.is_string() {
        let test = json!({"op": "test", "path": "/metadata/uid", "value": uid});
        operations.insert(0, test);
    }
    operations
}

/// Removes the fields with free text from `value` if a live storage has them too, and adds a `copy`
/// operation for each.
fn replace_with_copies(value: &mut Value, path: &str, live: &Value, copies: &mut Vec<Value>) {
    let Some(fields) = value.as_object_mut() else {
        return;
    };
    let storages_pointer = format!("{BACKUP_POINTER}/storages");
    let storages = live.pointer(&storages_pointer).and_then(Value::as_object);

    fields.retain(|key, field| {
        let path = child_pointer(path, key);
        if has_only_known_text(field, &path) {
            return true;
        }

        let in_storage = (path.strip_prefix(&format!("{storages_pointer}/")))
            .and_then(|rest| Some(&rest[rest.find('/')?..]));
        let source = (storages.into_iter().flatten())
            .filter_map(|(name, _)| Some(child_pointer(&storages_pointer, name) + in_storage?))
            .find(|source| live.pointer(source) == Some(field));
        match &source {
            Some(source) => copies.push(json!({"op": "copy", "from": source, "path": path})),
            None => replace_with_copies(field, &path, live, copies),
        }
        source.is_none()
    });
}

fn push_operations(before: Option<&Value>, after: &Value, path: &str, operations: &mut Vec<Value>) {
    match (before, after) {
        (Some(before), _) if before == after => {}
        (Some(Value::Object(before)), Value::Object(after)) => {
            for (key, value) in after {
                push_operations(
                    before.get(key),
                    value,
                    &child_pointer(path, key),
                    operations,
                );
            }
        }
        (Some(before), _) => operations.extend([
            json!({"op": "test", "path": path, "value": before}),
            json!({"op": "replace", "path": path, "value": after}),
        ]),
        (None, _) => operations.push(json!({"op": "add", "path": path, "value": after})),
    }
}
