//! Derives the next step of a drill from the objects in its namespace.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::check_job::judge_check;
use super::objects::{OPERATOR_JOBS, is_owned_by};
use super::obstacle::{describe_delay, find_obstacle, has_elapsed};
use super::{DrillCause, DrillObjects, Expectation, Queue, Removal};
use crate::failure::Failure;
use crate::model::drill::{CLEANUP_LIMIT, DrillFailure, Fault, NAME, ProvenRestore, source_of};
use crate::model::drill_settings::DrillSettings;
use crate::model::duration::format_duration;
use crate::model::observed::{ClusterState, JobState, Meta};
use crate::redact::redact_quoted;

/// The next step on a site. A cluster is named as `NAMESPACE/NAME`.
#[derive(Debug, Clone, PartialEq)]
pub enum Step<'a> {
    /// No drill runs, and none is due.
    Idle,
    /// Continues the drill of a cluster.
    Act(&'a str, Action<'a>),
    CleanUp(Vec<Removal>),
    /// Ends the drill of a cluster without a result, so that its last one stays.
    Cancel(&'a str, Vec<Removal>),
    /// `cluster` is `None` once the result is recorded. `event` completes "waiting for".
    Wait {
        cluster: Option<&'a str>,
        event: String,
    },
    /// An object has outlasted its deletion.
    LeftBehind {
        kind: String,
        name: String,
    },
}

#[derive(Debug, Clone, PartialEq)]
pub enum Action<'a> {
    CreateCopy,
    CreateRestore {
        copy: &'a Value,
    },
    CreateCheck {
        copy: &'a Value,
        expectation: Expectation,
    },
    /// The Restore has failed or timed out. Its logs have to be read before its pods are deleted.
    Diagnose {
        backup: String,
        symptom: DrillFailure,
    },
    Record(Result<ProvenRestore, DrillFailure>),
}

/// # Errors
/// Refuses a namespace that is not used only for drills.
pub fn decide<'a>(
    objects: &'a DrillObjects,
    queue: &'a Queue,
    settings: &DrillSettings,
    now: Timestamp,
) -> Result<Step<'a>, Failure> {
    objects.check_exclusive(settings)?;

    if let Some(drill) = ActiveDrill::find(objects) {
        return Ok(if queue.included.contains(drill.cluster) {
            drill.next_step(settings.timeout(), now)
        } else {
            drill.cancel_or_leave(queue, settings.timeout(), now)
        });
    }
    if let Some(step) = next_cleanup_step(objects, now) {
        return Ok(step);
    }
    Ok(
        match queue.next(&objects.records, settings.interval(), now) {
            Some(cluster) => Step::Act(cluster, Action::CreateCopy),
            None => Step::Idle,
        },
    )
}

fn next_cleanup_step(objects: &DrillObjects, now: Timestamp) -> Option<Step<'static>> {
    let removals = objects.removals();
    if !removals.is_empty() {
        return Some(Step::CleanUp(removals));
    }

    let remaining = objects.remaining();
    let (kind, first) = remaining.first()?;
    let records = objects.records.clusters.values();
    let last_activity = remaining
        .iter()
        .filter_map(|(_, meta)| meta.deletion_requested_at.or(meta.created_at))
        .chain(records.map(|record| record.last_attempt.finished_at))
        .max();
    if has_elapsed(CLEANUP_LIMIT, last_activity, now) {
        return Some(Step::LeftBehind {
            kind: kind.clone(),
            name: first.name.clone(),
        });
    }
    Some(Step::Wait {
        cluster: None,
        event: "the deletion of the copy and its volume".to_owned(),
    })
}

/// A drill whose result is not recorded yet.
struct ActiveDrill<'a> {
    objects: &'a DrillObjects,
    cluster: &'a str,
    copy: &'a Value,
    restore: Option<(&'a Value, Expectation)>,
}

impl<'a> ActiveDrill<'a> {
    /// Returns the drill in progress, if there is one. Also returns `None` for objects that do not
    /// belong together, as when a slow run creates an object after its drill has ended. Such
    /// objects prove nothing, so they are deleted and the cluster stays due.
    fn find(objects: &'a DrillObjects) -> Option<Self> {
        let copy = objects.copy()?;
        let cluster = source_of(copy)?;
        let meta = Meta::from_object(copy);
        let record = objects.records.clusters.get(cluster);
        let is_recorded =
            record.is_some_and(|record| record.last_attempt.copy_uid.as_ref() == Some(&meta.uid));

        let mut dependents = objects.restore().into_iter().chain(objects.job(NAME));
        let has_stray_dependent = dependents.any(|object| !is_owned_by(object, copy));
        // Every Restore of a drill has the same name, and so do its Jobs. Check their owner, or the
        // Jobs of a deleted Restore would count as those of the current one.
        let has_stray_job = OPERATOR_JOBS
            .iter()
            .filter_map(|name| objects.job(name))
            .any(|job| {
                !objects
                    .restore()
                    .is_some_and(|restore| is_owned_by(job, restore))
            });
        if is_recorded
            || meta.deletion_requested_at.is_some()
            || has_stray_dependent
            || has_stray_job
        {
            return None;
        }

        let restore = match objects.restore() {
            Some(restore) => Some((restore, Expectation::from_restore(restore)?)),
            None if objects.job(NAME).is_some() => return None,
            None => None,
        };
        Some(Self {
            objects,
            cluster,
            copy,
            restore,
        })
    }

    fn next_step(&self, timeout: SignedDuration, now: Timestamp) -> Step<'a> {
        let step = self.regular_step();
        if matches!(
            step,
            Step::Act(_, Action::Record(_) | Action::Diagnose { .. })
        ) {
            return step;
        }

        if let Some(failure) = find_obstacle(self.objects, now) {
            return self.fail(failure);
        }
        if has_elapsed(timeout, Meta::from_object(self.copy).created_at, now) {
            return self.time_out(&step, timeout);
        }
        step
    }

    /// Handles the drill of a cluster that is not in `queue.included`. The drill is cancelled if
    /// the cluster is excluded or the drill has timed out. Otherwise, another run gets the time to
    /// finish it, because the cluster may be in a newer commit or in a root that does not build.
    fn cancel_or_leave(&self, queue: &Queue, timeout: SignedDuration, now: Timestamp) -> Step<'a> {
        let started_at = Meta::from_object(self.copy).created_at;
        if queue.excluded.contains(self.cluster) || has_elapsed(timeout, started_at, now) {
            return Step::Cancel(self.cluster, self.objects.removals());
        }
        self.wait(
            "its drill to end or time out, because this revision does not declare the cluster",
        )
    }

    fn regular_step(&self) -> Step<'a> {
        let Self { cluster, copy, .. } = *self;
        let Some((restore, expectation)) = &self.restore else {
            // Create the Restore only once the copy is ready. The operator does not wait for that
            // itself, and fails a Restore that comes earlier.
            let state = ClusterState::from_value(copy);
            return if state.is_ready() {
                Step::Act(cluster, Action::CreateRestore { copy })
            } else {
                self.wait("the copy to start")
            };
        };

        let status = &restore["status"];
        match (
            status["state"].as_str().unwrap_or("new"),
            self.objects.job(NAME),
        ) {
            ("Failed", _) => {
                let comment =
                    redact_quoted(status["comments"].as_str().unwrap_or("no reason was given"));
                self.diagnose(expectation, DrillCause::RestoreFailed.failure(
                    Fault::Unknown,
                    format!("the Restore of backup `{}` failed ({comment})", expectation.backup),
                    "repeat the drill, and follow the logs of its pods; they are not stored, because they can contain data",
                ))
            }
            ("Succeeded", None) => Step::Act(
                cluster,
                Action::CreateCheck {
                    copy,
                    expectation: expectation.clone(),
                },
            ),
            ("Succeeded", Some(job)) if JobState::from_value(job).is_finished() => {
                let result = judge_check(self.objects, restore, job, expectation);
                Step::Act(cluster, Action::Record(result))
            }
            ("Succeeded", Some(_)) => self.wait("the check of the restored data"),
            (state, _) => self.wait(&format!("the Restore, which is in state `{state}`")),
        }
    }

    fn time_out(&self, pending: &Step<'_>, timeout: SignedDuration) -> Step<'a> {
        let prefix = format!(
            "the drill timed out after {}",
            format_duration(timeout.as_secs())
        );
        let Step::Wait { event, .. } = pending else {
            return self.fail(DrillCause::Timeout.failure(
                Fault::Setup,
                format!("{prefix}, before a run took its next step"),
                "make sure that the CronJob `leeward-drill` runs, or raise `drill.timeout` in leeward.yaml",
            ));
        };

        let message = format!("{prefix} while waiting for {event}");
        let hint = "if that needs more time, raise `drill.timeout` in leeward.yaml";
        match &self.restore {
            Some((_, expectation)) => self.diagnose(
                expectation,
                DrillCause::Timeout.failure(Fault::Unknown, message, hint),
            ),
            None => self.fail(DrillCause::Timeout.failure(Fault::Setup, message, hint)),
        }
    }

    fn wait(&self, event: &str) -> Step<'a> {
        let event = match describe_delay(self.objects) {
            Some(reason) => format!("{event} ({reason})"),
            None => event.to_owned(),
        };
        Step::Wait {
            cluster: Some(self.cluster),
            event,
        }
    }

    fn diagnose(&self, expectation: &Expectation, symptom: DrillFailure) -> Step<'a> {
        let backup = expectation.backup.clone();
        Step::Act(self.cluster, Action::Diagnose { backup, symptom })
    }

    fn fail(&self, failure: DrillFailure) -> Step<'a> {
        Step::Act(self.cluster, Action::Record(Err(failure)))
    }
}
