//! Opens the pull requests that are due, with `propose`. A cluster whose plan fails or is refused
//! is left out, so that it does not hold up the others.

use leeward_adapters::errors::to_failure;
use leeward_core::advance::controller::{Rejection, StageGroup, Step};
use leeward_core::failure::FailureKind;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::ids;
use leeward_core::report::{AdvanceStep, ClusterReport, PlanReport, PullRequestStatus, StepKind};

use super::outcome::Outcome;
use super::proposal_spec::ProposalSpec;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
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
        // Skip the tasks that already have an outcome, because of a key replacement or a failed
        // request earlier in this run.
        members.retain(|&index| {
            matches!(
                tasks[index].pending_step(),
                Some(Step::Propose(_) | Step::Declined(..))
            )
        });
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

        match (tasks[members[0]].pending_step(), conflicting) {
            (Some(Step::Declined(_, rejection)), _) => {
                let command =
                    spec.command(snapshot, members.iter().map(|&index| tasks[index].cluster));
                let outcome = Outcome::Declined {
                    rejection: rejection.clone(),
                    stage,
                    command,
                };
                let closed = rejection
                    .pull_request
                    .clone()
                    .filter(PullRequestStatus::is_closed);
                record_all(tasks, &members, &outcome, closed.as_ref());
            }
            (_, Some(pull)) => {
                for index in members {
                    let summary = summary(&tasks[index]);
                    tasks[index].record(Outcome::Proposed {
                        summary,
                        pull: pull.clone(),
                    });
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
    match task.pending_step() {
        Some(Step::Propose(next)) => next.summary.clone(),
        _ => String::new(),
    }
}

/// Records the same result of a proposal for the tasks with the indices `members`.
pub(super) fn record_all(
    tasks: &mut [Task<'_>],
    members: &[usize],
    outcome: &Outcome,
    pull: Option<&PullRequestStatus>,
) {
    for index in members {
        tasks[*index].record_proposal(outcome.clone(), pull);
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
    let recovery = match spec.run(snapshot, &clusters) {
        Ok(recovery) => recovery,
        Err(error) => {
            // Try again without the clusters whose plan fails. Do not retry after an external
            // failure, because each attempt would wait again for the remote or site that is down.
            if to_failure(&error).kind != FailureKind::External && members.len() > 1 {
                let plannable = leave_out_failing_plans(snapshot, spec, tasks, members);
                if (1..members.len()).contains(&plannable.len()) {
                    return propose(snapshot, spec, tasks, &plannable, log);
                }
            }
            return record_all(tasks, members, &Outcome::from_error(&error, command), None);
        }
    };

    let refused: Vec<&ClusterReport> = (recovery.report.clusters.iter())
        .filter(|cluster| cluster.is_refused)
        .collect();
    let mut accepted = Vec::new();
    for &index in members {
        let cluster = tasks[index].cluster;
        match (refused.iter()).find(|report| cluster.id.matches_selector(&report.cluster)) {
            Some(report) => {
                let command = spec.command(snapshot, [cluster]);
                let findings = report.findings.clone();
                tasks[index].record_proposal(Outcome::Refused { findings, command }, None);
            }
            None => accepted.push(index),
        }
    }

    if accepted.len() == members.len() {
        record_outcome(snapshot, spec, &recovery, tasks, members, log);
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
                tasks[index].record_proposal(Outcome::from_error(&error, command), None);
            }
        }
    }
    plannable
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
    recovery: &RecoveryOutcome,
    tasks: &mut [Task<'_>],
    members: &[usize],
    log: &mut RunLog,
) {
    let report = &recovery.report;
    let command = spec.command(snapshot, members.iter().map(|index| tasks[*index].cluster));
    if let Some(failure) = recovery.failure.clone() {
        return record_all(tasks, members, &Outcome::Failed { failure, command }, None);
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
            let outcome = Outcome::Declined {
                rejection,
                stage: spec.stage,
                command,
            };
            return record_all(tasks, members, &outcome, Some(pull));
        }
        _ if report.files.is_empty() || pull.as_ref().is_some_and(|pull| !pull.is_open()) => {
            return record_all(tasks, members, &Outcome::AlreadyMerged(spec.stage), None);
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
            message: [std::slice::from_ref(&message), &recovery.notes]
                .concat()
                .join("; "),
            clusters: (members.iter())
                .map(|index| tasks[*index].cluster.id.to_string())
                .collect(),
        }
    }));
    for index in members {
        let task = &mut tasks[*index];
        let summary = summary(task);
        let outcome = match pull.clone() {
            Some(pull) => Outcome::Proposed { summary, pull },
            None => Outcome::Skipped(summary),
        };
        task.record_proposal(outcome, pull.as_ref());
        task.new_incident = spec.rescue.map(|_| report.incident.clone());
    }
}
