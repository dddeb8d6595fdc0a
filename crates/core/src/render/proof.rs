//! Checks that the build of the changed files matches the plan. Nothing is committed unless this
//! proof passes.
//!
//! It compares the objects of two builds and does not rely on the content of the overlay's files.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

use crate::model::backup::{BackupSpec, Storage};
use crate::model::backup_source::BackupSource;
use crate::model::object::{Object, ObjectId, child_pointer};
use crate::plan::ClusterPlan;

const CHANGES_APPLIED: &str = "every change is in effect";
const STORAGES_EXIST: &str =
    "every schedule, and point-in-time recovery where it is on, names an existing storage";
const STORAGES_HAVE_LOCATION: &str = "every storage in use has a bucket or a claim";
const SECRETS_KNOWN: &str = "every Secret named is produced, declared or was named before";
const OTHER_SCHEDULES_UNCHANGED: &str = "the schedules that do not move did not change";
const OTHER_OBJECTS_UNCHANGED: &str = "no other object changed";

/// The post-conditions, in the order they are checked.
pub const CONDITIONS: [&str; 6] = [
    CHANGES_APPLIED,
    STORAGES_EXIST,
    STORAGES_HAVE_LOCATION,
    SECRETS_KNOWN,
    OTHER_SCHEDULES_UNCHANGED,
    OTHER_OBJECTS_UNCHANGED,
];

/// A post-condition that does not hold.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ProofMismatch {
    /// One of [`CONDITIONS`].
    pub condition: &'static str,
    #[serde(rename = "object")]
    pub object_name: String,
    /// A JSON pointer into the object. Empty for the whole object.
    pub path: String,
    /// The value that the plan expects.
    pub wanted: Option<Value>,
    /// The value in the build.
    pub found: Option<Value>,
}

/// The plans and builds of one root, which is a kustomization that is deployed by itself.
pub struct ProofInput<'a> {
    /// The plans of this root's clusters.
    pub plans: &'a [&'a ClusterPlan],
    /// The objects built from the base branch, without the change.
    pub before: &'a [&'a Object],
    /// The objects built with the change.
    pub after: &'a [&'a Object],
    /// The Secrets that the user named in `leeward.yaml` or in a flag. They may exist outside Git.
    pub declared_secrets: &'a BTreeSet<String>,
}

/// Checks all post-conditions.
///
/// # Errors
/// Returns the first condition that does not hold.
pub fn prove(input: &ProofInput) -> Result<(), Box<ProofMismatch>> {
    let after: BTreeMap<&ObjectId, &Object> = input
        .after
        .iter()
        .map(|object| (&object.id, *object))
        .collect();
    for plan in input.plans {
        // The object that holds the cluster's backup spec, and the JSON pointer to the spec in it.
        let backup_source = &plan.cluster.backup_source;
        let object = after.get(&backup_source.object).ok_or_else(|| {
            Box::new(ProofMismatch {
                condition: CHANGES_APPLIED,
                object_name: backup_source.object.to_string(),
                path: String::new(),
                wanted: Some(Value::String("the cluster".to_owned())),
                found: None,
            })
        })?;

        let found = backup_source
            .read_settings(&object.value)
            .unwrap_or_default();
        check_backup_spec(input, plan, &found)?;
    }

    check_rest_unchanged(input, &after)
}

/// Checks the built backup spec `found`. It must equal the planned spec. The further checks catch a
/// plan that is itself wrong.
fn check_backup_spec(
    input: &ProofInput,
    plan: &ClusterPlan,
    found: &Value,
) -> Result<(), Box<ProofMismatch>> {
    let backup_source = &plan.cluster.backup_source;
    let mismatch =
        |condition: &'static str, path: &str, wanted: Option<&Value>, found: Option<&Value>| {
            Box::new(ProofMismatch {
                condition,
                object_name: backup_source.object.to_string(),
                path: format!("{}{path}", backup_source.json_pointer),
                wanted: wanted.cloned(),
                found: found.cloned(),
            })
        };

    if let Some(difference) =
        first_difference(Some(&plan.desired_spec.value), Some(found), String::new())
    {
        return Err(mismatch(
            CHANGES_APPLIED,
            &difference.path,
            difference.wanted,
            difference.found,
        ));
    }

    let backup = BackupSpec::from_value(found).map_err(|_| {
        mismatch(
            CHANGES_APPLIED,
            "",
            Some(&plan.desired_spec.value),
            Some(found),
        )
    })?;
    if let Some(name) = find_missing_storage(&backup) {
        return Err(mismatch(
            STORAGES_EXIST,
            &format!("/storages/{name}"),
            None,
            None,
        ));
    }

    for storage in backup.storages.values() {
        if backup.uses(&storage.name) && plan.cluster.is_location_missing(storage) {
            return Err(mismatch(
                STORAGES_HAVE_LOCATION,
                &format!("/storages/{}", storage.name),
                None,
                Some(&storage.value),
            ));
        }
    }

    if let Some(secret) = find_unknown_secret(input, plan, &backup) {
        return Err(mismatch(
            SECRETS_KNOWN,
            "/storages",
            Some(&Value::String(secret)),
            None,
        ));
    }

    if let Some(difference) = find_unplanned_schedule_change(plan, &backup) {
        return Err(mismatch(
            OTHER_SCHEDULES_UNCHANGED,
            &difference.path,
            difference.wanted,
            difference.found,
        ));
    }

    Ok(())
}

/// Returns a storage that is used but not defined.
fn find_missing_storage(backup: &BackupSpec) -> Option<&str> {
    let mut referenced = backup
        .schedules
        .iter()
        .map(|schedule| schedule.storage.as_str())
        .chain(backup.active_pitr_storage());
    referenced.find(|name| !backup.storages.contains_key(*name))
}

/// Returns a newly referenced Secret that the build does not produce and the user did not declare.
fn find_unknown_secret(
    input: &ProofInput,
    plan: &ClusterPlan,
    backup: &BackupSpec,
) -> Option<String> {
    let referenced = |backup: &BackupSpec| -> BTreeSet<String> {
        backup
            .storages
            .values()
            .flat_map(referenced_secrets)
            .collect()
    };
    let produced = produced_secrets(input.after, plan.cluster.id.namespace.as_deref());
    let referenced_before = referenced(&plan.cluster.backup);
    let is_known = |name: &String| {
        produced.contains(name)
            || input.declared_secrets.contains(name)
            || referenced_before.contains(name)
    };

    referenced(backup).into_iter().find(|name| !is_known(name))
}

fn referenced_secrets(storage: &Storage) -> Vec<String> {
    let ca = storage
        .value
        .pointer("/s3/caBundle/name")
        .and_then(Value::as_str)
        .filter(|name| !name.is_empty());
    storage
        .credentials_secret()
        .into_iter()
        .chain(ca)
        .map(str::to_owned)
        .collect()
}

/// Returns the names of the Secrets that a build creates in a namespace, directly or through a
/// secrets operator.
pub fn produced_secrets(objects: &[&Object], namespace: Option<&str>) -> BTreeSet<String> {
    let is_in_namespace = |object: &&&Object| match (&object.id.namespace, namespace) {
        (Some(actual), Some(wanted)) => actual == wanted,
        // An unknown namespace on either side may turn out to be the same one.
        _ => true,
    };
    objects
        .iter()
        .filter(is_in_namespace)
        .filter_map(|object| object.provided_secret_name())
        .map(str::to_owned)
        .collect()
}

fn find_unplanned_schedule_change<'a>(
    plan: &'a ClusterPlan,
    after: &'a BackupSpec,
) -> Option<ValueDifference<'a>> {
    let moved_names: BTreeSet<&str> = plan
        .incident
        .iter()
        .flat_map(|incident| &incident.schedules)
        .map(|moved| moved.new_name.as_str())
        .collect();

    for (index, (old, new)) in plan
        .cluster
        .backup
        .schedules
        .iter()
        .zip(&after.schedules)
        .enumerate()
    {
        if old != new && !moved_names.contains(new.name.as_str()) {
            let path = format!("/schedule/{index}");
            return Some(ValueDifference {
                path,
                wanted: Some(&old.value),
                found: Some(&new.value),
            });
        }
    }

    None
}

/// Checks that nothing changed outside the backup specs of the planned clusters.
fn check_rest_unchanged(
    input: &ProofInput,
    after: &BTreeMap<&ObjectId, &Object>,
) -> Result<(), Box<ProofMismatch>> {
    let mut sources: BTreeMap<&ObjectId, Vec<&BackupSource>> = BTreeMap::new();
    for source in input.plans.iter().map(|plan| &plan.cluster.backup_source) {
        sources.entry(&source.object).or_default().push(source);
    }
    let before: BTreeMap<&ObjectId, &Object> = input
        .before
        .iter()
        .map(|object| (&object.id, *object))
        .collect();
    let ids: BTreeSet<&ObjectId> = before.keys().chain(after.keys()).copied().collect();

    for id in ids.into_iter().filter(|id| before.get(id) != after.get(id)) {
        let outside_backup_spec = |object: &&Object| {
            without_backup_spec(&object.value, sources.get(id).map_or(&[], Vec::as_slice))
        };
        let old = before.get(id).map_or(Value::Null, outside_backup_spec);
        let new = after.get(id).map_or(Value::Null, outside_backup_spec);
        if let Some(difference) = first_difference(Some(&old), Some(&new), String::new()) {
            return Err(Box::new(ProofMismatch {
                condition: OTHER_OBJECTS_UNCHANGED,
                object_name: id.to_string(),
                path: difference.path,
                wanted: difference.wanted.cloned(),
                found: difference.found.cloned(),
            }));
        }
    }

    Ok(())
}

fn without_backup_spec(object: &Value, sources: &[&BackupSource]) -> Value {
    let mut value = object.clone();
    for source in sources {
        source.clear_settings(&mut value);
    }
    value
}

/// Two different values at the JSON pointer `path`. `None` means that the value is absent.
struct ValueDifference<'a> {
    path: String,
    wanted: Option<&'a Value>,
    found: Option<&'a Value>,
}

fn first_difference<'a>(
    wanted: Option<&'a Value>,
    found: Option<&'a Value>,
    path: String,
) -> Option<ValueDifference<'a>> {
    match (wanted, found) {
        (Some(Value::Object(wanted)), Some(Value::Object(found))) => {
            let keys: BTreeSet<&String> = wanted.keys().chain(found.keys()).collect();
            keys.into_iter().find_map(|key| {
                first_difference(wanted.get(key), found.get(key), child_pointer(&path, key))
            })
        }
        (Some(Value::Array(wanted)), Some(Value::Array(found))) => {
            let length = wanted.len().max(found.len());
            (0..length).find_map(|index| {
                first_difference(
                    wanted.get(index),
                    found.get(index),
                    format!("{path}/{index}"),
                )
            })
        }
        _ if wanted == found => None,
        _ => Some(ValueDifference {
            path,
            wanted,
            found,
        }),
    }
}
