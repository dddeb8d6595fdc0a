//! Finds out who deploys the clusters of a plan.

use std::collections::BTreeSet;

use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::Action;
use leeward_core::source_proof::{Provenance, Source};
use leeward_core::suggestion::{Flag, SuggestedCommand};

use super::live_backups::LiveBackups;
use crate::state::sites::{Observations, access_for};
use crate::state::source_proof::Provenances;
use crate::workflow::recovery::base::PlanContext;

/// Returns for each cluster whether the files that leeward would change really deploy it. A site is
/// contacted only if `live` has already read the cluster there.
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
    let mut provenances =
        state
            .workspace
            .sites()
            .find_provenances(&sources, observations, &state.access())?;
    for (id, provenance) in &mut provenances {
        if let Provenance::Contradicted(contradiction) = provenance {
            contradiction
                .refusal
                .hint
                .get_or_insert_with(|| manual_plan_command(state, id).into());
        }
    }
    Ok(provenances)
}

/// Returns whether the live cluster comes from other files than those of its namesake `id` in Git.
pub(crate) fn has_other_source(state: &PlanContext, id: &ClusterId) -> anyhow::Result<bool> {
    let ids = BTreeSet::from([id.clone()]);
    let live = LiveBackups::new(state, &ids);
    live.observation(id)?;
    let provenance = find_provenances(state, &live, &ids)?.remove(id);
    Ok(
        matches!(provenance, Some(Provenance::Contradicted(contradiction)) if !contradiction.is_applied_as_is),
    )
}

fn manual_plan_command(state: &PlanContext, id: &ClusterId) -> SuggestedCommand {
    let mut access = access_for(&state.config, id, &state.access());
    access = access.with_named_context();

    let request = state.request;
    request
        .plan_command(&request.repository)
        .without(&[
            Flag::ALL,
            Flag::CLUSTER,
            Flag::EXCLUDE,
            Flag::CONTEXT,
            Flag::KUBECONFIG,
            Flag::CREATE_KUSTOMIZATION,
        ])
        .switch(Flag::MANUAL)
        .flag(Flag::CLUSTER, id)
        .append(&access.to_flags())
}
