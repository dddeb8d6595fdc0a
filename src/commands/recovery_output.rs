//! Converts the outcome of `plan` or `propose` into output, which ends with the next steps.

use std::collections::BTreeSet;

use leeward_core::next_step::by_hand::{self, UserStep};
use leeward_core::plan::selection::warn_unused_flags;
use leeward_core::report::{PlanReport, PullRequestStatus};
use leeward_core::suggestion::{Flag, Hint, Subcommand};

use super::CommandOutput;
use super::session::Session;
use crate::cli::Format;
use crate::workflow::recovery::RecoveryOutcome;

pub(super) fn to_output(
    outcome: RecoveryOutcome,
    session: &Session<'_>,
    format: Format,
) -> CommandOutput {
    let RecoveryOutcome {
        mut report,
        failure,
        notes,
    } = outcome;
    // Warn about flags that have no effect at this stage, unless the user has to apply the plan by
    // hand. Such a plan records no incident in Git, so its later stages need the same flags again.
    if report.manual.is_empty() {
        let unused = warn_unused_flags(session.typed_flags(), report.action, report.stage);
        report.findings.extend(unused);
    }

    let mut steps = Vec::new();
    if format.is_text()
        && failure.is_none()
        && report.manual.is_empty()
        && report.direct_script.is_empty()
    {
        steps = session.complete_steps(choose_steps(&report, session));
        if !steps.is_empty() {
            report.next = None;
        }
    }

    let is_refused = report.clusters.iter().any(|cluster| cluster.is_refused);
    let output = CommandOutput {
        is_failure_in_text: is_refused && format.is_text(),
        ..CommandOutput::from_outcome(&report, format, failure, notes)
    };
    output.with_steps(&drop_context_if_several_sites(steps, &report), false)
}

/// Returns the steps that replace the single next command of a report.
fn choose_steps(report: &PlanReport, session: &Session<'_>) -> Vec<UserStep> {
    let next = match &report.next {
        Some(Hint::Command(command)) => command.as_ref().clone(),
        _ => return Vec::new(),
    };
    if next.is_leeward(Subcommand::Verify) && session.can_advance() {
        return vec![UserStep::Run(by_hand::advance())];
    }

    let is_next_step_known =
        next.is_leeward(Subcommand::Verify) || next.is_leeward(Subcommand::Propose);
    let Some(proposal) = report.proposal.as_ref().filter(|_| !is_next_step_known) else {
        return vec![UserStep::Run(next)];
    };

    let pull = proposal
        .pull_request
        .as_ref()
        .map(|pull| PullRequestStatus {
            number: pull.number,
            url: pull.url.clone(),
            state: pull.state.clone(),
        });
    match session.repeat() {
        // The remote has a forge, but the branch has no pull request yet. Suggest the same command
        // again. `Session::complete_steps` adds `--pr` to it.
        Some(command) if pull.is_none() && session.forge_flags().is_some() => {
            vec![UserStep::Run(command)]
        }
        _ => {
            let mut steps = session.steps_for_branch(&proposal.branch, pull.as_ref());
            let findings = report.clusters.iter().flat_map(|cluster| &cluster.findings);
            if let Some(step) = by_hand::step_before_merge(findings).filter(|_| !steps.is_empty()) {
                steps.insert(0, step);
            }
            steps
        }
    }
}

/// Removes `--context` from the suggested `advance` and `verify` commands if the plan covers more
/// than one site. With that flag, they would skip the clusters on the other sites.
fn drop_context_if_several_sites(mut steps: Vec<UserStep>, report: &PlanReport) -> Vec<UserStep> {
    let contexts: BTreeSet<_> = report
        .clusters
        .iter()
        .map(|cluster| &cluster.outcome.context)
        .collect();
    for step in &mut steps {
        if let UserStep::Run(command) = step
            && (command.is_leeward(Subcommand::Advance) || command.is_leeward(Subcommand::Verify))
            && contexts.len() > 1
        {
            *command = command.clone().without(&[Flag::CONTEXT]);
        }
    }
    steps
}
