//! A live `PerconaXtraDBClusterBackup`, called a Backup for short
//! (docs/internals/operator.md 1 and 2).

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::workload::{BACKUP_NAME_LABEL, JOB_NAME_LABEL, LEGACY_BACKUP_NAME_LABEL};
use super::{Meta, find_condition, parse_time, string_or_empty};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::json_fields::non_empty;
use crate::model::location::canonical_endpoint_in_region;
use crate::model::version::{Quirk, Version, VersionRules};

/// From crVersion 1.16 on, this label has the value `<5-digit checksum>-<schedule>`
/// (docs/internals/operator.md 2).
const SCHEDULE_LABEL: &str = "percona.com/backup-ancestor";
const LEGACY_SCHEDULE_LABEL: &str = "ancestor";
/// Scheduled Backups have the value `cron`.
const BACKUP_TYPE_LABEL: &str = "percona.com/backup-type";
/// The length of the checksum and the dash in [`SCHEDULE_LABEL`].
const CHECKSUM_PREFIX_LENGTH: usize = 6;
const MAX_JOB_NAME_LENGTH: usize = 63;
/// The label with the incident id on leeward's test backups.
pub(crate) const INCIDENT_LABEL: &str = "leeward/incident";
/// The label with the digest of the tested change on leeward's test backups.
pub(crate) const CHANGE_LABEL: &str = "leeward/change";
/// The value of [`INCIDENT_LABEL`] on a test backup that belongs to no incident. It checks whether
/// the cluster can still write to a storage whose probe has failed.
pub(crate) const PROBE_PURPOSE: &str = "probe";
/// The annotation with a time at which a probe of the Backup's storage failed. While a failback
/// waits for the storage, this is the latest failed probe. While the storage is in use, it is the
/// first failed probe of the current outage.
pub const STORAGE_FAILED_ANNOTATION: &str = "leeward/storage-failed-at";
/// The annotation with the times of the passed probes that count towards a failback, separated by
/// commas.
pub(crate) const STORAGE_PASSED_ANNOTATION: &str = "leeward/storage-passed-at";
/// The annotation with the time since which the Backup's cluster has not been protected.
pub(crate) const UNPROTECTED_ANNOTATION: &str = "leeward/unprotected-since";

#[derive(Debug, Clone, PartialEq)]
pub struct BackupObject {
    pub meta: Meta,
    /// `spec.pxcCluster`.
    pub cluster: String,
    /// `spec.storageName`.
    pub storage: String,
    /// The schedule that created the Backup. `None` for an on-demand Backup, and empty if the name
    /// is unknown.
    pub schedule: Option<String>,
    /// Whether its schedule is named only by the label of crVersion 1.15 and older.
    pub has_legacy_labels: bool,
    /// Set if this is one of leeward's test backups.
    pub tested_change: Option<TestedChange>,
    /// The value of [`STORAGE_FAILED_ANNOTATION`].
    pub storage_failed_at: Option<Timestamp>,
    /// The valid times in [`STORAGE_PASSED_ANNOTATION`].
    pub storage_passed_at: Vec<Timestamp>,
    pub state: BackupState,
    /// `status.error`. The operator leaves it empty when a Job fails
    /// (docs/internals/operator.md 2).
    pub error: String,
    /// `status.completed`.
    pub completed_at: Option<Timestamp>,
    /// `status.destination`: `s3://bucket/prefix/name`, `pvc/name`, `azure://…`; empty until it is
    /// known.
    pub destination: String,
    /// `status.latestRestorableTime`.
    pub latest_restorable_time: Option<Timestamp>,
    /// The condition `PITRReady`: whether the binlogs after this backup have no gap.
    pub pitr_ready: Option<bool>,
    /// `status.s3`, or null. Restores and deletions use these settings.
    pub s3: Value,
    /// `spec`, which can override the deadlines of the cluster.
    pub spec: Value,
    /// `status.verifyTLS`.
    pub verifies_tls: Option<bool>,
    /// The size in `status.pvc`, which exists from operator 1.19 on.
    pub volume_size: Option<String>,
}

/// The change that a test backup was created to verify.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestedChange {
    pub incident: String,
    /// The digest of the change on the base branch when the backup was created.
    pub digest: String,
}

/// `status.state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackupState {
    /// The operator has not processed the Backup yet.
    New,
    /// The Backup is waiting for the cluster.
    Suspended,
    /// The Job has been created.
    Starting,
    Running,
    /// The Backup failed and will not be retried.
    Failed,
    Succeeded,
    /// A state that leeward does not know.
    Other,
}

impl BackupState {
    pub fn is_finished(self) -> bool {
        matches!(self, Self::Failed | Self::Succeeded)
    }
}

impl fmt::Display for BackupState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::New => "new",
            Self::Suspended => "Suspended",
            Self::Starting => "Starting",
            Self::Running => "Running",
            Self::Failed => "Failed",
            Self::Succeeded => "Succeeded",
            Self::Other => "unknown",
        })
    }
}

impl BackupObject {
    /// Returns when the backup ended, or when it was created if its status has no time.
    pub fn ended_at(&self) -> Option<Timestamp> {
        self.completed_at.or(self.meta.created_at)
    }

    pub(crate) fn is_probe_backup(&self) -> bool {
        let tested = self.tested_change.as_ref();
        tested.is_some_and(|tested| tested.incident == PROBE_PURPOSE)
    }

    /// Returns how long the backup took, if it has succeeded.
    pub(crate) fn time_to_success(&self) -> Option<SignedDuration> {
        let duration = self.completed_at?.duration_since(self.meta.created_at?);
        (self.state == BackupState::Succeeded).then_some(duration)
    }

    /// Returns the Backup's storage in `spec`, with the settings that its status records.
    pub fn recorded_storage(&self, spec: &BackupSpec) -> Storage {
        let mut storage = match spec.storages.get(&self.storage) {
            Some(storage) => storage.clone(),
            None => Storage {
                name: self.storage.clone(),
                value: serde_json::json!({}),
            },
        };
        if !self.s3.is_null() {
            storage.value["type"] = "s3".into();
            storage.value["s3"] = self.s3.clone();
        }

        if let Some(verifies_tls) = self.verifies_tls {
            storage.value["verifyTLS"] = verifies_tls.into();
        }

        storage
    }

    /// Returns the storage of the live settings that has the Backup's server and bucket now. The
    /// storage that it names comes first.
    pub(crate) fn find_storage<'a>(&self, live: &'a BackupSpec) -> Option<&'a Storage> {
        let named = live.storages.get(&self.storage);
        // Only the status of a Backup on S3 has an address.
        if self.s3.is_null() || named.is_some_and(|storage| storage.value["s3"] == self.s3) {
            return named;
        }

        let recorded = self.recorded_storage(live);
        let endpoint = recorded.endpoint();
        let mut storages = named.into_iter().chain(live.storages.values());
        storages
            .find(|storage| storage.bucket() == recorded.bucket() && storage.endpoint() == endpoint)
    }

    /// Returns whether the storage that the Backup names has another server or bucket by now.
    pub(crate) fn has_moved(&self, live: &BackupSpec) -> bool {
        live.storages.contains_key(&self.storage) && !self.is_on(&self.storage, live)
    }

    /// Returns whether the Backup is where the storage of this name writes now.
    pub(crate) fn is_on(&self, storage: &str, live: &BackupSpec) -> bool {
        self.find_storage(live)
            .is_some_and(|found| found.name == storage)
    }

    /// Returns the position of the finalizer that makes the operator delete the data with the
    /// object. Without `rules`, the finalizer of any operator version counts.
    pub(crate) fn data_finalizer(&self, rules: Option<&VersionRules>) -> Option<usize> {
        let honours_legacy =
            rules.is_none_or(|rules| rules.has_quirk(Quirk::HonoursLegacyFinalizer));
        let deletes_data = |name: &String| {
            name == "percona.com/delete-backup" || (honours_legacy && name == "delete-s3-backup")
        };
        self.meta.finalizers.iter().position(deletes_data)
    }

    /// Returns whether a restore can use it, provided that its storage is available.
    pub fn is_restorable(&self) -> bool {
        self.state == BackupState::Succeeded && self.meta.deletion_requested_at.is_none()
    }

    /// Returns whether its data is on a volume of its own.
    pub fn is_on_volume(&self) -> bool {
        self.destination.starts_with("pvc/")
    }

    /// Returns the canonical endpoint from `status.s3`.
    pub fn endpoint(&self) -> Option<String> {
        let url = non_empty(&self.s3["endpointUrl"])?;
        Some(canonical_endpoint_in_region(
            url,
            non_empty(&self.s3["region"]),
        ))
    }

    pub fn from_value(object: &Value) -> Self {
        let spec = &object["spec"];
        let status = &object["status"];
        let labels = &object["metadata"]["labels"];
        Self {
            meta: Meta::from_object(object),
            cluster: string_or_empty(&spec["pxcCluster"]),
            storage: string_or_empty(&spec["storageName"]),
            schedule: schedule_name(labels),
            has_legacy_labels: labels[SCHEDULE_LABEL].is_null()
                && !labels[LEGACY_SCHEDULE_LABEL].is_null(),
            tested_change: tested_change(labels),
            storage_failed_at: parse_time(
                &object["metadata"]["annotations"][STORAGE_FAILED_ANNOTATION],
            ),
            storage_passed_at: string_or_empty(
                &object["metadata"]["annotations"][STORAGE_PASSED_ANNOTATION],
            )
            .split(',')
            .filter_map(|time| parse_time(&time.into()))
            .collect(),
            state: parse_state(status["state"].as_str().unwrap_or_default()),
            error: string_or_empty(&status["error"]),
            completed_at: parse_time(&status["completed"]),
            destination: string_or_empty(&status["destination"]),
            latest_restorable_time: parse_time(&status["latestRestorableTime"]),
            pitr_ready: is_pitr_ready(status),
            s3: status["s3"].clone(),
            spec: spec.clone(),
            verifies_tls: status["verifyTLS"].as_bool(),
            volume_size: status["pvc"]["resources"]["requests"]["storage"]
                .as_str()
                .map(str::to_owned),
        }
    }

    /// Parses the Backups of a namespace. Up to 1.19, the operator can write one cluster's
    /// restorable time into another cluster's Backup (docs/internals/operator.md 9), so these times
    /// are dropped if the namespace has several clusters.
    pub fn from_namespace_list(objects: &[Value], cr_version: &str) -> Vec<Self> {
        let mut backups: Vec<Self> = objects.iter().map(Self::from_value).collect();
        let has_several_clusters = backups
            .iter()
            .any(|backup| backup.cluster != backups[0].cluster);
        if has_several_clusters {
            Self::drop_unreliable_times(&mut backups, cr_version);
        }

        backups
    }

    /// Drops the restorable times of Backups whose namespace has several clusters, if the operator
    /// may have mixed them up.
    pub(super) fn drop_unreliable_times(backups: &mut [Self], cr_version: &str) {
        if Version::parse(cr_version).is_ok_and(|version| version.minor <= 19) {
            for backup in backups {
                backup.latest_restorable_time = None;
            }
        }
    }

    /// Returns whether its Job is making attempts. Between two pods, the state can be `Starting`.
    pub fn has_active_job(&self) -> bool {
        matches!(self.state, BackupState::Starting | BackupState::Running)
    }

    /// Returns the name of the Backup's Job, truncated as the operator does.
    pub fn job_name(&self) -> String {
        backup_job_name(&self.meta.name)
    }

    /// Returns the label selector for the Backup's pods (docs/internals/operator.md 2).
    pub fn pod_selector(&self, rules: &VersionRules) -> String {
        if rules.cr_version.minor >= 16 {
            format!("{BACKUP_NAME_LABEL}={}", self.meta.name)
        } else if rules.operator.minor >= 13 {
            format!("{LEGACY_BACKUP_NAME_LABEL}={}", self.meta.name)
        } else {
            format!("{JOB_NAME_LABEL}={}", self.job_name())
        }
    }
}

/// Returns the name of the Job for the Backup of this name.
pub(crate) fn backup_job_name(backup: &str) -> String {
    let name: String = format!("xb-{backup}")
        .chars()
        .take(MAX_JOB_NAME_LENGTH)
        .collect();
    name.trim_end_matches(|last: char| !last.is_ascii_alphanumeric())
        .to_owned()
}

fn schedule_name(labels: &Value) -> Option<String> {
    let ancestor = [SCHEDULE_LABEL, LEGACY_SCHEDULE_LABEL]
        .iter()
        .find_map(|label| labels[*label].as_str());
    let name = ancestor
        .and_then(|ancestor| ancestor.get(CHECKSUM_PREFIX_LENGTH..))
        .filter(|name| !name.is_empty());
    let is_scheduled = labels[BACKUP_TYPE_LABEL] == "cron" || labels["type"] == "cron";
    match name {
        Some(name) => Some(name.to_owned()),
        // A schedule created the Backup, but the labels do not say which.
        None if is_scheduled => Some(String::new()),
        None => None,
    }
}

fn tested_change(labels: &Value) -> Option<TestedChange> {
    let label = |name: &str| labels[name].as_str().map(str::to_owned);
    Some(TestedChange {
        incident: label(INCIDENT_LABEL)?,
        digest: label(CHANGE_LABEL)?,
    })
}

fn parse_state(state: &str) -> BackupState {
    match state {
        "" => BackupState::New,
        "Suspended" => BackupState::Suspended,
        "Starting" => BackupState::Starting,
        "Running" => BackupState::Running,
        "Failed" => BackupState::Failed,
        "Succeeded" => BackupState::Succeeded,
        _ => BackupState::Other,
    }
}

fn is_pitr_ready(status: &Value) -> Option<bool> {
    match find_condition(status, "PITRReady")["status"].as_str()? {
        "True" => Some(true),
        "False" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn parses_a_scheduled_backup() {
        let backup = BackupObject::from_value(&json!({
            "metadata": {"namespace": "pxc", "name": "cron-x", "uid": "u", "creationTimestamp": "2026-11-22T03:00:00Z",
                "labels": {"percona.com/backup-ancestor": "1a2b3-daily", "percona.com/backup-type": "cron"},
                "finalizers": ["percona.com/delete-backup"]},
            "spec": {"pxcCluster": "cluster1", "storageName": "minio-a"},
            "status": {"state": "Succeeded", "completed": "2026-11-22T03:07:00Z", "destination": "s3://a/b",
                "s3": {"bucket": "a"}, "conditions": [{"type": "PITRReady", "status": "False"}]}
        }));

        assert_eq!(
            (backup.schedule.as_deref(), backup.state, backup.pitr_ready),
            (Some("daily"), BackupState::Succeeded, Some(false))
        );
        assert_eq!(backup.completed_at, "2026-11-22T03:07:00Z".parse().ok());
        assert_eq!(
            (backup.destination.as_str(), &backup.s3["bucket"]),
            ("s3://a/b", &json!("a"))
        );
        assert_eq!(backup.meta.finalizers, ["percona.com/delete-backup"]);
    }

    #[test]
    fn a_backup_is_where_its_status_says() {
        let s3 = |host: &str, bucket: &str| json!({"endpointUrl": format!("http://{host}:9000"), "bucket": bucket});
        let live = BackupSpec::from_value(&json!({"storages": {
            "a": {"type": "s3", "s3": s3("new", "pxc/full")},
            "b": {"type": "s3", "s3": s3("other", "pxc")},
        }}))
        .unwrap();
        let find_storage = |recorded: Value| {
            let object = json!({"spec": {"storageName": "a"}, "status": {"s3": recorded}});
            let storage = BackupObject::from_value(&object).find_storage(&live);
            storage.map(|storage| storage.name.as_str())
        };

        assert_eq!(find_storage(s3("new", "pxc/earlier")), Some("a"));
        assert_eq!(find_storage(Value::Null), Some("a"));
        assert_eq!(find_storage(s3("other", "pxc")), Some("b"));
        assert_eq!(find_storage(s3("old", "pxc/full")), None);
        assert_eq!(find_storage(s3("new", "deleted")), None);
    }

    #[test]
    fn missing_fields_stay_empty() {
        let backup = BackupObject::from_value(
            &json!({"metadata": {"name": "mine"}, "spec": {}, "status": {"state": "Odd"}}),
        );
        assert_eq!(
            (backup.schedule.as_deref(), backup.state, backup.pitr_ready),
            (None, BackupState::Other, None)
        );
        assert_eq!(
            (backup.completed_at, backup.s3, backup.error),
            (None, Value::Null, String::new())
        );
        assert_eq!(BackupObject::from_value(&json!({})).state, BackupState::New);
    }

    #[test]
    fn drops_restorable_times_that_may_belong_to_another_cluster() {
        let backup_of_cluster = |cluster: &str| {
            let status = json!({"latestRestorableTime": "2026-11-22T03:00:00Z"});
            json!({"spec": {"pxcCluster": cluster}, "status": status})
        };
        let has_restorable_times = |clusters: [&str; 2], version: &str| {
            BackupObject::from_namespace_list(&clusters.map(backup_of_cluster), version)
                .iter()
                .all(|backup| backup.latest_restorable_time.is_some())
        };

        assert!(
            has_restorable_times(["a", "a"], "1.19.0")
                && has_restorable_times(["a", "b"], "1.20.0")
        );
        assert!(!has_restorable_times(["a", "b"], "1.19.0"));
    }

    #[test]
    fn job_name_and_pod_selector_match_the_operator_version() {
        let backup_named =
            |name: &str| BackupObject::from_value(&json!({"metadata": {"name": name}}));

        // The cut at 63 characters falls right after the dot, which is then trimmed.
        let long_name = format!("{}.b", "a".repeat(59));
        assert_eq!(
            backup_named(&long_name).job_name(),
            format!("xb-{}", "a".repeat(59))
        );

        let selector = |operator: &str, cr: &str| {
            let version = |text| Version::parse(text).ok();
            backup_named("b1")
                .pod_selector(&VersionRules::new(version(operator), version(cr)).unwrap())
        };
        assert_eq!(selector("1.20.0", "1.16.0"), "percona.com/backup-name=b1");
        assert_eq!(selector("1.20.0", "1.15.0"), "backup-name=b1");
        assert_eq!(selector("1.12.0", "1.12.0"), "job-name=xb-b1");
    }
}
