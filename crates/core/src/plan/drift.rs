//! Finds backups that go to the old storage although a merged incident moved them.
//!
//! An incident is the record in Git of one recovery. Its stage `protect` adds the new storages, and
//! `resume` completes the switch. A later edit of the user's manifests can override either.

use std::collections::BTreeSet;

use super::hints::protect_command;
use super::incident_id::next_id;
use crate::model::backup::{BackupSpec, Schedule};
use crate::model::backup_source::BackupSource;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Incident, Stage};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand};

/// Returns a schedule that the incident moved, and that writes to the old storage again.
///
/// A schedule does not count if a later one of `cluster_incidents` moved it back on purpose.
pub(crate) fn find_returned_schedule<'a>(
    incident: &Incident,
    backup: &'a BackupSpec,
    cluster_incidents: &[Incident],
) -> Option<&'a Schedule> {
    let mut schedules = backup.schedules.iter();
    schedules.find(|schedule| {
        was_moved_by(incident, schedule) && is_on_old_storage(incident, schedule, cluster_incidents)
    })
}

/// Warns about each schedule that was added on the old storage after the incident moved the others.
pub fn check_added_schedules(
    incident: &Incident,
    backup: &BackupSpec,
    cluster_incidents: &[Incident],
) -> Vec<Finding> {
    let is_added = |schedule: &&Schedule| {
        !was_moved_by(incident, schedule)
            && is_on_old_storage(incident, schedule, cluster_incidents)
    };
    let warn = |schedule: &Schedule| {
        let message = format!(
            "schedule `{}` of `{}` still writes to `{}`, which incident `{}` left",
            schedule.name,
            incident.cluster.to_selector(),
            schedule.storage,
            incident.id
        );
        Finding::warn(ids::SCHEDULE_LEFT_BEHIND, message).hint(suggest_move(
            incident,
            schedule,
            cluster_incidents,
        ))
    };

    backup.schedules.iter().filter(is_added).map(warn).collect()
}

/// Returns whether `storage` has a schedule that the incident has not moved, and can no longer move
/// because its stage protect is over.
pub fn needs_new_incident(incident: &Incident, backup: &BackupSpec, storage: &str) -> bool {
    let mut schedules = backup.schedules_on(storage);
    incident.stage == Stage::Resume
        && incident.action.is_outage()
        && schedules.any(|schedule| !was_moved_by(incident, schedule))
}

/// Warns while the binlogs that a failback has held back still go to the incident's storage.
pub fn check_binlogs_away(incident: &Incident, backup: &BackupSpec) -> Option<Finding> {
    let storage = incident.binlogs_remain_on.as_deref()?;
    let message = format!(
        "the binlogs of `{}` still go to `{storage}`: keep that storage until a second failback returns them to `{}`",
        incident.cluster.to_selector(),
        incident.pitr.original_storage
    );

    (backup.active_pitr_storage() == Some(storage))
        .then(|| Finding::warn(ids::BINLOGS_AWAY, message))
}

/// Warns if the schedules that an incident has copied from a lower layer of Helm values were edited
/// there since.
pub fn check_inherited_schedules(incident: &Incident, source: &BackupSource) -> Option<Finding> {
    let recorded = incident.inherited_schedules.as_ref()?;
    if *recorded == source.inherited_schedules_digest()? {
        return None;
    }

    let message = format!(
        "the schedules of `{}` were edited after incident `{}` had copied them, so the cluster does not get the edit",
        incident.cluster.to_selector(),
        incident.id
    );
    Some(Finding::warn(ids::SCHEDULES_OVERRIDDEN, message).hint(protect_command(incident)))
}

/// Returns whether an incident at stage `resume` has lost a change that only its first stage,
/// `protect`, can make again: a new storage, the binlog destination or a moved schedule.
pub(super) fn needs_protect_again(
    incident: &Incident,
    backup: &BackupSpec,
    cluster_incidents: &[Incident],
) -> bool {
    if incident.stage != Stage::Resume {
        return false;
    }
    // A later incident has replaced these changes on purpose.
    if cluster_incidents
        .iter()
        .any(|other| other.supersedes(incident))
    {
        return false;
    }

    let destination = &incident.destination;

    // `binlog_storage` is empty if the binlogs did not move.
    let mut target_storages = destination
        .storages
        .iter()
        .chain([&destination.binlog_storage])
        .filter(|name| !name.is_empty());
    let has_lost_storage = target_storages.any(|name| !backup.storages.contains_key(name));
    let has_lost_binlogs = incident.redirects_binlogs()
        && backup.pitr.storage.as_ref() != Some(&destination.binlog_storage);

    has_lost_storage
        || has_lost_binlogs
        || find_returned_schedule(incident, backup, cluster_incidents).is_some()
}

fn was_moved_by(incident: &Incident, schedule: &Schedule) -> bool {
    incident
        .schedules
        .iter()
        .any(|moved| moved.original_name == schedule.name || moved.new_name == schedule.name)
}

/// Returns whether the schedule writes to a storage that the incident left, and that no later
/// incident has returned to.
fn is_on_old_storage(
    incident: &Incident,
    schedule: &Schedule,
    cluster_incidents: &[Incident],
) -> bool {
    // A rotation or a repair lists storages as its destination, but moves nothing.
    let has_moved_back = |other: &Incident| {
        other.opened_at > incident.opened_at
            && !other.action.is_in_place()
            && other.destination_storages().contains(&schedule.storage)
    };
    incident.writes_to_target()
        && incident.affected.storages.contains(&schedule.storage)
        && !cluster_incidents.iter().any(has_moved_back)
}

/// Returns the command that moves an added schedule to where the others are.
fn suggest_move(
    incident: &Incident,
    schedule: &Schedule,
    cluster_incidents: &[Incident],
) -> SuggestedCommand {
    // Later incidents may have moved the backups again. Follow them to the current target.
    let mut latest = incident;
    while let Some(later) = cluster_incidents
        .iter()
        .find(|later| later.writes_to_target() && later.supersedes(latest))
    {
        latest = later;
    }
    // At its first stage, proposing the incident again picks up the schedule. After that, moving
    // the schedule takes a new incident.
    if latest.id == incident.id && incident.stage == Stage::Protect {
        return protect_command(incident);
    }

    let taken_ids: BTreeSet<&str> = cluster_incidents
        .iter()
        .map(|other| other.id.as_str())
        .collect();
    SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::INCIDENT, next_id(&incident.id, &taken_ids))
        .flag(Flag::CLUSTER, incident.cluster.to_selector())
        .flag(Flag::STORAGE, &schedule.storage)
        .flag(Flag::TO, &latest.destination.target)
        .optional_flag(
            Flag::ACTION,
            (incident.action == Action::Move).then_some("move"),
        )
}
