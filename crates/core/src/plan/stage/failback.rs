//! Stage `failback` returns a cluster to the storages and keys that it had before the incident.
//!
//! The storages that the incident added stay until no Backup needs them. Binlogs normally return
//! with the schedules, because a full backup has already succeeded on the original storage
//! (docs/internals/operator.md 12.20). If that is unsafe, they return when the stage is proposed a
//! second time. Until then they keep their current storage, or point-in-time recovery (PITR) stays
//! off.
//!
//! `merged` is the incident's record on the deployed branch.

use serde_json::Value;

use super::resume::refuse_if_later_incident_moved_backups;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, Stage};
use crate::plan::affected::AffectedSet;
use crate::plan::binlog_switch::BinlogSwitch;
use crate::plan::changes::diff_specs;
use crate::plan::desired::{DesiredState, parse_spec};
use crate::plan::failback_proof::{
    failback_proof_storages, is_stranded, must_pause_pitr, proof_command, restores_old_secret,
    restores_old_settings,
};
use crate::plan::request::{BackupProof, PlanSubject, StageRequest};
use crate::plan::retention::check_pruning_resumes;
use crate::redact::Resolved;
use crate::suggestion::{ArgumentValue, Flag, Subcommand, SuggestedCommand};

pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    let Some(merged) = &subject.incident_in_base else {
        let message = format!(
            "incident `{}` is not merged, so no backups have left",
            request.incident
        );
        return Err(Finding::refuse(ids::STAGE_ORDER, message)
            .hint(SuggestedCommand::leeward(Subcommand::Status)));
    };

    // A rotation or a planned move cannot be undone once a later incident builds on it.
    if !merged.action.is_outage() {
        refuse_if_later_incident_moved_backups(merged, &subject.other_incidents)?;
    }

    let without_overlay = &subject.without_overlay.backup;
    let current = &subject.current.backup;

    // Start from the user's own settings, but keep the storages that the incident added. A
    // rotation or a repair added none, and its edits to the existing storages have to be undone.
    let mut block = without_overlay.value.clone();
    if !merged.action.is_in_place() {
        block["storages"] = current.value["storages"].clone();
    }

    let switch = BinlogSwitch::find(Stage::Failback, subject);
    let is_stranded = is_stranded(merged, subject);
    let is_blocked = !is_stranded && switch.as_ref().is_some_and(BinlogSwitch::is_blocked);
    let binlogs_remain_on = current.active_pitr_storage().filter(|_| is_blocked);
    if let Some(storage) = binlogs_remain_on {
        block["pitr"]["storageName"] = Value::from(storage);
    } else if is_blocked || must_pause_pitr(merged, subject) {
        block["pitr"]["enabled"] = Value::Bool(false);
    }

    let needs_full_backup = match &switch {
        _ if is_stranded => true,
        Some(switch) => !is_blocked && switch.has_expired(),
        // Proposing a merged failback again does not change what it recorded.
        None => merged.stage == Stage::Failback && merged.needs_full_backup,
    };

    // A backup that was made with the new Secret or settings proves nothing about the old ones.
    let confirmed_backup = if restores_old_secret(merged) || restores_old_settings(merged) {
        None
    } else {
        subject
            .proof
            .backup()
            .map(str::to_owned)
            .or(request.confirmed_backup.clone())
    };

    let incident = Incident {
        stage: Stage::Failback,
        confirmed_backup,
        binlogs_remain_on: binlogs_remain_on.map(str::to_owned),
        needs_full_backup,
        ..merged.clone()
    };
    let backup = parse_spec(&block)?;
    let changes = diff_specs(without_overlay, &backup, &incident)?;
    let affected = AffectedSet {
        storages: merged.original_storages(),
        endpoint: merged.affected.endpoint.clone(),
    };

    Ok(DesiredState {
        affected,
        backup,
        incident,
        changes,
    })
}

/// Checks that the original storage and its keys work, and warns about backups that will be
/// deleted.
pub(in crate::plan) fn check(subject: &PlanSubject, desired: &DesiredState) -> Vec<Finding> {
    let mut findings = match &subject.incident_in_base {
        Some(merged) if restores_old_secret(merged) => secret_switch_warnings(merged, subject),
        Some(merged) if restores_old_settings(merged) => {
            let message = format!(
                "the old settings of `{}` have to work before you merge this: no backup can prove them earlier. Backups made since the repair keep its settings",
                merged.affected.storages.join("`, `")
            );
            vec![Finding::warn(ids::OLD_SETTINGS, message)]
        }
        // The keys were replaced inside the same Secret.
        Some(merged) if merged.has_new_keys() => {
            let message = format!(
                "put the old keys into Secret `{}` before you merge this: the binlog collector then reads it again",
                old_secret(subject)
            );
            vec![
                check_backup_proof(subject, &desired.incident),
                Finding::warn(ids::SECRET_CONTENT, message),
            ]
        }
        // The first stage of a planned move only added a storage.
        Some(merged) if merged.action == Action::Move && !merged.writes_to_target() => Vec::new(),
        Some(merged) if merged.action == Action::Move => {
            let target_storages = merged.destination.storages.join("`, `");
            let message = format!(
                "the schedules keep their names: each new backup deletes the oldest one, first those on `{target_storages}`"
            );
            vec![
                check_backup_proof(subject, &desired.incident),
                Finding::warn(ids::RETENTION_CONTINUES, message),
            ]
        }
        Some(merged) if is_stranded(merged, subject) && subject.proof.backup().is_none() => {
            let message = format!(
                "no backup has tested `{}`, because the cluster is in state `error` and starts none: make sure that it works before you merge",
                merged.original_storages().join("`, `")
            );
            vec![Finding::warn(ids::BACKUP_NOT_CHECKED, message)]
        }
        _ => vec![check_backup_proof(subject, &desired.incident)],
    };

    findings.extend(
        subject
            .terminating_backups
            .iter()
            .map(|name| pending_deletion_warning(name, subject, &desired.incident)),
    );
    findings.extend(warn_lost_backups(subject, &desired.incident));
    findings.extend(check_pruning_resumes(subject, desired));

    findings
}

/// Warns that the original storage has returned without its data.
fn warn_lost_backups(subject: &PlanSubject, incident: &Incident) -> Option<Finding> {
    subject.has_lost_old_backup.then(|| {
        let message = format!(
            "`{}` no longer has the last backup from before the incident, so the older ones are probably lost too. The backups on `{}` may be all that is left: do not delete them early",
            incident.original_storages().join("`, `"),
            incident.destination.target
        );
        let verify = SuggestedCommand::leeward(Subcommand::Backups)
            .flag(Flag::CLUSTER, &subject.current.id)
            .append(&subject.access_flags)
            .switch(Flag::READ_SECRETS)
            .switch(Flag::VERIFY);
        Finding::warn(ids::BACKUP_DAMAGED, message).hint(verify)
    })
}

/// Warns about a Backup whose deletion was blocked by the outage, and can now finish.
fn pending_deletion_warning(name: &str, subject: &PlanSubject, incident: &Incident) -> Finding {
    let storages = incident.original_storages().join("`, `");
    let message = format!(
        "Backup `{name}` is being deleted: once `{storages}` works again, its data is deleted too unless you keep it"
    );
    let keep_data = SuggestedCommand::kubectl("patch")
        .operand("pxc-backup")
        .operand(name)
        .flag(
            "-n",
            ArgumentValue::known_or(subject.current.id.namespace.as_ref(), "NAMESPACE"),
        )
        .flag("--type", "merge")
        .flag("-p", r#"{"metadata":{"finalizers":null}}"#);

    Finding::warn(ids::BACKUP_ENDING, message).hint(keep_data)
}

/// Returns the Secret that the storage had before the incident.
fn old_secret(subject: &PlanSubject) -> &str {
    let storage = subject
        .without_overlay
        .backup
        .storages
        .get(&subject.storage);
    storage
        .and_then(Storage::credentials_secret)
        .unwrap_or_default()
}

/// Warns that both the old and the new Secret need working keys.
fn secret_switch_warnings(merged: &Incident, subject: &PlanSubject) -> Vec<Finding> {
    let new_secret = &merged.destination.target;
    let old_secret = old_secret(subject);
    let content_message = format!(
        "Secret `{}` needs working keys before you merge this: no backup can prove them earlier",
        Resolved::new(old_secret)
    );
    let keep_message = format!(
        "keep Secret `{new_secret}` with working keys as long as any Backup uses it (new backups use `{old_secret}`)"
    );

    vec![
        Finding::warn(ids::SECRET_CONTENT, content_message),
        Finding::warn(ids::OLD_SECRET, keep_message),
    ]
}

/// Reports the backup that shows that the original storage works, or refuses if there is none.
fn check_backup_proof(subject: &PlanSubject, incident: &Incident) -> Finding {
    let merged = subject.incident_in_base.as_ref().unwrap_or(incident);
    let original_storages = failback_proof_storages(merged, &subject.current.backup).join("`, `");
    let test_backup = proof_command(subject, merged);

    match (&subject.proof, &incident.confirmed_backup) {
        (BackupProof::Refuted { message }, _) => {
            Finding::refuse(ids::UNCONFIRMED, message.as_str()).hint(test_backup)
        }
        (BackupProof::Unchecked, None) => {
            let message = format!(
                "no successful full backup is known on `{original_storages}` since the incident"
            );
            Finding::refuse(ids::UNCONFIRMED, message).hint(test_backup)
        }
        (BackupProof::Unchecked, Some(name)) => {
            let message = format!(
                "assuming that Backup `{name}` succeeded on `{original_storages}`: no access to the cluster to check it"
            );
            Finding::note(ids::BACKUP_NOT_CHECKED, message)
        }
        (
            BackupProof::Verdict {
                backup, storage, ..
            }
            | BackupProof::Seen { backup, storage },
            _,
        ) => Finding::note(
            ids::BACKUP_VERIFIED,
            format!("Backup `{backup}` succeeded on `{storage}`"),
        ),
    }
}
