//! Acts on the deadline of each cluster: the time that `alarmAfterMinutes` allows it to stay
//! without protection. This module records on a Backup when that time began. Once the deadline has
//! passed, it reminds the reviewers and fails the run.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::errors::to_failure;
use leeward_adapters::forge::{Forge, comment_name};
use leeward_core::advance::controller::{Deadline, Step};
use leeward_core::advance::{AdvanceState, Progress, Reason};
use leeward_core::model::finding::ids;
use leeward_core::model::incident::Stage;
use leeward_core::report::{ClusterProgress, reminder_comment};

use super::holds::find_open_pull;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::subject::Subject;
use super::task::{Deadlines, Task};
use super::test_backups::write_records;

const COMMENT_KIND: &str = "reminder";

/// The minimum age of a proposal before its reviewers get a reminder. Until then, the notification
/// about the pull request itself is still recent.
const MIN_WAIT_FOR_REMINDER: SignedDuration = SignedDuration::from_mins(30);

/// Returns a report entry for each cluster that has missed its deadline, unless one of the
/// cluster's tasks already fails the run, and for each whose deadline cannot be recorded.
pub(super) fn enforce_all(
    snapshot: &Snapshot<'_>,
    deadlines: &Deadlines<'_>,
    tasks: &[Task<'_>],
    log: &mut RunLog,
) -> Vec<ClusterProgress> {
    if !snapshot.request.is_dry_run {
        remind_reviewers(snapshot, deadlines, tasks, log);
    }

    let mut alarms = Vec::new();
    for own in tasks.chunk_by(|first, second| first.cluster.id == second.cluster.id) {
        let deadline = &deadlines[&own[0].cluster.id];
        alarms.extend(record_start(snapshot, deadline, own[0].subject, log));
        alarms.extend(report_alarm(snapshot, deadline, own));
    }
    alarms
}

/// Records or clears the start of a deadline. Returns an entry that fails the run if the start
/// cannot be recorded, because later runs would then count from zero and never raise the alarm.
fn record_start(
    snapshot: &Snapshot<'_>,
    deadline: &Deadline,
    subject: &Subject<'_>,
    log: &mut RunLog,
) -> Option<ClusterProgress> {
    if snapshot.request.is_dry_run {
        return None;
    }
    let error = write_records(snapshot, subject, &deadline.records).err()?;

    let mut records = deadline.records.iter();
    if records.all(|record| record.times.is_empty()) {
        let error = error.context("the next deadline may pass too early");
        log.warn(ids::INTEGRITY_NOT_CHECKED, &error);
        return None;
    }
    let failure = to_failure(&error);
    let message = format!(
        "`alarmAfterMinutes` cannot be enforced: {}",
        failure.message
    );
    let progress = Progress::new(Reason::RequestFailed, message).hints(failure.hint);
    Some(Task::new(subject, Step::Report(progress)).into_report(snapshot))
}

/// `tasks` are those of one cluster.
fn report_alarm(
    snapshot: &Snapshot<'_>,
    deadline: &Deadline,
    tasks: &[Task<'_>],
) -> Option<ClusterProgress> {
    let mut alarm = deadline.alarm.clone()?;
    let mut reasons = tasks.iter().filter_map(Task::reason);
    if reasons.any(|reason| reason.state() > AdvanceState::Waiting) {
        return None;
    }

    let mut approvals = tasks.iter().filter(|task| awaits_approval(task));
    if let Some(pull) = approvals.find_map(|task| task.pull_request.as_ref()) {
        alarm.hints = vec![format!("review and merge {}", pull.url).into()];
    }
    Some(Task::new(tasks[0].subject, Step::Report(alarm)).into_report(snapshot))
}

/// Returns whether the task waits for the approval of a pull request. A cleanup does not count,
/// because merging it protects no backups.
fn awaits_approval(task: &Task<'_>) -> bool {
    let is_cleanup =
        find_open_pull(task).is_some_and(|(proposal, _)| proposal.stage == Stage::Cleanup);
    task.reason() == Some(Reason::Approval) && !is_cleanup
}

fn remind_reviewers(
    snapshot: &Snapshot<'_>,
    deadlines: &Deadlines<'_>,
    tasks: &[Task<'_>],
    log: &mut RunLog,
) {
    let Some(forge) = &snapshot.forge else {
        return;
    };

    let mut pulls: BTreeMap<u64, Vec<String>> = BTreeMap::new();
    for task in tasks.iter().filter(|task| awaits_approval(task)) {
        if deadlines[&task.cluster.id].has_passed
            && let Some((proposal, pull)) = find_open_pull(task)
            && let Ok(proposed_at) = proposal.committed_at.parse::<Timestamp>()
            && snapshot.now.duration_since(proposed_at) >= MIN_WAIT_FOR_REMINDER
        {
            pulls
                .entry(pull.number)
                .or_default()
                .push(task.subject.name.clone());
        }
    }

    for (number, mut clusters) in pulls {
        clusters.dedup();
        if let Err(error) = remind_once(forge, number, &clusters) {
            log.warn(ids::COMMENT_FAILED, &error);
        }
    }
}

/// Posts the reminder, unless the pull request already has one. The jobs of all sites use the same
/// comment name, so only the first job posts it.
fn remind_once(forge: &Forge, number: u64, clusters: &[String]) -> anyhow::Result<()> {
    let name = comment_name(COMMENT_KIND, "deadline");
    if !forge.has_comment(number, &name)? {
        forge.sync_comments(number, COMMENT_KIND, &[reminder_comment(&name, clusters)])?;
    }
    Ok(())
}
