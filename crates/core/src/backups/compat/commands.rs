//! Builds the `kubectl delete` commands that free a storage of its Backups.

use crate::backups::BACKUP_RESOURCE;
use crate::model::name::parse_object_name;
use crate::model::observed::BackupObject;
use crate::suggestion::{Arguments, Hint, SuggestedCommand};

/// The reason why no deletion is suggested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeletionBlocker {
    /// The cluster would lose its newest successful backup.
    OnlyBackups,
    /// A Backup is running or being deleted, and there is no other to delete.
    InProgress,
    /// No newer backup is known to be complete in its bucket.
    #[doc(hidden)]
    NoCompleteBackup,
}

impl DeletionBlocker {
    pub fn description(self) -> &'static str {
        match self {
            Self::OnlyBackups => {
                "the cluster has no newer successful backup on another storage, so take one first"
            }
            Self::InProgress => "wait for the Backups that are running or being deleted",
            Self::NoCompleteBackup => {
                "the Backups stay until a check with `--read-secrets` finds a newer complete backup on S3. If leeward cannot read that backup, test it with a restore before you delete them yourself"
            }
        }
    }
}

/// One command that deletes Backups of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupDeletion {
    /// Whether these are the test backups that leeward created.
    pub is_of_test_backups: bool,
    pub names: Vec<String>,
    /// The number of successful backups whose data the operator deletes with the object.
    pub lost_count: usize,
    /// The number of successful backups whose data stays in the storage.
    pub orphaned_count: usize,
    pub command: SuggestedCommand,
    /// Further commands that delete the data which `command` leaves in the storage. leeward always
    /// leaves this list empty.
    #[doc(hidden)]
    pub data_commands: Vec<SuggestedCommand>,
    /// Describes the points in time to which the cluster can no longer be restored after the
    /// deletion, oldest first.
    #[doc(hidden)]
    pub lost_restore_points: Vec<String>,
}

impl BackupDeletion {
    /// Describes the Backups and what is lost with them.
    pub fn description(&self) -> String {
        let count = self.names.len();
        let plural = if count == 1 { "" } else { "s" };
        let subject = if self.is_of_test_backups {
            format!("{count} test backup{plural} of leeward")
        } else {
            format!("{count} scheduled or on-demand backup{plural}")
        };
        let loss = match (self.lost_count, self.orphaned_count) {
            (0, 0) => "none succeeded, so nothing is lost".to_owned(),
            (0, _) => "the data stays in the storage, without a Backup to restore from".to_owned(),
            (lost, 0) if lost == count => "the data is deleted and cannot be restored".to_owned(),
            (lost, _) => format!("the data of {lost} is deleted and cannot be restored"),
        };
        if self.lost_restore_points.is_empty() {
            return format!("{subject} ({loss})");
        }
        let points = self.lost_restore_points.join(", ");
        format!("{subject} ({loss}; restore points lost: {points})")
    }
}

/// Returns the commands that delete the finished Backups on `storages`: first leeward's test
/// backups, then the others.
///
/// `backups` are all Backups of one cluster, and `access_flags` select that cluster's API server.
/// This function trusts the status of each Backup and reads no bucket. So the caller has to check
/// that a newer backup is complete in its bucket.
///
/// # Errors
/// Returns `OnlyBackups` if the cluster's newest successful backup is on `storages`. Returns
/// `InProgress` if `storages` have Backups but none can be deleted, for example because they are
/// still running.
pub fn plan_deletions<'a>(
    backups: impl IntoIterator<Item = &'a BackupObject>,
    storages: &[String],
    access_flags: &Arguments,
) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
    let (on_storages, elsewhere): (Vec<&BackupObject>, Vec<&BackupObject>) =
        (backups.into_iter()).partition(|backup| storages.contains(&backup.storage));
    // Refuse if the newest successful backup is on `storages`. An older one elsewhere is not
    // enough, because it may be on the storage that has failed.
    let newest_restorable = |list: &[&BackupObject]| {
        let restorable = list.iter().filter(|backup| backup.is_restorable());
        restorable.map(|backup| backup.meta.created_at).max()
    };
    if newest_restorable(&on_storages) > newest_restorable(&elsewhere) {
        return Err(DeletionBlocker::OnlyBackups);
    }

    let (tests, others): (Vec<&BackupObject>, Vec<&BackupObject>) = (on_storages.iter().copied())
        .filter(|backup| can_delete(backup))
        .partition(|backup| backup.tested_change.is_some());
    let deletions: Vec<BackupDeletion> = [tests, others]
        .iter()
        .filter_map(|group| build_deletion(group, access_flags))
        .collect();
    if deletions.is_empty() && !on_storages.is_empty() {
        return Err(DeletionBlocker::InProgress);
    }
    Ok(deletions)
}

/// Returns one shell line that runs all deletions, or `None` if there is none.
pub fn deletion_hint(deletions: &[BackupDeletion]) -> Option<Hint> {
    let commands: Vec<&SuggestedCommand> = deletions
        .iter()
        .flat_map(|deletion| std::iter::once(&deletion.command).chain(&deletion.data_commands))
        .collect();
    match commands.as_slice() {
        [] => None,
        &[only] => Some(only.clone().into()),
        several => Some(SuggestedCommand::chain(several).into()),
    }
}

/// Returns whether a Backup is finished, is not being deleted, and has a valid name. `kubectl`
/// could read an invalid name as a flag.
fn can_delete(backup: &BackupObject) -> bool {
    backup.state.is_finished()
        && backup.meta.deletion_requested_at.is_none()
        && parse_object_name("Backup", &backup.meta.name).is_ok()
}

fn build_deletion(backups: &[&BackupObject], access_flags: &Arguments) -> Option<BackupDeletion> {
    let first = backups.first()?;
    let mut names: Vec<String> = (backups.iter())
        .map(|backup| backup.meta.name.clone())
        .collect();
    names.sort();
    let command = SuggestedCommand::kubectl("delete").operand(BACKUP_RESOURCE);
    let command = (names.iter().fold(command, SuggestedCommand::operand))
        .flag("-n", &first.meta.namespace)
        .append(access_flags);

    let successful = || backups.iter().filter(|backup| backup.is_restorable());
    // The finalizer of any operator version counts, so that a loss is never understated. Before
    // 1.19, a Backup also owns its volume.
    let lost_count = successful()
        .filter(|backup| backup.data_finalizer(None).is_some() || backup.is_on_volume())
        .count();

    Some(BackupDeletion {
        is_of_test_backups: first.tested_change.is_some(),
        names,
        lost_count,
        orphaned_count: successful().count() - lost_count,
        command,
        data_commands: Vec::new(),
        lost_restore_points: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn backup(name: &str, storage: &str, state: &str) -> Value {
        json!({
            "metadata": {"namespace": "shop", "name": name, "finalizers": ["percona.com/delete-backup"]},
            "spec": {"pxcCluster": "db", "storageName": storage},
            "status": {"state": state},
        })
    }

    fn plan(backups: &[Value]) -> Result<Vec<BackupDeletion>, DeletionBlocker> {
        let backups: Vec<_> = backups.iter().map(BackupObject::from_value).collect();
        let access_flags = Arguments::new().flag("--context", "prod eu");
        plan_deletions(&backups, &["old".to_owned()], &access_flags)
    }

    #[test]
    fn test_backups_get_their_own_command() {
        let mut test = backup("test", "old", "Succeeded");
        test["metadata"]["labels"] = json!({"leeward/incident": "i", "leeward/change": "0a"});
        test["metadata"]["finalizers"] = json!([]);
        let deletions = plan(&[
            backup("d2", "old", "Failed"),
            backup("d1", "old", "Succeeded"),
            backup("running", "old", "Running"),
            backup("--all", "old", "Failed"),
            backup("kept", "new", "Succeeded"),
            test,
        ])
        .unwrap();

        let delete =
            |names| format!("kubectl delete {BACKUP_RESOURCE} {names} -n shop --context 'prod eu'");
        assert_eq!(
            deletion_hint(&deletions).unwrap().to_string(),
            format!("{} && {}", delete("test"), delete("d1 d2"))
        );
        assert_eq!(
            deletions
                .iter()
                .map(BackupDeletion::description)
                .collect::<Vec<_>>(),
            [
                "1 test backup of leeward (the data stays in the storage, without a Backup to restore from)",
                "2 scheduled or on-demand backups (the data of 1 is deleted and cannot be restored)",
            ]
        );
    }

    #[test]
    fn the_newest_successful_backup_and_a_running_one_are_never_deleted() {
        let only = [
            backup("d1", "old", "Succeeded"),
            backup("d2", "new", "Failed"),
        ];
        assert_eq!(plan(&only), Err(DeletionBlocker::OnlyBackups));

        let mut newest = backup("d1", "old", "Succeeded");
        newest["metadata"]["creationTimestamp"] = json!("2026-11-22T03:00:00Z");
        let mut older = backup("d0", "failed-storage", "Succeeded");
        older["metadata"]["creationTimestamp"] = json!("2026-11-21T03:00:00Z");
        assert_eq!(plan(&[newest, older]), Err(DeletionBlocker::OnlyBackups));
        assert_eq!(
            plan(&[backup("d1", "old", "Running")]),
            Err(DeletionBlocker::InProgress)
        );
    }
}
