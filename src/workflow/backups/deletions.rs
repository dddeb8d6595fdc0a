//! Suggests deleting the backups on the storages that a cluster no longer writes to.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::BackupsRequest;
use crate::backups::{DeletionRequest, RetainedBackup};
use crate::integrity::CheckedBackup;
use crate::kubernetes::KubeOptions;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::BackupObject;
use crate::report::DeletionsReport;
use crate::state::sites::ConnectedCluster;
use crate::suggestion::{Flag, Hint};
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, ClusterStorages, StorageKeys,
};

/// `retained` has to include the backups on all storages, not only on the selected ones.
///
/// Also returns a note for each backup that could replace those on volumes, but did not pass its
/// check.
pub(super) fn suggest_deletions(
    request: &BackupsRequest,
    live: &ConnectedCluster,
    retained: &[RetainedBackup],
    spec: &BackupSpec,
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
    };

    let checked = match deletion.volume_replacements() {
        Some(newer) if request.reads_secrets && request.copy_to.is_none() => {
            check_until_complete(live, spec, &newer, now)
        }
        _ => Vec::new(),
    };
    deletion.checked = &checked;
    let notes = checked.iter().filter_map(describe_problem).collect();
    (DeletionsReport::new(deletion.plan()), notes)
}

fn check_until_complete(
    live: &ConnectedCluster,
    spec: &BackupSpec,
    backups: &[&BackupObject],
    now: Timestamp,
) -> Vec<CheckedBackup> {
    let cluster = ClusterStorages {
        client: &live.client,
        namespace: &live.namespace,
        spec,
    };
    let keys = StorageKeys::from_secrets(true, Hint::switch(Flag::READ_SECRETS));
    let mut checker = BackupChecker::new(keys, CheckOptions::quick(now));

    let mut results = Vec::new();
    for backup in backups {
        let restorability = checker.check_data(cluster, backup);
        let is_complete = restorability.is_complete();
        results.push(CheckedBackup {
            name: backup.meta.name.clone(),
            restorability,
        });
        if is_complete {
            break;
        }
    }
    results
}

fn describe_problem(backup: &CheckedBackup) -> Option<String> {
    let result = &backup.restorability;
    let problem = result
        .damage()
        .or_else(|| Some(result.unchecked()?.message.clone()))?;
    Some(format!(
        "Backup `{}` does not replace those on volumes: {problem}",
        backup.name
    ))
}
