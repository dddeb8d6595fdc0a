//! The fields of live Jobs, pods, leases and events that explain why a backup does not finish.

use jiff::Timestamp;
use serde_json::Value;

use super::{BackupObject, Meta, count_or_zero, find_condition, parse_time, string_or_empty};
use crate::model::shell::kubectl_command;
use crate::suggestion::SuggestedCommand;

/// The label with the name of a pod's Backup, from crVersion 1.16 on
/// (docs/internals/operator.md 2).
pub(super) const BACKUP_NAME_LABEL: &str = "percona.com/backup-name";
pub(super) const LEGACY_BACKUP_NAME_LABEL: &str = "backup-name";
/// Up to operator 1.12, only this label links a pod to its Backup.
pub(super) const JOB_NAME_LABEL: &str = "job-name";

#[derive(Debug, Clone, PartialEq)]
pub struct JobState {
    pub meta: Meta,
    /// The name of the Job's Backup according to its labels, or empty.
    pub backup: String,
    /// The number of failed pods.
    pub failed_pod_count: u32,
    /// `spec.backoffLimit`.
    pub backoff_limit: Option<u32>,
    /// The reason of the condition `Failed` if it is true, such as `BackoffLimitExceeded` or
    /// `DeadlineExceeded`.
    pub failure: Option<String>,
    /// Whether the condition `Complete` is true.
    pub is_complete: bool,
    /// When one of these two conditions became true.
    pub finished_at: Option<Timestamp>,
    /// The label selector for its pods. The operator sets its own, so they lack the usual `job-name`.
    pub pod_selector: Option<String>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct PodState {
    pub meta: Meta,
    /// The name of the pod's Backup according to its labels, or empty.
    pub backup: String,
    /// `status.phase`.
    pub phase: String,
    /// The scheduler's message if the pod cannot be scheduled, or empty.
    pub scheduling_error: String,
    /// The init containers, followed by the others.
    pub containers: Vec<ContainerState>,
}

/// A container of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContainerState {
    pub name: String,
    pub image: String,
    pub restarts: u32,
    pub is_running: bool,
    /// The start of the current run.
    pub started_at: Option<Timestamp>,
    /// The reason, such as `CrashLoopBackOff`, and the message of a waiting container.
    pub waiting: Option<(String, String)>,
    /// The exit code and reason of the latest termination, even if the container has been restarted
    /// since.
    pub terminated: Option<(i64, String)>,
    pub terminated_at: Option<Timestamp>,
}

/// A Kubernetes event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObservedEvent {
    /// The kind of the involved object.
    pub(crate) kind: String,
    /// The name of the involved object.
    pub(crate) name: String,
    pub(crate) reason: String,
    pub(crate) message: String,
    pub(crate) count: u32,
    pub(crate) last_seen: Option<Timestamp>,
}

/// The Lease that stops backups from running in parallel (docs/internals/operator.md 12.7).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseState {
    pub meta: Meta,
    /// `<name>-<uid>` of the Backup that holds the lease, or empty.
    pub holder: String,
}

impl JobState {
    /// Returns a command that stops a Job by shortening its deadline. Deleting the Job or its
    /// Backup is unsafe (docs/internals/operator.md 12.9).
    pub(crate) fn stop_command(job: &str, namespace: &str) -> Option<SuggestedCommand> {
        let patch = kubectl_command("patch", "job", job, Some(namespace))?;
        Some(
            patch
                .flag("--type", "merge")
                .flag("-p", r#"{"spec":{"activeDeadlineSeconds":1}}"#),
        )
    }

    pub fn is_finished(&self) -> bool {
        self.is_complete || self.failure.is_some()
    }

    pub fn from_value(object: &Value) -> Self {
        let status = &object["status"];
        let failed_condition = find_condition(status, "Failed");
        let complete_condition = find_condition(status, "Complete");
        let pod_selector = object["spec"]["selector"]["matchLabels"]
            .as_object()
            .map(|labels| {
                let terms: Vec<String> = labels
                    .iter()
                    .map(|(name, value)| format!("{name}={}", string_or_empty(value)))
                    .collect();
                terms.join(",")
            });
        Self {
            meta: Meta::from_object(object),
            backup: owning_backup(object),
            failed_pod_count: count_or_zero(&status["failed"]),
            backoff_limit: object["spec"]["backoffLimit"]
                .as_u64()
                .and_then(|limit| u32::try_from(limit).ok()),
            failure: (failed_condition["status"] == "True")
                .then(|| string_or_empty(&failed_condition["reason"])),
            is_complete: complete_condition["status"] == "True",
            finished_at: [failed_condition, complete_condition]
                .into_iter()
                .filter(|condition| condition["status"] == "True")
                .find_map(|condition| parse_time(&condition["lastTransitionTime"])),
            pod_selector,
        }
    }
}

impl PodState {
    pub fn from_value(object: &Value) -> Self {
        let status = &object["status"];
        let scheduled_condition = find_condition(status, "PodScheduled");
        let container_statuses = ["initContainerStatuses", "containerStatuses"]
            .into_iter()
            .filter_map(|field| status[field].as_array())
            .flatten();
        Self {
            meta: Meta::from_object(object),
            backup: owning_backup(object),
            phase: string_or_empty(&status["phase"]),
            scheduling_error: if scheduled_condition["status"] == "False" {
                string_or_empty(&scheduled_condition["message"])
            } else {
                String::new()
            },
            containers: container_statuses
                .map(|status| ContainerState::from_status(status, &object["spec"]))
                .collect(),
        }
    }
}

impl ContainerState {
    /// Reads an entry of `containerStatuses`.
    fn from_status(status: &Value, pod_spec: &Value) -> Self {
        // The status may name the image by its digest, or by any other tag that the node has for it.
        let declared = ["initContainers", "containers"]
            .into_iter()
            .filter_map(|field| pod_spec[field].as_array())
            .flatten()
            .find(|container| container["name"] == status["name"]);
        let image = declared.and_then(|container| container.get("image"));

        let waiting = &status["state"]["waiting"];
        let terminated = [&status["state"], &status["lastState"]]
            .into_iter()
            .map(|state| &state["terminated"])
            .find(|details| details.is_object());

        Self {
            name: string_or_empty(&status["name"]),
            image: string_or_empty(image.unwrap_or(&status["image"])),
            restarts: count_or_zero(&status["restartCount"]),
            is_running: status["state"]["running"].is_object(),
            started_at: parse_time(&status["state"]["running"]["startedAt"]),
            waiting: waiting.is_object().then(|| {
                (
                    string_or_empty(&waiting["reason"]),
                    string_or_empty(&waiting["message"]),
                )
            }),
            terminated: terminated.map(|terminated| {
                (
                    terminated["exitCode"].as_i64().unwrap_or_default(),
                    string_or_empty(&terminated["reason"]),
                )
            }),
            terminated_at: terminated.and_then(|terminated| parse_time(&terminated["finishedAt"])),
        }
    }
}

impl ObservedEvent {
    /// Reads an event of `v1` or `events.k8s.io/v1`. The two APIs name most fields differently.
    pub(crate) fn from_value(object: &Value) -> Self {
        let involved_object = if object["regarding"].is_object() {
            &object["regarding"]
        } else {
            &object["involvedObject"]
        };
        let series = &object["series"];
        let counts = [
            &object["count"],
            &series["count"],
            &object["deprecatedCount"],
        ]
        .map(count_or_zero);

        let times = [
            &object["lastTimestamp"],
            &series["lastObservedTime"],
            &object["eventTime"],
            &object["deprecatedLastTimestamp"],
            &object["metadata"]["creationTimestamp"],
        ];
        let message = if object["message"].is_string() {
            &object["message"]
        } else {
            &object["note"]
        };

        Self {
            kind: string_or_empty(&involved_object["kind"]),
            name: string_or_empty(&involved_object["name"]),
            reason: string_or_empty(&object["reason"]),
            message: string_or_empty(message),
            // An event that happened once may have no count.
            count: counts.into_iter().max().unwrap_or_default().max(1),
            last_seen: times.into_iter().find_map(parse_time),
        }
    }
}

impl LeaseState {
    pub fn from_value(object: &Value) -> Self {
        Self {
            meta: Meta::from_object(object),
            holder: string_or_empty(&object["spec"]["holderIdentity"]),
        }
    }

    pub(crate) fn is_held_by(&self, backup: &BackupObject) -> bool {
        self.holder == format!("{}-{}", backup.meta.name, backup.meta.uid)
    }

    /// Returns a command that deletes the lease. Deleting its Backup instead could delete the
    /// backup's data.
    pub(crate) fn release_command(&self, namespace: &str) -> Option<SuggestedCommand> {
        kubectl_command("delete", "lease", &self.meta.name, Some(namespace))
    }
}

/// Returns the name of the Backup that a Job or pod belongs to, or an empty string.
fn owning_backup(object: &Value) -> String {
    let labels = &object["metadata"]["labels"];
    let backup_name = [BACKUP_NAME_LABEL, LEGACY_BACKUP_NAME_LABEL]
        .into_iter()
        .find_map(|label| labels[label].as_str());

    // The operator names a Backup's Job `xb-<backup>`.
    backup_name
        .or_else(|| labels[JOB_NAME_LABEL].as_str()?.strip_prefix("xb-"))
        .unwrap_or_default()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_image_of_a_container_comes_from_the_spec() {
        let pod = PodState::from_value(&json!({
            "spec": {"containers": [
                {"name": "proxy", "image": "proxy:2"},
                {"name": "operator", "image": "operator:1.20.0"},
            ]},
            "status": {"containerStatuses": [{"name": "operator", "image": "sha256:0a1b"}]},
        }));

        assert_eq!(pod.containers[0].image, "operator:1.20.0");
    }

    #[test]
    fn parses_why_a_pod_is_not_running() {
        let pod = PodState::from_value(&json!({
            "metadata": {"name": "xb-1", "labels": {"percona.com/backup-name": "b1"}},
            "status": {"phase": "Pending",
                "conditions": [{"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available"}],
                "containerStatuses": [{"name": "xtrabackup", "restartCount": 2,
                    "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}},
                    "lastState": {"terminated": {"exitCode": 1, "reason": "Error", "finishedAt": "2026-11-22T03:00:00Z"}}}]}
        }));

        assert_eq!(
            (pod.backup.as_str(), pod.scheduling_error.as_str()),
            ("b1", "0/3 nodes are available")
        );

        let container = &pod.containers[0];
        assert_eq!(
            container.waiting,
            Some(("CrashLoopBackOff".to_owned(), "back-off".to_owned()))
        );
        assert_eq!(
            (container.restarts, container.terminated.clone()),
            (2, Some((1, "Error".to_owned())))
        );
        assert_eq!(container.terminated_at, "2026-11-22T03:00:00Z".parse().ok());
    }

    #[test]
    fn a_job_fails_only_by_its_condition() {
        let running = JobState::from_value(
            &json!({"spec": {"backoffLimit": 10}, "status": {"failed": 3, "active": 1}}),
        );
        assert_eq!(
            (
                running.failed_pod_count,
                running.failure,
                running.backoff_limit
            ),
            (3, None, Some(10))
        );

        let conditions =
            json!([{"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"}]);
        let failed = JobState::from_value(&json!({"status": {"conditions": conditions}}));
        assert_eq!(failed.failure.as_deref(), Some("BackoffLimitExceeded"));
    }

    #[test]
    fn both_event_apis_give_the_same_result() {
        let old = ObservedEvent::from_value(
            &json!({"involvedObject": {"kind": "Pod", "name": "p"}, "type": "Warning",
            "reason": "Failed", "message": "m", "count": 4, "lastTimestamp": "2026-11-22T03:00:00Z"}),
        );
        let new = ObservedEvent::from_value(
            &json!({"regarding": {"kind": "Pod", "name": "p"}, "type": "Warning",
            "reason": "Failed", "note": "m", "series": {"count": 4, "lastObservedTime": "2026-11-22T03:00:00Z"}}),
        );
        assert_eq!(old, new);
    }
}
