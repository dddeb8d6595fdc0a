//! Keeps the clock from counting binlogs that the cluster's versions do not replay.

use super::{ClockFacts, LiveBackupState, RiskClock, compute};
use crate::integrity::RestoreVersions;

/// Like [`compute`], but ignores the operator's `latestRestorableTime` unless a restore is known to
/// replay binlogs. The operator reports that time in either case.
pub fn compute_for_versions(facts: &ClockFacts<'_>, versions: RestoreVersions) -> RiskClock {
    let (Some(live), Some(restriction)) = (&facts.live, versions.replay_restriction()) else {
        return compute(facts);
    };

    let mut backups = live.backups.to_vec();
    for backup in &mut backups {
        backup.latest_restorable_time = None;
    }
    let mut clock = compute(&ClockFacts {
        live: Some(LiveBackupState {
            backups: &backups,
            ..live.clone()
        }),
        ..facts.clone()
    });

    // Set the obstacle only if no backup was checked. Such a check looks up the operator's version
    // on its own, and `compute` has already reported its result.
    if facts.backup.pitr.enabled && facts.checked_backups.is_empty() {
        clock.version_obstacle = Some(format!("the binlogs {restriction}"));
    }
    clock
}
