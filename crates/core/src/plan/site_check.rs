//! Checks a plan against its site, the API server that runs the cluster.
//!
//! The guards see only Git, and note what they assume. Which Secrets and folders to read is known
//! only from the finished plan, so these checks run afterwards and replace the notes with results.
//! They never refuse: a problem on one site must not hold up the other clusters of the commit.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::Value;

use super::ClusterPlan;
use crate::failure::Failure;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location_template::has_variable;
use crate::model::observed::{BackupObject, BackupState};
use crate::model::version::Quirk;
use crate::plan::destination::Destination;
use crate::redact::Resolved;
use crate::suggestion::{ArgumentValue, Flag, Hint, SuggestedCommand, placeholder};

/// A Secret that backups need after the merge.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequiredSecret {
    pub name: String,
    pub content: SecretContent,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretContent {
    S3Keys,
    /// The credentials of another kind of storage.
    OtherKeys,
    Certificate {
        key: String,
    },
}

/// The result of reading a [`RequiredSecret`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretState {
    /// Only its metadata was read.
    Exists,
    HasBothKeys,
    /// It lacks a key, as the message explains.
    Incomplete(String),
    Missing,
    /// The read failed, as the message explains.
    Unread(String),
}

/// The facts read from the API server that hosts the cluster.
pub struct SiteFacts<'a> {
    pub context: Option<&'a str>,
    pub secrets: Vec<(RequiredSecret, SecretState)>,
    /// The names of the Secrets that the build produces in the cluster's namespace.
    pub secrets_in_git: BTreeSet<String>,
    pub is_paused: bool,
    /// The cluster's Backups, or the reason why they are unknown.
    pub backups: Result<&'a [BackupObject], &'a str>,
    /// The Restores of the cluster's namespace, or the reason why they are unknown.
    pub restores: Result<&'a [Value], &'a str>,
}

impl ClusterPlan {
    /// Returns the Secrets of the storages that the stage sends backups or binlogs to.
    ///
    /// They include the names that only the `live` settings show.
    pub fn required_secrets(
        &self,
        stage: Stage,
        live: Option<&BackupSpec>,
    ) -> BTreeSet<RequiredSecret> {
        let secrets_on_site = |destination: Destination<'_>| {
            let resolved = destination.resolve(&self.cluster, live);
            secrets_of(resolved.as_ref().unwrap_or(destination.storage))
        };
        self.destinations(stage)
            .into_iter()
            .flat_map(secrets_on_site)
            .collect()
    }

    /// Returns whether the guards have left running backups and restores unchecked.
    pub fn needs_activity_check(&self) -> bool {
        self.has_finding(ids::NOT_CHECKED)
    }

    /// Returns the new storage for binlogs, if the guards need to know that it is empty.
    pub fn binlog_storage_to_list(&self) -> Option<&Storage> {
        let name = &self.incident.as_ref()?.destination.binlog_storage;
        let storage = self.desired_spec.storages.get(name)?;
        self.has_finding(ids::BINLOGS_NOT_DECLARED_EMPTY)
            .then_some(storage)
    }

    /// Returns when the newest successful Backup on the affected storages ended.
    pub fn last_backup_at(&self, backups: &[BackupObject]) -> Option<Timestamp> {
        self.affected_backups(backups)
            .filter(|backup| backup.state == BackupState::Succeeded)
            .filter_map(|backup| backup.completed_at)
            .max()
    }

    /// Records why a check was not possible. The note of the guard stays.
    pub fn note_failed_read(&mut self, subject: &str, reason: &str) {
        let message = format!("failed to read {subject}: {reason}");
        self.findings.push(Finding::note(ids::READ_FAILED, message));
    }

    /// Reports a kubeconfig that cannot be used. A context that it lacks is probably a typing error, so
    /// that is a warning. A machine without any kubeconfig plans offline.
    pub fn report_unusable_access(&mut self, failure: Failure) {
        let is_context_wrong =
            matches!(&failure.hint, Some(Hint::Flags(flags)) if flags.has_flag(Flag::CONTEXT));
        if !is_context_wrong {
            return self.note_failed_read("the cluster", &failure.message);
        }

        let message = format!("the live cluster was not checked: {}", failure.message);
        self.findings
            .push(Finding::warn(ids::READ_FAILED, message).optional_hint(failure.hint));
    }

    pub fn check_site(&mut self, facts: &SiteFacts) {
        self.check_secrets(facts);
        if self.needs_activity_check() {
            self.check_activity(facts);
        }
    }

    /// `listing` is the number of objects in the folder of [`Self::binlog_storage_to_list`].
    pub fn check_binlog_folder(&mut self, listing: Result<usize, RequestError>) {
        let storage = self.binlog_storage_to_list();
        let Some(location) = storage
            .and_then(Storage::binlog_location)
            .map(Resolved::new)
        else {
            return;
        };

        let finding = match listing {
            Ok(0) => Finding::note(ids::BINLOG_FOLDER_EMPTY, format!("`{location}` is empty")),
            Ok(_) => {
                let message = format!(
                    "`{location}` is not empty: binlogs of another cluster would be mistaken for this cluster's, and those of an earlier incident can cause a gap"
                );
                Finding::warn(ids::BINLOG_FOLDER_NOT_EMPTY, message)
                    .hint("move its objects elsewhere before point-in-time recovery uses it")
            }
            Err(error) => {
                match error.reason {
                    // The user has not allowed any keys.
                    ErrorReason::NotRequested => {}
                    ErrorReason::Absent | ErrorReason::Unauthorized => {
                        let message =
                            format!("backups to the target would fail: {}", error.message);
                        self.findings
                            .push(Finding::warn(ids::TARGET_UNUSABLE, message));
                    }
                    _ => self.note_failed_read("the new binlog folder", &error.message),
                }
                return;
            }
        };

        self.remove_findings(ids::BINLOGS_NOT_DECLARED_EMPTY);
        self.findings.push(finding);
    }

    fn check_secrets(&mut self, facts: &SiteFacts) {
        let mut states = facts.secrets.iter().map(|(_, state)| state);
        if !facts.secrets.is_empty() && !states.any(|state| matches!(state, SecretState::Unread(_)))
        {
            self.remove_findings(ids::SECRET_DECLARED);
            self.remove_findings(ids::SECRET_UNKNOWN);
        }

        for (secret, state) in &facts.secrets {
            let name = &secret.name;
            if has_variable(name) {
                let reason = "the live cluster does not show the value of its variable";
                self.note_failed_read(&format!("Secret `{name}`"), reason);
                continue;
            }

            let finding = match state {
                SecretState::Exists => Finding::note(
                    ids::SECRET_FOUND,
                    format!("Secret `{}` exists", Resolved::new(name)),
                ),
                SecretState::HasBothKeys => Finding::note(
                    ids::SECRET_FOUND,
                    format!(
                        "Secret `{}` has an access key and a secret key",
                        Resolved::new(name)
                    ),
                ),
                SecretState::Incomplete(reason) => Finding::warn(
                    ids::SECRET_INCOMPLETE,
                    format!(
                        "Secret `{}` is incomplete, so backups would fail: {reason}",
                        Resolved::new(name)
                    ),
                )
                .hint(format!(
                    "give Secret `{}` the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`",
                    Resolved::new(name)
                )),
                SecretState::Missing => self.warn_missing_secret(secret, facts),
                SecretState::Unread(reason) => {
                    self.note_failed_read(&format!("Secret `{}`", Resolved::new(name)), reason);
                    continue;
                }
            };
            self.findings.push(finding);
        }
    }

    fn warn_missing_secret(&self, secret: &RequiredSecret, facts: &SiteFacts) -> Finding {
        let name = &secret.name;
        if facts.secrets_in_git.contains(name) {
            let message = format!(
                "Secret `{}` is in Git, but not yet in the cluster",
                Resolved::new(name)
            );
            return Finding::warn(ids::SECRET_NOT_APPLIED, message)
                .hint("check that the controller applies this folder");
        }

        let create = SuggestedCommand::kubectl("create")
            .operand("secret")
            .operand("generic")
            .operand(Resolved::new(name).to_argument())
            .optional_flag("--context", facts.context)
            .flag(
                "-n",
                ArgumentValue::known_or(self.cluster.id.namespace.as_ref(), "NAMESPACE"),
            );
        let (create, file) = match &secret.content {
            SecretContent::S3Keys => (
                create.flag("--from-env-file", placeholder("FILE")),
                " from a file that sets `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`",
            ),
            SecretContent::OtherKeys => (create.flag("--from-env-file", placeholder("FILE")), ""),
            SecretContent::Certificate { key } => (
                create.flag("--from-file", placeholder(format!("{key}=FILE"))),
                "",
            ),
        };
        let message = format!(
            "Secret `{}` does not exist, so backups would fail. Create it{file}",
            Resolved::new(name)
        );
        Finding::warn(ids::SECRET_MISSING, message).hint(create)
    }

    fn check_activity(&mut self, facts: &SiteFacts) {
        if facts.is_paused && !self.has_finding(ids::CLUSTER_PAUSED) {
            let message = "the live cluster is paused (`spec.pause`), so no backup runs";
            self.findings
                .push(Finding::warn(ids::CLUSTER_PAUSED, message));
        }

        let (backups, restores) = match (facts.backups, facts.restores) {
            (Ok(backups), Ok(restores)) => (backups, restores),
            (Err(reason), _) => return self.note_failed_read("the Backups", reason),
            (_, Err(reason)) => return self.note_failed_read("the Restores", reason),
        };

        let mut findings: Vec<Finding> = restores
            .iter()
            .filter_map(|restore| self.warn_running_restore(restore))
            .collect();
        let unfinished: BTreeSet<&str> = self
            .affected_backups(backups)
            .filter(|backup| !backup.state.is_finished())
            .map(|backup| backup.storage.as_str())
            .collect();
        for storage in unfinished {
            let message = format!("a Backup on `{storage}` has not finished");
            findings.push(Finding::note(ids::BACKUP_UNFINISHED, message));
        }
        if findings.is_empty() {
            let message = "no restore is running, and no backup on the affected storages";
            findings.push(Finding::note(ids::CLUSTER_IDLE, message));
        }

        let action = self.incident.as_ref().map(|incident| incident.action);
        if action == Some(Action::Buffer) && self.rules.has_quirk(Quirk::HasSidecar) {
            let message =
                "backups to volumes fail if the operator's feature gate `XtrabackupSidecar` is on";
            findings.push(Finding::note(ids::SIDECAR_NOT_CHECKED, message));
        }

        if self.has_finding(ids::BACKUP_LEASE) {
            self.remove_findings(ids::BACKUP_LEASE);
            let affected = self.affected_backups(backups);
            findings.extend(affected.filter_map(|backup| self.warn_blocking_backup(backup, facts)));
        }

        self.remove_findings(ids::NOT_CHECKED);
        self.findings.extend(findings);
    }

    /// Warns about a Backup whose Job blocks a cluster that runs one at a time. Deleting the Backup
    /// itself would be unsafe (docs/internals/operator.md 12.7, 12.9).
    fn warn_blocking_backup(&self, backup: &BackupObject, facts: &SiteFacts) -> Option<Finding> {
        let job_command = |verb| {
            SuggestedCommand::kubectl(verb)
                .operand("job")
                .operand(backup.job_name())
                .optional_flag("--context", facts.context)
                .flag("-n", &backup.meta.namespace)
        };
        let hint = match backup.state {
            BackupState::Failed if self.rules.has_quirk(Quirk::CountsFailedJobs) => {
                job_command("delete")
            }
            BackupState::Failed | BackupState::Succeeded => return None,
            _ => job_command("patch")
                .flag("--type", "merge")
                .flag("-p", r#"{"spec":{"activeDeadlineSeconds":1}}"#),
        };

        let message = format!(
            "Backup `{}` on `{}` is {}, and blocks all later ones while it has a Job (`allowParallel: false`)",
            backup.meta.name, backup.storage, backup.state
        );
        Some(Finding::warn(ids::BACKUP_LEASE, message).hint(hint))
    }

    fn warn_running_restore(&self, restore: &Value) -> Option<Finding> {
        let has_ended = matches!(
            restore["status"]["state"].as_str(),
            Some("Succeeded" | "Failed")
        );
        if has_ended || restore["spec"]["pxcCluster"] != self.cluster.id.name.as_str() {
            return None;
        }

        let name = restore["metadata"]["name"].as_str().unwrap_or_default();
        let message = format!("Restore `{name}` has not finished");
        Some(Finding::warn(ids::RESTORE_UNFINISHED, message).hint("merge after it has ended"))
    }

    fn affected_backups<'a>(
        &self,
        backups: &'a [BackupObject],
    ) -> impl Iterator<Item = &'a BackupObject> {
        backups.iter().filter(move |backup| {
            (self.incident.as_ref())
                .is_some_and(|incident| incident.affected.storages.contains(&backup.storage))
        })
    }

    pub(super) fn has_finding(&self, id: &str) -> bool {
        self.findings.iter().any(|finding| finding.id == id)
    }

    fn remove_findings(&mut self, id: &str) {
        self.findings.retain(|finding| finding.id != id);
    }
}

fn secrets_of(storage: &Storage) -> impl Iterator<Item = RequiredSecret> + use<> {
    let keys = storage.credentials_secret().map(|name| RequiredSecret {
        name: name.to_owned(),
        content: if storage.kind() == "s3" {
            SecretContent::S3Keys
        } else {
            SecretContent::OtherKeys
        },
    });
    let bundle = &storage.value["s3"]["caBundle"];
    let certificate = bundle["name"].as_str().map(|name| RequiredSecret {
        name: name.to_owned(),
        content: SecretContent::Certificate {
            key: bundle["key"].as_str().unwrap_or("ca.crt").to_owned(),
        },
    });

    keys.into_iter().chain(certificate)
}
