//! Explains why a backup pod or a binlog collector pod is failing, from its status and its log.
//!
//! The operator retries failed pods. So a failure counts as permanent, which ends the wait, only if
//! `diagnose` is certain of a cause that a retry cannot fix.

use super::FailingPod;
use crate::diagnose::{
    Cause, Confidence, Evidence, LogContext, LogOrigin, Remedy, Scanner, diagnose,
};
use crate::model::live::RequestError;
use crate::model::observed::{ContainerState, PodState};
use crate::redact::redact_quoted;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};

const MAX_STATUS_MESSAGE_CHARS: usize = 200;

/// The health of a pod according to its status.
#[derive(Debug)]
pub enum PodHealth {
    Healthy,
    CannotStart(FailingPod),
    /// The container exited with an error. [`explain_crash`] finds the cause in its log.
    Crashed {
        /// Whether the container waits for a restart, so that the error is in the log of its
        /// previous run.
        is_restarting: bool,
    },
}

impl PodHealth {
    pub fn from_status(pod: &PodState, container: &str) -> Self {
        if let Some(state) = pod.containers.iter().find(|state| state.name == container)
            && pod.scheduling_error.is_empty()
            && has_crashed(state)
        {
            return Self::Crashed {
                is_restarting: state.waiting.is_some(),
            };
        }

        Self::find_start_failure(pod).map_or(Self::Healthy, Self::CannotStart)
    }

    /// Returns why a pod is not scheduled, or why one of its containers cannot be created.
    pub(crate) fn find_start_failure(pod: &PodState) -> Option<FailingPod> {
        let (reason, status_message) = if pod.scheduling_error.is_empty() {
            let mut containers = pod.containers.iter();
            let (reason, message) = containers
                .find_map(|state| state.waiting.as_ref())
                .filter(|(reason, _)| is_error_reason(reason))?;
            (reason.as_str(), message)
        } else {
            ("it is not scheduled", &pod.scheduling_error)
        };

        let single_line = redact_quoted(status_message)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        let shortened: String = single_line.chars().take(MAX_STATUS_MESSAGE_CHARS).collect();

        Some(FailingPod {
            pod: pod.meta.name.clone(),
            message: format!("{reason}: {shortened}"),
            is_permanent: false,
            hint: with_pod_name(SuggestedCommand::kubectl("describe").operand("pod"), pod)
                .map(Hint::from),
        })
    }
}

fn has_crashed(state: &ContainerState) -> bool {
    !state.is_running
        && state
            .terminated
            .as_ref()
            .is_some_and(|(exit_code, _)| *exit_code != 0)
}

/// Tells reasons such as `ImagePullBackOff` from those of a normal start, such as
/// `ContainerCreating`.
fn is_error_reason(reason: &str) -> bool {
    reason.contains("Error") || reason.contains("BackOff") || reason.contains("Invalid")
}

/// Diagnoses the log of a container that exited with an error.
pub fn explain_crash(
    pod: &PodState,
    container: &str,
    is_previous_run: bool,
    log: Result<Vec<u8>, RequestError>,
) -> FailingPod {
    let name = pod.meta.name.clone();
    let hint = suggest_diagnosis(pod, container, is_previous_run);
    let log = match log {
        Ok(log) => log,
        Err(error) => {
            let message = format!("it failed, and its log was not read: {}", error.message);
            return FailingPod {
                pod: name,
                message,
                is_permanent: false,
                hint: error.hint.or(hint),
            };
        }
    };

    let context = LogContext {
        source: LogOrigin::Container,
        ..LogContext::default()
    };
    let mut scanner = Scanner::with_context(format!("pod {name}"), context);
    scanner.feed(&log);
    let likeliest = diagnose(&Evidence {
        logs: vec![scanner.finish()],
        ..Evidence::default()
    })
    .leading_suspect;

    let message = match likeliest.cause {
        Cause::CannotTell | Cause::Healthy => "it failed, and its log names no cause".to_owned(),
        cause => format!(
            "{}: {} ({})",
            cause.name(),
            cause.description(),
            likeliest.confidence.as_str()
        ),
    };

    let is_permanent =
        likeliest.confidence == Confidence::Certain && persists_after_retry(likeliest.cause);
    FailingPod {
        pod: name,
        message,
        is_permanent,
        hint,
    }
}

/// Returns whether a retry is certain to fail for the same cause. A wrong access key, policy or
/// name and a full quota persist. An unreachable server may come back.
fn persists_after_retry(cause: Cause) -> bool {
    match cause.remedy() {
        Remedy::Rotate | Remedy::FixPolicy | Remedy::FreeSpace => true,
        // A wrong setting stays wrong, but a pod that waits for its volume may still be scheduled.
        Remedy::FixWiring => cause != Cause::VolumeUnschedulable,
        _ => false,
    }
}

fn suggest_diagnosis(pod: &PodState, container: &str, is_previous_run: bool) -> Option<Hint> {
    let logs = with_pod_name(SuggestedCommand::kubectl("logs"), pod)?
        .flag("-c", container)
        .switch_if("--previous", is_previous_run);
    Some(
        SuggestedCommand::leeward(Subcommand::Diagnose)
            .flag(Flag::LOG, "-")
            .piped_from(logs)
            .into(),
    )
}

/// Adds the pod's name and namespace. Returns `None` if `kubectl` would read either as a flag.
fn with_pod_name(command: SuggestedCommand, pod: &PodState) -> Option<SuggestedCommand> {
    if pod.meta.name.starts_with('-') || pod.meta.namespace.starts_with('-') {
        return None;
    }

    Some(
        command
            .operand(&pod.meta.name)
            .flag("-n", &pod.meta.namespace),
    )
}
