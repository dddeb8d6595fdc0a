//! Checks that Flux or Argo CD would not apply the files of a recovery as if they were manifests.
//!
//! For example, Argo CD may apply every file below `apps/`, while the recovery writes its patch and
//! `incident.yaml` into `apps/db/`. Both are roots (deployed folders), but `apps/` is "plain": it
//! has no kustomization.

use std::collections::BTreeSet;

use leeward_core::discovery::Root;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::Plan;
use leeward_core::suggestion::Flag;

use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::request::RecoveryRequest;

/// Refuses a root inside a folder that a controller applies file by file, because it would apply
/// the recovery's files too.
pub(crate) fn refuse_roots_in_plain_folders(
    state: &PlanContext,
    plan: &Plan,
) -> anyhow::Result<()> {
    let planned_roots: BTreeSet<&RepoPath> = plan
        .clusters
        .iter()
        .map(|plan| &plan.cluster.id.root)
        .collect();

    for outer in state.deployed_roots.iter().filter(|root| root.is_plain()) {
        let nested: BTreeSet<RepoPath> = outer
            .manifests
            .iter()
            .flat_map(RepoPath::ancestors)
            .filter(|folder| *folder != outer.path && planned_roots.contains(folder))
            .collect();
        if !nested.is_empty() {
            return Err(nested_roots_error(state.request, plan, outer, &nested).into());
        }
    }

    Ok(())
}

/// Returns the refusal, with a command that selects the nested clusters through the outer folder
/// instead.
fn nested_roots_error(
    request: &RecoveryRequest,
    plan: &Plan,
    outer: &Root,
    nested: &BTreeSet<RepoPath>,
) -> Failure {
    let owner = outer
        .owner
        .as_ref()
        .map(|owner| format!("{} `{}`", owner.controller, owner.display_name));
    let owner = owner.unwrap_or_else(|| "a controller".to_owned());
    let message = format!(
        "{owner} applies every file in `{}` directly, so it would apply the files of the recovery too",
        outer.path
    );
    let mut clusters: Vec<ClusterId> = plan
        .clusters
        .iter()
        .map(|plan| plan.cluster.id.clone())
        .collect();
    for id in clusters.iter_mut().filter(|id| nested.contains(&id.root)) {
        id.root.clone_from(&outer.path);
    }

    let command = request
        .propose_command_for(&clusters)
        .switch_if(Flag::CREATE_KUSTOMIZATION, !request.create_kustomization);
    refused(message).hint(command)
}
