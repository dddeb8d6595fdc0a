//! Decides whether a backup proves that a change to the backup settings works, such as a failover
//! or new access keys. `status`, `verify` and the `resume` stage share this rule.
//!
//! The backup must be newer than the change, because a key rotation keeps the storage and all its
//! old backups. A *test backup*, which `verify` creates, has a label that names its change. For
//! other backups, the creation time (by the API server's clock) is compared with the commit time
//! (by the committer's clock).

use jiff::Timestamp;

use super::location::location_mismatch;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::json_fields::non_empty;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::repair::RepairedSetting;
use crate::redact::Resolved;

/// The conditions under which a backup proves a change.
#[derive(Debug, Clone, Copy)]
pub struct ProofCriteria<'a> {
    pub incident: &'a str,
    pub cluster: &'a str,
    /// The storages on which a backup counts.
    pub storages: &'a [String],
    /// When the current version of the change was merged.
    pub merged_at: Option<Timestamp>,
    /// Identifies that version in the labels of test backups.
    pub change_digest: &'a str,
    /// The cluster's `spec.backup` in Git.
    pub spec: &'a BackupSpec,
    /// The settings that a repair has changed.
    pub settings: &'a [RepairedSetting],
}

impl ProofCriteria<'_> {
    /// Returns whether a backup belongs to the cluster and uses one of the storages.
    pub(crate) fn is_on_target(&self, backup: &BackupObject) -> bool {
        backup.cluster == self.cluster && self.storages.contains(&backup.storage)
    }

    /// Returns whether a backup [is on target](Self::is_on_target) and was made with the change in
    /// place. It may still run or have failed.
    pub(crate) fn covers(&self, backup: &BackupObject) -> bool {
        self.is_on_target(backup) && self.outdated_reason(backup).is_none()
    }

    /// Returns whether a backup proves the change.
    pub fn is_met_by(&self, backup: &BackupObject) -> bool {
        self.rejection_reason(backup).is_none()
    }

    /// Returns whether a backup shows that a buffer of volumes works. It proves nothing for a later
    /// stage, which may turn point-in-time recovery on.
    pub fn is_met_on_volume(&self, backup: &BackupObject) -> bool {
        let storage = self.spec.storages.get(&backup.storage);

        self.covers(backup)
            && backup.state == BackupState::Succeeded
            && backup.meta.deletion_requested_at.is_none()
            && storage.is_some_and(|storage| storage.is_own_volume(&backup.destination))
    }

    /// Returns the backups that prove the change, on an S3 storage or on a volume.
    pub fn proofs<'b>(
        &self,
        backups: &'b [BackupObject],
    ) -> impl Iterator<Item = &'b BackupObject> {
        (backups.iter()).filter(|backup| self.is_met_by(backup) || self.is_met_on_volume(backup))
    }

    /// Explains why a backup does not prove the change, as a phrase that follows its name.
    pub(crate) fn rejection_reason(&self, backup: &BackupObject) -> Option<String> {
        if let Some(reason) = self.unrelated_reason(backup) {
            return Some(reason);
        }
        if backup.state != BackupState::Succeeded {
            return Some(format!("is {}", backup.state));
        }
        if let Some(since) = backup.meta.deletion_requested_at {
            return Some(format!("is being deleted since {since}"));
        }

        let Some(storage) = self.spec.storages.get(&backup.storage) else {
            return Some(format!(
                "went to `{}`, which Git no longer lists",
                backup.storage
            ));
        };

        if storage.kind() != "s3" || !backup.destination.starts_with("s3://") {
            return Some(format!(
                "is at `{}`: only a backup on S3 proves that binlogs can be stored",
                backup.resolved_destination()
            ));
        }

        location_problem(backup, storage)
    }

    /// Returns whether a successful backup reports another location than Git declares.
    pub(crate) fn is_misplaced(&self, backup: &BackupObject) -> bool {
        let storage = self
            .spec
            .storages
            .get(&backup.storage)
            .filter(|storage| storage.kind() == "s3");
        backup.state == BackupState::Succeeded
            && storage.is_some_and(|storage| location_problem(backup, storage).is_some())
    }

    /// Explains why a backup could not prove the change even if it succeeded, as a phrase that
    /// follows its name.
    pub fn unrelated_reason(&self, backup: &BackupObject) -> Option<String> {
        if backup.cluster != self.cluster {
            return Some(format!("belongs to cluster `{}`", backup.cluster));
        }

        if !self.storages.contains(&backup.storage) {
            return Some(format!(
                "went to `{}`, not to `{}`",
                backup.storage,
                self.storages.join("`, `")
            ));
        }

        self.outdated_reason(backup)
    }

    /// Detects a backup that used another Secret or setting, tested another version of the change, or predates
    /// it.
    fn outdated_reason(&self, backup: &BackupObject) -> Option<String> {
        let storage = self.spec.storages.get(&backup.storage);
        let expected = storage.and_then(Storage::credentials_secret);
        let used = non_empty(&backup.s3["credentialsSecret"]);
        if let (Some(used), Some(expected)) = (used, expected)
            && used != expected
        {
            let [used, expected] = [used, expected].map(Resolved::new);
            return Some(format!("used Secret `{used}`, not `{expected}`"));
        }

        // Check that the backup ran with the repaired settings. Its age does not show that, because
        // the controller applies a repair some time after its merge.
        let recorded = backup.recorded_storage(self.spec);
        let missing = self.settings.iter().find(|setting| {
            setting.storages.contains(&backup.storage)
                && !setting.field.is_set_in_storage(&recorded, &setting.value)
        });
        if let Some(RepairedSetting { field, value, .. }) = missing {
            return Some(format!("ran without `{}: {value}`", field.as_str()));
        }

        // For a test backup of this incident, the label alone decides, so clock skew cannot matter.
        if let Some(tested) = &backup.tested_change
            && tested.incident == self.incident
        {
            if tested.digest == self.change_digest {
                return None;
            }
            let reason =
                "belongs to an earlier state of the change, so it does not prove the current one";
            return Some(reason.to_owned());
        }

        // Any other backup must not predate the merge. If that time is unknown, it is accepted.
        let merged_at = self.merged_at?;
        if backup
            .meta
            .created_at
            .is_some_and(|created| created >= merged_at)
        {
            return None;
        }

        let created = backup.meta.created_at.map_or_else(
            || "an unknown time".to_owned(),
            |created| created.to_string(),
        );
        Some(format!(
            "was made at {created} by the API server's clock, before the change at {merged_at} by the clock of its commit"
        ))
    }
}

fn location_problem(backup: &BackupObject, storage: &Storage) -> Option<String> {
    location_mismatch(&backup.destination, backup.endpoint(), storage)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn spec() -> BackupSpec {
        let s3 = json!({"bucket": "dr/c1", "endpointUrl": "https://minio.b.example:9000", "credentialsSecret": "b-keys"});
        BackupSpec::from_value(&json!({"storages": {"b": {"type": "s3", "s3": s3}}})).unwrap()
    }

    /// Sets the field at `pointer` in an otherwise valid backup and returns why that backup is
    /// rejected.
    fn rejection(pointer: &str, value: &Value) -> Option<String> {
        let storages = ["b".to_owned()];
        let spec = spec();
        let since = "2026-11-22T10:00:00Z".parse().ok();
        let criteria = ProofCriteria {
            incident: "i",
            cluster: "c1",
            storages: &storages,
            merged_at: since,
            change_digest: "0a",
            spec: &spec,
            settings: &[],
        };

        let mut backup = json!({
            "metadata": {"name": "x", "creationTimestamp": "2026-11-22T10:00:00Z", "labels": {}},
            "spec": {"pxcCluster": "c1", "storageName": "b"},
            "status": {"state": "Succeeded", "destination": "s3://dr/c1/x",
                "s3": {"endpointUrl": "https://minio.b.example:9000", "credentialsSecret": "b-keys"}},
        });
        *backup.pointer_mut(pointer).unwrap() = value.clone();
        let backup = BackupObject::from_value(&backup);
        let reason = criteria.rejection_reason(&backup);

        assert_eq!(criteria.is_met_by(&backup), reason.is_none());
        reason
    }

    #[test]
    fn requires_a_successful_backup_on_the_target() {
        assert_eq!(rejection("/spec/pxcCluster", &json!("c1")), None);
        let deleting = json!({"creationTimestamp": "2026-11-22T10:00:00Z", "deletionTimestamp": "2026-11-22T11:00:00Z"});
        for (pointer, value, reason) in [
            (
                "/metadata",
                deleting,
                "is being deleted since 2026-11-22T11:00:00Z",
            ),
            ("/spec/pxcCluster", json!("c2"), "belongs to cluster `c2`"),
            ("/spec/storageName", json!("a"), "went to `a`, not to `b`"),
            ("/status/state", json!("Running"), "is Running"),
            (
                "/status/destination",
                json!("pvc/x"),
                "is at `pvc/x`: only a backup on S3 proves that binlogs can be stored",
            ),
            (
                "/status/destination",
                json!("s3://a/x"),
                "gives `s3://a/x` as its location, which is not below `s3://dr/c1/` of `b`",
            ),
            (
                "/status/s3/endpointUrl",
                json!("https://minio.a.example:9000"),
                "gives `minio.a.example:9000` as its location, not `minio.b.example:9000`",
            ),
            (
                "/status/s3/credentialsSecret",
                json!("a-keys"),
                "used Secret `a-keys`, not `b-keys`",
            ),
        ] {
            assert_eq!(
                rejection(pointer, &value).as_deref(),
                Some(reason),
                "{pointer} {value}"
            );
        }
    }

    #[test]
    fn test_backups_are_matched_by_label_and_others_by_time() {
        let rejection_for = |created: Value, incident: &str, change: &str| {
            let labels = json!({"leeward/incident": incident, "leeward/change": change});
            rejection(
                "/metadata",
                &json!({"name": "x", "creationTimestamp": created, "labels": labels}),
            )
        };
        let before = json!("2026-11-22T09:59:59Z");
        let after = json!("2026-11-22T10:00:00Z");
        let other =
            "belongs to an earlier state of the change, so it does not prove the current one";

        // The criteria are for incident `i` and change `0a`, merged at 10:00.
        for time in [&before, &after, &Value::Null] {
            assert_eq!(rejection_for(time.clone(), "i", "0a"), None, "{time}");
            assert_eq!(
                rejection_for(time.clone(), "i", "0b").as_deref(),
                Some(other),
                "{time}"
            );
        }

        // The labels of another incident, `j`, are ignored.
        let too_early = |time: &str| {
            format!(
                "was made at {time}, before the change at 2026-11-22T10:00:00Z by the clock of its commit"
            )
        };
        let other_incident = rejection_for(before, "j", "0a");

        assert_eq!(
            other_incident,
            Some(too_early("2026-11-22T09:59:59Z by the API server's clock"))
        );
        assert_eq!(rejection_for(after, "j", "0a"), None);
        assert_eq!(
            rejection_for(Value::Null, "j", "0a"),
            Some(too_early("an unknown time by the API server's clock"))
        );
    }
}
