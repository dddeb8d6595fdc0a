//! Checks the Backups of one live cluster, and reads nothing twice.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Instant;

use jiff::Timestamp;
use leeward_adapters::s3::{Bucket, TimeLimits};
use leeward_core::advance::controller::Presence;
use leeward_core::drill::BackupEvidence;
use leeward_core::integrity::{
    CollectorState, Completeness, Continuity, Restorability, RestoreVersions,
};
use leeward_core::model::backup::Storage;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::observed::BackupObject;
use leeward_core::preview::restore::BackupFormat;
use leeward_core::verify::BackupDestination;

use super::versions::{read_cr_version, read_format, read_replay_restriction};
use super::{BinlogFolder, CheckOptions, InspectedBackup, StorageKeys};
use crate::state::sites::ClusterStorages;

/// The number of bytes whose download shows that a backup can be read.
const SAMPLE_BYTES: usize = 1024;

/// Use one checker for each cluster. Its caches know Secrets and storages by name only, and
/// another site can have the same names.
pub(crate) struct BackupChecker {
    keys: StorageKeys,
    options: CheckOptions,
    versions: RestoreVersions,
    has_read_versions: bool,
    /// The result to report for all binlogs if the operator's version may not replay them. `None`
    /// if a restore is known to run the recoverer.
    replay_restriction: Option<Continuity>,

    created: Instant,
    deadline: Option<Instant>,
    /// By the name of the bucket and the settings of the storage.
    buckets: BTreeMap<(String, String), Rc<Bucket>>,
    /// The endpoints that did not answer. They are not waited for again.
    unreachable: BTreeMap<String, RequestError>,
    /// By the name of the Backup.
    backups: BTreeMap<String, InspectedBackup>,
    /// By the name of the storage.
    binlog_folders: BTreeMap<String, BinlogFolder>,
    /// The earliest time at which any of `binlog_folders` can have been listed.
    binlogs_listed_at: Option<Timestamp>,
}

impl BackupChecker {
    pub(crate) fn new(keys: StorageKeys, options: CheckOptions) -> Self {
        Self {
            keys,
            options,
            versions: RestoreVersions::default(),
            has_read_versions: false,
            replay_restriction: None,

            created: Instant::now(),
            deadline: None,
            buckets: BTreeMap::new(),
            unreachable: BTreeMap::new(),
            backups: BTreeMap::new(),
            binlog_folders: BTreeMap::new(),
            binlogs_listed_at: None,
        }
    }

    /// Reports whatever cannot be read by `deadline` as not checked.
    pub(crate) fn until(self, deadline: Instant) -> Self {
        Self {
            deadline: Some(deadline),
            ..self
        }
    }

    /// Checks a Backup that has succeeded, and compares it with the binlogs that the cluster
    /// collects.
    pub(crate) fn check(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> Restorability {
        self.check_with_former_binlogs(cluster, backup, &[])
    }

    /// Like [`Self::check`], but also compares the Backup with the binlogs that the collector wrote
    /// to other storages earlier. Names that the cluster no longer has are ignored.
    pub(crate) fn check_with_former_binlogs(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
        former_storages: &[&str],
    ) -> Restorability {
        self.read_versions_once(cluster, &backup.cluster);
        let active = cluster.spec.active_pitr_storage();
        let is_selected = |name: &str| Some(name) == active || former_storages.contains(&name);
        for (name, storage) in &cluster.spec.storages {
            if is_selected(name) && !self.binlog_folders.contains_key(name) {
                let (bucket_name, folder) = storage.binlog_folder();
                let bucket = self.open(cluster, storage, &bucket_name);
                let binlogs = BinlogFolder::new(name, active == Some(name), bucket, &folder)
                    .with_recoverer(self.versions.recoverer())
                    .with_restriction(self.replay_restriction.clone());
                self.binlog_folders.insert(name.clone(), binlogs);
            }
        }

        // The binlog buckets are opened first: a deep check can outlast the time limit for reading
        // their Secrets.
        let inspected = self.inspect_once(cluster, backup);
        let now = self.now();
        let listed_at = *self.binlogs_listed_at.get_or_insert(now);
        let folders = self.binlog_folders.iter_mut();
        let selected = folders.filter_map(|(name, folder)| is_selected(name).then_some(folder));
        let mut result = inspected.restorability(selected);
        result.pitr_refused |= backup.pitr_ready == Some(false);

        if !cluster.is_paused
            && let Some(check) = result.binlogs.iter_mut().find(|check| check.active)
        {
            let last_write = self.binlog_folders[&check.storage].last_collector_write();
            match last_write.map(|write| write.state_at(listed_at, &cluster.spec.pitr)) {
                Some(CollectorState::Stopped(time)) => check.collector_stopped_at = Some(time),
                Some(CollectorState::Silent) => check.is_collector_silent = true,
                Some(CollectorState::Writing) | None => {}
            }
        }
        result
    }

    /// Like [`Self::check`], and also returns what a restored copy has to contain.
    pub(crate) fn collect_evidence(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> BackupEvidence {
        let mut restorability = self.check(cluster, backup);
        let inspected = self.inspect_once(cluster, backup);
        let transactions = match (inspected.position(), restorability.pitr_source()) {
            (Some(Ok(position)), Ok(binlogs)) => {
                self.binlog_folders[&binlogs.storage].restored_transactions(position)
            }
            (Some(Ok(position)), Err(_)) => Some(position.executed.clone()),
            // The backup's position could not be read. Mark the data as not checked, because
            // nothing else would report that failure if there are no binlogs.
            (Some(Err(unread)), _) if unread.reason.is_failure() => {
                restorability.data = Completeness::NotChecked(unread.clone());
                None
            }
            (Some(Err(_)) | None, _) => None,
        };
        BackupEvidence {
            restorability,
            transactions,
            needs_keyring: inspected.needs_keyring,
        }
    }

    /// Checks only whether a Backup is complete.
    pub(crate) fn check_data(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> Restorability {
        self.read_versions_once(cluster, &backup.cluster);
        self.inspect_once(cluster, backup).restorability([])
    }

    /// Looks for a backup with one short listing of its folder, and reads the end of its manifest. The
    /// manifest alone does not count, because `xbcloud delete` leaves it.
    pub(crate) fn find(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> Result<Presence, RequestError> {
        let (bucket, destination) = self.open_backup(cluster, backup)?;
        if !bucket.has_objects(&format!("{}/", destination.path))? {
            return Ok(Presence::Gone);
        }

        let manifest = format!("{}.md5", destination.path);
        match bucket.read_tails(&[&manifest], SAMPLE_BYTES).remove(0) {
            Err(error) if error.reason.is_server_fault() => Ok(Presence::Unreadable(error.message)),
            // Only a full check can judge a backup without a manifest.
            Err(error) if error.reason != ErrorReason::Absent => Err(error),
            Ok(_) | Err(_) => Ok(Presence::Readable),
        }
    }

    pub(crate) fn read_format(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> BackupFormat {
        self.open_backup(cluster, backup)
            .and_then(|(bucket, destination)| read_format(&bucket, &destination.path))
            .unwrap_or_else(BackupFormat::from)
    }

    /// Forgets everything that may have changed, for a caller that polls, and replaces the keys.
    /// Only the results for the data of finished backups are kept.
    pub(crate) fn refresh(&mut self, keys: StorageKeys) {
        self.keys = keys;
        self.buckets.clear();
        self.unreachable.clear();
        self.binlog_folders.clear();
        self.binlogs_listed_at = None;
        self.has_read_versions = false;
        self.backups.retain(|_, backup| backup.is_fully_read());
    }

    /// Returns the current time. The checker may be hours old.
    fn now(&self) -> Timestamp {
        let start = self.options.now;
        start.checked_add(self.created.elapsed()).unwrap_or(start)
    }

    fn read_versions_once(&mut self, cluster: ClusterStorages<'_>, name: &str) {
        if self.has_read_versions {
            return;
        }
        self.has_read_versions = true;
        self.versions = cluster.versions;

        if self.versions.cr_version.is_none() {
            match read_cr_version(cluster, name) {
                Ok(version) => self.versions.cr_version = version.or(self.versions.operator),
                Err(error) => {
                    self.replay_restriction = Some(Continuity::NotChecked(error.into()));
                    return;
                }
            }
        }
        self.replay_restriction = read_replay_restriction(cluster, self.versions);
    }

    fn inspect_once(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> InspectedBackup {
        if let Some(inspected) = self.backups.get(&backup.meta.name) {
            return inspected.clone();
        }

        let inspected = self.inspect(cluster, backup);
        self.backups
            .insert(backup.meta.name.clone(), inspected.clone());
        inspected
    }

    fn inspect(&mut self, cluster: ClusterStorages<'_>, backup: &BackupObject) -> InspectedBackup {
        let (bucket, destination) = match self.open_backup(cluster, backup) {
            Ok(opened) => opened,
            Err(error) => {
                return InspectedBackup::unchecked(error.into(), &backup.destination, Some(backup));
            }
        };

        let inspected = InspectedBackup::read(
            &bucket,
            &destination.path,
            Some(backup),
            self.versions,
            self.options,
        );
        if let Some(outage) = inspected.outage() {
            let error = RequestError::new(outage.reason, &outage.message)
                .optional_hint(outage.hint.as_ref());
            let server = backup
                .recorded_storage(cluster.spec)
                .qualified_endpoint(Some(cluster.namespace));
            self.unreachable.insert(server, error);
        }
        inspected
    }

    pub(super) fn open_backup(
        &mut self,
        cluster: ClusterStorages<'_>,
        backup: &BackupObject,
    ) -> Result<(Rc<Bucket>, BackupDestination), RequestError> {
        let Some(destination) = BackupDestination::parse(&backup.destination) else {
            let message = format!(
                "leeward reads only backups on S3, and this one is at `{}`",
                backup.resolved_destination().to_string().escape_debug()
            );
            return Err(RequestError::new(ErrorReason::NotModelled, message));
        };
        let storage = backup.recorded_storage(cluster.spec);
        Ok((
            self.open(cluster, &storage, &destination.bucket)?,
            destination,
        ))
    }

    /// Opens a bucket on the server of a storage, with the keys of that storage.
    pub(crate) fn open(
        &mut self,
        cluster: ClusterStorages<'_>,
        storage: &Storage,
        bucket_name: &str,
    ) -> Result<Rc<Bucket>, RequestError> {
        let server = storage.qualified_endpoint(Some(cluster.namespace));
        if let Some(error) = self.unreachable.get(&server) {
            return Err(error.clone());
        }

        let id = (format!("{server}/{bucket_name}"), storage.value.to_string());
        if let Some(bucket) = self.buckets.get(&id) {
            return Ok(Rc::clone(bucket));
        }

        let mut bucket = self.keys.open(cluster, storage, bucket_name, self.now())?;
        if let Some(deadline) = self.deadline {
            bucket.set_time_limits(TimeLimits {
                response: self.keys.timeout,
                deadline,
            });
        }

        let bucket = Rc::new(bucket);
        self.buckets.insert(id, Rc::clone(&bucket));
        Ok(bucket)
    }
}
