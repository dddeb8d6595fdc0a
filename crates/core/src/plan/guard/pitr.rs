//! Guards for point-in-time recovery (PITR).
//!
//! A binlog collector that cannot reach its storage stops every backup, and a paused one leaves a
//! gap in the binlogs (docs/internals/operator.md 9, 12).
//!
//! Stage `protect` moves backups to the new storage (the target) and pauses PITR. Stage `resume`
//! turns it on again, once a backup has succeeded there. Some checks run in both stages, at a more
//! severe level in `resume`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::GuardContext;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::model::version::{Quirk, VersionRules};
use crate::plan::ClusterPlan;
use crate::plan::hints::test_backup_command;
use crate::plan::request::BackupProof;
use crate::redact::Resolved;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

/// The default of `pitr.timeoutSeconds` (docs/internals/operator.md 1), which is long enough to
/// upload all binlogs.
const DEFAULT_TIMEOUT_SECONDS: f64 = 3600.0;
/// The default of `pitr.timeBetweenUploads` in seconds. From 1.14 to 1.16, it is also the
/// collector's time limit.
const DEFAULT_UPLOAD_INTERVAL: f64 = 60.0;
const RECOMMENDED_UPLOAD_INTERVAL: f64 = 300.0;

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let mut findings: Vec<Finding> = Vec::from_iter(check_ignored_prefix(
        &context.subject.without_overlay.backup,
    ));
    findings.extend(check_binlogs_on_volumes(&context.desired.backup));
    findings.extend(check_new_schedule_on_volumes(context));
    match context.request.stage {
        Stage::Protect => findings.extend(check_protect(context)),
        Stage::Resume => findings.extend(check_resume(context)),
        Stage::Failback | Stage::Cleanup => {}
    }
    findings
}

/// Runs the checks of stage `resume` that concern the cluster's settings, if a failback restarts
/// the binlog collector on the original storage.
pub(in crate::plan) fn check_failback(context: &GuardContext) -> Vec<Finding> {
    let before = context.subject.current.backup.active_pitr_storage();
    let after = context.desired.backup.active_pitr_storage();
    if after.is_none() || after == before {
        return Vec::new();
    }

    [
        check_binlogs_on_volumes(&context.desired.backup),
        check_new_schedule_on_volumes(context),
        check_timeout(context),
        check_resources(&context.desired.backup, Level::Refuse),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Checks the settings with which the collector of `cluster` runs, if it does.
pub(super) fn check_settings(cluster: &Cluster, rules: VersionRules) -> Vec<Finding> {
    let backup = &cluster.backup;
    let missing_secret = (backup.active_pitr_storage())
        .and_then(|name| backup.storages.get(name))
        .filter(|storage| !storage.is_volume() && !cluster.is_secret_unknown(storage))
        .and_then(|storage| check_secret(storage, Level::Refuse));

    [
        check_ignored_prefix(backup),
        check_binlogs_on_volumes(backup),
        check_schedule_on_volumes(backup, rules),
        check_resources(backup, Level::Refuse),
        missing_secret,
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Warns if the binlog storage has an `s3.prefix`, which the collector ignores.
fn check_ignored_prefix(backup: &BackupSpec) -> Option<Finding> {
    let storage = backup.storages.get(backup.active_pitr_storage()?)?;
    let prefix = storage.resolved(storage.string_field("prefix")?);
    let message = format!(
        "point-in-time recovery ignores `prefix: {prefix}` of `{}`, so its binlogs are at the top of the bucket",
        storage.name
    );
    Some(Finding::warn(ids::PITR_PREFIX_IGNORED, message).hint("bucket: BUCKET/PREFIX"))
}

/// Refuses binlogs on volumes: the cluster's reconcile fails and no backup runs
/// (docs/internals/operator.md 0).
fn check_binlogs_on_volumes(backup: &BackupSpec) -> Option<Finding> {
    let storage = backup
        .active_pitr_storage()
        .and_then(|name| backup.storages.get(name))?;
    (storage.kind() == "filesystem").then(|| {
        let message = format!(
            "point-in-time recovery would use `{}`, a filesystem: then no backup runs",
            storage.name
        );
        Finding::refuse(ids::PITR_FILESYSTEM, message).hint("pitr.enabled: false")
    })
}

/// Refuses a schedule on volumes while PITR is on, or warns if the cluster already had one.
fn check_new_schedule_on_volumes(context: &GuardContext) -> Option<Finding> {
    let mut finding = check_schedule_on_volumes(&context.desired.backup, context.subject.rules)?;
    if schedule_on_volumes(&context.subject.without_overlay.backup).is_none() {
        finding.level = Level::Refuse;
        finding = finding.hint("choose a target on S3");
    }
    Some(finding)
}

/// Warns about a schedule on volumes while PITR is on. From 1.19 on, a binlog gap then fails every
/// reconciliation (docs/internals/operator.md 12.12).
fn check_schedule_on_volumes(backup: &BackupSpec, rules: VersionRules) -> Option<Finding> {
    let schedule = schedule_on_volumes(backup).filter(|_| rules.has_quirk(Quirk::MarksGaps))?;
    let message = format!(
        "schedule `{schedule}` writes to a filesystem while point-in-time recovery is on: a gap in the binlogs would make every reconcile fail"
    );
    let hint = "give the schedule a `storageName` on S3";
    Some(Finding::warn(ids::FILESYSTEM_BESIDE_PITR, message).hint(hint))
}

/// Returns the name of a schedule that writes to volumes, if PITR is on.
fn schedule_on_volumes(backup: &BackupSpec) -> Option<&str> {
    backup.active_pitr_storage()?;
    let is_volume = |name: &str| {
        backup
            .storages
            .get(name)
            .is_some_and(|storage| storage.kind() == "filesystem")
    };

    backup
        .schedules
        .iter()
        .find(|schedule| is_volume(&schedule.storage))
        .map(|schedule| schedule.name.as_str())
}

fn check_protect(context: &GuardContext) -> Vec<Finding> {
    let desired = context.desired;
    let is_paused = desired.incident.pitr.was_enabled && !desired.backup.pitr.enabled;
    let mut findings: Vec<Finding> = if is_paused {
        vec![gap_finding(context)]
    } else {
        check_resources(&context.desired.backup, Level::Warn)
            .into_iter()
            .chain(check_unmoved_binlogs(context))
            .collect()
    };

    findings.extend(check_location_is_empty(context, Level::Note));
    findings.extend(check_credentials(context, Level::Warn));
    findings
}

/// Reports how long PITR is paused. Warns if the nodes purge their binlogs sooner than by default.
fn gap_finding(context: &GuardContext) -> Finding {
    let until = match context.request.action {
        Action::Buffer => "until the backups are on S3 again",
        _ => "until stage resume",
    };
    let cluster = &context.subject.without_overlay;
    let message = format!("no point-in-time recovery from the outage {until}");
    let never_purges = cluster.binlog_expiry.seconds.is_none();
    if never_purges {
        return Finding::note(ids::PITR_GAP, message);
    }

    let Some(days) = cluster.binlog_expiry.days_if_below_default() else {
        let message = format!(
            "{message}: binlogs that the nodes purge before then are lost (`binlog_expire_logs_seconds`)"
        );
        return Finding::note(ids::PITR_GAP, message);
    };

    let expiry = match days {
        0 => "less than a day".to_owned(),
        1 => "a day".to_owned(),
        days => format!("{days} days"),
    };
    let statement = if cluster.is_mysql_57 {
        "SET GLOBAL expire_logs_days = 30"
    } else {
        "SET PERSIST binlog_expire_logs_seconds = 2592000"
    };

    Finding::warn(
        ids::PITR_GAP,
        format!(
            "{message}: the nodes purge binlogs after {expiry}. Keep them longer, on each node"
        ),
    )
    .hint(statement)
}

/// Warns if the schedules move but the binlogs stay on another storage, which may have failed too.
fn check_unmoved_binlogs(context: &GuardContext) -> Option<Finding> {
    let backup = &context.desired.backup;
    let incident = &context.desired.incident;
    if !incident.writes_to_target() || incident.schedules.is_empty() {
        return None;
    }
    let storage = backup.storages.get(backup.active_pitr_storage()?)?;

    // An earlier incident already moved the binlogs to this target.
    let is_already_on_target = context.subject.other_incidents.iter().any(|other| {
        other.destination.target == incident.destination.target
            && other.destination.binlog_storage == storage.name
    });
    if is_already_on_target {
        return None;
    }

    let message = format!(
        "point-in-time recovery stays on `{}`, at `{}`: if that storage failed too, it stops every backup",
        storage.name,
        storage.resolved_endpoint()
    );

    // Suggest failing over that storage too, unless it is the one that the backups move to.
    let hint = (storage.name != incident.destination.target)
        .then(|| Hint::flag(Flag::STORAGE, &storage.name));
    Some(Finding::warn(ids::PITR_STAYS, message).optional_hint(hint))
}

/// Replaces the flag hint of [`check_unmoved_binlogs`] if another cluster of the plan does not
/// use that storage. A failover of it for all clusters would be refused.
pub(in crate::plan) fn narrow_binlog_hints(plans: &mut [ClusterPlan]) {
    let mut is_used_by_all = BTreeMap::new();
    for plan in plans.iter() {
        if let Some(storage) = plan.desired_spec.active_pitr_storage() {
            is_used_by_all
                .entry(storage.to_owned())
                .or_insert_with(|| plans.iter().all(|other| other.cluster.backup.uses(storage)));
        }
    }

    for plan in plans {
        let storage = plan.desired_spec.active_pitr_storage();
        let Some(storage) = storage.filter(|storage| !is_used_by_all[*storage]) else {
            continue;
        };
        for finding in &mut plan.findings {
            if finding.id == ids::PITR_STAYS && matches!(finding.hint, Some(Hint::Flags(_))) {
                let advice =
                    format!("if so, fail over `{storage}` of this cluster in a second incident");
                finding.hint = Some(advice.into());
            }
        }
    }
}

/// Warns if only the binlogs moved, because scheduled backups then prove nothing about the target.
fn check_binlog_only_target(context: &GuardContext) -> Option<Finding> {
    let incident = &context.desired.incident;
    // Nothing moves. `check_rotated_bucket` and `check_matches_tested_storage` cover these actions.
    if incident.action.is_in_place() {
        return None;
    }
    let has_moved_schedules = !incident.destination.storages.is_empty();
    if has_moved_schedules || context.subject.proof.backup().is_some() {
        return None;
    }

    let name = &incident.destination.binlog_storage;
    let message = format!(
        "no schedule writes to the storage of `{name}`, so only an on-demand Backup proves that it works"
    );
    Some(Finding::warn(ids::BINLOGS_UNPROVEN, message).hint(format!("storageName: {name}")))
}

/// Reports a new binlog location that the user has not declared empty.
fn check_location_is_empty(context: &GuardContext, level: Level) -> Option<Finding> {
    let is_new_location = matches!(context.request.action, Action::Failover | Action::Move);
    if !is_new_location || context.subject.is_binlog_location_empty {
        return None;
    }

    let name = &context.desired.incident.destination.binlog_storage;
    let location = Resolved::new(context.desired.backup.storages.get(name)?.location()?);
    let message = format!(
        "`{location}` may already contain binlogs, which would be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty"
    );
    let cluster = &context.subject.without_overlay.id;
    let hint = format!(
        "leeward.yaml: {{version: 1, clusters: {{\"{cluster}\": {{binlogsEmpty: true}}}}}}"
    );
    Some(Finding::new(ids::BINLOGS_NOT_DECLARED_EMPTY, level, message).hint(hint))
}

/// Checks that it is safe to turn PITR on again.
fn check_resume(context: &GuardContext) -> Vec<Finding> {
    let mut findings = vec![check_backup_proof(context)];

    // A move leaves binlogs on another server where they are, and their collector keeps running.
    let incident = &context.desired.incident;
    if incident.action == Action::Move && !incident.redirects_binlogs() {
        return findings;
    }

    findings.extend(check_binlog_only_target(context));
    findings.extend(note_assumed_binlogs(context));
    findings.extend(check_matches_tested_storage(context));
    findings.extend(check_rotated_bucket(context));
    findings.extend(check_timeout(context));
    findings.extend(check_location_is_empty(context, Level::Warn));
    findings.extend(check_resources(&context.desired.backup, Level::Refuse));
    findings.extend(check_credentials(context, Level::Refuse));
    findings
}

/// Requires a successful Backup on the target, because PITR on a broken bucket stops every backup
/// (docs/internals/operator.md 9).
fn check_backup_proof(context: &GuardContext) -> Finding {
    let incident = &context.desired.incident;
    let target_storages = incident.destination_storages();
    let test_backup = test_backup_command(&incident.id, &incident.cluster);

    match (&context.subject.proof, &incident.confirmed_backup) {
        (BackupProof::Refuted { message }, _) => {
            Finding::refuse(ids::UNCONFIRMED, message.as_str()).hint(test_backup)
        }
        (
            BackupProof::Verdict {
                backup,
                storage,
                at,
            },
            _,
        ) => Finding::note(
            ids::BACKUP_VERIFIED,
            format!("Backup `{backup}` succeeded on `{storage}`, according to the verdict of {at}"),
        ),
        (BackupProof::Seen { backup, storage }, _) => Finding::note(
            ids::BACKUP_VERIFIED,
            format!("Backup `{backup}` succeeded on `{storage}`, according to the cluster"),
        ),
        (BackupProof::Unchecked, Some(name)) => {
            let storages = target_storages.join("` or `");
            let message = format!(
                "assuming that Backup `{name}` succeeded on `{storages}`: no access to the cluster to check it"
            );
            Finding::note(ids::BACKUP_NOT_CHECKED, message)
        }
        (BackupProof::Unchecked, None) => {
            let message = format!(
                "no successful full backup is known on `{}`",
                target_storages.join("`, `")
            );
            Finding::refuse(ids::UNCONFIRMED, message).hint(test_backup)
        }
    }
}

/// Notes the assumption of a planned move, since Git does not show which binlogs the database nodes
/// still have.
fn note_assumed_binlogs(context: &GuardContext) -> Option<Finding> {
    let incident = &context.desired.incident;
    let is_planned_binlog_move = incident.action == Action::Move && incident.redirects_binlogs();
    let message = "assuming that a node still has all binlogs since that backup: one that was rebuilt since has only newer ones";
    is_planned_binlog_move.then(|| Finding::note(ids::BINLOGS_ASSUMED, message))
}

/// Refuses a binlog storage whose connection settings differ from those of the successful backup
/// (docs/internals/operator.md 12.10).
fn check_matches_tested_storage(context: &GuardContext) -> Option<Finding> {
    let backup = &context.desired.backup;
    let destination = &context.desired.incident.destination;

    // A rotation changes only the Secret: the collector has already worked with its own bucket and
    // TLS settings.
    let is_rotation = context.desired.incident.action == Action::Rotate;
    // The new storages of the schedules all come from one target, so check only the first.
    let first_storage = destination.storages.first()?.as_str();
    let is_repair = context.desired.incident.action == Action::Repair;
    let proven_storage = context.subject.proof.storage().filter(|_| is_repair);
    let tested_storage = backup
        .storages
        .get(proven_storage.unwrap_or(first_storage))?;
    let binlog_storage = backup.storages.get(backup.active_pitr_storage()?)?;
    let (setting, field) = find_different_setting(tested_storage, binlog_storage, is_rotation)?;

    let message = format!(
        "{setting} of `{}` differs from that of `{}`, where a backup succeeded",
        binlog_storage.name, tested_storage.name
    );
    // The storages of a repair are the user's own, and may differ for a good reason.
    let level = if is_repair {
        Level::Warn
    } else {
        Level::Refuse
    };
    Some(
        Finding::new(ids::BINLOGS_UNLIKE_BACKUPS, level, message)
            .hint(format!("storages.{}.{field}", binlog_storage.name)),
    )
}

/// Returns the first connection setting in which two storages differ: its name for a message, and
/// its field path for a hint. With `only_keys`, the bucket and the TLS settings are not compared.
pub(in crate::plan) fn find_different_setting(
    tested: &Storage,
    other: &Storage,
    only_keys: bool,
) -> Option<(&'static str, &'static str)> {
    let ca = |storage: &Storage| storage.value.pointer("/s3/caBundle").cloned();

    if tested.endpoint() != other.endpoint() {
        Some(("endpoint", "s3.endpointUrl"))
    } else if !only_keys && tested.bucket() != other.bucket() {
        Some(("bucket", "s3.bucket"))
    } else if tested.credentials_secret() != other.credentials_secret() {
        Some(("Secret", "s3.credentialsSecret"))
    } else if !only_keys && tested.verifies_tls() != other.verifies_tls() {
        Some(("verifyTLS", "verifyTLS"))
    } else if !only_keys && ca(tested) != ca(other) {
        Some(("caBundle", "s3.caBundle"))
    } else {
        None
    }
}

/// Warns if new keys were proven in another bucket than that of the binlogs, where they may lack
/// permissions.
fn check_rotated_bucket(context: &GuardContext) -> Option<Finding> {
    let incident = &context.desired.incident;
    let backup = &context.desired.backup;
    // `leeward key` has tested its key in every folder.
    if incident.action != Action::Rotate || incident.cause.new_key.is_some() {
        return None;
    }
    let binlog_storage = backup.storages.get(&incident.destination.binlog_storage)?;

    let is_same_bucket = |name: &String| {
        backup
            .storages
            .get(name)
            .is_some_and(|storage| storage.bucket() == binlog_storage.bucket())
    };
    let is_proven = match &context.subject.proof {
        BackupProof::Verdict { storage, .. } | BackupProof::Seen { storage, .. } => {
            is_same_bucket(storage)
        }
        // It is unknown which storage the backup used, so all candidates must be in that bucket.
        BackupProof::Unchecked | BackupProof::Refuted { .. } => {
            incident.destination.storages.iter().all(is_same_bucket)
        }
    };

    if is_proven {
        return None;
    }

    let message = format!(
        "no backup is known to have used Secret `{}` in the bucket of `{}`: if its keys are refused there, the binlog collector stops every backup",
        incident.destination.target, binlog_storage.name
    );
    let hint = SuggestedCommand::leeward(Subcommand::Diagnose)
        .flag(Flag::CLUSTER, &context.subject.current.id)
        .flag(Flag::CONTEXT, placeholder("NAME"))
        .switch(Flag::PROBE)
        .switch(Flag::READ_SECRETS)
        .switch(Flag::WRITE_PROBE);

    Some(Finding::warn(ids::BINLOGS_UNPROVEN, message).hint(hint))
}

/// Reports a new binlog storage without a Secret.
fn check_credentials(context: &GuardContext, level: Level) -> Option<Finding> {
    let name = &context.desired.incident.destination.binlog_storage;
    let finding = check_secret(context.desired.backup.storages.get(name)?, level)?;
    Some(finding.hint("choose a target with `credentialsSecret`"))
}

/// Reports a binlog storage without a Secret. Unlike backups, the collector cannot use the node's
/// role (docs/internals/operator.md 8).
fn check_secret(storage: &Storage, level: Level) -> Option<Finding> {
    storage.credentials_secret().is_none().then(|| {
        let message = format!(
            "storage `{}` has no Secret, and the binlog collector cannot get its keys from a role",
            storage.name
        );
        Finding::new(ids::PITR_WITHOUT_SECRET, level, message).hint("set its `credentialsSecret`")
    })
}

/// Warns about a timeout that the first upload of all binlogs may not fit in
/// (docs/internals/operator.md 12.11).
fn check_timeout(context: &GuardContext) -> Option<Finding> {
    // Without PITR, no collector runs.
    context.desired.backup.active_pitr_storage()?;

    let number = |field: &str| {
        context
            .desired
            .backup
            .pitr
            .value
            .get(field)
            .and_then(Value::as_f64)
    };

    if context
        .subject
        .rules
        .has_quirk(Quirk::UploadIntervalIsTimeout)
    {
        let seconds = number("timeBetweenUploads").unwrap_or(DEFAULT_UPLOAD_INTERVAL);
        let message = format!(
            "`pitr.timeBetweenUploads` is {seconds}: if the collector needs longer to read all binlogs of the node, it starts over"
        );
        let hint = format!("timeBetweenUploads: {RECOMMENDED_UPLOAD_INTERVAL}");
        return (seconds < RECOMMENDED_UPLOAD_INTERVAL)
            .then(|| Finding::warn(ids::PITR_TIMEOUT, message).hint(hint));
    }

    // The collectors with this quirk (crVersion 1.13 and older) also ignore `timeoutSeconds`.
    if context
        .subject
        .rules
        .has_quirk(Quirk::CollectorSkipsStorageCheck)
    {
        return None;
    }

    let seconds = number("timeoutSeconds")?;
    let message = format!(
        "`pitr.timeoutSeconds` is {seconds}: the first upload sends all binlogs of the node, and starts over if it takes longer"
    );
    (seconds < DEFAULT_TIMEOUT_SECONDS).then(|| {
        Finding::warn(ids::PITR_TIMEOUT, message)
            .hint(format!("timeoutSeconds: {DEFAULT_TIMEOUT_SECONDS}"))
    })
}

/// Reports collector resources that make the operator panic (docs/internals/operator.md 1).
fn check_resources(backup: &BackupSpec, level: Level) -> Option<Finding> {
    if !backup.pitr.lacks_memory() {
        return None;
    }

    let message = "`pitr.resources` sets no memory, which crashes the operator";
    Some(Finding::new(ids::PITR_RESOURCES, level, message).hint("resources.requests.memory"))
}
