//! Verifies the Backups of live clusters.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::kubernetes::{KubeClient, ReadDetail, ReadRequest};
use leeward_core::failure::{Failure, refused};
use leeward_core::integrity::{Restorability, Unchecked};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::live::{ErrorReason, ReadResult};
use leeward_core::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP};
use leeward_core::model::observed::{BackupObject, BackupState};
use leeward_core::next_step::full_backup_command;
use leeward_core::redact::Resolved;
use leeward_core::report::{
    BackupVerificationReport, CheckedCluster, ClusterVerification, SkippedBackup, VerifiedBackup,
};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::clusters::{self, SelectedCluster, Selection};
use super::{LiveSource, VerificationOutcome, VerificationRequest};
use crate::state::sites::LiveCluster;
use crate::state::unread::UnreadSource;
use crate::state::{Sites, Workspace, files};
use crate::workflow::backups::check_storage_names;
use crate::workflow::shared::integrity::{BackupChecker, StorageKeys, uses_role};

/// The state of a skipped Backup that is being deleted.
const DELETING: &str = "Deleting";

pub(super) fn verify(
    workspace: &Workspace,
    request: &VerificationRequest,
    source: &LiveSource,
) -> anyhow::Result<VerificationOutcome> {
    let has_given_keys =
        request.credentials_file.is_some() || files::keys_from_environment().is_some();
    let keys = StorageKeys::new(source.reads_secrets, request.timeout).with_files(
        request.credentials_file.as_deref(),
        request.ca_file.as_deref(),
    )?;

    let mut notes = Vec::new();
    let selection = clusters::read(workspace, source, request.cluster.as_ref(), &mut notes);
    let has_role = selection.as_ref().is_ok_and(has_role_storage);
    if !has_given_keys && !source.reads_secrets && !has_role {
        return Err(refuse_without_keys(workspace).into());
    }
    let Selection {
        mut clusters,
        unread,
    } = selection?;
    if !source.storages.is_empty() {
        keep_storages(&mut clusters, &source.storages)?;
    }

    // Keys from the environment may be meant for something else. If it is unclear which server they
    // belong to, ignore them instead of failing, provided that Secrets or cloud credentials can be
    // used.
    let can_ignore_given_keys =
        request.credentials_file.is_none() && (source.reads_secrets || has_role);
    let keys = match find_key_owners(request, source, &clusters) {
        Ok(storages) => keys.for_storages(&storages),
        Err(_) if can_ignore_given_keys => keys,
        Err(failure) => return Err(failure.into()),
    };

    let mut results = Vec::new();
    for cluster in &mut clusters {
        let checker = BackupChecker::new(keys.clone(), request.options);
        let mut result = verify_cluster(workspace.sites(), cluster, checker);
        result.next = (result.needs_full_backup).then(|| suggest_full_backup(&cluster.live).into());
        results.push(result);

        if cluster.has_newer_backup {
            notes.push(format!(
                "`--storage` leaves out the newest backup of `{}`, so the result does not say whether its current data can be restored",
                cluster.live.selector
            ));
        }
    }

    let unchecked = unread.iter().filter_map(to_unchecked).collect();
    let report = BackupVerificationReport::new(results, unchecked, request.options.now);
    Ok(VerificationOutcome { report, notes })
}

fn has_role_storage(selection: &Selection) -> bool {
    let mut clusters = selection.clusters.iter();
    clusters.any(|cluster| cluster.live.spec.storages.values().any(uses_role))
}

fn refuse_without_keys(workspace: &Workspace) -> Failure {
    // If `leeward.yaml` cannot be read, report that instead, because the file may set
    // `readSecrets`.
    let unread_config = workspace.find_unread_config();
    if let Some(failure) = unread_config.as_ref().and_then(UnreadSource::failure) {
        return failure.clone();
    }

    let message = "verifying needs keys that can read the storages: those in the clusters' \
                   Secrets, or a file given with `--credentials`";
    refused(message).hint(Hint::switch(Flag::READ_SECRETS))
}

/// Returns `None` unless a read has failed.
fn to_unchecked(source: &UnreadSource) -> Option<Unchecked> {
    source.failure()?;
    let finding = source.to_finding();
    Some(Unchecked {
        reason: ErrorReason::CannotTell,
        message: finding.message,
        hint: finding.hint,
    })
}

/// Drops the Backups on other storages, and the clusters that have none of these storages.
fn keep_storages(clusters: &mut Vec<SelectedCluster>, storages: &[String]) -> Result<(), Failure> {
    // A cluster that was not read may have any storage.
    if clusters
        .iter()
        .all(|cluster| cluster.live.unchecked.is_empty())
    {
        let names = clusters.iter().flat_map(storage_names);
        check_storage_names(storages, &names.collect())?;
    }

    clusters.retain(|cluster| {
        let has_storage = storage_names(cluster).any(|name| storages.iter().any(|s| s == name));
        has_storage || !cluster.live.unchecked.is_empty()
    });
    for cluster in clusters {
        let is_selected = |backup: &BackupObject| storages.contains(&backup.storage);
        let newest = cluster
            .live
            .backups
            .iter()
            .rfind(|backup| backup.is_restorable());
        cluster.has_newer_backup = newest.is_some_and(|backup| !is_selected(backup));
        cluster.live.backups.retain(is_selected);
    }
    Ok(())
}

fn storage_names(cluster: &SelectedCluster) -> impl Iterator<Item = &str> {
    let of_backups = cluster.live.backups.iter().map(|backup| &backup.storage);
    let names = cluster.live.spec.storages.keys().chain(of_backups);
    names.map(String::as_str)
}

/// Returns the storages that the keys from a file or the environment belong to.
///
/// # Errors
/// Refuses storages on several servers, because the keys belong to only one of them.
fn find_key_owners(
    request: &VerificationRequest,
    source: &LiveSource,
    clusters: &[SelectedCluster],
) -> Result<Vec<Storage>, Failure> {
    let mut owners: Vec<(&SelectedCluster, Storage)> = Vec::new();
    for cluster in clusters {
        let spec = &cluster.live.spec;
        let of_backups = (cluster.live.backups.iter().rev())
            .filter(|backup| backup.is_restorable())
            .map(|backup| backup.recorded_storage(spec));
        let of_binlogs = (spec.active_pitr_storage())
            .filter(|_| source.storages.is_empty())
            .and_then(|name| spec.storages.get(name).cloned());
        let on_s3 = of_backups
            .chain(of_binlogs)
            .filter(|storage| storage.kind() == "s3");
        owners.extend(on_s3.map(|storage| (cluster, storage)));
    }

    // For each server, a description of the first storage on it for the error message, if any
    // storage is known.
    let mut servers: BTreeMap<String, Option<String>> = (clusters.iter())
        .flat_map(|cluster| &cluster.declared_endpoints)
        .map(|endpoint| (endpoint.clone(), None))
        .collect();
    for (cluster, storage) in &owners {
        let example = servers.entry(storage.endpoint()).or_default();
        example.get_or_insert_with(|| format!("`{}` of `{}`", storage.name, cluster.live.selector));
    }
    if owners.is_empty() || servers.len() == 1 {
        return Ok(owners.into_iter().map(|(_, storage)| storage).collect());
    }

    let describe = |(endpoint, storage): (String, Option<String>)| {
        let endpoint = Resolved::new(endpoint);
        match storage {
            Some(storage) => format!("`{endpoint}` (storage {storage})"),
            None => format!("`{endpoint}`"),
        }
    };
    let servers: Vec<String> = servers.into_iter().map(describe).collect();
    let message = format!(
        "cannot tell which server the given keys belong to: {}",
        servers.join(", ")
    );
    // A hint that named one of the storages could send the keys to the wrong server.
    let command = (request.rerun(&[Flag::CLUSTER, Flag::STORAGE]))
        .flag(Flag::CLUSTER, placeholder("CLUSTER"))
        .flag(Flag::STORAGE, placeholder("STORAGE"));
    Err(refused(message).hint(command))
}

fn verify_cluster(
    sites: &Sites,
    cluster: &mut SelectedCluster,
    mut checker: BackupChecker,
) -> ClusterVerification {
    match sites.connect(&cluster.live.access) {
        Ok(mut client) => {
            return verify_connected(
                &cluster.live,
                cluster.has_newer_backup,
                &mut client,
                &mut checker,
            );
        }
        Err(error) if cluster.live.unchecked.is_empty() => {
            cluster.live.record(to_external_failure(&error));
        }
        Err(_) => {}
    }

    ClusterVerification::new(CheckedCluster {
        cluster: cluster.live.selector.clone(),
        unchecked: cluster.live.unchecked.clone(),
        ..CheckedCluster::default()
    })
}

/// Verifies all Backups of a cluster. `client` is connected to its site. `has_newer_backup` says
/// that the caller has removed the newest one.
pub(crate) fn verify_connected(
    cluster: &LiveCluster,
    has_newer_backup: bool,
    client: &mut KubeClient,
    checker: &mut BackupChecker,
) -> ClusterVerification {
    let mut backups = Vec::new();
    let mut skipped = Vec::new();
    for backup in &cluster.backups {
        match verify_backup(cluster, backup, client, checker) {
            Ok(verified) => backups.push(verified),
            Err(other) => skipped.push(other),
        }
    }

    let mut result = ClusterVerification::new(CheckedCluster {
        cluster: cluster.selector.clone(),
        source: Some(client.describe()),
        backups,
        has_newer_backup,
        skipped,
        unchecked: cluster.unchecked.clone(),
    });
    result.failed_backup = latest_failure(cluster).filter(|_| !has_newer_backup);
    result
}

/// Returns the name of the newest finished Backup, if it failed.
fn latest_failure(cluster: &LiveCluster) -> Option<String> {
    let latest = cluster
        .backups
        .iter()
        .rfind(|backup| matches!(backup.state, BackupState::Succeeded | BackupState::Failed))?;
    let has_failed = latest.state == BackupState::Failed;
    has_failed.then(|| latest.meta.name.clone())
}

fn verify_backup(
    cluster: &LiveCluster,
    backup: &BackupObject,
    client: &mut KubeClient,
    checker: &mut BackupChecker,
) -> Result<VerifiedBackup, SkippedBackup> {
    let skipped = |state: &str| SkippedBackup {
        name: backup.meta.name.clone(),
        state: state.to_owned(),
    };
    if backup.meta.deletion_requested_at.is_some() {
        return Err(skipped(DELETING));
    }

    let restorability = match backup.state {
        BackupState::Succeeded => {
            let storages = cluster.storages(client);
            let former = former_binlog_storages(&cluster.spec);
            (checker.check_with_former_binlogs(storages, backup, &former)).without_unused_binlogs()
        }
        BackupState::Starting | BackupState::Running => Restorability::uploading(),
        BackupState::New | BackupState::Suspended | BackupState::Failed | BackupState::Other => {
            return Err(skipped(&backup.state.to_string()));
        }
    };

    // A deep check can take hours, so restart the client's time limit. Retention may also have
    // deleted the backup in that time, which must not be reported as damage.
    client.restart_time_limit();
    if restorability.damage().is_some() && is_deleted(client, cluster, backup) {
        return Err(skipped(DELETING));
    }

    Ok(VerifiedBackup {
        name: backup.meta.name.clone(),
        storage: backup.storage.clone(),
        destination: backup.resolved_destination().to_string(),
        restorability,
    })
}

/// Reads a Backup again, and returns whether it is gone or being deleted.
fn is_deleted(client: &KubeClient, cluster: &LiveCluster, backup: &BackupObject) -> bool {
    let id = ObjectId::namespaced(
        PXC_GROUP,
        "v1",
        BACKUP_KIND,
        &cluster.namespace,
        &backup.meta.name,
    );
    let detail = ReadDetail::Whole;
    match client
        .read(&[ReadRequest { id, detail }])
        .into_values()
        .next()
    {
        Some(ReadResult::Found(object)) => {
            (BackupObject::from_value(&object).meta.deletion_requested_at).is_some()
        }
        Some(ReadResult::Absent(_)) => true,
        Some(ReadResult::Unread(_)) | None => false,
    }
}

/// Returns one storage for each other folder that the collector may have written to.
fn former_binlog_storages(spec: &BackupSpec) -> Vec<&str> {
    let folder = |storage: &Storage| (storage.endpoint(), storage.binlog_folder());
    let active = (spec.active_pitr_storage()).and_then(|name| spec.storages.get(name));
    let mut seen: BTreeSet<_> = active.map(folder).into_iter().collect();

    (spec.storages.values())
        .filter(|storage| storage.kind() == "s3" && seen.insert(folder(storage)))
        .map(|storage| storage.name.as_str())
        .collect()
}

/// Returns the command that creates a Backup on the storage of the cluster's first schedule.
pub(crate) fn suggest_full_backup(cluster: &LiveCluster) -> SuggestedCommand {
    let scheduled = (cluster.spec.schedules.first()).map(|schedule| &schedule.storage);
    let storage = scheduled.or(cluster.backups.last().map(|backup| &backup.storage));
    full_backup_command(
        &cluster.namespace,
        &cluster.name,
        storage,
        &cluster.access.to_flags(),
    )
}
