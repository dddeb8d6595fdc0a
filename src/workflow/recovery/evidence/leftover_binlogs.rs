//! Looks for binlogs in the storages that a cleanup removes after a failback, and compares them
//! with every Backup that remains.

use anyhow::Context as _;
use jiff::Timestamp;

use super::live_backups::LiveBackups;
use crate::integrity::{CheckedBackup, binlog_key_prefix};
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{ErrorReason, RequestError};
use crate::plan::{ClusterPlan, LeftoverBinlogs, Plan, PlanSubject};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// Adds each folder that has, or may have, such binlogs to the findings of a cleanup. `subjects` are
/// in the order of the plan.
pub(crate) fn check_leftover_binlogs(
    state: &PlanContext,
    live: &LiveBackups,
    subjects: &[PlanSubject],
    plan: &mut Plan,
    now: Timestamp,
) -> anyhow::Result<()> {
    for (subject, cluster) in subjects.iter().zip(&mut plan.clusters) {
        check_cluster(state, live, subject, cluster, now)?;
        cluster.findings.sort_by_key(|finding| finding.level);
    }
    Ok(())
}

fn check_cluster(
    state: &PlanContext,
    live: &LiveBackups,
    subject: &PlanSubject,
    plan: &mut ClusterPlan,
    now: Timestamp,
) -> anyhow::Result<()> {
    let id = &subject.current.id;
    let abandoned = plan.abandoned_storages(subject);
    if abandoned.is_empty() {
        return Ok(());
    }
    let (live_cluster, backups) = live
        .cluster(&subject.current, plan.rules)?
        .zip(subject.live_backups.as_ref())
        .context("a storage is removed although its cluster was not read")?;

    let spec = &live_cluster.intended;
    let binlog_storages = list_binlog_storages(state, id);
    let storages = spec.storages.values().filter(|storage| {
        abandoned.contains(&storage.name) && binlog_storages.contains(&storage.name)
    });

    let client = state.sites.connect(&live_cluster.access)?;
    let cluster = live_cluster.intended_storages(&client);
    // The comparison needs the keys of two servers, and `--credentials` has those of only one.
    let options = &state.request.keys;
    let keys = StorageKeys::new(options.reads_secrets, state.request.build.timeout)
        .with_files(None, options.ca_file.as_deref())?;
    let mut checker = BackupChecker::new(keys, CheckOptions::quick(now));

    for storage in storages {
        let (bucket, folder) = storage.binlog_folder();
        let bucket = checker.open(cluster, storage, &bucket);
        match bucket.and_then(|bucket| bucket.has_objects(&binlog_key_prefix(&folder))) {
            Ok(false) => {}
            Ok(true) => {
                let compared: Vec<CheckedBackup> = backups
                    .iter()
                    .filter(|backup| backup.is_restorable() && !backup.is_on_volume())
                    .filter(|backup| !abandoned.contains(&backup.storage))
                    .map(|backup| CheckedBackup {
                        name: backup.meta.name.clone(),
                        restorability: checker.check_with_former_binlogs(
                            cluster,
                            backup,
                            &[&storage.name],
                        ),
                    })
                    .collect();
                let leftover = LeftoverBinlogs {
                    storage,
                    abandoned_storages: &abandoned,
                    backups: &compared,
                    clusters: &state.deployment.clusters()?.clusters,
                    has_unread_clusters: !state.deployment.unread_sources()?.is_empty(),
                };
                leftover.add_on_site(plan, spec, &subject.access_flags);
            }
            Err(error) => plan.findings.push(describe_unread(storage, error)),
        }
    }
    Ok(())
}

/// Returns the storages to which incidents have sent a cluster's binlogs. Ended incidents count,
/// because a failback takes over the storages of the later incidents that it ends.
fn list_binlog_storages(state: &PlanContext, id: &ClusterId) -> Vec<String> {
    let closed = state.closed_incidents_of(id);
    let open = state
        .incidents_of(id)
        .into_iter()
        .map(|overlay| &overlay.incident);
    open.chain(&closed)
        .map(|incident| incident.destination.binlog_storage.clone())
        .collect()
}

fn describe_unread(storage: &Storage, error: RequestError) -> Finding {
    let level = match error.reason {
        ErrorReason::NotRequested => Level::Note,
        _ => Level::Warn,
    };
    let message = format!(
        "any binlogs in `{}` stay, because that folder was not read: {}",
        storage.resolved(storage.binlog_location().unwrap_or_default()),
        error.message
    );
    Finding::new(ids::BINLOGS_LEFT, level, message).optional_hint(error.hint)
}
