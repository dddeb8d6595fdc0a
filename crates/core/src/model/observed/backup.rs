//! A `PerconaXtraDBClusterBackup` as the API server has it (docs/operator.md 1 and 2).

use std::fmt;

use jiff::Timestamp;
use serde_json::Value;

use super::workload::{BACKUP, BACKUP_OLD, JOB};
use super::{Meta, condition, text, time};
use crate::model::location::endpoint_in;
use crate::model::version::{Quirk, Rules, Version};

/// The label that names the schedule, behind five letters of a checksum and a dash (docs/operator.md 2; crVersion 1.16 and newer).
const ANCESTOR: &str = "percona.com/backup-ancestor";
/// The same label of older clusters.
const ANCESTOR_OLD: &str = "ancestor";
/// The label that tells scheduled ones.
const TYPE: &str = "percona.com/backup-type";
/// How long the checksum and its dash are.
const CHECKSUM: usize = 6;
/// The label of a test backup of leeward's with its incident.
pub const INCIDENT_LABEL: &str = "leeward/incident";
/// The label of a test backup of leeward's with the digest of the change that it was made to prove.
pub const CHANGE_LABEL: &str = "leeward/change";

#[derive(Debug, Clone, PartialEq)]
pub struct BackupObject {
    pub meta: Meta,
    /// `spec.pxcCluster`.
    pub cluster: String,
    /// `spec.storageName`.
    pub storage: String,
    /// The schedule that made it, where one did: empty where its name is not known.
    pub schedule: Option<String>,
    /// Whether its schedule is named only by the label of crVersion 1.15 and older.
    pub has_legacy_labels: bool,
    /// What it was made to prove, where leeward made it and says so.
    pub made_for: Option<MadeFor>,
    /// How far it is.
    pub state: BackupState,
    /// `status.error`, empty where there is none: the operator leaves it empty when a Job fails (docs/operator.md 2).
    pub error: String,
    /// `status.completed`.
    pub completed: Option<Timestamp>,
    /// `status.destination`: `s3://bucket/prefix/name`, `pvc/name`, `azure://…`; empty until it is known.
    pub destination: String,
    /// `status.latestRestorableTime`.
    pub restorable: Option<Timestamp>,
    /// Whether binlogs follow it without a gap, where the operator says so (condition `PITRReady`).
    pub pitr_ready: Option<bool>,
    /// `status.s3`, as it is; null where it has none. The endpoint that restores and deletions use.
    pub s3: Value,
    /// `status.verifyTLS`: whether the certificate of that endpoint is checked, where the operator says so.
    pub verifies_tls: Option<bool>,
}

/// What a test backup of leeward's was made to prove.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MadeFor {
    pub incident: String,
    /// The digest of the change as the base had it then.
    pub change: String,
}

/// `status.state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackupState {
    /// The operator has not taken it up.
    New,
    /// It waits for the cluster.
    Suspended,
    /// Its Job is made.
    Starting,
    /// Its Job runs.
    Running,
    /// It failed, for good.
    Failed,
    Succeeded,
    /// A state that is not known here.
    Other,
}

impl BackupState {
    /// Returns whether it changes no more.
    pub fn is_over(self) -> bool {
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
    /// Returns the position of the finalizer that makes the operator delete the data with the object. Without `rules`,
    /// the finalizer of any operator version counts.
    pub fn data_finalizer(&self, rules: Option<&Rules>) -> Option<usize> {
        let honours_legacy = rules.is_none_or(|rules| rules.has(Quirk::HonoursLegacyFinalizer));
        let deletes_data =
            |name: &String| name == "percona.com/delete-backup" || (honours_legacy && name == "delete-s3-backup");
        self.meta.finalizers.iter().position(deletes_data)
    }

    /// Returns the endpoint that the operator wrote down, where it did.
    pub fn endpoint(&self) -> Option<String> {
        let url = self.s3["endpointUrl"].as_str().filter(|url| !url.is_empty())?;
        Some(endpoint_in(url, self.s3["region"].as_str().filter(|region| !region.is_empty())))
    }

    pub fn read(object: &Value) -> Self {
        let spec = &object["spec"];
        let status = &object["status"];
        let labels = &object["metadata"]["labels"];
        Self {
            meta: Meta::read(object),
            cluster: text(&spec["pxcCluster"]),
            storage: text(&spec["storageName"]),
            schedule: schedule(labels),
            has_legacy_labels: labels[ANCESTOR].is_null() && !labels[ANCESTOR_OLD].is_null(),
            made_for: made_for(labels),
            state: state(status["state"].as_str().unwrap_or_default()),
            error: text(&status["error"]),
            completed: time(&status["completed"]),
            destination: text(&status["destination"]),
            restorable: time(&status["latestRestorableTime"]),
            pitr_ready: pitr_ready(status),
            s3: status["s3"].clone(),
            verifies_tls: status["verifyTLS"].as_bool(),
        }
    }

    /// Reads the Backups of a namespace. Up to 1.19, the operator can write the restorable time of one cluster into a Backup of
    /// another (docs/operator.md 9): then none is believed.
    pub fn read_all(objects: &[Value], cr_version: &str) -> Vec<Self> {
        let mut backups: Vec<Self> = objects.iter().map(Self::read).collect();
        let is_shared = backups.iter().any(|backup| backup.cluster != backups[0].cluster);
        if is_shared && Version::parse(cr_version).is_ok_and(|version| version.minor <= 19) {
            for backup in &mut backups {
                backup.restorable = None;
            }
        }
        backups
    }

    /// Returns the name of its Job: at most 63 characters, and a letter or a digit at the end.
    pub fn job(&self) -> String {
        let name: String = format!("xb-{}", self.meta.name).chars().take(63).collect();
        name.trim_end_matches(|last: char| !last.is_ascii_alphanumeric()).to_owned()
    }

    /// Returns the label that its pods have (docs/operator.md 2).
    pub fn selector(&self, rules: &Rules) -> String {
        match (rules.cr.minor, rules.operator.minor) {
            (16.., _) => format!("{BACKUP}={}", self.meta.name),
            (_, 13..) => format!("{BACKUP_OLD}={}", self.meta.name),
            _ => format!("{JOB}={}", self.job()),
        }
    }
}

/// Returns the schedule that made a Backup.
fn schedule(labels: &Value) -> Option<String> {
    let ancestor = [ANCESTOR, ANCESTOR_OLD].iter().find_map(|label| labels[*label].as_str());
    let name = ancestor.and_then(|ancestor| ancestor.get(CHECKSUM..)).filter(|name| !name.is_empty());
    let is_scheduled = labels[TYPE] == "cron" || labels["type"] == "cron";
    name.map(str::to_owned).or_else(|| is_scheduled.then(String::new))
}

/// Returns what a Backup of leeward's was made to prove.
fn made_for(labels: &Value) -> Option<MadeFor> {
    let label = |name: &str| labels[name].as_str().map(str::to_owned);
    Some(MadeFor { incident: label(INCIDENT_LABEL)?, change: label(CHANGE_LABEL)? })
}

/// Returns the state of a word.
fn state(word: &str) -> BackupState {
    use BackupState::{Failed, New, Other, Running, Starting, Succeeded, Suspended};
    let known = [Suspended, Starting, Running, Failed, Succeeded].into_iter().find(|state| state.to_string() == word);
    known.unwrap_or(if word.is_empty() { New } else { Other })
}

/// Returns what the condition `PITRReady` says.
fn pitr_ready(status: &Value) -> Option<bool> {
    match condition(status, "PITRReady")["status"].as_str()? {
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
    fn a_scheduled_backup_names_its_schedule_and_what_it_wrote() {
        let backup = BackupObject::read(&json!({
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
        assert_eq!(backup.completed, "2026-11-22T03:07:00Z".parse().ok());
        assert_eq!((backup.destination.as_str(), &backup.s3["bucket"]), ("s3://a/b", &json!("a")));
        assert_eq!(backup.meta.finalizers, ["percona.com/delete-backup"]);
    }

    #[test]
    fn what_is_absent_is_not_filled_in() {
        let backup = BackupObject::read(&json!({"metadata": {"name": "mine"}, "spec": {}, "status": {"state": "Odd"}}));
        assert_eq!((backup.schedule.as_deref(), backup.state, backup.pitr_ready), (None, BackupState::Other, None));
        assert_eq!((backup.completed, backup.s3, backup.error), (None, Value::Null, String::new()));
        assert_eq!(BackupObject::read(&json!({})).state, BackupState::New);
    }

    #[test]
    fn a_restorable_time_that_may_be_of_another_cluster_is_not_believed() {
        let of = |cluster: &str| json!({"spec": {"pxcCluster": cluster}, "status": {"latestRestorableTime": "2026-11-22T03:00:00Z"}});
        let known = |clusters: [&str; 2], version: &str| {
            BackupObject::read_all(&clusters.map(of), version).iter().all(|backup| backup.restorable.is_some())
        };
        assert!(known(["a", "a"], "1.19.0") && known(["a", "b"], "1.20.0"));
        assert!(!known(["a", "b"], "1.19.0"));
    }

    #[test]
    fn a_job_and_its_pods_are_found_as_each_operator_names_them() {
        let named = |name: &str| BackupObject::read(&json!({"metadata": {"name": name}}));
        let cut = format!("{}.b", "a".repeat(59));
        assert_eq!(named(&cut).job(), format!("xb-{}", "a".repeat(59)));
        let of = |operator: &str, cr: &str| {
            let version = |text| Version::parse(text).ok();
            named("b1").selector(&Rules::new(version(operator), version(cr)).unwrap())
        };
        assert_eq!(of("1.20.0", "1.16.0"), "percona.com/backup-name=b1");
        assert_eq!(of("1.20.0", "1.15.0"), "backup-name=b1");
        assert_eq!(of("1.12.0", "1.12.0"), "job-name=xb-b1");
    }
}
