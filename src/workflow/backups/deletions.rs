//! Suggests deleting the backups on the storages that a cluster no longer writes to.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::BackupsRequest;
use crate::backups::{DeletionDecision, DeletionRequest, RetainedBackup};
use crate::integrity::RestoreVersions;
use crate::kubernetes::KubeOptions;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::BackupObject;
use crate::report::DeletionsReport;
use crate::state::sites::ConnectedCluster;
use crate::suggestion::{Flag, Hint};
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, ClusterStorages, StorageKeys,
};

const RESTORE_POINTS_KEPT: &str = "only these Backups restore certain times, which your retention \
    would still keep. To give those up, name the storage with `--storage`";

/// `retained` has to include the backups on all storages, not only on the selected ones.
///
/// Also returns a note on the restore points that retention would keep, or on a failed check.
pub(super) fn suggest_deletions(
    request: &BackupsRequest,
    live: &ConnectedCluster,
    retained: &[RetainedBackup],
    spec: &BackupSpec,
    versions: RestoreVersions,
    now: Timestamp,
) -> (DeletionsReport, Vec<String>) {
    let backups: Vec<BackupObject> = retained.iter().map(|entry| entry.backup.clone()).collect();
    let is_selected =
        |name: &String| request.storages.is_empty() || request.storages.contains(name);
    // leeward cannot verify a volume, so backups on a buffer do not replace those on S3.
    let used: Vec<&Storage> = spec
        .storages
        .values()
        .filter(|storage| spec.uses(&storage.name))
        .collect();
    let is_on_buffer = !used.is_empty() && used.iter().all(|storage| storage.is_volume());
    let unused: BTreeSet<String> = backups
        .iter()
        .filter(|backup| {
            !is_on_buffer || backup.is_on_volume() || request.storages.contains(&backup.storage)
        })
        .map(|backup| backup.storage.clone())
        .filter(|name| !spec.uses(name) && is_selected(name))
        .collect();

    // Another site can have Backups with the same names, so never rely on the current context.
    let access = KubeOptions {
        context: live.client.context().map(str::to_owned),
        ..request.access.clone()
    };
    let mut deletion = DeletionRequest {
        backups: &backups,
        spec,
        storages: &Vec::from_iter(unused),
        checked: &[],
        owns_folders: false,
        access_flags: &access.to_flags(),
        now,
    };

    let mut checked = Vec::new();
    if deletion.needs_checks() && request.reads_secrets && request.copy_to.is_none() {
        let cluster = ClusterStorages {
            client: &live.client,
            namespace: &live.namespace,
            spec,
            cr_version: versions.cr_version,
        };
        let keys = StorageKeys::from_secrets(true, Hint::switch(Flag::READ_SECRETS));
        checked = BackupChecker::new(keys, CheckOptions::quick(now))
            .with_versions(versions)
            .check_all(cluster, &backups);
    }
    deletion.checked = &checked;

    let mut notes = Vec::from_iter(deletion.describe_failed_check());
    let report = match deletion.decide() {
        DeletionDecision::Delete(deletions) => DeletionsReport::new(Ok(deletions)),
        DeletionDecision::Blocked(blocker) => DeletionsReport::new(Err(blocker)),
        DeletionDecision::Keep(kept) => {
            notes.push(kept.to_string());
            // A person who names the storage has chosen to see how to end it earlier.
            if request.storages.is_empty() {
                DeletionsReport {
                    deletions: Vec::new(),
                    deletion_blocked: Some(RESTORE_POINTS_KEPT),
                }
            } else {
                DeletionsReport::new(Ok(kept.early_deletions))
            }
        }
    };
    (report, notes)
}
