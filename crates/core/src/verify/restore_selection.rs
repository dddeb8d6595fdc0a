//! Selects the backups for `verify --restore-manifest`: the best one, and the best one on another
//! server in case the first cannot be read.

use crate::integrity::{Restorability, best_backup};
use crate::model::incident::Incident;
use crate::model::observed::BackupObject;
use crate::render::restore::{RestoreManifest, restore_name};

/// A Backup that has succeeded, with the result of its check.
#[derive(Debug, Clone)]
pub struct RestoreCandidate<'a> {
    pub backup: &'a BackupObject,
    /// The server that has its data.
    pub endpoint: String,
    pub restorability: Restorability,
}

/// Returns up to two restores, the best one first. A damaged backup is never selected.
pub fn select_restores(
    incident: &Incident,
    candidates: &[RestoreCandidate<'_>],
) -> Vec<RestoreManifest> {
    let Some(best) = best_backup(candidates, |candidate| &candidate.restorability) else {
        return Vec::new();
    };
    let elsewhere = candidates
        .iter()
        .filter(|candidate| candidate.endpoint != best.endpoint);
    let fallback = best_backup(elsewhere, |candidate| &candidate.restorability);

    let mut restores = vec![build_restore(incident, "The best backup", best)];
    restores.extend(
        fallback.map(|other| build_restore(incident, "The best backup on another server", other)),
    );
    restores
}

fn build_restore(
    incident: &Incident,
    role: &str,
    candidate: &RestoreCandidate<'_>,
) -> RestoreManifest {
    let RestoreCandidate {
        backup,
        restorability,
        ..
    } = candidate;
    let completed = backup
        .completed_at
        .map_or_default(|time| format!(", finished at {time}"));
    let is_on_new_storage = incident.destination.storages.contains(&backup.storage);

    RestoreManifest {
        description: format!("{role}: on {}{completed}", backup.storage),
        data_note: restorability.data.to_string(),
        name: restore_name(
            if is_on_new_storage { "new" } else { "old" },
            &incident.id,
            &format!("{}/{}", backup.meta.namespace, backup.meta.name),
        ),
        backup: backup.meta.name.clone(),
        binlog_storage: (restorability.pitr_source().ok())
            .map_or_default(|binlogs| binlogs.storage.clone()),
        binlog_note: restorability.describe_pitr(),
    }
}
