//! Stage `protect` gets backups working again, on another storage, or with other keys or settings.
//!
//! If binlogs need a new storage or Secret, point-in-time recovery is paused until a backup has
//! shown that it works.
//!
//! The stage can be proposed again after its merge. `merged` is then the incident's record on the
//! deployed branch.

use serde_json::json;

use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{
    Action, AffectedStorages, EXPIRY_ANNOTATION, Incident, IncidentCluster, IncidentTarget,
    PitrBefore, Stage,
};
use crate::model::location::is_recorded_endpoint;
use crate::plan::affected::{AffectedSet, find_affected};
use crate::plan::binlogs::BinlogDestination;
use crate::plan::changes::diff_specs;
use crate::plan::desired::{BackupDraft, DesiredState, parse_spec};
use crate::plan::failover::move_to_target;
use crate::plan::incident_id::next_id;
use crate::plan::repair::repair_settings;
use crate::plan::request::{PlanSubject, StageRequest};
use crate::plan::rotate::rotate_keys;
use crate::suggestion::{ArgumentValue, Flag, Hint};

pub(super) fn desired_state(
    request: &StageRequest,
    subject: &PlanSubject,
) -> Result<DesiredState, Finding> {
    let without_overlay = &subject.without_overlay.backup;
    let mut affected = find_affected(request, subject)?;
    let draft = BackupDraft {
        block: without_overlay.value.clone(),
        destination: IncidentTarget::default(),
        moved_schedules: Vec::new(),
        settings: Vec::new(),
    };
    let draft = match request.action {
        Action::Rotate => rotate_keys(request, subject, &affected, draft)?,
        Action::Repair => repair_settings(subject, &mut affected, draft)?,
        Action::Failover | Action::Buffer => move_to_target(request, subject, &affected, draft)?,
        // A planned move only adds the storages at this stage. The rest follows once a backup has
        // succeeded there.
        Action::Move => {
            let mut moved_draft = move_to_target(request, subject, &affected, draft)?;
            let storages = moved_draft.block["storages"].take();

            // Undo every edit of the spec except the new storages.
            moved_draft.block.clone_from(&without_overlay.value);
            moved_draft.block["storages"] = storages;
            moved_draft
        }
    };

    let draft = annotate_key_expiry(request, subject, draft);
    refuse_other_target(subject, &draft)?;

    let backup = parse_spec(&draft.block)?;
    let incident = new_incident(request, subject, &affected, draft);
    refuse_repeated_rotation(subject, &backup, &incident)?;

    let changes = diff_specs(without_overlay, &backup, &incident)?;
    if changes.is_empty() {
        let message = "nothing in Git has to change: backups read the Secret when they start, and no binlog collector uses it";
        return Err(Finding::refuse(ids::NOTHING_TO_CHANGE, message)
            .hint("put the new keys into the Secret"));
    }

    Ok(DesiredState {
        affected,
        backup,
        incident,
        changes,
    })
}

/// Annotates each target storage with the expiry date of its key, so that `leeward status` can warn
/// in time.
///
/// If the request has no date, a date that this incident set earlier is kept. Failing that, an
/// existing annotation describes the old key, and is overwritten with `never`.
fn annotate_key_expiry(
    request: &StageRequest,
    subject: &PlanSubject,
    mut draft: BackupDraft,
) -> BackupDraft {
    // A buffer writes to volumes, which have no key, and a repair keeps the key.
    if matches!(request.action, Action::Buffer | Action::Repair) {
        return draft;
    }

    for name in draft
        .destination
        .storages
        .iter()
        .chain([&draft.destination.binlog_storage])
    {
        let Some(entry) = draft.block["storages"].get_mut(name) else {
            continue;
        };

        let merged_storage = if subject.incident_in_base.is_some() {
            subject.current.backup.storages.get(name)
        } else {
            None
        };
        let merged_date = merged_storage
            .and_then(|storage| storage.value["annotations"][EXPIRY_ANNOTATION].as_str());
        let has_old_date = entry["annotations"].get(EXPIRY_ANNOTATION).is_some();
        let date = match (request.key_expires, merged_date) {
            (Some(date), _) => date.to_string(),
            (None, Some(date)) => date.to_owned(),
            (None, None) if has_old_date => "never".to_owned(),
            (None, None) => continue,
        };

        if !entry["annotations"].is_object() {
            entry["annotations"] = json!({});
        }

        entry["annotations"][EXPIRY_ANNOTATION] = json!(date);
    }

    draft
}

/// Refuses to change the target of a merged incident. Its schedules would keep their names, so
/// retention would delete their backups on the first target (docs/internals/operator.md 5).
fn refuse_other_target(subject: &PlanSubject, draft: &BackupDraft) -> Result<(), Finding> {
    let Some(merged) = &subject.incident_in_base else {
        return Ok(());
    };

    // A repair has no target, and can extend to more storages.
    if merged.action == Action::Repair {
        return Ok(());
    }

    // For a rotation, the target is the new Secret. Repeating the rotation without that name would
    // switch back to the old Secret.
    let drops_new_secret =
        draft.destination.target.is_empty() && !merged.destination.target.is_empty();
    if merged.destination.storages == draft.destination.storages && !drops_new_secret {
        return Ok(());
    }

    let message = format!(
        "incident `{}` has already moved the backups to `{}`: another move needs a new incident",
        merged.id, merged.destination.target
    );
    let storage = ArgumentValue::known_or(merged.destination.storages.first(), "NAME");
    let new_incident = Flag::STORAGE
        .with(storage)
        .flag(Flag::INCIDENT, unused_id_after(merged, subject));
    Err(Finding::refuse(ids::INCIDENT_MOVED, message).hint(new_incident))
}

fn unused_id_after(merged: &Incident, subject: &PlanSubject) -> String {
    let others = subject.other_incidents.iter();
    let taken_ids = others.map(|incident| incident.id.as_str()).collect();
    next_id(&merged.id, &taken_ids)
}

/// Refuses a second in-place rotation in a merged incident. The annotation that restarts the binlog
/// collector holds the incident id, so it would not change.
fn refuse_repeated_rotation(
    subject: &PlanSubject,
    backup: &BackupSpec,
    incident: &Incident,
) -> Result<(), Finding> {
    let Some(merged) = &subject.incident_in_base else {
        return Ok(());
    };

    // An empty target means that there is no new Secret.
    let is_in_place = incident.action == Action::Rotate
        && incident.destination.target.is_empty()
        && merged.destination.target.is_empty();
    let is_repeat =
        is_in_place && diff_specs(&subject.current.backup, backup, incident)?.is_empty();
    if !is_repeat {
        return Ok(());
    }

    let message = format!(
        "incident `{}` has already rotated the keys: another rotation needs a new incident",
        merged.id
    );

    Err(Finding::refuse(ids::ROTATION_DONE, message)
        .hint(Hint::flag(Flag::INCIDENT, unused_id_after(merged, subject))))
}

/// Returns the content of `incident.yaml` at stage `protect`.
pub(super) fn new_incident(
    request: &StageRequest,
    subject: &PlanSubject,
    affected: &AffectedSet,
    draft: BackupDraft,
) -> Incident {
    let cluster = &subject.without_overlay;
    // Keep the endpoint of the merged record if the new one is only spelled differently.
    let recorded_endpoint = subject
        .incident_in_base
        .as_ref()
        .map(|merged| &merged.affected.endpoint)
        .filter(|recorded| is_recorded_endpoint(recorded, &affected.endpoint));

    Incident {
        api_version: "leeward/v1".to_owned(),
        kind: "Incident".to_owned(),
        id: request.incident.to_string(),
        stage: Stage::Protect,
        action: request.action,
        cause: request.cause.clone(),
        opened_at: request.opened_at.clone(),
        cluster: IncidentCluster {
            root: cluster.id.root.as_str().to_owned(),
            // Keep the recorded namespace, because branches and verdicts identify the incident by
            // it.
            namespace: match &subject.incident_in_base {
                Some(merged) => merged.cluster.namespace.clone(),
                None => cluster.id.namespace.clone().unwrap_or_default(),
            },
            name: cluster.id.name.clone(),
            cr_version: cluster.cr_version.clone().unwrap_or_default(),
        },
        affected: AffectedStorages {
            storages: affected.storages.clone(),
            endpoint: recorded_endpoint.unwrap_or(&affected.endpoint).clone(),
        },
        destination: draft.destination,
        schedules: draft.moved_schedules,
        pitr: PitrBefore {
            was_enabled: BinlogDestination::find(subject).is_some(),
            original_storage: cluster.backup.pitr.storage.clone().unwrap_or_default(),
        },
        settings: draft.settings,
        confirmed_backup: None,
        binlogs_remain_on: None,
        needs_full_backup: false,
        inherited_schedules: None,
    }
}
