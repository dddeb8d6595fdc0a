//! Opens the pull requests that are due, with `propose`. A cluster whose plan fails or is refused
//! is left out, so that it does not hold up the others.

use std::collections::{BTreeMap, BTreeSet};

use super::RunLog;
use super::declined::report_closed;
use super::proposal_spec::ProposalSpec;
use super::snapshot::Snapshot;
use super::task::{Step, Task, await_approval, complete_hint, report_error, report_failure};
use crate::advance::{Progress, Reason, should_wait_for_others};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Stage;
use crate::report::{AdvanceStep, ClusterReport, PullRequestStatus, StepKind};
use crate::suggestion::SuggestedCommand;
use crate::workflow::recovery::RecoveryOutcome;

/// Takes the step of each task whose next stage is due, with one pull request for each incident and
/// stage.
pub(super) fn propose_all(snapshot: &Snapshot<'_>, tasks: &mut [Task<'_>], log: &mut RunLog) {
    let mut batches: BTreeMap<(String, usize), Vec<usize>> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate() {
        if let Step::Propose(next) = &task.step {
            let key = (next.incident.clone(), next.stage.position());
            batches.entry(key).or_default().push(index);
        }
    }

    for ((incident, position), members) in batches {
        let stage = Stage::ALL[position];
        let spec = ProposalSpec {
            incident: Some(incident.clone()),
            stage,
            rescue: None,
        };
        let command = spec.command(snapshot, members.iter().map(|index| tasks[*index].cluster));

        if let Some((reason, event)) =
            find_reason_to_wait(snapshot, &incident, stage, tasks, &members)
        {
            for index in members {
                let progress = Progress::new(reason, summary(&tasks[index])).waiting_for(&event);
                tasks[index].step = Step::Report(progress);
            }
            continue;
        }

        let incidents: Vec<_> = members
            .iter()
            .filter_map(|index| tasks[*index].incident)
            .collect();
        match snapshot.find_declined_stage(&incident, stage, &incidents, &command) {
            Ok(None) => propose(snapshot, &spec, tasks, &members, log),
            Ok(Some(declined)) => {
                let pull = declined.pull_request.as_ref();
                finish_all(tasks, &members, &declined.progress, pull);
            }
            Err(error) => finish_all(tasks, &members, &report_error(&error, &command), None),
        }
    }
}

/// Returns the event that has to come before the pull request of a batch, if there is one.
fn find_reason_to_wait(
    snapshot: &Snapshot<'_>,
    incident: &str,
    stage: Stage,
    tasks: &[Task<'_>],
    members: &[usize],
) -> Option<(Reason, String)> {
    // All clusters share the stage's branch, and a pull request under review should not change.
    let mut proposals = (snapshot.incidents.values().flatten())
        .filter(|open| open.incident.id == incident || open.first_in_chain.id == incident)
        .filter_map(|open| open.proposal.as_ref());
    let under_review = proposals.find_map(|proposal| {
        let pull = proposal.pull_request.as_ref()?;
        (proposal.stage == stage && pull.is_open()).then_some(pull)
    });
    let conflicting = || find_conflicting_pull(incident, stage, tasks, members);
    if let Some(pull) = under_review.or_else(conflicting) {
        return Some((Reason::Approval, format!("approval of {}", pull.url)));
    }

    let current = &tasks[members[0]].incident?.incident;
    let is_at_same_stage = |task: &&Task<'_>| {
        (task.incident).is_some_and(|open| {
            // A cluster without point-in-time recovery fails back from stage protect.
            let fail_back_together = stage == Stage::Failback
                && current.writes_to_target()
                && open.incident.writes_to_target();
            open.incident.id == current.id
                && (open.incident.stage == current.stage || fail_back_together)
        })
    };
    let others = tasks
        .iter()
        .filter(is_at_same_stage)
        .filter_map(Task::reason);
    let ready_at = members
        .iter()
        .filter_map(|index| match &tasks[*index].step {
            Step::Propose(next) => next.ready_at,
            Step::Report(_) | Step::TakeTestBackup(_) => None,
        });

    should_wait_for_others(stage, ready_at.min(), others, snapshot.now).then(|| {
        let event = "the other clusters of the incident".to_owned();
        (Reason::OtherClusters, event)
    })
}

/// Returns an open pull request of another incident that this stage could conflict with. A cleanup
/// edits the kustomization of its root, and a failback removes the later incidents of its cluster.
fn find_conflicting_pull<'a>(
    incident: &str,
    stage: Stage,
    tasks: &'a [Task<'_>],
    members: &[usize],
) -> Option<&'a PullRequestStatus> {
    let ids: BTreeSet<_> = members
        .iter()
        .map(|&index| &tasks[index].cluster.id)
        .collect();
    let roots: BTreeSet<_> = ids.iter().map(|id| &id.root).collect();
    tasks
        .iter()
        .filter(|task| match stage {
            Stage::Cleanup => roots.contains(&task.cluster.id.root),
            Stage::Failback => ids.contains(&task.cluster.id),
            Stage::Protect | Stage::Resume => false,
        })
        .filter(|task| {
            task.new_incident.is_some()
                || task
                    .incident
                    .is_some_and(|open| open.incident.id != incident)
        })
        .find_map(|task| task.pull_request.as_ref().filter(|pull| pull.is_open()))
}

fn summary(task: &Task<'_>) -> String {
    match &task.step {
        Step::Propose(next) => next.summary.clone(),
        Step::Report(_) | Step::TakeTestBackup(_) => String::new(),
    }
}

pub(super) fn finish_all(
    tasks: &mut [Task<'_>],
    members: &[usize],
    progress: &Progress,
    pull: Option<&PullRequestStatus>,
) {
    for index in members {
        tasks[*index].finish(progress.clone(), pull);
    }
}

/// Proposes `spec` for the tasks with the indices `members`, and records the result in them.
pub(super) fn propose(
    snapshot: &Snapshot<'_>,
    spec: &ProposalSpec<'_>,
    tasks: &mut [Task<'_>],
    members: &[usize],
    log: &mut RunLog,
) {
    let clusters: Vec<&Cluster> = members.iter().map(|index| tasks[*index].cluster).collect();
    let command = spec.command(snapshot, clusters.iter().copied());
    let outcome = match spec.run(snapshot, &clusters) {
        Ok(outcome) => outcome,
        Err(error) => {
            let progress = report_error(&error, &command);
            // A remote or a site that is down would only be waited for again.
            if progress.reason == Reason::Refused && members.len() > 1 {
                let plannable = leave_out_failing_plans(snapshot, spec, tasks, members);
                if (1..members.len()).contains(&plannable.len()) {
                    return propose(snapshot, spec, tasks, &plannable, log);
                }
            }
            return finish_all(tasks, members, &progress, None);
        }
    };

    let refused: Vec<&ClusterReport> = (outcome.report.clusters.iter())
        .filter(|cluster| cluster.is_refused)
        .collect();
    let mut accepted = Vec::new();
    for &index in members {
        let cluster = tasks[index].cluster;
        match (refused.iter()).find(|report| cluster.id.matches_selector(&report.cluster)) {
            Some(report) => {
                let command = spec.command(snapshot, [cluster]);
                tasks[index].finish(report_refusal(&report.findings, &command), None);
            }
            None => accepted.push(index),
        }
    }

    if accepted.len() == members.len() {
        record_outcome(snapshot, spec, &outcome, tasks, members, log);
    } else if !accepted.is_empty() {
        propose(snapshot, spec, tasks, &accepted, log);
    }
}

/// Plans each cluster alone, because an error does not say which of them it concerns. Returns those
/// without an error.
fn leave_out_failing_plans(
    snapshot: &Snapshot<'_>,
    spec: &ProposalSpec<'_>,
    tasks: &mut [Task<'_>],
    members: &[usize],
) -> Vec<usize> {
    let mut plannable = Vec::new();
    for &index in members {
        let cluster = tasks[index].cluster;
        match spec.plan(snapshot, &[cluster]) {
            Ok(_) => plannable.push(index),
            Err(error) => {
                let command = spec.command(snapshot, [cluster]);
                tasks[index].finish(report_error(&error, &command), None);
            }
        }
    }
    plannable
}

pub(super) fn report_refusal(findings: &[Finding], command: &SuggestedCommand) -> Progress {
    let refusals = || {
        findings
            .iter()
            .filter(|finding| finding.level == Level::Refuse)
    };
    let messages: Vec<&str> = refusals().map(|finding| finding.message.as_str()).collect();
    Progress::new(Reason::Refused, messages.join("; "))
        .hints(refusals().map(|finding| complete_hint(finding.hint.as_ref(), command)))
}

pub(super) fn record_outcome(
    snapshot: &Snapshot<'_>,
    spec: &ProposalSpec<'_>,
    outcome: &RecoveryOutcome,
    tasks: &mut [Task<'_>],
    members: &[usize],
    log: &mut RunLog,
) {
    let report = &outcome.report;
    let command = spec.command(snapshot, members.iter().map(|index| tasks[*index].cluster));
    if let Some(failure) = &outcome.failure {
        return finish_all(tasks, members, &report_failure(failure, &command), None);
    }

    let result = (report.proposal.as_ref()).and_then(|proposal| proposal.pull_request.as_ref());
    let pull = result.map(|pull| PullRequestStatus {
        number: pull.number,
        url: pull.url.clone(),
        state: pull.state.clone(),
    });
    let title = report.title();
    let message = match (result, &pull) {
        (_, Some(pull)) if pull.is_closed() => {
            let declined = report_closed(pull.clone(), spec.stage, &command);
            return finish_all(tasks, members, &declined.progress, Some(pull));
        }
        // Another run has proposed the stage, and a person has merged it meanwhile.
        _ if report.files.is_empty() || pull.as_ref().is_some_and(|pull| !pull.is_open()) => {
            let message = format!("stage {} is already merged", spec.stage.as_str());
            let progress = Progress::new(Reason::Rollout, message).waiting_for("the next run");
            return finish_all(tasks, members, &progress, None);
        }
        (Some(result), _) => match result.operation.as_str() {
            "created" => Some(format!("Opened {}: {title}", result.url)),
            "none" => None,
            _ => Some(format!("Updated {}: {title}", result.url)),
        },
        (None, _) => Some(format!("Would open a pull request: {title}")),
    };

    if message.is_some() {
        log.findings.extend(report.warnings_for_approver());
    }
    log.steps.extend(message.map(|message| {
        AdvanceStep {
            kind: StepKind::PullRequest,
            message: [std::slice::from_ref(&message), &outcome.notes]
                .concat()
                .join("; "),
            clusters: (members.iter())
                .map(|index| tasks[*index].cluster.id.to_string())
                .collect(),
        }
    }));
    for index in members {
        let task = &mut tasks[*index];
        let progress = match &pull {
            Some(pull) => await_approval(summary(task), pull),
            None => {
                Progress::new(Reason::DryRun, summary(task)).waiting_for("a run without --dry-run")
            }
        };
        task.finish(progress, pull.as_ref());
        task.new_incident = spec.rescue.map(|_| report.incident.clone());
    }
}
