//! Decides when the revert of a whole incident stops being a reason to warn.
//!
//! A revert sends backups to a storage that has failed. Git shows that for as long as the cluster
//! uses the storage, so the warning has to end once the storage is known to work.

use jiff::Timestamp;

use crate::model::incident::Incident;
use crate::model::observed::{BackupObject, BackupState};

/// An incident that was removed from the base.
#[derive(Clone, Copy)]
pub struct RemovedIncident<'a> {
    pub incident: &'a Incident,
    pub removed_at: Timestamp,
}

impl RemovedIncident<'_> {
    /// Returns whether `finished`, which has run to its end, has dealt with the same storage since.
    pub fn is_settled_by_incident(&self, finished: &Self) -> bool {
        let storages = &self.incident.affected.storages;
        let later_storages = &finished.incident.affected.storages;

        finished.removed_at >= self.removed_at
            && later_storages.iter().any(|name| storages.contains(name))
            && finished
                .incident
                .cluster
                .is_same_cluster(&self.incident.cluster)
    }

    /// Returns whether a backup of the cluster shows that the storage has worked since.
    pub fn is_settled_by_backup(&self, backup: &BackupObject) -> bool {
        let incident = self.incident;
        // If the incident moved only the binlogs, a backup on any storage counts, because no backup
        // starts while the storage for binlogs fails.
        let moved_only_binlogs = incident.schedules.is_empty() && !incident.action.is_in_place();

        backup.state == BackupState::Succeeded
            && backup.meta.created_at > Some(self.removed_at)
            && (moved_only_binlogs || incident.affected.storages.contains(&backup.storage))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn failover(cluster: &str, storage: &str) -> Incident {
        let incident = json!({
            "apiVersion": "leeward/v1", "kind": "Incident", "id": "x", "stage": "protect", "action": "failover",
            "cause": {"name": "", "reason": ""}, "opened_at": "2026-11-22T00:00:00Z",
            "cluster": {"root": "eu", "namespace": "shop", "name": cluster, "crVersion": ""},
            "from": {"storages": [storage], "endpoint": "minio:9000"},
            "to": {"target": "new", "storages": ["new"], "binlogs": ""},
            "schedules": [{"was": "daily", "now": "daily-x", "storage_was": storage, "retention_was": null}],
            "pitr": {"was_enabled": false, "storage_was": ""}, "confirmed_backup": null,
        });
        serde_json::from_value(incident).unwrap()
    }

    fn at(hour: u8) -> Timestamp {
        format!("2026-11-22T{hour:02}:00:00Z").parse().unwrap()
    }

    fn removed(incident: &Incident, hour: u8) -> RemovedIncident<'_> {
        RemovedIncident {
            incident,
            removed_at: at(hour),
        }
    }

    #[test]
    fn only_a_later_incident_of_the_same_storage_settles_a_revert() {
        let reverted = failover("db", "old");
        for (cluster, storage, hour, expected) in [
            ("db", "old", 11, true),
            ("db", "old", 9, false),
            ("db", "other", 11, false),
            ("other", "old", 11, false),
        ] {
            let finished = failover(cluster, storage);
            let actual = removed(&reverted, 10).is_settled_by_incident(&removed(&finished, hour));
            assert_eq!(actual, expected, "{cluster} {storage} {hour}");
        }
    }

    #[test]
    fn only_a_later_good_backup_on_the_same_storage_settles_a_revert() {
        let reverted = failover("db", "old");
        for (state, storage, hour, expected) in [
            ("Succeeded", "old", 11, true),
            ("Succeeded", "old", 9, false),
            ("Succeeded", "new", 11, false),
            ("Failed", "old", 11, false),
        ] {
            let backup = BackupObject::from_value(&json!({
                "metadata": {"name": "b", "creationTimestamp": at(hour).to_string()},
                "spec": {"pxcCluster": "db", "storageName": storage},
                "status": {"state": state},
            }));
            let actual = removed(&reverted, 10).is_settled_by_backup(&backup);
            assert_eq!(actual, expected, "{state} {storage} {hour}");
        }
    }
}
