//! Looks into the buckets of a cluster for its newest backup and for recent binlogs.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_core::advance::controller::{Presence, StoredData};
use leeward_core::integrity::Unchecked;
use leeward_core::model::live::ErrorReason;
use leeward_core::readiness::{ExpectedActivity, UploadSample, Uploads, check_uploads};

use super::observer::Observer;
use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};
use crate::workflow::shared::probes::map_by_server;

/// The time for reading the buckets of one cluster.
const READ_LIMIT: Duration = Duration::from_mins(2);

/// Each request has the position of a cluster, and the name of the Backup to look for.
pub(super) fn read_buckets(observer: &mut Observer<'_>, requests: &[(usize, Option<String>)]) {
    let Observer {
        snapshot, clock, ..
    } = *observer;
    let to_job = |(index, backup): &(usize, Option<String>)| {
        let live = observer.subjects[*index].expect_live();
        let activity = ExpectedActivity {
            cluster: &live.state,
            spec: &live.spec,
            backups: &live.backups,
            merged_at: observer.clusters[*index].facts.merged_at(),
            now: snapshot.now,
        };
        let mut backups = live.backups.iter();
        (
            live,
            activity,
            backups.find(|found| Some(&found.meta.name) == backup.as_ref()),
        )
    };
    let jobs: Vec<_> = requests.iter().map(to_job).collect();

    let sites = snapshot.workspace.sites();
    let keys = StorageKeys::new(true, snapshot.request.build.timeout)
        .with_stalled_servers(observer.probes.stalled.clone());
    let results = map_by_server(
        &jobs,
        |(live, ..)| live.spec.storages.values(),
        |(live, activity, backup)| {
            let client = sites
                .connect(&live.access)
                .map_err(|error| to_failure(&error).message)?;
            let storages = live.storages(&client);
            let mut checker = BackupChecker::new(keys.clone(), CheckOptions::quick(clock.now()))
                .until(Instant::now() + READ_LIMIT);

            let presence = backup.map_or(Ok(Presence::Readable), |backup| {
                checker.find(storages, backup)
            });
            let uploads = read_uploads(activity, &mut checker, storages, clock.now());
            Ok(StoredData {
                backup: presence.map_err(|error| error.message),
                uploads: uploads.map_err(|error| error.message),
            })
        },
    );

    for ((index, _), result) in requests.iter().zip(results) {
        let stored = result.unwrap_or_else(|message: String| StoredData {
            backup: Err(message.clone()),
            uploads: Err(message),
        });
        observer.clusters[*index].facts.stored_data = Some(stored);
    }
}

/// Lists a sample of the binlog folder, and the whole folder only if that is inconclusive.
fn read_uploads(
    activity: &ExpectedActivity<'_>,
    checker: &mut BackupChecker,
    storages: ClusterStorages<'_>,
    now: Timestamp,
) -> Result<Uploads, Unchecked> {
    let Some((storage, backup)) = activity.binlog_source() else {
        return Ok(Uploads::InOrder);
    };

    let (bucket_name, folder) = storage.binlog_folder();
    let bucket = checker.open(storages, storage, &bucket_name)?;
    let sample = UploadSample {
        folder: &folder,
        pitr: &activity.spec.pitr,
        backup_ended_at: backup.completed_at.unwrap_or(now),
        now,
    };

    let mut objects = Vec::new();
    for prefix in sample.prefixes() {
        objects.extend(bucket.list(&prefix)?);
    }
    if let Some(uploads) = sample.judge(&objects) {
        return Ok(uploads);
    }

    let checked = checker.check(storages, backup);
    if let Some(problem) = check_uploads(activity.spec, &checked, now) {
        return Ok(Uploads::Missing(problem.message));
    }
    if let Some(damage) = checked.damage() {
        let message = format!("the newest backup is damaged: {damage}");
        return Err(Unchecked::new(ErrorReason::Rejected, message));
    }
    match checked.unchecked() {
        Some(unchecked) => Err(unchecked.clone()),
        None if checked
            .binlogs
            .iter()
            .any(|check| check.is_collector_silent) =>
        {
            Ok(Uploads::Silent)
        }
        None => Ok(Uploads::InOrder),
    }
}
