//! Invariants that every merged proposal must satisfy.
//!
//! The table in docs/internals/operator.md 0 lists common recovery steps that do not work. This
//! file has one invariant for each row. They read only kustomize output, files and the report, and
//! share no code with leeward's planner.
//!
//! The stage `protect` makes backups work again, and `resume` turns binlog collection back on. A
//! *buffer* stores backups on volumes. The *overlay* is the folder of files that leeward adds.

mod operator;
mod self_test;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::versions::built_root::{BuiltRoot, destination, text};
use crate::versions::repository::{FAILED_ENDPOINT, PitrState, ROOT};
use crate::versions::scenario::{RecoveryKind, ScenarioStage};

/// The schedules that write to the failed endpoint before the incident.
pub(crate) const AFFECTED_SCHEDULES: [&str; 2] = ["daily", "weekly"];
pub(crate) const FAILED_STORAGES: [&str; 2] = ["minio-a", "minio-a-binlogs"];

/// A stage that was proposed, merged and built.
#[derive(Debug, Clone)]
pub(crate) struct MergedStage {
    pub(crate) kind: RecoveryKind,
    pub(crate) stage: ScenarioStage,
    /// Whether point-in-time recovery was on before the incident.
    pub(crate) pitr: PitrState,
    /// The build before the incident.
    pub(crate) before: BuiltRoot,
    /// The build after the merge.
    pub(crate) after: BuiltRoot,
    /// The old and new text of each changed file, by path.
    pub(crate) files: BTreeMap<String, (String, String)>,
    /// The JSON output of `leeward propose`.
    pub(crate) report: String,
}

/// Returns a description of the violation as its error.
type Invariant = fn(&MergedStage) -> Result<(), String>;

/// Every invariant, with a name for failure messages.
pub(crate) const INVARIANTS: [(&str, Invariant); 16] = [
    ("no standalone volume", no_standalone_volume),
    ("old storages", old_storages_are_unchanged),
    ("new storages", new_storages_are_used),
    ("other objects", nothing_else_changes),
    ("endpoints", new_endpoints_work_with_every_client),
    ("changed files", only_overlay_files_change),
    ("reported risks", risks_are_reported),
    ("binlog pause", binlogs_pause_until_resume),
    ("schedule names", operator::no_schedule_keeps_its_name),
    ("binlog storage type", operator::binlogs_go_to_s3),
    ("volume claims", operator::volumes_are_as_declared),
    ("collisions", operator::simultaneous_backups_do_not_collide),
    ("old backups", operator::old_backups_stay_readable),
    ("name limits", operator::names_fit),
    ("schedule settings", operator::schedules_keep_their_settings),
    ("binlog connection", operator::binlogs_connect_like_backups),
];

pub(crate) fn ensure(condition: bool, message: impl Into<String>) -> Result<(), String> {
    if condition {
        Ok(())
    } else {
        Err(message.into())
    }
}

impl MergedStage {
    /// Returns whether the recovery must point binlog collection at another storage.
    fn redirects_binlogs(&self) -> bool {
        let moves_to_s3 = matches!(
            self.kind,
            RecoveryKind::Failover | RecoveryKind::ExistingStorage
        );
        moves_to_s3 && self.pitr == PitrState::On
    }

    /// Returns the storages that the incident added.
    pub(crate) fn new_storages(&self) -> BTreeMap<&str, &Value> {
        let before = self.before.storages();
        self.after
            .storages()
            .into_iter()
            .filter(|(name, _)| !before.contains_key(name))
            .collect()
    }

    /// Returns the old and new version of each affected schedule. They are matched by index,
    /// because names change.
    pub(crate) fn affected_schedules(&self) -> impl Iterator<Item = (&Value, &Value)> {
        let pairs = self.before.schedules().iter().zip(self.after.schedules());
        pairs.filter(|(old, _)| AFFECTED_SCHEDULES.contains(&text(&old["name"])))
    }
}

/// The operator cannot use an existing PVC. A volume must come from a claim template inside the
/// storage.
fn no_standalone_volume(case: &MergedStage) -> Result<(), String> {
    for object in &case.after.objects {
        ensure(
            object["kind"] != "PersistentVolumeClaim",
            format!("stand-alone {}", object["metadata"]["name"]),
        )?;
    }

    for (name, storage) in case
        .after
        .storages()
        .iter()
        .filter(|(_, storage)| storage["type"] == "filesystem")
    {
        let claim = &storage["volume"]["persistentVolumeClaim"];
        let fields: BTreeSet<&str> = claim
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name.as_str())
            .collect();
        let allowed = BTreeSet::from(["accessModes", "resources", "storageClassName"]);
        ensure(
            !fields.is_empty() && fields.is_subset(&allowed),
            format!("claim of {name} is {claim}"),
        )?;

        ensure(
            storage["volume"].as_object().unwrap().len() == 1,
            format!("volume of {name} has more than a claim"),
        )?;
    }

    let uses_volumes = |schedule: &Value| {
        case.after.storages()[text(&schedule["storageName"])]["type"] == "filesystem"
    };
    let on_volumes = case
        .affected_schedules()
        .filter(|(_, new)| uses_volumes(new))
        .count();

    // Only a buffer, which stores backups on volumes during the outage, moves schedules there.
    let expected_on_volumes = if case.kind == RecoveryKind::Buffer {
        AFFECTED_SCHEDULES.len()
    } else {
        0
    };
    ensure(
        on_volumes == expected_on_volumes,
        format!("{on_volumes} on volumes"),
    )
}

/// Existing storages do not change, except for the Secret name or the annotation that a key
/// rotation sets.
fn old_storages_are_unchanged(case: &MergedStage) -> Result<(), String> {
    let after = case.after.storages();
    for (name, old) in case.before.storages() {
        let mut new = (*after.get(name).ok_or(format!("{name} is gone"))?).clone();
        let has_failed = FAILED_STORAGES.contains(&name);
        // Check and undo the one permitted change. The rest must then equal the old storage.
        match case.kind {
            RecoveryKind::NewSecret if has_failed => {
                ensure(
                    new["s3"]["credentialsSecret"] == "minio-a-r2",
                    format!("{name} has its old Secret"),
                )?;
                new["s3"]["credentialsSecret"] = old["s3"]["credentialsSecret"].clone();
            }
            RecoveryKind::SameSecret if case.before.binlog_storage() == Some(name) => {
                let annotations = new["annotations"]
                    .as_object_mut()
                    .ok_or(format!("{name} is not annotated"))?;
                let annotation_count = annotations.len();
                annotations.retain(|key, _| !key.starts_with("leeward/"));
                ensure(
                    annotations.len() + 1 == annotation_count,
                    format!("{name}: no annotation restarts the binlog collector"),
                )?;
                let is_empty = annotations.is_empty();

                if is_empty && old.get("annotations").is_none() {
                    new.as_object_mut().unwrap().remove("annotations");
                }
            }
            _ => {}
        }

        ensure(new == *old, format!("{name} was {old} and is {new}"))?;
    }

    Ok(())
}

/// Each new storage is complete, and a schedule or the binlog collector writes to it.
fn new_storages_are_used(case: &MergedStage) -> Result<(), String> {
    let mut used: BTreeSet<&str> = case
        .after
        .schedules()
        .iter()
        .map(|schedule| text(&schedule["storageName"]))
        .collect();
    used.extend(case.after.backup()["pitr"]["storageName"].as_str());

    for (name, storage) in case.new_storages() {
        ensure(used.contains(name), format!("nothing writes to {name}"))?;
        if storage["type"] == "s3" {
            for field in ["bucket", "credentialsSecret", "endpointUrl"] {
                ensure(
                    !text(&storage["s3"][field]).is_empty(),
                    format!("{name} has no {field}"),
                )?;
            }
        }
    }

    for (_, new) in case.affected_schedules() {
        let writes_to_target = !FAILED_STORAGES.contains(&text(&new["storageName"]));
        ensure(
            writes_to_target == case.kind.moves_schedules(),
            format!("{} is on {}", new["name"], new["storageName"]),
        )?;
    }

    ensure(
        case.kind.moves_schedules() || case.new_storages().is_empty(),
        "a rotation added a storage",
    )
}

/// Only `spec.backup` changes. The operator has no backup Deployment or `CronJob` that would need a
/// restart.
fn nothing_else_changes(case: &MergedStage) -> Result<(), String> {
    let old = case.before.without_backup_spec();
    let new = case.after.without_backup_spec();
    let names =
        |objects: &BTreeMap<String, Value>| objects.keys().cloned().collect::<Vec<_>>().join(", ");
    ensure(
        names(&old) == names(&new),
        format!("objects were {} and are {}", names(&old), names(&new)),
    )?;
    ensure(old == new, "an object outside the backup block differs")
}

/// Each new storage is off the failed endpoint, has a URL with a scheme and no path, which all S3
/// clients read alike, and has no `prefix`. No rendered file runs `mc`, the client of MinIO.
fn new_endpoints_work_with_every_client(case: &MergedStage) -> Result<(), String> {
    for (name, storage) in case.new_storages() {
        let endpoint = text(&storage["s3"]["endpointUrl"]);
        let host = endpoint
            .strip_prefix("https://")
            .or_else(|| endpoint.strip_prefix("http://"));
        let is_plain_url = storage["type"] != "s3"
            || host.is_some_and(|host| !host.is_empty() && !host.contains('/'));
        ensure(is_plain_url, format!("endpoint of {name} is {endpoint}"))?;
        ensure(
            endpoint != FAILED_ENDPOINT,
            format!("{name} is on the endpoint that failed"),
        )?;

        ensure(
            storage["s3"].get("prefix").is_none(),
            format!("{name} has a prefix that PITR ignores"),
        )?;
    }

    let runs_mc = case
        .files
        .values()
        .any(|(_, after)| after.contains("mc ls") || after.contains("mc alias"));
    ensure(!runs_mc, "a rendered file runs mc")
}

/// Flux or Argo CD would revert a live edit. The change must be overlay files, and lines added to
/// the root's kustomization.
fn only_overlay_files_change(case: &MergedStage) -> Result<(), String> {
    let kustomization = format!("{ROOT}/kustomization.yaml");
    for (path, (before, after)) in &case.files {
        if *path == kustomization {
            // The old lines must all appear in order. Each `any` continues where the last one
            // stopped.
            let mut lines = after.lines();
            ensure(
                before.lines().all(|line| lines.any(|kept| kept == line)),
                format!("{path} lost a line"),
            )?;
        } else {
            ensure(
                path.starts_with(&format!("{ROOT}/recovery/")),
                format!("{path} is outside the overlay"),
            )?;
        }
    }

    let suggests_live_edit = [
        "kubectl patch",
        "kubectl edit",
        "kubectl apply",
        "kubectl rollout",
    ]
    .iter()
    .any(|command| case.report.contains(command));

    ensure(
        !case.files.is_empty() && !suggests_live_edit,
        "there is no commit, or the report tells to edit the cluster",
    )
}

/// The report names each risk to old backups and binlogs exactly when it applies.
fn risks_are_reported(case: &MergedStage) -> Result<(), String> {
    let has_finding = |id: &str| case.report.contains(&format!("\"id\": \"{id}\""));
    let is_protect_stage = case.stage == ScenarioStage::Protect;
    let moves_schedules = is_protect_stage && case.kind.moves_schedules();
    let stops_binlogs =
        is_protect_stage && case.pitr == PitrState::On && case.kind != RecoveryKind::SameSecret;
    let mentions_purge = case.report.contains("binlog_expire_logs_seconds");

    ensure(
        has_finding("retention-frozen") == moves_schedules,
        "retention-frozen is missing or unexpected",
    )?;
    ensure(
        has_finding("bucket-lifecycle") == moves_schedules,
        "bucket-lifecycle is missing or unexpected",
    )?;
    ensure(
        has_finding("pitr-gap") == stops_binlogs,
        "pitr-gap is missing or unexpected",
    )?;

    ensure(
        mentions_purge == stops_binlogs,
        "the warning about purged binlogs is missing or unexpected",
    )
}

/// An unreachable binlog bucket stops every backup, so `protect` turns the collector off and
/// `resume` turns it on.
fn binlogs_pause_until_resume(case: &MergedStage) -> Result<(), String> {
    let is_on = case.after.binlog_storage().is_some();
    let collector_may_run =
        case.kind == RecoveryKind::SameSecret || case.stage == ScenarioStage::Resume;
    let must_be_on = collector_may_run && case.pitr == PitrState::On;
    ensure(is_on == must_be_on, format!("collector is on: {is_on}"))?;

    let storage = text(&case.after.backup()["pitr"]["storageName"]);
    let writes_to_target = !FAILED_STORAGES.contains(&storage);
    ensure(
        writes_to_target == case.redirects_binlogs(),
        format!("binlogs point at {storage}"),
    )?;

    let storages = case.after.storages();
    let location = storages
        .get(storage)
        .and_then(|storage| destination(storage));
    ensure(
        !is_on || location.is_some(),
        format!("binlogs would go to {storage}, which is not an S3 storage"),
    )
}
