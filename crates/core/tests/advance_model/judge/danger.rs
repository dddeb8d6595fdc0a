//! The ways in which a cluster can lose its protection.

use super::truth::{
    BUFFER, Backup, BackupState, Cluster, Creator, Phase, Schedule, ServerName, Truth,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Danger {
    BrokenStorage(ServerName),
    CrashingCollector,
    Initializing,
    Restoring,
    /// No backup by a person has followed a restore that failed halfway.
    FailedRestore,
    /// A Backup has no status, although the cluster is ready.
    IgnoredBackup,
    DiffersFromGit,
    BinlogsOff,
    NewestBackupLost,
    NewestBackupUnreadable,
    /// No backup has succeeded since a schedule that writes to this server was last due.
    BackupDue(ServerName),
    /// No usable backup continues the present history, or the server of a schedule has none at all.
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
        Phase::Ready => dangers.extend(list_missing_backups(truth, cluster)),
    }
    let backups = cluster.backups.iter();
    let is_settled = backups
        .filter(|backup| backup.creator == Creator::Person)
        .any(|backup| backup.has_succeeded() && Some(backup.created_at) >= cluster.restored_at);
    if cluster.has_restore_failed && !is_settled && cluster.phase != Phase::Restoring {
        dangers.push(Danger::FailedRestore);
    }
    if find_ignored_backup(cluster).is_some_and(|backup| backup.created_at < truth.now) {
        dangers.push(Danger::IgnoredBackup);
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

/// Returns the oldest Backup without a status, unless a later one has got one.
pub(super) fn find_ignored_backup(cluster: &Cluster) -> Option<&Backup> {
    let newest_first = cluster.backups.iter().rev();
    let waiting = newest_first.take_while(|backup| backup.state == BackupState::Waiting);
    waiting.last().filter(|_| cluster.phase == Phase::Ready)
}

pub(super) fn list_missing_backups(truth: &Truth, cluster: &Cluster) -> Vec<Danger> {
    let is_available = |backup: &Backup| {
        let is_visibly_lost = backup.state != BackupState::Stored && truth.can_read(backup.server);
        !is_visibly_lost && !truth.is_visibly_broken(backup.server)
    };
    // A fault of a server in use is a danger of its own.
    let is_usable = |backup: &&Backup| {
        backup.has_succeeded() && (cluster.has_schedule_on(backup.server) || is_available(backup))
    };
    let usable = cluster.backups.iter().filter(is_usable);
    let since_restore: Vec<&Backup> = usable
        .filter(|backup| backup.ended_at > cluster.restored_at)
        .collect();
    let is_at_present_address = |backup: &&Backup| {
        cluster.has_schedule_on(backup.server) || Some(backup.server) != cluster.former_server
    };
    let has_backup = since_restore.iter().any(is_at_present_address);
    let Some(newest) = since_restore.last().filter(|_| has_backup) else {
        return vec![Danger::NoBackup];
    };

    // Limit: only the newest backup is looked for, and only with `readSecrets`.
    match newest.state {
        BackupState::Lost if truth.can_read(newest.server) => {
            return vec![Danger::NewestBackupLost];
        }
        BackupState::Unreadable if truth.can_read(newest.server) => {
            return vec![Danger::NewestBackupUnreadable];
        }
        _ => {}
    }

    let check_schedule = |schedule: &Schedule| {
        if !cluster
            .backups_on(schedule.server)
            .any(Backup::has_succeeded)
        {
            return Some(Danger::NoBackup);
        }
        let newest = cluster
            .backups_for(schedule)
            .filter(|backup| {
                backup.server == schedule.server || Some(backup.server) != cluster.former_server
            })
            .filter(is_usable)
            .map(|backup| backup.ended_at)
            .max()?;
        (newest < schedule.due_at).then_some(Danger::BackupDue(schedule.server))
    };
    cluster
        .schedules
        .iter()
        .filter_map(check_schedule)
        .collect()
}
