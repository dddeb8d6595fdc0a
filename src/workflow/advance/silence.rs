//! Marks the clusters whose backups or binlogs have stopped without an error, so that they are
//! diagnosed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::RunLog;
use super::diagnosis::{ClusterFailure, Diagnoser};
use super::rescue::{is_being_rescued, shows_failure};
use super::snapshot::Snapshot;
use super::task::Task;
use crate::advance::{AdvanceState, Progress, Reason};
use crate::diagnose::Remedy;
use crate::errors::to_failure;
use crate::integrity::{OPERATOR_SELECTOR, RestoreVersions, Unchecked};
use crate::kubernetes::KubeOptions;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, ids};
use crate::model::live::ErrorReason;
use crate::readiness::{ExpectedActivity, UploadSample, check_uploads};
use crate::report::{FindingReport, abbreviate_list};
use crate::s3::TimeLimits;
use crate::state::Sites;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand};
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, ClusterStorages, StorageKeys,
};
use crate::workflow::shared::probes::{RunClock, map_by_server};

/// The time for reading the binlog folder of one cluster.
const READ_LIMIT: Duration = Duration::from_mins(2);

/// Backups or binlogs that have not arrived.
pub(super) struct Silence {
    description: String,
    /// The command that shows the component which should have produced them.
    inspect: SuggestedCommand,
}

impl Silence {
    /// Hands the cluster over to a person, with `diagnosed` if the diagnosis has found a cause.
    pub(super) fn explain(
        &self,
        failure: &ClusterFailure<'_>,
        mut diagnosed: Progress,
    ) -> Progress {
        let description = &self.description;
        if matches!(failure.report.remedy, Remedy::Nothing | Remedy::LookFurther) {
            let message = format!("{description}; the diagnosis finds no cause");
            return Progress::new(Reason::Diagnosis, message).hint(self.inspect.clone());
        }

        diagnosed.message = format!("{description}; {}", diagnosed.message);
        diagnosed
    }
}

/// A cluster that shows no failure, and for which this run has nothing else to do.
pub(super) struct QuietCluster<'a> {
    name: String,
    activity: ExpectedActivity<'a>,
    access: KubeOptions,
    versions: RestoreVersions,
}

/// Sets [`Task::silence`].
pub(super) fn mark_silent_clusters(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    let (indices, quiet): (Vec<_>, Vec<_>) =
        list_quiet_clusters(snapshot, tasks).into_iter().unzip();
    let silences = find_silences(snapshot, diagnoser, &quiet, log);
    for (index, silence) in indices.into_iter().zip(silences) {
        tasks[index].silence = silence;
    }
}

/// Returns a result for each cluster. Binlogs are checked only if the run may read Secrets.
pub(super) fn find_silences(
    snapshot: &Snapshot<'_>,
    diagnoser: &Diagnoser<'_>,
    clusters: &[QuietCluster<'_>],
    log: &mut RunLog,
) -> Vec<Option<Silence>> {
    let find_missed_run = |cluster: &QuietCluster<'_>| {
        Some(Silence {
            description: cluster.activity.find_missed_run()?,
            inspect: cluster.operator_command(),
        })
    };
    let mut silences: Vec<Option<Silence>> = clusters.iter().map(find_missed_run).collect();
    if !snapshot.reads_secrets() {
        return silences;
    }

    let mut quiet: Vec<_> = clusters.iter().enumerate().collect();
    quiet.retain(|&(index, _)| silences[index].is_none());
    let reader = BinlogReader {
        sites: snapshot.workspace.sites(),
        keys: StorageKeys::from_secrets(true, Hint::switch(Flag::READ_SECRETS))
            .with_stalled_servers(diagnoser.probes.stalled.clone()),
        timeout: snapshot.request.build.timeout,
        clock: diagnoser.clock,
    };
    let results = map_by_server(
        &quiet,
        |(_, cluster)| cluster.activity.binlog_source().map(|(storage, _)| storage),
        |(_, cluster)| reader.find_missing_uploads(cluster),
    );

    let mut names_by_error: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (&(index, cluster), result) in quiet.iter().zip(results) {
        match result {
            Ok(problem) => {
                silences[index] = problem.map(|description| Silence {
                    description,
                    inspect: cluster.collector_command(),
                });
            }
            Err(error) => {
                let names = names_by_error.entry(error.message).or_default();
                names.push(cluster.name.clone());
            }
        }
    }
    // The storage may be reachable only from the pods, so this does not change the exit code.
    for (error, names) in names_by_error {
        let names = abbreviate_list(&names);
        let message = format!("it is not known whether the binlogs of {names} arrive: {error}");
        let check = snapshot
            .command(Subcommand::Check)
            .append(&snapshot.access_flags());
        let finding = Finding::warn(ids::INTEGRITY_NOT_CHECKED, message).hint(check);
        log.findings.push(FindingReport::new(&finding));
    }
    silences
}

/// Returns each quiet cluster with the index of its newest task.
fn list_quiet_clusters<'a>(
    snapshot: &'a Snapshot<'_>,
    tasks: &[Task<'_>],
) -> Vec<(usize, QuietCluster<'a>)> {
    let mut by_cluster: BTreeMap<&ClusterId, Vec<usize>> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate() {
        by_cluster.entry(&task.cluster.id).or_default().push(index);
    }

    let is_quiet = |task: &Task<'_>| {
        task.reason()
            .is_some_and(|reason| reason.state() <= AdvanceState::Waiting)
            && !is_being_rescued(task)
            && !shows_failure(snapshot, task)
    };
    by_cluster
        .into_values()
        .filter(|indices| indices.iter().all(|&index| is_quiet(&tasks[index])))
        .filter_map(|indices| {
            indices
                .into_iter()
                .max_by_key(|&index| tasks[index].merged_at)
        })
        .filter_map(|index| Some((index, QuietCluster::from_task(snapshot, &tasks[index])?)))
        .collect()
}

impl<'a> QuietCluster<'a> {
    /// Lists the operator's pods, which may run in another namespace than the cluster.
    fn operator_command(&self) -> SuggestedCommand {
        SuggestedCommand::kubectl("get")
            .operand("pods")
            .switch("--all-namespaces")
            .flag("--selector", OPERATOR_SELECTOR)
            .append(&self.access.to_flags())
    }

    fn collector_command(&self) -> SuggestedCommand {
        let meta = &self.activity.cluster.meta;
        SuggestedCommand::kubectl("logs")
            .operand(format!("deployment/{}-pitr", meta.name))
            .flag("--namespace", &meta.namespace)
            .append(&self.access.to_flags())
    }

    /// Returns `None` for a cluster on another site.
    fn from_task(snapshot: &'a Snapshot<'_>, task: &Task<'_>) -> Option<Self> {
        let Ok(live) = snapshot.live(task.cluster) else {
            return None;
        };
        let spec = match live.state.backup() {
            Ok(spec) => spec,
            // Git still says which backups are due.
            Err(_) => task.cluster.backup.clone(),
        };
        let activity = ExpectedActivity {
            cluster: live.state,
            spec,
            backups: live.backups,
            merged_at: task.merged_at,
            now: snapshot.now,
        };
        let name = snapshot.display_name(task.cluster);
        let access = snapshot.access(task.cluster);
        Some(Self::new(
            snapshot,
            &task.cluster.id,
            name,
            activity,
            access,
        ))
    }

    pub(super) fn new(
        snapshot: &Snapshot<'_>,
        id: &ClusterId,
        name: String,
        activity: ExpectedActivity<'a>,
        access: KubeOptions,
    ) -> Self {
        let entry = snapshot.config().cluster(id);
        let operator_version = entry.and_then(|entry| entry.operator_version.as_deref());
        Self {
            name,
            versions: RestoreVersions::parse(operator_version, &activity.cluster.cr_version),
            activity,
            access,
        }
    }
}

struct BinlogReader<'a> {
    sites: &'a Sites,
    keys: StorageKeys,
    timeout: Duration,
    clock: RunClock,
}

impl BinlogReader<'_> {
    /// Describes the problem if binlogs are expected and do not arrive.
    fn find_missing_uploads(
        &self,
        cluster: &QuietCluster<'_>,
    ) -> Result<Option<String>, Unchecked> {
        let activity = &cluster.activity;
        let Some((storage, backup)) = activity.binlog_source() else {
            return Ok(None);
        };
        let client = self.sites.connect(&cluster.access).map_err(|error| {
            Unchecked::new(ErrorReason::Unreachable, to_failure(&error).message)
        })?;
        let storages = ClusterStorages {
            client: &client,
            namespace: &activity.cluster.meta.namespace,
            spec: &activity.spec,
        };
        let now = self.clock.now();
        let mut checker = BackupChecker::new(self.keys.clone(), CheckOptions::quick(now))
            .with_versions(cluster.versions)
            .with_time_limits(TimeLimits {
                response: self.timeout,
                deadline: Instant::now() + READ_LIMIT,
            });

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
        if let Some(problem) = check_uploads(&activity.spec, &checked, now) {
            return Ok(Some(problem.message));
        }
        if let Some(damage) = checked.damage() {
            let message = format!("the newest backup is damaged: {damage}");
            return Err(Unchecked::new(ErrorReason::Rejected, message));
        }
        checked.unchecked().cloned().map_or(Ok(None), Err)
    }
}
