//! The warnings about a cluster that affect neither whether it can be restored nor whether it could
//! fail over.

use leeward_core::model::finding::Finding;
use leeward_core::readiness::{
    ProvenRecovery, warn_ambiguous_target, warn_drift, warn_failing_backups,
    warn_target_on_own_server,
};
use leeward_core::suggestion::Subcommand;

use super::checker::Checker;
use crate::state::sites::LiveCluster;
use crate::workflow::recovery::RehearsedCluster;

pub(super) fn collect(
    checker: &Checker<'_>,
    rehearsed: &RehearsedCluster,
    live: Option<&LiveCluster>,
) -> Vec<Finding> {
    let mut warnings = Vec::new();
    let recoveries = rehearsed.outages.iter().flat_map(|outage| &outage.outcome);
    for warning in recoveries.flat_map(ProvenRecovery::warnings) {
        if !warnings.contains(warning) {
            warnings.push(warning.clone());
        }
    }

    warnings.extend(warn_ambiguous_target(
        &checker.rehearsal.config,
        &rehearsed.outages,
    ));

    warnings.extend(warn_target_on_own_server(
        &checker.rehearsal.config,
        &rehearsed.cluster,
        &rehearsed.outages,
    ));

    if let Some(live) = live {
        let declared = &rehearsed.cluster;
        warnings.extend(warn_drift(declared, &live.spec, &live.state.cr_version));
        let state = &live.state;
        let warning =
            warn_failing_backups(state, &live.backups, &live.spec, checker.clock.started_at);
        warnings.extend(
            warning.map(|warning| warning.hint(checker.command(Subcommand::Diagnose, live))),
        );
    }
    warnings
}
