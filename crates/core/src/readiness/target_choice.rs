//! Chooses among the targets of one cluster, by their order, their plans and their probes.

use super::{OutageRehearsal, ProvenRecovery, RehearsalError};
use crate::failure::Failure;
use crate::model::config::Config;
use crate::model::finding::{Finding, Level, ids};

/// A target that a cluster could move to.
#[derive(Clone, Copy)]
pub struct TargetCandidate<'a> {
    pub(crate) rehearsal: &'a OutageRehearsal,
    /// `None` if the probe has found nothing, or has not run.
    pub(crate) probe: Option<&'a Finding>,
}

/// The target to propose.
pub struct TargetChoice<'a> {
    pub rehearsal: &'a OutageRehearsal,
    pub recovery: &'a ProvenRecovery,
    /// Why the earlier candidates were skipped, and what the probe has found.
    pub findings: Vec<Finding>,
}

/// The reason why a cluster gets no pull request.
#[derive(PartialEq)]
pub enum TargetObstacle {
    PlanFailed(Failure),
    PlanRefused(Vec<Finding>),
    TargetUnusable(Vec<Finding>),
}

/// Chooses the first candidate that passes its probe, or else the first whose probe is inconclusive.
///
/// # Errors
/// Returns the obstacles of all candidates if none can be used.
pub fn choose_target<'a>(
    candidates: &[TargetCandidate<'a>],
) -> Result<TargetChoice<'a>, TargetObstacle> {
    let usable = candidates
        .iter()
        .enumerate()
        .filter_map(|(index, candidate)| Some((index, candidate, candidate.usable_recovery()?)));
    let best = usable.min_by_key(|(_, candidate, _)| !candidate.has_passed());
    let Some((index, chosen, recovery)) = best else {
        return Err(combine_obstacles(candidates));
    };

    let mut findings: Vec<Finding> = candidates[..index]
        .iter()
        .flat_map(TargetCandidate::problems)
        .map(|problem| {
            Finding::warn(
                ids::TARGET_SKIPPED,
                format!("a preferred target was skipped: {}", problem.message),
            )
        })
        .collect();
    findings.extend(chosen.probe.cloned());
    Ok(TargetChoice {
        rehearsal: chosen.rehearsal,
        recovery,
        findings,
    })
}

/// Removes the candidates that are no reason to leave the target `buffer`: those that come after it
/// in `targetOrder`, and all of them unless one is known to work.
pub(crate) fn keep_better_targets(
    candidates: &mut Vec<TargetCandidate<'_>>,
    config: &Config,
    buffer: &str,
) {
    if let Some(position) = config.target_position(buffer) {
        candidates.retain(|candidate| {
            config.target_position(&candidate.rehearsal.target) < Some(position)
        });
    }
    if !candidates.iter().any(TargetCandidate::has_passed) {
        candidates.clear();
    }
}

fn combine_obstacles(candidates: &[TargetCandidate<'_>]) -> TargetObstacle {
    let plan_errors: Vec<&RehearsalError> = candidates
        .iter()
        .filter_map(|candidate| candidate.rehearsal.outcome.as_ref().err())
        .collect();
    match plan_errors.first() {
        // If no plan passes, the cause is usually the cluster, and the same for each target.
        Some(error) if plan_errors.len() == candidates.len() => match error {
            RehearsalError::Failed(failure) => TargetObstacle::PlanFailed(failure.clone()),
            RehearsalError::Refused(findings) => TargetObstacle::PlanRefused(findings.clone()),
        },
        _ => {
            let problems = candidates.iter().flat_map(TargetCandidate::problems);
            TargetObstacle::TargetUnusable(problems.collect())
        }
    }
}

impl<'a> TargetCandidate<'a> {
    /// Returns whether the plan is proven, and the probe has found no reason for doubt.
    fn has_passed(&self) -> bool {
        self.rehearsal.outcome.is_ok() && self.probe.is_none_or(|probe| probe.level == Level::Note)
    }

    fn usable_recovery(&self) -> Option<&'a ProvenRecovery> {
        let is_refused = self.probe.is_some_and(|probe| probe.level == Level::Refuse);
        match &self.rehearsal.outcome {
            Ok(recovery) if !is_refused => Some(recovery),
            _ => None,
        }
    }

    /// Returns the problems of the plan or the probe. Each message names the target.
    fn problems(&self) -> Vec<Finding> {
        let refusal = |reason: &str| {
            let target = &self.rehearsal.target;
            let message = format!("a failover to `{target}` is refused: {reason}");
            Finding::refuse(ids::TARGET_UNUSABLE, message)
        };
        match &self.rehearsal.outcome {
            Ok(_) => Vec::from_iter(self.probe.cloned()),
            Err(RehearsalError::Failed(failure)) => vec![refusal(&failure.message)],
            Err(RehearsalError::Refused(findings)) => findings
                .iter()
                .map(|finding| refusal(&finding.message))
                .collect(),
        }
    }
}
