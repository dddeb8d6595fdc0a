//! Checks what `Succeeded` does not prove: that a backup is at the location in Git, that it is
//! complete, and that the binlogs continue it.

use jiff::Timestamp;
use leeward_adapters::kubernetes::ReadDetail;
use leeward_core::integrity::Restorability;
use leeward_core::model::observed::BackupObject;
use leeward_core::suggestion::{Flag, Hint};
use leeward_core::verify::{self, Check, CheckName};

use super::PollOptions;
use super::git_snapshot::GitSnapshot;
use super::poll::PollResult;
use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::{BackupChecker, StorageKeys};

/// Returns the keys that a poll may take from the Secrets of a cluster.
pub(super) fn keys_from_secrets(options: &PollOptions) -> StorageKeys {
    let reads_secrets = options.secrets == Some(ReadDetail::Whole);
    StorageKeys::new(reads_secrets, options.access.time_limit)
        .with_hint(Hint::flag(Flag::SECRETS, "values"))
}

/// Assigns the keys from the file or the environment to the storages that are being verified.
pub(super) fn keys_for_change(keys: &StorageKeys, git: &GitSnapshot<'_>) -> StorageKeys {
    let change = git.expected_change();
    let storages = &change.backup_spec().storages;
    keys.clone()
        .for_storages(change.storages.iter().filter_map(|name| storages.get(name)))
}

pub(super) struct StoredBackupCheck<'a> {
    pub(super) options: &'a PollOptions,
    pub(super) git: &'a GitSnapshot<'a>,
    pub(super) cluster: ClusterStorages<'a>,
}

impl StoredBackupCheck<'_> {
    /// Adds the checks `place`, `objects` and `binlogs` for a backup that has succeeded.
    pub(super) fn run(
        &self,
        backup: &BackupObject,
        checker: &mut BackupChecker,
        applied_at: Timestamp,
        now: Timestamp,
        result: &mut PollResult,
    ) {
        let change = self.git.expected_change();
        let Some(storage) = change.backup_spec().storages.get(&backup.storage) else {
            let message = format!(
                "Git has no storage `{}`, so the location of the backup is not known",
                backup.storage
            );
            result
                .verdict
                .add(Check::failed(CheckName::Location, message));
            return;
        };

        result.verdict.add(verify::check_location(backup, storage));
        // The files on a volume cannot be read from outside the cluster.
        if !result.verdict.can_continue() || storage.kind() == "filesystem" {
            return;
        }

        let restorability = self.restorability(backup, checker);
        let deadline = change.binlog_upload_deadline(applied_at, backup);
        let checks = &mut result.verdict.checks;
        checks.push(verify::check_objects(&restorability.data));
        checks.extend(verify::check_binlogs(&restorability, deadline, now));
        result.restorability = Some(restorability);
    }

    pub(super) fn restorability(
        &self,
        backup: &BackupObject,
        checker: &mut BackupChecker,
    ) -> Restorability {
        // Before a failback, no binlogs go to the original storage, so only the data is checked.
        let original_storages = &self.git.proposal.original_storages;
        let is_on_original = (self.options.storage.as_ref())
            .is_some_and(|storage| original_storages.contains_key(storage));
        if is_on_original {
            checker.check_data(self.cluster, backup)
        } else {
            checker.check(self.cluster, backup)
        }
    }
}
