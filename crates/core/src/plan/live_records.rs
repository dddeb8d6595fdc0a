//! Incident records that are kept in a live cluster, for changes that the user makes by hand.
//!
//! Such a change has no overlay and no `incident.yaml`. Later stages need to know what the first
//! one did, so the record is part of the pasted block, as an annotation of the failed storage.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::ClusterPlan;
use crate::failure::{Failure, refused};
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Incident, MovedSchedule, REVISION_ANNOTATION, Stage};
use crate::redact::{REDACTED, Resolved};

/// The name of a record's annotation is this prefix and the incident id.
const ANNOTATION_PREFIX: &str = "leeward/incident-";

/// Replaces the record of an incident that has ended. Helm cannot reliably remove a key, and the id
/// must not be used again while Backups have it in their schedule names.
const CLOSED: &str = "closed";

/// The fields of `incident.yaml` that a record leaves out.
const OMITTED_FIELDS: [&str; 6] = [
    "apiVersion",
    "kind",
    "id",
    "cause",
    "cluster",
    "confirmed_backup",
];

/// The records in the backup settings of one cluster.
#[derive(Debug, Clone, Default)]
pub struct LiveRecords {
    /// The storage and the text of each annotation, by incident id.
    annotations: BTreeMap<String, (String, String)>,
    /// The incidents that have not ended, oldest first.
    pub open: Vec<Incident>,
    /// The ids that a new incident must not have.
    pub used_ids: BTreeSet<String>,
}

impl LiveRecords {
    /// Removes the records from a live cluster, so that new storages do not inherit them. Also
    /// restores `pitr.storageName`, which Percona's chart drops while point-in-time recovery is off.
    ///
    /// # Errors
    /// Refuses a record that cannot be parsed.
    pub fn extract(cluster: &mut Cluster) -> Result<Self, Failure> {
        let mut records = Self::default();
        let mut block = cluster.backup.value.clone();
        let storages = block.get_mut("storages").and_then(Value::as_object_mut);
        for (name, storage) in storages.into_iter().flatten() {
            records.take_annotations(name, storage);
        }

        for (id, (storage, text)) in &records.annotations {
            if text == CLOSED {
                continue;
            }
            let mut incident = parse_record(id, text, cluster).ok_or_else(|| {
                let annotation = format!("{ANNOTATION_PREFIX}{}", id.escape_debug());
                refused(format!(
                    "annotation `{annotation}` of storage `{storage}` in `{}` is not a valid incident record",
                    cluster.id.namespaced_name()
                ))
                .hint(format!("restore its value, or set it to `{CLOSED}`"))
            })?;

            // A record does not store a host that comes from a Secret, so take it from the storage.
            if incident.affected.endpoint.contains(REDACTED)
                && let Some(failed) = cluster.backup.storages.get(storage)
            {
                incident.affected.endpoint = failed.endpoint();
            }

            // The user has turned point-in-time recovery on again without stage resume.
            let has_ended = incident.action.is_in_place() && cluster.backup.pitr.enabled;
            if !has_ended {
                records.open.push(incident);
            }
        }
        records.open.sort_by(|a, b| a.opened_at.cmp(&b.opened_at));

        if cluster.backup.pitr.storage.is_none()
            && let Some(storage) = records.open.iter().rev().find_map(paused_binlog_storage)
        {
            block["pitr"]["enabled"] = cluster.backup.pitr.enabled.into();
            block["pitr"]["storageName"] = storage.into();
        }
        cluster.backup = BackupSpec::from_value(&block)?;
        Ok(records)
    }

    fn take_annotations(&mut self, name: &str, storage: &mut Value) {
        let Some(annotations) = storage
            .get_mut("annotations")
            .and_then(Value::as_object_mut)
        else {
            return;
        };
        let revision = annotations.get(REVISION_ANNOTATION).and_then(Value::as_str);
        self.used_ids.extend(revision.map(str::to_owned));

        annotations.retain(|key, value| {
            let Some(id) = key.strip_prefix(ANNOTATION_PREFIX) else {
                return true;
            };
            let text = value.as_str().unwrap_or_default().to_owned();
            self.used_ids.insert(id.to_owned());
            self.annotations
                .insert(id.to_owned(), (name.to_owned(), text));
            false
        });

        if annotations.is_empty()
            && let Some(fields) = storage.as_object_mut()
        {
            fields.remove("annotations");
        }
    }

    /// Returns the cluster with the schedules and binlogs as they were before the incident `id`. The
    /// storages that the incident added stay.
    ///
    /// # Errors
    /// Fails if a record has a value that is not valid in backup settings.
    pub fn before_incident(
        &self,
        cluster: &Cluster,
        id: &str,
        stage: Stage,
    ) -> Result<Cluster, Failure> {
        let mut block = cluster.backup.value.clone();
        for index in self.undone_by(id, stage).into_iter().rev() {
            undo(&mut block, &self.open[index], &self.open[..index]);
        }

        Ok(Cluster {
            backup: BackupSpec::from_value(&block)?,
            ..cluster.clone()
        })
    }

    /// Returns the positions in `open` of the incident `id` and, for a failback, of the later ones
    /// that moved the same backups again.
    fn undone_by(&self, id: &str, stage: Stage) -> Vec<usize> {
        let mut chain: Vec<usize> = Vec::new();
        for (index, incident) in self.open.iter().enumerate() {
            let follows = |earlier: &usize| incident.affects_target_of(&self.open[*earlier]);
            if incident.id == id || (stage == Stage::Failback && chain.iter().any(follows)) {
                chain.push(index);
            }
        }
        chain
    }

    /// Returns the backup settings after `plan`, with the records.
    pub fn settings_after(&self, plan: &ClusterPlan) -> Value {
        let mut annotations = self.annotations.clone();

        if let Some(incident) = &plan.incident {
            for index in self.undone_by(&incident.id, incident.stage) {
                if let Some((_, text)) = annotations.get_mut(&self.open[index].id) {
                    CLOSED.clone_into(text);
                }
            }

            let recorded_on = annotations.get(&incident.id).map(|(storage, _)| storage);
            if has_later_stage(plan, incident)
                && let Some(storage) = recorded_on.or(incident.affected.storages.first()).cloned()
            {
                annotations.insert(incident.id.clone(), (storage, format_record(incident)));
            }
        }

        let mut block = plan.desired_spec.value.clone();
        for (id, (storage, text)) in annotations {
            let storage = block["storages"].get_mut(&storage);
            if let Some(storage) = storage.filter(|storage| storage.is_object()) {
                storage["annotations"][format!("{ANNOTATION_PREFIX}{id}")] = text.into();
            }
        }
        block
    }
}

/// Returns whether a stage can follow that needs the record. A rotation or a repair has no failback
/// here, because its record lacks the old values.
fn has_later_stage(plan: &ClusterPlan, incident: &Incident) -> bool {
    plan.state.is_some_and(|state| match incident.stage {
        Stage::Failback => state.has_binlogs_to_return(),
        _ if incident.action.is_in_place() => state.is_pitr_paused,
        _ => true,
    })
}

fn format_record(incident: &Incident) -> String {
    let mut record = json!(incident);
    if Resolved::new(&incident.affected.endpoint).is_secret() {
        record["from"]["endpoint"] = REDACTED.into();
    }

    if let Some(fields) = record.as_object_mut() {
        fields.retain(|field, _| !OMITTED_FIELDS.contains(&field.as_str()));
    }
    record.to_string()
}

fn parse_record(id: &str, text: &str, cluster: &Cluster) -> Option<Incident> {
    let mut record = Value::Object(serde_json::from_str(text).ok()?);
    record["apiVersion"] = "leeward/v1".into();
    record["kind"] = "Incident".into();
    record["id"] = id.into();
    record["cause"] = json!({"name": "", "reason": ""});
    record["cluster"] = json!({
        "root": cluster.id.root.as_str(),
        "namespace": cluster.id.namespace.clone().unwrap_or_default(),
        "name": cluster.id.name,
        "crVersion": cluster.cr_version.clone().unwrap_or_default(),
    });

    Incident::parse(&record.to_string()).ok()
}

/// Returns the value that an incident has given `pitr.storageName`.
fn paused_binlog_storage(incident: &Incident) -> Option<&str> {
    let is_on_target = incident.redirects_binlogs() && incident.stage != Stage::Failback;
    let storage = if is_on_target {
        &incident.destination.binlog_storage
    } else {
        &incident.pitr.original_storage
    };
    incident.pitr.was_enabled.then_some(storage)
}

/// Reverts the changes of `incident` to the schedules and binlogs in `block`.
fn undo(block: &mut Value, incident: &Incident, earlier: &[Incident]) {
    let schedules = block.get_mut("schedule").and_then(Value::as_array_mut);
    for schedule in schedules.into_iter().flatten() {
        let is_on_target = (incident.destination.storages.iter())
            .any(|storage| schedule["storageName"] == storage.as_str());
        let moved = (incident.schedules.iter())
            .find(|moved| is_on_target && schedule["name"] == moved.new_name.as_str());
        let Some(moved) = moved else { continue };

        schedule["storageName"] = moved.original_storage.as_str().into();
        // A planned move keeps the name and the retention.
        if incident.action.is_outage() {
            schedule["name"] = previous_name(moved, earlier).into();
            restore_retention(schedule, moved);
        }
    }

    let has_changed_pitr = incident.redirects_binlogs()
        || (incident.action == Action::Buffer && incident.pitr.was_enabled);
    if has_changed_pitr {
        let was_paused = earlier.iter().any(|earlier| {
            earlier.stage == Stage::Protect
                && earlier.action != Action::Move
                && paused_binlog_storage(earlier) == Some(&incident.pitr.original_storage)
                && (earlier.redirects_binlogs() || earlier.action == Action::Buffer)
        });
        block["pitr"]["enabled"] = (!was_paused).into();
        block["pitr"]["storageName"] = incident.pitr.original_storage.as_str().into();
    }
}

/// Returns the name that a schedule had before it was moved, which an earlier incident may have
/// given it.
fn previous_name<'a>(moved: &'a MovedSchedule, earlier: &'a [Incident]) -> &'a str {
    let mut earlier_moves = (earlier.iter().rev())
        .filter(|incident| {
            incident.writes_to_target()
                && (incident.destination.storages).contains(&moved.original_storage)
        })
        .flat_map(|incident| &incident.schedules);

    earlier_moves
        .find(|previous| previous.original_name == moved.original_name)
        .map_or(&moved.original_name, |previous| &previous.new_name)
}

fn restore_retention(schedule: &mut Value, moved: &MovedSchedule) {
    if let Some(fields) = schedule.as_object_mut() {
        super::retention::restore_recorded(fields, moved);
    }
}
