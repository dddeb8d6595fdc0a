//! The state of a Flux `HelmRelease` whose spec has the change: has helm-controller upgraded the
//! release, and has the upgrade stayed?
//!
//! The check reads only conditions, which the API versions `v2beta1`, `v2beta2` and `v2` share.

use jiff::Timestamp;
use serde_json::Value;

use crate::model::flux::FluxObject;
use crate::suggestion::{Flag, Hint, SuggestedCommand};
use crate::verify::flux::describe_condition;
use crate::verify::live_settings::LiveSettings;
use crate::verify::object_status::{Condition, condition, text_at, time_suffix};
use crate::verify::{Check, CheckName};

const ROLLED_BACK: &str = "RollbackSucceeded";
const UNINSTALLED: &str = "UninstallSucceeded";
/// Reasons for `Ready=False` with which Helm may have applied the objects. It then waits for them
/// and runs tests.
const RELEASE_FAILED: [&str; 3] = ["InstallFailed", "UpgradeFailed", "TestFailed"];

#[derive(Clone, Copy)]
pub(super) struct HelmRelease<'a> {
    pub(super) object: &'a Value,
}

impl<'a> HelmRelease<'a> {
    /// Returns when the release became ready.
    pub(super) fn applied_at(self) -> Option<Timestamp> {
        self.current_condition("Ready", "True")?.since
    }

    pub(super) fn check(self, cluster: &LiveSettings<'_>) -> Check {
        let name = self.name();
        if let Some(ready) = self.current_condition("Ready", "True") {
            let time = time_suffix(ready.since);
            let message = format!("{name} became ready with the new values{time}");
            return Check::passed(CheckName::Applied, message);
        }

        if FluxObject(self.object).is_suspended() {
            return self.check_suspended(cluster);
        }

        let not_ready = self.current_condition("Ready", "False");
        let remediation = self.current_condition("Remediated", "True");
        match remediation.as_ref().or(not_ready.as_ref()) {
            Some(state) if state.reason == ROLLED_BACK => self.check_rolled_back(cluster),
            Some(state) if state.reason == UNINSTALLED => self.failed(format!(
                "{name} was uninstalled after a failure, which deletes the cluster{}",
                self.describe_release_error()
            )),
            Some(state) if RELEASE_FAILED.contains(&state.reason) || self.is_stalled() => {
                self.check_failed_release(state, cluster)
            }
            Some(state) => waiting(format!(
                "{name} is not ready: {}",
                describe_condition(state)
            )),
            None => waiting(format!("{name} has not released the new values yet")),
        }
    }

    fn check_suspended(self, cluster: &LiveSettings<'_>) -> Check {
        let name = self.name();
        if cluster.has_change {
            let message = format!("{name} is suspended, but the cluster has the change");
            return Check::passed(CheckName::Applied, message);
        }

        let message = format!("{name} is suspended, so it does not release the new values");
        Check::failed(CheckName::Applied, message).optional_hint(
            SuggestedCommand::flux_resume_helm_release(
                text_at(self.object, "/metadata/name"),
                text_at(self.object, "/metadata/namespace"),
            ),
        )
    }

    fn check_rolled_back(self, cluster: &LiveSettings<'_>) -> Check {
        let name = self.name();
        let error = self.describe_release_error();

        if !cluster.has_change {
            let effect = cluster.describe_rollback_effect();
            return self.failed(format!(
                "the upgrade of {name} failed and was rolled back, so {effect}{error}"
            ));
        }

        // Until the retries are used up, the change may stem from an attempt that is under way.
        if self.is_stalled() {
            let message = format!("{name} was rolled back to a release with the change{error}");
            Check::passed(CheckName::Applied, message)
        } else {
            waiting(format!("{name} was rolled back and tries again{error}"))
        }
    }

    fn check_failed_release(self, state: &Condition<'_>, cluster: &LiveSettings<'_>) -> Check {
        let name = self.name();
        let error = describe_condition(state);

        if !cluster.has_change {
            self.failed(format!("{name} does not release the new values: {error}"))
        } else if self.may_roll_back() {
            waiting(format!("{name} may roll the change back: {error}"))
        } else {
            // The later checks examine the cluster itself.
            let message = format!("{name} applied the new values, then {error}");
            Check::passed(CheckName::Applied, message)
        }
    }

    /// Returns whether Flux may still undo a failed upgrade.
    fn may_roll_back(self) -> bool {
        let upgrade = &self.object["spec"]["upgrade"];
        let remediation = &upgrade["remediation"];
        let has_retries = remediation["retries"]
            .as_i64()
            .is_some_and(|count| count != 0);

        (has_retries || remediation["remediateLastFailure"] == true)
            && upgrade["strategy"]["name"] != "RetryOnFailure"
            && !self.is_stalled()
    }

    fn is_stalled(self) -> bool {
        self.current_condition("Stalled", "True").is_some()
    }

    /// Returns the error of the last upgrade as the end of a message.
    fn describe_release_error(self) -> String {
        let mut conditions = ["Released", "TestSuccess"]
            .into_iter()
            .filter_map(|kind| condition(self.object, kind));
        let failed = conditions.find(|condition| condition.status == "False");
        failed.map_or_else(String::new, |failed| {
            format!("; {}", describe_condition(&failed))
        })
    }

    /// Returns a condition if it has this status and refers to the current spec.
    fn current_condition(self, kind: &str, status: &str) -> Option<Condition<'a>> {
        let found = condition(self.object, kind).filter(|found| found.status == status)?;

        // `v2beta1` clears the conditions for each generation instead of marking them.
        let observed =
            (found.generation).or_else(|| self.object["status"]["observedGeneration"].as_i64())?;
        (self.object["metadata"]["generation"] == observed).then_some(found)
    }

    fn failed(self, message: String) -> Check {
        // `--reconcile` does not restart a release that has used up its retries.
        Check::failed(CheckName::Applied, message).optional_hint(
            SuggestedCommand::flux_retry_helm_release(
                text_at(self.object, "/metadata/name"),
                text_at(self.object, "/metadata/namespace"),
            ),
        )
    }

    fn name(self) -> String {
        format!(
            "`HelmRelease {}/{}`",
            text_at(self.object, "/metadata/namespace"),
            text_at(self.object, "/metadata/name")
        )
    }
}

fn waiting(message: String) -> Check {
    Check::waiting(CheckName::Applied, message).hint(Hint::switch(Flag::RECONCILE))
}
