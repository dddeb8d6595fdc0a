//! Diagnoses the clusters that show a failure, and proposes the first stage of an incident where the
//! diagnosis justifies it. Clusters with the same failure form a group.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::rc::Rc;

use super::declined::{EarlierRescue, OutageHistory};
use super::diagnosis::{ClusterFailure, Diagnoser, DiagnosisJob, KeyStep};
use super::left_behind::{LeftBehind, OpenOutages};
use super::proposal_spec::{ProposalSpec, RescueSpec};
use super::proposals::{self, finish_all};
use super::snapshot::Snapshot;
use super::task::{Step, Task, await_approval, report_error};
use super::{RunLog, failover, next_target};
use crate::advance::{AdvanceState, Progress, Reason, Rescue, has_symptoms};
use crate::lifecycle::Rollout;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::generate_incident_id;
use crate::report::{DiagnosisReport, PullRequestStatus};
use crate::suggestion::SuggestedCommand;
use crate::workflow::shared::probes::partition_by_server;

/// The reason for a rescue.
#[derive(Clone)]
pub(super) enum Trigger<'a> {
    /// The first diagnosis that called for it.
    Failure(Rc<ClusterFailure<'a>>),
    /// This incident has moved the backups to a buffer, and an S3 target may work by now.
    Buffered(&'a Incident),
}

/// The clusters that need the same rescue.
pub(super) struct RescueGroup<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    pub(super) trigger: Trigger<'a>,
    pub(super) action: Action,
    pub(super) storage: String,
    pub(super) endpoint: String,
    /// The indices of its tasks, one for each cluster. Some may be in an open pull request already.
    pub(super) members: Vec<usize>,
    /// If there are any, the rescue opens a new incident, whose id is none of these.
    pub(super) earlier_ids: BTreeSet<String>,
}

/// Replaces the step of each cluster that needs a rescue. Returns the endpoints that are known to
/// have an outage.
pub(super) fn rescue_failing_clusters<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &Diagnoser<'_>,
    tasks: &mut [Task<'a>],
    log: &mut RunLog,
) -> BTreeSet<String> {
    pause_earlier_incidents(snapshot, tasks);

    let mut groups = find_groups(snapshot, diagnoser, tasks);
    next_target::add_groups(snapshot, diagnoser, tasks, &mut groups);

    let mut outages = Vec::new();
    // The tasks that the replacement of a key has covered so far.
    let mut key_users = BTreeSet::new();
    for mut group in groups {
        if let Trigger::Failure(failure) = group.trigger.clone() {
            let key_step = failure.key_step();
            if key_step.is_some() && key_users.contains(&group.members[0]) {
                continue;
            }
            log.steps.push(failure.to_step());
            match key_step {
                Some(KeyStep::Create) => {
                    group.replace_key(&failure, tasks, log);
                    key_users.extend(group.members);
                    continue;
                }
                Some(KeyStep::TakeBackup) => {
                    group.test_replaced_key(failure.cluster, tasks, log);
                    continue;
                }
                Some(KeyStep::RestartCollector) | None => {}
            }
        }

        let result = match group.apply_earlier_decision(tasks) {
            Ok(ControlFlow::Break(())) => continue,
            Ok(ControlFlow::Continue(())) if group.action.is_outage() => {
                outages.push(group);
                continue;
            }
            Ok(ControlFlow::Continue(())) => group.propose_in_place(tasks, log),
            Err(error) => Err(error),
        };
        if let Err(error) = result {
            group.report_error(&error, tasks);
        }
    }

    if !outages.is_empty()
        && let Err(error) = failover::propose_all(snapshot, diagnoser, &outages, tasks, log)
    {
        for group in &outages {
            group.report_error(&error, tasks);
        }
    }

    let mut endpoints = OpenOutages::new(snapshot).endpoints();
    endpoints.extend(outages.into_iter().map(|group| group.endpoint));
    endpoints
}

/// Stops the earlier incidents of each cluster whose rescue awaits its merge. Their test backups and
/// later stages would use the storage that has failed.
fn pause_earlier_incidents(snapshot: &Snapshot<'_>, tasks: &mut [Task<'_>]) {
    let rescues: BTreeMap<&ClusterId, PullRequestStatus> = (tasks.iter())
        .filter(|task| proposed_action(task).is_some_and(Action::is_outage))
        .filter_map(|task| Some((&task.cluster.id, task.pull_request.clone()?)))
        .collect();

    for task in tasks.iter_mut().filter(|task| task.reason().is_none()) {
        // People also leave a buffer that works, and until then it needs a backup.
        let is_on_buffer = (task.incident).is_some_and(|open| {
            open.incident.action == Action::Buffer && open.incident.writes_to_target()
        });
        if let Some(pull) = rescues.get(&task.cluster.id)
            && (!is_on_buffer || shows_failure(snapshot, task))
        {
            task.step = Step::Report(await_approval("", pull));
        }
    }
}

/// Diagnoses the failing clusters. One that gets no pull request has its result in its task.
fn find_groups<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &Diagnoser<'_>,
    tasks: &mut [Task<'a>],
) -> Vec<RescueGroup<'a>> {
    // A cluster can have several tasks, and one diagnosis can cover many clusters.
    let rescued: BTreeSet<&ClusterId> = (tasks.iter())
        .filter(|task| is_being_rescued(task))
        .map(|task| &task.cluster.id)
        .collect();
    let mut skipped = rescued.clone();
    let mut grouped: BTreeSet<&ClusterId> = BTreeSet::new();
    let mut groups: Vec<RescueGroup<'a>> = Vec::new();

    let outages = OpenOutages::new(snapshot);
    let left_behind: Vec<Option<LeftBehind<'_>>> = tasks
        .iter()
        .map(|task| {
            let looks_healthy =
                !rescued.contains(&task.cluster.id) && !shows_failure(snapshot, task);
            looks_healthy.then(|| outages.find(task.cluster)).flatten()
        })
        .collect();
    let failing = (0..tasks.len()).filter(|&index| {
        (left_behind[index].is_some() || shows_failure(snapshot, &tasks[index]))
            && skipped.insert(&tasks[index].cluster.id)
    });
    let (first, rest) = partition_by_server(failing, |&index| {
        tasks[index].cluster.backup.storages.values()
    });

    for mut round in [first, rest] {
        round.retain(|&index| !grouped.contains(&tasks[index].cluster.id));
        let to_job = |&index: &usize| DiagnosisJob {
            cluster: tasks[index].cluster,
            storage: left_behind[index].as_ref().map(|left| left.storage.clone()),
            writes_test_object: false,
        };
        let jobs: Vec<DiagnosisJob<'_>> = round.iter().map(to_job).collect();

        for (index, report) in round.into_iter().zip(diagnoser.diagnose(&jobs)) {
            if grouped.contains(&tasks[index].cluster.id) {
                continue;
            }
            let Some(mut group) = interpret_diagnosis(
                snapshot,
                report,
                left_behind[index].as_ref(),
                &mut tasks[index],
            ) else {
                continue;
            };

            grouped.insert(&tasks[index].cluster.id);
            group.members.push(index);
            for (other, task) in tasks.iter().enumerate() {
                if !grouped.contains(&task.cluster.id) && group.also_covers(task, &rescued) {
                    grouped.insert(&task.cluster.id);
                    group.members.push(other);
                }
            }
            match groups.iter_mut().find(|other| other.is_same_change(&group)) {
                Some(same) => same.members.extend(group.members),
                None => groups.push(group),
            }
        }
    }

    groups
}

/// Returns whether the cluster's rescue from an outage awaits its merge, or a change is still being
/// applied. The failure that it fixes is still visible then.
pub(super) fn is_being_rescued(task: &Task<'_>) -> bool {
    proposed_action(task).is_some_and(Action::is_outage) || task.reason() == Some(Reason::Rollout)
}

/// Returns the action of an incident that has no merged stage yet.
fn proposed_action(task: &Task<'_>) -> Option<Action> {
    let open = task
        .incident
        .filter(|open| open.rollout == Rollout::Proposed)?;
    Some(open.incident.action)
}

pub(super) fn shows_failure(snapshot: &Snapshot<'_>, task: &Task<'_>) -> bool {
    let spec = &task.cluster.backup;
    task.silence.is_some()
        || snapshot.live(task.cluster).is_ok_and(|live| {
            has_symptoms(live.state, live.backups, spec, task.merged_at, snapshot.now)
        })
}

/// Returns a group without members if the diagnosis calls for a pull request.
fn interpret_diagnosis<'a>(
    snapshot: &'a Snapshot<'a>,
    report: anyhow::Result<DiagnosisReport>,
    left_behind: Option<&LeftBehind<'_>>,
    task: &mut Task<'a>,
) -> Option<RescueGroup<'a>> {
    let cluster = task.cluster;
    let failure = match report {
        Ok(report) => ClusterFailure {
            snapshot,
            cluster,
            report,
        },
        Err(error) => {
            task.step = Step::Report(report_error(&error, &snapshot.diagnose_command(cluster)));
            return None;
        }
    };

    // A proposed repair or rotation answers the failure, unless the storage has gone down since.
    let rescue = failure.decide();
    let is_outage = matches!(rescue, Rescue::Propose(action) if action.is_outage());
    if proposed_action(task).is_some_and(Action::is_in_place) && !is_outage {
        return None;
    }

    if left_behind.is_some_and(|left| !left.is_at_risk(&failure)) {
        return None;
    }

    // An open incident takes its own test backups, which also try a replaced key.
    let is_tested_by_incident = match failure.key_step() {
        Some(KeyStep::RestartCollector) => is_second_repair(task, Action::Rotate),
        Some(KeyStep::TakeBackup) => task.incident.is_some(),
        Some(KeyStep::Create) | None => false,
    };
    if is_tested_by_incident {
        return None;
    }

    let progress = match (rescue, failure.failing_storage()) {
        _ if let Some(left) = left_behind
            && !is_outage =>
        {
            left.to_progress(snapshot, cluster)
        }
        (Rescue::NotNeeded | Rescue::Wait | Rescue::AskPerson, _) | (_, None)
            if let Some(silence) = &task.silence =>
        {
            silence.explain(&failure, failure.to_progress())
        }
        (Rescue::NotNeeded, _) if task.incident.is_some() => return None,
        (Rescue::NotNeeded, _) => Progress::new(Reason::Diagnosis, ClusterFailure::NO_FAULT)
            .hint(snapshot.diagnose_command(cluster)),
        // The incident has already moved the backups away from what the diagnosis blames.
        (_, None) if task.incident.is_some() => return None,
        (Rescue::Propose(action), Some((storage, endpoint))) if !is_second_repair(task, action) => {
            return Some(RescueGroup {
                snapshot,
                trigger: Trigger::Failure(Rc::new(failure)),
                action,
                storage,
                endpoint,
                members: Vec::new(),
                earlier_ids: BTreeSet::new(),
            });
        }
        (Rescue::Wait, _) => failure.await_recovery(),
        (Rescue::Propose(_) | Rescue::AskPerson, _) => failure.to_progress(),
    };

    // A failed check of the incident is more specific than the diagnosis.
    if task.reason().map(Reason::state) != Some(AdvanceState::NeedsPerson) {
        task.step = Step::Report(progress);
    }
    None
}

/// Returns whether a repair or rotation would follow another one that has not helped. The next attempt
/// is for a person to choose.
fn is_second_repair(task: &Task<'_>, action: Action) -> bool {
    action.is_in_place()
        && (task.incident)
            .is_some_and(|open| open.is_merged() && open.incident.action.is_in_place())
}

impl RescueGroup<'_> {
    pub(super) fn failure(&self) -> Option<&ClusterFailure<'_>> {
        match &self.trigger {
            Trigger::Failure(failure) => Some(failure),
            Trigger::Buffered(_) => None,
        }
    }

    /// A test backup is for one cluster, and a new key finds its clusters by their Secrets.
    fn accepts_members(&self) -> bool {
        matches!(
            self.failure().and_then(ClusterFailure::key_step),
            None | Some(KeyStep::RestartCollector)
        )
    }

    fn is_same_change(&self, other: &Self) -> bool {
        let repair = |group: &Self| group.failure()?.report.repair.clone();
        self.accepts_members()
            && other.accepts_members()
            && self.action == other.action
            && self.endpoint == other.endpoint
            && repair(self) == repair(other)
    }

    /// Returns whether a task belongs to the group without a diagnosis of its own. `rescued` are the
    /// clusters whose rescue is under way.
    fn also_covers(&self, task: &Task<'_>, rescued: &BTreeSet<&ClusterId>) -> bool {
        (self.accepts_members() && self.proposed_incident(task).is_some())
            || (self.action.is_outage()
                && !rescued.contains(&task.cluster.id)
                && self
                    .failure()
                    .is_some_and(|failure| failure.also_affects(&self.endpoint, task.cluster)))
    }

    /// Returns the task's incident if it is an unmerged response to this failure.
    pub(super) fn proposed_incident<'t>(&self, task: &Task<'t>) -> Option<&'t Incident> {
        let incident = &task
            .incident
            .filter(|open| open.rollout == Rollout::Proposed)?
            .incident;
        let is_same_kind = incident.action == self.action
            || (incident.action.is_outage() && self.action.is_outage());
        (is_same_kind
            && incident.cause.new_key.is_none()
            && incident.affected.endpoint == self.endpoint)
            .then_some(incident)
    }

    /// Returns the members that are in no pull request yet.
    fn new_members(&self, tasks: &[Task<'_>]) -> Vec<usize> {
        let mut members = self.members.clone();
        members.retain(|&index| self.proposed_incident(&tasks[index]).is_none());
        members
    }

    pub(super) fn to_spec(&self) -> ProposalSpec<'_> {
        ProposalSpec {
            incident: None,
            stage: Stage::Protect,
            rescue: Some(RescueSpec {
                action: self.action,
                storage: &self.storage,
                diagnosis: self.failure().map(|failure| &failure.report),
                target: None,
            }),
        }
    }

    /// Returns the command that proposes the rescue for some of the members.
    pub(super) fn command(&self, tasks: &[Task<'_>], members: &[usize]) -> SuggestedCommand {
        let clusters = members.iter().map(|&index| tasks[index].cluster);
        self.to_spec().command(self.snapshot, clusters)
    }

    fn report_error(&self, error: &anyhow::Error, tasks: &mut [Task<'_>]) {
        let progress = report_error(error, &self.command(tasks, &self.members));
        finish_all(tasks, &self.new_members(tasks), &progress, None);
    }

    /// Ends the rescue if a person has declined it.
    pub(super) fn apply_earlier_decision(
        &mut self,
        tasks: &mut [Task<'_>],
    ) -> anyhow::Result<ControlFlow<()>> {
        // The proposal of a cluster that was not read may be the closed one.
        let mut members = self.members.clone();
        members.retain(|&index| {
            !tasks[index].is_read || self.proposed_incident(&tasks[index]).is_none()
        });
        let clusters: Vec<&Cluster> = members.iter().map(|index| tasks[*index].cluster).collect();
        let outage = OutageHistory {
            clusters: &clusters,
            storage: &self.storage,
            endpoint: &self.endpoint,
            last_good_backup: match &self.trigger {
                Trigger::Failure(failure) => failure.last_good_backup(),
                Trigger::Buffered(buffer) => Some(buffer.opened_at.parse()?),
            },
        };

        let command = self.command(tasks, &members);
        match self.snapshot.find_earlier_rescue(&outage, &command)? {
            EarlierRescue::None => {}
            EarlierRescue::Outdated(ids) => self.earlier_ids.extend(ids),
            // The buffer keeps receiving backups, so staying there needs no further decision.
            EarlierRescue::Declined(_) if matches!(self.trigger, Trigger::Buffered(_)) => {
                return Ok(ControlFlow::Break(()));
            }
            EarlierRescue::Declined(declined) => {
                finish_all(
                    tasks,
                    &members,
                    &declined.progress,
                    declined.pull_request.as_ref(),
                );
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Proposes a repair, or the rotation of a key that the Secrets already have.
    fn propose_in_place(&self, tasks: &mut [Task<'_>], log: &mut RunLog) -> anyhow::Result<()> {
        let snapshot = self.snapshot;
        let mut spec = self.to_spec();
        // By itself, `propose` would continue a rotation that delivers its key to other clusters.
        // The snapshot lacks the ones from this run.
        let may_meet_other_key = self.action == Action::Rotate
            && (tasks.iter().any(|task| task.new_incident.is_some())
                || snapshot
                    .incidents
                    .values()
                    .flatten()
                    .any(|open| open.incident.cause.new_key.is_some()));
        let own_proposal = self
            .members
            .iter()
            .find_map(|&index| self.proposed_incident(&tasks[index]));
        if may_meet_other_key && let Some(incident) = own_proposal {
            spec.incident = Some(incident.id.clone());
        } else if may_meet_other_key || self.needs_new_incident() {
            spec.incident = Some(self.unused_incident_id()?);
        }
        proposals::propose(snapshot, &spec, tasks, &self.members, log);
        Ok(())
    }

    pub(super) fn needs_new_incident(&self) -> bool {
        !self.earlier_ids.is_empty()
    }

    pub(super) fn unused_incident_id(&self) -> anyhow::Result<String> {
        let taken = &self.snapshot.taken_incident_ids()? | &self.earlier_ids;
        Ok(generate_incident_id(&self.storage, self.snapshot.now, &taken)?.to_string())
    }
}
