//! Reads buckets for the guards of stages resume, failback and cleanup: whether the backups that a
//! stage relies on can be restored, and whether the next location of the binlogs is fit.
//!
//! A read that fails is recorded as not checked, and does not end the run.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_core::advance::controller::Presence;
use leeward_core::integrity::{CheckedBackup, Restorability};
use leeward_core::model::backup::Storage;
use leeward_core::model::incident::Stage;
use leeward_core::model::observed::{BackupObject, BackupState};
use leeward_core::plan::{BackupProof, PlanSubject, find_next_binlog_storage};

use super::binlog_location::LocationReader;
use super::live_backups::{BackupLookup, LiveBackups};
use crate::state::sites::{ClusterStorages, LiveCluster};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// Sets `inspected_backups` and `binlogs` of each subject. Their `proof` has to be set already.
///
/// # Errors
/// Fails if a file with keys or certificates is invalid, or if the API server that the flags select
/// cannot be read.
pub(crate) fn attach_storage_evidence(
    subjects: &mut [PlanSubject],
    state: &PlanContext,
    live: &LiveBackups,
    stage: Stage,
    now: Timestamp,
) -> anyhow::Result<()> {
    if stage == Stage::Protect {
        return Ok(());
    }

    let options = &state.request.keys;
    let keys = StorageKeys::new(options.reads_secrets, state.request.build.timeout)
        .with_files(options.credentials.as_deref(), options.ca_file.as_deref())?;
    // The `--credentials` file holds the keys of one server, so it is used only if all storages
    // have the same endpoint.
    let storages = subjects
        .iter()
        .flat_map(|subject| storages_after(stage, subject));
    let endpoints: BTreeSet<String> = storages.map(Storage::endpoint).collect();
    let reader = StorageReader {
        state,
        stage,
        keys,
        uses_key_file: options.credentials.is_some() && endpoints.len() == 1,
        now,
    };
    // At stage resume, a verdict (a saved report of `verify`) makes the API server unnecessary,
    // unless the request has keys for checking the buckets.
    let uses_api_server =
        stage != Stage::Resume || state.request.verdicts.is_empty() || options.has_keys();

    for subject in subjects {
        let id = &subject.current.id;
        let lookup = if uses_api_server {
            live.find(id)?
        } else {
            BackupLookup::NotRequested
        };
        // Backups are found only on an API server that is known to run this cluster.
        let cluster = match lookup {
            BackupLookup::Found(_) => live.cluster(&subject.current, subject.rules)?,
            BackupLookup::NotRequested | BackupLookup::Unknown(_) => None,
        };
        reader.attach(subject, cluster.as_ref())?;
    }

    Ok(())
}

struct StorageReader<'a> {
    state: &'a PlanContext<'a>,
    stage: Stage,
    /// The keys from `--credentials` are not yet assigned to a server.
    keys: StorageKeys,
    uses_key_file: bool,
    now: Timestamp,
}

impl StorageReader<'_> {
    fn attach(&self, subject: &mut PlanSubject, live: Option<&LiveCluster>) -> anyhow::Result<()> {
        let keys = self.keys_for(subject);
        let spec = live.map_or(&subject.current.backup, |live| &live.intended);
        let backups = live.map_or(&[][..], |live| &live.backups);
        let mut client = live
            .map(|live| self.state.workspace.sites().connect(&live.access))
            .transpose()?;

        if let Some(storage) = find_next_binlog_storage(self.stage, subject) {
            let reader = LocationReader {
                cluster: live
                    .zip(client.as_deref())
                    .map(|(live, client)| live.intended_storages(client)),
                secret_keys: &self.keys,
                keys: &keys,
                now: self.now,
            };
            // Use the storage with the site's values from `spec` only if the stage leaves it
            // unchanged. A failback can restore other settings than the cluster has now.
            let is_unchanged = subject.current.backup.storages.get(&storage.name) == Some(storage);
            let storage = if is_unchanged {
                &spec.storages[&storage.name]
            } else {
                storage
            };
            if storage.has_location() {
                subject.binlogs = reader.read(self.stage, subject, storage);
            }
        }

        // Reading a bucket can outlast the API server's time limit.
        if let Some(client) = &mut client {
            client.restart_time_limit();
        }
        let cluster = live
            .zip(client.as_deref())
            .map(|(live, client)| live.intended_storages(client));
        let mut checker = BackupChecker::new(keys, CheckOptions::quick(self.now));
        if self.stage != Stage::Cleanup {
            self.inspect_proof(subject, backups, |backup| {
                Some(checker.check(cluster?, backup))
            });
        } else if let Some(cluster) = cluster {
            subject.binlogs.now = Some(self.now);
            subject.inspected_backups = inspect_newest(backups, &mut checker, cluster);
        }
        if self.stage == Stage::Failback
            && let Some(cluster) = cluster
            && let Some(backup) = subject.last_backup_before_incident(backups)
        {
            subject.has_lost_old_backup = checker.find(cluster, backup) == Ok(Presence::Gone);
        }
        Ok(())
    }

    /// Assigns the keys from `--credentials` to the server that backups use after the stage.
    fn keys_for(&self, subject: &PlanSubject) -> StorageKeys {
        // Without a usable key file, assign nothing. `for_storages` would also allow the keys from
        // the environment to be sent to these servers.
        if !self.uses_key_file {
            return self.keys.clone();
        }

        self.keys
            .clone()
            .for_storages(storages_after(self.stage, subject))
    }

    /// Records the age and the restorability of the backup that is the proof of the stage.
    fn inspect_proof(
        &self,
        subject: &mut PlanSubject,
        backups: &[BackupObject],
        check: impl FnOnce(&BackupObject) -> Option<Restorability>,
    ) {
        let Some(name) = subject.proof.backup().map(str::to_owned) else {
            return;
        };
        let live_backup = backups.iter().find(|backup| backup.meta.name == name);
        let verdict = match &subject.proof {
            BackupProof::Verdict { .. } => self.state.request.find_verdict(&subject.current.id),
            _ => None,
        };

        let recorded_time = verdict.and_then(|verdict| verdict.backup.as_ref()?.completed_at());
        let live_time = live_backup.and_then(|backup| backup.meta.created_at);
        subject.binlogs.backup_taken_at = live_time.or(recorded_time);

        // Take the worse of this run's check and the result in the verdict, because `verify --deep`
        // finds defects that a quick check misses.
        let recorded =
            verdict.and_then(|verdict| Some(verdict.restorability.clone()?.without_hints()));
        let results = live_backup.and_then(check).into_iter().chain(recorded);
        let worst_result = results
            .min_by_key(|result| (!result.needs_replacement(), result.unchecked().is_some()));
        subject.inspected_backups = worst_result
            .map(|restorability| CheckedBackup {
                name,
                restorability,
            })
            .into_iter()
            .collect();
    }
}

/// Returns the storages that backups use after the stage.
fn storages_after(stage: Stage, subject: &PlanSubject) -> Vec<&Storage> {
    let spec = &subject.current.backup;
    let names = match (&subject.incident_in_base, stage) {
        (Some(merged), Stage::Failback) => merged.original_storages(),
        (Some(merged), _) => merged.destination_storages(),
        (None, _) => spec
            .schedules
            .iter()
            .map(|schedule| schedule.storage.clone())
            .collect(),
    };
    let storages: Vec<&Storage> = names
        .iter()
        .filter_map(|name| spec.storages.get(name))
        .collect();

    // An incident that moved only the binlogs has no other storage.
    let binlog_storage = find_next_binlog_storage(stage, subject);
    let fallback = binlog_storage.filter(|_| storages.is_empty());
    storages.into_iter().chain(fallback).collect()
}

/// Checks the successful Backups, newest first, until one is not known to be defective.
fn inspect_newest(
    backups: &[BackupObject],
    checker: &mut BackupChecker,
    cluster: ClusterStorages<'_>,
) -> Vec<CheckedBackup> {
    let mut successful: Vec<&BackupObject> = backups
        .iter()
        .filter(|backup| {
            backup.state == BackupState::Succeeded && backup.meta.deletion_requested_at.is_none()
        })
        .collect();
    successful.sort_by_key(|backup| (backup.meta.created_at, &backup.meta.name));

    // A cleanup can remove only the storages that nothing writes to. Their binlogs matter only
    // while they are ahead of those in use, and their server may no longer answer. So they are read
    // only if the binlogs in use give no point-in-time recovery from the backup.
    let unused = cluster.unused_storages();

    let mut inspected = Vec::new();
    for backup in successful.into_iter().rev() {
        let mut restorability = checker.check(cluster, backup);
        let is_usable = !restorability.needs_replacement();
        if is_usable && restorability.is_complete() && restorability.pitr_source().is_err() {
            restorability = checker.check_with_former_binlogs(cluster, backup, &unused);
        }

        inspected.push(CheckedBackup {
            name: backup.meta.name.clone(),
            restorability,
        });
        if is_usable {
            break;
        }
    }
    inspected
}
