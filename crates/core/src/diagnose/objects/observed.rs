//! The Kubernetes objects that a diagnosis uses: as raw JSON ([`ClusterSnapshot`]) and parsed
//! ([`Observed`]).
//!
//! A snapshot can be masked and saved in an evidence bundle. Both forms list the reads that failed,
//! so that an unreadable object is not mistaken for a missing one.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::redact_object::redact_object;
use crate::diagnose::clock::{self, ClockFacts, LiveBackupState, RiskClock, ScheduleClock};
use crate::integrity::{CheckedBackups, RestoreVersions};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::binlog::BinlogExpiry;
use crate::model::live::RequestError;
use crate::model::observed::{
    BackupObject, ClaimState, ClusterState, JobState, LeaseState, ObservedEvent, PodState,
    RestoreObject,
};
use crate::redact::known_fields::visit_scalars;
use crate::redact::{hide_in_object, redact_lines, redact_quoted};

/// The label for Backup objects in the list of failed reads.
pub const BACKUPS_LABEL: &str = "Backups";
/// The label for the Jobs of backups in the list of failed reads.
pub const JOBS_LABEL: &str = "Jobs of backups";
/// The label for the backup lock in the list of failed reads.
pub const LEASE_LABEL: &str = "the lock of backups";

/// The objects of one database cluster, as the API server returned them.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterSnapshot {
    /// When the objects were read. The diagnosis uses this as the current time.
    #[serde(rename = "at")]
    pub read_at: Timestamp,
    /// The API server, for display.
    pub server: String,
    /// The namespace of the cluster.
    pub namespace: String,
    /// The name of the cluster.
    pub name: String,
    /// The `PerconaXtraDBCluster`, if it could be read.
    pub cluster: Option<Value>,
    /// Backups of the namespace.
    pub backups: Vec<Value>,
    /// Jobs of backups.
    pub jobs: Vec<Value>,
    /// Pods of those Jobs.
    pub pods: Vec<Value>,
    /// Pods of the binlog collector.
    pub collectors: Vec<Value>,
    /// Pods of the operator.
    pub operators: Vec<Value>,
    /// Pods of an in-cluster storage server that fail to start.
    #[serde(default)]
    #[serde(rename = "servers")]
    pub storage_server_pods: Vec<Value>,
    /// Warning events in the namespace.
    pub events: Vec<Value>,
    /// Persistent volume claims.
    pub claims: Vec<Value>,
    /// The Lease that keeps backups from running in parallel.
    pub lease: Option<Value>,
    /// Restores of the namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restores: Vec<Value>,
    /// The results for the Backups that were checked in their buckets.
    #[serde(default, skip_serializing_if = "CheckedBackups::is_empty")]
    pub checked_backups: CheckedBackups,
    /// The reads that failed.
    #[serde(rename = "unseen")]
    pub failed_reads: Vec<FailedRead>,
}

/// A Kubernetes read that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailedRead {
    /// A label for the objects that were requested.
    #[serde(rename = "what")]
    pub label: String,
    /// Why the read failed.
    #[serde(rename = "trouble")]
    pub error: RequestError,
}

/// The parsed form of a [`ClusterSnapshot`].
#[derive(Debug, Clone, PartialEq)]
pub struct Observed {
    /// When the objects were read.
    pub read_at: Timestamp,
    /// The namespace of the cluster.
    pub namespace: String,
    /// The name of the cluster.
    pub name: String,
    /// The `PerconaXtraDBCluster`, if it could be read.
    pub cluster: Option<ClusterState>,
    /// The cluster's `spec.backup`, if it could be read.
    pub backup_spec: Option<BackupSpec>,
    /// The cluster's Backups, oldest first.
    pub backups: Vec<BackupObject>,
    /// The results for the Backups that were checked in their buckets.
    pub checked_backups: CheckedBackups,
    /// The backup Jobs.
    pub jobs: Vec<JobState>,
    /// The pods of the backup Jobs, oldest first.
    pub pods: Vec<PodState>,
    /// The pods of the binlog collector.
    pub collectors: Vec<PodState>,
    /// The pods of the operator.
    pub operators: Vec<PodState>,
    /// The pods of an in-cluster storage server that fail to start.
    pub storage_server_pods: Vec<PodState>,
    /// Warning events, oldest first.
    pub events: Vec<ObservedEvent>,
    /// Persistent volume claims.
    pub claims: Vec<ClaimState>,
    /// The Lease that keeps backups from running in parallel.
    pub lease: Option<LeaseState>,
    /// The name of an unfinished restore of the cluster.
    pub running_restore: Option<String>,
    /// The newest Restore of the cluster, if it has failed and the data may be incomplete.
    pub failed_restore: Option<Value>,
    /// The schedules with a due run for which no Backup was created.
    pub missed_runs: Vec<ScheduleClock>,
    /// The reads that failed.
    pub failed_reads: Vec<FailedRead>,
}

impl ClusterSnapshot {
    /// Removes the fields that a diagnosis does not need, and masks secrets in the rest.
    pub fn mask(&mut self) {
        self.objects_mut().for_each(redact_object);
        for failed_read in &mut self.failed_reads {
            failed_read.error.message = redact_lines(&failed_read.error.message);
        }
        for text in self.checked_backups.texts_mut() {
            *text = redact_lines(text);
        }
    }

    /// Returns a copy without the values that the cluster gets from Secrets. [`Self::mask`] keeps
    /// them, because probes need the addresses.
    #[must_use]
    pub fn to_shareable(&self) -> Self {
        let mut snapshot = self.clone();
        for object in snapshot.objects_mut() {
            // Redact each `endpointUrl` like a log line, and put the result back after
            // `hide_in_object`. A diagnosis compares the endpoints with the logs, so both must be
            // redacted in the same way.
            let mut urls = Vec::new();
            visit_endpoints(object, |url| urls.push(redact_quoted(url)));
            hide_in_object(object);
            let mut urls = urls.into_iter();
            visit_endpoints(object, |url| *url = urls.next().unwrap_or_default());
        }
        snapshot
    }

    fn objects_mut(&mut self) -> impl Iterator<Item = &mut Value> {
        let lists = [
            &mut self.backups,
            &mut self.jobs,
            &mut self.pods,
            &mut self.collectors,
            &mut self.operators,
            &mut self.storage_server_pods,
            &mut self.events,
            &mut self.claims,
            &mut self.restores,
        ];
        let single = self.cluster.iter_mut().chain(&mut self.lease);
        single.chain(lists.into_iter().flatten())
    }
}

fn visit_endpoints(object: &mut Value, mut visit: impl FnMut(&mut String)) {
    visit_scalars(object, "", &mut |pointer, value| {
        if let Value::String(url) = value
            && pointer.ends_with("/endpointUrl")
        {
            visit(url);
        }
    });
}

impl Observed {
    /// Parses a snapshot, skipping the Backups of other clusters.
    pub fn from_snapshot(snapshot: &ClusterSnapshot) -> Self {
        let cluster = snapshot.cluster.as_ref().map(ClusterState::from_value);
        let version = cluster
            .as_ref()
            .map_or("", |cluster| cluster.cr_version.as_str());
        let mut backups = BackupObject::from_namespace_list(&snapshot.backups, version);
        backups.retain(|backup| backup.cluster == snapshot.name);
        backups.sort_by(|a, b| {
            (a.meta.created_at, &a.meta.name).cmp(&(b.meta.created_at, &b.meta.name))
        });

        let mut events: Vec<ObservedEvent> = snapshot
            .events
            .iter()
            .map(ObservedEvent::from_value)
            .collect();
        events.sort_by(|a, b| {
            (a.last_seen, &a.kind, &a.name, &a.message).cmp(&(
                b.last_seen,
                &b.kind,
                &b.name,
                &b.message,
            ))
        });

        let failed_restore = cluster
            .as_ref()
            .and_then(|cluster| find_failed_restore(snapshot, cluster, &backups));
        let mut observed = Self {
            read_at: snapshot.read_at,
            namespace: snapshot.namespace.clone(),
            name: snapshot.name.clone(),
            backup_spec: cluster.as_ref().and_then(|cluster| cluster.backup().ok()),
            cluster,
            backups,
            checked_backups: snapshot.checked_backups.clone(),
            jobs: snapshot.jobs.iter().map(JobState::from_value).collect(),
            pods: parse_pods(&snapshot.pods),
            collectors: parse_pods(&snapshot.collectors),
            operators: parse_pods(&snapshot.operators),
            storage_server_pods: parse_pods(&snapshot.storage_server_pods),
            events,
            claims: snapshot.claims.iter().map(ClaimState::from_value).collect(),
            lease: snapshot.lease.as_ref().map(LeaseState::from_value),
            running_restore: find_running_restore(snapshot),
            failed_restore,
            missed_runs: Vec::new(),
            failed_reads: snapshot.failed_reads.clone(),
        };

        observed.missed_runs = observed.schedules_with_missed_runs();
        observed
    }

    /// Computes the data at risk and the time left to act, given the names of the failed
    /// storages. Returns `None` if the cluster was unreadable.
    pub(crate) fn risk_clock(&self, failed_storages: &[String]) -> Option<RiskClock> {
        self.risk_clock_for(self.backup_spec.as_ref()?, failed_storages, None)
    }

    /// Like [`Self::risk_clock`], but with other backup settings, and with the version to use if
    /// the operator's pods show none.
    pub fn risk_clock_for(
        &self,
        backup_spec: &BackupSpec,
        failed_storages: &[String],
        operator_version: Option<&str>,
    ) -> Option<RiskClock> {
        let cluster = self.cluster.as_ref()?;
        let backups_unreadable = self.failed_to_read(BACKUPS_LABEL);
        let live = LiveBackupState {
            cluster: &self.name,
            backups: &self.backups,
            schedule_starts: BTreeMap::new(),
            is_paused: cluster.is_paused,
        };

        let binlog_expiry = BinlogExpiry::from_cluster(&cluster.value);

        let facts = ClockFacts {
            failed_storages,
            live: (!backups_unreadable).then_some(live),
            checked_backups: self.checked_backups.clone(),
            read_failed: backups_unreadable,
            is_paused: cluster.is_paused,
            ..ClockFacts::from_git(self.read_at, backup_spec, binlog_expiry)
        };
        let versions = RestoreVersions::parse(operator_version, &cluster.cr_version)
            .with_operator_pods(&self.operators);
        Some(clock::compute_for_versions(&facts, versions))
    }

    /// Returns the schedules with a due run for which no Backup was created
    /// (docs/internals/operator.md 12.14).
    fn schedules_with_missed_runs(&self) -> Vec<ScheduleClock> {
        let schedules = self
            .risk_clock(&[])
            .into_iter()
            .flat_map(|clock| clock.schedules);
        let has_missed = |schedule: &ScheduleClock| {
            schedule
                .missed_runs
                .as_ref()
                .is_some_and(|runs| runs.skipped_count > 0)
        };

        schedules.filter(has_missed).collect()
    }

    /// Returns a Backup by its name.
    pub(crate) fn backup(&self, name: &str) -> Option<&BackupObject> {
        self.backups.iter().find(|backup| backup.meta.name == name)
    }

    /// Returns a storage of the cluster.
    pub(crate) fn storage(&self, name: &str) -> Option<&Storage> {
        self.backup_spec.as_ref()?.storages.get(name)
    }

    /// Returns the location of a storage: its endpoint, which several storages can share.
    ///
    /// Falls back to the endpoint recorded in the storage's newest Backup, and then to the
    /// placeholder `storage NAME`.
    pub fn storage_location(&self, storage: &str) -> String {
        let recorded = || {
            self.backups
                .iter()
                .rev()
                .filter(|backup| backup.storage == storage)
                .find_map(BackupObject::endpoint)
        };
        let configured = self.storage(storage).map(Storage::endpoint);

        configured
            .or_else(recorded)
            .unwrap_or_else(|| format!("storage {storage}"))
    }

    /// Returns the Backups at `location`, oldest first.
    pub(crate) fn backups_at(
        &self,
        location: &str,
    ) -> impl DoubleEndedIterator<Item = &BackupObject> {
        self.backups
            .iter()
            .filter(move |backup| self.storage_location(&backup.storage) == location)
    }

    /// Returns the pods of a Backup, the oldest first.
    pub(crate) fn pods_of<'a>(&'a self, backup: &'a str) -> impl Iterator<Item = &'a PodState> {
        self.pods.iter().filter(move |pod| pod.backup == backup)
    }

    /// Returns whether reading the objects with this label failed.
    pub(crate) fn failed_to_read(&self, label: &str) -> bool {
        self.failed_reads
            .iter()
            .any(|failed_read| failed_read.label == label)
    }

    /// Returns the cluster's `namespace/name`.
    pub fn qualified_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }
}

fn find_running_restore(snapshot: &ClusterSnapshot) -> Option<String> {
    let restore = snapshot.restores.iter().find(|restore| {
        let state = restore["status"]["state"].as_str();
        restore["spec"]["pxcCluster"] == snapshot.name.as_str()
            && !matches!(state, None | Some("" | "Succeeded" | "Failed"))
    })?;
    restore["metadata"]["name"].as_str().map(str::to_owned)
}

fn find_failed_restore(
    snapshot: &ClusterSnapshot,
    cluster: &ClusterState,
    backups: &[BackupObject],
) -> Option<Value> {
    let restores: Vec<_> = snapshot
        .restores
        .iter()
        .map(RestoreObject::from_value)
        .collect();
    RestoreObject::find_interrupted(&restores, cluster, backups)?;

    // Return the newest Restore instead of the interrupted one. A later attempt may have failed its
    // validation, and that is then the failure to explain.
    snapshot
        .restores
        .iter()
        .filter(|restore| restore["spec"]["pxcCluster"] == snapshot.name.as_str())
        .max_by_key(|restore| restore["metadata"]["creationTimestamp"].as_str())
        .filter(|restore| restore["status"]["state"] == "Failed")
        .cloned()
}

/// Parses pods and sorts them oldest first.
fn parse_pods(objects: &[Value]) -> Vec<PodState> {
    let mut pods: Vec<PodState> = objects.iter().map(PodState::from_value).collect();
    pods.sort_by(|a, b| (a.meta.created_at, &a.meta.name).cmp(&(b.meta.created_at, &b.meta.name)));
    pods
}
