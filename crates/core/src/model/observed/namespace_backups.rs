//! The Backups of one namespace, parsed once for all of its clusters.

use std::collections::BTreeMap;

use serde_json::Value;

use super::BackupObject;

/// Backups by the name of their cluster.
pub struct NamespaceBackups(BTreeMap<String, Vec<BackupObject>>);

impl NamespaceBackups {
    pub fn parse(objects: &[Value]) -> Self {
        let mut by_cluster: BTreeMap<String, Vec<BackupObject>> = BTreeMap::new();
        for backup in objects.iter().map(BackupObject::from_value) {
            let backups = by_cluster.entry(backup.cluster.clone()).or_default();
            backups.push(backup);
        }
        Self(by_cluster)
    }

    /// Returns the Backups of one cluster, as [`BackupObject::from_namespace_list`] reads them.
    pub fn of_cluster(&self, name: &str, cr_version: &str) -> Vec<BackupObject> {
        let mut backups = self.0.get(name).cloned().unwrap_or_default();
        if self.0.len() > 1 {
            BackupObject::drop_unreliable_times(&mut backups, cr_version);
        }
        backups
    }
}
