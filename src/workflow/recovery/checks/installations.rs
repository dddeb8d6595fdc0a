//! Checks a plan against every installation of its roots (deployed folders).
//!
//! An installation is one Flux or Argo CD object, the owner, that applies a root to an API server.
//! Each installation runs its own *instance* of the root's database clusters. Several instances may
//! write backups to the same location. An installation that follows another revision than the base
//! branch does not receive the merged change.

use leeward_core::plan::{Plan, check_instances, check_revisions, warn_shared_root};

use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::base::instances::find_multiple_instances;

/// Adds the findings to the plan of each cluster.
pub(crate) fn add_installation_findings(
    state: &PlanContext,
    plan: &mut Plan,
) -> anyhow::Result<()> {
    let base_branch = state.repository.base_branch(state.base)?;
    for planned in &mut plan.clusters {
        let Some(cluster) = state.cluster(&planned.cluster.id) else {
            continue;
        };
        let root = state.root(&cluster.id.root)?;
        let installations = state.inventory.installations(&cluster.id.root);
        let instances = find_multiple_instances(cluster, &root.root, &root.built, installations);
        let merged_incident = state
            .merged_overlay(&plan.incident, &cluster.id)
            .map(|overlay| &overlay.incident);

        let has_multiple_instances = !instances.is_empty();
        // Avoid a duplicate warning: discovery already warns about a root with several owners,
        // unless `--cluster ROOT:NAME` limits the run to some roots.
        let has_discovery_warning = state.has_all_roots && !root.root.other_owners.is_empty();
        if let Some(finding) = check_instances(planned, plan.stage, merged_incident, &instances) {
            planned.findings.push(finding);
        } else if has_multiple_instances && !has_discovery_warning {
            planned.findings.push(warn_shared_root(&instances));
        }

        planned.findings.extend(check_revisions(
            installations,
            base_branch.branch.as_deref(),
            base_branch.is_default,
        ));
        planned.findings.sort_by_key(|finding| finding.level);
    }

    Ok(())
}
