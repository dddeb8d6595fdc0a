//! The `HelmRelease` or Application that Git declares, and the search for its backup values in a
//! live object.

use serde_json::Value;

use crate::discovery::deploys_remotely;
use crate::model::backup_source::BackupSource;
use crate::model::helm::ValuesLocation;
use crate::model::object::ObjectId;
use crate::model::substitution::find_variable;

pub(super) struct DesiredInstaller<'a> {
    pub(super) id: ObjectId,
    pub(super) manifest: &'a Value,
    location: &'a ValuesLocation,
    /// The value `backup` in `manifest`.
    backup: Value,
}

impl<'a> DesiredInstaller<'a> {
    pub(super) fn new(source: &'a BackupSource) -> Option<Self> {
        let (id, manifest) = source.installer_manifest()?;
        let location = source.location()?;

        Some(Self {
            id,
            manifest,
            location,
            backup: location.read(manifest).ok()?["backup"].clone(),
        })
    }

    pub(super) fn is_application(&self) -> bool {
        self.id.kind == "Application"
    }

    pub(super) fn deploys_remotely(&self) -> bool {
        deploys_remotely(self.manifest)
    }

    /// Returns whether `spec` has the backup values of Git. Argo CD repeats `source` and `sources`
    /// in several parts of the status, so these parts work too.
    pub(super) fn has_values_in(&self, spec: &Value) -> bool {
        let values = self.location.read(&serde_json::json!({"spec": spec}));
        values.is_ok_and(|values| is_same_value(&self.backup, &values["backup"]))
    }
}

/// Compares Helm values. Null equals a missing field, because an apply may drop it, and a string
/// with an unresolved Flux variable equals any value.
fn is_same_value(in_git: &Value, live: &Value) -> bool {
    match (in_git, live) {
        (Value::Object(expected), Value::Object(actual)) => (expected.keys().chain(actual.keys()))
            .all(|key| is_same_value(&in_git[key], &live[key])),
        (Value::Array(expected), Value::Array(actual)) => {
            expected.len() == actual.len()
                && (expected.iter().zip(actual)).all(|(item, other)| is_same_value(item, other))
        }
        (Value::Number(expected), Value::Number(actual)) => expected.as_f64() == actual.as_f64(),
        (Value::String(_), _) if find_variable(in_git).is_some() => true,
        _ => in_git == live,
    }
}
