//! Finds or creates the Backup that should prove a change, and reads the state of its pods.
//!
//! The change is a merged edit of a cluster's backup settings, such as a failover to another
//! storage. A Backup that succeeds with the new settings proves it. `verify` polls until then, and
//! "follows" the Backup: it reads its state in each poll and watches it in between.
//!
//! This is the only part of `verify` that creates an object: one test backup. If the settings are
//! edited again in Git, that backup is outdated. It is replaced once it has finished or is certain
//! to fail.

use leeward_adapters::kubernetes::CreateOutcome;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{BACKUP_KIND, PXC_GROUP};
use leeward_core::model::observed::{BackupObject, BackupState, ClusterState, JobState};
use leeward_core::report::CheckedBackup;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_core::verify::{
    self, BackupChoice, BackupCreation, BackupPods, ExpectedChange, FollowedBackup,
};
use serde_json::Value;

use super::BackupSelection;
use super::reader::{PollReader, is_transient};

pub(super) const BACKUP_CONTAINER: &str = "xtrabackup";

/// The Backup that one poll has chosen, and the data needed to follow or create it.
pub(super) struct BackupTracker<'a> {
    change: &'a ExpectedChange<'a>,
    live_cluster: &'a ClusterState,
    /// All Backup objects of the namespace.
    namespace_backups: &'a [Value],
    choice: BackupChoice,
}

impl<'a> BackupTracker<'a> {
    /// Chooses the Backup: the one that the user named, else the `preferred` one, else a suitable
    /// existing one or a new test backup.
    pub(super) fn new(
        change: &'a ExpectedChange<'a>,
        live_cluster: &'a ClusterState,
        namespace_backups: &'a [Value],
        selection: &BackupSelection,
        preferred: Option<&str>,
    ) -> Self {
        let creation = match selection {
            BackupSelection::Test => BackupCreation::Allowed,
            BackupSelection::Existing
            | BackupSelection::NewestProof
            | BackupSelection::Named(_) => BackupCreation::NotAllowed,
        };
        let choice = match selection.name().or(preferred) {
            Some(name) => BackupChoice::Follow(name.to_owned()),
            None => change.test_backup().choose(namespace_backups, creation),
        };

        Self {
            change,
            live_cluster,
            namespace_backups,
            choice,
        }
    }

    /// Returns the name of the Backup that this run waits for, unless it has yet to be created.
    pub(super) fn existing_name(&self) -> Option<&str> {
        match &self.choice {
            BackupChoice::Follow(name) | BackupChoice::Await { earlier: name, .. } => Some(name),
            BackupChoice::Create(_) | BackupChoice::None => None,
        }
    }

    /// Returns the state of the chosen Backup, and creates the Backup first if necessary.
    ///
    /// `may_create` is false while another check fails or is waiting. If the Backup has yet to be
    /// created, the result is then `None`.
    pub(super) fn follow_or_create(
        &self,
        reader: &mut PollReader<'_>,
        may_create: bool,
    ) -> Option<FollowedBackup> {
        match &self.choice {
            // No suitable Backup exists, and the user did not ask for a test backup.
            BackupChoice::None => Some(FollowedBackup::NotRequested {
                storages: self.change.storages.to_vec(),
                since: self.change.merged_at,
            }),
            BackupChoice::Follow(name) => Some(self.follow_by_name(reader, name)),
            BackupChoice::Create(name) if may_create => Some(self.create(reader, name)),
            BackupChoice::Create(_) => None,
            // The outdated test backup `earlier` is still running, and `next` will replace it.
            BackupChoice::Await { earlier, next } => {
                if let Some(still_running) = self.follow_outdated(reader, earlier) {
                    Some(still_running)
                } else if may_create {
                    Some(self.create(reader, next))
                } else {
                    None
                }
            }
        }
    }

    /// Follows or creates the successor of a backup that cannot be restored. Returns `None` if there
    /// is no newer backup and none may be created.
    pub(super) fn replace(
        &self,
        reader: &mut PollReader<'_>,
        unusable: &BackupObject,
        creation: BackupCreation,
    ) -> Option<FollowedBackup> {
        let test_backup = self.change.test_backup();
        match test_backup.choose_replacement(unusable, self.namespace_backups, creation) {
            BackupChoice::Follow(name) => Some(self.follow_by_name(reader, &name)),
            BackupChoice::Create(name) => Some(self.create(reader, &name)),
            BackupChoice::Await { .. } | BackupChoice::None => None,
        }
    }

    fn follow_by_name(&self, reader: &mut PollReader<'_>, name: &str) -> FollowedBackup {
        match self.find_listed(name) {
            Some(object) => self.follow(reader, object),
            None => FollowedBackup::Absent {
                namespace: reader.namespace.to_owned(),
                name: name.to_owned(),
            },
        }
    }

    fn find_listed(&self, name: &str) -> Option<&Value> {
        self.namespace_backups
            .iter()
            .find(|object| object["metadata"]["name"] == name)
    }

    /// Watches a Backup and reads its pods, unless its success would not prove the change.
    fn follow(&self, reader: &mut PollReader<'_>, object: &Value) -> FollowedBackup {
        let backup = BackupObject::from_value(object);
        if let Some(reason) = self.change.proof_criteria().unrelated_reason(&backup) {
            return FollowedBackup::Unrelated {
                namespace: reader.namespace.to_owned(),
                message: format!("`{}` {reason}", backup.meta.name),
            };
        }

        reader.watch(
            &reader.object_id(PXC_GROUP, BACKUP_KIND, &backup.meta.name),
            object,
        );
        let pods = if backup.state == BackupState::Succeeded {
            BackupPods::default()
        } else {
            self.read_pods(reader, &backup)
        };
        FollowedBackup::Found(Box::new(backup), pods)
    }

    /// Follows an outdated test backup. Returns `None` if there is no reason to wait for it,
    /// because it is gone or certain to fail.
    fn follow_outdated(&self, reader: &mut PollReader<'_>, name: &str) -> Option<FollowedBackup> {
        let object = self.find_listed(name)?;
        let backup = BackupObject::from_value(object);
        let pods = self.read_pods(reader, &backup);
        if pods.failing.iter().any(|failure| failure.is_permanent) {
            return None;
        }

        reader.watch(&reader.object_id(PXC_GROUP, BACKUP_KIND, name), object);
        Some(FollowedBackup::EarlierTestRunning(Box::new(backup), pods))
    }

    fn create(&self, reader: &mut PollReader<'_>, name: &str) -> FollowedBackup {
        let test_backup = self.change.test_backup();
        let has_storage = self
            .live_cluster
            .backup()
            .is_ok_and(|spec| spec.storages.contains_key(test_backup.storage));
        if !has_storage {
            let error = RequestError::new(
                ErrorReason::Rejected,
                format!("the live cluster has no storage `{}`", test_backup.storage),
            );
            return FollowedBackup::CreationFailed(
                error.hint(Hint::flag(Flag::TEST_STORAGE, placeholder("NAME"))),
            );
        }

        let earlier: Vec<BackupObject> = self
            .namespace_backups
            .iter()
            .map(BackupObject::from_value)
            .collect();
        let (id, manifest) = test_backup.manifest(name, &earlier);
        match reader.client.create(&id, &manifest) {
            Ok(CreateOutcome::Created(object)) => {
                reader.watch(&id, &object);
                FollowedBackup::Found(
                    Box::new(BackupObject::from_value(&object)),
                    BackupPods::default(),
                )
            }
            Ok(CreateOutcome::AlreadyExists) => self.follow_concurrent(reader, name),
            // The request may have succeeded with only the response lost. Recording the error
            // causes another poll, which then finds the Backup in the list.
            Err(error) if is_transient(&error) => {
                reader.record_error(&error);
                FollowedBackup::CreationUnconfirmed {
                    name: name.to_owned(),
                    error,
                }
            }
            Err(error) => FollowedBackup::CreationFailed(error),
        }
    }

    /// Follows a Backup that another run created after the Backups were listed.
    fn follow_concurrent(&self, reader: &mut PollReader<'_>, name: &str) -> FollowedBackup {
        match reader.get_uncached(&reader.object_id(PXC_GROUP, BACKUP_KIND, name)) {
            ReadResult::Found(object)
                if object["spec"]["pxcCluster"] == self.change.desired.name() =>
            {
                self.follow(reader, &object)
            }
            ReadResult::Found(_) => FollowedBackup::NameTaken(name.to_owned()),
            ReadResult::Absent(_) => FollowedBackup::Absent {
                namespace: reader.namespace.to_owned(),
                name: name.to_owned(),
            },
            ReadResult::Unread(error) => {
                reader.record_error(&error);
                FollowedBackup::Unread {
                    subject: format!("Backup `{name}`"),
                    error,
                }
            }
        }
    }

    fn read_pods(&self, reader: &mut PollReader<'_>, backup: &BackupObject) -> BackupPods {
        let pods = match reader.list_pods(backup.pod_selector(&self.change.desired.rules)) {
            Ok(pods) => pods,
            Err(error) => {
                reader.record_error(&error);
                return BackupPods {
                    read_error: Some(error),
                    ..BackupPods::default()
                };
            }
        };

        let job_id = reader.object_id("batch", "Job", &backup.job_name());
        let job = reader.get_uncached(&job_id);
        if let Some(job) = job.found() {
            reader.watch(&job_id, job);
        }

        // Only the newest pod is diagnosed. Each retry of the Job reads the storage's credentials
        // again, so the cause of an older pod's failure may be fixed by now.
        let newest = pods
            .iter()
            .max_by_key(|pod| (pod.meta.created_at, &pod.meta.name));
        let failure = newest.and_then(|pod| reader.read_pod_failure(pod, BACKUP_CONTAINER));
        let count_in_phase = |phase: &str| {
            let count = pods.iter().filter(|pod| pod.phase == phase).count();
            u32::try_from(count).unwrap_or(u32::MAX)
        };

        BackupPods {
            failing: failure.into_iter().collect(),
            failed_count: count_in_phase("Failed"),
            running_count: count_in_phase("Running"),
            backoff_limit: job
                .found()
                .and_then(|job| JobState::from_value(job).backoff_limit),
            read_error: None,
        }
    }
}

/// Describes the progress of a backup that is still running.
pub(super) fn progress_message(followed: &FollowedBackup) -> Option<String> {
    match followed {
        FollowedBackup::Found(backup, _) if backup.state.is_finished() => None,
        FollowedBackup::Found(backup, pods) | FollowedBackup::EarlierTestRunning(backup, pods) => {
            Some(format!(
                "backup `{}` {}",
                backup.meta.name,
                verify::describe_progress(backup, pods)
            ))
        }
        _ => None,
    }
}

pub(super) fn backup_report(backup: &BackupObject) -> CheckedBackup {
    CheckedBackup {
        name: backup.meta.name.clone(),
        storage: backup.storage.clone(),
        state: backup.state.to_string(),
        destination: backup.resolved_destination().to_string(),
        completed: backup.completed_at.map(|time| time.to_string()),
    }
}
