//! Plans a cleanup with the real decision about deletions. The model's binlogs restore nothing, so each
//! backup has a restore point of its own.

use leeward_core::advance::{Progress, Reason};
use leeward_core::backups::{DeletionDecision, DeletionRequest};
use leeward_core::integrity::{CheckedBackup, Restorability};
use leeward_core::model::observed::BackupObject;
use leeward_core::suggestion::Arguments;
use serde_json::json;

use super::cluster::{Cluster, Overlay};
use super::world::{Place, World};

/// The hint of a cleanup that leeward cannot judge. The person then decides alone.
pub(crate) const CHECK_HINT: &str = "leeward backups --read-secrets";

/// Simulates the check of a backup in its bucket.
pub(crate) fn check_backup(
    world: &World,
    cluster: &Cluster,
    backup: &BackupObject,
) -> Restorability {
    let place = Place::from_name(&backup.storage);
    let data = if !world.can_read(place) {
        json!({"state": "not-checked", "reason": "unreachable", "fact": "no response"})
    } else if cluster.is_stored(backup) {
        json!({"state": "complete", "chunks": 1, "bytes": 1, "checksums_verified": 1, "deep": false})
    } else {
        json!({"state": "damaged", "damage": [{"kind": "no-data", "count": 1, "example": "it is empty"}]})
    };

    Restorability {
        finished_at: backup.completed_at,
        finished_by: None,
        data: serde_json::from_value(data).unwrap(),
        binlogs: Vec::new(),
        pitr_refused: false,
    }
}

impl Cluster {
    /// Returns the storages that nothing writes to, and that no open outage has left.
    pub(crate) fn list_vacated(&self) -> Vec<String> {
        let is_vacated = |place: &Place| {
            *place != Place::Old && *place != self.git().backups && !self.has_left(*place)
        };
        let places = Place::ALL.into_iter().filter(is_vacated);
        places.map(|place| place.name().to_owned()).collect()
    }
}

impl World {
    /// Returns the overlay to remove. A refusal may print the deletion of the Backups in `deletions`.
    pub(crate) fn plan_cleanup(
        &self,
        index: usize,
        id: &str,
        deletions: &mut Vec<String>,
    ) -> Result<Overlay, Progress> {
        let cluster = &self.clusters[index];
        let storages = cluster.list_vacated();
        if !cluster
            .backups
            .iter()
            .any(|backup| storages.contains(&backup.storage))
        {
            return Ok(cluster.overlay(id).unwrap().clone());
        }

        let successful = cluster
            .backups
            .iter()
            .filter(|backup| backup.is_restorable());
        let checked: Vec<CheckedBackup> = successful
            .map(|backup| CheckedBackup {
                name: backup.meta.name.clone(),
                restorability: check_backup(self, cluster, backup),
            })
            .collect();
        let request = DeletionRequest {
            backups: &cluster.backups,
            spec: cluster.git().spec(),
            storages: &storages,
            checked: &checked,
            owns_folders: true,
            access_flags: &Arguments::new(),
            now: self.now,
        };

        Err(match request.decide() {
            DeletionDecision::Delete(commands) => {
                deletions.extend(commands.into_iter().flat_map(|command| command.names));
                Progress::new(Reason::Refused, "Backups hold the storages").hint("kubectl delete")
            }
            DeletionDecision::Keep(kept) if kept.until.is_some() => {
                Progress::new(Reason::Backup, kept.to_string()).waiting_for("the retention")
            }
            decision => Progress::new(Reason::Refused, format!("{decision:?}")).hint(CHECK_HINT),
        })
    }
}
