//! Commands that several findings suggest.

use crate::model::incident::{Action, Incident, IncidentCluster, Stage};
use crate::model::repair::{RepairSettings, RepairedSetting};
use crate::suggestion::{ArgumentValue, Flag, Subcommand, SuggestedCommand, placeholder};

/// Returns the command that proposes stage `protect` of an incident again. It needs no `--storage`
/// and no `--to`, because the incident records both.
pub(crate) fn protect_command(incident: &Incident) -> SuggestedCommand {
    // For a key rotation, the target is the new Secret, or empty if the Secret keeps its name.
    let has_new_secret =
        incident.action == Action::Rotate && !incident.destination.target.is_empty();

    SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::INCIDENT, &incident.id)
        .flag(Flag::CLUSTER, incident.cluster.to_selector())
        .optional_flag(
            Flag::CREDENTIALS_SECRET,
            has_new_secret.then_some(&incident.destination.target),
        )
}

/// Returns the command that proposes the current stage of an incident again, which restores its
/// overlay.
pub fn repair_command(incident: &Incident) -> SuggestedCommand {
    if incident.stage == Stage::Protect {
        return protect_command(incident);
    }

    SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::INCIDENT, &incident.id)
        .flag(Flag::STAGE, incident.stage.as_str())
        .flag(Flag::CLUSTER, incident.cluster.to_selector())
        .optional_flag(Flag::CONFIRMED_BACKUP, incident.confirmed_backup.as_ref())
}

/// Returns the command that disables the key which a rotation has replaced.
pub(crate) fn revoke_command(incident: &Incident) -> SuggestedCommand {
    let storage = incident.affected.storages.first();
    let new_key = incident.cause.new_key.as_ref();
    let needs_key_file = new_key.is_none_or(|key| !key.names_old_keys);
    SuggestedCommand::leeward(Subcommand::Key)
        .flag(Flag::STORAGE, ArgumentValue::known_or(storage, "NAME"))
        .optional_flag(
            Flag::CREDENTIALS,
            needs_key_file.then(|| placeholder("FILE")),
        )
        .flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))
        .switch(Flag::REVOKE)
}

/// Returns the command that plans an incident again after its failback. For a key rotation,
/// `target` is the new Secret, or empty if the Secret keeps its name. Only a repair has `settings`.
pub fn new_incident_command(
    action: Action,
    storage: &str,
    target: &str,
    settings: &[RepairedSetting],
) -> SuggestedCommand {
    let has_new_secret = action == Action::Rotate && !target.is_empty();

    SuggestedCommand::leeward(Subcommand::Plan)
        .flag(Flag::ACTION, action.as_str())
        .flag(Flag::STORAGE, storage)
        .optional_flag(Flag::CREDENTIALS_SECRET, has_new_secret.then_some(target))
        .append(&RepairSettings::from_recorded(settings).to_flags())
}

pub(super) fn failback_command(incident: &Incident) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::INCIDENT, &incident.id)
        .flag(Flag::STAGE, Stage::Failback.as_str())
        .flag(Flag::CLUSTER, incident.cluster.to_selector())
}

/// Returns the command that opens a new incident to move backups from a buffer of volumes to S3.
pub(super) fn leave_buffer_command(buffer: &Incident) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::CLUSTER, buffer.cluster.to_selector())
        .flag(
            Flag::STORAGE,
            ArgumentValue::known_or(buffer.destination.storages.first(), "STORAGE"),
        )
        .flag(Flag::TO, placeholder("TARGET"))
}

pub(super) fn test_backup_command(
    incident_id: &str,
    cluster: &IncidentCluster,
) -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Verify)
        .flag(Flag::INCIDENT, incident_id)
        .flag(Flag::CLUSTER, cluster.to_selector())
        .switch(Flag::TEST_BACKUP)
}
