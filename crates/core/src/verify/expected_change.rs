//! The change to a cluster's backup settings that is being verified, and the expectations that
//! follow from it: which backups prove that it works, which Secrets it needs, and how long its
//! binlog collector may take to start.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::{DesiredCluster, ProofCriteria, REQUIRED_SECRET_KEYS, TestBackup};
use crate::model::backup::{BackupSpec, COLLECTOR_GRACE_PERIOD};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::observed::BackupObject;

/// One stage of an incident for one cluster, according to Git.
#[derive(Debug)]
pub struct ExpectedChange<'a> {
    pub incident: &'a Incident,
    pub stage: Stage,
    pub desired: &'a DesiredCluster,
    /// The storages on which a backup counts as proof.
    pub storages: &'a [String],
    /// When this version of the change was merged.
    pub merged_at: Option<Timestamp>,
    /// Identifies this version of the change in the labels of test backups.
    pub digest: &'a str,
}

impl ExpectedChange<'_> {
    pub fn backup_spec(&self) -> &BackupSpec {
        &self.desired.cluster.backup
    }

    /// Returns the conditions under which a backup proves the change.
    pub fn proof_criteria(&self) -> ProofCriteria<'_> {
        ProofCriteria {
            incident: &self.incident.id,
            cluster: self.desired.name(),
            storages: self.storages,
            merged_at: self.merged_at,
            change_digest: self.digest,
            spec: self.backup_spec(),
            settings: self.incident.settings_in_use(),
        }
    }

    /// Describes the test backup for the change. It prefers a storage that a schedule writes to.
    pub fn test_backup(&self) -> TestBackup<'_> {
        let mut scheduled_storages = self
            .backup_spec()
            .schedules
            .iter()
            .map(|schedule| &schedule.storage);
        let storage = scheduled_storages
            .find(|name| self.storages.contains(name))
            .or(self.storages.first());

        TestBackup {
            stage: self.stage,
            namespace: &self.desired.namespace,
            criteria: self.proof_criteria(),
            storage: storage.map_or_default(String::as_str),
            rules: self.desired.rules,
        }
    }

    /// Returns the end of the collector's grace period, if this stage starts the collector.
    pub fn collector_grace_end(&self, applied_at: Timestamp) -> Option<Timestamp> {
        // A repair without a pause replaces the collector at its first stage.
        let starts_collector = (self.stage.has_reached(Stage::Resume)
            || self.incident.action == Action::Repair)
            && self.backup_spec().active_pitr_storage().is_some();
        if !starts_collector {
            return None;
        }

        Some(
            applied_at
                .saturating_add(COLLECTOR_GRACE_PERIOD)
                .unwrap_or(applied_at),
        )
    }

    /// Returns the time by which a working collector has uploaded the binlog that reaches `backup`.
    pub fn binlog_upload_deadline(
        &self,
        applied_at: Timestamp,
        backup: &BackupObject,
    ) -> Timestamp {
        let start = backup
            .completed_at
            .map_or(applied_at, |time| time.max(applied_at));
        self.backup_spec().pitr.upload_deadline(start)
    }

    pub fn is_on_failed_storage(&self, backup: &BackupObject) -> bool {
        self.incident.action.is_outage()
            && self.incident.affected.storages.contains(&backup.storage)
    }

    /// Returns the names of the Secrets that the new storages use, each with the entries that its
    /// `data` needs.
    pub fn required_secrets(&self) -> BTreeMap<&str, BTreeSet<&str>> {
        let destination = &self.incident.destination;
        let mut secrets: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();

        // `binlog_storage` is empty if the binlogs do not move.
        let storage_names = destination
            .storages
            .iter()
            .chain([&destination.binlog_storage]);
        for name in storage_names.filter(|name| !name.is_empty()) {
            let Some(storage) = self.backup_spec().storages.get(name) else {
                continue;
            };

            if storage.kind() == "s3"
                && let Some(secret) = storage.credentials_secret()
            {
                secrets
                    .entry(secret)
                    .or_default()
                    .extend(REQUIRED_SECRET_KEYS);
            }

            let ca_bundle = &storage.value["s3"]["caBundle"];
            if let Some(secret) = ca_bundle["name"].as_str().filter(|name| !name.is_empty()) {
                secrets
                    .entry(secret)
                    .or_default()
                    .extend(ca_bundle["key"].as_str());
            }
        }

        secrets
    }
}
