//! Suggests deleting the backups on the storages that a cluster no longer writes to.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::BackupsRequest;
use crate::backups::{DeletionDecision, DeletionRequest};
use crate::kubernetes::KubeClient;
use crate::model::backup::Storage;
use crate::report::DeletionsReport;
use crate::state::sites::LiveCluster;
use crate::workflow::shared::integrity::BackupChecker;

const RESTORE_POINTS_KEPT: &str = "only these Backups restore certain times, which your retention \
    would still keep. To give those up, name the storage with `--storage`";

/// Also returns a note on the restore points that retention would keep, or on a failed check.
pub(super) fn suggest_deletions(
    request: &BackupsRequest,
    live: &LiveCluster,
    client: &KubeClient,
    mut checker: BackupChecker,
    now: Timestamp,
) -> (DeletionsReport, Vec<String>) {
    let LiveCluster {
        access,
        spec,
        backups,
        ..
    } = live;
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

    let mut deletion = DeletionRequest {
        backups,
        spec,
        storages: &Vec::from_iter(unused),
        checked: &[],
        owns_folders: false,
        access_flags: &access.to_flags(),
        now,
    };

    let mut checked = Vec::new();
    if deletion.needs_checks() && request.reads_secrets && request.copy_to.is_none() {
        checked = checker.check_all(live.storages(client), backups);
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
