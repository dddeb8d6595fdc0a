//! Selects the container logs to read for a diagnosis, and the lines of the operator's log that
//! concern one cluster.

use jiff::Timestamp;

use super::history::{LocationHistory, all_locations};
use super::observed::{BACKUPS_LABEL, Observed};
use crate::diagnose::evidence::{ContainerLogId, LogContext, LogOrigin, PodRole};
use crate::diagnose::text::log_time::LogTime;
use crate::model::cause::Confidence;
use crate::model::observed::{BackupState, ContainerState, PodState};

/// How many failing Backups are inspected for each location.
const MAX_FAILING_BACKUPS: usize = 3;
/// The container that runs the backup.
const BACKUP_CONTAINER: &str = "xtrabackup";

impl Observed {
    /// Returns the logs of the backup pods (oldest first), the binlog collector and the operator.
    /// Containers that have never started have no log and are skipped.
    pub fn logs_to_read(&self) -> Vec<ContainerLogId> {
        let backups = self.backups_to_inspect();
        let mut logs = Vec::new();
        for pod in self
            .pods
            .iter()
            .filter(|pod| backups.contains(&pod.backup.as_str()))
        {
            for container in &pod.containers {
                if has_started(container)
                    && (container.name == BACKUP_CONTAINER || has_failed(container))
                {
                    logs.push(log_id(PodRole::Backup, pod, container));
                }
            }
        }

        for pod in &self.collectors {
            for container in pod
                .containers
                .iter()
                .filter(|container| has_started(container))
            {
                let current = log_id(PodRole::Collector, pod, container);
                if container.restarts > 0 {
                    logs.push(ContainerLogId {
                        is_previous: true,
                        ..current.clone()
                    });
                }
                logs.push(current);
            }
        }

        for pod in &self.operators {
            if let Some(container) = pod.containers.iter().find(|container| container.is_running) {
                logs.push(log_id(PodRole::Operator, pod, container));
            }
        }

        logs
    }

    /// Returns the Backup, storage and time that a container's log belongs to.
    pub fn log_context(&self, log_id: &ContainerLogId) -> LogContext {
        let find_pod =
            |pods: &[PodState]| pods.iter().find(|pod| pod.meta.name == log_id.pod).cloned();
        let context = match log_id.role {
            PodRole::Backup => find_pod(&self.pods)
                .map(|pod| self.backup_context(&pod.backup, pod.meta.created_at)),
            PodRole::Collector => {
                find_pod(&self.collectors).map(|pod| self.collector_context(&pod))
            }
            // The operator may only be repeating an error from the storage or the database.
            PodRole::Operator => Some(LogContext {
                max_confidence: Some(Confidence::Likely),
                ..LogContext::default()
            }),
        };

        LogContext {
            source: LogOrigin::Container,
            ..context.unwrap_or_default()
        }
    }

    /// Returns the names of the newest failing Backups at each location, and of the last failed one
    /// even if a success followed it. If Backups could not be read, the names come from the newest
    /// pods.
    fn backups_to_inspect(&self) -> Vec<&str> {
        if self.failed_to_read(BACKUPS_LABEL) {
            let mut names: Vec<&str> = self
                .pods
                .iter()
                .rev()
                .map(|pod| pod.backup.as_str())
                .collect();
            names.dedup();
            names.truncate(MAX_FAILING_BACKUPS);
            return names;
        }

        let mut backups = Vec::new();
        for location in all_locations(self) {
            let failing = LocationHistory::new(self, &location).failing_backups;
            let excess = failing.len().saturating_sub(MAX_FAILING_BACKUPS);
            backups.extend(failing.into_iter().skip(excess));
            backups.extend(
                self.backups_at(&location)
                    .rfind(|backup| backup.state == BackupState::Failed),
            );
        }

        backups
            .into_iter()
            .map(|backup| backup.meta.name.as_str())
            .collect()
    }
}

/// Identifies the current log of a container.
fn log_id(role: PodRole, pod: &PodState, container: &ContainerState) -> ContainerLogId {
    ContainerLogId {
        role,
        namespace: pod.meta.namespace.clone(),
        pod: pod.meta.name.clone(),
        container: container.name.clone(),
        is_previous: false,
    }
}

fn has_failed(container: &ContainerState) -> bool {
    container
        .terminated
        .as_ref()
        .is_some_and(|(code, _)| *code != 0)
}

/// Returns whether a container ever ran.
fn has_started(container: &ContainerState) -> bool {
    container.is_running || container.terminated.is_some() || container.restarts > 0
}

/// Selects the lines of the operator's log that concern one cluster and are not older than its last
/// successful backup.
pub struct OperatorLogFilter {
    /// A line must contain one of these, such as `"name":"cluster1"`.
    names: Vec<String>,
    /// A line must also contain this, such as `"namespace":"pxc"`.
    namespace: String,
    /// The last success on any storage.
    since: Option<Timestamp>,
}

impl OperatorLogFilter {
    /// Creates a filter for the observed cluster and its Backups.
    pub fn new(observed: &Observed) -> Self {
        let cluster_fields =
            ["name", "cluster"].map(|field| format!("\"{field}\":\"{}\"", observed.name));
        let backups = observed
            .backups
            .iter()
            .map(|backup| format!("\"name\":\"{}\"", backup.meta.name));
        let successful = observed
            .backups
            .iter()
            .filter(|backup| backup.state == BackupState::Succeeded);

        Self {
            names: cluster_fields.into_iter().chain(backups).collect(),
            namespace: format!("\"namespace\":\"{}\"", observed.namespace),
            since: successful.filter_map(|backup| backup.completed_at).max(),
        }
    }

    /// Returns whether `line` passes the filter.
    pub fn matches(&self, line: &str) -> bool {
        // The operator's console format has a space after each colon, and its JSON format has none.
        let compact = line.replace("\": \"", "\":\"");
        let is_old = self
            .since
            .zip(LogTime::from_line(line))
            .is_some_and(|(since, time)| time.at < since);
        compact.contains(&self.namespace)
            && self.names.iter().any(|name| compact.contains(name))
            && !is_old
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_skips_old_lines_and_other_clusters() {
        let filter = OperatorLogFilter {
            names: vec!["\"name\":\"db\"".to_owned()],
            namespace: "\"namespace\":\"pxc\"".to_owned(),
            since: "2026-11-22T03:00:00Z".parse().ok(),
        };
        for (line, expected) in [
            (
                r#"2026-11-22T03:00:01.000Z ERROR x {"namespace": "pxc", "name": "db", "error": "y"}"#,
                true,
            ),
            (
                r#"2026-11-22T02:59:59.000Z ERROR x {"namespace": "pxc", "name": "db", "error": "y"}"#,
                false,
            ),
            (
                r#"{"level":"error","ts":"2026-11-22T03:00:01.000Z","namespace":"pxc","name":"db"}"#,
                true,
            ),
            (
                r#"{"level":"error","ts":1763780399.9,"namespace":"pxc","name":"db"}"#,
                false,
            ),
            (r#"{"level":"error","namespace":"pxc","name":"db"}"#, true),
            (r#"{"namespace":"pxc","name":"other"}"#, false),
            (r#"{"namespace":"other","name":"db"}"#, false),
            ("goroutine 1 [running]:", false),
        ] {
            assert_eq!(filter.matches(line), expected, "{line}");
        }
    }
}
