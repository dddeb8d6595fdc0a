//! The Backups of one namespace, parsed once for all of its clusters.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;

use super::{BackupObject, UNPROTECTED_ANNOTATION, parse_time};

/// The times in [`UNPROTECTED_ANNOTATION`], by the name of the Backup.
pub type UnprotectedRecords = BTreeMap<String, Timestamp>;

/// Backups by the name of their cluster.
pub struct NamespaceBackups {
    backups: BTreeMap<String, Vec<BackupObject>>,
    records: BTreeMap<String, UnprotectedRecords>,
}

impl NamespaceBackups {
    pub fn parse(objects: &[Value]) -> Self {
        let mut backups: BTreeMap<String, Vec<BackupObject>> = BTreeMap::new();
        let mut records: BTreeMap<String, UnprotectedRecords> = BTreeMap::new();
        for object in objects {
            let backup = BackupObject::from_value(object);
            let annotations = &object["metadata"]["annotations"];
            if let Some(time) = parse_time(&annotations[UNPROTECTED_ANNOTATION]) {
                let of_cluster = records.entry(backup.cluster.clone()).or_default();
                of_cluster.insert(backup.meta.name.clone(), time);
            }
            backups
                .entry(backup.cluster.clone())
                .or_default()
                .push(backup);
        }
        Self { backups, records }
    }

    /// Returns the Backups of one cluster, as [`BackupObject::from_namespace_list`] reads them.
    pub fn of_cluster(&self, name: &str, cr_version: &str) -> Vec<BackupObject> {
        let mut backups = self.backups.get(name).cloned().unwrap_or_default();
        if self.backups.len() > 1 {
            BackupObject::drop_unreliable_times(&mut backups, cr_version);
        }
        backups
    }

    /// Returns the records on the Backups of one cluster.
    pub fn unprotected_records(&self, name: &str) -> UnprotectedRecords {
        self.records.get(name).cloned().unwrap_or_default()
    }
}
