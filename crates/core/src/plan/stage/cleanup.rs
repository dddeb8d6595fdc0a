//! Stage `cleanup` moves an incident's changes from its overlay (leeward's kustomize patch) into
//! the user's own manifests, so that the overlay can be deleted.
//!
//! The only change to the running cluster is the removal of storages that no schedule and no Backup
//! needs any more.

use std::collections::BTreeSet;

use super::protect::new_incident;
use crate::backups::{BackupVolume, describe_volumes};
use crate::lifecycle::{CleanupFacts, IncidentState, StepBeforeCleanup, step_before_cleanup};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Incident, IncidentTarget, Stage};
use crate::plan::ClusterPlan;
use crate::plan::affected::AffectedSet;
use crate::plan::changes::{BackupChange, StorageRole, diff_specs};
use crate::plan::desired::{BackupDraft, DesiredState, parse_spec};
use crate::plan::hints::leave_buffer_command;
use crate::plan::leftovers::script_command;
use crate::plan::request::{PlanSubject, StageRequest, StorageScope};
use crate::redact::Resolved;
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    let current = &subject.current.backup;
    if let Some(merged) = &subject.incident_in_base {
        refuse_unfinished(merged, subject)?;
    }

    // Of the storages that backups moved away from, find those that nothing writes to.
    let vacated = find_vacated_storages(request.scope, subject)?;
    let unused: Vec<String> = vacated
        .iter()
        .filter(|name| !current.uses(name))
        .cloned()
        .collect();

    // Remove all of them or none, because a Backup on one can need the binlogs on another.
    let may_have_backups = match &subject.live_backups {
        Some(backups) => (backups.iter()).any(|backup| vacated.contains(&backup.storage)),
        None => true,
    };
    let removed: &[String] = if may_have_backups { &[] } else { &unused };

    if must_remove_all(subject) && removed.len() < unused.len() {
        return Err(kept_storages_refusal(subject, &unused, &vacated));
    }

    let mut block = current.value.clone();
    if let Some(storages) = block["storages"].as_object_mut() {
        storages.retain(|name, _| !removed.contains(name));
    }

    let endpoint = current
        .storages
        .get(&subject.storage)
        .map_or_default(Storage::endpoint);
    let affected = AffectedSet {
        storages: unused.clone(),
        endpoint,
    };

    // A cleanup without an incident still needs a record, so it gets one that moves nothing.
    let draft = || BackupDraft {
        block: block.clone(),
        destination: IncidentTarget::default(),
        moved_schedules: Vec::new(),
        settings: Vec::new(),
    };
    let mut incident = subject
        .incident_in_base
        .clone()
        .unwrap_or_else(|| new_incident(request, subject, &affected, draft()));

    for earlier in &subject.underlying_incidents {
        refuse_unfinished(earlier, subject)?;
        // The earlier incident ends too, so this one takes over its changes.
        incident.schedules.extend(earlier.schedules.iter().cloned());
        incident.settings.extend(earlier.settings.iter().cloned());
        incident.destination.storages.extend(
            earlier
                .destination
                .storages
                .iter()
                .chain([&earlier.destination.binlog_storage])
                .cloned(),
        );
    }

    // The manifests get everything that the overlay changed, except the removed storages.
    let mut changes = diff_specs(&subject.without_overlay.backup, current, &incident)?;
    changes.retain(
        |change| !matches!(change, BackupChange::AddStorage { name, .. } if removed.contains(name)),
    );
    changes.extend(
        removed
            .iter()
            .map(|name| BackupChange::RemoveStorage { name: name.clone() }),
    );

    Ok(DesiredState {
        affected,
        backup: parse_spec(&block)?,
        incident,
        changes,
    })
}

/// Returns whether the cleanup has to remove all unused storages, or else be refused. After a
/// failback, or without an incident, removing storages is all that this stage does.
fn must_remove_all(subject: &PlanSubject) -> bool {
    let merged = subject.incident_in_base.as_ref();
    merged.is_none_or(|merged| merged.stage == Stage::Failback)
}

impl PlanSubject {
    /// Returns the storages that a cleanup can remove only after their Backups are deleted.
    pub fn vacated_storages(&self, scope: StorageScope) -> Vec<String> {
        find_vacated_storages(scope, self).unwrap_or_default()
    }
}

/// Changes a cleanup plan so that it removes no storage. `current` is the backup spec with the
/// overlay.
pub fn keep_storages(plan: &mut ClusterPlan, current: &BackupSpec) {
    plan.changes
        .retain(|change| !matches!(change, BackupChange::RemoveStorage { .. }));

    // A storage that the plan would have removed may exist only in an overlay. Cleanup deletes the
    // overlay, so the storage has to be added to the user's manifests.
    for Storage { name, value } in current.storages.values().cloned() {
        let was_to_be_removed = !plan.desired_spec.storages.contains_key(&name);
        let is_in_manifests = plan.cluster.backup.storages.contains_key(&name);
        if was_to_be_removed && !is_in_manifests {
            plan.changes.push(BackupChange::AddStorage {
                name,
                value,
                role: StorageRole::Backups,
            });
        }
    }

    plan.desired_spec.clone_from(current);
    plan.changes_on_merge.clear();
    plan.findings
        .retain(|finding| finding.id != ids::SECRET_UNUSED);
}

/// Refuses to make a temporary state permanent. This checks the current spec, which a later
/// incident may have changed.
fn refuse_unfinished(merged: &Incident, subject: &PlanSubject) -> Result<(), Finding> {
    let without_overlay = &subject.without_overlay.backup;
    let current = &subject.current.backup;
    let is_in_use = |storages: &[String]| {
        storages
            .iter()
            .any(|name| current.schedules_on(name).next().is_some())
    };
    let facts = CleanupFacts {
        uses_original_storage: is_in_use(&merged.affected.storages),
        uses_target: is_in_use(&merged.destination.storages),
        are_redirected_binlogs_off: merged.redirects_binlogs() && !current.pitr.enabled,
    };

    // PITR does not count as paused if the user's own manifests have turned it off since.
    let is_paused_by_overlay = without_overlay.pitr.enabled && !current.pitr.enabled;
    let state = IncidentState::new(merged, !is_paused_by_overlay);
    let Some(step) = step_before_cleanup(state, facts) else {
        return Ok(());
    };

    // The hint has to name the incident if it is not the one that the user asked to clean up.
    let is_requested = subject
        .incident_in_base
        .as_ref()
        .is_some_and(|requested| requested.id == merged.id);
    let other_incident = if is_requested { None } else { Some(&merged.id) };
    let stage_hint = |stage: Stage| {
        Hint::Flags(
            Arguments::new()
                .optional_flag(Flag::INCIDENT, other_incident)
                .flag(Flag::STAGE, stage.as_str()),
        )
    };

    let (message, hint) = match step {
        StepBeforeCleanup::ResumePitr => (
            "point-in-time recovery is still off: stage resume comes first",
            stage_hint(Stage::Resume),
        ),
        StepBeforeCleanup::FinishMove => (
            "the backups have not moved yet: stage resume comes first",
            stage_hint(Stage::Resume),
        ),
        StepBeforeCleanup::FinishFailback => (
            "point-in-time recovery is still off: stage failback turns it on after a backup at home",
            stage_hint(Stage::Failback),
        ),
        StepBeforeCleanup::ReturnBinlogs => (
            "binlogs still go to the storage of the incident: a second failback returns them",
            stage_hint(Stage::Failback),
        ),
        StepBeforeCleanup::LeaveBuffer => (
            "backups still go to volumes: move them to S3 first",
            leave_buffer_command(merged).into(),
        ),
    };

    Err(Finding::refuse(ids::CLEANUP_EARLY, message).hint(hint))
}

/// Returns the storages that backups moved away from: the original ones or, after a failback, those
/// of the target. Without an incident, these are the storages that the user selected.
fn find_vacated_storages(
    scope: StorageScope,
    subject: &PlanSubject,
) -> Result<Vec<String>, Finding> {
    let current = &subject.current.backup;
    let is_vacated = |name: &String| match &subject.incident_in_base {
        // Backups have left the storages that the overlay added.
        Some(merged) if merged.stage == Stage::Failback => {
            !subject.without_overlay.backup.storages.contains_key(name)
        }
        // Backups have left the original storages of this incident and of those that it builds on.
        Some(merged) => subject
            .underlying_incidents
            .iter()
            .chain([merged])
            .any(|incident| {
                !incident.action.is_in_place()
                    && (incident.affected.storages.contains(name)
                        || incident.pitr.original_storage == *name)
            }),
        None if scope == StorageScope::OnlyStorage => *name == subject.storage,
        None => {
            subject.current.storage_server(&subject.storage)
                == Some(subject.current.server_of(&current.storages[name]))
        }
    };

    let vacated: Vec<String> = current
        .storages
        .keys()
        .filter(|name| is_vacated(name))
        .cloned()
        .collect();
    if subject.incident_in_base.is_some() {
        return Ok(vacated);
    }

    if let Some(used) = vacated.iter().find(|name| current.uses(name)) {
        let status = SuggestedCommand::leeward(Subcommand::Status);
        return Err(
            Finding::refuse(ids::STORAGE_USED, format!("backups still go to `{used}`"))
                .hint(status),
        );
    }

    if vacated.is_empty() {
        return Err(Finding::refuse(
            ids::STORAGE_MISSING,
            format!("the cluster has no storage `{}`", subject.storage),
        ));
    }

    Ok(vacated)
}

/// Reports storages that have to stay, Secrets that become unused, and other incidents that end
/// with this one.
pub(in crate::plan) fn check(
    request: &StageRequest,
    subject: &PlanSubject,
    desired: &DesiredState,
) -> Vec<Finding> {
    let before = &subject.current.backup.storages;
    let after = &desired.backup.storages;
    let remaining: Vec<String> = desired
        .affected
        .storages
        .iter()
        .filter(|name| after.contains_key(*name))
        .cloned()
        .collect();

    let mut findings = Vec::new();
    if !remaining.is_empty() {
        let vacated = find_vacated_storages(request.scope, subject).unwrap_or_default();
        findings.push(kept_storages_finding(subject, &remaining, &vacated));
    }

    let secrets_before: BTreeSet<&str> = before
        .values()
        .filter_map(Storage::credentials_secret)
        .collect();
    let secrets_after: BTreeSet<&str> = after
        .values()
        .filter_map(Storage::credentials_secret)
        .collect();

    for secret in secrets_before.difference(&secrets_after) {
        let message = format!(
            "no storage of this cluster uses Secret `{}` now: keep it if a target in leeward.yaml names it, or if you may restore from that storage",
            Resolved::new(secret)
        );
        findings.push(Finding::note(ids::SECRET_UNUSED, message));
    }

    for earlier in &subject.underlying_incidents {
        let message = format!(
            "this incident builds on earlier ones, so `{}` ends too",
            earlier.id
        );
        findings.push(Finding::warn(ids::INCIDENT_ENDS_TOO, message));
    }

    findings
}

/// Explains why `storages` stay in the manifests: a `vacated` storage has, or may have, Backups.
fn kept_storages_finding(
    subject: &PlanSubject,
    storages: &[String],
    vacated: &[String],
) -> Finding {
    let names = storages.join("`, `");
    let Some(backups) = &subject.live_backups else {
        let message = format!("storages stay, because their Backups were not read: `{names}`");
        let (message, hint) = match &subject.backup_count_error {
            Some(reason) => (
                format!("{message}; {}", reason.message),
                reason.hint.clone(),
            ),
            None => (
                message,
                Some(Hint::flag(Flag::CONTEXT, placeholder("NAME"))),
            ),
        };
        return Finding::warn(ids::BACKUPS_NOT_READ, message).optional_hint(hint);
    };

    let held = || (backups.iter()).filter(|backup| vacated.contains(&backup.storage));
    let subject_and_verb = match held().count() {
        1 => "1 Backup still needs".to_owned(),
        count => format!("{count} Backups still need"),
    };
    let noun = if storages.len() == 1 {
        "storage"
    } else {
        "storages"
    };
    let volumes: Vec<BackupVolume> = held()
        .filter_map(|backup| BackupVolume::from_backup(backup, &subject.current.backup))
        .collect();
    let volumes = describe_volumes(&volumes).map_or_default(|volumes| format!(", and {volumes}"));
    let message = format!("{subject_and_verb} the {noun} `{names}`{volumes}");

    let held_storages: BTreeSet<&String> = held().map(|backup| &backup.storage).collect();
    let list_backups =
        SuggestedCommand::leeward(Subcommand::Backups).flag(Flag::CLUSTER, &subject.current.id);
    let list_backups = (held_storages.into_iter())
        .fold(list_backups, |command, name| {
            command.flag(Flag::STORAGE, name)
        })
        .append(&subject.access_flags);

    Finding::warn(ids::BACKUPS_HELD, message).hint(list_backups)
}

/// Refuses a cleanup that has nothing to do but remove `storages`.
/// [`ClusterPlan::explain_held_backups`] adds whether their Backups may go.
fn kept_storages_refusal(
    subject: &PlanSubject,
    storages: &[String],
    vacated: &[String],
) -> Finding {
    let refusal = Finding {
        level: Level::Refuse,
        ..kept_storages_finding(subject, storages, vacated)
    };
    if subject.live_backups.is_none() {
        return refusal;
    }
    refusal.hint(script_command(&subject.current.id, &subject.access_flags))
}
