//! Invariants that protect against behaviour observed on a running operator
//! (docs/internals/operator.md 0, below the table).
//!
//! A *buffer* is a recovery that stores backups on volumes instead of S3.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::versions::built_root::{destination, text};
use crate::versions::invariants::{FAILED_STORAGES, MergedStage, ensure};
use crate::versions::scenario::{RecoveryKind, ScenarioStage};

/// Retention counts backups by schedule name across storages. A moved schedule that kept its name
/// would delete old backups.
pub(crate) fn no_schedule_keeps_its_name(case: &MergedStage) -> Result<(), String> {
    let before: BTreeSet<&str> = case
        .before
        .schedules()
        .iter()
        .map(|schedule| text(&schedule["name"]))
        .collect();

    for (old, new) in case.affected_schedules() {
        let is_renamed = !before.contains(text(&new["name"]));
        let must_be_renamed = case.kind.moves_schedules();
        ensure(
            is_renamed == must_be_renamed,
            format!("{} is now {}", old["name"], new["name"]),
        )?;
    }

    let names: BTreeSet<&str> = case
        .after
        .schedules()
        .iter()
        .map(|schedule| text(&schedule["name"]))
        .collect();

    ensure(
        names.len() == case.after.schedules().len(),
        "two schedules have one name",
    )
}

/// With point-in-time recovery on, a missing binlog storage or any use of volumes puts the cluster
/// into state `error`.
pub(crate) fn binlogs_go_to_s3(case: &MergedStage) -> Result<(), String> {
    let storages = case.after.storages();
    let storage_type = |name: &str| {
        storages
            .get(name)
            .map_or_default(|storage| text(&storage["type"]))
    };
    let Some(binlogs) = case.after.binlog_storage() else {
        return Ok(());
    };

    ensure(
        ["s3", "azure"].contains(&storage_type(binlogs)),
        format!("binlogs go to {binlogs}, a {}", storage_type(binlogs)),
    )?;

    let schedule_on_volumes = case
        .after
        .schedules()
        .iter()
        .find(|schedule| storage_type(text(&schedule["storageName"])) == "filesystem");
    ensure(
        schedule_on_volumes.is_none(),
        format!("{schedule_on_volumes:?} writes to volumes while binlogs are collected"),
    )
}

/// The operator creates a volume for each backup from the storage's claim, so the claim must match
/// `leeward.yaml`.
pub(crate) fn volumes_are_as_declared(case: &MergedStage) -> Result<(), String> {
    let claim = json!({
        "storageClassName": "nfs-backup",
        "accessModes": ["ReadWriteMany"],
        "resources": {"requests": {"storage": "200Gi"}},
    });
    let new_storages = case.new_storages();
    let mut volumes = new_storages
        .values()
        .filter(|storage| storage["type"] == "filesystem");

    match (case.kind, volumes.next()) {
        (RecoveryKind::Buffer, Some(storage)) => ensure(
            storage["volume"]["persistentVolumeClaim"] == claim,
            storage.to_string(),
        ),
        (RecoveryKind::Buffer, None) => Err("no volumes were added".to_owned()),
        (_, volume) => ensure(volume.is_none(), "volumes were added"),
    }
}

/// Backups that start in the same second at the same location overwrite each other. Binlogs need
/// their own location too.
pub(crate) fn simultaneous_backups_do_not_collide(case: &MergedStage) -> Result<(), String> {
    let storages = case.after.storages();
    let location = |schedule: &Value| destination(storages.get(text(&schedule["storageName"]))?);
    let schedules = case.after.schedules();
    for (index, a) in schedules.iter().enumerate() {
        for b in &schedules[index + 1..] {
            // A key rotation moves no schedule, so it is not the cause of a collision.
            let is_rotation = !case.kind.moves_schedules();
            let collide = location(a).is_some()
                && location(a) == location(b)
                && crons_coincide(text(&a["schedule"]), text(&b["schedule"]));
            ensure(
                is_rotation || !collide,
                format!(
                    "{} and {} both write to {:?}",
                    a["name"],
                    b["name"],
                    location(a)
                ),
            )?;
        }
    }

    let binlog_location = case
        .after
        .binlog_storage()
        .and_then(|name| destination(storages[name]));
    let schedule_at_binlog_location = schedules
        .iter()
        .find(|schedule| binlog_location.is_some() && location(schedule) == binlog_location);

    ensure(
        schedule_at_binlog_location.is_none(),
        format!("{schedule_at_binlog_location:?} writes where binlogs go"),
    )
}

/// Restoring a Backup needs the storage and the Secret that it names, so both must remain.
pub(crate) fn old_backups_stay_readable(case: &MergedStage) -> Result<(), String> {
    let after = case.after.storages();
    let lost_storage = FAILED_STORAGES
        .iter()
        .find(|name| !after.contains_key(**name));
    ensure(lost_storage.is_none(), format!("{lost_storage:?} is gone"))?;
    let is_secret = |object: &&Value| object["kind"] == "ExternalSecret";
    let secrets = |objects: &[Value]| {
        objects
            .iter()
            .filter(is_secret)
            .cloned()
            .collect::<Vec<_>>()
    };

    let old = secrets(&case.before.objects);
    let new = secrets(&case.after.objects);
    ensure(
        !old.is_empty() && old == new,
        format!("Secrets were {old:?} and are {new:?}"),
    )
}

/// The operator names a Backup after the cron and the first 16 characters of the storage
/// (docs/internals/operator.md 12.5). A schedule name must fit into a label
/// (docs/internals/operator.md 12.31), and a storage name must be a DNS label.
pub(crate) fn names_fit(case: &MergedStage) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for schedule in case.after.schedules() {
        let storage: String = text(&schedule["storageName"]).chars().take(16).collect();
        let is_unique = seen.insert((storage, text(&schedule["schedule"])));
        ensure(
            is_unique,
            format!("{} shares a Backup's name", schedule["name"]),
        )?;
        // A label value has at most 63 characters, and the operator adds a prefix of 6.
        ensure(
            text(&schedule["name"]).len() <= 57,
            format!("{} is too long for a label", schedule["name"]),
        )?;
    }

    let is_label = |name: &str| {
        name.len() <= 63
            && !name.starts_with('-')
            && !name.ends_with('-')
            && name
                .chars()
                .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
    };

    let new_storages = case.new_storages();
    let invalid_name = new_storages.keys().find(|name| !is_label(name));
    ensure(
        invalid_name.is_none(),
        format!("{invalid_name:?} is not a DNS label"),
    )
}

/// Only the name and storage of a moved schedule change. `keep` may become `retention`, and a
/// buffer keeps two backups.
pub(crate) fn schedules_keep_their_settings(case: &MergedStage) -> Result<(), String> {
    let old = case.before.schedules();
    let new = case.after.schedules();
    ensure(old.len() == new.len(), "a schedule was added or removed")?;
    for (old, new) in old.iter().zip(new) {
        let is_moved =
            case.kind.moves_schedules() && FAILED_STORAGES.contains(&text(&old["storageName"]));
        let mut expected = old.clone();
        if is_moved {
            expected["name"] = new["name"].clone();
            expected["storageName"] = new["storageName"].clone();
        }

        if is_moved
            && new.get("retention").is_some()
            && let Some(count) = old.get("keep")
        {
            expected["retention"] =
                json!({"type": "count", "count": count, "deleteFromStorage": true});
            expected.as_object_mut().unwrap().remove("keep");
        }

        if is_moved && case.kind == RecoveryKind::Buffer {
            match expected.get("keep") {
                Some(_) => expected["keep"] = json!(2),
                None => {
                    expected["retention"] =
                        json!({"type": "count", "count": 2, "deleteFromStorage": true});
                }
            }
        }

        ensure(
            *new == expected,
            format!("schedule is {new}, not {expected}"),
        )?;
    }

    Ok(())
}

/// A successful backup confirms only its own endpoint, Secret and TLS settings. Binlogs must use
/// the same ones (docs/internals/operator.md 12.10).
pub(crate) fn binlogs_connect_like_backups(case: &MergedStage) -> Result<(), String> {
    if !case.redirects_binlogs() && case.stage == ScenarioStage::Protect {
        return Ok(());
    }

    let storages = case.after.storages();
    let connection = |name: &str| {
        let storage = &storages[name];
        let s3_fields = ["endpointUrl", "credentialsSecret", "caBundle", "region"]
            .map(|field| storage["s3"].get(field).cloned());
        (s3_fields, storage.get("verifyTLS").cloned())
    };
    let binlogs = text(&case.after.backup()["pitr"]["storageName"]);

    for (_, new) in case.affected_schedules() {
        let storage = text(&new["storageName"]);
        ensure(
            connection(storage) == connection(binlogs),
            format!("{binlogs} is not like {storage}"),
        )?;
    }

    Ok(())
}

/// Returns whether two crons ever fire in the same minute. Supports only numbers and `*`.
fn crons_coincide(a: &str, b: &str) -> bool {
    let fields = |cron: &str| cron.split(' ').map(str::to_owned).collect::<Vec<_>>();
    let a = fields(a);
    let b = fields(b);
    // A day of the month and a day of the week fall together sooner or later.
    let fields_overlap = |index: usize| a[index] == b[index] || a[index] == "*" || b[index] == "*";
    (0..5).all(fields_overlap)
}
