//! Finds or creates the Backup that should prove the change, and reads the state of its pods.
//!
//! This is the only part of `verify` that creates an object. A run creates at most one test backup per version of the
//! change, and none while an earlier test backup can still succeed.

use serde_json::Value;

use super::BackupSelection;
use super::reader::{PollReader, is_transient};
use crate::kubernetes::Created;
use crate::model::live::{Reading, Reason, Trouble};
use crate::model::object::{BACKUP_KIND, PXC_GROUP};
use crate::model::observed::{BackupObject, BackupState, ClusterState, JobState};
use crate::report::BackupLine;
use crate::suggestion::{Hint, placeholder};
use crate::verify::{self, Choice, ExpectedChange, Followed, Making, Pods};

pub(super) const BACKUP_CONTAINER: &str = "xtrabackup";

pub(super) struct BackupTracker<'a> {
    change: &'a ExpectedChange<'a>,
    live_cluster: &'a ClusterState,
    /// All Backup objects of the namespace.
    listed: &'a [Value],
    choice: Choice,
}

impl<'a> BackupTracker<'a> {
    /// Chooses the Backup. If an earlier poll has `already_followed` one, that choice stays.
    pub(super) fn new(
        change: &'a ExpectedChange<'a>,
        live_cluster: &'a ClusterState,
        listed: &'a [Value],
        selection: &BackupSelection,
        already_followed: Option<&str>,
    ) -> Self {
        let choice = match selection.name().or(already_followed) {
            Some(name) => Choice::Follow(name.to_owned()),
            None if *selection == BackupSelection::Test => change.test_backup().choose(listed, Making::Asked),
            None => change.test_backup().choose(listed, Making::NotAsked),
        };

        Self { change, live_cluster, listed, choice }
    }

    /// Returns the name of the Backup that this run waits for, unless it has yet to be created.
    pub(super) fn existing_name(&self) -> Option<&str> {
        match &self.choice {
            Choice::Follow(name) | Choice::Await { earlier: name, .. } => Some(name),
            Choice::Make(_) | Choice::None => None,
        }
    }

    /// Returns the state of the chosen Backup, or `None` if it has to be created and `may_create` is false.
    pub(super) fn follow_or_create(&self, reader: &mut PollReader<'_>, may_create: bool) -> Option<Followed> {
        let new_name = match &self.choice {
            Choice::None => return Some(Followed::NotAsked(self.change.storages.to_vec(), self.change.merged_at)),
            Choice::Follow(name) => {
                return Some(match self.find_listed(name) {
                    Some(object) => self.follow(reader, object),
                    None => Followed::Absent(reader.namespace.to_owned(), name.clone()),
                });
            }
            Choice::Await { earlier, next } => match self.follow_outdated(reader, earlier) {
                Some(outdated) => return Some(outdated),
                None => next,
            },
            Choice::Make(name) => name,
        };

        may_create.then(|| self.create(reader, new_name))
    }

    fn find_listed(&self, name: &str) -> Option<&Value> {
        self.listed.iter().find(|object| object["metadata"]["name"] == name)
    }

    fn follow(&self, reader: &mut PollReader<'_>, object: &Value) -> Followed {
        let backup = BackupObject::read(object);
        if let Some(reason) = self.change.proof_criteria().stray(&backup) {
            return Followed::Stray(reader.namespace.to_owned(), format!("`{}` {reason}", backup.meta.name));
        }

        reader.watch(&reader.object_id(PXC_GROUP, BACKUP_KIND, &backup.meta.name), object);
        let pods =
            if backup.state == BackupState::Succeeded { Pods::default() } else { self.read_pods(reader, &backup) };
        Followed::There(Box::new(backup), pods)
    }

    /// Follows a running test backup for an earlier version of the change. Returns `None` if it is certain to fail.
    fn follow_outdated(&self, reader: &mut PollReader<'_>, name: &str) -> Option<Followed> {
        let object = self.find_listed(name)?;
        let backup = BackupObject::read(object);
        let pods = self.read_pods(reader, &backup);
        if pods.ill.iter().any(|failure| failure.is_sure) {
            return None;
        }

        reader.watch(&reader.object_id(PXC_GROUP, BACKUP_KIND, name), object);
        Some(Followed::Earlier(Box::new(backup), pods))
    }

    fn create(&self, reader: &mut PollReader<'_>, name: &str) -> Followed {
        let test_backup = self.change.test_backup();
        let has_storage = self.live_cluster.backup().is_ok_and(|spec| spec.storages.contains_key(test_backup.storage));
        if !has_storage {
            let error =
                Trouble::new(Reason::Rejected, format!("the live cluster has no storage `{}`", test_backup.storage));
            return Followed::NotMade(error.hint(Hint::flag("--storage", placeholder("NAME"))));
        }

        let (id, manifest) = test_backup.object(name);
        match reader.client.create(&id, &manifest) {
            Ok(Created::Now(object)) => {
                reader.watch(&id, &object);
                Followed::There(Box::new(BackupObject::read(&object)), Pods::default())
            }
            Ok(Created::Before) => self.follow_concurrent(reader, name),
            // The Backup may exist despite the error. In that case the next poll finds it by its label.
            Err(error) if is_transient(&error) => {
                reader.record_error(&error);
                Followed::Unheard(name.to_owned(), error)
            }
            Err(error) => Followed::NotMade(error),
        }
    }

    /// Follows a Backup that another run created after the Backups were listed.
    fn follow_concurrent(&self, reader: &mut PollReader<'_>, name: &str) -> Followed {
        match reader.get_uncached(&reader.object_id(PXC_GROUP, BACKUP_KIND, name)) {
            Reading::Found(object) if object["spec"]["pxcCluster"] == self.change.desired.name() => {
                self.follow(reader, &object)
            }
            Reading::Found(_) => Followed::Taken(name.to_owned()),
            Reading::Absent(_) => Followed::Absent(reader.namespace.to_owned(), name.to_owned()),
            Reading::Unread(error) => {
                reader.record_error(&error);
                Followed::Unread(format!("Backup `{name}`"), error)
            }
        }
    }

    fn read_pods(&self, reader: &mut PollReader<'_>, backup: &BackupObject) -> Pods {
        let pods = match reader.list_pods(backup.selector(&self.change.desired.rules)) {
            Ok(pods) => pods,
            Err(error) => {
                reader.record_error(&error);
                return Pods { trouble: Some(error), ..Pods::default() };
            }
        };

        let job_id = reader.object_id("batch", "Job", &backup.job());
        let job = reader.get_uncached(&job_id);
        if let Some(job) = job.found() {
            reader.watch(&job_id, job);
        }

        // Only the newest pod is diagnosed. Each retry reads the Secret again, so an earlier failure may be fixed.
        let newest = pods.iter().max_by_key(|pod| (pod.meta.created, &pod.meta.name));
        let failure = newest.and_then(|pod| reader.read_pod_failure(pod, BACKUP_CONTAINER));
        let count_in_phase = |phase: &str| {
            let count = pods.iter().filter(|pod| pod.phase == phase).count();
            u32::try_from(count).unwrap_or(u32::MAX)
        };

        Pods {
            ill: failure.into_iter().collect(),
            failed: count_in_phase("Failed"),
            running: count_in_phase("Running"),
            tries: job.found().and_then(|job| JobState::read(job).backoff_limit),
            trouble: None,
        }
    }
}

/// Describes the progress of a backup that is still running.
pub(super) fn progress_message(followed: &Followed) -> Option<String> {
    match followed {
        Followed::There(backup, _) if backup.state.is_over() => None,
        Followed::There(backup, pods) | Followed::Earlier(backup, pods) => {
            Some(format!("backup `{}` {}", backup.meta.name, verify::progress(backup, pods)))
        }
        _ => None,
    }
}

pub(super) fn report_line(backup: &BackupObject) -> BackupLine {
    BackupLine {
        name: backup.meta.name.clone(),
        storage: backup.storage.clone(),
        state: backup.state.to_string(),
        destination: backup.destination.clone(),
        completed: backup.completed.map(|time| time.to_string()),
    }
}
