//! Lists the Backups of a live cluster and how long each is retained, or generates a script that
//! copies or deletes them.
//!
//! This workflow only reads: the cluster and, if it may use the keys in the cluster's Secrets, the
//! storages.

mod all;
mod copy;
mod copy_check;
mod deletions;
mod local_endpoints;
mod request;
mod target;
pub(crate) mod verify;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::Timestamp;
use leeward_core::backups::{RetainedBackup, list_retained};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::integrity::StoredBackup;
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::live::RequestError;
use leeward_core::model::name::closest_name;
use leeward_core::model::observed::BackupObject;
use leeward_core::report::{BackupsReport, RetainedBackupReport, StorageSummary};
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, Subcommand, SuggestedCommand};
use leeward_core::verify::BackupDestination;

use crate::state::Workspace;
use crate::state::sites::{BackupCache, ClusterStorages, ConnectedCluster, LiveCluster};
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};
pub(crate) use all::{AllOutcome, run_all};
use deletions::Deletions;
use local_endpoints::LocalEndpoints;
pub(crate) use request::BackupsRequest;

pub(crate) struct BackupsOutcome {
    pub(crate) report: BackupsReport,
    /// Remarks for the user, such as the backups that the script does not copy.
    pub(crate) notes: Vec<String>,
    /// Set if a storage could not be listed.
    pub(crate) failure: Option<Failure>,
    /// The storages that the cluster or one of its Backups names.
    storage_names: BTreeSet<String>,
}

/// Lists or copies the backups of one cluster.
pub(crate) fn run(
    workspace: &Workspace,
    request: &BackupsRequest,
    now: Timestamp,
) -> anyhow::Result<BackupsOutcome> {
    let live = workspace.connect_to_cluster(request.cluster.as_slice(), &request.access)?;
    let shared = SharedReads::new(request);
    report_cluster(
        workspace,
        request,
        &shared,
        &live,
        UnknownStorage::Refuse,
        now,
    )
}

/// The caches of one run: the Backups of each namespace, and the servers that have timed out.
struct SharedReads {
    lists: BackupCache,
    keys: StorageKeys,
}

impl SharedReads {
    fn new(request: &BackupsRequest) -> Self {
        Self {
            lists: BackupCache::default(),
            keys: StorageKeys::new(request.reads_secrets, request.access.time_limit),
        }
    }
}

/// What to do with a name in `--storage` that a cluster does not have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum UnknownStorage {
    Refuse,
    /// Another cluster may have it.
    Ignore,
}

fn report_cluster(
    workspace: &Workspace,
    request: &BackupsRequest,
    shared: &SharedReads,
    live: &ConnectedCluster,
    unknown_storage: UnknownStorage,
    now: Timestamp,
) -> anyhow::Result<BackupsOutcome> {
    let ConnectedCluster {
        client,
        namespace,
        name,
        ..
    } = live;

    let cluster = workspace.read_cluster(live, &request.access, &shared.lists)?;
    let LiveCluster {
        state,
        spec,
        backups,
        ..
    } = &cluster;
    let mut retained = list_retained(state, backups, cluster.versions.operator, now)?;

    let new_checker = || BackupChecker::new(shared.keys.clone(), CheckOptions::quick(now));
    // Use a Secret's session token even if the cluster's backups ignore it. The copy script sends
    // the token too, and measuring sizes does not test whether backups can use the key.
    let storages = cluster.storages(client).with_session_token();
    let of_backups = retained.iter().map(|entry| &entry.backup.storage);
    let storage_names: BTreeSet<String> = spec.storages.keys().chain(of_backups).cloned().collect();
    if !request.storages.is_empty() {
        if unknown_storage == UnknownStorage::Refuse {
            let names = storage_names.iter().map(String::as_str);
            check_storage_names(&request.storages, &names.collect())?;
        }
        retained.retain(|entry| request.storages.contains(&entry.backup.storage));
    }

    // A copy script has no use for the review, which may have to read every backup.
    let Deletions {
        plan,
        report: deletions,
        mut script,
        mut notes,
    } = match request.copy_to {
        Some(_) => Deletions::default(),
        None => deletions::review(workspace, request, live, &cluster, new_checker(), now)?,
    };
    notes.extend(live.identity_note.clone());
    let mut sizes = BackupSizes::default();
    if let Some(target) = &request.copy_to {
        let destination = target::find(workspace, live, spec, target)?;
        let mut copies =
            copy::plan_copies(request, live, state, spec, &retained, &destination, now)?;
        let endpoints =
            LocalEndpoints::parse(&request.endpoints, target, &copies, spec, &retained)?;
        let (local_spec, local_retained) = endpoints.apply_to_objects(spec, &retained);
        notes.extend(copy_check::check_sources(
            &mut copies,
            storages.with_spec(&local_spec),
            new_checker(),
            &local_retained,
        ));
        let local = endpoints.apply_to_script(&mut copies);

        for reason in &copies.skip_messages {
            notes.push(format!("not copied: {reason}"));
        }
        script = Some(copy::render_script(&copies, state, spec, &retained, local)?);
    } else if request.reads_secrets && script.is_none() {
        sizes = measure_sizes(storages, new_checker(), &retained);
    }

    let storages: BTreeSet<&str> = retained
        .iter()
        .map(|entry| entry.backup.storage.as_str())
        .collect();
    let report = BackupsReport {
        cluster: format!("{namespace}/{name}"),
        read_from: client.describe(),
        read_at: now,
        storages: storages
            .into_iter()
            .map(|name| StorageSummary::new(name, spec.uses(name), &retained))
            .collect(),
        backups: retained
            .iter()
            .map(|entry| {
                let bytes = sizes.bytes.get(&entry.backup.meta.name).copied();
                RetainedBackupReport::new(entry, bytes, plan.verdict_of(&entry.backup))
                    .with_volume(&entry.backup, spec)
            })
            .collect::<anyhow::Result<_>>()?,
        next: suggest_copy(request, live, &retained, backups, spec).map(Into::into),
        read_errors: sizes
            .errors
            .values()
            .map(|error| error.message.clone())
            .collect(),
        deletions,
        copy_script: script,
    };

    Ok(BackupsOutcome {
        report,
        notes,
        failure: sizes.into_failure(),
        storage_names,
    })
}

/// Refuses a storage that neither the cluster nor a Backup names.
fn check_storage_names(requested: &[String], names: &BTreeSet<&str>) -> Result<(), Failure> {
    let Some(unknown) = requested.iter().find(|name| !names.contains(name.as_str())) else {
        return Ok(());
    };

    let listed = names.iter().copied().collect::<Vec<_>>().join("`, `");
    let message = format!(
        "neither the cluster nor a Backup has storage `{}`, only `{listed}`",
        unknown.escape_debug()
    );
    let suggestion = closest_name(unknown, names.iter().copied()).or(names.first().copied());
    Err(refused(message).hint(Hint::flag(
        Flag::STORAGE,
        ArgumentValue::known_or(suggestion, "NAME"),
    )))
}

#[derive(Default)]
struct BackupSizes {
    /// The sizes by the name of the Backup.
    bytes: BTreeMap<String, u64>,
    /// The errors by the name of the storage.
    errors: BTreeMap<String, RequestError>,
}

impl BackupSizes {
    fn into_failure(self) -> Option<Failure> {
        let error = self.errors.into_values().next()?;
        let message = format!("failed to list the objects of backups: {}", error.message);
        Some(external(message).optional_hint(error.hint))
    }
}

/// Adds up the S3 objects of each backup. A storage is not contacted again after its first error.
fn measure_sizes(
    cluster: ClusterStorages<'_>,
    mut checker: BackupChecker,
    retained: &[RetainedBackup],
) -> BackupSizes {
    let mut sizes = BackupSizes::default();
    for RetainedBackup { backup, .. } in retained {
        if sizes.errors.contains_key(&backup.storage) {
            continue;
        }
        let Some(destination) = BackupDestination::parse(&backup.destination) else {
            continue;
        };

        let bucket = checker.open(
            cluster,
            &backup.recorded_storage(cluster.spec),
            &destination.bucket,
        );
        match bucket.and_then(|bucket| bucket.list(&destination.path)) {
            Ok(objects) => {
                sizes.bytes.insert(
                    backup.meta.name.clone(),
                    StoredBackup::from_listing(&destination.path, &objects).bytes(),
                );
            }
            Err(mut error) => {
                error.message = format!("`{}`: {}", backup.storage, error.message);
                sizes.errors.insert(backup.storage.clone(), error);
            }
        }
    }

    sizes
}

/// Suggests copying the restorable backups from the storages that the cluster no longer writes to,
/// with their binlogs. `retained` has only the selected storages, and `all_backups` has all.
fn suggest_copy(
    request: &BackupsRequest,
    live: &ConnectedCluster,
    retained: &[RetainedBackup],
    all_backups: &[BackupObject],
    spec: &BackupSpec,
) -> Option<SuggestedCommand> {
    let mut unused_storages: BTreeSet<&str> = retained
        .iter()
        .filter(|entry| entry.is_restorable() && !spec.uses(&entry.backup.storage))
        // The script cannot read volumes.
        .filter(|entry| !entry.backup.is_on_volume())
        .map(|entry| entry.backup.storage.as_str())
        .collect();
    if unused_storages.is_empty() || request.copy_to.is_some() {
        return None;
    }

    // Also suggest each unused storage on the same server that has no Backups, because it may hold
    // the binlogs for these backups.
    let sources = unused_storages
        .iter()
        .filter_map(|name| spec.storages.get(*name));
    let endpoints: BTreeSet<String> = sources.map(Storage::endpoint).collect();
    for (name, storage) in &spec.storages {
        let is_on_server =
            |endpoint: &String| storage.is_on_server_at(endpoint, Some(&live.namespace));
        let has_backups = all_backups.iter().any(|backup| backup.storage == *name);
        if !spec.uses(name) && !has_backups && endpoints.iter().any(is_on_server) {
            unused_storages.insert(name);
        }
    }

    let name = live
        .qualified_name()
        .unwrap_or_else(|| format!("{}/{}", live.namespace, live.name));
    let mut command = request
        .repository
        .apply_to(SuggestedCommand::leeward(Subcommand::Backups).flag(Flag::CLUSTER, name));
    for storage in unused_storages {
        command = command.flag(Flag::STORAGE, storage);
    }

    // Suggest the first S3 storage that scheduled backups go to.
    let target = spec
        .schedules
        .iter()
        .filter_map(|schedule| spec.storages.get(&schedule.storage))
        .find(|storage| storage.kind() == "s3");

    // Repeat the user's flags if they chose an API server. Otherwise name the context that was
    // used.
    let access = &request.access;
    let context = if access.is_explicit() {
        access.context.as_deref()
    } else {
        live.client.context()
    };

    Some(
        command
            .flag(
                Flag::COPY_TO,
                ArgumentValue::known_or(target.map(|storage| &storage.name), "TARGET"),
            )
            .optional_flag(Flag::CONTEXT, context)
            .optional_flag(
                Flag::KUBECONFIG,
                access.kubeconfig.as_deref().map(Path::display),
            ),
    )
}
