//! The names of a drill's objects, and the results that `drill` stores and `check` reads.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::duration::{format_duration, format_time};
use super::object::ObjectId;
use super::observed::Meta;
use crate::failure::{Failure, refused};
use crate::suggestion::Hint;

/// The name of the copy (the temporary cluster that a drill restores into), its Restore, its check
/// Job, and the `ConfigMap` with the results. The API server allows only one object with a name, so
/// the copy is also the lock that keeps two drills from running at once.
pub const NAME: &str = "leeward-drill";

/// The claim that the copy's `StatefulSet` creates.
pub const CLAIM_NAME: &str = "datadir-leeward-drill-pxc-0";

/// The annotation with the drilled cluster's `NAMESPACE/NAME` on each object that a drill creates.
pub const SOURCE_ANNOTATION: &str = "leeward/drill-source";

/// The time in which the objects of a finished drill have to disappear.
pub(crate) const CLEANUP_LIMIT: SignedDuration = SignedDuration::from_mins(30);

/// Returns the `NAMESPACE/NAME` of the drilled cluster, if a drill has created `object`.
pub fn source_of(object: &Value) -> Option<&str> {
    let metadata = &object["metadata"];
    let source = metadata["annotations"][SOURCE_ANNOTATION].as_str();
    source.filter(|_| metadata["name"] == NAME)
}

/// The results of the drills on one site.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DrillRecords {
    /// When drills were set up.
    pub created_at: Option<Timestamp>,
    /// By `NAMESPACE/NAME`.
    pub clusters: BTreeMap<String, DrillRecord>,
    resource_version: Value,
}

/// The results of the drills of one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrillRecord {
    /// The latest drill that has ended.
    pub(crate) last_attempt: DrillAttempt,
    /// The latest drill that has passed; null if none has.
    pub(crate) last_success: Option<ProvenRestore>,
}

/// A drill that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct DrillAttempt {
    /// When its result was recorded.
    pub(crate) finished_at: Timestamp,
    /// The UID of its copy; null if it failed before it created one.
    pub(crate) copy_uid: Option<String>,
    /// Null if it passed.
    pub(crate) failure: Option<DrillFailure>,
}

/// A restore whose result has passed the checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProvenRestore {
    /// The name of the Backup.
    pub(crate) backup: String,
    /// The name of its storage.
    pub(crate) storage: String,
    /// When the operator's last Job ended.
    pub(crate) restored_at: Timestamp,
    /// The time up to which the data was proven; null if it is not known.
    pub(crate) restored_until: Option<Timestamp>,
    /// The time from the creation of the Restore to `restored_at`.
    pub(crate) duration_seconds: i64,
    /// The number of SQL checks that ran.
    pub(crate) sql_checks: usize,
    /// A description of each part that the drill skipped.
    pub(crate) limitations: Vec<String>,
}

/// The reason why a drill failed. It never contains data of the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrillFailure {
    /// The stable id of the cause.
    pub(crate) cause: String,
    /// The part that has to be fixed.
    pub(crate) fault: Fault,
    /// The cause, for people.
    #[serde(rename = "fact")]
    pub(crate) message: String,
    /// The remedy.
    pub(crate) hint: Option<Hint>,
}

/// The part that made a drill fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fault {
    /// The backup or its binlogs do not restore the data.
    Backup,
    /// The drill's namespace, key or settings. The backup may be good.
    Setup,
    /// The evidence does not show which.
    Unknown,
}

impl DrillRecords {
    /// Returns the `ConfigMap` with the results. The set-up creates it without data.
    pub fn object_id(namespace: &str) -> ObjectId {
        ObjectId::namespaced("", "v1", "ConfigMap", namespace, NAME)
    }

    /// Parses the `ConfigMap`, which has one JSON document for each `NAMESPACE.NAME`.
    pub fn from_config_map(object: &Value) -> Result<Self, Failure> {
        let meta = Meta::from_object(object);
        let mut clusters = BTreeMap::new();
        for (key, text) in object["data"].as_object().into_iter().flatten() {
            let Ok(record) = serde_json::from_str(text.as_str().unwrap_or_default()) else {
                let message = format!(
                    "entry `{key}` of ConfigMap `{}/{NAME}` is not the result of a drill",
                    meta.namespace
                );
                return Err(refused(message).hint("remove that entry"));
            };
            clusters.insert(key.replacen('.', "/", 1), record);
        }

        Ok(Self {
            created_at: meta.created_at,
            clusters,
            resource_version: object["metadata"]["resourceVersion"].clone(),
        })
    }

    /// Returns the record of a cluster after a drill. A failure keeps the last success.
    pub fn after_attempt(
        &self,
        cluster: &str,
        copy_uid: Option<String>,
        result: Result<ProvenRestore, DrillFailure>,
        finished_at: Timestamp,
    ) -> DrillRecord {
        let previous = self.clusters.get(cluster);
        let (last_success, failure) = match result {
            Ok(proven) => (Some(proven), None),
            Err(failure) => (
                previous.and_then(|record| record.last_success.clone()),
                Some(failure),
            ),
        };
        DrillRecord {
            last_attempt: DrillAttempt {
                finished_at,
                copy_uid,
                failure,
            },
            last_success,
        }
    }

    /// Returns the merge patch that stores a record. It fails if another run has stored one since
    /// these were read.
    pub fn to_patch(&self, cluster: &str, record: &DrillRecord) -> Value {
        json!({
            "metadata": {"resourceVersion": self.resource_version},
            "data": {cluster.replacen('/', ".", 1): json!(record).to_string()},
        })
    }

    /// Returns whether an object of a drill should be gone by `now`.
    pub(crate) fn is_left_behind(
        &self,
        object: &Meta,
        timeout: SignedDuration,
        now: Timestamp,
    ) -> bool {
        let Some(created_at) = object.created_at else {
            return false;
        };

        let recorded_ends = self
            .clusters
            .values()
            .map(|record| &record.last_attempt)
            .filter(|attempt| attempt.copy_uid.as_ref() == Some(&object.uid))
            .map(|attempt| attempt.finished_at);
        let mut ends = recorded_ends.chain(object.deletion_requested_at);
        now.duration_since(created_at) > timeout + CLEANUP_LIMIT
            || ends.any(|end| now.duration_since(end) > CLEANUP_LIMIT)
    }
}

impl ProvenRestore {
    /// Returns, for example, "restored backup `b` in 12 min, up to 2026-11-22 10:41 UTC".
    pub(crate) fn describe(&self) -> String {
        let duration = format_duration(self.duration_seconds);
        let text = format!("restored backup `{}` in {duration}", self.backup);
        match self.restored_until {
            Some(time) => format!("{text}, up to {}", format_time(time)),
            None => text,
        }
    }
}

impl Fault {
    pub(crate) fn describe(self) -> &'static str {
        match self {
            Self::Backup => "the backup is at fault",
            Self::Setup => "the drill's set-up is at fault",
            Self::Unknown => "either the backup or the drill's set-up may be at fault",
        }
    }
}
