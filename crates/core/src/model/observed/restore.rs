//! A live `PerconaXtraDBClusterRestore`, called a Restore for short.

use jiff::Timestamp;
use serde_json::Value;

use super::{Meta, parse_time, string_or_empty};

#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreObject {
    pub meta: Meta,
    /// `spec.pxcCluster`.
    pub cluster: String,
    /// `status.state`, or empty.
    pub state: String,
    /// `status.completed`.
    pub completed_at: Option<Timestamp>,
    /// `spec`, which names the backup and the binlogs to read.
    pub spec: Value,
}

impl RestoreObject {
    pub fn from_value(object: &Value) -> Self {
        Self {
            meta: Meta::from_object(object),
            cluster: string_or_empty(&object["spec"]["pxcCluster"]),
            state: string_or_empty(&object["status"]["state"]),
            completed_at: parse_time(&object["status"]["completed"]),
            spec: object["spec"].clone(),
        }
    }

    /// Returns the Restores whose backups, binlogs and keys are still needed. These are
    /// the unfinished ones, and the failed ones until a later Restore of their cluster has succeeded.
    pub fn list_pending(restores: &[Self]) -> impl Iterator<Item = &Self> {
        let is_superseded = |failed: &Self| {
            restores.iter().any(|other| {
                other.cluster == failed.cluster
                    && other.meta.namespace == failed.meta.namespace
                    && other.state == "Succeeded"
                    && other.meta.created_at > failed.meta.created_at
            })
        };
        restores.iter().filter(move |restore| {
            !restore.is_finished() || (restore.state == "Failed" && !is_superseded(restore))
        })
    }

    pub fn is_finished(&self) -> bool {
        matches!(self.state.as_str(), "Succeeded" | "Failed")
    }

    /// Returns when it succeeded, or when it was created if its status has no time.
    pub fn succeeded_at(&self) -> Option<Timestamp> {
        let ended_at = self.completed_at.or(self.meta.created_at);
        ended_at.filter(|_| self.state == "Succeeded")
    }

    /// Returns whether it has replaced the data that the cluster had at `time`. Times have whole
    /// seconds, so a backup with the time of the restore may be the older of the two.
    pub(crate) fn has_succeeded_since(&self, time: Option<Timestamp>) -> bool {
        self.succeeded_at()
            .is_some_and(|succeeded_at| Some(succeeded_at) >= time)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_failed_restore_is_pending_until_a_later_one_of_its_cluster_succeeds() {
        let restore = |name: &str, cluster: &str, day: u8, state: &str| {
            RestoreObject::from_value(&json!({
                "metadata": {"name": name, "creationTimestamp": format!("2026-11-{day}T06:00:00Z")},
                "spec": {"pxcCluster": cluster},
                "status": {"state": state},
            }))
        };
        let restores = [
            restore("superseded", "db", 20, "Failed"),
            restore("other-cluster", "copy", 20, "Failed"),
            restore("done", "db", 21, "Succeeded"),
            restore("failed", "db", 22, "Failed"),
            restore("running", "db", 23, "Restoring"),
        ];

        let pending = RestoreObject::list_pending(&restores).map(|restore| &restore.meta.name);

        assert_eq!(
            pending.collect::<Vec<_>>(),
            ["other-cluster", "failed", "running"]
        );
    }

    #[test]
    fn a_successful_restore_replaces_the_data_up_to_its_last_second() {
        let has_succeeded_since = |state: &str, time: Option<&str>| {
            let status = json!({"state": state, "completed": "2026-11-22T06:00:00Z"});
            RestoreObject::from_value(&json!({"status": status}))
                .has_succeeded_since(time.map(|time| time.parse().unwrap()))
        };

        assert!(has_succeeded_since("Succeeded", None));
        assert!(has_succeeded_since(
            "Succeeded",
            Some("2026-11-22T06:00:00Z")
        ));
        assert!(!has_succeeded_since(
            "Succeeded",
            Some("2026-11-22T06:00:01Z")
        ));
        assert!(!has_succeeded_since("Failed", None));
    }
}
