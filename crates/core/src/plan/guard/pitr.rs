//! Guards on point-in-time recovery: what stops every backup, and what leaves a hole (docs/operator.md 9, 12).

use serde_json::Value;

use super::super::request::Proof;
use super::Context;
use crate::model::backup::{Backup, Storage};
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Stage};
use crate::model::shell::quoted;
use crate::model::version::Quirk;

/// The operator's own default of `pitr.timeoutSeconds` (docs/operator.md 1), which an upload of all binlogs fits in.
const TIMEOUT_SECONDS: f64 = 3600.0;
/// The default of `pitr.timeBetweenUploads`, which is also the time limit of the collectors of 1.14 to 1.16.
const SPAN_DEFAULT: f64 = 60.0;
/// What they should have.
const SPAN_SECONDS: f64 = 300.0;

/// Returns what is wrong with point-in-time recovery.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let mut findings: Vec<Finding> = in_base(context).into_iter().collect();
    findings.extend(filesystem(context));
    findings.extend(beside_filesystem(context));
    match context.request.stage {
        Stage::Protect => findings.extend(at_protect(context)),
        Stage::Resume => findings.extend(at_resume(context)),
        Stage::Failback | Stage::Cleanup => {}
    }
    findings
}

/// Warns about a base whose binlogs lie elsewhere than written.
fn in_base(context: &Context) -> Option<Finding> {
    let backup = &context.subject.bare.backup;
    let storage = backup.storages.get(backup.pitr_on()?)?;
    let prefix = storage.text("prefix")?;
    let fact = format!(
        "point-in-time recovery ignores `prefix: {prefix}` of `{}`, so its binlogs are at the top of the bucket",
        storage.name
    );
    Some(Finding::warn("pitr-prefix-ignored", fact).hint("bucket: BUCKET/PREFIX"))
}

/// Refuses binlogs on volumes: the cluster's reconcile fails and no backup runs (docs/operator.md 0).
fn filesystem(context: &Context) -> Option<Finding> {
    let backup = &context.desired.backup;
    let storage = backup.pitr_on().and_then(|name| backup.storages.get(name))?;
    (storage.kind() == "filesystem").then(|| {
        let fact = format!("point-in-time recovery would use `{}`, a filesystem: then no backup runs", storage.name);
        Finding::refuse("pitr-filesystem", fact).hint("pitr.enabled: false")
    })
}

/// Refuses a schedule on volumes beside point-in-time recovery, and warns of one that the base has already: a gap there
/// fails every reconcile of 1.19 and newer (docs/operator.md 12.12).
fn beside_filesystem(context: &Context) -> Option<Finding> {
    if !context.subject.rules.has(Quirk::MarksGaps) {
        return None;
    }
    let now = schedule_on_volumes(&context.desired.backup)?;
    let was = schedule_on_volumes(&context.subject.bare.backup).is_some();
    let fact = format!(
        "schedule `{now}` writes to a filesystem while point-in-time recovery is on: a gap in the binlogs would make every reconcile fail"
    );
    let (level, hint) =
        if was { (Level::Warn, "storageName: STORAGE") } else { (Level::Refuse, "choose a target on S3") };
    Some(Finding::of("filesystem-beside-pitr", level, fact).hint(hint))
}

/// Returns a schedule on volumes where point-in-time recovery is on.
fn schedule_on_volumes(backup: &Backup) -> Option<&str> {
    backup.pitr_on()?;
    let is_volume = |name: &str| backup.storages.get(name).is_some_and(|storage| storage.kind() == "filesystem");
    backup.schedules.iter().find(|schedule| is_volume(&schedule.storage)).map(|schedule| schedule.name.as_str())
}

/// Says what `protect` means for point-in-time recovery.
fn at_protect(context: &Context) -> Vec<Finding> {
    let desired = context.desired;
    let is_off = desired.incident.pitr.was_enabled && !desired.backup.pitr.enabled;
    let mut findings: Vec<Finding> = if is_off {
        vec![gap(context)]
    } else {
        resources(context, Level::Warn).into_iter().chain(stays(context)).collect()
    };
    findings.extend(binlog_place(context, Level::Note));
    findings.extend(without_keys(context, Level::Warn));
    findings
}

/// Says from when to when there is no point-in-time recovery, and how nodes keep their binlogs until then.
fn gap(context: &Context) -> Finding {
    let until = match context.request.action {
        Action::Buffer => "until the backups are on S3 again",
        _ => "until stage resume",
    };
    let cluster = &context.subject.bare;
    let fact = format!("no point-in-time recovery from the outage {until}");
    if cluster.binlog_expiry.seconds.is_none() {
        return Finding::note("pitr-gap", fact);
    }
    let Some(days) = cluster.binlog_expiry.short_days() else {
        let fact = format!("{fact}: binlogs that the nodes purge before then are lost (`binlog_expire_logs_seconds`)");
        return Finding::note("pitr-gap", fact);
    };
    let after = match days {
        0 => "less than a day".to_owned(),
        1 => "a day".to_owned(),
        days => format!("{days} days"),
    };
    let keep = if cluster.is_mysql_57 {
        "SET GLOBAL expire_logs_days = 30"
    } else {
        "SET PERSIST binlog_expire_logs_seconds = 2592000"
    };
    Finding::warn("pitr-gap", format!("{fact}: the nodes purge binlogs after {after}. Keep them longer, on each node"))
        .hint(keep)
}

/// Warns where schedules leave a place that failed and binlogs stay at another: whether that one works is not known here.
fn stays(context: &Context) -> Option<Finding> {
    let backup = &context.desired.backup;
    let incident = &context.desired.incident;
    let has_moved = incident.has_moved() && !incident.schedules.is_empty();
    let storage = backup.storages.get(backup.pitr_on()?).filter(|_| has_moved)?;

    // An earlier incident already moved the binlogs to this target.
    let mut earlier = context.subject.history.iter().map(|earlier| &earlier.to);
    if earlier.any(|to| to.target == incident.to.target && to.binlogs == storage.name) {
        return None;
    }

    let fact = format!(
        "point-in-time recovery stays on `{}`, at `{}`: if that storage failed too, it stops every backup",
        storage.name,
        storage.endpoint()
    );
    // The target cannot also be the failed storage.
    let hint = (storage.name != incident.to.target).then(|| format!("--storage {}", quoted(&storage.name)));
    Some(Finding { hint: hint.map(Into::into), ..Finding::warn("pitr-stays", fact) })
}

/// Warns where no schedule moved: a Backup that succeeded was written to another place than the binlogs' new one.
fn unproven(context: &Context) -> Option<Finding> {
    let incident = &context.desired.incident;
    let is_unproven = incident.action != Action::Rotate && incident.to.storages.is_empty();
    let name = &incident.to.binlogs;
    let fact =
        format!("no schedule writes to the storage of `{name}`, so only an on-demand Backup proves that it works");
    is_unproven.then(|| Finding::warn("binlogs-unproven", fact).hint(format!("storageName: {name}")))
}

/// Says whether the place for binlogs is known to be empty.
fn binlog_place(context: &Context, level: Level) -> Option<Finding> {
    let is_known =
        context.subject.has_empty_binlog_place || !matches!(context.request.action, Action::Failover | Action::Move);
    let name = &context.desired.incident.to.binlogs;
    let place = context.desired.backup.storages.get(name).filter(|_| !is_known)?.place()?;
    let fact = format!(
        "`{place}` may already contain binlogs, which would be mistaken for this cluster's: set `binlogsEmpty: true` if it is empty"
    );
    let cluster = &context.subject.bare.id;
    let hint = format!("leeward.yaml: {{version: 1, clusters: {{\"{cluster}\": {{binlogsEmpty: true}}}}}}");
    Some(Finding::of("binlogs-not-declared-empty", level, fact).hint(hint))
}

/// Returns what is wrong with turning point-in-time recovery on again.
fn at_resume(context: &Context) -> Vec<Finding> {
    let mut findings = vec![confirmation(context)];
    findings.extend(unproven(context));
    findings.extend(assumed_binlogs(context));
    findings.extend(unlike(context));
    findings.extend(check_rotated_bucket(context));
    findings.extend(timeout(context));
    findings.extend(binlog_place(context, Level::Warn));
    findings.extend(resources(context, Level::Refuse));
    findings.extend(without_keys(context, Level::Refuse));
    findings
}

/// Refuses without a Backup that succeeded: on a dead bucket point-in-time recovery stops every backup (docs/operator.md 9).
fn confirmation(context: &Context) -> Finding {
    let to = &context.desired.incident.to;
    let to = if to.storages.is_empty() { std::slice::from_ref(&to.binlogs) } else { &to.storages };
    let incident = &context.desired.incident;
    let look = format!(
        "leeward verify --incident {} --cluster {} --test-backup",
        quoted(&incident.id),
        quoted(&incident.cluster.shown())
    );
    match (&context.subject.proof, &incident.confirmed_backup) {
        (Proof::Refuted { fact }, _) => Finding::refuse("unconfirmed", fact.as_str()).hint(look),
        (Proof::Verdict { backup, storage, at }, _) => Finding::note(
            "backup-verified",
            format!("Backup `{backup}` succeeded on `{storage}`, according to the verdict of {at}"),
        ),
        (Proof::Seen { backup, storage }, _) => Finding::note(
            "backup-verified",
            format!("Backup `{backup}` succeeded on `{storage}`, according to the cluster"),
        ),
        (Proof::Word, Some(name)) => {
            let on = to.join("` or `");
            let fact =
                format!("assuming that Backup `{name}` succeeded on `{on}`: no access to the cluster to check it");
            Finding::note("backup-not-checked", fact)
        }
        (Proof::Word, None) => {
            let fact = format!("no successful full backup is known on `{}`", to.join("`, `"));
            Finding::refuse("unconfirmed", fact).hint(look)
        }
    }
}

/// Says what a planned move assumes, since Git does not show which binlogs the database nodes still have.
fn assumed_binlogs(context: &Context) -> Option<Finding> {
    let incident = &context.desired.incident;
    let is_moved = incident.action == Action::Move && incident.moves_binlogs();
    let fact =
        "assuming that a node still has all binlogs since that backup: one that was rebuilt since has only newer ones";
    is_moved.then(|| Finding::note("binlogs-assumed", fact))
}

/// Refuses binlogs on a place unlike the one that backups proved (docs/operator.md 12.10).
fn unlike(context: &Context) -> Option<Finding> {
    let backup = &context.desired.backup;
    let to = &context.desired.incident.to;

    // A rotation changes only the Secret: the collector has already worked with its own bucket and TLS settings.
    let is_rotation = context.desired.incident.action == Action::Rotate;
    let proven = backup.storages.get(to.storages.first()?)?;
    let binlogs = backup.storages.get(backup.pitr_on()?)?;
    let ca = |storage: &Storage| storage.value.pointer("/s3/caBundle").cloned();
    let parts = [
        ("endpoint", "s3.endpointUrl", proven.endpoint() == binlogs.endpoint()),
        ("bucket", "s3.bucket", is_rotation || proven.bucket() == binlogs.bucket()),
        ("Secret", "s3.credentialsSecret", proven.credentials_secret() == binlogs.credentials_secret()),
        ("verifyTLS", "verifyTLS", is_rotation || proven.verifies_tls() == binlogs.verifies_tls()),
        ("caBundle", "s3.caBundle", is_rotation || ca(proven) == ca(binlogs)),
    ];
    let (part, field, _) = parts.into_iter().find(|(_, _, is_same)| !is_same)?;
    let fact = format!("{part} of `{}` differs from that of `{}`, where a backup succeeded", binlogs.name, proven.name);
    Some(Finding::refuse("binlogs-unlike-backups", fact).hint(format!("storages.{}.{field}", binlogs.name)))
}

/// Warns if new keys were proven in another bucket than that of the binlogs, where they may lack permissions.
fn check_rotated_bucket(context: &Context) -> Option<Finding> {
    let incident = &context.desired.incident;
    let backup = &context.desired.backup;
    let binlogs = backup.storages.get(&incident.to.binlogs).filter(|_| incident.action == Action::Rotate)?;

    let is_same_bucket =
        |name: &String| backup.storages.get(name).is_some_and(|storage| storage.bucket() == binlogs.bucket());
    let is_proven = match &context.subject.proof {
        Proof::Verdict { storage, .. } | Proof::Seen { storage, .. } => is_same_bucket(storage),
        Proof::Word | Proof::Refuted { .. } => incident.to.storages.iter().all(is_same_bucket),
    };
    if is_proven {
        return None;
    }

    let fact = format!(
        "no backup is known to have used Secret `{}` in the bucket of `{}`: if its keys are refused there, the binlog collector stops every backup",
        incident.to.target, binlogs.name
    );
    let cluster = quoted(&context.subject.current.id.to_string());
    let hint = format!("leeward diagnose --cluster {cluster} --context NAME --probe --read-secrets --write-probe");
    Some(Finding::warn("binlogs-unproven", fact).hint(hint))
}

/// Returns whether the place for binlogs has no keys: backups can use the node's role, the collector cannot (docs/operator.md 8).
fn without_keys(context: &Context, level: Level) -> Option<Finding> {
    let name = &context.desired.incident.to.binlogs;
    let storage = context.desired.backup.storages.get(name).filter(|storage| storage.credentials_secret().is_none())?;
    let fact =
        format!("storage `{}` has no Secret, and the binlog collector cannot get its keys from a role", storage.name);
    Some(Finding::of("pitr-without-secret", level, fact).hint("choose a target with `credentialsSecret`"))
}

/// Warns about a timeout that the first upload of all binlogs may not fit in (docs/operator.md 12.11).
fn timeout(context: &Context) -> Option<Finding> {
    context.desired.backup.pitr_on()?;

    let number = |field: &str| context.desired.backup.pitr.value.get(field).and_then(Value::as_f64);
    if context.subject.rules.has(Quirk::HurriesCollector) {
        let seconds = number("timeBetweenUploads").unwrap_or(SPAN_DEFAULT);
        let fact = format!(
            "`pitr.timeBetweenUploads` is {seconds}: if the collector needs longer to read all binlogs of the node, it starts over"
        );
        let hint = format!("timeBetweenUploads: {SPAN_SECONDS}");
        return (seconds < SPAN_SECONDS).then(|| Finding::warn("pitr-timeout", fact).hint(hint));
    }
    let seconds = number("timeoutSeconds").filter(|_| !context.subject.rules.has(Quirk::CollectsBlindly))?;
    let fact = format!(
        "`pitr.timeoutSeconds` is {seconds}: the first upload sends all binlogs of the node, and starts over if it takes longer"
    );
    (seconds < TIMEOUT_SECONDS)
        .then(|| Finding::warn("pitr-timeout", fact).hint(format!("timeoutSeconds: {TIMEOUT_SECONDS}")))
}

/// Returns whether the operator panics on the collector's resources (docs/operator.md 1).
fn resources(context: &Context, level: Level) -> Option<Finding> {
    let fact = "`pitr.resources` sets no memory, which crashes the operator";
    let finding = || Finding::of("pitr-resources", level, fact).hint("resources.requests.memory");
    context.desired.backup.pitr.lacks_memory().then(finding)
}
