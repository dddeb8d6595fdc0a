//! Chooses the backup that `verify` follows (waits for), and builds the manifest of a *test
//! backup*: one that `verify` creates to prove that a change to the backup settings works.
//!
//! Test backups are labelled, so a rerun finds them again regardless of clock skew. A new one is
//! needed if the last one failed, cannot be restored, or tested an earlier version of the change.
//! It is only created once no other is in progress. Backups on other storages than the new ones
//! are never chosen.

use serde_json::{Value, json};

use super::proof::ProofCriteria;
use crate::model::incident::Stage;
use crate::model::object::{ObjectId, PXC_GROUP};
use crate::model::observed::{BackupObject, BackupState, CHANGE_LABEL, INCIDENT_LABEL};
use crate::model::version::{Quirk, VersionRules};

const KIND: &str = "PerconaXtraDBClusterBackup";
const STAGE_LABEL: &str = "leeward/stage";
/// How long the operator may take to start the backup.
const STARTING_DEADLINE_SECONDS: u64 = 300;
/// How long the Job may wait for the cluster to become ready.
const SUSPENDED_DEADLINE_SECONDS: u64 = 1200;
/// How long the pod may take to start. The operator counts from the Job's creation, so this
/// includes a suspension.
const RUNNING_DEADLINE_SECONDS: u64 = SUSPENDED_DEADLINE_SECONDS + 600;
/// How long the whole Job may take, unless earlier backups call for more.
const MIN_ACTIVE_DEADLINE_SECONDS: u64 = 14_400;
/// The Job may take this many times as long as the cluster's slowest successful backup, or as the
/// deadline of a failed attempt.
const ACTIVE_DEADLINE_FACTOR: u64 = 3;
/// Failed attempts extend the deadline up to the time after which any Backup counts as stuck.
const MAX_EXTENDED_DEADLINE_SECONDS: u64 = 86_400;
/// Old operators keep 29 characters of a Backup's name for its Job. This limit for the incident id
/// leaves room for `leeward-`, a hyphen and two digits.
const SHORT_INCIDENT_ID_LENGTH: usize = 18;

/// The settings for the test backups of one stage and cluster.
#[derive(Debug, Clone, Copy)]
pub struct TestBackup<'a> {
    pub stage: Stage,
    pub namespace: &'a str,
    pub criteria: ProofCriteria<'a>,
    /// The storage that a new backup goes to.
    pub storage: &'a str,
    /// The behaviour of the cluster's operator version.
    pub rules: VersionRules,
}

/// The backup to follow or create, by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupChoice {
    Follow(String),
    /// `earlier` still tests an earlier version of the change. Create `next` after it has finished.
    Await {
        earlier: String,
        next: String,
    },
    Create(String),
    /// No suitable backup exists, and creating one is not allowed.
    None,
}

/// Whether a test backup may be created (`--test-backup`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackupCreation {
    Allowed,
    NotAllowed,
}

impl TestBackup<'_> {
    /// Chooses among `backups`, which must be all Backup objects of the namespace.
    pub fn choose(&self, backups: &[Value], creation: BackupCreation) -> BackupChoice {
        let tests = self.existing_tests(backups);

        // Only these were made with the current version of the change in place.
        let current_tests: Vec<&BackupObject> = tests
            .iter()
            .filter(|backup| self.criteria.covers(backup))
            .collect();
        let newest_test = current_tests.first().copied();
        let name = |backup: &BackupObject| backup.meta.name.clone();

        if let Some(newest_test) = newest_test
            && self.can_prove_change(newest_test)
        {
            return BackupChoice::Follow(name(newest_test));
        }
        // The newest test is unusable, but an older one may still succeed.
        if let Some(running) = current_tests.iter().find(|backup| is_in_progress(backup)) {
            return BackupChoice::Follow(name(running));
        }

        if creation == BackupCreation::Allowed {
            let next = self.next_name(backups);
            return match tests.iter().find(|backup| is_in_progress(backup)) {
                Some(earlier) => BackupChoice::Await {
                    earlier: name(earlier),
                    next,
                },
                None => BackupChoice::Create(next),
            };
        }

        // No new test is allowed, so follow the unsuccessful one to report its failure.
        if let Some(newest_test) = newest_test
            && newest_test.meta.deletion_requested_at.is_none()
        {
            return BackupChoice::Follow(name(newest_test));
        }

        // There is no test, or it is being deleted. Prefer another backup, such as a scheduled one.
        match self.best_existing_backup(backups).or(newest_test.map(name)) {
            Some(backup) => BackupChoice::Follow(backup),
            None => BackupChoice::None,
        }
    }

    /// Chooses the successor of a backup that has succeeded but cannot be restored: a newer backup
    /// if there is one, or else a new test backup. An older backup would only hide the problem.
    pub fn choose_replacement(
        &self,
        unusable: &BackupObject,
        backups: &[Value],
        creation: BackupCreation,
    ) -> BackupChoice {
        let newer = backups
            .iter()
            .map(BackupObject::from_value)
            .filter(|backup| {
                backup.meta.created_at > unusable.meta.created_at
                    && self.criteria.covers(backup)
                    && self.can_prove_change(backup)
            });

        match newer.max_by_key(|backup| backup.meta.created_at) {
            Some(backup) => BackupChoice::Follow(backup.meta.name),
            None if creation == BackupCreation::Allowed
                && !self.existing_tests(backups).iter().any(is_in_progress) =>
            {
                BackupChoice::Create(self.next_name(backups))
            }
            None => BackupChoice::None,
        }
    }

    /// Returns this stage's test backups of the cluster on the new storages, newest first.
    fn existing_tests(&self, backups: &[Value]) -> Vec<BackupObject> {
        let mut tests: Vec<&Value> = backups
            .iter()
            .filter(|object| {
                self.sequence_number(object).is_some() && self.has_matching_labels(object)
            })
            .collect();
        tests.sort_by_key(|object| self.sequence_number(object));

        tests
            .into_iter()
            .rev()
            .map(BackupObject::from_value)
            .filter(|backup| self.criteria.is_on_target(backup))
            .collect()
    }

    /// Returns an unused name. Other stages and clusters count too, because names are unique within
    /// a namespace.
    fn next_name(&self, backups: &[Value]) -> String {
        let highest = backups
            .iter()
            .filter_map(|object| self.sequence_number(object))
            .max();
        self.name(highest.unwrap_or(0).saturating_add(1))
    }

    /// Returns whether a backup succeeded in the right location, or still may.
    fn can_prove_change(&self, backup: &BackupObject) -> bool {
        let is_unusable =
            backup.state == BackupState::Failed || backup.meta.deletion_requested_at.is_some();
        !is_unusable && !self.criteria.is_misplaced(backup)
    }

    /// Returns `N` if the backup is named `leeward-INCIDENT-N`.
    fn sequence_number(&self, object: &Value) -> Option<u32> {
        let name = object["metadata"]["name"].as_str()?;
        name.strip_prefix(&self.name_prefix())?.parse().ok()
    }

    fn has_matching_labels(&self, object: &Value) -> bool {
        let labels = &object["metadata"]["labels"];
        labels[INCIDENT_LABEL] == self.criteria.incident
            && labels[STAGE_LABEL] == self.stage.as_str()
    }

    /// Returns the newest backup on the new storages since the change, such as a scheduled one.
    /// A finished one is preferred to a newer one that still runs.
    fn best_existing_backup(&self, backups: &[Value]) -> Option<String> {
        let parsed = backups.iter().map(BackupObject::from_value);
        let is_candidate = |backup: &BackupObject| {
            backup.meta.deletion_requested_at.is_none() && self.criteria.covers(backup)
        };
        let best = parsed
            .filter(is_candidate)
            .max_by_key(|backup| (backup.state.is_finished(), backup.meta.created_at));
        best.map(|backup| backup.meta.name)
    }

    fn name(&self, number: u32) -> String {
        format!("{}{number}", self.name_prefix())
    }

    fn name_prefix(&self) -> String {
        // Old operators truncate Job names. If that cut off the number, two backups would share one
        // Job.
        let mut incident = self.criteria.incident;
        if self.rules.has_quirk(Quirk::CutsJobNames) {
            incident = incident.get(..SHORT_INCIDENT_ID_LENGTH).unwrap_or(incident);
        }
        format!("leeward-{incident}-")
    }

    /// Returns the id and manifest of a test backup.
    ///
    /// It has no finalizer, so deleting it keeps the data. Its annotations stop Flux and Argo CD
    /// from pruning it.
    ///
    /// Its deadline suits the cluster's `earlier` Backups.
    pub fn manifest(&self, name: &str, earlier: &[BackupObject]) -> (ObjectId, Value) {
        let mut spec = json!({"pxcCluster": self.criteria.cluster, "storageName": self.storage});
        let deadlines = [
            ("startingDeadlineSeconds", STARTING_DEADLINE_SECONDS),
            ("suspendedDeadlineSeconds", SUSPENDED_DEADLINE_SECONDS),
            ("runningDeadlineSeconds", RUNNING_DEADLINE_SECONDS),
            ("activeDeadlineSeconds", self.active_deadline(earlier)),
        ];

        for (field, seconds) in deadlines
            .into_iter()
            .filter(|(field, _)| self.rules.honours_field(field))
        {
            spec[field] = seconds.into();
        }

        let id = ObjectId::namespaced(PXC_GROUP, "v1", KIND, self.namespace, name);
        let object = json!({
            "apiVersion": id.api_version(),
            "kind": KIND,
            "metadata": {
                "name": name,
                "namespace": self.namespace,
                "labels": {
                    INCIDENT_LABEL: self.criteria.incident,
                    STAGE_LABEL: self.stage.as_str(),
                    CHANGE_LABEL: self.criteria.change_digest,
                },
                "annotations": {
                    "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
                    "argocd.argoproj.io/sync-options": "Prune=false",
                    "kustomize.toolkit.fluxcd.io/prune": "disabled",
                },
            },
            "spec": spec,
        });

        (id, object)
    }

    /// Returns the seconds that the whole Job may take.
    fn active_deadline(&self, earlier: &[BackupObject]) -> u64 {
        let own_backups = earlier
            .iter()
            .filter(|backup| backup.cluster == self.criteria.cluster);

        // Extend the deadline if the last Backup on this storage has failed. It may have needed
        // more time, because a restore has brought more data or the storage is slower. Do that only
        // on a storage that a schedule uses. On any other, a Job that hangs would hold up the
        // schedules.
        let mut schedules = self.criteria.spec.schedules.iter();
        let is_scheduled = schedules.any(|schedule| schedule.storage == self.storage);
        let extended_deadline = own_backups
            .clone()
            .filter(|backup| backup.storage == self.storage)
            .max_by_key(|backup| backup.meta.created_at)
            .filter(|backup| is_scheduled && backup.state == BackupState::Failed)
            .and_then(|backup| backup.spec["activeDeadlineSeconds"].as_u64())
            .map(|seconds| seconds.saturating_mul(ACTIVE_DEADLINE_FACTOR))
            .map(|seconds| seconds.min(MAX_EXTENDED_DEADLINE_SECONDS));

        own_backups
            .filter_map(BackupObject::time_to_success)
            .map(|duration| duration.as_secs().max(0).cast_unsigned() * ACTIVE_DEADLINE_FACTOR)
            .chain(extended_deadline)
            .fold(MIN_ACTIVE_DEADLINE_SECONDS, u64::max)
    }
}

fn is_in_progress(backup: &BackupObject) -> bool {
    !backup.state.is_finished() && backup.meta.deletion_requested_at.is_none()
}

#[cfg(test)]
mod tests;
