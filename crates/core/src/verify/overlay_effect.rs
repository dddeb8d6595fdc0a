//! Decides whether it matters to a stage that a merged overlay (an incident's patch for one
//! cluster) has no effect on the build.

use super::missing_change::find_missing_change;
use crate::model::backup::BackupSpec;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Incident, Stage};
use crate::plan::{find_returned_schedule, repair_command};

/// Returns a finding if `actual`, the backup settings that the base builds, lacks the changes of
/// `incident`, and `stage` would repair that or make it permanent.
pub fn check_overlay_effect(
    incident: &Incident,
    actual: &BackupSpec,
    cluster_incidents: &[Incident],
    stage: Stage,
) -> Option<Finding> {
    let reason = find_missing_change(incident, actual)?;

    // A later incident that moved the backups again overrides this overlay on purpose.
    if cluster_incidents
        .iter()
        .any(|later| later.opened_at > incident.opened_at && later.affects_target_of(incident))
    {
        return None;
    }

    let message = format!(
        "the overlay of incident `{}` is not in effect: {reason}",
        incident.id
    );
    if stage == Stage::Cleanup {
        let is_back_on_old_storage =
            find_returned_schedule(incident, actual, cluster_incidents).is_some();
        let level = if is_back_on_old_storage {
            Level::Refuse
        } else {
            Level::Warn
        };
        let finding = Finding::new(
            ids::OVERLAY_WITHOUT_EFFECT,
            level,
            format!("{message}; a cleanup makes that permanent"),
        );

        return Some(finding.hint(repair_command(incident)));
    }

    let needs_effect = match stage {
        // Protect, the first stage, is rendered from the manifests. It needs the old overlay only
        // for new storages that the build lacks, since a target from flags is stored nowhere else.
        Stage::Protect => {
            incident.stage == Stage::Protect
                && incident
                    .destination
                    .storages
                    .iter()
                    .any(|name| !actual.storages.contains_key(name))
        }

        // Repeating the merged stage and failing back both continue from the patched cluster.
        later => later == incident.stage || later == Stage::Failback,
    };

    let message = format!("{message}; take a full backup after merging this repair");
    needs_effect.then(|| Finding::warn(ids::OVERLAY_WITHOUT_EFFECT, message))
}
