//! Guards for storage settings that the operator would misread or ignore, and for targets that have
//! failed before.

use std::collections::BTreeSet;

use serde_json::Value;

use super::GuardContext;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Action;
use crate::model::location::{Endpoint, is_recorded_endpoint, mask_user_info, region_from_url};
use crate::model::name::is_dns_label;
use crate::model::server_id::ServerMatch;
use crate::model::substitution::has_variable_or_placeholder;
use crate::model::target::{DEFAULT_REGION, Target};
use crate::model::version::{Quirk, VersionRules};
use crate::plan::request::StorageRecovery;
use crate::redact::secret_values;
use crate::suggestion::{Flag, Hint, placeholder};

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let backup = &context.desired.backup;
    let used_storages = backup
        .storages
        .values()
        .filter(|storage| backup.uses(&storage.name) || is_target(context, storage));
    let mut findings: Vec<Finding> = used_storages
        .flat_map(|storage| check_storage(context, storage))
        .collect();
    // A repair is refused only for the fields that it sets, which its planner checks.
    if context.request.action != Action::Repair {
        findings.extend(
            context
                .target_storages()
                .flat_map(|storage| check_ignored_fields(context.subject.rules, storage)),
        );
    }

    // The new storages all come from one target, so they would repeat each other's refusals.
    remove_repeated_refusals(&mut findings);

    findings.extend(check_region(context));
    findings.extend(check_copied_options(context));
    findings.extend(check_copied_secrets(context));
    findings.extend(check_failed_before(context));
    findings.extend(check_independent_target(context));
    findings.extend(check_storage_references(&context.desired.backup));
    findings
}

/// Notes a target that may be the server which the backups leave.
fn check_independent_target(context: &GuardContext) -> Option<Finding> {
    let incident = &context.desired.incident;
    if incident.action.is_in_place() {
        return None;
    }

    let cluster = &context.subject.without_overlay;
    let old_server = cluster.server_at(&incident.affected.endpoint);
    let may_be_same = context
        .target_storages()
        .any(|storage| cluster.server_of(storage).compare(&old_server) == ServerMatch::Unknown);
    may_be_same.then(|| {
        let message = format!(
            "cannot tell whether `{}` is on another server than `{}`",
            incident.destination.target, context.subject.storage
        );
        Finding::note(ids::SAME_SERVER_NOT_CHECKED, message)
    })
}

/// Keeps only the first refusal with each id. Warnings and notes all stay.
fn remove_repeated_refusals(findings: &mut Vec<Finding>) {
    let mut seen_ids: BTreeSet<&str> = BTreeSet::new();
    findings.retain(|finding| {
        if finding.level != Level::Refuse {
            return true;
        }
        let is_repeated = seen_ids.contains(finding.id);
        seen_ids.insert(finding.id);
        !is_repeated
    });
}

/// Returns whether this incident sends backups or binlogs to the storage.
fn is_target(context: &GuardContext, storage: &Storage) -> bool {
    context
        .target_storages()
        .any(|target| target.name == storage.name)
}

/// Checks one storage. A problem is a refusal if the incident sends backups to the storage, and
/// otherwise a warning. A repair gets only warnings, so that one problem does not keep it from
/// fixing another.
fn check_storage(context: &GuardContext, storage: &Storage) -> Vec<Finding> {
    let is_repair = context.request.action == Action::Repair;
    let is_new_destination = is_target(context, storage) && !is_repair;
    let level = if is_new_destination {
        Level::Refuse
    } else {
        Level::Warn
    };
    let mut findings = check_address(&context.subject.without_overlay, storage, level);

    let name = &storage.name;
    let (url, _) = storage.url_and_bucket();
    if storage.kind() == "s3"
        && !storage.verifies_tls()
        && url
            .is_none_or(|url| url.starts_with("https") || (is_repair && !storage.uses_plain_http()))
    {
        let message = format!(
            "storage `{name}` does not verify certificates: others on the network can read and change backups"
        );
        let hint = if is_repair {
            "for a private CA, use --ca-secret NAME/KEY with --verify-tls true (operator 1.19)"
        } else {
            "ca: {secret: NAME, key: ca.crt}"
        };
        findings.push(Finding::warn(ids::TLS_UNVERIFIED, message).hint(hint));
    }

    // A team that already uses plain HTTP has accepted that.
    let mut own_storages = context.subject.without_overlay.backup.storages.values();
    if is_new_destination
        && storage.uses_plain_http()
        && !own_storages.any(Storage::uses_plain_http)
    {
        let message = format!(
            "storage `{name}` uses plain http: others on the network can read and change backups"
        );
        findings.push(
            Finding::warn(ids::TLS_UNVERIFIED, message)
                .hint("give the target an `https://` endpoint"),
        );
    }

    findings
}

/// Checks the fields that say where a storage of `cluster` writes to, and its name.
pub(super) fn check_address(cluster: &Cluster, storage: &Storage, level: Level) -> Vec<Finding> {
    let name = &storage.name;
    let (url, bucket) = storage.url_and_bucket();
    let mut findings = Vec::new();
    let mut add = |id, message: String, hint: String| {
        findings.push(Finding::new(id, level, message).hint(hint));
    };

    let lacks_bucket = match bucket {
        Some(bucket) => bucket.starts_with('/'),
        None => !cluster.is_location_unknown(storage),
    };
    if storage.kind() == "s3" && lacks_bucket {
        let message = format!(
            "storage `{name}` has no bucket: the operator writes the backup into the pod and reports success"
        );
        add(
            ids::BUCKET_EMPTY,
            message,
            format!("storages.{name}.s3.bucket"),
        );
    }

    // A URL with a variable cannot be validated.
    if let Some(url) = url
        && !has_variable_or_placeholder(url)
        && let Err(error) = Endpoint::parse(url)
    {
        let url = mask_user_info(&storage.resolved(url).to_string());
        add(
            ids::ENDPOINT_UNUSABLE,
            format!("endpoint `{url}` of storage `{name}` {error}"),
            format!("storages.{name}.s3.endpointUrl"),
        );
    }

    if storage
        .string_field("prefix")
        .is_some_and(|prefix| prefix.starts_with('/'))
    {
        let message = format!(
            "the prefix of storage `{name}` starts with a slash: the backup is not written where the operator records it"
        );
        add(
            ids::PREFIX_SLASH,
            message,
            format!("storages.{name}.s3.prefix"),
        );
    }

    if !is_dns_label(name) {
        let message = format!(
            "storage name `{name}` is not a DNS label, which the names and labels of backups need"
        );
        add(
            ids::STORAGE_NAME,
            message,
            "rename the entry, and each `storageName` that refers to it".to_owned(),
        );
    }

    findings
}

/// Refuses location and TLS settings that this operator version or `crVersion` ignores
/// (docs/internals/operator.md 1).
pub(super) fn check_ignored_fields(rules: VersionRules, storage: &Storage) -> Vec<Finding> {
    let mut used_fields = Vec::new();
    if storage.kind() == "azure" {
        used_fields.push("azure");
    }
    if !storage.verifies_tls() {
        used_fields.push("verifyTLS");
    }

    if let Some(settings) = storage.value.get(storage.kind()).and_then(Value::as_object) {
        used_fields.extend(
            settings
                .iter()
                .filter(|(_, value)| !value.is_null())
                .map(|(field, _)| field.as_str()),
        );
    }

    let finding = |field: &str| {
        // If the operator's CRD has the field, it is the cluster's `crVersion` that is too old.
        let (component, version) = if rules.crd_has_field(field) {
            ("crVersion", rules.cr_version)
        } else {
            ("operator", rules.operator)
        };
        let message = format!(
            "`{field}` of storage `{}` has no effect: {component} {version} ignores it",
            storage.name
        );

        match field {
            "caBundle" if rules.crd_has_field("verifyTLS") => {
                let component = if rules.crd_has_field(field) {
                    "crVersion"
                } else {
                    "the operator"
                };
                Finding::refuse(ids::CA_DROPPED, message)
                    .hint(format!("verifyTLS: false until {component} is 1.19"))
            }
            "caBundle" => Finding::refuse(ids::CA_DROPPED, message)
                .hint("use a server with a public certificate"),
            "verifyTLS" => Finding::refuse(ids::FIELD_DROPPED, message)
                .hint("use a server with a public certificate"),
            "prefix" => Finding::refuse(ids::PREFIX_DROPPED, message).hint("bucket: BUCKET/PREFIX"),
            _ => Finding::refuse(ids::FIELD_DROPPED, message).hint(format!("leave out {field}")),
        }
    };

    used_fields
        .into_iter()
        .filter(|field| !rules.honours_field(field))
        .map(finding)
        .collect()
}

/// Warns about a target without a region, because the default may be wrong for its server
/// (docs/internals/operator.md 1).
fn check_region(context: &GuardContext) -> Option<Finding> {
    if !context.subject.rules.has_quirk(Quirk::AssumesRegion) {
        return None;
    }

    // For a storage that it creates, leeward writes a default region.
    if let Some(Target::S3(target)) = &context.subject.target
        && target.region.is_none()
        && region_from_url(target.endpoint.url()).is_none()
    {
        let message = format!(
            "target `{}` has no region, so `{DEFAULT_REGION}` is written, which not every server accepts",
            target.name
        );
        return Some(
            Finding::warn(ids::REGION_MISSING, message)
                .hint("name the server's region with `--region`, or with `region` of the target"),
        );
    }

    // A storage that the cluster already had gets the operator's default.
    let lacks_region =
        |storage: &&Storage| storage.kind() == "s3" && storage.string_field("region").is_none();
    let storage = context.target_storages().find(lacks_region)?;
    let message = format!(
        "storage `{}` has no region: backups sign for `us-west-2`, which a server in another region refuses",
        storage.name
    );

    Some(Finding::warn(ids::REGION_MISSING, message).hint("region: us-east-1"))
}

/// Notes that `containerOptions` were copied, because they may be specific to the old storage.
fn check_copied_options(context: &GuardContext) -> Option<Finding> {
    let has_copied_options = |storage: &&Storage| {
        context.is_new(&storage.name) && storage.value.get("containerOptions").is_some()
    };
    let storage = context.target_storages().find(has_copied_options)?;
    let message = format!(
        "`containerOptions` of `{}` are copied from the failed storage",
        storage.name
    );
    Some(Finding::note(ids::CONTAINER_OPTIONS_COPIED, message))
}

/// Warns about secrets in the copied pod settings. They are already in Git, and would be committed
/// a second time.
fn check_copied_secrets(context: &GuardContext) -> Option<Finding> {
    let has_secret = |storage: &&Storage| {
        context.is_new(&storage.name) && !secret_values(&storage.value).is_empty()
    };
    let storage = context.target_storages().find(has_secret)?;
    let message = format!(
        "`containerOptions` of `{}` may contain a secret, which would be copied as it is",
        storage.name
    );

    Some(
        Finding::warn(ids::SECRET_IN_GIT, message)
            .hint("valueFrom: {secretKeyRef: {name: SECRET, key: KEY}}"),
    )
}

/// Refuses a target that failed in another open incident, unless a backup has succeeded there
/// since.
fn check_failed_before(context: &GuardContext) -> Option<Finding> {
    if context.request.action.is_in_place() {
        return None;
    }

    let find_failure = |storage: &Storage| {
        context
            .subject
            .failed_storages
            .iter()
            .find(|failure| failure.matches(storage))
    };

    let Some((storage, failure)) = context
        .target_storages()
        .find_map(|storage| Some((storage, find_failure(storage)?)))
    else {
        return check_failed_endpoint(context);
    };

    let location = storage.location().map_or_else(
        || storage.name.clone(),
        |location| storage.resolved(location).to_string(),
    );
    let incident = &failure.incident;
    Some(match &failure.recovery {
        StorageRecovery::Unproven => {
            let message = format!(
                "`{location}` failed in incident `{incident}`, and no successful backup there is known since"
            );
            Finding::refuse(ids::TARGET_FAILED_BEFORE, message)
                .hint(Hint::flag(Flag::CONFIRMED_BACKUP, placeholder("NAME")))
        }
        StorageRecovery::Claimed(backup) => {
            let message = format!(
                "`{location}` failed in incident `{incident}`: whether Backup `{backup}` succeeded there since was not checked"
            );
            Finding::warn(ids::TARGET_RETURN_NOT_CHECKED, message)
        }
        StorageRecovery::Seen(backup) => {
            let message = format!(
                "`{location}` failed in incident `{incident}` and works again: Backup `{backup}` succeeded there"
            );
            Finding::note(ids::TARGET_RETURNED, message)
        }
    })
}

/// Warns if a different bucket on the target's endpoint failed in another open incident.
fn check_failed_endpoint(context: &GuardContext) -> Option<Finding> {
    let find_failure = |storage: &Storage| {
        context
            .subject
            .failed_storages
            .iter()
            .find(|failure| is_recorded_endpoint(&failure.endpoint, &storage.endpoint()))
    };
    let (storage, failure) = context
        .target_storages()
        .find_map(|storage| Some((storage, find_failure(storage)?)))?;
    let message = format!(
        "`{}` is on `{}`, where another bucket failed in incident `{}`: this one may not work either",
        storage.name, failure.endpoint, failure.incident
    );

    Some(Finding::warn(ids::TARGET_ENDPOINT_FAILED_BEFORE, message))
}

/// Refuses a reference to a storage that does not exist, which makes the operator reject the whole
/// cluster object.
pub(crate) fn check_storage_references(backup: &BackupSpec) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut require_storage = |writer: &str, name: &str| {
        if !backup.storages.contains_key(name) {
            let message = format!(
                "{writer} uses storage `{name}`, which the cluster does not have, so the operator rejects the cluster and no backup runs"
            );
            findings.push(
                Finding::refuse(ids::STORAGE_DANGLING, message).hint("correct its `storageName`"),
            );
        }
    };

    for schedule in &backup.schedules {
        require_storage(&format!("schedule `{}`", schedule.name), &schedule.storage);
    }
    if let Some(name) = backup.active_pitr_storage() {
        require_storage("point-in-time recovery", name);
    } else if backup.pitr.enabled {
        let message = "point-in-time recovery is on but names no storage, so the operator rejects the cluster";
        findings.push(
            Finding::refuse(ids::STORAGE_DANGLING, message)
                .hint("set `pitr.storageName`, or remove `pitr.enabled`"),
        );
    }

    findings
}
