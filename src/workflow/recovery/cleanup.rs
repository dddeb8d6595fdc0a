//! Stage `cleanup`: the overlay goes, and the cluster's own manifest says what the overlay said. If other roots read that manifest
//! too, a patch of the root says it. Only the build of the result decides: it has to be the same as before.

use std::collections::BTreeMap;

use anyhow::Context as _;

use super::Proven;
use super::activation::{Planned, PlannedRoot, RootRecovery};
use super::base::{BaseState, Changes};
use super::by_root;
use super::permanent::{PermanentWriter, ProofFailed, WrittenCluster};
use super::storage_references::explain_kept_storages;
use super::without_incident::{BaseWithoutIncident, take_back};
use crate::failure::{Kind, kind_of, refused};
use crate::model::name::IncidentId;
use crate::model::path::RepoPath;
use crate::plan::{ClusterPlan, Plan, keep_storages};

/// Writes and proves every root that has a cluster of the plan. Adds the findings about the written files to the plan, and
/// takes out the removal of storages that a build depends on.
pub(super) fn prove(state: &BaseState, bare: &BaseWithoutIncident, plan: &mut Plan) -> anyhow::Result<Proven> {
    let mut changes = Changes::new();
    let mut clusters = BTreeMap::new();

    let original = plan.clone();
    for (path, plans) in by_root(&original) {
        let kustomization = state.kustomization(path)?;
        let (positions, mut plans): (Vec<usize>, Vec<ClusterPlan>) =
            plans.into_iter().map(|(position, cluster)| (position, cluster.clone())).unzip();

        for ClusterPlan { cluster, .. } in &plans {
            for overlay in state.standing(&plan.incident, &cluster.id).into_iter().chain(bare.below(&cluster.id)) {
                take_back(overlay, &kustomization, state.files, &mut changes)?;
            }
        }

        let written = match write_root(state, path, &plans, &mut changes) {
            Err(error) if error.is::<ProofFailed>() && kind_of(&error) == Kind::Refused => {
                write_root_keeping_storages(state, &plan.incident, &mut plans, &mut changes)?
            }
            result => result?,
        };

        for ((position, mut cluster), written) in positions.into_iter().zip(plans).zip(written) {
            cluster.findings.extend(written.findings);
            cluster.findings.sort_by_key(|finding| finding.level);
            plan.clusters[position] = cluster;
            clusters.insert(position, written.activated);
        }
    }

    let before = state.differing(&mut changes)?;
    Ok(Proven { changes, clusters: clusters.into_values().collect(), before })
}

fn write_root(
    state: &BaseState,
    path: &RepoPath,
    plans: &[ClusterPlan],
    changes: &mut Changes,
) -> anyhow::Result<Vec<WrittenCluster>> {
    let overlays = plans.iter().map(|plan| Planned { plan, folder: path.clone(), standing: None }).collect();
    let root =
        PlannedRoot { built: state.root(path)?, kustomization: state.kustomization(path)?, n_readers: 1, overlays };
    let recovery = RootRecovery { files: state.files, builder: state.builder, methods: &[], root: &root };

    PermanentWriter { state, recovery: &recovery }.write(changes)
}

/// Writes the root of `plans` without removing any storage. Refuses if that leaves nothing to do.
fn write_root_keeping_storages(
    state: &BaseState,
    incident: &IncidentId,
    plans: &mut [ClusterPlan],
    changes: &mut Changes,
) -> anyhow::Result<Vec<WrittenCluster>> {
    let mut refusal = None;
    for plan in plans.iter_mut() {
        let Some(warning) = explain_kept_storages(state, plan)? else { continue };
        let current = state.cluster(&plan.cluster.id).context("the cluster is gone from the base")?;
        if state.standing(incident, &current.id).is_none() {
            refusal = Some(refused(warning.fact.clone()).hint("merge that edit, then run this command again"));
        }

        keep_storages(plan, &current.backup);
        plan.findings.push(warning);
    }

    let written = write_root(state, &plans[0].cluster.id.root, plans, changes)?;
    refusal.map_or(Ok(written), |refusal| Err(refusal.into()))
}
