//! Finds the storages of a cluster that an incident affects. By default, these are all storages on
//! the failed endpoint.

use super::binlogs::BinlogDestination;
use super::request::{PlanSubject, StageRequest, StorageScope};
use super::schedule_name;
use super::selection::no_storage_error;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::name::closest_name;
use crate::model::substitution::has_ciphertext;
use crate::suggestion::{ArgumentValue, Flag, Hint};

/// The storages of one cluster that an incident affects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AffectedSet {
    /// The sorted storage names.
    pub(crate) storages: Vec<String>,
    pub(crate) endpoint: String,
}

impl AffectedSet {
    pub(super) fn contains(&self, storage: &str) -> bool {
        self.storages.iter().any(|name| name == storage)
    }
}

/// Returns the endpoint of a storage of a cluster.
pub fn storage_endpoint(cluster: &Cluster, storage: &str) -> Option<String> {
    cluster.backup.storages.get(storage).map(Storage::endpoint)
}

/// Returns the affected storages of the cluster in `subject`, as it is without this incident's
/// changes. Refuses if they are unused, or if binlogs would stay behind on their endpoint.
pub(super) fn find_affected(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<AffectedSet, Finding> {
    let backup = &subject.without_overlay.backup;
    let storage = &subject.storage;
    let failed_storage = backup
        .storages
        .get(storage)
        .ok_or_else(|| missing_storage_finding(&subject.without_overlay, storage))?;
    let endpoint = failed_storage.endpoint();
    if request.stage == Stage::Protect {
        refuse_encrypted_endpoint(backup)?;
    }

    let cluster = &subject.without_overlay;
    let server = cluster.server_of(failed_storage);
    // A key rotation only affects the storages that use the same Secret.
    let shares_failure = |storage: &&Storage| {
        cluster.server_of(storage) == server
            && (request.action != Action::Rotate
                || storage.credentials_secret() == failed_storage.credentials_secret())
    };
    let default_selection: Vec<String> = backup
        .storages
        .values()
        .filter(shares_failure)
        .map(|storage| storage.name.clone())
        .collect();
    let storages = match request.scope {
        StorageScope::OnlyStorage => vec![storage.clone()],
        StorageScope::Endpoint => default_selection.clone(),
    };

    // A repair also concerns a binlog storage that an earlier incident has paused.
    let is_paused_binlog_storage = |name: &str| {
        request.action == Action::Repair
            && BinlogDestination::find(subject).is_some_and(|binlogs| binlogs.storage == name)
    };
    if !(storages.iter()).any(|name| backup.uses(name) || is_paused_binlog_storage(name)) {
        return Err(unused_storage_finding(
            &storages,
            backup,
            &subject.other_incidents,
        ));
    }

    let affected = AffectedSet { storages, endpoint };
    let is_left_out = |name: &&str| {
        default_selection.iter().any(|other| other == name) && !affected.contains(name)
    };
    // The storage of the binlogs may not need a repair. A guard warns if it could.
    if request.action != Action::Repair
        && let Some(binlog_storage) = backup.active_pitr_storage().filter(is_left_out)
    {
        return Err(pitr_left_behind_finding(request.action, binlog_storage));
    }

    Ok(affected)
}

/// Refuses if SOPS has encrypted the type or endpoint of a storage in use. SOPS encrypts equal
/// values differently, so Git does not show which storages share a server.
fn refuse_encrypted_endpoint(backup: &BackupSpec) -> Result<(), Finding> {
    let is_encrypted = |storage: &&Storage| {
        let fields = [
            &storage.value["type"],
            &storage.value[storage.kind()]["endpointUrl"],
        ];
        backup.uses(&storage.name) && fields.into_iter().any(has_ciphertext)
    };
    let Some(storage) = backup.storages.values().find(is_encrypted) else {
        return Ok(());
    };

    let message = format!(
        "SOPS has encrypted the endpoint of storage `{}`, so Git does not show which storages share its server",
        storage.name
    );
    let hint = "write the host as a Flux variable, or get the block to paste from `plan --manual --context NAME`";
    Err(Finding::refuse(ids::ENDPOINT_UNUSABLE, message).hint(hint))
}

fn missing_storage_finding(cluster: &Cluster, storage: &str) -> Finding {
    let backup = &cluster.backup;
    if backup.uses(storage) && !cluster.unread_values().is_empty() {
        let message = format!(
            "Git does not define storage `{storage}`, and leeward cannot read {}",
            cluster.unread_values().join(", ")
        );
        let hint = format!("add `backup.storages.{storage}.type` to the values in Git");
        return Finding::refuse(ids::STORAGE_MISSING, message).hint(hint);
    }

    let names: Vec<&str> = backup.storages.keys().map(String::as_str).collect();
    if names.is_empty() {
        let failure = no_storage_error(&[cluster]);
        return Finding::refuse(ids::STORAGE_MISSING, failure.message).optional_hint(failure.hint);
    }

    let message = format!(
        "the cluster has no storage `{storage}`, only `{}`",
        names.join("`, `")
    );
    let suggestion = ArgumentValue::known_or(closest_name(storage, names), "NAME");
    Finding::refuse(ids::STORAGE_MISSING, message).hint(Hint::flag(Flag::STORAGE, suggestion))
}

fn unused_storage_finding(
    storages: &[String],
    backup: &BackupSpec,
    other_incidents: &[Incident],
) -> Finding {
    let used_storages: Vec<&str> = backup
        .storages
        .keys()
        .map(String::as_str)
        .filter(|name| backup.uses(name))
        .collect();
    let alternatives = if used_storages.is_empty() {
        String::new()
    } else {
        format!(", only `{}`", used_storages.join("`, `"))
    };

    let message = format!(
        "no schedule and no point-in-time recovery uses `{}`{alternatives}",
        storages.join("`, `")
    );
    let suggestion = ArgumentValue::known_or(
        find_replacement_storage(storages, backup, other_incidents),
        "NAME",
    );
    Finding::refuse(ids::STORAGE_UNUSED, message).hint(Hint::flag(Flag::STORAGE, suggestion))
}

/// Refuses `--only-storage` because it leaves out `name`, the storage of the binlogs.
fn pitr_left_behind_finding(action: Action, name: &str) -> Finding {
    let message = if action.is_outage() {
        format!(
            "point-in-time recovery would stay on `{name}`, on the failed endpoint, and stop every backup"
        )
    } else {
        format!("point-in-time recovery would stay on `{name}`, on the same endpoint")
    };
    Finding::refuse(ids::PITR_LEFT_BEHIND, message).hint("leave out --only-storage")
}

/// Returns the current storage of a schedule that an earlier incident moved away from `storages`.
fn find_replacement_storage<'a>(
    storages: &[String],
    backup: &'a BackupSpec,
    other_incidents: &[Incident],
) -> Option<&'a str> {
    let moved_names: Vec<&str> = other_incidents
        .iter()
        .flat_map(|incident| &incident.schedules)
        .filter(|moved| storages.contains(&moved.original_storage))
        .map(|moved| moved.original_name.as_str())
        .collect();
    let schedule = backup.schedules.iter().find(|schedule| {
        moved_names.contains(&schedule_name::original_name(
            &schedule.name,
            other_incidents,
        ))
    })?;
    Some(&schedule.storage)
}
