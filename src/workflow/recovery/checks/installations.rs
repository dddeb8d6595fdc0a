//! Checks a plan against every installation of its roots (deployed folders).
//!
//! An installation is one Flux or Argo CD object, the owner, that applies a root to an API server.
//! Each installation runs its own *instance* of the root's database clusters. Several instances may
//! write backups to the same location. An installation that follows another revision than the base
//! branch does not receive the merged change.

use std::collections::BTreeSet;

use crate::discovery::Installation;
use crate::git::BaseBranch;
use crate::model::finding::Finding;
use crate::plan::{Plan, check_instances, describe_instances};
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
        // The discovery of all roots warns about several owners. `--cluster ROOT:NAME` skips it.
        let has_discovery_warning = state.has_all_roots && !root.root.other_owners.is_empty();
        if let Some(finding) = check_instances(planned, plan.stage, merged_incident, &instances) {
            planned.findings.push(finding);
        } else if has_multiple_instances && !has_discovery_warning {
            let message = format!(
                "the change affects the clusters of {}",
                describe_instances(&instances)
            );
            planned.findings.push(Finding::warn("root-shared", message));
        }

        planned
            .findings
            .extend(check_revisions(installations, &base_branch));
        planned.findings.sort_by_key(|finding| finding.level);
    }

    Ok(())
}

/// Warns about each owner that follows another revision than the base.
fn check_revisions(installations: &[Installation], base_branch: &BaseBranch) -> Vec<Finding> {
    let base = base_branch
        .branch
        .as_ref()
        .map_or_else(|| "the base".to_owned(), |branch| format!("`{branch}`"));
    // One owner can have several installations, and gets only one warning.
    let mut messages = BTreeSet::new();
    for Installation {
        owner, revision, ..
    } in installations
    {
        let Some(revision) = revision else { continue };
        if revision.differs_from(base_branch.branch.as_deref(), base_branch.is_default) {
            let followed = revision.describe();
            messages.insert(format!(
                "`{}` follows {followed}: a merge into {base} changes nothing there until that revision has it",
                owner.display_name
            ));
        }
    }

    let hint =
        "name the deployed branch with --base, or promote the merge to the deployed revision";
    messages
        .into_iter()
        .map(|message| Finding::warn("owner-follows-other", message).hint(hint))
        .collect()
}
