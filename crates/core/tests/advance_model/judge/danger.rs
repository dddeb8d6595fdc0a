//! The ways in which a cluster can lose its protection.

use super::truth::{BUFFER, Backup, BackupState, Cluster, Phase, ServerName, Truth};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Danger {
    BrokenStorage(ServerName),
    CrashingCollector,
    Initializing,
    Restoring,
    DiffersFromGit,
    BinlogsOff,
    NewestBackupLost,
    /// No backup has succeeded since a schedule was last due.
    BackupDue,
    /// No usable backup continues the present history.
    NoBackup,
}

/// Returns the dangers that leeward can know of.
pub(super) fn list_dangers(truth: &Truth, cluster: &Cluster) -> Vec<Danger> {
    let mut dangers = Vec::new();
    for server in cluster.live.servers() {
        // Limit: a storage that is full or cannot be probed shows only when an upload fails.
        let has_failed_upload = cluster
            .failures_on(server)
            .any(|backup| backup.state == BackupState::StorageFailed);
        if truth.is_visibly_broken(server) || (has_failed_upload && !truth.is_up(server)) {
            dangers.push(Danger::BrokenStorage(server));
        }
    }
    dangers.dedup();

    match cluster.phase {
        Phase::Initializing => dangers.push(Danger::Initializing),
        Phase::Restoring => dangers.push(Danger::Restoring),
        Phase::Error => dangers.push(Danger::CrashingCollector),
        Phase::Ready => dangers.extend(find_missing_backup(truth, cluster)),
    }
    if !cluster.is_applied {
        dangers.push(Danger::DiffersFromGit);
    }
    // Limit: a buffer cannot take binlogs.
    if cluster.declared.binlogs.is_some()
        && cluster.live.binlogs.is_none()
        && cluster.live.backups != BUFFER
    {
        dangers.push(Danger::BinlogsOff);
    }
    dangers
}

pub(super) fn find_missing_backup(truth: &Truth, cluster: &Cluster) -> Option<Danger> {
    let is_available = |backup: &Backup| {
        let is_visibly_lost = backup.state == BackupState::Lost && truth.can_read(backup.server);
        !is_visibly_lost && !truth.is_visibly_broken(backup.server)
    };
    // A fault of the server in use is a danger of its own.
    let is_usable = |backup: &&Backup| {
        backup.has_succeeded()
            && backup.ended_at > cluster.restored_at
            && (backup.server == cluster.live.backups || is_available(backup))
    };
    let Some(newest) = cluster.backups.iter().rfind(is_usable) else {
        return Some(Danger::NoBackup);
    };

    // Limit: only the newest backup is looked for, and only with `readSecrets`.
    if newest.state == BackupState::Lost && truth.can_read(newest.server) {
        return Some(Danger::NewestBackupLost);
    }
    // Limit: any successful backup satisfies all schedules.
    (newest.ended_at < cluster.due_at).then_some(Danger::BackupDue)
}
