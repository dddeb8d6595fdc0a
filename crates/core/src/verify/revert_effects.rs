//! Describes the harm done when a stage of an incident is reverted in Git by hand
//! (docs/internals/operator.md 5 and 9).
//!
//! An incident moves a cluster's backups to a new storage, or to new access keys, in several
//! commits called stages. `protect` comes first, and `resume` restarts point-in-time recovery.
//!
//! The description is based on the current spec, so a cluster that has since moved to a third
//! storage gets no warning.

use super::missing_change::setting_mismatch;
use crate::model::backup::BackupSpec;
use crate::model::incident::{Incident, Stage};
use crate::redact::Resolved;

/// Returns the harmful effects of a revert, if there are any.
///
/// `incident` is the record before the revert, and `spec` is `spec.backup` after it.
/// `has_earlier_stage` says whether an earlier stage of the incident is still in Git.
pub fn describe_revert_effects(
    incident: &Incident,
    spec: &BackupSpec,
    has_earlier_stage: bool,
) -> Option<String> {
    let effects = [
        schedule_effect(incident, spec),
        pitr_effect(incident, spec, has_earlier_stage),
        credentials_effect(incident, spec),
        setting_mismatch(incident, spec),
    ];
    let effects: Vec<String> = effects.into_iter().flatten().collect();
    (!effects.is_empty()).then(|| effects.join("; "))
}

/// Names the schedules that write to the original storage again.
fn schedule_effect(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    // The schedules still wrote to the original storage before the revert.
    if !incident.writes_to_target() {
        return None;
    }

    let reverted_schedules: Vec<_> = spec
        .schedules
        .iter()
        .filter(|schedule| incident.affected.storages.contains(&schedule.storage))
        .collect();
    let storage = &reverted_schedules.first()?.storage;
    let names: Vec<&str> = reverted_schedules
        .iter()
        .map(|schedule| schedule.name.as_str())
        .collect();
    let outage_note = if incident.action.is_outage() {
        ", which failed"
    } else {
        ""
    };

    Some(format!(
        "`{}` back up to `{storage}` again{outage_note}",
        names.join("`, `")
    ))
}

/// Reports point-in-time recovery (PITR) that is off, or that is back on the original storage.
fn pitr_effect(incident: &Incident, spec: &BackupSpec, has_earlier_stage: bool) -> Option<String> {
    let is_in_place = incident.action.is_in_place();
    let could_affect_pitr =
        incident.pitr.was_enabled && (incident.writes_to_target() || is_in_place);
    if !could_affect_pitr {
        return None;
    }

    let Some(storage) = spec.active_pitr_storage() else {
        // Stage `protect` pauses PITR, so reverting only `resume` pauses it again. In any other
        // case, a user turned PITR off.
        let is_paused_again = incident.stage == Stage::Resume && has_earlier_stage;
        let message =
            "point-in-time recovery is off, so nothing after the last full backup can be restored";
        return is_paused_again.then(|| message.to_owned());
    };

    // A rotation or a repair never left the original storage.
    if is_in_place {
        return None;
    }
    let original_storages = &incident.affected.storages;
    if !original_storages.iter().any(|original| original == storage) {
        return None;
    }

    let event = if incident.action.is_outage() {
        "outage"
    } else {
        "move"
    };
    Some(format!(
        "point-in-time recovery goes back to `{storage}`: its binlogs end at the {event}, and no \
         backup starts on any storage while it does not answer"
    ))
}

/// Names a storage that uses its old Secret again.
fn credentials_effect(incident: &Incident, spec: &BackupSpec) -> Option<String> {
    let new_secret = incident.new_secret_in_use()?;
    let mut rotated_storages = incident
        .affected
        .storages
        .iter()
        .filter_map(|name| spec.storages.get(name));
    let reverted =
        rotated_storages.find(|storage| storage.credentials_secret() != Some(new_secret))?;
    let old_secret = Resolved::new(reverted.credentials_secret().unwrap_or_default());

    Some(format!(
        "`{}` uses Secret `{old_secret}` again, not `{new_secret}`",
        reverted.name
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Reverts `stage` of an incident that went from `minio-a` to `new`. After the revert, the
    /// schedules write to `storage`, and the cluster has these `pitr` settings.
    fn effects_of(action: &str, stage: &str, storage: &str, pitr: &Value) -> Option<String> {
        let incident = json!({
            "apiVersion": "leeward/v1", "kind": "Incident", "id": "minio-a-1122", "stage": stage, "action": action,
            "cause": {"name": "", "reason": ""}, "opened_at": "2026-11-22T10:00:00Z",
            "cluster": {"root": "a", "namespace": "pxc", "name": "cluster1", "crVersion": ""},
            "from": {"storages": ["minio-a", "minio-a-binlogs"], "endpoint": "minio.a.example:9000"},
            "to": {"target": "new", "storages": ["new"], "binlogs": "new-binlogs"}, "schedules": [],
            "pitr": {"was_enabled": true, "storage_was": "minio-a-binlogs"}, "confirmed_backup": null,
        });

        let keys = json!({"type": "s3", "s3": {"credentialsSecret": "old"}});
        let schedules = ["daily", "weekly"]
            .map(|name| json!({"name": name, "schedule": "0 0 * * *", "storageName": storage}));
        let spec = json!({"schedule": schedules, "pitr": pitr, "storages": {"minio-a": keys, "new": {"type": "s3"}}});
        let has_earlier_stage = true;
        describe_revert_effects(
            &serde_json::from_value(incident).unwrap(),
            &BackupSpec::from_value(&spec).unwrap(),
            has_earlier_stage,
        )
    }

    #[test]
    fn describes_what_returns_to_the_original_storage() {
        let off = json!({"enabled": false});
        let on = json!({"enabled": true, "storageName": "minio-a-binlogs"});
        let all = "`daily`, `weekly` back up to `minio-a` again, which failed; point-in-time recovery goes back to \
                   `minio-a-binlogs`: its binlogs end at the outage, and no backup starts on any storage while it does \
                   not answer";
        assert_eq!(
            effects_of("failover", "protect", "minio-a", &on).as_deref(),
            Some(all)
        );

        let moved = effects_of("move", "resume", "minio-a", &on).unwrap();
        assert!(
            moved.starts_with("`daily`, `weekly` back up to `minio-a` again; "),
            "{moved}"
        );
        assert!(moved.contains("its binlogs end at the move"), "{moved}");

        // The first stage of a move only adds a storage.
        assert_eq!(effects_of("move", "protect", "minio-a", &on), None);

        let stopped =
            "point-in-time recovery is off, so nothing after the last full backup can be restored";
        assert_eq!(
            effects_of("failover", "resume", "new", &off).as_deref(),
            Some(stopped)
        );
        assert_eq!(effects_of("failover", "protect", "new", &off), None);

        let keys = effects_of("rotate", "protect", "minio-a", &off).unwrap();
        assert_eq!(keys, "`minio-a` uses Secret `old` again, not `new`");
    }
}
