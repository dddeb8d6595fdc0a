//! Edits a backup spec for new access keys. The storage locations stay the same.
//!
//! If the Secret is updated in place, only the binlog collector has to restart, because backups
//! read the Secret when they start (docs/internals/operator.md 8). With a new Secret, or a key that
//! has yet to reach its Secret, point-in-time recovery (PITR) is paused until stage `resume`.

use serde_json::{Value, json};

use super::affected::AffectedSet;
use super::binlogs::BinlogDestination;
use super::desired::BackupDraft;
use super::request::{PlanSubject, StageRequest};
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::REVISION_ANNOTATION;
use crate::suggestion::{Flag, Hint};

/// Edits the draft for the keys in `request.new_secret`, or else for new keys in the same Secret.
pub(super) fn rotate_keys(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    mut draft: BackupDraft,
) -> Result<BackupDraft, Finding> {
    refuse_inline_keys(subject, affected)?;

    let storage = &subject.without_overlay.backup.storages[&subject.storage];
    let Some(old_secret) = storage.credentials_secret() else {
        let message = format!(
            "storage `{}` has no Secret: its keys come from the node's role",
            storage.name
        );
        return Err(Finding::refuse(ids::SECRET_ABSENT, message));
    };

    // Backups stay where they are, so the affected storages are also the destination.
    draft.destination.storages.clone_from(&affected.storages);
    match request.new_secret.as_deref() {
        Some(new_secret) if new_secret != old_secret => {
            Ok(switch_secret(subject, affected, new_secret, draft))
        }
        _ if request.cause.new_key.is_some() => {
            Ok(await_new_key(request, subject, affected, draft))
        }
        _ => Ok(restart_collector(request, subject, affected, draft)),
    }
}

/// Refuses a rotation if a storage's key is written in the Helm values. The chart deletes the
/// Secret of a key that is removed from the values, and old backups need that Secret.
fn refuse_inline_keys(subject: &PlanSubject, affected: &AffectedSet) -> Result<(), Finding> {
    let source = &subject.without_overlay.backup_source;
    let Some(storage) = (affected.storages.iter()).find(|storage| source.has_inline_keys(storage))
    else {
        return Ok(());
    };

    let message = format!(
        "the key of storage `{storage}` is in the Helm values, and the chart owns its Secret: \
         replace the key in the values, or fail over to a new storage"
    );
    Err(Finding::refuse(ids::HELM_INLINE_KEYS, message).hint(Hint::flag(Flag::ACTION, "failover")))
}

/// Restarts the binlog collector, if it is affected, by changing an annotation on its storage.
fn restart_collector(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    mut draft: BackupDraft,
) -> BackupDraft {
    if let Some(storage) = subject
        .without_overlay
        .backup
        .active_pitr_storage()
        .filter(|name| affected.contains(name))
    {
        annotate_revision(request, storage, &mut draft);
    }

    draft
}

/// Stops the collector until stage `resume`, because a Secret can change long after the cluster: a
/// controller has to unseal it, or another Kustomization applies it.
fn await_new_key(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    mut draft: BackupDraft,
) -> BackupDraft {
    let binlog_storage = pause_collector(subject, affected, &mut draft);
    // Without a collector, the annotation is the only sign in the cluster that the merge is applied.
    annotate_revision(
        request,
        binlog_storage.unwrap_or(&subject.storage),
        &mut draft,
    );
    draft
}

fn annotate_revision(request: &StageRequest, storage: &str, draft: &mut BackupDraft) {
    let entry = &mut draft.block["storages"][storage];
    if !entry.get("annotations").is_some_and(Value::is_object) {
        entry["annotations"] = json!({});
    }
    entry["annotations"][REVISION_ANNOTATION] = json!(request.incident.as_str());
}

/// Pauses PITR if it uses an affected storage, and returns that storage.
fn pause_collector<'a>(
    subject: &'a PlanSubject,
    affected: &AffectedSet,
    draft: &mut BackupDraft,
) -> Option<&'a str> {
    let storage = BinlogDestination::find(subject)?.storage;
    if !affected.contains(storage) {
        return None;
    }
    storage.clone_into(&mut draft.destination.binlog_storage);
    draft.block["pitr"]["enabled"] = Value::Bool(false);
    Some(storage)
}

/// Points the affected storages at the new Secret, and pauses PITR if it uses one of them.
fn switch_secret(
    subject: &PlanSubject,
    affected: &AffectedSet,
    new_secret: &str,
    mut draft: BackupDraft,
) -> BackupDraft {
    let storage_type = |name: &str| {
        subject
            .without_overlay
            .backup
            .storages
            .get(name)
            .map_or_default(Storage::kind)
    };

    for name in &affected.storages {
        // The settings are in a block that is named after the type, such as `s3`.
        draft.block["storages"][name][storage_type(name)]["credentialsSecret"] = json!(new_secret);
    }

    // A rotation records the new Secret as its target.
    new_secret.clone_into(&mut draft.destination.target);
    pause_collector(subject, affected, &mut draft);

    draft
}
