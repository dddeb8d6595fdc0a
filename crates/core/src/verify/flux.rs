//! The `applied` check for Flux: has it applied a revision that contains the change in Git?
//!
//! The check reads the revisions of the Kustomization and its source. The `Ready` condition alone
//! is not enough, because it may refer to an older revision (docs/internals/conventions.md 2.2).

use jiff::Timestamp;
use serde_json::{Value, json};

use super::object_status::{self, Condition, condition, text_at};
use super::revision::{ContainsChange, abbreviate, commit_id};
use super::verdict::{Check, CheckName};
use crate::model::flux::{FLUX_FIELD_MANAGER, FLUX_GROUP, FLUX_RECONCILE, FluxObject};
use crate::suggestion::{Flag, Hint, SuggestedCommand};

/// Reasons for `Ready=False` that occur after the objects were applied. Later checks examine those
/// objects.
const FAILED_AFTER_APPLY: [&str; 2] = ["HealthCheckFailed", "PruneFailed"];
/// Reasons for `Ready=False` that mean that the objects were not applied.
const FAILED_TO_APPLY: [&str; 3] = ["BuildFailed", "ReconciliationFailed", "ValidationFailed"];
/// Parts of messages about an unreachable API server or webhook. Flux retries after these errors.
const TRANSIENT_ERRORS: [&str; 5] = [
    "failed calling webhook",
    "connection refused",
    "i/o timeout",
    "deadline exceeded",
    "etcdserver: ",
];

/// A live Flux Kustomization.
#[derive(Debug, Clone, Copy)]
pub struct FluxKustomization<'a> {
    pub object: &'a Value,
    /// The source object, such as a `GitRepository`, if it could be read.
    pub source: Option<&'a Value>,
}

impl FluxKustomization<'_> {
    /// Returns the commits that the Kustomization and its source refer to.
    pub(crate) fn commits(&self) -> Vec<String> {
        let fetched_revision = self
            .source
            .map_or_default(|source| text_at(source, "/status/artifact/revision"));
        let revisions = [
            self.applied_revision(),
            text_at(self.object, "/status/lastAttemptedRevision"),
            fetched_revision,
        ];

        revisions
            .into_iter()
            .filter_map(commit_id)
            .map(str::to_owned)
            .collect()
    }

    /// Returns the last applied revision. For an OCI artifact, prefers the Git revision that it was
    /// built from.
    fn applied_revision(&self) -> &str {
        match text_at(self.object, "/status/lastAppliedOriginRevision") {
            "" => text_at(self.object, "/status/lastAppliedRevision"),
            origin => origin,
        }
    }

    /// Returns when the Kustomization became ready.
    pub(super) fn applied_at(&self) -> Option<Timestamp> {
        condition(self.object, "Ready")
            .filter(|ready| ready.status == "True")
            .and_then(|ready| ready.since)
    }

    fn name(&self) -> String {
        let name = format!(
            "{}/{}",
            text_at(self.object, "/metadata/namespace"),
            text_at(self.object, "/metadata/name")
        );
        format!("Flux `Kustomization {name}`")
    }

    pub(super) fn check(&self, commit_has_change: &dyn Fn(&str) -> ContainsChange) -> Check {
        // `None` means that the revision is empty or not a Git commit.
        let revision_has_change = |revision: &str| commit_id(revision).map(commit_has_change);
        let ready = condition(self.object, "Ready");
        let applied = self.applied_revision();
        match revision_has_change(applied) {
            Some(ContainsChange::Yes) => return self.passed(applied, ready.as_ref()),
            None if !applied.is_empty() => return self.not_a_commit(applied),
            _ => {}
        }

        // Flux only records a revision as applied if every step succeeds. After a failed attempt,
        // the reason tells whether the objects were applied anyway.
        let attempted = text_at(self.object, "/status/lastAttemptedRevision");
        if revision_has_change(attempted) == Some(ContainsChange::Yes)
            && let Some(ready) = ready.as_ref().filter(|ready| ready.status == "False")
        {
            if FAILED_AFTER_APPLY.contains(&ready.reason) {
                let message = format!(
                    "{} applied {}, then {}",
                    self.name(),
                    abbreviate(attempted),
                    describe_condition(ready)
                );
                return Check::passed(CheckName::Applied, message);
            }

            let is_transient = TRANSIENT_ERRORS
                .iter()
                .any(|phrase| ready.message.contains(phrase));
            if FAILED_TO_APPLY.contains(&ready.reason) && !is_transient {
                let message = format!(
                    "{} does not apply {}: {}",
                    self.name(),
                    abbreviate(attempted),
                    describe_condition(ready)
                );
                return Check::failed(CheckName::Applied, message);
            }
        }

        if revision_has_change(applied) == Some(ContainsChange::Unknown) {
            let message = format!(
                "{} applied {}, which is not in this clone",
                self.name(),
                abbreviate(applied)
            );
            return Check::cannot_tell(CheckName::Applied, message)
                .hint(SuggestedCommand::git("fetch"));
        }

        self.explain_not_applied(applied, ready.as_ref(), &revision_has_change)
    }

    fn passed(&self, applied: &str, ready: Option<&Condition<'_>>) -> Check {
        let message = format!(
            "{} applied {}{}",
            self.name(),
            abbreviate(applied),
            object_status::time_suffix(self.applied_at())
        );

        let not_ready = ready.filter(|ready| ready.status == "False");
        let later_error =
            not_ready.map_or_default(|ready| format!(", then {}", describe_condition(ready)));
        Check::passed(CheckName::Applied, message + &later_error)
    }

    fn not_a_commit(&self, applied: &str) -> Check {
        let message = format!(
            "{} applied {}, which is not a Git commit",
            self.name(),
            abbreviate(applied)
        );
        Check::cannot_tell(CheckName::Applied, message)
            .hint("the annotation `org.opencontainers.image.revision` on the artifact")
    }

    fn explain_not_applied(
        &self,
        applied: &str,
        ready: Option<&Condition<'_>>,
        revision_has_change: &dyn Fn(&str) -> Option<ContainsChange>,
    ) -> Check {
        let progress = match applied {
            "" => "nothing was applied yet".to_owned(),
            applied => format!(
                "it applied {}, which does not have the change",
                abbreviate(applied)
            ),
        };

        if FluxObject(self.object).is_suspended() {
            let check = Check::failed(
                CheckName::Applied,
                format!("{} is suspended; {progress}", self.name()),
            );
            return check.optional_hint(resume_command(self.object));
        }

        if let Some(check) = self
            .source
            .and_then(|source| self.check_source(source, &progress, revision_has_change))
        {
            return check;
        }

        let reason = ready
            .filter(|ready| ready.status == "False")
            .map(describe_condition);
        let message = format!(
            "{}: {progress}{}",
            self.name(),
            reason.map_or_default(|reason| format!("; {reason}"))
        );

        Check::waiting(CheckName::Applied, message).hint(Hint::switch(Flag::RECONCILE))
    }

    /// Explains why the source has not fetched the change. Returns `None` if it has.
    fn check_source(
        &self,
        source: &Value,
        progress: &str,
        revision_has_change: &dyn Fn(&str) -> Option<ContainsChange>,
    ) -> Option<Check> {
        let kind = text_at(source, "/kind");
        let namespace = text_at(source, "/metadata/namespace");
        let name = text_at(source, "/metadata/name");
        let source_name = format!("`{kind} {namespace}/{name}`");
        let revision = text_at(source, "/status/artifact/revision");
        if revision_has_change(revision) == Some(ContainsChange::Yes) {
            return None;
        }

        if FluxObject(source).is_suspended() {
            let message = format!(
                "{}: {progress}, and its source {source_name} is suspended",
                self.name()
            );
            let check = Check::failed(CheckName::Applied, message);
            return Some(
                check.optional_hint(SuggestedCommand::flux_resume_source(kind, name, namespace)),
            );
        }

        let not_ready = condition(source, "Ready").filter(|ready| ready.status == "False");
        let reason = not_ready
            .as_ref()
            .map_or_default(|not_ready| format!("; {}", describe_condition(not_ready)));
        let fetched = if revision.is_empty() {
            "nothing yet".to_owned()
        } else {
            abbreviate(revision)
        };
        let message = format!(
            "{}: {progress}; its source {source_name} has {fetched}{reason}",
            self.name()
        );

        // Waiting does not help if the commit's signature cannot be verified.
        // "Verif" matches both "Verify" and "Verification".
        let has_bad_signature = not_ready.is_some_and(|condition| {
            condition.reason.contains("Verif") || condition.reason.contains("Signature")
        });
        let check = if has_bad_signature {
            Check::failed(CheckName::Applied, message)
        } else {
            Check::waiting(CheckName::Applied, message)
        };
        Some(check.hint(Hint::switch(Flag::RECONCILE)))
    }
}

pub(super) fn describe_condition(condition: &Condition<'_>) -> String {
    format!(
        "{}: {}",
        condition.reason,
        object_status::quote_message(condition.message)
    )
}

/// Returns the command that resumes a Kustomization. If it has the annotation of a direct failover,
/// the command is a `kubectl patch`. `flux resume` would leave that annotation, which stops all
/// updates of the Kustomization.
fn resume_command(kustomization: &Value) -> Option<SuggestedCommand> {
    let name = text_at(kustomization, "/metadata/name");
    let namespace = text_at(kustomization, "/metadata/namespace");
    if !FluxObject(kustomization).is_ignored() {
        return SuggestedCommand::flux_resume_kustomization(name, namespace);
    }

    let patch =
        json!({"metadata": {"annotations": {FLUX_RECONCILE: null}}, "spec": {"suspend": null}});
    let command = SuggestedCommand::kubectl("patch")
        .operand(format!("kustomization.{FLUX_GROUP}/{name}"))
        .flag("--namespace", namespace)
        .switch(FLUX_FIELD_MANAGER)
        .flag("--type", "merge")
        .flag("--patch", patch.to_string());
    Some(command)
}
