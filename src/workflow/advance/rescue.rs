//! Diagnoses the clusters that show a failure, and proposes the first stage of an incident where the
//! diagnosis justifies it. Clusters with the same failure share one pull request.

use std::collections::{BTreeMap, BTreeSet};

use super::RunLog;
use super::declined::{EarlierRescue, OutageHistory};
use super::diagnosis::{ClusterFailure, Diagnoser};
use super::proposal_spec::ProposalSpec;
use super::proposals::{self, finish_all};
use super::snapshot::Snapshot;
use super::task::{Step, Task, await_approval, report_error};
use crate::advance::{AdvanceState, Progress, Reason, Rescue, has_symptoms};
use crate::lifecycle::Rollout;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{Action, Stage};
use crate::report::PullRequestStatus;

/// One pull request to open or extend.
struct RescueGroup<'a> {
    /// The first diagnosis that called for it.
    failure: ClusterFailure<'a>,
    action: Action,
    storage: String,
    endpoint: String,
    /// The indices of its tasks, one for each cluster.
    members: Vec<usize>,
}

/// Replaces the step of each cluster that needs a rescue.
pub(super) fn rescue_failing_clusters<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &mut Diagnoser<'_>,
    tasks: &mut [Task<'a>],
    log: &mut RunLog,
) {
    pause_earlier_incidents(snapshot, tasks);
    for group in find_groups(snapshot, diagnoser, tasks) {
        log.steps.push(group.failure.to_step());
        group.propose(tasks, log);
    }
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
    diagnoser: &mut Diagnoser<'_>,
    tasks: &mut [Task<'a>],
) -> Vec<RescueGroup<'a>> {
    // A cluster can have several tasks, and one diagnosis can cover many clusters.
    let mut skipped: BTreeSet<&ClusterId> = (tasks.iter())
        .filter(|task| is_being_rescued(task))
        .map(|task| &task.cluster.id)
        .collect();
    let mut grouped: BTreeSet<&ClusterId> = BTreeSet::new();
    let mut groups: Vec<RescueGroup<'a>> = Vec::new();

    for index in 0..tasks.len() {
        let id = &tasks[index].cluster.id;
        if grouped.contains(id) || !shows_failure(snapshot, &tasks[index]) || !skipped.insert(id) {
            continue;
        }
        let Some(mut group) = diagnose_task(snapshot, diagnoser, &mut tasks[index]) else {
            continue;
        };

        let others = (0..tasks.len()).filter(|other| group.also_covers(&tasks[*other]));
        let members: Vec<usize> = (std::iter::once(index).chain(others))
            .filter(|member| grouped.insert(&tasks[*member].cluster.id))
            .collect();
        if let Some(same) = groups.iter_mut().find(|other| other.is_same_change(&group)) {
            same.members.extend(members);
        } else {
            group.members = members;
            groups.push(group);
        }
    }

    groups
}

/// Returns whether the cluster's rescue from an outage awaits its merge, or a change is still being
/// applied. The failure that it fixes is still visible then.
fn is_being_rescued(task: &Task<'_>) -> bool {
    proposed_action(task).is_some_and(Action::is_outage) || task.reason() == Some(Reason::Rollout)
}

/// Returns the action of an incident that has no merged stage yet.
fn proposed_action(task: &Task<'_>) -> Option<Action> {
    let open = task
        .incident
        .filter(|open| open.rollout == Rollout::Proposed)?;
    Some(open.incident.action)
}

fn shows_failure(snapshot: &Snapshot<'_>, task: &Task<'_>) -> bool {
    let spec = &task.cluster.backup;
    (snapshot.live(task.cluster)).is_ok_and(|live| {
        has_symptoms(live.state, live.backups, spec, task.merged_at, snapshot.now)
    })
}

/// Returns a group without members if the diagnosis calls for a pull request.
fn diagnose_task<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &mut Diagnoser<'_>,
    task: &mut Task<'a>,
) -> Option<RescueGroup<'a>> {
    let cluster = task.cluster;
    let failure = match diagnoser.diagnose(cluster, None, false) {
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

    let progress = match (rescue, failure.failing_storage()) {
        (Rescue::NotNeeded, _) if task.incident.is_some() => return None,
        (Rescue::NotNeeded, _) => {
            let message =
                "the cluster or a backup has failed, but the diagnosis finds no fault now";
            Progress::new(Reason::Diagnosis, message).hint(snapshot.diagnose_command(cluster))
        }
        // The incident has already moved the backups away from what the diagnosis blames.
        (_, None) if task.incident.is_some() => return None,
        (Rescue::Propose(action), Some((storage, endpoint))) if !is_second_repair(task, action) => {
            return Some(RescueGroup {
                failure,
                action,
                storage,
                endpoint,
                members: Vec::new(),
            });
        }
        (Rescue::Wait, _) => Progress::new(Reason::TemporaryFault, failure.describe_cause())
            .waiting_for("a backup that succeeds"),
        (Rescue::Propose(_) | Rescue::AskPerson, _) => failure.to_progress(),
    };

    // A failed check of the incident is more specific than the diagnosis.
    if task.reason().map(Reason::state) != Some(AdvanceState::NeedsPerson) {
        task.step = Step::Report(progress);
    }
    None
}

/// Returns whether a repair would follow a repair or rotation that has not helped. The next attempt
/// is for a person to choose.
fn is_second_repair(task: &Task<'_>, action: Action) -> bool {
    action == Action::Repair
        && (task.incident)
            .is_some_and(|open| open.is_merged() && open.incident.action.is_in_place())
}

impl RescueGroup<'_> {
    fn is_same_change(&self, other: &Self) -> bool {
        self.action == other.action
            && self.endpoint == other.endpoint
            && self.failure.report.repair == other.failure.report.repair
    }

    /// Returns whether a task belongs to the pull request without a diagnosis of its own.
    fn also_covers(&self, task: &Task<'_>) -> bool {
        let is_in_open_proposal = task.incident.is_some_and(|open| {
            open.rollout == Rollout::Proposed
                && open.incident.action == self.action
                && open.incident.affected.endpoint == self.endpoint
        });
        is_in_open_proposal
            || (self.action.is_outage()
                && !is_being_rescued(task)
                && self.failure.also_affects(&self.endpoint, task.cluster))
    }

    fn propose(&self, tasks: &mut [Task<'_>], log: &mut RunLog) {
        let snapshot = self.failure.snapshot;
        let members = &self.members;
        let clusters: Vec<&Cluster> = members.iter().map(|index| tasks[*index].cluster).collect();
        let mut spec = ProposalSpec {
            incident: None,
            stage: Stage::Protect,
            rescue: Some((self.action, &self.storage, &self.failure.report)),
        };
        let command = spec.command(snapshot, clusters.iter().copied());
        let outage = OutageHistory {
            clusters: &clusters,
            storage: &self.storage,
            endpoint: &self.endpoint,
            last_good_backup: self.failure.last_good_backup(),
        };

        match snapshot.find_earlier_rescue(&outage, &command) {
            Ok(EarlierRescue::None) => {}
            Ok(EarlierRescue::Outdated(id)) => spec.incident = Some(id.to_string()),
            Ok(EarlierRescue::Declined(declined)) => {
                let pull = declined.pull_request.as_ref();
                return finish_all(tasks, members, &declined.progress, pull);
            }
            Err(error) => return finish_all(tasks, members, &report_error(&error, &command), None),
        }
        proposals::propose(snapshot, &spec, tasks, members, log);
    }
}
