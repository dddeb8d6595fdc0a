//! Decides which backup proves that a failback is safe, and whether point-in-time recovery (PITR)
//! has to wait for another one.
//!
//! `merged` is the incident's record on the deployed branch.

use super::hints::test_backup_command;
use super::repair::{ClusterReadiness, collector_settings_differ};
use super::request::PlanSubject;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::incident::{Action, Incident, Stage};
use crate::suggestion::{Flag, SuggestedCommand};

/// Returns the storages on which a backup is the proof for a failback of `merged`. `spec` is the
/// cluster's current backup spec.
///
/// These are the storages of the returning schedules. If they are volumes, binlogs return in a
/// second failback, and its proof is a backup on their own storage.
pub fn failback_proof_storages(merged: &Incident, spec: &BackupSpec) -> Vec<String> {
    let storages = merged.original_storages();
    let is_volume = |name: &String| spec.storages.get(name).is_some_and(Storage::is_volume);
    let are_binlogs_waiting =
        merged.binlogs_remain_on.is_some() || (merged.pitr.was_enabled && !spec.pitr.enabled);

    if merged.stage == Stage::Failback && are_binlogs_waiting && storages.iter().all(is_volume) {
        vec![merged.pitr.original_storage.clone()]
    } else {
        storages
    }
}

/// Returns the command that takes the backup that a failback of `merged` needs.
pub(super) fn proof_command(subject: &PlanSubject, merged: &Incident) -> SuggestedCommand {
    let storages = failback_proof_storages(merged, &subject.current.backup);
    // Once a failback is merged, the original storage is the default of `--storage`.
    let is_default = merged.stage == Stage::Failback && storages == merged.original_storages();
    let storage = storages.into_iter().next().filter(|_| !is_default);

    // `verify` checks the settings in effect, and those come from the latest incident.
    let latest_incident = subject
        .other_incidents
        .iter()
        .chain([merged])
        .max_by_key(|other| &other.opened_at)
        .unwrap_or(merged);

    test_backup_command(&latest_incident.id, &merged.cluster)
        .optional_flag(Flag::TEST_STORAGE, storage)
}

/// Returns whether PITR has to stay off until another backup succeeds on the original storage.
pub(super) fn must_pause_pitr(merged: &Incident, subject: &PlanSubject) -> bool {
    let is_second_failback = merged.stage == Stage::Failback;
    if is_second_failback || !subject.without_overlay.backup.pitr.enabled {
        return false;
    }

    // A buffer incident sends backups to a volume. When paused PITR resumes, the operator marks the
    // binlog gap on the newest backup, and fails every reconciliation if that backup is on a volume
    // (docs/internals/operator.md 12.12). So keep PITR paused after a buffer.
    let is_paused = !subject.current.backup.pitr.enabled;
    let had_volumes = subject
        .other_incidents
        .iter()
        .chain([merged])
        .any(|incident| incident.action == Action::Buffer);

    // A binlog collector with bad keys stops every backup (docs/internals/operator.md 9).
    let has_untested_keys = restores_old_secret(merged) && merged.redirects_binlogs();
    let has_untested_settings = restores_old_settings(merged)
        && (is_paused
            || collector_settings_differ(&subject.current.backup, &subject.without_overlay.backup));
    has_untested_keys
        || has_untested_settings
        || (is_paused && had_volumes)
        || is_stranded(merged, subject)
}

/// Returns whether a failing collector keeps the cluster from taking the backup that a failback needs.
/// The operator does not update that collector either, so it has to be removed
/// (docs/internals/operator.md 9).
pub(super) fn is_stranded(merged: &Incident, subject: &PlanSubject) -> bool {
    merged.action.is_outage()
        && merged.writes_to_target()
        && subject.current.backup.pitr.enabled
        && matches!(subject.repair.readiness, ClusterReadiness::Failing(_))
}

/// Returns whether this failback undoes a repair. The old settings cannot be tested before the merge.
pub(super) fn restores_old_settings(merged: &Incident) -> bool {
    !merged.settings_in_use().is_empty()
}

/// Returns whether this failback switches the storages back to their old Secret, which cannot be
/// tested before the merge.
pub(super) fn restores_old_secret(merged: &Incident) -> bool {
    merged.new_secret_in_use().is_some()
}
