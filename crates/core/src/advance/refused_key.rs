//! Decides what follows when pods report that a storage refuses their key.

use crate::diagnose::{Contradiction, Mismatch, ProbeSummary, Remedy};
use crate::model::backup::BackupSpec;
use crate::model::cause::Confidence;
use crate::model::observed::{BackupObject, BackupState};

/// The result of probing the storage with the key that is now in the Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyState {
    /// The storage refuses that key too.
    Refused,
    /// The storage accepts it, so the pods have used another one.
    Replaced,
}

impl KeyState {
    /// Returns `None` if the failure is not about a key, or if the probe cannot tell.
    pub(crate) fn find(
        remedy: Remedy,
        probe: &ProbeSummary,
        contradiction: Option<&Contradiction>,
    ) -> Option<Self> {
        let is_over = contradiction.is_some_and(|found| {
            found.kind == Mismatch::OnlyTheLogs && found.log_cause.remedy() == Remedy::Rotate
        });
        if is_over {
            return Some(Self::Replaced);
        }

        let is_confirmed =
            probe.cause.remedy() == Remedy::Rotate && probe.confidence > Confidence::Possible;
        (remedy == Remedy::Rotate && is_confirmed).then_some(Self::Refused)
    }
}

/// Returns whether the binlog collector may still hold the key that `storage` had before.
pub(crate) fn needs_collector_restart(
    spec: &BackupSpec,
    storage: &str,
    backups: &[BackupObject],
) -> bool {
    let key_source = |name: &str| {
        let storage = spec.storages.get(name)?;
        Some((storage.endpoint(), storage.credentials_secret()))
    };
    let newest = |state: BackupState, is_test: bool| {
        backups
            .iter()
            .filter(|backup| backup.state == state && backup.tested_change.is_some() == is_test)
            .filter_map(|backup| backup.meta.created_at)
            .max()
    };
    // Assume that the key was already rotated if a test backup has succeeded since the last failed
    // regular backup. Compare across all storages, because a rotation tests only one, and the
    // newest Backup on another one can still be a failed one.
    let last_failure = newest(BackupState::Failed, false);
    let is_rotated = last_failure.is_some() && newest(BackupState::Succeeded, true) > last_failure;

    !is_rotated
        && spec
            .active_pitr_storage()
            .is_some_and(|binlogs| key_source(binlogs) == key_source(storage))
}
