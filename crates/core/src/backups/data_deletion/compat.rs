//! Keeps programs compiling that were written against an earlier release. leeward calls none of these
//! methods.

use std::cmp::Reverse;

use super::DeletionRequest;
use crate::backups::{BackupDeletion, DeletionBlocker};
use crate::integrity::Restorability;
use crate::model::duration::format_time;
use crate::model::observed::BackupObject;

impl DeletionRequest<'_> {
    /// Returns the commands that delete the Backups on the storages, and their data.
    ///
    /// Unlike [`Self::decide`], this ignores retention, and lets a backup that was not checked
    /// replace one on S3. So the commands can delete the only readable backup.
    ///
    /// # Errors
    /// Fails like [`plan_deletions`](crate::backups::plan_deletions), where a damaged backup replaces
    /// no other. A backup on a volume is replaced only by a newer one on S3 that is known to be
    /// complete.
    #[deprecated(note = "can delete the only readable backup; call `decide` instead")]
    pub fn plan(&self) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
        let mut deletions = self.plan_commands()?;

        if let Some(replacements) = self.volume_replacements() {
            let mut results = replacements
                .iter()
                .filter_map(|backup| self.result_of(backup));
            if !results.any(Restorability::is_complete) {
                return Err(DeletionBlocker::NoCompleteBackup);
            }
        }

        for deletion in &mut deletions {
            deletion.lost_restore_points = self.describe_volume_backups(&deletion.names);
        }
        Ok(deletions)
    }

    /// Returns the successful Backups on S3 that stay and are newer than all those on the volumes,
    /// newest first. Returns `None` if no volume of the storages has a successful backup.
    pub fn volume_replacements(&self) -> Option<Vec<&BackupObject>> {
        let ended_at = |backup: &BackupObject| backup.ended_at();
        let newest_on_volume = self
            .successful()
            .filter(|backup| self.is_selected(backup) && backup.is_on_volume())
            .map(ended_at)
            .max()?;

        let mut newer: Vec<&BackupObject> = self
            .successful()
            .filter(|backup| !self.is_selected(backup) && backup.destination.starts_with("s3://"))
            .filter(|backup| ended_at(backup) > newest_on_volume)
            .collect();
        newer.sort_by_key(|backup| Reverse(backup.meta.created_at));
        Some(newer)
    }

    /// Describes each of the named Backups that has succeeded on a volume, oldest first.
    fn describe_volume_backups(&self, names: &[String]) -> Vec<String> {
        let mut descriptions: Vec<String> = self
            .successful()
            .filter(|backup| backup.is_on_volume() && names.contains(&backup.meta.name))
            .map(|backup| {
                let time = backup
                    .completed_at
                    .map_or("the end".to_owned(), format_time);
                format!("{time} of `{}`", backup.meta.name)
            })
            .collect();
        descriptions.sort();
        descriptions
    }
}
