//! The state of an Argo CD Application whose spec has the change: has it synced the new values?
//!
//! Its revision is the version of the chart, which a change of the values leaves as it is. So the
//! check looks for the values in the copies of the source that the status keeps.

use jiff::Timestamp;
use serde_json::Value;

use super::installer::DesiredInstaller;
use crate::model::argo::Application;
use crate::suggestion::{Flag, Hint};
use crate::verify::live_settings::LiveSettings;
use crate::verify::object_status::{condition, quote_message, text_at, time_at, time_suffix};
use crate::verify::{ArgoApplication, Check, CheckName};

pub(super) struct ChartApplication<'a> {
    desired: &'a DesiredInstaller<'a>,
    argo: ArgoApplication<'a>,
}

impl<'a> ChartApplication<'a> {
    pub(super) fn new(
        desired: &'a DesiredInstaller<'a>,
        object: &'a Value,
        cluster: &'a str,
    ) -> Self {
        let argo = ArgoApplication {
            object,
            root: "",
            cluster,
        };
        Self { desired, argo }
    }

    pub(super) fn applied_at(&self) -> Option<Timestamp> {
        self.argo.applied_at()
    }

    pub(super) fn check(&self, cluster: &LiveSettings<'_>) -> Check {
        let argo = self.argo;
        let name = argo.name();
        let operation = argo.last_operation();
        let is_operation_current = self.desired.has_values_in(&operation["syncResult"]);
        let synced = |time: Option<Timestamp>| {
            let message = format!("{name} synced the new values{}", time_suffix(time));
            Check::passed(CheckName::Applied, message)
        };

        if is_operation_current
            && operation["phase"] == "Succeeded"
            && argo.sync_includes_cluster(operation)
        {
            return synced(time_at(operation, "/finishedAt"));
        }
        if let Some(entry) = argo.latest_history_entry()
            && self.desired.has_values_in(entry)
        {
            return synced(time_at(entry, "/deployedAt"));
        }
        if argo.is_syncing() {
            return waiting(format!("{name} is syncing"));
        }

        let sync = &argo.object["status"]["sync"];
        let is_compared = self.desired.has_values_in(&sync["comparedTo"]);
        if is_compared && sync["status"] == "Synced" {
            return synced(None);
        }

        let failed = |message| argo.with_sync_hint(Check::failed(CheckName::Applied, message));
        if is_operation_current && matches!(text_at(operation, "/phase"), "Failed" | "Error") {
            let error = argo.describe_sync_failure(operation);
            return failed(format!("{name} does not apply the new values{error}"));
        }
        if !cluster.has_change && self.has_deployed_values_since(cluster.merged_at) {
            let effect = cluster.describe_rollback_effect();
            return failed(format!("{name} was rolled back, so {effect}"));
        }
        if let Some(check) = argo.check_skipped("before it synced the new values") {
            return check;
        }

        let error = condition(argo.object, "ComparisonError")
            .map_or_default(|error| format!("; ComparisonError: {}", quote_message(error.message)));
        if Application(argo.object).is_automated() || !is_compared {
            waiting(format!("{name} has not synced the new values yet{error}"))
        } else {
            failed(format!(
                "{name} has the new values, but it does not sync by itself{error}"
            ))
        }
    }

    /// Returns whether the history has a sync of the new values. One from before the merge belongs
    /// to an earlier change with the same values.
    fn has_deployed_values_since(&self, merged_at: Option<Timestamp>) -> bool {
        let history = self.argo.object["status"]["history"].as_array();
        history.into_iter().flatten().any(|entry| {
            time_at(entry, "/deployedAt") >= merged_at && self.desired.has_values_in(entry)
        })
    }
}

fn waiting(message: String) -> Check {
    Check::waiting(CheckName::Applied, message).hint(Hint::switch(Flag::RECONCILE))
}
