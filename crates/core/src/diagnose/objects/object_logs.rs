//! Converts the status of Kubernetes objects (Backups, Jobs, pods, events) into small logs, so that
//! the diagnosis can rank them together with real logs.
//!
//! Log lines are classified by signatures: known messages with an id, such as `backup-fails`.

use jiff::Timestamp;

use super::history::{
    LocationHistory, all_locations, is_collector_failing, is_failing, is_stuck, lacks_collector,
};
use super::observed::{FailedRead, Observed};
use crate::diagnose::evidence::{Log, LogContext, LogOrigin, PodRole};
use crate::diagnose::kubectl::{ObjectStatus, restore_status};
use crate::diagnose::scan::scanner::Scanner;
use crate::model::cause::Confidence;
use crate::model::observed::{
    BackupObject, BackupState, ContainerState, Meta, ObservedEvent, PodState,
};

/// One line of an object's log.
enum StatusLine {
    /// A state with a known meaning. The first field is the id of its signature.
    Known(&'static str, String),
    /// A message from another program, to be matched against all signatures.
    Message(String),
    Object(ObjectStatus),
}

impl Observed {
    /// Returns a log for each object that has something to report, oldest first.
    pub(crate) fn object_logs(&self) -> Vec<Log> {
        let last_successes: Vec<&BackupObject> = all_locations(self)
            .iter()
            .filter_map(|location| LocationHistory::new(self, location).last_good_backup)
            .collect();

        let mut logs = Vec::new();
        for backup in &self.backups {
            let is_last_success = last_successes
                .iter()
                .any(|success| success.meta.name == backup.meta.name);
            if backup.state != BackupState::Succeeded || is_last_success {
                logs.push(self.backup_log(backup));
            }
        }

        for pod in &self.pods {
            logs.push(self.pod_log(pod, self.backup_context(&pod.backup, pod.meta.created_at)));
        }

        for job in &self.jobs {
            if let Some(failure) = &job.failure {
                let context = self.backup_context(&job.backup, job.meta.created_at);
                let line = StatusLine::Message(format!("Failed: {failure}"));
                logs.push(build_log(
                    format!("Job {}", job.meta.name),
                    context,
                    vec![line],
                ));
            }
        }

        for pod in &self.collectors {
            logs.push(self.pod_log(pod, self.collector_context(pod)));
        }

        logs.extend(self.events.iter().filter_map(|event| self.event_log(event)));
        logs.extend(self.unbound_claim_logs());
        logs.extend(self.cluster_log());
        logs.extend(self.failed_restore_log());
        logs.extend(self.missed_run_logs());

        logs.retain(|log| log.line_count > 0);
        logs.sort_by_key(|log| log.context.time);
        logs
    }

    /// Returns the log context for an object that belongs to the Backup named `backup`.
    pub(super) fn backup_context(&self, backup: &str, time: Option<Timestamp>) -> LogContext {
        let storage = self.backup(backup).map(|backup| backup.storage.clone());
        LogContext {
            source: LogOrigin::ObjectStatus,
            backup: Some(backup.to_owned()),
            storage,
            time,
            ..LogContext::default()
        }
    }

    /// Returns the log context for a pod of the binlog collector.
    ///
    /// A stuck pod gets the time at which the objects were read, so that its errors never count as
    /// outdated. A backup that has succeeded since they began may have used another bucket.
    pub(super) fn collector_context(&self, pod: &PodState) -> LogContext {
        let last_exit = pod
            .containers
            .iter()
            .filter_map(|container| container.terminated_at)
            .max();
        self.binlog_context(if is_stuck(pod, self.read_at) {
            Some(self.read_at)
        } else {
            last_exit.or(pod.meta.created_at)
        })
    }

    /// Returns a log context for the storage that receives the binlogs.
    fn binlog_context(&self, time: Option<Timestamp>) -> LogContext {
        let storage = self
            .backup_spec
            .as_ref()
            .and_then(|spec| spec.active_pitr_storage())
            .map(str::to_owned);
        LogContext {
            source: LogOrigin::ObjectStatus,
            storage,
            time,
            is_from_collector: true,
            ..LogContext::default()
        }
    }

    /// Reports the error message and state of a Backup.
    fn backup_log(&self, backup: &BackupObject) -> Log {
        let mut context = self.backup_context(&backup.meta.name, backup.ended_at());
        let mut lines = Vec::new();
        if !backup.error.is_empty() && backup.state != BackupState::Succeeded {
            // The name of the field marks the text as an error, whatever its wording.
            lines.push(StatusLine::Message(format!(
                "status.error: {}",
                backup.error
            )));
        }

        if backup.state == BackupState::Succeeded {
            // A log that belongs to a successful Backup counts as outdated. Attach this log only to
            // the storage, so that the success remains evidence.
            context.backup = None;
            lines.push(StatusLine::Known(
                "backup-succeeded",
                "status.state: Succeeded".to_owned(),
            ));
        } else if is_failing(self, backup) {
            let text = format!("does not succeed, status.state: {}", backup.state);
            lines.push(StatusLine::Known("backup-fails", text));
        }

        build_log(backup_log_name(backup), context, lines)
    }

    /// Reports why a pod is stuck or has restarted. The log of a healthy pod is empty.
    fn pod_log(&self, pod: &PodState, context: LogContext) -> Log {
        let mut lines = Vec::new();
        let has_restarted = pod
            .containers
            .iter()
            .any(|container| container.restarts > 0);
        if is_stuck(pod, self.read_at) || has_restarted {
            if !pod.scheduling_error.is_empty() {
                let text = format!("FailedScheduling: {}", pod.scheduling_error);
                lines.push(StatusLine::Known("unschedulable", text));
            }
            lines.extend(
                pod.containers
                    .iter()
                    .flat_map(container_problems)
                    .map(StatusLine::Message),
            );
        }

        build_log(format!("pod {}", pod.meta.name), context, lines)
    }

    /// Reports a warning event, if it concerns an object of a backup or of the binlog collector.
    fn event_log(&self, event: &ObservedEvent) -> Option<Log> {
        let backup = match event.kind.as_str() {
            "Pod" => self
                .pods
                .iter()
                .find(|pod| pod.meta.name == event.name)
                .map(|pod| pod.backup.clone()),
            "Job" => self
                .jobs
                .iter()
                .find(|job| job.meta.name == event.name)
                .map(|job| job.backup.clone()),
            "PersistentVolumeClaim" => self.backup_of_claim(&event.name),
            "PerconaXtraDBClusterBackup" => self
                .backup(&event.name)
                .map(|backup| backup.meta.name.clone()),
            _ => None,
        };

        let collector_name = format!("{}-pitr", self.name);
        let is_collector_pod = self
            .collectors
            .iter()
            .any(|pod| pod.meta.name == event.name);
        let is_collector_workload = ["Deployment", "ReplicaSet"].contains(&event.kind.as_str())
            && event.name.starts_with(&collector_name);
        let is_collector = is_collector_pod || is_collector_workload;
        let context = match backup {
            Some(backup) => self.backup_context(&backup, event.last_seen),
            None if is_collector => self.binlog_context(event.last_seen),
            None => return None,
        };
        let repetitions = if event.count > 1 {
            format!(" ({} times)", event.count)
        } else {
            String::new()
        };
        let name = format!("event of {} {}", event.kind, event.name);
        let line = StatusLine::Message(format!("{}: {}{repetitions}", event.reason, event.message));

        Some(build_log(name, context, vec![line]))
    }

    /// Returns the name of the Backup that a volume claim belongs to. The claim's name starts with
    /// `xb-<backup>`. The longest match wins, because one Backup's name may be a prefix of
    /// another's.
    fn backup_of_claim(&self, claim: &str) -> Option<String> {
        let owns_claim =
            |backup: &&BackupObject| claim.starts_with(&format!("xb-{}", backup.meta.name));
        let backup = self
            .backups
            .iter()
            .filter(owns_claim)
            .max_by_key(|backup| backup.meta.name.len())?;
        Some(backup.meta.name.clone())
    }

    /// Reports the unbound volume claims that keep a backup pod pending.
    fn unbound_claim_logs(&self) -> impl Iterator<Item = Log> {
        self.claims
            .iter()
            .filter(|claim| claim.phase != "Bound")
            .filter_map(|claim| {
                let backup = self.backup_of_claim(&claim.meta.name)?;
                let blocks_pod = self
                    .pods_of(&backup)
                    .any(|pod| pod.phase == "Pending" && is_stuck(pod, self.read_at));
                if !blocks_pod {
                    return None;
                }

                let class = if claim.storage_class.is_empty() {
                    "default"
                } else {
                    &claim.storage_class
                };
                let line = format!(
                    "persistentvolumeclaim \"{}\" is {}, StorageClass {class}",
                    claim.meta.name, claim.phase
                );
                let context = self.backup_context(&backup, claim.meta.created_at);
                let name = format!("PersistentVolumeClaim {}", claim.meta.name);

                Some(build_log(
                    name,
                    context,
                    vec![StatusLine::Known("no-volume-claim", line)],
                ))
            })
    }

    /// Reports the state of a cluster that is not ready. Its messages may be stale, so they are
    /// never certain evidence.
    fn cluster_log(&self) -> Option<Log> {
        let cluster = self
            .cluster
            .as_ref()
            .filter(|cluster| !cluster.is_paused && !cluster.state.is_empty())?;
        if cluster.is_ready() {
            return None;
        }

        let mut lines = Vec::new();
        if cluster.is_in_error() {
            lines.extend(cluster.messages.iter().cloned().map(StatusLine::Message));
        }

        // `not-ready` blames the database. `backup-fails` records a failure without a cause.
        lines.push(if self.is_database_only_explanation() {
            StatusLine::Known(
                "not-ready",
                format!(
                    "cluster is not ready for backup: status.state: {}",
                    cluster.state
                ),
            )
        } else {
            StatusLine::Known(
                "backup-fails",
                format!("does not succeed, status.state: {}", cluster.state),
            )
        });

        let context = LogContext {
            source: LogOrigin::ObjectStatus,
            time: Some(self.read_at),
            max_confidence: Some(Confidence::Likely),
            ..LogContext::default()
        };
        let name = format!("PerconaXtraDBCluster {}", self.name);

        Some(build_log(name, context, lines))
    }

    /// Reports a Restore that has failed after the cluster was stopped.
    fn failed_restore_log(&self) -> Option<Log> {
        let restore = self.failed_restore.as_ref()?;
        let meta = Meta::from_object(restore);
        let comments = restore["status"]["comments"].as_str().unwrap_or_default();
        let status = restore_status(
            Some(&self.namespace),
            &meta.name,
            &self.name,
            "Failed",
            Some(comments),
        );
        let context = LogContext {
            source: LogOrigin::ObjectStatus,
            time: Some(self.read_at),
            ..LogContext::default()
        };
        let lines = vec![
            StatusLine::Object(status),
            StatusLine::Message(comments.to_owned()),
        ];
        Some(build_log(format!("Restore {}", meta.name), context, lines))
    }

    /// Returns whether only the database can explain why the cluster is not ready.
    ///
    /// A crashing binlog collector puts the cluster in state `error` even if the database is
    /// healthy (docs/internals/operator.md 9). A failed read could hide such a crash.
    fn is_database_only_explanation(&self) -> bool {
        let mentions_collector =
            |message: &String| message.contains("binlog collector") || message.contains("-pitr");
        let is_collector_blamed = self
            .cluster
            .iter()
            .flat_map(|cluster| &cluster.messages)
            .any(mentions_collector);
        // The operator's pods only repeat the errors of others, so they cannot hide a cause.
        let may_hide_cause =
            |failed_read: &FailedRead| failed_read.label != PodRole::Operator.pods_label();
        let has_failing_backup = all_locations(self).iter().any(|location| {
            !LocationHistory::new(self, location)
                .failing_backups
                .is_empty()
        });
        let is_collector_down = is_collector_failing(self) || lacks_collector(self);

        !is_collector_blamed
            && !has_failing_backup
            && !is_collector_down
            && !self.failed_reads.iter().any(may_hide_cause)
    }

    /// Reports scheduled runs for which the operator created no Backup.
    fn missed_run_logs(&self) -> impl Iterator<Item = Log> {
        self.missed_runs.iter().filter_map(|schedule| {
            let runs = schedule.missed_runs.as_ref()?;
            // `missed_runs` only has schedules with at least one such run.
            let further_count = runs.skipped_count - 1;
            let further_runs = if further_count > 0 {
                format!(", and for {further_count} more")
            } else {
                String::new()
            };
            let line = format!(
                "no Backup object for the run due {}{further_runs}",
                runs.first_skipped_at?
            );
            let storage = Some(schedule.storage.clone());
            let context = LogContext {
                source: LogOrigin::ObjectStatus,
                storage,
                time: runs.last_skipped_at,
                ..LogContext::default()
            };

            Some(build_log(
                format!("schedule {}", schedule.name),
                context,
                vec![StatusLine::Known("no-run", line)],
            ))
        })
    }
}

pub(in crate::diagnose) fn backup_log_name(backup: &BackupObject) -> String {
    format!("Backup {}", backup.meta.name)
}

/// Describes why a container is waiting or has failed.
fn container_problems(container: &ContainerState) -> Vec<String> {
    let mut problems = Vec::new();
    if let Some((reason, message)) = &container.waiting {
        let separator = if message.is_empty() { "" } else { ": " };
        problems.push(format!(
            "container {} waits: {reason}{separator}{message}",
            container.name
        ));
    }

    if let Some((code, reason)) = &container.terminated
        && *code != 0
    {
        problems.push(format!(
            "container {} ended with {code}: {reason}",
            container.name
        ));
    }

    problems
}

fn build_log(name: String, context: LogContext, lines: Vec<StatusLine>) -> Log {
    let single_line = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");

    let mut scanner = Scanner::with_context(name, context);
    for line in lines {
        match line {
            StatusLine::Known(signature, text) => {
                scanner.feed_known_line(&[signature], &single_line(&text));
            }
            StatusLine::Object(status) => scanner.feed_status(status),
            StatusLine::Message(text) => scanner.feed((single_line(&text) + "\n").as_bytes()),
        }
    }
    scanner.finish()
}
