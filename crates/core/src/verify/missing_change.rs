//! Checks that the changes recorded in `incident.yaml` are in the `spec.backup` that kustomize
//! builds from Git ("the build"). The live cluster is not involved.
//!
//! For example, the record says that schedule `daily` moved to storage `minio-b`, but someone has
//! since edited leeward's patch or the manifests under it. What to expect depends on the stage:
//!
//! - `protect`: backups use the new storage or keys. Point-in-time recovery (PITR) may be paused.
//! - `resume`: PITR is on again, and uploads binlogs to the new storage.
//! - `failback`: the schedules have their original names and storages again.

use crate::lifecycle::IncidentState;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::incident::{Incident, MovedSchedule, REVISION_ANNOTATION, Stage};
use crate::model::schedule_name::is_name_during_incident;
use crate::redact::Resolved;

/// Describes the first change that the incident records but `spec` lacks.
pub fn find_missing_change(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    schedule_mismatch(incident, spec)
        .or_else(|| pitr_mismatch(incident, spec))
        .or_else(|| storage_mismatch(incident, spec))
        .or_else(|| secret_mismatch(incident, spec))
        .or_else(|| setting_mismatch(incident, spec))
        .or_else(|| restart_annotation_mismatch(incident, spec))
}

fn schedule_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    if incident.stage == Stage::Failback {
        restored_schedule_mismatch(incident, spec)
    } else if incident.writes_to_target() {
        moved_schedule_mismatch(incident, spec)
    } else {
        // A key rotation, and the first stage of a planned move, leave the schedules alone.
        None
    }
}

/// Finds a schedule that does not have its original name and storage back.
fn restored_schedule_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let is_restored = |moved: &MovedSchedule| {
        let is_back = |schedule: &Schedule| schedule.storage == moved.original_storage;
        if let Some(schedule) = spec.schedule(&moved.original_name) {
            return is_back(schedule);
        }

        // While an earlier incident is open, the schedule returns to the name that it has there.
        spec.schedule(&moved.new_name).is_none()
            && (spec.schedules.iter()).any(|schedule| {
                is_name_during_incident(&schedule.name, &moved.original_name) && is_back(schedule)
            })
    };
    let unrestored = incident
        .schedules
        .iter()
        .find(|moved| !is_restored(moved))?;

    Some(format!(
        "the build has no schedule `{}` on `{}`, to which it returned",
        unrestored.original_name, unrestored.original_storage
    ))
}

/// Finds a schedule that lacks its new name, or that does not write to a new storage.
fn moved_schedule_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    for moved in &incident.schedules {
        let Some(schedule) = spec.schedule(&moved.new_name) else {
            return Some(format!(
                "the build has no schedule `{}`, to which `{}` was moved",
                moved.new_name, moved.original_name
            ));
        };

        if !incident.destination.storages.contains(&schedule.storage) {
            let expected = incident.destination.storages.join("`, `");
            return Some(format!(
                "schedule `{}` has storage `{}` in the build, not `{expected}`",
                moved.new_name, schedule.storage
            ));
        }
    }

    None
}

/// Returns whether it is a fault if PITR is on after stage `protect`.
fn must_pause_pitr(incident: &Incident) -> bool {
    // A rotation or a repair pauses PITR only to replace the collector, so the user may turn it on.
    !incident.action.is_in_place() && IncidentState::as_first_planned(incident).is_pitr_paused
}

fn pitr_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let is_on = spec.pitr.enabled;
    let storage = spec.pitr.storage.as_deref().unwrap_or_default();
    match incident.stage {
        Stage::Protect if must_pause_pitr(incident) && is_on => {
            Some("point-in-time recovery is on in the build".to_owned())
        }
        Stage::Resume if incident.redirects_binlogs() && !is_on => {
            Some("point-in-time recovery is off in the build".to_owned())
        }
        Stage::Resume
            if incident.redirects_binlogs() && storage != incident.destination.binlog_storage =>
        {
            Some(format!(
                "point-in-time recovery has storage `{storage}` in the build, not `{}`",
                incident.destination.binlog_storage
            ))
        }
        _ => None,
    }
}

/// Finds a new storage that is missing.
fn storage_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    for name in &incident.destination.storages {
        if !spec.storages.contains_key(name) {
            return Some(format!(
                "the build has no storage `{name}`, to which backups were moved"
            ));
        }
    }

    // The name is empty if the binlogs did not move.
    let binlog_storage = &incident.destination.binlog_storage;
    if binlog_storage.is_empty() || spec.storages.contains_key(binlog_storage) {
        return None;
    }

    Some(format!(
        "the build has no storage `{binlog_storage}`, to which binlogs were moved"
    ))
}

/// Finds a storage that does not use the new Secret of a key rotation.
fn secret_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let new_secret = incident.new_secret_in_use()?;

    let mut rotated = incident
        .destination
        .storages
        .iter()
        .filter_map(|name| spec.storages.get(name));
    let outdated = rotated.find(|storage| storage.credentials_secret() != Some(new_secret))?;
    let actual_secret = Resolved::new(outdated.credentials_secret().unwrap_or_default());

    Some(format!(
        "storage `{}` has Secret `{actual_secret}` in the build, not `{new_secret}`",
        outdated.name
    ))
}

/// Finds a repaired setting that has another value.
pub(super) fn setting_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let settings = incident.settings_in_use();
    let setting = settings
        .iter()
        .find(|setting| !setting.is_in_effect(spec))?;
    let owner = setting.outdated_storages(spec).next().map_or_else(
        || "the cluster".to_owned(),
        |storage| format!("storage `{}`", storage.name),
    );

    Some(format!(
        "{owner} lacks `{}: {}` in the build",
        setting.field.as_str(),
        setting.value
    ))
}

/// Checks for the annotation that restarts the binlog collector. If the keys are replaced inside
/// the same Secret, the collector would otherwise keep using the old ones.
fn restart_annotation_mismatch(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let binlog_storage = &incident.pitr.original_storage;
    let is_rotated_in_place = incident.has_new_keys() && incident.new_secret_in_use().is_none();
    let collector_uses_keys =
        incident.pitr.was_enabled && incident.affected.storages.contains(binlog_storage);
    let needs_restart = is_rotated_in_place && collector_uses_keys;
    if !needs_restart {
        return None;
    }

    let id = &incident.id;
    let storage = spec.storages.get(binlog_storage)?;
    if storage.value["annotations"][REVISION_ANNOTATION] == id.as_str() {
        return None;
    }

    Some(format!(
        "storage `{binlog_storage}` lacks `{REVISION_ANNOTATION}: {id}` in the build, which \
         restarts its binlog collector"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::incident::Action;

    /// A failover from `minio-a` to `minio-b`, which renamed schedule `daily` to `daily-x`.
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

    fn failover_at(stage: Stage) -> Incident {
        Incident {
            stage,
            ..Incident::parse(INCIDENT).unwrap()
        }
    }

    /// Returns a key rotation, either to a new Secret or inside the same one.
    fn rotation(new_secret: Option<&str>) -> Incident {
        let mut incident = failover_at(Stage::Protect);
        incident.action = Action::Rotate;
        new_secret
            .unwrap_or_default()
            .clone_into(&mut incident.destination.target);
        incident
    }

    /// Returns a `spec.backup` that matches stage protect. The new storages use `secret`.
    fn protected_spec(secret: &str) -> Value {
        let storage = json!({"type": "s3", "s3": {"credentialsSecret": secret}});
        json!({
            "schedule": [{"name": "daily-x", "schedule": "0 0 * * *", "storageName": "minio-b"}],
            "pitr": {"enabled": false, "storageName": "minio-b-binlogs"},
            "storages": {"minio-b": storage, "minio-b-binlogs": storage},
        })
    }

    fn mismatch(incident: &Incident, spec: &Value) -> Option<String> {
        find_missing_change(incident, &BackupSpec::from_value(spec).unwrap())
    }

    #[test]
    fn finds_schedules_that_differ_from_the_record() {
        let incident = failover_at(Stage::Protect);
        assert_eq!(mismatch(&incident, &protected_spec("keys")), None);

        let mut old_name = protected_spec("keys");
        old_name["schedule"][0]["name"] = json!("daily");
        assert_eq!(
            mismatch(&incident, &old_name).unwrap(),
            "the build has no schedule `daily-x`, to which `daily` was moved"
        );

        let mut old_storage = protected_spec("keys");
        old_storage["schedule"][0]["storageName"] = json!("minio-a");
        assert_eq!(
            mismatch(&incident, &old_storage).unwrap(),
            "schedule `daily-x` has storage `minio-a` in the build, not `minio-b`"
        );
    }

    #[test]
    fn pitr_must_be_off_at_protect_and_on_the_new_storage_at_resume() {
        let protect = failover_at(Stage::Protect);
        let resume = failover_at(Stage::Resume);
        let mut spec = protected_spec("keys");
        assert_eq!(
            mismatch(&resume, &spec).unwrap(),
            "point-in-time recovery is off in the build"
        );

        spec["pitr"]["enabled"] = json!(true);
        assert_eq!(mismatch(&resume, &spec), None);
        assert_eq!(
            mismatch(&protect, &spec).unwrap(),
            "point-in-time recovery is on in the build"
        );

        spec["pitr"]["storageName"] = json!("minio-a");
        assert_eq!(
            mismatch(&resume, &spec).unwrap(),
            "point-in-time recovery has storage `minio-a` in the build, not `minio-b-binlogs`"
        );
    }

    #[test]
    fn pitr_may_stay_on_if_the_binlogs_did_not_move() {
        let mut incident = failover_at(Stage::Protect);
        incident.destination.binlog_storage.clear();
        let mut spec = protected_spec("keys");
        spec["pitr"] = json!({"enabled": true, "storageName": "archive"});
        spec["storages"] = json!({"minio-b": {"type": "s3"}});

        assert_eq!(mismatch(&incident, &spec), None);
    }

    #[test]
    fn finds_missing_storages() {
        let incident = failover_at(Stage::Protect);
        let mut spec = protected_spec("keys");
        spec["pitr"] = Value::Null;
        assert_eq!(mismatch(&incident, &spec), None);

        spec["storages"] = json!({"minio-b": {"type": "s3"}});
        assert_eq!(
            mismatch(&incident, &spec).unwrap(),
            "the build has no storage `minio-b-binlogs`, to which binlogs were moved"
        );

        spec["storages"] = json!({});
        assert_eq!(
            mismatch(&incident, &spec).unwrap(),
            "the build has no storage `minio-b`, to which backups were moved"
        );
    }

    #[test]
    fn finds_a_storage_that_still_uses_the_old_secret() {
        let incident = rotation(Some("keys-2"));
        assert_eq!(mismatch(&incident, &protected_spec("keys-2")), None);
        assert_eq!(
            mismatch(&incident, &protected_spec("keys")).unwrap(),
            "storage `minio-b` has Secret `keys` in the build, not `keys-2`"
        );
    }

    #[test]
    fn a_rotation_in_place_needs_the_annotation_on_the_binlog_storage() {
        let incident = rotation(None);

        // Without the binlog storage `minio-a`, there is nothing to annotate.
        let mut spec = protected_spec("keys");
        assert_eq!(mismatch(&incident, &spec), None);

        let annotated =
            |id: &str| json!({"type": "s3", "annotations": {"leeward/credentials-revision": id}});
        spec["storages"]["minio-a"] = annotated("minio-a-1122");
        assert_eq!(mismatch(&incident, &spec), None);

        spec["storages"]["minio-a"] = annotated("other");
        assert_eq!(
            mismatch(&incident, &spec).unwrap(),
            "storage `minio-a` lacks `leeward/credentials-revision: minio-a-1122` in the build, \
             which restarts its binlog collector"
        );
    }
}
