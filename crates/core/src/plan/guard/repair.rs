//! Guards for a repair: settings that cannot have the intended effect, and the binlog collector.
//! `repair_address` checks a new endpoint, and `repair_backups` the existing Backups.

use super::GuardContext;
use super::context::changed_storages;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::incident::{Action, Stage};
use crate::model::location::region_from_url;
use crate::model::repair::RepairedSetting;
use crate::model::setting::Setting;
use crate::model::version::Quirk;
use crate::plan::repair::{CollectorDecision, ReadinessSource, decide_for_collector};
use crate::plan::request::StorageScope;
use crate::redact::REDACTED;
use crate::suggestion::{ArgumentValue, Flag, Hint, placeholder};

pub(in crate::plan) fn check(context: &GuardContext) -> Vec<Finding> {
    match (context.request.action, context.request.stage) {
        (Action::Repair, Stage::Protect) => {}
        (Action::Repair, Stage::Failback) => return super::repair_address::check(context),
        (Action::Repair, Stage::Cleanup) => return super::repair_backups::check(context),
        _ => return Vec::new(),
    }

    let mut findings = Vec::from_iter(check_same_bucket(context));
    findings.extend(check_region_of_endpoint(context));
    findings.extend(
        (context.desired.incident.settings.iter())
            .filter_map(|setting| check_effect(context, setting)),
    );
    findings.extend(super::repair_backups::check(context));
    findings.extend(explain_collector(context));
    findings.extend(check_binlogs_left_out(context));
    findings.extend(super::repair_address::check(context));
    findings
}

/// Refuses a change after which a storage means another bucket or folder. `forcePathStyle` does that
/// if `endpointUrl` has a path (docs/internals/operator.md 12.24).
fn check_same_bucket(context: &GuardContext) -> Option<Finding> {
    let describe = |storage: &Storage| {
        let (bucket, prefix) = storage.bucket_and_prefix();
        storage.resolved(format!("{bucket}/{prefix}").trim_matches('/'))
    };
    let (before, after) = changed_storages(context)
        .find(|(before, after)| before.bucket().is_some() && describe(before) != describe(after))?;

    let message = format!(
        "`{}` would write to `{}` instead of `{}`: with `forcePathStyle`, the path of `endpointUrl` replaces the bucket",
        after.name,
        describe(after),
        describe(before)
    );
    let hint = format!(
        "remove the path from storages.{}.s3.endpointUrl, and set `bucket: {}`",
        after.name,
        describe(before)
    );
    Some(Finding::refuse(ids::REPAIR_IS_MOVE, message).hint(hint))
}

/// Refuses a region and an endpoint of Amazon S3 that do not belong together.
fn check_region_of_endpoint(context: &GuardContext) -> Option<Finding> {
    let settings = &context.subject.repair.settings;
    changed_storages(context).find_map(|(_, storage)| {
        let url = storage.url_and_bucket().0?;
        let url_region = region_from_url(url)?;
        let region = storage.string_field("region")?;
        if region == url_region || region.contains(['$', '<']) || url_region.contains(['$', '<']) {
            return None;
        }

        // The region in an endpoint from a Secret is a part of that value.
        let public_region = (!storage.resolved(url).is_secret()).then_some(url_region);
        let hint = if settings.get(Setting::Region).is_some() {
            let suffix = if region.starts_with("cn-") { ".cn" } else { "" };
            Hint::flag(
                Flag::ENDPOINT,
                format!("https://s3.{region}.amazonaws.com{suffix}"),
            )
        } else {
            Hint::flag(
                Flag::REGION,
                ArgumentValue::known_or(public_region.as_ref(), "REGION"),
            )
        };
        let message = format!(
            "`{}` would sign for `{}`, but its endpoint serves only `{}`",
            storage.name,
            storage.resolved(region),
            public_region.as_deref().unwrap_or(REDACTED)
        );
        Some(Finding::refuse(ids::REGION_CONFLICT, message).hint(hint))
    })
}

/// Warns about a setting that some or all clients ignore (docs/internals/operator.md 12.33).
fn check_effect(context: &GuardContext, setting: &RepairedSetting) -> Option<Finding> {
    let rules = context.subject.rules;
    let name = setting.field.as_str();
    let warn = |reason: &str| Finding::warn(ids::SETTING_INEFFECTIVE, format!("`{name}` {reason}"));
    let storage = || {
        context
            .desired
            .backup
            .storages
            .get(setting.storages.first()?)
    };
    let uses_plain_http = || storage().is_some_and(Storage::uses_plain_http);

    match (setting.field, setting.value.as_str()) {
        (Setting::ChecksumAlgorithm, "MD5") => Some(warn(
            "reaches only the small objects of the operator and the binlog collector, not backups or binlogs",
        )),
        (Setting::ChecksumAlgorithm, _) => Some(
            warn("changes no request of operator 1.20 unless it is `MD5`")
                .hint(Hint::flag(Flag::CHECKSUM_ALGORITHM, "MD5")),
        ),
        (Setting::PathStyle, "true") => Some(
            warn("is ignored by the backup scripts: it helps only the operator, the binlog collector and the sidecar")
                .hint("for backups: containerOptions.args.xbcloud: [--s3-bucket-lookup=path]"),
        ),
        (Setting::SkipBucketCheck, "true") => Some(warn(
            "is ignored by the backup scripts, and hides a wrong region, key or bucket until the first upload",
        )),
        (Setting::CaBundle | Setting::VerifyTls, _) if uses_plain_http() => {
            Some(warn("has no effect on an endpoint with plain http"))
        }
        (Setting::CaBundle, _) if storage().is_some_and(|storage| !storage.verifies_tls()) => Some(
            warn("has no effect while `verifyTLS` is false")
                .hint(Hint::flag(Flag::VERIFY_TLS, "true")),
        ),
        (Setting::CollectorTimeout, seconds) if rules.has_quirk(Quirk::UploadIntervalIsTimeout) => {
            let reason = format!(
                "is ignored with crVersion {}, whose collector takes `pitr.timeBetweenUploads` as its time limit",
                rules.cr_version
            );
            let mut settings = context.desired.incident.settings.iter();
            let sets_interval = settings.any(|other| other.field == Setting::UploadInterval);
            let hint = (!sets_interval).then(|| Hint::flag(Flag::UPLOAD_INTERVAL, seconds));
            Some(warn(&reason).optional_hint(hint))
        }
        (Setting::CollectorTimeout, _) if rules.has_quirk(Quirk::CollectorSkipsStorageCheck) => {
            Some(warn(&format!(
                "is ignored with crVersion {}, whose collector has no time limit",
                rules.cr_version
            )))
        }
        (Setting::UploadInterval, seconds) => Some(Finding::note(
            ids::UPLOAD_INTERVAL,
            format!("if all nodes are lost, up to {seconds} s of transactions are in no uploaded binlog"),
        )),
        _ => None,
    }
}

/// Says why the repair pauses point-in-time recovery, or why it does not have to.
fn explain_collector(context: &GuardContext) -> Option<Finding> {
    let desired = context.desired;
    let according_to = |source| match source {
        ReadinessSource::Cluster => "the cluster is",
        ReadinessSource::Diagnosis => "at the time of the diagnosis, the cluster was",
    };

    match decide_for_collector(context.subject, &desired.affected, &desired.backup) {
        CollectorDecision::Unaffected | CollectorDecision::StaysPaused => None,
        CollectorDecision::CannotBlock => Some(Finding::note(
            ids::COLLECTOR_NOT_CHECKED,
            "assuming that the cluster is ready: only then does the operator update the binlog collector",
        )),
        CollectorDecision::Ready(source) => Some(Finding::note(
            ids::COLLECTOR_UPDATED,
            format!(
                "{} ready, so the operator updates the binlog collector without a pause",
                according_to(source)
            ),
        )),
        CollectorDecision::Failing(source) => Some(Finding::note(
            ids::COLLECTOR_PAUSED,
            format!(
                "{} not ready, so the operator would not update the binlog collector: it is removed until stage resume",
                according_to(source)
            ),
        )),
        CollectorDecision::MayBeFailing => {
            let message = "the binlog collector has the old settings and may be failing, so it is removed until stage resume; if the cluster is ready, one merge is enough";
            let was_read = context.subject.repair.backups.is_some();
            let hint = (!was_read).then(|| Hint::flag(Flag::CONTEXT, placeholder("NAME")));
            Some(Finding::warn(ids::COLLECTOR_NOT_CHECKED, message).optional_hint(hint))
        }
    }
}

/// Warns if `--only-storage` leaves the binlog storage on the same server with the old values.
fn check_binlogs_left_out(context: &GuardContext) -> Option<Finding> {
    let backup = &context.desired.backup;
    let affected = &context.desired.affected;
    let storage = backup.storages.get(backup.active_pitr_storage()?)?;
    let cluster = &context.subject.current;
    let is_left_out = context.request.scope == StorageScope::OnlyStorage
        && cluster.server_of(storage) == cluster.server_at(&affected.endpoint)
        && !affected.contains(&storage.name);
    let (field, _) = (context.subject.repair.settings.iter())
        .find(|(field, value)| is_left_out && !field.is_set_in_storage(storage, value))?;

    let message = format!(
        "`{}` on the same endpoint keeps its `{}`: if the binlog collector fails with it, no backup starts",
        storage.name,
        field.as_str()
    );
    Some(Finding::warn(ids::PITR_STAYS, message).hint("leave out --only-storage"))
}
