//! Looks for binlogs in the storages that a cleanup removes after a failback, and compares them
//! with every Backup that remains.

use jiff::Timestamp;

use super::live_backups::LiveBackups;
use crate::integrity::{CheckedBackup, RestoreVersions, binlog_key_prefix};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Stage;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location_template::fill_from_live;
use crate::plan::{ClusterPlan, LeftoverBinlogs, Plan};
use crate::state::sites::{Observation, access_for};
use crate::suggestion::{Flag, Hint};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, ClusterStorages, StorageKeys,
};

/// Adds a finding to `plan` for each folder that has, or may have, such binlogs.
pub(crate) fn check_leftover_binlogs(
    state: &PlanContext,
    live: &LiveBackups,
    plan: &mut Plan,
    now: Timestamp,
) -> anyhow::Result<()> {
    if plan.stage != Stage::Cleanup {
        return Ok(());
    }

    for cluster in &mut plan.clusters {
        let findings = check_cluster(state, live, cluster, now)?;
        cluster.findings.extend(findings);
        cluster.findings.sort_by_key(|finding| finding.level);
    }
    Ok(())
}

fn check_cluster(
    state: &PlanContext,
    live: &LiveBackups,
    plan: &ClusterPlan,
    now: Timestamp,
) -> anyhow::Result<Vec<Finding>> {
    let id = &plan.cluster.id;
    // A cleanup removes no storage unless the cluster and its Backups were read.
    let (
        Some(current),
        Some(Observation {
            state: Ok(live_cluster),
            backups: Ok(backups),
            ..
        }),
    ) = (state.cluster(id), live.observation(id)?)
    else {
        return Ok(Vec::new());
    };
    let spec = fill_from_live(&current.backup, &live_cluster.backup()?);
    let storages = find_binlog_storages(state, plan, &spec);
    if storages.is_empty() {
        return Ok(Vec::new());
    }

    let mut client = state
        .sites
        .connect(&access_for(&state.config, id, &live.access()))?;
    client.restart_time_limit();
    let cluster = ClusterStorages {
        client: &client,
        namespace: &live_cluster.meta.namespace,
        spec: &spec,
    };
    // The comparison needs the keys of two servers, and `--credentials` has those of only one.
    let options = &state.request.keys;
    let keys = StorageKeys::from_secrets(options.reads_secrets, Hint::switch(Flag::READ_SECRETS))
        .with_files(None, options.ca_file.as_deref())?;
    let mut checker = BackupChecker::new(keys, CheckOptions::quick(now))
        .with_versions(RestoreVersions::from_rules(plan.rules));

    let mut findings = Vec::new();
    for storage in storages {
        let (bucket, folder) = storage.binlog_folder();
        let bucket = checker.open(cluster, storage, &bucket);
        match bucket.and_then(|bucket| bucket.list(&binlog_key_prefix(&folder))) {
            Ok(objects) if objects.is_empty() => {}
            Ok(_) => {
                let compared: Vec<CheckedBackup> = backups
                    .iter()
                    .filter(|backup| backup.is_restorable() && !backup.is_on_volume())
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
                    backups: &compared,
                    clusters: &state.deployment.clusters()?.clusters,
                    has_unread_clusters: !state.deployment.unread_sources()?.is_empty(),
                };
                findings.push(leftover.check(plan));
            }
            Err(error) => findings.push(describe_unread(storage, error)),
        }
    }
    Ok(findings)
}

/// Returns the removed storages to which an incident has sent binlogs. A failback takes over the
/// storages of the later incidents that it ends.
fn find_binlog_storages<'a>(
    state: &PlanContext,
    plan: &ClusterPlan,
    spec: &'a BackupSpec,
) -> Vec<&'a Storage> {
    let mut storages = plan.removed_target_storages(spec);
    if storages.is_empty() {
        return storages;
    }

    let id = &plan.cluster.id;
    let mut incidents = state.closed_incidents_of(id);
    incidents.extend(
        state
            .incidents_of(id)
            .iter()
            .map(|overlay| overlay.incident.clone()),
    );
    storages.retain(|storage| {
        incidents
            .iter()
            .any(|incident| incident.destination.binlog_storage == storage.name)
    });
    storages
}

fn describe_unread(storage: &Storage, error: RequestError) -> Finding {
    let level = match error.reason {
        ErrorReason::NotRequested => Level::Note,
        _ => Level::Warn,
    };
    let message = format!(
        "any binlogs in `{}` stay, because that folder was not read: {}",
        storage.binlog_location().unwrap_or_default(),
        error.message
    );
    Finding::new(ids::BINLOGS_LEFT, level, message).optional_hint(error.hint)
}
