//! Proposes the first stage of the incidents that a run has decided to open. Clusters with the same
//! failure and the same plan share a pull request.

use std::collections::BTreeSet;

use super::RunLog;
use super::declined::report_rejection;
use super::incident_ids::IncidentIds;
use super::observer::Observer;
use super::proposal_spec::{ProbedTarget, ProposalSpec, RescueSpec};
use super::proposals::{self, finish_all, report_refusal};
use super::snapshot::Snapshot;
use super::task::{Task, report_error, report_failure};
use crate::advance::controller::{
    ChosenTarget, DiagnosisRef, IncidentPlan, NewIncident, Review, Step, recommend_move,
};
use crate::advance::{KeyState, Progress, Reason, buffer_flags};
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::duration::format_time;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::server_id::ServerId;
use crate::readiness::TargetObstacle;
use crate::report::{AdvanceStep, DiagnosisReport, StepKind};
use crate::s3::S3Location;
use crate::suggestion::{ArgumentValue, Flag, SuggestedCommand};
use crate::workflow::recovery::ClusterFindings;

/// The clusters of one pull request.
pub(super) struct Group<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    /// That of the first member, with the earlier ids of all.
    pub(super) incident: NewIncident,
    pub(super) diagnosis: Option<&'a DiagnosisReport>,
    /// The indices of the tasks.
    pub(super) members: Vec<usize>,
    /// What the probes of the targets have found.
    findings: ClusterFindings,
}

/// Takes the step of each task that opens an incident.
pub(super) fn open_all(observer: &Observer<'_>, tasks: &mut [Task<'_>], log: &mut RunLog) {
    let mut groups = collect_groups(observer, tasks);
    // The commands for the clusters that are left out depend on the ids that the others get.
    groups.sort_by_key(|group| matches!(group.incident.plan, IncidentPlan::Blocked(_)));
    let servers: Vec<ServerId> = groups
        .iter()
        .map(|group| group.incident.server.clone())
        .collect();

    let mut ids = IncidentIds::new(observer.snapshot);
    let mut logged = BTreeSet::new();
    // The tasks that the replacement of a key has covered so far.
    let mut key_users = BTreeSet::new();

    for mut group in groups {
        if key_users.contains(&group.members[0]) {
            continue;
        }
        if let Some(reference) = &group.incident.diagnosis
            && logged.insert(reference.clone())
        {
            log.steps.extend(describe_diagnosis(observer, reference));
        }

        let result = match &group.incident.plan {
            IncidentPlan::Move(target) => {
                group.propose_move(target, observer, &mut ids, tasks, log)
            }
            IncidentPlan::InPlace => group.propose_in_place(&mut ids, tasks, log),
            IncidentPlan::NewKey
            | IncidentPlan::Declined {
                needs_new_key: true,
                ..
            } => {
                group.replace_key(&mut ids, tasks, log);
                key_users.extend(group.members.iter().copied());
                Ok(())
            }
            IncidentPlan::Declined {
                rejection, target, ..
            } => {
                // The branches of a reverted incident may still exist, so its id cannot be used again.
                let id = match rejection.pull_request {
                    Some(_) => Some(rejection.incident.clone()),
                    None => ids.reserve(&group.incident).ok(),
                };
                let mut command = group
                    .command(tasks)
                    .flag(Flag::INCIDENT, ArgumentValue::known_or(id, "ID"));
                if let Some(target) = target {
                    // The action follows from the target.
                    command = command.without(&[Flag::ACTION]).flag(Flag::TO, target);
                }
                let progress = report_rejection(rejection, Stage::Protect, &command);
                finish_all(
                    tasks,
                    &group.members,
                    &progress,
                    rejection.pull_request.as_ref(),
                );
                Ok(())
            }
            IncidentPlan::Blocked(obstacle) => {
                let server = &group.incident.server;
                let has_others = servers.iter().filter(|other| *other == server).count() > 1
                    || tasks
                        .iter()
                        .any(|task| group.proposed_incident(task).is_some());
                let progress =
                    group.report_obstacle(obstacle, has_others.then_some(&mut ids), tasks);
                finish_all(tasks, &group.members, &progress, None);
                Ok(())
            }
            IncidentPlan::Manual => unreachable!("the clusters of other tools have no task"),
        };

        if let Err(error) = result {
            let progress = report_error(&error, &group.command(tasks));
            finish_all(tasks, &group.members, &progress, None);
        }
    }
}

fn collect_groups<'a>(observer: &'a Observer<'a>, tasks: &mut [Task<'_>]) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for (index, task) in tasks.iter_mut().enumerate() {
        let placeholder = Step::Report(Progress::new(Reason::Approval, ""));
        let mut incident = match std::mem::replace(&mut task.step, placeholder) {
            Step::OpenIncident(incident) => *incident,
            step => {
                task.step = step;
                continue;
            }
        };

        let mut findings = ClusterFindings::new();
        if let IncidentPlan::Move(target) = &mut incident.plan {
            findings.insert(
                task.cluster.id.clone(),
                std::mem::take(&mut target.findings),
            );
        }
        let reference = incident.diagnosis.as_ref();
        let single = Group {
            snapshot: observer.snapshot,
            diagnosis: reference.and_then(|reference| observer.diagnoses.get(reference)),
            incident,
            members: vec![index],
            findings,
        };
        match groups
            .iter_mut()
            .find(|group| group.is_same_change(&single))
        {
            Some(group) => group.absorb(single),
            None => groups.push(single),
        }
    }
    groups
}

fn describe_diagnosis(observer: &Observer<'_>, reference: &DiagnosisRef) -> Option<AdvanceStep> {
    let cluster = &observer.clusters[reference.cluster];
    let diagnosed = cluster
        .facts
        .diagnoses
        .get(&reference.storage)?
        .as_ref()
        .ok()?;

    let mut sentences = vec![format!(
        "Backups of {} fail: {}.",
        cluster.name,
        diagnosed.describe_cause()
    )];
    if let Some(time) = diagnosed.last_good_backup {
        sentences.push(format!(
            "Its last good backup is from {}.",
            format_time(time)
        ));
    }
    if diagnosed.key == Some(KeyState::Replaced) {
        sentences.push("The key that its Secret has now works.".to_owned());
    }

    Some(AdvanceStep {
        kind: StepKind::Diagnosis,
        message: sentences.join(" "),
        clusters: vec![cluster.id.to_string()],
    })
}

/// The target decides between a failover and a buffer.
fn action_for(target: &ChosenTarget) -> Action {
    if target.storages.iter().any(Storage::is_volume) {
        Action::Buffer
    } else {
        Action::Failover
    }
}

impl Group<'_> {
    fn is_same_change(&self, other: &Self) -> bool {
        let (first, second) = (&self.incident, &other.incident);
        let has_same_plan = match (&first.plan, &second.plan) {
            (IncidentPlan::Move(a), IncidentPlan::Move(b)) => {
                a.name == b.name && action_for(a) == action_for(b)
            }
            (IncidentPlan::InPlace, IncidentPlan::InPlace) => {
                let [a, b] =
                    [self, other].map(|group| group.diagnosis.map(|report| &report.repair));
                first.action == second.action && a == b
            }
            (
                IncidentPlan::Declined {
                    rejection: a,
                    target: target_a,
                    ..
                },
                IncidentPlan::Declined {
                    rejection: b,
                    target: target_b,
                    ..
                },
            ) => a == b && target_a == target_b,
            (IncidentPlan::Blocked(a), IncidentPlan::Blocked(b)) => a == b,
            // A new key finds its clusters by their Secrets.
            _ => false,
        };
        has_same_plan && first.server == second.server && first.replaces == second.replaces
    }

    fn absorb(&mut self, other: Self) {
        self.members.extend(other.members);
        self.findings.extend(other.findings);
        self.incident.earlier_ids.extend(other.incident.earlier_ids);
        self.diagnosis = self.diagnosis.or(other.diagnosis);
    }

    /// Returns the task's incident if it is an unmerged response to this failure.
    fn proposed_incident<'t>(&self, task: &Task<'t>) -> Option<&'t Incident> {
        let open = task
            .incident
            .filter(|open| open.rollout == Rollout::Proposed)?;
        let (proposed, action) = (&open.incident, self.incident.action);
        let is_same_kind =
            proposed.action == action || (proposed.action.is_outage() && action.is_outage());

        (is_same_kind
            && proposed.cause.new_key.is_none()
            && self.snapshot.is_about_server(open, &self.incident.server))
        .then_some(proposed)
    }

    /// Returns the members, and the other clusters of the open pull requests that `is_extended` accepts.
    /// `propose` would refuse to drop those from their branch.
    fn with_proposed_clusters(
        &self,
        tasks: &[Task<'_>],
        is_extended: impl Fn(&Task<'_>, &Incident) -> bool,
    ) -> Vec<usize> {
        let own: BTreeSet<usize> = self.members.iter().copied().collect();
        let is_member = |index: &usize| {
            let task = &tasks[*index];
            let proposed = self.proposed_incident(task);
            own.contains(index) || proposed.is_some_and(|incident| is_extended(task, incident))
        };
        (0..tasks.len()).filter(is_member).collect()
    }

    pub(super) fn to_spec(&self) -> ProposalSpec<'_> {
        ProposalSpec {
            rescue: Some(RescueSpec {
                action: self.incident.action,
                storage: &self.incident.storage,
                diagnosis: self.diagnosis,
                target: None,
            }),
            ..ProposalSpec::FIRST_STAGE
        }
    }

    /// Returns the command that proposes the change for the members.
    fn command(&self, tasks: &[Task<'_>]) -> SuggestedCommand {
        let clusters = self.members.iter().map(|&index| tasks[index].cluster);
        self.to_spec().command(self.snapshot, clusters)
    }

    /// With `ids`, the command opens an incident beside that of the other clusters.
    fn report_obstacle(
        &self,
        obstacle: &TargetObstacle,
        ids: Option<&mut IncidentIds<'_>>,
        tasks: &[Task<'_>],
    ) -> Progress {
        // The action follows from the target that the person chooses.
        let mut command = self.command(tasks).without(&[Flag::ACTION]);
        if let Some(ids) = ids {
            let id = ids.reserve(&self.incident).ok();
            command = command.flag(Flag::INCIDENT, ArgumentValue::known_or(id, "ID"));
        }

        match obstacle {
            TargetObstacle::PlanFailed(failure) => report_failure(failure, &command),
            TargetObstacle::PlanRefused(findings) => report_refusal(findings, &command),
            TargetObstacle::TargetUnusable(findings) => {
                report_refusal(findings, &command).hint(command.append(&buffer_flags()))
            }
        }
    }

    fn propose_move(
        &self,
        target: &ChosenTarget,
        observer: &Observer<'_>,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) -> anyhow::Result<()> {
        let action = action_for(target);
        let replaced = self.incident.replaces.as_ref();
        let mut members = self.with_proposed_clusters(tasks, |task, proposed| match replaced {
            Some(id) => proposed.id == *id && !task.is_read,
            // Without a diagnosis, the pull request would lose its evidence.
            None => {
                (task.is_extendable || !task.is_read)
                    && proposed.destination.target == target.name
                    && (self.diagnosis.is_some() || proposed.cause.name.is_empty())
            }
        });

        let incident = if replaced.is_some() {
            replaced.cloned()
        } else {
            let clusters = members
                .iter()
                .map(|&index| &tasks[index].cluster.id)
                .collect();
            ids.choose(&self.incident, action, &target.name, &clusters)?
        };
        // No cluster may be in two pull requests.
        members.retain(|&index| {
            let proposed = self.proposed_incident(&tasks[index]);
            proposed.is_none_or(|proposed| Some(&proposed.id) == incident.as_ref())
        });

        let namespace = members
            .first()
            .and_then(|&index| tasks[index].cluster.id.namespace.as_deref());
        let mut locations = target.storages.iter().flat_map(S3Location::from_storage);
        let diagnosis = self.diagnosis_for(tasks, &members);
        let spec = ProposalSpec {
            incident,
            stage: Stage::Protect,
            rescue: Some(RescueSpec {
                action,
                storage: &self.incident.storage,
                diagnosis: diagnosis.as_ref(),
                target: Some(&ProbedTarget {
                    name: target.name.clone(),
                    findings: self.findings.clone(),
                    has_timed_out: locations.any(|mut location| {
                        location.endpoint.set_namespace(namespace);
                        observer.probes.stalled.contains(&location)
                    }),
                }),
            }),
        };
        proposals::propose(self.snapshot, &spec, tasks, &members, log);

        let mut used_id = spec.incident.clone();
        for &index in &members {
            let task = &mut tasks[index];
            if task.new_incident.is_some() && replaced.is_some() {
                task.review = Some(Review::Unchanged);
            }
            used_id = task.new_incident.clone().or(used_id);
        }
        ids.record(&self.incident.server, used_id);
        Ok(())
    }

    /// If the diagnosed cluster is no member, only what its diagnosis says about the server applies.
    fn diagnosis_for(&self, tasks: &[Task<'_>], members: &[usize]) -> Option<DiagnosisReport> {
        let mut report = self.diagnosis?.clone();
        recommend_move(&mut report);
        let is_diagnosed = |&index: &usize| {
            let mut names = report.subject.clusters.iter();
            names.any(|name| tasks[index].cluster.id.matches_selector(name))
        };
        if !members.iter().any(is_diagnosed) {
            report.subject.clusters.clear();
            report.subject.storages = vec![self.incident.storage.clone()];
            report.clock.clear();
        }
        Some(report)
    }

    /// Proposes a repair, or the rotation of a key that the Secrets already have.
    fn propose_in_place(
        &self,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) -> anyhow::Result<()> {
        let members = self.with_proposed_clusters(tasks, |_, _| true);
        let mut spec = self.to_spec();

        // By itself, `propose` would continue a rotation that delivers its key to other clusters.
        // The snapshot lacks the ones from this run.
        let mut incidents = self.snapshot.incidents.values().flatten();
        let may_meet_other_key = self.incident.action == Action::Rotate
            && (tasks.iter().any(|task| task.new_incident.is_some())
                || incidents.any(|open| open.incident.cause.new_key.is_some()));
        let own_proposal = members
            .iter()
            .find_map(|&index| self.proposed_incident(&tasks[index]));
        if may_meet_other_key && let Some(incident) = own_proposal {
            spec.incident = Some(incident.id.clone());
        } else if may_meet_other_key || !self.incident.earlier_ids.is_empty() {
            spec.incident = Some(ids.reserve(&self.incident)?);
        }

        proposals::propose(self.snapshot, &spec, tasks, &members, log);
        ids.record_all(
            members
                .iter()
                .filter_map(|&index| tasks[index].new_incident.clone()),
        );
        Ok(())
    }
}
