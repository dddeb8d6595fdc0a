//! Finds misspelt and misplaced fields in backup settings and Restores.
//!
//! A client-side apply drops such a field, so the live object does not show the mistake. A finding
//! has level `refuse` if a setting is missing as a result.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::{Value, json};

use super::KindSchema;
use super::defaults::UndeclaredField;
use crate::integrity::RestoreVersions;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::name::closest_name;
use crate::model::object::{ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use crate::model::version::{NEWEST_KNOWN, Version};
use crate::preview::PredictedCluster;
use crate::preview::changed_roots::ChangedRoot;

/// A newer operator is unlikely to add a field that is so close to an existing one.
const MAX_TYPO_DISTANCE: usize = 2;

static NEWEST_CLUSTER: LazyLock<KindSchema> = LazyLock::new(|| newest_schema(PXC_KIND));
static NEWEST_RESTORE: LazyLock<KindSchema> = LazyLock::new(|| newest_schema(RESTORE_KIND));

/// The known field that an unknown one probably stands for.
struct Correction {
    hint: String,
    /// Whether the known field is not set either.
    is_missing: bool,
    is_typo: bool,
}

/// Checks the backup settings of a cluster in Git.
pub fn check_cluster(cluster: &Cluster, operator: Option<Version>) -> Vec<Finding> {
    let spec = match PredictedCluster::new(cluster) {
        Some(predicted) => predicted.written_spec(),
        None => json!({"crVersion": cluster.cr_version, "backup": cluster.backup.value}),
    };
    check_cluster_spec(&spec, operator)
}

/// Warns about the backup settings that the clusters of a root have after a change.
pub fn check_changed_root(change: &ChangedRoot, operator: Option<Version>) -> Vec<Finding> {
    let manifests = change
        .built
        .after
        .iter()
        .filter(|object| object.is_cluster());
    let from_manifests = manifests.map(|object| (&object.id, object.value["spec"].clone()));
    let from_releases = change
        .releases
        .iter()
        .filter_map(|release| Some((&release.id, release.after.as_ref()?.written_spec())));

    let mut warnings = Vec::new();
    for (id, spec) in from_manifests.chain(from_releases) {
        for mut finding in check_cluster_spec(&spec, operator) {
            finding.message = format!("in `{id}`, {}", finding.message);
            warnings.push(finding.without_refusal());
        }
    }
    warnings
}

pub(in crate::preview) fn check_restore(spec: &Value, versions: RestoreVersions) -> Vec<Finding> {
    check_object(
        RESTORE_KIND,
        &NEWEST_RESTORE,
        &json!({"spec": spec}),
        versions,
    )
}

fn check_cluster_spec(spec: &Value, operator: Option<Version>) -> Vec<Finding> {
    let versions = RestoreVersions {
        operator,
        ..RestoreVersions::parse(None, spec["crVersion"].as_str().unwrap_or_default())
    };
    let object = json!({"spec": {"backup": spec["backup"]}});
    check_object(PXC_KIND, &NEWEST_CLUSTER, &object, versions)
}

fn check_object(
    kind: &str,
    newest: &KindSchema,
    object: &Value,
    versions: RestoreVersions,
) -> Vec<Finding> {
    let version = versions
        .operator
        .max(versions.cr_version)
        .unwrap_or(NEWEST_KNOWN);
    let is_newer = (version.major, version.minor) > (NEWEST_KNOWN.major, NEWEST_KNOWN.minor);

    let mut fields = newest.find_undeclared(object);
    // An older operator can have a field that was removed since.
    if !fields.is_empty()
        && let Some(own) = embedded_schema(kind, version)
    {
        let undeclared = BTreeSet::from_iter(own.undeclared_fields(object));
        fields.retain(|field| undeclared.contains(&field.path));
    }
    fields.iter().map(|field| report(field, is_newer)).collect()
}

fn report(field: &UndeclaredField<'_>, is_operator_newer: bool) -> Finding {
    let path = field.path.escape_debug();
    let correction =
        find_correction(field).filter(|correction| correction.is_typo || !is_operator_newer);
    let (level, hint) = match correction {
        Some(correction) if correction.is_missing => (Level::Refuse, correction.hint),
        Some(correction) => (Level::Warn, correction.hint),
        None if is_operator_newer => {
            let message = format!(
                "`{path}` is not a field of operator {NEWEST_KNOWN}, the newest that leeward knows"
            );
            return Finding::note(ids::FIELD_UNDECLARED, message);
        }
        None => (
            Level::Warn,
            format!("remove it, unless the operator is newer than {NEWEST_KNOWN}"),
        ),
    };
    let message = format!(
        "the operator has no field `{path}`, so the object is rejected or applied without that field"
    );
    Finding::new(ids::FIELD_UNDECLARED, level, message).hint(hint)
}

fn find_correction(field: &UndeclaredField<'_>) -> Option<Correction> {
    let name = field.name;
    let siblings = || field.node.fields().map(|(known, _)| known);
    let rename = |known: &str, is_typo| {
        let is_missing = field.object[known].is_null();
        let hint = if is_missing {
            format!("rename it to `{known}`")
        } else {
            format!("remove it; the operator reads `{known}`")
        };
        Correction {
            hint,
            is_missing,
            is_typo,
        }
    };

    let distance = |known: &&str| strsim::osa_distance(&name.to_lowercase(), &known.to_lowercase());
    let nearest = siblings().min_by_key(distance);
    if let Some(known) =
        nearest.filter(|known| distance(known) <= MAX_TYPO_DISTANCE.min(known.len() / 3))
    {
        return Some(rename(known, true));
    }

    let mut blocks = field.node.fields();
    if let Some((block, _)) =
        blocks.find(|(block, node)| field.object[block].is_object() && node.declares(name))
    {
        return Some(Correction {
            hint: format!("move it into `{block}`"),
            is_missing: field.object[block][name].is_null(),
            is_typo: false,
        });
    }
    if field.parent.is_some_and(|parent| parent.declares(name)) {
        return Some(Correction {
            hint: "move it one level up".to_owned(),
            is_missing: true,
            is_typo: false,
        });
    }
    closest_name(name, siblings()).map(|known| rename(known, false))
}

fn embedded_schema(kind: &str, version: Version) -> Option<KindSchema> {
    let id = ObjectId::namespaced(PXC_GROUP, "v1", kind, "", "");
    KindSchema::embedded(&id, Some(&version.to_string()))
}

fn newest_schema(kind: &str) -> KindSchema {
    embedded_schema(kind, NEWEST_KNOWN).expect("the newest known version has a schema")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_storage(version: &str, storage: &Value) -> Vec<(Level, String)> {
        let spec = json!({"crVersion": version, "backup": {"storages": {"any.name": storage}}});
        check_cluster_spec(&spec, None)
            .into_iter()
            .map(|finding| {
                (
                    finding.level,
                    finding
                        .hint
                        .map(|hint| hint.to_string())
                        .unwrap_or_default(),
                )
            })
            .collect()
    }

    #[test]
    fn names_the_field_that_was_meant() {
        for (storage, level, hint) in [
            (
                json!({"s3": {"endpointURL": "x"}}),
                Level::Refuse,
                "rename it to `endpointUrl`",
            ),
            (
                json!({"s3": {"endpoint": "x"}}),
                Level::Refuse,
                "rename it to `endpointUrl`",
            ),
            (
                json!({"s3": {}, "endpointUrl": "x"}),
                Level::Refuse,
                "move it into `s3`",
            ),
            (
                json!({"s3": {"verifyTLS": false}}),
                Level::Refuse,
                "move it one level up",
            ),
            (
                json!({"s3": {"Bucket": "x", "bucket": "x"}}),
                Level::Warn,
                "remove it; the operator reads `bucket`",
            ),
            (
                json!({"id": 1}),
                Level::Warn,
                "remove it, unless the operator is newer than 1.20.0",
            ),
        ] {
            assert_eq!(
                check_storage("1.19.0", &storage),
                [(level, hint.to_owned())],
                "{storage}"
            );
        }
    }

    #[test]
    fn the_keys_of_a_map_are_not_fields() {
        assert_eq!(
            check_storage("1.20.0", &json!({"labels": {"tpye": "x"}})),
            []
        );
    }

    #[test]
    fn a_newer_operator_may_have_new_fields_but_no_typos() {
        let level = |field: &str| check_storage("1.21.0", &json!({"s3": {field: "x"}}))[0].0;

        assert_eq!(level("endpointUrlMap"), Level::Note);
        assert_eq!(level("endpointURL"), Level::Refuse);
    }
}
