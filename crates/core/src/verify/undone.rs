//! What a cluster goes back to when a stage of its incident is taken out of Git by hand. The rules are those of
//! docs/operator.md 5 and 9. Must never say so of a cluster whose backups went elsewhere since.

use crate::model::backup::Backup;
use crate::model::incident::{Action, Incident, Stage};

/// Says what breaks, by the incident as it was and the backup block as it is without it; nothing if nothing does. `is_left`
/// says whether an earlier stage of it stays.
pub fn undone(incident: &Incident, backup: &Backup, is_left: bool) -> Option<String> {
    let harm = [schedules(incident, backup), binlogs(incident, backup, is_left), keys(incident, backup)];
    let harm: Vec<String> = harm.into_iter().flatten().collect();
    (!harm.is_empty()).then(|| harm.join("; "))
}

/// Says which schedules write to the storage that they had left.
fn schedules(incident: &Incident, backup: &Backup) -> Option<String> {
    let is_back = |storage: &String| incident.has_moved() && incident.from.storages.contains(storage);
    let back: Vec<_> = backup.schedules.iter().filter(|schedule| is_back(&schedule.storage)).collect();
    let names: Vec<&str> = back.iter().map(|schedule| schedule.name.as_str()).collect();
    let failed = if incident.action.is_outage() { ", which failed" } else { "" };
    Some(format!("`{}` back up to `{}` again{failed}", names.join("`, `"), back.first()?.storage))
}

/// Says what becomes of point-in-time recovery. Only an earlier stage turns it off: without one, a person did.
fn binlogs(incident: &Incident, backup: &Backup, is_left: bool) -> Option<String> {
    let was_on = incident.pitr.was_enabled && (incident.has_moved() || incident.action == Action::Rotate);
    match backup.pitr_on().filter(|_| was_on) {
        None if was_on && is_left && incident.stage == Stage::Resume => {
            Some("point-in-time recovery is off, so nothing after the last full backup can be restored".to_owned())
        }
        Some(storage)
            if incident.action != Action::Rotate && incident.from.storages.iter().any(|from| from == storage) =>
        {
            let end = if incident.action.is_outage() { "outage" } else { "move" };
            Some(format!(
                "point-in-time recovery goes back to `{storage}`: its binlogs end at the {end}, and no backup starts on \
                 any storage while it does not answer"
            ))
        }
        _ => None,
    }
}

/// Says which storage has the keys that were replaced.
fn keys(incident: &Incident, backup: &Backup) -> Option<String> {
    let new = Some(&incident.to.target).filter(|name| incident.has_new_keys() && !name.is_empty())?;
    let mut rotated = incident.from.storages.iter().filter_map(|name| backup.storages.get(name));
    let old = rotated.find(|storage| storage.credentials_secret() != Some(new.as_str()))?;
    let secret = old.credentials_secret().unwrap_or_default();
    Some(format!("`{}` uses Secret `{secret}` again, not `{new}`", old.name))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns what is said of an incident and of what the cluster has without it.
    fn of((action, stage): (&str, &str), storage: &str, pitr: &Value) -> Option<String> {
        let incident = json!({
            "apiVersion": "leeward/v1", "kind": "Incident", "id": "minio-a-1122", "stage": stage, "action": action,
            "cause": {"name": "", "reason": ""}, "opened_at": "2026-11-22T10:00:00Z",
            "cluster": {"root": "a", "namespace": "pxc", "name": "cluster1", "crVersion": ""},
            "from": {"storages": ["minio-a", "minio-a-binlogs"], "endpoint": "minio.a.example:9000"},
            "to": {"target": "new", "storages": ["new"], "binlogs": "new-binlogs"}, "schedules": [],
            "pitr": {"was_enabled": true, "storage_was": "minio-a-binlogs"}, "confirmed_backup": null,
        });
        let keys = json!({"type": "s3", "s3": {"credentialsSecret": "old"}});
        let schedules =
            ["daily", "weekly"].map(|name| json!({"name": name, "schedule": "0 0 * * *", "storageName": storage}));
        let block = json!({"schedule": schedules, "pitr": pitr, "storages": {"minio-a": keys, "new": {"type": "s3"}}});
        undone(&serde_json::from_value(incident).unwrap(), &Backup::read(&block).unwrap(), true)
    }

    #[test]
    fn says_what_goes_back_to_the_storage_that_was_left() {
        let off = json!({"enabled": false});
        let on = json!({"enabled": true, "storageName": "minio-a-binlogs"});
        let all = "`daily`, `weekly` back up to `minio-a` again, which failed; point-in-time recovery goes back to \
                   `minio-a-binlogs`: its binlogs end at the outage, and no backup starts on any storage while it does \
                   not answer";
        assert_eq!(of(("failover", "protect"), "minio-a", &on).as_deref(), Some(all));
        let moved = of(("move", "resume"), "minio-a", &on).unwrap();
        assert!(moved.starts_with("`daily`, `weekly` back up to `minio-a` again; "), "{moved}");
        assert!(moved.contains("its binlogs end at the move"), "{moved}");
        // The first stage of a move only adds a storage.
        assert_eq!(of(("move", "protect"), "minio-a", &on), None);
        let stopped = "point-in-time recovery is off, so nothing after the last full backup can be restored";
        assert_eq!(of(("failover", "resume"), "new", &off).as_deref(), Some(stopped));
        assert_eq!(of(("failover", "protect"), "new", &off), None);
        let keys = of(("rotate", "protect"), "minio-a", &off).unwrap();
        assert_eq!(keys, "`minio-a` uses Secret `old` again, not `new`");
    }
}
