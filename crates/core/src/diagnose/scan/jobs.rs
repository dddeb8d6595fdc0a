//! Assigns a job to the lines of a log that do not show one themselves.

use crate::diagnose::evidence::{Log, MatchedLines};
use crate::diagnose::parse::{Client, Step};
use crate::diagnose::probe::results::is_probe;
use crate::model::job::Job;

impl Log {
    pub(super) fn assign_jobs(&mut self) {
        let jobs: Vec<Option<Job>> = self
            .sightings
            .iter()
            .map(|matched| self.find_job(matched))
            .collect();
        for (matched, job) in self.sightings.iter_mut().zip(jobs) {
            matched.job = job;
            // The recoverer, which replays binlogs, writes its errors in the format of the
            // collector. Correct the lines that were attributed to the collector for that reason.
            matched.is_from_collector &= job != Some(Job::PointInTimeRecovery);
        }
    }

    fn find_job(&self, matched: &MatchedLines) -> Option<Job> {
        if is_probe(&self.name) {
            return None;
        }
        if self.context.is_from_collector {
            return Some(Job::Collector);
        }
        if self.context.backup.is_some() {
            return Some(Job::Backup);
        }
        if matched.job.is_some() {
            return matched.job;
        }

        match self.find_nearest_job(matched) {
            Some(Job::PointInTimeRecovery) => Some(Job::PointInTimeRecovery),
            _ if matched.is_from_collector => Some(Job::Collector),
            Some(job) => Some(job),
            None if self.last_chunk_upload.is_some() || is_upload_of_script(matched) => {
                Some(Job::Backup)
            }
            None => self.last_binlog_upload.map(|_| Job::Collector),
        }
    }

    /// Returns the job of the closest earlier line of the same pod, or else of the closest later one.
    fn find_nearest_job(&self, matched: &MatchedLines) -> Option<Job> {
        let position = matched.last_position;
        self.sightings
            .iter()
            .filter(|other| other.job.is_some() && other.writer_pod == matched.writer_pod)
            .flat_map(|other| {
                [
                    (other.first_position, other.job),
                    (other.last_position, other.job),
                ]
            })
            .min_by_key(|(other, _)| (*other > position, other.abs_diff(position)))
            .and_then(|(_, job)| job)
    }
}

/// Returns whether the lines report a failed upload by a client that the operator's scripts run.
/// That identifies a backup, because no other script uploads.
fn is_upload_of_script(matched: &MatchedLines) -> bool {
    let fields = &matched.latest_line.fields;
    fields.step == Some(Step::Upload)
        && matches!(
            fields.client,
            Some(Client::Xbcloud | Client::AwsCli | Client::Mc)
        )
}
