//! The `applied` check for Argo CD: has it applied a revision that contains the change in Git?
//!
//! The sync status alone is misleading. `Synced` may refer to an older revision, and an Application
//! can remain `OutOfSync` after a successful sync (docs/internals/conventions.md 1.3 and 1.6).

use jiff::Timestamp;
use serde_json::Value;

use super::object_status::{self, condition, text_at, time_at};
use super::revision::{ContainsChange, abbreviate, commit_id};
use super::verdict::{Check, CheckName};
use crate::model::argo::{Application, find_source};
use crate::model::json_fields::{items, non_empty};
use crate::model::shell::is_safe_operand;
use crate::suggestion::{Flag, Hint, SuggestedCommand};

/// The kinds that can have backup settings.
const SETTINGS_KINDS: [&str; 3] = ["PerconaXtraDBCluster", "HelmRelease", "Application"];

/// A live Argo CD Application.
#[derive(Debug, Clone, Copy)]
pub struct ArgoApplication<'a> {
    pub object: &'a Value,
    /// The folder of the Kustomize root. It selects the source of a multi-source Application.
    pub root: &'a str,
    /// The name of the object that has the backup settings. A selective sync only counts if it
    /// includes this object.
    pub cluster: &'a str,
}

impl<'a> ArgoApplication<'a> {
    /// Returns the commits that the status refers to.
    pub(crate) fn commits(&self) -> Vec<String> {
        let revisions = [
            self.compared_revision(),
            self.last_sync_revision(),
            self.deployed_revision(),
        ];
        revisions
            .into_iter()
            .flatten()
            .filter_map(commit_id)
            .map(str::to_owned)
            .collect()
    }

    pub(super) fn name(&self) -> String {
        let name = format!(
            "{}/{}",
            text_at(self.object, "/metadata/namespace"),
            text_at(self.object, "/metadata/name")
        );
        format!("Argo CD `Application {name}`")
    }

    /// Returns this root's revision from a section of the status.
    fn revision(&self, section: &'a Value) -> Option<&'a str> {
        let sources = Application(self.object).folder_sources();
        let revision = match find_source(&sources, self.root).and_then(|source| source.index) {
            Some(index) => non_empty(&section["revisions"][index])?,
            None => non_empty(&section["revision"])?,
        };

        // With the source hydrator, the status names a generated commit. Map it back to the
        // original one.
        let hydrated = &self.object["status"]["sourceHydrator"]["lastSuccessfulOperation"];
        if hydrated["hydratedSHA"] == revision {
            hydrated["drySHA"].as_str()
        } else {
            Some(revision)
        }
    }

    /// Returns the revision that the live objects were last compared with.
    fn compared_revision(&self) -> Option<&'a str> {
        self.revision(self.object.pointer("/status/sync")?)
    }

    /// Returns the revision of the running or most recent sync.
    fn last_sync_revision(&self) -> Option<&'a str> {
        self.revision(self.object.pointer("/status/operationState/syncResult")?)
    }

    /// Returns the revision of the newest entry in the history of successful syncs.
    fn deployed_revision(&self) -> Option<&'a str> {
        self.revision(self.latest_history_entry()?)
    }

    /// Returns the state of the running or most recent sync, or null if there was none.
    pub(super) fn last_operation(&self) -> &'a Value {
        &self.object["status"]["operationState"]
    }

    pub(super) fn latest_history_entry(&self) -> Option<&'a Value> {
        items(&self.object["status"]["history"])
            .iter()
            .max_by_key(|entry| (time_at(entry, "/deployedAt"), entry["id"].as_i64()))
    }

    /// Returns when the last sync finished.
    pub(super) fn applied_at(&self) -> Option<Timestamp> {
        let deployed_at = self
            .latest_history_entry()
            .and_then(|entry| time_at(entry, "/deployedAt"));
        deployed_at.max(time_at(self.object, "/status/operationState/finishedAt"))
    }

    pub(super) fn is_syncing(&self) -> bool {
        // A top-level `operation` is a sync that has been requested and is not finished.
        self.object.get("operation").is_some()
            || matches!(
                text_at(self.last_operation(), "/phase"),
                "Running" | "Terminating"
            )
    }

    /// Fails if Argo CD ignores the Application. `progress` ends the message.
    pub(super) fn check_skipped(&self, progress: &str) -> Option<Check> {
        Application(self.object).is_skipped().then(|| {
            let message = format!("{} is skipped (`skip-reconcile`) {progress}", self.name());
            Check::failed(CheckName::Applied, message)
                .hint("remove the annotation `skip-reconcile`")
        })
    }

    /// Passes if the last sync, the sync history or the last comparison shows the change.
    pub(super) fn check(&self, commit_has_change: &dyn Fn(&str) -> ContainsChange) -> Check {
        // `None` means that the revision is missing or not a Git commit.
        let revision_has_change =
            |revision: Option<&str>| revision.and_then(commit_id).map(commit_has_change);
        let operation = self.last_operation();
        let phase = text_at(operation, "/phase");
        let has_sync_failed = matches!(phase, "Failed" | "Error");
        let is_syncing = self.is_syncing();
        let sync_has_change =
            revision_has_change(self.last_sync_revision()) == Some(ContainsChange::Yes);

        // The last sync applied the change.
        if sync_has_change && phase == "Succeeded" && self.sync_includes_cluster(operation) {
            return self.passed(
                "synced",
                self.last_sync_revision(),
                time_at(operation, "/finishedAt"),
            );
        }

        // An earlier sync applied it. If the last one failed, that is only mentioned.
        if revision_has_change(self.deployed_revision()) == Some(ContainsChange::Yes) {
            let check = self.passed(
                "deployed",
                self.deployed_revision(),
                self.latest_history_entry()
                    .and_then(|entry| time_at(entry, "/deployedAt")),
            );
            let later_failure = if has_sync_failed && sync_has_change {
                self.describe_sync_failure(operation)
            } else {
                String::new()
            };

            return Check {
                message: check.message + &later_failure,
                ..check
            };
        }

        // The live objects already matched the change, so no sync was needed.
        let is_synced = text_at(self.object, "/status/sync/status") == "Synced";
        if is_synced
            && revision_has_change(self.compared_revision()) == Some(ContainsChange::Yes)
            && !is_syncing
        {
            let message = format!(
                "{} is Synced at {} without a sync of it",
                self.name(),
                display_revision(self.compared_revision())
            );
            return Check::passed(CheckName::Applied, message);
        }

        // The sync of the change failed, and no retry is under way.
        if sync_has_change && has_sync_failed && !is_syncing {
            let message = format!(
                "{} does not apply {}{}",
                self.name(),
                display_revision(self.last_sync_revision()),
                self.describe_sync_failure(operation)
            );
            return self.with_sync_hint(Check::failed(CheckName::Applied, message));
        }

        self.explain_not_applied(is_syncing, &revision_has_change)
    }

    /// Returns whether the sync applied the cluster's object. A dry run or a selective sync may not
    /// have.
    pub(super) fn sync_includes_cluster(&self, operation: &Value) -> bool {
        if is_dry_run(operation) {
            return false;
        }

        if items(&operation["operation"]["sync"]["resources"]).is_empty() {
            return true;
        }

        let results = items(&operation["syncResult"]["resources"]);
        let is_synced_cluster = |resource: &Value| {
            SETTINGS_KINDS.contains(&text_at(resource, "/kind"))
                && resource["name"] == self.cluster
                && resource["status"] == "Synced"
        };

        results.iter().any(is_synced_cluster)
    }

    fn passed(&self, verb: &str, revision: Option<&str>, when: Option<Timestamp>) -> Check {
        let sync_status = text_at(self.object, "/status/sync/status");
        let drift_note = if sync_status == "OutOfSync" {
            ", but is OutOfSync again"
        } else {
            ""
        };
        let message = format!(
            "{} {verb} {}{}{drift_note}",
            self.name(),
            display_revision(revision),
            object_status::time_suffix(when)
        );

        Check::passed(CheckName::Applied, message)
    }

    /// Returns the sync error as the end of a message. An error about the cluster's object takes
    /// precedence.
    pub(super) fn describe_sync_failure(&self, operation: &Value) -> String {
        let mut resources = items(&operation["syncResult"]["resources"]).iter();
        let cluster_result = resources.find(|resource| {
            resource["status"] == "SyncFailed" && resource["name"] == self.cluster
        });
        let message = cluster_result.map_or_else(
            || text_at(operation, "/message"),
            |cluster_result| text_at(cluster_result, "/message"),
        );

        format!(
            "; the last sync {}: {}",
            text_at(operation, "/phase"),
            object_status::quote_message(message)
        )
    }

    fn explain_not_applied(
        &self,
        is_syncing: bool,
        revision_has_change: &dyn Fn(Option<&str>) -> Option<ContainsChange>,
    ) -> Check {
        let name = self.name();
        let waiting = |message: String| {
            Check::waiting(CheckName::Applied, message).hint(Hint::switch(Flag::RECONCILE))
        };
        let compared = display_revision(self.compared_revision());
        let error_suffix = condition(self.object, "ComparisonError").map_or_default(|error| {
            format!(
                "; ComparisonError: {}",
                object_status::quote_message(error.message)
            )
        });

        if is_syncing {
            return waiting(format!(
                "{name} syncs {}{error_suffix}",
                display_revision(self.last_sync_revision().or(self.compared_revision()))
            ));
        }

        if let Some(check) = self.check_skipped(&format!("at {compared}")) {
            return check;
        }

        match revision_has_change(self.compared_revision()) {
            Some(ContainsChange::Yes) => self.explain_out_of_sync(&error_suffix),
            Some(ContainsChange::No) => waiting(format!(
                "{name} is at {compared}, which does not have the change{error_suffix}"
            )),
            Some(ContainsChange::Unknown) => {
                let message =
                    format!("{name} is at {compared}, which is not in this clone{error_suffix}");
                Check::cannot_tell(CheckName::Applied, message).hint(SuggestedCommand::git("fetch"))
            }
            None if self.compared_revision().is_some() => {
                let message = format!("{name} is at {compared}, which is not a Git commit");
                Check::cannot_tell(CheckName::Applied, message)
            }
            None => waiting(format!(
                "{name} was not compared with Git yet{error_suffix}"
            )),
        }
    }

    /// Handles a revision with the change that Argo CD has seen but not synced.
    fn explain_out_of_sync(&self, error_suffix: &str) -> Check {
        let message = format!(
            "{} is OutOfSync at {}{error_suffix}",
            self.name(),
            display_revision(self.compared_revision())
        );

        if Application(self.object).is_automated() {
            let operation = self.last_operation();
            let note = if is_dry_run(operation) {
                "; the last sync was a dry run"
            } else if self.sync_includes_cluster(operation) {
                ""
            } else {
                "; the last sync included only other objects"
            };

            return Check::waiting(CheckName::Applied, message + note)
                .hint(Hint::switch(Flag::RECONCILE));
        }

        self.with_sync_hint(Check::failed(
            CheckName::Applied,
            format!("{message}, and it does not sync by itself"),
        ))
    }

    pub(super) fn with_sync_hint(&self, check: Check) -> Check {
        let name = text_at(self.object, "/metadata/name");
        if !is_safe_operand(name) {
            return check;
        }
        check.hint(
            SuggestedCommand::program("argocd")
                .operand("app")
                .operand("sync")
                .operand(name),
        )
    }
}

fn is_dry_run(operation: &Value) -> bool {
    operation.pointer("/operation/sync/dryRun") == Some(&Value::Bool(true))
}

fn display_revision(revision: Option<&str>) -> String {
    revision.map_or_else(|| "no revision".to_owned(), abbreviate)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::verify::verdict::Outcome;

    #[test]
    fn a_sync_passes_with_any_spelling_of_the_path() {
        let merge = "a".repeat(40);
        let has_change = |commit: &str| {
            if commit == merge {
                ContainsChange::Yes
            } else {
                ContainsChange::No
            }
        };
        for (path, root) in [
            (".", ""),
            ("./", ""),
            ("/eu/", "eu"),
            ("eu/./db", "eu/db"),
            ("us/../eu", "eu"),
        ] {
            for (sources, revisions) in [
                (json!([{"path": path}]), json!([merge])),
                (
                    json!([{"path": "us"}, {"path": path}]),
                    json!(["b".repeat(40), merge]),
                ),
            ] {
                let operation =
                    json!({"phase": "Succeeded", "syncResult": {"revisions": revisions}});
                let object =
                    &json!({"spec": {"sources": sources}, "status": {"operationState": operation}});
                let check = ArgoApplication {
                    object,
                    root,
                    cluster: "db",
                }
                .check(&has_change);
                assert_eq!(check.outcome, Outcome::Passed, "{object}");
            }
        }
    }
}
