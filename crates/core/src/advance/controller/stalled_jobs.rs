//! Finds a Backup that looks as if it were running, although its Job makes no progress.

use jiff::{SignedDuration, Timestamp};

use super::reconciler::Reconciler;
use super::risk::Risk;
use super::verdict::MAX_OPERATOR_DELAY;
use super::{BackupJob, Fact};
use crate::model::evidence::Evidence;
use crate::model::observed::{BackupObject, PodState};
use crate::model::symptoms::MAX_START_DELAY;
use crate::verify::PodHealth;

/// A Secret or an image that comes with the same merge as a backup arrives within this time.
const MAX_CONTAINER_DELAY: SignedDuration = SignedDuration::from_mins(10);

impl<'a> Reconciler<'a> {
    pub(super) fn find_stalled_job(&self) -> Result<Option<Risk<'a>>, Fact> {
        for backup in self.live.backups {
            let job = self.find_job(backup)?;
            let risk = job.and_then(|job| check_job(backup, job, self.run.now));
            if risk.is_some() {
                return Ok(risk);
            }
        }
        Ok(None)
    }

    /// Returns the evidence that the running Backups make progress. The operator creates a Job
    /// within seconds.
    pub(super) fn list_job_evidence(&self) -> Result<Vec<Evidence>, Fact> {
        let is_unread = matches!(self.cluster.facts.backup_jobs, Some(Err(_)));
        let mut evidence = vec![Evidence::from_read(
            "the Jobs of the running Backups",
            !is_unread,
        )];
        for backup in self.live.backups {
            let is_job_due = backup.has_active_job()
                && has_lasted(backup.meta.created_at, MAX_OPERATOR_DELAY, self.run.now);
            if is_job_due && self.find_job(backup)?.is_none() {
                let reason = format!("the running Backup `{}` has no Job", backup.meta.name);
                evidence.push(Evidence::Missing(reason));
            }
        }
        Ok(evidence)
    }

    /// Returns `None` if the Backup is not running, or if its Job does not exist or was not read.
    fn find_job(&self, backup: &BackupObject) -> Result<Option<&'a BackupJob>, Fact> {
        if !backup.has_active_job() {
            return Ok(None);
        }
        let jobs = self.cluster.facts.backup_jobs.as_ref();
        let jobs = jobs.ok_or(Fact::BackupJobs)?.as_ref().ok();
        Ok(jobs.and_then(|jobs| jobs.get(&backup.meta.name)))
    }

    /// Returns how many attempts of an unfinished Backup have failed, or `None` if that is unknown.
    pub(super) fn count_failed_pods(&self, backup: &BackupObject) -> Result<Option<u32>, Fact> {
        let job = self.find_job(backup)?;
        let is_unread = matches!(self.cluster.facts.backup_jobs, Some(Err(_)));
        if is_unread && backup.has_active_job() {
            return Ok(None);
        }
        Ok(Some(job.map_or(0, |job| job.state.failed_pod_count)))
    }
}

/// Returns whether a state has lasted for `limit`. It has if its start is unknown.
fn has_lasted(since: Option<Timestamp>, limit: SignedDuration, now: Timestamp) -> bool {
    since.is_none_or(|since| now.duration_since(since) >= limit)
}

fn check_job<'a>(backup: &'a BackupObject, job: &BackupJob, now: Timestamp) -> Option<Risk<'a>> {
    if job.state.is_finished() {
        let is_overdue = has_lasted(job.state.finished_at, MAX_OPERATOR_DELAY, now);
        return is_overdue.then_some(Risk::ResultMissing(backup));
    }

    let is_overdue = |pod: &&PodState| {
        // A new node can take longer than a new Secret.
        let limit = if pod.scheduling_error.is_empty() {
            MAX_CONTAINER_DELAY
        } else {
            MAX_START_DELAY
        };
        pod.phase == "Pending" && has_lasted(pod.meta.created_at, limit, now)
    };
    let mut overdue = job.pods.iter().filter(is_overdue);
    let pod = overdue.find_map(PodHealth::find_start_failure)?;
    Some(Risk::PodBlocked(backup, pod))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::observed::JobState;

    const START: &str = "2026-11-22T03:00:00Z";

    fn describe(job_status: &Value, pod_status: &Value, minutes: i64) -> Option<String> {
        let backup = BackupObject::from_value(&json!({
            "metadata": {"name": "nightly"},
            "status": {"state": "Running"},
        }));
        let pod = json!({"metadata": {"creationTimestamp": START}, "status": pod_status});
        let job = BackupJob {
            state: JobState::from_value(&json!({"status": job_status})),
            pods: vec![PodState::from_value(&pod)],
        };
        let now = START.parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes);
        check_job(&backup, &job, now).map(|risk| risk.to_string())
    }

    #[test]
    fn a_job_that_has_ended_without_a_result_names_the_operator() {
        for kind in ["Failed", "Complete"] {
            let ended = json!({"conditions": [{"type": kind, "status": "True", "lastTransitionTime": START}]});

            assert_eq!(describe(&ended, &Value::Null, 9), None);
            assert_eq!(
                describe(&ended, &Value::Null, 10).unwrap(),
                "the Job of Backup `nightly` has ended, but the operator has not recorded its result"
            );
        }
    }

    #[test]
    fn a_pod_gets_limited_time_to_start() {
        let waiting = |reason: &str| json!({"phase": "Pending", "containerStatuses": [{"state": {"waiting": {"reason": reason}}}]});
        let unscheduled = json!({"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False", "message": "no node"}]});

        for (pod, minutes, expected) in [
            (&waiting("CreateContainerConfigError"), 9, false),
            (&waiting("CreateContainerConfigError"), 10, true),
            (&waiting("ImagePullBackOff"), 10, true),
            (&waiting("ContainerCreating"), 10, false),
            (&unscheduled, 29, false),
            (&unscheduled, 30, true),
            (&json!({"phase": "Running"}), 600, false),
        ] {
            let risk = describe(&Value::Null, pod, minutes);
            assert_eq!(risk.is_some(), expected, "{pod} after {minutes} minutes");
        }
    }
}
