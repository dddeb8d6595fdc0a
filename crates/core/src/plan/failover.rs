//! Edits a backup spec so that the affected schedules and binlogs go to the target.
//!
//! The target is an S3 location, a *buffer* of volumes, or a storage that the cluster already
//! *lists*. This serves both an outage and a *planned move* away from a storage that still works.
//!
//! If the failed server has only binlogs, no schedule moves. A buffer then only pauses point-in-
//! time recovery until the failback.

mod binlog_folder;
mod entry;
mod recorded_target;

use serde_json::{Value, json};

use super::affected::AffectedSet;
use super::binlogs::BinlogDestination;
use super::desired::BackupDraft;
use super::request::{PlanSubject, StageRequest};
use super::{retention, schedule_name};
use crate::model::backup::{BackupSpec, Schedule, Storage};
use crate::model::cluster::Cluster;
use crate::model::cron;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, MovedSchedule};
use crate::model::schedule_name::name_during_incident;
use crate::model::version::VersionRules;
use crate::redact::Resolved;
use crate::suggestion::{Flag, Hint, placeholder};
pub(crate) use entry::POD_FIELDS;
pub(super) use entry::join_path;
pub use recorded_target::target_from_patch;

/// Adds the target's storages to the draft, and points the affected schedules and binlogs at them.
pub(super) fn move_to_target(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    mut draft: BackupDraft,
) -> Result<BackupDraft, Finding> {
    let Some(target) = &subject.target else {
        let hint = Hint::flag(Flag::TO, placeholder("TARGET"));
        return Err(Finding::refuse(ids::TARGET_MISSING, "the target is missing").hint(hint));
    };
    let cluster_target = entry::ClusterTarget::new(subject, target, &affected.storages)?;
    refuse_same_server(
        request.action,
        &subject.without_overlay,
        affected,
        target.name(),
        &cluster_target,
    )?;
    target.name().clone_into(&mut draft.destination.target);

    let backup = &subject.without_overlay.backup;
    let affected_schedules: Vec<&Schedule> = backup
        .schedules
        .iter()
        .filter(|schedule| affected.contains(&schedule.storage))
        .collect();

    // Give the schedules separate storages if they could disturb each other. Backups that start in
    // the same second overwrite each other if they share a location
    // (docs/internals/operator.md 12.2). A backup of an unknown type may be incremental, and would
    // take another storage's full backups as its base.
    let has_unknown_type = affected_schedules
        .iter()
        .any(|schedule| schedule.unknown_type().is_some());
    let needs_separate_storages = cluster_target.supports_subfolders()
        && (has_unknown_type || can_any_coincide(&affected_schedules, subject, target.name()));
    for schedule in &affected_schedules {
        let owner = find_storage_owner(schedule, backup);
        let original_name = schedule_name::original_name(&owner.name, &subject.other_incidents);
        let dedicated_to = if needs_separate_storages {
            Some(original_name)
        } else {
            None
        };
        let storage =
            cluster_target.schedule_storage(dedicated_to, &backup.storages[&schedule.storage])?;
        add_storage(&mut draft.block, &storage, subject.rules)?;
        move_schedule(request, subject, schedule, &storage.name, &mut draft)?;
        if !draft.destination.storages.contains(&storage.name) {
            draft.destination.storages.push(storage.name);
        }
    }

    move_pitr(request, subject, affected, &cluster_target, &mut draft)?;
    Ok(draft)
}

/// Refuses a target on the server that the backups leave.
fn refuse_same_server(
    action: Action,
    cluster: &Cluster,
    affected: &AffectedSet,
    name: &str,
    cluster_target: &entry::ClusterTarget,
) -> Result<(), Finding> {
    let target_server = cluster_target
        .endpoint()
        .map(|endpoint| cluster.server_at(&endpoint));
    if target_server != Some(cluster.server_at(&affected.endpoint)) {
        return Ok(());
    }

    let description = if action.is_outage() {
        "the failed endpoint"
    } else {
        "the endpoint that the backups leave"
    };
    let message = format!(
        "target `{name}` is on `{}`, {description}",
        Resolved::new(&affected.endpoint)
    );

    Err(Finding::refuse(ids::TARGET_IS_FAILED_PLACE, message)
        .hint("choose a target on another endpoint"))
}

/// Returns the schedule after which the new storage of `schedule` is named. The schedules of a storage
/// stay together if one of them may build on the backups of another.
fn find_storage_owner<'a>(schedule: &'a Schedule, backup: &'a BackupSpec) -> &'a Schedule {
    let neighbours: Vec<&Schedule> = backup.schedules_on(&schedule.storage).collect();
    if neighbours
        .iter()
        .any(|other| other.unknown_type().is_some())
    {
        neighbours[0]
    } else {
        schedule
    }
}

/// Returns whether one of `schedules` can start in the same minute as another one, or as a schedule
/// already on `storage`.
fn can_any_coincide(schedules: &[&Schedule], subject: &PlanSubject, storage: &str) -> bool {
    let existing: Vec<&Schedule> = subject
        .without_overlay
        .backup
        .schedules_on(storage)
        .collect();
    for (index, schedule) in schedules.iter().enumerate() {
        let mut others = schedules[index + 1..].iter().chain(&existing);
        if others.any(|other| cron::can_coincide(&schedule.cron, &other.cron)) {
            return true;
        }
    }

    false
}

/// Adds a storage to `block`, the raw `spec.backup`, or reuses an equivalent one of the same name.
fn add_storage(block: &mut Value, storage: &Storage, rules: VersionRules) -> Result<(), Finding> {
    let storages = ensure_mapping(block, "storages");
    if let Some(value) = storages.get(&storage.name) {
        let existing = Storage {
            name: storage.name.clone(),
            value: value.clone(),
        };
        if is_equivalent(&existing, storage) {
            return Ok(());
        }

        let message = format!(
            "the cluster already has a storage `{}` with other settings",
            storage.name
        );
        return Err(
            Finding::refuse(ids::STORAGE_TAKEN, message).hint("rename the target in leeward.yaml")
        );
    }

    // Drop the fields that this operator's CRD lacks, unless the storage cannot work without them.
    // Those stay, so that the safety check for unsupported fields refuses the plan.
    let is_essential = |field: &str| {
        let is_connection_block = field == storage.kind();
        let disables_tls_check = field == "verifyTLS" && !storage.verifies_tls();
        is_connection_block || disables_tls_check
    };
    let mut value = storage.value.clone();
    if let Some(fields) = value.as_object_mut() {
        fields.retain(|field, _| rules.crd_has_field(field) || is_essential(field));
    }

    storages.insert(storage.name.clone(), value);
    Ok(())
}

/// Returns whether two storages have the same location, credentials and TLS settings.
fn is_equivalent(first: &Storage, second: &Storage) -> bool {
    let ca = |storage: &Storage| storage.value.pointer("/s3/caBundle").cloned();
    first.kind() == second.kind()
        && first.location() == second.location()
        && first.credentials_secret() == second.credentials_secret()
        && first.verifies_tls() == second.verifies_tls()
        && ca(first) == ca(second)
        && (first.kind() != "filesystem" || first.value.get("volume") == second.value.get("volume"))
}

/// Points a schedule at `storage`, renames it and makes its retention explicit.
///
/// In a planned move, the schedule keeps its name and retention, so that its old backups are pruned
/// one by one.
fn move_schedule(
    request: &StageRequest,
    subject: &PlanSubject,
    schedule: &Schedule,
    storage: &str,
    draft: &mut BackupDraft,
) -> Result<(), Finding> {
    let is_planned_move = request.action == Action::Move;
    let (original_name, new_name) = if is_planned_move {
        (schedule.name.as_str(), schedule.name.clone())
    } else {
        let original_name = schedule_name::original_name(&schedule.name, &subject.other_incidents);
        let new_name = name_during_incident(original_name, request.incident.as_str());
        schedule_name::check_length(&schedule.name)?;
        schedule_name::check_unused(
            &new_name,
            &subject.without_overlay.backup,
            &subject.other_incidents,
        )?;
        (original_name, new_name)
    };

    let mut original_retention = Value::Null;
    let entries = draft
        .block
        .get_mut("schedule")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten();

    for entry in entries.filter_map(Value::as_object_mut) {
        if entry.get("name").and_then(Value::as_str) == Some(&schedule.name) {
            // Record the user's own retention, not the short one of an earlier move to volumes.
            retention::restore_after_buffer(entry, &subject.other_incidents);
            original_retention = entry
                .get("retention")
                .or(entry.get("keep"))
                .cloned()
                .unwrap_or_default();
            entry.insert("name".to_owned(), json!(new_name));
            entry.insert("storageName".to_owned(), json!(storage));

            let requested = request
                .retention
                .or_else(|| subject.target.as_ref()?.retention());
            let merged = subject.current.backup.schedule(&new_name);
            if let Some(merged) =
                merged.filter(|_| request.action == Action::Buffer && requested.is_none())
            {
                retention::keep_merged(entry, merged);
            } else if !is_planned_move {
                let release = subject.without_overlay.backup_source.release();
                let is_version_assumed =
                    release.is_some_and(|release| !release.chart_version.is_exact);
                retention::set_retention(
                    entry,
                    request.action,
                    requested,
                    subject.rules,
                    is_version_assumed,
                );
            }
        }
    }

    draft.moved_schedules.push(MovedSchedule {
        original_name: original_name.to_owned(),
        new_name,
        original_storage: schedule.storage.clone(),
        original_retention,
    });

    Ok(())
}

/// Pauses point-in-time recovery and points it at the target if the binlogs must move. A buffer
/// only pauses it.
fn move_pitr(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    cluster_target: &entry::ClusterTarget,
    draft: &mut BackupDraft,
) -> Result<(), Finding> {
    let backup = &subject.without_overlay.backup;
    let Some(binlogs) = BinlogDestination::find(subject) else {
        return Ok(());
    };

    let is_buffer = request.action == Action::Buffer;
    if !is_buffer && !binlogs.must_move(affected) {
        return Ok(());
    }

    if binlogs.is_enabled() {
        ensure_mapping(&mut draft.block, "pitr").insert("enabled".to_owned(), Value::Bool(false));
    }
    // Volumes cannot hold binlogs, so a buffer gets no storage for them.
    if is_buffer {
        return Ok(());
    }

    // The new storage copies its pod settings from this one.
    let failed_storage = backup
        .storages
        .get(binlogs.storage)
        .unwrap_or(&backup.storages[&subject.storage]);
    let folder =
        binlog_folder::choose(subject, &draft.destination.target, &draft.block["storages"]);
    let mut storage = cluster_target.subfolder_storage(&folder, failed_storage)?;

    // If the target is one of the cluster's own storages, the name `TARGET-binlogs` may already
    // belong to a storage with other settings. The incident id then makes the name unique.
    let is_taken =
        |existing: &Storage| existing.name == storage.name && !is_equivalent(existing, &storage);
    if cluster_target.is_listed() && backup.storages.values().any(is_taken) {
        storage.name = format!("{}-{}", storage.name, request.incident);
    }
    add_storage(&mut draft.block, &storage, subject.rules)?;
    ensure_mapping(&mut draft.block, "pitr").insert("storageName".to_owned(), json!(storage.name));
    draft.destination.binlog_storage = storage.name;
    Ok(())
}

/// Returns the mapping at `field`, and creates it if necessary.
fn ensure_mapping<'a>(block: &'a mut Value, field: &str) -> &'a mut serde_json::Map<String, Value> {
    if !block.is_object() {
        *block = json!({});
    }
    let value = &mut block[field];
    if !value.is_object() {
        *value = json!({});
    }
    value.as_object_mut().expect("it was made an object above")
}
