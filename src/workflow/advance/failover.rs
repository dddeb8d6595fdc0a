//! Proposes the failovers and buffers of a run, with one pull request for each failed server and
//! target.
//!
//! Each cluster first goes through the rehearsal of `check`, and its targets are probed. One without
//! a usable target is left out. It needs a person, unless its backups already go to a buffer.

use std::collections::BTreeMap;

use super::diagnosis::Diagnoser;
use super::incident_ids::IncidentIds;
use super::proposal_spec::{ProbedTarget, ProposalSpec, RescueSpec};
use super::proposals::{self, finish_all, report_refusal};
use super::rescue::{RescueGroup, Trigger};
use super::snapshot::Snapshot;
use super::targets::ProbeFindings;
use super::task::{Task, report_failure};
use super::{RunLog, targets};
use crate::failure::refused;
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::incident::{Action, Stage};
use crate::readiness::{
    TargetCandidate, TargetObstacle, check_target_choice, choose_target, keep_better_targets,
};
use crate::report::DiagnosisReport;
use crate::s3::{S3Location, StalledServers};
use crate::suggestion::{ArgumentValue, Arguments, Flag, Hint, placeholder};
use crate::workflow::recovery::{
    KeyOptions, RehearsedCluster, ServerFailure, ServerFailures, rehearse_failures,
};

/// # Errors
/// Fails before any proposal if the base cannot be read.
pub(super) fn propose_all(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    groups: &[RescueGroup<'_>],
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) -> anyhow::Result<()> {
    let mut ids = IncidentIds::new(snapshot)?;
    let clusters = rehearse(snapshot, groups, tasks)?;
    let rehearsal = Rehearsal {
        findings: targets::probe_all(snapshot, diagnoser, clusters.values()),
        clusters,
        stalled: &diagnoser.probes.stalled,
    };

    let mut left_out = Vec::new();
    for group in groups {
        let (batches, obstacles) = rehearsal.split_into_batches(group, tasks);
        for batch in batches {
            batch.propose(group, &mut ids, tasks, log);
        }
        left_out.extend(obstacles.into_iter().map(|clusters| (group, clusters)));
    }
    for (group, clusters) in left_out {
        clusters.report(group, &mut ids, tasks);
    }
    Ok(())
}

fn rehearse(
    snapshot: &Snapshot<'_>,
    groups: &[RescueGroup<'_>],
    tasks: &[Task<'_>],
) -> anyhow::Result<BTreeMap<ClusterId, RehearsedCluster>> {
    let mut failures = ServerFailures::new();
    for group in groups {
        // With `targetOrder`, the probes decide again for each cluster that fails later.
        let follows_others = group.failure().is_some() && !snapshot.config().has_target_order();
        let chosen_target = snapshot.chosen_target(group).filter(|_| follows_others);
        for task in group.members.iter().map(|&index| &tasks[index]) {
            let own_target = group
                .proposed_incident(task)
                .map(|incident| &incident.destination.target);
            let failure = ServerFailure {
                endpoint: group.endpoint.clone(),
                chosen_target: own_target.or(chosen_target).cloned(),
                prefers_buffer: group.action == Action::Buffer,
                reads_site: task.is_read,
            };
            failures.insert(task.cluster.id.clone(), failure);
        }
    }

    let spec = ProposalSpec {
        incident: None,
        stage: Stage::Protect,
        rescue: None,
    };
    let mut request = spec.to_request(snapshot, &[])?;
    request.repository = snapshot.fetched.clone();
    // The probes test the keys, so the planner needs none.
    request.keys = KeyOptions::default();
    rehearse_failures(snapshot.workspace, &request, &failures, snapshot.now)
}

/// The plans of all failing clusters, and the results of probing their targets.
struct Rehearsal<'a> {
    clusters: BTreeMap<ClusterId, RehearsedCluster>,
    findings: ProbeFindings,
    stalled: &'a StalledServers,
}

/// The tasks that have the same obstacle.
struct LeftOut {
    obstacle: TargetObstacle,
    members: Vec<usize>,
}

impl LeftOut {
    fn report(self, group: &RescueGroup<'_>, ids: &mut IncidentIds<'_>, tasks: &mut [Task<'_>]) {
        // The action follows from the target that the person chooses.
        let mut command = group.command(tasks, &self.members).without(&[Flag::ACTION]);
        // `propose` refuses to replace the other clusters on their branch.
        if self.members.len() < group.members.len() {
            command = command.flag(
                Flag::INCIDENT,
                ArgumentValue::known_or(ids.reserve(group).ok(), "ID"),
            );
        }

        let progress = match self.obstacle {
            TargetObstacle::PlanFailed(failure) => report_failure(&failure, &command),
            TargetObstacle::PlanRefused(findings) => report_refusal(&findings, &command),
            TargetObstacle::TargetUnusable(findings) => {
                report_refusal(&findings, &command).hint(command.append(&buffer_flags()))
            }
        };
        finish_all(tasks, &self.members, &progress, None);
    }
}

/// The clusters of one pull request.
struct Batch {
    action: Action,
    /// The first cluster's name for the failed storage.
    storage: String,
    target: ProbedTarget,
    /// The indices of the tasks.
    members: Vec<usize>,
}

impl Rehearsal<'_> {
    /// Groups the members by their target, or else by their obstacle.
    fn split_into_batches(
        &self,
        group: &RescueGroup<'_>,
        tasks: &[Task<'_>],
    ) -> (Vec<Batch>, Vec<LeftOut>) {
        let mut batches: Vec<Batch> = Vec::new();
        let mut left_out: Vec<LeftOut> = Vec::new();
        for &index in &group.members {
            match self.to_batch(group, index, &tasks[index].cluster.id) {
                Ok(single) => match batches
                    .iter_mut()
                    .find(|batch| batch.has_same_target(&single))
                {
                    Some(batch) => batch.absorb(single),
                    None => batches.push(single),
                },
                // Its buffer or its open pull request stays as it is.
                Err(_)
                    if matches!(group.trigger, Trigger::Buffered(_))
                        || group.proposed_incident(&tasks[index]).is_some() => {}
                Err(obstacle) => match left_out.iter_mut().find(|other| other.obstacle == obstacle)
                {
                    Some(same) => same.members.push(index),
                    None => left_out.push(LeftOut {
                        obstacle,
                        members: vec![index],
                    }),
                },
            }
        }

        (batches, left_out)
    }

    /// Returns a batch with only the task at `index`.
    fn to_batch(
        &self,
        group: &RescueGroup<'_>,
        index: usize,
        id: &ClusterId,
    ) -> Result<Batch, TargetObstacle> {
        let Some(RehearsedCluster { outages, .. }) = self.clusters.get(id) else {
            let message = format!("`{}` cannot be built for a recovery", id.root);
            return Err(TargetObstacle::PlanFailed(refused(message)));
        };
        let Some(outage) = outages.first() else {
            let failure = refused("`leeward.yaml` has no target on another server");
            return Err(TargetObstacle::PlanFailed(failure.hint(buffer_flags())));
        };
        let config = group.snapshot.config();
        if let Some(choice) = check_target_choice(config, outages) {
            let hint = Hint::flag(Flag::TO, &outage.target);
            return Err(TargetObstacle::PlanFailed(
                refused(choice.message).hint(hint),
            ));
        }

        let mut candidates: Vec<TargetCandidate<'_>> = outages
            .iter()
            .map(|rehearsal| TargetCandidate {
                rehearsal,
                probe: self.findings.get(&(id.clone(), rehearsal.target.clone())),
            })
            .collect();
        if let Trigger::Buffered(buffer) = group.trigger {
            keep_better_targets(&mut candidates, config, &buffer.destination.target);
        }
        let choice = choose_target(&candidates)?;

        let storages = &choice.recovery.storages;
        let is_buffer = storages.iter().any(Storage::is_volume);
        Ok(Batch {
            action: if is_buffer {
                Action::Buffer
            } else {
                Action::Failover
            },
            storage: outage.storage.clone(),
            target: ProbedTarget {
                name: choice.rehearsal.target.clone(),
                findings: [(id.clone(), choice.findings)].into(),
                has_timed_out: storages
                    .iter()
                    .flat_map(S3Location::from_storage)
                    .any(|location| self.stalled.contains(&location)),
            },
            members: vec![index],
        })
    }
}

/// Returns the flags for the one rescue that needs no second server.
pub(super) fn buffer_flags() -> Arguments {
    Arguments::new()
        .flag(Flag::ACTION, Action::Buffer.as_str())
        .flag(Flag::SIZE, placeholder("QUANTITY"))
}

impl Batch {
    fn has_same_target(&self, other: &Self) -> bool {
        self.action == other.action && self.target.name == other.target.name
    }

    fn absorb(&mut self, other: Self) {
        self.members.extend(other.members);
        self.target.findings.extend(other.target.findings);
        self.target.has_timed_out |= other.target.has_timed_out;
    }

    fn propose(
        mut self,
        group: &RescueGroup<'_>,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) {
        let proposed_in = |index: usize| Some(&group.proposed_incident(&tasks[index])?.id);
        if self
            .members
            .iter()
            .all(|&index| proposed_in(index).is_some())
        {
            return;
        }

        let clusters = self
            .members
            .iter()
            .map(|&index| &tasks[index].cluster.id)
            .collect();
        let incident = match ids.choose(group, self.action, &self.target.name, &clusters) {
            Ok(incident) => incident,
            Err(failure) => {
                let progress = report_failure(&failure, &group.command(tasks, &self.members));
                return finish_all(tasks, &self.members, &progress, None);
            }
        };
        // No cluster may be in two pull requests.
        self.members
            .retain(|&index| proposed_in(index).is_none_or(|id| Some(id) == incident.as_ref()));

        let diagnosis = self.diagnosis(group, tasks);
        let spec = ProposalSpec {
            incident,
            stage: Stage::Protect,
            rescue: Some(RescueSpec {
                action: self.action,
                storage: &self.storage,
                diagnosis: diagnosis.as_ref(),
                target: Some(&self.target),
            }),
        };
        proposals::propose(group.snapshot, &spec, tasks, &self.members, log);

        let used_id = self
            .members
            .iter()
            .find_map(|&index| tasks[index].new_incident.clone());
        ids.record(group, used_id.or(spec.incident));
    }

    /// Returns the diagnosis of the group. If its cluster is not in this batch, only what it says about
    /// the server applies.
    fn diagnosis(&self, group: &RescueGroup<'_>, tasks: &[Task<'_>]) -> Option<DiagnosisReport> {
        let failure = group.failure()?;
        let mut report = failure.report.clone();
        let is_diagnosed = |&index: &usize| tasks[index].cluster.id == failure.cluster.id;
        if !self.members.iter().any(is_diagnosed) {
            report.subject.clusters.clear();
            report.subject.storages = vec![self.storage.clone()];
            report.clock.clear();
        }
        Some(report)
    }
}
