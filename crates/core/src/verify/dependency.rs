//! Detects a live Flux or Argo CD object that applies nothing: it is suspended, or waits for an entry of
//! `spec.dependsOn`.
//!
//! If such a dependency deploys the failed storage, it holds back the failover for the whole outage.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::flux::describe_condition;
use super::object_status::condition;
use super::verdict::{Check, Outcome};
use crate::model::argo::Application;
use crate::model::duration::format_time;
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::object::Object;

/// Every commit makes a dependency briefly not ready, so only a longer wait counts.
const MAX_DEPENDENCY_WAIT: SignedDuration = SignedDuration::from_mins(10);

/// Warns if the `live` Flux or Argo CD object applies no change. `declared` is its manifest in Git.
pub fn warn_stopped_controller(live: &Value, declared: &Value, now: Timestamp) -> Option<Finding> {
    let reason = if live["kind"] == "Application" {
        // A manual sync that Git declares is the team's way of working, and has its own warning.
        let is_declared = Application(declared).pause_reason().is_some();
        Application(live).pause_reason().filter(|_| !is_declared)
    } else {
        let is_suspended = FluxObject(live).is_suspended();
        is_suspended.then(|| "spec.suspend: true".to_owned())
    };
    let Some(reason) = reason else {
        return warn_blocking_dependency(live, now);
    };

    let id = Object::new(live.clone()).id;
    let message = format!("the live `{id}` would not apply a merged change: {reason}");
    let hint = "resume it, unless a restore or a direct change is under way";
    Some(Finding::warn(ids::CONTROLLER_SUSPENDED, message).hint(hint))
}

/// Warns if a live object has waited too long for a dependency.
fn warn_blocking_dependency(object: &Value, now: Timestamp) -> Option<Finding> {
    let ready = condition(object, "Ready").filter(|ready| ready.reason == "DependencyNotReady")?;
    let since = ready.since?;
    let is_current = ready
        .generation
        .is_none_or(|generation| object["metadata"]["generation"] == generation);
    if !is_current || now.duration_since(since) <= MAX_DEPENDENCY_WAIT {
        return None;
    }

    let id = Object::new(object.clone()).id;
    let message = format!(
        "Flux `{id}` applies no change while it waits for a dependency, as it has since {} ({})",
        format_time(since),
        describe_condition(&ready)
    );
    let hint = format!("repair that dependency, or remove it from `spec.dependsOn` of `{id}`");
    Some(Finding::warn(ids::CONTROLLER_SUSPENDED, message).hint(hint))
}

/// Fails a check that waits for Flux, if a dependency blocks one of the live `objects`.
pub fn check_dependencies<'a>(
    applied: Check,
    mut objects: impl Iterator<Item = &'a Value>,
    now: Timestamp,
) -> Check {
    match objects.find_map(|object| warn_blocking_dependency(object, now)) {
        Some(warning) if applied.outcome == Outcome::Waiting => {
            Check::failed(applied.name, warning.message).optional_hint(warning.hint)
        }
        _ => applied,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::verify::CheckName;

    #[test]
    fn only_a_lasting_wait_for_a_dependency_fails_the_rollout() {
        let now = "2026-11-22T10:00:00Z".parse().unwrap();
        let waiting = Check::waiting(CheckName::Applied, "");
        let passed = Check::passed(CheckName::Applied, "");

        for (applied, reason, since, generation, expected) in [
            (&waiting, "DependencyNotReady", "09:49", 2, Outcome::Failed),
            (&waiting, "DependencyNotReady", "09:51", 2, Outcome::Waiting),
            (&waiting, "DependencyNotReady", "09:49", 1, Outcome::Waiting),
            (&waiting, "ArtifactFailed", "09:49", 2, Outcome::Waiting),
            (&passed, "DependencyNotReady", "09:49", 2, Outcome::Passed),
        ] {
            let ready = json!({
                "type": "Ready",
                "status": "False",
                "reason": reason,
                "observedGeneration": generation,
                "lastTransitionTime": format!("2026-11-22T{since}:00Z"),
            });
            let object = json!({"metadata": {"generation": 2}, "status": {"conditions": [ready]}});
            let check = check_dependencies(applied.clone(), [&object].into_iter(), now);
            assert_eq!(check.outcome, expected, "{object}");
        }
    }
}
