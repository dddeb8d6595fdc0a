//! Finds misspelt and misplaced fields in backup settings and Restores.
//!
//! A client-side apply drops such a field, so the live object does not show the mistake. A finding
//! has level `refuse` if a setting is missing as a result.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::{Value, json};

use super::correction::find_correction;
use super::defaults::UndeclaredField;
use super::{KindSchema, SchemaSource, openapi};
use crate::integrity::RestoreVersions;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids, mark_new_problems};
use crate::model::object::{Object, ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use crate::model::server::stray_backup_fields;
use crate::model::version::{NEWEST_KNOWN, Version};
use crate::preview::changed_roots::ChangedRoot;
use crate::preview::{PredictedCluster, ReleaseChange};
use crate::version_check::Crds;

static NEWEST_CLUSTER: LazyLock<KindSchema> = LazyLock::new(|| newest_schema(PXC_KIND));
static NEWEST_RESTORE: LazyLock<KindSchema> = LazyLock::new(|| newest_schema(RESTORE_KIND));

/// Checks the backup settings of a cluster in Git.
pub(crate) fn check_cluster(
    cluster: &Cluster,
    operator: Option<Version>,
    crds: &Crds,
) -> Vec<Finding> {
    let mut spec = match PredictedCluster::new(cluster) {
        Some(predicted) => predicted.written_spec(),
        None => json!({"crVersion": cluster.cr_version, "backup": cluster.backup.value}),
    };
    for name in &cluster.server.stray_backup_fields {
        spec[name] = json!({});
    }
    check_cluster_spec(&spec, operator, crds)
}

/// Warns about the mistakes that a change adds to the backup settings of a root, and notes older ones.
pub fn check_changed_root(
    change: &ChangedRoot,
    operator: impl Fn(&ObjectId) -> Option<Version>,
    crds: &Crds,
) -> Vec<Finding> {
    let check_side = |objects: &[Object], side: fn(&ReleaseChange) -> Option<&PredictedCluster>| {
        let manifests = objects.iter().filter(|object| object.is_cluster());
        let from_manifests = manifests.map(|object| (&object.id, object.value["spec"].clone()));
        let from_releases = (change.releases.iter())
            .filter_map(|release| Some((&release.id, side(release)?.written_spec())));

        let mut findings = Vec::new();
        for (id, spec) in from_manifests.chain(from_releases) {
            for mut finding in check_cluster_spec(&spec, operator(id), crds) {
                finding.message = format!("in `{id}`, {}", finding.message);
                findings.push(finding);
            }
        }
        findings
    };

    let after = check_side(&change.built.after, |release| release.after.as_ref());
    if after.is_empty() {
        return after;
    }
    let before = check_side(&change.built.before, |release| release.before.as_ref());
    mark_new_problems(&before, after)
}

pub(in crate::preview) fn check_restore(
    spec: &Value,
    versions: RestoreVersions,
    crds: &Crds,
) -> Vec<Finding> {
    check_object(
        RESTORE_KIND,
        &NEWEST_RESTORE,
        &json!({"spec": spec}),
        versions,
        crds,
    )
}

/// Checks the backup settings in the `spec` of a cluster.
pub fn check_cluster_spec(spec: &Value, operator: Option<Version>, crds: &Crds) -> Vec<Finding> {
    let versions = RestoreVersions {
        operator,
        ..RestoreVersions::parse(None, spec["crVersion"].as_str().unwrap_or_default())
    };
    let mut object = json!({"spec": {"backup": spec["backup"]}});
    for name in stray_backup_fields(spec) {
        object["spec"][name] = json!({});
    }
    check_object(PXC_KIND, &NEWEST_CLUSTER, &object, versions, crds)
}

/// The CRD decides which fields exist. Without one, the embedded schema of the operator's version does.
fn check_object(
    kind: &str,
    newest: &KindSchema,
    object: &Value,
    versions: RestoreVersions,
    crds: &Crds,
) -> Vec<Finding> {
    let version = versions
        .operator
        .max(versions.cr_version)
        .unwrap_or(NEWEST_KNOWN);
    let mut fields = newest.find_undeclared(object);
    if fields.is_empty()
        && versions
            .operator
            .is_none_or(|operator| operator >= NEWEST_KNOWN)
    {
        return Vec::new();
    }

    let crd = crds.structural_schema(kind).map(|schema| KindSchema {
        root: openapi::parse_crd(schema),
        source: SchemaSource::ClusterOpenApi,
    });
    let has_crd = crd.is_some();

    let mut findings = Vec::new();
    if let Some(own) = crd.or_else(|| embedded_schema(kind, version)) {
        let mut undeclared = BTreeSet::from_iter(own.undeclared_fields(object));
        // Keep only the fields that both schemas lack: a newer operator can have a new field, and
        // an older one a field that was removed since. This leaves in `undeclared` the fields that
        // only the newest schema has.
        fields.retain(|field| undeclared.remove(&field.path));

        // Warn about those fields only if the operator's own version is known. `crVersion` alone
        // does not show that the operator is too old for them.
        if versions.operator == Some(version) {
            findings.extend(undeclared.iter().map(|path| {
                let message = format!(
                    "operator {version} does not have the field `{}` yet",
                    path.escape_debug()
                );
                Finding::warn(ids::FIELD_UNDECLARED, message)
                    .hint("remove it, or upgrade the operator and its CRDs")
            }));
        }
    }

    let may_be_new = !has_crd && versions.is_newer_than_known();
    findings.extend(
        fields
            .iter()
            .map(|field| report(field, may_be_new, has_crd)),
    );
    findings
}

/// `may_be_new` says whether an operator that leeward does not know may have added the field.
fn report(field: &UndeclaredField<'_>, may_be_new: bool, has_crd: bool) -> Finding {
    let path = field.path.escape_debug();
    let correction = find_correction(field, may_be_new);
    let (level, hint) = match correction {
        Some(correction) if correction.is_missing => (Level::Refuse, correction.hint),
        Some(correction) => (Level::Warn, correction.hint),
        None if has_crd => (Level::Warn, "remove it".to_owned()),
        None if may_be_new => {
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
        check_backup(version, &json!({"storages": {"any.name": storage}}))
    }

    fn check_backup(version: &str, backup: &Value) -> Vec<(Level, String)> {
        let spec = json!({"crVersion": version, "backup": backup});
        check_cluster_spec(&spec, None, &Crds::default())
            .into_iter()
            .map(|finding| {
                (
                    finding.level,
                    finding.hint.map_or_default(|hint| hint.to_string()),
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
                "move it into `spec.backup.storages.any.name.s3`",
            ),
            (
                json!({"type": "s3", "endpointUrl": "x"}),
                Level::Refuse,
                "move it into `spec.backup.storages.any.name.s3`",
            ),
            (
                json!({"s3": {"verifyTLS": false}}),
                Level::Refuse,
                "move it one level up",
            ),
            (
                json!({"s3": {"verifyTls": false}}),
                Level::Refuse,
                "move it one level up as `verifyTLS`",
            ),
            (
                json!({"containerOptions": {"xbcloud": "--parallel=4"}}),
                Level::Refuse,
                "move it into `spec.backup.storages.any.name.containerOptions.args`, and write its value as a list",
            ),
            (
                json!({"s3": {"Bucket": "x", "bucket": "x"}}),
                Level::Warn,
                "merge it into `bucket`",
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
    fn finds_backup_settings_beside_their_block() {
        for (spec, hint) in [
            (
                json!({"pitr": {}, "backup": {}}),
                "move it into `spec.backup`",
            ),
            (
                json!({"backups": {}, "unrelated": 1}),
                "rename it to `backup`",
            ),
            (
                json!({"backup": {"keep": 3, "schedule": [{}]}}),
                "move it into `spec.backup.schedule[]`",
            ),
            (
                json!({"backup": {"containerSecurityContext": {}, "storages": {"a": {}}}}),
                "move it into `spec.backup.storages.NAME`",
            ),
        ] {
            let hints: Vec<_> = check_cluster_spec(&spec, None, &Crds::default())
                .into_iter()
                .map(|finding| finding.hint)
                .collect();
            assert_eq!(hints, [Some(hint.into())]);
        }
    }

    #[test]
    fn a_generic_field_that_completes_no_block_is_removed() {
        for backup in [
            json!({"enabled": true}),
            json!({"enabled": false}),
            json!({"enabled": true, "pitr": {"timeBetweenUploads": 60}}),
            json!({"enabled": true, "pitr": {"enabled": false, "storageName": "a"}}),
            json!({"enabled": true, "pitr": {"storageName": ""}}),
            json!({"name": "daily", "schedule": [{"name": "daily"}]}),
            json!({"storages": {"a": {"s3": {"key": "backups"}}}}),
            json!({"pitr": {"resources": {"enabled": true}}}),
        ] {
            assert_eq!(
                check_backup("1.19.0", &backup),
                [(Level::Warn, "remove it".to_owned())],
                "{backup}"
            );
        }

        assert_eq!(
            check_backup("1.21.0", &json!({"enabled": true})),
            [(Level::Note, String::new())]
        );
    }

    #[test]
    fn a_generic_field_moves_into_the_block_that_it_completes() {
        let s3 = json!({"caBundle": {"name": "ca"}, "key": "ca.crt"});

        for (backup, hint) in [
            (
                json!({"pitr": {"storageName": "a"}, "enabled": true}),
                "move it into `spec.backup.pitr`",
            ),
            (
                json!({"pitr": null, "enabled": true, "storageName": "a"}),
                "move it into `spec.backup.pitr`",
            ),
            (
                json!({"storages": {"a": {"s3": s3}}}),
                "move it into `spec.backup.storages.a.s3.caBundle`",
            ),
        ] {
            assert_eq!(
                check_backup("1.19.0", &backup)[0],
                (Level::Refuse, hint.to_owned()),
                "{backup}"
            );
        }
    }

    #[test]
    fn only_a_known_operator_is_too_old_for_a_field() {
        let spec =
            json!({"crVersion": "1.18.0", "backup": {"storages": {"a": {"s3": {"caBundle": {}}}}}});
        let count = |operator| {
            check_cluster_spec(&spec, Version::parse(operator).ok(), &Crds::default()).len()
        };

        assert_eq!(["1.18.0", "1.19.0", ""].map(count), [1, 0, 0]);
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
