//! Judges the newest backup and its binlogs by the result of their verification.

use jiff::Timestamp;

use super::{CheckKind, CheckResult};
use crate::integrity::{Completeness, Continuity, Restorability};
use crate::model::backup::BackupSpec;
use crate::model::evidence::Trust;
use crate::model::finding::ids;
use crate::model::incident::Incident;
use crate::model::observed::{BackupObject, ClusterState, RestoreObject};
use crate::model::path::RepoPath;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

/// The live state of one cluster.
pub struct RestoreFacts<'a> {
    pub spec: &'a BackupSpec,
    /// The name and the verification of the newest successful Backup.
    pub newest: Option<(&'a str, &'a Restorability)>,
    /// Whether the cluster is in state `error`, which is how a failing collector shows.
    pub is_in_error: bool,
    /// The command that creates a full backup.
    pub take_backup: Hint,
    pub now: Timestamp,
}

impl RestoreFacts<'_> {
    pub fn check_backup(&self) -> CheckResult {
        let check = CheckKind::Backup;
        let Some((name, backup)) = self.newest else {
            return check
                .not_ready("backup-missing", "the cluster has no successful Backup")
                .hint(&self.take_backup);
        };

        match &backup.data {
            Completeness::Complete(contents) if backup.has_unverified_checksums() => {
                check.ready(format!("`{name}` is complete: {contents}"))
            }
            Completeness::Complete(_) => check.ready(format!("`{name}` is complete")),
            Completeness::Damaged { .. } => {
                let damage = backup.damage().unwrap_or_default();
                let message = format!("the newest backup, `{name}`, is damaged: {damage}");
                check
                    .not_ready(ids::BACKUP_DAMAGED, message)
                    .hint(&self.take_backup)
            }
            Completeness::Uploading => {
                check.trusted(Trust::Uploading, format!("`{name}` is still uploading"))
            }
            Completeness::NotChecked(obstacle) => check.prevented_by(obstacle),
        }
    }

    pub fn check_binlogs(&self) -> CheckResult {
        let check = CheckKind::Binlogs;
        if !self.spec.pitr.enabled {
            return check.ready("point-in-time recovery is off, so a restore ends with its backup");
        }
        let Some((_, backup)) = self.newest.filter(|(_, backup)| backup.damage().is_none()) else {
            return check.not_checked("there is no backup to compare with");
        };

        if let Some(binlogs) = backup.active_binlogs()
            && matches!(binlogs.continuity, Continuity::Unusable { .. })
        {
            let upgrade = binlogs.continuity.required_upgrade();
            return check
                .not_ready(ids::BINLOGS_UNUSABLE, binlogs.describe())
                .hint(upgrade.map_or_else(|| self.take_backup.clone(), Hint::from));
        }
        if let Some(message) = backup.binlog_break() {
            return check
                .not_ready(ids::BINLOG_GAP, message)
                .hint(&self.take_backup);
        }
        if let Some(obstacle) = backup.unchecked() {
            return check.prevented_by(obstacle);
        }
        let Some(binlogs) = backup.active_binlogs() else {
            return check.cannot_tell("point-in-time recovery names no storage of the cluster");
        };
        if let Some(problem) = check_uploads(self.spec, backup, self.now) {
            return problem;
        }
        if binlogs.continuity == Continuity::Pending {
            return check.trusted(Trust::Uploading, binlogs.describe());
        }
        if self.is_in_error {
            return check
                .cannot_tell("the cluster is in state `error`, so uploads of binlogs may fail");
        }
        if binlogs.is_collector_silent {
            let message = format!("{}, but none has arrived lately", binlogs.describe());
            return check.trusted(Trust::IdleDatabase, message);
        }
        check.ready(binlogs.describe())
    }
}

/// Returns a problem if a Restore has failed halfway and no person has dealt with that, or if no backup
/// has followed a successful one.
pub fn check_past_restores(
    restores: &[RestoreObject],
    cluster: &ClusterState,
    backups: &[BackupObject],
) -> Option<CheckResult> {
    let check = CheckKind::Backup;
    if let Some(restore) = RestoreObject::find_interrupted(restores, cluster, backups) {
        let result = check.not_ready(ids::RESTORE_INCOMPLETE, restore.describe_interruption());
        return Some(result.hint(RestoreObject::INTERRUPTION_HINT));
    }

    let successes = backups.iter().filter(|backup| backup.is_restorable());
    let backed_up_at = successes.filter_map(BackupObject::ended_at).max();
    let finished = restores
        .iter()
        .filter(|restore| restore.cluster == cluster.meta.name && restore.is_finished());
    let restore = RestoreObject::find_without_backup(finished, cluster, backed_up_at)?;
    let message = format!(
        "no backup has succeeded since Restore `{}`, so nothing protects the newer writes",
        restore.meta.name
    );
    let result = check.not_ready("backup-missing", message);
    Some(result.hint("take a full backup, as the next run of `advance` does"))
}

/// Returns the result for the other clusters from a folder that can be deployed several times.
///
/// leeward reads only one of them, which is enough only if the user has limited the run to one site.
pub fn check_other_instances(root: &RepoPath, is_limited_to_site: bool) -> CheckResult {
    let check = CheckKind::Backup;
    let message = format!(
        "`{root}` can be deployed several times, and leeward reads only one of these clusters"
    );
    if is_limited_to_site {
        return check.trusted(Trust::OtherInstances, message);
    }
    check.not_checked(message).hint(format!(
        "check each site with `--context`, or give each one a folder of its own with a kustomization that includes `{root}`"
    ))
}

/// Returns a problem if the collector has stopped, or has not reached the newest `backup` in time.
pub fn check_uploads(
    spec: &BackupSpec,
    backup: &Restorability,
    now: Timestamp,
) -> Option<CheckResult> {
    let check = CheckKind::Binlogs;
    let binlogs = backup.active_binlogs()?;
    if let Some(message) = binlogs.describe_stopped_collector() {
        return Some(check.not_ready(ids::COLLECTOR_STOPPED, message));
    }

    let deadline = spec.pitr.upload_deadline(backup.finished_at?);
    (binlogs.continuity == Continuity::Pending && deadline < now).then(|| {
        let message = format!("{}, and their upload is overdue", binlogs.describe());
        check.not_ready("binlogs-overdue", message)
    })
}

/// Returns a problem if point-in-time recovery is off although the user's manifests turn it on.
pub fn check_paused_binlogs(
    in_git: &BackupSpec,
    live: Option<&BackupSpec>,
    merged_incidents: &[Incident],
) -> Option<CheckResult> {
    let check = CheckKind::Binlogs;
    if live.unwrap_or(in_git).pitr.enabled {
        return None;
    }
    if in_git.pitr.enabled {
        let message = "point-in-time recovery is on in Git, but off in the live cluster";
        let result = check.not_ready("binlogs-paused", message);
        return Some(result.hint("check that the controller applies the cluster's folder"));
    }

    let incident = merged_incidents
        .iter()
        .find(|incident| incident.pitr.was_enabled)?;
    let message = format!(
        "incident `{}` has paused point-in-time recovery",
        incident.id
    );
    let status = SuggestedCommand::leeward(Subcommand::Status).flag(Flag::INCIDENT, &incident.id);
    Some(check.not_ready("binlogs-paused", message).hint(status))
}
