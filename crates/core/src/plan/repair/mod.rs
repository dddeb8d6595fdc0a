//! Edits a backup spec for a repair, which changes settings of existing storages or of the binlog
//! collector. Buckets and prefixes stay the same.
//!
//! A repair can be proposed again after its merge, with other values or more settings. The overlay
//! then keeps the settings that the new request does not name.

mod address;
mod collector;
mod evidence;
mod scope;

use serde_json::Value;

use super::affected::AffectedSet;
use super::binlogs::BinlogDestination;
use super::desired::{BackupDraft, parse_spec};
use super::request::PlanSubject;
use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Stage;
use crate::model::repair::RepairedSetting;
use crate::model::setting::Setting;
use crate::model::version::Quirk;
use crate::suggestion::{Flag, Hint};
pub(crate) use address::OtherServer;
pub use address::{find_other_server, has_same_host};
pub(super) use collector::{CollectorDecision, collector_settings_differ, decide_for_collector};
pub use evidence::{AddressEvidence, ClusterReadiness, ReadinessSource, RepairFacts};
pub use scope::{depends_on_bucket, shares_setting, would_change};

/// Edits the draft for the requested settings. `affected` has the storages on the endpoint, and is
/// narrowed to those that the settings concern.
pub(super) fn repair_settings(
    subject: &PlanSubject,
    affected: &mut AffectedSet,
    mut draft: BackupDraft,
) -> Result<BackupDraft, Finding> {
    let original = &subject.without_overlay.backup;
    let mut settings = subject
        .incident_in_base
        .as_ref()
        .map_or_default(|merged| merged.settings.clone());
    let mut concerned = subject
        .incident_in_base
        .as_ref()
        .map_or_default(|merged| merged.affected.storages.clone());

    for (field, value) in subject.repair.settings.iter() {
        refuse_inapplicable(subject, affected, field)?;
        let storages = scope::select_storages(original, &subject.storage, affected, field);
        concerned.extend(storages.iter().cloned());
        record(&mut settings, field, value, storages);
    }

    settings.retain(|setting| !setting.is_in_effect(original));
    if settings.is_empty() {
        return Err(nothing_to_change(subject));
    }
    for setting in &settings {
        setting.apply(original, &mut draft.block);
    }

    concerned.retain(|name| original.storages.contains_key(name));
    concerned.sort();
    concerned.dedup();
    affected.storages = concerned;
    // Backups stay where they are, so the affected storages are also the destination.
    draft.destination.storages.clone_from(&affected.storages);
    draft.settings = settings;

    let repaired = parse_spec(&draft.block)?;
    if let Some(binlogs) = BinlogDestination::find(subject)
        && decide_for_collector(subject, affected, &repaired).pauses()
    {
        binlogs
            .storage
            .clone_into(&mut draft.destination.binlog_storage);
        draft.block["pitr"]["enabled"] = Value::Bool(false);
    }

    Ok(draft)
}

/// Returns whether the request has a value that the deployed cluster lacks.
pub(super) fn has_new_values(subject: &PlanSubject) -> bool {
    would_change(
        &subject.repair.settings,
        &subject.current.backup,
        &subject.storage,
    )
}

/// Adds a setting, which replaces the earlier values that the same storages had for it.
fn record(settings: &mut Vec<RepairedSetting>, field: Setting, value: &str, storages: Vec<String>) {
    let mut storages = if field.is_of_collector() {
        Vec::new()
    } else {
        storages
    };

    for earlier in settings.iter_mut().filter(|earlier| earlier.field == field) {
        if earlier.value == value {
            storages.append(&mut earlier.storages);
        }
        earlier.storages.retain(|name| !storages.contains(name));
    }
    settings.retain(|earlier| earlier.field != field || !earlier.storages.is_empty());

    storages.sort();
    storages.dedup();
    settings.push(RepairedSetting {
        field,
        value: value.to_owned(),
        storages,
    });
    settings.sort_by(|a, b| (a.field, &a.storages).cmp(&(b.field, &b.storages)));
}

/// Refuses a setting that the operator or the selected storage does not have.
fn refuse_inapplicable(
    subject: &PlanSubject,
    affected: &AffectedSet,
    field: Setting,
) -> Result<(), Finding> {
    let backup = &subject.without_overlay.backup;
    let storage = &backup.storages[&subject.storage];
    let name = field.as_str();

    if field.is_of_collector() {
        refuse_without_collector(subject, backup, affected, field)?;
    } else if !storage.has_s3_settings() {
        let message = format!(
            "leeward repairs `{name}` only in the `s3` settings of a storage, and `{}` has none",
            storage.name
        );
        return Err(Finding::refuse(ids::SETTING_INAPPLICABLE, message));
    }

    refuse_unknown_field(subject, field)
}

fn refuse_without_collector(
    subject: &PlanSubject,
    backup: &BackupSpec,
    affected: &AffectedSet,
    field: Setting,
) -> Result<(), Finding> {
    let name = field.as_str();
    match BinlogDestination::find(subject) {
        Some(binlogs) if affected.contains(binlogs.storage) => Ok(()),
        Some(binlogs) => {
            let message = format!(
                "`{name}` belongs to the binlog collector, which writes to `{}`, not to `{}`",
                binlogs.storage, subject.storage
            );
            let hint = backup
                .storages
                .contains_key(binlogs.storage)
                .then(|| Hint::flag(Flag::STORAGE, binlogs.storage));
            Err(Finding::refuse(ids::SETTING_INAPPLICABLE, message).optional_hint(hint))
        }
        None => {
            let message = format!(
                "`{name}` belongs to the binlog collector, and point-in-time recovery is off"
            );
            Err(Finding::refuse(ids::SETTING_INAPPLICABLE, message))
        }
    }
}

/// Refuses a field that the CRD would prune, or that the cluster's `crVersion` ignores.
fn refuse_unknown_field(subject: &PlanSubject, field: Setting) -> Result<(), Finding> {
    let rules = subject.rules;
    let Some(required) = rules.version_required_for(field.key()) else {
        return Ok(());
    };

    let (component, actual) = if rules.crd_has_field(field.key()) {
        ("crVersion", rules.cr_version)
    } else {
        ("operator", rules.operator)
    };
    let message = format!(
        "`{}` needs {component} {required} or newer, and the cluster has {actual}",
        field.as_str()
    );
    let id = if field == Setting::CaBundle {
        ids::CA_DROPPED
    } else {
        ids::FIELD_DROPPED
    };

    let hint = if field == Setting::CollectorTimeout
        && rules.has_quirk(Quirk::CollectorSkipsStorageCheck)
    {
        "the collector of this version has no time limit: diagnose it again".to_owned()
    } else if component == "operator" {
        "upgrade the operator; if it is newer already, add --operator-version".to_owned()
    } else {
        format!("crVersion: {required}")
    };
    Err(Finding::refuse(id, message).hint(hint))
}

fn nothing_to_change(subject: &PlanSubject) -> Finding {
    let values: Vec<String> = subject
        .repair
        .settings
        .iter()
        .map(|(field, value)| format!("`{}: {value}`", field.as_str()))
        .collect();
    let values = values.join(", ");

    match &subject.incident_in_base {
        None => Finding::refuse(
            ids::NOTHING_TO_CHANGE,
            format!("`{}` already has {values}", subject.storage),
        ),
        Some(merged) if values.is_empty() => {
            let message = format!("the manifests have all values of incident `{}`", merged.id);
            Finding::refuse(ids::NOTHING_TO_CHANGE, message)
                .hint(Hint::flag(Flag::STAGE, Stage::Cleanup.as_str()))
        }
        Some(merged) => {
            let message = format!(
                "the manifests have {values}, so incident `{}` would change nothing: undo it instead",
                merged.id
            );
            Finding::refuse(ids::NOTHING_TO_CHANGE, message)
                .hint(super::hints::failback_command(merged))
        }
    }
}
