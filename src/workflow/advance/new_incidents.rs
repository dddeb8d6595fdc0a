//! Proposes the first stage of the incidents that a run has decided to open.

use std::collections::BTreeSet;

use leeward_adapters::s3::S3Location;
use leeward_core::advance::KeyState;
use leeward_core::advance::controller::{
    ChosenTarget, DiagnosisRef, IncidentChoice, IncidentPlan, NewIncident, RescueGroup, Review,
    Step, recommend_move,
};
use leeward_core::diagnose::TrackRecord;
use leeward_core::model::duration::format_time;
use leeward_core::model::incident::Stage;
use leeward_core::readiness::TargetObstacle;
use leeward_core::report::{AdvanceStep, DiagnosisReport, StepKind};
use leeward_core::suggestion::{ArgumentValue, Flag, SuggestedCommand};

use super::incident_ids::IncidentIds;
use super::observer::Observer;
use super::outcome::Outcome;
use super::proposal_spec::{ProbedTarget, ProposalSpec, RescueSpec};
use super::proposals::{self, record_all};
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::workflow::recovery::ClusterFindings;

/// The clusters of one pull request.
pub(super) struct Group<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    /// The incident of the first member, with the `earlier_ids` of all members.
    pub(super) incident: NewIncident,
    pub(super) diagnosis: Option<&'a DiagnosisReport>,
    /// The indices of the tasks.
    pub(super) members: Vec<usize>,
    /// The other tasks of the open pull request that the members join.
    joined: Vec<usize>,
    id: IncidentChoice,
}

/// Takes the step of each task that opens an incident.
pub(super) fn open_all(
    observer: &Observer<'_>,
    groups: Vec<RescueGroup>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    let mut ids = IncidentIds::new(observer.snapshot);
    let mut logged = BTreeSet::new();
    for RescueGroup {
        incident,
        mut members,
        joined,
        id,
    } in groups
    {
        // Skip the members that already have an outcome. The key replacement of an earlier group
        // may have included them.
        members.retain(|&index| matches!(tasks[index].pending_step(), Some(Step::OpenIncident(_))));
        if members.is_empty() {
            continue;
        }

        let diagnosis = incident
            .diagnosis
            .as_ref()
            .and_then(|reference| observer.diagnoses.get(reference));
        let mut group = Group {
            snapshot: observer.snapshot,
            incident,
            diagnosis,
            members,
            joined,
            id,
        };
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
                group.replace_key(observer, &mut ids, tasks, log);
                Ok(())
            }
            IncidentPlan::Declined {
                rejection, target, ..
            } => {
                let mut command = group.command_with_id(&mut ids, tasks);
                if let Some(target) = target {
                    // Leave out `--action`, because `propose` derives it from the target.
                    command = command.without(&[Flag::ACTION]).flag(Flag::TO, target);
                }
                let outcome = Outcome::Declined {
                    rejection: rejection.clone(),
                    stage: Stage::Protect,
                    command,
                };
                record_all(
                    tasks,
                    &group.members,
                    &outcome,
                    rejection.pull_request.as_ref(),
                );
                Ok(())
            }
            IncidentPlan::Blocked(obstacle) => {
                let outcome = to_outcome(obstacle, group.command_with_id(&mut ids, tasks));
                record_all(tasks, &group.members, &outcome, None);
                Ok(())
            }
            IncidentPlan::Manual => unreachable!("the clusters of other tools have no task"),
        };

        if let Err(error) = result {
            let outcome = Outcome::from_error(&error, group.command(tasks));
            record_all(tasks, &group.members, &outcome, None);
        }
    }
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
            "Its last good backup there is from {}.",
            format_time(time)
        ));
    }
    if diagnosed.track_record == Some(TrackRecord::Changed)
        && let Some(repair) = &diagnosed.repair
    {
        sentences.push(format!(
            "`{}` was changed before the first failure.",
            repair.field.as_str()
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

fn to_outcome(obstacle: &TargetObstacle, command: SuggestedCommand) -> Outcome {
    // Leave out `--action`, because `propose` derives it from the target that the user chooses.
    let command = command.without(&[Flag::ACTION]);
    match obstacle {
        TargetObstacle::PlanFailed(failure) => Outcome::Failed {
            failure: failure.clone(),
            command,
        },
        TargetObstacle::PlanRefused(findings) => Outcome::Refused {
            findings: findings.clone(),
            command,
        },
        TargetObstacle::TargetUnusable(findings) => Outcome::TargetUnusable {
            findings: findings.clone(),
            command,
        },
    }
}

impl Group<'_> {
    /// Returns the members, and the tasks that are already in the pull request. A proposal has to
    /// name both, because `propose` refuses to drop a cluster from a branch.
    fn branch_members(&self) -> Vec<usize> {
        let mut members = [self.members.as_slice(), &self.joined].concat();
        members.sort_unstable();
        members
    }

    /// Returns the findings of the target probes, for each member.
    fn probe_findings(&self, tasks: &[Task<'_>]) -> ClusterFindings {
        let mut findings = ClusterFindings::new();
        for task in self.members.iter().map(|&index| &tasks[index]) {
            if let Some(Step::OpenIncident(new)) = task.pending_step()
                && let IncidentPlan::Move(target) = &new.plan
            {
                findings.insert(task.cluster.id.clone(), target.findings.clone());
            }
        }
        findings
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

    fn command_with_id(&self, ids: &mut IncidentIds<'_>, tasks: &[Task<'_>]) -> SuggestedCommand {
        let id = ids.resolve(&self.id, &self.incident).transpose();
        self.command(tasks).optional_flag(
            Flag::INCIDENT,
            id.map(|id| ArgumentValue::known_or(id.ok(), "ID")),
        )
    }

    fn propose_move(
        &self,
        target: &ChosenTarget,
        observer: &Observer<'_>,
        ids: &mut IncidentIds<'_>,
        tasks: &mut [Task<'_>],
        log: &mut RunLog,
    ) -> anyhow::Result<()> {
        let members = self.branch_members();
        let cluster = members.first().map(|&index| tasks[index].cluster);
        let namespace = cluster.and_then(|cluster| cluster.id.namespace.as_deref());
        let site = cluster.map(|cluster| self.snapshot.access(cluster).site());
        let mut locations = target.storages.iter().flat_map(S3Location::from_storage);
        let diagnosis = self.diagnosis_for(tasks, &members);
        let spec = ProposalSpec {
            incident: ids.resolve(&self.id, &self.incident)?,
            stage: Stage::Protect,
            rescue: Some(RescueSpec {
                action: target.action(),
                storage: &self.incident.storage,
                diagnosis: diagnosis.as_ref(),
                target: Some(&ProbedTarget {
                    name: target.name.clone(),
                    findings: self.probe_findings(tasks),
                    has_timed_out: locations.any(|mut location| {
                        location.endpoint.set_namespace(namespace);
                        location.endpoint.set_site(site.as_ref());
                        observer.probes.stalled.contains(&location)
                    }),
                }),
            }),
        };
        proposals::propose(self.snapshot, &spec, tasks, &members, log);

        self.suggest_direct_failover(&spec, tasks, &members);

        for &index in &members {
            let task = &mut tasks[index];
            if task.new_incident.is_some() && self.incident.replaces.is_some() {
                task.review = Some(Review::Unchanged);
            }
            ids.record_all(task.new_incident.clone());
        }
        Ok(())
    }

    /// Prepares the `plan --direct` command that the report suggests if the pull request cannot be
    /// opened. Leaves out the live clusters that were already patched, because the script would
    /// fail for them.
    fn suggest_direct_failover(
        &self,
        spec: &ProposalSpec<'_>,
        tasks: &mut [Task<'_>],
        members: &[usize],
    ) {
        let is_unpatched = |&index: &usize| {
            let task = &tasks[index];
            let declared = &task.cluster.backup;
            let mut used = declared.storages.keys().filter(|name| declared.uses(name));
            let live = task.subject.live.as_ref();
            live.is_none_or(|live| used.all(|name| live.spec.uses(name)))
        };
        let unpatched: Vec<usize> = members.iter().copied().filter(is_unpatched).collect();
        if let Some(&first) = unpatched.first() {
            let clusters = unpatched.iter().map(|&index| tasks[index].cluster);
            tasks[first].direct_failover = Some(spec.direct_command(self.snapshot, clusters));
        }
    }

    /// Returns the diagnosis for the pull request. If it was made for a cluster outside `members`,
    /// only its statements about the server apply, so that cluster's names and deadlines are
    /// removed.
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
        let members = self.branch_members();
        let spec = ProposalSpec {
            incident: ids.resolve(&self.id, &self.incident)?,
            ..self.to_spec()
        };
        proposals::propose(self.snapshot, &spec, tasks, &members, log);
        ids.record_all(
            members
                .iter()
                .filter_map(|&index| tasks[index].new_incident.clone()),
        );
        Ok(())
    }
}
