//! Opens the pull requests that are due, with `propose`. A cluster whose plan fails or is refused
//! is left out, so that it does not hold up the others.

use super::RunLog;
use super::declined::report_rejection;
use super::proposal_spec::ProposalSpec;
use super::snapshot::Snapshot;
use super::task::{Task, complete_hint, report_error, report_failure};
use crate::advance::controller::{Rejection, StageGroup, Step, await_approval};
use crate::advance::{Progress, Reason};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::report::{AdvanceStep, ClusterReport, PlanReport, PullRequestStatus, StepKind};
use crate::suggestion::SuggestedCommand;
use crate::workflow::recovery::RecoveryOutcome;
use crate::workflow::shared::new_plan::announce_new_plan;

/// Takes the step of each task whose next stage is due, with one pull request for each incident and
/// stage.
pub(super) fn propose_all(
    snapshot: &Snapshot<'_>,
    groups: Vec<StageGroup>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    for StageGroup {
        incident,
        stage,
        mut members,
        joined,
        conflicts,
    } in groups
    {
        // A new key or a failed request may have ended a task since the decision.
        members.retain(|&index| matches!(tasks[index].step, Step::Propose(_) | Step::Declined(..)));
        if members.is_empty() {
            continue;
        }

        let mut pulls = conflicts
            .iter()
            .filter_map(|&index| tasks[index].pull_request.as_ref());
        let conflicting = pulls.find(|pull| pull.is_open()).cloned();
        let spec = ProposalSpec {
            incident: Some(incident),
            stage,
            rescue: None,
        };

        match (&tasks[members[0]].step, conflicting) {
            (Step::Declined(_, rejection), _) => {
                let command =
                    spec.command(snapshot, members.iter().map(|&index| tasks[index].cluster));
                let progress = report_rejection(rejection, stage, &command);
                let closed = rejection
                    .pull_request
                    .clone()
                    .filter(PullRequestStatus::is_closed);
                finish_all(tasks, &members, &progress, closed.as_ref());
            }
            (_, Some(pull)) => {
                for index in members {
                    tasks[index].step = Step::Report(await_approval(summary(&tasks[index]), &pull));
                }
            }
            (_, None) => {
                members.extend(joined);
                members.sort_unstable();
                propose(snapshot, &spec, tasks, &members, log);
            }
        }
    }
}

fn summary(task: &Task<'_>) -> String {
    match &task.step {
        Step::Propose(next) => next.summary.clone(),
        _ => String::new(),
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
    let hints = refusals().map(|finding| complete_hint(finding.hint.as_ref(), command));

    // Only time has to pass, and the backups work meanwhile.
    if !messages.is_empty() && refusals().all(|finding| finding.id == ids::RESTORE_POINTS_KEPT) {
        return Progress::new(Reason::Backup, messages.join("; "))
            .waiting_for(Progress::END_OF_RETENTION)
            .hints(hints);
    }
    Progress::new(Reason::Refused, messages.join("; ")).hints(hints)
}

/// Asks for a new review if the proposal has added a commit to a pull request that was open already.
fn announce_if_changed(snapshot: &Snapshot<'_>, report: &PlanReport, log: &mut RunLog) {
    if let (Some(forge), Some(proposal)) = (&snapshot.forge, &report.proposal)
        && let Some(pull) = &proposal.pull_request
        && pull.operation != "created"
        && proposal.outcome == "committed"
        && let Some(commit) = snapshot.repository.commit_by_id(&proposal.commit)
    {
        let reason = "another storage has failed, or another cluster needs the change";
        if let Err(error) = announce_new_plan(forge, pull.number, &commit, reason) {
            log.warn(ids::COMMENT_FAILED, &error);
        }
    }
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
            let rejection = Rejection {
                incident: report.incident.clone(),
                proposed_at: None,
                is_obsolete: false,
                pull_request: Some(pull.clone()),
            };
            let progress = report_rejection(&rejection, spec.stage, &command);
            return finish_all(tasks, members, &progress, Some(pull));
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

    announce_if_changed(snapshot, report, log);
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
