//! Plans a cleanup with the real decision about deletions. The model's binlogs restore nothing, so each
//! backup has a restore point of its own.

use leeward_core::advance::{Progress, Reason};
use leeward_core::backups::{DeletionReview, Expiry, IncidentFacts};
use leeward_core::integrity::{CheckedBackup, Restorability};
use leeward_core::model::observed::BackupObject;
use leeward_core::model::schedule_name::is_name_during_incident;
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

    /// Returns the schedules that incidents have renamed, as their records would show them.
    fn incident_facts(&self) -> IncidentFacts {
        let mut facts = IncidentFacts::default();
        for name in self.backups.iter().flat_map(|backup| &backup.schedule) {
            for original in &self.git().spec().schedules {
                if is_name_during_incident(name, &original.name) {
                    facts
                        .original_schedules
                        .insert(name.clone(), original.name.clone());
                }
            }
        }
        facts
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
        let plan = DeletionReview {
            namespace: "",
            cluster: "",
            backups: &cluster.backups,
            spec: cluster.git().spec(),
            is_stopped: false,
            restores: Some(&[]),
            foreign_restores: &[],
            incidents: &cluster.incident_facts(),
            checked: &checked,
            storages: &storages,
            given_up: &[],
            now: self.now,
        }
        .decide();

        if plan.held().next().is_none() {
            deletions.extend(plan.released().map(|(backup, _)| backup.meta.name.clone()));
            let refusal = Progress::new(Reason::Refused, "Backups hold the storages");
            return Err(refusal.hint("kubectl delete"));
        }

        let last_expiry = plan.held().filter_map(|(_, hold)| hold.expiry()).max();
        Err(match last_expiry {
            Some(Expiry::Due | Expiry::At(_)) if !plan.needs_checks() => {
                Progress::new(Reason::Backup, "restore points are kept")
                    .waiting_for("the retention")
            }
            _ => Progress::new(Reason::Refused, "Backups have to stay").hint(CHECK_HINT),
        })
    }
}
