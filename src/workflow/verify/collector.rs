//! Reads the newest pod of the binlog collector, the Deployment that uploads binlogs for
//! point-in-time recovery. Terminating pods are ignored, and so are earlier crashes of a container
//! that has been running for a while.

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::kubernetes::ContainerInstance;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::observed::{ContainerState, PodState};
use leeward_core::model::version::Quirk;
use leeward_core::verify::{
    self, CollectorFailure, CollectorPod, DesiredCluster, FailingPod, MIN_COLLECTOR_UPTIME,
};
use serde_json::Value;

use super::reader::PollReader;

const COLLECTOR_CONTAINER: &str = "pitr";

/// One run of the collector's container, between two restarts.
pub(super) struct ObservedRun {
    pod: String,
    restarts: u32,
    first_seen_at: Timestamp,
}

/// Returns the state of the newest pod.
///
/// `last_run` carries the container's run from one poll to the next, and is updated here. A newly
/// started collector has until `grace_end` before any failure counts as permanent.
pub(super) fn read_newest_pod(
    reader: &mut PollReader<'_>,
    desired: &DesiredCluster,
    deployment: &Value,
    last_run: &mut Option<ObservedRun>,
    grace_end: Option<Timestamp>,
    now: Timestamp,
) -> CollectorPod {
    let pods = match reader.list_pods(pod_selector(deployment, desired.name())) {
        Ok(pods) => pods,
        Err(error) => {
            reader.record_error(&error);
            return CollectorPod::Unread(error);
        }
    };

    // The pods are sorted newest first.
    let Some(pod) = pods
        .iter()
        .find(|pod| pod.meta.deletion_requested_at.is_none())
    else {
        return CollectorPod::None;
    };

    let is_grace_over = grace_end.is_none_or(|end| now >= end);
    let to_collector_failure = |failure: FailingPod| CollectorFailure {
        message: format!("pod {}: {}", failure.pod, failure.message),
        is_permanent: failure.is_permanent && is_grace_over,
    };

    let Some(container) = running_container(pod) else {
        return CollectorPod::Down(
            reader
                .read_pod_failure(pod, COLLECTOR_CONTAINER)
                .map(to_collector_failure),
        );
    };

    let uptime = measure_uptime(pod, container, last_run, now);
    if uptime >= MIN_COLLECTOR_UPTIME {
        return CollectorPod::Up {
            uptime,
            previous_failure: None,
            reached_storage: has_reached_storage(reader, desired, pod),
        };
    }

    // The container has only just started, so it may be in a crash loop. Look at its previous run.
    let has_crashed = container
        .terminated
        .as_ref()
        .is_some_and(|(exit_code, _)| *exit_code != 0);
    let crash = has_crashed
        .then(|| reader.read_crash(pod, COLLECTOR_CONTAINER, ContainerInstance::Previous));

    CollectorPod::Up {
        uptime,
        previous_failure: crash.map(to_collector_failure),
        // The log is not read yet, because the check waits for the minimum uptime in any case.
        reached_storage: Ok(false),
    }
}

fn running_container(pod: &PodState) -> Option<&ContainerState> {
    if pod.phase != "Running" {
        return None;
    }

    pod.containers
        .iter()
        .find(|container| container.name == COLLECTOR_CONTAINER && container.is_running)
}

/// Returns whether the collector's log shows a response from the storage.
fn has_reached_storage(
    reader: &mut PollReader<'_>,
    desired: &DesiredCluster,
    pod: &PodState,
) -> Result<bool, RequestError> {
    if desired.rules.has_quirk(Quirk::CollectorSkipsStorageCheck) {
        let message = "up to crVersion 1.13, it does not say whether its storage answers";
        return Err(RequestError::new(ErrorReason::NotModelled, message));
    }

    let log = reader
        .read_log_tail(pod, COLLECTOR_CONTAINER, ContainerInstance::Current)
        .inspect_err(|error| reader.record_error(error))?;
    Ok(verify::has_reached_storage(&log))
}

/// Returns how long the container has been running, and records this run in `last_run`.
///
/// If the node's clock is ahead, the reported start is too late. So the uptime counts from the
/// reported start or from when leeward first saw this run, whichever is earlier.
fn measure_uptime(
    pod: &PodState,
    container: &ContainerState,
    last_run: &mut Option<ObservedRun>,
    now: Timestamp,
) -> SignedDuration {
    let first_seen_at = match last_run {
        Some(run) if run.pod == pod.meta.name && run.restarts == container.restarts => {
            run.first_seen_at
        }
        _ => now,
    };
    *last_run = Some(ObservedRun {
        pod: pod.meta.name.clone(),
        restarts: container.restarts,
        first_seen_at,
    });

    let reported_start = container
        .started_at
        .or(container.terminated_at)
        .unwrap_or(now);
    now.duration_since(reported_start.min(first_seen_at))
}

/// Returns the Deployment's label selector, or else the labels that the operator normally sets.
fn pod_selector(deployment: &Value, cluster_name: &str) -> String {
    let labels = deployment["spec"]["selector"]["matchLabels"]
        .as_object()
        .into_iter()
        .flatten();
    let terms: Vec<String> = labels
        .filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)))
        .collect();

    if terms.is_empty() {
        format!("app.kubernetes.io/component=pitr,app.kubernetes.io/instance={cluster_name}")
    } else {
        terms.join(",")
    }
}
