//! Recognizes a drill that cannot make progress, so that it need not run until its timeout.

use jiff::{SignedDuration, Timestamp};

use super::diagnosis::AFTER_LOST_COPY;
use super::objects::{REPLAY_JOB, STATEFUL_SET, is_drill_job};
use super::{DrillCause, DrillObjects, install_operator_command};
use crate::model::drill::{DrillFailure, Fault};
use crate::model::observed::{ClusterState, Meta, ObservedEvent, PodState};
use crate::redact::redact_quoted;

/// The time in which a controller reacts, or a quota is recounted.
const REACTION_LIMIT: SignedDuration = SignedDuration::from_mins(3);
/// The time in which the operator finds a backup in its bucket, even after some errors.
const VALIDATION_LIMIT: SignedDuration = SignedDuration::from_mins(5);
/// The time in which a pod starts, even if it needs a new node.
const START_LIMIT: SignedDuration = SignedDuration::from_mins(20);

pub(super) fn has_elapsed(limit: SignedDuration, since: Option<Timestamp>, now: Timestamp) -> bool {
    since.is_some_and(|start| now.duration_since(start) > limit)
}

pub(super) fn find_obstacle(objects: &DrillObjects, now: Timestamp) -> Option<DrillFailure> {
    let copy = ClusterState::from_value(objects.copy()?);
    if copy.state.is_empty() && has_elapsed(REACTION_LIMIT, copy.meta.created_at, now) {
        let namespace = &copy.meta.namespace;
        let install = install_operator_command(namespace, None);
        return Some(DrillCause::NamespaceUnwatched.failure(
            Fault::Setup,
            format!("no operator has reacted to the copy, so none seems to watch namespace `{namespace}`"),
            format!("install a second operator of the same version, and set no chart value that selects namespaces: `{install}`"),
        ));
    }
    if let Some((since, message)) = find_rejection(objects)
        && has_elapsed(REACTION_LIMIT, Some(since), now)
    {
        return Some(DrillFailure::rejected(&message));
    }
    if let Some(failure) = find_stalled_restore(objects, now) {
        return Some(failure);
    }

    let is_overdue = |meta: &Meta| has_elapsed(START_LIMIT, meta.created_at, now);
    let reason = if copy.is_in_error() && objects.restore().is_none() && is_overdue(&copy.meta) {
        format!(
            "the operator cannot start the copy: {}",
            redact_quoted(&copy.messages.join("; "))
        )
    } else {
        let pods = objects.drill_pods();
        pods.iter()
            .filter(|pod| is_overdue(&pod.meta))
            .find_map(describe_pending_pod)?
    };
    Some(DrillCause::PodNotStarted.failure(
        Fault::Setup,
        reason,
        "the drill namespace needs room for one more database pod, and access to its images and storage class; `drill.pxc` in leeward.yaml sets the pod's size and nodes",
    ))
}

/// Recognizes the states in which the operator retries forever, and reports nothing in the Restore.
fn find_stalled_restore(objects: &DrillObjects, now: Timestamp) -> Option<DrillFailure> {
    let restore = objects.restore()?;
    let meta = Meta::from_object(restore);
    let replayed_at = objects.completion_time(REPLAY_JOB);

    match restore["status"]["state"].as_str()? {
        "Starting" if has_elapsed(VALIDATION_LIMIT, meta.created_at, now) => {
            Some(DrillCause::StorageUnreadable.failure(
                Fault::Setup,
                "the Restore stays in state `Starting`, so the operator seems unable to read the bucket",
                format!(
                    "find the error in the log of the operator that watches namespace `{}`; its pod must reach the storage and trust its certificate",
                    meta.namespace
                ),
            ))
        }
        // The copy keeps running after the replay, so it needs no time for a recovery.
        "Starting Cluster" if has_elapsed(START_LIMIT, replayed_at, now) => {
            Some(DrillCause::RestoreFailed.failure(
                Fault::Unknown,
                "the copy does not become ready after the replay of the binlogs",
                AFTER_LOST_COPY,
            ))
        }
        _ => None,
    }
}

/// Returns the reason why a pod of the drill does not run yet, however recent it is.
pub(super) fn describe_delay(objects: &DrillObjects) -> Option<String> {
    match find_rejection(objects) {
        Some((_, message)) => Some(message),
        None => objects.drill_pods().iter().find_map(describe_pending_pod),
    }
}

/// Returns since when and why a pod or claim is refused, unless a pod was created afterwards.
fn find_rejection(objects: &DrillObjects) -> Option<(Timestamp, String)> {
    let stage = Meta::from_object(objects.restore().or(objects.copy())?);
    let newest_pod = objects
        .drill_pods()
        .pop()
        .and_then(|pod| pod.meta.created_at);
    let to_rejection = |object| {
        let event = ObservedEvent::from_value(object);
        let is_own = event.name == STATEFUL_SET || is_drill_job(&event.name);
        let is_current = event.last_seen >= stage.created_at && event.last_seen > newest_pod;
        let since = Meta::from_object(object).created_at?;
        (event.reason == "FailedCreate" && is_own && is_current)
            .then(|| (since, redact_quoted(&event.message)))
    };
    objects.events.iter().filter_map(to_rejection).min()
}

/// Explains why a pod does not start, if Kubernetes gives a reason.
fn describe_pending_pod(pod: &PodState) -> Option<String> {
    let name = &pod.meta.name;
    if pod.phase != "Pending" {
        return None;
    }
    if !pod.scheduling_error.is_empty() {
        return Some(format!(
            "pod `{name}` cannot be scheduled: {}",
            redact_quoted(&pod.scheduling_error)
        ));
    }

    let mut waiting = pod
        .containers
        .iter()
        .filter_map(|container| container.waiting.as_ref());
    let (reason, message) = waiting.find(|(_, message)| !message.is_empty())?;
    Some(format!(
        "pod `{name}` is in `{reason}`: {}",
        redact_quoted(message)
    ))
}
