//! Looks into the buckets of a cluster for its newest backup and for recent binlogs.

use std::time::{Duration, Instant};

use super::observer::Observer;
use super::subject::OnSite;
use crate::controller::StoredData;
use crate::errors::to_failure;
use crate::integrity::{RestoreVersions, Unchecked};
use crate::kubernetes::KubeOptions;
use crate::model::live::ErrorReason;
use crate::model::observed::BackupObject;
use crate::readiness::{ExpectedActivity, UploadSample, check_uploads};
use crate::s3::TimeLimits;
use crate::state::Sites;
use crate::suggestion::{Flag, Hint};
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, ClusterStorages, StorageKeys,
};
use crate::workflow::shared::probes::{RunClock, map_by_server};

/// The time for reading the buckets of one cluster.
const READ_LIMIT: Duration = Duration::from_mins(2);

struct BucketJob<'a> {
    access: &'a KubeOptions,
    site: &'a OnSite<'a>,
    activity: ExpectedActivity<'a>,
    backup: Option<&'a BackupObject>,
    versions: RestoreVersions,
}

/// Each request has the position of a cluster, and the name of the Backup to look for.
pub(super) fn read_buckets(observer: &mut Observer<'_>, requests: &[(usize, Option<String>)]) {
    let snapshot = observer.snapshot;
    let to_job = |(index, backup): &(usize, Option<String>)| {
        let subject = observer.subjects[*index];
        let site = subject
            .site
            .as_ref()
            .expect("only a live cluster needs facts");
        let entry = snapshot.config().cluster(&subject.cluster.id);
        let operator_version = entry.and_then(|entry| entry.operator_version.as_deref());
        let mut backups = site.backups.iter();

        BucketJob {
            access: &subject.access,
            site,
            activity: ExpectedActivity {
                cluster: site.state,
                spec: &site.spec,
                backups: site.backups,
                merged_at: observer.clusters[*index].facts.merged_at(),
                now: snapshot.now,
            },
            backup: backups.find(|found| Some(&found.meta.name) == backup.as_ref()),
            versions: RestoreVersions::parse(operator_version, &site.state.cr_version),
        }
    };
    let jobs: Vec<BucketJob<'_>> = requests.iter().map(to_job).collect();

    let reader = BucketReader {
        sites: snapshot.workspace.sites(),
        keys: StorageKeys::from_secrets(true, Hint::switch(Flag::READ_SECRETS))
            .with_stalled_servers(observer.probes.stalled.clone()),
        timeout: snapshot.request.build.timeout,
        clock: observer.clock,
    };
    let results = map_by_server(
        &jobs,
        |job| job.site.spec.storages.values(),
        |job| reader.read(job),
    );
    for ((index, _), stored) in requests.iter().zip(results) {
        observer.clusters[*index].facts.stored_data = Some(stored);
    }
}

struct BucketReader<'a> {
    sites: &'a Sites,
    keys: StorageKeys,
    timeout: Duration,
    clock: RunClock,
}

impl BucketReader<'_> {
    fn read(&self, job: &BucketJob<'_>) -> StoredData {
        let client = match self.sites.connect(job.access) {
            Ok(client) => client,
            Err(error) => {
                let message = to_failure(&error).message;
                return StoredData {
                    is_backup_gone: Err(message.clone()),
                    binlog_problem: Err(message),
                };
            }
        };
        let storages = ClusterStorages {
            client: &client,
            namespace: &job.site.state.meta.namespace,
            spec: &job.site.spec,
            cr_version: job.site.state.version(),
        };
        let options = CheckOptions::quick(self.clock.now());
        let mut checker = BackupChecker::new(self.keys.clone(), options)
            .with_versions(job.versions)
            .with_time_limits(TimeLimits {
                response: self.timeout,
                deadline: Instant::now() + READ_LIMIT,
            });

        let is_backup_gone = job
            .backup
            .map_or(Ok(false), |backup| checker.is_gone(storages, backup));
        let binlog_problem = self.find_missing_uploads(&job.activity, &mut checker, storages);
        StoredData {
            is_backup_gone: is_backup_gone.map_err(|error| error.message),
            binlog_problem: binlog_problem.map_err(|error| error.message),
        }
    }

    /// Describes the problem if binlogs are expected and do not arrive.
    fn find_missing_uploads(
        &self,
        activity: &ExpectedActivity<'_>,
        checker: &mut BackupChecker,
        storages: ClusterStorages<'_>,
    ) -> Result<Option<String>, Unchecked> {
        let Some((storage, backup)) = activity.binlog_source() else {
            return Ok(None);
        };
        let now = self.clock.now();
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
        if sample.shows_uploads(&objects) {
            return Ok(None);
        }

        let checked = checker.check(storages, backup);
        if let Some(problem) = check_uploads(activity.spec, &checked, now) {
            return Ok(Some(problem.message));
        }
        if let Some(damage) = checked.damage() {
            let message = format!("the newest backup is damaged: {damage}");
            return Err(Unchecked::new(ErrorReason::Rejected, message));
        }
        checked.unchecked().cloned().map_or(Ok(None), Err)
    }
}
