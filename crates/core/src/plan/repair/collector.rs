//! Decides whether a repair has to pause point-in-time recovery (PITR).
//!
//! Every setting of the binlog storage, and both time settings, reach the collector through its
//! Deployment. The operator updates that only while the cluster is ready, and a failing collector
//! keeps the cluster from being ready. Turning PITR off deletes the Deployment in any state
//! (docs/internals/operator.md 5, 9).

use super::evidence::{ClusterReadiness, ReadinessSource};
use crate::model::backup::BackupSpec;
use crate::model::incident::Stage;
use crate::model::setting::Setting;
use crate::model::version::Quirk;
use crate::plan::affected::AffectedSet;
use crate::plan::binlogs::BinlogDestination;
use crate::plan::request::PlanSubject;

/// How the binlog collector gets the new settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) enum CollectorDecision {
    /// No collector runs, or none of its settings changes.
    Unaffected,
    /// Readiness is unknown, but none of the replaced settings can make the collector exit. So the
    /// cluster is assumed to be ready.
    CannotBlock,
    /// The cluster is ready, so the operator updates the collector.
    Ready(ReadinessSource),
    /// PITR is off already, and this incident's stage resume turns it on.
    StaysPaused,
    /// The cluster is not ready, so the operator would not update the collector. PITR is paused.
    Failing(ReadinessSource),
    /// Readiness is unknown, and the old settings can make the collector exit. PITR is paused as a
    /// precaution.
    MayBeFailing,
}

impl CollectorDecision {
    pub(in crate::plan) fn pauses(self) -> bool {
        matches!(
            self,
            Self::StaysPaused | Self::Failing(_) | Self::MayBeFailing
        )
    }
}

/// Decides how the collector gets the new settings. `repaired` is the backup spec that has them.
pub(in crate::plan) fn decide_for_collector(
    subject: &PlanSubject,
    affected: &AffectedSet,
    repaired: &BackupSpec,
) -> CollectorDecision {
    let Some(binlogs) = BinlogDestination::find(subject) else {
        return CollectorDecision::Unaffected;
    };
    if !affected.contains(binlogs.storage) || binlogs.is_paused_for_buffer() {
        return CollectorDecision::Unaffected;
    }

    let has_paused = subject
        .incident_in_base
        .as_ref()
        .is_some_and(|merged| merged.stage == Stage::Protect && merged.redirects_binlogs());
    if has_paused || !binlogs.is_enabled() {
        return CollectorDecision::StaysPaused;
    }
    if !collector_settings_differ(&subject.without_overlay.backup, repaired)
        && !collector_settings_differ(&subject.current.backup, repaired)
    {
        return CollectorDecision::Unaffected;
    }

    let current = &subject.current.backup;
    match subject.repair.readiness {
        ClusterReadiness::Ready(source) => CollectorDecision::Ready(source),
        ClusterReadiness::Failing(source) => CollectorDecision::Failing(source),
        // The merged repair needed no pause, and this run adds nothing for the collector.
        ClusterReadiness::Unknown if !collector_settings_differ(current, repaired) => {
            CollectorDecision::Unaffected
        }
        ClusterReadiness::Unknown if old_settings_can_crash_collector(subject, repaired) => {
            CollectorDecision::MayBeFailing
        }
        ClusterReadiness::Unknown => CollectorDecision::CannotBlock,
    }
}

/// Returns whether the collector's Deployment differs between two specs with the same binlog
/// storage.
pub(in crate::plan) fn collector_settings_differ(before: &BackupSpec, after: &BackupSpec) -> bool {
    binlog_storage_differs(before, after)
        || pitr_field_differs(before, after, Setting::CollectorTimeout)
        || pitr_field_differs(before, after, Setting::UploadInterval)
}

/// Returns whether one of the settings that are replaced can make the collector exit.
fn old_settings_can_crash_collector(subject: &PlanSubject, repaired: &BackupSpec) -> bool {
    let rules = subject.rules;
    let current = &subject.current.backup;
    // These collectors survive errors of their storage, and have no time limit.
    if rules.has_quirk(Quirk::CollectorSkipsStorageCheck) {
        return false;
    }

    let time_limit = if rules.has_quirk(Quirk::UploadIntervalIsTimeout) {
        Setting::UploadInterval
    } else {
        Setting::CollectorTimeout
    };
    binlog_storage_differs(current, repaired) || pitr_field_differs(current, repaired, time_limit)
}

fn binlog_storage_differs(before: &BackupSpec, after: &BackupSpec) -> bool {
    let name = after.pitr.storage.as_deref().unwrap_or_default();
    before.storages.get(name) != after.storages.get(name)
}

fn pitr_field_differs(before: &BackupSpec, after: &BackupSpec, field: Setting) -> bool {
    before.pitr.value[field.key()].as_f64() != after.pitr.value[field.key()].as_f64()
}
