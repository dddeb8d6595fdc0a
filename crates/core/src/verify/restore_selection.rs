//! Selects the backups for `verify --restore-manifest`: one on the new storage and one on the
//! failed storage. A restore includes point-in-time recovery (PITR) only if the binlogs are known
//! to follow its backup without a gap.

use jiff::Timestamp;

use super::ExpectedChange;
use crate::model::observed::{BackupObject, BackupState};
use crate::render::restore::{RestoreManifest, restore_name};

const BINLOG_GAP: &str = "the operator knows of no binlogs that follow this backup without a gap";

enum Pitr<'a> {
    Included { storage: &'a str },
    Omitted { reason: String },
}

/// Returns up to two restores. On the new storage, `verified_backup` (the one that `verify` waited
/// for) takes precedence over the newest backup.
pub fn select_restores(
    change: &ExpectedChange<'_>,
    backups: &[BackupObject],
    verified_backup: Option<&str>,
    collector_created_at: Option<Timestamp>,
) -> Vec<RestoreManifest> {
    let incident = change.incident;
    let usable = backups.iter().filter(|backup| {
        backup.cluster == change.desired.name()
            && backup.state == BackupState::Succeeded
            && backup.meta.deletion_requested_at.is_none()
    });
    let newest_on = |storages: &[String]| {
        usable
            .clone()
            .filter(|backup| storages.contains(&backup.storage))
            .max_by_key(|backup| backup.completed_at)
    };

    let mut selected = Vec::new();
    let verified = usable
        .clone()
        .find(|backup| Some(backup.meta.name.as_str()) == verified_backup);
    if let Some(backup) = verified.or_else(|| newest_on(&incident.destination.storages)) {
        let pitr = pitr_on_new_storage(change, backup, collector_created_at);
        selected.push(build_restore(
            "new",
            "the backup on the new storage",
            &incident.id,
            backup,
            pitr,
        ));
    }

    // In a key rotation, the old and the new storages are the same, and none has failed.
    let mut failed_storages = incident.affected.storages.clone();
    failed_storages.retain(|name| !incident.destination.storages.contains(name));
    if let Some(backup) = newest_on(&failed_storages) {
        let pitr = pitr_on_failed_storage(change, backup);
        selected.push(build_restore(
            "old",
            "the newest backup on the failed storage",
            &incident.id,
            backup,
            pitr,
        ));
    }

    selected
}

fn pitr_on_new_storage<'a>(
    change: &'a ExpectedChange<'_>,
    backup: &BackupObject,
    collector_created_at: Option<Timestamp>,
) -> Pitr<'a> {
    let omitted = |reason: &str| Pitr::Omitted {
        reason: reason.to_owned(),
    };
    let active_storage = change.backup_spec().active_pitr_storage();
    let Some(storage) = active_storage.filter(|name| !name.is_empty()) else {
        return omitted("it is off");
    };

    let was_collecting_before_backup = collector_created_at
        .zip(backup.meta.created_at)
        .is_some_and(|(collector_created, backup_created)| collector_created <= backup_created);
    if !was_collecting_before_backup {
        return omitted(
            "binlogs are collected only since after this backup, so changes in between may be missing",
        );
    }
    if !reports_continuous_binlogs(backup) {
        return omitted(BINLOG_GAP);
    }

    Pitr::Included { storage }
}

/// PITR is always omitted here. The operator reports the time of the last binlog without checking
/// that the binlogs reach back to the backup (docs/operator.md, sections 9 and 12.4).
fn pitr_on_failed_storage(change: &ExpectedChange<'_>, backup: &BackupObject) -> Pitr<'static> {
    let storage = change.incident.pitr.original_storage.as_str();

    let reason = if !change.incident.pitr.was_enabled
        || !change.backup_spec().storages.contains_key(storage)
    {
        "it was off, or its storage is gone".to_owned()
    } else if reports_continuous_binlogs(backup) {
        format!(
            "whether the binlogs on {storage} reach back to this backup is not known; if they do, add `pitr`"
        )
    } else {
        BINLOG_GAP.to_owned()
    };

    Pitr::Omitted { reason }
}

/// Returns whether the operator has seen binlogs after the backup, and has not flagged a gap.
fn reports_continuous_binlogs(backup: &BackupObject) -> bool {
    backup.latest_restorable_time.is_some() && backup.pitr_ready != Some(false)
}

fn build_restore(
    name_part: &str,
    description: &str,
    incident_id: &str,
    backup: &BackupObject,
    pitr: Pitr<'_>,
) -> RestoreManifest {
    let completed = backup
        .completed_at
        .map(|time| format!(" of {time}"))
        .unwrap_or_default();
    let (binlog_storage, no_binlogs_reason) = match pitr {
        Pitr::Included { storage } => (storage.to_owned(), String::new()),
        Pitr::Omitted { reason } => (String::new(), reason),
    };

    RestoreManifest {
        description: format!("{description}, {}{completed}", backup.storage),
        name: restore_name(
            name_part,
            incident_id,
            &format!("{}/{}", backup.meta.namespace, backup.meta.name),
        ),
        backup: backup.meta.name.clone(),
        binlog_storage,
        no_binlogs_reason,
    }
}
