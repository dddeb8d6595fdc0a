//! The `observed` check: has the operator reconciled the current version of the cluster?
//!
//! A failed reconcile does not advance `observedGeneration`, while status messages may be stale
//! (docs/internals/operator.md 12.26). A reconcile that panics does advance it (seen on 1.20.0), so
//! settings known to cause a panic make the check inconclusive.

use jiff::Timestamp;

use super::object_status::{self, condition};
use super::verdict::{Check, CheckName};
use crate::model::cron::{CronHazard, find_hazard};
use crate::model::live::RequestError;
use crate::model::observed::ClusterState;
use crate::model::shell::kubectl_command;

/// Parts of the status message for an invalid spec. The prefix `wrong PXC options` is only in the
/// log (seen on 1.20.0).
const VALIDATION_ERRORS: [&str; 2] = ["validate cr:", "has unsupported type"];

/// A restore of the cluster that has neither succeeded nor failed.
#[derive(Debug, Clone)]
pub struct UnfinishedRestore {
    pub name: String,
    /// `status.state`, which is empty for a new restore.
    pub state: String,
}

#[derive(Debug, Clone, Copy)]
pub struct ObservedCheckInput<'a> {
    pub cluster: &'a ClusterState,
    pub restores: Result<&'a [UnfinishedRestore], &'a RequestError>,
    /// When the change that is being verified was merged in Git.
    pub merged_at: Option<Timestamp>,
    /// Until this time, an error state is attributed to a binlog collector that is still starting.
    /// `None` if the change does not start the collector.
    pub grace_until: Option<Timestamp>,
    pub now: Timestamp,
}

pub fn check_observed(input: &ObservedCheckInput<'_>) -> Check {
    let cluster = input.cluster;
    if let Some(since) = cluster.meta.deletion_requested_at {
        return Check::failed(
            CheckName::Observed,
            format!("the cluster is being deleted since {since}"),
        );
    }

    if let Ok([UnfinishedRestore { name, state }, ..]) = input.restores {
        let state = if state.is_empty() { "new" } else { state };
        return Check::waiting(
            CheckName::Observed,
            format!("restore `{name}` of the cluster is {state}"),
        );
    }

    if cluster.is_paused {
        let message = "the cluster is paused (`spec.pause`), so no backup runs";
        let hint = "if a Restore has failed, diagnose it first, because the data may be gone; \
                    otherwise set `spec.pause: false`";
        return Check::failed(CheckName::Observed, message).hint(hint);
    }

    let generations = describe_generations(cluster);
    if cluster.is_observed()
        && let Some(reason) = known_panic_cause(cluster)
    {
        let message = format!(
            "the operator crashes on {reason}, although it reports {generations} and `{}`",
            cluster.state
        );
        return Check::cannot_tell(CheckName::Observed, message).hint("`spec.backup` in Git");
    }

    if cluster.is_observed() && cluster.is_ready() {
        return match input.restores {
            Err(error) => Check::unread(CheckName::Observed, "whether a restore runs", error),
            Ok(_) => Check::passed(
                CheckName::Observed,
                format!("{}{generations}, cluster ready", version_prefix(cluster)),
            ),
        };
    }

    let state = if cluster.state.is_empty() {
        "without a state"
    } else {
        &cluster.state
    };
    let message = format!("the cluster is {state}, {generations}");
    if cluster.is_observed() && cluster.backs_up_unhealthy {
        let message =
            format!("{message}; backups still run, because of `unsafeFlags.backupIfUnhealthy`");
        return Check::passed(CheckName::Observed, message);
    }

    if cluster.is_in_error() {
        return check_error_state(input, &generations);
    }

    Check::waiting(CheckName::Observed, message)
}

/// Fails if the collector's grace period is over, or if a validation error appeared after the
/// merge. Any other error may clear with the next reconcile, so the check keeps waiting.
fn check_error_state(input: &ObservedCheckInput<'_>, generations: &str) -> Check {
    let cluster = input.cluster;
    let messages: Vec<String> = cluster
        .messages
        .iter()
        .map(|message| object_status::quote_message(message))
        .collect();
    let details = if messages.is_empty() {
        String::new()
    } else {
        format!(": {}", messages.join("; "))
    };

    if let Some(grace_end) = input.grace_until
        && input.now < grace_end
    {
        let message = format!(
            "the cluster is in error while the binlog collector starts, which may take until {}, {generations}{details}",
            grace_end.strftime("%H:%M:%S")
        );
        return Check::waiting(CheckName::Observed, message);
    }

    let message = format!("the cluster is in error, {generations}{details}");
    let error_since = condition(&cluster.value, "error")
        .filter(|error| error.status == "True")
        .and_then(|error| error.since);
    let is_after_merge = error_since
        .zip(input.merged_at)
        .is_some_and(|(error_since, merged_at)| error_since >= merged_at);
    let is_validation_error = messages.iter().any(|message| {
        VALIDATION_ERRORS
            .iter()
            .any(|phrase| message.contains(phrase))
    });

    let is_grace_over = input
        .grace_until
        .is_some_and(|grace_end| input.now >= grace_end);
    if is_grace_over || (is_after_merge && is_validation_error) {
        let name = &cluster.meta.name;
        let namespace = cluster.meta.namespace.as_str();
        let command = kubectl_command("describe", "pxc", name, Some(namespace));
        return Check::failed(CheckName::Observed, message).optional_hint(command);
    }

    Check::waiting(CheckName::Observed, message)
}

/// Names a setting that is known to make the operator panic.
fn known_panic_cause(cluster: &ClusterState) -> Option<String> {
    let backup = cluster.backup().ok()?;
    for schedule in &backup.schedules {
        if find_hazard(&schedule.cron) == Some(CronHazard::Every) {
            return Some(format!("`@every` of schedule `{}`", schedule.name));
        }
    }

    if backup.pitr.lacks_memory() {
        return Some("`pitr.resources` without memory".to_owned());
    }

    None
}

fn describe_generations(cluster: &ClusterState) -> String {
    let observed = cluster.observed_generation;
    let generation = cluster.meta.generation;
    if cluster.is_observed() {
        format!("observedGeneration {observed} = generation")
    } else {
        format!("observedGeneration {observed}, generation {generation}")
    }
}

fn version_prefix(cluster: &ClusterState) -> String {
    if cluster.cr_version.is_empty() {
        String::new()
    } else {
        format!("crVersion {}, ", cluster.cr_version)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::verify::Outcome;

    /// Checks a ready, reconciled cluster with the given `spec.backup`.
    fn run_check(backup: &Value) -> Check {
        let cluster = ClusterState::from_value(&json!({
            "metadata": {"name": "c", "namespace": "n", "generation": 3}, "spec": {"backup": backup},
            "status": {"state": "ready", "observedGeneration": 3}
        }));
        check_observed(&ObservedCheckInput {
            cluster: &cluster,
            restores: Ok(&[]),
            merged_at: None,
            grace_until: None,
            now: Timestamp::UNIX_EPOCH,
        })
    }

    #[test]
    fn is_inconclusive_if_a_setting_makes_the_operator_panic() {
        let schedule = |cron: &str| {
            let entry = json!({"name": "often", "schedule": cron, "storageName": "a"});
            json!({"schedule": [entry]})
        };
        assert_eq!(run_check(&schedule("0 0 * * *")).outcome, Outcome::Passed);
        let every = run_check(&schedule("@every 1h"));
        let message = "the operator crashes on `@every` of schedule `often`, although it reports observedGeneration 3 = generation and `ready`";
        assert_eq!(
            (every.outcome, every.message.as_str()),
            (Outcome::CannotTell, message)
        );

        // Collector resources without memory only matter while point-in-time recovery is on.
        let pitr = |is_on: bool, requests: &Value| {
            let resources = json!({"requests": requests});
            json!({"pitr": {"enabled": is_on, "resources": resources}})
        };
        let cpu = json!({"cpu": "1"});
        assert_eq!(run_check(&pitr(true, &cpu)).outcome, Outcome::CannotTell);
        assert_eq!(run_check(&pitr(false, &cpu)).outcome, Outcome::Passed);
        assert_eq!(
            run_check(&pitr(true, &json!({"cpu": "1", "memory": "1Gi"}))).outcome,
            Outcome::Passed
        );
    }

    #[test]
    fn an_error_state_passes_if_unhealthy_backups_are_allowed() {
        let run_check = |spec: Value| {
            let cluster = ClusterState::from_value(&json!({
                "metadata": {"name": "c", "namespace": "n", "generation": 3}, "spec": spec,
                "status": {"state": "error", "observedGeneration": 3}
            }));
            let input = ObservedCheckInput {
                cluster: &cluster,
                restores: Ok(&[]),
                merged_at: None,
                grace_until: None,
                now: Timestamp::UNIX_EPOCH,
            };

            check_observed(&input).outcome
        };

        assert_eq!(run_check(json!({})), Outcome::Waiting);
        assert_eq!(
            run_check(json!({"unsafeFlags": {"backupIfUnhealthy": true}})),
            Outcome::Passed
        );
        assert_eq!(
            run_check(json!({"allowUnsafeConfigurations": true})),
            Outcome::Passed
        );
    }
}
