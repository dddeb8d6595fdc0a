//! Extends the deletion of Backups to the data that would outlive them: volume claims, and the
//! objects of test backups.

use super::deletion::{BackupDeletion, DeletionBlocker, plan_deletions};
use super::rclone::delete_data_command;
use super::volume::BackupVolume;
use crate::integrity::{CheckedBackup, Restorability};
use crate::model::backup::BackupSpec;
use crate::model::observed::BackupObject;
use crate::suggestion::{Arguments, SuggestedCommand};

/// The storages of one cluster to free, with the facts that decide whether that is safe.
pub struct DeletionRequest<'a> {
    /// All Backups of the cluster.
    pub backups: &'a [BackupObject],
    pub spec: &'a BackupSpec,
    pub storages: &'a [String],
    /// The Backups that were checked in their buckets.
    pub checked: &'a [CheckedBackup],
    /// Whether leeward chose the folders of `storages`, which makes them this cluster's alone.
    pub owns_folders: bool,
    /// The flags that select the cluster's API server.
    pub access_flags: &'a Arguments,
}

impl DeletionRequest<'_> {
    /// Returns the commands that delete the Backups on the storages, and their data.
    ///
    /// # Errors
    /// Fails like [`plan_deletions`], where a damaged backup replaces no other. A backup on a volume
    /// is replaced only by a newer one on S3 that is known to be complete.
    pub fn plan(&self) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
        let is_damaged = |backup| {
            self.result_of(backup)
                .and_then(Restorability::damage)
                .is_some()
        };
        let candidates = self
            .backups
            .iter()
            .filter(|backup| self.is_selected(backup) || !is_damaged(backup));
        let mut deletions = plan_deletions(candidates, self.storages, self.access_flags)?;

        if let Some(replacements) = self.volume_replacements() {
            let mut results = replacements
                .iter()
                .filter_map(|backup| self.result_of(backup));
            if !results.any(Restorability::is_complete) {
                return Err(DeletionBlocker::NoCompleteBackup);
            }
        }

        for deletion in &mut deletions {
            self.add_data(deletion);
            // A cleanup joins its commands in one line, which has to be repeatable after a failure.
            deletion.command = deletion
                .command
                .clone()
                .switch_if("--ignore-not-found", self.owns_folders);
        }
        Ok(deletions)
    }

    /// Returns the successful Backups on S3 that stay and are newer than all those on the volumes,
    /// newest first. Returns `None` if no volume of the storages has a successful backup.
    pub fn volume_replacements(&self) -> Option<Vec<&BackupObject>> {
        let successful = || self.backups.iter().filter(|backup| backup.is_restorable());
        let newest_on_volume = successful()
            .filter(|backup| self.is_selected(backup) && backup.is_on_volume())
            .map(|backup| backup.completed_at.or(backup.meta.created_at))
            .max()?;

        let mut newer: Vec<&BackupObject> = successful()
            .filter(|backup| !self.is_selected(backup) && backup.destination.starts_with("s3://"))
            .filter(|backup| backup.completed_at.or(backup.meta.created_at) > newest_on_volume)
            .collect();
        newer.sort_by_key(|backup| std::cmp::Reverse(backup.meta.created_at));
        Some(newer)
    }

    fn is_selected(&self, backup: &BackupObject) -> bool {
        self.storages.contains(&backup.storage)
    }

    fn result_of(&self, backup: &BackupObject) -> Option<&Restorability> {
        let checked = self
            .checked
            .iter()
            .find(|checked| checked.name == backup.meta.name)?;
        Some(&checked.restorability)
    }

    fn add_data(&self, deletion: &mut BackupDeletion) {
        let (deleted, others): (Vec<&BackupObject>, Vec<&BackupObject>) = self
            .backups
            .iter()
            .partition(|backup| deletion.names.contains(&backup.meta.name));

        let mut claims = Vec::new();
        for backup in &deleted {
            // Backups that start in the same second share their objects (docs/operator.md 12.2).
            if others
                .iter()
                .any(|other| other.destination == backup.destination)
            {
                continue;
            }

            if let Some(volume) = BackupVolume::from_backup(backup, self.spec) {
                claims.extend(volume.has_generated_name().then_some(volume.claim));
            } else if self.owns_folders
                && deletion.is_of_test_backups
                && backup.data_finalizer(None).is_none()
                && let Some(command) = delete_data_command(backup, self.spec)
            {
                deletion.data_commands.push(command);
                if backup.is_restorable() {
                    deletion.orphaned_count -= 1;
                    deletion.lost_count += 1;
                }
            }
        }

        // Whether a claim goes with its Backup depends on the finalizer and the operator's version.
        if let Some(backup) = deleted.first()
            && !claims.is_empty()
        {
            let command = SuggestedCommand::kubectl("delete").operand("persistentvolumeclaims");
            let command = claims
                .iter()
                .fold(command, SuggestedCommand::operand)
                .switch("--ignore-not-found")
                .flag("-n", &backup.meta.namespace)
                .append(self.access_flags);
            deletion.data_commands.insert(0, command);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn failed_test_backup(name: &str, storage: &str, destination: &str) -> BackupObject {
        BackupObject::from_value(&json!({
            "metadata": {"namespace": "shop", "name": name, "labels": {"leeward/incident": "i", "leeward/change": "0a"}},
            "spec": {"storageName": storage},
            "status": {"state": "Failed", "destination": destination},
        }))
    }

    fn deletes_data(backups: &[BackupObject], owns_folders: bool) -> bool {
        let spec = json!({"storages": {"new": {"type": "s3", "s3": {"bucket": "dr/eu"}}}});
        let request = DeletionRequest {
            backups,
            spec: &BackupSpec::from_value(&spec).unwrap(),
            storages: &["new".to_owned()],
            checked: &[],
            owns_folders,
            access_flags: &Arguments::new(),
        };
        !request.plan().unwrap()[0].data_commands.is_empty()
    }

    #[test]
    fn only_a_destination_of_the_operator_is_deleted() {
        for (destination, expected) in [
            ("s3://dr/eu/db-2026-11-22-03:00:00-full", true),
            ("s3://dr/us/db-2026-11-22-03:00:00-full", false),
            ("s3://dr/eu/*-full", false),
            ("s3://dr/eu/binlogs", false),
            ("s3://dr/eu/", false),
            ("pvc/xb-test", true),
            ("pvc/datadir-db-pxc-0", false),
            ("pvc/--all", false),
            ("", false),
        ] {
            let backups = [failed_test_backup("test", "new", destination)];
            assert_eq!(deletes_data(&backups, true), expected, "{destination}");
        }
    }

    #[test]
    fn data_that_may_be_shared_stays() {
        let backups = [
            failed_test_backup("test", "new", "s3://dr/eu/db-full"),
            failed_test_backup("kept", "alias", "s3://dr/eu/db-full"),
        ];
        assert!(!deletes_data(&backups, true));
        assert!(!deletes_data(&backups[..1], false));
    }
}
