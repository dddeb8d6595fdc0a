//! Finds the clusters that should leave the target of their incident: because it has failed before
//! it received a backup, or because it is only a buffer.
//!
//! A target that fails after it has worked is an outage like any other, which `rescue` finds.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::diagnosis::{ClusterFailure, Diagnoser, DiagnosisJob};
use super::original_storage::{WRITE_FAULTS, describe_fault};
use super::rescue::{RescueGroup, Trigger, is_being_rescued};
use super::snapshot::Snapshot;
use super::task::{Step, Task, report_error};
use crate::advance::{Reason, has_failed_last_backup};
use crate::diagnose::{Confidence, Remedy};
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{Action, Incident};

/// A cluster whose backups a merged incident sends to a target.
struct OnTarget<'a> {
    /// The index of its task.
    index: usize,
    cluster: &'a Cluster,
    incident: &'a Incident,
    storage: &'a Storage,
}

/// Adds one group for each incident whose target should be left. Skips the members of `groups`.
pub(super) fn add_groups<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &Diagnoser<'_>,
    tasks: &mut [Task<'a>],
    groups: &mut Vec<RescueGroup<'a>>,
) {
    let (on_buffer, mut on_s3): (Vec<_>, Vec<_>) = list_on_target(tasks, groups)
        .into_iter()
        .partition(|subject| subject.incident.action == Action::Buffer);

    let mut added = BTreeMap::new();
    let mut add = |subject: &OnTarget<'a>, trigger| {
        let key = (&subject.incident.id, subject.storage.endpoint());
        let group = added
            .entry(key)
            .or_insert_with(|| subject.to_group(snapshot, trigger));
        group.members.push(subject.index);
    };

    for subject in &on_buffer {
        if snapshot.config().has_s3_target() && may_leave_buffer(&tasks[subject.index]) {
            add(subject, Trigger::Buffered(subject.incident));
        }
    }

    on_s3.retain(|subject| {
        snapshot.config().has_target_order()
            && subject.has_failed_backup(snapshot, &tasks[subject.index])
    });
    let jobs: Vec<DiagnosisJob<'_>> = on_s3.iter().map(OnTarget::to_job).collect();
    for (subject, report) in on_s3.iter().zip(diagnoser.diagnose(&jobs)) {
        let cluster = subject.cluster;
        match report {
            Ok(report) => {
                let failure = ClusterFailure {
                    snapshot,
                    cluster,
                    report,
                };
                if is_target_down(&failure, subject.storage) {
                    add(subject, Trigger::Failure(Rc::new(failure)));
                }
            }
            Err(error) => {
                let progress = report_error(&error, &snapshot.diagnose_command(cluster));
                tasks[subject.index].step = Step::Report(progress);
            }
        }
    }

    groups.extend(added.into_values());
}

/// Returns the clusters on a target that have no rescue under way.
fn list_on_target<'a>(tasks: &[Task<'a>], groups: &[RescueGroup<'_>]) -> Vec<OnTarget<'a>> {
    let grouped = groups
        .iter()
        .flat_map(|group| &group.members)
        .map(|&index| &tasks[index]);
    let mut skipped: BTreeSet<&ClusterId> = tasks
        .iter()
        .filter(|task| !task.is_read || is_being_rescued(task))
        .chain(grouped)
        .map(|task| &task.cluster.id)
        .collect();

    tasks
        .iter()
        .enumerate()
        .filter_map(|(index, task)| OnTarget::from_task(index, task))
        .filter(|subject| skipped.insert(&subject.cluster.id))
        .collect()
}

/// The buffer gets its first backup before anything else, and a failback that has begun continues.
fn may_leave_buffer(task: &Task<'_>) -> bool {
    matches!(
        task.reason(),
        Some(
            Reason::OriginalStorage
                | Reason::Retry
                | Reason::TooManyAttempts
                | Reason::Verification
                | Reason::Diagnosis
        )
    )
}

/// Returns whether the diagnosis blames the target, and no probe shows that it has recovered.
///
/// For a storage that has never worked, the diagnosis itself suspects a wrong setting. That makes no
/// difference here: the next target helps in both cases.
fn is_target_down(failure: &ClusterFailure<'_>, storage: &Storage) -> bool {
    let report = &failure.report;
    let suspect = &report.leading_suspect;
    let passes_probe = report.probes.iter().any(|probe| {
        probe.storage.as_ref() == Some(&storage.name) && describe_fault(probe).is_none()
    });
    let is_down = suspect.cause.remedy() == Remedy::Failover && !passes_probe;
    suspect.confidence != Confidence::Possible && (is_down || WRITE_FAULTS.contains(&suspect.cause))
}

impl<'a> OnTarget<'a> {
    fn from_task(index: usize, task: &Task<'a>) -> Option<Self> {
        let open = task
            .incident
            .filter(|open| matches!(open.rollout, Rollout::Merged(_)))?;
        let incident = &open.incident;
        if !incident.action.is_outage() || !incident.writes_to_target() {
            return None;
        }

        let spec = &task.cluster.backup;
        let name = incident
            .destination
            .storages
            .iter()
            .find(|name| spec.uses(name))?;
        Some(Self {
            index,
            cluster: task.cluster,
            incident,
            storage: spec.storages.get(name)?,
        })
    }

    fn has_failed_backup(&self, snapshot: &Snapshot<'_>, task: &Task<'_>) -> bool {
        snapshot.live(self.cluster).is_ok_and(|live| {
            let on_target = live.backups.iter().filter(|backup| {
                backup.storage == self.storage.name && backup.meta.created_at >= task.merged_at
            });
            has_failed_last_backup(on_target, snapshot.now)
        })
    }

    fn to_job(&self) -> DiagnosisJob<'a> {
        DiagnosisJob {
            cluster: self.cluster,
            storage: Some(self.storage.name.clone()),
            writes_test_object: false,
        }
    }

    fn to_group(&self, snapshot: &'a Snapshot<'a>, trigger: Trigger<'a>) -> RescueGroup<'a> {
        RescueGroup {
            snapshot,
            trigger,
            action: Action::Failover,
            storage: self.storage.name.clone(),
            endpoint: self.storage.endpoint(),
            members: Vec::new(),
            // The incidents of a chain are ordered by the times at which they were opened.
            earlier_ids: BTreeSet::from([self.incident.id.clone()]),
        }
    }
}
