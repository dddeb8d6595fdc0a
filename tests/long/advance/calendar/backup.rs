//! One Backup and its Job, as section 2 of `docs/internals/operator.md` describes them.

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::storage::{BUCKET, Location, Storage};
use crate::advance::judge::truth::{Backup, BackupState, Creator};
use crate::support::kube_api::FakeKubeApi;
use crate::support::live_cluster::{backup_job, backup_pod, failed_container};

pub(super) const USUAL_MINUTES: i64 = 7;
/// The pauses of a Job with the default `backoffLimit` add up to this time.
const RETRY_MINUTES: i64 = 35;
const DATABASE_ERROR: &str = "[ERROR] Backup was unsuccessful: Donor disappeared";

/// A fault of a single backup.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Mishap {
    NeverStarts,
    NeverEnds,
    LosesDonor,
}

/// Whether the operator can start a Backup.
#[derive(Clone, Copy)]
pub(super) enum Gate {
    Open,
    /// Another Backup holds the lock.
    Locked,
    NotReady,
    NoOperator,
}

pub(super) struct BackupJob {
    pub(super) backup: Backup,
    /// The Backup, with the annotations that leeward has added.
    pub(super) object: Value,
    pub(super) mishap: Option<Mishap>,
    /// The prefix of its objects in the bucket.
    pub(super) path: String,
    location: Location,
    uploading_minutes: i64,
    failing_minutes: i64,
    /// The end and the log of the last failed pod.
    failed_pod: Option<(Timestamp, String)>,
}

impl BackupJob {
    pub(super) fn new(
        mut object: Value,
        location: Location,
        creator: Creator,
        now: Timestamp,
    ) -> Self {
        object["metadata"]["creationTimestamp"] = now.to_string().into();
        let cluster = object["spec"]["pxcCluster"].as_str().unwrap();
        Self {
            backup: Backup {
                name: object["metadata"]["name"].as_str().unwrap().to_owned(),
                server: location.server,
                creator,
                state: BackupState::Waiting,
                failed_pods: 0,
                created_at: now,
                ended_at: None,
                restores_until: None,
            },
            path: format!(
                "{}/{cluster}-{}-full",
                location.folder,
                now.strftime("%F-%T")
            ),
            object,
            mishap: None,
            location,
            uploading_minutes: 0,
            failing_minutes: 0,
            failed_pod: None,
        }
    }

    /// Works for a minute. The Job goes on while the cluster is not ready, but the operator neither
    /// creates one nor copies its result.
    pub(super) fn work(
        &mut self,
        storage: &Storage,
        gate: Gate,
        needed_minutes: i64,
        now: Timestamp,
    ) {
        if matches!(
            self.backup.state,
            BackupState::Waiting | BackupState::Queued
        ) {
            self.backup.state = match gate {
                Gate::NoOperator => return,
                _ if self.is_past("startingDeadlineSeconds", now) => {
                    return self.end(BackupState::NeverStarted, now);
                }
                Gate::Locked => BackupState::Queued,
                Gate::Open if self.mishap != Some(Mishap::NeverStarts) => BackupState::Running,
                Gate::Open | Gate::NotReady => BackupState::Waiting,
            };
            return;
        }

        let (error, failure) = match self.mishap {
            Some(Mishap::LosesDonor) => {
                (Some(DATABASE_ERROR.to_owned()), BackupState::DatabaseFailed)
            }
            _ => (storage.backup_error(), BackupState::StorageFailed),
        };
        let result = if self.failing_minutes >= RETRY_MINUTES {
            failure
        } else if self.uploading_minutes >= needed_minutes {
            BackupState::Stored
        } else if self.is_past("activeDeadlineSeconds", now) {
            BackupState::Stopped
        } else {
            self.upload(error, now);
            return;
        };
        if matches!(gate, Gate::Open | Gate::Locked) {
            self.end(result, now);
        }
    }

    fn upload(&mut self, error: Option<String>, now: Timestamp) {
        if let Some(log) = error {
            self.uploading_minutes = 0;
            self.failing_minutes += 1;
            // The pause before a retry doubles from ten seconds to six minutes.
            self.backup.failed_pods = self.failing_minutes.min(5 + self.failing_minutes / 6);
            self.failed_pod = Some((now, log));
        } else if self.mishap != Some(Mishap::NeverEnds) {
            self.uploading_minutes += 1;
        }
    }

    fn is_past(&self, deadline: &str, now: Timestamp) -> bool {
        let seconds = self.object["spec"][deadline].as_i64();
        seconds.is_some_and(|seconds| {
            now > self.backup.created_at + SignedDuration::from_secs(seconds)
        })
    }

    fn end(&mut self, state: BackupState, now: Timestamp) {
        self.backup.state = state;
        self.backup.ended_at = Some(now);
        self.backup.restores_until = Some(now);
    }

    /// Stores the Backup, its Job and its last failed pod.
    pub(super) fn publish(&self, api: &FakeKubeApi) {
        let mut object = self.object.clone();
        let (state, job_failure) = match self.backup.state {
            BackupState::Waiting | BackupState::Queued => return api.put(object),
            BackupState::NeverStarted => {
                object["status"] =
                    json!({"state": "Failed", "error": "starting deadline seconds exceeded"});
                return api.put(object);
            }
            BackupState::Running => ("Running", None),
            BackupState::Stored | BackupState::Lost | BackupState::Unreadable => {
                ("Succeeded", None)
            }
            BackupState::Stopped => ("Failed", Some("DeadlineExceeded")),
            BackupState::StorageFailed | BackupState::DatabaseFailed => {
                ("Failed", Some("BackoffLimitExceeded"))
            }
        };
        object["status"] = json!({"state": state});
        object["status"]["s3"] = self.location.s3.clone();
        object["status"]["destination"] = format!("s3://{BUCKET}/{}", self.path).into();
        if self.backup.has_succeeded() {
            object["status"]["completed"] = json!(self.backup.ended_at);
            return api.put(object);
        }
        api.put(object);

        let name = format!("xb-{}", self.backup.name);
        let mut job = backup_job(&self.backup.name, job_failure);
        job["metadata"]["creationTimestamp"] = json!(self.backup.created_at);
        job["spec"] = json!({"backoffLimit": 10, "activeDeadlineSeconds": self.object["spec"]["activeDeadlineSeconds"]});
        job["status"]["failed"] = self.backup.failed_pods.into();
        let mut objects = vec![job];
        if let Some((time, log)) = &self.failed_pod {
            let time = time.to_string();
            objects.push(backup_pod(
                &name,
                &self.backup.name,
                &time,
                "Failed",
                &failed_container(&time),
            ));
            api.set_pod_log(&name, &format!("{log}\n"));
        }
        for mut object in objects {
            object["metadata"]["namespace"] = "shop".into();
            object["metadata"]["labels"]["percona.com/cluster"] =
                self.object["spec"]["pxcCluster"].clone();
            api.put(object);
        }
    }
}
