//! Guards that keep backups encrypted when they move to another storage.

use super::GuardContext;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::container_options::Encryption;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Incident, Stage};
use crate::model::substitution::has_ciphertext;
use crate::plan::{ClusterPlan, POD_FIELDS};

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let desired = &context.desired.backup;
    let dropped = find_dropped_encryption(&context.desired.incident, desired, desired);
    dropped
        .into_iter()
        .chain(check_ciphertext(context))
        .collect()
}

impl ClusterPlan {
    /// Repeats the check with the `live` storages, which can have options that Git lacks.
    pub(in crate::plan) fn check_live_encryption(&mut self, live: &BackupSpec) {
        let Some(incident) = &self.incident else {
            return;
        };
        if incident.stage != Stage::Protect || self.is_refused() {
            return;
        }

        let desired = self.cluster.fill_unread_settings(&self.desired_spec, live);
        let dropped = find_dropped_encryption(incident, live, &desired);
        self.findings
            .retain(|finding| finding.id != ids::ENCRYPTION_DROPPED);
        // The old storage may not be live yet.
        let dropped = dropped.or_else(|| find_dropped_encryption(incident, &desired, &desired));
        self.findings.extend(dropped);
    }
}

/// Warns if a schedule moves from a storage in `before` that may encrypt to one in `after` that
/// does not.
fn find_dropped_encryption(
    incident: &Incident,
    before: &BackupSpec,
    after: &BackupSpec,
) -> Option<Finding> {
    let encryption =
        |storage: &Storage| Encryption::from_options(&storage.value["containerOptions"]);

    incident.schedules.iter().find_map(|moved| {
        let old = before.storages.get(&moved.original_storage)?;
        let new = after.storages.get(&after.schedule(&moved.new_name)?.storage)?;
        let options = match encryption(old) {
            _ if encryption(new) != Encryption::Off => return None,
            Encryption::Off => return None,
            Encryption::Algorithm(_) => "has `--encrypt`",
            Encryption::Unknown => "may have `--encrypt`, from a variable or a Secret",
        };

        let message = format!(
            "backups on `{}` would not be encrypted: `storages.{}.containerOptions` {options}, and \
             leeward cannot carry that over",
            new.name, old.name
        );
        let storage_to_edit = if before.storages.contains_key(&new.name) {
            &new.name
        } else {
            &old.name
        };
        let hint = format!(
            "write these options into `storages.{storage_to_edit}.containerOptions` in Git, with the \
             key in a `secretKeyRef`"
        );
        Some(Finding::warn(ids::ENCRYPTION_DROPPED, message).hint(hint))
    })
}

/// Refuses to copy a field that SOPS has encrypted. SOPS binds the ciphertext to the field's path,
/// so Flux could no longer decrypt an object with such a copy.
fn check_ciphertext(context: &GuardContext) -> Option<Finding> {
    let mut new_storages =
        (context.target_storages()).filter(|storage| context.is_new(&storage.name));
    let (storage, field) = new_storages.find_map(|storage| {
        let mut fields = POD_FIELDS.into_iter();
        Some((
            storage,
            fields.find(|field| has_ciphertext(&storage.value[field]))?,
        ))
    })?;

    let message = format!(
        "storage `{}` needs the `{field}` of the old one, which SOPS has encrypted and leeward cannot copy",
        storage.name
    );
    let hint =
        format!("add the storage with `sops edit`, including `{field}`, and name it with --to");
    Some(Finding::refuse(ids::ENCRYPTION_DROPPED, message).hint(hint))
}
