//! Compares an incident's record with the `spec.backup` that Git builds. The live cluster is not involved.
//!
//! The two can differ if someone edits the overlay or its base but leaves the record unchanged.

use crate::model::backup::BackupSpec;
use crate::model::incident::{Action, Incident, MovedSchedule, REVISION_ANNOTATION, Stage};

/// Describes the first change that the incident records but `spec` lacks.
pub fn find_missing_change(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    schedule_mismatch(incident, spec)
        .or_else(|| pitr_mismatch(incident, spec))
        .or_else(|| storage_mismatch(incident, spec))
        .or_else(|| restart_annotation_mismatch(incident, spec))
}

fn schedule_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    if incident.stage == Stage::Failback {
        let is_restored = |moved: &&MovedSchedule| {
            spec.schedule(&moved.original_name)
                .is_some_and(|schedule| schedule.storage == moved.original_storage)
        };
        let unrestored = incident
            .schedules
            .iter()
            .find(|moved| !is_restored(moved))?;

        return Some(format!(
            "the build has no schedule `{}` on `{}`, to which it returned",
            unrestored.original_name, unrestored.original_storage
        ));
    }

    if !incident.has_moved() {
        return None;
    }

    for moved in &incident.schedules {
        let Some(schedule) = spec.schedule(&moved.new_name) else {
            return Some(format!(
                "the build has no schedule `{}`, to which `{}` was moved",
                moved.new_name, moved.original_name
            ));
        };

        if !incident.to.storages.contains(&schedule.storage) {
            let expected = incident.to.storages.join("`, `");
            return Some(format!(
                "schedule `{}` has storage `{}` in the build, not `{expected}`",
                moved.new_name, schedule.storage
            ));
        }
    }

    None
}

fn pitr_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    // PITR may stay on if the incident does not affect the binlog storage.
    let affects_binlogs = incident.action == Action::Buffer || incident.moves_binlogs();
    let was_on = incident.pitr.was_enabled && incident.action.is_outage() && affects_binlogs;
    let is_on = spec.pitr.enabled;
    let storage = spec.pitr.storage.as_deref().unwrap_or_default();
    match incident.stage {
        Stage::Protect if was_on && is_on => {
            Some("point-in-time recovery is on in the build".to_owned())
        }
        Stage::Resume if incident.moves_binlogs() && !is_on => {
            Some("point-in-time recovery is off in the build".to_owned())
        }
        Stage::Resume if incident.moves_binlogs() && storage != incident.to.binlogs => {
            Some(format!(
                "point-in-time recovery has storage `{storage}` in the build, not `{}`",
                incident.to.binlogs
            ))
        }
        _ => None,
    }
}

/// Finds a new storage that is missing, or that does not use the Secret of a key rotation.
fn storage_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let to = &incident.to;
    let backups = to.storages.iter().map(|name| (name, "backups"));
    let binlogs = Some((&to.binlogs, "binlogs")).filter(|(name, _)| !name.is_empty());
    if let Some((name, content)) = backups
        .chain(binlogs)
        .find(|(name, _)| !spec.storages.contains_key(*name))
    {
        return Some(format!(
            "the build has no storage `{name}`, to which {content} were moved"
        ));
    }

    // In a key rotation, `to.target` is the name of the new Secret, or empty if the name stays the same.
    if !incident.has_new_keys() || to.target.is_empty() {
        return None;
    }

    let mut rotated = to
        .storages
        .iter()
        .filter_map(|name| spec.storages.get(name));
    let old = rotated.find(|storage| storage.credentials_secret() != Some(to.target.as_str()))?;
    let secret = old.credentials_secret().unwrap_or_default();

    Some(format!(
        "storage `{}` has Secret `{secret}` in the build, not `{}`",
        old.name, to.target
    ))
}

/// If a rotation keeps the Secret's name, the binlog collector uses the old keys until an annotation restarts it.
fn restart_annotation_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let id = &incident.id;
    let binlogs = &incident.pitr.original_storage;
    let is_same_name = incident.has_new_keys() && incident.to.target.is_empty();
    let needs_restart =
        is_same_name && incident.pitr.was_enabled && incident.from.storages.contains(binlogs);
    if !needs_restart {
        return None;
    }

    let storage = spec.storages.get(binlogs)?;
    if storage.value["annotations"][REVISION_ANNOTATION] == id.as_str() {
        return None;
    }
    Some(format!(
        "storage `{binlogs}` lacks `{REVISION_ANNOTATION}: {id}` in the build, which restarts its binlog collector"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// An incident that moved `daily`.
    const INCIDENT: &str = r#"
apiVersion: leeward/v1
kind: Incident
id: "minio-a-1122"
stage: "protect"
action: "failover"
cause: {name: "", reason: ""}
opened_at: "2026-11-22T10:00:00Z"
cluster: {root: "a", namespace: "pxc", name: "cluster1", crVersion: ""}
from: {storages: ["minio-a"], endpoint: "minio.a.example:9000"}
to: {target: "minio-b", storages: ["minio-b"], binlogs: "minio-b-binlogs"}
schedules: [{was: "daily", now: "daily-x", storage_was: "minio-a", retention_was: null}]
pitr: {was_enabled: true, storage_was: "minio-a"}
confirmed_backup: null
"#;

    #[test]
    fn finds_schedules_and_pitr_settings_that_differ_from_the_record() {
        let mismatch = |stage: &str,
                        schedule: &str,
                        storage: &str,
                        (pitr, binlogs): (bool, &str)| {
            let incident =
                Incident::parse(&INCIDENT.replace("\"protect\"", &format!("\"{stage}\""))).unwrap();
            let schedule =
                json!({"name": schedule, "schedule": "0 0 * * *", "storageName": storage});
            let pitr = json!({"enabled": pitr, "storageName": binlogs});
            let storages = json!({"minio-a": {"type": "s3"}, "minio-b": {"type": "s3"}, "minio-b-binlogs": {"type": "s3"}});
            let spec = json!({"schedule": [schedule], "pitr": pitr, "storages": storages});
            find_missing_change(&incident, &BackupSpec::from_value(&spec).unwrap())
        };

        let binlogs = "minio-b-binlogs";
        assert_eq!(
            mismatch("protect", "daily-x", "minio-b", (false, binlogs)),
            None
        );
        assert_eq!(
            mismatch("resume", "daily-x", "minio-b", (true, binlogs)),
            None
        );

        let stayed = Incident::parse(&INCIDENT.replace("\"minio-b-binlogs\"", "\"\"")).unwrap();
        let on = json!({"schedule": [{"name": "daily-x", "schedule": "0 0 * * *", "storageName": "minio-b"}],
            "pitr": {"enabled": true, "storageName": "archive"}, "storages": {"minio-b": {"type": "s3"}}});
        assert_eq!(
            find_missing_change(&stayed, &BackupSpec::from_value(&on).unwrap()),
            None,
            "binlogs of another storage stay on"
        );

        let message = |found: Option<String>| found.unwrap();
        let renamed = mismatch("protect", "daily", "minio-b", (false, binlogs));
        let back = mismatch("protect", "daily-x", "minio-a", (false, binlogs));
        assert_eq!(
            message(renamed),
            "the build has no schedule `daily-x`, to which `daily` was moved"
        );
        assert_eq!(
            message(back),
            "schedule `daily-x` has storage `minio-a` in the build, not `minio-b`"
        );
        assert_eq!(
            message(mismatch("protect", "daily-x", "minio-b", (true, binlogs))),
            "point-in-time recovery is on in the build"
        );
        assert_eq!(
            message(mismatch("resume", "daily-x", "minio-b", (false, binlogs))),
            "point-in-time recovery is off in the build"
        );

        let elsewhere =
            "point-in-time recovery has storage `minio-a` in the build, not `minio-b-binlogs`";
        assert_eq!(
            message(mismatch("resume", "daily-x", "minio-b", (true, "minio-a"))),
            elsewhere
        );
    }

    #[test]
    fn finds_missing_storages_and_unrotated_secrets() {
        let mismatch = |action: &str, target: &str, storages: serde_json::Value| {
            let file = INCIDENT
                .replace("\"failover\"", &format!("\"{action}\""))
                .replace("\"minio-b\", storages", &format!("\"{target}\", storages"));
            let schedule =
                json!({"name": "daily-x", "schedule": "0 0 * * *", "storageName": "minio-b"});
            let spec = json!({"schedule": [schedule], "storages": storages});
            find_missing_change(
                &Incident::parse(&file).unwrap(),
                &BackupSpec::from_value(&spec).unwrap(),
            )
        };

        let storages_with_secret = |secret: &str| {
            let storage = json!({"type": "s3", "s3": {"credentialsSecret": secret}});
            json!({"minio-b": storage, "minio-b-binlogs": storage})
        };
        assert_eq!(
            mismatch("failover", "minio-b", storages_with_secret("keys")),
            None
        );

        let gone =
            "the build has no storage `minio-b-binlogs`, to which binlogs were moved".to_owned();
        assert_eq!(
            mismatch("failover", "minio-b", json!({"minio-b": {"type": "s3"}})),
            Some(gone)
        );

        let gone = "the build has no storage `minio-b`, to which backups were moved".to_owned();
        assert_eq!(mismatch("failover", "minio-b", json!({})), Some(gone));
        assert_eq!(
            mismatch("rotate", "keys-2", storages_with_secret("keys-2")),
            None
        );
        assert_eq!(mismatch("rotate", "", storages_with_secret("keys")), None);

        let mut rolled = storages_with_secret("keys");
        rolled["minio-a"] =
            json!({"type": "s3", "annotations": {"leeward/credentials-revision": "minio-a-1122"}});
        assert_eq!(mismatch("rotate", "", rolled.clone()), None);

        rolled["minio-a"]["annotations"]["leeward/credentials-revision"] = json!("other");
        let unrolled = "storage `minio-a` lacks `leeward/credentials-revision: minio-a-1122` in the build, which restarts its binlog collector";
        assert_eq!(mismatch("rotate", "", rolled).as_deref(), Some(unrolled));

        let old = "storage `minio-b` has Secret `keys` in the build, not `keys-2`".to_owned();
        assert_eq!(
            mismatch("rotate", "keys-2", storages_with_secret("keys")),
            Some(old)
        );
    }
}
