//! Checks a plan against every installation of its roots: shared locations, and revisions that a merge does not move.

use std::collections::BTreeSet;

use super::base::BaseState;
use super::instances::find_instances;
use crate::discovery::Installation;
use crate::git::Trunk;
use crate::model::finding::Finding;
use crate::plan::{Plan, check_instances, describe_instances};

/// Adds the findings to the plan of each cluster.
pub(super) fn check_installations(state: &BaseState, plan: &mut Plan) -> anyhow::Result<()> {
    let trunk = state.repository.trunk(state.base)?;
    for planned in &mut plan.clusters {
        let Some(cluster) = state.cluster(&planned.cluster.id) else { continue };
        let root = state.root(&cluster.id.root)?;
        let installations = state.inventory.installations(&cluster.id.root);
        let instances = find_instances(cluster, &root.built, installations);
        let merged = state.standing(&plan.incident, &cluster.id).map(|found| &found.incident);

        // Discovery already warns about several owners, unless the root was named.
        let is_reported = state.is_whole && !root.root.other_owners.is_empty();
        if let Some(finding) = check_instances(planned, plan.stage, merged, &instances) {
            planned.findings.push(finding);
        } else if !instances.is_empty() && !is_reported {
            let fact = format!("the change affects the clusters of {}", describe_instances(&instances));
            planned.findings.push(Finding::warn("root-shared", fact));
        }

        planned.findings.extend(check_revisions(installations, &trunk));
        planned.findings.sort_by_key(|finding| finding.level);
    }
    Ok(())
}

/// Warns about each owner that follows another revision than the base.
fn check_revisions(installations: &[Installation], trunk: &Trunk) -> Vec<Finding> {
    let base = trunk.branch.as_ref().map_or_else(|| "the base".to_owned(), |branch| format!("`{branch}`"));
    let mut facts = BTreeSet::new();
    for Installation { owner, revision, .. } in installations {
        let Some(revision) = revision else { continue };
        if revision.differs_from(trunk.branch.as_deref(), trunk.is_default) {
            let followed = revision.words();
            facts.insert(format!(
                "`{}` follows {followed}: a merge into {base} changes nothing there until that revision has it",
                owner.object
            ));
        }
    }

    let hint = "name the deployed branch with --base, or promote the merge to the deployed revision";
    facts.into_iter().map(|fact| Finding::warn("owner-follows-other", fact).hint(hint)).collect()
}
