//! A live `PerconaXtraDBClusterRestore`, called a Restore for short.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{BackupObject, ClusterState, Meta, parse_time, string_or_empty};

/// The operator stops the cluster within this time after the creation of a valid Restore.
const MAX_VALIDATION_TIME: SignedDuration = SignedDuration::from_mins(10);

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
    /// Whether the status shows that the operator has gone on from the validation to stop the cluster.
    has_passed_validation: bool,
}

impl RestoreObject {
    /// What to do about the result of [`Self::find_interrupted`].
    pub(crate) const INTERRUPTION_HINT: &str = "restore the cluster again, before its schedule's retention deletes the good backups; or check its data and its size, and then take a backup or delete the Restore";

    pub fn from_value(object: &Value) -> Self {
        // The operator saves the cluster's size just before it stops it, and runs its Jobs only
        // afterwards (docs/internals/operator.md 9). Earlier operators save no size, but copy the message
        // that Kubernetes gives a failed Job.
        let status = &object["status"];
        let has_failed_job = string_or_empty(&status["comments"]).contains("backoff limit");
        Self {
            has_passed_validation: status["clusterSize"].is_number() || has_failed_job,
            meta: Meta::from_object(object),
            cluster: string_or_empty(&object["spec"]["pxcCluster"]),
            state: string_or_empty(&object["status"]["state"]),
            completed_at: parse_time(&object["status"]["completed"]),
            spec: object["spec"].clone(),
        }
    }

    /// Returns the Restores whose backups, binlogs and keys are still needed. These are
    /// the unfinished ones, and the failed ones until a later Restore of their cluster has succeeded.
    pub(crate) fn list_pending(restores: &[Self]) -> impl Iterator<Item = &Self> {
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

    /// Returns the newest Restore that has failed after it had stopped `cluster`, whose data may then be
    /// erased or incomplete. It counts until a person restores again or takes a backup. A scheduled
    /// backup or a test backup does not end it, because nobody has looked at what that has saved.
    pub(crate) fn find_interrupted<'a>(
        restores: &'a [Self],
        cluster: &ClusterState,
        backups: &[BackupObject],
    ) -> Option<&'a Self> {
        let successes = backups.iter().filter(|backup| {
            backup.is_restorable() && backup.schedule.is_none() && backup.tested_change.is_none()
        });
        let backed_up_at = successes.filter_map(|backup| backup.meta.created_at).max();
        let since = backed_up_at.max(cluster.meta.created_at);

        restores
            .iter()
            .filter(|restore| {
                restore.cluster == cluster.meta.name && restore.meta.created_at >= since
            })
            .filter(|restore| restore.state != "Failed" || restore.has_stopped(cluster))
            .max_by_key(|restore| restore.meta.created_at)
            .filter(|restore| restore.state == "Failed")
    }

    /// Returns the newest of a cluster's `restores` that has not failed, unless a backup has followed it.
    /// `backed_up_at` is the end of the newest backup, because a Backup waits for a running restore.
    pub(crate) fn find_without_backup<'a>(
        restores: impl Iterator<Item = &'a Self>,
        cluster: &ClusterState,
        backed_up_at: Option<Timestamp>,
    ) -> Option<&'a Self> {
        let since = backed_up_at.max(cluster.meta.created_at);
        restores
            .filter(|restore| {
                if restore.is_finished() {
                    restore.has_succeeded_since(since)
                } else {
                    restore.meta.created_at >= since
                }
            })
            .max_by_key(|restore| restore.meta.created_at)
    }

    fn has_stopped(&self, cluster: &ClusterState) -> bool {
        // Earlier operators do not save the cluster's size, so `has_passed_validation` can be false
        // although the Restore has stopped the cluster. So a stop soon after the Restore's creation
        // counts too. If the conditions show no stop, a paused cluster counts.
        let time_to_stop = self.meta.created_at.and_then(|created| {
            let stopped_at = cluster.first_stop_since(created)?;
            Some(stopped_at.duration_since(created))
        });
        self.has_passed_validation
            || time_to_stop.map_or(cluster.is_paused, |time| time <= MAX_VALIDATION_TIME)
    }

    /// Describes the result of [`Self::find_interrupted`].
    pub(crate) fn describe_interruption(&self) -> String {
        format!(
            "Restore `{}` failed after it had stopped the cluster, so the data may be incomplete",
            self.meta.name
        )
    }

    pub fn is_finished(&self) -> bool {
        matches!(self.state.as_str(), "Succeeded" | "Failed")
    }

    /// Returns whether the operator has started it, and it has not ended.
    pub(crate) fn is_running(&self) -> bool {
        !self.state.is_empty() && !self.is_finished()
    }

    /// Returns when it succeeded, or when it was created if its status has no time.
    pub(crate) fn succeeded_at(&self) -> Option<Timestamp> {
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

    fn restore_at(hour: u8, status: &Value) -> RestoreObject {
        RestoreObject::from_value(&json!({
            "metadata": {"creationTimestamp": format!("2026-11-22T{hour}:00:00Z")},
            "status": status,
        }))
    }

    #[test]
    fn a_restore_that_fails_its_validation_changes_nothing() {
        let stop = |time: &str| json!({"status": {"conditions": [{"type": "stopping", "lastTransitionTime": time}]}});
        let mut paused_later = stop("2026-11-22T15:00:00Z");
        paused_later["spec"]["pause"] = true.into();
        let invalid = json!({"state": "Failed", "comments": "failed to validate restore job"});
        let failed_job =
            json!({"state": "Failed", "comments": "Job has reached the specified backoff limit"});

        for (status, cluster, expected) in [
            (&invalid, json!({}), false),
            (&invalid, stop("2026-11-22T15:00:00Z"), false),
            (&invalid, stop("2026-11-22T12:00:10Z"), true),
            (&invalid, json!({"spec": {"pause": true}}), true),
            (&invalid, paused_later, false),
            (&failed_job, json!({}), true),
            (
                &json!({"state": "Failed", "clusterSize": 3}),
                json!({}),
                true,
            ),
        ] {
            let restores = [restore_at(12, status)];
            let state = ClusterState::from_value(&cluster);
            let found = RestoreObject::find_interrupted(&restores, &state, &[]);
            assert_eq!(found.is_some(), expected, "{status}, {cluster}");
        }
    }

    #[test]
    fn only_a_later_backup_or_restore_settles_an_interrupted_one() {
        let is_interrupted = |later_state: &str, backup_hour: u8| {
            let restores = [
                restore_at(12, &json!({"state": "Failed", "clusterSize": 3})),
                restore_at(13, &json!({"state": later_state})),
            ];
            let backup = BackupObject::from_value(&json!({
                "metadata": {"creationTimestamp": format!("2026-11-22T{backup_hour}:00:00Z")},
                "status": {"state": "Succeeded"},
            }));
            let cluster = ClusterState::from_value(&json!({}));
            RestoreObject::find_interrupted(&restores, &cluster, &[backup]).is_some()
        };

        assert!(is_interrupted("Failed", 11));
        assert!(!is_interrupted("Failed", 14));
        assert!(!is_interrupted("Restoring", 11));
        assert!(!is_interrupted("Succeeded", 11));
    }

    #[test]
    fn a_backup_that_no_person_has_taken_settles_nothing() {
        let restores = [restore_at(
            12,
            &json!({"state": "Failed", "clusterSize": 3}),
        )];
        let cluster = ClusterState::from_value(&json!({}));

        for labels in [
            json!({"percona.com/backup-type": "cron"}),
            json!({"leeward/incident": "retry", "leeward/change": "0a1b2c3d"}),
        ] {
            let backup = BackupObject::from_value(&json!({
                "metadata": {"creationTimestamp": "2026-11-22T13:00:00Z", "labels": labels},
                "status": {"state": "Succeeded"},
            }));
            let found = RestoreObject::find_interrupted(&restores, &cluster, &[backup]);
            assert!(found.is_some(), "{labels}");
        }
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
