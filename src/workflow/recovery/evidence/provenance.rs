//! Finds out who deploys the clusters of a plan.

use std::collections::BTreeSet;

use super::live_backups::LiveBackups;
use crate::model::cluster::ClusterId;
use crate::model::incident::Action;
use crate::provenance::Source;
use crate::state::provenance::Provenances;
use crate::state::sites::Observations;
use crate::workflow::recovery::base::PlanContext;

/// Uses a site only if `live` has already read the cluster there.
pub(crate) fn find_provenances(
    state: &PlanContext,
    live: &LiveBackups,
    ids: &BTreeSet<ClusterId>,
) -> anyhow::Result<Provenances> {
    let repository =
        state
            .deployment
            .repository_facts(state.files, &state.inventory, &state.config)?;
    let is_repair = state.request.incident.action == Some(Action::Repair);

    let mut sources = Vec::new();
    for cluster in ids.iter().filter_map(|id| state.cluster(id)) {
        sources.push(Source {
            repository: &repository,
            root: &state.root(&cluster.id.root)?.root,
            cluster,
            expects_drift: is_repair || !state.incidents_of(&cluster.id).is_empty(),
        });
    }

    let nothing_read = Observations::default();
    let observations = live.observations().unwrap_or(&nothing_read);
    state
        .sites
        .find_provenances(&sources, observations, &live.access())
}
