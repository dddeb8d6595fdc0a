//! Guards for filesystem storages, where the operator creates one volume claim per backup
//! (docs/internals/operator.md 3, 12.15-17).

use super::GuardContext;
use crate::model::backup::{BackupSpec, Schedule, Storage};
use crate::model::finding::{Finding, Level, ids};
use crate::model::quantity::Quantity;
use crate::model::target::Target;
use crate::suggestion::{Flag, Hint};

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let filesystems = context
        .desired
        .backup
        .storages
        .values()
        .filter(|storage| storage.kind() == "filesystem");
    let mut findings: Vec<Finding> = filesystems
        .filter_map(|storage| {
            let mut targets = context.target_storages();
            let level = if targets.any(|target| target.name == storage.name) {
                Level::Refuse
            } else {
                Level::Warn
            };
            check_claim(&context.desired.backup, storage, level)
        })
        .collect();
    findings.extend(check_capacity(context));

    findings
}

/// Reports a missing or incomplete claim template, which makes the operator panic or fail.
pub(super) fn check_claim(backup: &BackupSpec, storage: &Storage, level: Level) -> Option<Finding> {
    let claim = storage.value.pointer("/volume/persistentVolumeClaim");
    let has_schedule = backup.schedules_on(&storage.name).next().is_some();
    let problem = match claim {
        None => "has no `volume.persistentVolumeClaim`: anything else crashes the operator",
        Some(claim) if claim.pointer("/resources/requests/storage").is_none() => {
            "has a claim without `resources.requests.storage`"
        }
        Some(claim) if claim["accessModes"][0].is_null() && !has_schedule => {
            "has a claim without `accessModes`: the operator sets them only for storages of schedules"
        }
        Some(_) => return None,
    };

    let name = &storage.name;
    let finding = Finding::new(
        ids::VOLUME_UNUSABLE,
        level,
        format!("storage `{name}` {problem}"),
    );

    Some(finding.hint(format!("storages.{name}.volume.persistentVolumeClaim")))
}

/// Reports how much space the buffer (the filesystem storage that backups move to) needs, and
/// refuses if that exceeds its quota.
fn check_capacity(context: &GuardContext) -> Option<Finding> {
    // If retention does not work at all, the `operator` guard reports that instead.
    if !context.subject.rules.prunes() {
        return None;
    }

    let storage = context
        .target_storages()
        .find(|storage| storage.kind() == "filesystem")?;
    let size = volume_size(storage)?;
    let Some(volumes) = max_volumes(&context.desired.backup, storage) else {
        let message = format!(
            "a schedule on `{}` never deletes a backup, and each one takes a volume of {size}",
            storage.name
        );
        return Some(
            Finding::warn(ids::BUFFER_UNBOUNDED, message).hint(Hint::flag(Flag::RETENTION, 2)),
        );
    };

    let total = size.total_gib(volumes);
    let message = format!(
        "`{}` needs up to {volumes} volumes of {size}, {total} GiB, and one more for each failed backup",
        storage.name
    );
    match target_quota(context.subject.target.as_ref()) {
        Some(quota) if size.bytes().saturating_mul(volumes) > quota.bytes() => Some(
            Finding::refuse(
                ids::BUFFER_CAPACITY,
                format!("{message}: that exceeds the quota of {quota}"),
            )
            .hint(Hint::flag(Flag::RETENTION, 1)),
        ),
        Some(_) => None,
        None => Some(Finding::note(ids::BUFFER_CAPACITY, message)),
    }
}

pub(super) fn target_quota(target: Option<&Target>) -> Option<&Quantity> {
    match target {
        Some(Target::Filesystem(target)) => target.quota.as_ref(),
        _ => None,
    }
}

pub(super) fn volume_size(storage: &Storage) -> Option<Quantity> {
    let size = storage
        .value
        .pointer("/volume/persistentVolumeClaim/resources/requests/storage")?
        .as_str()?;
    Quantity::parse(size).ok()
}

/// Returns the peak number of volumes of a storage, or `None` if a schedule keeps every backup.
pub(super) fn max_volumes(backup: &BackupSpec, storage: &Storage) -> Option<u128> {
    backup
        .schedules_on(&storage.name)
        .map(Schedule::max_volumes)
        .sum()
}
