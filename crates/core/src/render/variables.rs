//! Keeps Flux variables in rendered files.
//!
//! A plan is computed from substituted values. Written as it is, it would turn `count: ${KEEP}`
//! into `count: 7`.
//!
//! Here, *written* means the text in Git, before Flux substitutes the variables.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::model::backup::Schedule;
use crate::model::incident::Incident;
use crate::model::substitution::Substitution;
use crate::plan::{BackupChange, POD_FIELDS};

/// A backup spec as kustomize builds it, with the substitution that Flux applies afterwards.
pub struct Variables<'a> {
    /// The spec before the changes, with its variables.
    pub spec: &'a Value,
    pub substitution: Option<&'a Substitution>,
}

impl Variables<'_> {
    /// Returns the changes with each value that came from a variable replaced by that variable.
    pub fn restore(&self, changes: &[BackupChange], incident: &Incident) -> Vec<BackupChange> {
        let mut changes = changes.to_vec();
        if self.substitution.is_none() {
            return changes;
        }

        for change in &mut changes {
            match change {
                BackupChange::AddStorage { value, .. } => self.restore_storage(value, incident),
                BackupChange::RemoveStorage { name }
                | BackupChange::SetStorageField { storage: name, .. } => {
                    *name = self.storage_key(name).to_owned();
                }
                BackupChange::MoveSchedule { was, now } => self.restore_schedule(was, now),
                BackupChange::SetPitr { .. } => {}
            }
        }

        changes
    }

    /// Restores the variables of a new storage. It copies its pod settings from the failed
    /// storages. If the incident's target is another storage of the cluster, it also copies fields
    /// from that one.
    fn restore_storage(&self, storage: &mut Value, incident: &Incident) {
        let written_storage = |name: &str| &self.spec["storages"][self.storage_key(name)];

        // The plan appends a folder to the bucket, so only the start can match: `dr/pxc` becomes
        // `${BUCKET}/pxc`.
        let target = written_storage(&incident.destination.target);
        if let Some(written) = target["s3"]["bucket"].as_str()
            && let Some(Value::String(bucket)) = storage.pointer_mut("/s3/bucket")
            && let Some(folder) =
                bucket.strip_prefix(&format!("{}/", self.substitute_text(written)))
        {
            *bucket = format!("{written}/{folder}");
        }
        self.restore_value(storage, target);

        for name in &incident.affected.storages {
            for field in POD_FIELDS {
                if let Some(value) = storage.get_mut(field) {
                    self.restore_value(value, &written_storage(name)[field]);
                }
            }
        }
    }

    fn restore_schedule(&self, old: &mut Schedule, new: &mut Schedule) {
        let schedules = self.spec["schedule"].as_array().into_iter().flatten();
        let mut by_name =
            schedules.filter_map(|schedule| Some((schedule["name"].as_str()?, schedule)));
        // The spec may already have the schedule under its new name.
        let is_moved_schedule = |written_name: &str| {
            let name = self.substitute_text(written_name);
            name == old.name || name == new.name
        };
        let Some((name, written)) = by_name.find(|(name, _)| is_moved_schedule(name)) else {
            return;
        };

        for schedule in [old, new] {
            self.restore_value(&mut schedule.value, written);
            // Keep the parsed name in step with the restored value.
            if schedule.value["name"] == name {
                name.clone_into(&mut schedule.name);
            }
            // A plan replaces the deprecated `keep` with `retention`.
            if let Some(count) = schedule.value.pointer_mut("/retention/count")
                && written["retention"]["count"].is_null()
            {
                self.restore_value(count, &written["keep"]);
            }
        }
    }

    /// Replaces each part of `value` with the same part of `written` if substitution makes them
    /// equal.
    fn restore_value(&self, value: &mut Value, written: &Value) {
        match value {
            Value::Object(fields) => {
                for (key, field) in fields {
                    self.restore_value(field, &written[key]);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.restore_value(item, &written[index]);
                }
            }
            _ => {
                let mut substituted = written.clone();
                if let Some(substitution) = self.substitution {
                    substitution.apply(&mut substituted);
                }
                if substituted == *value {
                    value.clone_from(written);
                }
            }
        }
    }

    /// Returns the key of `storages` that becomes `name`.
    fn storage_key<'a>(&'a self, name: &'a str) -> &'a str {
        let mut keys = self.spec["storages"]
            .as_object()
            .into_iter()
            .flat_map(|storages| storages.keys());
        keys.find(|key| self.substitute_text(key) == name)
            .map_or(name, String::as_str)
    }

    fn substitute_text(&self, text: &str) -> String {
        self.substitution.map_or_else(
            || text.to_owned(),
            |substitution| substitution.apply_to_str(text),
        )
    }
}

/// Returns the variables that a schedule, a remaining storage or `pitr` uses in the spec `before`,
/// but not in `after`.
pub fn find_replaced(before: &Value, after: &Value) -> BTreeSet<String> {
    // Pair each part of `before` with its counterpart: schedules by position, storages by name.
    let schedules = before["schedule"].as_array().into_iter().flatten();
    let schedules = schedules.zip(after["schedule"].as_array().into_iter().flatten());
    let storages = before["storages"].as_object().into_iter().flatten();
    let storages =
        storages.filter_map(|(name, storage)| Some((storage, after["storages"].get(name)?)));

    let parts = schedules
        .chain(storages)
        .chain([(&before["pitr"], &after["pitr"])]);
    let mut replaced = BTreeSet::new();
    for (old, new) in parts {
        replaced.extend(
            list_variables(old)
                .difference(&list_variables(new))
                .cloned(),
        );
    }
    replaced
}

/// Returns the names of the variables in a value. Their defaults are left out, since they may be
/// secret.
fn list_variables(value: &Value) -> BTreeSet<String> {
    // `$$` is an escaped dollar sign, so `$${A}` is not a variable.
    let text = value.to_string().replace("$$", "");
    let read_name = |rest: &str| {
        rest.chars()
            .take_while(|c| c.is_ascii_alphanumeric() || *c == '_')
            .collect()
    };
    text.split("${").skip(1).map(read_name).collect()
}
