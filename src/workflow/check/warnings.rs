//! The warnings about a cluster that change neither answer.

use super::cluster::Checker;
use crate::advance::has_symptoms;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::readiness::{ProvenRecovery, check_target_choice};
use crate::suggestion::Subcommand;
use crate::workflow::backups::verify::SelectedCluster;
use crate::workflow::recovery::{RehearsedCluster, has_storages_of_git};

pub(super) fn collect(
    checker: &Checker<'_>,
    rehearsed: &RehearsedCluster,
    live: Option<&SelectedCluster>,
) -> Vec<Finding> {
    let mut warnings = Vec::new();
    let recoveries = rehearsed.outages.iter().flat_map(|outage| &outage.outcome);
    for warning in recoveries.flat_map(ProvenRecovery::warnings) {
        if !warnings.contains(warning) {
            warnings.push(warning.clone());
        }
    }

    // Programs may look for this id among the findings as well as among the problems.
    if let Some(choice) = check_target_choice(&rehearsed.outages) {
        warnings.push(Finding::warn("target-ambiguous", choice.message).optional_hint(choice.hint));
    }
    if let Some(live) = live {
        warnings.extend(warn_drift(&rehearsed.cluster, live));
        warnings.extend(warn_failing_backups(checker, &rehearsed.cluster, live));
    }
    warnings
}

fn warn_drift(declared: &Cluster, live: &SelectedCluster) -> Option<Finding> {
    // The planner compares a Helm release with its live cluster itself.
    if declared.backup_source.release().is_some() {
        return None;
    }

    let difference = match &declared.cr_version {
        Some(version) if *version != live.cr_version => "has another `crVersion`",
        _ if !has_storages_of_git(&live.spec, &declared.backup) => "writes to other storages",
        _ => return None,
    };
    let message = format!("the failover was rehearsed from Git, but the live cluster {difference}");
    Some(
        Finding::warn("live-differs", message)
            .hint("check that the controller applies the cluster's folder"),
    )
}

fn warn_failing_backups(
    checker: &Checker<'_>,
    declared: &Cluster,
    live: &SelectedCluster,
) -> Option<Finding> {
    let state = checker.rehearsal.observations.clusters[&declared.id]
        .state
        .as_ref()
        .ok()?;
    has_symptoms(
        state,
        &live.backups,
        &live.spec,
        None,
        checker.clock.started_at,
    )
    .then(|| {
        let message = if live.is_in_error {
            "the cluster is in state `error`"
        } else {
            "the latest Backup on a storage in use has failed or is stuck"
        };
        Finding::warn("backups-failing", message).hint(checker.command(Subcommand::Diagnose, live))
    })
}
